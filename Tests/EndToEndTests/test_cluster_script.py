"""script/cluster, with servers that are none: only what the script does counts."""

import stat
import subprocess

from support.cluster import free_port_row
from support.namespaces import unshare
from support.server import ROOT

SERVER = """#!/usr/bin/env python3
import http.server, pathlib, re, sys

class Ready(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        self.send_response(200)
        self.end_headers()

port = re.search(r'admin:\\n  address: "127.0.0.1:(\\d+)"', pathlib.Path(sys.argv[2]).read_text())[1]
http.server.HTTPServer(("127.0.0.1", int(port)), Ready).serve_forever()
"""
# Runs in a space of pids of its own, where the next one can be chosen: NODE 1 dies, another process gets its pid, and the cluster is stopped.
SCENE = """
"$@" >out &
cluster=$!
until grep -q ^ready out; do sleep 0.1; done
pid=$(pgrep -f 'node-1/server[.]yaml')
kill -9 "$pid"
until grep -q '^Node 1 was killed' out; do sleep 0.1; done
echo $((pid - 1)) >/proc/sys/kernel/ns_last_pid
sleep 60 &
stranger=$!
kill "$cluster"
wait "$cluster"
kill -0 "$stranger" && echo "$pid $stranger lives"
"""


def test_a_process_that_got_the_pid_of_a_dead_node_is_left_alone_and_files_are_nobody_elses_to_read(tmp_path):
    server = tmp_path / "rustfs-metadata"
    server.write_text(SERVER)
    server.chmod(0o755)
    # What an earlier release made.
    node = tmp_path / "data" / "node-1"
    node.mkdir(parents=True, mode=0o755)
    first = free_port_row(6)
    command = [ROOT / "script" / "cluster", server, 2, tmp_path / "data", first, first + 2, first + 4, "off"]
    scene = subprocess.run(
        [*unshare("--pid", "--fork", "--kill-child", "--mount-proc"), "bash", "-c", SCENE, "scene", *map(str, command)],
        cwd=tmp_path, capture_output=True, text=True, timeout=60)
    assert scene.stdout.endswith(" lives\n"), scene
    pid, stranger, _ = scene.stdout.split()
    assert pid == stranger, scene
    modes = {path.name: stat.S_IMODE(path.stat().st_mode) for path in (node, *node.iterdir())}
    assert modes == {"node-1": 0o700, "server.yaml": 0o600, "server.log": 0o600, "server.out": 0o600}
    assert 'grpc:\n  address: "off"\n' in (node / "server.yaml").read_text()
    assert "gRPC off" in (tmp_path / "out").read_text()
