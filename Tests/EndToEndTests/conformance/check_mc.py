"""MinIO's own client `mc`, from PATH, against the server."""

import contextlib
import json
import os
import random
import shutil
import subprocess

import pytest
import requests
from support import migration
from support.clients import error_of, make_client
from support.cluster import wait_until
from support.keyring import encryption_section
from support.receiver import ARN, Receiver
from support.server import USERS, Server, write_configuration

# Above this size mc uploads in parts.
LARGE = random.Random(1).randbytes((16 << 20) + 1)
ODD = "a b+ü%41.txt"
running_source, source = migration.running_source, migration.source


class Client:
    """It knows one alias, `here`. Its configuration is written first, or mc would add public servers to it."""

    def __init__(self, server, directory):
        program = shutil.which("mc")
        assert program, "mc is not in PATH: install conda-forge's minio-client"
        self.server, self.command = server, [program, "--config-dir", os.fspath(directory), "--json"]
        self.environment = {"HOME": os.fspath(directory), "PATH": os.environ["PATH"], "MC_UPDATE": "off", "MINIO_UPDATE": "off"}
        alias = {"url": server.s3_url, "accessKey": USERS["root"][0], "secretKey": USERS["root"][1], "api": "S3v4", "path": "auto"}
        with open(os.path.join(directory, "config.json"), "w") as file:
            json.dump({"version": "10", "aliases": {"here": alias}}, file)

    def run(self, *arguments, data=b""):
        return subprocess.run(
            [*self.command, *map(str, arguments)], input=data, env=self.environment, capture_output=True, timeout=120, check=False)

    def __call__(self, *arguments, data=b""):
        done = self.run(*arguments, data=data)
        assert done.returncode == 0 and b'"status":"error"' not in done.stdout, done
        return [json.loads(line) for line in done.stdout.splitlines() if line.startswith(b"{")]

    def refusal(self, *arguments):
        done = self.run(*arguments)
        assert b'"error"' in done.stdout + done.stderr, done
        return (done.stdout + done.stderr).decode()

    @contextlib.contextmanager
    def listening(self, output, *arguments):
        def wait_for_listeners(count):
            line = f"rustfs_metadata_event_listeners {count}"
            wait_until(lambda: line in self.server.admin("/metrics")[1].splitlines(), 60, output.read_text)

        with output.open("wb") as file:
            process = subprocess.Popen([*self.command, *map(str, arguments)], env=self.environment, stdout=file, stderr=file)
        try:
            wait_for_listeners(1)
            yield
        finally:
            process.kill()
            process.wait()
        wait_for_listeners(0)


@pytest.fixture
def mc(server, tmp_path_factory):
    return Client(server, tmp_path_factory.mktemp("mc"))


def content(s3, bucket):
    keys = [entry["Key"] for entry in s3.list_objects_v2(Bucket=bucket).get("Contents", [])]
    return {key: s3.get_object(Bucket=bucket, Key=key)["Body"].read() for key in keys}


def files(directory):
    return {str(path.relative_to(directory)) for path in directory.rglob("*") if path.is_file()}


def test_cp_ls_du_and_stat(mc, s3, bucket, tmp_path):
    for name, data in {ODD: b"small", "large": LARGE}.items():
        (tmp_path / name).write_bytes(data)
        mc("cp", "--attr", "colour=red", tmp_path / name, f"here/{bucket}/in/")
        mc("cp", f"here/{bucket}/in/{name}", f"here/{bucket}/copy/{name}")
        mc("cp", f"here/{bucket}/copy/{name}", tmp_path / "back")
        assert (tmp_path / "back").read_bytes() == data
    assert [entry["key"] for entry in mc("ls", f"here/{bucket}")] == ["copy/", "in/"]
    assert [(entry["key"], entry["size"]) for entry in mc("ls", "-r", f"here/{bucket}/in/")] == [(ODD, 5), ("large", len(LARGE))]
    assert f"{bucket}/" in [entry["key"] for entry in mc("ls", "here")]
    (usage,) = mc("du", f"here/{bucket}")
    assert (usage["size"], usage["objects"]) == (2 * (5 + len(LARGE)), 4)
    (stat,) = mc("stat", f"here/{bucket}/in/{ODD}")
    assert (stat["size"], stat["metadata"]["X-Amz-Meta-Colour"]) == (5, "red")
    assert mc("stat", f"here/{bucket}")[0]["location"] == "us-east-1"
    mc("rm", "-r", "--force", f"here/{bucket}")
    assert content(s3, bucket) == {}


