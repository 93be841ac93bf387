"""A cluster of real servers on this machine, each over a data directory of its own. Needs the standard library alone."""

import functools
import http.client
import json
import os
import pathlib
import secrets
import signal
import socket
import subprocess
import time
import weakref

from support.light import LightClient, connection_to
from support.proxy import Proxy

ROOT = pathlib.Path(__file__).resolve().parents[3]
BINARY = pathlib.Path(os.environ.get("RUSTFS_BINARY", ROOT / ".build" / "release" / "rustfs-metadata"))
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.startswith("RUSTFS_")}


PORTS_OF_PROCESS = 1000
# A long wait slows down to this interval. The benchmarks time their waits, so only the tests raise it.
POLL_SECONDS_MAX = 0.02
# Whether requests wait for a node that is starting or slow. Chaos and the benchmarks must see those, so only the tests set it.
IS_PATIENT = False
# Raft settings for a cluster that begins with one node. Chaos and the benchmarks measure the defaults, so only the tests set any.
LONE_NODE_RAFT = {}
OPEN_CLUSTERS = weakref.WeakSet()


@functools.cache
def port_claim():
    """The first of the ports that no other process of the tests takes, and the socket whose name says so while this one lives."""
    for first in range(20_000, 32_000, PORTS_OF_PROCESS):
        claim = socket.socket(socket.AF_UNIX)
        try:
            claim.bind(f"\0rustfs-metadata-test-ports-{first}")
            return first, claim
        except OSError:
            claim.close()
    raise RuntimeError("too many processes run tests at once")


def free_ports(count, after=None):
    """Ports that nothing listens on now and no stopped node will need again, below those that the system gives to clients."""
    reserved = {port for cluster in OPEN_CLUSTERS for port in cluster.ports()}
    first, _ = port_claim()
    ports, candidate = [], after or first
    for _ in range(PORTS_OF_PROCESS):
        candidate = first + (candidate - first + 1) % PORTS_OF_PROCESS
        if candidate in reserved:
            continue
        with socket.socket() as probe:
            try:
                probe.bind(("127.0.0.1", candidate))
            except OSError:
                continue
            ports.append(candidate)
        if len(ports) == count:
            return ports
    raise RuntimeError(f"fewer than {count} ports from {first} on are free")


def free_port_row(count):
    """The first of as many ports in a row that nothing listens on now."""
    ports = free_ports(count)
    while ports[-1] - ports[0] != count - 1:
        ports = ports[1:] + [free_ports(1, after=ports[-1])[0]]
    return ports[0]


def wait_until(condition, seconds, what):
    """Waits until `condition()` is true and returns it; `what` may be a function. The host may stall, so the longest poll does not count."""
    began, waited, longest = time.monotonic(), 0, 0
    while True:
        value = condition()
        if value:
            return value
        before, waited = waited, time.monotonic() - began
        longest = max(longest, waited - before)
        if waited - longest > seconds:
            raise AssertionError(f"not within {seconds} s: {what() if callable(what) else what}")
        time.sleep(min(0.02 + waited / 10, POLL_SECONDS_MAX))


def wait_until_listening(node):
    """A node logs and talks to its peers first, then opens its ports one by one. `Server.start` waits for that itself."""
    if IS_PATIENT and isinstance(node, Node):
        wait_until(lambda: not node.is_starting(), 120, lambda: f"node {node.number} listens:\n{node.log()[-3000:]}")


