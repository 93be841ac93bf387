"""Data directories and backup files as earlier releases wrote them, for `test_releases.py`.

Each archive holds `node-N/data` for each node, `backup.snap`, and `contents.json`: what the release itself answered about its data.
The archives are never written again. To add those of a release, build it, and run this in `Tests/EndToEndTests`:

    RUSTFS_BINARY=/path/to/its/rustfs-metadata python -m releases COMMIT
"""

import pathlib

from support.cluster import Cluster

ARCHIVES = pathlib.Path(__file__).parent
KINDS = ("single", "cluster")
# The state of a cluster has the addresses of its members. No other test takes ports below 20000.
PEER_PORTS = [19517, 19518, 19519]
# No object matches the rule that names the webhook, so nothing is ever sent there.
WEBHOOK = 'notifications:\n  webhooks:\n    - name: archive\n      url: "http://127.0.0.1:19516/"\n'
SECRET = '"the-secret-of-the-clusters-in-these-archives"'


def has_users(release: str) -> bool:
    """The first release had no users, policies, secrets, notifications or change feed."""
    return release != "9f87a51"


def configure(directory: pathlib.Path, release: str, kind: str) -> Cluster:
    """The nodes of an archive that is, or will be, in the directory. They are not started."""
    cluster = Cluster(
        directory, 3 if kind == "cluster" else 1, raft={"max_log_entries": 100},
        security={"secret": SECRET} if has_users(release) else {}, extra=WEBHOOK if has_users(release) else "")
    cluster.outer_ports = PEER_PORTS[: len(cluster.nodes)]
    for node, port in zip(cluster.nodes, PEER_PORTS):
        node.peer_port = port
        cluster.write_configuration(node, engine="replicated" if kind == "cluster" else "local")
    return cluster
