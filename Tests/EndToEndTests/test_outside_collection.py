"""The collector and the scrub against a real outside store. The claims of backups are in test_outside_backup.py."""

import os
import shutil
from concurrent.futures import ThreadPoolExecutor
from contextlib import nullcontext

import pytest
from support import backups
from support.admin import ask, rustfs_admin
from support.bodies import get, put
from support.cluster import wait_until
from support.outside import SEGMENT_BYTES, outside_metric, place, stores_section


@pytest.fixture
def start(own_cluster, outside):
    """Starts a cluster that collects after a second, and returns its first node."""

    def start(count=1, engine=None, extra=None):
        # After a timeout, single deletions would get past a fault that holds their batch.
        extra = extra or stores_section(outside.settings(keep_days=1, timeout_seconds=600)) + "lifecycle: {day_seconds: 1}\n"
        cluster = own_cluster(count, extra=extra, storage={"cache_bytes": 0})
        node = cluster.nodes[0]
        if engine:
            cluster.write_configuration(node, engine=engine)
            node.start().cluster.wait_until_ready()
        else:
            cluster.start()
        assert node.client().request("PUT", "/far").status == 200
        place(node, "far", "far")
        return node

    return start


def write(node, outside, key, size=200_000):
    """Returns the keys of the new segments."""
    before = set(outside.segments())
    assert put(node, f"/far/{key}", os.urandom(size)).status == 200
    return sorted(set(outside.segments()) - before)


def stores(node):
    status, document = ask(node, "GET", "/stores")
    assert status == 200, document
    return document


def wait_for_problem(node, text, field="collector_problem"):
    wait_until(lambda: text in stores(node)["stores"][0].get(field, ""), 60, lambda: stores(node))


def wait_for_rounds(outside, count):
    seen = set(outside.keys("/horizon/"))
    goal = len(seen) + count
    wait_until(lambda: seen.update(outside.keys("/horizon/")) or len(seen) >= goal, 60, "more rounds")


def test_the_collector_waits_for_a_member_that_is_down(start, outside):
    cluster = start(3).cluster
    leader = cluster.wait_for_leader()
    kept, deleted = write(leader, outside, "kept"), write(leader, outside, "deleted")
    absent = next(node for node in cluster.nodes if node is not leader)
    absent.kill()
    assert leader.client().request("DELETE", "/far/deleted").status == 204
    wait_for_rounds(outside, 3)
    assert set(outside.segments()) == {*kept, *deleted}
    absent.start()
    wait_until(lambda: stores(leader)["stores"][0]["released"]["copies"] == 0, 60, lambda: stores(leader))
    assert list(outside.segments()) == kept


@pytest.mark.long
def test_a_full_store_is_rid_of_what_needs_no_new_horizon(start, outside, tmp_path):
    node, segments, claims = start(engine="local"), {}, {}
    for key in ("claimed", "dropped"):
        segments[key] = write(node, outside, key)
        claims[key] = backups.create(node, tmp_path / f"{key}.snap", with_data=False)
        assert node.client().request("DELETE", f"/far/{key}").status == 204
    wait_until(lambda: any(int(key.split("-")[1], 16) > claims["dropped"]["index"] for key in outside.keys("/horizon/")), 60, "a horizon")
    late = write(node, outside, "late")

    with outside.proxy.fault("full", part="/horizon/") as fault:
        fault.wait()
        assert node.client().request("DELETE", "/far/late").status == 204
        # The writer fails to delete its first segment.
        with outside.proxy.fault("denied", "POST", content=b"/bodies/") as deletion, outside.proxy.fault("full", part="/00000001"):
            assert put(node, "/far/unnamed", bytes(SEGMENT_BYTES + 1)).status == 503
            deletion.wait()
        assert ask(node, "POST", "/claims/drop", {"name": claims["dropped"]["claim"]})[0] == 200
        wait_until(lambda: stores(node)["stores"][0]["released"]["copies"] <= 2, 30, lambda: stores(node))
        assert set(outside.segments()) == {*segments["claimed"], *late}
        wait_until(lambda: "raise its quota" in stores(node)["stores"][0].get("collector_problem", ""), 30, lambda: stores(node))
    wait_until(lambda: list(outside.segments()) == segments["claimed"], 60, lambda: stores(node))


