"""What `rustfs-admin migrate` does with policies. conformance/check_minio_policies.py compares their meaning with a real MinIO."""

import contextlib
import json
import pathlib
import shutil
import subprocess
import types

import pytest
from support import migration
from support.admin import ADMIN_BINARY, rustfs_admin
from support.clients import error_of, make_client, make_user, raw
from support.migration import VARIABLES, arguments, fill, migrate, policy
from support.source import MINIO
from support.store_proxy import StoreProxy

EXPORT = pathlib.Path(__file__).parent / "minio-iam"
ANN = {"access_key": "ann", "secret_key": "ann-secret-1"}
running_source, source = migration.running_source, migration.source
BLOCK = "<PublicAccessBlockConfiguration><BlockPublicPolicy>true</BlockPublicPolicy></PublicAccessBlockConfiguration>"
like_aws = pytest.mark.skipif(bool(MINIO), reason="the source must read policies as AWS does")


@pytest.fixture
def server(own_server):
    return own_server.start()


def export(tmp_path, **changes):
    """The export without its service accounts, and with more entries in the files of these names."""
    folder = shutil.copytree(EXPORT, tmp_path / "export")
    (folder / "svcaccts.json").write_text("{}")
    for name, entries in changes.items():
        (folder / f"{name}.json").write_text(json.dumps(json.loads((folder / f"{name}.json").read_text()) | entries))
    return folder


def serve(source, **settings):
    """Lets the source answer with these settings of a bucket, which moto would otherwise enforce."""
    def fault(method, target, status, body):
        name = target.partition("?")[2].rstrip("=")
        return (200, settings[name].encode()) if name in settings else None
    source.fault = fault


def denial(bucket, action="s3:*", **more):
    resources = [f"arn:aws:s3:::{bucket}", f"arn:aws:s3:::{bucket}/*"]
    statement = {"Effect": "Deny", "Principal": "*", "Action": action, "Resource": resources, **more}
    return json.dumps({"Version": "2012-10-17", "Statement": [statement]})


@like_aws
def test_a_policy_that_denies_the_copy_comes_after_the_objects_and_settings(source, server):
    fill(source, "tls-only", [("cat", b"meow")])
    text = denial("tls-only", Condition={"Bool": {"aws:SecureTransport": "false"}})
    serve(source, policy=text, publicAccessBlock=BLOCK)
    assert migrate(source, server, "tls-only")["copied"] == 1
    s3 = make_client(server)
    assert json.loads(s3.get_bucket_policy(Bucket="tls-only")["Policy"]) == json.loads(text)
    s3.delete_bucket_policy(Bucket="tls-only")
    assert raw(server, "GET", "/tls-only/cat").body == b"meow"
    assert s3.get_public_access_block(Bucket="tls-only")["PublicAccessBlockConfiguration"]["BlockPublicPolicy"]


@like_aws
def test_a_public_policy_arrives_beside_the_block_that_forbids_new_ones(source, server):
    fill(source, "blocked", [("cat", b"meow")])
    serve(source, policy=policy("blocked/*", Principal="*"), publicAccessBlock=BLOCK)
    migrate(source, server, "blocked")
    assert raw(server, "GET", "/blocked/cat", sign=False).status == 200
    assert make_client(server).get_public_access_block(Bucket="blocked")["PublicAccessBlockConfiguration"]["BlockPublicPolicy"]


@pytest.mark.long
@like_aws
def test_the_next_run_restores_a_block_that_was_left_lifted_but_not_one_that_the_owner_has_lifted(source, server):
    fill(source, "lifted", [])
    serve(source, policy=policy("lifted/*", Principal="*"), publicAccessBlock=BLOCK)
    s3 = make_client(server)
    with contextlib.closing(StoreProxy(server.address)) as proxy, proxy.fault("denied", "PUT", "publicAccessBlock", after=2):
        migrate(source, types.SimpleNamespace(s3_url=proxy.url), "lifted", code=1)
    for is_blocked in (True, False):
        migrate(source, server, "lifted")
        assert s3.get_public_access_block(Bucket="lifted")["PublicAccessBlockConfiguration"]["BlockPublicPolicy"] == is_blocked
        s3.put_public_access_block(Bucket="lifted", PublicAccessBlockConfiguration={"BlockPublicPolicy": False})


