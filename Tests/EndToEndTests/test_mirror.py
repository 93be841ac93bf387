"""Mirrors into a second server of ours, behind a proxy that fails on command."""

import contextlib
import email.utils
import json
import os
import signal
from datetime import timedelta

import pytest
from support import backups
from support.admin import rustfs_admin
from support.certificates import Certificate
from support.clients import make_client
from support.cluster import wait_until
from support.keyring import encryption_section
from support.server import Server, freeze, write_configuration
from support.store_proxy import Handler, StoreProxy


class Disguise(Handler):
    """Makes our server pass for another maker's, to which a mirror sends no conditions."""

    def answer(self, status, headers, body, is_cut=False):
        kept = [(name, value) for name, value in headers if name.lower() != "server" and "rustfs" not in name.lower()]
        super().answer(status, kept, body, is_cut)

    def forward(self):
        """Gives one of the proxy's `lies`, each once, in place of the server's answer."""
        for lie in getattr(self.server, "lies", []):
            method, part, status, body = lie
            if self.command == method and part in self.path:
                self.server.lies.remove(lie)
                self.rfile.read(int(self.headers.get("Content-Length", 0)))
                return self.answer(status, [], body.encode())
        return super().forward()

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = forward


class SlowClock(Disguise):
    """Its clock is ten minutes behind."""

    def answer(self, status, headers, body, is_cut=False):
        def earlier(date):
            return email.utils.format_datetime(email.utils.parsedate_to_datetime(date) - timedelta(minutes=10), usegmt=True)

        dated = [(name, earlier(value) if name.lower() in ("date", "last-modified") else value) for name, value in headers]
        super().answer(status, dated, body, is_cut)


@pytest.fixture(scope="module")
def other(workspace):
    server = Server(workspace / "other", write_configuration(workspace / "other.yaml")).start()
    yield server
    server.kill()


class Copy:
    """A new bucket at the other server."""

    def __init__(self, server, name, tls=None, is_foreign=True):
        self.s3, self.name = make_client(server), name
        self.s3.create_bucket(Bucket=name)
        self.proxy = StoreProxy(server.address, tls)
        if is_foreign:
            self.proxy.RequestHandlerClass = Disguise

    def section(self, **more):
        mirror = {"name": "away", "bucket": "files", "url": self.proxy.url, "to_bucket": self.name}
        return f"mirrors: {json.dumps([{**mirror, 'access_key': 'rustfsadmin', 'secret_key': 'rustfsadmin', **more}])}\n"

    def objects(self):
        return contents(self.s3, self.name)

    def wait_for(self, wanted):
        wait_until(lambda: self.objects() == wanted, 60, lambda: {key: body[:20] for key, body in self.objects().items()})


@pytest.fixture
def make_copy(other):
    with contextlib.ExitStack() as made:

        def make(**options):
            copy = Copy(other, f"copy-{os.urandom(4).hex()}", **options)
            made.callback(copy.proxy.close)
            return copy

        yield make


def contents(s3, bucket):
    found = {}
    for entry in s3.list_objects_v2(Bucket=bucket).get("Contents", []):
        with contextlib.suppress(s3.exceptions.NoSuchKey):
            found[entry["Key"]] = s3.get_object(Bucket=bucket, Key=entry["Key"])["Body"].read()
    return found


def history(s3, bucket, key):
    """The bodies of a key's versions, oldest first, and whether the key is deleted."""
    listed = s3.list_object_versions(Bucket=bucket, Prefix=key)
    versions = [entry["VersionId"] for entry in reversed(listed.get("Versions", []))]
    bodies = [s3.get_object(Bucket=bucket, Key=key, VersionId=version)["Body"].read() for version in versions]
    return bodies, any(marker["IsLatest"] for marker in listed.get("DeleteMarkers", []))


def start(own_cluster, extra="", count=1, **options):
    cluster = own_cluster(count, extra=extra, **options).start()
    s3 = make_client(cluster.nodes[0])
    s3.create_bucket(Bucket="files")
    return cluster, s3


def restart(cluster, extra):
    cluster.extra = extra
    for node in cluster.nodes:
        node.stop()
        cluster.write_configuration(node)
    cluster.start()


