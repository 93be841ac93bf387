"""`rustfs-admin doctor` finds what is wrong on any node, and a full cluster says that it is full."""

import contextlib
import json
import os
import re
import shutil
import subprocess

import pytest
import requests
from support.admin import ask, rustfs_admin
from support.cluster import ROOT, wait_until
from support.console import Console, chromium
from support.disk import SmallDisk
from support.keyring import encryption_section
from support.server import freeze

CALM = {"election_timeout_ms": 3000}
SECRET = "never-to-be-shown"


def findings(node, *options):
    run = rustfs_admin("doctor", "--output", "json", *options, node=node)
    found = run.document["findings"]
    assert run.code == any(each["severity"] == "failure" for each in found), run
    return found


def wait_for(node, severity, check, nodes, words, *options):
    def is_found():
        wanted = (severity, check, nodes)
        return any((each["severity"], each["check"], each["nodes"]) == wanted and words in each["message"] for each in findings(node, *options))

    wait_until(is_found, 60, lambda: findings(node, *options))


def test_every_page_that_the_doctor_names_exists():
    sources = "".join(path.read_text() for path in (ROOT / "Sources" / "Interfaces" / "Doctor").iterdir())
    links = re.findall(r'"(docs/\w+/[\w-]+\.md)(?:#([\w-]+))?"', sources)
    assert len(links) > 20
    for page, fragment in links:
        headings = re.findall(r"^#+ (.*)", (ROOT / page).read_text(), re.MULTILINE)
        assert not fragment or fragment in [each.lower().replace(" ", "-") for each in headings], page


def test_one_node_examines_all_others_with_or_without_a_quorum(own_cluster, tmp_path):
    cluster = own_cluster(raft=CALM, extra=encryption_section(tmp_path / "keyring"))
    first, second, third = cluster.nodes
    cluster.extra = encryption_section(tmp_path / "other-keyring")
    cluster.write_configuration(third)
    third.environment = {"RUSTFS_REGION": "eu-west-1", "RUSTFS_ACCESS_KEY": "operator", "RUSTFS_SECRET_KEY": SECRET}
    cluster.start()
    wait_for(first, "warning", "settings", [], "s3.region differs: eu-west-1 on node 3; not set on nodes 1, 2")
    assert len([each for each in findings(first) if each["check"] == "settings"]) == 1
    wait_for(third, "failure", "credentials", [1, 2], "publicly known")
    wait_for(first, "failure", "keys", [1, 2, 3], "the key 'first'")
    wait_for(first, "warning", "backup", [], "No good backup")
    fingerprint = ask(third, "GET", "/encryption")[1]["default_key"]["version"]
    status, diagnosis = ask(first, "GET", "/diagnosis")
    assert status == 200
    assert fingerprint not in json.dumps(diagnosis)

    second.kill()
    freeze(third.process)
    wait_for(first, "failure", "health", [], "No leader", "--timeout", "1")
    wait_for(first, "failure", "health", [2, 3], "not responding", "--timeout", "1")
    run = rustfs_admin("doctor", "--timeout", "1", "--endpoint", f"127.0.0.1:{second.admin_port}", node=first)
    assert "Examined 1 of 3 nodes." in run.out
    assert re.search(r"certificates +ok on node 1", run.out)
    assert rustfs_admin("doctor", node=second).code == 69


@pytest.mark.long
def test_credentials_that_differ_are_named_without_a_hash(own_cluster, tmp_path):
    cluster = own_cluster(2, raft=CALM)
    token = tmp_path / "token"
    for node in cluster.nodes:
        own = f"{SECRET}-{node.number}"
        (tmp_path / own).write_text(own)
        (tmp_path / "same").write_text(SECRET)
        token.write_text(SECRET)
        # Neither the order of a list nor the form of a secret is a difference.
        form = f"secret_key: {SECRET}" if node.number == 1 else f"secret_key_file: {tmp_path}/same"
        users = [f"{{name: same, access_key: SAME, {form}}}"]
        users.insert(node.number - 1, f"{{name: judy, access_key: JUDY, secret_key: {own}}}")
        cluster.extra = f"""
bootstrap: {{users: [{", ".join(users)}]}}
notifications: {{webhooks: [{{name: hook, url: '{cluster.nodes[0].s3_url}/{own}', secret_file: {tmp_path / own}}}]}}
"""
        cluster.admin = {"token_file": token if node.number == 1 else tmp_path / "same"}
        cluster.write_configuration(node)
        node.environment = {"RUSTFS_ACCESS_KEY": "operator", "RUSTFS_SECRET_KEY": own}
    cluster.start()

    def differences():
        run = rustfs_admin("doctor", "--bundle", "-", node=cluster.nodes[1], environment={"RUSTFS_ADMIN_TOKEN": SECRET})
        assert SECRET not in run.out
        assert {value for report in run.document["reports"] for value in report["credentials"].values()} == {"#1", "#2"}
        found = [each for each in run.document["findings"] if each["check"] == "credentials" and " differs: " in each["message"]]
        return {each["message"].split()[0]: each["severity"] for each in found}

    expected = {
        "s3.secret_key": "failure", "bootstrap.users[judy].secret_key": "warning",
        "notifications.webhooks[hook].secret": "warning", "notifications.webhooks[hook].url": "warning",
    }
    assert differences() == expected
    token.write_text(f"{SECRET}-replaced")
    assert differences() == {**expected, "admin.token": "failure"}


