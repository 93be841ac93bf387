"""gRPC checks attributes and uploads with its own code, which must keep S3's limits."""

import pytest
from support.rpc import Store, failure, messages


def put(store, target):
    return store.PutObject(object=target, data=b"x")


def upload(store, target):
    return store.UploadObject(stream=iter([messages.UploadObjectRequest(object=target), messages.UploadObjectRequest(data=b"x")]))


def commit(store, target):
    return store.Commit(operations=[{"put": {"object": target, "data": b"x"}}])


def tags(keys):
    return [{"key": key, "value": "v"} for key in keys]


@pytest.mark.parametrize("write", [put, upload, commit])
def test_attributes_have_the_limits_of_s3(server, s3, bucket, write):
    store = Store(server.grpc_address)

    def send(**attributes):
        return write(store, {"bucket": bucket, "key": "k", "attributes": attributes})

    for attributes, reason in [
        ({"user_metadata": {"a": "x" * 2048}}, "MetadataTooLarge"),
        ({"user_metadata": {"a b": "x"}}, "InvalidArgument"),
        ({"tags": tags("abcdefghijk")}, "InvalidTag"),
        ({"tags": tags(["aws:a"])}, "InvalidTag"),
        ({"tags": tags("aa")}, "InvalidArgument"),
    ]:
        assert failure(lambda attributes=attributes: send(**attributes))[:2] == ("INVALID_ARGUMENT", reason)
    assert s3.list_objects_v2(Bucket=bucket)["KeyCount"] == 0

    send(user_metadata={"a": "x" * 2047}, tags=tags("abcdefghij"))
    assert s3.get_object(Bucket=bucket, Key="k")["TagCount"] == 10
    send(user_metadata={"Name": "1", "name": "2"})
    assert s3.head_object(Bucket=bucket, Key="k")["Metadata"] == {"name": "1,2"}


def test_an_upload_says_that_a_later_message_is_too_long(server, s3, bucket):
    stream = iter([messages.UploadObjectRequest(object={"bucket": bucket, "key": "k"}), messages.UploadObjectRequest(data=bytes(15 << 20))])
    assert failure(lambda: Store(server.grpc_address).UploadObject(stream=stream))[:2] == ("INVALID_ARGUMENT", "InvalidArgument")
    assert s3.list_objects_v2(Bucket=bucket)["KeyCount"] == 0


@pytest.mark.parametrize("size", [10, 300_000])
def test_an_upload_with_a_second_header_stores_nothing(server, s3, bucket, size):
    header = messages.UploadObjectRequest(object={"bucket": bucket, "key": "k"})
    stream = iter([header, messages.UploadObjectRequest(data=bytes(size)), header])
    assert failure(lambda: Store(server.grpc_address).UploadObject(stream=stream))[1] == "IncompleteBody"
    assert s3.list_objects_v2(Bucket=bucket)["KeyCount"] == 0
