"""A mirror's target keeps its newer objects when a restore, a promotion or an extraction brings older ones back."""

import email.utils
import time
from datetime import timedelta

import pytest
from support import backups
from support.admin import rustfs_admin
from support.clients import make_client
from support.cluster import ENVIRONMENT, wait_until
from support.mirrors import Disguise, contents, enable_versions, put, restart, settle, start
from test_sites import promote_when_possible


class SlowClock(Disguise):
    """Its clock is ten minutes behind."""

    def answer(self, status, headers, body, is_cut=False):
        def earlier(date):
            return email.utils.format_datetime(email.utils.parsedate_to_datetime(date) - timedelta(minutes=10), usegmt=True)

        dated = [(name, earlier(value) if name.lower() in ("date", "last-modified") else value) for name, value in headers]
        super().answer(status, dated, body, is_cut)


def restore(cluster, path):
    run = rustfs_admin("metadata", "snapshot", "restore", "--path", path, "--yes", node=cluster.nodes[0])
    assert run.code == 0, run


@pytest.mark.parametrize("handler", [SlowClock, pytest.param(Disguise, marks=pytest.mark.long)])
def test_a_restore_or_a_new_cluster_destroys_nothing_at_the_target(own_cluster, make_copy, tmp_path, handler):
    copy = make_copy()
    copy.proxy.RequestHandlerClass = handler
    section = copy.section(copy_deletions=True)
    cluster, s3 = start(own_cluster, section)
    enable_versions(s3, "files")
    put(s3, {"kept": b"1", "changed": b"old", "deleted": b"back", "revived": b"first"}, Metadata={"era": "old"})
    s3.delete_object(Bucket="files", Key="revived")
    backups.create(cluster.nodes[0], tmp_path / "night.snap")
    newer = put(s3, {"kept": b"1", "changed": b"new", "later": b"later", "revived": b"second"}, Metadata={"era": "new"})
    s3.delete_object(Bucket="files", Key="deleted")
    copy.wait_for(newer)
    settle(cluster)

    restore(cluster, tmp_path / "night.snap")
    copy.wait_for(newer | {"deleted": b"back"})
    assert [each["key"] for each in settle(cluster)["skipped"]] == ["changed"]
    assert copy.objects() == newer | {"deleted": b"back"}
    assert copy.s3.head_object(Bucket=copy.name, Key="kept")["Metadata"] == {"era": "old"}
    wanted = newer | {"deleted": b"back"} | put(s3, {"changed": b"written again"})
    copy.wait_for(wanted)
    assert settle(cluster)["skipped"] == []

    cluster.close()
    cluster, s3 = start(own_cluster, section)
    wanted |= put(s3, {"first": b"of the new cluster"})
    copy.wait_for(wanted)
    settle(cluster)
    assert copy.objects() == wanted


def test_a_restore_is_noticed_although_nothing_was_written_since_the_last(own_cluster, make_copy, tmp_path):
    copy = make_copy()
    cluster, s3 = start(own_cluster)
    backups.create(cluster.nodes[0], tmp_path / "empty.snap")
    wanted = put(s3, {"k": b"only in the second backup"})
    backups.create(cluster.nodes[0], tmp_path / "full.snap")
    restore(cluster, tmp_path / "empty.snap")
    restart(cluster, copy.section())
    settle(cluster)
    restore(cluster, tmp_path / "full.snap")
    copy.wait_for(wanted)


def test_deleting_the_newest_version_does_not_roll_the_copy_back(own_cluster, make_copy):
    copy = make_copy()
    cluster, s3 = start(own_cluster, copy.section())
    enable_versions(s3, "files")
    copy.wait_for(put(s3, {"k": b"older"}))
    newest = s3.put_object(Bucket="files", Key="k", Body=b"newest")["VersionId"]
    copy.wait_for({"k": b"newest"})
    restart(cluster, cluster.extra)
    s3.delete_object(Bucket="files", Key="k", VersionId=newest)
    wanted = {"k": b"newest"} | put(s3, {"after": b"x"})
    copy.wait_for(wanted)
    restart(cluster, cluster.extra)
    assert [each["key"] for each in settle(cluster)["skipped"]] == ["k"]
    assert copy.objects() == wanted


def skipped(cluster):
    return [each["key"] for each in settle(cluster)["skipped"]]


def write_and_settle(cluster, s3, copy):
    """Returns the target's objects once the mirror has handled all earlier changes."""
    body = str(time.time()).encode()
    put(s3, {"last": body})
    wait_until(lambda: copy.objects().get("last") == body, 60, "the last write arrives")
    settle(cluster)
    return {key: body for key, body in copy.objects().items() if key != "last"}


def test_a_restore_ends_a_comparison(own_cluster, make_copy, tmp_path):
    copy = make_copy()
    cluster, s3 = start(own_cluster, copy.section())
    settle(cluster)
    put(s3, {"k": b"old"})
    backups.create(cluster.nodes[0], tmp_path / "night.snap")
    copy.wait_for(put(s3, {"k": b"newer"}))
    settle(cluster)
    with copy.proxy.fault("slow", method="GET", part="encoding-type", times=1) as slow:
        restart(cluster, cluster.extra)
        slow.wait()
        restore(cluster, tmp_path / "night.snap")
    assert write_and_settle(cluster, s3, copy) == {"k": b"newer"} and skipped(cluster) == ["k"]


