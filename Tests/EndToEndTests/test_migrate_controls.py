"""Times, lifecycle rules, locks and encryption survive a migration, whether the command copies or a node reads through."""

# Fixtures are imported, and then named as parameters.
# ruff: noqa: F811

import base64
import datetime
import json
import re
import time
import types

import pytest
from support.admin import ask, rustfs_admin
from support.clients import error_of, make_client, raw
from support.migration import PARTS, VARIABLES, arguments, fill, history, migrate, read, running_source, section, source, write  # noqa: F401
from support.server import wait_for, write_configuration
from support.source import MINIO
from test_read_through import without_source

UNTIL = datetime.datetime(2090, 1, 1, tzinfo=datetime.UTC)
DEFAULT = {"ObjectLockEnabled": "Enabled", "Rule": {"DefaultRetention": {"Mode": "COMPLIANCE", "Days": 30}}}
KMS = {"ServerSideEncryption": "aws:kms", "SSEKMSKeyId": "test"}
EXPIRY = {"ID": "old", "Status": "Enabled", "Filter": {"Prefix": "old/"}, "Expiration": {"Days": 1}}
LONG_AGO = {"last-modified": "Wed, 01 Jan 2020 00:00:00 GMT"}
both_ways = pytest.mark.parametrize("way", ["copy", "through"])


@pytest.fixture
def server(own_server, tmp_path):
    keyring = tmp_path / "keyring"
    keyring.write_text("".join(f"{name}:{base64.b64encode(name.encode() * 8).decode()}\n" for name in ("main", "test")))
    keyring.chmod(0o600)
    own_server.environment = {"RUSTFS_KEYRING_FILE": str(keyring)}
    return own_server.start()


def begin(way, source, server, bucket):
    """Copies the settings, and gives a client."""
    migrate(source, server, bucket, "--no-objects")
    if way == "through":
        write_configuration(server.configuration, section(source, bucket))
        server.restart()
    return make_client(server)


def said(report, kind="remarks"):
    return "\n".join(f"{each['what']}: {each['why']}" for each in report[kind] if each["what"] != "the source")


def lock(s3, bucket, key):
    head = s3.head_object(Bucket=bucket, Key=key)
    return head.get("ObjectLockMode"), head.get("ObjectLockRetainUntilDate"), head.get("ObjectLockLegalHoldStatus") == "ON"


def retain(source, bucket, key, mode, until=UNTIL):
    source.s3.put_object_retention(Bucket=bucket, Key=key, Retention={"Mode": mode, "RetainUntilDate": until})


def hold(s3, bucket, key, status="ON"):
    s3.put_object_legal_hold(Bucket=bucket, Key=key, LegalHold={"Status": status})


def set_rules(s3, bucket, *rules):
    s3.put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration={"Rules": list(rules)})


