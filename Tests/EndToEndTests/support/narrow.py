"""Writes over links of 1 MB/s, for the tests and the benchmark. Needs only the standard library."""

import collections
import contextlib
import dataclasses
import http.client
import itertools
import os
import time
from concurrent.futures import ThreadPoolExecutor

BYTES_PER_SECOND = 1_000_000
CLIENTS, BODY_BYTES = 32, 100_000


@dataclasses.dataclass
class Burst:
    # By HTTP status, or by the name of the error.
    answers: collections.Counter[int | str]
    writes_per_second: float
    # How often each link, by (sender, receiver), has carried the bytes of each body.
    crossings: dict[tuple[int, int], float]


def narrow(cluster):
    links = itertools.permutations([node.number for node in cluster.nodes], 2)
    cluster.proxy.apply([{"from": sender, "to": receiver, "bytes_per_second": BYTES_PER_SECOND} for sender, receiver in links])


def burst(node, bucket, writes_each):
    """Every client puts so many objects through the node, one after the other."""

    def write(number, size=BODY_BYTES):
        with contextlib.closing(node.client(timeout=60)) as client:
            try:
                return client.request("PUT", f"/{bucket}/{number}", body=os.urandom(size)).status
            except (OSError, http.client.HTTPException) as error:
                return type(error).__name__

    before, began = node.cluster.proxy.traffic(), time.monotonic()
    with ThreadPoolExecutor(CLIENTS) as pool:
        answers = collections.Counter(pool.map(write, range(CLIENTS * writes_each)))
    seconds = time.monotonic() - began
    # Needless copies may still be queued. This write arrives after them.
    write("last", size=0)
    carried = node.cluster.proxy.traffic() - before
    return Burst(answers, answers[200] / seconds, {link: count / BODY_BYTES / answers.total() for link, count in carried.items()})
