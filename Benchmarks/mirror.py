"""Measures a mirror into a MinIO on this machine: its lag, its cost to writers, and its memory. Started by `script/bench mirror`."""

# The modules that this one imports have no annotations.
# mypy: allow-untyped-calls

import argparse
import contextlib
import itertools
import json
import os
import shutil
import signal
import statistics
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from arguments import amount, positive, scratch_directory, some_of
from clusters import Cluster, Processes, free_ports, wait_until
from figures import CONNECTIONS, MIB, ROOT, SERVER, Figures, say
from object_load import ObjectLoad, object_load
from peer_stores import ACCESS_KEY, PROGRAMS, SECRET_KEY, MinIO, fetch
from processor_time import process_seconds
from s3_client import S3Client

OBJECT_BYTES = 4096
# As many as a first copy has in work at once, and as many again.
LARGE_COUNT = 16
ENDLESS = 1 << 40
PATIENCE_SECONDS = 1800
IDLE_SECONDS = 5
CORES = len(os.sched_getaffinity(0))


class Target(MinIO):
    """One process with one drive, which is the fastest MinIO that a machine can run."""

    def __init__(self, directory: Path) -> None:
        Processes.__init__(self, directory, 1)
        self.s3_ports = free_ports(1)
        self.numbers = itertools.count()

    def command(self, member: int) -> list[str]:
        return [str(PROGRAMS / "minio"), "server", "--quiet", "--address", f"127.0.0.1:{self.s3_ports[0]}", str(self.directory / "data")]

    def is_ready(self, member: int) -> bool:
        return fetch(self.s3_ports[0], "/minio/health/cluster") is not None

    def load(self, kind: str, bucket: str, **options: object) -> dict[str, float]:
        return object_load(kind, self.s3_ports, bucket=bucket, access_key=ACCESS_KEY, secret_key=SECRET_KEY, **options)

    def new_bucket(self) -> str:
        name = f"copy-{next(self.numbers)}"
        self.load("create", name)
        return name

    def client(self) -> contextlib.closing[S3Client]:
        return contextlib.closing(S3Client(("127.0.0.1", self.s3_ports[0]), access_key=ACCESS_KEY, secret_key=SECRET_KEY))

    def require_objects(self, bucket: str, count: int) -> None:
        with self.client() as client:
            found = sum(page.count(b"<Key>") for page in client.pages(bucket))
        if found != count:
            raise RuntimeError(f"MinIO has {found} of {count} objects")


class Source(Cluster):
    """Nodes with the bucket `bench`. `settings` are further sections of their configuration."""

    def __init__(self, directory: Path, count: int = 3) -> None:
        super().__init__(directory / "source", count)
        self.settings: dict[str, object] = {}

    def command(self, member: int) -> list[str]:
        command: list[str] = super().command(member)
        with (self.directory / f"{member}.yaml").open("a") as file:
            file.writelines(f"{name}: {json.dumps(section)}\n" for name, section in self.settings.items())
        return command

    def mirror_into(self, target: Target) -> str:
        """Takes effect when the nodes next start. Returns the target's bucket."""
        bucket, url = target.new_bucket(), f"http://127.0.0.1:{target.s3_ports[0]}"
        self.settings["mirrors"] = [
            {"name": "bench", "bucket": "bench", "url": url, "to_bucket": bucket, "access_key": ACCESS_KEY, "secret_key": SECRET_KEY}]
        return bucket

    def prepare(self) -> None:
        self.leading = self.leader()
        object_load("create", self.s3_ports)
        if "mirrors" in self.settings:
            self.wait_for_copies(0)

    def restart(self) -> None:
        """Of a single node."""
        self.end(0)
        self.begin(0)
        self.wait_ready(0)

    def mirror(self) -> dict[str, Any]:
        return dict(json.loads(self.admin(self.leading, "/mirrors")[1])["mirrors"][0])

    def wait_for_copies(self, count: int, meanwhile: Callable[[], object] = lambda: None) -> None:
        def is_done() -> bool:
            # Frequent requests for the status would count as the mirror's work.
            for _ in range(5):
                meanwhile()
                time.sleep(0.02)
            self.require_running()
            status = self.mirror()
            return bool(status["state"] == "following" and status["copied"] >= count)

        wait_until(is_done, PATIENCE_SECONDS, f"the mirror copies {count} objects")

    def writes(self, **options: object) -> ObjectLoad:
        usual = {"clients": CONNECTIONS, "keys": ENDLESS, "size": OBJECT_BYTES}
        return ObjectLoad("put", [self.s3_ports[self.leading]], **usual | options)

    def write(self, **options: object) -> dict[str, float]:
        with self.writes(**options) as load:
            return load.finish()


def arrival_seconds(ours: S3Client, theirs: S3Client, bucket: str, key: str) -> float:
    """From the answer to a PUT until MinIO has the object."""
    ours.put_long(f"/bench/{key}", OBJECT_BYTES)
    start = time.monotonic()
    wait_until(lambda: theirs.status("HEAD", f"/{bucket}/{key}") == 200, PATIENCE_SECONDS, f"{key} arrives")
    return time.monotonic() - start


