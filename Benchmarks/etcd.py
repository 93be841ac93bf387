"""Compares three nodes with three members of etcd, and with other builds and settings. Started by `script/bench etcd`."""

# The modules that this one imports have no annotations.
# mypy: allow-untyped-calls

import argparse
import collections
import os
import shutil
import statistics
import sys
from collections.abc import Collection, Sequence
from pathlib import Path
from typing import NamedTuple

from arguments import amount, positive, scratch_directory, some_of
from cluster_rates import SIZE
from clusters import EtcdCluster
from etcd_loads import BYSTANDERS, READ_KEYS, WATCHERS, GRPCLoads, Result, S3Loads
from figures import ROOT, SERVER, say
from full_peers import ConfiguredEtcd
from full_settings import ConfiguredCluster, Step
from targets import Comparison, judge, print_table, ratio_of

HERE, ETCD, RELEASE = "here", "etcd", "1.0.0"
# An interface and its settings. Each needs a cluster of its own.
GRPC, GRPC_TLS, S3, S3_FULL = "gRPC", "gRPC with TLS", "S3", "S3 with the full settings"


class Subject(NamedTuple):
    """What is measured. The store is etcd or a build of this server."""

    store: str
    setup: str
    load: str


class Row(NamedTuple):
    title: str
    ours: Subject
    baseline: Subject
    floor: float | None = None
    aim: float | None = None
    compares: Comparison = "rate"

    def ratio(self, ours: Result, baseline: Result) -> float:
        return ratio_of(self.compares, (ours.rate, ours.cpu_us), (baseline.rate, baseline.cpu_us))


def beside(store: str, setup: str, load: str) -> tuple[Subject, Subject]:
    return Subject(HERE, setup, load), Subject(store, setup, load)


GROUPS = {
    "grpc": {
        "put": Row("Put, 64 clients", *beside(ETCD, GRPC, "put"), 2, 3),
        "put-256": Row("Put, 256 clients", *beside(ETCD, GRPC, "put-256"), 2, 3),
        "get": Row("Linearizable get", *beside(ETCD, GRPC, "get"), 2.5, 4),
        "transaction": Row("Transaction of ten puts", *beside(ETCD, GRPC, "transaction"), 2, 3),
        "put-1": Row("Put, one client", *beside(ETCD, GRPC, "put-1"), 1.2, 2),
        "list": Row(f"Listing {READ_KEYS:,} values (etcd's CPU over ours)", *beside(ETCD, GRPC, "list"), 1, 2, "saving"),
        "watchers": Row(f"{WATCHERS} watchers with bodies (etcd's CPU over ours)", *beside(ETCD, GRPC, "watchers"), 1, 2, "saving"),
    },
    "s3": {
        f"s3-{load}": Row(f"S3 {load.upper()}, over release {RELEASE}", *beside(RELEASE, S3, load), 1.3, 1.6) for load in ("put", "get")
    },
    "full": {
        f"full-{load}": Row(f"S3 {load.upper()}, full over plain", Subject(HERE, S3_FULL, load), Subject(HERE, S3, load), 0.85, 0.9)
        for load in ("put", "get")
    },
    "bystanders": {
        "bystanders": Row(
            f"Put beside {BYSTANDERS:,} watchers of other keys (CPU)", Subject(HERE, GRPC, "bystanders"), Subject(HERE, GRPC, "put-1"),
            1.2, 1, "cost",
        ),
    },
    "tls": {
        f"tls-{load}": Row(f"{load.capitalize()}, with TLS and a user", *beside(ETCD, GRPC_TLS, load), floor)
        for load, floor in (("put", 2), ("get", None), ("transaction", 2))
    },
}
ROWS = {name: row for group in GROUPS.values() for name, row in group.items()}
Results = dict[Subject, list[Result]]


def take_turn(store: str, setup: str, names: Collection[str], directory: Path, options: argparse.Namespace) -> dict[str, Result]:
    """Runs these loads on a new cluster."""
    cluster: EtcdCluster | ConfiguredCluster
    if store == ETCD:
        cluster = ConfiguredEtcd(directory) if setup == GRPC_TLS else EtcdCluster(directory)
    else:
        # etcd has no counterpart to a bucket's settings.
        cluster = ConfiguredCluster(directory, Step.TLS if setup == S3_FULL else Step.USER if setup == GRPC_TLS else Step.PLAIN)
        cluster.binary = options.builds[store]
        if setup == GRPC_TLS:
            cluster.tls_members = range(cluster.count)
    with cluster:
        is_s3 = setup in (S3, S3_FULL)
        loads = S3Loads(cluster, options) if is_s3 and isinstance(cluster, ConfiguredCluster) else GRPCLoads(cluster, options)
        return {name: load() for name, load in loads.all.items() if name in names}


