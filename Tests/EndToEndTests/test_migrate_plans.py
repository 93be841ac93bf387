"""`rustfs-admin migrate` with --dry-run and --prefix, and its progress."""

# ruff: noqa: F811
import contextlib
import os
import pty
import re
import select
import subprocess
import types

import pytest
from support.admin import ADMIN_BINARY, rustfs_admin
from support.clients import make_client, raw
from support.migration import VARIABLES, arguments, fill, history, migrate, policy, running_source, source, write  # noqa: F401
from support.store_proxy import StoreProxy
from test_migrate import EXPORT, failures
from test_migrate_controls import EXPIRY, hold, set_rules
from test_migrate_deletions import delete, keys, s3, server  # noqa: F401
from test_read_through import switch, without_source  # noqa: F401


def plan(source, server, bucket, *more, code=0):
    """Makes a dry run, and checks that it only reads."""
    with contextlib.closing(StoreProxy(server.address)) as proxy:
        report = migrate(source, types.SimpleNamespace(s3_url=proxy.url), bucket, "--dry-run", *more, code=code)
    assert {request.method for request in proxy.requests} <= {"GET", "HEAD"} and report["is_dry_run"]
    return report


def tallies(report):
    (bucket,) = report["by_bucket"]
    return {name: (each["count"], each["bytes"]) for name, each in bucket.items() if isinstance(each, dict) and each["count"]}


def test_a_dry_run_writes_nothing_and_tells_what_the_real_run_does(source, server, s3):
    fill(source, "planned", [("changed", b"1"), ("gone", b"22"), ("same", b"333")])
    source.s3.put_bucket_policy(Bucket="planned", Policy=policy("planned/secret", "Deny", Principal="*"))
    set_rules(source.s3, "planned", EXPIRY)
    first = plan(source, server, "planned")
    assert (tallies(first), first["by_bucket"][0]["settings"]) == ({"added": (3, 6)}, ["lifecycle", "policy"])
    assert first["by_bucket"][0]["is_new"] and migrate(source, server, "planned")["by_bucket"] == first["by_bucket"]

    delete(source, "planned", "gone")
    write(source, "planned", [("changed", b"4444"), ("new", b"55555")])
    assert set(failures(plan(source, server, "planned", code=1))) == {"planned/changed", "planned/gone"}
    final = plan(source, server, "planned", "--overwrite")
    assert tallies(final) == {"added": (1, 5), "replaced": (1, 4), "removed": (1, 2), "present": (1, 3)}
    assert {each["what"]: each["why"] for each in final["changes"]} == {"planned/changed": "replace", "planned/gone": "remove"}
    table = rustfs_admin(*arguments(source, server, "planned")[:-2], "--dry-run", "--overwrite", environment=VARIABLES).out
    assert re.search(r"planned +1 \(5 B\) +1 \(4 B\) +1 \(2 B\) +1 \(3 B\)\n.*nothing was written", table), table
    assert migrate(source, server, "planned", "--overwrite")["by_bucket"] == final["by_bucket"]


@pytest.mark.long
def test_a_dry_run_foresees_versions_and_locks(source, server, s3):
    fill(source, "plan-locks", [("held", b"1"), ("k", b"1"), ("k", b"22"), ("lifted", b"1")], locked=True)
    for key in ("held", "lifted"):
        hold(source.s3, "plan-locks", key)
    assert tallies(plan(source, server, "plan-locks")) == {"added": (4, 5)}
    migrate(source, server, "plan-locks")
    for key in ("held", "lifted"):
        hold(source.s3, "plan-locks", key, "OFF")
    for each in source.s3.list_object_versions(Bucket="plan-locks")["Versions"]:
        if each["Key"] == "held" or not each["IsLatest"]:
            source.s3.delete_object(Bucket="plan-locks", Key=each["Key"], VersionId=each["VersionId"])
    planned = plan(source, server, "plan-locks", "--overwrite", code=1)
    assert (tallies(planned), list(failures(planned))) == ({"removed": (1, 1), "present": (2, 3)}, ["plan-locks/held"])
    assert {"what": "plan-locks/lifted", "why": "lift a legal hold"} in planned["changes"]
    assert migrate(source, server, "plan-locks", "--overwrite", code=1)["by_bucket"] == planned["by_bucket"]


def test_a_dry_run_creates_no_user(source, server):
    fill(source, "plan-users", [])
    iam = make_client(server, "root", "iam")
    report = migrate(source, server, "plan-users", "--dry-run", "--minio-iam", EXPORT, code=1)
    assert (list(failures(report)), report["users"] > 0) == (["key rootservice"], True)
    assert (iam.list_users()["Users"], iam.list_groups()["Groups"], iam.list_policies(Scope="Local")["Policies"]) == ([], [], [])


