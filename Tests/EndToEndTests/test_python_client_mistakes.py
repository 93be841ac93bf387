"""The Python client reports a caller's mistake as a mistake, and not as an outage that invites a retry."""

import io
import pathlib

import pytest
from test_python_client import Client, connect


@pytest.mark.parametrize(
    ("call", "message"),
    [
        (lambda client, bucket: client.upload_object(bucket, "k", "README.md"), "binary mode"),
        (lambda client, bucket: client.upload_object(bucket, "k", pathlib.Path("README.md")), "binary mode"),
        (lambda client, bucket: client.upload_object(bucket, "k", io.StringIO("text")), "binary mode"),
        (lambda client, bucket: client.upload_object(bucket, "k", [b"bytes", "text"]), "bytes"),
        (lambda client, bucket: client.put_object(bucket, "k", "text"), "must be bytes, not str"),
        (lambda client, bucket: client.transaction().put_object(bucket, "k", 5), "must be bytes, not int"),
        (lambda client, bucket: client.set_bucket_versioning(bucket, True), "Versioning.ENABLED"),
        (lambda client, bucket: client.watch(bucket, after="1-1-0"), "Position.parse"),
    ],
)
def test_an_argument_of_the_wrong_type_stores_nothing(server, s3, bucket, call, message):
    with connect(server, timeout=2) as client, pytest.raises(TypeError, match=message):
        call(client, bucket)
    assert s3.list_objects_v2(Bucket=bucket)["KeyCount"] == 0


def test_an_endpoint_is_not_a_url(server):
    with pytest.raises(ValueError, match="without http://"):
        Client([f"http://{server.grpc_address}"], access_key="a", secret_key="b")
