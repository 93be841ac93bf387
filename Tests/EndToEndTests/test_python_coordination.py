"""Revisions, leases, locks, elections and failover in the Python client."""

import concurrent.futures
import contextlib
import datetime
import os
import signal
import threading
import time

import grpc
import pytest
from support.cluster import wait_until
from support.server import freeze
from test_python_client import connect

# isort: split
import rustfs_metadata as r
from rustfs_metadata import _contenders, _nodes


@pytest.fixture
def pool():
    with concurrent.futures.ThreadPoolExecutor(12) as pool:
        yield pool


@pytest.fixture
def client(server, bucket, pool):
    """Closed before the pool, which ends the calls that a failed test leaves waiting."""
    with connect(server) as client:
        yield client


class Relay:
    """Passes calls on to a server. `before` and `after` hold, by method, what happens to the next calls and answers."""

    def __init__(self, server, options=()):
        self.calls, self.before, self.after = [], {}, {}
        self.channel = grpc.insecure_channel(server.grpc_address)
        self.server = grpc.server(concurrent.futures.ThreadPoolExecutor(16), [self], options=options)
        self.grpc_address = f"127.0.0.1:{self.server.add_insecure_port('127.0.0.1:0')}"
        self.server.start()

    def service(self, details):
        name = details.method.rpartition("/")[2]

        def relay(requests, context):
            self.calls.append((name, dict(details.invocation_metadata).get("x-rustfs-attempt")))
            if self.before.get(name):
                self.before[name].pop(0)(context)
            call = self.channel.stream_stream(details.method)(requests, metadata=details.invocation_metadata)
            context.add_callback(call.cancel)
            try:
                for answer in call:
                    if self.after.get(name):
                        self.after[name].pop(0)(context)
                    yield answer
            except grpc.RpcError:
                context.set_trailing_metadata(call.trailing_metadata())
                context.abort(call.code(), call.details())

        return grpc.stream_stream_rpc_method_handler(relay)


def lose(context):
    context.abort(grpc.StatusCode.UNAVAILABLE, "Connection reset by peer")


def refuse(context):
    context.abort(grpc.StatusCode.UNAVAILABLE, "failed to connect to all addresses")


@pytest.fixture
def relay(server, request):
    relay = Relay(server, getattr(request, "param", ()))
    yield relay
    relay.server.stop(None)
    relay.channel.close()


def entries(client, bucket, count):
    """Waits until the lock `l` has so many contenders, and returns them in order."""
    found = []

    def is_complete():
        found[:] = sorted(client.list_objects(bucket, prefix="l/", delimiter="/"), key=lambda each: each.revision)
        return len(found) == count

    wait_until(is_complete, 20, f"{count} contenders")
    return found


def test_every_write_takes_and_returns_revisions(client, bucket):
    def set_attributes(revision):
        with client.transaction() as t:
            t.set_attributes(bucket, "k", r.Attributes(content_type="a/b"), if_revision=revision)
            t.get_object(bucket, "k")
            t.head_object(bucket, "none")
        assert (t.results[1].data, t.results[1].info.revision, t.results[2]) == (b"small", t.revisions[0], None)
        return t.results[1].info

    client.put_object(bucket, "other", b"small")
    current = 0
    for write in (
        lambda revision: client.put_object(bucket, "k", bytes(200_000), if_revision=revision),
        lambda revision: client.set_object_tags(bucket, "k", {"a": "b"}, if_revision=revision),
        lambda revision: client.rename_object(bucket, "other", "k", if_revision=revision),
        set_attributes,
        lambda revision: client.delete_object(bucket, "k", if_revision=revision),
    ):
        with pytest.raises(r.PreconditionFailed) as refused:
            write(current + 1)
        assert refused.value.revision == current
        previous, current = current, write(current).revision
        assert current > previous


def test_external_parts_are_read_back_and_released(client, bucket):
    moment = datetime.datetime(2020, 1, 1, tzinfo=datetime.UTC)
    bodies = tuple(r.ExternalBody(f"{bucket}/{number}".encode(), 5 << 20, "ab" * 16) for number in (1, 2))
    watch, lease = client.watch(bucket, with_bodies=True), client.grant_lease(60)
    upload = client.create_multipart_upload(bucket, "k", modified=moment)
    client.complete_multipart_upload(upload, [client.upload_part(upload, *each) for each in enumerate(bodies, 1)], lease=lease)
    found, (listed,) = client.get_object(bucket, "k"), client.list_objects(bucket, with_bodies=True)
    assert found.body == listed.body == next(watch).body == bodies
    assert (found.info.modified, found.info.lease, listed.lease) == (moment, lease, lease)
    assert client.keep_alive(lease) == 60 and client.get_lease(lease, with_objects=True).objects == ((bucket, "k"),)
    assert client.revoke_lease(lease) == 1 and next(watch).lease_ended
    with pytest.raises(r.NotFound, match="NoSuchLease"):
        client.keep_alive(lease)
    released = list(client.list_released_bodies(bucket))
    assert {each.description for each in released} == {each.description for each in bodies}
    assert client.count_released_bodies(bucket) == 2
    assert client.acknowledge_released_bodies(bucket, [*range(1, 1000), *released]) == 2