def test_nothing_outside_the_prefix_is_copied_removed_or_reported(source, server, s3):
    fill(source, "parted", [(key, b"1") for key in ("a", "b/gone", "b/kept", "b0", "c/changed", "c/gone")])
    migrate(source, server, "parted")
    delete(source, "parted", "a", "b/gone", "c/gone")
    write(source, "parted", [("b/new", b"1"), ("c/changed", b"22"), ("c/new", b"1")])
    set_rules(source.s3, "parted", EXPIRY)
    source.s3.put_bucket_policy(Bucket="parted", Policy=policy("parted/*", Principal="*"))
    source.requests.clear()
    report = migrate(source, server, "parted", "--prefix", "b/", "--overwrite")
    assert tallies(report) == {"added": (1, 1), "removed": (1, 1), "present": (1, 1)}
    assert keys(s3, "parted") == ["a", "b/kept", "b/new", "b0", "c/changed", "c/gone"]
    assert all("prefix=b%2F" in target for _, target in source.requests if "list-type" in target)
    assert [raw(server, "GET", f"/parted?{name}").status for name in ("lifecycle", "policy")] == [404, 404]
    # The journal still knows the copies outside the prefix.
    assert migrate(source, server, "parted", "--overwrite")["removed"] == 2


@pytest.mark.parametrize("other", ["a", "c"])
def test_settings_come_with_a_prefix_only_if_no_other_key_is_there(source, server, s3, other):
    bucket = f"shared-{other}"
    fill(source, bucket, [("b/k", b"1"), ("b/k", b"2"), ("d", b"1")], versioned=True)
    set_rules(source.s3, bucket, EXPIRY)
    s3.create_bucket(Bucket=bucket)
    for key in (other, "b/own"):
        s3.put_object(Bucket=bucket, Key=key)
    assert "outside the prefix" in failures(migrate(source, server, bucket, "--prefix", "b/", code=1))[bucket]
    assert "Status" not in s3.get_bucket_versioning(Bucket=bucket)
    s3.delete_object(Bucket=bucket, Key=other)
    assert migrate(source, server, bucket, "--prefix", "b/")["by_bucket"][0]["settings"] == ["versioning", "lifecycle"]
    assert (keys(s3, bucket), history(s3, bucket, "b/k")) == (["b/k", "b/own"], [b"1", b"2"])


@pytest.mark.long
def test_a_prefix_is_not_copied_into_a_shared_bucket_that_lacks_its_deny(source, server, s3):
    fill(source, "guarded", [("b/secret", b"1")])
    source.s3.put_bucket_policy(Bucket="guarded", Policy=policy("guarded/b/secret", "Deny", Principal={"AWS": "*"}))
    s3.create_bucket(Bucket="guarded")
    s3.put_object(Bucket="guarded", Key="a")
    report = migrate(source, server, "guarded", "--prefix", "b/", "--from-policies", "aws", code=1)
    assert "give it a policy" in failures(report)["guarded"] and keys(s3, "guarded") == ["a"]
    assert raw(server, "GET", "/guarded?policy").status == 404


def test_neither_a_prefix_nor_a_dry_run_ends_read_through(source, switch, own_server):
    switch("through", [("a/k", b"1"), ("b/k", b"2")])
    assert plan(source, own_server, "through")["settled"] == 2
    assert migrate(source, own_server, "through", "--prefix", "a/")["settled"] == 1
    without_source(own_server)
    assert raw(own_server, "GET", "/through/a/k").status == 503


@pytest.mark.parametrize("options", [
    ["--prefix", ""], ["--prefix", "k" * 1025], ["--prefix", "b/", "--prefix", "a/"], ["--without", "all"], ["--without", "tags"],
    ["--overwrite", "--if-newer"],
])
def test_options_that_make_no_sense_are_refused(source, server, options):
    run = rustfs_admin(*arguments(source, server, "absent"), *options, environment=VARIABLES)
    assert run.code == 64 and options[0] in run.out + run.err, run


def test_the_progress_has_the_bucket_the_total_and_the_remaining_time(source, server):
    fill(source, "first", [("k", b"1")])
    fill(source, "second", [("a", b"22"), ("b", b"slow bytes")])
    _, release = source.hold(b"slow bytes")
    main, side = pty.openpty()
    command = [ADMIN_BINARY, *arguments(source, server, "first"), "--bucket", "second"]
    with subprocess.Popen(command, env=VARIABLES, stdout=subprocess.DEVNULL, stderr=side) as process:
        os.close(side)
        shown = b""
        try:
            while not re.search(rb"second \(2/2\): 2 of 3 objects, 3 B of 13 B, \d+ B/s, [\d.]+ s left", shown):
                assert len(shown) < 4000 and select.select([main], [], [], 60)[0], shown
                shown += os.read(main, 1000)
        finally:
            release.set()
    os.close(main)
    assert process.returncode == 0
