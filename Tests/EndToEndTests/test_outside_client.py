"""How a server reaches a real outside store: its configuration, TLS, addressing, keys, and what `store check` finds."""

import os
import select
import socket
import socketserver
import ssl
import subprocess
import threading
import time

import pytest
from botocore.exceptions import ClientError
from support.admin import rustfs_admin
from support.clients import make_client
from support.outside import outside_metric, place, stores_section
from support.server import wait_for, write_configuration
from test_process import make_certificate


def start(server, *stores, more=""):
    write_configuration(server.configuration, more + stores_section(*stores) + "storage: {cache_bytes: 0}\nlifecycle: {day_seconds: 1}\n")
    return server.start()


def check(server, name="far", code=0):
    run = rustfs_admin("store", "check", name, "--endpoint", server.admin_url)
    assert run.code == code, run
    return run.out + run.err


def test_the_check_passes_over_tls_and_explains_wrong_settings(own_server, make_outside, tmp_path):
    make_certificate(tmp_path)
    far = make_outside(tls=(tmp_path / "cert.pem", tmp_path / "key.pem"))
    wrong = {
        "untrusted": ({"ca_file": None}, "certificate"),
        "secret": ({"secret_key_file": None, "secret_key": "not-the-secret"}, "403"),
        "bucket": ({"bucket": "no-such-bucket"}, "NoSuchBucket"),
    }
    usual = {"ca_file": tmp_path / "cert.pem"}
    start(own_server, far.settings(**usual), *(far.settings(name=name, prefix=name, **usual | odd) for name, (odd, _) in wrong.items()))
    assert "the store verifies none" not in check(own_server)
    assert far.keys() == {}
    for name, (_, cause) in wrong.items():
        said = check(own_server, name, code=1)
        assert cause in said and "not-the-secret" not in said


def test_the_check_finds_bucket_settings_that_would_defeat_us(own_server, outside):
    if outside.kind != "ceph":
        pytest.skip("the other stores lack some of these settings, and virtual-hosted names")
    outside.s3.delete_bucket(Bucket=outside.bucket)
    outside.s3.create_bucket(Bucket=outside.bucket, ObjectLockEnabledForBucket=True)
    rule = {"ID": "tidy", "Status": "Enabled", "Filter": {"Prefix": "a/"}, "Expiration": {"Days": 30}}
    outside.s3.put_bucket_lifecycle_configuration(Bucket=outside.bucket, LifecycleConfiguration={"Rules": [rule]})
    start(own_server, outside.settings(url=outside.url.replace("127.0.0.1", "localhost"), addressing="virtual", prefix="/a/b/"))
    said = check(own_server, code=1)
    assert "free no space" in said and "until their retention ends" in said and "'tidy' would delete" in said
    assert {request.headers["host"].partition(":")[0] for request in outside.proxy.requests} == {f"{outside.bucket}.localhost"}
    assert all(request.target.startswith(("/a/b/", "/?")) for request in outside.proxy.requests)


@pytest.mark.long
def test_an_expiration_rule_keeps_new_bodies_out_whenever_it_is_added(own_server, outside):
    if outside.kind not in ("ceph", "minio"):
        pytest.skip("the other stores handle lifecycle rules in their own ways")
    rules = {"Rules": [{"ID": "tidy", "Status": "Enabled", "Filter": {"Prefix": ""}, "Expiration": {"Days": 30}}]}
    outside.s3.put_bucket_lifecycle_configuration(Bucket=outside.bucket, LifecycleConfiguration=rules)
    s3 = make_client(start(own_server, outside.settings(storage_class="GLACIER_IR")))
    s3.create_bucket(Bucket="data")
    upload = {"Bucket": "data", "Key": "k", "Body": bytes(200_000), "StorageClass": "GLACIER_IR"}
    with pytest.raises(ClientError, match="unsuitable bucket"):
        s3.put_object(**upload)
    assert outside.segments() == {}

    outside.s3.delete_bucket_lifecycle(Bucket=outside.bucket)
    check(own_server)
    s3.put_object(**upload)
    outside.s3.put_bucket_lifecycle_configuration(Bucket=outside.bucket, LifecycleConfiguration=rules)
    wait_for(lambda: outside_metric(own_server, "up") == 0, 60, "the new rule is noticed")
    assert s3.get_object(Bucket="data", Key="k")["Body"].read() == upload["Body"]


