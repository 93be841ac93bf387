"""Switching, promoting and rejoining sites. The runbooks' commands are read from their pages."""

import concurrent.futures
import contextlib
import os
import re
import subprocess

import pytest
from support.admin import ADMIN_BINARY, Run, ask, rustfs_admin
from support.bodies import bodies, content, flip_block
from support.cluster import BINARY, ENVIRONMENT, ROOT, wait_until
from support.outside import place, stores_section

LARGE = 200_000
EVENTUAL = {"x-rustfs-read-consistency": "eventual"}
# From docs/formats/promotion.md.
ORDINARY, FROZEN, FOUNDING, FOLLOWING, SUPERSEDED = 0, 1, 2, 3, 5


def runbook(cluster, heading, places, pages=("reference/sites.md", "troubleshooting/promotion.md")):
    """Runs the commands under a heading, with this test's endpoints and paths in the place of the examples."""
    section = "".join((ROOT / "docs" / page).read_text() for page in pages).split(f"# {heading}\n")[1].split("\n#")[0]
    (script,) = re.findall(r"```sh\n(.*?)```", section, re.DOTALL)
    for example, real in places.items():
        script = script.replace(example, str(real))
    for line in script.replace("\\\n", "").splitlines():
        urls = set(re.findall(r"https?://\S+", line))
        assert urls <= {node.admin_url for node in cluster.nodes} and (urls or " reinstate " in line), line
        assert all(path.startswith(str(cluster.directory)) for path in re.findall(r" (/\S+)", line)), line
    script = re.sub(r"(?m)^rustfs-admin", str(ADMIN_BINARY), re.sub(r"(?m)^rustfs-metadata", str(BINARY), script))
    return Run(subprocess.run(
        ["sh", "-ec", script], cwd=cluster.directory, env=ENVIRONMENT, umask=0o077, capture_output=True, text=True,
        stdin=subprocess.DEVNULL, timeout=120, check=False))


def succeeds(run):
    assert run.code == 0, run
    return run.out


def refused(run, text):
    assert run.code != 0 and text in run.err, run


def eventually(command):
    """For a command that is refused until the nodes have noticed a change."""
    runs = []
    wait_until(lambda: runs.append(command()) or runs[-1].code == 0, 60, lambda: runs[-1])
    return runs[-1].out


def promote(node, survivors, *more):
    return rustfs_admin("site", "promote", "--survivors", survivors, *more, node=node)


def promote_when_possible(node, survivors):
    eventually(lambda: promote(node, survivors))
    succeeds(promote(node, survivors, "--accept-loss"))
    node.cluster.wait_until_ready(nodes=[node])


def rejoin(cluster, node, via, options=""):
    return runbook(cluster, "Rejoin each node", {
        "/etc/rustfs-metadata/server.yaml": node.configuration_path, "/var/lib/rustfs-metadata": node.data,
        "https://west.example.com:9100": f"{via.admin_url} {options}"})


def reinstate(node, abandon=None):
    heading = "If the new cluster is lost" if abandon else "If the old site returns first"
    return runbook(node.cluster, heading, {"/var/lib/rustfs-metadata": node.data, "NEW_CLUSTER_ID": abandon})


def request(node, method, path, **options):
    with contextlib.closing(node.client()) as client:
        return client.request(method, path, **options)


def put(node, path, body=b""):
    reply = request(node, "PUT", path, body=body)
    assert reply.status == 200, reply


def identity(node):
    return (node.data / "IDENTITY").read_bytes()


def standing(node):
    """Earlier releases accept only layout version 1."""
    data = identity(node)
    return {1: ORDINARY, 3: data[45]}[data[8]]


def wait_for_standing(node, code):
    wait_until(lambda: standing(node) == code, 60, lambda: node.log()[-3000:])


def wait_for_voters(cluster, nodes):
    wanted = {node.number for node in nodes}
    wait_until(
        lambda: all(cluster.voters(node) == wanted and node.is_ready() for node in nodes), 60,
        lambda: [node.status() for node in nodes])


def fill(cluster):
    put(cluster.node(1), "/docs")
    put(cluster.node(1), "/docs/kept", b"kept")
    cluster.wait_until_equal()


