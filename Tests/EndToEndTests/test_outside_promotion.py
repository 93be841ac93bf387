"""A promoted cluster keeps its outside bodies, whatever the old one does."""

import contextlib
from concurrent.futures import ThreadPoolExecutor

import pytest
from support import backups
from support.admin import ask, rustfs_admin
from support.cluster import wait_until
from support.outside import place, stores_section
from test_outside_collection import stores, wait_for_problem, write
from test_sites import eventually, promote, promote_when_possible, reinstate, request, succeeds


@pytest.fixture
def start(own_sites, outside):
    """Starts a voter, and a learner in the given site, which collect after a second."""

    def start(site):
        extra = stores_section(outside.settings(keep_days=1, timeout_seconds=600)) + "lifecycle: {day_seconds: 1}\n"
        cluster = own_sites({"default" if site == "default" else "east": 1}, standby={site: 1}, extra=extra, storage={"cache_bytes": 0}).start()
        old, new = cluster.nodes
        assert request(old, "PUT", "/far").status == 200
        place(old, "far", "far")
        return cluster, old, new

    return start


def remove_and_collect(old, outside):
    old.cluster.wait_until_ready(nodes=[old.start()])
    old.cluster.run("metadata", "remove-node", "--id", 2, "--yes", node=old)
    later = write(old, outside, "later")
    for key in ("shared", "later"):
        assert request(old, "DELETE", f"/far/{key}").status == 204
    wait_until(lambda: set(later).isdisjoint(outside.segments()), 60, lambda: stores(old))


def test_a_promotion_of_a_node_without_a_site_claims_its_bodies_first(start, outside):
    cluster, old, new = start("default")
    write(old, outside, "shared")
    wait_until(lambda: request(new, "HEAD", "/far/shared").status == 200, 60, new.log)
    lineage = stores(old)["lineage"]
    old.stop()
    eventually(lambda: promote(new, "2"))
    before = set(outside.keys("/claims/"))
    with outside.proxy.fault("denied", "PUT", part=".accepted"):
        assert "--without-claim" in promote(new, "2", "--accept-loss").err
    assert set(outside.keys("/claims/")) == before
    # Only the claim gets through, so the old cluster never hears of the promotion.
    with outside.proxy.fault("denied", "PUT") as fault:
        fault.takes = lambda request, _: request.method == "PUT" and f"/{lineage}/" not in request.target
        promote_when_possible(new, "2")
        new.stop()

    remove_and_collect(old, outside)
    cluster.wait_until_ready(nodes=[new.start()])
    assert request(new, "GET", "/far/shared").status == 200


def leave_uncommitted_entries(leader):
    def attempt(number):
        with contextlib.suppress(OSError), contextlib.closing(leader.client(timeout=2)) as client:
            client.request("PUT", f"/far/unanswered-{number}", body=b"")

    for node in leader.cluster.nodes:
        if node is not leader:
            node.kill()
    with ThreadPoolExecutor(200) as pool:
        list(pool.map(attempt, range(200)))
    leader.kill()


def diverge(own_cluster, outside):
    """The old nodes delete "shared" at an index where the new one has another entry. Only the old ones are running."""
    extra = stores_section(outside.settings(keep_days=1, timeout_seconds=600)) + "lifecycle: {day_seconds: 10}\n"
    cluster = own_cluster(3, extra=extra, storage={"cache_bytes": 0}, raft={"election_timeout_ms": 3000}).start()
    new = cluster.wait_for_leader()
    old = [node for node in cluster.nodes if node is not new]
    assert request(new, "PUT", "/far").status == 200
    place(new, "far", "far")
    write(new, outside, "kept")
    shared = write(new, outside, "shared")
    leave_uncommitted_entries(new)
    cluster.wait_until_ready(nodes=[node.start() for node in old])
    assert request(old[0], "DELETE", "/far/shared").status == 204
    return cluster, old, new, shared


