"""Bodies move between the nodes and outside stores, by `bucket place --move` and by lifecycle transitions."""

import concurrent.futures
import contextlib
import datetime
import io
import os
import threading

import pytest
from boto3.s3.transfer import TransferConfig
from botocore.exceptions import ClientError
from support import bodies
from support.admin import ask, rustfs_admin
from support.clients import make_client
from support.cluster import Cluster, wait_until
from support.outside import SEGMENT_BYTES, place, stores_section

SIZE = bodies.INLINE_BYTES + 1


@pytest.fixture(scope="module")
def stores(make_outside):
    return make_outside("far"), make_outside("cold")


@pytest.fixture(scope="module")
def cluster(workspace, stores):
    far, cold = stores
    extra = stores_section(far.settings(storage_class="STANDARD_IA", keep_days=999), cold.settings(storage_class="GLACIER", keep_days=999))
    made = Cluster(workspace / "moves", extra=extra + "lifecycle: {day_seconds: 1}\n", storage={"cache_bytes": 0})
    with contextlib.closing(made):
        yield made.start()


def fill(node, bucket, sizes):
    make_client(node).create_bucket(Bucket=bucket)
    objects = {f"/{bucket}/{number}": os.urandom(size) for number, size in enumerate(sizes)}
    for path, body in objects.items():
        assert bodies.put(node, path, body).status == 200
    return objects


def wrong(node, objects):
    return [path for path, body in objects.items() if bodies.get(node, path).body != body]


@contextlib.contextmanager
def reading(node, objects):
    done = threading.Event()

    def read():
        while not done.wait(0.05):
            assert wrong(node, objects) == []

    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        reader = pool.submit(read)
        try:
            yield
        finally:
            done.set()
        reader.result()


def start_move(node, bucket, where):
    run = rustfs_admin("bucket", "place", "--bucket", bucket, "--in", where, "--move", "--no-wait", node=node)
    assert run.code == 0, run


def moves(node, bucket):
    return ask(node, "GET", f"/buckets/{bucket}/place")[1]["moves"]


def wait_for_moves(node, bucket):
    wait_until(lambda: (now := moves(node, bucket))["pending"] == 0 and not now["buckets"], 60, lambda: moves(node, bucket))


def remove(cluster, objects):
    for path in objects:
        assert cluster.nodes[0].client().request("DELETE", path).status == 204
    bodies.wait_for_no_bodies(cluster.nodes)


def test_objects_stay_readable_while_they_move_out_on_and_back(cluster, stores):
    far, cold = stores
    leader = cluster.wait_for_leader()
    follower, absent = (node for node in cluster.nodes if node is not leader)
    objects = fill(follower, "round", [SIZE, SEGMENT_BYTES + 1])
    part, upload = os.urandom(SIZE), bodies.new_upload(follower, "/round/parts")
    tag = bodies.put_part(follower, "/round/parts", upload, 1, part)
    with reading(follower, objects):
        place(follower, "round", "far", move=True)
        bodies.wait_for_no_bodies(cluster.nodes)
        place(follower, "round", "cold", move=True)
        absent.kill()
        with far.proxy.fault("down", part="/bodies/"):
            place(follower, "round", "local", move=True)
    assert bodies.complete_upload(follower, "/round/parts", upload, {1: tag}).status == 200
    objects["/round/parts"] = part
    leader.kill()
    follower.kill()
    with far.proxy.fault("down", part="/bodies/"), cold.proxy.fault("down", part="/bodies/"):
        cluster.start()
        bodies.wait_for_same_bodies(cluster.nodes, 3)
        assert wrong(absent, objects) == []
    remove(cluster, objects)


@pytest.mark.long
def test_a_new_leader_finishes_a_move_and_leftover_files_go_by_themselves(cluster, stores):
    leader = cluster.wait_for_leader()
    follower = next(node for node in cluster.nodes if node is not leader)
    # More than a node would delete as orphans.
    objects = fill(leader, "resumed", [SIZE] * 40)
    files = {path: path.read_bytes() for path in bodies.wait_for_same_bodies([leader], 40)[0].values()}
    with stores[0].proxy.fault("slow", "PUT", "/bodies/", after=10) as fault:
        start_move(follower, "resumed", "far")
        fault.wait()
        leader.kill()
    cluster.wait_for_leader()
    wait_for_moves(follower, "resumed")
    leader.start()
    bodies.wait_for_no_bodies(cluster.nodes)
    # As after a power cut that undoes the deletions.
    leader.stop()
    for path, content in files.items():
        path.write_bytes(content)
    leader.start()
    bodies.wait_for_no_bodies(cluster.nodes)
    cluster.wait_until_ready()
    assert wrong(leader, objects) == []


@pytest.mark.long
def test_a_stalled_store_and_a_damaged_body_hold_up_no_other_move(cluster, stores):
    far, cold = stores
    leader = cluster.wait_for_leader()
    fill(leader, "stalled", [SIZE] * 5)
    objects, earlier = fill(leader, "damaged", [SIZE] * 3), cold.segments()
    with far.proxy.fault("slow", "PUT", "/bodies/") as fault:
        start_move(leader, "stalled", "far")
        fault.wait()
        start_move(leader, "damaged", "cold")
        bodies.wait_for_same_bodies(cluster.nodes, 5)
    wait_for_moves(leader, "stalled")
    segment = min(cold.segments().keys() - earlier.keys())
    cold.flip(segment)
    start_move(leader, "damaged", "local")
    assert segment in wait_until(lambda: moves(cluster.wait_for_leader(), "damaged").get("problem"), 60, "a problem")
    assert moves(leader, "damaged")["pending"] == 1
    cold.flip(segment)
    wait_for_moves(leader, "damaged")
    assert wrong(leader, objects) == []
    remove(cluster, objects)


