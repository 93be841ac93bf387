"""Two sites on one machine. Only the links between them are relayed, because the tests' proxy would take a core under load."""

# The modules that this one imports have no annotations.
# mypy: allow-untyped-calls

import contextlib
import os
import subprocess
import time
from pathlib import Path
from typing import Any

from object_load import TOOLS
from support.sites import Sites

ROUND_TRIP_MS = 80


class TwoSites(Sites):
    """Three voters in east, and three learners in west. With `west_directory`, the learners keep their data there."""

    def __init__(self, directory: str, west_directory: str | None = None, **options: Any) -> None:
        self.west_directory = west_directory
        super().__init__(directory, standby={"west": 3}, **options)
        east, west = [str(node.peer_port) for node in self.nodes], [str(peer) for _, _, peer, _, _ in self.unused_ports[:3]]
        self.detours = {
            site: {"LD_PRELOAD": str(TOOLS / "detour.so"), "FAR_PORTS": f",{','.join(far)},"}
            for site, far in (("east", west), ("west", east))
        }
        for node in self.nodes:
            node.environment.update(self.detours["east"])
        command = [str(TOOLS / "far-link"), f"-round-trip={ROUND_TRIP_MS}ms", *east, *west]
        self.link = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, start_new_session=True)
        if not (self.link.stdout and self.link.stdout.readline()):
            raise RuntimeError("far-link did not start")

    def applicant(self, *arguments: Any, **options: Any) -> Any:
        node = super().applicant(*arguments, **options)
        node.environment.update(self.detours["west"])
        if self.west_directory:
            node.data = Path(self.west_directory) / node.directory.name
            self.write_configuration(node)
        return node

    def prefer_east(self) -> None:
        """Leaves west and the link only the processor time that others do not want."""
        for pid in [self.link.pid, *(node.process.pid for node in self.site("west"))]:
            process = Path(f"/proc/{pid}")
            for thread in (process / "task").iterdir():
                with contextlib.suppress(ProcessLookupError):
                    os.sched_setscheduler(int(thread.name), os.SCHED_IDLE, os.sched_param(0))
            # Each has its own session, and many kernels share the time among sessions first.
            if (process / "autogroup").exists():
                # Only root may do this more than ten times a second.
                time.sleep(0.2)
                (process / "autogroup").write_text("19")

    def close(self) -> None:
        super().close()
        self.link.communicate()
