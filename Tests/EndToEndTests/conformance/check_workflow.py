"""The hosted workflow passes actionlint. This does not run it."""

import subprocess

from support.cluster import ROOT


def test_actionlint_accepts_the_workflow():
    subprocess.run(["actionlint", ROOT / ".github/workflows/ci.yaml"], check=True)
