"""The Python client follows a name to a new address. Each scene has its own network and its own /etc/hosts."""

import fcntl
import os
import pathlib
import socket
import struct
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import grpc
import pytest
from support.cluster import wait_until
from support.namespaces import unshare
from support.rpc import messages as m

# isort: split
from rustfs_metadata import Client, Unavailable, _connection

ENDPOINT = "pod.test:9200"
ALONE = 'mount --bind "$0/hosts" /etc/hosts; mount --bind "$0/resolv.conf" /etc/resolv.conf; exec "$@"'


class Pod:
    """Answers every call but GetFeatures with an empty message, and never ends a keep-alive."""

    def __init__(self, address):
        self.server = grpc.server(ThreadPoolExecutor(4), [self])
        self.server.add_insecure_port(f"{address}:9200")
        self.server.start()
        name(address)

    def service(self, details):
        def answer(requests, context):
            yield m.GetFeaturesResponse(transaction_ends=True).SerializeToString() if details.method.endswith("Features") else b""
            while details.method.endswith("KeepAlive") and context.is_active():
                time.sleep(0.05)

        return grpc.stream_stream_rpc_method_handler(answer)


def name(address):
    pathlib.Path("/etc/hosts").write_text(f"{address} pod.test\n" if address else "")


def answers(client):
    try:
        return client.get_bucket("b", timeout=0.05) is not None
    except Unavailable:
        return False


def moves(client):
    """The first call after the move succeeds, where gRPC alone would still be pausing."""
    pod = Pod("127.0.0.2")
    client.get_bucket("b")
    for address, is_gone_meanwhile in (("127.0.0.3", False), ("127.0.0.4", True)):
        pod.server.stop(None).wait()
        if is_gone_meanwhile:
            name(None)
        end = time.monotonic() + 1.5
        while time.monotonic() < end:
            assert not answers(client)
        pod = Pod(address)
        time.sleep(0.5)
        client._nodes.members.current.unary("GetBucket", m.GetBucketRequest(), m.GetBucketResponse, 20, True)


def loses_the_name_server(client):
    pod = Pod("127.0.0.2")
    client.get_bucket("b")
    pod.server.stop(None).wait()
    pod = Pod("127.0.0.2")
    name(None)
    time.sleep(0.3)
    client.get_bucket("b")


def closes_a_call_that_outlasts_the_move(client):
    old, node = Pod("127.0.0.2"), client._nodes.members.current
    call = node.keep_alive(iter([m.KeepAliveRequest()]))
    next(call)
    first = id(node._calls.channel())
    old.server.stop(60)
    new = Pod("127.0.0.3")
    wait_until(lambda: id(node._calls.channel()) != first, 20, "the channel is replaced")
    assert not call.done()
    client.close()
    wait_until(call.done, 20, "the call ends")
    new.server.stop(None)


@pytest.mark.parametrize("scene", [moves, loses_the_name_server, closes_a_call_that_outlasts_the_move])
def test_a_name(scene, tmp_path):
    (tmp_path / "hosts").touch()
    (tmp_path / "resolv.conf").write_text("nameserver 127.0.0.1\n")
    environment = {key: value for key, value in os.environ.items() if not key.lower().endswith("_proxy")}
    result = subprocess.run(
        [*unshare("--net", "--mount"), "sh", "-ec", ALONE, tmp_path, sys.executable, "-B", __file__, scene.__name__],
        check=False, env=environment, capture_output=True, text=True, timeout=120)
    assert result.returncode == 0, result.stderr


if __name__ == "__main__":
    with socket.socket() as each:
        fcntl.ioctl(each, 0x8914, struct.pack("16sh22x", b"lo", 1))  # Brings the loopback device up.
    # A loaded machine may take longer to connect than a call is meant to wait.
    _connection._WAIT_SECONDS = 20
    with Client([ENDPOINT], access_key="key", secret_key="secret", timeout=20) as own:
        globals()[sys.argv[1]](own)
