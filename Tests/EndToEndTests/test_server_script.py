"""How script/server builds, with a mock `swift` and the real server."""

import os
import shutil
import signal
import subprocess
import time
from pathlib import Path

import pytest
from support.cluster import free_port_row
from support.server import BINARY, ROOT

# It builds for as long as PRODUCT.hold exists, fails if PRODUCT.fail does, and crashes once for each PRODUCT.crash*.
# Like SwiftPM, it handles SIGINT even if that was ignored.
SWIFT = """#!/usr/bin/env python3
import os, pathlib, signal, sys, time

if sys.argv[1] != "build":
    sys.exit(print("Swift version 6.3"))
signal.signal(signal.SIGINT, signal.SIG_DFL)
product = sys.argv[-1]
pathlib.Path(f"{product}.arguments").write_text(" ".join(sys.argv))
pathlib.Path(f"{product}.pid").write_text(f"{os.getpid()}\\n")
print(os.environ.get("OUTPUT", "[1/2] Compiling Raft\\n"), end="", flush=True)
while os.path.exists(f"{product}.hold"):
    time.sleep(0.02)
for crash in pathlib.Path().glob(f"{product}.crash*"):
    crash.unlink()
    os.kill(os.getpid(), signal.SIGSEGV)
if os.path.exists(f"{product}.fail"):
    sys.exit("error: no such module")
"""


def until(condition):
    deadline = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.02)


class Checkout:
    def __init__(self, path):
        self.path, self.process = path, None

    def start(self, *command, **variables):
        environment = {name: value for name, value in os.environ.items() if name not in ("RUSTFS_BUILT", "RUSTFS_BOLT", "RUSTFS_DEBUG_INFO")}
        environment |= {"PATH": f"{self.path}:{os.environ['PATH']}", **variables}
        with (self.path / "out").open("w") as out:
            self.process = subprocess.Popen(
                ["env", "--default-signal=INT", *map(str, command)], cwd=self.path, env=environment, stdout=out, stderr=out,
                start_new_session=True)
        return self.process

    def serve(self, *options):
        port = free_port_row(6)
        return self.start("script/server", "--s3-port", port, "--admin-port", port + 2, "--peer-port", port + 4, "--grpc-port", "off", *options)

    def call(self, code, **variables):
        return self.start("bash", "-euo", "pipefail", "-c", f"source script/packages.sh; {code}", **variables)

    def expect(self, text, name="out"):
        file = self.path / name
        until(lambda: file.exists() and text in file.read_text())
        return file.read_text()


@pytest.fixture
def checkout(tmp_path):
    shutil.copytree(ROOT / "script", tmp_path / "script")
    (tmp_path / "swift").write_text(SWIFT)
    (tmp_path / "swift").chmod(0o755)
    (tmp_path / ".build/release").mkdir(parents=True)
    (tmp_path / ".build/release/rustfs-metadata").symlink_to(Path(BINARY).resolve())
    checkout = Checkout(tmp_path)
    yield checkout
    for file in tmp_path.glob("*.hold"):
        file.unlink()
    checkout.process.terminate()
    checkout.process.wait(60)


@pytest.mark.long_but_first
@pytest.mark.parametrize("nodes", [1, 2])
def test_ready_does_not_wait_for_rustfs_admin(checkout, tmp_path, nodes):
    (tmp_path / "rustfs-admin.hold").touch()
    checkout.serve("--nodes", nodes)
    assert "is built" not in checkout.expect("\nready\n")
    (tmp_path / "rustfs-admin.hold").unlink()
    checkout.expect(f"rustfs-admin is built: {tmp_path}/.build/release/rustfs-admin\n")


def test_the_server_outlives_a_failed_build_of_rustfs_admin(checkout, tmp_path):
    (tmp_path / "rustfs-admin.fail").touch()
    process = checkout.serve()
    assert "error: no such module" in checkout.expect("rustfs-admin could not be built")
    checkout.expect("\nready\n")
    process.terminate()
    assert process.wait(60) == 0


@pytest.mark.parametrize(("product", "standby"), [("rustfs-metadata", 0), ("rustfs-admin", 1)])
def test_nothing_starts_without_a_program_that_it_needs(checkout, tmp_path, product, standby):
    (tmp_path / f"{product}.fail").touch()
    assert checkout.serve("--standby", standby).wait(60) == 1
    checkout.expect("error: no such module")
    assert not (tmp_path / "data").exists()


