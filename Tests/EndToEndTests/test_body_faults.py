"""Large bodies in a cluster when nodes, disks and files fail: what was acknowledged is read everywhere, and comes to all disks again."""

import http.client
import os
import resource
import shutil
import signal
import subprocess
import time

import pytest

from support.bodies import (
    BLOCK_BYTES, HEADER_BYTES, PiecewisePut, bodies, complete_upload, content, flip, flip_block, get, half_written, metric,
    new_upload, put, put_part, status, wait_for_no_bodies, wait_for_same_bodies,
)
from support.cluster import Cluster, wait_until
from support.disk import SmallDisk
from support.server import freeze

BUCKET = "faults"
KIB, MIB = 1 << 10, 1 << 20
LARGE_BYTES = 64 * MIB
# A replica that falls behind costs an upload half a second; one that takes nothing for ten seconds is given up.
BEHIND_SECONDS = 8
STALL_SECONDS = 10
# For so long a peer is waited for until another one is asked for a block.
PEER_SECONDS = 5
REQUEST_TIMEOUT_MILLISECONDS = 3000
# What a client sees of a transfer that breaks off.
BROKEN = (http.client.HTTPException, OSError)


def settings(**values):
    return "{" + ", ".join(f"{key}: {value}" for key, value in ({"scrub_period": 0} | values).items()) + "}"


def make_bucket(node):
    assert node.client().request("PUT", f"/{BUCKET}").status == 200


@pytest.fixture(scope="module")
def cluster(workspace):
    """One cluster that tests share; each leaves all nodes up and healed, and no body. Nothing is verified in the background."""
    # With this election timeout, a node whose links are held for less than the request timeout does not count as cut off.
    instance = Cluster(
        workspace / "body-faults", proxied=True, raft={"election_timeout_ms": 2000},
        replication={"bodies": settings(orphan_grace=3), "request_timeout_ms": REQUEST_TIMEOUT_MILLISECONDS}).start()
    make_bucket(instance.nodes[0])
    yield instance
    instance.close()


@pytest.fixture
def path(cluster):
    yield f"/{BUCKET}/key"
    wait_until(lambda: cluster.nodes[0].client().request("DELETE", f"/{BUCKET}/key").status == 204, 30, "the object is deleted")
    wait_for_no_bodies(cluster.nodes)


def followers(cluster):
    leader = cluster.wait_for_leader()
    return [node for node in cluster.nodes if node is not leader]


def wait_for_bytes(node, count):
    """Until the node has so much of a body that is on its way."""
    wait_until(lambda: max(half_written(node).values(), default=0) >= count, 30, lambda: f"{count} bytes: {half_written(node)}")


def put_in_progress(cluster, receiver, path, body):
    """A PUT whose first 2 MiB are sent, and that all nodes are still receiving.

    An upload goes on without a peer that is slow or has yet to reconnect. Such an attempt is abandoned."""

    def attempt():
        before = receiver.log()

        def has_dropped_a_peer():
            return "failed to send a body" in receiver.log().removeprefix(before)

        def has_arrived():
            return all(max(half_written(node).values(), default=0) > MIB for node in cluster.nodes)

        upload = PiecewisePut(receiver, path, len(body))
        upload.send(body[: 2 * MIB])
        wait_until(lambda: has_arrived() or has_dropped_a_peer(), 30, lambda: [half_written(node) for node in cluster.nodes])
        if not has_dropped_a_peer():
            return upload
        upload.close()
        wait_for_no_bodies(cluster.nodes)
        return None

    return wait_until(attempt, 60, lambda: receiver.log()[-3000:])


@pytest.mark.long
def test_a_client_cannot_leave_tombstones_behind(cluster, path):
    """They are permanent and belong to no account, so only a fault may cause one."""
    node, body = followers(cluster)[0], os.urandom(300 * KIB)
    before = [status(each)["abandoned"] for each in cluster.nodes]
    assert put(node, path, body, {"Content-MD5": "A" * 22 + "=="}).status == 400
    assert put(node, path, body, {"If-Match": "0" * 32}).status == 404
    for sent in (body[:-1], body):
        for pause in range(10):
            with PiecewisePut(node, path, len(body)) as upload:
                upload.send(sent)
                time.sleep(pause / 500)

    def is_empty():
        # An upload may still commit after its client has left.
        return node.client().request("DELETE", path).status == 204 and not any(half_written(each) or bodies(each) for each in cluster.nodes)

    wait_until(is_empty, 30, "no bodies")
    assert [status(each)["abandoned"] for each in cluster.nodes] == before


