"""The network between nodes: a process of its own that forwards their connections, and can narrow, delay, hold or cut each direction.

A node's peers reach it at its proxied port. Who dials is told by the hello behind the opening of a connection (docs/formats/peer-frames.md).
TCP repeats what a network loses, so that loss shows as bytes that come late and in order: a lossy link stalls, a dead one holds
everything until it is healed, and connections may be cut then.

Commands are lines of JSON on standard input, each answered by a line:
    {"rules": [{"from": 1, "to": 2, "hold": true, "delay_ms": [20, 80], "loss": 0.05, "bytes_per_second": 1e6}], "cut": [[1, 2]]}
    {"traffic": true}
All connections of a link share its bandwidth, in turns. The second command changes nothing, and asks how much each link has carried.
All links without a rule are healthy. TLS hides the hello, so a command may also name each node's process: "processes": [[1, 4711]].
"""

import asyncio
import collections
import contextlib
import json
import os
import random
import socket
import struct
import subprocess
import sys
import threading

OPENING_BYTES = 4
HELLO_BYTES = OPENING_BYTES + 61
SENDER_OFFSET = OPENING_BYTES + 25
CHUNK_BYTES = 64 * 1024
# How much one direction of one connection keeps while it is delayed; the sender then sees a full socket.
QUEUE_CHUNKS = 64
LOSS_STALL_SECONDS = (0.2, 0.6)
# What one connection sends on a narrow link before the next has its turn.
TURN_BYTES = 16 * 1024
# A narrow link makes up for so much lost time, so that it keeps its rate when this process wakes up late.
CATCH_UP_SECONDS = 0.05
NETLINK_SOCK_DIAG, SOCK_DIAG_BY_FAMILY, NLM_F_REQUEST = 4, 20, 1


class Network:
    def __init__(self, seed):
        self.rules, self.generator = {}, random.Random(seed)
        self.connections, self.processes, self.owners = set(), [], {}
        self.changed = asyncio.Event()
        self.counts = {"connections": 0, "held_chunks": 0, "delayed_chunks": 0, "lost_chunks": 0, "cut_connections": 0}
        self.counts["narrowed_chunks"] = 0
        self.carried, self.busy_until = collections.Counter(), collections.defaultdict(float)

    def apply(self, command):
        if "traffic" in command:
            return [[*link, count] for link, count in self.carried.items()]
        self.processes = command.get("processes", [])
        self.rules = {(rule["from"], rule["to"]): rule for rule in command.get("rules", [])}
        for pair in map(frozenset, command.get("cut", [])):
            for connection in [each for each in self.connections if each.pair == pair]:
                connection.cut()
                self.counts["cut_connections"] += 1
        changed, self.changed = self.changed, asyncio.Event()
        changed.set()
        return self.counts

    async def take(self, source, link):
        """The next chunk of a connection, once the link has had the time to carry it."""
        data = await source.read(TURN_BYTES if "bytes_per_second" in self.rules.get(link, {}) else CHUNK_BYTES)
        if rate := self.rules.get(link, {}).get("bytes_per_second"):
            now = asyncio.get_running_loop().time()
            self.busy_until[link] = max(self.busy_until[link], now - CATCH_UP_SECONDS) + len(data) / rate
            self.counts["narrowed_chunks"] += 1
            await asyncio.sleep(self.busy_until[link] - now)
        self.carried[link] += len(data)
        return data

    async def pass_through(self, link, since):
        """Returns when a chunk that was read at `since` may leave on this link."""
        counted = False
        while self.rules.get(link, {}).get("hold"):
            self.counts["held_chunks"] += not counted
            counted = True
            await self.changed.wait()
        rule = self.rules.get(link)
        if not rule:
            return
        delay = 0.0
        if "delay_ms" in rule:
            delay += self.generator.uniform(*rule["delay_ms"]) / 1000
            self.counts["delayed_chunks"] += 1
        if self.generator.random() < rule.get("loss", 0):
            delay += self.generator.uniform(*LOSS_STALL_SECONDS)
            self.counts["lost_chunks"] += 1
        left = since + delay - asyncio.get_running_loop().time()
        if left > 0:
            await asyncio.sleep(left)


