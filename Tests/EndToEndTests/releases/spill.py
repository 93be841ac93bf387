"""The directories of two nodes of eacc0c1e whose logs end with two transactions that each change more than fits into memory.

The first fails at its last operation, and the second deletes all objects but one. To write them again:

    RUSTFS_BINARY=/path/to/its/rustfs-metadata python -m releases.spill
"""

import concurrent.futures
import contextlib
import pathlib
import shutil
import tempfile
import time

from support.cluster import Node
from support.rpc import Store
from support.server import freeze

from releases import ARCHIVES, pack
from releases.flood import cluster_in

ARCHIVE = ARCHIVES / "logs" / "eacc0c1e-spill.tar.xz"
COUNT = 999
ETAG = "ab" * 16


def counts(node: Node) -> tuple[int, int]:
    """Of the objects, and of the released bodies."""
    store = Store(node.grpc_address)
    return sum(len(page.objects) for page in store.ListObjects(bucket="older")), store.ListReleasedBodies(bucket="older").queue_length


def write_archive(directory: pathlib.Path) -> None:
    with contextlib.closing(cluster_in(directory)) as cluster, concurrent.futures.ThreadPoolExecutor() as pool:
        node = cluster.start().wait_for_leader()
        (peer,) = (each for each in cluster.nodes if each is not node)
        store = Store(node.grpc_address)
        store.CreateBucket(bucket="older")
        objects = [{"bucket": "older", "key": str(number).ljust(1000, "k")} for number in range(COUNT)]
        puts = [
            {"put": {"object": each, "external": {"description": each["key"].encode().ljust(64 << 10), "size": 1, "etag": ETAG}}}
            for each in objects]
        for first in range(0, COUNT, 50):
            store.Commit(operations=puts[first : first + 50])
        cluster.wait_until_equal()
        deletions = [{"delete": each} for each in objects]
        # It fails only if it sees the first deletion, which has left memory by then.
        check = {"check": {**objects[0], "conditions": {"if_match": [ETAG]}}}
        # Without a quorum, both stay in the leader's log, which then wins the next election.
        freeze(peer.process)
        for operations in ([*deletions, check], deletions[:-1]):
            pool.submit(store.Commit, operations=operations)
            time.sleep(0.3)
        time.sleep(2)
        cluster.close()
    # The release itself must come to what the test expects.
    with contextlib.closing(cluster_in(shutil.copytree(directory, directory / "copy"))) as cluster:
        assert counts(cluster.start(300).nodes[0]) == (1, COUNT - 1)
    (directory / "contents.json").write_text("{}")
    pack(directory, ARCHIVE, ["contents.json", "node-1/data", "node-2/data"])


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as name:
        write_archive(pathlib.Path(name))