# Nodes that die or stand still in the middle.


@pytest.mark.long_but_first
@pytest.mark.parametrize("victim_role", ["follower", "leader"])
def test_a_node_that_dies_in_the_middle_of_a_put_gets_the_body_when_it_is_back(cluster, path, victim_role):
    one, other = followers(cluster)
    victim = one if victim_role == "follower" else cluster.wait_for_leader()
    body = os.urandom(LARGE_BYTES)
    with put_in_progress(cluster, other, path, body) as upload:
        victim.kill()
        upload.send(body[2 * MIB :])
        assert upload.reply().status == 200
    survivors = [node for node in cluster.nodes if node is not victim]
    assert [get(node, path).body == body for node in survivors] == [True, True]
    assert bodies(victim) == {}
    victim.start()
    cluster.wait_until_ready()
    for files in wait_for_same_bodies(cluster.nodes, 1):
        assert content(*files.values()) == body
    assert status(victim)["repaired"] >= 1
    assert get(victim, path).body == body


@pytest.mark.long_but_first
@pytest.mark.parametrize("rest", [1, 4 * MIB])
def test_a_put_outlasts_a_rolling_restart_of_the_other_nodes(cluster, path, rest):
    receiver, *others = cluster.nodes
    body = os.urandom(4 * MIB + rest)
    with PiecewisePut(receiver, path, len(body)) as upload:
        upload.send(body[:-rest])
        wait_for_bytes(receiver, 2 * MIB)
        for node in others:
            assert node.stop() == 0
            node.start()
            cluster.wait_until_ready()
        upload.send(body[-rest:])
        assert upload.reply().status == 200
    assert any(bodies(node) for node in others), "a quorum has it when it is answered"
    for files in wait_for_same_bodies(cluster.nodes, 1):
        assert content(*files.values()) == body


def test_a_put_waits_for_a_peer_that_is_about_to_connect(cluster, path):
    receiver, late = followers(cluster)
    leader, body = cluster.wait_for_leader(), os.urandom(MIB + 300_000)
    assert late.stop() == 0
    with PiecewisePut(receiver, path, len(body)) as upload:
        upload.send(body[:-1])
        # The file exists before the first batch is offered to the peers, but is written only afterwards.
        wait_for_bytes(receiver, MIB)
        cluster.proxy.apply([{"from": receiver.number, "to": late.number, "hold": True}])
        try:
            late.start()
            cluster.wait_until_ready()
            before = receiver.log()
            cluster.proxy.apply([{"from": receiver.number, "to": node.number, "hold": True} for node in (late, leader)],
                                [(receiver.number, leader.number)])
            wait_until(lambda: "failed to send a body" in receiver.log().removeprefix(before), 30, receiver.log)
            upload.send(body[-1:])
            time.sleep(0.2)
        finally:
            cluster.proxy.apply()
        assert upload.reply().status == 200
    wait_for_same_bodies(cluster.nodes, 1)


def test_the_node_that_receives_dies_and_nothing_half_stored_is_left(cluster, path):
    receiver, other = followers(cluster)
    body = os.urandom(LARGE_BYTES)
    with put_in_progress(cluster, receiver, path, body) as upload:
        receiver.kill()
        with pytest.raises(BROKEN):
            upload.send(body[2 * MIB :])
            upload.reply()
    assert get(other, path).status == 404
    # The others notice by themselves.
    wait_for_no_bodies([node for node in cluster.nodes if node is not receiver])
    assert half_written(receiver) != {}
    receiver.start()
    cluster.wait_until_ready()
    wait_for_no_bodies(cluster.nodes)
    assert get(receiver, path).status == 404


