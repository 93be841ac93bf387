"""Runs the rows and judges them. `script/chaos --help` describes the options."""

import argparse
import contextlib
import fnmatch
import math
import pathlib
import resource
import shutil
import signal
import sys
import tempfile
import time
from collections.abc import Generator
from dataclasses import dataclass, field

from support.provider import Provider
from support.receiver import Receiver

from .flood import Tally, flood
from .modest import NAME, Modest, Sample
from .nodes import Nodes, growth, ports
from .rows import ROWS
from .table import Noisy, Row
from .tenant import HOST, Failed

MEMORY_MIB_MAX, P99_MS_MAX, ENTRY_MS_MAX = 1024, 250, 50
HEAVY_FACTOR = 4
QUIET_SECONDS = 0.1
# These run last, because their thousands of buckets and expiring leases would slow down the rows after them.
LASTING = ":CreateBucket", ":ListBuckets", "api/buckets", ":GrantLease"
NOISY_ADDRESS = "127.0.0.2"
ENTRY_TIMES = "rustfs_metadata_apply_entry_duration_seconds_bucket", "le"
S3_REQUESTS = "rustfs_metadata_s3_requests_total", "operation"
LINE = "{:<40} {:>6} {:>6} {:>7} {:>5} {:>7} {:>8} {:>6} {:>8} {:>4}  {:<16}  {}"


@dataclass
class Result:
    name: str
    tally: Tally = field(default_factory=Tally)
    quiet: list[Sample] = field(default_factory=list)
    preparing: list[Sample] = field(default_factory=list)
    loaded: list[Sample] = field(default_factory=list)
    peak_mib: int = 0
    settled: bool = True
    entry_ms: float | None = None
    seconds: float = 0
    problems: list[str] = field(default_factory=list)

    @property
    def failures(self) -> list[str]:
        return [sample.failure for sample in self.quiet + self.preparing + self.loaded if sample.failure]

    def __str__(self) -> str:
        own_ms = max((1000 * sample.overslept for sample in self.loaded), default=None)
        times = (shown(each) for each in (p99_ms(self.loaded), p99_ms(self.quiet), own_ms, self.entry_ms, self.seconds))
        counts = self.tally.begun, self.tally.served, self.tally.refused
        slowest = max(self.loaded).call if self.loaded else "-"
        remarks = self.problems + ([] if self.settled else ["the nodes stayed busy"])
        return LINE.format(self.name, *counts, self.peak_mib, *times, slowest, "; ".join(remarks)).rstrip()


def shown(value: float | None) -> str:
    return "-" if value is None else f"{value:.0f}"


def p99_ms(samples: list[Sample]) -> float | None:
    return 1000 * sorted(sample.seconds for sample in samples)[math.ceil(0.99 * len(samples)) - 1] if samples else None


def run_row(row: Row, account: str, nodes: Nodes, modest: Modest, options: argparse.Namespace) -> Result:
    result, start = Result(row.name), time.monotonic()
    interface, _, call = row.call.partition(":")
    stage = "preparing"
    try:
        targets = nodes.leader_and_follower()
        tenant = Noisy(account, targets[0], nodes.stock, nodes.provider)
        if options.figures:
            with modest.working(result.quiet):
                time.sleep(QUIET_SECONDS)
        first = nodes.last_metrics.get(targets[0]) or nodes.metrics(targets[0])
        with modest.working(result.preparing):
            scripts = row.scripts(tenant)
        stage = "proving that the request is legal"
        prepared = nodes.metrics(targets[0]) if interface == "s3" else None
        with modest.working(result.loaded):
            tenant.send_all(scripts[0])
            if seconds := options.seconds * (HEAVY_FACTOR if row.heavy else 1):
                source = HOST if options.same_address else NOISY_ADDRESS
                result.tally = flood([*scripts[1:], scripts[0]], targets, source, options.clients, seconds)
                result.settled = nodes.settle()
        stage = "after the load"
        last = nodes.metrics(targets[0])
        # Requests of the other interfaces name their call.
        if prepared and call not in growth(prepared, last, *S3_REQUESTS):
            raise Failed(f"the node did not count it as {call}")
        # The lowest bound of the histogram that covers all new entries.
        if added := growth(first, last, *ENTRY_TIMES):
            result.entry_ms = 1000 * min(float(bound) for bound, count in added.items() if count >= added["+Inf"])
    except Failed as error:
        result.problems.append(f"{stage}: {error}")
    except Exception as error:  # noqa: BLE001  The row fails, and the others still run.
        result.problems.append(f"{stage}: {error!r}")
    result.seconds = time.monotonic() - start
    result.peak_mib = nodes.take_peak_mib()
    result.problems += nodes.deaths()
    if result.peak_mib > MEMORY_MIB_MAX:
        result.problems.append(f"a node used more than {MEMORY_MIB_MAX} MiB")
    if failures := result.failures:
        result.problems.append(f"{len(failures)} of the modest tenant's requests failed, first {failures[0]}")
    return result


