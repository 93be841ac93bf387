"""Snapshots that rustfs-admin moves between a node and files, pipes and S3."""

import concurrent.futures
import contextlib
import gzip
import json
import os
import re
import signal
import subprocess

import pytest
from support import backups
from support.admin import ADMIN_BINARY, ask
from support.bodies import get, put, wait_for_no_bodies
from support.clients import make_client
from support.cluster import BINARY, ENVIRONMENT, Cluster, wait_until
from support.disk import SmallDisk
from support.outside import stores_section
from support.server import USERS

TOKEN = "a-token-for-moving-snapshots"
ROUTES = ["/metadata/snapshots/download", "/metadata/snapshots/confirm", "/metadata/restores/upload"]


class Site:
    """A node with local and outside bodies, and a separate bucket for its backups."""

    def __init__(self, node, token_file, target):
        self.node, self.token_file, self.target, self.contents = node, token_file, target, {}
        self.environment = {
            **ENVIRONMENT, "RUSTFS_ADMIN_TOKEN": TOKEN, "RUSTFS_ADMIN_ENDPOINT": f"http://127.0.0.1:{node.admin_port}",
            "AWS_ENDPOINT_URL_S3": target.url, "AWS_ACCESS_KEY_ID": target.access_key,
            "AWS_SECRET_ACCESS_KEY_FILE": str(target.secret_key_file)}

    def begin(self, *arguments, program=(ADMIN_BINARY, "metadata", "snapshot"), **variables):
        wait_until(lambda: self.export().get("state") != "running", 60, "the end of the previous export")
        pipe = subprocess.PIPE
        return subprocess.Popen([*program, *map(str, arguments)], stdin=pipe, stdout=pipe, stderr=pipe, env=self.environment | variables)

    def run(self, *arguments, code=0, says="", feed=b"", **options):
        return end(self.begin(*arguments, **options), code, says, feed)

    def create(self, location, *arguments):
        return json.loads(self.run("create", "--to", location, "--output", "json", "--rate-mib", 1000, *arguments))

    def url(self, key):
        return f"s3://{self.target.bucket}/{key}"

    def write(self, path, size=300_000):
        self.contents[path] = os.urandom(size)
        assert put(self.node, path, self.contents[path]).status == 200

    def expect(self, node):
        assert [path for path, body in self.contents.items() if get(node, path).body != body] == []

    def export(self):
        return self.node.status().get("snapshot_export", {})

    def last_backup(self):
        # A node that is slow to read its state leaves out both the backup and `lifecycle`.
        status = wait_until(lambda: "lifecycle" in (now := self.node.status()) and now, 60, self.node.status)
        return status.get("last_backup", {}).get("id")

    def traces(self):
        claims = {claim["name"] for claim in ask(self.node, "GET", "/claims", token=TOKEN)[1]["claims"] if "backup-" in claim["name"]}
        uploads = self.target.s3.list_multipart_uploads(Bucket=self.target.bucket).get("Uploads", [])
        return claims, uploads, self.target.keys(), self.last_backup()

    @contextlib.contextmanager
    def leaving_nothing(self):
        before = self.traces()
        yield
        wait_until(lambda: self.traces() == before, 60, lambda: f"{before} instead of {self.traces()}")
        wait_until(lambda: not list(self.node.data.glob("*/*/exporting-*")), 60, "the removal of the node's temporary files")


def end(process, code, says, feed=b""):
    out, err = process.communicate(feed, timeout=180)
    assert process.returncode == code and says in err.decode(), (process.returncode, err)
    return out


@pytest.fixture(scope="module")
def site(workspace, make_outside):
    token_file = workspace / "token"
    token_file.write_text(TOKEN)
    cluster = Cluster(workspace / "site", 1, admin={"token_file": token_file}, extra=stores_section(make_outside()))
    with contextlib.closing(cluster):
        site = Site(cluster.start().nodes[0], token_file, make_outside())
        for bucket in ("far", "near"):
            assert site.node.client().request("PUT", f"/{bucket}").status == 200
        site.run("bucket", "place", "--in", "far", "--bucket", "far", program=[ADMIN_BINARY])
        for path, size in {"/far/a": 300_000, "/near/small": 10, "/near/large": 18 << 20}.items():
            site.write(path, size)
        yield site


