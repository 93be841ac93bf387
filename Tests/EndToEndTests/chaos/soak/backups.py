"""Runs the packages' backup job, restores each file on a server of its own, and compares that server with the model."""

import contextlib
import random
import shutil
import subprocess
import time

from support.cluster import BINARY, ENVIRONMENT, Cluster
from support.sites import ADMIN_BINARY

from chaos import counter
from chaos.soak.clients import BUCKETS, SHORT_LEASES
from chaos.soak.clock import now
from chaos.soak.journal import PATIENCE_SECONDS, Unanswered, insist
from chaos.soak.session import Session

KEPT_FAILURES_MAX = 3


def execute(*command, **environment):
    # In its own session, it survives the Ctrl-C that starts the final checks.
    return subprocess.run(
        list(map(str, command)), env=ENVIRONMENT | environment, stdin=subprocess.DEVNULL, capture_output=True, text=True,
        timeout=PATIENCE_SECONDS, start_new_session=True, check=False)


class Backups:
    def __init__(self, run):
        self.run, self.cluster, self.journal = run, run.cluster, run.journal
        self.dice, self.attempts, self.failures = random.Random(f"{run.options.seed}/backups"), 0, 0

    def step(self):
        insist(self.attempt)

    def attempt(self):
        self.attempts += 1
        directory = self.cluster.directory / f"backup-{self.attempts}"
        directory.mkdir()
        start, least = now(), self.run.counter.bounds()[0]
        job = execute(
            ADMIN_BINARY, "metadata", "snapshot", "create", "--self-contained", "--to", f"{directory}/",
            RUSTFS_ADMIN_ENDPOINT=",".join(node.admin_url for node in self.dice.sample(self.cluster.nodes, 3)),
            RUSTFS_ADMIN_TOKEN=self.cluster.admin["token"].strip('"'), RUSTFS_ADMIN_CA_CERT=str(self.cluster.authority.file))
        period, counts = (start, now()), range(least, self.run.counter.bounds()[1] + 1)
        # A file that has its name must be good even if the job failed afterwards.
        file = next(directory.glob("*.snap"), None)
        is_bad = bool(file) and not self.journal.attempt(self.compare, file, period, counts)
        self.failures += is_bad
        if not is_bad or self.failures > KEPT_FAILURES_MAX:
            shutil.rmtree(directory)
        assert job.returncode in (0, 1, 2, 69), f"{directory.name} exited with {job.returncode}: {job.stderr}"
        if job.returncode:
            self.journal.count("backups", "interrupted")
            self.journal.note(f"{directory.name} has failed: {job.stderr.strip()}")
            time.sleep(3)
            raise Unanswered(f"the backup job: {job.stderr}")
        assert file, f"{directory.name} succeeded without a file"

    def compare(self, file, period, counts):
        # This server does not know the outside store, so every body must come from the file.
        with contextlib.closing(Cluster(file.parent, count=1, extra=self.cluster.keys_section)) as single:
            node = single.nodes[0]
            single.write_configuration(node, engine="local")
            done = execute(BINARY, "restore", "--from", file, "--config", node.configuration_path, "--data-dir", node.data)
            assert done.returncode == 0, f"{file} cannot be restored: {done.stderr}"
            node.start()
            single.wait_until_ready(PATIENCE_SECONDS)
            with contextlib.closing(Session(self.run, file.name, [node])) as session:
                # Only the cluster's own work counts.
                session.count = lambda *_: None
                state = session.state(BUCKETS)
                count = int(insist(session.s3, "GET", f"/{counter.BUCKET}/value").body)
        problems = self.run.model.differences(state, *period, may_lack=SHORT_LEASES)
        assert not problems, f"{file} differs from the model in {len(problems)} places: {problems[:5]}"
        assert count in counts, f"{file} has the counter at {count}, outside {counts}"
        self.journal.count("backups", "restored")
        self.journal.note(f"{file.parent.name} matches the model: {len(state)} names, {file.stat().st_size >> 20} MiB")