def measure_lag(figures: Figures, target: Target, directory: Path, options: argparse.Namespace) -> None:
    own = target.load("put", target.new_bucket(), clients=CONNECTIONS, keys=ENDLESS, size=OBJECT_BYTES, seconds=2 * options.seconds)
    figures.add("MinIO's own PUT rate", own["requests_per_second"], "/s")
    rate, source = own["requests_per_second"] / 2, Source(directory)
    bucket = source.mirror_into(target)
    with source, target.client() as theirs, contextlib.closing(S3Client(("127.0.0.1", source.s3_ports[0]))) as ours:
        source.prepare()
        seen: list[float] = []
        reported = 0.0
        with source.writes(rate=rate, seconds=6 * options.seconds) as load:
            # The last probe follows all other writes.
            is_last = False
            while not is_last:
                time.sleep(0.1)
                is_last = load.process.poll() is not None
                reported = max(reported, source.mirror()["lag_ms"] / 1000)
                seen.append(arrival_seconds(ours, theirs, bucket, f"probe-{len(seen)}"))
            written = load.finish()
        source.wait_for_copies(count := int(written["requests"]) + len(seen))
        target.require_objects(bucket, count)
    figures.add("our writes, of half that rate", 100 * written["requests_per_second"] / rate, "%", 95, at_least=True)
    figures.add("lag seen at MinIO, median", statistics.median(seen), "s")
    figures.add("lag seen at MinIO, longest", max(seen), "s", 2)
    figures.add("lag that the mirror reports, longest", reported, "s", 2)


def seconds_per_copy(target: Target, directory: Path, count: int) -> float:
    """The nodes' CPU time while they only copy the writes that they took while MinIO was stopped, less what idle nodes use."""
    source = Source(directory)
    source.mirror_into(target)
    with source:
        source.prepare()
        before = process_seconds(source.pids)
        time.sleep(IDLE_SECONDS)
        idle_cores = (process_seconds(source.pids) - before) / IDLE_SECONDS
        target.send(0, signal.SIGSTOP)
        source.write(keys=count)
        start, before = time.monotonic(), process_seconds(source.pids)
        target.send(0, signal.SIGCONT)
        source.wait_for_copies(count)
        return (process_seconds(source.pids) - before - idle_cores * (time.monotonic() - start)) / count


def measure_writes(figures: Figures, target: Target, directory: Path, options: argparse.Namespace) -> None:
    rates: dict[bool, list[float]] = {False: [], True: []}
    copy_rates, minio_shares = [], []
    for turn in range(2 * options.rounds):
        # Each turn has new nodes, since a mirror's backlog would slow down the next turn. The order alternates.
        source, is_mirrored = Source(directory), turn % 4 in (1, 2)
        if is_mirrored:
            source.mirror_into(target)
        with source:
            source.prepare()
            start, before = time.monotonic(), process_seconds(target.pids)
            rates[is_mirrored].append(source.write(seconds=options.seconds)["requests_per_second"])
            if is_mirrored:
                seconds = time.monotonic() - start
                copy_rates.append(source.mirror()["copied"] / seconds)
                minio_shares.append((process_seconds(target.pids) - before) / seconds / CORES)
    cost, copy_rate = seconds_per_copy(target, directory, max(1, options.objects // 10)), statistics.median(copy_rates)
    ratio = statistics.median(mirrored / plain for plain, mirrored in zip(rates[False], rates[True]))
    figures.add("our write rate without a mirror", statistics.median(rates[False]), "/s")
    figures.add("write rate lost to the mirror and to MinIO together", 100 * (1 - ratio), "%", 10)
    figures.add("copies meanwhile", copy_rate, "/s")
    figures.add("our nodes' CPU time for a copy", cost * 1e6, "µs")
    figures.add(f"share of the {CORES} cores that our nodes spend on those copies", 100 * copy_rate * cost / CORES, "%", 10)
    figures.add(f"share of the {CORES} cores that MinIO spends on them", 100 * statistics.median(minio_shares), "%")


def added_mib(target: Target, directory: Path, count: int, size: int) -> float:
    """A leader's peak memory during the first copy, minus its memory after a start without a mirror."""
    source = Source(directory, 1)
    # Any reader fills the caches, which have limits of their own.
    source.settings["storage"] = {"block_cache_bytes": 8 * MIB, "cache_bytes": 0}
    with source:
        source.prepare()
        source.write(keys=count, size=size, clients=CONNECTIONS if size == OBJECT_BYTES else 2)
        source.restart()
        without, samples = source.resident_bytes()[0], []
        bucket = source.mirror_into(target)
        source.restart()
        source.wait_for_copies(count, lambda: samples.extend(source.resident_bytes()))
        target.require_objects(bucket, count)
    return float(max(samples) - without) / MIB


def measure_memory(figures: Figures, target: Target, directory: Path, options: argparse.Namespace) -> None:
    for count, size in (max(1, options.objects // 30), OBJECT_BYTES), (options.objects, OBJECT_BYTES), (LARGE_COUNT, options.size):
        each = f"{size // MIB} MiB" if size >= MIB else f"{size >> 10} KiB"
        figures.add(f"memory for the first copy of {count} objects of {each}", added_mib(target, directory, count, size), "MiB", 100)


PARTS = {"lag": measure_lag, "writes": measure_writes, "memory": measure_memory}


def main() -> int:
    parser = argparse.ArgumentParser(prog="script/bench mirror")
    parser.add_argument("--only", type=some_of(PARTS), default=list(PARTS))
    parser.add_argument("--rounds", type=amount, default=4)
    parser.add_argument("--seconds", type=positive, default=3)
    parser.add_argument("--objects", type=amount, default=30_000)
    parser.add_argument("--size", type=amount, default=128 * MIB)
    parser.add_argument("--directory", type=Path, default=ROOT / ".build" / "bench")
    options = parser.parse_args()
    if not shutil.which(SERVER):
        parser.error(f"{SERVER} is not a program")
    if options.size <= OBJECT_BYTES:
        parser.error("--size must be more than 4KiB, the size of the small objects")
    figures = Figures()
    with scratch_directory(parser, options.directory) as scratch:
        for part in options.only:
            say(f"== {part}")
            with Target(Path(scratch) / "minio") as target:
                PARTS[part](figures, target, Path(scratch), options)
    return 0 if figures.report() else 1


if __name__ == "__main__":
    sys.exit(main())