class Node:
    """One server: its configuration, its process, what its administration endpoint says."""

    # The SSL context for its clients, if it serves TLS.
    tls = None

    def __init__(self, cluster, number, data, s3_port, admin_port, peer_port, grpc_port):
        self.cluster, self.number, self.data = cluster, number, pathlib.Path(data)
        self.s3_port, self.admin_port, self.peer_port = s3_port, admin_port, peer_port
        self.grpc_port, self.grpc_address = grpc_port, f"127.0.0.1:{grpc_port}"
        self.s3_url, self.console_url = f"http://127.0.0.1:{s3_port}", f"http://127.0.0.1:{admin_port}/console/"
        self.directory = cluster.directory / f"node-{number}"
        self.directory.mkdir(parents=True, exist_ok=True)
        self.log_path = self.directory / "server.log"
        self.output_path = self.directory / "server.out"
        self.process = None
        self.environment = {}
        self.command_prefix = []
        self.binary = BINARY
        self.starts = 0

    @property
    def configuration_path(self):
        return self.directory / "server.yaml"

    def start(self):
        assert self.process is None, f"node {self.number} runs already"
        self.starts += 1
        with open(self.log_path, "ab") as log, open(self.output_path, "wb") as output:
            self.process = subprocess.Popen(
                [*self.command_prefix, str(self.binary), "--config", str(self.configuration_path)], stdin=subprocess.DEVNULL,
                stdout=output, stderr=log, env={**ENVIRONMENT, "RUSTFS_GRPC_ADDRESS": self.grpc_address, **self.environment}, start_new_session=True,
            )
        return self

    def kill(self, how=signal.SIGKILL):
        """Ends the process with a signal; returns its exit code."""
        process, self.process = self.process, None
        if process is None:
            return None
        process.send_signal(how)
        if how != signal.SIGKILL:
            process.send_signal(signal.SIGCONT)
        try:
            return process.wait(60)
        except subprocess.TimeoutExpired:
            process.kill()
            process.wait()
            raise AssertionError(f"node {self.number} did not end within 60 s after signal {how}") from None

    def stop(self):
        """As a service manager ends a node. One that has begun this moment does not wait for the signal yet, and would just die of it."""
        if self.process is not None:
            wait_until(lambda: self.awaits(signal.SIGTERM), 60, f"node {self.number} waits for SIGTERM")
        return self.kill(signal.SIGTERM)

    def awaits(self, number):
        """The process handles, ignores or blocks the signal, or has ended."""
        if self.process.poll() is not None:
            return True
        lines = pathlib.Path(f"/proc/{self.process.pid}/status").read_text().splitlines()
        masks = [int(line.split()[1], 16) for line in lines if line.startswith(("SigBlk", "SigIgn", "SigCgt"))]
        return any(mask >> (number - 1) & 1 for mask in masks)

    def ended(self):
        """The exit code of a process that has ended by itself, else None."""
        return self.process.poll() if self.process is not None else None

    def is_running(self):
        """The process has neither ended nor been paused."""
        process = self.process
        if process is None:
            return False
        try:
            return pathlib.Path(f"/proc/{process.pid}/stat").read_text().rpartition(") ")[2][0] not in "TZX"
        except (FileNotFoundError, ProcessLookupError):
            return False

    def is_starting(self):
        return self.is_running() and "ready" not in self.output_path.read_text().splitlines()

    def admin(self, path, timeout=None):
        """Status and text of a page; (None, reason) if nothing answers."""
        wait_until_listening(self)
        return self._get(path, timeout)

    def _get(self, path, timeout=None):
        timeout = timeout or (30 if IS_PATIENT and self.is_running() else 2)
        connection = connection_to("127.0.0.1", self.admin_port, timeout, self.tls)
        try:
            connection.request("GET", path)
            response = connection.getresponse()
            return response.status, response.read().decode()
        except (OSError, http.client.HTTPException) as error:
            return None, str(error)
        finally:
            connection.close()

    def status(self, timeout=None):
        code, text = self.admin("/metadata/status", timeout)
        return json.loads(text) if code == 200 else None

    def is_ready(self):
        return self._get("/health/ready")[0] == 200

    def client(self, timeout=15):
        wait_until_listening(self)
        return LightClient(self.s3_port, timeout=timeout, tls=self.tls)

    def log(self):
        return self.log_path.read_text(errors="replace") if self.log_path.exists() else ""


