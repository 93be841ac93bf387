"""The adapter in Examples/seaweedfs. conformance/check_seaweedfs_filer.py runs the real filer on it."""

import itertools
import random
import subprocess
import sys

import grpc
import pytest
from support.etcd_adapter import COMMAND, ENVIRONMENT, EXAMPLE, running_adapter
from support.server import USERS

sys.path.append(str(EXAMPLE))
import key_space
from etcd_adapter import MESSAGES, METHODS
from rustfs_metadata import Client, Listing, Unavailable

BUCKET = "etcd-adapter"
EVERYTHING = {"key": b"\0", "range_end": b"\0"}
LARGE = random.Random(0).randbytes(2 << 20)


@pytest.fixture(scope="module")
def client(server):
    with Client([server.grpc_address], access_key=USERS["root"][0], secret_key=USERS["root"][1]) as client:
        client.create_bucket(BUCKET)
        yield client
        client.delete_bucket(BUCKET)


@pytest.fixture(scope="module")
def address(server, client):
    with running_adapter(BUCKET, [server]) as address:
        yield address


@pytest.fixture(scope="module")
def channel(address):
    with grpc.insecure_channel(address, [("grpc.max_receive_message_length", -1)]) as channel:
        yield channel


@pytest.fixture
def etcd(channel):
    def call(name, extra=b"", **fields):
        path = next(path for path in METHODS if path.endswith("/" + name))
        request = getattr(MESSAGES, name + "Request")(**fields).SerializeToString() + extra
        return getattr(MESSAGES, name + "Response").FromString(channel.unary_unary(path)(request, timeout=120))

    yield call
    call("DeleteRange", **EVERYTHING)


def refusal(call, *arguments, **fields):
    with pytest.raises(grpc.RpcError) as caught:
        call(*arguments, **fields)
    return f"{caught.value.code().name}: {caught.value.details()}"


def pairs(answer):
    return [(pair.key, pair.value) for pair in answer.kvs]


def test_ranges_of_binary_keys_match_a_sorted_list(etcd):
    dice = random.Random(1)
    bounds = [bytes(key) for length in (1, 2, 3) for key in itertools.product(b"\0\x01\x7f\x80\xff", repeat=length)]
    stored = sorted((key, key[1:]) for key in [*dice.sample(bounds, 60), bytes(range(256))])
    for key, value in stored:
        etcd("Put", key=key, value=value)
    assert pairs(etcd("Range", **EVERYTHING)) == stored
    for start in bounds:
        end, limit = dice.choice([b"", b"\0", *dice.sample(bounds, 3)]), dice.choice([0, 1, 5])
        expected = [(key, value) for key, value in stored if (start <= key and (end == b"\0" or key < end) if end else key == start)]
        answer = etcd("Range", key=start, range_end=end, limit=limit)
        assert (pairs(answer), answer.more) == (expected[: limit or None], 0 < limit < len(expected)), (start, end, limit)


@pytest.mark.parametrize("longest", [b"k" * 1000, b"\xff" * 500], ids=["ascii", "binary"])
@pytest.mark.parametrize("tail", [b"\0", b"\xff" * 5000], ids=["barely", "far"])
def test_an_overlong_key_is_never_stored_or_mistaken_for_a_shorter_one(etcd, longest, tail):
    etcd("Put", key=longest, value=b"kept")
    assert "the limit is 1000" in refusal(etcd, "Put", key=longest + tail)
    for end in (b"", b"\0", longest + tail + b"z"):
        assert not etcd("Range", key=longest + tail, range_end=end).kvs
        assert etcd("DeleteRange", key=longest + tail, range_end=end).deleted == 0
    assert pairs(etcd("Range", key=longest, range_end=longest + tail)) == [(longest, b"kept")]


def test_large_values_are_returned_whole(etcd):
    stored = [(b"a", LARGE), (b"b", LARGE[: 128 << 10]), (b"c", LARGE[: (128 << 10) + 1]), (b"d", LARGE[::-1])]
    for key, value in stored:
        etcd("Put", key=key, value=value)
    assert refusal(etcd, "Put", key=b"a", value=LARGE * 2).startswith("RESOURCE_EXHAUSTED")
    assert pairs(etcd("Range", **EVERYTHING)) == stored
    assert pairs(etcd("Range", key=b"a")) == stored[:1]