def test_the_runbooks_switch_promote_and_rejoin(own_sites):
    cluster = own_sites({"east": 3}, standby={"west": 3}).start()
    east, west = cluster.site("east"), cluster.site("west")
    places = {"https://east.example.com:9100": east[0].admin_url, "https://west.example.com:9100": west[1].admin_url}
    assert "west" in eventually(lambda: runbook(cluster, "Choose a layout", places))
    cluster.run("autopilot", "set", "--stable-after", "200ms")
    fill(cluster)
    healed, whole, orphaned = (os.urandom(LARGE) for _ in range(3))
    put(east[0], "/docs/healed", healed)
    put(east[0], "/docs/whole", whole)
    wait_until(lambda: all(len(bodies(node)) == 2 for node in cluster.nodes), 60, "bodies on all nodes")
    for heading, voters in (("Switch sites", west), ("Switch back", east)):
        eventually(lambda heading=heading: runbook(cluster, heading, places))
        wait_for_voters(cluster, voters)
    cluster.wait_until_equal()
    old = east[0].status()

    # The standby misses one write, and the body of an earlier one.
    for node in west:
        node.stop()
        next(path for path in bodies(node).values() if content(path) == healed).unlink()
    put(east[0], "/docs/too late", orphaned)
    for node in east:
        node.kill()
    for node in west:
        node.start()
    preview = eventually(lambda: runbook(cluster, "See what would be lost", places))
    assert "healed" in preview and "docs/whole" not in preview
    assert [standing(node) for node in west] == [ORDINARY] * 3

    succeeds(runbook(cluster, "Accept the loss", places))
    wait_for_voters(cluster, west)
    new = west[0].status()
    assert new["cluster_id"] != old["cluster_id"] and new["version"] == old["version"]
    assert new["applied_index"] > 2**32
    assert rustfs_admin("autopilot", "status", "--output", "json", node=west[0]).document["plan"]["voters"] == {"west": 3}
    assert [request(west[2], "GET", f"/docs/{key}").status for key in ("kept", "too late", "healed")] == [200, 404, 500]
    assert request(west[2], "GET", "/docs/whole").body == whole
    put(west[0], "/docs/after", b"after")
    succeeds(promote(west[0], "4,5,6", "--accept-loss"))
    assert west[0].status()["cluster_id"] == new["cluster_id"]

    # Two old nodes come back and are fenced. The third rejoins without ever having heard the notice.
    succeeds(runbook(cluster, "Create a token", places))
    for node in east[:2]:
        node.start()
    for node in east[:2]:
        wait_until(lambda node=node: "rejoin" in node.admin("/health/ready")[1], 60, node.log)
        assert request(node, "GET", "/docs/kept", headers=EVENTUAL).status == 503
        assert request(node, "PUT", "/docs/never").status == 503
        assert rejoin(cluster, node, west[0]).code == 1
        node.kill()
        assert standing(node) == SUPERSEDED
    assert wait_until(east[0].start().ended, 60, "a superseded node exits") == 1
    assert "rustfs-metadata rejoin" in east[0].log().splitlines()[-1]
    east[0].kill()

    refused(rejoin(cluster, east[0], west[0], "--site north"), "the node is in site north")
    # A site that was given on the server's command line is known only from the old metadata.
    east[0].site = None
    cluster.write_configuration(east[0])
    refused(runbook(cluster, "Rejoin each node", {
        "/etc/rustfs-metadata/server.yaml": east[0].configuration_path, "/var/lib/rustfs-metadata": east[0].data,
        "east.token": cluster.token(site="west", node=west[0]), **places}), "the node is in site east")
    east[0].site = "east"
    listed = [succeeds(rejoin(cluster, node, west[0])) for node in east]
    assert "Lost changes: 1," in listed[0] and "object-created\tdocs\ttoo%20late" in listed[0]
    assert "in site east" in succeeds(rejoin(cluster, east[0], west[0]))
    assert "too%20late" in next(east[0].data.glob("lost-changes-*.tsv")).read_text()
    assert list(east[0].data.rglob("superseded-*/*.log"))
    for node in east:
        node.start()
    cluster.wait_until_ready()
    assert cluster.voters(west[0]) == {4, 5, 6}
    wait_until(lambda: request(west[0], "GET", "/docs/healed").body == healed, 60, "the old site heals the lost body")
    wait_until(
        lambda: orphaned in [content(path) for path in east[0].data.glob("metadata/mx/set-aside/**/*") if path.is_file()], 60,
        "the body of the lost write is set aside")
    eventually(lambda: runbook(cluster, "Switch back", places))
    wait_for_voters(cluster, east)
    assert request(east[0], "GET", "/docs/after").body == b"after"
    cluster.wait_until_equal()


