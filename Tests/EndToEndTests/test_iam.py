"""Users, keys, policies, roles and sessions by the APIs of IAM and STS, as boto3 speaks them."""

import concurrent.futures
import json
import threading
import time

import boto3
import botocore.client
import pytest
import requests

from support.clients import REGION, error_of, make_client
from support.cluster import wait_until
from support.light import LightClient
from support.rpc import Store, failure
from support.server import USERS


def api(server, service, keys=USERS["root"], token=None):
    """A client of IAM or STS; `keys`: an access key and its secret key."""
    return boto3.client(
        service, endpoint_url=server.s3_url, region_name=REGION, aws_access_key_id=keys[0], aws_secret_access_key=keys[1],
        aws_session_token=token, config=botocore.client.Config(retries={"max_attempts": 0}, connect_timeout=5, read_timeout=60))


def session_client(server, credentials):
    return boto3.client(
        "s3", endpoint_url=server.s3_url, region_name=REGION, aws_access_key_id=credentials["AccessKeyId"],
        aws_secret_access_key=credentials["SecretAccessKey"], aws_session_token=credentials["SessionToken"],
        config=botocore.client.Config(signature_version="s3v4", retries={"max_attempts": 0}, s3={"addressing_style": "path"}))


def policy(*statements):
    return json.dumps({"Version": "2012-10-17", "Statement": list(statements)})


def allow(actions, *resources, **more):
    return {"Effect": "Allow", "Action": actions, "Resource": [f"arn:aws:s3:::{name}" for name in resources], **more}


def denied(call):
    return error_of(call)[:2] == (403, "AccessDenied")


@pytest.fixture(scope="module")
def iam(server):
    return api(server, "iam")


@pytest.fixture
def user(iam, request):
    """A new user without rights: the name and a key."""
    name = f"user-{abs(hash(request.node.name)) % 10 ** 9}"
    iam.create_user(UserName=name)
    key = iam.create_access_key(UserName=name)["AccessKey"]
    yield name, (key["AccessKeyId"], key["SecretAccessKey"])
    for key in iam.list_access_keys(UserName=name)["AccessKeyMetadata"]:
        iam.delete_access_key(UserName=name, AccessKeyId=key["AccessKeyId"])
    for inline in iam.list_user_policies(UserName=name)["PolicyNames"]:
        iam.delete_user_policy(UserName=name, PolicyName=inline)
    for attached in iam.list_attached_user_policies(UserName=name)["AttachedPolicies"]:
        iam.detach_user_policy(UserName=name, PolicyArn=attached["PolicyArn"])
    for group in iam.list_groups_for_user(UserName=name)["Groups"]:
        iam.remove_user_from_group(GroupName=group["GroupName"], UserName=name)
    iam.delete_user(UserName=name)


def test_a_tenant_from_nothing(server, s3, iam, user, bucket):
    name, keys = user
    made = iam.create_policy(PolicyName=f"of-{name}", PolicyDocument=policy(allow("s3:*", bucket, f"{bucket}/*")))["Policy"]
    iam.attach_user_policy(UserName=name, PolicyArn=made["Arn"])
    tenant = make_client(server, keys)
    tenant.put_object(Bucket=bucket, Key="a", Body=b"body")
    tenant.put_bucket_policy(Bucket=bucket, Policy=policy(allow("s3:GetObject", f"{bucket}/*", Principal="*")))
    tenant.put_bucket_cors(Bucket=bucket, CORSConfiguration={"CORSRules": [{"AllowedMethods": ["GET"], "AllowedOrigins": ["*"]}]})
    assert requests.get(f"{server.s3_url}/{bucket}/a", timeout=10).content == b"body"
    assert denied(lambda: tenant.create_bucket(Bucket=f"{bucket}-2"))

    # What Terraform and other tools ask before they change or delete something.
    assert iam.get_policy(PolicyArn=made["Arn"])["Policy"]["AttachmentCount"] == 1
    assert error_of(lambda: iam.delete_policy(PolicyArn=made["Arn"]))[1] == "DeleteConflict"
    assert error_of(lambda: iam.delete_user(UserName=name))[1] == "DeleteConflict"
    assert error_of(lambda: iam.create_user(UserName=name))[1] == "EntityAlreadyExists"
    assert error_of(lambda: iam.get_user(UserName="nobody"))[:2] == (404, "NoSuchEntity")
    version = iam.get_policy_version(PolicyArn=made["Arn"], VersionId="v1")["PolicyVersion"]
    assert version["IsDefaultVersion"] and version["Document"]["Statement"][0]["Effect"] == "Allow"
    iam.detach_user_policy(UserName=name, PolicyArn=made["Arn"])
    iam.delete_policy(PolicyArn=made["Arn"])
    s3.delete_bucket_policy(Bucket=bucket)
    assert denied(lambda: tenant.get_object(Bucket=bucket, Key="a"))


