"""Joining by token, spares and readers (docs/reference/autopilot.md)."""

import json
import os
import shutil
import signal
import socket
import subprocess

import pytest
from support.admin import ask, rustfs_admin
from support.cluster import BINARY, ENVIRONMENT, ROOT, free_port_row, wait_until
from support.server import Server, freeze
from test_health import CALM
from test_process import make_certificate

ALONE = {"east": 1}
LARGE = os.urandom(3 << 20)


def put(node, path, body=b""):
    reply = node.client().request("PUT", path, body=body)
    assert reply.status == 200, reply


def get(node, path):
    reply = node.client().request("GET", path)
    assert reply.status == 200, reply
    return reply.body


def autopilot(cluster):
    return json.loads(cluster.run("autopilot", "status", "--output", "json"))


def refusal(node):
    """Starts a node that must exit, and returns its last words."""
    assert node.start().process.wait(60) == 1, node.log()
    node.kill()
    return node.log().splitlines()[-1]


def contents(directory):
    return {path: path.read_bytes() for path in directory.rglob("*") if path.is_file() and path.name != "LOCK"}


def test_a_node_joins_with_options_alone_and_restarts_without_them(own_sites):
    cluster = own_sites(security={}, admin={"token": "an-admin-token-that-the-new-node-lacks"}).start()
    leader = cluster.wait_for_leader()
    put(leader, "/photos")
    put(leader, "/photos/large", LARGE)
    follower = next(node for node in cluster.nodes if node is not leader)
    node = cluster.applicant("west")
    options = ["--join", follower.admin_url, "--token-file", str(node.token_path), "--advertise-address", node.peer_address, "--zone", "b"]
    for arguments in (options, options, []):
        server = Server(node.data, arguments=arguments)
        try:
            node.s3_port = server.start().address[1]
            node.admin_port = int(server.admin_url.rpartition(":")[2])
            wait_until(node.is_ready, 60, server.log_tail)
            assert get(node, "/photos/large") == LARGE
            assert server.stop() == 0
        finally:
            server.kill()
        node.token_path.unlink(missing_ok=True)
    members = cluster.members()
    assert set(members) == {1, 2, 3, 4} and cluster.voters() == {1, 2, 3}
    assert (members[4]["site"], members[4]["zone"], members[4]["address"]) == ("west", "b", node.peer_address)


@pytest.mark.long
def test_a_node_waits_for_the_cluster_and_gets_one_id_however_often_it_asks(own_sites):
    cluster = own_sites(ALONE).start()
    node = cluster.applicant()
    cluster.node(1).stop()

    def start_waiting():
        before = len(node.log())
        node.start()
        wait_until(lambda: "Waiting to join" in node.log()[before:], 60, node.log)

    start_waiting()
    assert node.stop() == 0
    assert {path.name for path in contents(node.data)} == {"JOIN"}
    incarnation = json.loads((node.data / "JOIN").read_bytes()[12:-4])["incarnation"]

    # As if an answer had been lost: the cluster admits the node while it is not listening.
    start_waiting()
    freeze(node.process)
    cluster.start()
    request = {"address": node.peer_address, "incarnation": f"{incarnation:016x}", "supported_version": cluster.node(1).status()["version"]}
    assert ask(cluster.node(1), "POST", "/join", request, token=node.token_path.read_text().strip())[1]["id"] == 2
    node.process.send_signal(signal.SIGCONT)
    cluster.admitted(node)
    cluster.wait_until_ready()
    assert node.number == 2 and set(cluster.members()) == {1, 2}


@pytest.mark.long
def test_bad_tokens_and_foreign_directories_are_refused_and_change_nothing(own_sites, own_server):
    other = own_sites(ALONE).start()
    foreign = other.token().read_text()
    other.close()
    cluster = own_sites(ALONE).start()
    expired = cluster.token(expires="1ms").read_text()
    revoked = json.loads(cluster.run("autopilot", "token", "--role", "member", "--output", "json"))
    cluster.run("autopilot", "revoke-token", revoked["id"])
    member = cluster.join(token=cluster.token(count=1))
    node = cluster.applicant()
    good = node.token_path.read_text()
    for token, words in [
        (expired, "expired"), (revoked["token"], "revoked"), (foreign, "another cluster"), (good[:-9], "a whole join token"),
        (cluster.token(site="west").read_text(), "west"), (member.token_path.read_text(), "reached its limit"),
    ]:
        node.token_path.write_text(token)
        assert words in refusal(node)
        assert not contents(node.data) and token.strip() not in node.log()

    node.token_path.write_text(good)
    own_server.start().stop()
    for node.data, words in [(own_server.data, "already holds data"), (other.node(1).data, "belongs to node 1")]:
        cluster.write_configuration(node)
        before = contents(node.data)
        assert words in refusal(node)
        assert contents(node.data) == before

    member.stop()
    member.token_path.write_text(foreign)
    assert "but the token is for cluster" in refusal(member)
    member.token_path.write_text(good)
    record = (member.data / "JOIN").read_bytes()
    shutil.rmtree(member.data)
    member.data.mkdir()
    for content, words in [(record, "has lost the data of node 2"), (record.replace(b"east", b"west"), "is damaged")]:
        (member.data / "JOIN").write_bytes(content)
        assert words in refusal(member)
    assert set(cluster.members()) == {1, 2}


