"""What the disk that three nodes share allows for three copies."""

import shutil
import subprocess
import time
from pathlib import Path


def three_writes(directory: Path, byte_count: int) -> float:
    """The bytes per second of each of three files that dd writes and syncs at once, in a directory that is removed afterwards."""
    directory.mkdir(parents=True, exist_ok=True)
    command = ["dd", "if=/dev/zero", "bs=1M", f"count={byte_count >> 20}", "conv=fsync"]
    begin = time.monotonic()
    writers = [subprocess.Popen([*command, f"of={directory / str(number)}"], stderr=subprocess.DEVNULL) for number in range(3)]
    statuses = [writer.wait() for writer in writers]
    seconds = time.monotonic() - begin
    shutil.rmtree(directory)
    if any(statuses):
        raise RuntimeError("dd failed")
    return byte_count / seconds
