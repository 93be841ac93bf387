"""An account's requests, as bytes that are built once and that any node accepts."""

import base64
import collections
import copy
import functools
import hashlib
import hmac
import http.client
import json
import socket
import time
import urllib.parse
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Any, NamedTuple

import grpc
from support.rpc import METHODS, messages

HOST = "127.0.0.1"
Fields = Mapping[str, Any]


class Ports(NamedTuple):
    s3: int
    console: int
    grpc: int


@dataclass(frozen=True)
class Http:
    head: bytes
    body: bytes
    to_console: bool = False
    endless: bool = False
    # The status of a call that no tenant can make succeed.
    refusal: int | None = None


@dataclass(frozen=True)
class Rpc:
    method: str
    headers: tuple[tuple[str, str], ...]
    messages: tuple[bytes, ...]

    @property
    def path(self) -> str:
        return f"/rustfs.metadata.v1.Metadata/{self.method}"

    @functools.cached_property
    def body(self) -> bytes:
        return b"".join(len(message).to_bytes(5, "big") + message for message in self.messages)


class Failed(Exception):
    """A request that had to succeed did not."""


def http_request(method: str, target: str, headers: Fields, body: bytes = b"", **options: Any) -> Http:
    lines = "".join(f"{name}: {value}\r\n" for name, value in {"host": HOST, "content-length": len(body), **headers}.items())
    return Http(f"{method} {target} HTTP/1.1\r\n{lines}\r\n".encode(), body, **options)


def form(action: str, parameters: Fields) -> bytes:
    return urllib.parse.urlencode({"Action": action, **parameters}).encode()


def element(document: bytes, name: str) -> str:
    return document.decode().split(f"<{name}>")[1].split("<")[0]


def account_settings(name: str) -> dict[str, str]:
    return {"access_key": name, "secret_key": f"{name}-secret", "canonical_id": name, "display_name": name}


@functools.cache
def channel(port: int) -> grpc.Channel:
    return grpc.insecure_channel(f"{HOST}:{port}", [("grpc.enable_http_proxy", 0), ("grpc.max_receive_message_length", -1)])


