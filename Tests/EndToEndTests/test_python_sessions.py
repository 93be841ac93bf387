"""The Python client protects its writes with a session where it can, and with request ids elsewhere."""

import concurrent.futures
import os
import re
import threading

import pytest
from support.cluster import wait_until
from test_python_client import connect
from test_request_ids import ticket_of

from rustfs_metadata import Unavailable, _nodes, _session  # isort: skip  (support.rpc has found it)


def protected(node):
    """The counts of writes in sessions and with request ids."""
    counts = dict(re.findall(r'grpc_protected_writes_total\{by="(\w+)"\} (\d+)', node.admin("/metrics")[1]))
    return int(counts.get("session", 0)), int(counts.get("request_id", 0))


def test_each_write_takes_effect_once_while_the_leader_dies(own_cluster):
    cluster = own_cluster().start()
    leader = cluster.wait_for_leader()
    nodes = sorted(cluster.nodes, key=lambda node: node is not leader)
    assert all(map(ticket_of, nodes))
    stop, counts = threading.Event(), [0] * 8

    def count(number):
        # A second application would fail its condition, and so would the successor of a lost write.
        revision = 0
        while not stop.is_set():
            revision = client.put_object("once", str(number), b"", if_revision=revision).revision
            counts[number] += 1

    with connect(*nodes) as client, concurrent.futures.ThreadPoolExecutor(len(counts)) as pool:
        client.create_bucket("once")
        writers = [pool.submit(count, number) for number in range(len(counts))]
        try:
            wait_until(lambda: min(counts) > 5, 60, "writes at the leader")
            leader.kill()
            before = max(counts)
            wait_until(lambda: min(counts) > before + 5 or any(writer.done() for writer in writers), 60, "writes at the others")
        finally:
            stop.set()
        for writer in writers:
            writer.result()
    in_sessions, with_ids = map(sum, zip(*map(protected, nodes[1:]), strict=True))
    assert in_sessions > 0 and with_ids == 0


def test_uploads_and_writes_without_a_valid_ticket_have_request_ids(own_server, monkeypatch):
    own_server.start()
    tickets = [1 << 60, 0]
    with connect(own_server) as client:
        client.create_bucket("ids")
        client.put_object("ids", "large", bytes(200_000))
        assert protected(own_server) == (1, 1)
        client._nodes._session.end()
        monkeypatch.setattr(_nodes, "Session", lambda _: _session.Session(tickets.pop(0)))
        for key, expected in [("refused", (2, 2)), ("older", (2, 3)), ("again", (2, 4))]:
            client.put_object("ids", key, b"", if_absent=True)
            assert protected(own_server) == expected


def test_slots_are_used_again_and_a_forked_child_needs_its_own_session(monkeypatch):
    session = _session.Session(5)
    with session.call() as first, session.call() as second:
        assert first[0] == second[0]
    with session.call() as third:
        assert [dict(each)["x-rustfs-call"] for each in (first, second, third)] == ["0.1", "1.2", "0.3"]
    assert session.is_usable
    monkeypatch.setattr(os, "getpid", lambda: -1)
    assert not session.is_usable


def test_a_client_changes_to_request_ids_when_its_cluster_has_lost_sessions(own_cluster):
    (node,) = own_cluster(1, replication={"cluster_version_max": 14}).start().nodes
    with connect(node) as client:
        client.create_bucket("old")
        client._nodes._session = _session.Session(5)
        with pytest.raises(Unavailable):
            client.put_object("old", "k", b"", timeout=2)
        client.put_object("old", "k", b"", if_absent=True)
