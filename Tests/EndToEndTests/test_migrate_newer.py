"""`rustfs-admin migrate --if-newer`, which fetches from a mirror's copy into a bucket that is in use."""

# ruff: noqa: F811
import concurrent.futures
import contextlib
import email.utils
import json
import re
import time
import types

import pytest
from support.admin import rustfs_admin
from support.clients import make_client, raw
from support.migration import VARIABLES, fill, history, migrate, policy, read, running_source, source, write  # noqa: F401
from support.outside import mirrors_section
from support.server import USERS, wait_for, write_configuration
from support.store_proxy import StoreProxy
from test_migrate import failures
from test_migrate_controls import EXPIRY, KMS, said, set_rules, times
from test_migrate_deletions import keys
from test_migrate_out import command, ours  # noqa: F401
from test_migrate_plans import plan, tallies


def next_second():
    """The source may date its objects in whole seconds."""
    second = int(time.time())
    wait_for(lambda: time.time() > second + 1.02)


def contents(s3, bucket):
    return {key: read(s3, bucket, key) for key in keys(s3, bucket)}


def test_only_missing_and_newer_objects_are_fetched_and_nothing_else_changes(source, ours):
    bucket, s3 = "fetched", ours.s3
    fill(source, bucket, [("mine", b"old"), ("hidden", b"1"), ("hidden", None)], versioned=True)
    set_rules(source.s3, bucket, EXPIRY)
    source.s3.put_bucket_policy(Bucket=bucket, Policy=policy(f"{bucket}/*", Principal="*"))
    fill(ours, bucket, [("stale", b"old"), ("mine", b"new"), ("extra", b"1"), ("hidden", b"1"), ("parts", [b"same"])])
    write(ours, bucket, [("same", b"same")], Tagging="a=b", **KMS)
    next_second()
    write(source, bucket, [("stale", b"new"), ("added", b"1"), ("added", b"22"), ("same", b"same"), ("parts", b"same")])
    before, dates = contents(s3, bucket), times(s3, bucket)

    planned = plan(source, ours.server, bucket, "--if-newer")
    assert {each["what"]: each["why"] for each in planned["changes"]} == {"fetched/added": "add", "fetched/stale": "replace"}
    report = migrate(source, ours.server, bucket, "--if-newer")
    assert tallies(report) == tallies(planned) == {"added": (1, 2), "replaced": (1, 3), "present": (2, 8)}
    assert said(report) == said(planned) == "fetched/mine: it differs and is newer here, so it is kept"
    assert contents(s3, bucket) == before | {"stale": b"new", "added": b"22"}
    assert times(s3, bucket) == dates | {key: times(source.s3, bucket)[key] for key in ("stale", "added")}
    assert "Status" not in s3.get_bucket_versioning(Bucket=bucket)
    assert [raw(ours.server, "GET", f"/{bucket}?{name}").status for name in ("lifecycle", "policy")] == [404, 404]
    assert migrate(source, ours.server, bucket, "--if-newer")["copied"] == 0


def test_a_copy_keeps_its_time_on_top_of_a_history_and_a_later_deletion_stays(source, ours):
    bucket, s3 = "stacked", ours.s3
    fill(source, bucket, [("deleted", b"theirs")])
    fill(ours, bucket, [(key, b"1") for key in ("deleted", "revived", "stale")], versioned=True)
    for key in ("deleted", "revived"):
        s3.delete_object(Bucket=bucket, Key=key)
    next_second()
    write(source, bucket, [("revived", b"2"), ("stale", b"2")])
    assert "stacked/deleted: it was deleted here later" in said(migrate(source, ours.server, bucket, "--if-newer"))
    assert [history(s3, bucket, key) for key in ("deleted", "revived", "stale")] == [[b"1", None], [b"1", None, b"2"], [b"1", b"2"]]
    assert times(s3, bucket).items() < times(source.s3, bucket).items()