@pytest.mark.parametrize("size", [0, 5, len(LARGE)])
def test_pipe(mc, s3, bucket, size):
    mc("pipe", "--part-size", "5MiB", f"here/{bucket}/stream", data=LARGE[:size])
    assert content(s3, bucket) == {"stream": LARGE[:size]}


def test_mirror(mc, s3, bucket, tmp_path):
    source, back = tmp_path / "source", tmp_path / "back"
    (source / "deep").mkdir(parents=True)
    tree = {f"deep/{ODD}": b"small", "large": LARGE, "gone": b""}
    for name, data in tree.items():
        (source / name).write_bytes(data)
    mc("mirror", source, f"here/{bucket}")
    assert content(s3, bucket) == tree
    (source / "gone").unlink()
    del tree["gone"]
    mc("mirror", "--remove", source, f"here/{bucket}")
    mc("mirror", f"here/{bucket}", back)
    assert {name: (back / name).read_bytes() for name in files(back)} == tree


def test_mirror_watch(mc, s3, bucket, tmp_path):
    copy, output = tmp_path / "copy", tmp_path / "output"
    copy.mkdir()
    s3.put_object(Bucket=bucket, Key="first", Body=b"1")
    with mc.listening(output, "mirror", "--watch", "--remove", f"here/{bucket}", copy):
        wait_until(lambda: files(copy) == {"first"}, 60, output.read_text)
        s3.put_object(Bucket=bucket, Key=f"deep/{ODD}", Body=b"2")
        s3.delete_object(Bucket=bucket, Key="first")
        wait_until(lambda: files(copy) == {f"deep/{ODD}"}, 60, output.read_text)
    assert (copy / "deep" / ODD).read_bytes() == b"2"


@pytest.mark.parametrize("whole_server", [False, True])
def test_watch(mc, server, s3, bucket, tmp_path, whole_server):
    output = tmp_path / "output"
    with mc.listening(output, "watch", "here" if whole_server else f"here/{bucket}"):
        s3.put_object(Bucket=bucket, Key=ODD, Body=b"four")
        s3.delete_object(Bucket=bucket, Key=ODD)
        wait_until(lambda: output.read_text().count("\n") >= 2, 60, output.read_text)
    events = [json.loads(line)["events"] for line in output.read_text().splitlines()]
    path = f"{server.s3_url}/{bucket}/{ODD}"
    assert [(event["type"], event["path"], event["size"]) for event in events] == [
        ("s3:ObjectCreated:Put", path, 4), ("s3:ObjectRemoved:Delete", path, 0)]


def test_share(mc, s3, bucket):
    (upload,) = mc("share", "upload", f"here/{bucket}/shared")
    words = upload["share"].split()
    fields = dict(word.split("=", 1) for word in words[3::2])
    del fields["file"]
    assert requests.post(words[1], data=fields, files={"file": b"by a form"}, timeout=60).status_code == 204
    (download,) = mc("share", "download", "--expire", "1h", f"here/{bucket}/shared")
    assert requests.get(download["share"], timeout=60).content == b"by a form"


def test_tag(mc, s3, bucket):
    s3.put_object(Bucket=bucket, Key="k", Body=b"")
    for target in (f"here/{bucket}", f"here/{bucket}/k"):
        mc("tag", "set", target, "a=1&b=two words")
        assert mc("tag", "list", target)[0]["tagset"] == {"a": "1", "b": "two words"}
        mc("tag", "remove", target)
        assert b"two words" not in mc.run("tag", "list", target).stdout


