"""Measures full and differential backups, extractions, and the client's memory. Started by `script/bench backup`."""

# The modules that this one imports have no annotations.
# mypy: allow-untyped-calls

import argparse
import concurrent.futures
import contextlib
import os
import secrets
import shutil
import signal
import statistics
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from arguments import amount, scratch_directory
from figures import MIB, ROOT, SERVER, Figures, say
from support.cluster import Cluster, Node

ADMIN = SERVER.parent / "rustfs-admin"
TOKEN = secrets.token_hex(32)
WRITER_COUNT = 16


class Cost(NamedTuple):
    seconds: float
    peak_mib: float


def put(node: Node, path: str, size: int = 0) -> None:
    with contextlib.closing(node.client(timeout=300)) as client:
        reply = client.request("PUT", path, body=os.urandom(size))
    if reply.status != 200:
        raise RuntimeError(f"PUT {path}: {reply}")


@contextlib.contextmanager
def running_node(directory: Path) -> Iterator[Node]:
    with contextlib.closing(Cluster(directory, 1, admin={"token": f'"{TOKEN}"'})) as cluster:
        node = cluster.start().nodes[0]
        put(node, "/bench")
        yield node


def back_up(node: Node, *arguments: str | Path) -> Cost:
    # The default rate limit would slow down the full backup most, and flatter the ratio.
    return snapshot(node, "create", "--rate-mib", "10000", *arguments)


def snapshot(node: Node, *arguments: str | Path) -> Cost:
    # With wait4, the peak would include this process's memory, which a child has until it calls exec.
    peak = node.directory / "peak"
    command = ["/usr/bin/time", "-f", "%M", "-o", peak, ADMIN, "metadata", "snapshot", *arguments]
    environment = {
        "RUSTFS_ADMIN_ENDPOINT": f"http://127.0.0.1:{node.admin_port}", "RUSTFS_ADMIN_TOKEN": TOKEN,
        "AWS_ACCESS_KEY_ID": "rustfsadmin", "AWS_SECRET_ACCESS_KEY": "rustfsadmin",
    }
    began = time.monotonic()
    done = subprocess.run(command, env=environment, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True, check=False)
    if done.returncode:
        raise RuntimeError(done.stderr.strip())
    return Cost(time.monotonic() - began, int(peak.read_text()) / 1024)


def bytes_read() -> int:
    """By this process and the children that have ended, from files and sockets."""
    return int(Path("/proc/self/io").read_text().split()[1])


def measure_extractions(node: Node, directory: Path, small_count: int, figures: Figures) -> None:
    say(f"== Writing {small_count} small objects")
    put(node, "/small")

    def write(first: int) -> None:
        with contextlib.closing(node.client(timeout=300)) as client:
            for number in range(first, small_count, WRITER_COUNT):
                if (reply := client.request("PUT", f"/small/{number}", body=os.urandom(100))).status != 200:
                    raise RuntimeError(f"PUT /small/{number}: {reply}")

    with concurrent.futures.ThreadPoolExecutor(WRITER_COUNT) as pool:
        list(pool.map(write, range(WRITER_COUNT)))
    file, out = directory / "extracted.snap", directory / "out"
    back_up(node, "--to", file)

    def extract(bucket: str, *arguments: str | Path) -> Cost:
        return snapshot(node, "extract", "--from", file, "--bucket", bucket, "--yes", *arguments)

    say("== Extracting")
    before = bytes_read()
    one = extract("bench", "--key", "1", "--to-dir", out)
    figures.add("extracting one object: share of the file that is read", 100 * (bytes_read() - before) / file.stat().st_size, "%", 2)
    figures.add("extracting one object", one.seconds, "s")
    # A part of the objects spares the disk two more copies of everything.
    large = [extract("bench", "--prefix", "3", *target) for target in (("--to-dir", str(out)), ("--to-bucket", "large-again"))]
    small = extract("small", "--to-bucket", "small-again")
    figures.add(f"extracting {small_count} small objects into a bucket", small_count / small.seconds, "objects/s")
    figures.add("client's peak memory, extracting large objects", max(each.peak_mib for each in large), "MiB", 100)
    figures.add("client's peak memory, extracting small objects", small.peak_mib, "MiB", 100)
    file.unlink()
    shutil.rmtree(out)


def measure(directory: Path, count: int, size: int, rounds: int, small_count: int) -> Figures:
    figures, fulls, differentials = Figures(), [], []
    full, differential = directory / "full.snap", directory / "differential.snap"
    with running_node(directory / "source") as node:
        say(f"== Writing {count} objects")
        for number in range(count):
            put(node, f"/bench/{number}", size)
        for turn in range(rounds):
            say(f"== Round {turn + 1}")
            fulls.append(back_up(node, "--to", full))
            for number in range(0, count, 100):
                put(node, f"/bench/{number}", size)
            differentials.append(back_up(node, "--to", differential, "--base", full))
            full.unlink()
            differential.unlink()
        figures.add(f"full backup of {count * size // MIB} MiB to a file", statistics.median(each.seconds for each in fulls), "s")
        figures.add("differential backup after 1% has changed", statistics.median(each.seconds for each in differentials), "s")
        ratio = statistics.median(part.seconds / whole.seconds for part, whole in zip(differentials, fulls))
        figures.add("its share of the full backup's time", 100 * ratio, "%", 10)
        figures.add("client's peak memory, to a file", max(each.peak_mib for each in fulls + differentials), "MiB", 100)
        figures.add("client's peak memory, to standard output", back_up(node, "--to", "-").peak_mib, "MiB", 100)
        with running_node(directory / "target") as target:
            cost = back_up(node, "--to", "s3://bench/", "--s3-endpoint", target.s3_url)
        figures.add("client's peak memory, to S3", cost.peak_mib, "MiB", 100)
        shutil.rmtree(directory / "target")
        measure_extractions(node, directory, small_count, figures)
    return figures


def main() -> int:
    parser = argparse.ArgumentParser(prog="script/bench backup")
    parser.add_argument("--total", type=amount, default=10 << 30)
    parser.add_argument("--size", type=amount, default=4 * MIB)
    parser.add_argument("--rounds", type=amount, default=3)
    parser.add_argument("--small", type=amount, default=200_000)
    parser.add_argument("--directory", type=Path, default=ROOT / ".build" / "bench")
    options = parser.parse_args()
    for program in SERVER, ADMIN:
        if not shutil.which(program):
            parser.error(f"{program} is not a program")
    if options.size <= 128 << 10:
        parser.error("--size must be more than 128KiB, because smaller objects are in every backup")
    if options.total < 100 * options.size:
        parser.error("--total must be at least 100 times --size, so that 1% of the objects can change")
    for ending in (signal.SIGINT, signal.SIGTERM):
        signal.signal(ending, lambda number, _: sys.exit(128 + number))
    with scratch_directory(parser, options.directory) as scratch:
        needed = int(2.3 * options.total) + (2 << 30)
        if shutil.disk_usage(scratch).free < needed:
            parser.error(f"{options.directory} needs {needed // MIB} MiB of free space")
        return 0 if measure(Path(scratch), options.total // options.size, options.size, options.rounds, options.small).report() else 1


if __name__ == "__main__":
    sys.exit(main())
