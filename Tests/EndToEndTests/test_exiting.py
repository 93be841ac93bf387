"""A program that has done its work exits with its own code, however late its other threads run."""

import pathlib
import subprocess

import pytest
from support.admin import ADMIN_BINARY
from support.backups import create
from support.cluster import BINARY, ENVIRONMENT
from test_specification import restart


@pytest.mark.parametrize("command", [[ADMIN_BINARY, "metadata"], [BINARY]], ids=["admin", "server"])
def test_the_store_is_closed_before_an_inspection_exits(own_cluster, tmp_path, command):
    library, source = tmp_path / "slow_exit.so", pathlib.Path(__file__).parent / "support/slow_exit.c"
    subprocess.run(["cc", "-Wall", "-Werror", "-shared", "-fPIC", "-o", library, source, "-ldl"], check=True)
    node = own_cluster(1).node(1)
    node.cluster.write_configuration(node, engine="local")
    restart(node)
    create(node, tmp_path / "a.snap")

    done = subprocess.run(
        [*command, "snapshot", "inspect", "--path", tmp_path / "a.snap"],
        env={**ENVIRONMENT, "LD_PRELOAD": str(library)},
        capture_output=True,
        text=True,
        timeout=120,
        check=False,
    )
    # With a store still open, the program would have skipped the handlers.
    assert (done.returncode, done.stderr) == (0, "the exit handlers have run\n")
    assert "all checksums match" in done.stdout
