"""What the Python client needs to run for months: many locks, outages, new keys, new members and timeouts."""

import contextlib
import datetime
import threading
import types
from concurrent.futures import ThreadPoolExecutor

import grpc
import pytest
import test_python_coordination as shared
from support.clients import make_client, make_user
from support.cluster import wait_until
from support.rpc import messages as m
from support.server import USERS
from test_python_client import connect
from test_python_coordination import entries, lose, refuse

# isort: split
import rustfs_metadata as r
from rustfs_metadata import _members, _node

pool, relay = shared.pool, shared.relay


@pytest.fixture
def client(server, bucket, pool):
    """It never takes a slow server for a frozen one, which would end a listing, and leave a resumed download without a level."""
    with connect(server, timeout=120, failover_timeout=60) as client:
        yield client


def stall(context):
    ended = threading.Event()
    if context.add_callback(ended.set):
        ended.wait(300)
    lose(context)


class Scripted:
    """A node that answers each method with the given messages."""

    def __init__(self, pool, address="127.0.0.1:0", **answers):
        self.calls, self.is_down = [], False
        self.answers = {"GetFeatures": [m.GetFeaturesResponse(transaction_ends=True)], "GetBucket": [m.GetBucketResponse()], **answers}
        self.server = grpc.server(pool, [self])
        self.grpc_address = f"127.0.0.1:{self.server.add_insecure_port(address)}"
        self.server.start()

    def belong(self, cluster, members):
        named = [m.Member(node_id=id(each), endpoint=each.grpc_address) for each in members]
        self.answers["GetFeatures"] = [m.GetFeaturesResponse(transaction_ends=True, cluster_id=cluster, members=named, node_id=id(self))]

    def service(self, details):
        name = details.method.rpartition("/")[2]

        def answer(requests, context):
            if next(requests, None) is None:
                return
            self.calls.append(name)
            if name not in self.answers:
                context.abort(grpc.StatusCode.UNIMPLEMENTED, name)
            if self.is_down:
                refuse(context)
            yield from (each.SerializeToString() for each in self.answers[name])

        return grpc.stream_stream_rpc_method_handler(answer)


@pytest.fixture
def scripted(pool, monkeypatch):
    monkeypatch.setattr(_members, "_PAUSE_SECONDS", 0.02)
    with contextlib.ExitStack() as stack:

        def make(**answers):
            node = Scripted(pool, **answers)
            stack.callback(node.server.stop, None)
            return node

        yield make


def test_an_entry_without_a_lease_holds_nothing_and_is_kept(server, client, bucket, pool):
    early, late = "l/" + "a" * 32, "l/" + "b" * 32
    client.put_object(bucket, early, b"copy")
    assert client.election(bucket, "l").leader() is None
    lock = client.lock(bucket, "l")
    assert lock.acquire(False)
    with connect(server, keys=make_user(server, bucket, {"Action": "s3:*"})) as other:
        assert not other.lock(bucket, "l").acquire(False)
    # From now on, the client hears of entries from its watch, which does not show leases.
    for blocking in (False, True):
        lock.release()
        client.put_object(bucket, late, b"copy")
        assert pool.submit(lock.acquire, blocking).result(60)
    assert [each.key for each in entries(client, bucket, 3)] == [early, late, lock.key]


def test_a_standby_waits_through_an_outage(relay, client, bucket, pool):
    with connect(relay) as second:
        unary = second._nodes.unary

        def shorten_stalls(name, request, answer, timeout, **options):
            """The calls that must succeed keep their usual timeout."""
            return unary(name, request, answer, 0.5 if relay.before.get(name, [])[:1] == [stall] else timeout, **options)

        second._nodes.unary = shorten_stalls
        with client.lock(bucket, "l", ttl=600):
            standby = pool.submit(second.election(bucket, "l", ttl=600).campaign)
            waiting = entries(client, bucket, 2)[1]
            relay.before.update(GrantLease=[stall], PutObject=[lambda _: None, stall])
            client.revoke_lease(waiting.lease)
            wait_until(lambda: standby.done() or not relay.before["PutObject"], 60, "failed attempts to join again")
        assert standby.result(60)
    with connect(relay, timeout=0.1) as stranger, pytest.raises(r.Unavailable):
        relay.before["GetFeatures"] = [refuse] * 100
        pool.submit(stranger.lock(bucket, "l").acquire).result(60)


