"""A gRPC write with a request id or in a session takes effect once."""

import hashlib
import re
import uuid

import pytest
from support.cluster import wait_until
from support.rpc import Store, failure, messages


def attempt(node, name, number=None, user="root", ticket=0, call="0.1"):
    store = Store(node.grpc_address, user)
    if ticket:
        store.metadata += [("x-rustfs-session", f"{hashlib.md5(name.encode()).hexdigest()}.{ticket}"), ("x-rustfs-call", call)]
    else:
        store.metadata.append(("x-rustfs-request-id", name))
    if number is not None:
        store.metadata.append(("x-rustfs-attempt", str(number)))
    return store


def ticket_of(node):
    return wait_until(lambda: Store(node.grpc_address).GetFeatures().session_ticket, 30, "a ticket for sessions")


@pytest.mark.long_but_first
@pytest.mark.parametrize("in_session", [False, True], ids=["request id", "session"])
def test_every_write_answers_the_same_at_other_nodes(own_cluster, in_session):
    cluster = own_cluster(replication={"request_timeout_ms": 3000}).start()
    store = Store(cluster.nodes[0].grpc_address)
    ticket = max(map(ticket_of, cluster.nodes)) if in_session else 0

    def thrice(method, *stream, **fields):
        """The original, a duplicate, and a numbered retry."""
        name = uuid.uuid4().hex
        answers = [
            getattr(attempt(node, name, number, ticket=ticket), method)(iter(stream) if stream else None, **fields)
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
        attempt(cluster.nodes[0], name, ticket=ticket).SetBucketVersioning(bucket="once", versioning=versioning)
    assert store.GetBucket(bucket="once").bucket.versioning == messages.Bucket.SUSPENDED
    thrice("RevokeLease", lease=thrice("GrantLease", ttl_ms=60_000).lease)
    thrice("DeleteBucket", bucket="once")

    # Without a quorum, a retry cannot learn what became of the first attempt.
    leader = cluster.wait_for_leader()
    survivor = next(node for node in cluster.nodes if node is not leader)
    for node in cluster.nodes:
        if node is not survivor:
            node.kill()
    assert failure(lambda: attempt(survivor, "lost", 1, ticket=ticket).CreateBucket(bucket="once"))[0] == "UNKNOWN"


@pytest.mark.parametrize("in_session", [False, True], ids=["request id", "session"])
def test_a_refused_retry_stops_the_first_attempt_from_succeeding_later(server, bucket, in_session):
    store, ticket = Store(server.grpc_address), ticket_of(server) if in_session else 0
    rename = {"bucket": bucket, "key": "k", "new_key": "new", "conditions": {"if_match": ["*"]}}
    assert failure(lambda: attempt(server, bucket, 1, ticket=ticket).RenameObject(**rename))[1] == "NoSuchKey"
    store.PutObject(object={"bucket": bucket, "key": "k"})
    assert failure(lambda: attempt(server, bucket, ticket=ticket).RenameObject(**rename))[1] == "RequestSuperseded"
    assert attempt(server, bucket, 2, ticket=ticket).RenameObject(**rename).revision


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


def test_a_session_belongs_to_its_caller_and_needs_a_valid_ticket(server, bucket):
    ticket, target = ticket_of(server), {"bucket": bucket, "key": "k"}

    def refusal(caller):
        return failure(lambda: caller.PutObject(object=target))[:2]

    attempt(server, bucket, ticket=ticket, call="0.2").PutObject(object=target)
    for number in (None, 1):
        assert refusal(attempt(server, bucket, number, "alice", ticket, "0.2")) == ("PERMISSION_DENIED", "AccessDenied")
    assert refusal(attempt(server, bucket, ticket=ticket, call="0.1")) == ("ABORTED", "RequestSuperseded")
    assert refusal(attempt(server, bucket, ticket=1 << 60, call="0.3")) == ("ABORTED", "SessionExpired")
    assert refusal(attempt(server, bucket, 1, ticket=1 << 60, call="0.3")) == ("UNKNOWN", "SessionExpired")
    both = attempt(server, bucket, ticket=ticket)
    both.metadata.append(("x-rustfs-request-id", "id"))
    for caller in (both, attempt(server, bucket, ticket=ticket, call="1")):
        assert refusal(caller) == ("INVALID_ARGUMENT", "InvalidArgument")


def test_a_retry_in_a_session_cannot_get_a_read_under_the_name_of_another_key(server, bucket):
    ticket = ticket_of(server)

    def read(key, number):
        operations = [{"get": {"bucket": bucket, "key": key}}, {"put": {"object": {"bucket": bucket, "key": "other"}}}]
        return attempt(server, bucket, number, ticket=ticket).Commit(operations=operations).results[0].get.data

    Store(server.grpc_address).PutObject(object={"bucket": bucket, "key": "secret"}, data=b"secret")
    assert [read("secret", None), read("secret", 1), read("public", 2)] == [b"secret", b"secret", b""]


def test_a_node_without_sessions_does_not_invite_a_write_under_another_name(own_cluster):
    (node,) = own_cluster(1, replication={"cluster_version_max": 14}).start().nodes
    for number, status in [(None, "UNAVAILABLE"), (1, "UNKNOWN")]:
        caller = attempt(node, "old", number, ticket=5)
        assert failure(lambda caller=caller: caller.CreateBucket(bucket="old"))[:2] == (status, "ServiceUnavailable")


def test_a_refusal_by_the_log_takes_no_second_entry(own_cluster):
    (node,) = own_cluster(1).start().nodes
    ticket, store = ticket_of(node), Store(node.grpc_address)
    before = store.CreateBucket(bucket="once").applied_index
    put = {"object": {"bucket": "once", "key": "missing", "conditions": {"if_match": ["*"]}}}
    for number in range(20):
        caller = attempt(node, f"refused {number}", ticket=ticket)
        assert failure(lambda caller=caller: caller.PutObject(**put))[1] == "NoSuchKey"
        assert failure(lambda caller=caller: caller.Commit(operations=[{"put": put}]))[1] == "NoSuchKey"
    assert store.CreateBucket(bucket="later").applied_index - before < 55
