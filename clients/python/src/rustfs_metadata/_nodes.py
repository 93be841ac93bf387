"""The nodes that a client knows, and what is done when one is gone."""

from __future__ import annotations

import contextlib
import itertools
import math
import os
import pathlib
import random
import threading
import weakref
from collections.abc import Callable, Sequence

import grpc
from google.protobuf.message import Message

from ._clock import Alarms, now, until
from ._generated import metadata_pb2 as m
from ._members import Members
from ._node import Answer, Answers, Node, Result
from ._session import Session, request_id
from .credentials import Headers, Keys
from .errors import (
    AlreadyExists, InvalidRequest, InvalidState, MetadataError, NotFound, OutcomeUnknown, PreconditionFailed, Unauthenticated, Unavailable,
    Unsupported)

_PAUSE_SECONDS, _PAUSE_SECONDS_MAX = 0.05, 0.7
# The cluster remembers a write long enough for a retry that begins within this time.
RETRY_SECONDS_MAX = 300
# A retry gets these only after the node has ruled out the earlier attempts.
_VERDICTS = (AlreadyExists, InvalidRequest, InvalidState, NotFound, PreconditionFailed)


def strong_level(request: Message) -> str | None:
    """The level of a request that did not ask for a weaker one. Nodes report the level only for the others."""
    if read := getattr(request, "read", None):
        return None if read.consistency else "linearizable"
    return None if getattr(request, "consistency", m.STRONG) else "strong"


def unreported_level(request: Message) -> str | None:
    """What a finished call got if its node named no level. A node names every weak one."""
    if read := getattr(request, "read", None):
        return "linearizable" if read.consistency == m.ReadOptions.CONFIGURED else None
    return "strong" if getattr(request, "consistency", None) == m.CONFIGURED else None


