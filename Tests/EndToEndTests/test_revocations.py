"""Taking a right away always works, and nothing that rests on that right outlasts it."""

import concurrent.futures
import contextlib
import itertools
import json
import threading
import time
import types

import boto3
import botocore.exceptions
import grpc
import pytest
import requests
from support.admin import rustfs_admin
from support.balancing import add_s3_settings
from support.clients import REGION, make_client, make_user, raw
from support.cluster import Cluster, wait_until
from support.rpc import Store
from support.server import USERS


def policy(effect="Allow", **statement):
    return json.dumps({"Version": "2012-10-17", "Statement": {"Effect": effect, **(statement or {"Action": "*", "Resource": "*"})}})


def code(call, *arguments, **parameters):
    try:
        call(*arguments, **parameters)
    except botocore.exceptions.ClientError as error:
        return error.response["Error"]["Code"]
    except grpc.RpcError as error:
        return "AccessDenied" if error.code() == grpc.StatusCode.PERMISSION_DENIED else error.details()
    return "OK"


@pytest.fixture(scope="module")
def nodes(workspace):
    """The leader, and a follower whose messages take long to reach it."""
    # The long election timeout keeps the follower from counting as cut off while its messages are held back.
    cluster = Cluster(
        workspace / "revocations", proxied=True, raft={"election_timeout_ms": 3000}, replication={"request_timeout_ms": 60_000})
    users = [
        {"access_key": USERS[name][0], "secret_key": USERS[name][1], "canonical_id": name, "display_name": name}
        for name in ("alice", "bob")
    ]
    add_s3_settings(cluster, f"  users: {json.dumps(users)}\n")
    key = workspace / "revocations.key"
    key.write_text("0123456789abcdef" * 4)
    key.chmod(0o600)
    with contextlib.closing(cluster):
        for node in cluster.nodes:
            node.environment["RUSTFS_MASTER_KEY_FILE"] = str(key)
        leader = cluster.start().wait_for_leader()
        far = next(node for node in cluster.nodes if node is not leader)
        cluster.proxy.apply([{"from": far.number, "to": leader.number, "delay_ms": [200, 200]}])
        yield leader, far


@contextlib.contextmanager
def until_denied(*calls):
    """Repeats each call with a new number. The block begins when all have succeeded, and must take their right away."""
    numbers, working, done = itertools.count(), set(), threading.Event()

    def repeat(place):
        while not done.is_set() and (result := code(calls[place], next(numbers))) == "OK":
            working.add(place)
            time.sleep(place * 0.02)  # Otherwise all calls would be in the same phase.
        return result

    with concurrent.futures.ThreadPoolExecutor(len(calls)) as pool:
        results = [pool.submit(repeat, place) for place in range(len(calls))]
        try:
            wait_until(lambda: len(working) == len(calls) or any(each.done() for each in results), 60, "the first calls")
            yield
            assert {each.result(60) for each in results} == {"AccessDenied"}
            assert len(working) == len(calls)
        finally:
            done.set()


def test_a_follower_disables_a_user_who_keeps_editing_itself(nodes):
    leader, far = nodes
    iam = make_client(leader, make_user(leader, "busy", {"Action": "*"}), "iam")
    with until_denied(*[lambda number: iam.tag_user(UserName="busy", Tags=[{"Key": "n", "Value": str(number)}])] * 3):
        run = rustfs_admin("user", "disable", "busy", node=far)
        assert run.code == 0, run


def test_a_follower_deletes_the_policy_of_a_bucket_that_a_guest_keeps_editing(nodes):
    leader, far = nodes
    owner, guest = make_client(leader), make_client(leader, make_user(leader, "guest", {"Action": "sts:*"}))
    arn = make_client(leader, service="iam").get_user(UserName="guest")["User"]["Arn"]
    owner.create_bucket(Bucket="lent")
    owner.put_bucket_policy(Bucket="lent", Policy=policy(Action="s3:*", Principal={"AWS": arn}, Resource="arn:aws:s3:::lent"))

    def edit(number):
        rule = {"AllowedMethods": ["GET"], "AllowedOrigins": ["*"], "MaxAgeSeconds": number}
        guest.put_bucket_cors(Bucket="lent", CORSConfiguration={"CORSRules": [rule]})

    with until_denied(edit):
        make_client(far).delete_bucket_policy(Bucket="lent")


