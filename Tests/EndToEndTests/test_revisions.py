"""Revisions, and what else a store that keeps its metadata here uses in its writes."""

import time

import grpc
import pytest
import test_grpc_access
import test_iam
from google.rpc import error_details_pb2
from grpc_status import rpc_status
from support.clients import raw
from support.rpc import Store, failure, messages
from test_grpc_access import TAGS, denied
from test_iam import allow

grant, iam, user = test_grpc_access.grant, test_iam.iam, test_iam.user

ETAG = "a" * 32
IF, REVISION = "x-rustfs-if-revision", "x-rustfs-revision"
INVALID = ("INVALID_ARGUMENT", "InvalidArgument", None)


@pytest.fixture(scope="module")
def store(server):
    return Store(server.grpc_address)


@pytest.fixture
def target(bucket):
    return {"bucket": bucket, "key": "k"}


def conflict(call, *arguments, **fields):
    """The revision that a failed condition reports."""
    with pytest.raises(grpc.RpcError) as caught:
        call(*arguments, **fields)
    information = error_details_pb2.ErrorInfo()
    rpc_status.from_call(caught.value).details[0].Unpack(information)
    assert information.reason == "PreconditionFailed"
    return int(information.metadata["revision"]) if "revision" in information.metadata else None


def external(description, size=5 << 20):
    return messages.ExternalBody(description=description, size=size, etag=ETAG)


def upload_part(store, upload, number, body, *more):
    head = messages.UploadPartRequest(target={"upload": upload, "number": number, "external": body})
    return store.UploadPart(iter([head, *more])).part


def writes(store, target):
    """Each way to put an object, as a function of further fields."""

    def complete(modified_ms=0, **fields):
        upload = store.CreateMultipartUpload(**target, modified_ms=modified_ms).upload
        return store.CompleteMultipartUpload(upload=upload, parts=[upload_part(store, upload, 1, external(b"p"))], **fields)

    return [
        lambda **fields: store.PutObject(object=target | fields),
        lambda **fields: store.UploadObject(iter([messages.UploadObjectRequest(object=target | fields)])),
        lambda **fields: store.Commit(operations=[{"put": {"object": target | fields}}]).results[0],
        complete,
    ]


def test_only_one_of_two_writers_changes_a_description(store, target):
    seen = store.PutObject(object=target, external=external(b"disk-1")).revision
    guarded = target | {"conditions": {"if_revision": seen}}
    won = store.PutObject(object=guarded, external=external(b"disk-2")).revision
    assert conflict(store.PutObject, object=guarded, external=external(b"disk-3")) == won > seen
    assert store.GetObject(**target).external == b"disk-2"


def test_every_grpc_write_compares_and_returns_revisions(store, bucket, target):
    def rename_over(conditions):
        store.PutObject(object={"bucket": bucket, "key": "other"})
        return store.RenameObject(bucket=bucket, key="other", new_key="k", new_key_conditions=conditions)

    def rename_away(conditions):
        store.RenameObject(**target, new_key="other", conditions=conditions)
        return store.RenameObject(bucket=bucket, key="other", new_key="k")

    def commit(name):
        return lambda **fields: store.Commit(operations=[{name: target | fields}]).results[0]

    def tag(conditions):
        return store.SetObjectTags(**target, tags=TAGS, conditions=conditions)

    current = 0
    for write in [*writes(store, target), rename_over, rename_away, commit("set_tags"), commit("set_attributes"), tag]:
        assert conflict(write, conditions={"if_revision": current + 1}) == current
        before, current = current, write(conditions={"if_revision": current}).revision
        assert before < current == store.GetObject(**target).object.revision
    assert conflict(tag, {"if_match": [ETAG]}) == current
    assert failure(lambda: store.SetObjectTags(**target, version_id="null", conditions={"if_revision": current})) == INVALID
    assert conflict(commit("check"), conditions={"if_revision": 0}) == current
    assert conflict(store.DeleteObject, **target, conditions={"if_revision": 1}) == current
    assert store.DeleteObject(**target, conditions={"if_revision": current}).revision > current


def test_every_s3_write_compares_and_returns_revisions(server, s3, bucket):
    s3.put_object(Bucket=bucket, Key="source", Body=b"x")
    upload = s3.create_multipart_upload(Bucket=bucket, Key="k")["UploadId"]
    etag = s3.upload_part(Bucket=bucket, Key="k", UploadId=upload, PartNumber=1, Body=b"x")["ETag"]
    parts = f"<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>{etag}</ETag></Part></CompleteMultipartUpload>"
    current = "0"
    for method, query, headers, body in [
        ("PUT", "", {}, b"x"),
        ("GET", "", {}, b""),
        ("PUT", "", {}, bytes(200_000)),
        ("PUT", "", {"x-amz-copy-source": f"{bucket}/source"}, b""),
        ("PUT", "", {"x-amz-copy-source": f"{bucket}/k", "x-amz-metadata-directive": "REPLACE"}, b""),
        ("POST", f"?uploadId={upload}", {}, parts.encode()),
        ("PUT", "?renameObject", {"x-amz-rename-source": "source"}, b""),
        ("PUT", "?tagging", {}, b"<Tagging><TagSet/></Tagging>"),
        ("DELETE", "?tagging", {}, b""),
        ("HEAD", "", {}, b""),
        ("DELETE", "", {}, b""),
    ]:
        stale, fresh = (raw(server, method, f"/{bucket}/k{query}", headers | {IF: value}, body) for value in ("1", current))
        assert (stale.status, stale.headers.get(REVISION)) == (412, current), (method, query)
        assert fresh.status < 300
        assert (fresh.headers[REVISION] == current) == (method in ("GET", "HEAD"))
        current = fresh.headers[REVISION]


