"""`script/chaos neighbours` takes too long for CI, so these tests check that it keeps up with the product."""

from chaos.neighbours.nodes import recommended
from chaos.neighbours.rows import ROWS
from support import calls


def test_every_call_has_a_row_with_its_most_expensive_form():
    assert {row.call for row in ROWS} == calls.ALL, "add or remove a row in chaos/neighbours/*_rows.py"


def test_no_two_rows_have_the_same_name():
    assert len({row.name for row in ROWS}) == len(ROWS)


def test_the_settings_for_two_gigabytes_are_found_in_the_manual():
    assert recommended().keys() >= {"storage.block_cache_bytes", "s3.limits.max_buffer_bytes", "s3.limits.max_connections"}
