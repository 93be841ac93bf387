"""A second server of ours as a mirror's target, behind a proxy that fails on command. The bucket `files` is mirrored."""

import contextlib
import json

from support.admin import rustfs_admin
from support.clients import make_client
from support.cluster import wait_until
from support.store_proxy import Handler, StoreProxy


class Disguise(Handler):
    """Makes our server pass for another maker's, to which a mirror sends no conditions."""

    def answer(self, status, headers, body, is_cut=False):
        kept = [(name, value) for name, value in headers if name.lower() != "server" and "rustfs" not in name.lower()]
        super().answer(status, kept, body, is_cut)

    def forward(self):
        """Gives one of the proxy's `lies`, each once, in place of the server's answer."""
        for lie in getattr(self.server, "lies", []):
            method, part, status, body = lie
            if self.command == method and part in self.path:
                self.server.lies.remove(lie)
                self.rfile.read(int(self.headers.get("Content-Length", 0)))
                return self.answer(status, [], body.encode())
        return super().forward()

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = forward


class Copy:
    """A new bucket at the other server."""

    def __init__(self, server, name, tls=None, is_foreign=True):
        self.s3, self.name = make_client(server), name
        self.s3.create_bucket(Bucket=name)
        self.proxy = StoreProxy(server.address, tls)
        if is_foreign:
            self.proxy.RequestHandlerClass = Disguise

    def section(self, **more):
        mirror = {"name": "away", "bucket": "files", "url": self.proxy.url, "to_bucket": self.name}
        return f"mirrors: {json.dumps([{**mirror, 'access_key': 'rustfsadmin', 'secret_key': 'rustfsadmin', **more}])}\n"

    def objects(self):
        return contents(self.s3, self.name)

    def wait_for(self, wanted):
        wait_until(lambda: self.objects() == wanted, 60, lambda: {key: body[:20] for key, body in self.objects().items()})


def contents(s3, bucket):
    found = {}
    for entry in s3.list_objects_v2(Bucket=bucket).get("Contents", []):
        with contextlib.suppress(s3.exceptions.NoSuchKey):
            found[entry["Key"]] = s3.get_object(Bucket=bucket, Key=entry["Key"])["Body"].read()
    return found


def history(s3, bucket, key):
    """The bodies of a key's versions, oldest first, and whether the key is deleted."""
    listed = s3.list_object_versions(Bucket=bucket, Prefix=key)
    versions = [entry["VersionId"] for entry in reversed(listed.get("Versions", []))]
    bodies = [s3.get_object(Bucket=bucket, Key=key, VersionId=version)["Body"].read() for version in versions]
    return bodies, any(marker["IsLatest"] for marker in listed.get("DeleteMarkers", []))


def start(own_cluster, extra="", count=1, **options):
    cluster = own_cluster(count, extra=extra, **options).start()
    s3 = make_client(cluster.nodes[0])
    s3.create_bucket(Bucket="files")
    return cluster, s3


def restart(cluster, extra):
    cluster.extra = extra
    for node in cluster.nodes:
        node.stop()
        cluster.write_configuration(node)
    cluster.start()


def put(s3, objects, **options):
    for key, body in objects.items():
        s3.put_object(Bucket="files", Key=key, Body=body, **options)
    return objects


def status(cluster):
    run = rustfs_admin("mirror", "status", "away", "--output", "json", node=cluster.wait_for_leader())
    assert run.code == 0, run
    return run.document["mirrors"][0]


def settle(cluster):
    """Waits until the mirror has nothing left to do, and returns its status."""
    def settled():
        found = status(cluster)
        return found["state"] == "following" and not found["lag_ms"] and found

    return wait_until(settled, 60, lambda: status(cluster))


def enable_versions(s3, bucket):
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
