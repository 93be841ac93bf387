"""A cluster's buckets as they were: read by `x-rustfs-as-of`, and brought back by `rustfs-admin bucket rewind`."""

import datetime
import json
import os
import threading
import time
import types

import pytest

from support.admin import ask, rustfs_admin
from support.bulk import put_many
from support.clients import error_of, make_client
from support.cluster import Cluster, wait_until
from support.rpc import Store, failure, messages

ROOT = ("rustfsadmin", "rustfsadmin")


def client(node, user=ROOT, as_of=None):
    """A client of boto3; with `as_of` all that it reads is of that moment."""
    made = make_client(types.SimpleNamespace(s3_url=f"http://127.0.0.1:{node.s3_port}"), user)
    if as_of is not None:
        made.meta.events.register("before-sign.s3", lambda request, **_: request.headers.add_header("x-rustfs-as-of", str(as_of)))
    return made


def index_of(reply):
    return int(reply["ResponseMetadata"]["HTTPHeaders"]["x-rustfs-applied-index"])


def now():
    """A time that lies between two writes."""
    time.sleep(0.01)
    text = datetime.datetime.now(datetime.timezone.utc).isoformat(timespec="milliseconds").replace("+00:00", "Z")
    time.sleep(0.01)
    return text


def contents(s3, bucket, operation="list_objects_v2", **arguments):
    """What a bucket has, page by page: bodies by key."""
    pages = s3.get_paginator(operation).paginate(Bucket=bucket, **arguments)
    listed = [entry for page in pages for entry in page.get("Contents", [])]
    found = {}
    for entry in listed:
        got = s3.get_object(Bucket=bucket, Key=entry["Key"])
        head = s3.head_object(Bucket=bucket, Key=entry["Key"])
        assert entry["ETag"] == got["ETag"] == head["ETag"] and entry["Size"] == head["ContentLength"]
        found[entry["Key"]] = got["Body"].read()
    return found


def versioned(s3, bucket, status="Enabled"):
    s3.create_bucket(Bucket=bucket)
    return s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": status})


@pytest.fixture(scope="module")
def cluster(workspace):
    instance = Cluster(workspace / "looking-back").start()
    yield instance
    instance.close()


def test_every_node_reads_the_past(cluster):
    s3 = client(cluster.nodes[0])
    versioned(s3, "past")
    moments = []
    for step in range(4):
        expected = {}
        for number in range(7):
            key = f"folder-{number % 3}/{number}"
            if (number + step) % 3 == 0:
                reply = s3.delete_object(Bucket="past", Key=key)
            else:
                expected[key] = os.urandom(200_000 if number == 4 else 10)
                reply = s3.put_object(Bucket="past", Key=key, Body=expected[key])
        moments += [(index_of(reply), expected), (now(), expected)]
    for place, (moment, expected) in enumerate(moments):
        looking = client(cluster.nodes[place % 3], as_of=moment)
        assert contents(looking, "past", PaginationConfig={"PageSize": 2}) == expected
        assert contents(looking, "past", "list_objects", PaginationConfig={"PageSize": 3}) == expected
        folders = looking.list_objects_v2(Bucket="past", Delimiter="/").get("CommonPrefixes", [])
        assert [entry["Prefix"] for entry in folders] == sorted({key.split("/")[0] + "/" for key in expected})
        for key in {f"folder-{number % 3}/{number}" for number in range(7)} - set(expected):
            assert error_of(lambda: looking.get_object(Bucket="past", Key=key))[:2] == (404, "NoSuchKey")