def test_a_standby_waits_through_an_outage_after_a_move(scripted, pool):
    node = scripted()
    node.belong("old", [node])
    with connect(node, timeout=0.2) as client:
        wait_until(lambda: client.get_bucket("b", timeout=60) and client._nodes.members.current.cluster_id, 60, "the cluster is known")
        node.belong("new", [node])
        wait_until(lambda: client._nodes.members.move_count, 60, "the move")
        node.is_down = True
        standby = pool.submit(client.lock("b", "l").acquire)
        with pytest.raises(TimeoutError):
            standby.result(1)


def test_a_client_returns_to_its_cluster_from_a_single_node(scripted, server, bucket):
    node = scripted()
    node.belong("7", [node])
    with connect(node, server, discover=False) as client:
        members = client._nodes.members
        assert client.supports_coordination(timeout=60)
        node.is_down = True
        assert client.get_bucket(bucket) and members.move_count == 1
        node.is_down = False
        assert members.note_features(members.nodes[0], members.nodes[0].features(), float("inf"))
        assert members.current.cluster_id == "7"


def test_held_locks_share_their_threads_and_notice_a_loss(client, bucket):
    earlier, lease = set(threading.enumerate()), client.lease(600)
    locks = [client.lock(bucket, f"shard-{number}", lease=lease) for number in range(105)]
    assert all(lock.acquire(False) for lock in locks)
    client.set_object_tags(bucket, locks[-1].key, {"a": "b"})
    assert locks[-1].wait_lost(60)
    wait_until(lambda: len(set(threading.enumerate()) - earlier) < 10, 60, "few threads")
    with client.transaction() as t:
        for lock in locks[1:]:
            t.delete_object(bucket, lock.key)
    assert all(lock.wait_lost(60) for lock in locks[1:]) and locks[0].is_held


def test_watches_leases_and_locks_outlive_their_keys(server, client, bucket):
    iam, keys = make_client(server, "root", "iam"), [make_user(server, bucket, {"Action": "s3:*"})]
    with contextlib.ExitStack() as stack:
        # None gets the new keys through another's call.
        a, b, c = (stack.enter_context(r.Client([server.grpc_address], credentials=lambda: r.Credentials(*keys[-1]))) for _ in range(3))
        watch, lock, lease = a.watch(bucket, prefixes="k"), b.lock(bucket, "l", ttl=600), c.lease(600)
        lock.acquire()
        new = iam.create_access_key(UserName=bucket)["AccessKey"]
        keys.append((new["AccessKeyId"], new["SecretAccessKey"]))
        iam.delete_access_key(UserName=bucket, AccessKeyId=keys[0][0])
        expires = lease._expires
        with c._keeper.changed:
            c._keeper._schedule(lease, 0)
        client.put_object(bucket, "k", b"")
        assert next(watch).key == "k"
        wait_until(lambda: lease.is_lost or lease._expires > expires, 60, "a renewal")
        assert lock.is_held and not lease.is_lost
        lock.release()
        iam.delete_access_key(UserName=bucket, AccessKeyId=keys[1][0])
        with pytest.raises(r.Unauthenticated):
            next(watch)


