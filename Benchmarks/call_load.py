"""Runs the load generator in Benchmarks/call-load."""

# The modules that this one imports have no annotations.
# mypy: allow-untyped-calls

import subprocess
from collections.abc import Sequence
from typing import Self

from figures import words
from object_load import TOOLS

PUTS_PER_TRANSACTION = 10


def call_command(kind: str, ports: Sequence[int], **options: object) -> list[str]:
    """The options are the generator's flags."""
    flags = {"ports": ",".join(map(str, ports)), **options}
    return [str(TOOLS / "call-load"), *(f"-{name.replace('_', '-')}={value}" for name, value in flags.items()), kind]


class Watchers:
    """Watches that are open during the `with` block."""

    def __init__(self, ports: Sequence[int], **options: object) -> None:
        self.command = call_command("watch", ports, **options)

    def __enter__(self) -> Self:
        self.process = subprocess.Popen(self.command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.next_line()
        return self

    def __exit__(self, error: object, *_: object) -> None:
        self.process.communicate()
        if self.process.returncode and not error:
            raise RuntimeError(f"a watch failed: {' '.join(self.command)}")

    def next_line(self) -> str:
        assert self.process.stdout
        line: str = self.process.stdout.readline()
        if not line:
            raise RuntimeError(f"a watch failed: {' '.join(self.command)}")
        return line

    def wait_for_changes(self) -> float:
        """Waits until every watch has had all its changes, and returns the CPU seconds that receiving them took."""
        return float(words(self.next_line())["generator_cpu_seconds"])
