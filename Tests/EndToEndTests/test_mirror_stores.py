"""Mirrors into a real store: Ceph here, and MinIO and Garage in script/conformance. boto3 reads the copies from the store itself."""

import contextlib
import hashlib
import json
import os
import urllib.parse

import pytest
from support.admin import rustfs_admin
from support.certificates import Certificate
from support.clients import make_client
from support.cluster import wait_until
from support.keyring import encryption_section
from support.outside import mirrors_section
from support.server import write_configuration

BUCKET = "files"
MIB = 1 << 20
HEADERS = {
    "ContentType": "text/csv; charset=utf-8", "CacheControl": "max-age=60, public", "ContentEncoding": "br", "ContentLanguage": "de",
    "ContentDisposition": 'attachment; filename="a b.csv"', "Metadata": {"owner": "Ann B. Smith", "with_underscore": "a=b&c"},
}
TAGGING = "team=a%20b&path=%2Fx%2By%3D%40%3A&empty="
ENABLED = {"Status": "Enabled"}
SSE_S3, SSE_KMS = {"ServerSideEncryption": "AES256"}, {"ServerSideEncryption": "aws:kms", "SSEKMSKeyId": "second"}
SSE_C = {"SSECustomerAlgorithm": "AES256", "SSECustomerKey": "k" * 32}


