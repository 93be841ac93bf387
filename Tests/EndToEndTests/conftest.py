"""Fixtures that run the real server binary and give real clients for it.

RUSTFS_BINARY names the server (default: the release build of this checkout). Every server gets a fresh
directory and asks for port 0; its addresses are read from what it prints.
"""

import collections
import contextlib
import functools
import gc
import itertools
import os
import pathlib
import shutil
import subprocess
import tempfile

import botocore.parsers
import botocore.useragent
import pytest

import support.cluster
from support import post_mortem, shared_ceph
from support.clients import make_client
from support.cluster import ENVIRONMENT, Cluster
from support.mirrors import Copy
from support.outside import OutsideBucket
from support.server import Server, write_configuration
from support.sites import Sites

_names = itertools.count(1)
# Of servers that are told no other: several run at once.
os.environ["RUSTFS_GRPC_ADDRESS"] = "127.0.0.1:0"
CEPH_SOCKET = pytest.StashKey()
support.cluster.POLL_SECONDS_MAX = 0.1
support.cluster.IS_PATIENT = True
# Even a lone node waits for an election timeout at each start. It has no peer to miss, so a short one is safe on the slowest host.
# A test that adds members to such a cluster sets the timeout itself.
support.cluster.LONE_NODE_RAFT = {"election_timeout_ms": 300}
# boto3 spends much of a request in these two pure functions, mostly on arguments that it has seen before.
botocore.parsers.DEFAULT_TIMESTAMP_PARSER = functools.lru_cache(4096)(botocore.parsers.DEFAULT_TIMESTAMP_PARSER)
botocore.useragent.sanitize_user_agent_string_component = functools.lru_cache(botocore.useragent.sanitize_user_agent_string_component)


def pytest_configure(config):
    if hasattr(config, "workerinput"):
        config.stash[CEPH_SOCKET] = config.workerinput["ceph_socket"]
    else:
        run = contextlib.ExitStack()
        config.add_cleanup(run.close)
        config.stash[CEPH_SOCKET] = run.enter_context(shared_ceph.offer())


@pytest.hookimpl(optionalhook=True)
def pytest_configure_node(node):
    node.workerinput["ceph_socket"] = node.config.stash[CEPH_SOCKET]


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport():
    report = yield
    if report.failed:
        report.sections.extend(post_mortem.sections())
    return report


def pytest_terminal_summary(terminalreporter, config):
    """Makes --durations list the slowest files too."""
    if not config.option.durations:
        return
    files = collections.Counter()
    for report in itertools.chain.from_iterable(terminalreporter.stats.values()):
        if isinstance(report, pytest.TestReport):
            files[report.fspath] += report.duration
    terminalreporter.section("slowest files")
    for name, seconds in files.most_common(config.option.durations):
        terminalreporter.line(f"{seconds:.0f}s {name}")


def pytest_collectstart():
    gc.disable()


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(items):
    """Turns `long_but_first` into `long` before `-m` selects the tests."""
    seen = set()
    for item in items:
        if item.get_closest_marker("long_but_first") and not item.get_closest_marker("long"):
            if item.function in seen:
                item.add_marker("long")
            seen.add(item.function)


def pytest_collection_finish():
    # Spares the garbage collector from scanning all modules and tests again and again.
    gc.freeze()
    gc.enable()


@contextlib.contextmanager
def temporary_directory():
    path = pathlib.Path(tempfile.mkdtemp(prefix="rustfs-e2e-"))
    yield path
    shutil.rmtree(path, ignore_errors=True)


@pytest.fixture(scope="session")
def session_directory():
    with temporary_directory() as path:
        yield path


@pytest.fixture(scope="module")
def workspace():
    with temporary_directory() as path:
        yield path


@pytest.fixture(scope="session", autouse=True)
def quick_segments(session_directory):
    """Nodes that preload another library, such as those that lose power, fill their log segments as in production."""
    source, library = pathlib.Path(__file__).parent / "support" / "quick_segments.c", session_directory / "quick_segments.so"
    subprocess.run([shutil.which("cc") or "clang", "-shared", "-fPIC", "-o", library, source], check=True)
    ENVIRONMENT.setdefault("LD_PRELOAD", str(library))


