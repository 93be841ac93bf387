"""What a listing costs when it has to get past deleted keys, as at the head of a queue."""

# The modules that this one imports have no annotations.
# mypy: allow-untyped-calls

import statistics
import time

from cluster_faults import Faults, address
from clusters import Cluster
from figures import say
from object_load import object_load
from s3_client import S3Client

LIVE_KEYS = 1000


def listing_ms(client: S3Client, bucket: str, number: int) -> float:
    begin = time.monotonic()
    page = client.request("GET", f"/{bucket}", "list-type=2&max-keys=1")
    elapsed = time.monotonic() - begin
    if f"<Key>key-{number:016x}</Key>".encode() not in page:
        raise RuntimeError(f"the listing of {bucket} does not start with object {number}: {page.decode()}")
    return elapsed * 1000


class Deleted(Faults):
    def listing(self) -> None:
        count = self.bench.options.objects
        say(f"== A listing of one key behind {count} deleted keys, compared with a bucket without deletes")
        with Cluster(self.directory) as cluster:
            for bucket, keys in (("plain", LIVE_KEYS), ("queue", count + LIVE_KEYS)):
                object_load("create", cluster.s3_ports, bucket=bucket)
                object_load("put", cluster.s3_ports, bucket=bucket, keys=keys, ordered=True, size=64, clients=200)
            object_load("delete", cluster.s3_ports, bucket="queue", keys=count, ordered=True, clients=200)
            begin = time.monotonic()
            clients = [S3Client(address(cluster, member)) for member in range(cluster.count)]
            for second in (0, 5) if self.bench.options.quick else (0, 5, 15, 30, 45, 60):
                time.sleep(max(0, begin + second - time.monotonic()))
                medians = []
                for client in clients:
                    pairs = [(listing_ms(client, "queue", count), listing_ms(client, "plain", 0)) for _ in range(15)]
                    medians.append([statistics.median(column) for column in zip(*pairs)])
                # Each node compacts its own store, so the worst one counts.
                behind, usual = max(medians, key=lambda pair: pair[0] / pair[1])
                self.add(f"LIST behind deleted keys, after {second} s", behind, "ms")
            self.add("LIST without deleted keys", usual, "ms")
            self.add(f"LIST behind deleted keys, after {second} s, relative to none", behind / usual, "ratio", 2 if second == 60 else None)
            for client in clients:
                client.close()
