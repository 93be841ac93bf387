"""What a connection or a call keeps in memory is either small or counted."""

import concurrent.futures
import contextlib
import http.client
import os
import pathlib
import re
import select
import socket
import ssl
import time

import grpc
import pytest
from support.certificates import Certificate
from support.cluster import wait_until
from support.keyring import encryption_section
from support.light import LightClient
from support.rpc import Store, messages
from support.server import write_configuration
from test_account_shares import pools
from test_grpc_connections import ACK, DATA, GOAWAY, PING, SETTINGS, WINDOW_UPDATE, Connection, data, frame
from test_starvation import connect, signed_get

MIB = 1 << 20
PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(SETTINGS, 0, 0)
INITIAL_WINDOW_SIZE = 4


@pytest.fixture
def start(own_server, tmp_path):
    """Starts a server that returns freed memory at once, and gives it the `tls` context for its clients."""

    def start(tls=False):
        own_server.environment["MALLOC_CONF"] = "dirty_decay_ms:0"
        own_server.tls = None
        if tls:
            authority = Certificate(tmp_path, "authority")
            own = authority.issue()
            own_server.environment |= {"RUSTFS_TLS_CERTIFICATE_FILE": str(own.file), "RUSTFS_TLS_PRIVATE_KEY_FILE": str(own.key_file)}
            own_server.tls = authority.client()
        own_server.environment["RUSTFS_GRPC_ADDRESS"] = "127.0.0.1:0"
        assert client(own_server.start()).request("PUT", "/bucket").status == 200
        return own_server

    return start


def client(server):
    return LightClient(server.address[1], tls=server.tls)


def connect_http2(server):
    connection = socket.create_connection(("127.0.0.1", int(server.grpc_address.rpartition(":")[2])), timeout=60)
    if server.tls:
        server.tls.set_alpn_protocols(["h2"])
        connection = server.tls.wrap_socket(connection, server_hostname="127.0.0.1")
    connection.sendall(PREFACE)
    return connection


def bytes_per_connection(server, use):
    """`use` opens a connection, uses it and returns it. The first ones may have large read buffers."""
    with contextlib.ExitStack() as stack:
        sizes = []
        for count in (140, 100):
            for _ in range(count):
                stack.enter_context(contextlib.closing(use()))
            sizes.append(server.resident_bytes())
        return (sizes[1] - sizes[0]) // 100


@pytest.mark.long
@pytest.mark.parametrize("tls", [False, pytest.param(True, marks=pytest.mark.long)])
def test_an_idle_connection_does_not_keep_the_buffers_of_its_transfers(start, tls):
    server, body = start(tls), os.urandom(2 * MIB)
    assert client(server).request("PUT", "/bucket/large", body=body).status == 200

    def use():
        own = client(server)
        assert own.request("PUT", "/bucket/large", body=body).status == 200
        assert own.request("GET", "/bucket/large").body == body
        return own

    assert bytes_per_connection(server, use) < (300_000 if tls else 120_000)


@pytest.mark.long
def test_an_idle_grpc_connection_does_not_keep_the_buffers_of_its_input(start):
    server = start(tls=True)

    def use():
        connection = connect_http2(server)
        connection.sendall(frame(0xF0, 0, 0, bytes(16_384)) * 128 + frame(PING, 0, 0, bytes(8)))
        received = b""
        while frame(PING, ACK, 0, bytes(8)) not in received:
            more = connection.recv(1000)
            assert more
            received += more
        return connection

    assert bytes_per_connection(server, use) < 400_000


def test_input_is_dropped_while_tls_closes(start):
    server = start(tls=True)
    before, sizes = server.resident_bytes(), []

    def sends_while_closing():
        with connect_http2(server) as connection:
            # With the preface's SETTINGS, this is one frame too many. After a second one, the server would not wait for TLS.
            connection.sendall(frame(PING, 0, 0, bytes(8)) * 500)
            time.sleep(0.1)
            with contextlib.suppress(ssl.SSLError, ConnectionError):
                for _ in range(40):
                    connection.sendall(b"\xff" * MIB)
                    sizes.append(server.resident_bytes() - before)
                return True
        return False

    # A busy server may count the frames in two periods, and then closes at once.
    wait_until(sends_while_closing, 120, "the server reads while it closes")
    assert max(sizes) < 20 * MIB


