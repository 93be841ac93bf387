"""The client for Python (clients/python), as its users have it."""

import concurrent.futures
import contextlib
import io
import itertools
import os
import random
import re
import signal
import subprocess
import sys
import time

import grpc
import pytest
from google.protobuf import descriptor_pb2

from support.cluster import wait_until
from support.rpc import CLIENT, Store, messages
from support.server import ROOT, USERS
from test_process import make_certificate, start_with_tls
from test_rename import fill

from rustfs_metadata import (  # isort: skip  (support.rpc has found it)
    Attributes, ChangeKind, ChangesExpired, Client, Eventual, ExternalBody, HistoryChanged, InvalidRequest, InvalidState, NotFound,
    OutcomeUnknown, Part, Position, PreconditionFailed, Unauthenticated, Unavailable, Versioning, WriteConsistency)


def connect(*servers, keys=USERS["root"], **options):
    return Client([each.grpc_address for each in servers], access_key=keys[0], secret_key=keys[1], **options)


@pytest.fixture(scope="module")
def client(server):
    with connect(server) as client:
        yield client


@pytest.fixture
def cluster(own_cluster):
    return own_cluster().start()


def test_the_tour(cluster, tmp_path):
    """Installs the client as its README says, runs the README's code, and compares what it prints with the comments behind `print`."""
    subprocess.run(
        [sys.executable, "-m", "pip", "install", "--quiet", "--disable-pip-version-check", "--no-deps", "--target", tmp_path, CLIENT],
        check=True, timeout=120)
    assert (tmp_path / "rustfs_metadata" / "py.typed").exists()
    text = (CLIENT / "README.md").read_text()
    code = "\n".join(re.findall(r"```python\n(.*?)```", text, re.DOTALL))
    for port, node in zip((9200, 9201, 9202), cluster.nodes):
        assert f"127.0.0.1:{port}" in code
        code = code.replace(f"127.0.0.1:{port}", node.grpc_address)
    # docs/guide/tour.md leaves its bucket behind, and node 3 dead.
    with connect(*cluster.nodes) as earlier:
        earlier.create_bucket(re.search(r"s3 mb s3://(\S+)", (ROOT / "docs/guide/tour.md").read_text())[1])
    cluster.nodes[2].kill()
    tour = subprocess.run(
        [sys.executable, "-c", code], cwd=tmp_path, env={**os.environ, "PYTHONPATH": str(tmp_path)}, capture_output=True, text=True,
        timeout=60)
    assert (tour.returncode, tour.stderr) == (0, "")
    assert tour.stdout.splitlines() == re.findall(r"print\(.*\)  # (.*)", code)


def test_types_and_messages_are_right(tmp_path):
    checked = subprocess.run([sys.executable, "-m", "mypy", f"--cache-dir={tmp_path}"], cwd=CLIENT, capture_output=True, text=True)
    assert checked.returncode == 0, checked.stdout
    proto = "rustfs/metadata/v1/metadata.proto"
    subprocess.run(
        [sys.executable, "-m", "grpc_tools.protoc", "-I", ROOT / "Protos", f"--descriptor_set_out={tmp_path / 'set'}", proto], check=True)
    generated = descriptor_pb2.FileDescriptorProto.FromString(messages.DESCRIPTOR.serialized_pb)
    current = descriptor_pb2.FileDescriptorSet.FromString((tmp_path / "set").read_bytes()).file[0]
    for message in itertools.chain([current], current.message_type):
        clear_json_names(message)
    assert generated == current, "run script/protos"


def clear_json_names(message):
    for nested in getattr(message, "nested_type", []):
        clear_json_names(nested)
    for field in getattr(message, "field", []):
        field.ClearField("json_name")


def test_errors_say_what_was_decided(server, client, bucket):
    with pytest.raises(NotFound) as missing:
        client.get_object(bucket, "no")
    assert (missing.value.code, missing.value.status) == ("NoSuchKey", grpc.StatusCode.NOT_FOUND)
    with pytest.raises(Unauthenticated) as wrong:
        connect(server, keys=("rustfsadmin", "guessed")).get_bucket(bucket)
    assert wrong.value.code == "SignatureDoesNotMatch" and "guessed" not in str(wrong.value)
    with pytest.raises(InvalidRequest):
        client.create_bucket("No")
    with pytest.raises(InvalidRequest):
        client.put_object(bucket, "k" * 40_000, b"")
    with pytest.raises(HistoryChanged):
        client.watch(bucket, after=Position(1, 1, 0))
    with pytest.raises(ValueError):
        Client("127.0.0.1:9200", access_key="a", secret_key="b")