def test_a_write_whose_answer_is_lost_takes_effect_once(relay, client, bucket, monkeypatch):
    with connect(relay) as astray:
        for name, body in (("PutObject", b""), ("UploadObject", bytes(200_000))):
            relay.after[name] = [lose, lose]
            assert astray.put_object(bucket, name, body, if_absent=True).revision == client.head_object(bucket, name).revision
            assert [attempt for called, attempt in relay.calls if called == name] == [None, "1", "2"]
        relay.before["PutObject"] = [lose] + [refuse] * 100
        with pytest.raises(r.OutcomeUnknown):
            astray.put_object(bucket, "k", b"", timeout=0.3)
        monkeypatch.setattr(_nodes, "RETRY_SECONDS_MAX", 0)
        relay.before["DeleteObject"] = [lose]
        with pytest.raises(r.OutcomeUnknown):
            astray.delete_object(bucket, "k")


def test_a_lease_that_cannot_be_renewed_is_lost_before_it_expires(relay, client, bucket):
    relay.before["KeepAlive"] = [lose] * 1000
    watch = client.watch(bucket, kinds=[r.ChangeKind.OBJECT_DELETED])
    with connect(relay) as astray, astray.lease(2) as lease:
        client.put_object(bucket, "k", b"", lease=lease)
        assert next(watch).lease_ended and lease.is_lost
        with pytest.raises(r.LeaseLost, match="Connection reset"):
            astray.lock(bucket, "l", lease=lease).acquire()


def test_a_lock_is_fair_and_fences_a_holder_that_lost_it(client, bucket, pool):
    turns, waiters = [], []

    def take_turn(number):
        with client.lock(bucket, "l") as lock:
            turns.append((number, lock.token))

    holder = client.lock(bucket, "l")
    client.put_object(bucket, "l/nested/no-contender", b"")
    assert client.lock(bucket, "l/nested").acquire(False) and holder.acquire(False)
    assert not client.lock(bucket, "l").acquire(False)
    for number in range(3):
        waiters.append(pool.submit(take_turn, number))
        waiting = entries(client, bucket, number + 2)
    # The first waiter loses its entry just as its turn comes, and goes to the end.
    with client.transaction() as t:
        t.delete_object(bucket, holder.key)
        t.delete_object(bucket, waiting[1].key)
    for waiter in waiters:
        waiter.result(20)
    assert [number for number, _ in turns] == [1, 2, 0] and holder.token < turns[0][1] < turns[1][1] < turns[2][1]
    assert not holder.is_held
    with pytest.raises(r.PreconditionFailed), client.transaction() as t:
        holder.guard(t)
    with pytest.raises(r.LockLost):
        holder.release()


def test_locks_reuse_their_lease_and_watch_and_leave_nothing_behind(relay, client, bucket, monkeypatch):
    earlier = set(threading.enumerate())
    with connect(relay) as counted:
        for _ in range(3):
            relay.calls.clear()
            with counted.lock(bucket, "l", ttl=600) as lock:
                lease = client.head_object(bucket, lock.key).lease
        assert [name for name, _ in relay.calls] == ["PutObject", "DeleteObject"]
        monkeypatch.setattr(_contenders, "_IDLE_SECONDS", 0)
        wait_until(lambda: not any(each.name.startswith("rustfs-") for each in set(threading.enumerate()) - earlier), 20, "no threads")
        with pytest.raises(r.NotFound):
            client.get_lease(lease)


def test_an_entry_is_removed_after_an_interrupt_or_a_failed_release(relay, client, bucket):
    def interrupt(*_):
        raise KeyboardInterrupt

    with connect(relay) as astray, astray.lease(600) as lease:
        with astray.lock(bucket, "l", lease=lease):
            previous = signal.signal(signal.SIGUSR1, interrupt)
            relay.after["PutObject"] = [lambda _: signal.pthread_kill(threading.main_thread().ident, signal.SIGUSR1)]
            with pytest.raises(KeyboardInterrupt):
                astray.lock(bucket, "l", lease=lease).acquire(timeout=20)
            signal.signal(signal.SIGUSR1, previous)
            relay.before["DeleteObject"] = [lambda context: context.abort(grpc.StatusCode.RESOURCE_EXHAUSTED, "full")]
        assert entries(client, bucket, 0) == [] and not lease.is_lost


def test_a_waiter_lists_again_when_its_position_is_lost(relay, client, bucket):
    request = _contenders.m.WatchRequest(buckets=[bucket], after={"history": 1, "index": 1})
    holder = client.lock(bucket, "l")
    holder.acquire()

    def change_history(context):
        entries(client, bucket, 2)
        holder.release()
        call = relay.channel.unary_stream("/rustfs.metadata.v1.Metadata/Watch")(
            request.SerializeToString(), metadata=context.invocation_metadata())
        context.set_trailing_metadata(call.trailing_metadata())
        context.abort(call.code(), call.details())

    relay.before["Watch"] = [change_history]
    with connect(relay) as astray:
        assert astray.lock(bucket, "l").acquire(timeout=20)
    assert relay.calls.count(("ListObjects", None)) == 2


