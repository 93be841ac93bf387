"""A slow request says where its time went. Each test causes a real delay, and looks for it in the log."""

import base64
import contextlib
import hashlib
import http.server
import re
import signal
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import grpc
import pytest
from support.admin import ask
from support.balancing import slow_disk
from support.bodies import PiecewisePut, begin_upload, get, put
from support.clients import make_client
from support.cluster import Cluster, wait_until
from support.outside import stores_section
from support.rpc import Store, messages
from support.server import freeze
from test_vault_answers import Transit

THRESHOLD_MS = 200
SETTINGS = f"log: {{slow_request_threshold: {THRESHOLD_MS}ms}}\n"
LARGE = bytes(140_000)


def slow_lines(node):
    lines = [dict(re.findall(r"(\S+)=(\S+)", line)) for line in node.log().split("\n")[:-1] if "A request was slow" in line]
    for line in lines:
        parts = sum(int(value) for name, value in line.items() if name.endswith("_ms") and name != "duration_ms")
        assert abs(int(line["duration_ms"]) - parts) <= 10, line
    return lines


def explain(node, delay, *expected):
    """Calls `delay(seconds)`, and returns a line for each "interface operation phase". A slow host gets longer delays."""
    before = len(slow_lines(node))

    def find(interface, operation, phase):
        lines = [line for line in slow_lines(node)[before:] if (line["interface"], line["operation"]) == (interface, operation)]
        return next((line for line in reversed(lines) if int(line.get(f"{phase}_ms", 0)) >= THRESHOLD_MS), None)

    for seconds in (0.4, 2, 6):
        delay(seconds)
        for _ in range(20):
            if all(found := [find(*each.split()) for each in expected]):
                return found
            time.sleep(seconds / 20)
    raise AssertionError(f"no line for {[each for each, line in zip(expected, found) if not line]}:\n{node.log()[-5000:]}")


def during(fault, seconds, *calls):
    """Makes the calls at the same time, and ends the fault after so many seconds."""
    with ThreadPoolExecutor(len(calls)) as pool:
        with fault:
            running = [pool.submit(call) for call in calls]
            time.sleep(seconds)
        for call in running:
            with contextlib.suppress(grpc.RpcError):
                call.result()


def delete_many(node):
    body = ("<Delete>" + "".join(f"<Object><Key>{number}</Key></Object>" for number in range(1000)) + "</Delete>").encode()
    return node.client(60).request("POST", "/near", "delete=", body, {"Content-MD5": base64.b64encode(hashlib.md5(body).digest()).decode()})


def grpc_put(node):
    return Store(node.grpc_address).PutObject(object={"bucket": "near", "key": "small"}, data=b"x")


class SlowTransit(Transit):
    def do_POST(self):
        time.sleep(self.server.seconds)
        super().do_POST()


@pytest.fixture(scope="module")
def vault():
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), SlowTransit) as server:
        server.refusals, server.tokens, server.version, server.seconds = [], [], 1, 0
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        yield server
        server.shutdown()


@pytest.fixture(scope="module")
def disk(workspace):
    return slow_disk(workspace)


@pytest.fixture(scope="module")
def far(make_outside):
    return make_outside()


@pytest.fixture(scope="module")
def single(workspace, vault, disk, far):
    (workspace / "token").write_text("the-token")
    keys = f"encryption: {{default_key: main, vault: {{url: 'http://127.0.0.1:{vault.server_port}', token_file: {workspace}/token}}}}\n"
    with contextlib.closing(Cluster(workspace / "single", 1, storage={"cache_bytes": 0}, extra=SETTINGS + keys + stores_section(far))) as made:
        (node,) = made.nodes
        made.write_configuration(node, engine="local")
        node.environment = disk.environment
        node.start()
        assert put(node, "/near", b"").status == put(node, "/far", b"").status == 200
        wait_until(lambda: ask(node, "POST", "/buckets/far/place", {"in": "far"})[0] == 200, 60, node.log)
        yield node


@pytest.mark.parametrize("size", [10, len(LARGE)])
def test_a_slow_upload(single, size):
    ids = []

    def upload(seconds):
        with PiecewisePut(single, "/near/private-name", size) as request:
            time.sleep(seconds)
            request.send(bytes(size))
            ids.append(request.reply().headers["x-amz-request-id"])

    (line,) = explain(single, upload, "s3 PutObject body")
    assert line["request-id"] in ids and (line["bucket"], line["status"], line["bytes_in"]) == ("near", "200", str(size))
    assert "private-name" not in single.log()
    assert re.search(rf'rustfs_metadata_slow_requests_total{{phase="{line["phase"]}"}} [1-9]', single.admin("/metrics")[1])


def test_a_slow_upload_by_grpc(single):
    def pieces(seconds):
        yield messages.UploadObjectRequest(object={"bucket": "near", "key": "streamed"})
        time.sleep(seconds)
        yield messages.UploadObjectRequest(data=b"x")

    explain(single, lambda seconds: Store(single.grpc_address).UploadObject(stream=pieces(seconds)), "grpc UploadObject body")


