"""Every checksum algorithm on every way that an object can take, and the checksum that an object gets by default."""

import base64
import ctypes
import functools
import hashlib
import types
import xml.etree.ElementTree
import zlib

import pytest
from support.admin import rustfs_admin
from support.clients import error_of, make_client, raw
from test_forms import send, signed
from test_python_client import connect

NEWER = ["MD5", "SHA512", "XXHASH64", "XXHASH3", "XXHASH128"]
SMALL = b"123456789"
LARGE = bytes(range(251)) * 1200
FIRST_PART = (bytes(range(251)) * 21000)[:5 << 20]
# As the AWS Common Runtime computes it.
FIRST_PART_CRC64 = 0x6E0A75212D554998


class Hash128(ctypes.Structure):
    _fields_ = (("low", ctypes.c_uint64), ("high", ctypes.c_uint64))


def xxhash(algorithm, content):
    """By the functions of the system's library that take all bytes at once. The server uses the streaming ones."""
    function = getattr(ctypes.CDLL("libxxhash.so.0"), {"XXHASH64": "XXH64", "XXHASH3": "XXH3_64bits_withSeed"}.get(
        algorithm, "XXH3_128bits_withSeed"))
    function.argtypes = (ctypes.c_char_p, ctypes.c_size_t, ctypes.c_uint64)
    function.restype = Hash128 if algorithm == "XXHASH128" else ctypes.c_uint64
    result = function(content, len(content), 0)
    return (result.high << 64 | result.low).to_bytes(16, "big") if algorithm == "XXHASH128" else result.to_bytes(8, "big")


def digest(algorithm, content):
    return xxhash(algorithm, content) if algorithm.startswith("XX") else hashlib.new(algorithm.lower(), content).digest()


def value(algorithm, content):
    return base64.b64encode(digest(algorithm, content)).decode()


@functools.cache
def crc64(content, before=0):
    state = before ^ (2**64 - 1)
    for byte in content:
        state ^= byte
        for _ in range(8):
            state = state >> 1 ^ (0x9A6C9329AC4BC9B5 if state & 1 else 0)
    return base64.b64encode((state ^ (2**64 - 1)).to_bytes(8, "big")).decode()


def header(algorithm):
    return f"x-amz-checksum-{algorithm.lower()}"


def checksums(reply):
    return {name.removeprefix("x-amz-checksum-"): text for name, text in reply.headers.items() if name.startswith("x-amz-checksum-")}


def stored(server, target, **headers):
    reply = raw(server, "HEAD", target, {"x-amz-checksum-mode": "ENABLED", **headers})
    assert reply.status in (200, 206)
    return checksums(reply)


def whole(algorithm, text):
    return {algorithm.lower(): text, "type": "FULL_OBJECT"}


def texts(reply, name):
    assert reply.status == 200, reply
    return [element.text for element in xml.etree.ElementTree.fromstring(reply.body).iterfind(f".//{{*}}{name}")]


def complete(s3, upload, parts, **options):
    listed = [{"PartNumber": number, "ETag": part["ETag"]} for number, part in enumerate(parts, 1)]
    return s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": listed}, **options)


def start(s3, bucket, key, **options):
    return {"Bucket": bucket, "Key": key, "UploadId": s3.create_multipart_upload(Bucket=bucket, Key=key, **options)["UploadId"]}


@pytest.mark.parametrize("algorithm", NEWER)
def test_a_checksum_is_verified_in_a_header_a_trailer_and_a_form(server, s3, bucket, algorithm):
    name = header(algorithm)

    def in_header(key, body, text):
        return raw(server, "PUT", f"/{bucket}/{key}", {name: text}, body).status

    def in_trailer(key, body, text):
        chunk = b"%x\r\n%s\r\n" % (len(body), body) if body else b""
        headers = {"x-amz-trailer": name, "x-amz-decoded-content-length": str(len(body)), "Content-Encoding": "aws-chunked"}
        framed = chunk + f"0\r\n{name}:{text}\r\n\r\n".encode()
        return raw(server, "PUT", f"/{bucket}/{key}", headers, framed, payload_hash="STREAMING-UNSIGNED-PAYLOAD-TRAILER").status

    def in_form(key, body, text):
        fields = {"x-amz-checksum-algorithm": algorithm, name: text, "success_action_status": "200"}
        return send(signed(s3, bucket, key, fields), body).status_code

    for put in (in_header, in_trailer, in_form):
        for body in (b"", SMALL, LARGE):
            key = f"{put.__name__}-{len(body)}"
            assert put(key, body, value(algorithm, body + b"!")) == 400
            assert raw(server, "HEAD", f"/{bucket}/{key}").status == 404
            assert put(key, body, value(algorithm, body)) == 200
            assert stored(server, f"/{bucket}/{key}") == whole(algorithm, value(algorithm, body))
    for listing in ("list-type=2", "versions"):
        reply = raw(server, "GET", f"/{bucket}?{listing}")
        assert (texts(reply, "ChecksumAlgorithm"), texts(reply, "ChecksumType")) == ([algorithm] * 9, ["FULL_OBJECT"] * 9)


