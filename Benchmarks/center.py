"""Runs the load of a metadata center on three nodes, and shows whether its figures level off. See `script/bench --help`."""

# The modules that this one imports have no annotations.
# mypy: allow-untyped-calls

import argparse
import contextlib
import json
import os
import shutil
import statistics
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from arguments import amount, positive, scratch_directory
from cluster_rates import grpc_command
from figures import CONNECTIONS, MIB, ROOT, SERVER, Figures, say, start_load, words
from full_settings import BUCKET, ConfiguredCluster, Step

# It has no versioning, so each overwrite releases a body.
CENTER_BUCKET = f"{BUCKET}-center"
POLICY = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "s3:*", "Resource": f"arn:aws:s3:::{CENTER_BUCKET}*"}]}
# The first third of a run is not judged. It must outlast the first request records, which stay for up to eight minutes.
JUDGED_MINUTES_MIN = 24


class Minute(NamedTuple):
    """CPU time is that of all nodes. Memory and disk space are those of the largest one."""

    requests_per_s: float
    p99_ms: float
    cpu_us_per_request: float
    memory_mib: float
    disk_mib: float
    released_queue: float
    errors: float


def disk_bytes(directory: Path) -> int:
    total = 0
    for folder, _, names in os.walk(directory):
        for name in names:
            # The node deletes files meanwhile.
            with contextlib.suppress(FileNotFoundError):
                total += Path(folder, name).stat().st_blocks * 512
    return total


def measure(cluster: ConfiguredCluster, options: argparse.Namespace) -> Iterator[Minute]:
    seconds = 60 * min(1, options.minutes)
    command = grpc_command(
        "metadata", cluster.grpc_ports, "center", CONNECTIONS, bucket=CENTER_BUCKET, size=500, keys=options.objects, seconds=seconds,
        rate=options.rate, **cluster.caller,
    )
    with start_load(command) as load:

        def next_line() -> str:
            line: str = load.stdout.readline()
            cluster.require_running()
            if not line:
                raise RuntimeError(f"grpc-load exited with status {load.wait()}")
            return line

        try:
            next_line()
            spent = sum(cluster.processor_seconds())
            for _ in range(max(1, round(options.minutes))):
                seen = words(next_line())
                before, spent = spent, sum(cluster.processor_seconds())
                disk = max(disk_bytes(cluster.directory / str(member)) for member in range(cluster.count))
                yield Minute(
                    seen["requests"] / seconds, seen["p99_us"] / 1000, 1e6 * (spent - before) / max(1, seen["requests"]),
                    max(cluster.resident_bytes()) / MIB, disk / MIB, seen["queue"], seen["errors"],
                )
        finally:
            load.kill()


def judge(minutes: list[Minute]) -> Figures:
    figures = Figures()
    figures.add("failed requests", sum(minute.errors for minute in minutes), "", 1)
    if len(minutes) < JUDGED_MINUTES_MIN:
        say(f"It takes {JUDGED_MINUTES_MIN} minutes to tell whether the figures level off.")
        return figures
    third = len(minutes) // 3
    targets = {"requests_per_s": 0.9, "p99_ms": 1.25, "cpu_us_per_request": 1.1, "memory_mib": 1.1, "disk_mib": 1.2}
    for name, target in targets.items():
        values = [getattr(minute, name) for minute in minutes]
        middle, last = statistics.median(values[-2 * third : -third]), statistics.median(values[-third:])
        figures.add(f"{name}, last third over middle third", last / middle if middle else float("nan"), "times", target, target < 1)
    return figures


def main() -> int:
    parser = argparse.ArgumentParser(prog="script/bench center")
    parser.add_argument("--minutes", type=positive, default=30)
    parser.add_argument("--rate", type=amount, default=0)
    parser.add_argument("--objects", type=amount, default=100_000)
    parser.add_argument("--directory", type=Path, default=ROOT / ".build" / "bench")
    options = parser.parse_args()
    if not shutil.which(SERVER):
        parser.error(f"{SERVER} is not a program")
    if options.objects < 10 * CONNECTIONS:
        parser.error(f"--objects must be at least {10 * CONNECTIONS}, so that each client has ten")
    minutes = []
    with scratch_directory(parser, options.directory) as scratch:
        cluster = ConfiguredCluster(Path(scratch) / "nodes", Step.TLS)
        cluster.policy = json.dumps(POLICY)
        with cluster:
            cluster.add_bucket(CENTER_BUCKET)
            say(f"== Writing {options.objects} objects")
            print("minute", *Minute._fields, sep="  ", flush=True)
            for minute in measure(cluster, options):
                minutes.append(minute)
                cells = (f"{value:{len(name)}.{int(name == 'p99_ms')}f}" for name, value in minute._asdict().items())
                print(f"{len(minutes):6}", *cells, sep="  ", flush=True)
    return 0 if judge(minutes).report() else 1


if __name__ == "__main__":
    sys.exit(main())
