"""What operators see of buckets and their lifecycle rules, and how they stop the rules."""

import collections
import datetime
import json

import pytest
from support.admin import ask, rustfs_admin
from support.clients import make_client
from support.clock import Clock, build_library
from support.light import LightClient
from support.server import Server, wait_for, write_configuration

PAST = {"Date": "2020-01-01T00:00:00+00:00"}


def started(server):
    server.start()
    server.admin_port = int(server.admin_url.rsplit(":", 1)[1])
    return server


@pytest.fixture(scope="module")
def node(workspace):
    instance = started(Server(workspace / "previews", configuration=write_configuration(workspace / "previews.yaml")))
    make_client(instance).create_bucket(Bucket="plain")
    yield instance
    instance.kill()


def admin(node, *arguments):
    """The output, with single spaces."""
    run = rustfs_admin(*arguments, node=node)
    assert run.code == 0, run
    return " ".join(run.out.split())


def rule(name, prefix="", **fields):
    return {"ID": name, "Status": "Enabled", "Filter": {"Prefix": prefix}, **fields}


def set_rules(s3, bucket, *rules):
    s3.put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration={"Rules": list(rules)})


def progress(node, bucket):
    return next(each for each in ask(node, "GET", "/lifecycle")[1]["buckets"] if each["bucket"] == bucket)


def test_a_preview_during_a_pause_shows_what_the_pass_then_deletes(node):
    s3 = make_client(node)
    s3.create_bucket(Bucket="logs")
    for key in ("old/a", "old/b", "old/c", "keep"):
        s3.put_object(Bucket="logs", Key=key, Body=b"x" * 10)
    admin(node, "lifecycle", "pause")
    set_rules(s3, "logs", rule("old", "old/", Expiration=PAST), rule("all", Expiration={"Days": 30}, Status="Disabled"))
    shown = admin(node, "lifecycle", "preview", "logs", "--limit", 2)
    assert "delete 10 B old – old/b … and 1 more" in shown and "3 objects, freeing 30 B" in shown and "1 disabled rule" in shown
    for option, when, expected in (("--in-days", 29, "nothing"), ("--in-days", 31, "4 objects"), ("--at", "2999-01-01 00:00:00 +0100", "4 objects")):
        assert f"would expire {expected}" in admin(node, "lifecycle", "preview", "logs", "--rule", "all", option, when)
    node.kill()
    s3 = make_client(started(node))
    assert "Lifecycle is paused" in admin(node, "lifecycle", "status") and "\nrustfs_metadata_lifecycle_paused 1" in node.admin("/metrics")[1]
    assert progress(node, "logs")["state"] == "due" and s3.list_objects_v2(Bucket="logs")["KeyCount"] == 4
    admin(node, "lifecycle", "resume")
    wait_for(lambda: progress(node, "logs")["state"] == "done")
    assert [each["Key"] for each in s3.list_objects_v2(Bucket="logs")["Contents"]] == ["keep"]
    assert "logs 3 0 0 0 30 B" in admin(node, "lifecycle", "status")
    assert 'lifecycle_expired_total{kind="object"} 3' in node.admin("/metrics")[1]
    wait_for(lambda: "action=resume-lifecycle" in node.log_tail())


def test_a_preview_finds_the_same_wherever_its_pages_end(node):
    s3 = make_client(node)
    s3.create_bucket(Bucket="versions", ObjectLockEnabledForBucket=True)
    s3.put_object(Bucket="versions", Key="a", Body=b"x", ObjectLockLegalHoldStatus="ON")
    for key in "aaacccc":
        s3.put_object(Bucket="versions", Key=key, Body=b"x")
    s3.delete_object(Bucket="versions", Key="b")
    for key in "aad":
        upload = s3.create_multipart_upload(Bucket="versions", Key=key)["UploadId"]
        s3.upload_part(Bucket="versions", Key=key, UploadId=upload, PartNumber=1, Body=b"x" * 100)
    rules = json.dumps({"Rules": [rule(
        "all", Expiration={"Days": 1}, NoncurrentVersionExpiration={"NoncurrentDays": 1, "NewerNoncurrentVersions": 1},
        AbortIncompleteMultipartUpload={"DaysAfterInitiation": 1})]})
    for limit in (1, 2, 4, 5, 9, 100):
        request = {"bucket": "versions", "rules": rules, "in_days": 3, "scan_limit": limit}
        pages = [ask(node, "POST", "/lifecycle/preview", request)[1]]
        while "next" in pages[-1]:
            pages.append(ask(node, "POST", "/lifecycle/preview", {**request, "after": pages[-1]["next"]})[1])
        assert (len(pages) > 1) == (limit < 100)
        assert collections.Counter(item["action"] for page in pages for item in page["items"]) == {
            "add_delete_marker": 2, "delete_version": 3, "remove_delete_marker": 1, "abort_upload": 3}
        sums = [sum({**page, **page["totals"]}[name] for page in pages) for name in ("scanned", "locked", "bytes")]
        assert sums == [12, 1, 303]


