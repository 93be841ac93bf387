"""A node notices when its logs have lost acknowledged writes, for example to a job that cleans up `*.log`."""

import os
import shutil
import subprocess

import pytest
from support.bodies import get, put
from support.cluster import BINARY, ENVIRONMENT, wait_until
from test_specification import is_refused, restart, run
from test_startup_errors import OBJECTS, fill, is_whole, make

DAMAGES = {
    "deleted": lambda file, _: file.unlink(),
    "emptied": lambda file, _: file.write_bytes(b""),
    "one byte short": lambda file, intact: file.write_bytes(intact[:-1]),
    "zeroed": lambda file, intact: file.write_bytes(bytes(len(intact))),
    "zeroed header": lambda file, intact: file.write_bytes(bytes(7) + intact[7:]),
    "overwritten header": lambda file, intact: file.write_bytes(b"1234\x00\x7e\x01" + intact[7:]),
}


def newest(node, name="*.log"):
    return max(node.data.glob(f"metadata/kv/{name}"))


@pytest.mark.long_but_first
@pytest.mark.parametrize("engine, name", [("local", "*.log"), ("local", "MANIFEST-*"), ("replicated", "MANIFEST-*")])
def test_a_log_that_has_lost_records_is_refused(own_cluster, engine, name):
    node = fill(make(own_cluster, engine))
    file = newest(node, name)
    intact = file.read_bytes()
    for kind, damage in DAMAGES.items():
        damage(file, intact)
        earlier = len(node.log())
        assert is_refused(node) and f"{file} is " in node.log()[earlier:], kind
        file.write_bytes(intact)
    assert is_whole(node)


def quiet_node(own_cluster):
    """A new store has nothing to compact. It flushes only for the check after its start."""
    node = make(own_cluster)
    restart(node)
    run(node, "verify --deep")
    return node


def write_objects(node):
    for path, body in {"/files": b"", **OBJECTS}.items():
        assert put(node, path, body).status == 200
    return node


def copies(node, *patterns):
    return {file: file.read_bytes() for pattern in patterns for file in node.data.glob(pattern)}


def replace(files):
    """Renames copies over the files, as rsync does."""
    for file, content in files.items():
        temporary = file.with_name(".copy")
        temporary.write_bytes(content)
        temporary.rename(file)


@pytest.mark.long_but_first
@pytest.mark.parametrize("ending", ["kill", "stop"])
@pytest.mark.parametrize("kind", ["deleted", "emptied", "replaced"])
def test_the_next_write_or_a_clean_stop_saves_the_writes_of_a_lost_log(own_cluster, kind, ending):
    node = quiet_node(own_cluster)
    log, older = newest(node), copies(node, "metadata/kv/*.log", "metadata/kv/SYNCED")
    write_objects(node)
    if kind == "replaced":
        replace(older)
    else:
        DAMAGES[kind](log, b"")
    if ending == "kill":
        assert put(node, "/files/later", b"later").status == 200
        wait_until(lambda: f"truncated {log}" in node.log(), 60, "the node reports the loss")
    getattr(node, ending)()
    assert is_whole(node) and (ending == "stop" or get(node, "/files/later").body == b"later")


@pytest.mark.parametrize("is_complete", [True, False])
def test_nothing_is_acknowledged_after_copies_have_replaced_the_store(own_cluster, is_complete):
    node = write_objects(quiet_node(own_cluster))
    files = copies(node, "metadata/kv/*.log", "metadata/kv/MANIFEST-*", "metadata/kv/SYNCED")
    assert is_complete or put(node, "/files/between", b"between").status == 200
    replace(files)
    assert put(node, "/files/later", b"later").status >= 500
    assert all(get(node, path).body == body for path, body in OBJECTS.items())
    assert node.admin("/health/live", 30)[0] == 200 and not node.is_ready()
    node.kill()
    assert is_whole(node) if is_complete else is_refused(node)


@pytest.mark.long_but_first
@pytest.mark.parametrize("ending", ["kill", "stop"])
def test_the_next_write_or_a_clean_stop_notices_an_older_copy_of_the_raft_log(own_cluster, ending):
    node = fill(make(own_cluster, "replicated"))
    assert is_whole(node)
    files = copies(node, "raft/log/*.log", "raft/log/*.end")
    assert put(node, "/files/between", b"between").status == 200
    replace(dict(sorted(files.items())))
    assert ending == "stop" or put(node, "/files/later", b"later").status >= 500
    getattr(node, ending)()
    assert is_refused(node) and "(lost-end)" in node.log()


