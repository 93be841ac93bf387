"""Calls with many answers: listings, bodies, changes. Each can be closed, and is closed at the end of a `with` block."""

from __future__ import annotations

from abc import abstractmethod
from collections import deque
from collections.abc import Iterator
from types import TracebackType
from typing import Any, Generic, TypeVar

from google.protobuf.message import Message

from ._generated import metadata_pb2 as m
from ._nodes import Nodes
from .errors import MetadataError, Unavailable
from .types import Change, ListedObject, ListedVersion, ObjectInfo, Position, body_of, time_of

Item = TypeVar("Item")
Answer = TypeVar("Answer", bound=Message)
Page = TypeVar("Page", bound=m.ListObjectsResponse | m.ListObjectVersionsResponse)
Self = TypeVar("Self", bound="_Stream[Any, Any]")


class _Stream(Iterator[Item], Generic[Item, Answer]):
    """One thread iterates. `close` may come from another, and ends the iteration."""

    def __init__(self, nodes: Nodes, name: str, request: Message, answer: type[Answer]) -> None:
        self._nodes, self._name, self._answer = nodes, name, answer
        self._is_closed = False
        self._answers = nodes.stream(name, request, answer)

    def _next_answer(self) -> Answer | None:
        """None: the stream is over. Raises `MetadataError`."""
        try:
            return None if self._is_closed else next(self._answers, None)
        except MetadataError as error:
            if self._is_closed:
                return None
            if isinstance(error, Unavailable):
                self._nodes.leave(self._answers.node)
            raise

    def _go_on(self, request: Message) -> None:
        """Asks another node, after this one has failed."""
        self._nodes.leave(self._answers.node)
        self._answers = self._nodes.stream(self._name, request, self._answer)
        if self._is_closed:
            self._answers.cancel()

    def close(self) -> None:
        self._is_closed = True
        self._answers.cancel()

    def __enter__(self: Self) -> Self:
        return self

    def __exit__(self, kind: type[BaseException] | None, value: BaseException | None, traceback: TracebackType | None) -> None:
        self.close()


class _Listing(_Stream[Item, Page]):
    def __init__(self, nodes: Nodes, name: str, request: Message, answer: type[Page]) -> None:
        super().__init__(nodes, name, request, answer)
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
            page = self._next_answer()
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

    def __init__(self, nodes: Nodes, request: m.ListObjectsRequest) -> None:
        super().__init__(nodes, "ListObjects", request, m.ListObjectsResponse)

    def _items_of(self, page: m.ListObjectsResponse) -> Iterator[ListedObject]:
        for each in page.objects:
            yield ListedObject(
                each.key, each.etag, each.size, time_of(each.modified_ms), each.revision, each.lease,
                body_of(each.content, each.size, each.etag))


class VersionListing(_Listing[ListedVersion, m.ListObjectVersionsResponse]):
    """The versions and delete markers of a bucket, by key and then the newest first, as they stand at one moment."""

    def __init__(self, nodes: Nodes, request: m.ListObjectVersionsRequest) -> None:
        super().__init__(nodes, "ListObjectVersions", request, m.ListObjectVersionsResponse)

    def _items_of(self, page: m.ListObjectVersionsResponse) -> Iterator[ListedVersion]:
        for each in page.versions:
            yield ListedVersion(
                each.key, each.version_id, each.is_latest, each.is_delete_marker, each.etag, each.size, time_of(each.modified_ms),
                each.revision)


class Download(_Stream[bytes, m.DownloadObjectResponse]):
    """The bytes of a version, piece by piece. If the node goes away, they go on from another one."""

    def __init__(self, nodes: Nodes, request: m.DownloadObjectRequest) -> None:
        super().__init__(nodes, "DownloadObject", request, m.DownloadObjectResponse)
        self._request = request
        self.info = self._read_info()
        rest = self.info.size - request.offset
        self._end = request.offset + (min(request.length, rest) if request.length else rest)
        self._offset = request.offset

    def __next__(self) -> bytes:
        while True:
            try:
                answer = self._next_answer()
                if answer is not None:
                    self._offset += len(answer.data)
                    return answer.data
                if self._offset < self._end and not self._is_closed:
                    raise Unavailable("The body has ended early.")
            except Unavailable:
                if self._offset < self._end:
                    self._go_on_from_here()
                    continue
            raise StopIteration

    def read(self) -> bytes:
        """All that is left, at once."""
        return b"".join(self)

    def _read_info(self) -> ObjectInfo:
        answer = self._next_answer()
        return ObjectInfo._of(answer.object if answer else m.Object())

    def _go_on_from_here(self) -> None:
        request = m.DownloadObjectRequest()
        request.CopyFrom(self._request)
        # A request names a version or a moment, not both.
        request.ClearField("as_of")
        request.version_id, request.offset, request.length = self.info.version_id, self._offset, self._end - self._offset
        self._go_on(request)
        info = self._read_info()
        # Tags may change. What is said of the bytes does not, as long as they are the same.
        if (info.version_id, info.etag, info.size, info.modified) != (
            self.info.version_id, self.info.etag, self.info.size, self.info.modified
        ) and not self._is_closed:
            self.close()
            raise Unavailable("The object was replaced while it was read.")


class Watch(_Stream[Change, m.WatchResponse]):
    """Changes in the order of the log, each once. If the node goes away, they go on from another one.

    An iteration waits for the next change. It raises `Unavailable` if no node answers in time: iterate again to go on. It raises a
    `PositionLost` if changes are missing."""

    def __init__(self, nodes: Nodes, request: m.WatchRequest) -> None:
        # A proxy built on gRPC ends a connection at the fourth ping since it last sent data.
        request.progress_interval_ms = int(min(nodes.failover_timeout * 2 / 3, 10) * 1000)
        super().__init__(nodes, "Watch", request, m.WatchResponse)
        self._request = request
        self._changes: deque[m.Change] = deque()
        self.position: Position | None = Position._of(request.after) if request.HasField("after") else None
        """Every change up to here was handed out. It moves on where nothing is changed, too. None: the first change is still to come."""
        self._read_answer()

    def __next__(self) -> Change:
        while not self._changes:
            try:
                self._read_answer()
            except Unavailable:
                self._go_on(self._request)
            if self._is_closed:
                raise StopIteration
        change = Change._of(self._changes.popleft())
        self.position = change.position if self._changes else Position._of(self._request.after)
        return change

    def _read_answer(self) -> None:
        answer = self._next_answer()
        if answer is None:
            raise Unavailable("The node has ended the watch.")
        self._changes.extend(answer.changes)
        # From here it goes on at another node.
        self._request.after.CopyFrom(answer.position)
        if not self._changes:
            self.position = Position._of(answer.position)