def test_rules_are_previewed_from_files_in_json_and_xml(node, tmp_path):
    s3 = make_client(node)
    s3.put_object(Bucket="plain", Key="tagged", Tagging="a=1&b=2")
    s3.put_object(Bucket="plain", Key="other", Tagging="a=1")
    tags = {"And": {"Tags": [{"Key": "a", "Value": "1"}, {"Key": "b", "Value": "2"}]}}
    many = [{"Status": "Enabled", "Filter": tags, "Expiration": PAST}] + [rule(str(n), f"{n}/", Expiration={"Days": 1}) for n in range(999)]
    for text in (
        json.dumps({"TransitionDefaultMinimumObjectSize": "all_storage_classes_128K", "Rules": many}),
        ("<LifecycleConfiguration><Rule><Status>Enabled</Status><Prefix>t</Prefix><Expiration><Days>1</Days></Expiration></Rule>"
         "</LifecycleConfiguration>"),
    ):
        (tmp_path / "rules").write_text(text)
        shown = admin(node, "lifecycle", "preview", "plain", "--file", tmp_path / "rules", "--in-days", 2)
        assert "(rule 1) – tagged" in shown and "expire 1 object," in shown


@pytest.mark.parametrize("fields, message", [
    ({}, "no lifecycle rules"), ({"bucket": "absent"}, "does not exist"), ({"at": "tomorrow"}, "not a valid time"),
    ({"after": "?"}, "'next'"), ({"rules": '{"Rules": [}'}, "not valid JSON"), ({"rules": "<Rule>"}, "well-formed XML"),
    ({"rules": json.dumps({"Rules": [rule("a", Expiration=PAST)]}), "rule": "b"}, "The rules are: a."),
    ({"rules": json.dumps({"Rules": [rule("a", Expiration=PAST, Filter={"prefix": "x"})]})}, "invalid: prefix is not supported in Filter"),
    ({"rules": json.dumps({"Rules": [rule("a", ["x"], Expiration=PAST)]})}, "Prefix has an invalid value"),
])
def test_mistakes_in_a_preview_are_named(node, fields, message):
    status, answer = ask(node, "POST", "/lifecycle/preview", {"bucket": "plain", **fields})
    assert status in (400, 404) and message in answer["message"]


def test_a_bucket_is_shown_with_its_size_and_settings(node):
    s3, bucket = make_client(node, "alice"), {"Bucket": "rich"}
    s3.create_bucket(**bucket, ObjectLockEnabledForBucket=True)
    for _ in range(2):
        s3.put_object(**bucket, Key="a", Body=b"x" * 500)
    s3.put_object_lock_configuration(**bucket, ObjectLockConfiguration={
        "ObjectLockEnabled": "Enabled", "Rule": {"DefaultRetention": {"Mode": "GOVERNANCE", "Years": 2}}})
    s3.put_bucket_encryption(**bucket, ServerSideEncryptionConfiguration={
        "Rules": [{"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "AES256"}}]})
    s3.put_bucket_policy(**bucket, Policy=json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::rich/*"}]}))
    set_rules(s3, "rich", rule("month", "logs/", Expiration={"Days": 30}))
    admin(node, "quota", "set", "--bucket", "rich", "--objects", 4, "--bytes", "10GiB")
    assert "rich alice 1.0 kB 1 2 25% public, versioned, object lock, SSE-S3, lifecycle" in admin(node, "bucket", "list")
    shown = admin(node, "bucket", "info", "rich")
    for text in ("GOVERNANCE for 2 years", "1000 B of 10.0 GiB", "month enabled prefix logs/ expire after 30 days"):
        assert text in shown
    s3.put_public_access_block(**bucket, PublicAccessBlockConfiguration={"RestrictPublicBuckets": True})
    assert not ask(node, "GET", "/buckets/rich/info")[1]["public"]


@pytest.mark.long
def test_the_list_of_buckets_goes_on_after_a_page(own_server):
    node, names = started(own_server), [f"b{number:04}" for number in range(1001)]
    client = LightClient(node.address[1], timeout=60)
    for name in names:
        assert client.request("PUT", f"/{name}").status == 200
    assert ask(node, "GET", "/buckets")[1]["next"] == names[999]
    assert [each["name"] for each in json.loads(admin(node, "bucket", "list", "--output", "json"))["buckets"]] == names


def test_a_clock_that_has_jumped_is_reported_and_followed_once_it_is_confirmed(own_server, tmp_path):
    clock = Clock(build_library(tmp_path), tmp_path / "clock")
    own_server.environment = clock.environment
    node = started(own_server)
    s3 = make_client(node)
    s3.create_bucket(Bucket="logs")
    s3.put_object(Bucket="logs", Key="a")
    set_rules(s3, "logs", rule("month", Expiration={"Days": 30}))
    assert "in doubt" not in admin(node, "lifecycle", "status")
    clock.set_error(365 * 86_400)
    assert "in doubt" in admin(node, "lifecycle", "status")
    unconfirmed = rustfs_admin("lifecycle", "confirm-clock", node=node)
    assert unconfirmed.code == 64 and "The server's time" in unconfirmed.err
    now = datetime.datetime.now(datetime.UTC).isoformat()
    assert ask(node, "POST", "/lifecycle/confirm-clock", {"time": now})[1]["code"] == "Refused"
    status = ask(node, "GET", "/lifecycle")[1]
    assert status["clock"]["gap_seconds"] > 364 * 86_400 and status["totals"]["objects"] == 0
    admin(node, "lifecycle", "confirm-clock", "--yes")
    wait_for(lambda: progress(node, "logs")["totals"]["objects"] == 1)
    assert "in doubt" not in admin(node, "lifecycle", "status")
