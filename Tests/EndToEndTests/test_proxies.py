"""docs/reference/proxies.md: nginx, set up as the document says."""

import os
import re
import socket
import subprocess
import types

import pytest

from support.clients import make_client
from support.cluster import free_ports
from support.server import ROOT, wait_for


@pytest.fixture
def nginx(server, tmp_path):
    """The address of an nginx before the server."""
    subprocess.run(
        ["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "2", "-subj", "/CN=localhost", "-addext",
         "subjectAltName=IP:127.0.0.1", "-keyout", tmp_path / "s3.key", "-out", tmp_path / "s3.pem"],
        check=True, capture_output=True,
    )
    port, = free_ports(1)
    text = re.search(r"```nginx\n(.*?)```", (ROOT / "docs/reference/proxies.md").read_text(), re.DOTALL)[1]
    text = text.replace("192.168.1.101:9000", "{}:{}".format(*server.address))
    text = re.sub(r"\n *server 192\.168.*", "", text)
    text = text.replace("listen 443", f"listen 127.0.0.1:{port}").replace("/etc/nginx/", f"{tmp_path}/")
    paths = "".join(f"{name}_temp_path {tmp_path}/{name};\n" for name in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    (tmp_path / "nginx.conf").write_text(
        f"daemon off;\nuser root;\nworker_processes 1;\npid {tmp_path}/pid;\nerror_log stderr;\nevents {{}}\n"
        f"http {{\naccess_log off;\n{paths}{text}}}\n")
    environment = {**os.environ, "PATH": f"{os.environ['PATH']}:/usr/sbin"}
    with open(tmp_path / "log", "w") as log:
        process = subprocess.Popen(
            ["nginx", "-p", tmp_path, "-e", "stderr", "-c", tmp_path / "nginx.conf"], stderr=log, env=environment)

    def listens():
        assert process.poll() is None, (tmp_path / "log").read_text()
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", port)) == 0

    wait_for(listens, what="nginx listens")
    yield types.SimpleNamespace(s3_url=f"https://127.0.0.1:{port}", certificate=str(tmp_path / "s3.pem"))
    process.terminate()
    process.wait(20)


def test_nginx_changes_nothing_that_is_signed(nginx, bucket, monkeypatch):
    monkeypatch.setenv("AWS_CA_BUNDLE", nginx.certificate)
    s3 = make_client(nginx)
    body = os.urandom(3 << 20)
    for key in ("plain", "a//b", "a/./b", "a/c/../b", "/first", "blank +%2F%25?&ü", "end/"):
        s3.put_object(Bucket=bucket, Key=key, Body=body, Metadata={"under_score": "1"})
        got = s3.get_object(Bucket=bucket, Key=key)
        assert got["Body"].read() == body and got["Metadata"] == {"under_score": "1"}, key
    assert s3.list_objects_v2(Bucket=bucket)["KeyCount"] == 7
    assert s3.get_object(Bucket=bucket, Key="plain", Range="bytes=5-9")["Body"].read() == body[5:10]
