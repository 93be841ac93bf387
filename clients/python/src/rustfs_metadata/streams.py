"""Calls with many answers: listings, bodies, changes. Each can be closed, and is closed at the end of a `with` block."""

from __future__ import annotations

import math
from abc import abstractmethod
from collections import deque
from collections.abc import Iterator
from types import TracebackType
from typing import Any, Generic, TypeVar

from google.protobuf.message import Message

from ._clock import now, until
from ._generated import metadata_pb2 as m
from ._nodes import Nodes, strong_level, unreported_level
from .errors import MetadataError, PermissionDenied, Unauthenticated, Unavailable
from .types import Change, ListedObject, ListedVersion, ObjectInfo, Position, body_of, time_of

Item = TypeVar("Item")
Answer = TypeVar("Answer", bound=Message)
Page = TypeVar("Page", bound=m.ListObjectsResponse | m.ListObjectVersionsResponse)
Self = TypeVar("Self", bound="_Stream[Any, Any]")


class _Stream(Iterator[Item], Generic[Item, Answer]):
    """One thread iterates. `close` may come from another, and ends the iteration."""

    def __init__(
        self, nodes: Nodes, name: str, request: Message, answer: type[Answer], timeout: float | None, deadline: float = math.inf
    ) -> None:
        """`timeout` limits each wait for the cluster, and `deadline` all of them."""
        self._nodes, self._name, self._answer = nodes, name, answer
        self._timeout, self._deadline, self._strong_level = nodes.seconds(timeout), deadline, strong_level(request)
        self._unreported_level = unreported_level(request)
        self._is_closed = False
        self._answers = nodes.stream(name, request, answer, until(self._next_deadline()))

    def _next_deadline(self) -> float:
        return min(self._deadline, now() + self._timeout)

    def _next_answer(self, deadline: float) -> Answer | None:
        """None: the stream is over. Raises `MetadataError`."""
        try:
            return None if self._is_closed else self._answers.read(deadline)
        except MetadataError as error:
            if self._is_closed:
                return None
            if isinstance(error, Unavailable):
                self._nodes.members.leave(self._answers.node)
            raise

    def _go_on(self, request: Message, failure: MetadataError, deadline: float) -> None:
        """Asks another node after this one has failed, or asks with new credentials."""
        if now() >= deadline:
            raise failure
        if isinstance(failure, Unavailable):
            self._nodes.members.leave(self._answers.node)
        self._answers = self._nodes.stream(self._name, request, self._answer, until(deadline))
        if self._is_closed:
            self._answers.cancel()

    def close(self) -> None:
        self._is_closed = True
        self._answers.cancel()

    def __enter__(self: Self) -> Self:
        return self

    def __exit__(self, kind: type[BaseException] | None, value: BaseException | None, traceback: TracebackType | None) -> None:
        self.close()


class _Read(_Stream[Item, Answer]):
    @property
    def consistency(self) -> str | None:
        """As `ObjectInfo.consistency`. A weaker level than linearizable is known only when the iteration is over."""
        return self._strong_level or self._answers.level or (self._unreported_level if self._answers.is_over else None)


class _Listing(_Read[Item, Page]):
    def __init__(
        self, nodes: Nodes, name: str, request: Message, answer: type[Page], timeout: float | None, deadline: float = math.inf
    ) -> None:
        super().__init__(nodes, name, request, answer, timeout, deadline)
        self._items: deque[Item] = deque()
        self._position: Position | None = None
        self.common_prefixes: list[str] = []
        """With a delimiter: complete when the iteration is over."""

    @property
    def position(self) -> Position:
        """Watch from here, to follow what was listed. Raises RuntimeError until the iteration is over, and with `as_of`."""
        if self._position is None or self._items:
            raise RuntimeError("Read the whole listing before using its position. A listing with as_of has no position.")
        return self._position

    def __next__(self) -> Item:
        """Raises `Unavailable` if the node goes away: no other one can go on with its state. List again."""
        while not self._items:
            page = self._next_answer(self._next_deadline())
            if page is None:
                raise StopIteration
            self._items.extend(self._items_of(page))
            self.common_prefixes.extend(page.common_prefixes)
            if page.HasField("position"):
                self._position = Position._of(page.position)
        return self._items.popleft()

    @abstractmethod
    def _items_of(self, page: Page) -> Iterator[Item]: ...


