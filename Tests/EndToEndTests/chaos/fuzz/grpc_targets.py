"""gRPC messages with extreme field values, and the heads and frames that carry them."""

import contextlib
import dataclasses
import functools
import socket
import struct
from collections.abc import Iterator
from typing import Any

from support.rpc import METHODS

from chaos.neighbours.flood import DATA, END_HEADERS, END_STREAM, GOAWAY, HEADERS, RESET, SETTINGS, hpack_text
from chaos.neighbours.stock import ETAG, LARGE, new_bucket
from chaos.neighbours.tenant import HOST, Failed, Rpc, Tenant

from .case import ACCEPTED, HANG_SECONDS, Case, Finding
from .mutator import EDGES, Mutator


def fields(m: Mutator, message: Any, valid: dict[str, Any]) -> dict[str, Any]:
    """Follows the schema, so new calls need no seeds. Fields that `valid` names are usually set, and the others seldom."""
    chosen = {m.choice(list(group.fields)).name for group in message.oneofs}
    found: dict[str, Any] = {}
    for field in message.fields:
        # A read rightly waits for an index that lies ahead.
        if field.name == "min_index" or field.containing_oneof and field.name not in chosen:
            continue
        if field.containing_oneof or (not m.one_in(30) if field.name in valid else m.one_in(4)):
            if field.message_type and field.message_type.GetOptions().map_entry:
                found[field.name] = {m.text("name"): m.text("value")}
            else:
                values = [value(m, field, valid) for _ in range(m.choice([1, 1, 2, 3]) if field.is_repeated else 1)]
                found[field.name] = values if field.is_repeated else values[0]
    return found


def value(m: Mutator, field: Any, valid: dict[str, Any]) -> Any:
    if field.message_type:
        return fields(m, field.message_type, valid)
    if field.type == field.TYPE_STRING:
        text = m.choice(valid.get(field.name, ["a", "null"]))
        return m.text(text) if m.one_in(12 if field.name in valid else 2) else text
    if field.type == field.TYPE_BYTES:
        return LARGE[: m.choice([0, 1, 1, 100, 100, 65_537, 131_073])]
    if field.type == field.TYPE_BOOL:
        return True
    if field.enum_type:
        return m.choice([0, 1, 2, 3, -1, 256, 2**31 - 1])
    if field.name in valid and not m.one_in(3):
        return m.choice(valid[field.name])
    return min(m.choice(EDGES), 2 ** (32 if field.type == field.TYPE_UINT32 else 64) - 1)


def call(t: Tenant, request: Rpc) -> str:
    try:
        # A stream may end without a message.
        with contextlib.suppress(StopIteration):
            t.send(request)
    except Failed as failure:
        code = str(failure).split()[0]
        if code in ("INTERNAL", "UNKNOWN", "DATA_LOSS", "DEADLINE_EXCEEDED"):
            raise Finding(str(failure)) from None
        return code
    return ACCEPTED


def messages(m: Mutator, t: Tenant, name: str) -> Iterator[Case]:
    bucket = new_bucket(t, name, versioned=m.one_in(2))
    for key in ("a", "kept"):
        t.send(t.s3("PUT", f"/{bucket}/{key}", LARGE[:140_000], {"x-amz-server-side-encryption": "AES256"}))
    upload, lease = t.send_all([t.rpc("CreateMultipartUpload", bucket=bucket, key="a"), t.rpc("GrantLease", ttl_ms=60_000)])
    valid: dict[str, Any] = {
        **dict.fromkeys(["object", "upload", "operations", "parts", "description"]),
        "bucket": [bucket], "key": ["a", "a", "b/a"], "new_key": ["a", "b/a"], "prefix": ["b/"], "new_prefix": ["c/"],
        "upload_id": [upload.upload.upload_id], "number": [1, 2], "etag": [ETAG], "size": [5 << 20], "ttl_ms": [2000],
        "lease": [0, 0, lease.lease], "leases": [lease.lease],
    }
    # An abort leaves the other calls without their upload, so it is rare.
    methods = sorted(set(METHODS) - {"AbortMultipartUpload"}) * 8 + ["AbortMultipartUpload"] + ["Commit", "PutObject", "UploadPart"] * 24
    while True:
        method = METHODS[m.choice(methods)]
        stream = [fields(m, method.input_type, valid) for _ in range(m.randint(1, 2) if method.client_streaming else 1)]
        request = t.rpc(method.name, *stream, request_id=str(m.randrange(1000)) if m.one_in(8) else "")
        yield Case(f"{method.name} {request.headers}\n{stream}\n".encode(), functools.partial(call, t, request))


def frame(kind: int, flags: int, stream: int, payload: bytes = b"") -> bytes:
    return struct.pack(">IBI", len(payload) << 8 | kind, flags, stream) + payload


def send_frames(port: int, data: bytes, is_whole: bool) -> str:
    """Does not decode the status, since gRPC prescribes INTERNAL for much malformed input."""
    with socket.create_connection((HOST, port), HANG_SECONDS) as connection, contextlib.suppress(ConnectionError):
        connection.sendall(data)
        if not is_whole:
            with contextlib.suppress(OSError):
                connection.shutdown(socket.SHUT_WR)
        with connection.makefile("rb") as answer:
            while len(head := answer.read(9)) == 9:
                answer.read(int.from_bytes(head[:3], "big"))
                if head[3] == DATA:
                    return ACCEPTED
                if head[3] in (RESET, GOAWAY) or head[3] == HEADERS and head[4] & END_STREAM:
                    return "refused"
    return "closed"


def heads(m: Mutator, t: Tenant, name: str) -> Iterator[Case]:
    request = t.rpc("PutObject", object={"bucket": new_bucket(t, name), "key": "a"}, data=b"data")
    valid = {":method": "POST", ":scheme": "http", ":path": request.path, "content-type": "application/grpc+proto", "te": "trailers"}
    valid |= {"grpc-encoding": "identity", "x-rustfs-attempt": "1", "x-rustfs-cluster-id": t.send(t.rpc("GetFeatures")).cluster_id}
    while True:
        headers = valid | dict(request.headers) | {"grpc-timeout": "99999999" + m.choice("HMSmu"), "x-rustfs-request-id": str(m.random())}
        part, body = m.choice(["head", "head", "head", "message", "frames"]), request.body
        if part == "head":
            key = m.choice(list(headers))
            headers[key] = m.text(headers[key])
        elif part == "message":
            body = dataclasses.replace(request, messages=(m.data(request.messages[0]),)).body
        block = b"".join(b"\0" + hpack_text(key) + hpack_text(text) for key, text in {":authority": HOST, **headers}.items())
        frames = frame(SETTINGS, 0, 0) + frame(HEADERS, END_HEADERS, 1, block) + frame(DATA, END_STREAM, 1, body)
        data = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + (m.data(frames) if part == "frames" else frames)
        yield Case(data, functools.partial(send_frames, t.ports.grpc, data, part != "frames"))
