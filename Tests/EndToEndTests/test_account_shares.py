"""One account's unread answers, streams and connections leave room for another account at the same address."""

import contextlib
import json
import queue
import re
import socket
import threading
from concurrent.futures import ThreadPoolExecutor

import boto3
import grpc
import pytest
from support.cluster import wait_until
from support.light import LightClient
from support.rpc import Store, messages
from support.server import USERS
from test_starvation import MIB, connect, limited_server, signed_get  # noqa: F401

SMALL, LARGE = bytes(128_000), bytes(4 * MIB)


@pytest.fixture
def start(limited_server):  # noqa: F811
    def started(**limits):
        server = limited_server(max_buffer_bytes=16 * MIB, read_timeout_seconds=3600, **limits)
        with contextlib.closing(LightClient(server.address[1])) as client:
            for path, body in (("/greedy", b""), ("/greedy/small", SMALL), ("/greedy/large", LARGE)):
                assert client.request("PUT", path, body=body).status == 200
        return server

    return started


def pools(server):
    samples = re.findall(r'client_memory_bytes{pool="(\w+)"} (\S+)', server.admin("/metrics")[1])
    return {pool: float(value) for pool, value in samples}


def waiting(server):
    return float(re.search(r"^rustfs_metadata_client_memory_waiting_requests (\S+)", server.admin("/metrics")[1], re.MULTILINE)[1])


def assert_another_account_is_served(server):
    client = LightClient(server.address[1], "127.0.0.1", *USERS["alice"])
    assert client.request("PUT", "/modest").status == 200
    for body in (LARGE, SMALL):
        assert client.request("PUT", "/modest/file", body=body).status == 200
        assert client.request("GET", "/modest/file").body == body
    store = Store(server.grpc_address, "alice")
    assert store.Commit(operations=[{"get": {"bucket": "modest", "key": "file"}}]).results[0].get.data == SMALL
    assert next(store.ListObjects(bucket="modest", with_bodies=True)).objects[0].content.data == SMALL
    assert next(store.Watch(buckets=["modest"], from_oldest=True)).changes


def assert_all_comes_back(server):
    wait_until(lambda: set(pools(server).values()) == {0}, 30, lambda: str(pools(server)))
    wait_until(lambda: waiting(server) == 0, 30, "no request waits")


def unread_calls(server, method, message):
    """Opens 100 calls on a connection that never opens its window. A gRPC library would take the answers."""

    def frame(kind, flags, stream, payload):
        return len(payload).to_bytes(3) + bytes([kind, flags]) + stream.to_bytes(4) + payload

    fields = [(":method", "POST"), (":scheme", "http"), (":path", f"/rustfs.metadata.v1.Metadata/{method}")]
    fields += [("content-type", "application/grpc"), *Store(server.grpc_address).metadata]
    head = "".join(f"\0{chr(len(name))}{name}{chr(len(value))}{value}" for name, value in fields).encode()
    data = message.ByteSize().to_bytes(5) + message.SerializeToString()
    calls = b"".join(frame(1, 4, stream, head) + frame(0, 1, stream, data) for stream in range(1, 200, 2))
    connection = socket.create_connection(("127.0.0.1", int(server.grpc_address.rpartition(":")[2])))
    connection.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(4, 0, 0, b"") + calls)
    return connection


def test_unread_downloads_on_all_connections(start):
    server = start(max_connections=120)
    with contextlib.ExitStack() as stack:
        for _ in range(90):
            stack.enter_context(connect(server, "127.0.0.1", 4096)).sendall(signed_get(server, "/greedy/large"))
        assert_another_account_is_served(server)
        wait_until(lambda: pools(server)["buffers"] > 5 * MIB, 30, "the downloads fill their share")
        assert LightClient(server.address[1]).request("HEAD", "/greedy").status == 503
    assert_all_comes_back(server)


def test_unread_results_and_streams(start):
    server = start()
    before = server.resident_bytes()
    calls = {
        "Commit": messages.CommitRequest(operations=[{"get": {"bucket": "greedy", "key": "small"}}] * 8),
        "ListObjects": messages.ListObjectsRequest(bucket="greedy", with_bodies=True),
        "DownloadObject": messages.DownloadObjectRequest(bucket="greedy", key="large"),
        "Watch": messages.WatchRequest(buckets=["greedy"], from_oldest=True, with_bodies=True),
    }
    with contextlib.ExitStack() as stack:
        for method, message in [*calls.items()] * 2:
            stack.enter_context(unread_calls(server, method, message))
        assert_another_account_is_served(server)
        assert server.resident_bytes() - before < 120 * MIB

        def is_refused():
            # A stream needs more room than a unary call, so refused streams may have left a place.
            stack.enter_context(unread_calls(server, "Commit", calls["Commit"]))
            try:
                Store(server.grpc_address).GetBucket(bucket="greedy", timeout=1)
            except grpc.RpcError as error:
                return "too many open calls" in error.details()

        wait_until(is_refused, 30, "the calls fill their share")
        assert pools(server)["calls"] < 9 * MIB
        assert waiting(server) > 0
    assert_all_comes_back(server)


