"""Lifecycle rules: their documents and headers, and real expiry on a cluster whose days last a second."""

import datetime
import email.utils
import time

import pytest
from support.admin import ask
from support.bulk import put_many
from support.clients import error_of, make_client, raw
from support.clock import Clock, build_library
from support.cluster import Cluster, wait_until
from support.receiver import Receiver, notify
from test_clocks import DAY, wait_for_offset

PAST = datetime.datetime(2020, 1, 1, tzinfo=datetime.UTC)
TAG = {"Key": "kind", "Value": "scratch"}
ONE_DAY = {"Expiration": {"Days": 1}}
ABORT = {"AbortIncompleteMultipartUpload": {"DaysAfterInitiation": 1}}


def rule(prefix="", **fields):
    return {"ID": prefix or "all", "Status": "Enabled", "Filter": {"Prefix": prefix}, **fields}


def put_rules(s3, bucket, *rules):
    s3.put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration={"Rules": rules})


def keys(s3, bucket):
    return [entry["Key"] for entry in s3.list_objects_v2(Bucket=bucket).get("Contents", [])]


def wait_for_value(read, expected):
    wait_until(lambda: read() == expected or time.sleep(0.1), 60, lambda: f"{expected}, but there is {read()}")


@pytest.mark.parametrize("rules", [
    [
        rule(" a&ü/ ", **ONE_DAY, **ABORT),
        rule("date", Filter={"Tag": TAG}, Expiration={"Date": PAST}, Status="Disabled"),
        rule("markers", Filter={}, Expiration={"ExpiredObjectDeleteMarker": True}),
        rule("and", Filter={"And": {"Prefix": "a", "Tags": [TAG], "ObjectSizeGreaterThan": 0, "ObjectSizeLessThan": 9}}, **ONE_DAY),
        rule("old", NoncurrentVersionExpiration={"NoncurrentDays": 3, "NewerNoncurrentVersions": 100}),
    ],
    [{"ID": "older form", "Status": "Enabled", "Prefix": "logs/", **ONE_DAY}],
    [rule(f"{number}/", **ONE_DAY) for number in range(1000)],
])
def test_rules_come_back_as_they_were_put(s3, bucket, rules):
    put_rules(s3, bucket, *rules)
    assert s3.get_bucket_lifecycle_configuration(Bucket=bucket)["Rules"] == rules
    s3.delete_bucket_lifecycle(Bucket=bucket)
    assert error_of(lambda: s3.get_bucket_lifecycle_configuration(Bucket=bucket))[:2] == (404, "NoSuchLifecycleConfiguration")


def test_invalid_rules_are_refused_and_change_nothing(server, s3, bucket):
    kept = rule("kept", **ONE_DAY)
    put_rules(s3, bucket, kept)
    glacier = [{"Days": 30, "StorageClass": "GLACIER"}]
    for rules, code, cause in [
        ([], "MalformedXML", "one Rule"),
        ([rule(f"{number}", **ONE_DAY) for number in range(1001)], "InvalidRequest", "1000"),
        ([kept, kept], "InvalidArgument", "unique"),
        ([rule()], "InvalidRequest", "one action"),
        ([rule(ID="x" * 256, **ONE_DAY)], "InvalidArgument", "255"),
        ([rule(Status="enabled", **ONE_DAY)], "MalformedXML", "Status"),
        ([rule(Prefix="a", **ONE_DAY)], "MalformedXML", "both"),
        ([rule(Expiration={"Days": 0})], "InvalidArgument", "positive"),
        ([rule(Expiration={"Days": 1, "Date": PAST})], "MalformedXML", "only one"),
        ([rule(Expiration={"Date": PAST.replace(hour=1)})], "InvalidArgument", "midnight"),
        ([rule(Filter={"Prefix": "a", "Tag": TAG}, **ONE_DAY)], "MalformedXML", "And"),
        ([rule(Filter={"And": {"Tags": [TAG, TAG]}}, **ONE_DAY)], "InvalidRequest", "Duplicate"),
        ([rule(Filter={"And": {"ObjectSizeGreaterThan": 5, "ObjectSizeLessThan": 5}}, **ONE_DAY)], "InvalidRequest", "greater"),
        ([rule(Filter={"Tag": TAG}, **ABORT)], "InvalidRequest", "Tags"),
        ([rule(NoncurrentVersionExpiration={"NoncurrentDays": 1, "NewerNoncurrentVersions": 101})], "InvalidArgument", "100"),
        ([rule(Transitions=glacier, **ONE_DAY)], "InvalidArgument", "greater"),
        ([rule(Transitions=glacier)], "InvalidStorageClass", "GLACIER"),
    ]:
        status, found, response = error_of(lambda rules=rules: put_rules(s3, bucket, *rules))
        assert (status, found) == (400, code) and cause in response["Error"]["Message"], response
    # Ignoring the misspelled filter would expire the whole bucket.
    typo = b"<Rule><Status>Enabled</Status><Filter><prefix>a</prefix></Filter><Expiration><Days>1</Days></Expiration></Rule>"
    reply = raw(server, "PUT", f"/{bucket}?lifecycle", body=b"<LifecycleConfiguration>%b</LifecycleConfiguration>" % typo)
    assert reply.code == "MalformedXML" and b"prefix" in reply.body
    assert s3.get_bucket_lifecycle_configuration(Bucket=bucket)["Rules"] == [kept]