def test_a_frame_may_have_only_a_few_settings(start):
    def settings(names):
        return frame(SETTINGS, 0, 0, b"".join(name.to_bytes(2) + bytes(4) for name in names))

    with Connection(start()) as connection:
        connection.send(settings(range(100, 140)) * 3)
        connection.ping()
        connection.send(settings(range(100, 165)) + frame(PING, 0, 0, bytes(8)))
        enhance_your_calm = 11
        assert int.from_bytes(connection.expect(GOAWAY, 0, 0)[4:8]) == enhance_your_calm


def test_a_long_message_behind_another_has_its_own_room(start):
    server = start()
    # Its only field is unknown, and has 70,000 bytes.
    first = (70_004).to_bytes(5) + b"\x7a\xf0\xa2\x04" + bytes(70_000)
    streams = [1, 3, 5]
    with Connection(server) as connection:
        for stream in streams:
            connection.open(stream, "KeepAlive", flags=0)
            connection.send(data(stream, first[:1000]))
        wait_until(lambda: pools(server)["messages"] == 3 * len(first), 30, lambda: pools(server))
        for stream in streams:
            connection.send(data(stream, first[1000:-1]))
            connection.ping()
            connection.send(data(stream, first[-1:]) + data(stream, (10 * MIB).to_bytes(5)))
        # A connection has room for only one of them.
        wait_until(lambda: pools(server)["messages"] == 10 * MIB + 5, 30, lambda: pools(server))
        connection.ping()
        windows = [sum(map(int.from_bytes, connection.received(WINDOW_UPDATE, 0, stream))) for stream in streams]
        assert sum(window > MIB for window in windows) == 1, windows
    wait_until(lambda: pools(server)["messages"] == 0, 30, lambda: pools(server))


def test_a_streams_message_counts_until_its_last_byte_has_left(start):
    server = start()
    assert client(server).request("PUT", "/bucket/key", body=bytes(128_000)).status == 200
    with Connection(server) as connection:
        connection.send(frame(SETTINGS, 0, 0, INITIAL_WINDOW_SIZE.to_bytes(2) + (127_000).to_bytes(4)))
        connection.open(1, "Watch", buckets=["bucket"], from_oldest=True, with_bodies=True)
        while sum(map(len, connection.received(DATA, 0, 1))) < 127_000:
            connection.expect(DATA, 0, 1, count=len(connection.received(DATA, 0, 1)) + 1)
        wait_until(lambda: pools(server)["buffers"] > 128_000, 30, lambda: pools(server))
        connection.send(frame(SETTINGS, 0, 0, INITIAL_WINDOW_SIZE.to_bytes(2) + MIB.to_bytes(4)))
        wait_until(lambda: pools(server)["buffers"] == 0, 30, lambda: pools(server))


def test_a_watch_counts_its_buckets(start):
    server, names = start(), [f"bucket-{number}" for number in range(100)]
    own = client(server)
    assert all(own.request("PUT", f"/{name}").status == 200 for name in names)
    watch = Store(server.grpc_address).Watch(buckets=names)
    assert isinstance(next(watch), messages.WatchResponse)
    wait_until(lambda: pools(server)["calls"] > 250_000, 30, lambda: pools(server))
    watch.cancel()
    with pytest.raises(grpc.RpcError):
        next(watch)
    wait_until(lambda: pools(server)["calls"] == 0, 30, lambda: pools(server))


@pytest.mark.long
def test_a_contenders_watch_does_not_keep_the_keys_of_the_queue(start):
    server = start()
    own, store = client(server), Store(server.grpc_address)
    assert all(own.request("PUT", f"/bucket/{number:01000}").status == 200 for number in range(250))

    with contextlib.ExitStack() as stack:
        sizes = []
        for _ in range(2):
            for _ in range(45):
                watch = store.Watch(buckets=["bucket"], from_oldest=True, contender_prefix="own")
                stack.callback(watch.cancel)
                count = 0
                while count < 250:
                    count += len(next(watch).changes)
            sizes.append(server.resident_bytes())
    assert (sizes[1] - sizes[0]) // 45 < 150_000