def test_standbys_and_observers_wait_for_keys_that_come_late(server, bucket, pool):
    iam, keys, fetches = make_client(server, "root", "iam"), [make_user(server, bucket, {"Action": "s3:*"})], []

    def provide():
        fetches.append(keys[-1])
        return r.Credentials(*keys[-1])

    with r.Client([server.grpc_address], credentials=provide, timeout=60) as late:
        leaders = late.election(bucket, "l").observe()
        assert late.supports_coordination() and next(leaders) is None
        new = iam.create_access_key(UserName=bucket)["AccessKey"]
        iam.delete_access_key(UserName=bucket, AccessKeyId=keys[0][0])
        standby, observer = pool.submit(late.election(bucket, "l", ttl=600).campaign, b"late"), pool.submit(next, leaders)
        wait_until(lambda: standby.done() or len(fetches) > 2, 60, "the old keys are provided again")
        keys.append((new["AccessKeyId"], new["SecretAccessKey"]))
        assert standby.result(60) and observer.result(60).value == b"late"
        # Keys that are never replaced end the wait.
        iam.delete_access_key(UserName=bucket, AccessKeyId=keys[1][0])
        late._nodes.timeout = 1
        for call in [pool.submit(late.lock(bucket, "other").acquire), pool.submit(next, leaders)]:
            assert isinstance(call.exception(60), r.Unauthenticated)


def test_new_credentials_come_early_but_not_into_a_retry(server, relay, bucket):
    soon = datetime.datetime.now(datetime.UTC) + datetime.timedelta(hours=1)
    given = [r.Credentials(*USERS["root"], expires=soon), r.Credentials(*USERS["bob"])]
    with r.Client([relay.grpc_address], credentials=lambda: given.pop(0)) as client:

        def expire(context):
            client._nodes.keys._due -= 3600
            client._nodes.keys._expires -= 3600
            lose(context)

        relay.after["PutObject"] = [expire]
        assert client.put_object(bucket, "k", b"", if_absent=True).revision and not given
        with pytest.raises(r.PermissionDenied):
            client.get_object(bucket, "k")
    given = [r.Credentials("unknown", "hidden")]
    assert "hidden" not in repr(given)
    with r.Client([server.grpc_address], credentials=given.pop) as client, pytest.raises(r.Unavailable):
        client.get_bucket(bucket, timeout=0.2)


def test_calls_to_a_stalled_node_end_at_their_timeout(relay, client, bucket, pool):
    large = bytes(200_000)
    client.put_object(bucket, "k", large)
    for name in ("ListObjects", "ListObjectVersions", "Watch", "UploadObject"):
        relay.before[name] = [stall] * 10
    with connect(relay, timeout=600) as slow:
        relay.after["DownloadObject"] = [lambda _: None] + [stall] * 10
        for call in [
            pool.submit(*each, timeout=0.3) for each in (
                (slow.list_objects, bucket), (slow.list_object_versions, bucket), (slow.watch, bucket), (slow.get_object, bucket, "k"),
                (slow.put_object, bucket, "k", large), (slow.upload_object, bucket, "k", iter([large])),
                (slow.election(bucket, "l").leader,))
        ]:
            assert isinstance(call.exception(60), (r.Unavailable, r.OutcomeUnknown))
        assert slow.get_bucket(bucket, timeout=float("inf")).name == bucket


@pytest.mark.parametrize("relay", [[("grpc.http2.max_ping_strikes", 0)]], ids=["answers all pings"], indirect=True)
def test_a_watch_leaves_a_node_that_reports_no_progress(server, relay, client, bucket, pool):
    relay.after["Watch"] = [lambda _: None, stall]
    with connect(relay, server, failover_timeout=1.5) as astray:
        watch = astray.watch(bucket)
        client.put_object(bucket, "k", b"")
        assert pool.submit(next, watch).result(60).key == "k"


def test_only_members_of_the_same_cluster_are_used(scripted):
    given, stranger, hidden, member = nodes = [scripted() for _ in range(4)]
    for node in nodes:
        node.belong("theirs" if node is stranger else "ours", nodes)
    hidden.is_down = True
    with connect(given) as client:
        client.get_bucket("b")
        wait_until(lambda: client.endpoints == [given.grpc_address, member.grpc_address], 60, "the member is learned")
        given.is_down = True
        client.get_bucket("b")
        member.belong("theirs", nodes)
        with pytest.raises(r.Unavailable):
            client.get_bucket("b", timeout=0.3)
    assert ["GetBucket" in node.calls for node in nodes[1:]] == [False, False, True]


