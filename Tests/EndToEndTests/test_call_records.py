"""What gRPC calls, the admin port and the console leave in the access log and the audit trail."""

import json
import socket
import time

import grpc
import pytest
import requests
from support.clients import error_of, make_client, make_user
from support.rpc import METHODS, Store, failure, messages
from support.server import Server, freeze, wait_for

TOKEN = "the-token-of-the-administrators"
BEARER = {"Authorization": f"Bearer {TOKEN}"}
ID = "x-amz-request-id"
TAGS = [{"key": "public", "value": "yes"}]


class Node(Server):
    def __init__(self, folder):
        self.access_log = folder / "calls.log"
        settings = {"LOG_ACCESS_TARGET": str(self.access_log), "LOG_FORMAT": "json", "LOG_SLOW_REQUEST_THRESHOLD": "200ms", "ADMIN_TOKEN": TOKEN}
        super().__init__(folder / "calls", environment={f"RUSTFS_{name}": value for name, value in settings.items()})

    def records(self, **wanted):
        records = map(json.loads, self.access_log.read_text().split("\n")[:-1])
        return [record for record in records if wanted.items() <= record.items()]

    def record(self, **wanted):
        (record,) = wait_for(lambda: self.records(**wanted), what=wanted)
        return record

    def logged(self, request_id):
        lines = [json.loads(line) for _, line in self.lines if request_id in line and '"action":' in line]
        return [{"message": line["message"], **line["metadata"]} for line in lines]

    def audit(self, record):
        assert record["audit"]
        (line,) = wait_for(lambda: self.logged(record["request_id"]), what="an audit line")
        return line

    def call(self, method, keys=None, **fields):
        """Makes a call with one message, and returns the record with the id that the client got."""
        store = Store(self.grpc_address, keys or self.keys)
        message = getattr(messages, f"{method}Request")(**fields).SerializeToString() if method in METHODS else b""
        call = store.channel.unary_unary(f"/rustfs.metadata.v1.Metadata/{method}").future(message, metadata=store.metadata, timeout=60)
        return self.record(request_id=dict(call.trailing_metadata())[ID])

    def fetch(self, path, method="GET", **options):
        reply = requests.request(method, self.admin_url + path, timeout=60, **options)
        record = self.record(request_id=reply.headers[ID])
        check(record, status=reply.status_code, bytes_out=len(reply.content), address="127.0.0.1", broken_off=None)
        return reply, record


def check(line, **wanted):
    assert {name: line.get(name) for name in wanted} == wanted


@pytest.fixture(scope="module")
def node(session_directory):
    node = Node(session_directory).start()
    try:
        node.keys = make_user(node, "carol", {"Action": "*"})
        node.store = Store(node.grpc_address, node.keys)
        make_client(node).create_bucket(Bucket="calls")
        yield node
    finally:
        node.stop()
    ids = [record["request_id"] for record in node.records()]
    assert len(ids) == len(set(ids))
    for secret in (TOKEN, node.keys[1], node.store.metadata[0][1].split()[1]):
        assert secret not in node.access_log.read_text() + str(node.lines)


def test_a_grpc_record_names_the_user_and_the_version(node):
    node.store.CreateBucket(bucket="versions")
    change = node.call("SetBucketVersioning", bucket="versions", versioning=1)
    check(node.audit(change), message="gRPC access changed", user="carol", bucket="versions", versioning="enabled")
    name = {"bucket": "versions", "key": 'a"\nü'}
    put, get = node.call("PutObject", object=name, data=bytes(5000)), node.call("GetObject", **name)
    version = node.store.GetObject(**name).object.version_id
    for record, direction in ((put, "bytes_in"), (get, "bytes_out")):
        check(record, **name, version=version, interface="grpc", user="carol", access_key=node.keys[0], address="127.0.0.1")
        check(record, status=200, error=None, audit=None, broken_off=None)
        assert 5000 < record[direction] < 5500
    marker = node.call("DeleteObject", **name)
    check(marker, delete_marker="created")
    check(node.call("DeleteObject", **name, version_id=marker["version"]), delete_marker="removed")
    check(node.call("DeleteObject", **name, version_id=version), status=200, delete_marker=None)