def test_an_old_copy_of_current_is_refused(own_cluster):
    node = fill(make(own_cluster))
    older = copies(node, "metadata/kv/[0-9]*", "metadata/kv/MANIFEST-*", "metadata/kv/CURRENT", "metadata/kv/SYNCED")
    assert is_whole(node)
    replace(older)
    assert put(node, "/files/later", b"later").status == 200
    node.kill()
    assert is_refused(node) and "CURRENT is an old copy" in node.log()
    newest(node, "CURRENT").write_text(newest(node, "MANIFEST-*").name + "\n")
    assert is_whole(node) and get(node, "/files/later").body == b"later"


def test_a_copy_that_takes_the_place_of_a_running_store_keeps_its_files(own_cluster, tmp_path):
    node = write_objects(quiet_node(own_cluster))
    node.stop()
    shutil.copytree(node.data, tmp_path / "copy")
    assert is_whole(node)
    run(node, "verify --deep")
    node.data.rename(tmp_path / "original")
    (tmp_path / "copy").rename(node.data)
    assert is_refused(node)
    newest(node, "SYNCED").unlink()
    assert is_whole(node)


@pytest.mark.parametrize("is_id_readable", [True, False])
def test_a_store_that_is_mounted_too_late_is_not_overwritten(own_cluster, tmp_path, is_id_readable):
    node = write_objects(quiet_node(own_cluster))
    node.stop()
    node.data.rename(tmp_path / "real")
    restart(node)
    assert put(node, "/other", b"").status == 200
    node.data.rename(tmp_path / "new")
    identity = tmp_path / "real/metadata/kv/IDENTITY"
    if not is_id_readable:
        identity.rename(tmp_path / "identity")
        # Opening a link to itself fails even for root, as it does without free descriptors.
        identity.symlink_to("IDENTITY")
    (tmp_path / "real").rename(node.data)
    patterns = ("metadata/kv/[0-9]*", "metadata/kv/SYNCED", "metadata/*/MARK", "DIRECTORIES")
    files = copies(node, *patterns)
    with pytest.raises(AssertionError):
        run(node, "verify --deep")
    node.stop()
    assert copies(node, *patterns) == files
    if not is_id_readable:
        (tmp_path / "identity").rename(node.data / "metadata/kv/IDENTITY")
    assert is_whole(node)


def test_a_log_whose_first_batch_is_torn_does_not_pass_for_one_that_has_returned(own_cluster):
    node = write_objects(quiet_node(own_cluster))
    run(node, "verify --deep")
    assert put(node, "/files/torn", os.urandom(60_000)).status == 200
    node.kill()
    os.truncate(newest(node), 40_000)
    # A crash in the middle of the write would not have recorded its length.
    newest(node, "SYNCED").unlink()
    assert is_whole(node) and put(node, "/files/later", b"later").status == 200
    node.kill()
    assert is_whole(node) and get(node, "/files/later").body == b"later"


@pytest.mark.parametrize("is_first", [True, False])
def test_a_log_that_returns_after_the_store_has_gone_on_is_refused(own_cluster, is_first):
    node = write_objects(quiet_node(own_cluster))
    log = newest(node)
    start = 0 if is_first else log.stat().st_size
    assert put(node, "/files/later", b"later").status == 200
    node.stop()
    # After ACCEPT, the next log begins with the same sequence number as the first of the lost ones.
    returned = log.with_name("000001.log")
    returned.write_bytes(log.read_bytes()[start:])
    assert is_refused(node) and f"{returned} has been put back" in node.log()
    returned.unlink()
    assert is_whole(node)


def test_other_programs_logs_are_ignored(own_cluster):
    node = write_objects(quiet_node(own_cluster))
    node.kill()
    log = newest(node)
    shutil.copy(log, log.with_suffix(".bak.log"))
    log.with_name("rsync.log").write_text("copied a file\n" * 3000)
    assert is_whole(node)


def test_a_log_with_a_hole_at_its_start_is_saved(own_cluster):
    node = write_objects(quiet_node(own_cluster))
    log = newest(node)
    with log.open("r+b") as file:
        file.write(bytes(log.stat().st_size))
    wait_until(lambda: put(node, "/files/more", b"more").status == 200 and not log.exists(), 20, "the store drops the log")
    node.kill()
    assert is_whole(node)


def test_the_loss_of_a_manifests_records_cannot_be_accepted(own_cluster):
    node = fill(make(own_cluster))
    assert is_whole(node)
    node.stop()
    manifest = newest(node, "MANIFEST-*")
    intact = manifest.read_bytes()
    manifest.write_bytes(intact[:-1])
    (node.data / "metadata/kv/ACCEPT").touch()
    assert is_refused(node) and f"{manifest} is damaged" in node.log()
    manifest.write_bytes(intact)
    assert is_whole(node)


