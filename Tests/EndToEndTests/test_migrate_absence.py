"""A source that wrongly says that something is absent does not make a migration leave it behind."""

# ruff: noqa: F811
import json
import re
import time
from email.utils import formatdate

import pytest
from support.clients import make_client, raw
from support.migration import fill, history, migrate, read, running_source, source, write  # noqa: F401
from test_read_through import switch, without_source  # noqa: F401

NO_KEY = (404, b"<Error><Code>NoSuchKey</Code></Error>")
# By this clock, every object is older than the run.
LATER = {"date": "Fri, 01 Jan 2500 00:00:00 GMT"}


def empty(body):
    return 200, re.sub(rb"(?s)<(Contents|Version|DeleteMarker|KeyCount)>.*?</\1>", b"", body)


def short(body):
    return 200, re.sub(rb"(?s)(.*)<(Contents|Version)>.*?</\2>", rb"\1", body, count=1)


def policy_for_all(bucket, effect):
    statement = {"Effect": effect, "Principal": "*", "Action": "s3:GetObject", "Resource": f"arn:aws:s3:::{bucket}/*"}
    return json.dumps({"Version": "2012-10-17", "Statement": [statement]})


def misanswer(source, pattern, change, count=1):
    """Changes the next `count` answers to the requests that match."""
    left = iter(range(count, 0, -1))

    def fault(method, target, status, body):
        return (*(change(body) if re.search(pattern, target) and next(left, 0) else (status, body)), LATER)

    source.fault = fault


def test_a_false_404_does_not_let_a_write_hide_the_object(source, switch, own_server):
    s3 = switch("denied", [("k", b"old")])
    source.fault = lambda method, target, *_: target == "/denied/k" and NO_KEY
    assert raw(own_server, "PUT", "/denied/k", {"If-None-Match": "*"}).status == 503
    # This listing counts the key that it lacks.
    source.fault = lambda method, target, status, body: NO_KEY if target == "/denied/k" else short(body)
    assert raw(own_server, "PUT", "/denied/k", {"If-None-Match": "*"}).status == 503
    # Even if the listing agrees, a write that fails gives up nothing.
    source.fault = lambda method, target, status, body: NO_KEY if target == "/denied/k" else empty(body)
    assert raw(own_server, "DELETE", "/denied/k?tagging").status == 404
    source.fault = None
    assert read(s3, "denied", "k") == b"old"


def test_a_wrong_listing_does_not_cut_the_history_of_a_key(source, switch, own_server):
    keys = ["empty", "short", "always/empty"]
    switch("cut", [(key, body) for key in keys for body in (b"1", b"2")], versioned=True)
    # A node asks again only within half a second. After that, it leaves the retry to its client.
    s3 = make_client(own_server, retries={"max_attempts": 1})
    for change in (empty, short):
        misanswer(source, "versions=", change)
        s3.put_object(Bucket="cut", Key=change.__name__, Body=b"3")
    misanswer(source, "versions=", empty, 100)
    assert raw(own_server, "PUT", "/cut/always/empty").status == 503
    source.fault = None
    s3.put_object(Bucket="cut", Key="always/empty", Body=b"3")
    misanswer(source, "versions=", empty)
    assert "first listing lacked" in migrate(source, own_server, "cut", code=1)["failures"][0]["why"]
    s3 = without_source(own_server, giving_up="cut")
    assert [history(s3, "cut", key) for key in keys] == [[b"1", b"2", b"3"]] * 3


@pytest.mark.long_but_first
@pytest.mark.parametrize(("change", "versioned"), [(empty, False), (short, True)])
def test_a_run_with_a_wrong_listing_fails(source, server, change, versioned):
    bucket = f"listed-{change.__name__}"
    fill(source, bucket, [("a", b"1"), ("b", b"2")], versioned=versioned)
    misanswer(source, "versions=|list-type=", change)
    assert "first listing lacked" in migrate(source, server, bucket, code=1)["failures"][0]["why"]
    migrate(source, server, bucket)
    assert read(make_client(server), bucket, "b") == b"2"
    misanswer(source, "versions=|list-type=", change, 100)
    assert "does not list it" in migrate(source, server, bucket, "--overwrite", code=1)["failures"][0]["why"]


def test_a_minio_that_counts_keys_and_never_lists_one_fails_the_run(source, server):
    fill(source, "starved", [("a", b"1")])
    counted = (200, b'{"Buckets": [{"name": "starved", "objects": 1}]}')
    source.fault = lambda method, target, status, body: (
        counted if "accountinfo" in target else (status, empty(body)[1], {"server": "MinIO"}))
    assert "statistics" in migrate(source, server, "starved", code=1)["failures"][0]["why"]


