"""One client's requests through S3 and gRPC, which it records in the model and checks against it."""

import http.client
import itertools
import json
import random
import re
import urllib.parse

from support import rpc  # noqa: F401 (it finds rustfs_metadata)
from support.bodies import number_in, self_describing
from support.light import LightClient

from chaos.soak.clock import now
from chaos.soak.deployment import iam
from chaos.soak.journal import Unanswered, insist

from rustfs_metadata import Client, MetadataError, NotFound, OutcomeUnknown, Unavailable  # isort: skip

TIMEOUT_SECONDS = 15
NUMBERS = itertools.count(1)


class OverQuota(Exception):
    pass


def value_of(path, body):
    value = number_in(body)
    assert value, f"{path} has {len(body)} bytes that nobody wrote"
    return value


class Session:
    def __init__(self, run, name, nodes=None, keys=None):
        self.run, self.model, self.count = run, run.model, run.journal.count
        self.nodes, self.keys = nodes or run.cluster.nodes, keys or run.keys
        self.dice = random.Random(f"{run.options.seed}/{name}")
        self.http = self.client = None

    def close(self):
        for connection in (self.http, self.client):
            if connection:
                connection.close()
        self.http = self.client = None

    def connect(self):
        """Moves to other nodes now and then, which also shows whether closed connections leak."""
        if self.dice.random() < 0.02:
            self.close()
        keys = {"access_key": self.keys[0], "secret_key": self.keys[1], "timeout": TIMEOUT_SECONDS}
        nodes = self.dice.sample(self.nodes, len(self.nodes))
        self.http = self.http or LightClient(nodes[-1].s3_port, tls=self.run.cluster.tls, **keys)
        self.client = self.client or Client(
            [node.grpc_address for node in nodes], tls=self.run.cluster.authority.file, discover=False, **keys)

    def s3(self, method, path, query="", body=b"", headers=None, accept=()):
        self.connect()
        what = f"{method} {path}?{query} on port {self.http.port}"
        try:
            reply = self.http.request(method, path, query, body, headers)
            if reply.status in (500, 503) or (reply.status == 400 and reply.code == "RequestTimeout"):
                self.count("S3", f"status {reply.status}")
                raise ConnectionError(reply.body)
        except (OSError, http.client.HTTPException) as error:
            self.http.close()
            self.http = None
            self.count("S3", "unanswered")
            raise Unanswered(f"{what}: {error!r}") from None
        if reply.status == 403 and reply.code == "QuotaExceeded":
            raise OverQuota(what)
        assert reply.status in (200, 204) or reply.code in accept, f"{what}: {reply.status} {reply.body}"
        self.count("S3", "answered")
        return reply

    def grpc(self, method, *arguments, **options):
        self.connect()
        try:
            result = getattr(self.client, method)(*arguments, **options)
        except (Unavailable, OutcomeUnknown) as error:
            self.count("gRPC", "unanswered")
            raise Unanswered(f"{method} {arguments[:2]}: {error}") from None
        except MetadataError as error:
            if error.code == "QuotaExceeded":
                raise OverQuota(method) from error
            raise
        self.count("gRPC", "answered")
        return result

    def iam(self, action, accept=(), **parameters):
        return insist(lambda: iam(self.dice.choice(self.nodes), action, accept, **parameters))

    def put(self, path, size, headers=None, lease=None, in_parts=False):
        """Makes one attempt, and returns whether it was acknowledged."""
        value = next(NUMBERS)
        body, write = self_describing(value, size), self.model.begin(path, value)
        try:
            if in_parts:
                self.upload(path, body)
            elif lease or (not headers and self.dice.random() < 0.5):
                self.grpc("put_object", *path.split("/", 2)[1:], body, lease=lease)
            else:
                self.s3("PUT", path, body=body, headers=headers)
        except Unanswered:
            return False
        except OverQuota:
            self.model.refuse(path, write)
            raise
        write.confirm()
        return True

    def upload(self, path, body):
        upload = re.search(r"<UploadId>(.*?)<", self.s3("POST", path, "uploads=").body.decode())[1]
        query = f"uploadId={urllib.parse.quote(upload, safe='')}"
        part = f"<PartNumber>1</PartNumber><ETag>{self.s3('PUT', path, f'partNumber=1&{query}', body).etag}</ETag>"
        reply = self.s3("POST", path, query, f"<CompleteMultipartUpload><Part>{part}</Part></CompleteMultipartUpload>".encode())
        if reply.code:
            raise Unanswered(reply.code)
        self.count("S3", "multipart upload")

    def fetch(self, path):
        if self.dice.random() < 0.5:
            reply = self.s3("GET", path, accept=["NoSuchKey"])
            if "x-amz-server-side-encryption" in reply.headers:
                self.count("encryption", reply.headers["x-amz-server-side-encryption"])
            if reply.headers.get("x-amz-storage-class") == "STANDARD_IA":
                self.count("lifecycle", "transition")
            return value_of(path, reply.body) if reply.status == 200 else None
        try:
            return value_of(path, self.grpc("get_object", *path.split("/", 2)[1:]).data)
        except NotFound:
            return None

    def read(self, path):
        start = now()
        value = insist(self.fetch, path)
        self.model.observe(path, value, start)
        return value

    def delete(self, path):
        write = self.model.begin(path, None)
        if self.dice.random() < 0.5:
            insist(self.s3, "DELETE", path)
        else:
            insist(self.grpc, "delete_object", *path.split("/", 2)[1:])
        write.confirm()

    def paths(self, bucket):
        keys = []
        while True:
            after = urllib.parse.quote(keys[-1], safe="") if keys else ""
            page = insist(self.s3, "GET", f"/{bucket}", f"list-type=2&start-after={after}").body.decode()
            keys += re.findall(r"<Key>(.*?)</Key>", page)
            if "<IsTruncated>true" not in page:
                return [f"/{bucket}/{key}" for key in keys]

    def state(self, buckets):
        """Every object, read in full, and every temporary user."""
        objects = {path: value for bucket in buckets for path in self.paths(bucket) if (value := insist(self.fetch, path))}
        return objects | dict.fromkeys(re.findall(r"visitor-\d+", json.dumps(self.iam("ListUsers"))), 1)
