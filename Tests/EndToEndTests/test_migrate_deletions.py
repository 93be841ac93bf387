"""What the source deletes between two runs of `rustfs-admin migrate` is removed or named, and nothing else is removed."""

# ruff: noqa: F811
import pytest
from support.admin import rustfs_admin
from support.clients import make_client, raw
from support.migration import VARIABLES, fill, history, migrate, running_source, source  # noqa: F401
from support.server import Server, write_configuration
from test_migrate import failures
from test_migrate_absence import NO_KEY, empty, misanswer, versions


@pytest.fixture(scope="module")
def server(workspace):
    running = Server(workspace / "deletions", write_configuration(workspace / "deletions.yaml"))
    try:
        yield running.start()
    finally:
        running.kill()


@pytest.fixture(scope="module")
def s3(server):
    return make_client(server)


def keys(s3, bucket):
    return [each["Key"] for each in s3.list_objects_v2(Bucket=bucket).get("Contents", [])]


def delete(source, bucket, *names):
    for name in names:
        source.s3.delete_object(Bucket=bucket, Key=name)


def test_the_final_run_removes_only_unchanged_copies(source, server, s3):
    gone = ["erased", "parts", "replaced", "tagged"]
    fill(source, "plain", [(key, [b"1"] if key == "parts" else b"1") for key in [*gone, "kept"]])
    migrate(source, server, "plain")
    delete(source, "plain", *gone)
    s3.put_object(Bucket="plain", Key="replaced", Body=b"1")
    s3.put_object_tagging(Bucket="plain", Key="tagged", Tagging={"TagSet": [{"Key": "a", "Value": "b"}]})
    upload = {"Bucket": "plain", "Key": "own", "UploadId": s3.create_multipart_upload(Bucket="plain", Key="own")["UploadId"]}
    part = {"PartNumber": 1, "ETag": s3.upload_part(**upload, PartNumber=1, Body=b"1")["ETag"]}
    s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": [part]})

    assert set(failures(migrate(source, server, "plain", code=1))) == {"plain/erased", "plain/parts", "plain/tagged"}
    assert migrate(source, server, "plain", "--overwrite", "--keep-extra")["removed"] == 0
    report = migrate(source, server, "plain", "--overwrite", code=1)
    assert (report["removed"], list(failures(report))) == (2, ["plain/tagged"])
    assert {"plain/own", "plain/replaced"} <= {each["what"] for each in report["remarks"]}
    assert keys(s3, "plain") == ["kept", "own", "replaced", "tagged"]


def test_versions_and_markers_that_were_deleted_by_id_go_unless_they_are_locked(source, server, s3):
    writes = [("middle", b"1"), ("middle", b"2"), ("middle", b"3"), ("held", b"1"), ("purged", b"1"), ("undone", b"1")]
    fill(source, "by-id", [*writes, ("purged", None), ("undone", None)], locked=True)
    held = {"Bucket": "by-id", "Key": "held"}
    source.s3.put_object_legal_hold(**held, LegalHold={"Status": "ON"})
    migrate(source, server, "by-id")
    source.s3.put_object_legal_hold(**held, LegalHold={"Status": "OFF"})
    listed = source.s3.list_object_versions(Bucket="by-id")
    doomed = [each for each in listed["Versions"] if each["Key"] in ("held", "purged")] + listed["DeleteMarkers"]
    for each in [*doomed, [each for each in versions(source.s3, "by-id") if each["Key"] == "middle"][1]]:
        source.s3.delete_object(Bucket="by-id", Key=each["Key"], VersionId=each["VersionId"])
    report = migrate(source, server, "by-id", "--overwrite", code=1)
    assert (report["copied"], report["removed"], list(failures(report))) == (0, 4, ["by-id/held"])
    assert [history(s3, "by-id", key) for key in ("held", "middle", "purged", "undone")] == [[b"1"], [b"1", b"3"], [], [b"1"]]


@pytest.mark.parametrize("versioned", [False, True])
def test_a_source_that_denies_an_object_in_only_one_way_has_nothing_removed(source, server, s3, versioned):
    bucket = f"denying-{int(versioned)}"
    fill(source, bucket, [("k", b"1")], versioned=versioned)
    migrate(source, server, bucket)
    misanswer(source, "versions=|list-type=", empty, 100)
    assert migrate(source, server, bucket, "--overwrite", code=1)["removed"] == 0
    source.fault = lambda method, target, status, body: (
        NO_KEY if target.startswith(f"/{bucket}/k") else "prefix=" not in target and "encoding-type" in target and empty(body))
    assert migrate(source, server, bucket, "--overwrite")["removed"] == 0
    assert keys(s3, bucket) == ["k"]


def test_copies_of_another_source_or_without_a_record_are_named_and_kept(source, server, s3):
    fill(source, "unknown", [("k", b"1")])
    migrate(source, server, "unknown")
    delete(source, "unknown", "k")
    assert raw(server, "PUT", "/unknown/earlier", {"x-amz-rustfs-last-modified": "2020-01-01T00:00:00.000Z"}).status == 200
    source.fault = lambda method, target, status, body: (status, body.replace(b"<CreationDate>2", b"<CreationDate>1"))
    assert set(failures(migrate(source, server, "unknown", "--overwrite", code=1))) == {"unknown/earlier", "unknown/k"}
    assert keys(s3, "unknown") == ["earlier", "k"]


def test_a_bucket_that_the_source_has_deleted_is_named(source, server, s3):
    fill(source, "dropped", [("k", b"1")])
    migrate(source, server, "dropped")
    delete(source, "dropped", "k")
    source.s3.delete_bucket(Bucket="dropped")
    s3.create_bucket(Bucket="made-here")
    s3.put_object(Bucket="made-here", Key="k")
    source.fault = lambda method, target, *_: "max-buckets" in target and (200, b"<ListAllMyBucketsResult/>")
    run = rustfs_admin("migrate", "--from", source.url, "--to", server.s3_url, "--overwrite", "--output", "json", environment=VARIABLES)
    assert (run.code, list(failures(run.document)), keys(s3, "dropped")) == (1, ["dropped"], ["k"]), run