@pytest.mark.long
def test_a_client_that_stops_reading(single):
    assert put(single, "/near/huge", bytes(32 << 20)).status == 200

    def download(seconds):
        with contextlib.closing(make_client(single).get_object(Bucket="near", Key="huge")["Body"]):
            # The sockets take several megabytes, and each is allowed a second.
            time.sleep(8 + 2 * seconds)

    assert explain(single, download, "s3 GetObject sending")[0]["broken_off"] == "true"


@contextlib.contextmanager
def slowed(disk, seconds):
    disk.slow_down(int(seconds * 1000))
    yield
    disk.slow_down(0)


def test_a_slow_disk(single, disk):
    calls = lambda: put(single, "/near/small", b"x"), lambda: put(single, "/near/large", LARGE), lambda: grpc_put(single)
    expected = "s3 PutObject applying", "s3 PutObject disk", "grpc PutObject applying"
    lines = explain(single, lambda seconds: during(slowed(disk, seconds), seconds, *calls), *expected)
    assert not any("quorum_ms" in line for line in lines)


def test_costly_writes_wait_for_their_share(single, disk):
    explain(single, lambda seconds: during(slowed(disk, seconds), seconds, *[lambda: delete_many(single)] * 5), "s3 DeleteObjects share")


def test_a_slow_outside_store(single, far):
    wait_until(lambda: put(single, "/far/old", LARGE).status == 200, 60, single.log)
    calls = (
        lambda: put(single, "/far/new", LARGE), lambda: get(single, "/far/old"),
        lambda: list(Store(single.grpc_address).DownloadObject(bucket="far", key="old")))
    expected = "s3 PutObject outside_store", "s3 GetObject outside_store", "grpc DownloadObject outside_store"
    explain(single, lambda seconds: during(far.proxy.fault("slow", part="/bodies/"), seconds, *calls), *expected)


def test_a_slow_key_service(single, vault):
    def encrypt(seconds):
        vault.seconds = seconds
        put(single, "/near/secret", b"x", {"x-amz-server-side-encryption": "aws:kms"})
        vault.seconds = 0

    explain(single, encrypt, "s3 PutObject key_service")


@pytest.fixture(scope="module")
def cluster(workspace):
    with contextlib.closing(Cluster(workspace / "three", replication={"request_timeout_ms": 1500}, extra=SETTINGS)) as made:
        node = made.start().nodes[0]
        wait_until(lambda: put(node, "/near", b"").status in (200, 409) and put(node, "/near/small", b"x").status == 200, 60, node.log)
        yield made


@contextlib.contextmanager
def alone(node):
    node.cluster.wait_until_ready()
    node.cluster.wait_until_equal()
    with contextlib.ExitStack() as frozen:
        for other in set(node.cluster.nodes) - {node}:
            freeze(other.process)
            frozen.callback(other.process.send_signal, signal.SIGCONT)
        yield


def test_a_leader_waits_for_frozen_followers(cluster):
    node = cluster.wait_for_leader()
    calls = lambda: put(node, "/near/small", b"x"), lambda: get(node, "/near/small"), lambda: grpc_put(node), lambda: delete_many(node)
    expected = "s3 PutObject quorum", "s3 GetObject quorum", "grpc PutObject quorum", "s3 DeleteObjects quorum"
    explain(node, lambda seconds: during(alone(node), seconds, *calls), *expected)


@pytest.mark.long
def test_a_large_body_waits_for_frozen_peers(cluster):
    node = cluster.nodes[0]

    def upload(seconds):
        cluster.wait_until_ready()
        with begin_upload(node, "/near/large") as begun:
            during(alone(node), seconds, lambda: begun.send(b"x"), begun.reply)

    explain(node, upload, "s3 PutObject replication")


def test_requests_that_time_out_at_a_follower(cluster):
    node = cluster.nodes[cluster.wait_for_leader().number % 3]

    def time_out(seconds):
        with alone(node):
            during(
                contextlib.nullcontext(), 0, lambda: put(node, "/near/small", b"x"), lambda: get(node, "/near"),
                lambda: Store(node.grpc_address).GetObject(bucket="near", key="small", timeout=seconds))

    lines = explain(node, time_out, "s3 PutObject quorum", "s3 ListObjects quorum", "grpc GetObject quorum")
    assert all(int(line["status"]) >= 499 and line["code"] for line in lines), lines


def test_a_replica_tells_applying_from_the_quorum(own_cluster):
    (node,) = own_cluster(1, extra="log: {slow_request_threshold: 1ms}\n").start().nodes
    assert put(node, "/near", b"").status == 200
    puts = [{"put": {"object": {"bucket": "near", "key": str(key)}, "data": b""}} for key in range(1000)]

    def is_explained():
        Store(node.grpc_address).Commit(operations=puts)
        return any(line["operation"] == "Commit" and "applying_ms" in line for line in slow_lines(node))

    # With this threshold, the readiness probes may have used up the lines for a while.
    wait_until(is_explained, 60, node.log)
