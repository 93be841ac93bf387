"""Clients that increment a counter under a lock. The write itself has no condition, so only the lock prevents lost updates."""

import itertools
import random
import threading
import time

from support.rpc import USERS

from rustfs_metadata import Client, MetadataError, OutcomeUnknown, PreconditionFailed  # isort: skip  (support.rpc finds it)

BUCKET = "chaos-counter"
CLIENT_COUNT = 3
# Shorter than many faults, so that leases do expire.
TTL_SECONDS = 2


class LockedCounter:
    pause_seconds_max = 0.2

    def __init__(self, nodes, history, seed):
        self.addresses, self.history = [node.grpc_address for node in nodes], history
        self.stopping = threading.Event()
        # The value and the fencing token of each acknowledged increment.
        self.increments = []
        self.threads = [
            threading.Thread(target=self.run, args=(number, random.Random(f"{seed} {number}")), daemon=True)
            for number in range(CLIENT_COUNT)]

    def connect(self, first=0, timeout=30):
        addresses = self.addresses[first:] + self.addresses[:first]
        return Client(addresses, access_key=USERS["root"][0], secret_key=USERS["root"][1], timeout=timeout)

    def start(self):
        with self.connect() as client:
            client.create_bucket(BUCKET)
            client.put_object(BUCKET, "value", b"0")
        for thread in self.threads:
            thread.start()

    def run(self, number, dice):
        with self.connect(number, timeout=6) as client:
            while not self.stopping.wait(dice.uniform(0, self.pause_seconds_max)):
                try:
                    lock = client.lock(BUCKET, "lock", ttl=TTL_SECONDS)
                    if lock.acquire(timeout=5):
                        try:
                            self.history.count("increment", self.increment(client, lock, dice))
                        finally:
                            lock.release()
                except MetadataError:
                    continue
                except Exception as error:  # noqa: BLE001  (a thread that died silently would hide the failure)
                    self.history.violation(f"a client of the counter failed: {error!r}")

    def increment(self, client, lock, dice):
        value, token = int(client.get_object(BUCKET, "value").data) + 1, lock.token
        try:
            with client.transaction() as transaction:
                lock.guard(transaction)
                transaction.put_object(BUCKET, "value", b"%d" % value)
                if dice.random() < 0.05:
                    # As if this process had been paused until its lease ended and another client took over.
                    client.delete_object(BUCKET, lock.key)
                    time.sleep(0.3)
        except PreconditionFailed:
            return "preconditionFailed"
        except OutcomeUnknown:
            return "unknown"
        self.increments.append((value, token))
        return "done"

    def stop(self):
        self.stopping.set()
        for thread in self.threads:
            thread.join()

    def check(self):
        with self.connect() as client:
            final = int(client.get_object(BUCKET, "value").data)
        done, unknown = len(self.increments), self.history.counts["increment", "unknown"]
        if not 0 < done <= final <= done + unknown:
            self.history.violation(f"the counter is at {final} after {done} increments and {unknown} with an unknown outcome")
        ordered = sorted(self.increments)
        for earlier, later in itertools.pairwise(ordered):
            if earlier[0] == later[0] or earlier[1] >= later[1]:
                return self.history.violation(f"two increments (value, fencing token) conflict: {earlier} and {later}")
