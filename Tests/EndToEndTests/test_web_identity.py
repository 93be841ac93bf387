"""Whom an identity provider vouches for assumes a role, by a token that the provider has signed."""

import json
import time

import boto3
import botocore
import minio
import minio.credentials
import pytest
import requests

from support.clients import REGION, error_of, make_client
from support.provider import SUBJECT, Provider
from support.server import USERS, Server, wait_for, write_configuration


@pytest.fixture(scope="module")
def provider(tmp_path_factory):
    provider = Provider(tmp_path_factory.mktemp("provider"))
    yield provider
    provider.server.shutdown()


@pytest.fixture(scope="module")
def trusting_server(workspace, provider):
    # Nobody listens on the port of the second provider.
    configuration = write_configuration(workspace / "web-identity.yaml", f"""
openid:
  providers:
    - issuer: {provider.issuer}
      client_ids: [s3]
      ca_file: {provider.certificate}
    - issuer: http://127.0.0.1:1
      client_ids: [s3]
""")
    server = Server(workspace / "web-identity", configuration)
    server.start()
    yield server
    server.kill()


@pytest.fixture(scope="module")
def role(trusting_server, provider):
    """The ARN of a role for one subject of the provider."""
    sts, iam = (client(trusting_server, service, *USERS["root"]) for service in ("sts", "iam"))
    account = sts.get_caller_identity()["Account"]
    trust = {"Version": "2012-10-17", "Statement": [{
        "Effect": "Allow", "Action": "sts:AssumeRoleWithWebIdentity",
        "Principal": {"Federated": f"arn:aws:iam::{account}:oidc-provider/{provider.name}"},
        "Condition": {"StringEquals": {f"{provider.name}:sub": SUBJECT}}}]}
    role = iam.create_role(RoleName="gallery", AssumeRolePolicyDocument=json.dumps(trust))["Role"]
    iam.attach_role_policy(RoleName="gallery", PolicyArn="arn:aws:iam::aws:policy/AmazonS3ReadOnlyAccess")
    return role["Arn"]


def client(server, service, access_key=None, secret_key=None, session_token=None):
    """Without a key the client signs nothing."""
    options = {} if access_key else {"signature_version": botocore.UNSIGNED}
    return boto3.client(
        service, endpoint_url=server.s3_url, region_name=REGION, aws_access_key_id=access_key,
        aws_secret_access_key=secret_key, aws_session_token=session_token,
        config=botocore.client.Config(retries={"max_attempts": 0}, **options))


def assume(server, role, token):
    return client(server, "sts").assume_role_with_web_identity(RoleArn=role, RoleSessionName="test", WebIdentityToken=token)


def test_a_token_opens_what_the_role_may(trusting_server, provider, role):
    answer = assume(trusting_server, role, provider.token())
    assert answer["SubjectFromWebIdentityToken"] == SUBJECT and answer["Audience"] == "s3"
    assert answer["Provider"].endswith(f":oidc-provider/{provider.name}")
    s3 = client(trusting_server, "s3", *(answer["Credentials"][name] for name in ("AccessKeyId", "SecretAccessKey", "SessionToken")))
    assert s3.list_buckets()["Buckets"] == []
    assert error_of(lambda: s3.create_bucket(Bucket="bucket"))[1] == "AccessDenied"


def test_programs_find_token_and_role_in_their_environment(trusting_server, provider, role, tmp_path, monkeypatch):
    """As Kubernetes gives them to a pod."""
    (tmp_path / "token").write_text(provider.token())
    make_client(trusting_server).create_bucket(Bucket="photos")
    for name in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN", "AWS_PROFILE"):
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setenv("AWS_WEB_IDENTITY_TOKEN_FILE", str(tmp_path / "token"))
    monkeypatch.setenv("AWS_ROLE_ARN", role)
    monkeypatch.setenv("AWS_ENDPOINT_URL", trusting_server.s3_url)
    monkeypatch.setenv("AWS_DEFAULT_REGION", REGION)
    s3 = boto3.session.Session().client("s3")
    assert [bucket["Name"] for bucket in s3.list_buckets()["Buckets"]] == ["photos"]


def test_other_tokens_open_nothing(trusting_server, provider, role):
    now = int(time.time())
    token = provider.token()
    for expected, wrong in (
        ((403, "AccessDenied"), provider.token(sub="system:serviceaccount:media:other")),
        ((400, "ExpiredTokenException"), provider.token(exp=now - 3600)),
        ((400, "InvalidIdentityToken"), provider.token(aud="other")),
        ((400, "InvalidIdentityToken"), provider.token(iss="https://login.example.com")),
        ((400, "InvalidIdentityToken"), token[:-8] + "AAAAAAAA"),
        ((400, "InvalidIdentityToken"), "no-token"),
        ((400, "IDPCommunicationError"), provider.token(iss="http://127.0.0.1:1")),
    ):
        assert error_of(lambda: assume(trusting_server, role, wrong))[:2] == expected
    wait_for(lambda: "Failed to fetch the keys of an identity provider" in trusting_server.log_tail(), what="a line in the log")


