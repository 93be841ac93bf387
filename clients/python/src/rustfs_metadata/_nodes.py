"""The nodes that a client knows, and what is done when one is gone."""

from __future__ import annotations

import base64
import itertools
import math
import os
import pathlib
import random
import re
import threading
import time
import weakref
from collections.abc import Callable, Iterator, Sequence
from typing import Any, Generic, TypeVar

import grpc
from google.protobuf.message import Message

from ._features import new_feature
from ._generated import metadata_pb2 as m
from .errors import (
    AlreadyExists, InvalidRequest, InvalidState, MetadataError, NotFound, OutcomeUnknown, PreconditionFailed, Unavailable, Unsupported,
    error_of)

Result = TypeVar("Result")
Answer = TypeVar("Answer", bound=Message)
Headers = tuple[tuple[str, str], ...]

_PAUSE_SECONDS, _PAUSE_SECONDS_MAX = 0.05, 1.0
# The cluster remembers a request id long enough for a retry that begins within this time.
RETRY_SECONDS_MAX = 300
# How long plain writes rely on the answer that the cluster has no request ids.
_FEATURES_SECONDS = 5
# A retry gets these only after the node has ruled out the earlier attempts.
_VERDICTS = (AlreadyExists, InvalidRequest, InvalidState, NotFound, PreconditionFailed)
# A node allows 100 calls per connection, and further ones wait.
_WATCH_COUNT_MAX_PER_CONNECTION = 90
# Leaving a node fails a call that cannot be repeated elsewhere, so such a call waits this many failover timeouts.
_PATIENCE = 5
_SILENT = "The node stopped answering."
_BOOTTIME: int | None = getattr(time, "CLOCK_BOOTTIME", None)


def now() -> float:
    """Monotonic seconds. On Linux they include the time that the machine was suspended."""
    return time.monotonic() if _BOOTTIME is None else time.clock_gettime(_BOOTTIME)


def _channel(endpoint: str, credentials: grpc.ChannelCredentials | None, connect_seconds: float, silence_seconds: float) -> grpc.Channel:
    options = [
        # A node that is merely slow still answers pings. They go on while a stream only receives.
        ("grpc.keepalive_time_ms", int(silence_seconds * 1000 / 3)),
        ("grpc.keepalive_timeout_ms", int(silence_seconds * 1000 / 2)),
        ("grpc.http2.ping_timeout_ms", int(silence_seconds * 1000 / 2)),
        ("grpc.http2.max_pings_without_data", 0),
        # The least is also how long one attempt to connect may take.
        ("grpc.initial_reconnect_backoff_ms", 100),
        ("grpc.min_reconnect_backoff_ms", int(connect_seconds * 1000)),
        ("grpc.max_reconnect_backoff_ms", int(min(connect_seconds, 3) * 1000)),
        # A page of changes may have more than the usual 4 MiB.
        ("grpc.max_receive_message_length", 64 << 20),
        ("grpc.use_local_subchannel_pool", 1),
    ]
    return grpc.secure_channel(endpoint, credentials, options) if credentials else grpc.insecure_channel(endpoint, options)


class _Progress:
    """When a transfer's node last showed a sign of life, and until when another node could take over."""

    def __init__(self, repeatable_seconds: float = math.inf) -> None:
        self.heard, self.repeatable_until = now(), now() + repeatable_seconds

    def note(self, message: Result) -> Result:
        self.heard = now()
        return message