class Connection:
    def __init__(self, network, dialler, acceptor, streams):
        self.network, self.pair, self.streams = network, frozenset((dialler, acceptor)), streams
        self.dialler, self.acceptor = dialler, acceptor
        self.task = None

    async def run(self, hello):
        (client_in, client_out), (server_in, server_out) = self.streams
        self.task = asyncio.current_task()
        self.network.connections.add(self)
        self.network.counts["connections"] += 1
        pumps = [
            asyncio.create_task(self.pump(client_in, server_out, (self.dialler, self.acceptor), hello)),
            asyncio.create_task(self.pump(server_in, client_out, (self.acceptor, self.dialler), b"")),
        ]
        try:
            await asyncio.wait(pumps, return_when=asyncio.FIRST_COMPLETED)
        finally:
            self.network.connections.discard(self)
            for pump in pumps:
                pump.cancel()
            await asyncio.gather(*pumps, return_exceptions=True)

    def cut(self):
        if self.task is not None:
            self.task.cancel()

    async def pump(self, source, sink, link, first):
        queue = asyncio.Queue(QUEUE_CHUNKS)
        loop = asyncio.get_running_loop()

        async def read():
            if first:
                await queue.put((first, loop.time()))
            while data := await self.network.take(source, link):
                await queue.put((data, loop.time()))
            await queue.put((b"", loop.time()))

        reader = asyncio.create_task(read())
        try:
            while True:
                data, since = await queue.get()
                await self.network.pass_through(link, since)
                if not data:
                    return
                sink.write(data)
                await sink.drain()
        except OSError:
            return
        finally:
            reader.cancel()
            await asyncio.gather(reader, return_exceptions=True)


def owner_of(writer, network):
    """The node whose process has the other end of this connection."""
    (source, source_port), (target, target_port) = writer.get_extra_info("peername"), writer.get_extra_info("sockname")
    # See sock_diag(7). Reading all of /proc/net/tcp for each connection would stall the other links.
    request = struct.pack(
        "!BBxxiHH16s16s4xq", socket.AF_INET, socket.IPPROTO_TCP, -1, source_port, target_port, *map(socket.inet_aton, (source, target)), -1)
    with socket.socket(socket.AF_NETLINK, socket.SOCK_DGRAM, NETLINK_SOCK_DIAG) as kernel:
        kernel.send(struct.pack("=IHH8x", 16 + len(request), SOCK_DIAG_BY_FAMILY, NLM_F_REQUEST) + request)
        kind, inode = struct.unpack_from("=4xH78xI", kernel.recv(4096))
    if kind != SOCK_DIAG_BY_FAMILY or not inode:
        raise ConnectionError("the other end is closed")
    # Nodes dial in bursts. With one search for each connection, handshakes would time out and cause yet more connections.
    name = f"socket:[{inode}]"
    if name not in network.owners:
        network.owners = {}
        for node, pid in network.processes:
            with contextlib.suppress(OSError):
                for descriptor in os.listdir(f"/proc/{pid}/fd"):
                    with contextlib.suppress(OSError):
                        network.owners[os.readlink(f"/proc/{pid}/fd/{descriptor}")] = node
    if name not in network.owners:
        raise ConnectionError("no known process has dialled")
    return network.owners[name]


async def accept(network, acceptor, port, reader, writer):
    server_writer = None
    try:
        hello = await reader.readexactly(HELLO_BYTES)
        (dialler,) = struct.unpack_from("<Q", hello, SENDER_OFFSET)
        server_reader, server_writer = await asyncio.open_connection("127.0.0.1", port)
        if network.processes:
            dialler = owner_of(writer, network)
        await Connection(network, dialler, acceptor, ((reader, writer), (server_reader, server_writer))).run(hello)
    except (OSError, asyncio.IncompleteReadError, asyncio.CancelledError):
        pass
    finally:
        for each in (writer, server_writer):
            if each is not None:
                # With a reset: what was not delivered is gone, as with a connection that times out.
                each.transport.abort()


async def main(seed, routes):
    network = Network(seed)
    for node, outer, inner in routes:
        await asyncio.start_server(
            lambda reader, writer, node=node, inner=inner: accept(network, node, inner, reader, writer), "127.0.0.1", outer
        )
    commands = asyncio.StreamReader()
    await asyncio.get_running_loop().connect_read_pipe(lambda: asyncio.StreamReaderProtocol(commands), sys.stdin)
    print("ready", flush=True)
    while line := await commands.readline():
        print(json.dumps(network.apply(json.loads(line))), flush=True)


class Proxy:
    """Runs this file as a process. `routes` are (node, port for its peers, port where it listens)."""

    def __init__(self, routes, seed=0):
        self.lock = threading.Lock()
        self.process = subprocess.Popen(
            [sys.executable, __file__, str(seed), json.dumps(routes)], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
            start_new_session=True,
        )
        if self.process.stdout.readline().strip() != "ready":
            raise RuntimeError("the proxy did not start")

    def apply(self, rules=(), cut=(), processes=()):
        """Replaces all rules. Returns what the proxy has counted so far."""
        return self.ask({"rules": list(rules), "cut": [sorted(pair) for pair in cut], "processes": list(processes)})

    def traffic(self):
        """The bytes that each link has carried so far, by (sender, receiver)."""
        return collections.Counter({(sender, receiver): count for sender, receiver, count in self.ask({"traffic": True})})

    def ask(self, command):
        with self.lock:
            self.process.stdin.write(json.dumps(command) + "\n")
            self.process.stdin.flush()
            return json.loads(self.process.stdout.readline())

    def stop(self):
        self.process.stdin.close()
        self.process.wait(10)


if __name__ == "__main__":
    try:
        asyncio.run(main(int(sys.argv[1]), json.loads(sys.argv[2])))
    except KeyboardInterrupt:
        pass
