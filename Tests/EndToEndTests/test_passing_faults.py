"""A full disk, a lack of descriptors and a slow resolver pass, and the node serves again. Other faults fail its liveness check."""

import contextlib
import errno
import http.client
import os
import pathlib
import re
import resource
import signal
import socket
import subprocess
import time

import grpc
import pytest
from support.cluster import wait_until
from support.disk import SmallDisk
from support.receiver import ARN, Receiver
from support.rpc import Store
from support.server import freeze

PATIENCE = 90


@pytest.fixture(scope="module")
def library(tmp_path_factory):
    path = tmp_path_factory.mktemp("faults") / "faults.so"
    source = pathlib.Path(__file__).parent / "support" / "faults.c"
    subprocess.run(["cc", "-Wall", "-Werror", "-shared", "-fPIC", "-o", path, source, "-ldl"], check=True)
    return path


@pytest.fixture
def faults(library, tmp_path):
    """The environment of a node whose faults are switched by files in `tmp_path`."""
    return {"LD_PRELOAD": str(library), "FAULTS": str(tmp_path)}


@pytest.fixture
def single(own_cluster):
    """A single node on fixed ports, not yet started."""
    cluster = own_cluster(1)
    cluster.write_configuration(cluster.nodes[0], engine="local")
    return cluster.nodes[0]


def ask(node, method, path, body=b""):
    """The reply, or None if the node does not answer."""
    with contextlib.closing(node.client(timeout=30)) as client, contextlib.suppress(OSError, http.client.HTTPException):
        return client.request(method, path, body=body)
    return None


def put(node, path, body=b""):
    reply = ask(node, "PUT", path, body)
    return reply and reply.status


def start(node):
    node.start()
    wait_until(node.is_ready, PATIENCE, node.log)
    assert put(node, "/files") == 200 and put(node, "/files/kept", b"kept") == 200


def logged(node, text):
    wait_until(lambda: text in node.log(), PATIENCE, node.log)


def serves_again(node):
    wait_until(lambda: put(node, "/files/new", b"new") == 200, PATIENCE, node.log)
    assert ask(node, "GET", "/files/kept").body == b"kept"
    assert node.ended() is None


def restarts(node):
    return int(re.search(r"^rustfs_metadata_self_restarts_total (\d+)", node.admin("/metrics", 30)[1], re.MULTILINE)[1])


def stop_by(number, node, directory):
    """Has one fsync of a write fail with this error."""
    (directory / "sync").write_text(str(number))
    assert put(node, "/files/unknown", b"x") == 500


@pytest.mark.long
def test_a_follower_serves_again_when_its_disk_has_room(own_cluster, tmp_path):
    try:
        disk = SmallDisk(tmp_path / "disk", size="400m")
    except (OSError, subprocess.CalledProcessError) as error:
        pytest.skip(f"a file system of its own cannot be mounted: {error}")
    with contextlib.closing(disk):
        cluster = own_cluster(3, data_directories={3: disk.path / "data"}, storage={"reserved_bytes": 32 << 20}).start(PATIENCE)
        other, node = cluster.node(1), cluster.node(3)
        # The node that starts last does not lead.
        node.stop()
        wait_until(lambda: put(other, "/files") in (200, 409), PATIENCE, other.log)
        node.start()
        cluster.wait_until_ready(PATIENCE)
        assert put(other, "/files/kept", b"kept") == 200
        disk.fill()
        for number in range(2000):
            if "The replica has stopped" in node.log():
                break
            assert put(other, f"/files/{number}", os.urandom(120_000)) == 200
        logged(node, "The restart is waiting for resources")
        assert node.admin("/health/live", 30)[0] == 200 and not node.is_ready() and restarts(node) == 0
        disk.clear()
        serves_again(node)
        assert restarts(node) == 1
        cluster.wait_until_equal(PATIENCE)
        assert node.stop() == 0


def test_a_single_node_outlasts_a_quota_that_also_fails_its_restart(single, faults, tmp_path):
    single.environment = faults
    start(single)
    descriptors = len(os.listdir(f"/proc/{single.process.pid}/fd"))
    stop_by(errno.EDQUOT, single, tmp_path)
    wait_until(lambda: single.log().count("Storage has run out") >= 2, PATIENCE, single.log)
    (tmp_path / "sync").unlink()
    serves_again(single)
    assert restarts(single) >= 2
    assert len(os.listdir(f"/proc/{single.process.pid}/fd")) <= descriptors + 8
    assert pathlib.Path(f"/proc/{single.process.pid}/comm").read_text() == "rustfs-metadata\n"
    assert single.stop() == 0


