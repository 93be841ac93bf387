"""MinIO's extensions of S3 requests do what they say or are refused, and its SDK can read what it configures."""

import datetime
import io
import json
import xml.etree.ElementTree

import minio
import pytest
import requests
from minio import commonconfig, lifecycleconfig, notificationconfig, objectlockconfig, retention, sseconfig, versioningconfig
from support.clients import make_client, make_user, raw
from support.keyring import encryption_section
from support.receiver import ARN, Receiver
from support.server import USERS, write_configuration

RED = {"Metadata": {"colour": "red"}, "Tagging": "team=a"}


def sdk(server, keys=USERS["root"]):
    return minio.Minio("{}:{}".format(*server.address), access_key=keys[0], secret_key=keys[1], secure=False, region="us-east-1")


def listed(client, bucket, **options):
    """(key, colour, team) of each entry."""
    if options.get("include_version"):
        # Unlike minio-go, this SDK drops the option when it lists versions.
        options["extra_query_params"] = {"metadata": "true"}
    entries = client.list_objects(bucket, include_user_meta=True, **options)
    return [(each.object_name, (each.metadata or {}).get("X-Amz-Meta-Colour"), (each.tags or {}).get("team")) for each in entries]


def test_an_archive_upload_is_refused(server, s3, bucket):
    with pytest.raises(minio.S3Error, match="does not unpack archives"):
        sdk(server).upload_snowball_objects(bucket, [commonconfig.SnowballObject("a", data=io.BytesIO(b"a"), length=1)])
    assert s3.list_objects_v2(Bucket=bucket)["KeyCount"] == 0


def test_other_extensions_are_refused_by_name(server, s3, bucket):
    s3.put_object(Bucket=bucket, Key="k", Body=b"kept")
    for method, target, name in [
        ("GET", "?list-type=2", "X-Minio-Extract"), ("GET", "/k", "X-Minio-Extract"), ("DELETE", "/k", "X-Minio-Force-Delete"),
        ("PUT", "/k", "X-Minio-Source-Mtime"), ("DELETE", "/k", "X-Minio-Source-DeleteMarker"), ("PUT", "/k", "X-Minio-Unheard-Of"),
        ("POST", "/k?uploads", "X-Amz-Meta-Snowball-Auto-Extract"),
    ]:
        reply = raw(server, method, f"/{bucket}{target}", {name: "true"})
        assert (reply.status, reply.code) == (400, "NotImplemented") and name.lower().encode() in reply.body, name
    for method, key, name in [
        ("GET", "/k", "lambdaArn"), ("GET", "", "replication-metrics"), ("GET", "", "minio-inventory"), ("GET", "", "qos"),
        ("GET", "/k", "x-minio-extract"), ("PUT", "/k", "versionId"),
    ]:
        reply = raw(server, method, f"/{bucket}{key}?{name}=2")
        assert (reply.status, reply.code) == (400, "NotImplemented") and name.encode() in reply.body, name
    fan_out = {"x-minio-fanout-list": '{"key": "other"}'}
    form = s3.generate_presigned_post(bucket, "k", Fields=dict(fan_out), Conditions=[fan_out])
    assert "x-minio-fanout-list implies" in requests.post(form["url"], form["fields"], files={"file": b""}, timeout=60).text
    assert raw(server, "DELETE", f"/{bucket}", {"x-minio-force-delete": "true"}).code == "BucketNotEmpty"
    assert raw(server, "GET", f"/{bucket}/k", {"x-minio-extract": "false"}).body == b"kept"
    assert raw(server, "PUT", f"/{bucket}-2", {"x-minio-force-create": "true"}).status == 200
    assert raw(server, "DELETE", f"/{bucket}-2", {"x-minio-force-delete": "true"}).status == 204


def test_a_listing_has_the_metadata_and_tags_of_each_version(server, s3, bucket):
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    s3.put_object(Bucket=bucket, Key="a b", **RED)
    s3.delete_object(Bucket=bucket, Key="a b")
    s3.put_object(Bucket=bucket, Key="a b", Metadata={"colour": "<&>", "no*xml": "1"}, Tagging="team=b%3Dc", ContentType="a/b")
    s3.put_object(Bucket=bucket, Key="dir/plain")
    client, newest = sdk(server), ("a b", "<&>", "b%3Dc")
    assert listed(client, bucket) == [newest, ("dir/", None, None)]
    assert listed(client, bucket, prefix="a", include_version=True) == [newest, ("a b", "red", "a"), ("a b", None, None)]
    assert next(client.list_objects(bucket, include_user_meta=True)).metadata == {"content-type": "a/b", "X-Amz-Meta-Colour": "<&>"}
    assert b"UserMetadata" not in raw(server, "GET", f"/{bucket}?list-type=2&metadata=false").body
    assert raw(server, "GET", f"/{bucket}?list-type=2&metadata=yes").code == "InvalidArgument"


