"""Reads in transactions need no log entry, and those in an earlier release's log do not exhaust a node's memory."""

import contextlib
import pathlib
import re
import subprocess

import pytest
from releases import flood
from support.clients import make_client
from support.rpc import Store


def peak_mebibytes(node):
    return int(re.search(r"VmHWM:\s+(\d+) kB", pathlib.Path(f"/proc/{node.process.pid}/status").read_text())[1]) >> 10


@pytest.mark.long
def test_a_log_full_of_reads_is_replayed_in_less_memory_than_its_results(tmp_path):
    subprocess.run(["tar", "--extract", "--no-same-owner", "--file", flood.ARCHIVE, "-C", tmp_path], check=True)
    with contextlib.closing(flood.cluster_in(tmp_path)) as cluster:
        node = cluster.start(120).nodes[0]
        make_client(node).put_object(Bucket="flood", Key="last", Body=b"after the reads")
        assert cluster.wait_until_equal()[0] > flood.COUNT
        assert max(map(peak_mebibytes, cluster.nodes)) < flood.COUNT


def test_a_transaction_that_only_reads_sees_other_nodes_writes_without_an_entry(own_cluster):
    nodes = own_cluster(3).start().nodes
    s3, stores = make_client(nodes[0]), [Store(node.grpc_address) for node in nodes]
    s3.create_bucket(Bucket="reads")
    reads, indexes = [{"get": {"bucket": "reads", "key": "key"}}] * 2, []
    for number in range(20):
        s3.put_object(Bucket="reads", Key="key", Body=b"%d" % number)
        for store in reversed(stores):
            answer = store.Commit(operations=reads)
            assert [result.get.data for result in answer.results] == [b"%d" % number] * 2
            indexes.append(answer.applied_index)
    # The puts, and a few entries of the cluster's own.
    assert indexes[-1] - indexes[0] < 40
