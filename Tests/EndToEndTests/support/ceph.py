"""A small Ceph on loopback: a monitor, an OSD and the S3 gateway. Needs only the standard library.

`python3 -m support.ceph` keeps one running, and prints the variable that makes the tests use it.
"""

import http.client
import os
import pathlib
import secrets
import shutil
import signal
import subprocess
import sys
import tempfile
import uuid

from support.cluster import PORTS_OF_PROCESS, ROOT, free_ports, port_claim, wait_until
from support.light import LightClient

# `install_ceph` in script/packages.sh unpacks Debian's packages here.
PACKAGES = ROOT / ".build" / "ceph"
DAEMONS = {"ceph-mon": "mon.a", "ceph-osd": "osd.0", "radosgw": "client.gateway"}
START_SECONDS = 180

CONFIGURATION = """\
[global]
fsid = {id}
mon host = {monitor}
public addr = 127.0.0.1
cluster addr = 127.0.0.1
keyring = {directory}/keyring
run dir = {directory}
crash dir = {directory}
log file = {directory}/$name.log
mon cluster log file = {directory}/cluster.log
admin socket = ""
plugin dir = {libraries}/ceph
erasure code dir = {libraries}/ceph/erasure-code
osd class dir = {libraries}/rados-classes

mon data = {directory}/mon
mon data avail crit = 0
# By default, each change of the cluster's maps waits for a second.
paxos propose interval = 0.02
paxos min wait = 0.01
mon client hunt interval = 0.5
osd pool default size = 1
osd pool default pg num = 8
osd pool default pg autoscale mode = off
osd crush chooseleaf type = 0

osd data = {directory}/osd
osd objectstore = bluestore
osd memory target = 1610612736
# A sparse file.
bluestore block size = 1099511627776

rgw data = {directory}
rgw frontends = beast endpoint=127.0.0.1:{port} tcp_nodelay=1
rgw dns name = localhost
rgw thread pool size = 128
# Otherwise it logs every request.
debug rgw = 0
"""


class Ceph:
    """Runs within a `with` block. Its daemons also die with the thread that started them, even after `kill -9`."""

    def __init__(self, parent=None):
        plugins = next(PACKAGES.glob("usr/lib/*/rados-classes"), None)
        if plugins is None:
            raise RuntimeError(f"Ceph is not in {PACKAGES}. `script/test e2e` installs it.")
        self.libraries = plugins.parent
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="rustfs-ceph-", dir=parent))
        # The lower ports may belong to nodes that are not running at the moment.
        self.port, self.monitor_port = free_ports(2, after=port_claim()[0] + PORTS_OF_PROCESS // 2)
        self.access_key, self.secret_key = "tests", secrets.token_hex(16)
        self.address = f"http://{self.access_key}:{self.secret_key}@127.0.0.1:{self.port}#ceph"
        self.processes = {}

    def __enter__(self):
        try:
            self._create()
            self.start()
            self._run(
                "radosgw-admin", "user", "create", "--uid", "tests", "--display-name", "Tests", "--max-buckets", 0,
                "--access-key", self.access_key, "--secret", self.secret_key)
            # The first bucket and the first object create their pools, which takes a while.
            client = self.client()
            for path in ("/first", "/first/object"):
                reply = client.request("PUT", path)
                assert reply.status == 200, reply
            client.close()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        self.kill(*self.processes)
        shutil.rmtree(self.directory, ignore_errors=True)

    def client(self):
        return LightClient(self.port, access_key=self.access_key, secret_key=self.secret_key, timeout=START_SECONDS)

    def start(self):
        """Starts the daemons that are not running, and waits for the gateway."""
        for program, name in DAEMONS.items():
            if program not in self.processes:
                self._spawn(program, "--foreground", "--name", name, "--no-mon-config")
        wait_until(self._answers, START_SECONDS, lambda: f"Ceph's gateway answers\n{self._logs()}")

    def kill(self, *programs):
        for program in programs:
            process = self.processes.pop(program)
            process.kill()
            process.wait()

    def _create(self):
        cluster, monitor = uuid.uuid4(), f"[v2:127.0.0.1:{self.monitor_port}]"
        (self.directory / "ceph.conf").write_text(
            CONFIGURATION.format(id=cluster, monitor=monitor, directory=self.directory, libraries=self.libraries, port=self.port))
        (self.directory / "osd").mkdir()
        self._run("ceph-authtool", "--create-keyring", "keyring")
        for name in ("mon.", "osd.0", "client.gateway", "client.admin"):
            self._run("ceph-authtool", "keyring", "--gen-key", "--name", name, "--cap", "mon", "allow *", "--cap", "osd", "allow *")
        self._run("monmaptool", "--create", "--fsid", cluster, "--addv", "a", monitor, "monmap")
        self._run("ceph-mon", "--mkfs", "--id", "a", "--monmap", "monmap")
        # The OSD registers itself with the monitor when it first starts.
        self._run("ceph-osd", "--mkfs", "--id", 0, "--no-mon-config")

    def _spawn(self, program, *arguments):
        libraries = [self.libraries, self.libraries / "ceph", PACKAGES / "lib" / self.libraries.name]
        environment = {
            "PATH": os.defpath, "CEPH_CONF": str(self.directory / "ceph.conf"), "LD_LIBRARY_PATH": ":".join(map(str, libraries))}
        with open(self.directory / "output.log", "ab") as log:
            self.processes[program] = subprocess.Popen(
                ["setpriv", "--pdeathsig", "KILL", PACKAGES / "usr" / "bin" / program, *map(str, arguments)],
                cwd=self.directory, env=environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)
        return self.processes[program]

    def _run(self, program, *arguments):
        code = self._spawn(program, *arguments).wait(START_SECONDS)
        assert code == 0, f"{program} exited with {code}\n{self._logs()}"
        del self.processes[program]

    def _answers(self):
        for program, process in self.processes.items():
            assert process.poll() is None, f"{program} exited with {process.returncode}\n{self._logs()}"
        try:
            return self.client().request("GET", "/", headers={"Connection": "close"})
        except (OSError, http.client.HTTPException):
            return None

    def _logs(self):
        return "\n".join(f"-- {path.name}\n{path.read_text(errors='replace')[-1500:]}" for path in self.directory.glob("*.log"))


if __name__ == "__main__":
    for ending in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(ending, lambda *_: sys.exit())
    with Ceph() as ceph:
        print(f"export RUSTFS_TEST_STORE='{ceph.address}'", flush=True)
        signal.pause()