def test_a_write_to_the_source_during_a_run_is_no_failure(source, server):
    fill(source, "growing", [("a", b"the first")])
    source.fault = lambda method, target, status, body: body == b"the first" and write(source, "growing", [("b", b"2")])
    assert migrate(source, server, "growing")["copied"] == 1


@pytest.mark.parametrize("setting", ["versioning", "object-lock"])
def test_a_setting_that_is_denied_once_is_still_copied(source, server, s3, setting):
    bucket = f"denied-{setting}"
    fill(source, bucket, [("k", b"1"), ("k", b"2")], versioned=True, locked=setting == "object-lock")
    misanswer(source, rf"\?{setting}", lambda _: (200, b""))
    migrate(source, server, bucket)
    assert history(s3, bucket, "k") == [b"1", b"2"] and b"Enabled" in raw(server, "GET", f"/{bucket}?{setting}").body


def test_headers_without_the_legal_hold_do_not_lift_it(source, server, s3):
    fill(source, "still-held", [], locked=True)
    write(source, "still-held", [("k", b"1")], ObjectLockLegalHoldStatus="ON", ChecksumAlgorithm="CRC32")
    migrate(source, server, "still-held")
    wrong = [{"x-amz-object-lock-legal-hold": ""}]
    source.fault = lambda method, target, *answer: target.startswith("/still-held/k") and wrong and (*answer, wrong.pop())
    migrate(source, server, "still-held", "--overwrite")
    assert not wrong and s3.head_object(Bucket="still-held", Key="k")["ObjectLockLegalHoldStatus"] == "ON"


@pytest.mark.long
@pytest.mark.parametrize("days", [0, 3650])
def test_the_advice_after_a_short_history_leads_to_all_versions(source, server, s3, days):
    bucket = f"advised-{days}"
    fill(source, bucket, [("k", b"1"), ("k", b"2"), ("k", b"3")], versioned=True)
    if days:
        rule = {"Status": "Enabled", "Filter": {"Prefix": ""}, "NoncurrentVersionExpiration": {"NoncurrentDays": days}}
        source.s3.put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration={"Rules": [rule]})
    misanswer(source, "versions=", lambda body: short(short(body)[1]))
    reports = [migrate(source, server, bucket, code=1) for _ in range(2)]
    assert [migrate(source, server, bucket, "--overwrite")["copied"] for _ in range(2)] == [3, 0]
    assert history(s3, bucket, "k") == [b"3", b"1", b"2", b"3"]
    assert all("--overwrite" in report["failures"][0]["why"] for report in reports)


def test_a_stale_listing_fails_the_final_run(source, server, s3):
    fill(source, "stale", [("k", b"old")])
    seen = []
    misanswer(source, "list-type=", lambda body: seen.append(body) or (200, body))
    migrate(source, server, "stale")
    write(source, "stale", [("k", b"new")])
    misanswer(source, "list-type=", lambda _: (200, seen[0]))
    for code in (1, 0):
        migrate(source, server, "stale", "--overwrite", code=code)
    assert read(s3, "stale", "k") == b"new"


@pytest.mark.long
@pytest.mark.parametrize("answer", [(200, b"<Tagging/>"), (501, b"<Error><Code>NotImplemented</Code></Error>")])
def test_tags_that_are_withheld_once_are_still_copied(source, server, switch, own_server, answer):
    bucket = f"withheld-{answer[0]}"
    switch(bucket, [])
    write(source, bucket, [("k", b"1")], Tagging="c=secret")
    for target in (server, own_server):
        misanswer(source, r"/k\?tagging", lambda _: answer)
        migrate(source, target, bucket)
        assert b"secret" in raw(target, "GET", f"/{bucket}/k?tagging").body


@pytest.mark.long_but_first
@pytest.mark.parametrize("wrong", [0, 1])
def test_an_early_date_does_not_excuse_a_short_listing(source, server, wrong):
    bucket, listings = f"early-{wrong}", []
    fill(source, bucket, [("a", b"1"), ("b", b"2")])

    def fault(method, target, status, body):
        if "list-type=" in target:
            body = re.sub(rb"(?<=<LastModified>)[^<]+", b"2020-01-01T00:05:00.000Z", body)
            body = empty(body)[1] if len(listings) == wrong else body
            listings.append(target)
        return status, body, {"date": "Wed, 01 Jan 2020 00:00:00 GMT"}

    source.fault = fault
    assert migrate(source, server, bucket, code=wrong)["copied"] == (0 if wrong else 2)


