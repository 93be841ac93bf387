"""A request reserves memory for its response beforehand. If it reserved much less, many at once could exhaust a node."""

import base64
import contextlib
import hashlib
import json
import select
import socket
from xml.etree import ElementTree

import boto3
import pytest
from support.cluster import wait_until
from test_account_shares import pools

MIB = 1 << 20


@pytest.fixture
def node(own_cluster):
    """Of a cluster, because a single server refuses at once to wait for a later state."""
    cluster = own_cluster(1)
    cluster.start()
    return cluster.node(1)


@pytest.fixture
def client(node):
    with contextlib.closing(node.client()) as client:
        assert client.request("PUT", "/reserved").status == 200
        yield client


@pytest.fixture
def iam(client):
    key, secret = client.access_key, client.secret_key
    endpoint = f"http://127.0.0.1:{client.port}"
    return boto3.client("iam", "us-east-1", endpoint_url=endpoint, aws_access_key_id=key, aws_secret_access_key=secret)


def policy(**fields):
    return json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", **fields}]})


def items_of_small_pages(iam, action, name, **arguments):
    pages = list(iam.get_paginator(action).paginate(PaginationConfig={"PageSize": 1000}, **arguments))
    assert max(int(page["ResponseMetadata"]["HTTPHeaders"]["content-length"]) for page in pages) < MIB
    return [item for page in pages for item in page[name]]


def digest(body):
    return {"content-md5": base64.b64encode(hashlib.md5(body).digest()).decode()}


def quotes(number, length):
    """Six times as long in a response."""
    return f"{number:04}".ljust(length, '"')


def deletion(objects):
    return f"<Delete>{''.join(f'<Object>{each}</Object>' for each in objects)}</Delete>".encode()


def assert_reserves_its_response(node, client, method, query, byte_count_min, body=b""):
    reply = client.request(method, "/reserved", query, body, digest(body))
    assert reply.status == 200 and len(reply.body) > byte_count_min
    wait_until(lambda: pools(node)["buffers"] == 0, 30, "nothing is held")

    # The same request again stays in progress: it waits for its body, or for a state that never comes.
    fields = {"host": f"{client.host}:{client.port}", "content-length": str(len(body))}
    fields.update(digest(body) if body else {"x-rustfs-min-index": str(1 << 40)})
    client.sign(method, "/reserved", query, body, fields)
    head = "".join(f"{name}: {value}\r\n" for name, value in fields.items())
    with socket.create_connection((client.host, client.port)) as connection:
        connection.sendall(f"{method} /reserved?{query} HTTP/1.1\r\n{head}\r\n".encode() + body[:-1])
        wait_until(lambda: pools(node)["buffers"] > len(reply.body), 8, f"{len(reply.body)} bytes are reserved")
        assert not select.select([connection], [], [], 0)[0], "it has been answered already"


def test_lifecycle_rules(node, client):
    action = "<Status>Enabled</Status><Expiration><Days>1</Days></Expiration>"
    rules = "".join(f"<Rule><ID>{quotes(n, 255)}</ID><Prefix>{quotes(n, 1024)}</Prefix>{action}</Rule>" for n in range(1000))
    body = f"<LifecycleConfiguration>{rules}</LifecycleConfiguration>".encode()
    assert client.request("PUT", "/reserved", "lifecycle=", body, digest(body)).status == 200
    assert_reserves_its_response(node, client, "GET", "lifecycle=", 7 * MIB)


@pytest.mark.parametrize("query", ["list-type=2&max-keys=150&metadata=true", "metadata=true&versions="])
def test_listed_metadata(node, client, query):
    for number in range(150):
        assert client.request("PUT", f"/reserved/{number}", headers={"content-disposition": quotes(number, 7000)}).status == 200
    assert_reserves_its_response(node, client, "GET", query, 5 * MIB)


@pytest.mark.parametrize("key_length, version_length", [(7200, 0), (3600, 3600)])
def test_deleted_keys(node, client, key_length, version_length):
    version = '"' * version_length
    body = deletion(f"<Key>{quotes(n, key_length)}</Key><VersionId>{version}</VersionId>" for n in range(1000))
    assert_reserves_its_response(node, client, "POST", "delete=", 5 * MIB, body)


def test_names_that_are_too_long_fail_alone(client):
    assert client.request("PUT", "/reserved/valid").status == 200
    objects = [f"<Key>{key}</Key>" for key in ("k" * 2048, "€" * 1000, "valid")]
    body = deletion([*objects, f"<Key>other</Key><VersionId>{'v' * 200}</VersionId>"])
    result = ElementTree.fromstring(client.request("POST", "/reserved", "delete=", body, digest(body)).body)
    assert [[each.findtext(f"{{*}}{name}") for name in ("Key", "VersionId", "Code")] for each in result] == [
        ["k" * 2048, None, "KeyTooLongError"],
        ["€" * 682 + "\ufffd", None, "KeyTooLongError"],
        ["valid", None, None],
        ["other", "v" * 128, "NoSuchVersion"],
    ]
    assert client.request("HEAD", "/reserved/valid").status == 404


def test_a_list_of_no_etags_matches_nothing(client):
    assert client.request("PUT", "/reserved/kept").status == 200
    body = deletion(["<Key>kept</Key><ETag>,</ETag>"])
    assert client.request("POST", "/reserved", "delete=", body, digest(body)).code == "PreconditionFailed"
    assert client.request("HEAD", "/reserved/kept").status == 200


def test_simulations_end_a_page_by_its_size(iam):
    key, resources = "aws:PrincipalTag/" + "k" * 9000, [f"arn:aws:s3:::{number}" for number in range(200)]
    policies = [policy(Action="s3:*", Resource="*", Condition={"Null": {key: "false"}})]
    results = items_of_small_pages(
        iam, "simulate_custom_policy", "EvaluationResults", PolicyInputList=policies, ActionNames=["s3:ListBucket"], ResourceArns=resources
    )
    assert [(each["EvalResourceName"], each["MissingContextValues"]) for each in results] == [(each, [key]) for each in resources]


def test_roles_end_a_page_by_their_size(iam):
    trust = policy(Action="sts:AssumeRole", Principal={"AWS": "*"}, Condition={"StringEquals": {"sts:ExternalId": "/" * 9000}})
    names = [f"r{number:02}" for number in range(70)]
    for name in names:
        iam.create_role(RoleName=name, AssumeRolePolicyDocument=trust)
    assert [role["RoleName"] for role in items_of_small_pages(iam, "list_roles", "Roles")] == names
    pages = iam.get_paginator("get_account_authorization_details").paginate(Filter=["Role"])
    assert [len(page["RoleDetailList"]) for page in pages] == [58, 12]


def test_parameters_are_counted(client, iam):
    assert client.request("GET", "/reserved", "&".join(["a="] * 2048)).status == 200
    refusal = client.request("GET", "/reserved", "&".join(["a="] * 2049))
    assert (refusal.status, refusal.code) == (400, "InvalidRequest")
    with pytest.raises(iam.exceptions.ClientError, match="InvalidRequest.*at most 2048 parameters"):
        iam.get_account_authorization_details(Filter=["User"] * 2048)