def test_the_scrub_names_what_is_wrong_and_deletes_nothing(start, outside):
    node = start(engine="local")
    (whole,), (flipped,), (short,) = (write(node, outside, key) for key in ("whole", "flipped", "short"))
    _, tail = write(node, outside, "long", SEGMENT_BYTES + 1)
    status, report = ask(node, "POST", "/stores/far/scrub", {})
    assert (status, report["copies"], report["findings"]) == (200, 4, [])

    stray = whole[:-1] + "1"
    outside.put(stray, b"stray")
    outside.flip(flipped)
    outside.put(short, b"short")
    outside.delete(tail)
    before = outside.segments()
    done = rustfs_admin("store", "scrub", "far", "--output", "json", node=node)
    assert done.code == 1, done
    assert {(each["kind"], each["key"], each.get("object")) for each in done.document["findings"]} == {
        ("stray", stray, None), ("damaged", flipped, "far/flipped"), ("damaged", short, "far/short"), ("missing", tail, "far/long")}
    assert outside.segments() == before
    with outside.proxy.fault("denied", method="GET", part=whole):
        assert ask(node, "POST", "/stores/far/scrub", {})[0] == 503


def test_wrong_listings_do_not_cost_a_backup_its_bodies(start, outside, tmp_path):
    node = start(engine="local")
    segments = write(node, outside, "claimed")
    wait_for_rounds(outside, 1)
    with outside.proxy.fault("stale", part="claims") as fault:
        fault.wait()
        wait_for_problem(node, "/horizon/")
    claim = backups.create(node, tmp_path / "file.snap", with_data=False)["claim"]
    assert node.client().request("DELETE", "/far/claimed").status == 204
    wait_until(lambda: stores(node)["stores"][0]["claimed"]["copies"] == 1, 60, lambda: stores(node))
    node.stop()
    with outside.proxy.fault("short", omit=claim):
        node.start().cluster.wait_until_ready()
        wait_for_problem(node, claim)
    assert list(outside.segments()) == segments


@pytest.mark.long
def test_a_restore_does_not_rely_on_a_dropped_claim_that_is_still_listed(start, outside, tmp_path):
    node, path = start(), tmp_path / "file.snap"
    segments = write(node, outside, "wanted")
    content = node.client().request("GET", "/far/wanted").body
    claim = backups.create(node, path, with_data=False)["claim"]
    keys = outside.keys(claim)
    assert node.client().request("DELETE", "/far/wanted").status == 204
    wait_until(lambda: stores(node)["stores"][0]["claimed"]["copies"] == 1, 60, lambda: stores(node))
    with outside.proxy.fault("slow", content=b"/bodies/") as deletion:
        assert rustfs_admin("store", "drop-claim", claim, "--yes", node=node).code == 0
        deletion.wait()
        with outside.proxy.fault("revived", revive=keys):
            done = rustfs_admin("metadata", "snapshot", "restore", "--path", str(path), "--yes", node=node)
            assert done.code == 0, done
    wait_until(lambda: set(segments).isdisjoint(outside.segments()), 60, outside.segments)
    answer = node.client().request("GET", "/far/wanted")
    assert answer.status == 200 and answer.body == content


def test_the_scrub_covers_backups_and_doubts_wrong_answers(start, outside, tmp_path):
    node = start(engine="local")
    write(node, outside, "live")
    (segment,) = write(node, outside, "claimed")
    claim = backups.create(node, tmp_path / "file.snap", with_data=False)["claim"]
    assert node.client().request("DELETE", "/far/claimed").status == 204
    for kind, part, times in (("empty", "bodies", None), ("short", "bodies", None), ("missing", segment, 1), ("missing", "/stores/", 1)):
        with outside.proxy.fault(kind, part=part, times=times) as fault:
            status, report = ask(node, "POST", "/stores/far/scrub", {})
        assert fault.hits and (status, report["copies"], report["findings"]) == (200, 2, [])
    outside.delete(segment)
    assert ask(node, "POST", "/stores/far/scrub", {})[1]["findings"] == [{"kind": "missing", "key": segment, "claim": claim}]
    assert ask(node, "POST", "/claims/drop", {"name": claim})[0] == 200
    assert ask(node, "POST", "/stores/far/scrub", {})[1]["findings"] == []


