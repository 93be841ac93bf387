"""Which cluster a client should use, given what the nodes say. Nothing here does I/O."""

from __future__ import annotations

from collections.abc import Container, Mapping
from typing import NamedTuple


class Claim(NamedTuple):
    """The cluster that a node says it is in. A single node has an empty id."""

    id: str
    epoch: int


class Cluster:
    def __init__(self) -> None:
        self.id, self.epoch = "", 0
        # The given endpoints that have named this id and epoch.
        self._homes: set[str] = set()
        self._superseded: set[str] = set()

    def note(self, endpoint: str, claim: Claim, is_given: bool) -> None:
        # A reinstatement raises the epoch and keeps the id, but not all the nodes.
        if claim.id == self.id and claim.epoch > self.epoch:
            self.epoch, self._homes = claim.epoch, set()
        if is_given and claim == (self.id, self.epoch):
            self._homes.add(endpoint)

    def is_challenged_by(self, endpoint: str, claim: Claim) -> bool:
        return claim.id != self.id and (claim.epoch >= self.epoch or (endpoint in self._homes and claim.id not in self._superseded))

    def choose(self, source: str, claims: Mapping[str, Claim], given: Container[str]) -> str | None:
        """Returns the endpoint whose cluster the client should move to. `source` has raised the question, and wins a tie."""
        best = max((each for each in claims if each in given), key=lambda each: (claims[each].epoch, each == source))
        if claims[best].epoch >= self.epoch:
            return best if claims[best].id != self.id else None
        # A lower epoch wins only where it has replaced our cluster. Silence is no evidence of that.
        taken = [each for each, claim in claims.items() if each in self._homes and claim.id == claims[source].id]
        return source if 2 * len(taken) > len(self._homes) and all(claim.id != self.id for claim in claims.values()) else None

    def move_to(self, claim: Claim) -> None:
        if self.id and claim.epoch > self.epoch:
            self._superseded.add(self.id)
        self.id, self.epoch, self._homes = claim.id, claim.epoch, set()