def test_what_cannot_be_answered_is_refused(cluster):
    node = cluster.nodes[1]
    s3 = client(node)
    before = now()
    s3.create_bucket(Bucket="refused")
    s3.put_object(Bucket="refused", Key="k", Body=b"1")

    def listing(moment):
        return error_of(lambda: client(node, as_of=moment).list_objects_v2(Bucket="refused"))

    assert listing(now())[:2] == (409, "InvalidBucketState")
    unversioned = now()
    enabled = s3.put_bucket_versioning(Bucket="refused", VersioningConfiguration={"Status": "Enabled"})
    for moment in (before, unversioned, index_of(enabled) - 1):
        status, code, response = listing(moment)
        assert (status, code) == (409, "InvalidBucketState") and "The earliest time that can be read is 20" in response["Error"]["Message"]
        earliest = response["Error"]["Message"].split()[-1].rstrip(".")
        assert client(node, as_of=earliest).list_objects_v2(Bucket="refused")["KeyCount"] == 1
    for moment in ("2999-01-01T00:00:00Z", "yesterday", index_of(enabled) + 1_000_000):
        assert listing(moment)[:2] == (400, "InvalidArgument")
    looking = client(node, as_of=now())
    assert looking.get_object(Bucket="refused", Key="k")["Body"].read() == b"1"
    assert error_of(lambda: looking.get_object(Bucket="refused", Key="k", VersionId="null"))[:2] == (400, "InvalidRequest")
    assert error_of(lambda: looking.get_object_tagging(Bucket="refused", Key="k"))[:2] == (400, "InvalidRequest")
    assert error_of(lambda: looking.put_object(Bucket="refused", Key="k"))[:2] == (400, "InvalidRequest")

    # A later page must be of the same moment.
    s3.put_object(Bucket="refused", Key="l", Body=b"2")
    token = client(node, as_of=now()).list_objects_v2(Bucket="refused", MaxKeys=1)["NextContinuationToken"]
    assert error_of(lambda: s3.list_objects_v2(Bucket="refused", ContinuationToken=token))[:2] == (400, "InvalidArgument")

    # Suspended: the null version was overwritten, and nobody knows what it was.
    moment = now()
    s3.put_bucket_versioning(Bucket="refused", VersioningConfiguration={"Status": "Suspended"})
    s3.put_object(Bucket="refused", Key="k", Body=b"3")
    assert listing(moment)[:2] == (409, "InvalidBucketState")
    looking = client(node, as_of=moment)
    assert error_of(lambda: looking.get_object(Bucket="refused", Key="k"))[:2] == (409, "InvalidBucketState")
    assert looking.get_object(Bucket="refused", Key="l")["Body"].read() == b"2"


@pytest.mark.long
def test_it_needs_the_rights_to_versions(cluster):
    node = cluster.nodes[2]
    s3 = client(node)
    versioned(s3, "rights")
    version = s3.put_object(Bucket="rights", Key="k", Body=b"1")["VersionId"]
    moment = now()

    def user(name, *actions, **condition):
        assert rustfs_admin("user", "create", name, node=node).code == 0
        key = rustfs_admin("key", "create", "--user", name, "--output", "json", node=node).document["AccessKey"]
        statements = [{"Effect": "Allow", "Action": list(actions), "Resource": ["arn:aws:s3:::rights", "arn:aws:s3:::rights/*"]}]
        if condition:
            statements.append({"Effect": "Deny", "Action": "s3:*", "Resource": "*", "Condition": condition})
        policy = cluster.directory / f"{name}.json"
        policy.write_text(json.dumps({"Version": "2012-10-17", "Statement": statements}))
        assert rustfs_admin("policy", "create", name, policy, node=node).code == 0
        assert rustfs_admin("policy", "attach", name, "--user", name, node=node).code == 0
        return client(node, (key["AccessKeyId"], key["SecretAccessKey"]), as_of=moment)

    denied = (403, "AccessDenied")
    newest = user("newest", "s3:GetObject", "s3:ListBucket")
    assert error_of(lambda: newest.get_object(Bucket="rights", Key="k"))[:2] == denied
    assert error_of(lambda: newest.list_objects_v2(Bucket="rights"))[:2] == denied
    versions = user("versions", "s3:GetObjectVersion", "s3:ListBucketVersions")
    assert versions.get_object(Bucket="rights", Key="k")["VersionId"] == version
    assert versions.list_objects_v2(Bucket="rights")["KeyCount"] == 1
    one_less = user("one-less", "s3:GetObjectVersion", StringEquals={"s3:VersionId": version})
    assert error_of(lambda: one_less.get_object(Bucket="rights", Key="k"))[:2] == denied


def rewind(node, *arguments, code=0):
    run = rustfs_admin("bucket", "rewind", *arguments, "--output", "json", node=node)
    assert run.code == code, run
    return run.document


def counts(document):
    return tuple(document[name]["keys"] for name in ("bring_back", "replace", "remove", "written_meanwhile", "unknown"))


def test_a_past_whose_version_is_gone_is_unknown_and_left_alone(cluster):
    node, bucket = cluster.nodes[0], {"Bucket": "gone"}
    s3 = client(node)
    versioned(s3, "gone")
    for key in ("middle", "marker", "whole"):
        first = s3.put_object(**bucket, Key=key, Body=b"1")
    doomed = {key: s3.put_object(**bucket, Key=key, Body=b"2") for key in ("middle", "oldest", "only")}
    doomed["marker"] = s3.delete_object(**bucket, Key="marker")
    moments = [index_of(doomed["marker"]), now()]
    for key in ("middle", "oldest", "whole", "young"):
        s3.put_object(**bucket, Key=key, Body=b"3")
    for key, version in doomed.items():
        s3.delete_object(**bucket, Key=key, VersionId=version["VersionId"])

    for moment in moments:
        looking = client(cluster.nodes[1], as_of=moment)
        for key in doomed:
            assert error_of(lambda: looking.get_object(**bucket, Key=key))[:2] == (409, "InvalidBucketState"), key
            assert error_of(lambda: looking.list_objects_v2(**bucket, Prefix=key))[:2] == (409, "InvalidBucketState"), key
        assert contents(looking, "gone", Prefix="w") == {"whole": b"1"}
    assert contents(client(node, as_of=index_of(first)), "gone") == dict.fromkeys(["marker", "middle", "whole"], b"1")
    done = rewind(node, "--bucket", "gone", "--to", moments[1], "--yes")
    assert {each["key"]: each["outcome"] for each in done["keys"]} == dict.fromkeys(doomed, "unknown") | {"whole": "replace", "young": "remove"}
    assert contents(s3, "gone") == {"marker": b"1", "middle": b"3", "oldest": b"3", "whole": b"1"}
    cluster.wait_until_equal()


