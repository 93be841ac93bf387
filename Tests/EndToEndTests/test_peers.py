"""Between the nodes: a secret or certificates, and strangers at the peers' port."""

import os
import socket
import struct
import subprocess
import threading
import time

import pytest

from support.cluster import BINARY, ENVIRONMENT, Cluster, wait_until
from support.load import Load
from support.server import freeze

BUCKET = "peers"
OLD, NEW = "the-first-secret-of-the-cluster", "the-second-secret-of-the-cluster"


class Authority:
    """A certificate authority that lives for a test, and what it signs for 127.0.0.1."""

    def __init__(self, directory, name):
        self.directory, self.name = directory / name, name
        self.directory.mkdir()
        self.openssl(
            "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "2", "-subj", f"/CN={name}",
            "-keyout", "ca.key", "-out", "ca.pem")

    def openssl(self, *arguments):
        subprocess.run(["openssl", *arguments], cwd=self.directory, check=True, capture_output=True)

    def issue(self, name):
        """The value of `metadata.replication.tls` for a node with a new certificate."""
        (self.directory / f"{name}.ext").write_text("subjectAltName=IP:127.0.0.1\n")
        self.openssl(
            "req", "-new", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", f"/CN={name}",
            "-keyout", f"{name}.key", "-out", f"{name}.csr")
        self.openssl(
            "x509", "-req", "-in", f"{name}.csr", "-CA", "ca.pem", "-CAkey", "ca.key", "-CAcreateserial", "-days", "2",
            "-extfile", f"{name}.ext", "-out", f"{name}.pem")
        files = {"certificate_file": f"{name}.pem", "private_key_file": f"{name}.key", "ca_file": "ca.pem"}
        return "{" + ", ".join(f'{key}: "{self.directory / file}"' for key, file in files.items()) + "}"


def configure(cluster, node, **security):
    cluster.security = security
    cluster.write_configuration(node)


def restart(cluster, node, **security):
    assert node.stop() == 0
    configure(cluster, node, **security)
    node.start()
    wait_until(node.is_ready, 60, node.log)


def put(node, key, body=b"x"):
    return node.client().request("PUT", f"/{BUCKET}/{key}", body=body)


def get(node, key):
    return node.client().request("GET", f"/{BUCKET}/{key}")


@pytest.fixture
def secured(tmp_path):
    """A running cluster whose nodes show certificates to each other, each one of its own."""
    authority = Authority(tmp_path, "ours")
    cluster = Cluster(tmp_path / "cluster")
    tls = {node.number: authority.issue(f"node-{node.number}") for node in cluster.nodes}
    for node in cluster.nodes:
        configure(cluster, node, tls=tls[node.number])
    try:
        cluster.start()
        assert cluster.nodes[0].client().request("PUT", f"/{BUCKET}").status == 200
        yield cluster, tls
    finally:
        cluster.close()


def test_nodes_with_certificates_are_one_cluster_and_a_stranger_stays_outside(secured, tmp_path):
    cluster, tls = secured
    for number, node in enumerate(cluster.nodes):
        assert put(node, f"key-{number}", os.urandom(100_000)).status == 200
    assert {get(node, "key-1").status for node in cluster.nodes} == {200}
    cluster.wait_until_equal()

    # Its disk is a member's; its certificate is not.
    leader = cluster.wait_for_leader()
    odd, other = [node for node in cluster.nodes if node is not leader]
    assert odd.stop() == 0
    configure(cluster, odd, tls=Authority(tmp_path, "theirs").issue("stranger"))
    before = {node.number: node.log() for node in (leader, other)}
    odd.start()

    def refused(node):
        return "a connection failed before its handshake" in node.log().removeprefix(before[node.number])

    wait_until(lambda: refused(leader) and refused(other), 20, lambda: leader.log()[-2000:])
    wait_until(lambda: "cannot connect to a peer" in odd.log(), 20, "the stranger says so, too")
    assert put(other, "without", b"1").status == 200
    assert not odd.is_ready()
    # Said once, however often it tries.
    for node in (leader, other):
        assert node.log().removeprefix(before[node.number]).count("a connection failed before its handshake") == 1

    assert odd.stop() == 0
    configure(cluster, odd, tls=tls[odd.number])
    odd.start()
    cluster.wait_until_ready()
    cluster.wait_until_equal()
    assert get(odd, "without").body == b"1"


