"""An HTTP proxy in front of a real outside store. It records requests, and fails on command."""

import collections
import contextlib
import http.client
import http.server
import re
import socket
import ssl
import struct
import sys
import threading
import urllib.parse

from support.cluster import wait_until

Request = collections.namedtuple("Request", "method target headers")

REFUSALS = {
    "full": (403, "QuotaExceeded"), "throttled": (503, "SlowDown"), "denied": (403, "InvalidAccessKeyId"), "broken": (500, "InternalError"),
    "missing": (404, "NoSuchKey"),
}
WRONG_LISTINGS = ("empty", "short", "stale", "revived")


class Fault:
    def __init__(self, kind, method, part, times, after, content, omit, revive):
        assert kind in ("down", "slow", "lost", "cut", "unkept", "twice", *REFUSALS, *WRONG_LISTINGS), f"there is no fault named {kind}"
        self.kind, self.part, self.times, self.after, self.content = kind, part, times, after, content
        self.method = method or ("PUT" if kind == "full" else None)
        self.omit, self.revive, self.first_listings = omit, revive, {}
        self.hits = 0
        self.ended = threading.Event()

    def takes(self, request, content):
        if self.method not in (None, request.method) or self.part not in request.target or self.hits == self.times:
            return False
        if self.content not in content:
            return False
        if self.kind in WRONG_LISTINGS and "list-type=" not in request.target:
            return False
        if self.kind == "missing" and (request.method not in ("GET", "HEAD") or "?" in request.target):
            return False
        if self.after:
            self.after -= 1
            return False
        self.hits += 1
        return True

    def spoil(self, target, listing):
        if self.kind == "stale":
            return self.first_listings.setdefault(target, listing)
        entries = re.findall(rb"<Contents>.*?</Contents>", listing, re.DOTALL)
        if self.kind == "revived":
            query = dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(target).query))
            keys = [key for key in self.revive if key.startswith(query.get("prefix", "")) and key > query.get("start-after", "")]
            entries += [f"<Contents><Key>{key}</Key><Size>0</Size></Contents>".encode() for key in keys]
            rest = re.sub(rb"<Contents>.*</Contents>|</ListBucketResult>", b"", listing, flags=re.DOTALL)
            ordered = b"".join(sorted(entries, key=urllib.parse.unquote))
            return re.sub(rb"<KeyCount>\d+", b"<KeyCount>%d" % len(entries), rest) + ordered + b"</ListBucketResult>"
        if self.omit:
            omitted = [entry for entry in entries if self.omit in urllib.parse.unquote(entry)]
        else:
            omitted = entries[len(entries) // 2 if self.kind == "short" else 0:]
            listing = listing.replace(b"<IsTruncated>true", b"<IsTruncated>false")
        for entry in omitted:
            listing = listing.replace(entry, b"")
        return re.sub(rb"<KeyCount>\d+", b"<KeyCount>%d" % (len(entries) - len(omitted)), listing)

    def wait(self, hits=1, seconds=60):
        wait_until(lambda: self.hits >= hits, seconds, f"{hits} requests to the store that match {self.method or ''} *{self.part}*")


class StoreProxy(http.server.ThreadingHTTPServer):
    """`store` is a host and a port. `tls` is the paths of a certificate and its key."""

    request_queue_size = 512

    def __init__(self, store, tls=None):
        super().__init__(("127.0.0.1", 0), Handler)
        if tls:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(*tls)
            self.socket = context.wrap_socket(self.socket, server_side=True, do_handshake_on_connect=False)
        self.store = store
        self.url = f"{'https' if tls else 'http'}://127.0.0.1:{self.server_port}"
        self.requests, self.connections, self.is_closed = [], 0, False
        self._faults, self._lock = [], threading.Lock()
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    @contextlib.contextmanager
    def fault(self, kind, method=None, part="", times=None, after=0, content=b"", omit="", revive=()):
        """Affects requests whose target contains `part` and whose body contains `content`, except the first `after`, at most `times`.

        down   resets the connection, and the store sees nothing
        slow   holds the request until the block ends, and then forwards it even if the client has gone
        lost   forwards the request, and resets the connection instead of answering
        cut    closes the connection halfway through the answer's body; for an upload, it is the same as down
        unkept acknowledges an upload with a wrong ETag, and the store sees nothing
        twice  forwards the completion of an upload, and answers as a store that refuses to repeat it
        empty  answers a listing with 200 and no keys
        short  leaves out of a listing the keys that contain `omit`, or else ends it halfway
        stale  answers each listing as it did the first time in this block
        revived adds the deleted keys in `revive` to listings, as Garage does while a replica lags
        The kinds in `REFUSALS` answer with that error, and `missing` only affects reads of a key. Of nested faults, the innermost wins.
        """
        fault = Fault(kind, method, part, times, after, content, omit, revive)
        with self._lock:
            self._faults.insert(0, fault)
        try:
            yield fault
        finally:
            with self._lock:
                self._faults.remove(fault)
            fault.ended.set()

    def count(self, method=None, part=""):
        return sum(method in (None, request.method) and part in request.target for request in list(self.requests))

    def admit(self, request, content):
        """Records a request, and returns the fault that affects it, if any."""
        with self._lock:
            self.requests.append(request)
            return next((fault for fault in self._faults if fault.takes(request, content)), None)

    def close(self):
        self.shutdown()
        self.server_close()
        self.is_closed = True

    def process_request(self, *arguments):
        self.connections += 1
        super().process_request(*arguments)

    def shutdown_request(self, request):
        # The inherited method would send a FIN ahead of a reset.
        request.close()

    def handle_error(self, *arguments):
        # Tests kill both clients and the store.
        if not isinstance(sys.exception(), (OSError, http.client.HTTPException)):
            super().handle_error(*arguments)


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def forward(self):
        length = int(self.headers.get("Content-Length", 0))
        # A fault counts its hit only when the whole request is here, so that a test can kill the sender at once.
        content = self.rfile.read(length)
        if len(content) < length:
            return self.reset()
        headers = {name.lower(): value for name, value in self.headers.items()}
        fault = self.server.admit(Request(self.command, self.path, headers), content)
        kind = fault and fault.kind
        if kind == "down" or (kind == "cut" and content):
            return self.reset()
        if kind == "unkept":
            return self.answer(200, [("ETag", f'"{0:032}"')], b"")
        if kind in REFUSALS:
            status, code = REFUSALS[kind]
            return self.answer(status, [("Content-Type", "application/xml")], f"<Error><Code>{code}</Code></Error>".encode())
        if kind == "slow":
            fault.ended.wait()
        if self.server.is_closed:
            return self.reset()
        with contextlib.closing(http.client.HTTPConnection(*self.server.store, timeout=120)) as store:
            store.request(self.command, self.path, content or None, dict(self.headers))
            reply = store.getresponse()
            body = reply.read()
        if kind == "lost" or (kind == "cut" and not body):
            return self.reset()
        if kind == "twice":
            return self.answer(404, [("Content-Type", "application/xml")], b"<Error><Code>NoSuchUpload</Code></Error>")
        if kind in WRONG_LISTINGS and reply.status == 200:
            return self.answer(200, [("Content-Type", "application/xml")], fault.spoil(self.path, body))
        return self.answer(reply.status, reply.getheaders(), body, is_cut=kind == "cut")

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = forward

    def answer(self, status, headers, body, is_cut=False):
        self.send_response_only(status)
        for name, value in ({"content-length": len(body)} | {name.lower(): value for name, value in headers}).items():
            if name not in ("connection", "transfer-encoding"):
                self.send_header(name, value)
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body[: len(body) // 2] if is_cut else body)
        self.close_connection |= is_cut

    def reset(self):
        self.connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        self.close_connection = True