def test_users_see_themselves_and_no_more(server, user):
    name, keys = user
    own = api(server, "iam", keys)
    sts = api(server, "sts", keys)
    assert sts.get_caller_identity()["Arn"].endswith(f":user/{name}")
    assert denied(lambda: own.list_users()) and denied(lambda: own.create_access_key(UserName="root"))
    assert error_of(lambda: api(server, "sts", (keys[0], "guessed")).get_caller_identity())[1] == "SignatureDoesNotMatch"
    assert error_of(lambda: api(server, "sts", ("unknown", "x")).get_caller_identity())[1] == "InvalidClientTokenId"


def test_lists_have_pages(iam, user):
    group = f"group-of-{user[0]}"
    names = {f"{group}-{number}" for number in range(5)}
    for name in names:
        iam.create_group(GroupName=name, Path="/pages/")
    pages = list(iam.get_paginator("list_groups").paginate(PathPrefix="/pages/", PaginationConfig={"PageSize": 2}))
    assert len(pages) == 3 and {each["GroupName"] for page in pages for each in page["Groups"]} == names
    for name in names:
        iam.delete_group(GroupName=name)


def test_a_role_and_its_sessions(server, s3, iam, user, bucket):
    name, keys = user
    s3.put_object(Bucket=bucket, Key="a/1", Body=b"one")
    s3.put_object(Bucket=bucket, Key="b/1", Body=b"two")
    arn = iam.get_user(UserName=name)["User"]["Arn"]
    trust = policy({"Effect": "Allow", "Principal": {"AWS": arn}, "Action": "sts:AssumeRole",
                    "Condition": {"StringEquals": {"sts:ExternalId": "code"}}})
    role = iam.create_role(RoleName=f"role-{name}", AssumeRolePolicyDocument=trust)["Role"]
    iam.put_role_policy(RoleName=role["RoleName"], PolicyName="p", PolicyDocument=policy(allow("s3:*", bucket, f"{bucket}/*")))
    sts = api(server, "sts", keys)
    asked = {"RoleArn": role["Arn"], "RoleSessionName": "session", "DurationSeconds": 900}
    assert denied(lambda: sts.assume_role(**asked))
    whole = session_client(server, sts.assume_role(**asked, ExternalId="code")["Credentials"])
    narrow = sts.assume_role(**asked, ExternalId="code", Policy=policy(allow("s3:*", f"{bucket}/a/*")))["Credentials"]
    part = session_client(server, narrow)
    assert whole.get_object(Bucket=bucket, Key="b/1")["Body"].read() == b"two"
    assert part.get_object(Bucket=bucket, Key="a/1")["Body"].read() == b"one"
    assert denied(lambda: part.get_object(Bucket=bucket, Key="b/1"))

    # The same rights in URLs and forms that a session signs.
    url = part.generate_presigned_url("get_object", {"Bucket": bucket, "Key": "a/1"})
    assert requests.get(url, timeout=10).content == b"one"
    form = part.generate_presigned_post(bucket, "a/2")
    assert requests.post(form["url"], data=form["fields"], files={"file": b"three"}, timeout=10).status_code == 204
    form = part.generate_presigned_post(bucket, "b/2")
    assert requests.post(form["url"], data=form["fields"], files={"file": b"three"}, timeout=10).status_code == 403

    # A token belongs to its key, and cannot be mended.
    forged = dict(narrow, SessionToken=narrow["SessionToken"][:-8] + "AAAAAAAA")
    assert error_of(lambda: session_client(server, forged).list_buckets())[1] == "InvalidToken"
    assert error_of(lambda: make_client(server, (narrow["AccessKeyId"], narrow["SecretAccessKey"])).list_buckets())[1] == "InvalidAccessKeyId"
    # A session cannot make its thief a user.
    assert denied(lambda: api(server, "iam", (narrow["AccessKeyId"], narrow["SecretAccessKey"]), narrow["SessionToken"]).create_user(UserName="x"))

    iam.delete_role_policy(RoleName=role["RoleName"], PolicyName="p")
    assert denied(lambda: whole.get_object(Bucket=bucket, Key="b/1"))
    iam.delete_role(RoleName=role["RoleName"])
    assert error_of(lambda: whole.get_object(Bucket=bucket, Key="b/1"))[1] == "InvalidToken"


