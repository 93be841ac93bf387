"""A backup brings back encrypted objects and users' keys with what the installation handed out, or the restore says what it lacks."""

import json
import shutil
import types

import pytest
from support import backups
from support.admin import ask, rustfs_admin
from support.clients import make_client, make_user
from support.cluster import Cluster, wait_until
from support.keys import Objects, new_key
from support.server import USERS

ROOT_KEYS = ("THEROOTACCESSKEY", "the-root-secret-of-this-test")
TOKEN = "the-admin-token-of-this-test"
CREDENTIALS = {"RUSTFS_ACCESS_KEY": ROOT_KEYS[0], "RUSTFS_SECRET_KEY": ROOT_KEYS[1]}


def single(cluster, **environment):
    node = cluster.nodes[0]
    cluster.write_configuration(node, engine="local")
    node.environment = environment
    return node


def start(node):
    node.cluster.wait_until_ready(nodes=[node.start()])
    return node


def assert_readable(node, user):
    assert make_client(node, user).get_object(Bucket="files", Key="contract")["Body"].read() == b"signed"


@pytest.fixture(scope="module")
def lost(workspace):
    """The backups of a single node that made its own master key, and whose directory is gone."""
    cluster = Cluster(workspace / "lost", 1, admin={"token": TOKEN})
    node, path, cold = start(single(cluster, **CREDENTIALS)), workspace / "night.snap", workspace / "cold.snap"
    try:
        s3 = make_client(node, ROOT_KEYS)
        s3.create_bucket(Bucket="files")
        s3.put_object(Bucket="files", Key="contract", Body=b"signed", ServerSideEncryption="AES256")
        user = make_user(node, "app", {"Action": "s3:GetObject"}, ROOT_KEYS)
        done = rustfs_admin("metadata", "snapshot", "create", "--to", path, node=node, environment={"RUSTFS_ADMIN_TOKEN": TOKEN})
        assert done.code == 0 and "has the master key" in done.out, done
        assert "last_backup" in ask(node, "GET", "/metadata/status", token=TOKEN)[1]
        assert node.stop() == 0
        assert backups.run("snapshot", "create", "--config", node.configuration_path, "--data-dir", node.data, "--path", cold).returncode == 0
        master = (node.data / "master.key").read_text()
    finally:
        cluster.close()
    shutil.rmtree(node.data)
    return types.SimpleNamespace(path=path, cold=cold, user=user, master=master, configuration=node.configuration_path)


def kept(directory, text):
    (directory / "kept").write_text(text, newline="")
    return "--key-file", directory / "kept"


@pytest.mark.long_but_first
@pytest.mark.parametrize("secret", ["configuration", "stopped node", "credentials", "token", "master key"])
def test_each_secret_of_the_installation_restores_the_keys(lost, own_cluster, tmp_path, secret):
    node = single(own_cluster(1))
    texts = {
        "credentials": "".join(f"{name}={value}\n" for name, value in CREDENTIALS.items()), "token": f"\ufeff{TOKEN}\r\n",
        "master key": lost.master}
    options = kept(tmp_path, texts[secret]) if secret in texts else ("--config", lost.configuration)
    done = backups.restore(lost.cold if secret == "stopped node" else lost.path, node.data, *options)
    assert done.returncode == 0, done.stderr
    assert (node.data / "master.key").stat().st_mode & 0o077 == 0
    assert_readable(start(node), lost.user)


def test_the_file_alone_opens_nothing_and_a_restore_names_the_key(lost, own_cluster, tmp_path):
    saved = lost.path.read_bytes()
    assert not [text for text in (lost.master.strip(), TOKEN, ROOT_KEYS[1], lost.user[1]) if text.encode() in saved]
    node = single(own_cluster(1))
    for options in ((), kept(tmp_path, "another-token-than-the-right-one")):
        done = backups.restore(lost.path, node.data, *options)
        assert done.returncode == 1 and "admin token" in done.stderr, done.stderr
        assert "1 access keys" in done.stderr and "1 encrypted objects" in done.stderr
    done = backups.restore(lost.path, node.data, "--skip-lost")
    assert done.returncode == 0 and "no key    1 access keys" in done.stdout and '"contract"' in done.stdout, done
    # The loss is not final.
    (node.data / "master.key").write_text(lost.master)
    assert_readable(start(node), lost.user)


