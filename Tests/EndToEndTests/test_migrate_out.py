"""`rustfs-admin migrate` from our server into another maker's store, and back.

The store is Ceph. `script/conformance minio garage` runs the same tests with those two.
"""

# ruff: noqa: F811
import base64
import contextlib
import datetime
import secrets
import types
import urllib.parse

import pytest
from support.admin import rustfs_admin
from support.clients import make_client, raw
from support.migration import PARTS, fill, history, policy, read, running_source, write  # noqa: F401
from support.server import USERS, Server, write_configuration
from support.source import KEYS, MINIO
from support.store_proxy import Handler, StoreProxy
from test_migrate import EXPORT, failures
from test_migrate_controls import DEFAULT, EXPIRY, KMS, UNTIL, encrypt, hold, lock, retain, said, set_rules
from test_migrate_deletions import keys

DESCRIBED = {"ContentType": "text/x-a", "CacheControl": "max-age=1", "ContentDisposition": "inline", "Metadata": {"a": "b c"}}


@pytest.fixture(scope="module")
def ours(workspace):
    keyring = workspace / "keyring"
    keyring.touch(0o600)
    keyring.write_text(f"test:{base64.b64encode(bytes(range(32))).decode()}\n")
    server = Server(workspace / "out", write_configuration(workspace / "out.yaml"), environment={"RUSTFS_KEYRING_FILE": str(keyring)})
    try:
        server.start()
        yield types.SimpleNamespace(server=server, url=server.s3_url, keys=USERS["root"], s3=make_client(server))
    finally:
        server.kill()


@pytest.fixture
def other(store_address):
    """The store, behind a proxy that records the command's requests."""
    store = urllib.parse.urlsplit(store_address)
    direct, credentials = types.SimpleNamespace(s3_url=f"http://{store.hostname}:{store.port}"), (store.username, store.password)
    s3 = make_client(direct, credentials, request_checksum_calculation="when_required", response_checksum_validation="when_required")
    with contextlib.closing(StoreProxy((store.hostname, store.port))) as proxy:
        yield types.SimpleNamespace(kind=store.fragment, url=proxy.url, proxy=proxy, keys=credentials, s3=s3)


@pytest.fixture
def careless(running_source):
    """moto, which lists delete markers apart and in whole seconds. It also misses the headers in `dropped`, and sends `replaced`."""
    if MINIO:
        pytest.skip("only moto accepts a request whose signed headers are missing")
    store = types.SimpleNamespace(keys=KEYS, s3=running_source.s3, dropped=[], replaced={})

    class Careless(Handler):
        def parse_request(self):
            is_valid = super().parse_request()
            for header in store.dropped:
                del self.headers[header]
            return is_valid

        def answer(self, status, headers, body, is_cut=False):
            super().answer(status, [*headers, *store.replaced.get(self.command, [])], body, is_cut)

    with contextlib.closing(StoreProxy(("127.0.0.1", urllib.parse.urlsplit(store.s3.meta.endpoint_url).port))) as store.proxy:
        store.proxy.RequestHandlerClass, store.url = Careless, store.proxy.url
        yield store


@pytest.fixture
def name():
    return f"out-{secrets.token_hex(6)}"


def command(source, target, *more):
    names = ("RUSTFS_FROM_ACCESS_KEY", "RUSTFS_FROM_SECRET_KEY", "RUSTFS_ACCESS_KEY", "RUSTFS_SECRET_KEY")
    variables = dict(zip(names, (*source.keys, *target.keys), strict=True))
    return rustfs_admin("migrate", "--to", target.url, "--output", "json", *more, environment=variables)


def migrate(source, target, bucket, *more, code=0):
    run = command(source, target, "--from", source.url, "--bucket", bucket, *more)
    assert run.code == code, run
    return run.document


def writes(other):
    """The store's writing requests since the last call."""
    found = [request for request in other.proxy.requests if request.method not in ("GET", "HEAD")]
    other.proxy.requests.clear()
    return found


