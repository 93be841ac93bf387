"""Backups and restores of states whose large bodies are in an outside store."""

import os
import shutil

import pytest
from support import backups
from support.admin import ask, rustfs_admin
from support.bodies import bodies, complete_upload, get, new_upload, put, put_part, wait_for_no_bodies
from support.cluster import wait_until
from support.outside import place, stores_section

SIZE = 300_000


@pytest.fixture
def make(own_cluster, outside):
    """Makes a cluster that collects after a second, and returns its first node. Without a count, that is a single node."""

    def make(count=None, store=outside):
        extra = stores_section(store.settings(keep_days=1)) + "lifecycle: {day_seconds: 1}\n"
        cluster = own_cluster(count or 1, extra=extra, storage={"cache_bytes": 0})
        if count is None:
            cluster.write_configuration(cluster.nodes[0], engine="local")
        return cluster.nodes[0]

    return make


def start(node):
    node.start().cluster.wait_until_ready()
    return node


def write(node, *paths):
    contents = {path: os.urandom(SIZE) for path in paths}
    for path, body in contents.items():
        assert put(node, path, body).status == 200
    return contents


def fill(node):
    for bucket in ("far", "near"):
        assert node.client().request("PUT", f"/{bucket}").status == 200
    place(node, "far", "far")
    return write(node, "/far/a", "/far/b", "/near/c")


def delete(node, *paths):
    for path in paths:
        assert node.client().request("DELETE", path).status == 204


def expect(node, contents):
    for path, body in contents.items():
        reply = get(node, path)
        assert reply.status == 200 and reply.body == body, (path, reply.status)


def collect(node, outside):
    """Returns when the collector has passed everything that was deleted before."""
    before = outside.copies()
    write(node, "/far/unclaimed")
    (unclaimed,) = outside.copies() - before
    delete(node, "/far/unclaimed")
    wait_until(lambda: unclaimed not in outside.copies(), 60, lambda: ask(node, "GET", "/stores"))


def claims(node):
    """The names of all claims except the cluster's own."""
    status, found = ask(node, "GET", "/claims")
    assert status == 200, found
    return {claim["name"] for claim in found["claims"]} - {f"cluster-{found['lineage']}"}


def snapshot(verb, node, path, *arguments):
    return rustfs_admin("metadata", "snapshot", verb, "--path", path, "--output", "json", *arguments, node=node)


def restore_into(node, path, *arguments):
    return backups.restore(path, node.data, "--config", node.configuration_path, *arguments)


def test_a_cluster_gets_everything_back_after_the_collector_has_run(make, outside, tmp_path):
    node = make(3)
    cluster = node.cluster.start()
    contents = fill(node)
    upload, part = new_upload(node, "/far/parts"), os.urandom(SIZE)
    tag = put_part(node, "/far/parts", upload, 1, part)
    path, claimed = tmp_path / "metadata.snap", outside.copies()
    claim = snapshot("create", node, path, "--without-data").document["claim"]
    report = backups.inspect(path)
    assert claims(node) == {claim} == {report["claim"]} and report["bodies"] == 1 and report["bytes"] < SIZE
    assert [(store["name"], store["bodies"], store["body_bytes"]) for store in report["outside_stores"]] == [("far", 3, 3 * SIZE)]

    delete(node, "/far/a", "/far/b")
    assert node.client().request("DELETE", "/far/parts", query=f"uploadId={upload}").status == 204
    # The file lacks this body, and from now on so do the nodes.
    place(node, "near", "far", move=True)
    wait_for_no_bodies(cluster.nodes)
    collect(node, outside)

    done = snapshot("restore", node, path, "--yes")
    assert done.code == 0, done
    assert ask(node, "GET", "/stores")[1]["lineage"] != report["lineage"]
    assert complete_upload(node, "/far/parts", upload, {1: tag}).status == 200
    # The restored state needs no backup to keep its bodies, and what only the replaced state had is deleted.
    assert snapshot("delete", node, path, "--yes").document["dropped_claim"] == claim and not path.exists()
    wait_until(lambda: outside.copies() == claimed, 60, lambda: ask(node, "GET", "/stores"))
    contents |= {"/far/parts": part} | write(node, "/far/new")
    for each in cluster.nodes:
        expect(each, contents)
    assert rustfs_admin("metadata", "verify", "--deep", node=node).code == 0