@pytest.mark.long
def test_a_new_rule_takes_effect_with_a_check_and_stops_a_move_under_way(own_server, outside):
    if outside.kind not in ("ceph", "minio"):
        pytest.skip("the other stores handle lifecycle rules in their own ways")
    rules = {"Rules": [{"ID": "tidy", "Status": "Enabled", "Filter": {"Prefix": ""}, "Expiration": {"Days": 30}}]}
    # With days of real length, the probes do not find the rule first.
    write_configuration(own_server.configuration, stores_section(outside))
    s3, endpoint = make_client(own_server.start()), ("--endpoint", own_server.admin_url)
    s3.create_bucket(Bucket="data")
    s3.put_object(Bucket="data", Key="local", Body=bytes(200_000))
    place(own_server, "data", "far")
    upload = {"Bucket": "data", "Key": "k", "Body": bytes(200_000)}
    s3.put_object(**upload)
    outside.s3.put_bucket_lifecycle_configuration(Bucket=outside.bucket, LifecycleConfiguration=rules)
    check(own_server, code=1)
    with pytest.raises(ClientError, match="unsuitable bucket"):
        s3.put_object(**upload)
    outside.s3.delete_bucket_lifecycle(Bucket=outside.bucket)
    check(own_server)
    s3.put_object(**upload)

    with outside.proxy.fault("slow", "PUT", "/bodies/") as held:
        assert rustfs_admin("bucket", "place", "--bucket", "data", "--in", "far", "--move", "--no-wait", *endpoint).code == 0
        held.wait()
        outside.s3.put_bucket_lifecycle_configuration(Bucket=outside.bucket, LifecycleConfiguration=rules)
        time.sleep(1)  # A move relies on a verdict for this long.
    wait_for(lambda: "did not move" in rustfs_admin("store", "list", *endpoint).out, 30, "the move is refused")
    assert outside_metric(own_server, "moves_pending") == 1


def test_an_upload_that_the_store_acknowledges_and_drops_is_sent_again(own_server, outside):
    s3, body = make_client(start(own_server, outside.settings(storage_class="GLACIER_IR"))), os.urandom(200_000)
    s3.create_bucket(Bucket="data")
    with outside.proxy.fault("unkept", "PUT", "/bodies/", times=1) as fault:
        s3.put_object(Bucket="data", Key="k", Body=body, StorageClass="GLACIER_IR")
    assert fault.hits == 1 and s3.get_object(Bucket="data", Key="k")["Body"].read() == body


def test_a_versioned_bucket_takes_bodies(own_server, outside):
    if outside.kind not in ("ceph", "minio"):
        pytest.skip("the other stores lack versioning or rules for old versions")
    outside.s3.put_bucket_versioning(Bucket=outside.bucket, VersioningConfiguration={"Status": "Enabled"})
    s3, body = make_client(start(own_server, outside.settings(storage_class="GLACIER_IR"))), os.urandom(200_000)
    s3.create_bucket(Bucket="data")
    s3.put_object(Bucket="data", Key="k", Body=body, StorageClass="GLACIER_IR")
    assert s3.get_object(Bucket="data", Key="k")["Body"].read() == body and len(outside.segments()) == 1
    assert "has warnings about: versioning." in check(own_server)
    assert "Warning about far: versioning" in rustfs_admin("store", "list", "--endpoint", own_server.admin_url).out
    assert outside_metric(own_server, "warnings") == 1
    rule = {"ID": "old", "Status": "Enabled", "Filter": {"Prefix": ""}, "NoncurrentVersionExpiration": {"NoncurrentDays": 7},
            "Expiration": {"ExpiredObjectDeleteMarker": True}}
    outside.s3.put_bucket_lifecycle_configuration(Bucket=outside.bucket, LifecycleConfiguration={"Rules": [rule]})
    assert "passed the check" in check(own_server)


@pytest.mark.long_but_first
@pytest.mark.filterwarnings("ignore:ssl.TLSVersion")
@pytest.mark.parametrize(("allowed", "code"), [("other.invalid", 1), ("127.0.0.1", 0)])
def test_old_tls_is_refused_unless_the_host_is_listed(own_server, make_outside, tmp_path, allowed, code):
    make_certificate(tmp_path)
    far = make_outside(tls=(tmp_path / "cert.pem", tmp_path / "key.pem"))
    context = far.proxy.socket.context
    context.set_ciphers("ALL:@SECLEVEL=0")
    context.minimum_version, context.maximum_version = ssl.TLSVersion.TLSv1, ssl.TLSVersion.TLSv1_1
    start(own_server, far.settings(ca_file=tmp_path / "cert.pem"), more=f"outbound: {{legacy_tls_hosts: [{allowed}]}}\n")
    assert ("no TLS version in common" in check(own_server, code=code)) == (not far.proxy.requests) == bool(code)