class Node:
    """The connections to one node, each opened when it is first used. All calls raise `MetadataError`."""

    def __init__(
        self, endpoint: str, credentials: grpc.ChannelCredentials | None, metadata: Sequence[tuple[str, str]], failover_timeout: float
    ) -> None:
        self._metadata, self._failover_timeout = tuple(metadata), failover_timeout
        connect_seconds = failover_timeout * 2 / 3
        self._channel = _channel(endpoint, credentials, connect_seconds, failover_timeout)
        # For writes without a request id. Pings give up after five sixths of the time.
        self._patient = _channel(endpoint, credentials, connect_seconds, failover_timeout * _PATIENCE * 6 / 5)
        # A connection has a limited number of calls. Watches must not use up those that a release or a keep-alive needs.
        self._connect: Callable[[], grpc.Channel] = lambda: _channel(endpoint, credentials, connect_seconds, failover_timeout)
        self._watches: dict[grpc.Channel, weakref.WeakSet[Any]] = {}
        self._lock = threading.Lock()
        self._is_closed = False
        # On a slow link, a ping waits behind the data. Transfers get patient pings, and `_supervise` notices a frozen node for them.
        self._transfers = _channel(endpoint, credentials, connect_seconds, max(60, failover_timeout))

    def unary(self, name: str, request: Message, answer: type[Answer], timeout: float, is_read: bool, headers: Headers = ()) -> Answer:
        channel = self._channel if is_read or headers else self._patient
        call: Any = channel.unary_unary(_path(name), _serialize, answer.FromString)
        try:
            return call(request, timeout=timeout, metadata=self._metadata + headers)  # type: ignore[no-any-return]
        except grpc.RpcError as error:
            raise error_of(error, is_read=is_read) from None

    def upload(self, name: str, requests: Iterator[Message], answer: type[Answer], headers: Headers, repeatable_seconds: float) -> Answer:
        method: Any = self._transfers.stream_unary(_path(name), _serialize, answer.FromString)
        progress = _Progress(repeatable_seconds)
        call = method.future(map(progress.note, requests), metadata=self._metadata + headers)
        try:
            self._supervise(call, progress)
            return call.result()  # type: ignore[no-any-return]
        except grpc.FutureCancelledError:
            raise OutcomeUnknown(_SILENT, status=grpc.StatusCode.UNAVAILABLE) from None
        except grpc.RpcError as error:
            raise error_of(error) from None
        finally:
            call.cancel()

    def stream(self, name: str, request: Message, answer: type[Answer]) -> Answers[Answer]:
        """Returns when the first answer is there."""

        def start(channel: Any) -> Any:
            return channel.unary_stream(_path(name), _serialize, answer.FromString)(request, metadata=self._metadata)

        if name == "Watch":
            with self._lock:
                channel = self._watch_channel()
                call = start(channel)
                self._watches[channel].add(call)
            return Answers(self, call)
        call, progress = start(self._transfers), _Progress()
        self._supervise(call, progress)
        answers: Answers[Answer] = Answers(self, call, progress)
        if name != "DownloadObject":
            progress.repeatable_until = 0  # No other node can continue a listing.
        return answers

    def _watch_channel(self) -> grpc.Channel:
        if self._is_closed:
            raise ValueError("The client is closed.")
        for channel, calls in self._watches.items():
            if sum(not call.done() for call in calls) < _WATCH_COUNT_MAX_PER_CONNECTION:
                return channel
        channel = self._connect()
        self._watches[channel] = weakref.WeakSet()
        return channel

    def keep_alive(self, requests: Iterator[m.KeepAliveRequest], timeout: float | None = None) -> Any:
        """Returns gRPC's call, without waiting for the node."""
        method: Any = self._channel.stream_stream(_path("KeepAlive"), _serialize, m.KeepAliveResponse.FromString)
        return method(requests, timeout=timeout, metadata=self._metadata)

    def _supervise(self, call: Any, progress: _Progress) -> None:
        """Cancels a transfer that has stalled, if the node also stops answering on the other connection."""
        # gRPC cancels a forgotten call when it is collected, so this must not keep it.
        ended, reference = threading.Event(), weakref.ref(call)

        def run() -> None:
            is_silent = False
            while not ended.wait(self._failover_timeout / 3) and reference() is not None:
                if not (is_silent := self._is_silent(is_silent)):
                    progress.heard = now()
                elif now() - progress.heard >= self._failover_timeout * (0.5 if now() < progress.repeatable_until else _PATIENCE):
                    if (transfer := reference()) is not None:
                        transfer.cancel()
                    return

        if call.add_callback(ended.set):
            threading.Thread(target=run, name="rustfs-transfer", daemon=True).start()

    def _is_silent(self, was_silent: bool) -> bool:
        try:
            check: Any = self._channel.unary_unary("/grpc.health.v1.Health/Check")
            check(b"", timeout=self._failover_timeout / 2)
        except grpc.RpcError as error:
            if was_silent and error.code() is grpc.StatusCode.UNAVAILABLE:
                return True  # The connection was dropped, and has not come back.
            # Other failures do not count: a node that shuts down refuses new calls, but finishes its transfers.
            is_late = re.search("timeout|timed out", error.details() or "", re.IGNORECASE) is not None
            return is_late or error.code() is grpc.StatusCode.DEADLINE_EXCEEDED
        except ValueError:
            return True  # The client was closed.
        return False

    def close(self) -> None:
        with self._lock:
            self._is_closed = True
        for channel in (self._channel, self._patient, self._transfers, *self._watches):
            channel.close()


def _path(name: str) -> str:
    return f"/rustfs.metadata.v1.Metadata/{name}"


def _serialize(message: Message) -> bytes:
    return message.SerializeToString()


class Answers(Iterator[Answer], Generic[Answer]):
    """What a node answers to one call. Raises `MetadataError`."""

    def __init__(self, node: Node, call: Any, progress: _Progress | None = None) -> None:
        self.node = node
        self._call, self._progress = call, progress or _Progress()
        self._first: Answer | None = self._read()

    def __next__(self) -> Answer:
        first, self._first = self._first, None
        answer = first or self._read()
        if answer is None:
            raise StopIteration
        return answer

    def _read(self) -> Answer | None:
        try:
            return self._progress.note(next(self._call, None))
        except grpc.RpcError as error:
            if self._call.cancelled():
                raise Unavailable(_SILENT, status=grpc.StatusCode.UNAVAILABLE) from None
            raise error_of(error, is_read=True) from None

    def cancel(self) -> None:
        self._call.cancel()


