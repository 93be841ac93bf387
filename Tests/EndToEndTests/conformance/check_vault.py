"""Data keys wrapped by the transit engine of a real Vault, in development mode on loopback."""

import concurrent.futures
import http.client
import json
import os
import re
import signal
import ssl
import subprocess
import time

import pytest
from support.admin import ask
from support.clients import error_of
from support.cluster import ROOT, free_port_row, wait_until
from support.keys import Objects, new_key, rewrap, unavailable, wait_for_gauge
from support.server import freeze

ROOT_TOKEN = "root-of-this-test"
POLICY = re.search(r"```hcl\n(.*?)```", (ROOT / "docs/reference/encryption.md").read_text(), re.DOTALL)[1]


class Vault:
    def __init__(self, directory):
        # It also listens on the next port.
        self.port, self.log = free_port_row(2), directory / "vault.log"
        self.authority, self.token_file = directory / "tls" / "vault-ca.pem", directory / "token"
        self.authority.parent.mkdir()
        with self.log.open("w") as log:
            self.process = subprocess.Popen(
                ["vault", "server", "-dev-tls", f"-dev-tls-cert-dir={self.authority.parent}", "-dev-no-store-token",
                 f"-dev-root-token-id={ROOT_TOKEN}", f"-dev-listen-address=127.0.0.1:{self.port}"],
                stdout=log, stderr=log, env={"PATH": os.environ["PATH"], "HOME": str(directory), "CHECKPOINT_DISABLE": "1"})

    def call(self, path, /, method="POST", **fields):
        context = ssl.create_default_context(cafile=self.authority)
        connection = http.client.HTTPSConnection("127.0.0.1", self.port, timeout=30, context=context)
        connection.request(method, f"/v1/{path}", json.dumps(fields) if fields else None, {"X-Vault-Token": ROOT_TOKEN})
        response = connection.getresponse()
        body = response.read()
        connection.close()
        assert response.status < 300, body
        return json.loads(body or "{}")

    def new_token(self, period="1h"):
        token = self.call("auth/token/create", policies=["rustfs"], period=period)["auth"]["client_token"]
        self.token_file.write_text(token + "\n")
        return token

    def settings(self, more="default_key: main", seconds=20):
        return (f"encryption: {{{more}, vault: {{url: 'https://127.0.0.1:{self.port}', token_file: {self.token_file},"
                f" ca_file: {self.authority}, mount: transit/, timeout_seconds: {seconds}}}}}\n")


@pytest.fixture
def vault(tmp_path):
    vault = Vault(tmp_path)
    try:
        wait_until(lambda: "Root Token:" in vault.log.read_text(), 60, vault.log.read_text)
        vault.call("sys/mounts/transit", type="transit")
        vault.call("sys/policies/acl/rustfs", policy=POLICY)
        for name in ("main", "tax"):
            vault.call(f"transit/keys/{name}")
        yield vault
    finally:
        vault.process.kill()
        vault.process.wait()


def test_three_nodes_use_and_rotate_keys_with_the_documented_policy(vault, own_cluster):
    vault.new_token()
    nodes = own_cluster(extra=vault.settings()).start().nodes
    objects = Objects(nodes[0])
    with concurrent.futures.ThreadPoolExecutor(50) as pool:
        list(pool.map(objects.put, map(str, range(50))))
    objects.put("large", "arn:aws:kms:tax", size=300_000)
    assert error_of(lambda: objects.put("typo", "txa"))[:2] == (400, "KMS.NotFoundException")

    vault.call("transit/keys/tax/rotate")
    vault.call("transit/keys/tax/config", min_decryption_version=2)
    assert "'tax' (version v1)" in unavailable(lambda: objects.get("large"))
    vault.call("transit/keys/tax/config", min_decryption_version=1)
    assert rewrap(nodes[1]) == (1, [("vault", "main", 50, 0, 0), ("vault", "tax", 1, 0, 0)])
    vault.call("transit/keys/tax/config", min_decryption_version=2)
    objects.check(nodes[2])


def test_requests_wait_out_a_rate_limit(vault, own_cluster):
    vault.new_token()
    node = own_cluster(count=1, extra=vault.settings()).start().nodes[0]
    objects = Objects(node)
    vault.call("sys/quotas/config", enable_rate_limit_response_headers=True)
    vault.call("sys/quotas/rate-limit/slow", path="transit/", rate=2)
    for number in range(6):
        objects.put(str(number))
    objects.check(node)


def test_a_wrong_key_id_changes_nothing_even_with_a_root_token(vault, own_cluster):
    vault.token_file.write_text(ROOT_TOKEN)
    objects = Objects(own_cluster(count=1, extra=vault.settings()).start().nodes[0])
    for key_id in ("txa", "../keys/new", "tax?x", "tax/", "%74ax", ".."):
        assert error_of(lambda key_id=key_id: objects.put("typo", key_id))[:2] == (400, "KMS.NotFoundException"), key_id
    assert vault.call("transit/keys", "LIST")["data"]["keys"] == ["main", "tax"]


def test_objects_move_from_a_keyring_to_vault_and_back(vault, own_cluster, tmp_path):
    vault.new_token()
    keyring = tmp_path / "keyring"
    keyring.write_text(new_key("main") + new_key("own") + new_key("tax"))
    cluster = own_cluster(count=1, extra=f"encryption: {{keyring_file: {keyring}}}\n").start()
    node = cluster.nodes[0]
    objects = Objects(node)
    for key_id in (None, "own", "tax"):
        objects.put(str(key_id), key_id)
    for source in ("vault", "keyring"):
        assert node.stop() == 0
        cluster.extra = vault.settings(f"keyring_file: {keyring}, prefer: {source}")
        cluster.write_configuration(node)
        cluster.start()
        assert rewrap(node) == (2, sorted([(source, "main", 1, 0, 0), ("keyring", "own", 1, 0, 0), (source, "tax", 1, 0, 0)]))
        objects.check(node)


def test_the_node_names_each_outage_serves_the_rest_and_recovers(vault, own_cluster):
    node = own_cluster(count=1, extra=vault.settings(seconds=2)).start().nodes[0]
    objects = Objects(node)
    assert "token_file" in unavailable(lambda: objects.put("secret"))
    token = vault.new_token(period="8s")
    objects.put("secret")
    wait_until(lambda: "last_renewal" in vault.call("auth/token/lookup", token=token)["data"], 30, "the token is renewed")

    def fails(reason):
        assert reason in unavailable(lambda: objects.get("secret"))
        start = time.monotonic()
        assert reason in unavailable(lambda: objects.put("other"))
        assert time.monotonic() - start < 2
        wait_for_gauge(node, 1)
        assert reason in str(ask(node, "GET", "/encryption")[1]["problems"])
        objects.s3.put_object(Bucket=objects.bucket, Key="plain", Body=b"plain")
        assert objects.get("plain") == b"plain" and node.is_ready()
        assert objects.s3.head_object(Bucket=objects.bucket, Key="secret")["ContentLength"] == 100

    def recovers():
        wait_for_gauge(node, 0)
        objects.check(node)

    vault.call("auth/token/revoke", token=token)
    fails("rejects this node's token")
    vault.new_token()
    recovers()
    vault.call("sys/seal")
    fails("sealed")
    vault.call("sys/unseal", key=re.search(r"Unseal Key: ([\w+/=]+)", vault.log.read_text())[1])
    recovers()
    freeze(vault.process)
    fails("timed out")
    vault.process.send_signal(signal.SIGCONT)
    recovers()
    vault.process.kill()
    vault.process.wait()
    fails("Vault is unavailable")
    assert node.stop() == 0 and token not in node.log()
