"""docs/reference/balance.md: readiness, draining, slow leaders and tenants, behind an HAProxy set up as the page says."""

import contextlib
import http.client
import itertools
import json
import re
import signal

import grpc
import pytest
from support.balancing import HAProxy, add_s3_settings, drain_settings, ports_of, slow_disk
from support.cluster import wait_until
from support.light import LightClient
from support.load import Load
from support.rpc import Store, messages
from support.server import USERS, write_configuration
from test_health import CALM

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


@pytest.mark.long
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


@pytest.mark.long
def test_a_node_that_falls_behind_is_not_ready_until_it_catches_up(own_sites, disk):
    cluster = own_sites({"east": 1}).start()
    late = cluster.applicant()
    late.environment = disk.environment
    cluster.wait_until_ready(nodes=[cluster.admitted(late.start())])
    client = cluster.node(1).client()
    assert client.request("PUT", "/behind").status == 200

    def is_behind():
        assert client.request("PUT", "/behind/key").status == 200
        return "ms behind" in late.admin("/health/ready", timeout=30)[1]

    disk.slow_down(2000)
    wait_until(is_behind, 60, "the lag")
    disk.slow_down(0)
    assert late.admin("/health/ready?reads=eventual", timeout=30)[0] == 200
    cluster.wait_until_ready()


@pytest.mark.long
def test_a_leader_with_a_slow_disk_steps_aside_once(own_sites, haproxy, disk):
    cluster = own_sites(raft=CALM)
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
    cluster.run("autopilot", "pause")
    proxy.wait_for([1, 2, 3])


class Writers:
    """Sends a tenant's writes in bursts, which puts them in flight together however slow the machine is."""

    def __init__(self, node, port, user, count):
        self.user, self.count, self.numbers, self.refused = user, count, itertools.count(), []
        self.client = LightClient(port, "127.0.0.1", *USERS[user])
        assert self.client.request("PUT", f"/{user}").status == 200
        self.connections = self.connect(node, port)

    @contextlib.contextmanager
    def burst(self):
        keys = [str(next(self.numbers)) for _ in range(self.count)]
        calls = list(map(self.send, itertools.cycle(self.connections), keys))
        yield
        self.refused += [key for key, call in zip(keys, calls, strict=True) if self.is_refused(call)]


class S3Writers(Writers):
    def connect(self, node, port):
        return [http.client.HTTPConnection("127.0.0.1", port, timeout=60) for _ in range(self.count)]

    def send(self, connection, key):
        fields = {"host": f"127.0.0.1:{connection.port}"}
        self.client.sign("PUT", f"/{self.user}/{key}", "", b"", fields)
        connection.request("PUT", f"/{self.user}/{key}", headers=fields)
        return connection

    def is_refused(self, connection):
        response = connection.getresponse()
        body = response.read()
        if response.status != 200:
            assert (response.status, response.getheader("retry-after")) == (503, "1"), body
            assert b"<Code>SlowDown<" in body and b"exceed your share" in body
        return response.status != 200


class GRPCWriters(Writers):
    def connect(self, node, port):
        store = Store(node.grpc_address, self.user)
        self.metadata = store.metadata
        return [store.channel]

    def send(self, channel, key):
        request = messages.PutObjectRequest(object={"bucket": self.user, "key": key}).SerializeToString()
        return channel.unary_unary("/rustfs.metadata.v1.Metadata/PutObject").future(request, metadata=self.metadata, timeout=60)

    def is_refused(self, call):
        if call.exception():
            assert call.code() == grpc.StatusCode.UNAVAILABLE and "exceed your share" in call.details(), call
        return call.code() != grpc.StatusCode.OK


def gate_metric(node, name):
    return float(re.search(rf"(?m)^\w+_gate_{name} (\S+)", node.admin("/metrics", timeout=30)[1])[1])


def overload(disk, tenants, until):
    """The gate gets used to a disk that stays slow, so this one keeps changing."""
    delays = itertools.cycle([0] * 4 + [100] * 3 + [250] * 3)

    def attempt():
        disk.slow_down(next(delays))
        with contextlib.ExitStack() as bursts:
            for tenant in tenants:
                bursts.enter_context(tenant.burst())
        return until()

    wait_until(attempt, 120, "the effect of overload")


@pytest.mark.long
@pytest.mark.parametrize("writers, wait_ms", [
    (S3Writers, 0),
    (GRPCWriters, 60_000),
    pytest.param(S3Writers, 60_000, marks=pytest.mark.long),
    pytest.param(GRPCWriters, 0, marks=pytest.mark.long),
])
def test_a_flood_is_held_back_only_beside_another_tenant_which_is_never_refused(own_sites, haproxy, disk, writers, wait_ms):
    cluster = own_sites({"east": 1})
    node = cluster.node(1)
    node.environment = disk.environment
    users = [
        {"access_key": USERS[name][0], "secret_key": USERS[name][1], "canonical_id": name, "display_name": name}
        for name in ("alice", "bob")
    ]
    add_s3_settings(cluster, f"  users: {json.dumps(users)}\n  limits:\n    overload_wait_ms: {wait_ms}\n")
    proxy = haproxy(ports_of(cluster.start()))
    cluster.run("tenant", "set", "--user", "bob", "--weight", 1000)

    alice = writers(node, proxy.port, "alice", 100)
    overload(disk, [alice], until=lambda: gate_metric(node, "limit") < alice.count)
    assert alice.refused == [] and gate_metric(node, "delayed_requests_total") == 0

    # Only his weight gives him a share of this many.
    bob = S3Writers(node, proxy.port, "bob", 30)
    overload(disk, [alice, bob], until=lambda: alice.refused or gate_metric(node, "delayed_requests_total"))
    assert bob.refused == []
    assert bool(alice.refused) == (wait_ms == 0)
    assert gate_metric(node, "throttled_requests_total") == len(alice.refused)
    assert all(alice.client.request("HEAD", f"/alice/{key}").status == 404 for key in alice.refused)
    for connection in alice.connections + bob.connections:
        connection.close()
