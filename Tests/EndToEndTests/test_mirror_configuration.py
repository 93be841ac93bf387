"""What `--check-config` says about mirrors."""

import subprocess

import pytest
from support.outside import mirrors_section
from support.server import write_configuration


@pytest.mark.parametrize(("prefix", "warning"), [("/tour/", "begin with a slash"), ("tour/*", "no wildcards"), ("tour/", None)])
def test_a_prefix_that_hardly_matches_a_key_gets_a_warning(own_server, prefix, warning):
    mirror = {"name": "far", "bucket": "photos", "prefix": prefix, "to_bucket": "copy", "url": "https://127.0.0.1:26501",
              "access_key": "abc", "secret_key": "12345678"}
    write_configuration(own_server.configuration, mirrors_section(mirror))
    run = subprocess.run([*own_server.command(), "--check-config"], capture_output=True, text=True, timeout=60, check=False)
    said = [line for line in run.stdout.splitlines() if "mirrors[0].prefix" in line]
    assert run.returncode == 0 and [warning in line for line in said] == ([True] if warning else []), run
