"""The change feed, as `rustfs-admin watch` and the administration interface have it."""

import json
import random
import subprocess
import threading
import types

from support.admin import ADMIN_BINARY, ask, rustfs_admin
from support.clients import make_client
from support.cluster import wait_until
from support.rpc import Store, failure


def s3_client(node):
    """Repeats what the change of a leader interrupts: none of the calls here has a second effect."""
    return make_client(types.SimpleNamespace(s3_url=f"http://127.0.0.1:{node.s3_port}"))


class Watcher:
    """Reads the feed from one node at a time, and goes on at another."""

    def __init__(self, cluster, seed):
        self.cluster, self.random = cluster, random.Random(seed)
        self.changes, self.position, self.is_ending = [], None, threading.Event()
        self.thread = threading.Thread(target=self.run)

    def run(self):
        while not self.is_ending.is_set():
            node = self.random.choice(self.cluster.nodes)
            place = f"after={self.position}" if self.position else "from=oldest"
            try:
                status, document = ask(node, "GET", f"/metadata/changes?{place}&wait_ms=200", timeout=5)
            except OSError:
                continue
            # A node may be behind the one that answered before, and then be killed.
            if status != 200:
                continue
            self.changes += document["changes"]
            self.position = document["position"]

    def end(self, count):
        wait_until(lambda: len(self.changes) >= count, 60, lambda: f"{len(self.changes)} of {count} changes")
        self.is_ending.set()
        self.thread.join()


def test_every_change_once_and_in_order(own_cluster):
    cluster = own_cluster()
    cluster.start()
    watchers = [Watcher(cluster, seed) for seed in range(3)]
    for watcher in watchers:
        watcher.thread.start()
    clients = [s3_client(node) for node in cluster.nodes]
    clients[0].create_bucket(Bucket="feed")
    draw = random.Random(1)
    expected = [("bucket-created", None)]
    for number in range(300):
        if number == 100:
            killed = cluster.wait_for_leader()
            killed.kill()
            clients = [s3_client(node) for node in cluster.nodes if node is not killed]
            cluster.wait_for_leader()
        key, client = f"k{draw.randrange(5)}", draw.choice(clients)
        live = [change for change in expected if change[1] == key]
        exists = live and live[-1][0] != "object-deleted"
        if exists and draw.random() < 0.3:
            client.delete_object(Bucket="feed", Key=key)
            expected.append(("object-deleted", key))
        elif exists and draw.random() < 0.2:
            client.put_object_tagging(Bucket="feed", Key=key, Tagging={"TagSet": [{"Key": "n", "Value": str(number)}]})
            expected.append(("tags-changed", key))
        else:
            client.put_object(Bucket="feed", Key=key, Body=str(number).encode())
            expected.append(("object-created", key))
    for watcher in watchers:
        watcher.end(len(expected))
        assert [(change["kind"], change.get("key")) for change in watcher.changes] == expected
        assert len({change["position"] for change in watcher.changes}) == len(expected)


def test_a_position_that_no_node_has_told_is_refused_at_once(server, bucket, own_cluster):
    # A node that waited for the index would outlast each request here.
    cluster = own_cluster(replication={"request_timeout_ms": 60_000}).start()
    s3_client(cluster.nodes[0]).create_bucket(Bucket=bucket)
    single = types.SimpleNamespace(grpc_address=server.grpc_address, admin_port=int(server.admin_url.rpartition(":")[2]))
    for node in (single, *cluster.nodes):
        store = Store(node.grpc_address)
        own = list(store.ListObjects(bucket=bucket))[-1].position.history
        for history, by_grpc, by_http in (
            (own, ("INVALID_ARGUMENT", "InvalidArgument"), (400, "MalformedRequest")),
            (own ^ 2, ("OUT_OF_RANGE", "HistoryChanged"), (410, "HistoryChanged")),
        ):
            watch = store.Watch(buckets=[bucket], after={"history": history, "index": 10**12}, timeout=20)
            assert failure(lambda: next(watch))[:2] == by_grpc
            status, document = ask(node, "GET", f"/metadata/changes?after={history}-{10**12}-0", timeout=20)
            assert (status, document["code"]) == by_http


def test_the_command_follows(own_cluster):
    cluster = own_cluster(1)
    cluster.start()
    node = cluster.nodes[0]
    s3 = s3_client(node)
    s3.create_bucket(Bucket="feed")
    command = [ADMIN_BINARY, "watch", "--from-oldest", "--bucket", "feed", "--prefix", "a/", "--endpoint", f"http://127.0.0.1:{node.admin_port}"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        try:
            s3.put_object(Bucket="feed", Key="b/1", Body=b"")
            s3.put_object(Bucket="feed", Key="a/1", Body=b"abc", Tagging="x=y")
            change = json.loads(process.stdout.readline())
            assert (change["key"], change["size"], change["tags"], change["actor"]) == ("a/1", 3, [{"key": "x", "value": "y"}], "rustfsadmin")
            s3.delete_object(Bucket="feed", Key="a/1")
            assert json.loads(process.stdout.readline())["kind"] == "object-deleted"
        finally:
            process.terminate()
    for after, code in (("1-1-0", "HistoryChanged"), ("x", "MalformedRequest")):
        status, document = ask(node, "GET", f"/metadata/changes?after={after}")
        assert document["code"] == code, document
    assert rustfs_admin("watch", "--after", "x", "--from-oldest", node=node).code == 64
    assert rustfs_admin("watch", "--after", "1-1-0", node=node).code == 1