class Tenant:
    """`s3`, `iam`, `console` and `rpc` only build a request. `send` sends it to the node with these ports."""

    def __init__(self, name: str, ports: Ports, patience_seconds: float = 60) -> None:
        self.name, self.ports, self.patience_seconds = name, ports, patience_seconds
        self.access_key, self.secret_key = name, account_settings(name)["secret_key"]

    @functools.cached_property
    def bucket(self) -> str:
        self.send(self.s3("PUT", f"/{self.name}"))
        return self.name

    @property
    def account(self) -> str:
        """As `AccountID` derives it. The nodes' configuration needs it before they can be asked."""
        return f"{int.from_bytes(hashlib.sha256(self.name.encode()).digest()[:8], 'big') % 10**12:012}"

    @functools.cached_property
    def ticket(self) -> str:
        return str(json.loads(self.send(self.sign_in()))["ticket"])

    def as_user(self, name: str) -> "Tenant":
        key = self.send(self.iam("CreateAccessKey", UserName=name))
        user = copy.copy(self)
        vars(user).pop("ticket", None)
        user.access_key, user.secret_key = element(key, "AccessKeyId"), element(key, "SecretAccessKey")
        return user

    def signature(self, scope: str, text: str) -> str:
        key = f"AWS4{self.secret_key}".encode()
        for part in [*scope.split("/"), text]:
            key = hmac.digest(key, part.encode(), "sha256")
        return key.hex()

    def s3(self, method: str, target: str, body: bytes = b"", headers: Fields | None = None, service: str = "s3", **options: Any) -> Http:
        """`target` is not escaped yet."""
        path, _, query = target.partition("?")
        path = urllib.parse.quote(path)
        pairs = sorted(item.partition("=")[::2] for item in query.split("&") if item)
        query = urllib.parse.urlencode(pairs, quote_via=urllib.parse.quote)
        stamp, payload = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime()), hashlib.sha256(body).hexdigest()
        fields = {"host": HOST, "x-amz-date": stamp, "x-amz-content-sha256": payload, **(headers or {})}
        if body:
            fields["content-md5"] = base64.b64encode(hashlib.md5(body).digest()).decode()
        names, scope = sorted(fields), f"{stamp[:8]}/us-east-1/{service}/aws4_request"
        signed = ";".join(names)
        canonical = "\n".join([method, path, query, *(f"{name}:{fields[name]}" for name in names), "", signed, payload])
        signature = self.signature(scope, f"AWS4-HMAC-SHA256\n{stamp}\n{scope}\n{hashlib.sha256(canonical.encode()).hexdigest()}")
        fields["authorization"] = f"AWS4-HMAC-SHA256 Credential={self.access_key}/{scope}, SignedHeaders={signed}, Signature={signature}"
        return http_request(method, f"{path}?{query}" if query else path, fields, body, **options)

    def iam(self, action: str, /, **parameters: Any) -> Http:
        return self.s3("POST", "/", form(action, parameters), {"content-type": "application/x-www-form-urlencoded"}, "iam")

    def sign_in(self) -> Http:
        keys = json.dumps({"access_key": self.access_key, "secret_key": self.secret_key}).encode()
        return http_request("POST", "/console/api/sign-in", {"content-type": "application/json"}, keys, to_console=True)

    def console(self, method: str, target: str, body: bytes | Fields = b"", **options: Any) -> Http:
        kind = "x-www-form-urlencoded" if target == "api/iam" else "json"
        headers = {"x-console-session": self.ticket, "content-type": f"application/{kind}"}
        data = body if isinstance(body, bytes) else json.dumps(body).encode()
        return http_request(method, f"/console/{target}", headers, data, to_console=True, **options)

    def rpc(self, method: str, /, *stream: Fields, request_id: str = "", **fields: Any) -> Rpc:
        headers = [("authorization", "Basic " + base64.b64encode(f"{self.access_key}:{self.secret_key}".encode()).decode())]
        if request_id:
            headers.append(("x-rustfs-request-id", request_id))
        kind = getattr(messages, METHODS[method].input_type.name)
        return Rpc(method, tuple(headers), tuple(kind(**each).SerializeToString() for each in stream or [fields]))

    def send(self, request: Http | Rpc) -> Any:
        """Returns the body or the first message of the answer. It never retries."""
        try:
            return self._send_http(request) if isinstance(request, Http) else self._send_rpc(request)
        except grpc.RpcError as error:
            raise Failed(f"{error.code().name} {error.details()}") from None
        except (OSError, http.client.HTTPException) as error:
            raise Failed(repr(error)) from None

    def send_all(self, requests: Iterable[Http | Rpc]) -> list[Any]:
        return [self.send(request) for request in requests]

    def send_at_once(self, requests: Iterable[Rpc]) -> list[Any]:
        """For many calls of one message each, whose order does not matter."""
        answers = []
        pending: collections.deque[Any] = collections.deque()
        try:
            for request in requests:
                call: Any = channel(self.ports.grpc).unary_unary(request.path, None, self._parser(request))
                pending.append(call.future(request.messages[0], self.patience_seconds, request.headers))
                if len(pending) == 64:
                    answers.append(pending.popleft().result())
            return answers + [each.result() for each in pending]
        except grpc.RpcError as error:
            raise Failed(f"{error.code().name} {error.details()}") from None

    def _send_http(self, request: Http) -> bytes:
        port = self.ports.console if request.to_console else self.ports.s3
        with socket.create_connection((HOST, port), self.patience_seconds) as connection:
            # Without its port in Host, the admin endpoint takes a request for a proxy's.
            head = request.head.replace(f"host: {HOST}\r".encode(), f"host: {HOST}:{port}\r".encode()) if request.to_console else request.head
            connection.sendall(head + request.body)
            with http.client.HTTPResponse(connection, method=request.head.split(b" ", 1)[0].decode()) as response:
                response.begin()
                body = b"" if request.endless and response.status == 200 else response.read()
        # Copies, completions and batch deletions can report an error under the status 200.
        if response.status == request.refusal if request.refusal else response.status < 300 and b"<Error>" not in body:
            return body
        reason = f"{element(body, 'Code')} {element(body, 'Message')}" if b"<Message>" in body else body.decode(errors="replace")
        raise Failed(f"{response.status} {reason[:200].strip()}")

    def _send_rpc(self, request: Rpc) -> Any:
        call: Any = channel(self.ports.grpc).stream_stream(request.path, None, self._parser(request))
        answers = call(iter(request.messages), self.patience_seconds, request.headers)
        first = next(answers)
        if request.method == "Watch":
            answers.cancel()
        else:
            collections.deque(answers, maxlen=0)
        return first

    @staticmethod
    def _parser(request: Rpc) -> Any:
        return getattr(messages, METHODS[request.method].output_type.name).FromString
