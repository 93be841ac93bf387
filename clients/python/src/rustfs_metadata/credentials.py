"""Keys, and how they are replaced while a client runs."""

from __future__ import annotations

import base64
import math
import re
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from datetime import datetime

import grpc

from ._clock import now, until
from .errors import Unavailable

Headers = tuple[tuple[str, str], ...]

_FETCH_PAUSE_SECONDS = 0.5


@dataclass(frozen=True)
class Credentials:
    access_key: str
    secret_key: str = field(repr=False)
    session_token: str | None = field(default=None, repr=False)
    expires: datetime | None = None
    """If set, the client asks for new credentials halfway to this time."""


class Keys:
    """A client's current credentials. The provider runs on a thread of its own, so that it cannot hold a call beyond its timeout."""

    def __init__(self, source: Credentials | Callable[[], Credentials]) -> None:
        self._provider = source if callable(source) else None
        self._lock = threading.Lock()
        self._fetching: threading.Thread | None = None
        self._fetched = -math.inf
        self._failure: Exception | None = None
        self._adopt(source() if callable(source) else source)

    @property
    def can_renew(self) -> bool:
        return self._provider is not None

    def refresh(self, deadline: float) -> None:
        """Fetches credentials when they are due, and waits for them only if the present ones have expired."""
        if self._provider and now() >= self._due:
            self._fetch(self._provider).join(until(deadline) if now() >= self._expires else 0)

    def replace(self, refused: Headers, deadline: float) -> bool:
        """Returns whether there are other credentials than those. Raises `Unavailable` if the provider fails until `deadline`."""
        while self._provider and self.headers == refused:
            fetching = self._fetch(self._provider)
            fetching.join(until(deadline))
            is_running, failure = fetching.is_alive(), self._failure
            if not (is_running or failure):
                break
            if now() >= deadline:
                what = f"raised {type(failure).__name__}" if failure else "did not return in time"
                raise Unavailable(
                    f"The credentials were refused, and their provider {what}.", status=grpc.StatusCode.UNAVAILABLE) from failure
        return self.headers != refused

    def _fetch(self, provider: Callable[[], Credentials]) -> threading.Thread:
        def run() -> None:
            time.sleep(until(self._fetched + _FETCH_PAUSE_SECONDS))
            try:
                self._adopt(provider())
                self._failure = None
            except Exception as error:  # noqa: BLE001 (`replace` reports it)
                self._failure = error
            self._fetched = now()

        with self._lock:
            if not (self._fetching and self._fetching.is_alive()):
                self._fetching = threading.Thread(target=run, name="rustfs-credentials", daemon=True)
                self._fetching.start()
            return self._fetching

    def _adopt(self, given: Credentials) -> None:
        if not isinstance(given, Credentials):
            raise TypeError(f"credentials must be Credentials or a function that returns them, not {type(given).__name__}")
        if not isinstance(given.expires, datetime | None):
            raise TypeError(f"expires must be a datetime, not {type(given.expires).__name__}")
        # gRPC's own error would show the token.
        if re.search("[^ -~]", given.session_token or ""):
            raise ValueError("session_token must be printable ASCII, without a line break")
        keys = base64.b64encode(f"{given.access_key}:{given.secret_key}".encode()).decode()
        token = (("x-amz-security-token", given.session_token),) if given.session_token else ()
        self.headers: Headers = (("authorization", f"Basic {keys}"), *token)
        seconds = given.expires.timestamp() - time.time() if given.expires else math.inf
        if seconds <= 0:
            seconds = math.inf  # This machine's clock may be wrong, so the cluster decides.
        self._due, self._expires = now() + seconds / 2, now() + seconds
