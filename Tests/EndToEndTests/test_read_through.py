"""Clients use a bucket while its objects are still at another server."""

import base64
import concurrent.futures
import contextlib
import hashlib
import re
import socket
import threading
import time
import types

import pytest

from support.admin import ask, rustfs_admin
from support.clients import error_of, make_client, raw
from support.light import LightClient
from support.migration import PARTS, VARIABLES, fill, history, migrate, policy, read, running_source, section, source  # noqa: F401
from support.rpc import Store, failure
from support.server import wait_for, write_configuration
from test_account_shares import pools, waiting
from test_request_ids import attempt


@pytest.fixture
def switch(source, own_server):
    """Fills a bucket of the source, and gives a client of a server that reads it through."""

    def start(bucket, writes, **options):
        fill(source, bucket, writes, **options)
        migrate(source, own_server.start(), bucket, "--no-objects")
        write_configuration(own_server.configuration, section(source, bucket))
        return make_client(own_server.restart())

    return start


def without_source(server, giving_up=None):
    write_configuration(server.configuration)
    server.restart()
    if giving_up:
        run = rustfs_admin("migrate", "--end-read-through", "--to", server.s3_url, "--bucket", giving_up, environment=VARIABLES)
        assert run.code == 0, run
    return make_client(server)


def names(s3, bucket, operation="list_objects_v2", **options):
    found = []
    for page in s3.get_paginator(operation).paginate(Bucket=bucket, **options):
        found += sorted([each["Key"] for each in page.get("Contents", [])] + [each["Prefix"] for each in page.get("CommonPrefixes", [])])
    return found


@pytest.mark.long
def test_the_feed_tells_a_copy_from_the_write_that_needed_it(switch, own_server):
    s3 = switch("acted", [("k", b"old")], versioned=True)
    s3.put_object(Bucket="acted", Key="k", Body=b"new")
    own_server.admin_port = int(own_server.admin_url.rsplit(":", 1)[1])
    changes = ask(own_server, "GET", "/metadata/changes?from=oldest&bucket=acted")[1]["changes"]
    assert [change["actor"] for change in changes if "key" in change] == ["(read-through)", "rustfsadmin"]


def test_deleting_a_prefix_hides_the_objects_at_the_source(switch, own_server):
    s3 = switch("pruned", [("a/old", b"old"), ("b", b"old")])
    s3.put_object(Bucket="pruned", Key="a/new")
    for _ in range(2):
        assert attempt(own_server, "pruning").DeletePrefix(bucket="pruned", prefix="a/").count == 2
    assert names(s3, "pruned") == ["b"]
    own_server.admin_port = int(own_server.admin_url.rsplit(":", 1)[1])
    changes = ask(own_server, "GET", "/metadata/changes?from=oldest&bucket=pruned")[1]["changes"]
    assert {change["key"] for change in changes if "key" in change} == {"a/new"}, "nothing was copied first"


def test_deleting_a_prefix_copies_few_versioned_objects_at_once(switch, own_server):
    s3 = switch("stepped", [(f"a/{number:02}", b"old") for number in range(20)], versioned=True)
    store = Store(own_server.grpc_address)
    first = store.DeletePrefix(bucket="stepped", prefix="a/")
    assert (first.count, first.has_more) == (16, True)
    assert store.DeletePrefix(bucket="stepped", prefix="a/", start_after=first.next_start_after).count == 4
    assert names(s3, "stepped") == []


