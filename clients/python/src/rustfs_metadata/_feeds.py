"""The watches that keep the copies of queues current."""

from __future__ import annotations

import threading
from collections import defaultdict
from collections.abc import Callable

from ._clock import now
from ._generated import metadata_pb2 as m
from ._nodes import Nodes
from ._queue import PAUSE_SECONDS, PROGRESS_MILLISECONDS, Queue, order
from .errors import MetadataError, PositionLost, Unauthenticated, Unavailable

_PREFIX_COUNT_MAX = 100
_ROUND_SECONDS = PROGRESS_MILLISECONDS / 1000


class _Feed:
    """One watch for some queues of a bucket."""

    def __init__(self, nodes: Nodes, queues: list[Queue], contender_prefix: str = "") -> None:
        self._nodes, self.queues, self.read_at = nodes, queues, now()
        self.position = min((queue.position for queue in queues), key=order)
        request = m.WatchRequest(
            buckets=[queues[0].bucket], prefixes=[queue.prefix for queue in queues], after=self.position,
            progress_interval_ms=PROGRESS_MILLISECONDS, contender_prefix=contender_prefix)
        try:
            self._answers = nodes.stream("Watch", request, m.WatchResponse)
        except PositionLost:
            for queue in queues:
                queue.needs_listing = True
            raise

    def read(self) -> bool:
        """Waits for one message. Returns False if the watch must be opened again, which also shows whether an error lasts."""
        try:
            answer = self._answers.read()
        except MetadataError as error:
            if isinstance(error, Unavailable):
                self._nodes.members.leave(self._answers.node)
            elif not isinstance(error, Unauthenticated):
                for queue in self.queues:
                    queue.needs_listing = True
            return False
        if answer is None:
            return False
        changes = defaultdict(list)
        for change in answer.changes:
            changes[change.key[: change.key.rfind("/") + 1]].append(change)
        applied = [queue.apply(changes.get(queue.prefix, ()), self.position, answer.position) for queue in self.queues]
        self.position, self.read_at = answer.position, now()
        # A node that other calls have left may be cut off from its cluster, and have nothing to report.
        return all(applied) and self._answers.node is self._nodes.members.current

    def close(self) -> None:
        self._answers.cancel()


def _is_passing(error: Exception, queue: Queue) -> bool:
    if isinstance(error, Unauthenticated):
        # New credentials may arrive before the lease is lost.
        return queue.nodes.keys.can_renew
    return isinstance(error, (Unavailable, PositionLost))


def follow(queue: Queue, is_wanted: Callable[[], bool]) -> None:
    """Runs a watch for one queue, so that a waiter hears of its turn at once."""
    while is_wanted():
        try:
            if queue.needs_listing:
                queue.list(now() + queue.nodes.timeout)
            feed = _Feed(queue.nodes, [queue], queue.own_prefix)
            try:
                while feed.read():
                    if not is_wanted():
                        return
            finally:
                feed.close()
        # gRPC raises ValueError once the client is closed.
        except (MetadataError, ValueError) as error:
            if not _is_passing(error, queue):
                queue.fail(error)
        queue.nodes.closed.wait(PAUSE_SECONDS)


class SharedFeeds:
    """Follows any number of held locks on one thread, to notice within about a second when an entry is deleted.

    gRPC cannot wait for several streams at once. But each watch reports its position twice a second, so it is enough to always read the
    one that is furthest behind."""

    def __init__(self, nodes: Nodes, mutex: threading.RLock, queues: Callable[[], list[Queue]]) -> None:
        self._nodes, self._mutex, self._queues = nodes, mutex, queues
        self._feeds: list[_Feed] = []
        self._is_running = False

    def start(self) -> None:
        with self._mutex:
            if not self._is_running:
                threading.Thread(target=self._run, name="rustfs-held-locks", daemon=True).start()
                self._is_running = True

    def _run(self) -> None:
        while True:
            # It begins with a wait, so a lock that is held briefly needs no watch.
            end = now() + _ROUND_SECONDS
            while self._feeds and now() < end:
                # One that has much to catch up on must not keep the others waiting.
                overdue = [feed for feed in self._feeds if now() - feed.read_at > 4 * _ROUND_SECONDS]
                feed = min(overdue or self._feeds, key=lambda feed: (order(feed.position), feed.read_at))
                if not feed.read():
                    self._close(feed)
            self._nodes.closed.wait(end - now())
            with self._mutex:
                wanted = set() if self._nodes.closed.is_set() else set(self._queues())
                for feed in list(self._feeds):
                    if 2 * len(wanted.intersection(feed.queues)) < len(feed.queues):
                        self._close(feed)
                if not wanted:
                    self._is_running = False
                    return
            self._cover(wanted)

    def _cover(self, wanted: set[Queue]) -> None:
        missing = defaultdict(list)
        for queue in wanted.difference(*(feed.queues for feed in self._feeds)):
            missing[queue.bucket].append(queue)
        for feed in list(self._feeds):
            if (bucket := feed.queues[0].bucket) in missing and len(feed.queues) < _PREFIX_COUNT_MAX:
                missing[bucket].extend(wanted.intersection(feed.queues))
                self._close(feed)
        for queues in missing.values():
            for start in range(0, len(queues), _PREFIX_COUNT_MAX):
                self._open(queues[start : start + _PREFIX_COUNT_MAX])

    def _open(self, queues: list[Queue]) -> None:
        try:
            for queue in queues:
                if queue.needs_listing:
                    queue.list(now() + self._nodes.timeout)
            self._feeds.append(_Feed(self._nodes, queues))
        except (MetadataError, ValueError) as error:
            if _is_passing(error, queues[0]):
                return
            if len(queues) == 1:
                queues[0].fail(error)
            else:
                # Losing the right to one name must not cost the other locks.
                self._open(queues[::2])
                self._open(queues[1::2])

    def _close(self, feed: _Feed) -> None:
        feed.close()
        self._feeds.remove(feed)
