"""Compares this server with other S3 stores at several object sizes. Started by `script/bench peers`."""

# The modules that this one imports have no annotations.
# mypy: allow-untyped-calls

import argparse
import os
import shutil
import statistics
import sys
import time
from pathlib import Path
from typing import NamedTuple

from arguments import amount, positive, scratch_directory, some_of
from figures import MIB, ROOT, SERVER, Figures, say
from object_load import object_load
from peer_stores import ACCESS_KEY, PEERS, SECRET_KEY, Ours, Peer


class Row(NamedTuple):
    title: str
    kind: str
    size: int
    clients: int
    # The lowest acceptable ratio to the fastest durable peer, on a disk.
    target: float


ROWS = {
    "put-4k": Row("PUT 4 KiB", "put", 4096, 64, 10.9),
    "put-100k": Row("PUT 100 kB", "put", 100_000, 32, 2.5),
    "put-256k": Row("PUT 256 KiB", "put", 256 << 10, 32, 2),
    # The nodes share a disk, and three copies are twice the bytes of MinIO's erasure code. So a saturated disk allows 0.5.
    "put-16m": Row("PUT 16 MiB", "put", 16 * MIB, 4, 0.45),
    "get-256k": Row("GET 256 KiB", "get", 256 << 10, 32, 2.1),
    "get-16m": Row("GET 16 MiB", "get", 16 * MIB, 4, 1.7),
}
READ_BYTES = 128 * MIB
# Bodies for this rate are hashed before the clock starts. A faster store shares the machine with the hashing of the rest.
HASHED_BYTES_PER_SECOND = 500_000_000


class Turn(NamedTuple):
    rate: float
    p99_ms: float
    cpu_seconds_per_gigabyte: float
    client_cpu_seconds_per_gigabyte: float


def settled_processor_seconds(store: Ours | Peer) -> float:
    """Waits a while for work that continues after the responses, such as writing the third copy, so that it is counted."""
    spent: float = sum(store.processor_seconds())
    for _ in range(20):
        time.sleep(0.25)
        before, spent = spent, sum(store.processor_seconds())
        if spent - before < 0.035:
            break
    return spent


def measure(store: Ours | Peer, row: Row, seconds: float) -> Turn:
    def load(kind: str, **flags: object) -> dict[str, float]:
        return object_load(kind, store.s3_ports, clients=row.clients, size=row.size, access_key=ACCESS_KEY, secret_key=SECRET_KEY, **flags)

    # Some stores report that they are ready a little before they accept writes.
    load("create", retries=10)
    load("put", keys=row.clients, retries=10)
    if row.kind == "put":
        # Three copies of that many use at most half of the free space.
        keys = shutil.disk_usage(store.directory).free // (6 * row.size)
        load("put", first=row.clients, keys=keys // 4, seconds=min(seconds, 1))
        hashed = int(seconds * min(HASHED_BYTES_PER_SECOND / row.size, 20_000))
        options = {"first": row.clients + keys, "keys": keys, "hash_ahead": hashed}
    else:
        options = {"first": row.clients, "keys": READ_BYTES // row.size}
        load("put", **options)
        options["random"] = True
        load("get", seconds=min(seconds, 1), **options)
    os.sync()
    before = settled_processor_seconds(store)
    result = load(row.kind, seconds=seconds, **options)
    spent, gigabytes = settled_processor_seconds(store) - before, result["requests"] * row.size / 1e9
    store.require_running()
    return Turn(result["requests_per_second"], result["p99_us"] / 1000, spent / gigabytes, result["cpu_seconds"] / gigabytes)


def compare(row: Row, builds: dict[str, Path], directory: Path, options: argparse.Namespace, figures: Figures) -> bool:
    """Prints the table of one row, and returns whether every store served it without errors."""
    title = f"{row.title}, {row.clients} clients{', in memory' if options.memory else ''}"
    say(f"== {title}")
    names = [*builds, *(name for name in options.stores if name in PEERS)]
    turns: dict[str, list[Turn]] = {name: [] for name in names}
    errors: dict[str, str] = {}
    for number in range(options.rounds):
        for name in list(turns)[:: -1 if number % 2 else 1]:
            try:
                with Ours(directory, builds[name]) if name in builds else PEERS[name](directory) as store:
                    turns[name].append(measure(store, row, options.seconds))
                turn = turns[name][-1]
                say(f"   round {number + 1}, {name}: {turn.rate:.1f} requests/s, {turn.cpu_seconds_per_gigabyte:.1f} CPU s/GB")
            except RuntimeError as error:
                say(f"   round {number + 1}, {name}: {error}")
                errors[name] = str(error).splitlines()[0]
                del turns[name]

    ratios = {
        name: statistics.median(ours.rate / theirs.rate for ours, theirs in zip(turns["here"], turns[name]))
        for name in turns if name != "here" and "here" in turns
    }
    print(f"{title:<36}  requests/s    lowest   highest    p99 ms  CPU s/GB  client's   here/it  durability")
    for name, rounds in turns.items():
        rate, *costs = (statistics.median(column) for column in zip(*rounds))
        cells = "".join(f"{value:10,.1f}" for value in (rate, min(rounds).rate, max(rounds).rate, *costs))
        ratio = f"{ratios[name]:.2f}" if name in ratios else ""
        print(f"  {name:<36}{cells}{ratio:>10}  {PEERS[name].durability if name in PEERS else Ours.durability}")
    for name, text in errors.items():
        print(f"  {name:<36}{'void':>10}  {text}")
    print(flush=True)
    rivals = [name for name in names if name in PEERS and PEERS[name].is_durable]
    if rivals and all(name in ratios for name in rivals):
        best = min(rivals, key=ratios.__getitem__)
        figures.add(f"{title}, relative to {best}", ratios[best], "ratio", None if options.memory else row.target, at_least=True)
    for name in ratios:
        shares = [ours.cpu_seconds_per_gigabyte / theirs.cpu_seconds_per_gigabyte for ours, theirs in zip(turns["here"], turns[name])]
        spread = f"ratio [{min(shares):.2f}, {max(shares):.2f}]"
        figures.add(f"{title}, CPU time per gigabyte relative to {name}", statistics.median(shares), spread)
    return not errors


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
    figures = Figures()
    with scratch_directory(parser, options.directory) as scratch:
        served = [compare(ROWS[name], builds, Path(scratch) / "peers", options, figures) for name in options.only]
    return 0 if figures.report() and all(served) else 1


if __name__ == "__main__":
    sys.exit(main())
