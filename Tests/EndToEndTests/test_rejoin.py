"""`rejoin` on directories that the promoted cluster already knows. test_sites.py has the runbook."""

import shutil

import pytest
from test_autopilot import contents, get, put, refusal
from test_peers import crc32c
from test_sites import promote_when_possible, refused, rejoin, succeeds


@pytest.fixture
def promoted(own_sites):
    """The cluster, its stopped old voter, and the survivor."""
    cluster = own_sites({"east": 1}, standby={"west": 1}).start()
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
