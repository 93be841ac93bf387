"""`rustfs-admin migrate`, from a server that is no build of ours."""

import json
import pathlib
import shutil
import subprocess
import types
import zipfile

import pytest

from support.admin import ADMIN_BINARY, rustfs_admin
from support.clients import error_of, make_client, raw
from support.migration import PARTS, VARIABLES, arguments, fill, history, migrate, policy, read, running_source, source  # noqa: F401
from support.source import MINIO

# What `mc admin cluster iam export` wrote for MinIO's release of 2025-01-20, with a later expiration.
EXPORT = pathlib.Path(__file__).parent / "minio-iam"


@pytest.fixture
def server(own_server):
    return own_server.start()


@pytest.fixture
def s3(server):
    return make_client(server)


def failures(report):
    return {each["what"]: each["why"] for each in report["failures"]}


def test_objects_and_settings_arrive_and_a_second_run_reads_no_object(source, server, s3):
    objects = {"empty": b"", "a b+c%41&<é>?#": b"odd", "folder/": b"", "stored": PARTS[0][:300_000], "parts": PARTS, "one-part": [b"1"]}
    fill(source, "plain", objects.items())
    described = {"ContentType": "text/x-a", "CacheControl": "max-age=1", "ContentDisposition": "inline", "Metadata": {"a": "b  c"}}
    source.s3.put_object(Bucket="plain", Key="public", Body=b"hello", Tagging="k=v%20w&x=y", **described)
    source.s3.put_bucket_policy(Bucket="plain", Policy=policy("plain/public", Principal={"AWS": ["*"]}))
    source.s3.put_bucket_tagging(Bucket="plain", Tagging={"TagSet": [{"Key": "team", "Value": "a"}]})
    rules = [{"AllowedMethods": ["GET"], "AllowedOrigins": ["https://example.com"]}]
    if not MINIO:
        source.s3.put_bucket_cors(Bucket="plain", CORSConfiguration={"CORSRules": rules})
    expiry = {"ID": "a", "Status": "Enabled", "Filter": {"Prefix": "tmp/"}, "Expiration": {"Days": 1}}
    source.s3.put_bucket_lifecycle_configuration(Bucket="plain", LifecycleConfiguration={"Rules": [expiry]})

    report = migrate(source, server, "plain")
    assert (report["copied"], report["unchecked"]) == (7, 0)
    assert [each["what"] for each in report["remarks"]] == ["the source"] * bool(MINIO)
    assert s3.get_bucket_lifecycle_configuration(Bucket="plain")["Rules"] == [expiry]
    for key in objects:
        ours, theirs = (client.get_object(Bucket="plain", Key=key) for client in (s3, source.s3))
        assert (ours["Body"].read(), ours["ETag"], ours["Metadata"]) == (theirs["Body"].read(), theirs["ETag"], theirs["Metadata"])
    head = s3.head_object(Bucket="plain", Key="public")
    assert {name: head[name] for name in described} == described
    assert {tag["Key"]: tag["Value"] for tag in s3.get_object_tagging(Bucket="plain", Key="public")["TagSet"]} == {"k": "v w", "x": "y"}
    assert [raw(server, "GET", f"/plain/{key}", sign=False).status for key in ("public", "empty")] == [200, 403]
    assert s3.get_bucket_tagging(Bucket="plain")["TagSet"] == [{"Key": "team", "Value": "a"}]
    assert MINIO or s3.get_bucket_cors(Bucket="plain")["CORSRules"] == rules

    source.requests.clear()
    again = migrate(source, server, "plain")
    assert (again["copied"], again["present"], again["remarks"]) == (0, 7, report["remarks"])
    assert not [target for _, target in source.requests if target.startswith("/plain/")]
    assert migrate(source, server, "plain", "--verify")["present"] == 7


def test_a_killed_run_is_resumed_with_each_version_once_and_in_order(source, server, s3):
    fill(source, "versions", [("k", b"same"), ("k", b"same"), ("k", None), ("k", PARTS), ("k", b"last")], versioned=True)
    reached, release = source.hold(PARTS[1])
    process = subprocess.Popen([ADMIN_BINARY, *arguments(source, server, "versions")], env=VARIABLES)
    assert reached.wait(60)
    process.kill()
    process.wait()
    release.set()
    assert history(s3, "versions", "k") == [b"same", b"same", None]
    assert migrate(source, server, "versions")["copied"] == 2
    assert history(s3, "versions", "k") == [b"same", b"same", None, b"".join(PARTS), b"last"]
    assert "Uploads" not in s3.list_multipart_uploads(Bucket="versions")


def test_damaged_bytes_never_appear_and_a_passing_error_is_overcome(source, server, s3):
    fill(source, "damaged", [("small", b"the last part"), ("parts", PARTS), ("good", b"fine bytes")])
    errors = [(503, b"")]

    def fault(method, target, status, body):
        return errors.pop() if body == b"fine bytes" and errors else (status, body.replace(b"the last part", b"the lost part"))

    source.fault = fault
    failed = failures(migrate(source, server, "damaged", code=1))
    assert failed == dict.fromkeys(["damaged/small", "damaged/parts"], "the data does not match its checksum")
    assert not errors and [each["Key"] for each in s3.list_objects_v2(Bucket="damaged")["Contents"]] == ["good"]


