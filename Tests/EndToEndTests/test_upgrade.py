"""A cluster is upgraded and downgraded node by node, under load, and nobody notices.

The two builds are one that says of itself that it does not know the rules of the newest version: RUSTFS_TEST_CLUSTER_VERSION.
"""

import time

import pytest

from support.admin import rustfs_admin
from support.backups import run
from support.cluster import Cluster, wait_until
from support.load import Load

# The rules of the previous release, and those that this build knows.
PREVIOUS, NEWEST = 14, 15

BUCKET = "upgraded"
OLDER, NEWER = {"RUSTFS_TEST_CLUSTER_VERSION": str(PREVIOUS)}, {}


@pytest.fixture
def cluster(workspace, request):
    instance = Cluster(workspace / request.node.name[:40])
    for node in instance.nodes:
        node.environment = OLDER
    instance.start()
    assert instance.nodes[0].client().request("PUT", f"/{BUCKET}").status == 200
    yield instance
    instance.close()


def restart(node, environment):
    assert node.stop() == 0
    node.environment = environment
    node.start()
    wait_until(node.is_ready, 60, node.log)


def versions(cluster):
    return [(node.status()["version"], node.status()["supported_version"]) for node in cluster.nodes]


def test_a_cluster_is_upgraded_node_by_node_and_can_go_back_until_the_last(cluster):
    first, second, third = cluster.nodes
    assert versions(cluster) == [(PREVIOUS, PREVIOUS)] * 3
    with Load(cluster.nodes, BUCKET, clients=6, moves=True) as load:
        restart(first, NEWER)
        restart(second, NEWER)
        assert versions(cluster) == [(PREVIOUS, NEWEST), (PREVIOUS, NEWEST), (PREVIOUS, PREVIOUS)]
        # It is not what was hoped for: back.
        restart(first, OLDER)
        assert versions(cluster) == [(PREVIOUS, PREVIOUS), (PREVIOUS, NEWEST), (PREVIOUS, PREVIOUS)]
        restart(first, NEWER)
        time.sleep(1)
        assert {version for version, _ in versions(cluster)} == {PREVIOUS}, "an older build is a member yet"
        restart(third, NEWER)
        wait_until(lambda: versions(cluster) == [(NEWEST, NEWEST)] * 3, 30, lambda: versions(cluster))
        load.wait_for(400)
    assert load.failures == []
    done = rustfs_admin("metadata", "snapshot", "create", "--with-data", "--path", cluster.directory / "two.snap", node=second)
    assert done.code == 0, done
    done = rustfs_admin("metadata", "snapshot", "restore", "--path", cluster.directory / "two.snap", "--yes", node=second)
    assert done.code == 0, done
    for path, body in load.written.items():
        assert second.client().request("GET", path).body == body
    cluster.wait_until_equal()
    # From now on the older build is refused, and says why.
    assert third.stop() == 0
    third.environment = OLDER
    third.start()
    wait_until(lambda: third.ended() is not None, 30, third.log)
    assert third.kill() not in (0, None)
    assert f"rustfs-metadata: the cluster is at version {NEWEST}, which this build does not support: start a newer build" in third.log()
    third.environment = NEWER
    third.start()
    wait_until(third.is_ready, 60, third.log)
    cluster.wait_until_equal()


@pytest.mark.long
def test_an_operator_holds_the_new_rules_back(cluster):
    held, limit = cluster.nodes[1], f"    cluster_version_max: {PREVIOUS}\n"
    held.configuration_path.write_text(
        held.configuration_path.read_text().replace("  replication:\n", f"  replication:\n{limit}", 1))
    for node in cluster.nodes:
        restart(node, NEWER)
    assert [supported for _, supported in versions(cluster)] == [NEWEST, PREVIOUS, NEWEST]
    time.sleep(2)
    assert {version for version, _ in versions(cluster)} == {PREVIOUS}
    assert cluster.nodes[0].client().request("PUT", f"/{BUCKET}/held", body=b"body").status == 200
    held.configuration_path.write_text(held.configuration_path.read_text().replace(limit, "", 1))
    restart(held, NEWER)
    wait_until(lambda: versions(cluster) == [(NEWEST, NEWEST)] * 3, 30, lambda: versions(cluster))
    assert held.client().request("GET", f"/{BUCKET}/held").body == b"body"
    cluster.wait_until_equal()


def test_a_cluster_cannot_be_held_below_version_14(own_cluster):
    node = own_cluster(1, replication={"cluster_version_max": 13}).nodes[0]
    done = run("--config", node.configuration_path, "--check-config")
    message = done.stderr.replace(str(node.cluster.directory), "")
    assert done.returncode != 0 and "cluster_version_max" in message and "14" in message, done