def test_clients_that_write_during_the_run_win(source, ours):
    bucket, s3 = "raced", ours.s3
    fill(ours, bucket, [("k-deleted", b"1"), ("k-replaced", b"1")])
    next_second()
    fill(source, bucket, [("k-added", b"22"), ("k-deleted", b"22"), ("k-replaced", b"22"), ("parts", [b"22"])])
    upload = s3.create_multipart_upload(Bucket=bucket, Key="parts")["UploadId"]
    with contextlib.closing(StoreProxy(ours.server.address)) as proxy, concurrent.futures.ThreadPoolExecutor() as pool:
        with proxy.fault("slow", "PUT", "/k-") as fault:
            run = pool.submit(migrate, source, types.SimpleNamespace(s3_url=proxy.url), bucket, "--if-newer")
            wait_for(lambda: fault.hits == 3 or run.done())
            write(ours, bucket, [("k-added", b"client"), ("k-replaced", b"client")])
            s3.delete_object(Bucket=bucket, Key="k-deleted")
        assert said(run.result()).count("a client has changed it") == 3
    assert contents(s3, bucket) == {"k-added": b"client", "k-replaced": b"client", "parts": b"22"}
    assert [each["UploadId"] for each in s3.list_multipart_uploads(Bucket=bucket)["Uploads"]] == [upload]


@pytest.mark.parametrize(("lead", "reason"), [(300, "newer here"), (0, "during the run")])
def test_a_later_date_does_not_count_if_the_clock_or_a_running_mirror_explains_it(source, ours, lead, reason):
    bucket = f"dated-{lead}"
    fill(source, bucket, [("k", b"old")])
    fill(ours, bucket, [("k", b"new")])
    later = time.time() + 200

    def fault(method, target, status, body):
        body = re.sub(rb"(?<=<LastModified>)[^<]+", time.strftime("%Y-%m-%dT%H:%M:%S.000Z", time.gmtime(later)).encode(), body)
        dates = {"date": time.time() + lead, "last-modified": later}
        return status, body, {name: email.utils.formatdate(value, usegmt=True) for name, value in dates.items()}

    source.fault = fault
    assert reason in said(migrate(source, ours.server, bucket, "--if-newer"))
    assert read(ours.s3, bucket, "k") == b"new"


def test_no_bucket_is_created(source, ours):
    fill(source, "only-there", [("k", b"1")])
    assert "no such bucket here" in failures(migrate(source, ours.server, "only-there", "--if-newer", code=1))["only-there"]
    run = rustfs_admin("migrate", "--from", source.url, "--to", ours.url, "--if-newer", environment=VARIABLES)
    assert run.code == 0 and "only-there: there is no such bucket here" in run.err, run
    assert not [each for each in ours.s3.list_buckets()["Buckets"] if each["Name"].startswith(("only-there", "rustfs-migrate-"))]


@pytest.mark.long
@pytest.mark.parametrize("is_versioned", [False, True])
def test_a_running_mirror_does_not_send_back_what_was_fetched(own_server, outside, is_versioned):
    if outside.kind == "garage":
        pytest.skip("this needs a store with versions")
    bucket = outside.bucket
    outside.s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    write_configuration(own_server.configuration, mirrors_section(outside.mirror(bucket)))
    here = types.SimpleNamespace(s3=make_client(own_server.start()), url=own_server.s3_url, keys=USERS["root"])
    fill(here, bucket, [("k", b"monday")], versioned=is_versioned)
    wait_for(lambda: outside.exists("k"), 60)
    next_second()
    write(outside, bucket, [("k", b"tuesday"), ("new", b"tuesday")])
    next_second()
    next_second()
    store = types.SimpleNamespace(keys=(outside.access_key, outside.secret_key))
    run = command(store, here, "--from", outside.url, "--bucket", bucket, "--if-newer")
    assert (run.code, contents(here.s3, bucket)) == (0, {"k": b"tuesday", "new": b"tuesday"}), run
    write(here, bucket, [("witness", b"1")])
    wait_for(lambda: outside.exists("witness") and not json.loads(own_server.admin("/mirrors")[1])["mirrors"][0]["lag_ms"], 60)
    assert [history(outside.s3, bucket, key) for key in ("k", "new")] == [[b"monday", b"tuesday"], [b"tuesday"]]
