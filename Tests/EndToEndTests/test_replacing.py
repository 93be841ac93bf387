"""Neither unreadable content nor a time that a client supplies may cost a bucket its good version."""

import re
import types
import uuid

import pytest
from support import bodies
from support.admin import rustfs_admin
from support.clients import error_of, make_client
from support.cluster import Cluster, wait_until
from support.keys import new_key
from support.migration import read
from support.outside import SEGMENT_BYTES, place, stores_section
from support.rpc import Store, failure
from test_lifecycle import put_rules, rule, wait_for_value
from test_looking_back import client, now

SMALL, LARGE = b"s" * 200_000, b"l" * (SEGMENT_BYTES + 1)
MAIN_KEY, SPARE_KEY = new_key("main"), new_key("spare")


@pytest.fixture(scope="module")
def site(workspace, make_outside):
    far, directory = make_outside("far"), workspace / "replacing"
    directory.mkdir()
    keyring = directory / "keys"
    keyring.touch(0o600)
    keyring.write_text(MAIN_KEY + SPARE_KEY)
    cluster = Cluster(directory, 1, extra=stores_section(far) + f"encryption: {{keyring_file: '{keyring}'}}\nlifecycle: {{day_seconds: 1}}\n")
    try:
        node = cluster.nodes[0]
        cluster.write_configuration(node, engine="local")
        node.start()
        cluster.wait_until_ready()
        yield types.SimpleNamespace(far=far, node=node, s3=make_client(node), keyring=keyring)
    finally:
        cluster.close()


@pytest.fixture
def bucket(site):
    name = uuid.uuid4().hex
    site.s3.create_bucket(Bucket=name)
    site.s3.put_bucket_versioning(Bucket=name, VersioningConfiguration={"Status": "Enabled"})
    return name


def lose_files(site):
    saved = {path: path.read_bytes() for path in bodies.bodies(site.node).values()}
    for path in saved:
        path.unlink()
    return lambda: [path.write_bytes(data) for path, data in saved.items()]


def lose_last_segments(site):
    saved = {key: site.far.get(key) for key, size in site.far.segments().items() if size < SEGMENT_BYTES}
    for key in saved:
        site.far.delete(key)
    return lambda: [site.far.put(key, data) for key, data in saved.items()]


def retire_key(site):
    def load(text):
        count, new = site.node.log().count("keyring was reloaded"), site.keyring.with_suffix(".new")
        new.touch(0o600)
        new.write_text(text)
        new.replace(site.keyring)
        wait_until(lambda: site.node.log().count("keyring was reloaded") > count, 30, site.node.log)

    load(MAIN_KEY)
    return lambda: load(MAIN_KEY + SPARE_KEY)


def rewind(site, bucket, moment):
    return rustfs_admin("bucket", "rewind", "--bucket", bucket, "--to", moment, "--yes", node=site.node)


