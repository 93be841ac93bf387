"""Operators make users, keys and policies with `rustfs-admin`, or have the configuration make them; S3 clients use them."""

import datetime
import functools
import json
import subprocess
import time

import pytest

from support.admin import ask, rustfs_admin
from support.clients import error_of, make_client
from support.cluster import wait_until
from support.light import LightClient
from support.server import BINARY, Server, wait_for, write_configuration
from test_iam import api, session_client

SECRET = "a-secret-of-these-tests"


def document(*resources, action="s3:*", effect="Allow"):
    return json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": effect, "Action": action, "Resource": list(resources)}]})


def administrator(server):
    """`rustfs-admin` for a server: its output, and where another code than 0 is expected its errors, too."""

    def run(*arguments, code=0):
        run = rustfs_admin(*arguments, "--endpoint", server.admin_url)
        assert run.code == code, run
        return run.out if code == 0 else run.out + run.err

    return run


@pytest.fixture
def admin(server):
    return administrator(server)


def new_key(admin, *arguments):
    key = json.loads(admin("key", "create", *arguments, "--output", "json"))["AccessKey"]
    return key["AccessKeyId"], key["SecretAccessKey"]


def denied(call):
    return error_of(call)[:2] == (403, "AccessDenied")


def test_a_user_with_a_key_does_what_its_policies_allow(admin, server, s3, bucket, tmp_path):
    s3.put_object(Bucket=bucket, Key="k", Body=b"body")
    assert "User carol was created." in admin("user", "create", "carol")
    lines = admin("key", "create", "--user", "carol").splitlines()
    assert [line.split(": ")[0] for line in lines] == ["Access key", "Secret key"]
    carol = make_client(server, tuple(line.split(": ")[1] for line in lines))
    assert denied(lambda: carol.get_object(Bucket=bucket, Key="k"))

    file = tmp_path / "policy.json"
    file.write_text(document(f"arn:aws:s3:::{bucket}/*", action="s3:GetObject"))
    admin("policy", "create", "one-bucket", file)
    admin("policy", "attach", "one-bucket", "--user", "carol")
    assert carol.get_object(Bucket=bucket, Key="k")["Body"].read() == b"body"
    assert denied(lambda: carol.put_object(Bucket=bucket, Key="k", Body=b""))
    assert admin("policy", "show", "one-bucket").strip() == file.read_text()

    # All who have the policy do what its newest version allows, also when five versions are there.
    for actions in (["s3:GetObject"], ["s3:PutObject"]) * 3:
        file.write_text(document(f"arn:aws:s3:::{bucket}/*", action=actions))
        admin("policy", "update", "one-bucket", file)
    carol.put_object(Bucket=bucket, Key="k", Body=b"new")
    assert denied(lambda: carol.get_object(Bucket=bucket, Key="k"))

    table = admin("user", "list").splitlines()
    assert table[0].split() == ["NAME", "STATUS", "POLICIES", "GROUPS", "CREATED"]
    assert next(line for line in table if line.startswith("carol")).split()[1:4] == ["enabled", "one-bucket", "–"]

    assert "not attached to user carol" in admin("policy", "detach", "readonly", "--user", "carol", code=1)
    # What is in use is not deleted by the way.
    assert "DeleteConflict" in admin("policy", "delete", "one-bucket", code=1)
    assert "--force" in admin("user", "delete", "carol", code=1)
    admin("policy", "delete", "one-bucket", "--force")
    admin("user", "delete", "carol", "--force")
    assert error_of(lambda: carol.list_buckets())[1] == "InvalidAccessKeyId"
    assert "NoSuchEntity" in admin("user", "info", "carol", code=1)


