"""The answers of a Vault cluster that a single real Vault does not give. script/conformance tests the real one."""

import http.server
import json
import threading

import pytest
from support.admin import rustfs_admin
from support.keys import Objects, rewrap, unavailable, wait_for_gauge


class Transit(http.server.BaseHTTPRequestHandler):
    """Gives `refusals` before it encrypts. Its ciphertext is the plaintext. `lies` says which answers for the key "tax" are wrong."""

    def do_GET(self):
        self.answer(200, {}, {"data": {}})

    def do_POST(self):
        fields = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        self.server.tokens.append(self.headers["X-Vault-Token"])
        if self.path.endswith("/tax") and self.server.lies and self.server.lies.pop(0):
            fields = dict.fromkeys(fields, "A" * 43 + "=")
        if self.server.refusals and "plaintext" in fields:
            self.server.refused.append(fields["plaintext"])
            self.answer(*self.server.refusals.pop(0), {"errors": ["not now"]})
        elif "plaintext" in fields:
            self.answer(200, {}, {"data": {"ciphertext": f"vault:v{self.server.version}:" + fields["plaintext"]}})
        else:
            self.answer(200, {}, {"data": {"plaintext": fields["ciphertext"].split(":")[-1]}})

    def answer(self, status, headers, document):
        body = json.dumps(document).encode()
        self.send_response_only(status)
        for name, value in (headers | {"Content-Length": len(body)}).items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)


@pytest.fixture
def vaults():
    servers = [http.server.ThreadingHTTPServer(("127.0.0.1", 0), Transit) for _ in range(2)]
    for server in servers:
        server.refusals, server.tokens, server.url = [], [], f"http://127.0.0.1:{server.server_port}"
        server.lies, server.refused, server.version = [], [], 1
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
    yield servers
    for server in servers:
        server.shutdown()
        server.server_close()


@pytest.fixture
def node(vaults, own_cluster, tmp_path):
    (tmp_path / "token").write_text("the-token")
    settings = f"encryption: {{default_key: main, vault: {{url: '{vaults[0].url}', token_file: {tmp_path}/token, timeout_seconds: 30}}}}\n"
    return own_cluster(count=1, extra=settings).start().nodes[0]


def test_passing_refusals_are_retried_and_only_a_standby_s_redirect_is_followed(vaults, node):
    standby, active = vaults
    objects, path = Objects(node), "/v1/transit/encrypt/main"
    wait_for_gauge(node, 0)
    circle = (307, {"Location": standby.url + path})
    standby.refusals = [(412, {}), (429, {}), (503, {}), circle, circle, (307, {"Location": active.url + path})]
    objects.put("secret")
    objects.check(node)
    for refusal, reason in [
        ((307, {"Location": active.url + "/sign-in"}), "redirects"), ((302, {"Location": active.url + path}), "redirects"),
        ((429, {"Retry-After": "3600"}), "not now"),
    ]:
        # The node tries a failed key again by itself, which would use up a single refusal.
        standby.refusals = [refusal] * 1000
        standby.refused = []
        assert reason in unavailable(lambda: objects.put("other"))
        assert len(standby.refused) == len(set(standby.refused)) > 0, "the same data key was sent again"
    assert active.tokens == ["the-token"]


def test_an_oversized_ciphertext_is_not_the_client_s_fault(vaults, node):
    objects = Objects(node)
    vaults[0].version = "1" * 20_000
    assert "too long to store" in unavailable(lambda: objects.put("secret", "tax"))


@pytest.mark.long_but_first
@pytest.mark.parametrize("operation", ["put", "start", "part", "rename"])
def test_one_wrong_answer_fails_a_write(vaults, node, operation):
    objects = Objects(node)
    s3, target = objects.s3, {"Bucket": objects.bucket, "Key": "good"}
    for key in ("good", "source"):
        objects.put(key, "tax")

    def start():
        return s3.create_multipart_upload(**target, ServerSideEncryption="aws:kms", SSEKMSKeyId="tax")["UploadId"]

    upload = start()
    write = {
        "put": lambda: objects.put("good", "tax"),
        "start": start,
        "part": lambda: s3.upload_part(**target, UploadId=upload, PartNumber=1, Body=b"part"),
        "rename": lambda: s3.rename_object(**target, RenameSource=f"{objects.bucket}/source"),
    }[operation]
    for lies in ([True], [False, True]):
        vaults[0].lies = lies
        assert "contradict" in unavailable(write)
        # The node tries a failed key again by itself, which must not use up the next wrong answer.
        wait_for_gauge(node, 0)
        objects.check(node)
    # A read asks once, and a write twice.
    vaults[0].lies = [False, False, False, True]
    objects.get("good")
    write()
    assert vaults[0].lies == [True]


def test_no_wrong_answer_makes_a_rewrap_lose_a_data_key(vaults, node):
    vault, objects = vaults[0], Objects(node)
    objects.put("good", "tax")
    # Two requests each find the current version, unwrap and wrap.
    for position in range(6):
        vault.version += 1
        vault.lies = [False] * position + [True]
        rustfs_admin("encryption", "rewrap", node=node)
        assert not vault.lies
        objects.check(node)
    vault.version += 1
    assert rewrap(node) == (1, [("vault", "tax", 1, 0, 0)])
    objects.check(node)