def test_a_broken_configuration_holds_the_restart_back_and_fails_the_liveness_check(single, faults, tmp_path):
    single.environment = faults
    start(single)
    single.configuration_path.write_text("no_such_key: 1\n")
    stop_by(errno.ENOSPC, single, tmp_path)
    (tmp_path / "sync").unlink()
    wait_until(lambda: single.admin("/health/live")[0] == 503, PATIENCE, single.log)
    assert "no longer valid" in single.admin("/health/live", 30)[1]
    assert ask(single, "GET", "/files/kept").body == b"kept"
    assert single.stop() == 0


def test_an_io_error_fails_the_liveness_check_and_each_interface_logs_the_cause_once(single, faults, tmp_path):
    single.environment = faults
    start(single)
    stop_by(errno.EIO, single, tmp_path)
    (tmp_path / "sync").unlink()
    status, text = single.admin("/health/live", 30)
    assert status == 503 and "Input/output error" in text
    assert {put(single, "/files/refused", b"x") for _ in range(50)} == {503}
    with pytest.raises(grpc.RpcError):
        Store(single.grpc_address).CreateBucket(bucket="other")
    lines = [line for line in single.log().splitlines() if "A request has failed" in line]
    assert all("Input/output error" in line for line in lines) and len(lines) < 10
    assert any("status=500" in line for line in lines) and any("interface=gRPC" in line for line in lines)
    assert "restart itself" not in single.log()


def test_a_refused_direct_write_goes_through_the_cache_and_a_failed_one_fails_the_put(single, faults, tmp_path):
    single.environment = faults
    start(single)
    try:
        os.close(os.open(single.data / "probe", os.O_CREAT | os.O_WRONLY | os.O_DIRECT))
    except OSError:
        pytest.skip("the file system has no direct writes")
    body = os.urandom(3_000_000)
    (tmp_path / "direct").write_text(str(errno.EINVAL))
    assert put(single, "/files/large", body) == 200
    (tmp_path / "direct").write_text(str(errno.EIO))
    # The only direct write is the last one, so the client has sent everything when it fails.
    assert put(single, "/files/large", bytes(5 << 18)) == 500
    assert ask(single, "GET", "/files/large").body == body


def test_the_soft_limit_of_descriptors_is_raised(single):
    single.command_prefix = ["prlimit", "--nofile=512:1000"]
    start(single)
    assert resource.prlimit(single.process.pid, resource.RLIMIT_NOFILE) == (1000, 1000)


@pytest.mark.parametrize("limit", [12, 16, 20, 24, 28, 32])
def test_a_start_with_too_few_descriptors_names_the_limit(own_cluster, limit):
    node = own_cluster(1).node(1)
    node.command_prefix = ["prlimit", f"--nofile={limit}"]
    assert node.start().process.wait(PATIENCE) == 1, node.log()
    assert f"`ulimit -Hn`, which is {limit}," in node.log()


@pytest.mark.long
def test_a_busy_node_without_descriptors_survives(single):
    single.command_prefix = ["taskset", "--cpu-list", str(min(os.sched_getaffinity(0)))]
    start(single)
    limits = resource.prlimit(single.process.pid, resource.RLIMIT_NOFILE)
    resource.prlimit(single.process.pid, resource.RLIMIT_NOFILE, (3, limits[1]))
    # After a pause all timers fire at once, so libdispatch's monitor finds waiting tasks and opens files in /proc.
    for _ in range(4):
        freeze(single.process)
        time.sleep(1.1)
        single.process.send_signal(signal.SIGCONT)
        time.sleep(0.2)
        assert single.ended() is None
    resource.prlimit(single.process.pid, resource.RLIMIT_NOFILE, limits)
    serves_again(single)