@pytest.mark.parametrize("call", [
    lambda client: client.put_object("b", "k", b"", timeout=0.3),
    lambda client: client.put_object("b", "k", b"", write=r.WriteConsistency.EVENTUAL, timeout=0.3),
    lambda client: client.put_object("b", "k", bytes(200_000), timeout=0.3),
    lambda client: client.list_objects("b", timeout=0.3),
    lambda client: client.watch("b", timeout=0.3),
    lambda client: client.keep_alive(1, timeout=0.3),
], ids=["put", "eventual put", "upload", "listing", "watch", "keep-alive"])
@pytest.mark.parametrize("is_during_the_call", [False, True])
def test_an_address_that_passes_to_another_cluster_gets_no_request(scripted, call, is_during_the_call):
    given, member = nodes = [scripted(), scripted()]
    for node in nodes:
        node.belong("ours", nodes)
    strangers = []

    def take_over():
        member.server.stop(None).wait()
        strangers.append(scripted(address=member.grpc_address, GetFeatures=[m.GetFeaturesResponse(cluster_id="theirs")]))

    with connect(given) as client:
        assert client.supports_coordination()
        wait_until(lambda: len(client.endpoints) == 2, 60, "the member is learned")
        given.server.stop(None).wait()
        client.get_bucket("b")
        if is_during_the_call:
            learned, caller = client._nodes.members.nodes[1], threading.current_thread()
            check = learned._check

            def take_over_after(*arguments):
                check(*arguments)
                if threading.current_thread() is caller:
                    take_over()

            learned._check = take_over_after
        else:
            take_over()
        with pytest.raises((r.Unavailable, r.OutcomeUnknown)):
            call(client)
    assert {name for each in strangers for name in each.calls} <= {"GetFeatures"}


def test_transfers_that_wait_for_their_check_hold_up_no_other_call(scripted, pool, monkeypatch):
    monkeypatch.setattr(_node, "_UNCHECKED_COUNT_MAX", 1)
    renewed = m.KeepAliveResponse(results=[{"lease": 1, "ttl_ms": 5000}])
    given, _ = nodes = [scripted(), scripted(ListObjects=[m.ListObjectsResponse()], KeepAlive=[renewed])]
    for node in nodes:
        node.belong("ours", nodes)
    with connect(given) as client, contextlib.ExitStack() as stack:
        wait_until(lambda: client.get_bucket("b") and len(client.endpoints) == 2, 60, "the member is learned")
        learned, waits, has_room = client._nodes.members.nodes[1], threading.Event(), threading.Event()
        stack.callback(has_room.set)
        check = learned._check

        def wait_for_room(channel, timeout):
            if channel in learned._transfers:
                waits.set()
                has_room.wait()
            check(channel, timeout)

        learned._check = wait_for_room
        given.server.stop(None).wait()
        pool.submit(client.list_objects, "b")
        assert waits.wait(60) and client.get_bucket("b") and client.keep_alive(1) == 5


@pytest.mark.parametrize(("tls", "discover", "count"), [(False, None, 3), (True, None, 5), (False, True, 5)])
def test_other_hosts_are_learned_only_with_tls_or_on_request(tls, discover, count):
    given, *others = "127.0.0.1:1", "127.0.0.2:1", "[::1]:1", "localhost:2", "192.0.2.1:1", "127.0.0.1.invalid:1"
    # The client makes no call, so it connects to none of them.
    with connect(types.SimpleNamespace(grpc_address=given), tls=tls, discover=discover) as client:
        chosen = client._nodes.members._candidates([m.Member(endpoint=each, tls=tls) for each in (given, *others)])
    assert [each.endpoint for each in chosen] == others[:count]