def test_objects(client, bucket):
    given = Attributes(content_type="text/plain", user_metadata={"colour": "blue"}, tags={"team": "a b"})
    put = client.put_object(bucket, "a/1", b"one", attributes=given, if_absent=True)
    found = client.get_object(bucket, "a/1")
    assert (found.data, found.info.etag, found.info.attributes) == (b"one", put.etag, given)
    client.put_object(bucket, "far", ExternalBody(b"disk-7:/x", 10**13, "ab" * 16))
    assert client.head_object(bucket, "far").is_external
    far = client.get_object(bucket, "far")
    assert far.body == ExternalBody(b"disk-7:/x", 10**13, "ab" * 16)
    with pytest.raises(InvalidState):
        far.data
    with pytest.raises(InvalidState):
        client.download_object(bucket, "far")
    listing = client.list_objects(bucket, delimiter="/")
    assert ([entry.key for entry in listing], listing.common_prefixes) == (["far"], ["a/"])


def test_a_transaction_that_conflicts_changes_nothing(client, bucket):
    lock = client.put_object(bucket, "lock", b"mine")
    client.put_object(bucket, "lock", b"another's")
    with pytest.raises(PreconditionFailed) as refused, client.transaction() as t:
        t.put_object(bucket, "new", b"1")
        t.check(bucket, "lock", if_match=lock.etag)
    assert refused.value.operation == 1 and t.results == []
    with pytest.raises(ZeroDivisionError), client.transaction() as t:
        t.put_object(bucket, "new", b"1")
        1 / 0
    assert [entry.key for entry in client.list_objects(bucket)] == ["lock"]
    with client.transaction() as t:
        t.check(bucket, "new", if_absent=True)
        t.put_object(bucket, "new", b"1")
        t.set_object_tags(bucket, "new", {"a": "b"})
        t.delete_object(bucket, "lock")
    assert [type(result).__name__ for result in t.results] == ["NoneType", "PutResult", "NoneType", "DeleteResult"]
    assert client.head_object(bucket, "new").attributes.tags == {"a": "b"}


@pytest.mark.parametrize("form", ["bytes", "file", "pieces", "pipe"])
def test_large_bodies(client, bucket, tmp_path, form):
    body = random.Random(1).randbytes(3_000_001)
    (tmp_path / "body").write_bytes(b"head" + body)
    with open(tmp_path / "body", "rb") as file, concurrent.futures.ThreadPoolExecutor(1) as pool:
        file.seek(4)
        if form == "pipe":
            reader, writer = os.pipe()
            writing = pool.submit(lambda: io.FileIO(writer, "w").write(b"x"))
            with open(reader, "rb") as pipe:
                assert client.upload_object(bucket, "k", pipe) and writing.result() == 1
            assert client.get_object(bucket, "k").data == b"x"
            return
        client.upload_object(bucket, "k", {"bytes": body, "file": file, "pieces": iter([b"", body])}[form])
    assert client.get_object(bucket, "k").data == body
    with client.download_object(bucket, "k", offset=5, length=1_000_000) as download:
        assert download.info.size == len(body) and download.read() == body[5:1_000_005]


def test_a_source_that_fails_stores_nothing(client, bucket):
    def pieces():
        yield bytes(1_000_000)
        raise OSError("the disk is gone")

    with pytest.raises(OSError, match="the disk is gone"):
        client.upload_object(bucket, "k", pieces())
    with pytest.raises(NotFound):
        client.head_object(bucket, "k")


def test_a_listing_has_no_position_before_its_end(client, bucket):
    client.put_object(bucket, "k", b"")
    for list_all in (client.list_objects, client.list_object_versions):
        listing = list_all(bucket)
        for _ in range(2):
            with pytest.raises(RuntimeError, match="Read the whole listing"):
                listing.position
            next(listing, None)
        assert listing.position.index > 0


