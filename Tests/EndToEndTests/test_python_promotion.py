"""The Python client while one node of a site is promoted and the old majority keeps running."""

import contextlib
from unittest.mock import Mock

import pytest
from support.cluster import wait_until
from support.rpc import Store, failure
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

        late, misled = stack.enter_context(connect(new, old)), stack.enter_context(connect(old, new))
        late.put_object("docs", "late", b"")
        misled.get_bucket("docs")
        wait_until(lambda: misled._nodes.members.move_count, 60, "the client leaves the old majority")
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


@pytest.mark.parametrize(("ours", "theirs", "after_survey", "after_refusal"), [
    ([5], 0, "a", "a"), ([10], 9, "a", "a"), ([0], 5, "b", "b"), ([0], 0, "a", "b"), ([0, 9], 5, "a", "a"), ([9, 0], 5, "a", "a")])
def test_epochs_decide_whether_a_client_moves(ours, theirs, after_survey, after_refusal):
    def node(endpoint, cluster_id, is_learned):
        return Mock(endpoint=endpoint, cluster_id=cluster_id, is_learned=is_learned)

    members = Members(["a", "b"], node, Mock(), False, None)
    first, second = members.nodes
    answers = [m.GetFeaturesResponse(cluster_id="1", cluster_epoch=f"{epoch:060}" if epoch else "") for epoch in ours]
    members.note_features(first, answers[0])
    refusal = r.Unavailable("", status=None)
    refusal._other_cluster = "2", theirs
    first.features.return_value, second.features.side_effect = answers[-1], refusal
    members._survey()
    assert members.current.endpoint == after_survey
    members.note_failure(second, refusal)
    assert members.current.endpoint == after_refusal
