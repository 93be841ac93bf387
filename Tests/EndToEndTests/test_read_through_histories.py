"""A node copies a key's versions from a read-through source without holding the whole list of them."""

# ruff: noqa: F811
import concurrent.futures
import threading
from urllib.parse import parse_qsl, urlsplit

import pytest
from support.clients import make_client, raw
from support.migration import history, read, running_source, section, source  # noqa: F401
from support.rpc import Store
from support.server import wait_for, write_configuration
from test_read_through import switch, without_source  # noqa: F401

PAGE = 500


def page_of(target, ids):
    """The answer to a listing of one key's versions. `ids` go from the oldest to the newest, and numbers are delete markers."""
    query = dict(parse_qsl(urlsplit(target).query))
    key, end = query["prefix"], int(query.get("version-id-marker", len(ids)))
    start = max(0, end - PAGE)
    entries = [
        f"<{name}><Key>{key}</Key><VersionId>{each}</VersionId><LastModified>2020-01-01T00:00:00Z</LastModified><Size>1</Size></{name}>"
        for each in reversed(ids[start:end]) for name in ["DeleteMarker" if isinstance(each, int) else "Version"]]
    more = f"<IsTruncated>{'true' if start else 'false'}</IsTruncated>"
    more += f"<NextKeyMarker>{key}</NextKeyMarker><NextVersionIdMarker>{start}</NextVersionIdMarker>"
    return 200, f"<ListVersionsResult>{''.join(entries)}{more}</ListVersionsResult>".encode()


@pytest.mark.long
def test_copies_of_long_histories_take_little_memory(source, switch, own_server):
    switch("long", [], versioned=True)
    keys, ids = [f"{number}{'k' * 1000}" for number in range(4)], [f"v{number}" for number in range(20_000)]
    copying, release = [], threading.Event()

    def fault(method, target, *_):
        if "versions=" in target:
            return page_of(target, ids)
        copying.append(target)
        release.wait(120)
        return 403, b""

    source.fault = fault
    before = own_server.resident_bytes()
    with concurrent.futures.ThreadPoolExecutor(len(keys)) as pool:
        calls = [pool.submit(raw, own_server, "DELETE", f"/long/{key}") for key in keys]
        try:
            wait_for(lambda: len(copying) >= len(keys) or any(call.done() for call in calls), 60, "all copies have begun")
            assert [call.result().body for call in calls if call.done()] == []
            # The keys of these versions alone come to 80 MB.
            assert own_server.resident_bytes() - before < 60_000_000
        finally:
            release.set()
    assert all("versionId=v0" in target for target in copying)


@pytest.mark.long
def test_a_long_history_arrives_whole_although_a_later_listing_is_wrong(source, switch, own_server):
    switch("parts", [], versioned=True)
    # Objects stand on both sides of each point at which the node lists the key again, and delete markers fill the rest.
    ids, objects = list(range(1003)), [0, 2, 3, 502, 503, 1002]
    for index in objects:
        ids[index] = source.s3.put_object(Bucket="parts", Key="k", Body=b"%d" % index)["VersionId"]
    listings = []

    def fault(method, target, *_):
        if "versions=" not in target:
            return None
        if "key-marker" not in target:
            listings.append(target)
        return page_of(target, ids[:-1] if len(listings) == 3 else ids)

    source.fault = fault
    make_client(own_server, retries={"max_attempts": 1}).put_object(Bucket="parts", Key="k", Body=b"ours")
    s3 = without_source(own_server, giving_up="parts")
    pages = s3.get_paginator("list_object_versions").paginate(Bucket="parts", MaxKeys=1)
    found = [read(s3, "parts", "k", VersionId=page["Versions"][0]["VersionId"]) if "Versions" in page else None for page in pages]
    assert found[::-1] == [b"%d" % index if index in objects else None for index in range(len(ids))] + [b"ours"]
    assert len(listings) > 4


def interrupted_copy(source, server, bucket):
    """Writes the versions a to e at the source, has the server copy the first three, and returns the ids of all."""
    ids = {letter: source.s3.put_object(Bucket=bucket, Key="k", Body=letter)["VersionId"] for letter in "abcde"}
    source.fault = lambda method, target, *_: (403, b"") if f"versionId={ids['d']}" in target else None
    assert raw(server, "DELETE", f"/{bucket}/k").status >= 400
    source.fault = None
    return ids


@pytest.mark.long_but_first
@pytest.mark.parametrize(
    "lost, expected",
    [("a", "abcde"), ("b", "abcde"), ("abc", "abcde"), ("d", "abce"), ("de", "abc"), ("c", "abcabde"), ("abcde", "abc-")],
)
def test_a_resumed_copy_skips_nothing_although_the_source_has_lost_versions(source, switch, own_server, lost, expected):
    bucket = f"lost-{lost}"
    s3 = switch(bucket, [], versioned=True)
    ids = interrupted_copy(source, own_server, bucket)
    for letter in lost:
        source.s3.delete_object(Bucket=bucket, Key="k", VersionId=ids[letter])
    s3.put_object(Bucket=bucket, Key="k", Body=b"!")
    s3 = without_source(own_server, giving_up=bucket)
    assert b"".join(body or b"-" for body in history(s3, bucket, "k")).decode() == expected + "!"


@pytest.mark.parametrize("etag", ["0" * 16 + "f" * 16, "1" * 16 + "0" * 15 + "1"])
def test_a_note_that_a_client_has_overwritten_is_refused(source, switch, own_server, etag):
    bucket = f"overwritten-{etag[0]}"
    switch(bucket, [], versioned=True)
    interrupted_copy(source, own_server, bucket)
    notes = without_source(own_server).list_buckets(Prefix="rustfs-read-through-")["Buckets"][0]["Name"]
    Store(own_server.grpc_address).PutObject(
        object={"bucket": notes, "key": "k", "attributes": {"user_metadata": {"last": "x"}}},
        external={"description": b"x", "size": 0, "etag": etag},
    )
    write_configuration(own_server.configuration, section(source, bucket))
    s3 = make_client(own_server.restart())
    answer = raw(own_server, "DELETE", f"/{bucket}/k")
    assert answer.status == 501 and b"overwritten its note" in answer.body
    s3.put_object(Bucket=bucket, Key="other")
