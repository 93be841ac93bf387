"""Writes the profile by which script/bolt lays the server out (docs/decisions/0022-code-layout.md). Started by script/bench.

The same loads run twice: under callgrind, which finds the functions that requests run, and on a server in which BOLT counts the
jumps of these functions.
"""

import argparse
import collections
import gzip
import itertools
import pathlib
import re
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[1]
sys.dont_write_bytecode = True
sys.path[:0] = [str(ROOT / "Tests" / "EndToEndTests" / "support")]

from arguments import scratch_directory
from call_load import Watchers, call_command  # noqa: E402
from figures import BINARIES, load, run_load  # noqa: E402
from full_settings import BUCKET, ConfiguredCluster  # noqa: E402
from instructions import LINKED, PROFILE, CountedCluster  # noqa: E402

# Instructions that a function has in the mean request of a load, at least.
COUNT_MIN = 0.5
# BOLT finds its library for instrumented programs only by this path.
TOOLS = pathlib.Path("/usr/lib/llvm-19/bin")
BARE_BUCKET = f"{BUCKET}-bare"


class MixedCluster(ConfiguredCluster):
    """Only the first node has TLS for clients, so that one cluster runs the code for both the full settings and the plain ones."""

    def __init__(self, directory, **options):
        # Under callgrind, the first requests of each kind take many seconds.
        super().__init__(directory, request_timeout_ms=120_000, **options)
        self.tls_members = range(1)

    def wait_ready(self, member, seconds=600):
        super().wait_ready(member, seconds)

    def start(self):
        super().start()
        self.add_bucket(BARE_BUCKET)
        return self


def as_sdk(cluster, count):
    """Writes, reads, lists and deletes objects as an SDK does, at every node; returns how many requests that were."""
    for member in range(cluster.count):
        with cluster.client(member, **cluster.keys) as client:
            for number, bucket in zip(range(count), itertools.cycle((BUCKET, BARE_BUCKET))):
                path = f"/{bucket}/folder-{member}/file-{number}.txt"
                client.request_as_sdk("PUT", path, body=bytes(number % 16 * 500 + 1))
                client.request_as_sdk("GET", path)
                client.request_as_sdk("GET", f"/{bucket}", f"delimiter=%2F&encoding-type=url&list-type=2&prefix=folder-{member}%2F")
                client.request_as_sdk("DELETE", path)
    return 4 * count * cluster.count


def loads(cluster, scale):
    """Each runs some requests, and returns how many. They reach every node, because any of them may lead."""

    def s3(kind, keys, **options):
        options |= {"keys": keys, "seconds": 600, "warm_up": 0, "size": 256}
        # Few connections, so that handshakes do not outweigh the requests.
        full = load(kind, cluster.s3_ports[0], **{"connections": 16, **options}, **cluster.caller)
        plain = load(kind, *cluster.s3_ports[1:], bucket=BARE_BUCKET, **options)
        return full["all_requests"] + plain["all_requests"]

    def grpc(kind, prefix="key-", **options):
        options = {"clients": 16, "bucket": BARE_BUCKET, "patience": "10m", **options}
        sides = {"secure-": (cluster.grpc_ports[:1], cluster.caller), "plain-": (cluster.grpc_ports[1:], cluster.keys)}
        return sum(
            run_load(call_command(kind, ports, prefix=side + prefix, **options, **caller))["all_requests"]
            for side, (ports, caller) in sides.items())

    def watched_puts(count):
        options = {"bucket": BARE_BUCKET, "prefix": "watched-", "patience": "10m"}
        with Watchers(cluster.grpc_ports[1:], clients=10, changes=count, **options) as watchers:
            run_load(call_command("put", cluster.grpc_ports[1:], clients=1, calls=count, **options))
            watchers.wait_for_changes()
        return count

    yield lambda: s3("put", 600 * scale) + s3("put", 200)
    yield lambda: s3("put", 50 * scale, prefix="lone-", connections=1)
    yield lambda: s3("get", 600, passes=scale) + s3("head", 300, passes=1)
    yield lambda: s3("list", 10, passes=scale, connections=4)
    yield lambda: as_sdk(cluster, 20 * scale)
    yield lambda: grpc("put", calls=250 * scale) + grpc("get", keys=250, calls=500 * scale) + grpc("transaction", "ten-", calls=50 * scale)
    yield lambda: grpc("put", "older-", calls=50 * scale, protection="request-ids")
    yield lambda: grpc("list", keys=250 * scale, calls=2, clients=1)
    yield lambda: watched_puts(20 * scale)