def test_one_blank_lock_setting_does_not_unlock_the_bucket(source, server):
    fill(source, "blank", [], locked=True)
    misanswer(source, "object-lock", lambda _: (200, b"<ObjectLockConfiguration/>"))
    migrate(source, server, "blank")
    assert b"Enabled" in raw(server, "GET", "/blank?object-lock").body


def test_one_stale_answer_does_not_bring_back_a_public_policy(source, server):
    fill(source, "once-public", [])
    misanswer(source, r"\?policy", lambda _: (200, policy_for_all("once-public", "Allow").encode()))
    migrate(source, server, "once-public")
    assert raw(server, "GET", "/once-public?policy").status == 404


def test_one_answer_like_minios_does_not_weaken_a_denial(source, server):
    fill(source, "dialect", [])
    document, names = policy_for_all("dialect", "Deny"), []

    def fault(method, target, status, body):
        if "?policy" in target:
            names[:] = ["MinIO"]
            return 200, document.encode()
        return target == "/" and (200, b"<ListAllMyBucketsResult/>", {"server": names.pop() if names else "other"})

    source.fault = fault
    migrate(source, server, "dialect")
    assert json.loads(raw(server, "GET", "/dialect?policy").body) == json.loads(document)


@pytest.mark.long
def test_an_unreadable_old_version_does_not_leave_an_older_one_current(source, server, s3):
    fill(source, "archived", [("k", b"first"), ("k", b"second"), ("k", b"third")], versioned=True)
    misanswer(source, "versions=", lambda body: short(short(body)[1]))
    migrate(source, server, "archived", code=1)
    source.fault = lambda method, target, status, body: body == b"second" and (403, b"<Error><Code>InvalidObjectState</Code></Error>")
    for _ in range(2):
        migrate(source, server, "archived", "--overwrite", code=1)
        assert history(s3, "archived", "k") == [b"third", b"first", b"third"]


def versions(s3, bucket):
    listed = s3.list_object_versions(Bucket=bucket)["Versions"]
    return [{"Bucket": bucket, "Key": each["Key"], "VersionId": each["VersionId"]} for each in reversed(listed)]


def holds(s3, bucket):
    return [s3.head_object(**version).get("ObjectLockLegalHoldStatus") == "ON" for version in versions(s3, bucket)]


def fill_with_hold(source, bucket, bodies, held, pause):
    """The source's times are whole seconds, so only a pause tells versions apart."""
    fill(source, bucket, [], locked=True)
    for place, body in enumerate(bodies):
        time.sleep(pause if place else 0)
        write(source, bucket, [("k", body)], ObjectLockLegalHoldStatus="ON" if place == held else "OFF", ChecksumAlgorithm="CRC32")


@pytest.mark.long
@pytest.mark.parametrize("pause", [0, 1])
def test_a_hold_does_not_move_to_a_version_with_the_same_content(source, server, s3, pause):
    bucket = f"twins-{pause}"
    fill_with_hold(source, bucket, [b"same"] * 3, held=1, pause=pause)
    migrate(source, server, bucket)
    source.s3.delete_object(**versions(source.s3, bucket)[0])
    migrate(source, server, bucket, "--overwrite", "--keep-extra")
    found = holds(s3, bucket)
    assert found[1:] == [True, False]
    assert not (pause and found[0])


@pytest.mark.long
def test_new_tags_do_not_cost_a_version_its_hold(source, server, s3):
    fill_with_hold(source, "retagged", [b"same"] * 2, held=1, pause=0)
    migrate(source, server, "retagged")
    source.s3.put_object_tagging(**versions(source.s3, "retagged")[1], Tagging={"TagSet": [{"Key": "a", "Value": "b"}]})
    migrate(source, server, "retagged", "--overwrite", "--verify")
    assert holds(s3, "retagged")[:2] == [False, True]


@pytest.mark.long
def test_a_history_that_is_copied_again_survives_a_false_404_and_lifts_the_first_hold(source, server, s3):
    fill_with_hold(source, "again", [b"first", b"second"], held=1, pause=1)
    migrate(source, server, "again")
    s3.delete_object(**versions(s3, "again")[0])
    source.s3.put_object_legal_hold(**versions(source.s3, "again")[1], LegalHold={"Status": "OFF"})
    wrong = [NO_KEY, None]
    source.fault = lambda method, target, status, body: "retention" not in target and body == b"second" and wrong and wrong.pop()
    migrate(source, server, "again", "--overwrite")
    assert not wrong and history(s3, "again", "k") == [b"second", b"first", b"second"]
    assert not any(holds(s3, "again"))


