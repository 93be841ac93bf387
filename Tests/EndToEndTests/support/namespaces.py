"""For tests that need namespaces, which only root may create, and not in every container."""

import subprocess

import pytest


def unshare(*options):
    """The start of a command that runs in these new namespaces. Skips the test where they cannot be created."""
    command = ["unshare", *options]
    trial = subprocess.run([*command, "true"], capture_output=True, text=True, check=False)
    if trial.returncode:
        pytest.skip(f"cannot create namespaces here: {trial.stderr.strip()}")
    return command
