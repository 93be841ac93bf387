"""The nodes that a client knows, and what is done when one is gone."""

from __future__ import annotations

import base64
import itertools
import os
import pathlib
import random
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from typing import Any, Generic, TypeVar

import grpc
from google.protobuf.message import Message

from .errors import MetadataError, OutcomeUnknown, Unavailable, error_of

Result = TypeVar("Result")
Answer = TypeVar("Answer", bound=Message)

_OPTIONS = [
    # A node that is cut off, or hangs, is noticed after 15 seconds. Pings go on while a stream only receives.
    ("grpc.keepalive_time_ms", 10_000),
    ("grpc.keepalive_timeout_ms", 5_000),
    ("grpc.http2.ping_timeout_ms", 5_000),
    ("grpc.http2.max_pings_without_data", 0),
    # The least is also how long one attempt to connect may take.
    ("grpc.initial_reconnect_backoff_ms", 100),
    ("grpc.min_reconnect_backoff_ms", 3_000),
    ("grpc.max_reconnect_backoff_ms", 3_000),
    # A page of changes may have more than the usual 4 MiB.
    ("grpc.max_receive_message_length", 64 << 20),
]
_PAUSE_SECONDS, _PAUSE_SECONDS_MAX = 0.05, 1.0


class Node:
    """The connection to one node. All calls raise `MetadataError`."""

    def __init__(self, endpoint: str, credentials: grpc.ChannelCredentials | None, metadata: Sequence[tuple[str, str]]) -> None:
        self._metadata = tuple(metadata)
        if credentials:
            self._channel = grpc.secure_channel(endpoint, credentials, _OPTIONS)
        else:
            self._channel = grpc.insecure_channel(endpoint, _OPTIONS)

    def unary(self, name: str, request: Message, answer: type[Answer], timeout: float, is_read: bool) -> Answer:
        call: Any = self._channel.unary_unary(_path(name), _serialize, answer.FromString)
        try:
            return call(request, timeout=timeout, metadata=self._metadata)  # type: ignore[no-any-return]
        except grpc.RpcError as error:
            raise error_of(error, is_read=is_read) from None

    def upload(self, name: str, requests: Iterator[Message], answer: type[Answer]) -> Answer:
        call: Any = self._channel.stream_unary(_path(name), _serialize, answer.FromString)
        try:
            return call(requests, metadata=self._metadata)  # type: ignore[no-any-return]
        except grpc.RpcError as error:
            raise error_of(error) from None

    def stream(self, name: str, request: Message, answer: type[Answer]) -> Answers[Answer]:
        """Returns when the first answer is there."""
        call: Any = self._channel.unary_stream(_path(name), _serialize, answer.FromString)
        return Answers(self, call(request, metadata=self._metadata))

    def close(self) -> None:
        self._channel.close()


def _path(name: str) -> str:
    return f"/rustfs.metadata.v1.Metadata/{name}"


def _serialize(message: Message) -> bytes:
    return message.SerializeToString()


class Answers(Iterator[Answer], Generic[Answer]):
    """What a node answers to one call. Raises `MetadataError`."""

    def __init__(self, node: Node, call: Any) -> None:
        self.node = node
        self._call = call
        self._first: Answer | None = self._read()

    def __next__(self) -> Answer:
        first, self._first = self._first, None
        answer = first or self._read()
        if answer is None:
            raise StopIteration
        return answer

    def _read(self) -> Answer | None:
        try:
            return next(self._call, None)
        except grpc.RpcError as error:
            raise error_of(error, is_read=True) from None

    def cancel(self) -> None:
        self._call.cancel()


class Nodes:
    """Asks one node until it fails, and then the next. May be used by several threads."""

    def __init__(
        self, endpoints: Sequence[str], access_key: str, secret_key: str, session_token: str | None,
        tls: bool | str | os.PathLike[str], timeout: float,
    ) -> None:
        if isinstance(endpoints, str) or not endpoints:
            raise ValueError("endpoints must be a list of at least one host:port")
        if all(endpoint.startswith(("http://", "https://")) for endpoint in endpoints):
            raise ValueError("endpoints must be host:port, without http:// or https://")
        keys = base64.b64encode(f"{access_key}:{secret_key}".encode()).decode()
        metadata = [("authorization", f"Basic {keys}")]
        if session_token:
            metadata.append(("x-amz-security-token", session_token))
        credentials = None
        if tls is not False:
            credentials = grpc.ssl_channel_credentials(None if tls is True else pathlib.Path(tls).read_bytes())
        self._timeout = timeout
        self._nodes = [Node(endpoint, credentials, metadata) for endpoint in endpoints]
        self._current = 0
        self._lock = threading.Lock()

    def close(self) -> None:
        for node in self._nodes:
            node.close()

    def unary(self, name: str, request: Message, answer: type[Answer], timeout: float | None, is_read: bool = False) -> Answer:
        return self.ask(lambda node, rest: node.unary(name, request, answer, rest, is_read), timeout)

    def stream(self, name: str, request: Message, answer: type[Answer]) -> Answers[Answer]:
        """Returns when a node has given its first answer."""
        return self.ask(lambda node, _: node.stream(name, request, answer))

    def ask(
        self, call: Callable[[Node, float], Result], timeout: float | None = None, may_repeat: Callable[[], bool] = lambda: True
    ) -> Result:
        """Makes a call, at one node after the other until it is not `Unavailable`. `call` gets the seconds that are left."""
        deadline = time.monotonic() + (self._timeout if timeout is None else timeout)
        for attempt in itertools.count(1):
            node = self._nodes[self._current]
            failure: MetadataError
            try:
                return call(node, max(0.0, deadline - time.monotonic()))
            except (Unavailable, OutcomeUnknown) as error:
                failure = error
                self.leave(node)
            # Nobody waits before each node was asked: another one can probably do it.
            rounds = attempt // len(self._nodes)
            pause = min(_PAUSE_SECONDS * 2 ** min(rounds, 10), _PAUSE_SECONDS_MAX) * random.uniform(0.5, 1.0) if rounds else 0.0
            if isinstance(failure, OutcomeUnknown) or not may_repeat() or time.monotonic() + pause >= deadline:
                raise failure
            time.sleep(pause)
        raise AssertionError("the attempts have no end")

    def leave(self, node: Node) -> None:
        """Has the next call go to another node than this one."""
        with self._lock:
            if self._nodes[self._current] is node:
                self._current = (self._current + 1) % len(self._nodes)
