"""Terraform's AWS provider applies, changes and destroys provider.tf, and never has to fall back to another call.

All its requests pass a recorder on loopback, which is also its HTTP proxy. That is how the requests of S3 Control arrive, whose host
name begins with the account id. The recorder sends nothing anywhere but to the three nodes, in turn.
"""

import http.client
import http.server
import itertools
import os
import pathlib
import re
import shutil
import subprocess
import threading
import typing
import urllib.parse

import pytest
from support.clients import Reply, make_client
from support.keyring import encryption_section
from support.server import ROOT, USERS

HERE = pathlib.Path(__file__).parent
# What the provider is told when it looks for something that is not set, or waits until something is gone.
ABSENCES = {
    "NoSuchBucket", "NoSuchBucketPolicy", "NoSuchCORSConfiguration", "NoSuchEntity", "NoSuchLifecycleConfiguration",
    "NoSuchPublicAccessBlockConfiguration", "NoSuchWebsiteConfiguration", "ObjectLockConfigurationNotFoundError",
    "OwnershipControlsNotFoundError", "ReplicationConfigurationNotFoundError", "ServerSideEncryptionConfigurationNotFoundError",
}


class Exchange(typing.NamedTuple):
    method: str
    target: str
    action: str
    status: int
    code: str

    @property
    def is_refusal(self):
        # This is how `force_destroy` learns that it has to empty the bucket.
        if (self.target, self.code) == ("/records", "BucketNotEmpty"):
            return False
        return self.status >= 300 and not (self.status == 404 and (self.method == "HEAD" or self.code in ABSENCES))


class Recorder(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def relay(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if self.path == "/webhook":
            return self.answer(200, {}, b"")
        if not re.fullmatch(r"(127\.0\.0\.1|\d{12}\.localhost):\d+", self.headers["Host"]):
            self.server.exchanges.append(Exchange(self.command, self.path, "", 502, "AnotherHost"))
            return self.answer(502, {}, b"")
        connection = http.client.HTTPConnection("127.0.0.1", next(self.server.nodes).s3_port, timeout=120)
        try:
            connection.putrequest(self.command, self.path, skip_host=True, skip_accept_encoding=True)
            for name, value in self.headers.items():
                connection.putheader(name, value)
            connection.endheaders(body)
            reply = Reply(connection.getresponse())
        finally:
            connection.close()
        action = urllib.parse.parse_qs(body.decode()).get("Action", [""])[0] if self.path == "/" else ""
        self.server.exchanges.append(Exchange(self.command, urllib.parse.unquote(self.path), action, reply.status, reply.code))
        return self.answer(reply.status, reply.headers, reply.body)

    do_CONNECT = do_DELETE = do_GET = do_HEAD = do_POST = do_PUT = relay

    def answer(self, status, headers, body):
        self.send_response_only(status)
        for name, value in {"content-length": str(len(body)), **headers}.items():
            if name != "transfer-encoding":
                self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)


@pytest.fixture
def recorder(own_cluster, tmp_path):
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Recorder, bind_and_activate=False) as instance:
        instance.request_queue_size = 128
        instance.server_bind()
        instance.server_activate()
        instance.exchanges, instance.url = [], f"http://127.0.0.1:{instance.server_port}"
        webhook = f"{{name: thumbnails, url: '{instance.url}/webhook', secret: change-this-secret}}"
        cluster = own_cluster(extra=f"notifications:\n  webhooks: [{webhook}]\n" + encryption_section(tmp_path / "keyring"))
        instance.nodes = itertools.cycle(cluster.start().nodes)
        threading.Thread(target=instance.serve_forever, daemon=True).start()
        yield instance
        instance.shutdown()


@pytest.fixture
def terraform(recorder, tmp_path):
    """Runs a command of Terraform in a folder with provider.tf, and requires that it succeeds."""
    program = shutil.which("terraform")
    assert program, "terraform is not in PATH: script/conformance terraform-provider installs it"
    # Where conda-forge puts the provider. With a mirror and nothing else, Terraform asks no registry.
    plugins = pathlib.Path(program).resolve().parents[1] / "plugins"
    (tmp_path / "terraformrc").write_text(f'provider_installation {{\n  filesystem_mirror {{\n    path = "{plugins}"\n  }}\n}}\n')
    shutil.copy(HERE / "provider.tf", tmp_path)
    environment = {
        "PATH": os.environ["PATH"], "HOME": str(tmp_path), "TF_CLI_CONFIG_FILE": str(tmp_path / "terraformrc"), "TF_INPUT": "0",
        "CHECKPOINT_DISABLE": "1", "AWS_EC2_METADATA_DISABLED": "true", "HTTP_PROXY": recorder.url, "HTTPS_PROXY": recorder.url,
        "AWS_ACCESS_KEY_ID": USERS["root"][0], "AWS_SECRET_ACCESS_KEY": USERS["root"][1], "TF_VAR_endpoint": recorder.url,
    }

    def run(*arguments, edition=1):
        done = subprocess.run(
            [program, *arguments, "-no-color"], cwd=tmp_path, env={**environment, "TF_VAR_edition": str(edition)},
            capture_output=True, text=True, timeout=900, check=False)
        refusals = [each for each in recorder.exchanges if each.is_refusal]
        assert done.returncode == 0 and not refusals, f"{done.stdout[-6000:]}\n{done.stderr}\n{refusals}"

    run("init")
    return run


