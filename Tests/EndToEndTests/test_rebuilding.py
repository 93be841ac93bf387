"""Reimaged machines, the preview's last contact, and the way back to the original voters."""

import shutil
import time

import pytest
from support.admin import ask, rustfs_admin
from support.cluster import wait_until
from test_lost_writes import offline, save
from test_sites import (
    SUPERSEDED,
    eventually,
    promote,
    promote_when_possible,
    put,
    reinstate,
    request,
    standing,
    succeeds,
    wait_for_standing,
    wait_for_voters,
)


def reimage(nodes):
    for node in nodes:
        node.kill()
        shutil.rmtree(node.data)


def wait_until_barred(node):
    wait_until(lambda: "cluster that already exists" in (node.status() or {}).get("reason", ""), 60, node.log)


def wait_for_rivals(first, second):
    for own, other in ((first, second), (second, first)):
        rivals = [str(other.status()["cluster_id"])]
        wait_until(lambda own=own, rivals=rivals: (own.status() or {}).get("rival_clusters") == rivals, 60, own.log)


def expect_both_to_serve(first, second):
    wait_for_rivals(first, second)
    # A node that yields does so a second after the probe.
    time.sleep(2)
    for node in (first, second):
        wait_until(lambda node=node: request(node, "PUT", "/both").status in (200, 409), 60, node.log)


@pytest.mark.long
def test_reimaged_nodes_bootstrap_only_if_they_know_of_no_cluster_and_then_yield_to_it(own_sites):
    cluster = own_sites({"east": 2}, standby={"west": 1}).start()
    first, second, survivor = cluster.nodes
    reimage([first, second])
    promote_when_possible(survivor, "3")
    # It cannot bootstrap without the second one, so the test does not depend on the length of its wait.
    wait_until_barred(first.start())
    wait_until((first.data / "CLUSTER_EXISTS").exists, 60, first.log)
    for node in (first, survivor):
        node.kill()
    second.start()
    wait_until_barred(first.start())

    first.kill()
    (first.data / "CLUSTER_EXISTS").unlink()
    cluster.wait_until_ready(nodes=[first.start(), second])
    put(first, "/stray")
    cluster.wait_until_ready(nodes=[survivor.start()])
    # The other one may lose its quorum before it can yield.
    stopped, *_ = wait_until(lambda: [node for node in (first, second) if standing(node) == SUPERSEDED], 60, first.log)
    put(survivor, "/production")

    for node in (first, second):
        node.kill()
    token = cluster.token(site="east", node=survivor)
    offline(stopped, "rejoin", "--join", survivor.admin_url, "--token-file", token, refusal="join as a new node")
    save(stopped, cluster.directory / "stray.snap")
    for node in (first, second):
        succeeds(reinstate(node, survivor.status()["cluster_id"]))
    cluster.wait_until_ready(nodes=[first.start(), second.start()])
    expect_both_to_serve(first, survivor)
    assert request(first, "HEAD", "/stray").status == 200


def test_a_reimaged_node_yields_to_a_cluster_that_has_switched_sites(own_sites):
    cluster = own_sites({"east": 1}, standby={"west": 1}).start()
    east, west = cluster.nodes
    eventually(lambda: rustfs_admin("site", "switch", "--to", "west", node=west))
    wait_for_voters(cluster, [west])
    put(west, "/production")
    west.stop()
    reimage([east])
    cluster.wait_until_ready(nodes=[east.start()])
    put(east, "/stray")
    cluster.wait_until_ready(nodes=[west.start()])
    wait_for_standing(east, SUPERSEDED)
    wait_until(lambda: request(east, "PUT", "/stray/late").status == 503, 60, east.log)
    put(west, "/production/late")


@pytest.mark.long
def test_a_promoted_leftover_does_not_stop_a_restored_cluster(own_sites):
    cluster = own_sites({"east": 1}, standby={"west": 1}).start()
    voter, leftover = cluster.nodes
    snapshot = cluster.directory / "state.snap"
    put(voter, "/docs")
    cluster.run("metadata", "snapshot", "create", "--path", snapshot, "--with-data", node=voter)
    reimage([voter])
    promote_when_possible(leftover, "2")
    leftover.kill()
    offline(voter, "restore", "--path", snapshot)
    cluster.wait_until_ready(nodes=[voter.start()])
    cluster.wait_until_ready(nodes=[leftover.start()])
    expect_both_to_serve(voter, leftover)


@pytest.mark.long
def test_a_standby_finds_another_cluster_at_the_address_of_its_voter(own_sites):
    cluster = own_sites({"east": 1}, standby={"west": 1}).start()
    voter, standby = cluster.nodes
    standby.stop()
    reimage([voter])
    cluster.wait_until_ready(nodes=[voter.start()])
    wait_until(standby.start().status, 60, standby.log)
    wait_for_rivals(voter, standby)


@pytest.mark.long
def test_the_preview_dates_its_lag_and_a_plan_takes_surplus_votes_back(own_sites):
    cluster = own_sites({"east": 1}, standby={"west": 2}).start()
    old, *west = cluster.nodes
    cluster.wait_until_equal()
    for node in west:
        wait_until(lambda node=node: cluster.members(node).get(1, {}).get("status") == "healthy", 60, node.status)
    old.kill()
    text = eventually(lambda: promote(west[0], "2,3"))
    assert " ago, at 2" in text and "stop serving only when" in text, text
    # The preview has found that no survivor hears a leader, so the last contact was earlier.
    silent_since = time.monotonic()

    def is_dated(node):
        at_least = int((time.monotonic() - silent_since) * 1000)
        status, preview = ask(node, "POST", "/sites/promote", {"survivors": [2, 3], "accept_loss": False})
        return status == 200 and preview["since_last_contact_ms"] >= at_least and preview["conditions"]

    for node in west:
        wait_until(lambda node=node: is_dated(node), 60, node.log)

    promote_when_possible(west[0], "2,3")
    wait_for_voters(cluster, west)
    eventually(lambda: rustfs_admin("autopilot", "set", "--voters", "west=1", node=west[0]))
    wait_until(lambda: len(cluster.voters(west[0])) == 1, 60, west[0].status)
    assert set(cluster.members(west[0])) == {2, 3}
