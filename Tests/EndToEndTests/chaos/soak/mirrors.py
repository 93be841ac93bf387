"""Watches the mirrors' buckets in Ceph, and compares them with the cluster at the end."""

import collections
import contextlib

import botocore.exceptions
from support.bodies import number_in

from chaos.soak.journal import insist, wait_for
from chaos.soak.session import Session


class Mirrors:
    def __init__(self, run):
        self.run, self.cluster, self.journal = run, run.cluster, run.journal
        self.keys = collections.defaultdict(set)

    def step(self):
        for bucket, copy in self.cluster.copies.items():
            copy.proxy.requests.clear()
            with contextlib.suppress(botocore.exceptions.BotoCoreError, botocore.exceptions.ClientError):
                keys = set(copy.keys())
                for key in self.keys[bucket] ^ keys:
                    self.journal.count("mirrors", f"{bucket} {'copied' if key in keys else 'deleted'}")
                self.keys[bucket] = keys

    def check(self):
        for bucket in self.cluster.copies:
            self.journal.attempt(self.compare, bucket)

    def compare(self, bucket):
        with contextlib.closing(Session(self.run, f"mirror/{bucket}")) as session:
            ours = {path: insist(session.fetch, path) for path in session.paths(bucket)}
        theirs = {}

        def differences():
            theirs.clear()
            theirs.update(self.read(bucket))
            return [f"{path} is {theirs.get(path) or 'absent'}, not {value}" for path, value in ours.items() if theirs.get(path) != value]

        wait_for(lambda: not differences(), lambda: f"the mirror of {bucket} catches up: {differences()[:5]}")
        # A deletion is not copied once the feed has dropped it, so the copy may have more. But it must be something that we had.
        extras = theirs.keys() - ours.keys()
        for path in extras:
            written = {write.value for write in self.run.model.writes.get(path, [])} - {None}
            assert theirs[path] in written, f"the mirror has {path} as {theirs[path]}, which nobody wrote"
        self.cluster.run("mirror", "compare", bucket)
        self.journal.note(f"the mirror of {bucket} has all {len(ours)} objects, and {len(extras)} deleted ones", aloud=True)

    def read(self, bucket):
        copy = self.cluster.copies[bucket]
        for key in copy.keys():  # noqa: SIM118 (it is no dictionary)
            with contextlib.suppress(copy.s3.exceptions.NoSuchKey):
                yield f"/{bucket}/{key}", number_in(copy.get(key))
