"""docs/operations/balance.md: readiness, draining, slow leaders and tenants, behind an HAProxy set up as the page says."""

import collections
import concurrent.futures
import contextlib
import json
import re
import signal
import threading

import grpc
import pytest

from support.balancing import HAProxy, add_s3_settings, drain_settings, ports_of, slow_disk
from support.cluster import wait_until
from support.light import LightClient
from support.load import Load
from support.rpc import Store
from support.server import USERS, write_configuration

SERVING, NOT_SERVING = b"\x08\x01", b"\x08\x02"


@pytest.fixture
def disk(tmp_path):
    return slow_disk(tmp_path)


@pytest.fixture
def haproxy(tmp_path):
    with contextlib.ExitStack() as started:

        def start(ports):
            proxy = started.enter_context(contextlib.closing(HAProxy(tmp_path, ports)))
            proxy.wait_for(range(1, len(ports) + 1))
            return proxy

        yield start


def closes_connections(client):
    reply = client.request("GET", "/")
    assert reply.status == 200, reply
    return reply.headers.get("connection") == "close"


def test_a_rolling_restart_fails_no_request(own_cluster, haproxy):
    cluster = own_cluster()
    add_s3_settings(cluster, drain_settings())
    proxy = haproxy(ports_of(cluster.start()))
    assert proxy.client().request("PUT", "/rolling").status == 200
    with Load([proxy], "rolling") as load:
        for node in cluster.nodes:
            load.wait_for(50)
            assert node.stop() == 0
            assert "The node is draining" in node.log()
            node.start()
            cluster.wait_until_ready()
            proxy.wait_for([1, 2, 3])
        load.wait_for(50)
    assert load.failures == []


def test_a_single_node_drains_after_sigterm_until_a_second_signal(own_server):
    write_configuration(own_server.configuration, "  limits:\n    drain_seconds: 3600\n")
    client = LightClient(own_server.start().address[1])
    assert not closes_connections(client)
    own_server.process.send_signal(signal.SIGTERM)
    wait_until(lambda: closes_connections(client), 30, "Connection: close")
    with pytest.raises(OSError, match="503"):
        own_server.admin("/health/ready")
    assert client.request("PUT", "/still-served").status == 200
    assert own_server.stop() == 1


def test_a_drain_moves_clients_away_until_it_is_undone_or_the_node_restarts(own_sites):
    cluster = own_sites().start()
    node = cluster.node(2)
    client = node.client()
    with grpc.insecure_channel(node.grpc_address) as channel:
        check = channel.unary_unary("/grpc.health.v1.Health/Check")
        watch = channel.unary_stream("/grpc.health.v1.Health/Watch")(b"", timeout=60)
        assert next(watch) == SERVING

        cluster.run("metadata", "drain", "--id", 2)
        wait_until(lambda: closes_connections(client), 30, "Connection: close")
        for path in ("/health/ready", "/health/ready?reads=eventual"):
            status, text = node.admin(path)
            assert status == 503 and "draining" in text
        with pytest.raises(grpc.RpcError) as ended:
            list(watch)
        assert ended.value.code() == grpc.StatusCode.UNAVAILABLE
        assert check(b"", timeout=30) == NOT_SERVING
        cluster.wait_until_ready(nodes=[cluster.node(1), cluster.node(3)])

        cluster.run("metadata", "drain", "--id", 2, "--undo")
        wait_until(lambda: node.is_ready() and not closes_connections(client), 30, "the end of the drain")
        assert check(b"", timeout=30) == SERVING

    cluster.run("metadata", "drain", "--id", 2)
    wait_until(lambda: closes_connections(client), 30, "the second drain")
    assert node.stop() == 0
    cluster.wait_until_ready(nodes=[node.start()])
    assert not closes_connections(client)


def test_a_node_without_a_leader_is_ready_for_eventual_reads_once_it_has_a_state(own_cluster):
    cluster = own_cluster(2)
    node, other = cluster.nodes
    node.start()
    wait_until(lambda: "not bootstrapped" in node.admin("/health/ready?reads=eventual")[1], 30, "an empty node's refusal")
    other.start()
    cluster.wait_until_ready()
    other.kill()
    wait_until(lambda: "no leader" in node.admin("/health/ready")[1], 30, "the loss of the leader")
    assert node.admin("/health/ready?reads=eventual", timeout=30)[0] == 200


