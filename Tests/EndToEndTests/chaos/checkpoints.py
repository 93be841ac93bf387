"""Backups and Raft snapshots at awkward moments, new buckets and users around them, and a trial restore of every backup.

Both are checkpoints of the store. A checkpoint that begins during a flush must not lose the kinds of records that are rarely written.
"""

import collections
import http.client
import itertools
import json
import pathlib
import queue
import random
import re
import shutil
import threading
import time
from collections.abc import Callable
from typing import Any

from support import backups
from support.cluster import Node, wait_until
from support.light import connection_to

from chaos.workload import INLINE_BYTES, History

BUCKET = "chaos-flush"
# They are overwritten, so that the store does not grow with the run.
FLUSH_KEYS = 64
TIMEOUT_SECONDS = 3
NAME_SECONDS = (1.0, 5.0)
BACKUP_SECONDS = (8.0, 24.0)
WITH_DATA_SHARE = 0.25
# MiB a second. At the low rate the node is killed while it still writes.
FAST, SLOW = 1000, 2
SLOW_SHARE = 0.25
KILL_AFTER_SNAPSHOT_SHARE = 0.3
# A partial file that was not written for so long belongs to a process that was killed.
PARTIAL_SECONDS = 60
SNAPSHOT_INDEX = re.compile(r"^\w+_snapshot_index (\S+)$", re.MULTILINE)
# A backup may fail for a full disk or an unreachable body, but never for these.
FAILED_CHECK = re.compile(r"^.*(?:the state is damaged|\.partial is ).*$", re.MULTILINE)


def post(node: Node, path: str, document: dict[str, Any], seconds: float = TIMEOUT_SECONDS) -> tuple[int | None, str]:
    """Status and text of the answer; no status if there is no answer."""
    connection = connection_to("127.0.0.1", node.admin_port, seconds, node.tls)
    try:
        connection.request("POST", path, json.dumps(document), {"Content-Type": "application/json"})
        response = connection.getresponse()
        return response.status, response.read().decode()
    except (OSError, http.client.HTTPException) as error:
        return None, str(error)
    finally:
        connection.close()


def s3(node: Node, method: str, path: str, body: bytes = b"") -> int | None:
    client = node.client(timeout=TIMEOUT_SECONDS)
    try:
        return client.request(method, path, body=body).status
    except (OSError, http.client.HTTPException):
        return None
    finally:
        client.close()


