"""Runs the Rust client's tests (clients/rust/tests), and provides the servers and faults that they ask for."""

import contextlib
import json
import os
import re
import shutil
import signal
import subprocess
import warnings

import boto3
import pytest
from support.certificates import Certificate
from support.cluster import Cluster
from support.server import ROOT, USERS, Server, freeze, write_configuration
from test_python_promotion import abandon, replace
from test_python_sessions import protected
from test_sites import promote_when_possible

CRATE = ROOT / "clients" / "rust"
# The error of Debian 12's cargo-web 1.96.
BROKEN_LIBGIT2 = "invalid version 0 on git_proxy_options"
TESTS = [
    f"{file.stem}::{name}"
    for file in sorted(CRATE.glob("tests/servers/*.rs"))
    for name in re.findall(r"#\[(?:tokio::)?test\b.*\]\n(?:async )?fn (\w+)", file.read_text())
]


def build(name, *arguments):
    """Returns the path of the program."""
    command = [ROOT / "script" / "cargo", "build", "--message-format=json-render-diagnostics", *arguments]
    messages = map(json.loads, subprocess.run(command, stdout=subprocess.PIPE, check=True).stdout.splitlines())
    return next(each["executable"] for each in messages if each.get("executable") and each["target"]["name"] == name)


class Driver:
    """A Rust test prints `> METHOD ARGUMENT…`, and reads the words that the method returns."""

    def __init__(self, directory, cleanup):
        self.directory, self.cleanup = directory, cleanup
        self.single, self.three = self._start("single"), None
        self.is_split = False

    def _start(self, name, extra=""):
        server = Server(self.directory / name, write_configuration(self.directory / f"{name}.yaml", extra))
        self.cleanup.callback(server.kill)
        server.start()
        return server

    def _aws(self, service):
        access_key, secret_key = USERS["root"]
        return boto3.client(
            service, "us-east-1", endpoint_url=self.single.s3_url, aws_access_key_id=access_key, aws_secret_access_key=secret_key)

    def _node(self, endpoint):
        return next(node for node in self.three.nodes if node.grpc_address == endpoint)

    def server(self):
        return [self.single.grpc_address]

    def tls(self):
        authority = Certificate(self.directory, "authority")
        own = authority.issue()
        server = self._start("tls", f"tls:\n  certificate_file: {own.file}\n  private_key_file: {own.key_file}\n")
        return [server.grpc_address, authority.file, Certificate(self.directory, "stranger").file]

    def create_key(self, user="app", action="s3:*"):
        iam = self._aws("iam")
        iam.create_user(UserName=user)
        policy = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": action, "Resource": "*"}]}
        iam.put_user_policy(UserName=user, PolicyName="all", PolicyDocument=json.dumps(policy))
        key = iam.create_access_key(UserName=user)["AccessKey"]
        return [key["AccessKeyId"], key["SecretAccessKey"]]

    def delete_key(self, key):
        self._aws("iam").delete_access_key(UserName="app", AccessKeyId=key)

    def create_session(self):
        session = self._aws("sts").get_session_token()["Credentials"]
        return [session["AccessKeyId"], session["SecretAccessKey"], session["SessionToken"]]

    def cluster(self):
        """Undoes the faults of earlier tests. The leader comes first."""
        if self.three is None or self.is_split:
            self.three, self.is_split = Cluster(self.directory / f"cluster-{os.urandom(4).hex()}", proxied=True), False
            self.cleanup.callback(self.three.close)
            self.three.start()
        self.three.proxy.apply()
        for node in self.three.nodes:
            if node.process:
                node.process.send_signal(signal.SIGCONT)
            else:
                node.start()
        self.three.wait_until_ready()
        self.three.wait_until_equal()
        leader = self.three.wait_for_leader()
        return [node.grpc_address for node in sorted(self.three.nodes, key=lambda node: node is not leader)]

    def kill(self, endpoint):
        self._node(endpoint).kill()

    def session_writes(self, *endpoints):
        return [sum(protected(self._node(endpoint))[0] for endpoint in endpoints)]

    def promote(self, endpoint):
        node, self.is_split = self._node(endpoint), True
        promote_when_possible(node, str(node.number))

    def abandon(self, endpoint):
        abandon(self.three, self._node(endpoint))

    def replace(self):
        replace(self.three)

    def freeze(self, endpoint):
        freeze(self._node(endpoint).process)

    def cut(self, endpoint):
        number = self._node(endpoint).number
        links = [link for node in self.three.nodes for link in ((number, node.number), (node.number, number))]
        self.three.proxy.apply([{"from": source, "to": target, "hold": True} for source, target in links])