def test_a_leader_with_a_slow_disk_steps_aside_once(own_sites, haproxy, disk):
    cluster = own_sites()
    slow = cluster.node(1)
    slow.environment = disk.environment
    proxy = haproxy(ports_of(cluster.start()))
    if cluster.wait_for_leader() is not slow:
        cluster.run("metadata", "transfer-leadership", "--to", 1)
    assert proxy.client().request("PUT", "/slow-disk").status == 200
    cluster.run("autopilot", "set", "--voters", "east=3", "--leader-sites", "east", "--slow-after", "3s", "--stable-after", "500ms")
    with Load([proxy], "slow-disk") as load:
        disk.slow_down()
        wait_until(lambda: cluster.leader() not in (None, slow), 60, "another leader")
        proxy.wait_for([2, 3])
        wait_until(lambda: "marked as slow" in slow.admin("/health/ready")[1], 30, "the reason")
        load.wait_for(1500)
    assert load.failures == []
    assert cluster.wait_for_leader() is not slow
    status = json.loads(cluster.run("autopilot", "status", "--output", "json"))
    assert status["slow_node"] == 1
    assert sum("leadership" in decision["text"] for decision in status["decisions"]) == 1, status


def s3_writer(server, proxy, user):
    client = LightClient(proxy.port, "127.0.0.1", *USERS[user], timeout=60)

    def write(key):
        reply = client.request("PUT", f"/{user}/{key}", body=b"x")
        if reply.status != 200:
            assert (reply.status, reply.code, reply.headers.get("retry-after")) == (503, "SlowDown", "1"), reply
            assert b"exceed your share" in reply.body
        return reply.status == 200

    return write


def grpc_writer(server, proxy, user):
    store = Store(server.grpc_address, user)

    def write(key):
        try:
            store.PutObject(object={"bucket": user, "key": key}, data=b"x")
        except grpc.RpcError as error:
            if error.code() != grpc.StatusCode.UNAVAILABLE or "exceed your share" not in error.details():
                raise
            return False
        return True

    return write


def gate_metric(server, name):
    return float(re.search(rf"(?m)^\w+_gate_{name} (\S+)", server.admin("/metrics")[1])[1])


@pytest.mark.parametrize("writer", [s3_writer, grpc_writer])
def test_a_flood_is_throttled_only_beside_another_tenant_which_is_never_refused(own_server, haproxy, disk, writer):
    # So short that some requests of the flood are admitted after waiting, and others are refused.
    write_configuration(own_server.configuration, "  limits:\n    overload_wait_ms: 50\n")
    own_server.environment = {**disk.environment, "RUSTFS_GRPC_ADDRESS": "127.0.0.1:0"}
    server = own_server.start()
    proxy = haproxy([(server.address[1], server.admin_url.rpartition(":")[2])])
    alice, bob = (LightClient(proxy.port, "127.0.0.1", *USERS[user]) for user in ("alice", "bob"))
    stored, refused, stop, clients = collections.defaultdict(list), collections.defaultdict(list), threading.Event(), []

    def keep_writing(make, user, number):
        write, turn = make(server, proxy, user), 0
        while not stop.is_set():
            turn += 1
            key = f"{number}-{turn}"
            (stored if write(key) else refused)[user].append(key)

    def wait_for(condition, what):
        wait_until(lambda: [client.result() for client in clients if client.done()] or condition(), 60, what)

    assert alice.request("PUT", "/alice").status == 200
    with concurrent.futures.ThreadPoolExecutor(100) as pool:
        try:
            clients += [pool.submit(keep_writing, writer, "alice", number) for number in range(96)]
            wait_for(lambda: len(stored["alice"]) > 500, "the flood")
            disk.slow_down()
            wait_for(lambda: gate_metric(server, "utilization") > 1.5, "overload")
            assert refused["alice"] == []

            assert bob.request("PUT", "/bob").status == 200
            clients += [pool.submit(keep_writing, s3_writer, "bob", number) for number in range(4)]
            wait_for(lambda: refused["alice"] and len(stored["bob"]) >= 20, "a throttled flood beside a served tenant")
        finally:
            stop.set()
    for client in clients:
        client.result()
    assert refused["bob"] == []
    assert alice.request("HEAD", f"/alice/{refused['alice'][0]}").status == 404
    assert gate_metric(server, "throttled_requests_total") == len(refused["alice"])