def test_groups_and_disabled_users(admin, server, s3, bucket):
    admin("user", "create", "dave")
    admin("group", "create", "writers", "--policy", "readwrite")
    keys = new_key(admin, "--user", "dave")
    dave = make_client(server, keys)
    assert denied(lambda: dave.put_object(Bucket=bucket, Key="k", Body=b""))
    admin("group", "add-user", "writers", "dave")
    dave.put_object(Bucket=bucket, Key="k", Body=b"")
    session = session_client(server, api(server, "sts", keys).get_session_token()["Credentials"])
    session.put_object(Bucket=bucket, Key="k", Body=b"")
    assert "Users:     dave" in admin("group", "info", "writers")
    admin("user", "disable", "dave")
    assert denied(lambda: dave.put_object(Bucket=bucket, Key="k", Body=b""))
    assert "disabled" in admin("user", "info", "dave")
    assert json.loads(admin("policy", "show", "rustfs-admin.disabled", "--user", "dave"))["Statement"][0]["Effect"] == "Deny"
    for _ in range(2):
        admin("user", "enable", "dave")
    dave.put_object(Bucket=bucket, Key="k", Body=b"")
    assert denied(lambda: session.put_object(Bucket=bucket, Key="k", Body=b""))
    admin("group", "delete", "writers", code=1)
    admin("group", "delete", "writers", "--force")
    assert denied(lambda: dave.put_object(Bucket=bucket, Key="k", Body=b""))
    admin("user", "delete", "dave", "--force")


def test_keys(admin, server, tmp_path):
    admin("user", "create", "erin", "--policy", "readwrite")
    secret = tmp_path / "secret"
    secret.write_text(SECRET + "\n")
    out = admin("key", "create", "--user", "erin", "--access-key", "erins-key", "--secret-key-file", secret, "--expires", "90d", "--description", "moved")
    assert out == "Access key: erins-key\n"
    erin = make_client(server, ("erins-key", SECRET))
    erin.list_buckets()
    row = admin("key", "list", "--user", "erin").splitlines()[1]
    assert row.startswith("erins-key   enabled") and row.endswith("moved")
    admin("key", "disable", "erins-key")
    assert error_of(lambda: erin.list_buckets())[1] == "InvalidAccessKeyId"
    admin("key", "enable", "erins-key")
    erin.list_buckets()
    admin("key", "delete", "erins-key")
    assert error_of(lambda: erin.list_buckets())[1] == "InvalidAccessKeyId"
    soon = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(seconds=2)
    admin("key", "create", "--user", "erin", "--expires", soon.strftime("%Y-%m-%dT%H:%M:%SZ"))
    wait_for(lambda: "(expired)" in admin("user", "info", "erin"), what="the end of the key")
    assert "with a unit" in admin("key", "create", "--user", "erin", "--expires", "1w", code=64)
    # Who names nobody does not get a key that may do everything.
    assert "--user or --root" in admin("key", "create", code=64)
    root = new_key(admin, "--root")
    assert make_client(server, root).list_buckets()["Owner"]["ID"] == make_client(server).list_buckets()["Owner"]["ID"]
    admin("key", "delete", root[0])
    admin("user", "delete", "erin", "--force")


def test_a_mistyped_name_leaves_nothing_half_done(admin):
    assert "policy list" in admin("user", "create", "frank", "--policy", "readwriet", code=1)
    assert "NoSuchEntity" in admin("user", "create", "frank", "--group", "nobody", code=1)
    assert "NoSuchEntity" in admin("user", "info", "frank", code=1)
    assert "cannot be opened" in admin("policy", "create", "p", "/no/such/file", code=66)


def test_why_something_is_denied(admin):
    admin("user", "create", "grace", "--policy", "readonly")
    asked = ("iam", "simulate", "--user", "grace", "--resource", "photos/cat.jpg")
    assert " allowed " in admin(*asked, "--action", "GetObject")
    answer = json.loads(admin(*asked, "--action", "s3:GetObject", "--action", "PutObject", "--output", "json", code=1))
    assert [result["EvalDecision"] for result in answer["EvaluationResults"]] == ["allowed", "implicitDeny"]
    # The name of an operation that is no action.
    assert "s3:PutObject  *" in admin(*asked[:4], "--action", "UploadPart", code=1)
    admin("user", "delete", "grace", "--force")


