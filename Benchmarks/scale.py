"""Fills a cluster in steps, and measures what each size costs. Started by `script/bench scale`."""

# The modules that this one imports have no annotations.
# mypy: allow-untyped-calls

import argparse
import contextlib
import os
import secrets
import shutil
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from pathlib import Path

from arguments import amount, positive, scratch_directory, some_of
from clusters import Cluster, free_ports
from figures import MIB, ROOT, SERVER, Figures, say
from object_load import TOOLS, ObjectLoad, object_load

MEASUREMENTS = ("restart", "get", "list", "backup", "join")
ADMIN = SERVER.with_name("rustfs-admin")
# Few enough that they do not warm the caches for each other.
COLD_GETS, COLD_PAGES = 500, 50
PREFILL_SIZE_MAX = 4096


def files(directory: Path) -> Iterator[str]:
    return (os.path.join(parent, name) for parent, _, names in os.walk(directory) for name in names)


def disk_bytes(directory: Path) -> int:
    # du counts hard links once. It complains about files that a compaction deletes meanwhile, but still prints the total.
    return int(subprocess.run(["du", "--summarize", "--block-size=1", directory], capture_output=True, check=False).stdout.split()[0])


class GrowingCluster(Cluster):
    """Its first `count` members stay. Later ones join for a while, one at a time."""

    def replication_lines(self, member: int) -> Iterator[str]:
        yield from super().replication_lines(member)
        if member >= self.count:
            yield from (f"      - id: {member + 1}", f'        address: "{self.newcomer_address}"', "    join: true")

    def begin_newcomer(self) -> int:
        s3, admin, grpc, peer = free_ports(4)
        self.grpc_ports.append(grpc)
        self.s3_ports.append(s3)
        self.admin_ports.append(admin)
        self.newcomer_address: str = f"127.0.0.1:{peer}"
        self.processes.append(None)
        self.begin(len(self.processes) - 1)
        return len(self.processes) - 1

    def restart_cold(self) -> None:
        """Empties the nodes' own caches, and evicts their files from the page cache."""
        for member in range(self.count):
            self.end(member)
        os.sync()
        for path in files(self.directory):
            with open(path, "rb") as file:
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        for member in range(self.count):
            self.begin(member)
        for member in range(self.count):
            self.wait_ready(member, 600)


