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

from support.keyring import encryption_section

from chaos.neighbours.tenant import Failed

from . import answer_targets, file_targets, grpc_targets, http_targets
from .case import ACCEPTED, Case, Finding
from .mutator import Mutator
from .node import check_alive, running_node

REQUESTS = {
    "s3": http_targets.s3,
    "http": http_targets.raw,
    "grpc": grpc_targets.messages,
    "grpc-head": grpc_targets.heads,
    "admin": http_targets.admin,
    "console": http_targets.console,
}
FILES = {"configuration": file_targets.configuration, "keyring": file_targets.keyring, "pem": file_targets.pem}
ANSWERS = {"vault": answer_targets.vault, "join": answer_targets.join}
# Accepted requests use up the objects and uploads that the seeds name, so each round has new buckets.
ROUND_INPUTS = 500


@contextlib.contextmanager
def cases(target: str, m: Mutator, directory: pathlib.Path) -> Iterator[Iterator[Case]]:
    if target in FILES:
        yield FILES[target](m, directory)
        return
    if target in ANSWERS:
        with ANSWERS[target](m, directory) as inputs:
            yield inputs
        return
    with running_node(directory, encryption_section(directory / "keyring")) as (node, root):

        def rounds() -> Iterator[Case]:
            for number in itertools.count():
                for case in itertools.islice(REQUESTS[target](m, root, f"fuzz-{number}"), ROUND_INPUTS):
                    yield case
                    check_alive(node)

        yield rounds()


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
    except (Finding, Failed, AssertionError, OSError, http.client.HTTPException, subprocess.TimeoutExpired) as error:
        (directory / "input").write_bytes(last)
        print(f"{target}: FAILED after {outcomes.total()} inputs. {type(error).__name__}: {error}")
        print(f"The last input is {directory}/input. Repeat the run: script/fuzz server --seed {seed} --seconds {seconds:g} {target}")
        return False
    shutil.rmtree(directory)
    print(f"{target}: {outcomes.total()} inputs ({', '.join(f'{name}: {count}' for name, count in outcomes.most_common())})")
    return True


def main() -> int:
    targets = [*REQUESTS, *FILES, *ANSWERS]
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
