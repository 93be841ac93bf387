"""The change feed names who made each change, and changes that come from no request are audited too."""

import json
import os
import re
import shlex

import boto3
import botocore
import pytest
import requests
from support import backups
from support.admin import rustfs_admin
from support.clients import REGION, make_client, make_user, raw
from support.receiver import Receiver, notify
from support.rpc import METHODS, Store, messages
from support.server import CANONICAL_IDS, ROOT, USERS, Server, wait_for, write_configuration
from test_console_access import session

SECRET = "never-to-be-shown"
BOOTSTRAP = f"""
log: {{level: error}}
bootstrap:
  users:
    - {{name: app, policies: [readonly], access_key: app-key, secret_key: {SECRET}}}
    - {{name: half, policies: [readonly, unknown]}}
    - {{name: other, groups: [nowhere]}}
  buckets: [{{name: declared, versioning: true}}]
"""
# They leave no record in the feed.
UNRECORDED = {
    "CreateMultipartUpload", "UploadPart", "UploadPartCopy", "AbortMultipartUpload", "AcknowledgeReleasedBodies", "GrantLease", "KeepAlive",
    "RestoreObject",
    # It changes only a bucket that was read through, so test_read_through.py checks its actor.
    "EndReadThrough"}


class Feed:
    def __init__(self, server):
        self.url, self.place = f"{server.admin_url}/metadata/changes", {"from": "oldest"}
        self.earlier = self.read()

    def read(self):
        page = requests.get(self.url, self.place, timeout=60).json()
        self.place = {"after": page["position"]}
        return page["changes"]

    def actors(self):
        """Of the changes since the last call."""
        return {change["actor"] for change in self.read()}


@pytest.fixture(scope="module")
def node(workspace):
    receiver = Receiver()
    server = Server(workspace / "actors", write_configuration(workspace / "actors.yaml", BOOTSTRAP + receiver.configuration))
    try:
        server.start()
        wait_for(lambda: len(Feed(server).earlier) == 2, what="the declared bucket")
        yield server
    finally:
        server.kill()
        receiver.close()


def allow(principal, action, **more):
    return json.dumps({"Version": "2012-10-17", "Statement": {"Effect": "Allow", "Action": action, **principal, **more}})


class Caller:
    def __init__(self, node, keys, token=None):
        self.node, self.keys, self.token = node, keys, token
        self.s3, sts = (
            boto3.client(
                service, endpoint_url=node.s3_url, region_name=REGION, aws_access_key_id=keys[0], aws_secret_access_key=keys[1],
                aws_session_token=token)
            for service in ("s3", "sts"))
        self.identity = sts.get_caller_identity()

    def control(self, method, target, body=b""):
        headers = {"x-amz-account-id": self.identity["Account"]} | ({"x-amz-security-token": self.token} if self.token else {})
        reply = raw(self.node, method, f"/v20180820/{target}", headers, body, access_key=self.keys[0], secret_key=self.keys[1])
        assert reply.status < 300, reply


@pytest.fixture(scope="module", params=["user", "role"])
def caller(node, request):
    keys = make_user(node, request.param, {"Action": "*"})
    user = Caller(node, keys)
    if request.param == "user":
        return user
    iam = make_client(node, service="iam")
    trust = allow({"Principal": {"AWS": user.identity["Arn"]}}, "sts:AssumeRole")
    role = iam.create_role(RoleName="writer", AssumeRolePolicyDocument=trust)["Role"]["Arn"]
    iam.put_role_policy(RoleName="writer", PolicyName="all", PolicyDocument=allow({}, "*", Resource="*"))
    given = make_client(node, keys, "sts").assume_role(RoleArn=role, RoleSessionName="night")["Credentials"]
    return Caller(node, (given["AccessKeyId"], given["SecretAccessKey"]), given["SessionToken"])