def test_other_names(client, bucket):
    first, second = client.put_object(bucket, "a", b"1"), client.put_object(bucket, "old/b", b"2")
    for wrong in ({"if_absent": True}, {"if_match": first.etag}, {"source_if_match": second.etag}):
        with pytest.raises(PreconditionFailed):
            client.rename_object(bucket, "a", "old/b", **wrong)
    assert client.rename_object(bucket, "a", "old/b", if_match=second.etag, source_if_match=first.etag).etag == first.etag
    client.put_object(bucket, "new/b", b"3")
    with pytest.raises(PreconditionFailed):
        client.rename_prefix(bucket, "old/", "new/", if_absent=True)
    assert client.rename_prefix(bucket, "old/", "new/").count == 1
    assert [(each.key, each.etag) for each in client.list_objects(bucket)] == [("new/b", first.etag)]


def test_a_prefix_of_any_size_is_deleted(server, client, bucket):
    fill(Store(server.grpc_address), bucket, [f"a/{number}" for number in range(2001)] + ["b"])
    assert client.delete_prefix(bucket, "a/").count == 2001
    assert [each.key for each in client.list_objects(bucket)] == ["b"]


def test_versions_and_the_past(client, bucket):
    client.set_bucket_versioning(bucket, Versioning.ENABLED)
    body = bytes(200_000)
    first = client.put_object(bucket, "a/k", body)
    with client.watch(bucket) as watch:
        index = watch.position.index
    wait_until(lambda: time.time() > first.modified.timestamp() + 0.01, 10, "a later time")
    marker = client.delete_object(bucket, "a/k")
    with client.transaction() as t:
        for _ in range(1000):
            t.put_object(bucket, "b", b"")
    for moment in (index, first.modified):
        assert client.get_object(bucket, "a/k", as_of=moment).data == body
        assert client.head_object(bucket, "a/k", as_of=moment).version_id == first.version_id
        listing = client.list_objects(bucket, as_of=moment)
        assert [each.key for each in listing] == ["a/k"]
        with pytest.raises(RuntimeError):
            listing.position
    # The first page ends among the versions of a key.
    versions = list(client.list_object_versions(bucket))
    assert [each.version_id for each in versions] == [each.version_id for each in (marker, first, *t.results[::-1])]
    assert [(each.is_delete_marker, each.etag, each.size) for each in versions[:2]] == [(True, "", 0), (False, first.etag, len(body))]
    assert [place for place, each in enumerate(versions) if each.is_latest] == [0, 2]
    assert list(client.list_object_versions(bucket, prefix="a")) == versions[:2]
    assert list(client.list_object_versions(bucket, start_after="a/k", limit=3)) == versions[2:5]
    folders = client.list_object_versions(bucket, delimiter="/", limit=2)
    assert (list(folders), folders.common_prefixes) == (versions[2:3], ["a/"])


def test_multipart_uploads_are_those_of_s3(client, s3, bucket):
    given, body = Attributes(content_type="a/b", tags={"x": "y"}), random.Random(4).randbytes(5 << 20)
    upload = client.create_multipart_upload(bucket, "k", attributes=given)
    small = client.upload_part(upload, 1, b"small")
    last = Part(7, s3.upload_part(Bucket=bucket, Key="k", UploadId=upload.upload_id, PartNumber=7, Body=b"end")["ETag"].strip('"'), 3)
    for wrong, code in (([small, last], "EntityTooSmall"), ([Part(1, "x")], "InvalidPart"), ([Part(65_537, small.etag)], "InvalidArgument")):
        with pytest.raises(InvalidRequest, match=code):
            client.complete_multipart_upload(upload, wrong)
    for number in (0, 10_001):
        with pytest.raises(InvalidRequest):
            client.upload_part(upload, number, b"")
    parts = [client.upload_part(upload, 1, io.BytesIO(body)), last]
    assert client.list_parts(upload) == parts
    client.put_object(bucket, "k", b"")
    with pytest.raises(PreconditionFailed):
        client.complete_multipart_upload(upload, parts, if_absent=True)
    etag = client.complete_multipart_upload(upload, parts).etag
    assert etag.endswith("-2") and client.complete_multipart_upload(upload, parts).etag == etag
    found = client.get_object(bucket, "k")
    assert (found.data, found.info.attributes) == (body + b"end", given)
    with pytest.raises(NotFound):
        client.list_parts(upload)