@pytest.mark.long
def test_a_store_is_reached_through_a_proxy_and_its_certificate_is_still_checked(own_server, make_outside, tmp_path):
    certificate, key, asked = tmp_path / "cert.pem", tmp_path / "key.pem", set()
    subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=store", "-addext",
                    "subjectAltName=DNS:*.store.localhost", "-keyout", key, "-out", certificate], check=True, capture_output=True)
    far = make_outside(tls=(certificate, key))
    if far.kind != "ceph":
        pytest.skip("the other stores lack virtual-hosted names")
    # Only a name below localhost goes through the proxy, and Ceph takes all that comes before localhost for the bucket.
    far.s3.create_bucket(Bucket=f"{far.bucket}.store")
    port = far.proxy.server_port

    class Tunnel(socketserver.StreamRequestHandler):
        def handle(self):
            asked.add(self.rfile.readline().decode().split()[1])
            while self.rfile.readline().strip():
                pass
            with socket.create_connection(("127.0.0.1", port)) as store:
                self.wfile.write(b"HTTP/1.1 200 OK\r\n\r\n")
                other = {store: self.request, self.request: store}
                while data := (ready := select.select(list(other), [], [])[0][0]).recv(1 << 16):
                    other[ready].sendall(data)

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Tunnel) as proxy:
        proxy.daemon_threads = True
        threading.Thread(target=proxy.serve_forever, args=(0.05,), daemon=True).start()
        stores = [far.settings(name=name, url=f"https://{name}.localhost:{port}", addressing="virtual", ca_file=certificate)
                  for name in ("store", "other")]
        try:
            start(own_server, *stores, more=f"outbound: {{proxy: 'http://127.0.0.1:{proxy.server_address[1]}'}}\n")
            check(own_server, "store")
            assert "for another host" in check(own_server, "other", code=1)
        finally:
            proxy.shutdown()
            far.s3.delete_bucket(Bucket=f"{far.bucket}.store")
    assert asked == {f"{far.bucket}.{name}.localhost:{port}" for name in ("store", "other")}


def test_a_store_that_takes_only_small_objects_stays_full(own_server, outside):
    s3 = make_client(start(own_server, outside.settings(storage_class="GLACIER_IR")))
    s3.create_bucket(Bucket="data")
    with outside.proxy.fault("full", part="/bodies/"), outside.proxy.fault("full", part="/check/space"):
        with pytest.raises(ClientError, match="is full"):
            s3.put_object(Bucket="data", Key="k", Body=bytes(200_000), StorageClass="GLACIER_IR")
        # A check ends with a probe, so the test need not wait for the next one.
        assert "is full" in check(own_server, code=1)
    check(own_server)
    wait_for(lambda: not outside.keys("check/"), 60, "the probe's object is deleted")


def test_keys_are_replaced_without_a_restart(own_server, outside, tmp_path):
    access, body = tmp_path / "access", os.urandom(200_000)
    access.write_text("a-revoked-key\n")
    s3 = make_client(start(own_server, outside.settings(access_key=None, access_key_file=access)))
    s3.create_bucket(Bucket="data")
    access.write_text("")
    assert f"the key file '{access}'" in check(own_server, code=1)
    access.write_text(outside.access_key + "\r\n", encoding="utf-16")
    place(own_server, "data", "far")
    s3.put_object(Bucket="data", Key="k", Body=body)
    assert s3.get_object(Bucket="data", Key="k")["Body"].read() == body and len(outside.segments()) == 1
    assert outside.proxy.connections < outside.proxy.count() / 2


def test_all_mistakes_in_the_configuration_are_reported_at_once(own_server, outside):
    stores = stores_section(
        outside.settings(access_key=None, secret_key_file="/no/such", keep_days=0),
        outside.settings(storage_class="STANDARD"),
        outside.settings(name="twin"),
        outside.settings(name="Third", bucket="s3://bodies", url=outside.url.replace("http", "https"), ca_file="/dev/null"),
    )
    stores += "outbound: {proxy: 'http://me:pass-word@proxy', no_proxy: [10.0.0.0/8]}\n"
    write_configuration(own_server.configuration, stores + f"storage: {{cache_path: {own_server.data}}}\n")
    run = subprocess.run([*own_server.command(), "--check-config"], capture_output=True, text=True, timeout=60, check=False)
    problems = [
        "stores[0].access_key: is missing", "stores[0].secret_key_file: '/no/such' cannot be opened", "stores[0].keep_days: is 0",
        "stores[1].storage_class: is 'STANDARD'", "stores[2].bucket: is also used by the store 'far'", "stores[3].name: is 'Third'",
        "stores[3].bucket: is 's3://bodies'", "stores[3].ca_file: '/dev/null'", "storage.cache_path: ",
        "outbound.proxy: is not of the form", "'10.0.0.0/8', which is not a host name",
    ]
    assert "pass-word" not in run.stderr
    assert run.returncode != 0 and [problem for problem in problems if problem not in run.stderr] == [], run.stderr