class Mirror:
    """A server with the bucket `files`, which is mirrored into `target` once `start` is called."""

    def __init__(self, server, target, directory):
        self.server, self.target, self.kind = server, target, target.kind
        self.encryption, self.settings = encryption_section(directory / "keyring"), {}
        self.restart("")
        self.s3.create_bucket(Bucket=BUCKET)

    def restart(self, section):
        self.server.stop()
        write_configuration(self.server.configuration, self.encryption + section)
        self.s3 = make_client(self.server.start())

    def start(self, **settings):
        """Returns when the first comparison has ended, so that only the change feed can bring later writes."""
        self.settings |= settings
        self.restart(mirrors_section(self.target.mirror(BUCKET, **self.settings)))
        wait_until(lambda: self.status()["state"] == "following", 60, self.status)

    def status(self):
        return json.loads(self.server.admin("/mirrors")[1])["mirrors"][0]

    def put(self, key, size=100, **options):
        return self.s3.put_object(Bucket=BUCKET, Key=key, Body=os.urandom(size), **options)

    def upload(self, key, sizes, **options):
        upload = {"Bucket": BUCKET, "Key": key, "UploadId": self.s3.create_multipart_upload(Bucket=BUCKET, Key=key, **options)["UploadId"]}
        parts = [
            {"PartNumber": number, "ETag": self.s3.upload_part(**upload, PartNumber=number, Body=os.urandom(size))["ETag"]}
            for number, size in enumerate(sizes, 1)]
        self.s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": parts})

    def tag(self, key, tags, **version):
        tagging = {"TagSet": [{"Key": name, "Value": value} for name, value in tags.items()]}
        self.s3.put_object_tagging(Bucket=BUCKET, Key=key, Tagging=tagging, **version)

    def describe(self, s3, **which):
        reply = s3.get_object(**which)
        tags = [] if self.kind == "garage" else s3.get_object_tagging(**which)["TagSet"]
        # Ceph turns underscores into hyphens.
        metadata = {name.lower().replace("-", "_"): value for name, value in reply["Metadata"].items()}
        return {name: reply[name] for name in HEADERS if reply.get(name)} | {
            "Metadata": metadata,
            "md5": hashlib.md5(reply["Body"].read()).hexdigest(), "tags": {tag["Key"]: tag["Value"] for tag in tags}}

    def ours(self, without=()):
        keys = [entry["Key"] for entry in self.s3.list_objects_v2(Bucket=BUCKET).get("Contents", [])]
        return {key: self.describe(self.s3, Bucket=BUCKET, Key=key) for key in keys if key not in without}

    def theirs(self, unlisted=()):
        found = {}
        for key in {*self.target.keys(), *unlisted}:
            with contextlib.suppress(self.target.s3.exceptions.NoSuchKey):
                found[key] = self.describe(self.target.s3, Bucket=self.target.bucket, Key=key)
        return found

    def head(self, key):
        return self.target.s3.head_object(Bucket=self.target.bucket, Key=key)

    def history(self, s3, bucket):
        """Each key's versions, newest first, and whether a delete marker hides them."""
        listed, found = s3.list_object_versions(Bucket=bucket), {}
        hidden = {marker["Key"] for marker in listed.get("DeleteMarkers", []) if marker["IsLatest"]}
        for entry in listed.get("Versions", []):
            version = self.describe(s3, Bucket=bucket, Key=entry["Key"], VersionId=entry["VersionId"])
            found.setdefault(entry["Key"], {"hidden": entry["Key"] in hidden, "versions": []})["versions"].append(version)
        return found

    def expect(self, wanted=None, skipped=None, look=None):
        """Waits until the target has exactly what is wanted, which is by default all that we have.

        `skipped` maps each key that the status must name to a part of its reason.
        """
        wanted, skipped = self.ours() if wanted is None else wanted, skipped or {}

        def is_settled():
            status = self.status()
            reasons = {entry["key"]: entry["reason"] for entry in status["skipped"]}
            is_idle = status["state"] == "following" and not status["lag_ms"]
            # The mirror learns that MinIO hides a key only when it lists that key.
            named = {key for key, reason in reasons.items() if "MinIO hides" not in reason}
            is_named = named == skipped.keys() and all(part in reasons[key] for key, part in skipped.items())
            return is_idle and is_named and status["skipped_count"] == len(reasons)

        # MinIO does not list `a/b` beside `a`.
        look = look or (lambda: self.theirs(unlisted=wanted))
        with contextlib.suppress(AssertionError):
            wait_until(lambda: look() == wanted and is_settled(), 30, "")
        assert look() == wanted, self.status()
        assert is_settled(), self.status()
        self.expected = (wanted, skipped, look)
        # MinIO lists uploads by their whole key, and without one it lists those of all buckets.
        begun = {request.target.partition("?")[0].split("/", 2)[2] for request in self.target.proxy.requests if request.method == "POST"}
        for prefix in {*wanted, *map(urllib.parse.unquote, begun)} if self.kind == "minio" else [""]:
            assert not self.target.s3.list_multipart_uploads(Bucket=self.target.bucket, Prefix=prefix).get("Uploads")

    def expect_nothing_more(self):
        """Neither a restart nor a new name, with which it has to compare every object in full, makes the mirror copy anything."""
        for settings in ({}, {"name": "renamed"}):
            self.start(**settings)
            self.expect(*self.expected)
            assert (self.status()["copied"], self.status()["deleted"]) == (0, 0)
        run = rustfs_admin("mirror", "compare", "renamed", "--endpoint", self.server.admin_url)
        skipped = self.expected[1]
        assert run.code == (1 if skipped else 0) and all(key in run.out for key in skipped), run

    def sent(self, key):
        return sum(self.target.proxy.count(method, f"/{key}") for method in ("PUT", "POST"))

    def enable_versions(self):
        if self.kind == "garage":
            pytest.skip("Garage has no versions")
        self.s3.put_bucket_versioning(Bucket=BUCKET, VersioningConfiguration=ENABLED)
        self.target.s3.put_bucket_versioning(Bucket=self.target.bucket, VersioningConfiguration=ENABLED)

    def expect_versions(self, wanted=None):
        self.expect(wanted or self.history(self.s3, BUCKET), look=lambda: self.history(self.target.s3, self.target.bucket))


@pytest.fixture
def mirror(own_server, outside, tmp_path):
    return Mirror(own_server, outside, tmp_path)


@pytest.fixture
def secure_mirror(own_server, make_outside, tmp_path):
    authority = Certificate(tmp_path, "authority")
    certificate = authority.issue()
    mirror = Mirror(own_server, make_outside(tls=(certificate.file, certificate.key_file)), tmp_path)
    mirror.settings["ca_file"] = authority.file
    return mirror


