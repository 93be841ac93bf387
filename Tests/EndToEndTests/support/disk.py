"""Disks that go wrong: a small file system for one node's data, and faults of one of a node's directories."""

import contextlib
import os
import pathlib
import subprocess

from support.cluster import ENVIRONMENT

PARTS = {"log": "raft/log", "store": "metadata/kv", "bodies": "metadata/mx"}


class SmallDisk:
    """A file system in memory. Needs root: `subprocess.CalledProcessError` or OSError where it cannot be mounted."""

    CHUNK_BYTES = 1 << 20

    def __init__(self, path, size="1g"):
        self.path = path
        self.filler = path / "filler"
        path.mkdir(parents=True)
        subprocess.run(
            ["mount", "-t", "tmpfs", "-o", f"size={size}", "tmpfs", str(path)], check=True, capture_output=True, text=True
        )

    @property
    def available(self):
        found = os.statvfs(self.path)
        return found.f_bavail * found.f_frsize

    def fill(self, leaving=0):
        """Takes all room but so many bytes, within one chunk."""
        with open(self.filler, "ab", buffering=0) as file:
            try:
                while self.available > leaving:
                    file.write(bytes(min(self.CHUNK_BYTES, self.available - leaving)))
            except OSError:
                pass

    def clear(self):
        self.filler.unlink(missing_ok=True)

    def close(self):
        subprocess.run(["umount", "--lazy", str(self.path)], check=False)


class SickDisks:
    """Preloads faults.c into the nodes of a cluster that has not started yet. Needs no privileges."""

    def __init__(self, cluster):
        library, source = cluster.directory / "faults.so", pathlib.Path(__file__).with_name("faults.c")
        subprocess.run(["cc", "-Wall", "-Werror", "-shared", "-fPIC", "-o", library, source, "-ldl"], check=True)
        for node in cluster.nodes:
            node.environment |= {"LD_PRELOAD": f"{library} {ENVIRONMENT.get('LD_PRELOAD', '')}", "FAULTS": str(node.directory)}

    @contextlib.contextmanager
    def fault(self, node, part, how, room=0):
        """The disk of one of the `PARTS` is `hanging`, `failing`, or `full` but for `room` bytes."""
        link = node.directory / how
        (node.directory / "room").write_text(str(room))
        link.symlink_to((node.data / PARTS[part]).resolve())
        try:
            yield
        finally:
            link.unlink()

    def slow_down(self, node, milliseconds):
        """Every sync of the node takes so much longer."""
        (node.directory / "slow").write_text(str(milliseconds))
