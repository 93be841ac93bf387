"""What operators see of sites, the autopilot and tenants: in rustfs-admin, the API, the metrics and the console."""

# Fixtures are imported, and then named as parameters.
# ruff: noqa: F811

import contextlib
import http.server
import itertools
import json
import re
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from support.admin import ask, rustfs_admin
from support.clients import make_client, make_user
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
    assert get(leader, "/autopilot")["spares"] == [3]
    planned.run("autopilot", "pause", "--for", "2h", node=standby)
    assert "paused_until" in get(standby, "/autopilot")
    assert value(page(standby), "rustfs_metadata_autopilot_paused") == 1
    planned.run("autopilot", "resume", node=standby)
    assert get(standby, "/autopilot")["state"] == "active"


def test_simultaneous_changes_of_the_plan_are_kept_or_refused(planned):
    fields = ["replace_after_ms", "reap_after_ms", "reap_readers_after_ms", "slow_after_ms"]
    with ThreadPoolExecutor(len(fields)) as pool:
        for wait in range(1_000_000, 1_000_010):
            changes = [pool.submit(ask, node, "POST", "/autopilot/plan", {field: wait}) for node, field in zip(planned.nodes, fields)]
            statuses = [change.result()[0] for change in changes]
            plan = get(planned.nodes[0], "/autopilot")["plan"]
            assert 200 in statuses and statuses == [200 if plan[field] == wait else 409 for field in fields]


@pytest.mark.parametrize("command, code, words", [
    ("autopilot set", 64, "--voters"), ("autopilot set --voters east", 64, "like east=3"),
    ("autopilot set --voters east=1,east=2", 64, "twice"), ("autopilot set --voters east=1 --replace-after 10", 64, "with a unit"),
    ("autopilot set --voters mars=3", 1, "mars"), ("autopilot pause --for 1.5h", 64, "whole number"),
    ("autopilot token --role voter", 64, "reader"), ("autopilot revoke-token 0123456789ab", 1, "token"),
    ("site switch --to mars", 1, "mars"), ("site promote --survivors 2,,3", 64, "like 4,5,6"),
    ("tenant set --weight 1", 64, "exactly one"), ("tenant set --user a --weight 0", 64, "1 to 1000"), ("metadata drain --id 99", 1, "99"),
    ("tenant set --role nobody --weight 1", 1, "'nobody'"), ("tenant set --bucket nowhere --weight 1", 1, "NoSuchBucket"),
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


@pytest.mark.parametrize("healed, code, keys", [(0, 0, ["k0", "k1", "k2", "k3", "k4"]), (1, 2, [])])
def test_lost_objects_are_read_in_pages_unless_the_list_changes(healed, code, keys):
    class Pages(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            first = int(self.path.partition("from=")[2] or 0)
            lost = [{"bucket": "b", "key": f"k{number}", "size": 1} for number in range(healed if first else 0, 5)]
            body = json.dumps({"lost_bodies": len(lost), "lost_object_count": len(lost), "lost_objects": lost[first : first + 2]})
            self.send_response(200)
            self.send_header("Content-Length", len(body))
            self.end_headers()
            self.wfile.write(body.encode())

    with http.server.HTTPServer(("127.0.0.1", 0), Pages) as server:
        threading.Thread(target=server.serve_forever, args=[0.02], daemon=True).start()
        run = rustfs_admin("site", "lost", "--endpoint", f"http://127.0.0.1:{server.server_port}")
        server.shutdown()
    assert (run.code, re.findall(r"k\d", run.out)) == (code, keys), run


def test_a_drain_is_shown_and_undone(sites):
    spare = sites.nodes[2]
    assert rustfs_admin("metadata", "drain", "--id", "3", node=spare).err == ""
    assert "all running nodes in site east are draining" in rustfs_admin("metadata", "drain", "--id", "1", node=spare).err
    sites.run("metadata", "drain", "--id", 1, "--undo", node=spare)
    for group in ("metadata", "site"):
        assert "Node 3 answers: draining" in sites.run(group, "status", node=spare)
    assert "Node 3 is draining." in sites.run("metadata", "status", node=spare)
    sites.run("metadata", "drain", "--id", 3, "--undo", node=spare)
    assert "draining" not in sites.members(spare)[3]
    assert ask(spare, "GET", "/health/ready?reads=evental")[0] == 400


def test_tenants_are_named_only_to_administrators(sites):
    node = sites.nodes[0]
    make_user(node, "nightly", {"Action": "s3:*"})
    assert ask(node, "POST", "/tenants", {"user": "Nightly", "weight": 1})[0] == 404
    sites.run("tenant", "set", "--user", "nightly", "--weight", 1)
    assert re.search(r"user +nightly +1 +0 +0", sites.run("tenant", "list"))
    assert "nightly" not in page(node) + json.dumps(node.status())
    sites.run("tenant", "set", "--user", "nightly", "--weight", "default")
    assert "nightly" not in json.dumps(get(node, "/tenants"))


@pytest.mark.long
def test_the_console_draws_sites_and_steers_the_autopilot(planned, console):
    node = planned.nodes[0]
    trust = {"Version": "2012-10-17", "Statement": {"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"AWS": "*"}}}
    make_client(node, service="iam").create_role(RoleName="batch", AssumeRolePolicyDocument=json.dumps(trust))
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

    console.follow("Workers")
    console.sees("finished", console.row("bootstrap"))
    console.inspect("workers")


@pytest.mark.long
def test_the_console_names_a_drain_and_a_silent_site(sites, console):
    standby, spare = sites.nodes[1:3]
    sites.run("metadata", "drain", "--id", 3)
    standby.kill()
    try:
        console.sign_in(spare)
        console.sees("This node is asking load balancers to avoid it")
        console.sees("Site west is not responding")
        assert "Node 2 is not responding" not in console.page.inner_text("body")
    finally:
        sites.run("metadata", "drain", "--id", 3, "--undo")
        standby.start()
        sites.wait_until_ready()


@pytest.mark.long
def test_the_console_warns_of_throttling_and_of_what_a_promotion_left(sites, console):
    counts = itertools.count()

    def worsen(route):
        state = route.fetch().json()
        status = state["node"]["cluster"]
        status["bodies"]["lost"], status["rival_clusters"], status["sites"][1]["lag_ms"] = 2, ["77"], 12_000
        status.update(epoch="5-6-a", superseding_epoch="7-8-b")
        status["sites"][0].update(can_take_over=False, lacks=["Node 3 lacks the master key."], lag_ms=0)
        route.fulfill(json={**state, "throttled_requests": next(counts)})

    console.page.route("**/api/overview*", worsen)
    console.sign_in(sites.nodes[0])
    for words in ("Site west is 12 s behind", "2 large bodies were lost", "Cluster 77", "This node is throttling tenants"):
        console.sees(words)
    console.sees("Site east cannot take over")
    console.sees("Epoch: 5-6-a")
    console.sees("superseded by epoch 7-8-b")
    console.sees("Node 3 lacks the master key.")
    assert "bodies were lost" in console.page.locator(".note").filter(has_not_text="superseded by epoch").first.inner_text()
    console.page.unroute_all(behavior="wait")
