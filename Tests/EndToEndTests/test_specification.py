"""The design's own configuration file and commands. Only the addresses and the root of the paths differ, and `--yes` answers the prompts."""

import shutil
import subprocess

import pytest
from support.admin import rustfs_admin
from support.cluster import Cluster, wait_until
from support.server import BINARY

YAML = """\
metadata:
  engine_type: {engine}
  replication:
    nodes:{nodes}
    node_id: {node_id}
    raft:
      election_timeout_ms: 1000
      heartbeat_interval_ms: 100
      snapshot_interval: 3600        # seconds
      max_log_entries: 10000
      log_dir: "{root}/rustfs/raft/log"
      snapshot_dir: "{root}/rustfs/raft/snapshot"
    read_consistency: {reads}
    write_quorum: {quorum}
    max_batch_size: 100
    batch_timeout_ms: 10
  local:
    kv_path: "{root}/rustfs/metadata/kv"
    index_path: "{root}/rustfs/metadata/index"
    mx_path: "{root}/rustfs/metadata/mx"
"""
BESIDE = "rustfs/metadata/kv.node"


def configure(node, engine="replicated", reads="linearizable", quorum="majority", root=None):
    keys = node.cluster.replication_keys(node)
    node.configuration_path.write_text(YAML.format(engine=engine, reads=reads, quorum=quorum, root=root or node.data, **keys))
    node.environment = {"RUSTFS_S3_ADDRESS": f"127.0.0.1:{node.s3_port}", "RUSTFS_ADMIN_ADDRESS": f"127.0.0.1:{node.admin_port}"}
    work_in(node, "first")
    return node


def work_in(node, name):
    (node.directory / name).mkdir(exist_ok=True)
    node.command_prefix = ["env", "--chdir", str(node.directory / name)]


def restart(node):
    node.stop()
    node.cluster.wait_until_ready(nodes=[node.start()])


def is_refused(node):
    node.stop()
    node.start()
    wait_until(lambda: not node.is_starting(), 60, "the node starts or ends")
    return not node.is_running() and node.kill() != 0


def run(node, command):
    result = rustfs_admin("metadata", *command.split(), node=node)
    assert result.code == 0, result.err
    return result.out


@pytest.fixture
def make(tmp_path):
    made = []

    def make(count, **settings):
        made.append(Cluster(tmp_path, count))
        return [configure(node, **settings) for node in made[-1].nodes]

    yield make
    for cluster in made:
        cluster.close()


@pytest.mark.parametrize("reads, quorum", [
    ("linearizable", "majority"),
    pytest.param("bounded_staleness", "all", marks=pytest.mark.long),
    pytest.param("eventual", "all", marks=pytest.mark.long),
])
def test_the_commands_work_on_the_cluster(make, reads, quorum):
    node, _, third = make(3, reads=reads, quorum=quorum)
    cluster = node.cluster.start()
    assert node.client().request("PUT", "/before").status == 200
    assert "leader" in run(node, "status")

    fourth = configure(cluster.newcomer(4), reads=reads, quorum=quorum).start()
    assert fourth.status()
    run(node, f"add-node --id 4 --address 127.0.0.1:{fourth.peer_port}")
    run(node, "remove-node --id 4 --yes")
    cluster.forget(fourth)
    run(node, "transfer-leadership --to 2")

    printed = run(node, "snapshot create")
    file, = (node.data / BESIDE).glob("*.snap")
    assert printed.startswith(f"{file}: ")
    assert node.client().request("PUT", "/after").status == 200
    run(node, f"snapshot restore --path {file} --yes")
    assert [node.client().request("HEAD", name).status for name in ("/before", "/after")] == [200, 404]
    run(node, "lag")
    metrics = node.admin("/metrics")[1]
    for metric in ("write_latency_seconds histogram", "replication_lag_entries gauge", "has_leader gauge"):
        assert f"# TYPE rustfs_metadata_{metric}" in metrics

    work_in(third, "second")
    restart(third)
    assert third.client().request("HEAD", "/before").status == 200


