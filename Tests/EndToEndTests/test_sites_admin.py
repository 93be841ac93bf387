"""What operators see of sites, the autopilot and tenants: in rustfs-admin, the API, the metrics and the console."""

# Fixtures are imported, and then named as parameters.
# ruff: noqa: F811

import contextlib
import json
import re

import pytest
from support.admin import ask, rustfs_admin
from support.cluster import wait_until
from support.sites import Sites
from test_console import CALM, browser, console  # noqa: F401
from test_monitoring import page, value


@pytest.fixture(scope="module")
def sites(workspace):
    """Node 1 votes, 2 is a standby, 3 a spare and 4 a reader."""
    with contextlib.closing(Sites(workspace / "sites-admin", {"east": 1}, standby={"west": 1}, **CALM)) as cluster:
        cluster.start()
        cluster.join("east", zone="b")
        cluster.join("west", role="reader")
        yield cluster


@pytest.fixture
def planned(sites):
    sites.run("autopilot", "set", "--voters", "east=1", "--stable-after", "100ms", "--replace-after", "1h30m")
    yield sites
    sites.run("autopilot", "off")


def get(node, path):
    status, document = ask(node, "GET", path)
    assert status == 200, document
    return document


def test_every_node_shows_sites_duties_and_lag(sites):
    for node in sites.nodes:
        wait_until(lambda node=node: ["lag_ms" in site for site in get(node, "/sites")["sites"]] == [True, True], 30, "no lag is known")
        wait_until(lambda node=node: len(sites.members(node)) == 4, 30, "the reader is unknown")
        assert [(row["role"], row["duty"], row["site"], row.get("zone")) for row in get(node, "/metadata/status")["nodes"]] == [
            ("leader", "voter", "east", None), ("learner", "standby", "west", None), ("learner", "spare", "east", "b"),
            ("learner", "reader", "west", None)]
        assert value(page(node), "rustfs_metadata_raft_is_learner") == (node.number != 1)
    assert re.search(r"^east +leading +1 +3 .*\nwest +standby +– +2 +4 .* s ", sites.run("site", "status"), re.MULTILINE)
    assert re.search(r" east +b +spare$", sites.run("metadata", "status"), re.MULTILINE)
    assert get(sites.nodes[0], "/sites/lost")["lost_objects"] == []
    assert sites.run("site", "lost") == "No body is lost.\n"


def test_the_plan_is_changed_in_parts_and_paused_through_any_node(planned):
    leader, standby = planned.nodes[:2]
    planned.run("autopilot", "set", "--reap-after", "2d", node=standby)
    shown = planned.run("autopilot", "status", node=standby)
    assert re.search(r"--voters +east=1\n.*--replace-after +90m\n.*--reap-after +2d\n", shown, re.DOTALL), shown
    wait_until(lambda: value(page(leader), 'rustfs_metadata_site_spares{site="east"}') == 1, 30, "the spare is not counted")
    assert get(leader, "/metadata/status")["autopilot"]["plan_met"]
    planned.run("autopilot", "pause", "--for", "2h", node=standby)
    assert "paused_until" in get(standby, "/autopilot")
    assert value(page(standby), "rustfs_metadata_autopilot_paused") == 1
    planned.run("autopilot", "resume", node=standby)
    assert get(standby, "/autopilot")["state"] == "active"


@pytest.mark.parametrize("command, code, words", [
    ("autopilot set", 64, "--voters"), ("autopilot set --voters east", 64, "like east=3"),
    ("autopilot set --voters east=1,east=2", 64, "twice"), ("autopilot set --voters east=1 --replace-after 10", 64, "with a unit"),
    ("autopilot set --voters mars=3", 1, "mars"), ("autopilot pause --for 1.5h", 64, "whole number"),
    ("autopilot token --role voter", 64, "reader"), ("autopilot revoke-token 0123456789ab", 1, "token"),
    ("site switch --to mars", 1, "mars"), ("site promote --survivors 2,,3", 64, "like 4,5,6"),
    ("tenant set --weight 1", 64, "exactly one"), ("tenant set --user a --weight 0", 64, "1 to 1000"), ("metadata drain --id 99", 1, "99"),
])
def test_a_mistake_is_named(sites, command, code, words):
    run = rustfs_admin(*command.split(), node=sites.nodes[0])
    assert (run.code, run.out) == (code, "") and words in run.err, run
    assert get(sites.nodes[0], "/autopilot")["state"] == "off"


def test_a_token_is_shown_once_and_can_be_revoked(sites):
    node = sites.nodes[1]
    made = json.loads(sites.run("autopilot", "token", "--role", "reader", "--output", "json", node=node))
    secret = made.pop("token")
    assert made in get(node, "/autopilot/tokens")["tokens"]
    assert re.search(made["id"] + r" +reader +\(any\) +0 of 16", sites.run("autopilot", "tokens"))
    sites.run("autopilot", "revoke-token", made["id"], node=node)
    assert made not in get(node, "/autopilot/tokens")["tokens"]
    request = {"address": f"127.0.0.1:{sites.unused_ports[-1][2]}", "incarnation": "1" * 16, "supported_version": node.status()["version"]}
    status, refusal = ask(node, "POST", "/join", request, token=secret)
    assert status == 403 and "revoked" in refusal["message"]
    for each in sites.nodes:
        told = each.log() + page(each) + json.dumps(each.status())
        assert secret not in told and node.token_path.read_text().strip() not in told


def test_a_drain_is_shown_and_undone(sites):
    spare = sites.nodes[2]
    sites.run("metadata", "drain", "--id", 3, node=spare)
    assert "Node 3 is draining." in sites.run("metadata", "status", node=spare)
    sites.run("metadata", "drain", "--id", 3, "--undo", node=spare)
    assert "draining" not in sites.members(spare)[3]
    assert ask(spare, "GET", "/health/ready?reads=evental")[0] == 400


def test_tenants_are_named_only_to_administrators(sites):
    node = sites.nodes[0]
    sites.run("tenant", "set", "--user", "nightly", "--weight", 1)
    assert re.search(r"user +nightly +1 +0 +0", sites.run("tenant", "list"))
    assert "nightly" not in page(node) + json.dumps(node.status())
    sites.run("tenant", "set", "--user", "nightly", "--weight", "default")
    assert "nightly" not in json.dumps(get(node, "/tenants"))


def test_the_console_draws_sites_and_steers_the_autopilot(planned, console):
    node = planned.nodes[0]
    planned.run("tenant", "set", "--role", "batch", "--weight", 7)
    console.sign_in(node)
    console.sees(re.compile(r"lag [\d.]+ s.*Node 2 · standby.*Node 4 · reader", re.DOTALL), console.card("Site west"))
    console.sees("Node 3 · spare", console.card("Site east"))
    console.inspect("sites")

    console.follow("Operations", "Autopilot")
    console.press("Pause")
    console.answer("Pause", {"How long": "Until it is resumed"})
    console.sees("No node is replaced until it is resumed.")
    console.press("Resume")
    wait_until(lambda: get(node, "/autopilot")["state"] == "active", 30, "it is still paused")
    doomed = planned.join("east", role="reader")
    doomed.kill()
    planned.nodes.remove(doomed)
    planned.run("autopilot", "set", "--reap-readers-after", "4s")
    console.sees(f" {doomed.number}, because ", console.card("Decisions"))
    console.inspect("autopilot")

    console.follow("Tenants")
    console.sees("7", console.row("batch"))
    console.inspect("tenants")
