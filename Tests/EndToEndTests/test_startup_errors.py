"""A wrong answer while a node starts may fail that start, but must not cost data or switch a check off."""

import errno
import itertools
import json
import pathlib
import shutil
import subprocess

import pytest
from chaos.fuzz.answer_targets import answer, mock
from support.bodies import get, put
from support.cluster import BINARY, ENVIRONMENT
from test_sites import promote_when_possible
from test_specification import configure, is_refused, restart

OBJECTS = {"/files/small": b"small", "/files/large": b"large" * 60_000}


@pytest.fixture(scope="module")
def failing(tmp_path_factory):
    """Returns the environment in which some of the calls that match a pattern fail."""
    library, source = tmp_path_factory.mktemp("errors") / "errors.so", pathlib.Path(__file__).parent / "support/read_errors.c"
    subprocess.run(["cc", "-Wall", "-Werror", "-shared", "-fPIC", "-o", library, source, "-ldl"], check=True)

    def environment(calls, error, first=1, last=None):
        values = {"LD_PRELOAD": library, "FAIL_CALLS": calls, "FAIL_WITH": error, "FAIL_FIRST": first, "FAIL_LAST": last or first}
        return {name: str(value) for name, value in values.items()}

    return environment


def make(own_cluster, engine="local"):
    node = own_cluster(1).node(1)
    node.cluster.write_configuration(node, engine=engine)
    return node


def fill(node, padding=b""):
    restart(node)
    for path, body in {"/files": b"", "/files/padding": padding, **OBJECTS}.items():
        assert put(node, path, body).status == 200
    node.kill()
    return node


def is_whole(node):
    restart(node)
    return all(get(node, path).body == body for path, body in OBJECTS.items())


def starts(node, failing, calls, error):
    """Starts the node once for each matching call, which then fails. Yields whether the start was refused."""
    usual = node.environment
    for number in itertools.count(1):
        node.environment = usual | failing(calls, error, number)
        refused = is_refused(node)
        node.kill()
        node.environment = usual
        if node.log().count("injected:") < number:
            assert number > 1, "no call matches"
            return
        yield refused


@pytest.mark.long_but_first
@pytest.mark.parametrize("engine", ["local", "replicated"])
@pytest.mark.parametrize("error", [errno.EACCES, errno.ENOENT, errno.ESTALE])
def test_a_failed_access_does_not_replace_the_store(own_cluster, failing, engine, error):
    node = fill(make(own_cluster, engine))
    for _ in starts(node, failing, "access */kv/CURRENT", error):
        assert is_whole(node) and "Assertion" not in node.log()


@pytest.mark.long_but_first
@pytest.mark.parametrize("calls, error", [("* */kv/*.log", errno.EIO), ("* */kv/*.log", errno.ENOENT), ("opendir */kv", errno.ENOENT)])
def test_an_error_does_not_hide_a_damaged_log(own_cluster, failing, calls, error):
    node = fill(make(own_cluster))
    log = max(node.data.glob("metadata/kv/*.log"))
    intact = log.read_bytes()
    # The first record now seems to end beyond the file, which RocksDB takes for a torn write.
    log.write_bytes(intact[:5] + b"\x7e" + intact[6:])
    assert all(starts(node, failing, calls, error))
    log.write_bytes(intact)
    assert is_whole(node)


@pytest.mark.parametrize("name, offset", [("*.log", 0), ("*.log", 32768), ("MANIFEST-*", 0)])
def test_a_flipped_bit_in_the_type_of_a_record_is_refused(own_cluster, name, offset):
    # The log then has three blocks.
    node = fill(make(own_cluster), padding=bytes(80_000))
    file = max(node.data.glob(f"metadata/kv/{name}"))
    intact = file.read_bytes()
    file.write_bytes(intact[:offset + 6] + bytes([intact[offset + 6] ^ 4]) + intact[offset + 7:])
    assert is_refused(node) and f"{file} is damaged: the record at offset {offset}" in node.log()
    file.write_bytes(intact)
    assert is_whole(node)


def test_one_answer_does_not_hide_a_marker(own_cluster, failing):
    node = fill(make(own_cluster))
    (node.data / "RESTORING").touch()
    assert all(starts(node, failing, "stat */RESTORING", errno.ENOENT))


@pytest.mark.parametrize("error", [errno.EIO, errno.EACCES])
def test_an_error_does_not_hide_that_a_disk_is_not_mounted(own_cluster, failing, error):
    node = fill(configure(make(own_cluster), engine="local"))
    shutil.rmtree(node.data)
    assert all(starts(node, failing, "stat */STARTED+*", error))


def test_errors_do_not_hide_an_empty_store_beside_unmarked_bodies(own_cluster, failing):
    node, empty = fill(make(own_cluster)), make(own_cluster)
    restart(empty)
    empty.stop()
    shutil.rmtree(node.data / "metadata/kv")
    shutil.copytree(empty.data / "metadata/kv", node.data / "metadata/kv")
    for name in "DIRECTORIES", "IDENTITY", "metadata/kv/MARK", "metadata/mx/MARK":
        (node.data / name).unlink(missing_ok=True)
    node.environment = failing("open */kv/CURRENT", errno.EIO, last=2)
    assert is_refused(node) and "Input/output error" in node.log()


def test_a_bad_answer_to_a_join_is_not_kept(own_cluster, tmp_path):
    node, requests = own_cluster(1).node(1), []
    grant = {"id": 2, "cluster_id": "7", "role": "member", "site": "east", "members": [{"id": 1, "address": ""}]}
    (tmp_path / "token").write_text("rustfs-join.7." + "0" * 64)
    with mock(lambda path, _: requests.append(path) or answer(json.dumps(grant).encode())) as url:
        node.cluster.replication_keys = lambda *_: {"join_url": url, "join_token_file": tmp_path / "token"}
        node.cluster.write_configuration(node)
        assert is_refused(node) and is_refused(node)
    assert requests == ["/join", "/join"]


@pytest.mark.long
def test_a_read_error_does_not_move_a_rejoining_node_to_another_site(own_sites, failing):
    cluster = own_sites({"east": 1}, standby={"west": 1}).start()
    old, new = cluster.nodes
    old.kill()
    promote_when_possible(new, "2")
    cluster.wait_until_ready(nodes=[new])
    # As if the site had come from the command line.
    lines = old.configuration_path.read_text().splitlines(keepends=True)
    old.configuration_path.write_text("".join(line for line in lines if not line.strip().startswith("site:")))
    command = [BINARY, "rejoin", "--config", old.configuration_path, "--data-dir", old.data, "--join", new.admin_url]
    command += ["--token-file", cluster.token(site="west", node=new)]
    identity = (old.data / "IDENTITY").read_bytes()
    for error, count, reason in (errno.EIO, 1, "east"), (errno.ESTALE, 100, "Stale file handle"):
        environment = ENVIRONMENT | failing("open */kv/CURRENT", error, last=count)
        done = subprocess.run(command, env=environment, capture_output=True, text=True, timeout=120, check=False)
        assert done.returncode == 1 and "injected:" in done.stderr and reason in done.stderr, done
        assert (old.data / "IDENTITY").read_bytes() == identity, error
