"""Compares the server of this checkout with another one, in one run. Started by script/bench, which builds both.

The speed of a shared machine changes from second to second. So both servers are loaded during the same seconds, and they take turns
in slices: while one runs, the other and its load generator are stopped. Only the ratios of each round count.

Clocks and the disk go on while a server is stopped. So this favors a build that waits for timers, by up to one wait in each slice.
"""

import argparse
import contextlib
import itertools
import math
import os
import pathlib
import signal
import statistics
import sys
import time

ROOT = pathlib.Path(__file__).resolve().parents[1]
sys.dont_write_bytecode = True
sys.path[:0] = [str(ROOT / "Tests" / "EndToEndTests" / "support")]

from arguments import scratch_directory
from clusters import Cluster  # noqa: E402
from figures import CONNECTIONS, SERVER, finish_load, load, load_command, require_spare_keys, say, start_load  # noqa: E402
from s3_client import S3Client  # noqa: E402
from users import populate  # noqa: E402

BUCKET = "bench"
KEYS = 10_000
PARTS = ["get", "put", "list", "cluster-get", "cluster-put", "cluster-list"]
# With fewer, not even the smallest and the largest ratio enclose the median with a probability of 95 %.
ROUNDS_MIN = 6
# Long beside a request, and short beside the election timeout.
SLICE_SECONDS = 0.1


class Side:
    """One build: a node without a cluster, or three nodes."""

    def __init__(self, stack, directory, binary, nodes, objects, has_users):
        """Starts and fills it; `stack` ends it."""
        self.cluster = Cluster(directory, count=nodes, engine="replicated" if nodes > 1 else "local", has_users=has_users)
        self.cluster.binary = binary
        stack.enter_context(self.cluster)
        client = stack.enter_context(contextlib.closing(S3Client(("127.0.0.1", self.cluster.s3_ports[0]))))
        client.create_bucket(BUCKET)
        load("put", *self.cluster.s3_ports, keys=objects, seconds=600)
        # Options of the load generator; none: it is the root user.
        self.caller = populate(self.cluster, client, BUCKET) if has_users else {}

    def command(self, kind, number, seconds, clients):
        """A load that lasts so long by the clock, and runs for half of that time."""
        # Keys for 80,000 puts a second.
        options = {"keys": int(40_000 * seconds), "prefix": f"{number}-", "size": 256} if kind == "put" else {"keys": KEYS}
        clients = clients or (16 if kind == "list" else CONNECTIONS)
        return load_command(kind, self.cluster.s3_ports, clients, seconds=seconds, warm_up=0, **options, **self.caller)

    def send(self, generator, number):
        """Signals the nodes and their load generator."""
        for process in (generator, *self.cluster.processes):
            process.send_signal(number)


def run_round(sides, kind, number, options):
    """For each of two sides: the requests that it has answered, and what one cost all its nodes in processor time."""
    # A whole number of turns: wherever a generator's time begins, it runs for exactly half of it.
    seconds = 2 * SLICE_SECONDS * math.ceil(options.seconds / SLICE_SECONDS)
    before = {side: sum(side.cluster.processor_seconds()) for side in sides}
    with contextlib.ExitStack() as stack:
        generators = {}
        for side in sides:
            generators[side] = start_load(side.command(kind, number, seconds, options.clients))
            stack.callback(generators[side].kill)
            stack.callback(side.send, generators[side], signal.SIGCONT)
            side.send(generators[side], signal.SIGSTOP)
        begin = time.monotonic()
        for count, side in enumerate(itertools.cycle(sides), 1):
            side.send(generators[side], signal.SIGCONT)
            time.sleep(max(0, begin + count * SLICE_SECONDS - time.monotonic()))
            side.send(generators[side], signal.SIGSTOP)
            if all(generator.poll() is not None for generator in generators.values()):
                break
    found = {}
    for side, generator in generators.items():
        figures = finish_load(generator)
        require_spare_keys(generator.args, figures)
        requests = figures["all_requests"]
        found[side] = requests, (sum(side.cluster.processor_seconds()) - before[side]) / requests
    return found


def interval(ratios):
    """Where the median of such ratios lies, with a probability of at least 95 % where there are `ROUNDS_MIN` or more."""
    ordered, count = sorted(ratios), len(ratios)
    outside, skipped = 0.5**count, 0
    while skipped + 1 < count / 2 and outside + math.comb(count, skipped + 1) * 0.5**count <= 0.025:
        skipped += 1
        outside += math.comb(count, skipped) * 0.5**count
    return ordered[skipped], ordered[count - 1 - skipped]


def verdict(ratios, more_is_better):
    low, high = interval(ratios)
    if len(ratios) < ROUNDS_MIN or low <= 1 <= high:
        return "undecided"
    return "better" if (low > 1) == more_is_better else "worse"


def main():
    parser = argparse.ArgumentParser(prog="script/bench compare")
    parser.add_argument("name")
    parser.add_argument("binary", type=pathlib.Path)
    parser.add_argument("--only", default="get,put,list,cluster-get,cluster-put", type=lambda text: text.split(","))
    parser.add_argument("--rounds", type=int, default=10)
    parser.add_argument("--seconds", type=float, default=2)
    parser.add_argument("--clients", type=int)
    parser.add_argument("--objects", type=int, default=KEYS)
    parser.add_argument("--users", action="store_true")
    parser.add_argument("--directory", default=str(ROOT / ".build" / "bench"))
    options = parser.parse_args()
    if not set(options.only) <= set(PARTS):
        parser.error(f"--only takes {', '.join(PARTS)}")
    for name in ("rounds", "seconds", "clients"):
        if getattr(options, name) is not None and not 0 < getattr(options, name) < math.inf:
            parser.error(f"--{name} must be a positive number")
    say(f"{os.cpu_count()} processors, load average {os.getloadavg()[0]:.2f}")
    rows = []
    for nodes, prefix in ((1, ""), (3, "cluster-")):
        kinds = [kind for kind in ("get", "put", "list") if prefix + kind in options.only]
        if not kinds:
            continue
        with contextlib.ExitStack() as stack:
            scratch = stack.enter_context(scratch_directory(parser, pathlib.Path(options.directory)))
            directory, objects = pathlib.Path(scratch), max(KEYS, options.objects)
            this = Side(stack, directory / "this", SERVER, nodes, objects, has_users=options.users)
            other = Side(stack, directory / "other", options.binary.resolve(), nodes, objects, has_users=False)
            for kind in kinds:
                rates, costs = [], []
                for number in range(options.rounds):
                    # Who begins changes, so that neither always runs after the other.
                    order = (this, other) if number % 2 else (other, this)
                    found = run_round(order, kind, number, options)
                    rates.append(found[this][0] / found[other][0])
                    costs.append(found[this][1] / found[other][1])
                    say(f"   {prefix}{kind}: requests/s {rates[-1]:.3f}, processor {costs[-1]:.3f}")
                rows += [(prefix + kind, "requests/s", rates, True), (prefix + kind, "processor a request", costs, False)]
    print(f"This checkout divided by {options.name}: median of {options.rounds} rounds [its confidence interval of 95 %]")
    for kind, what, ratios, more_is_better in rows:
        low, high = interval(ratios)
        print(
            f"{kind:<12} {what:<20} {statistics.median(ratios):.3f}  [{low:.3f}, {high:.3f}]  {verdict(ratios, more_is_better)}"
        )


if __name__ == "__main__":
    main()
