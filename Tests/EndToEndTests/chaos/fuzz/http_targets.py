"""S3, raw HTTP, the admin API and the console."""

import base64
import contextlib
import datetime
import functools
import http.client
import json
import re
import select
import socket
import urllib.parse
from collections.abc import Iterator
from typing import Any

from chaos.neighbours.stock import new_bucket, puts
from chaos.neighbours.tenant import HOST, Http, Tenant, form, http_request

from . import s3_seeds
from .case import ACCEPTED, HANG_SECONDS, Case, Finding
from .mutator import EDGES, Mutator
from .s3_seeds import Seed


def judge(status: int, body: bytes) -> str:
    if status == 500 or b"<Code>InternalError<" in body:
        raise Finding(f"{status} {body[:500]!r}")
    return ACCEPTED if status < 400 else str(status)


def exchange(port: int, request: Http) -> Case:
    def run() -> str:
        with socket.create_connection((HOST, port), HANG_SECONDS) as connection:
            try:
                connection.sendall(request.head + request.body)
                with http.client.HTTPResponse(connection, method=request.head.split()[0].decode()) as response:
                    response.begin()
                    return judge(response.status, response.read())
            except ConnectionError:
                return "closed"

    return Case(request.head + request.body, run)


def send_raw(port: int, data: bytes) -> str:
    """The server may rightly wait for more bytes, but only until the client closes its side."""
    answer = b""
    with socket.create_connection((HOST, port), HANG_SECONDS) as connection, contextlib.suppress(ConnectionError):
        connection.sendall(data)
        select.select([connection], [], [], 0.1)
        with contextlib.suppress(OSError):
            connection.shutdown(socket.SHUT_WR)
        while piece := connection.recv(1 << 16):
            answer += piece
    statuses = re.findall(rb"HTTP/1\.. ([2-5]\d\d)", answer)
    return judge(max(map(int, statuses)), answer) if statuses else "closed"


def mutated(m: Mutator, seed: Seed) -> Seed:
    if len(seed.body) > 4 and not m.one_in(5):
        return seed._replace(body=m.data(seed.body))
    if seed.headers and not m.one_in(4):
        headers = dict(seed.headers)
        old = headers.pop(name := m.choice(list(headers)))
        if not m.one_in(8):
            # White space is signed in this form.
            headers[name] = " ".join(m.text(old).split())
        return seed._replace(headers=headers)
    pieces = re.split("([=&?])", seed.target[1:])
    place = m.choice([0, *(index + 1 for index, piece in enumerate(pieces) if piece == "=")])
    pieces[place] = m.text(pieces[place])
    return seed._replace(target="/" + "".join(pieces))


def s3(m: Mutator, t: Tenant, name: str) -> Iterator[Case]:
    seeds = s3_seeds.objects(t, name) * 3 + s3_seeds.settings(t, f"{name}-settings")
    while True:
        yield exchange(t.ports.s3, t.s3(*mutated(m, m.choice(seeds))))


def raw(m: Mutator, t: Tenant, name: str) -> Iterator[Case]:
    """Only for the S3 port, where no request can name an address."""
    seeds = [each.head + each.body for each in (t.s3(*seed) for seed in s3_seeds.objects(t, name))]
    head = t.s3("PUT", f"/{name}/new", b"data").head.replace(b"content-length: 4", b"transfer-encoding: chunked\r\nexpect: 100-continue")
    chunks = b"1;a=b\r\nd\r\n3\r\nata\r\n0\r\nname: value\r\n\r\n"
    while True:
        data = head + m.data(chunks) if m.one_in(4) else m.data(m.choice([head + chunks, *m.sample(seeds, 3)]))
        data += m.choice([b"", m.choice(seeds)])
        yield Case(data, functools.partial(send_raw, t.ports.s3, data))


def changed(m: Mutator, value: Any) -> Any:
    if m.one_in(15):
        return m.choice([None, True, -1, -(2**63), 1e308, "", [], [value], {}])
    if isinstance(value, dict) and value:
        name = m.choice(list(value))
        return {**value, name: changed(m, value[name])}
    if isinstance(value, list):
        return [changed(m, each) for each in value]
    return m.text(value) if isinstance(value, str) else m.choice(EDGES)


def changed_json(m: Mutator, fields: dict[str, Any]) -> bytes:
    return m.data(json.dumps(fields).encode()) if m.one_in(6) else json.dumps(changed(m, fields)).encode()


