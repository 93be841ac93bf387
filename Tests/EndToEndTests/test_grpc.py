"""The gRPC interface (Protos/rustfs/metadata/v1/metadata.proto), beside S3 on the same server."""

import concurrent.futures
import hashlib
import itertools
import random

import grpc
import pytest

from support import backups
from support.clients import error_of
from support.cluster import wait_until
from support.rpc import Store, failure, messages
from test_iam import allow, iam, policy, user  # noqa: F401


@pytest.fixture(scope="module")
def store(server):
    return Store(server.grpc_address)


def put(bucket, key, data=b"", if_absent=False, if_match=(), **attributes):
    conditions = messages.Conditions(if_absent=if_absent, if_match=if_match)
    return {
        "object": messages.ObjectToPut(bucket=bucket, key=key, attributes=messages.Attributes(**attributes), conditions=conditions),
        "data": data,
    }


def test_buckets(store, s3):
    store.CreateBucket(bucket="grpc-buckets")
    assert failure(lambda: store.CreateBucket(bucket="grpc-buckets")) == ("ALREADY_EXISTS", "BucketAlreadyOwnedByYou", None)
    assert failure(lambda: store.CreateBucket(bucket="No")) == ("INVALID_ARGUMENT", "InvalidBucketName", None)
    store.SetBucketVersioning(bucket="grpc-buckets", versioning=messages.Bucket.ENABLED)
    assert s3.get_bucket_versioning(Bucket="grpc-buckets")["Status"] == "Enabled"
    bucket = store.GetBucket(bucket="grpc-buckets").bucket
    assert (bucket.versioning, bucket.owner) == (messages.Bucket.ENABLED, "rustfsadmin")
    assert [each.name for each in store.ListBuckets(prefix="grpc-b").buckets] == ["grpc-buckets"]
    store.DeleteBucket(bucket="grpc-buckets")
    assert failure(lambda: store.GetBucket(bucket="grpc-buckets")) == ("NOT_FOUND", "NoSuchBucket", None)


def test_objects_are_those_of_s3(store, s3, bucket):
    first = store.PutObject(**put(
        bucket, "a/ü", b"one", if_absent=True, content_type="text/plain", user_metadata={"color": "blue"},
        tags=[messages.Tag(key="team", value="a b")]))
    assert first.etag == hashlib.md5(b"one").hexdigest()
    seen = s3.get_object(Bucket=bucket, Key="a/ü")
    assert (seen["Body"].read(), seen["ContentType"], seen["Metadata"], seen["TagCount"]) == (b"one", "text/plain", {"color": "blue"}, 1)
    refused = ("FAILED_PRECONDITION", "PreconditionFailed", None)
    assert failure(lambda: store.PutObject(**put(bucket, "a/ü", b"two", if_absent=True))) == refused
    assert failure(lambda: store.PutObject(**put(bucket, "a/ü", b"two", if_match=["0" * 32]))) == refused
    store.PutObject(**put(bucket, "a/ü", b"two", if_match=["0" * 32, first.etag]))
    found = store.GetObject(bucket=bucket, key="a/ü")
    assert (found.data, found.object.size, found.WhichOneof("body")) == (b"two", 3, "data")
    assert store.GetObject(bucket=bucket, key="a/ü", without_body=True).WhichOneof("body") is None
    store.SetObjectTags(bucket=bucket, key="a/ü", tags=[messages.Tag(key="x", value="y")])
    assert s3.get_object_tagging(Bucket=bucket, Key="a/ü")["TagSet"] == [{"Key": "x", "Value": "y"}]
    wrong = messages.Conditions(if_match=[first.etag])
    assert failure(lambda: store.DeleteObject(bucket=bucket, key="a/ü", conditions=wrong)) == refused
    store.DeleteObject(bucket=bucket, key="a/ü")
    assert failure(lambda: store.GetObject(bucket=bucket, key="a/ü")) == ("NOT_FOUND", "NoSuchKey", None)
    # No answer of S3 can be split by what comes in here.
    split = put(bucket, "b", user_metadata={"a": "b\r\nc: d"})
    assert failure(lambda: store.PutObject(**split)) == ("INVALID_ARGUMENT", "InvalidArgument", None)
    assert failure(lambda: store.PutObject(**put(bucket, "b", bytes(131_073)))) == ("INVALID_ARGUMENT", "EntityTooLarge", None)


