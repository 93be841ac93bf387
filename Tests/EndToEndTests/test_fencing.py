"""Old, rebuilt and abandoned nodes must neither form a second cluster nor stop the live one."""

import shutil

import pytest
from support.clock import Clock, build_library
from support.cluster import wait_until
from test_monitoring import page, value
from test_sites import (
    SUPERSEDED,
    fill,
    promote_when_possible,
    put,
    refused,
    reinstate,
    request,
    succeeds,
    wait_for_standing,
    wait_for_voters,
)


def test_founders_that_have_all_lost_their_disks_do_not_bootstrap_beside_their_standby(own_sites):
    cluster = own_sites({"east": 2}, standby={"west": 1}).start()
    east = cluster.site("east")
    for node in east:
        node.kill()
        shutil.rmtree(node.data)
    for node in east:
        node.start()
    wait_until(lambda: any((node.status() or {}).get("state") == "waiting" for node in east), 60, east[0].log)
    assert not any(node.is_ready() for node in east)


@pytest.mark.long
def test_each_decision_stops_the_other_cluster_and_a_leftover_stops_nobody(own_sites):
    cluster = own_sites({"east": 1}, standby={"west": 2}).start()
    old, new, leftover = cluster.nodes
    fill(cluster)
    assert "epoch" not in old.status()
    old.kill()
    promote_when_possible(new, "2,3")
    wait_for_voters(cluster, [new, leftover])
    leftover.kill()
    wait_until(lambda: not (new.status() or {}).get("leader_id"), 60, new.status)
    promote_when_possible(new, "2")
    put(new, "/docs/of-west")
    wait_for_standing(old.start(), SUPERSEDED)

    for chosen, other in ((old, new), (new, old)):
        chosen.kill()
        succeeds(reinstate(chosen, other.status()["cluster_id"]))
        cluster.wait_until_ready(nodes=[chosen.start()])
        put(chosen, "/docs/before")
        epoch = wait_until(lambda chosen=chosen: (chosen.status() or {}).get("epoch"), 60, chosen.status)
        wait_until(lambda other=other, epoch=epoch: (other.status() or {}).get("superseding_epoch") == epoch, 60, other.status)
        assert request(other, "PUT", "/docs/never").status == 503
        if chosen is old:
            wait_for_standing(leftover.start(), SUPERSEDED)
        put(chosen, "/docs/after")
        assert request(chosen, "GET", "/docs/of-west").status == (404 if chosen is old else 200)

    assert f"Epoch: {epoch}" in cluster.run("site", "status", node=new)
    assert f"Superseded by epoch: {epoch}" in cluster.run("site", "status", node=old)
    assert round(value(page(new), "rustfs_metadata_epoch_timestamp_seconds") * 1000) == int(epoch.split("-")[0])


def test_a_node_that_missed_the_promotion_asks_what_to_abandon_and_can_do_without_the_id(own_sites):
    cluster = own_sites({"east": 1}, standby={"west": 1}).start()
    old, new = cluster.nodes
    fill(cluster)
    old.kill()
    promote_when_possible(new, "2")
    put(new, "/docs/of-west")
    new.kill()
    refused(reinstate(old), "add --abandon with the id")
    succeeds(reinstate(old, "0"))
    cluster.wait_until_ready(nodes=[old.start()])
    wait_for_standing(new.start(), SUPERSEDED)
    put(old, "/docs/after")


@pytest.mark.long
def test_an_abandoned_cluster_loses_although_its_clock_was_ahead(own_sites, tmp_path):
    cluster = own_sites({"east": 1}, standby={"west": 1}).start()
    old, new = cluster.nodes
    fill(cluster)
    old.kill()
    new.kill()
    clock = Clock(build_library(tmp_path), tmp_path / "clock")
    clock.set_error(86_400)
    new.environment = clock.environment
    promote_when_possible(new.start(), "2")
    succeeds(reinstate(old, wait_until(new.status, 60, new.log)["cluster_id"]))
    old.start()
    wait_for_standing(new, SUPERSEDED)
    cluster.wait_until_ready(nodes=[old])
    put(old, "/docs/after")


@pytest.mark.long
def test_a_member_that_the_survivor_never_knew_is_superseded_too(own_sites):
    cluster = own_sites({"east": 1}, standby={"west": 1}).start()
    old, survivor = cluster.nodes
    fill(cluster)
    survivor.kill()
    cluster.run("metadata", "remove-node", "--id", 2, "--yes", node=old)
    late = cluster.join("east", via=old)
    for node in (old, late):
        node.stop()
    promote_when_possible(survivor.start(), "2")
    for node in (late, old):
        node.start()
    wait_for_standing(late, SUPERSEDED)
