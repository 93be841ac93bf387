"""Leases that keep themselves alive."""

from __future__ import annotations

import contextlib
import math
import os
import queue
import threading
import weakref
from collections import deque
from typing import TYPE_CHECKING, Any

from ._clock import now, until
from ._generated import metadata_pb2 as m
from ._node import Answers, Node
from ._nodes import Nodes
from .errors import LeaseLost, MetadataError, NotFound, OutcomeUnknown, Unauthenticated, Unavailable

if TYPE_CHECKING:
    from typing_extensions import Self  # noqa: UP035 (Python 3.10 lacks typing.Self)

_TTL_SECONDS_MAX = 30 * 24 * 3600
_BATCH_COUNT_MAX = 1000
# The share of a time to live that the client relies on. The rest allows for clocks that run at different rates.
_TRUSTED_SHARE = 0.98
_LEFT_BEHIND = "was given up when the client moved to another cluster"


def lease_id(lease: Lease | int | None) -> int:
    return lease.id if isinstance(lease, Lease) else lease or 0


def check_ttl(ttl: float) -> None:
    if not 1 <= ttl <= _TTL_SECONDS_MAX:
        raise ValueError(f"ttl must be from 1 second to 30 days, not {ttl} seconds")


def grant(nodes: Nodes, ttl: float, timeout: float | None) -> m.GrantLeaseResponse:
    check_ttl(ttl)
    return nodes.unary("GrantLease", m.GrantLeaseRequest(ttl_ms=round(ttl * 1000)), m.GrantLeaseResponse, timeout)


def revoke(nodes: Nodes, lease: int, timeout: float | None) -> int:
    return nodes.unary("RevokeLease", m.RevokeLeaseRequest(lease=lease), m.RevokeLeaseResponse, timeout).count


class Lease:
    """A lease from `Client.lease`, which is renewed in the background and revoked at the end of its `with` block."""

    def __init__(self, keeper: Keeper, granted: m.GrantLeaseResponse, requested: float, move_count: int) -> None:
        self.id: int = granted.lease
        self.ttl: float = granted.ttl_ms / 1000
        self._keeper, self._move_count = keeper, move_count
        self._ended = threading.Event()
        # The keeper's condition guards the rest.
        self._reason = "could not be renewed in time"
        self._expires = requested + self.ttl * _TRUSTED_SHARE
        self._due = requested + self.ttl / 3
        # Those of the locks that depend on it.
        self._conditions: weakref.WeakSet[threading.Condition] = weakref.WeakSet()
        self._awaited: Node | None = None
        # Short enough to ask four nodes before the lease expires.
        self._patience = min(self.ttl / 6, keeper.nodes.failover_timeout * 5 / 6)

    @property
    def remaining(self) -> float:
        """The seconds for which the lease is certain not to expire. 0 once it is lost."""
        if self._keeper.is_inherited:
            return 0.0
        with self._keeper.changed:
            return 0.0 if self._ended.is_set() else max(0.0, self._expires - now())

    @property
    def is_lost(self) -> bool:
        """The lease has ended, or may have. This becomes true before the cluster lets it expire, and then stays true."""
        return self.remaining == 0

    def wait_lost(self, timeout: float | None = None) -> bool:
        """Waits until the lease is lost. Returns False if `timeout` passes first."""
        return self.is_lost or self._ended.wait(timeout) or self.is_lost

    def check(self) -> None:
        """Raises `LeaseLost`, with the cause, if the lease is lost."""
        if self.is_lost:
            raise LeaseLost(f"Lease {self.id} {self._reason}.", code="LeaseLost")

    def revoke(self, *, timeout: float | None = None) -> int:
        """Ends the lease unless it has ended, and returns the number of objects deleted. If this fails, the lease expires."""
        # In another cluster, the id may be that of somebody else's lease.
        if self._keeper.is_inherited or self._move_count != self._keeper.nodes.members.move_count:
            return 0
        self._keeper.drop(self.id, "was revoked")
        try:
            return 0 if self._keeper.nodes.closed.is_set() else revoke(self._keeper.nodes, self.id, timeout)
        except NotFound:
            return 0

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        with contextlib.suppress(Unavailable, OutcomeUnknown):
            self.revoke(timeout=min(self.ttl, self._keeper.nodes.timeout))


