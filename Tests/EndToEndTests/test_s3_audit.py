"""The audit lines and the access log of the S3 port."""

import collections
import datetime
import json
import select
import urllib.parse
import uuid

import pytest
import requests
from botocore.auth import S3SigV4QueryAuth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials
from support.clients import connect, error_of, head_bytes, make_client, make_user, raw, signed_headers
from support.server import USERS, Server, freeze, wait_for, write_configuration
from test_iam import allow, policy, session_client

BYPASS = {"x-amz-bypass-governance-retention": "true"}


@pytest.fixture(scope="module")
def node(workspace):
    node = Server(workspace / "data", write_configuration(workspace / "server.yaml", "log:\n  format: json\n"),
                  environment={"RUSTFS_LOG_ACCESS_TARGET": "stdout"})
    yield node.start()
    assert node.stop() == 0
    assert set(collections.Counter(each["request_id"] for each in printed(node, "out")).values()) <= {1}


@pytest.fixture(scope="module")
def keys(node):
    return make_user(node, "ann", {"Action": ["s3:*", "sts:*"]})


@pytest.fixture(scope="module")
def ann(node, keys):
    return make_client(node, keys)


@pytest.fixture
def vault(ann):
    name = f"vault-{uuid.uuid4().hex}"
    ann.create_bucket(Bucket=name, ObjectLockEnabledForBucket=True, ObjectOwnership="ObjectWriter")
    return name


def printed(node, stream):
    return [json.loads(line) for name, line in list(node.lines) if name == stream and line.startswith("{")]


def id_of(answer):
    return (answer["ResponseMetadata"]["HTTPHeaders"] if isinstance(answer, dict) else answer.headers)["x-amz-request-id"]


def has(line, **fields):
    assert {name: line.get(name) for name in fields} == fields, line


def record(node, answer=None, **fields):
    fields = fields or {"request_id": id_of(answer)}
    [found] = wait_for(lambda: [each for each in printed(node, "out") if fields.items() <= each.items()], what=fields)
    return found


def lines(node, answer, message):
    return [each["metadata"] for each in printed(node, "err") if each["message"] == message and each["metadata"]["request-id"] == id_of(answer)]


def audited(node, answer, message="S3 access changed"):
    [found] = wait_for(lambda: lines(node, answer, message), what=message)
    return found


def lock(s3, bucket, key, mode="GOVERNANCE"):
    until = datetime.datetime.now(datetime.UTC) + datetime.timedelta(days=1)
    return s3.put_object(Bucket=bucket, Key=key, ObjectLockMode=mode, ObjectLockRetainUntilDate=until)["VersionId"]


def test_a_bypass_is_audited_whether_it_works_or_not(node, ann, keys, vault):
    key = 'a "key"\nü'
    version = lock(ann, vault, key)
    line = audited(node, ann.delete_object(Bucket=vault, Key=key, VersionId=version, BypassGovernanceRetention=True))
    has(line, action="DeleteObject", user="ann", access_key=keys[0], bucket=vault, key=key, version=version, result="done", bypass_governance="true")
    assert line["from"].startswith("127.0.0.1:")
    version = lock(ann, vault, "k", "COMPLIANCE")
    refusal = error_of(lambda: ann.delete_object(Bucket=vault, Key="k", VersionId=version, BypassGovernanceRetention=True))[2]
    has(audited(node, refusal, "S3 access change failed"), user="ann", version=version, result="AccessDenied")
    has(record(node, raw(node, "DELETE", f"/{vault}/k?versionId={version}", BYPASS, sign=False)), status=403, audit=None)