@pytest.mark.long_but_first
@pytest.mark.parametrize(("lose", "where", "body", "options", "statuses"), [
    (lose_files, "local", SMALL, {}, (500, 400)),
    (lose_last_segments, "far", LARGE, {}, (500, 400)),
    (retire_key, "local", b"inline", {"ServerSideEncryption": "aws:kms", "SSEKMSKeyId": "spare"}, (503, 503)),
], ids=["file", "segment", "key"])
def test_unreadable_content_replaces_nothing_until_it_is_repaired(site, bucket, lose, where, body, options, statuses):
    s3, live = site.s3, {"Bucket": bucket, "Key": "live/k"}
    place(site.node, bucket, where)
    for key in ("next/k", "next/other", "next/other"):
        s3.put_object(Bucket=bucket, Key=key, Body=b"earlier")
    s3.put_object(Bucket=bucket, Key="next/k", Body=body, **options)
    # A cached copy must not count.
    assert read(s3, bucket, "next/k") == body
    s3.put_object(**live, Body=b"good")
    upload = live | {"UploadId": s3.create_multipart_upload(**live, **options)["UploadId"]}
    upload["MultipartUpload"] = {"Parts": [{"PartNumber": 1, "ETag": s3.upload_part(**upload, PartNumber=1, Body=body)["ETag"]}]}
    calls = [lambda: s3.rename_object(**live, RenameSource="next/k"), lambda: s3.complete_multipart_upload(**upload)]

    def noncurrent():
        return [each["Key"] for each in s3.list_object_versions(Bucket=bucket, Prefix="next/")["Versions"] if not each["IsLatest"]]

    def spared():
        return float(re.search(r"^rustfs_metadata_lifecycle_spared_total (\S+)$", site.node.admin("/metrics")[1], re.MULTILINE)[1])

    repair = lose(site)
    try:
        assert tuple(error_of(call)[0] for call in calls) == statuses
        assert failure(lambda: Store(site.node.grpc_address).RenamePrefix(bucket=bucket, prefix="next/", new_prefix="live/"))[0] in ("INTERNAL", "UNAVAILABLE")
        assert read(s3, bucket, "live/k") == b"good"
        before = spared()
        put_rules(s3, bucket, rule("next/", NoncurrentVersionExpiration={"NoncurrentDays": 1}))
        wait_for_value(lambda: (spared() > before + 1, noncurrent()), (True, ["next/k"]))
        assert "newer version was unreadable" in rustfs_admin("lifecycle", "status", node=site.node).out
    finally:
        repair()
    wait_for_value(noncurrent, [])
    for call in calls:
        call()
        assert read(s3, bucket, "live/k") == body


@pytest.mark.parametrize("where", ["local", "far"])
@pytest.mark.parametrize("size", [1 << 20, 17 << 20])
def test_damage_in_a_small_body_or_that_a_read_has_found_stops_a_rename(site, bucket, where, size):
    s3, live = site.s3, {"Bucket": bucket, "Key": "live"}

    def stored():
        return set(site.far.segments() if where == "far" else bodies.bodies(site.node).values())

    place(site.node, bucket, where)
    s3.put_object(**live, Body=b"good")
    before = stored()
    s3.put_object(Bucket=bucket, Key="next", Body=bytes(size))
    first, flip = min(stored() - before), site.far.flip if where == "far" else bodies.flip
    flip(first, 600_000)
    if size > 16 << 20:
        assert error_of(lambda: s3.get_object(Bucket=bucket, Key="next", Range="bytes=590000-610000"))[0] == 500
    assert error_of(lambda: s3.rename_object(**live, RenameSource="next"))[0] == 500
    assert read(s3, bucket, "live") == b"good"
    flip(first, 600_000)
    s3.rename_object(**live, RenameSource="next")


def test_a_rewind_does_not_replace_an_object_with_a_version_whose_key_is_retired(site, bucket):
    site.s3.put_object(Bucket=bucket, Key="k", Body=b"secret", ServerSideEncryption="aws:kms", SSEKMSKeyId="spare")
    moment = now()
    site.s3.put_object(Bucket=bucket, Key="k", Body=b"good")
    repair = retire_key(site)
    run = rewind(site, bucket, moment)
    repair()
    assert run.code != 0 and "cannot be decrypted" in run.err and "spare" in run.err, run
    assert read(site.s3, bucket, "k") == b"good"


def test_a_rewind_undoes_a_write_that_imitates_the_time_and_the_etag_of_the_old_version(site, bucket):
    target = {"Bucket": bucket, "Key": "k"}
    site.s3.put_object(**target, Body=b"same", ContentType="text/plain")
    listed, moment = site.s3.list_objects_v2(Bucket=bucket)["Contents"], now()
    time = listed[0]["LastModified"].isoformat(timespec="milliseconds").replace("+00:00", "Z")
    writer = make_client(site.node)
    writer.meta.events.register("before-sign.s3", lambda request, **_: request.headers.add_header("x-amz-rustfs-last-modified", time))
    writer.put_object(**target, Body=b"same", ContentType="text/html")
    assert site.s3.list_objects_v2(Bucket=bucket)["Contents"] == listed
    assert client(site.node, as_of=moment).head_object(**target)["ContentType"] == "text/plain"
    assert rewind(site, bucket, moment).code == 0
    assert site.s3.head_object(**target)["ContentType"] == "text/plain"
