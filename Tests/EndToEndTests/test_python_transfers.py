"""Transfers of the Python client that are interrupted, and then repeated by the client or by its caller."""

import io
import os
import random
import threading
from collections.abc import Collection

import pytest
import test_python_coordination as shared
from support.clients import make_client, make_user
from support.cluster import wait_until
from test_python_client import connect
from test_python_coordination import lose

# isort: split
import rustfs_metadata as r
from rustfs_metadata import _node

pool, relay = shared.pool, shared.relay
BODY = random.Random(1).randbytes(3 << 20)
NEWEST, ANY_VERSION = ["s3:GetObject"], ["s3:GetObject", "s3:GetObjectVersion"]


@pytest.fixture
def owner(server):
    return make_client(server, "root")


@pytest.fixture
def interrupted(server, relay, owner, bucket):
    """Starts a download by a user with these permissions, which is cut off after its first piece."""
    clients = []

    def start(actions, meanwhile=lambda: None):
        def interrupt(context):
            meanwhile()
            lose(context)

        owner.put_object(Bucket=bucket, Key="k", Body=BODY)
        clients.append(connect(relay, keys=make_user(server, bucket, {"Action": actions}), timeout=120, failover_timeout=60))
        relay.after["DownloadObject"] = [lambda _: None, lambda _: None, interrupt]
        return clients[-1].download_object(bucket, "k", offset=5, length=len(BODY) - 10)

    yield start
    for client in clients:
        client.close()
    assert not relay.after["DownloadObject"]


def press_ctrl_c():
    raise KeyboardInterrupt


def enable_versioning(owner, bucket):
    owner.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})


@pytest.mark.parametrize("is_versioned", [False, True])
def test_a_download_resumes_with_the_permission_that_began_it(interrupted, owner, bucket, is_versioned):
    if is_versioned:
        enable_versioning(owner, bucket)
    assert interrupted(NEWEST).read() == BODY[5:-5]


def test_a_download_resumes_an_overwritten_version(interrupted, owner, bucket):
    enable_versioning(owner, bucket)
    assert interrupted(ANY_VERSION, lambda: owner.put_object(Bucket=bucket, Key="k", Body=b"")).read() == BODY[5:-5]


@pytest.mark.parametrize("size", [10, len(BODY)])
@pytest.mark.parametrize("actions, is_versioned", [(ANY_VERSION, False), (NEWEST, False), (NEWEST, True)])
def test_a_download_keeps_failing_once_its_object_is_replaced(interrupted, owner, bucket, actions, is_versioned, size):
    if is_versioned:
        enable_versioning(owner, bucket)
    download = interrupted(actions, lambda: owner.put_object(Bucket=bucket, Key="k", Body=bytes(size)))
    for attempt in (download.read, download.read, lambda: next(download)):
        with pytest.raises(r.Unavailable, match="replaced"):
            attempt()


def test_a_read_that_is_repeated_returns_what_the_failed_one_had_received(interrupted, server, bucket):
    iam = make_client(server, "root", "iam")
    download = interrupted(NEWEST, lambda: iam.delete_user_policy(UserName=bucket, PolicyName="own"))
    with pytest.raises(r.PermissionDenied):
        download.read()
    iam.put_user_policy(UserName=bucket, PolicyName="own", PolicyDocument=(
        '{"Version": "2012-10-17", "Statement": {"Effect": "Allow", "Action": "s3:GetObject", "Resource": "*"}}'))
    assert download.read() == BODY[5:-5]


def test_a_download_that_is_closed_ends_its_iteration_but_fails_a_read(interrupted, relay, owner, bucket):
    download = interrupted(ANY_VERSION)

    def close(_):
        owner.delete_object(Bucket=bucket, Key="k")
        download.close()

    relay.before["DownloadObject"] = [close]
    assert BODY[5:-5].startswith(b"".join(download)) and not relay.before["DownloadObject"]
    with pytest.raises(ValueError, match="closed before its end"):
        download.read()


def test_a_download_fails_for_good_after_a_keyboard_interrupt(server, owner, bucket, monkeypatch):
    owner.put_object(Bucket=bucket, Key="k", Body=BODY)
    with connect(server) as client, client.download_object(bucket, "k") as download:
        read = _node.Answers.read
        with monkeypatch.context() as patched, pytest.raises(KeyboardInterrupt):
            patched.setattr(_node.Answers, "read", lambda *arguments: (read(*arguments), press_ctrl_c()))
            download.read()
        with pytest.raises(r.Unavailable, match="interrupted"):
            download.read()


def test_a_watch_skips_nothing_after_a_keyboard_interrupt(server, owner, bucket, monkeypatch):
    def interrupt_at_a_change(_, answer):
        return press_ctrl_c() if getattr(answer, "changes", None) else answer

    with connect(server) as client, client.watch(bucket) as watch:
        with monkeypatch.context() as patched, pytest.raises(KeyboardInterrupt):
            patched.setattr(_node._Progress, "note", interrupt_at_a_change)
            owner.put_object(Bucket=bucket, Key="first", Body=b"")
            next(watch)
        owner.put_object(Bucket=bucket, Key="second", Body=b"")
        assert next(watch).key == "first"