@pytest.fixture
def options(site, outside):
    return {"admin": {"token_file": site.token_file}, "extra": stores_section(outside), "storage": {"cache_bytes": 0}}


@pytest.fixture
def own(site, own_cluster, options):
    """A site whose outside store the test may break."""
    own = Site(own_cluster(1, **options).start().nodes[0], site.token_file, site.target)
    assert own.node.client().request("PUT", "/moved").status == 200
    return own


@pytest.mark.parametrize("route", ROUTES)
def test_transfers_need_credentials_even_on_loopback(site, server, route):
    class Open:
        admin_port = int(server.admin_url.rpartition(":")[2])

    assert ask(Open, "POST", route)[1]["code"] == "CredentialsRequired"
    assert ask(site.node, "POST", route)[0] == ask(site.node, "POST", route, token="wrong")[0] == 401
    assert ask(site.node, "POST", route, token=TOKEN, headers={"Sec-Fetch-Site": "cross-site"})[1]["code"] == "CrossSiteRequest"
    assert ask(site.node, "GET", route, token=TOKEN)[0] == 405


def test_a_file_is_private_recorded_audited_and_never_replaced(site, tmp_path):
    made = site.create(tmp_path)
    (path,) = tmp_path.iterdir()
    assert made["path"] == str(path) and path.stat().st_mode & 0o777 == 0o600 and made["claim"] in site.traces()[0]
    wait_until(lambda: re.search(f"download-snapshot by=token .*outcome=done .*{made['id']}", site.node.log()), 30, "the audit line")
    site.run("create", "--to", path, code=1, says="exists")
    for flaw in (["--without-data"], ["--without-claim"], ["--consistency", "eventual"]):
        site.run("create", "--to", tmp_path / flaw[-1], "--rate-mib", 1000, *flaw, says="IncompleteBackup")
    assert backups.inspect(path)["id"] == made["id"] == site.last_backup()


def test_a_piped_snapshot_counts_once_confirmed_and_restores_only_if_whole(site):
    before = site.last_backup()
    whole = site.run("create", "--to", "-", "--output", "json", says='"done"')
    assert site.last_backup() == before
    site.run("confirm")
    assert site.last_backup() == site.export()["id"]
    assert put(site.node, "/near/small", b"newer").status == 200
    flipped = whole[:-100_000] + bytes([whole[-100_000] ^ 1]) + whole[-99_999:]
    with site.leaving_nothing():
        for feed, says in [(b"", "empty"), (whole[:-1], "truncated"), (whole + b"\n", "trailing"), (flipped, "standard input is damaged")]:
            site.run("restore", "--from", "-", "--yes", feed=feed, code=1, says=says)
        site.run("restore", "--from", "-", "--yes", feed=whole, code=77, says="token is wrong", RUSTFS_ADMIN_TOKEN="wrong")
    assert get(site.node, "/near/small").body == b"newer"
    site.run("restore", "--from", "-", "--yes", feed=whole)
    site.expect(site.node)


@pytest.mark.long
def test_a_base_from_a_pipe_must_be_whole(site):
    whole = site.run("create", "--to", "-", "--self-contained", "--rate-mib", 1000)
    command = ("create", "--to", site.url("on-a-pipe.snap"), "--base", "-")
    with site.leaving_nothing():
        site.run(*command, feed=whole[:100_000], code=1, says="truncated")
        site.run(*command, feed=whole[:-1000] + bytes(1000), code=1, says="damaged")
    assert json.loads(site.run(*command, "--output", "json", feed=whole))["id"] == site.last_backup()


