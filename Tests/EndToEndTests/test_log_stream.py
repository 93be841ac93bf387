"""A node works on when its log cannot be written, and the audit lines that get through are whole."""

import contextlib
import fcntl
import json
import mmap
import os
import subprocess

import pytest
from support.cluster import BINARY, ENVIRONMENT, wait_until
from support.disk import SmallDisk
from support.light import LightClient
from support.server import freeze


@pytest.fixture
def node(own_cluster, tmp_path):
    cluster = own_cluster(1, extra=f"log: {{format: json, access: {{target: {tmp_path}/access.log}}}}\n")
    cluster.write_configuration(cluster.nodes[0], engine="local")
    return cluster.nodes[0]


@contextlib.contextmanager
def on_full_pipe(node):
    """Starts the node as after a restart behind `2>&1 | reader`, whose reader hangs."""
    ours, theirs = os.pipe()
    os.write(theirs, b"\n" * fcntl.fcntl(theirs, fcntl.F_GETPIPE_SZ))
    command = [BINARY, "--config", node.configuration_path, "--grpc-address", "off"]
    node.process = subprocess.Popen(command, stdout=theirs, stderr=theirs, env=ENVIRONMENT)
    os.close(theirs)
    with open(ours, "rb", buffering=0) as stream:
        os.set_blocking(ours, False)
        node.cluster.wait_until_ready()
        yield stream


def audit(node, bucket):
    client = LightClient(node.s3_port, timeout=60)
    assert (client.request("PUT", f"/{bucket}").status, client.request("DELETE", f"/{bucket}").status) == (200, 204)


def audited_buckets(lines):
    return [json.loads(line)["metadata"]["bucket"] for line in lines if "S3 access changed" in line]


def test_a_hung_reader_stops_neither_requests_nor_the_access_log_nor_a_shutdown(node, tmp_path):
    with on_full_pipe(node):
        audit(node, "first")
        assert node.stop() == 0
    assert "DeleteBucket" in (tmp_path / "access.log").read_text()


def test_a_reader_that_returns_gets_the_waiting_lines(node):
    seen = bytearray()
    with on_full_pipe(node) as stream:
        audit(node, "first")
        audit(node, "second")

        def has_caught_up():
            seen.extend(stream.read() or b"")
            return b'"/second"' in seen and b"\nready\n" in seen

        wait_until(has_caught_up, 60, seen.strip)
    assert audited_buckets(seen.decode().splitlines()) == ["first", "second"]


def test_half_a_line_on_a_full_disk_does_not_spoil_the_next_one(node, tmp_path):
    try:
        disk = SmallDisk(tmp_path / "disk", size="1m")
    except (OSError, subprocess.CalledProcessError) as error:
        pytest.skip(f"a file system of its own cannot be mounted: {error}")
    with contextlib.closing(disk):
        node.log_path = disk.path / "server.log"
        node.cluster.start()
        wait_until(lambda: "The server is ready" in node.log(), 60, node.log)
        with node.log_path.open("ab") as log:
            log.write(b"\n" * ((-20 - log.tell()) % mmap.PAGESIZE))
        disk.fill()
        audit(node, "first")
        disk.clear()
        audit(node, "second")
        assert audited_buckets(node.log().splitlines())[-1] == "second"


@pytest.mark.long
def test_a_shutdown_logs_a_write_that_has_lost_its_client_and_its_quorum(own_cluster):
    cluster = own_cluster(extra="log: {access: {target: stdout}}\n").start()
    leader = cluster.wait_for_leader()
    assert leader.client().request("PUT", "/files").status == 200
    for other in set(cluster.nodes) - {leader}:
        freeze(other.process)
    with contextlib.closing(leader.client(timeout=1)) as client, contextlib.suppress(TimeoutError):
        client.request("DELETE", "/files")
    assert leader.stop() == 0
    assert "DeleteBucket" in leader.log()
    assert "DeleteBucket" in leader.output_path.read_text()
