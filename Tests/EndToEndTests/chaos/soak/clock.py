"""The model's clock."""

import threading
import time


class Clock:
    """Never goes back, but follows the wall clock when that jumps ahead, as it does after a virtual machine was paused.

    Retention and lifecycle rules go by the wall clock, so their deadlines really do pass in such a jump.
    """

    def __init__(self) -> None:
        self.lock, self.offset = threading.Lock(), 0.0

    def __call__(self) -> float:
        with self.lock:
            wall, steady = time.time(), time.monotonic()
            self.offset = max(self.offset, wall - steady)
            return steady + self.offset


now = Clock()