def test_a_pair_in_s3_survives_faults_and_restores_online_and_offline(site, own_cluster):
    proxy = site.target.proxy
    with proxy.fault("down", "PUT", times=2), proxy.fault("lost", "POST", "uploadId", times=1) as lost:
        full = site.create(site.url("a b+ü/"), "--self-contained", "--s3-part-mib", 9)
    site.write("/far/later")
    small = site.create(site.url("small.snap"), "--base", full["path"])
    assert lost.hits == 1 and small["bytes_total"] < 2 << 20 and "claim" not in small and site.last_backup() == small["id"]
    site.run("create", "--to", full["path"], code=1, says="already exists")
    site.run("restore", "--from", small["path"], "--yes", code=1, says="--base")
    site.run("restore", "--from", site.url("none"), "--yes", code=66, says="NoSuchKey")

    pair = ["--from", small["path"], "--base", full["path"]]
    fresh = own_cluster(1)
    with proxy.fault("cut", "GET", "rustfs-", times=2) as cut:
        site.run("restore", *pair, "--data-dir", fresh.nodes[0].data, program=[BINARY])
    assert cut.hits == 2
    site.expect(fresh.start().nodes[0])
    for path in site.contents:
        assert site.node.client().request("DELETE", path).status == 204
    site.run("restore", *pair, "--yes")
    site.expect(site.node)
    site.write("/far/claimed")


@pytest.mark.long
def test_damage_in_a_stored_base_is_found_where_it_lies(site, tmp_path):
    full = site.create(site.url("base.snap"), "--self-contained")["path"]
    site.write("/near/added")
    small = site.create(site.url("on-base.snap"), "--base", full, "--verify-base")
    whole, inspect = site.target.get("base.snap"), ("inspect", "--temp-dir", tmp_path, "--from", small["path"])
    report = json.loads(site.run(*inspect, "--base", "-", "--output", "json", feed=whole))
    assert report["id"] == small["id"] and report["verified"] and report["base"]["verified"]
    assert b"the base was not read" in site.run(*inspect)
    site.run(*inspect, "--base", small["path"], code=1, says="is not the base")
    site.run("inspect", "--from", "-", feed=site.target.get("on-base.snap")[:-1], code=1, says="truncated")

    site.target.put("base.snap", whole.replace(site.contents["/far/a"][:20], bytes(20)))
    site.run(*inspect, "--base", full, code=1, says=f"{full} is damaged")
    site.run(*inspect, "--base", full, program=[BINARY, "snapshot"], code=65, says=f"{full} is damaged")
    with site.leaving_nothing():
        site.run("create", "--to", tmp_path, "--base", full, code=1, says=f"{full} is damaged")
    assert not list(tmp_path.iterdir())
    site.run(*inspect, "--quick", code=64, says="needs a local file")


def test_mistaken_locations_are_explained(site):
    site.run("restore", "--yes", "--from", site.url("daily/"), code=64, says="is a prefix")
    site.run("restore", "--yes", "--from", "-", feed=gzip.compress(b"RFSMBKUP"), code=1, says="gzip -d")
    site.run("delete", "--yes", "--path", site.url("a.snap"), code=64, says="only local files")
    site.run("inspect", "--from", site.url("none"), code=66, says="NoSuchKey")
    site.run("inspect", "--from", "-", "--base", "-", code=64, says="Only one")


@pytest.mark.long
def test_small_outside_bodies_are_fetched_ahead(own, outside, tmp_path):
    own.run("bucket", "place", "--in", "far", "--bucket", "moved", program=[ADMIN_BINARY])
    for number in range(10):
        own.write(f"/moved/{number}")
    with outside.proxy.fault("slow", "GET", "/bodies/") as held:
        process = own.begin("create", "--to", "-", "--self-contained")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            whole = pool.submit(end, process, 0, "")
            try:
                wait_until(lambda: held.hits >= 8, 20, "eight requests at a time")
            finally:
                held.ended.set()
    assert all(body in whole.result() for body in own.contents.values())
    own.run("inspect", "--from", "-", feed=whole.result())
    with own.leaving_nothing(), outside.proxy.fault("denied", "GET"):
        own.run("create", "--to", tmp_path / "denied.snap", "--self-contained", code=1, says="far")


