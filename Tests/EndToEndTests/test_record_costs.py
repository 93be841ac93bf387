"""Records hold no memory for slow clients, and the shortcuts of gRPC calls lose nothing."""

import socket
import urllib.parse

from support.clients import head_bytes, make_client, signed_headers
from support.rpc import Store, messages
from support.server import USERS, wait_for
from test_call_records import ID, Node


def test_an_upload_is_not_kept_until_the_download_before_it_has_left(workspace):
    node = Node(workspace)
    node.environment["RUSTFS_LOG_SLOW_REQUEST_THRESHOLD"] = "1ms"
    node.start()
    try:
        s3 = make_client(node)
        s3.create_bucket(Bucket="stalled")
        s3.put_object(Bucket="stalled", Key="k", Body=bytes(32 << 10))
        endpoint = urllib.parse.urlsplit(s3.meta.endpoint_url)
        with socket.socket() as connection:
            # These keep the kernel's buffers small at both ends.
            connection.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 536)
            connection.connect((endpoint.hostname, endpoint.port))
            count = 0
            while len(node.records(operation="GetObject")) == count:
                count += 1
                for method, target, body in (("GET", "/stalled/k", b""), ("PUT", f"/stalled/{count}", b"body")):
                    headers = signed_headers(node, method, target, {"Content-Length": str(len(body))}, body)
                    connection.sendall(head_bytes(method, target, headers) + body)
                assert node.record(key=str(count))["status"] == 200
        download = wait_for(lambda: node.records(operation="GetObject")[count - 1:], what="the last download")[0]
        assert "sending" in download["phases_ms"]
    finally:
        node.stop()


def test_only_the_whole_secret_is_right_and_refusals_have_an_id(server):
    key, secret = USERS["root"][:2]
    for sent in (secret, "", secret[:-1], secret * 2, secret + "\0", "?" + secret[1:], secret[:-1] + "?"):
        store = Store(server.grpc_address, (key, sent))
        call = store.channel.unary_unary("/rustfs.metadata.v1.Metadata/ListBuckets").future(b"", metadata=store.metadata, timeout=60)
        assert call.code().name == ("OK" if sent == secret else "UNAUTHENTICATED")
        assert sent == secret or ID in dict(call.trailing_metadata())


def test_an_audited_call_has_an_id_without_the_access_log(server, bucket):
    store = Store(server.grpc_address, USERS["root"][:2])
    message = messages.SetBucketVersioningRequest(bucket=bucket, versioning=1).SerializeToString()
    _, call = store.channel.unary_unary("/rustfs.metadata.v1.Metadata/SetBucketVersioning").with_call(message, metadata=store.metadata, timeout=60)
    assert ID in dict(call.trailing_metadata())