@pytest.mark.long
@like_aws
def test_users_are_locked_out_until_a_policy_that_denies_is_installed(source, server):
    fill(source, "guarded", [("cat", b"meow"), ("dog", b"the held one")])
    user = dict(zip(("access_key", "secret_key"), make_user(server, "reader", {"Action": "s3:*"})))
    reached, release = source.hold(b"the held one")
    holding = source.fault
    serve(source, policy=denial("guarded", "s3:DeleteObject"))
    serving = source.fault
    source.fault = lambda *answer: holding(*answer) or serving(*answer)
    with subprocess.Popen([ADMIN_BINARY, *arguments(source, server, "guarded")], env=VARIABLES, stdout=subprocess.DEVNULL) as run:
        try:
            assert reached.wait(120)
        finally:
            run.kill()
            release.set()
    assert raw(server, "GET", "/guarded", **user).status == 403

    serve(source, policy=denial("guarded", Condition={"StringEquals": {"aws:NoSuchKey": "a"}}))
    assert "stays locked" in migrate(source, server, "guarded", code=1)["failures"][0]["why"]
    assert [raw(server, "GET", "/guarded/dog", **keys).status for keys in (user, {})] == [403, 200]

    source.fault = serving
    migrate(source, server, "guarded")
    assert [raw(server, method, "/guarded/dog", **user).status for method in ("GET", "DELETE")] == [200, 403]


@like_aws
def test_a_key_of_a_user_is_not_locked_out_by_its_own_run(source, server):
    fill(source, "by-a-user", [("cat", b"meow")])
    serve(source, policy=denial("by-a-user", "s3:DeleteObject"))
    keys = dict(zip(("RUSTFS_ACCESS_KEY", "RUSTFS_SECRET_KEY"), make_user(server, "mover", {"Action": "s3:*"})))
    run = rustfs_admin(*arguments(source, server, "by-a-user"), environment=VARIABLES | keys)
    assert (run.code, run.document["copied"]) == (0, 1), run


@pytest.mark.long_but_first
@pytest.mark.parametrize("bucket, options, status", [
    pytest.param("as-it-is", [], 403, marks=like_aws), ("by-option", ["--from-policies", "minio"], 200), ("by-owner", [], 200),
])
def test_the_bucket_policy_of_minio_denies_nothing_to_users(source, server, bucket, options, status):
    fill(source, bucket, [("cat", b"meow")])
    serve(source, policy=denial(bucket, "s3:GetObject"))
    if bucket == "by-owner":
        owner = b"<Owner><ID>02d6176db174dc93cb1b899f7c6078f08654445fe8cf1b6ce98d8855f66bdbf4</ID></Owner>"
        serving, listing = source.fault, (200, b"<ListAllMyBucketsResult>%s</ListAllMyBucketsResult>" % owner)
        source.fault = lambda method, target, *answer: listing if target == "/" else serving(method, target, *answer)
    migrate(source, server, bucket, *options)
    assert raw(server, "GET", f"/{bucket}/cat").status == status


def test_lost_rights_are_reported_with_an_exit_code_of_their_own(source, server, tmp_path):
    fill(source, "lost", [])
    report = migrate(source, server, "lost", "--minio-iam", export(tmp_path), code=3)
    assert [(each["what"], "admin:ServerInfo" in each["why"]) for each in report["lost_rights"]] == [("policy diagnostics", True)]


