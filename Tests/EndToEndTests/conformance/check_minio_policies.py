"""A real MinIO and our server, after a migration, are sent the same requests by the same users.

Ours must never admit what MinIO refuses, and may refuse what MinIO admits only where the report says so. Needs `minio` in PATH.
"""

import base64
import concurrent.futures
import hashlib
import io
import json
import os
import re
import shutil
import subprocess
import types
import zipfile

import minio
import minio.credentials
import pytest
from support.admin import rustfs_admin
from support.clients import make_client, raw
from support.cluster import free_ports
from support.migration import VARIABLES
from support.server import wait_for
from support.source import KEYS

SECRET = "the-same-secret"
ARN = "arn:aws:s3:::"


def statement(effect, actions, resources="*", field="Resource", **conditions):
    made = {"Effect": effect, "Action": [f"s3:{name}" for name in actions.split()], field: [ARN + name for name in resources.split()]}
    return made | ({"Condition": conditions} if conditions else {})


def allow(*arguments, **more):
    return statement("Allow", *arguments, **more)


def deny(*arguments, **more):
    return statement("Deny", *arguments, **more)


def document(statements, **more):
    return {"Version": "2012-10-17", "Statement": [each | more for each in statements]}


ALL = allow("*")
# Each is the policy of a user of the same name. The buckets are `data` and `home`.
POLICIES = {
    "objects-pattern": [allow("*", "data/*")],
    "bucket-name": [allow("*", "data")],
    "folder": [allow("*", "data/dir/*")],
    "wildcards": [allow("*", "d*a hom? */dir/*")],
    "slashes": [allow("ListBucket GetBucketPolicy", "*a/"), allow("*", "home?"), allow("PutObject", "data/dir")],
    "locked-out": [ALL, deny("*", "data/*")],
    "locked-bucket": [ALL, deny("*", "data")],
    "get-version": [allow("GetObjectVersion")],
    "no-get-version": [ALL, deny("GetObjectVersion", "data/*")],
    "no-get": [ALL, deny("GetObject", "data/*")],
    "version-actions": [allow("DeleteObjectVersion GetObjectVersionTagging PutObjectVersionTagging DeleteObjectVersionTagging")],
    "plain-actions": [allow("DeleteObject GetObjectTagging PutObjectTagging DeleteObjectTagging", "data/*")],
    "no-version-actions": [ALL, deny("DeleteObjectVersion GetObjectVersionTagging PutObjectVersionTagging", "data/*")],
    "no-tagging": [ALL, deny("*Tagging", "data/*")],
    "attributes": [allow("GetObject GetObjectAttributes GetObjectVersionAttributes")],
    "readers": [allow("Get* List*", "data/*")],
    "no-list": [ALL, deny("ListBucket", "data"), deny("ListBucketVersions", "home")],
    "no-list-of-buckets": [ALL, deny("ListAllMyBuckets")],
    "no-policies": [ALL, deny("PutBucketPolicy GetBucketPolicy", "data/*")],
    "not-resource": [allow("*", "data/*", "NotResource")],
    "deny-not-resource": [ALL, deny("*", "data/dir/* home", "NotResource")],
    "home": [allow("*", "${aws:userid}/*"), allow("GetObject", "data/${aws:username}")],
    "named": [allow("*", "data/*", StringEquals={"aws:userid": "named"}), allow("*", "home/*", StringEquals={"ldap:username": "x"})],
    "claims": [ALL, deny("GetObject", "data/${jwt:preferred_username}/*")],
    "groups": [allow("*", "data/*", StringEquals={"aws:groups": "team"}), deny("PutObject", StringEquals={"aws:groups": "team"})],
    "prefix": [allow("*", "data/*", StringLike={"s3:prefix": "dir/*"})],
    "deny-prefix": [ALL, deny("*", "data/*", StringNotLike={"s3:prefix": "dir/*"})],
    "max-keys": [allow("ListBucket", NumericNotEquals={"s3:max-keys": 7})],
    "referer": [allow("*", "data/*", StringLike={"aws:Referer": "*"}), allow("*", "home/*", StringNotEquals={"aws:Referer": ""})],
    "version-id": [ALL, deny("GetObject", "data/*", StringNotEquals={"s3:versionid": ""})],
    "address": [allow("*", "data/*", IpAddress={"aws:SourceIp": "127.0.0.0/8"}), allow("*", NotIpAddress={"aws:SourceIp": "127.0.0.1"})],
    "transport": [ALL, deny("*", "data/*", Bool={"aws:SecureTransport": "false"})],
    "transport-in-capitals": [allow("*", "data/*", Bool={"aws:SecureTransport": "False"})],
    "two-bytes": [ALL, deny("PutObject", "data/??")],
    "one-byte": [allow("PutObject", "data/?")],
    "time": [allow("*", "data/*", DateLessThan={"aws:CurrentTime": "2001-01-01T00:00:00Z"}),
             allow("*", "home/*", DateGreaterThan={"aws:CurrentTime": "2001-01-01T00:00:00Z"})],
    "existing-tag": [allow("GetObject GetObjectTagging", StringEquals={"s3:ExistingObjectTag/a": "b"})],
    "deny-existing-tag": [ALL, deny("GetObject", StringEquals={"s3:ExistingObjectTag/a": "b"})],
    "request-tag": [allow("PutObject PutObjectTagging", StringEquals={"s3:RequestObjectTag/a": "b"})],
    "tag-keys": [ALL, deny("PutObject", **{"ForAllValues:StringNotEquals": {"s3:RequestObjectTagKeys": ["a"]}})],
    "storage-class": [ALL, deny("PutObject", Null={"s3:x-amz-storage-class": True})],
}
CANNED = ["readonly", "writeonly", "readwrite", "diagnostics", "consoleAdmin"]
# By the key: its user, and its own policy.
SERVICE_ACCOUNTS = {
    "key-inherits": ("locked-out", None),
    "key-narrow": ("locked-out", [allow("Get* ListBucket", "*/*")]),
    "key-versions": ("max-keys", [allow("ListBucketVersions")]),
    "key-of-suspended": ("suspended", [ALL]),
}
# By the bucket.
BUCKET_POLICIES = {
    "download": [allow("GetBucketLocation ListBucket", "download"), allow("GetObject", "download/*")],
    "objects": [allow("*", "objects/*"), deny("GetObjectVersion", "objects/dir/*"), deny("PutObject", "obj*new")],
    "whole": [allow("*", "whole*"), deny("DeleteBucketPolicy", "whole"), deny("*", "whole/dir/*", Bool={"aws:SecureTransport": "false"})],
    "listed": [allow("ListBucket", "listed", StringEquals={"s3:prefix": "dir/"}),
               allow("GetObject", "listed/*", StringLike={"aws:Referer": "h*"})],
}
NAMED_BUCKET = "for-a-user"
BUCKETS = ["data", "home", NAMED_BUCKET, *BUCKET_POLICIES]


