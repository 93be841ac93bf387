"""Uploads by the forms that browsers send (PostObject), as boto3 signs them."""

import base64
import hashlib
import http.client
import re
import urllib.parse

import pytest
import requests

from support.clients import Reply, connect, head_bytes, make_client
from test_access import put_policy, statement

MIB = 1 << 20


def signed(client, bucket, key="k", fields=None, conditions=(), **options):
    """What a page gets from its server: the address of a form and its fields."""
    fields = fields or {}
    exact = [{name: value} for name, value in fields.items()]
    return client.generate_presigned_post(bucket, key, Fields=dict(fields), Conditions=[*exact, *conditions], **options)


def send(form, body=b"body", name="cat.jpg", changed=None, **options):
    """Sends the form as a browser does, with its file at the end."""
    fields = {**form["fields"], **(changed or {})}
    parts = [(name, (None, value)) for name, value in fields.items() if value is not None]
    return requests.post(form["url"], files=[*parts, ("file", (name, body, "text/html"))], allow_redirects=False, timeout=60, **options)


def code(reply):
    found = re.search("<Code>(.*)</Code>", reply.text)
    return reply.status_code, found and found[1]


@pytest.mark.parametrize("version", ["s3v4", "s3"])
def test_a_form_stores_its_file(server, s3, bucket, version):
    client = make_client(server, signature_version=version)
    tags = "<Tagging><TagSet><Tag><Key>a</Key><Value>b c</Value></Tag></TagSet></Tagging>"
    fields = {
        "Content-Type": "image/jpeg", "Cache-Control": "no-store", "x-amz-meta-who": "Zoë", "x-amz-storage-class": "STANDARD_IA",
        "tagging": tags, "acl": "private",
    }
    form = signed(client, bucket, "pictures/${filename}", fields)
    assert ("AWSAccessKeyId" in form["fields"]) == (version == "s3")
    reply = send(form, b"meow")
    assert (reply.status_code, reply.content) == (204, b""), reply.text
    assert reply.headers["ETag"] == f'"{hashlib.md5(b"meow").hexdigest()}"'
    assert reply.headers["Location"] == f"{server.s3_url}/{bucket}/pictures/cat.jpg"
    stored = s3.get_object(Bucket=bucket, Key="pictures/cat.jpg")
    assert stored["Body"].read() == b"meow"
    assert (stored["ContentType"], stored["CacheControl"], stored["StorageClass"]) == ("image/jpeg", "no-store", "STANDARD_IA")
    assert s3.get_object_tagging(Bucket=bucket, Key="pictures/cat.jpg")["TagSet"] == [{"Key": "a", "Value": "b c"}]


def test_what_the_sender_sees(s3, bucket):
    document = send(signed(s3, bucket, "a b", {"success_action_status": "201"}))
    assert document.status_code == 201 and document.headers["Content-Type"] == "application/xml"
    assert re.findall("<(Bucket|Key|Location)>(.*?)</", document.text)[1:] == [("Bucket", bucket), ("Key", "a b")]
    assert send(signed(s3, bucket, fields={"success_action_status": "200"})).status_code == 200
    page = "https://www.example.com/thanks?a=1"
    reply = send(signed(s3, bucket, "a b", {"success_action_redirect": page}))
    assert reply.status_code == 303 and reply.headers["Location"].startswith(page)
    query = urllib.parse.parse_qs(urllib.parse.urlsplit(reply.headers["Location"]).query)
    assert query == {"a": ["1"], "bucket": [bucket], "key": ["a b"], "etag": [reply.headers["ETag"]]}


def test_the_policy_decides(s3, bucket):
    form = signed(s3, bucket, "mine/${filename}", {"Content-Type": "image/jpeg"}, [["content-length-range", 2, 10]])
    old = signed(s3, bucket, ExpiresIn=-1)
    for refused, expected in (
        (send(old), (403, "AccessDenied")),
        (send(form, changed={"key": "theirs/a"}), (403, "AccessDenied")),
        (send(form, changed={"Content-Type": "text/html"}), (403, "AccessDenied")),
        (send(form, changed={"Content-Type": None}), (403, "AccessDenied")),
        (send(form, changed={"x-amz-meta-more": "1"}), (403, "AccessDenied")),
        (send(form, changed={"x-amz-signature": "0" * 64}), (403, "SignatureDoesNotMatch")),
        (send(form, changed={"policy": base64.b64encode(b"{}").decode()}), (403, "SignatureDoesNotMatch")),
        (send(form, changed={"policy": None}), (400, "InvalidArgument")),
        (send(form, b"1"), (400, "EntityTooSmall")),
        (send(form, b"1" * 11), (400, "EntityTooLarge")),
        (send(form, b"1" * 5 * MIB), (400, "EntityTooLarge")),
    ):
        assert code(refused) == expected, refused.text
    assert s3.list_objects_v2(Bucket=bucket)["KeyCount"] == 0
    assert send(form, changed={"x-ignore-this": "1"}).status_code == 204


def test_checksums_and_conditions_are_fields(s3, bucket):
    digest = base64.b64encode(hashlib.sha256(b"body").digest()).decode()
    form = signed(s3, bucket, fields={"x-amz-checksum-sha256": digest, "If-None-Match": "*"})
    assert code(send(form, b"another")) == (400, "BadDigest")
    assert send(form).headers["x-amz-checksum-sha256"] == digest
    assert code(send(form)) == (412, "PreconditionFailed")


