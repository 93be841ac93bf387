"""What clients of MinIO ask besides S3: a stream of events, health probes, the administration interface."""

import http.client
import json
import time
import types
import urllib.parse

import minio
import minio.credentials
import minio.error
import minio.signer
import minio.time
import pytest
from support.clients import make_client, make_user, raw, signed_headers
from support.cluster import wait_until
from support.server import USERS, Server, write_configuration

CHANGES = ("s3:ObjectCreated:*", "s3:ObjectRemoved:*", "s3:BucketCreated:*", "s3:BucketRemoved:*")
PROBES = [f"/minio/health/{name}" for name in ("live", "ready", "cluster", "cluster/read")]


class Listener:
    """Once it is made, it hears of every later change."""

    def __init__(self, server, bucket, events=CHANGES, keys=USERS["root"], target=None, **query):
        headers = {}
        if target is None:
            target = f"/{bucket}?" + urllib.parse.urlencode({"events": events, "ping": 1, **query}, doseq=True)
            headers = signed_headers(server, "GET", target, access_key=keys[0], secret_key=keys[1])
        self.connection = http.client.HTTPConnection(*server.address, timeout=60)
        self.connection.request("GET", target, headers=headers)
        self.response = self.connection.getresponse()
        self.status = self.response.status

    def events(self):
        """(name, bucket, key) until the stream ends."""
        assert self.status == 200
        deadline = time.monotonic() + 60
        for line in self.response:
            assert time.monotonic() < deadline, "the stream goes on"
            for record in json.loads(line)["Records"] or []:
                yield record["eventName"], record["s3"]["bucket"]["name"], record["s3"]["object"]["key"]


def metric(server, name):
    return next(float(line.split()[-1]) for line in server.admin("/metrics")[1].splitlines() if line.startswith(name))


def policy(*statements):
    return json.dumps({"Version": "2012-10-17", "Statement": list(statements)})


def test_a_listener_hears_what_it_asks_for_until_the_bucket_is_gone(server, s3):
    s3.create_bucket(Bucket="heard")
    s3.put_object(Bucket="heard", Key="in/before.jpg", Body=b"")
    everything = Listener(server, "heard")
    some = Listener(server, "heard", ["s3:ObjectCreated:Put", "s3:ObjectAccessed:*"], prefix="in/", suffix=".jpg")
    assert everything.response.readline() == b'{"Records":null}\n'
    keys = ["in/a b+ü.jpg", "in/a.png", "out/a.jpg"]
    for key in keys:
        s3.put_object(Bucket="heard", Key=key, Body=b"")
    for key in [*keys, "in/before.jpg"]:
        s3.delete_object(Bucket="heard", Key=key)
    s3.delete_bucket(Bucket="heard")
    assert list(some.events()) == [("s3:ObjectCreated:Put", "heard", keys[0])]
    assert list(everything.events()) == [
        *(("s3:ObjectCreated:Put", "heard", key) for key in keys),
        *(("s3:ObjectRemoved:Delete", "heard", key) for key in [*keys, "in/before.jpg"]),
        ("s3:BucketRemoved:*", "heard", "")]


def test_what_cannot_be_listened_to_is_refused(server, bucket):
    for query in ("events=", "events=s3%3AObjectMade%3A%2A", "events=s3%3AObjectAccessed%3A%2A", "events=s3%3AObjectCreated%3APut&ping=0"):
        assert raw(server, "GET", f"/{bucket}?{query}").code == "InvalidArgument", query
    assert Listener(server, "no-such-bucket").status == 404
    assert Listener(server, bucket, keys=USERS["alice"]).status == 403
    assert raw(server, "GET", f"/{bucket}?events=s3:ObjectCreated:Put", sign=False).status == 403


def test_the_sdk_of_minio_listens(server, s3, bucket):
    client = minio.Minio("{}:{}".format(*server.address), access_key=USERS["root"][0], secret_key=USERS["root"][1], secure=False)
    with client.listen_bucket_notification(bucket_name=bucket) as events:
        # The SDK would connect only when it is asked for the first event.
        events._response = events._func()
        assert events._response.headers["Content-Type"] == "text/event-stream"
        s3.put_object(Bucket=bucket, Key="k", Body=b"four")
        (record,) = next(events)["Records"]
    assert (record["eventName"], record["s3"]["object"]["key"], record["s3"]["object"]["size"]) == ("s3:ObjectCreated:Put", "k", 4)