def run(rows: list[Row], directory: pathlib.Path, options: argparse.Namespace) -> Generator[Result, None, None]:
    """Continues with a new cluster after a row has wrecked one, so that no row is blamed for an earlier one."""
    provider, receiver = Provider(directory), Receiver()
    # Nodes hang up on the provider when their own clients do.
    provider.server.handle_error = lambda *_: None
    left = {f"noisy{number}": row for number, row in enumerate(rows)}
    while left:
        with contextlib.closing(Nodes(directory / f"from-row-{len(rows) - len(left) + 1}", [NAME, *left], provider, receiver)) as nodes:
            nodes.start()
            with contextlib.closing(Modest([ports(node) for node in nodes.all])) as modest:
                for account in list(left):
                    yield (result := run_row(left.pop(account), account, nodes, modest, options))
                    if nodes.deaths() or not result.settled or result.peak_mib > MEMORY_MIB_MAX:
                        break
        if not options.keep:
            for node in nodes.all:
                shutil.rmtree(node.data)


def report_figures(results: list[Result]) -> bool:
    """Prints each figure of its worst row, and returns whether all meet their targets."""
    figures: list[tuple[str, int, list[float | None]]] = [
        ("peak memory of a node, MiB", MEMORY_MIB_MAX, [each.peak_mib for each in results]),
        ("failed requests of the modest tenant", 0, [len(each.failures) for each in results]),
        ("p99 of the modest tenant, ms", P99_MS_MAX, [p99_ms(each.loaded) for each in results]),
        ("longest entry, ms", ENTRY_MS_MAX, [each.entry_ms for each in results]),
    ]
    passed = True
    print(f"\n{'figure':<40} {'value':>6}  target")
    for name, target, values in figures:
        known = [(value, each.name) for value, each in zip(values, results) if value is not None]
        worst, where = max(known, default=(None, ""))
        misses = sum(value > target for value, _ in known)
        verdict = "MISS: not measured" if not known else f"MISS in {misses} of {len(known)} rows, worst {where}" if misses else "PASS"
        passed &= verdict == "PASS"
        print(f"{name:<40} {shown(worst):>6}  ≤ {target:<5} {verdict}")
    print(f"{'p99 over all loads, ms':<40} {shown(p99_ms([sample for each in results for sample in each.loaded])):>6}")
    print(f"{'p99 in the quiet between them, ms':<40} {shown(p99_ms([sample for each in results for sample in each.quiet])):>6}")
    return passed


def main() -> int:
    parser = argparse.ArgumentParser(prog="neighbours", description=__doc__)
    parser.add_argument("--only", default="*")
    parser.add_argument("--seconds", type=float, default=0.5)
    parser.add_argument("--clients", type=int, default=640)
    for flag in ("--same-address", "--list", "--keep", "--figures"):
        parser.add_argument(flag, action="store_true")
    options = parser.parse_args()
    # A signature is valid for 15 minutes.
    if not 0 <= options.seconds <= 120 or options.clients < 1:
        parser.error("--seconds must be from 0 to 120, and --clients at least 1")
    rows: list[Row] = []
    for pattern in options.only.split(","):
        if not (found := [row for row in ROWS if fnmatch.fnmatchcase(row.name, pattern)]):
            parser.error(f"no row matches '{pattern}'; --list shows the rows")
        rows += [row for row in found if row not in rows]
    rows.sort(key=lambda row: row.call.endswith(LASTING))
    if options.list:
        print(*(row.name for row in rows), sep="\n")
        return 0

    _, files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    directory, results = pathlib.Path(tempfile.mkdtemp(prefix="chaos-neighbours-")), []
    print(LINE.format("row", "begun", "served", "refused", "MiB", "p99 ms", "quiet ms", "own ms", "entry ms", "s", "slowest", "").rstrip())
    with contextlib.closing(run(rows, directory, options)) as running:
        for result in running:
            print(result, flush=True)
            results.append(result)
    on_target = not options.figures or report_figures(results)
    failed = [result.name for result in results if result.problems]
    print(f"FAILED: {','.join(failed)}" if failed else f"No fault in {len(results)} rows.")
    if failed or options.keep:
        print(f"The nodes' files are in {directory}")
    else:
        shutil.rmtree(directory)
    return 0 if on_target and not failed else 1


if __name__ == "__main__":
    sys.exit(main())