class _Stream:
    def __init__(self) -> None:
        self.requests: queue.SimpleQueue[m.KeepAliveRequest | None] = queue.SimpleQueue()
        self.sent: deque[float] = deque()
        self.call: Any = None

    def close(self) -> None:
        if self.call:
            self.call.cancel()
        self.requests.put(None)


class Keeper:
    """Renews all leases of a client over one stream. It has threads only while there are leases.

    When an answer is late, it asks the next node too. The first stream stays open until either answers, since it may be merely slow."""

    def __init__(self, nodes: Nodes) -> None:
        self.nodes = nodes
        # Guards the client's leases and locks. It is never held while a call waits.
        self.mutex = threading.RLock()
        self.changed = threading.Condition(self.mutex)
        self.leases: dict[int, Lease] = {}
        self._streams: dict[Node, _Stream] = {}
        self._late: set[Node] = set()
        self._is_running = self._is_closed = False
        self._wakes = math.inf
        self._process = os.getpid()
        nodes.members.on_move.append(weakref.WeakMethod(self._leave_behind))

    @property
    def is_inherited(self) -> bool:
        """This is a forked child. It has none of the threads, and must leave its parent's leases and locks alone."""
        return os.getpid() != self._process

    def check_process(self) -> None:
        if self.is_inherited:
            raise RuntimeError("Leases and locks need a client that was created in this process. Create one after the fork.")

    def grant(self, ttl: float, timeout: float | None) -> Lease:
        self.check_process()
        deadline = now() + self.nodes.seconds(timeout)
        while True:
            requested, move_count = now(), self.nodes.members.move_count
            lease = Lease(self, grant(self.nodes, ttl, max(0.0, deadline - requested)), requested, move_count)
            # A failover may have used up most of its time. Then it is left to expire, with nothing attached.
            if lease.remaining > ttl / 3 and self._keep(lease):
                return lease
            if now() >= deadline:
                raise Unavailable("No lease was granted in time.")

    def _keep(self, lease: Lease) -> bool:
        with self.changed:
            if self._is_closed:
                raise ValueError("The client is closed.")
            if lease._move_count != self.nodes.members.move_count:
                return False
            self.leases[lease.id] = lease
            self._schedule(lease, lease._due)
            if not self._is_running:
                threading.Thread(target=self._run, name="rustfs-leases", daemon=True).start()
                self._is_running = True
        return True

    def _leave_behind(self) -> None:
        """Even if the new cluster has a lease, it may lack the objects that were attached to it."""
        with self.changed:
            for number in list(self.leases):
                self.drop(number, _LEFT_BEHIND)

    def drop(self, number: int, reason: str) -> None:
        """Stops renewing a lease, and reports it as lost."""
        with self.changed:
            if lease := self.leases.pop(number, None):
                lease._reason = reason
                lease._ended.set()
                for condition in lease._conditions:
                    condition.notify_all()
            if not self.leases:
                self.changed.notify()

    def close(self) -> None:
        if self.is_inherited:
            return
        with self.changed:
            self._is_closed = True
            numbers = list(self.leases)
            for number in numbers:
                self.drop(number, "ended when its client was closed")
        # What cannot be revoked in this time expires.
        deadline = now() + self.nodes.failover_timeout
        rest = iter(numbers)

        def revoke_rest() -> None:
            for number in rest:
                if seconds := until(deadline):
                    with contextlib.suppress(MetadataError, ValueError):
                        revoke(self.nodes, number, seconds)

        threads = []
        # No thread can start while the interpreter exits.
        with contextlib.suppress(RuntimeError):
            for _ in range(min(len(numbers) // 8, 16)):
                (thread := threading.Thread(target=revoke_rest, name="rustfs-close", daemon=True)).start()
                threads.append(thread)
        revoke_rest()
        for thread in threads:
            thread.join()

    def _schedule(self, lease: Lease, due: float) -> None:
        lease._due = due
        if due < self._wakes:
            self.changed.notify()

    def _run(self) -> None:
        with self.changed:
            while self.leases:
                self._renew()
                self._wakes = min((min(lease._due, lease._expires) for lease in self.leases.values()), default=0)
                self.changed.wait(max(0.0, self._wakes - now()))
            self._close_streams(keeping=None)
            self._is_running = False

    def _renew(self) -> None:
        time = now()
        due: list[Lease] = []
        for lease in list(self.leases.values()):
            if lease._expires <= time:
                self.drop(lease.id, lease._reason)
            # Those that are nearly due come along, so that many leases need few messages.
            elif lease._due <= time + (0 if lease._awaited else lease.ttl / 12):
                due.append(lease)
        if not due:
            return
        node = self.nodes.members.current
        if late := next((lease._awaited for lease in due if lease._awaited), None):
            self._late.add(late)
            node = self.nodes.members.after(late)
        if (stream := self._streams.get(node)) is None:
            stream = self._streams[node] = _Stream()
            threading.Thread(target=self._receive, args=(node, stream), name="rustfs-keep-alive", daemon=True).start()
        for lease in due:
            lease._awaited, lease._due = node, time + lease._patience
        for start in range(0, len(due), _BATCH_COUNT_MAX):
            stream.sent.append(time)
            stream.requests.put(m.KeepAliveRequest(leases=[lease.id for lease in due[start : start + _BATCH_COUNT_MAX]]))

    def _receive(self, node: Node, stream: _Stream) -> None:
        cause = "the node ended the stream"
        keys = self.nodes.keys.headers
        try:
            self.nodes.keys.refresh(now() + self.nodes.failover_timeout)
            call = node.keep_alive(iter(stream.requests.get, None))
            with self.changed:
                if self._streams.get(node) is not stream:
                    call.cancel()
                    return
                stream.call = call
            for answer in Answers[m.KeepAliveResponse](node, stream.call):
                self.nodes.keys.refresh(deadline=0)
                self.nodes.members.note_answer()
                with self.changed:
                    self._note(answer, stream.sent.popleft())
                    # Other calls move only to a node that has answered. During an election, all nodes are late.
                    while self._late:
                        self.nodes.members.leave(self._late.pop(), to=node)
                    if node is self.nodes.members.current:
                        # An idle stream causes pings, and a proxy built on gRPC ends the connection after a few.
                        soon = now() + self.nodes.failover_timeout
                        self._close_streams(keeping=node if any(lease._due < soon for lease in self.leases.values()) else None)
        except (MetadataError, ValueError) as error:
            cause = str(error)
            if isinstance(error, Unavailable):
                self.nodes.members.note_failure(node, error)
            if isinstance(error, Unauthenticated):
                with contextlib.suppress(Unavailable):
                    self.nodes.keys.replace(keys, deadline=0)
        stream.close()
        with self.changed:
            if self._streams.get(node) is stream:
                del self._streams[node]
            for lease in self.leases.values():
                if lease._awaited is node:
                    lease._reason = f"could not be renewed in time (last error: {cause})"
                    self._schedule(lease, min(lease._due, now() + lease._patience / 5))

    def _note(self, answer: m.KeepAliveResponse, sent: float) -> None:
        for result in answer.results:
            if not result.ttl_ms:
                self.drop(result.lease, "has expired or was revoked")
            elif (lease := self.leases.get(result.lease)) and not lease.is_lost:
                lease._expires = max(lease._expires, sent + result.ttl_ms / 1000 * _TRUSTED_SHARE)
                lease._awaited = None
                self._schedule(lease, sent + result.ttl_ms / 1000 / 3)

    def _close_streams(self, keeping: Node | None) -> None:
        for node in list(self._streams):
            if node is not keeping:
                self._streams.pop(node).close()
