"""The CPU time of running processes and their threads, to the nanosecond."""

import contextlib
import time
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import NamedTuple

# By the thread's name and id.
Threads = dict[tuple[str, str], float]


def process_seconds(pids: Iterable[int]) -> float:
    """Includes threads that have ended. The clock's number is the one that clock_getcpuclockid(3) returns, which Python lacks."""
    return sum(time.clock_gettime(~pid << 3 | 2) for pid in pids)


def thread_seconds(pids: Iterable[int]) -> Threads:
    found = {}
    for task in (task for pid in pids for task in Path(f"/proc/{pid}/task").iterdir()):
        # It may end meanwhile.
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            found[(task / "comm").read_text().strip(), task.name] = int((task / "schedstat").read_text().split()[0]) / 1e9
    return found


class Spent(NamedTuple):
    seconds: float
    busiest_thread: str
    busiest_seconds: float


class Stopwatch:
    def __init__(self, pids: Sequence[int]) -> None:
        self.pids = pids
        self.threads, self.seconds = thread_seconds(pids), process_seconds(pids)

    def read(self) -> Spent:
        seconds = process_seconds(self.pids) - self.seconds
        most, name = max((now - self.threads.get(thread, 0), thread[0]) for thread, now in thread_seconds(self.pids).items())
        return Spent(seconds, name, most)
