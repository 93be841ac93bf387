"""A promotion by eacc0c1e, which had no epochs. Node 1 is the old site, and the standby nodes 2 and 3 survive it.

In `promoting`, the survivors were killed when one had become the founder and the other was still frozen. In `promoted`, they have
finished, and node 1 has learned that it is superseded. To write them again:

    RUSTFS_BINARY=/path/to/its/rustfs-metadata python -m releases.promotion
"""

import contextlib
import json
import pathlib
import subprocess
import tempfile
import time
from typing import Any

from support.admin import ADMIN_BINARY
from support.cluster import ENVIRONMENT, Cluster, Node, wait_until
from test_sites import FOUNDING, FROZEN, SUPERSEDED, eventually, promote, standing, wait_for_standing

from releases import ARCHIVES, SECRET, pack
from releases.__main__ import write_objects
from releases.contents import describe
from releases.controls import admin, page

INTERRUPTED = [FROZEN, FOUNDING]


def archive_of(stage: str) -> pathlib.Path:
    return ARCHIVES / "logs" / f"eacc0c1e-{stage}.tar.xz"


class TwoSites(Cluster):
    def __init__(self, directory: pathlib.Path) -> None:
        super().__init__(directory, 3, security={"secret": SECRET})
        for node, port in zip(self.nodes, [19526, 19527, 19528], strict=True):
            node.peer_port = port
            self.write_configuration(node)

    def replication_keys(self, node: Node, node_id: int | None = None, joins: bool = False) -> dict[str, Any]:
        address = f"127.0.0.1:{node.peer_port}"
        if node.number == 1:
            return {"site": "east", "node_id": 1, "nodes": json.dumps([{"id": 1, "address": address}])}
        return {
            "site": "west", "advertise_address": f'"{address}"', "join_url": f'"http://127.0.0.1:{self.nodes[0].admin_port}"',
            "join_token_file": f'"{self.directory}/token"'}


def write_archives(directory: pathlib.Path) -> None:
    with contextlib.closing(TwoSites(directory)) as cluster:
        old, *survivors = cluster.nodes
        cluster.wait_until_ready(nodes=[old.start()])
        wait_until(lambda: page(old, "/metadata/status")["nodes"][0].get("site") == "east", 60, "the site is recorded")
        (directory / "token").touch(0o600)
        (directory / "token").write_text(admin(old, "autopilot", "token", "--role", "member", "--site", "west", "--max-nodes", "2"))
        for node in survivors:
            cluster.wait_until_ready(nodes=[node.start()])
        write_objects(old)
        recorded = {"contents": describe(old, None)}
        wait_until(lambda: len({len(list(node.data.glob("metadata/mx/**/*"))) for node in cluster.nodes}) == 1, 60, "all have the bodies")
        cluster.wait_until_equal()

        def archive(stage: str, nodes: list[Node]) -> None:
            for node in nodes:
                node.kill()
            (directory / "contents.json").write_text(json.dumps(recorded, indent=1))
            pack(directory, archive_of(stage), ["contents.json", "token", *(f"node-{node.number}/data" for node in nodes)])

        old.kill()
        eventually(lambda: promote(survivors[0], "2,3"))
        arguments = ["site", "promote", "--survivors", "2,3", "--accept-loss", "--endpoint", f"http://127.0.0.1:{survivors[0].admin_port}"]
        with subprocess.Popen([ADMIN_BINARY, *arguments], env=ENVIRONMENT, stdin=subprocess.DEVNULL) as command:
            while FOUNDING not in map(standing, survivors) and command.poll() is None:
                time.sleep(0.001)
            command.kill()
        archive("promoting", survivors)
        assert sorted(map(standing, survivors)) == INTERRUPTED, "the moment was missed; try again"

        for node in survivors:
            node.start()
        eventually(lambda: promote(survivors[0], "2,3", "--accept-loss"))
        cluster.wait_until_ready(nodes=survivors)
        recorded["new_cluster_id"] = survivors[0].status()["cluster_id"]
        wait_for_standing(old.start(), SUPERSEDED)
        archive("promoted", cluster.nodes)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as name:
        write_archives(pathlib.Path(name))
