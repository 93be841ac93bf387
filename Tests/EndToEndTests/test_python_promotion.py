"""The Python client while one node of a site is promoted and the old majority keeps running."""

import contextlib
import shutil
import socket
import subprocess
from unittest.mock import Mock

import pytest
from support.cluster import wait_until
from support.rpc import Store, failure
from support.server import BINARY
from test_python_client import connect
from test_sites import fill, promote_when_possible, put, request

# isort: split
import rustfs_metadata as r
from rustfs_metadata._generated import metadata_pb2 as m
from rustfs_metadata._members import Members


@pytest.mark.parametrize(("user", "named", "expected"), [
    ("root", "7", ("UNAVAILABLE", "WrongCluster")), ("root", "east", ("INVALID_ARGUMENT", "InvalidArgument")),
    (("nobody", "secret"), "7", ("UNAUTHENTICATED", "InvalidAccessKeyId"))])
def test_a_single_node_refuses_calls_that_name_a_cluster(server, user, named, expected):
    store = Store(server.grpc_address, user)
    store.metadata.append(("x-rustfs-cluster-id", named))
    with store.channel:
        assert failure(store.ListBuckets)[:2] == failure(lambda: list(store.KeepAlive(iter([]))))[:2] == expected


@pytest.mark.long
def test_a_client_uses_one_cluster_at_a_time(own_cluster):
    cluster = own_cluster(proxied=True).start()
    old = cluster.wait_for_leader()
    new = next(node for node in cluster.nodes if node is not old)
    fill(cluster)
    with contextlib.ExitStack() as stack:
        learner, fixed = stack.enter_context(connect(new)), stack.enter_context(connect(new, discover=False))
        both, reader = (stack.enter_context(connect(new, old, discover=False, failover_timeout=60)) for _ in range(2))
        reader.get_bucket("docs")
        wait_until(lambda: learner.get_bucket("docs") and len(learner.endpoints) == 3, 60, "the members are learned")
        leases = [each.lease(600) for each in (fixed, both)]
        links = [link for node in cluster.nodes for link in ((new.number, node.number), (node.number, new.number))]
        cluster.proxy.apply([{"from": source, "to": target, "hold": True} for source, target in links])
        lock = learner.lock("docs", "l", ttl=600)
        assert lock.acquire()
        stranger = Store(new.grpc_address)
        stranger.metadata.append(("x-rustfs-cluster-id", "7"))
        with stranger.channel:
            wait_until(lambda: failure(stranger.ListBuckets)[1] == "ServiceUnavailable", 60, "a node without a quorum attracts nobody")
        watch = learner.watch("docs", prefixes="stale")
        promote_when_possible(new, str(new.number))

        wait_until(lambda: learner.endpoints == [new.grpc_address], 60, "the promotion is noticed")
        assert fixed.lock("docs", "l").acquire(False) and not lock.is_held
        put(old, "/docs/stale")
        with pytest.raises(r.PositionLost):
            next(watch)
        for number, client in enumerate((learner, fixed, both)):
            client.put_object("docs", f"k{number}", b"")
            assert [request(node, "GET", f"/docs/k{number}").status for node in (old, new)] == [404, 200]
        assert reader.get_object("docs", "k0").body == b""
        for lease in leases:
            with pytest.raises(r.LeaseLost, match="another cluster"):
                lease.check()

        late, misled = stack.enter_context(connect(new, old)), stack.enter_context(connect(old, new, failover_timeout=60))
        late.put_object("docs", "late", b"")
        assert misled.get_object("docs", "late").body == b""

        fixed.close()
        learner.close()
        new.kill()
        for client in (both, late, misled):
            with pytest.raises((r.Unavailable, r.OutcomeUnknown)):
                client.put_object("docs", "astray", b"", timeout=0.5)
        assert request(old, "GET", "/docs/astray").status == 404
        with pytest.raises(r.Unavailable):
            reader.get_object("docs", "k0", timeout=0.5)


def abandon(cluster, promoted):
    """Reinstates the other nodes."""
    others = [node for node in cluster.nodes if node is not promoted]
    for node in others:
        node.kill()
        subprocess.run([BINARY, "reinstate", "--data-dir", node.data, "--abandon", str(promoted.status()["cluster_id"])], check=True)
    cluster.wait_until_ready(nodes=[node.start() for node in others])
    wait_until(lambda: all((node.status() or {}).get("epoch") for node in others), 60, "the new epoch")


