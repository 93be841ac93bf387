"""Locks and elections. Each contender puts an object under the name, with a lease, and the lowest revision wins."""

from __future__ import annotations

import math
import threading
from collections.abc import Generator
from dataclasses import dataclass
from typing import TYPE_CHECKING

from ._clock import now, until
from ._contenders import POLL_SECONDS, Entry, Queues
from ._generated import metadata_pb2 as m
from ._nodes import Nodes
from ._queue import PAUSE_SECONDS, is_contender
from .errors import LockLost, OutcomeUnknown, PositionLost, Unauthenticated, Unavailable
from .lease import Lease, check_ttl
from .streams import Listing, Watch
from .transaction import Transaction
from .types import Position

if TYPE_CHECKING:
    from typing_extensions import Self  # noqa: UP035 (Python 3.10 lacks typing.Self)

# How long after its timeout a waiter may take to leave the queue.
_GRACE_SECONDS = 1.0


class _KeyWait:
    """Gives a provider the client's timeout to replace refused keys, since a secret store may lag behind a rotation."""

    def __init__(self, nodes: Nodes) -> None:
        self._nodes, self._ends = nodes, math.inf

    def reset(self) -> None:
        self._ends = math.inf

    def pause(self) -> bool:
        """Returns whether to try again."""
        self._ends = min(self._ends, now() + self._nodes.timeout)
        return self._nodes.keys.can_renew and now() < self._ends and not self._nodes.closed.wait(PAUSE_SECONDS)


class _Contender:
    def __init__(self, queues: Queues, bucket: str, name: str, ttl: float, lease: Lease | None) -> None:
        check_ttl(ttl)
        if not name or name.endswith("/"):
            raise ValueError("name must not be empty or end with a slash")
        if lease is not None and not (isinstance(lease, Lease) and lease._keeper is queues.keeper):
            raise ValueError("lease must come from lease() of the same client")
        self.bucket, self.name = bucket, name
        self._queues, self._nodes, self._prefix, self._ttl, self._lease = queues, queues.nodes, name + "/", ttl, lease
        self._failover_seconds = min(self._nodes.timeout, 2 * self._nodes.failover_timeout)
        # Threads that share this object take turns, so one that has lost the lock never sees the token of the next.
        self._turn = threading.Lock()
        self._owner: threading.Thread | None = None
        self._entry: Entry | None = None

    @property
    def token(self) -> int:
        """The fencing token, which is greater than that of every earlier holder."""
        return self._acquired().revision

    @property
    def key(self) -> str:
        """The key of the holder's entry."""
        return self._acquired().key

    def guard(self, transaction: Transaction) -> None:
        """Adds a check, so that the transaction raises `PreconditionFailed` unless this is still the holder when it commits."""
        entry = self._acquired()
        transaction.check(self.bucket, entry.key, if_revision=entry.revision)

    def wait_lost(self, timeout: float | None = None) -> bool:
        """Waits until this may no longer be the holder. Returns False if `timeout` passes first."""
        deadline = math.inf if timeout is None else now() + timeout
        if (entry := self._entry) and not self._queues.keeper.is_inherited:
            with entry.queue.changed:
                while not entry.is_lost:
                    if now() >= deadline:
                        return False
                    entry.queue.changed.wait(min(POLL_SECONDS, deadline - now()))
        return True

    def _acquired(self) -> Entry:
        if (entry := self._entry) is None:
            raise RuntimeError(f"{self.name} has not been acquired.")
        return entry

    def _acquire(self, value: bytes, blocking: bool, timeout: float | None) -> bool:
        self._queues.keeper.check_process()
        if not isinstance(blocking, bool):
            raise TypeError("blocking must be True or False; pass seconds as timeout=")
        if timeout is not None and not (blocking and timeout >= 0):
            raise ValueError("timeout must not be negative, or be combined with blocking=False")
        seconds = 0 if not blocking else math.inf if timeout is None else timeout
        if seconds == math.inf and self._owner is threading.current_thread():
            raise RuntimeError(f"This thread has already acquired {self.name}. Release it or resign first, even if it was lost.")
        deadline = now() + seconds
        # Even a caller that does not wait for others gives the cluster the time for a failover.
        limit = max(deadline + _GRACE_SECONDS, now() + self._failover_seconds)
        if not self._turn.acquire(timeout=-1 if seconds == math.inf else seconds):
            return False
        won: Entry | None = None
        try:
            won = self._contend(value, deadline, limit)
            return won is not None
        finally:
            if won:
                self._entry, self._owner = won, threading.current_thread()
            else:
                self._turn.release()

    def _contend(self, value: bytes, deadline: float, limit: float) -> Entry | None:
        """Waits for others until `deadline`, and for the cluster until `limit`. After losing its entry it joins again, at the end."""
        new_keys = _KeyWait(self._nodes)
        while True:
            if self._lease:
                self._lease.check()
            has_won, seconds_to_leave = False, self._failover_seconds
            entry = self._queues.join(self.bucket, self._prefix, limit)
            try:
                entry.put(value, self._lease or self._queues.lease(entry.queue, self._ttl, limit), limit)
                new_keys.reset()
                if has_won := entry.wait(deadline, limit):
                    return entry
                if entry.revision and now() >= deadline:
                    return None
            except (Unavailable, OutcomeUnknown):
                seconds_to_leave = 0
                # A client that has never reached its cluster probably has the wrong endpoints.
                if now() >= deadline or not self._nodes.has_reached_cluster or self._nodes.closed.wait(PAUSE_SECONDS):
                    raise
            except Unauthenticated:
                seconds_to_leave = 0
                if now() >= deadline or not self._nodes.has_reached_cluster or not new_keys.pause():
                    raise
            finally:
                if not has_won:
                    entry.leave(min(seconds_to_leave, until(limit)))

    def _release(self) -> bool | None:
        """Returns whether it was still held, or None if it was not acquired."""
        if self._queues.keeper.is_inherited:
            return None
        with self._queues.mutex:
            if (entry := self._entry) is None:
                return None
            self._entry = self._owner = None
        try:
            return entry.leave(self._failover_seconds)
        finally:
            self._turn.release()