@pytest.mark.parametrize("count", [1, 100])
def test_responses_follow_a_change_of_few_or_many_rules(s3, bucket, count):
    others = [rule(f"other-{number}/", **ONE_DAY) for number in range(count)]
    for name, shown in [("a", "a"), ("x" * 255, "x" * 255), ('é"/', "%C3%A9%22/")]:
        put_rules(s3, bucket, *others, rule("logs/", ID=name, **ONE_DAY))
        for call in (s3.put_object, s3.head_object):
            assert call(Bucket=bucket, Key="logs/a")["Expiration"].endswith(f' GMT", rule-id="{shown}"')


def test_responses_name_the_earliest_deadline(s3, bucket):
    put_rules(s3, bucket, rule("l", Expiration={"Days": 9}), rule("logs/", ID="my logs", **ONE_DAY, **ABORT))
    where = {"Bucket": bucket, "Key": "logs/a"}

    def deadline(start):
        return datetime.datetime.fromtimestamp((start.timestamp() // DAY + 2) * DAY, datetime.UTC)

    def check(response):
        head = s3.head_object(**where)
        date = email.utils.format_datetime(deadline(head["LastModified"]), usegmt=True)
        assert response["Expiration"] == head["Expiration"] == f'expiry-date="{date}", rule-id="my%20logs"'

    assert "Expiration" not in s3.put_object(Bucket=bucket, Key="other")
    check(s3.put_object(**where))
    check(s3.get_object(**where))
    check(s3.copy_object(**where, CopySource=f"{bucket}/other"))
    started = s3.create_multipart_upload(**where)
    upload = where | {"UploadId": started["UploadId"]}
    date = deadline(s3.list_multipart_uploads(Bucket=bucket)["Uploads"][0]["Initiated"])
    for response in (started, s3.list_parts(**upload)):
        assert (response["AbortDate"], response["AbortRuleId"]) == (date, "my%20logs")
    part = {"PartNumber": 1, "ETag": s3.upload_part(**upload, PartNumber=1)["ETag"]}
    check(s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": [part]}))


def test_a_renamed_object_keeps_its_date_but_ages_from_the_rename(server, s3, bucket):
    put_rules(s3, bucket, rule("trash/", Expiration={"Days": 7}))
    assert raw(server, "PUT", f"/{bucket}/old", headers={"x-amz-rustfs-last-modified": "2020-01-01T00:00:00Z"}).status == 200
    s3.rename_object(Bucket=bucket, Key="trash/old", RenameSource="old")
    head = s3.head_object(Bucket=bucket, Key="trash/old")
    deadline = email.utils.parsedate_to_datetime(head["Expiration"].split('"')[1])
    assert head["LastModified"] == PAST and deadline.timestamp() > time.time() + 6 * DAY


@pytest.fixture(scope="module")
def cluster(workspace):
    receiver, library = Receiver(), build_library(workspace)
    instance = Cluster(workspace / "lifecycle", extra=receiver.configuration + "lifecycle: {day_seconds: 1}\n")
    instance.receiver = receiver
    for node in instance.nodes:
        node.clock = Clock(library, node.directory / "clock")
        node.environment = node.clock.environment
    try:
        yield instance.start()
    finally:
        instance.close()
        receiver.close()


def test_only_what_matches_expires(cluster):
    s3, where = make_client(cluster.nodes[0]), {"Bucket": "filters"}
    s3.create_bucket(**where)
    for key in ("days/a", "date/a", "disabled/a", "and/untagged"):
        s3.put_object(**where, Key=key, Body=b"12")
    for size in (1, 2, 3):
        s3.put_object(**where, Key=f"and/{size}", Body=bytes(size), Tagging="kind=scratch&more=1")
    for key in ("days/upload", "date/upload"):
        s3.create_multipart_upload(**where, Key=key)
    narrow = {"And": {"Prefix": "and/", "Tags": [TAG], "ObjectSizeGreaterThan": 1, "ObjectSizeLessThan": 3}}
    put_rules(
        s3, "filters", rule("days/", **ONE_DAY, **ABORT), rule("date/", Expiration={"Date": PAST}), rule(Expiration={"Days": 9999}),
        rule("disabled/", Status="Disabled", **ONE_DAY), rule("and", Filter=narrow, **ONE_DAY))
    wait_for_value(lambda: [each["Key"] for each in s3.list_multipart_uploads(**where).get("Uploads", [])], ["date/upload"])
    wait_for_value(lambda: keys(s3, "filters"), ["and/1", "and/3", "and/untagged", "disabled/a"])


def test_versions_expire_unless_locked_and_webhooks_are_told(cluster):
    s3, where = make_client(cluster.nodes[1]), {"Bucket": "versions"}
    s3.create_bucket(**where, ObjectLockEnabledForBucket=True)
    s3.put_bucket_notification_configuration(**where, NotificationConfiguration=notify("s3:LifecycleExpiration:*", prefix="gone"))
    held = s3.put_object(**where, Key="kept", ObjectLockLegalHoldStatus="ON")["VersionId"]
    versions = [s3.put_object(**where, Key="kept")["VersionId"] for _ in range(4)]
    s3.put_object(**where, Key="gone")
    put_rules(
        s3, "versions", rule("gone", Expiration={"Date": PAST}, NoncurrentVersionExpiration={"NoncurrentDays": 1}),
        rule("kept", NoncurrentVersionExpiration={"NoncurrentDays": 1, "NewerNoncurrentVersions": 1}))
    # The object is hidden, then its version goes, and then the marker.
    cluster.receiver.wait_for([(f"LifecycleExpiration:{name}", "gone") for name in ("DeleteMarkerCreated", "Delete", "Delete")], 60)
    wait_for_value(lambda: [each["VersionId"] for each in s3.list_object_versions(**where)["Versions"]], [*versions[:1:-1], held])
    assert "DeleteMarkers" not in s3.list_object_versions(**where)


def test_a_new_leader_finishes_the_pass_and_repeats_nothing(cluster):
    leader = cluster.wait_for_leader()
    node = next(each for each in cluster.nodes if each is not leader)
    s3, names = make_client(node, retries={"max_attempts": 8}), [f"{number:04}" for number in range(1000)]
    s3.create_bucket(Bucket="many")
    # With versioning, a repeated deletion would show as a second marker.
    s3.put_bucket_versioning(Bucket="many", VersioningConfiguration={"Status": "Enabled"})
    put_many(leader.s3_port, "many", names)
    put_rules(s3, "many", rule(Expiration={"Date": PAST}))
    # The worker slows down while clients write, which keeps the pass going until the kill.
    client, end = leader.client(), time.monotonic() + 60
    while client.request("HEAD", f"/many/{names[0]}").status == 200:
        assert client.request("DELETE", "/many/none", query="versionId=null").status == 204 and time.monotonic() < end
    leader.kill()
    wait_for_value(lambda: s3.list_objects_v2(Bucket="many", MaxKeys=1)["KeyCount"], 0)
    leader.start()
    changes, place = [], "from=oldest"
    while (page := ask(node, "GET", f"/metadata/changes?{place}&wait_ms=0")[1])["changes"]:
        changes += [(each["kind"], each["key"]) for each in page["changes"] if each["bucket"] == "many" and "key" in each]
        place = f"after={page['position']}"
    assert sorted(changes[len(names):]) == [("delete-marker-created", name) for name in names]
    cluster.wait_until_ready()
    cluster.wait_until_equal()


def test_a_leader_a_year_ahead_expires_and_unlocks_nothing(cluster):
    leader = cluster.wait_for_leader()
    s3 = make_client(next(each for each in cluster.nodes if each is not leader))
    now = datetime.datetime.now(datetime.UTC)
    s3.create_bucket(Bucket="clock", ObjectLockEnabledForBucket=True)
    lock = {"ObjectLockMode": "COMPLIANCE", "ObjectLockRetainUntilDate": now + datetime.timedelta(days=1)}
    version = s3.put_object(Bucket="clock", Key="kept", **lock)["VersionId"]
    put_rules(s3, "clock", rule("kept", Expiration={"Days": 3600}), rule("witness", Expiration={"Date": PAST}))
    leader.clock.set_error(365 * DAY)
    try:
        leader.address = ("127.0.0.1", leader.s3_port)
        reply = raw(leader, "DELETE", f"/clock/kept?versionId={version}", when=now + datetime.timedelta(days=365))
        assert reply.status == 403 and b"object lock" in reply.body, reply
        wait_for_offset(leader, 365 * DAY)
        # Once this is gone, a pass has run under the wrong clock.
        s3.put_object(Bucket="clock", Key="witness")
        wait_for_value(lambda: keys(s3, "clock"), ["kept"])
    finally:
        leader.clock.set_error(0)