def test_a_line_says_how_a_protection_changed(node, ann, vault):
    def check(answer, **fields):
        has(audited(node, answer), **fields)
        assert "x-rustfs-audited-setting" not in answer["ResponseMetadata"]["HTTPHeaders"]

    name, until = {"Bucket": vault, "Key": "k"}, "2090-01-01T00:00:00.000Z"
    version = ann.put_object(**name)["VersionId"]
    for status in ("ON", "OFF"):
        check(ann.put_object_legal_hold(**name, LegalHold={"Status": status}), legal_hold=status, version=version)
    for retention, text in [({"Mode": "GOVERNANCE", "RetainUntilDate": until}, f"GOVERNANCE until {until}"), ({}, "none")]:
        check(ann.put_object_retention(**name, Retention=retention, BypassGovernanceRetention=True), retention=text)
    for rule, text in [({"Rule": {"DefaultRetention": {"Mode": "COMPLIANCE", "Days": 30}}}, "COMPLIANCE for 30d"), ({}, "none")]:
        configuration = {"ObjectLockEnabled": "Enabled", **rule}
        check(ann.put_object_lock_configuration(Bucket=vault, ObjectLockConfiguration=configuration), default_retention=text)
    ann.create_bucket(Bucket="unlocked")
    for status in ("Enabled", "Suspended"):
        check(ann.put_bucket_versioning(Bucket="unlocked", VersioningConfiguration={"Status": status}), versioning=status.lower())


def test_a_record_tells_a_delete_marker_from_a_destroyed_version(node, ann, vault):
    name = {"Bucket": vault, "Key": "k"}
    version, marker = ann.put_object(**name)["VersionId"], ann.delete_object(**name)
    has(record(node, marker), delete_marker="created", version=marker["VersionId"])
    has(record(node, raw(node, "GET", f"/{vault}/k")), status=404, delete_marker=None)
    has(record(node, ann.delete_object(**name, VersionId=marker["VersionId"])), delete_marker="removed")
    has(record(node, ann.delete_object(**name, VersionId=version)), delete_marker=None, version=version)


def test_a_batch_names_every_key_with_its_result(node, ann, vault):
    weak, strong = lock(ann, vault, "weak"), lock(ann, vault, "strong", "COMPLIANCE")
    names = [f"{number} %20?versionId={'x' * 900}" for number in range(20)]
    objects = [{"Key": "strong", "VersionId": strong}, {"Key": "weak", "VersionId": weak}] + [{"Key": name} for name in names]
    answer = ann.delete_objects(Bucket=vault, Delete={"Objects": objects, "Quiet": True}, BypassGovernanceRetention=True)
    has(audited(node, answer), action="DeleteObjects", bypass_governance="true")
    has(audited(node, answer, "S3 deletion failed"), objects=f"strong?versionId={strong}", result="AccessDenied")
    lists = [line["objects"] for line in lines(node, answer, "S3 objects deleted")]
    assert [urllib.parse.unquote(item) for item in " ".join(lists).split(" ")] == [f"weak?versionId={weak}", *names]
    assert max(len(line) for _, line in list(node.lines) if id_of(answer) in line) < select.PIPE_BUF


def test_grants_tags_and_protections_are_audited_and_plain_requests_are_not(node, ann, vault):
    tags, source = {"TagSet": [{"Key": "a", "Value": "b"}]}, f"{vault}/k"
    for method, arguments in [
        ("put_object", {"Key": "k", "ACL": "public-read"}),
        ("create_multipart_upload", {"Key": "k", "GrantRead": f'id="{"a" * 64}"'}),
        ("copy_object", {"Key": "k", "CopySource": source, "MetadataDirective": "REPLACE", "TaggingDirective": "REPLACE"}),
        ("put_object_tagging", {"Key": "k", "Tagging": tags}), ("delete_object_tagging", {"Key": "k"}),
        ("put_object_retention", {"Key": "k", "Retention": {}}), ("put_bucket_tagging", {"Tagging": tags}),
        ("put_bucket_versioning", {"VersioningConfiguration": {"Status": "Enabled"}}),
        ("put_bucket_notification_configuration", {"NotificationConfiguration": {}}),
    ]:
        line = audited(node, getattr(ann, method)(Bucket=vault, **arguments))
        has(line, action=ann.meta.method_to_api_mapping[method], key=arguments.get("Key"), source=arguments.get("CopySource"))
    for answer in [
        ann.put_object(Bucket=vault, Key="k", ACL="private"), ann.put_object(Bucket=vault, Key="k", ACL="bucket-owner-full-control", Tagging="a=b"),
        ann.copy_object(Bucket=vault, Key="c", CopySource=source, TaggingDirective="REPLACE", Tagging="c=d"), ann.delete_object(Bucket=vault, Key="k"),
    ]:
        has(record(node, answer), audit=None, version=answer["VersionId"])


