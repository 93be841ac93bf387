"""Cuts, kills and switches sites that are 80 ms apart. Started by `script/chaos sites`."""

import argparse
import collections
import concurrent.futures
import contextlib
import math
import multiprocessing
import pathlib
import random
import shutil
import signal
import sys
import tempfile
import time

from support.cluster import wait_until
from support.sites import Sites

from chaos import bodies, checks, counter, stores
from chaos.__main__ import Watcher
from chaos.checkpoints import post, s3
from chaos.workload import BUCKETS, History, Load

ROUND_TRIP_MS = 80
WAIT_SECONDS = 60
FAULT_SECONDS = (1.0, 2.5)
# A switch takes a few round trips.
SWITCH_SECONDS = 0.4
CLIENTS, PAUSE_SECONDS = 12, 0.03
BODY_CLIENTS, BODY_BYTES = 2, 16 << 20
PROBE_BUCKET = "chaos-probe"
ENDINGS = (signal.SIGINT, signal.SIGTERM)
# With the defaults, clients would sit out every fault, and the final check would wait an hour for orphans to go.
REPLICATION = {"request_timeout_ms": 2000, "bodies": "{orphan_grace: 5}"}
# The voters, the standbys, and the faults of a round.
LAYOUTS = {
    "standby": ({"east": 3}, {"west": 3}, ("cut_site", "kill_site", "switch", "broken_switch")),
    "2+2": ({"east": 2, "west": 2}, {}, ("cut_site", "kill_leader", "move_leader")),
    "2+2+1": ({"east": 2, "west": 2, "north": 1}, {}, ("cut_site", "cut_link", "kill_site")),
}


def probe(nodes, *methods):
    """Sends each method to each node, all at once. Returns the statuses by node id and method, with None for no answer."""
    with concurrent.futures.ThreadPoolExecutor(2 * len(nodes) + 1) as pool:
        calls = {(node.number, method): pool.submit(s3, node, method, f"/{PROBE_BUCKET}/key") for node in nodes for method in methods}
    return {key: call.result() for key, call in calls.items()}


