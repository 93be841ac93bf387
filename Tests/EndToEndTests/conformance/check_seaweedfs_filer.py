"""SeaweedFS's unchanged filer keeps its metadata in three nodes, through the adapter in Examples/seaweedfs."""

import contextlib
import itertools
import os
import random
import shutil
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor
from urllib.parse import quote

import requests
from support.clients import make_client
from support.cluster import free_ports, wait_until
from support.etcd_adapter import EXAMPLE, running_adapter

NAMES = ["plain", "with space", "größe", "写真", "🙂", "~last", "n" * 200]
# The filer keeps files below this size in their entries, which makes for large values.
INLINE_BYTES = 400_000
SIZES = [0, 1, 100, 5000] * 4 + [300_000, 500_000, 2_500_000]
DIRECTORY_MODE = 1 << 31


@contextlib.contextmanager
def weed(folder, service, ready_path, *flags):
    """Runs a service on loopback, and yields its HTTP and gRPC ports. It is killed at the end."""
    port, grpc_port = free_ports(2)
    command = ["weed", "-logtostderr", service, "-ip=127.0.0.1", "-ip.bind=127.0.0.1", f"-port={port}", f"-port.grpc={grpc_port}", *flags]
    log_path, environment = folder / f"{service}.log", {"PATH": os.environ["PATH"], "HOME": str(folder)}

    def is_ready():
        assert process.poll() is None, log_path.read_text()[-3000:]
        with contextlib.suppress(requests.RequestException):
            return requests.get(f"http://127.0.0.1:{port}{ready_path}", timeout=10).ok

    with open(log_path, "ab") as log, subprocess.Popen(command, cwd=folder, env=environment, stdout=log, stderr=log) as process:
        try:
            wait_until(is_ready, 120, lambda: log_path.read_text()[-3000:])
            yield port, grpc_port
        finally:
            process.kill()


class Filer:
    """No request is retried, so the filer has to get through a failover by itself."""

    def __init__(self, port):
        self.url = f"http://127.0.0.1:{port}"

    def ask(self, method, path, **options):
        answer = requests.request(method, self.url + quote(path), timeout=120, **options)
        assert answer.ok, (method, path, answer.status_code, answer.text)
        return answer

    def put(self, path, data):
        self.ask("POST", path, files={"file": ("file", data)})

    def walk(self, folder):
        last = ""
        while True:
            page = self.ask("GET", folder + "/", params={"limit": 70, "lastFileName": last}, headers={"Accept": "application/json"}).json()
            for entry in page["Entries"] or []:
                path = entry["FullPath"]
                previous, last = last, path.rpartition("/")[2]
                assert previous < last
                yield from self.walk(path) if entry["Mode"] & DIRECTORY_MODE else [path]
            if not page["ShouldDisplayLoadMore"]:
                return

    def compare(self, files):
        assert sorted(self.walk("/data")) == sorted(files)
        assert [path for path, data in files.items() if self.ask("GET", path).content != data] == []


@contextlib.contextmanager
def running_filer(folder, master, cluster):
    """Starts in an empty folder, with an adapter that asks the leader first."""
    leader = cluster.wait_for_leader()
    with running_adapter("filer", sorted(cluster.nodes, key=lambda node: node is not leader)) as adapter:
        folder.mkdir()
        (folder / "filer.toml").write_text((EXAMPLE / "filer.toml").read_text().replace("127.0.0.1:2379", adapter))
        with weed(folder, "filer", "/", master, "-localSocket=filer.sock", "-maxMB=1", f"-saveToFilerLimit={INLINE_BYTES}") as (port, _):
            yield Filer(port)
    shutil.rmtree(folder)


def write(filer, files, writer, stop):
    dice, mine = random.Random(writer), []
    for number in itertools.takewhile(lambda _: not stop.is_set(), itertools.count()):
        path = f"/data/{writer}/{dice.choice(NAMES)}/{dice.choice(NAMES)}-{number}"
        action = dice.choice(["create"] * 5 + ["replace", "rename", "delete"]) if mine else "create"
        old = None if action == "create" else mine.pop(dice.randrange(len(mine)))
        if action == "delete":
            filer.ask("DELETE", old)
            del files[old]
            continue
        if action == "rename":
            filer.ask("POST", path, params={"mv.from": old})
            files[path] = files.pop(old)
        else:
            path = old or path
            files[path] = dice.randbytes(dice.choice(SIZES))
            filer.put(path, files[path])
        mine.append(path)


def write_through_a_failover(filer, files, cluster):
    stop = threading.Event()
    with ThreadPoolExecutor(4) as pool:
        writers = [pool.submit(write, filer, files, writer, stop) for writer in range(4)]

        def wait_for_files(count):
            wait_until(lambda: len(files) >= count or any(writer.done() for writer in writers), 300, f"{count} files")

        try:
            wait_for_files(150)
            cluster.wait_for_leader().kill()
            wait_for_files(len(files) + 150)
        finally:
            stop.set()
        for writer in writers:
            writer.result()


def test_every_file_survives_the_death_of_the_leader_and_of_the_filer(own_cluster, tmp_path):
    cluster, files = own_cluster().start(), {}
    make_client(cluster.nodes[0]).create_bucket(Bucket="filer")
    with contextlib.ExitStack() as running:
        ports = running.enter_context(weed(tmp_path, "master", "/dir/status", "-mdir=.", "-telemetry=false", "-peers=none"))
        master = "-master=127.0.0.1:{}.{}".format(*ports)
        running.enter_context(weed(tmp_path, "volume", "/status", master, "-dir=.", "-max=16", "-minFreeSpace=100MiB"))
        # A new master delays the creation of volumes for 15 seconds, and uploads can fail meanwhile.
        wait_until(lambda: requests.get(f"http://127.0.0.1:{ports[0]}/vol/grow?count=7", timeout=120).ok, 120, "writable volumes")

        with running_filer(tmp_path / "first", master, cluster) as filer:
            write_through_a_failover(filer, files, cluster)
            # More than one page of the filer's listings, and than one transaction.
            crowd = {f"/data/crowd/{number}": b"%d" % number for number in range(1100)}
            with ThreadPoolExecutor(8) as pool:
                list(pool.map(filer.put, crowd, crowd.values()))

        with running_filer(tmp_path / "second", master, cluster) as filer:
            filer.compare(files | crowd)
            filer.ask("DELETE", "/data/crowd", params={"recursive": "true"})
            filer.ask("POST", "/data/crowd", params={"mv.from": "/data/0"})
            files = {path.replace("/data/0/", "/data/crowd/"): data for path, data in files.items()}
            # A rename to an overlong path fails, and keeps the file.
            refused = requests.post(filer.url + "/data" + f"/{'x' * 220}" * 5, params={"mv.from": min(files)}, timeout=120)
            assert not refused.ok and "the limit is 1000" in refused.text
            filer.compare(files)