class Checkpoints:
    def __init__(self, nodes: list[Node], history: History, directory: pathlib.Path, seed: int, note: Callable[[str], None]) -> None:
        self.nodes, self.history, self.directory, self.note = nodes, history, directory, note
        self.generator = random.Random(f"{seed}/checkpoints")
        self.numbers = itertools.count()
        # Those that were acknowledged.
        self.buckets: list[str] = []
        self.users: list[str] = []
        self.counts: collections.Counter[str] = collections.Counter()
        # Nodes that have just taken a Raft snapshot, for the thread of the faults to kill.
        self.to_kill: queue.SimpleQueue[Node] = queue.SimpleQueue()
        self.tried: set[pathlib.Path] = set()
        self.snapshot_indexes: dict[int, float] = {}
        self.stopping = threading.Event()
        directory.mkdir()
        self.threads = [
            self.repeat(NAME_SECONDS, lambda: self.add_names(self.generator.choice(nodes))),
            self.repeat(BACKUP_SECONDS, lambda: self.back_up(self.generator.choice(nodes), self.generator.random() < WITH_DATA_SHARE)),
            self.repeat((0.5, 0.5), self.look_for_snapshots),
            self.repeat((1.0, 1.0), self.restore_new_files),
        ]

    def repeat(self, pause: tuple[float, float], step: Callable[[], object]) -> threading.Thread:
        def run() -> None:
            try:
                while not self.stopping.wait(self.generator.uniform(*pause)):
                    step()
            except Exception as error:  # noqa: BLE001 (whatever ends the thread must fail the run)
                self.history.violation(f"a client of backups has failed: {error!r}")

        return threading.Thread(target=run, daemon=True)

    def start(self) -> None:
        for thread in self.threads:
            thread.start()

    def stop(self) -> None:
        self.stopping.set()
        for thread in self.threads:
            thread.join()

    def add_names(self, node: Node) -> None:
        name = f"chaos-new-{next(self.numbers)}"
        if s3(node, "PUT", f"/{name}") == 200:
            self.buckets.append(name)
        if post(node, "/iam", {"action": "CreateUser", "parameters": {"UserName": name}})[0] == 200:
            self.users.append(name)

    def back_up(self, node: Node, with_data: bool, rate: int = FAST) -> pathlib.Path | None:
        """Begins a backup of what the node has. Returns its path, or None if the node has not taken the request."""
        path = self.directory / f"{next(self.numbers)}-node-{node.number}.snap"
        request = {"path": str(path), "with_data": with_data, "rate_mib": rate, "consistency": "eventual"}
        if post(node, "/metadata/snapshots", request)[0] != 200:
            return None
        self.counts["backups begun"] += 1
        self.note(f"backup {path.name}{' with data' if with_data else ''}")
        return path

    def back_up_in_flush(self, node: Node, generator: random.Random, stopping: threading.Event) -> None:
        """Writes until the node's store flushes, begins a backup at that moment, and creates buckets and users right behind it."""

        def blob_files() -> set[pathlib.Path]:
            try:
                return {path for path in (node.data / "metadata" / "kv").rglob("*.blob") if not path.parent.name.startswith("exporting-")}
            except OSError:
                return set()

        def fill() -> None:
            while not flushing.is_set():
                if s3(node, "PUT", f"/{BUCKET}/{generator.randrange(FLUSH_KEYS)}", body) != 200:
                    flushing.wait(0.1)

        known, flushing, body = {path.name for path in blob_files()}, threading.Event(), generator.randbytes(INLINE_BYTES)
        rate = SLOW if generator.random() < SLOW_SHARE else FAST
        writers = [threading.Thread(target=fill, daemon=True) for _ in range(4)]
        for writer in writers:
            writer.start()
        while not stopping.wait(0.003) and not any(path.name not in known for path in blob_files()):
            pass
        flushing.set()
        if not stopping.is_set() and self.back_up(node, with_data=False, rate=rate):
            self.counts["backups in a flush"] += 1
            for _ in range(3):
                self.add_names(node)
        for writer in writers:
            writer.join()

    def look_for_snapshots(self) -> None:
        for node in self.nodes:
            found = SNAPSHOT_INDEX.search(node.admin("/metrics", timeout=0.5)[1])
            if found and float(found[1]) > self.snapshot_indexes.get(node.number, 0):
                self.snapshot_indexes[node.number] = float(found[1])
                self.counts["Raft snapshots"] += 1
                if self.generator.random() < KILL_AFTER_SNAPSHOT_SHARE:
                    self.to_kill.put(node)

    def restore_new_files(self) -> None:
        """A file that has its name must be restorable. Those that are get removed, to bound the space."""
        for path in sorted(set(self.directory.glob("*.snap")) - self.tried):
            self.tried.add(path)
            target = self.directory / "restored"
            done = backups.run("snapshot", "inspect", "--path", path, "--quick", "--output", "json")
            if done.returncode == 0:
                done = backups.restore(path, target, *([] if json.loads(done.stdout)["with_data"] else ["--skip-lost"]))
            shutil.rmtree(target, ignore_errors=True)
            if done.returncode == 0:
                self.counts["backups restored"] += 1
                path.unlink()
            else:
                self.history.violation(f"the backup {path.name} cannot be restored: {done.stderr.strip()}")
        for path in self.directory.glob("*.partial"):
            try:
                if time.time() - path.stat().st_mtime > PARTIAL_SECONDS:
                    path.unlink()
            except FileNotFoundError:
                pass

    def check(self, members: list[Node]) -> None:
        """When all faults are healed: each member has every bucket and user, and writes a backup that can be restored."""
        for node in members:
            self.check_names(node)
            self.check_backup(node, with_data=node is members[0])
        self.restore_new_files()
        for node in self.nodes:
            for line in FAILED_CHECK.findall(node.log())[:1]:
                self.history.violation(f"a backup of node {node.number} has failed its checks: {line}")

    def check_names(self, node: Node) -> None:
        def is_there(ask: Callable[[str], int | None], name: str) -> bool:
            return wait_until(lambda: (status := ask(name)) in (200, 404) and status, 30, f"an answer about {name}") == 200

        def get_user(name: str) -> int | None:
            return post(node, "/iam", {"action": "GetUser", "parameters": {"UserName": name}})[0]

        for kind, names, ask in (("buckets", self.buckets, lambda name: s3(node, "HEAD", f"/{name}")), ("users", self.users, get_user)):
            if lost := [name for name in names if not is_there(ask, name)]:
                self.history.violation(f"node {node.number} has lost acknowledged {kind}: {lost[:10]}")

    def check_backup(self, node: Node, with_data: bool) -> None:
        wait_until(lambda: self.back_up(node, with_data), 60, f"node {node.number} begins a backup")
        end = wait_until(lambda: (now := backups.progress(node))["state"] != "running" and now, 120, "the end of the backup")
        if end["state"] != "done":
            self.history.violation(f"node {node.number} cannot write a backup: {end['error']}")
