"""SSE-S3, SSE-KMS and SSE-C as clients use them, on three nodes."""

import base64
import functools
import hashlib
import http.client
import random
import struct
import threading
import urllib.parse
import uuid

import boto3
import pytest
import requests
from support import backups, bodies
from support.clients import REGION, error_of, make_client, raw
from support.cluster import Cluster
from support.keyring import encryption_section
from support.rpc import Store
from support.server import USERS
from test_access import denied, put_policy, statement
from test_forms import send, signed
from test_object_lock import put_in_parts
from test_process import start_with_tls
from test_python_client import InvalidRequest, connect


def encoded(data):
    return base64.b64encode(data).decode()


BLOCK = 64 << 10
SSE = "x-amz-server-side-encryption"
KEY = random.Random(1).randbytes(32)
KEY_MD5 = encoded(hashlib.md5(KEY).digest())
DATA = random.Random(2).randbytes((5 << 20) + 1)
CUSTOMER = {"SSECustomerAlgorithm": "AES256", "SSECustomerKey": encoded(KEY), "SSECustomerKeyMD5": KEY_MD5}
WRITING = {
    "plain": {}, "s3": {"ServerSideEncryption": "AES256"}, "customer": CUSTOMER,
    "kms": {"ServerSideEncryption": "aws:kms", "SSEKMSKeyId": "second", "SSEKMSEncryptionContext": encoded(b'{"a":"b"}')},
}
READING = {kind: CUSTOMER if kind == "customer" else {} for kind in WRITING}
COPYING = {kind: {f"CopySource{name}": value for name, value in options.items()} for kind, options in READING.items()}
SHOWN = {
    "plain": {}, "s3": {SSE: "AES256"}, "kms": {SSE: "aws:kms", f"{SSE}-aws-kms-key-id": "second"},
    "customer": {f"{SSE}-customer-algorithm": "AES256", f"{SSE}-customer-key-md5": KEY_MD5},
}
HEADERS = SHOWN | {"customer": SHOWN["customer"] | {f"{SSE}-customer-key": encoded(KEY)}}
DEFAULT = {"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "aws:kms", "KMSMasterKeyID": "second"}, "BucketKeyEnabled": False}
each_kind = pytest.mark.parametrize("kind", ["s3", "kms", "customer"])


@pytest.fixture(scope="module")
def cluster(workspace):
    instance = Cluster(workspace / "encryption", extra=encryption_section(workspace / "encryption.keys"))
    try:
        yield instance.start()
    finally:
        instance.close()


@pytest.fixture(scope="module")
def node(cluster):
    first = cluster.nodes[0]
    first.address = ("127.0.0.1", first.s3_port)
    return first


@pytest.fixture(scope="module")
def s3(node):
    return make_client(node)


def shown(response):
    headers = response["ResponseMetadata"]["HTTPHeaders"]
    return {name: value for name, value in headers.items() if name.startswith(SSE) and name != f"{SSE}-context"}


def read(s3, bucket, key, kind, **options):
    response = s3.get_object(Bucket=bucket, Key=key, **READING[kind], **options)
    assert shown(response) == SHOWN[kind]
    return response["Body"].read()


def configure(s3, bucket, rule):
    s3.put_bucket_encryption(Bucket=bucket, ServerSideEncryptionConfiguration={"Rules": [rule]})


@each_kind
def test_a_version_with_new_attributes_stays_encrypted(node, s3, bucket, kind):
    store = Store(node.grpc_address)
    store.SetBucketVersioning(bucket=bucket, versioning="ENABLED")
    for body in (b"small", DATA[: 3 * BLOCK]):
        old = s3.put_object(Bucket=bucket, Key="k", Body=body, **WRITING[kind])
        store.Commit(operations=[{"set_attributes": {"bucket": bucket, "key": "k", "etag": old["ETag"].strip('"')}}])
        s3.delete_object(Bucket=bucket, Key="k", VersionId=old["VersionId"])
        assert read(s3, bucket, "k", kind) == body


@each_kind
def test_sizes_ranges_and_digests(cluster, s3, bucket, kind):
    other, where = make_client(cluster.nodes[1]), {"Bucket": bucket, "Key": "k"}
    for size in (0, 1, BLOCK - 1, BLOCK, BLOCK + 1, 2 * BLOCK - 1, 2 * BLOCK, 2 * BLOCK + 1, 20 * BLOCK):
        body = DATA[:size]
        put = s3.put_object(**where, Body=body, ChecksumAlgorithm="SHA256", **WRITING[kind])
        head = other.head_object(**where, ChecksumMode="ENABLED", **READING[kind])
        attributes = other.get_object_attributes(**where, ObjectAttributes=["Checksum", "ObjectSize"], **READING[kind])
        (listed,) = other.list_objects_v2(Bucket=bucket)["Contents"]
        assert shown(put) == shown(head) == SHOWN[kind]
        assert head["ContentLength"] == attributes["ObjectSize"] == listed["Size"] == size
        assert {each["ChecksumSHA256"] for each in (put, head, attributes["Checksum"])} == {encoded(hashlib.sha256(body).digest())}
        assert put["ETag"] == head["ETag"] == listed["ETag"]
        assert (hashlib.md5(body).hexdigest() in put["ETag"]) == (kind == "s3")
        assert read(other, bucket, "k", kind) == body
        for first, last in ((size - 1, size), (BLOCK - 1, BLOCK), (BLOCK, size)):
            if 0 <= first < size:
                assert read(other, bucket, "k", kind, Range=f"bytes={first}-{last}") == body[first : last + 1]


@each_kind
def test_uploaded_and_copied_parts(s3, bucket, kind):
    s3.put_object(Bucket=bucket, Key="source", Body=DATA[: 4 * BLOCK], **CUSTOMER)
    # The last part is inline with one kind, and a file with the others.
    tail = DATA[7 : 100 if kind == "s3" else 3 * BLOCK]
    started = s3.create_multipart_upload(Bucket=bucket, Key="k", **WRITING[kind])
    upload = {"Bucket": bucket, "Key": "k", "UploadId": started["UploadId"], **READING[kind]}
    first = s3.upload_part(**upload, PartNumber=1, Body=DATA)
    last = s3.upload_part_copy(
        **upload, PartNumber=3, CopySource=f"{bucket}/source", CopySourceRange=f"bytes=7-{len(tail) + 6}", **COPYING["customer"])
    listed = s3.list_parts(**upload)["Parts"]
    assert [(each["Size"], each["ETag"]) for each in listed] == [(len(DATA), first["ETag"]), (len(tail), last["CopyPartResult"]["ETag"])]
    parts = [{"PartNumber": each["PartNumber"], "ETag": each["ETag"]} for each in listed]
    done = s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": parts})
    assert [shown(each) for each in (started, first, last, done)] == [SHOWN[kind]] * 4
    assert read(s3, bucket, "k", kind) == DATA + tail
    assert read(s3, bucket, "k", kind, PartNumber=3) == tail
    assert read(s3, bucket, "k", kind, Range=f"bytes={len(DATA) - 3}-{len(DATA) + 2}") == DATA[-3:] + tail[:3]
    put_in_parts(s3, bucket, "small", **WRITING["kms"])
    assert read(s3, bucket, "small", "kms") == b"body"


@pytest.mark.parametrize("size", [10, 3 * BLOCK])
def test_copies_between_all_kinds(s3, bucket, size):
    body = DATA[:size]
    for source, options in WRITING.items():
        checksum = s3.put_object(Bucket=bucket, Key="source", Body=body, **options)["ChecksumCRC32"]
        for key, kind in [*(("copy", kind) for kind in WRITING), ("source", "kms")]:
            copy = s3.copy_object(Bucket=bucket, Key=key, CopySource=f"{bucket}/source", **COPYING[source], **WRITING[kind])
            assert shown(copy) == SHOWN[kind] and copy["CopyObjectResult"]["ChecksumCRC32"] == checksum
            assert (hashlib.md5(body).hexdigest() in copy["CopyObjectResult"]["ETag"]) == (kind in ("plain", "s3"))
            assert read(s3, bucket, key, kind) == body


def test_new_metadata_keeps_the_encryption(s3, bucket):
    s3.put_object(Bucket=bucket, Key="k", Body=b"body", **WRITING["kms"])
    s3.copy_object(Bucket=bucket, Key="k", CopySource=f"{bucket}/k", MetadataDirective="REPLACE", ContentType="a/b")
    assert shown(s3.head_object(Bucket=bucket, Key="k")) == SHOWN["kms"]


@pytest.mark.parametrize("kind", ["s3", "kms", "customer"])
def test_only_new_metadata_keeps_an_encrypted_body(node, s3, bucket, kind):
    def written(key, **options):
        before = set(bodies.bodies(node))
        s3.copy_object(Bucket=bucket, Key=key, CopySource=f"{bucket}/k", **COPYING[kind], **WRITING[kind], **options)
        assert read(s3, bucket, key, kind) == DATA
        bodies.wait_for_same_bodies([node])
        return len(set(bodies.bodies(node)) - before)

    checksum = s3.put_object(Bucket=bucket, Key="k", Body=DATA, **WRITING[kind])["ChecksumCRC32"]
    bodies.wait_for_same_bodies([node])
    assert written("k", MetadataDirective="REPLACE", ContentType="a/b") == 0
    head = s3.head_object(Bucket=bucket, Key="k", ChecksumMode="ENABLED", **READING[kind])
    assert (head["ContentType"], head["ChecksumCRC32"], shown(head)) == ("a/b", checksum, SHOWN[kind])
    assert written("k") == written("other") == 1
    # A plain copy drops the redirect, but is still the way to a new data key.
    s3.put_object(Bucket=bucket, Key="k", Body=DATA, WebsiteRedirectLocation="/elsewhere", **WRITING[kind])
    bodies.wait_for_same_bodies([node])
    assert written("k") == 1


def test_a_stream_that_began_before_the_default_is_not_stored_as_plaintext(node, s3, bucket):
    s3.put_bucket_cors(Bucket=bucket, CORSConfiguration={"CORSRules": [{"AllowedMethods": ["GET"], "AllowedOrigins": ["*"]}]})
    url = urllib.parse.urlsplit(s3.generate_presigned_url("put_object", {"Bucket": bucket, "Key": "k"}))
    connection = http.client.HTTPConnection(*node.address, timeout=30)
    connection.request("PUT", f"{url.path}?{url.query}", headers={"Content-Length": str(4 * BLOCK), "Expect": "100-continue"})
    # The server has decided how to store the body when it asks for it.
    assert connection.sock.recv(100).startswith(b"HTTP/1.1 100")
    configure(s3, bucket, DEFAULT)
    connection.send(DATA[: 4 * BLOCK])
    assert connection.getresponse().status == 503
    connection.close()
    assert s3.list_objects_v2(Bucket=bucket)["KeyCount"] == 0


def test_encrypting_in_place_never_undoes_a_concurrent_write(node, s3, bucket):
    s3.put_object(Bucket=bucket, Key="k", Body=DATA)
    writer = threading.Timer(0.005, raw, (node, "PUT", f"/{bucket}/k", {}, b"newer"))
    writer.start()
    reply = raw(node, "PUT", f"/{bucket}/k", {"x-amz-copy-source": f"{bucket}/k", SSE: "AES256"})
    writer.join()
    assert reply.status in (200, 409), reply
    assert s3.head_object(Bucket=bucket, Key="k")["ContentLength"] == len(b"newer")


@each_kind
def test_a_form_upload_is_encrypted_and_can_be_renamed(s3, bucket, kind):
    for body in (b"small", DATA[: 3 * BLOCK]):
        reply = send(signed(s3, bucket, fields=HEADERS[kind]), body)
        assert {name: reply.headers.get(name) for name in SHOWN[kind]} == SHOWN[kind], reply.text
        s3.rename_object(Bucket=bucket, Key="moved", RenameSource="k")
        assert read(s3, bucket, "moved", kind) == body


def test_the_default_of_a_bucket_covers_s3_and_grpc(node, s3, bucket):
    configure(s3, bucket, DEFAULT)
    assert s3.get_bucket_encryption(Bucket=bucket)["ServerSideEncryptionConfiguration"] == {"Rules": [DEFAULT]}
    s3.put_object(Bucket=bucket, Key="put", Body=b"body")
    put_in_parts(s3, bucket, "parts")
    send(signed(s3, bucket, "form"))
    s3.put_object(Bucket=bucket, Key="customer", Body=b"body", **CUSTOMER)
    s3.copy_object(Bucket=bucket, Key="copy", CopySource=f"{bucket}/customer", **COPYING["customer"])
    with connect(node) as client:
        client.put_object(bucket, "grpc", b"body")
        with client.transaction() as transaction:
            transaction.put_object(bucket, "transaction", b"body")
        upload = client.create_multipart_upload(bucket, "grpc-parts")
        client.complete_multipart_upload(upload, [client.upload_part(upload, 1, b"body")])
        for key in ("put", "parts", "form", "copy", "grpc", "transaction", "grpc-parts"):
            assert read(s3, bucket, key, "kms") == client.get_object(bucket, key).data == b"body", key
        client.upload_object(bucket, "large", DATA[: 3 * BLOCK])
        with client.download_object(bucket, "large", offset=5) as pieces:
            assert b"".join(pieces) == read(s3, bucket, "large", "kms")[5:] == DATA[5 : 3 * BLOCK]
        with pytest.raises(InvalidRequest):
            client.get_object(bucket, "customer")
    configure(s3, bucket, DEFAULT | {"BlockedEncryptionTypes": {"EncryptionType": ["SSE-C"]}})
    assert denied(lambda: s3.put_object(Bucket=bucket, Key="k", **CUSTOMER))
    assert read(s3, bucket, "customer", "customer") == b"body"
    s3.delete_bucket_encryption(Bucket=bucket)
    assert shown(s3.put_object(Bucket=bucket, Key="k")) == {}


def test_invalid_requests_store_nothing(node, s3, bucket):
    for headers, code in [
        ({SSE: "AES128"}, "InvalidArgument"), ({SSE: "aws:kms:dsse"}, "NotImplemented"),
        (HEADERS["kms"] | {SSE: "AES256"}, "InvalidArgument"),
        (HEADERS["kms"] | {f"{SSE}-aws-kms-key-id": "missing"}, "KMS.NotFoundException"),
        (HEADERS["kms"] | {f"{SSE}-context": encoded(b"[]")}, "InvalidArgument"),
        (HEADERS["customer"] | {SSE: "AES256"}, "InvalidArgument"), (SHOWN["customer"], "InvalidArgument"),
        (HEADERS["customer"] | {f"{SSE}-customer-key": encoded(KEY[:16])}, "InvalidArgument"),
        (HEADERS["customer"] | {f"{SSE}-customer-key-md5": encoded(bytes(16))}, "InvalidArgument"),
        (HEADERS["customer"] | {f"{SSE}-customer-algorithm": "DES"}, "InvalidEncryptionAlgorithmError"),
    ]:
        reply = raw(node, "PUT", f"/{bucket}/k", headers)
        assert (reply.status, reply.code) == (400, code), headers
    assert s3.list_objects_v2(Bucket=bucket)["KeyCount"] == 0
    for default, code in (({"SSEAlgorithm": "DES"}, "MalformedXML"), ({"SSEAlgorithm": "AES256", "KMSMasterKeyID": "a"}, "InvalidArgument")):
        assert error_of(functools.partial(configure, s3, bucket, {"ApplyServerSideEncryptionByDefault": default}))[:2] == (400, code)
    # A part cannot ask for an encryption that its upload lacks.
    upload = s3.create_multipart_upload(Bucket=bucket, Key="k")["UploadId"]
    for kind in ("s3", "customer"):
        assert raw(node, "PUT", f"/{bucket}/k?partNumber=1&uploadId={upload}", HEADERS[kind]).status == 400


def test_only_the_right_customer_key_is_accepted(s3, bucket):
    where = {"Bucket": bucket, "Key": "k"}
    wrong = CUSTOMER | {"SSECustomerKey": encoded(bytes(32)), "SSECustomerKeyMD5": encoded(hashlib.md5(bytes(32)).digest())}
    s3.put_object(**where, Body=b"body", **CUSTOMER)
    upload = s3.create_multipart_upload(**where, **CUSTOMER)["UploadId"]
    for options, status in (({}, 400), (wrong, 403)):
        for call in (s3.get_object, s3.head_object, functools.partial(s3.get_object_attributes, ObjectAttributes=["ETag"])):
            assert error_of(functools.partial(call, **where, **options))[0] == status
        assert error_of(functools.partial(s3.upload_part, **where, UploadId=upload, PartNumber=1, **options))[1] == "InvalidRequest"
    assert error_of(lambda: s3.copy_object(**where, CopySource=f"{bucket}/k", MetadataDirective="REPLACE"))[1] == "InvalidRequest"


def test_errors_do_not_repeat_a_customer_key(node, s3, bucket):
    name, key = f"{SSE}-customer-key", "A" * 43
    for client in (s3, make_client(node, signature_version="s3")):
        url = client.generate_presigned_url("get_object", {"Bucket": bucket, "Key": "k"})
        for query, headers in ((f"&{name}={key}", {}), (f"&{name}={key}" * 2, {}), (f"&{name}=other", {name: key})):
            reply = requests.get(url + query, headers=headers, timeout=60)
            assert name in reply.text and key not in reply.text
    reply = raw(node, "GET", f"/{bucket}/k", {name: key}, secret_key="wrong")
    assert reply.code == "SignatureDoesNotMatch" and key not in reply.body.decode() + node.log()


def test_customer_keys_need_tls_by_default(server, own_server, tmp_path):
    assert b"secure connection" in raw(server, "PUT", "/bucket/k", HEADERS["customer"]).body
    start_with_tls(own_server, tmp_path)
    secure = boto3.client(
        "s3", endpoint_url=own_server.s3_url, region_name=REGION, verify=str(tmp_path / "cert.pem"),
        aws_access_key_id=USERS["root"][0], aws_secret_access_key=USERS["root"][1])
    secure.create_bucket(Bucket="secure")
    for body in (b"small", DATA[: 3 * BLOCK]):
        assert "ChecksumCRC32" in secure.put_object(Bucket="secure", Key="k", Body=body, **CUSTOMER)
        assert read(secure, "secure", "k", "customer") == body


@pytest.mark.parametrize("kind, header", [("s3", SSE), ("kms", f"{SSE}-aws-kms-key-id"), ("customer", f"{SSE}-customer-algorithm")])
def test_a_policy_demands_encryption(node, s3, bucket, kind, header):
    where = {"Bucket": bucket, "Key": "k"}
    s3.put_object(Bucket=bucket, Key="plain", Body=b"body")
    earlier = where | {"UploadId": s3.create_multipart_upload(**where)["UploadId"]}
    parts = [{"PartNumber": 1, "ETag": s3.upload_part(**earlier, PartNumber=1)["ETag"]}]
    condition = {"StringNotEquals": {f"s3:{header}": HEADERS[kind][header]}}
    put_policy(s3, bucket, statement(bucket, "Deny", action="s3:PutObject", Condition=condition))
    assert denied(lambda: s3.put_object(**where)) and denied(lambda: s3.create_multipart_upload(**where))
    assert denied(lambda: s3.upload_part(**earlier, PartNumber=2))
    assert denied(lambda: s3.upload_part_copy(**earlier, PartNumber=2, CopySource=f"{bucket}/plain"))
    assert denied(lambda: s3.complete_multipart_upload(**earlier, MultipartUpload={"Parts": parts}))
    assert raw(node, "PUT", f"/{bucket}/k?renameObject", {"x-amz-rename-source": "plain", **HEADERS[kind]}).status == 403
    assert [send(signed(s3, bucket, fields=HEADERS[each])).status_code for each in ("plain", kind)] == [403, 204]

    upload = where | {"UploadId": s3.create_multipart_upload(**where, **WRITING[kind])["UploadId"]}
    parts = [{"PartNumber": 1, "ETag": s3.upload_part(**upload, PartNumber=1, Body=DATA[: 3 * BLOCK], **READING[kind])["ETag"]}]
    # A retried completion no longer finds its upload.
    for _ in range(2):
        s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": parts})
    s3.rename_object(Bucket=bucket, Key="moved", RenameSource="k")
    assert read(s3, bucket, "moved", kind) == DATA[: 3 * BLOCK]


def test_no_file_holds_plaintext_or_a_customer_key(cluster, node, s3, bucket, tmp_path):
    marks = {}
    for kind, options in WRITING.items():
        for size in (100, 3 * BLOCK):
            mark = marks[kind, size] = uuid.uuid4().bytes
            where, body = {"Bucket": bucket, "Key": f"{kind}-{size}"}, (mark + random.randbytes(size)) * 2
            s3.put_object(**where, Body=body, **options)
            upload = where | {"UploadId": s3.create_multipart_upload(**where, **options)["UploadId"], **READING[kind]}
            s3.upload_part(**upload, PartNumber=1, Body=body)
            s3.upload_part_copy(**upload, PartNumber=2, CopySource=where, **COPYING[kind])
    marks |= {"key": KEY, "encoded key": encoded(KEY).encode()}
    cluster.wait_until_equal()
    bodies.wait_for_same_bodies(cluster.nodes)
    backups.create(node, tmp_path / "backup.snap")
    for directory in (tmp_path, *(each.directory for each in cluster.nodes)):
        found = set()
        for path in directory.rglob("*"):
            try:
                with path.open("rb") as file:
                    # Preallocated files are mostly zeros, which would take long to search.
                    content = b"".join(piece for piece in iter(lambda: file.read(BLOCK), b"") if piece != bytes(BLOCK))
            except (IsADirectoryError, FileNotFoundError):
                continue
            found |= {name for name, mark in marks.items() if mark in content}
        assert found == {("plain", 100), ("plain", 3 * BLOCK)}, directory


def crc32c(data):
    table = range(256)
    for _ in range(8):
        table = [value >> 1 ^ 0x82F63B78 * (value & 1) for value in table]
    crc = 0xFFFFFFFF
    for byte in data:
        crc = table[(crc ^ byte) & 255] ^ crc >> 8
    return struct.pack("<I", crc ^ 0xFFFFFFFF)


def replace_content(path, content):
    """Also corrects the file's checksums (docs/formats/body.md), so that only the cipher can notice."""
    old, size = path.read_bytes(), bodies.BLOCK_BYTES
    table = b"".join(
        crc32c(old[16:32] + struct.pack("<Q", start // size) + content[start : start + size]) for start in range(0, len(content), size))
    trailer = old[-bodies.TRAILER_BYTES : -8] + crc32c(table)
    path.write_bytes(old[: bodies.HEADER_BYTES] + content + table + trailer + crc32c(trailer))


def test_ciphertext_of_another_object_is_detected(own_server):
    s3 = make_client(own_server.start())
    s3.create_bucket(Bucket="swapped")
    for kind in ("plain", "s3"):
        before = set(own_server.body_files())
        for letter in "ab":
            s3.put_object(Bucket="swapped", Key=f"{kind}-{letter}", Body=letter * 3 * BLOCK, **WRITING[kind])
        paths = list(set(own_server.body_files()) - before)
        for path, content in zip(paths, [bodies.content(each) for each in reversed(paths)], strict=True):
            replace_content(path, content)
    assert raw(own_server, "GET", "/swapped/plain-a").body == b"b" * 3 * BLOCK
    assert raw(own_server, "GET", "/swapped/s3-a").code == "InternalError"


@pytest.mark.parametrize("kind", ["plain", "s3", "kms"])
def test_a_part_may_repeat_the_encryption_of_its_upload_but_not_change_it(node, s3, bucket, kind):
    s3.put_object(Bucket=bucket, Key="source", Body=b"text")
    upload = s3.create_multipart_upload(Bucket=bucket, Key="k", **WRITING[kind])["UploadId"]
    target = f"/{bucket}/k?partNumber=1&uploadId={upload}"
    for source in ({}, {"x-amz-copy-source": f"{bucket}/source"}):
        for headers in (HEADERS["s3"], HEADERS["kms"], HEADERS["kms"] | {f"{SSE}-aws-kms-key-id": "other"}):
            assert raw(node, "PUT", target, headers | source).status == (200 if headers == HEADERS[kind] else 400)
