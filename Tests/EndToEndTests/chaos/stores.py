"""Whether the records in each store are those that its digest stands for.

A node that finds its store damaged rebuilds it from a peer, which would hide the damage from every other check. No fault of chaos
touches the files of a store, so each rebuild is a finding.
"""

import json
import re
from typing import Any

from support.cluster import Node, wait_until

from chaos.checkpoints import post

VERIFY_SECONDS = 120
DAMAGED = re.compile(r"^.*The store is damaged.*$", re.MULTILINE)
REBUILDS = re.compile(r"^rustfs_metadata_store_rebuilds_total(?:\{.*\})? (\S+)$", re.MULTILINE)


def check(nodes: list[Node], members: list[Node]) -> list[str]:
    """Returns the problems. `members` are the nodes that must answer: all but one whose disk was wiped."""
    answers: list[tuple[int | None, str]] = []

    def verify() -> dict[str, Any] | None:
        answers.append(post(members[0], "/metadata/verify", {"deep": True}, VERIFY_SECONDS))
        status, text = answers[-1]
        if status != 200:
            return None
        found = json.loads(text)
        answered = {row["id"] for row in found["nodes"] if "digest" in row}
        return found if found["verdict"] != "incomplete" or answered >= {node.number for node in members} else None

    found = wait_until(verify, VERIFY_SECONDS, lambda: f"a deep verification of all members: {answers[-1]}")
    problems = [] if found["verdict"] in ("equal", "incomplete") else [f"the deep verification has failed: {found}"]
    for node in nodes:
        # The counter begins anew at each start; the log covers the whole run.
        if line := DAMAGED.search(node.log()):
            problems.append(f"node {node.number} found its store damaged: {line[0]}")
        elif any(float(count) for count in REBUILDS.findall(node.admin("/metrics")[1])):
            problems.append(f"node {node.number} has rebuilt its store")
    return problems