@pytest.mark.long
def test_users_manage_their_own_keys_unless_minio_denies_it(source, server, tmp_path):
    fill(source, "own-keys", [])
    statements = {
        "plain": {"Effect": "Deny", "Action": ["s3:*"], "Resource": ["arn:aws:s3:::*"]},
        "editor": {"Effect": "Allow", "Action": ["admin:UpdateServiceAccount"]},
        "barred": {"Effect": "Deny", "Action": ["admin:CreateServiceAccount"]},
        "no-admin": {"Effect": "Deny", "Action": ["admin:*"]},
        "no-sts": {"Effect": "Deny", "Action": ["sts:AssumeRole"]},
        "only-get": {"Effect": "Deny", "NotAction": ["s3:GetObject"], "Resource": ["arn:aws:s3:::*"]},
        "elsewhere": {"Effect": "Deny", "NotAction": ["s3:GetObject"], "Resource": ["arn:aws:s3:::other/*"]},
        "sometimes": {
            "Effect": "Deny", "Action": ["admin:CreateServiceAccount"], "Condition": {"NumericGreaterThan": {"svc:DurationSeconds": ["60"]}}},
    }
    folder = export(
        tmp_path, policies={name: {"Version": "2012-10-17", "Statement": [each]} for name, each in statements.items()},
        users={name: {"secretKey": f"{name}-secret", "status": "enabled"} for name in [*statements, "member"]},
        user_mappings={name: {"policy": name} for name in statements},
        groups={"locked": {"status": "enabled", "members": ["member"]}}, group_mappings={"locked": {"policy": "barred"}},
        svcaccts={"narrow": {
            "parent": "plain", "secretKey": "narrow-secret", "status": "on", "sessionPolicy": json.loads(policy("own-keys/*"))}})
    for _ in range(2):
        report = migrate(source, server, "own-keys", "--minio-iam", folder, code=3)
    assert [each["what"] for each in report["lost_rights"] if each["what"].startswith("user")] == ["user sometimes"]

    def rights(name):
        iam, sts = (make_client(server, (name, f"{name}-secret"), service) for service in ("iam", "sts"))
        assert error_of(lambda: iam.create_access_key(UserName="ann"))[1] == "AccessDenied"
        assert error_of(lambda: iam.put_user_policy(UserName=name, PolicyName="more", PolicyDocument=policy("*")))[1] == "AccessDenied"
        spare = make_client(server, service="iam").create_access_key(UserName=name)["AccessKey"]["AccessKeyId"]
        calls = {
            "list": iam.list_access_keys, "create": iam.create_access_key,
            "update": lambda: iam.update_access_key(AccessKeyId=spare, Status="Inactive"),
            "delete": lambda: iam.delete_access_key(AccessKeyId=spare),
            "session": lambda: sts.assume_role(RoleArn="arn:xxx:xxx:xxx:xxxx", RoleSessionName="any"),
        }
        allowed = []
        for right, call in calls.items():
            try:
                call()
                allowed.append(right)
            except iam.exceptions.ClientError as error:
                assert error.response["Error"]["Code"] == "AccessDenied"
        return " ".join(allowed)

    expected = {
        "plain": "list create delete session", "elsewhere": "list create delete session", "editor": "list create update delete session",
        "barred": "list session", "member": "list session", "sometimes": "list session", "no-admin": "session", "narrow": "session",
        "no-sts": "list create delete", "only-get": "",
    }
    assert {name: rights(name) for name in expected} == expected

    own = make_client(server, ("editor", "editor-secret"), "iam", parameter_validation=False)
    key = own.create_access_key()["AccessKey"]
    other = make_client(server, (key["AccessKeyId"], key["SecretAccessKey"]), "iam", parameter_validation=False)
    assert error_of(lambda: other.delete_access_key(AccessKeyId="editor"))[1] == "AccessDenied"
    assert error_of(lambda: other.update_access_key(AccessKeyId="editor", Status="Inactive"))[1] == "AccessDenied"
    own.delete_access_key(AccessKeyId="editor")
    assert "it was missing from user editor" in json.dumps(migrate(source, server, "own-keys", "--minio-iam", folder, code=1))


@like_aws
def test_a_bucket_whose_policy_cannot_be_read_is_locked(source, server):
    fill(source, "unread", [("cat", b"meow")])
    user = dict(zip(("access_key", "secret_key"), make_user(server, "reader", {"Action": "s3:*"})))
    source.fault = lambda method, target, *_: (403, b"<Error><Code>AccessDenied</Code></Error>") if "?policy" in target else None
    assert migrate(source, server, "unread", code=1)["copied"] == 1
    assert raw(server, "GET", "/unread/cat", **user).status == 403
    source.fault = None
    migrate(source, server, "unread")
    assert raw(server, "GET", "/unread/cat", **user).status == 200


def test_a_bucket_that_is_no_longer_public_at_the_source_is_a_failure(source, server):
    fill(source, "closed", [("cat", b"meow")])
    serve(source, policy=policy("closed/*", Principal="*"))
    migrate(source, server, "closed", "--from-policies", "minio")
    source.fault = None
    assert "public here" in migrate(source, server, "closed", code=1)["failures"][0]["why"]
    serve(source, policy=policy("closed/dog", Principal="*"))
    migrate(source, server, "closed", "--from-policies", "minio", "--overwrite")
    assert raw(server, "GET", "/closed/cat", sign=False).status == 403
    source.fault = None
    migrate(source, server, "closed", "--overwrite")
    assert raw(server, "GET", "/closed?policy").status == 404
    # A policy that was set here is never replaced.
    make_client(server).put_bucket_policy(Bucket="closed", Policy=policy("closed/*", Principal="*"))
    assert "public here" in migrate(source, server, "closed", "--overwrite", code=1)["failures"][0]["why"]


