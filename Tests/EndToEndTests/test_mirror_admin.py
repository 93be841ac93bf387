"""What operators see of a mirror, when they ask a node that does not copy."""

import json
import re
import threading

import pytest
import requests
from support.admin import ask, rustfs_admin
from support.clients import make_client, make_user
from support.cluster import Cluster, wait_until
from support.console import Console, chromium

TOKEN, METRICS_TOKEN = "administrator-" * 3, "prometheus-" * 4
# It must stay text in a terminal and in a browser.
SECRET_KEY = "payroll\x1b[2J\n<img src=x>"
PRINTED_KEY = r"payroll\u001B[2J\n<img src=x>"


@pytest.fixture(scope="module")
def target(server):
    client = make_client(server)
    for bucket in ("copy-of-photos", "copy-of-secrets"):
        client.create_bucket(Bucket=bucket)
    return client


@pytest.fixture(scope="module")
def cluster(workspace, server, target):
    """`photos` is copied, `secrets` has a key that cannot be, and the target lacks the bucket for `invoices`."""
    mirrors = [
        {"name": f"far-{bucket}", "bucket": bucket, "url": server.s3_url, "to_bucket": f"copy-of-{bucket}",
         "access_key": "rustfsadmin", "secret_key": "rustfsadmin"}
        for bucket in ("photos", "secrets", "invoices")]
    (workspace / "metrics-token").write_text(METRICS_TOKEN)
    cluster = Cluster(
        workspace / "mirrored", raft={"election_timeout_ms": 3000}, storage={"reserved_bytes": 1 << 20},
        admin={"token": TOKEN, "metrics_token_file": workspace / "metrics-token"}, extra=f"mirrors: {json.dumps(mirrors)}\n")
    try:
        cluster.start()
        source = make_client(cluster.nodes[0])
        for bucket in ("photos", "secrets", "invoices"):
            source.create_bucket(Bucket=bucket)
            source.put_object(Bucket=bucket, Key="plain", Body=b"plain")
        # Without TLS, it must not be sent.
        source.put_object(Bucket="secrets", Key=SECRET_KEY, Body=b"secret", ServerSideEncryption="AES256")

        def has_settled():
            photos, secrets, invoices = ask(follower(cluster), "GET", "/mirrors", token=TOKEN)[1]["mirrors"]
            return (
                photos["copied"] and secrets["skipped_count"] and invoices["state"] == "failing" and invoices["lag_ms"]
                and all((each["state"], each["lag_ms"]) == ("following", 0) for each in (photos, secrets)))

        wait_until(has_settled, 60, lambda: admin(cluster, "mirror", "status"))
        yield cluster
    finally:
        cluster.close()


def follower(cluster):
    leader = cluster.wait_for_leader()
    return next(node for node in cluster.nodes if node is not leader)


def admin(cluster, *arguments):
    return rustfs_admin(*arguments, node=follower(cluster), environment={"RUSTFS_ADMIN_TOKEN": TOKEN})


def test_the_status_and_the_doctor_show_the_leaders_figures(cluster):
    # A follower's status has the figures that the leader last sent it.
    settled = re.compile(r"far-photos: following, up to date.*far-secrets: following, up to date.*Skipped: 1 key", re.DOTALL)
    wait_until(lambda: settled.search(admin(cluster, "metadata", "status").out), 10, "the status catches up")
    for command in ("metadata", "mirror"):
        text = admin(cluster, command, "status").out
        assert "Mirror far-photos: following, up to date" in text and "Last comparison: " in text, text
        assert re.search(r"Mirror far-invoices: FAILING, .* behind\n(  .*\n)*  Last error: .*NoSuchBucket", text), text
        assert f"    {PRINTED_KEY}: " in text and "\x1b" not in text, text
    (one,) = admin(cluster, "mirror", "status", "far-secrets", "--output", "json").document["mirrors"]
    assert [each["key"] for each in one["skipped"]] == [SECRET_KEY]
    for command in ("status", "compare"):
        unknown = admin(cluster, "mirror", command, "near")
        assert unknown.code == 1 and "no mirror 'near'; it has far-photos, " in unknown.err, unknown

    bundle = admin(cluster, "doctor", "--bundle", "-")
    skips, fails = (each["message"] for each in bundle.document["findings"] if each["check"] == "mirrors")
    assert "far-secrets cannot copy: 1" in skips and re.search("far-invoices is failing .*NoSuchBucket", fails)
    assert "payroll" not in bundle.out


def test_only_administrators_see_keys_and_errors(cluster):
    for token, has_names in ((None, False), (METRICS_TOKEN, True)):
        status = ask(follower(cluster), "GET", "/metadata/status", token=token)[1]
        assert [each["skipped_count"] for each in status["mirrors"]] == [0, 1, 0]
        page = requests.get(
            f"http://127.0.0.1:{cluster.wait_for_leader().admin_port}/metrics", headers={"Authorization": f"Bearer {token}"}).text
        assert re.search(r"^rustfs_metadata_mirror_skipped_keys\{.*\} 1(\.0)?$", page, re.MULTILINE)
        assert any(float(lag) > 0 for lag in re.findall(r"^rustfs_metadata_mirror_lag_seconds\{.*\} (.*)", page, re.MULTILINE))
        for text in (json.dumps(status), page):
            assert ("far-photos" in text) == has_names and not re.search("payroll|copy-of-|NoSuchBucket", text)
        assert ask(follower(cluster), "GET", "/mirrors", token=token)[0] == 401


