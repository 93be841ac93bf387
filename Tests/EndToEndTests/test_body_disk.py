"""A node notices that the disk of its large bodies fails or hangs, and nothing else goes down with that disk."""

import errno
import os
import pathlib
import subprocess

import pytest
from support.admin import rustfs_admin
from support.bodies import get, metric, put, wait_for_same_bodies
from support.cluster import ENVIRONMENT, wait_until

PATIENCE = 60
BODY = os.urandom(2 << 20)


@pytest.fixture(scope="module")
def library(tmp_path_factory):
    path, source = tmp_path_factory.mktemp("disk") / "body_disk.so", pathlib.Path(__file__).parent / "support/body_disk.c"
    subprocess.run(["cc", "-Wall", "-Werror", "-shared", "-fPIC", "-o", path, source, "-ldl"], check=True)
    return path


@pytest.fixture
def start(own_cluster, library):
    """Starts a cluster or a single node, with one large object."""

    def make(count):
        cluster = own_cluster(count)
        for node in cluster.nodes:
            node.environment = {"LD_PRELOAD": f"{library} {ENVIRONMENT['LD_PRELOAD']}", "BODY_DISK": str(node.directory / "fault")}
            cluster.write_configuration(node, engine="local" if count == 1 else "replicated")
        cluster.start(PATIENCE)
        assert put(cluster.node(1), "/files", b"").status == 200
        assert put(cluster.node(1), "/files/old", BODY).status == 200
        return cluster

    return make


def set_disk(node, fault):
    (node.directory / "fault.new").write_text(fault)
    (node.directory / "fault.new").replace(node.directory / "fault")


def problems(asked, node):
    row = next(each for each in asked.status()["nodes"] if each["id"] == node.number)
    return [problem["code"] for problem in row.get("problems", [])]


def serves(node, body):
    return put(node, "/files/new", body).status == 200 and get(node, "/files/new").body == body


def test_an_idle_leader_with_a_failing_disk_steps_aside_until_the_disk_works_again(start):
    cluster = start(3)
    sick = cluster.wait_for_leader()
    others = [node for node in cluster.nodes if node is not sick]
    set_disk(sick, f"error {errno.EIO}")
    wait_until(lambda: "body_disk_failing" in problems(sick, sick), 20, sick.status)
    wait_until(lambda: not sick.is_ready() and cluster.leader() in others, PATIENCE, sick.status)
    assert metric(sick, "disk_failing") == 1
    assert all(serves(node, BODY) for node in others)
    set_disk(sick, "slow 0")
    wait_until(lambda: "body_disk_failing" not in problems(sick, sick) and sick.is_ready(), PATIENCE, sick.status)
    wait_for_same_bodies(cluster.nodes)
    assert serves(sick, BODY)


@pytest.mark.long
def test_a_hanging_disk_holds_up_neither_the_peers_nor_the_rest_of_its_node(start):
    cluster = start(3)
    leader = cluster.wait_for_leader()
    sick, other = (node for node in cluster.nodes if node is not leader)
    set_disk(sick, "hang")
    wait_until(lambda: "body_disk_failing" in problems(leader, sick) and not sick.is_ready(), 20, leader.status)
    assert serves(leader, BODY) and serves(other, BODY) and serves(sick, b"small")

    free = sick.status()["disks"][0]["free_bytes"]
    (sick.directory / "filler").write_bytes(BODY)
    wait_until(lambda: sick.status()["disks"][0]["free_bytes"] != free, PATIENCE, "the other directories are still measured")

    wait_until(lambda: serves(leader, BODY) and "its disk failed" in leader.log(), PATIENCE, "uploads no longer wait for the node")
    assert put(sick, "/files/refused", BODY).status == 503
    assert sick.stop() == 1 and "exiting without a clean shutdown" in sick.log()


def test_a_single_node_reports_a_read_only_disk_but_not_a_full_one_and_stays_ready(start):
    node = start(1).node(1)
    set_disk(node, f"error {errno.EROFS}")
    wait_until(lambda: node.status()["bodies"].get("disk_failing"), 20, node.status)
    assert "Check the disk of mx_path" in rustfs_admin("doctor", node=node).out
    assert "The disk of mx_path fails" in rustfs_admin("metadata", "status", node=node).out
    assert metric(node, "disk_failing") == 1
    assert node.is_ready() and serves(node, b"small") and get(node, "/files/old").body == BODY
    wait_until(lambda: "the disk of mx_path fails: Read-only file system" in node.log(), PATIENCE, node.log)
    set_disk(node, f"error {errno.ENOSPC}")
    wait_until(lambda: metric(node, "disk_failing") == 0, PATIENCE, node.status)
    assert node.stop() == 0
