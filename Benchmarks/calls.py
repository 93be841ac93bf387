"""Times every gRPC call on three nodes. Started by `script/bench calls`."""

# The modules that this one imports have no annotations.
# mypy: allow-untyped-calls

import argparse
import base64
import itertools
import os
import statistics
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import grpc
from arguments import positive, scratch_directory, some_of
from call_inputs import Inputs, Request
from figures import ROOT
from full_settings import ConfiguredCluster, Step
from processor_time import process_seconds
from rustfs_metadata._generated import metadata_pb2

SERVICE = metadata_pb2.DESCRIPTOR.services_by_name["Metadata"]
READS = ("Get", "List", "Download", "Watch", "KeepAlive")
CALLS_MIN, CALLS_MAX = 3, 300
# Long enough for the followers to apply what the leader has answered.
SETTLE_SECONDS = 0.1


class Client:
    """Sends each call to the next node. Writes are protected against retries, as those of our clients are."""

    def __init__(self, ports: list[int]) -> None:
        options = [("grpc.max_receive_message_length", -1), ("grpc.enable_http_proxy", 0)]
        self.channels = itertools.cycle([grpc.insecure_channel(f"127.0.0.1:{port}", options) for port in ports])
        self.sequence = itertools.count(1)
        self.renew_session()

    def renew_session(self) -> None:
        ticket = getattr(self.send("GetFeatures", {}), "session_ticket", 0)
        self.session = f"{os.urandom(16).hex()}.{ticket}" if ticket else None

    def headers(self, name: str) -> list[tuple[str, str]]:
        headers = [("authorization", "Basic " + base64.b64encode(b"rustfsadmin:rustfsadmin").decode())]
        if name.startswith(READS):
            return headers
        if self.session:
            return [*headers, ("x-rustfs-session", self.session), ("x-rustfs-call", f"0.{next(self.sequence)}")]
        return [*headers, ("x-rustfs-request-id", os.urandom(16).hex())]

    def prepare(self, name: str, request: Request) -> Callable[[], list[bytes]]:
        """Encodes the request now. The responses stay encoded, so that the time is the server's."""
        message_type = getattr(metadata_pb2, SERVICE.methods_by_name[name].input_type.name)
        messages = [message_type(**fields).SerializeToString() for fields in (request if isinstance(request, list) else [request])]
        channel, path = next(self.channels), f"/{SERVICE.full_name}/{name}"

        def call() -> list[bytes]:
            options: dict[str, Any] = {"metadata": self.headers(name), "timeout": 120}
            if isinstance(request, list):
                return list(channel.stream_stream(path)(iter(messages), **options))
            responses: Any = channel.unary_stream(path)(messages[0], **options)
            if name != "Watch":
                return list(responses)
            first = next(responses)
            responses.cancel()
            return [first]

        return call

    def send(self, name: str, request: Request) -> Any:
        return getattr(metadata_pb2, SERVICE.methods_by_name[name].output_type.name).FromString(self.prepare(name, request)()[-1])


def seconds_of(call: Callable[[], object]) -> float:
    start = time.perf_counter()
    call()
    return time.perf_counter() - start


def measure(pids: list[int], prepare: Callable[[], Callable[[], object]], seconds: float, idle_load: float) -> str:
    prepare()()
    # The preparation counts here, because it can take much longer than the call.
    count = min(CALLS_MAX, max(CALLS_MIN, int(seconds / seconds_of(lambda: prepare()()))))
    calls = [prepare() for _ in range(count)]
    time.sleep(SETTLE_SECONDS)
    start, before = time.perf_counter(), process_seconds(pids)
    latencies = [seconds_of(call) for call in calls]
    time.sleep(SETTLE_SECONDS)
    spent = process_seconds(pids) - before - idle_load * (time.perf_counter() - start)
    return f"{count:>7}{statistics.median(latencies) * 1e3:>11.2f}{max(latencies) * 1e3:>12.2f}{spent / count * 1e3:>9.2f}"


def main() -> int:
    parser = argparse.ArgumentParser(prog="script/bench calls")
    names = [method.name for method in SERVICE.methods]
    parser.add_argument("--only", type=some_of(names), default=names)
    parser.add_argument("--seconds", type=positive, default=0.5)
    parser.add_argument("--directory", type=Path, default=ROOT / ".build" / "bench")
    options = parser.parse_args()
    with scratch_directory(parser, options.directory) as scratch, ConfiguredCluster(Path(scratch) / "calls", Step.PLAIN) as cluster:
        client = Client(cluster.grpc_ports)
        inputs = Inputs(client.send).by_call
        if missing := set(options.only) - inputs.keys():
            sys.exit(f"Benchmarks/call_inputs.py has no input for {', '.join(sorted(missing))}.")
        before = process_seconds(cluster.pids)
        time.sleep(2)
        idle_load = (process_seconds(cluster.pids) - before) / 2
        print(f"{'Call':<27}{'Input':<25}{'Calls':>7}{'Median ms':>11}{'Longest ms':>12}{'CPU ms':>9}")
        for name in options.only:
            for label, make in inputs[name].items():
                client.renew_session()

                def prepare(name: str = name, make: Callable[[], Request] = make) -> Callable[[], object]:
                    return client.prepare(name, make())

                print(f"{name:<27}{label:<25}{measure(cluster.pids, prepare, options.seconds, idle_load)}", flush=True)
    return 0


if __name__ == "__main__":
    sys.exit(main())
