"""Data directories and backup files of earlier releases open whole. `releases` has them, and tells how they are made."""

import json
import subprocess

import pytest
from releases import ARCHIVES, KINDS, configure
from releases.contents import changes, describe
from support import backups
from support.admin import rustfs_admin
from support.clients import make_client
from support.cluster import wait_until

RELEASES = ["9f87a51", "bac53a4"]


@pytest.fixture(params=[(release, kind) for release in RELEASES for kind in KINDS], ids="-".join)
def archive(request, tmp_path):
    """The nodes on the unpacked archive, not started, and what the release said about its data."""
    release, kind = request.param
    subprocess.run(["tar", "--extract", "--no-same-owner", "--file", ARCHIVES / f"{release}-{kind}.tar.xz", "-C", tmp_path], check=True)
    cluster = configure(tmp_path, release, kind)
    yield cluster, json.loads((tmp_path / "contents.json").read_text())
    cluster.close()


def assert_kept(recorded, found, place="contents"):
    """Everything that was recorded is there. An answer may have gained fields."""
    if isinstance(recorded, dict):
        for name, value in recorded.items():
            assert name in found, f"{place} lacks {name}: {found}"
            assert_kept(value, found[name], f"{place}/{name}")
    elif isinstance(recorded, list):
        assert len(found) == len(recorded), place
        for index, pair in enumerate(zip(recorded, found)):
            assert_kept(*pair, f"{place}/{index}")
    else:
        assert found == recorded, place


def start(cluster):
    for node in cluster.nodes:
        node.start()
    cluster.wait_until_ready()


def finish_upload(node):
    s3 = make_client(node)
    name = {"Bucket": "plain", "Key": "unfinished"}
    name["UploadId"] = s3.list_multipart_uploads(Bucket="plain")["Uploads"][0]["UploadId"]
    parts = [{"PartNumber": part["PartNumber"], "ETag": part["ETag"]} for part in s3.list_parts(**name)["Parts"]]
    s3.complete_multipart_upload(**name, MultipartUpload={"Parts": parts})
    body = s3.get_object(Bucket="plain", Key="unfinished")["Body"].read()
    assert len(body) == (5 << 20) + 1000 and body.startswith(b"unfinished 1 0\n") and body[5 << 20 :].startswith(b"unfinished 2 0\n")


def test_every_archive_is_tested():
    assert sorted(path.name for path in ARCHIVES.glob("*.xz")) == sorted(f"{release}-{kind}.tar.xz" for release in RELEASES for kind in KINDS)


def test_a_data_directory_opens_whole_and_takes_writes(archive):
    cluster, recorded = archive
    first = cluster.nodes[0]
    start(cluster)
    s3 = make_client(first)
    assert s3.get_object(Bucket="empty", Key="last")["Body"].read() == b"after the backup"
    if "changes" in recorded:
        *earlier, last = changes(first, recorded["position"])["changes"]
        assert_kept(recorded["changes"], earlier, "changes")
        assert last["key"] == "last"
    s3.delete_object(Bucket="empty", Key="last")
    # The second start finds the marks that the first has made.
    for node in cluster.nodes:
        assert node.stop() == 0
        assert (node.data / "metadata/mx/MARK").exists()
    start(cluster)
    for node in cluster.nodes:
        assert_kept(recorded["contents"], describe(node, recorded["user_key"]))
    finish_upload(first)
    if len(cluster.nodes) > 1:
        wait_until(lambda: (now := first.status())["version"] == now["supported_version"], 60, "the cluster takes the newest version")
        verified = rustfs_admin("metadata", "verify", node=first)
        assert verified.code == 0, verified


def test_a_backup_is_restored_whole(archive):
    cluster, recorded = archive
    node, path = cluster.nodes[0], cluster.directory / "backup.snap"
    old, node.data = node.data, cluster.directory / "restored"
    backups.inspect(path)
    done = backups.restore(path, node.data)
    assert done.returncode == 0, done.stderr
    # The keys of users need the master key of their time: a single node's file, or the secret of the cluster.
    if (old / "master.key").exists():
        (old / "master.key").rename(node.data / "master.key")
    del cluster.nodes[1:]
    cluster.write_configuration(node, engine="replicated" if len(cluster.outer_ports) > 1 else "local")
    start(cluster)
    assert_kept(recorded["contents"], describe(node, recorded["user_key"]))
    finish_upload(node)


@pytest.mark.parametrize("part", ["metadata/kv", "metadata/mx"])
def test_a_disk_that_is_not_mounted_at_the_upgrade_is_noticed(archive, part):
    cluster, _ = archive
    node = cluster.nodes[0]
    (node.data / part).rename(cluster.directory / "unmounted")
    (node.data / part).mkdir()
    done = backups.run("--config", node.configuration_path)
    assert done.returncode == 1 and f"{node.data / part} (" in done.stderr and "that its disk is mounted" in done.stderr, done.stderr
    assert not list((node.data / part).iterdir()) and not list(node.data.rglob("MARK"))
