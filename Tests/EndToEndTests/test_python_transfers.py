"""Transfers of the Python client that are interrupted, and then repeated by the client or by its caller."""

import io
import os
import random
import signal
import sys
import threading
import traceback

import pytest
import test_python_coordination as shared
from support.clients import make_client, make_user
from support.cluster import wait_until
from test_python_client import connect
from test_python_coordination import lose

# isort: split
import rustfs_metadata as r

relay = shared.relay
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


def test_a_download_resumes_after_a_keyboard_interrupt(relay, owner, bucket):
    owner.put_object(Bucket=bucket, Key="k", Body=BODY)
    was_raised = threading.Event()

    def is_receiving():
        frames = [frame for frame, _ in traceback.walk_stack(sys._current_frames()[threading.main_thread().ident])]
        return frames[0].f_code.co_name == "wait" and any(frame.f_code is r.Download.read.__code__ for frame in frames)

    def interrupt(_):
        wait_until(is_receiving, 60, "the client waits for the first piece")
        signal.pthread_kill(threading.main_thread().ident, signal.SIGUSR1)
        was_raised.wait(60)

    relay.after["DownloadObject"] = [lambda _: None, interrupt]
    previous = signal.signal(signal.SIGUSR1, signal.default_int_handler)
    try:
        with connect(relay, timeout=120, failover_timeout=60) as client, client.download_object(bucket, "k") as download:
            with pytest.raises(KeyboardInterrupt):
                download.read()
            was_raised.set()
            assert download.read() == BODY
    finally:
        signal.signal(signal.SIGUSR1, previous)
    assert [name for name, _ in relay.calls].count("DownloadObject") == 2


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


def test_an_iterable_over_a_stream_is_not_sent_again(relay, owner, bucket):
    file = io.BytesIO(BODY)

    class Pieces:
        def __iter__(self):
            return iter(lambda: file.read(1 << 16), b"")

    relay.before["UploadObject"] = [lambda context: (wait_until_read(file), lose(context))]
    with connect(relay, timeout=120, failover_timeout=60) as client, pytest.raises(r.MetadataError, match="a retry needs a new one"):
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
