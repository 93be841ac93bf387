"""The process: start, stop, lock, configuration, TLS, admin address."""

import json
import os
import shutil
import signal
import socket
import ssl
import subprocess
import threading
import time
import urllib.error
import urllib.request

import pytest

from support.clients import error_of, make_client
from support.disk import SmallDisk
from support.namespaces import unshare
from support.server import BINARY, ROOT, Server, wait_for, write_configuration


@pytest.mark.parametrize("how", [signal.SIGTERM, signal.SIGINT])
def test_signals_stop_it_cleanly(own_server, how):
    own_server.start()
    make_client(own_server).create_bucket(Bucket="abc")
    assert own_server.stop(how=how) == 0
    own_server.start()
    assert [bucket["Name"] for bucket in make_client(own_server).list_buckets()["Buckets"]] == ["abc"]


def test_a_request_under_way_is_finished(own_server):
    own_server.start()
    client = make_client(own_server)
    client.create_bucket(Bucket="abc")
    body = os.urandom(40_000_000)
    client.put_object(Bucket="abc", Key="k", Body=body)
    stream = client.get_object(Bucket="abc", Key="k")["Body"]
    first = stream.read(10)
    results = []
    stopper = threading.Thread(target=lambda: results.append(own_server.stop()))
    stopper.start()
    assert first + stream.read() == body
    stopper.join(60)
    assert results == [0]


def test_a_crash_ends_it_at_once_and_writes_no_memory_into_the_log(own_server):
    """Swift's report had pieces of requests in it, and clients waited for a minute for a server that was gone."""
    own_server.start()
    make_client(own_server).create_bucket(Bucket="abc")
    began = time.monotonic()
    assert own_server.stop(how=signal.SIGSEGV) == -signal.SIGSEGV
    assert time.monotonic() - began < 10
    assert "crashed" not in own_server.log_tail() and "Backtrac" not in own_server.log_tail(), own_server.log_tail()
    own_server.start()


def test_a_second_server_on_the_same_data_is_refused(own_server):
    own_server.start()
    second = Server(own_server.data, own_server.configuration)
    with pytest.raises(RuntimeError) as refusal:
        second.start()
    assert second.return_code not in (0, None)
    text = str(refusal.value)
    assert str(own_server.process.pid) in text and str(own_server.data) in text and "lock" in text.lower()
    make_client(own_server).list_buckets()
    own_server.restart()


@pytest.mark.parametrize("endpoint", ["Admin", "S3", "gRPC"])
def test_a_port_in_use_ends_the_server_in_order(own_server, endpoint):
    option = f"--{endpoint.lower()}-address"
    with socket.create_server(("127.0.0.1", 0)) as taken:
        address = f"127.0.0.1:{taken.getsockname()[1]}"
        command = [*own_server.command(), "--grpc-address", "127.0.0.1:0"]
        command[command.index(option) + 1] = address
        ended = subprocess.run(command, capture_output=True, text=True, timeout=60)
    assert ended.returncode == 1 and ended.stdout == "", ended
    reason = f"{endpoint} endpoint: cannot listen on {address}: the address is already in use; change it with"
    assert f"rustfs-metadata: {reason}" in ended.stderr and option in ended.stderr
    assert ended.stderr.index("Stopping") < ended.stderr.index("The server is exiting with an error")


def test_grpc_is_switched_off(own_server):
    own_server.environment = {"RUSTFS_GRPC_ADDRESS": "off"}
    own_server.start()
    make_client(own_server).list_buckets()
    assert own_server.grpc_address is None and "rustfs_metadata_grpc" not in own_server.admin("/metrics")[1]
    assert own_server.stop() == 0


def test_default_credentials_are_warned_about(own_server):
    own_server.start()
    assert any("credential" in line.lower() for _, line in own_server.lines)
    own_server.stop()
    own_server.lines.clear()
    own_server.environment = {"RUSTFS_ACCESS_KEY": "someone", "RUSTFS_SECRET_KEY": "a-secret-of-mine"}
    own_server.start()
    assert not any("default" in line.lower() and "credential" in line.lower() for _, line in own_server.lines)
    assert not any("a-secret-of-mine" in line for _, line in own_server.lines)
    assert error_of(make_client(own_server).list_buckets)[:2] == (403, "InvalidAccessKeyId")


def test_a_wrong_configuration_is_refused_before_anything_starts(tmp_path):
    path = tmp_path / "wrong.yaml"
    path.write_text("metadata:\n  engine_typo: local\n")
    result = subprocess.run(
        [str(BINARY), "--config", str(path), "--data", str(tmp_path / "data")], capture_output=True, text=True, timeout=60
    )
    assert result.returncode == 78 and f"{path}:2: metadata.engine_typo: unknown key" in result.stderr, result
    assert not (tmp_path / "data").exists()