def test_a_node_without_the_source_refuses_an_unfinished_bucket_until_it_is_given_up(source, switch, own_server):
    switch("unfinished", [("old", b"old")]).put_object(Bucket="unfinished", Key="new", Body=b"new")
    s3 = without_source(own_server)
    for method, target in [("GET", "/old"), ("GET", ""), ("GET", "?versions="), ("PUT", "/old"), ("DELETE", "/old")]:
        reply = raw(own_server, method, f"/unfinished{target}")
        assert reply.status == 503 and b"read_through" in reply.body, reply
    assert failure(lambda: Store(own_server.grpc_address).GetObject(bucket="unfinished", key="old"))[0] == "UNAVAILABLE"
    s3.create_bucket(Bucket="other")
    s3.put_object(Bucket="other", Key="k")
    assert raw(own_server, "PUT", "/other/copy", {"x-amz-copy-source": "unfinished/old"}).status == 503
    assert raw(own_server, "PUT", "/unfinished?endReadThrough=", user="alice").status == 403
    assert "read_through section" in migrate(source, own_server, "unfinished", code=1)["failures"][0]["why"]
    assert names(without_source(own_server, giving_up="unfinished"), "unfinished") == ["new"]
    own_server.admin_port = int(own_server.admin_url.rsplit(":", 1)[1])
    assert ask(own_server, "GET", "/metadata/changes?from=oldest&bucket=unfinished")[1]["changes"][-1]["actor"] == "rustfsadmin"


def test_a_bucket_with_notes_and_no_mark_is_marked_only_if_a_key_is_missing(source, switch, own_server):
    def restart_with_source():
        write_configuration(own_server.configuration, section(source, "unmarked"))
        own_server.restart()
        own_server.admin_port = int(own_server.admin_url.rsplit(":", 1)[1])
        wait_for(lambda: [each for each in ask(own_server, "GET", "/workers")[1]["workers"]
                          if (each["name"], each["state"]) == ("read-through", "finished")])

    # This is also how a release without marks leaves it.
    switch("unmarked", [("old", b"old")]).put_object(Bucket="unmarked", Key="new")
    without_source(own_server, giving_up="unmarked")
    restart_with_source()
    without_source(own_server)
    assert raw(own_server, "GET", "/unmarked/old").status == 503
    restart_with_source()
    migrate(source, own_server, "unmarked")
    restart_with_source()
    assert read(without_source(own_server), "unmarked", "old") == b"old"


@pytest.mark.long
def test_a_listing_with_metadata_asks_the_source(source, switch, own_server):
    s3 = switch("described", [])
    source.s3.put_object(Bucket="described", Key="there", Metadata={"colour": "red"}, Tagging="team=a")
    s3.put_object(Bucket="described", Key="here", Metadata={"colour": "blue"})
    body = raw(own_server, "GET", "/described?list-type=2&metadata=true").body.decode()
    assert re.findall("<(?:Key|X-Amz-Meta-Colour|UserTags)>([^<]*)", body) == ["here", "blue", "there", "red", "team=a"]
    # An object that needs its customer's key is still listed, but an outage does not pass for missing metadata.
    for fault, status in [((400, b"<Error><Code>InvalidRequest</Code></Error>"), 200), ((500, b""), 503)]:
        source.fault = lambda method, target, *_, fault=fault: fault if "/there" in target else None
        assert raw(own_server, "GET", "/described?list-type=2&metadata=true").status == status


@pytest.mark.long
def test_notes_offer_no_way_around_a_quota(source, switch, own_server):
    s3 = switch("noted", [(key, b"old") for key in ("denied", "replaced", "there")])
    own_server.admin_port = int(own_server.admin_url.rsplit(":", 1)[1])
    quota = {"account": s3.list_buckets()["Owner"]["ID"], "max_bytes": 10}
    assert ask(own_server, "POST", "/quotas", quota)[0] == 200
    s3.delete_objects(Bucket="noted", Delete={"Objects": [{"Key": str(number)} for number in range(1000)]})

    # Within the allowance, no answer of the source brings a deleted object back.
    missing = (404, b"<Error><Code>NoSuchKey</Code></Error>")
    nothing = (200, b"<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>")
    source.fault = lambda method, target, *_: nothing if "list-type=" in target else missing
    s3.delete_object(Bucket="noted", Key="denied")
    source.fault = None
    assert names(s3, "noted") == ["replaced", "there"]

    # Beyond it, an outage leaves only the keys that are here or have a note.
    assert ask(own_server, "POST", "/quotas", quota | {"max_metadata_bytes": 1 << 20})[0] == 200
    s3.put_object(Bucket="noted", Key="replaced")
    source.fault = lambda *_: (500, b"")
    for key, statuses in [("new", [503, 503]), ("replaced", [200, 204]), ("denied", [200, 204])]:
        assert [raw(own_server, method, f"/noted/{key}").status for method in ("PUT", "DELETE")] == statuses
    source.fault = None

    s3.put_object(Bucket="noted", Key="here")
    for key in ("there", "absent", "here"):
        s3.delete_object(Bucket="noted", Key=key)
    assert names(s3, "noted") == []
    s3 = without_source(own_server)
    notes = s3.list_buckets(Prefix="rustfs-read-through-")["Buckets"][0]["Name"]
    assert names(s3, notes)[1000:] == ["denied", "replaced", "there"]
    assert error_of(lambda: s3.put_object(Bucket=notes, Key="k", Body=bytes(100)))[1] == "QuotaExceeded"
    assert error_of(lambda: s3.copy_object(Bucket=notes, Key="k", CopySource=f"{notes}/there"))[1] == "QuotaExceeded"
    s3.delete_object(Bucket=notes, Key="there")


