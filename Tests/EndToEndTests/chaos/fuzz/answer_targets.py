"""Answers that a node gets from Vault and from the cluster that it joins. No mutation changes an address or adds a redirect."""

import contextlib
import functools
import http.server
import json
import pathlib
import re
import shutil
import socket
import threading
from collections.abc import Callable, Iterator
from typing import Any

from support.cluster import Cluster, wait_until

from chaos.neighbours.tenant import HOST

from .case import ACCEPTED, HANG_SECONDS, Case, Finding
from .http_targets import exchange
from .mutator import NUMBERS, Mutator
from .node import check_alive, running_node

STATUSES = [204, 307, 400, 403, 404, 412, 429, 500, 501, 503]
# The mock replaces KEY with the request's data key. The token's short life makes the node check it every second.
VAULT = {
    "encrypt": b'{"data":{"ciphertext":"vault:v1:KEY"}}',
    "decrypt": b'{"data":{"plaintext":"KEY"}}',
    "token": b'{"data":{"ttl":3,"creation_ttl":60,"renewable":true}}',
}
VAULT_REFUSAL = b'{"errors":["1 error occurred:\\n\\t* permission denied"]}'
JOIN = b'{"id":3,"cluster_id":"7","role":"member","site":"east","members":[{"id":1,ADDRESS},{"id":2,ADDRESS}]}'
JOIN_REFUSAL = b'{"code":"AccessDenied","message":"The token has expired."}'


def answer(body: bytes, status: int = 200, retry_after: bytes = b"0") -> bytes:
    return b"HTTP/1.1 %d Status\r\nConnection: close\r\nRetry-After: %s\r\n\r\n%s" % (status, retry_after, body)


def refusal(m: Mutator, body: bytes) -> bytes:
    return answer(m.data(body), m.choice(STATUSES), m.choice(NUMBERS))


@contextlib.contextmanager
def mock(respond: Callable[[str, dict[str, Any]], bytes]) -> Iterator[str]:
    """Yields its URL. `respond` gets the path and the fields of each request."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            with contextlib.suppress(ConnectionError):
                body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
                self.wfile.write(respond(self.path, json.loads(body or b"{}")))

        do_GET = do_POST

    with http.server.ThreadingHTTPServer((HOST, 0), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"http://{HOST}:{server.server_port}"
        finally:
            server.shutdown()


@contextlib.contextmanager
def vault(m: Mutator, directory: pathlib.Path) -> Iterator[Iterator[Case]]:
    answers: dict[str, bytes] = {}

    def respond(path: str, fields: dict[str, Any]) -> bytes:
        key, operation = re.search(r"[\w+/]{43}=", str(fields)), path.split("/")[3]
        valid = answer(VAULT[operation])
        data = answers.get(operation, valid)
        # The node would retry a lasting refusal until its timeout.
        if not data.startswith(b"HTTP/1.1 200"):
            answers[operation] = valid
        return data.replace(b"KEY", key[0].encode() if key else b"")

    def run(operation: str, data: bytes) -> str:
        answers.clear()
        answers[operation] = data
        if operation == "token":
            # This makes the node look its token up at once.
            answers["encrypt"] = answer(VAULT_REFUSAL, 403)
        outcome = exchange(node.s3_port, root.s3("PUT", "/fuzz/key", b"text", {"x-amz-server-side-encryption": "aws:kms"})).run()
        exchange(node.s3_port, root.s3("GET", "/fuzz/key")).run()
        check_alive(node)
        return outcome

    def case() -> Case:
        operation = m.choice(list(VAULT))
        data = refusal(m, VAULT_REFUSAL) if m.one_in(5) else answer(m.data(VAULT[operation]))
        return Case(f"{operation}\n".encode() + data, functools.partial(run, operation, data))

    (directory / "token").write_text("the-token")
    with mock(respond) as url:
        settings = f"encryption: {{default_key: main, vault: {{url: '{url}', token_file: '{directory}/token', timeout_seconds: 1}}}}\n"
        with running_node(directory, settings) as (node, root):
            root.send(root.s3("PUT", "/fuzz"))
            yield iter(case, None)


@contextlib.contextmanager
def join(m: Mutator, directory: pathlib.Path) -> Iterator[Iterator[Case]]:
    """Each input starts an empty node, which either gives up or opens its ports."""
    answers: list[bytes] = []

    def run(data: bytes) -> str:
        answers[:] = [data]
        shutil.rmtree(node.data, ignore_errors=True)
        node.log_path.unlink(missing_ok=True)
        node.start()
        wait_until(lambda: not node.is_starting(), HANG_SECONDS, "the node starts or gives up")
        code = node.stop()
        if code not in (0, 1) or answers:
            raise Finding(f"the node exited with {code}:\n{node.log()[-2000:]}")
        return "refused" if code else ACCEPTED

    def case() -> Case:
        pieces = JOIN.replace(b'"member"', m.choice([b'"member"', b'"reader"'])).split(b"ADDRESS")
        place = m.choice([0, 0, 0, 1])
        pieces[place] = m.data(pieces[place])
        address = f'"address":"{HOST}:{peer.getsockname()[1]}"'.encode()
        data = refusal(m, JOIN_REFUSAL) if m.one_in(5) else answer(address.join(pieces))
        return Case(data, functools.partial(run, data))

    (directory / "token").write_text("rustfs-join.7." + "0" * 64)
    with (
        mock(lambda *_: answers.pop() if answers else answer(JOIN_REFUSAL, 403)) as url,
        socket.socket() as peer,
        contextlib.closing(Cluster(directory, count=1)) as cluster,
    ):
        # The members' port refuses connections.
        peer.bind((HOST, 0))
        node = cluster.nodes[0]
        cluster.replication_keys = lambda *_: {"join_url": url, "join_token_file": directory / "token"}
        cluster.write_configuration(node)
        yield iter(case, None)
