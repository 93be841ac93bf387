"""One Ceph for all workers of a pytest run. The main process starts it when a worker first asks, and stops it at the end."""

import contextlib
import multiprocessing.connection
import secrets
import threading

from support.ceph import Ceph


@contextlib.contextmanager
def offer():
    """Yields the name of a socket, to be passed to `request`."""
    name = f"\0rustfs-metadata-test-ceph-{secrets.token_hex(8)}"
    ending = threading.Event()

    def serve(listener):
        answer = None
        with listener, contextlib.ExitStack() as running:
            while (worker := listener.accept()) and not ending.is_set():
                try:
                    answer = answer or running.enter_context(Ceph()).address
                except Exception as error:  # noqa: BLE001 - Every test that needs Ceph reports it.
                    answer = f"Ceph did not start: {error}"
                with worker, contextlib.suppress(ConnectionError):
                    worker.send_bytes(answer.encode())

    thread = threading.Thread(target=serve, args=(multiprocessing.connection.Listener(name, backlog=64),), daemon=True)
    thread.start()
    try:
        yield name
    finally:
        ending.set()
        with contextlib.suppress(ConnectionError):
            multiprocessing.connection.Client(name).close()
        thread.join()


def request(name):
    """Waits until Ceph runs, and returns its address."""
    with multiprocessing.connection.Client(name) as connection:
        answer = connection.recv_bytes().decode()
    assert answer.startswith("http://"), answer
    return answer