def test_a_listing_shows_only_what_the_caller_may_read(own_server, tmp_path):
    write_configuration(own_server.configuration, encryption_section(tmp_path / "keyring"))
    server, bucket = own_server.start(), "guarded"
    s3 = make_client(server)
    s3.create_bucket(Bucket=bucket)
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    for key in ("no-body", "no-tags", "open", "open"):
        s3.put_object(Bucket=bucket, Key=key, **RED)
    s3.put_object(Bucket=bucket, Key="sealed", SSECustomerAlgorithm="AES256", SSECustomerKey="k" * 32, **RED)
    s3.put_object(Bucket=bucket, Key="tagged", **RED | {"Tagging": "team=secret"})
    lister = sdk(server, make_user(server, "lister", {"Action": "s3:List*"}))
    assert {entry[1:] for entry in listed(lister, bucket) + listed(lister, bucket, include_version=True)} == {(None, None)}

    def deny(action, key, **more):
        return {"Effect": "Deny", "Principal": "*", "Action": action, "Resource": f"arn:aws:s3:::{bucket}/{key}", **more}

    s3.put_bucket_policy(Bucket=bucket, Policy=json.dumps({"Version": "2012-10-17", "Statement": [
        deny("s3:GetObject", "no-body"), deny("s3:GetObjectTagging", "no-tags"),
        deny(["s3:GetObject", "s3:GetObjectTagging"], "*", Condition={"StringEquals": {"s3:ExistingObjectTag/team": "secret"}})]}))
    reader = sdk(server, make_user(server, "reader", {"Action": ["s3:List*", "s3:GetObject", "s3:GetObjectTagging"]}))
    assert listed(reader, bucket) == [
        ("no-body", None, "a"), ("no-tags", "red", None), ("open", "red", "a"), ("sealed", None, "a"), ("tagged", None, None)]
    assert listed(reader, bucket, prefix="open", include_version=True) == [("open", "red", "a"), ("open", None, None)]


def test_much_metadata_shortens_a_page(server, s3, bucket):
    headers = {f"x-amz-meta-{number}": "v" * 20 for number in range(80)}
    headers["x-amz-tagging"] = "&".join(f"{number}={'v' * 256}" for number in range(10))
    keys = [f"{number:03}" for number in range(170)]
    for key in keys:
        assert raw(server, "PUT", f"/{bucket}/{key}", headers).status == 200
    for query in ("list-type=2", "versions"):
        page = xml.etree.ElementTree.fromstring(raw(server, "GET", f"/{bucket}?{query}&metadata=true").body)
        assert page.findtext("{*}IsTruncated") == "true"
        assert [entry[0] for entry in listed(sdk(server), bucket, include_version=query == "versions")] == keys


def test_harmless_requests_that_aws_refuses(server, s3, bucket):
    client = sdk(server)
    s3.put_object(Bucket=bucket, Key="k", **RED)
    s3.copy_object(Bucket=bucket, Key="k", CopySource=f"{bucket}/k", TaggingDirective="REPLACE", Tagging="team=b")
    assert listed(client, bucket) == [("k", "red", "b")]
    client.set_object_tags(bucket, "k", commonconfig.Tags())
    assert client.get_object_tags(bucket, "k") is None
    for query in ("encoding-type=", "encoding-type=URL", "versions&key-marker=a&version-id-marker="):
        assert b"<Key>k</Key>" in raw(server, "GET", f"/{bucket}?{query}").body, query
    body = b"""<LifecycleConfiguration><Rule><ID>r</ID><Status>Enabled</Status><Prefix>a</Prefix><Filter/>
        <Expiration><Days>9</Days><ExpiredObjectAllVersions>%b</ExpiredObjectAllVersions></Expiration>
        <NoncurrentVersionExpiration><NewerNoncurrentVersions>2</NewerNoncurrentVersions></NoncurrentVersionExpiration>
        </Rule></LifecycleConfiguration>"""
    assert [raw(server, "PUT", f"/{bucket}?lifecycle", body=body % flag).status for flag in (b"false", b"true")] == [200, 400]
    assert s3.get_bucket_lifecycle_configuration(Bucket=bucket)["Rules"] == [{
        "ID": "r", "Status": "Enabled", "Prefix": "a", "Expiration": {"Days": 9},
        "NoncurrentVersionExpiration": {"NewerNoncurrentVersions": 2}}]


def test_the_sdk_reads_back_what_it_configures(own_server, request):
    receiver = Receiver()
    request.addfinalizer(receiver.close)
    write_configuration(own_server.configuration, receiver.configuration)
    client, tags, date = sdk(own_server.start()), commonconfig.Tags(), datetime.datetime(2100, 1, 1, tzinfo=datetime.UTC)
    client.make_bucket("set", object_lock=True)
    client.put_object("set", "k", io.BytesIO(), 0)
    tags.update(a="two words", b="")
    filters = [
        None, commonconfig.Filter(prefix=""), commonconfig.Filter(tag=commonconfig.Tag("a", "b")),
        commonconfig.Filter(and_operator=commonconfig.AndOperator("p", tags))]
    rules = [
        lifecycleconfig.Rule(status="Enabled", rule_id=str(number), rule_filter=each, expiration=lifecycleconfig.Expiration(date=date))
        for number, each in enumerate(filters)]
    queue = notificationconfig.QueueConfig(
        queue=ARN, config_id="q", events=["s3:ObjectCreated:*"], prefix_filter_rule=notificationconfig.PrefixFilterRule("a"))
    statement = {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::set/*"}
    for name, *key, value in [
        ("bucket_lifecycle", lifecycleconfig.LifecycleConfig(rules)),
        ("bucket_notification", notificationconfig.NotificationConfig(queue_config_list=[queue])),
        ("bucket_policy", json.dumps({"Version": "2012-10-17", "Statement": [statement]})),
        ("bucket_encryption", sseconfig.SSEConfig(sseconfig.Rule.new_sse_kms_rule("first"))),
        ("bucket_versioning", versioningconfig.VersioningConfig("Enabled", excluded_prefixes=[])),
        ("object_lock_config", objectlockconfig.ObjectLockConfig("GOVERNANCE", 1, "Years")),
        ("object_retention", "k", retention.Retention("GOVERNANCE", date)),
        ("bucket_tags", tags), ("object_tags", "k", tags),
    ]:
        getattr(client, f"set_{name}")("set", *key, value)
        assert getattr(client, f"get_{name}")("set", *key) == value