@pytest.mark.long
def test_a_removed_member_keeps_its_data_although_it_has_a_token(own_sites):
    cluster = own_sites(ALONE).start()
    member = cluster.join()
    identity = (member.data / "IDENTITY").read_bytes()
    cluster.run("metadata", "remove-node", "--id", 2, "--yes")
    wait_until(lambda: (member.data / "IDENTITY").read_bytes() != identity, 60, member.log)
    member.kill()
    assert "was removed from cluster" in refusal(member)
    assert set(cluster.members()) == {1}


@pytest.mark.long
def test_joining_over_tls_needs_the_right_authority(own_sites, tmp_path):
    make_certificate(tmp_path)
    make_certificate(tmp_path, "other-")
    cluster = own_sites(ALONE).start()
    first, node = cluster.node(1), cluster.applicant()
    first.stop()
    cluster.admin = {"tls": f"{{certificate_file: {tmp_path}/cert.pem, private_key_file: {tmp_path}/key.pem}}"}
    cluster.write_configuration(first)
    cluster.admin = {}
    first.start()
    node.environment["RUSTFS_JOIN_URL"] = first.admin_url.replace("http", "https")
    for name, words in [("key.pem", "the CA file"), ("other-cert.pem", "certificate")]:
        node.environment["RUSTFS_JOIN_CA_FILE"] = str(tmp_path / name)
        assert words in refusal(node)
    node.environment["RUSTFS_JOIN_CA_FILE"] = str(tmp_path / "cert.pem")
    cluster.wait_until_ready(nodes=[node.start()])
    assert node.status()["node_id"] == 2


def test_a_spare_replaces_a_dead_voter_but_not_during_a_short_outage_or_a_pause(own_sites):
    cluster = own_sites(raft=CALM).start()
    leader = cluster.wait_for_leader()
    put(leader, "/photos")
    put(leader, "/photos/large", LARGE)
    spare = cluster.join()
    victim, other = (node for node in cluster.founders if node is not leader)
    assert rustfs_admin("autopilot", "set", "--voters", "east=5", node=leader).code == 1
    assert autopilot(cluster)["state"] == "off"
    cluster.run("autopilot", "set", "--voters", "east=3", "--stable-after", "100ms")

    def lose_victim():
        victim.kill()
        wait_until(lambda: f"replace node {victim.number}" in autopilot(cluster)["next"].lower(), 60, lambda: autopilot(cluster))

    lose_victim()
    cluster.wait_until_ready(nodes=[victim.start()])
    wait_until(lambda: autopilot(cluster)["plan_met"], 60, lambda: autopilot(cluster))
    assert cluster.voters() == {1, 2, 3} and not autopilot(cluster)["decisions"]

    lose_victim()
    cluster.run("autopilot", "pause")
    cluster.run("autopilot", "set", "--replace-after", "1s")
    put(leader, "/photos/during", b"the pause")
    wait_until(lambda: cluster.members()[victim.number].get("lag_ms", 0) > 2000, 60, cluster.members)
    assert cluster.voters() == {1, 2, 3} and autopilot(cluster)["state"] == "paused"
    cluster.run("autopilot", "resume")
    wait_until(lambda: cluster.voters() == {leader.number, other.number, spare.number}, 60, lambda: autopilot(cluster))
    assert cluster.members()[victim.number]["duty"] == "spare"

    cluster.run("autopilot", "set", "--reap-after", "1s")
    wait_until(lambda: victim.number not in cluster.members(), 60, lambda: autopilot(cluster))
    wait_until(lambda: len(autopilot(cluster)["decisions"]) == 2, 60, lambda: autopilot(cluster))
    other.kill()
    put(spare, "/photos/after", b"the spare makes the quorum")
    assert get(spare, "/photos/large") == LARGE