def test_a_session_of_another_cluster_is_refused(server, own_server):
    """Both have the same root user and the same role."""
    sessions = []
    for each in (server, own_server.start()):
        iam = api(each, "iam")
        arn = iam.create_user(UserName="twin")["User"]["Arn"]
        key = iam.create_access_key(UserName="twin")["AccessKey"]
        trust = policy({"Effect": "Allow", "Principal": {"AWS": arn}, "Action": "sts:AssumeRole"})
        role = iam.create_role(RoleName="twin", AssumeRolePolicyDocument=trust)["Role"]
        iam.attach_role_policy(RoleName="twin", PolicyArn="arn:aws:iam::aws:policy/readwrite")
        sts = api(each, "sts", (key["AccessKeyId"], key["SecretAccessKey"]))
        sessions.append(sts.assume_role(RoleArn=role["Arn"], RoleSessionName="twin")["Credentials"])
        session_client(each, sessions[-1]).list_buckets()
    for each, foreign in zip((own_server, server), sessions):
        assert error_of(session_client(each, foreign).list_buckets)[1] == "InvalidToken"
        store = Store(each.grpc_address, (foreign["AccessKeyId"], foreign["SecretAccessKey"]), foreign["SessionToken"])
        assert failure(store.ListBuckets)[:2] == ("UNAUTHENTICATED", "InvalidToken")


# Everything that S3 has, by a key that may read one prefix.


def sample(shape, names):
    """The least that botocore sends for a shape."""
    if shape.type_name == "structure":
        members = list(shape.members)[:1] if getattr(shape, "is_tagged_union", False) else shape.required_members
        return {name: names.get(name) or sample(shape.members[name], names) for name in members}
    if shape.type_name == "list":
        return [sample(shape.member, names)]
    if shape.type_name == "map":
        return {}
    text = (getattr(shape, "enum", None) or ["x" * max(1, shape.metadata.get("min", 1))])[0]
    return {"string": text, "blob": b"x", "boolean": True, "timestamp": 0}.get(shape.type_name, 1)


