"""A session protects writes against their own retries, at a lower cost to the cluster than request ids."""

from __future__ import annotations

import contextlib
import itertools
import os
from collections.abc import Iterator

from ._clock import now
from .credentials import Headers

# A ticket is valid for six minutes, of which the retries may need five.
SESSION_SECONDS = 60


def request_id() -> Headers:
    return (("x-rustfs-request-id", os.urandom(16).hex()),)


class Session:
    """Lasts as long as its ticket is fresh. It needs no lock, because each step on a list or a counter is atomic."""

    def __init__(self, ticket: int) -> None:
        """`ticket`: 0 if the cluster has no sessions."""
        self._ticket, self._name = ticket, f"{os.urandom(16).hex()}.{ticket}"
        self._process, self._ends = os.getpid(), now() + SESSION_SECONDS
        self._free_slots: list[int] = []
        self._new_slots, self._sequence = itertools.count(), itertools.count(1)

    @property
    def is_usable(self) -> bool:
        # A forked child would give its calls the same numbers as its parent does.
        return now() < self._ends and os.getpid() == self._process

    def end(self) -> None:
        self._ends = 0

    @contextlib.contextmanager
    def call(self) -> Iterator[Headers]:
        """The headers for all attempts at one write."""
        if not self._ticket:
            yield request_id()
            return
        try:
            slot = self._free_slots.pop()
        except IndexError:
            slot = next(self._new_slots)
        try:
            yield ("x-rustfs-session", self._name), ("x-rustfs-call", f"{slot}.{next(self._sequence)}")
        finally:
            self._free_slots.append(slot)
