"""Leases and released bodies through plain gRPC calls. Who may use them is tested on one server, the rest on three nodes."""

import queue
import time

import pytest
from support.admin import ask
from support.clients import make_client
from support.cluster import Cluster, wait_until
from support.rpc import Store, failure, messages
from support.server import freeze
from test_iam import allow, iam, policy, user  # noqa: F401
from test_space import MIB, start_on_small_disk  # noqa: F401

LONG = 600_000
INVALID = ("INVALID_ARGUMENT", "InvalidArgument", None)
NO_LEASE = ("NOT_FOUND", "NoSuchLease", None)
DENIED = ("PERMISSION_DENIED", "AccessDenied", None)


@pytest.fixture(scope="module")
def cluster(workspace):
    instance = Cluster(workspace / "leases", extra="lifecycle: {day_seconds: 1}\n")
    try:
        Store(instance.start().nodes[0].grpc_address).CreateBucket(bucket="held")
        yield instance
    finally:
        instance.close()


def follower(cluster):
    leader = cluster.wait_for_leader()
    return next(node for node in cluster.nodes if node is not leader)


@pytest.fixture
def store(cluster):
    return Store(follower(cluster).grpc_address)


@pytest.fixture
def open_stream():
    """Opens a KeepAlive call, and returns a function that renews a lease on it."""
    opened = []

    def open_stream(store):
        requests = queue.SimpleQueue()
        opened.append(requests)
        answers = store.KeepAlive(stream=iter(requests.get, None))

        def renew(lease):
            requests.put(messages.KeepAliveRequest(leases=[lease]))
            return next(answers).results[0].ttl_ms

        return renew

    yield open_stream
    for requests in opened:
        requests.put(None)


def keep_alive(store, *requests):
    answers = store.KeepAlive(stream=(messages.KeepAliveRequest(leases=leases) for leases in requests))
    return [[(result.lease, result.ttl_ms) for result in answer.results] for answer in answers]


def hold(store, key, ttl_ms=LONG):
    lease = store.GrantLease(ttl_ms=ttl_ms).lease
    store.PutObject(object={"bucket": "held", "key": key, "lease": lease}, data=b"x")
    return lease


def exists(store, key):
    return any(page.objects for page in store.ListObjects(bucket="held", prefix=key))


def test_bad_input_harms_nothing(store):
    lease = hold(store, "input")
    for ttl_ms in (0, 999, 10 * 365 * 86_400_000, 2**64 - 1):
        assert failure(lambda ttl_ms=ttl_ms: store.GrantLease(ttl_ms=ttl_ms)) == INVALID
    for unknown in (0, 2**64 - 1):
        for call in (store.GetLease, store.RevokeLease):
            assert failure(lambda call=call, unknown=unknown: call(lease=unknown)) == NO_LEASE
    assert failure(lambda: keep_alive(store, [lease] * 1001)) == INVALID
    assert failure(lambda: store.AcknowledgeReleasedBodies(bucket="held", ids=range(1001))) == INVALID
    assert failure(lambda: store.ListReleasedBodies(bucket="held", limit=1001)) == INVALID
    assert failure(lambda: store.ListReleasedBodies(bucket="missing"))[1] == "NoSuchBucket"

    found = store.GetLease(lease=lease, with_objects=True)
    assert 0 < found.remaining_ms <= found.ttl_ms == LONG
    assert [(each.bucket, each.key) for each in found.objects] == [("held", "input")]
    assert store.RevokeLease(lease=lease).count == 1
    assert not exists(store, "input")
    assert failure(lambda: store.RevokeLease(lease=lease)) == NO_LEASE


def test_keep_alives_are_answered_in_order_without_log_entries(cluster, store):
    lease = store.GrantLease(ttl_ms=LONG).lease
    requests = [[lease, number] for number in range(300)] + [[], [lease] * 1000, [2**64 - 1]]
    assert keep_alive(store, *requests) == [[(each, LONG * (each == lease)) for each in leases] for leases in requests]
    leader = cluster.wait_for_leader()

    def renews_without_log():
        before = leader.status()["applied_index"]
        assert [keep_alive(store, [lease]) for _ in range(3)] == [[[(lease, LONG)]]] * 3
        return leader.status()["applied_index"] == before

    wait_until(renews_without_log, 10, "keep-alives that add no entry")


def test_a_retried_write_returns_its_first_response(cluster):
    def twice(method, **fields):
        for attempt, node in enumerate(cluster.nodes[:2]):
            store = Store(node.grpc_address)
            store.metadata += [("x-rustfs-request-id", method), ("x-rustfs-attempt", str(attempt))]
            yield getattr(store, method)(**fields)

    first, second = twice("GrantLease", ttl_ms=LONG)
    assert first.lease == second.lease
    store = Store(cluster.nodes[2].grpc_address)
    store.PutObject(object={"bucket": "held", "key": "retried", "lease": first.lease}, external=external("retried"))
    assert [answer.count for answer in twice("RevokeLease", lease=first.lease)] == [1, 1]
    ids = [body.id for body in store.ListReleasedBodies(bucket="held").bodies]
    assert [answer.count for answer in twice("AcknowledgeReleasedBodies", bucket="held", ids=ids)] == [1, 1]


