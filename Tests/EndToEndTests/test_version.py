"""Every file that names this release agrees with the programs' source."""

import re

import pytest
from support.server import ROOT


def first_match(path, pattern):
    return re.search(pattern, (ROOT / path).read_text(), re.MULTILINE)[1]


@pytest.mark.parametrize(("path", "pattern"), [
    ("CHANGELOG.md", r"^\| (\d\S+)"),
    ("CHANGELOG.md", r"^## (\S+)"),
    ("clients/python/pyproject.toml", r'^version = "(.+)"'),
    ("clients/rust/Cargo.toml", r'^version = "(.+)"'),
    ("docs/admin-api.yaml", r"^  version: (.+)"),
    ("ops/helm/Chart.yaml", r"^version: (.+)"),
    ("ops/helm/Chart.yaml", r"^appVersion: (.+)"),
])
def test_a_file_has_the_version_of_the_programs(path, pattern):
    assert first_match(path, pattern) == first_match("Sources/Interfaces/AdminDocuments/Version.swift", r'current = "(.+)"')
