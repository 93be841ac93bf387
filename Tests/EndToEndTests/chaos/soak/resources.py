"""Samples memory, descriptors, threads and disk space, and judges whether they level off."""

import collections
import contextlib
import json
import os
import pathlib
import statistics
import time

import botocore.exceptions

# In a shorter run, the logs, caches and write buffers are still filling after the first third.
JUDGED_MINUTES_MIN = 60
SAMPLES_MIN = 20
GROWTH_SHARE = 0.1
# Allowed besides that share. The Raft log grows and shrinks by segments of 64 MiB.
SLACK = {"memory MiB": 8, "descriptors": 8, "threads": 3, "disk MiB": 64, "stored MiB": 24}
DISK_MIB_MAX = 7600


def disk_mib(directory):
    blocks = {}
    for parent, _, names in os.walk(directory):
        for name in names:
            with contextlib.suppress(FileNotFoundError):
                status = os.lstat(os.path.join(parent, name))
                # Snapshots are hard links.
                blocks[status.st_ino] = status.st_blocks
    return sum(blocks.values()) >> 11


def judge(samples, start, end, slack):
    """Compares the medians of the last two thirds of a period. Returns whether they are level, and a description."""
    third = (end - start) / 3
    middle, last = ([value for moment, value in samples if first <= moment < first + third] for first in (start + third, end - third))
    if min(len(middle), len(last)) < SAMPLES_MIN:
        return False, "too few samples"
    before, after = statistics.median(middle), statistics.median(last)
    limit = before * (1 + GROWTH_SHARE) + slack
    return after <= limit, f"{before:.0f}, then {after:.0f} (limit {limit:.0f}, peak {max(middle + last)})"


class Resources:
    def __init__(self, run):
        self.run, self.cluster, self.journal = run, run.cluster, run.journal
        self.pids = {node: node.process.pid for node in self.cluster.elders}
        self.series, self.segments, self.leaders, self.disk = collections.defaultdict(list), set(), {}, 0
        self.series["the outside store", "stored MiB"] = []

    def step(self):
        self.disk = disk_mib(self.cluster.directory)
        if self.disk > DISK_MIB_MAX:
            self.journal.violation(f"the run takes more than {DISK_MIB_MAX} MiB of disk space")
            self.run.is_ending = True
        for node in self.cluster.nodes:
            self.add(f"node {node.number}", "disk MiB", disk_mib(node.data))
            if (status := node.status()) and status.get("leader_id") == node.number:
                assert self.leaders.setdefault(status["term"], node) is node, f"term {status['term']} has two leaders"
                self.journal.count("leader", "measured" if node in self.pids else "not measured")
        for node, pid in self.pids.items():
            status = {line.split(":")[0]: line.split()[1:] for line in pathlib.Path(f"/proc/{pid}/status").read_text().splitlines()}
            # Unlike the resident size, this does not shrink when other programs need memory.
            self.add(f"node {node.number}", "memory MiB", (int(status["RssAnon"][0]) + int(status["VmSwap"][0])) >> 10)
            self.add(f"node {node.number}", "threads", int(status["Threads"][0]))
            self.add(f"node {node.number}", "descriptors", len(os.listdir(f"/proc/{pid}/fd")))
        self.cluster.outside.proxy.requests.clear()
        with contextlib.suppress(botocore.exceptions.BotoCoreError, botocore.exceptions.ClientError):
            segments = self.cluster.outside.segments()
            self.add("the outside store", "stored MiB", sum(segments.values()) >> 20)
            for key in self.segments ^ set(segments):
                self.journal.count("outside store", "stored" if key in segments else "collected")
            self.segments = set(segments)

    def add(self, owner, kind, value):
        self.series[owner, kind].append((time.monotonic(), value))
        with (self.cluster.directory / "resources.jsonl").open("a") as file:
            print(json.dumps([round(time.monotonic() - self.journal.began), owner, kind, value]), file=file)

    def summary(self):
        latest = collections.defaultdict(list)
        for (_, kind), samples in self.series.copy().items():
            latest[kind] += [str(value) for _, value in samples[-1:]]
        return ", ".join(f"{kind} {'/'.join(values)}" for kind, values in latest.items()) + f", {self.disk} MiB on disk in all"

    def check(self, start, end):
        for (owner, kind), samples in sorted(self.series.items()):
            is_level, text = judge(samples, start, end, SLACK[kind])
            if is_level:
                self.journal.note(f"level: {kind} of {owner}: {text}", aloud=True)
            else:
                self.journal.violation(f"not level: {kind} of {owner}: {text}")
