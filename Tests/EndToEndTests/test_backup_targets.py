"""Backups to file systems that lack features, to slow stores, through a proxy and with a web identity."""

import contextlib
import datetime
import json
import os
import pathlib
import re
import select
import socket
import socketserver
import subprocess
import threading
import time
import urllib.parse
import uuid
from errno import EEXIST, EINVAL, EIO, ENOENT, ENOSYS, ENOTSUP, EPERM

import boto3
import pytest
from support import backups, store_proxy
from support.admin import ADMIN_BINARY
from support.clients import REGION, make_client
from support.cluster import BINARY, ENVIRONMENT, wait_until
from support.provider import SUBJECT, Provider
from support.server import Server, write_configuration

TOKEN = "a-token-for-backups-to-other-targets"
# With the published keys, a server does not answer under a host name.
ACCESS_KEY, SECRET_KEY = "STOREACCESSKEY000001", "store-secret-key-0000000000000000000001"


@pytest.fixture(scope="module")
def preloaded(workspace):
    """With faults.c, every name is 127.0.0.1."""
    for name in ("lacking", "faults"):
        source = pathlib.Path(__file__).parent / "support" / f"{name}.c"
        subprocess.run(["cc", "-Wall", "-Werror", "-shared", "-fPIC", "-o", workspace / f"{name}.so", source, "-ldl"], check=True)
    return {name: {"LD_PRELOAD": str(workspace / f"{name}.so"), name.upper(): str(workspace)} for name in ("lacking", "faults")}


@pytest.fixture(scope="module")
def node(workspace, preloaded):
    node = Server(workspace / "node", environment={"RUSTFS_ADMIN_TOKEN": TOKEN, **preloaded["lacking"]}).start()
    make_client(node).create_bucket(Bucket="files")
    make_client(node).put_object(Bucket="files", Key="large", Body=os.urandom(3 << 19))
    yield node
    node.kill()


@pytest.fixture(scope="module")
def provider(tmp_path_factory):
    provider = Provider(tmp_path_factory.mktemp("provider"))
    yield provider
    provider.server.shutdown()


@pytest.fixture(scope="module")
def store(workspace, provider):
    openid = f"openid:\n  providers:\n    - {{issuer: '{provider.issuer}', client_ids: [s3], ca_file: {provider.certificate}}}\n"
    environment = {"RUSTFS_ACCESS_KEY": ACCESS_KEY, "RUSTFS_SECRET_KEY": SECRET_KEY}
    store = Server(workspace / "store", write_configuration(workspace / "store.yaml", openid), environment=environment).start()
    client(store, "s3").create_bucket(Bucket="backups")
    yield store
    store.kill()


@pytest.fixture
def front(store):
    """A proxy in front of the store."""
    with contextlib.closing(store_proxy.StoreProxy(("127.0.0.1", urllib.parse.urlsplit(store.s3_url).port))) as front:
        yield front


def client(store, service):
    return boto3.client(service, endpoint_url=store.s3_url, region_name=REGION, aws_access_key_id=ACCESS_KEY, aws_secret_access_key=SECRET_KEY)


def keys(endpoint):
    return {"AWS_ENDPOINT_URL": endpoint, "AWS_ACCESS_KEY_ID": ACCESS_KEY, "AWS_SECRET_ACCESS_KEY": SECRET_KEY}


def begin(node, *arguments, program=(ADMIN_BINARY, "metadata", "snapshot"), **variables):
    environment = {name: value for name, value in ENVIRONMENT.items() if not name.startswith("AWS_")}
    environment |= {"RUSTFS_ADMIN_TOKEN": TOKEN, "RUSTFS_ADMIN_ENDPOINT": node.admin_url, **variables}
    return subprocess.Popen([*program, *map(str, arguments)], env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)


def end(process, code=0, says=""):
    text = process.communicate(timeout=180)[0]
    assert process.returncode == code and says in text, (process.returncode, text)
    return text


def new_location():
    return f"s3://backups/{uuid.uuid4()}.snap"


@pytest.fixture
def write_without(node, workspace, preloaded, tmp_path):
    path = tmp_path / "lacking" / "directory" / "full.snap"
    path.parent.mkdir(parents=True)

    def write(features, option="--to", **outcome):
        (workspace / "features").write_text("".join(f"{name} {number}\n" for name, number in features.items()))
        end(begin(node, "create", option, path, **preloaded["lacking"]), **outcome)
        return path

    return write


