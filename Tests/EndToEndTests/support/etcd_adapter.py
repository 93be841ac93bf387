"""Runs Examples/seaweedfs/etcd_adapter.py as a user would."""

import contextlib
import os
import subprocess
import sys

from support.rpc import CLIENT, ROOT, USERS

EXAMPLE = ROOT / "Examples" / "seaweedfs"
COMMAND = [sys.executable, "-B", EXAMPLE / "etcd_adapter.py"]
ENVIRONMENT = {**os.environ, "PYTHONPATH": str(CLIENT / "src"), "RUSTFS_ACCESS_KEY": USERS["root"][0], "RUSTFS_SECRET_KEY": USERS["root"][1]}


@contextlib.contextmanager
def running_adapter(bucket, nodes):
    """Yields the address that it listens on."""
    command = [*COMMAND, "--bucket", bucket, "--port", "0", *(node.grpc_address for node in nodes)]
    with subprocess.Popen(command, env=ENVIRONMENT, stdout=subprocess.PIPE, text=True) as process:
        try:
            line = process.stdout.readline()
            assert line.startswith("Listening on 127.0.0.1:")
            yield line.split()[-1]
            process.terminate()
            assert process.wait(60) == 0
        finally:
            process.kill()
