"""Three voters and a spare in one site, and three standbys in another, with TLS on every port."""

import json
import secrets
import threading

from support.certificates import Certificate, Mount
from support.keyring import encryption_section
from support.outside import OutsideBucket, mirrors_section, stores_section
from support.sites import Sites

from chaos.checkpoints import post
from chaos.soak.journal import PATIENCE_SECONDS, Unanswered, insist, wait_for

ADMIN_SECONDS = 180
DAY_SECONDS = 10
STORE = "far"
MIRRORED = ("small", "large")
PLAN = {"voters": {"east": 3}, "stable_after_ms": 2000, "replace_after_ms": 15_000, "replace_every_ms": 0}


def admin(node, path, document=None, accept=()):
    """The answer, or None for a status in `accept`."""
    target, seconds = f"{path}?timeout_ms={ADMIN_SECONDS * 1000}", 2 * ADMIN_SECONDS
    status, text = node.admin(path, seconds) if document is None else post(node, target, document, seconds)
    if status in accept:
        return None
    if status in (None, 409, 503, 504):
        raise Unanswered(f"{path} {document} on node {node.number}: {status} {text}")
    assert status == 200, f"{path} {document} on node {node.number}: {status} {text}"
    return json.loads(text)


def iam(node, action, accept=(), **parameters):
    return admin(node, "/iam", {"action": action, "parameters": parameters}, accept)


class Deployment(Sites):
    def __init__(self, directory, ceph, seed):
        self.ceph, self.links, self.links_lock = ceph, {}, threading.Lock()
        self.authority = Certificate(directory, "soak")
        certificate = self.authority.issue()
        self.mount = Mount(directory / "tls", certificate, self.authority)
        self.tls = self.authority.client(self.authority.issue("administrator"))
        self.outside, *copies = (
            OutsideBucket(ceph.address, directory, name, (certificate.file, certificate.key_file)) for name in (STORE, *MIRRORED))
        self.copies = dict(zip(MIRRORED, copies))
        mirrors = [copy.mirror(copy.name, copy_deletions=True, ca_file=self.authority.file) for copy in copies]
        master_key = directory / "master-key"
        master_key.touch(0o600)
        master_key.write_text(secrets.token_hex(32))
        encryption_section(directory / "keyring")
        # All that a server needs besides a backup.
        self.keys_section = (
            f"tls: {self.mount.section()}\nencryption: {{keyring_file: '{directory}/keyring', master_key_file: '{master_key}'}}\n")
        store = self.outside.settings(keep_days=3, storage_class="STANDARD_IA", ca_file=self.authority.file)
        # Whatever grows up to a limit gets a low one, so that it is full before growth is judged.
        super().__init__(
            directory, {"east": 3}, {"east": 1, "west": 3}, round_trip_ms=0, seed=seed,
            admin={"token": f'"{secrets.token_hex(16)}"', "tls": self.mount.section("client_ca_file")},
            security={"tls": self.mount.section("ca_file")},
            storage={"block_cache_bytes": 8 << 20, "cache_bytes": 4 << 20},
            raft={"heartbeat_interval_ms": 250, "election_timeout_ms": 2000, "max_log_entries": 2000},
            replication={"request_timeout_ms": 5000, "bodies": "{orphan_grace: 120, scrub_period: 600}"},
            # The first line continues the section `metadata`.
            extra=f"  change_feed: {{max_bytes: {1 << 20}}}\nlifecycle: {{day_seconds: {DAY_SECONDS}}}\n"
            + self.keys_section + stores_section(store) + mirrors_section(*mirrors))

    def _make(self, *arguments):
        node = super()._make(*arguments)
        node.tls, node.admin_url = self.tls, node.admin_url.replace("http:", "https:")
        return node

    def replication_keys(self, node, *arguments):
        return super().replication_keys(node, *arguments) | ({} if node in self.founders else {"join_ca_file": self.authority.file})

    def run(self, *arguments, node=None):
        return super().run(*arguments, "--ca-cert", self.authority.file, node=node)

    def wait_until_ready(self, seconds=PATIENCE_SECONDS, nodes=None):
        self._apply_links()
        super().wait_until_ready(seconds, nodes)

    def wait_for_leader(self, seconds=None):
        return wait_for(lambda: (leader := self.leader()) and leader.process and leader, "a leader")

    def start(self):
        super().start(PATIENCE_SECONDS)
        # A restart would hide a leak, so one node of each site keeps its process while resources are measured.
        self.elders = [self.site(name)[0] for name in ("east", "west")]
        self.command("/autopilot/plan", PLAN)

    def command(self, path, document=None):
        return insist(lambda: admin(self.wait_for_leader(), path, document))

    def revive(self, nodes):
        for node in nodes:
            node.start()
        self._apply_links()

    def disturb(self, links):
        """Replaces the proxy's rules, which are keyed by sender and receiver. Returns the proxy's counts."""
        self.links = links
        return self._apply_links()

    def _apply_links(self):
        with self.links_lock:
            rules = [{"from": source.outer_port, "to": target.outer_port} | rule for (source, target), rule in self.links.items()]
            return self.proxy.apply(rules, processes=[(node.outer_port, process.pid) for node in self.nodes if (process := node.process)])