def test_reads_come_from_the_source_by_our_rules(source, switch, own_server):
    s3, whole = switch("reads", [("parts", PARTS), ("empty", b"")]), b"".join(PARTS)
    etag = source.s3.put_object(Bucket="reads", Key="tagged", Body=b"hello", Tagging="open=yes", Metadata={"a": "b"})["ETag"]
    assert read(s3, "reads", "parts") == whole and read(s3, "reads", "empty") == b""
    assert read(s3, "reads", "parts", Range="bytes=70000-900000") == whole[70000:900001]
    assert read(s3, "reads", "parts", Range="bytes=-4") == b"part"
    head = s3.head_object(Bucket="reads", Key="tagged")
    assert (head["ETag"], head["ContentLength"], head["Metadata"]) == (etag, 5, {"a": "b"})
    assert raw(own_server, "GET", "/reads/tagged", {"If-None-Match": etag}).status == 304
    assert [raw(own_server, "GET", f"/reads/{key}").code for key in ("absent", "a//b")] == ["NoSuchKey"] * 2

    source.requests.clear()
    for method, target in [("GET", "/reads/tagged"), ("GET", "/reads"), ("DELETE", "/reads/tagged")]:
        assert raw(own_server, method, target, user="alice").status == raw(own_server, method, target, sign=False).status == 403
    assert source.requests == []
    condition = {"StringEquals": {"s3:ExistingObjectTag/open": "yes"}}
    s3.put_bucket_policy(Bucket="reads", Policy=policy("reads/*", Principal="*", Condition=condition))
    assert [raw(own_server, "GET", f"/reads/{key}", sign=False).status for key in ("tagged", "empty")] == [200, 403]


def test_a_deletion_with_a_request_id_is_not_mistaken_for_its_note(switch, own_server):
    switch("once", [("k", b"old")]).put_object(Bucket="once", Key="k", Body=b"new")
    assert attempt(own_server, "id").DeleteObject(bucket="once", key="k").revision
    assert raw(own_server, "GET", "/once/k").code == "NoSuchKey"


def test_nobody_gets_a_bucket_of_the_source_by_making_one_of_its_name(source, own_server):
    fill(source, "unmade", [("k", b"secret")])
    write_configuration(own_server.configuration, section(source, "unmade"))
    assert raw(own_server.start(), "PUT", "/unmade", user="alice").status == 501
    assert raw(own_server, "PUT", "/unmade", {"x-amz-bucket-object-lock-enabled": "true"}, user="alice").status == 501
    assert raw(own_server, "GET", "/unmade/k", user="alice").code == "NoSuchBucket"


def test_no_other_spelling_of_a_key_reads_it(source, switch, own_server):
    s3 = switch("alias", [("secret", b"hidden"), ("folder/", b"")])
    source.requests.clear()
    for key in ("/secret", "./secret", "../alias/secret", "a%5C..%5Csecret", "secret/", "folder__XLDIR__"):
        assert raw(own_server, "GET", f"/alias/{key}").code == "NoSuchKey"
    assert not [target for _, target in source.requests if target.startswith("/alias/")]
    assert read(s3, "alias", "folder/") == b""