def test_a_body_whose_proposal_is_lost_is_swept_after_the_grace_time(cluster, path):
    receiver, other = followers(cluster)
    leader = cluster.wait_for_leader()
    link = {"from": receiver.number, "to": leader.number, "hold": True}
    body = os.urandom(4 * MIB)
    try:
        with put_in_progress(cluster, receiver, path, body) as upload:
            cluster.proxy.apply([link])
            upload.send(body[2 * MIB :])
            assert upload.reply().status == 503
        assert len(bodies(receiver)) == 1 and len(bodies(other)) == 1, "a quorum has it, and nothing names it"
        # What the link holds is lost with the process and its connections.
        receiver.kill()
        cluster.proxy.apply([link], [(receiver.number, leader.number)])
    finally:
        cluster.proxy.apply()
    receiver.start()
    cluster.wait_until_ready()
    wait_for_no_bodies(cluster.nodes)
    assert [get(node, path).status for node in cluster.nodes] == [404] * 3
    assert any(status(node)["abandoned"] for node in cluster.nodes)


@pytest.mark.long
def test_a_replica_that_stands_still_does_not_slow_a_put_and_catches_up(cluster, path):
    still, receiver = followers(cluster)
    body = os.urandom(50 * MIB)
    with put_in_progress(cluster, receiver, path, body) as upload:
        freeze(still.process)
        try:
            began = time.monotonic()
            upload.send(body[2 * MIB :])
            assert upload.reply().status == 200
            assert time.monotonic() - began < BEHIND_SECONDS
            assert get(cluster.wait_for_leader(), path).body == body
        finally:
            still.process.send_signal(signal.SIGCONT)
    wait_for_same_bodies(cluster.nodes, 1)
    assert get(still, path).body == body


def test_a_put_on_a_node_that_is_cut_off_fails_and_leaves_nothing(cluster, path):
    alone, _ = followers(cluster)
    others = [node for node in cluster.nodes if node is not alone]
    body = os.urandom(8 * MIB)
    links = [pair for other in others for pair in ((alone.number, other.number), (other.number, alone.number))]
    try:
        with put_in_progress(cluster, alone, path, body) as upload:
            cluster.proxy.apply([{"from": sender, "to": receiver, "hold": True} for sender, receiver in links])
            began = time.monotonic()
            upload.send(body[2 * MIB :])
            assert upload.reply().status == 503
            # A peer that was merely behind at the cut is sent the body once more, and stalls then.
            assert time.monotonic() - began < 2 * STALL_SECONDS + REQUEST_TIMEOUT_MILLISECONDS / 1000 + 5
        assert bodies(alone) == {} and half_written(alone) == {}
    finally:
        cluster.proxy.apply()
    cluster.wait_until_ready()
    wait_for_no_bodies(cluster.nodes)
    assert [get(node, path).status for node in cluster.nodes] == [404] * 3


@pytest.mark.long
def test_a_peer_that_stands_still_does_not_hold_up_a_read(own_cluster):
    cluster = own_cluster(replication={"bodies": settings(repair_rate_mib=1)}).start()
    make_bucket(cluster.nodes[0])
    path, body = f"/{BUCKET}/key", os.urandom(12 * MIB)
    assert put(cluster.nodes[0], path, body).status == 200
    wait_for_same_bodies(cluster.nodes, 1)
    reader, still = followers(cluster)
    for file in bodies(reader).values():
        file.unlink()
    freeze(still.process)
    try:
        began = time.monotonic()
        assert get(reader, path).body == body
        assert time.monotonic() - began < 2 * PEER_SECONDS
    finally:
        still.process.send_signal(signal.SIGCONT)
    wait_for_same_bodies(cluster.nodes, 1)