def assert_settled(ours, other, bucket, *more):
    writes(other)
    for options in ([], ["--overwrite", "--verify"]):
        report = migrate(ours, other, bucket, *more, *options)
        assert (report["copied"], report["removed"], writes(other)) == (0, 0, [])


def buckets(other):
    return {each["Name"] for each in other.s3.list_buckets()["Buckets"]}


def only(other, *kinds):
    if other.kind not in kinds:
        pytest.skip(f"this needs {' or '.join(kinds)}")


def test_objects_arrive_without_litter_and_come_back(ours, other, name, own_server):
    objects = {"empty": b"", "a b+c%41&<é>?#": b"odd", "folder/": b"", "parts": PARTS}
    fill(ours, name, objects.items())
    ours.s3.put_object(Bucket=name, Key="described", Body=b"1", **DESCRIBED)
    cors = [{"AllowedMethods": ["GET"], "AllowedOrigins": ["https://example.com"]}]
    ours.s3.put_bucket_cors(Bucket=name, CORSConfiguration={"CORSRules": cors})
    ours.s3.put_public_access_block(Bucket=name, PublicAccessBlockConfiguration={"BlockPublicAcls": True})
    set_rules(ours.s3, name, EXPIRY)
    assert (migrate(ours, other, name, "--dry-run")["copied"], writes(other)) == (5, [])

    report = migrate(ours, other, name)
    sent = writes(other)
    assert {request.target[1:].partition("/")[0].partition("?")[0] for request in sent} == {name}
    assert not [request for request in sent if {"if-match", "if-none-match", "x-amz-rustfs-last-modified"} & set(request.headers)]
    assert keys(other.s3, name) == keys(ours.s3, name) and "Uploads" not in other.s3.list_multipart_uploads(Bucket=name)
    assert other.s3.get_bucket_lifecycle_configuration(Bucket=name)["Rules"][0]["Expiration"] == {"Days": 1}
    if other.kind == "minio":
        assert "?cors: this setting is not copied" in said(report)
        ours.s3.delete_bucket_cors(Bucket=name)
    else:
        assert other.s3.get_bucket_cors(Bucket=name)["CORSRules"] == cors
    assert_settled(ours, other, name)

    back = types.SimpleNamespace(url=own_server.start().s3_url, keys=USERS["root"])
    assert migrate(other, back, name)["copied"] == 5
    for s3 in (other.s3, make_client(own_server)):
        assert all(read(s3, name, key) == read(ours.s3, name, key) for key in objects)
        head = s3.head_object(Bucket=name, Key="described")
        assert {field: head[field] for field in DESCRIBED} == DESCRIBED


def test_what_differs_is_replaced_on_request_and_nothing_is_removed(ours, other, name):
    fill(ours, name, [("changed", b"1"), ("gone", b"1")])
    migrate(ours, other, name)
    write(ours, name, [("changed", b"2"), ("new", b"1")])
    ours.s3.delete_object(Bucket=name, Key="gone")
    assert set(failures(migrate(ours, other, name, code=1))) == {f"{name}/changed", f"{name}/gone"}
    assert read(other.s3, name, "changed") == b"1"
    assert list(failures(migrate(ours, other, name, "--overwrite", code=1))) == [f"{name}/gone"]
    assert (keys(other.s3, name), read(other.s3, name, "changed")) == (["changed", "gone", "new"], b"2")
    assert_settled(ours, other, name, "--keep-extra")


def test_an_object_that_a_listing_lacks_is_not_overwritten(ours, other, name):
    fill(ours, name, [("k", b"ours")])
    fill(other, name, [])
    write(other, name, [("k", b"theirs")])
    with other.proxy.fault("empty", times=1) as fault:
        assert "differs" in failures(migrate(ours, other, name, code=1))[f"{name}/k"]
    assert (fault.hits, read(other.s3, name, "k")) == (1, b"theirs")


