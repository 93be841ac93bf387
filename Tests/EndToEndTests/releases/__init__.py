"""Data directories and backup files as earlier releases wrote them, for `test_releases.py`.

Each archive holds `node-N/data` for each node, `backup.snap`, and `contents.json`: what the release itself answered about its data.
From eacc0c1e on, it also holds `keyring`, the keys of the outside store in `store`, and the join `token` of a standby node.
From 9b9d3d0a on, it holds the self-contained `full.snap` and the differential `backup.diff.snap` too.
`backlog.py`, `flood.py`, `spill.py` and `promotion.py` write the archives in `logs`.
The archives are never written again. To add those of a release, build it, and run this in `Tests/EndToEndTests`:

    RUSTFS_TEST_STORE=http://ACCESS_KEY:SECRET_KEY@HOST:PORT RUSTFS_BINARY=/path/to/its/rustfs-metadata python -m releases COMMIT
"""

import json
import pathlib
import subprocess
from typing import Any

from support.cluster import Cluster, Node
from support.outside import OutsideBucket, stores_section

ARCHIVES = pathlib.Path(__file__).parent
KINDS = ("single", "cluster")
# The state of a cluster has the addresses of its members. No other test takes ports below 20000.
PEER_PORTS = [19517, 19518, 19519, 19520]
# No object matches the rule that names the webhook, so nothing is ever sent there.
WEBHOOK = 'notifications:\n  webhooks:\n    - name: archive\n      url: "http://127.0.0.1:19516/"\n'
SECRET = '"the-secret-of-the-clusters-in-these-archives"'


def has_users(release: str) -> bool:
    """The first release had no users, policies, secrets, notifications or change feed."""
    return release != "9f87a51"


def has_controls(release: str) -> bool:
    """Whether it has what `controls.py` writes."""
    return release not in ("9f87a51", "bac53a4")


def has_differentials(release: str) -> bool:
    """Whether its archives have a differential backup and request ids."""
    return has_controls(release) and release != "eacc0c1e"


def pack(directory: pathlib.Path, archive: pathlib.Path, names: list[str]) -> None:
    # The log's segments are mostly zeros.
    for segment in directory.glob("node-*/data/raft/log/*.log"):
        subprocess.run(["fallocate", "--dig-holes", segment], check=True)
    # With the large dictionary, the copies of an encrypted body take the space of one.
    subprocess.run(
        ["tar", "--create", "-I", "xz -9", "--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--directory", directory,
         "--file", archive, *names], check=True)


class Archived(Cluster):
    """The nodes of an archive that is, or will be, in the directory. They are not started."""

    def __init__(self, directory: pathlib.Path, release: str, kind: str, outside: OutsideBucket | None) -> None:
        self.engine = "replicated" if kind == "cluster" else "local"
        self.has_sites, self.outside = kind == "cluster" and has_controls(release), outside
        extra = (WEBHOOK if has_users(release) else "") + (stores_section(outside) if outside else "")
        if (directory / "keyring").exists():
            extra += f"encryption: {{keyring_file: '{directory}/keyring', allow_sse_c_without_tls: true}}\n"
        super().__init__(
            directory, 4 if self.has_sites else 3 if kind == "cluster" else 1, raft={"max_log_entries": 100},
            security={"secret": SECRET} if has_users(release) else {}, extra=extra,
            # A cache would hide whether the store can be read.
            storage={"cache_bytes": 0} if outside else None)
        for node, port in zip(self.nodes, PEER_PORTS):
            node.peer_port = port
            self.write_configuration(node, engine=self.engine)

    def replication_keys(self, node: Node, node_id: int | None = None, joins: bool = False) -> dict[str, Any]:
        if node.number == 4:
            return {
                "site": "west", "advertise_address": f'"127.0.0.1:{node.peer_port}"',
                "join_url": f'"http://127.0.0.1:{self.nodes[0].admin_port}"', "join_token_file": f'"{self.directory}/token"'}
        founders = [{"id": each.number, "address": f"127.0.0.1:{port}"} for each, port in zip(self.nodes[:3], PEER_PORTS)]
        return {"node_id": node.number, "nodes": json.dumps(founders), **({"site": "east"} if self.has_sites else {})}

    def start_nodes(self) -> None:
        """Unlike `start`, it also works for a single node."""
        for node in self.nodes:
            node.start()
        self.wait_until_ready()