@pytest.mark.long_but_first
@pytest.mark.parametrize("unreadable", [b"first", b"second"])
def test_an_unreadable_version_leaves_the_current_copy_in_place_and_lets_it_be_held(source, server, s3, unreadable):
    bucket = f"unreadable-{unreadable.decode()}"
    fill_with_hold(source, bucket, [b"first", b"second"], held=None, pause=0)
    migrate(source, server, bucket)
    s3.delete_object(**versions(s3, bucket)[0])
    source.s3.put_object_legal_hold(**versions(source.s3, bucket)[1], LegalHold={"Status": "ON"})
    source.fault = lambda method, target, status, body: "retention" not in target and body == unreadable and NO_KEY
    migrate(source, server, bucket, "--overwrite", code=1)
    assert (history(s3, bucket, "k"), holds(s3, bucket)) == ([b"second"], [True])


def test_a_listing_without_the_held_version_does_not_lift_its_hold(source, server, s3):
    fill_with_hold(source, "unlisted-hold", [b"same"] * 2, held=1, pause=0)
    migrate(source, server, "unlisted-hold")

    def stale(body):
        return 200, re.sub(rb"(?s)<Version>.*?</Version>", b"", body, count=1).replace(b"<IsLatest>false", b"<IsLatest>true")

    misanswer(source, "versions=", stale)
    migrate(source, server, "unlisted-hold", "--overwrite", code=1)
    assert holds(s3, "unlisted-hold") == [False, True]


@pytest.mark.long_but_first
@pytest.mark.parametrize(("pause", "days"), [(0, 0), (1, 0), (0, 3650)])
def test_the_copy_of_a_later_version_does_not_stand_for_an_earlier_one(source, server, s3, pause, days):
    bucket = f"stand-in-{pause}-{days}"
    fill(source, bucket, [], versioned=True)
    if days:
        rule = {"Status": "Enabled", "Filter": {"Prefix": ""}, "NoncurrentVersionExpiration": {"NoncurrentDays": days}}
        source.s3.put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration={"Rules": [rule]})
    for name in "ab":
        write(source, bucket, [("k", b"same")], Metadata={"name": name})
        time.sleep(pause)
    misanswer(source, "versions=", short)
    migrate(source, server, bucket, code=1)
    for _ in range(2):
        migrate(source, server, bucket, "--overwrite")
        assert [s3.head_object(**version)["Metadata"]["name"] for version in versions(s3, bucket)] == ["b", "a", "b"]


@pytest.mark.long
def test_a_version_that_the_source_has_rolled_back_does_not_stay_current(source, server, s3):
    fill(source, "rolled-back", [], versioned=True)
    for name in "ab":
        write(source, "rolled-back", [("k", b"same")], Metadata={"name": name})
    migrate(source, server, "rolled-back")
    source.s3.delete_object(**versions(source.s3, "rolled-back")[1])
    assert [migrate(source, server, "rolled-back", "--overwrite", "--keep-extra")["copied"] for _ in range(2)] == [1, 0]
    assert s3.head_object(Bucket="rolled-back", Key="k")["Metadata"] == {"name": "a"}


@pytest.mark.long
@pytest.mark.parametrize("versioned", [False, True])
def test_an_object_that_was_written_again_does_not_keep_its_old_date(source, server, s3, versioned):
    bucket = f"renewed-{int(versioned)}"
    fill(source, bucket, [("k", b"same")], versioned=versioned)
    migrate(source, server, bucket)
    source.s3.delete_object(**versions(source.s3, bucket)[0])
    time.sleep(1)
    write(source, bucket, [("k", b"same")])
    assert [migrate(source, server, bucket, "--overwrite", "--keep-extra")["copied"] for _ in range(2)] == [1, 0]
    ours, theirs = (client.head_object(Bucket=bucket, Key="k")["LastModified"] for client in (s3, source.s3))
    assert ours >= theirs


def make_old_copy(source, server, s3, bucket, date="2020-01-01T00:00:00.000Z", bodies=(b"same",)):
    fill(source, bucket, [], versioned=True)
    migrate(source, server, bucket)

    def backdate(request, **_):
        request.headers["x-amz-rustfs-last-modified"] = date

    s3.meta.events.register("before-sign.s3.PutObject", backdate)
    for body in bodies:
        s3.put_object(Bucket=bucket, Key="k", Body=body)
    s3.meta.events.unregister("before-sign.s3.PutObject", backdate)


