"""How long the console takes to open, and to show a folder of ten keys and one of a million. Needs what `script/test e2e` installs."""

import pathlib
import statistics
import sys
import tempfile

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "Tests/EndToEndTests"))

from support.bulk import put_many
from support.clients import make_client
from support.cluster import Cluster
from support.console import Console, chromium

SIZES = (10, 1_000_000)
# Until the frame after the one that has the rows.
OPEN = """async hash => {
  const [old, begin] = [document.querySelector("tbody a"), performance.now()];
  location.hash = hash;
  while ([old, null].includes(document.querySelector("tbody a"))) await new Promise(requestAnimationFrame);
  await new Promise(requestAnimationFrame);
  return performance.now() - begin;
}"""
LOADED = "[performance.now(), performance.getEntries().reduce((sum, entry) => sum + (entry.transferSize ?? 0), 0)]"


def measure(node, browser):
    console = Console(browser)
    console.sign_in(node)
    console.context.new_cdp_session(console.page).send("Network.clearBrowserCache")
    console.page.reload()
    console.sees("Node 3")
    print("the overview, nothing cached: {:.0f} ms, {} bytes".format(*console.page.evaluate(LOADED)))
    rounds = [[console.page.evaluate(OPEN, f"#/folder?bucket=keys&prefix={size}/") for size in SIZES] for _ in range(21)]
    for size, times in zip(SIZES, zip(*rounds)):
        print(f"a folder of {size} keys: median {statistics.median(times):.0f} ms")


with tempfile.TemporaryDirectory() as directory:
    cluster = Cluster(directory)
    try:
        node = cluster.start().wait_for_leader()
        make_client(node).create_bucket(Bucket="keys")
        for size in SIZES:
            put_many(node.s3_port, "keys", [f"{size}/{number:07}" for number in range(size)])
        with chromium() as browser:
            measure(node, browser)
    finally:
        cluster.close()
