"""The tenant that must not notice its neighbour. It has its own process, so that the load generator cannot delay it."""

import contextlib
import itertools
import multiprocessing
import os
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from multiprocessing.connection import Connection
from typing import NamedTuple

from .tenant import Failed, Http, Ports, Rpc, Tenant

NAME = "modest"
REQUESTS_PER_SECOND = 50
# The smallest share that a tenant gets.
IN_FLIGHT = 8
PATIENCE_SECONDS = 15
POLICY = '{"Version":"2012-10-17","Statement":{"Effect":"Allow","Action":"*","Resource":"*"}}'


class Sample(NamedTuple):
    seconds: float
    call: str
    failure: str
    # The part of `seconds` that passed before this process woke up to send it.
    overslept: float


def work(pipe: Connection, nodes: list[Ports]) -> None:
    # Like each node, so that a kernel which schedules by session does not group it with the load generator.
    os.setsid()
    owner = Tenant(NAME, nodes[0])
    bucket, small, large = owner.bucket, os.urandom(4096), os.urandom(300_000)
    owner.send(owner.iam("CreateUser", UserName="app"))
    owner.send(owner.iam("PutUserPolicy", UserName="app", PolicyName="all", PolicyDocument=POLICY))
    user = owner.as_user("app")
    calls: dict[str, Callable[[], Http | Rpc]] = {
        "small PUT": lambda: user.s3("PUT", f"/{bucket}/small", small),
        "small GET": lambda: user.s3("GET", f"/{bucket}/small"),
        "large PUT": lambda: user.s3("PUT", f"/{bucket}/large", large),
        "listing": lambda: user.s3("GET", f"/{bucket}?list-type=2"),
        "gRPC put": lambda: user.rpc("PutObject", object={"bucket": bucket, "key": "small"}, data=small),
        "gRPC get": lambda: user.rpc("GetObject", bucket=bucket, key="small"),
        "large GET": lambda: user.s3("GET", f"/{bucket}/large"),
        "gRPC transaction": lambda: user.rpc("Commit", operations=[{"get": {"bucket": bucket, "key": "small"}}]),
        "IAM change": lambda: user.iam("TagUser", UserName="app", **{"Tags.member.1.Key": "at", "Tags.member.1.Value": time.time()}),
        "console": lambda: user.console("GET", "api/buckets"),
    }
    # This also connects the gRPC channels, whose setup would count towards the first row.
    for each in nodes:
        Tenant(NAME, each).send_all(build() for build in calls.values())

    def ask(name: str, node: int, due: float, overslept: float) -> Sample:
        failure = ""
        try:
            if (left := due + PATIENCE_SECONDS - time.monotonic()) <= 0:
                raise Failed("timed out behind earlier requests")
            Tenant(NAME, nodes[node], left).send(calls[name]())
        except Failed as error:
            failure = f"{name} on node {node + 1}: {error}"
        return Sample(time.monotonic() - due, name, failure, overslept)

    turns = itertools.cycle((name, (shift + place) % len(nodes)) for shift in range(len(nodes)) for place, name in enumerate(calls))
    pipe.send("ready")
    with ThreadPoolExecutor(IN_FLIGHT) as pool:
        while pipe.recv():
            # Latency counts from when a request was due, so a stall shows in every request that it holds up.
            due, asked = time.monotonic(), []
            while not pipe.poll(max(0, due - time.monotonic())):
                asked.append(pool.submit(ask, *next(turns), due, time.monotonic() - due))
                due += 1 / REQUESTS_PER_SECOND
            pipe.recv()
            pipe.send([future.result() for future in asked])


class Modest:
    def __init__(self, nodes: list[Ports]) -> None:
        # gRPC does not survive a fork.
        context = multiprocessing.get_context("spawn")
        self.pipe, other_end = context.Pipe()
        self.process = context.Process(target=work, args=(other_end, nodes), daemon=True)
        self.process.start()
        other_end.close()
        self.pipe.recv()

    @contextlib.contextmanager
    def working(self, samples: list[Sample]) -> Iterator[None]:
        """Sends requests during the block, and then adds their outcomes to `samples`."""
        self.pipe.send("start")
        try:
            yield
        except Exception:
            samples += self._stop()
            raise
        samples += self._stop()

    def _stop(self) -> list[Sample]:
        self.pipe.send("stop")
        return list(self.pipe.recv())

    def close(self) -> None:
        self.process.kill()
        self.process.join()
