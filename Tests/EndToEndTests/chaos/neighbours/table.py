"""What a row is. Its name is `interface:Call`, or `interface:Call+form` for another expensive form of the call."""

import functools
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any

from support.provider import Provider

from .flood import Script
from .tenant import Http, Ports, Rpc, Tenant


class Noisy(Tenant):
    """Each row has a new account, so that a row which uses up an allowance cannot make the next one harmless.

    Data that takes long to write belongs to the account `stock`, which the rows share.
    """

    def __init__(self, name: str, ports: Ports, stock: Tenant, provider: Provider) -> None:
        super().__init__(name, ports)
        self.stock, self.provider = stock, provider


Load = Http | Rpc | Sequence[Script]


@dataclass(frozen=True)
class Row:
    name: str
    prepare: Callable[[Noisy], Load]
    # It runs for longer, because its requests or answers take a while to pile up.
    heavy: bool

    @property
    def call(self) -> str:
        return self.name.partition("+")[0]

    def scripts(self, tenant: Noisy) -> Sequence[Script]:
        """The first one is the proof: it is sent alone, and must succeed."""
        load = self.prepare(tenant)
        if isinstance(load, Http):
            return [[load]]
        return [[load]] if isinstance(load, Rpc) else load


ROWS: list[Row] = []
Prepare = Callable[..., Load]


def add(name: str, prepare: Prepare, heavy: bool = False, **arguments: Any) -> Prepare:
    ROWS.append(Row(name, functools.partial(prepare, **arguments), heavy))
    return prepare


def row(name: str, heavy: bool = False, **arguments: Any) -> Callable[[Prepare], Prepare]:
    return lambda prepare: add(name, prepare, heavy, **arguments)
