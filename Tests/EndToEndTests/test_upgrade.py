"""A cluster is upgraded and downgraded node by node, under load, and nobody notices.

The two builds are one that says of itself that it does not know the rules of the newest version: RUSTFS_TEST_CLUSTER_VERSION.
"""

import time
import types

import pytest

from support.admin import rustfs_admin
from support.backups import create
from support.clients import error_of, make_client
from support.clients import error_of, make_client
from support.cluster import Cluster, wait_until
from support.load import Load

# The rules that this build knows.
NEWEST = 15

BUCKET = "upgraded"
OLDER, NEWER = {"RUSTFS_TEST_CLUSTER_VERSION": "1"}, {}


@pytest.fixture
def cluster(workspace, request):
    instance = Cluster(workspace / request.node.name[:40])
    for node in instance.nodes:
        node.environment = OLDER
    instance.start()
    assert instance.nodes[0].client().request("PUT", f"/{BUCKET}").status == 200
    yield instance
    instance.close()


def restart(node, environment):
    assert node.stop() == 0
    node.environment = environment
    node.start()
    wait_until(node.is_ready, 60, node.log)


def versions(cluster):
    return [(node.status()["version"], node.status()["supported_version"]) for node in cluster.nodes]


def test_a_cluster_is_upgraded_node_by_node_and_can_go_back_until_the_last(cluster):
    first, second, third = cluster.nodes
    assert versions(cluster) == [(1, 1)] * 3
    with Load(cluster.nodes, BUCKET, clients=6, moves=True) as load:
        restart(first, NEWER)
        restart(second, NEWER)
        assert versions(cluster) == [(1, NEWEST), (1, NEWEST), (1, 1)]
        # It is not what was hoped for: back.
        restart(first, OLDER)
        assert versions(cluster) == [(1, 1), (1, NEWEST), (1, 1)]
        restart(first, NEWER)
        time.sleep(1)
        assert {version for version, _ in versions(cluster)} == {1}, "an older build is a member yet"
        # What only the newer rules know is refused by the newer builds, before the older one hears of it.
        path = cluster.directory / "one.snap"
        create(first, path)
        refusal = rustfs_admin("metadata", "snapshot", "restore", "--path", path, "--yes", "--output", "json", node=first)
        assert refusal.code == 1 and refusal.document["code"] == "ClusterVersion" and "version 1" in refusal.document["message"]
        restart(third, NEWER)
        wait_until(lambda: versions(cluster) == [(NEWEST, NEWEST)] * 3, 30, lambda: versions(cluster))
        load.wait_for(400)
    assert load.failures == []
    done = rustfs_admin("metadata", "snapshot", "create", "--with-data", "--path", cluster.directory / "two.snap", node=second)
    assert done.code == 0, done
    done = rustfs_admin("metadata", "snapshot", "restore", "--path", cluster.directory / "two.snap", "--yes", node=second)
    assert done.code == 0, done
    for path, body in load.written.items():
        assert second.client().request("GET", path).body == body
    cluster.wait_until_equal()
    # From now on the older build is refused, and says why.
    assert third.stop() == 0
    third.environment = OLDER
    third.start()
    wait_until(lambda: third.ended() is not None, 30, third.log)
    assert third.kill() not in (0, None)
    assert f"rustfs-metadata: the cluster is at version {NEWEST}, which this build does not support: start a newer build" in third.log()
    third.environment = NEWER
    third.start()
    wait_until(third.is_ready, 60, third.log)
    cluster.wait_until_equal()