class Listing(_Listing[ListedObject, m.ListObjectsResponse]):
    """The keys of a bucket in their order (by bytes), as they stand at one moment."""

    def __init__(self, nodes: Nodes, request: m.ListObjectsRequest, timeout: float | None = None, deadline: float = math.inf) -> None:
        super().__init__(nodes, "ListObjects", request, m.ListObjectsResponse, timeout, deadline)

    def _items_of(self, page: m.ListObjectsResponse) -> Iterator[ListedObject]:
        for each in page.objects:
            yield ListedObject(
                each.key, each.etag, each.size, time_of(each.modified_ms), each.revision, each.lease,
                body_of(each.content, each.size, each.etag))


class VersionListing(_Listing[ListedVersion, m.ListObjectVersionsResponse]):
    """The versions and delete markers of a bucket, by key and then the newest first, as they stand at one moment."""

    def __init__(self, nodes: Nodes, request: m.ListObjectVersionsRequest, timeout: float | None = None) -> None:
        super().__init__(nodes, "ListObjectVersions", request, m.ListObjectVersionsResponse, timeout)

    def _items_of(self, page: m.ListObjectVersionsResponse) -> Iterator[ListedVersion]:
        for each in page.versions:
            yield ListedVersion(
                each.key, each.version_id, each.is_latest, each.is_delete_marker, each.etag, each.size, time_of(each.modified_ms),
                each.revision)


class Download(_Read[bytes, m.DownloadObjectResponse]):
    """The bytes of a version, piece by piece. If the node goes away, they go on from another one."""

    def __init__(self, nodes: Nodes, request: m.DownloadObjectRequest, timeout: float | None = None, deadline: float = math.inf) -> None:
        super().__init__(nodes, "DownloadObject", request, m.DownloadObjectResponse, timeout, deadline)
        self._request, self._was_resumed = request, False
        self.info = self._read_info()
        rest = self.info.size - request.offset
        self._end = request.offset + (min(request.length, rest) if request.length else rest)
        self._offset = request.offset
        self._pieces: list[bytes] = []
        self._lasting_failure = ""

    def __next__(self) -> bytes:
        if data := self._take(is_all=False):
            return data
        raise StopIteration

    def _take(self, is_all: bool) -> bytes:
        """Pieces that arrive before a `MetadataError` are kept for the next call."""
        try:
            while (is_all or not self._pieces) and not self._lasting_failure and self._receive():
                pass
            if self._lasting_failure:
                raise Unavailable(f"{self._lasting_failure} Start a new download.")
            data, self._pieces = b"".join(self._pieces), []
            return data
        except MetadataError:
            raise
        except BaseException:
            # A KeyboardInterrupt can come between any two steps, so a piece may be missing.
            self._lasting_failure = "An earlier read was interrupted."
            self.close()
            raise

    def _receive(self) -> bool:
        """Returns False if there are no more pieces."""
        deadline = self._next_deadline()
        while True:
            try:
                answer = self._next_answer(deadline)
                if answer is not None:
                    self._offset += len(answer.data)
                    self._pieces.append(answer.data)
                    return True
                if self._offset < self._end and not self._is_closed:
                    raise Unavailable("The body has ended early.")
            except (Unavailable, Unauthenticated) as error:
                if self._offset < self._end:
                    self._go_on_from_here(error, deadline)
                    continue
            return False

    @property
    def consistency(self) -> str | None:
        """As for a listing. The level of a node that took over says nothing about how fresh the version was."""
        return self._strong_level if self._was_resumed else super().consistency

    def read(self) -> bytes:
        """All that is left, at once. After a `MetadataError`, the next call also returns what this one had received.

        Raises ValueError if the download is closed before its end."""
        data = self._take(is_all=True)
        if self._offset < self._end:
            raise ValueError("The download was closed before its end.")
        return data

    def _read_info(self) -> ObjectInfo:
        answer = self._next_answer(math.inf)
        return ObjectInfo._of(answer.object if answer else m.Object())

    def _go_on_from_here(self, failure: MetadataError, deadline: float) -> None:
        self._was_resumed = True
        try:
            self._ask_for_the_rest(failure, deadline)
        except MetadataError as error:
            if error.code != "InvalidRange" and not self._is_closed:
                raise
            is_same = False
        else:
            info = self._read_info()
            # Tags may change. What is said of the bytes does not, as long as they are the same.
            is_same = (info.version_id, info.etag, info.size, info.modified) == (
                self.info.version_id, self.info.etag, self.info.size, self.info.modified)
        if not is_same and not self._is_closed:
            self._lasting_failure = "The object was replaced while it was read."
            self.close()

    def _ask_for_the_rest(self, failure: MetadataError, deadline: float) -> None:
        request, by_version = m.DownloadObjectRequest(), m.DownloadObjectRequest()
        request.CopyFrom(self._request)
        request.offset, request.length = self._offset, self._end - self._offset
        by_version.CopyFrom(request)
        # A request names a version or a moment, not both.
        by_version.ClearField("as_of")
        by_version.version_id = self.info.version_id
        try:
            self._go_on(by_version, failure, deadline)
        except PermissionDenied:
            # Naming a version requires s3:GetObjectVersion, which the caller's own request may not have needed.
            self._go_on(request, failure, deadline)


