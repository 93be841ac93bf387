"""A small object store that keeps its data in a folder and its metadata in rustfs-metadata.

Install the Python client, create an unversioned bucket, and use it like this:

    store = FileStore(client, "files", Path("/srv/files"))
    store.put("greeting", b"hello")
    store.get("greeting")
    store.collect()  # regularly

Several processes may share the folder and the bucket. docs/reference/grpc.md explains the design.
"""

import hashlib
import os
import uuid
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from rustfs_metadata import Client, ExternalBody, MultipartUpload, Part, PreconditionFailed

OBJECTS, PENDING = "objects/", "pending/"


class FileStore:
    def __init__(self, client: Client, bucket: str, folder: Path, ttl: float = 10) -> None:
        """`ttl`: the seconds after which a dead process's unfinished files are released."""
        self.client, self.bucket, self.folder, self.ttl = client, bucket, folder, ttl

    def put(self, key: str, data: bytes, if_revision: int | None = None) -> int:
        """Returns the object's new revision."""
        with self._new_file(data) as (body, pending, revision), self.client.transaction() as transaction:
            transaction.put_object(self.bucket, OBJECTS + key, body, if_revision=if_revision)
            transaction.delete_object(self.bucket, pending, if_revision=revision)
        return transaction.revisions[0]

    def get(self, key: str) -> bytes:
        while True:
            found = self.client.get_object(self.bucket, OBJECTS + key)
            if isinstance(found.body, bytes):
                return found.body
            parts = found.body if isinstance(found.body, tuple) else [found.body]
            try:
                return b"".join(self._path(part.description).read_bytes() for part in parts)
            except FileNotFoundError:
                # The object may have been replaced and its file collected since we looked it up.
                if self.client.head_object(self.bucket, OBJECTS + key).revision == found.info.revision:
                    raise

    def keys(self, prefix: str = "") -> list[str]:
        return [entry.key.removeprefix(OBJECTS) for entry in self.client.list_objects(self.bucket, prefix=OBJECTS + prefix)]

    def delete(self, key: str) -> None:
        self.client.delete_object(self.bucket, OBJECTS + key)

    def begin_upload(self, key: str) -> MultipartUpload:
        """Complete or abort it with the client. A lifecycle rule can abort the uploads that nobody finishes."""
        return self.client.create_multipart_upload(self.bucket, OBJECTS + key)

    def put_part(self, upload: MultipartUpload, number: int, data: bytes) -> Part:
        """Every part but the last needs 5 MiB. If this fails, send the part again before you complete the upload."""
        with self._new_file(data) as (body, pending, revision):
            part = self.client.upload_part(upload, number, body)
            self.client.delete_object(self.bucket, pending, if_revision=revision)
        return part

    def collect(self) -> int:
        """Removes the files that nothing refers to any more, and returns their number."""
        released = list(self.client.list_released_bodies(self.bucket))
        for body in released:
            self._path(body.description).unlink(missing_ok=True)
        self._sync_folder()
        return self.client.acknowledge_released_bodies(self.bucket, released)

    @contextmanager
    def _new_file(self, data: bytes) -> Iterator[tuple[ExternalBody, str, int]]:
        """Writes a file that a pending object refers to, and yields that object's key and revision.

        However the block ends, the lease removes the pending object, which releases the file unless something else refers to it by
        then. A busier store would share one lease among its writes."""
        name = uuid.uuid4().hex
        body = ExternalBody(name.encode(), len(data), hashlib.md5(data, usedforsecurity=False).hexdigest())
        with self.client.lease(self.ttl) as lease:
            revision = self.client.put_object(self.bucket, PENDING + name, body, lease=lease).revision
            with open(self._path(body.description), "xb") as file:
                file.write(data)
                file.flush()
                os.fsync(file.fileno())
            self._sync_folder()
            try:
                yield body, PENDING + name, revision
            except PreconditionFailed:
                # If we were paused for longer than the lease, the collector came before the file existed.
                self._path(body.description).unlink(missing_ok=True)
                raise

    def _path(self, description: bytes) -> Path:
        # Anybody who may write to the bucket can choose a description, so it must not lead outside the folder.
        return self.folder / hashlib.sha256(description).hexdigest()

    def _sync_folder(self) -> None:
        descriptor = os.open(self.folder, os.O_RDONLY)
        try:
            os.fsync(descriptor)
        finally:
            os.close(descriptor)
