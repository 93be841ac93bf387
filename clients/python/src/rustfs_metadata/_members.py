"""Which cluster a client uses, and which nodes it asks: those that it was given, and then the members that their cluster names."""

from __future__ import annotations

import contextlib
import ipaddress
import math
import re
import socket
import threading
import weakref
from collections.abc import Callable, Sequence

from ._clock import Alarms, now, until
from ._cluster import Claim, Cluster
from ._generated import metadata_pb2 as m
from ._node import Node
from .errors import MetadataError

# The pause between surveys doubles from the first to the second, and starts over when a node fails.
_PAUSE_SECONDS, _PAUSE_SECONDS_MAX = 1.0, 30.0
_LEARNED_COUNT_MAX = 16
# The longest pause while another given endpoint could be promoted.
_PROMOTION_SECONDS = 5.0
# The longest that a silent endpoint delays the first call.
_START_SECONDS_MAX = 2.0


def _is_loopback(endpoint: str) -> bool:
    host = endpoint.removeprefix("dns:///").rpartition(":")[0].strip("[]")
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return host == "localhost"


def _aliases(endpoint: str) -> set[object]:
    host, _, port = endpoint.removeprefix("dns:///").rpartition(":")
    try:
        return {endpoint, *(found[4][:2] for found in socket.getaddrinfo(host.strip("[]"), port, type=socket.SOCK_STREAM))}
    except (OSError, ValueError):
        return {endpoint}


def _claim(features: m.GetFeaturesResponse) -> Claim:
    return Claim(features.cluster_id, int(features.cluster_epoch or 0))


def _spawn(work: Callable[..., None], *arguments: object) -> threading.Thread:
    thread = threading.Thread(target=work, args=arguments, name="rustfs-members", daemon=True)
    try:
        thread.start()
    except RuntimeError:
        # No thread can start while the interpreter exits, and calls must still work then.
        work(*arguments)
    return thread


def _join(thread: threading.Thread, deadline: float) -> None:
    if thread.is_alive():
        thread.join(until(deadline))