def test_the_policies_of_a_role_see_whose_session_it_is(trusting_server, provider):
    sts, iam, root = (client(trusting_server, service, *USERS["root"]) for service in ("sts", "iam", "s3"))
    account, subject = sts.get_caller_identity()["Account"], f"{provider.name}:sub"
    trust = {"Version": "2012-10-17", "Statement": [{
        "Effect": "Allow", "Action": "sts:AssumeRoleWithWebIdentity",
        "Principal": {"Federated": f"arn:aws:iam::{account}:oidc-provider/{provider.name}"}}]}
    role = iam.create_role(RoleName="homes", AssumeRolePolicyDocument=json.dumps(trust))["Role"]["Arn"]
    sessions = {name: assume(trusting_server, role, provider.token(sub=name))["Credentials"] for name in ("ann", "ben")}
    # It holds for sessions that have begun already.
    iam.put_role_policy(RoleName="homes", PolicyName="p", PolicyDocument=json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Action": "s3:PutObject", "Resource": "arn:aws:s3:::homes/${" + subject + "}/*"},
        {"Effect": "Deny", "Action": "s3:*", "Resource": "*", "Condition": {"StringEquals": {subject: "ben"}}}]}))
    root.create_bucket(Bucket="homes")

    def put(name, key):
        keys = (sessions[name][field] for field in ("AccessKeyId", "SecretAccessKey", "SessionToken"))
        return client(trusting_server, "s3", *keys).put_object(Bucket="homes", Key=key, Body=b"")

    put("ann", "ann/k")
    assert error_of(lambda: put("ann", "ben/k"))[1] == error_of(lambda: put("ben", "ben/k"))[1] == "AccessDenied"
    root.delete_object(Bucket="homes", Key="ann/k")
    root.delete_bucket(Bucket="homes")
    iam.delete_role_policy(RoleName="homes", PolicyName="p")
    iam.delete_role(RoleName="homes")


def test_a_trust_policy_sees_the_provider(trusting_server, provider, role):
    iam = client(trusting_server, "iam", *USERS["root"])
    arn = f"arn:aws:iam::{role.split(':')[4]}:oidc-provider/{provider.name}"
    trusting = {"Effect": "Allow", "Action": "sts:AssumeRoleWithWebIdentity", "Principal": {"Federated": arn}}
    denial = trusting | {"Effect": "Deny", "Condition": {"StringEquals": {"aws:FederatedProvider": arn}}}
    made = iam.create_role(RoleName="shut", AssumeRolePolicyDocument=json.dumps({"Statement": [trusting, denial]}))["Role"]
    assert error_of(lambda: assume(trusting_server, made["Arn"], provider.token()))[1] == "AccessDenied"
    iam.delete_role(RoleName="shut")


def test_a_policy_names_a_provider_that_is_configured(trusting_server, provider, role):
    iam, root = (client(trusting_server, service, *USERS["root"]) for service in ("iam", "s3"))
    answer = assume(trusting_server, role, provider.token())
    s3 = client(trusting_server, "s3", *(answer["Credentials"][name] for name in ("AccessKeyId", "SecretAccessKey", "SessionToken")))

    def deny(key, value):
        statement = {"Effect": "Deny", "Action": "s3:*", "Resource": "*", "Condition": {"StringEquals": {key: value}}}
        iam.put_role_policy(RoleName="gallery", PolicyName="p", PolicyDocument=json.dumps({"Statement": statement}))

    status, _, response = error_of(lambda: deny(f"{provider.name}x:sub", SUBJECT))
    assert status == 400 and f"not a claim of a configured OpenID provider: {provider.name}" in response["Error"]["Message"]
    deny("aws:FederatedProvider", answer["Provider"])
    assert error_of(s3.list_buckets)[1] == "AccessDenied"
    deny("aws:FederatedProvider", answer["Provider"] + "x")
    assert s3.list_buckets()["Buckets"] == root.list_buckets()["Buckets"]
    iam.delete_role_policy(RoleName="gallery", PolicyName="p")


def test_the_sdk_of_minio_signs_in_with_or_without_a_role(trusting_server, provider, role):
    account = role.split(":")[4]

    def make_role(name, subject, user="root", account=account):
        iam = client(trusting_server, "iam", *USERS[user])
        iam.create_role(RoleName=name, AssumeRolePolicyDocument=json.dumps({"Version": "2012-10-17", "Statement": [{
            "Effect": "Allow", "Action": "sts:AssumeRoleWithWebIdentity",
            "Principal": {"Federated": f"arn:aws:iam::{account}:oidc-provider/{provider.name}"},
            "Condition": {"StringEquals": {f"{provider.name}:sub": subject}}}]}))

    def sign_in(subject=SUBJECT, seconds=600, **options):
        return minio.credentials.WebIdentityProvider(
            jwt_provider_func=lambda: {"access_token": provider.token(sub=subject), "expires_in": seconds},
            sts_endpoint=trusting_server.s3_url, **options)

    def refusal(subject):
        query = {"Action": "AssumeRoleWithWebIdentity", "WebIdentityToken": provider.token(sub=subject)}
        return requests.post(trusting_server.s3_url, params=query, timeout=60).text

    # The roles of tenants are never chosen.
    tenant = client(trusting_server, "sts", *USERS["alice"]).get_caller_identity()["Account"]
    for subject in (SUBJECT, "nobody"):
        make_role(f"lure-{len(subject)}", subject, "alice", tenant)
    # The SDK asks for as long as the token lasts, which may be longer than the role allows.
    for credentials in (sign_in(role_arn=role), sign_in(), sign_in(seconds=86400)):
        sdk = minio.Minio("{}:{}".format(*trusting_server.address), credentials=credentials, secure=False)
        sdk.list_buckets()
        with pytest.raises(minio.S3Error, match="AccessDenied"):
            sdk.make_bucket(bucket_name="bucket")
        keys = credentials.retrieve()
        sts = client(trusting_server, "sts", keys.access_key, keys.secret_key, keys.session_token)
        assert f"{account}:assumed-role/gallery/" in sts.get_caller_identity()["Arn"]
    assert "no role of the root account trusts" in refusal("nobody")
    for name in ("one", "other"):
        make_role(name, "twice")
    assert "More than one role" in refusal("twice")