def test_versions_arrive_once_and_in_order(ours, other, name):
    only(other, "ceph", "minio")
    fill(ours, name, [], versioned=True)
    histories = {"twins": [b"1", b"1", None, b"1", b"2"], "deleted": [b"1", None, None], "marker": [None], "parts": [[b"1"], b"2"]}
    for key, bodies in histories.items():
        for body in bodies:
            write(ours, name, [(key, body)], Tagging="a=b%20c") if body else ours.s3.delete_object(Bucket=name, Key=key)
    # Copies in our own store are dated before the delete marker below them.
    ours.s3.put_object(Bucket=name, Key="dated", Body=b"1")
    ours.s3.delete_object(Bucket=name, Key="dated")
    for body in (b"2", b"3"):
        assert raw(ours.server, "PUT", f"/{name}/dated", {"x-amz-rustfs-last-modified": "2020-01-01T00:00:00.000Z"}, body).status == 200
    ours.s3.delete_object(Bucket=name, Key="dated", VersionId=ours.s3.list_object_versions(Bucket=name)["Versions"][2]["VersionId"])
    migrate(ours, other, name, "--prefix", "dated")
    with other.proxy.fault("lost", "PUT", "/twins", times=1, after=1) as fault:
        migrate(ours, other, name)
    expected = histories | {"deleted": [b"1", None], "marker": [], "parts": [b"1", b"2"], "dated": [b"2", b"3"]}
    assert fault.hits and {key: history(other.s3, name, key) for key in expected} == expected
    assert all(other.s3.get_object_tagging(Bucket=name, Key=key)["TagSet"] == [{"Key": "a", "Value": "b c"}] for key in ("twins", "parts"))
    assert_settled(ours, other, name)

    write(ours, name, [("deleted", b"2"), ("parts", b"3")])
    oldest = ours.s3.list_object_versions(Bucket=name, Prefix="parts")["Versions"][-1]
    ours.s3.delete_object(Bucket=name, Key="parts", VersionId=oldest["VersionId"])
    assert "a version is not at the source" in failures(migrate(ours, other, name, "--overwrite", code=1))[f"{name}/parts"]
    assert [history(other.s3, name, key) for key in ("deleted", "parts")] == [[b"1", None, b"2"], [b"1", b"2", b"3"]]
    assert_settled(ours, other, name, "--prefix", "deleted")


def test_a_locked_bucket_arrives_with_its_locks(ours, other, name):
    only(other, "ceph", "minio")

    def locks(store):
        return {key: lock(store.s3, name, key) for key in ("free", "held", "kept")}

    fill(ours, name, [("free", b"1"), ("held", [b"2"]), ("kept", PARTS)], locked=True)
    retain(ours, name, "kept", "COMPLIANCE", UNTIL + datetime.timedelta(milliseconds=123))
    hold(ours.s3, name, "held")
    ours.s3.put_object_lock_configuration(Bucket=name, ObjectLockConfiguration=DEFAULT)
    assert said(migrate(ours, other, name)) == ""
    assert other.s3.get_object_lock_configuration(Bucket=name)["ObjectLockConfiguration"] == DEFAULT
    assert locks(other) == locks(ours)
    assert_settled(ours, other, name)
    retain(ours, name, "kept", "COMPLIANCE", UNTIL.replace(year=2091))
    hold(ours.s3, name, "held", "OFF")
    ours.s3.put_object_lock_configuration(Bucket=name, ObjectLockConfiguration={"ObjectLockEnabled": "Enabled"})
    write(ours, name, [("later", b"3")])
    migrate(ours, other, name, "--overwrite")
    assert locks(other) == locks(ours)
    # The default retention is in force by now, and Ceph can only shorten what keeps it away.
    mode, until, _ = lock(other.s3, name, "later")
    assert mode is None or until < datetime.datetime.now(datetime.UTC) + datetime.timedelta(minutes=1)


def test_a_bucket_that_cannot_get_locks_gets_no_objects_unless_they_are_given_up(ours, other, name):
    only(other, "ceph", "minio")
    fill(ours, name, [("k", b"1")], locked=True)
    hold(ours.s3, name, "k")
    fill(other, name, [])
    assert "--without locks" in failures(migrate(ours, other, name, code=1))[name] and keys(other.s3, name) == []
    assert migrate(ours, other, name, "--without", "locks")["copied"] == 1


