"""The loads of `script/bench etcd`, each on a running cluster."""

# The modules that this one imports have no annotations.
# mypy: allow-untyped-calls

import argparse
import contextlib
import shlex
import signal
import statistics
import subprocess
import time
from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple

from call_load import PUTS_PER_TRANSACTION, Watchers, call_command
from clusters import EtcdCluster, Processes
from figures import CONNECTIONS, load_command, require_spare_keys, run_load
from full import PUTS_PER_SECOND_MAX
from full_settings import ConfiguredCluster
from processor_time import Stopwatch

# The objects that a cluster starts with, and that gets and listings read.
READ_KEYS = 10_000
WATCHERS = 100
BYSTANDERS = 1000
# Watchers must know how many puts to wait for, so that load has a number of puts for each second of --seconds.
WATCHED_PUTS_PER_SECOND = 100
# A profiler needs a moment before it records.
ATTACH_SECONDS = 1

# What a load generator printed.
Run = dict[str, float]


class Result(NamedTuple):
    rate: float
    p99_ms: float
    # For one call: the CPU time of all nodes, of their busiest thread, and of the load generator.
    cpu_us: float
    thread_us: float
    client_us: float
    thread: str
    has_sessions: bool


class Loads:
    """`all` has the loads by name, in the order in which they must run."""

    all: dict[str, Callable[[], Result]]

    def __init__(self, cluster: Processes, options: argparse.Namespace) -> None:
        self.cluster, self.options = cluster, options

    @contextlib.contextmanager
    def attached(self) -> Iterator[None]:
        if not self.options.attach:
            yield
            return
        with subprocess.Popen([*shlex.split(self.options.attach), ",".join(map(str, self.cluster.pids))]) as tool:
            try:
                time.sleep(ATTACH_SECONDS)
                yield
            finally:
                tool.send_signal(signal.SIGINT)

    def measure(self, load: Callable[[], Sequence[Run]]) -> Result:
        with self.attached():
            stopwatch = Stopwatch(self.cluster.pids)
            runs = load()
            spent = stopwatch.read()
        self.cluster.require_running()
        calls, seconds, client = (sum(run[name] for run in runs) for name in ("all_requests", "seconds", "generator_cpu_seconds"))
        cpu_us, thread_us, client_us = (each / calls * 1e6 for each in (spent.seconds, spent.busiest_seconds, client))
        p99_ms = statistics.mean(run["p99_us"] for run in runs) / 1000
        return Result(calls / seconds, p99_ms, cpu_us, thread_us, client_us, spent.busiest_thread, bool(runs[0].get("sessions")))


class GRPCLoads(Loads):
    def __init__(self, cluster: ConfiguredCluster | EtcdCluster, options: argparse.Namespace) -> None:
        super().__init__(cluster, options)
        server, self.ports = ("etcd", cluster.ports) if isinstance(cluster, EtcdCluster) else ("metadata", cluster.grpc_ports)
        self.flags = {"server": server, "size": options.size, "protection": options.protection, **cluster.caller}
        self.written = 0
        self.all = {
            # Before any put adds to the keys.
            "list": lambda: self.alone("list", keys=READ_KEYS),
            "put-1": lambda: self.alone("put"),
            "bystanders": self.beside_bystanders,
            "watchers": self.watched,
            "put": lambda: self.together("put"),
            "get": lambda: self.together("get", keys=READ_KEYS),
            # These leave the most work behind, which would count for the next load.
            "put-256": lambda: self.together("put", clients=256),
            "transaction": lambda: self.together("transaction"),
        }
        # This also warms up both kinds of writes.
        self.run("transaction", self.ports, calls=READ_KEYS * 9 // 10 // PUTS_PER_TRANSACTION)
        self.run("put", self.ports, calls=READ_KEYS - self.written)

    def run(self, kind: str, ports: Sequence[int], **flags: object) -> Run:
        puts = {"put": 1, "transaction": PUTS_PER_TRANSACTION}.get(kind, 0)
        found: Run = run_load(call_command(kind, ports, first=self.written if puts else 0, **self.flags, **flags))
        self.written += puts * int(found["all_requests"])
        return found

    def together(self, kind: str, clients: int = CONNECTIONS, **flags: object) -> Result:
        return self.measure(lambda: [self.run(kind, self.ports, clients=clients, seconds=self.options.seconds, **flags)])

    def alone(self, kind: str, **flags: object) -> Result:
        """One client visits each node in turn, so that it does not matter which of them leads."""
        seconds = self.options.seconds / len(self.ports)
        return self.measure(lambda: [self.run(kind, [port], clients=1, seconds=seconds, **flags) for port in self.ports])

    def beside_bystanders(self) -> Result:
        with Watchers(self.ports, clients=BYSTANDERS, **self.flags):
            return self.alone("put")

    def watched(self) -> Result:
        calls = max(1, round(WATCHED_PUTS_PER_SECOND * self.options.seconds / len(self.ports)))
        with Watchers(self.ports, clients=WATCHERS, first=self.written, changes=calls * len(self.ports), **self.flags) as watchers:

            def load() -> list[Run]:
                runs = [self.run("put", [port], clients=1, calls=calls) for port in self.ports]
                runs[-1]["generator_cpu_seconds"] += watchers.wait_for_changes()
                return runs

            return self.measure(load)


class S3Loads(Loads):
    def __init__(self, cluster: ConfiguredCluster, options: argparse.Namespace) -> None:
        super().__init__(cluster, options)
        self.ports, self.flags = cluster.s3_ports, {"size": options.size, "order": "scattered", "warm_up": 0, **cluster.caller}
        self.all = {
            "put": lambda: self.together("put", first=READ_KEYS, keys=int(PUTS_PER_SECOND_MAX * options.seconds)),
            "get": lambda: self.together("get", keys=READ_KEYS),
        }
        run_load(load_command("put", self.ports, keys=READ_KEYS, seconds=600, **self.flags))

    def together(self, kind: str, **flags: object) -> Result:
        command = load_command(kind, self.ports, seconds=self.options.seconds, **self.flags, **flags)

        def load() -> list[Run]:
            found = run_load(command)
            require_spare_keys(command, found)
            return [found]

        return self.measure(load)
