"""Measures sites, the autopilot and load balancing. Started by `script/bench sites`."""

# The modules that this one imports have no annotations.
# mypy: allow-untyped-calls

import argparse
import contextlib
import functools
import json
import math
import os
import shutil
import signal
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from arguments import amount, positive, scratch_directory, some_of
from figures import MIB, ROOT, SERVER, Figures, load, processor_seconds, say
from object_load import ObjectLoad, object_load
from support.balancing import HAProxy, add_s3_settings, drain_settings, ports_of, slow_disk
from support.bodies import bodies
from support.cluster import Node, wait_until
from support.sites import ADMIN_BINARY, NODE_COUNT_MAX, Sites
from two_sites import ROUND_TRIP_MS, TwoSites

WAIT_SECONDS = 120
BACKGROUND_RATE = 500
OBJECT_BYTES, HOT_KEYS = 256, 1000
REPLACE_AFTER_SECONDS = 5
# One p99 says little on a shared machine, so each round compares this many pairs of turns.
STANDBY_TURNS = 8
# The bytes of each body, the number of bodies, and the clients that upload them.
BODY_LOADS = ((256 * MIB, 1, 1), (16 * MIB, 16, 4), (MIB // 4, 512, 16))
# The latency has recovered once it stays low for this many windows of one second.
CALM_WINDOWS = 5
TENANT = {"access_key": "small-tenant", "secret_key": "small-tenant-secret"}


def ports(nodes: Sequence[Node]) -> list[int]:
    return [node.s3_port for node in nodes]


def status(node: Node) -> Any:
    return wait_until(node.status, WAIT_SECONDS, f"the status of node {node.number}")


def insist(action: Callable[[], object]) -> None:
    """Repeats a command or a request until it succeeds."""
    deadline = time.monotonic() + WAIT_SECONDS
    while True:
        try:
            action()
            return
        except (AssertionError, RuntimeError):
            if time.monotonic() > deadline:
                raise
            time.sleep(0.1)


def steady_writes(targets: Sequence[int], rate: int, seconds: float) -> dict[str, float]:
    """s3-load counts latency from when a request was due, so a stall is not hidden by the requests that it holds back."""
    # With this many connections, the rate holds while requests take up to 200 ms.
    connections, keys = math.ceil(rate / 5), math.ceil(rate * (seconds + 1))
    return dict(load("put", *targets, connections=connections, rate=rate, seconds=seconds, keys=keys, size=OBJECT_BYTES))


def background(kind: str, targets: Sequence[int], clients: int = 24, rate: int = BACKGROUND_RATE) -> ObjectLoad:
    """Runs until it is stopped. Every failed attempt counts in `errors`, and is repeated after a second."""
    return ObjectLoad(kind, targets, clients=clients, rate=rate, keys=HOT_KEYS, size=OBJECT_BYTES, random=True, retries=WAIT_SECONDS)


def stop(running: ObjectLoad) -> dict[str, float]:
    figures = running.stop()
    if running.first_error:
        say(f"   the first failure: {running.first_error}")
    return figures


@contextlib.contextmanager
def traffic(targets: Sequence[int], results: list[dict[str, float]]) -> Iterator[None]:
    """Writes and reads from before the block until after it, and appends the figures of both loads to `results`."""
    with background("put", targets) as writes, background("get", targets) as reads:
        time.sleep(1)
        yield
        time.sleep(2)
        results += [stop(writes), stop(reads)]


def lag_seconds(leader: Node, standbys: Sequence[Node]) -> float:
    """The time until all standbys have applied what is committed now. It does not rely on the lag that the nodes report."""
    began = time.monotonic()
    index = status(leader)["commit_index"]
    wait_until(lambda: all(status(node)["applied_index"] >= index for node in standbys), WAIT_SECONDS, "the standbys catch up")
    return time.monotonic() - began


def wait_for_voters(cluster: Sites, nodes: Sequence[Node]) -> None:
    ids = {node.number for node in nodes}
    wait_until(lambda: cluster.voters(nodes[0]) == ids and status(nodes[0]).get("leader_id") in ids, WAIT_SECONDS, f"the voters {ids}")


class Bench:
    def __init__(self, directory: str, options: argparse.Namespace) -> None:
        self.directory, self.options = directory, options
        self.rounds = range(options.rounds)
        self.figures = Figures()

    @contextlib.contextmanager
    def cluster(
        self, objects: int = HOT_KEYS, s3: str = "", environment: dict[str, str] | None = None, layout: Callable[..., Sites] = Sites
    ) -> Iterator[Sites]:
        """Three voters in the site east, with a filled bucket. Only node 1 gets the `environment`."""
        with (
            tempfile.TemporaryDirectory(dir=self.directory) as directory,
            contextlib.closing(layout(directory, security={}, extra="log: {level: warning}\n")) as cluster,
        ):
            add_s3_settings(cluster, s3)
            cluster.node(1).environment.update(environment or {})
            try:
                leader = ports([cluster.start().wait_for_leader()])
                object_load("create", leader)
                object_load("put", leader, clients=min(objects, 1000), keys=objects, size=OBJECT_BYTES, retries=3)
                cluster.wait_until_equal(WAIT_SECONDS)
                yield cluster
            except (AssertionError, RuntimeError):
                for node in cluster.nodes:
                    say(f"-- node {node.number}\n{node.log()[-1000:]}")
                raise

    @contextlib.contextmanager
    def two_sites(self, objects: int = HOT_KEYS, west_directory: str | None = None) -> Iterator[TwoSites]:
        with self.cluster(objects, layout=functools.partial(TwoSites, west_directory=west_directory)) as cluster:
            assert isinstance(cluster, TwoSites)
            if object_load("get", ports(cluster.site("west")), size=OBJECT_BYTES)["max_us"] < 0.99 * ROUND_TRIP_MS * 1000:
                raise RuntimeError("the link between the sites has no delay")
            yield cluster

    @contextlib.contextmanager
    def haproxy(self, cluster: Sites) -> Iterator[HAProxy]:
        with contextlib.closing(HAProxy(cluster.directory, ports_of(cluster))) as proxy:
            proxy.wait_for([1, 2, 3])
            yield proxy

    def add_worst(self, title: str, values: Sequence[float], unit: str, target: float | None = None) -> None:
        say(f"   each round: {', '.join(f'{value:.2f}' for value in values)} {unit}")
        self.figures.add(title, max(values), unit, target)

    def add_failures(self, title: str, results: Sequence[dict[str, float]]) -> None:
        count = sum(each["requests"] for each in results)
        self.figures.add(f"{title}: failures in {count:.0f} requests", sum(each["errors"] for each in results), "requests", 1)

    def standby(self) -> None:
        rate, seconds = self.options.rate, self.options.seconds

        def turn(cluster: Sites) -> dict[str, float]:
            def spent() -> float:
                return float(sum(processor_seconds(node.process.pid) for node in cluster.site("east")))

            leader, before = cluster.wait_for_leader(), spent()
            found = steady_writes(ports([leader]), rate, seconds)
            lag_seconds(leader, cluster.nodes)
            return {"p50": found["p50_us"], "p99": found["p99_us"], "CPU per write": (spent() - before) * 1e6 / (rate * seconds)}

        pairs = []
        for _ in self.rounds:
            # A real standby has its own processors and disks. This is as close to that as one machine gets.
            with (
                tempfile.TemporaryDirectory(dir="/dev/shm") as memory,
                self.two_sites(west_directory=memory) as both,
                self.cluster() as alone,
            ):
                both.prefer_east()
                for number in range(STANDBY_TURNS):
                    found = {cluster: turn(cluster) for cluster in ((alone, both) if number % 2 else (both, alone))}
                    pairs.append((found[alone], found[both]))
        for name in pairs[0][0]:
            low, median, high = statistics.quantiles(after[name] / before[name] for before, after in pairs)
            self.figures.add(f"standby: {name} without it", statistics.median(before[name] for before, _ in pairs), "µs")
            title = f"standby: relative {name} (quartiles {low:.2f} and {high:.2f})"
            self.figures.add(title, median, "ratio", 1.1 if name == "p99" else None)

    def lag(self) -> None:
        rate, lags = self.options.rate, []
        with self.two_sites() as cluster, ThreadPoolExecutor(1) as pool:
            leader = cluster.wait_for_leader()
            # One long turn shows a growing backlog, which several short ones would not.
            writes = pool.submit(steady_writes, ports([leader]), rate, 3 * self.options.seconds * len(self.rounds))
            while not writes.done():
                lags.append(lag_seconds(leader, cluster.site("west")))
                time.sleep(0.2)
        self.figures.add("lag: writes", writes.result()["requests_per_second"], "requests/s", 0.98 * rate, at_least=True)
        self.figures.add("lag: the greatest", max(lags), "s", 1)

    def large_bodies(self) -> None:
        def once(size: int, count: int, clients: int) -> list[float]:
            with self.two_sites(1) as cluster:
                began = time.monotonic()

                def rate(combine: Callable[..., set[str]]) -> float:
                    while len(found := combine(*(set(bodies(node)) for node in cluster.site("west")))) < count:
                        if time.monotonic() - began > WAIT_SECONDS:
                            raise RuntimeError(f"only {len(found)} of {count} bodies have arrived")
                        time.sleep(0.1)
                    return size * count / (time.monotonic() - began) / 1e6

                object_load("put", ports(cluster.site("east")), first=1, keys=count, size=size, clients=clients)
                return [size * count / (time.monotonic() - began) / 1e6, rate(set.union), rate(set.intersection)]

        for size, count, clients in BODY_LOADS:
            uploaded, crossed, spread = map(statistics.median, zip(*(once(size, count, clients) for _ in self.rounds)))
            title = f"bodies, {count} of {size / MIB:g} MiB"
            self.figures.add(f"{title}: until acknowledged", uploaded, "MB/s")
            self.figures.add(f"{title}: until in the standby site", crossed, "MB/s", 40, at_least=True)
            self.figures.add(f"{title}: until on all of its nodes", spread, "MB/s")

    def switch(self) -> None:
        small: list[dict[str, float]] = []
        large, seconds = [], []
        with self.two_sites() as cluster:
            targets = ports(cluster.nodes)
            cluster.run("autopilot", "set", "--voters", "east=3")
            for site in ("west", "east") * len(self.rounds):
                with ObjectLoad("put", targets, clients=6, rate=6, first=HOT_KEYS, keys=HOT_KEYS, size=MIB, retries=3) as uploads:
                    with traffic(targets, small):
                        began = time.monotonic()
                        cluster.run("site", "switch", "--to", site)
                        wait_for_voters(cluster, cluster.site(site))
                        seconds.append(time.monotonic() - began)
                    large.append(stop(uploads))
        self.add_worst("switch: until the other site has the votes", seconds, "s")
        for title, results in (("switch, small objects", small), ("switch, PUTs of 1 MiB", large)):
            self.add_failures(title, results)
            self.figures.add(f"{title}: the longest request", max(each["max_us"] for each in results) / 1e6, "s", 2)

    def promotion(self) -> None:
        objects = max(1, self.options.objects // 10)

        def once(fault: signal.Signals) -> tuple[float, float]:
            with self.two_sites(objects) as cluster:
                west = cluster.site("west")
                command = ("site", "promote", "--survivors", ",".join(str(node.number) for node in west))
                began = time.monotonic()
                for node in cluster.site("east"):
                    node.process.send_signal(fault)
                # Even the preview is refused until the survivors miss their leader.
                insist(lambda: cluster.run(*command, node=west[0]))
                cluster.run(*command, "--accept-loss", node=west[0])
                insist(lambda: object_load("get", ports(west[:1]), first=objects - 1, size=OBJECT_BYTES))
                insist(lambda: object_load("put", ports(west[:1]), first=objects, size=OBJECT_BYTES))
                serving = time.monotonic() - began
                wait_for_voters(cluster, west)
                return serving, time.monotonic() - began

        # Voters that hang refuse no connection, so every question to them has to time out.
        for name, fault in (("killed", signal.SIGKILL), ("hanging", signal.SIGSTOP)):
            serving, voting = zip(*(once(fault) for _ in self.rounds))
            self.add_worst(f"promotion with {objects:,} objects, voters {name}: from the loss until it serves", serving, "s", 30)
            self.add_worst(f"promotion, voters {name}: from the loss until all three vote", voting, "s")

    def spare(self) -> None:
        def once(kills_leader: bool) -> float:
            with self.cluster() as cluster:
                spare = cluster.join()
                waits = ("--replace-after", f"{REPLACE_AFTER_SECONDS}s", "--stable-after", "1s")
                cluster.run("autopilot", "set", "--voters", "east=3", *waits)
                leader = cluster.wait_for_leader()
                wait_until(lambda: spare.number in status(leader).get("autopilot", {}).get("spares", []), WAIT_SECONDS, "a healthy spare")
                victim = next(node for node in cluster.founders if (node is leader) == kills_leader)
                survivors = [node for node in cluster.nodes if node is not victim]
                with traffic(ports(survivors), []):
                    began = time.monotonic()
                    victim.kill()
                    wait_for_voters(cluster, survivors)
                    return time.monotonic() - began - REPLACE_AFTER_SECONDS

        for role in ("follower", "leader"):
            self.add_worst(f"dead {role}: the spare votes, after the wait", [once(role == "leader") for _ in self.rounds], "s", 10)

    def reader(self) -> None:
        objects: int = self.options.objects
        seconds = []
        with self.cluster(objects) as cluster:
            for _ in self.rounds:
                node = cluster.applicant(role="reader")
                began = time.monotonic()
                cluster.wait_until_ready(WAIT_SECONDS, [cluster.admitted(node.start())])
                object_load("get", ports([node]), first=objects - 1, size=OBJECT_BYTES)
                seconds.append(time.monotonic() - began)
                node.stop()
                cluster.forget(node)
        self.add_worst(f"new reader with {objects:,} objects: from its start until it serves", seconds, "s", 15)

    def slow_leader(self) -> None:
        def p99_ms(proxy: HAProxy) -> float:
            return steady_writes([proxy.port], BACKGROUND_RATE, 1)["p99_us"] / 1000

        def once() -> float:
            disk = slow_disk(Path(tempfile.mkdtemp(dir=self.directory)))
            with self.cluster(environment=disk.environment) as cluster, self.haproxy(cluster) as proxy:
                if cluster.wait_for_leader().number != 1:
                    cluster.run("metadata", "transfer-leadership", "--to", 1)
                cluster.run("autopilot", "set", "--voters", "east=3")
                usual = sorted(p99_ms(proxy) for _ in range(CALM_WINDOWS))
                # A request that waits for the slow disk must not pass for a usual one. A few milliseconds are noise.
                limit = min(max(2 * usual[-1], 10), 100)
                if statistics.median(usual) >= limit or cluster.wait_for_leader().number != 1:
                    raise RuntimeError(f"the cluster is unsteady before the fault, with a p99 of {usual} ms")
                disk.slow_down()
                began = recovered = time.monotonic()
                seen: list[float] = []
                calm = 0
                while calm < CALM_WINDOWS:
                    if time.monotonic() - began > WAIT_SECONDS:
                        raise RuntimeError(f"no handover with a p99 under {limit:.0f} ms: {seen}")
                    # The handover is part of the recovery, and proves that the fault took effect.
                    has_moved = cluster.wait_for_leader().number != 1
                    seen.append(p99_ms(proxy))
                    calm = calm + 1 if has_moved and seen[-1] <= limit else 0
                    if seen[-1] > limit:
                        recovered = time.monotonic()
                say(f"   p99: {usual[0]:.0f} to {usual[-1]:.0f} ms, then {' '.join(f'{each:.0f}' for each in seen)}")
                return recovered - began

        self.add_worst("leader's fsync slowed by 100 ms: until the p99 recovers", [once() for _ in self.rounds], "s", 15)

    def tenants(self) -> None:
        account = {**TENANT, "canonical_id": "small", "display_name": "small"}
        with self.cluster(s3=f"  users: [{json.dumps(account)}]\n") as cluster:
            # Each node shares out its own capacity, so both tenants use the same one.
            target = ports([cluster.wait_for_leader()])

            def small(kind: str, **flags: object) -> float:
                return object_load(kind, target, bucket="small", clients=4, size=OBJECT_BYTES, **TENANT, **flags)["p99_us"] / 1000

            small("create")
            small("put", keys=1000)
            for kind in ("put", "get"):
                alone, beside, floods = [], [], []
                for _ in self.rounds:
                    alone.append(small(kind, keys=1000, random=True, seconds=self.options.seconds))
                    with background(kind, target, clients=1000, rate=0) as flood:
                        time.sleep(2)
                        beside.append(small(kind, keys=1000, random=True, seconds=self.options.seconds))
                        floods.append(flood.stop())
                title = f"tenants, {kind.upper()}"
                self.add_worst(f"{title}: p99 of 4 connections alone", alone, "ms")
                self.add_worst(f"{title}: p99 of 4 connections beside 1,000", beside, "ms", 100)
                self.figures.add(f"{title}: the 1,000", statistics.median(each["requests_per_second"] for each in floods), "requests/s")
                self.figures.add(f"{title}: refusals and failures of the 1,000", sum(each["errors"] for each in floods), "requests")

    def restart(self) -> None:
        results: list[dict[str, float]] = []
        with self.cluster(s3=drain_settings()) as cluster, self.haproxy(cluster) as proxy, traffic([proxy.port], results):
            for node in cluster.nodes * len(self.rounds):
                if code := node.stop():
                    raise RuntimeError(f"node {node.number} exited with status {code}")
                node.start()
                cluster.wait_until_ready()
                proxy.wait_for([1, 2, 3])
        self.add_failures("rolling restart", results)
        self.figures.add("rolling restart: the longest request", max(each["max_us"] for each in results) / 1e6, "s")


PARTS = {
    "lag": Bench.lag, "standby": Bench.standby, "bodies": Bench.large_bodies, "switch": Bench.switch, "promotion": Bench.promotion,
    "spare": Bench.spare, "reader": Bench.reader, "slow-leader": Bench.slow_leader, "tenants": Bench.tenants, "restart": Bench.restart,
}


def exit_once(number: int, _: object) -> None:
    # timeout(1) sends its signal twice, and the second must not interrupt the cleanup.
    signal.signal(number, signal.SIG_IGN)
    sys.exit(128 + number)


def main() -> int:
    parser = argparse.ArgumentParser(prog="script/bench sites")
    parser.add_argument("--only", type=some_of(PARTS), default=list(PARTS))
    parser.add_argument("--rounds", type=amount, default=3)
    parser.add_argument("--seconds", type=positive, default=3)
    parser.add_argument("--rate", type=amount, default=5000)
    parser.add_argument("--objects", type=amount, default=1_000_000)
    parser.add_argument("--directory", type=Path, default=ROOT / ".build" / "bench")
    options = parser.parse_args()
    for program in (str(SERVER), ADMIN_BINARY):
        if not shutil.which(program):
            parser.error(f"{program} is not a program")
    if "reader" in options.only and options.rounds > NODE_COUNT_MAX - 3:
        parser.error(f"--rounds can be at most {NODE_COUNT_MAX - 3} for the part reader")
    for ending in (signal.SIGINT, signal.SIGTERM):
        signal.signal(ending, exit_once)
    say(f"{os.cpu_count()} processors, load average {os.getloadavg()[0]:.2f}")
    has_failed = False
    with scratch_directory(parser, options.directory) as scratch:
        bench = Bench(scratch, options)
        for name in options.only:
            say(f"== {name}")
            began = time.monotonic()
            try:
                PARTS[name](bench)
            except (AssertionError, RuntimeError, OSError, subprocess.SubprocessError) as error:
                say(f"   {name} failed: {error}")
                has_failed = True
            say(f"   {name} took {time.monotonic() - began:.0f} s")
    return 0 if bench.figures.report() and not has_failed else 1


if __name__ == "__main__":
    sys.exit(main())