def check(caller, rows, perform, operations):
    """Each row is an operation with its arguments, or with a function that performs it."""
    writes = {name for name in operations if not name.startswith(("Get", "List", "Head", "Download", "Watch"))}
    assert {name for name, _ in rows} == writes - UNRECORDED, "every operation that writes needs a row"
    feed, wrong = Feed(caller.node), []
    for name, row in rows:
        if callable(row):
            row()
        else:
            perform(name, row)
        if (actors := feed.actors()) != {caller.identity["UserId"]}:
            wrong.append((name, actors))
    assert not wrong, str(wrong)


def test_every_write_over_s3_names_its_caller(caller):
    s3, plain, key = caller.s3, {"Bucket": "plain"}, {"Key": "k"}
    vault = {"Bucket": f"vault-{caller.keys[0].lower()}"}
    tags = {"Tagging": {"TagSet": [{"Key": "a", "Value": "b"}]}}
    tagged = "tags/arn%3Aaws%3As3%3A%3A%3Aplain"
    rule = {"Status": "Enabled", "Filter": {}, "Expiration": {"Days": 9}}
    cipher = {"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "AES256"}}
    retention = {"DefaultRetention": {"Mode": "GOVERNANCE", "Days": 1}}

    def post():
        form = s3.generate_presigned_post("plain", "k")
        requests.post(form["url"], form["fields"], files={"file": b"form"}, timeout=60).raise_for_status()

    def complete():
        upload = plain | key | {"UploadId": make_client(caller.node).create_multipart_upload(**plain, **key)["UploadId"]}
        part = {"PartNumber": 1, "ETag": s3.upload_part(**upload, PartNumber=1, Body=b"part")["ETag"]}
        s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": [part]})

    def bypass():
        version = s3.list_object_versions(**vault)["Versions"][0]["VersionId"]
        s3.delete_object(**vault, **key, VersionId=version, BypassGovernanceRetention=True)

    rows = [
        ("CreateBucket", {"CreateBucketConfiguration": {"Tags": [{"Key": "first", "Value": "tag"}]}}),
        ("PutBucketOwnershipControls", {"OwnershipControls": {"Rules": [{"ObjectOwnership": "BucketOwnerPreferred"}]}}),
        ("PutObject", key),
        ("PostObject", post),
        ("CompleteMultipartUpload", complete),
        ("CopyObject", {"Key": "copy", "CopySource": "plain/k"}),
        ("PutObject", key | {"Body": bytes(200_000)}),
        ("CopyObject", {"Key": "copy", "CopySource": "plain/k"}),
        ("CopyObject", key | {"CopySource": "plain/k", "MetadataDirective": "REPLACE"}),
        ("RenameObject", {"Key": "moved", "RenameSource": "copy"}),
        ("PutObjectTagging", key | tags),
        ("DeleteObjectTagging", key),
        ("PutObjectAcl", key | {"ACL": "public-read"}),
        ("DeleteObjects", {"Delete": {"Objects": [key, {"Key": "moved"}]}}),
        ("PutBucketAcl", {"ACL": "public-read"}),
        ("DeleteBucketOwnershipControls", {}),
        ("PutBucketTagging", tags),
        ("TagResource", lambda: caller.control(
            "POST", tagged, b"<TagResourceRequest><Tags><Tag><Key>c</Key><Value>d</Value></Tag></Tags></TagResourceRequest>")),
        ("UntagResource", lambda: caller.control("DELETE", f"{tagged}?tagKeys=c")),
        ("DeleteBucketTagging", {}),
        ("PutBucketPolicy", {"Policy": allow({"Principal": "*"}, "s3:GetObject", Resource="arn:aws:s3:::plain/*")}),
        ("DeleteBucketPolicy", {}),
        ("PutBucketCors", {"CORSConfiguration": {"CORSRules": [{"AllowedMethods": ["GET"], "AllowedOrigins": ["*"]}]}}),
        ("DeleteBucketCors", {}),
        ("PutPublicAccessBlock", {"PublicAccessBlockConfiguration": {"BlockPublicAcls": True}}),
        ("DeletePublicAccessBlock", {}),
        ("PutBucketLifecycleConfiguration", {"LifecycleConfiguration": {"Rules": [rule]}}),
        ("DeleteBucketLifecycle", {}),
        ("PutBucketEncryption", {"ServerSideEncryptionConfiguration": {"Rules": [cipher]}}),
        ("DeleteBucketEncryption", {}),
        ("PutBucketNotificationConfiguration", {"NotificationConfiguration": notify("s3:ObjectCreated:*")}),
        ("PutBucketVersioning", {"VersioningConfiguration": {"Status": "Enabled"}}),
        ("DeleteBucket", {}),
        ("CreateBucket", vault | {"ObjectLockEnabledForBucket": True}),
        ("PutObjectLockConfiguration", vault | {"ObjectLockConfiguration": {"ObjectLockEnabled": "Enabled", "Rule": retention}}),
        ("PutObject", vault | key),
        ("PutObjectRetention", vault | key | {"Retention": {"Mode": "GOVERNANCE", "RetainUntilDate": "2099-01-01"}}),
        ("PutObjectLegalHold", vault | key | {"LegalHold": {"Status": "OFF"}}),
        ("DeleteObject", vault | key),
        ("DeleteObject", bypass),
    ]
    table = (ROOT / "Sources/Access/Authorization/Request/S3Operation.swift").read_text()
    operations = set(re.findall(r'Row\(\s*"(\w+)"', table)) - {"AbsentFeature", "NotImplemented"}
    check(caller, rows, lambda name, row: getattr(s3, botocore.xform_name(name))(**plain | row), operations)


def test_every_write_over_grpc_names_its_caller(caller):
    store, bucket = Store(caller.node.grpc_address, caller.keys, caller.token), {"bucket": "calls"}
    key = bucket | {"key": "k"}
    lease = store.GrantLease(ttl_ms=600_000).lease

    def complete():
        upload = store.CreateMultipartUpload(**key).upload
        pieces = [messages.UploadPartRequest(target={"upload": upload, "number": 1}), messages.UploadPartRequest(data=b"part")]
        store.CompleteMultipartUpload(upload=upload, parts=[store.UploadPart(iter(pieces)).part])

    rows = [
        ("CreateBucket", bucket),
        ("PutObject", {"object": key | {"lease": lease}, "data": b"held"}),
        ("RevokeLease", {"lease": lease}),
        ("UploadObject", {"stream": iter([messages.UploadObjectRequest(object=key), messages.UploadObjectRequest(data=bytes(200_000))])}),
        ("Commit", {"operations": [{"check": key}, {"delete": key}, {"put": {"object": key, "data": b"new"}}]}),
        ("CompleteMultipartUpload", complete),
        ("SetObjectTags", key | {"tags": [{"key": "a", "value": "b"}]}),
        ("RenameObject", key | {"new_key": "a/k"}),
        ("RenamePrefix", bucket | {"prefix": "a/", "new_prefix": "b/"}),
        ("DeleteObject", bucket | {"key": "b/k"}),
        ("PutObject", {"object": bucket | {"key": "c/k"}}),
        ("DeletePrefix", bucket | {"prefix": "c/"}),
        ("SetBucketVersioning", bucket | {"versioning": "ENABLED"}),
        ("DeleteBucket", bucket),
    ]
    check(caller, rows, lambda name, row: getattr(store, name)(**row), METHODS)


def test_guests_the_console_and_operators_are_not_taken_for_the_owner(node):
    root, store = make_client(node), Store(node.grpc_address)
    root.create_bucket(Bucket="open")
    root.put_bucket_versioning(Bucket="open", VersioningConfiguration={"Status": "Enabled"})
    root.put_bucket_policy(Bucket="open", Policy=allow({"Principal": "*"}, "s3:PutObject", Resource="arn:aws:s3:::open/*"))
    operator = Caller(node, make_user(node, "operator", {"Action": "*"}))
    console, named = session(node, operator.keys), f"(administrator: {operator.identity['Arn']})"
    given = make_client(node, service="sts").get_session_token()["Credentials"]
    temporary = Caller(node, (given["AccessKeyId"], given["SecretAccessKey"]), given["SessionToken"])
    feed, lease = Feed(node), store.GrantLease(ttl_ms=600_000).lease
    rewind = {"bucket": "open", "to": feed.place["after"].split("-")[1], "perform": True}
    for actor, act in (
        (CANONICAL_IDS["alice"], lambda: raw(node, "PUT", "/open/k", user="alice")),
        ("65a011a29cdf8ec533ec3d1ccaae921c", lambda: raw(node, "PUT", "/open/k", sign=False)),
        ("(administrator)", lambda: requests.post(f"{node.admin_url}/buckets/rewind", json=rewind, timeout=60)),
        (operator.identity["UserId"], lambda: console("s3?/open/k", "PUT")),
        (operator.identity["Account"], lambda: temporary.s3.put_object(Bucket="open", Key="k")),
        (named, lambda: console("admin?/buckets/rewind", "POST", json=rewind)),
        (USERS["root"][0], lambda: store.PutObject(object={"bucket": "open", "key": "k", "lease": lease}, data=b"")),
        (named, lambda: console(f"admin?/leases/{lease}", "DELETE")),
    ):
        answer = act()
        assert feed.actors() == {actor}, getattr(answer, "text", answer)


def audit_lines(text):
    return [dict(word.split("=", 1) for word in shlex.split(line) if "=" in word) for line in text.splitlines() if " outcome=" in line]


def test_bootstrap_is_an_actor_and_each_of_its_writes_is_audited(node):
    assert [change["actor"] for change in Feed(node).earlier[:2]] == ["(bootstrap)"] * 2

    def written():
        lines = audit_lines(node.log_tail(10_000))
        return [(line["action"], line["target"], line["outcome"]) for line in lines if line["by"] == "the configuration"]

    wait_for(lambda: ("PutBucketVersioning", "Bucket=declared", "done") in written(), what="the last line")
    assert {
        ("CreateUser", "UserName=app", "done"),
        ("CreateAccessKey", "UserName=app AccessKeyId=app-key", "done"),
        ("AttachUserPolicy", "UserName=app PolicyArn=arn:aws:iam::aws:policy/readonly", "done"),
        ("AttachUserPolicy", "UserName=half PolicyArn=arn:aws:iam::aws:policy/unknown", "NoSuchEntity"),
        ("AddUserToGroup", "UserName=other GroupName=nowhere", "NoSuchEntity"),
        ("CreateBucket", "Bucket=declared", "done"),
    } <= set(written())
    assert SECRET not in node.log_tail(10_000)


def test_the_doctor_names_the_rejected_bootstrap_items(node):
    def findings():
        found = rustfs_admin("doctor", "--output", "json", "--endpoint", node.admin_url).document["findings"]
        return [each["message"] for each in found if (each["severity"], each["check"]) == ("failure", "workers")]

    wait_for(findings, what="the finding")
    (message,) = findings()
    assert re.search("cannot apply user=half: .*unknown.*; user=other: .*nowhere", message)


def test_offline_commands_are_audited(own_server, tmp_path):
    make_client(own_server.start()).create_bucket(Bucket="kept")
    assert own_server.stop() == 0
    file = tmp_path / "offline.snap"
    for action, command, directory in (("create-snapshot", ["snapshot", "create"], own_server.data), ("restore", ["restore"], tmp_path / "new")):
        done = backups.run(*command, "--path", file, "--data-dir", directory)
        assert done.returncode == 0, done
        (line,) = audit_lines(done.stderr)
        assert (line["action"], line["by"], line["data_dir"]) == (action, f"uid {os.getuid()}", str(directory))
        assert str(file) in line["target"]


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can write into another user's directory")
def test_root_is_told_to_hand_the_files_back(own_server, tmp_path):
    assert own_server.start().stop() == 0
    os.chown(own_server.data, 12345, -1)
    done = backups.run("snapshot", "create", "--path", tmp_path / "offline.snap", "--data-dir", own_server.data)
    assert done.returncode == 0 and f"chown -R 12345 {own_server.data}" in done.stderr