def run_rounds(subjects: Sequence[Subject], directory: Path, options: argparse.Namespace) -> Results:
    turns: dict[tuple[str, str], set[str]] = collections.defaultdict(set)
    for store, setup, load in subjects:
        turns[store, setup].add(load)
    results: Results = {subject: [] for subject in subjects}
    for number in range(options.rounds):
        for store, setup in sorted(turns, key=lambda turn: turn[1])[:: -1 if number % 2 else 1]:
            found = take_turn(store, setup, turns[store, setup], directory, options)
            say(f"   round {number + 1}, {store}, {setup}: " + ", ".join(f"{load} {result.rate:.0f}/s" for load, result in found.items()))
            for load, result in found.items():
                results[Subject(store, setup, load)].append(result)
    return results


def median(results: Sequence[Result], name: str) -> str:
    value = statistics.median(getattr(result, name) for result in results)
    return f"{value:,.{0 if value >= 100 else 1}f}"


def print_measurements(results: Results) -> None:
    lines = [["Load", "Store", "Calls/s", "p99 ms", "CPU µs", "Busiest thread µs", "", "Client µs", ""]]
    for subject, found in results.items():
        lines.append([
            f"{subject.setup}: {subject.load}", subject.store, *(median(found, name) for name in ("rate", "p99_ms", "cpu_us", "thread_us")),
            statistics.mode(result.thread for result in found), median(found, "client_us"),
            "in a session" if all(result.has_sessions for result in found) else "",
        ])
    print_table(lines, text_columns=(0, 1, 6, 8))


def print_ratios(rows: Sequence[Row], results: Results) -> bool:
    """Returns whether every floor holds."""
    lines = [["Row", "Calls/s", "Baseline", "Ratio", "Range", "Floor", "Aim", ""]]
    for row in rows:
        ours, baseline = results[row.ours], results[row.baseline]
        ratios = [row.ratio(*pair) for pair in zip(ours, baseline)]
        judged = judge(ratios, row.floor, row.aim, is_cost=row.compares == "cost")
        lines.append([row.title, median(ours, "rate"), median(baseline, "rate"), *judged])
    if rows:
        print_table(lines, text_columns=(0, 7))
    return all(line[-1] != "MISS" for line in lines)


def parse_options(parser: argparse.ArgumentParser) -> argparse.Namespace:
    parser.add_argument("--only", type=some_of({**GROUPS, **ROWS}), default=[name for name in GROUPS if name != "tls"])
    parser.add_argument("--rounds", type=amount, default=5)
    parser.add_argument("--seconds", type=positive, default=1.5)
    parser.add_argument("--size", type=amount, default=SIZE)
    parser.add_argument("--release", type=Path)
    parser.add_argument("--build", action="append", default=[], metavar="NAME=PATH")
    parser.add_argument("--protection", choices=["best", "session", "request-ids", "none"], default="best")
    parser.add_argument("--alone", action="store_true")
    parser.add_argument("--attach", metavar="COMMAND")
    parser.add_argument("--directory", type=Path, default=ROOT / ".build" / "bench")
    options = parser.parse_args()
    if options.size < 8:
        parser.error("--size must be at least 8")
    options.builds = {HERE: SERVER} | ({RELEASE: options.release.resolve()} if options.release else {})
    for build in options.build:
        name, _, path = build.partition("=")
        if not path or name in ("", ETCD, RELEASE, *options.builds):
            parser.error(f"--build: '{build}' must be NAME=PATH, with a name that no other store has")
        options.builds[name] = Path(path).resolve()
    for binary in options.builds.values():
        if not shutil.which(binary):
            parser.error(f"{binary} is not a program")
    return options


def plan(options: argparse.Namespace) -> tuple[list[Row], list[Subject]]:
    """The ratios to print, and what must be measured."""
    chosen = {name for word in options.only for name in GROUPS.get(word, [word])}
    rows, subjects = [], []
    for name, row in ((name, row) for name, row in ROWS.items() if name in chosen):
        compared = [] if options.alone else [row]
        if compared and row.baseline.store == RELEASE and not options.release:
            say(f"Without --release, {name} is measured but not compared.")
            compared = []
        for build in (build for build in options.builds if build not in (HERE, RELEASE)):
            title = f"{name}: our rate over that of {build}" if row.compares == "rate" else f"{name}: the CPU of {build} over ours"
            compared.append(Row(title, row.ours, row.ours._replace(store=build), compares="rate" if row.compares == "rate" else "saving"))
        rows += compared
        subjects += [row.ours, *(each.baseline for each in compared)]
    return rows, subjects


def main() -> int:
    parser = argparse.ArgumentParser(prog="script/bench etcd")
    options = parse_options(parser)
    rows, subjects = plan(options)
    say(f"{os.cpu_count()} processors, load average {os.getloadavg()[0]:.2f}")
    with scratch_directory(parser, options.directory) as scratch:
        results = run_rounds(subjects, Path(scratch) / "etcd", options)
    print_measurements(results)
    return 0 if print_ratios(rows, results) else 1


if __name__ == "__main__":
    sys.exit(main())
