"""The node that the targets send their requests to."""

import contextlib
import pathlib
from collections.abc import Iterator

from support.cluster import Cluster, Node
from support.server import USERS

from chaos.neighbours.nodes import ports
from chaos.neighbours.tenant import Tenant

from .case import HANG_SECONDS, Finding


@contextlib.contextmanager
def running_node(directory: pathlib.Path, settings: str) -> Iterator[tuple[Node, Tenant]]:
    with contextlib.closing(Cluster(directory, count=1, extra=settings)) as cluster:
        cluster.start()
        node = cluster.nodes[0]
        root = Tenant(USERS["root"][0], ports(node), HANG_SECONDS)
        root.secret_key = USERS["root"][1]
        yield node, root
        if code := node.stop():
            raise Finding(f"the node exited with {code}")


def check_alive(node: Node) -> None:
    if node.admin("/health/live", HANG_SECONDS)[0] != 200:
        raise Finding(f"the node no longer answers:\n{node.log()[-2000:]}")