def test_swapped_keys_leave_no_secret_in_the_log(node):
    swapped = node.keys[::-1]
    node.call("GetFeatures", swapped)
    error_of(make_client(node, (swapped[0].replace("/", ""), swapped[1])).list_buckets)
    for message in ("gRPC authentication refused", "S3 authentication refused"):
        found = wait_for(lambda message=message: [line for _, line in node.lines if message in line], what=message)
        assert json.loads(found[0])["metadata"]["access_key"] == "unknown"


def test_refused_grpc_calls_have_a_user_only_with_the_right_secret(node):
    wrong = node.call("DeleteBucket", (node.keys[0], "wrong"), bucket="calls")
    check(wrong, status=403, error="SignatureDoesNotMatch", user=None, account=None, access_key=node.keys[0], bucket="calls", audit=None)
    check(node.call("GetFeatures", ("a-misplaced-secret", node.keys[0])), error="InvalidAccessKeyId", user=None, access_key=None)
    denied = node.call("DeleteBucket", make_user(node, "reader", {"Action": "s3:Get*"}), bucket="calls")
    check(denied, status=403, user="reader")
    check(node.audit(denied), message="gRPC access change failed", user="reader", result="AccessDenied")
    check(node.call("NoSuchCall"), operation="Unknown", status=501, error="UNIMPLEMENTED")


def test_long_calls_are_slow_only_if_they_are_not_meant_to_last(node):
    def pieces():
        yield messages.UploadObjectRequest(object={"bucket": "calls", "key": "late"})
        node.store.GetFeatures()  # After this the server has begun the upload, however slow it is.
        time.sleep(0.25)
        yield messages.UploadObjectRequest(data=b"late")

    watch = node.store.Watch(buckets=["calls"])
    next(watch)
    _, poll = node.fetch("/metadata/changes?wait_ms=250", headers=BEARER)
    time.sleep(0.25)
    watch.cancel()
    ended = node.record(request_id=dict(watch.initial_metadata())[ID])
    check(ended, operation="Watch", user="carol", status=499, broken_off=True)
    node.store.UploadObject(pieces())
    assert node.record(operation="UploadObject", key="late")["phases_ms"]["body"] > 0
    assert not [line for _, line in node.lines if "slow" in line.lower() and (ended["request_id"] in line or poll["request_id"] in line)]


def test_grpc_calls_that_destroy_several_objects_are_audited(node):
    lease = node.store.GrantLease(ttl_ms=600_000).lease
    puts = [{"put": {"object": {"bucket": "calls", "key": key}}} for key in ("old/1", "old/2 b")]
    puts += [{"put": {"object": {"bucket": "calls", "key": key, "lease": lease}}} for key in "xyz"]
    check(node.call("Commit", operations=puts), status=200, audit=None)
    renamed = node.audit(node.call("RenamePrefix", bucket="calls", prefix="old/", new_prefix="new/"))
    check(renamed, message="gRPC objects renamed", user="carol", prefix="old/", new_prefix="new/", count="2")
    deletions = [{"delete": {"bucket": "calls", "key": key}} for key in ("new/1", "new/2 b")]
    unmet = {"check": {"bucket": "calls", "key": "x", "conditions": {"if_absent": True}}}
    assert failure(lambda: node.store.Commit(operations=[*deletions, unmet])) == ("FAILED_PRECONDITION", "PreconditionFailed", 2)
    check(node.record(operation="Commit", status=412), audit=None)
    single = node.store.GrantLease(ttl_ms=600_000).lease
    node.store.PutObject(object={"bucket": "calls", "key": "lock", "lease": single})
    for _ in range(2):
        check(node.call("RevokeLease", lease=single), audit=None)
    check(node.audit(node.call("Commit", operations=deletions)), message="gRPC objects deleted", user="carol", objects="new/1 new/2%20b")
    check(node.audit(node.call("RevokeLease", lease=lease)), message="gRPC objects deleted", user="carol", lease=str(lease), count="3")
    node.store.PutObject(object={"bucket": "calls", "key": "gone/1"})
    deleted = node.audit(node.call("DeletePrefix", bucket="calls", prefix="gone/", start_after="gone/0"))
    check(deleted, message="gRPC objects deleted", user="carol", prefix="gone/", start_after="gone/0", count="1")


