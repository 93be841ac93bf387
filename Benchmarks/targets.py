"""Judges the rounds of a comparison by a floor and an aim."""

import statistics
from collections.abc import Collection, Sequence
from typing import Literal

# Our rate over the baseline's, its CPU time over ours, or our CPU time over its.
Comparison = Literal["rate", "saving", "cost"]


def ratio_of(compares: Comparison, ours: tuple[float, float], baseline: tuple[float, float]) -> float:
    """Each side is a rate and a CPU time."""
    if compares == "rate":
        return ours[0] / baseline[0]
    return baseline[1] / ours[1] if compares == "saving" else ours[1] / baseline[1]


def judge(values: Sequence[float], floor: float | None, aim: float | None = None, is_cost: bool = False) -> list[str]:
    """The cells of a table: the median, the range, the floor, the aim and the verdict. Of a cost, less is better."""
    value, verdict = statistics.median(values), ""

    def reaches(target: float) -> bool:
        return value <= target if is_cost else value >= target

    if floor:
        verdict = "AIM" if aim and reaches(aim) else "PASS" if reaches(floor) else "MISS"
    return [f"{value:.2f}", f"{min(values):.2f} to {max(values):.2f}", *(f"{each:g}" if each else "" for each in (floor, aim)), verdict]


def print_table(lines: Sequence[Sequence[str]], text_columns: Collection[int]) -> None:
    widths = [max(map(len, column)) for column in zip(*lines)]
    for line in lines:
        cells = (cell.ljust(width) if place in text_columns else cell.rjust(width) for place, (cell, width) in enumerate(zip(line, widths)))
        print("  ".join(cells).rstrip())
    print()
