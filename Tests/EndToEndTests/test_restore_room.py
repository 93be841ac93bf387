"""A restore of a running cluster, one of whose nodes has little room."""

import contextlib
import os
import subprocess

import pytest
from support.admin import rustfs_admin
from support.bodies import bodies, get, put
from support.cluster import Cluster, wait_until
from support.disk import SmallDisk

MIB = 1 << 20
RESERVE = 8 * MIB
TOKEN = "a-token-for-uploading-a-snapshot"


@pytest.fixture
def site(tmp_path):
    """A cluster, and the small disk that has the store and the bodies of its node 3. The log would take space at its own pace."""
    try:
        disk = SmallDisk(tmp_path / "disk", size="256m")
    except (OSError, subprocess.CalledProcessError) as error:
        pytest.skip(f"a file system of its own cannot be mounted: {error}")
    with contextlib.closing(disk):
        cluster = Cluster(tmp_path, data_directories={3: disk.path / "data"}, storage={"reserved_bytes": RESERVE}, admin={"token": TOKEN})
        with contextlib.closing(cluster):
            cluster.raft = {"log_dir": f'"{tmp_path / "log"}"'}
            cluster.write_configuration(cluster.node(3))
            yield cluster.start(), disk


def leave(disk, byte_count):
    """Temporary copies of backups go a moment after their commands have ended."""
    wait_until(lambda: not list(disk.path.glob("data/metadata/kv/exporting-*")), 30, "the temporary copies are gone")
    disk.clear()
    disk.fill(leaving=byte_count)


def admin(node, *arguments):
    return rustfs_admin("metadata", *arguments, "--output", "json", node=node, environment={"RUSTFS_ADMIN_TOKEN": TOKEN}, timeout=60)


def back_up(node, path):
    done = admin(node, "snapshot", "create", "--to", path, "--rate-mib", 1000)
    assert done.code == 0, done
    return path.stat().st_size


def restore(node, path):
    return admin(node, "snapshot", "restore", "--from", path, "--yes")


def expect_refusal(cluster, asked, path):
    done = restore(asked, path)
    assert done.code == 1 and done.document["code"] == "NoSpace", done
    message = done.document["message"]
    assert "node 3 needs" in message and "kv_path, but has" in message and "node 1" not in message, message
    assert [get(node, "/files/later").status for node in cluster.nodes] == [200] * 3


def own_problems(node):
    own = next(each for each in node.status()["nodes"] if each["id"] == node.number)
    return {problem["code"]: problem["message"] for problem in own.get("problems", [])}


def test_a_restore_needs_room_on_running_members_and_one_that_returns_says_what_it_lacks(site, tmp_path):
    (cluster, disk), path = site, tmp_path / "backup.snap"
    roomy, tight = cluster.node(1), cluster.node(3)
    assert put(roomy, "/files", b"").status == 200
    for number in range(100):
        assert put(roomy, f"/files/{number}", os.urandom(100_000)).status == 200
    size = back_up(tight, path)
    assert put(roomy, "/files/later", b"later").status == 200

    leave(disk, 2 * RESERVE + 2 * size)
    expect_refusal(cluster, roomy, path)
    # That would do for a member, but not with the upload and the unpacked copy.
    leave(disk, 2 * RESERVE + 4 * size)
    expect_refusal(cluster, tight, path)

    leave(disk, size)
    tight.stop()
    cluster.wait_for_leader()
    assert (done := restore(roomy, path)).code == 0, done
    tight.start()
    problems = wait_until(lambda: "no_room_to_restore" in (found := own_problems(tight)) and found, 30, lambda: own_problems(tight))
    assert "Enlarge that disk" in problems["no_room_to_restore"] and "disk_full" not in problems
    advice = rustfs_admin("doctor", node=tight, environment={"RUSTFS_ADMIN_TOKEN": TOKEN}).out
    assert "Enlarge that disk" in advice and "Delete objects" not in advice
    disk.clear()
    cluster.wait_until_equal()
    assert "no_room_to_restore" not in own_problems(tight)


@pytest.mark.long
def test_the_bodies_that_a_member_lacks_count(site, tmp_path):
    (cluster, disk), path = site, tmp_path / "backup.snap"
    roomy = cluster.node(1)
    assert put(roomy, "/files", b"").status == 200
    assert put(roomy, "/files/large", os.urandom(24 * MIB)).status == 200
    # A put waits only for a quorum. A file that is still being written would give its space back after the disk is filled.
    wait_until(lambda: bodies(cluster.node(3)), 60, "the body has arrived")
    back_up(roomy, path)
    assert roomy.client().request("DELETE", "/files/large").status == 204
    assert put(roomy, "/files/later", b"later").status == 200
    wait_until(lambda: not bodies(cluster.node(3)), 60, "the body is deleted")

    leave(disk, 2 * RESERVE + 12 * MIB)
    expect_refusal(cluster, roomy, path)
    disk.clear()
    assert (done := restore(roomy, path)).code == 0, done