def test_the_audit_reads_a_request_as_its_handler_does(node, ann, keys, vault):
    def send(method, target, *headers):
        request = AWSRequest(method, f"{ann.meta.endpoint_url}/{vault}/{target}")
        for header, value in headers:
            request.headers.add_header(header, value)
        S3SigV4QueryAuth(Credentials(*keys), "s3", ann.meta.region_name).add_auth(request)
        url = urllib.parse.urlsplit(request.url)
        head = "".join(f"{header}: {value}\r\n" for header, value in [("Host", url.netloc), ("Content-Length", 0), *headers])
        with connect(node) as connection:
            connection.sendall(f"{method} {url.path}?{url.query} HTTP/1.1\r\n{head}\r\n".encode())
            return record(node, request_id=connection.recv(4096).split(b"x-amz-request-id: ")[1][:16].decode())

    name = "X-Amz-Bypass-Governance-Retention"
    for query, values, works in [(f"&{name}=True", [], True), ("", ["TRUE"], True), ("", ["true", "false"], None), ("", ["false", "true"], None)]:
        found = send("DELETE", f"k?versionId={lock(ann, vault, 'k')}{query}", *((name, value) for value in values))
        has(found, user="ann", status=204 if works else 403, audit=works)
    has(send("PUT", "k", ("x-amz-acl", "private"), ("x-amz-acl", "public-read")), status=400)
    for request in [("k?X-Amz-Acl=public-read",), ("k", ("X-AMZ-ACL", "public-read"))]:
        has(send("PUT", *request), status=200, audit=True)
        assert raw(node, "GET", f"/{vault}/k", sign=False).status == 200


def test_a_retention_below_the_default_is_audited(node, ann, vault):
    rule = {"DefaultRetention": {"Mode": "COMPLIANCE", "Days": 2}}
    ann.put_object_lock_configuration(Bucket=vault, ObjectLockConfiguration={"ObjectLockEnabled": "Enabled", "Rule": rule})
    for mode, days, is_weak in [("COMPLIANCE", 1, True), ("GOVERNANCE", 3, True), ("COMPLIANCE", 2, None)]:
        until = datetime.datetime.now(datetime.UTC) + datetime.timedelta(days=days)
        for call in (ann.put_object, ann.create_multipart_upload):
            answer = call(Bucket=vault, Key="k", ObjectLockMode=mode, ObjectLockRetainUntilDate=until)
            has(record(node, answer), audit=is_weak)
            if is_weak:
                assert audited(node, answer)["retention"].startswith(f"{mode} until {until.date()}")


def test_a_caller_without_rights_cannot_flood_the_log(node, ann, vault):
    keys = make_user(node, "noisy", {"Action": "s3:PutBucketTagging"})
    s3 = make_client(node, keys)
    batch = s3.delete_objects(Bucket=vault, Delete={"Objects": [{"Key": f"{number:01000}"} for number in range(50)]})
    assert "x-rustfs-refused-batch" not in batch["ResponseMetadata"]["HTTPHeaders"]
    has(audited(node, batch, "S3 access change failed"), result="AccessDenied")
    has(audited(node, batch, "S3 deletion failed"), count="50")
    for _ in range(230):
        assert raw(node, "DELETE", f"/{vault}", access_key=keys[0], secret_key=keys[1]).status == 403
    audited(node, error_of(lambda: ann.delete_bucket(Bucket="missing"))[2], "S3 access change failed")
    audited(node, s3.delete_bucket_tagging(Bucket=vault))
    own = [fields for each in printed(node, "err") if (fields := each.get("metadata", {})).get("user") == "noisy" and "result" in fields]
    left_out = sum(int(each.get("left_out", 0)) for each in own)
    assert 0 < left_out <= 32
    assert len(own) + left_out == 233


