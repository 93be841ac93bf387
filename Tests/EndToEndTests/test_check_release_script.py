"""script/check-release resumes, but only for the files that it has checked. Stand-ins take the place of the checks."""

import shutil
import subprocess
from pathlib import Path

import pytest

STAND_IN = '#!/bin/bash\necho "${0##*/}" >>.build/ran\neval "${DURING-}"\n'


@pytest.fixture
def run(tmp_path):
    """Runs a shell command in a new repository, and returns its output and the checks that ran."""

    def run(command, status=0):
        (tmp_path / ".build/ran").write_text("")
        done = subprocess.run(["bash", "-ec", command], cwd=tmp_path, capture_output=True, text=True, check=False)
        assert done.returncode == status, done
        return done.stdout.split(), (tmp_path / ".build/ran").read_text().split()

    shutil.copytree(Path(__file__).parents[2] / "script", tmp_path / "script")
    for name in "conformance", "examples", "mutants":
        (tmp_path / "script" / name).write_text(STAND_IN)
    (tmp_path / ".build").mkdir()
    run("git init; echo .build >.gitignore; echo one >file; git add .")
    run("git -c user.name=test -c user.email=test@example.com -c commit.gpgsign=false commit -m start")
    return run


def test_only_the_checks_that_have_not_passed_run_again(run):
    three = "script/check-release conformance examples mutants"
    everything = run("script/check-release --left")[0]
    assert run(f"DURING='[[ $0 != */examples ]]' {three}", status=1)[1] == ["conformance", "examples", "mutants"]
    assert run("script/check-release --left") == ([name for name in everything if name not in ("conformance", "mutants")], [])
    assert run(f"touch file; {three}")[1] == ["examples"]
    assert run(three)[1] == [] and run(f"{three} --left") == ([], [])
    assert run("DURING=false script/check-release --restart mutants", status=1)[1] == ["mutants"]
    assert run(f"{three} --left")[0] == ["mutants"]
    assert run("script/check-release --restart mutant", status=64)[1] == []


@pytest.mark.parametrize("change", ["echo two >file", "touch new", "rm file", "chmod +x file"])
def test_a_pass_does_not_count_for_other_files(run, change):
    run("script/check-release examples")
    assert run(f"{change}; script/check-release examples")[1] == ["examples"]


@pytest.mark.parametrize(("event", "status"), [("echo two >file", 1), ("echo two >file; echo one >file", 1), ("kill -INT $PPID", 130)])
def test_a_check_that_was_disturbed_does_not_count(run, event, status):
    # A shell cannot trap a signal that was ignored when it started, as it is in a background job.
    assert run(f"DURING='{event}' env --default-signal=INT script/check-release examples mutants", status)[1] == ["examples"]
    assert run("script/check-release --left examples")[0] == ["examples"]
    assert run("echo one >file; script/check-release --left examples")[0] == ["examples"]


def test_the_checks_build_their_own_programs(run):
    run("RUSTFS_BUILT=1 RUSTFS_BINARY=old DURING='[[ -z $RUSTFS_BUILT$RUSTFS_BINARY ]]' script/check-release examples")