@pytest.mark.long_but_first
@pytest.mark.parametrize("later", [[], [("k", b"newer")]])
def test_a_much_older_copy_does_not_count_as_present(source, server, s3, later):
    bucket = f"outdated-{len(later)}"
    make_old_copy(source, server, s3, bucket)
    write(source, bucket, [("k", b"same"), *later])
    assert "see --overwrite" in str(migrate(source, server, bucket, code=1))
    assert [migrate(source, server, bucket, "--overwrite")["copied"] for _ in range(2)] == [1 + len(later), 0]


@pytest.mark.long
@pytest.mark.parametrize(("refused", "newest"), [("headers", b"newer"), ("body", b"same")])
def test_an_unreadable_version_does_not_leave_a_much_older_copy_current(source, server, s3, refused, newest):
    bucket = f"outdated-{refused}"
    make_old_copy(source, server, s3, bucket)
    write(source, bucket, [("k", b"lost"), ("k", newest)])
    lost = versions(source.s3, bucket)[0]["VersionId"]
    denied = (403, b"<Error><Code>AccessDenied</Code></Error>")
    source.fault = lambda method, target, status, body: (lost in target if refused == "headers" else body == b"lost") and denied
    for _ in range(2):
        migrate(source, server, bucket, "--overwrite", code=1)
        assert history(s3, bucket, "k") == [b"same", newest]


def test_the_hold_of_an_object_that_was_written_again_spares_its_earlier_copy(source, server, s3):
    fill_with_hold(source, "renewed-hold", [b"same"], held=None, pause=0)
    migrate(source, server, "renewed-hold")
    source.s3.delete_object(**versions(source.s3, "renewed-hold")[0])
    time.sleep(1)
    write(source, "renewed-hold", [("k", b"same")])
    source.s3.put_object_legal_hold(**versions(source.s3, "renewed-hold")[0], LegalHold={"Status": "ON"})
    migrate(source, server, "renewed-hold", "--overwrite", "--keep-extra")
    assert holds(s3, "renewed-hold") == [False, True]


def iso(seconds):
    return time.strftime("%Y-%m-%dT%H:%M:%S.000Z", time.gmtime(seconds))


def set_clock(source, modified, lead):
    """Gives all versions this time, and puts the Date header `lead` seconds ahead."""
    source.fault = lambda method, target, status, body: (
        status, re.sub(rb"(?<=<LastModified>)[^<]+", iso(modified).encode(), body),
        {"last-modified": formatdate(modified, usegmt=True), "date": formatdate(time.time() + lead, usegmt=True)})


@pytest.mark.long_but_first
@pytest.mark.parametrize("lead", [0, 300])
def test_a_date_in_the_future_adds_no_version(source, server, s3, lead):
    bucket = f"ahead-{lead}"
    fill(source, bucket, [("k", b"new")], versioned=True)
    set_clock(source, time.time() + 300, lead)
    for _ in range(3):
        migrate(source, server, bucket, "--overwrite")
    assert history(s3, bucket, "k") == [b"new"]


def test_a_clock_that_is_ahead_neither_feigns_nor_hides_a_renewal(source, server, s3):
    copied = time.time() - 400
    make_old_copy(source, server, s3, "passed", iso(copied))
    write(source, "passed", [("k", b"same")])
    for written, counts in [(copied, [0]), (copied + 390, [1, 0])]:
        set_clock(source, written + 300, lead=300)
        assert [migrate(source, server, "passed", "--overwrite")["copied"] for _ in counts] == counts


def test_a_clock_that_was_corrected_does_not_push_out_an_older_version(source, server, s3):
    copied, bodies = time.time() - 400, [b"older", b"same"]
    make_old_copy(source, server, s3, "corrected", iso(copied), bodies)
    write(source, "corrected", [("k", body) for body in bodies])
    expiry = {"NoncurrentDays": 1, "NewerNoncurrentVersions": 1}
    rule = {"Status": "Enabled", "Filter": {"Prefix": ""}, "NoncurrentVersionExpiration": expiry}
    s3.put_bucket_lifecycle_configuration(Bucket="corrected", LifecycleConfiguration={"Rules": [rule]})
    set_clock(source, copied + 300, lead=0)
    migrate(source, server, "corrected", "--overwrite")
    assert history(s3, "corrected", "k") == bodies