@pytest.mark.long
def test_a_store_that_refuses_reads_gets_no_further_uploads(cluster, stores):
    proxy, leader = stores[0].proxy, cluster.wait_for_leader()
    fill(leader, "unread", [SIZE])
    before = proxy.count("PUT", "/bodies/")
    with proxy.fault("denied", "GET", "/bodies/") as fault:
        start_move(leader, "unread", "far")
        wait_until(lambda: moves(cluster.wait_for_leader(), "unread").get("problem"), 60, "a problem")
        fault.wait(fault.hits + 1)
        assert proxy.count("PUT", "/bodies/") == before + 1
    wait_for_moves(leader, "unread")
    bodies.wait_for_no_bodies(cluster.nodes)


def test_transitions_move_versions_to_the_stores_of_their_classes(cluster, stores):
    node = cluster.nodes[0]
    s3, before = make_client(node), [store.copies() for store in stores]
    s3.create_bucket(Bucket="tiers", ObjectLockEnabledForBucket=True)
    versions = {
        s3.put_object(Bucket="tiers", Key="k", Body=body, ObjectLockLegalHoldStatus="ON")["VersionId"]: body
        for body in (os.urandom(SIZE), os.urandom(SIZE))}
    old = {"NoncurrentDays": 0, "StorageClass": "ONEZONE_IA"}
    rules = [
        {"ID": "now", "Status": "Enabled", "Filter": {}, "Transitions": [{"Days": 0, "StorageClass": "STANDARD_IA"}],
         "NoncurrentVersionTransitions": [old]},
        {"ID": "off", "Status": "Disabled", "Filter": {},
         "Transitions": [{"Date": datetime.datetime(2020, 1, 1, tzinfo=datetime.UTC), "StorageClass": "GLACIER"}],
         "NoncurrentVersionTransitions": [{"NoncurrentDays": 2, "NewerNoncurrentVersions": 3, "StorageClass": "GLACIER"}]}]
    with pytest.raises(ClientError, match=r"InvalidStorageClass.*ONEZONE_IA"):
        s3.put_bucket_lifecycle_configuration(Bucket="tiers", LifecycleConfiguration={"Rules": rules})
    old["StorageClass"] = "GLACIER"
    s3.put_bucket_lifecycle_configuration(Bucket="tiers", LifecycleConfiguration={"Rules": rules})
    assert s3.get_bucket_lifecycle_configuration(Bucket="tiers")["Rules"] == rules
    bodies.wait_for_no_bodies(cluster.nodes)
    assert all(store.copies() - earlier for store, earlier in zip(stores, before, strict=True))
    for (version, body), storage_class in zip(versions.items(), ["GLACIER", "STANDARD_IA"], strict=True):
        reply = s3.get_object(Bucket="tiers", Key="k", VersionId=version)
        assert reply["StorageClass"] == storage_class
        assert reply["Body"].read() == body
    preview = rustfs_admin("lifecycle", "preview", "tiers", "--rule", "off", node=node).out
    assert "move to GLACIER" in preview
    assert "would move 1 version " in preview


@pytest.mark.long
@pytest.mark.parametrize("part_count", [0, 2, 17])
def test_objects_that_share_bodies_move_alone(cluster, part_count):
    node = cluster.nodes[0]
    s3 = make_client(node)
    first, second, third = (f"shared-{part_count}-{number}" for number in range(3))
    for name in (first, second, third):
        s3.create_bucket(Bucket=name)
    earlier = set(bodies.bodies(node))

    def own():
        return set(bodies.bodies(node)) - earlier

    body = os.urandom(max(0, part_count - 1) * (5 << 20) + SIZE)
    s3.upload_fileobj(io.BytesIO(body), first, "k", Config=TransferConfig(multipart_threshold=5 << 20, multipart_chunksize=5 << 20))
    wait_until(lambda: len(own()) == max(1, part_count), 30, own)
    files = own()

    def check(*names):
        for name in names:
            assert s3.get_object(Bucket=name, Key="k")["Body"].read() == body

    def stamp(name):
        head = s3.head_object(Bucket=name, Key="k")
        return head["ETag"], head["LastModified"]

    s3.copy_object(Bucket=second, Key="k", CopySource=f"{first}/k")
    before = stamp(second)
    check(second)
    start_move(node, second, "far")
    wait_for_moves(node, second)
    assert own() == files and stamp(second) == before
    s3.delete_object(Bucket=first, Key="k")
    wait_until(lambda: not own(), 30, own)
    check(second)

    # And back to the nodes, from a body that two objects share in the store.
    start_move(node, third, "far")
    s3.copy_object(Bucket=third, Key="k", CopySource=f"{second}/k")
    start_move(node, third, "local")
    wait_for_moves(node, third)
    check(second, third)
    s3.delete_object(Bucket=third, Key="k")
    wait_until(lambda: not own(), 30, own)
    check(second)