def test_nothing_commits_after_a_revocation_and_other_changes_fail_nothing(nodes):
    leader, far = nodes
    keys = make_user(leader, "ann", {"Action": "*"})
    root, iam, own_iam = make_client(leader), make_client(leader, service="iam"), make_client(leader, keys, "iam")
    s3, store = make_client(far, keys), Store(far.grpc_address, keys)
    root.create_bucket(Bucket="work")
    root.put_object(Bucket="work", Key="source", Body=b"x")

    def state():
        return (
            [each["Key"] for each in root.list_objects_v2(Bucket="work")["Contents"]],
            [each["Name"] for each in root.list_buckets()["Buckets"]],
            rustfs_admin("lease", "list", node=leader).out.count("\n"),
        )

    writes = [
        lambda number: s3.put_object(Bucket="work", Key=f"small-{number}", Body=b"x"),
        lambda number: s3.put_object(Bucket="work", Key=f"large-{number}", Body=bytes(200_000)),
        lambda number: s3.copy_object(Bucket="work", Key=f"copy-{number}", CopySource="work/source"),
        lambda number: s3.create_bucket(Bucket=f"new-{number}"),
        lambda number: store.Commit(operations=[{"put": {"object": {"bucket": "work", "key": f"commit-{number}"}, "data": b""}}]),
        lambda _: store.GrantLease(ttl_ms=3_600_000),
    ]
    with until_denied(lambda number: own_iam.create_user(UserName=f"other-{number}"), *writes * 2), held_back(leader, far):
        iam.put_user_policy(UserName="ann", PolicyName="own", PolicyDocument=policy("Deny"))
        acknowledged = state()
    assert state() == acknowledged


@contextlib.contextmanager
def held_back(leader, far):
    """What the follower has decided stays on its way until the block ends."""
    link = {"from": far.number, "to": leader.number}
    far.cluster.proxy.apply([{**link, "hold": True}])
    try:
        yield
    finally:
        far.cluster.proxy.apply([{**link, "delay_ms": [200, 200]}])


def block_account(server, user, *settings):
    account = make_client(server, user, "sts").get_caller_identity()["Account"]
    body = f"<PublicAccessBlockConfiguration>{''.join(f'<{each}>true</{each}>' for each in settings)}</PublicAccessBlockConfiguration>"
    endpoint = types.SimpleNamespace(address=("127.0.0.1", server.s3_port))
    reply = raw(endpoint, "PUT", "/v20180820/configuration/publicAccessBlock", {"x-amz-account-id": account}, body.encode(), user)
    assert reply.status == 201


def public(bucket, key="*"):
    return policy(Action="s3:GetObject", Principal="*", Resource=f"arn:aws:s3:::{bucket}/{key}")


@pytest.mark.long_but_first
@pytest.mark.parametrize("way", ["policy", "block"])
def test_no_copy_commits_after_the_right_to_its_source_has_gone(nodes, way):
    leader, far = nodes
    owner, root, s3 = make_client(leader, "alice"), make_client(leader), make_client(far)
    source, target = f"source-{way}", f"copies-{way}"
    block_account(leader, "alice", "IgnorePublicAcls")
    owner.create_bucket(Bucket=source)
    owner.put_bucket_policy(Bucket=source, Policy=public(source))
    owner.put_object(Bucket=source, Key="a", Body=b"x")
    s3.create_bucket(Bucket=target)
    upload = {"Bucket": target, "Key": "parts", "UploadId": s3.create_multipart_upload(Bucket=target, Key="parts")["UploadId"]}

    def state():
        return root.list_objects_v2(Bucket=target)["KeyCount"], len(root.list_parts(**upload)["Parts"])

    def copy_part(number):
        time.sleep(number * 0.15 if number < 12 else 0)  # Spreads the calls over their several round trips.
        s3.upload_part_copy(**upload, PartNumber=number + 1, CopySource=f"{source}/a")

    copies = [lambda number: s3.copy_object(Bucket=target, Key=str(number), CopySource=f"{source}/a"), copy_part]
    with until_denied(*copies * 6), held_back(leader, far):
        if way == "policy":
            owner.delete_bucket_policy(Bucket=source)
        else:
            block_account(leader, "alice", "RestrictPublicBuckets")
        acknowledged = state()
    assert state() == acknowledged