def test_the_clusters_own_bucket_is_refused_but_its_namesake_is_not(site):
    own, bucket, key = make_client(site.node), site.target.bucket, 'own/"ü".snap'
    own.create_bucket(Bucket=bucket)
    own.create_multipart_upload(Bucket=bucket, Key=key)
    access, secret = USERS["root"]
    for level in ("linearizable", "eventual"):
        with site.leaving_nothing():
            site.run(
                "create", "--to", site.url(key), "--s3-endpoint", site.node.s3_url, "--consistency", level, code=64,
                says="would be lost with it", AWS_ACCESS_KEY_ID=access, AWS_SECRET_ACCESS_KEY=secret, AWS_SECRET_ACCESS_KEY_FILE="")
    assert len(own.list_multipart_uploads(Bucket=bucket)["Uploads"]) == 1
    site.create(site.url(key), "--without-data")


def test_small_parts_need_no_temporary_directory(site, tmp_path):
    arguments, nowhere = ["create", "--to", site.url("parts.snap"), "--rate-mib", 1000], str(tmp_path / "none")
    with site.leaving_nothing():
        site.run(*arguments, "--s3-part-mib", 9, code=1, says="TMPDIR", TMPDIR=nowhere)
    site.run(*arguments, TMPDIR=nowhere)
    (tmp_path / "parts.snap").write_bytes(site.target.get("parts.snap"))
    assert backups.inspect(tmp_path / "parts.snap")["id"] == site.last_backup()


@pytest.mark.long_but_first
@pytest.mark.parametrize("method", ["PUT", "POST"])
def test_a_refused_part_or_completion_leaves_nothing(site, method):
    with site.leaving_nothing(), site.target.proxy.fault("full", method, "uploadId"):
        site.run("create", "--to", site.url("refused.snap"), code=1, says="QuotaExceeded")


def test_an_interrupted_completion_keeps_its_claim(site):
    with site.target.proxy.fault("slow", "POST", "uploadId") as held:
        process = site.begin("create", "--to", site.url("unknown.snap"), "--without-data")
        held.wait()
        process.terminate()
        end(process, 2, "drop-claim")
    assert site.export()["claim"] in site.traces()[0]


def test_a_completion_that_a_gateway_repeats_keeps_its_claim(site):
    with site.target.proxy.fault("twice", "POST", "uploadId") as repeated:
        made = site.create(site.url("repeated.snap"), "--without-data")
    assert repeated.hits == 1 and made["claim"] in site.traces()[0]


def test_a_repeated_completion_keeps_its_claim_if_the_keys_may_only_write(site):
    with site.target.proxy.fault("denied", "HEAD"), site.target.proxy.fault("twice", "POST", "uploadId"):
        site.run("create", "--to", site.url("blind.snap"), "--without-data", code=2, says="unknown whether")
    assert site.target.keys("blind.snap") and site.export()["claim"] in site.traces()[0]


@pytest.mark.long
def test_the_base_supplies_a_body_that_has_moved_out_and_was_lost_there(own, options, own_cluster, outside, tmp_path):
    own.write("/moved/a")
    own.write("/moved/b")
    base = own.create(tmp_path / "full.snap")["path"]
    own.run("bucket", "place", "--in", "far", "--bucket", "moved", "--move", program=[ADMIN_BINARY])
    wait_for_no_bodies([own.node])
    pair = ["--from", own.create(tmp_path / "small.snap", "--base", base)["path"], "--base", base]
    heir, damaged = own_cluster(1, **options).nodes[0], tmp_path / "damaged.snap"
    damaged.write_bytes((tmp_path / "full.snap").read_bytes().replace(own.contents["/moved/a"][:20], bytes(20)))
    # The environment has the admin token, and the configuration has its file.
    rescue = ("restore", *pair[:3], damaged, "--skip-lost", "--config", heir.configuration_path, "--data-dir", tmp_path / "data")
    assert b"has damaged bodies (1 in all), but no object is lost" in own.run(*rescue, program=[BINARY])
    assert b"also in the base" in own.run("inspect", *pair)

    outside.delete(min(outside.segments()))
    done = backups.run("restore", *pair, "--skip-lost", "--config", heir.configuration_path, "--data-dir", heir.data)
    assert done.returncode == 0, done.stderr
    own.expect(heir.cluster.start().nodes[0])
    assert json.loads(own.run("restore", *pair, "--yes", "--output", "json"))["bodies_rescued"] == 1
    own.expect(own.node)

    for key in outside.keys():  # noqa: SIM118
        outside.delete(key)
    rest = own.create(tmp_path / "rest.snap", "--base", base, "--skip-lost")
    assert "claim" not in rest
    own.run("restore", "--from", rest["path"], "--base", base, "--yes")
    own.expect(own.node)


