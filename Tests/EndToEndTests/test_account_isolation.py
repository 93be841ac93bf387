"""Changes of users fail no request that is still allowed, and take no room from other accounts."""

import concurrent.futures
import contextlib
import itertools
import threading

import botocore.exceptions
import pytest
from support.admin import rustfs_admin
from support.clients import make_client, make_user
from support.cluster import wait_until
from support.server import CANONICAL_IDS


def iam_of(server, account):
    return make_client(server, account, "iam", signature_version="v4")


@contextlib.contextmanager
def changing_users(iam):
    done = threading.Event()

    def change():
        for number in itertools.takewhile(lambda _: not done.is_set(), itertools.count()):
            iam.create_user(UserName=f"user-{number}")

    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        changes = pool.submit(change)
        try:
            yield
        finally:
            done.set()
        changes.result()


def test_writes_through_a_follower_outlast_changes_of_users(own_cluster):
    cluster = own_cluster().start()
    leader = cluster.wait_for_leader()
    follower = next(node for node in cluster.nodes if node is not leader)
    wait_until(lambda: (status := follower.status()) and status["version"] == status["supported_version"], 30, "the version")
    s3, body = make_client(follower, make_user(leader, "ann", {"Action": "s3:*"})), b"body" * 100_000
    s3.create_bucket(Bucket="team")
    with changing_users(iam_of(leader, "root")):
        for key in "abcdefgh":
            s3.put_object(Bucket="team", Key=key, Body=body)
            assert s3.get_object(Bucket="team", Key=key)["Body"].read() == body
            assert "Errors" not in s3.delete_objects(Bucket="team", Delete={"Objects": [{"Key": key}]})


def test_an_account_fills_only_its_own_share_of_the_iam_store(own_server):
    text = own_server.configuration.read_text()
    own_server.configuration.write_text(text.replace("s3:\n", "s3:\n  iam_bytes_per_account: 65536\n"))
    server = own_server.start()
    server.admin_port = int(server.admin_url.rsplit(":", 1)[1])
    iam = iam_of(server, "alice")
    key, _ = make_user(server, "ann", {"Action": "s3:*"}, account="alice")
    for number in range(10):
        iam.create_user(UserName=f"user-{number}")
    tags = [{"Key": f"{number:0128}", "Value": "v" * 256} for number in range(50)]
    with pytest.raises(botocore.exceptions.ClientError, match="LimitExceeded.*iam_bytes_per_account"):
        for number in range(10):
            iam.tag_user(UserName=f"user-{number}", Tags=tags)
    make_user(server, "ben", {"Action": "s3:*"}, account="bob")

    def used():
        return iam.get_account_summary()["SummaryMap"]["StoredBytes"]

    for command in (("user", "disable", "ann"), ("key", "disable", key)):
        before = used()
        assert rustfs_admin(*command, "--account", CANONICAL_IDS["alice"], node=server).code == 0
        assert used() > before
    assert f'account_used{{account="alice",resource="iam_bytes"}} {used()}' in server.admin("/metrics")[1]