@pytest.mark.long
def test_a_key_that_the_node_does_not_find_is_not_given_up(source, switch, own_server):
    switch("missed", [("k", b"old")])
    source.fault = lambda method, target, *_: target == "/missed/k" and (404, b"<Error><Code>NoSuchKey</Code></Error>")
    assert "cannot find" in migrate(source, own_server, "missed", code=1)["failures"][0]["why"]
    source.fault = None
    migrate(source, own_server, "missed")
    assert read(without_source(own_server), "missed", "k") == b"old"


@pytest.mark.long
def test_a_write_finds_a_key_that_the_source_serves_and_does_not_list(source, switch):
    s3 = switch("unlisted", [("a/b", b"old"), ("a", b"")], versioned=True)
    nothing = b"<ListVersionsResult><IsTruncated>false</IsTruncated></ListVersionsResult>"
    source.fault = lambda method, target, *_: "versions=" in target and "a%2Fb" in target and (200, nothing)
    assert error_of(lambda: s3.put_object(Bucket="unlisted", Key="a/b", Body=b"new", IfNoneMatch="*"))[0] == 412
    assert read(s3, "unlisted", "a/b") == b"old"


def test_listings_have_both_sides_and_nothing_that_was_deleted(switch):
    s3 = switch("lists", [(key, b"old") for key in ["a", "b b+", "c/1", "c/2", "d/1", "d/2", "e", "g/1", "h"]])
    for key in ("a", "c/3", "f/1", "z"):
        s3.put_object(Bucket="lists", Key=key, Body=b"newer")
    s3.delete_objects(Bucket="lists", Delete={"Objects": [{"Key": key} for key in ("c/1", "d/1", "d/2", "e")]})
    for operation, count in [("list_objects_v2", 1), ("list_objects", 2), ("list_objects_v2", 1000)]:
        assert names(s3, "lists", operation, MaxKeys=count) == ["a", "b b+", "c/2", "c/3", "f/1", "g/1", "h", "z"]
        assert names(s3, "lists", operation, MaxKeys=count, Delimiter="/") == ["a", "b b+", "c/", "f/", "g/", "h", "z"]
    assert names(s3, "lists", Prefix="c/", StartAfter="b") == ["c/2", "c/3"]
    assert [each["Size"] for each in s3.list_objects_v2(Bucket="lists", MaxKeys=2)["Contents"]] == [5, 3]
    assert error_of(lambda: s3.delete_bucket(Bucket="lists"))[0] == 501


@pytest.mark.long
def test_any_delimiter_works_although_the_source_knows_only_the_slash(source, switch):
    theirs = [f"a-{n}" for n in range(7)] + ["b/c-1", "b0", "c--3", "c-1/2", "d-1", "e-", "fé1", "fé2"]
    s3 = switch("delimiters", [(key, b"old") for key in theirs])
    s3.put_object(Bucket="delimiters", Key="b-1", Body=b"new")
    s3.delete_object(Bucket="delimiters", Key="d-1")
    source.fault = lambda method, target, *_: re.search("delimiter=(?!%2F(&|$))", target) and (501, b"")
    for prefix, delimiter, count in [("", "-", 1), ("", "-", 1000), ("", "--", 2), ("", "é", 5), ("c-", "-", 1), ("", "-1/", 3)]:
        rests = [key.removeprefix(prefix) for key in {*theirs, "b-1"} - {"d-1"} if key.startswith(prefix)]
        expected = sorted({prefix + "".join(rest.partition(delimiter)[:2]) for rest in rests})
        assert names(s3, "delimiters", Prefix=prefix, Delimiter=delimiter, MaxKeys=count) == expected


@pytest.mark.long
def test_a_throttled_read_is_repeated_and_a_copy_keeps_its_checksum(source, switch, own_server):
    s3 = switch("summed", [("plain", b"old"), ("parts", PARTS)])
    checksum = base64.b64encode(hashlib.sha256(b"old").digest()).decode()
    source.s3.put_object(Bucket="summed", Key="k", Body=b"old", ChecksumAlgorithm="SHA256", ChecksumSHA256=checksum)
    refusals = [(503, b"<Error><Code>SlowDown</Code></Error>")] * 2
    source.fault = lambda *_: refusals and refusals.pop()
    assert read(s3, "summed", "k") == b"old"
    migrate(source, own_server, "summed")
    assert s3.head_object(Bucket="summed", Key="k", ChecksumMode="ENABLED")["ChecksumSHA256"] == checksum
    for key in ("plain", "parts"):
        assert "ChecksumCRC64NVME" in s3.head_object(Bucket="summed", Key=key, ChecksumMode="ENABLED")