@pytest.mark.long
def test_wrong_promotions_change_nothing_and_one_survivor_recovers_the_quorum(own_sites):
    cluster = own_sites({"east": 3}).start()
    first, second, third = cluster.nodes
    reader = cluster.join(role="reader")
    fill(cluster)
    cluster.token().rename(cluster.directory / "east.token")
    before = [identity(node) for node in cluster.nodes]
    refused(promote(first, "1,2", "--accept-loss"), "still has a leader")
    third.stop()
    cluster.wait_until_ready(nodes=[first, second])
    refused(rejoin(cluster, third, first), "nothing to rejoin")
    refused(reinstate(third), "neither frozen nor superseded")
    second.kill()
    for survivors, text in (
        ("1,2", "Node 2 does not answer"), ("1,9", "Node 9 is not a member"), (f"1,{reader.number}", "is a reader"),
        ("2", "not one of the survivors"),
    ):
        refused(promote(first, survivors, "--accept-loss"), text)
    for survivors in ([], [1, 1]):
        assert ask(first, "POST", "/sites/promote", {"survivors": survivors, "accept_loss": True})[0] == 400
    eventually(lambda: promote(first, "1"))
    assert [identity(node) for node in cluster.nodes] == before

    places = {"http://127.0.0.1:9100": first.admin_url}
    succeeds(runbook(cluster, "If a majority of the disks is lost", places, pages=["troubleshooting/lose-the-quorum.md"]))
    cluster.wait_until_ready(nodes=[first])
    put(first, "/docs/after", b"after")
    first.kill()
    wait_for_voters(cluster, [first.start()])
    assert [request(first, "GET", f"/docs/{key}").body for key in ("kept", "after")] == [b"kept", b"after"]
    assert cluster.join(via=first).number > 10_000
    reader.kill()
    refused(rejoin(cluster, reader, first), "a reader does not rejoin")


@pytest.mark.long
def test_of_two_sites_that_were_promoted_in_isolation_the_later_one_wins(own_sites):
    cluster = own_sites({"east": 2, "west": 2}).start()
    east, west = cluster.site("east"), cluster.site("west")
    fill(cluster)
    for node in west:
        node.stop()
    for nodes, survivors in ((east, "1,2"), (west, "3,4")):
        promote_when_possible(nodes[0], survivors)
        wait_for_voters(cluster, nodes)
        assert request(nodes[1], "GET", "/docs/kept").body == b"kept"
        put(nodes[0], f"/docs/of-{nodes[0].site}")
        if nodes is east:
            for node in east:
                node.kill()
        for node in west if nodes is east else east:
            node.start()
    for node in east:
        wait_for_standing(node, SUPERSEDED)
    put(west[0], "/docs/after")
    assert "rival_clusters" not in west[0].status()

    cluster.token(node=west[0]).rename(cluster.directory / "east.token")
    for node in east:
        node.kill()
    assert "of-east" in succeeds(rejoin(cluster, east[0], west[0]))
    cluster.wait_until_ready(nodes=[east[0].start()])
    assert request(east[0], "GET", "/docs/of-west").status == 200