@pytest.mark.long
def test_a_put_that_wants_all_nodes_fails_without_one_of_them(own_cluster):
    cluster = own_cluster(
        replication={"bodies": settings(), "write_quorum": "all", "request_timeout_ms": REQUEST_TIMEOUT_MILLISECONDS}).start()
    make_bucket(cluster.nodes[0])
    still, receiver = followers(cluster)
    path, body = f"/{BUCKET}/key", os.urandom(8 * MIB)
    freeze(still.process)
    try:
        began = time.monotonic()
        reply = put(receiver, path, body)
        assert reply.status == 503 and int(reply.headers["retry-after"]) >= 1, reply
        assert time.monotonic() - began < STALL_SECONDS + REQUEST_TIMEOUT_MILLISECONDS / 1000 + 5
        assert bodies(receiver) == {} and half_written(receiver) == {}
    finally:
        still.process.send_signal(signal.SIGCONT)
    wait_for_no_bodies(cluster.nodes)
    assert get(still, path).status == 404
    still.kill()
    began = time.monotonic()
    assert put(receiver, path, body).status == 503
    assert time.monotonic() - began < STALL_SECONDS, "nobody waits for a process that is gone"
    still.start()
    cluster.wait_until_ready()
    wait_until(lambda: put(receiver, path, body).status == 200, 10, "a put on all nodes")
    assert [content(*bodies(node).values()) == body for node in cluster.nodes] == [True] * 3, "on all disks when it is answered"


# Files that rot or go.

BLOCKS = 11
BODY_BYTES = (BLOCKS - 1) * BLOCK_BYTES + 777
TABLE = HEADER_BYTES + BODY_BYTES


def truncate(path, size):
    os.truncate(path, size)


DAMAGES = {
    "first block": lambda path: flip_block(path, 0),
    "middle block": lambda path: flip_block(path, 5, BLOCK_BYTES - 1),
    "last block": lambda path: flip_block(path, BLOCKS - 1, 776),
    "several blocks": lambda path: [flip_block(path, block) for block in (0, 1, 4, 7, 8, 10)],
    "header": lambda path: flip(path, 17),
    "padding of the header": lambda path: flip(path, 3000),
    "table": lambda path: flip(path, TABLE + 9),
    "trailer": lambda path: flip(path, -5),
    "cut in the trailer": lambda path: truncate(path, path.stat().st_size - 1),
    "cut in the content": lambda path: truncate(path, HEADER_BYTES + 3 * BLOCK_BYTES),
    "empty": lambda path: truncate(path, 0),
    "longer": lambda path: truncate(path, path.stat().st_size + 1),
    "missing": lambda path: path.unlink(),
}
IN_BLOCKS = ("first block", "middle block", "last block", "several blocks")


@pytest.mark.long_but_first
@pytest.mark.parametrize("damage", DAMAGES)
def test_a_damaged_file_is_never_served_and_is_put_right(cluster, path, damage):
    body = os.urandom(BODY_BYTES)
    node, other = cluster.nodes[0], cluster.nodes[1]
    assert put(other, path, body).status == 200
    files = wait_for_same_bodies(cluster.nodes, 1)
    (file,), (sound,) = files[0].values(), files[1].values()
    for first, last in ((None, None), (0, 3), (5 * BLOCK_BYTES, 6 * BLOCK_BYTES - 1), (BODY_BYTES - 1, BODY_BYTES - 1)):
        before = status(node)
        DAMAGES[damage](file)
        seen = get(node, path, first, last)
        assert seen.status == (200 if first is None else 206)
        assert seen.body == (body if first is None else body[first : last + 1])
        # Whatever this range has not met the whole object does.
        assert get(node, path).body == body
        wait_for_same_bodies(cluster.nodes, 1)
        assert file.read_bytes() == sound.read_bytes()
        after = status(node)
        if damage in IN_BLOCKS:
            assert after["damaged_blocks"] > before["damaged_blocks"] and after["repaired_blocks"] > before["repaired_blocks"]
            assert metric(node, "damaged_blocks_total") == after["damaged_blocks"]
        else:
            assert after["repaired"] > before["repaired"]
            assert metric(node, "repaired_total") == after["repaired"]


@pytest.mark.long
def test_reading_one_lost_file_brings_the_others_back(own_cluster):
    cluster = own_cluster(replication={"bodies": settings()}).start()
    node = cluster.nodes[0]
    make_bucket(node)
    for key in "abc":
        assert put(node, f"/{BUCKET}/{key}", bytes(BODY_BYTES)).status == 200
    for file in wait_for_same_bodies(cluster.nodes, 3)[0].values():
        file.unlink()
    assert get(node, f"/{BUCKET}/a").status == 200
    wait_for_same_bodies(cluster.nodes, 3)