def test_a_simulation_decides_as_the_request_does(admin, server, s3, bucket, tmp_path):
    admin("user", "create", "ivan", "--policy", "readwrite")
    ivan = make_client(server, new_key(admin, "--user", "ivan"))

    def check(bucket, key, reason, *options, is_allowed=False):
        read = functools.partial(ivan.get_object, Bucket=bucket, Key=key)
        assert read() if is_allowed else denied(read)
        asked = ("iam", "simulate", "--user", "ivan", "--action", "GetObject", "--resource", f"{bucket}/{key}")
        assert reason in admin(*asked, *options, code=0 if is_allowed else 1)
        return asked

    def policy(effect, *conditions):
        statement = {"Effect": effect, "Principal": "*", "Action": "s3:GetObject"}
        statements = [{**statement, "Resource": f"arn:aws:s3:::{resource}", **more} for resource, more in conditions]
        return json.dumps({"Version": "2012-10-17", "Statement": statements})

    for key in ("open", "tagged", "secure", "remote"):
        s3.put_object(Bucket=bucket, Key=key, Tagging=f"kind={key}")
    s3.put_bucket_policy(Bucket=bucket, Policy=policy(
        "Deny", (f"{bucket}/*", {"Condition": {"StringEquals": {"s3:ExistingObjectTag/kind": "tagged"}}}),
        (f"{bucket}/secure", {"Condition": {"Bool": {"aws:SecureTransport": "false"}}}),
        (f"{bucket}/remote", {"Condition": {"IpAddress": {"aws:SourceIp": "127.0.0.1"}}})))
    check(bucket, "open", "allows", is_allowed=True)
    check(bucket, "tagged", "statement 1 of the bucket policy")
    check(bucket, "remote", "statement 3 of the bucket policy", "--context", "aws:SourceIp=127.0.0.1")
    asked = check(bucket, "secure", "statement 2 of the bucket policy")
    (tmp_path / "policy").write_text(policy("Deny", (f"{bucket}/other", {})))
    admin(*asked, "--bucket-policy", tmp_path / "policy")

    alice, theirs = make_client(server, "alice"), f"{bucket}-theirs"
    alice.create_bucket(Bucket=theirs, ObjectOwnership="ObjectWriter")
    alice.put_object(Bucket=theirs, Key="private")
    alice.put_object(Bucket=theirs, Key="public", ACL="public-read")
    check(theirs, "private", "no resource-based policy")
    check(theirs, "public", "allows", is_allowed=True)
    alice.put_bucket_policy(Bucket=theirs, Policy=policy("Allow", (f"{theirs}/*", {})))
    alice.put_public_access_block(Bucket=theirs, PublicAccessBlockConfiguration={"RestrictPublicBuckets": True})
    check(theirs, "public", "public access block")
    admin("user", "delete", "ivan", "--force")


def test_roles(admin, server, tmp_path):
    admin("user", "create", "heidi")
    arn = json.loads(admin("user", "info", "heidi", "--output", "json"))["User"]["Arn"]
    trust = tmp_path / "trust.json"
    trust.write_text(json.dumps({
        "Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Principal": {"AWS": arn}, "Action": "sts:AssumeRole"}]}))
    assert ":role/reader" in admin("role", "create", "reader", trust, "--policy", "AmazonS3ReadOnlyAccess")
    row = next(line for line in admin("role", "list").splitlines() if line.startswith("reader"))
    assert "AmazonS3ReadOnlyAccess" in row and row.endswith(arn)
    assert arn in admin("role", "info", "reader")
    admin("role", "update", "reader", trust)

    sts = api(server, "sts", new_key(admin, "--user", "heidi"))
    role = json.loads(admin("role", "info", "reader", "--output", "json"))["Role"]["Arn"]

    def begin():
        return session_client(server, sts.assume_role(RoleArn=role, RoleSessionName="session")["Credentials"])

    session = begin()
    session.list_buckets()
    admin("role", "end-sessions", "reader")
    assert denied(lambda: session.list_buckets())
    # A session of the same second has ended, too.
    time.sleep(1)
    begin().list_buckets()
    admin("role", "delete", "reader", "--force")
    admin("user", "delete", "heidi", "--force")


def test_users_begin_anew_when_the_master_key_is_lost(own_server):
    own_server.start()
    admin = administrator(own_server)
    admin("user", "create", "judy", "--policy", "readwrite")
    lost = new_key(admin, "--user", "judy")
    assert own_server.stop() == 0
    (own_server.data / "master.key").unlink()
    own_server.start()
    wait_for(lambda: "Requests from users are rejected" in own_server.log_tail(), what="the log says it")
    assert error_of(lambda: make_client(own_server, lost).list_buckets())[0] == 503
    assert "--yes" in admin("key", "reset-master", code=64)
    admin("key", "reset-master", "--yes")
    assert error_of(lambda: make_client(own_server, lost).list_buckets())[1] == "InvalidAccessKeyId"
    make_client(own_server, new_key(admin, "--user", "judy")).list_buckets()