def test_an_operator_holds_the_new_rules_back(cluster):
    held = cluster.nodes[1]
    held.configuration_path.write_text(
        held.configuration_path.read_text().replace("  replication:\n", "  replication:\n    cluster_version_max: 1\n", 1))
    for node in cluster.nodes:
        restart(node, NEWER)
    assert [supported for _, supported in versions(cluster)] == [NEWEST, 1, NEWEST]
    time.sleep(2)
    assert {version for version, _ in versions(cluster)} == {1}
    # The node that is held back could not apply this.
    s3 = make_client(types.SimpleNamespace(s3_url=f"http://127.0.0.1:{cluster.nodes[0].s3_port}"))
    s3.put_object(Bucket=BUCKET, Key="old", Body=b"body")
    renaming = {"Bucket": BUCKET, "Key": "new", "RenameSource": "old"}
    assert error_of(lambda: s3.rename_object(**renaming))[:2] == (503, "ServiceUnavailable")
    held.configuration_path.write_text(held.configuration_path.read_text().replace("    cluster_version_max: 1\n", "", 1))
    restart(held, NEWER)
    wait_until(lambda: versions(cluster) == [(NEWEST, NEWEST)] * 3, 30, lambda: versions(cluster))
    s3.rename_object(**renaming)
    cluster.wait_until_equal()


def test_lifecycle_lock_and_encryption_wait_for_the_last_member(own_cluster):
    cluster = own_cluster()
    cluster.nodes[2].environment = {"RUSTFS_TEST_CLUSTER_VERSION": "8"}
    s3, where = make_client(cluster.start().nodes[0]), {"Bucket": BUCKET}
    s3.create_bucket(**where)
    s3.put_bucket_versioning(**where, VersioningConfiguration={"Status": "Enabled"})
    expiry = {"Status": "Enabled", "Filter": {}, "Expiration": {"Days": 1}}
    default = {"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "AES256"}}
    calls = [
        lambda: s3.put_bucket_lifecycle_configuration(**where, LifecycleConfiguration={"Rules": [expiry]}),
        lambda: s3.put_bucket_encryption(**where, ServerSideEncryptionConfiguration={"Rules": [default]}),
        lambda: s3.put_object_lock_configuration(**where, ObjectLockConfiguration={"ObjectLockEnabled": "Enabled"}),
        lambda: s3.create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True),
        lambda: s3.put_object(**where, Key="k", ObjectLockLegalHoldStatus="ON"),
        lambda: s3.put_object(**where, Key="k", ServerSideEncryption="AES256"),
        lambda: s3.create_multipart_upload(**where, Key="k", ServerSideEncryption="AES256"),
    ]
    assert [error_of(call)[:2] for call in calls] == [(503, "ServiceUnavailable")] * len(calls)
    assert [each["Name"] for each in s3.list_buckets()["Buckets"]] == [BUCKET]

    # The older release accepts all of these.
    s3.delete_bucket_lifecycle(**where)
    s3.delete_bucket_encryption(**where)
    for bypass in (False, True):
        version = s3.put_object(**where, Key="k", ObjectLockLegalHoldStatus="OFF")["VersionId"]
        s3.delete_object(**where, Key="k", VersionId=version, BypassGovernanceRetention=bypass)
    assert "Versions" not in s3.list_object_versions(**where)

    restart(cluster.nodes[2], NEWER)
    wait_until(lambda: versions(cluster) == [(NEWEST, NEWEST)] * 3, 60, lambda: versions(cluster))
    for call in calls:
        call()
    cluster.wait_until_equal()


def test_quotas_and_places_change_before_the_cluster_knows_amendments(workspace):
    cluster = Cluster(workspace / "no-amendments")
    cluster.nodes[2].environment = {"RUSTFS_TEST_CLUSTER_VERSION": "13"}
    try:
        cluster.start()
        node = cluster.nodes[0]
        wait_until(lambda: node.status()["version"] == 13, 60, node.log)
        make_client(node).create_bucket(Bucket=BUCKET)
        for limit in ("--bytes", "--objects"):
            run = rustfs_admin("quota", "set", "--bucket", BUCKET, limit, "5", "--output", "json", node=node)
            assert run.code == 0, run
        assert (run.document["max_bytes"], run.document["max_objects"]) == (5, 5)
        run = rustfs_admin("bucket", "place", "--bucket", BUCKET, "--in", "local", "--output", "json", node=node)
        assert run.code == 0 and run.document["place"] == "local", run
    finally:
        cluster.close()
