"""Compares a cluster that keeps its large bodies in Ceph with the same Ceph used directly. Started by `script/bench outside`."""

# The modules that this one imports have no annotations.
# mypy: allow-untyped-calls

import argparse
import contextlib
import functools
import http.client
import json
import os
import shutil
import signal
import statistics
import subprocess
import sys
import time
import urllib.request
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple

from arguments import amount, positive, scratch_directory, some_of
from figures import MIB, ROOT, SERVER, Figures, load, say
from object_load import object_load
from support.ceph import Ceph
from support.cluster import Cluster
from support.disk import SmallDisk
from support.light import LightClient

GIB = 1 << 30
LARGE_CLIENTS = (1, 4)
SMALL_CLIENTS, SMALL_BYTES = 32, 4096
# s3-load signs its requests in advance, so a faster turn ends early.
PUT_RATE_MAX = 30_000
FIRST_BYTES_PER_TURN = 9


class Side(NamedTuple):
    """The cluster or Ceph, as a client sees it."""

    ports: list[int]
    bucket: str
    access_key: str = "rustfsadmin"
    secret_key: str = "rustfsadmin"

    def rate(self, kind: str, **flags: object) -> float:
        found = object_load(kind, self.ports, bucket=self.bucket, access_key=self.access_key, secret_key=self.secret_key, **flags)
        return found["requests_per_second"]

    def small_rate(self, kind: str, **flags: object) -> float:
        """Uses s3-load, which takes less processor time from the servers."""
        flags |= {"bucket": self.bucket, "access_key": self.access_key, "secret_key": self.secret_key}
        return float(load(kind, *self.ports, connections=SMALL_CLIENTS, **flags)["requests_per_second"])

    def client(self, number: int) -> LightClient:
        return LightClient(self.ports[number % len(self.ports)], access_key=self.access_key, secret_key=self.secret_key, timeout=120)

    def request(self, method: str, key: str, body: bytes | memoryview = b"", node: int = 0) -> bytes:
        with contextlib.closing(self.client(node)) as client:
            reply = client.request(method, f"/{self.bucket}/{key}", body=body)
        if reply.status != 200:
            raise RuntimeError(f"{method} {key}: {reply}")
        return bytes(reply.body)

    def first_byte_ms(self, key: str, node: int) -> float:
        client, path = self.client(node), f"/{self.bucket}/{key}"
        headers = {"host": f"127.0.0.1:{client.port}"}
        client.sign("GET", path, "", b"", headers)
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", client.port, timeout=120)) as connection:
            connection.connect()
            # The previous GET was abandoned, and what it read ahead must not slow this one.
            time.sleep(0.2)
            began = time.perf_counter()
            connection.request("GET", path, headers=headers)
            response = connection.getresponse()
            if response.status != 200 or not response.read(1):
                raise RuntimeError(f"GET {key}: {response.status}")
            return (time.perf_counter() - began) * 1000


