"""Examples/file-store, killed at random together with the leader. Run as a program, this file is the process that gets killed."""

import hashlib
import pathlib
import random
import subprocess
import sys
import time

from support.cluster import wait_until
from support.rpc import ROOT, USERS

sys.path.append(str(ROOT / "Examples" / "file-store"))
from file_store import PENDING, FileStore
from rustfs_metadata import Client, NotFound, PreconditionFailed

KEYS = [f"key-{number}" for number in range(8)]


def open_store(folder, addresses):
    client = Client(addresses, access_key=USERS["root"][0], secret_key=USERS["root"][1])
    return FileStore(client, "files", pathlib.Path(folder), ttl=2)


def is_whole(data):
    return hashlib.sha256(data[32:]).digest() == data[:32]


def work(store, dice):
    while True:
        key, data = dice.choice(KEYS), dice.randbytes(2000)
        data = hashlib.sha256(data).digest() + data
        action = dice.choice(["put", "put", "put", "create", "upload", "get", "delete", "collect"])
        try:
            if action in ("put", "create"):
                store.put(key, data, if_revision=0 if action == "create" else None)
            elif action == "upload":
                upload = store.begin_upload(key)
                store.put_part(upload, 1, b"replaced")
                store.client.complete_multipart_upload(upload, [store.put_part(upload, 1, data)])
            elif action == "get":
                assert is_whole(store.get(key))
            elif action == "delete":
                store.delete(key)
            else:
                store.collect()
        except (NotFound, PreconditionFailed):
            continue
        print(action, flush=True)


def test_every_object_has_its_file_and_every_file_its_object(own_cluster, tmp_path):
    seed = random.randrange(1 << 32)
    print("seed", seed)
    dice, cluster, folder = random.Random(seed), own_cluster().start(), tmp_path / "files"
    folder.mkdir()
    addresses = [node.grpc_address for node in cluster.nodes]
    store = open_store(folder, addresses)
    with store.client as client:
        client.create_bucket("files")
        store.put("untouched", hashlib.sha256().digest())
        for number in range(4):
            commands = [[sys.executable, __file__, str(dice.random()), folder, *dice.sample(addresses, 3)] for _ in range(3)]
            workers = [subprocess.Popen(command, stdout=subprocess.PIPE) for command in commands]
            try:
                for worker in workers * 10:
                    assert worker.stdout.readline()
                if number % 2:
                    leader = cluster.wait_for_leader()
                    leader.kill()
                    leader.start()
                for worker in workers:
                    time.sleep(dice.uniform(0, 0.3))
                    assert worker.poll() is None
                    worker.kill()
            finally:
                for worker in workers:
                    worker.kill()
                    worker.communicate()
            cluster.wait_until_ready()

        wait_until(lambda: not list(client.list_objects("files", prefix=PENDING)), 30, "the leases of the dead have expired")
        for each in client.list_multipart_uploads("files"):
            client.abort_multipart_upload(each.upload)
        store.collect()
        bodies = [store.get(key) for key in store.keys()]  # noqa: SIM118  (not a dictionary)
        assert bodies and all(map(is_whole, bodies))
        assert sorted(path.read_bytes() for path in folder.iterdir()) == sorted(bodies)


if __name__ == "__main__":
    work(open_store(sys.argv[2], sys.argv[3:]), random.Random(sys.argv[1]))
