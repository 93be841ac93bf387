"""Serves the four etcd calls that SeaweedFS's filer uses, and keeps the keys in a bucket of rustfs-metadata.

The credentials for the cluster come from RUSTFS_ACCESS_KEY and RUSTFS_SECRET_KEY."""

from __future__ import annotations

import argparse
import inspect
import os
import signal
import sys
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import grpc
from google.protobuf.message import DecodeError
from google.protobuf.unknown_fields import UnknownFieldSet
from key_space import KeySpace, LimitExceeded
from rustfs_metadata import Client, MetadataError, OutcomeUnknown, Unavailable, Versioning

MESSAGES = grpc.protos("etcd_subset.proto")
# For callers without a deadline. It outlasts an election by far.
TIMEOUT_SECONDS = 30
THREADS = 32
# There is no revision of the whole key space. With 0, a caller that reads "at this revision" would silently get the latest state.
HEADER = {"revision": 1}

Fields = dict[str, object]


class Call:
    """A method's parameters are the request fields that it supports, and its result holds the fields of the response."""

    def __init__(self, keys: KeySpace, context: grpc.ServicerContext) -> None:
        self.keys, self.context = keys, context

    def range(self, key: bytes, range_end: bytes = b"", limit: int = 0) -> Fields:
        if range_end:
            pairs = self.keys.read_range(key, upper_bound(range_end), limit + 1 if limit > 0 else 0)
        else:
            pairs = [pair] if (pair := self.keys.get(key)) else []
        more = 0 < limit < len(pairs)
        return {"kvs": pairs[:limit] if more else pairs, "more": more, "count": len(pairs)}

    def put(self, key: bytes, value: bytes = b"") -> Fields:
        self.keys.put(key, value)
        return {}

    def delete_range(self, key: bytes, range_end: bytes = b"") -> Fields:
        if not range_end:
            return {"deleted": int(self.keys.delete(key))}
        deleted = 0
        for count in self.keys.delete_range(key, upper_bound(range_end)):
            deleted += count
            # A caller that has given up may already be writing new keys to the range.
            if not self.context.is_active():
                break
        return {"deleted": deleted}

    def status(self) -> Fields:
        self.keys.client.get_bucket(self.keys.bucket, timeout=self.keys.timeout)
        return {"version": "rustfs-metadata adapter"}


METHODS: dict[str, Callable[..., Fields]] = {
    "/etcdserverpb.KV/Range": Call.range,
    "/etcdserverpb.KV/Put": Call.put,
    "/etcdserverpb.KV/DeleteRange": Call.delete_range,
    "/etcdserverpb.Maintenance/Status": Call.status,
}


def upper_bound(range_end: bytes) -> bytes | None:
    """In etcd, a single zero byte means that the range has no end."""
    return None if range_end == b"\0" else range_end


class Adapter(grpc.GenericRpcHandler):
    def __init__(self, client: Client, bucket: str) -> None:
        self.client, self.bucket = client, bucket

    def service(self, handler_call_details: grpc.HandlerCallDetails) -> grpc.RpcMethodHandler[Any, Any]:
        path = handler_call_details.method
        if path in METHODS:
            return grpc.unary_unary_rpc_method_handler(lambda data, context: self.answer(path, data, context))
        reason = f"This adapter for SeaweedFS does not support {path}. It serves only Range, Put, DeleteRange and Status."
        return grpc.stream_stream_rpc_method_handler(lambda _, context: context.abort(grpc.StatusCode.UNIMPLEMENTED, reason))

    def answer(self, path: str, data: bytes, context: grpc.ServicerContext) -> bytes:
        name, method = path.rpartition("/")[2], METHODS[path]
        try:
            request = getattr(MESSAGES, f"{name}Request").FromString(data)
        except DecodeError:
            context.abort(grpc.StatusCode.INVALID_ARGUMENT, f"The message is not a valid {name} request.")
        fields = {field.name: value for field, value in request.ListFields()}
        supported, unknown = inspect.signature(method).parameters, UnknownFieldSet(request)
        refused = [field for field in fields if field not in supported]
        if len(unknown):
            refused.append(f"field {unknown[0].field_number}")
        if refused:
            context.abort(grpc.StatusCode.UNIMPLEMENTED, f"This adapter for SeaweedFS does not support {', '.join(refused)} in {name}.")
        if "key" in supported and "key" not in fields:
            context.abort(grpc.StatusCode.INVALID_ARGUMENT, "The key must not be empty.")

        keys = KeySpace(self.client, self.bucket, min(context.time_remaining(), TIMEOUT_SECONDS))
        try:
            result = method(Call(keys, context), **fields)
        except LimitExceeded as error:
            context.abort(grpc.StatusCode.INVALID_ARGUMENT, str(error))
        except OutcomeUnknown as error:
            context.abort(grpc.StatusCode.UNKNOWN, str(error))
        except MetadataError as error:
            context.abort(grpc.StatusCode.UNAVAILABLE if isinstance(error, Unavailable) else error.status, str(error))
        return bytes(getattr(MESSAGES, f"{name}Response")(header=HEADER, **result).SerializeToString())


def serve(client: Client, bucket: str, host: str, port: int) -> None:
    if client.get_bucket(bucket).versioning is not Versioning.UNVERSIONED:
        sys.exit(f"The bucket {bucket} has versioning, so it would keep every deleted entry. Use an unversioned bucket.")
    options = [
        # Otherwise a second adapter, perhaps for another bucket, could listen on the same port and get half of the connections.
        ("grpc.so_reuseport", 0),
        # Newer filers ping every 10 seconds during a long call.
        ("grpc.http2.min_ping_interval_without_data_ms", 5000),
    ]
    server = grpc.server(ThreadPoolExecutor(THREADS), [Adapter(client, bucket)], options=options)
    try:
        port = server.add_insecure_port(f"{host}:{port}")
    except RuntimeError:
        sys.exit(f"Cannot listen on {host}:{port}. The port is in use, or the address is not one of this machine.")
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda *_: server.stop(TIMEOUT_SECONDS))
    server.start()
    print(f"Listening on {host}:{port}", flush=True)
    server.wait_for_termination()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("endpoints", nargs="+", metavar="HOST:PORT", help="the gRPC endpoints of the nodes")
    parser.add_argument("--bucket", required=True, help="an existing, unversioned bucket")
    parser.add_argument("--ca-file", help="connect to the nodes with TLS, and trust the authorities in this PEM file")
    parser.add_argument("--host", default="127.0.0.1", help="where to listen; callers are not authenticated (default: %(default)s)")
    parser.add_argument("--port", type=int, default=2379, help="0 picks a free port (default: %(default)s)")
    arguments = parser.parse_args()
    access_key, secret_key = os.environ.get("RUSTFS_ACCESS_KEY"), os.environ.get("RUSTFS_SECRET_KEY")
    if not access_key or not secret_key:
        parser.error("set RUSTFS_ACCESS_KEY and RUSTFS_SECRET_KEY")
    if not arguments.host or not 0 <= arguments.port <= 65535:
        parser.error("--host must not be empty, and --port must be from 0 to 65535")
    try:
        with Client(arguments.endpoints, access_key=access_key, secret_key=secret_key, tls=arguments.ca_file or False) as client:
            serve(client, arguments.bucket, arguments.host, arguments.port)
    except (MetadataError, OSError, ValueError) as error:
        sys.exit(f"Cannot use the bucket {arguments.bucket}: {error}")


if __name__ == "__main__":
    main()
