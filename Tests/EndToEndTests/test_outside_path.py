"""Every operation on a bucket whose large bodies are in a real outside store, on a single node and on a cluster."""

import random
import shutil
import types
import uuid

import pytest
import requests
from support import bodies
from support.admin import rustfs_admin
from support.clients import error_of, make_client
from support.cluster import Cluster, wait_until
from support.keyring import encryption_section
from support.migration import fill, migrate, read, running_source, section, source  # noqa: F401
from support.outside import SEGMENT_BYTES, outside_metric, place, stores_section
from support.server import write_configuration
from test_encryption import READING, WRITING
from test_looking_back import client, now
from test_python_client import connect

BLOCK = bodies.BLOCK_BYTES
LONG = random.Random(1).randbytes(SEGMENT_BYTES + 3 * BLOCK + 1)
SHORT, OTHER, PART = LONG[:200_000], LONG[1:300_000], LONG[:5 << 20]


@pytest.fixture(scope="module", params=["local", "replicated"])
def site(request, workspace, make_outside):
    """`far` is the default place, and `cold` has a class. In a cluster, `s3` and `reader` use different nodes."""
    far, cold = make_outside("far"), make_outside("cold")
    directory = workspace / f"outside-path-{request.param}"
    directory.mkdir()
    extra = stores_section(far, cold.settings(storage_class="GLACIER_IR")) + encryption_section(directory / "keys")
    cluster = Cluster(directory, 1 if request.param == "local" else 3, storage={"cache_bytes": 0}, extra=extra)
    try:
        for node in cluster.nodes:
            cluster.write_configuration(node, engine=request.param)
            node.start()
        cluster.wait_until_ready()
        node = cluster.nodes[0]
        wait_until(lambda: rustfs_admin("bucket", "place", "--default", "--in", "far", node=node).code == 0, 30, node.log)
        yield types.SimpleNamespace(far=far, cold=cold, node=node, s3=make_client(node), reader=make_client(cluster.nodes[-1]))
    finally:
        cluster.close()
        shutil.rmtree(directory)


@pytest.fixture
def bucket(site):
    name = uuid.uuid4().hex
    site.s3.create_bucket(Bucket=name)
    return name


def written(site, call):
    """The place of each body that the call writes."""
    def look():
        return {"cold": site.cold.copies(), "far": site.far.copies(), "local": set(bodies.bodies(site.node))}

    before = look()
    call()
    return [name for name, found in look().items() for _ in found - before[name]]


def upload(s3, bucket, parts, options, part_options=None):
    """A part is its bytes, or the arguments of a copy."""
    target = {"Bucket": bucket, "Key": "k"}
    target |= {"UploadId": s3.create_multipart_upload(**target, **options)["UploadId"], **(part_options or {})}
    listed = []
    for number, part in enumerate(parts, 1):
        if isinstance(part, bytes):
            done = s3.upload_part(**target, PartNumber=number, Body=part)
        else:
            done = s3.upload_part_copy(**target, PartNumber=number, **part)["CopyPartResult"]
        listed.append({"PartNumber": number, "ETag": done["ETag"]})
    s3.complete_multipart_upload(**target, MultipartUpload={"Parts": listed})


