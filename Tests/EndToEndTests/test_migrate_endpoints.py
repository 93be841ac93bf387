"""How `rustfs-admin migrate` reaches its two endpoints, and what it says when an option for one of them is wrong."""

# ruff: noqa: F811
import contextlib
import secrets
import types
import urllib.parse

import pytest
from support.admin import rustfs_admin
from support.certificates import Certificate
from support.clients import make_client, raw
from support.migration import VARIABLES, fill, running_source, source  # noqa: F401
from support.server import USERS, Server
from support.source import KEYS
from support.store_proxy import Handler, StoreProxy
from test_backup_targets import preloaded, tunnel  # noqa: F401
from test_migrate_deletions import keys, s3, server  # noqa: F401
from test_migrate_out import ours  # noqa: F401

OUTWARD = dict(zip(VARIABLES, (*USERS["root"], *KEYS), strict=True))


def run(origin, target, *more, variables=VARIABLES):
    return rustfs_admin("migrate", "--from", origin, "--to", target, *more, environment=variables)


@pytest.fixture
def store(source):
    """moto without the proxy that only reads. The tunnel leads here."""
    return types.SimpleNamespace(s3_url=source.s3.meta.endpoint_url)


def test_old_times_alone_never_lead_to_a_deletion_or_the_advice_to_delete(source, server, s3):
    fill(source, "both", [("k", b"1")])
    for bucket in ("extracted", "both"):
        s3.create_bucket(Bucket=bucket)
        # An extraction writes objects in this way.
        assert raw(server, "PUT", f"/{bucket}/old", {"x-amz-rustfs-last-modified": "2020-01-01T00:00:00.000Z"}).status == 200
    result = run(source.url, server.s3_url, "--overwrite", "--output", "json")
    assert [each["what"] for each in result.document["failures"]] == ["both/old"] and "delete it" not in result.err, result
    assert (keys(s3, "extracted"), keys(s3, "both")) == (["old"], ["k", "old"])


def test_a_dry_run_notices_a_region_that_only_buckets_check(source, server, s3):
    s3.create_bucket(Bucket="regional")
    source.fault = lambda _, target, *rest: "regional" in target and (400, b"<Error><Code>AuthorizationHeaderMalformed</Code></Error>")
    result = run(server.s3_url, source.url, "--bucket", "regional", "--dry-run", variables=OUTWARD)
    assert result.code == 1 and "see --region" in result.err and "new bucket" not in result.out, result
    assert "see --from-region" in run(source.url, server.s3_url, "--bucket", "regional").err


def test_only_another_store_takes_the_proxy(source, store, tunnel, preloaded, tmp_path, request):
    # With the keys from the documentation, a node answers to no other host name.
    own = {"RUSTFS_ACCESS_KEY": "operator", "RUSTFS_SECRET_KEY": secrets.token_hex(20)}
    node = Server(tmp_path / "node", environment=own)
    request.addfinalizer(node.kill)
    client = make_client(node.start(), tuple(own.values()))
    client.create_bucket(Bucket="far")
    client.put_object(Bucket="far", Key="k")
    proxied = {"RUSTFS_PROXY": tunnel.url, **preloaded["faults"]}
    outward = dict(zip(VARIABLES, (*own.values(), *KEYS), strict=True)) | proxied
    far, near = (url.replace("127.0.0.1", "far") for url in (store.s3_url, node.s3_url))
    assert run(near, far, "--bucket", "far", variables=outward).code == 0
    assert (set(tunnel.asked), keys(source.s3, "far")) == ({far.removeprefix("http://")}, ["k"])
    tunnel.asked.clear()
    assert run(far, near, "--bucket", "far", variables=VARIABLES | own | proxied).code == 0
    assert run(near, store.s3_url, "--bucket", "far", variables=outward).code == 0
    assert run(near, far, "--bucket", "far", variables=outward | {"RUSTFS_NO_PROXY": "far"}).code == 0
    assert not tunnel.asked


def test_a_folder_is_no_bucket_and_a_server_is_not_its_own_source(source, server):
    for name in ("plain/", "photos/tour/"):
        result = run(source.url, server.s3_url, "--bucket", name)
        assert result.code == 64 and "--prefix" in result.err, result
    result = run(f"{server.s3_url}/", server.s3_url)
    assert result.code == 64 and "both name" in result.err, result


@pytest.mark.parametrize(("answer", "advice"), [((200, b"a console"), "{} {} does not answer like"), ((400, b"no TLS"), "https:// in {}")])
def test_a_wrong_port_is_named(source, server, answer, advice):
    source.fault = lambda *_: answer
    assert advice.format("--from", source.url) in run(source.url, server.s3_url).err
    assert advice.format("--to", source.url) in run(server.s3_url, source.url, variables=OUTWARD).err


@pytest.mark.long
def test_an_untrusted_certificate_names_its_option(server, tmp_path):
    certificate = Certificate(tmp_path, "authority").issue()
    with contextlib.closing(StoreProxy(server.address, tls=(certificate.file, certificate.key_file))) as proxy:
        assert "see --from-ca-cert" in run(proxy.url, server.s3_url).err
        assert "see --ca-cert" in run(server.s3_url, proxy.url).err


def test_a_missing_encryption_key_is_named(store, ours):
    class Keyless(Handler):
        def answer(self, status, headers, body, is_cut=False):
            if (self.command, self.path) == ("PUT", "/sealed/k"):
                status, headers, body = 404, [], b"<Error><Code>kms:KeyNotFound</Code></Error>"
            super().answer(status, headers, body, is_cut)

    ours.s3.create_bucket(Bucket="sealed")
    ours.s3.put_object(Bucket="sealed", Key="k", Body=b"1", ServerSideEncryption="aws:kms", SSEKMSKeyId="test")
    with contextlib.closing(StoreProxy(("127.0.0.1", urllib.parse.urlsplit(store.s3_url).port))) as proxy:
        proxy.RequestHandlerClass = Keyless
        result = run(ours.url, proxy.url, "--bucket", "sealed", variables=OUTWARD)
    assert result.code == 1 and "key 'test'" in result.err and "--without encryption" in result.err, result