def put(s3, objects, **options):
    for key, body in objects.items():
        s3.put_object(Bucket="files", Key=key, Body=body, **options)
    return objects


def status(cluster):
    run = rustfs_admin("mirror", "status", "away", "--output", "json", node=cluster.wait_for_leader())
    assert run.code == 0, run
    return run.document["mirrors"][0]


def settle(cluster):
    """Waits until the mirror has nothing left to do, and returns its status."""
    def settled():
        found = status(cluster)
        return found["state"] == "following" and not found["lag_ms"] and found

    return wait_until(settled, 60, lambda: status(cluster))


def enable_versions(s3, bucket):
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})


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


def restore(cluster, path):
    run = rustfs_admin("metadata", "snapshot", "restore", "--path", path, "--yes", node=cluster.nodes[0])
    assert run.code == 0, run


@pytest.mark.parametrize("handler", [SlowClock, pytest.param(Disguise, marks=pytest.mark.long)])
def test_a_restore_or_a_new_cluster_destroys_nothing_at_the_target(own_cluster, make_copy, tmp_path, handler):
    copy = make_copy()
    copy.proxy.RequestHandlerClass = handler
    section = copy.section(copy_deletions=True)
    cluster, s3 = start(own_cluster, section)
    enable_versions(s3, "files")
    put(s3, {"kept": b"1", "changed": b"old", "deleted": b"back", "revived": b"first"}, Metadata={"era": "old"})
    s3.delete_object(Bucket="files", Key="revived")
    backups.create(cluster.nodes[0], tmp_path / "night.snap")
    newer = put(s3, {"kept": b"1", "changed": b"new", "later": b"later", "revived": b"second"}, Metadata={"era": "new"})
    s3.delete_object(Bucket="files", Key="deleted")
    copy.wait_for(newer)
    settle(cluster)

    restore(cluster, tmp_path / "night.snap")
    copy.wait_for(newer | {"deleted": b"back"})
    assert [each["key"] for each in settle(cluster)["skipped"]] == ["changed"]
    assert copy.objects() == newer | {"deleted": b"back"}
    assert copy.s3.head_object(Bucket=copy.name, Key="kept")["Metadata"] == {"era": "old"}
    wanted = newer | {"deleted": b"back"} | put(s3, {"changed": b"written again"})
    copy.wait_for(wanted)
    assert settle(cluster)["skipped"] == []

    cluster.close()
    cluster, s3 = start(own_cluster, section)
    wanted |= put(s3, {"first": b"of the new cluster"})
    copy.wait_for(wanted)
    settle(cluster)
    assert copy.objects() == wanted


def test_a_restore_is_noticed_although_nothing_was_written_since_the_last(own_cluster, make_copy, tmp_path):
    copy = make_copy()
    cluster, s3 = start(own_cluster)
    backups.create(cluster.nodes[0], tmp_path / "empty.snap")
    wanted = put(s3, {"k": b"only in the second backup"})
    backups.create(cluster.nodes[0], tmp_path / "full.snap")
    restore(cluster, tmp_path / "empty.snap")
    restart(cluster, copy.section())
    settle(cluster)
    restore(cluster, tmp_path / "full.snap")
    copy.wait_for(wanted)


def test_deleting_the_newest_version_does_not_roll_the_copy_back(own_cluster, make_copy):
    copy = make_copy()
    cluster, s3 = start(own_cluster, copy.section())
    enable_versions(s3, "files")
    copy.wait_for(put(s3, {"k": b"older"}))
    newest = s3.put_object(Bucket="files", Key="k", Body=b"newest")["VersionId"]
    copy.wait_for({"k": b"newest"})
    restart(cluster, cluster.extra)
    s3.delete_object(Bucket="files", Key="k", VersionId=newest)
    wanted = {"k": b"newest"} | put(s3, {"after": b"x"})
    copy.wait_for(wanted)
    restart(cluster, cluster.extra)
    assert [each["key"] for each in settle(cluster)["skipped"]] == ["k"]
    assert copy.objects() == wanted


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
