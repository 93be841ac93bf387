"""Starts, watches, kills and restarts clusters of this server and of etcd, all members on this machine."""

import contextlib
import itertools
import json
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import sys
import time
import urllib.error
import urllib.request

from figures import ROOT, SERVER, processor_seconds, resident_bytes

sys.path.append(str(ROOT / "Tests" / "EndToEndTests" / "support"))

from proxy import Proxy  # noqa: E402

# Hardly anything here speaks gRPC, and several servers run at once.
os.environ["RUSTFS_GRPC_ADDRESS"] = "127.0.0.1:0"
# An exception ends the servers and removes their data; a signal by itself would leave them, even stopped ones.
for ending in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
    if signal.getsignal(ending) != signal.SIG_IGN:
        signal.signal(ending, lambda number, _: sys.exit(128 + number))


# Benchmarks that run at once begin at different places.
PORT_CANDIDATES = (10_000 + number % 8_000 for number in itertools.count(os.getpid() * 100))


def free_ports(count):
    """Ports of loopback that nobody uses at the moment. They lie below those of outgoing connections, which could take them first."""
    ports = []
    while len(ports) < count:
        port = next(PORT_CANDIDATES)
        with socket.socket() as probe, contextlib.suppress(OSError):
            probe.bind(("127.0.0.1", port))
            ports.append(port)
    return ports


def wait_until(condition, seconds, what):
    """Waits until `condition()` is true."""
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > deadline:
            raise RuntimeError(f"not within {seconds} s: {what}")
        time.sleep(0.02)


class Processes:
    """Members 0, 1, …, each a process over a directory of its own."""

    def __init__(self, directory, count):
        self.directory = pathlib.Path(directory)
        self.count = count
        self.processes = [None] * count

    def command(self, member):
        raise NotImplementedError

    def is_ready(self, member):
        raise NotImplementedError

    def environment(self, member):
        return os.environ

    def begin(self, member):
        path = self.directory / f"{member}.log"
        with open(path, "ab") as log:
            self.processes[member] = subprocess.Popen(
                self.command(member), env=self.environment(member), stdin=subprocess.DEVNULL, stdout=log, stderr=log
            )

    def log_tail(self, member):
        return (self.directory / f"{member}.log").read_text(errors="replace")[-2000:]

    def require_running(self):
        """Fails with the log of any member that has ended by itself."""
        for member, process in enumerate(self.processes):
            if process is not None and process.poll() is not None:
                raise RuntimeError(f"member {member} of {self.directory} exited with status {process.returncode}\n{self.log_tail(member)}")

    def wait_ready(self, member, seconds=120):
        deadline = time.monotonic() + seconds
        while not self.is_ready(member):
            # It may be waiting for another member.
            self.require_running()
            if time.monotonic() > deadline:
                logs = "".join(f"\n-- member {other}\n{self.log_tail(other)}" for other, process in enumerate(self.processes) if process)
                raise RuntimeError(f"member {member} of {self.directory} is not ready after {seconds} s{logs}")
            time.sleep(0.02)

    def start(self):
        shutil.rmtree(self.directory, ignore_errors=True)
        self.directory.mkdir(parents=True)
        for member in range(self.count):
            self.begin(member)
        for member in range(self.count):
            self.wait_ready(member)
        return self

    def send(self, member, number):
        self.processes[member].send_signal(number)

    def end(self, member, number=signal.SIGTERM):
        """Ends a member and waits until it has."""
        self.send(member, number)
        try:
            self.processes[member].wait(60)
        except subprocess.TimeoutExpired:
            self.processes[member].kill()
            self.processes[member].wait()
            raise RuntimeError(f"member {member} of {self.directory} did not stop") from None
        finally:
            self.processes[member] = None

    def close(self):
        for process in self.processes:
            if process is not None:
                process.kill()
                process.wait()
        shutil.rmtree(self.directory, ignore_errors=True)

    def __enter__(self):
        try:
            return self.start()
        except BaseException:
            self.close()
            raise

    def __exit__(self, *_):
        self.close()

    @property
    def pids(self):
        return [process.pid for process in self.processes if process is not None]

    def processor_seconds(self):
        return [processor_seconds(pid) for pid in self.pids]

    def resident_bytes(self):
        return [resident_bytes(pid) for pid in self.pids]