def test_an_election_is_observed(server, client, bucket, pool):
    client.set_bucket_versioning(bucket, r.Versioning.ENABLED)
    second = client.election(bucket, "l")
    leaders = second.observe()
    assert next(leaders) is None
    with connect(server) as other:
        first = other.election(bucket, "l", ttl=600)
        assert first.campaign(b"first") and next(leaders) == r.Leader(first.key, first.token, b"first")
        campaign = pool.submit(second.campaign, b"second")
        entries(client, bucket, 2)
        assert second.leader().value == b"first" and not second.is_leader
    assert campaign.result(20) and next(leaders).value == b"second" and not first.is_leader
    second.resign()
    assert next(leaders) is None


def test_more_watches_than_one_connection_carries(client, bucket, pool):
    watches = pool.submit(lambda: [client.watch(bucket) for _ in range(110)]).result(20)
    client.put_object(bucket, "k", b"")
    assert {next(watch).key for watch in watches} == {"k"}


@pytest.mark.long
def test_an_idle_watch_stays_within_the_ping_limit_of_a_proxy(relay, client, bucket, pool):
    def count_watches():
        relay.calls.clear()
        with connect(relay) as proxied:
            change = pool.submit(next, proxied.watch(bucket))
            time.sleep(5.5)
            client.put_object(bucket, "k", b"")
            assert change.result(20).key == "k"
        return relay.calls.count(("Watch", None))

    # Too many pings would end the watch every time. A stalled machine ends it too, because a ping is answered late.
    assert any(count_watches() == 1 for _ in range(4))


def test_writes_that_cannot_be_repeated_wait_through_a_pause(server, bucket, pool):
    with connect(server, failover_timeout=1.5) as client:
        writes = [
            lambda: client.put_object(bucket, "a", b"", write=r.WriteConsistency.EVENTUAL),
            lambda: client.upload_object(bucket, "b", iter([b"once"])),
        ]
        assert all(write() for write in writes)
        freeze(server.process)
        try:
            calls = [pool.submit(write) for write in writes]
            time.sleep(2)
        finally:
            server.process.send_signal(signal.SIGCONT)
        assert [call.exception(20) for call in calls] == [None, None]


def test_late_health_checks_do_not_end_a_transfer_that_moves(relay, bucket):
    relay.before["Check"] = [lambda context: context.abort(grpc.StatusCode.DEADLINE_EXCEEDED, "late")] * 100

    class Source:
        def __iter__(self):
            while relay.calls.count(("Check", None)) < 2:
                time.sleep(0.02)
                yield b"x"

    with connect(relay) as proxied:
        proxied.upload_object(bucket, "k", Source())
    assert [name for name, _ in relay.calls].count("UploadObject") == 1


def test_a_forked_child_leaves_the_locks_of_its_parent_alone(client, bucket, monkeypatch):
    with client.lease(600) as lease, client.lock(bucket, "l", lease=lease) as lock:
        # A real fork is not safe while other tests' gRPC threads run.
        with monkeypatch.context() as child:
            child.setattr(os, "getpid", os.getppid)
            assert lease.is_lost and not lock.is_held
            for call in (client.lease, client.lock(bucket, "other").acquire, lock.release):
                with pytest.raises(RuntimeError):
                    call()
            lease.revoke()
            client.close()
        assert lock.is_held and client.head_object(bucket, lock.key).lease == lease.id


@pytest.mark.long
def test_every_kind_of_call_leaves_a_frozen_leader(own_cluster, pool):
    cluster = own_cluster().start()
    leader, body = cluster.wait_for_leader(), bytes(200_000)
    nodes = sorted(cluster.nodes, key=lambda node: node is not leader)
    with contextlib.ExitStack() as stack:
        # Each call has a client of its own, so that none learns of the frozen node from another.
        a, b, c, d, e, f, g = clients = [stack.enter_context(connect(*nodes)) for _ in range(7)]
        a.create_bucket("cold")
        for each in clients:
            each.put_object("cold", "large", body)
        watch, lease = e.watch("cold", prefixes="k"), f.lease(12)
        holder = f.lock("cold", "l", lease=lease)
        holder.acquire()
        waiter = pool.submit(g.lock("cold", "l").acquire)
        entries(a, "cold", 2)
        freeze(leader.process)
        expires = _nodes.now() + lease.remaining
        for call in [
            pool.submit(a.put_object, "cold", "k", b"", if_absent=True),
            pool.submit(b.upload_object, "cold", "up", body, if_absent=True),
            pool.submit(lambda: c.download_object("cold", "large").read() == body),
            pool.submit(lambda: list(d.list_objects("cold"))),
            pool.submit(lambda: next(watch).key == "k"),
        ]:
            assert call.result(25)
        wait_until(lambda: lease.is_lost or _nodes.now() + lease.remaining > expires + 1, 20, "a renewal")
        assert holder.is_held and not waiter.done()
        holder.release()
        assert waiter.result(25)
