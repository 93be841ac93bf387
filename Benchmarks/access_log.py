"""What the access log costs small GETs and PUTs. A server that writes it to a file takes turns with one that has it off."""

# The modules that this one imports have no annotations.
# mypy: allow-untyped-calls

import argparse
import contextlib
import os
import pathlib
import statistics
import sys

from arguments import scratch_directory
from compare import KEYS, Side, interval, run_round
from figures import ROOT, SERVER, Figures, say

TARGET_PERCENT = 5


def measure(on: Side, off: Side, kind: str, options: argparse.Namespace, figures: Figures) -> int:
    """Returns how many requests the server with the log has answered."""
    losses, costs, request_count = [], [], 0
    for number in range(options.rounds):
        found = run_round((on, off) if number % 2 else (off, on), kind, number, options)
        losses.append(100 * (1 - found[on][0] / found[off][0]))
        costs.append(100 * (found[on][1] / found[off][1] - 1))
        request_count += int(found[on][0])
    for name, values in (("fewer requests a second", losses), ("more processor time a request", costs)):
        figures.add(f"{kind.upper()}, {name}", statistics.median(values), "%", TARGET_PERCENT)
        low, high = interval(values)
        say(f"      confidence interval: {low:.1f} to {high:.1f}")
    return request_count


def main() -> None:
    parser = argparse.ArgumentParser(prog="script/bench access-log")
    parser.add_argument("--rounds", type=int, default=10)
    parser.add_argument("--seconds", type=int, default=2)
    parser.add_argument("--directory", type=pathlib.Path, default=ROOT / ".build" / "bench")
    parser.set_defaults(clients=None)
    options = parser.parse_args()
    if min(options.rounds, options.seconds) < 1:
        parser.error("--rounds and --seconds must be positive")
    figures = Figures()
    with contextlib.ExitStack() as stack:
        directory = pathlib.Path(stack.enter_context(scratch_directory(parser, options.directory))).absolute()
        log = directory / "access.log"

        def start(name: str, target: str) -> Side:
            os.environ["RUSTFS_LOG_ACCESS_TARGET"] = target
            return Side(stack, directory / name, SERVER, 1, KEYS, has_users=False)

        on, off = start("on", str(log)), start("off", "off")
        request_count = KEYS + sum(measure(on, off, kind, options, figures) for kind in ("get", "put"))
        # A log that drops lines would look cheap. Stopping the server flushes it.
        on.cluster.end(0)
        with log.open("rb") as lines:
            figures.add("requests without a line", max(0, request_count - sum(1 for _ in lines)), "", 1)
    sys.exit(0 if figures.report() else 1)


if __name__ == "__main__":
    main()
