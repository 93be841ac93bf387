"""Large bodies between sites, on readers, and after a promotion that has lost some."""

import datetime
import shutil

from support.bodies import BLOCK_BYTES, bodies, content, get, metric, put, self_describing, status, wait_for_same_bodies
from support.cluster import wait_until

MIB = 1 << 20
VERSIONING = b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"


def store(node, key, number, size=300_000):
    body = self_describing(number, size)
    assert put(node, f"/files/{key}", body).status == 200
    return body


def file_of(node, body):
    return next(path for path in bodies(node).values() if content(path) == body)


def test_a_body_enters_a_standby_site_once(own_sites):
    cluster = own_sites(voters={"east": 1}, standby={"west": 3}, round_trip_ms=80).start()
    east, west = cluster.nodes[0], cluster.site("west")
    assert put(east, "/files", b"").status == 200
    for number in range(9):
        store(east, number, number, MIB)
    wait_for_same_bodies(cluster.nodes, 9)
    assert 9 * MIB <= sum(metric(node, "imported_bytes_total") for node in west) < 14 * MIB

    # These exceed the largest window.
    large = store(east, "large", 9, 20 * MIB + 5)
    back = store(west[0], "back", 10, 20 * MIB + 5)
    wait_for_same_bodies(cluster.nodes, 11)
    assert get(west[1], "/files/large").body == large
    assert get(east, "/files/back").body == back


def test_a_reader_keeps_no_bodies_and_reads_through_its_cache(own_sites):
    cluster = own_sites(voters={"east": 3}).start()
    members = list(cluster.nodes)
    assert put(members[0], "/files", b"").status == 200
    early = store(members[0], "early", 1, 9 * MIB + 7)
    reader = cluster.join("east", role="reader")
    late, own = store(members[1], "late", 2), store(reader, "own", 3, 3 * MIB)
    wait_for_same_bodies(members, 3)

    for first, last in ((5, 9), (BLOCK_BYTES - 1, 2 * MIB), (8 * MIB - 1, 9 * MIB + 6)):
        assert get(reader, "/files/early", first, last).body == early[first : last + 1]

    def is_served_from_the_cache():
        before = metric(reader, "remote_reads_total")
        assert [get(reader, f"/files/{key}").body for key in ("early", "late", "own")] == [early, late, own]
        return metric(reader, "remote_reads_total") == before > 0

    wait_until(is_served_from_the_cache, 30, lambda: "reads that ask no member")
    members[0].kill()
    cluster.wait_until_ready(nodes=[*members[1:], reader])
    after = store(reader, "after", 4)
    assert get(reader, "/files/after").body == after
    assert bodies(reader) == {}
    assert status(reader)["missing"] == 0


def test_only_what_no_survivor_has_is_lost(own_sites):
    cluster = own_sites(voters={"east": 1}, standby={"west": 2}).start()
    east, west = cluster.nodes[0], cluster.site("west")
    assert put(east, "/files", b"").status == 200
    assert put(east, "/files", VERSIONING, query="versioning=").status == 200
    halves = [store(east, number, number) for number in range(2)]
    old = store(east, "report", 2)
    wait_for_same_bodies(cluster.nodes, 3)
    moment = datetime.datetime.now(datetime.UTC).isoformat(timespec="milliseconds")
    cluster.wait_until_equal()
    new = self_describing(3, 300_000)
    version = put(east, "/files/report", new).headers["x-amz-version-id"]
    wait_for_same_bodies(cluster.nodes, 4)
    cluster.wait_until_equal()

    east.kill()
    for node, half in zip(west, halves, strict=True):
        file_of(node, half).unlink()
        place = file_of(node, new)
        place.unlink()
    wait_until(lambda: not any(node.is_ready() for node in west), 30, lambda: "the standby site to miss its leader")
    promote = ("site", "promote", "--survivors", ",".join(str(node.number) for node in west))
    assert "report" in cluster.run(*promote, node=west[0])
    cluster.run(*promote, "--accept-loss", node=west[0])

    def wait_for_lost(count):
        wait_until(lambda: all(status(node).get("lost", 0) == count for node in west), 60, lambda: f"{count} lost bodies")

    wait_for_same_bodies(west, 3)
    wait_for_lost(1)
    wait_until(lambda: len(cluster.voters(west[0])) == 2, 60, lambda: "both survivors to vote")
    assert version in cluster.run("site", "lost", node=west[1])
    for node in west:
        assert [get(node, f"/files/{number}").body for number in range(2)] == halves
        assert node.client().request("HEAD", "/files/report").status == 200
        reply = get(node, "/files/report")
        assert reply.status == 500
        assert b"was lost" in reply.body
        assert status(node)["missing"] == 0

    cluster.run("bucket", "rewind", "--bucket", "files", "--to", moment, "--yes", node=west[0])
    assert get(west[0], "/files/report").body == old

    shutil.move(file_of(east, new), place)
    wait_for_lost(0)
    wait_for_same_bodies(west, 5)
    assert get(west[0], "/files/report", query=f"versionId={version}").body == new
