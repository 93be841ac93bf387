"""What operators do with outside stores, following docs/reference/outside-store.md."""

import os

import pytest
from support.admin import ask, rustfs_admin
from support.cluster import Cluster, wait_until
from support.outside import outside_metric, place, stores_section

BODY = os.urandom(200_000)


@pytest.fixture(scope="module")
def far(make_outside):
    return make_outside()


@pytest.fixture(scope="module")
def cluster(workspace, far):
    instance = Cluster(workspace / "outside-admin", extra=stores_section(far))
    try:
        yield instance.start()
    finally:
        instance.close()


@pytest.fixture
def node(cluster):
    """A follower."""
    leader = cluster.wait_for_leader()
    return next(each for each in cluster.nodes if each is not leader)


def run(node, command, code=0):
    done = rustfs_admin(*command.split(), node=node)
    assert done.code == code, done
    return done


def fill(node, *buckets):
    for bucket in buckets:
        assert node.client().request("PUT", f"/{bucket}").status == 200
        assert node.client().request("PUT", f"/{bucket}/large", body=BODY).status == 200


def store(node):
    return ask(node, "GET", "/stores")[1]["stores"][0]


@pytest.mark.parametrize(("command", "code", "cause"), [
    ("bucket place --in far", 64, "either --bucket or --default"),
    ("bucket place --default --move", 64, "requires --in"),
    ("bucket place --default --in default", 64, "must be 'local' or"),
    ("bucket place --default --in fra", 1, "no outside store 'fra'; it has far"),
    ("bucket place --bucket absent --in far", 1, "NoSuchBucket"),
    ("bucket place --default --in local --from far", 64, "requires --move"),
    ("bucket place --default --in far --move --from far", 64, "the same place"),
    ("bucket place --default --in local --move --from fra", 1, "no outside store 'fra'"),
    ("store scrub fra", 1, "NoSuchStore"),
    ("store drop-claim monday", 64, "--yes"),
    ("store drop-claim monday --yes", 1, "NoSuchClaim"),
    (f"store adopt {'ab' * 16}", 64, "--yes"),
    (f"store adopt {'ab' * 16} --yes", 1, "No outside store has lineage"),
    ("store adopt far --yes", 64, "32 hexadecimal digits"),
])
def test_a_mistake_is_named(node, command, code, cause):
    assert cause in run(node, command, code).err


def test_a_store_that_fails_its_check_gets_no_bucket(node, far):
    with far.proxy.fault("denied", method="PUT", part="check/"):
        assert "failed the check" in run(node, "store check far", 1).out
        assert "InvalidAccessKeyId" in run(node, "bucket place --default --in far", 1).err
    assert ask(node, "GET", "/default-place")[1]["place"] == "local"
    assert any("in=far" in line and "StoreCheckFailed" in line for line in node.log().splitlines())
    assert ask(node, "POST", "/stores/far/check", {})[1]["ok"]


def test_a_move_by_default_is_shown_until_it_ends_and_a_scrub_finds_its_loss(node, far):
    fill(node, "follows", "stays")
    place(node, "stays", "local")
    with far.proxy.fault("slow", method="PUT", part="/bodies/") as held:
        assert "skipped: stays" in run(node, "bucket place --default --in far --move --no-wait").out
        held.wait()
        assert "Moves: 1 pending (200.0 kB)" in run(node, "bucket place --bucket follows").out
        assert outside_metric(node, "moves_pending_bytes") == len(BODY)
    assert "have been moved" in place(node, "follows", "default", move=True).out
    assert store(node)["live"] == {"copies": 1, "bytes": len(BODY)}
    assert [bucket.get("place") for bucket in ask(node, "GET", "/buckets")[1]["buckets"]] == ["far", "local"]

    for key in far.segments():
        far.delete(key)
    assert "follows/large" in run(node, "store scrub far", 1).out
    assert outside_metric(node, "scrub_segments", store="far", finding="missing") == 1
    # The status leaves this part out when the node is slow.
    wait_until(lambda: "1 missing, 0 damaged" in run(node, "metadata status").out, 30, "the status shows the scrub")
    public = wait_until(lambda: ask(node, "GET", "/metadata/status")[1].get("outside"), 30, "the status shows the stores")
    assert "follows/large" not in str(public)


@pytest.mark.long
def test_a_node_reports_a_failing_store_and_stays_ready(node, far):
    with far.proxy.fault("denied"):
        assert "InvalidAccessKeyId" in run(node, "store scrub far", 69).err
        assert "refuses this server's key" in run(node, "store list").out
        assert (store(node)["health"], outside_metric(node, "up", store="far")) == ("failing", 0)
        assert node.is_ready()
    wait_until(lambda: store(node)["health"] == "ok", 60, "the store recovers")


def reconfigure(cluster, node, extra, **options):
    node.kill()
    cluster.extra = extra
    cluster.write_configuration(node, **options)
    node.start()
    wait_until(node.is_ready, 60, node.log)


@pytest.mark.long
def test_the_cluster_knows_of_a_node_that_lacks_a_store(own_cluster, outside):
    cluster = own_cluster().start()
    configured, lacking, _ = cluster.nodes
    reconfigure(cluster, configured, stores_section(outside))
    place(configured, None, "far")
    assert store(lacking)["health"] == "not_configured"
    wait_until(lambda: "Node 2, outside_store_missing" in run(configured, "metadata status").out, 30, "the problem is reported")
    place(lacking, None, "local")
    wait_until(lambda: "outside_store_missing" not in run(configured, "metadata status").out, 30, "the problem ends")


@pytest.mark.long
def test_a_single_node_gives_up_a_store_that_is_lost(own_cluster, outside, make_outside, tmp_path):
    cluster = own_cluster(count=1)
    node = cluster.nodes[0]
    good = make_outside().settings(name="good")
    reconfigure(cluster, node, stores_section(outside, good), engine="local")
    fill(node, "kept", "lost")
    place(node, "lost", "far", move=True)
    place(node, None, "good", move=True)
    claim = run(node, f"metadata snapshot create --path {tmp_path}/old.snap --output json").document["claim"]
    delete_old = f"metadata snapshot delete --path {tmp_path}/old.snap --yes"

    reconfigure(cluster, node, stores_section(make_outside(), good), engine="local")
    assert "lacks this cluster's marker" in run(node, "store check far", 1).out
    claims = run(node, "store claims", 69)
    assert claim in claims.out
    for failed in (claims, run(node, delete_old, 69)):
        assert "far lacks this cluster's marker" in failed.err.splitlines()[0]
    assert "retried" not in run(node, "bucket place --default --in local --move --from far --no-wait").out
    wait_until(lambda: "Moves: none" in run(node, "store list").out, 30, "the job ends")
    run(node, "bucket place --bucket kept --in local --move --from far")
    assert ask(node, "GET", "/stores")[1]["stores"][1]["live"]["copies"] == 1
    assert "still moving" in run(node, "bucket place --bucket lost --in local --move --from far --timeout 1", 2).err
    backup = run(node, f"metadata snapshot create --path {tmp_path}/rest.snap --with-data --skip-lost --output json")
    assert [(each["bucket"], each["key"]) for each in backup.document["lost"]] == [("lost", "large")]
    assert store(node)["needed"]
    assert node.client().request("DELETE", "/lost/large").status == 204
    assert not store(node)["needed"]

    reconfigure(cluster, node, stores_section(good), engine="local")
    assert "Problem" not in run(node, "store list").out
    run(node, delete_old)
    assert node.client().request("GET", "/kept/large").body == BODY
