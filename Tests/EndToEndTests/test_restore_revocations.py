"""A restore into a running cluster gives back no right that was taken away since the snapshot."""

import contextlib
import http.client
import json
import signal
import threading
import time

import boto3
import botocore.exceptions
import pytest
import requests
from support.admin import rustfs_admin
from support.backups import create
from support.backups import restore as restore_offline
from support.clients import REGION, make_client, make_user, raw, signed_headers
from support.cluster import wait_until
from support.server import freeze

EVERYTHING = {"Action": "*"}


def policy(**statement):
    return json.dumps({"Version": "2012-10-17", "Statement": {"Effect": "Allow", **statement}})


def admin(node, *arguments):
    run = rustfs_admin(*arguments, node=node)
    assert run.code == 0, run
    return run


def restore(node, path):
    done = admin(node, "metadata", "snapshot", "restore", "--path", path, "--yes", "--output", "json").document
    return {(item["kind"], item["name"]): item["outcome"] for item in done.get("revoked", [])}


def reads(node, keys):
    names = ("aws_access_key_id", "aws_secret_access_key", "aws_session_token")
    client = boto3.client("s3", endpoint_url=node.s3_url, region_name=REGION, **dict(zip(names, keys, strict=False)))
    try:
        return client.get_object(Bucket="files", Key="ledger")["Body"].read() == b"ledger"
    except botocore.exceptions.ClientError as error:
        assert error.response["ResponseMetadata"]["HTTPStatusCode"] in (400, 403), error
        return False


def serving(own_cluster, **options):
    node = own_cluster(1, **options).start().nodes[0]
    node.address = "127.0.0.1", node.s3_port
    s3 = make_client(node)
    s3.create_bucket(Bucket="files")
    s3.put_object(Bucket="files", Key="ledger", Body=b"ledger")
    return node, s3, make_client(node, service="iam")


