"""Frames that cross on the wire do not cost a client its connection. A gRPC library sends them in these orders only by chance."""

import contextlib
import signal
import socket
import time

import pytest
from support.rpc import Store, messages

DATA, HEADERS, RST_STREAM, SETTINGS, PING, GOAWAY, WINDOW_UPDATE = 0, 1, 3, 4, 6, 7, 8
END_STREAM, ACK, END_HEADERS = 1, 1, 4
UPLOAD, OTHER = 1, 3


def frame(kind, flags, stream, payload=b""):
    return len(payload).to_bytes(3) + bytes([kind, flags]) + stream.to_bytes(4) + payload


def encoded(message):
    return message.ByteSize().to_bytes(5) + message.SerializeToString()


def data(stream, payload, size=16384):
    return b"".join(frame(DATA, 0, stream, payload[start : start + size]) for start in range(0, len(payload), size))


class Connection(contextlib.AbstractContextManager):
    """Has wide windows and a small socket buffer, and reads only when it is told to."""

    def __init__(self, server):
        self.metadata = Store(server.grpc_address).metadata
        self.socket = socket.socket()
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 32768)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.socket.settimeout(60)
        self.socket.connect(("127.0.0.1", int(server.grpc_address.rpartition(":")[2])))
        self.input, self.send, self.frames = self.socket.makefile("rb"), self.socket.sendall, []
        wide = (1 << 30).to_bytes(4)
        self.send(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(SETTINGS, 0, 0, b"\0\4" + wide) + frame(WINDOW_UPDATE, 0, 0, wide))
        self.expect(WINDOW_UPDATE, 0, 0)
        self.send(frame(SETTINGS, ACK, 0))

    def __exit__(self, *_):
        self.input.close()
        self.socket.close()

    def open(self, stream, method, flags=END_STREAM, **request):
        fields = [(":method", "POST"), (":scheme", "http"), (":path", f"/rustfs.metadata.v1.Metadata/{method}")]
        fields += [("content-type", "application/grpc"), *self.metadata]
        head = "".join(f"\0{chr(len(name))}{name}{chr(len(value))}{value}" for name, value in fields).encode()
        message = encoded(getattr(messages, f"{method}Request")(**request))
        self.send(frame(HEADERS, END_HEADERS, stream, head) + frame(DATA, flags, stream, message))

    def received(self, *wanted):
        return [payload for head, payload in self.frames if head == wanted]

    def expect(self, *wanted, count=1):
        """Reads until so many frames of this kind, flags and stream have come, and returns the last one's payload."""
        while len(self.received(*wanted)) < count:
            head = self.input.read(9)
            assert len(head) == 9, "the server closed the connection"
            self.frames.append(((head[3], head[4], int.from_bytes(head[5:])), self.input.read(int.from_bytes(head[:3]))))
        return self.received(*wanted)[-1]

    def response(self, stream):
        self.expect(HEADERS, END_HEADERS | END_STREAM, stream)
        return b"".join(self.received(DATA, 0, stream))

    def ping(self):
        self.send(frame(PING, 0, 0, bytes(8)))
        self.expect(PING, ACK, 0, count=len(self.received(PING, ACK, 0)) + 1)

    def send_while_congested(self, bucket, frames):
        """The pauses let the server fill the socket, and then read. If they are too short, the test only proves less."""
        self.ping()
        self.open(OTHER, "DownloadObject", bucket=bucket, key="large")
        self.expect(DATA, 0, OTHER)
        time.sleep(0.3)
        self.send(frames)
        time.sleep(0.1)
        assert len(self.response(OTHER)) > 2 << 20


@pytest.fixture
def uploading(server, s3, bucket):
    s3.put_object(Bucket=bucket, Key="large", Body=bytes(2 << 20))
    with Connection(server) as connection:
        connection.open(UPLOAD, "UploadObject", 0, object={"bucket": bucket, "key": "new"})
        yield connection


@pytest.mark.parametrize("field", [("Upper", "a"), ("a", "b\n"), (":path", "/a/B"), (":method", "POST")], ids=ascii)
def test_a_call_with_a_malformed_field_is_reset(server, field):
    with Connection(server) as connection:
        connection.metadata.insert(0, field)
        connection.open(1, "GetFeatures")
        assert connection.expect(RST_STREAM, 0, 1) == (1).to_bytes(4)  # PROTOCOL_ERROR


def test_an_upload_ends_while_a_download_fills_the_socket(uploading, s3, bucket):
    message = encoded(messages.UploadObjectRequest(data=bytes(40_000)))
    uploading.send(data(UPLOAD, message[:-1]))
    uploading.send_while_congested(bucket, data(UPLOAD, message[-1:]) + frame(DATA, END_STREAM, UPLOAD))
    assert uploading.response(UPLOAD)
    assert s3.head_object(Bucket=bucket, Key="new")["ContentLength"] == 40_000


def test_a_window_that_runs_low_while_the_socket_is_full_is_refilled(uploading, s3, bucket):
    message = encoded(messages.UploadObjectRequest(data=bytes(900_000)))
    uploading.send_while_congested(bucket, data(UPLOAD, message[:1200], size=1))
    while 65536 + sum(map(int.from_bytes, updates := uploading.received(WINDOW_UPDATE, 0, UPLOAD))) < 900_000:
        uploading.expect(WINDOW_UPDATE, 0, UPLOAD, count=len(updates) + 1)
    uploading.send(data(UPLOAD, message[1200:]) + frame(DATA, END_STREAM, UPLOAD))
    assert uploading.response(UPLOAD)
    assert s3.head_object(Bucket=bucket, Key="new")["ContentLength"] == 900_000


def test_calls_that_cross_the_goaway_are_answered(own_server):
    server = own_server.start()
    Store(server.grpc_address).CreateBucket(bucket="late")
    with Connection(server) as connection:
        connection.open(UPLOAD, "UploadObject", 0, object={"bucket": "late", "key": "new"})
        connection.ping()
        server.process.send_signal(signal.SIGTERM)
        assert connection.expect(GOAWAY, 0, 0) == (2**31 - 1).to_bytes(4) + bytes(4)
        watch = OTHER + 2
        connection.open(OTHER, "GetBucket", bucket="late")
        connection.open(watch, "Watch", buckets=["late"])
        connection.send(frame(PING, ACK, 0, connection.expect(PING, 0, 0)))
        assert connection.response(OTHER)
        connection.response(watch)
        connection.send(frame(DATA, END_STREAM, UPLOAD))
        assert connection.response(UPLOAD)
        assert connection.expect(GOAWAY, 0, 0, count=2) == watch.to_bytes(4) + bytes(4)
    assert server.process.wait(60) == 0
