"""The directories of two nodes of eacc0c1e that were killed while applying transactions that read 1 MB each. To write them again:

    RUSTFS_BINARY=/path/to/its/rustfs-metadata python -m releases.flood
"""

import concurrent.futures
import contextlib
import pathlib
import signal
import subprocess
import tempfile
import time

from support.clients import make_client
from support.cluster import Cluster, wait_until
from support.rpc import Store
from support.server import freeze

from releases import ARCHIVES, SECRET

ARCHIVE = ARCHIVES / "logs" / "eacc0c1e-reads.tar.xz"
COUNT = 600


def cluster_in(directory: pathlib.Path) -> Cluster:
    cluster = Cluster(directory, 2, security={"secret": SECRET})
    cluster.outer_ports = [19521, 19522]
    for node, port in zip(cluster.nodes, cluster.outer_ports, strict=True):
        node.peer_port = port
        cluster.write_configuration(node)
    return cluster


def write_archive(directory: pathlib.Path) -> None:
    with contextlib.closing(cluster_in(directory)) as cluster, concurrent.futures.ThreadPoolExecutor(COUNT) as pool:
        node, peer = cluster.start().nodes
        s3 = make_client(node)
        s3.create_bucket(Bucket="flood")
        s3.put_object(Bucket="flood", Key="file", Body=b"x" * 128_000)
        clients, reads = [Store(node.grpc_address) for _ in range(40)], [{"get": {"bucket": "flood", "key": "file"}}] * 8
        for client in clients:
            client.Commit(operations=reads[:1])
        # They wait for a quorum together, so the session must keep all their results at once.
        freeze(peer.process)
        calls = [pool.submit(clients[number % len(clients)].Commit, operations=reads) for number in range(COUNT)]
        time.sleep(4)
        peer.process.send_signal(signal.SIGCONT)
        wait_until(lambda: node.status(30)["commit_index"] > COUNT, 20, "the commit")
        node.kill()
        peer.kill()
        concurrent.futures.wait(calls)
    for segment in directory.glob("node-*/data/raft/log/*.log"):
        subprocess.run(["fallocate", "--dig-holes", segment], check=True)
    subprocess.run(
        ["tar", "--create", "--xz", "--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--directory", directory,
         "--file", ARCHIVE, "node-1/data", "node-2/data"], check=True)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as name:
        write_archive(pathlib.Path(name))