def test_s3_refuses_a_condition_that_it_would_not_honor(server, bucket):
    for method, path in [("POST", "?delete"), ("POST", "/k?uploads"), ("PUT", "/k?acl"), ("DELETE", ""), ("PUT", f"/k?{IF}=1")]:
        reply = raw(server, method, f"/{bucket}{path}", {IF: "1"})
        assert reply.status == 400
        assert IF.encode() in reply.body, path
    for value in ("-1", "1,2", "x", str(1 << 64)):
        assert raw(server, "PUT", f"/{bucket}/k", {IF: value}).code == "InvalidArgument"


def test_only_readers_compare_or_learn_a_revision(store, grant, bucket, target):
    revision = store.PutObject(object=target).revision
    absent, same = (target | {"conditions": each} for each in ({"if_absent": True}, {"if_revision": revision}))
    writer = grant(allow(["s3:PutObject", "s3:PutObjectTagging"], f"{bucket}/*"))
    assert conflict(writer.PutObject, object=absent) is None
    assert denied(lambda: writer.PutObject(object=same))
    assert denied(lambda: writer.SetObjectTags(**same))
    assert conflict(grant(allow(["s3:PutObject", "s3:GetObject"], f"{bucket}/*")).PutObject, object=absent) == revision


@pytest.mark.parametrize(("field", "action"), [("lease", "s3:DeleteObject"), ("modified_ms", "s3:ReplicateObject")])
def test_a_lease_and_a_time_need_their_own_permission(store, grant, target, field, action):
    everything = f"{target['bucket']}/*"
    writer = grant(allow("s3:PutObject", everything))
    good, bad, reason = {
        "lease": (writer.GrantLease(ttl_ms=600_000).lease, store.GrantLease(ttl_ms=600_000).lease, "NoSuchLease"),
        "modified_ms": (1_000_000, int(time.time() + 3600) * 1000, "InvalidArgument"),
    }[field]
    for write in writes(writer, target):
        assert denied(lambda write=write: write(**{field: good}))
    for write in writes(grant(allow(["s3:PutObject", action], everything)), target):
        assert failure(lambda write=write: write(**{field: bad}))[1] == reason
        write(**{field: good})
        assert getattr(store.GetObject(**target).object, field) == good


def test_a_transaction_reads_plaintext_at_its_own_place(store, s3, bucket, target):
    s3.put_object(Bucket=bucket, Key="k", Body=b"secret", ServerSideEncryption="AES256")
    before, get = store.GetObject(**target), {"get": target}
    head = {"get": target | {"without_body": True}}
    operations = [get, head, {"check": target}, {"put": {"object": target, "data": b"new"}}, get, {"delete": target}, get]
    old, bare, check, put, new, _, gone = store.Commit(operations=operations).results
    assert (old.get, old.get.data, bare.get.data, check.revision) == (before, b"secret", b"", 0)
    assert (new.get.data, new.revision) == (b"new", put.revision)
    assert (gone.HasField("get"), gone.get.HasField("object")) == (True, False)


@pytest.mark.parametrize("condition", [{}, {"Condition": {"StringEquals": {"s3:ExistingObjectTag/scan": "clean"}}}])
def test_a_transaction_reads_no_more_than_get_object(store, grant, bucket, target, condition):
    reader = grant(allow("s3:GetObject", f"{bucket}/*", **condition))

    def get():
        return reader.Commit(operations=[{"get": target}]).results[0].get

    assert denied(get)
    store.PutObject(object=target, data=b"body")
    assert denied(get) if condition else get().data
    store.SetObjectTags(**target, tags=TAGS)
    assert (get().data, list(get().object.attributes.tags)) == (b"body", [])


def test_an_object_is_assembled_from_external_parts(store, s3, bucket, target):
    upload, bodies = store.CreateMultipartUpload(**target).upload, [external(b"one"), external(b"two", 7)]
    assert failure(lambda: upload_part(store, upload, 1, bodies[0], messages.UploadPartRequest(data=b"x"))) == INVALID
    assert failure(lambda: upload_part(store, upload, 1, external(b""))) == INVALID
    assert failure(lambda: upload_part(store, upload, 1, external(bytes(1025)))) == INVALID
    store.CompleteMultipartUpload(upload=upload, parts=[upload_part(store, upload, *each) for each in enumerate(bodies, 1)])
    found = store.GetObject(**target)
    assert (list(found.external_parts), found.WhichOneof("body")) == (bodies, None)
    assert store.Commit(operations=[{"get": target}]).results[0].get == found
    head = s3.head_object(Bucket=bucket, Key="k")
    assert (head["ContentLength"], head["ResponseMetadata"]["HTTPHeaders"]["x-rustfs-external"]) == ((5 << 20) + 7, "true")
