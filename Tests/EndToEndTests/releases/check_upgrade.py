"""Follows docs/guide/upgrade.md with a real build of the previous release.

script/check-upgrade runs this file, with that release's Python client in PYTHONPATH.
"""

import collections
import concurrent.futures
import contextlib
import itertools
import os
import pathlib
import random
import re
import signal
import sys
import threading
import time

import pytest
import support.admin
from chaos import bodies, checks
from chaos.bodies import KIB, MIB
from chaos.workload import History
from rustfs_metadata import Client
from support import backups
from support.bodies import half_written
from support.certificates import Certificate, Mount
from support.clients import make_client
from support.cluster import BINARY, ENVIRONMENT, Cluster, wait_until
from support.light import LightClient
from support.load import Load
from support.outside import place
from support.server import USERS, freeze
from test_releases import assert_controls_work, assert_kept, finish_upload

from releases import Archived
from releases.__main__ import write_access, write_objects
from releases.contents import describe
from releases.controls import admin, describe_controls, describe_sites, join_standby, write_controls

PREVIOUS = pathlib.Path(os.environ["RUSTFS_PREVIOUS"]) / "rustfs-metadata"
S3_BUCKETS = ("load-plain", "load-sealed", "load-far")
GRPC_BUCKET = "load-grpc"
LARGE_EVERY = 20


@pytest.fixture
def cluster(tmp_path, outside, monkeypatch):
    """Three voters and a standby of the previous release, with TLS between them and with all that the archives hold."""
    monkeypatch.setattr(support.admin, "ADMIN_BINARY", PREVIOUS.with_name("rustfs-admin"))
    authority, master_key = Certificate(tmp_path, "authority"), tmp_path / "master.key"
    master_key.touch(0o600)
    master_key.write_text(os.urandom(32).hex())
    monkeypatch.setitem(ENVIRONMENT, "RUSTFS_MASTER_KEY_FILE", str(master_key))
    with contextlib.closing(Archived(tmp_path, "previous", "cluster", outside)) as cluster:
        cluster.security = {"tls": Mount(tmp_path / "tls", authority.issue(), authority).section("ca_file")}
        for node in cluster.nodes:
            node.binary = PREVIOUS
            cluster.write_configuration(node)
        standby = cluster.nodes.pop()
        write_objects(cluster.start().nodes[0])
        write_controls(cluster)
        cluster.write_configuration(standby)
        join_standby(cluster, standby)
        yield cluster


def connect(nodes):
    return Client([node.grpc_address for node in nodes], access_key=USERS["root"][0], secret_key=USERS["root"][1], timeout=120)