@pytest.mark.long
@pytest.mark.parametrize("is_claim_older", [True, False])
def test_a_self_contained_restore_during_an_outage_harms_no_claimed_backup(make, outside, tmp_path, is_claim_older):
    node = make(3)
    node.cluster.start()
    claimed, whole = tmp_path / "claimed.snap", tmp_path / "whole.snap"
    contents, saved = fill(node), {}
    for path in (claimed, whole) if is_claim_older else (whole, claimed):
        saved[path] = contents | write(node, f"/far/{path.stem}")
        backups.create(node, path, self_contained=path == whole)
        delete(node, f"/far/{path.stem}")
    with outside.proxy.fault("down"):
        done = snapshot("restore", node, whole, "--yes")
        assert done.code == 0, done
        expect(node, saved[whole])

    for bucket in ("far", "near"):
        place(node, bucket, "far", move=True)
    wait_for_no_bodies(node.cluster.nodes)
    delete(node, "/far/a")
    del saved[whole]["/far/a"]
    for _ in range(3):
        collect(node, outside)
    for each in node.cluster.nodes:
        expect(each, saved[whole])
    heir = make()
    done = restore_into(heir, claimed)
    assert done.returncode == 0 and "rescued" not in done.stdout, done
    expect(start(heir), saved[claimed])
    heir.kill()
    (claim,) = (name for name in claims(node) if name in done.stdout and name.startswith("cluster-"))
    wait_until(lambda: ask(node, "POST", "/claims/drop", {"name": claim})[0] == 200, 60, "the claim is dropped")

    done = snapshot("restore", node, claimed, "--yes")
    assert done.code == 0, done
    assert snapshot("delete", node, claimed, "--yes").code == 0
    wait_until(lambda: len(outside.copies()) == 3, 60, lambda: (outside.keys(), ask(node, "GET", "/claims")))
    expect(node, saved[claimed])
    assert rustfs_admin("metadata", "verify", "--deep", node=node).code == 0


@pytest.mark.long
def test_a_second_cluster_and_the_original_do_not_harm_each_other(make, outside, tmp_path):
    original = start(make())
    contents = fill(original)
    original.stop()
    path = tmp_path / "stopped.snap"
    command = ("snapshot", "create", "--path", path, "--with-data", "--config", original.configuration_path, "--data-dir")
    assert "is not the data directory" in backups.run(*command, tmp_path / "typo").stderr and not (tmp_path / "typo").exists()
    done = backups.run(*command, original.data)
    assert done.returncode == 0, done.stderr
    start(original)

    second = make(1)
    done = restore_into(second, path)
    assert done.returncode == 0, done.stderr
    assert snapshot("delete", original, path, "--yes").code == 0
    (claim,) = claims(original)
    assert claim in done.stdout
    delete(original, "/far/a")
    collect(original, outside)
    second.cluster.start()
    delete(second, "/far/b")
    collect(second, outside)
    expect(original, {"/far/b": contents.pop("/far/b")})

    # The second cluster's backup needs bodies of both lineages, and outlives that cluster.
    contents |= write(second, "/far/new")
    ids = [copy.split("/")[2].split("-")[1] for copy in outside.copies()]
    assert len(set(ids)) == 3
    backups.create(second, path)
    second.kill()
    wait_until(lambda: ask(original, "POST", "/claims/drop", {"name": claim})[0] == 200, 60, "the claim is dropped")
    collect(original, outside)
    third = make()
    assert restore_into(third, path).returncode == 0
    expect(start(third), contents)