@pytest.mark.long_but_first
@pytest.mark.parametrize("target, source, version", [("closed", "open", None), ("open", "closed", None), ("open", "closed", "null")])
def test_a_key_for_one_prefix_does_nothing_else(server, s3, iam, user, bucket, target, source, version):
    name, keys = user
    iam.put_user_policy(UserName=name, PolicyName="p", PolicyDocument=policy(
        allow("s3:GetObject", f"{bucket}/open/*"),
        allow("s3:ListBucket", bucket, Condition={"StringLike": {"s3:prefix": ["open/*"]}})))
    for key in ("open/a", "closed/a"):
        s3.put_object(Bucket=bucket, Key=key, Body=b"body", Tagging="a=b")
    unfinished = f"{target}/b"
    upload = s3.create_multipart_upload(Bucket=bucket, Key=unfinished)["UploadId"]
    part = s3.upload_part(Bucket=bucket, Key=unfinished, UploadId=upload, PartNumber=1, Body=b"x")["ETag"]
    reader = make_client(server, keys)
    assert reader.get_object(Bucket=bucket, Key="open/a")["Body"].read() == b"body"
    assert reader.head_object(Bucket=bucket, Key="open/a")["ContentLength"] == 4
    assert [each["Key"] for each in reader.list_objects_v2(Bucket=bucket, Prefix="open/")["Contents"]] == ["open/a"]

    def state():
        listing = s3.list_object_versions(Bucket=bucket)
        return [(each["Key"], each["ETag"], each["LastModified"]) for each in listing["Versions"]], s3.list_multipart_uploads(Bucket=bucket)["Uploads"]

    before = state()
    names = {
        "Bucket": bucket, "Key": f"{target}/a", "UploadId": upload, "CopySource": f"{bucket}/{source}/a", "PartNumber": 1,
        "Delete": {"Objects": [{"Key": "closed/a"}, {"Key": "open/a"}]}, "Policy": policy(allow("s3:*", bucket, Principal="*")),
    }
    more = {
        "CompleteMultipartUpload": {"MultipartUpload": {"Parts": [{"ETag": part, "PartNumber": 1}]}, "Key": unfinished},
        "UploadPart": {"Key": unfinished, "Body": b"y"}, "UploadPartCopy": {"Key": unfinished}, "PutObject": {"Body": b"x"},
        "AbortMultipartUpload": {"Key": unfinished}, "ListParts": {"Key": unfinished}, "CreateBucket": {"Bucket": f"{bucket}-x"},
    }
    # They go to other hosts, or have no request of their own.
    elsewhere = {"WriteGetObjectResponse", "CreateSession", "ListDirectoryBuckets", "SelectObjectContent"}
    model, answers = reader.meta.service_model, {}
    reads = {"GetObject", "HeadObject", "GetObjectAttributes"} if target == "open" and not version else set()
    for operation in model.operation_names:
        if operation in elsewhere | reads:
            continue
        shape = model.operation_model(operation).input_shape
        arguments = {**(sample(shape, names) if shape else {}), **more.get(operation, {})}
        if version and shape and "VersionId" in shape.members:
            arguments["VersionId"] = version
        method = next(method for method, name in reader.meta.method_to_api_mapping.items() if name == operation)
        try:
            answer = getattr(reader, method)(**arguments)
        except botocore.exceptions.ClientError as error:
            answers[operation] = (error.response["ResponseMetadata"]["HTTPStatusCode"], error.response["Error"]["Code"])
            continue
        # DeleteObjects answers for each key.
        assert operation == "DeleteObjects" and {each["Code"] for each in answer["Errors"]} == {"AccessDenied"} and len(answer["Errors"]) == 2, (operation, answer)
    # A HEAD has no document with a code.
    allowed = {(403, "AccessDenied"), (403, "403"), (501, "NotImplemented")}
    assert {operation: answer for operation, answer in answers.items() if answer not in allowed} == {}
    assert len([answer for answer in answers.values() if answer[0] == 403]) > 40
    assert state() == before
    # The source of a copy is read as well as its target is written.
    iam.put_user_policy(UserName=name, PolicyName="w", PolicyDocument=policy(allow(["s3:PutObject", "s3:PutObjectTagging"], f"{bucket}/open/*")))
    assert denied(lambda: reader.copy_object(Bucket=bucket, Key="open/b", CopySource=f"{bucket}/closed/a"))
    form = reader.generate_presigned_post(bucket, "closed/${filename}", Conditions=[["starts-with", "$key", ""]])
    assert requests.post(form["url"], data=form["fields"], files={"file": b"x"}, timeout=10).status_code == 403


