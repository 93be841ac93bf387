"""What a backup holds without any option, and what it does about objects that it cannot read."""

import contextlib
import json
import os
import re
import subprocess

import pytest
from support import backups
from support.admin import ADMIN_BINARY, ask
from support.bodies import bodies, flip_block, get, put
from support.cluster import ENVIRONMENT, wait_until
from support.disk import SmallDisk
from support.outside import stores_section

TOKEN = "a-token-for-the-contents-of-backups"


class Single:
    def __init__(self, cluster):
        self.cluster, self.node, self.directory = cluster, cluster.nodes[0], cluster.directory
        cluster.write_configuration(self.node, engine="local")
        cluster.start()
        assert put(self.node, "/files", b"").status == 200

    def write(self, key, size):
        body = os.urandom(size)
        assert put(self.node, f"/files/{key}", body).status == 200
        return body

    def admin(self, *arguments, code=0):
        environment = ENVIRONMENT | {"RUSTFS_ADMIN_TOKEN": TOKEN, "RUSTFS_ADMIN_ENDPOINT": f"http://127.0.0.1:{self.node.admin_port}"}
        done = subprocess.run(
            [ADMIN_BINARY, *map(str, arguments)], env=environment, stdin=subprocess.DEVNULL, capture_output=True, timeout=300, check=False)
        assert done.returncode == code, done.stderr
        return done

    def create(self, *arguments, code=0):
        return json.loads(self.admin("metadata", "snapshot", "create", "--output", "json", *arguments, code=code).stdout)

    def create_stopped(self, path):
        assert self.node.stop() == 0
        return backups.run("snapshot", "create", "--path", path, "--config", self.node.configuration_path, "--data-dir", self.node.data)

    def metric(self, name):
        found = wait_until(lambda: re.search(rf"(?m)^rustfs_metadata_backup_{name} (\S+)", self.node.admin("/metrics")[1]), 60, name)
        return float(found[1])


@pytest.fixture
def make(own_cluster):
    return lambda **options: Single(own_cluster(1, admin={"token": f'"{TOKEN}"'}, **options))


def lost_keys(export):
    return [each["key"] for each in export.get("lost", [])]


def test_every_way_saves_the_large_bodies_and_nothing_that_is_gone(make, tmp_path):
    single = make()
    gone = [single.write("deleted", 60_000), single.write("overwritten", 2000)]
    kept = [single.write("small", 20_000), single.write("large", 200_000)]
    single.create("--to", tmp_path / "earlier.snap")
    assert single.node.client().request("DELETE", "/files/deleted").status == 204
    single.write("overwritten", 10)

    paths = [single.create(*options)["path"] for options in (["--to", tmp_path / "to.snap"], ["--path", tmp_path / "path.snap"], [])]
    assert single.create_stopped(tmp_path / "stopped.snap").returncode == 0
    for path in [*paths, tmp_path / "stopped.snap"]:
        with open(path, "rb") as file:
            saved = file.read()
        assert [body[100:150] in saved for body in kept + gone] == [True, True, False, False], path


def test_a_damaged_body_leaves_an_incomplete_backup_and_an_alert_until_it_is_gone(make, tmp_path):
    single = make()
    single.write("damaged", 600_000)
    (file,) = bodies(single.node).values()
    intact = single.write("intact", 200_000)
    flip_block(file, 1)

    for option in ("--to", "--path"):
        export = single.create(option, tmp_path / f"{option}.snap", code=3)
        assert (export["state"], lost_keys(export)) == ("failed", ["damaged"])
    download = [
        "curl", "--fail", "--silent", "--output", os.devnull, "-X", "POST", "-H", f"Authorization: Bearer {TOKEN}",
        f"http://127.0.0.1:{single.node.admin_port}/metadata/snapshots/download"]
    assert subprocess.run(download, timeout=120, check=False).returncode != 0
    wait_until(lambda: ask(single.node, "GET", "/metadata/snapshots", token=TOKEN)[1]["state"] == "failed", 60, "the download ends")
    piped = single.admin("metadata", "snapshot", "create", "--to", "-", code=3)
    assert b'key "damaged"' in piped.stderr
    (tmp_path / "piped.snap").write_bytes(piped.stdout)
    assert len(list(tmp_path.glob("*.snap*"))) == 3
    for path in tmp_path.glob("*.snap"):
        assert backups.inspect(path)["objects"] == 1 and intact in path.read_bytes()
    assert (single.metric("incomplete"), single.metric("age_seconds")) == (1, float("inf"))
    single.create("--path", tmp_path / "again.snap", code=3)
    assert b"is incomplete" in single.admin("metadata", "status").stdout

    single.write("damaged", 10)
    single.create("--to", tmp_path / "good.snap")
    assert single.metric("incomplete") == 0 and single.metric("age_seconds") < 3600