class Watch(_Stream[Change, m.WatchResponse]):
    """Changes in the order of the log, each once. If the node goes away, they go on from another one.

    An iteration waits for the next change. It raises `Unavailable` if no node answers in time: iterate again to go on. It raises a
    `PositionLost` if changes are missing."""

    def __init__(self, nodes: Nodes, request: m.WatchRequest, timeout: float | None = None) -> None:
        # A proxy built on gRPC ends a connection at the fourth ping since it last sent data.
        request.progress_interval_ms = int(min(nodes.failover_timeout * 2 / 3, 10) * 1000)
        super().__init__(nodes, "Watch", request, m.WatchResponse, timeout)
        self._request = request
        self._changes: deque[m.Change] = deque()
        self.position: Position | None = Position._of(request.after) if request.HasField("after") else None
        """Every change up to here was handed out. It moves on where nothing is changed, too. None: the first change is still to come."""
        self._read_answer()

    def __next__(self) -> Change:
        while not self._changes:
            if not self._read_on():
                raise StopIteration
        return self._take()

    def transactions(self) -> Iterator[list[Change]]:
        """Yields the changes of one transaction, or of one other write, at a time. After `Unavailable`, call it again to go on."""
        return iter(self._next_transaction, [])

    def _next_transaction(self) -> list[Change]:
        changes = self._changes
        while not changes or (self._is_mid_transaction and changes[0].position.index == self._request.after.index):
            if not self._read_on():
                return []
        group = [self._take()]
        while changes and changes[0].position.index == group[0].position.index:
            group.append(self._take())
        return group

    def _read_on(self) -> bool:
        """Returns False once the watch is closed."""
        try:
            # The client looks out for a promotion only while its other calls go to a learned member too.
            if self._answers.node.is_learned and not self._nodes.members.current.is_learned:
                self._answers.cancel()
            self._read_answer()
        except (Unavailable, Unauthenticated) as error:
            if not self._is_closed:
                self._go_on(self._request, error, self._next_deadline())
        return not self._is_closed

    def _take(self) -> Change:
        change = Change._of(self._changes.popleft())
        self.position = change.position if self._changes else Position._of(self._request.after)
        return change

    def _read_answer(self) -> None:
        answer = self._next_answer(math.inf)
        if answer is None:
            raise Unavailable("The node has ended the watch.")
        self._changes.extend(answer.changes)
        self._is_mid_transaction = answer.mid_transaction
        self._nodes.members.note_answer()
        # From here it goes on at another node.
        self._request.after.CopyFrom(answer.position)
        if not self._changes:
            self.position = Position._of(answer.position)
