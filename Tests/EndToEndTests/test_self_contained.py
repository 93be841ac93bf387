"""Self-contained and differential backups outlive their outside store, and leave no claim in it."""

import os
import subprocess

import pytest
from support import backups
from support.admin import ADMIN_BINARY, rustfs_admin
from support.bodies import get, put, wait_for_no_bodies
from support.clients import make_client
from support.cluster import ENVIRONMENT, wait_until
from support.keys import Objects
from support.outside import place, stores_section

SIZE = 300_000
TOKEN = "the-token-of-these-tests"


@pytest.fixture
def make(own_cluster, outside, monkeypatch):
    """Makes clusters that share a master key, and collect after a second."""
    monkeypatch.setitem(ENVIRONMENT, "RUSTFS_ADMIN_TOKEN", TOKEN)
    extra = stores_section(outside.settings(keep_days=1)) + "lifecycle: {day_seconds: 1}\n"
    return lambda count: own_cluster(
        count, extra=extra, storage={"cache_bytes": 0}, security={"secret": "ab" * 32})


def snapshot(node, *arguments):
    done = rustfs_admin("metadata", "snapshot", *arguments, node=node)
    assert done.code == 0, done
    return done.out + done.err


def test_a_pair_restores_encrypted_and_locked_objects_with_and_without_the_store(make, outside, tmp_path):
    cluster = make(3).start()
    node, full, diff = cluster.nodes[0], tmp_path / "full.snap", tmp_path / "diff.snap"
    objects, held = Objects(node), {"Bucket": "locked", "Key": "held"}
    objects.s3.create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True)
    place(node, None, "far")
    objects.put("kept", size=9 << 20)
    objects.put("replaced", size=SIZE)
    snapshot(node, "create", "--to", full, "--self-contained")
    objects.put("replaced", size=SIZE)
    objects.s3.put_object(**held, Body=(body := os.urandom(SIZE)), ObjectLockLegalHoldStatus="ON")
    snapshot(cluster.nodes[1], "create", "--to", diff, "--base", full)
    report = backups.inspect(diff)
    assert report["self_contained"] and report["bodies_in_file"] == 2 and not outside.keys("backup-")

    def check(nodes):
        for each in nodes:
            objects.check(each)
            found = make_client(each).get_object(**held)
            assert found["Body"].read() == body and found["ObjectLockLegalHoldStatus"] == "ON"
        assert rustfs_admin("metadata", "verify", "--deep", node=nodes[0]).code == 0

    for path, words in ((full, "locked version"), (diff, "Pass --base")):
        assert words in rustfs_admin("metadata", "snapshot", "restore", "--yes", "--path", path, node=node).err
    restore = ("restore", "--yes", "--path", diff, "--base", full)
    before = outside.copies()
    assert "move back to far" in snapshot(node, *restore)
    wait_until(lambda: len(now := outside.copies()) == 3 and not now & before, 60, "new copies replace the old ones")
    wait_for_no_bodies(cluster.nodes)
    check(cluster.nodes)

    for key in outside.keys():  # noqa: SIM118
        outside.delete(key)
    assert rustfs_admin("store", "claims", node=node).code == 69
    assert "local now" in snapshot(node, *restore)
    assert rustfs_admin("store", "claims", node=node).code == 0
    assert "NoSuchClaim" in rustfs_admin("store", "drop-claim", "backup-old", "--yes", node=node).err
    check(cluster.nodes)
    assert put(node, "/secrets/new", body).status == 200
    for each in cluster.nodes:
        each.kill()

    new = make(1).nodes[0]
    done = backups.restore(diff, new.data, "--base", full, "--config", new.configuration_path)
    assert done.returncode == 0, done.stderr
    new.cluster.start()
    place(new, "secrets", "far", move=True)
    assert len(outside.copies()) == 2
    check([new])


@pytest.mark.long
def test_the_claim_holds_off_the_collector_and_does_not_outlast_a_crash(make, outside, tmp_path):
    cluster = make(1).start()
    node, path = cluster.nodes[0], tmp_path / "file.snap"
    assert node.client().request("PUT", "/far").status == 200
    place(node, "far", "far")
    # The first body fills all buffers, so the second one, which is too large to be read ahead, waits for the pipe.
    assert put(node, "/far/first", bytes(48 << 20)).status == put(node, "/far/second", body := os.urandom(3 << 20)).status == 200

    def begin():
        command = [ADMIN_BINARY, "metadata", "snapshot", "create", "--to", "-", "--self-contained", "--rate-mib", "1000"]
        command += ["--endpoint", f"http://127.0.0.1:{node.admin_port}"]
        return subprocess.Popen(command, env=ENVIRONMENT, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE)

    with begin() as crashed:
        assert crashed.stdout.peek()
        node.kill()
        path.write_bytes(crashed.stdout.read())
    assert crashed.returncode != 0 and "truncated" in backups.run("snapshot", "inspect", "--path", path).stderr
    assert outside.keys("-running-1")
    cluster.start()

    with begin() as backup:
        assert backup.stdout.peek()
        claimed = outside.copies()
        assert put(node, "/far/later", body).status == 200
        (later,) = outside.copies() - claimed
        for key in ("second", "later"):
            assert node.client().request("DELETE", f"/far/{key}").status == 204
        wait_until(lambda: later not in outside.copies(), 60, "the collector has passed")
        assert outside.copies() == claimed
        path.write_bytes(backup.stdout.read())
    assert backup.returncode == 0 and not outside.keys("backup-")
    wait_until(lambda: len(outside.copies()) == 1, 60, "the deleted body is collected")

    new = make(1).nodes[0]
    assert backups.restore(path, new.data).returncode == 0
    assert get(new.cluster.start().nodes[0], "/far/second").body == body
