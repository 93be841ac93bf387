"""A node that cannot reach a quorum or apply writes says so, and clients can learn where else to go."""

import contextlib
import ctypes
import os
import queue
import signal
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from support.bodies import begin_upload
from support.cluster import Cluster, wait_until
from support.rpc import Store, failure, messages
from support.server import freeze

SERVING, NOT_SERVING = b"\x08\x01", b"\x08\x02"
SERVICE = b"\x0a\x1brustfs.metadata.v1.Metadata"
REFUSED = ("UNAVAILABLE", "SlowDown", None)
EVENTUAL = {"x-rustfs-read-consistency": "eventual"}


@pytest.fixture(scope="module")
def cluster(workspace):
    """A request that waited for its timeout would outlast every client here."""
    with contextlib.closing(Cluster(workspace / "cut-off", proxied=True, replication={"request_timeout_ms": 600_000})) as made:
        made.start()
        for path in ("/app", "/app/kept"):
            assert made.nodes[0].client().request("PUT", path).status == 200
        yield made


@contextlib.contextmanager
def cut_off(node, still_hears):
    links = [(node.number, other.number) for other in node.cluster.nodes if other is not node]
    if not still_hears:
        links += [link[::-1] for link in links]
    node.cluster.proxy.apply([{"from": sender, "to": receiver, "hold": True} for sender, receiver in links])
    try:
        yield
    finally:
        node.cluster.proxy.apply()
        node.cluster.wait_until_ready()


@pytest.mark.long_but_first
@pytest.mark.parametrize("role", ["leader", "follower that still hears"])
def test_a_node_that_is_cut_off_sends_its_clients_away(cluster, role):
    leader = cluster.wait_for_leader()
    node = leader if role == "leader" else cluster.nodes[leader.number % 3]
    store, renewals = Store(node.grpc_address), queue.Queue()
    renewal = messages.KeepAliveRequest(leases=[store.GrantLease(ttl_ms=600_000).lease])
    check = store.channel.unary_unary("/grpc.health.v1.Health/Check")
    wait_until(lambda: check(b"", timeout=60) == SERVING, 60, "the node serves")
    health = store.channel.unary_stream("/grpc.health.v1.Health/Watch")(SERVICE, timeout=120)
    watch, renewed = store.Watch(buckets=["app"]), store.KeepAlive(iter(renewals.get, None))
    renewals.put(renewal)
    assert next(health) == SERVING
    assert next(watch).position.index
    assert next(renewed).results[0].ttl_ms

    with begin_upload(node, "/app/refused") as upload, cut_off(node, still_hears=node is not leader):
        renewals.put(renewal)
        upload.send(b"x")
        early = failure(lambda: store.PutObject(object={"bucket": "app", "key": f"early-{role.split()[0]}"}, data=b""))
        assert next(health) == check(b"", timeout=60) == NOT_SERVING
        assert failure(lambda: list(watch)) == REFUSED
        assert failure(lambda: next(renewed)) == REFUSED
        assert failure(lambda: store.PutObject(object={"bucket": "app", "key": "refused"}, data=b"")) == REFUSED
        for reply in (upload.reply(), *(node.client().request(method, "/app/refused") for method in ("PUT", "GET"))):
            assert (reply.status, reply.code) == (503, "SlowDown")
            assert b"cannot reach a quorum" in reply.body
        assert node.client().request("GET", "/app/kept", headers=EVENTUAL).status == 200
        assert node.admin("/health/ready?reads=eventual")[0] == 200
        assert "no quorum answers" in node.admin("/health/ready")[1]
        assert "rustfs_metadata_cut_off 1" in node.admin("/metrics")[1]

    assert next(health) == SERVING
    store.PutObject(object={"bucket": "app", "key": "after"}, data=b"")
    assert node.client().request("GET", "/app/refused").status == 404
    # On a slow host, the node may have known of the cut before the first write arrived.
    if early[0] != "UNKNOWN":
        assert (early, node.client().request("GET", f"/app/early-{role.split()[0]}").status) == (REFUSED, 404)
    renewals.put(None)
    store.channel.close()


@contextlib.contextmanager
def frozen_applier(node):
    seize, interrupt, detach, any_thread = 0x4206, 0x4207, 17, 0x40000000
    ptrace = ctypes.CDLL(None).ptrace
    (task,) = (each for each in Path(f"/proc/{node.process.pid}/task").iterdir() if (each / "comm").read_text() == "applier\n")
    thread = int(task.name)
    # A busy thread might hold a lock that it would not hold while waiting for a disk.
    node.cluster.wait_until_equal()
    wait_until(lambda: "(applier) S" in (task / "stat").read_text(), 60, "the applier is idle")
    if ptrace(seize, thread, None, None) != 0:
        pytest.skip("this host does not allow ptrace")
    try:
        assert ptrace(interrupt, thread, None, None) == 0
        os.waitpid(thread, any_thread)
        yield
    finally:
        ptrace(detach, thread, None, None)


