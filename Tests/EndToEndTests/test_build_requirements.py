"""The scripts say what is missing before they build."""

import shutil
import subprocess

import pytest
from support.cluster import ROOT

REQUIREMENTS = 'source script/packages.sh; require_swift; install_packages "${build_packages[@]}"'


@pytest.fixture
def check(tmp_path):
    """Checks the requirements on a system without apt, whose compiler finds all headers but `lacking`."""

    def run(rocksdb="9.10.0", library="librocksdb.a", symbols="", swift="6.3.1", lacking="none.h", script=REQUIREMENTS):
        for folder in "bin", "include/rocksdb", "lib64":
            (tmp_path / folder).mkdir(parents=True)
        for name in "bash", "dirname", "realpath", "sed", "paste", "sort", "grep", "cat", "uname", "git", "readelf":
            (tmp_path / "bin" / name).symlink_to(shutil.which(name))
        for name, command in ("swift", f"echo Swift version {swift}"), ("clang", f"! grep -F '<{lacking}>'"):
            (tmp_path / "bin" / name).write_text(f"#!/bin/sh\n{command}\n")
            (tmp_path / "bin" / name).chmod(0o755)
        if rocksdb:
            parts = zip(["MAJOR", "MINOR", "PATCH"], rocksdb.split("."), strict=True)
            (tmp_path / "include/rocksdb/version.h").write_text("".join(f"#define ROCKSDB_{name} {n}\n" for name, n in parts))
        (tmp_path / "lib64" / library).write_text(symbols)
        shutil.copytree(ROOT / "script", tmp_path / "script")
        environment = {"PATH": str(tmp_path / "bin"), "RUSTFS_ROCKSDB_PREFIX": str(tmp_path)}
        command = ["bash", "-euo", "pipefail", "-c", script]
        return subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True, check=False)

    return run


@pytest.mark.parametrize("version", ["7.8.3", "7.10.2", "8.6.7", "8.11.4", "9.7.4", "10.10.1"])
def test_a_complete_system_needs_no_apt(check, version):
    done = check(rocksdb=version)
    assert done.returncode == 0, done.stderr


@pytest.mark.parametrize("system, message", [
    ({"rocksdb": "7.7.8"}, "RocksDB 7.7.8, which is not supported"),
    ({"rocksdb": "11.0.4"}, "RocksDB 11.0.4, which is not supported"),
    ({"rocksdb": "8.1.1"}, "may lose records"),
    ({"rocksdb": "8.6.6"}, "may lose records"),
    ({"rocksdb": "9.7.3"}, "fills the disk"),
    ({"rocksdb": None}, "RocksDB is missing"),
    ({"library": "librocksdb.so"}, "not its static library"),
    ({"swift": "5.10"}, "Swift 5.10 is too old"),
    ({"lacking": "xxhash.h"}, "libxxhash-dev"),
    ({"lacking": "liburing.h", "symbols": "io_uring_queue_init"}, "liburing-dev"),
])
def test_what_is_missing_is_named(check, system, message):
    done = check(**system)
    assert done.returncode == 1 and message in done.stderr and "Install" in done.stderr, done.stderr


def test_the_tests_ask_for_an_outside_store_before_they_build(check):
    done = check(script="script/test")
    assert done.returncode == 1 and "RUSTFS_TEST_STORE" in done.stderr and "Building" not in done.stderr, done.stderr
