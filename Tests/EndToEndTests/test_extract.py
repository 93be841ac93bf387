"""`snapshot list` and `snapshot extract` take objects out of a backup while the node serves."""

import contextlib
import hashlib
import json
import os
import re
import signal
import subprocess

import pytest
from releases import ARCHIVES, has_differentials
from releases.contents import describe_bucket
from support.admin import ADMIN_BINARY, rustfs_admin
from support.certificates import Certificate
from support.clients import error_of, make_client, raw
from support.cluster import ENVIRONMENT, wait_until
from support.outside import place, stores_section
from support.server import Server, write_configuration
from test_encryption import CUSTOMER
from test_releases import RELEASES, unpack

TOKEN = "the-token-of-the-extractions"
LARGE, PART = 300_000, 5 << 20


class Site:
    def __init__(self, server, directory):
        self.server, self.directory, self.s3, self.count = server, directory, make_client(server), 0
        endpoint = getattr(server, "admin_url", None) or f"http://127.0.0.1:{server.admin_port}"
        self.environment = {"RUSTFS_ADMIN_TOKEN": TOKEN, "RUSTFS_ADMIN_ENDPOINT": endpoint, "TMPDIR": str(directory / "tmp")}
        (directory / "tmp").mkdir()

    def run(self, *arguments, code=0, **variables):
        done = rustfs_admin("metadata", "snapshot", *arguments, environment=self.environment | variables)
        assert done.code == code, done
        assert not list((self.directory / "tmp").iterdir())
        return done

    def back_up(self, *arguments):
        self.count += 1
        self.run("create", "--to", path := self.directory / f"{self.count}.snap", "--rate-mib", 1000, *arguments)
        return path

    def extract(self, path, bucket, *arguments, code=0, **variables):
        """The number of keys of each outcome, and standard error."""
        done = self.run("extract", "--from", path, "--bucket", bucket, "--output", "json", *arguments, code=code, **variables)
        return {outcome: each["keys"] for outcome, each in done.document.get("sums", {}).items() if each["keys"]}, done.err

    def fill(self, bucket, objects, **options):
        self.s3.create_bucket(Bucket=bucket)
        for key, body in objects.items():
            self.s3.put_object(Bucket=bucket, Key=key, Body=body, **options)
        return objects

    def upload(self, bucket, key, parts, **options):
        name = {"Bucket": bucket, "Key": key}
        name["UploadId"] = self.s3.create_multipart_upload(**name, **options)["UploadId"]
        more = {option: value for option, value in options.items() if option.startswith(("SSECustomer", "Checksum"))}
        answers = {number: self.s3.upload_part(**name, PartNumber=number, Body=body, **more) for number, body in parts.items()}
        self.s3.complete_multipart_upload(**name, MultipartUpload={"Parts": [
            {"PartNumber": number, **{field: each[field] for field in ("ETag", "ChecksumSHA256") if field in each}} for number, each in answers.items()]})
        return b"".join(parts.values())

    def objects(self, bucket):
        keys = [each["Key"] for each in self.s3.list_objects_v2(Bucket=bucket).get("Contents", [])]
        return {key: self.s3.get_object(Bucket=bucket, Key=key)["Body"].read() for key in keys}

    def write_histories(self, bucket, histories):
        """None stands for a deletion."""
        self.s3.create_bucket(Bucket=bucket)
        self.s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
        for key, bodies in histories.items():
            for body in bodies:
                if body is None:
                    self.s3.delete_object(Bucket=bucket, Key=key)
                else:
                    self.s3.put_object(Bucket=bucket, Key=key, Body=body)

    def remove_versions(self, bucket, latest):
        listed = self.s3.list_object_versions(Bucket=bucket)
        for each in listed.get("Versions", []) + listed.get("DeleteMarkers", []):
            if each["IsLatest"] == latest:
                self.s3.delete_object(Bucket=bucket, Key=each["Key"], VersionId=each["VersionId"])

    def delete(self, bucket):
        listed = self.s3.list_object_versions(Bucket=bucket)
        for each in listed.get("Versions", []) + listed.get("DeleteMarkers", []):
            self.s3.delete_object(Bucket=bucket, Key=each["Key"], VersionId=each["VersionId"])
        self.s3.delete_bucket(Bucket=bucket)


