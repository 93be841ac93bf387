"""Listing and fetching the writes that a promotion has given up (docs/troubleshooting/lost-writes.md)."""

import base64
import fcntl
import hashlib
import os

import pytest
from support import backups
from support.bodies import content
from support.cluster import wait_until
from support.keyring import encryption_section
from support.outside import place, stores_section
from test_sites import LARGE, SUPERSEDED, fill, promote_when_possible, request, wait_for_standing


def change(node, method, path, query="", body=b"", headers=None):
    """Returns the version id."""
    digest = {"content-md5": base64.b64encode(hashlib.md5(body).digest()).decode()}
    reply = request(node, method, path, query=query, body=body, headers=digest | (headers or {}))
    assert reply.status < 300, reply
    return reply.headers.get("x-amz-version-id")


def offline(node, *arguments, refusal=None):
    done = backups.run(*arguments, "--config", node.configuration_path, "--data-dir", node.data)
    assert done.returncode == (1 if refusal else 0) and (refusal or "") in done.stderr, done
    assert ("offline command" in done.stderr) == (not refusal), done
    return done.stdout


def save(node, path, *arguments, refusal=None):
    return offline(node, "snapshot", "create", "--path", path, "--with-data", *arguments, refusal=refusal)


def rejoin(node, via):
    """Returns the columns of the detailed list."""
    said = offline(node, "rejoin", "--join", via.admin_url, "--token-file", node.cluster.token(site=node.site, node=via))
    (path,) = node.data.glob("lost-changes-*.tsv")
    brief, rows = ([line.split("\t") for line in each.read_text().splitlines()] for each in (path, path.with_suffix(".details")))
    assert brief == [row[:5] for row in rows]
    assert not rows or f"create --config {node.configuration_path} --data-dir {node.data} --with-data --set-aside " in said
    return rows


def metadata_files(node):
    return {path: (path.stat().st_size, path.stat().st_mtime_ns) for path in node.data.glob("*/**/*") if path.is_file()}


def test_lost_objects_can_be_read_before_and_after_the_rejoin(own_sites, own_cluster, outside, tmp_path):
    extra = stores_section(outside) + encryption_section(tmp_path / "keyring")
    cluster = own_sites({"east": 1}, standby={"west": 1}, extra=extra).start()
    old, new = cluster.nodes
    change(old, "PUT", "/far")
    place(old, "far", outside.name)
    change(old, "PUT", "/far/kept", body=os.urandom(LARGE))
    fill(cluster)
    new.stop()
    lost = {
        f"{prefix}-{kind}": os.urandom(size)
        for prefix, size in (("/docs/small", 100), ("/docs/large", LARGE), ("/far/large", LARGE)) for kind in ("plain", "secret")}
    for path, body in lost.items():
        change(old, "PUT", path, body=body, headers={"x-amz-server-side-encryption": "aws:kms"} if "secret" in path else {})
    save(old, tmp_path / "none.snap", refusal="in use")
    old.kill()
    promote_when_possible(new.start(), "2")

    def read_back(file):
        assert not any(body[:50] in file.read_bytes() for path, body in lost.items() if "secret" in path)
        scratch = own_cluster(1, extra=extra)
        (node,) = scratch.nodes
        scratch.write_configuration(node, engine="local")
        offline(node, "restore", "--path", file)
        scratch.wait_until_ready(nodes=[node.start()])
        assert [path for path, body in lost.items() if request(node, "GET", path).body != body] == []
        change(new, "PUT", "/far/after", body=os.urandom(LARGE))
        node.kill()

    before = metadata_files(old)
    assert "no claim" in save(old, tmp_path / "killed.snap")
    assert metadata_files(old) == before and not outside.keys("backup-")
    read_back(tmp_path / "killed.snap")
    wait_for_standing(old.start(), SUPERSEDED)
    old.kill()
    save(old, tmp_path / "fenced.snap")
    assert backups.inspect(tmp_path / "fenced.snap")["bodies"] == 2

    assert [f"/{row[2]}/{row[3]}" for row in rejoin(old, new)] == list(lost)
    (shelf,) = {path.name for path in old.data.rglob("superseded-*")}
    for arguments in ((), ("--set-aside", "superseded-1-1"), ("--set-aside", "..")):
        save(old, tmp_path / "none.snap", *arguments, refusal=f"--set-aside with {shelf}")
    cluster.wait_until_ready(nodes=[old.start()])
    save(old, tmp_path / "aside.snap", "--set-aside", shelf)
    read_back(tmp_path / "aside.snap")

    # One body is only in `set-aside`, and the other is nowhere.
    wait_until(lambda: not (old.data / "metadata/mx/KEEP").exists(), 60, old.log)
    old.stop()
    for path in list(old.data.glob("metadata/mx/??/??/*")):
        path.unlink()
    next(path for path in old.data.glob("metadata/mx/set-aside/*/*/*") if content(path) == lost["/docs/large-plain"]).unlink()
    skipped = save(old, tmp_path / "rest.snap", "--set-aside", shelf, "--skip-lost")
    assert "large-plain" in skipped and "large-secret" not in skipped
    assert not list(old.data.rglob("former-*"))


