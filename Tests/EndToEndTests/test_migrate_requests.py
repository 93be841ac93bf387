"""A small object is migrated with few requests, and still needs two answers that agree."""

# ruff: noqa: F811
import itertools

import pytest
from support.migration import fill, migrate, read, running_source, source, write  # noqa: F401


def requests_for(source, path):
    return sorted((method, "tagging" in target) for method, target in source.requests if target.partition("?")[0] == path)


def test_a_small_object_takes_one_head_one_get_and_its_tags_twice(source, server, s3):
    fill(source, "few", [])
    write(source, "few", [("k", b"bytes")], Tagging="a=b", Metadata={"color": "red"})
    migrate(source, server, "few")
    assert requests_for(source, "/few/k") == [("GET", False), ("GET", True), ("GET", True), ("HEAD", False)]
    copy = s3.get_object(Bucket="few", Key="k")
    assert (copy["Body"].read(), copy["Metadata"], copy["TagCount"]) == (b"bytes", {"color": "red"}, 1)


@pytest.mark.parametrize(("name", "method", "count"), [("one-head", "HEAD", 1), ("one-get", "GET", 1), ("all-gets", "GET", 100)])
def test_headers_that_no_second_answer_has_are_not_copied(source, server, s3, name, method, count):
    fill(source, name, [])
    write(source, name, [("k", b"bytes")], Metadata={"color": "red"})
    seen = itertools.count()
    source.fault = lambda asked, target, *answer: (
        (asked, target) == (method, f"/{name}/k") and next(seen) < count and (*answer, {"x-amz-meta-color": "blue"}))
    migrate(source, server, name)
    assert next(seen) > 0 and s3.head_object(Bucket=name, Key="k")["Metadata"] == {"color": "red"}


@pytest.mark.parametrize("theirs", [b"bytes", b"other bytes"])
def test_a_key_that_appears_here_after_the_listing_is_compared(source, server, s3, theirs):
    bucket = f"appears-{len(theirs)}"
    fill(source, bucket, [("k", b"bytes")])

    def fault(method, target, *_):
        if (method, target) == ("HEAD", f"/{bucket}/k"):
            source.fault = None
            s3.put_object(Bucket=bucket, Key="k", Body=theirs)

    source.fault = fault
    report = migrate(source, server, bucket, code=int(theirs != b"bytes"))
    assert report["copied"] == 0 and read(s3, bucket, "k") == theirs
    assert all("differs from the existing object" in failure["why"] for failure in report["failures"])
