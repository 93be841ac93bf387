"""Rights can be taken away on a full disk, and no tenant can use up the space that this needs."""

import json

import pytest
from support.clients import error_of, make_client, make_user
from support.cluster import wait_until
from test_space import MIB, start_on_small_disk  # noqa: F401

BLOCK = {"BlockPublicAcls": True, "IgnorePublicAcls": True, "BlockPublicPolicy": True, "RestrictPublicBuckets": True}
BAN = '{"Version":"2012-10-17","Statement":[{"Effect":"Deny","Action":"*","Resource":"*"}]}'


def policy(count, **principal):
    resources = [f"arn:aws:s3:::pictures/{number:0100}" for number in range(count)]
    return json.dumps({"Version": "2012-10-17", "Statement": {"Effect": "Allow", "Action": "s3:GetObject", "Resource": resources, **principal}})


def wait_until_refused(call):
    """A cluster node measures its disk twice a second."""

    def is_refused():
        try:
            return error_of(call)[0] == 507
        except AssertionError:
            return False

    wait_until(is_refused, 30, "a refusal for lack of space")


def restart_with_only_room_to_revoke(node, disk, engine):
    node.stop()
    node.cluster.storage = {"reserved_bytes": 11 * disk.available}
    node.cluster.write_configuration(node, engine=engine)
    node.start()
    node.cluster.wait_until_ready()


@pytest.mark.parametrize("engine", ["local", "replicated"])
def test_rights_are_revoked_after_all_other_writes_have_stopped(start_on_small_disk, engine):  # noqa: F811
    node, _, disk = start_on_small_disk(engine, reserved_bytes=MIB, leaving=512 * MIB)
    s3, iam = make_client(node), make_client(node, service="iam")
    keys = make_user(node, "leaked", {"Action": "s3:*"})
    iam.create_group(GroupName="staff")
    iam.add_user_to_group(GroupName="staff", UserName="leaked")
    arn = iam.create_policy(PolicyName="read", PolicyDocument=policy(1))["Policy"]["Arn"]
    iam.attach_user_policy(UserName="leaked", PolicyArn=arn)
    s3.put_bucket_policy(Bucket="pictures", Policy=policy(1, Principal="*"))
    restart_with_only_room_to_revoke(node, disk, engine)
    leaked = make_client(node, keys)
    wait_until_refused(lambda: leaked.delete_object(Bucket="pictures", Key="any"))

    s3.delete_bucket_policy(Bucket="pictures")
    s3.put_public_access_block(Bucket="pictures", PublicAccessBlockConfiguration=BLOCK)
    iam.put_user_policy(UserName="leaked", PolicyName="rustfs-admin.disabled", PolicyDocument=BAN)
    assert error_of(lambda: leaked.list_objects_v2(Bucket="pictures"))[0] == 403
    iam.update_access_key(UserName="leaked", AccessKeyId=keys[0], Status="Inactive")
    for repeatable in (
        lambda: s3.delete_bucket_policy(Bucket="pictures"),
        lambda: s3.put_public_access_block(Bucket="pictures", PublicAccessBlockConfiguration=BLOCK),
        lambda: s3.delete_public_access_block(Bucket="pictures"),
        lambda: iam.update_access_key(UserName="leaked", AccessKeyId=keys[0], Status="Active"),
        lambda: iam.delete_user_policy(UserName="leaked", PolicyName="rustfs-admin.disabled"),
    ):
        assert error_of(repeatable)[0] == 507
    iam.delete_access_key(UserName="leaked", AccessKeyId=keys[0])
    iam.remove_user_from_group(GroupName="staff", UserName="leaked")
    iam.detach_user_policy(UserName="leaked", PolicyArn=arn)
    iam.delete_user_policy(UserName="leaked", PolicyName="own")
    iam.delete_policy(PolicyArn=arn)
    iam.delete_group(GroupName="staff")
    iam.delete_user(UserName="leaked")


def test_policies_stop_growing_before_deletions_stop_and_shrink_after_that(start_on_small_disk):  # noqa: F811
    node, _, disk = start_on_small_disk("local", reserved_bytes=256 * MIB, leaving=512 * MIB)
    s3, iam = make_client(node), make_client(node, service="iam")
    s3.create_bucket(Bucket="shared", ObjectOwnership="ObjectWriter")
    s3.put_object(Bucket="shared", Key="open", Body=b"x", ACL="public-read")
    iam.create_user(UserName="tenant")
    puts = (
        lambda count: s3.put_bucket_policy(Bucket="pictures", Policy=policy(count, Principal="*")),
        lambda count: iam.put_user_policy(UserName="tenant", PolicyName="own", PolicyDocument=policy(count)),
    )

    disk.fill(190 * MIB)
    assert error_of(lambda: iam.create_user(UserName="another"))[0] == 507
    for put in puts:
        put(40)
    disk.fill(96 * MIB)
    assert [error_of(lambda put=put: put(41))[0] for put in puts] == [507, 507]
    s3.delete_object(Bucket="pictures", Key="any")
    disk.fill(48 * MIB)
    assert error_of(lambda: s3.delete_object(Bucket="pictures", Key="any"))[0] == 507
    for put in puts:
        put(39)
    s3.put_object_acl(Bucket="shared", Key="open", ACL="private")


def test_bootstrap_closes_a_bucket_although_it_cannot_create_another(start_on_small_disk):  # noqa: F811
    node, _, disk = start_on_small_disk("local", reserved_bytes=MIB, leaving=512 * MIB)
    s3 = make_client(node)
    s3.delete_bucket(Bucket="pictures")
    node.stop()
    node.cluster.extra = "bootstrap: " + json.dumps({"buckets": [{"name": "pictures", "policy": policy(1, Principal="*")}]})
    node.cluster.write_configuration(node, engine="local")
    node.start()
    wait_until(lambda: "Bootstrap applied an item" in node.log(), 30, "the policy")
    assert node.client().request("GET", "/pictures", "policy=").status == 200

    node.cluster.extra = "bootstrap: " + json.dumps({"buckets": [{"name": "another"}, {"name": "pictures"}]})
    restart_with_only_room_to_revoke(node, disk, "local")
    wait_until(lambda: node.client().request("GET", "/pictures", "policy=").status == 404, 30, "the end of the policy")
