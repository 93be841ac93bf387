"""A client's entries in the queues of locks.

Copies, watches and leases belong to the client and end soon after their last use, so a `Lock` that is not held owns nothing."""

from __future__ import annotations

import contextlib
import os
import threading
from collections import deque
from collections.abc import Callable

from ._clock import now, until
from ._feeds import SharedFeeds, follow
from ._generated import metadata_pb2 as m
from ._nodes import RETRY_SECONDS_MAX, Nodes
from ._queue import PAUSE_SECONDS, Queue
from .errors import (
    MetadataError,
    NotFound,
    OutcomeUnknown,
    PreconditionFailed,
    Unavailable,
)
from .lease import Keeper, Lease
from .transaction import delete_request, put_request
from .types import ListedObject

# A queue keeps its lease and its own watch this long for the next acquisition. The count bounds a program that uses many names.
_IDLE_SECONDS, _IDLE_COUNT_MAX = 5.0, 16
_SPENT_COUNT_MAX = 100
# Changes and lost leases wake a waiter at once. After this long it also looks for what they cannot tell it.
POLL_SECONDS = 1.0


class Queues:
    """All queues of a client."""

    def __init__(self, nodes: Nodes, keeper: Keeper) -> None:
        self.nodes, self.keeper, self.mutex = nodes, keeper, keeper.mutex
        self._open: dict[tuple[str, str], Queue] = {}
        # Of all entries in use. A name can have two queues, when one has failed or was just closed.
        self._keys: set[str] = set()
        self._idle: list[Queue] = []
        self._watch_count = 0
        self.shared = SharedFeeds(nodes, self.mutex, self._held)
        # For the thread that tidies up: leases to revoke, and removals that return whether they are finished.
        self._spent: deque[Lease] = deque()
        self._removals: dict[str, Callable[[], bool]] = {}
        self._is_tidying = False

    def seconds(self, limit: float) -> float:
        return min(self.nodes.timeout, until(limit))

    def join(self, bucket: str, prefix: str, limit: float) -> Entry:
        if len(self._spent) > _SPENT_COUNT_MAX:
            self._revoke_one(self.seconds(limit) / 2)
        with self.mutex:
            queue = self._open.get((bucket, prefix))
            if queue is None or queue.failure:
                queue = Queue(self.nodes, threading.Condition(self.mutex), bucket, prefix, self._remove_if_revived)
                self._open[bucket, prefix] = queue
            elif not queue.needs_listing and self._watch_count < _IDLE_COUNT_MAX:
                self.watch(queue)  # A name that is used again and again then needs no listings.
            if queue in self._idle:
                self._idle.remove(queue)
            entry = Entry(self, queue)
            queue.users.add(entry.key)
            self._keys.add(entry.key)
            queue.used = now()
            return entry

    def part(self, queue: Queue, key: str) -> None:
        with self.mutex:
            for keys in (self._keys, queue.users, queue.written, queue.seen):
                keys.discard(key)
            queue.used = now()
            queue.changed.notify_all()
            if not queue.users:
                self._idle.append(queue)
                self._close_idle()
                self._start_tidying()

    def lease(self, queue: Queue, ttl: float, limit: float) -> Lease:
        if (lease := queue.leases.get(ttl)) and not lease.is_lost:
            return lease
        granted = self.keeper.grant(ttl, self.seconds(limit))
        with self.mutex:
            if (lease := queue.leases.get(ttl)) is None or lease.is_lost:
                queue.leases[ttl] = granted
                return granted
            self._spent.append(granted)
            self._start_tidying()
            return lease

    def watch(self, queue: Queue) -> None:
        """Gives the queue a watch and a thread of its own. The caller holds the mutex."""

        def is_wanted() -> bool:
            with self.mutex:
                is_recent = now() - queue.used < _IDLE_SECONDS and self._watch_count <= _IDLE_COUNT_MAX
                if (queue.waiter_count or is_recent) and not queue.failure:
                    return True
                queue.has_own_watch = False
                self._watch_count -= 1
                if queue.users:
                    self.shared.start()
                return False

        if not queue.has_own_watch:
            threading.Thread(target=follow, args=(queue, is_wanted), name="rustfs-lock", daemon=True).start()
            queue.has_own_watch = True
            self._watch_count += 1

    def _held(self) -> list[Queue]:
        return [queue for queue in self._open.values() if queue.seen and not (queue.has_own_watch or queue.failure)]

    def remove(self, queue: Queue, key: str, timeout: float | None) -> bool:
        """Returns whether the entry existed. Keys are never reused, so a late delete cannot hit a later acquisition."""
        try:
            request = delete_request(queue.bucket, key, "", "*")
            return bool(self.nodes.unary("DeleteObject", request, m.DeleteObjectResponse, timeout).revision)
        except (NotFound, PreconditionFailed):
            return False

    def remove_later(self, queue: Queue, key: str, lease: Lease, may_appear: bool) -> None:
        """Keeps trying through outages, and else while the lease lives. `may_appear`: the entry's put may still be on its way."""
        settled = now() + (RETRY_SECONDS_MAX if may_appear else 0)

        def attempt() -> bool:
            try:
                return self.remove(queue, key, None) or now() >= settled or lease.is_lost
            except (MetadataError, ValueError) as error:
                return lease.is_lost and not isinstance(error, (Unavailable, OutcomeUnknown))

        with self.mutex:
            self._removals.setdefault(key, attempt)
            self._start_tidying()

    def _remove_if_revived(self, queue: Queue, listed: ListedObject) -> None:
        """A restore can bring back an entry that was released, with a lease that this client still renews."""
        if (lease := self.keeper.leases.get(listed.lease)) and listed.key not in self._keys:
            self.remove_later(queue, listed.key, lease, may_appear=False)

    def _close_idle(self) -> None:
        while self._idle and (len(self._idle) > _IDLE_COUNT_MAX or now() - self._idle[0].used >= _IDLE_SECONDS):
            queue = self._idle.pop(0)
            if self._open.get((queue.bucket, queue.prefix)) is queue:
                del self._open[queue.bucket, queue.prefix]
            self._spent.extend(queue.leases.values())

    def _start_tidying(self) -> None:
        if not self._is_tidying:
            # No thread can start while the interpreter exits, and a release must still work then.
            with contextlib.suppress(RuntimeError):
                threading.Thread(target=self._tidy, name="rustfs-lock-cleanup", daemon=True).start()
                self._is_tidying = True

    def _tidy(self) -> None:
        while not self.nodes.closed.is_set():
            with self.mutex:
                self._close_idle()
                if not (self._idle or self._spent or self._removals):
                    self._is_tidying = False
                    return
                removals = list(self._removals.items())
            for key, attempt in removals:
                if attempt():
                    with self.mutex:
                        del self._removals[key]
            for _ in range(min(len(self._spent), _SPENT_COUNT_MAX)):
                self._revoke_one(None)
            self.nodes.closed.wait(PAUSE_SECONDS if self._spent else POLL_SECONDS / 2)

    def _revoke_one(self, timeout: float | None) -> None:
        # gRPC raises ValueError once the client is closed.
        with contextlib.suppress(IndexError, MetadataError, ValueError):
            self._spent.popleft().revoke(timeout=timeout)