@pytest.mark.long
def test_a_large_transfer_goes_on_over_many_damaged_blocks(cluster, path):
    body = os.urandom(LARGE_BYTES)
    assert put(cluster.nodes[0], path, body).status == 200
    files = wait_for_same_bodies(cluster.nodes, 1)
    # Each block is whole somewhere.
    for index, found in enumerate(files):
        for block in range(index, LARGE_BYTES // BLOCK_BYTES, 37):
            if block % 3 == index:
                flip_block(*found.values(), block)
    for node in cluster.nodes:
        assert get(node, path).body == body
    wait_for_same_bodies(cluster.nodes, 1)


def test_blocks_that_lie_together_are_fetched_from_whoever_has_each(cluster, path):
    body = os.urandom(BODY_BYTES)
    assert put(cluster.nodes[0], path, body).status == 200
    files = wait_for_same_bodies(cluster.nodes, 1)
    for block, found in enumerate(files):
        flip_block(*found.values(), block)
    assert [get(node, path).body == body for node in cluster.nodes] == [True] * 3
    wait_for_same_bodies(cluster.nodes, 1)


def test_what_is_damaged_everywhere_is_an_error_until_one_copy_is_back(cluster, path):
    body = os.urandom(BODY_BYTES)
    assert put(cluster.nodes[0], path, body).status == 200
    files = wait_for_same_bodies(cluster.nodes, 1)
    for found in files:
        flip_block(*found.values(), 0)
        flip_block(*found.values(), 9)
    for node in cluster.nodes:
        assert get(node, path, 0, 9).status == 500
        assert get(node, path, 4 * BLOCK_BYTES, 4 * BLOCK_BYTES + 99).body == body[4 * BLOCK_BYTES : 4 * BLOCK_BYTES + 100]
        # The transfer has begun when the ninth block turns out to be lost.
        try:
            seen = get(node, path, BLOCK_BYTES, BODY_BYTES - 1)
        except BROKEN:
            continue
        assert seen.status >= 500
    flip_block(*files[2].values(), 0)
    flip_block(*files[2].values(), 9)

    def is_right(node):
        try:
            return get(node, path).body == body
        except BROKEN:
            return False

    for node in cluster.nodes:
        wait_until(lambda: is_right(node), 30, f"node {node.number} reads what node 3 has")
    first = content(*files[0].values())
    assert first == body or len(first) == len(body)
    wait_until(lambda: [content(*bodies(node).values()) == body for node in cluster.nodes] == [True] * 3, 30, "all disks are well")


def test_the_scrub_finds_damage_that_nobody_reads(own_cluster):
    cluster = own_cluster(replication={"bodies": settings(scrub_period=5)}).start()
    make_bucket(cluster.nodes[0])
    for number, node in enumerate(cluster.nodes):
        assert put(node, f"/{BUCKET}/{number}", os.urandom(BODY_BYTES)).status == 200
    files = wait_for_same_bodies(cluster.nodes, 3)
    sound = {name: file.read_bytes() for name, file in files[0].items()}
    for found, name in zip(files, sorted(sound)):
        flip_block(found[name], 0)
        flip_block(found[name], BLOCKS - 1)
    headless, gone = sorted(sound)[1:]
    flip(files[0][headless], 100)
    files[0][gone].unlink()

    def is_well():
        return all({name: file.read_bytes() for name, file in bodies(node).items()} == sound for node in cluster.nodes)

    wait_until(is_well, 30, lambda: f"repaired without any read: {[status(node) for node in cluster.nodes]}")
    wait_for_same_bodies(cluster.nodes, 3)
    for node in cluster.nodes:
        found = status(node)
        # Some may be met twice: by the scrub, and by a node that wants the body.
        assert found["damaged_blocks"] >= 2 and found["repaired_blocks"] >= 2, found
        assert found["scrub"]["total_bytes"] == 3 * BODY_BYTES
    assert status(cluster.nodes[0])["repaired"] == 2


@pytest.mark.long
def test_the_scrub_goes_on_where_it_stopped(own_cluster):
    cluster = own_cluster(1, replication={"bodies": settings()}).start()
    node, count, size = cluster.nodes[0], 4, 256 * KIB
    make_bucket(node)
    # At a mebibyte a second, the scrub stays in the last body for a minute.
    for number, length in enumerate([size] * count + [LARGE_BYTES]):
        assert put(node, f"/{BUCKET}/{number}", bytes(length)).status == 200
    assert node.stop() == 0
    node.configuration_path.write_text(node.configuration_path.read_text().replace("scrub_period: 0", "scrub_period: 3600"))
    (node.data / "metadata" / "mx" / "SCRUB").write_text("not a position")
    expected = {"verified_bytes": count * size, "total_bytes": count * size + LARGE_BYTES}

    def scrub_to_the_last_body():
        node.start()
        wait_until(lambda: (status(node) or {}).get("scrub") == expected, 30, lambda: status(node))

    scrub_to_the_last_body()
    assert node.stop() == 0
    flip_block(min(bodies(node).items())[1], 0)
    scrub_to_the_last_body()
    assert status(node)["damaged_blocks"] == 0, "the first body is not read again in this round"


@pytest.mark.long
def test_the_scrub_waits_for_file_descriptors(own_cluster):
    node = own_cluster(1, replication={"bodies": settings(scrub_period=3600)}).start().nodes[0]
    make_bucket(node)
    for number, length in enumerate([2 * MIB, 256 * KIB]):
        assert put(node, f"/{BUCKET}/{number}", bytes(length)).status == 200
    assert node.stop() == 0
    flip_block(max(bodies(node).items())[1], 0)
    node.start()
    wait_until(lambda: (status(node) or {}).get("scrub"), 30, "the scrub begins")
    limits = resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE)
    resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE, (3, limits[1]))
    # The first body takes two seconds.
    time.sleep(3)
    resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE, limits)
    wait_until(lambda: (status(node) or {}).get("damaged_blocks"), 30, lambda: status(node))