class Run:
    """One layout. Each fault takes the current leader, and undoes what it broke before it returns."""

    def __init__(self, options, layout, directory, stack):
        self.options, self.layout, self.began = options, layout, time.monotonic()
        self.plan, standby, self.kinds = LAYOUTS[layout]
        self.sites = [*self.plan, *standby]
        self.dice = random.Random(f"{options.seed}/{layout}")
        self.faults, self.leaders = collections.Counter(), collections.defaultdict(set)
        directory.mkdir()
        self.journal = stack.enter_context((directory / "journal.txt").open("w", buffering=1))
        self.history = stack.enter_context(contextlib.closing(History(directory / "history.jsonl")))
        self.cluster = Sites(directory, self.plan, standby, ROUND_TRIP_MS, options.seed, replication=REPLICATION)
        stack.callback(self.cluster.close)
        self.nodes = self.cluster.start().nodes
        for node in self.nodes:
            watcher = Watcher(node, self.leaders, collections.Counter())
            watcher.start()
            stack.callback(watcher.join)
            stack.callback(watcher.stopping.set)

    def note(self, text):
        line = f"{time.monotonic() - self.began:8.2f} {self.layout}: {text}"
        self.journal.write(line + "\n")
        if self.options.verbose:
            print(line, flush=True)

    def wait_for(self, condition, what):
        def checked():
            for node in self.nodes:
                assert node.ended() is None, f"node {node.number} exited with {node.ended()}: {node.log()[-1500:]}"
            return condition()

        return wait_until(checked, WAIT_SECONDS, lambda: f"{what}: {[(node.number, node.admin('/health/ready')) for node in self.nodes]}")

    def command(self, path, document):
        """Repeats a command until it succeeds. It may be refused while nodes catch up after the previous fault."""

        def is_done():
            status, text = post(self.cluster.wait_for_leader(), path, document, WAIT_SECONDS)
            if status != 200:
                self.note(f"{path}: {status} {text}")
                assert status in (None, 409, 503, 504), text
                time.sleep(0.2)
            return status == 200

        self.wait_for(is_done, f"{path} {document}")

    def agreed_leader(self):
        first, *rest = ((node.status() or {}).get("leader_id") for node in self.nodes)
        return self.cluster.node(first) if first and set(rest) == {first} else None

    def wait_for_writes(self, nodes):
        self.wait_for(lambda: set(probe(nodes, "PUT").values()) == {200}, f"writes on nodes {[node.number for node in nodes]}")

    def settle(self):
        """Waits until every node serves, and the clients have added to the history. Returns the leader."""
        self.wait_for_writes(self.nodes)
        goal = self.history.counts["put", "done"] + CLIENTS
        self.wait_for(lambda: self.history.counts["put", "done"] >= goal, "the clients' writes")
        return self.wait_for(self.agreed_leader, "one leader")

    def other_site(self, leader):
        return self.dice.choice([site for site in self.sites if site != leader.site])

    def check_sides(self, *sides):
        """A side with most of the voters must serve. No other may write, or read once the majority has written."""
        stranded, methods = [], ["PUT"]
        for side in sides:
            if 2 * sum(node.site in self.plan for node in side) > sum(self.plan.values()):
                self.wait_for_writes(side)
                methods.append("GET")
            else:
                stranded += side
        answers = probe(stranded, *methods)
        assert set(answers.values()) <= {None, 503}, f"nodes without a quorum answered {answers}"

    # Faults

    @contextlib.contextmanager
    def lasting(self, text):
        self.note(text)
        end = time.monotonic() + self.dice.uniform(*FAULT_SECONDS)
        yield
        time.sleep(max(0, end - time.monotonic()))

    @contextlib.contextmanager
    def cut(self, site, *others):
        self.cluster.cut(site, *others)
        with self.lasting(f"{site} is cut off from {', '.join(others) or 'all other sites'}"):
            yield
        self.cluster.heal()

    @contextlib.contextmanager
    def killed(self, victims):
        """Yields the survivors."""
        for node in victims:
            assert node.kill() == -signal.SIGKILL, f"node {node.number} had already exited: {node.log()[-1500:]}"
        with self.lasting(f"nodes {[node.number for node in victims]} are dead"):
            yield [node for node in self.nodes if node not in victims]
        for node in victims:
            node.start()

    def cut_site(self, leader):
        with self.cut(leader.site):
            self.check_sides(self.cluster.site(leader.site), [node for node in self.nodes if node.site != leader.site])

    def cut_link(self, leader):
        other = self.other_site(leader)
        with self.cut(leader.site, other):
            # Whoever leads, the third site can reach it.
            self.wait_for_writes([node for node in self.nodes if node.site not in (leader.site, other)])

    def kill_site(self, leader):
        with self.killed(self.cluster.site(leader.site)) as survivors:
            self.check_sides(survivors)

    def kill_leader(self, leader):
        with self.killed([leader]) as survivors:
            self.check_sides(survivors)

    def move_leader(self, leader):
        site = self.other_site(leader)
        self.command("/autopilot/plan", {"leader_sites": [site]})
        self.wait_for(lambda: self.agreed_leader() in self.cluster.site(site), f"a leader in {site}")

    def switch(self, leader):
        site = self.other_site(leader)
        self.command("/sites/switch", {"to": site})
        self.plan = {site: sum(self.plan.values())}
        self.wait_for(lambda: self.has_planned_voters() and self.agreed_leader() in self.cluster.site(site), f"the votes in {site}")

    def broken_switch(self, leader):
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            attempt = pool.submit(post, leader, "/sites/switch", {"to": self.other_site(leader)}, WAIT_SECONDS)
            time.sleep(self.dice.uniform(0, SWITCH_SECONDS))
            progress = "had already" if attempt.done() else "had not yet"
            with self.cut(leader.site) if self.dice.random() < 0.5 else self.killed([leader]):
                self.note(f"the switch {progress} returned")
        self.note(f"the first attempt ended with {attempt.result()}")
        self.switch(leader)

    def has_planned_voters(self):
        planned = {node.number for node in self.nodes if node.site in self.plan}
        return all(self.cluster.voters(node) == planned for node in self.nodes)

    # The run

    def run(self, seconds):
        seed, history = self.options.seed, self.history
        self.command("/autopilot/plan", {"voters": self.plan, "stable_after_ms": 500})
        with contextlib.closing(self.nodes[0].client()) as client:
            for bucket in (*BUCKETS, bodies.BUCKET, PROBE_BUCKET):
                checks.ask(client, "PUT", f"/{bucket}")
        load = Load(self.nodes, history, seed, CLIENTS, PAUSE_SECONDS)
        body_load = bodies.BodyLoad(self.nodes, history, seed, BODY_CLIENTS, BODY_BYTES)
        locked = counter.LockedCounter(self.nodes, history, seed)
        with contextlib.ExitStack() as running:
            for clients in (locked, load, body_load):
                clients.start()
                running.callback(clients.stop)
            end = time.monotonic() + seconds
            while not self.faults or time.monotonic() < end:
                for kind in self.dice.sample(self.kinds, len(self.kinds)):
                    leader = self.settle()
                    self.note(f"{kind}, while node {leader.number} in {leader.site} leads")
                    getattr(self, kind)(leader)
                    self.faults[kind] += 1
            self.settle()
            self.wait_for(lambda: locked.increments and history.counts["body put", "done"], "an increment and a large body")
        self.note("the clients have stopped")
        self.check(load, body_load, locked)

    def check(self, load, body_load, locked):
        self.cluster.wait_until_ready(WAIT_SECONDS)
        # The checks make their requests one by one, so the distance would only slow them down.
        network = self.cluster.proxy.apply()
        assert network["delayed_chunks"] and network["held_chunks"], f"the proxy had no effect: {network}"
        locked.check()
        body_verdict = checks.check_bodies(self.cluster, self.nodes, self.history, body_load)
        _, _, verdict, problems = checks.check_everything(self.cluster, self.nodes, self.history, load)
        problems += stores.check(self.nodes, self.nodes)
        problems += [f"term {term} had the leaders {ids}" for term, ids in self.leaders.copy().items() if len(ids) > 1]
        assert not problems, problems
        self.wait_for(self.has_planned_voters, f"the voters {self.plan}")
        lines = [
            f"chaos sites: {self.layout}, seed {self.options.seed}, {time.monotonic() - self.began:.0f} s, {dict(self.faults)}",
            f"{len(self.leaders)} terms with a leader", verdict, body_verdict,
            ", ".join(f"{call} {outcome}: {times}" for (call, outcome), times in sorted(self.history.counts.items())),
        ]
        print("\n  ".join(lines), flush=True)


