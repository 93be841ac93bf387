"""script/mutants loses no known bug when its patch is refitted."""

import shutil
import subprocess
from pathlib import Path

import pytest


@pytest.mark.parametrize(("change", "unresolved"), [("mv a moved", "a.rej"), ("echo changed >a", "a")])
def test_the_patch_is_saved_only_after_its_conflicts_are_resolved(tmp_path, change, unresolved):
    def run(command, status=0):
        done = subprocess.run(["bash", "-ec", command], cwd=tmp_path, capture_output=True, text=True, check=False)
        assert done.returncode == status, done.stderr
        return done.stderr.splitlines()

    shutil.copytree(Path(__file__).parents[2] / "script", tmp_path / "script")
    run("git init; mkdir Mutants; echo .build >.gitignore; echo right | tee a b; git add .")
    run("git -c user.name=test -c user.email=test@example.com -c commit.gpgsign=false commit -m start")
    run(f"echo bug | tee a b; git diff-files --patch --full-index >Mutants/switches.patch; git checkout a b; {change}")
    patch = tmp_path / "Mutants" / "switches.patch"
    before = patch.read_text()

    assert f"./{unresolved}" in run("script/mutants --edit")
    assert f"./{unresolved}" in run("script/mutants --save", status=1)
    assert patch.read_text() == before
    run("cd .build/mutants/edit; if rm a.rej; then echo bug >moved; else echo bug >a; fi")
    run("script/mutants --save; script/mutants --check")
    assert patch.read_text().count("+bug") == 2
