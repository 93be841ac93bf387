"""Published keys stay on loopback, and no message repeats the password of a URL. No test here opens a port."""

import os
import subprocess

import pytest
from support.admin import rustfs_admin
from support.server import BINARY

OWN_KEYS = {"RUSTFS_SECRET_KEY": "a-secret-of-this-test"}
PASSWORD = "open/sesame"
URL = f"http://me:{PASSWORD}@127.0.0.1:1"


def check(tmp_path, text, environment, *arguments):
    (tmp_path / "server.yaml").write_text(text)
    command = [BINARY, "--config", tmp_path / "server.yaml", "--data", tmp_path / "data", "--check-config", *arguments]
    run = subprocess.run(command, check=False, capture_output=True, text=True, timeout=60, env={**os.environ, **environment})
    return run.returncode, run.stdout + run.stderr


@pytest.mark.parametrize("text, environment, key", [
    ("s3: {address: ':9000'}", {}, "s3.secret_key"),
    ("", {"RUSTFS_GRPC_ADDRESS": "[::]:9200", "RUSTFS_ACCESS_KEY": "operator"}, "s3.secret_key"),
    ("s3: {address: ':9000'}\nbootstrap: {users: [{name: app, access_key: app, secret_key: minioadmin}]}", OWN_KEYS,
     "bootstrap.users[0].secret_key"),
])
def test_published_keys_are_refused_beyond_loopback(tmp_path, text, environment, key):
    code, output = check(tmp_path, text, environment)
    assert code == 78 and f"{key}: is publicly known, and" in output, output
    assert check(tmp_path, text.replace("minioadmin", "a-secret-of-the-app"), environment | OWN_KEYS)[0] == 0


def test_the_server_shows_no_password(tmp_path):
    text = f"""
notifications: {{webhooks: [{{name: app, url: '{URL}'}}]}}
encryption: {{vault: {{url: '{URL}'}}}}
openid: {{providers: [{{issuer: '{URL}', client_ids: [s3]}}]}}
console: {{s3_url: '{URL}', address: 'me:{PASSWORD}@127.0.0.1:1'}}
admin: {{hosts: ['{URL}']}}
"""
    code, output = check(tmp_path, text, {})
    assert code == 78 and "sesame" not in output and output.count("contains a user name or a password") == 5, output
    code, output = check(tmp_path, "", {}, URL)
    assert code == 64 and "sesame" not in output and "http://…@127.0.0.1:1" in output, output


@pytest.mark.parametrize("arguments, cause", [
    (["metadata", "status", "--endpoint", URL], "contains a user name or a password"),
    (["migrate", "--from", URL, "--to", "http://127.0.0.1:1"], "contains a user name or a password"),
    (["metadata", "snapshot", "inspect", "--from", f"s3://me:{PASSWORD}@bucket/key"], "cannot contain keys"),
    (["quota", "set", "--bucket", f"s3://me:{PASSWORD}@bucket", "--bytes", "1GiB", "--endpoint", "127.0.0.1:1"], "only its name"),
])
def test_the_command_line_shows_no_password(arguments, cause):
    run = rustfs_admin(*arguments)
    assert run.code == 64 and cause in run.err and "sesame" not in run.out + run.err, run
