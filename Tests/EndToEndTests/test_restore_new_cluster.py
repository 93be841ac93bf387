"""After a total loss, a newly installed cluster or single node takes the backup while it runs."""

import contextlib
import http.client
import json
import os
import shutil
import threading

import pytest
from releases.__main__ import write_access, write_objects
from releases.contents import changes, describe
from support import backups
from support.admin import ask, rustfs_admin
from support.bodies import bodies, get, put, wait_for_same_bodies
from support.clients import error_of, make_client
from support.cluster import wait_until
from support.disk import SickDisks
from support.outside import place, stores_section
from support.rpc import Store
from test_sites import promote_when_possible, succeeds

SIZE = 200_000
INDEX = "x-rustfs-applied-index"
SETTINGS = """
notifications: {webhooks: [{name: archive, url: 'http://127.0.0.1:19516/'}]}
bootstrap:
  policies: [{name: all, document: {Version: "2012-10-17", Statement: [{Effect: Allow, Action: "s3:*", Resource: "*"}]}}]
  users: [{name: gallery, policies: [all], access_key: gallery, secret_key: the-secret-of-the-gallery}]
  buckets: [{name: photos, versioning: true}]
"""


def make(own_cluster, count, **options):
    """With a count of 0, a single node."""
    cluster = own_cluster(count or 1, **options)
    if not count:
        cluster.write_configuration(cluster.nodes[0], engine="local")
    return cluster


def wait_for_bootstrap(node):
    def works():
        try:
            return make_client(node, ("gallery", "the-secret-of-the-gallery")).get_bucket_versioning(Bucket="photos").get("Status")
        except make_client(node).exceptions.ClientError:
            return False

    wait_until(works, 60, node.log)


def reinstall(cluster):
    for node in cluster.nodes:
        node.kill()
        shutil.rmtree(node.data)
    return cluster.start()


def restore(node, path, *options):
    done = rustfs_admin("metadata", "snapshot", "restore", "--path", path, "--yes", "--output", "json", *options, node=node)
    assert done.code == 0, done
    return done.document


def write_versions(node, count, bucket="photos"):
    """Returns the ids, the newest first."""
    s3 = make_client(node)
    return [s3.put_object(Bucket=bucket, Key="key", Body=os.urandom(8))["VersionId"] for _ in range(count)][::-1]


def versions(node, bucket="photos"):
    return [each["VersionId"] for each in make_client(node).list_object_versions(Bucket=bucket, Prefix="key")["Versions"]]


def back_up_with_long_log(node, path):
    s3 = make_client(node)
    s3.create_bucket(Bucket="photos")
    s3.put_bucket_versioning(Bucket="photos", VersioningConfiguration={"Status": "Enabled"})
    saved = write_versions(node, 100)
    succeeds(rustfs_admin("metadata", "snapshot", "create", "--path", path, node=node))
    return saved


@pytest.mark.long_but_first
@pytest.mark.parametrize("count", [3, 0], ids=["cluster", "single"])
def test_everything_returns_and_new_ids_follow_the_lost_ones(own_cluster, outside, count):
    cluster = make(own_cluster, count, extra=SETTINGS + stores_section(outside.settings()))
    if not count:
        # A single node would otherwise need keys of its own, under which the backup carries its master key.
        key = cluster.directory / "master.key"
        key.touch(0o600)
        key.write_text(os.urandom(32).hex())
        cluster.extra += f"encryption: {{master_key_file: '{key}'}}\n"
        cluster.write_configuration(cluster.nodes[0], engine="local")
    first, last = cluster.start().nodes[0], cluster.nodes[-1]
    path = cluster.directory / "night.snap"
    wait_for_bootstrap(first)
    write_objects(first)
    place(first, "photos", "far")
    assert put(first, "/photos/outside", os.urandom(SIZE)).status == 200
    user = write_access(first)
    make_client(first).put_object(Bucket="plain", Key="sealed", Body=os.urandom(SIZE), ServerSideEncryption="AES256")
    saved = write_versions(first, 60)
    succeeds(rustfs_admin("metadata", "snapshot", "create", "--path", path, node=first))
    before, lost = describe(first, user), write_versions(first, 5)
    last_write = put(first, "/plain/lost", b"lost")

    wait_for_bootstrap(reinstall(cluster).nodes[0])
    # The new cluster has begun to use the store too.
    place(first, "photos", "far")
    assert put(first, "/photos/discarded", os.urandom(SIZE)).status == 200
    assert first.status()["applied_index"] < backups.inspect(path)["index"]
    assert "revoked" not in restore(last, path)
    assert describe(first, user) == before
    wait_for_bootstrap(last)

    position = changes(first)["position"]
    added = write_versions(last, 3)
    assert versions(first) == added + saved and not set(added) & set(lost)
    assert [change["version_id"] for change in changes(first, position)["changes"]] == added[::-1]
    assert put(first, "/photos/new", content := os.urandom(SIZE)).status == 200
    if count:
        written = put(first, "/plain/new", b"new").headers[INDEX]
        assert int(written) > int(last_write.headers[INDEX])
        for index in written, last_write.headers[INDEX]:
            headers = {"x-rustfs-read-consistency": "eventual", "x-rustfs-min-index": index}
            assert last.client().request("GET", "/plain/small", headers=headers).status == 200
    for node in cluster.nodes:
        node.kill()
    cluster.start()
    assert write_versions(first, 1) + added + saved == versions(last) and get(last, "/photos/new").body == content
    succeeds(rustfs_admin("metadata", "verify", "--deep", node=first))
    succeeds(rustfs_admin("store", "scrub", "far", node=first))