def operations(bucket):
    """Requests by their names. None changes what another one finds: those that would have a body that is not valid."""
    tags = b"<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>"
    found = {f"{method} bucket": (method, "") for method in ("GET", "HEAD", "DELETE")}
    for query in ("location", "policy", "policyStatus", "acl", "cors", "tagging", "versioning", "notification", "versions", "uploads"):
        found[f"GET ?{query}"] = ("GET", f"?{query}=")
    for query in ("policy", "cors", "tagging", "versioning", "notification"):
        found[f"PUT ?{query}"] = ("PUT", f"?{query}=", {}, b"<")
    found["PUT ?acl"] = ("PUT", "?acl=", {"x-amz-acl": "private"})
    found["DELETE ?tagging"] = ("DELETE", "?tagging=")
    # The others have a policy, which must stay. That it lets somebody create its own bucket means nothing.
    if bucket in ("data", "home"):
        found["PUT bucket"] = ("PUT", "")
        found["DELETE ?policy"] = ("DELETE", "?policy=")
    found["listen"] = ("GET", "?events=none")
    found["list a folder"] = ("GET", "?list-type=2&max-keys=5&prefix=dir%2F")
    for suffix, query in [("", ""), (" of a version", "versionId=null")]:
        for name, method, key, part, *rest in [
            ("get", "GET", "plain", ""), ("head", "HEAD", "plain", ""), ("get in a folder", "GET", "dir/plain", ""),
            ("get tagged", "GET", "tagged", ""), ("delete", "DELETE", "absent", ""), ("get tags", "GET", "tagged", "tagging="),
            ("put tags", "PUT", "tagged", "tagging=", {}, tags), ("delete tags", "DELETE", "plain", "tagging="),
            ("get acl", "GET", "plain", "acl="), ("put acl", "PUT", "plain", "acl=", {"x-amz-acl": "private"}),
            ("attributes", "GET", "plain", "attributes=", {"x-amz-object-attributes": "ETag"}),
        ]:
            found[name + suffix] = (method, f"/{key}?{'&'.join(filter(None, [part, query]))}".rstrip("?"), *rest)
        body = f"<Delete><Object><Key>absent</Key>{'<VersionId>null</VersionId>' if query else ''}</Object></Delete>".encode()
        found["delete many" + suffix] = ("POST", "?delete=", {"Content-MD5": base64.b64encode(hashlib.md5(body).digest()).decode()}, body)
    found |= {
        "get by name": ("GET", "/home"),
        "get with a referer": ("GET", "/plain", {"Referer": "http://example.com/"}),
        "put": ("PUT", "/new"),
        "put a letter of two bytes": ("PUT", "/%C3%A9"),
        "put a folder": ("PUT", "/dir/"),
        "put with a tag": ("PUT", "/new", {"x-amz-tagging": "a=b"}),
        "put with two tags": ("PUT", "/new", {"x-amz-tagging": "a=b&c=d"}),
        "put with a class": ("PUT", "/new", {"x-amz-storage-class": "STANDARD"}),
        "put with If-Match": ("PUT", "/plain", {"If-Match": '"other"'}),
        "copy": ("PUT", "/new", {"x-amz-copy-source": f"{bucket}/plain"}),
        "copy with tags": ("PUT", "/new", {"x-amz-copy-source": f"{bucket}/tagged"}),
        "begin an upload": ("POST", "/upload?uploads="),
        "list parts": ("GET", "/upload?uploadId=absent"),
        "abort an upload": ("DELETE", "/upload?uploadId=absent"),
    }
    return {f"{bucket}: {name}": (method, f"/{bucket}{target}", *rest) for name, (method, target, *rest) in found.items()}


