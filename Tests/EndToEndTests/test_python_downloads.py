"""Downloads of the Python client that are interrupted."""

import random

import pytest
import test_python_coordination as shared
from support.clients import make_client, make_user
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
def test_it_resumes_with_the_permission_that_began_it(interrupted, owner, bucket, is_versioned):
    if is_versioned:
        enable_versioning(owner, bucket)
    assert interrupted(NEWEST).read() == BODY[5:-5]


def test_it_resumes_an_overwritten_version(interrupted, owner, bucket):
    enable_versioning(owner, bucket)
    assert interrupted(ANY_VERSION, lambda: owner.put_object(Bucket=bucket, Key="k", Body=b"")).read() == BODY[5:-5]


@pytest.mark.parametrize("size", [10, len(BODY)])
@pytest.mark.parametrize("actions, is_versioned", [(ANY_VERSION, False), (NEWEST, False), (NEWEST, True)])
def test_it_keeps_failing_once_its_object_is_replaced(interrupted, owner, bucket, actions, is_versioned, size):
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


def test_it_ends_quietly_if_it_is_closed_while_it_resumes(interrupted, relay, owner, bucket):
    download = interrupted(ANY_VERSION)

    def close(_):
        owner.delete_object(Bucket=bucket, Key="k")
        download.close()

    relay.before["DownloadObject"] = [close]
    assert BODY[5:-5].startswith(download.read()) and not relay.before["DownloadObject"]
