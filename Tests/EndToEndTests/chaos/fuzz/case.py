"""What the targets have in common."""

from collections.abc import Callable
from typing import NamedTuple


class Finding(Exception):
    """A crash, a hang or an internal error."""


class Case(NamedTuple):
    """`run` hands `data` to the server, and returns `ACCEPTED` or the name of a refusal."""

    data: bytes
    run: Callable[[], str]


ACCEPTED = "accepted"
HANG_SECONDS = 60