class Members:
    """Surveys run in the background, and add only members that have answered. So no call waits for one that a proxy hides."""

    def __init__(
        self, endpoints: Sequence[str], connect: Callable[[str, str, bool], Node], alarms: Alarms, has_tls: bool, discover: bool | None,
        failover_timeout: float,
    ) -> None:
        self._connect, self._alarms, self._has_tls, self._failover_timeout = connect, alarms, has_tls, failover_timeout
        self._discovers, self._may_go_direct = discover is not False, bool(discover)
        # Even the check of the cluster id carries the keys, and only TLS shows who has an address by now.
        self._may_leave_host = has_tls or bool(discover)
        self._given = [connect(endpoint, "", False) for endpoint in endpoints]
        self.nodes, self.current = self._given, self._given[0]
        # A node that is no longer asked may still have calls.
        self._opened = weakref.WeakSet(self._given)
        self._lock = threading.RLock()
        self._cluster, self._has_chosen = Cluster(), False
        self._choosing: threading.Thread | None = None
        # Taken before any other lock.
        self._moving = threading.RLock()
        self._is_closed = False
        self.move_count = 0
        # Called when no call can reach the old cluster any more, and none the new one yet.
        self.on_move: list[weakref.WeakMethod[Callable[[], None]]] = []
        self._pause, self._due = _PAUSE_SECONDS, math.inf
        self._resumes = 0.0
        reference = weakref.ref(self)

        def start() -> None:
            if members := reference():
                threading.Thread(target=members._run, name="rustfs-members", daemon=True).start()

        self._start = start

    def after(self, node: Node) -> Node:
        nodes = self.nodes
        return nodes[(nodes.index(node) + 1) % len(nodes) if node in nodes else 0]

    def leave(self, node: Node, to: Node | None = None) -> None:
        """Has the next call go to another node than this one."""
        with self._lock:
            if self.current is node:
                self.current = to if to and to in self.nodes else self.after(node)
            if self._cluster.id:
                self._pause = _PAUSE_SECONDS
                self._schedule(self._pause)

    def note_answer(self) -> None:
        """Starts the surveys."""
        if self._due == math.inf and now() >= self._resumes:
            self._schedule(0)

    def note_features(self, node: Node, features: m.GetFeaturesResponse, deadline: float) -> bool:
        """Returns whether the node may get a call. The surveys rest while no node names a cluster, as with a single node."""
        is_first = not self._has_chosen
        if features.cluster_id or is_first:
            self._consider(node, _claim(features), deadline)
        if features.cluster_id:
            self.note_answer()
        elif not self._cluster.id:
            self._resumes = now() + _PAUSE_SECONDS_MAX
        return self._has_chosen and (features.cluster_id == self._cluster.id or not (features.cluster_id or is_first))

    def note_failure(self, node: Node, error: MetadataError, deadline: float = 0) -> None:
        """Considers a move if the node has refused a call because it is in another cluster."""
        if error._other_cluster:
            self._consider(node, Claim(*error._other_cluster), deadline)

    def _consider(self, source: Node, claim: Claim, deadline: float) -> None:
        """Waits for the choice until `deadline`. It goes on after that, so that a short timeout neither prevents nor rushes a move."""
        with self._moving:
            self._cluster.note(source.endpoint, claim, source in self._given)
            if source not in self._given or (self._has_chosen and not self._cluster.is_challenged_by(source.endpoint, claim)):
                return
            if len(self.nodes) == 1:
                self._choose(source, {source.endpoint: claim})
                return
            if not (self._choosing and self._choosing.is_alive()):
                at_start = min(self._failover_timeout / 10, _START_SECONDS_MAX, until(deadline) / 2)
                ends = now() + (self._failover_timeout / 3 if self._has_chosen else at_start)
                self._choosing = _spawn(lambda: self._choose(source, {**self._ask_others(source, ends), source.endpoint: claim}))
            choosing = self._choosing
        _join(choosing, deadline)

    def _ask_others(self, source: Node, deadline: float) -> dict[str, Claim]:
        claims = {}

        def ask(endpoint: str) -> None:
            # The usual connection may still be backing off from a node that has just restarted.
            with contextlib.closing(self._connect(endpoint, self._cluster.id, False)) as node:
                try:
                    claims[endpoint] = _claim(node.features(deadline))
                except MetadataError as error:
                    if error._other_cluster:
                        claims[endpoint] = Claim(*error._other_cluster)

        for thread in [_spawn(ask, node.endpoint) for node in self.nodes if node is not source]:
            _join(thread, deadline)
        return claims.copy()

    def _choose(self, source: Node, claims: dict[str, Claim]) -> None:
        endpoints = [node.endpoint for node in self._given]

        def note_all() -> None:
            for endpoint, claim in claims.items():
                self._cluster.note(endpoint, claim, endpoint in endpoints)

        with self._moving:
            note_all()
            if not self._is_closed and (chosen := self._cluster.choose(source.endpoint, claims, endpoints)):
                self._move(endpoints.index(chosen), claims[chosen])
                note_all()
            is_first, self._has_chosen = not self._has_chosen, True
        if is_first and self._cluster.id and len(claims) < len(endpoints) and not (self._discovers or self._is_closed):
            _spawn(self._ask_again, source)

    def _ask_again(self, source: Node) -> None:
        """Without surveys, nothing else would find a promoted node that was merely too slow for the first call."""
        claims = self._ask_others(source, now() + self._failover_timeout)
        with self._moving:
            if any(claim.epoch > self._cluster.epoch for claim in claims.values()):
                self._choose(source, claims)

    def _move(self, index: int, claim: Claim) -> None:
        given = self._given
        if self._cluster.id:
            for node in list(self._opened):
                node.close()
            self.move_count += 1
            for reference in self.on_move:
                if forget := reference():
                    forget()
            given = [self._connect(node.endpoint, claim.id, False) for node in given]
        else:
            for node in given:
                node.cluster_id = claim.id
        with self._lock:
            self._cluster.move_to(claim)
            self.nodes = self._given = given
            self.current, self._opened = given[index], weakref.WeakSet(given)

    def close(self) -> None:
        with self._moving, self._lock:
            self._discovers, self._is_closed = False, True
            self._alarms.clear(self._start)
        for node in list(self._opened):
            node.close()

    def _schedule(self, seconds: float) -> None:
        with self._lock:
            # During a survey, `_due` is in the past.
            if self._discovers and now() + seconds < self._due:
                self._due = now() + seconds
                self._alarms.set(self._start, self._due)

    def _run(self) -> None:
        # gRPC raises ValueError once the client is closed, or has moved to another cluster.
        with contextlib.suppress(ValueError):
            self._survey()
        with self._lock:
            self._due, self._resumes = math.inf, now() + _PAUSE_SECONDS_MAX
            if self._cluster.id:
                self._schedule(self._pause)
                # At a learned node, writes are lost for as long as a promotion goes unnoticed.
                self._pause = min(2 * self._pause, _PAUSE_SECONDS_MAX if self.current in self._given else _PAUSE_SECONDS)
                if len(self._given) > 1:
                    self._pause = min(self._pause, _PROMOTION_SECONDS)

    def _survey(self) -> None:
        answers: dict[Node, m.GetFeaturesResponse] = {}

        def ask(node: Node) -> m.GetFeaturesResponse:
            if node not in answers:
                try:
                    answers[node] = node.features()
                except MetadataError as error:
                    other, epoch = error._other_cluster or ("", 0)
                    answers[node] = m.GetFeaturesResponse(cluster_id=other, cluster_epoch=str(epoch))
            return answers[node]

        def is_ours(node: Node) -> bool:
            return bool(self._cluster.id) and ask(node).cluster_id == self._cluster.id

        given, current = self._given, self.current
        for node in dict.fromkeys([current, *given]):
            found = _claim(ask(node))
            # Only a newer cluster is a reason to leave a given node that works. A learned member just stands in for the given ones.
            if found.id and (is_ours(node) or node is current or current.is_learned or found.epoch > self._cluster.epoch):
                self._consider(node, found, math.inf)
            if given is not self._given or not self._cluster.id:
                return
        if (source := next(filter(is_ours, [current, *self.nodes]), None)) is None:
            return
        learned = {node.endpoint: node for node in self.nodes if node.is_learned}
        named = self._candidates(ask(source).members)
        if not (named or learned):
            return
        # A node that has just started may not know all members yet.
        kept = [node for node in learned.values() if any(each.endpoint == node.endpoint for each in named) or is_ours(node)]
        reached = {ask(node).node_id for node in self._given if is_ours(node)}
        for member in named:
            is_new = member.endpoint not in learned and member.node_id not in reached
            if is_new and len(kept) < _LEARNED_COUNT_MAX and is_ours(node := self._open(member.endpoint)):
                kept.append(node)
        with self._lock:
            if given is not self._given:
                return
            self.nodes = given + kept
            if self.current not in self.nodes:
                self.current = given[0]
        if current not in self._given and (home := next((node for node in self._given if is_ours(node) and node.is_serving()), None)):
            self.leave(current, to=home)

    def _candidates(self, members: Sequence[m.Member]) -> list[m.Member]:
        given = [node.endpoint for node in self._given]
        # Going around a proxy or a tunnel could expose the keys, so a given endpoint must be a member's own.
        if not self._may_go_direct:
            known = set().union(*map(_aliases, given))
            if not any(known & _aliases(each.endpoint) for each in members):
                return []
            self._may_go_direct = True
        return [
            each for each in sorted(members, key=lambda each: not each.voter)
            if each.tls == self._has_tls and each.endpoint not in given
            # gRPC also accepts other kinds of targets, such as local sockets.
            and re.fullmatch(r"(?!unix(-abstract)?:)([\w.-]+|\[[\w:.%]+\]):\d+", each.endpoint)
            and (any(map(_is_loopback, given)) if _is_loopback(each.endpoint) else self._may_leave_host)
        ]

    def _open(self, endpoint: str) -> Node:
        with self._moving:
            if self._is_closed:
                raise ValueError("The client is closed.")
            node = self._connect(endpoint, self._cluster.id, True)
            self._opened.add(node)
            return node