@pytest.mark.long
def test_copies_that_hang_do_not_keep_out_a_quick_one(source, switch, own_server):
    s3, slots = switch("slots", [("quick", b"old")]), 256
    hanging, release = set(), threading.Event()

    def hang(method, target, *_):
        if target.startswith("/slots/slow-"):
            hanging.add(target)
            release.wait(120)

    source.fault = hang
    with concurrent.futures.ThreadPoolExecutor(slots) as pool:
        try:
            for number in range(slots):
                pool.submit(raw, own_server, "GET", f"/slots/slow-{number}?versionId=null")
            wait_for(lambda: len(hanging) == slots, 120)
            # Less than the minute after which the node gives up a silent request.
            wait_for(lambda: raw(own_server, "PUT", "/slots/quick", {"If-None-Match": "*"}).status == 412, 30)
        finally:
            release.set()
    assert read(s3, "slots", "quick") == b"old"


@pytest.mark.long_but_first
@pytest.mark.parametrize("versioned", [False, True])
def test_writes_find_what_the_source_has_and_outlast_the_copy(source, switch, own_server, versioned):
    bucket = f"writes-{int(versioned)}"
    keys = ["replaced", "deleted", "locked", "swapped", "tagged", "renamed", "described", "untouched"]
    s3 = switch(bucket, [(key, b"old") for key in keys], versioned=versioned)
    s3.put_object(Bucket=bucket, Key="replaced", Body=b"new")
    s3.delete_object(Bucket=bucket, Key="deleted")
    assert error_of(lambda: s3.put_object(Bucket=bucket, Key="locked", Body=b"new", IfNoneMatch="*"))[0] == 412
    s3.put_object(Bucket=bucket, Key="fresh//key", Body=b"new", IfNoneMatch="*")
    s3.put_object(Bucket=bucket, Key="swapped", Body=b"new", IfMatch=s3.head_object(Bucket=bucket, Key="swapped")["ETag"])
    s3.put_object_tagging(Bucket=bucket, Key="tagged", Tagging={"TagSet": [{"Key": "a", "Value": "b"}]})
    assert raw(own_server, "PUT", f"/{bucket}/moved?renameObject", {"x-amz-rename-source": "renamed"}).status == 200
    s3.copy_object(Bucket=bucket, Key="copied", CopySource=f"{bucket}/untouched")
    s3.copy_object(Bucket=bucket, Key="described", CopySource=f"{bucket}/described", MetadataDirective="REPLACE", Metadata={"a": "b"})

    def check(s3):
        expected = dict.fromkeys(["locked", "tagged", "moved", "copied", "described", "untouched"], b"old")
        expected |= dict.fromkeys(["replaced", "fresh//key", "swapped"], b"new")
        assert {key: read(s3, bucket, key) for key in names(s3, bucket)} == expected
        assert error_of(lambda: read(s3, bucket, "deleted"))[1] == "NoSuchKey"
        assert s3.get_object(Bucket=bucket, Key="tagged")["TagCount"] == 1
        assert s3.head_object(Bucket=bucket, Key="described")["Metadata"] == {"a": "b"}

    check(s3)
    assert migrate(source, own_server, bucket)["settled"] == len(keys)
    s3 = without_source(own_server)
    assert "was a read-through bucket" in migrate(source, own_server, bucket, code=1)["failures"][0]["why"]
    check(s3)
    assert history(s3, bucket, "deleted") == ([b"old", None] if versioned else [])

    (notes,) = (each["Name"] for each in s3.list_buckets()["Buckets"] if each["Name"] != bucket)
    write_configuration(own_server.configuration, section(source, bucket))
    own_server.restart()
    assert [raw(own_server, method, f"/{notes}/deleted").status for method in ("GET", "PUT", "DELETE")] == [403] * 3


