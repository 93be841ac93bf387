"""The directories of three nodes that were killed with thousands of entries in their logs that their stores did not have yet.

`contents.json` has the index and the digest that the release itself reached by applying those entries. To add a release:

    RUSTFS_BINARY=/path/to/its/rustfs-metadata python -m releases.backlog COMMIT
"""

import contextlib
import json
import pathlib
import re
import sys
import tempfile
from typing import Any

from support import backups
from support.clients import make_client
from support.cluster import Cluster, Node
from support.rpc import Store

from releases import ARCHIVES, SECRET, WEBHOOK, pack
from releases.__main__ import write_access, write_objects
from releases.contents import describe
from releases.controls import write_leased, write_locked

ROUNDS = 250
UNAPPLIED_MIN = 2500


def archive_of(release: str) -> pathlib.Path:
    return ARCHIVES / "logs" / f"{release}-backlog.tar.xz"


def cluster_in(directory: pathlib.Path) -> Cluster:
    cluster = Cluster(directory, 3, security={"secret": SECRET}, extra=WEBHOOK)
    cluster.outer_ports = [19523, 19524, 19525]
    for node, port in zip(cluster.nodes, cluster.outer_ports, strict=True):
        node.peer_port = port
        cluster.write_configuration(node)
    return cluster


def replayed(node: Node, path: pathlib.Path) -> dict[str, Any]:
    """The state that the stopped node's whole log leads to. Its directory does not change."""
    done = backups.run("snapshot", "create", "--config", node.configuration_path, "--data-dir", node.data, "--path", path)
    assert done.returncode == 0, done.stderr
    report = backups.inspect(path)
    return {"index": report["index"], "digest": report["digest"]}


def unapplied_count(node: Node) -> int:
    """At the node's last start."""
    line = [line for line in node.log().splitlines() if "The node is open" in line][-1]
    return int(re.search(r"\blog=(\d+)", line)[1]) - int(re.search(r"\bapplied=(\d+)", line)[1])


def churn(node: Node) -> None:
    """Overwrites, renames and deletes a few keys again and again, with each kind of versioning."""
    s3, store = make_client(node), Store(node.grpc_address)
    for bucket in ("unversioned", "versioned", "suspended"):
        s3.create_bucket(Bucket=bucket)
    rule = {"ID": "late", "Status": "Enabled", "Filter": {"Prefix": "trash/"}, "Expiration": {"Days": 90 * 365}}
    s3.put_bucket_lifecycle_configuration(Bucket="unversioned", LifecycleConfiguration={"Rules": [rule]})
    s3.put_bucket_versioning(Bucket="versioned", VersioningConfiguration={"Status": "Enabled"})
    for number in range(ROUNDS):
        key, body = f"key-{number % 5}", str(number).encode()
        s3.put_object(Bucket="unversioned", Key=key, Body=body)
        store.RenameObject(bucket="unversioned", key=key, new_key=f"trash/{key}")
        s3.put_object_tagging(Bucket="unversioned", Key=f"trash/{key}", Tagging={"TagSet": [{"Key": "round", "Value": str(number)}]})
        store.Commit(operations=[{"put": {"object": {"bucket": "unversioned", "key": name}, "data": body}} for name in "ab"])
        versions = [s3.put_object(Bucket="versioned", Key=key, Body=body)["VersionId"] for _ in range(2)]
        versions.append(s3.delete_object(Bucket="versioned", Key=key)["VersionId"])
        if number % 50 == 0:
            del versions[number % 3]
        for version in versions[number % 2:] + versions[:number % 2]:
            s3.delete_object(Bucket="versioned", Key=key, VersionId=version)
        if number % 25 == 0:
            s3.put_bucket_versioning(Bucket="suspended", VersioningConfiguration={"Status": "Enabled"})
            s3.put_object(Bucket="suspended", Key=key, Body=body)
            s3.put_bucket_versioning(Bucket="suspended", VersioningConfiguration={"Status": "Suspended"})
        s3.put_object(Bucket="suspended", Key=key, Body=body)
        s3.delete_object(Bucket="suspended", Key=f"key-{number % 3}")


def write_archive(release: str, directory: pathlib.Path) -> None:
    with contextlib.closing(cluster_in(directory)) as cluster:
        node = cluster.start().nodes[0]
        write_objects(node)
        write_locked(make_client(node))
        write_leased(node)
        recorded: dict[str, Any] = {"user_key": write_access(node)}
        churn(node)
        recorded["contents"] = describe(node, recorded["user_key"])
        cluster.wait_until_equal()
        for each in cluster.nodes:
            each.kill()
        recorded["states"] = [replayed(each, directory / f"{each.number}.snap") for each in cluster.nodes]
    (directory / "contents.json").write_text(json.dumps(recorded, indent=1))
    pack(directory, archive_of(release), ["contents.json", *(f"node-{each.number}/data" for each in cluster.nodes)])


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit("usage: RUSTFS_BINARY=PROGRAM python -m releases.backlog COMMIT")
    with tempfile.TemporaryDirectory() as name:
        write_archive(sys.argv[1], pathlib.Path(name))