@pytest.mark.parametrize("endpoint", ["user:hidden@127.0.0.1:1", "https://user:hidden@127.0.0.1", "dns:///user:hidden@127.0.0.1:1"])
def test_a_secret_in_an_endpoint_is_not_echoed(endpoint):
    with pytest.raises(ValueError, match="without credentials") as refused:
        r.Client(["127.0.0.1:1", endpoint], access_key="a", secret_key="b")
    assert "hidden" not in str(refused.value)


def test_a_given_endpoint_wins_over_learned_ones_even_if_it_was_never_named(scripted):
    standby, old = nodes = [scripted(), scripted()]
    for node in nodes:
        node.belong("old", [old])
    with connect(standby, discover=True) as client:
        wait_until(lambda: client.get_bucket("b") and len(client.endpoints) == 2, 60, "the old site is learned")
        standby.is_down = True
        surveys = old.calls.count("GetFeatures")
        wait_until(lambda: client.get_bucket("b") and old.calls.count("GetFeatures") > surveys + 3, 60, "surveys at the old site")
        client.get_bucket("b")
        standby.belong("new", [standby])
        standby.is_down = False
        wait_until(lambda: client.endpoints == [standby.grpc_address], 60, "the promotion is followed")


def test_a_proxy_is_bypassed_only_on_request_and_while_it_is_down(scripted):
    proxy, member = scripted(), scripted()
    for node in (proxy, member):
        node.belong("ours", [member])
    with connect(proxy) as client:
        client.get_bucket("b")
        wait_until(lambda: proxy.calls.count("GetFeatures") > 1, 60, "a finished survey")
    assert member.calls == []
    with connect(proxy, discover=True) as client:
        wait_until(lambda: client.get_bucket("b") and len(client.endpoints) == 2, 60, "the member is learned")
        proxy.is_down = True
        client.get_bucket("b")
        proxy.calls, proxy.is_down = [], False
        wait_until(lambda: client.get_bucket("b") and "GetBucket" in proxy.calls, 60, "the return to the proxy")


@pytest.mark.long
def test_a_client_outlives_the_only_node_that_it_was_given(own_cluster):
    cluster = own_cluster().start()
    leader = cluster.wait_for_leader()
    given = next(node for node in cluster.nodes if node is not leader)
    with connect(types.SimpleNamespace(grpc_address=f"localhost:{given.grpc_port}")) as client:
        client.create_bucket("app")
        eventual = r.WriteConsistency.EVENTUAL
        wait_until(lambda: client.put_object("app", "k", b"", write=eventual).consistency == "eventual", 60, "an eventual write")
        with client.lock("app", "l", ttl=600), client.watch("app", prefixes="news") as watch:
            wait_until(lambda: {node.grpc_address for node in cluster.nodes if node is not given} <= set(client.endpoints), 40, "members")
            given.kill()
            client.put_object("app", "news", b"")
            assert next(watch).key == "news"
            client.put_object("app", "large", bytes(200_000))
            assert client.get_object("app", "large").body == bytes(200_000) and client.keep_alive(client.lease(600))
            # More calls than a connection has room for must not keep each other's checks out.
            with ThreadPoolExecutor(150) as crowd:
                assert all(crowd.map(client.get_bucket, ["app"] * 150))


def test_end_keys_empty_prefixes_and_whole_transactions(client, bucket):
    watch = client.watch(bucket, kinds=[r.ChangeKind.OBJECT_CREATED], with_bodies=True)
    with client.transaction() as t:
        t.check_empty(bucket, "d/")
        for number in range(10, 30):
            t.put_object(bucket, f"d/{number}", bytes(120_000))
        t.set_object_tags(bucket, "d/10", {"a": "b"})
    with pytest.raises(r.PreconditionFailed), client.transaction() as t:
        t.check_empty(bucket, "d/")
    assert [len(change.body) for change in next(watch.transactions())] == [120_000] * 20
    for listing in (client.list_objects, client.list_object_versions):
        assert [each.key for each in listing(bucket, end_before="d/12")] == ["d/10", "d/11"]