def external(name):
    return {"description": name.encode(), "size": 7, "etag": "0" * 32}


def test_every_way_to_lose_a_reference_releases_the_body(cluster, store):
    bucket = "bodies"
    store.CreateBucket(bucket=bucket)
    s3 = make_client(cluster.nodes[0])

    def put(key, name=None, **fields):
        return store.PutObject(object={"bucket": bucket, "key": key, **fields}, external=external(name or key))

    def put_part(upload, number, name):
        target = {"upload": upload, "number": number, "external": external(name)}
        return store.UploadPart(stream=iter([messages.UploadPartRequest(target=target)])).part

    def released():
        bodies = store.ListReleasedBodies(bucket=bucket).bodies
        ids = [body.id for body in bodies]
        assert [store.AcknowledgeReleasedBodies(bucket=bucket, ids=ids).count for _ in range(2)] == [len(ids), 0]
        return [body.description.decode() for body in bodies]

    names = ["overwritten", "deleted", "by-s3", "committed", "renamed-over"]
    for key in (*names, "moved", "old"):
        put(key)
    put("overwritten", "moved")
    store.DeleteObject(bucket=bucket, key="deleted")
    s3.put_object(Bucket=bucket, Key="by-s3", Body=b"x")
    store.Commit(operations=[{"delete": {"bucket": bucket, "key": "committed"}}])
    store.RenameObject(bucket=bucket, key="moved", new_key="renamed-over")
    store.DeleteObject(bucket=bucket, key="overwritten")  # Another key still has its description.
    page = store.ListReleasedBodies(bucket=bucket, after=store.ListReleasedBodies(bucket=bucket).bodies[0].id, limit=1)
    assert ([(body.key, body.size) for body in page.bodies], page.queue_length) == ([("deleted", 7)], 5)
    assert released() == names

    aborted, completed = (store.CreateMultipartUpload(bucket=bucket, key="parts").upload for _ in range(2))
    put_part(aborted, 1, "replaced")
    put_part(aborted, 1, "aborted")
    store.AbortMultipartUpload(upload=aborted)
    put_part(completed, 2, "left-out")
    store.CompleteMultipartUpload(upload=completed, parts=[put_part(completed, 1, "part")])
    assert released() == ["replaced", "aborted", "left-out"]
    store.DeleteObject(bucket=bucket, key="parts")
    assert released() == ["part"]

    rule = {"Status": "Enabled", "Filter": {"Prefix": "old"}, "Expiration": {"Date": "2020-01-01T00:00:00Z"}}
    s3.put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration={"Rules": [rule]})
    assert wait_until(released, 30, "the lifecycle rule") == ["old"]

    store.SetBucketVersioning(bucket=bucket, versioning="ENABLED")
    version = put("version").version_id
    store.DeleteObject(bucket=bucket, key="version")
    assert released() == []
    store.DeleteObject(bucket=bucket, key="version", version_id=version)
    assert released() == ["version"]


def test_lifecycle_rules_spare_a_leased_object_but_not_its_earlier_versions(cluster, store):
    bucket, s3 = "ruled", make_client(follower(cluster))
    store.CreateBucket(bucket=bucket)
    store.SetBucketVersioning(bucket=bucket, versioning="ENABLED")
    lease = store.GrantLease(ttl_ms=LONG).lease
    _, held, _ = (store.PutObject(object={"bucket": bucket, "key": key, "lease": each}, data=b"") for key, each in [("lock", lease), ("lock", lease), ("plain", 0)])
    rule = {"Status": "Enabled", "Filter": {}, "Expiration": {"Date": "2020-01-01T00:00:00Z"}, "NoncurrentVersionExpiration": {"NoncurrentDays": 1}}
    s3.put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration={"Rules": [rule]})
    wait_until(lambda: len(s3.list_object_versions(Bucket=bucket).get("Versions", [])) <= 1, 30, "the lifecycle rule")
    head = s3.head_object(Bucket=bucket, Key="lock")
    assert head["VersionId"] == held.version_id and "Expiration" not in head
    store.RevokeLease(lease=lease)
    s3.delete_bucket_lifecycle(Bucket=bucket)


def test_a_watch_of_creations_gets_the_body_of_a_registration_that_was_tagged(cluster, store):
    store.CreateBucket(bucket="registry")
    for address in (b"web-0:80", b"web-1:80"):
        store.PutObject(object={"bucket": "registry", "key": "web"}, data=address)
    make_client(follower(cluster)).put_object_tagging(Bucket="registry", Key="web", Tagging={"TagSet": [{"Key": "zone", "Value": "a"}]})
    watch = store.Watch(buckets=["registry"], kinds=["OBJECT_CREATED"], from_oldest=True, with_bodies=True)
    bodies = (change.content.data for message in watch for change in message.changes)
    assert [next(bodies), next(bodies)] == [b"", b"web-1:80"]
    watch.cancel()


