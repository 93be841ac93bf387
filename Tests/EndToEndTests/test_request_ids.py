"""A gRPC write with a request id takes effect once."""

import re
import uuid

from support.rpc import Store, failure, messages


def attempt(node, name, number=None, user="root"):
    store = Store(node.grpc_address, user)
    store.metadata.append(("x-rustfs-request-id", name))
    if number is not None:
        store.metadata.append(("x-rustfs-attempt", str(number)))
    return store


def test_every_write_answers_the_same_at_other_nodes(own_cluster):
    cluster = own_cluster(replication={"request_timeout_ms": 3000}).start()
    store = Store(cluster.nodes[0].grpc_address)

    def thrice(method, *stream, **fields):
        """The original, a duplicate, and a numbered retry."""
        name = uuid.uuid4().hex
        answers = [
            getattr(attempt(node, name, number), method)(iter(stream) if stream else None, **fields)
            for node, number in zip(cluster.nodes, (None, None, 1), strict=True)
        ]
        assert len({re.sub(r"applied_index: \d+", "", str(each)) for each in answers}) == 1, method
        return answers[0]

    target = {"bucket": "once", "key": "k"}
    thrice("CreateBucket", bucket="once")
    thrice("PutObject", object=target | {"attributes": {"user_metadata": dict.fromkeys("abcdef", "x")}}, consistency="EVENTUAL")
    thrice("UploadObject", messages.UploadObjectRequest(object=target), messages.UploadObjectRequest(data=bytes(200_000)))
    upload = thrice("CreateMultipartUpload", **target).upload
    head = messages.UploadPartRequest(target={"upload": upload, "number": 1})
    part = thrice("UploadPart", head, messages.UploadPartRequest(data=b"part")).part
    revision = thrice("CompleteMultipartUpload", upload=upload, parts=[part]).revision
    thrice("AbortMultipartUpload", upload=store.CreateMultipartUpload(**target).upload)
    thrice("SetObjectTags", **target, conditions={"if_revision": revision})
    assert thrice("Commit", operations=[{"check": target}, {"get": target}, {"put": {"object": target}}]).results[1].get.data == b"part"
    thrice("RenameObject", **target, new_key="a/k")
    assert thrice("RenamePrefix", bucket="once", prefix="a/", new_prefix="b/").count == 1
    assert thrice("DeleteObject", bucket="once", key="b/k").revision
    store.PutObject(object={"bucket": "once", "key": "c/k"})
    assert thrice("DeletePrefix", bucket="once", prefix="c/").count == 1
    for name, versioning in [("first", "ENABLED"), ("second", "SUSPENDED"), ("first", "ENABLED")]:
        attempt(cluster.nodes[0], name).SetBucketVersioning(bucket="once", versioning=versioning)
    assert store.GetBucket(bucket="once").bucket.versioning == messages.Bucket.SUSPENDED
    thrice("DeleteBucket", bucket="once")

    # Without a quorum, a retry cannot learn what became of the first attempt.
    leader = cluster.wait_for_leader()
    survivor = next(node for node in cluster.nodes if node is not leader)
    for node in cluster.nodes:
        if node is not survivor:
            node.kill()
    assert failure(lambda: attempt(survivor, "lost", 1).CreateBucket(bucket="once"))[0] == "UNKNOWN"


def test_a_refused_retry_stops_the_first_attempt_from_succeeding_later(server, bucket):
    store = Store(server.grpc_address)
    rename = {"bucket": bucket, "key": "k", "new_key": "new", "conditions": {"if_match": ["*"]}}
    assert failure(lambda: attempt(server, bucket, 1).RenameObject(**rename))[1] == "NoSuchKey"
    store.PutObject(object={"bucket": bucket, "key": "k"})
    assert failure(lambda: attempt(server, bucket).RenameObject(**rename))[1] == "RequestSuperseded"
    assert attempt(server, bucket, 2).RenameObject(**rename).revision


def test_an_id_belongs_to_one_request_of_one_caller(server, bucket):
    target = {"bucket": bucket, "key": "k"}

    def reason(caller, data=b""):
        return failure(lambda: caller.PutObject(object=target, data=data))[1]

    attempt(server, bucket).PutObject(object=target)
    for number in (None, 1):
        assert reason(attempt(server, bucket, number), b"other") == "IdempotencyParameterMismatch"
        assert reason(attempt(server, bucket, number, "alice")) == "AccessDenied"
    for name, number in [("", None), ("x" * 129, None), ("x", -1), ("x", "first")]:
        assert reason(attempt(server, name, number)) == "InvalidArgument"