def run_layout(options, layout, directory):
    with contextlib.ExitStack() as stack:
        Run(options, layout, directory / layout, stack).run(60 * options.minutes)


def exit_once(number, _):
    # A layout's process may get one signal from the terminal and another from its parent, which must not interrupt the cleanup.
    for ending in ENDINGS:
        signal.signal(ending, lambda *_: None)
    sys.exit(128 + number)


def main():
    parser = argparse.ArgumentParser(prog="script/chaos sites", description=__doc__)
    parser.add_argument("--layout", choices=LAYOUTS, help="run only this layout (default: all at once)")
    parser.add_argument("--minutes", type=float, default=0, help="how long to start new rounds (default: one round)")
    parser.add_argument("--seed", type=int, default=1, help="determines the order of the faults and the clients' operations")
    parser.add_argument("--keep", action="store_true", help="keep the data, logs and histories even if the run passes")
    parser.add_argument("--verbose", action="store_true", help="print each fault")
    options = parser.parse_args()
    if not 0 <= options.minutes < math.inf:
        parser.error("--minutes must be a finite number, 0 or more")
    for ending in ENDINGS:
        signal.signal(ending, exit_once)
    layouts = [options.layout] if options.layout else list(LAYOUTS)
    directory = pathlib.Path(tempfile.mkdtemp(prefix=f"chaos-sites-{options.seed}-"))
    has_passed = False
    try:
        # The layouts spend most of their time waiting. Each process has its own range of ports.
        context = multiprocessing.get_context("fork")
        runs = [context.Process(target=run_layout, args=(options, layout, directory), name=layout, daemon=True) for layout in layouts]
        for run in runs:
            run.start()
        for run in runs:
            run.join()
        has_passed = all(run.exitcode == 0 for run in runs)
    finally:
        if has_passed and not options.keep:
            shutil.rmtree(directory, ignore_errors=True)
        else:
            print(f"Kept: {directory} (for each layout: history.jsonl, journal.txt, each node's data and server.log)")
    print("chaos sites: " + ("passed" if has_passed else "FAILED"))
    return 0 if has_passed else 1


if __name__ == "__main__":
    sys.exit(main())