@pytest.mark.long
def test_a_promoted_cluster_is_restored_and_promoted_again(own_sites):
    def promoted(cluster):
        old, new = cluster.nodes
        cluster.wait_until_equal()
        old.kill()
        promote_when_possible(new, "2")
        return new

    secret = {"secret": f'"{os.urandom(32).hex()}"'}
    lost = own_sites({"east": 1}, standby={"west": 1}, security=secret).start()
    node, path = promoted(lost), lost.directory / "promoted.snap"
    saved = back_up_with_long_log(node, path)
    revision = Store(node.grpc_address).PutObject(object={"bucket": "photos", "key": "lost"}, data=b"lost").revision
    node.kill()

    cluster = own_sites({"east": 1}, standby={"west": 1}, security=secret).start()
    restore(cluster.nodes[0], path)
    assert Store(cluster.nodes[0].grpc_address).PutObject(object={"bucket": "photos", "key": "new"}, data=b"new").revision > revision
    saved = write_versions(cluster.nodes[0], 2) + saved
    node = promoted(cluster)
    assert write_versions(node, 2) + saved == versions(node)
    restore(node, path)
    assert write_versions(node, 1) + saved[2:] == versions(node)


@pytest.mark.long
def test_members_that_missed_the_restore_and_a_new_leader_go_on_from_it(own_cluster):
    cluster = own_cluster(3, raft={"max_log_entries": 100}).start()
    saved = back_up_with_long_log(cluster.nodes[0], path := cluster.directory / "night.snap")
    leader = reinstall(cluster).wait_for_leader()
    absent, other = (node for node in cluster.nodes if node is not leader)
    absent.kill()
    restore(other, path)
    assert put(other, "/photos/large", content := os.urandom(SIZE)).status == 200
    leader.kill()
    absent.start()
    cluster.wait_until_ready(nodes=[absent, other])
    saved = write_versions(absent, 120) + saved
    leader.start()
    newcomer = cluster.newcomer(4).start()
    succeeds(rustfs_admin("metadata", "add-node", "--id", 4, "--address", f"127.0.0.1:{newcomer.peer_port}", node=other))
    cluster.wait_until_equal()
    wait_for_same_bodies(cluster.nodes, 1)
    assert write_versions(newcomer, 1) + saved == versions(leader) and get(newcomer, "/photos/large").body == content


def test_a_longer_log_needs_the_newest_cluster_version(own_cluster):
    cluster = own_cluster(1)
    node, path = cluster.nodes[0], cluster.directory / "night.snap"
    node.environment = {"RUSTFS_TEST_CLUSTER_VERSION": "14"}
    saved = back_up_with_long_log(cluster.start().nodes[0], path)
    done = rustfs_admin("metadata", "snapshot", "restore", "--path", path, "--yes", node=reinstall(cluster).nodes[0])
    assert done.code == 1 and "this restore requires version 15" in done.err
    node.stop()
    node.environment = {}
    restore(cluster.start().nodes[0], path)
    assert versions(node) == saved


