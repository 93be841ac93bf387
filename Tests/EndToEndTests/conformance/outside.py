"""`python -m conformance.outside STORE ARG…` runs pytest with that outside store in place of Ceph. Started by script/conformance."""

import base64
import os
import pathlib
import subprocess
import sys
import tempfile

from peer_stores import ACCESS_KEY, SECRET_KEY, Garage, MinIO, SeaweedFS


class RoomySeaweedFS(SeaweedFS):
    # Each bucket takes several volumes.
    volumes_max = 1000


class EncryptingMinIO(MinIO):
    def environment(self, member):
        return super().environment(member) | {"MINIO_KMS_SECRET_KEY": "test:" + base64.b64encode(bytes(range(32))).decode()}


def main(name, *arguments):
    print(f"== Bodies in {name}", flush=True)
    kind = {"seaweedfs": RoomySeaweedFS, "garage": Garage, "minio": EncryptingMinIO}[name]
    with kind(pathlib.Path(tempfile.mkdtemp(prefix=f"rustfs-{name}-"))) as store:
        environment = os.environ | {"RUSTFS_TEST_STORE": f"http://{ACCESS_KEY}:{SECRET_KEY}@127.0.0.1:{store.s3_ports[0]}#{name}"}
        # After an interruption, this waits until pytest has stopped its servers.
        with subprocess.Popen([sys.executable, "-m", "pytest", *arguments], env=environment) as tests:
            return 1 if tests.wait() else 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
