"""A connection that follows its node's name to a new address."""

from __future__ import annotations

import re
import threading
import time
import weakref
from collections.abc import Callable
from typing import Any

import grpc

from ._clock import now

# The least time between two lookups of a name.
LOOKUP_SECONDS = 0.2
# How long a call waits for a new channel, before it makes do with the old one.
_WAIT_SECONDS = 0.1
_READY, _FAILED = grpc.ChannelConnectivity.READY.value[0], grpc.ChannelConnectivity.TRANSIENT_FAILURE.value[0]


def _state(channel: Any, connects: bool = False) -> Any:
    """gRPC's public way to ask takes a polling thread for each channel. Without this one, a channel is never replaced."""
    try:
        return channel._channel.check_connectivity_state(connects)
    except AttributeError:
        return _READY


class Connection:
    """While its channel is not connected, it tries a new one beside it, which looks the name up afresh.

    gRPC itself dials the old address first, and pauses for up to two minutes after lookups have failed, as they do while a pod is
    replaced. No option changes that. The old channel stays until the new one works, because it can do without a name server, and
    fails at once where a new one would hang."""

    def __init__(self, endpoint: str, connect: Callable[[], grpc.Channel]) -> None:
        self._connect, self._has_name = connect, not re.fullmatch(r"[\d.]+:\d+|\[.*|unix(-abstract)?:.*", endpoint)
        self._current = connect()
        self._next: grpc.Channel | None = None
        self._looked_up: float | None = None
        # A replaced channel may still finish calls. gRPC closes it when nothing refers to it any more.
        self._all = weakref.WeakSet([self._current])
        self._lock = threading.Lock()
        self._is_closed = False

    def __contains__(self, channel: grpc.Channel) -> bool:
        return channel in self._all

    def channel(self) -> grpc.Channel:
        """The channel for one call. Keep it until the call ends, or `close` may miss that call."""
        if not self._has_name:
            return self._current
        with self._lock:
            if self._is_closed:
                raise ValueError("The client is closed.")
            if self._looked_up is None:
                self._looked_up = now()
            elif _state(self._current) == _READY:
                self._next = None
            else:
                self._try_next(self._looked_up)
            return self._current

    def _try_next(self, looked_up: float) -> None:
        if now() >= looked_up + LOOKUP_SECONDS and (self._next is None or _state(self._next) == _FAILED):
            self._next, self._looked_up = self._connect(), (looked_up := now())
            self._all.add(self._next)
        if self._next is None:
            return
        while (state := _state(self._next, connects=True)) not in (_READY, _FAILED) and now() < looked_up + _WAIT_SECONDS:
            time.sleep(0.002)
        if state == _READY:
            self._current, self._next = self._next, None

    def close(self) -> None:
        with self._lock:
            self._is_closed = True
            channels = list(self._all)
        for channel in channels:
            channel.close()