def test_admin_address(own_server):
    own_server.start()
    assert own_server.admin("/health/live")[0] == 200
    assert own_server.admin("/health/ready")[0] == 200
    client = make_client(own_server)
    client.create_bucket(Bucket="abc")
    client.put_object(Bucket="abc", Key="k", Body=b"12345")
    status, text = own_server.admin("/metrics")
    assert status == 200
    assert 'rustfs_metadata_bucket_objects{bucket="abc"} 1' in text
    assert 'rustfs_metadata_bucket_bytes{bucket="abc"} 5' in text
    for name in ("rustfs_metadata_write_latency_seconds_bucket", "process_resident_memory_bytes"):
        assert name in text, name
    with pytest.raises(urllib.error.HTTPError) as missing:
        own_server.admin("/no-such-page")
    assert missing.value.code == 404
    json.loads(missing.value.read())


def make_certificate(directory, name="", days=2, rsa=False):
    """For 127.0.0.1, signed by itself: `cert.pem` and `key.pem`, with the name before them."""
    key = ["rsa:2048"] if rsa else ["ec", "-pkeyopt", "ec_paramgen_curve:P-256"]
    subprocess.run(
        ["openssl", "req", "-x509", "-newkey", *key, "-nodes", "-days", str(days), "-subj", "/CN=localhost", "-addext",
         "subjectAltName=IP:127.0.0.1", "-keyout", directory / f"{name}key.pem", "-out", directory / f"{name}cert.pem"],
        check=True, capture_output=True,
    )


def let_expire(directory, name):
    """Has the certificate of that name be one that ended long ago. `openssl req` makes none."""
    authority = directory / "authority"
    authority.mkdir()
    (authority / "index").touch()
    (authority / "configuration").write_text(
        f"[ca]\ndefault_ca = own\n[own]\ndatabase = {authority}/index\nnew_certs_dir = {authority}\nrand_serial = yes\n"
        "default_md = sha256\npolicy = any\n[any]\ncommonName = supplied\n")
    certificate, key, request = directory / f"{name}cert.pem", directory / f"{name}key.pem", authority / "request"
    for command in (
        ["x509", "-x509toreq", "-in", certificate, "-signkey", key, "-out", request],
        ["ca", "-batch", "-notext", "-selfsign", "-config", authority / "configuration", "-keyfile", key, "-in", request,
         "-startdate", "20200101000000Z", "-enddate", "20200102000000Z", "-out", certificate],
    ):
        subprocess.run(["openssl", *command], check=True, capture_output=True)


def test_files_of_tls_are_checked_with_the_configuration(tmp_path):
    """`--check-config` said that the configuration was valid, and the start failed."""
    make_certificate(tmp_path)
    make_certificate(tmp_path, "other-", days=365)
    make_certificate(tmp_path, "old-")
    let_expire(tmp_path, "old-")
    (tmp_path / "garbage.pem").write_text("no certificate\n")
    path = tmp_path / "server.yaml"
    replication = "node_id: 1, nodes: [{id: 1, address: 'a:1'}, {id: 2, address: 'b:1'}, {id: 3, address: 'c:1'}]"
    sections = {
        "tls": "tls: {FILES}\n",
        "admin.tls": "admin: {tls: {FILES, client_ca_file: other-cert.pem}}\n",
        "metadata.replication.tls":
            f"metadata: {{engine_type: replicated, replication: {{{replication}, tls: {{FILES, ca_file: other-cert.pem}}}}}}\n",
    }

    def check(text, certificate, key, *arguments):
        path.write_text(text.replace("FILES", f"certificate_file: {certificate}.pem, private_key_file: {key}.pem"))
        return subprocess.run(
            [str(BINARY), "--config", str(path), *(arguments or ["--check-config"])], capture_output=True, text=True, timeout=60,
            cwd=tmp_path)

    for section, text in sections.items():
        good = check(text, "other-cert", "other-key")
        assert good.returncode == 0 and ".pem'" not in good.stdout, good.stdout + good.stderr
        foreign = check(text, "cert", "other-key")
        assert foreign.returncode == 78, (section, foreign.stdout)
        assert f"server.yaml:1: {section}.private_key_file: 'other-key.pem' cannot be used: " in foreign.stderr
        garbage = check(text, "garbage", "key")
        assert garbage.returncode == 78 and f"{section}.certificate_file: 'garbage.pem' cannot be used: " in garbage.stderr
        for certificate, words in (("old-", "has expired"), ("", "expires soon")):
            ending = check(text, f"{certificate}cert", f"{certificate}key")
            assert ending.returncode == 0, ending.stderr
            assert f"warning: {section}.certificate_file: the certificate in '{certificate}cert.pem' {words}" in ending.stdout
    started = check(sections["tls"], "cert", "other-key", "--data", "data")
    assert started.returncode == 78 and not (tmp_path / "data").exists()


