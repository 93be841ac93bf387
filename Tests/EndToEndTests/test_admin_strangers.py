"""What other users of the machine, the visitors of a proxy and callers without a token get from the administration port."""

import json
import os
import re
import socket

import pytest
import requests
from support.admin import check, rustfs_admin
from support.clients import make_client
from support.server import USERS, Server, wait_for, write_configuration

TOKEN, METRICS_TOKEN = "the-token-of-administrators", "the-token-of-prometheus"
NOBODY = 65534
# The store refuses connections, so that the status has a problem to tell of.
STORE = "stores: [{name: acme-store, url: 'http://127.0.0.1:%d', bucket: acme-far, access_key: far-access, secret_key: far-secret-key}]\n"
NAMES = re.compile("acme|alice")


@pytest.fixture(scope="module")
def start(workspace):
    servers = []
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))

        def start(**environment):
            name = f"strangers-{len(servers)}"
            configuration = write_configuration(workspace / f"{name}.yaml", STORE % closed.getsockname()[1])
            servers.append(server := Server(workspace / name, configuration, environment=environment))
            server.port = int(server.start().admin_url.rpartition(":")[2])
            make_client(server, "alice").create_bucket(Bucket="acme-plans")
            quota = ("quota", "set", "--bucket", "acme-plans", "--objects", 1, "--endpoint", server.admin_url)
            assert rustfs_admin(*quota, environment=environment).code == 0
            make_client(server, "alice").put_object(Bucket="acme-plans", Key="plan", Body=b"12345")
            return server

        yield start
    for server in servers:
        server.kill()


@pytest.fixture(scope="module")
def without_token(start):
    return start()


def connect(server, user=None, host="127.0.0.1"):
    """A socket belongs to the user who has created it."""
    if user and os.geteuid() != 0:
        pytest.skip("only root can act as another user")
    own = os.geteuid()
    os.seteuid(user or own)
    try:
        connection = socket.socket(socket.AF_INET6 if ":" in host else socket.AF_INET)
    finally:
        os.seteuid(own)
    connection.settimeout(60)
    connection.connect((host, server.port))
    return connection


def message(server, path, document=None, version="1.1", **fields):
    body = json.dumps(document) if document else ""
    fields = {"Host": f"127.0.0.1:{server.port}", "Connection": "close", "Content-Type": "application/json", **fields}
    head = "".join(f"{name}: {value}\r\n" for name, value in fields.items())
    return f"{'POST' if document else 'GET'} {path} HTTP/{version}\r\n{head}Content-Length: {len(body)}\r\n\r\n{body}".encode()


def ask(server, path, document=None, user=None, host="127.0.0.1", **options):
    with connect(server, user, host) as connection:
        connection.sendall(message(server, path, document, **options))
        head, _, body = connection.makefile("rb").read().decode().partition("\r\n\r\n")
    return int(head.split()[1]), body


def expect_stranger(server, reason, **options):
    status, text = ask(server, "/iam", {"action": "ListUsers"}, **options)
    assert status == 403 and reason in text and "admin.token_file" in text, text
    for path in ("/metrics", "/metadata/status"):
        status, text = ask(server, path, **options)
        assert status == 200 and not NAMES.search(text), text


@pytest.mark.parametrize("host", ["127.0.0.1", "::ffff:127.0.0.1"])
def test_only_the_servers_user_administers_without_a_token(without_token, host):
    if ":" in host and not os.path.exists("/proc/net/tcp6"):
        pytest.skip("the kernel lacks IPv6")
    assert ask(without_token, "/iam", {"action": "ListUsers"}, host=host)[0] == 200
    assert 'bucket="acme-plans"' in ask(without_token, "/metrics", host=host)[1]
    expect_stranger(without_token, f"user {NOBODY}", user=NOBODY, host=host)


def test_a_user_who_hangs_up_at_once_is_not_taken_for_root(without_token):
    for number in range(20):
        with connect(without_token, NOBODY) as connection:
            connection.sendall(message(without_token, "/iam", {"action": "CreateUser", "parameters": {"UserName": f"u{number}"}}))
    assert ask(without_token, "/iam", {"action": "CreateUser", "parameters": {"UserName": "last"}})[0] == 200
    assert re.findall(r'"UserName":"(\w+)"', ask(without_token, "/iam", {"action": "ListUsers"})[1]) == ["last"]


@pytest.mark.parametrize("sign", [
    {"Forwarded": "for=192.0.2.1"}, {"X-Forwarded-Proto": "https"}, {"x-real-ip": "192.0.2.1"}, {"Via": "1.1 proxy"},
    {"version": "1.0"}, {"Host": "127.0.0.1:1"}, {"Host": "localhost"},
], ids=str)
def test_the_visitor_of_a_proxy_is_a_stranger(without_token, sign):
    expect_stranger(without_token, "through a proxy", **sign)


def test_a_stranger_cannot_sign_in_with_the_published_keys(without_token):
    keys = dict(zip(("access_key", "secret_key"), USERS["root"]))
    assert ask(without_token, "/console/api/sign-in", keys)[0] == 200
    assert "PublicCredentials" in ask(without_token, "/console/api/sign-in", keys, Via="1.1 proxy")[1]
    assert "PublicCredentials" in ask(without_token, "/console/api/sign-in", keys, user=NOBODY)[1]


def test_names_need_a_token_and_that_of_the_metrics_only_reads(start, tmp_path):
    (file := tmp_path / "metrics-token").write_text(METRICS_TOKEN)
    server = start(RUSTFS_ADMIN_TOKEN=TOKEN, RUSTFS_ADMIN_METRICS_TOKEN_FILE=str(file))

    def get(path, token=None):
        return requests.get(server.admin_url + path, headers={"Authorization": f"Bearer {token}"} if token else {}, timeout=60)

    def summary(token=None):
        return wait_for(lambda: "outside" in (status := get("/metadata/status", token).json()) and status)

    wait_for(lambda: summary(TOKEN)["outside"]["stores"][0].get("problem"), 60, "the store's problem")
    for token in (TOKEN, METRICS_TOKEN):
        assert summary(token)["quotas_near_limit"][0]["name"] == "acme-plans" and "names_hidden" not in summary(token)
        assert all(label in get("/metrics", token).text for label in ('bucket="acme-plans"', 'account="alice"', 'store="acme-store"'))
    assert get("/quotas", METRICS_TOKEN).status_code == 401

    for token in (None, "a-token-that-is-wrong"):
        status, page = summary(token), get("/metrics", token).text
        check("GET", "/metadata/status", 200, status)
        assert not NAMES.search(json.dumps(status) + page) and status["names_hidden"]
        alias = status["quotas_near_limit"][0]["name"]
        assert f'bucket_bytes{{bucket="{alias}"}} 5\n' in page and f'quota_used_objects{{name="{alias}",scope="bucket"}} 1\n' in page
        assert re.search(r'outside_up\{store="hidden-\w+"\} 0', page)
    assert "--token-file" in rustfs_admin("metadata", "status", "--endpoint", server.admin_url).out

    server.kill()
    assert f'bucket="{alias}"' in server.start().admin("/metrics")[1]