def test_large_heads_of_open_requests_count(start):
    server = start()
    query = "&".join(f"{number}=a" for number in range(2000))
    head = f"POST /bucket?{query} HTTP/1.1\r\nhost: localhost\r\nx-padding: {'x' * 55_000}\r\ncontent-length: 1\r\n\r\n".encode()

    def open_request(stack):
        connection = stack.enter_context(socket.create_connection(server.address, timeout=60))
        connection.sendall(head)
        return connection

    with contextlib.ExitStack() as stack:
        for _ in range(150):
            first = open_request(stack)
        wait_until(lambda: pools(server)["calls"] > 150 * 600_000, 30, lambda: pools(server))
        before = pools(server)["calls"]
        first.sendall(b"x")
        assert first.recv(12).startswith(b"HTTP/1.1 4")
        wait_until(lambda: pools(server)["calls"] < before, 30, lambda: pools(server))
        others = [open_request(stack) for _ in range(400)]
        assert select.select(others[-100:], [], [], 30)[0][0].recv(12) == b"HTTP/1.1 503"
        assert client(server).request("GET", "/bucket").status == 200
    wait_until(lambda: pools(server)["calls"] == 0, 30, lambda: pools(server))


def test_many_headers_of_a_call_count(start):
    server = start()
    with Connection(server) as connection:
        connection.metadata = [*connection.metadata, *((f"x-{number}", "x") for number in range(240))]
        connection.open(1, "KeepAlive", flags=0)
        wait_until(lambda: pools(server)["calls"] > 60_000, 30, lambda: pools(server))


@pytest.mark.long_but_first
@pytest.mark.parametrize("encrypted", [False, True])
def test_a_stalled_download_keeps_little_more_than_is_counted(start, own_server, tmp_path, encrypted):
    own_server.configuration = write_configuration(tmp_path / "keys.yaml", encryption_section(tmp_path / "keyring"))
    server, headers = start(), {"x-amz-server-side-encryption": "AES256"} if encrypted else {}
    assert client(server).request("PUT", "/bucket/large", body=bytes(16 * MIB), headers=headers).status == 200
    with contextlib.ExitStack() as stack:
        sizes = []
        for _ in range(2):
            for _ in range(30):
                connection = stack.enter_context(connect(server, "127.0.0.1", receive_buffer=32_768))
                connection.sendall(signed_get(server, "/bucket/large"))
                with connection.makefile("rb") as answer:
                    assert len(answer.read(2 * MIB)) == 2 * MIB
            time.sleep(0.5)
            sizes.append(server.resident_bytes() - pools(server)["buffers"])
    assert (sizes[1] - sizes[0]) / 30 < (250_000 if encrypted else 100_000)


def allocated_per_stalled_connection(server, connections, request):
    """Sends the request on each connection until responses wait for the client. The resident size would miss untouched pages."""

    def allocated_bytes():
        return int(re.search(r"VmData:\s+(\d+)", pathlib.Path(f"/proc/{server.process.pid}/status").read_text())[1]) * 1024

    def send_until_stalled(connection):
        connection.settimeout(2)
        with contextlib.suppress(TimeoutError):
            while True:
                connection.sendall(request * 20)

    before = allocated_bytes()
    for connection in connections:
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 65_536)
    with concurrent.futures.ThreadPoolExecutor(len(connections)) as pool:
        list(pool.map(send_until_stalled, connections))
    return (allocated_bytes() - before) // len(connections)


@pytest.mark.long
def test_short_responses_behind_a_large_one_do_not_each_keep_its_tls_buffer(start):
    server = start(tls=True)
    assert client(server).request("PUT", "/bucket/large", body=bytes(58_000)).status == 200
    with contextlib.ExitStack() as stack:
        connections = [
            stack.enter_context(server.tls.wrap_socket(connect(server, "127.0.0.1", 4096), server_hostname="127.0.0.1"))
            for _ in range(60)]
        for connection in connections:
            connection.sendall(signed_get(server, "/bucket/large"))
            reply = http.client.HTTPResponse(connection)
            reply.begin()
            assert len(reply.read()) == 58_000
        assert allocated_per_stalled_connection(server, connections, signed_get(server, "/bucket")) < 1_800_000


def test_short_ranges_that_wait_for_the_client_do_not_keep_their_blocks(start):
    server = start()
    assert client(server).request("PUT", "/bucket/large", body=bytes(MIB)).status == 200
    request = signed_get(server, "/bucket/large").replace(b"\r\n", b"\r\nrange: bytes=0-8999\r\n", 1)
    with contextlib.ExitStack() as stack:
        connections = [stack.enter_context(connect(server, "127.0.0.1", 4096)) for _ in range(60)]
        assert allocated_per_stalled_connection(server, connections, request) < 1_200_000