@pytest.mark.long
def test_the_space_check_counts_the_bodies_that_the_base_supplies(own, outside, tmp_path):
    own.write("/moved/a", 24 << 20)
    base = own.create(tmp_path / "full.snap")["path"]
    own.run("bucket", "place", "--in", "far", "--bucket", "moved", "--move", program=[ADMIN_BINARY])
    wait_for_no_bodies([own.node])
    pair = ["--from", own.create(tmp_path / "small.snap", "--base", base)["path"], "--base", base]
    outside.delete(min(outside.segments()))
    try:
        disk = SmallDisk(tmp_path / "disk", "20m")
    except (OSError, subprocess.CalledProcessError):
        pytest.skip("this user cannot mount a file system")
    with contextlib.closing(disk):
        done = backups.run("restore", *pair, "--config", own.node.configuration_path, "--data-dir", disk.path)
        assert done.returncode == 1 and re.search(r"needs 25\d{6} bytes, but only", done.stderr), done.stderr


def test_a_key_that_appears_meanwhile_is_not_replaced(site):
    with site.target.proxy.fault("slow", "PUT") as held:
        process = site.begin("create", "--to", site.url("taken.snap"), "--without-data")
        held.wait()
        site.target.put("taken.snap", b"another")
    end(process, 1, "already exists")
    assert site.target.get("taken.snap") == b"another"


def test_a_signal_aborts_the_upload(site):
    with site.leaving_nothing(), site.target.proxy.fault("throttled", "PUT") as throttled:
        process = site.begin("create", "--to", site.url("stopped.snap"))
        throttled.wait()
        process.terminate()
        end(process, 1, "Interrupted")


@pytest.mark.long_but_first
@pytest.mark.parametrize("cause", ["reader", "kill", "token"])
def test_a_broken_pipe_cannot_be_confirmed_and_leaves_no_claim(site, cause):
    with site.leaving_nothing(), site.begin("create", "--to", "-", "--rate-mib", 1) as process:
        assert process.stdout.read(8) == b"RFSMBKUP"
        if cause == "reader":
            process.stdout.close()
            assert process.wait(60) == 1
        elif cause == "kill":
            process.kill()
        else:
            site.token_file.write_text(TOKEN[::-1])
            try:
                assert b"RFSMBKND" not in end(process, 1, "broke off")
            finally:
                site.token_file.write_text(TOKEN)
        site.run("confirm", code=1, says="NoSnapshot")


@pytest.mark.long
def test_a_node_that_stops_leaves_no_file(site, tmp_path):
    with site.leaving_nothing():
        process = site.begin("create", "--to", tmp_path, "--rate-mib", 1)
        wait_until(lambda: any(path.stat().st_size for path in tmp_path.iterdir()), 60, "the first bytes")
        assert site.node.kill(signal.SIGTERM) == 0
        site.node.cluster.start()
        end(process, 1, "broke off")
    assert not list(tmp_path.iterdir())


def test_an_upload_that_cannot_fit_is_refused_before_it_is_sent(site):
    status, reply = ask(site.node, "POST", ROUTES[2], token=TOKEN, headers={"Content-Length": str(1 << 59)})
    assert (status, reply["code"]) == (507, "NoSpace")
