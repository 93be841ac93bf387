"""What programs get of a cluster by gRPC, beside etcd: the change feed, locks and leases."""

import os
import statistics

from call_load import PUTS_PER_TRANSACTION, call_command
from cluster_rates import BUCKET, Ours, Rates, Theirs, grpc_command, measured
from clusters import wait_until
from figures import ROOT, run_load, say

RUST_LOAD = ROOT / os.environ.get("CARGO_TARGET_DIR", ".build/cargo") / "release" / "examples" / "put_load"
WATCHERS = 100
# Of the writes that the cluster can take.
LOAD = 0.4
PAST_CHANGES = 200_000
CONTENDERS = 16
IDLE_LOCKS = 1000
LEASES = 10_000


class OursForPrograms(Ours):
    """Loads a cluster of this server by gRPC."""

    def __init__(self, directory):
        super().__init__(directory, speaks_grpc=True)

    def __enter__(self):
        cluster = super().__enter__().cluster
        newest = cluster.status(0)["supported_version"]
        wait_until(lambda: all(cluster.status(member)["version"] == newest for member in range(3)), 30, "the version is raised")
        return self

    def command(self, kind, clients, **options):
        return grpc_command("metadata", self.cluster.grpc_ports, kind, clients, **options)

    put = Theirs.put

    def put_from_rust(self, clients, seconds):
        """The same load as `put`, over as many connections."""
        go = self.put(clients, seconds)
        prefix, size, endpoints, connections = (go[go.index(flag) + 1] for flag in ("-prefix", "-size", "-endpoints", "-connections"))
        return [str(RUST_LOAD), BUCKET, prefix, str(clients), size, str(seconds), *endpoints.split(",") * int(connections)]