@pytest.mark.parametrize("size", [0, 100_000, 131_072, 5_000_000])
def test_bodies_of_any_size(store, s3, bucket, size):
    body = random.Random(size).randbytes(size)
    pieces = [messages.UploadObjectRequest(data=body[start : start + 300_000]) for start in range(0, size, 300_000)]
    head = messages.UploadObjectRequest(object=messages.ObjectToPut(bucket=bucket, key="k"))
    assert store.UploadObject(stream=iter([head, *pieces])).etag == hashlib.md5(body).hexdigest()
    assert s3.get_object(Bucket=bucket, Key="k")["Body"].read() == body
    found = store.GetObject(bucket=bucket, key="k")
    assert found.object.size == size and found.data == (body if size <= 131_072 else b"")
    first, *rest = store.DownloadObject(bucket=bucket, key="k")
    assert first.object.size == size and b"".join(each.data for each in rest) == body
    part = store.DownloadObject(bucket=bucket, key="k", offset=size // 3, length=1000)
    assert b"".join(each.data for each in part) == body[size // 3 : size // 3 + 1000]
    beyond = store.DownloadObject(bucket=bucket, key="k", offset=size + 1)
    assert failure(lambda: list(beyond)) == ("OUT_OF_RANGE", "InvalidRange", None)


def external(bucket, key, description, size=10**13):
    body = messages.ExternalBody(description=description, size=size, etag="ab" * 16 + "-7")
    return messages.PutObjectRequest(object=messages.ObjectToPut(bucket=bucket, key=key), external=body)


def test_bodies_that_others_keep(store, s3, bucket):
    request = external(bucket, "far", b"disk-7:/x\0")
    store.PutObject(object=request.object, external=request.external)
    found = store.GetObject(bucket=bucket, key="far")
    assert (found.external, found.object.is_external, found.object.size) == (b"disk-7:/x\0", True, 10**13)
    head = s3.head_object(Bucket=bucket, Key="far")
    assert (head["ContentLength"], head["ETag"]) == (10**13, f'"{"ab" * 16}-7"')
    assert error_of(lambda: s3.get_object(Bucket=bucket, Key="far"))[:2] == (403, "InvalidObjectState")
    assert failure(lambda: list(store.DownloadObject(bucket=bucket, key="far")))[:2] == ("FAILED_PRECONDITION", "InvalidObjectState")
    assert failure(lambda: store.PutObject(object=request.object, external=messages.ExternalBody(size=1)))[1] == "InvalidArgument"


def operations(bucket, *steps):
    return [messages.Operation(**{kind: value}) for kind, value in steps]


def test_a_transaction_does_all_or_nothing(store, bucket):
    old = store.PutObject(**put(bucket, "old", b"1"))
    moved = operations(
        bucket,
        ("check", messages.Check(bucket=bucket, key="new", conditions=messages.Conditions(if_absent=True))),
        ("put", messages.PutObjectRequest(**put(bucket, "new", b"1"))),
        ("set_tags", messages.SetObjectTagsRequest(bucket=bucket, key="new", tags=[messages.Tag(key="moved", value="yes")])),
        ("delete", messages.DeleteObjectRequest(bucket=bucket, key="old", conditions=messages.Conditions(if_match=[old.etag]))),
    )
    answer = store.Commit(operations=moved)
    assert [each.WhichOneof("result") for each in answer.results] == [None, "put", None, "delete"]
    listed = [each.key for page in store.ListObjects(bucket=bucket) for each in page.objects]
    assert listed == ["new"]
    assert store.GetObject(bucket=bucket, key="new").object.attributes.tags[0].key == "moved"
    # The last of four does not hold.
    again = operations(
        bucket, *((("put", messages.PutObjectRequest(**put(bucket, f"n{number}")))) for number in range(3)),
        ("check", messages.Check(bucket=bucket, key="new", tags=[messages.Tag(key="moved", value="no")])))
    assert failure(lambda: store.Commit(operations=again)) == ("FAILED_PRECONDITION", "PreconditionFailed", 3)
    assert [each.key for page in store.ListObjects(bucket=bucket) for each in page.objects] == ["new"]


def test_limits_of_messages(server, store, bucket):
    def refusal(call):
        """The status, and whether it has details."""
        error = pytest.raises(grpc.RpcError, call).value
        return error.code().name, "grpc-status-details-bin" in dict(error.trailing_metadata())

    nobody = Store(server.grpc_address)
    nobody.metadata = []
    for call in (
        lambda: nobody.Commit(operations=[{}] * 10_101),
        lambda: nobody.Commit(operations=[messages.Operation(check={"tags": [{}] * 1000})] * 101),
        lambda: nobody.PutObject(**put(bucket, "k", user_metadata={str(number): "" for number in range(10_101)})),
        lambda: nobody.GetObject(bucket=bucket, key="k" * 32_769),
        lambda: nobody.GetObject(bucket=bucket, key="a" + "\u0301" * 1025),
        lambda: nobody.PutObject(**put(bucket, "k", user_metadata={"a" + "\u0301" * 500: ""})),
        lambda: nobody.channel.unary_unary("/grpc.health.v1.Health/Check")(b"\x0a\x00" * 300),
        # One field again and again, and a text as a number.
        lambda: nobody.channel.unary_unary("/rustfs.metadata.v1.Metadata/PutObject")(b"\x0a\x00" * 300),
        lambda: nobody.channel.unary_unary("/rustfs.metadata.v1.Metadata/GetObject")(b"\x08\x00" * 300),
        lambda: next(nobody.Watch(kinds=[1] * 10_101)),
        lambda: nobody.UploadObject(stream=iter([messages.UploadObjectRequest(object={"key": "k" * 32_769})])),
    ):
        assert refusal(call) == ("INVALID_ARGUMENT", False)
    assert refusal(lambda: nobody.GetObject(bucket=bucket, key="k" * 32_768)) == ("UNAUTHENTICATED", True)
    assert refusal(lambda: store.Commit(operations=[{"put": put(bucket, "k", bytes(100_000))}] * 1000)) == ("RESOURCE_EXHAUSTED", False)
    for call in (
        lambda: store.Commit(operations=[{"put": put(bucket, "k")}] * 10_000),
        lambda: store.Commit(operations=[{"put": external(bucket, "k", bytes(65 << 10))}]),
        lambda: store.PutObject(**put(bucket, "k", if_match=["0" * 32] * 17)),
    ):
        assert refusal(call) == ("INVALID_ARGUMENT", True)
    assert not next(store.ListObjects(bucket=bucket)).objects
    etag = store.Commit(operations=[{"put": external(bucket, "k", bytes(64 << 10))}]).results[0].put.etag
    store.PutObject(**put(bucket, "k", if_match=["0" * 32] * 15 + [etag]))


@pytest.mark.long
def test_sizes_whose_sum_overflows_are_backed_up(own_cluster, tmp_path):
    node = own_cluster(1).start().nodes[0]
    store = Store(node.grpc_address)
    for name in ("huge-1", "huge-2"):
        store.CreateBucket(bucket=name)
        for batch in range(33):
            store.Commit(operations=[{"put": external(name, f"{batch}-{number}", b"x", 1 << 48)} for number in range(1000)])
    backups.create(node, tmp_path / "huge.snap")
    backups.inspect(tmp_path / "huge.snap")
    restored = backups.restore(tmp_path / "huge.snap", tmp_path / "restored")
    assert restored.returncode == 0, restored.stderr
    assert node.admin("/metrics", timeout=30)[0] == 200


def test_list_then_watch_misses_nothing(store, bucket):
    keys = sorted(f"k/{number}" for number in range(2300))
    for start in range(0, len(keys), 500):
        store.Commit(operations=operations(
            bucket, *(("put", messages.PutObjectRequest(**put(bucket, key))) for key in keys[start : start + 500])))
    pages = list(store.ListObjects(bucket=bucket, prefix="k/"))
    assert [each.key for page in pages for each in page.objects] == keys
    assert [page.HasField("position") for page in pages] == [False] * (len(pages) - 1) + [True]
    assert len([each for page in store.ListObjects(bucket=bucket, limit=1500) for each in page.objects]) == 1500
    folders = [each for page in store.ListObjects(bucket=bucket, delimiter="/") for each in page.common_prefixes]
    assert folders == ["k/"]
    store.DeleteObject(bucket=bucket, key=keys[0])
    store.PutObject(**put(bucket, "other", b"x"))
    store.PutObject(**put(bucket, keys[1], b"new"))
    watch = store.Watch(after=pages[-1].position, buckets=[bucket], prefixes=["k/"], progress_interval_ms=200)
    changes = list(itertools.islice((change for answer in watch for change in answer.changes), 2))
    assert [(change.kind, change.key, change.size) for change in changes] == [
        (messages.Change.OBJECT_DELETED, keys[0], 0), (messages.Change.OBJECT_CREATED, keys[1], 3)]
    assert not next(watch).changes
    watch.cancel()
    # From now on: what was before is not told.
    watch = store.Watch(buckets=[bucket])
    assert next(watch).position.index >= changes[-1].position.index
    store.PutObject(**put(bucket, "later"))
    assert [change.key for change in next(watch).changes] == ["later"]
    watch.cancel()
    stale = messages.Position(history=1, index=1)
    assert failure(lambda: next(store.Watch(after=stale, buckets=[bucket])))[:2] == ("OUT_OF_RANGE", "HistoryChanged")
    # The fixture would take half a minute, key by key.
    for start in range(0, len(keys), 500):
        store.Commit(operations=operations(
            bucket, *(("delete", messages.DeleteObjectRequest(bucket=bucket, key=key)) for key in keys[start : start + 500])))


@pytest.mark.long
def test_many_watchers_are_told_the_same(store, bucket):
    """They share what is read of the feed, wherever each begins."""

    def follow(position):
        told = []
        watch = store.Watch(after=position, buckets=[bucket], prefixes=["k"])
        for answer in watch:
            told += [(change.position.index, change.position.offset, change.key) for change in answer.changes]
            if told and told[-1][2] == "k-last":
                watch.cancel()
                return told

    position = list(store.ListObjects(bucket=bucket))[-1].position
    with concurrent.futures.ThreadPoolExecutor(16) as pool:
        followers = []
        for number in range(600):
            key = f"k{number % 7}" if number % 4 else f"other{number % 7}"
            written = store.PutObject(**put(bucket, key))
            if number % 50 == 0:
                followers.append(pool.submit(follow, position))
            elif number % 50 == 25:
                followers.append(pool.submit(follow, messages.Position(index=written.applied_index or position.index)))
            if number == 300:
                position = next(store.Watch(buckets=[bucket])).position
        store.PutObject(**put(bucket, "k-last"))
        told = [follower.result(60) for follower in followers]
    assert len(told[0]) == 451 and told[0] == sorted(set(told[0]))
    for each in told:
        assert each == told[0][-len(each):]


def test_cancelled_watches_end(server, store, bucket):
    def cancelled():
        text = server.admin("/metrics")[1]
        return float(text.split('rustfs_metadata_grpc_calls_total{status="cancelled"} ')[1].split()[0])

    before = cancelled()
    watches = [store.Watch(buckets=[bucket]) for _ in range(20)]
    for watch in watches:
        next(watch)
        watch.cancel()
    wait_until(lambda: cancelled() >= before + 20, 10, "20 calls are over")


def test_who_may_do_what(server, store, s3, iam, user, bucket):  # noqa: F811
    name, keys = user
    for key in ("open/a", "closed/a"):
        store.PutObject(**put(bucket, key, b"body"))
    reader = Store(server.grpc_address, keys)
    denied = ("PERMISSION_DENIED", "AccessDenied", None)
    assert failure(lambda: reader.GetObject(bucket=bucket, key="open/a")) == denied
    prefix = {"StringLike": {"s3:prefix": ["open/*"]}}
    iam.put_user_policy(UserName=name, PolicyName="p", PolicyDocument=policy(
        allow(["s3:GetObject", "s3:PutObject"], f"{bucket}/open/*"),
        allow(["s3:ListBucket", "s3:ListBucketVersions"], bucket, Condition=prefix)))
    assert reader.GetObject(bucket=bucket, key="open/a").data == b"body"
    assert [each.key for page in reader.ListObjects(bucket=bucket, prefix="open/") for each in page.objects] == ["open/a"]
    reader.PutObject(**put(bucket, "open/b"))
    for call in (
        lambda: reader.GetObject(bucket=bucket, key="closed/a"), lambda: reader.DeleteObject(bucket=bucket, key="open/a"),
        lambda: reader.PutObject(**put(bucket, "closed/b")), lambda: list(reader.ListObjects(bucket=bucket)),
        lambda: list(reader.DownloadObject(bucket=bucket, key="closed/a")), lambda: next(reader.Watch(buckets=[bucket])),
        lambda: reader.PutObject(**put(bucket, "open/c", tags=[messages.Tag(key="a", value="b")])),
        lambda: reader.UploadObject(stream=iter([messages.UploadObjectRequest(object=put(bucket, "closed/b")["object"])])),
        lambda: reader.CreateBucket(bucket="not-theirs"), lambda: reader.DeleteBucket(bucket=bucket),
    ):
        assert failure(call) == denied
    mixed = operations(
        bucket, ("put", messages.PutObjectRequest(**put(bucket, "open/d"))), ("put", messages.PutObjectRequest(**put(bucket, "closed/d"))))
    assert failure(lambda: reader.Commit(operations=mixed)) == ("PERMISSION_DENIED", "AccessDenied", 1)
    assert "open/d" not in [each["Key"] for each in s3.list_objects_v2(Bucket=bucket)["Contents"]]
    # A watch ends soon after the right to it.
    watch = reader.Watch(buckets=[bucket], prefixes=["open/"], progress_interval_ms=100)
    next(watch)
    iam.delete_user_policy(UserName=name, PolicyName="p")
    assert failure(lambda: list(watch)) == denied
    for keys, reason in ((("unknown", "x"), "InvalidAccessKeyId"), (("rustfsadmin", "guessed"), "SignatureDoesNotMatch")):
        assert failure(lambda: Store(server.grpc_address, keys).ListBuckets()) == ("UNAUTHENTICATED", reason, None)
    nobody = Store(server.grpc_address)
    nobody.metadata = []
    assert failure(lambda: nobody.ListBuckets())[:2] == ("UNAUTHENTICATED", "AuthorizationHeaderMalformed")


def test_a_watcher_goes_on_at_another_node(own_cluster):
    cluster = own_cluster()
    cluster.start()
    stores = [Store(node.grpc_address) for node in cluster.nodes]
    stores[0].CreateBucket(bucket="feed")
    position = list(stores[1].ListObjects(bucket="feed"))[-1].position
    told = []
    for number in range(60):
        stores[number % 3].PutObject(**put("feed", f"k{number}"))
        if number % 5 == 4:
            watch = stores[number % 2].Watch(after=position, buckets=["feed"])
            while len(told) <= number:
                answer = next(watch)
                told += [change.key for change in answer.changes]
                position = answer.position
            watch.cancel()
    assert told == [f"k{number}" for number in range(60)]
    # A write elsewhere is seen where it is asked for.
    written = stores[0].PutObject(**put("feed", "last", b"x"))
    read = messages.ReadOptions(consistency=messages.ReadOptions.EVENTUAL, min_index=written.applied_index)
    assert stores[1].GetObject(bucket="feed", key="last", read=read).data == b"x"
    cluster.wait_for_leader().kill()
    alive = [store for store, node in zip(stores, cluster.nodes) if node.process]
    wait_until(lambda: _succeeds(lambda: alive[0].PutObject(**put("feed", "after"))), 30, "a write without the leader")


def _succeeds(call):
    try:
        return call()
    except grpc.RpcError:
        return None
