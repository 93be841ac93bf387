"""A client's copy of who is waiting for each lock, kept current by one watch per name.

The copy, its thread and its leases belong to the client and end soon after their last use, so a `Lock` that is not held owns nothing."""

from __future__ import annotations

import contextlib
import os
import re
import threading

from ._generated import metadata_pb2 as m
from ._nodes import RETRY_SECONDS_MAX, Answers, Nodes, now
from .errors import (
    MetadataError,
    NotFound,
    OutcomeUnknown,
    PositionLost,
    PreconditionFailed,
    Unavailable,
)
from .lease import Keeper, Lease
from .streams import Listing
from .transaction import delete_request, put_request

# An unused queue stays open this long for the next acquisition. The count bounds the threads of a program that uses many names.
_IDLE_SECONDS, _IDLE_COUNT_MAX = 5.0, 16
_PROGRESS_MILLISECONDS = 500
# Changes wake a waiter at once. This is how often it also looks at its lease.
POLL_SECONDS = 0.1


class Queues:
    """All queues of a client."""

    def __init__(self, nodes: Nodes, keeper: Keeper) -> None:
        self.nodes, self.keeper = nodes, keeper
        # Guards this and all queues. It is never held during a call.
        self.mutex = threading.RLock()
        self.open: dict[tuple[str, str], Queue] = {}
        self.entries: dict[str, Entry] = {}

    def join(self, bucket: str, prefix: str) -> Entry:
        with self.mutex:
            if (queue := self.open.get((bucket, prefix))) is None:
                idle = sorted((each for each in self.open.values() if not each.users), key=lambda each: each.used)
                for each in idle[:-_IDLE_COUNT_MAX]:
                    each.close()
                queue = self.open[bucket, prefix] = Queue(self, bucket, prefix)
            entry = Entry(queue)
            self.entries[entry.key] = entry
            queue.users += 1
            return entry


class Queue:
    """The contenders for one name."""

    def __init__(self, queues: Queues, bucket: str, prefix: str) -> None:
        self.queues, self.nodes, self.bucket, self.prefix = queues, queues.nodes, bucket, prefix
        # By it the server recognizes this client's entries, and collects the changes that cannot give one of them its turn.
        self.own_prefix = prefix + os.urandom(8).hex()
        self.changed = threading.Condition(queues.mutex)
        self.revisions: dict[str, int] = {}
        # Counts the events after which a waiter must ask whether its entry still exists. 0 until the first listing.
        self.epoch = 0
        self.failure: Exception | None = None
        self.users, self.used = 0, now()
        self._leases: dict[float, Lease] = {}
        self._watch: Answers[m.WatchResponse] | None = None
        self._is_closed = False
        threading.Thread(target=self._run, name="rustfs-lock", daemon=True).start()

    def lease(self, ttl: float, timeout: float) -> Lease:
        if (lease := self._leases.get(ttl)) and not lease.is_lost:
            return lease
        granted = self.queues.keeper.grant(ttl, timeout)
        with self.changed:
            if (lease := self._leases.get(ttl)) is None or lease.is_lost:
                self._leases[ttl] = granted
                return granted
        self._revoke(granted)
        return lease

    def close(self) -> None:
        with self.changed:
            if not self._is_closed:
                self._is_closed = True
                del self.queues.open[self.bucket, self.prefix]
            if self._watch:
                self._watch.cancel()
            self.changed.notify_all()

    def remove(self, key: str, timeout: float | None) -> bool:
        """Returns whether the entry existed. Keys are never reused, so a late delete cannot hit a later acquisition."""
        try:
            request = delete_request(self.bucket, key, "", "*")
            return bool(self.nodes.unary("DeleteObject", request, m.DeleteObjectResponse, timeout).revision)
        except (NotFound, PreconditionFailed):
            return False

    def remove_later(self, key: str, lease: Lease, may_appear: bool) -> None:
        """Keeps trying for as long as the lease lives. `may_appear`: the entry's put may still be on its way."""
        settled = now() + (RETRY_SECONDS_MAX if may_appear else 0)

        def run() -> None:
            while True:
                with contextlib.suppress(MetadataError, ValueError):
                    if self.remove(key, None) or now() >= settled:
                        return
                if lease.wait_lost(1):
                    return

        threading.Thread(target=run, name="rustfs-lock-cleanup", daemon=True).start()

    def _revoke(self, lease: Lease) -> None:
        # gRPC raises ValueError once the client is closed.
        with contextlib.suppress(MetadataError, ValueError):
            lease.revoke()

    def _is_wanted(self) -> bool:
        with self.changed:
            if not self.users and now() - self.used >= _IDLE_SECONDS:
                self.close()
            return not self._is_closed

    def _run(self) -> None:
        try:
            while self._is_wanted():
                try:
                    self._follow(self._list())
                except (Unavailable, PositionLost):
                    self.nodes.closed.wait(POLL_SECONDS)
        except (MetadataError, ValueError) as error:
            self.failure = error
        finally:
            with self.changed:
                self.close()
                # A holder keeps its entry until it releases the lock, even if the watch has failed.
                while self.users and not self.nodes.closed.is_set():
                    self.changed.wait(POLL_SECONDS)
            for lease in self._leases.values():
                self._revoke(lease)

    def _list(self) -> m.Position:
        listing = Listing(self.nodes, m.ListObjectsRequest(bucket=self.bucket, prefix=self.prefix, delimiter="/"))
        found = [each for each in listing if is_contender(each.key, self.prefix)]
        with self.changed:
            self.revisions = {}
            for each in found:
                self._add(each.key, each.revision)
                # A restore can bring back an entry that was released, with a lease that this client still renews.
                lease = self.queues.keeper.leases.get(each.lease)
                if lease and each.key not in self.queues.entries:
                    self.remove_later(each.key, lease, may_appear=False)
            self.epoch += 1
            self.changed.notify_all()
        return listing.position._message()

    def _add(self, key: str, revision: int) -> None:
        self.revisions[key] = revision
        if entry := self.queues.entries.get(key):
            entry.is_seen = True

    def _follow(self, position: m.Position) -> None:
        """Returns when it is time to list again, or to stop."""
        request = m.WatchRequest(
            buckets=[self.bucket], prefixes=[self.prefix], after=position, progress_interval_ms=_PROGRESS_MILLISECONDS,
            contender_prefix=self.own_prefix)
        watch = self._watch = self.nodes.stream("Watch", request, m.WatchResponse)
        try:
            for answer in watch:
                # A node that other calls have left may be cut off from its cluster, and have nothing to report.
                if not (self._apply(answer) and self._is_wanted() and watch.node is self.nodes.current):
                    return
        except Unavailable:
            if not self._is_closed:
                self.nodes.leave(watch.node)
                raise
        finally:
            watch.cancel()

    def _apply(self, answer: m.WatchResponse) -> bool:
        """Applies all changes at once, or none if only a listing can tell what they mean."""
        changes = [each for each in answer.changes if is_contender(each.key, self.prefix)]
        if not all(each.kind == m.Change.OBJECT_CREATED or _is_removal(each) for each in changes):
            return False
        with self.changed:
            for change in changes:
                if change.kind == m.Change.OBJECT_CREATED:
                    self._add(change.key, change.revision)
                else:
                    self.revisions.pop(change.key, None)
                    # The next in line may have ended at the same time, which only the next message would say.
                    self.epoch += change.lease_ended
            self.changed.notify_all()
        return True