@pytest.mark.long
def test_more_uploads_and_parts_than_a_page_has(client, bucket):
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        uploads = list(pool.map(lambda _: client.create_multipart_upload(bucket, "k"), range(1002)))
        listed = [each.upload for each in client.list_multipart_uploads(bucket)]
        assert len(listed) == 1002 and set(listed) == set(uploads)
        assert list(client.list_multipart_uploads(bucket, prefix="other")) == []
        parts = list(pool.map(lambda number: client.upload_part(uploads[0], number, b"x"), range(1, 1003)))
        assert client.list_parts(uploads[0]) == parts
        list(pool.map(client.abort_multipart_upload, uploads))
    assert list(client.list_multipart_uploads(bucket)) == []


def test_attributes_are_replaced_and_bytes_stay(client, bucket):
    def replace(etag, **attributes):
        with client.transaction() as t:
            t.set_attributes(bucket, "k", Attributes(**attributes), etag=etag)

    for body in (b"1", bytes(200_000), ExternalBody(b"far", 7, "ab" * 16)):
        etag = client.put_object(bucket, "k", body, attributes=Attributes(user_metadata={"a": "b"}, tags={"x": "y"})).etag
        replace(etag, content_type="a/b")
        found = client.get_object(bucket, "k")
        assert (found.body, found.info.attributes) == (body, Attributes(content_type="a/b", tags={"x": "y"}))
    with pytest.raises(PreconditionFailed):
        replace("0" * 32)
    with pytest.raises(InvalidRequest):
        replace(etag, tags={"x": "z"})
    client.set_bucket_versioning(bucket, Versioning.ENABLED)
    replace(etag, content_type="c/d")
    assert client.get_object(bucket, "k").info.attributes.content_type == "c/d"


def test_a_watch_of_some_prefixes_and_kinds(client, bucket):
    wanted = {"prefixes": ["a/", "a/1", "c/"], "kinds": [ChangeKind.OBJECT_DELETED]}
    live = client.watch(bucket, **wanted)
    for key in ("a/1", "b/1", "c/1"):
        client.put_object(bucket, key, b"")
        client.delete_object(bucket, key)
    for watch in (live, client.watch(bucket, after=live.position, **wanted)):
        with watch:
            told = [(change.kind, change.key) for change in itertools.islice(watch, 2)]
        assert told == [(ChangeKind.OBJECT_DELETED, "a/1"), (ChangeKind.OBJECT_DELETED, "c/1")]
    for wrong in ({"prefixes": map(str, range(101))}, {"kinds": [ChangeKind.UNKNOWN]}):
        with pytest.raises(InvalidRequest):
            client.watch(bucket, **wrong)


def test_eventual_writes_and_the_oldest_change(cluster):
    with connect(cluster.wait_for_leader()) as client:
        client.create_bucket("feed")
        client.put_object("feed", "k", b"1", write=WriteConsistency.EVENTUAL)
        client.delete_object("feed", "k", write=WriteConsistency.EVENTUAL)
        told = list(itertools.islice(client.watch("feed", from_oldest=True), 3))
        assert [change.kind.value for change in told] == ["bucket-created", "object-created", "object-deleted"]
        # The feed of a cluster begins later than its log.
        with pytest.raises(ChangesExpired) as expired:
            client.watch("feed", after=Position(told[0].position.history, 0, 0))
        assert expired.value.oldest_index == told[0].position.index


def test_a_closed_watch_ends(client, bucket):
    watch, keys = client.watch(bucket), []
    before = watch.position
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        watching = pool.submit(lambda: keys.extend(change.key for change in watch))
        client.put_object(bucket, "k", b"")
        wait_until(lambda: watch.position != before, 20, "the watch follows")
        watch.close()
        watching.result(10)
    assert keys == ["k"]


class Answering:
    """A node that answers each call but GetFeatures with a status of gRPC, and nothing of the service."""

    def __init__(self, status):
        self.calls = []
        self.server = grpc.server(concurrent.futures.ThreadPoolExecutor(1))
        self.server.add_generic_rpc_handlers([self])
        self.grpc_address = f"127.0.0.1:{self.server.add_insecure_port('127.0.0.1:0')}"
        self.status = status
        self.server.start()

    def service(self, details):
        if details.method.endswith("/GetFeatures"):
            return grpc.unary_unary_rpc_method_handler(lambda *_: messages.GetFeaturesResponse(transaction_ends=True).SerializeToString())
        self.calls.append(details.method.rpartition("/")[2])
        return grpc.unary_unary_rpc_method_handler(lambda request, context: context.abort(self.status, "Connection reset by peer"))