def test_find_by_tags_and_metadata(mc, s3, bucket):
    s3.put_object(Bucket=bucket, Key="plain")
    s3.put_object(Bucket=bucket, Key=ODD, Metadata={"main-colour": "red"}, Tagging="team=a%20b", ContentType="a/b")
    for search in (["--tags", "team=a b"], ["--metadata", "main-colour=red"], ["--versions", "--metadata", "content-type=a/b"]):
        assert [entry["key"] for entry in mc("find", f"here/{bucket}", *search)] == [f"here/{bucket}/{ODD}"]


def test_mirror_preserves_metadata_and_copies_once(mc, s3, bucket, tmp_path):
    (tmp_path / "file").write_bytes(b"1")
    described = {"Metadata": {"colour": "red"}, "CacheControl": "no-cache", "ContentType": "a/b", "ContentLanguage": "en"}
    s3.put_object(Bucket=bucket, Key="from/k", Body=b"1", Expires="2100-01-01", **described)
    mc("alias", "set", "again", mc.server.s3_url, *USERS["root"])
    bucket_source = f"here/{bucket}/from"
    for pair in ((tmp_path, f"here/{bucket}/up"), (bucket_source, f"here/{bucket}/copied"), (bucket_source, f"again/{bucket}/sent")):
        assert [mc("mirror", "--preserve", *pair)[-1]["total"] for _ in range(2)] == [1, 0], pair
    for key in ("copied/k", "sent/k"):
        head = s3.head_object(Bucket=bucket, Key=key)
        assert {name: head[name] for name in described} == described


def test_zip_and_purge_are_refused_but_a_bucket_is_removed_by_force(mc):
    mc("mb", "here/forced")
    mc("pipe", "here/forced/a.zip")
    assert "x-minio-extract" in mc.refusal("ls", "--zip", "here/forced/a.zip/")
    assert "x-minio-force-delete" in mc.refusal("rm", "--purge", "--force", "here/forced/a.zip")
    mc("rb", "--force", "here/forced")
    assert "forced/" not in [entry["key"] for entry in mc("ls", "here")]


def test_cors(mc, bucket):
    rule = b"<CORSRule><AllowedOrigin>*</AllowedOrigin><AllowedMethod>GET</AllowedMethod></CORSRule>"
    mc("cors", "set", f"here/{bucket}", "-", data=b"<CORSConfiguration>%b</CORSConfiguration>" % rule)
    assert mc("cors", "get", f"here/{bucket}")[0]["cors"]["CORSRules"][0]["AllowedMethod"] == ["GET"]


def test_anonymous(mc, server, s3, bucket):
    def statuses(key):
        url = f"{server.s3_url}/{bucket}/{key}"
        return requests.get(url, timeout=60).status_code, requests.put(url, b"", timeout=60).status_code

    for key in ("open/k", "closed/k"):
        s3.put_object(Bucket=bucket, Key=key, Body=b"")
    for name, expected in {"download": (200, 403), "upload": (403, 200), "public": (200, 200), "private": (403, 403)}.items():
        mc("anonymous", "set", name, f"here/{bucket}")
        assert (mc("anonymous", "get", f"here/{bucket}")[0]["permission"], statuses("open/k")) == (name, expected)
    for name, expected in {"download": (200, 403), "public": (200, 200), "private": (403, 403)}.items():
        mc("anonymous", "set", name, f"here/{bucket}/open/")
        assert (statuses("open/k"), statuses("closed/k")) == (expected, (403, 403))


