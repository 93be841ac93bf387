"""Files as people save them, and commands as they type them: they work, or the message names the cause."""

import datetime
import json
import ssl
import subprocess
import time

import pytest
from support.admin import rustfs_admin
from support.clients import error_of, make_client, raw
from support.server import BINARY, write_configuration
from test_access_admin import administrator, document
from test_iam import api
from test_process import make_certificate

SECRET = "a-secret-of-these-tests"


@pytest.fixture
def admin(server):
    return administrator(server)


def saved(path, text, encoding):
    """As on Windows."""
    path.write_bytes(text.replace("\n", "\r\n").encode(encoding))
    return path


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_a_node_and_its_operator_with_files_from_windows(own_server, tmp_path, encoding):
    make_certificate(tmp_path)
    certificate, key = (saved(tmp_path / name, (tmp_path / name).read_text(), encoding) for name in ("cert.pem", "key.pem"))
    secret = saved(tmp_path / "secret", f"{SECRET} \n", encoding)
    path = write_configuration(tmp_path / "server.yaml", (
        f"admin: {{token_file: {secret}, tls: {{certificate_file: {certificate}, private_key_file: {key}}}}}\n"
        f"encryption: {{master_key_file: {secret}}}\n"))
    own_server.configuration = saved(path, path.read_text(), encoding)
    own_server.environment = {"RUSTFS_ACCESS_KEY": "operator\r", "RUSTFS_SECRET_KEY_FILE": f"{secret}\r"}
    own_server.start()
    make_client(own_server, ("operator", SECRET)).create_bucket(Bucket="saved")

    def run(*arguments):
        result = rustfs_admin(*arguments, "--endpoint", own_server.admin_url, "--token-file", secret, "--ca-cert", certificate)
        assert result.code == 0, result

    run("policy", "create", "all", saved(tmp_path / "policy.json", "\n" + document("*") + "\n", encoding))
    run("user", "create", "carol")
    run("policy", "attach", "all", "--user", "carol")
    run("key", "create", "--user", "carol", "--access-key", "carol", "--secret-key-file", secret)
    assert make_client(own_server, ("carol", SECRET)).list_objects_v2(Bucket="saved")["KeyCount"] == 0


def test_a_wrong_certificate_file_is_explained_without_the_words_of_a_library(tmp_path):
    make_certificate(tmp_path)
    make_certificate(tmp_path, "other-")
    (tmp_path / "cert.der").write_bytes(ssl.PEM_cert_to_DER_cert((tmp_path / "cert.pem").read_text()))

    def check(certificate, key, extra=""):
        (tmp_path / "server.yaml").write_text(f"tls: {{certificate_file: {certificate}, private_key_file: {key}}}\n{extra}")
        return subprocess.run(
            [str(BINARY), "--config", "server.yaml", "--check-config"], capture_output=True, text=True, timeout=60, cwd=tmp_path,
            check=False)

    assert "it contains no certificate: its first block is 'PRIVATE KEY'\n" in check("key.pem", "cert.pem").stderr
    assert "it does not match the certificate in cert.pem\n" in check("cert.pem", "other-key.pem").stderr
    webhook = check("cert.der", "key.pem", "notifications: {webhooks: [{name: a, url: 'https://127.0.0.1:1', ca_file: key.pem}]}")
    assert webhook.returncode == 0 and "warning: notifications.webhooks[0].ca_file: 'key.pem' cannot be used" in webhook.stdout
    refused = rustfs_admin("user", "list", "--endpoint", "https://127.0.0.1:1", "--ca-cert", tmp_path / "key.pem")
    assert refused.code == 66 and "contains no certificate" in refused.err


def test_a_refused_document_names_the_cause(admin, server, s3, bucket, tmp_path):
    def message(call):
        return error_of(call)[2]["Error"]["Message"]

    for start, line in (("", 3), ("\n\n", 5)):
        (tmp_path / "policy.json").write_text(start + '{\n  "Statement": [],\n}')
        refusal = admin("policy", "create", "broken", tmp_path / "policy.json", code=64)
        assert f"line {line}, column 1: remove the comma before '}}'" in refusal
    policy = document(f"arn:aws:s3:::{bucket}")
    assert "byte order mark" in message(lambda: s3.put_bucket_policy(Bucket=bucket, Policy="\ufeff" + policy))
    assert raw(server, "PUT", f"/{bucket}?policy", body=policy.encode() + b" " * 200_000).code == "MalformedPolicy"
    huge = document("arn:aws:s3:::" + "x" * 100_000)
    assert error_of(lambda: api(server, "iam").create_policy(PolicyName="huge", PolicyDocument=huge))[1] == "LimitExceeded"
    rules = [{"AllowedOrigins": ["*"], "AllowedMethods": ["GET"]}] * 101
    assert "1 to 100 rules" in message(lambda: s3.put_bucket_cors(Bucket=bucket, CORSConfiguration={"CORSRules": rules}))