def test_content_metadata_and_tags_arrive_and_follow_their_changes(mirror):
    def write(era):
        for name, size in {"empty": 0, "small": 100, "large": 3 * MIB}.items():
            mirror.put(f"{era}/{name}", size)
        mirror.upload(f"{era}/parts", [5 * MIB + 1, 7], Tagging=TAGGING, **HEADERS)
        mirror.put(f"{era}/described", Tagging=TAGGING, **HEADERS)

    def untagged(*keys):
        return dict.fromkeys(keys if mirror.kind == "garage" else (), "without its tags")

    write("old")
    # Without the proxy, the mirror meets the store's own way with connections.
    mirror.start(url=mirror.target.s3.meta.endpoint_url)
    write("new")
    mirror.expect(skipped=untagged("old/parts", "old/described", "new/parts", "new/described"))
    assert HEADERS.items() <= mirror.theirs()["new/parts"].items()
    for key in mirror.ours():
        assert mirror.head(key)["ETag"] == mirror.s3.head_object(Bucket=BUCKET, Key=key)["ETag"], key
    assert mirror.status()["copied"] == 10

    mirror.tag("old/large", {"added": "later"})
    mirror.tag("old/described", {"team": "other"})
    mirror.s3.delete_object_tagging(Bucket=BUCKET, Key="old/parts")
    mirror.s3.copy_object(
        Bucket=BUCKET, Key="new/large", CopySource=f"{BUCKET}/new/large", MetadataDirective="REPLACE", Metadata={"same": "bytes"})
    mirror.put("new/described")
    mirror.expect(skipped=untagged("old/large", "old/described", "new/parts"))
    assert mirror.status()["copied"] == 12
    mirror.expect_nothing_more()


@pytest.mark.long
def test_blanks_in_metadata_do_not_stop_the_mirror(mirror):
    mirror.put("spaces", ContentDisposition="two  spaces")
    mirror.start()
    mirror.put("tab", 3 * MIB, Metadata={"note": "a\ttab"})
    mirror.upload("parts", [100], Metadata={"note": "a\ttab"})
    wanted = mirror.ours()
    # These stores reject a correct signature of such a header.
    if mirror.kind == "garage":
        wanted["spaces"]["ContentDisposition"] = "two spaces"
    if mirror.kind != "minio":
        wanted["tab"]["Metadata"] = wanted["parts"]["Metadata"] = {"note": "a tab"}
    mirror.expect(wanted)
    mirror.expect_nothing_more()


def test_an_object_is_copied_even_if_its_tags_are_refused(mirror):
    if mirror.kind != "minio":
        pytest.skip("only MinIO refuses these tags")
    mirror.put("old", Tagging="town=K%C3%B6ln")
    mirror.start()
    mirror.upload("new", [100], Tagging="town=K%C3%B6ln")
    mirror.expect({key: each | {"tags": {}} for key, each in mirror.ours().items()}, dict.fromkeys(["old", "new"], "refuses its tags"))
    for key in ("old", "new"):
        mirror.tag(key, {"town": "Cologne"})
    mirror.expect()


@pytest.mark.long
@pytest.mark.parametrize("has_versions", [False, pytest.param(True, marks=pytest.mark.long)])
def test_odd_keys_keep_their_names_or_are_named_as_skipped(mirror, has_versions):
    keys = [
        "a b", " padded ", "a+b", "100%", "%2F", "a?b=c&d#e", "<'\">", "back\\slash", "tab\tand\nline", "grüße/日本語/🙂", "e\u0301", "\u00e9",
        "folder/", "folder/inside", "empty/", "a", "a/b", "a//b", "/a", "/alone", "x/../y", "x" * 300]
    # Both drop a leading slash, so `/a` would replace `a`.
    refused = {"minio": ["/a", "/alone", "a//b", "x/../y", "x" * 300], "garage": ["/a", "/alone"]}.get(mirror.kind, [])
    if has_versions:
        mirror.enable_versions()
    for era in ("old", "new"):
        for key in keys:
            mirror.put(key, 0 if key.endswith("/") else 100, Metadata={"era": era})
        if era == "old":
            mirror.start()
        mirror.expect(mirror.ours(without=refused), dict.fromkeys(refused, ""))
    mirror.expect_nothing_more()
    assert ("a/b" in [each["key"] for each in mirror.status()["skipped"]]) == (mirror.kind == "minio")
    mirror.start(copy_deletions=True)
    for key in ("a", "/alone", "folder/", "a+b", "\u00e9"):
        mirror.s3.delete_object(Bucket=BUCKET, Key=key)
    mirror.expect(mirror.ours(without=refused), {key: "" for key in refused if has_versions or key != "/alone"})


