"""Replicas whose records are damaged, or whose history is not the cluster's. RocksDB's own `ldb` does the damage."""

import os
import shutil
import subprocess

import pytest
from support.admin import ask, rustfs_admin
from support.cluster import wait_until


def put(node, path, body=b""):
    reply = node.client().request("PUT", path, body=body)
    assert reply.status == 200, reply


def get(node, path, **headers):
    return node.client().request("GET", path, headers=headers)


def lose_bucket_record(node, name):
    """What a torn checkpoint leaves: the applied index and the digest count a record that is gone."""
    command = ["ldb", f"--db={node.data}/metadata/kv", "--try_load_options=false", "--column_family=buckets"]
    subprocess.run([*command, "get", name], check=True, capture_output=True)
    subprocess.run([*command, "delete", name], check=True, capture_output=True)


def filled(cluster):
    cluster.start()
    put(cluster.nodes[0], "/kept")
    put(cluster.nodes[0], "/kept/small", b"small")
    put(cluster.nodes[0], "/kept/large", bytes(300_000))
    cluster.wait_until_equal()
    return cluster


def damage(cluster, node):
    assert node.stop() == 0
    lose_bucket_record(node, "kept")
    node.start()


def rebuilds(node):
    return (node.status() or {}).get("store", {}).get("rebuilds")


def assert_whole(cluster):
    cluster.wait_until_ready()
    for node in cluster.nodes:
        assert (get(node, "/kept/small").body, get(node, "/kept/large").body) == (b"small", bytes(300_000))
    status, document = ask(cluster.nodes[0], "POST", "/metadata/verify", {"deep": True})
    assert (status, document["verdict"]) == (200, "equal"), document
    assert {row["records"] for row in document["nodes"]} == {"sound"}


def test_the_check_at_the_start_finds_a_lost_record_and_the_node_rebuilds_its_store(own_cluster):
    cluster = filled(own_cluster())
    node = cluster.nodes[1]
    damage(cluster, node)
    wait_until(lambda: rebuilds(node) == 1, 60, node.log)
    assert_whole(cluster)
    assert "The store is damaged" in node.log()
    assert "rustfs_metadata_store_rebuilds_total 1" in node.admin("/metrics")[1]
    node.kill()
    node.start()
    assert_whole(cluster)
    assert rebuilds(node) == 0


def test_only_a_deep_verification_sees_a_lost_record_in_the_leader(own_cluster):
    cluster = filled(own_cluster(replication={"bodies": "{scrub_period: 0}"}))
    node = cluster.nodes[0]
    damage(cluster, node)
    cluster.wait_until_ready()
    wait_until(lambda: rustfs_admin("metadata", "transfer-leadership", "--to", 1, node=node).code == 0, 30, "node 1 leads")
    assert rustfs_admin("metadata", "verify", node=node).code == 0
    run = rustfs_admin("metadata", "verify", "--deep", node=node)
    assert run.code == 1 and "A STORE IS DAMAGED" in run.out, run
    assert [line.split()[-1] for line in run.out.splitlines()[-3:]] == ["damaged", "sound", "sound"], run
    wait_until(lambda: rebuilds(node) == 1, 60, node.log)
    assert_whole(cluster)


@pytest.mark.long_but_first
@pytest.mark.parametrize("finder", ["verify", "read"])
def test_rot_in_a_file_of_a_running_node_is_found_and_repaired(own_cluster, finder):
    cluster = filled(own_cluster(replication={"bodies": "{scrub_period: 0}"}))
    node, body = cluster.nodes[0], os.urandom(100_000)
    put(node, "/kept/blob", body)
    assert node.stop() == 0
    cluster.wait_until_ready(nodes=[node.start()])
    if finder == "verify":
        assert get(node, "/kept/blob").body == body, "it is in the cache now"
    (blob,) = (node.data / "metadata/kv").glob("*.blob")
    with open(blob, "r+b") as file:
        file.seek(50_000)
        file.write(bytes(64))
    if finder == "verify":
        assert rustfs_admin("metadata", "verify", "--deep", node=node).code == 1
    else:
        assert get(node, "/kept/blob").status >= 500
    wait_until(lambda: rebuilds(node) == 1, 60, node.log)
    assert_whole(cluster)
    assert get(node, "/kept/blob").body == body


def test_a_damaged_node_that_reaches_no_peer_serves_nothing(own_cluster):
    cluster = filled(own_cluster())
    node, *others = cluster.nodes
    for other in others:
        other.kill()
    damage(cluster, node)
    wait_until(lambda: "damage" in (node.status() or {}).get("store", {}), 60, node.log)
    assert "the store is damaged" in node.admin("/health/ready")[1]
    assert get(node, "/kept/small", **{"x-rustfs-read-consistency": "eventual"}).status == 503
    for other in others:
        other.start()
    assert_whole(cluster)


@pytest.fixture
def diverged(own_cluster):
    """A node with an acknowledged write that the two others have lost: one was down, and the other is rolled back."""
    cluster = filled(own_cluster())
    intact, rolled_back, behind = cluster.nodes
    for node in cluster.nodes:
        node.kill()
    copy = shutil.copytree(rolled_back.data, cluster.directory / "copy")
    for node in (intact, rolled_back):
        node.start()
    cluster.wait_until_ready(nodes=[intact, rolled_back])
    for _ in range(20):
        put(intact, "/kept/small", b"acknowledged")
    term = intact.status()["term"]
    intact.kill()
    rolled_back.kill()
    shutil.rmtree(rolled_back.data)
    shutil.copytree(copy, rolled_back.data)
    for node in (rolled_back, behind):
        node.start()
    cluster.wait_until_ready(nodes=[rolled_back, behind])
    # With a later term the intact node would be elected, and the two would be the ones to stop.
    while behind.status()["term"] < term:
        leader = cluster.wait_for_leader()
        rustfs_admin("metadata", "transfer-leadership", "--to", 5 - leader.number, node=leader)
    put(behind, "/kept/small", b"newest")
    return intact.start()


@pytest.mark.long
def test_a_node_that_a_leader_contradicts_stops_for_good_and_its_data_can_be_saved(diverged, tmp_path):
    def is_stopped():
        return "diverged" in (diverged.status() or {}).get("reason", "")

    wait_until(is_stopped, 60, diverged.log)
    assert not diverged.is_ready() and get(diverged, "/kept/small").status == 503
    wait_until((diverged.data / "metadata/kv/DIVERGED").exists, 30, "the finding is written down")
    for node in diverged.cluster.nodes:
        node.kill()
    diverged.start()
    wait_until(is_stopped, 60, diverged.log)
    eventual = {"x-rustfs-read-consistency": "eventual"}
    wait_until(lambda: get(diverged, "/kept/small", **eventual).body == b"acknowledged", 30, "its own log is applied again")
    run = rustfs_admin(
        "metadata", "snapshot", "create", "--consistency", "eventual", "--with-data", "--path", tmp_path / "saved.snap", node=diverged)
    assert run.code == 0, run
