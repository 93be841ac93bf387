"""The access log reaches files, streams and webhooks, and a target that fails never holds up the server."""

import contextlib
import grp
import gzip
import http.client
import http.server
import json
import os
import pwd
import re
import socket
import ssl
import subprocess
import threading

import pytest
from support.admin import rustfs_admin
from support.certificates import Certificate
from support.clients import make_client
from support.disk import SmallDisk
from support.server import ROOT, wait_for, write_configuration

SECRET = "never-to-be-shown"


def configure(server, target, level="info", **access):
    section = {"level": level, "access": {"target": target, **access}}
    write_configuration(server.configuration, f"log: {json.dumps(section, default=str)}\n")
    return server


def read(server, keys):
    with contextlib.closing(http.client.HTTPConnection(*server.address, timeout=30)) as connection:
        for key in keys:
            connection.request("GET", f"/absent/{key}")
            connection.getresponse().read()
    return keys


def names(prefix, count):
    return [f"{prefix}{number}" for number in range(count)]


def keys_in(data):
    """Fails on any line that is not JSON."""
    return [record["key"] for record in map(json.loads, data.splitlines()) if "key" in record]


def wait_for_key(path, key):
    wait_for(lambda: path.exists() and f'"{key}"'.encode() in path.read_bytes(), what=key)


def wait_for_problem(server, words):
    wait_for(lambda: words in server.admin("/workers")[1], what=words)


def metric(server, name):
    return float(re.search(rf"^rustfs_metadata_access_log_{name} (\S+)", server.admin("/metrics")[1], re.MULTILINE)[1])


def test_logrotate_loses_no_line_and_a_stop_flushes_the_rest(own_server, tmp_path):
    log, rule = tmp_path / "access.log", tmp_path / "rule"
    server = configure(own_server, log, level="critical").start()
    shipped = (ROOT / "ops" / "logrotate" / "rustfs-metadata").read_text().replace("/var/log/rustfs-metadata", str(tmp_path))
    shipped = shipped.replace("su rustfs rustfs", f"su {pwd.getpwuid(os.getuid()).pw_name} {grp.getgrgid(os.getgid()).gr_name}")
    rule.touch(0o600)
    sent = []
    for method in ("create", "nocreate", "copytruncate"):
        sent += read(server, names(method, 5))
        wait_for_key(log, sent[-1])
        assert log.stat().st_mode & 0o777 == 0o600
        rule.write_text(shipped.replace("    create\n", f"    {method}\n"))
        with subprocess.Popen(["/usr/sbin/logrotate", "--force", "--state", tmp_path / "state", rule]) as rotation:
            while method != "copytruncate" and rotation.poll() is None:
                sent += read(server, [f"during{len(sent)}"])
        assert rotation.returncode == 0
    client = make_client(server)
    client.create_bucket(Bucket="audited")
    client.delete_public_access_block(Bucket="audited")
    wait_for(lambda: "DeletePublicAccessBlock" in server.log_tail(), what="an audit line, although the level is critical")
    assert "Configuration diagnostic" not in server.log_tail()
    sent += read(server, ["last"])
    assert server.stop() == 0
    files = sorted(tmp_path.glob("access.log*"), reverse=True)
    assert len(files) == 4
    found = keys_in(b"".join(gzip.decompress(file.read_bytes()) if file.suffix == ".gz" else file.read_bytes() for file in files))
    assert sorted(found) == sorted(sent)


def test_a_full_disk_leaves_whole_lines_and_the_rest_follow_later(own_server, tmp_path):
    try:
        disk = SmallDisk(tmp_path / "disk", size="8m")
    except (OSError, subprocess.CalledProcessError) as error:
        pytest.skip(f"a file system of its own cannot be mounted: {error}")
    with contextlib.closing(disk):
        disk.fill(leaving=4096)
        log = disk.path / "access.log"
        server = configure(own_server, log).start()
        sent = read(server, names("key", 50))
        wait_for_problem(server, "No space left")
        wait_for(lambda: log.read_bytes().endswith(b"}\n"), what="a whole last line")
        disk.clear()
        assert server.stop() == 0
        assert keys_in(log.read_bytes()) == sent