@pytest.mark.long
@pytest.mark.parametrize("size", [1, 200_000])
def test_copies_go_on_while_the_policy_of_their_source_changes(nodes, size):
    leader, far = nodes
    owner, s3, source, target = make_client(leader, "alice"), make_client(far), f"edited-{size}", f"kept-{size}"
    block_account(leader, "alice", "IgnorePublicAcls")
    owner.create_bucket(Bucket=source, ObjectOwnership="ObjectWriter")
    owner.put_object(Bucket=source, Key="a", Body=b"x" * size, GrantRead=f"id={s3.list_buckets()['Owner']['ID']}")
    s3.create_bucket(Bucket=target)
    copied = []

    def copy(number):
        s3.copy_object(Bucket=target, Key=str(number), CopySource=f"{source}/a", ServerSideEncryption="AES256")
        copied.append(str(number))

    with until_denied(copy, copy, copy):
        time.sleep(0.7)  # By then, a write is usually on its way.
        with held_back(leader, far):
            owner.put_bucket_policy(Bucket=source, Policy=public(source, "other"))
            count = len(copied)
        wait_until(lambda: len(copied) >= count + 3, 60, "more copies")
        owner.put_object_acl(Bucket=source, Key="a", ACL="private")
    root = make_client(leader)
    assert {root.get_object(Bucket=target, Key=key)["Body"].read() for key in copied} == {b"x" * size}


def test_nothing_becomes_public_after_the_account_has_blocked_that(nodes):
    leader, far = nodes
    near, s3 = make_client(leader, "bob"), make_client(far, "bob")
    buckets = [f"opened-{place}" for place in range(6)]
    for bucket in [*buckets, "listed"]:
        near.create_bucket(Bucket=bucket, ObjectOwnership="ObjectWriter")

    def state():
        return {
            "policies": [near.get_bucket_policy(Bucket=bucket)["Policy"] for bucket in buckets],
            "buckets": len(near.list_buckets()["Buckets"]),
            "objects": near.list_objects_v2(Bucket="listed")["KeyCount"],
        }

    calls = [call for bucket in buckets for call in (
        lambda number, bucket=bucket: s3.put_bucket_policy(Bucket=bucket, Policy=public(bucket, number)),
        lambda number: s3.create_bucket(Bucket=f"public-{number}", ObjectOwnership="ObjectWriter", ACL="public-read"),
        lambda number: s3.put_object(Bucket="listed", Key=str(number), ACL="public-read"),
    )]
    with until_denied(*calls), held_back(leader, far):
        block_account(leader, "bob", "BlockPublicPolicy", "BlockPublicAcls")
        acknowledged = state()
    assert state() == acknowledged


def session(server, answer):
    keys = answer["Credentials"]
    return boto3.client(
        "sts", endpoint_url=server.s3_url, region_name=REGION, aws_access_key_id=keys["AccessKeyId"],
        aws_secret_access_key=keys["SecretAccessKey"], aws_session_token=keys["SessionToken"])