def test_the_first_outgoing_request_survives_a_lack_of_descriptors(single):
    queue = f"<QueueConfiguration><Queue>{ARN}</Queue><Event>s3:ObjectCreated:*</Event></QueueConfiguration>"
    with contextlib.closing(Receiver()) as receiver, contextlib.closing(single.client(PATIENCE)) as client:
        single.configuration_path.write_text(single.configuration_path.read_text() + receiver.configuration)
        start(single)
        document = f"<NotificationConfiguration>{queue}</NotificationConfiguration>".encode()
        assert client.request("PUT", "/files", "notification=", document, {"x-amz-skip-destination-validation": "true"}).status == 200
        assert not receiver.tests
        limits = resource.prlimit(single.process.pid, resource.RLIMIT_NOFILE)
        resource.prlimit(single.process.pid, resource.RLIMIT_NOFILE, (3, limits[1]))
        assert client.request("PUT", "/files/first").status == 200
        wait_until(lambda: single.ended() or "failed: too many open files" in single.log(), PATIENCE, single.log)
        assert single.ended() is None, single.log()
        resource.prlimit(single.process.pid, resource.RLIMIT_NOFILE, limits)
        wait_until(lambda: ("ObjectCreated:Put", "first") in receiver.seen, PATIENCE, single.log)


def test_clients_leave_descriptors_for_storage_with_a_hard_limit_of_1024(single):
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (min(hard, 8192), hard))
    single.command_prefix = ["prlimit", "--nofile=1024:1024"]
    start(single)
    assert "The open file limit is low" in single.log()
    with contextlib.ExitStack() as connections:
        for port, count in ((single.grpc_port, 500), (single.admin_port, 100), (single.s3_port, 1000)):
            for _ in range(count):
                connections.enter_context(socket.create_connection(("127.0.0.1", port), PATIENCE))
        wait_until(lambda: put(single, "/files/large", bytes(1 << 20)) == 200, PATIENCE, single.log)
        assert len(os.listdir(f"/proc/{single.process.pid}/fd")) < 512 + 3 * os.cpu_count()
    assert "Too many open files" not in single.log()
    serves_again(single)


def test_uploads_beyond_the_share_of_open_bodies_are_refused_until_others_end(single):
    single.command_prefix = ["prlimit", "--nofile=1024:1024"]
    # Without gRPC, S3 admits more connections than there may be open bodies.
    single.environment = {"RUSTFS_GRPC_ADDRESS": "off"}
    start(single)
    allowed = int(re.search(r"open_bodies=(\d+)", single.log())[1])
    with contextlib.ExitStack() as uploads:
        for number in range(allowed):
            fields = {"host": f"127.0.0.1:{single.s3_port}", "content-length": str(8 << 20)}
            single.client().sign("PUT", f"/files/{number}", "", b"", fields, payload="UNSIGNED-PAYLOAD")
            head = f"PUT /files/{number} HTTP/1.1\r\n" + "".join(f"{name}: {value}\r\n" for name, value in fields.items()) + "\r\n"
            upload = uploads.enter_context(socket.create_connection(("127.0.0.1", single.s3_port), PATIENCE))
            upload.sendall(head.encode() + bytes(200_000))
        wait_until(lambda: len(list(single.data.glob("metadata/mx/tmp/*"))) == allowed, PATIENCE, single.log)
        assert put(single, "/files/large", bytes(200_000)) == 503
        assert put(single, "/files/small", b"x") == 200
    wait_until(lambda: put(single, "/files/large", bytes(200_000)) == 200, PATIENCE, single.log)


@pytest.mark.long
def test_a_name_that_hangs_does_not_keep_two_other_nodes_apart(own_cluster, faults, tmp_path):
    cluster = own_cluster(3)
    for node in cluster.nodes:
        text = node.configuration_path.read_text()
        node.configuration_path.write_text(re.sub(r'(- id: (\d)\n +address: ")127\.0\.0\.1', r"\1node-\2.localhost", text))
        node.environment = faults
    cluster.start(PATIENCE)
    first, second, dead = cluster.nodes
    (tmp_path / "hangs-node-3.localhost").touch()
    dead.kill()
    wait_until((tmp_path / "asked-node-3.localhost").exists, PATIENCE, first.log)
    second.stop()
    second.start()
    wait_until(lambda: put(second, "/files") in (200, 409), PATIENCE, first.log)
    assert second.stop() == 0
