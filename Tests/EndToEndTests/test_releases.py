"""Data directories and backup files of earlier releases open whole. `releases` has them, and tells how they are made."""

import contextlib
import functools
import json
import shutil
import subprocess
import time

import pytest
from releases import ARCHIVES, KINDS, Archived, backlog, has_controls, has_differentials, promotion, spill
from releases.contents import changes, describe
from releases.controls import admin, describe_controls, describe_sites, identified_write, page, put
from support import backups
from support.clients import error_of, make_client
from support.clock import Clock, build_library
from support.cluster import wait_until
from support.rpc import Store, failure
from test_sites import ORDINARY, SUPERSEDED, eventually, promote, standing

RELEASES = ["9f87a51", "bac53a4", "eacc0c1e", "9b9d3d0a"]
RECENT = [release for release in RELEASES if has_differentials(release)]


def with_backups_of(releases):
    """A backup of a single node has the same format as that of a cluster, and less in it."""
    return pytest.mark.parametrize("archive", [
        pytest.param((release, kind), id=f"{release}-{kind}", marks=[pytest.mark.long] if kind == "single" else [])
        for release in releases for kind in KINDS], indirect=True)


def unpack(archive, directory):
    subprocess.run(["tar", "--extract", "--no-same-owner", "--file", archive, "-C", directory], check=True)
    return json.loads((directory / "contents.json").read_text())


@pytest.fixture(params=[(release, kind) for release in RELEASES for kind in KINDS], ids="-".join)
def archive(request, tmp_path):
    """The nodes on the unpacked archive, not started, and what the release said about its data."""
    release, kind = request.param
    recorded = unpack(ARCHIVES / f"{release}-{kind}.tar.xz", tmp_path)
    outside = request.getfixturevalue("outside") if has_controls(release) else None
    for path in tmp_path.glob("store/**/*"):
        if path.is_file():
            outside.put(str(path.relative_to(tmp_path / "store")), path.read_bytes())
    cluster = Archived(tmp_path, release, kind, outside)
    yield cluster, recorded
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


def assert_allowance_works(node, recorded):
    """A quota from before there were allowances gets one for what it holds."""
    def quota():
        return page(node, "/quotas")["quotas"][0]

    wait_until(lambda: quota().get("counting") is False, 60, quota)
    found, s3 = quota(), make_client(node)
    used = found["used_metadata_bytes"]
    assert 32 << 10 < used < 64 << 10 and "max_metadata_bytes" not in found
    assert found["allowance_bytes"] == recorded.get("allowance_bytes", (8 << 20) + 2 * found["max_bytes"] + 2 * used)
    admin(node, "quota", "set", "--bucket", "far", "--metadata", str(used + 1))
    put(s3, "far", "fills", 1)
    assert error_of(lambda: put(s3, "far", "beyond", 1))[1] == "QuotaExceeded"
    s3.delete_object(Bucket="far", Key="fills")
    admin(node, "quota", "set", "--bucket", "far", "--metadata", "default")
    assert quota() == found


def assert_controls_work(cluster, recorded):
    if "controls" not in recorded:
        return
    node = cluster.nodes[0]
    s3 = make_client(node)
    assert_kept(recorded["controls"], describe_controls(node), "controls")
    assert_allowance_works(node, recorded["controls"]["quotas"]["quotas"][0])
    for version in s3.list_object_versions(Bucket="locked")["Versions"]:
        assert error_of(functools.partial(s3.delete_object, Bucket="locked", Key=version["Key"], VersionId=version["VersionId"]))[0] == 403
    Store(node.grpc_address).RevokeLease(lease=recorded["controls"]["leases"][0]["id"])
    assert s3.list_objects_v2(Bucket="leased")["KeyCount"] == 0
    before = cluster.outside.copies()
    put(s3, "far", "new")
    assert len(cluster.outside.copies() - before) == 1
    admin(node, "store", "scrub", "far")
    assert backups.inspect(cluster.directory / "backup.snap")["claim"] in admin(node, "store", "claims")


def finish_upload(node):
    s3 = make_client(node)
    name = {"Bucket": "plain", "Key": "unfinished"}
    name["UploadId"] = s3.list_multipart_uploads(Bucket="plain")["Uploads"][0]["UploadId"]
    parts = [{"PartNumber": part["PartNumber"], "ETag": part["ETag"]} for part in s3.list_parts(**name)["Parts"]]
    s3.complete_multipart_upload(**name, MultipartUpload={"Parts": parts})
    body = s3.get_object(Bucket="plain", Key="unfinished")["Body"].read()
    assert len(body) == (5 << 20) + 1000 and body.startswith(b"unfinished 1 0\n") and body[5 << 20 :].startswith(b"unfinished 2 0\n")