@pytest.mark.parametrize("algorithm", NEWER)
def test_a_copy_computes_a_checksum_or_keeps_it(server, bucket, algorithm):
    raw(server, "PUT", f"/{bucket}/0", body=LARGE)
    for number, headers in enumerate(({"x-amz-checksum-algorithm": algorithm}, {})):
        reply = raw(server, "PUT", f"/{bucket}/{number + 1}", {"x-amz-copy-source": f"{bucket}/{number}", **headers})
        assert texts(reply, f"Checksum{algorithm}") + texts(reply, "ChecksumType") == [value(algorithm, LARGE), "FULL_OBJECT"]


@pytest.mark.parametrize("algorithm", NEWER)
def test_parts_make_a_composite_checksum_and_each_can_be_read_with_its_own(server, s3, bucket, algorithm):
    target, element, short = f"/{bucket}/k", f"Checksum{algorithm}", algorithm.lower()
    refused = raw(server, "POST", f"{target}?uploads", {"x-amz-checksum-algorithm": algorithm, "x-amz-checksum-type": "FULL_OBJECT"})
    assert refused.code == "InvalidRequest"
    started = raw(server, "POST", f"{target}?uploads", {"x-amz-checksum-algorithm": algorithm})
    assert checksums(started) == {"algorithm": algorithm, "type": "COMPOSITE"}
    upload = f"{target}?uploadId={texts(started, 'UploadId')[0]}"
    values = [value(algorithm, FIRST_PART), value(algorithm, SMALL)]
    first = raw(server, "PUT", f"{upload}&partNumber=1", {header(algorithm): values[0]}, FIRST_PART)
    assert checksums(first) == {short: values[0], "type": "COMPOSITE"}
    raw(server, "PUT", f"/{bucket}/source", body=SMALL)
    second = raw(server, "PUT", f"{upload}&partNumber=2", {"x-amz-copy-source": f"{bucket}/source"})
    assert texts(second, element) + texts(second, "ChecksumType") == [values[1], "COMPOSITE"]
    assert texts(raw(server, "GET", upload), element) == values

    parts = "".join(
        f"<Part><PartNumber>{number}</PartNumber><ETag>{etag}</ETag><{element}>{text}</{element}></Part>"
        for number, etag, text in zip((1, 2), (first.headers["etag"], texts(second, "ETag")[0]), values, strict=True))
    document = f"<CompleteMultipartUpload>{parts}</CompleteMultipartUpload>".encode()
    composite = value(algorithm, digest(algorithm, FIRST_PART) + digest(algorithm, SMALL))
    assert raw(server, "POST", upload, {header(algorithm): f"{values[0]}-2"}, document).code == "BadDigest"
    assert texts(raw(server, "POST", upload, {header(algorithm): f"{composite}-2"}, document), element) == [f"{composite}-2"]

    assert stored(server, target) == {short: f"{composite}-2", "type": "COMPOSITE"}
    attributes = raw(server, "GET", f"{target}?attributes", {"x-amz-object-attributes": "Checksum,ObjectParts"})
    assert texts(attributes, element) == [composite, *values]
    part = raw(server, "GET", f"{target}?partNumber=2", {"x-amz-checksum-mode": "ENABLED"})
    assert (part.body, checksums(part)) == (SMALL, {short: values[1], "type": "COMPOSITE"})
    assert stored(server, target, Range=f"bytes=0-{len(FIRST_PART) - 1}") == {short: values[0], "type": "COMPOSITE"}
    assert stored(server, target, Range="bytes=0-8") == {}
    assert checksums(raw(server, "HEAD", f"{target}?partNumber=2")) == {}