def test_mc_gets_the_statements_as_minio_had_them_and_its_edits_give_users_nothing(source, server):
    mc = {"User-Agent": "MinIO (linux; amd64) minio-go/v7.0.90 mcli/RELEASE.2025-08-13T08-35-41Z"}
    fill(source, "edited", [("cat", b"meow"), ("secret", b"")])
    actions = ["s3:AbortMultipartUpload", "s3:DeleteObject", "s3:GetObject", "s3:ListMultipartUploadParts", "s3:PutObject"]
    statements = [
        {"Effect": "Allow", "Principal": "*", "Action": actions, "Resource": ["arn:aws:s3:::edited/*"]},
        {"Effect": "Deny", "Principal": "*", "Action": ["s3:GetObject"], "Resource": ["arn:aws:s3:::edited/secret"]}]
    serve(source, policy=json.dumps({"Version": "2012-10-17", "Statement": statements}))
    migrate(source, server, "edited", "--from-policies", "minio")
    assert b"GetObjectVersion" in raw(server, "GET", "/edited?policy").body
    shown = raw(server, "GET", "/edited?policy", mc).body
    assert [each for each in json.loads(shown)["Statement"] if each["Effect"] == "Allow"] == statements[:1]
    assert raw(server, "PUT", "/edited?policy", mc, shown).status == 204
    callers = [{"sign": False}, {"user": "alice"}]
    assert [raw(server, "GET", f"/edited/{key}", **who).status for who in callers for key in ("cat", "secret")] == [200, 403, 403, 403]


def test_a_user_with_an_address_for_a_name_and_a_large_policy_arrives_whole(source, server, tmp_path):
    fill(source, "team-399", [("cat", b"meow")])
    name, teams = "ann+x@example.com", [f"arn:aws:s3:::team-{number}/*" for number in range(400)]
    statements = [{"Effect": "Allow", "Action": ["s3:*"], "Resource": ["arn:aws:s3:::*"]},
                  {"Effect": "Deny", "Action": ["s3:PutObject"], "Resource": teams}]
    folder = export(
        tmp_path, users={name: {"secretKey": "long-secret-1", "status": "enabled"}}, user_mappings={name: {"policy": "teams"}},
        policies={"teams": {"Version": "2012-10-17", "Statement": statements}})
    assert "teams.part2" in str(migrate(source, server, "team-399", "--minio-iam", folder, code=3)["remarks"])
    make_client(server).create_bucket(Bucket="team-0")
    requests = [("GET", "/team-399/cat"), ("PUT", "/team-399/new"), ("PUT", "/team-0/new")]
    assert [raw(server, *each, access_key=name, secret_key="long-secret-1").status for each in requests] == [200, 403, 403]


def test_a_disabled_group_takes_all_rights_from_its_members(source, server, tmp_path):
    fill(source, "suspended", [])
    folder = export(tmp_path, groups={"off": {"status": "disabled", "members": ["ann"]}})
    migrate(source, server, "suspended", "--minio-iam", folder, code=3)
    assert raw(server, "PUT", "/suspended/a", **ANN).status == 403
    make_client(server, service="iam").delete_group_policy(GroupName="off", PolicyName="disabled")
    assert raw(server, "PUT", "/suspended/a", **ANN).status == 200


def test_policies_with_the_name_of_a_ready_made_one_are_told_apart_and_detached(source, server, tmp_path):
    fill(source, "names", [])
    migrate(source, server, "names", "--minio-iam", export(tmp_path), code=3)
    iam = make_client(server, service="iam")

    def admin(*words):
        run = rustfs_admin(*words, "--endpoint", server.admin_url)
        assert run.code == 0, run
        return run.out

    assert "Policies:  minio-writeonly\n" in admin("user", "info", "ann")
    admin("policy", "detach", "minio-writeonly", "--user", "ann")
    assert raw(server, "PUT", "/names/a", **ANN).status == 403

    # An earlier release kept the name.
    iam.create_policy(PolicyName="writeonly", PolicyDocument=policy("names/*"))
    iam.attach_user_policy(UserName="ann", PolicyArn="arn:aws:iam::aws:policy/writeonly")
    assert "Policies:  arn:aws:iam::aws:policy/writeonly\n" in admin("user", "info", "ann")
    admin("policy", "detach", "writeonly", "--user", "ann")
    assert iam.list_attached_user_policies(UserName="ann")["AttachedPolicies"] == []
