"""Ordered binary keys and their values, stored as objects in a bucket."""

import time
from collections.abc import Iterator
from typing import TypedDict

from rustfs_metadata import Client, ListedObject, NotFound, Unavailable

PREFIX = "etcd/"
# An object key has up to 1,024 bytes. The rest is for PREFIX and for the bounds of a listing.
KEY_BYTES_MAX = 1000
# A range is answered in one message, which has to fit in memory.
RANGE_BYTES_MAX = 256 << 20
# Roughly what Python needs for a pair besides its key and value.
PAIR_OVERHEAD_BYTES = 512
# A transaction has up to 1,000 operations, and some policies make each count twice.
DELETE_BATCH = 500
# Sorts after every character that `encode` produces.
HIGHEST = "\u0100"


class Pair(TypedDict):
    key: bytes
    value: bytes
    mod_revision: int


class LimitExceeded(Exception):
    """A key or a range is too large."""


def encode(key: bytes) -> str:
    """Maps each byte to the character with that number, which keeps the order in UTF-8.

    An overlong key is cut just past the limit. It then still equals no stored key, and compares with each as it did before."""
    return PREFIX + key.decode("latin-1").encode()[: KEY_BYTES_MAX + 2].decode(errors="ignore")


def decode(name: str) -> bytes:
    return name.removeprefix(PREFIX).encode("latin-1")


def just_before(name: str) -> str:
    """A range includes its first key, whereas a listing starts after one. No stored key lies between the result and `name`."""
    return name[:-1] if name[-1] == "\0" else name[:-1] + chr(ord(name[-1]) - 1) + HIGHEST


class KeySpace:
    """Ranges include `start` and exclude `end`. If `end` is None, they reach to the last key."""

    def __init__(self, client: Client, bucket: str, timeout: float) -> None:
        """`timeout`: the seconds for one read, one write, or one batch of a range delete."""
        self.client, self.bucket, self.timeout = client, bucket, timeout

    def put(self, key: bytes, value: bytes) -> None:
        size = len(key.decode("latin-1").encode())
        if size > KEY_BYTES_MAX:
            raise LimitExceeded(f"The key needs {size} bytes, and the limit is {KEY_BYTES_MAX}. Bytes outside ASCII count twice.")
        self.client.put_object(self.bucket, encode(key), value, timeout=self.timeout)

    def get(self, key: bytes) -> Pair | None:
        try:
            found = self.client.get_object(self.bucket, encode(key), timeout=self.timeout)
        except NotFound as error:
            # A missing bucket must not look like a file system without files.
            if error.code != "NoSuchKey":
                raise
            return None
        return Pair(key=key, value=found.data, mod_revision=found.info.revision)

    def delete(self, key: bytes) -> bool:
        """Returns whether the key existed."""
        return self.client.delete_object(self.bucket, encode(key), timeout=self.timeout).revision != 0

    def read_range(self, start: bytes, end: bytes | None, limit: int) -> list[Pair]:
        """Returns the first `limit` pairs, or all if it is 0. The filer takes a shorter answer for the end of a folder."""
        deadline = time.monotonic() + self.timeout
        while time.monotonic() < deadline:
            pairs = []
            for entry in self._list(start, end, limit, with_bodies=True):
                key = decode(entry.key)
                # Listings omit bodies of more than 128 KiB.
                pair = Pair(key=key, value=entry.body, mod_revision=entry.revision) if isinstance(entry.body, bytes) else self.get(key)
                if pair is None:
                    break  # Deleted since it was listed. Skipping it would shorten the answer, so start over.
                pairs.append(pair)
            else:
                return pairs
        raise Unavailable("The range could not be read in time.")

    def delete_range(self, start: bytes, end: bytes | None) -> Iterator[int]:
        """Deletes one batch at a time, in key order, and yields the number of keys that each removed."""
        while entries := self._list(start, end, DELETE_BATCH, with_bodies=False):
            with self.client.transaction(timeout=self.timeout) as transaction:
                for entry in entries:
                    transaction.delete_object(self.bucket, entry.key)
            yield sum(revision != 0 for revision in transaction.revisions)
            if len(entries) < DELETE_BATCH:
                return
            start = decode(entries[-1].key) + b"\0"

    def _list(self, start: bytes, end: bytes | None, limit: int, with_bodies: bool) -> list[ListedObject]:
        if end is not None and end <= start:
            return []
        deadline = time.monotonic() + self.timeout
        while True:
            entries, size = [], 0
            with self.client.list_objects(
                self.bucket, prefix=PREFIX, start_after=just_before(encode(start)), end_before="" if end is None else encode(end),
                limit=limit, with_bodies=with_bodies, timeout=self.timeout,
            ) as listing:
                try:
                    for entry in listing:
                        size += PAIR_OVERHEAD_BYTES + len(entry.key) + (entry.size if with_bodies else 0)
                        if size > RANGE_BYTES_MAX:
                            raise LimitExceeded(f"The range needs more than {RANGE_BYTES_MAX >> 20} MiB. Ask for fewer keys.")
                        entries.append(entry)
                    return entries
                except Unavailable:
                    # The node failed in the middle of the listing, which no other node can continue.
                    if time.monotonic() > deadline:
                        raise
