"""Finds the functions that requests run, by callgrind, and writes their list for the linker. Started by script/bench.

They are a hundredth of the program. Side by side they take a fifth of the pages, and so of the processor's table of pages
(docs/decisions/0019-speed.md). A function that the list lacks, or that is gone, does no harm.
"""

import argparse
import collections
import pathlib
import sys

ROOT = pathlib.Path(__file__).resolve().parents[1]
sys.dont_write_bytecode = True
sys.path[:0] = [str(ROOT / "Tests" / "EndToEndTests" / "support")]

from figures import BINARIES, load  # noqa: E402
from instructions import HOT_FUNCTIONS, KEYS, CountedCluster  # noqa: E402

# Instructions that a function has in the mean request of a load, at least.
COUNT_MIN = 0.5


def loads(ports):
    """Each runs some requests, and returns how many."""
    until_done = {"seconds": 600, "warm_up": 0}
    yield lambda: load("put", *ports, keys=2000, prefix="many-", size=256, **until_done)
    yield lambda: load("put", *ports, keys=200, prefix="lone-", size=256, connections=1, **until_done)
    yield lambda: load("put", *ports, keys=KEYS, size=256, **until_done)
    for kind in ("get", "head"):
        yield lambda kind=kind: load(kind, *ports, keys=KEYS, passes=1, **until_done)


def main():
    parser = argparse.ArgumentParser(prog="script/bench hot-functions")
    parser.add_argument("--directory", default=str(ROOT / ".build" / "bench"))
    hot = set()
    with CountedCluster(parser.parse_args().directory, nodes=3) as cluster:
        for run in loads(cluster.ports):
            figures, functions, _ = cluster.count(run)
            counts = collections.Counter()
            for function, count in functions.items():
                # The depth of a recursion follows the name.
                counts[function.partition("'")[0]] += count
            hot |= {function for function, count in counts.items() if count >= COUNT_MIN * figures["all_requests"]}
        hot &= cluster.symbols()
    HOT_FUNCTIONS.write_text("# Made by script/bench hot-functions.\n" + "".join(f"{function}\n" for function in sorted(hot)))
    # SwiftPM does not know that the program depends on the list.
    (BINARIES / "rustfs-metadata").unlink()
    print(f"{len(hot)} functions in {HOT_FUNCTIONS.relative_to(ROOT)}; the next build links the server by them")


if __name__ == "__main__":
    main()