@pytest.mark.parametrize("has_versions", [pytest.param(False, marks=pytest.mark.long), True])
def test_only_the_deletion_of_a_current_version_reaches_a_newer_object(own_cluster, make_copy, tmp_path, has_versions):
    copy = make_copy()
    if has_versions:
        enable_versions(copy.s3, copy.name)
    cluster, s3 = start(own_cluster, copy.section(copy_deletions=True))
    enable_versions(s3, "files")
    first = {key: s3.put_object(Bucket="files", Key=key, Body=b"first")["VersionId"] for key in ("changed", "revived")}
    copy.wait_for(put(s3, {"changed": b"second", "revived": b"second", "unwanted": b"second"}))
    s3.delete_object(Bucket="files", Key="revived")
    backups.create(cluster.nodes[0], tmp_path / "night.snap")
    copy.wait_for(put(s3, dict.fromkeys(("changed", "revived", "unwanted"), b"newer")))
    restore(cluster, tmp_path / "night.snap")
    wait_until(lambda: skipped(cluster) == ["changed", "unwanted"], 60, lambda: skipped(cluster))
    assert rustfs_admin("mirror", "compare", "away", node=cluster.nodes[0]).out.count("has a newer object") == 2

    for key, version in first.items():
        s3.delete_object(Bucket="files", Key=key, VersionId=version)
    s3.delete_object(Bucket="files", Key="unwanted")
    assert write_and_settle(cluster, s3, copy) == {"changed": b"newer", "revived": b"newer"}


@pytest.mark.long
@pytest.mark.parametrize("has_versions", [False, True])
def test_an_expiry_deletes_only_the_copy_of_what_has_expired(own_cluster, make_copy, tmp_path, has_versions):
    copy = make_copy()
    cluster, s3 = start(own_cluster, copy.section(copy_deletions=True) + "lifecycle: {day_seconds: 1}\n")
    if has_versions:
        enable_versions(s3, "files")
    wanted = put(s3, {"old/changed": b"old", "old/same": b"old"})
    backups.create(cluster.nodes[0], tmp_path / "night.snap")
    copy.wait_for(wanted | put(s3, {"old/changed": b"newer"}))
    restore(cluster, tmp_path / "night.snap")
    wait_until(lambda: skipped(cluster) == ["old/changed"], 60, lambda: skipped(cluster))
    put(s3, {"old/later": b"later"})
    rule = {"Status": "Enabled", "Filter": {"Prefix": "old/"}, "Expiration": {"Days": 1}}
    s3.put_bucket_lifecycle_configuration(Bucket="files", LifecycleConfiguration={"Rules": [rule]})
    wait_until(lambda: not contents(s3, "files"), 60, "all expire")
    assert write_and_settle(cluster, s3, copy) == {"old/changed": b"newer"}


@pytest.mark.long
def test_an_extraction_into_a_new_cluster_keeps_the_targets_newer_objects(own_cluster, make_copy, tmp_path, monkeypatch):
    monkeypatch.setitem(ENVIRONMENT, "RUSTFS_ADMIN_TOKEN", "the-token-of-the-mirrors-tests")
    copy, path = make_copy(), tmp_path / "night.snap"
    cluster, s3 = start(own_cluster, copy.section(copy_deletions=True))
    enable_versions(s3, "files")
    rule = {"Status": "Enabled", "Filter": {}, "Expiration": {"Days": 7}}
    s3.put_bucket_lifecycle_configuration(Bucket="files", LifecycleConfiguration={"Rules": [rule]})
    put(s3, {"changed": b"old", "revived": b"old"})
    s3.delete_object(Bucket="files", Key="revived")
    assert rustfs_admin("metadata", "snapshot", "create", "--path", path, node=cluster.nodes[0]).code == 0
    copy.wait_for(newer := put(s3, {"changed": b"newer", "revived": b"newer"}))
    cluster.close()
    # The target's times have whole seconds.
    time.sleep(2)

    cluster = own_cluster(1, extra=cluster.extra).start()
    options = "--from", path, "--bucket", "files", "--to-bucket", "files", "--all-versions", "--yes"
    # The mirror then handles a version's event when the delete marker is already above it.
    with copy.proxy.fault("down"):
        assert rustfs_admin("metadata", "snapshot", "extract", *options, node=cluster.nodes[0]).code == 0
    s3 = make_client(cluster.nodes[0])
    assert write_and_settle(cluster, s3, copy) == newer
    restart(cluster, cluster.extra)
    assert write_and_settle(cluster, s3, copy) == newer


@pytest.mark.long
def test_a_promotion_does_not_repeat_older_changes(own_sites, make_copy):
    copy = make_copy()
    cluster = own_sites({"east": 1}, standby={"west": 1}, extra=copy.section(copy_deletions=True)).start()
    old, new = cluster.nodes
    s3 = make_client(old)
    s3.create_bucket(Bucket="files")
    copy.wait_for(put(s3, {"revived": b"old"}))
    # The position is saved by then, and stays before the next changes while the target is down.
    time.sleep(4)
    with copy.proxy.fault("down"):
        put(s3, {"changed": b"old"})
        s3.delete_object(Bucket="files", Key="revived")
        cluster.wait_until_equal()
        new.kill()
    copy.wait_for(newer := put(s3, {"changed": b"newer", "revived": b"newer"}))
    old.kill()
    new.start()
    promote_when_possible(new, "2")
    assert write_and_settle(cluster, make_client(new), copy) == newer
