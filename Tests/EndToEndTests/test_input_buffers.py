"""What a node has read from a client leaves its memory, however the client cuts its writes."""

import contextlib
import http.client
import socket
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from support.light import LightClient
from test_starvation import MIB, limited_server, metric, signed_get  # noqa: F401


@pytest.fixture
def server(limited_server):  # noqa: F811
    server = limited_server(max_buffer_bytes=16 * MIB, read_timeout_seconds=20)
    assert LightClient(server.address[1]).request("PUT", "/input").status == 200
    return server


def connect(address):
    connection = socket.create_connection(address, timeout=60)
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return connection


def chunked_put(server, key, headers=None):
    fields = {"host": "{}:{}".format(*server.address), "transfer-encoding": "chunked", **(headers or {})}
    LightClient(server.address[1]).sign("PUT", f"/input/{key}", "", b"", fields, "UNSIGNED-PAYLOAD")
    head = "".join(f"{name}: {value}\r\n" for name, value in fields.items())
    return f"PUT /input/{key} HTTP/1.1\r\n{head}\r\n".encode()


def read_status(answers):
    status = answers.readline().split()[1]
    answers.read(int(http.client.parse_headers(answers)["content-length"]))
    return status


def send_until_closed(connection, data):
    with contextlib.suppress(OSError):
        connection.sendall(data)


def connect_http2(server):
    connection = connect(("127.0.0.1", int(server.grpc_address.rpartition(":")[2])))
    connection.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0")
    return connection


def read_frame(frames, kind):
    """The payload of the next frame of that kind."""
    while True:
        header = frames.read(9)
        payload = frames.read(int.from_bytes(header[:3]))
        if header[3] == kind:
            return payload


def test_http2_error_after_the_last_goaway(server):
    settings, ping, goaway = 4, 6, 7
    before, most = server.resident_bytes(), 0
    with connect_http2(server) as connection, connection.makefile("rb") as frames:
        # The server's own, and its acknowledgement of ours.
        for _ in range(2):
            read_frame(frames, settings)
        server.process.terminate()
        connection.sendall(b"\0\0\x08\6\1\0\0\0\0" + read_frame(frames, ping))
        read_frame(frames, goaway)
        # CONTINUATION without HEADERS. The server goes away two seconds later.
        connection.sendall(b"\0\0\0\x09\4\0\0\0\1")
        with contextlib.suppress(OSError, AssertionError):
            for _ in range(200):
                connection.sendall(bytes(MIB))
                most = max(most, server.resident_bytes() - before)
    assert most < 40 * MIB
    assert server.process.wait(60) == 0


def test_http2_frames_that_end_within_a_write(server):
    before = server.resident_bytes()
    ignored = (16_384).to_bytes(3) + b"\xf0" + bytes(5 + 16_384)
    with connect_http2(server) as connection:
        connection.sendall(ignored[:1])
        for _ in range(12_000):
            connection.sendall(ignored[1:] + ignored[:1])
        assert server.resident_bytes() - before < 40 * MIB


def test_small_chunks_with_long_extensions(server):
    before = server.resident_bytes()
    connections = [connect(server.address) for _ in range(6)]
    for number, connection in enumerate(connections):
        connection.sendall(chunked_put(server, number))
    for _ in range(190):
        for connection in connections:
            connection.sendall(b"40;" + b"e" * 120_000 + b"\r\n" + bytes(64) + b"\r\n")
        time.sleep(0.005)
    assert server.resident_bytes() - before < 40 * MIB
    for connection in connections:
        with connection:
            connection.sendall(b"0\r\n\r\n")
            assert connection.recv(12) == b"HTTP/1.1 200"


def test_pipelined_uploads(server):
    """Their condition fails, so that the store's memory does not grow."""
    request, count = chunked_put(server, "k", {"if-match": "*"}) + b"19000\r\n" + bytes(0x19000) + b"\r\n0\r\n\r\n", 2000
    before, most = server.resident_bytes(), 0
    with connect(server.address) as connection, connection.makefile("rb") as answers:
        sender = threading.Thread(target=lambda: [connection.sendall(request) for _ in range(count)])
        sender.start()
        for _ in range(count):
            assert read_status(answers) == b"404"
            most = max(most, server.resident_bytes() - before)
        sender.join()
    assert most < 40 * MIB


def test_pipelined_refusals(server):
    """Each refusal comes before its body has been read, and each upload lets the connection's next turn begin outside a read."""
    body = b"1\r\nx\r\n0\r\n\r\n"
    refused = b"PUT /input/k HTTP/1.1\r\nhost: localhost\r\nauthorization: none\r\ntransfer-encoding: chunked\r\n\r\n" + body
    requests, most = (chunked_put(server, "k") + body + refused) * 40_000, 0
    with connect(server.address) as connection, connection.makefile("rb") as answers:
        sender = threading.Thread(target=send_until_closed, args=[connection, requests])
        sender.start()
        for status in [b"200", b"400"] * 100:
            assert read_status(answers) == status
            most = max(most, metric(server, "held_bytes"))
        connection.shutdown(socket.SHUT_RDWR)
        sender.join()
    assert most < 2 * MIB


@pytest.mark.long
def test_uploads_behind_downloads_do_not_wait_for_ever(server):
    assert LightClient(server.address[1]).request("PUT", "/input/large", body=bytes(4 * MIB)).status == 200
    upload = chunked_put(server, "k") + b"50000\r\n" + bytes(0x50000) + b"\r\n0\r\n\r\n"
    requests = (signed_get(server, "/input/large") + upload) * 4

    def read_until_closed(_):
        with connect(server.address) as connection, connection.makefile("rb") as answers:
            threading.Thread(target=send_until_closed, args=[connection, requests]).start()
            # The node may close the connection, but a timeout of ours fails the test.
            with contextlib.suppress(IndexError, ConnectionError):
                for _ in range(8):
                    assert read_status(answers) in (b"200", b"503")

    with ThreadPoolExecutor(40) as pool:
        list(pool.map(read_until_closed, range(40)))
    assert LightClient(server.address[1]).request("GET", "/input/large").body == bytes(4 * MIB)