def admitted(server, key, buckets):
    """The names of what the key may do. None stands for no key."""
    signing = {"access_key": key, "secret_key": SECRET} if key else {"sign": False}
    listed = re.findall(r"<Name>(.*?)</Name>", raw(server, "GET", "/", **signing).body.decode())
    # The operator deletes the migration's own bucket at the end.
    names = {f"{name}: ListBuckets" for name in listed if not name.startswith("rustfs-migrate-")}
    for bucket in buckets:
        for name, request in operations(bucket).items():
            reply = raw(server, *request, **signing)
            assert reply.status < 500 or reply.status == 501, (key, name, reply)
            assert reply.code not in ("SignatureDoesNotMatch", "NoSuchBucket"), (key, name, reply)
            # DeleteObjects has the refusal in its document.
            if reply.status != 403 and not (reply.status == 200 and b"<Error>" in reply.body):
                names.add(name)
    return names


# Words of the report, and the operations whose loss they announce.
ANNOUNCED = {
    "ListBuckets is denied": "ListBuckets",
    "denies listing versions": r"GET \?versions",
    "denies listening": "listen",
    "does not allow s3:GetObjectVersionAttributes": "attributes of a version",
    "object ACLs": "(get|put) acl",
    "cannot be translated": "",
    "a write with If-Match": "put with If-Match",
    "copying an object with tags": "copy with tags",
    "the attributes of a version": "attributes of a version",
}


@pytest.fixture
def source(tmp_path):
    program = shutil.which("minio")
    assert program, "minio is not in PATH"
    port = free_ports(1)[0]
    environment = {
        "PATH": os.environ["PATH"], "HOME": str(tmp_path), "MINIO_ROOT_USER": KEYS[0], "MINIO_ROOT_PASSWORD": KEYS[1],
        "MINIO_UPDATE": "off", "MINIO_BROWSER": "off", "MINIO_CALLHOME_ENABLE": "off",
    }
    running = types.SimpleNamespace(s3_url=f"http://127.0.0.1:{port}", address=("127.0.0.1", port))

    def is_ready():
        try:
            return raw(running, "GET", "/", access_key=KEYS[0], secret_key=KEYS[1]).status == 200
        except OSError:
            return False

    with (tmp_path / "log").open("w") as log:
        process = subprocess.Popen(
            [program, "server", tmp_path / "data", "--address", f"127.0.0.1:{port}"], stdout=log, stderr=log, env=environment)
    try:
        wait_for(is_ready, 120, "MinIO starts")
        yield running
    finally:
        process.kill()
        process.wait()


