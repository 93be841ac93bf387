"""Faults of the nodes and faults of their surroundings, which run in pairs. Each undoes what it broke before it returns."""

import concurrent.futures
import contextlib
import itertools
import random
import signal
import socket
import time

from chaos.soak.deployment import STORE, admin
from chaos.soak.journal import Unanswered, insist, wait_for

OF_NODES = ("kill_leader", "kill_two", "restart", "pause", "replace", "switch")
OF_SURROUNDINGS = ("cut_site", "isolate", "lossy_links", "kill_store", "failing_store", "move", "renew")
FAULT_SECONDS = (4, 10)


class Faults:
    def __init__(self, run):
        self.cluster, self.nodes, self.journal = run.cluster, run.cluster.nodes, run.journal
        self.dice = random.Random(f"{run.options.seed}/faults")
        self.order = random.Random(f"{run.options.seed}/order")
        self.mortals = [node for node in self.nodes if node not in self.cluster.elders]
        self.site, self.places = "east", itertools.cycle([STORE, "local"])

    def round(self):
        """Every kind once. A kind that is paired with None happens alone."""
        lanes = [*OF_NODES, None, None], [*OF_SURROUNDINGS, None]
        return [pair for pair in zip(*(self.order.sample(lane, len(lane)) for lane in lanes)) if any(pair)]

    def inject(self, of_nodes, of_surroundings):
        def run(kind):
            if kind:
                time.sleep(self.dice.uniform(0, 2))
                self.journal.note(f"{kind} begins")
                getattr(self, kind)()
                self.journal.note(f"{kind} ends")
                self.journal.count("faults", kind)

        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            other = pool.submit(run, of_nodes)
            # Ceph's daemons die with the thread that started them, so this stays on the main one.
            run(of_surroundings)
            other.result()
        self.cluster.wait_until_ready()
        # Leaks that only a leader has must build up in a process that lives on.
        self.lead(self.cluster.elders)

    def last(self):
        time.sleep(self.dice.uniform(*FAULT_SECONDS))

    def voters(self, among):
        numbers = wait_for(self.cluster.voters, "the list of voters")
        return [node for node in among if node.number in numbers]

    def lead(self, among):
        """Makes one of these nodes the leader, if any of them votes, and returns it."""

        def attempt():
            leader, voters = self.cluster.wait_for_leader(), self.voters(among)
            if voters and leader not in voters:
                admin(leader, "/metadata/leadership", {"to": self.dice.choice(voters).number})
                raise Unanswered(f"node {leader.number} still leads")
            return leader

        return insist(attempt)

    # Nodes

    @contextlib.contextmanager
    def killed(self, victims):
        self.journal.note(f"killing nodes {[node.number for node in victims]}")
        codes = {node.number: node.kill() for node in victims}
        try:
            assert set(codes.values()) == {-signal.SIGKILL}, f"a node had already exited: {codes}"
            yield
        finally:
            self.cluster.revive(victims)

    def kill_all(self):
        with self.killed(self.nodes):
            pass

    def kill_leader(self):
        with self.killed([self.lead(self.mortals)]):
            self.last()

    def kill_two(self):
        with self.killed(self.dice.sample(self.dice.choice([self.mortals, self.voters(self.mortals)]), 2)):
            self.last()

    def restart(self):
        node = self.dice.choice(self.mortals)
        if code := node.stop():
            self.journal.violation(f"node {node.number} exited with {code} after SIGTERM")
        self.cluster.revive([node])

    def pause(self):
        process = self.cluster.wait_for_leader().process
        process.send_signal(signal.SIGSTOP)
        self.last()
        process.send_signal(signal.SIGCONT)

    def replace(self):
        # Only the east has a spare.
        if self.site != "east":
            self.switch()
        victim = self.dice.choice(self.voters([node for node in self.mortals if node.site == "east"]))
        with self.killed([victim]):
            wait_for(
                lambda: len(voters := self.voters(self.nodes)) == 3 and victim not in voters,
                lambda: f"the autopilot replaces node {victim.number}: {self.cluster.command('/autopilot')}")

    def switch(self):
        self.site = "west" if self.site == "east" else "east"
        self.cluster.command("/sites/switch", {"to": self.site})
        wait_for(lambda: [node.site for node in self.voters(self.nodes)] == [self.site] * 3, f"three voters in {self.site}")

    # Surroundings

    def disturb(self, side, rule, effect):
        links = [pair for pair in itertools.permutations(self.nodes, 2) if (pair[0] in side) != (pair[1] in side)]
        before = self.cluster.disturb(dict.fromkeys(links, rule))[effect]
        self.last()
        if self.cluster.disturb({})[effect] > before:
            self.journal.count("links", effect)

    def cut_site(self):
        self.disturb(self.cluster.site("east"), {"hold": True}, "held_chunks")

    def isolate(self):
        self.disturb([self.cluster.wait_for_leader()], {"hold": True}, "held_chunks")

    def lossy_links(self):
        self.disturb(self.nodes[::2], {"delay_ms": [10, 100], "loss": 0.2}, "lost_chunks")

    def kill_store(self):
        self.cluster.ceph.kill("radosgw")
        self.last()
        self.cluster.ceph.start()

    def failing_store(self):
        kind = self.dice.choice(["slow", "lost", "cut", "throttled", "broken"])
        self.journal.note(f"the store's fault is {kind}")
        with contextlib.ExitStack() as stack:
            faults = [stack.enter_context(each.proxy.fault(kind)) for each in (self.cluster.outside, *self.cluster.copies.values())]
            self.last()
            wait_for(lambda: faults[0].hits, "a request to the store")

    def move(self):
        self.cluster.command("/buckets/archive/place", {"in": next(self.places), "move": True})

    def renew(self):
        certificate = self.cluster.authority.issue()
        self.cluster.mount.swap(certificate, self.cluster.authority)

        def is_served(node):
            with (
                contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", node.s3_port), 10) as plain,
                self.cluster.tls.wrap_socket(plain, server_hostname="127.0.0.1") as secure,
            ):
                return secure.getpeercert()["serialNumber"].lower() == certificate.serial

        wait_for(lambda: all(map(is_served, self.cluster.elders)), "the new certificate is served")