@pytest.mark.long
def test_a_survivor_without_a_quorum_makes_backups_with_and_without_a_claim(make, tmp_path):
    survivor = make(2)
    survivor.cluster.start()
    contents = fill(survivor)
    survivor.cluster.nodes[1].kill()
    path = tmp_path / "survivor.snap"
    claim = backups.create(survivor, tmp_path / "claimed.snap", consistency="eventual")["claim"]
    assert "claim" not in backups.create(survivor, path, consistency="eventual", without_claim=True)
    heir = make()
    assert restore_into(heir, path).returncode == 0
    expect(start(heir), contents)
    assert claim in claims(heir)


@pytest.mark.long
def test_what_fails_says_why_and_leaves_no_claim(make, outside, make_outside, tmp_path):
    node = make(1)
    node.cluster.start()
    contents = fill(node)
    path, bare, failed = tmp_path / "whole.snap", tmp_path / "bare.snap", tmp_path / "failed.snap"
    kept = {backups.create(node, path)["claim"], backups.create(node, bare, with_data=False)["claim"]}
    with outside.proxy.fault("denied", method="PUT", part="backup-", after=1):
        assert "the claim could not be made" in snapshot("create", node, tmp_path / "refused.snap").err
    unclaimed = tmp_path / "unclaimed.snap"
    with outside.proxy.fault("down"):
        assert snapshot("create", node, unclaimed, "--with-data", "--without-claim").code == 0
    assert "claim     none" in backups.run("snapshot", "inspect", "--path", unclaimed).stdout
    (body,) = bodies(node).values()
    body.unlink()
    assert backups.ask(node, {"path": str(failed), "skip_lost": False})[0] == 200
    wait_until(lambda: "cannot be read" in backups.progress(node).get("error", ""), 60, lambda: backups.progress(node))
    delete(node, "/near/c")
    assert snapshot("restore", node, bare, "--yes").document["code"] == "BodiesMissing"

    assert "outside store far, which is not configured" in backups.restore(path, tmp_path / "data", "--skip-lost").stderr
    other = make_outside()
    stranger = make(store=other)
    assert "is not the one that holds" in restore_into(stranger, path).stderr and not other.keys()
    with other.proxy.fault("denied"):
        assert "the claim could not be made" in restore_into(stranger, path, "--skip-lost").stderr
    assert restore_into(stranger, path, "--skip-lost").stdout.count("lost      bucket far") == 2
    expect(start(stranger), {"/near/c": contents["/near/c"]})
    assert get(stranger, "/far/a").status == 404
    with outside.proxy.fault("denied", method="POST"):
        assert snapshot("delete", node, path, "--yes").code != 0 and path.exists()
    assert claims(node) == kept and not failed.exists()

    stale = shutil.copy(path, tmp_path / "stale.snap")
    for each in (path, bare):
        assert snapshot("delete", node, each, "--yes").code == 0
    delete(node, "/far/a")
    wait_until(lambda: len(outside.copies()) == 1, 60, "the deleted object is collected")
    assert snapshot("restore", node, stale, "--yes").document["code"] == "BodiesCollected"
    done = restore_into(make(), unclaimed)
    assert done.returncode == 65 and "(1 in all, 300000 bytes)" in done.stderr and "horizon has passed" in done.stderr
    assert claims(node) == set() and len(outside.copies()) == 1
    # No claim protects the other body, so the restore copies it, and the collector then deletes the original.
    originals = outside.copies()
    assert [lost["key"] for lost in snapshot("restore", node, stale, "--yes", "--skip-lost").document["lost"]] == ["a"]
    wait_until(lambda: not originals & outside.copies(), 60, lambda: ask(node, "GET", "/stores"))
    expect(node, {"/far/b": contents["/far/b"]})
    assert "dropped earlier" in snapshot("delete", node, stale, "--yes").err and not stale.exists()