@pytest.mark.parametrize("body", [b"", SMALL, LARGE], ids=len)
def test_an_upload_without_a_checksum_gets_crc64nvme(server, s3, bucket, body):
    assert crc64(SMALL) == base64.b64encode(bytes.fromhex("ae8b14860a799888")).decode()
    expected = whole("CRC64NVME", crc64(body))
    assert checksums(raw(server, "PUT", f"/{bucket}/put", body=body)) == expected
    assert send(signed(s3, bucket, "form"), body).status_code == 204
    with connect(server) as client:
        client.put_object(bucket, "grpc", body)
    for key in ("put", "form", "grpc", "put?partNumber=1"):
        assert stored(server, f"/{bucket}/{key}") == expected, key


def test_a_multipart_object_gets_crc64nvme_whatever_its_parts_came_with(server, s3, bucket):
    upload = start(s3, bucket, "k")
    s3.put_object(Bucket=bucket, Key="source", Body=SMALL)
    parts = [
        s3.upload_part(**upload, PartNumber=1, Body=FIRST_PART, ChecksumAlgorithm="SHA256"),
        s3.upload_part_copy(**upload, PartNumber=2, CopySource=f"{bucket}/source")["CopyPartResult"]]
    assert [part.get("ChecksumSHA256") for part in s3.list_parts(**upload)["Parts"]] == [value("SHA256", FIRST_PART), None]
    expected = crc64(SMALL, FIRST_PART_CRC64)
    assert error_of(lambda: complete(s3, upload, parts, ChecksumCRC64NVME=crc64(SMALL)))[1] == "BadDigest"
    done = complete(s3, upload, parts)
    assert (done["ChecksumCRC64NVME"], done["ChecksumType"]) == (expected, "FULL_OBJECT")
    assert stored(server, f"/{bucket}/k") == whole("CRC64NVME", expected)
    # That of the whole is not the part's.
    assert stored(server, f"/{bucket}/k?partNumber=2") == {}


@pytest.mark.parametrize("algorithm, options", [("SHA256", {}), ("CRC32", {"ChecksumType": "COMPOSITE"})])
def test_a_composite_checksum_needs_no_suffix_in_an_upload_without_an_algorithm(s3, bucket, algorithm, options):
    upload, name = start(s3, bucket, "k"), f"Checksum{algorithm}"
    part = s3.upload_part(**upload, PartNumber=1, Body=SMALL, ChecksumAlgorithm=algorithm)
    digest = base64.b64decode(part[name])
    of_parts = base64.b64encode(hashlib.sha256(digest).digest() if algorithm == "SHA256" else zlib.crc32(digest).to_bytes(4, "big"))
    assert complete(s3, upload, [part], **{name: of_parts.decode()}, **options)[name] == f"{of_parts.decode()}-1"


@pytest.mark.long
def test_a_rewind_keeps_the_checksum_of_an_object_in_parts(own_cluster):
    cluster = own_cluster().start()
    node = cluster.nodes[0]
    server = types.SimpleNamespace(s3_url=f"http://127.0.0.1:{node.s3_port}", address=("127.0.0.1", node.s3_port))
    s3 = make_client(server)
    s3.create_bucket(Bucket="sums")
    s3.put_bucket_versioning(Bucket="sums", VersioningConfiguration={"Status": "Enabled"})
    # A rewind uploads the parts of an object again, here with the CRC32 that boto3 gave them.
    upload = start(s3, "sums", "parts")
    complete(s3, upload, [s3.upload_part(**upload, PartNumber=1, Body=SMALL, ChecksumAlgorithm="CRC32")])
    moment = raw(server, "HEAD", "/sums/parts").headers["x-rustfs-applied-index"]
    s3.put_object(Bucket="sums", Key="parts", Body=b"another")
    rewound = rustfs_admin("bucket", "rewind", "--bucket", "sums", "--to", moment, "--yes", node=node)
    assert rewound.code == 0, rewound
    assert stored(server, "/sums/parts") == whole("CRC64NVME", crc64(SMALL))
    cluster.wait_until_equal()
