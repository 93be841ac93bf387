"""The space of deleted objects comes back, and a disk that runs full under the store loses nothing."""

import os
import subprocess

import pytest
from support.cluster import Cluster, wait_until
from support.disk import SmallDisk
from support.light import LightClient

MIB = 1 << 20
BODY_BYTES = 100_000
NOISE = os.urandom(MIB)


@pytest.fixture
def start_on_small_disk(tmp_path):
    """Starts a node of either engine on a disk of its own, which is then filled up but for so many bytes."""
    try:
        disk = SmallDisk(tmp_path / "disk", size="512m")
    except (OSError, subprocess.CalledProcessError) as error:
        pytest.skip(f"a file system of its own cannot be mounted: {error}")
    clusters = []

    def start(engine, reserved_bytes, leaving):
        cluster = Cluster(
            tmp_path, count=1, raft={"max_log_entries": 200}, storage={"reserved_bytes": reserved_bytes},
            data_directories={1: disk.path / "data"},
        )
        clusters.append(cluster)
        node = cluster.node(1)
        cluster.write_configuration(node, engine=engine)
        node.start()
        cluster.wait_until_ready()
        client = LightClient(node.s3_port, timeout=60)
        assert client.request("PUT", "/pictures").status == 200
        if engine == "replicated":
            # The Raft log makes two segments ahead of the one in use.
            wait_until(lambda: disk.available <= (512 - 3 * 64) * MIB, 60, "the segments of the log")
        disk.fill(leaving)
        return node, client, disk

    yield start
    for cluster in clusters:
        cluster.close()
    disk.close()


def body_of(number):
    return NOISE[number : number + BODY_BYTES]


def put_until_refused(client):
    """Returns how many objects were stored, and the status of the refusal."""
    for number in range(5000):
        status = client.request("PUT", f"/pictures/{number}", body=body_of(number)).status
        if status != 200:
            return number, status
    raise AssertionError("the disk does not run full")


def store_bytes(node):
    """Of RocksDB's files in the store and in snapshots. A file with two names counts once."""
    sizes = {}
    for directory, _, names in os.walk(node.data):
        for name in names:
            if name.endswith((".sst", ".blob", ".log")) and not directory.endswith("raft/log"):
                try:
                    status = os.stat(os.path.join(directory, name))
                except FileNotFoundError:
                    continue
                sizes[status.st_ino] = status.st_size
    return sum(sizes.values())


# The replica has room until its Raft log takes another segment of 64 MiB, which it must give back too.
@pytest.mark.long_but_first
@pytest.mark.parametrize(("engine", "room"), [("local", 15 * MIB), ("replicated", 60 * MIB)])
def test_deleting_small_objects_empties_a_full_disk(start_on_small_disk, engine, room):
    node, client, _ = start_on_small_disk(engine, reserved_bytes=200 * MIB, leaving=200 * MIB + room)
    count, status = put_until_refused(client)
    assert status == 507 and count > 100
    if engine == "replicated":
        # Its hard links keep the files that compactions remove from the store.
        wait_until(lambda: "A snapshot was taken" in node.log(), 60, "a snapshot")
    kept = range(0, count, 10)
    for number in set(range(count)) - set(kept):
        assert client.request("DELETE", f"/pictures/{number}").status == 204

    limit = (len(kept) + (count - len(kept)) // 10) * BODY_BYTES
    wait_until(lambda: store_bytes(node) <= limit, 60, lambda: f"{store_bytes(node)} bytes in the store, at most {limit}")
    wait_until(lambda: client.request("PUT", "/pictures/new", body=b"x").status == 200, 60, "a write is taken")
    node.kill()
    node.start()
    node.cluster.wait_until_ready()
    client.close()
    assert [number for number in kept if client.request("GET", f"/pictures/{number}").body != body_of(number)] == []


@pytest.mark.long_but_first
@pytest.mark.parametrize("engine", ["local", "replicated"])
def test_a_flush_that_finds_the_disk_full_loses_no_write(start_on_small_disk, engine):
    node, client, disk = start_on_small_disk(engine, reserved_bytes=0, leaving=8 * MIB)
    count, status = put_until_refused(client)
    assert status >= 500 and count > 0
    disk.clear()
    node.kill()
    node.start()
    node.cluster.wait_until_ready()
    client.close()
    assert [number for number in range(count) if client.request("GET", f"/pictures/{number}").body != body_of(number)] == []
    assert client.request("PUT", "/pictures/new", body=b"x").status == 200