def test_a_session_leads_back_to_its_user(node, keys, vault):
    answer = make_client(node, keys, "sts").get_federation_token(Name="bob", Policy=policy(allow("s3:*", "*")))
    session = answer["Credentials"]
    has(audited(node, answer, "IAM action carried out"), user="ann", access_key=keys[0], session_key=session["AccessKeyId"], result="done")
    has(record(node, answer), interface="sts", operation="GetFederationToken", user="ann", audit=True)
    url = session_client(node, session).generate_presigned_url("get_object", {"Bucket": vault, "Key": "k"})
    has(record(node, requests.get(url, timeout=60)), user="federated-user/bob", access_key=session["AccessKeyId"], error="NoSuchKey")
    refusal = error_of(lambda: make_client(node, keys, "iam").create_user(UserName="eve"))[2]
    has(audited(node, refusal, "IAM action failed"), target="UserName=eve", result="AccessDenied")
    for secret in (keys[1], session["SecretAccessKey"], session["SessionToken"][:40], url.split("X-Amz-Signature=")[1][:64]):
        assert secret not in str(node.lines)


@pytest.mark.parametrize("size", [5, 100_000, 2 << 20])
def test_transfers_have_their_bytes(node, vault, size):
    put, get, part, head, copy = (
        raw(node, "PUT", f"/{vault}/k", body=bytes(size)), raw(node, "GET", f"/{vault}/k"), raw(node, "GET", f"/{vault}/k", {"Range": "bytes=1-3"}),
        raw(node, "HEAD", f"/{vault}/k"), raw(node, "PUT", f"/{vault}/c", {"x-amz-copy-source": f"/{vault}/k"}))
    same = {"bucket": vault, "key": "k", "version": put.headers["x-amz-version-id"], "address": "127.0.0.1", "broken_off": None}
    has(record(node, put), operation="PutObject", bytes_in=size, bytes_out=0, **same)
    has(record(node, get), operation="GetObject", bytes_in=0, bytes_out=size, **same)
    has(record(node, part), status=206, bytes_out=3, **same)
    has(record(node, head), bytes_out=0, **same)
    has(record(node, copy), operation="CopyObject", key="c", source=f"{vault}/k")


def test_transfers_that_break_off(node, vault):
    for size in (1000, 8 << 20):
        target = f"/{vault}/{size}"
        with connect(node) as connection:
            headers = signed_headers(node, "PUT", target, {"Content-Length": str(size)}, payload_hash="UNSIGNED-PAYLOAD")
            connection.sendall(head_bytes("PUT", target, headers) + bytes(300))
        found = record(node, bucket=vault, key=str(size))
        has(found, operation="PutObject", bytes_in=300, broken_off=True)
        assert found["status"] >= 400
    target, size = f"/{vault}/large", 32 << 20
    assert raw(node, "PUT", target, body=bytes(size), payload_hash="UNSIGNED-PAYLOAD").status == 200
    with connect(node) as connection, connection.makefile("rb") as reader:
        connection.sendall(head_bytes("GET", target, signed_headers(node, "GET", target)))
        reader.read(110_000)
    found = record(node, bucket=vault, operation="GetObject")
    has(found, status=200, broken_off=True)
    assert 100_000 < found["bytes_out"] < size


def test_only_a_verified_caller_has_a_name(node, vault):
    target, (key, secret) = f"/{vault}/k", USERS["alice"]
    for answer, fields in [
        (raw(node, "GET", target, sign=False), {"error": "AccessDenied"}),
        (raw(node, "GET", target, user="alice", secret_key="wrong"), {"error": "SignatureDoesNotMatch", "access_key": key}),
        (raw(node, "GET", target, access_key=secret, secret_key=key), {"error": "InvalidAccessKeyId"}),
        (raw(node, "GET", target, user="alice"), {"error": "AccessDenied", "user": "alice", "access_key": key}),
        (raw(node, "GET", target, {"x-rustfs-read-consistency": "x"}, user="alice"), {"status": 400, "user": "alice", "access_key": key}),
    ]:
        has(record(node, answer), **{"operation": "GetObject", "bucket": vault, "key": "k", "user": None, "access_key": None, **fields})