def test_a_range_is_complete_or_fails(etcd, client, monkeypatch):
    for key, value in [(b"a", LARGE), (b"b", b"small"), (b"c", LARGE)]:
        etcd("Put", key=key, value=value)
    keys, steps, next_entry = key_space.KeySpace(client, BUCKET, 60), itertools.count(), Listing.__next__

    def disturbed(listing):
        step = next(steps)
        if step == 1:
            raise Unavailable("The node died during the first listing.")
        if step == 3:
            keys.delete(b"a")
        return next_entry(listing)

    monkeypatch.setattr(Listing, "__next__", disturbed)
    assert [pair["key"] for pair in keys.read_range(b"a", None, 2)] == [b"b", b"c"]
    monkeypatch.setattr(key_space, "RANGE_BYTES_MAX", 1 << 20)
    with pytest.raises(key_space.LimitExceeded):
        keys.read_range(b"a", None, 0)


def test_a_range_delete_spans_transactions_and_spares_its_neighbours(etcd, client):
    for batch in range(2):
        with client.transaction() as transaction:
            for number in range(550):
                transaction.put_object(BUCKET, key_space.encode(b"/dir\0%d-%d" % (batch, number)), b"")
    for key in (b"/dir", b"/dir\0", b"/dir\x01", b"/dir/sub\0file"):
        etcd("Put", key=key)
    client.put_object(BUCKET, "foreign", b"")
    assert etcd("DeleteRange", key=b"/dir\0", range_end=b"/dir\x01").deleted == 1101
    assert [etcd("DeleteRange", key=b"/dir").deleted for _ in range(2)] == [1, 0]
    assert etcd("DeleteRange", **EVERYTHING).deleted == 2
    assert client.delete_object(BUCKET, "foreign").revision


def test_other_calls_and_options_are_refused_by_name(etcd, channel):
    etcd("Put", key=b"key", value=b"kept")
    refused = "UNIMPLEMENTED: This adapter for SeaweedFS does not support "
    for name in ("Range", "Put", "DeleteRange"):
        for option in getattr(MESSAGES, name + "Request").DESCRIPTOR.fields:
            if option.name not in ("key", "value", "range_end", "limit"):
                value = True if option.type == option.TYPE_BOOL else 1
                assert refusal(etcd, name, key=b"key", **{option.name: value}) == f"{refused}{option.name} in {name}."
        assert refusal(etcd, name, key=b"key", extra=b"\x78\x01") == f"{refused}field 15 in {name}."
        assert refusal(etcd, name, key=b"key", extra=b"\xff").startswith("INVALID_ARGUMENT")
        assert refusal(etcd, name) == "INVALID_ARGUMENT: The key must not be empty."
    for path in ("/etcdserverpb.KV/Txn", "/etcdserverpb.Watch/Watch", "/etcdserverpb.Auth/Authenticate"):
        assert refusal(channel.unary_unary(path), b"").startswith(refused + path)
    assert pairs(etcd("Range", **EVERYTHING)) == [(b"key", b"kept")]


def test_a_missing_bucket_is_an_error_and_not_an_empty_store(etcd, client):
    assert etcd("Status").version
    client.delete_bucket(BUCKET)
    try:
        for name, fields in [("Status", {}), ("Range", {"key": b"key"}), ("Range", EVERYTHING)]:
            assert "NoSuchBucket" in refusal(etcd, name, **fields)
    finally:
        client.create_bucket(BUCKET)


def test_it_does_not_start_on_a_wrong_bucket_or_a_used_port(server, s3, bucket, address):
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    for name, reason in [("missing-bucket", "NoSuchBucket"), (bucket, "has versioning"), (BUCKET, "Cannot listen")]:
        command = [*COMMAND, "--bucket", name, "--port", address.split(":")[1], server.grpc_address]
        result = subprocess.run(command, env=ENVIRONMENT, capture_output=True, text=True, timeout=120, check=False)
        assert result.returncode == 1 and reason in result.stderr and "Traceback" not in result.stderr, result.stderr
