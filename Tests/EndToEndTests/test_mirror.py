"""Mirrors into a second server of ours, behind a proxy that fails on command."""

import contextlib
import json
import os
import signal

import pytest
from support.certificates import Certificate
from support.clients import make_client
from support.cluster import wait_until
from support.keyring import encryption_section
from support.mirrors import Disguise, enable_versions, history, put, restart, settle, start, status
from support.server import freeze
from support.store_proxy import StoreProxy


def test_a_mirror_copies_what_exists_and_what_follows_and_deletes_nothing(own_cluster, make_copy):
    copy = make_copy()
    cluster, s3 = start(own_cluster)
    wanted = put(s3, {"in/empty": b"", "in/large": os.urandom(300_000), "in/a b+%ü": b"odd"})
    wanted |= put(s3, {"in/told": b"x"}, ContentType="text/plain", Metadata={"colour": "red"}, Tagging="a=1")
    put(s3, {"out": b"not in the prefix"})
    restart(cluster, copy.section(prefix="in/"))
    copy.wait_for(wanted)
    head = copy.s3.head_object(Bucket=copy.name, Key="in/told")
    assert (head["ContentType"], head["Metadata"]) == ("text/plain", {"colour": "red"})

    s3.delete_object(Bucket="files", Key="in/large")
    tags = [{"Key": "b", "Value": "2 + 2"}]
    s3.put_object_tagging(Bucket="files", Key="in/told", Tagging={"TagSet": tags})
    wanted |= put(s3, {"in/empty": b"replaced"})
    wait_until(lambda: copy.s3.get_object_tagging(Bucket=copy.name, Key="in/told")["TagSet"] == tags, 60, "the new tags")
    copy.wait_for(wanted)
    settle(cluster)

    # A new leader repairs the target, and sends nothing else again.
    copy.s3.delete_object(Bucket=copy.name, Key="in/a b+%ü")
    copy.proxy.requests.clear()
    restart(cluster, cluster.extra)
    copy.wait_for(wanted)
    settle(cluster)
    assert copy.proxy.count("PUT") == 1 and copy.proxy.count("DELETE") == 0


@pytest.mark.parametrize("is_foreign", [True, pytest.param(False, marks=pytest.mark.long)])
def test_versions_arrive_once_and_in_order_through_an_outage_and_a_leaders_death(own_cluster, make_copy, is_foreign):
    copy = make_copy(is_foreign=is_foreign)
    enable_versions(copy.s3, copy.name)
    cluster, s3 = start(own_cluster, copy.section(copy_deletions=True), count=3)
    enable_versions(s3, "files")
    leader = cluster.wait_for_leader()
    s3 = make_client(next(node for node in cluster.nodes if node is not leader), retries={"max_attempts": 5})

    def write(*bodies):
        for body in bodies:
            for key in ("k1", "k2"):
                s3.put_object(Bucket="files", Key=key, Body=body) if body else s3.delete_object(Bucket="files", Key=key)

    # The target stores a version, but the mirror does not hear of it.
    with copy.proxy.fault("lost", method="PUT", times=1) as lost:
        write(b"a", b"b", b"a")
        lost.wait()
    copy.wait_for({"k1": b"a", "k2": b"a"})
    with copy.proxy.fault("down") as down:
        write(None, b"c", b"c")
        down.wait()
        leader.kill()
        cluster.wait_until_ready(nodes=[node for node in cluster.nodes if node.process])
        wait_until(lambda: status(cluster)["state"] == "failing" and status(cluster)["lag_ms"], 60, lambda: status(cluster))
        s3.delete_object(Bucket="files", Key="k2")
    copy.wait_for({"k1": b"c"})
    settle(cluster)
    bodies = [b"a", b"b", b"a", b"c", b"c"]
    assert [history(copy.s3, copy.name, key) for key in ("k1", "k2")] == [(bodies, False), (bodies, True)]