def test_a_single_node_keeps_revocations_locks_and_later_writes_and_frees_the_rest(own_cluster):
    cluster = make(own_cluster, 0).start()
    node, path = cluster.nodes[0], cluster.directory / "night.snap"
    s3, iam = make_client(node), make_client(node, service="iam")
    iam.create_user(UserName="dave")
    key = iam.create_access_key(UserName="dave")["AccessKey"]
    s3.create_bucket(Bucket="files")
    contents = {f"/files/{name}": os.urandom(SIZE) for name in ("kept", "deleted")}
    assert all(put(node, name, content).status == 200 for name, content in contents.items())
    succeeds(rustfs_admin("metadata", "snapshot", "create", "--path", path, node=node))
    iam.delete_access_key(UserName="dave", AccessKeyId=key["AccessKeyId"])
    s3.delete_object(Bucket="files", Key="deleted")
    assert put(node, "/files/newer", os.urandom(SIZE)).status == 200

    s3.create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True)
    s3.put_object(Bucket="locked", Key="held", Body=b"held", ObjectLockLegalHoldStatus="ON")
    done = rustfs_admin("metadata", "snapshot", "restore", "--path", path, "--yes", "--output", "json", node=node)
    assert done.document["code"] == "ObjectLocked" and get(node, "/files/newer").status == 200
    s3.put_object_legal_hold(Bucket="locked", Key="held", LegalHold={"Status": "OFF"})

    stop, statuses = threading.Event(), []

    def write():
        while not stop.is_set():
            statuses.append(put(node, f"/files/during/{len(statuses):06}", b"during").status)

    writer = threading.Thread(target=write)
    writer.start()
    try:
        assert [item["name"] for item in restore(node, path)["revoked"]] == [key["AccessKeyId"]]
        count = len(statuses)
        wait_until(lambda: len(statuses) > count + 2, 30, "writes go on")
    finally:
        stop.set()
        writer.join()
    kept = [int(each["Key"][-6:]) for each in s3.list_objects_v2(Bucket="files", Prefix="during/")["Contents"]]
    assert set(statuses) == {200} and kept[0] <= count + 1 and kept == list(range(kept[0], len(statuses)))
    assert {name: get(node, name).body for name in contents} == contents and get(node, "/files/newer").status == 404
    assert error_of(make_client(node, (key["AccessKeyId"], key["SecretAccessKey"])).list_buckets)[0] == 403
    wait_until(lambda: len(bodies(node)) == 2, 30, "the newer body is deleted")


