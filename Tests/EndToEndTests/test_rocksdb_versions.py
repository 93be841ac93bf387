"""Servers that are built on different versions of RocksDB read each other's files. script/check-rocksdb builds both."""

import os
import subprocess

import pytest
from support import backups
from support.admin import rustfs_admin
from support.bodies import get, put
from support.bulk import put_many
from support.cluster import BINARY, ENVIRONMENT, wait_until

OTHER = os.environ.get("RUSTFS_OTHER_BINARY")
pytestmark = [
    pytest.mark.long,
    pytest.mark.skipif(not OTHER, reason="script/check-rocksdb sets RUSTFS_OTHER_BINARY"),
    pytest.mark.parametrize("writer, reader", [(BINARY, OTHER), (OTHER, BINARY)], ids=["to-other", "from-other"]),
]
# With this cache, 4 MiB of tables are enough for partitioned filters and indexes.
STORAGE = {"block_cache_bytes": 1 << 20}
# The feed is trimmed with range deletions.
SHORT_FEED = "  change_feed: {max_bytes: 1048576}\n"


def start(cluster, binary):
    for node in cluster.nodes:
        node.binary = binary
    return cluster.start().wait_for_leader()


def fill(node, bucket):
    """Writes values for tables and for blob files, and deletes some. Returns the contents by path, with None for what is deleted."""
    client = node.client(timeout=60)
    assert client.request("PUT", f"/{bucket}").status == 200
    contents = {f"/{bucket}/{number:0>900}": os.urandom(3500 if number % 50 else 100_000) for number in range(1500)}
    for path, body in contents.items():
        assert client.request("PUT", path, body=body).status == 200
    for path in list(contents)[::17]:
        assert client.request("DELETE", path).status == 204
        contents[path] = None
    return contents


def expect(node, contents):
    client = node.client(timeout=60)
    for path, body in contents.items():
        reply = client.request("GET", path)
        assert reply.status == 404 if body is None else (reply.status, reply.body) == (200, body), path


def test_data_directories_and_backups(own_cluster, writer, reader):
    cluster, restored = (own_cluster(1, storage=STORAGE, extra=SHORT_FEED) for _ in range(2))
    node, contents = cluster.node(1), {}

    def run_alone(node, binary):
        # Only the local engine uses RocksDB's write-ahead log.
        node.cluster.write_configuration(node, engine="local")
        node.binary = binary
        node.start()
        node.cluster.wait_until_ready()

    for turn, binary in enumerate([writer, writer, reader, writer]):
        run_alone(node, binary)
        expect(node, contents)
        contents |= fill(node, f"turn-{turn}")
        node.kill()
    tables = [path.read_bytes() for path in node.data.glob("metadata/kv/*.sst")]
    for block in b"partitionedfilter.", b"fullfilter.":
        assert any(block in table for table in tables), block

    run_alone(node, writer)
    path = cluster.directory / "backup.snap"
    backups.create(node, path)
    subprocess.run([reader, "restore", "--path", path, "--data-dir", restored.node(1).data], env=ENVIRONMENT, check=True)
    run_alone(restored.node(1), reader)
    expect(restored.node(1), contents)


def test_snapshots(own_cluster, writer, reader):
    cluster = own_cluster(3, storage=STORAGE, raft={"max_log_entries": 200}, extra=SHORT_FEED)
    leader = start(cluster, writer)
    late = next(node for node in cluster.nodes if node is not leader)
    assert late.stop() == 0
    contents = fill(leader, "missed")
    body = os.urandom(128 << 10)

    def has_dropped_entries():
        assert put(leader, "/missed/filler", b"").status == 200
        return not any((node.data / "raft/log/00000000000000000001.log").exists() for node in cluster.nodes if node is not late)

    # The log keeps at least 64 MiB, and a node takes one snapshot a minute.
    put_many(leader.s3_port, "missed", [f"large/{number}" for number in range(1100)], body)
    wait_until(has_dropped_entries, 300, "the beginning of the log is discarded")
    late.binary = reader
    late.start()
    wait_until(lambda: "Installed a snapshot" in late.log(), 120, late.log)
    cluster.wait_until_ready()
    assert put(late, "/missed/last", b"last").status == 200
    cluster.wait_until_equal()
    expect(late, contents)
    assert get(late, "/missed/large/1099").body == body
    assert rustfs_admin("metadata", "verify", node=late).code == 0