@pytest.mark.long
def test_a_late_write_of_a_former_leader_does_not_stay(own_cluster, make_copy):
    copy = make_copy()
    cluster, s3 = start(own_cluster, copy.section(), count=3)
    settle(cluster)
    leader = cluster.wait_for_leader()
    others = [node for node in cluster.nodes if node is not leader]
    with copy.proxy.fault("slow", method="PUT", content=b"old", times=1) as slow:
        put(s3, {"k": b"old"})
        slow.wait()
        freeze(leader.process)
        wait_until(lambda: any((node.status() or {}).get("leader_id") == node.number for node in others), 60, "another leader")
        copy.wait_for(put(make_client(others[0], retries={"max_attempts": 5}), {"k": b"new"}))
    copy.wait_for({"k": b"old"})
    leader.process.send_signal(signal.SIGCONT)
    copy.wait_for({"k": b"new"})


@pytest.mark.long_but_first
@pytest.mark.parametrize("lie", [
    ("PUT", "/k", 400, "<Error><Code>InvalidArgument</Code></Error>"),
    ("GET", "versioning", 200, "<VersioningConfiguration/>"),
    ("GET", "prefix=k", 200, "<ListVersionsResult><IsTruncated>false</IsTruncated></ListVersionsResult>"),
], ids=["refusal", "versioning", "listing"])
def test_one_wrong_answer_neither_loses_nor_repeats_a_version(own_cluster, make_copy, lie):
    copy = make_copy()
    enable_versions(copy.s3, copy.name)
    cluster, s3 = start(own_cluster)
    enable_versions(s3, "files")
    bodies = [b"1", b"2", b"3"]
    for body in bodies:
        put(s3, {"k": body})
    copy.s3.put_object(Bucket=copy.name, Key="k", Body=b"1")
    copy.proxy.lies = [lie]
    restart(cluster, copy.section())
    copy.wait_for({"k": b"3"})
    settle(cluster)
    assert (history(copy.s3, copy.name, "k"), copy.proxy.lies) == ((bodies, False), [])


def test_a_mirror_that_may_not_write_is_failing(own_cluster, make_copy):
    copy = make_copy()
    cluster, s3 = start(own_cluster)
    put(s3, {"k": b"x"})
    with copy.proxy.fault("denied", method="PUT"):
        restart(cluster, copy.section())
        wait_until(lambda: status(cluster).get("last_comparison_age_ms") is not None, 60, "a comparison")
        found = status(cluster)
        assert found["state"] == "failing" and "writing an object is refused" in json.dumps(found)


def test_an_object_arrives_when_its_delete_marker_is_removed(own_cluster, make_copy):
    copy = make_copy()
    cluster, s3 = start(own_cluster)
    enable_versions(s3, "files")
    wanted = put(s3, {"k": b"hidden"})
    marker = s3.delete_object(Bucket="files", Key="k")["VersionId"]
    restart(cluster, copy.section())
    settle(cluster)
    s3.delete_object(Bucket="files", Key="k", VersionId=marker)
    copy.wait_for(wanted)


def test_the_deletions_of_a_bucket_that_is_gone_are_copied(own_cluster, make_copy):
    copy = make_copy()
    _, s3 = start(own_cluster, copy.section(copy_deletions=True))
    copy.wait_for(put(s3, {"a": b"1", "b": b"2"}))
    with copy.proxy.fault("down"):
        s3.delete_objects(Bucket="files", Delete={"Objects": [{"Key": "a"}, {"Key": "b"}]})
        s3.delete_bucket(Bucket="files")
    copy.wait_for({})


@pytest.mark.long
def test_a_mirror_that_has_fallen_behind_the_feed_catches_up(own_cluster, make_copy):
    copy = make_copy()
    cluster = own_cluster(1, extra=copy.section())
    configuration = cluster.nodes[0].configuration_path
    configuration.write_text(configuration.read_text().replace("metadata:\n", "metadata:\n  change_feed: {max_bytes: 1048576}\n"))
    node = cluster.start().nodes[0]
    s3 = make_client(node)
    for bucket in ("files", "noise"):
        s3.create_bucket(Bucket=bucket)
    wanted = put(s3, {"told": b"same", "quiet": b"same"}, Metadata={"era": "old"})
    copy.wait_for(wanted)
    settle(cluster)

    def is_trimmed():
        client = node.client()
        for number in range(200):
            client.request("PUT", f"/noise/{number:01000}")
        return node.admin(f"/metadata/changes?after={position}&bucket=files")[0] == 410

    with copy.proxy.fault("down"):
        position = json.loads(node.admin("/metadata/changes")[1])["position"]
        wanted |= put(s3, {"told": b"same", "new": b"new"}, Metadata={"era": "new"})
        wait_until(is_trimmed, 120, "the feed drops the changes")
    copy.wait_for(wanted)
    wait_until(lambda: copy.s3.head_object(Bucket=copy.name, Key="told")["Metadata"] == {"era": "new"}, 60, "the new metadata")


