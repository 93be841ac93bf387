"""The Rust client's example store, while leaders are killed, frozen and cut off, and while the store itself is killed and frozen."""

import contextlib
import itertools
import os
import random
import select
import signal
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from support.clients import make_client
from support.cluster import wait_until
from support.server import ROOT, USERS, freeze
from test_python_client import connect

PROGRAM = ROOT / os.environ.get("CARGO_TARGET_DIR", ".build/cargo") / "debug" / "examples" / "file_store"


class Store:
    def __init__(self, bucket, folder, nodes):
        self.process = subprocess.Popen(
            [PROGRAM, bucket, folder, *(node.grpc_address for node in nodes)], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
            env={"RUSTFS_ACCESS_KEY": USERS["root"][0], "RUSTFS_SECRET_KEY": USERS["root"][1], "FILE_STORE_LEASE_SECONDS": "3600"})

    def send(self, command):
        print(command, file=self.process.stdin, flush=True)

    def answer(self):
        return self.process.stdout.readline().strip()

    def ask(self, command):
        self.send(command)
        return self.answer()

    def do(self, command):
        answer = self.ask(command)
        assert answer.startswith("ok"), (command, answer)
        return answer.split()[1:]

    def close(self):
        self.process.kill()
        self.process.communicate()


@pytest.fixture
def open_store(tmp_path):
    with contextlib.ExitStack() as opened:
        yield lambda bucket, nodes: opened.enter_context(contextlib.closing(Store(bucket, tmp_path, nodes)))


def pending(s3, bucket):
    return [entry["Key"] for entry in s3.list_objects_v2(Bucket=bucket, Prefix="pending/").get("Contents", [])]


def contents(store, nodes, bucket, folder):
    """Returns all objects, and checks that the folder has their files and no others."""
    # A lease that is short enough to wait for would also end whenever the host stalls.
    with connect(*nodes) as client:
        for entry in list(client.list_objects(bucket, prefix="pending/")):
            client.revoke_lease(entry.lease)
    store.do("collect")
    found = {key: store.do(f"get {key}")[1] for key in store.do("list")}
    assert sorted(path.read_text() for path in folder.iterdir()) == sorted(found.values())
    return found


class Writer:
    """Knows what its own keys must contain, and competes with the others for a counter. No command may fail because of a fault."""

    def __init__(self, store, name):
        self.store, self.name, self.objects, self.rounds, self.increments = store, name, {}, 0, 0

    def run(self, stop):
        dice, store = random.Random(self.name), self.store
        while not stop.is_set():
            key, text = f"{self.name}-{dice.randrange(4)}", dice.randbytes(50).hex()
            revision, old = self.objects.get(key, ("0", None))
            if old:
                assert store.do(f"get {key}") == [revision, old]
            if old and dice.random() < 0.3:
                store.do(f"delete {key}")
                store.do("collect")
                del self.objects[key]
            else:
                # A retry that was taken for a new write would fail this condition.
                self.objects[key] = store.do(f"put-if {key} {revision} {text}")[0], text
            revision, count = store.do("get counter")
            answer = store.ask(f"put-if counter {revision} {int(count) + 1}")
            assert answer.startswith("ok") or "PreconditionFailed" in answer, answer
            self.increments += answer.startswith("ok")
            self.rounds += 1


@contextlib.contextmanager
def killed(cluster, node):
    node.kill()
    yield
    node.start()


@contextlib.contextmanager
def frozen(cluster, node):
    freeze(node.process)
    yield
    node.process.send_signal(signal.SIGCONT)


@contextlib.contextmanager
def cut_off(cluster, node):
    """Clients can still reach the node."""
    cluster.proxy.apply({"from": a.number, "to": b.number, "hold": True} for a, b in itertools.permutations(cluster.nodes, 2) if node in (a, b))
    yield
    cluster.proxy.apply()


@pytest.mark.parametrize("repeats", [1, pytest.param(8, marks=pytest.mark.long)])
def test_no_write_fails_is_lost_or_happens_twice_when_leaders_fail(own_cluster, open_store, tmp_path, repeats):
    cluster, writers = own_cluster(proxied=True).start(), []
    s3, store = make_client(cluster.nodes[0]), open_store("files", cluster.nodes)
    s3.create_bucket(Bucket="files")
    store.do("put counter 0")

    def write_through(fault):
        # New processes, so that every node has clients when the fault comes.
        active = [Writer(open_store("files", (cluster.nodes * 3)[first:][:3]), f"writer{len(writers) + first}") for first in range(6)]
        writers.extend(active)
        stop = threading.Event()
        with ThreadPoolExecutor(len(active)) as pool:
            runs = [pool.submit(writer.run, stop) for writer in active]

            def wait_for_progress():
                goals = [(writer, writer.rounds + 2) for writer in active]
                wait_until(lambda: all(w.rounds >= goal for w, goal in goals) or any(run.done() for run in runs), 120, fault.__name__)

            try:
                wait_for_progress()
                with fault(cluster, cluster.wait_for_leader()):
                    wait_for_progress()
            finally:
                stop.set()
            for run in runs:
                run.result()
        for writer in active:
            writer.store.process.kill()

    for fault in [killed, frozen, cut_off, killed] * repeats:
        write_through(fault)
        cluster.wait_until_ready()
    expected = {key: text for writer in writers for key, (_, text) in writer.objects.items()}
    assert contents(store, cluster.nodes, "files", tmp_path) == expected | {"counter": str(sum(writer.increments for writer in writers))}


def freeze_during_a_put(store, key, s3, bucket):
    """Leaves the process frozen while it has a pending object, and returns the text of that put."""
    others = set(pending(s3, bucket))
    for attempt in range(100):
        # The time to write this much makes the moment easy to catch.
        text = f"{key}-{attempt}" + "x" * 500_000
        store.send(f"put {key} {text}")
        while not select.select([store.process.stdout], [], [], 0.0005)[0]:
            freeze(store.process)
            # A write of our own lets one that the store has already sent finish.
            s3.put_object(Bucket=bucket, Key="barrier")
            if set(pending(s3, bucket)) - others:
                return text
            store.process.send_signal(signal.SIGCONT)
        assert store.answer().startswith("ok")
    raise AssertionError("no put was caught in the middle")


def test_a_store_that_dies_or_outsleeps_its_lease_leaves_no_file_behind(server, s3, bucket, open_store, tmp_path):
    dying, sleeping, collector = (open_store(bucket, [server]) for _ in range(3))
    freeze_during_a_put(dying, "dying", s3, bucket)
    dying.process.kill()
    text = freeze_during_a_put(sleeping, "sleeping", s3, bucket)
    contents(collector, [server], bucket, tmp_path)
    sleeping.process.send_signal(signal.SIGCONT)
    assert sleeping.answer().startswith("ok")
    assert contents(collector, [server], bucket, tmp_path)["sleeping"] == text


def test_damaged_and_missing_files_and_wrong_commands_are_reported(server, s3, bucket, open_store, tmp_path):
    store = open_store(bucket, [server])
    assert store.do("put key two words") + ["two", "words"] == store.do("get key")
    (file,) = tmp_path.iterdir()
    file.write_text("two swords")
    assert store.ask("get key") == f"error the file of key is damaged: {file}"
    file.unlink()
    assert store.ask("get key") == f"error the file of key is missing: {file}"
    s3.put_object(Bucket=bucket, Key="objects/foreign", Body=b"data")
    assert store.ask("get foreign") == "error foreign was not written by this store"
    assert "NoSuchKey" in store.ask("get other")
    assert store.ask("put-if key new text") == "error new is not a revision"
    assert store.ask("get").startswith("error the commands are")
