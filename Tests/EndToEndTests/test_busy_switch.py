"""A switch to a distant site that always lacks the newest bodies."""

import concurrent.futures
import threading

import pytest
from support.bodies import put, self_describing, wait_for_same_bodies
from support.cluster import wait_until
from test_health import CALM


@pytest.mark.long
def test_a_switch_ends_while_large_puts_keep_coming(own_sites):
    cluster = own_sites(voters={"east": 3}, standby={"west": 3}, round_trip_ms=80, raft=CALM).start()
    east, west = cluster.nodes[0], cluster.site("west")
    assert put(east, "/files", b"").status == 200
    statuses, over = [], threading.Event()

    def write():
        while not over.wait(0.005):
            number = len(statuses)
            statuses.append(put(east, f"/files/{number}", self_describing(number, 300_000)).status)

    with concurrent.futures.ThreadPoolExecutor() as pool:
        writer = pool.submit(write)
        try:
            wait_until(lambda: len(statuses) >= 30 or writer.done(), 60, lambda: "the first writes")
            cluster.run("site", "switch", "--to", "west")
        finally:
            over.set()
        writer.result()
    assert set(statuses) == {200}
    wait_for_same_bodies(west, len(statuses))