def test_what_was_revoked_stays_revoked_and_is_listed(own_cluster, tmp_path):
    node, s3, iam = serving(own_cluster)
    sts = make_client(node, make_user(node, "assuming", EVERYTHING), "sts")
    account = sts.get_caller_identity()["Account"]
    reading, listing = (policy(Action=action, Resource="*") for action in ("s3:GetObject", "s3:ListBucket"))
    keys = {name: make_user(node, name, EVERYTHING) for name in ("same", "stolen", "paused", "banned", "gone", "rotated", "narrowed")}
    keys |= {name: make_user(node, name, {"Action": "s3:ListBucket"}) for name in ("member", "attached", "edited", "denied", "widened")}
    root_key = iam.create_access_key()["AccessKey"]
    keys["root"] = root_key["AccessKeyId"], root_key["SecretAccessKey"]
    arns = {name: iam.create_policy(PolicyName=name, PolicyDocument=reading)["Policy"]["Arn"] for name in ("attached", "edited", "denied")}
    for name, arn in arns.items():
        iam.attach_user_policy(UserName=name, PolicyArn=arn)
    iam.create_group(GroupName="readers")
    iam.put_group_policy(GroupName="readers", PolicyName="own", PolicyDocument=reading)
    iam.add_user_to_group(GroupName="readers", UserName="member")

    def assume(role):
        session = sts.assume_role(RoleArn=f"arn:aws:iam::{account}:role/{role}", RoleSessionName="test")["Credentials"]
        return session["AccessKeyId"], session["SecretAccessKey"], session["SessionToken"]

    for role in ("ended", "dropped"):
        iam.create_role(RoleName=role, AssumeRolePolicyDocument=policy(Action="sts:AssumeRole", Principal={"AWS": account}))
        iam.put_role_policy(RoleName=role, PolicyName="own", PolicyDocument=reading)
        keys[role] = assume(role)
    for bucket in ("closed", "halved", "public"):
        s3.create_bucket(Bucket=bucket)
        s3.put_object(Bucket=bucket, Key="page", Body=b"page")
        s3.put_bucket_policy(Bucket=bucket, Policy=policy(Action="s3:GetObject", Principal="*", Resource=f"arn:aws:s3:::{bucket}/*"))
    assert [name for name in keys if not reads(node, keys[name])] == ["widened"]
    path = tmp_path / "night.snap"
    create(node, path)

    s3.delete_object(Bucket="files", Key="ledger")
    for name in ("stolen", "root", "rotated"):
        iam.delete_access_key(AccessKeyId=keys[name][0])
    keys["new secret"] = keys["rotated"][0], "a-secret-that-nobody-has-seen"
    form = f"Action=CreateAccessKey&UserName=rotated&AccessKeyId={keys['rotated'][0]}&SecretAccessKey={keys['new secret'][1]}"
    assert raw(node, "POST", "/", {"Content-Type": "application/x-www-form-urlencoded"}, form.encode(), service="iam").status == 200
    admin(node, "key", "disable", keys["paused"][0])
    admin(node, "user", "disable", "banned")
    admin(node, "user", "delete", "gone", "--force")
    keys["namesake"] = make_user(node, "gone", EVERYTHING)
    iam.put_user_policy(UserName="narrowed", PolicyName="own", PolicyDocument=listing)
    iam.put_user_policy(UserName="widened", PolicyName="more", PolicyDocument=reading)
    iam.remove_user_from_group(GroupName="readers", UserName="member")
    iam.detach_user_policy(UserName="attached", PolicyArn=arns["attached"])
    iam.create_policy_version(PolicyArn=arns["edited"], PolicyDocument=listing, SetAsDefault=True)
    denial = iam.create_policy(PolicyName="denial", PolicyDocument=reading.replace("Allow", "Deny"))["Policy"]["Arn"]
    iam.create_group(GroupName="suspects")
    iam.attach_group_policy(GroupName="suspects", PolicyArn=denial)
    iam.add_user_to_group(GroupName="suspects", UserName="denied")
    admin(node, "role", "end-sessions", "ended")
    admin(node, "role", "delete", "dropped", "--force")
    s3.delete_bucket_policy(Bucket="closed")
    s3.put_bucket_policy(Bucket="halved", Policy=policy(Action="s3:GetObject", Principal="*", Resource="arn:aws:s3:::halved/other"))
    s3.delete_object(Bucket="public", Key="page")
    s3.delete_bucket(Bucket="public")

    assert restore(node, path) == {
        **{("key", keys[name][0]): "disabled" for name in ("stolen", "root", "paused", "gone")},
        **{("user", name): "kept" for name in ("narrowed", "member", "attached", "denied")},
        ("key", keys["rotated"][0]): "kept", ("user", "banned"): "disabled", ("user", "gone"): "disabled",
        ("policy", "edited"): "kept", ("role", "ended"): "kept", ("role", "dropped"): "disabled",
        ("bucket", "closed"): "kept", ("bucket", "halved"): "kept", ("bucket", "public"): "returned",
    }
    assert [name for name in keys if reads(node, keys[name])] == ["same", "new secret"]
    assert [requests.get(f"{node.s3_url}/{bucket}/page", timeout=30).status_code for bucket in ("closed", "halved", "public")] == [403, 403, 200]
    assert not {"revoked", "revoked_count"} & node.status()["restore"].keys()
    admin(node, "metadata", "verify", "--deep")

    # The deletions were a mistake.
    admin(node, "user", "enable", "gone")
    admin(node, "key", "enable", keys["gone"][0])
    admin(node, "role", "enable", "dropped")
    assert reads(node, keys["gone"]) and not reads(node, keys["dropped"])
    wait_until(lambda: reads(node, assume("dropped")), 30, "a new session works")


def test_another_cluster_has_revoked_nothing_until_it_has_the_users(own_cluster, tmp_path):
    origin, _, _ = serving(own_cluster)
    keys, path = make_user(origin, "app", EVERYTHING), tmp_path / "foreign.snap"
    create(origin, path)
    node, s3, iam = serving(own_cluster, security=origin.cluster.security)
    make_user(node, "local", EVERYTHING)
    while node.status()["applied_index"] <= origin.status()["applied_index"]:
        s3.put_object(Bucket="files", Key="filler", Body=b"")
    assert restore(node, path) == {}
    assert reads(node, keys)
    iam.delete_access_key(AccessKeyId=keys[0])
    assert f"disabled  key {keys[0]} of account" in admin(node, "metadata", "snapshot", "restore", "--path", path, "--yes").out
    assert not reads(node, keys)