def test_a_copy_under_way_loses_against_clients(source, switch, own_server):
    s3 = switch("races", [("replaced", b"slow bytes"), ("deleted", b"slow bytes")])

    def write_meanwhile(method, target, status, body):
        if body == b"slow bytes":
            raw(own_server, "PUT" if "replaced" in target else "DELETE", target)

    source.fault = write_meanwhile
    migrate(source, own_server, "races")
    assert names(s3, "races") == ["replaced"] and read(s3, "races", "replaced") == b""


@pytest.mark.long
def test_half_a_history_is_never_shown_and_goes_on_after_a_crash(source, switch, own_server):
    s3 = switch("half", [("k", b"first"), ("k", None), ("k", b"slow bytes"), ("k", PARTS), ("k", b"newest")], versioned=True)
    reached, release = source.hold(b"slow bytes")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        pool.submit(s3.put_object, Bucket="half", Key="k", Body=b"never")
        assert reached.wait(60)
        s3 = make_client(own_server.restart())
        release.set()
    assert read(s3, "half", "k") == b"newest" and names(s3, "half") == ["k"]
    s3.put_object(Bucket="half", Key="k", Body=b"ours")
    assert history(without_source(own_server, giving_up="half"), "half", "k") == [b"first", None, b"slow bytes", b"".join(PARTS), b"newest", b"ours"]


def test_a_failing_source_is_an_error_and_no_absence(source, switch, own_server):
    s3 = switch("down", [("there", b"old bytes")])
    for answer in [(500, b""), (403, b""), (404, b"a proxy's page"), (404, b"<Error><Code>NoSuchBucket</Code></Error>")]:
        source.fault = lambda *_: answer
        for method, target in [("GET", "/down/there"), ("HEAD", "/down/absent"), ("GET", "/down")]:
            assert raw(own_server, method, target).status == 503
        assert raw(own_server, "PUT", "/down/there", {"If-None-Match": "*"}).status == 503
        s3.put_object(Bucket="down", Key="here", Body=b"new")
        assert read(s3, "down", "here") == b"new"
    source.fault = lambda method, target, status, body: (status, body.replace(b"old bytes", b"bad bytes"))
    assert "checksum" in migrate(source, own_server, "down", code=1)["failures"][0]["why"]
    source.fault = None
    assert read(s3, "down", "there") == b"old bytes"


def test_nobody_takes_the_name_of_the_notes_beforehand(alice):
    assert error_of(lambda: alice.create_bucket(Bucket="rustfs-read-through-0-1"))[1] == "InvalidBucketName"


@pytest.mark.long
def test_of_three_nodes_one_wins_a_swap_and_each_version_is_copied_once(source, own_cluster):
    versions = [b"first", PARTS[0][:300_000], b"third"]
    fill(source, "three", [("k", body) for body in versions], versioned=True)
    cluster = own_cluster(extra=section(source, "three") + "bootstrap:\n  buckets: [{name: three, versioning: true}]\n")
    cluster.start()
    servers = [types.SimpleNamespace(s3_url=f"http://127.0.0.1:{node.s3_port}") for node in cluster.nodes]
    clients = [make_client(server, retries={"max_attempts": 8}) for server in servers]
    wait_for(lambda: clients[0].list_buckets()["Buckets"] and clients[0].get_bucket_versioning(Bucket="three").get("Status"), 120)
    etag = clients[1].head_object(Bucket="three", Key="k")["ETag"]
    with concurrent.futures.ThreadPoolExecutor() as pool:
        swaps = [pool.submit(s3.put_object, Bucket="three", Key="k", Body=b"ours", IfMatch=etag) for s3 in clients]
    # The winner is refused too, if it had to repeat its request.
    assert sum(swap.exception() is None for swap in swaps) <= 1
    for body in [b"ours", *versions[::-1]]:
        newest = clients[2].get_object(Bucket="three", Key="k")
        assert newest["Body"].read() == body
        clients[0].delete_object(Bucket="three", Key="k", VersionId=newest["VersionId"])
    assert error_of(lambda: read(clients[1], "three", "k"))[1] == "NoSuchKey"


