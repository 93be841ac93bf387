"""Runs the load generator in Benchmarks/object-load."""

# The modules that this one imports have no annotations.
# mypy: allow-untyped-calls

import subprocess
from collections.abc import Sequence
from typing import Self

from figures import ROOT, words

TOOLS = ROOT / ".build" / "bench-tools"


class ObjectLoad:
    """A load that runs in the background, at most until the `with` block ends. The options are the generator's flags."""

    def __init__(self, kind: str, ports: Sequence[int], **options: object) -> None:
        flags = {"kind": kind, "ports": ",".join(map(str, ports)), **options}
        command = [str(TOOLS / "object-load"), *(f"-{name.replace('_', '-')}={value}" for name, value in flags.items())]
        self.process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        self.first_error = ""

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.process.kill()
        self.process.wait()

    def finish(self) -> dict[str, float]:
        """Waits for the figures. Raises an error if a request failed and no retry succeeded."""
        output, log = self.process.communicate()
        self.first_error = log.strip()
        figures: dict[str, float] = words(output)
        if self.process.returncode or figures["abandoned"]:
            raise RuntimeError(self.first_error or f"object-load exited with status {self.process.returncode}")
        return figures

    def stop(self) -> dict[str, float]:
        self.process.terminate()
        return self.finish()


def object_load(kind: str, ports: Sequence[int], **options: object) -> dict[str, float]:
    with ObjectLoad(kind, ports, **options) as load:
        return load.finish()