def encrypt(s3, bucket, key="test"):
    rules = [{"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "aws:kms", "KMSMasterKeyID": key}}]
    s3.put_bucket_encryption(Bucket=bucket, ServerSideEncryptionConfiguration={"Rules": rules})


def times(s3, bucket):
    return {each["Key"]: each["LastModified"] for each in s3.list_objects_v2(Bucket=bucket).get("Contents", [])}


@pytest.mark.long_but_first
@both_ways
def test_copies_keep_their_time_and_lock_and_the_default_retention_does_not_lock_them_anew(source, server, way):
    bucket = f"locks-{way}"
    fill(source, bucket, [("free", b"1"), ("free-parts", [b"2"]), ("held", b"3"), ("kept-parts", [b"4"])], locked=True)
    write(source, bucket, [("kept", b"5"), ("free-kms", b"6")], **KMS)
    retain(source, bucket, "kept", "COMPLIANCE")
    retain(source, bucket, "kept-parts", "GOVERNANCE")
    hold(source.s3, bucket, "held")
    if MINIO:
        source.s3.put_object_lock_configuration(Bucket=bucket, ObjectLockConfiguration=DEFAULT)
    else:
        # moto changes the setting only in an empty bucket.
        rule = "<Rule><DefaultRetention><Mode>COMPLIANCE</Mode><Days>30</Days></DefaultRetention></Rule>"
        document = f"<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled>{rule}</ObjectLockConfiguration>"
        source.fault = lambda method, target, *_: "?object-lock" in target and (200, document.encode())
    s3 = begin(way, source, server, bucket)
    assert s3.get_object_lock_configuration(Bucket=bucket)["ObjectLockConfiguration"] == DEFAULT
    assert said(migrate(source, server, bucket)) == ""
    assert times(s3, bucket) == times(source.s3, bucket)
    expected = dict.fromkeys(["free", "free-parts", "free-kms"], (None, None, False))
    expected |= {"held": (None, None, True), "kept": ("COMPLIANCE", UNTIL, False), "kept-parts": ("GOVERNANCE", UNTIL, False)}
    assert {key: lock(s3, bucket, key) for key in expected} == expected


@pytest.mark.long
def test_a_later_run_follows_the_locks_of_the_source(source, server):
    s3, bucket, later = make_client(server), "relocked", UNTIL.replace(year=2091)
    fill(source, bucket, [("a", b"1"), ("b", b"2")], locked=True)
    retain(source, bucket, "a", "COMPLIANCE")
    hold(source.s3, bucket, "b")
    migrate(source, server, bucket)
    retain(source, bucket, "a", "COMPLIANCE", later)
    hold(source.s3, bucket, "a")
    hold(source.s3, bucket, "b", "OFF")
    assert "relocked/b: a version has a legal hold only here" in said(migrate(source, server, bucket))
    assert (lock(s3, bucket, "a"), lock(s3, bucket, "b")) == (("COMPLIANCE", later, True), (None, None, True))
    migrate(source, server, bucket, "--overwrite")
    assert lock(s3, bucket, "b") == (None, None, False)


def test_nothing_is_locked_or_expired_while_bytes_or_locks_are_in_doubt(source, server):
    s3, bucket = make_client(server), "doubts"
    fill(source, bucket, [("hidden", b"1")], locked=True)
    write(source, bucket, [("small", b"shaky"), ("parts", [b"shaky"])], **KMS)
    for key in ("small", "parts"):
        retain(source, bucket, key, "COMPLIANCE")
    set_rules(source.s3, bucket, EXPIRY)
    damaged = set()

    def fault(method, target, status, body):
        if "/hidden?retention" in target:
            return 403, b"<Error><Code>AccessDenied</Code></Error>"
        if body == b"shaky" and target not in damaged:
            damaged.add(target)
            return status, b"shak!"
        return None

    source.fault = fault
    failed = said(migrate(source, server, bucket, code=1), "failures")
    assert failed.count("does not match") == 2 and "s3:GetObjectRetention" in failed
    assert times(s3, bucket) == {} and raw(server, "GET", "/doubts?lifecycle").status == 404
    source.fault = None
    migrate(source, server, bucket)
    assert s3.get_bucket_lifecycle_configuration(Bucket=bucket)["Rules"] == [EXPIRY]


@pytest.mark.long_but_first
@both_ways
def test_copies_are_encrypted_like_their_originals_or_else_by_the_default(source, server, way):
    bucket, secret = f"encrypted-{way}", b"nobody must find these bytes"
    bodies = {"plain": secret, "plain-parts": [secret], "s3": secret * 9000, "kms": secret, "kms-parts": [PARTS[0], secret]}
    fill(source, bucket, [])
    for key, body in bodies.items():
        write(source, bucket, [(key, body)], **{"p": {}, "s": {"ServerSideEncryption": "AES256"}, "k": KMS}[key[0]])
    encrypt(source.s3, bucket)
    s3 = begin(way, source, server, bucket)
    migrate(source, server, bucket)
    again = migrate(source, server, bucket)
    assert (again["copied"], said(again)) == (0, "")
    for key in bodies:
        copy = s3.get_object(Bucket=bucket, Key=key, ChecksumMode="ENABLED")
        assert copy["Body"].read() == read(source.s3, bucket, key) and "ChecksumCRC64NVME" in copy
        assert (copy["ServerSideEncryption"], copy.get("SSEKMSKeyId", "")[-4:]) == (("AES256", "") if key == "s3" else ("aws:kms", "test"))
    server.kill()
    assert not [path for path in server.data.rglob("*") if path.is_file() and secret in path.read_bytes()]


@pytest.mark.long
@both_ways
def test_objects_whose_keys_are_missing_are_reported_and_not_stored(source, own_server, way):
    bucket = f"keyless-{way}"
    fill(source, bucket, [("plain", b"1"), ("customer", b"2")])
    write(source, bucket, [("kms", PARTS[0])], **KMS)
    s3 = begin(way, source, own_server.start(), bucket)
    refusal = b"<Error><Code>InvalidRequest</Code><Message>The object was stored using a form of Server Side Encryption.</Message></Error>"
    source.fault = lambda method, target, *_: "/customer" in target and (400, refusal)
    failed = said(migrate(source, own_server, bucket, code=1), "failures")
    assert "no encryption key" in failed and "test'" in failed and "SSE-C" in failed
    if way == "through":
        assert read(s3, bucket, "kms") == PARTS[0]
    assert list(times(without_source(own_server, giving_up=bucket), bucket)) == ["plain"]


@pytest.mark.long
def test_what_has_expired_here_is_not_copied_again(source, server):
    s3 = make_client(server)
    fill(source, "expiring", [("old/k", b"1"), ("stays", b"2")])
    set_rules(source.s3, "expiring", EXPIRY)
    source.fault = lambda method, target, status, body: (status, body, LONG_AGO)
    assert migrate(source, server, "expiring")["copied"] == 2
    wait_for(lambda: list(times(s3, "expiring")) == ["stays"], 60)
    report = migrate(source, server, "expiring")
    assert (report["copied"], report["expired"], said(report)) == (0, 1, "")


@pytest.mark.long
def test_histories_still_match_when_either_server_has_expired_old_versions(source, server):
    s3, bucket = make_client(server), "thinned"
    writes = [("here", b"1"), ("here", b"2"), ("there", b"1"), ("there", b"2"), ("deleted", b"1"), ("marked", b"0"), ("marked", None)]
    fill(source, bucket, writes, versioned=True)
    set_rules(source.s3, bucket, {"Status": "Enabled", "Filter": {"Prefix": ""}, "NoncurrentVersionExpiration": {"NoncurrentDays": 9}})

    def aged(method, target, status, body):
        body = re.sub(rb"(?s)<Version>.*?</Version>", lambda found: (
            re.sub(rb"(?<=<LastModified>)[^<]+", b"2020-01-01T00:00:00.000Z", found[0]) if b">here<" in found[0] else found[0]), body)
        return status, body, {"last-modified": "Wed, 01 Jan 2020 00:00:00 GMT"} if "/here" in target else {}

    source.fault = aged
    migrate(source, server, bucket)
    for client, key in [(s3, "here"), (source.s3, "there"), (source.s3, "marked")]:
        oldest = client.list_object_versions(Bucket=bucket, Prefix=key)["Versions"][-1]
        write(source, bucket, [(key, b"3")])
        client.delete_object(Bucket=bucket, Key=key, VersionId=oldest["VersionId"])
    s3.delete_object(Bucket=bucket, Key="deleted")
    report = migrate(source, server, bucket, "--keep-extra", code=1)
    assert [each["what"] for each in report["failures"]] == ["thinned/deleted"]
    assert [history(s3, bucket, key) for key in ("here", "there", "marked")] == [[b"2", b"3"], [b"1", b"2", b"3"], [b"0", None, b"3"]]


@pytest.mark.long
def test_an_overwrite_is_not_dated_before_the_version_that_it_replaces(source, server):
    fill(source, "redated", [("k", b"theirs")], versioned=True)
    s3 = begin("copy", source, server, "redated")
    s3.put_object(Bucket="redated", Key="k", Body=b"ours")
    before = times(s3, "redated")["k"]
    migrate(source, server, "redated", "--overwrite")
    assert read(s3, "redated", "k") == b"theirs" and times(s3, "redated")["k"] >= before
    # Nor does it keep a later date: the replaced version's noncurrent days would count from then.
    s3.put_object(Bucket="redated", Key="later", Body=b"ours")
    # The source may have only whole seconds.
    time.sleep(1)
    write(source, "redated", [("later", b"theirs")])
    s3.put_object(Bucket="redated", Key="now", Body=b"")
    migrate(source, server, "redated", "--overwrite")
    dated = times(s3, "redated")
    assert read(s3, "redated", "later") == b"theirs" and dated["later"] >= dated["now"]


@pytest.mark.parametrize("keys", ["*", "k"])
def test_a_key_without_the_permissions_still_migrates(source, server, keys):
    bucket, iam = f"modest-{ord(keys)}", make_client(server, service="iam", signature_version="v4")
    fill(source, bucket, [("k", b"1")])
    set_rules(source.s3, bucket, EXPIRY)
    resources = [f"arn:aws:s3:::{bucket}", f"arn:aws:s3:::{bucket}/{keys}"]
    statements = [
        {"Effect": "Allow", "Action": "s3:*", "Resource": "*"},
        {"Effect": "Deny", "Action": ["s3:ReplicateObject", "s3:PutLifecycleConfiguration"], "Resource": resources},
    ]
    iam.create_user(UserName="mover")
    iam.put_user_policy(UserName="mover", PolicyName="p", PolicyDocument=json.dumps({"Version": "2012-10-17", "Statement": statements}))
    key = iam.create_access_key(UserName="mover")["AccessKey"]
    variables = VARIABLES | {"RUSTFS_ACCESS_KEY": key["AccessKeyId"], "RUSTFS_SECRET_KEY": key["SecretAccessKey"]}
    run = rustfs_admin(*arguments(source, server, bucket), environment=variables)
    assert run.code == 0 and "s3:ReplicateObject" in run.err and "?lifecycle: this setting is not copied" in run.err, run
    assert read(make_client(server), bucket, "k") == b"1"


def test_clients_lock_keys_that_are_read_through_and_no_rule_expires_them(source, server):
    bucket = "controlled"
    fill(source, bucket, [("old/k", b"1")], locked=True)
    retain(source, bucket, "old/k", "COMPLIANCE")
    s3 = begin("through", source, server, bucket)
    assert lock(s3, bucket, "old/k") == ("COMPLIANCE", UNTIL, False)
    s3.put_object_lock_configuration(Bucket=bucket, ObjectLockConfiguration=DEFAULT)
    shorter = {"Mode": "COMPLIANCE", "RetainUntilDate": UNTIL.replace(year=2080)}
    assert error_of(lambda: s3.put_object_retention(Bucket=bucket, Key="old/k", Retention=shorter))[0] == 403
    hold(s3, bucket, "old/k")
    # Rules run in the older bucket first.
    s3.create_bucket(Bucket="witness")
    s3.put_object(Bucket="witness", Key="old/k")
    for name in (bucket, "witness"):
        set_rules(s3, name, EXPIRY | {"Expiration": {"Date": UNTIL.replace(year=2020)}})
    wait_for(lambda: not times(s3, "witness"), 60)
    assert lock(s3, bucket, "old/k") == ("COMPLIANCE", UNTIL, True)


def test_a_full_quota_stops_the_copy_but_neither_reads_nor_deletions(source, server):
    fill(source, "full", [("k", b"too many bytes")])
    s3 = begin("through", source, server, "full")
    node = types.SimpleNamespace(admin_port=int(server.admin_url.rsplit(":", 1)[1]))
    assert ask(node, "POST", "/quotas", {"bucket": "full", "max_bytes": 5})[0] == 200
    assert read(s3, "full", "k") == read(s3, "full", "k", VersionId="null") == b"too many bytes"
    assert "QuotaExceeded" in said(migrate(source, server, "full", code=1), "failures")
    s3.delete_object(Bucket="full", Key="k")
    assert times(s3, "full") == {}


@pytest.mark.skipif(not MINIO, reason="only MinIO has these elements")
def test_rules_arrive_as_minio_writes_them_but_without_its_own_actions(source, server):
    fill(source, "own-rules", [], versioned=True)
    tags = [{"Key": "a", "Value": "b"}, {"Key": "c", "Value": "d"}]
    filters = [{"Prefix": ""}, {"ObjectSizeLessThan": 9}, {"Tag": tags[0]}]
    filters += [{"And": {"Prefix": "p", "Tags": tags, "ObjectSizeGreaterThan": 1}}]
    rules = [EXPIRY | {"ID": f"r{number}", "Filter": each} for number, each in enumerate(filters)]
    own = b"<ExpiredObjectAllVersions>true</ExpiredObjectAllVersions></Expiration><DelMarkerExpiration><Days>2</Days></DelMarkerExpiration>"

    def extend(params, **_):
        params["body"] = params["body"].replace(b"</Expiration>", own, 1)

    event = "before-call.s3.PutBucketLifecycleConfiguration"
    source.s3.meta.events.register_first(event, extend)
    set_rules(source.s3, "own-rules", *rules)
    source.s3.meta.events.unregister(event, extend)
    assert "'r0': DelMarkerExpiration and ExpiredObjectAllVersions" in said(migrate(source, server, "own-rules"))
    assert make_client(server).get_bucket_lifecycle_configuration(Bucket="own-rules")["Rules"] == rules
