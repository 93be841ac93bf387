"""Less common things that S3 clients send, and what they expect back."""

import pytest
from support.clients import error_of, raw


def test_an_empty_expect_header_expects_nothing(server, bucket):
    assert raw(server, "PUT", f"/{bucket}/k", {"Expect": ""}, b"text").status == 200