def test_encrypted_objects_need_tls_and_are_encrypted_again(own_cluster, make_copy, tmp_path):
    authority = Certificate(tmp_path, "authority")
    certificate = authority.issue()
    plain, secure = make_copy(), make_copy(tls=(certificate.file, certificate.key_file))
    keys = encryption_section(tmp_path / "keyring")
    cluster, s3 = start(own_cluster, keys + plain.section())
    secrets = put(s3, {"s3": os.urandom(200_000)}, ServerSideEncryption="AES256")
    secrets |= put(s3, {"kms": b"named"}, ServerSideEncryption="aws:kms", SSEKMSKeyId="first")
    put(s3, {"customer": b"theirs"}, SSECustomerAlgorithm="AES256", SSECustomerKey=b"k" * 32)
    public = put(s3, {"open": b"open"})
    plain.wait_for(public)
    assert sorted(each["key"] for each in settle(cluster)["skipped"]) == ["customer", "kms", "s3"]
    assert plain.objects() == public

    restart(cluster, keys + secure.section(ca_file=str(authority.file)))
    secure.wait_for(secrets | public)
    assert [secure.s3.head_object(Bucket=secure.name, Key=key)["ServerSideEncryption"] for key in secrets] == ["AES256"] * 2
    assert [each["key"] for each in settle(cluster)["skipped"]] == ["customer"]
    assert not secure.s3.list_multipart_uploads(Bucket=secure.name).get("Uploads")


@pytest.mark.long
def test_versions_with_opaque_etags_arrive_once(own_cluster, make_copy, tmp_path):
    authority = Certificate(tmp_path, "authority")
    certificate = authority.issue()
    copy = make_copy(tls=(certificate.file, certificate.key_file))
    enable_versions(copy.s3, copy.name)
    cluster, s3 = start(own_cluster, encryption_section(tmp_path / "keyring") + copy.section(ca_file=str(authority.file)))
    enable_versions(s3, "files")
    named = {"ServerSideEncryption": "aws:kms", "SSEKMSKeyId": "first"}
    copy.wait_for(put(s3, {"rewound": b"good"}, **named) | put(s3, {"sealed": b"same"}))
    with copy.proxy.fault("down"):
        for body in (b"edit", b"good"):
            put(s3, {"rewound": body}, **named)
        put(s3, {"sealed": b"same"}, **named)
    wanted = [([b"good", b"edit", b"good"], False), ([b"same", b"same"], False)]
    wait_until(lambda: [history(copy.s3, copy.name, key) for key in ("rewound", "sealed")] == wanted, 30, "all versions")
    restart(cluster, cluster.extra)
    settle(cluster)
    assert [history(copy.s3, copy.name, key) for key in ("rewound", "sealed")] == wanted


def test_a_mirror_refuses_its_own_bucket_under_any_address(own_cluster):
    cluster = own_cluster(1)
    node = cluster.nodes[0]
    with contextlib.closing(StoreProxy(("127.0.0.1", node.s3_port))) as proxy:
        proxy.RequestHandlerClass = Disguise
        keys = {"access_key": "rustfsadmin", "secret_key": "rustfsadmin"}
        cluster.extra = f"mirrors: {json.dumps([{'name': 'away', 'bucket': 'files', 'url': proxy.url, 'to_bucket': 'files', **keys}])}\n"
        cluster.write_configuration(node)
        s3 = make_client(cluster.start().nodes[0])
        s3.create_bucket(Bucket="files")
        put(s3, {"k": b"once"})
        wait_until(lambda: "the bucket itself" in json.dumps(status(cluster)), 60, lambda: status(cluster))
        assert proxy.count("PUT") == 0 and not s3.list_multipart_uploads(Bucket="files").get("Uploads")
