"""Compares this server with other S3 stores at several object sizes. Started by `script/bench peers`."""

# The modules that this one imports have no annotations.
# mypy: allow-untyped-calls

import argparse
import os
import shutil
import statistics
import subprocess
import sys
import time
from pathlib import Path
from typing import NamedTuple

from arguments import amount, positive, scratch_directory, some_of
from disk_speed import three_writes
from figures import MIB, ROOT, SERVER, say
from object_load import object_load
from peer_stores import ACCESS_KEY, PEERS, SECRET_KEY, Ours, Peer
from processor_time import Stopwatch, process_seconds
from targets import Comparison, judge, print_table, ratio_of


class Target(NamedTuple):
    """For a ratio to MinIO."""

    compares: Comparison
    floor: float
    aim: float
    needs_memory: bool = False


class Row(NamedTuple):
    title: str
    kind: str
    size: int
    clients: int
    # For our rate over that of the fastest durable peer, on a disk.
    floor: float | None = None
    targets: tuple[Target, ...] = ()
    # Whether its bytes are what limits it, so that it is also judged by its busiest thread and by the disk.
    is_bulk: bool = False


ROWS = {
    "put-4k": Row("PUT 4 KiB", "put", 4096, 64, 10.9),
    "put-100k": Row("PUT 100 kB", "put", 100_000, 32, 2.5),
    "put-256k": Row("PUT 256 KiB", "put", 256 << 10, 32, 2, (Target("rate", 2.5, 4),)),
    "put-1m": Row("PUT 1 MiB", "put", MIB, 16, targets=(Target("saving", 1.3, 2),)),
    # The nodes share a disk, and three copies are twice the bytes of MinIO's erasure code. So a saturated disk allows 0.5.
    "put-16m": Row(
        "PUT 16 MiB", "put", 16 * MIB, 4, 0.45, (Target("cost", 1.35, 0.9), Target("rate", 0.8, 1.1, needs_memory=True)), is_bulk=True,
    ),
    "copy-16m": Row("Copy 16 MiB", "copy", 16 * MIB, 4, targets=(Target("saving", 10, 30),)),
    "get-256k": Row("GET 256 KiB", "get", 256 << 10, 32, 2.1),
    "get-16m": Row("GET 16 MiB", "get", 16 * MIB, 4, 1.7),
}
TITLES = {"rate": "our rate over {}'s", "saving": "{}'s CPU time over ours", "cost": "our CPU time over {}'s"}
THREAD_GIGABYTES_PER_SECOND_MIN = 2
DISK_SHARE_MIN = 0.9
DISK_TEST_BYTES = 256 * MIB
# More than the records of a copy take.
SHARED_COPY_BYTES = 64 << 10
READ_BYTES = 128 * MIB
# Bodies for this rate are hashed before the clock starts. A faster store shares the machine with the hashing of the rest.
HASHED_BYTES_PER_SECOND = 500_000_000


class Turn(NamedTuple):
    rate: float
    p99_ms: float
    # Seconds for a gigabyte: of all nodes, of their busiest thread, and of the load generator.
    cpu: float
    thread_cpu: float
    client_cpu: float
    thread: str


def settle(store: Ours | Peer) -> None:
    """Waits a while for work that continues after the responses, such as writing the third copy, so that it is counted."""
    spent = process_seconds(store.pids)
    for _ in range(20):
        time.sleep(0.25)
        before, spent = spent, process_seconds(store.pids)
        if spent - before < 0.035:
            break


def stored_bytes(store: Ours | Peer) -> int:
    # du fails if a file vanishes meanwhile, but still prints the total.
    return int(subprocess.run(["du", "-sk", store.directory], capture_output=True, check=False).stdout.split()[0]) * 1024