@pytest.mark.long
def test_a_reader_serves_large_bodies_leaves_and_comes_back_by_itself(own_sites):
    cluster = own_sites(ALONE).start()
    voter = cluster.node(1)
    put(voter, "/photos")
    put(voter, "/photos/old", LARGE)
    reader = cluster.join(role="reader", token=cluster.token("reader", count=1))

    def serves_as(number):
        wait_until(lambda: (reader.status() or {}).get("node_id") == number and reader.is_ready(), 60, reader.log)
        assert get(reader, "/photos/old") == LARGE
        assert {each: row["duty"] for each, row in cluster.members(voter).items()} == {1: "voter", number: "reader"}

    serves_as(2)
    assert not Server(reader.data).body_files()
    put(reader, "/photos/new", LARGE[::-1])
    assert rustfs_admin("metadata", "add-node", "--id", 2, "--address", reader.peer_address, node=voter).code == 1
    reader.kill()
    assert get(voter, "/photos/new") == LARGE[::-1]
    reader.start()
    serves_as(2)

    assert reader.stop() == 0
    # The leader answers before it has applied the departure.
    wait_until(lambda: set(cluster.members(voter)) == {1}, 60, reader.log)
    (reader.data / "notes").write_text("not the node's")
    reader.start()
    serves_as(3)

    reader.kill()
    cluster.run("autopilot", "set", "--voters", "east=1", "--reap-readers-after", "1s")
    wait_until(lambda: set(cluster.members(voter)) == {1}, 60, lambda: autopilot(cluster))
    cluster.run("autopilot", "off")
    reader.start()
    serves_as(4)
    assert (reader.data / "notes").exists()


def test_no_cleanup_deletes_foreign_files_or_follows_a_link(own_sites, tmp_path):
    backups = tmp_path / "backups"
    backups.mkdir()
    for name in ("manifest", "2026-01-31"):
        (backups / name).write_text("not the node's")
    before = contents(backups)
    cluster = own_sites(ALONE).start()
    reader = cluster.join(role="reader")
    snapshots = reader.data / "raft" / "snapshot"
    reader.kill()
    shutil.rmtree(snapshots / "incoming")
    for name in ("backups", "incoming", "taking", "2026-10"):
        (snapshots / name).symlink_to(backups)
    cluster.wait_until_ready(nodes=[reader.start()])
    assert contents(backups) == before

    assert reader.stop() == 0
    words = refusal(reader)
    assert words.startswith(f"rustfs-metadata: {reader.data} ") and "'backups'" in words
    assert contents(backups) == before and set(cluster.members()) == {1}
    (snapshots / "backups").unlink()
    cluster.wait_until_ready(nodes=[reader.start()])


@pytest.mark.long
def test_a_reader_joins_at_the_address_of_a_dead_one_and_after_a_start_that_no_leader_reached(own_sites):
    cluster = own_sites(ALONE).start()
    voter, reader = cluster.node(1), cluster.join(role="reader")
    put(voter, "/photos")

    def start_empty():
        reader.kill()
        shutil.rmtree(reader.data)
        reader.data.mkdir()
        cluster.write_configuration(reader)
        return cluster.admitted(reader.start())

    cluster.wait_until_ready(nodes=[start_empty()])
    put(reader, "/photos/large", LARGE)
    assert set(cluster.members(voter)) == {1, 2, 3}

    with socket.socket() as deaf:
        deaf.bind(("127.0.0.1", 0))
        reader.environment["RUSTFS_ADVERTISE_ADDRESS"] = f"127.0.0.1:{deaf.getsockname()[1]}"
        assert start_empty().number == 4
        del reader.environment["RUSTFS_ADVERTISE_ADDRESS"]
        cluster.run("autopilot", "set", "--voters", "east=1", "--reap-readers-after", "1s", node=voter)
        reader.kill()
        wait_until(lambda: set(cluster.members(voter)) == {1}, 60, lambda: autopilot(cluster))
    cluster.run("autopilot", "off")
    cluster.wait_until_ready(nodes=[reader.start()])
    assert get(reader, "/photos/large") == LARGE


@pytest.mark.long
def test_the_script_starts_two_sites_and_starts_them_again(tmp_path):
    first = free_port_row(9)
    command = [str(each) for each in (ROOT / "script" / "cluster", BINARY, "1+2", tmp_path, first, first + 3, first + 6, "off")]
    for _ in range(2):
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True, env=ENVIRONMENT) as script:
            try:
                assert "ready\n" in script.stdout
                status = rustfs_admin("site", "status", "--output", "json", "--endpoint", f"http://127.0.0.1:{first + 3}").document
            finally:
                script.terminate()
        assert script.returncode == 0
        assert [(site["name"], site["voters"], site["learners"]) for site in status["sites"]] == [("east", [1], []), ("west", [], [2, 3])]


@pytest.mark.parametrize("options", ["--standby x", "--nodes 5 --standby 5", "--join 4 --standby 1"])
def test_the_script_refuses_a_wrong_standby(options):
    done = subprocess.run([ROOT / "script" / "server", *options.split()], capture_output=True, text=True, check=False)
    assert done.returncode == 64 and "standby" in done.stderr and "unknown option" not in done.stderr