def test_what_is_written_here_during_the_copy_stays_unless_it_is_to_be_overwritten(source, server, s3):
    fill(source, "both", [("k", b"from there")])

    def write_meanwhile(method, target, status, body):
        if body == b"from there":
            s3.put_object(Bucket="both", Key="k", Body=b"from here!")

    for source.fault in (write_meanwhile, None):
        assert list(failures(migrate(source, server, "both", code=1))) == ["both/k"]
        assert read(s3, "both", "k") == b"from here!"
    migrate(source, server, "both", "--overwrite")
    assert read(s3, "both", "k") == b"from there"
    source.s3.put_object_tagging(Bucket="both", Key="k", Tagging={"TagSet": [{"Key": "new", "Value": "tag"}]})
    assert list(failures(migrate(source, server, "both", "--verify", code=1))) == ["both/k"]


@pytest.mark.skipif(bool(MINIO), reason="MinIO does not have IAM's API")
def test_users_come_by_the_api_of_iam(source, server):
    fill(source, "by-iam", [])
    theirs, ours = source.iam, make_client(server, service="iam", signature_version="v4")
    arn = theirs.create_policy(PolicyName="reading", PolicyDocument=policy("by-iam/*"))["Policy"]["Arn"]
    theirs.create_group(GroupName="readers")
    theirs.attach_group_policy(GroupName="readers", PolicyArn=arn)
    for name in ("carol", "namesake"):
        theirs.create_user(UserName=name)
        theirs.add_user_to_group(GroupName="readers", UserName=name)
    theirs.put_user_policy(UserName="carol", PolicyName="own", PolicyDocument=policy("by-iam/secret", "Deny"))
    ours.create_user(UserName="namesake")
    for key in ("open", "secret"):
        source.s3.put_object(Bucket="by-iam", Key=key, Body=b"1")
    for _ in range(2):
        assert list(failures(migrate(source, server, "by-iam", "--from-iam", source.url, code=1))) == ["user namesake"]
    assert ours.list_groups_for_user(UserName="namesake")["Groups"] == []
    key = ours.create_access_key(UserName="carol")["AccessKey"]
    keys = {"access_key": key["AccessKeyId"], "secret_key": key["SecretAccessKey"]}
    assert [raw(server, "GET", f"/by-iam/{name}", **keys).status for name in ("open", "secret")] == [200, 403]


def test_users_of_minio_keep_their_keys_and_get_no_more_rights(source, server, tmp_path):
    fill(source, "photos", [("cat", b"meow")])

    def answers(access_key, secret_key):
        calls = [("GET", "cat"), ("PUT", "dog"), ("DELETE", "dog")]
        return [raw(server, method, f"/photos/{key}", access_key=access_key, secret_key=secret_key).status for method, key in calls]

    broken = shutil.copytree(EXPORT, tmp_path / "export")
    policies = json.loads((broken / "policies.json").read_text())
    policies["photos"]["Statement"][0].update(Effect="Deny", Condition={"NoSuchOperator": {"a": "b"}})
    (broken / "policies.json").write_text(json.dumps(policies))
    assert {"policy photos", "group team", "user ann"} <= set(failures(migrate(source, server, "photos", "--minio-iam", broken, code=1)))
    assert answers("ann", "ann-secret-1") == [403] * 3

    for export in packed(tmp_path / "mc.zip"), EXPORT, packed(tmp_path / "edited.zip", ["a\\"], "utf-16", zipfile.ZIP_STORED):
        assert list(failures(migrate(source, server, "photos", "--minio-iam", export, code=1))) == ["key rootservice"]
    assert answers("ann", "ann-secret-1") == answers("annservice", "annservice-secret") == [200, 200, 403]
    assert answers("annnarrow", "annnarrow-secret") == [200, 403, 403]
    assert answers("ben", "ben-secret-1") == [403] * 3


def packed(path, folders=("iam-assets/",), encoding="utf-8", method=zipfile.ZIP_DEFLATED):
    """Written without seeking, as MinIO does, so that the sizes follow the data."""
    with path.open("wb") as out, zipfile.ZipFile(types.SimpleNamespace(write=out.write, flush=out.flush), "w", method) as archive:
        for folder in folders:
            for file in EXPORT.iterdir():
                archive.writestr(folder + file.name, file.read_text().encode(encoding))
    return path


