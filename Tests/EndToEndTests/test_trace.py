"""`rustfs-admin trace` shows the requests of all nodes, and says what it has missed."""

import json
import re
import secrets
import signal
import subprocess

import pytest
import requests
from support.admin import ADMIN_BINARY, ask, rustfs_admin
from support.cluster import ENVIRONMENT, Cluster, wait_until
from support.server import freeze

TOKEN = "a-token-for-tracing-requests"
WITH_TOKEN = {"RUSTFS_ADMIN_TOKEN": TOKEN}


class Tracer:
    def __init__(self, path, nodes, options, stdout):
        self.out, self.err = path.with_suffix(".out"), path.with_suffix(".err")
        endpoints = [f"--endpoint=127.0.0.1:{node.admin_port}" for node in nodes]
        with self.out.open("w") as out, self.err.open("w") as err:
            self.process = subprocess.Popen(
                [ADMIN_BINARY, "trace", *endpoints, *options], stdout=stdout or out, stderr=err, env=ENVIRONMENT | WITH_TOKEN)

    def text(self):
        return self.out.read_text(errors="replace") + self.err.read_text(errors="replace")

    def wait_for(self, pattern):
        wait_until(lambda: re.search(pattern, self.text()), 60, self.text)

    def stop(self):
        self.process.terminate()
        assert self.process.wait(60) == 0, self.text()
        return self.out.read_text().splitlines()


@pytest.fixture
def trace(tmp_path):
    made = []

    def start(nodes, *options, stdout=None):
        made.append(Tracer(tmp_path / str(len(made)), nodes, options, stdout))
        made[-1].wait_for("Tracing node")
        return made[-1]

    yield start
    for each in made:
        with each.process:
            each.process.kill()


@pytest.fixture(scope="module")
def node(workspace):
    token_file = workspace / "trace-token"
    token_file.write_text(TOKEN)
    cluster = Cluster(workspace / "traced", 1, admin={"token_file": token_file})
    try:
        cluster.write_configuration(cluster.nodes[0], engine="local")
        (only,) = cluster.start().nodes
        assert only.client().request("PUT", "/files").status == 200
        yield only
    finally:
        cluster.close()


def poll(node, **fields):
    status, answer = ask(node, "POST", "/trace", fields, token=TOKEN)
    assert status == 200, answer
    return answer["batches"][0]


@pytest.mark.parametrize(("options", "keys"), [
    ("", "a/1 a/2 b c"),
    ("--bucket s3://files/a/", "a/1 a/2"),
    ("--errors --bucket files", "a/2"),
    ("--status-code 2xx --status 403", "a/1 b"),
    ("--funcname s3.putobject,DeleteObject", "a/1 b"),
    ("--interface grpc", ""),
    ("--user nobody", ""),
    ("--user rustfsadmin --prefix b", "b"),
    ("--min-duration 1h", ""),
])
def test_filters(node, trace, options, keys):
    tracer = trace([node], "--output", "json", *options.split())
    client = node.client()
    for method, path in [("PUT", "/files/a/1"), ("GET", "/files/a/2"), ("DELETE", "/files/b"), ("GET", "/other/c")]:
        client.request(method, path)
    for key in keys.split():
        tracer.wait_for(f'"key":"{key}"')
    assert [json.loads(line)["key"] for line in tracer.stop()] == keys.split()


def test_the_json_flag_and_the_gauge(node, trace):
    def count():
        page = requests.get(f"http://127.0.0.1:{node.admin_port}/metrics", headers={"Authorization": f"Bearer {TOKEN}"}, timeout=60)
        return float(re.search(r"^rustfs_metadata_active_traces (.+)", page.text, re.MULTILINE)[1])

    tracer = trace([node], "--json")
    wait_until(lambda: count() == 1, 60, tracer.text)
    node.client().request("GET", "/files/counted")
    tracer.wait_for('"key":"counted"')
    tracer.stop()
    wait_until(lambda: count() == 0, 60, tracer.text)