class Lock(_Contender):
    """A fair lock from `Client.lock`. It is not reentrant. A `with` block waits for it without a time limit."""

    def __init__(self, queues: Queues, bucket: str, name: str, ttl: float, lease: Lease | None, value: bytes) -> None:
        super().__init__(queues, bucket, name, ttl, lease)
        self._value = value

    @property
    def is_held(self) -> bool:
        """As far as the client knows. The process can pause right after it asks, so protect writes with `guard` or `token`."""
        return not self.wait_lost(0)

    def acquire(self, blocking: bool = True, timeout: float | None = None) -> bool:
        """Returns False if others are still ahead after `timeout` seconds. Raises `LeaseLost` if a lease that you passed is lost."""
        return self._acquire(self._value, blocking, timeout)

    def release(self) -> None:
        """Raises `LockLost` if the lock had been lost. If no node answers, the release continues in the background."""
        cause = self._entry.queue.failure if self._entry else None
        was_held = self._release()
        if was_held is None:
            raise RuntimeError(f"{self.name} has not been acquired.")
        if not was_held:
            raise LockLost(f"The lock {self.name} was lost before it was released.", code="LockLost") from cause

    def __enter__(self) -> Self:
        self.acquire()
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        if kind is None:
            self.release()
        else:
            self._release()


@dataclass(frozen=True)
class Leader:
    key: str
    token: int
    value: bytes | None
    """None if the caller may not read it."""


class Election(_Contender):
    """An election from `Client.election`. Candidates lead in the order in which they campaigned. A `with` block resigns at its end."""

    @property
    def is_leader(self) -> bool:
        """As `Lock.is_held`."""
        return not self.wait_lost(0)

    def campaign(self, value: bytes = b"", *, blocking: bool = True, timeout: float | None = None) -> bool:
        """Waits to become the leader, as `Lock.acquire` does. Others then see `value`, which has at most 128 KiB."""
        return self._acquire(value, blocking, timeout)

    def resign(self) -> None:
        """Lets the next candidate lead. It does nothing unless a campaign has been won."""
        self._release()

    def leader(self, *, timeout: float | None = None) -> Leader | None:
        """The current leader, by a linearizable read."""
        return self._read(timeout)[0]

    def observe(self) -> Generator[Leader | None, None, None]:
        """Yields the leader now and whenever it changes, or None while there is none. A leader that is already gone is skipped.

        It waits through outages, and ends when the client is closed."""
        told: list[Leader | None] = []
        new_keys = _KeyWait(self._nodes)
        while not self._nodes.closed.is_set():
            try:
                leader, position = self._read()
                new_keys.reset()
                if told != [leader]:
                    told = [leader]
                    yield leader
                request = m.WatchRequest(buckets=[self.bucket], prefixes=[self._prefix], after=position._message())
                with Watch(self._nodes, request) as watch:
                    for change in watch:
                        if leader is None or change.key == leader.key:
                            break
            except (Unavailable, PositionLost):
                self._nodes.closed.wait(PAUSE_SECONDS)
            except Unauthenticated:
                if not (told and new_keys.pause()) and not self._nodes.closed.is_set():
                    raise
            except ValueError:
                if not self._nodes.closed.is_set():
                    raise

    def _read(self, timeout: float | None = None) -> tuple[Leader | None, Position]:
        request = m.ListObjectsRequest(bucket=self.bucket, prefix=self._prefix, delimiter="/", with_bodies=True)
        listing = Listing(self._nodes, request, timeout, now() + self._nodes.seconds(timeout))
        first = min((each for each in listing if is_contender(each, self._prefix)), key=lambda each: each.revision, default=None)
        if first is None:
            return None, listing.position
        return Leader(first.key, first.revision, first.body if isinstance(first.body, bytes) else None), listing.position

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.resign()