def test_a_bad_export_is_explained_and_copies_nobody(source, server, tmp_path):
    path = tmp_path / "export.zip"
    good = packed(path).read_bytes()

    def with_field(offset, value):
        start = good.rindex(b"iam-assets/svcaccts.json") - 46 + offset
        return good[:start] + value.to_bytes(4, "little") + good[start + 4:]

    flags, checksum, packed_size, size, place = 8, 16, 20, 24, 42
    for content, cause in (
        (b"{}", "not a zip"), (b"PK", "truncated"), (good[:-30], "truncated"), (with_field(flags, 1), "encryption"),
        (with_field(checksum, 0), "damaged"), (with_field(packed_size, 1 << 31), "damaged"), (with_field(place, 1 << 31), "damaged"),
        (with_field(size, 10), "damaged"), (with_field(size, 1 << 31), "larger than"),
        (packed(path, []).read_bytes(), "is missing"), (packed(path, ["old/", "new/"]).read_bytes(), "more than once"),
    ):
        path.write_bytes(content)
        assert cause in str(migrate(source, server, "absent", "--minio-iam", path, code=66))
    assert make_client(server, "root", "iam").list_users()["Users"] == []


def edit(export, name, change):
    entries = json.loads((export / f"{name}.json").read_text())
    change(entries)
    (export / f"{name}.json").write_text(json.dumps(entries))


def test_what_minio_denies_is_denied_for_versions_and_under_any_name(source, server, tmp_path):
    fill(source, "denied", [("ann", b"1"), ("open", b"1")])
    export = shutil.copytree(EXPORT, tmp_path / "export")
    statements = [
        {"Effect": "Allow", "Action": ["s3:*"], "Resource": ["arn:aws:s3:::*"]},
        {"Effect": "Deny", "Action": ["s3:GetObject", "s3:Del*Object"], "Resource": ["arn:aws:s3:::denied/${aws:userid}"]},
    ]
    edit(export, "policies", lambda policies: policies["photos"].update(Statement=statements))
    failed = failures(migrate(source, server, "denied", "--minio-iam", export, code=1))
    keys = {"access_key": "ann", "secret_key": "ann-secret-1"}
    for key, expected in [("ann", [403, 403]), ("open", [200, 204])]:
        assert [raw(server, method, f"/denied/{key}?versionId=null", **keys).status for method in ("GET", "DELETE")] == expected
    assert set(failed) == {"key rootservice", "key annnarrow"}


@pytest.mark.long
@pytest.mark.parametrize("file, entry", [("user_mappings", "ann"), ("svcaccts", "annservice")])
def test_rights_that_the_source_has_taken_back_are_reported(source, server, tmp_path, file, entry):
    bucket, export = f"revoked-{entry}", shutil.copytree(EXPORT, tmp_path / "export")
    fill(source, bucket, [])
    source.s3.put_bucket_policy(Bucket=bucket, Policy=policy(f"{bucket}/*", Principal={"AWS": ["*"]}))
    migrate(source, server, bucket, "--minio-iam", export, code=1)
    source.s3.delete_bucket_policy(Bucket=bucket)
    edit(export, file, lambda entries: entries.pop(entry))
    edit(export, "users", lambda users: users.pop("ben"))
    report = migrate(source, server, bucket, "--minio-iam", export, code=1)
    assert {"user ann", "user ben", f"{bucket}?policy"} <= set(failures(report))


@pytest.mark.long
def test_a_key_that_the_source_has_changed_or_disabled_does_not_go_on_unreported(source, server, tmp_path):
    export = shutil.copytree(EXPORT, tmp_path / "export")
    fill(source, "rotated", [("k", b"1")])
    migrate(source, server, "rotated", "--minio-iam", export, code=1)
    edit(export, "users", lambda users: users["ann"].update(secretKey="ann-secret-2"))
    assert "another secret" in failures(migrate(source, server, "rotated", "--minio-iam", export, code=1))["key ann"]
    # The changed policy fails the user, and must not keep its key in force.
    edit(export, "users", lambda users: users["ann"].update(status="disabled"))
    edit(export, "policies", lambda policies: policies["photos"]["Statement"][0].update(Action=["s3:GetObjectTagging"]))
    assert "user ann" in failures(migrate(source, server, "rotated", "--minio-iam", export, code=1))
    assert raw(server, "GET", "/", access_key="ann", secret_key="ann-secret-1").code == "InvalidAccessKeyId"


def test_the_page_of_a_proxy_does_not_pass_for_a_bucket_without_versions(source, server):
    fill(source, "proxied", [("k", b"1"), ("k", b"2")], versioned=True)
    source.fault = lambda method, target, *_: "?versioning" in target and (404, b"404 page not found")
    assert list(failures(migrate(source, server, "proxied", code=1))) == ["proxied"]


@pytest.mark.long
def test_exit_codes_tell_what_is_wrong(source, server, s3, tmp_path):
    command = arguments(source, server, "absent")
    run = rustfs_admin(*command)
    assert run.code == 64 and "RUSTFS_FROM_ACCESS_KEY" in run.err
    (tmp_path / "key").write_text("a wrong secret\n")
    assert rustfs_admin(*command, environment={**VARIABLES, "RUSTFS_SECRET_KEY_FILE": str(tmp_path / "key")}).code == 77
    migrate(source, server, "absent", "--minio-iam", tmp_path, code=66)
    migrate(source, types.SimpleNamespace(s3_url="http://127.0.0.1:1"), "absent", code=69)
    assert "NoSuchBucket" in failures(migrate(source, server, "absent", code=1))["absent"]
    assert error_of(lambda: s3.head_bucket(Bucket="absent"))[0] == 404
