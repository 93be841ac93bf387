"""A restore into a running cluster uses a good copy of each body and key, wherever it is."""

import os
import shutil

import pytest
from support import backups
from support.admin import ask, rustfs_admin
from support.bodies import bodies, flip, get, put
from support.clients import make_client, make_user
from support.cluster import wait_until
from support.keys import Objects, new_key, rewrap
from support.outside import place, stores_section

SIZE = 200_000


def restore(node, path, *arguments):
    return rustfs_admin("metadata", "snapshot", "restore", "--yes", "--path", path, "--output", "json", *arguments, node=node).document


def write(node, *paths):
    contents = {path: os.urandom(SIZE) for path in paths}
    for path, body in contents.items():
        assert put(node, path, body).status == 200
    return contents


def expect(cluster, contents):
    for node in cluster.nodes:
        assert [path for path, body in contents.items() if get(node, path).body != body] == []
    assert rustfs_admin("metadata", "verify", "--deep", node=cluster.nodes[0]).code == 0


@pytest.mark.long
def test_bodies_that_have_moved_outlast_the_copies_in_the_snapshot(own_cluster, outside, make_outside, tmp_path):
    extra = stores_section(outside.settings(), make_outside().settings(name="other"))
    cluster = own_cluster(3, extra=extra, storage={"cache_bytes": 0}).start()
    node, path = cluster.nodes[0], tmp_path / "file.snap"
    for bucket in ("back", "onward"):
        assert node.client().request("PUT", f"/{bucket}").status == 200
        place(node, bucket, "far")
    contents = write(node, "/back/damaged")
    (damaged,) = outside.copies()
    contents |= write(node, "/back/missing", "/onward/missing")
    backups.create(node, path)
    with outside.proxy.fault("missing", part="/bodies/"):
        assert restore(node, path, "--skip-lost")["code"] == "OutsideStore"
    place(node, "back", "local", move=True)
    place(node, "onward", "other", move=True)
    for key in outside.segments():
        if key.startswith(damaged):
            outside.flip(key)
        else:
            outside.delete(key)

    done = restore(node, path)
    expect(cluster, contents)
    assert done["bodies_rescued"] == 3
    assert backups.create(node, tmp_path / "next.snap")["claim"]


def test_a_damaged_body_does_not_replace_the_object_that_has_overwritten_it(own_cluster, outside, tmp_path):
    cluster = own_cluster(1, extra=stores_section(outside.settings()), storage={"cache_bytes": 0}).start()
    node, path = cluster.nodes[0], tmp_path / "file.snap"
    s3 = Objects(node).s3
    for bucket in ("plain", "versioned", "recreated"):
        assert node.client().request("PUT", f"/{bucket}").status == 200
        place(node, bucket, "far")
    s3.put_bucket_versioning(Bucket="versioned", VersioningConfiguration={"Status": "Enabled"})
    paths = write(node, "/plain/key", "/versioned/key", "/versioned/hidden", "/recreated/key")
    backups.create(node, path)
    for key in outside.segments():
        outside.flip(key)
    s3.delete_object(Bucket="recreated", Key="key")
    s3.delete_bucket(Bucket="recreated")
    s3.create_bucket(Bucket="recreated")
    contents = write(node, *paths)
    s3.delete_object(Bucket="versioned", Key="hidden")
    del contents["/versioned/hidden"]
    assert "(4 in all" in restore(node, path).get("message", "")
    expect(cluster, contents)


