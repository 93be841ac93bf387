"""A store that ignores the conditions of writes: a relay before a real node. It shows that a scenario can fail."""

import contextlib
import http.server
import threading
import urllib.parse

CONDITIONS = {"if-match", "if-none-match"}


@contextlib.contextmanager
def careless(node):
    """Gives the port of a relay to the node."""

    class Relay(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"
        disable_nagle_algorithm = True

        def relay(self):
            # The client's signature covers the conditions, so the request is signed anew.
            dropped = {"authorization", "host", "expect"} | (set() if self.command in ("GET", "HEAD") else CONDITIONS)
            headers = {name: value for name, value in self.headers.items() if name.lower() not in dropped}
            path, _, query = self.path.partition("?")
            query = urllib.parse.urlencode(sorted(urllib.parse.parse_qsl(query, keep_blank_values=True)), quote_via=urllib.parse.quote)
            body = self.rfile.read(int(self.headers.get("content-length", 0)))
            with contextlib.closing(node.client()) as client:
                reply = client.request(self.command, urllib.parse.unquote(path), query, body, headers)
            self.send_response_only(reply.status)
            reply.headers.pop("transfer-encoding", None)
            for name, value in {"content-length": len(reply.body), **reply.headers}.items():
                self.send_header(name, value)
            self.end_headers()
            self.wfile.write(reply.body)

        do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = relay

        def handle(self):
            # Writers end with requests on their way.
            with contextlib.suppress(ConnectionError):
                super().handle()

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Relay) as server:
        server.socket.listen(128)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield server.server_port
        finally:
            server.shutdown()