def test_sessions_survive_a_rotation_and_end_with_their_user(nodes):
    leader, _ = nodes
    keys, iam = make_user(leader, "ben", {"Action": "*"}), make_client(leader, service="iam")
    sts = make_client(leader, keys, "sts")
    trust = policy(Action="sts:AssumeRole", Principal={"AWS": sts.get_caller_identity()["Account"]})
    role = {"RoleArn": iam.create_role(RoleName="all", AssumeRolePolicyDocument=trust)["Role"]["Arn"], "RoleSessionName": "ben"}
    iam.put_role_policy(RoleName="all", PolicyName="all", PolicyDocument=policy())
    sessions = [session(leader, each) for each in (sts.get_session_token(), sts.get_federation_token(Name="ben"), sts.assume_role(**role))]
    sessions.append(session(leader, sessions[-1].assume_role(**role)))
    assert rustfs_admin("key", "delete", keys[0], node=leader).code == 0
    assert {code(each.get_caller_identity) for each in sessions} == {"OK"}
    assert rustfs_admin("user", "disable", "ben", node=leader).code == 0
    assert "OK" not in {code(each.get_caller_identity) for each in sessions}


def test_the_largest_session_works_and_ends_with_its_user(nodes):
    leader, _ = nodes
    sts, iam = make_client(leader, make_user(leader, "tagged", {"Action": "*"}), "sts"), make_client(leader, service="iam")
    trust = policy(Action="sts:*", Principal={"AWS": sts.get_caller_identity()["Account"]})
    role = iam.create_role(RoleName="tagged", AssumeRolePolicyDocument=trust)["Role"]["Arn"]

    def assume(length):
        tags = [{"Key": f"k{place:02}", "Value": "v" * size} for place, size in enumerate([250] * 23 + [length])]
        return sts.assume_role(RoleArn=role, RoleSessionName="tagged", Tags=tags)

    # Release eacc0c1e has the same bound.
    assert code(assume, 128) == "PackedPolicyTooLarge"
    largest = session(leader, assume(127))
    assert code(largest.get_caller_identity) == "OK"
    assert rustfs_admin("user", "disable", "tagged", node=leader).code == 0
    assert code(largest.get_caller_identity) != "OK"


def test_every_interface_waits_for_large_policies(nodes):
    leader, _ = nodes
    keys, iam = make_user(leader, "cold", {"Action": "*"}), make_client(leader, service="iam")
    s3, store = make_client(leader, keys), Store(leader.grpc_address, keys)
    s3.create_bucket(Bucket="cold")
    form = s3.generate_presigned_post("cold", "form")
    for number, call in enumerate([
        lambda: s3.put_object(Bucket="cold", Key="a", Body=bytes(200_000)),
        lambda: requests.post(form["url"], form["fields"], files={"file": b"x"}, timeout=60).raise_for_status(),
        make_client(leader, keys, "iam").get_user,
        lambda: store.GetObject(bucket="cold", key="a"),
        lambda: list(store.ListObjects(bucket="cold")),
        lambda: requests.post(
            leader.console_url + "api/sign-in", json={"access_key": keys[0], "secret_key": keys[1]}, timeout=60).raise_for_status(),
    ]):
        text = policy(Action="*", Resource=["*", *(f"arn:aws:s3:::{number}/{place}" for place in range(200))])
        iam.put_user_policy(UserName="cold", PolicyName="own", PolicyDocument=text)
        call()


def test_large_policies_decide_each_operation_of_a_transaction(nodes):
    leader, _ = nodes
    keys, iam = make_user(leader, "heavy", {"Action": "*"}), make_client(leader, service="iam")
    for number in range(3):
        text = policy("Deny", Action="*", Resource=[f"arn:aws:s3:::heavy/{number}/{place}" for place in range(250)])
        iam.attach_user_policy(UserName="heavy", PolicyArn=iam.create_policy(PolicyName=f"p{number}", PolicyDocument=text)["Policy"]["Arn"])
    store = Store(leader.grpc_address, keys)
    store.CreateBucket(bucket="heavy")
    for last, expected in [("2/249", "AccessDenied"), ("2/250", "OK")]:
        puts = [{"put": {"object": {"bucket": "heavy", "key": key}, "data": b""}} for key in ("first", last)]
        assert code(store.Commit, operations=puts) == expected