class Cluster:
    """`raft`, `storage` and `admin` are keys of these sections of the configuration; `data_directories` places those of some nodes.
    `security` has the keys by which nodes know each other: a secret of this cluster, if none are given and nothing listens in. `extra` is
    appended YAML at top level."""

    def __init__(self, directory, count=3, proxied=False, raft=None, storage=None, replication=None, data_directories=None, seed=0, admin=None, security=None, extra=""):
        self.directory = pathlib.Path(directory)
        self.raft = (LONE_NODE_RAFT if count == 1 else {}) | (raft or {})
        self.storage, self.replication = storage or {}, replication or {}
        self.admin = admin or {}
        self.extra = extra
        # The proxy tells nodes by their hellos, which a secret would hide from it.
        default = {} if proxied else {"secret": f'"{secrets.token_hex(32)}"'}
        self.security = default if security is None else security
        ports = free_ports(5 * count) if count else []
        self.outer_ports = ports[3 * count : 4 * count] if proxied else ports[2 * count : 3 * count]
        places = data_directories or {}
        self.nodes = [
            Node(
                self, number, places.get(number, self.directory / f"node-{number}" / "data"), ports[index], ports[count + index],
                ports[2 * count + index], ports[4 * count + index],
            )
            for index, number in enumerate(range(1, count + 1))
        ]
        self.proxy = None
        if proxied:
            self.proxy = Proxy([(node.number, self.outer_ports[node.number - 1], node.peer_port) for node in self.nodes], seed)
        for node in self.nodes:
            self.write_configuration(node)
        self.reserved_ports = ports
        OPEN_CLUSTERS.add(self)

    def ports(self):
        return self.reserved_ports + [port for node in self.nodes for port in (node.s3_port, node.admin_port, node.peer_port, node.grpc_port)]

    def node(self, number):
        return next(node for node in self.nodes if node.number == number)

    def newcomer(self, number):
        """One more node, not started: it waits to be added. It is among `nodes` from now on; those that run know nothing of it."""
        *ports, = free_ports(4, after=max(max(node.s3_port, node.admin_port, node.peer_port, node.grpc_port) for node in self.nodes))
        node = Node(self, number, self.directory / f"node-{number}" / "data", *ports)
        self.nodes.append(node)
        self.outer_ports.append(node.peer_port)
        self.write_configuration(node, joins=True)
        return node

    def forget(self, node):
        """It was removed from the cluster, and what waits for all nodes waits for it no more. It is killed if it still runs."""
        place = self.nodes.index(node)
        node.kill()
        del self.nodes[place], self.outer_ports[place]

    def replication_keys(self, node, node_id=None, joins=False):
        """The keys that say who the node is, and who its peers are."""
        nodes = "".join(f'\n      - id: {each.number}\n        address: "127.0.0.1:{port}"' for each, port in zip(self.nodes, self.outer_ports))
        return {"node_id": node_id or node.number, **({"join": "true"} if joins else {}), "nodes": nodes}

    def write_configuration(self, node, node_id=None, engine="replicated", joins=False):
        def section(indent, values):
            return "".join(f"{' ' * indent}{key}: {value}\n" for key, value in values.items())

        text = f'data_dir: "{node.data}"\ns3:\n  address: "127.0.0.1:{node.s3_port}"\nadmin:\n  address: "127.0.0.1:{node.admin_port}"\n'
        text += section(2, self.admin)
        if self.storage:
            text += "storage:\n" + section(2, self.storage)
        text += f"metadata:\n  engine_type: {engine}\n"
        if engine == "replicated":
            text += f"  replication:\n    listen_address: \"127.0.0.1:{node.peer_port}\"\n"
            text += section(4, {**self.security, **self.replication})
            if self.raft:
                text += "    raft:\n" + section(6, self.raft)
            text += section(4, self.replication_keys(node, node_id, joins)).replace(": \n", ":\n")
        node.configuration_path.touch(0o600)
        node.configuration_path.write_text(text + self.extra)

    def start(self, seconds=60):
        for node in self.nodes:
            node.start()
        self.wait_until_ready(seconds)
        wait_until(self._has_raised_version, seconds, lambda: [node.status() for node in self.nodes])
        return self

    def _has_raised_version(self):
        """The leader raises the version once it knows what all members support. The change feed begins then."""
        known = [status for status in (node.status() for node in self.nodes) if status]
        least = min((status["supported_version"] for status in known), default=0)
        return all(status["version"] >= least for status in known)

    def wait_until_ready(self, seconds=60, nodes=None):
        waiting = list(nodes or self.nodes)

        def all_ready():
            for node in waiting:
                code = node.ended()
                assert code is None, f"node {node.number} ended with {code}:\n{node.log()[-3000:]}"
            while waiting and waiting[0].is_ready():
                del waiting[0]
            return not waiting

        wait_until(
            all_ready, seconds, lambda: f"ready: {[(node.number, node.admin('/health/ready')) for node in waiting]}"
        )

    def leader(self):
        """The node that leads in the highest term that anybody knows of; None if none does."""
        known = [status for status in (node.status() for node in self.nodes if node.process) if status and status.get("leader_id")]
        return self.node(max(known, key=lambda status: status["term"])["leader_id"]) if known else None

    def wait_for_leader(self, seconds=30):
        """Followers go on naming a leader for a while after it was killed."""
        return wait_until(lambda: (leader := self.leader()) and leader.process and leader, seconds, "a leader")

    def wait_until_equal(self, seconds=60, nodes=None):
        """Waits until the nodes have applied the same entries; asserts that the states are equal, and returns (index, digest)."""
        nodes = nodes or self.nodes

        def settled():
            found = [node.status() for node in nodes]
            if None in found or len({status["applied_index"] for status in found}) > 1:
                return None
            return found

        found = wait_until(settled, seconds, lambda: f"the same applied index: {[node.status() for node in nodes]}")
        digests = {node.number: status["digest"] for node, status in zip(nodes, found)}
        assert len(set(digests.values())) == 1, f"states differ at index {found[0]['applied_index']}: {digests}"
        return found[0]["applied_index"], found[0]["digest"]

    def close(self):
        """Kills what still runs. Data stays."""
        OPEN_CLUSTERS.discard(self)
        for node in self.nodes:
            node.kill()
        if self.proxy:
            self.proxy.stop()
            self.proxy = None