class Nodes:
    """Asks one node until it fails, and then the next. May be used by several threads."""

    def __init__(
        self, endpoints: Sequence[str], keys: Keys, tls: bool | str | os.PathLike[str], timeout: float, failover_timeout: float,
        discover: bool | None,
    ) -> None:
        if not 0.3 <= failover_timeout <= 3600:
            raise ValueError("failover_timeout must be from 0.3 to 3600 seconds")
        if isinstance(endpoints, str) or not endpoints:
            raise ValueError("endpoints must be a list of at least one host:port")
        # gRPC's errors would quote the secret in user:secret@host.
        if any("@" in endpoint and not endpoint.startswith(("unix:", "unix-abstract:")) for endpoint in endpoints):
            raise ValueError("endpoints must be host:port, without credentials; pass those as access_key and secret_key")
        if all(endpoint.startswith(("http://", "https://")) for endpoint in endpoints):
            raise ValueError("endpoints must be host:port, without http:// or https://")
        credentials = None
        if tls is not False:
            credentials = grpc.ssl_channel_credentials(None if tls is True else pathlib.Path(tls).read_bytes())
        self.timeout, self.failover_timeout = timeout, failover_timeout
        self.closed = threading.Event()
        self.keys = keys
        self._is_checked = False
        self._session = Session(0)
        alarms = Alarms()
        self.members = Members(
            endpoints, lambda endpoint, cluster, learned: Node(endpoint, credentials, keys, alarms, failover_timeout, cluster, learned),
            alarms, tls is not False, discover, failover_timeout)
        self.members.on_move.append(weakref.WeakMethod(self._forget_check))

    def _forget_check(self) -> None:
        self._is_checked = False

    @property
    def has_reached_cluster(self) -> bool:
        return self._is_checked or self.members.move_count > 0

    def close(self) -> None:
        self.closed.set()
        self.members.close()

    def seconds(self, timeout: float | None) -> float:
        seconds = self.timeout if timeout is None else timeout
        if math.isnan(seconds):
            raise ValueError("timeout must be a number of seconds")
        return seconds

    def unary(self, name: str, request: Message, answer: type[Answer], timeout: float | None, is_read: bool = False) -> Answer:
        return self.unary_with_level(name, request, answer, timeout, is_read)[0]

    def unary_with_level(
        self, name: str, request: Message, answer: type[Answer], timeout: float | None, is_read: bool = False
    ) -> tuple[Answer, str | None]:
        strong = strong_level(request)
        # Protection against retries would make an eventual write strong.
        if is_read or not strong:
            response, level = self.ask(
                lambda node, rest: node.unary_with_level(name, request, answer, self.admit(request, node, rest), is_read), timeout)
            return response, strong or level or unreported_level(request)
        return self.write(
            request, lambda node, rest, headers: node.unary(name, request, answer, rest, False, headers), timeout, in_session=True), strong

    def stream(self, name: str, request: Message, answer: type[Answer], timeout: float | None = None) -> Answers[Answer]:
        """Returns when a node has given its first answer."""
        return self.ask(lambda node, rest: node.stream(name, request, answer, self.admit(request, node, rest)), timeout)

    def write(
        self, request: Message, send: Callable[[Node, float, Headers], Result], timeout: float | None,
        may_repeat: Callable[[], bool] = lambda: True, in_session: bool = False,
    ) -> Result:
        """Makes a write take effect at most once. That includes retries after a lost answer.
        `in_session`: not for an upload, which may outlast a session's ticket."""
        identity: Headers = () if in_session else request_id()
        slot = contextlib.ExitStack()
        retries = itertools.count(1)
        doubt: OutcomeUnknown | None = None
        began = 0.0
        first: Headers = ()

        def attempt(node: Node, rest: float) -> Result:
            nonlocal doubt, began, first, identity
            if doubt is None:
                # Nothing has had an effect so far, so to the cluster this is the first attempt.
                deadline = now() + self.admit(request, node, rest)
                identity = identity or slot.enter_context(self._usable_session(node, deadline).call())
                rest = until(deadline)
                # An id belongs to its caller. With new credentials, a retry might be another caller's, and take effect again.
                headers = first = identity + self.keys.headers
                began = now()
            elif now() - began < RETRY_SECONDS_MAX and not self.closed.is_set():
                headers = (*first, ("x-rustfs-attempt", str(next(retries))))
            else:
                raise doubt
            try:
                return send(node, rest, headers)
            except OutcomeUnknown as error:
                doubt = error
                if error.code == "SessionExpired":
                    raise
                raise Unavailable(error.message, code=error.code, status=error.status) from None
            except MetadataError as error:
                if error.code != "SessionExpired" or doubt is not None:
                    raise
            # The write had no effect.
            self._session.end()
            identity = request_id()
            return attempt(node, until(began + rest))

        try:
            with slot:
                return self.ask(attempt, timeout, may_repeat)
        except Exception as error:
            if in_session and isinstance(error, Unavailable) and error.code == "ServiceUnavailable":
                # The cluster may have been rebuilt at a version without sessions, so the next write asks.
                self._session.end()
            if doubt is None or error is doubt or isinstance(error, _VERDICTS):
                raise
            raise doubt from error

    def _usable_session(self, node: Node, deadline: float) -> Session:
        session = self._session
        if not session.is_usable:
            features = node.unary("GetFeatures", m.GetFeaturesRequest(), m.GetFeaturesResponse, until(deadline), True)
            session = self._session = Session(features.session_ticket)
        return session

    def check(self, node: Node, rest: float, patience: float = math.inf) -> None:
        """Precedes the first call to a cluster. The first endpoint may be in a superseded one, so even a read waits for the choice.
        `patience`: how long this node may take to answer."""
        if self._is_checked:
            return
        deadline = now() + rest
        try:
            answer = node.unary("GetFeatures", m.GetFeaturesRequest(), m.GetFeaturesResponse, min(rest, patience), True)
        except MetadataError as error:
            if error.status is not grpc.StatusCode.UNIMPLEMENTED:
                raise
            answer = m.GetFeaturesResponse()
        # An older server would ignore the fields that it does not know, such as `if_revision`. This flag came with 1.0.0.
        if not answer.transaction_ends:
            raise Unsupported(
                f"This client needs rustfs-metadata 1.0.0 or later (cluster version 14). Upgrade all nodes of {node.endpoint}'s cluster.",
                code="NotImplemented", status=grpc.StatusCode.UNIMPLEMENTED)
        if not self.members.note_features(node, answer, deadline):
            raise Unavailable(f"{node.endpoint} is not known to be in the client's cluster.", status=grpc.StatusCode.UNAVAILABLE)
        self._session = Session(answer.session_ticket)
        self._is_checked = True

    def admit(self, request: Message, node: Node, rest: float) -> float:
        """Runs `check` for a request. Returns the seconds that are left."""
        deadline = now() + rest
        # A watch must know its cluster, so as not to outlast it.
        is_optional = not (strong_level(request) or isinstance(request, m.WatchRequest))
        # Until a node has applied cluster version 14, its answer waits for a quorum, which a weak read must not do.
        is_hurried = is_optional and hasattr(request, "read")
        try:
            self.check(node, rest, min(rest / 2, self.failover_timeout / 3) if is_hurried else math.inf)
        except Unavailable as error:
            # A node without a quorum may still serve a weaker request.
            is_late = is_hurried and (error.code == "SlowDown" or error.status is grpc.StatusCode.DEADLINE_EXCEEDED)
            if not (is_late or (is_optional and error.code == "ServiceUnavailable")):
                raise
        return until(deadline)

    def ask(
        self, call: Callable[[Node, float], Result], timeout: float | None = None, may_repeat: Callable[[], bool] = lambda: True
    ) -> Result:
        """Makes a call, at one node after the other until it is not `Unavailable`. `call` gets the seconds that are left."""
        deadline = now() + self.seconds(timeout)
        has_renewed = was_refused = False
        for attempt in itertools.count(1):
            node, keys = self.members.current, self.keys.headers
            failure: MetadataError
            try:
                self.keys.refresh(deadline)
                result = call(node, until(deadline))
                self.members.note_answer()
                return result
            except (Unavailable, OutcomeUnknown) as error:
                failure = error
                self.members.note_failure(node, error, deadline)
                self.members.leave(node)
            except ValueError:
                # gRPC starts no call on a closed connection.
                if self.closed.is_set() or not node.is_closed:
                    raise
                failure = Unavailable("The client has moved to another cluster.", status=grpc.StatusCode.UNAVAILABLE)
            except Unauthenticated as error:
                if not has_renewed and self.keys.replace(keys, deadline) and may_repeat():
                    has_renewed = True
                    continue
                # Where members come and go, an address may now belong to a cluster with other keys. A second refusal settles it.
                if was_refused or not any(each.is_learned for each in self.members.nodes):
                    raise
                has_renewed, was_refused, failure = True, True, error
                self.members.leave(node)
            # Nobody waits before each node was asked: another one can probably do it.
            rounds, place = divmod(attempt, len(self.members.nodes))
            pause = 0.0 if place else min(_PAUSE_SECONDS * 2 ** min(rounds, 10), _PAUSE_SECONDS_MAX) * random.uniform(0.5, 1.0)
            if isinstance(failure, OutcomeUnknown) or not may_repeat() or now() + pause >= deadline:
                raise failure
            self.closed.wait(pause)
        raise AssertionError("the attempts have no end")