@pytest.mark.long_but_first
@pytest.mark.parametrize(("option", "features"), [
    ("--to", {"link": ENOSYS, "fsync": EINVAL, "statvfs": 0}),
    ("--path", {"link": EIO, "fsync": ENOTSUP, "fdatasync": EINVAL, "statvfs": ENOSYS}),
    ("--to", {"link": EPERM, "rename": ENOSYS}),
    ("--to", {"link": -EEXIST}),
    ("--to", {"link": ENOTSUP, "rename": -ENOENT}),
    ("--to", {"link": EPERM, "rename": EPERM, "unlink": EPERM}),
], ids=str)
def test_a_file_system_that_lacks_features_keeps_the_backup(write_without, option, features):
    path = write_without(features, option)
    assert backups.inspect(path)["verified"]
    assert "unlink" in features or list(path.parent.iterdir()) == [path]


def test_a_file_system_without_links_replaces_no_file(write_without):
    path = write_without({"link": ENOSYS, "taken": 1}, code=1, says="exists")
    assert list(path.parent.iterdir()) == [path] and path.read_text() == "another"


def test_a_sync_that_really_fails_is_no_backup(write_without):
    assert not list(write_without({"fdatasync": EIO}, code=1, says="Input/output error").parent.iterdir())


class WithoutConditions(store_proxy.Handler):
    def do_POST(self):
        if "If-None-Match" not in self.headers:
            return self.forward()
        self.rfile.read(int(self.headers["Content-Length"]))
        return self.answer(400, [], b"<Error><Code>NotImplemented</Code></Error>")


def test_a_store_without_conditions_takes_the_backup_and_keys_that_cannot_look_are_told(node, front):
    front.RequestHandlerClass, location = WithoutConditions, new_location()
    assert "warning" not in end(begin(node, "create", "--to", location, **keys(front.url)))
    end(begin(node, "inspect", "--from", location, **keys(front.url)))
    with front.fault("denied", "HEAD"):
        end(begin(node, "create", "--to", new_location(), **keys(front.url)), says="would have been replaced")


def test_an_upload_whose_outcome_is_unknown_is_not_aborted(node, store, front):
    location = new_location()
    with front.fault("denied", "HEAD"), front.fault("denied", "POST", "uploadId"), front.fault("down", "POST", "uploadId", times=1):
        text = end(begin(node, "create", "--to", location, **keys(front.url)), 2, "unknown whether")
    (upload,) = client(store, "s3").list_multipart_uploads(Bucket="backups", Prefix=location.rpartition("/")[2])["Uploads"]
    assert upload["UploadId"] in text


@pytest.mark.long
def test_a_completion_may_send_white_space_for_over_a_minute(node, front):
    class Slow(store_proxy.Handler):
        def answer(self, status, headers, body, is_cut=False):
            if b"CompleteMultipartUploadResult" not in body:
                return super().answer(status, headers, body)
            self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n" % (65 + len(body)))
            for _ in range(65):
                self.wfile.write(b" ")
                time.sleep(1)
            return self.wfile.write(body)

    front.RequestHandlerClass = Slow
    # A client that hung up could otherwise find the object.
    with front.fault("denied", "HEAD"):
        end(begin(node, "create", "--to", new_location(), **keys(front.url)))
    assert front.count("POST", "uploadId") == 1


@pytest.fixture
def tunnel(store):
    """An outbound proxy that leads every CONNECT to the store."""

    class Handler(socketserver.StreamRequestHandler):
        def handle(self):
            server.asked.append(self.rfile.readline().split()[1].decode())
            while self.rfile.readline().strip():
                pass
            with socket.create_connection(("127.0.0.1", urllib.parse.urlsplit(store.s3_url).port)) as far, contextlib.suppress(OSError):
                self.wfile.write(b"HTTP/1.1 200 OK\r\n\r\n")
                other = {self.request: far, far: self.request}
                while data := (ready := select.select(list(other), [], [])[0][0]).recv(1 << 16):
                    other[ready].sendall(data)

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Handler) as server:
        server.asked, server.daemon_threads, server.url = [], True, f"http://127.0.0.1:{server.server_address[1]}"
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        yield server
        server.shutdown()


@pytest.fixture(scope="module")
def role(store, provider):
    sts, iam = client(store, "sts"), client(store, "iam")
    trust = {"Version": "2012-10-17", "Statement": [{
        "Effect": "Allow", "Action": "sts:AssumeRoleWithWebIdentity", "Condition": {"StringEquals": {f"{provider.name}:sub": SUBJECT}},
        "Principal": {"Federated": f"arn:aws:iam::{sts.get_caller_identity()['Account']}:oidc-provider/{provider.name}"}}]}
    arn = iam.create_role(RoleName="backup", AssumeRolePolicyDocument=json.dumps(trust))["Role"]["Arn"]
    iam.attach_role_policy(RoleName="backup", PolicyArn="arn:aws:iam::aws:policy/AmazonS3FullAccess")
    return arn