class Traffic:
    """S3 and gRPC clients, none of whose requests may fail. No key is written twice, so every write can be checked."""

    def __init__(self, nodes):
        self.nodes, self.keys, self.stopping = nodes, [], threading.Event()
        s3 = make_client(nodes[0])
        for bucket in (*S3_BUCKETS, GRPC_BUCKET):
            s3.create_bucket(Bucket=bucket)
        s3.put_bucket_versioning(Bucket="load-sealed", VersioningConfiguration={"Status": "Enabled"})
        encryption = s3.get_bucket_encryption(Bucket="sealed")["ServerSideEncryptionConfiguration"]
        s3.put_bucket_encryption(Bucket="load-sealed", ServerSideEncryptionConfiguration=encryption)
        place(nodes[0], "load-far", "far")
        self.loads = [
            Load(nodes[first:] + nodes[:first], bucket, clients=1, large_every=LARGE_EVERY, moves=True, keys=sys.maxsize)
            for first, bucket in enumerate(S3_BUCKETS)]

    @contextlib.contextmanager
    def running(self):
        with contextlib.ExitStack() as stack:
            for load in self.loads:
                stack.enter_context(load)
            pool = stack.enter_context(concurrent.futures.ThreadPoolExecutor())
            # Closing the client ends a watch that waits for a lost change.
            self.writer = pool.submit(self._write, stack.enter_context(connect(self.nodes)))
            stack.callback(self.stopping.set)
            yield
            self.stopping.set()
            self.writer.result(120)
        assert not [failure for load in self.loads for failure in load.failures]

    def _write(self, client):
        """One lock and one watch last throughout. A transaction that was applied twice would fail its condition."""
        with client.lock(GRPC_BUCKET, "lock", ttl=60) as lock, client.watch(GRPC_BUCKET, prefixes="key-") as watch:
            for number in itertools.count():
                key = f"key-{number:08}"
                with client.transaction() as transaction:
                    lock.guard(transaction)
                    transaction.put_object(GRPC_BUCKET, key, key.encode(), if_absent=True)
                assert next(watch).key == key
                self.keys.append(key)
                if self.stopping.wait(0.02):
                    return

    def advance(self):
        """Waits until each client has made progress, and each S3 client has written a large object."""
        before, counts = len(self.keys), [load.count for load in self.loads]
        for load, count in zip(self.loads, counts):
            load.wait_for(count + 2 * LARGE_EVERY - load.count, 120)
            assert not load.failures
        wait_until(lambda: self.writer.result() if self.writer.done() else len(self.keys) > before, 120, "a gRPC write")

    def assert_stored(self, node):
        s3 = node.client(60)
        for load in self.loads:
            for path, body in load.written.items():
                assert s3.request("GET", path).body == body, f"node {node.number}: {path}"
        with connect([node]) as client:
            found = [(each.key, each.body) for each in client.list_objects(GRPC_BUCKET, with_bodies=True)]
        assert found == [(key, key.encode()) for key in self.keys]


def restart(node, binary, traffic):
    """The node has to catch up and, if it votes, to lead. Each release therefore follows the other."""
    print(f"Restarting node {node.number} with {binary}")
    assert node.stop() == 0
    traffic.advance()
    # The page says to delete these for a downgrade, and that the previous release also runs with them.
    if binary == PREVIOUS and node.number % 2:
        for pattern in "metadata/kv/SYNCED", "raft/log/*.end":
            (file,) = node.data.glob(pattern)
            file.unlink()
    node.binary = binary
    node.cluster.wait_until_ready(120, [node.start()])
    if node in traffic.nodes:
        admin(node, "metadata", "transfer-leadership", "--to", str(node.number))
    traffic.advance()
    admin(node, "metadata", "verify")


def versions(cluster):
    return {node.status()["version"] for node in cluster.nodes}