def test_a_bucket_is_read_through_and_migrated_during_an_upgrade(source, own_cluster):
    fill(source, "midway", [("old", b"old")])
    cluster = own_cluster(count=1)
    node = cluster.nodes[0]
    node.environment = {"RUSTFS_TEST_CLUSTER_VERSION": "14"}
    server = types.SimpleNamespace(s3_url=f"http://127.0.0.1:{cluster.start().nodes[0].s3_port}")
    make_client(server).create_bucket(Bucket="midway")
    assert node.stop() == 0
    cluster.extra = section(source, "midway")
    cluster.write_configuration(node)
    assert cluster.start().nodes[0].status()["version"] == 14
    s3 = make_client(server)
    s3.put_object(Bucket="midway", Key="new", Body=b"new")
    assert read(s3, "midway", "old") == b"old"
    assert not migrate(source, server, "midway").get("failures")


def test_a_slow_source_is_named_as_the_cause(source, switch, own_server):
    own_server.environment["RUSTFS_LOG_SLOW_REQUEST_THRESHOLD"] = "100ms"
    s3 = switch("sluggish", [("old", b"old")])
    source.fault = lambda *_: time.sleep(0.15)
    for reply in s3.get_object(Bucket="sluggish", Key="old"), s3.put_object(Bucket="sluggish", Key="new", IfNoneMatch="*"):
        line = rf"outside_store_ms=\d\d\d.* request-id={reply['ResponseMetadata']['RequestId']}"
        wait_for(lambda line=line: re.search(line, own_server.log_tail()), what=line)


def test_a_short_listing_reserves_memory_for_a_long_page_of_the_source(source, switch, own_server):
    s3 = switch("paged", [(key, b"old") for key in "abcde"])
    s3.delete_objects(Bucket="paged", Delete={"Objects": [{"Key": key} for key in "abc"]})
    held = []
    source.fault = lambda method, target, *_: held.append(pools(own_server)["transfers"]) if "max-keys=1000" in target else None
    assert [each["Key"] for each in s3.list_objects_v2(Bucket="paged", MaxKeys=1)["Contents"]] == ["d"]
    assert held and min(held) > 4_000_000
    wait_for(lambda: pools(own_server)["transfers"] == 0)


def test_a_download_reserves_memory_for_its_connection_to_the_source(source, switch, own_server):
    body = bytes(1 << 20)
    s3, held = switch("fetched", [("large", body)]), []
    source.fault = lambda method, *_: held.append(pools(own_server)["transfers"]) if method == "GET" else None
    assert read(s3, "fetched", "large") == body
    assert max(held) == 512 << 10
    wait_for(lambda: pools(own_server)["transfers"] == 0)


@pytest.mark.long
def test_a_download_from_the_source_goes_on_while_uploads_hold_all_room(source, switch, own_server):
    body, sizes = bytes(range(256)) * 200_000, []
    switch("crowded", [("large", body)]).create_bucket(Bucket="uploads")
    limits = "  limits: {max_buffer_bytes: 16777216, read_timeout_seconds: 3600}\n"
    write_configuration(own_server.configuration, limits + section(source, "crowded"))
    s3 = make_client(own_server.restart(), read_timeout=30)
    with contextlib.ExitStack() as stack:
        for number in range(40):
            fields = {"host": "{}:{}".format(*own_server.address), "content-length": str(1 << 20)}
            LightClient(own_server.address[1]).sign("PUT", f"/uploads/{number}", "", b"", fields, "UNSIGNED-PAYLOAD")
            head = "".join(f"{name}: {value}\r\n" for name, value in fields.items())
            upload = stack.enter_context(socket.create_connection(own_server.address))
            upload.sendall(f"PUT /uploads/{number} HTTP/1.1\r\n{head}\r\n".encode() + bytes(40_000))
        wait_for(lambda: waiting(own_server) > 0)
        source.fault = lambda *_: sizes.append(own_server.resident_bytes())
        assert read(s3, "crowded", "large") == body
    assert sizes[-1] - sizes[0] < len(body) / 2