@pytest.mark.long_but_first
@pytest.mark.parametrize("product", ["rustfs-metadata", "rustfs-admin"])
@pytest.mark.parametrize(("send", "number"), [(os.killpg, signal.SIGINT), (os.kill, signal.SIGTERM)], ids=["ctrl-c", "sigterm"])
def test_no_build_outlives_the_script(checkout, tmp_path, product, send, number):
    (tmp_path / f"{product}.hold").touch()
    process = checkout.serve()
    build = int(checkout.expect("\n", f"{product}.pid"))
    if product == "rustfs-admin":
        checkout.expect("\nready\n")
    send(process.pid, number)
    until(lambda: not os.path.exists(f"/proc/{build}/cwd"))
    assert process.wait(60) == (0 if product == "rustfs-admin" else -number)
    assert "could not be built" not in (tmp_path / "out").read_text()


@pytest.mark.skipif(os.uname().machine != "x86_64", reason="BOLT runs only on x86-64")
@pytest.mark.parametrize("step", ["rustfs-metadata", "layout"])
def test_no_step_of_bolt_outlives_the_script(checkout, tmp_path, step):
    for name, command in ("llvm-bolt-19", "exec swift build layout"), ("dpkg-query", "echo installed"), ("sha1sum", ":"):
        (tmp_path / name).write_text(f"#!/bin/sh\n{command}\n")
        (tmp_path / name).chmod(0o755)
    (tmp_path / "Sources").symlink_to(ROOT / "Sources")
    (tmp_path / f"{step}.hold").touch()
    process = checkout.start("script/server", RUSTFS_BOLT="1")
    child = int(checkout.expect("\n", f"{step}.pid"))
    process.terminate()
    until(lambda: not os.path.exists(f"/proc/{child}/cwd"))
    assert not list(tmp_path.glob(".build/bolt/work.*"))


def test_progress_without_a_terminal(checkout, tmp_path):
    (tmp_path / ".build/release.yaml").write_text(
        '  "C.tool-x86_64-unknown-linux-gnu-release.exe":\n    tool: shell\n    inputs: ["a a.o","b.o","c.o","Objects.LinkFileList"]\n')
    (tmp_path / "tool.hold").touch()
    (tmp_path / "a a.o").touch()
    checkout.call("progress_seconds=1; describe_objects 1500 3500 1000 310; build_programs tool")
    checkout.expect("1500 of 3500 files, roughly 11 min left")
    checkout.expect("elapsed, 1 of 3 files: Compiling Raft\n")
    (tmp_path / "b.o").touch()
    assert "\033" not in checkout.expect("2 of 3 files, roughly ")


@pytest.mark.parametrize(("crashes", "status"), [(1, 0), (2, 139)])
def test_a_build_gets_a_second_try_if_swiftpm_crashes(checkout, tmp_path, crashes, status):
    for number in range(crashes):
        (tmp_path / f"tool.crash{number}").touch()
    assert checkout.call("ulimit -c 0; build_programs tool").wait(60) == status
    assert (tmp_path / "out").read_text().count("SwiftPM crashed") == 1


def test_a_build_says_that_it_waits_for_another(checkout, tmp_path):
    (tmp_path / "tool.hold").touch()
    checkout.call("progress_seconds=1000; build_programs tool", OUTPUT="Another instance of SwiftPM is already running...")
    checkout.expect("Waiting for another build")


@pytest.mark.parametrize(
    ("built_with", "setting", "omitted"), [(None, "", True), ("-gnone", "", True), ("-g", "", False), ("-gnone", "dwarf", False), ("-g", "none", True)])
def test_a_build_keeps_its_debug_information_unless_told_otherwise(checkout, tmp_path, built_with, setting, omitted):
    if built_with:
        (tmp_path / ".build/release.yaml").write_text(f'    args: ["swiftc","{built_with}","-Xcc"]\n')
    assert checkout.call("build_programs tool", RUSTFS_DEBUG_INFO=setting).wait(60) == 0
    assert ("-debug-info-format none" in (tmp_path / "tool.arguments").read_text()) == omitted