def assert_upgraded(cluster):
    """The running nodes rise to the newest version, take a write, and agree."""
    first, last = cluster.nodes[0], cluster.nodes[-1]
    wait_until(lambda: (now := first.status())["version"] == now["supported_version"], 60, "the cluster takes the newest version")
    assert first.client(60).request("PUT", "/plain/upgraded", body=b"new").status == 200
    assert last.client(60).request("GET", "/plain/upgraded").body == b"new"
    admin(first, "metadata", "verify", "--deep")


def test_every_archive_is_tested():
    assert sorted(path.name for path in ARCHIVES.glob("*.xz")) == sorted(f"{release}-{kind}.tar.xz" for release in RELEASES for kind in KINDS)


def test_a_data_directory_opens_whole_and_takes_writes(archive):
    cluster, recorded = archive
    first = cluster.nodes[0]
    cluster.start_nodes()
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
    cluster.start_nodes()
    # The digests, which are compared below, vouch for the nodes in between.
    for node in dict.fromkeys([first, cluster.nodes[-1]]):
        assert_kept(recorded["contents"], describe(node, recorded["user_key"]))
    finish_upload(first)
    assert_controls_work(cluster, recorded)
    if "sites" in recorded:
        assert_kept(recorded["sites"], describe_sites(first), "sites")
    if len(cluster.nodes) > 1:
        assert_upgraded(cluster)


def restore(cluster, name, *options):
    """Leaves one node, which runs on the restored backup."""
    node, path = cluster.nodes[0], cluster.directory / name
    old, node.data = node.data, cluster.directory / "restored"
    backups.inspect(path, *options)
    del cluster.nodes[1:]
    cluster.write_configuration(node, engine=cluster.engine)
    # The keys of users need the master key of their time: a single node's file, or the secret of the cluster.
    if (old / "master.key").exists():
        options += ("--key-file", old / "master.key")
    done = backups.restore(path, node.data, "--config", node.configuration_path, *options)
    assert done.returncode == 0, done.stderr
    cluster.start_nodes()
    return node


@with_backups_of(RELEASES)
def test_a_backup_is_restored_whole(archive):
    cluster, recorded = archive
    node = restore(cluster, "backup.snap")
    assert_kept(recorded["contents"], describe(node, recorded["user_key"]))
    finish_upload(node)
    assert_controls_work(cluster, recorded)


@pytest.mark.long
def test_a_new_installation_takes_the_backup_while_it_runs(archive):
    cluster, recorded = archive
    node = cluster.nodes[0]
    old, node.data = node.data, cluster.directory / "new"
    del cluster.nodes[1:]
    if (old / "master.key").exists():
        node.data.mkdir()
        shutil.copy(old / "master.key", node.data)
    cluster.write_configuration(node, engine=cluster.engine)
    cluster.start_nodes()
    admin(node, "metadata", "snapshot", "restore", "--path", str(cluster.directory / "backup.snap"), "--yes")
    assert_kept(recorded["contents"], describe(node, recorded["user_key"]))
    finish_upload(node)
    assert_controls_work(cluster, recorded)


@with_backups_of(RECENT)
def test_a_differential_backup_is_restored_whole(archive):
    cluster, recorded = archive
    node = restore(cluster, "backup.diff.snap", "--base", cluster.directory / "full.snap")
    assert_kept(recorded["contents"], describe(node, recorded["user_key"]))
    finish_upload(node)


@pytest.mark.long_but_first
@pytest.mark.parametrize("archive", [(release, kind) for release in RECENT for kind in KINDS], ids="-".join, indirect=True)
def test_a_request_id_is_still_known(archive, tmp_path):
    """Ids last for minutes, so the nodes' clocks go on from where the archive ends."""
    cluster, recorded = archive
    clock = Clock(build_library(tmp_path), tmp_path / "clock")
    clock.set_error(recorded["request"]["time"] + 30 - int(time.time()))
    for node in cluster.nodes:
        node.environment = clock.environment
    cluster.start_nodes()
    assert identified_write(cluster.nodes[0], attempt=1).revision == recorded["request"]["revision"]
    assert failure(lambda: identified_write(cluster.nodes[0], attempt=2, data=b"other"))[1] == "IdempotencyParameterMismatch"