def measure(store: Ours | Peer, row: Row, seconds: float) -> Turn:
    def load(kind: str, **flags: object) -> dict[str, float]:
        return object_load(kind, store.s3_ports, clients=row.clients, size=row.size, access_key=ACCESS_KEY, secret_key=SECRET_KEY, **flags)

    # Some stores report that they are ready a little before they accept writes.
    load("create", retries=10)
    load("put", keys=row.clients, retries=10)
    if row.kind == "get":
        options = {"first": row.clients, "keys": READ_BYTES // row.size}
        load("put", **options)
        options["random"] = True
        load("get", seconds=min(seconds, 1), **options)
    else:
        # Three copies of that many use at most half of the free space.
        keys = shutil.disk_usage(store.directory).free // (6 * row.size)
        before = stored_bytes(store)
        written = load(row.kind, first=row.clients, keys=keys // 4, sources=row.clients, seconds=min(seconds, 1))["requests"] * row.size
        if row.kind == "copy" and stored_bytes(store) - before < written / 10:
            # Its copies share their bytes. So few would end in a moment, and idle work would make up much of the CPU time.
            keys *= row.size // SHARED_COPY_BYTES
        hashed = int(seconds * min(HASHED_BYTES_PER_SECOND / row.size, 20_000))
        options = {"first": row.clients + keys, "keys": keys, "sources": row.clients, "hash_ahead": hashed}
    os.sync()
    settle(store)
    stopwatch = Stopwatch(store.pids)
    result = load(row.kind, seconds=seconds, **options)
    settle(store)
    spent, gigabytes = stopwatch.read(), result["requests"] * row.size / 1e9
    store.require_running()
    cpu, thread_cpu, client_cpu = (each / gigabytes for each in (spent.seconds, spent.busiest_seconds, result["cpu_seconds"]))
    return Turn(result["requests_per_second"], result["p99_us"] / 1000, cpu, thread_cpu, client_cpu, spent.busiest_thread)


class Rounds:
    """The turns of all stores at one row."""

    def __init__(self, row: Row, builds: dict[str, Path], directory: Path, options: argparse.Namespace) -> None:
        self.row, self.in_memory = row, options.memory
        self.title = f"{row.title}, {row.clients} clients{', in memory' if options.memory else ''}"
        say(f"== {self.title}")
        self.turns: dict[str, list[Turn]] = {name: [] for name in [*builds, *(name for name in options.stores if name in PEERS)]}
        self.errors: dict[str, str] = {}
        # Bytes per second, measured after each of our turns.
        self.disk_rates: list[float] = []
        for number in range(options.rounds):
            for name in list(self.turns)[:: -1 if number % 2 else 1]:
                try:
                    with Ours(directory, builds[name]) if name in builds else PEERS[name](directory) as store:
                        turn = measure(store, row, options.seconds)
                    self.turns[name].append(turn)
                    say(f"   round {number + 1}, {name}: {turn.rate:.1f} requests/s, {turn.cpu:.2f} CPU s/GB")
                    if name == "here" and row.is_bulk and not options.memory:
                        os.sync()
                        self.disk_rates.append(three_writes(directory, DISK_TEST_BYTES))
                except RuntimeError as error:
                    say(f"   round {number + 1}, {name}: {error}")
                    self.errors[name] = str(error).splitlines()[0]
                    del self.turns[name]

    def print_measurements(self) -> None:
        lines = [[self.title, "Requests/s", "Range", "p99 ms", "CPU s/GB", "Busiest thread", "", "Client", "Durability"]]
        for name, turns in self.turns.items():
            rate, p99_ms, cpu, thread_cpu, client_cpu = (statistics.median(column) for column in list(zip(*turns))[:5])
            lines.append([
                name, f"{rate:,.1f}", f"{min(turns).rate:,.1f} to {max(turns).rate:,.1f}", f"{p99_ms:,.1f}", f"{cpu:.2f}",
                f"{thread_cpu:.2f}", statistics.mode(turn.thread for turn in turns), f"{client_cpu:.2f}",
                PEERS[name].durability if name in PEERS else Ours.durability,
            ])
        lines += [[name, "void", *[""] * 6, text] for name, text in self.errors.items()]
        print_table(lines, text_columns=(0, 6, 8))
        sys.stdout.flush()

    def ratios(self, compares: Comparison, name: str) -> list[float]:
        pairs = zip(self.turns["here"], self.turns[name])
        return [ratio_of(compares, (ours.rate, ours.cpu), (theirs.rate, theirs.cpu)) for ours, theirs in pairs]

    def verdicts(self) -> list[list[str]]:
        if "here" not in self.turns:
            return []
        row, ours = self.row, self.turns["here"]
        others = [name for name in self.turns if name != "here"]
        found = {}
        for name in others:
            found[TITLES["rate"].format(name)] = judge(self.ratios("rate", name), None)
            found[TITLES["cost"].format(name)] = judge(self.ratios("cost", name), None)
        for target in row.targets:
            if "minio" in others and (self.in_memory or not target.needs_memory):
                ratios = self.ratios(target.compares, "minio")
                found[TITLES[target.compares].format("minio")] = judge(ratios, target.floor, target.aim, target.compares == "cost")
        rivals = [name for name in [*others, *self.errors] if name in PEERS and PEERS[name].is_durable]
        if row.floor and rivals and not self.in_memory and all(name in others for name in rivals):
            fastest = min((self.ratios("rate", name) for name in rivals), key=statistics.median)
            found[TITLES["rate"].format("the fastest durable peer")] = judge(fastest, row.floor)
        if row.is_bulk:
            found["GB/s that our busiest thread allows"] = judge([1 / turn.thread_cpu for turn in ours], THREAD_GIGABYTES_PER_SECOND_MIN)
        if self.disk_rates:
            shares = [turn.rate * row.size / disk for turn, disk in zip(ours, self.disk_rates)]
            # What the processors would allow if they never waited.
            processor_rate = (os.cpu_count() or 1) * 1e9 / statistics.median(turn.cpu + turn.client_cpu for turn in ours)
            is_disk_bound = statistics.median(self.disk_rates) < processor_rate
            title = "our rate over that of three dd writes" + ("" if is_disk_bound else " (the CPU is the limit)")
            found[title] = judge(shares, DISK_SHARE_MIN if is_disk_bound else None)
        return [[f"{row.title}: {title}", *cells] for title, cells in found.items()]


def main() -> int:
    parser = argparse.ArgumentParser(prog="script/bench peers")
    parser.add_argument("--only", type=some_of(ROWS), default=list(ROWS))
    parser.add_argument("--stores", type=some_of(["here", *PEERS]), default=["here", *PEERS])
    parser.add_argument("--build", action="append", default=[], metavar="NAME=PATH")
    parser.add_argument("--rounds", type=amount, default=5)
    parser.add_argument("--seconds", type=positive, default=3)
    place = parser.add_mutually_exclusive_group()
    place.add_argument("--directory", type=Path, default=ROOT / ".build" / "bench")
    place.add_argument("--memory", action="store_true")
    options = parser.parse_args()
    if options.memory:
        options.directory = Path("/dev/shm")
        if not options.directory.is_dir() or shutil.disk_usage(options.directory).free < 4096 * MIB:
            parser.error(f"--memory needs 4 GiB of free space in {options.directory}")
    builds = {"here": SERVER} if "here" in options.stores else {}
    for build in options.build:
        name, _, path = build.partition("=")
        if not path or name in ("", "here", *PEERS, *builds):
            parser.error(f"--build: '{build}' must be NAME=PATH, with a name that no other store has")
        builds[name] = Path(path).resolve()
    for binary in builds.values():
        if not shutil.which(binary):
            parser.error(f"{binary} is not a program")
    say(f"{os.cpu_count()} processors, load average {os.getloadavg()[0]:.2f}")
    lines, is_served = [["Figure", "Median", "Range", "Floor", "Aim", ""]], True
    with scratch_directory(parser, options.directory) as scratch:
        for name in options.only:
            rounds = Rounds(ROWS[name], builds, Path(scratch) / "peers", options)
            rounds.print_measurements()
            lines += rounds.verdicts()
            is_served = is_served and not rounds.errors
    if len(lines) > 1:
        print_table(lines, text_columns=(0, 5))
    return 0 if is_served and all(line[-1] != "MISS" for line in lines) else 1


if __name__ == "__main__":
    sys.exit(main())
