"""The settings of a typical deployment, and a cluster that has some or all of them."""

# The modules that this one imports have no annotations.
# mypy: allow-untyped-calls

import contextlib
import enum
import json
import os
import secrets
import ssl
import subprocess
import urllib.request
from pathlib import Path
from typing import Any, Self

from clusters import Cluster
from s3_client import S3Client

BUCKET = "bench"
USER = "application"
POLICY = json.dumps({
    "Version": "2012-10-17",
    "Statement": [
        {"Effect": "Allow", "Action": ["s3:ListBucket"], "Resource": [f"arn:aws:s3:::{BUCKET}*"]},
        {"Effect": "Allow", "Action": ["s3:GetObject", "s3:PutObject", "s3:DeleteObject"], "Resource": [f"arn:aws:s3:::{BUCKET}*/*"]},
    ],
})
BUCKET_SETTINGS = {
    "versioning": b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>",
    "encryption": (
        b"<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault><SSEAlgorithm>AES256</SSEAlgorithm>"
        b"</ApplyServerSideEncryptionByDefault></Rule></ServerSideEncryptionConfiguration>"
    ),
    "lifecycle": (
        b"<LifecycleConfiguration><Rule><ID>expiry</ID><Filter/><Status>Enabled</Status>"
        b"<Expiration><Days>30</Days></Expiration></Rule></LifecycleConfiguration>"
    ),
}
QUOTA_BYTES = 1 << 40


class Step(enum.IntEnum):
    """Each step includes those before it."""

    PLAIN = enum.auto()
    PEER_SECRET = enum.auto()
    USER = enum.auto()
    BUCKET = enum.auto()
    TLS = enum.auto()


class Certificate:
    """A self-signed certificate for loopback, which is created unless the directory has one. MinIO requires these file names."""

    def __init__(self, directory: Path) -> None:
        self.file, self.key_file = directory / "public.crt", directory / "private.key"
        if not self.file.exists():
            directory.mkdir(exist_ok=True)
            subprocess.run([
                "openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=bench",
                "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", self.key_file, "-out", self.file,
            ], check=True, capture_output=True)

    def trust(self) -> ssl.SSLContext:
        return ssl.create_default_context(cafile=self.file)


def post(url: str, body: object, tls: ssl.SSLContext | None = None) -> Any:
    request = urllib.request.Request(url, json.dumps(body).encode(), {"Content-Type": "application/json"})
    with urllib.request.urlopen(request, timeout=60, context=tls) as response:
        return json.load(response)


def configure_bucket(client: S3Client) -> None:
    """Sets everything but the quota, for which S3 has no call."""
    for name, document in BUCKET_SETTINGS.items():
        client.request_as_sdk("PUT", f"/{BUCKET}", f"{name}=", document)


class ConfiguredCluster(Cluster):
    """A cluster with `BUCKET` and the settings up to a step."""

    def __init__(self, directory: Path, step: Step = Step.TLS, **options: object) -> None:
        if step >= Step.PEER_SECRET:
            options["secret"] = secrets.token_hex(32)
        super().__init__(directory, speaks_grpc=True, has_users=step >= Step.USER, **options)
        self.step = step
        self.tls_members = range(self.count if step >= Step.TLS else 0)
        self.policy = POLICY
        # Without keys, the load generators act as root.
        self.keys: dict[str, str] = {}

    @property
    def certificate(self) -> Certificate:
        return Certificate(self.directory)

    @property
    def caller(self) -> dict[str, str]:
        """Options for the load generators."""
        return self.keys | ({"ca_file": str(self.certificate.file)} if self.tls_members else {})

    def environment(self, member: int) -> dict[str, str]:
        if member not in self.tls_members:
            return dict(os.environ)
        files = self.certificate
        return os.environ | {"RUSTFS_TLS_CERTIFICATE_FILE": str(files.file), "RUSTFS_TLS_PRIVATE_KEY_FILE": str(files.key_file)}

    def is_ready(self, member: int) -> bool:
        """A new cluster refuses most of these settings until it has raised its version."""
        if not super().is_ready(member):
            return False
        code, body = self.admin(member, "/metadata/status")
        return bool(code == 200 and (status := json.loads(body))["version"] == status["supported_version"])

    def client(self, member: int = 0, **keys: str) -> contextlib.AbstractContextManager[S3Client]:
        tls = self.certificate.trust() if member in self.tls_members else None
        return contextlib.closing(S3Client(("127.0.0.1", self.s3_ports[member]), tls, **keys))

    def add_bucket(self, name: str) -> None:
        """Creates a bucket without settings. The user has access to it if its name starts with `BUCKET`."""
        with self.client() as client:
            client.create_bucket(name)

    def iam(self, action: str, **parameters: str) -> Any:
        return post(f"http://127.0.0.1:{self.admin_ports[0]}/iam", {"action": action, "parameters": parameters})

    def start(self) -> Self:
        super().start()
        self.add_bucket(BUCKET)
        if self.step >= Step.USER:
            self.iam("CreateUser", UserName=USER)
            policy = self.iam("CreatePolicy", PolicyName=USER, PolicyDocument=self.policy)["Policy"]
            self.iam("AttachUserPolicy", UserName=USER, PolicyArn=policy["Arn"])
            key = self.iam("CreateAccessKey", UserName=USER)["AccessKey"]
            self.keys = {"access_key": key["AccessKeyId"], "secret_key": key["SecretAccessKey"]}
        if self.step >= Step.BUCKET:
            with self.client() as client:
                configure_bucket(client)
            post(f"http://127.0.0.1:{self.admin_ports[0]}/quotas", {"bucket": BUCKET, "max_bytes": QUOTA_BYTES})
        return self