@contextlib.contextmanager
def running(directory, extra="encryption: {allow_sse_c_without_tls: true}\n"):
    directory.mkdir()
    server = Server(directory / "data", write_configuration(directory / "server.yaml", f"admin: {{token: {TOKEN}}}\n{extra}"))
    try:
        server.start()
        yield Site(server, directory)
    finally:
        server.kill()


@pytest.fixture(scope="module")
def site(workspace):
    with running(workspace / "site") as made:
        yield made


def files(directory):
    return {str(path.relative_to(directory)): path.read_bytes() for path in directory.rglob("*") if path.is_file()}


def without_ids(document):
    """What a copy has in common with its original."""
    text = json.dumps(document, default=str, sort_keys=True)
    return json.loads(re.sub(r'"VersionId": "[^"]*"', '"VersionId": ""', text))


def test_a_folder_comes_back_and_nothing_else_changes(site):
    saved = site.fill("folder", {"a/gone": os.urandom(LARGE), "a/same": b"same", "a/changed": b"old", "a/empty": b"", "b": b"b"})
    path = site.back_up()
    for key in "a/gone", "a/empty", "b":
        site.s3.delete_object(Bucket="folder", Key=key)
    now = {"a/same": b"same"} | site.fill("folder", {"a/changed": b"new", "a/later": b"later"})

    assert re.search(r"folder +\S+ +5 +5 ", site.run("list", "--from", path).out)
    listed = site.run("list", "--from", path, "--bucket", "s3://folder/a/", "--output", "json").document["objects"]
    assert {each["key"]: each["bytes"] for each in listed} == {key: len(body) for key, body in saved.items() if key != "b"}
    choice, counts = ("--prefix", "a/", "--to-bucket", "folder"), {"bring_back": 2, "present": 1, "kept": 1}
    assert site.extract(path, "folder", *choice)[0] == counts and site.objects("folder") == now
    assert site.extract(path, "folder", *choice, "--yes")[0] == counts
    now |= {"a/gone": saved["a/gone"], "a/empty": b""}
    assert site.objects("folder") == now
    assert site.extract(path, "folder", *choice, "--yes", "--overwrite")[0] == {"present": 3, "replace": 1}
    assert site.objects("folder") == now | {"a/changed": b"old"}
    wait_until(lambda: re.search(r"action=extract-snapshot by=token.*key=a/gone", site.server.log_tail(500)), 20, "the audit line")

    assert "No object" in site.extract(path, "folder", "--key", "a", "--to-bucket", "typo", "--yes", code=1)[1]
    assert error_of(lambda: site.s3.head_bucket(Bucket="typo"))[0] == 404
    assert "has no bucket" in site.extract(path, "other", "--to-bucket", "folder", code=1)[1]
    site.extract(path, "folder", *choice, code=77, RUSTFS_ADMIN_TOKEN="a-token-that-is-not-the-right-one")