@pytest.mark.long
def test_the_scrub_does_not_chase_new_bodies(own_cluster):
    node = own_cluster(1, replication={"bodies": settings(scrub_period=3600)}).start().nodes[0]
    make_bucket(node)
    # This body keeps the next round going for four seconds, until the new start has written one of its own.
    assert put(node, f"/{BUCKET}/old", bytes(4 * MIB)).status == 200
    assert node.stop() == 0
    node.start()
    wait_until(node.is_ready, 30, "it serves")
    assert put(node, f"/{BUCKET}/first", bytes(3 * MIB)).status == 200
    wait_until(lambda: (status(node).get("scrub") or {}).get("verified_bytes"), 30, lambda: status(node))
    assert put(node, f"/{BUCKET}/second", bytes(MIB)).status == 200
    wait_until(lambda: len(set(status(node)["scrub"].values())) == 1, 30, "the round ends")
    assert status(node)["scrub"]["verified_bytes"] <= 7 * MIB


# Disks that are lost or full.


@pytest.mark.long
def test_a_node_that_lost_all_its_bodies_serves_at_once_and_fills_up(own_cluster):
    cluster = own_cluster(replication={"bodies": settings(repair_rate_mib=4)}).start()
    make_bucket(cluster.nodes[0])
    contents = {f"/{BUCKET}/{number}": os.urandom(2 * MIB + number) for number in range(12)}
    for number, (path, body) in enumerate(contents.items()):
        assert put(cluster.nodes[number % 3], path, body).status == 200
    files = wait_for_same_bodies(cluster.nodes, len(contents))
    poor = followers(cluster)[0]
    poor.kill()
    shutil.rmtree(poor.data / "metadata" / "mx")
    (poor.data / "metadata" / "mx").mkdir()
    (poor.data / "metadata" / "mx" / "ACCEPT").touch()
    poor.start()
    wait_until(poor.is_ready, 30, "it serves")
    began = time.monotonic()
    path, body = list(contents.items())[-1]
    assert get(poor, path).body == body
    assert get(poor, path, 2 * MIB - 5, 2 * MIB + 5).body == body[2 * MIB - 5 : 2 * MIB + 6]
    assert status(poor)["missing"] > 0 and metric(poor, "remote_reads_total") > 0
    # It goes on after a crash, with what it has.
    wait_until(lambda: len(bodies(poor)) >= 3, 30, "the first bodies have come")
    poor.kill()
    kept = {name: file.stat().st_ino for name, file in bodies(poor).items()}
    assert 3 <= len(kept) < len(contents)
    poor.start()
    wait_until(poor.is_ready, 30, "it serves")
    found = wait_for_same_bodies(cluster.nodes, len(contents))
    assert time.monotonic() - began > 3, "24 MiB at 4 MiB a second"
    assert found[cluster.nodes.index(poor)].keys() == files[0].keys()
    assert {name: bodies(poor)[name].stat().st_ino for name in kept} == kept, "nothing was fetched twice"
    for path, body in contents.items():
        assert get(poor, path).body == body
    # A body of its own is not taken for one that it had before.
    assert put(poor, f"/{BUCKET}/new", os.urandom(MIB)).status == 200
    wait_for_same_bodies(cluster.nodes, len(contents) + 1)


