"""One wrong clock: it dates nothing in a cluster, and leaves no harm behind on a single node."""

import datetime
import re
import time
import types

import boto3
import pytest
from support.admin import ask, rustfs_admin
from support.clients import REGION, make_client, raw
from support.clock import Clock, build_library
from support.cluster import wait_until

DAY = 86_400


@pytest.fixture(scope="module")
def library(workspace):
    return build_library(workspace)


def with_clocks(cluster, library):
    clocks = {node: Clock(library, node.directory / "clock") for node in cluster.nodes}
    for node, clock in clocks.items():
        node.environment = clock.environment
    return clocks


def put(node, key, client_error=0):
    """Puts an object as a client whose clock is so many seconds ahead."""
    when = datetime.datetime.now(datetime.UTC) + datetime.timedelta(seconds=client_error)
    reply = raw(types.SimpleNamespace(address=("127.0.0.1", node.s3_port)), "PUT", f"/files/{key}", when=when)
    assert reply.status == 200, reply


def assert_dated_now(node, key, client_error=0):
    before = time.time()
    put(node, key, client_error)
    after = time.time()
    assert before - 2 <= make_client(node).head_object(Bucket="files", Key=key)["LastModified"].timestamp() <= after + 2


def make_bucket(node):
    s3 = make_client(node)
    s3.create_bucket(Bucket="files")
    s3.put_bucket_versioning(Bucket="files", VersioningConfiguration={"Status": "Enabled"})


def present():
    """A moment after all that was written so far, and before all that will be."""
    time.sleep(0.01)
    moment = datetime.datetime.now(datetime.UTC).isoformat(timespec="milliseconds").replace("+00:00", "Z")
    time.sleep(0.01)
    return moment


def rewind_plan(node, moment):
    run = rustfs_admin("bucket", "rewind", "--bucket", "files", "--to", moment, "--output", "json", node=node)
    assert run.code == 0, run
    return {entry["key"]: entry["outcome"] for entry in run.document["keys"]}


def wait_for_offset(node, seconds):
    def is_shown():
        found = re.search(r"^rustfs_metadata_clock_offset_seconds (\S+)", node.admin("/metrics")[1], re.MULTILINE)
        return found and abs(float(found[1]) - seconds) < 5

    wait_until(is_shown, 60, f"node {node.number} finds its clock {seconds} s ahead")


def test_a_single_node_recovers_when_its_clock_is_corrected(own_cluster, library):
    cluster = own_cluster(1)
    node = cluster.nodes[0]
    cluster.write_configuration(node, engine="local")
    clock = with_clocks(cluster, library)[node]
    node.start()
    cluster.wait_until_ready()
    make_bucket(node)
    early = present()
    put(node, "before")
    clock.set_error(DAY)
    put(node, "meanwhile", client_error=DAY)
    clock.set_error(0)
    assert rewind_plan(node, present()) == {"meanwhile": "unknown"}

    assert_dated_now(node, "later")
    moment = present()
    node.kill()
    node.start()
    cluster.wait_until_ready()
    assert_dated_now(node, "restarted")
    for key, status in [("meanwhile", 200), ("later", 200), ("restarted", 404)]:
        assert node.client().request("GET", f"/files/{key}", headers={"x-rustfs-as-of": moment}).status == status, key
    assert rewind_plan(node, moment) == {"restarted": "remove"}
    assert rewind_plan(node, early) == dict.fromkeys(["before", "meanwhile", "later", "restarted"], "remove")


def test_a_cluster_that_starts_days_ahead_expires_nothing_and_keeps_no_wrong_time(own_cluster, library):
    cluster = own_cluster(3)
    clocks = with_clocks(cluster, library)
    cluster.start()
    s3 = make_client(cluster.nodes[0])
    s3.create_bucket(Bucket="files")
    s3.put_object(Bucket="files", Key="today")
    rule = {"Status": "Enabled", "Filter": {}, "Expiration": {"Days": 3}}
    s3.put_bucket_lifecycle_configuration(Bucket="files", LifecycleConfiguration={"Rules": [rule]})
    for error in (6 * DAY, 0):
        for node in cluster.nodes:
            node.kill()
            clocks[node].set_error(error)
        for node in cluster.nodes:
            node.start()
        cluster.wait_until_ready()
        for node in cluster.nodes:
            wait_until(lambda node=node: "trusted" in ask(node, "GET", "/lifecycle")[1]["clock"], 60, "the clocks are known")
            clock = ask(node, "GET", "/lifecycle")[1]["clock"]
            assert clock["in_doubt"] == (error > 0), clock
            assert abs(datetime.datetime.fromisoformat(clock["trusted"]).timestamp() - time.time()) < 600
    assert s3.list_objects_v2(Bucket="files")["KeyCount"] == 1
    assert_dated_now(cluster.nodes[0], "later")


@pytest.mark.long
def test_one_wrong_clock_of_three_dates_nothing(own_cluster, library):
    cluster = own_cluster(3)
    clocks = with_clocks(cluster, library)
    cluster.start()
    make_bucket(cluster.nodes[0])
    for node in cluster.nodes:
        wait_for_offset(node, 0)

    # One ahead and one behind: the others may still remember the first error, and two that agree would be a majority.
    leader = cluster.wait_for_leader()
    follower = next(node for node in cluster.nodes if node is not leader)
    for node, error in [(leader, DAY), (follower, -DAY)]:
        clocks[node].set_error(error)
        assert_dated_now(node, "at-once", client_error=error)
        wait_for_offset(node, error)
        for each in cluster.nodes:
            assert_dated_now(each, "later")
        clocks[node].set_error(0)
        wait_for_offset(node, 0)

    wrong = leader
    wrong.kill()
    clocks[wrong].set_error(365 * DAY)
    wrong.start()
    cluster.wait_until_ready()
    put(wrong, "started", client_error=365 * DAY)
    assert abs(make_client(follower).head_object(Bucket="files", Key="started")["LastModified"].timestamp() - time.time()) < 60
    cluster.wait_until_equal()

    # Sessions begin and end by the majority's time.
    wait_for_offset(wrong, 365 * DAY)
    for issuer in (wrong, follower):
        session = make_client(issuer, service="sts").get_session_token(DurationSeconds=900)["Credentials"]
        assert abs(session["Expiration"].timestamp() - time.time() - 900) < 60
        s3 = boto3.client(
            "s3", endpoint_url=wrong.s3_url, region_name=REGION, aws_access_key_id=session["AccessKeyId"],
            aws_secret_access_key=session["SecretAccessKey"], aws_session_token=session["SessionToken"])
        assert s3.list_objects_v2(Bucket="files")["KeyCount"] == 3