def test_a_bucket_returns_with_its_settings_and_all_versions_as_they_were(site):
    s3, name = site.s3, {"Bucket": "whole"}
    s3.create_bucket(**name, ObjectOwnership="ObjectWriter")
    s3.put_bucket_versioning(**name, VersioningConfiguration={"Status": "Enabled"})
    s3.put_bucket_tagging(**name, Tagging={"TagSet": [{"Key": "team", "Value": "tax"}]})
    s3.put_bucket_cors(**name, CORSConfiguration={"CORSRules": [{"AllowedMethods": ["GET"], "AllowedOrigins": ["*"]}]})
    s3.put_bucket_policy(**name, Policy=json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::whole/public/*"}]}))
    rich = {"Metadata": {"by": "me"}, "Tagging": "a=b", "ContentType": "text/csv", "CacheControl": "no-cache", "ACL": "public-read"}
    kms = {"ServerSideEncryption": "aws:kms", "SSEKMSEncryptionContext": "eyJhIjoiYiJ9"}
    for size, options in (10, rich), (LARGE, {"ServerSideEncryption": "AES256"}), (128 << 10, kms), (0, kms):
        s3.put_object(**name, Key="history", Body=os.urandom(size), **options)
        if size == LARGE:
            s3.delete_object(**name, Key="history")
    s3.put_object(**name, Key="hidden", Body=b"hidden")
    s3.delete_object(**name, Key="hidden")
    site.upload("whole", "gaps", {2: os.urandom(PART), 7: b"end"}, **kms)
    site.upload("whole", "summed", {1: b"one"}, ChecksumAlgorithm="SHA256", **rich)
    s3.put_object(**name, Key="customer", Body=(secret := os.urandom(LARGE)), **CUSTOMER)

    def described():
        found = describe_bucket(s3, "whole", with_access=True)
        # A delete marker has the time of its copy.
        for marker in found["versions"]["DeleteMarkers"]:
            del marker["LastModified"]
        return without_ids(found)

    before, path = described(), site.back_up()
    site.delete("whole")
    for counts in {"bring_back": 5}, {"present": 5}:
        assert site.extract(path, "whole", "--to-bucket", "whole", "--all-versions", "--yes")[0] == counts
        assert described() == before
    assert s3.get_object(**name, Key="customer", **CUSTOMER)["Body"].read() == secret

    # Under another name, nothing becomes public.
    assert site.extract(path, "whole", "--to-bucket", "aside", "--yes")[0] == {"bring_back": 4}
    assert error_of(lambda: s3.get_bucket_policy(Bucket="aside"))[1] == "NoSuchBucketPolicy"
    assert len(s3.get_object_acl(Bucket="aside", Key="summed")["Grants"]) == 1

    assert "SSE-C" in site.extract(path, "whole", "--to-dir", out := site.directory / "whole", "--all-versions", "--yes", code=1)[1]
    hashes = [each["object"]["Body"] for each in before["versions"]["Versions"] if each["Key"] != "customer"]
    assert sorted(hashlib.sha256(body).hexdigest() for body in files(out).values()) == sorted(hashes)
    assert files(out)["history"] == b"" and "hidden" not in files(out)


def test_the_target_keeps_its_owner_its_encryption_and_its_rules(site):
    s3, saved = site.s3, site.fill("origin", {"small": b"small", "large": os.urandom(LARGE)})
    saved["parts"] = site.upload("origin", "parts", {1: os.urandom(PART), 3: b"end"})
    s3.put_bucket_lifecycle_configuration(Bucket="origin", LifecycleConfiguration={"Rules": [
        {"ID": "past", "Status": "Enabled", "Filter": {"Prefix": "none/"}, "Expiration": {"Date": "2020-01-01T00:00:00Z"}},
        {"ID": "later", "Status": "Enabled", "Filter": {"Prefix": "small"}, "Expiration": {"Days": 9}}]})
    s3.create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True)
    s3.put_object(Bucket="locked", Key="held", Body=b"held", ObjectLockLegalHoldStatus="ON")
    assert rustfs_admin("quota", "set", "--bucket", "locked", "--objects", "7", environment=site.environment).code == 0
    path = site.back_up()

    make_client(site.server, "bob").create_bucket(Bucket="of-bob")
    assert "--account bob" in site.extract(path, "origin", "--to-bucket", "of-bob", "--yes", code=1)[1]
    site.extract(path, "origin", "--key", "small", "--to-bucket", "of-bob", "--account", "bob", "--yes")
    assert make_client(site.server, "bob").get_object(Bucket="of-bob", Key="small")["Body"].read() == b"small"

    s3.create_bucket(Bucket="sealed")
    s3.put_bucket_encryption(Bucket="sealed", ServerSideEncryptionConfiguration={
        "Rules": [{"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "aws:kms"}}]})
    assert "needs versioning" in site.extract(path, "origin", "--to-bucket", "sealed", "--all-versions", code=1)[1]
    for counts in {"bring_back": 3}, {"present": 3}:
        assert site.extract(path, "origin", "--to-bucket", "sealed", "--yes")[0] == counts
    assert site.objects("sealed") == saved
    assert {s3.head_object(Bucket="sealed", Key=key)["ServerSideEncryption"] for key in saved} == {"aws:kms"}

    site.extract(path, "origin", "--to-bucket", "ruled", "--yes")
    assert s3.get_bucket_lifecycle_configuration(Bucket="ruled")["Rules"][0]["Status"] == "Disabled"
    old, new = ({each["Key"]: each["LastModified"] for each in s3.list_objects_v2(Bucket=name)["Contents"]} for name in ("origin", "ruled"))
    assert old == new

    site.extract(path, "locked", "--to-bucket", "locked-too", "--yes")
    assert s3.head_object(Bucket="locked-too", Key="held")["ObjectLockLegalHoldStatus"] == "ON"
    assert re.search(r"locked-too.* 7\b", rustfs_admin("quota", "list", environment=site.environment).out)


def test_only_its_own_copies_count_as_an_interrupted_extraction(site):
    site.write_histories("flags", {"flag": [b"off", b"on"], "report": [b"report", None]})
    path, older = site.back_up(), {"flag": b"off", "report": b"report"}
    site.fill("flags", older)
    site.remove_versions("flags", latest=False)
    assert site.extract(path, "flags", "--to-bucket", "flags", "--all-versions", "--yes")[0] == {"kept": 2}
    assert site.objects("flags") == older

    site.write_histories("ageing", {})
    site.s3.put_bucket_lifecycle_configuration(Bucket="ageing", LifecycleConfiguration={"Rules": [
        {"ID": "old", "Status": "Enabled", "Filter": {}, "Expiration": {"Days": 9}}]})
    for bucket in "resumed", "ageing":
        command = "extract", "--from", path, "--bucket", "flags", "--to-bucket", bucket, "--all-versions", "--yes"
        assert "stays behind its delete marker" in site.run(*command).out
        site.remove_versions(bucket, latest=True)
        site.run(*command)
        assert site.objects(bucket) == {"flag": b"on"}


def test_a_failure_leaves_no_older_version_current(site):
    site.write_histories("drafts", {"gone": [b"draft", damaged := os.urandom(LARGE), None], "live": [b"draft", newest := os.urandom(LARGE)]})
    site.write_histories("tight", {key: [b"old" * 100, b"new" * 1000] for key in "abcd"})
    path = site.back_up()
    site.extract(path, "drafts", "--key", "live", "--to-bucket", "halfway", "--all-versions", "--yes")
    site.remove_versions("halfway", latest=True)
    content = bytearray(path.read_bytes())
    for body in damaged, newest:
        content[content.index(body[-100:])] ^= 1
    path.write_bytes(content)
    for _ in range(2):
        assert "older version" not in site.extract(path, "drafts", "--to-bucket", "undeleted", "--all-versions", "--yes", code=1)[1]
        assert site.objects("undeleted") == {}
    assert "live: an older version is left" in site.extract(path, "drafts", "--to-bucket", "halfway", "--all-versions", "--yes", code=1)[1]

    # There is room for the history of one key, and for the older versions of all.
    site.remove_versions("tight", latest=False)
    assert rustfs_admin("quota", "set", "--bucket", "tight", "--bytes", 4 * 3000 + 3400, environment=site.environment).code == 0
    counts, said = site.extract(path, "tight", "--to-bucket", "tight", "--all-versions", "--overwrite", "--yes", code=1)
    assert site.objects("tight") == dict.fromkeys("abcd", b"new" * 1000)
    assert counts == {"replace": 1, "failed": 3} and "quota" in said


def test_public_access_blocks_hold(site):
    s3, name = make_client(site.server, "alice"), {"Bucket": "shown"}
    s3.create_bucket(**name, ObjectOwnership="ObjectWriter", ACL="public-read")
    s3.put_object(**name, Key="key", Body=b"secret", ACL="public-read")
    s3.create_bucket(Bucket="by-policy")
    s3.put_bucket_policy(Bucket="by-policy", Policy=json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::by-policy/*"}]}))
    command = "extract", "--from", (path := site.back_up()), "--bucket", "shown", "--to-bucket", "shown", "--yes"

    def anonymous():
        assert s3.get_object(**name, Key="key")["Body"].read() == b"secret"
        return [raw(site.server, "GET", each, sign=False).status for each in ("/shown", "/shown/key")]

    s3.delete_object(**name, Key="key")
    assert "return with public ACLs" in site.run(*command).out and anonymous() == [200, 200]
    s3.delete_object(**name, Key="key")
    s3.put_public_access_block(**name, PublicAccessBlockConfiguration={"BlockPublicAcls": True})
    assert "lose their public grants" in site.run(*command).out and anonymous() == [200, 403]

    s3.delete_object(**name, Key="key")
    for bucket in "shown", "by-policy":
        s3.delete_bucket(Bucket=bucket)
    make_client(site.server, "alice", "s3control", proxies={"http": site.server.s3_url}).put_public_access_block(
        AccountId=make_client(site.server, "alice", "sts").get_caller_identity()["Account"],
        PublicAccessBlockConfiguration={"BlockPublicAcls": True, "BlockPublicPolicy": True})
    site.run(*command)
    assert anonymous() == [403, 403]
    assert "BlockPublicPolicy" in site.extract(path, "by-policy", "--to-bucket", "by-policy", "--yes", code=1)[1]


def test_a_version_never_takes_the_name_of_a_key(site, tmp_path):
    site.fill("tilde", {"file": b"old", "folder": b"old"})
    site.write_histories("tilde", {"file": [b"new"], "folder": [b"new"], "file~null": [b"key"], "folder~null/inner": [b"key"]})
    counts, said = site.extract(site.back_up(), "tilde", "--to-dir", tmp_path, "--all-versions", "--yes", code=1)
    assert counts == {"bring_back": 4, "failed": 2} and said.count("another key in the backup") == 2
    assert files(tmp_path) == site.objects("tilde")


@pytest.mark.long
def test_one_file_goes_to_a_new_relative_directory_and_mistakes_get_a_hint(site, tmp_path, monkeypatch):
    saved = site.fill("hints", {"tour/map": b"map"})
    site.fill("unfit", {"/absolute": b"12345"})
    path = site.back_up()
    for choice, hint in ("tour", "use --prefix"), ("tour/", "use --prefix"), ("/tour/map", "slash"), ("tour/*", "Wildcards"):
        assert hint in site.extract(path, "hints", "--key", choice, "--to-dir", tmp_path, code=1)[1]
    assert "Wildcards" in site.run("list", "--from", path, "--bucket", "hints", "--prefix", "*").err
    assert re.search("cannot extract +5 B", site.run("extract", "--from", path, "--bucket", "unfit", "--to-dir", tmp_path, code=1).out)

    monkeypatch.chdir(tmp_path)
    # Taken for an absolute path by mistake, it would still be below the test's directory.
    out = (tmp_path / "out").relative_to("/")
    said = site.run("extract", "--from", path, "--bucket", "hints", "--to-dir", out, "--yes").out
    assert files(tmp_path / out) == saved and "brought back" in said and said.count("WHAT") == 1


def test_options_that_would_be_misread_are_refused(tmp_path, monkeypatch):
    def refusal(command, *options):
        done = rustfs_admin("metadata", "snapshot", command, "--from", "absent.snap", "--bucket", "photos", *options,
                            environment={"RUSTFS_ADMIN_ENDPOINT": "http://127.0.0.1:26500"})
        assert done.code == 64, done
        return done.err

    monkeypatch.chdir(tmp_path)
    for options in ("--key", "a", "--key", "b"), ("--prefix", "a", "--prefix=b"), ("--bucket", "other"):
        assert f"{options[0]} can be given only once" in refusal("list", *options)
        assert f"{options[0]} can be given only once" in refusal("extract", "--to-dir", "out", *options)
    for option in "--to-dir", "--to-bucket":
        assert "only once" in refusal("extract", option, "one", option, "two")
    assert "use --to-bucket" in refusal("extract", "--to-dir", "s3://photos/x", "--yes")
    assert "Keys keep their names" in refusal("extract", "--key", "a", "--to-bucket", "photos/restored")


def test_no_key_leaves_the_directory(site, tmp_path):
    good = {"both/inner": b"inner", "plain": os.urandom(LARGE), "edited": b"saved", "line\nbreak": b"break"}
    bad = ["../up", "/absolute", "a/../../up", "n" * 256, "both", "linked/through", "link"]
    site.fill("paths", good | {"folder/": b""} | dict.fromkeys(bad, b"bad"))
    path, out, elsewhere = site.back_up(), tmp_path / "deep/out", tmp_path / "elsewhere"
    assert len(site.run("list", "--from", path, "--bucket", "paths").out.splitlines()) == 1 + len(good) + 1 + len(bad)
    site.extract(path, "paths", "--to-dir", out, code=1)
    assert not out.parent.exists()
    for directory in out, elsewhere:
        directory.mkdir(parents=True)
    (elsewhere / "file").write_text("untouched")
    (out / "linked").symlink_to(elsewhere)
    (out / "link").symlink_to(elsewhere / "file")
    (out / "edited").write_text("other")

    counts, said = site.extract(path, "paths", "--to-dir", out, "--yes", code=1)
    assert counts == {"bring_back": 4, "kept": 1, "failed": len(bad)} and all(f"extract: {key}: " in said for key in bad)
    assert (out / "edited").read_text() == "other" and (out / "folder").is_dir()
    assert site.extract(path, "paths", "--to-dir", out, "--yes", "--overwrite", code=1)[0] == {"present": 4, "replace": 1, "failed": len(bad)}
    for link in "link", "linked":
        (out / link).unlink()
    assert files(tmp_path) == {"elsewhere/file": b"untouched"} | {f"deep/out/{key}": body for key, body in good.items()}
    assert (out / "plain").stat().st_mode & 0o077 == 0


def test_damage_costs_only_its_object_and_never_gives_wrong_bytes(site, tmp_path):
    saved = site.fill("damaged", {"hit": os.urandom(4 * LARGE), "spared": os.urandom(LARGE), "tiny": b"tiny"})
    site.fill("blobs", small := {"small": os.urandom(50_000)})
    site.s3.create_bucket(Bucket="versions")
    site.s3.put_bucket_versioning(Bucket="versions", VersioningConfiguration={"Status": "Enabled"})
    for body in b"older", (newest := os.urandom(LARGE)):
        site.s3.put_object(Bucket="versions", Key="key", Body=body)
    path = site.back_up()
    content = bytearray(path.read_bytes())
    for body in saved.pop("hit"), small["small"], newest:
        content[content.index(body[-100:])] ^= 1
    path.write_bytes(content)

    for target in ("--to-dir", tmp_path), ("--to-bucket", "mended"):
        counts, said = site.extract(path, "damaged", *target, "--yes", code=1)
        assert counts == {"bring_back": 2, "failed": 1} and re.search("hit: .*fails its checksum", said)
        assert "fails its checksum" in site.extract(path, "blobs", *target, "--yes", code=1)[1]
    assert files(tmp_path) == site.objects("mended") == saved
    site.extract(path, "versions", "--to-bucket", "stale", "--all-versions", "--yes", code=1)
    assert site.objects("stale") == {}

    path.write_bytes(content[:-1])
    site.run("list", "--from", path, code=1)


def test_a_differential_backup_in_s3_is_read_only_where_needed(workspace, outside, tmp_path):
    with running(workspace / "ranges") as site:
        saved = site.fill("many", {f"{number:02}": os.urandom(LARGE) for number in range(40)})
        site.fill("many", {f"small/{number}": os.urandom(100_000) for number in range(40)})
        full = site.back_up()
        saved |= site.fill("many", {"17": os.urandom(LARGE)})
        site.s3.delete_object(Bucket="many", Key="03")
        differential = site.back_up("--base", full)
        for path in full, differential:
            outside.put(path.name, path.read_bytes())
        site.environment |= {
            "AWS_ENDPOINT_URL_S3": outside.url, "AWS_ACCESS_KEY_ID": outside.access_key, "AWS_SECRET_ACCESS_KEY_FILE": str(outside.secret_key_file)}
        choice = f"s3://{outside.bucket}/{differential.name}", "many", "--to-dir", tmp_path, "--yes"
        assert "--base" in site.extract(*choice, "--key", "18", code=1)[1]
        site.extract(*choice, "--key", "17")
        site.extract(*choice, "--key", "18", "--base", f"s3://{outside.bucket}/{full.name}")
        ranges = [re.findall(r"\d+", request.headers["range"]) for request in outside.proxy.requests if request.method == "GET"]
        assert 2 * LARGE < sum(int(last) + 1 - int(first) for first, last in ranges) < 5 * LARGE
        assert "not the base" in site.extract(*choice, "--base", differential, code=1)[1]
        site.extract(differential, *choice[1:], "--base", full)
        assert files(tmp_path) == site.objects("many")


@pytest.mark.long
def test_a_wrong_server_or_authority_gets_advice(make_outside, tmp_path):
    authority = Certificate(tmp_path, "private")
    certificate = authority.issue()
    far = make_outside(tls=(certificate.file, certificate.key_file))
    variables = {"AWS_ENDPOINT_URL_S3": far.url, "AWS_ACCESS_KEY_ID": far.access_key, "AWS_SECRET_ACCESS_KEY": far.secret_key}
    for command in "list", "inspect":
        arguments = "metadata", "snapshot", command, "--from", "s3://no-such-backups/night.snap"
        assert "AWS_CA_BUNDLE or --s3-ca-cert" in rustfs_admin(*arguments, environment=variables).err
        said = rustfs_admin(*arguments, "--s3-ca-cert", authority.file, environment=variables).err
        assert "NoSuchBucket" in said and "--s3-endpoint" in said and "create the bucket" not in said


@pytest.mark.long
def test_another_node_takes_encrypted_objects_only_with_their_key(site, workspace, tmp_path):
    saved = site.fill("secrets", {"secret": os.urandom(LARGE)}, ServerSideEncryption="AES256")
    path = site.back_up()
    (old := tmp_path / "old-token").write_text(TOKEN)
    with running(workspace / "other") as other:
        token = {"RUSTFS_ADMIN_TOKEN": "a-token-from-after-the-backup"}
        assert "--key-file" in other.extract(path, "secrets", "--to-dir", tmp_path / "out", "--yes", code=1, **token)[1]
        (wrong := tmp_path / "wrong").write_text("a-token-of-some-other-cluster")
        assert "nor any key given with --key-file" in other.extract(path, "secrets", "--to-dir", tmp_path / "out", "--key-file", wrong, code=1, **token)[1]
        other.extract(path, "secrets", "--to-dir", tmp_path / "out", "--yes", "--key-file", old, **token)
        other.extract(path, "secrets", "--to-bucket", "secrets", "--yes")
        assert files(tmp_path / "out") == other.objects("secrets") == saved
        assert other.s3.head_object(Bucket="secrets", Key="secret")["ServerSideEncryption"] == "AES256"


@pytest.mark.long
def test_a_preview_notices_an_outside_store_that_the_node_lacks(site, workspace, outside):
    with running(workspace / "placed", stores_section(outside)) as placed:
        placed.s3.create_bucket(Bucket="placed")
        assert rustfs_admin("bucket", "place", "--bucket", "placed", "--in", "far", environment=placed.environment).code == 0
        placed.fill("placed", {"far": os.urandom(LARGE), "inline": b"inline"})
        path, whole = placed.back_up(), placed.back_up("--self-contained")
        assert placed.extract(path, "placed", "--to-bucket", "near")[0] == {"bring_back": 2}
    counts, said = site.extract(path, "placed", "--to-bucket", "near", code=1)
    assert counts == {"bring_back": 1, "failed": 1} and "outside store far" in said
    assert site.extract(whole, "placed", "--to-bucket", "near")[0] == {"bring_back": 2}


@pytest.mark.long
def test_a_cluster_reads_outside_bodies_and_keeps_what_is_written_meanwhile(own_cluster, outside, tmp_path, monkeypatch):
    monkeypatch.setitem(ENVIRONMENT, "RUSTFS_ADMIN_TOKEN", TOKEN)
    cluster = own_cluster(3, extra=stores_section(outside), storage={"cache_bytes": 0}).start()
    site = Site(cluster.nodes[1], tmp_path)
    site.s3.create_bucket(Bucket="far")
    place(site.server, "far", "far")
    saved = site.fill("far", {"plain": os.urandom(9 << 20)}) | site.fill("far", {"secret": os.urandom(LARGE)}, ServerSideEncryption="AES256")
    path = site.back_up()
    site.delete("far")
    site.extract(path, "far", "--to-bucket", "far", "--yes")
    assert site.objects("far") == saved
    assert "--key-file" in site.extract(path, "far", "--to-dir", tmp_path / "out", "--yes", code=1)[1]
    assert files(tmp_path / "out") == {"plain": saved["plain"]}

    @contextlib.contextmanager
    def halfway(*target):
        """An extraction that waits for the second segment of its object."""
        command = [ADMIN_BINARY, "metadata", "snapshot", "extract", "--from", path, "--bucket", "far", "--key", "plain", "--yes", *target]
        with outside.proxy.fault("slow", "GET", "/00000001") as fault:
            process = subprocess.Popen(command, env=ENVIRONMENT | site.environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
            fault.wait()
            yield process
        process.wait(60)

    for before in None, b"before":
        site.delete("far")
        site.fill("far", {"plain": before} if before else {})
        with halfway("--to-bucket", "far", "--overwrite") as process:
            meanwhile = site.fill("far", {"plain": b"meanwhile"})
        assert "kept" in process.stdout.read() and site.objects("far") == meanwhile
    with halfway("--to-dir", out := tmp_path / "raced"):
        (out / "plain").write_bytes(b"meanwhile")
    assert files(out) == meanwhile
    with halfway("--to-dir", out := tmp_path / "stopped") as process:
        process.send_signal(signal.SIGINT)
        assert process.wait(60) == 1
    assert files(out) == {} and not list((tmp_path / "tmp").iterdir())
    with halfway("--to-dir", out, "--temp-dir", tmp_path) as process:
        process.kill()
    assert len(files(out)) == 1 and not (out / "plain").exists()
    site.extract(path, "far", "--key", "plain", "--to-dir", out, "--yes")
    assert files(out) == {"plain": saved["plain"]}

    site.write_histories("far", {})
    place(site.server, "far", "far")
    site.write_histories("far", {"plain": [saved["plain"], b"newest"]})
    path = site.back_up()
    with halfway("--to-bucket", "history", "--all-versions") as process:
        process.send_signal(signal.SIGINT)
        assert process.wait(60) == 1 and "may have an older version" in process.stdout.read()
    site.extract(path, "far", "--to-bucket", "history", "--all-versions", "--yes")
    assert site.objects("history") == {"plain": b"newest"}


@pytest.mark.long_but_first
@pytest.mark.parametrize("release", RELEASES)
def test_backups_of_earlier_releases_give_their_objects(release, tmp_path):
    recorded = unpack(ARCHIVES / f"{release}-cluster.tar.xz", tmp_path)
    sources = [("--from", tmp_path / "backup.snap")]
    if has_differentials(release):
        sources.append(("--from", tmp_path / "backup.diff.snap", "--base", tmp_path / "full.snap"))
    for number, source in enumerate(sources):
        for bucket in "plain", "history":
            out = tmp_path / f"out/{number}/{bucket}"
            done = rustfs_admin("metadata", "snapshot", "extract", *source, "--bucket", bucket, "--to-dir", out, "--all-versions", "--yes")
            assert done.code == 0, done
            versions = recorded["contents"]["buckets"][bucket]["versions"]["Versions"]
            assert sorted(hashlib.sha256(body).hexdigest() for body in files(out).values()) == sorted(each["object"]["Body"] for each in versions)


@pytest.mark.long
def test_a_bucket_takes_nothing_until_the_upgrade_is_finished(own_cluster, tmp_path, monkeypatch):
    monkeypatch.setitem(ENVIRONMENT, "RUSTFS_ADMIN_TOKEN", TOKEN)
    cluster = own_cluster(1)
    cluster.nodes[0].environment = {"RUSTFS_TEST_CLUSTER_VERSION": "14"}
    site = Site(cluster.start().nodes[0], tmp_path)
    site.fill("early", {"k": b"saved"})
    assert "Finish the upgrade" in site.extract(site.back_up(), "early", "--to-bucket", "copy", "--yes", code=1)[1]
    assert [each["Name"] for each in site.s3.list_buckets()["Buckets"]] == ["early"]
