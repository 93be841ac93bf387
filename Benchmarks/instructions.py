"""Counts the instructions that requests cost a server, by callgrind. Started by script/bench, which builds what it runs.

Unlike times, the counts hardly differ from run to run, so that CI can hold them: instructions.txt has them. They were made on a processor
with AVX2. One without it runs other code for hashes and copies.
"""

import argparse
import collections
import functools
import gzip
import pathlib
import platform
import re
import shlex
import shutil
import subprocess
import sys
import time
from contextlib import closing

ROOT = pathlib.Path(__file__).resolve().parents[1]
sys.dont_write_bytecode = True
sys.path[:0] = [str(ROOT / "Tests" / "EndToEndTests" / "support")]

from arguments import scratch_directory, some_of
from call_load import PUTS_PER_TRANSACTION, call_command  # noqa: E402
from clusters import Cluster  # noqa: E402
from figures import BINARIES, load, run_load, say  # noqa: E402
from full_settings import BUCKET, ConfiguredCluster, Step  # noqa: E402
from s3_client import S3Client  # noqa: E402

TABLE = pathlib.Path(__file__).with_name("instructions.txt")
PROFILE = ROOT / "Sources" / "Programs" / "rustfs-metadata" / "profile.yaml.gz"
# The server before script/bolt has laid it out: its counts do not depend on the profile.
LINKED = BINARIES / "rustfs-metadata"
KEYS = 1500
PLAIN_ROWS = ("get", "put", "apply", "list")
FULL_ROWS = ("full-get", "full-put", "full-apply")
FULL_KEYS = 200
# The number of calls in a round.
GRPC_CALLS = {"grpc-put": 300, "grpc-get": 600, "grpc-transaction": 60}
ROWS = (*PLAIN_ROWS, *FULL_ROWS, *GRPC_CALLS)
# RaftCore.tick() as callgrind names it: it runs once a tick, whatever else there is to do.
TICK = "4Raft0A4CoreV4tick"
# ReplicatedStateMachine.apply(_:in:) and RocksDBStore.commit: what every node does for a write.
APPLYING = re.compile(r"\$s(11ReplicaCore22ReplicatedStateMachineV5apply_2in|13KeyValueStore12RocksDBStoreC6commit_10durability).*F$")
# RocksDB's insertion into a memtable is not counted: it costs more the higher chance has made the skip list.
BY_CHANCE = re.compile(r"_ZN7rocksdb14InlineSkipList.*6InsertILb")
# With the full settings, a write also searches those skip lists several times. None of these functions calls another of them.
# These are whole prefixes, because callgrind heeds only the first of several patterns that differ after a shared wildcard.
SKIP_LIST = "7rocksdb14InlineSkipListIRKNS_11MemTableRep13KeyComparatorEE"
SKIP_LIST_FUNCTIONS = (f"_ZN{SKIP_LIST}6InsertILb", f"_ZNK{SKIP_LIST}18FindGreaterOrEqual", f"_ZNK{SKIP_LIST}12FindLessThan")
# NIO's RepeatedTask.reschedule0(), which follows each run of a periodic task.
PERIODIC_TASK = re.compile(r"\$s7NIOCore12RepeatedTaskC11reschedule0.*F$")
# RocksDBReclaimer.look(_:) runs too rarely for its cost to average out.
RECLAIMING = re.compile(r"\$s13KeyValueStore16RocksDBReclaimerC4look.*F$")
# What a count may differ from the table's.
TOLERANCE = 0.03
ROUNDS = 3
# Long enough to hold several runs of the work that a node does once a second.
IDLE_SECONDS = 3
# Of the functions that a request runs, the share that the profile may lack.
UNLISTED_MAX = 0.1