def replace(cluster):
    """Starts an empty cluster at the same addresses."""
    for node in cluster.nodes:
        node.kill()
        shutil.rmtree(node.data)
    cluster.proxy.apply()
    cluster.start()


@pytest.mark.long
@pytest.mark.parametrize("event", ["reinstatement", "replacement"])
def test_a_client_finds_the_right_cluster_after(own_cluster, event):
    cluster = own_cluster(proxied=True).start()
    old, _, new = cluster.nodes
    fill(cluster)
    with connect(new, old, discover=False, failover_timeout=60) as client:
        client.get_bucket("docs")
        cluster.proxy.apply([{"from": source, "to": target, "hold": True} for source, target in ((1, 3), (2, 3), (3, 1), (3, 2))])
        promote_when_possible(new, "3")
        if event == "reinstatement":
            abandon(cluster, new)
        else:
            client.get_bucket("docs")
            replace(cluster)
        client.create_bucket("after")
        assert request(old, "HEAD", "/after").status == 200


def test_a_silent_endpoint_does_not_fail_the_first_call(server, bucket):
    with socket.create_server(("127.0.0.1", 0)) as silent:
        frozen = Mock(grpc_address=f"127.0.0.1:{silent.getsockname()[1]}")
        with connect(server, frozen, failover_timeout=3600) as client:
            client.put_object(bucket, "k", b"")


def test_a_promoted_node_that_is_slow_at_the_start_is_found_without_surveys():
    old, new = m.GetFeaturesResponse(cluster_id="A"), m.GetFeaturesResponse(cluster_id="B", cluster_epoch="5")
    features = Mock(side_effect=[r.Unavailable("too late"), new])
    members = Members(
        ["old", "new"], lambda endpoint, cluster, _: Mock(endpoint=endpoint, cluster_id=cluster, features=features),
        Mock(), False, False, 60)
    members.note_features(members.current, old, float("inf"))
    wait_until(lambda: members.current.cluster_id == "B", 10, "the move")


# A step has each endpoint's cluster and epoch, or "-" if it is down. A call reaches the one with "!". Without one, a survey runs.
@pytest.mark.parametrize(("steps", "expected"), [
    ("A0! B5 C9", "C"), ("A0! B0 -", "A"), ("_0! B5", "B"),  # The start. "_" is a node that names no cluster.
    ("A0! A0, A0 B5", "B"), ("A0! A0 A0, - B5! C9", "C"), ("B5! A0, - A0!", "B"), ("B10! A9, - A9!", "B"),  # Promotions
    ("A0! A0, A0 B0", "A"), ("A0! A0, A0 B0!", "B"),  # No epochs
    ("A0! A0, B5! A9", "A"), ("A0! A0, B5 A9", "A"), ("A9! -, A0 B5", "A"), ("A0! A0, B5! -, B5 A9", "A"),  # Reinstatements
    ("A0! A0 A0, A9 B5 B5, - B5! B5", "A"),
    ("B5!, C0!", "C"), ("B5!, _0!", ""), ("B5! B5 B5, C0! C0 -", "C"), ("A0! B5, A0 C0!", "C"),  # Replacements
    ("B5! B5, C0! -", "B"), ("B5! B5 B5, C0! C0 B5", "B"),  # Reimaged nodes
    ("A0!, B5!, A0!", "B"),  # A load balancer in front of both
])
def test_which_cluster_a_client_chooses(steps, expected):
    def open_node(endpoint, cluster_id, is_learned):
        def features(_deadline=None):
            state, error = states[int(endpoint)].rstrip("!"), r.Unavailable("", status=None)
            if state != "-":
                name, epoch = error._other_cluster = state[0].strip("_"), int(state[1:])
                if node.cluster_id in ("", name):
                    return m.GetFeaturesResponse(cluster_id=name, cluster_epoch=f"{epoch:060}" if epoch else "")
            raise error

        node = Mock(endpoint=endpoint, cluster_id=cluster_id, is_learned=is_learned, features=features)
        return node

    steps = [step.split() for step in steps.split(",")]
    members = Members([str(number) for number in range(len(steps[0]))], open_node, Mock(), False, None, 60)
    for states in steps:
        if called := next((node for node, state in zip(members.nodes, states, strict=True) if "!" in state), None):
            try:
                members.note_features(called, called.features(), float("inf"))
            except r.Unavailable as error:
                members.note_failure(called, error, float("inf"))
        else:
            members._survey()
    assert members.current.cluster_id == expected