@pytest.mark.long
def test_a_notice_in_an_outside_store_stops_the_old_site_until_it_is_reinstated(own_sites, outside):
    cluster = own_sites({"east": 1}, standby={"west": 1}, extra=stores_section(outside)).start()
    old, new = cluster.nodes
    fill(cluster)
    place(old, "docs", outside.name)
    data = os.urandom(LARGE)
    put(old, "/docs/far", data)
    cluster.wait_until_equal()
    old.stop()
    promote_when_possible(new, "2")
    assert request(new, "GET", "/docs/far").body == data
    wait_until(lambda: outside.keys("superseded"), 60, outside.keys)
    successor = new.status()["cluster_id"]
    new.kill()
    wait_for_standing(old.start(), SUPERSEDED)

    refused(reinstate(old, successor), "in use")
    old.kill()
    for wrong in (None, 7):
        refused(reinstate(old, wrong), f"--abandon {successor}")
    succeeds(reinstate(old, successor))
    cluster.wait_until_ready(nodes=[old.start()])
    epoch = wait_until(lambda: (old.status() or {}).get("epoch"), 60, old.status)
    wait_until(lambda: any(epoch in key for key in outside.keys("superseded")), 60, outside.keys)
    old.stop()
    wait_for_standing(new.start(), SUPERSEDED)
    cluster.wait_until_ready(nodes=[old.start()])
    put(old, "/docs/after")
    assert request(old, "GET", "/docs/far").body == data


def interrupted_promotion(own_sites):
    """One of the nodes 2 to 4 has decided to found a cluster. No node can restart itself, because its configuration is invalid."""
    cluster = own_sites({"east": 1}, standby={"west": 3}, replication={"request_timeout_ms": 3000}).start()
    fill(cluster)
    cluster.node(1).kill()
    eventually(lambda: promote(cluster.node(3), "2,3,4"))
    for node in cluster.site("west"):
        node.configuration_path.write_text("[")
    status, reply = ask(cluster.node(3), "POST", "/sites/promote", {"survivors": [2, 3, 4], "accept_loss": True})
    assert status < 300, reply
    founder = cluster.node(reply["founder"])
    others = [node for node in cluster.site("west") if node is not founder]
    assert [standing(node) for node in (founder, *others)] == [FOUNDING, FROZEN, FROZEN]
    return cluster, founder, others


def crash_and_start(node):
    node.kill()
    node.cluster.write_configuration(node)
    node.start()
    wait_until(node.status, 60, node.log)


def expect_no_service(founder):
    wait_until(lambda: (founder.status() or {}).get("leader_id") == founder.number, 60, founder.status)
    wait_until(lambda: "second survivor" in founder.admin("/health/ready")[1], 60, founder.status)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        assert list(pool.map(lambda method: request(founder, method, "/docs/kept").status, ("GET", "PUT"))) == [503, 503]
    refused(rustfs_admin("autopilot", "token", "--role", "member", node=founder), "second survivor")


@pytest.mark.long
def test_a_promotion_continues_after_crashes_and_without_a_dead_survivor(own_sites):
    cluster, founder, (living, dead) = interrupted_promotion(own_sites)
    crash_and_start(living)
    assert not living.is_ready()
    refused(promote(living, f"{living.number},{dead.number}", "--accept-loss"), "with the survivors 2,3,4")
    dead.kill()
    crash_and_start(founder)
    succeeds(promote(living, f"{founder.number},{living.number}", "--accept-loss"))
    wait_for_voters(cluster, [founder, living])
    succeeds(promote(living, "2,3,4", "--accept-loss"))
    put(living, "/docs/after", b"after")
    crash_and_start(dead)
    wait_for_voters(cluster, [founder, living, dead])
    assert request(dead, "GET", "/docs/after").body == b"after"


@pytest.mark.long
def test_survivors_take_their_metadata_back_if_the_founder_dies_before_they_have_its_state(own_sites):
    cluster, founder, others = interrupted_promotion(own_sites)
    crash_and_start(founder)

    def have_followed():
        ask(founder, "POST", "/sites/promote", {"survivors": [2, 3, 4], "accept_loss": True})
        return all(standing(node) == FOLLOWING for node in others)

    wait_until(have_followed, 60, founder.log)
    founder.kill()
    for node in others:
        crash_and_start(node)
        assert node.status()["applied_index"] == 0
    sole, follower = others
    backup = ("metadata", "snapshot", "create", "--path", str(cluster.directory / "empty"), "--consistency", "eventual")
    refused(rustfs_admin(*backup, node=sole), "has not received")
    follower.kill()
    promote_when_possible(sole, str(sole.number))
    assert request(sole, "GET", "/docs/kept").body == b"kept"

    # The two that were left out boot again, at first without hearing of the cluster that has won.
    sole.kill()
    for node in (founder, follower):
        node.start()
    wait_until(lambda: (follower.status() or {}).get("applied_index"), 60, follower.log)
    expect_no_service(founder)
    cluster.wait_until_ready(nodes=[sole.start()])
    cluster.token(site="west", node=sole).rename(cluster.directory / "east.token")
    for node in (founder, follower):
        wait_for_standing(node, SUPERSEDED)
        node.kill()
        assert "Lost changes: 0," in succeeds(rejoin(cluster, node, sole))
        cluster.wait_until_ready(nodes=[node.start()])


