"""Every call that a tenant can make, read from the server's own tables, for tests that must not leave one out."""

import dataclasses
import re

from support.rpc import METHODS
from support.server import ROOT


@dataclasses.dataclass(frozen=True)
class S3Route:
    level: str  # "service", "bucket" or "object"
    method: str
    parameters: tuple[str, ...]  # The query parameters that select the operation. Some need a header or a special path instead.


def _source(path: str) -> str:
    return (ROOT / "Sources" / path).read_text()


def _s3() -> dict[str, S3Route]:
    table = _source("Access/Authorization/Request/S3Operation.swift")
    rows = re.findall(r'\bRow\(\s*"(\w+)",\s*(?:nil|\.(\w+)\(\s*\.(\w+)([^)]*)\))', table)
    assert len(rows) == len(re.findall(r"\bRow\(", table)), "a row of S3Operation has an unknown form"
    return {name: S3Route(level, method.upper(), tuple(re.findall(r'"(.+?)"', rest))) for name, level, method, rest in rows if level}


def _iam() -> dict[str, str]:
    tables = re.findall(r"let (\w+): \[String: Row\] = \[(.*?)\n    \]", _source("Access/IAM/Route+All.swift"), re.DOTALL)
    assert len(tables) >= 4, "the tables of IAM have an unknown form"
    return {name: "sts" if table == "sessions" else "iam" for table, rows in tables for name in re.findall(r'"(\w+)":', rows)}


def _console() -> list[str]:
    table = _source("Interfaces/WebConsole/ConsoleCall.swift")
    rows = re.findall(r'\bRow\(\s*(?:\.([A-Z]+)|nil), "(.+?)"', table)
    assert len(rows) == len(re.findall(r"\bRow\(", table)) > 0, "a route of the console has an unknown form"
    return [f"{method or 'ANY'} {path}" for method, path in rows]


S3 = _s3()
# Each action with its service, "iam" or "sts".
IAM = _iam()
# Each method with its protobuf descriptor.
GRPC = dict(METHODS)
# Such as "GET api/buckets" and "ANY api/s3". The paths are below /console/.
CONSOLE = _console()
ALL = {f"{kind}:{name}" for kind, names in (("s3", S3), ("grpc", GRPC), ("iam", IAM), ("console", CONSOLE)) for name in names}