def test_what_may_have_been_done_is_not_repeated(server, client, bucket):
    lost = Answering(grpc.StatusCode.UNAVAILABLE)
    with pytest.raises(OutcomeUnknown, match="^The write may have been done: "), connect(lost, server) as astray:
        # It has no request id.
        astray.put_object(bucket, "k", b"x", write=WriteConsistency.EVENTUAL)
    assert list(client.list_objects(bucket)) == []
    # Reads are repeated, and so is what never left.
    with connect(lost, server) as astray:
        assert astray.get_bucket(bucket).name == bucket
    with Client(["127.0.0.1:1", server.grpc_address], access_key="rustfsadmin", secret_key="rustfsadmin") as astray:
        astray.put_object(bucket, "k", b"x")
    with pytest.raises(Unavailable), Client(["127.0.0.1:1"], access_key="a", secret_key="b", timeout=0.5) as astray:
        astray.put_object(bucket, "k", b"x")
    assert lost.calls == ["PutObject", "GetBucket"]
    lost.server.stop(None)


def test_nodes_die_during_a_watch_and_a_download(cluster):
    writer, reader = connect(*cluster.nodes), connect(*cluster.nodes[::-1])
    writer.create_bucket("feed")
    body = random.Random(2).randbytes(30_000_000)
    writer.set_bucket_versioning("feed", Versioning.ENABLED)
    large = writer.put_object("feed", "large", body)
    listing = reader.list_objects("feed")
    assert [entry.key for entry in listing] == ["large"]
    watch = reader.watch("feed", after=listing.position)
    download = reader.download_object("feed", "large", as_of=large.applied_index)
    received = next(download)
    expected, told = [], []
    for number in range(90):
        if number == 30:
            cluster.nodes[2].kill()
            received += download.read()
            assert received == body
        if number == 60:
            cluster.nodes[2].start()
            cluster.wait_until_ready()
            cluster.nodes[1].kill(signal.SIGTERM)
        with writer.transaction() as t:
            for each in range(3):
                expected.append(f"{number}.{each}")
                t.put_object("feed", expected[-1], b"")
        if number % 7 == 6:
            told += [change.key for change in itertools.islice(watch, 15)]
    # The rest by another client, from the position that was kept.
    kept = Position.parse(str(watch.position))
    watch.close()
    writer.delete_object("feed", "large", version_id=large.version_id)
    with writer.watch("feed", after=kept) as watch:
        told += [change.key for change in itertools.takewhile(lambda change: change.kind is not ChangeKind.OBJECT_DELETED, watch)]
    assert told == expected
    last = writer.put_object("feed", "last", b"x")
    assert reader.get_object("feed", "last", read=Eventual(min_index=last.applied_index)).data == b"x"


def test_tls(own_server, tmp_path):
    start_with_tls(own_server, tmp_path)
    authority = tmp_path / "cert.pem"
    body = random.Random(3).randbytes(2_000_000)
    with connect(own_server, tls=authority) as client:
        client.create_bucket("over-tls")
        watch = client.watch("over-tls")
        client.put_object("over-tls", "k", body)
        assert client.get_object("over-tls", "k").data == body
        assert next(watch).key == "k"
        # Who has connected stays, and who comes later sees the new certificate.
        first = authority.read_bytes()
        make_certificate(tmp_path)
        (tmp_path / "first.pem").write_bytes(first)
        own_server.process.send_signal(signal.SIGHUP)

        def is_renewed():
            with contextlib.suppress(Unavailable), connect(own_server, tls=authority, timeout=0.1) as newcomer:
                return newcomer.get_bucket("over-tls")

        wait_until(is_renewed, 20, "the new certificate")
        client.put_object("over-tls", "later", b"")
        assert next(watch).key == "later"
    for options in ({}, {"tls": True}, {"tls": tmp_path / "first.pem"}):
        with pytest.raises(Unavailable), connect(own_server, timeout=0.5, **options) as stranger:
            stranger.get_bucket("over-tls")
    assert own_server.stop() == 0
