"""Three nodes with the settings for 2 GB from docs/reference/tune.md, and what can be measured of them."""

import collections
import contextlib
import os
import pathlib
import re
import threading
import time

import yaml
from support.cluster import ROOT, Cluster, Node
from support.provider import CLIENT_SECRET, Provider
from support.receiver import Receiver

from .tenant import Failed, Ports, Tenant, account_settings

STOCK = "stock"
# A node that uses more is killed, as in a container. Unlike a control group, this needs no privileges.
CAP_MIB = 2048


def recommended() -> dict[str, int]:
    lines = (ROOT / "docs/reference/tune.md").read_text().splitlines()
    names, values = (re.findall("`(.+?)`", next(line for line in lines if line.startswith(start))) for start in ("| RAM |", "| 2 GB |"))
    return dict(zip(names, map(int, values), strict=True))


def ports(node: Node) -> Ports:
    return Ports(node.s3_port, node.admin_port, node.grpc_port)


def proc(node: Node, name: str) -> pathlib.Path:
    return pathlib.Path(f"/proc/{node.process.pid}/{name}")


class Nodes:
    def __init__(self, directory: pathlib.Path, accounts: list[str], provider: Provider, receiver: Receiver) -> None:
        self.cluster = Cluster(directory, extra=receiver.configuration)
        self.all: list[Node] = self.cluster.nodes
        self.provider, self.peak_mib = provider, 0
        self.last_metrics: dict[Ports, str] = {}
        self.lock, self.closing = threading.Lock(), threading.Event()
        self.watcher = threading.Thread(target=self.watch)
        self.stock = Tenant(STOCK, ports(self.all[0]))
        secret = directory / "client-secret"
        secret.touch(0o600)
        secret.write_text(CLIENT_SECRET)
        self.configure(
            {
                **recommended(),
                "s3.users": [account_settings(name) for name in [STOCK, *accounts]],
                "openid.providers": [{"issuer": provider.issuer, "client_ids": ["s3"], "ca_file": str(provider.certificate)}],
                "console.openid": {"issuer": provider.issuer, "client_id": "s3", "client_secret_file": str(secret)},
                "console.openid.roles": [f"arn:aws:iam::{self.stock.account}:role/web"],
            }
        )

    def configure(self, settings: dict[str, object]) -> None:
        for node in self.all:
            document = yaml.safe_load(node.configuration_path.read_text())
            for name, value in settings.items():
                *sections, key = name.split(".")
                place = document
                for section in sections:
                    place = place.setdefault(section, {})
                place[key] = value
            node.configuration_path.write_text(yaml.safe_dump(document))

    def start(self) -> None:
        self.cluster.start()
        self.watcher.start()

    def close(self) -> None:
        self.closing.set()
        if self.watcher.is_alive():
            self.watcher.join()
        self.cluster.close()

    def leader_and_follower(self) -> list[Ports]:
        leader = self.cluster.leader()
        return [ports(node) for node in sorted(self.all, key=lambda node: node is not leader)[:2]]

    def watch(self) -> None:
        while not self.closing.wait(0.05):
            with self.lock:
                self.sample_memory()

    def sample_memory(self) -> None:
        for node in self.all:
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                if found := re.search(r"VmHWM:\s*(\d+)", proc(node, "status").read_text()):
                    self.peak_mib = max(self.peak_mib, used := int(found[1]) >> 10)
                    if used > CAP_MIB:
                        node.process.kill()

    def take_peak_mib(self) -> int:
        """The most that a node has had resident since the last call. The kernel keeps that mark, so no peak falls between samples."""
        with self.lock:
            self.sample_memory()
            for node in self.all:
                if node.ended() is None:
                    proc(node, "clear_refs").write_text("5")
            peak, self.peak_mib = self.peak_mib, 0
        return peak

    def deaths(self) -> list[str]:
        return [f"node {node.number} ended with {node.ended()}" for node in self.all if node.ended() is not None]

    def processor_seconds(self) -> float:
        stats = [proc(node, "stat").read_text().rpartition(")")[2].split() for node in self.all if node.ended() is None]
        return sum(int(fields[11]) + int(fields[12]) for fields in stats) / os.sysconf("SC_CLK_TCK")

    def settle(self) -> bool:
        """Waits for the nodes to work off what a load left behind, and returns whether they have."""
        deadline = time.monotonic() + 10
        while time.monotonic() < deadline:
            before = self.processor_seconds()
            time.sleep(0.15)
            if self.processor_seconds() - before < 0.07:
                return True
        return False

    def metrics(self, target: Ports) -> str:
        """With many buckets this is a load of its own, so it must not fall into a measurement."""
        node = next(node for node in self.all if ports(node) == target)
        status, text = node.admin("/metrics", timeout=30)
        if status != 200:
            raise Failed(f"the metrics of node {node.number}: {status} {text[:200]}")
        self.last_metrics = {target: text}
        return str(text)


def growth(before: str, after: str, metric: str, label: str) -> collections.Counter[str]:
    """What a counter has gained between two pages of metrics, for each value of the label."""
    counts: collections.Counter[str] = collections.Counter()
    for sign, text in ((-1, before), (1, after)):
        for value, count in re.findall(rf'\n{metric}{{[^}}]*\b{label}="(.*?)".* (\S+)', text):
            counts[value] += sign * int(float(count))
    return +counts