@pytest.mark.long
def test_most_of_a_store_is_deleted_only_after_a_confirmation(start, outside):
    node, lineage = start(engine="local"), "a" * 32
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(lambda body: outside.put(f"{lineage}/bodies/{0:016}-{body:032}-{1:016}/{0:08}", b""), range(1000)))
    assert rustfs_admin("store", "adopt", lineage, "--yes", node=node).code == 0
    wait_for_problem(node, "store confirm-deletion far")
    assert outside_metric(node, "unconfirmed_deletions") == len(outside.segments()) == 1000
    assert rustfs_admin("store", "confirm-deletion", "far", "--yes", node=node).code == 0
    wait_until(lambda: outside_metric(node, "unconfirmed_deletions") == 0, 120, lambda: stores(node))
    assert not outside.segments()


@pytest.mark.long
def test_only_one_of_two_copies_of_a_bucket_takes_uploads(start, outside, tmp_path):
    cluster = start(3, extra=stores_section(outside.settings(prefix="old"))).cluster
    leader = cluster.wait_for_leader()
    moved = next(node for node in cluster.nodes if node is not leader)

    def copy(source, target):
        for key in outside.keys(source):
            # An earlier stamp may be deleted meanwhile.
            outside.put(key.replace(source, target, 1), b"" if "/stamps/" in key else outside.get(key))

    def point(node, prefix):
        node.stop()
        cluster.extra = stores_section(outside.settings(prefix=prefix))
        cluster.write_configuration(node)
        node.start().cluster.wait_until_ready()

    def upload(node):
        return put(node, "/far/key", bytes(200_000)).status

    wait_until(lambda: outside.keys("/stamps/"), 60, "the first stamp")
    assert [upload(node) for node in cluster.nodes] == [200] * 3
    copy("old/", "new/")
    point(moved, "new")
    assert (upload(moved), upload(leader), get(moved, "/far/key").status) == (503, 200, 503)
    wait_for_problem(moved, "outdated copy", "problem")
    assert "outdated copy" in rustfs_admin("metadata", "snapshot", "create", "--path", str(tmp_path / "file.snap"), node=moved).err

    assert rustfs_admin("store", "confirm-bucket", "far", "--yes", node=moved).code == 0
    assert (upload(moved), upload(leader)) == (200, 503)
    point(moved, "old")
    assert upload(moved) == 503
    copy("new/", "old/")
    assert (get(leader, "/far/key").status, upload(moved), upload(leader)) == (200, 200, 200)


@pytest.mark.long
def test_a_stamped_single_node_uploads_as_a_cluster_of_an_older_version(start, outside):
    node = start(engine="local")
    wait_until(lambda: len(outside.keys("stamps/")) > 1, 60, "a stamp is logged")
    node.stop()
    node.cluster.replication["cluster_version_max"] = 14
    node.cluster.write_configuration(node)
    node.start().cluster.wait_until_ready()
    wait_until(lambda: put(node, "/far/key", bytes(200_000)).status == 200, 30, node.log)