@pytest.mark.long_but_first
@pytest.mark.parametrize("release", RELEASES)
def test_a_long_log_is_applied_as_its_release_did(release, tmp_path):
    recorded = unpack(backlog.archive_of(release), tmp_path)
    with contextlib.closing(backlog.cluster_in(tmp_path, release)) as cluster:
        assert [backlog.replayed(node, tmp_path / f"{node.number}.snap") for node in cluster.nodes] == recorded["states"]
        first = cluster.start().nodes[0]
        assert min(map(backlog.unapplied_count, cluster.nodes)) > backlog.UNAPPLIED_MIN
        assert_kept(recorded["contents"], describe(first, recorded["user_key"]))
        assert_upgraded(cluster)


@pytest.mark.long
def test_an_old_entry_that_outgrows_memory_stays_atomic(tmp_path):
    unpack(spill.ARCHIVE, tmp_path)
    with contextlib.closing(spill.cluster_in(tmp_path)) as cluster:
        # The second start finds what the first has written to the store in the middle of an entry.
        for _ in range(2):
            for node in cluster.start(120).nodes:
                assert spill.counts(node) == (1, spill.COUNT - 1)
            cluster.wait_until_equal()
            for node in cluster.nodes:
                node.kill()


@pytest.mark.long
@pytest.mark.parametrize("archive", [("bac53a4", "cluster")], ids="-".join, indirect=True)
def test_an_old_cluster_without_a_quorum_recovers_through_a_snapshot_file(archive):
    cluster, recorded = archive
    survivor, path = cluster.nodes[0].start(), cluster.directory / "survivor.snap"
    eventual = {"x-rustfs-read-consistency": "eventual"}
    # This is the last write that the survivor knows to be committed.
    wait_until(lambda: survivor.client().request("GET", "/history/new name", headers=eventual).status == 200, 60, survivor.log)
    assert survivor.status()["version"] == 8 and not survivor.is_ready()
    admin(survivor, "metadata", "snapshot", "create", "--path", str(path), "--consistency", "eventual")
    assert survivor.stop() == 0
    node = restore(cluster, path.name)
    assert_kept(recorded["contents"], describe(node, recorded["user_key"]))
    assert_upgraded(cluster)


def test_a_promotion_that_version_13_began_is_finished(tmp_path):
    recorded = unpack(promotion.archive_of("promoting"), tmp_path)
    with contextlib.closing(promotion.TwoSites(tmp_path)) as cluster:
        cluster.forget(cluster.node(1))
        assert sorted(map(standing, cluster.nodes)) == promotion.INTERRUPTED
        for node in cluster.nodes:
            node.start()
        eventually(lambda: promote(cluster.nodes[0], "2,3", "--accept-loss"))
        cluster.wait_until_ready()
        assert_kept(recorded["contents"], describe(cluster.nodes[0], None))
        assert_upgraded(cluster)


@pytest.mark.long
def test_a_node_that_version_13_superseded_stays_down_until_it_is_reinstated(tmp_path):
    recorded = unpack(promotion.archive_of("promoted"), tmp_path)
    with contextlib.closing(promotion.TwoSites(tmp_path)) as cluster:
        old = cluster.node(1)
        assert old.start().process.wait(60) == 1 and "superseded" in old.log() and standing(old) == SUPERSEDED
        cluster.forget(old)
        assert_kept(recorded["contents"], describe(cluster.start().nodes[0], None))
        assert_upgraded(cluster)

        for node in list(cluster.nodes):
            cluster.forget(node)
        cluster.nodes.append(old)
        done = backups.run("reinstate", "--data-dir", old.data, "--abandon", recorded["new_cluster_id"])
        assert done.returncode == 0, done.stderr
        cluster.wait_until_ready(nodes=[old.start()])
        assert standing(old) == ORDINARY
        assert_kept(recorded["contents"], describe(old, None))
        assert old.client(60).request("PUT", "/plain/reinstated").status == 200


# Later releases have marked their directories themselves.
@pytest.mark.parametrize("archive", [(release, kind) for release in RELEASES[:2] for kind in KINDS], ids="-".join, indirect=True)
@pytest.mark.parametrize("part", ["metadata/kv", "metadata/mx"])
def test_a_disk_that_is_not_mounted_at_the_upgrade_is_noticed(archive, part):
    cluster, _ = archive
    node = cluster.nodes[0]
    (node.data / part).rename(cluster.directory / "unmounted")
    (node.data / part).mkdir()
    done = backups.run("--config", node.configuration_path)
    assert done.returncode == 1 and f"{node.data / part} (" in done.stderr and "that its disk is mounted" in done.stderr, done.stderr
    assert not list((node.data / part).iterdir()) and not list(node.data.rglob("MARK"))
