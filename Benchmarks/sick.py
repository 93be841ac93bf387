"""Measures a cluster with a sick leader, narrow links or slow syncs. Started by `script/bench sick`."""

# The modules that this one imports have no annotations.
# mypy: allow-untyped-calls

import argparse
import contextlib
import http.client
import os
import signal
import statistics
import sys
import threading
import time
from collections.abc import Iterator
from pathlib import Path

from arguments import scratch_directory, some_of
from figures import ROOT, Figures, say
from support.cluster import Cluster, Node, wait_until
from support.disk import PARTS, SickDisks
from support.narrow import burst, narrow

BUCKET = "bench"
# A figure that reaches this limit has missed its target, and is not measured further.
WAIT_SECONDS_MAX = 10
# Small enough for the store, and large enough for a file of its own.
SIZES = (100_000, 300_000)
SYNC_MILLISECONDS, ELECTIONS = 800, 3


@contextlib.contextmanager
def running(directory: Path, proxied: bool = False) -> Iterator[tuple[Cluster, SickDisks]]:
    with contextlib.closing(Cluster(directory, proxied=proxied)) as cluster:
        disks = SickDisks(cluster)
        reply = cluster.start().nodes[0].client().request("PUT", f"/{BUCKET}")
        if reply.status != 200:
            raise RuntimeError(f"PUT /{BUCKET}: {reply}")
        yield cluster, disks


def settled(cluster: Cluster) -> list[Node]:
    """The nodes with the leader first, once all are healthy."""

    def is_healthy(node: Node) -> bool:
        status = node.status()
        return bool(status) and not any(row.get("problems") for row in status["nodes"])

    cluster.wait_until_ready()
    wait_until(lambda: all(map(is_healthy, cluster.nodes)), 60, "all nodes are healthy")
    leader = cluster.wait_for_leader()
    return sorted(cluster.nodes, key=lambda node: node is not leader)


def seconds_until_one_leads(nodes: list[Node]) -> float:
    began = time.monotonic()
    while (seconds := time.monotonic() - began) < WAIT_SECONDS_MAX:
        if any((node.status() or {}).get("leader_id") == node.number for node in nodes):
            return seconds
        time.sleep(0.02)
    return WAIT_SECONDS_MAX


@contextlib.contextmanager
def writing(node: Node) -> Iterator[None]:
    """A disk that nothing uses does not hang."""
    stopping = threading.Event()

    def write(size: int) -> None:
        body = os.urandom(size)
        with contextlib.closing(node.client(timeout=1)) as client:
            while not stopping.wait(0.005):
                with contextlib.suppress(OSError, http.client.HTTPException):
                    client.request("PUT", f"/{BUCKET}/{size}", body=body)

    threads = [threading.Thread(target=write, args=(size,)) for size in SIZES]
    for thread in threads:
        thread.start()
    try:
        yield
    finally:
        stopping.set()
        for thread in threads:
            thread.join()


def disks(directory: Path, figures: Figures) -> None:
    say("== The leader's disks fill and hang")
    with running(directory) as (cluster, sick_disks):
        for how in ("full", "hanging"):
            for part in PARTS:
                leader, *others = settled(cluster)
                # With no room at all, the node's first write would stop it, and that is the easier case.
                with writing(others[0]), sick_disks.fault(leader, part, how, room=32 << 20):
                    seconds = seconds_until_one_leads(others)
                verb = "is replaced after" if seconds < WAIT_SECONDS_MAX else "still leads after"
                figures.add(f"A leader with a {how} disk for its {part} {verb}", seconds, "s", 5)


def links(directory: Path, figures: Figures) -> None:
    say("== 32 clients put 100 kB over links of 1 MB/s")
    with running(directory, proxied=True) as (cluster, _):
        leader, follower, _ = settled(cluster)
        narrow(cluster)
        direct, forwarded = (burst(node, BUCKET, writes_each=3) for node in (leader, follower))
    figures.add("Narrow links: through the leader", direct.writes_per_second, "writes/s")
    figures.add("Narrow links: through a follower", forwarded.writes_per_second, "writes/s")
    ratio = forwarded.writes_per_second / direct.writes_per_second if direct.writes_per_second else 0
    figures.add("Narrow links: through a follower, of the rate through the leader", ratio, "ratio", 0.4, at_least=True)
    failed = sum(each.answers.total() - each.answers[200] for each in (direct, forwarded))
    figures.add("Narrow links: failed writes", failed, "requests", 1)
    crossings = max(*direct.crossings.values(), *forwarded.crossings.values())
    figures.add("Narrow links: each body crosses the busiest link", crossings, "times", 1.2)


def election(directory: Path, figures: Figures) -> None:
    say(f"== The leader is killed, and every sync takes {SYNC_MILLISECONDS} ms")
    waits = []
    with running(directory) as (cluster, sick_disks):
        for _ in range(ELECTIONS):
            leader, *others = settled(cluster)
            for node in others:
                sick_disks.slow_down(node, SYNC_MILLISECONDS)
            leader.kill()
            waits.append(seconds_until_one_leads(others))
            for node in others:
                sick_disks.slow_down(node, 0)
            leader.start()
    figures.add(f"Syncs of {SYNC_MILLISECONDS} ms: a leader is elected after, median of {ELECTIONS}", statistics.median(waits), "s", 5)
    figures.add(f"Syncs of {SYNC_MILLISECONDS} ms: longest", max(waits), "s")


def main() -> int:
    parts = {"disks": disks, "links": links, "election": election}
    parser = argparse.ArgumentParser(prog="script/bench sick")
    parser.add_argument("--only", type=some_of(parts), default=list(parts))
    parser.add_argument("--directory", type=Path, default=ROOT / ".build" / "bench")
    options = parser.parse_args()
    # An exception ends the servers and removes their data.
    signal.signal(signal.SIGTERM, lambda number, _: sys.exit(128 + number))
    figures = Figures()
    for name in options.only:
        with scratch_directory(parser, options.directory) as directory:
            parts[name](Path(directory), figures)
    return 0 if figures.report() else 1


if __name__ == "__main__":
    sys.exit(main())