def as_dictionary(tags):
    return {tag["Key"]: tag["Value"] for tag in tags}


def test_every_resource_is_applied_changed_and_destroyed(recorder, terraform):
    node = next(recorder.nodes)
    s3, iam = make_client(node), make_client(node, service="iam")
    editions = {1: {"team": "maps", "cost center": "a+b/c@d", "edition": "1"}, 2: {"team": "charts", "added": "", "edition": "2"}}
    for edition, tags in editions.items():
        terraform("apply", "-auto-approve", "-parallelism=30", edition=edition)
        terraform("plan", "-detailed-exitcode", "-parallelism=30", edition=edition)
        assert as_dictionary(s3.get_bucket_tagging(Bucket="site")["TagSet"]) == tags
        assert as_dictionary(s3.get_bucket_tagging(Bucket="forum")["TagSet"]) == {"edition": str(edition)}
        assert as_dictionary(s3.get_object_tagging(Bucket="site", Key="pages/index one.html")["TagSet"]) == tags
        assert as_dictionary(iam.list_user_tags(UserName="carol")["Tags"]) == tags
        assert as_dictionary(iam.list_role_tags(RoleName="gallery")["Tags"]) == tags
        s3.put_object(Bucket="records", Key="defaults")
        defaults, record = (s3.head_object(Bucket="records", Key=key) for key in ("defaults", "logs/record"))
        assert defaults["ServerSideEncryption"] == ("AES256" if edition == 1 else "aws:kms")
        assert (defaults["ObjectLockRetainUntilDate"] - defaults["LastModified"]).days == edition
        assert record["ObjectLockLegalHoldStatus"] == ("ON" if edition == 1 else "OFF")
        assert (record["ObjectLockMode"], record["ObjectLockRetainUntilDate"].year) == ("GOVERNANCE", 2090 + edition)
        assert 'rule-id="logs"' in record["Expiration"]
    terraform("destroy", "-auto-approve", "-parallelism=30", edition=2)
    assert s3.list_buckets()["Buckets"] == []
    assert iam.list_users()["Users"] == iam.list_groups()["Groups"] == iam.list_roles()["Roles"] == []
    assert iam.list_policies(Scope="Local")["Policies"] == []

    # The tags of buckets went with CreateBucket and through S3 Control, not through the older calls.
    exchanges = recorder.exchanges
    assert {each.method for each in exchanges if "/v20180820/tags/arn:aws:s3:::site" in each.target} == {"GET", "POST", "DELETE"}
    assert [each for each in exchanges if re.match(r"/[^/]+/?\?tagging", each.target)] == []
    assert [each.status for each in exchanges if each.method == "PUT" and each.target.rstrip("/") == "/site"] == [200]


@pytest.mark.parametrize("more", ["", "skip_credentials_validation = true\nskip_requesting_account_id = true\n"])
def test_the_provider_block_of_the_manual_works(recorder, terraform, tmp_path, more):
    node = next(recorder.nodes)
    block = re.search(r'^provider "aws" \{.*?^\}', (ROOT / "docs/reference/access.md").read_text(), re.DOTALL | re.MULTILINE)[0]
    block = block.replace(":9000", f":{node.s3_port}").replace("endpoints {", more + "endpoints {")
    if more:
        # Without an account id the provider does not use S3 Control. If it did, the recorder would see it.
        block = re.sub(r"https?_proxy .*", "", block)
    bucket = 'variable "edition" {}\nresource "aws_s3_bucket" "b" {\nbucket = "manual"\ntags = { edition = var.edition }\n}\n'
    (tmp_path / "provider.tf").write_text(f"{block}\n{bucket}")
    for edition in (1, 2):
        terraform("apply", "-auto-approve", edition=edition)
        assert as_dictionary(make_client(node).get_bucket_tagging(Bucket="manual")["TagSet"]) == {"edition": str(edition)}
    assert recorder.exchanges == []
