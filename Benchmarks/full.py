"""Measures the server with the settings of a typical deployment. Started by `script/bench full`."""

# The modules that this one imports have no annotations.
# mypy: allow-untyped-calls

import argparse
import functools
import os
import statistics
import sys
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import NamedTuple

from arguments import amount, positive, scratch_directory, some_of
from cluster_rates import SIZE
from clusters import Processes
from figures import (
    ROOT,
    Figures,
    load_command,
    require_spare_keys,
    run_load,
    say,
)
from full_peers import ConfiguredMinIO
from full_settings import ConfiguredCluster, Step

LADDER = {
    Step.PLAIN: "plain", Step.PEER_SECRET: "+ peer secret", Step.USER: "+ user", Step.BUCKET: "+ bucket settings", Step.TLS: "+ client TLS",
}
WARM_UP_SECONDS = 0.5
READ_KEYS_MAX = 10_000
# s3-load signs enough requests for this rate before it starts.
PUTS_PER_SECOND_MAX = 15_000 * (os.cpu_count() or 1)


class Result(NamedTuple):
    rate: float
    p99_ms: float
    # Of all nodes together.
    cpu_us: float
    client_cpu_us: float
    requests: int


# What one cluster reached, by the name of the load.
Turn = dict[str, Result]


def measure(cluster: Processes, command: list[str]) -> Result:
    before = sum(cluster.processor_seconds())
    found = run_load(command)
    spent, count = sum(cluster.processor_seconds()) - before, int(found["all_requests"])
    require_spare_keys(command, found)
    cluster.require_running()
    client_spent = found["generator_cpu_seconds"]
    return Result(found["requests_per_second"], found["p99_us"] / 1000, spent / count * 1e6, client_spent / count * 1e6, count)


class Comparisons:
    def __init__(self, directory: Path, options: argparse.Namespace) -> None:
        self.directory, self.options, self.figures = directory, options, Figures()
        self.load_options = {"seconds": options.seconds, "warm_up": WARM_UP_SECONDS, "size": options.size}

    def s3_turn(self, cluster: ConfiguredCluster | ConfiguredMinIO) -> Turn:
        def run(kind: str, keys: int) -> Result:
            return measure(cluster, load_command(kind, cluster.s3_ports, keys=keys, **self.load_options, **cluster.caller))

        with cluster:
            put = run("put", int(PUTS_PER_SECOND_MAX * (WARM_UP_SECONDS + self.options.seconds)))
            return {"PUT": put, "GET": run("get", min(put.requests, READ_KEYS_MAX))}

    def step_turn(self, step: Step) -> Turn:
        return self.s3_turn(ConfiguredCluster(self.directory, step))

    def compare(self, sides: Mapping[str, Callable[[], Turn]], floors: Mapping[tuple[str, str], float]) -> None:
        """Prints a table for each load, with ratios to the first side. `floors` has the lowest acceptable ones, by load and side."""
        names = list(sides)
        turns: dict[str, list[Turn]] = {name: [] for name in names}
        for number in range(self.options.rounds):
            for name in names[:: -1 if number % 2 else 1]:
                turns[name].append(sides[name]())
                say(f"   round {number + 1}, {name}: " + ", ".join(f"{load} {each.rate:.0f}/s" for load, each in turns[name][-1].items()))
        for load in turns[names[0]][0]:
            headings = ("requests/s", "p99 ms", "CPU µs", "client's", "ratio", "lowest", "highest")
            lines = [f"{load:<20}" + "".join(f"{heading:>11}" for heading in headings)]
            for name in names:
                *medians, _ = (statistics.median(column) for column in zip(*(turn[load] for turn in turns[name])))
                ratios = [turn[load].rate / first[load].rate for turn, first in zip(turns[name], turns[names[0]])]
                ratio = statistics.median(ratios)
                cells = [f"{value:11,.1f}" for value in medians] + [f"{value:11.2f}" for value in (ratio, min(ratios), max(ratios))]
                lines.append(f"  {name:<18}" + "".join(cells))
                if (load, name) in floors:
                    self.figures.add(f"{load}, {name}, relative to {names[0]}", ratio, "ratio", floors[load, name], at_least=True)
            print("\n".join(lines) + "\n", flush=True)

    def ladder(self) -> None:
        say("== From plain settings to the full ones")
        sides = {name: functools.partial(self.step_turn, step) for step, name in LADDER.items()}
        self.compare(sides, {("PUT", LADDER[Step.BUCKET]): 0.8, ("GET", LADDER[Step.BUCKET]): 0.85})

    def minio(self) -> None:
        say("== Compared with MinIO, with the full settings on both sides")
        self.compare({"minio": lambda: self.s3_turn(ConfiguredMinIO(self.directory)), "here": lambda: self.step_turn(Step.TLS)}, {})


PARTS = {"ladder": Comparisons.ladder, "minio": Comparisons.minio}


def main() -> int:
    parser = argparse.ArgumentParser(prog="script/bench full")
    parser.add_argument("--only", type=some_of(PARTS), default=list(PARTS))
    parser.add_argument("--rounds", type=amount, default=5)
    parser.add_argument("--seconds", type=positive, default=3)
    parser.add_argument("--size", type=amount, default=SIZE)
    parser.add_argument("--directory", type=Path, default=ROOT / ".build" / "bench")
    options = parser.parse_args()
    say(f"{os.cpu_count()} processors, load average {os.getloadavg()[0]:.2f}")
    with scratch_directory(parser, options.directory) as scratch:
        comparisons = Comparisons(Path(scratch) / "full", options)
        for name in options.only:
            PARTS[name](comparisons)
    return 0 if comparisons.figures.report() else 1


if __name__ == "__main__":
    sys.exit(main())
