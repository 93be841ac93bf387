"""Judges the scenarios and makes the table. script/conformance has checked the arguments."""

import contextlib
import os
import re
import shutil
import signal
import sys
import tempfile

from conformance.careless import careless
from conformance.race import Failure, race
from conformance.scenarios import CARELESS_SUFFIX, SCENARIOS
from support.cluster import ROOT, Cluster
from support.server import USERS

PAGE = ROOT / "docs/reference/conformance.md"
SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
HEAD = ("tool", "version", "each writer", "writers", "acknowledged", "lost", "refused (412)", "lost if conditions are ignored")


def refusals(cluster):
    pages = "".join(node.admin("/metrics", timeout=30)[1] for node in cluster.nodes)
    return sum(map(int, re.findall(r'^rustfs_metadata_s3_requests_total\{code="412".* (\d+)$', pages, re.MULTILINE)))


def judge(name, cluster):
    """The row of a tool that passes."""
    scenario, before = SCENARIOS[name], refusals(cluster)
    real = race(scenario, name, cluster, [node.s3_port for node in cluster.nodes])
    refused = refusals(cluster) - before
    if real.lost or real.surplus:
        raise Failure(f"acknowledged and lost: {real.lost}; there twice, or though refused: {real.surplus}")
    if real.acknowledged < scenario.rounds or not refused:
        raise Failure(f"that proves nothing: {real.acknowledged} writes were acknowledged, {refused} refused")
    with contextlib.ExitStack() as relays:
        try:
            control = race(scenario, name + CARELESS_SUFFIX, cluster, [relays.enter_context(careless(node)) for node in cluster.nodes])
        except Failure as failure:
            raise Failure(f"it lost nothing, but the run that ignores conditions broke off: {failure}") from None
    if not control.lost:
        raise Failure("that proves nothing: no write is lost even if conditions are ignored")
    return (
        scenario.name, scenario.version(), scenario.action, scenario.writers, real.acknowledged, len(real.lost), refused,
        f"{len(control.lost)} of {control.acknowledged}")


def main(arguments):
    # Nothing of the user's may lead a tool to a real account, and Terraform must not ask for new versions.
    for name in list(os.environ):
        if name.startswith(("AWS_", "TF_")) or name.lower().endswith("_proxy"):
            del os.environ[name]
    os.environ.update(
        AWS_ACCESS_KEY_ID=USERS["root"][0], AWS_SECRET_ACCESS_KEY=USERS["root"][1], AWS_REGION="us-east-1", AWS_ALLOW_HTTP="true",
        AWS_EC2_METADATA_DISABLED="true", CHECKPOINT_DISABLE="1")
    table, failed, saves = [], False, arguments == ["--save"]

    def add(cells):
        table.append(f"| {' | '.join(map(str, cells))} |\n")
        print(table[-1], end="", flush=True)

    cluster = Cluster(tempfile.mkdtemp(prefix="rustfs-conformance-"))
    try:
        cluster.start()
        add(HEAD)
        add(["---"] * len(HEAD))
        for name in SCENARIOS if saves or not arguments else dict.fromkeys(arguments):
            try:
                add(judge(name, cluster))
            except Failure as failure:
                failed = True
                print(f"FAILED {name}: {failure}", file=sys.stderr)
    finally:
        cluster.close()
        if not failed:
            shutil.rmtree(cluster.directory)
    if failed:
        sys.exit(f"Data and logs are in {cluster.directory}")
    if saves:
        PAGE.write_text(re.sub(r"(^\|.*\n)+", "".join(table), PAGE.read_text(), count=1, flags=re.MULTILINE))


def end(number, _):
    # A second signal would break off the cleanup, and leave writers that wait for each other.
    for each in SIGNALS:
        signal.signal(each, signal.SIG_IGN)
    sys.exit(128 + number)


if __name__ == "__main__":
    for number in SIGNALS:
        signal.signal(number, end)
    main(sys.argv[1:])