def back_up_public_bucket(node, path):
    s3 = make_client(node)
    s3.create_bucket(Bucket="files")
    s3.put_object(Bucket="files", Key="key", Body=b"secret")
    statement = {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::files/*"}
    s3.put_bucket_policy(Bucket="files", Policy=json.dumps({"Version": "2012-10-17", "Statement": [statement]}))
    backups.create(node, path)


def anonymous_status(node):
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", node.s3_port)) as connection:
        connection.request("GET", "/files/key")
        return connection.getresponse().status


def assert_a_recreated_bucket_stays_private(node, path):
    s3 = make_client(node)
    s3.delete_object(Bucket="files", Key="key")
    s3.delete_bucket(Bucket="files")
    s3.create_bucket(Bucket="files")
    revoked = restore(node, path).get("revoked", [])
    assert (anonymous_status(node), [item["name"] for item in revoked]) == (403, ["files"])
    assert get(node, "/files/key").body == b"secret"


@pytest.mark.long
def test_a_grown_cluster_knows_the_backups_of_its_single_node(own_cluster):
    cluster = make(own_cluster, 0).start()
    node, path = cluster.nodes[0], cluster.directory / "night.snap"
    back_up_public_bucket(node, path)
    backups.create(node, cluster.directory / "later.snap")
    node.stop()
    cluster.write_configuration(node)
    assert_a_recreated_bucket_stays_private(cluster.start().nodes[0], path)


@pytest.mark.long
def test_a_promoted_cluster_knows_its_earlier_backups(own_sites):
    cluster = own_sites({"east": 1}, standby={"west": 1}).start()
    (old, new), path = cluster.nodes, cluster.directory / "night.snap"
    back_up_public_bucket(old, path)
    backups.create(old, cluster.directory / "later.snap")
    cluster.wait_until_equal()
    old.kill()
    promote_when_possible(new, "2")
    assert_a_recreated_bucket_stays_private(new, path)


def test_a_single_node_knows_its_own_backup_without_a_common_bucket_or_user(own_cluster):
    cluster = make(own_cluster, 0).start()
    node, path = cluster.nodes[0], cluster.directory / "night.snap"
    back_up_public_bucket(node, path)
    backups.create(node, cluster.directory / "later.snap")
    assert_a_recreated_bucket_stays_private(node, path)
    # Now with the history that the restore began.
    assert_a_recreated_bucket_stays_private(node, path)

    make_client(reinstall(cluster).nodes[0]).create_bucket(Bucket="files")
    for _ in range(20):
        put(node, "/files/other", b"makes the log longer than the backup's")
    assert "revoked" not in restore(node, path) and anonymous_status(node) == 200


@pytest.mark.long
def test_a_restored_single_node_takes_a_strangers_objects_but_not_its_rights(own_cluster):
    cluster = make(own_cluster, 0)
    node, key = cluster.nodes[0], cluster.directory / "master.key"
    key.touch(0o600)
    key.write_text(os.urandom(32).hex())
    cluster.extra += f"encryption: {{master_key_file: '{key}'}}\n"
    cluster.write_configuration(node, engine="local")
    cluster.start()
    for name in "one", "two":
        s3, iam = make_client(node), make_client(node, service="iam")
        iam.create_user(UserName=name)
        iam.create_access_key(UserName=name)
        s3.create_bucket(Bucket=name)
        s3.put_object(Bucket=name, Key="sealed", Body=b"sealed", ServerSideEncryption="AES256")
        backups.create(node, cluster.directory / f"{name}.snap")
        reinstall(cluster)
    assert "revoked" not in restore(node, cluster.directory / "one.snap")
    assert "two" in [item["name"] for item in restore(node, cluster.directory / "two.snap")["revoked"]]
    assert get(node, "/two/sealed").body == b"sealed"


@pytest.mark.parametrize("is_offline", [False, True])
def test_a_restored_cluster_knows_the_earlier_backups_of_its_original(own_cluster, is_offline):
    cluster = make(own_cluster, 1).start()
    node, path = cluster.nodes[0], cluster.directory / "night.snap"
    back_up_public_bucket(node, path)
    for name in "later.snap", "last.snap":
        backups.create(node, cluster.directory / name)
    if is_offline:
        node.kill()
        shutil.rmtree(node.data)
        assert backups.restore(cluster.directory / "last.snap", node.data, "--config", node.configuration_path).returncode == 0
        cluster.start()
    else:
        assert "revoked" not in restore(reinstall(cluster).nodes[0], cluster.directory / "last.snap")
    assert anonymous_status(node) == 200
    assert_a_recreated_bucket_stays_private(node, path)


@pytest.mark.long
def test_a_single_node_knows_its_own_backup_from_before_its_first_bucket(own_cluster):
    cluster = make(own_cluster, 0).start()
    node, path = cluster.nodes[0], cluster.directory / "night.snap"
    iam = make_client(node, service="iam")
    iam.create_user(UserName="dave")
    backups.create(node, path)
    backups.create(node, cluster.directory / "later.snap")
    iam.delete_user(UserName="dave")
    assert [item["name"] for item in restore(node, path).get("revoked", [])] == ["dave"]
    assert "revoked" not in restore(reinstall(cluster).nodes[0], path)
    assert make_client(node, service="iam").get_user(UserName="dave")


@pytest.mark.long
@pytest.mark.parametrize("count", [1, 0], ids=["cluster", "single"])
def test_a_second_attempt_succeeds_after_a_crash(own_cluster, count):
    cluster = make(own_cluster, count)
    disks, node, path = SickDisks(cluster), cluster.nodes[0], cluster.directory / "night.snap"
    make_client(cluster.start().nodes[0]).create_bucket(Bucket="files")
    contents = {f"/files/{number}": os.urandom(SIZE) for number in range(80)}
    assert all(put(node, name, content).status == 200 for name, content in contents.items())
    backups.create(node, path)
    reinstall(cluster)
    disks.slow_down(node, 20)
    assert ask(node, "POST", "/metadata/restores", {"path": str(path)})[0] == 200
    # So many bodies that nothing names are held back at the next start.
    wait_until(lambda: len(bodies(node)) > 45, 60, "bodies are written")
    node.kill()
    disks.slow_down(node, 0)
    assert cluster.start().nodes[0].client().request("HEAD", "/files").status == 404
    held = node.data / "metadata/mx/HELD"
    if count == 0:
        wait_until(held.exists, 60, "bodies are held back")
    restore(node, path)
    assert {name: get(node, name).body for name in contents} == contents
    wait_until(lambda: not held.exists(), 60, "no body is held back")