def test_forms(node, ann, keys, vault):
    form = ann.generate_presigned_post(vault, "posted", {"acl": "public-read"}, [{"acl": "public-read"}])
    stored, refused = (requests.post(form["url"], {**form["fields"], "key": key}, files={"file": b"text"}, timeout=60) for key in ("posted", "other"))
    has(audited(node, stored), action="PostObject", access_key=keys[0], key="posted", acl="public-read")
    has(record(node, stored), operation="PostObject", user="ann", key="posted", status=204, bytes_in=len(stored.request.body))
    has(record(node, refused), user="ann", key="other", status=403)


def test_requests_that_reach_no_operation(node, vault):
    with connect(node) as connection:
        connection.sendall(b"not HTTP\r\n\r\n")
        request_id = connection.recv(4096).split(b"x-amz-request-id: ")[1][:16].decode()
    raw(node, "PUT", f"/{vault}/k", {"Expect": "miracles"}, sign=False)
    raw(node, "GET", "/minio/health/live", sign=False)
    has(record(node, raw(node, "OPTIONS", f"/{vault}/k", {"Origin": "http://page.test"}, sign=False)), operation="Preflight", bucket=vault, status=403)
    has(record(node, raw(node, "GET", "/%zz", sign=False)), operation="Unknown", error="InvalidURI")
    has(record(node, request_id=request_id), operation="Unknown", status=400, address="127.0.0.1")
    has(record(node, status=417), operation="PutObject", bucket=vault)
    has(record(node, operation="HealthProbe"), status=200, bucket=None)


def test_pipelined_requests_have_a_record_each(node, vault):
    heads = [(f"/{vault}/{size}", {"Content-Length": str(size)}, bytes(size)) for size in range(5)]
    with connect(node) as connection:
        connection.sendall(b"".join(head_bytes("PUT", each[0], signed_headers(node, "PUT", *each)) + each[2] for each in heads))
        for size in range(5):
            has(record(node, bucket=vault, key=str(size)), status=200, bytes_in=size)


def test_clients_that_leave_at_once_have_a_record_each(node, vault):
    for number in range(30):
        method, target = ("GET", "PUT", "DELETE")[number % 3], f"/{vault}/{number}"
        # With an origin, the operation begins only after the CORS rules have been read.
        headers = {"Content-Length": "0", **({"Origin": "http://page.test"} if number % 2 else {})}
        with connect(node) as connection:
            connection.sendall(head_bytes(method, target, signed_headers(node, method, target, headers)))
    for number in range(30):
        has(record(node, bucket=vault, key=str(number)), access_key=USERS["root"][0])


@pytest.mark.long
def test_an_unknown_outcome_is_audited_even_if_the_client_has_left(own_cluster):
    cluster = own_cluster(raft={"election_timeout_ms": 4000}, replication={"request_timeout_ms": 3000})
    cluster.start()
    leader = cluster.wait_for_leader()
    leader.address = ("127.0.0.1", leader.s3_port)
    s3 = make_client(leader)
    s3.create_bucket(Bucket="vault")
    s3.put_object(Bucket="vault", Key="k")
    for follower in set(cluster.nodes) - {leader}:
        freeze(follower.process)
    with connect(leader) as connection:
        connection.sendall(head_bytes("DELETE", "/vault/k", signed_headers(leader, "DELETE", "/vault/k", BYPASS)))
    assert error_of(lambda: s3.delete_objects(Bucket="vault", Delete={"Objects": [{"Key": "batched"}]}))[0] >= 500
    for field in ("key=k ", "objects=batched "):
        wait_for(lambda field=field: any("may have happened" in line and field in line for line in leader.log().splitlines()), what=leader.log())
