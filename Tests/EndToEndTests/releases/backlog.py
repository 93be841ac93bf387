"""The directories of three nodes that were killed with thousands of entries in their logs that their stores did not have yet.

`contents.json` has the index and the digest that the release itself reached by applying those entries. Many of the entries would
lead to another digest under the rules of a later release. To add a release:

    RUSTFS_BINARY=/path/to/its/rustfs-metadata python -m releases.backlog COMMIT
"""

import contextlib
import json
import pathlib
import re
import shutil
import sys
import tempfile
from typing import Any

from support import backups
from support.clients import make_client, make_user
from support.cluster import Cluster, Node, wait_until
from support.rpc import Store, messages

from releases import ARCHIVES, SECRET, WEBHOOK, has_controls, has_users, pack
from releases.__main__ import write_access, write_objects
from releases.contents import describe, s3_client
from releases.controls import admin, page, write_leased, write_locked

ROUNDS = 250
UNAPPLIED_MIN = 2500


def archive_of(release: str) -> pathlib.Path:
    return ARCHIVES / "logs" / f"{release}-backlog.tar.xz"


def cluster_in(directory: pathlib.Path, release: str) -> Cluster:
    options = {"security": {"secret": SECRET}, "extra": WEBHOOK} if has_users(release) else {"security": {}}
    cluster = Cluster(directory, 3, **options)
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


def churn(node: Node, release: str) -> None:
    """Overwrites, renames and deletes a few keys again and again, with each kind of versioning."""
    s3, store = s3_client(node), Store(node.grpc_address)
    for bucket in ("unversioned", "versioned", "suspended"):
        s3.create_bucket(Bucket=bucket)
    if has_controls(release):
        rule = {"ID": "late", "Status": "Enabled", "Filter": {"Prefix": "trash/"}, "Expiration": {"Days": 90 * 365}}
        s3.put_bucket_lifecycle_configuration(Bucket="unversioned", LifecycleConfiguration={"Rules": [rule]})
    s3.put_bucket_versioning(Bucket="versioned", VersioningConfiguration={"Status": "Enabled"})
    for number in range(ROUNDS):
        key, body = f"key-{number % 5}", str(number).encode()
        s3.put_object(Bucket="unversioned", Key=key, Body=body)
        if has_users(release):
            store.RenameObject(bucket="unversioned", key=key, new_key=f"trash/{key}")
            store.Commit(operations=[{"put": {"object": {"bucket": "unversioned", "key": name}, "data": body}} for name in "ab"])
        else:
            s3.copy_object(Bucket="unversioned", Key=f"trash/{key}", CopySource=f"unversioned/{key}")
            s3.delete_objects(Bucket="unversioned", Delete={"Objects": [{"Key": key}, {"Key": "absent"}]})
        s3.put_object_tagging(Bucket="unversioned", Key=f"trash/{key}", Tagging={"TagSet": [{"Key": "round", "Value": str(number)}]})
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


def drop_parts(node: Node) -> None:
    """From version 14 on, an entry releases at most 64 parts, and leaves the rest to later ones."""
    s3 = s3_client(node)
    for key in ("aborted", "completed with one part"):
        name = {"Bucket": "plain", "Key": key}
        name["UploadId"] = s3.create_multipart_upload(**name)["UploadId"]
        etags = [s3.upload_part(**name, PartNumber=number, Body=b"part")["ETag"] for number in range(1, 71)]
        if key == "aborted":
            s3.abort_multipart_upload(**name)
        else:
            s3.complete_multipart_upload(**name, MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": etags[0]}]})


def write_what_14_changed(node: Node) -> None:
    """Version 14 counts a quota's metadata, lists many parts, records backdating, and limits where leases go and how many end at once."""
    store, where = Store(node.grpc_address), {"bucket": "changed"}
    store.CreateBucket(**where)
    admin(node, "quota", "set", "--bucket", "changed", "--bytes", "1TiB")
    store.PutObject(object={**where, "key": "backdated", "modified_ms": 1_580_608_922_000})
    for key in ("renamed", "deleted"):
        upload = store.CreateMultipartUpload(**where, key=key).upload
        parts = [{"number": number, "etag": f"{number:032x}"} for number in range(1, 71)]
        for part in parts:
            external = {"description": f"{key} {part['number']}".encode(), "size": 5 << 20, "etag": part["etag"]}
            store.UploadPart(iter([messages.UploadPartRequest(target={"upload": upload, "number": part["number"], "external": external})]))
        store.CompleteMultipartUpload(upload=upload, parts=parts)
    store.RenameObject(**where, key="renamed", new_key="in parts")
    store.DeleteObject(**where, key="deleted")

    store.PutObject(object={**where, "key": "held", "lease": store.GrantLease(ttl_ms=86_400_000).lease})
    Store(node.grpc_address, make_user(node, "mover", {"Action": "s3:*"})).RenameObject(**where, key="held", new_key="moved by another")
    leases = [store.GrantLease(ttl_ms=30_000).lease for _ in range(2)]
    for lease in leases:
        store.Commit(operations=[{"put": {"object": {**where, "key": f"{lease}/{number}", "lease": lease}}} for number in range(600)])
    list(store.KeepAlive(iter([messages.KeepAliveRequest(leases=leases)])))
    wait_until(lambda: not {str(each["id"]) for each in page(node, "/leases")["leases"]} & set(map(str, leases)), 120, "the leases expire")


def write_archive(release: str, directory: pathlib.Path) -> None:
    with contextlib.closing(cluster_in(directory, release)) as cluster:
        node = cluster.start().nodes[0]
        # A store flushes whenever it has space to reclaim. Putting these copies back undoes that, and the logs still have every entry.
        stores = {each.data / "metadata/kv": shutil.copytree(each.data / "metadata/kv", each.directory / "kv") for each in cluster.nodes}
        write_objects(node)
        drop_parts(node)
        if has_controls(release):
            write_locked(make_client(node))
            write_leased(node)
            write_what_14_changed(node)
        recorded: dict[str, Any] = {"user_key": write_access(node) if has_users(release) else None}
        churn(node, release)
        recorded["contents"] = describe(node, recorded["user_key"])
        index, digest = cluster.wait_until_equal()
    for store, copy in stores.items():
        shutil.rmtree(store)
        copy.rename(store)
    recorded["states"] = [{"index": index, "digest": digest} for _ in cluster.nodes]
    (directory / "contents.json").write_text(json.dumps(recorded, indent=1))
    pack(directory, archive_of(release), ["contents.json", *(f"node-{each.number}/data" for each in cluster.nodes)])


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit("usage: RUSTFS_BINARY=PROGRAM python -m releases.backlog COMMIT")
    with tempfile.TemporaryDirectory() as name:
        write_archive(sys.argv[1], pathlib.Path(name))