def test_a_listener_ends_with_its_right(own_server):
    server = own_server.start()
    s3, iam = make_client(server), make_client(server, service="iam")
    s3.create_bucket(Bucket="heard")
    assert Listener(server, "heard", keys=make_user(server, "reader", {"Action": ["s3:ListBucket", "s3:GetObject"]})).status == 403
    deny = {"Effect": "Deny", "Principal": "*", "Action": "s3:ListenBucketNotification", "Resource": "arn:aws:s3:::heard"}
    for name, revoke in {
        "policy": lambda keys: iam.delete_user_policy(UserName="policy", PolicyName="own"),
        "key": lambda keys: iam.delete_access_key(UserName="key", AccessKeyId=keys[0]),
        "bucket": lambda keys: s3.put_bucket_policy(Bucket="heard", Policy=policy(deny)),
    }.items():
        keys = make_user(server, name, {"Action": "s3:ListenBucketNotification"})
        events = Listener(server, "heard", keys=keys).events()
        s3.put_object(Bucket="heard", Key="before", Body=b"")
        assert next(events)[2] == "before"
        revoke(keys)
        s3.put_object(Bucket="heard", Key="after", Body=b"")
        assert list(events) == [], name


def test_whoever_is_denied_a_listing_cannot_listen_instead(server, s3, bucket):
    keys = make_user(server, "overhearing", {"Action": "s3:*"})
    s3.put_bucket_policy(Bucket=bucket, Policy=policy({
        "Effect": "Deny", "Principal": "*", "Action": "s3:ListBucket", "Resource": f"arn:aws:s3:::{bucket}",
        "Condition": {"StringNotLike": {"s3:prefix": "home/*"}}}))
    assert [Listener(server, bucket, keys=keys, **query).status for query in ({}, {"prefix": "h"}, {"prefix": "home/"})] == [403, 403, 200]


def test_a_presigned_listing_cannot_be_made_a_listener(server):
    url = urllib.parse.urlsplit(make_client(server, signature_version="s3").generate_presigned_url("list_buckets"))
    target = f"{url.path}?{url.query}"
    assert [Listener(server, "", target=target + more).status for more in ("", "&events=s3:ObjectCreated:*")] == [403, 400]


@pytest.mark.long
def test_a_listener_ends_with_its_presigned_url(server, bucket):
    keys = minio.credentials.Credentials(*USERS["root"])
    base = urllib.parse.urlsplit(f"{server.s3_url}/{bucket}?events=s3%3AObjectCreated%3APut&ping=1")
    url = minio.signer.presign_v4(method="GET", url=base, region="us-east-1", credentials=keys, date=minio.time.utcnow(), expires=5)
    assert list(Listener(server, bucket, target=f"{url.path}?{url.query}").events()) == []


@pytest.mark.long
def test_listeners_hear_of_deletions_among_many_buckets_as_their_policies_allow(own_server):
    server = own_server.start()
    names = [f"many-{number:04}" for number in range(1080)]
    for name in names:
        assert raw(server, "PUT", f"/{name}").status == 200
    # These policies do not all fit into the memory for an account's copies.
    last = names[1000:]
    for name, action in zip(last, ["s3:ListenBucketNotification", "s3:GetBucketTagging"] * 40, strict=True):
        text = policy({"Sid": "x" * 19_000, "Effect": "Deny", "Principal": "*", "Action": action, "Resource": f"arn:aws:s3:::{name}"})
        assert raw(server, "PUT", f"/{name}?policy", body=text.encode()).status == 204
    server.restart()  # Empties the cache of compiled policies.
    keys = make_user(server, "all", {"Action": "s3:Listen*"})
    streams = [Listener(server, "", keys=keys).events() for _ in range(3)]
    for name in last:
        assert raw(server, "DELETE", f"/{name}").status == 204
    assert raw(server, "PUT", "/end").status == 200
    for events in streams:
        for name in last[1::2]:
            assert next(events) == ("s3:BucketRemoved:*", name, "")
        assert next(events) == ("s3:BucketCreated:*", "end", "")