@pytest.fixture(scope="session")
def server(session_directory):
    """One server that most tests share; tests keep apart by their bucket names."""
    instance = Server(session_directory / "shared", configuration=write_configuration(session_directory / "shared.yaml"))
    instance.start()
    yield instance
    instance.stop()
    assert instance.return_code == 0, instance.log_tail()


@pytest.fixture
def own_server(workspace):
    """A server of the test's own, not yet started; it may be killed, damaged and restarted."""
    number = next(_names)
    instance = Server(
        workspace / f"own-{number}", configuration=write_configuration(workspace / f"own-{number}.yaml")
    )
    yield instance
    instance.kill()
    shutil.rmtree(instance.data, ignore_errors=True)


@pytest.fixture
def own_cluster(workspace):
    """Makes clusters of the test's own, not yet started; their data goes with the test."""
    made = []

    def make(count=3, **options):
        made.append(Cluster(workspace / f"cluster-{next(_names)}", count, **options))
        return made[-1]

    yield make
    for each in made:
        each.close()
        shutil.rmtree(each.directory, ignore_errors=True)


@pytest.fixture
def own_sites(workspace):
    """Like `own_cluster`, for clusters with sites, spares and readers."""
    with contextlib.ExitStack() as made:

        def make(voters=None, **options):
            directory = workspace / f"sites-{next(_names)}"
            made.callback(shutil.rmtree, directory, ignore_errors=True)
            return made.enter_context(contextlib.closing(Sites(directory, voters, **options)))

        yield make


@pytest.fixture(scope="session")
def store_address(pytestconfig):
    """The real outside store: the one that RUSTFS_TEST_STORE names, or else a Ceph that all workers share."""
    return os.environ.get("RUSTFS_TEST_STORE") or shared_ceph.request(pytestconfig.stash[CEPH_SOCKET])


@pytest.fixture(scope="module")
def make_outside(store_address, workspace):
    """Makes buckets in the outside store that last as long as the module."""
    with contextlib.ExitStack() as made:
        yield lambda name="far", tls=None: made.enter_context(contextlib.closing(OutsideBucket(store_address, workspace, name, tls)))


@pytest.fixture
def outside(store_address, workspace):
    """A new bucket in the outside store, behind its own fault proxy."""
    with contextlib.closing(OutsideBucket(store_address, workspace)) as made:
        yield made


@pytest.fixture(scope="session")
def s3(server):
    return make_client(server)


@pytest.fixture(scope="session")
def alice(server):
    return make_client(server, "alice")


@pytest.fixture(scope="session")
def bob(server):
    return make_client(server, "bob")


@pytest.fixture
def bucket(s3):
    """A new bucket of the root user, emptied and removed afterwards."""
    name = f"bucket-{os.getpid()}-{next(_names)}"
    s3.create_bucket(Bucket=name)
    yield name
    empty_bucket(s3, name)
    s3.delete_bucket(Bucket=name)


def empty_bucket(client, name):
    for page in client.get_paginator("list_multipart_uploads").paginate(Bucket=name):
        for upload in page.get("Uploads", []):
            client.abort_multipart_upload(Bucket=name, Key=upload["Key"], UploadId=upload["UploadId"])
    for page in client.get_paginator("list_object_versions").paginate(Bucket=name):
        found = page.get("Versions", []) + page.get("DeleteMarkers", [])
        entries = [{"Key": entry["Key"], "VersionId": entry["VersionId"]} for entry in found]
        # XML cannot have every key.
        if len(entries) > 100 and all(entry["Key"].isprintable() for entry in entries):
            client.delete_objects(Bucket=name, Delete={"Objects": entries, "Quiet": True})
            continue
        for entry in entries:
            client.delete_object(Bucket=name, **entry)


@pytest.fixture(scope="module")
def mirror_target(workspace):
    server = Server(workspace / f"target-{next(_names)}", write_configuration(workspace / "target.yaml")).start()
    yield server
    server.kill()


@pytest.fixture
def make_copy(mirror_target):
    """Makes buckets for mirrors to copy into."""
    with contextlib.ExitStack() as made:

        def make(**options):
            copy = Copy(mirror_target, f"copy-{os.urandom(4).hex()}", **options)
            made.callback(copy.proxy.close)
            return copy

        yield make