@pytest.mark.parametrize("is_reading", [False, True], ids=["before the first read", "while the source is blocked"])
def test_an_upload_that_is_interrupted_as_it_starts_replaces_nothing(server, owner, bucket, monkeypatch, is_reading):
    owner.put_object(Bucket=bucket, Key="k", Body=b"old")
    start, calls, is_blocked, has_failed = _node.Node._start, [], threading.Event(), threading.Event()

    def source():
        yield b"a beginning"
        is_blocked.set()
        has_failed.wait(60)

    def start_and_interrupt(node, channel, method, requests, *arguments):
        def late():
            has_failed.wait(60)
            yield from requests

        calls.append(start(node, channel, method, requests if is_reading else late(), *arguments))
        assert not is_reading or is_blocked.wait(60)
        press_ctrl_c()

    with connect(server) as client:
        monkeypatch.setattr(_node.Node, "_start", start_and_interrupt)
        with pytest.raises(KeyboardInterrupt):
            client.upload_object(bucket, "k", source())
        has_failed.set()
        wait_until(calls[0].done, 60, "the call ends")
    assert owner.get_object(Bucket=bucket, Key="k")["Body"].read() == b"old"


def wait_until_read(file):
    wait_until(lambda: file.tell() > 5, 60, "the source is read")


@pytest.mark.parametrize("is_part", [False, True])
def test_a_failed_upload_leaves_its_file_where_it_began(server, relay, bucket, is_part):
    file = io.BytesIO(BODY)
    file.seek(5)
    keys = make_user(server, bucket, {"Action": NEWEST})
    with connect(server) as client, connect(relay, keys=keys, timeout=120, failover_timeout=60) as reader:
        upload = client.create_multipart_upload(bucket, "k")

        def send(sender):
            return sender.upload_part(upload, 1, file) if is_part else sender.upload_object(bucket, "k", file)

        relay.before["UploadPart" if is_part else "UploadObject"] = [lambda _: wait_until_read(file)]
        with pytest.raises(r.PermissionDenied):
            send(reader)
        result = send(client)
        if is_part:
            client.complete_multipart_upload(upload, [result])
        assert client.get_object(bucket, "k").data == BODY[5:]


@pytest.mark.parametrize("is_blocked", [False, True], ids=["seeking fails", "a read is blocked"])
def test_a_failed_upload_says_when_it_could_not_rewind(server, relay, bucket, is_blocked):
    is_reading, has_failed = threading.Event(), threading.Event()

    class File(io.BytesIO):
        def read(self, size):
            is_reading.set()
            assert not is_blocked or has_failed.wait(60)
            return super().read(size)

        def seek(self, position):
            if is_reading.is_set() and not is_blocked:
                raise OSError("not seekable after all")
            return super().seek(position)

    relay.before["UploadObject"] = [lambda _: is_reading.wait(60)]
    with connect(relay, keys=make_user(server, bucket, {"Action": NEWEST}), timeout=120, failover_timeout=60) as reader:
        with pytest.raises(r.PermissionDenied, match="a retry needs a new source"):
            reader.upload_object(bucket, "k", File(BODY))
        has_failed.set()


def test_an_iterable_over_a_stream_is_not_sent_again(relay, owner, bucket):
    file = io.BytesIO(BODY)

    class Pieces(Collection):
        """Like a progress bar around a generator."""

        def __iter__(self):
            return iter(lambda: file.read(1 << 16), b"")

        def __len__(self):
            return len(BODY) >> 16

        def __contains__(self, piece):
            return piece in BODY

    relay.before["UploadObject"] = [lambda context: (wait_until_read(file), lose(context))]
    with connect(relay, timeout=120, failover_timeout=60) as client, pytest.raises(r.MetadataError, match="a retry needs a new source"):
        client.upload_object(bucket, "k", Pieces())
    assert owner.list_objects_v2(Bucket=bucket)["KeyCount"] == 0


def test_a_pipe_without_data_is_not_at_its_end(server, owner, bucket):
    reading, writing = os.pipe()
    os.set_blocking(reading, False)
    with open(reading, "rb") as source, open(writing, "wb", buffering=0) as sink, connect(server) as client:
        sink.write(b"a beginning")
        with pytest.raises(BlockingIOError):
            client.upload_object(bucket, "k", source)
    assert owner.list_objects_v2(Bucket=bucket)["KeyCount"] == 0


def test_a_source_that_exits_ends_its_upload(server, owner, bucket, pool):
    def source():
        yield b"a beginning"
        raise SystemExit(3)

    with connect(server) as client:
        assert pool.submit(client.upload_object, bucket, "k", source()).exception(60).code == 3
    assert owner.list_objects_v2(Bucket=bucket)["KeyCount"] == 0