@pytest.mark.long
@pytest.mark.parametrize(("keeper", "stays_shorter"), [("renewal", False), ("backup", False), ("backup", True)])
def test_the_old_cluster_spares_a_body_that_it_released_within_the_promoted_tail(own_cluster, outside, tmp_path, keeper, stays_shorter):
    cluster, old, new, shared = diverge(own_cluster, outside)
    released = old[0].status()["applied_index"]
    # A claim on the tail's end alone would lose the body in a longer log, and stop the collector in a shorter one.
    for number in range(0 if stays_shorter else 300):
        assert request(old[0], "PUT", f"/far/filler-{number}").status == 200
    for node in old:
        node.stop()

    with outside.proxy.fault("denied", "PUT", part="superseded/"):
        promote_when_possible(new.start(), str(new.number))
        name = "cluster-" + stores(new)["lineage"]
        claim = [key for key in outside.keys(name) if f"{name[8:]}/claims/" not in key]
        assert int(claim[-1].rpartition("/")[2][:16], 16) >= released
        if keeper == "backup":
            backups.create(new, tmp_path / "file.snap", with_data=False)
            new.stop()
        for key in claim:
            outside.delete(key)
        if keeper == "renewal":
            wait_until(lambda: outside.keys(name + ".accepted"), 60, lambda: stores(new))
            new.stop()

    cluster.wait_until_ready(nodes=[node.start() for node in old])
    eventually(lambda: rustfs_admin("metadata", "remove-node", "--id", str(new.number), "--yes", node=old[0]))

    def figures():
        return [stores(node)["stores"][0] for node in old]

    wait_until(lambda: any(store["released"] == store["claimed"] for store in figures()), 60, figures)
    assert set(shared) <= set(outside.segments())


def promote_and_lose_the_claim(old, new, outside):
    """Returns the new lineage and the content of "shared". Only the old nodes are running then, and they are free to delete."""
    for node in old:
        node.stop()
    with outside.proxy.fault("denied", "PUT", part="superseded/"):
        promote_when_possible(new.start(), str(new.number))
        lineage, content = stores(new)["lineage"], request(new, "GET", "/far/shared").body
        new.stop()
    for key in outside.keys(f"cluster-{lineage}"):
        outside.delete(key)
    new.cluster.wait_until_ready(nodes=[node.start() for node in old])
    eventually(lambda: rustfs_admin("metadata", "remove-node", "--id", str(new.number), "--yes", node=old[0]))
    return lineage, content


@pytest.mark.long
@pytest.mark.parametrize("adopts", [False, True])
def test_a_restore_saves_a_body_that_the_old_cluster_is_deleting_within_the_tail(own_cluster, outside, tmp_path, adopts):
    cluster, old, new, shared = diverge(own_cluster, outside)
    with outside.proxy.fault("slow", "POST", content=shared[0].encode()) as deletion:
        lineage, content = promote_and_lose_the_claim(old, new, outside)
        deletion.wait()
        for node in old:
            node.kill()
        cluster.wait_until_ready(nodes=[new.start()])
        if adopts:
            outside.put(f"{lineage}/horizon/conflict", b"")
            wait_for_problem(new, "cloned")
            succeeds(rustfs_admin("store", "adopt", lineage, "--yes", node=new))
        path = tmp_path / "file.snap"
        backups.create(new, path)
        succeeds(rustfs_admin("metadata", "snapshot", "restore", "--path", str(path), "--yes", node=new))

    wait_until(lambda: set(shared).isdisjoint(outside.segments()), 60, "the deletion arrives")
    answer = request(new, "GET", "/far/shared")
    assert answer.status == 200 and answer.body == content


