"""idle_locks.py BUCKET COUNT SECONDS ENDPOINT…: holds locks with the Python client, and prints what they cost while nothing happens."""

import sys
import threading
import time

from rustfs_metadata import Client


def measure(bucket: str, count: int, seconds: float, endpoints: list[str]) -> str:
    with Client(endpoints, access_key="rustfsadmin", secret_key="rustfsadmin") as client:
        before = threading.active_count()
        locks = [client.lock(bucket, f"shard-{number}") for number in range(count)]
        for lock in locks:
            lock.acquire()
        time.sleep(2)
        began, used, threads = time.monotonic(), time.process_time(), 0
        while time.monotonic() - began < seconds:
            threads = max(threads, threading.active_count() - before)
            time.sleep(0.1)
        load = (time.process_time() - used) / (time.monotonic() - began)
        errors = sum(not lock.is_held for lock in locks)
        client.delete_object(bucket, locks[0].key)
        deleted = time.monotonic()
        errors += not locks[0].wait_lost(30)
        return f"threads={threads} load={load} notice_seconds={time.monotonic() - deleted} errors={errors}"


if __name__ == "__main__":
    print(measure(sys.argv[1], int(sys.argv[2]), float(sys.argv[3]), sys.argv[4:]))
