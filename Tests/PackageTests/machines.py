"""What the tests of script/package share. They run as root, in a namespace of processes that ends with them."""

import contextlib
import os
import subprocess
import time
from pathlib import Path

PACKAGES = Path(os.environ["PACKAGES"])
# The directory may also have older versions.
FILES = (PACKAGES / "SHA256SUMS").read_text().split()[1::2]
(DEB,) = (PACKAGES / name for name in FILES if name.endswith(".deb"))
(IMAGE,) = (PACKAGES / name for name in FILES if name.endswith(".tar"))
(TARBALL,) = (PACKAGES / name for name in FILES if name.endswith(".tar.gz"))
ROOT = Path(__file__).parents[2]
VERSION = DEB.name.split("_")[1]
KEYS = {"RUSTFS_ACCESS_KEY": "package-test", "RUSTFS_SECRET_KEY": "package-test-secret"}
PUBLIC_KEYS = dict.fromkeys(KEYS, "rustfsadmin")
PATIENCE_SECONDS = 180


def wait_until(condition):
    deadline = time.monotonic() + PATIENCE_SECONDS
    while not (result := condition()):
        assert time.monotonic() < deadline
        time.sleep(0.1)
    return result


class Machine:
    """Runs commands behind a prefix, such as nsenter."""

    def __init__(self, *prefix):
        self.prefix = list(prefix)

    def attempt(self, *command):
        return subprocess.run([*self.prefix, *command], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=900)

    def succeeds(self, *command):
        return self.attempt(*command).returncode == 0

    def __call__(self, *command):
        result = self.attempt(*command)
        assert result.returncode == 0, f"{command}\n{result.stdout}{result.stderr}"
        return result.stdout.strip()

    def s3(self, path, put=None, keys=KEYS, address="127.0.0.1:9000"):
        """The body of the response, which is empty for a PUT that succeeds."""
        return self("curl", "-sS", "--noproxy", "*", "--aws-sigv4", "aws:amz:us-east-1:s3",
                    "--user", "{RUSTFS_ACCESS_KEY}:{RUSTFS_SECRET_KEY}".format(**keys),
                    "-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD", *([] if put is None else ["-X", "PUT", "-d", put]),
                    f"http://{address}/{path}")

    def answers(self, url):
        return self.succeeds("curl", "-sf", "--max-time", "5", "--noproxy", "*", url)


host = Machine()


@contextlib.contextmanager
def isolated():
    """This machine with a network and mounts of its own, so that the usual ports are free."""
    with subprocess.Popen(["unshare", "--net", "--mount", "sh", "-ec", "ip link set lo up; echo up; cat"],
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE) as holder:
        assert holder.stdout.readline()
        yield Machine("nsenter", f"--target={holder.pid}", "--net", "--mount")
