"""An S3 client of one connection, so cheap that what is measured is the server: a raw socket, signatures by hand."""

import base64
import hashlib
import hmac
import socket
import time
import urllib.parse
import uuid
import zlib

ACCESS_KEY = SECRET_KEY = "rustfsadmin"
REGION = "us-east-1"
PIECE = 1 << 20
# The server closes connections that say nothing for a minute.
IDLE_SECONDS = 30


def _hmac(key, text):
    return hmac.new(key, text.encode(), hashlib.sha256).digest()


class S3Client:
    def __init__(self, address, tls=None, access_key=ACCESS_KEY, secret_key=SECRET_KEY):
        self.tls, self.access_key, self.secret_key = tls, access_key, secret_key
        self.host = f"{address[0]}:{address[1]}"
        self.address = address
        self.socket = None
        self.used = 0.0
        self.piece = memoryview(bytearray(PIECE))
        self._connect()

    def _connect(self):
        if self.socket:
            self.socket.close()
        self.socket = socket.create_connection(self.address, timeout=120)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if self.tls:
            self.socket = self.tls.wrap_socket(self.socket, server_hostname=self.address[0])

    def _send_head(self, head):
        if self.used and time.monotonic() - self.used > IDLE_SECONDS:
            self._connect()
        self.socket.sendall(head)

    def close(self):
        self.socket.close()

    def _head(self, method, path, query, length, signed=None, unsigned=None):
        """The head of a request (Signature Version 4, "Authorization header"). Its payload is not signed unless `signed` has the hash."""
        stamp = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
        scope = f"{stamp[:8]}/{REGION}/s3/aws4_request"
        signed = {"Host": self.host, "x-amz-content-sha256": "UNSIGNED-PAYLOAD", "x-amz-date": stamp, **(signed or {})}
        ordered = sorted((name.lower(), value) for name, value in signed.items())
        names = ";".join(name for name, _ in ordered)
        lines = "".join(f"{name}:{value}\n" for name, value in ordered)
        canonical = f"{method}\n{path}\n{query}\n{lines}\n{names}\n{signed['x-amz-content-sha256']}"
        key = ("AWS4" + self.secret_key).encode()
        for part in scope.split("/"):
            key = _hmac(key, part)
        digest = hashlib.sha256(canonical.encode()).hexdigest()
        signature = _hmac(key, f"AWS4-HMAC-SHA256\n{stamp}\n{scope}\n{digest}").hex()
        fields = {**signed, **(unsigned or {}), **({} if length is None else {"Content-Length": length})}
        fields["Authorization"] = f"AWS4-HMAC-SHA256 Credential={self.access_key}/{scope}, SignedHeaders={names}, Signature={signature}"
        target = f"{path}?{query}" if query else path
        return (f"{method} {target} HTTP/1.1\r\n" + "".join(f"{name}: {value}\r\n" for name, value in fields.items()) + "\r\n").encode()

    def _read_answer(self):
        """Reads a head; its status, its fields, and what has come of the body with it."""
        self.used = time.monotonic()
        data = bytearray()
        while (end := data.find(b"\r\n\r\n")) < 0:
            received = self.socket.recv(65536)
            if not received:
                raise ConnectionError(f"closed after {bytes(data)!r}")
            data += received
        head = bytes(data[:end]).decode("latin-1")
        lines = head.split("\r\n")
        fields = {name.lower(): value.strip() for name, _, value in (line.partition(":") for line in lines[1:])}
        return int(lines[0].split(" ")[1]), fields, data[end + 4 :]

    def _read_head(self):
        """As above of an answer that must tell success; what has come of the body with it, and the whole body's length."""
        status, fields, body = self._read_answer()
        if "content-length" not in fields and status != 204:
            raise ConnectionError(f"an answer without Content-Length: {status} {fields}")
        if status // 100 != 2:
            raise ConnectionError(f"{status} {fields}\n{bytes(body)!r}")
        return body, int(fields.get("content-length", 0))

    def status(self, method, path, body=b"", query=""):
        """The status of the answer, whatever it is; for PUT, and for HEAD, whose answers have no body."""
        self._send_head(self._head(method, path, query, len(body) if method == "PUT" else None) + body)
        status, fields, start = self._read_answer()
        left = 0 if method == "HEAD" else int(fields.get("content-length", 0)) - len(start)
        while left > 0:
            left -= len(self.socket.recv(left)) or left
        return status

    def request(self, method, path, query="", length=None):
        """The body of the answer."""
        self._send_head(self._head(method, path, query, length))
        return self._read_body()

    def request_as_sdk(self, method, path, query="", body=None):
        """The same with the headers of an AWS SDK: a signed payload, its checksum, and what tells of the SDK."""
        signed = {"x-amz-content-sha256": hashlib.sha256(body or b"").hexdigest()}
        if body is not None:
            checksum = base64.b64encode(zlib.crc32(body).to_bytes(4, "big")).decode()
            signed |= {"Content-Type": "text/plain", "x-amz-checksum-crc32": checksum, "x-amz-sdk-checksum-algorithm": "CRC32"}
        elif not query:
            signed["x-amz-checksum-mode"] = "ENABLED"
        unsigned = {
            "Accept-Encoding": "identity",
            "User-Agent": "Boto3/1.40.0 md/Botocore#1.40.0 ua/2.1 os/linux md/arch#x86_64 lang/python#3.11.2 cfg/retry-mode#legacy",
            "amz-sdk-invocation-id": uuid.uuid4(),
            "amz-sdk-request": "attempt=1",
        }
        self._send_head(self._head(method, path, query, None if body is None else len(body), signed, unsigned) + (body or b""))
        return self._read_body()

    def _read_body(self):
        start, length = self._read_head()
        body = bytearray(length)
        body[: len(start)] = start
        view, position = memoryview(body), len(start)
        while position < length:
            count = self.socket.recv_into(view[position:])
            if not count:
                raise ConnectionError("closed within a body")
            position += count
        return body

    def create_bucket(self, bucket):
        self.request("PUT", f"/{bucket}", length=0)

    def pages(self, bucket, delimiter=None):
        """Lists everything by pages of 1,000 (ListObjectsV2); yields the bytes of each."""
        token = None
        while True:
            # In the order of their names, as the canonical request wants them.
            query = "" if token is None else "continuation-token=" + urllib.parse.quote(token, safe="-_.~") + "&"
            query += "" if delimiter is None else "delimiter=" + urllib.parse.quote(delimiter, safe="") + "&"
            page = self.request("GET", f"/{bucket}", query + "list-type=2&max-keys=1000")
            yield page
            start = page.find(b"<NextContinuationToken>")
            if start < 0:
                return
            start += len(b"<NextContinuationToken>")
            token = bytes(page[start : page.find(b"<", start)]).decode()

    def put_long(self, path, length):
        """Puts zeros, one piece at a time."""
        self._send_head(self._head("PUT", path, "", length))
        while length:
            piece = self.piece[: min(length, PIECE)]
            self.socket.sendall(piece)
            length -= len(piece)
        body, length = self._read_head()
        if len(body) != length:
            raise ConnectionError("a PUT answered with a body")

    def get_long(self, path):
        """Reads an object without keeping it; its length."""
        self._send_head(self._head("GET", path, "", None))
        body, length = self._read_head()
        position = len(body)
        while position < length:
            count = self.socket.recv_into(self.piece)
            if not count:
                raise ConnectionError("closed within a body")
            position += count
        return position