@pytest.fixture(scope="module")
def driver(session_directory):
    directory = session_directory / "rust-client"
    directory.mkdir()
    with contextlib.ExitStack() as cleanup:
        yield Driver(directory, cleanup)


@pytest.fixture(scope="module")
def program():
    path = build("servers", "--tests")
    assert sorted(re.findall(r"(\S+): test", subprocess.check_output([path, "--list"], text=True))) == sorted(TESTS)
    return path


@pytest.mark.parametrize("name", [pytest.param(name, marks=pytest.mark.long) if name.startswith("recovery::") else name for name in TESTS])
def test_the_crate(program, driver, name):
    with subprocess.Popen(
        ["timeout", "300", program, "--exact", "--nocapture", name], env={**os.environ, "RUSTFS_TEST_DRIVER": "1"}, text=True,
        stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
    ) as test:
        output = ""
        for line in test.stdout:
            output += line
            if line.startswith("> "):
                method, *arguments = line.split()[1:]
                print(*getattr(driver, method)(*arguments) or (), file=test.stdin, flush=True)
    # A panic in a background task does not fail a Rust test.
    assert test.returncode == 0 and "panicked" not in output, output


def commit(repository):
    for command in (["init"], ["add", "."], ["-c", "user.name=Test", "-c", "user.email=test@example.com", "commit", "-m", "Add the crate"]):
        subprocess.run(["git", *command], cwd=repository, check=True, capture_output=True)


def write_package(folder, dependencies="", file="lib.rs", code=""):
    (folder / "src").mkdir(parents=True)
    (folder / "src" / file).write_text(code)
    (folder / "Cargo.toml").write_text(f'[package]\nname = "{folder.name}"\nedition = "2021"\n{dependencies}')


def can_fetch_git_dependencies(directory):
    """Tries an empty crate, so that no fault of ours can cause the fallback. Any other error than the known one fails the test."""
    empty, probe = directory / "empty", directory / "probe"
    write_package(empty)
    commit(empty)
    write_package(probe, f'[dependencies]\nempty = {{ git = "{empty.as_uri()}" }}\n')
    command = [ROOT / "script" / "cargo", "fetch", "--manifest-path", probe / "Cargo.toml"]
    result = subprocess.run(command, capture_output=True, text=True, check=False)
    assert result.returncode == 0 or BROKEN_LIBGIT2 in result.stderr, result.stderr
    return result.returncode == 0


def test_the_readme_with_a_git_dependency(driver, tmp_path, monkeypatch):
    """The repository holds only the crate's folder, so the build can use nothing else from the checkout."""
    repository, project = tmp_path / "repository", tmp_path / "tour"
    shutil.copytree(CRATE, repository / "clients" / "rust", ignore=shutil.ignore_patterns("target"))
    commit(repository)
    readme = (CRATE / "README.md").read_text()
    dependencies, code = (re.search(rf"```{language}\S*\n(.*?)```", readme, re.DOTALL)[1] for language in ("toml", "rust"))
    monkeypatch.setenv("CARGO_HOME", str(tmp_path / "cargo"))
    source = f'git = "{repository.as_uri()}"'
    if not can_fetch_git_dependencies(tmp_path):
        warnings.warn(f"This cargo cannot fetch any git dependency ({BROKEN_LIBGIT2}), so a clone is built as a path dependency.")
        subprocess.run(["git", "clone", "--quiet", repository, tmp_path / "clone"], check=True)
        source = f'path = "{tmp_path}/clone/clients/rust"'
    assert "127.0.0.1:9200" in code
    code = code.replace("127.0.0.1:9200", driver.single.grpc_address)
    write_package(project, dependencies.replace('git = "REPOSITORY"', source), "main.rs", code)
    output = subprocess.check_output([build("tour", "--manifest-path", project / "Cargo.toml")], text=True, timeout=120)
    assert output.splitlines() == re.findall(r"println!.*; // (.*)", code)