@pytest.mark.parametrize("folder", ["", "/open/"])
@pytest.mark.parametrize("name", ["download", "upload", "public"])
def test_anonymous_in_a_migrated_bucket(mc, server, s3, bucket, source, name, folder):
    mc("anonymous", "set", name, f"here/{bucket}{folder}")
    original = s3.get_bucket_policy(Bucket=bucket)["Policy"].encode()
    s3.delete_bucket_policy(Bucket=bucket)
    migration.fill(source, bucket, [])
    source.fault = lambda method, target, *_: "?policy" in target and (200, original)
    migration.migrate(source, server, bucket, "--from-policies", "minio")
    assert "Anonymous" in s3.get_bucket_policy(Bucket=bucket)["Policy"]
    assert mc("anonymous", "get", f"here/{bucket}{folder}")[0]["permission"] == name
    mc("anonymous", "set", "none", f"here/{bucket}{folder}")
    assert error_of(lambda: s3.get_bucket_policy(Bucket=bucket))[1] == "NoSuchBucketPolicy"


def test_version(mc, s3, bucket):
    assert "not implemented" in mc.refusal("version", "enable", "--excluded-prefixes", "tmp/", f"here/{bucket}")
    mc("version", "enable", f"here/{bucket}")
    assert mc("version", "info", f"here/{bucket}")[0]["versioning"]["status"] == "Enabled"
    s3.put_object(Bucket=bucket, Key="k", Body=b"kept")
    mc("rm", f"here/{bucket}/k")
    assert len(mc("ls", "--versions", f"here/{bucket}")) == 2
    mc("undo", f"here/{bucket}/k")
    assert content(s3, bucket) == {"k": b"kept"}
    mc("version", "suspend", f"here/{bucket}")
    assert s3.get_bucket_versioning(Bucket=bucket)["Status"] == "Suspended"


def test_event(tmp_path):
    receiver = Receiver()
    server = Server(tmp_path / "data", write_configuration(tmp_path / "server.yaml", receiver.configuration))
    try:
        mc = Client(server.start(), tmp_path)
        mc("mb", "here/told")
        assert "does not emit events for object reads" in mc.refusal("event", "add", "here/told", ARN, "--event", "get")
        mc("event", "add", "here/told", ARN, "--suffix", ".jpg")
        events = ["s3:ObjectCreated:*", "s3:ObjectRemoved:*", "s3:ObjectAccessed:*"]
        (rule,) = mc("event", "ls", "here/told")
        assert (rule["arn"], rule["event"], rule["suffix"]) == (ARN, events, ".jpg")
        make_client(server).put_object(Bucket="told", Key="a.jpg", Body=b"")
        wait_until(lambda: [record["s3"]["object"]["key"] for record in receiver.records] == ["a.jpg"], 60, "the event")
        mc("event", "rm", "here/told", ARN, "--suffix", ".jpg")
        assert mc("event", "ls", "here/told") == []
    finally:
        server.kill()
        receiver.close()


def test_alias_ready_and_ping(mc, server):
    mc("alias", "set", "here", server.s3_url, *USERS["root"])
    assert mc("ready", "here")[0]["healthy"] and mc("ready", "--cluster-read", "here")[0]["healthy"]
    assert mc("ping", "--count", "1", "here")[0]["servers"][0]["status"].strip() == "ok"


@pytest.mark.parametrize("command", ["info here", "user ls here", "user add here someone a-secret-key", "policy ls here"])
def test_admin_names_our_program(mc, command):
    assert "rustfs-admin" in mc.refusal("admin", *command.split())


@pytest.fixture
def clustered(own_cluster, tmp_path):
    """mc on one of three nodes, and boto3 on another."""
    cluster = own_cluster(extra=encryption_section(tmp_path / "keyring") + "lifecycle: {day_seconds: 1}\n").start()
    return Client(cluster.nodes[0], tmp_path), make_client(cluster.nodes[1])