class Bench:
    def __init__(self, ceph: Ceph, directory: Path, options: argparse.Namespace) -> None:
        self.ceph, self.directory, self.options = ceph, directory, options
        self.figures = Figures()

    @contextlib.contextmanager
    def sides(self, name: str, cache_bytes: int = 0, disks: dict[int, Path] | None = None) -> Iterator[tuple[Side, Side]]:
        """A new cluster, and a new bucket of Ceph to compare it with. Without a cache, every large GET goes to Ceph."""
        direct = Side([self.ceph.port], name, self.ceph.access_key, self.ceph.secret_key)
        key = self.directory / "secret-key"
        key.touch(0o600)
        key.write_text(direct.secret_key)
        store = {
            "name": "ceph", "url": f"http://127.0.0.1:{self.ceph.port}", "bucket": f"{name}-bodies",
            "access_key": direct.access_key, "secret_key_file": str(key),
        }
        extra = f"log: {{level: warning}}\nstores: [{json.dumps(store)}]\n"
        cluster = Cluster(self.directory / name, self.options.nodes, storage={"cache_bytes": cache_bytes}, data_directories=disks, extra=extra)
        with contextlib.closing(cluster):
            ours = Side([node.s3_port for node in cluster.start().nodes], name)
            for side in (ours, direct, direct._replace(bucket=store["bucket"])):
                side.rate("create")
            url = f"http://127.0.0.1:{cluster.nodes[0].admin_port}/default-place"
            request = urllib.request.Request(url, b'{"in": "ceph"}', {"Content-Type": "application/json"})
            urllib.request.urlopen(request, timeout=120).close()
            yield ours, direct

    def take_turns(self, title: str, unit: str, sides: tuple[Side, Side], turn: Callable[[Side, int], float]) -> list[tuple[float, float]]:
        """Records the median of each side, and returns the pair of values from each round."""
        rounds = []
        for number in range(self.options.rounds):
            values = {index: turn(sides[index], number) for index in ((1, 0) if number % 2 else (0, 1))}
            say(f"   {title}, round {number + 1}: {values[0]:.1f} here, {values[1]:.1f} {unit} directly")
            rounds.append((values[0], values[1]))
        for name, column in zip(("here", "Ceph directly"), zip(*rounds)):
            self.figures.add(f"{title}, {name}", statistics.median(column), unit)
        return rounds

    def compare(self, title: str, unit: str, sides: tuple[Side, Side], turn: Callable[[Side, int], float], target: float) -> None:
        ratio = statistics.median(ours / direct for ours, direct in self.take_turns(title, unit, sides, turn))
        self.figures.add(f"{title}, relative to Ceph", ratio, "ratio", target, at_least=True)

    def large(self) -> None:
        size: int = self.options.size

        def turn(kind: str, clients: int, side: Side, number: int) -> float:
            # A single client uses another node in each round.
            side = side._replace(ports=[side.client(number + client).port for client in range(clients)])
            first = (clients << 32) + number * clients
            return side.rate(kind, clients=clients, size=size, first=first, keys=clients, hash_ahead=clients) * size / MIB

        with self.sides("large") as sides:
            # A node chooses its checksum for the store after its first 64 MiB.
            for side in sides:
                for kind in ("put", "get"):
                    side.rate(kind, clients=3, keys=3, size=min(size, 96 * MIB))
            for clients in LARGE_CLIENTS:
                for kind in ("put", "get"):
                    title = f"{kind.upper()} {size / MIB:g} MiB, {clients} at a time"
                    self.compare(title, "MiB/s", sides, functools.partial(turn, kind, clients), 0.7)

    def first_byte(self) -> None:
        def turn(side: Side, _: int) -> float:
            return statistics.median(side.first_byte_ms("object", node) for node in range(FIRST_BYTES_PER_TURN))

        with self.sides("first-byte") as sides:
            body = os.urandom(self.options.size)
            for side in sides:
                side.request("PUT", "object", body)
            rounds = self.take_turns("first byte", "ms", sides, turn)
        self.figures.add("first byte, later than from Ceph", statistics.median(ours - direct for ours, direct in rounds), "ms", 5)

    def small(self) -> None:
        seconds: float = self.options.seconds

        def put(side: Side, number: int) -> float:
            return side.small_rate("put", prefix=f"new-{number}-", keys=round(seconds * PUT_RATE_MAX), size=SMALL_BYTES, seconds=seconds)

        def read(kind: str, prefix: str, keys: int, side: Side, _: int) -> float:
            return side.small_rate(kind, prefix=prefix, keys=keys, seconds=seconds)

        def list_first_page(side: Side, _: int) -> float:
            # Ceph sends listings in chunks, which s3-load cannot read. All objects sort after object-load's "key-…".
            return side.rate("list", clients=4, seconds=seconds, random=True)

        with self.sides("small") as sides:
            for side in sides:
                side.small_rate("put", prefix="large-", keys=100, size=256 << 10, seconds=600)
                side.small_rate("put", prefix="small-", keys=1000, size=SMALL_BYTES, seconds=600)
            self.compare("HEAD of a large object", "requests/s", sides, functools.partial(read, "head", "large-", 100), 10)
            self.compare("LIST of 1,000 keys", "requests/s", sides, list_first_page, 10)
            self.compare("GET 4 KiB", "requests/s", sides, functools.partial(read, "get", "small-", 1000), 10)
            self.compare("PUT 4 KiB", "requests/s", sides, put, 10)

    def capacity(self) -> None:
        size: int = self.options.size
        count = -(-self.options.total // size)
        # Each object starts one byte further into the pool.
        pool = os.urandom(size + count)
        with contextlib.ExitStack() as stack:
            try:
                disks = {node: stack.enter_context(contextlib.closing(SmallDisk(self.directory / f"disk-{node}"))) for node in (1, 2, 3)}
            except subprocess.CalledProcessError as error:
                raise RuntimeError(f"cannot mount a disk of 1 GiB: {error.stderr}") from None
            ours, _ = stack.enter_context(self.sides("capacity", 128 * MIB, {node: disk.path / "data" for node, disk in disks.items()}))
            clients = ThreadPoolExecutor(2)
            stack.callback(clients.shutdown, cancel_futures=True)

            def put(number: int) -> None:
                ours.request("PUT", str(number), memoryview(pool)[number : number + size], node=number)

            def is_intact(number: int) -> bool:
                body = ours.request("GET", str(number), node=number + 1)
                return len(body) == size and pool.startswith(body, number)

            list(clients.map(put, range(count)))
            intact = sum(clients.map(is_intact, range(count)))
            self.figures.add("stored and returned by nodes with 1 GiB disks", intact * size / GIB, "GiB", count * size / GIB, at_least=True)
            used = GIB - min(disk.available for disk in disks.values())
            self.figures.add("the fullest disk afterwards, with a cache of 128 MiB", used / MIB, "MiB")


PARTS = {"large": Bench.large, "first-byte": Bench.first_byte, "small": Bench.small, "capacity": Bench.capacity}


def main() -> int:
    parser = argparse.ArgumentParser(prog="script/bench outside")
    parser.add_argument("--only", type=some_of(PARTS), default=list(PARTS))
    parser.add_argument("--nodes", type=int, choices=(1, 3), default=3)
    parser.add_argument("--rounds", type=amount, default=3)
    parser.add_argument("--seconds", type=positive, default=2)
    parser.add_argument("--size", type=amount, default=256 * MIB)
    parser.add_argument("--total", type=amount, default=10 * GIB)
    parser.add_argument("--directory", type=Path, default=ROOT / ".build" / "bench")
    options = parser.parse_args()
    if not shutil.which(SERVER):
        parser.error(f"{SERVER} is not a program")
    if options.size <= 128 << 10:
        parser.error("--size must be more than 128KiB, because smaller objects never go to an outside store")
    for ending in (signal.SIGINT, signal.SIGTERM):
        signal.signal(ending, lambda number, _: sys.exit(128 + number))
    say(f"{os.cpu_count()} processors, load average {os.getloadavg()[0]:.2f}")
    has_failed = False
    with scratch_directory(parser, options.directory) as scratch, Ceph(scratch) as ceph:
        bench = Bench(ceph, Path(scratch), options)
        for name in options.only:
            say(f"== {name}")
            try:
                PARTS[name](bench)
            except (RuntimeError, OSError, http.client.HTTPException) as error:
                say(f"   {name} failed: {error}")
                has_failed = True
    return 0 if bench.figures.report() and not has_failed else 1


if __name__ == "__main__":
    sys.exit(main())