def test_a_node_without_certificates_stays_outside(secured):
    cluster, tls = secured
    leader = cluster.wait_for_leader()
    plain = next(node for node in cluster.nodes if node is not leader)
    assert plain.stop() == 0
    configure(cluster, plain)
    before = leader.log()
    plain.start()
    wait_until(lambda: "a connection failed before its handshake" in leader.log().removeprefix(before), 20, "the log says so")
    assert put(leader, "without").status == 200 and not plain.is_ready()


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return crc ^ 0xFFFFFFFF


def hello(node, sender, lane=0):
    """What a peer without TLS says first, as docs/formats/peer-frames.md has it."""
    rest = struct.pack("<BBBHHQQQQQ", 1, lane, 0, 1, 1, 0, sender, 1, node, 0)
    checked = b"rfs-peer" + struct.pack("<H", len(rest) + 4) + rest
    return b"rfs" + bytes([lane]) + checked + struct.pack("<L", crc32c(checked))


def answer(port, first_bytes):
    """All that the node says to somebody until it closes the connection."""
    with socket.create_connection(("127.0.0.1", port), timeout=20) as connection:
        connection.sendall(first_bytes)
        received = b""
        while more := connection.recv(4096):
            received += more
        return received


def test_a_node_with_another_secret_or_none_stays_outside_and_learns_nothing(own_cluster):
    cluster = own_cluster()
    own = cluster.security
    cluster.start()
    assert cluster.nodes[0].client().request("PUT", f"/{BUCKET}").status == 200
    leader = cluster.wait_for_leader()
    odd = next(node for node in cluster.nodes if node is not leader)
    for security in ({"secret": NEW}, {}):
        assert odd.stop() == 0
        configure(cluster, odd, **security)
        before = odd.log()
        odd.start()
        wait_until(lambda: "cannot connect to a peer" in odd.log().removeprefix(before), 20, odd.log)
        assert put(leader, "without").status == 200 and not odd.is_ready()
    # After a reset, the kernel no longer tells the address of a connection.
    for lane in range(4):
        with socket.create_connection(("127.0.0.1", leader.peer_port)) as connection:
            connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            connection.sendall(b"rfs" + bytes([lane]))
    # Without a secret a node answers such a hello. With one, by an alert of TLS at most: nothing of cluster, node or disk.
    assert len(answer(odd.peer_port, hello(odd.number, leader.number))) > 7
    for lane in range(4):
        assert len(answer(leader.peer_port, hello(leader.number, odd.number, lane))) in (0, 7)
    # Up to two event loops carry the lanes. Each says it once, however often it happens.
    assert leader.log().count('a connection failed before its handshake" address=127.0.0.1:') in (1, 2)
    assert "address=unknown" not in leader.log()
    restart(cluster, odd, **own)
    cluster.wait_until_equal()


def test_a_node_that_stops_does_not_wait_for_the_tls_farewell_of_a_peer_that_hangs(own_cluster):
    cluster = own_cluster().start()
    leader = cluster.wait_for_leader()
    hanging, leaving = (node for node in cluster.nodes if node is not leader)
    freeze(hanging.process)
    began = time.monotonic()
    assert leaving.stop() == 0
    # NIOSSL's default is five seconds, on each of two event loops.
    assert time.monotonic() - began < 9