def test_deleting_a_bucket_does_not_undo_its_denial_of_a_listener(own_server):
    server = own_server.start()
    names = [f"denied-{number}" for number in range(10)]
    for name in names:
        assert raw(server, "PUT", f"/{name}").status == 200
    events = Listener(server, "", keys=make_user(server, "all", {"Action": "s3:Listen*"})).events()
    # Most of these come and go between two of the listener's reads of the feed.
    for name in names:
        text = policy({"Effect": "Deny", "Principal": "*", "Action": "s3:ListenBucketNotification", "Resource": f"arn:aws:s3:::{name}"})
        assert raw(server, "PUT", f"/{name}?policy", body=text.encode()).status == 204
        assert raw(server, "PUT", f"/{name}/secret").status == 200
        assert raw(server, "DELETE", f"/{name}/secret").status == 204
        assert raw(server, "DELETE", f"/{name}").status == 204
    assert raw(server, "PUT", "/end").status == 200
    assert next(events) == ("s3:BucketCreated:*", "end", "")


@pytest.mark.long
def test_a_listener_hears_the_last_events_of_a_bucket_whose_tags_changed(server):
    keys = make_user(server, "hears-tagged", {"Action": "s3:Listen*"})
    tags = b"<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>"
    for name in (f"tagged-{number}" for number in range(10)):
        assert raw(server, "PUT", f"/{name}").status == 200
        events = Listener(server, name, ["s3:ObjectCreated:Put"], keys=keys).events()
        # These often fit between two of the listener's reads of the feed.
        assert raw(server, "PUT", f"/{name}/first").status == 200
        assert raw(server, "DELETE", f"/{name}/first").status == 204
        assert raw(server, "PUT", f"/{name}?tagging", body=tags).status < 300
        assert raw(server, "PUT", f"/{name}/last").status == 200
        assert raw(server, "DELETE", f"/{name}/last").status == 204
        assert raw(server, "DELETE", f"/{name}").status == 204
        assert [key for _, _, key in events] == ["first", "last"]


def test_deleting_a_bucket_does_not_undo_the_public_access_block_of_its_account(own_server):
    server = own_server.start()
    account = {"x-amz-account-id": make_client(server, service="sts").get_caller_identity()["Account"]}
    control = "/v20180820/configuration/publicAccessBlock"
    block = b"<PublicAccessBlockConfiguration><RestrictPublicBuckets>true</RestrictPublicBuckets></PublicAccessBlockConfiguration>"
    for name in (f"public-{number}" for number in range(10)):
        text = policy({"Effect": "Allow", "Principal": "*", "Action": "s3:ListenBucketNotification", "Resource": f"arn:aws:s3:::{name}"})
        assert raw(server, "PUT", f"/{name}").status == 200
        assert raw(server, "PUT", f"/{name}?policy", body=text.encode()).status == 204
        events = Listener(server, name, keys=USERS["alice"]).events()
        # These often fit between two of the listener's reads of the feed.
        assert raw(server, "PUT", control, account, block).status == 201
        assert raw(server, "PUT", f"/{name}/secret").status == 200
        assert raw(server, "DELETE", f"/{name}/secret").status == 204
        assert raw(server, "DELETE", f"/{name}").status == 204
        assert list(events) == []
        assert raw(server, "DELETE", control, account).status < 300


def test_a_listener_without_a_bucket_hears_of_those_of_its_account_that_it_may(own_server):
    server = own_server.start()
    s3, alice = make_client(server), make_client(server, "alice")
    for name in ("old", "closed"):
        s3.create_bucket(Bucket=name)
    s3.put_bucket_policy(Bucket="closed", Policy=policy(
        {"Effect": "Deny", "Principal": "*", "Action": "s3:ListenBucketNotification", "Resource": "arn:aws:s3:::closed"}))
    assert Listener(server, "", keys=make_user(server, "one", {"Action": "s3:ListenBucketNotification"})).status == 403
    events = Listener(server, "", keys=make_user(server, "all", {"Action": "s3:Listen*"})).events()
    alice.create_bucket(Bucket="foreign")
    alice.put_object(Bucket="foreign", Key="k", Body=b"")
    s3.put_object(Bucket="closed", Key="k", Body=b"")
    s3.delete_bucket(Bucket="old")
    s3.create_bucket(Bucket="new")
    s3.put_object(Bucket="new", Key="k", Body=b"")
    assert [next(events) for _ in range(3)] == [
        ("s3:BucketRemoved:*", "old", ""), ("s3:BucketCreated:*", "new", ""), ("s3:ObjectCreated:Put", "new", "k")]