def test_a_key_that_is_deleted_during_a_restore_stays_revoked(own_cluster, tmp_path):
    node, _, iam = serving(own_cluster)
    make_user(node, "app", EVERYTHING)
    keys = [iam.create_access_key(UserName="app")["AccessKey"]["AccessKeyId"] for _ in range(6)]
    path = tmp_path / "night.snap"
    create(node, path)
    restoring = threading.Thread(target=restore, args=(node, path))
    restoring.start()
    wait_until(lambda: node.status().get("restore", {"phase": "verifying"}).get("phase") != "verifying", 60, node.log)
    for key in keys:
        iam.delete_access_key(AccessKeyId=key)
    restoring.join()
    assert node.status()["restore"]["state"] == "done"
    active = [key["AccessKeyId"] for key in iam.list_access_keys(UserName="app")["AccessKeyMetadata"] if key["Status"] == "Active"]
    assert len(active) == 1 and active[0] not in keys


@pytest.mark.long
def test_a_secret_that_a_later_backup_has_replaced_does_not_stay(own_cluster, tmp_path):
    node, _, _ = serving(own_cluster)
    make_user(node, "app", EVERYTHING)
    secrets = {"monday": "the-secret-that-has-leaked", "friday": "the-secret-that-replaced-it"}
    for day, secret in secrets.items():
        (tmp_path / "secret").write_text(secret)
        admin(node, "key", "create", "--user", "app", "--access-key", "app", "--secret-key-file", tmp_path / "secret")
        index = create(node, tmp_path / f"{day}.snap")["index"]
        admin(node, "key", "delete", "app")
        # Keys are dated to the second.
        time.sleep(1.1)

    spare, s3, _ = serving(own_cluster, security=node.cluster.security)
    for _ in range(index):
        s3.put_object(Bucket="files", Key="filler")
    restore(spare, tmp_path / "monday.snap")
    assert reads(spare, ("app", secrets["monday"]))
    assert restore(spare, tmp_path / "friday.snap") == {}
    assert [reads(spare, ("app", secret)) for secret in secrets.values()] == [False, True]


@pytest.mark.long_but_first
@pytest.mark.parametrize("first", ["online", "offline"])
def test_a_later_backup_of_the_original_brings_its_revocations_and_keeps_ours(own_cluster, tmp_path, first):
    origin, s3, iam = serving(own_cluster)
    keys = {name: make_user(origin, name, EVERYTHING) for name in ("same", "narrowed-there", "narrowed-here")}
    listing = policy(Action="s3:ListBucket", Resource="*")
    s3.create_bucket(Bucket="site")
    s3.put_object(Bucket="site", Key="draft")
    s3.put_bucket_policy(Bucket="site", Policy=policy(Principal="*", Action="s3:GetObject", Resource="arn:aws:s3:::site/*"))
    create(origin, tmp_path / "monday.snap")
    for _ in range(30):
        s3.put_object(Bucket="files", Key="filler")
    iam.put_user_policy(UserName="narrowed-there", PolicyName="own", PolicyDocument=listing)
    keys["new"] = make_user(origin, "new", EVERYTHING)
    s3.put_bucket_policy(Bucket="site", Policy=policy(Principal="*", Action="s3:GetObject", Resource="arn:aws:s3:::site/logo"))
    create(origin, tmp_path / "friday.snap")

    cluster = own_cluster(1, security=origin.cluster.security)
    spare = cluster.nodes[0]
    if first == "offline":
        assert restore_offline(tmp_path / "monday.snap", spare.data, "--config", spare.configuration_path).returncode == 0
    cluster.start()
    spare.address = "127.0.0.1", spare.s3_port
    s3, iam = make_client(spare), make_client(spare, service="iam")

    def catch_up():
        s3.create_bucket(Bucket="filler")
        while spare.status()["applied_index"] <= origin.status()["applied_index"]:
            s3.put_object(Bucket="filler", Key="filler")

    def allowed():
        return [name for name in keys if reads(spare, keys[name])] + ["anybody"] * (raw(spare, "GET", "/site/draft", sign=False).status == 200)

    if first == "online":
        catch_up()
        restore(spare, tmp_path / "monday.snap")
    iam.put_user_policy(UserName="narrowed-here", PolicyName="own", PolicyDocument=listing)
    assert allowed() == ["same", "narrowed-there", "anybody"]
    catch_up()
    assert restore(spare, tmp_path / "friday.snap") == {("user", "narrowed-here"): "kept"}
    assert allowed() == ["same", "new"]

    # Neither an earlier backup nor one of its own is a later word of the original.
    keys["passing"] = make_user(spare, "passing", EVERYTHING)
    create(spare, tmp_path / "own.snap")
    admin(spare, "user", "delete", "passing", "--force")
    restore(spare, tmp_path / "own.snap")
    assert allowed() == ["same", "new"]
    restore(spare, tmp_path / "monday.snap")
    assert allowed() == ["same"]
    admin(spare, "metadata", "verify", "--deep")