@pytest.fixture
def small_disks(workspace):
    """File systems for the nodes 2 and 3, by node."""
    disks = {}
    try:
        for number in (2, 3):
            disks[number] = SmallDisk(workspace / f"body-disk-{number}", size="640m")
    except (OSError, subprocess.CalledProcessError) as error:
        for disk in disks.values():
            disk.close()
        pytest.skip(f"a small file system cannot be mounted: {error}")
    yield disks
    for disk in disks.values():
        disk.close()


RESERVED_BYTES = 16 * MIB
# Room for records, and none for bodies: those must leave twice the reserve.
RECORDS_ONLY_BYTES = 24 * MIB


@pytest.mark.long
def test_full_disks(own_cluster, small_disks):
    cluster = own_cluster(
        data_directories={number: disk.path / "data" for number, disk in small_disks.items()},
        storage={"reserved_bytes": RESERVED_BYTES},
        replication={"bodies": settings(orphan_grace=3), "request_timeout_ms": REQUEST_TIMEOUT_MILLISECONDS}).start()
    make_bucket(cluster.nodes[0])
    first, second, third = cluster.nodes
    contents = {}

    def store(node, name):
        body = os.urandom(8 * MIB + len(contents))
        reply = put(node, f"/{BUCKET}/{name}", body)
        if reply.status == 200:
            contents[f"/{BUCKET}/{name}"] = body
        return reply

    assert store(second, "before").status == 200
    wait_for_same_bodies(cluster.nodes, 1)

    # One of three: the quorum carries on, and the full one reads through.
    small_disks[2].fill(leaving=RECORDS_ONLY_BYTES)
    assert [store(node, f"one-{node.number}").status for node in (first, third)] == [200, 200]
    refused = store(second, "one-2")
    assert (refused.status, refused.code) == (507, "StorageFull")
    for path, body in contents.items():
        assert [get(node, path).body == body for node in cluster.nodes] == [True] * 3
    wait_for_same_bodies([first, third], 3)
    assert len(bodies(second)) == 1 and half_written(second) == {}

    # Two of three: refused in time, and nothing half-stored.
    small_disks[3].fill(leaving=RECORDS_ONLY_BYTES)
    for node in cluster.nodes:
        refused = store(node, f"two-{node.number}")
        assert (refused.status, refused.code) == (507, "StorageFull"), refused
        assert get(first, f"/{BUCKET}/two-{node.number}").status == 404
        assert put(node, f"/{BUCKET}/small-{node.number}", b"small").status == 200, "records have room"
    wait_until(
        lambda: [len(bodies(node)) for node in cluster.nodes] == [3, 1, 3] and not any(map(half_written, cluster.nodes)), 20,
        lambda: f"nothing half-stored: {[(sorted(bodies(node)), half_written(node)) for node in cluster.nodes]}")

    # Not a byte left on one: it may stop, and the others go on.
    small_disks[3].clear()
    small_disks[2].fill()
    assert wait_until(lambda: store(first, "none-1").status == 200, 20, "a put without the full disk")
    assert store(third, "none-3").status == 200
    wait_for_same_bodies([first, third], 5)

    # Not a byte left on two: nothing is promised that is not stored.
    small_disks[3].fill()
    refused = store(first, "none-two")
    assert refused.status in (503, 507), refused
    for disk in small_disks.values():
        disk.clear()
    for node in cluster.nodes:
        found = node.status()
        if node.ended() is not None or found is None or found["state"] == "stopped":
            node.kill()
            node.start()
    cluster.wait_until_ready()
    assert [wait_until(lambda: store(node, f"after-{node.number}").status == 200, 20, "a put") for node in cluster.nodes] == [True] * 3
    wait_for_same_bodies(cluster.nodes, len(contents), seconds=90)
    for path, body in contents.items():
        assert [get(node, path).body == body for node in cluster.nodes] == [True] * 3
    cluster.wait_until_equal()