def populate(source):
    """Gives the names in the report that concern each key."""
    s3 = make_client(source, KEYS)
    for bucket in BUCKETS:
        s3.create_bucket(Bucket=bucket)
        for key in ("plain", "dir/plain", "home"):
            s3.put_object(Bucket=bucket, Key=key, Body=b"x")
        s3.put_object(Bucket=bucket, Key="tagged", Body=b"x", Tagging="a=b")
    for bucket, statements in BUCKET_POLICIES.items():
        s3.put_bucket_policy(Bucket=bucket, Policy=json.dumps(document(statements, Principal="*")))
    named = document([allow("*", f"{NAMED_BUCKET}/*")], Principal={"AWS": ["nobody"]})
    s3.put_bucket_policy(Bucket=NAMED_BUCKET, Policy=json.dumps(named))

    admin = minio.MinioAdmin(endpoint=f"127.0.0.1:{source.address[1]}", credentials=minio.credentials.StaticProvider(*KEYS), secure=False)
    for name, statements in POLICIES.items():
        admin.policy_add(name, policy=document(statements))
    own = {name: [name] for name in [*POLICIES, *CANNED]} | {"nobody": [], "member": ["writeonly"], "suspended": ["readwrite"], "off": []}
    for user, policies in own.items():
        admin.user_add(user, SECRET)
        if policies:
            admin.policy_set(",".join(policies), user=user)
    admin.group_add("team", ["member", "off"])
    admin.policy_set("no-get-version", group="team")
    admin.group_add("disabled", ["suspended"])
    concerning = {user: {f"policy {name}" for name in policies} for user, policies in own.items()}
    concerning["member"].add("policy no-get-version")
    for key, (user, statements) in SERVICE_ACCOUNTS.items():
        theirs = minio.MinioAdmin(
            endpoint=f"127.0.0.1:{source.address[1]}", credentials=minio.credentials.StaticProvider(user, SECRET), secure=False)
        theirs.add_service_account(access_key=key, secret_key=SECRET, policy=statements and document(statements))
        concerning[key] = concerning[user] | {f"key {key}"}
    admin.group_disable("disabled")
    admin.user_disable("off")
    return concerning


def test_after_a_migration_everybody_has_the_same_rights_or_the_report_says_what_is_lost(source, own_server, tmp_path):
    concerning = populate(source)
    # What `mc admin cluster iam export` asks for.
    export = raw(source, "GET", "/minio/admin/v3/export-iam", access_key=KEYS[0], secret_key=KEYS[1])
    (tmp_path / "export.zip").write_bytes(export.body)
    zipfile.ZipFile(io.BytesIO(export.body)).extractall(tmp_path)
    server = own_server.start()

    def migrate(*more):
        run = rustfs_admin(
            "migrate", "--from", source.s3_url, "--to", server.s3_url, "--output", "json", *more, environment=VARIABLES, timeout=600)
        assert run.code in (0, 3) and run.code == (3 if run.document["lost_rights"] else 0), run
        return run.document

    # Without an export, the command has to find out that the source is MinIO.
    migrate()
    report = migrate("--minio-iam", tmp_path / "export.zip")
    assert not [each for each in report["remarks"] if "differs" in each["why"]]
    assert migrate("--minio-iam", tmp_path / "iam-assets") == report

    callers = [(key, ["data", "home"], names) for key, names in concerning.items()]
    callers += [(None, [bucket], {f"{bucket}?policy"}) for bucket in ["data", NAMED_BUCKET, *BUCKET_POLICIES]]
    # Bucket policies neither give anything to users nor take anything from them.
    callers += [(key, [NAMED_BUCKET, *BUCKET_POLICIES], concerning[key]) for key in ("nobody", "readwrite")]

    def compare(caller):
        key, buckets, names = caller
        theirs, ours = admitted(source, key, buckets), admitted(server, key, buckets)
        lines = [each["why"] for each in report["lost_rights"] if each["what"] in names]
        lines += [each["why"] for each in report["remarks"] if each["what"] == "users"]
        patterns = [pattern for words, pattern in ANNOUNCED.items() if any(words in line for line in lines)]
        lost = {name for name in theirs - ours if not any(re.search(pattern, name) for pattern in patterns)}
        gained = [f"{key} GAINS {name}" for name in sorted(ours - theirs)]
        return len(theirs & ours), gained + [f"{key} loses {name}" for name in sorted(lost)]

    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        counts, differences = zip(*pool.map(compare, callers))
    assert not any(differences), "\n".join(line for lines in differences for line in lines)
    assert sum(counts) > 1000
    # These are the ones whose every loss is excused.
    vague = {each["what"] for each in report["lost_rights"] if "cannot be translated" in each["why"]}
    assert vague == {"policy claims", "policy groups", "policy one-byte", "policy two-bytes"}
    assert {"policy diagnostics", "policy consoleAdmin"} <= {each["what"] for each in report["lost_rights"] if "admin:" in each["why"]}