def fetched_blocks(outside):
    """How many blocks each GET of a segment has asked for since the last call."""
    gets = [each for each in outside.proxy.requests if each.method == "GET" and "/bodies/" in each.target.partition("?")[0]]
    outside.proxy.requests.clear()
    ranges = [map(int, each.headers["range"].removeprefix("bytes=").split("-")) for each in gets]
    return [(last - first) // (BLOCK + 4) + 1 for first, last in ranges]


@pytest.mark.long_but_first
def test_a_body_goes_to_its_class_or_else_its_buckets_place_or_else_the_default(site, bucket):
    def put(body=SHORT, **options):
        places = written(site, lambda: site.s3.put_object(Bucket=bucket, Key="k", Body=body, **options))
        assert read(site.reader, bucket, "k") == body
        return places

    assert put() == put(StorageClass="STANDARD_IA") == ["far"]
    assert put(SHORT[:bodies.INLINE_BYTES], StorageClass="GLACIER_IR") == []
    place(site.node, bucket, "local")
    assert (put(), put(StorageClass="GLACIER_IR")) == (["local"], ["cold"])
    place(site.node, bucket, "cold")
    form = site.s3.generate_presigned_post(bucket, "form")
    assert written(site, lambda: requests.post(form["url"], data=form["fields"], files={"file": SHORT}, timeout=60)) == ["cold"]
    assert read(site.reader, bucket, "form") == SHORT


def test_a_range_fetches_only_its_blocks(site, bucket):
    site.s3.put_object(Bucket=bucket, Key="k", Body=LONG)
    site.far.proxy.requests.clear()
    end = len(LONG) - 1
    for first, last, blocks in [
            (0, end, [64, 4]), (7, 9, [1]), (BLOCK - 1, BLOCK, [2]), (5, 20 * BLOCK, [21]), (SEGMENT_BYTES - 1, SEGMENT_BYTES, [1, 1]),
            (end, end, [1])]:
        assert read(site.reader, bucket, "k", Range=f"bytes={first}-{last}") == LONG[first:last + 1]
        assert fetched_blocks(site.far) == blocks


def test_uploaded_and_copied_parts_go_to_the_uploads_class(site, bucket):
    site.s3.put_object(Bucket=bucket, Key="source", Body=b"x" + PART)
    parts = [PART[::-1], {"CopySource": f"{bucket}/source", "CopySourceRange": f"bytes=1-{len(PART)}"}, b"inline"]
    assert written(site, lambda: upload(site.s3, bucket, parts, {"StorageClass": "GLACIER_IR"})) == ["cold", "cold"]
    site.cold.proxy.requests.clear()
    assert read(site.reader, bucket, "k") == PART[::-1] + PART + b"inline"
    assert read(site.reader, bucket, "k", PartNumber=2) == PART
    assert fetched_blocks(site.cold) == [40, 40, 40]


def test_only_a_change_of_store_writes_the_bytes_again(site, bucket):
    def copy(key, **options):
        places = written(site, lambda: site.s3.copy_object(Bucket=bucket, Key=key, CopySource=f"{bucket}/k", **options))
        assert read(site.reader, bucket, key) == SHORT
        assert site.reader.head_object(Bucket=bucket, Key=key).get("StorageClass") == options.get("StorageClass")
        return places

    site.s3.put_object(Bucket=bucket, Key="old", Body=SHORT)
    assert written(site, lambda: site.s3.rename_object(Bucket=bucket, Key="k", RenameSource="old")) == []
    assert copy("k", StorageClass="STANDARD_IA") == []
    assert copy("k", StorageClass="GLACIER_IR") == ["cold"]
    assert copy("k", StorageClass="GLACIER_IR", MetadataDirective="REPLACE") == []
    assert copy("other") == copy("k", MetadataDirective="REPLACE") == ["far"]


def test_a_locked_version_stays_readable_and_a_rewind_keeps_its_class(site):
    s3, target = site.s3, {"Bucket": "locked", "Key": "k"}
    s3.create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True)
    old = s3.put_object(**target, Body=SHORT, StorageClass="GLACIER_IR", ObjectLockLegalHoldStatus="ON")["VersionId"]
    moment = now()
    s3.put_object(**target, Body=OTHER)
    assert error_of(lambda: s3.delete_object(**target, VersionId=old))[0] == 403
    assert read(site.reader, "locked", "k") == OTHER
    assert read(site.reader, "locked", "k", VersionId=old) == read(client(site.node, as_of=moment), "locked", "k") == SHORT
    assert written(site, lambda: rustfs_admin("bucket", "rewind", "--bucket", "locked", "--to", moment, "--yes", node=site.node)) == ["cold"]
    assert read(site.reader, "locked", "k") == SHORT