def test_a_leader_that_stops_applying_hands_over_and_sends_its_clients_away(cluster):
    node = cluster.wait_for_leader()
    other = cluster.nodes[node.number % 3]
    store = Store(other.grpc_address)
    renewal = messages.KeepAliveRequest(leases=[store.GrantLease(ttl_ms=600_000).lease])
    check = Store(node.grpc_address).channel.unary_unary("/grpc.health.v1.Health/Check")
    problem = f'rustfs_metadata_node_problem{{node="{node.number}",problem="apply_stalled"}} 1'

    with frozen_applier(node):
        # The Raft loop would apply a smaller write itself.
        store.PutObject(object={"bucket": "app", "key": "stalled"}, data=bytes(9000))
        wait_until(lambda: (other.status() or {}).get("leader_id") not in (None, 0, node.number), 30, "another node leads")
        assert next(store.KeepAlive(iter([renewal]))).results[0].ttl_ms
        wait_until(lambda: check(b"", timeout=60) == NOT_SERVING, 60, "the node sends its clients away")
        wait_until(lambda: problem in other.admin("/metrics")[1], 60, other.status)
        assert "stopped applying" in node.admin("/health/ready")[1]
        assert [node.client().request(method, "/app/stalled").status for method in ("PUT", "GET")] == [503, 503]

    wait_until(lambda: check(b"", timeout=60) == SERVING, 60, "the node serves")
    assert node.client().request("GET", "/app/stalled").body == bytes(9000)
    cluster.wait_until_ready()


@pytest.mark.long
def test_a_leader_that_stops_applying_ends_no_lease_that_it_could_not_renew(own_cluster):
    cluster = own_cluster().start()
    assert cluster.nodes[0].client().request("PUT", "/app").status == 200
    node = cluster.wait_for_leader()
    store = Store(cluster.nodes[node.number % 3].grpc_address)
    # After this, the leader keeps the leases and has nothing to write about them.
    next(store.KeepAlive(iter([messages.KeepAliveRequest(leases=[store.GrantLease(ttl_ms=600_000).lease])])))
    # It falls due before the stall is noticed.
    renewal = messages.KeepAliveRequest(leases=[store.GrantLease(ttl_ms=2500).lease])
    with frozen_applier(node):
        store.PutObject(object={"bucket": "app", "key": "stalled"}, data=bytes(9000))
        assert next(store.KeepAlive(iter([renewal]))).results[0].ttl_ms
    cluster.wait_until_ready()


def test_neither_an_election_nor_a_freeze_fails_a_request(cluster):
    leader = cluster.wait_for_leader()
    follower, client = cluster.nodes[leader.number % 3], leader.client(60)
    with ThreadPoolExecutor() as pool:
        freeze(leader.process)
        try:
            held = pool.submit(client.request, "PUT", "/app/held")
            assert follower.client(60).request("PUT", "/app/elected").status == 200
            wait_until(lambda: follower.status()["nodes"][leader.number - 1]["status"] == "unreachable", 60, follower.status)
        finally:
            leader.process.send_signal(signal.SIGCONT)
        assert held.result().status == 200


def test_clients_learn_the_endpoints_that_members_have_now(cluster):
    first, second, third = cluster.nodes
    store = Store(first.grpc_address)

    def expect(*endpoints):
        wanted = [messages.Member(node_id=number, endpoint=each, voter=True) for number, each in enumerate(endpoints, 1)]
        wait_until(lambda: list(store.GetFeatures().members) == wanted, 60, store.GetFeatures)

    expect(first.grpc_address, second.grpc_address, third.grpc_address)
    assert (store.GetFeatures().cluster_id, store.GetFeatures().node_id) == (first.status()["cluster_id"], 1)
    assert failure(Store(first.grpc_address, ("nobody", "secret")).GetFeatures)[0] == "UNAUTHENTICATED"

    second.environment, third.environment = {"RUSTFS_GRPC_ADDRESS": "127.0.0.1:0"}, {"RUSTFS_GRPC_ADVERTISE_ADDRESS": "off"}
    for node in (second, third):
        node.kill()
        node.start()
    assert second.status()
    expect(first.grpc_address, second.output_path.read_text().partition("gRPC endpoint: ")[2].split()[0])


@pytest.mark.long
def test_clients_learn_no_member_of_another_site(own_sites):
    cluster = own_sites({"east": 1}, standby={"west": 2}).start()

    def listed(node):
        return [member.node_id for member in Store(node.grpc_address).GetFeatures().members]

    wait_until(lambda: [listed(node) for node in cluster.nodes] == [[1], [2, 3], [2, 3]], 30, lambda: list(map(listed, cluster.nodes)))
