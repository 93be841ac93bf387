"""Many clients that repeat prebuilt requests. They speak HTTP/1.1 and HTTP/2 themselves, because libraries insist on reading."""

import asyncio
import contextlib
import enum
import itertools
import re
import socket
import struct
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Any

from .tenant import HOST, Http, Ports, Rpc

# The requests that one client sends in order, all to the same port.
Script = Sequence[Http] | Sequence[Rpc]
PAUSE_SECONDS = 0.1
SIP_BYTES = 8192
# By default, the clients' unsent uploads would use up the kernel's TCP memory, which the nodes need too.
SEND_BUFFER_BYTES = 128 << 10
# As many as the server allows on a connection.
STREAMS = 100
CLIENTS_PER_GRPC_CONNECTION = 16
DATA, HEADERS, RESET, SETTINGS, PING, GOAWAY, WINDOW_UPDATE = 0, 1, 3, 4, 6, 7, 8
END_STREAM, ACK, END_HEADERS = 1, 1, 4
INITIAL_WINDOW_SIZE, DEFAULT_WINDOW, LARGE_WINDOW, FRAME_BYTES = 4, 65_535, 1 << 30, 16_384


class Manner(enum.Enum):
    PROMPT = enum.auto()
    READS_SLOWLY = enum.auto()
    NEVER_READS = enum.auto()
    WITHHOLDS_LAST_BYTE = enum.auto()


@dataclass
class Tally:
    begun: int = 0
    # These two count only answers whose beginning was read.
    served: int = 0
    refused: int = 0


class Connection:
    def __init__(self, link: socket.socket, manner: Manner, scripts: Iterator[Any], tally: Tally) -> None:
        self.link, self.manner, self.scripts, self.tally = link, manner, scripts, tally
        self.loop = asyncio.get_running_loop()

    async def write(self, data: bytes | memoryview) -> None:
        await self.loop.sock_sendall(self.link, data)

    async def read(self, count: int = 1 << 16) -> bytes:
        # A socket that always has data would keep the other clients from running.
        await asyncio.sleep(0)
        if data := await self.loop.sock_recv(self.link, count):
            return data
        raise ConnectionResetError


class HttpConnection(Connection):
    async def run(self) -> None:
        for count, script in enumerate(self.scripts):
            for request in script:
                await self.write(request.head)
                self.tally.begun += 1
                if self.manner is Manner.WITHHOLDS_LAST_BYTE and request.body:
                    await self.write(memoryview(request.body)[:-1])
                    await asyncio.Future()
                await self.write(request.body)
                if self.manner in (Manner.PROMPT, Manner.READS_SLOWLY):
                    await self.read_answer(request)
            # A few pipelined answers fill the kernel's buffers, so that the node has to hold the rest.
            if count == 3 and self.manner not in (Manner.PROMPT, Manner.READS_SLOWLY):
                await asyncio.Future()

    async def sip(self) -> bytes:
        if self.manner is Manner.PROMPT:
            return await self.read()
        await asyncio.sleep(PAUSE_SECONDS)
        return await self.read(SIP_BYTES)

    async def read_answer(self, request: Http) -> None:
        data = b""
        while b"\r\n\r\n" not in data:
            data += await self.sip()
        head, _, data = data.partition(b"\r\n\r\n")
        head = head.lower()
        if int(head[9:12]) < 300:
            self.tally.served += 1
        else:
            self.tally.refused += 1
            await asyncio.sleep(PAUSE_SECONDS)
        if request.head.startswith(b"HEAD "):
            return
        if length := re.search(rb"\ncontent-length: (\d+)", head):
            left = int(length[1]) - len(data)
            while left > 0:
                left -= len(await self.sip())
        elif b"\ntransfer-encoding: chunked" in head:
            while not data.endswith(b"0\r\n\r\n"):
                data = data[-4:] + await self.sip()


def hpack_text(text: str) -> bytes:
    """RFC 7541, section 5.2."""
    data = text.encode()
    if len(data) < 127:
        return bytes([len(data)]) + data
    length, rest = [127], len(data) - 127
    while rest > 127:
        length.append(128 | rest & 127)
        rest >>= 7
    return bytes([*length, rest]) + data


@dataclass
class Stream:
    unsent: memoryview
    window: int
    rest_of_script: Sequence[Rpc]
    served: bool = False


