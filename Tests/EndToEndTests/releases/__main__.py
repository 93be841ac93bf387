"""Has the server of RUSTFS_BINARY write the archives of a release."""

import contextlib
import json
import os
import pathlib
import sys
import tempfile
import time
from typing import Any

from support.admin import rustfs_admin
from support.backups import create
from support.clients import make_client
from support.cluster import Node, wait_until
from support.outside import OutsideBucket

from releases import ARCHIVES, KINDS, Archived, has_controls, has_differentials, has_users, pack
from releases.contents import changes, content, describe, s3_client
from releases.controls import describe_controls, describe_sites, identified_write, join_standby, write_controls


def upload(s3: Any, key: str, sizes: list[int]) -> dict[str, Any]:
    """Returns the arguments that complete it."""
    name = {"Bucket": "plain", "Key": key}
    name["UploadId"] = s3.create_multipart_upload(**name, Metadata={"made": "in parts"})["UploadId"]
    parts = [
        {"PartNumber": number, "ETag": s3.upload_part(**name, PartNumber=number, Body=content(f"{key} {number}", size))["ETag"]}
        for number, size in enumerate(sizes, 1)]
    return {**name, "MultipartUpload": {"Parts": parts}}


def write_objects(node: Node) -> None:
    s3 = s3_client(node)
    for bucket in ("plain", "history", "empty", "deleted"):
        s3.create_bucket(Bucket=bucket)
    s3.delete_bucket(Bucket="deleted")
    s3.put_bucket_tagging(Bucket="plain", Tagging={"TagSet": [{"Key": "team", "Value": "storage"}]})
    for key, size in {"nothing": 0, "small": 11, "inline": 131_072, "large": 131_073, "a folder/ünï cödé+%": 300_000, "gone": 200_000}.items():
        s3.put_object(Bucket="plain", Key=key, Body=content(key, size))
    s3.delete_object(Bucket="plain", Key="gone")
    s3.put_object(
        Bucket="plain", Key="described", Body=b"{}", ContentType="application/json", CacheControl="max-age=60",
        ContentDisposition="attachment", Metadata={"colour": "blue"}, Tagging="kind=test&year=2026", ChecksumAlgorithm="SHA256")
    s3.copy_object(Bucket="plain", Key="copy", CopySource="plain/large")
    s3.complete_multipart_upload(**upload(s3, "parts", [5 << 20, 100]))
    upload(s3, "unfinished", [5 << 20, 1000])
    # Enough entries for a snapshot of Raft. What follows is in the log only.
    for number in range(110):
        s3.put_object(Bucket="plain", Key="overwritten", Body=str(number).encode())
    s3.put_object(Bucket="history", Key="kept", Body=b"before versioning")
    s3.put_bucket_versioning(Bucket="history", VersioningConfiguration={"Status": "Enabled"})
    for key, size in (("kept", 10), ("kept", 200_000), ("hidden", 140_000)):
        s3.put_object(Bucket="history", Key=key, Body=content(key, size))
    s3.delete_object(Bucket="history", Key="hidden")


def policy(**statement: Any) -> str:
    return json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", **statement}]})


def write_access(node: Node) -> list[str]:
    """What came after the first release. Returns the keys of the user."""
    s3, iam = make_client(node), make_client(node, service="iam")
    user = iam.create_user(UserName="carol", Tags=[{"Key": "team", "Value": "storage"}])["User"]["Arn"]
    iam.put_user_policy(UserName="carol", PolicyName="own", PolicyDocument=policy(Action="s3:ListAllMyBuckets", Resource="*"))
    reading = iam.create_policy(PolicyName="reading", PolicyDocument=policy(Action="s3:GetObject", Resource="arn:aws:s3:::plain/*"))
    iam.create_group(GroupName="readers")
    iam.attach_group_policy(GroupName="readers", PolicyArn=reading["Policy"]["Arn"])
    iam.add_user_to_group(GroupName="readers", UserName="carol")
    iam.create_role(RoleName="auditor", AssumeRolePolicyDocument=policy(Action="sts:AssumeRole", Principal={"AWS": user}))
    key = iam.create_access_key(UserName="carol")["AccessKey"]

    s3.create_bucket(Bucket="shared", ObjectOwnership="ObjectWriter")
    s3.put_public_access_block(Bucket="shared", PublicAccessBlockConfiguration={"BlockPublicPolicy": True})
    s3.put_bucket_acl(Bucket="shared", ACL="authenticated-read")
    s3.put_object(Bucket="shared", Key="public", Body=b"for all", ACL="public-read")
    s3.put_bucket_policy(Bucket="shared", Policy=policy(Action="s3:PutObject", Principal={"AWS": user}, Resource="arn:aws:s3:::shared/*"))
    s3.put_bucket_cors(Bucket="shared", CORSConfiguration={"CORSRules": [{"AllowedMethods": ["GET"], "AllowedOrigins": ["*"]}]})
    rule = {
        "QueueArn": "arn:rustfs:sqs:us-east-1:archive:webhook", "Events": ["s3:ObjectCreated:*"],
        "Filter": {"Key": {"FilterRules": [{"Name": "suffix", "Value": ".never"}]}}}
    s3.put_bucket_notification_configuration(
        Bucket="shared", NotificationConfiguration={"QueueConfigurations": [rule]}, SkipDestinationValidation=True)
    s3.put_object(Bucket="history", Key="old name", Body=content("renamed", 150_000))
    s3.rename_object(Bucket="history", Key="new name", RenameSource="history/old%20name")
    return [key["AccessKeyId"], key["SecretAccessKey"]]