def test_other_accounts_have_users_of_their_own(admin):
    assert "key create --user ivan --account 'bob'" in admin("user", "create", "ivan", "--account", "bob")
    assert "ivan" in admin("user", "list", "--account", "bob") and "ivan" not in admin("user", "list")
    assert "NoSuchAccount" in admin("user", "list", "--account", "nobody", code=1)
    admin("user", "delete", "ivan", "--account", "bob")


# Bootstrap.


def write_bootstrap(path, bucket="photos", more=""):
    path.touch(0o600)
    path.write_text(f"""
policies:
  - name: one-bucket
    document:
      Version: "2012-10-17"
      Statement: [{{Effect: Allow, Action: "s3:*", Resource: ["arn:aws:s3:::{bucket}", "arn:aws:s3:::{bucket}/*"]}}]
groups:
  - {{name: programs, policies: [one-bucket]}}
users:
  - {{name: app, groups: [programs], access_key: app-key, secret_key: {SECRET}}}
{more}buckets:
  - name: {bucket}
    versioning: true
    policy: {{"Version": "2012-10-17", "Statement": [
      {{"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::{bucket}/public/*"}}]}}
""")
    return path


def test_a_server_begins_with_what_its_configuration_names(workspace, tmp_path):
    file = write_bootstrap(tmp_path / "bootstrap.yaml", more="  - {name: lost, policies: [unknown], access_key: lost-key, secret_key: 12345678}\n")
    server = Server(workspace / "bootstrap", write_configuration(tmp_path / "server.yaml"), environment={"RUSTFS_BOOTSTRAP_FILE": str(file)})
    admin = administrator(server)
    try:
        server.start()
        app = make_client(server, ("app-key", SECRET))
        # The bucket is the last of it.
        root = make_client(server)
        wait_for(lambda: "bucket=photos" in server.log_tail(), what="the bucket")
        app.put_object(Bucket="photos", Key="public/k", Body=b"body")
        assert root.get_bucket_versioning(Bucket="photos")["Status"] == "Enabled"
        assert root.get_bucket_policy_status(Bucket="photos")["PolicyStatus"]["IsPublic"]
        assert "cannot apply an item" in server.log_tail() and "user=lost" in server.log_tail()
        assert SECRET not in server.log_tail(1000)

        # What people change stays, also when another setting is edited. What the service has refused is tried again.
        root.delete_bucket_policy(Bucket="photos")
        admin("group", "remove-user", "programs", "app")
        file.write_text(file.read_text().replace("unknown", "readonly").replace(SECRET, "another-secret"))
        assert server.stop() == 0
        server.lines.clear()
        server.start()
        wait_for(lambda: "user=lost" in server.log_tail(), what="the other user")
        assert error_of(make_client(server, ("app-key", SECRET)).list_buckets)[1] == "SignatureDoesNotMatch"
        app = make_client(server, ("app-key", "another-secret"))
        assert error_of(lambda: app.get_object(Bucket="photos", Key="public/k"))[1] == "AccessDenied"
        assert error_of(lambda: make_client(server).get_bucket_policy(Bucket="photos"))[1] == "NoSuchBucketPolicy"
        assert "readonly" in admin("user", "info", "lost") and "lost-key" in admin("user", "info", "lost")
        assert not [line for _, line in server.lines if "bucket=" in line and "was slow" not in line]
    finally:
        server.kill()