@pytest.mark.long
def test_only_the_dead_lease_expires_while_leadership_keeps_moving(cluster, store, open_stream):
    renew = open_stream(store)
    live, dead = hold(store, "live", 5000), hold(store, "dead", 5000)

    def moves_on():
        leader = cluster.wait_for_leader()
        ask(leader, "POST", "/metadata/leadership", {"to": leader.number % 3 + 1})
        assert renew(live) == 5000
        time.sleep(0.45)
        return not exists(store, "dead")

    term = cluster.nodes[0].status()["term"]
    wait_until(moves_on, 30, "the end of the dead lease")
    assert (renew(live), renew(dead), exists(store, "live")) == (5000, 0, True)
    assert cluster.nodes[0].status()["term"] >= term + 2


def test_a_lease_survives_the_leader_and_a_restart_of_all(cluster, open_stream):
    node = follower(cluster)
    store = Store(node.grpc_address)
    lease, renew = hold(store, "lasting"), open_stream(store)
    assert renew(lease) == LONG
    frozen = cluster.wait_for_leader()
    freeze(frozen.process)
    assert renew(lease) == LONG
    frozen.kill()

    node.process.terminate()
    with pytest.raises(Exception, match="The server is stopping"):
        wait_until(lambda: not renew(lease), 30, "the end of the stream")
    store.channel.close()
    assert node.process.wait(30) == 0
    cluster.close()
    store, leader = Store(follower(cluster.start()).grpc_address), cluster.wait_for_leader()
    assert store.GetFeatures().coordination
    leader.kill()
    assert keep_alive(store, [lease]) == [[(lease, LONG)]]
    assert exists(store, "lasting")
    leader.start()
    cluster.wait_until_ready()


@pytest.mark.long
def test_keep_alives_go_on_while_the_disk_is_too_full_to_end_a_lease(start_on_small_disk, open_stream):  # noqa: F811
    node, _, disk = start_on_small_disk("local", reserved_bytes=256 * MIB, leaving=260 * MIB)
    store = Store(node.grpc_address)
    store.CreateBucket(bucket="held")
    live, renew = hold(store, "live"), open_stream(store)
    assert renew(live) == LONG
    dead = hold(store, "dead", 2000)
    disk.fill(24 * MIB)
    assert failure(lambda: store.GrantLease(ttl_ms=LONG))[1] == "StorageFull"
    time.sleep(2.3)
    assert (renew(dead), renew(live)) == (0, LONG)
    # Too little for a client's deletions, but enough for the leader's own work.
    disk.clear()
    disk.fill(48 * MIB)
    wait_until(lambda: not exists(store, "dead"), 30, "the end of the dead lease")


def test_a_lease_belongs_to_its_holder_while_the_key_lasts(server, iam, user, open_stream):  # noqa: F811
    root, holder, alice = (Store(server.grpc_address, keys) for keys in ("root", user[1], "alice"))
    own, roots = (store.GrantLease(ttl_ms=LONG).lease for store in (holder, root))
    for stranger, lease in ((alice, own), (holder, roots)):
        assert keep_alive(stranger, [lease]) == [[(lease, 0)]]
        for call in (stranger.GetLease, stranger.RevokeLease):
            assert failure(lambda call=call, lease=lease: call(lease=lease)) == NO_LEASE

    keys = make_client(server, user[1], "sts").get_session_token()["Credentials"]
    session = Store(server.grpc_address, (keys["AccessKeyId"], keys["SecretAccessKey"]), keys["SessionToken"])
    assert keep_alive(session, [own]) == [[(own, LONG)]]

    renew = open_stream(holder)
    assert renew(own) == LONG
    iam.delete_access_key(UserName=user[0], AccessKeyId=user[1][0])
    assert failure(lambda: renew(own))[0] == failure(lambda: holder.GrantLease(ttl_ms=LONG))[0] == "UNAUTHENTICATED"
    assert [root.RevokeLease(lease=lease).count for lease in (own, roots)] == [0, 0]


def test_released_bodies_need_their_own_actions(server, iam, user, bucket):  # noqa: F811
    store, alice = Store(server.grpc_address, user[1]), Store(server.grpc_address, "alice")
    read, acknowledge = store.ListReleasedBodies, store.AcknowledgeReleasedBodies
    for statements, allowed in [
        ([allow(["s3:List*", "s3:Get*", "s3:Delete*"], bucket, f"{bucket}/*")], None),
        ([allow("s3:ReadReleasedBodies", bucket)], read),
        ([allow("s3:AcknowledgeReleasedBodies", bucket)], acknowledge),
        ([allow("s3:*", bucket), allow("s3:ListBucket", bucket, Effect="Deny")], acknowledge),
    ]:
        iam.put_user_policy(UserName=user[0], PolicyName="p", PolicyDocument=policy(*statements))
        for call in (read, acknowledge, alice.ListReleasedBodies, alice.AcknowledgeReleasedBodies):
            assert call(bucket=bucket) if call is allowed else failure(lambda call=call: call(bucket=bucket)) == DENIED