def test_files_that_are_damaged_on_every_node_are_replaced_from_the_backup(own_cluster, tmp_path):
    cluster = own_cluster(3).start()
    node, path = cluster.nodes[0], tmp_path / "file.snap"
    assert node.client().request("PUT", "/near").status == 200
    contents = write(node, "/near/key")
    wait_until(lambda: all(bodies(each) for each in cluster.nodes), 30, "every node has the body")
    backups.create(node, path)
    for each in cluster.nodes:
        flip(*bodies(each).values(), SIZE // 2)
    assert restore(node, path)["state"] == "done"
    expect(cluster, contents)


@pytest.mark.long
def test_only_what_no_member_has_is_given_up_even_under_a_lock(own_cluster, tmp_path):
    cluster = own_cluster(3).start()
    node, down, last = cluster.nodes
    empty, path = tmp_path / "empty.snap", tmp_path / "file.snap"
    assert node.client().request("PUT", "/vault", headers={"x-amz-bucket-object-lock-enabled": "true"}).status == 200
    contents = write(node, "/vault/rare")
    wait_until(lambda: all(len(bodies(each)) == 1 for each in cluster.nodes), 30, "every node has the body")
    (rare,) = bodies(node)
    backups.create(node, empty, with_data=False)
    write(node, "/vault/lost")
    Objects(node).s3.put_object_legal_hold(Bucket="vault", Key="lost", LegalHold={"Status": "ON"})
    backups.create(node, path, with_data=False)
    assert restore(node, empty, "--skip-lost")["code"] == "ObjectLocked"

    wait_until(lambda: all(len(bodies(each)) == 2 for each in cluster.nodes), 30, "every node has both bodies")
    down.stop()
    for each in cluster.nodes:
        for name, file in bodies(each).items():
            if name != rare or each is not last:
                file.unlink()
    assert "has not said which bodies it has" in restore(node, path, "--skip-lost")["message"]
    down.start().cluster.wait_until_ready()
    assert restore(node, path)["code"] == "BodiesMissing"
    assert restore(node, empty)["code"] == "ObjectLocked"
    assert [lost["key"] for lost in restore(node, path, "--skip-lost")["lost"]] == ["lost"]
    status = ask(node, "GET", "/metadata/status")[1]["restore"]
    assert status["lost_count"] == 1 and "lost" not in status
    expect(cluster, contents)


def test_data_keys_keep_the_wrapping_that_works(own_cluster, tmp_path):
    cluster = own_cluster(1)
    node, keyring, path = cluster.nodes[0], tmp_path / "keyring", tmp_path / "file.snap"
    old, new = new_key("main"), new_key("main")
    node.environment["RUSTFS_KEYRING_FILE"] = str(keyring)

    def use(text):
        keyring.write_text(text)
        # This rereads the keyring.
        assert ask(node, "GET", "/encryption/usage")[0] == 200

    keyring.write_text(old)
    objects = Objects(cluster.start().nodes[0])
    for key in ("kept", "renamed", "deleted"):
        objects.put(key)
    backups.create(node, path)
    source = {"x-amz-rename-source": f"/{objects.bucket}/renamed"}
    assert node.client().request("PUT", f"/{objects.bucket}/other", query="renameObject=", headers=source).status == 200
    objects.s3.delete_object(Bucket=objects.bucket, Key="deleted")
    use(new + old)
    rewrap(node)
    use(new)

    assert restore(node, path).get("code") == "KeysMissing"
    assert [(lost["key"], lost["key_missing"]) for lost in restore(node, path, "--skip-lost")["lost"]] == [("deleted", True)]
    assert all(objects.get(key) == objects.bodies[key] for key in ("kept", "renamed"))

    configuration = tmp_path / "new.yaml"
    configuration.write_text(f"encryption: {{keyring_file: {keyring}}}\n")
    assert "3 encrypted objects that would be unreadable" in backups.restore(path, tmp_path / "data", "--config", configuration).stderr
    assert "3 encrypted objects that would be unreadable" in backups.restore(path, tmp_path / "data").stderr
    use(new + old)
    objects.check(node)


def test_a_peer_secret_is_not_taken_for_the_master_key_of_a_single_node(own_cluster, tmp_path):
    node, path = own_cluster(count=1, security={}).start().nodes[0], tmp_path / "file.snap"
    objects = Objects(node)
    objects.put("k")
    backups.create(node, path)
    cluster = own_cluster(count=1)
    new = cluster.nodes[0]
    assert "master.key" in backups.restore(path, new.data, "--config", new.configuration_path).stderr
    done = backups.restore(path, new.data, "--config", new.configuration_path, "--key-file", node.data / "master.key")
    assert done.returncode == 0, done.stderr
    objects.check(cluster.start().nodes[0])


def test_the_original_cluster_secret_opens_its_backup(own_cluster, tmp_path):
    node, path = own_cluster(count=1).start().nodes[0], tmp_path / "file.snap"
    Objects(node).put("k")
    backups.create(node, path)
    assert node.stop() == 0
    shutil.rmtree(node.data)
    assert "cluster secret" in backups.restore(path, tmp_path / "keyless").stderr
    done = backups.restore(path, node.data, "--config", node.configuration_path)
    assert done.returncode == 0 and not (node.data / "master.key").exists(), done


def test_the_built_in_key_outlasts_the_master_key_of_the_snapshot(own_cluster, tmp_path):
    cluster = own_cluster(count=1, security={}).start()
    node, path = cluster.nodes[0], tmp_path / "file.snap"
    objects, master = Objects(node), node.data / "master.key"
    objects.put("old")
    user = make_user(node, "app", {"Action": "s3:ListAllMyBuckets"})
    backups.create(node, path)
    for secrets in ("the-new-master-key\n" + master.read_text(), "the-new-master-key\n"):
        assert node.stop() == 0
        master.write_text(secrets)
        cluster.start()
        wait_until(lambda: "decrypted with the current master key" in node.log(), 30, node.log)
    assert restore(node, path)["state"] == "done"
    objects.check(node)
    assert make_client(node, user).list_buckets()["Buckets"]