class CountedCluster:
    """A cluster under callgrind, which starts to count once the bucket is filled."""

    callgrind_options = ()
    counts_insertions = False

    def __init__(self, directory, nodes=1, make=Cluster):
        self.directory = pathlib.Path(directory) / "instructions"
        # Under callgrind the node is so slow that it would lose its leadership with the usual times.
        raft = {"election_timeout_ms": 10_000, "heartbeat_interval_ms": 1000}
        self.cluster = make(self.directory / "node", count=nodes, raft=raft)
        self.cluster.binary = self.directory / "counted"

    def __enter__(self):
        shutil.rmtree(self.directory, ignore_errors=True)
        self.directory.mkdir(parents=True)
        # Valgrind cannot read Swift's debug information.
        server = self.server = self.directory / "server"
        subprocess.run(["strip", "--strip-debug", "-o", server, LINKED], check=True)
        # Hashes with a seed of each process, and addresses that change, would make tables of other lengths.
        self.cluster.binary.write_text(
            "#!/bin/bash\nexport SWIFT_DETERMINISTIC_HASHING=1\n"
            "exec setarch --addr-no-randomize valgrind --quiet --tool=callgrind --instr-atstart=no --dump-line=no --demangle=no "
            f'{shlex.join(self.callgrind_options)} --callgrind-out-file="{self.directory}/count-%p" "{server}" "$@"\n'
        )
        self.cluster.binary.chmod(0o755)
        self.cluster.__enter__()
        self.ports = self.cluster.s3_ports
        self.port = self.ports[0]
        self.client = None
        try:
            self.fill()
            # Each switch makes callgrind translate all code again. The node misses ticks meanwhile, which would distort the idle samples.
            self.control("--instr=on")
            time.sleep(IDLE_SECONDS)
        except BaseException:
            self.__exit__()
            raise
        return self

    def fill(self):
        if not isinstance(self.cluster, ConfiguredCluster):
            self.client = S3Client(("127.0.0.1", self.port))
            self.client.create_bucket(BUCKET)
            load("put", self.port, keys=KEYS, size=256, seconds=600)

    def __exit__(self, *_):
        if self.client:
            self.client.close()
        self.cluster.__exit__()
        shutil.rmtree(self.directory, ignore_errors=True)

    def control(self, *arguments):
        for pid in self.cluster.pids:
            command = ["callgrind_control", *arguments, str(pid)]
            subprocess.run(command, check=True, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def symbols(self):
        """The functions of the program itself."""
        lines = subprocess.run(["nm", "--defined-only", self.server], check=True, stdout=subprocess.PIPE, text=True).stdout
        return set(re.findall(r"^[0-9a-f]+ [TtWw] (\S+)$", lines, re.MULTILINE))

    def record(self, run):
        """What `run()` returns, and callgrind's files, which the caller deletes."""
        self.control("--zero")
        result = run()
        self.control("--dump")
        return result, [path for path in self.directory.glob("count-*.*") if path.suffix[1:].isdigit()]

    def count(self, run):
        """What `run()` returns, and the instructions of all nodes meanwhile by function."""
        result, dumps = self.record(run)
        functions = collections.Counter()
        for path in dumps:
            read_dump(path, functions)
            path.unlink()
        return result, functions

    def sample(self, run):
        requests, (path,) = self.record(run)
        functions, applying, ticks, tasks = collections.Counter(), collections.Counter(), 0, 0
        for caller, callee, count, cost in read_dump(path, functions):
            if APPLYING.match(callee) and not APPLYING.match(caller):
                applying[callee] += cost
            elif BY_CHANCE.match(callee) and not self.counts_insertions:
                functions["left out"] -= cost
                applying["left out"] -= cost
            elif RECLAIMING.match(callee):
                functions["left out"] -= cost
            elif TICK in callee:
                ticks += count
            elif PERIODIC_TASK.match(callee):
                tasks += count
        path.unlink()
        return Sample(requests, functions, applying, ticks, tasks)

    def loads(self):
        """By row. Each takes the number of the round, runs some requests and returns how many."""

        def put(number):
            # One after the other: together they would share more of the work on a machine that is idle.
            return load("put", self.port, connections=1, keys=300, prefix=f"{number + 1}-", size=256, seconds=600)["all_requests"]

        def get(_):
            return load("get", self.port, keys=KEYS, passes=1, warm_up=0, seconds=600)["all_requests"]

        def list_pages(_):
            return sum(1 for _ in range(20) if self.client.request("GET", f"/{BUCKET}", "list-type=2&max-keys=1000"))

        return {"get": get, "put": put, "list": list_pages}

    def costs(self):
        """Yields the name of each row and its cost by function, in the median round."""
        idles = [self.sample(lambda: time.sleep(IDLE_SECONDS)) for _ in range(ROUNDS)]
        if not all(idle.ticks and idle.tasks for idle in idles):
            sys.exit("No function that ran matches TICK or PERIODIC_TASK in Benchmarks/instructions.py. Was it renamed?")
        # Work that happens only once would be taken off many times over, so the quietest sample counts.
        idle = min(idles, key=lambda idle: total(idle.functions) / idle.ticks)
        for name, run in self.loads().items():
            samples = [self.sample(functools.partial(run, number)) for number in range(ROUNDS)]
            yield name, median(without_idle_work(sample, idle) for sample in samples)
            if name in ("put", "full-put"):
                applying = ({function: count / each.requests for function, count in each.applying.items()} for each in samples)
                yield name.replace("put", "apply"), median(applying)


Sample = collections.namedtuple("Sample", "requests functions applying ticks tasks")


class FullNode(CountedCluster):
    """A node with the full settings. It gets one request at a time, so that no batch depends on the speed of the host."""

    callgrind_options = (*(f"--toggle-collect={name}*" for name in SKIP_LIST_FUNCTIONS), "--collect-atstart=yes")

    def __init__(self, directory):
        super().__init__(directory, make=ConfiguredCluster)

    def send(self, kind, name, keys=FULL_KEYS):
        options = {"connections": 1, "keys": keys, "passes": 2, "prefix": f"{name}-", "size": 256, "warm_up": 0, "seconds": 600}
        return load(kind, self.port, **options, **self.cluster.caller)["all_requests"]

    def fill(self):
        for kind in ("put", "get"):
            self.send(kind, "warm", keys=20)

    def loads(self):
        return {f"full-{kind}": functools.partial(self.send, kind) for kind in ("put", "get")}


class GRPCNode(CountedCluster):
    """A node with plain settings that gets one gRPC call at a time.

    Its keys are scattered, and the skip lists count, because an insertion at a random place is much of what a write costs."""

    counts_insertions = True

    def __init__(self, directory):
        super().__init__(directory, make=functools.partial(ConfiguredCluster, step=Step.PLAIN))
        self.writes = 0

    def send(self, kind, calls, _=None):
        first = 0
        if kind != "get":
            first, self.writes = self.writes << 32, self.writes + 1
        return run_load(call_command(kind, self.cluster.grpc_ports, clients=1, calls=calls, first=first, keys=KEYS))["all_requests"]

    def fill(self):
        for kind, calls in (("transaction", KEYS // PUTS_PER_TRANSACTION), ("put", 20), ("get", 20)):
            self.send(kind, calls)

    def loads(self):
        return {name: functools.partial(self.send, name.removeprefix("grpc-"), calls) for name, calls in GRPC_CALLS.items()}


def without_idle_work(sample, idle):
    """The cost of one request. Timers fall behind on a slow host, so idle work is measured by how often they fired, not by the clock."""
    share = (sample.ticks / idle.ticks + sample.tasks / idle.tasks) / 2
    names = sample.functions.keys() | idle.functions.keys()
    return {name: (sample.functions[name] - share * idle.functions[name]) / sample.requests for name in names}


def total(cost):
    return sum(cost.values())


def median(costs):
    return sorted(costs, key=total)[ROUNDS // 2]


def read_dump(path, costs):
    """Adds the instructions of each function in a file of callgrind's, without those of the functions it called.

    Returns the caller, the callee, the number of calls and their instructions for each call site."""
    names, function, callee, calls, sites = {}, None, None, None, []
    with open(path, errors="replace") as lines:
        for line in lines:
            kind, _, rest = line.strip().partition("=")
            if kind in ("fn", "cfn"):
                number, _, name = rest.partition(" ")
                if name:
                    names[number] = name
                if kind == "fn":
                    function = names[number]
                else:
                    callee = names[number]
            elif kind == "calls":
                calls = int(rest.split()[0])
            elif re.match(r"[0-9+*-]", line):
                instructions = int(line.partition(" ")[2].strip() or 0)
                # After `calls` the line says what the callee took. There are 0 calls if it was already running when counting began.
                if calls is None:
                    costs[function] += instructions
                else:
                    sites.append((function, callee, calls, instructions))
                calls = None
    return sites


def demangled(names):
    """Names of functions as the source has them."""
    names = [re.sub(r"'\d+$", "", name) for name in names]
    text = "\n".join(names)
    for command in (["swift-demangle", "--simplified", "--compact"], ["c++filt"]):
        text = subprocess.run(command, input=text, check=True, stdout=subprocess.PIPE, text=True).stdout
    return text.splitlines()


def rows(directory, names):
    """Yields the name of each row, its cost by function, and the node that was measured."""
    for make, measured in ((CountedCluster, PLAIN_ROWS), (FullNode, FULL_ROWS), (GRPCNode, GRPC_CALLS)):
        if set(names) & set(measured):
            with make(directory) as node:
                yield from ((name, cost, node) for name, cost in node.costs() if name in names)


def profiled_functions():
    """BOLT writes `/1` behind the name of a local symbol."""
    return set(re.findall(r"^  - name: +'?([^'/\n]+)", gzip.decompress(PROFILE.read_bytes()).decode(), re.MULTILINE))


def check_profile(hot):
    """Ends the program unless the profile has most of these functions."""
    unlisted = hot - profiled_functions()
    print(f"{PROFILE.name} lacks {len(unlisted)} of the {len(hot)} functions that GET and PUT run")
    if len(unlisted) > UNLISTED_MAX * len(hot):
        sys.exit("That is more than a tenth: script/bench profile")


def read_table():
    lines = TABLE.read_text().splitlines() if TABLE.exists() else []
    return {name: int(count) for name, count in (line.split() for line in lines)}


def main():
    parser = argparse.ArgumentParser(prog="script/bench instructions")
    parser.add_argument("--only", type=some_of(ROWS), default=ROWS)
    parser.add_argument("--functions", type=int, default=0)
    parser.add_argument("--save", action="store_true")
    parser.add_argument("--directory", default=str(ROOT / ".build" / "bench"))
    options = parser.parse_args()
    table, is_as_before, hot = read_table(), True, set()
    with scratch_directory(parser, pathlib.Path(options.directory)) as scratch, closing(rows(scratch, options.only)) as measured:
        for name, cost, node in measured:
            count = round(total(cost))
            ratio = count / table.get(name, count)
            print(f"{name:<16} {count:>9} instructions a request, {ratio:.3f} of the table's")
            top = sorted(cost.items(), key=lambda item: -item[1])[: options.functions]
            for (_, own), function in zip(top, demangled([function for function, _ in top])):
                print(f"  {own:>9.0f} {function[:150]}")
            if name in ("get", "put"):
                hot |= {function for function, own in cost.items() if own >= 1} & node.symbols()
            if abs(ratio - 1) > TOLERANCE:
                is_as_before = False
            if options.save:
                table[name] = count
    if options.save:
        TABLE.write_text("".join(f"{name} {count}\n" for name, count in table.items()))
    elif not is_as_before:
        say("A count differs by more than 3 %. If that is meant: script/bench instructions --save")
        sys.exit(1)
    if hot and platform.machine() == "x86_64":
        check_profile(hot)


if __name__ == "__main__":
    main()