@pytest.mark.long
def test_a_founder_whose_followers_have_died_is_promoted_alone(own_sites):
    cluster, founder, others = interrupted_promotion(own_sites)
    for node in others:
        node.kill()
    crash_and_start(founder)
    assert not founder.is_ready()
    succeeds(promote(founder, str(founder.number), "--accept-loss"))
    wait_for_voters(cluster, [founder])
    put(founder, "/docs/after")
    assert request(founder, "GET", "/docs/kept").body == b"kept"


@pytest.mark.long
def test_a_promotion_that_is_given_up_leaves_the_old_cluster_alone(own_sites):
    cluster, founder, (thawed, forgotten) = interrupted_promotion(own_sites)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        command = pool.submit(promote, forgotten, "2,3,4", "--accept-loss", "--timeout", "60")
        old = cluster.node(1).start()
        cluster.wait_until_ready(nodes=[old])
        asked = forgotten.log().count("/sites/promote")
        wait_until(lambda: forgotten.log().count("/sites/promote") > asked + 1, 60, forgotten.log)
        for node in (founder, thawed):
            node.kill()
        refused(reinstate(founder), "already left")
        succeeds(reinstate(thawed))
        crash_and_start(thawed)
        cluster.wait_until_ready(nodes=[thawed])
        crash_and_start(founder)
        refused(command.result(), "has a leader again")

    # A later outage does not resume the promotion.
    for node in (old, thawed):
        node.kill()
    expect_no_service(founder)
    cluster.wait_until_ready(nodes=[old.start(), thawed.start()])
    assert [standing(node) for node in (old, thawed, forgotten)] == [ORDINARY, ORDINARY, FROZEN]
    put(thawed, "/docs/after")


@pytest.mark.parametrize("is_found", [True, False])
@pytest.mark.long
def test_a_restore_in_the_log_is_given_up_only_if_no_survivor_has_its_file(own_sites, is_found):
    cluster = own_sites({"east": 1}, standby={"west": 2}).start()
    old, founder, other = cluster.nodes
    fill(cluster)
    snapshot = cluster.directory / "state.snap"
    cluster.run("metadata", "snapshot", "create", "--path", snapshot)
    put(old, "/docs/before")
    for node in (founder, other):
        node.stop()
    cluster.run("metadata", "snapshot", "restore", "--path", snapshot, "--yes")
    put(old, "/docs/after")
    (path,) = bodies(old).values()
    hidden = path.rename(cluster.directory / "hidden")
    last = old.status()["commit_index"]
    for node in (founder, other):
        node.start()
        wait_until(lambda node=node: (node.status() or {}).get("commit_index", 0) >= last, 60, node.log)
    old.kill()
    assert "no survivor has its file" in eventually(lambda: promote(founder, "2,3"))

    # The founder freezes, and the other cannot record that it does.
    (other.data / "IDENTITY.new").mkdir()
    other.configuration_path.write_text("[")
    refused(promote(founder, "2,3", "--accept-loss"), "A step failed on node 3")
    (other.data / "IDENTITY.new").rmdir()
    for node in (founder, other):
        crash_and_start(node)
    assert standing(founder) == FROZEN
    assert "no survivor has its file" in eventually(lambda: promote(founder, "2,3"))

    if is_found:
        copy = other.data / path.relative_to(old.data)
        copy.parent.mkdir(parents=True, exist_ok=True)
        flip_block(hidden, 0)
        hidden.rename(copy)
        refused(promote(founder, "2,3", "--accept-loss"), "which a survivor has")
        flip_block(copy, 0)
    assert ("no survivor has its file" in succeeds(promote(founder, "2,3", "--accept-loss"))) != is_found
    wait_for_voters(cluster, [founder, other])
    assert [request(other, "GET", f"/docs/{key}").status == 200 for key in ("before", "after")] == [not is_found, is_found]