def is_contender(key: str, prefix: str) -> bool:
    return re.fullmatch("[0-9a-f]{32}", key[len(prefix) :]) is not None


def _is_removal(change: m.Change) -> bool:
    is_unversioned = change.version_id in ("", "null")
    return bool(change.kind == m.Change.DELETE_MARKER_CREATED or (change.kind == m.Change.OBJECT_DELETED and is_unversioned))


class Entry:
    """One place in a queue."""

    def __init__(self, queue: Queue) -> None:
        self.queue = queue
        self.key = queue.own_prefix + os.urandom(8).hex()
        self.revision = 0
        self.is_seen = False
        self._is_gone = False
        self._epoch = 0
        # Set if the entry may have been written.
        self._lease: Lease | None = None

    @property
    def is_lost(self) -> bool:
        with self.queue.changed:
            self._is_gone |= self.is_seen and self.queue.revisions.get(self.key) != self.revision
            return self._is_gone or self._lease is None or self._lease.is_lost or self.queue.failure is not None

    def put(self, value: bytes, lease: Lease, timeout: float) -> None:
        """The entry is lost afterwards if the lease had ended."""
        queue = self.queue
        request = put_request(queue.bucket, self.key, value, None, True, (), lease=lease)
        self._epoch, self._lease = queue.epoch, lease
        try:
            self.revision = queue.nodes.unary("PutObject", request, m.PutObjectResponse, timeout).revision
        except MetadataError as error:
            if not isinstance(error, OutcomeUnknown):
                self._lease = None
            if error.code != "NoSuchLease":
                raise
            queue.queues.keeper.drop(lease.id, "has expired or was revoked")

    def wait(self, deadline: float, timeout: float) -> bool:
        """Returns True when the entry is first, and False when it is lost or `deadline` has passed with others ahead."""
        queue, began = self.queue, now()
        while True:
            with queue.changed:
                if queue.failure:
                    raise queue.failure
                if self.is_lost:
                    return False
                # Changes arrive in order, so a copy that has this entry also has all that are ahead of it.
                is_first = self.is_seen and min(queue.revisions.values()) == self.revision
                is_behind, epoch = self.is_seen and not is_first, queue.epoch
                if is_first and epoch == self._epoch:
                    return True
                if is_behind and now() >= deadline:
                    return False
                if not self.is_seen and now() - began >= timeout:
                    raise Unavailable(f"No node reported the changes under {queue.prefix} in time.")
                if is_behind or epoch == self._epoch:
                    queue.changed.wait(min(POLL_SECONDS, deadline - now()) if is_behind else POLL_SECONDS)
                    continue
            self._is_gone = self._stored_revision(timeout) != self.revision
            self._epoch = epoch

    def _stored_revision(self, timeout: float) -> int:
        request = m.GetObjectRequest(bucket=self.queue.bucket, key=self.key, without_body=True)
        try:
            return self.queue.nodes.unary("GetObject", request, m.GetObjectResponse, timeout, is_read=True).object.revision
        except NotFound:
            return 0

    def leave(self, timeout: float) -> bool:
        """Deletes the entry, in the background if it cannot be done now. Returns False if it had been lost."""
        queue, was_lost = self.queue, self.is_lost
        self._is_gone = True
        existed: bool | None = None
        try:
            if self._lease:
                with contextlib.suppress(MetadataError, ValueError):
                    existed = queue.remove(self.key, timeout)
        finally:
            if self._lease and (existed is None or not (existed or self.revision)):
                queue.remove_later(self.key, self._lease, may_appear=not self.revision)
            with queue.changed:
                del queue.queues.entries[self.key]
                queue.users, queue.used = queue.users - 1, now()
        return not was_lost and existed is not False