def test_a_bad_script_is_undone(cluster):
    node = cluster.nodes[0]
    s3 = client(node)
    versioned(s3, "photos")
    for number in range(30):
        s3.put_object(Bucket="photos", Key=f"tour/{number}", Body=os.urandom(300_000 if number == 3 else 20), Metadata={"n": str(number)})
    upload = s3.create_multipart_upload(Bucket="photos", Key="tour/film")["UploadId"]
    parts = []
    for number, body in ((1, os.urandom(5 << 20)), (2, b"end")):
        tag = s3.upload_part(Bucket="photos", Key="tour/film", UploadId=upload, PartNumber=number, Body=body)["ETag"]
        parts.append({"PartNumber": number, "ETag": tag})
    s3.complete_multipart_upload(Bucket="photos", Key="tour/film", UploadId=upload, MultipartUpload={"Parts": parts})
    s3.put_object(Bucket="photos", Key="other", Body=b"1")
    good, moment = contents(s3, "photos"), now()

    for number in range(20):
        s3.delete_object(Bucket="photos", Key=f"tour/{number}")
    s3.delete_object(Bucket="photos", Key="tour/film")
    s3.put_object(Bucket="photos", Key="tour/25", Body=b"rubbish")
    s3.put_object(Bucket="photos", Key="tour/new", Body=b"rubbish")
    s3.put_object(Bucket="photos", Key="other", Body=b"2")
    bad = contents(s3, "photos")

    where = ("--bucket", "photos", "--prefix", "tour/", "--to", moment)
    plan = rewind(node, *where)
    assert counts(plan) == (21, 1, 1, 0, 0) and not plan["is_done"] and contents(s3, "photos") == bad
    table = rustfs_admin("bucket", "rewind", *where, node=cluster.nodes[1]).out
    assert "bring back    21" in table and "Nothing was changed" in table
    done = rewind(cluster.nodes[2], *where, "--yes")
    assert counts(done) == (21, 1, 1, 0, 0)
    assert contents(s3, "photos") == {**good, "other": b"2"}
    assert s3.head_object(Bucket="photos", Key="tour/7")["Metadata"] == {"n": "7"}
    assert s3.head_object(Bucket="photos", Key="tour/film", PartNumber=2)["ContentLength"] == 3
    assert counts(rewind(node, *where, "--yes")) == (0,) * 5
    # A rewind can be rewound.
    assert counts(rewind(node, "--bucket", "photos", "--to", done["index"], "--yes")) == (1, 1, 21, 0, 0)
    assert contents(s3, "photos") == bad
    cluster.wait_until_equal()

    assert rustfs_admin("bucket", "rewind", "--bucket", "none", "--to", moment, node=node).code == 1
    assert rustfs_admin("bucket", "rewind", "--bucket", "photos", "--to", "yesterday", node=node).code == 64
    assert ask(node, "POST", "/buckets/rewind", {"bucket": "none", "to": moment})[0] == 404


@pytest.mark.long
def test_a_rewind_survives_its_node_and_its_leader(own_cluster):
    cluster = own_cluster().start()
    leader = cluster.wait_for_leader()
    node = next(node for node in cluster.nodes if node is not leader)
    s3 = client(node)
    versioned(s3, "many")
    keys = [f"{number:05}" for number in range(6000)]
    put_many(node.s3_port, "many", keys, b"good")
    moment = now()
    for start in range(0, len(keys), 1000):
        s3.delete_objects(Bucket="many", Delete={"Objects": [{"Key": key} for key in keys[start : start + 1000]], "Quiet": True})
    assert "Contents" not in s3.list_objects_v2(Bucket="many")
    endpoints = [argument for each in cluster.nodes for argument in ("--endpoint", f"http://127.0.0.1:{each.admin_port}")]
    runs = []
    work = threading.Thread(
        target=lambda: runs.append(rustfs_admin("bucket", "rewind", "--bucket", "many", "--to", moment, "--yes", "--output", "json", *endpoints)))
    work.start()
    wait_until(lambda: "Contents" in s3.list_objects_v2(Bucket="many", MaxKeys=1), 30, "the first keys are back")
    leader.kill()
    work.join()
    assert runs[0].code == 0 and counts(runs[0].document) == (len(keys), 0, 0, 0, 0), runs[0]
    pages = s3.get_paginator("list_objects_v2").paginate(Bucket="many")
    assert [entry["Key"] for page in pages for entry in page["Contents"]] == keys


