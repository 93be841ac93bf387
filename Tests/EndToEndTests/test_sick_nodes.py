"""A node with a full, hanging or slow disk, or with narrow links, does not stop the others."""

import signal
import socket

import grpc
import pytest
from support.admin import rustfs_admin
from support.clients import make_client, make_user
from support.cluster import wait_until
from support.disk import SickDisks
from support.narrow import burst, narrow
from support.rpc import Store, messages

PATIENCE = 30
RESERVED_BYTES = 64 << 20


@pytest.fixture
def start(own_cluster):
    """Returns a running cluster, its disks, and its nodes with the leader first."""

    def start(**options):
        cluster = own_cluster(storage={"reserved_bytes": RESERVED_BYTES}, **options)
        disks = SickDisks(cluster)
        assert cluster.start().nodes[0].client().request("PUT", "/app").status == 200
        leader = cluster.wait_for_leader()
        return cluster, disks, sorted(cluster.nodes, key=lambda node: node is not leader)

    return start


def is_closed(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) != 0


def full(disks, node):
    """The node refuses writes, but still has room for deletions."""
    return disks.fault(node, "store", "full", room=RESERVED_BYTES // 2)


def problems(observer, member):
    rows = (observer.status() or {}).get("nodes", [])
    return [problem["code"] for row in rows if row["id"] == member.number for problem in row.get("problems", [])]


def wait_for_problem(observer, member, code):
    wait_until(lambda: code in problems(observer, member), PATIENCE, lambda: f"{code} is among {problems(observer, member)}")


def leads(node):
    return (node.status() or {}).get("leader_id") == node.number


def wait_for_status(node, method, path, status):
    wait_until(lambda: node.client().request(method, path).status == status, PATIENCE, f"{method} {path} is answered with {status}")


def test_a_full_leader_hands_over_and_does_not_get_the_leadership_back(start):
    cluster, disks, (sick, *sound) = start()
    store = Store(sound[0].grpc_address)
    store.PutObject(object={"bucket": "app", "key": "lock", "lease": store.GrantLease(ttl_ms=3000).lease}, data=b"")
    # Too little even for deletions.
    with disks.fault(sick, "store", "full", room=RESERVED_BYTES // 8):
        wait_until(lambda: any(map(leads, sound)), PATIENCE, "a sound node leads")
        wait_for_status(sound[0], "HEAD", "/app/lock", 404)
        leader = cluster.wait_for_leader()
        wait_for_problem(leader, sick, "disk_full")
        run = rustfs_admin("metadata", "transfer-leadership", "--to", sick.number, node=leader)
        assert run.code == 1 and not leads(sick), run


def test_one_of_three_full_nodes_leads_and_deletes(start):
    cluster, disks, nodes = start()
    for node in nodes:
        assert node.client().request("PUT", f"/app/{node.number}", body=b"x").status == 200
    with full(disks, nodes[0]), full(disks, nodes[1]), full(disks, nodes[2]):
        for node in nodes:
            wait_for_problem(nodes[0], node, "disk_full")
        for node in nodes:
            wait_for_status(node, "DELETE", f"/app/{node.number}", 204)
        # The full nodes must also win an election.
        leader = cluster.wait_for_leader()
        leader.kill()
        survivor = next(node for node in nodes if node is not leader)
        wait_for_status(survivor, "DELETE", "/app/1", 204)
        for node in nodes:
            wait_for_status(survivor, "HEAD", f"/app/{node.number}", 404)


def test_the_sound_follower_wins_the_election_and_not_the_full_one(start):
    # The full one has the lower id, so it would campaign first.
    cluster, disks, (leader, sick, sound) = start()
    with full(disks, sick):
        wait_for_problem(sound, sick, "disk_full")
        wait_until(lambda: not problems(sick, sound), PATIENCE, "the full node knows that the other is sound")
        # With a shorter log, the sound one could not win.
        cluster.wait_until_equal()
        leader.kill()
        winner = wait_until(lambda: next(filter(leads, (sick, sound)), None), PATIENCE, "a new leader")
        assert winner is sound


@pytest.mark.long
def test_writes_through_a_follower_cross_a_narrow_link_once(start):
    # The links need some seconds for the writes, and a busy machine may need more.
    cluster, _, (leader, follower, _) = start(proxied=True, replication={"request_timeout_ms": 30_000})
    narrow(cluster)
    found = burst(follower, "app", writes_each=1)
    assert set(found.answers) == {200}, found
    assert found.crossings[follower.number, leader.number] < 1.5, found


def test_a_leader_is_elected_within_a_few_slow_syncs(start):
    cluster, disks, (leader, *survivors) = start()
    cluster.wait_until_equal()
    term = leader.status()["term"]
    for node in survivors:
        disks.slow_down(node, 800)
    leader.kill()
    winner = wait_until(lambda: next(filter(leads, survivors), None), PATIENCE, "a new leader")
    # A campaign takes two syncs, and a few may end in a split vote. Terms depend less on the machine than seconds do.
    assert winner.status()["term"] - term <= 4


@pytest.mark.long
def test_a_follower_whose_log_hangs_says_so_and_is_not_ready(start):
    cluster, disks, (leader, sick, _) = start()
    with disks.fault(sick, "log", "hanging"):
        assert leader.client().request("PUT", "/app/key", body=b"x").status == 200
        wait_for_problem(sick, sick, "log_stalled")
        wait_for_problem(leader, sick, "log_stalled")
        wait_until(lambda: sick.admin("/health/ready")[0] == 503, PATIENCE, "the node is not ready")
    cluster.wait_until_ready()
    wait_for_status(sick, "GET", "/app/key", 200)


@pytest.mark.long
def test_an_idle_leader_whose_store_disk_hangs_hands_over(start):
    cluster, disks, (sick, *sound) = start()
    with disks.fault(sick, "store", "hanging"):
        wait_until(lambda: any(map(leads, sound)), PATIENCE, "a sound node leads")
        wait_for_problem(sound[0], sick, "store_disk_failing")
    cluster.wait_until_ready()


@pytest.mark.long
def test_a_second_signal_ends_a_node_whose_log_hangs(start):
    _, disks, (leader, sick, _) = start()
    with disks.fault(sick, "log", "hanging"):
        assert leader.client().request("PUT", "/app/key", body=b"x").status == 200
        wait_until(lambda: "log_stalled" in leader.log(), PATIENCE, leader.log)
        sick.process.send_signal(signal.SIGTERM)
        wait_until(lambda: is_closed(sick.admin_port), PATIENCE, sick.log)
        sick.process.send_signal(signal.SIGTERM)
        assert sick.process.wait(PATIENCE) == 1


@pytest.mark.long
@pytest.mark.parametrize("has_session", [False, True])
def test_a_user_renews_through_a_follower_that_is_behind_until_it_is_revoked(start, has_session):
    _, disks, (leader, behind, _) = start()
    leader.address = "127.0.0.1", leader.s3_port
    keys, token = make_user(leader, "app", {"Action": "s3:*"}), None
    if has_session:
        session = make_client(leader, keys, service="sts").get_session_token()["Credentials"]
        keys, token = (session["AccessKeyId"], session["SecretAccessKey"]), session["SessionToken"]
    store, iam = Store(behind.grpc_address, keys, token), make_client(leader, service="iam")
    lease = store.GrantLease(ttl_ms=60_000).lease

    def renew(seconds):
        return next(store.KeepAlive(stream=iter([messages.KeepAliveRequest(leases=[lease])]), timeout=seconds)).results[0].ttl_ms

    with disks.fault(behind, "log", "hanging"):
        assert leader.client().request("PUT", "/app/key", body=b"x").status == 200
        assert renew(PATIENCE) == 60_000
        iam.create_user(UserName="other")
        iam.tag_user(UserName="app", Tags=[{"Key": "team", "Value": "storage"}])
        assert renew(PATIENCE) == 60_000
        assert rustfs_admin("user", "disable", "app", node=leader).code == 0
        with pytest.raises(grpc.RpcError):
            renew(2)