def test_a_single_node_starts_from_any_directory(make):
    node, = make(1, engine="local")
    # As in `/`, where `./data` is the parent of the stores.
    work_in(node, ".")
    (node.data / "rustfs/metadata/kv").mkdir(parents=True)
    restart(node)
    assert node.client().request("PUT", "/kept").status == 200
    assert run(node, "snapshot create") != run(node, "snapshot create")
    assert "last_backup" not in node.status()
    work_in(node, "second")
    restart(node)
    assert node.client().request("HEAD", "/kept").status == 200
    assert [path.name[:8] for path in (node.directory / "second/data").iterdir()] == ["STARTED+"]
    node.stop()
    options = ["--config", node.configuration_path, "--data-dir", node.data / BESIDE, "--path", node.directory / "cold.snap"]
    subprocess.run([BINARY, "snapshot", "create", *options], check=True, timeout=120)


def test_a_node_that_began_in_the_working_directory_stays_there(make):
    node, = make(1, engine="local")
    node.environment["RUSTFS_DATA_DIR"] = "./data"
    restart(node)
    assert node.client().request("PUT", "/kept").status == 200
    del node.environment["RUSTFS_DATA_DIR"]
    work_in(node, "second")
    assert is_refused(node)
    work_in(node, "first")
    restart(node)
    assert node.client().request("HEAD", "/kept").status == 200
    assert not (node.data / BESIDE).exists()
    # A disk that is not mounted must not look like a new node.
    node.stop()
    shutil.rmtree(node.data)
    assert is_refused(node)


@pytest.mark.parametrize("keeps_mount_points", [False, True])
def test_a_node_beside_its_stores_does_not_start_without_their_disk(make, keeps_mount_points):
    node, = make(1, engine="local")
    restart(node)
    assert node.client().request("PUT", "/kept").status == 200
    node.stop()
    disk = node.data.rename(node.directory / "unmounted")
    if keeps_mount_points:
        (node.data / "rustfs/metadata/kv").mkdir(parents=True)
    assert is_refused(node)
    shutil.rmtree(node.data, ignore_errors=True)
    disk.rename(node.data)
    restart(node)
    assert node.client().request("HEAD", "/kept").status == 200


def test_relative_stores_keep_the_relative_data_directory(make):
    node, = make(1, engine="local", root="stores")
    restart(node)
    assert (node.directory / "first/data/DIRECTORIES").exists() and (node.directory / "first/stores/rustfs/metadata/kv/MARK").exists()


def test_a_stray_start_without_the_disks_does_not_displace_a_node(make):
    node, = make(1, engine="local")
    node.environment["RUSTFS_DATA_DIR"] = "./data"
    restart(node)
    assert node.client().request("PUT", "/kept").status == 200
    node.stop()
    del node.environment["RUSTFS_DATA_DIR"]
    mounts = [node.data / "rustfs/metadata" / name for name in ("kv", "mx")]
    disks = [mount.rename(node.directory / mount.name) for mount in mounts]
    work_in(node, "second")
    restart(node)
    node.stop()
    for mount, disk in zip(mounts, disks, strict=True):
        shutil.rmtree(mount)
        disk.rename(mount)
    work_in(node, "first")
    restart(node)
    assert node.client().request("HEAD", "/kept").status == 200


def test_a_plain_snapshot_leaves_the_node_room_to_write(make):
    node, = make(1, engine="local")
    reserve = shutil.disk_usage(node.directory).free * 2 // 3
    if reserve > 1 << 40:
        pytest.skip("the disk has more room than can be reserved")
    with node.configuration_path.open("a") as file:
        file.write(f"storage:\n  reserved_bytes: {reserve}\n")
    restart(node)
    refused = rustfs_admin("metadata", "snapshot", "create", node=node)
    assert refused.code != 0 and "storage.reserved_bytes" in refused.err
    assert not list((node.data / BESIDE).glob("*.snap*"))
    run(node, f"snapshot create --path {node.directory}/chosen.snap")


def test_a_node_whose_disk_was_lost_starts_from_a_backup(make):
    node, = make(1, engine="local")
    restart(node)
    assert node.client().request("PUT", "/kept").status == 200
    file = node.directory / "saved.snap"
    run(node, f"snapshot create --path {file}")
    node.stop()
    shutil.rmtree(node.data)
    options = ["--config", node.configuration_path, "--data-dir", node.data / BESIDE, "--from", file]
    subprocess.run([*node.command_prefix, BINARY, "restore", *options], check=True, timeout=120)
    restart(node)
    assert node.client().request("HEAD", "/kept").status == 200