def test_a_damaged_small_object_costs_only_itself(make, own_cluster, tmp_path):
    single = make()
    contents = {key: single.write(key, size) for key, size in {"a": 9000, "b": 9000, "c": 9000, "d": 200_000, "e": 10}.items()}
    # This also moves the small objects from the log to a blob file.
    assert single.create_stopped(tmp_path / "good.snap").returncode == 0
    (file,) = single.node.data.rglob("*.blob")
    file.write_bytes(file.read_bytes().replace(contents.pop("b")[100:120], bytes(20)))

    path, node = tmp_path / "rest.snap", single.node
    done = backups.run("snapshot", "create", "--path", path, "--config", node.configuration_path, "--data-dir", node.data)
    assert done.returncode == 3 and re.findall(r'(?m)^lost .* key "(\w+)"', done.stdout) == ["b"], done
    heir = own_cluster(1)
    assert backups.restore(path, heir.nodes[0].data).returncode == 0
    heir.start()
    assert {key: get(heir.nodes[0], f"/files/{key}").body for key in contents} == contents
    assert get(heir.nodes[0], "/files/b").status == 404


def test_a_store_that_can_be_read_is_backed_up_whatever_else_it_refuses(make, outside, tmp_path):
    single = make(extra=stores_section(outside), storage={"cache_bytes": 0})
    single.admin("bucket", "place", "--in", "far", "--bucket", "files")
    single.write("first", 200_000)
    (segment,) = outside.segments()
    second = single.write("second", 200_000)

    with outside.proxy.fault("full", "PUT"):
        unclaimed = single.create("--to", tmp_path / "unclaimed.snap", code=3)
        assert "the claim could not be made" in unclaimed["error"] and "claim" not in unclaimed
        assert single.metric("incomplete") == 1
        single.create("--self-contained", "--to", tmp_path / "whole.snap")
    assert single.metric("incomplete") == 0 and second in (tmp_path / "whole.snap").read_bytes()

    with outside.proxy.fault("denied", "GET", segment):
        assert lost_keys(single.create("--self-contained", "--path", tmp_path / "denied.snap", code=3)) == ["first"]
    outside.delete(segment)
    assert lost_keys(single.create("--self-contained", "--to", tmp_path / "rest.snap", code=3)) == ["first"]
    assert second in (tmp_path / "rest.snap").read_bytes()


@pytest.mark.long
def test_a_nearly_full_node_is_saved_without_a_copy(make, tmp_path):
    try:
        disk = SmallDisk(tmp_path / "disk")
    except (subprocess.CalledProcessError, OSError):
        pytest.skip("no file system can be mounted here")
    with contextlib.closing(disk):
        single = make(data_directories={1: disk.path / "data"})
        for number in range(400):
            single.write(number, 120_000)
        # The first checkpoint flushes what is in memory.
        single.create("--to", tmp_path / "roomy.snap")
        disk.fill(leaving=8 << 20)
        refused = single.admin("metadata", "snapshot", "create", "--to", tmp_path / "full.snap", code=1)
        assert b"--without-copy" in refused.stderr
        single.create("--to", tmp_path / "full.snap", "--without-copy")
        assert backups.inspect(tmp_path / "full.snap")["objects"] == 400