def test_an_upgrade_with_a_rollback_loses_nothing_and_the_earlier_backup_restores(cluster, monkeypatch):
    first, backup = cluster.nodes[0], cluster.directory / "backup.snap"
    user_key, traffic = write_access(first), Traffic(cluster.nodes[:3])
    contents, controls, sites = describe(first, user_key), describe_controls(first), describe_sites(first)
    (old_version,) = versions(cluster)

    admin(first, "metadata", "snapshot", "create", "--with-data", "--path", str(backup))
    if first.status()["program_version"].startswith("1.0."):
        with monkeypatch.context() as patch:
            patch.setattr(support.admin, "ADMIN_BINARY", BINARY.with_name("rustfs-admin"))
            refused = support.admin.rustfs_admin("metadata", "snapshot", "restore", "--path", backup, "--yes", node=first)
        assert refused.code == 1 and "give revoked keys and rights back" in refused.err, refused
    for node in cluster.nodes:
        checked = backups.run("--config", node.configuration_path, "--check-config")
        assert checked.returncode == 0, checked.stderr
    admin(first, "autopilot", "pause", "--for", "2h")
    configuration = first.configuration_path.read_text()
    first.configuration_path.write_text(configuration.replace(" replication:\n", f" replication:\n    cluster_version_max: {old_version}\n"))
    with traffic.running():
        for binary in (BINARY, PREVIOUS, BINARY):
            for node in cluster.nodes:
                restart(node, binary, traffic)
                assert versions(cluster) == {old_version}
        first.configuration_path.write_text(configuration)
        restart(first, BINARY, traffic)
        new_version = cluster.nodes[1].status()["supported_version"]
        wait_until(lambda: versions(cluster) == {new_version}, 60, lambda: versions(cluster))
        traffic.advance()
    admin(first, "autopilot", "resume")

    if new_version > old_version:
        assert first.stop() == 0
        first.binary, logged = PREVIOUS, len(first.log())
        assert first.start().process.wait(60) == 1
        assert re.search("newer (build|release)|layout version is unknown", first.log()[logged:])
        first.kill()
        first.binary = BINARY
        cluster.wait_until_ready(120, [first.start()])

    monkeypatch.setattr(support.admin, "ADMIN_BINARY", BINARY.with_name("rustfs-admin"))
    for node in cluster.nodes:
        traffic.assert_stored(node)
    untouched = {name: bucket for name, bucket in contents["buckets"].items() if not name.startswith("load-")}
    assert_kept(contents | {"buckets": untouched}, describe(first, user_key, untouched))
    assert_kept(sites, describe_sites(first), "sites")
    finish_upload(first)
    assert_controls_work(cluster, {"controls": controls})
    admin(first, "metadata", "verify", "--deep")
    print(f"Checked {sum(len(load.written) for load in traffic.loads)} S3 and {len(traffic.keys)} gRPC writes.")

    admin(first, "metadata", "snapshot", "restore", "--path", str(backup), "--yes")
    assert_kept(contents, describe(first, user_key))

    for node in cluster.nodes[1:]:
        cluster.forget(node)
    first.kill()
    first.data = cluster.directory / "restored"
    cluster.write_configuration(first)
    restored = backups.restore(backup, first.data, "--config", first.configuration_path)
    assert restored.returncode == 0, restored.stderr
    cluster.start()
    assert_kept(contents, describe(first, user_key))
    assert_controls_work(cluster, {"controls": controls})


@pytest.mark.parametrize(("sender", "receiver"), [(PREVIOUS, BINARY), (BINARY, PREVIOUS)], ids=["to-new", "to-previous"])
def test_each_release_installs_a_raft_snapshot_of_the_other(own_cluster, sender, receiver):
    cluster = own_cluster(1, raft={"max_log_entries": 100})
    leader = cluster.nodes[0]
    leader.binary = PREVIOUS
    (cluster.replication["cluster_version_max"],) = versions(cluster.start())
    assert leader.stop() == 0
    leader.binary = sender
    cluster.write_configuration(leader)
    cluster.start()
    write_objects(leader)
    wait_until(lambda: "A snapshot was taken" in leader.log(), 120, "a snapshot")

    newcomer = cluster.newcomer(2)
    newcomer.binary = receiver
    assert newcomer.start().status()
    admin(leader, "metadata", "add-node", "--id", "2", "--address", f"127.0.0.1:{newcomer.peer_port}")
    cluster.wait_until_ready()
    assert "Installed a snapshot" in newcomer.log()
    admin(leader, "metadata", "verify", "--deep")
    older, newer = (leader, newcomer) if sender == PREVIOUS else (newcomer, leader)
    assert_kept(describe(older, None), describe(newer, None))


@pytest.fixture
def plain_cluster(tmp_path):
    """Three nodes of the previous release, with a peer secret. Their logs and data stay if the test fails."""
    with contextlib.closing(Cluster(tmp_path, replication={"bodies": "{orphan_grace: 20}"})) as cluster:
        for node in cluster.nodes:
            node.binary = PREVIOUS
        yield cluster.start()