def test_a_key_is_dead_on_every_node_when_the_call_returns(own_cluster):
    cluster = own_cluster()
    cluster.start()

    class First:
        s3_url = f"http://127.0.0.1:{cluster.nodes[0].s3_port}"

    iam = api(First, "iam")
    LightClient(cluster.nodes[0].s3_port).request("PUT", "/bucket")
    # Nodes that have just met use the rules of the first release for a moment.
    wait_until(lambda: (status := cluster.nodes[0].status()) and status["version"] == status["supported_version"], 30, "the cluster's version")
    iam.create_user(UserName="ann")
    iam.attach_user_policy(UserName="ann", PolicyArn="arn:aws:iam::aws:policy/readwrite")

    def use(node, key, seen, ended, late):
        """Puts and gets. Whatever begins after `ended` and succeeds goes to `late`."""
        client = LightClient(node.s3_port, access_key=key["AccessKeyId"], secret_key=key["SecretAccessKey"])
        while True:
            is_over = ended.is_set()
            status = [client.request("PUT", f"/bucket/{node.number}", body=b"x").status, client.request("GET", f"/bucket/{node.number}").status]
            if is_over:
                late += [each for each in status if each != 403]
                return
            if status == [200, 200]:
                seen.add(node.number)

    with concurrent.futures.ThreadPoolExecutor(3) as threads:
        for round in range(10):
            key = iam.create_access_key(UserName="ann")["AccessKey"]
            seen, ended, late = set(), threading.Event(), []
            uses = [threads.submit(use, node, key, seen, ended, late) for node in cluster.nodes]
            wait_until(lambda: len(seen) == len(cluster.nodes), 30, "the key is used on every node")
            if round % 2:
                iam.delete_access_key(UserName="ann", AccessKeyId=key["AccessKeyId"])
            else:
                iam.update_access_key(UserName="ann", AccessKeyId=key["AccessKeyId"], Status="Inactive")
            ended.set()
            for each in uses:
                each.result(60)
            assert late == [], round
            if round % 2 == 0:
                iam.delete_access_key(UserName="ann", AccessKeyId=key["AccessKeyId"])
    # A new key works everywhere at once.
    key = iam.create_access_key(UserName="ann")["AccessKey"]
    for node in cluster.nodes:
        client = LightClient(node.s3_port, access_key=key["AccessKeyId"], secret_key=key["SecretAccessKey"])
        assert client.request("GET", "/bucket/1").status == 200
    cluster.wait_until_equal()


def test_keys_outlive_the_master_key_that_they_were_made_under(own_cluster):
    """A node that was alone gets a secret in common with others, as when it becomes a cluster."""
    cluster = own_cluster(count=1, security={})
    node = cluster.start().nodes[0]

    class Server:
        s3_url = f"http://127.0.0.1:{node.s3_port}"

    iam = api(Server, "iam")
    iam.create_user(UserName="ann")
    iam.attach_user_policy(UserName="ann", PolicyArn="arn:aws:iam::aws:policy/readwrite")
    key = iam.create_access_key(UserName="ann")["AccessKey"]

    def restart(secret):
        assert node.stop() == 0
        cluster.security = {"secret": secret}
        cluster.write_configuration(node)
        cluster.start()
        return LightClient(node.s3_port, access_key=key["AccessKeyId"], secret_key=key["SecretAccessKey"]).request("GET", "/").status

    assert restart("the-secret-of-the-cluster") == 200
    wait_until(lambda: "decrypted with the current master key" in node.log(), 30, node.log)
    (node.data / "master.key").unlink()
    assert restart("the-secret-of-the-cluster") == 200
    assert restart("the-secret-of-another-one") == 503
    wait_until(lambda: "encryption.master_key_file" in node.log(), 30, node.log)


def test_sdks_can_read_the_answer_to_update_role(iam, user):
    name, _ = user
    trust = policy({"Effect": "Allow", "Principal": {"AWS": iam.get_user(UserName=name)["User"]["Arn"]}, "Action": "sts:AssumeRole"})
    iam.create_role(RoleName=name, AssumeRolePolicyDocument=trust)
    iam.update_role(RoleName=name, MaxSessionDuration=7200)
    assert iam.get_role(RoleName=name)["Role"]["MaxSessionDuration"] == 7200
    iam.delete_role(RoleName=name)


def session_api(server, service, credentials):
    return api(server, service, (credentials["AccessKeyId"], credentials["SecretAccessKey"]), credentials["SessionToken"])