def download(cluster: Archived, *options: str | pathlib.Path) -> None:
    """Only a download can be differential, and it needs an admin token."""
    node, token = cluster.nodes[0], {"RUSTFS_ADMIN_TOKEN": "the-admin-token-of-these-archives"}

    def restart(environment: dict[str, str]) -> None:
        assert node.stop() == 0
        node.environment = environment
        cluster.wait_until_ready(nodes=[node.start()])

    restart(token)
    done = rustfs_admin("metadata", "snapshot", "create", *options, node=node, environment=token)
    assert done.code == 0, done
    restart({})


def write_archive(release: str, kind: str, directory: pathlib.Path, outside: OutsideBucket | None) -> None:
    cluster = Archived(directory, release, kind, outside)
    standby = cluster.nodes.pop() if cluster.has_sites else None
    node = cluster.nodes[0]
    try:
        if kind == "cluster":
            cluster.start()
        else:
            cluster.start_nodes()
        recorded: dict[str, Any] = {"user_key": None}
        if has_users(release):
            recorded["position"] = changes(node)["position"]
        write_objects(node)
        if has_controls(release):
            write_controls(cluster)
            recorded["controls"] = describe_controls(node)
        if has_differentials(release):
            download(cluster, "--self-contained", "--to", directory / "full.snap")
        if standby:
            cluster.write_configuration(standby)
            join_standby(cluster, standby)
            recorded["sites"] = describe_sites(node)
        if has_users(release):
            recorded["user_key"] = write_access(node)
            if has_differentials(release):
                recorded["request"] = {"revision": identified_write(node).revision, "time": int(time.time())}
            recorded["changes"] = changes(node, recorded["position"])["changes"]
        recorded["contents"] = describe(node, recorded["user_key"])
        if kind == "cluster":
            wait_until(lambda: all(list(each.data.glob("raft/snapshot/*/manifest")) for each in cluster.nodes[:3]), 60, "snapshots")
        if has_differentials(release):
            download(cluster, "--base", directory / "full.snap", "--to", directory / "backup.diff.snap")
        create(node, directory / "backup.snap")
        # One more write, and no clean stop: the next release has to replay this one's logs.
        s3_client(node).put_object(Bucket="empty", Key="last", Body=b"after the backup")
        if kind == "cluster":
            cluster.wait_until_equal()
    finally:
        cluster.close()
    (directory / "contents.json").write_text(json.dumps(recorded, indent=1))
    names = ["contents.json", "backup.snap", *(f"node-{each.number}/data" for each in cluster.nodes)]
    if outside:
        for key in outside.keys(part=""):
            (directory / "store" / key).parent.mkdir(parents=True, exist_ok=True)
            (directory / "store" / key).write_bytes(outside.get(key))
        names += ["store", "keyring", *(["token"] if standby else [])]
    if has_differentials(release):
        names += ["full.snap", "backup.diff.snap"]
    pack(directory, ARCHIVES / f"{release}-{kind}.tar.xz", names)


def main(release: str) -> None:
    for kind in KINDS:
        with tempfile.TemporaryDirectory() as name, contextlib.ExitStack() as stack:
            directory, outside = pathlib.Path(name), None
            if has_controls(release):
                outside = stack.enter_context(contextlib.closing(OutsideBucket(os.environ["RUSTFS_TEST_STORE"], directory)))
            write_archive(release, kind, directory, outside)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit("usage: RUSTFS_TEST_STORE=ADDRESS RUSTFS_BINARY=PROGRAM python -m releases COMMIT")
    main(sys.argv[1])