def test_a_node_without_mirrors_shows_nothing_of_them(server):
    for text in (server.admin("/metrics")[1], *(rustfs_admin(*command, "--endpoint", server.admin_url).out for command in (
            ["metadata", "status"], ["metadata", "status", "--output", "json"], ["doctor"]))):
        assert text and not re.search(r"^mirrors|^Mirror|_mirror_|\"mirrors\"", text, re.MULTILINE)


@pytest.mark.long
def test_the_console_shows_keys_as_text_and_only_to_administrators(cluster):
    node = follower(cluster)
    viewer = make_user(node, "viewer", {"Action": "rustfs:ViewCluster"})
    with chromium() as browser:
        console = Console(browser)
        console.sign_in(node, make_user(node, "operator", {"Action": "rustfs:*"}))
        console.sees("<img src=x>")
        console.sees("NoSuchBucket", console.row("copy-of-invoices"))
        console.inspect("mirrors")
        other = Console(browser)
        other.sign_in(node, viewer)
        other.sees("The mirror far-secrets cannot copy 1 key")
        assert not re.search("payroll|copy-of-|NoSuchBucket", other.page.content())
        assert not console.errors + other.errors


def test_a_comparison_names_what_differs_but_not_what_is_on_its_way(cluster, target):
    source, is_done = make_client(cluster.nodes[0]), threading.Event()
    target.put_object(Bucket="copy-of-photos", Key="theirs", Body=b"theirs")

    def write():
        number = 0
        while not is_done.is_set():
            number += 1
            source.put_object(Bucket="photos", Key=f"busy-{number % 3}", Body=str(number).encode())

    writer = threading.Thread(target=write)
    writer.start()
    try:
        busy = admin(cluster, "mirror", "compare", "far-photos")
    finally:
        is_done.set()
        writer.join()
    assert busy.code == 0 and busy.out.startswith("extra     theirs\n") and "The target has everything." in busy.out, busy

    target.put_object(Bucket="copy-of-photos", Key="plain", Body=b"other")
    damaged = admin(cluster, "mirror", "compare", "far-photos", "--output", "json")
    *differences, summary = map(json.loads, damaged.out.splitlines())
    assert differences == [{"key": "plain", "kind": "content"}, {"key": "theirs", "kind": "extra"}]
    assert (damaged.code, summary["different"], summary["extra"], summary["settled"]) == (1, 1, 1, True)

    skipped = admin(cluster, "mirror", "compare", "far-secrets")
    assert skipped.code == 1 and skipped.out.startswith(f"skipped   {PRINTED_KEY} ("), skipped
    unreadable = admin(cluster, "mirror", "compare", "far-invoices")
    assert unreadable.code == 2 and "NoSuchBucket" in unreadable.err, unreadable
    assert ask(cluster.nodes[0], "POST", "/mirrors/far-photos/compare", {"after": "?"}, token=TOKEN)[0] == 400


@pytest.mark.long
def test_a_comparison_goes_through_several_stretches(cluster, target):
    source = make_client(cluster.nodes[0])
    keys = [f"many/{number:04}" for number in range(1100)]
    for key in keys:
        source.put_object(Bucket="secrets", Key=key, Body=b"")
    wait_until(lambda: ask(cluster.nodes[0], "GET", "/mirrors", token=TOKEN)[1]["mirrors"][1]["copied"] > len(keys), 120, "not copied")
    for key in (keys[0], keys[-1]):
        target.delete_object(Bucket="copy-of-secrets", Key=key)
    *differences, summary = map(json.loads, admin(cluster, "mirror", "compare", "far-secrets", "--output", "json").out.splitlines())
    assert [each["key"] for each in differences] == [keys[0], keys[-1], SECRET_KEY] and summary["compared"] == len(keys) + 2


@pytest.mark.long
def test_a_leader_without_the_mirrors_is_noticed(cluster):
    node = follower(cluster)
    node.stop()
    cluster.extra = ""
    cluster.write_configuration(node)
    node.start()
    cluster.wait_until_ready()

    def severities():
        findings = admin(cluster, "doctor", "--output", "json").document["findings"]
        own = [each for each in findings if each["nodes"] == [node.number]]
        return [each["severity"] for each in own if "lacks the mirror far-photos" in each["message"]]

    wait_until(lambda: severities() == ["warning"], 30, severities)
    wait_until(lambda: admin(cluster, "metadata", "transfer-leadership", "--to", node.number).code == 0, 30, "no transfer")
    wait_until(lambda: "Mirror far-photos: STOPPED" in admin(cluster, "metadata", "status").out, 30, "it is not shown as stopped")
    assert severities() == ["failure"]