@pytest.mark.long
def test_only_the_prefix_is_copied_and_deletions_only_on_request(mirror):
    mirror.target.put("in/theirs", b"not ours")
    for key in ("in/kept", "in/deleted", "out"):
        mirror.put(key)
    wanted = mirror.ours(without=["out"]) | mirror.theirs()
    mirror.start(prefix="in/")
    mirror.s3.delete_object(Bucket=BUCKET, Key="in/kept")
    mirror.put("in/later")
    wanted |= mirror.ours(without=["out"])
    mirror.expect(wanted)
    mirror.expect_nothing_more()
    mirror.start(copy_deletions=True, name="deleting")
    mirror.s3.delete_objects(Bucket=BUCKET, Delete={"Objects": [{"Key": "in/deleted"}, {"Key": "in/theirs"}]})
    del wanted["in/deleted"]
    mirror.expect(wanted)
    assert mirror.status()["deleted"] == 1


@pytest.mark.long
def test_versions_and_delete_markers_arrive_once_and_in_order(mirror):
    def write(era):
        first = mirror.put(f"{era}/many", Tagging="first=yes")["VersionId"]
        for size in (0, 0, 200_000, 100):
            mirror.put(f"{era}/many", size, Metadata={"size": str(size)})
        mirror.upload(f"{era}/many", [100])
        for key in (f"{era}/back", f"{era}/gone"):
            mirror.put(key)
            mirror.s3.delete_object(Bucket=BUCKET, Key=key)
        mirror.put(f"{era}/back")
        return first

    mirror.enable_versions()
    first = write("old")
    mirror.start(copy_deletions=True)
    write("new")
    mirror.expect_versions()
    mirror.tag("old/many", {"first": "still"}, VersionId=first)
    mirror.expect_versions()
    wanted = mirror.history(mirror.s3, BUCKET)
    assert [len(wanted[f"new/{key}"]["versions"]) for key in ("many", "back", "gone")] == [6, 2, 1] and wanted["new/gone"]["hidden"]
    mirror.s3.delete_object(Bucket=BUCKET, Key="old/many", VersionId=first)
    mirror.expect_versions(wanted)
    mirror.expect_nothing_more()
    markers = mirror.target.s3.list_object_versions(Bucket=mirror.target.bucket)["DeleteMarkers"]
    assert sorted(marker["Key"] for marker in markers) == ["new/back", "new/gone", "old/back", "old/gone"]


@pytest.mark.long
def test_a_target_without_versions_gets_the_current_objects(mirror):
    mirror.s3.put_bucket_versioning(Bucket=BUCKET, VersioningConfiguration=ENABLED)
    versions = [mirror.put(key)["VersionId"] for key in ("gone", "reverted", "reverted")]
    mirror.start(copy_deletions=True)
    mirror.expect()
    mirror.s3.delete_object(Bucket=BUCKET, Key="gone")
    mirror.s3.delete_object(Bucket=BUCKET, Key="reverted", VersionId=versions[-1])
    mirror.expect()
    assert mirror.theirs().keys() == {"reverted"}
    mirror.expect_nothing_more()


