"""An S3 server that is no build of ours, behind a proxy that fails on command.

It is moto, or MinIO if MINIO_BINARY names its program.
"""

import base64
import http.client
import http.server
import os
import re
import subprocess
import sys
import threading
import types

from support.clients import make_client
from support.cluster import free_ports
from support.server import wait_for

KEYS = ("source-access-key", "source-secret-key")
MINIO = os.environ.get("MINIO_BINARY")


class Source:
    """`url` is the proxy's. `fault(method, target, status, body)` may wait, and may return another status and body.

    Headers that replace the source's may follow as a third value.
    """

    def __init__(self, directory):
        directory.mkdir()
        command = [sys.executable, "-m", "moto.server", "-H", "127.0.0.1", "-p", "0"]
        if MINIO:
            command = [MINIO, "server", directory / "data", "--address", f"127.0.0.1:{free_ports(1)[0]}"]
        environment = {"MINIO_ROOT_USER": KEYS[0], "MINIO_ROOT_PASSWORD": KEYS[1], "MINIO_UPDATE": "off", "MINIO_BROWSER": "off"}
        environment["MINIO_KMS_SECRET_KEY"] = "test:" + base64.b64encode(bytes(range(32))).decode()
        log = directory / "log"
        with log.open("w") as file:
            self.process = subprocess.Popen(command, stdout=file, stderr=file, env={**os.environ, **environment})
        port = int(wait_for(lambda: re.search(r"http://127.0.0.1:(\d+)\s", log.read_text()), 120, "the source starts")[1])
        direct = types.SimpleNamespace(s3_url=f"http://127.0.0.1:{port}")
        self.s3 = make_client(direct, KEYS, request_checksum_calculation="when_required")
        self.iam = make_client(direct, KEYS, "iam", signature_version="v4")
        self.fault = None
        self.requests = []
        source = self
        # moto's state is not safe for threads.
        turn = threading.Lock()

        class Handler(http.server.BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"
            disable_nagle_algorithm = True

            def forward(self):
                source.requests.append((self.command, self.path))
                content = self.rfile.read(int(self.headers.get("Content-Length", 0)))
                with turn:
                    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=120)
                    connection.request(self.command, self.path, content or None, dict(self.headers))
                    reply = connection.getresponse()
                    answer = reply.status, reply.read()
                    connection.close()
                fault = source.fault
                status, body, *more = fault and fault(self.command, self.path, *answer) or answer
                replaced = more[0] if more else {}
                self.send_response_only(status)
                for name, value in reply.getheaders():
                    if name.lower() not in ("connection", "transfer-encoding", "content-length", *replaced):
                        self.send_header(name, value)
                for name, value in replaced.items():
                    self.send_header(name, value)
                self.send_header("Content-Length", reply.getheader("Content-Length", 0) if self.command == "HEAD" else len(body))
                self.end_headers()
                self.wfile.write(b"" if self.command == "HEAD" else body)

            # The source is only read: the proxy has neither PUT nor DELETE. POST is for IAM.
            do_GET = do_HEAD = do_POST = forward

        class Proxy(http.server.ThreadingHTTPServer):
            request_queue_size = 512

            def handle_error(self, *request):
                if not isinstance(sys.exception(), ConnectionError):
                    super().handle_error(*request)

        self.proxy = Proxy(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.proxy.server_port}"
        threading.Thread(target=self.proxy.serve_forever, daemon=True).start()

    def hold(self, part):
        """Keeps back the answers to GETs whose body has these bytes. Gives two events: one has come, and they may go on."""
        reached, release = threading.Event(), threading.Event()

        def fault(method, target, status, body):
            if part in body:
                reached.set()
                release.wait(120)

        self.fault = fault
        return reached, release

    def close(self):
        self.proxy.shutdown()
        self.proxy.server_close()
        self.process.kill()
        self.process.wait()