def test_an_unsigned_form_is_anybodys(server, s3, bucket):
    form = {"url": f"{server.s3_url}/{bucket}", "fields": {"key": "inbox/${filename}"}}
    assert code(send(form)) == (403, "AccessDenied")
    put_policy(s3, bucket, statement(bucket, action="s3:PutObject", path="/inbox/*"))
    assert send(form).status_code == 204
    assert code(send(form, changed={"key": "other"})) == (403, "AccessDenied")
    assert s3.head_object(Bucket=bucket, Key="inbox/cat.jpg")["ContentLength"] == 4


def test_a_signer_without_the_right(s3, bob, bucket):
    form = signed(bob, bucket)
    assert code(send(form)) == (403, "AccessDenied")
    put_policy(s3, bucket, statement(bucket, principal={"CanonicalUser": bob.list_buckets()["Owner"]["ID"]}, action="s3:PutObject"))
    assert send(form).status_code == 204


def post(server, bucket, pieces, length=None, boundary="xyz"):
    """A form in pieces, as they are."""
    headers = {"Host": "localhost", "Content-Type": f"multipart/form-data; boundary={boundary}"}
    headers |= {"Content-Length": length} if length is not None else {"Transfer-Encoding": "chunked"}
    connection = connect(server)
    with connection:
        try:
            connection.sendall(head_bytes("POST", f"/{bucket}", headers))
            for piece in pieces:
                connection.sendall(piece if length is not None else b"%x\r\n%s\r\n" % (len(piece), piece))
            if length is None:
                connection.sendall(b"0\r\n\r\n")
        except (BrokenPipeError, ConnectionResetError):
            pass
        response = http.client.HTTPResponse(connection)
        response.begin()
        return Reply(response)


def part(disposition, value=b""):
    return b"--xyz\r\nContent-Disposition: form-data; " + disposition + b"\r\n\r\n" + value + b"\r\n"


def test_a_large_file_takes_no_memory(server, s3, bucket):
    put_policy(s3, bucket, statement(bucket, action="s3:PutObject"))
    piece = b"\r\n--xy" * (MIB // 6)
    digest = hashlib.md5()

    def pieces():
        yield part(b'name="key"', b"large") + part(b'name="file"; filename="f"')[:-2]
        for _ in range(256):
            digest.update(piece)
            yield piece
        yield b"\r\n--xyz--\r\n"

    before = server.resident_bytes()
    reply = post(server, bucket, pieces())
    assert reply.status == 204, reply
    assert reply.headers["etag"] == f'"{digest.hexdigest()}"'
    assert server.resident_bytes() - before < 64 * MIB
    assert s3.head_object(Bucket=bucket, Key="large")["ContentLength"] == 256 * len(piece)


def test_hostile_forms(server, s3, bucket):
    put_policy(s3, bucket, statement(bucket, action="s3:PutObject"))
    key, file = part(b'name="key"', b"k"), part(b'name="file"; filename="f"', b"body")
    too_much = "MaxPostPreDataLengthExceededError"
    before, seconds = server.resident_bytes(), server.event_loop_seconds()
    for pieces, expected in (
        ([key, file], "MalformedPOSTRequest"),
        ([key, file, b"--xyzz\r\n"], "MalformedPOSTRequest"),
        ([key, b"--xyz--"], "IncorrectNumberOfFilesInPostRequest"),
        ([file, key, b"--xyz--"], "InvalidArgument"),
        ([part(b'name="a%d"' % number) for number in range(10_000)], too_much),
        ([part(b'name="a"', b"a" * 5 * MIB), file, b"--xyz--"], too_much),
        ([part(b'name="' + b"a" * 5 * MIB + b'"'), file, b"--xyz--"], too_much),
        ([b"\r\n--xy" * MIB], too_much),
        ([key, file, b"--xyz--", b"a" * MIB], "MalformedPOSTRequest"),
        ([part(b'name="key"', b"${filename}" * 1500), part(b'name="file"; filename="' + b"f" * 1000 + b'"'), b"--xyz--"], too_much),
    ):
        reply = post(server, bucket, pieces)
        assert (reply.status, reply.code) == (400, expected), (reply, pieces[0][:99])
    # Byte by byte.
    form = key + file + b"--xyz--"
    assert post(server, bucket, (form[place:place + 1] for place in range(len(form))), len(form)).status == 204
    assert post(server, bucket, [form], len(form), boundary="b" * 71).code == "MalformedPOSTRequest"
    assert server.resident_bytes() - before < 64 * MIB
    assert server.event_loop_seconds() - seconds < 2
    assert [item["Key"] for item in s3.list_objects_v2(Bucket=bucket)["Contents"]] == ["k"]


def test_pages_of_other_origins_see_the_answer(s3, bucket):
    rule = {"AllowedMethods": ["POST"], "AllowedOrigins": ["https://www.example.com"], "ExposeHeaders": ["ETag"]}
    s3.put_bucket_cors(Bucket=bucket, CORSConfiguration={"CORSRules": [rule]})
    form = signed(s3, bucket)
    for changed, status in (({}, 204), ({"key": "other"}, 403)):
        reply = send(form, changed=changed, headers={"Origin": "https://www.example.com"})
        assert (reply.status_code, reply.headers["access-control-allow-origin"]) == (status, "https://www.example.com")