def test_a_fifo_without_a_reader_drops_and_counts_reads_but_keeps_an_audited_request(own_server, tmp_path):
    os.mkfifo(fifo := tmp_path / "fifo")
    server = configure(own_server, fifo, buffer_bytes=65536).start()
    sent = read(server, names("k" * 900, 60) + names("short", 10))
    client = make_client(server)
    client.create_bucket(Bucket="audited")
    client.delete_public_access_block(Bucket="audited")
    wait_for_problem(server, "it has no reader; lines dropped")
    assert "access-log is failing" in rustfs_admin("doctor", "--endpoint", server.admin_url).out
    dropped = metric(server, "dropped_lines_total")
    with fifo.open("rb") as reader:
        server.process.terminate()
        data = reader.read()
    assert 0 < len(sent) - len(keys_in(data)) <= dropped
    assert b"DeletePublicAccessBlock" in data


def small_socket_pair():
    """Standard output is a socket under systemd."""
    reader, writer = socket.socketpair()
    writer.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 100_000)
    return reader.detach(), writer.detach()


@pytest.mark.parametrize("kind", ["pipe", pytest.param("socket", marks=pytest.mark.long)])
def test_an_unread_standard_output_blocks_neither_requests_nor_the_log_nor_a_stop(own_server, kind):
    ours, theirs = os.pipe() if kind == "pipe" else small_socket_pair()
    server = configure(own_server, "stdout")
    server.process = subprocess.Popen(server.command(), stdout=theirs, stderr=theirs)
    os.close(theirs)
    with open(ours, "rb") as stream:
        for line in stream:
            if line.startswith(b"S3 endpoint: "):
                server.s3_url = line.split()[-1].decode()
            if line == b"ready\n":
                break
        # Each of these takes 6 KB, and together they are larger than any pipe.
        read(server, names("%01" * 1000, 200))
        assert server.stop() == 0
        lines = stream.readlines()
    written = keys_in(b"".join(line for line in lines if not line.startswith(b"time=")))
    assert written
    assert any(b"undelivered=" in line for line in lines)


class Collector(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        is_known = (self.path, self.headers["Authorization"]) == (f"/{SECRET}?key={SECRET}", f"Bearer new-{SECRET}")
        status = 401 if not is_known else 413 if len(body) > 4000 else 200
        if status == 200:
            self.server.batches.append(body)
        self.send_response(status)
        self.send_header("Content-Length", "0")
        self.end_headers()


def test_a_webhook_gets_every_line_once_its_authority_and_token_are_right(own_server, tmp_path):
    authority = Certificate(tmp_path, "authority")
    issued, trusted, token = authority.issue(), Certificate(tmp_path, "other").file, tmp_path / "token"
    token.write_text(f"old-{SECRET}\r\n")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(issued.file, issued.key_file)
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Collector) as collector, contextlib.ExitStack() as stack:
        collector.socket, collector.batches = context.wrap_socket(collector.socket, server_side=True), []
        threading.Thread(target=collector.serve_forever, args=(0.02,), daemon=True).start()
        stack.callback(collector.shutdown)
        origin = f"https://127.0.0.1:{collector.server_port}"
        server = configure(own_server, f"{origin}/{SECRET}?key={SECRET}", token_file=token, ca_file=trusted).start()
        sent = read(server, names("key", 60))
        wait_for_problem(server, "certificate is")
        trusted.write_text(authority.pem)
        wait_for_problem(server, "returned status 401")
        token.write_text(f"new-{SECRET}\n")
        bundle = rustfs_admin("doctor", "--bundle", "-", "--endpoint", server.admin_url)
        assert bundle.document["reports"][0]["settings"]["log.access.target"] == f"{origin}/…"
        wait_for(lambda: keys_in(b"".join(collector.batches)) == sent, what="all lines, in order")
        assert max(batch.count(b"\n") for batch in collector.batches) > 1
        assert metric(server, "dropped_lines_total") == 0 < metric(server, "written_lines_total")
        assert SECRET not in bundle.out + server.log_tail(1000)


@pytest.mark.parametrize(
    ("variable", "value", "words"),
    [
        ("ACCESS_TARGET", "./missing/access.log", "cannot be created: No such file"),
        ("ACCESS_TARGET", "./", "is not a file"),
        ("ACCESS_CA_FILE", "./missing", "cannot be used"),
    ],
)
def test_a_file_that_cannot_be_used_is_refused(own_server, tmp_path, variable, value, words):
    environment = {**os.environ, f"RUSTFS_LOG_{variable}": value}
    run = subprocess.run([*own_server.command(), "--check-config"], env=environment, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert run.returncode == 78
    assert words in run.stderr
