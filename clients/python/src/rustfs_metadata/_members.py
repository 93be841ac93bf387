"""Which nodes a client asks: those that it was given, and then the members that their cluster names."""

from __future__ import annotations

import contextlib
import ipaddress
import math
import re
import socket
import threading
import weakref
from collections.abc import Callable, Sequence

from ._clock import Alarms, now
from ._generated import metadata_pb2 as m
from ._node import Node
from .errors import MetadataError

# The pause between surveys doubles from the first to the second, and starts over when a node fails.
_PAUSE_SECONDS, _PAUSE_SECONDS_MAX = 1.0, 30.0
_LEARNED_COUNT_MAX = 16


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


class Members:
    """Surveys run in the background, and add only members that have answered. So no call waits for one that a proxy hides."""

    def __init__(
        self, endpoints: Sequence[str], connect: Callable[[str, str], Node], alarms: Alarms, has_tls: bool, discover: bool | None
    ) -> None:
        self._connect, self._alarms, self._has_tls = connect, alarms, has_tls
        self._discovers, self._may_go_direct = discover is not False, bool(discover)
        # Even the check of the cluster id carries the keys, and only TLS shows who has an address by now.
        self._may_leave_host = has_tls or bool(discover)
        self._given = [connect(endpoint, "") for endpoint in endpoints]
        self.nodes, self.current = self._given, self._given[0]
        # A node that is no longer asked may still have calls.
        self._opened = weakref.WeakSet(self._given)
        self._lock = threading.RLock()
        self._cluster_id = ""
        # The id and endpoint of every member that this cluster has named. A promoted node keeps both.
        self._seen: set[tuple[int, str]] = set()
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
            if self._cluster_id:
                self._pause = _PAUSE_SECONDS
                self._schedule(self._pause)

    def note_answer(self, features: m.GetFeaturesResponse | None = None) -> None:
        """Starts the surveys. They rest while no node names a cluster, as with a single node or an earlier release."""
        if features and not features.cluster_id:
            self._resumes = now() + _PAUSE_SECONDS_MAX
        elif self._due == math.inf and now() >= self._resumes:
            self._schedule(0)

    def close(self) -> None:
        with self._lock:
            self._discovers = False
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
        # gRPC raises ValueError once the client is closed.
        with contextlib.suppress(ValueError):
            self._survey()
        with self._lock:
            self._due, self._resumes = math.inf, now() + _PAUSE_SECONDS_MAX
            if self._cluster_id:
                self._schedule(self._pause)
                # At a learned node, writes are lost for as long as a promotion goes unnoticed.
                self._pause = min(2 * self._pause, _PAUSE_SECONDS_MAX if self.current in self._given else 2 * _PAUSE_SECONDS)

    def _survey(self) -> None:
        answers: dict[Node, m.GetFeaturesResponse] = {}

        def ask(node: Node) -> m.GetFeaturesResponse:
            if node not in answers:
                answers[node] = m.GetFeaturesResponse()
                with contextlib.suppress(MetadataError):
                    answers[node] = node.features()
            return answers[node]

        def is_ours(node: Node) -> bool:
            return bool(self._cluster_id) and ask(node).cluster_id == self._cluster_id

        # Only an endpoint that the caller gave, and that is in use, says which cluster is meant. A promotion changes the id.
        current = self.current
        if current not in self._given:
            current = next((node for node in self._given if self._is_promoted(ask(node)) and node.is_serving()), current)
        if current in self._given and ask(current).cluster_id not in ("", self._cluster_id):
            with self._lock:
                self._cluster_id, self._seen = ask(current).cluster_id, set()
                self.nodes, self.current = self._given, self.current if self.current in self._given else current
        learned = {node.endpoint: node for node in self.nodes if node not in self._given}
        if (source := next(filter(is_ours, [current, *self.nodes]), None)) is None:
            self._use([*self._given, *learned.values()])
            return
        self._seen.update((each.node_id, each.endpoint) for each in ask(source).members)
        named = self._candidates(ask(source).members)
        if not (named or learned):
            self._use(self._given)
            return
        # A node that has just started may not know all members yet.
        kept = [node for node in learned.values() if any(each.endpoint == node.endpoint for each in named) or is_ours(node)]
        reached = {ask(node).node_id for node in self._given if is_ours(node)}
        for member in named:
            is_new = member.endpoint not in learned and member.node_id not in reached
            if is_new and len(kept) < _LEARNED_COUNT_MAX and is_ours(node := self._open(member.endpoint)):
                kept.append(node)
        # A former member's address may belong to another cluster by now. But if ours is down, that may be its promoted standby.
        strangers = [node for node in self._given if ask(node).cluster_id not in ("", self._cluster_id) and source.is_serving()]
        self._use([node for node in self._given if node not in strangers] + kept)
        if current not in self._given and (home := next((node for node in self._given if is_ours(node) and node.is_serving()), None)):
            self.leave(current, to=home)

    def _is_promoted(self, answer: m.GetFeaturesResponse) -> bool:
        return answer.cluster_id != self._cluster_id and any(
            each.node_id == answer.node_id and (each.node_id, each.endpoint) in self._seen for each in answer.members)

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
        with self._lock:
            if not self._discovers:
                raise ValueError("The client is closed.")
            node = self._connect(endpoint, self._cluster_id)
            self._opened.add(node)
            return node

    def _use(self, nodes: list[Node]) -> None:
        with self._lock:
            self.nodes = nodes
            if self.current not in nodes:
                self.current = nodes[0]