@pytest.mark.long
def test_inspect_tests_the_kept_keys(lost, tmp_path):
    report = backups.inspect(lost.path)
    assert report["master_key_opens_with"] == ["root secret key", "admin token"] and "keys" not in report
    assert backups.inspect(lost.cold)["master_key_opens_with"] == ["admin token"]
    for options, environment, code in [
        (("--config", lost.configuration), {}, 0), (("--test-keys",), CREDENTIALS, 0), (("--test-keys",), {"RUSTFS_ADMIN_TOKEN": TOKEN}, 0),
        (("--test-keys",), {}, 1), (kept(tmp_path, "a-wrong-secret"), {}, 1),
    ]:
        done = rustfs_admin("metadata", "snapshot", "inspect", "--from", lost.path, "--output", "json", *options, environment=environment)
        found = [(key["use"], "problem" in key) for key in done.document["keys"]]
        assert (done.code, found) == (code, [("1 access keys", bool(code)), ("1 objects", bool(code))]), done


def test_a_running_cluster_takes_the_carried_key_on_every_node(lost, own_cluster):
    cluster = own_cluster(2)
    for node in cluster.nodes:
        node.environment = dict(CREDENTIALS)
    s3 = make_client(cluster.start().nodes[0], ROOT_KEYS)
    s3.create_bucket(Bucket="longer-log")
    for number in range(backups.inspect(lost.path)["index"]):
        s3.put_object(Bucket="longer-log", Key=str(number))
    done = rustfs_admin("metadata", "snapshot", "restore", "--path", lost.path, "--yes", node=cluster.nodes[0])
    assert done.code == 0, done
    cluster.wait_until_equal()
    for node in cluster.nodes:
        assert_readable(node, lost.user)


def test_nothing_is_sealed_under_the_public_keys_and_such_a_backup_is_not_good(own_cluster, tmp_path):
    node, path = start(single(own_cluster(1))), tmp_path / "file.snap"
    Objects(node).put("k")
    done = rustfs_admin("metadata", "snapshot", "create", "--path", path, node=node)
    assert done.code == 0 and "lacks the master key" in done.err, done
    assert "last_backup" not in node.status() and backups.inspect(path)["carries_master_key"] is False
    refused = backups.restore(path, tmp_path / "data", *kept(tmp_path, USERS["root"][1]))
    assert refused.returncode == 1 and "master.key" in refused.stderr, refused.stderr
    assert backups.restore(path, tmp_path / "data", "--key-file", node.data / "master.key").returncode == 0


def test_a_missing_keyring_is_named(own_cluster, tmp_path):
    keyring, path = tmp_path / "keyring", tmp_path / "file.snap"
    keyring.write_text(new_key("main"))
    node = start(single(own_cluster(1), RUSTFS_KEYRING_FILE=str(keyring)))
    Objects(node).put("k")
    backups.create(node, path)
    done = backups.run("snapshot", "inspect", "--from", path, "--test-keys", "--output", "json")
    assert done.returncode == 1 and "keyring key 'main'" in json.loads(done.stdout)["keys"][0]["problem"], done
    done = backups.restore(path, tmp_path / "data")
    assert done.returncode == 1 and "keyring key 'main'" in done.stderr, done.stderr


@pytest.mark.long
def test_a_node_that_starts_without_the_master_key_file_does_not_lock_it_out_but_a_rotation_does(own_cluster, tmp_path):
    cluster, path = own_cluster(1), tmp_path / "file.snap"
    node, options = cluster.nodes[0], kept(tmp_path, "the-master-key-of-this-test")
    node.environment = {"RUSTFS_MASTER_KEY_FILE": str(options[1])}
    make_user(cluster.start().nodes[0], "app", {"Action": "s3:GetObject"})
    assert node.stop() == 0
    node.environment = {}
    make_user(cluster.start().nodes[0], "later", {"Action": "s3:GetObject"})
    backups.create(node, path)
    assert backups.inspect(path, *options)["keys"] == [{"name": "master key", "use": "2 access keys"}]

    secret = cluster.security["secret"].strip('"')
    node.environment = {"RUSTFS_MASTER_KEY_FILE": str(tmp_path / "rotating")}
    for count, lines in enumerate(([secret, options[1].read_text()], [secret]), 1):
        (tmp_path / "rotating").write_text("\n".join(lines))
        assert node.stop() == 0
        cluster.start()
        wait_until(lambda count=count: node.log().count("decrypted with the current master key") == count, 60, node.log)
    backups.create(node, tmp_path / "rotated.snap")
    assert backups.run("snapshot", "inspect", "--from", tmp_path / "rotated.snap", *options).returncode == 1
