"""A client's copy of the contenders for one lock."""

from __future__ import annotations

import os
import re
import threading
from collections.abc import Callable, Iterable

from ._clock import now
from ._generated import metadata_pb2 as m
from ._nodes import Nodes
from .lease import Lease
from .streams import Listing
from .types import ListedObject

PAUSE_SECONDS = 0.1
PROGRESS_MILLISECONDS = 500


def order(position: m.Position) -> tuple[int, int]:
    return position.index, position.offset


def is_contender(listed: ListedObject, prefix: str) -> bool:
    """An object without a lease, such as a copy of an entry, has no holder. It may be someone's data, so it is left alone."""
    return bool(listed.lease) and _has_entry_name(listed.key, prefix)


def _has_entry_name(key: str, prefix: str) -> bool:
    return re.fullmatch("[0-9a-f]{32}", key[len(prefix) :]) is not None


def _is_removal(change: m.Change) -> bool:
    is_unversioned = change.version_id in ("", "null")
    return bool(change.kind == m.Change.DELETE_MARKER_CREATED or (change.kind == m.Change.OBJECT_DELETED and is_unversioned))


class Queue:
    """The contenders as of one position. Listings and watches on any threads may feed it, since it skips what it already has."""

    def __init__(
        self, nodes: Nodes, changed: threading.Condition, bucket: str, prefix: str, on_listed: Callable[[Queue, ListedObject], None]
    ) -> None:
        self._on_listed = on_listed
        self.nodes, self.changed, self.bucket, self.prefix = nodes, changed, bucket, prefix
        # By it the server recognizes this client's entries, and collects the changes that cannot give one of them its turn.
        self.own_prefix = prefix + os.urandom(8).hex()
        self.revisions: dict[str, int] = {}
        # Changes do not say whether an object has a lease. These revisions were listed with one.
        self.leased: set[int] = set()
        self.position = m.Position()
        self.needs_listing = True
        # The keys of the entries in use, those whose put has returned, and those that the copy must have unless they are gone.
        self.users: set[str] = set()
        self.written: set[str] = set()
        self.seen: set[str] = set()
        # Counts the events after which a waiter must ask whether its entry still exists.
        self.epoch = 0
        self.failure: Exception | None = None
        self.leases: dict[float, Lease] = {}
        self.waiter_count, self.used = 0, now()
        self.has_own_watch = False

    def list(self, deadline: float) -> None:
        with self.changed:
            written = set(self.written)
        request = m.ListObjectsRequest(bucket=self.bucket, prefix=self.prefix, delimiter="/")
        listing = Listing(self.nodes, request, None, deadline)
        objects = list(listing)
        found = [each for each in objects if is_contender(each, self.prefix)]
        position = listing.position._message()
        with self.changed:
            if position.history != self.position.history or order(position) >= order(self.position):
                self.revisions = {each.key: each.revision for each in found}
                self.position, self.needs_listing = position, False
            for each in objects:
                if not each.lease and self.revisions.get(each.key) == each.revision:
                    del self.revisions[each.key]
            self.leased = {each.revision for each in found}
            for each in found:
                self._on_listed(self, each)
            self.seen |= self.users & (written | self.revisions.keys())
            self.changed.notify_all()

    def apply(self, changes: Iterable[m.Change], start: m.Position, end: m.Position) -> bool:
        """Applies all changes between two positions at once, or none if only a listing can tell what they mean."""
        with self.changed:
            known = order(self.position)
            news = [each for each in changes if order(each.position) > known and _has_entry_name(each.key, self.prefix)]
            has_gap = end.history != self.position.history or order(start) > known
            if has_gap or not all(each.kind == m.Change.OBJECT_CREATED or _is_removal(each) for each in news):
                self.needs_listing = True
                return False
            for change in news:
                if change.kind == m.Change.OBJECT_CREATED:
                    self.revisions[change.key] = change.revision
                    self.seen |= self.users & {change.key}
                else:
                    self.revisions.pop(change.key, None)
                    # The next in line may have ended at the same time, which only the next message would say.
                    self.epoch += change.lease_ended
            if order(end) > known:
                self.position = end
            if news:
                self.changed.notify_all()
            return True

    def fail(self, error: Exception) -> None:
        with self.changed:
            self.failure = error
            self.changed.notify_all()
