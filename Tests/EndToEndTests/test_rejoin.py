"""`rejoin` on directories that the kept cluster already knows, and what it does to numbers. test_sites.py has the runbook."""

import contextlib
import shutil
import types

import pytest
from support.clients import make_client
from support.cluster import wait_until
from support.receiver import Receiver, notify
from test_autopilot import contents, get, put, refusal
from test_peers import crc32c
from test_sites import promote_when_possible, refused, reinstate, rejoin, request, succeeds


@pytest.fixture
def receiver():
    with contextlib.closing(Receiver()) as instance:
        yield instance


@pytest.fixture
def promoted(own_sites, receiver):
    """The cluster, its stopped old voter, and the survivor."""
    cluster = own_sites({"east": 1}, standby={"west": 1}, extra=receiver.configuration).start()
    old, new = cluster.nodes
    old.kill()
    promote_when_possible(new, "2")
    cluster.wait_until_ready(nodes=[new])
    put(new, "/photos")
    put(new, "/photos/new", b"new")
    shutil.copy(cluster.token(node=new), cluster.directory / "east.token")
    return cluster, old, new


def record_removal(node):
    """As the node does when it believes its peers (docs/formats/identity.md)."""
    data = bytearray((node.data / "IDENTITY").read_bytes()[:-4])
    data[28] = 2
    (node.data / "IDENTITY").write_bytes(data + crc32c(data).to_bytes(4, "little"))


def test_a_disk_that_was_rolled_back_rejoins_only_after_its_removal(promoted, tmp_path):
    cluster, old, new = promoted
    copy = shutil.copytree(old.data, tmp_path / "copy")
    succeeds(rejoin(cluster, old, new))
    cluster.wait_until_ready(nodes=[old.start()])
    assert get(old, "/photos/new") == b"new"
    old.stop()
    shutil.rmtree(old.data)
    shutil.copytree(copy, old.data)
    before = contents(old.data)
    refused(rejoin(cluster, old, new), "remove-node")
    assert contents(old.data) == before

    # The second removal hits a node that has rejoined but not yet started.
    for _ in range(2):
        cluster.run("metadata", "remove-node", "--id", 1, "--yes", node=new)
        succeeds(rejoin(cluster, old, new))
    cluster.wait_until_ready(nodes=[old.start()])
    assert get(old, "/photos/new") == b"new"


@pytest.mark.long
def test_rejoin_undoes_a_removal_only_if_it_never_happened(promoted):
    cluster, old, new = promoted
    succeeds(rejoin(cluster, old, new))
    for _ in ("without a state", "with one"):
        record_removal(old)
        assert "was removed" in refusal(old)
        succeeds(rejoin(cluster, old, new))
        cluster.wait_until_ready(nodes=[old.start()])
        old.stop()
    cluster.run("metadata", "remove-node", "--id", 1, "--yes", node=new)
    refused(rejoin(cluster, old, new), "was removed")
    assert set(cluster.members(new)) == {2}


def write(node):
    """Returns the version id and the revision."""
    reply = request(node, "PUT", "/photos/report", body=b"report")
    assert reply.status == 200, reply
    return reply.headers.get("x-amz-version-id"), int(reply.headers["x-rustfs-revision"])


@pytest.mark.long
def test_the_earlier_of_two_promotions_is_kept_and_repeats_no_number_of_the_other(own_sites):
    cluster = own_sites({"east": 1, "west": 1}).start()
    east, west = cluster.nodes
    put(east, "/photos")
    versioning = b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
    assert request(west, "PUT", "/photos", query="versioning=", body=versioning).status == 200
    west.stop()
    promote_when_possible(east, "1")
    kept = dict(write(east) for _ in range(10))
    east.stop()
    promote_when_possible(west.start(), "2")
    dropped = dict(write(west) for _ in range(10))
    west.stop()
    assert not kept.keys() & dropped.keys()

    cluster.wait_until_ready(nodes=[east.start()])
    shutil.copy(cluster.token(site="west", node=east), cluster.directory / "east.token")
    succeeds(rejoin(cluster, west, east))
    assert write(east)[1] > max(dropped.values())
    cluster.wait_until_ready(nodes=[west.start()])
    write(west)


def next_sequencer(node, receiver):
    """Writes a key, and returns the sequencer of that event."""
    s3 = make_client(types.SimpleNamespace(s3_url=f"http://127.0.0.1:{node.s3_port}"))
    s3.put_bucket_notification_configuration(Bucket="photos", NotificationConfiguration=notify("s3:ObjectCreated:*", prefix="told"))
    etag = s3.put_object(Bucket="photos", Key="told", Body=str(node.s3_port))["ETag"].strip('"')

    def arrived():
        return [record["s3"]["object"]["sequencer"] for record in receiver.records if record["s3"]["object"]["eTag"] == etag]

    return wait_until(arrived, 60, node.log)[0]


@pytest.mark.long
def test_revisions_grow_after_a_reinstatement_and_the_abandoned_node_rejoins(promoted, receiver):
    cluster, old, new = promoted
    sequencer = next_sequencer(new, receiver)
    last, abandoned = write(new)[1], new.status()["cluster_id"]
    new.stop()
    cluster.wait_until_ready(nodes=[old.start()])
    put(old, "/photos")
    shutil.copy(cluster.token(site="west", node=old), cluster.directory / "east.token")
    refused(rejoin(cluster, new, old), f"reinstate --abandon {abandoned}")
    old.stop()
    succeeds(reinstate(old, abandoned))
    cluster.wait_until_ready(nodes=[old.start()])
    assert write(old)[1] > last
    assert next_sequencer(old, receiver) > sequencer

    assert "keep the directory" in cluster.run("metadata", "remove-node", "--id", 2, "--yes", node=old)
    (new.data / "FENCE").write_bytes(b"")
    refused(rejoin(cluster, new, old), "Delete this file")
    (new.data / "FENCE").unlink()
    assert "report" in succeeds(rejoin(cluster, new, old))
    assert "lost-changes-" in succeeds(rejoin(cluster, new, old))
    cluster.wait_until_ready(nodes=[new.start()])
    assert request(new, "GET", "/photos/new").status == 404
    write(new)
