"""Deadlines, and what happens when they pass."""

from __future__ import annotations

import contextlib
import math
import threading
import time
from collections.abc import Callable

_BOOTTIME: int | None = getattr(time, "CLOCK_BOOTTIME", None)
# Longer waits overflow in gRPC and in `threading`.
_WAIT_SECONDS_MAX = min(threading.TIMEOUT_MAX, 365 * 24 * 3600)


def now() -> float:
    """Monotonic seconds. On Linux they include the time that the machine was suspended."""
    return time.monotonic() if _BOOTTIME is None else time.clock_gettime(_BOOTTIME)


def until(deadline: float) -> float:
    return min(max(0.0, deadline - now()), _WAIT_SECONDS_MAX)


class Alarms:
    """Runs short actions at their time, on one thread that ends soon after the last alarm."""

    def __init__(self) -> None:
        self._changed = threading.Condition()
        self._times: dict[Callable[[], object], float] = {}
        self._wakes = math.inf
        self._thread: threading.Thread | None = None

    def set(self, action: Callable[[], object], due: float) -> None:
        with self._changed:
            self._times[action] = due
            if not (self._thread and self._thread.is_alive()):
                self._thread = threading.Thread(target=self._run, name="rustfs-alarms", daemon=True)
                # No thread can start while the interpreter exits, and calls must still work then.
                with contextlib.suppress(RuntimeError):
                    self._thread.start()
            elif due < self._wakes:
                self._changed.notify()

    def clear(self, action: Callable[[], object]) -> None:
        with self._changed:
            self._times.pop(action, None)

    def _run(self) -> None:
        while True:
            with self._changed:
                self._wakes = min([now() + 1, *self._times.values()])
                self._changed.wait(until(self._wakes))
                if not self._times:
                    self._thread = None
                    return
                ripe = [action for action, due in self._times.items() if due <= now()]
                for action in ripe:
                    del self._times[action]
            for action in ripe:
                action()