class Nodes:
    """Asks one node until it fails, and then the next. May be used by several threads."""

    def __init__(
        self, endpoints: Sequence[str], access_key: str, secret_key: str, session_token: str | None,
        tls: bool | str | os.PathLike[str], timeout: float, failover_timeout: float,
    ) -> None:
        if not 0.3 <= failover_timeout <= 3600:
            raise ValueError("failover_timeout must be from 0.3 to 3600 seconds")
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
        self.timeout, self.failover_timeout = timeout, failover_timeout
        self.closed = threading.Event()
        self._has_coordination = False
        self._features_expire = 0.0
        self._nodes = [Node(endpoint, credentials, metadata, failover_timeout) for endpoint in endpoints]
        self._current = 0
        self._lock = threading.Lock()

    @property
    def current(self) -> Node:
        return self._nodes[self._current]

    def close(self) -> None:
        self.closed.set()
        for node in self._nodes:
            node.close()

    def unary(self, name: str, request: Message, answer: type[Answer], timeout: float | None, is_read: bool = False) -> Answer:
        # A request id would make an eventual write strong.
        if is_read or getattr(request, "consistency", m.STRONG) == m.EVENTUAL:
            return self.ask(lambda node, rest: node.unary(name, request, answer, self.admit(request, node, rest), is_read), timeout)
        return self.write(request, lambda node, rest, headers: node.unary(name, request, answer, rest, False, headers), timeout)

    def stream(self, name: str, request: Message, answer: type[Answer]) -> Answers[Answer]:
        """Returns when a node has given its first answer."""

        def attempt(node: Node, rest: float) -> Answers[Answer]:
            self.admit(request, node, rest)
            return node.stream(name, request, answer)

        return self.ask(attempt)

    def write(
        self, request: Message, send: Callable[[Node, float, Headers], Result], timeout: float | None,
        may_repeat: Callable[[], bool] = lambda: True,
    ) -> Result:
        """Makes a write take effect at most once. If the cluster knows request ids, that includes retries after a lost answer."""
        identity: Headers = (("x-rustfs-request-id", os.urandom(16).hex()),)
        retries = itertools.count(1)
        doubt: OutcomeUnknown | None = None
        began = 0.0

        def attempt(node: Node, rest: float) -> Result:
            nonlocal doubt, began
            if doubt is None:
                # Nothing has had an effect so far, so to the cluster this is the first attempt.
                rest = self.admit(request, node, rest, wants_id=True)
                began, headers = now(), identity if self._has_coordination else ()
            elif now() - began < RETRY_SECONDS_MAX and not self.closed.is_set():
                headers = (*identity, ("x-rustfs-attempt", str(next(retries))))
            else:
                raise doubt
            try:
                return send(node, rest, headers)
            except OutcomeUnknown as error:
                if not headers:
                    raise
                doubt = error
                raise Unavailable(error.message, code=error.code, status=error.status) from None

        try:
            return self.ask(attempt, timeout, may_repeat)
        except Exception as error:
            if doubt is None or error is doubt or isinstance(error, _VERDICTS):
                raise
            raise doubt from error

    def has_coordination(self, node: Node, timeout: float) -> bool:
        if not self._has_coordination:
            try:
                if node.unary("GetFeatures", m.GetFeaturesRequest(), m.GetFeaturesResponse, timeout, True).coordination:
                    self._has_coordination = True
            except MetadataError as error:
                if error.status is not grpc.StatusCode.UNIMPLEMENTED:
                    raise
            self._features_expire = now() + _FEATURES_SECONDS
        return self._has_coordination

    def admit(self, request: Message, node: Node, rest: float, wants_id: bool = False) -> float:
        """Raises `Unsupported` if a node might ignore a part of the request. Returns the seconds that are left."""
        if self._has_coordination:
            return rest
        began, feature = now(), new_feature(request)
        if feature or (wants_id and began >= self._features_expire):
            if not self.has_coordination(node, rest) and feature:
                raise Unsupported(
                    f"This cluster does not support {feature} yet. Upgrade all of its nodes, so that it reaches cluster version 11.",
                    code="NotImplemented", status=grpc.StatusCode.UNIMPLEMENTED)
        return max(0.0, rest - (now() - began))

    def ask(
        self, call: Callable[[Node, float], Result], timeout: float | None = None, may_repeat: Callable[[], bool] = lambda: True
    ) -> Result:
        """Makes a call, at one node after the other until it is not `Unavailable`. `call` gets the seconds that are left."""
        deadline = time.monotonic() + (self.timeout if timeout is None else timeout)
        for attempt in itertools.count(1):
            node = self.current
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

    def after(self, node: Node) -> Node:
        return self._nodes[(self._nodes.index(node) + 1) % len(self._nodes)]

    def leave(self, node: Node, to: Node | None = None) -> None:
        """Has the next call go to another node than this one."""
        with self._lock:
            if self.current is node:
                self._current = self._nodes.index(to or self.after(node))
