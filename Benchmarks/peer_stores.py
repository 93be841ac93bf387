"""Three nodes of each S3 store that `script/bench peers` compares, all on loopback."""

# The modules that this one imports have no annotations.
# mypy: allow-untyped-calls

import json
import os
import secrets
import subprocess
import urllib.request
from pathlib import Path
from typing import Self

from clusters import Cluster, Processes, free_ports
from object_load import TOOLS

PROGRAMS = TOOLS / "programs" / "bin"
# Garage accepts only keys of this form.
ACCESS_KEY, SECRET_KEY = "GK" + secrets.token_hex(12), secrets.token_hex(32)


def fetch(port: int, path: str) -> bytes | None:
    try:
        with urllib.request.urlopen(f"http://127.0.0.1:{port}{path}", timeout=5) as response:
            return bytes(response.read())
    except OSError:
        return None


class Ours(Cluster):
    durability = "3 copies, fsync, encrypted between nodes"

    def __init__(self, directory: Path, binary: Path) -> None:
        super().__init__(directory, secret=secrets.token_hex(32))
        self.binary = binary

    def environment(self, member: int) -> dict[str, str]:
        return {**os.environ, "RUSTFS_ACCESS_KEY": ACCESS_KEY, "RUSTFS_SECRET_KEY": SECRET_KEY}

    def is_ready(self, member: int) -> bool:
        # A new cluster raises its version shortly after it starts, which can change how it writes.
        return bool(super().is_ready(member) and (status := self.status(member))["version"] == status["supported_version"])


class Peer(Processes):
    durability: str
    s3_ports: list[int]
    # Whether an acknowledged write survives a power loss. The targets apply only to such peers.
    is_durable = True

    def __init__(self, directory: Path) -> None:
        super().__init__(directory, 3)

    def environment(self, member: int) -> dict[str, str]:
        """Hides the user's own settings for these programs."""
        return {"PATH": os.environ["PATH"], "HOME": str(self.directory)}


class MinIO(Peer):
    durability = "2+1 erasure coding, fsync, not encrypted between nodes"

    def __init__(self, directory: Path) -> None:
        super().__init__(directory)
        self.s3_ports = free_ports(3)

    def environment(self, member: int) -> dict[str, str]:
        return super().environment(member) | {
            "MINIO_ROOT_USER": ACCESS_KEY, "MINIO_ROOT_PASSWORD": SECRET_KEY,
            "MINIO_UPDATE": "off", "MINIO_CALLHOME_ENABLE": "off", "MINIO_BROWSER": "off",
            # These let it use the root disk, and recognize its own loopback address in a container.
            "MINIO_CI_CD": "1", "_MINIO_SERVER_LOCAL": f"127.0.0.1:{self.s3_ports[member]}",
        }

    def command(self, member: int) -> list[str]:
        drives = [f"http://127.0.0.1:{port}{self.directory}/{other}" for other, port in enumerate(self.s3_ports)]
        return [str(PROGRAMS / "minio"), "server", "--quiet", "--address", f"127.0.0.1:{self.s3_ports[member]}", *drives]

    def is_ready(self, member: int) -> bool:
        # With `maintenance`, it also checks that the other two drives are online.
        return fetch(self.s3_ports[member], "/minio/health/cluster?maintenance=true") is not None


