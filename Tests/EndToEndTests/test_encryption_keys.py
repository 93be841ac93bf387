"""The keys behind SSE-S3 and SSE-KMS: the built-in one, a keyring, and their rotation. script/conformance tests Vault."""

import concurrent.futures
import os

import pytest
from support.admin import ask, rustfs_admin
from support.backups import create
from support.clients import error_of
from support.cluster import wait_until
from support.keys import Objects, new_key, rewrap, unavailable, wait_for_gauge


def test_the_built_in_key_outlasts_a_lost_master_key_a_reset_and_a_rotation(own_cluster):
    cluster = own_cluster(count=1, security={}).start()
    node = cluster.nodes[0]
    objects = Objects(node)
    objects.put("old")
    assert error_of(lambda: objects.put("typo", "other"))[:2] == (400, "KMS.NotFoundException")
    assert "use the built-in key" in rustfs_admin("encryption", "status", node=node).out
    master = node.data / "master.key"
    lost, new = master.read_text(), "the-new-master-key\n"

    def restart(secrets):
        assert node.stop() == 0
        master.write_text(secrets)
        cluster.start()

    restart(new)
    assert "master key" in unavailable(lambda: objects.put("new"))
    assert rustfs_admin("key", "reset-master", "--yes", node=node).code == 0
    objects.put("new")
    assert "built-in key 'default'" in unavailable(lambda: objects.get("old"))

    restart("the-third-master-key\n" + new + lost)
    wait_until(lambda: "decrypted with the current master key" in node.log(), 30, node.log)
    restart("the-third-master-key\n")
    objects.check(node)
    assert rewrap(node) == (1, [("built-in", "default", 2, 0, 0)])


def test_a_restore_keeps_the_key_that_writes_in_flight_may_have_used(own_cluster):
    cluster = own_cluster(count=1).start()
    node = cluster.nodes[0]
    objects = Objects(node)
    path = cluster.directory / "before.snap"
    create(node, path)
    objects.put("gone")
    used = ask(node, "GET", "/encryption")[1]["default_key"]
    run = rustfs_admin("metadata", "snapshot", "restore", "--path", path, "--yes", node=node)
    assert run.code == 0, run
    wait_until(lambda: ask(node, "GET", "/encryption")[1]["other_keys"] == [used], 30, node.log)


def test_a_rewrap_needs_the_new_key_on_the_other_nodes(own_cluster, tmp_path):
    cluster, old, new = own_cluster(), new_key("main"), new_key("main")
    keyrings = [tmp_path / f"keyring-{number}" for number in range(3)]
    for each, keyring in zip(cluster.nodes, keyrings, strict=True):
        keyring.write_text(old)
        each.environment["RUSTFS_KEYRING_FILE"] = str(keyring)
    first, second, third = cluster.start().nodes
    objects = Objects(first)
    objects.put("k")
    for keyring, text in zip(keyrings, (new + old, old + new), strict=False):
        keyring.write_text(text)
        assert rewrap(first, code=1) == (0, [("keyring", "main", 1, 0, 1)])
    assert "node 3 lacks it" in str(rustfs_admin("encryption", "rewrap", node=first))
    objects.check(third)
    assert third.stop() == 0
    assert rewrap(first) == (1, [("keyring", "main", 1, 0, 0)])
    objects.check(second)


