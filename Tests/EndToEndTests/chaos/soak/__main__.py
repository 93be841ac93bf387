"""Runs every feature at once under faults, and checks the cluster and its backups against a model."""

import argparse
import concurrent.futures
import contextlib
import itertools
import math
import os
import pathlib
import shutil
import signal
import sys
import tempfile
import threading
import time

# gRPC reads these when it is imported. Its fork handlers would stall the clients whenever a node is started.
os.environ.update(GRPC_ENABLE_FORK_SUPPORT="0", GRPC_VERBOSITY="NONE", AWS_EC2_METADATA_DISABLED="true")

import support.cluster
from support.ceph import Ceph
from support.server import USERS

from chaos import stores
from chaos.checkpoints import FAILED_CHECK
from chaos.soak import clients
from chaos.soak.backups import Backups
from chaos.soak.clock import now
from chaos.soak.deployment import MIRRORED, STORE, Deployment
from chaos.soak.faults import OF_NODES, OF_SURROUNDINGS, Faults
from chaos.soak.journal import PATIENCE_SECONDS, Journal, insist, wait_for
from chaos.soak.mirrors import Mirrors
from chaos.soak.model import Model
from chaos.soak.resources import JUDGED_MINUTES_MIN, Resources
from chaos.soak.session import Session

SAMPLE_SECONDS, PROGRESS_SECONDS = 10, 60
# The run fails without each of these events.
WORK = {
    "S3": ["answered", "multipart upload"], "gRPC": ["answered"], "writes": ["small", "large", "outside", "versioned"],
    "users": ["revocation"], "encryption": ["AES256", "aws:kms"], "object lock": ["refusal", "release"], "increment": ["done"],
    "lifecycle": ["expiry", "transition"], "quota": ["refusal"], "leases": ["expiry", "renewal", "revocation"],
    "outside store": ["stored", "collected"], "backups": ["restored"], "leader": ["measured"],
    "mirrors": [*(f"{bucket} copied" for bucket in MIRRORED), "small deleted"],
}
FAULTS = {"faults": [*OF_NODES, *OF_SURROUNDINGS], "links": ["held_chunks", "lost_chunks"]}


class Run:
    def __init__(self, options, directory, journal):
        self.options, self.directory, self.journal = options, directory, journal
        self.model, self.is_ending, self.is_judged = Model(), False, False

    def end_early(self, number, _):
        if self.is_ending:
            sys.exit(128 + number)
        self.is_ending = True
        os.write(2, b"The final checks follow the current fault. A second signal skips them.\n")

    def run(self, stack):
        self.cluster = Deployment(self.directory, stack.enter_context(Ceph(self.directory)), self.options.seed)
        # After a second signal, the server of a restored backup may be running too.
        stack.callback(lambda: [cluster.close() for cluster in list(support.cluster.OPEN_CLUSTERS)])
        stack.callback(self.save_model)
        self.cluster.start()
        with contextlib.closing(Session(self, "root", keys=USERS["root"])) as root:
            self.keys = clients.prepare(root)
        self.counter, self.workers = clients.Counter(self), clients.workers(self)
        self.faults, self.backups, self.mirrors = Faults(self), Backups(self), Mirrors(self)
        self.load(stack)
        self.check()

    def load(self, stack):
        journal, stopping, measured = self.journal, threading.Event(), threading.Event()
        stack.callback(stopping.set)
        stack.callback(measured.set)
        self.counter.start()
        threads = [journal.repeat(worker.step, worker.pause_seconds / self.options.rate, stopping) for worker in self.workers]
        threads.append(journal.repeat(self.backups.step, min(90, 20 + self.options.minutes), stopping))
        threads.append(journal.repeat(self.mirrors.step, SAMPLE_SECONDS, stopping))
        self.resources, start = Resources(self), time.monotonic()
        sampler = journal.repeat(self.resources.step, SAMPLE_SECONDS, measured)
        journal.repeat(self.show_progress, PROGRESS_SECONDS, measured)
        journal.note("the clients have started", aloud=True)
        journal.attempt(self.inject_faults, start + 60 * self.options.minutes)
        end = time.monotonic()
        measured.set()
        sampler.join()
        journal.note("the final checks begin", aloud=True)
        self.is_judged = end - start >= 60 * JUDGED_MINUTES_MIN
        if self.is_judged:
            self.resources.check(start, end)
        # A feature that has stalled would also look level.
        self.check_work(WORK, end - (end - start) / 3 if self.is_judged else start)
        self.check_work(FAULTS, start)
        journal.attempt(self.faults.inject, "kill_all", None)
        stopping.set()
        self.counter.stop()
        for thread in threads:
            thread.join()

    def inject_faults(self, deadline):
        for rounds in itertools.count():
            for pair in self.faults.round():
                # The calm follows the clients' progress, so that a slow machine does not spend the whole run in faults.
                goal = self.journal.counts["writes", "small"] + (60 if rounds else 10)
                wait_for(lambda goal=goal: self.is_ending or self.journal.counts["writes", "small"] >= goal, "writes after a fault")
                if self.is_ending or (rounds and time.monotonic() > deadline):
                    return
                self.faults.inject(*pair)

    def show_progress(self):
        counts = self.journal.counts.copy()
        faults = sum(times for (feature, _), times in counts.items() if feature == "faults")
        self.journal.note(
            f"{counts['S3', 'answered']} S3 and {counts['gRPC', 'answered']} gRPC calls, {faults} faults, {counts['backups', 'restored']} "
            f"backups restored, {len(self.journal.violations)} violations; {self.resources.summary()}", aloud=True)

    def save_model(self):
        (self.directory / "model.txt").write_text(
            f"The journal begins at {self.journal.began:.3f}.\n"
            + "".join(f"{name} {writes[1:]}\n" for name, writes in self.model.writes.copy().items()))

    def check_work(self, work, since):
        latest = self.journal.latest
        if idle := [f"{name}: {event}" for name, events in work.items() for event in events if latest.get((name, event), 0) < since]:
            self.journal.violation(f"no work in the last {(time.monotonic() - since) / 60:.0f} minutes: {idle}")

    def check(self):
        for worker in self.workers:
            self.journal.attempt(worker.finish)
            worker.close()
        with concurrent.futures.ThreadPoolExecutor(len(self.cluster.nodes)) as pool:
            for node in self.cluster.nodes:
                pool.submit(self.journal.attempt, self.check_node, node)
        for step in (self.counter.check, self.mirrors.check, self.backups.step, self.check_store, self.check_replicas):
            self.journal.attempt(step)

    def check_node(self, node):
        start = now()
        with contextlib.closing(Session(self, f"final/{node.number}", [node])) as session:
            problems = self.model.differences(session.state(clients.BUCKETS), start, now())
        assert not problems, f"node {node.number} differs from the model in {len(problems)} places: {problems[:5]}"
        assert not (lines := FAILED_CHECK.findall(node.log())), f"a backup of node {node.number} has failed its checks: {lines[0]}"
        wait_for(lambda: (status := node.status()) and not status["bodies"]["missing"], f"node {node.number} has all bodies")

    def check_store(self):
        wait_for(lambda: not (moves := self.cluster.command("/stores")["moves"])["pending"] and not moves["buckets"], "all moves end")
        report = self.cluster.command(f"/stores/{STORE}/scrub", {})
        assert not report["findings"], f"the scrub has found {report}"
        with contextlib.closing(Session(self, "plaintext")) as session:
            pieces = [insist(session.s3, "GET", path).body[100:132] for path in session.paths("outside")]
        outside = self.cluster.outside
        for key in outside.segments():
            with contextlib.suppress(outside.s3.exceptions.NoSuchKey):
                segment = outside.get(key)
                assert not any(piece in segment for piece in pieces), f"the segment {key} has the plaintext of an encrypted object"

    def check_replicas(self):
        self.cluster.wait_until_ready()
        self.cluster.wait_until_equal(PATIENCE_SECONDS)
        for problem in stores.check(self.cluster.nodes, self.cluster.nodes):
            self.journal.violation(problem)