class Entry:
    """One place in a queue."""

    def __init__(self, queues: Queues, queue: Queue) -> None:
        self._queues, self.queue = queues, queue
        self.key = queue.own_prefix + os.urandom(8).hex()
        self.revision = 0
        self._is_gone = False
        self._epoch = 0
        # Set if the entry may have been written.
        self._lease: Lease | None = None

    @property
    def is_lost(self) -> bool:
        with self.queue.changed:
            self._is_gone |= self.key in self.queue.seen and self.queue.revisions.get(self.key) != self.revision
            return self._is_gone or self._lease is None or self._lease.is_lost or self.queue.failure is not None

    def put(self, value: bytes, lease: Lease, limit: float) -> None:
        """The entry is lost afterwards if the lease had ended."""
        queue = self.queue
        request = put_request(queue.bucket, self.key, value, None, True, (), lease=lease)
        self._epoch, self._lease = queue.epoch, lease
        try:
            self.revision = queue.nodes.unary("PutObject", request, m.PutObjectResponse, self._queues.seconds(limit)).revision
        except MetadataError as error:
            if not isinstance(error, OutcomeUnknown):
                self._lease = None
            if error.code != "NoSuchLease":
                raise
            self._queues.keeper.drop(lease.id, "has expired or was revoked")
        with queue.changed:
            queue.written.add(self.key)
            lease._conditions.add(queue.changed)

    def wait(self, deadline: float, limit: float) -> bool:
        """Returns True when the entry is first, and False when it is lost or `deadline` has passed with others ahead."""
        queue = self.queue
        with queue.changed:
            queue.waiter_count += 1
        try:
            while (has_won := self._wait_by_copy(deadline)) is None:
                epoch = queue.epoch
                try:
                    queue.list(limit)
                    self._epoch = epoch
                except Unavailable:
                    if now() >= deadline:
                        raise
                    queue.nodes.closed.wait(PAUSE_SECONDS)
            return has_won
        finally:
            with queue.changed:
                queue.waiter_count -= 1

    def _wait_by_copy(self, deadline: float) -> bool | None:
        """Returns None if it takes a listing to decide."""
        queue, first, since = self.queue, 0, now()
        with queue.changed:
            while not self.is_lost:
                if self.key not in queue.seen:
                    if not queue.has_own_watch or now() - since >= POLL_SECONDS / 2:
                        return None
                    queue.changed.wait(POLL_SECONDS / 2)
                    continue
                # Changes arrive in order, so a copy that has this entry also has all that are ahead of it.
                if (lowest := min(queue.revisions.values())) == self.revision:
                    if not queue.has_own_watch:
                        self._queues.shared.start()
                    return True if queue.epoch == self._epoch else None
                if lowest != first:
                    first, since = lowest, now()
                if first not in queue.leased and now() >= min(deadline, since + POLL_SECONDS):
                    return None
                if now() >= deadline:
                    return False
                self._queues.watch(queue)
                queue.changed.wait(min(POLL_SECONDS, until(deadline)))
            if queue.failure:
                raise queue.failure
            return False

    def leave(self, timeout: float) -> bool:
        """Deletes the entry, in the background if it cannot be done now. Returns False if it had been lost."""
        was_lost = self.is_lost
        self._is_gone = True
        existed: bool | None = None
        try:
            if self._lease and timeout:
                with contextlib.suppress(MetadataError, ValueError):
                    existed = self._queues.remove(self.queue, self.key, timeout)
        finally:
            if self._lease and (existed is None or not (existed or self.revision)):
                self._queues.remove_later(self.queue, self.key, self._lease, may_appear=not self.revision)
            self._queues.part(self.queue, self.key)
        return not was_lost and existed is not False