def test_ilm(clustered):
    mc, s3 = clustered
    mc("mb", "here/logs")
    for key in ("kept", "old/a"):
        s3.put_object(Bucket="logs", Key=key)
    rules = [
        "--prefix old/ --expire-days 9999", "--expire-delete-marker", "--noncurrent-expire-days 7 --noncurrent-expire-newer 2",
        "--tags a=b&c=d --size-gt 1KiB --size-lt 1MiB --expire-days 1", "--tags a=b --expire-days 1", "--size-gt 1MiB --expire-days 1"]
    ids = [mc("ilm", "rule", "add", *rule.split(), "here/logs")[0]["id"] for rule in rules]
    assert mc("stat", "here/logs/old/a")[0]["expirationRuleID"] == ids[0]
    assert "WARM" in mc.refusal("ilm", "rule", "add", "--transition-days", 1, "--transition-tier", "WARM", "here/logs")
    assert "AllVersions" in mc.refusal("ilm", "rule", "add", "--expire-days", 1, "--expire-all-object-versions", "here/logs")
    exported = mc("ilm", "rule", "export", "here/logs")[0]["config"]
    assert [rule["ID"] for rule in exported["Rules"]] == ids
    mc("ilm", "rule", "rm", "--all", "--force", "here/logs")
    assert "does not exist" in mc.refusal("ilm", "rule", "ls", "here/logs")
    mc("ilm", "rule", "import", "here/logs", data=json.dumps(exported).encode())
    assert mc("ilm", "rule", "ls", "here/logs")[0]["config"] == exported
    mc("ilm", "rule", "edit", "--id", ids[0], "--expire-days", 1, "here/logs")
    wait_until(lambda: [each["Key"] for each in s3.list_objects_v2(Bucket="logs")["Contents"]] == ["kept"], 60, "the expiry")


def test_retention_and_legalhold(clustered, tmp_path):
    mc, s3 = clustered
    (tmp_path / "file").write_bytes(b"record")
    mc("mb", "--with-lock", "here/records")
    mc("retention", "set", "--default", "governance", "30d", "here/records")
    assert mc("retention", "info", "--default", "here/records")[0]["validity"] == "30DAYS"
    mc("cp", tmp_path / "file", "here/records/k")
    removal = ("rm", "--version-id", s3.head_object(Bucket="records", Key="k")["VersionId"], "here/records/k")
    assert "object lock" in mc.refusal(*removal)
    mc("retention", "set", "--bypass", "governance", "1d", "here/records/k")
    assert mc("retention", "info", "here/records/k")[0]["mode"] == "GOVERNANCE"
    mc("retention", "clear", "here/records/k")
    mc("legalhold", "set", "here/records/k")
    assert mc("legalhold", "info", "here/records/k")[0]["legalhold"] == "ON"
    assert "object lock" in mc.refusal(*removal)
    mc("legalhold", "clear", "here/records/k")
    mc(*removal)
    mc("retention", "clear", "--default", "here/records")
    assert "Rule" not in s3.get_object_lock_configuration(Bucket="records")["ObjectLockConfiguration"]
    mc("cp", "--retention-mode", "compliance", "--retention-duration", "1d", tmp_path / "file", "here/records/k")
    assert s3.head_object(Bucket="records", Key="k")["ObjectLockMode"] == "COMPLIANCE"


def test_encrypt(clustered, tmp_path):
    mc, s3 = clustered
    mc("mb", "here/secrets")
    for setting, algorithm in ((["sse-s3"], "AES256"), (["sse-kms", "second"], "aws:kms")):
        mc("encrypt", "set", *setting, "here/secrets")
        assert mc("encrypt", "info", "here/secrets")[0]["encryption"]["algorithm"] == algorithm
        assert s3.put_object(Bucket="secrets", Key="k")["ServerSideEncryption"] == algorithm
    mc("encrypt", "clear", "here/secrets")
    (tmp_path / "file").write_bytes(LARGE)
    mc("cp", "--enc-kms", "here/secrets=first", tmp_path / "file", "here/secrets/kms")
    assert s3.head_object(Bucket="secrets", Key="kms")["SSEKMSKeyId"] == "first"
    key = ("--enc-c", f"here/secrets/customer={os.urandom(32).hex()}")
    mc("cp", *key, "here/secrets/kms", "here/secrets/customer")
    mc.refusal("cat", "here/secrets/customer")
    assert mc.run("cat", *key, "here/secrets/customer").stdout == LARGE