class Garage(Peer):
    """It has no update check, and sends traces only if it is given a collector."""

    durability = "3 copies, fsync, encrypted between nodes"

    def __init__(self, directory: Path) -> None:
        super().__init__(directory)
        ports = free_ports(6)
        self.s3_ports, self.peer_ports = ports[:3], ports[3:]

    def command(self, member: int) -> list[str]:
        path = self.directory / f"{member}.toml"
        path.write_text(f"""
            metadata_dir = "{self.directory}/{member}/metadata"
            data_dir = "{self.directory}/{member}/data"
            replication_factor = 3
            metadata_fsync = true
            data_fsync = true
            compression_level = "none"
            rpc_bind_addr = "127.0.0.1:{self.peer_ports[member]}"
            rpc_public_addr = "127.0.0.1:{self.peer_ports[member]}"
            rpc_secret = "{SECRET_KEY}"
            [s3_api]
            s3_region = "us-east-1"
            api_bind_addr = "127.0.0.1:{self.s3_ports[member]}"
        """)
        return [str(PROGRAMS / "garage"), "--config", str(path), "server"]

    def environment(self, member: int) -> dict[str, str]:
        return super().environment(member) | {"RUST_LOG": "warn"}

    def ask(self, member: int, *arguments: str) -> str:
        command = [str(PROGRAMS / "garage"), "--config", str(self.directory / f"{member}.toml"), *arguments]
        result = subprocess.run(command, env=self.environment(member), capture_output=True, text=True, timeout=60, check=False)
        if result.returncode:
            raise RuntimeError(f"garage {arguments[0]}: {result.stderr}")
        return result.stdout.strip()

    def is_ready(self, member: int) -> bool:
        try:
            return bool(self.ask(member, "status"))
        except RuntimeError:
            return False

    def start(self) -> Self:
        super().start()
        nodes = [self.ask(member, "node", "id", "--quiet") for member in range(3)]
        for member, other in ((0, 1), (0, 2), (1, 2)):
            self.ask(member, "node", "connect", nodes[other])
        for member, node in enumerate(nodes):
            self.ask(0, "layout", "assign", "--zone", f"zone{member}", "--capacity", "100G", node.partition("@")[0])
        self.ask(0, "layout", "apply", "--version", "1")
        self.ask(0, "key", "import", "--yes", ACCESS_KEY, SECRET_KEY)
        self.ask(0, "key", "allow", "--create-bucket", ACCESS_KEY)
        return self


class SeaweedFS(Peer):
    """Three volume servers. Only the first runs a master, a filer and S3, because filers replicate asynchronously."""

    durability = "3 copies of bodies but 1 of metadata, no fsync, not encrypted between nodes"
    # In this version, `fs.configure -fsync` has no effect on S3 PUTs.
    is_durable = False
    volumes_max = 32

    def __init__(self, directory: Path) -> None:
        super().__init__(directory)
        ports = iter(free_ports(12))
        # Each service listens for HTTP and for gRPC.
        self.services = {name: (next(ports), next(ports)) for name in ("master", "filer", "s3", "volume")}
        self.volumes = {member: (next(ports), next(ports)) for member in (1, 2)}
        self.s3_ports = [self.services["s3"][0]]

    def environment(self, member: int) -> dict[str, str]:
        return super().environment(member) | {"AWS_ACCESS_KEY_ID": ACCESS_KEY, "AWS_SECRET_ACCESS_KEY": SECRET_KEY}

    def command(self, member: int) -> list[str]:
        data = self.directory / str(member)
        data.mkdir()
        weed, flags = [str(PROGRAMS / "weed"), "-logtostderr"], ["-ip=127.0.0.1", "-ip.bind=127.0.0.1", f"-dir={data}"]
        if member:
            http, grpc = self.volumes[member]
            master = "127.0.0.1:{}.{}".format(*self.services["master"])
            return [*weed, "volume", *flags, f"-port={http}", f"-port.grpc={grpc}", f"-master={master}", f"-max={self.volumes_max}"]
        for name, (http, grpc) in self.services.items():
            flags += [f"-{name}", f"-{name}.port={http}", f"-{name}.port.grpc={grpc}"]
        return [
            *weed, "server", *flags, "-master.telemetry=false", "-master.peers=none", "-master.defaultReplication=002",
            f"-volume.max={self.volumes_max}", "-s3.port.iceberg=0",
            f"-filer.localSocket={data}/filer.sock", f"-s3.localSocket={data}/s3.sock",
        ]

    def is_ready(self, member: int) -> bool:
        status = fetch(self.services["master"][0], "/dir/status")
        has_volumes = status is not None and json.loads(status)["Topology"]["Max"] == 3 * self.volumes_max
        return has_volumes and fetch(self.s3_ports[0], "/status") is not None


PEERS: dict[str, type[Peer]] = {"minio": MinIO, "garage": Garage, "seaweedfs": SeaweedFS}
