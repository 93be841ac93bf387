"""The weak consistency levels, in buckets with settings and for users with policies."""

import contextlib
import json
import signal
import time

import pytest
import requests
from support.admin import rustfs_admin
from support.clients import make_client, make_user, raw
from support.cluster import Cluster, wait_until
from support.rpc import Store, messages
from support.server import USERS, freeze

LEVEL, READ, WRITE = "x-rustfs-consistency", "x-rustfs-read-consistency", "x-rustfs-write-consistency"
WEAK = {READ: "eventual", WRITE: "eventual"}
SETTINGS = {
    "lifecycle": lambda s3, name: s3.put_bucket_lifecycle_configuration(
        Bucket=name, LifecycleConfiguration={"Rules": [{"ID": "old", "Status": "Enabled", "Filter": {}, "Expiration": {"Days": 30}}]}),
    "cors": lambda s3, name: s3.put_bucket_cors(
        Bucket=name, CORSConfiguration={"CORSRules": [{"AllowedMethods": ["GET"], "AllowedOrigins": ["*"]}]}),
    "encryption": lambda s3, name: s3.put_bucket_encryption(
        Bucket=name, ServerSideEncryptionConfiguration={"Rules": [{"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "AES256"}}]}),
    "block": lambda s3, name: s3.put_public_access_block(Bucket=name, PublicAccessBlockConfiguration={"BlockPublicPolicy": True}),
    "tags": lambda s3, name: s3.put_bucket_tagging(Bucket=name, Tagging={"TagSet": [{"Key": "a", "Value": "b"}]}),
}


@pytest.fixture(scope="module")
def trio(workspace):
    """Node 1 allows no old permissions, node 2 an hour, and node 3 a second. Nodes 1 and 2 have weak defaults."""
    cluster = Cluster(workspace / "levels", proxied=True)
    key = workspace / "levels.key"
    key.write_text("0123456789abcdef" * 4)
    key.chmod(0o600)
    lenient = {"max_permission_age_ms": 3_600_000, "read_consistency": "eventual", "write_consistency": "eventual"}
    own = [{"write_consistency": "eventual"}, lenient, {"max_permission_age_ms": 1000}]
    with contextlib.closing(cluster):
        for node, settings in zip(cluster.nodes, own, strict=True):
            node.address = ("127.0.0.1", node.s3_port)
            cluster.replication = settings
            cluster.write_configuration(node)
            node.environment["RUSTFS_MASTER_KEY_FILE"] = str(key)
        s3 = make_client(cluster.start().node(1))
        for name, configure in SETTINGS.items():
            s3.create_bucket(Bucket=name)
            configure(s3, name)
            assert level(cluster.node(1), "PUT", f"/{name}/kept", {WRITE: "strong"}) == (200, "strong")
        cluster.user = make_user(cluster.node(1), "logger", {"Action": "s3:*"})
        cluster.wait_until_equal()
        yield cluster


def level(node, method, target, headers=WEAK, user="root"):
    reply = raw(node, method, target, dict(headers), b"text" if method == "PUT" else b"", user)
    return reply.status, reply.headers.get(LEVEL)


def grpc_level(node, method, user="root", **fields):
    store = Store(node.grpc_address, user)
    call = store.channel.unary_stream(f"/rustfs.metadata.v1.Metadata/{method}")(
        getattr(messages, f"{method}Request")(**fields).SerializeToString(), metadata=store.metadata, timeout=60)
    list(call)
    return dict(call.trailing_metadata()).get(LEVEL)


@pytest.mark.parametrize("name", SETTINGS)
def test_a_setting_leaves_writes_eventual(trio, name):
    node, path = trio.node(1), f"/{name}/line"
    reply = raw(node, "PUT", path, body=b"text")
    assert reply.headers[LEVEL] == "eventual"
    assert "1970" not in reply.headers.get("x-amz-expiration", "")
    wait_until(lambda: raw(node, "GET", path).body == b"text", 30, "the write")
    assert level(node, "DELETE", path) == (204, "eventual")
    assert make_client(node).put_object(Bucket=name, Key="sdk", Body=b"x")["ResponseMetadata"]["HTTPHeaders"][LEVEL] == "eventual"
    assert grpc_level(node, "PutObject", object={"bucket": name, "key": "g"}, data=b"x", consistency="CONFIGURED") == "eventual"
    assert grpc_level(node, "DeleteObject", bucket=name, key="g", consistency="EVENTUAL") == "eventual"


def test_the_default_weakens_nothing_that_depends_on_the_state(trio):
    node = trio.node(1)
    assert level(node, "PUT", "/cors/once", {"if-none-match": "*"}) == (200, "strong")
    assert level(node, "PUT", "/cors/once", {"if-none-match": "*"}) == (412, "strong")
    assert raw(node, "PUT", "/cors/large", body=bytes(200_000)).headers[LEVEL] == "strong"
    assert level(node, "GET", "/cors/once", {}) == (200, "linearizable")
    assert level(node, "GET", "/cors/absent") == (404, "eventual")
    make_client(node).create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True)
    assert level(node, "PUT", "/locked/k") == (200, "strong")
    store, target = Store(node.grpc_address), {"bucket": "cors", "key": "g"}
    assert grpc_level(node, "PutObject", object=target) is None
    lease = store.GrantLease(ttl_ms=60_000).lease
    assert grpc_level(node, "PutObject", object=target | {"lease": lease}, consistency="EVENTUAL") == "strong"


def test_a_user_gets_the_level_that_the_permission_age_allows(trio):
    strict, lenient, _ = trio.nodes
    for node, read, write in ((strict, "linearizable", "strong"), (lenient, "bounded=3600000", "eventual")):
        assert level(node, "GET", "/cors/kept", user=trio.user) == (200, read)
        assert level(node, "PUT", "/cors/own", user=trio.user) == (200, write)
        assert grpc_level(node, "GetObject", trio.user, bucket="cors", key="kept", read={"consistency": "EVENTUAL"}) == read
        assert ("does not apply to users" in node.log()) == (node is strict)
    assert level(lenient, "GET", "/cors/kept", {READ: "bounded=60000"}, trio.user) == (200, "bounded=60000")
    assert 'rustfs_metadata_weak_requests_total{kind="read",level="raised"} 2' in str(strict.admin("/metrics"))
    assert strict.status()["consistency"] == {"read": "linearizable", "write": "eventual", "max_permission_age_ms": 0}


def test_a_form_upload_is_strong(trio):
    form = make_client(trio.node(1)).generate_presigned_post("cors", "form")
    assert requests.post(form["url"], form["fields"], files={"file": b"x"}, timeout=60).headers[LEVEL] == "strong"


def test_an_anonymous_caller_can_opt_out_of_weak_defaults(trio):
    node = trio.node(2)
    s3 = make_client(node)
    s3.create_bucket(Bucket="public")
    allow = {"Effect": "Allow", "Principal": "*", "Action": "s3:*", "Resource": "arn:aws:s3:::public/*"}
    s3.put_bucket_policy(Bucket="public", Policy=json.dumps({"Version": "2012-10-17", "Statement": allow}))
    assert raw(node, "PUT", "/public/k", {WRITE: "strong"}, sign=False).headers[LEVEL] == "strong"
    assert raw(node, "GET", "/public/k", {READ: "linearizable"}, sign=False).headers[LEVEL] == "linearizable"
    assert raw(node, "GET", "/public/k", sign=False).headers[LEVEL] == "bounded=3600000"


def test_a_migration_does_not_inherit_weak_defaults(trio, server, s3, bucket):
    def weak_requests():
        return [line for line in node.admin("/metrics")[1].splitlines() if line.startswith("rustfs_metadata_weak_requests")]

    node = trio.node(2)
    s3.put_object(Bucket=bucket, Key="k", Body=b"text")
    access, secret = USERS["root"]
    keys = {"RUSTFS_ACCESS_KEY": access, "RUSTFS_SECRET_KEY": secret, "RUSTFS_FROM_ACCESS_KEY": access, "RUSTFS_FROM_SECRET_KEY": secret}
    before = weak_requests()
    run = rustfs_admin("migrate", "--from", server.s3_url, "--to", node.s3_url, "--bucket", bucket, environment=keys)
    assert run.code == 0, run
    assert before
    assert weak_requests() == before


@pytest.mark.long
def test_a_write_outwaits_permissions_that_are_too_old(workspace):
    with contextlib.closing(Cluster(workspace / "brief", proxied=True, replication={"max_permission_age_ms": 1})) as cluster:
        s3 = make_client(cluster.start().node(1))
        s3.create_bucket(Bucket="logs", ObjectOwnership="ObjectWriter")
        s3.meta.events.register("before-sign.s3", lambda request, **_: request.headers.add_header(WRITE, "eventual"))
        cluster.proxy.apply([{"from": 1, "to": other, "delay_ms": [20, 20]} for other in (2, 3)])
        assert s3.put_object(Bucket="logs", Key="k", Body=bytes(2 << 20))["ETag"]


def test_a_node_that_is_behind_acknowledges_only_what_is_stored(trio):
    leader = trio.wait_for_leader()
    far = next(node for node in trio.nodes[1:] if node is not leader)
    s3, user = make_client(leader), make_user(leader, "leaver", {"Action": "s3:*"})
    for name in ("secret", "denied"):
        s3.create_bucket(Bucket=name)
    assert level(far, "HEAD", "/denied", {READ: "linearizable"}, user)[0] == 200
    trio.proxy.apply([{"from": leader.number, "to": far.number, "delay_ms": [200, 200]}])
    try:
        SETTINGS["encryption"](s3, "secret")
        assert level(far, "PUT", "/secret/k")[0] == 200
        wait_until(lambda: raw(leader, "HEAD", "/secret/k").status == 200, 10, "the acknowledged write")
        assert s3.head_object(Bucket="secret", Key="k")["ServerSideEncryption"] == "AES256"
        make_client(leader, service="iam").delete_user_policy(UserName="leaver", PolicyName="own")
        assert level(far, "PUT", "/denied/k", user=user)[0] == 403
        deny = {"Effect": "Deny", "Principal": "*", "Action": "s3:PutObject", "Resource": "arn:aws:s3:::denied/*"}
        s3.put_bucket_policy(Bucket="denied", Policy=json.dumps({"Version": "2012-10-17", "Statement": deny}))
        assert level(far, "PUT", "/denied/k")[0] == 403
        assert raw(leader, "HEAD", "/denied/k").status == 404
    finally:
        trio.proxy.apply()


def test_reads_without_a_quorum(trio):
    strict, lenient, brief = trio.nodes
    trio.wait_until_equal()
    trio.proxy.apply([{"from": a, "to": b, "hold": True} for a in (1, 2, 3) for b in (1, 2, 3) if a != b])
    try:
        # Permissions age during a freeze, too.
        freeze(brief.process)
        time.sleep(1.1)
        brief.process.send_signal(signal.SIGCONT)
        assert level(brief, "GET", "/cors/kept", user=trio.user)[0] == 503
        assert level(strict, "GET", "/cors/kept", user=trio.user)[0] == 503
        for name in SETTINGS:
            assert level(brief, "GET", f"/{name}/kept") == (200, "eventual")
            assert grpc_level(strict, "ListObjects", bucket=name, read={"consistency": "EVENTUAL"}) == "eventual"
            assert level(lenient, "GET", f"/{name}/kept", user=trio.user) == (200, "bounded=3600000")
        assert level(lenient, "GET", "/", user=trio.user) == (200, "bounded=3600000")
        # After a restart, the age is unknown.
        lenient.stop()
        trio.replication = {"max_permission_age_ms": 3_600_000, "request_timeout_ms": 500}
        trio.write_configuration(lenient)
        lenient.start()
        wait_until(lenient.status, 60, "the restart")
        assert level(lenient, "GET", "/cors/kept", user=trio.user)[0] == 503
        assert level(lenient, "GET", "/encryption/kept") == (200, "eventual")
    finally:
        trio.proxy.apply()