class Scale:
    def __init__(self, cluster: GrowingCluster, options: argparse.Namespace) -> None:
        self.cluster, self.options = cluster, options
        self.ports = list(cluster.s3_ports)
        self.shape = {"size": options.size, "ordered": options.ordered}
        self.objects = self.node_bytes = self.peak_bytes = 0
        self.rates: list[float] = []
        self.figures = Figures()

    def spare_bytes(self) -> int:
        return int(shutil.disk_usage(self.cluster.directory).free - self.options.keep_free)

    def watch(self, is_done: Callable[[], bool]) -> None:
        """Waits, and meanwhile tracks the memory of the largest node."""
        self.peak_bytes = 0
        while True:
            time.sleep(0.1)
            self.cluster.require_running()
            self.peak_bytes = max(self.peak_bytes, *self.cluster.resident_bytes())
            if is_done():
                return
            if self.spare_bytes() < -self.options.keep_free / 2:
                raise SystemExit("Stopped, because less than half of --keep-free is left on the disk.")

    def add_peak(self, name: str) -> None:
        self.figures.add(f"{name}: peak memory of a node", self.peak_bytes / MIB, "MiB", 1024)

    def add_load(self, name: str, load: ObjectLoad, result: dict[str, float]) -> None:
        self.figures.add(name, result["requests_per_second"], "requests/s")
        self.figures.add(f"{name}: p99", result["p99_us"] / 1000, "ms")
        if result["errors"]:
            say(f"   {load.first_error}")
            self.figures.add(f"{name}: failed and retried", result["errors"], "requests", 1)

    def administer(self, *arguments: object) -> float:
        """Runs rustfs-admin, and returns how many seconds it took."""
        endpoint = f"http://127.0.0.1:{self.cluster.admin_ports[0]}"
        command = [str(ADMIN), "metadata", *map(str, arguments), "--endpoint", endpoint, "--timeout", "86400"]
        begin = time.monotonic()
        with subprocess.Popen(command, stdout=subprocess.DEVNULL) as process:
            try:
                self.watch(lambda: process.poll() is not None)
            finally:
                process.kill()
        if process.returncode:
            raise RuntimeError(f"rustfs-admin metadata {arguments[0]} exited with status {process.returncode}")
        return time.monotonic() - begin

    def prefill(self, goal: int) -> None:
        """Writes objects in transactions, and waits for their compactions, so that those do not count against the PUTs."""
        endpoint = f"127.0.0.1:{self.cluster.grpc_ports[self.cluster.leader()]}"
        while self.objects < goal and self.spare_bytes() > self.options.keep_free:
            count = min(goal - self.objects, 250_000)
            flags = {"server": "metadata", "endpoints": endpoint, "clients": 8, "first": self.objects, "keys": count, **self.shape}
            command = [str(TOOLS / "grpc-load"), *(f"-{name}={value}" for name, value in flags.items()), "fill"]
            # Writing the same objects again does no harm.
            if all(subprocess.run(command, check=False).returncode for _ in range(5)):
                raise RuntimeError("grpc-load failed five times in a row")
            self.objects += count
        for _ in range(300):
            before = sum(self.cluster.processor_seconds())
            time.sleep(2)
            if sum(self.cluster.processor_seconds()) - before < 0.3:
                break

    def fill(self, goal: int) -> None:
        """The rate covers enough objects to include the compactions that the writes cause."""
        if self.options.size <= PREFILL_SIZE_MAX:
            self.prefill(goal - self.options.puts)
        before = sum(self.cluster.processor_seconds())
        with ObjectLoad(
            "put", self.ports, first=self.objects, keys=goal - self.objects, clients=self.options.clients, retries=30, **self.shape
        ) as load:
            self.watch(lambda: load.process.poll() is not None or self.spare_bytes() < 0)
            result = load.stop()
        self.objects += int(result["requests"])
        self.rates.append(result["requests_per_second"])
        self.add_load("PUT", load, result)
        self.figures.add("PUT: relative to the first step", self.rates[-1] / self.rates[0], "ratio", 0.7, at_least=True)
        self.figures.add("PUT: CPU of all nodes", (sum(self.cluster.processor_seconds()) - before) / result["requests"] * 1e6, "µs/request")
        self.add_peak("PUT")
        self.node_bytes = disk_bytes(self.cluster.directory) // self.cluster.count
        self.figures.add("Disk of a node", self.node_bytes / MIB, "MiB")
        stored_bytes = sum(disk_bytes(path) for path in (self.cluster.directory / "0").iterdir() if path.name != "raft")
        self.figures.add("Disk per object, without the log and snapshots", stored_bytes / self.objects, "bytes")

    def measure_restart(self) -> None:
        # The crash comes first, while the node still has recent writes to replay.
        for name, number in (("kill -9", signal.SIGKILL), ("a clean stop", signal.SIGTERM)):
            member = (self.cluster.leader() + 1) % self.cluster.count
            self.cluster.end(member, number)
            begin = time.monotonic()
            self.cluster.begin(member)
            self.cluster.wait_ready(member, 600)
            object_load("get", [self.ports[member]], first=self.objects - 1, **self.shape)
            self.figures.add(f"Restart after {name}, until a GET succeeds", time.monotonic() - begin, "s", 5)

    def read(self, kind: str, name: str, cold_requests: int, clients: int) -> None:
        self.cluster.restart_cold()
        anywhere = {"keys": self.objects, "random": True, **self.shape}
        cold = object_load(kind, [self.ports[self.cluster.leader()]], requests=min(cold_requests, self.objects // 10 + 1), **anywhere)
        self.figures.add(f"Cold {name}, 1 client: median", cold["p50_us"] / 1000, "ms")
        self.figures.add(f"Cold {name}, 1 client: p99", cold["p99_us"] / 1000, "ms")
        with ObjectLoad(kind, self.ports, clients=clients, seconds=self.options.seconds, **anywhere) as load:
            self.watch(lambda: load.process.poll() is not None)
            self.add_load(f"{name}, {clients} clients", load, load.finish())
        self.add_peak(name)

    def measure_get(self) -> None:
        self.read("get", "GET", COLD_GETS, self.options.clients)

    def measure_list(self) -> None:
        self.read("list", "LIST of 1,000 keys", COLD_PAGES, 4)

    def measure_backup(self) -> None:
        path = self.cluster.directory / "backup.snap"
        # At the default rate, the time would only reflect the limit.
        self.figures.add("Backup", self.administer("snapshot", "create", "--path", path, "--with-data", "--rate-mib", 10_000), "s")
        self.figures.add("Backup: size", path.stat().st_size / MIB, "MiB")
        self.add_peak("Backup")
        path.unlink()

    def measure_join(self) -> None:
        member = self.cluster.begin_newcomer()
        with contextlib.ExitStack() as undo:
            undo.callback(shutil.rmtree, self.cluster.directory / str(member), ignore_errors=True)
            undo.callback(self.cluster.end, member, signal.SIGKILL)
            # The load overwrites objects, so their number stays the same.
            anywhere = {"keys": self.objects, "random": True, **self.shape}
            rate = self.rates[-1] * self.options.join_load
            load = undo.enter_context(ObjectLoad("put", self.ports, clients=self.options.clients, rate=rate, retries=30, **anywhere))
            self.watch(lambda: self.cluster.admin(member, "/version")[0] is not None)
            seconds = self.administer("add-node", "--id", member + 1, "--address", self.cluster.newcomer_address)
            undo.callback(self.administer, "remove-node", "--id", member + 1, "--yes")
            self.figures.add("Join, until the new node votes", seconds, "s")
            self.add_peak("Join")
            self.add_load("PUT during the join", load, load.stop())
            self.cluster.wait_ready(member)
            object_load("get", [self.cluster.s3_ports[member]], requests=20, **anywhere)

    def step(self, goal: int) -> bool:
        """Prints the figures of one step, even if it is cut short, and returns whether all is well."""
        say(f"== Filling to {goal:,} objects")
        self.figures = Figures()
        notes, has_failed = [], False
        try:
            self.fill(goal)
            for name in (name for name in MEASUREMENTS if name in self.options.only):
                if name in ("backup", "join") and self.spare_bytes() < self.node_bytes:
                    notes.append(f"Skipped {name}, because the disk has no room for another copy of the data.")
                    continue
                # Filling can take hours, so one failure does not discard the data.
                try:
                    getattr(self, f"measure_{name}")()
                except RuntimeError as error:
                    notes.append(f"Failed to measure {name}: {error}")
                    has_failed = True
                    for member in range(self.cluster.count):
                        say(self.cluster.log_tail(member))
        finally:
            keys = "ordered" if self.options.ordered else "scattered"
            print(f"{self.objects:,} objects of {self.options.size:,} bytes, {keys} keys, {self.cluster.count}-node cluster")
            meets_targets = self.figures.report()
            print(*notes, "", sep="\n", flush=True)
        return meets_targets and not has_failed

    def run(self) -> bool:
        object_load("create", self.ports)
        results = []
        for goal in self.options.steps:
            if self.spare_bytes() > 0:
                results.append(self.step(goal))
            if self.objects < goal:
                print(f"Stopped at {self.objects:,} objects, to keep {self.options.keep_free // MIB:,} MiB of the disk free.")
                break
        return bool(results) and all(results)


def main() -> int:
    parser = argparse.ArgumentParser(prog="script/bench scale")
    parser.add_argument("--steps", type=lambda text: sorted(set(map(amount, text.split(",")))), default="1M,3M,10M,30M,100M")
    parser.add_argument("--puts", type=amount, default="2M")
    parser.add_argument("--nodes", type=amount, default=3)
    parser.add_argument("--only", type=some_of(["put", *MEASUREMENTS]), default=MEASUREMENTS)
    parser.add_argument("--size", type=amount, default=64)
    parser.add_argument("--ordered", action="store_true")
    parser.add_argument("--clients", type=amount, default=64)
    parser.add_argument("--seconds", type=positive, default=5)
    parser.add_argument("--join-load", type=positive, default=0.4)
    parser.add_argument("--keep-free", type=amount, default="4GiB")
    parser.add_argument("--directory", type=Path, default=ROOT / ".build" / "bench")
    options = parser.parse_args()
    if options.size < 8:
        parser.error("--size: must be at least 8, because each body starts with its object's number")
    for binary in (SERVER, ADMIN):
        if not shutil.which(binary):
            parser.error(f"{binary} is not a program")
    say(f"{os.cpu_count()} processors, load average {os.getloadavg()[0]:.2f}")
    with (
        scratch_directory(parser, options.directory) as scratch,
        GrowingCluster(Path(scratch) / "scale", options.nodes, speaks_grpc=True, secret=secrets.token_hex(32)) as cluster,
    ):
        return 0 if Scale(cluster, options).run() else 1


if __name__ == "__main__":
    sys.exit(main())