def test_the_example_of_a_cluster_can_be_copied(tmp_path):
    """It was refused as it was shipped."""
    make_certificate(tmp_path, days=365)
    (tmp_path / "cert.pem").rename(tmp_path / "server.crt")
    (tmp_path / "key.pem").rename(tmp_path / "server.key")
    for name in ("cluster-secret", "admin-token", "s3-secret-key"):
        (tmp_path / name).write_text("0123456789abcdef0123456789abcdef\n")
        (tmp_path / name).chmod(0o640)
    path = tmp_path / "server.yaml"
    path.write_text((ROOT / "ops" / "examples" / "three-nodes.yaml").read_text().replace("/etc/rustfs-metadata", str(tmp_path)))
    checked = subprocess.run([str(BINARY), "--config", str(path), "--check-config"], capture_output=True, text=True, timeout=60)
    assert (checked.returncode, checked.stdout, checked.stderr) == (0, "The configuration is valid.\n", "")


def start_with_tls(server, directory, limits=""):
    make_certificate(directory)
    server.configuration = write_configuration(
        directory / "tls.yaml",
        f"{limits}tls:\n  certificate_file: {directory / 'cert.pem'}\n  private_key_file: {directory / 'key.pem'}\n",
    )
    server.start()


@pytest.mark.long
def test_silent_tls_clients_do_not_hold_up_the_end(own_server, tmp_path):
    grace = 4
    start_with_tls(own_server, tmp_path, f"  limits:\n    shutdown_timeout_seconds: {grace}\n")
    context = ssl.create_default_context(cafile=tmp_path / "cert.pem")
    clients = []
    try:
        for _ in range(20):
            # One that never begins its handshake, one in the middle of it, one that says nothing after it, one in the middle of a request.
            clients.append(socket.create_connection(own_server.address))
            clients.append(socket.create_connection(own_server.address))
            clients[-1].sendall(b"\x16\x03\x01\x02\x00\x01")
            for request in (b"", b"PUT /bucket/key HTTP/1.1\r\nHost: "):
                client = context.wrap_socket(socket.create_connection(own_server.address), server_hostname="127.0.0.1")
                client.sendall(request)
                clients.append(client)
        began = time.monotonic()
        assert own_server.stop() == 0
        assert time.monotonic() - began < grace + 3
    finally:
        for client in clients:
            client.close()


def test_tls(own_server, tmp_path):
    start_with_tls(own_server, tmp_path)
    assert own_server.s3_url.startswith("https://")
    import boto3

    client = boto3.client(
        "s3", endpoint_url=own_server.s3_url, verify=str(tmp_path / "cert.pem"), aws_access_key_id="rustfsadmin",
        aws_secret_access_key="rustfsadmin", region_name="us-east-1",
    )
    client.create_bucket(Bucket="over-tls")
    body = os.urandom(2_000_000)
    client.put_object(Bucket="over-tls", Key="k", Body=body)
    assert client.get_object(Bucket="over-tls", Key="k")["Body"].read() == body
    with pytest.raises(urllib.error.URLError) as refused:
        urllib.request.urlopen(own_server.s3_url, context=ssl.create_default_context())
    assert "certificate" in str(refused.value).lower()


def test_sighup_has_the_certificates_read_again(own_server, tmp_path):
    """It ended the server without a word."""
    own_server.start()
    own_server.process.send_signal(signal.SIGHUP)
    wait_for(lambda: "SIGHUP" in own_server.log_tail(), what="a line about the signal")
    make_client(own_server).list_buckets()
    own_server.stop()
    own_server.lines.clear()

    def shown():
        return ssl.get_server_certificate(own_server.address)

    start_with_tls(own_server, tmp_path)
    first = (tmp_path / "cert.pem").read_text()
    assert shown() == first
    make_certificate(tmp_path, rsa=True)
    own_server.process.send_signal(signal.SIGHUP)
    wait_for(lambda: shown() == (tmp_path / "cert.pem").read_text(), what="the new certificate")
    second = shown()
    assert second != first
    (tmp_path / "cert.pem").write_text(first)
    own_server.process.send_signal(signal.SIGHUP)
    wait_for(lambda: "keeping the old ones" in own_server.log_tail(), what="a line about the key of another certificate")
    assert shown() == second
    assert own_server.stop() == 0