def test_a_cluster_moves_to_a_keyring_and_rotates_its_keys(own_cluster):
    cluster = own_cluster().start()
    node = cluster.nodes[0]
    objects = Objects(node)
    s3, bucket = objects.s3, objects.bucket
    # More than a page of a rewrap. All nodes race to create the built-in key.
    s3.create_bucket(Bucket="many")

    def put(number):
        headers = {"x-amz-server-side-encryption": "AES256"}
        return cluster.nodes[number % 3].client().request("PUT", f"/many/{number}", body=b"x", headers=headers).status

    with concurrent.futures.ThreadPoolExecutor(12) as pool:
        assert set(pool.map(put, range(510))) == {200}
    objects.put("large", size=300_000)
    objects.put("named", "default")
    objects.check(cluster.nodes[1])

    keyring = cluster.directory / "keyring"
    main, old, new = new_key("main"), new_key("tax"), new_key("tax")
    keyring.write_text(main + old)
    for each in cluster.nodes:
        each.kill()
        each.environment["RUSTFS_KEYRING_FILE"] = str(keyring)
    cluster.start()

    def replace_keyring(text):
        before = {each: each.log().count("keyring was reloaded") for each in cluster.nodes}
        keyring.with_suffix(".new").write_text(text)
        os.replace(keyring.with_suffix(".new"), keyring)
        wait_until(lambda: all(each.log().count("keyring was reloaded") > count for each, count in before.items()), 30, node.log)

    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    earlier = objects.put("return", "tax")["VersionId"], objects.bodies["return"]
    objects.put("return", "alias/tax")
    upload = {"Bucket": bucket, "Key": "parts"}
    upload["UploadId"] = s3.create_multipart_upload(**upload, ServerSideEncryption="aws:kms", SSEKMSKeyId="tax")["UploadId"]
    part = s3.upload_part(**upload, PartNumber=1, Body=b"part")["ETag"]
    versions = s3.list_object_versions(Bucket=bucket)["Versions"]
    assert rewrap(node, "--dry-run") == (0, [("built-in", "default", 512, 0, 512), ("keyring", "tax", 2, 1, 0)])

    # The old key is removed too early. Everything that does not need it goes on.
    replace_keyring(main + new)
    assert "lacks the keyring key 'tax'" in unavailable(lambda: objects.get("return"))
    wait_for_gauge(node, 1)
    assert rustfs_admin("encryption", "status", node=node).code == 1
    assert rewrap(node, code=1) == (512, [("keyring", "main", 512, 0, 0), ("keyring", "tax", 2, 1, 3)])
    assert "lacks" in ask(node, "GET", "/encryption/usage")[1]["keys"][1]["problem"]
    assert ask(node, "POST", "/encryption/rewrap", {})[1]["failed"] == 1
    assert ask(node, "POST", "/encryption/rewrap", {"after": "nowhere"})[0] == 400

    replace_keyring(main + new + old)
    wait_for_gauge(node, 0)
    assert rewrap(cluster.nodes[1]) == (3, [("keyring", "main", 512, 0, 0), ("keyring", "tax", 2, 1, 0)])
    replace_keyring(main + new)
    assert s3.list_object_versions(Bucket=bucket)["Versions"] == versions
    s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": part}]})
    objects.bodies["parts"] = b"part"
    objects.check(cluster.nodes[2])
    assert objects.get("return", VersionId=earlier[0]) == earlier[1]
    assert not any(line.strip().split(":")[1] in node.log() for line in (main, old, new))


def test_a_cluster_without_any_key_says_what_to_configure(own_cluster):
    objects = Objects(own_cluster(count=2, security={}).start().nodes[0])
    status, _, response = error_of(lambda: objects.put("key"))
    assert status == 501 and "encryption.keyring_file" in response["Error"]["Message"]


@pytest.mark.long
def test_nodes_notice_when_another_one_has_replaced_their_master_key(own_cluster):
    cluster = own_cluster()
    right, wrong = cluster.directory / "right.key", cluster.directory / "wrong.key"
    for path in (right, wrong):
        path.write_text(f"the-master-key-in-{path.name}\n")
    for node in cluster.nodes:
        node.environment = {"RUSTFS_MASTER_KEY_FILE": str(right)}
    first, _, last = cluster.start().nodes
    Objects(first).put("k")
    assert ask(first, "GET", "/encryption")[1]["problems"] == []
    last.stop()
    last.environment = {"RUSTFS_MASTER_KEY_FILE": str(wrong)}
    last.start()
    wait_until(lambda: "would not open a new backup" in first.log(), 20, first.log)
