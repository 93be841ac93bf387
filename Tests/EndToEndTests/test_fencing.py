"""Old, rebuilt and abandoned nodes must neither form a second cluster nor stop the live one."""

import shutil
import time

from support.cluster import wait_until
from test_sites import ORDINARY, SUPERSEDED, fill, promote_when_possible, put, reinstate, standing, succeeds, wait_for_standing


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


def test_a_node_that_joins_a_reinstated_cluster_ignores_the_abandoned_one(own_sites):
    cluster = own_sites({"east": 1}, standby={"west": 1}).start()
    old, survivor = cluster.nodes
    old.kill()
    promote_when_possible(survivor, "2")
    abandoned = survivor.status()["cluster_id"]
    survivor.kill()
    succeeds(reinstate(old, abandoned))
    old.start()
    wait_until(lambda: "now ignore the abandoned cluster" in old.log(), 60, old.log)
    cluster.wait_until_ready(nodes=[old])
    late = cluster.join("east", via=old)
    put(late, "/before")

    # Without a leader, the new node judges the notice by itself.
    old.kill()
    survivor.start()
    wait_until(lambda: "wrongCluster" in late.log(), 60, late.log)
    time.sleep(1)
    assert standing(late) == ORDINARY
    cluster.wait_until_ready(nodes=[old.start(), late])
    put(late, "/after")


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
