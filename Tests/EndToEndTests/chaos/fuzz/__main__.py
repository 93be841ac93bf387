"""Runs each target in turn, and keeps the input and the log of a finding."""

import argparse
import collections
import contextlib
import http.client
import itertools
import pathlib
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator

from support.cluster import Cluster
from support.keyring import encryption_section
from support.server import USERS

from chaos.neighbours.nodes import ports
from chaos.neighbours.tenant import Failed, Tenant

from . import file_targets, grpc_targets, http_targets
from .case import ACCEPTED, HANG_SECONDS, Case, Finding
from .mutator import Mutator

REQUESTS = {
    "s3": http_targets.s3,
    "http": http_targets.raw,
    "grpc": grpc_targets.messages,
    "grpc-head": grpc_targets.heads,
    "admin": http_targets.admin,
    "console": http_targets.console,
}
FILES = {"configuration": file_targets.configuration, "keyring": file_targets.keyring, "pem": file_targets.pem}
# Accepted requests use up the objects and uploads that the seeds name, so each round has new buckets.
ROUND_INPUTS = 500


@contextlib.contextmanager
def cases(target: str, m: Mutator, directory: pathlib.Path) -> Iterator[Iterator[Case]]:
    if target in FILES:
        yield FILES[target](m, directory)
        return
    with contextlib.closing(Cluster(directory, count=1, extra=encryption_section(directory / "keyring"))) as cluster:
        cluster.start()
        node = cluster.nodes[0]
        root = Tenant(USERS["root"][0], ports(node), HANG_SECONDS)
        root.secret_key = USERS["root"][1]

        def rounds() -> Iterator[Case]:
            for number in itertools.count():
                for case in itertools.islice(REQUESTS[target](m, root, f"fuzz-{number}"), ROUND_INPUTS):
                    yield case
                    if node.admin("/health/live", HANG_SECONDS)[0] != 200:
                        raise Finding(f"the node no longer answers:\n{node.log()[-2000:]}")

        yield rounds()
        if code := node.stop():
            raise Finding(f"the node exited with {code}")


def passes(target: str, seed: int, seconds: float) -> bool:
    directory = pathlib.Path(tempfile.mkdtemp(prefix=f"fuzz-{target}-{seed}-"))
    outcomes: collections.Counter[str] = collections.Counter()
    last = b""
    try:
        with cases(target, Mutator(f"{target} {seed}"), directory) as inputs:
            deadline = time.monotonic() + seconds
            for case in inputs:
                if time.monotonic() > deadline:
                    break
                last = case.data
                outcomes[case.run()] += 1
        if outcomes.total() >= 500 and outcomes[ACCEPTED] < outcomes.total() / 200:
            raise Finding(f"almost all inputs were refused, so the seeds or credentials may no longer be valid: {dict(outcomes)}")
    except (Finding, Failed, OSError, http.client.HTTPException, subprocess.TimeoutExpired) as error:
        (directory / "input").write_bytes(last)
        print(f"{target}: FAILED after {outcomes.total()} inputs. {type(error).__name__}: {error}")
        print(f"The last input is {directory}/input. Repeat the run: script/fuzz server --seed {seed} --seconds {seconds:g} {target}")
        return False
    shutil.rmtree(directory)
    print(f"{target}: {outcomes.total()} inputs ({', '.join(f'{name}: {count}' for name, count in outcomes.most_common())})")
    return True


def main() -> int:
    targets = [*REQUESTS, *FILES]
    parser = argparse.ArgumentParser(prog="script/fuzz server")
    parser.add_argument("--seconds", type=float, default=60)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("targets", nargs="*", default=targets)
    options = parser.parse_intermixed_args()
    if not options.seconds > 0 or not set(options.targets) <= set(targets):
        parser.error(f"--seconds must be positive, and the targets are: {' '.join(targets)}")
    results = [passes(target, options.seed, options.seconds) for target in options.targets]
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