@pytest.mark.long
def test_a_cluster_gets_a_secret_and_another_one_by_rolling_restarts_and_no_request_fails(own_cluster, tmp_path):
    cluster = own_cluster(security={})
    cluster.start()
    assert cluster.nodes[0].client().request("PUT", f"/{BUCKET}").status == 200
    old, both, new = (tmp_path / name for name in ("old", "both", "new"))
    for path, text in ((old, f"{OLD}\n"), (both, f"{NEW}\n{OLD}\n"), (new, f"{NEW}\n")):
        path.touch(0o600)
        path.write_text(text)
    with Load(cluster.nodes, BUCKET, clients=6, moves=True) as load:
        for security in (
            {"secret_file": old, "insecure_peers": "true"}, {"secret_file": old},
            {"secret_file": both}, {"secret_file": new},
        ):
            for node in cluster.nodes:
                restart(cluster, node, **security)
            load.wait_for(100)
    assert load.failures == []
    cluster.wait_until_equal()
    odd = cluster.nodes[0]
    assert odd.stop() == 0
    configure(cluster, odd, secret_file=old)
    before = odd.log()
    odd.start()
    wait_until(lambda: "cannot connect to a peer" in odd.log().removeprefix(before), 20, "the first secret is over")
    assert put(cluster.nodes[1], "last").status == 200 and not odd.is_ready()


def test_a_node_that_others_reach_does_not_start_without_a_proof(own_cluster):
    cluster = own_cluster(security={})
    node = cluster.nodes[0]
    node.configuration_path.write_text(
        node.configuration_path.read_text().replace(f"127.0.0.1:{node.peer_port}", f"0.0.0.0:{node.peer_port}"))

    def check(environment=ENVIRONMENT):
        return subprocess.run(
            [str(BINARY), "--config", str(node.configuration_path), "--check-config"], capture_output=True, text=True, timeout=60,
            env=environment)

    refused = check()
    assert refused.returncode == 78 and "openssl rand -hex 32" in refused.stderr and "insecure_peers: true" in refused.stderr
    assert check({**ENVIRONMENT, "RUSTFS_CLUSTER_SECRET": OLD}).returncode == 0
    node.configuration_path.write_text(
        node.configuration_path.read_text().replace("  replication:\n", "  replication:\n    insecure_peers: true\n"))
    allowed = check()
    assert allowed.returncode == 0 and "warning" not in allowed.stderr and "read and change every object" in allowed.stdout


def crowd(port, stopping, first_bytes):
    """Holds as many connections as the node lets it, and replaces those that it closes."""
    held = []
    while not stopping.is_set():
        try:
            held.append(socket.create_connection(("127.0.0.1", port), timeout=5))
            held[-1].sendall(first_bytes)
        except OSError:
            pass
        if len(held) > 150:
            held.pop(0).close()
    for connection in held:
        connection.close()


@pytest.mark.long
@pytest.mark.parametrize("first_bytes", [
    pytest.param(b"", id="silent"),
    pytest.param(b"rfs\0", id="opening", marks=pytest.mark.long),
    pytest.param(b"rfs\2rfs-peer", id="snapshots", marks=pytest.mark.long),
    pytest.param(b"rfs\3rfs-peer", id="bodies"),
    pytest.param(b"\xff" * 4096, id="garbage", marks=pytest.mark.long),
])
def test_a_crowd_of_strangers_keeps_no_node_out(tmp_path, first_bytes):
    cluster = Cluster(tmp_path / "cluster")
    stopping = threading.Event()
    crowds = []
    try:
        cluster.start()
        assert cluster.nodes[0].client().request("PUT", f"/{BUCKET}").status == 200
        leader = cluster.wait_for_leader()
        late = next(node for node in cluster.nodes if node is not leader)
        assert late.stop() == 0
        crowds = [threading.Thread(target=crowd, args=(node.peer_port, stopping, first_bytes)) for node in cluster.nodes]
        for thread in crowds:
            thread.start()
        assert put(leader, "during").status == 200
        late.start()
        cluster.wait_until_ready(60, [late])
        wait_until(lambda: get(late, "during").status == 200, 30, "a read on the node that came back")
        for node in cluster.nodes:
            assert node.ended() is None
        # Whoever they are, they get a few lines of the log and not one each.
        assert leader.log().count("level=warning") < 40, leader.log()[-4000:]
    finally:
        stopping.set()
        for thread in crowds:
            thread.join()
        cluster.close()