@pytest.mark.long
def test_a_restore_copies_the_bodies_once_the_old_cluster_has_deleted_within_the_tail(own_cluster, outside, tmp_path):
    cluster, old, new, shared = diverge(own_cluster, outside)
    promote_and_lose_the_claim(old, new, outside)
    wait_until(lambda: set(shared).isdisjoint(outside.segments()), 60, lambda: stores(old[0]))
    for node in old:
        node.stop()

    cluster.wait_until_ready(nodes=[new.start()])
    content, inherited, path = request(new, "GET", "/far/kept").body, outside.copies(), tmp_path / "file.snap"
    assert request(new, "DELETE", "/far/shared").status == 204
    backups.create(new, path)
    succeeds(rustfs_admin("metadata", "snapshot", "restore", "--path", str(path), "--yes", node=new))
    assert len(outside.copies() - inherited) == 1
    answer = request(new, "GET", "/far/kept")
    assert answer.status == 200 and answer.body == content
    backups.create(new, tmp_path / "next.snap")


@pytest.mark.long
def test_a_node_whose_bodies_were_deleted_after_its_removal_is_promoted_only_without_a_claim(start, outside):
    _, old, new = start("default")
    write(old, outside, "shared")
    wait_until(lambda: request(new, "HEAD", "/far/shared").status == 200, 60, new.log)
    new.stop()
    old.stop()
    remove_and_collect(old, outside)
    wait_until(lambda: not outside.segments(), 60, lambda: stores(old))
    old.stop()
    new.start()
    eventually(lambda: promote(new, "2"))
    assert "may have deleted bodies" in promote(new, "2", "--accept-loss").err
    succeeds(promote(new, "2", "--accept-loss", "--without-claim"))


@pytest.mark.long
def test_a_promoted_site_that_was_removed_before_anyone_heard_of_it_keeps_its_bodies(start, outside):
    cluster, old, new = start("west")
    shared = write(old, outside, "shared")
    wait_until(lambda: request(new, "HEAD", "/far/shared").status == 200, 60, new.log)
    old.stop()
    with outside.proxy.fault("denied", "PUT"):
        promote_when_possible(new, "2")
        new.stop()

    remove_and_collect(old, outside)
    assert set(shared) <= set(outside.segments())
    wait_for_problem(old, "the claim abandoned-", "collector_waiting")

    cluster.wait_until_ready(nodes=[new.start()])
    assert request(new, "GET", "/far/shared").status == 200


@pytest.mark.long
def test_a_reinstated_cluster_keeps_the_bodies_of_one_that_could_not_claim_them(start, outside):
    cluster, old, new = start("west")
    shared = write(old, outside, "early") + write(old, outside, "live")
    wait_until(lambda: request(new, "HEAD", "/far/live").status == 200, 60, new.log)
    first = old.status()["cluster_id"]
    new.stop()
    assert request(old, "DELETE", "/far/early").status == 204
    old.stop()
    with outside.proxy.fault("denied", "PUT", part="/claims/"):
        promote_when_possible(new.start(), "2")
        second = new.status()["cluster_id"]
        new.kill()

    succeeds(reinstate(old, second))
    cluster.wait_until_ready(nodes=[old.start()])
    wait_until(lambda: (old.status() or {}).get("epoch"), 60, old.status)
    name = "abandoned-" + ask(old, "GET", "/claims")[1]["lineage"]
    assert name in cluster.run("store", "claims", node=old)
    cluster.run("metadata", "remove-node", "--id", 2, "--yes", node=old)
    later = write(old, outside, "later")
    for key in ("live", "later"):
        assert request(old, "DELETE", f"/far/{key}").status == 204
    wait_until(lambda: set(later).isdisjoint(outside.segments()), 60, lambda: stores(old))
    assert set(shared) <= set(outside.segments())

    old.stop()
    succeeds(reinstate(new, first))
    cluster.wait_until_ready(nodes=[new.start()])
    for key in ("early", "live"):
        assert request(new, "GET", f"/far/{key}").status == 200
    cluster.run("store", "drop-claim", name, "--yes", node=new)
    assert not outside.keys(name + ".")
