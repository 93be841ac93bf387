"""What lifecycle expiry and encryption cost."""

# The modules that this one imports have no annotations.
# mypy: allow-untyped-calls

import json
import statistics
import time
import urllib.request
from collections.abc import Callable

from cluster_faults import SHARE, Faults, OpenLoad, address, saturation
from cluster_rates import SIZE, create_bucket
from clusters import Cluster, wait_until
from figures import MIB, load, say
from full_settings import BUCKET_SETTINGS
from s3_client import S3Client

EXPIRE_ALL = (
    b"<LifecycleConfiguration><Rule><Filter/><Status>Enabled</Status>"
    b"<Expiration><Date>2020-01-01T00:00:00Z</Date></Expiration></Rule></LifecycleConfiguration>"
)


def set_paused(cluster: Cluster, is_paused: bool) -> None:
    url = f"http://127.0.0.1:{cluster.admin_ports[0]}/lifecycle/{'pause' if is_paused else 'resume'}"
    urllib.request.urlopen(urllib.request.Request(url, b"{}", {"Content-Type": "application/json"}), timeout=10).close()


def expired_count(cluster: Cluster) -> int:
    return int(json.loads(cluster.admin(0, "/lifecycle")[1])["totals"]["objects"])


class Controls(Faults):
    def expiry(self) -> None:
        objects, seconds = self.bench.options.objects, self.bench.seconds
        say(f"== {objects} objects expire, first beside small writes and then alone")
        with Cluster(self.directory) as cluster:
            everyone = range(cluster.count)
            create_bucket(cluster)
            client = S3Client(address(cluster, 0))
            client.create_bucket("expiring")
            for start in range(0, objects, 100_000):
                count = min(100_000, objects - start)
                load("put", *cluster.s3_ports, connections=256, bucket="expiring", prefix=f"{start}-", keys=count, size=SIZE, seconds=600)
            self.settled(cluster)
            rate = saturation(cluster, everyone, seconds) * SHARE
            set_paused(cluster, True)
            client.request_as_sdk("PUT", "/expiring", "lifecycle=", EXPIRE_ALL)
            client.close()

            ratios, kept, errors, spent = [], [], 0, 0.0
            # A flush of the store decides the p99 of the round that it falls into, so the median needs many.
            for number in range(2 * self.bench.rounds):
                with OpenLoad(cluster, everyone, rate, seconds, f"alone-{number}-") as alone:
                    pass
                # The worker notices within a second, while the load still warms up.
                set_paused(cluster, False)
                begin = time.monotonic()
                with OpenLoad(cluster, everyone, rate, seconds, f"beside-{number}-") as beside:
                    pass
                set_paused(cluster, True)
                spent += time.monotonic() - begin
                ratios.append(beside.figures["p99_us"] / alone.figures["p99_us"])
                kept.append(beside.figures["requests_per_second"] / alone.figures["requests_per_second"])
                errors += beside.figures["errors"]
                say(f"   p99 alone {alone.figures['p99_us'] / 1000:.1f} ms, beside {beside.figures['p99_us'] / 1000:.1f} ms")
            done = expired_count(cluster)
            if not 0 < done < objects:
                raise RuntimeError(f"{done} of {objects} objects expired, so the load did not always run beside the expiry")
            self.add(f"Expiry at {SHARE:.0%} load ({rate:.0f} PUT/s)", done / spent, "objects/s")
            self.add("Beside it, throughput of alone", statistics.median(kept), "ratio", 0.98, at_least=True)
            self.add("Beside it, p99 of alone", statistics.median(ratios), "ratio", 1.5)
            self.add("Beside it, errors", errors, "requests", 1)

            set_paused(cluster, False)
            begin = time.monotonic()
            wait_until(lambda: expired_count(cluster) == objects, 600, "all objects have expired")
            self.add("Expiry on an idle cluster", (objects - done) / (time.monotonic() - begin), "objects/s", 10_000, at_least=True)

    def encryption(self) -> None:
        say("== A bucket with SSE-S3 by default, compared with a plain one")
        size = (16 if self.bench.options.quick else 128) * MIB
        with Cluster(self.directory, has_users=True) as cluster:
            ports = cluster.s3_ports
            newest = cluster.status(0)["supported_version"]
            wait_until(lambda: all(cluster.status(member)["version"] == newest for member in range(3)), 30, "the version is raised")
            client = S3Client(address(cluster, 0))
            for bucket in ("plain", "encrypted"):
                client.create_bucket(bucket)
            client.request_as_sdk("PUT", "/encrypted", "encryption=", BUCKET_SETTINGS["encryption"])

            def small(kind: str, bucket: str) -> float:
                passes = 3 if kind == "get" else 1
                return float(load(kind, *ports, bucket=bucket, keys=5000, passes=passes, warm_up=0, seconds=60)["requests_per_second"])

            def large(transfer: Callable[[], object]) -> float:
                begin = time.monotonic()
                transfer()
                return size / MIB / (time.monotonic() - begin)

            self.in_turns("PUT of 1 KiB", "requests/s", 0.9, lambda name: small("put", name))
            self.in_turns("GET of 1 KiB", "requests/s", 0.9, lambda name: small("get", name))
            self.in_turns("large PUT", "MiB/s", 0.85, lambda name: large(lambda: client.put_long(f"/{name}/large", size)))
            self.in_turns("large GET", "MiB/s", 0.85, lambda name: large(lambda: client.get_long(f"/{name}/large")))
            client.close()

    def in_turns(self, what: str, unit: str, target: float, rate: Callable[[str], float]) -> None:
        """Many short rounds, in which the two buckets take turns at going first."""
        names = ["plain", "encrypted"]
        rounds = [{name: rate(name) for name in (names if number % 2 else names[::-1])} for number in range(3 * self.bench.rounds)]
        self.add(f"Encrypted {what}", statistics.median(rates["encrypted"] for rates in rounds), unit)
        ratio = statistics.median(rates["encrypted"] / rates["plain"] for rates in rounds)
        self.add(f"Encrypted {what}, of plain", ratio, "ratio", target, at_least=True)
