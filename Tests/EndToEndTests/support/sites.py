"""A cluster of real servers in several sites, with spares and readers that join by token."""

import itertools
import json
import os
import subprocess

from support.cluster import BINARY, ENVIRONMENT, Cluster, Node, free_ports, wait_until, wait_until_listening
from support.proxy import Proxy

ADMIN_BINARY = os.environ.get("RUSTFS_ADMIN_BINARY", str(BINARY.parent / "rustfs-admin"))
# The proxy listens on all of its ports from the start.
NODE_COUNT_MAX = 12


class Sites(Cluster):
    """`voters` found the cluster, and `standby` join it during `start`. Both map sites to counts, and ids follow their order.

    With `round_trip_ms`, even 0, peers talk through a proxy that delays and cuts the links between sites. Clients always connect
    directly. The other options are those of `Cluster`. Each node has `site`, `zone`, `role`, `admin_url` and `peer_address`.
    """

    def __init__(self, directory, voters=None, standby=None, round_trip_ms=None, seed=0, **options):
        self.round_trip_ms, self.standby, self.cuts = round_trip_ms, standby or {}, set()
        self.names = itertools.count(1)
        if round_trip_ms is not None:
            # The proxy identifies nodes by their hellos, which a secret would hide.
            options.setdefault("security", {})
        super().__init__(directory, count=0, **options)
        ports = self.reserved_ports = free_ports(5 * NODE_COUNT_MAX)
        self.unused_ports = [ports[first : first + 5] for first in range(0, len(ports), 5)]
        if round_trip_ms is not None:
            # An id is unknown until its node has joined, so the receiving end of a link is named by its port.
            self.proxy = Proxy([(outer, outer, peer) for _, _, peer, _, outer in self.unused_ports], seed)
        self.founders = [self._make(site) for site, count in (voters or {"east": 3}).items() for _ in range(count)]
        for node in self.founders:
            self._enlist(node)
        for node in self.founders:
            self.write_configuration(node)
        self.applicants = []

    def _make(self, site, zone=None, role="member"):
        name = next(self.names)
        *ports, outer = self.unused_ports.pop(0)
        node = Node(self, name, self.directory / f"node-{name}" / "data", *ports)
        node.site, node.zone, node.role, node.join_keys = site, zone, role, {}
        node.outer_port = outer if self.proxy else node.peer_port
        node.admin_url, node.peer_address = f"http://127.0.0.1:{node.admin_port}", f"127.0.0.1:{node.outer_port}"
        return node

    def _enlist(self, node):
        if node not in self.nodes:
            self.nodes.append(node)
            self.outer_ports.append(node.outer_port)
        self._apply_links()

    def replication_keys(self, node, node_id=None, joins=False):
        keys = {key: value for key, value in (("site", node.site), ("zone", node.zone)) if value}
        if node not in self.founders:
            return {**keys, "advertise_address": f'"{node.peer_address}"', **node.join_keys}
        nodes = json.dumps([{"id": each.number, "address": each.peer_address} for each in self.founders])
        return {**keys, "node_id": node_id or node.number, "join": json.dumps(joins), "nodes": nodes}

    def start(self, seconds=60):
        super().start(seconds)
        sites = {(node.number, node.site) for node in self.founders}
        wait_until(lambda: sites <= {(number, row["site"]) for number, row in self.members().items()}, seconds, self.members)
        standby, self.standby = self.standby, {}
        for site, count in standby.items():
            token = self.token(site=site, count=count)
            for _ in range(count):
                self.join(site, token=token, wait=False)
        self.wait_until_ready(seconds)
        return self

    def close(self):
        for node in self.applicants:
            node.kill()
        super().close()

    # Members

    def site(self, name):
        return [node for node in self.nodes if node.site == name]

    def members(self, node=None):
        """The rows of the status page by id, as `node` or else the leader sees them. Empty if it does not answer."""
        status = (node or self.wait_for_leader()).status()
        return {row["id"]: row for row in status["nodes"]} if status else {}

    def voters(self, node=None):
        return {number for number, row in self.members(node).items() if row["role"] in ("leader", "follower", "candidate")}

    def run(self, *arguments, node=None):
        """Runs `rustfs-admin` against `node` or else the leader. It must succeed; returns its standard output."""
        wait_until_listening(node)
        command = [ADMIN_BINARY, *map(str, arguments), "--endpoint", (node or self.wait_for_leader()).admin_url]
        token = {"RUSTFS_ADMIN_TOKEN": self.admin["token"].strip('"')} if "token" in self.admin else {}
        done = subprocess.run(
            command, capture_output=True, text=True, stdin=subprocess.DEVNULL, timeout=120, env={**ENVIRONMENT, **token}, check=False
        )
        assert done.returncode == 0, f"{arguments}: {done.stdout}{done.stderr}"
        return done.stdout

    def token(self, role="member", site="east", count=NODE_COUNT_MAX, expires="1h", node=None):
        """The path of a file with a new token."""
        text = self.run("autopilot", "token", "--role", role, "--site", site, "--max-nodes", count, "--expires", expires, node=node)
        path = self.directory / f"token-{len(list(self.directory.glob('token-*')))}"
        path.touch(0o600)
        path.write_text(text)
        return path

    def applicant(self, site="east", zone=None, role="member", token=None, via=None):
        """A node that is configured to join through `via`. It is not started, and not among `nodes` before `admitted`."""
        via = via or self.wait_for_leader()
        node = self._make(site, zone, role)
        node.token_path = token or self.token(role, site, node=via)
        node.join_keys = {"join_url": f'"{via.admin_url}"', "join_token_file": f'"{node.token_path}"'}
        self.write_configuration(node)
        self.applicants.append(node)
        return node

    def admitted(self, node, seconds=60):
        """Waits until a started node has its id, which becomes its `number`."""

        def status():
            assert node.ended() is None, node.log()[-3000:]
            return node.status()

        node.number = wait_until(status, seconds, lambda: f"an id: {node.log()[-3000:]}")["node_id"]
        self._enlist(node)
        return node

    def join(self, site="east", zone=None, role="member", token=None, via=None, wait=True):
        """Starts a spare, a standby or a reader. With `wait`, it is ready when this returns."""
        node = self.admitted(self.applicant(site, zone, role, token, via).start())
        if wait:
            self.wait_until_ready(nodes=[node])
        return node

    # Links

    def cut(self, site, *others):
        """Drops the connections between `site` and `others`, or all other sites, and lets nothing more through."""
        assert self.proxy, "pass round_trip_ms to get a proxy"
        self.cuts |= {frozenset((site, other)) for other in others or {node.site for node in self.nodes} - {site}}
        self._apply_links(dropping=self.cuts)

    def heal(self):
        # Connections that were opened during the cut would otherwise deliver their old bytes.
        cuts, self.cuts = self.cuts, set()
        self._apply_links(dropping=cuts)

    def _apply_links(self, dropping=()):
        if not self.proxy:
            return
        rules, dropped = [], []
        for dialler, acceptor in itertools.permutations(self.nodes, 2):
            sites, ends = frozenset((dialler.site, acceptor.site)), (dialler.number, acceptor.outer_port)
            if len(sites) == 2:
                rule = {"hold": sites in self.cuts, "delay_ms": [self.round_trip_ms / 2] * 2}
                rules += [{"from": source, "to": target, **rule} for source, target in (ends, ends[::-1])]
            if sites in dropping:
                dropped.append(ends)
        self.proxy.apply(rules, dropped)