def test_the_bundle_of_a_single_node_has_no_secret(own_cluster, tmp_path, monkeypatch):
    cluster = own_cluster(1, admin={"token": SECRET})
    (node,) = cluster.nodes
    # A single node does not listen there.
    closed = f"127.0.0.1:{node.peer_port}"
    cluster.extra = f"""
notifications: {{webhooks: [{{name: hook, url: 'http://{closed}/{SECRET}?token={SECRET}', secret: {SECRET}}}]}}
outbound: {{proxy: 'http://user:{SECRET}@{closed}'}}
stores: [{{name: far, url: 'http://{closed}', bucket: far, access_key: {SECRET}, secret_key: {SECRET}, session_token: {SECRET}}}]
bootstrap: {{users: [{{name: judy, access_key: JUDYJUDYJUDYJUDY, secret_key: {SECRET}}}]}}
"""
    cluster.write_configuration(node, engine="local")
    node.environment = {"RUSTFS_ACCESS_KEY": SECRET, "RUSTFS_SECRET_KEY": SECRET}
    cluster.start()
    monkeypatch.chdir(tmp_path)

    def doctor(*options):
        return rustfs_admin("doctor", *options, node=node, environment={"RUSTFS_ADMIN_TOKEN": SECRET})

    assert rustfs_admin("doctor", node=node).code == 77
    run = doctor("--bundle")
    assert run.code == 0, run
    path = tmp_path / "rustfs-doctor.json"
    text = path.read_text()
    assert path.stat().st_mode & 0o077 == 0
    assert SECRET not in text
    assert (node.data / "master.key").read_text().strip() not in text
    settings = json.loads(text)["reports"][0]["settings"]
    assert settings["notifications.webhooks[hook].url"] == f"http://{closed}/…"
    assert [settings[key] for key in ("s3.secret_key", "stores[far].bucket", "log.level")] == ["(hidden)", "far", "info"]
    again = doctor("--bundle", path)
    assert (again.code, "File exists" in again.err, path.read_text()) == (66, True, text)
    assert doctor("--bundle", "-").document["reports"][0]["settings"] == settings


def test_a_disk_without_inodes_is_full(own_cluster, tmp_path):
    try:
        disk = SmallDisk(tmp_path / "disk", size="2g,nr_inodes=3000")
    except (OSError, subprocess.CalledProcessError) as error:
        pytest.skip(f"a small file system cannot be mounted: {error}")
    with contextlib.closing(disk):
        cluster = own_cluster(1, data_directories={1: disk.path / "data"})
        (node,) = cluster.nodes
        cluster.write_configuration(node, engine="local")
        cluster.start()
        assert node.status()["disks"][0]["state"] == "ok"
        for left, severity in ((200, "warning"), (50, "failure")):
            for number in range(os.statvfs(disk.path).f_favail - left):
                (disk.path / f"{left}-{number}").touch()
            wait_for(node, severity, "space", [1], "inodes left")


@pytest.mark.long
def test_a_full_cluster_is_not_healthy_but_serves_reads_and_deletions(own_cluster, tmp_path):
    # Twice the free space is far from both limits: writes stop at the reserve, and deletions at a quarter of it.
    reserve = 2 * shutil.disk_usage(tmp_path).free
    if reserve > 1 << 40:
        pytest.skip("no reserve is large enough for this disk")
    cluster = own_cluster(raft=CALM).start()
    node = cluster.nodes[0]
    assert node.client().request("PUT", "/files").status == 200
    assert node.client().request("PUT", "/files/old", body=b"old").status == 200
    cluster.storage = {"reserved_bytes": reserve}
    for each in cluster.nodes:
        each.kill()
        cluster.write_configuration(each)
    cluster.start()

    def members():
        return [(each["status"], [problem["code"] for problem in each.get("problems", [])]) for each in node.status()["nodes"]]

    wait_until(lambda: members() == [("unhealthy", ["disk_full"])] * 3, 60, members)
    client = node.client()
    assert [client.request("PUT", "/files/new", body=b"new").status for _ in range(5)] == [507] * 5
    assert client.request("PUT", "/files", query="website=", body=b"x").status == 501
    assert client.request("GET", "/files/old").body == b"old"
    assert client.request("DELETE", "/files/old").status == 204
    assert node.is_ready()
    assert 'rustfs_metadata_disk_full{disk="kv_path"} 1' in node.admin("/metrics")[1]
    assert "Disk of kv_path: FULL" in rustfs_admin("metadata", "status", node=node).out
    assert {number for each in findings(node) if "kv_path is full" in each["message"] for number in each["nodes"]} == {1, 2, 3}
    wait_for(node, "warning", "health", [1], "5 of 8 S3 requests")
    # The nodes have to be stopped one by one to get larger disks.
    assert requests.get(f"{node.s3_url}/minio/health/cluster?maintenance=true", timeout=30).status_code == 200
    leader = cluster.wait_for_leader()
    heir = next(each for each in cluster.nodes if each is not leader)
    with chromium() as browser:
        console = Console(browser)
        console.sign_in(node, page="members")
        console.press("Make leader", console.row(f"Node {heir.number}"))
        console.is_told(f"Node {heir.number} is now the leader.")