def test_a_backup_that_is_newer_than_the_confirmed_copy_is_claimed_and_scrubbed(start, outside, tmp_path):
    node = start(engine="local", extra=stores_section(outside.settings()))
    (segment,) = write(node, outside, "claimed")
    wait_until(lambda: outside.keys("/horizon/") and outside.keys("stamps/"), 60, "the first round and stamp")
    claim = backups.create(node, tmp_path / "file.snap", with_data=False)["claim"]
    assert node.client().request("DELETE", "/far/claimed").status == 204

    def confirm_an_older_copy():
        for key in [segment, *outside.keys(claim), *outside.keys("stamps/")]:
            outside.delete(key)
        return ask(node, "POST", "/stores/far/confirm-bucket", {})[0] == 200 and outside.keys(claim)

    wait_until(confirm_an_older_copy, 30, "the claim is put back")
    assert ask(node, "POST", "/stores/far/scrub", {})[1]["findings"] == [{"kind": "missing", "key": segment, "claim": claim}]


@pytest.mark.long
def test_segments_that_return_after_a_restore_gave_them_up_are_kept(start, outside, tmp_path):
    node, path = start(), tmp_path / "file.snap"
    (segment,) = write(node, outside, "hidden")
    body = get(node, "/far/hidden").body
    assert ask(node, "POST", "/claims/drop", {"name": backups.create(node, path)["claim"]})[0] == 200
    restore = ("metadata", "snapshot", "restore", "--yes", "--path", path, "--output", "json")
    with outside.proxy.fault("missing", part=segment), outside.proxy.fault("short", omit=segment):
        done = rustfs_admin(*restore, "--skip-lost", node=node).document
    assert [lost["key"] for lost in done["lost"]] == ["hidden"]
    wait_for_rounds(outside, 6)
    assert segment in outside.segments()
    assert rustfs_admin(*restore, node=node).code == 0
    assert get(node, "/far/hidden").body == body

    assert node.client().request("DELETE", "/far/hidden").status == 204
    assert ask(node, "POST", "/claims/drop", {"name": done["loss_claim"]})[0] == 200
    wait_until(lambda: not outside.segments(), 60, lambda: stores(node))


@pytest.mark.long
def test_late_segments_and_the_remains_of_a_check_do_not_stay(start, outside):
    node = start(engine="local")
    kept, (late,) = write(node, outside, "kept"), write(node, outside, "late")
    assert node.client().request("DELETE", "/far/late").status == 204
    wait_until(lambda: list(outside.segments()) == kept, 60, "the copy is collected")
    outside.put("check/trial-1-ab/b/1", b"left")
    wait_until(lambda: not outside.keys("check/"), 20, "the check's object is collected")

    outside.put(late, b"late")
    assert rustfs_admin("store", "sweep", "far", node=node).code == 64
    assert late in outside.segments()
    assert rustfs_admin("store", "sweep", "far", "--yes", node=node).code == 0
    assert list(outside.segments()) == kept


@pytest.mark.long
def test_a_lineage_is_adopted_only_after_its_owner_is_gone(start, outside):
    heir, other = start(engine="local"), start(engine="local")
    kept, lineage = write(heir, outside, "kept"), stores(other)["lineage"]
    (left,) = write(other, outside, "left")
    wait_until(lambda: outside.keys(f"{lineage}/horizon/"), 60, "the first round")
    own = stores(heir)["lineage"]
    for refused, reason in ((lineage, f"claimed by cluster-{lineage}"), (own, "already owns"), ("0" * 32, "No outside store")):
        assert reason in rustfs_admin("store", "adopt", refused, "--yes", node=heir).err
    assert "own claim" in rustfs_admin("store", "drop-claim", f"cluster-{own}", "--yes", node=heir).err

    other.kill()
    outside.put(f"{lineage}/running/{0:016x}", b"")
    wait_until(lambda: ask(heir, "POST", "/claims/drop", {"name": f"cluster-{lineage}"})[0] == 200, 60, "the claim is dropped")
    assert "abandoned" in rustfs_admin("store", "claims", node=heir).out
    assert rustfs_admin("store", "adopt", lineage, "--yes", node=heir).code == 0
    wait_until(lambda: list(outside.keys(lineage)) == [f"{lineage}/horizon/ended-{own}"], 60, lambda: outside.keys(lineage))
    assert list(outside.segments()) == kept

    outside.put(left, b"late")
    wait_until(lambda: "abandoned" in rustfs_admin("store", "claims", node=heir).out, 20, "the late segment is noticed")
    assert rustfs_admin("store", "adopt", lineage, "--yes", node=heir).code == 0
    wait_until(lambda: list(outside.segments()) == kept, 60, "the second sweep")