def test_a_rewind_takes_times_and_buckets_as_other_tools_print_them(admin, server, s3, bucket):
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    s3.put_object(Bucket=bucket, Key="it's/k", Body=b"old")
    time.sleep(0.01)
    moment = datetime.datetime.now(datetime.timezone(datetime.timedelta(hours=5, minutes=30)))
    time.sleep(0.01)
    for key in ("it's/k", "it's/cr\rover\u202e\u2028", "other"):
        s3.put_object(Bucket=bucket, Key=key, Body=b"new")
    for text in (str(moment), moment.strftime("%Y-%m-%dt%H:%M:%S.%f%z")):
        assert raw(server, "GET", f"/{bucket}/it%27s/k", {"x-rustfs-as-of": text}).body == b"old"
    rewind = ("bucket", "rewind", "--bucket", f"s3://{bucket}/it's/", "--to")
    assert "has no time zone" in admin(*rewind, moment.replace(tzinfo=None), code=64)
    as_json = admin(*rewind, moment, "--output", "json")
    assert as_json.isascii() and {key["key"] for key in json.loads(as_json)["keys"]} == {"it's/k", "it's/cr\rover\u202e\u2028"}
    done = admin(*rewind, moment, "--yes")
    assert r"it's/cr\rover\u202E\u2028" in done and r"--prefix 'it'\''s/'" in done
    assert [entry["Key"] for entry in s3.list_objects_v2(Bucket=bucket)["Contents"]] == ["it's/k", "other"]


def test_a_key_ends_at_a_time_in_any_spelling(admin):
    admin("user", "create", "expiring")
    admin("key", "create", "--user", "expiring", "--expires", "2099-12-24 19:00:00 +0100", "--description", "a\u202eb")
    listed = admin("key", "list", "--user", "expiring")
    assert "2099-12-24T18:00:00Z" in listed and r"a\u202Eb" in listed


@pytest.mark.parametrize("typed, meant", [
    ("cluster status", "metadata status"), ("usr list", "user list"), ("user ls", "user list"), ("list policies", "policy list"),
    ("metadata rewind --to 1", "bucket rewind"), ("snapshot create", "metadata snapshot create"),
    ("metadata add_node", "metadata add-node"), ("users add carol", "user create"),
    ("metadata snapshot verify backup.snap", "metadata snapshot inspect"), ("verify", "metadata verify"),
])
def test_the_command_that_was_probably_meant(typed, meant):
    run = rustfs_admin(*typed.split(), "--endpoint", "http://127.0.0.1:1")
    assert run.code == 64 and run.err.endswith(f"Did you mean 'rustfs-admin {meant}'?\n"), run


def test_without_a_likely_command_all_are_listed():
    run = rustfs_admin("bucket", "frobnicate")
    assert run.code == 64 and "Available commands: list, info, rewind" in run.err
    assert rustfs_admin("help", "user").code == 0 and rustfs_admin("user", "--help").code == 0


def test_every_option_takes_the_same_durations(server, admin, s3, bucket, tmp_path):
    iam = api(server, "iam")
    admin("user", "create", "timed", "--timeout", "1m30s")
    for text, seconds in ("1h30m", 5400), ("+12h", 43200), ("100000d", 8_640_000_000):
        before = int(time.time())
        admin("key", "create", "--user", "timed", "--expires", text)
        [key] = json.loads(admin("key", "list", "--user", "timed", "--output", "json"))["AccessKeyMetadata"]
        assert before <= datetime.datetime.fromisoformat(key["ExpirationDate"]).timestamp() - seconds <= time.time() + 1
        iam.delete_access_key(UserName="timed", AccessKeyId=key["AccessKeyId"])
    trust = {"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"AWS": iam.get_user(UserName="timed")["User"]["Arn"]}}
    (tmp_path / "trust").write_text(json.dumps({"Version": "2012-10-17", "Statement": [trust]}))
    for text in "5400", "1h30m":
        admin("role", "create", f"timed-{text}", tmp_path / "trust", "--max-session", text)
        assert iam.get_role(RoleName=f"timed-{text}")["Role"]["MaxSessionDuration"] == 5400
    s3.put_object(Bucket=bucket, Key="k")
    s3.put_bucket_lifecycle_configuration(
        Bucket=bucket, LifecycleConfiguration={"Rules": [{"Status": "Enabled", "Filter": {}, "Expiration": {"Days": 5}}]})
    assert ["1 object" in admin("lifecycle", "preview", bucket, "--in-days", text) for text in ("48h", "7d")] == [False, True]
    for text, cause in ("1500ms", "whole number of seconds"), ("2d", "86400"), ("soon", "with a unit"):
        assert cause in admin("user", "list", "--timeout", text, code=64)