def test_encrypted_objects_stay_encrypted_or_are_refused(ours, other, name):
    fill(ours, name, [("plain", b"1")])
    write(ours, name, [("s3", b"2"), ("s3-parts", PARTS)], ServerSideEncryption="AES256")
    write(ours, name, [("kms", b"3"), ("kms-parts", [b"4"])], **KMS)
    options = []
    if other.kind == "minio":
        encrypt(ours.s3, name)
        write(ours, name, [("by-default", b"5")])
        migrate(ours, other, name)
        for key in keys(ours.s3, name):
            assert other.s3.head_object(Bucket=name, Key=key)["ServerSideEncryption"] == ("AES256" if "s3" in key else "aws:kms")
    else:
        refused = failures(migrate(ours, other, name, code=1))
        assert len(refused) == 4 and all("--without encryption" in why for why in refused.values()), refused
        assert keys(other.s3, name) == ["plain"]
        options = ["--without", "encryption"]
        migrate(ours, other, name, *options)
    assert all(read(other.s3, name, key) == read(ours.s3, name, key) for key in keys(ours.s3, name))
    assert_settled(ours, other, name, *options)


def test_a_default_encryption_is_kept_or_the_bucket_is_not_left_behind(ours, other, name):
    fill(ours, name, [("parts", PARTS)])
    encrypt(ours.s3, name)
    if other.kind == "minio":
        migrate(ours, other, name)
        assert other.s3.head_object(Bucket=name, Key="parts")["ServerSideEncryption"] == "aws:kms"
    else:
        assert "--without encryption" in failures(migrate(ours, other, name, code=1))[name] and name not in buckets(other)


def test_policies_and_users_do_not_go_to_another_store(ours, other, name):
    fill(ours, name, [("k", b"1")])
    ours.s3.put_bucket_policy(Bucket=name, Policy=policy(f"{name}/secret", "Deny", Principal="*"))
    for options in (["--from", ours.url, "--minio-iam", EXPORT], ["--end-read-through"], ["--from", ours.url, "--if-newer"]):
        run = command(ours, other, "--bucket", name, *options)
        assert (run.code, "another maker's store" in run.out + run.err, writes(other)) == (64, True, []), run
    assert [each["what"] for each in migrate(ours, other, name, code=3)["lost_rights"]] == [f"{name}?policy"]
    assert [request.target for request in writes(other)] == [f"/{name}", f"/{name}/k"]


@pytest.mark.long
def test_versions_of_one_second_are_not_copied_twice(ours, careless, name):
    fill(ours, name, [("k", b"1")], versioned=True)
    for body in (b"2", b"3"):
        ours.s3.delete_object(Bucket=name, Key="k")
        write(ours, name, [("k", body)])
    assert migrate(ours, careless, name)["copied"] == 5
    assert_settled(ours, careless, name)


def test_a_store_that_makes_an_older_version_current_fails_the_run(ours, careless, name):
    fill(ours, name, [("k", b"1"), ("k", b"2")], versioned=True)
    careless.replaced = {"HEAD": [("x-amz-version-id", "the-first")]}
    assert "than the newest is current" in failures(migrate(ours, careless, name, code=1))[f"{name}/k"]


def test_a_store_that_does_not_encrypt_gets_no_plaintext(ours, careless, name):
    fill(ours, name, [], versioned=True)
    write(ours, name, [("a", b"1"), ("b", b"2")], ServerSideEncryption="AES256")
    careless.dropped = ["x-amz-server-side-encryption"]
    assert len(failures(migrate(ours, careless, name, "--parallel", 1, code=1))) == 2
    assert [careless.proxy.count("PUT", f"{name}/{key}") for key in "ab"] == [0, 0]
    assert not careless.s3.list_multipart_uploads(Bucket=name).get("Uploads")


