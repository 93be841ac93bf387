"""etcd and MinIO, with their equivalents of the full settings."""

# The modules that this one imports have no annotations.
# mypy: allow-untyped-calls

import base64
import contextlib
import secrets
import subprocess
import urllib.request
from pathlib import Path
from typing import Self

from clusters import EtcdCluster, wait_until
from full_settings import (
    BUCKET,
    POLICY,
    QUOTA_BYTES,
    USER,
    Certificate,
    configure_bucket,
    post,
)
from peer_stores import ACCESS_KEY, PROGRAMS, SECRET_KEY, MinIO
from s3_client import S3Client

KEYS = {"access_key": USER, "secret_key": secrets.token_hex(20)}


def is_healthy(port: int, path: str, certificate: Certificate) -> bool:
    try:
        urllib.request.urlopen(f"https://127.0.0.1:{port}{path}", timeout=5, context=certificate.trust()).close()
    except OSError:
        return False
    return True


class ConfiguredEtcd(EtcdCluster):
    """It has TLS for clients, mutual TLS between members, and a user whose role covers the keys that start with a lowercase letter."""

    def command(self, member: int) -> list[str]:
        files = Certificate(self.directory)
        return [
            *(word.replace("http://", "https://") for word in super().command(member)),
            f"--cert-file={files.file}", f"--key-file={files.key_file}", f"--peer-cert-file={files.file}",
            f"--peer-key-file={files.key_file}", f"--peer-trusted-ca-file={files.file}", "--peer-client-cert-auth",
            # Otherwise the logins would count toward its CPU time per request.
            "--bcrypt-cost=4",
        ]

    def is_ready(self, member: int) -> bool:
        return is_healthy(self.ports[member], "/health", Certificate(self.directory))

    def start(self) -> Self:
        super().start()
        certificate = Certificate(self.directory)
        first, end = (base64.b64encode(key).decode() for key in (b"a", b"{"))

        def call(path: str, **body: object) -> None:
            post(f"https://127.0.0.1:{self.ports[0]}/v3/auth/{path}", body, certificate.trust())

        for name in ("root", USER):
            call("user/add", name=name, password=KEYS["secret_key"])
            call("role/add", name=name)
            call("user/grant", user=name, role=name)
        call("role/grant", name=USER, perm={"permType": "READWRITE", "key": first, "range_end": end})
        call("enable")
        self.caller = KEYS | {"ca_file": str(certificate.file)}
        return self


class ConfiguredMinIO(MinIO):
    """It uses its certificate between nodes too, and has a built-in master key as we do."""

    def __init__(self, directory: Path) -> None:
        super().__init__(directory)
        self.master_key = base64.b64encode(secrets.token_bytes(32)).decode()

    @property
    def certificate(self) -> Certificate:
        return Certificate(self.directory / "certificates")

    def environment(self, member: int) -> dict[str, str]:
        return super().environment(member) | {
            "MINIO_KMS_SECRET_KEY": f"bench:{self.master_key}", "SSL_CERT_FILE": str(self.certificate.file),
            "MC_HOST_store": f"https://{ACCESS_KEY}:{SECRET_KEY}@127.0.0.1:{self.s3_ports[member]}", "MC_UPDATE": "off",
        }

    def command(self, member: int) -> list[str]:
        program, *arguments = (word.replace("http://", "https://") for word in super().command(member))
        return [program, "--certs-dir", str(self.certificate.file.parent), *arguments]

    def is_ready(self, member: int) -> bool:
        return is_healthy(self.s3_ports[member], "/minio/health/cluster?maintenance=true", self.certificate)

    def mc(self, *arguments: str) -> None:
        result = subprocess.run([PROGRAMS / "mc", *arguments], env=self.environment(0), capture_output=True, timeout=60, check=False)
        if result.returncode:
            raise RuntimeError(f"mc {' '.join(arguments[:3])}: {result.stderr.decode()}")

    def accepts_writes(self, port: int) -> bool:
        with contextlib.closing(S3Client(("127.0.0.1", port), self.certificate.trust(), **KEYS)) as client:
            return bool(client.status("PUT", f"/{BUCKET}/probe", b"probe") == 200)

    def start(self) -> Self:
        super().start()
        policy = self.directory / "policy.json"
        policy.write_text(POLICY)
        self.mc("admin", "user", "add", "store", *KEYS.values())
        self.mc("admin", "policy", "create", "store", USER, str(policy))
        self.mc("admin", "policy", "attach", "store", USER, "--user", USER)
        with contextlib.closing(S3Client(("127.0.0.1", self.s3_ports[0]), self.certificate.trust(), ACCESS_KEY, SECRET_KEY)) as client:
            client.create_bucket(BUCKET)
            configure_bucket(client)
        self.mc("quota", "set", f"store/{BUCKET}", "--size", str(QUOTA_BYTES))
        wait_until(lambda: all(map(self.accepts_writes, self.s3_ports)), 30, "every node of MinIO accepts the user's writes")
        self.caller = KEYS | {"ca_file": str(self.certificate.file)}
        return self
