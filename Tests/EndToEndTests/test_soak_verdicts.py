"""The soak's verdicts, with made-up samples and clocks."""

import types

import pytest
from chaos.soak import clock
from chaos.soak.resources import SLACK, judge

USUAL = {"memory MiB": 80, "descriptors": 70, "threads": 40, "disk MiB": 300, "stored MiB": 50}
SHAPES = {
    "fills in the first third": (lambda minute: min(minute / 40, 1), True),
    "has short peaks": (lambda minute: 3 if minute > 110 else 1, True),
    "leaks": (lambda minute: minute / 60, False),
    "starts to leak late": (lambda minute: max(1, (minute - 50) / 30), False),
}


@pytest.mark.parametrize("kind", SLACK)
@pytest.mark.parametrize("shape", SHAPES)
def test_only_lasting_growth_fails(kind, shape):
    share, is_level = SHAPES[shape]
    assert judge([(minute, USUAL[kind] * share(minute)) for minute in range(120)], 0, 120, SLACK[kind])[0] == is_level


def test_samples_that_stop_do_not_count_as_level():
    assert judge([(minute, 80) for minute in range(90)], 0, 120, 8) == (False, "too few samples")


def test_the_model_follows_the_wall_clock_only_forwards(monkeypatch):
    times = types.SimpleNamespace(time=iter([1000, 1036, 900]).__next__, monotonic=iter([5, 6, 7]).__next__)
    monkeypatch.setattr(clock, "time", times)
    now = clock.Clock()
    assert [now(), now(), now()] == [1000, 1036, 1037]