def test_garage_gets_only_what_it_keeps(ours, other, name):
    only(other, "garage")
    fill(other, f"{name}-earlier", [])
    fill(ours, name, [("k", b"1"), ("k", b"2")], locked=True)
    write(ours, name, [("tagged", b"3")], Tagging="a=b")
    for options in (["--dry-run"], []):
        assert "--without versions" in failures(migrate(ours, other, name, *options, code=1))[name] and name not in buckets(other)
    for options in (["--dry-run"], []):
        assert "--without tags" in failures(migrate(ours, other, name, "--without", "versions", *options, code=1))[f"{name}/tagged"]
    assert keys(other.s3, name) == ["k"]
    options = ["--without", "versions", "--without", "tags"]
    migrate(ours, other, name, *options)
    assert [read(other.s3, name, key) for key in ("k", "tagged")] == [b"2", b"3"]
    assert_settled(ours, other, name, *options)


def statuses(other, bucket):
    return [rule["Status"] for rule in other.s3.get_bucket_lifecycle_configuration(Bucket=bucket)["Rules"]]


@pytest.mark.parametrize("is_wanted", [True, False])
def test_rules_stay_disabled_until_they_are_read_back_and_the_next_run_settles_them(ours, other, name, is_wanted):
    fill(ours, name, [("k", b"1")])
    set_rules(ours.s3, name, EXPIRY)
    with other.proxy.fault("denied", "GET", "lifecycle", after=1):
        assert list(failures(migrate(ours, other, name, code=1))) == [f"{name}?lifecycle"]
    assert statuses(other, name) == ["Disabled"]
    if not is_wanted:
        ours.s3.delete_bucket_lifecycle(Bucket=name)
    assert said(migrate(ours, other, name)) == ""
    if is_wanted:
        (rule,) = other.s3.get_bucket_lifecycle_configuration(Bucket=name)["Rules"]
        assert (rule["ID"], rule["Status"]) == ("old", "Enabled")
    else:
        with pytest.raises(other.s3.exceptions.ClientError, match=r"404|NoSuchLifecycle"):
            statuses(other, name)


def test_a_rule_that_garage_would_widen_is_never_enabled(ours, other, name):
    only(other, "garage")
    fill(ours, name, [("k", b"1")])
    set_rules(ours.s3, name, EXPIRY | {"Filter": {"Tag": {"Key": "a", "Value": "b"}}})
    with other.proxy.fault("denied", "DELETE", "lifecycle"):
        report = migrate(ours, other, name, code=1)
    assert "still at the destination" in said(report, "failures") and "not copied" not in said(report)
    assert statuses(other, name) == ["Disabled"]
    assert "changes the meaning" in said(migrate(ours, other, name))
    with pytest.raises(other.s3.exceptions.ClientError, match="404"):
        other.s3.get_bucket_lifecycle_configuration(Bucket=name)


def test_keys_that_minio_would_hide_or_rename_are_refused(ours, other, name):
    only(other, "minio")
    odd = ["/lead", "a/b", "x//y", "z__XLDIR__"]
    fill(ours, name, [(key, key.encode()) for key in (*odd, "a", "lead")] + [("folder/", b"")] * 2, versioned=True)
    for copied in (3, 0):
        report = migrate(ours, other, name, code=1)
        assert (set(failures(report)), report["copied"]) == ({f"{name}/{key}" for key in odd}, copied)
    assert "hide the prefix" in failures(migrate(ours, other, name, "--prefix", "a/", code=1))[name]
    assert (keys(other.s3, name), history(other.s3, name, "lead")) == (["a", "folder/", "lead"], [b"lead"])


def test_a_key_that_garage_would_rename_is_refused(ours, other, name):
    only(other, "garage")
    fill(ours, name, [("/lead", b"slash"), ("lead", b"lead")])
    assert set(failures(migrate(ours, other, name, code=1))) == {f"{name}//lead"}
    assert other.s3.get_object(Bucket=name, Key="lead")["Body"].read() == b"lead"
    assert not other.s3.list_multipart_uploads(Bucket=name).get("Uploads")
