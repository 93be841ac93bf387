"""Buckets of a real outside store, and helpers for servers that keep bodies in them."""

import json
import re
import secrets
import types
import urllib.parse

from support.admin import rustfs_admin
from support.clients import make_client
from support.store_proxy import StoreProxy

SEGMENT_BYTES = 8 << 20


class OutsideBucket:
    """A new bucket in the store at `address`, which has the form http://ACCESS_KEY:SECRET_KEY@HOST:PORT#KIND.

    Servers reach it through `proxy`. The methods here go directly to the store, so they are neither counted nor hit by faults.
    """

    def __init__(self, address, directory, name="far", tls=None):
        store = urllib.parse.urlsplit(address)
        assert store.scheme == "http" and store.password and store.port, "a store's address must be http://ACCESS_KEY:SECRET_KEY@HOST:PORT"
        self.name, self.kind, self.bucket = name, store.fragment, f"outside-{secrets.token_hex(6)}"
        self.access_key, self.secret_key = urllib.parse.unquote(store.username), urllib.parse.unquote(store.password)
        self.secret_key_file = directory / f"{self.bucket}.key"
        self.secret_key_file.touch(0o600)
        self.secret_key_file.write_text(self.secret_key + "\n")
        self.s3 = make_client(
            types.SimpleNamespace(s3_url=f"http://{store.hostname}:{store.port}"), (self.access_key, self.secret_key),
            request_checksum_calculation="when_required", response_checksum_validation="when_required", retries={"max_attempts": 3})
        self.s3.create_bucket(Bucket=self.bucket)
        self.proxy = StoreProxy((store.hostname, store.port), tls)
        self.url = self.proxy.url

    def settings(self, **overrides):
        """An entry of `stores`. An override of None removes the key."""
        usual = {key: getattr(self, key) for key in ("name", "url", "bucket", "access_key", "secret_key_file")}
        return {key: value for key, value in (usual | overrides).items() if value is not None}

    def mirror(self, bucket, **overrides):
        """An entry of `mirrors` that copies our `bucket` into this one."""
        return self.settings(bucket=bucket, to_bucket=self.bucket, **overrides)

    def keys(self, part=""):
        """The size of each object whose key contains `part`."""
        pages = self.s3.get_paginator("list_objects_v2").paginate(Bucket=self.bucket)
        listed = sorted((entry["Key"], entry["Size"]) for page in pages for entry in page.get("Contents", []) if part in entry["Key"])
        # Garage lists a deleted key until all of its replicas have heard of the deletion.
        return {key: size for key, size in listed if self.kind != "garage" or self.exists(key)}

    def exists(self, key):
        try:
            self.s3.head_object(Bucket=self.bucket, Key=key)
        except self.s3.exceptions.ClientError as error:
            if error.response["ResponseMetadata"]["HTTPStatusCode"] != 404:
                raise
            return False
        return True

    def segments(self):
        return self.keys("/bodies/")

    def copies(self):
        return {key.rpartition("/")[0] for key in self.segments()}

    def get(self, key):
        return self.s3.get_object(Bucket=self.bucket, Key=key)["Body"].read()

    def put(self, key, data):
        self.s3.put_object(Bucket=self.bucket, Key=key, Body=data)

    def delete(self, key):
        self.s3.delete_object(Bucket=self.bucket, Key=key)

    def flip(self, key, offset=11):
        """Damages one byte. Doing it again repairs it."""
        data = bytearray(self.get(key))
        data[offset] ^= 0x40
        self.put(key, bytes(data))

    def close(self):
        self.proxy.close()
        try:
            for key in self.keys():
                self.delete(key)
            self.s3.delete_bucket(Bucket=self.bucket)
        except self.s3.exceptions.ClientError as error:
            # A write may still have been on its way, or the test has removed the bucket itself.
            if error.response["Error"]["Code"] not in ("BucketNotEmpty", "NoSuchBucket"):
                raise


def stores_section(*entries):
    """Top-level YAML. Each entry is an `OutsideBucket` or its `settings()`."""
    return f"stores: {json.dumps([entry if isinstance(entry, dict) else entry.settings() for entry in entries], default=str)}\n"


def mirrors_section(*entries):
    """Top-level YAML. Each entry comes from `OutsideBucket.mirror`."""
    return f"mirrors: {json.dumps(entries, default=str)}\n"


def place(node, bucket, where, move=False):
    """Places a bucket, or sets the default place if `bucket` is None. With `move`, it waits until the bodies have moved."""
    endpoint = getattr(node, "admin_url", None) or f"http://127.0.0.1:{node.admin_port}"
    arguments = (["--default"] if bucket is None else ["--bucket", bucket]) + (["--move"] if move else [])
    run = rustfs_admin("bucket", "place", "--in", where, *arguments, "--endpoint", endpoint)
    assert run.code == 0, run
    return run


def outside_metric(node, name, **labels):
    """The sum of the samples that have these labels."""
    samples = re.findall(rf"^rustfs_metadata_outside_{name}(\{{.*\}})? (\S+)$", node.admin("/metrics")[1], re.MULTILINE)
    values = [float(value) for found, value in samples if all(f'{key}="{text}"' in found for key, text in labels.items())]
    assert values, f"no sample of {name} has {labels}: {samples}"
    return sum(values)