@pytest.mark.long
def test_a_replaced_secret_survives_an_earlier_and_then_a_later_backup(own_cluster, tmp_path):
    node, _, iam = serving(own_cluster)
    leaked = make_user(node, "app", EVERYTHING)
    create(node, tmp_path / "monday.snap")
    time.sleep(1.1)  # Keys are dated in whole seconds.
    iam.delete_access_key(UserName="app", AccessKeyId=leaked[0])
    secret = tmp_path / "secret"
    secret.touch(0o600)
    secret.write_text("fresh-secret")
    admin(node, "key", "create", "--user", "app", "--access-key", leaked[0], "--secret-key-file", secret)
    create(node, tmp_path / "friday.snap")
    for day in ("monday", "friday"):
        restore(node, tmp_path / f"{day}.snap")
        assert (reads(node, leaked), reads(node, (leaked[0], "fresh-secret"))) == (False, True)


def test_a_backup_of_a_sibling_from_an_older_backup_revives_nothing(own_cluster, tmp_path):
    origin, _, iam = serving(own_cluster)
    keys = make_user(origin, "app", EVERYTHING)
    create(origin, tmp_path / "monday.snap")
    iam.delete_access_key(UserName="app", AccessKeyId=keys[0])
    create(origin, tmp_path / "tuesday.snap")

    def restored(day, write_count):
        cluster = own_cluster(1, security=origin.cluster.security)
        node = cluster.nodes[0]
        assert restore_offline(tmp_path / f"{day}.snap", node.data, "--config", node.configuration_path).returncode == 0
        cluster.start()
        node.address = "127.0.0.1", node.s3_port
        s3 = make_client(node)
        for _ in range(write_count):
            s3.put_object(Bucket="files", Key="filler")
        return node

    create(restored("monday", 20), tmp_path / "sibling.snap")
    production = restored("tuesday", 40)
    assert restore(production, tmp_path / "sibling.snap") == {("key", keys[0]): "disabled"}
    assert not reads(production, keys)


@pytest.mark.long
@pytest.mark.parametrize("right", ["key", "bucket policy"])
def test_a_node_that_has_missed_a_restore_admits_nobody_by_what_it_knew(own_cluster, tmp_path, right):
    cluster = own_cluster().start()
    leader = cluster.leader()
    behind = next(node for node in cluster.nodes if node is not leader)
    behind.address = "127.0.0.1", behind.s3_port
    s3, iam = make_client(leader), make_client(leader, service="iam")
    s3.create_bucket(Bucket="files")
    s3.put_object(Bucket="files", Key="ledger", Body=b"ledger")
    keys = make_user(leader, "leaving", EVERYTHING)
    # The change of access is the last entry before the snapshot.
    admin(leader, "metadata", "snapshot", "create", "--path", tmp_path / "saved.snap")

    def deny(action):
        s3.put_bucket_policy(Bucket="files", Policy=policy(Effect="Deny", Principal="*", Action=action, Resource="arn:aws:s3:::files/*"))

    if right == "bucket policy":
        # Each restore keeps another policy.
        deny("s3:PutObjectTagging")
        restore(leader, tmp_path / "saved.snap")
    assert reads(behind, keys)
    freeze(behind.process)
    if right == "key":
        iam.delete_access_key(UserName="leaving", AccessKeyId=keys[0])
    else:
        deny("s3:*")
    restore(leader, tmp_path / "saved.snap")
    with contextlib.ExitStack() as stack:
        waiting = [stack.enter_context(contextlib.closing(http.client.HTTPConnection(*behind.address, timeout=60))) for _ in range(2)]
        for connection, method in zip(waiting, ("GET", "DELETE"), strict=True):
            connection.request(method, "/files/ledger", headers=signed_headers(behind, method, "/files/ledger", user=keys))
        behind.process.send_signal(signal.SIGCONT)
        assert {connection.getresponse().status for connection in waiting} <= {403, 500, 503}
    assert s3.list_objects_v2(Bucket="files")["KeyCount"] == 1