def test_a_federated_user_has_what_both_policies_allow(server, s3, iam, user, bucket):
    name, keys = user
    for key in ("a/1", "b/1"):
        s3.put_object(Bucket=bucket, Key=key, Body=b"body")
    sts = api(server, "sts", keys)
    account = sts.get_caller_identity()["Account"]
    arn = f"arn:aws:sts::{account}:federated-user/guest"
    narrow = policy(allow("s3:*", f"{bucket}/a/*"))
    assert denied(lambda: sts.get_federation_token(Name="guest", Policy=narrow))
    iam.put_user_policy(UserName=name, PolicyName="p", PolicyDocument=policy(
        allow("s3:GetObject", f"{bucket}/*"), {"Effect": "Allow", "Action": "sts:GetFederationToken", "Resource": arn}))
    assert denied(lambda: sts.get_federation_token(Name="other", Policy=narrow))
    assert denied(lambda: sts.get_federation_token(Name="guest", Policy=narrow, Tags=[{"Key": "a", "Value": "1"}]))
    assert error_of(lambda: sts.get_federation_token(Name="a/b"))[:2] == (400, "ValidationError")
    assert error_of(lambda: sts.get_federation_token(Name="guest", Policy="{"))[:2] == (400, "MalformedPolicyDocument")

    answer = sts.get_federation_token(Name="guest", Policy=narrow)
    assert answer["FederatedUser"] == {"FederatedUserId": f"{account}:guest", "Arn": arn}
    assert session_api(server, "sts", answer["Credentials"]).get_caller_identity()["Arn"] == arn
    guest = session_client(server, answer["Credentials"])
    assert guest.get_object(Bucket=bucket, Key="a/1")["Body"].read() == b"body"
    assert denied(lambda: guest.get_object(Bucket=bucket, Key="b/1"))
    assert denied(lambda: guest.put_object(Bucket=bucket, Key="a/2"))
    without = session_client(server, sts.get_federation_token(Name="guest")["Credentials"])
    assert denied(lambda: without.get_object(Bucket=bucket, Key="a/1"))

    # What a bucket's policy gives the user is limited by the session's policy, too. What it denies the user, it denies the session.
    issuer = {"AWS": iam.get_user(UserName=name)["User"]["Arn"]}
    s3.put_bucket_policy(Bucket=bucket, Policy=policy(
        allow("s3:PutObject", f"{bucket}/*", Principal=issuer), allow("s3:GetObject", f"{bucket}/a/1", Principal=issuer, Effect="Deny")))
    guest.put_object(Bucket=bucket, Key="a/2")
    assert denied(lambda: guest.put_object(Bucket=bucket, Key="b/2"))
    assert denied(lambda: without.put_object(Bucket=bucket, Key="a/2"))
    assert denied(lambda: guest.get_object(Bucket=bucket, Key="a/1"))
    guest.get_object(Bucket=bucket, Key="a/2")
    iam.delete_user_policy(UserName=name, PolicyName="p")
    assert denied(lambda: guest.get_object(Bucket=bucket, Key="a/2"))


def test_a_federated_user_of_the_root_user_is_no_root_user(server, s3, bucket):
    sts = api(server, "sts")
    own = allow("s3:PutObject", f"{bucket}/${{aws:PrincipalTag/home}}/*", Condition={"StringEquals": {"aws:PrincipalType": "FederatedUser"}})
    credentials = sts.get_federation_token(Name="guest", Policy=policy(own), Tags=[{"Key": "home", "Value": "a"}])["Credentials"]
    assert credentials["Expiration"].timestamp() <= time.time() + 3600
    guest = session_client(server, credentials)
    guest.put_object(Bucket=bucket, Key="a/1")
    assert denied(lambda: guest.put_object(Bucket=bucket, Key="b/1"))
    assert denied(lambda: guest.delete_bucket_policy(Bucket=bucket))
    assert denied(session_client(server, sts.get_federation_token(Name="guest")["Credentials"]).list_buckets)
    managed = sts.get_federation_token(Name="guest", PolicyArns=[{"arn": "arn:aws:iam::aws:policy/readonly"}])["Credentials"]
    session_client(server, managed).get_object(Bucket=bucket, Key="a/1")
    assert denied(lambda: session_client(server, managed).put_object(Bucket=bucket, Key="a/1"))

    # No policy opens IAM or STS to it, and no session can make one.
    whole = sts.get_federation_token(Name="guest", Policy=policy({"Effect": "Allow", "Action": "*", "Resource": "*"}))["Credentials"]
    assert denied(session_api(server, "iam", whole).list_users)
    assert denied(lambda: session_api(server, "sts", whole).get_access_key_info(AccessKeyId="A" * 20))
    assert denied(lambda: session_api(server, "sts", sts.get_session_token()["Credentials"]).get_federation_token(Name="guest"))
    wait_until(lambda: any("GetFederationToken" in line and "Name=guest" in line for _, line in server.lines), 30, server.log_tail)