@pytest.mark.long
@pytest.mark.parametrize("cause", ["slow", *(pytest.param(cause, marks=pytest.mark.long) for cause in ("stopped", "failing"))])
def test_the_claim_of_a_running_cluster_is_not_dropped_when_it_has_no_rounds(start, outside, cause):
    # Three hours last twelve seconds for the heir, so that a busy machine may delay a key.
    heir = start(engine="local", extra=stores_section(outside.settings(keep_days=1)) + "lifecycle: {day_seconds: 96}\n")
    other = start(engine="local")
    write(heir, outside, "kept")
    write(other, outside, "left")
    lineage = stores(other)["lineage"]
    wait_until(lambda: outside.keys(f"{lineage}/horizon/"), 60, "the first round")

    def times(folder):
        return [int(key[-16:], 16) / 1000 for key in outside.keys(f"{lineage}/{folder}")]

    if cause == "stopped":
        outside.put(f"{lineage}/horizon/conflict", b"")
        fault = nullcontext()
    else:
        fault = outside.proxy.fault("denied" if cause == "failing" else "slow", "PUT", part=f"{lineage}/horizon/")
    with fault:
        wait_until(lambda: max(times("running/"), default=0) > max(times("horizon/0")) + 12, 60, lambda: outside.keys(lineage))
        status, answer = ask(heir, "POST", "/claims/drop", {"name": f"cluster-{lineage}"})
        assert status != 200 and "was running" in str(answer), answer


@pytest.mark.long
def test_a_full_store_does_not_make_a_running_cluster_look_gone(start, outside):
    nodes = [start(engine="local") for _ in range(2)]
    for node in nodes:
        write(node, outside, "key")
    claim = "cluster-" + stores(nodes[1])["lineage"]
    wait_until(lambda: outside.keys(claim), 60, "the owner's claim")

    def refusal():
        status, answer = ask(nodes[0], "POST", "/claims/drop", {"name": claim})
        assert status != 200
        return str(answer)

    with outside.proxy.fault("full"):
        wait_until(lambda: "a full store hides a running cluster" in refusal(), 60, refusal)
        nodes[1].kill()
    wait_until(lambda: ask(nodes[0], "POST", "/claims/drop", {"name": claim})[0] == 200, 60, "the claim is dropped")


@pytest.mark.long
def test_a_directory_that_was_rolled_back_deletes_nothing_until_it_has_a_new_lineage(start, outside, tmp_path):
    node = start(engine="local")
    kept, lineage = write(node, outside, "kept"), stores(node)["lineage"]
    node.stop()
    shutil.copytree(node.data, tmp_path / "earlier")
    node.start().cluster.wait_until_ready()
    lost = write(node, outside, "lost")
    wait_for_rounds(outside, 1)
    node.stop()
    shutil.rmtree(node.data)
    shutil.move(tmp_path / "earlier", node.data)
    node.start().cluster.wait_until_ready()

    wait_until(lambda: "rolled back" in stores(node)["stores"][0].get("collector_problem", ""), 60, lambda: stores(node))
    assert "rolled back" in rustfs_admin("store", "sweep", "far", "--yes", node=node).err
    assert [each["key"] for each in ask(node, "POST", "/stores/far/scrub", {})[1]["findings"]] == lost
    assert rustfs_admin("store", "adopt", lineage, "--yes", node=node).code == 0
    kept += write(node, outside, "new")
    wait_until(lambda: ask(node, "POST", "/claims/drop", {"name": f"cluster-{lineage}"})[0] == 200, 60, "the claim is dropped")
    wait_until(lambda: set(outside.segments()) == set(kept), 60, lambda: stores(node))
    assert get(node, "/far/kept").status == 200 and "collector_problem" not in stores(node)["stores"][0]