class Cluster(Processes):
    """Nodes of this server; `replication` and `raft` are keys of the configuration."""

    binary = SERVER

    def __init__(self, directory, count=3, engine="replicated", raft=None, speaks_grpc=False, has_users=False, **replication):
        super().__init__(directory, count)
        self.engine = engine
        self.has_users = has_users
        self.replication = replication
        self.raft = raft or {}
        ports = free_ports(5 * count)
        self.s3_ports, self.admin_ports, self.peer_ports, self.grpc_ports, self.proxy_ports = (ports[kind::5] for kind in range(5))
        self.speaks_grpc = speaks_grpc
        # Where nodes find one another.
        self.advertised_ports = self.peer_ports

    def command(self, member):
        path = self.directory / f"{member}.yaml"
        lines = [
            f'data_dir: "{self.directory / str(member)}"', "log:", "  level: warning", "s3:",
            f'  address: "127.0.0.1:{self.s3_ports[member]}"', "admin:",
            f'  address: "127.0.0.1:{self.admin_ports[member]}"', "metadata:", f"  engine_type: {self.engine}",
        ]
        if self.engine == "replicated":
            lines += self.replication_lines(member)
        if self.has_users:
            key = self.directory / "master.key"
            if not key.exists():
                key.touch(0o600)
                key.write_text(os.urandom(32).hex())
            lines += ["encryption:", f'  master_key_file: "{key}"']
        path.write_text("\n".join(lines) + "\n")
        command = [str(self.binary), "--config", str(path)]
        if self.speaks_grpc:
            command += ["--grpc-address", f"127.0.0.1:{self.grpc_ports[member]}"]
        return command

    def replication_lines(self, member):
        yield from ("  replication:", f"    node_id: {member + 1}")
        yield from (f"    {key}: {value}" for key, value in self.replication.items())
        yield from (["    raft:"] if self.raft else [])
        yield from (f"      {key}: {value}" for key, value in self.raft.items())
        yield "    nodes:"
        for other, port in enumerate(self.advertised_ports):
            yield from (f"      - id: {other + 1}", f'        address: "127.0.0.1:{port}"')

    def admin(self, member, path):
        """Status and body of the answer; `None` where none came."""
        try:
            with urllib.request.urlopen(f"http://127.0.0.1:{self.admin_ports[member]}{path}", timeout=5) as reply:
                return reply.status, reply.read()
        except urllib.error.HTTPError as error:
            return error.code, error.read()
        except OSError:
            return None, b""

    def is_ready(self, member):
        return self.admin(member, "/health/ready")[0] == 200

    def status(self, member):
        return json.loads(self.admin(member, "/metadata/status")[1])

    def leader(self):
        """The member that leads, as all running ones see it."""
        running = [member for member, process in enumerate(self.processes) if process is not None]
        found = None

        def agree():
            nonlocal found
            leaders = {self.status(member).get("leader_id") for member in running}
            found = leaders.pop() if len(leaders) == 1 else None
            return found is not None

        wait_until(agree, 30, "the nodes agree who leads")
        return found - 1


class ProxiedCluster(Cluster):
    """A cluster whose nodes talk to one another through a proxy, which can take one of them off the network."""

    def __init__(self, directory, count=3, **options):
        super().__init__(directory, count, **options)
        self.advertised_ports = self.proxy_ports
        self.proxy = None

    def replication_lines(self, member):
        yield from super().replication_lines(member)
        yield f'    listen_address: "127.0.0.1:{self.peer_ports[member]}"'

    def start(self):
        routes = zip(range(1, self.count + 1), self.advertised_ports, self.peer_ports)
        self.proxy = Proxy(list(routes))
        return super().start()

    def close(self):
        super().close()
        if self.proxy is not None:
            self.proxy.stop()

    def cut_off(self, member):
        """Nothing passes between the member and the others, and nobody is told."""
        others = [other + 1 for other in range(self.count) if other != member]
        links = [link for other in others for link in ((member + 1, other), (other, member + 1))]
        self.proxy.apply([{"from": sender, "to": receiver, "hold": True} for sender, receiver in links])

    def heal(self):
        self.proxy.apply()


class EtcdCluster(Processes):
    """Members of etcd, as Debian 13's etcd-server has it, with its defaults."""

    binary = ROOT / ".build" / "etcd" / "usr" / "bin" / "etcd"

    def __init__(self, directory, count=3):
        super().__init__(directory, count)
        ports = free_ports(2 * count)
        self.ports, self.peer_ports = ports[:count], ports[count:]
        # Options for the load generators.
        self.caller = {}

    def command(self, member):
        client, peer = (f"http://127.0.0.1:{ports[member]}" for ports in (self.ports, self.peer_ports))
        initial = ",".join(f"m{other}=http://127.0.0.1:{port}" for other, port in enumerate(self.peer_ports))
        return [
            str(self.binary), "--name", f"m{member}", "--data-dir", str(self.directory / str(member)), "--log-level", "error",
            "--listen-client-urls", client, "--advertise-client-urls", client, "--listen-peer-urls", peer,
            "--initial-advertise-peer-urls", peer, "--initial-cluster", initial, "--initial-cluster-state", "new",
            "--quota-backend-bytes", str(8 << 30),
        ]

    def is_ready(self, member):
        try:
            with urllib.request.urlopen(f"http://127.0.0.1:{self.ports[member]}/health", timeout=5) as reply:
                return json.loads(reply.read()).get("health") == "true"
        except OSError:
            return False
