"""The `bootstrap` section creates each item once, and applies edits. `BootstrapTests` of IAM has the rules in detail."""

import json
import subprocess

import pytest
from releases import ARCHIVES, Archived
from support.admin import rustfs_admin
from support.backups import create
from support.clients import make_client, raw
from support.cluster import wait_until
from support.light import LightClient

OLD, NEW = "the-secret-that-has-leaked", "a-new-secret-for-the-app"


def user(secret, name="app"):
    return {"name": name, "policies": ["readwrite"], "access_key": name, "secret_key": secret}


def photos(public):
    statement = {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": f"arn:aws:s3:::photos/{public}"}
    return {"name": "photos", "policy": {"Version": "2012-10-17", "Statement": [statement]}}


def configure(node, **section):
    path = node.directory / "bootstrap.json"
    path.touch(0o600)
    path.write_text(json.dumps(section))
    # The last of these buckets is new, and is the last item that the next start applies.
    markers = ",".join(f"node-{node.number}-start-{start}" for start in range(node.starts + 1))
    node.environment = {"RUSTFS_BOOTSTRAP_FILE": str(path), "RUSTFS_BOOTSTRAP_BUCKETS": markers}


def wait_until_applied(node):
    node.cluster.wait_until_ready(nodes=[node])
    wait_until(lambda: f"bucket=node-{node.number}-start-{node.starts - 1}" in node.log(), 60, node.log)


def restart(node, **section):
    node.stop()
    configure(node, **section)
    wait_until_applied(node.start())


def works(node, secret, name="app"):
    status = LightClient(node.s3_port, access_key=name, secret_key=secret).request("GET", "/").status
    assert status in (200, 403)
    return status == 200


def admin(node, *arguments):
    run = rustfs_admin(*arguments, node=node)
    assert run.code == 0, run


def test_edits_take_effect_and_deletions_last(own_cluster):
    cluster = own_cluster(1)
    (node,) = cluster.nodes
    cluster.write_configuration(node, engine="local")

    def is_public():
        return raw(node, "GET", "/photos/a", sign=False).status == 200

    restart(node, users=[user(OLD), user(OLD, "gone"), user(OLD, "dropped")], buckets=[photos("*"), {"name": "scratch"}])
    node.address = "127.0.0.1", node.s3_port
    make_client(node).put_object(Bucket="photos", Key="a", Body=b"a")
    assert is_public() and all(works(node, OLD, name) for name in ("app", "gone", "dropped"))
    admin(node, "user", "delete", "gone", "--force")
    make_client(node).delete_bucket(Bucket="scratch")

    restart(node, users=[user(NEW), user(OLD, "gone")], buckets=[photos("public/*"), {"name": "scratch"}])
    assert not any(works(node, OLD, name) for name in ("app", "gone", "dropped"))
    assert works(node, NEW) and not is_public()
    assert "scratch" not in [each["Name"] for each in make_client(node).list_buckets()["Buckets"]]

    restart(node, users=[], buckets=[photos("*")])
    assert not works(node, NEW) and is_public()
    restart(node, users=[])
    assert not is_public() and make_client(node).get_object(Bucket="photos", Key="a")["Body"].read() == b"a"


def test_neither_an_old_file_nor_a_restore_undoes_an_edit(own_cluster, tmp_path):
    cluster = own_cluster()
    first, second, _ = cluster.nodes
    for node in cluster.nodes:
        configure(node, users=[user(OLD)])
    for node in cluster.start().nodes:
        wait_until_applied(node)
    create(first, tmp_path / "old.snap")
    restart(first, users=[user(NEW), user(OLD, "late"), user(OLD, "gone"), user(OLD, "banned")], buckets=[photos("*")])
    admin(first, "user", "delete", "gone", "--force")
    admin(first, "user", "disable", "banned")
    make_client(first).delete_bucket_policy(Bucket="photos")
    restart(second, users=[user(OLD)])
    assert works(second, NEW) and not works(second, OLD)
    finding = "user=app: this node has an earlier value of 'access_key'"
    wait_until(lambda: finding in rustfs_admin("doctor", "--output", "json", node=second).out, 60, second.log)

    admin(first, "metadata", "snapshot", "restore", "--path", tmp_path / "old.snap", "--yes")
    wait_until(lambda: first.log().count("bucket=node-1-start-1") == 2, 60, first.log)
    assert works(first, NEW) and works(first, OLD, "late")
    assert not works(first, OLD) and not works(first, OLD, "gone") and not works(first, OLD, "banned")
    wait_until(lambda: "bucket=photos: a restore has removed it" in first.log(), 60, first.log)
    assert "photos" not in [each["Name"] for each in make_client(first).list_buckets()["Buckets"]]


def test_a_user_that_is_missing_after_an_upgrade_needs_a_new_secret(tmp_path):
    subprocess.run(["tar", "--extract", "--no-same-owner", "--file", ARCHIVES / "bac53a4-single.tar.xz", "-C", tmp_path], check=True)
    cluster = Archived(tmp_path, "bac53a4", "single", None)
    (node,) = cluster.nodes
    try:
        restart(node, users=[user(OLD, "gallery")])
        assert not works(node, OLD, "gallery")
        wait_until(lambda: "user=gallery: it may have been deleted before the upgrade" in node.log(), 60, node.log)
        restart(node, users=[user(NEW, "gallery"), user(NEW, "newcomer")])
        assert works(node, NEW, "gallery") and works(node, NEW, "newcomer")
    finally:
        cluster.close()


@pytest.mark.long
def test_an_item_is_removed_when_the_last_node_that_had_it_is_replaced(own_cluster):
    cluster = own_cluster(1, raft={"election_timeout_ms": 1000})
    (old,) = cluster.nodes
    configure(old, users=[user(OLD), user(OLD, "dropped")])
    wait_until_applied(cluster.start().nodes[0])
    new = cluster.newcomer(2)
    configure(new, users=[user(OLD)])
    assert new.start().status()
    admin(old, "metadata", "replace-node", "--id", "1", "--new-id", "2", "--address", f"127.0.0.1:{new.peer_port}", "--yes")
    cluster.wait_until_ready(nodes=[new])
    wait_until(lambda: not works(new, OLD, "dropped"), 60, new.log)
    assert works(new, OLD)