class GrpcConnection(Connection):
    """Holds answers back through flow control (RFC 9113, section 5.2). A call counts as served when a message begins to arrive."""

    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self.streams: dict[int, Stream] = {}
        self.numbers = itertools.count(1, 2)
        self.window = self.stream_window = DEFAULT_WINDOW
        self.output: list[bytes | memoryview] = [b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"]
        self.has_settings = False

    async def run(self) -> None:
        window = {Manner.PROMPT: LARGE_WINDOW, Manner.READS_SLOWLY: SIP_BYTES}.get(self.manner, 1)
        self.frame(SETTINGS, 0, 0, struct.pack(">HI", INITIAL_WINDOW_SIZE, window))
        self.frame(WINDOW_UPDATE, 0, 0, struct.pack(">I", LARGE_WINDOW))
        data = bytearray()
        while True:
            output, self.output = self.output, []
            await self.write(b"".join(output))
            data += await self.read(1 << 18)
            refused = self.tally.refused
            while len(data) >= (end := 9 + int.from_bytes(data[:3], "big")):
                self.take(data[3], data[4], int.from_bytes(data[5:9], "big"), data[9:end])
                del data[:end]
            if self.manner is Manner.READS_SLOWLY or self.tally.refused > refused:
                await asyncio.sleep(PAUSE_SECONDS)
            while self.has_settings and len(self.streams) < STREAMS:
                self.open(next(self.scripts))
            self.send_bodies()

    def frame(self, kind: int, flags: int, number: int, payload: bytes | memoryview = b"") -> None:
        self.output += [struct.pack(">IBI", len(payload) << 8 | kind, flags, number), payload]

    def open(self, script: Sequence[Rpc]) -> None:
        request, number = script[0], next(self.numbers)
        headers = [(":method", "POST"), (":scheme", "http"), (":path", request.path), (":authority", HOST)]
        headers += [("content-type", "application/grpc"), ("te", "trailers"), *request.headers]
        self.frame(HEADERS, END_HEADERS, number, b"".join(b"\0" + hpack_text(name) + hpack_text(value) for name, value in headers))
        self.tally.begun += 1
        body = memoryview(request.body)
        self.streams[number] = Stream(body[:-1] if self.manner is Manner.WITHHOLDS_LAST_BYTE else body, self.stream_window, script[1:])

    def send_bodies(self) -> None:
        for number, stream in self.streams.items():
            while stream.unsent and (count := min(len(stream.unsent), stream.window, self.window, FRAME_BYTES)) > 0:
                piece, stream.unsent = stream.unsent[:count], stream.unsent[count:]
                stream.window -= count
                self.window -= count
                ends = not stream.unsent and self.manner is not Manner.WITHHOLDS_LAST_BYTE
                self.frame(DATA, END_STREAM if ends else 0, number, piece)

    def take(self, kind: int, flags: int, number: int, payload: bytearray) -> None:
        stream = self.streams.get(number)
        if kind == SETTINGS and not flags & ACK:
            self.stream_window = dict(struct.iter_unpack(">HI", payload)).get(INITIAL_WINDOW_SIZE, self.stream_window)
            self.has_settings = True
            self.frame(SETTINGS, ACK, 0)
        elif kind == PING and not flags & ACK:
            self.frame(PING, ACK, 0, bytes(payload))
        elif kind == GOAWAY:
            raise ConnectionResetError
        elif kind == WINDOW_UPDATE and number == 0:
            self.window += int.from_bytes(payload, "big")
        elif stream is None:
            return
        elif kind == WINDOW_UPDATE:
            stream.window += int.from_bytes(payload, "big")
        elif kind == DATA and payload:
            self.tally.served += not stream.served
            stream.served = True
            if self.manner is Manner.READS_SLOWLY and len(payload) > 64:
                self.frame(WINDOW_UPDATE, 0, number, struct.pack(">I", len(payload)))
        elif kind == RESET or kind == HEADERS and flags & END_STREAM:
            self.tally.refused += not stream.served
            del self.streams[number]
            if stream.rest_of_script:
                self.open(stream.rest_of_script)


def flood(scripts: Sequence[Script], nodes: Sequence[Ports], source: str, clients: int, seconds: float) -> Tally:
    """The clients take the scripts in turn, and connect again when they are cut off. In the end they all reset their connections."""
    tally, turns, first = Tally(), itertools.cycle(scripts), scripts[0][0]

    async def client(manner: Manner, node: Ports) -> None:
        port = node.grpc if isinstance(first, Rpc) else node.console if first.to_console else node.s3
        while True:
            with socket.socket() as link, contextlib.suppress(ConnectionError, TimeoutError):
                link.setblocking(False)
                link.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
                link.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                link.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, SEND_BUFFER_BYTES)
                if isinstance(first, Http) and manner is not Manner.PROMPT:
                    link.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, SIP_BYTES)
                    # With loopback's 64 KiB segments, the kernel would buffer megabytes on the node's behalf.
                    link.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 1460)
                link.bind((source, 0))
                await asyncio.get_running_loop().sock_connect(link, (HOST, port))
                await (GrpcConnection if isinstance(first, Rpc) else HttpConnection)(link, manner, turns, tally).run()
            await asyncio.sleep(5 * PAUSE_SECONDS)

    async def run() -> None:
        count = clients if isinstance(first, Http) else max(1, clients // CLIENTS_PER_GRPC_CONNECTION)
        kinds = itertools.islice(itertools.cycle(itertools.product(Manner, nodes)), count)
        tasks = [asyncio.create_task(client(*kind)) for kind in kinds]
        # The time that the clients take to open their sockets is no part of the load.
        await asyncio.sleep(0)
        crashed, _ = await asyncio.wait(tasks, timeout=seconds)
        for task in crashed:
            task.result()

    asyncio.run(run())
    return tally