@pytest.mark.parametrize("kind", ["kms", "customer"])
def test_the_store_sees_only_ciphertext(site, bucket, kind):
    before = site.far.segments()
    upload(site.s3, bucket, [PART, SHORT], WRITING[kind], READING[kind])
    assert [LONG[100:132] in site.far.get(key) for key in site.far.segments() if key not in before] == [False, False]
    site.far.proxy.requests.clear()
    assert read(site.reader, bucket, "k", **READING[kind]) == PART + SHORT
    assert fetched_blocks(site.far) == [41, 2]
    assert read(site.reader, bucket, "k", Range="bytes=1100000-1100009", **READING[kind]) == PART[1_100_000:1_100_010]
    # The first one has the nonce.
    assert fetched_blocks(site.far) == [1, 1]


def test_grpc_uses_the_same_place(site, bucket):
    with connect(site.node) as rpc:
        assert written(site, lambda: rpc.upload_object(bucket, "k", iter([SHORT, OTHER]))) == ["far"]
        with rpc.download_object(bucket, "k", offset=5) as download:
            assert download.read() == SHORT[5:] + OTHER


def test_refused_and_broken_uploads_release_their_copies(site, bucket):
    def copies():
        return [outside_metric(site.node, "copies", store="far", state=state) for state in ("reserved", "released")]

    site.s3.put_object(Bucket=bucket, Key="k", Body=SHORT)
    released = copies()[1]
    assert error_of(lambda: site.s3.put_object(Bucket=bucket, Key="k", Body=OTHER, IfNoneMatch="*"))[0] == 412
    with bodies.PiecewisePut(site.node, f"/{bucket}/k", len(LONG)) as put:
        put.send(SHORT)
        wait_until(lambda: copies()[0] == 1, 20, copies)
    wait_until(lambda: copies() == [0, released + 2], 20, copies)
    assert read(site.reader, bucket, "k") == SHORT


def start_with(server, *entries, extra=""):
    write_configuration(server.configuration, stores_section(*entries) + extra)
    return make_client(server.restart())


@pytest.fixture
def placed(own_server, outside):
    """A client of a server whose object files/k is in the store."""
    s3 = start_with(own_server, outside)
    s3.create_bucket(Bucket="files")
    place(own_server, "files", "far")
    s3.put_object(Bucket="files", Key="k", Body=PART)
    return s3


def test_in_an_outage_cached_ranges_are_served_and_partly_cached_ones_fail_before_their_header(own_server, outside, placed):
    start = f"bytes=0-{BLOCK - 1}"
    read(placed, "files", "k", Range=start)
    wait_until(lambda: outside_metric(own_server, "cache_bytes"), 20, "the cache")
    with outside.proxy.fault("denied"):
        assert read(placed, "files", "k", Range=start) == PART[:BLOCK]
        status, _, response = error_of(lambda: placed.get_object(Bucket="files", Key="k"))
    assert (status, response["Error"]["Message"]) == (503, "The outside store far refuses this server's key. Please try again.")
    assert read(placed, "files", "k") == PART


def test_a_wrong_or_dropped_store_is_refused(own_server, outside, placed):
    s3 = start_with(own_server, outside.settings(prefix="elsewhere"))
    wait_until(lambda: "lacks this cluster's marker" in own_server.log_tail(), 20, "the probe")
    for call in [lambda: read(s3, "files", "k"), lambda: s3.put_object(Bucket="files", Key="new", Body=SHORT)]:
        status, _, response = error_of(call)
        assert status == 503 and "lacks this cluster's marker" in response["Error"]["Message"]
    assert outside.keys("elsewhere") == {}

    own_server.kill()
    write_configuration(own_server.configuration)
    own_server.start(wait=False)
    assert own_server.process.wait(30) != 0
    wait_until(lambda: "'far'. Add it to stores" in own_server.log_tail(5), 20, own_server.log_tail)
    assert read(start_with(own_server, outside), "files", "k") == PART


@pytest.mark.long
def test_read_through_copies_objects_to_the_buckets_place(source, own_server, outside):  # noqa: F811
    fill(source, "placed", [("k", SHORT)])
    migrate(source, own_server.start(), "placed", "--no-objects")
    s3 = start_with(own_server, outside, extra=section(source, "placed"))
    place(own_server, "placed", "far")
    s3.put_object_tagging(Bucket="placed", Key="k", Tagging={"TagSet": [{"Key": "a", "Value": "b"}]})
    assert read(s3, "placed", "k") == SHORT
    assert fetched_blocks(outside) == [2]