def test_a_damaged_store_is_refused_by_name(own_server):
    own_server.start()
    client = make_client(own_server)
    client.create_bucket(Bucket="abc")
    client.put_object(Bucket="abc", Key="k", Body=b"x")
    own_server.stop()
    manifests = sorted((own_server.data / "metadata" / "kv").glob("MANIFEST-*"))
    data = bytearray(manifests[-1].read_bytes())
    data[len(data) // 2] ^= 0xFF
    manifests[-1].write_bytes(data)
    with pytest.raises(RuntimeError) as refusal:
        own_server.start()
    assert own_server.return_code not in (0, None, -6, -11, -4, -5), own_server.log_tail()
    assert "MANIFEST" in str(refusal.value) or "orruption" in str(refusal.value)
    own_server.process = None


def test_a_full_disk_refuses_writes_and_serves_reads(own_server, workspace):
    """The reserve is set above what the disk has free, which is what a full disk looks like to the engine."""
    own_server.start()
    client = make_client(own_server)
    client.create_bucket(Bucket="abc")
    client.put_object(Bucket="abc", Key="k", Body=b"kept")
    own_server.stop()
    free = shutil.disk_usage(own_server.data).free
    normal = own_server.configuration
    own_server.configuration = write_configuration(workspace / "full.yaml", f"storage:\n  reserved_bytes: {2 * free}\n")
    own_server.start()
    client = make_client(own_server)
    for body in (b"x", b"x" * 1_000_000):
        assert error_of(lambda: client.put_object(Bucket="abc", Key="new", Body=body))[:2] == (507, "StorageFull")
    assert client.get_object(Bucket="abc", Key="k")["Body"].read() == b"kept"
    assert [entry["Key"] for entry in client.list_objects_v2(Bucket="abc")["Contents"]] == ["k"]
    assert not own_server.body_files()
    client.delete_object(Bucket="abc", Key="k")
    own_server.stop()
    own_server.configuration = normal
    own_server.start()
    client = make_client(own_server)
    assert client.list_objects_v2(Bucket="abc")["KeyCount"] == 0
    client.put_object(Bucket="abc", Key="new", Body=b"x" * 1_000_000)


@pytest.fixture
def small_disk(tmp_path):
    try:
        disk = SmallDisk(tmp_path / "disk", size="64m")
    except (OSError, subprocess.CalledProcessError) as error:
        pytest.skip(f"a file system of its own cannot be mounted: {error}")
    yield disk
    disk.close()


def test_a_disk_without_room_lets_the_server_start_or_say_why_not(small_disk):
    """RocksDB's own log ended the process by an assertion when the disk had no room for its second line (chaos, seed 31)."""
    configuration = write_configuration(small_disk.path / "small.yaml", "storage:\n  reserved_bytes: 0\n")
    server = Server(small_disk.path / "data", configuration=configuration)
    try:
        server.start()
        client = make_client(server)
        client.create_bucket(Bucket="abc")
        client.put_object(Bucket="abc", Key="k", Body=b"kept")
        # Of a crash, so that opening has something to write.
        server.kill()
        started = []
        for free_bytes in (0, 4096, 8192, 16384, 32768, 65536, 131072, 1 << 20, 8 << 20):
            small_disk.fill(free_bytes)
            server.lines.clear()
            try:
                server.start()
            except RuntimeError:
                server.process = None
                assert server.return_code > 0, f"{free_bytes} bytes free: {server.log_tail()}"
                assert "No space left" in server.log_tail()
            else:
                started.append(free_bytes)
                assert make_client(server).get_object(Bucket="abc", Key="k")["Body"].read() == b"kept"
                server.stop()
                assert server.return_code >= 0, f"{free_bytes} bytes free: {server.log_tail()}"
            small_disk.clear()
        assert 8 << 20 in started
        server.start()
        client = make_client(server)
        client.put_object(Bucket="abc", Key="new", Body=b"x" * 1_000_000)
        assert client.get_object(Bucket="abc", Key="k")["Body"].read() == b"kept"
        assert not list((server.data / "metadata" / "kv").glob("LOG*"))
    finally:
        server.kill()


def test_without_proc_the_server_does_not_start_with_the_defaults(tmp_path):
    script = 'mount -t tmpfs none /proc && exec "$0" --data elsewhere'
    command = [*unshare("--mount", "--net"), "sh", "-c", script, BINARY]
    result = subprocess.run(command, cwd=tmp_path, capture_output=True, timeout=20)
    assert result.returncode == 1 and b"/proc is not mounted" in result.stderr, result
    assert not list(tmp_path.iterdir())