def main():
    parser = argparse.ArgumentParser(prog="script/chaos soak", description=__doc__)
    parser.add_argument("--minutes", type=float, default=0, help="how long to run (default: one round of faults)")
    parser.add_argument("--rate", type=float, default=1, help="divides the clients' pauses (default 1)")
    parser.add_argument("--seed", type=int, default=1, help="determines the order of the faults and the clients' operations")
    parser.add_argument("--keep", action="store_true", help="keep the data, logs and samples even if the run passes")
    parser.add_argument("--verbose", action="store_true", help="print each fault and backup")
    options = parser.parse_args()
    if not (0 <= options.minutes < math.inf and 0 < options.rate < math.inf):
        parser.error("--minutes must be 0 or more, --rate must be above 0, and both must be finite")
    support.cluster.POLL_SECONDS_MAX, support.cluster.IS_PATIENT, stores.VERIFY_SECONDS = 0.5, True, PATIENCE_SECONDS
    directory = pathlib.Path(tempfile.mkdtemp(prefix=f"chaos-soak-{options.seed}-"))
    with (directory / "journal.txt").open("w") as file, contextlib.ExitStack() as stack:
        journal = Journal(file, options.verbose)
        run = Run(options, directory, journal)
        for ending in (signal.SIGINT, signal.SIGTERM):
            signal.signal(ending, run.end_early)
        journal.note(f"starting Ceph and seven nodes in {directory}", aloud=True)
        journal.attempt(run.run, stack)
    for feature, counts in itertools.groupby(sorted(journal.counts.items()), lambda item: item[0][0]):
        print(f"  {feature}: " + ", ".join(f"{event} {times}" for (_, event), times in counts))
    if journal.violations or options.keep:
        print(f"Kept: {directory} (journal.txt, model.txt, resources.jsonl, bad backups, each node's data and server.log)")
    else:
        shutil.rmtree(directory, ignore_errors=True)
    verdict = f"FAILED (violations: {len(journal.violations)})" if journal.violations else "passed"
    early = "; ended early" if run.is_ending else ""
    growth = "" if run.is_judged else f"; growth was not judged, which takes {JUDGED_MINUTES_MIN} minutes"
    print(f"chaos soak: {verdict}{early}{growth}")
    return 1 if journal.violations else 0


if __name__ == "__main__":
    sys.exit(main())
