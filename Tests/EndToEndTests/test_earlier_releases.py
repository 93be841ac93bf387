"""What worked with earlier releases still does, and a build says which one it is."""

import contextlib
import json
import re
import socket
import subprocess

from support.clients import make_client
from support.server import BINARY, wait_for


def test_the_default_port_of_grpc_may_be_taken(own_server, monkeypatch):
    monkeypatch.delenv("RUSTFS_GRPC_ADDRESS")
    with contextlib.ExitStack() as stack:
        # If another program has it, that is as good.
        with contextlib.suppress(OSError):
            stack.enter_context(socket.create_server(("127.0.0.1", 9200)))
        own_server.start()
    make_client(own_server).list_buckets()
    assert own_server.grpc_address is None
    wait_for(lambda: re.search("without gRPC.*already in use", own_server.log_tail()), what="the warning")
    assert own_server.stop() == 0


def test_a_cluster_verifies_by_get_and_everything_names_the_same_build(own_cluster):
    node = own_cluster(1).start().nodes[0]
    status, text = node.admin("/metadata/verify", 60)
    assert status == 200 and json.loads(text)["verdict"] == "equal"

    version = subprocess.check_output([BINARY, "--version"], text=True).strip()
    assert re.fullmatch(r"\d+\.\d+\.\d+\+([0-9a-f]{12}|unknown)", version)
    assert subprocess.check_output([BINARY.with_name("rustfs-admin"), "--version"], text=True).strip() == version
    assert node.status(30)["program_version"] == json.loads(node.admin("/version", 30)[1])["version"] == version
