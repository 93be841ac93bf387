"""While a healthy majority exists, requests through its nodes succeed, leases of living holders stay, and those of dead ones end.

A slow machine must not fail the run. So the fault stays until all that has been seen, and only a generous limit ends the wait.
script/bench sick measures how long a handover takes.
"""

import contextlib
import http.client
import itertools
import os
import threading
import time

import grpc
from support.bodies import INLINE_BYTES
from support.cluster import wait_until
from support.rpc import Store, messages

BUCKET = "chaos-progress"
PATIENCE_SECONDS = 30
# For so long in a row, no request through any healthy node may fail.
STREAK_SECONDS = 3
# The least that docs/reference/coordination.md recommends.
LIVING_TTL_SECONDS = 5
# Long enough for a node to notice its full disk before the lease falls due.
DEAD_TTL_SECONDS = 3
RENEWAL_SECONDS = 0.5
SMALL_BYTES, LARGE_BYTES = 20_000, 2 * INLINE_BYTES


class Progress:
    """Enter it just before the fault begins, and call `demand` during the fault. `name` is a prefix for its keys."""

    def __init__(self, nodes, name, with_bodies):
        self.nodes, self.name = nodes, name
        self.sizes = [LARGE_BYTES, SMALL_BYTES] if with_bodies else [SMALL_BYTES]
        self.stores = [Store(node.grpc_address) for node in nodes]
        self.stopping = threading.Event()
        self.threads, self.renewals, self.failures = [], [], []
        # When each node's latest successful round began.
        self.served = dict.fromkeys(nodes, 0.0)
        self.has_dead_lease_ended = False

    def __enter__(self):
        self.renewals.append(time.monotonic())
        self.living = self.hold("living", LIVING_TTL_SECONDS)
        for store in self.stores:
            self.spawn(self.renew, store)
        self.hold("dead", DEAD_TTL_SECONDS)
        return self

    def __exit__(self, *_):
        self.stopping.set()
        for store in self.stores:
            store.channel.close()
        for thread in self.threads:
            thread.join()

    def spawn(self, target, argument):
        self.threads.append(threading.Thread(target=target, args=(argument,), daemon=True))
        self.threads[-1].start()

    def hold(self, key, seconds):
        def attempt():
            with contextlib.suppress(grpc.RpcError):
                lease = self.stores[0].GrantLease(ttl_ms=seconds * 1000).lease
                self.stores[0].PutObject(object={"bucket": BUCKET, "key": f"{self.name}/{key}", "lease": lease}, data=b"")
                return lease

        return wait_until(attempt, PATIENCE_SECONDS, "a lease before the fault")

    def renew(self, store):
        def requests():
            while not self.stopping.is_set():
                self.renewals.append(time.monotonic())
                yield messages.KeepAliveRequest(leases=[self.living])
                self.stopping.wait(RENEWAL_SECONDS)

        while not self.stopping.is_set():
            # A closed channel raises ValueError.
            with contextlib.suppress(grpc.RpcError, ValueError):
                for _ in store.KeepAlive(stream=requests(), timeout=None):
                    pass
            self.stopping.wait(0.1)

    def probe(self, node):
        path = f"/{BUCKET}/node-{node.number}"
        with contextlib.closing(node.client()) as client:

            def ask(method, path, *expected, body=b""):
                reply = client.request(method, path, body=body)
                if reply.status not in expected:
                    raise http.client.HTTPException(f"{method} {path}: {reply}")
                return reply.status

            while not self.stopping.wait(0.2):
                began = time.monotonic()
                try:
                    for size in self.sizes:
                        ask("PUT", path, 200, body=os.urandom(size))
                        ask("GET", path, 200)
                    if ask("HEAD", f"/{BUCKET}/{self.name}/dead", 200, 404) == 404:
                        self.has_dead_lease_ended = True
                    self.served[node] = began
                except (OSError, http.client.HTTPException) as error:
                    self.failures.append((time.monotonic(), f"node {node.number}: {error!r}"))

    def demand(self, fault, not_before):
        """Returns a line for the journal when there is progress, and `not_before` has passed. Raises AssertionError otherwise."""
        began = time.monotonic()
        for node in self.nodes:
            self.spawn(self.probe, node)

        def lacking():
            failed, failure = self.failures[-1] if self.failures else (began, "no answer")
            if min(self.served.values()) < failed + STREAK_SECONDS:
                return f"requests through the healthy nodes do not succeed ({failure})"
            return None if self.has_dead_lease_ended else "the lease of a dead holder does not end"

        # An earlier end would not show whether the renewals count.
        not_before = max(not_before, began + LIVING_TTL_SECONDS + 1)
        wait_until(lambda: time.monotonic() > not_before and not lacking(), PATIENCE_SECONDS, lambda: f"{fault}: {lacking()}")
        seconds = time.monotonic() - began
        silence = max(later - earlier for earlier, later in itertools.pairwise(sorted([*self.renewals, time.monotonic()])))
        # A holder that the machine has stalled is not a living one.
        assert self.is_living_lease_there() or silence > LIVING_TTL_SECONDS / 2, f"{fault}: the lease of a living holder has ended"
        return f"progress shown after {seconds:.1f} s, with {len(self.failures)} failed requests before"

    def is_living_lease_there(self):
        def status():
            with contextlib.closing(self.nodes[0].client()) as client, contextlib.suppress(OSError, http.client.HTTPException):
                found = client.request("HEAD", f"/{BUCKET}/{self.name}/living").status
                return found in (200, 404) and found

        return wait_until(status, PATIENCE_SECONDS, "an answer about the lease of a living holder") == 200