def test_grpc_looks_back(cluster):
    s3, store = client(cluster.nodes[0]), Store(cluster.nodes[1].grpc_address)
    versioned(s3, "grpc-past")
    old = os.urandom(200_000)
    s3.put_object(Bucket="grpc-past", Key="large", Body=old)
    version = s3.put_object(Bucket="grpc-past", Key="small", Body=b"old")["VersionId"]
    index = index_of(s3.put_object(Bucket="grpc-past", Key="gone", Body=b""))
    time.sleep(0.01)
    moments = [messages.Moment(index=index), messages.Moment(time_ms=time.time_ns() // 1_000_000)]
    time.sleep(0.01)
    s3.put_object(Bucket="grpc-past", Key="large", Body=b"new")
    s3.rename_object(Bucket="grpc-past", Key="renamed", RenameSource="small")
    latest = index_of(s3.delete_object(Bucket="grpc-past", Key="gone"))

    read = messages.ReadOptions(min_index=latest)
    for moment in moments:
        where = {"bucket": "grpc-past", "as_of": moment, "read": read}
        pages = list(store.ListObjects(**where))
        assert [(each.key, each.size) for page in pages for each in page.objects] == [("gone", 0), ("large", 200_000), ("small", 3)]
        assert not any(page.HasField("position") for page in pages)
        found = store.GetObject(key="small", **where)
        assert (found.data, found.object.version_id) == (b"old", version)
        first, *rest = store.DownloadObject(key="large", **where)
        assert first.object.size == 200_000 and b"".join(each.data for each in rest) == old
        assert failure(lambda: store.GetObject(key="renamed", **where)) == ("NOT_FOUND", "NoSuchKey", None)
        assert failure(lambda: store.GetObject(key="small", version_id=version, **where))[:2] == ("INVALID_ARGUMENT", "InvalidRequest")
    assert [each.key for page in store.ListObjects(bucket="grpc-past", read=read) for each in page.objects] == ["large", "renamed"]

    for moment, expected in (
        (messages.Moment(), ("INVALID_ARGUMENT", "InvalidArgument")), (messages.Moment(index=1), ("FAILED_PRECONDITION", "InvalidBucketState")),
        (messages.Moment(index=latest + 1_000_000), ("INVALID_ARGUMENT", "InvalidArgument")),
        (messages.Moment(time_ms=time.time_ns() // 1_000_000 + 600_000), ("INVALID_ARGUMENT", "InvalidArgument")),
    ):
        where = {"bucket": "grpc-past", "as_of": moment, "read": read}
        assert failure(lambda: store.GetObject(key="small", **where))[:2] == expected
        assert failure(lambda: list(store.DownloadObject(key="small", **where)))[:2] == expected
        assert failure(lambda: list(store.ListObjects(**where)))[:2] == expected
    # What a write without versioning has replaced is not known, and so neither is the list.
    s3.put_bucket_versioning(Bucket="grpc-past", VersioningConfiguration={"Status": "Suspended"})
    s3.put_object(Bucket="grpc-past", Key="null", Body=b"")
    unknown = ("FAILED_PRECONDITION", "InvalidBucketState", None)
    assert failure(lambda: list(store.ListObjects(bucket="grpc-past", as_of=moments[0]))) == unknown


def test_a_rewind_restores_a_description_and_leaves_leased_keys_alone(cluster):
    server, bucket = cluster.nodes[0], "described"
    store = Store(server.grpc_address)
    store.CreateBucket(bucket=bucket)
    store.SetBucketVersioning(bucket=bucket, versioning="ENABLED")
    lease = store.GrantLease(ttl_ms=600_000).lease

    def put(key, description, **fields):
        store.PutObject(object={"bucket": bucket, "key": key, **fields}, external={"description": description, "etag": "a" * 32})

    put("moved", b"good")
    put("released", b"lock 1", lease=lease)
    *_, last = store.ListObjects(bucket=bucket)
    put("moved", b"bad")
    put("held", b"lock 2", lease=lease)
    store.DeleteObject(bucket=bucket, key="released")
    rewind(server, "--bucket", bucket, "--to", str(last.position.index), "--yes")
    found = {each.key: each.content.external for page in store.ListObjects(bucket=bucket, with_bodies=True) for each in page.objects}
    assert found == {"moved": b"good", "held": b"lock 2"}