def test_listeners_are_counted_hold_no_memory_and_let_the_server_stop(workspace):
    configuration = write_configuration(workspace / "listeners.yaml", "  limits:\n    shutdown_timeout_seconds: 600\n")
    server = Server(workspace / "listeners", configuration).start()
    try:
        s3 = make_client(server)
        s3.create_bucket(Bucket="heard")
        listeners = [Listener(server, "heard") for _ in range(10)]
        s3.put_object(Bucket="heard", Key="k", Body=b"")
        streams = [listener.events() for listener in listeners]
        assert {next(stream)[2] for stream in streams} == {"k"}
        assert metric(server, "rustfs_metadata_event_listeners") == 10
        wait_until(lambda: metric(server, "rustfs_metadata_http_held_bytes") < 64 << 10, 30, "listeners hold room for responses")
        for listener in listeners[1:]:
            listener.response.close()
            listener.connection.close()
        wait_until(lambda: metric(server, "rustfs_metadata_event_listeners") == 1, 30, "listeners that have left are counted")
        server.stop()
        assert server.return_code == 0 and list(streams[0]) == []
    finally:
        server.kill()


def test_probes_and_listeners_follow_the_quorum(own_cluster):
    cluster = own_cluster().start()
    leader = cluster.wait_for_leader()
    node, third = (each for each in cluster.nodes if each is not leader)
    node = types.SimpleNamespace(address=("127.0.0.1", node.s3_port))

    def wait_for_probes(expected):
        def statuses():
            return [raw(node, "GET", path, sign=False).status for path in [*PROBES, "/minio/health/cluster?maintenance=true"]]

        wait_until(lambda: statuses() == expected, 60, statuses)

    wait_for_probes([200, 200, 200, 200, 200])
    make_client(leader).create_bucket(Bucket="heard")
    events = Listener(node, "heard").events()
    make_client(leader).put_object(Bucket="heard", Key="elsewhere", Body=b"")
    assert next(events)[2] == "elsewhere"
    third.kill()
    wait_for_probes([200, 200, 200, 200, 412])
    leader.kill()
    wait_for_probes([200, 503, 503, 503, 412])
    assert list(events) == []


def test_a_bucket_may_be_named_minio(workspace):
    server = Server(workspace / "named", write_configuration(workspace / "named.yaml", "  domains: [s3.test]\n")).start()
    try:
        s3 = make_client(server)
        s3.create_bucket(Bucket="minio")
        s3.put_bucket_policy(Bucket="minio", Policy=policy(
            {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::minio/*"}))
        for key in ("health/live", "admin/v3/info", "minio/health/live"):
            s3.put_object(Bucket="minio", Key=key, Body=key.encode())
            assert s3.get_object(Bucket="minio", Key=key)["Body"].read() == key.encode()
            for client in (s3, make_client(server, signature_version="s3")):
                url = client.generate_presigned_url("get_object", {"Bucket": "minio", "Key": key})
                assert raw(server, "GET", url.removeprefix(server.s3_url), sign=False).body == key.encode()
            assert raw(server, "GET", f"/{key}", {"Host": "minio.s3.test"}, sign=False).body == key.encode()
        assert raw(server, "GET", "/minio/admin/v3/info", sign=False).body == b"admin/v3/info"
        for method in ("GET", "HEAD"):
            replies = [raw(server, method, path, sign=False) for path in PROBES]
            assert [(reply.status, reply.body) for reply in replies] == [(200, b"")] * 4
        assert raw(server, "GET", "/minio/health/cluster?maintenance=true", sign=False).status == 412
    finally:
        server.kill()


def test_administration_clients_are_sent_to_rustfs_admin(server):
    admin = minio.MinioAdmin(
        endpoint="{}:{}".format(*server.address), credentials=minio.credentials.StaticProvider(*USERS["root"]), secure=False)
    for call in (admin.info, lambda: admin.user_add("someone", "a-secret-key")):
        with pytest.raises(minio.error.MinioAdminException, match="rustfs-admin"):
            call()
