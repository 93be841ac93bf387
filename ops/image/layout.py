"""layout.py LAYER VERSION ARCHITECTURE DIRECTORY: writes an image of one layer in the OCI Image Layout, for script/package."""

import hashlib
import json
import os
import subprocess
import sys
import time
from pathlib import Path

layer_path, version, architecture, directory = sys.argv[1:]
# With this host in its name, no engine looks for the image in a public registry, where the name is not ours.
name = f"localhost/rustfs-metadata:{version}"
created = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(int(os.environ["SOURCE_DATE_EPOCH"])))
SECOND = 10**9
MEDIA = "application/vnd.oci.image."


def digest(content):
    return "sha256:" + hashlib.sha256(content).hexdigest()


def path(descriptor):
    return "blobs/" + descriptor["digest"].replace(":", "/")


def blob(kind, content):
    descriptor = {"mediaType": MEDIA + kind, "digest": digest(content), "size": len(content)}
    Path(directory, path(descriptor)).write_bytes(content)
    return descriptor


Path(directory, "blobs/sha256").mkdir(parents=True)
layer = blob("layer.v1.tar+gzip", subprocess.check_output(["pigz", "-nc", layer_path]))
config = blob("config.v1+json", json.dumps({
    "created": created,
    "architecture": architecture,
    "os": "linux",
    "rootfs": {"type": "layers", "diff_ids": [digest(Path(layer_path).read_bytes())]},
    "history": [{"created": created, "created_by": "script/package"}],
    "config": {
        # Numbers, or Kubernetes cannot tell that it is not root.
        "User": "10001:10001",
        "Entrypoint": ["rustfs-entrypoint"],
        "Env": ["PATH=/usr/bin:/bin", "RUSTFS_DATA_DIR=/data", "RUSTFS_S3_ADDRESS=:9000", "RUSTFS_ADMIN_ADDRESS=:9100"],
        "WorkingDir": "/",
        "Volumes": {"/data": {}},
        "ExposedPorts": {"9000/tcp": {}, "9100/tcp": {}},
        "Healthcheck": {
            "Test": ["CMD", "rustfs-health"],
            "Interval": 5 * SECOND, "Timeout": 5 * SECOND, "StartPeriod": 60 * SECOND, "Retries": 3,
        },
        "Labels": {"org.opencontainers.image.title": "rustfs-metadata", "org.opencontainers.image.version": version},
    },
}).encode())
manifest = blob("manifest.v1+json", json.dumps(
    {"schemaVersion": 2, "mediaType": MEDIA + "manifest.v1+json", "config": config, "layers": [layer]}).encode())
manifest["annotations"] = {"org.opencontainers.image.ref.name": name, "io.containerd.image.name": name}

for file, document in {
    "oci-layout": {"imageLayoutVersion": "1.0.0"},
    "index.json": {"schemaVersion": 2, "manifests": [manifest]},
    # What `docker load` reads.
    "manifest.json": [{"Config": path(config), "RepoTags": [name], "Layers": [path(layer)]}],
}.items():
    Path(directory, file).write_text(json.dumps(document))