@pytest.mark.parametrize("method", ["UploadObject", "UploadPart"])
def test_open_uploads_with_large_first_messages(start, method):
    server, done = start(), threading.Event()
    metadata = {str(number): "v" * 32_000 for number in range(100)}
    first = {
        "UploadObject": messages.UploadObjectRequest(object={"bucket": "greedy", "key": "k", "attributes": {"user_metadata": metadata}}),
        "UploadPart": messages.UploadPartRequest(target={"external": {"description": bytes(3 * MIB)}}),
    }[method]

    def stream():
        yield first
        done.wait()

    with ThreadPoolExecutor(20) as pool, contextlib.ExitStack() as stack:
        stack.callback(done.set)
        calls = [pool.submit(getattr(Store(server.grpc_address), method), stream()) for _ in range(20)]
        wait_until(lambda: sum(call.done() for call in calls) == 18, 30, "all but two are refused")
        assert all("too many open calls" in call.exception().details() for call in calls if call.done())
        assert_another_account_is_served(server)
    assert_all_comes_back(server)


def test_one_first_message_cannot_overdraw_the_pool(start):
    first = messages.UploadPartRequest(target={"external": {"description": bytes(13 * MIB)}})
    server = start()
    with pytest.raises(grpc.RpcError, match="first message is too large") as refusal:
        Store(server.grpc_address).UploadPart(iter([first]))
    assert refusal.value.code() == grpc.StatusCode.INVALID_ARGUMENT
    assert_all_comes_back(server)


def test_large_keep_alives_count_but_go_on_in_a_full_share(start):
    server, requests = start(), queue.SimpleQueue()
    answers = Store(server.grpc_address).KeepAlive(iter(requests.get, None))

    def renew(count):
        requests.put(messages.KeepAliveRequest(leases=[1 << 62] * count))
        assert len(next(answers).results) == count

    with contextlib.ExitStack() as stack:
        stack.callback(requests.put, None)
        renew(500)
        assert pools(server)["calls"] > 64_000
        for _ in range(7):
            stack.enter_context(unread_calls(server, "Watch", messages.WatchRequest(buckets=["greedy"])))
        wait_until(lambda: pools(server)["calls"] > 8 * MIB - 50_000, 30, lambda: str(pools(server)))
        renew(950)
        renew(1000)
    assert list(answers) == []
    assert_all_comes_back(server)


def test_far_more_requests_than_fit_all_finish(start):
    server = start()
    store, body = Store(server.grpc_address), bytes(range(256)) * 2400

    def work(number):
        client, key = LightClient(server.address[1], timeout=60), str(number)
        if number % 2:
            assert client.request("PUT", f"/greedy/{key}", body=body).status == 200
            assert client.request("GET", "/greedy").status == 200
            return client.request("GET", f"/greedy/{key}").body
        pieces = {"object": {"bucket": "greedy", "key": key}}, {"data": body}
        store.UploadObject(messages.UploadObjectRequest(**piece) for piece in pieces)
        assert store.Commit(operations=[{"get": {"bucket": "greedy", "key": "small"}}]).results[0].get.data == SMALL
        return b"".join(piece.data for piece in store.DownloadObject(bucket="greedy", key=key))

    with ThreadPoolExecutor(80) as pool:
        assert set(pool.map(work, range(80))) == {body}
    assert_all_comes_back(server)


def test_grpc_calls_that_take_turns_all_finish(start):
    server = start()
    store = Store(server.grpc_address)
    assert_another_account_is_served(server)

    def work(number):
        prefix = f"{number}/"
        puts = [{"object": {"bucket": "greedy", "key": f"{prefix}{n}"}, "data": SMALL} for n in range(4)]
        store.Commit(operations=[{"put": put} for put in puts])
        store.PutObject(object={"bucket": "greedy", "key": f"{prefix}4"}, data=bytes(20_000))
        watch = store.Watch(buckets=["greedy"], prefixes=[prefix], from_oldest=True, with_bodies=True)
        changes = (change for message in watch for change in message.changes)
        told = [len(next(changes).content.data) for _ in range(5)]
        watch.cancel()
        pages = store.ListObjects(bucket="greedy", prefix=prefix, with_bodies=True)
        assert told == [len(entry.content.data) for page in pages for entry in page.objects] == [len(SMALL)] * 4 + [20_000]
        with pytest.raises(grpc.RpcError, match="NOT_FOUND"):
            store.ListMultipartUploads(bucket="missing")

    with ThreadPoolExecutor(30) as pool:
        list(pool.map(work, range(30)))
    assert_all_comes_back(server)


def test_a_proxy_may_have_more_connections_to_the_console(start):
    server = start(max_connections_per_address=4096)
    with contextlib.ExitStack() as stack:
        for _ in range(100):
            stack.enter_context(socket.create_connection(("127.0.0.1", int(server.admin_url.rpartition(":")[2]))))
        assert server.admin("/console/")[0] == 200


def test_authorization_details_end_a_page_by_its_size(start):
    key, secret = USERS["root"]
    iam = boto3.client(
        "iam", "us-east-1", endpoint_url=f"http://127.0.0.1:{start().address[1]}", aws_access_key_id=key, aws_secret_access_key=secret)
    statement = {"Effect": "Allow", "Action": "s3:GetObject", "Resource": [f"arn:aws:s3:::{number:0>580}" for number in range(10)]}
    for number in range(95):
        iam.create_policy(PolicyName=f"p{number}", PolicyDocument=json.dumps({"Version": "2012-10-17", "Statement": [statement]}))
    counts = [len(page["Policies"]) for page in iam.get_paginator("get_account_authorization_details").paginate()]
    assert (len(counts), sum(counts)) == (2, 95)