def test_large_uploads_and_copies_survive_kills_and_freezes_in_a_rolling_upgrade(plain_cluster, monkeypatch):
    cluster, nodes = plain_cluster, plain_cluster.nodes
    seed = int(os.environ.get("RUSTFS_SEED", random.randrange(1 << 32)))
    print(f"RUSTFS_SEED={seed}")
    generator, acknowledged, largest = random.Random(seed), collections.defaultdict(set), collections.Counter()

    class RecordingClient(LightClient):
        def request(self, method, path, query="", body=b"", headers=None):
            reply = super().request(method, path, query, body, headers)
            if method == "PUT" and reply.status == 200:
                acknowledged[self.port].add("upload" if body else "copy")
                if len(body) >= 16 * MIB and len({node.binary for node in nodes}) > 1:
                    largest[next(node.binary for node in nodes if node.s3_port == self.port)] += 1
            return reply

    def advance(through, kinds=("upload",)):
        acknowledged.clear()
        wait_until(
            lambda: all(acknowledged[node.s3_port].issuperset(kinds) for node in through), 60,
            lambda: f"{kinds} through each of {[node.s3_port for node in through]}: {dict(acknowledged)}")

    def disturb(node, fault):
        print(f"  {fault} node {node.number}, while node {cluster.wait_for_leader().number} leads")
        wait_until(lambda: half_written(node), 60, f"node {node.number} writes a body")
        # All clients would soon wait for a frozen node, and leave the others idle.
        load.nodes = [other for other in nodes if other is not node]
        if fault == "kill":
            assert node.kill() == -signal.SIGKILL
        else:
            freeze(node.process)
        time.sleep(generator.uniform(0.5, 3))
        advance(load.nodes)
        if fault == "kill":
            node.start()
        else:
            node.process.send_signal(signal.SIGCONT)
        load.nodes = nodes
        cluster.wait_until_ready(120)

    # Nothing is overwritten or deleted, so the final check reads every write that was acknowledged.
    monkeypatch.setattr(bodies, "REUSED_SHARE", 0)
    monkeypatch.setattr(bodies, "CALLS", [("put", 35), ("get", 50), ("copy", 13), ("multipart", 2)])
    monkeypatch.setattr(
        bodies, "SIZES", [((129 * KIB, 129 * KIB), 10), ((129 * KIB, MIB), 72), ((MIB, 4 * MIB), 14), ((16 * MIB, 20 * MIB), 4)])
    monkeypatch.setattr(bodies, "LightClient", RecordingClient)
    assert nodes[0].client().request("PUT", f"/{bodies.BUCKET}").status == 200
    (old_version,) = versions(cluster)
    first, second, last = generator.sample(nodes, 3)
    with contextlib.closing(History(cluster.directory / "history.jsonl")) as history, contextlib.ExitStack() as running:
        load = bodies.BodyLoad(nodes, history, seed, clients=5, bytes_max=sys.maxsize)
        load.start()
        running.callback(load.stop)
        advance(nodes)
        for node, binary in (first, BINARY), (second, BINARY), (first, PREVIOUS), (first, BINARY), (last, BINARY):
            if node is last:
                wait_until(lambda: len(largest) == 2, 120, lambda: f"an upload of 16 MiB through each release: {largest}")
            print(f"Restarting node {node.number} with {binary}")
            assert node.stop() == 0
            node.binary = binary
            cluster.wait_until_ready(120, [node.start()])
            version = node.status()["supported_version"] if node is last else old_version
            wait_until(lambda version=version: versions(cluster) == {version}, 60, lambda: versions(cluster))
            releases = [group for each in (PREVIOUS, BINARY) if (group := [other for other in nodes if other.binary == each])]
            faults = [(generator.choice(group), fault) for group in releases for fault in ("kill", "freeze")]
            for victim, fault in generator.sample(faults, len(faults)):
                disturb(victim, fault)
            advance(nodes, ("upload", "copy"))
    print(f"{dict(sorted(history.counts.items()))}\nUploads of at least 16 MiB while the releases were mixed: {dict(largest)}")
    print(checks.check_bodies(cluster, nodes, history, load))
    assert not history.violations
    cluster.wait_until_equal(120)
    admin(first, "metadata", "verify", "--deep")