@pytest.mark.long
def test_a_target_that_locks_by_default_takes_every_object(mirror):
    mirror.enable_versions()
    s3, bucket = mirror.target.s3, mirror.target.bucket
    s3.delete_bucket(Bucket=bucket)
    s3.create_bucket(Bucket=bucket, ObjectLockEnabledForBucket=True)
    rule = {"DefaultRetention": {"Mode": "GOVERNANCE", "Days": 1}}
    s3.put_object_lock_configuration(Bucket=bucket, ObjectLockConfiguration={"ObjectLockEnabled": "Enabled", "Rule": rule})
    mirror.put("empty", 0)
    mirror.upload("parts", [5 * MIB, 7])
    mirror.start(copy_deletions=True)
    for key in ("twice", "twice", "gone"):
        mirror.put(key)
    mirror.s3.delete_object(Bucket=BUCKET, Key="gone")
    mirror.expect_versions()
    assert mirror.head("twice")["ObjectLockMode"] == "GOVERNANCE"
    mirror.expect_nothing_more()


def write_secrets(mirror, era):
    """Returns the keys of the objects that the server can decrypt."""
    mirror.put(f"{era}-plain")
    mirror.put(f"{era}-customer", **SSE_C)
    for name, how in (("s3", SSE_S3), ("kms", SSE_KMS)):
        mirror.put(f"{era}-{name}-small", **how)
        mirror.upload(f"{era}-{name}-parts", [5 * MIB, 7], **how)
    return [f"{era}-{name}-{kind}" for name in ("s3", "kms") for kind in ("small", "parts")]


def check_secrets(mirror, refusal):
    """`refusal` is a part of the reason why encrypted objects are skipped, or None if they are copied."""
    secrets = write_secrets(mirror, "old")
    mirror.start()
    secrets += write_secrets(mirror, "new")
    skipped = dict.fromkeys(["old-customer", "new-customer"], "SSE-C") | dict.fromkeys(secrets if refusal else [], refusal)
    mirror.expect(mirror.ours(without=skipped), skipped)
    mirror.expect_nothing_more()
    assert [key for key in skipped if mirror.sent(key)] == [] and mirror.sent("new-plain")
    for key in [] if refusal else secrets:
        assert "ServerSideEncryption" in mirror.head(key), key


@pytest.mark.long
def test_encrypted_objects_go_only_to_a_store_that_encrypts_them(secure_mirror):
    # Garage accepts the request to encrypt, and ignores it.
    check_secrets(secure_mirror, {"minio": None, "garage": "does not encrypt", "ceph": "encrypt"}[secure_mirror.kind])


@pytest.mark.long
def test_encrypted_objects_are_not_sent_without_tls(mirror):
    check_secrets(mirror, "not https")


@pytest.mark.long
@pytest.mark.parametrize("has_versions", [False, True])
@pytest.mark.parametrize("default", [{"SSEAlgorithm": "AES256"}, {"SSEAlgorithm": "aws:kms", "KMSMasterKeyID": "test"}], ids=["s3", "kms"])
def test_a_target_that_encrypts_by_default_gets_each_object_once(secure_mirror, default, has_versions):
    mirror = secure_mirror
    if mirror.kind != "minio":
        pytest.skip("only this MinIO has a key service")
    if has_versions:
        mirror.enable_versions()
    mirror.target.s3.put_bucket_encryption(
        Bucket=mirror.target.bucket, ServerSideEncryptionConfiguration={"Rules": [{"ApplyServerSideEncryptionByDefault": default}]})
    mirror.put("empty", 0)
    mirror.upload("parts", [5 * MIB, 7])
    # The check replaces these with objects of the same sizes.
    write_secrets(mirror, "new")
    check_secrets(mirror, None)
    keys = mirror.ours(without=["old-customer", "new-customer"])
    assert {mirror.head(key)["ServerSideEncryption"] for key in keys} == {default["SSEAlgorithm"]}
    if has_versions:
        versions = mirror.history(mirror.target.s3, mirror.target.bucket)
        assert {key: len(each["versions"]) for key, each in versions.items()} == {key: 1 + key.startswith("new") for key in keys}