# From one node to three.


@pytest.mark.long
def test_a_single_node_with_large_bodies_becomes_a_cluster_in_place(own_cluster):
    cluster = own_cluster(replication={"bodies": settings(repair_rate_mib=16)})
    first = cluster.nodes[0]
    cluster.write_configuration(first, engine="local")
    first.start()
    wait_until(first.is_ready, 30, "the local node is ready")
    make_bucket(first)
    contents = {f"/{BUCKET}/{number}": os.urandom(3 * MIB + number) for number in range(8)}
    contents[f"/{BUCKET}/large"] = os.urandom(LARGE_BYTES)
    for path, body in contents.items():
        assert put(first, path, os.urandom(200 * KIB)).status == 200, "is overwritten"
        assert put(first, path, body).status == 200
    path = f"/{BUCKET}/parts"
    upload, parts = new_upload(first, path), {number: os.urandom(5 * MIB + number) for number in (1, 2, 3)}
    tags = {number: put_part(first, path, upload, number, part) for number, part in parts.items()}
    assert complete_upload(first, path, upload, tags).status == 200
    contents[path] = b"".join(parts.values())
    unfinished = f"/{BUCKET}/unfinished"
    upload = new_upload(first, unfinished)
    tags = {1: put_part(first, unfinished, upload, 1, parts[1])}
    count = len(bodies(first))
    assert count == len(contents) - 1 + 3 + 1
    assert first.stop() == 0

    for node in cluster.nodes:
        cluster.write_configuration(node)
        node.start()
    cluster.wait_until_ready(120)
    newcomers = cluster.nodes[1:]
    for node in newcomers:
        # What a node that has only the metadata gives comes from the first one. (On a busy machine it may have nearly all by now.)
        lacks_much = status(node)["missing_bytes"] > LARGE_BYTES
        for path, body in reversed(contents.items()):
            assert get(node, path).body == body
        assert metric(node, "remote_reads_total") > 0 or not lacks_much
    wait_for_same_bodies(cluster.nodes, count, seconds=90)
    cluster.wait_until_equal()
    tags[2] = put_part(newcomers[0], unfinished, upload, 2, parts[2])
    assert complete_upload(newcomers[1], unfinished, upload, tags).status == 200
    contents[unfinished] = parts[1] + parts[2]
    wait_for_same_bodies(cluster.nodes, count + 1)
    cluster.wait_until_equal()
    first.kill()
    wait_until(lambda: put(newcomers[0], f"/{BUCKET}/new", parts[3]).status == 200, 30, "a put without the first node")
    for path, body in contents.items():
        assert [get(node, path).body == body for node in newcomers] == [True, True]


def test_the_status_shows_what_a_peer_has_not_written(cluster, path):
    still, receiver = followers(cluster)
    body = os.urandom(3 * MIB)

    def transfers():
        return [status(receiver)[name] for name in ("waiting_uploads", "outstanding_bytes", "unwritten_bytes")]

    with put_in_progress(cluster, receiver, path, body) as upload:
        freeze(still.process)
        try:
            upload.send(body[2 * MIB :])
            wait_until(lambda: transfers()[1] >= 2 * MIB, STALL_SECONDS, transfers)
            assert upload.reply().status == 200
        finally:
            still.process.send_signal(signal.SIGCONT)
    wait_until(lambda: transfers() == [0, 0, 0], 30, transfers)