class Programs(Rates):
    def turns(self):
        """A new cluster of ours, then one of etcd's, for each round. Each runs until the next one is asked for."""
        for _ in range(self.bench.rounds):
            for side_kind in (OursForPrograms, Theirs):
                with side_kind(self.directory) as side:
                    yield side

    def rust(self):
        say("== Puts by 64 clients: the Rust client against the Go load generator")
        add, rate, rounds = self.bench.figures.add, "requests_per_second", []
        loads = {"Rust": OursForPrograms.put_from_rust, "Go": OursForPrograms.put}
        order = list(loads)
        for _ in range(self.bench.rounds):
            order = order[1:] + order[:1]
            rounds.append(dict.fromkeys(loads, 0))
            with OursForPrograms(self.directory) as side:
                # A store slows down as it fills, so each load has an early and a late turn.
                for name in order + order[::-1]:
                    figures = measured(side, loads[name](side, 64, self.bench.seconds))
                    self.found.setdefault((name, "put"), []).append(figures)
                    rounds[-1][name] += figures[rate]
                    say(f"   {name}: {figures[rate]:.0f}/s")
        ratio = statistics.median(sums["Rust"] / sums["Go"] for sums in rounds)
        add("Puts/s from Rust, relative to Go", ratio, "ratio", 0.9, at_least=True)
        for name in loads:
            add(f"Puts from {name}", self.median(name, "put", rate), "requests/s")
            add(f"Puts from {name}: p99", self.median(name, "put", "p99_us") / 1000, "ms")
            add(f"Puts from {name}: CPU of each member", self.median(name, "put", "cpu_us"), "µs/request")

    def feed(self):
        say(f"== Change feed: {WATCHERS} watchers, and one that reads the past")
        what, loads, rates = f"Change feed: {WATCHERS} watchers at {LOAD:.0%} of the load", {}, []
        for side in self.turns():
            rate = LOAD * run_load(side.put(64, self.bench.seconds))["requests_per_second"]
            loads.setdefault(side.name, []).append(rate)
            watched = side.command("put", 64, seconds=self.bench.seconds, rate=rate, watchers=WATCHERS, prefix="seen-")
            self.note(side, what, measured(side, watched))
            if side.name == "cluster":
                run_load(call_command("transaction", side.cluster.grpc_ports, calls=PAST_CHANGES // PUTS_PER_TRANSACTION, prefix="past-"))
                rates.append(run_load(side.command("changes", 1, keys=PAST_CHANGES))["requests_per_second"])
        add = self.bench.figures.add
        for side, target in (("cluster", 50), ("etcd", None)):
            add(f"{what}: {side}, p99", self.median(side, what, "p99_us") / 1000, "ms", target)
            add(f"{what}: {side}, that load", statistics.median(loads[side]), "puts/s")
        add("Change feed: one watcher reads the past", statistics.median(rates), "changes/s", 100_000, at_least=True)

    def locks(self):
        what = f"Lock among {CONTENDERS} contenders"
        say(f"== {what}, each with a connection of its own")
        for side in self.turns():
            connections = -(-CONTENDERS // side.cluster.count)
            command = side.command("lock", CONTENDERS, seconds=self.bench.seconds, connections=connections, prefix="lock/")
            self.note(side, what, measured(side, command))
        add, rate = self.bench.figures.add, "requests_per_second"
        add(f"{what}: handovers/s, of etcd's", self.ratio(what, rate), "ratio", 1.5, at_least=True)
        for side in ("cluster", "etcd"):
            add(f"{what}: {side}", self.median(side, what, rate), "handovers/s")
            add(f"{what}: {side}, p99", self.median(side, what, "p99_us") / 1000, "ms")

    def idle_locks(self):
        what, add = f"{IDLE_LOCKS} idle locks in a Python client", self.bench.figures.add
        say(f"== {what}, each with a lease of its own")
        with OursForPrograms(self.directory) as side:
            # Debian's Python, which has Debian's gRPC.
            found = run_load([
                "env", f"PYTHONPATH={ROOT}/clients/python/src", "/usr/bin/python3", "-B", f"{ROOT}/Benchmarks/idle_locks.py", BUCKET,
                str(IDLE_LOCKS), str(4 * self.bench.seconds), *(f"127.0.0.1:{port}" for port in side.cluster.grpc_ports)])
        add(f"{what}: most Python threads", found["threads"], "threads", 10)
        add(f"{what}: CPU", 100 * found["load"], "% of a core")
        add(f"{what}: until a deleted entry is noticed", found["notice_seconds"], "s")

    def leases(self):
        say(f"== Puts by 64 clients beside {LEASES} leases of 10 seconds, which 100 holders renew")
        batches, ratios = {LEASES // 100: "a holder's all at once", 1: "one by one"}, {}

        def rate(side, **options):
            return run_load(side.put(64, self.bench.seconds, **options))["requests_per_second"]

        for side in self.turns():
            # Before and after, because a store slows down as it fills.
            before = rate(side)
            beside = {batch: rate(side, leases=LEASES, batch=batch) for batch in batches}
            after = rate(side)
            for batch, how in batches.items():
                say(f"   {side.name}, renewed {how}: {beside[batch]:.0f}/s; without leases {before:.0f}/s and {after:.0f}/s")
                ratios.setdefault((side.name, how), []).append(2 * beside[batch] / (before + after))
        for (side, how), found in ratios.items():
            name = f"Puts/s beside {LEASES} leases, renewed {how}: {side}"
            self.bench.figures.add(name, statistics.median(found), "ratio", 0.95 if side == "cluster" else None, at_least=True)

    def lease_end(self):
        what, add = "From a lease's end until its object is gone", self.bench.figures.add
        say(f"== {what}")
        for side in self.turns():
            self.note(side, what, measured(side, side.command("expire", 8, keys=100, rate=97)))
        for side, target in (("cluster", 500), ("etcd", None)):
            add(f"{what}: {side}, median", self.median(side, what, "p50_us") / 1000, "ms")
            add(f"{what}: {side}, longest", max(found["max_us"] for found in self.found[side, what]) / 1000, "ms", target)
        count = self.bench.options.objects // 10
        with OursForPrograms(self.directory) as side:
            found = run_load(side.command("expire", 256, keys=count, seconds=5 + count / 1000))
        add(f"{count} leases end at once: until the last object is gone", found["max_us"] / 1000, "ms")