@pytest.mark.long
def test_a_start_removes_the_links_of_an_export_unless_that_still_runs(own_sites):
    cluster = own_sites({"east": 1}).start()
    (node,) = cluster.nodes
    node.stop()
    copy, links = node.data / "metadata/kv/former-state", node.data / "metadata/mx/former-bodies"
    for folder in (copy, links):
        folder.mkdir()
        (folder / "link").touch()
    with (copy / "LOCK").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        cluster.wait_until_ready(nodes=[node.start()])
        node.stop()
    assert (copy / "link").exists() and (links / "link").exists()
    cluster.wait_until_ready(nodes=[node.start()])
    assert not copy.exists() and not links.exists()


@pytest.mark.long
def test_the_list_names_each_version_and_value_since_two_rivals_parted(own_sites):
    cluster = own_sites({"east": 1}, standby={"west": 1, "north": 1}).start()
    old, (ahead,), (behind,) = cluster.node(1), cluster.site("west"), cluster.site("north")
    change(old, "PUT", "/locked", headers={"x-amz-bucket-object-lock-enabled": "true"})
    first, second = (change(old, "PUT", "/locked/a") for _ in range(2))
    fill(cluster)
    behind.stop()
    for status in (b"ON", b"OFF"):
        change(old, "PUT", "/locked/a", f"legal-hold=&versionId={first}", b"<LegalHold><Status>%s</Status></LegalHold>" % status)
    until = "2099-01-01T00:00:00.000Z"
    retention = f"<Retention><Mode>GOVERNANCE</Mode><RetainUntilDate>{until}</RetainUntilDate></Retention>"
    change(old, "PUT", "/locked/a", "retention=", retention.encode())
    change(old, "PUT", "/locked/a", "tagging=", b"<Tagging><TagSet><Tag><Key>a b</Key><Value>c=d</Value></Tag></TagSet></Tagging>")
    change(old, "DELETE", "/locked/a", f"versionId={first}")
    marker = change(old, "DELETE", "/locked/a")
    held = change(old, "PUT", "/locked/b\tc", headers={"x-amz-object-lock-legal-hold": "ON"})
    change(old, "PUT", "/docs/moved", "renameObject=", headers={"x-amz-rename-source": "/docs/kept"})
    rule = b"<CORSRule><AllowedOrigin>*</AllowedOrigin><AllowedMethod>GET</AllowedMethod></CORSRule>"
    change(old, "PUT", "/docs", "cors=", b"<CORSConfiguration>%s</CORSConfiguration>" % rule)
    change(old, "DELETE", "/docs", "cors=")
    change(old, "PUT", "/docs", "versioning=", b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")
    expected = [
        ("metadata-changed", "a", first, "legal-hold=ON"), ("metadata-changed", "a", first, "legal-hold=OFF"),
        ("metadata-changed", "a", second, f"retention=GOVERNANCE,{until}"), ("tags-changed", "a", second, "tags=a%20b=c%3Dd"),
        ("object-deleted", "a", first, ""), ("delete-marker-created", "a", marker, ""),
        ("object-created", "b%09c", held, "legal-hold=ON"),
        ("object-created", "moved", "null", "renamed-from=kept"), ("object-deleted", "kept", "null", ""),
        *(("bucket-changed", "", "-", detail) for detail in ("cors=set", "cors=removed", "versioning=Enabled"))]
    cluster.wait_until_equal(nodes=[old, ahead])
    old.kill()
    promote_when_possible(ahead, str(ahead.number))
    late = change(ahead, "PUT", "/docs/late")
    ahead.kill()
    promote_when_possible(behind.start(), str(behind.number))

    def listed(node):
        return [(row[1], row[3], row[5], row[6].rpartition("by=")[0].strip()) for row in rejoin(node, behind)]

    assert listed(old) == expected
    # The rival's log begins at its promotion, so the earlier values come from its state.
    rows = listed(ahead)
    assert [row[:3] for row in rows] == [row[:3] for row in expected] + [("object-created", "late", late)]
    assert rows[2][3] == f"lock=changed final-retention=GOVERNANCE,{until}"