def test_a_declared_bucket_that_somebody_else_created_is_left_alone(own_server, tmp_path):
    file = write_bootstrap(tmp_path / "bootstrap.yaml")
    public = file.read_text()
    file.write_text(public.replace('"Principal": "*"', '"Principal": {"AWS": "arn:aws:iam::111122223333:user/nobody"}'))
    own_server.environment = {"RUSTFS_BOOTSTRAP_FILE": str(file)}
    server = own_server.start()
    wait_for(lambda: "cannot apply an item" in server.log_tail(), what="the refusal")
    make_client(server).create_bucket(Bucket="photos")
    assert server.stop() == 0
    file.write_text(public + "  - name: last\n")
    server.start()
    wait_for(lambda: "bucket=last" in server.log_tail(), what="the last bucket")
    root = make_client(server)
    assert error_of(lambda: root.get_bucket_policy(Bucket="photos"))[1] == "NoSuchBucketPolicy"
    assert "Status" not in root.get_bucket_versioning(Bucket="photos")


def test_a_wrong_bucket_name_is_found_before_the_start():
    run = subprocess.run([BINARY, "--check-config"], env={"RUSTFS_BOOTSTRAP_BUCKETS": "logs,a:public"}, capture_output=True, text=True)
    assert run.returncode == 78 and "RUSTFS_BOOTSTRAP_BUCKETS: bootstrap.bucket_names[1]: is 'a:public'" in run.stderr, run


def test_a_wrong_policy_is_found_before_the_start(tmp_path):
    configuration = tmp_path / "server.yaml"
    long = document(*[f"arn:aws:s3:::{number:0100}" for number in range(100)])
    for policy, fault in (
        ("{Version: 2012-10-17, Statement: [{Effect: Perhaps}]}", "is not a valid policy"),
        (f"'{long}'", f"is {len(long)} bytes long; the limit for a policy is 10240"),
    ):
        configuration.write_text(f"bootstrap:\n  policies:\n    - name: p\n      document: {policy}\n")
        run = subprocess.run([BINARY, "--config", configuration, "--check-config"], capture_output=True, text=True)
        assert run.returncode == 78 and f"{configuration}:4: bootstrap.policies[0].document: {fault}" in run.stderr, run


def test_nodes_that_start_together_come_to_the_same(own_cluster, tmp_path):
    cluster = own_cluster()
    file = write_bootstrap(tmp_path / "bootstrap.yaml")
    for node in cluster.nodes:
        node.environment["RUSTFS_BOOTSTRAP_FILE"] = str(file)
        node.environment["RUSTFS_BOOTSTRAP_BUCKETS"] = "photos, logs ,cache"
    cluster.start()

    def is_whole(node):
        client = LightClient(node.s3_port, access_key="app-key", secret_key=SECRET)
        return client.request("PUT", "/photos/public/k", body=b"body").status == 200

    for node in cluster.nodes:
        wait_until(lambda: is_whole(node), 30, lambda: node.log()[-2000:])
    wait_until(lambda: any("bucket=cache" in node.log() for node in cluster.nodes), 30, "the last of it")
    root = make_client(cluster.nodes[0])
    assert [each["Name"] for each in root.list_buckets()["Buckets"]] == ["cache", "logs", "photos"]
    assert root.get_bucket_policy_status(Bucket="photos")["PolicyStatus"]["IsPublic"]
    assert all("level=error" not in node.log() for node in cluster.nodes)
    cluster.wait_until_equal()

    # As programs ask, whose answers are compared with the document.
    status, answer = ask(cluster.nodes[0], "POST", "/iam", {"action": "ListGroups"})
    assert status == 200 and [group["GroupName"] for group in answer["Groups"]] == ["programs"]
    assert ask(cluster.nodes[0], "POST", "/iam", {"action": "NoSuchThing"})[1]["code"] == "InvalidAction"


def test_an_action_that_does_not_exist_is_stored_with_a_warning(server, admin, tmp_path):
    file = tmp_path / "typo.json"
    for command, action, meant in ("create", "s3:HeadBucket", "s3:ListBucket"), ("update", "s3:GetObjcet", "s3:GetObject"):
        file.write_text(document("*", action=[action, "s3:PutObject"]))
        warning = f"Warning: Statement 1: {action} matches no action of this service. Did you mean {meant}?\n"
        for arguments in (command, "typo", file), ("show", "typo"):
            run = rustfs_admin("policy", *arguments, "--endpoint", server.admin_url)
            assert (run.code, run.err) == (0, warning), run
    file.write_text(document("*"))
    assert rustfs_admin("policy", "update", "typo", file, "--endpoint", server.admin_url).err == ""
    admin("policy", "delete", "typo")
