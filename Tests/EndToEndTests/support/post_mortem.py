"""What the report of a failed test says about its servers."""

from support.cluster import OPEN_CLUSTERS
from support.server import STARTED_SERVERS

LINE_COUNT = 20
CRASH_MARKS = ("Fatal error", "*** Signal", "*** Program crashed", " crashed:")


def state(process, return_code=None):
    if process is None:
        return "not running" if return_code is None else f"stopped with status {return_code}"
    return "running" if process.poll() is None else f"exited with status {process.returncode}"


def excerpt(lines):
    """The end of a log. A backtrace is longer than that, so the lines that name its cause are kept too."""
    marks = [number for number, line in enumerate(lines) if any(mark in line for mark in CRASH_MARKS)]
    starts = [*marks[-len(CRASH_MARKS):], len(lines) - LINE_COUNT]
    return "\n".join(line[:400] for number, line in enumerate(lines) if any(0 <= number - start < LINE_COUNT for start in starts))


def sections():
    """A title and a text for each server that is still in use."""
    for server in list(STARTED_SERVERS):
        if server.process or server.data.exists():
            yield f"server {server.data.name}: {state(server.process, server.return_code)}", excerpt([line for _, line in server.lines])
    for cluster in list(OPEN_CLUSTERS):
        for node in cluster.nodes:
            if node.starts:
                yield f"{cluster.directory.name}, node {node.number}: {state(node.process)}", excerpt(node.log().splitlines())