def admin_calls(m: Mutator, t: Tenant, name: str) -> Iterator[tuple[str, str, bytes]]:
    """Routes are never mutated, and those that take an address or a file's path must stay out of these tables."""
    bucket = new_bucket(t, name, versioned=True)
    index = t.send(puts(t, bucket, [f"a{number}" for number in range(1000)])).applied_index
    t.send(t.s3("PUT", f"/{bucket}/sealed", b"data", {"x-amz-server-side-encryption": "AES256"}))
    now, lease = datetime.datetime.now(datetime.UTC).isoformat(), t.send(t.rpc("GrantLease", ttl_ms=60_000)).lease
    rules = json.dumps({"Rules": [{"ID": "a", "Status": "Enabled", "Filter": {"ObjectSizeLessThan": 9}, "Expiration": {"Days": 1}}]})
    preview = {"bucket": bucket, "rules": rules, "in_days": 2, "limit": 1, "scan_limit": 2}
    token = json.loads(t.send(t.console("POST", "api/lifecycle/preview", preview)))["next"]
    position = json.loads(t.send(http_request("GET", "/metadata/changes?wait_ms=0", {}, to_console=True)))["position"]
    reads = {
        "/health/ready?reads={}": "eventual",
        "/metadata/lag?timeout_ms={}": "1000",
        "/metadata/changes?wait_ms=0&after={}": position,
        "/metadata/snapshots?lost_from={}": "0",
        "/metadata/restores?lost_from={}": "0",
        "/sites/lost?from={}": "0",
        "/buckets?after={}": bucket,
        "/buckets/{}/info": bucket,
        "/leases?after={}": "1",
        "/leases/{}": str(lease),
    }
    times = {f"{each}_ms": 600_000 for each in ("replace_after", "replace_every", "stable_after", "reap_after", "slow_after")}
    writes: list[tuple[str, dict[str, Any]]] = [
        ("/lifecycle/preview", preview),
        ("/lifecycle/preview", {"bucket": bucket, "rules": rules, "at": "2100-01-01T00:00:00Z", "after": token}),
        ("/lifecycle/confirm-clock", {"time": now}),
        ("/buckets/rewind", {"bucket": bucket, "prefix": "a99", "to": now, "index": index, "perform": True}),
        ("/buckets/rewind", {"bucket": bucket, "to": now, "after": "a99"}),
        ("/encryption/rewrap", {"after": base64.b64encode(bytes(12)).decode()}),
        ("/quotas", {"bucket": bucket, "max_bytes": 1000, "max_objects": 10, "max_metadata_bytes": 10_000}),
        ("/released/discard", {"bucket": bucket, "account_id": t.account, "revision": 1}),
        ("/claims/drop", {"name": name}),
        ("/tenants", {"bucket": bucket, "weight": 2}),
        ("/iam", {"action": "CreateUser", "parameters": {"UserName": name, "Path": "/a/"}, "account": t.account}),
        ("/autopilot/plan", {"voters": {"default": 1}, "leader_sites": ["default"], **times}),
        ("/autopilot/pause", {"for_ms": 1000}),
        ("/autopilot/tokens", {"role": "member", "site": "default", "expires_ms": 60_000, "max_nodes": 1}),
    ]
    while True:
        if m.one_in(10):
            # These show what the writes have stored.
            yield "GET", m.choice(["/quotas", "/tenants", "/autopilot", "/autopilot/tokens", "/metadata/status", "/metrics"]), b""
        elif m.one_in(3):
            route, value = m.choice(list(reads.items()))
            yield "GET", route.format(urllib.parse.quote(m.text(value), safe="")), b""
        else:
            route, fields = m.choice(writes)
            yield "POST", route, changed_json(m, fields)


def admin(m: Mutator, t: Tenant, name: str) -> Iterator[Case]:
    for method, target, body in admin_calls(m, t, name):
        headers = {"host": f"{HOST}:{t.ports.console}", "content-type": "application/json"}
        yield exchange(t.ports.console, http_request(method, target, headers, body))


def console(m: Mutator, t: Tenant, name: str) -> Iterator[Case]:
    seeds, path = s3_seeds.objects(t, name), f"/{name}/object?versionId=null"
    link = json.loads(t.send(t.console("GET", f"api/content?{path}")))["url"].partition("?")[2]
    quote = functools.partial(urllib.parse.quote, safe="/?&=%+")
    for method, target, body in admin_calls(m, t, name):
        seed = mutated(m, m.choice(seeds)._replace(headers=None))
        share = {"target": path, "seconds": changed(m, 60)} if m.one_in(2) else {"target": "/" + m.text(path[1:])}
        for request in (
            t.console(method, f"api/admin?{target}", body),
            t.console(seed.method, f"api/s3?{quote(seed.target)}", seed.body),
            t.console("POST", "api/iam", m.data(form("ListUsers", {"MaxItems": 1, "PathPrefix": "/"}))),
            t.console("POST", "api/share", {**share, "host": HOST}),
            t.console("POST", "api/sign-in", changed_json(m, {"access_key": name, "secret_key": "unknown-secret"})),
            t.console("GET", f"api/content?{quote(m.text(path))}"),
            t.console("GET", f"content?{quote(m.text(link))}"),
            http_request("GET", "/console/api/session", {"x-console-session": quote(m.text(t.ticket))}),
        ):
            yield exchange(t.ports.console, request)