@pytest.fixture
def identity(role, provider, tmp_path):
    (tmp_path / "token").write_text(provider.token() + "\r\n", encoding="utf-8-sig")
    return {"AWS_WEB_IDENTITY_TOKEN_FILE": str(tmp_path / "token"), "AWS_ROLE_ARN": role}


def test_only_s3_and_sts_take_the_proxy(node, store, front, tunnel, identity, preloaded, tmp_path):
    location, port = new_location(), front.server_port
    far = {"AWS_ENDPOINT_URL": f"http://s3.far.test:{port}", "AWS_ENDPOINT_URL_STS": f"http://sts.far.test:{port}", **identity, **preloaded["faults"]}
    named_node = node.admin_url.replace("127.0.0.1", "node.far.test")
    end(begin(node, "create", "--to", location, RUSTFS_PROXY=tunnel.url, RUSTFS_ADMIN_ENDPOINT=named_node, **far))
    (tmp_path / "server.yaml").write_text(f"outbound: {{proxy: '{tunnel.url}'}}\n")
    end(begin(node, "snapshot", "inspect", "--from", location, program=[BINARY], RUSTFS_PROXY=tunnel.url, **far))
    end(begin(node, "restore", "--from", location, "--config", tmp_path / "server.yaml", "--data-dir", tmp_path / "data", program=[BINARY], **far))
    assert set(tunnel.asked) == {f"s3.far.test:{port}", f"sts.far.test:{port}"} and not front.requests
    tunnel.asked.clear()
    end(begin(node, "inspect", "--from", location, RUSTFS_PROXY=tunnel.url, RUSTFS_NO_PROXY="far.test", **far))
    end(begin(node, "inspect", "--from", location, RUSTFS_PROXY=tunnel.url, **keys(store.s3_url)))
    assert not tunnel.asked


def test_the_keys_of_a_web_identity_are_renewed_with_the_newest_token(node, front, provider, identity, tmp_path):
    class ShortSessions(store_proxy.Handler):
        def answer(self, status, headers, body, is_cut=False):
            soon = (datetime.datetime.now(datetime.UTC) + datetime.timedelta(seconds=2)).isoformat()
            body = re.sub(rb"<Expiration>[^<]*", b"<Expiration>" + soon.encode(), body)
            super().answer(status, [] if b"<Expiration>" in body else headers, body)

    front.RequestHandlerClass, newer = ShortSessions, provider.token(jti="newer")
    with front.fault("broken", "POST", content=newer.encode(), times=1) as outage:
        with front.fault("slow", "PUT") as held:
            process = begin(node, "create", "--to", new_location(), AWS_ENDPOINT_URL=front.url, **identity)
            held.wait()
            (tmp_path / "token").write_text(newer)
            expiry = time.monotonic() + 2
            wait_until(lambda: time.monotonic() > expiry, 10, "the end of the session")
        end(process)
    part, *_, completion = (each.headers["x-amz-security-token"] for each in front.requests if "uploadId" in each.target)
    assert outage.hits == 1 and part != completion


def test_keys_that_the_store_calls_expired_are_renewed(node, front, identity):
    class Expiring(store_proxy.Handler):
        first = None

        def do_PUT(self):
            Expiring.first = Expiring.first or self.headers["x-amz-security-token"]
            if self.headers["x-amz-security-token"] != Expiring.first:
                return self.forward()
            self.rfile.read(int(self.headers["Content-Length"]))
            return self.answer(400, [], b"<Error><Code>ExpiredToken</Code></Error>")

    front.RequestHandlerClass = Expiring
    end(begin(node, "create", "--to", new_location(), AWS_ENDPOINT_URL=front.url, **identity))
    assert Expiring.first and front.count("PUT") == 1


def test_a_web_identity_that_does_not_work_is_explained(node, store, provider, identity, tmp_path):
    def attempt(code, says, **changes):
        return end(begin(node, "create", "--to", new_location(), **{"AWS_ENDPOINT_URL": store.s3_url, **identity, **changes}), code, says)

    attempt(64, "needs AWS_ROLE_ARN", AWS_ROLE_ARN="")
    attempt(64, "needs AWS_ENDPOINT_URL_STS", AWS_ENDPOINT_URL="", AWS_ENDPOINT_URL_S3=store.s3_url)
    attempt(66, "the token file", AWS_WEB_IDENTITY_TOKEN_FILE=str(tmp_path / "none"))
    (tmp_path / "token").write_text(stranger := provider.token(sub="stranger"))
    assert stranger not in attempt(66, "cannot be assumed")
    attempt(0, "", **keys(store.s3_url))