def test_an_outage_does_not_split_a_transaction(scripted):
    def message(*places, is_open):
        changes = [m.Change(key=f"{index}.{offset}", position={"index": index, "offset": offset}) for index, offset in places]
        return m.WatchResponse(changes=changes, position=changes[-1].position, mid_transaction=is_open)

    node = scripted(Watch=[message((1, 0), (2, 0), is_open=True)])
    with connect(node) as client, client.watch("b") as watch:
        assert [change.key for change in next(watch.transactions())] == ["1.0"]
        node.answers["Watch"] = [message((2, 1), (3, 0), is_open=False)]
        assert watch.position.index == 1 and [change.key for change in next(watch.transactions())] == ["2.0", "2.1"]


def test_answers_say_their_level(client, bucket):
    put = client.put_object(bucket, "k", bytes(200_000))
    assert client.put_object(bucket, "c", b"", if_absent=True, write=r.WriteConsistency.EVENTUAL).consistency == put.consistency == "strong"
    assert client.delete_object(bucket, "c", write=r.WriteConsistency.CONFIGURED).consistency == "strong"
    for read, level in (
        (r.Linearizable(), "linearizable"), (r.Configured(), "linearizable"), (r.Eventual(), "eventual"),
        (r.BoundedStaleness(5000), "bounded=5000"),
    ):
        list(listing := client.list_objects(bucket, read=read))
        answers = listing, client.head_object(bucket, "k", read=read), client.get_object(bucket, "k", read=read).info
        assert [each.consistency for each in (*answers, client.get_bucket(bucket, read=read))] == [level] * 4


@pytest.mark.parametrize("features", [None, m.GetFeaturesResponse(coordination=True)], ids=["bac53a4", "eacc0c1e"])
def test_a_server_before_1_0_0_gets_no_request(scripted, features):
    old = scripted(GetFeatures=[features])
    if not features:
        del old.answers["GetFeatures"]
    with connect(old) as client:
        assert not client.supports_coordination()
        for call in (
            lambda: client.put_object("b", "k", b"", if_revision=0),
            lambda: client.put_object("b", "k", bytes(200_000)),
            lambda: client.put_object("b", "k", b"", write=r.WriteConsistency.EVENTUAL),
            lambda: client.list_objects("b", end_before="k", read=r.Eventual()),
            lambda: client.watch("b"),
            lambda: client.keep_alive(1),
            client.lease,
        ):
            with pytest.raises(r.Unsupported, match=r"1\.0\.0 or later"):
                call()
    assert set(old.calls) == {"GetFeatures"}


def test_a_weak_read_does_not_wait_for_features_that_need_a_quorum(scripted):
    """They do until the node has applied cluster version 14."""
    node = scripted()
    serve, held = node.service, grpc.unary_unary_rpc_method_handler(lambda _, context: stall(context))
    node.service = lambda details: held if details.method.endswith("/GetFeatures") else serve(details)
    with r.Client([node.grpc_address, "127.0.0.1:1"], access_key="a", secret_key="b", timeout=15) as client:
        client.get_bucket("b", read=r.Eventual())
        with pytest.raises(r.Unavailable):
            client.get_bucket("b", timeout=0.3)
    assert node.calls == ["GetBucket"]


def test_a_weak_read_goes_to_a_node_that_refuses_its_features_without_a_quorum(scripted, monkeypatch):
    node = scripted()
    del node.answers["GetFeatures"]
    monkeypatch.setattr(_node, "error_of", lambda *_, **__: r.Unavailable("No quorum.", code="SlowDown"))
    with r.Client([node.grpc_address, "127.0.0.1:1"], access_key="a", secret_key="b", timeout=15) as client:
        client.get_bucket("b", read=r.Eventual())
    assert node.calls.count("GetBucket") == 1