def hot_functions(directory):
    hot = set()
    with CountedCluster(directory, nodes=3, make=MixedCluster) as cluster:
        for run in loads(cluster.cluster, 1):
            requests, functions = cluster.count(run)
            counts = collections.Counter()
            for function, count in functions.items():
                # The depth of a recursion follows the name.
                counts[function.partition("'")[0]] += count
            hot |= {function for function, count in counts.items() if count >= COUNT_MIN * requests}
        return sorted(hot & cluster.symbols())


def rewritable(functions):
    """Without those that BOLT may misread.

    An async function jumps through a relative pointer, which BOLT takes for a table of jumps. BoringSSL has assembly written by hand."""
    # BoringSSL's local symbols lack its prefix.
    objects = [path for folder in BINARIES.glob("*BoringSSL.build") for path in folder.rglob("*.o")]
    if not objects:
        sys.exit(f"BoringSSL's object files are not in {BINARIES}.")
    table = subprocess.check_output(["nm", "--defined-only", "--quiet", *objects], text=True)
    functions = sorted(set(functions) - set(re.findall(r"^\w+ t (\S+)$", table, re.MULTILINE)))
    texts = subprocess.check_output(["swift-demangle", "--compact"], input="\n".join(functions), text=True).splitlines()
    return [function for function, text in zip(functions, texts, strict=True) if "async" not in text and "BoringSSL" not in text]


def run_quietly(*command):
    result = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    if result.returncode:
        sys.exit(result.stdout)


def symbols_for_gaps(functions: set[str]) -> list[str]:
    """Options for objcopy that name the anonymous code after these functions.

    When several modules emit the same helper, the linker keeps every copy but names only one. Without debug information the others
    have no unwind entry either. BOLT then takes them for padding, and skips the function that precedes them."""
    sections = subprocess.check_output(["readelf", "--sections", "--wide", LINKED], text=True)
    text = int(re.findall(r" \.text +PROGBITS +(\w+)", sections)[0], 16)
    table = subprocess.check_output(["nm", "--defined-only", "--print-size", "--numeric-sort", LINKED], text=True)
    symbols = [(int(start, 16), int(size, 16), name) for start, size, name in re.findall(r"^(\w+) (\w+) [TtWw] (\S+)$", table, re.MULTILINE)]
    gaps = []
    for (start, size, name), (following, _, _) in itertools.pairwise(symbols):
        end = (start + size + 15) // 16 * 16
        if name in functions and end < following:
            gaps.append(f"--add-symbol=anonymous_{end:x}=.text:{end - text},local,function")
    return gaps


def profile(functions, work):
    """As the text of YAML."""
    # BOLT writes `/1` behind the name of a local symbol.
    (work / "functions").write_text("".join(f"{function}\n{function}/1\n" for function in functions))
    # The room that script/link has made cannot be written to, and so cannot take counters.
    without_room = ["-N", "__bolt_reserved_start", "-N", "__bolt_reserved_end"]
    run_quietly("llvm-objcopy", *without_room, *symbols_for_gaps(set(functions)), LINKED, work / LINKED.name)
    bolt = [TOOLS / "llvm-bolt", work / LINKED.name, f"--funcs-file-no-regex={work / 'functions'}"]
    counting = ["--instrument", f"--instrumentation-file={work / 'counts'}", "--instrumentation-file-append-pid"]
    run_quietly(*bolt, *counting, "-o", work / "server")
    cluster = MixedCluster(work / "nodes", count=3)
    cluster.binary = work / "server"
    with cluster:
        for run in loads(cluster, 20):
            run()
        # A node writes its counts when it exits.
        for member in range(cluster.count):
            cluster.end(member)
    run_quietly(TOOLS / "merge-fdata", *work.glob("counts.*"), "-o", work / "merged")
    run_quietly(*bolt, "--data", work / "merged", "-w", work / "profile.yaml", "-o", "/dev/null")
    return (work / "profile.yaml").read_text().replace(f"{work}/", "")


def main():
    parser = argparse.ArgumentParser(prog="script/bench profile")
    parser.add_argument("--directory", type=pathlib.Path, default=ROOT / ".build" / "bench")
    directory = parser.parse_args().directory.resolve()
    if not TOOLS.exists():
        sys.exit("The profile is made on x86-64, with Debian's bolt-19.")
    with scratch_directory(parser, directory) as scratch:
        work = pathlib.Path(scratch)
        functions = rewritable(hot_functions(work))
        PROFILE.write_bytes(gzip.compress(profile(functions, work).encode(), mtime=0))
    print(f"{len(functions)} functions in {PROFILE.relative_to(ROOT)}; script/bolt will lay the server out by them")


if __name__ == "__main__":
    main()