def test_a_clean_stop_keeps_the_log_if_the_manifest_is_lost(own_cluster, tmp_path):
    node = write_objects(quiet_node(own_cluster))
    assert put(node, "/files/later", b"later").status == 200
    log, manifest = newest(node), newest(node, "MANIFEST-*")
    manifest.rename(tmp_path / "manifest")
    node.stop()
    assert log.exists()
    (tmp_path / "manifest").rename(manifest)
    assert is_whole(node) and get(node, "/files/later").body == b"later"


def test_a_copy_made_of_hard_links_keeps_its_own_lengths(own_cluster, tmp_path):
    node = fill(make(own_cluster))
    subprocess.run(["cp", "-al", node.data, tmp_path / "copy"], check=True)
    assert is_whole(node)
    node.kill()
    node.data.rename(tmp_path / "original")
    (tmp_path / "copy").rename(node.data)
    assert is_whole(node)


@pytest.mark.parametrize("names", [["*.log"], ["*.log", "SYNCED"]], ids=" and ".join)
def test_an_accepted_loss_keeps_the_bodies(own_cluster, names):
    node = fill(make(own_cluster))
    restart(node)
    run(node, "verify --deep")
    # After a start, an older log can remain beside the new one.
    restart(node)
    assert put(node, "/files/lost", bytes(300_000)).status == 200
    node.kill()
    bodies = set(node.data.glob("metadata/mx/??/??/*"))
    for name in names:
        newest(node, name).unlink()
    assert is_refused(node) and ".log is missing" in node.log()
    (node.data / "metadata/kv/ACCEPT").touch()
    assert is_whole(node) and get(node, "/files/lost").status == 404
    node.stop()
    assert len(bodies) == 2 and all(body.exists() for body in bodies)


@pytest.mark.long_but_first
@pytest.mark.parametrize("kind", ["outdated", "torn", "empty"])
def test_an_unusable_record_of_lengths_is_replaced(own_cluster, kind):
    node = fill(make(own_cluster))
    record = newest(node, "SYNCED")
    earlier = record.read_bytes()
    assert is_whole(node)
    node.kill()
    unusable = {"outdated": earlier, "torn": record.read_bytes()[:256] + b"\x02" * 256, "empty": b""}
    record.write_bytes(unusable[kind])
    assert is_whole(node) and put(node, "/files/later", b"later").status == 200
    node.kill()
    newest(node).unlink()
    assert is_refused(node)


def offline(node, *arguments):
    command = [BINARY, *arguments, "--config", node.configuration_path, "--data-dir", node.data]
    return subprocess.run(command, env=ENVIRONMENT, capture_output=True, text=True, timeout=120, check=False)


def salvage(node, path):
    """Follows the manual for a cluster that has lost its logs."""
    backup = ["snapshot", "create", "--with-data", "--path", path]
    assert is_refused(node) and offline(node, *backup).returncode == 1
    (node.data / "raft/log/ACCEPT").touch()
    assert is_refused(node)
    done = offline(node, *backup)
    assert done.returncode == 0 and "may be missing" in done.stdout + done.stderr, done
    shutil.rmtree(node.data)
    assert offline(node, "restore", "--from", path).returncode == 0


@pytest.mark.long
def test_a_node_stops_when_its_raft_log_is_deleted_and_its_state_can_be_saved(own_cluster, tmp_path):
    node = fill(make(own_cluster, "replicated"))
    assert is_whole(node)
    for segment in node.data.glob("raft/log/*.log"):
        segment.unlink()
    assert put(node, "/files/later", b"later").status >= 500
    wait_until(lambda: "has deleted, replaced or truncated" in node.log(), 60, "the node notices")
    node.stop()
    salvage(node, tmp_path / "saved.snap")
    assert is_whole(node)


@pytest.mark.long_but_first
@pytest.mark.parametrize("ending", ["kill", "stop"])
def test_an_older_copy_of_the_last_segment_is_refused(own_cluster, tmp_path, ending):
    node = fill(make(own_cluster, "replicated"))
    segment = min(node.data.glob("raft/log/*.log"))
    older = segment.read_bytes()
    restart(node)
    for number in range(20):
        assert put(node, f"/files/{number}", bytes(100_000)).status == 200
    getattr(node, ending)()
    segment.write_bytes(older)
    assert is_refused(node) and "(lost-end)" in node.log()
    salvage(node, tmp_path / "saved.snap")
    assert is_whole(node) and (ending == "kill" or get(node, "/files/19").status == 200)
