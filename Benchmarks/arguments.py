"""Types of command-line options."""

import argparse
import re
import tempfile
from collections.abc import Callable, Collection
from pathlib import Path

UNITS = {"": 1, "k": 1000, "kB": 1000, "M": 1_000_000, "KiB": 1 << 10, "MiB": 1 << 20, "GiB": 1 << 30}


def amount(text: str) -> int:
    match = re.fullmatch(r"([1-9][0-9]*)(\D*)", text)
    if not match or match[2] not in UNITS:
        raise argparse.ArgumentTypeError(f"'{text}' is not a positive whole number such as 3, 500k, 10M or 256KiB")
    return int(match[1]) * UNITS[match[2]]


def positive(text: str) -> float:
    if not 0 < float(text) < float("inf"):
        raise argparse.ArgumentTypeError(f"'{text}' is not a positive number")
    return float(text)


def scratch_directory(parser: argparse.ArgumentParser, parent: Path) -> tempfile.TemporaryDirectory[str]:
    """A cluster empties its directory, so each run gets a new one."""
    try:
        parent.mkdir(parents=True, exist_ok=True)
        return tempfile.TemporaryDirectory(prefix="bench-", dir=parent.resolve())
    except OSError as error:
        parser.error(f"--directory: cannot create a folder in {parent}: {error.strerror}")


def some_of(choices: Collection[str]) -> Callable[[str], list[str]]:
    def parse(text: str) -> list[str]:
        for name in text.split(","):
            if name not in choices:
                raise argparse.ArgumentTypeError(f"'{name}' is not one of {', '.join(choices)}")
        return list(dict.fromkeys(text.split(",")))

    return parse