def test_grpc_tags_are_audited_only_on_existing_objects(node):
    name = {"bucket": "calls", "key": "tagged"}
    tagged = {**name, "attributes": {"tags": TAGS}}
    for method, fields in (
        ("PutObject", {"object": tagged}),
        ("UploadObject", {"object": tagged}),
        ("CreateMultipartUpload", tagged),
        ("Commit", {"operations": [{"put": {"object": tagged}}]}),
    ):
        check(node.call(method, **fields), status=200, audit=None)
    for method, fields in (("SetObjectTags", name), ("Commit", {"operations": [{"set_tags": name}]})):
        check(node.audit(node.call(method, **fields)), **name, action=method, user="carol", result="done")


@pytest.mark.long
def test_a_transaction_whose_client_left_without_a_quorum_is_audited(own_cluster):
    cluster = own_cluster()
    cluster.start()
    leader = cluster.wait_for_leader()
    store = Store(leader.grpc_address)
    store.CreateBucket(bucket="calls")
    for other in cluster.nodes:
        if other is not leader:
            freeze(other.process)
    with pytest.raises(grpc.RpcError):
        store.Commit(operations=[{"delete": {"bucket": "calls", "key": key}} for key in "ab"], timeout=0.3)
    wait_for(lambda: "gRPC deletion may have happened" in leader.log(), timeout=60)


def test_admin_requests_are_recorded(node):
    check(node.fetch("/metrics")[1], interface="admin", operation="metrics", user=None)
    check(node.fetch("/quotas", headers={"Authorization": "Bearer wrong"})[1], operation="list-quotas", error="Unauthorized", user=None)
    check(node.fetch(f"/{TOKEN}?{TOKEN}")[1], operation="Unknown", error="NotFound")
    check(node.fetch("/buckets/calls/info", headers=BEARER)[1], bucket="calls", user="token")
    reply, record = node.fetch("/iam", "POST", headers=BEARER, json={"action": "CreateUser", "parameters": {"UserName": "dave"}})
    check(record, operation="iam:CreateUser", bytes_in=len(reply.request.body))
    check(node.audit(record), message="administration", by="token", outcome="done")
    _, download = node.fetch("/metadata/snapshots/download", "POST", headers=BEARER)
    check(download, operation="download-snapshot", user="token", status=200)
    wait_for(lambda: [line["outcome"] for line in node.logged(download["request_id"])] == ["started", "done"])


def test_requests_that_reach_no_handler_are_recorded(node):
    for text, interface, status in (
        (b"nonsense\r\n\r\n", "admin", 400),
        (b"POST /console/api/sign-in HTTP/1.1\r\nHost: localhost\r\nContent-Length: 9\r\n\r\n{", "console", 499),
    ):
        with socket.create_connection(("127.0.0.1", int(node.admin_url.rpartition(":")[2]))) as connection:
            connection.sendall(text)
        check(node.record(interface=interface, status=status), operation="Unknown", address="127.0.0.1")


def test_each_console_request_has_one_record_with_its_user(node):
    def sign_in(access_key, secret_key):
        return node.fetch("/console/api/sign-in", "POST", json={"access_key": access_key, "secret_key": secret_key})

    before = len(node.records(interface="console"))
    check(node.fetch("/console/")[1], operation="page", user=None)
    check(sign_in(*reversed(node.keys))[1], error="SignInRefused", access_key=None)
    check(sign_in(node.keys[0], "wrong")[1], operation="sign-in", error="SignInRefused", user=None, access_key=node.keys[0])
    reply, record = sign_in(*node.keys)
    check(node.audit(record), message="Console sign-in", access_key=node.keys[0], by=reply.json()["arn"])
    ticket = reply.json()["ticket"]

    def ask(path, operation, method="GET", **options):
        reply, record = node.fetch(f"/console/{path}", method, headers={"X-Console-Session": ticket}, **options)
        check(record, interface="console", operation=operation, user="carol", access_key=node.keys[0], status=200)
        return reply, record

    ask("api/s3?/calls/seen", "PutObject", "PUT", data=b"text")
    url = ask("api/content?/calls/seen", "content-ticket")[0].json()["url"]
    check(ask(url, "GetObject")[1], bucket="calls", key="seen")
    check(node.audit(ask("api/admin?/quotas", "list-quotas")[1]), by=reply.json()["arn"])
    shared = ask("api/share", "share-link", "POST", json={"target": "/calls/seen", "host": "localhost", "seconds": 60})[1]
    check(node.audit(shared), message="Console link shared", by=reply.json()["arn"], path="/calls/seen", seconds="60")
    assert len(node.records(interface="console")) == before + 9
    for secret in (ticket, url.partition("?")[2]):
        assert secret[:40] not in node.access_log.read_text()