def test_text_is_escaped_and_the_trace_is_audited_but_not_shown(node, trace):
    before = len(node.log())
    tracer = trace([node], "--all", "--verbose")
    assert node.client().request("PUT", "/files/a\x1b[2J\n\u202e user=x", body=b"12345").status == 200
    tracer.wait_for("PutObject")
    assert ask(node, "GET", "/workers", token=TOKEN)[0] == 200
    tracer.wait_for(r"admin\..*workers")
    put, _ = tracer.stop()
    assert r'[200] s3.PutObject "files/a\u001b[2J\n\u202E user=x" node=1 ' in put
    assert re.search(r"from=127.0.0.1 request_id=\w+ .* in=5 out=0 [\d.]+ms \(\w+ [\d.]+ms", put)
    assert re.findall(r"action=trace by=token from=127.0.0.1 outcome=(\w+)", node.log()[before:]) == ["started", "done"]


@pytest.mark.parametrize(("option", "words"), [
    ("--node=7", "Node 7 is not a member"), ("--status=40", "not a status"), ("--interface=ftp", "not an interface"),
    ("--bucket=s3://", "is empty"), ("--operation=Get*", "wildcards"),
])
def test_a_filter_that_cannot_match_is_refused(node, option, words):
    run = rustfs_admin("trace", option, node=node, environment=WITH_TOKEN)
    assert (run.code, words in run.err) == (64, True), run


def test_a_node_serves_eight_traces(node):
    assert [poll(node, id=str(number))["state"] for number in range(9)] == ["tracing"] * 8 + ["busy"]
    run = rustfs_admin("trace", node=node, environment=WITH_TOKEN)
    for number in range(8):
        poll(node, id=str(number), stop=True)
    assert (run.code, "too many traces" in run.err) == (69, True), run
    assert rustfs_admin("trace", "--timeout", "1s", node=node, environment=WITH_TOKEN).code == 0


def test_a_closed_pipe_is_no_error_but_a_full_disk_is(node, trace):
    tracer = trace([node], stdout=subprocess.PIPE)
    tracer.process.stdout.close()
    assert (tracer.process.wait(60), tracer.text()) == (0, "rustfs-admin: Tracing node 1.\n")
    with open("/dev/full", "w") as full:
        tracer = trace([node], stdout=full)
    node.client().request("GET", "/files")
    assert (tracer.process.wait(60), "No space left" in tracer.text()) == (66, True)


@pytest.mark.long
def test_a_reader_that_pauses_is_told_how_many_lines_it_lost(node, trace):
    tracer = trace([node], stdout=subprocess.PIPE)
    client = node.client()
    for _ in range(5000):
        client.request("GET", "/files/" + "k" * 1000)

    def lost():
        return sum(map(int, re.findall(r"Lost (\d+) line", tracer.err.read_text())))

    with tracer.out.open("w") as out, subprocess.Popen(["cat"], stdin=tracer.process.stdout, stdout=out):
        try:
            wait_until(lambda: lost() + tracer.out.read_text().count("\n") == 5000, 60, lost)
        finally:
            tracer.stop()
    assert lost() > 0


def test_a_trace_needs_credentials_and_ends_with_them(node, trace, workspace, own_cluster):
    assert rustfs_admin("trace", node=node).code == 77
    tracer = trace([node])
    (workspace / "trace-token").write_text(secrets.token_hex(16))
    try:
        assert tracer.process.wait(60) == 77
    finally:
        (workspace / "trace-token").write_text(TOKEN)
    cluster = own_cluster(1)
    cluster.write_configuration(cluster.nodes[0], engine="local")
    run = rustfs_admin("trace", node=cluster.start().nodes[0])
    assert (run.code, "admin.token_file" in run.err) == (77, True), run


@pytest.mark.long
def test_a_trace_follows_all_nodes_through_failures(own_cluster, trace):
    first, second, third = own_cluster(admin={"token": TOKEN}).start().nodes
    tracer, narrow = trace([first, second], "--all"), trace([first], "--all", "--node", "3")

    def is_traced(node, route):
        def is_shown():
            ask(node, "GET", f"/{route}", token=TOKEN)
            return re.search(f"{route} node={node.number}", tracer.text())

        wait_until(is_shown, 60, tracer.text)

    for each in (first, second, third):
        is_traced(each, "workers")
    narrow.wait_for("node=3")
    assert all("node=3" in line for line in narrow.stop())

    freeze(third.process)
    first.kill()
    tracer.wait_for("Node 1 is not traced")
    tracer.wait_for("Node 3 is not traced")
    is_traced(second, "tenants")
    third.process.send_signal(signal.SIGCONT)
    first.start()
    tracer.wait_for("Node 1 has restarted")
    for each in (first, third):
        is_traced(each, "tenants")
    assert second.stop() == 0
    tracer.stop()
