"""The console's bucket list, its forms for lifecycle, object lock, encryption, quotas and outside stores, and disabled users, on one node."""

# Fixtures are imported, and then named as parameters.
# ruff: noqa: F811

import datetime
import json

import boto3
import pytest
from botocore.exceptions import ClientError
from playwright.sync_api import expect
from support.clients import REGION, make_client, make_user
from support.outside import stores_section
from support.rpc import Store
from support.server import USERS, Server, write_configuration
from test_console import browser, console  # noqa: F401


@pytest.fixture(scope="module")
def far(make_outside):
    return make_outside()


@pytest.fixture(scope="module")
def node(workspace, far):
    stores = stores_section(far.settings(storage_class="GLACIER"))
    server = Server(
        workspace / "console-controls", configuration=write_configuration(workspace / "console-controls.yaml", stores),
        environment={"RUSTFS_ALLOW_SSE_C_WITHOUT_TLS": "true"})
    yield server.start()
    server.kill()


@pytest.fixture(scope="module")
def s3(node):
    return make_client(node)


@pytest.mark.long
def test_buckets_are_sorted_by_their_figures(console, node):
    alice = make_client(node, "alice")
    for name, sizes in {"few": [2000], "many": [300] * 3, "open": []}.items():
        alice.create_bucket(Bucket=name)
        for number, size in enumerate(sizes):
            alice.put_object(Bucket=name, Key=str(number), Body=bytes(size))
    alice.put_bucket_policy(Bucket="open", Policy=json.dumps(
        {"Statement": {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::open/*"}}))
    asked = []
    console.page.on("request", lambda request: asked.extend(request.url.split("/api/")[1:]))
    console.sign_in(node, USERS["alice"], "buckets")
    names = console.page.locator("td.name")
    expect(console.row("many").locator("td")).to_contain_text(["900 B", "3"])
    for column, order in (
        ("Objects", ["many", "few", "open public"]), ("Size", ["few", "many", "open public"]), ("Size", ["open public", "many", "few"]),
    ):
        console.press(column)
        expect(names).to_have_text(order)
    console.inspect("bucket-figures")
    console.page.get_by_role("searchbox").fill("an")
    expect(names).to_have_text(["many"])
    assert [path for path in asked if path != "sign-in"] == ["buckets?"]


def test_editing_a_lifecycle_rule_keeps_the_rest(console, node, s3, bucket):
    tags = [{"Key": "a", "Value": "1"}, {"Key": "b", "Value": ""}]
    rules = [
        {"ID": "odd", "Status": "Enabled", "Prefix": "two\nlines <&> ", "Expiration": {"Days": 3}},
        {"ID": "tagged", "Status": "Disabled", "Filter": {"And": {"Prefix": "logs/", "Tags": tags, "ObjectSizeGreaterThan": 0}},
         "Expiration": {"Date": datetime.datetime(2099, 1, 1, tzinfo=datetime.UTC)},
         "NoncurrentVersionExpiration": {"NoncurrentDays": 7, "NewerNoncurrentVersions": 2}},
    ]
    s3.put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration={"Rules": rules})
    console.sign_in(node, page=f"settings?bucket={bucket}")
    console.sees("cannot edit this rule", console.row("odd"))
    console.press("Edit", console.row("tagged"))
    console.inspect("lifecycle-rule")
    console.fill(console.dialog, {"State": "Enabled"})
    console.press("Save", console.dialog)
    console.answer("Apply rule")
    expect(console.dialog).to_have_count(0)
    console.settle()
    rules[1]["Status"] = "Enabled"

    console.press("Add rule", console.card("Lifecycle"))
    console.fill(console.dialog, {"Name": "all of it", "Expire after (days)": 30})
    console.press("Save", console.dialog)
    console.sees("What it deletes cannot be recovered")
    console.page.keyboard.press("Escape")
    console.sees("Nothing was changed")
    assert s3.get_bucket_lifecycle_configuration(Bucket=bucket)["Rules"] == rules
    console.press("Save", console.dialog)
    console.answer("Apply rule")
    console.sees("the whole bucket", console.row("all of it"))
    console.press("Delete", console.row("odd"))
    console.answer("Delete")
    assert s3.get_bucket_lifecycle_configuration(Bucket=bucket)["Rules"] == [
        rules[1], {"ID": "all of it", "Status": "Enabled", "Filter": {}, "Expiration": {"Days": 30}}]
    s3.put_object(Bucket=bucket, Key="k")
    console.follow("Objects", "k")
    console.sees("05:30:00, by the rule “all of it”")


@pytest.mark.long
def test_a_tenant_sees_what_a_rule_would_delete_before_it_is_saved(console, node):
    bob = make_client(node, "bob")
    bob.create_bucket(Bucket="previewed")
    for key in ["kept", *(f"logs/<b>{number}" for number in range(7))]:
        bob.put_object(Bucket="previewed", Key=key, Body=bytes(100))
    console.page.route("**/lifecycle/preview", lambda route: route.continue_(post_data={**route.request.post_data_json, "scan_limit": 3}))
    console.sign_in(node, USERS["bob"], "settings?bucket=previewed")
    console.press("Add rule", console.card("Lifecycle"))
    console.fill(console.dialog, {"Name": "logs", "Keys begin with": "logs/", "Expire after (days)": 30})
    console.press("Save", console.dialog)
    console.sees("Nothing expires.", console.card("Right away"))
    console.sees("Expires 7 objects. That deletes 700 B.", console.card("Within 31 days, of what is stored now"))
    expect(console.row("logs/<b>")).to_have_count(5)
    console.inspect("lifecycle-preview")
    console.page.keyboard.press("Escape")
    console.sees("Nothing was changed")

    console.fill(console.dialog, {"Expire after (days)": "", "Or expire from (UTC)": "2020-01-01"})
    console.press("Save", console.dialog)
    console.sees("Expires 7 objects.", console.card("Right away"))
    console.page.keyboard.press("Escape")
    console.sees("Nothing was changed")
    assert bob.list_objects_v2(Bucket="previewed")["KeyCount"] == 8

    bob.put_bucket_policy(Bucket="previewed", Policy=json.dumps(
        {"Statement": {"Effect": "Deny", "Principal": "*", "Action": "s3:ListBucketVersions", "Resource": "arn:aws:s3:::previewed"}}))
    console.fill(console.dialog, {"Or expire from (UTC)": "2099-01-01"})
    console.press("Save", console.dialog)
    console.sees("cannot be shown. That needs permission")
    console.answer("Apply rule")
    console.sees("Expires objects from 2099-01-01 on.", console.card("Lifecycle"))
    bob.delete_bucket_lifecycle(Bucket="previewed")
    # The test of quotas needs an empty account.
    for listed in bob.list_objects_v2(Bucket="previewed")["Contents"]:
        bob.delete_object(Bucket="previewed", Key=listed["Key"])
    bob.delete_bucket(Bucket="previewed")


@pytest.mark.long
def test_transitions_survive_the_editor_and_never_become_expirations(console, node, s3, bucket):
    rule = {
        "ID": "cool", "Status": "Disabled", "Filter": {"Prefix": "logs/"}, "Transitions": [{"Days": 0, "StorageClass": "GLACIER"}],
        "NoncurrentVersionTransitions": [{"NoncurrentDays": 3, "NewerNoncurrentVersions": 2, "StorageClass": "GLACIER"}]}
    s3.put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration={"Rules": [rule]})
    console.sign_in(node, page=f"settings?bucket={bucket}")
    console.sees("Moves old versions to GLACIER after 3 days, except the newest 2.", console.row("cool"))
    console.press("Edit", console.row("cool"))
    console.inspect("lifecycle-transitions")
    console.answer("Save", {"State": "Enabled"})
    rule["Status"] = "Enabled"
    assert s3.get_bucket_lifecycle_configuration(Bucket=bucket)["Rules"] == [rule]

    console.press("Edit", console.row("cool"))
    current = console.dialog.get_by_role("group", name="Current objects")
    console.press("Remove transition", current)
    console.press("Add transition", current)
    console.fill(current, {"Or move from (UTC)": "2099-01-01", "To storage class": "GLACIER"})
    console.answer("Save")
    rule["Transitions"] = [{"Date": datetime.datetime(2099, 1, 1, tzinfo=datetime.UTC), "StorageClass": "GLACIER"}]
    assert s3.get_bucket_lifecycle_configuration(Bucket=bucket)["Rules"] == [rule]


@pytest.mark.long
def test_a_bucket_moves_to_an_outside_store_whose_loss_is_shown(console, node, s3, bucket, far):
    s3.put_object(Bucket=bucket, Key="large", Body=bytes(200_000))
    console.sign_in(node, page=f"settings?bucket={bucket}")
    console.fill(console.card("Place"), {"Objects larger than 128 KiB go to": "far", "Also move all existing objects": True})
    console.press("Save", console.card("Place"))
    console.is_told("Place saved.")
    console.follow("Operations", "Outside stores")
    console.sees("200 kB", console.card("Stores"))
    console.press("Check far")
    console.sees("passed", console.row("marker"))
    console.answer("Close")
    for key in far.segments():
        far.delete(key)
    console.press("Scrub far")
    console.answer("Close")
    console.sees(f"{bucket}/large", console.card("Findings in far"))
    console.inspect("outside-stores")
    console.follow("Overview")
    console.sees("The outside store far has lost data")


def test_a_restored_version_keeps_its_storage_class_and_encryption(console, node, s3, bucket):
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    s3.put_object(Bucket=bucket, Key="k", Body=b"old", StorageClass="GLACIER", ServerSideEncryption="AES256")
    s3.put_object(Bucket=bucket, Key="k", Body=b"new")
    console.sign_in(node, page=f"object?bucket={bucket}&key=k")
    console.press("Restore")
    console.answer("Restore")
    restored = s3.head_object(Bucket=bucket, Key="k")
    assert (restored.get("StorageClass"), restored.get("ServerSideEncryption")) == ("GLACIER", "AES256")


@pytest.mark.long
def test_lifecycle_is_paused_and_resumed(console, node, s3, bucket):
    console.sign_in(node, page="lifecycle")
    console.press("Pause")
    console.sees("Lifecycle is paused")
    s3.put_object(Bucket=bucket, Key="k", Body=bytes(123))
    s3.put_bucket_lifecycle_configuration(
        Bucket=bucket, LifecycleConfiguration={"Rules": [{"Status": "Enabled", "Filter": {}, "Expiration": {"Date": "2020-01-01"}}]})
    console.follow("Overview", "Show lifecycle")
    console.sees("due", console.row(bucket))
    console.inspect("lifecycle")
    console.press("Resume")
    console.answer("Resume")
    console.sees("123 B", console.row(bucket))


@pytest.mark.long
def test_a_version_is_locked_and_says_why_it_stays(console, node, s3):
    console.sign_in(node, page="buckets")
    console.press("Create bucket")
    console.fill(console.dialog, {"Name": "records", "Enable object lock, so that versions can be protected from deletion": True})
    console.press("Create")
    console.answer("Enable object lock")
    console.sees("Nothing is here yet")
    record = {"Bucket": "records", "Key": "k"}
    record["VersionId"] = s3.put_object(**record, ObjectLockMode="GOVERNANCE", ObjectLockRetainUntilDate="2099-01-01")["VersionId"]
    console.page.goto(f"{node.console_url}#/object?bucket=records&key=k")
    console.press("Place hold")
    console.sees("Release hold")
    console.inspect("locked")
    console.press("Delete permanently")
    console.press("Delete permanently", console.dialog)
    for reason in ("in governance mode until 2099-01-01 05:30:00", "under a legal hold"):
        console.sees(reason, console.dialog)
    console.answer("Cancel")

    # The forms stay with the version that is shown.
    s3.put_object(Bucket="records", Key="k")
    console.press("Release hold")
    console.answer("Release hold")
    retention = console.card("Retention")
    console.fill(retention, {"Mode": "None"})
    console.press("Save", retention)
    console.answer("Bypass")
    console.sees("has no retention")
    console.fill(retention, {"Mode": "Compliance", "Retain until": "2098-01-01T05:30"})
    console.press("Save", retention)
    console.answer("Lock", {"Type “compliance”": "compliance"})
    console.sees("retained in compliance mode")
    head = s3.head_object(**record)
    assert (head["ObjectLockLegalHoldStatus"], head["ObjectLockRetainUntilDate"].isoformat()) == ("OFF", "2098-01-01T00:00:00+00:00")
    console.press("Delete")
    console.fill(console.dialog, {"Permanently delete all versions": True})
    console.sees("2 versions")
    console.press("Delete", console.dialog)
    console.sees("Nobody can delete it before then")


@pytest.mark.long
def test_a_bucket_gets_a_lock_an_encryption_and_a_quota(console, node, s3):
    s3.create_bucket(Bucket="vault")
    console.sign_in(node, page="settings?bucket=vault")
    console.press("Enable object lock")
    console.answer("Enable object lock")
    for title, fields in {
        "Object lock": {"Default retention": "Compliance", "Period": 2, "Unit": "Years"},
        "Default encryption": {"Encryption": "SSE-S3: the server's default key"},
        "Quota": {"Size": 0.001, "Unit": "MB"},
    }.items():
        console.fill(console.card(title), fields)
        console.press("Save", console.card(title))
        if title == "Object lock":
            console.answer("Lock", {"Type “compliance”": "compliance"})
        console.is_told(f"{title} saved.")
    lock = s3.get_object_lock_configuration(Bucket="vault")["ObjectLockConfiguration"]
    assert lock["Rule"]["DefaultRetention"] == {"Mode": "COMPLIANCE", "Years": 2}
    s3.put_object(Bucket="vault", Key="k", Body=bytes(950))
    console.follow("Objects", "k")
    console.sees("SSE-S3", console.card("Details"))
    console.follow("Overview")
    console.sees("The bucket vault: 950 B of 1 kB")
    console.follow("Show quotas")
    console.press("Add quota")
    console.answer("Save", {"For": "All buckets of an account", "Name": "bob", "Objects": 5})
    console.sees("0 of 5 objects", console.row("bob"))
    console.inspect("quotas")
    console.press("Edit", console.row("vault"))
    console.answer("Save", {"Size": ""})
    expect(console.row("vault")).to_have_count(0)
    console.press("Edit", console.row("bob"))
    console.answer("Save", {"Metadata in MiB": 0.0001})
    store = Store(node.grpc_address, "bob")
    store.metadata += [("x-rustfs-request-id", "retried"), ("x-rustfs-attempt", "1")]
    store.GrantLease(ttl_ms=1000)
    console.follow("Overview")
    console.sees("The lasting request ids of bob")
    console.follow("Show quotas")
    console.press("Edit", console.row("bob"))
    console.answer("Save", {"Metadata in MiB": ""})


def test_an_object_with_its_clients_key_has_a_page(console, node, s3, bucket):
    s3.put_object(Bucket=bucket, Key="k", Body="secret", SSECustomerAlgorithm="AES256", SSECustomerKey="k" * 32)
    console.sign_in(node, page=f"object?bucket={bucket}&key=k")
    expect(console.card("Details").locator("dd")).to_contain_text(["6 B", "SSE-C"])
    expect(console.page.locator("[role=alert]:not(:empty), button:text('Download')")).to_have_count(0)
    console.press("Delete")
    console.answer("Delete")
    assert s3.list_objects_v2(Bucket=bucket)["KeyCount"] == 0


def test_a_user_is_disabled_and_enabled_without_old_sessions(console, node):
    keys = make_user(node, "erin", {"Action": "*"})
    make_user(node, "frank", {"Action": "*"})
    temporary = make_client(node, keys, "sts").get_session_token()["Credentials"]
    by_key = make_client(node, keys)
    by_session = boto3.client(
        "s3", endpoint_url=node.s3_url, region_name=REGION, aws_access_key_id=temporary["AccessKeyId"],
        aws_secret_access_key=temporary["SecretAccessKey"], aws_session_token=temporary["SessionToken"])
    by_session.list_buckets()
    console.sign_in(node, page="user?name=erin")
    console.press("Disable user")
    console.answer("Disable user")
    with pytest.raises(ClientError, match="AccessDenied"):
        by_key.list_buckets()
    console.follow("Users")
    expect(console.page.locator("td.name")).to_have_text(["erin disabled", "frank"])
    console.follow("erin")
    console.press("Enable user")
    console.sees("Disable user")
    by_key.list_buckets()
    with pytest.raises(ClientError, match="AccessDenied"):
        by_session.list_buckets()


@pytest.mark.long
def test_external_objects_are_explained_and_a_lease_is_revoked(console, node, s3):
    store = Store(node.grpc_address)

    def put(description):
        store.PutObject(object={"bucket": "far", "key": "k"}, external={"description": description, "size": 9, "etag": "ab" * 16})

    s3.create_bucket(Bucket="far")
    put(b"released")
    put(b"old")
    s3.put_bucket_versioning(Bucket="far", VersioningConfiguration={"Status": "Enabled"})
    put(b"current")
    store.PutObject(object={"bucket": "far", "key": "lock", "lease": store.GrantLease(ttl_ms=3_600_000).lease}, data=b"")
    console.sign_in(node, page="object?bucket=far&key=k")
    console.sees("use the program that wrote it", console.card("Preview"))
    console.sees(str(store.GetObject(bucket="far", key="k").object.revision), console.card("Details"))
    for name in ("Download", "Share"):
        expect(console.page.get_by_role("button", name=name)).to_have_count(0)
    for name in ("Compare", "Restore"):
        console.press(name)
        console.sees("use the program that wrote it", console.dialog)
        console.answer("Close")
    console.follow("Operations", "Released bodies")
    expect(console.row("far").locator("td").nth(2)).to_have_text("1")
    console.follow("Leases")
    console.inspect("leases")
    console.press("1 object")
    console.sees("far/lock", console.dialog)
    console.answer("Close")
    console.press("Revoke")
    console.answer("Revoke")
    console.sees("There are no leases.")
