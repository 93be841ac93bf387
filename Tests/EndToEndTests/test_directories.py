"""A node runs only on directories that belong together, and deletes no bodies on the word of a store that may be the wrong one."""

import json
import os
import shutil

import pytest
from support import bodies
from support.cluster import Cluster, wait_until

PLACES = {"data_dir": "data", "kv_path": "kv", "mx_path": "mx", "log_dir": "log", "snapshot_dir": "snapshots"}
BODY = os.urandom(140_000)


class Site:
    """One node with each directory in a place of its own."""

    def __init__(self, directory, engine):
        self.disks, self.engine = directory / "disks", engine
        self.paths = {setting: self.disks / name for setting, name in PLACES.items()}
        self.cluster = Cluster(directory, 1, replication={"bodies": "{orphan_grace: 1}"})
        self.node = self.cluster.nodes[0]

    def launch(self):
        self.node.data = self.paths["data_dir"]
        self.cluster.raft |= {"max_log_entries": 100, **{setting: self.paths[setting] for setting in ("log_dir", "snapshot_dir")}}
        self.cluster.extra = "  local:\n" + "".join(f"    {setting}: {self.paths[setting]}\n" for setting in ("kv_path", "mx_path"))
        self.cluster.write_configuration(self.node, engine=self.engine)
        self.node.log_path.unlink(missing_ok=True)
        self.node.start()

    def start(self):
        self.launch()
        self.cluster.wait_until_ready()
        return self

    def stop(self):
        assert self.node.stop() == 0

    def put(self, *keys, body=BODY):
        assert self.node.client().request("PUT", "/photos").status == 200
        for key in keys:
            assert bodies.put(self.node, f"/photos/{key}", body).status == 200
        return self

    def has(self, key, body=BODY):
        return bodies.get(self.node, f"/photos/{key}").body == body

    def files(self):
        """Everything on the disks. The lock's file has the id of the last process that took it."""
        return {path: path.is_dir() or path.name == "LOCK" or (path.stat().st_size, path.stat().st_mtime_ns) for path in self.disks.rglob("*")}

    def body_count(self):
        return len(list(self.paths["mx_path"].glob("??/??/*")))

    def refuses(self, setting, *words):
        before = self.files()
        self.launch()
        wait_until(lambda: self.node.ended() is not None or self.node.is_ready(), 60, self.node.log)
        assert self.node.kill() == 1, self.node.log()
        for each in (f"{self.paths[setting]} ({setting})", *words):
            assert each in self.node.log()
        assert self.files() == before

    def put_back(self, setting, copy):
        shutil.rmtree(self.paths[setting], ignore_errors=True)
        copy.rename(self.paths[setting])

    def forget_marks(self):
        """As a release without marks leaves the directories."""
        for path in [*self.disks.glob("*/MARK"), self.paths["data_dir"] / "DIRECTORIES"]:
            path.unlink()

    def wait_for_held(self, count):
        wait_until(lambda: bodies.metric(self.node, "held") == count, 60, self.node.log)


@pytest.fixture
def site(tmp_path):
    made = []

    def make(engine="local"):
        made.append(Site(tmp_path / f"site-{len(made)}", engine))
        return made[-1].start()

    yield make
    for each in made:
        each.cluster.close()


@pytest.mark.long_but_first
@pytest.mark.parametrize("engine, count", [("local", 3), ("replicated", 5)])
def test_a_directory_that_is_missing_empty_foreign_or_older_is_refused(site, tmp_path, engine, count):
    settings = list(PLACES)[:count]
    own, other = site(engine).put("first"), site(engine)
    own.stop()
    other.stop()
    older = shutil.copytree(own.disks, tmp_path / "older")
    own.start().put("second").node.kill()
    for setting in settings:
        path = own.paths[setting]
        kept = path.rename(tmp_path / "kept")
        own.refuses(setting, "is missing", "that its disk is mounted")
        path.mkdir()
        own.refuses(setting, "is empty", "that its disk is mounted", "If the original is lost")
        own.put_back(setting, other.paths[setting])
        own.refuses("kv_path" if setting == "data_dir" else setting, "belongs to a different node than data_dir")
        own.put_back(setting, older / path.name)
        own.refuses(setting, "is older than this node's other directories")
        own.put_back(setting, kept)
    assert own.start().has("first") and own.has("second")


@pytest.mark.long_but_first
@pytest.mark.parametrize("engine", ["local", "replicated"])
def test_a_copy_of_a_running_node_is_older_once_it_has_stopped(site, tmp_path, engine):
    own = site(engine).put("first")
    copy = shutil.copytree(own.paths["mx_path"], tmp_path / "copy")
    own.put("second").stop()
    own.put_back("mx_path", copy)
    own.refuses("mx_path", "is older")


@pytest.mark.long_but_first
@pytest.mark.parametrize("engine", ["local", "replicated"])
def test_a_copy_that_replaces_the_bodies_of_a_running_node_takes_no_writes(site, tmp_path, engine):
    own = site(engine).put("first")
    copy = shutil.copytree(own.paths["mx_path"], tmp_path / "copy")
    original = own.paths["mx_path"].rename(tmp_path / "original")
    own.put_back("mx_path", copy)
    assert bodies.put(own.node, "/photos/second", BODY).status >= 500
    own.stop()
    own.refuses("mx_path", "is older")
    own.put_back("mx_path", original)
    (own.paths["mx_path"] / "ACCEPT").touch()
    assert own.start().put("third").has("third") and own.has("first")


@pytest.mark.parametrize("engine", ["local", "replicated"])
def test_an_old_store_is_refused_after_a_stop_with_a_replaced_start_counter(site, tmp_path, engine):
    own = site(engine).put("first")
    mark, counter = own.paths["kv_path"] / "MARK", own.paths["mx_path"] / "START"
    old_mark = mark.read_bytes()
    os.replace(shutil.copy(counter, tmp_path), counter)
    own.stop()
    mark.write_bytes(old_mark)
    (own.paths["mx_path"] / "ACCEPT").touch()
    own.refuses("kv_path", "is older")


@pytest.mark.long
@pytest.mark.parametrize("engine", ["local", pytest.param("replicated", marks=pytest.mark.long)])
def test_a_worker_fails_until_the_bodies_are_back_in_place(site, tmp_path, engine):
    own = site(engine).put("first")

    def worker():
        workers = json.loads(own.node.admin("/workers")[1])["workers"]
        return next(each for each in workers if each["name"] == "body-directory")

    original = own.paths["mx_path"].rename(tmp_path / "original")
    wait_until(lambda: worker()["state"] == "failing", 60, worker)
    assert "another directory has taken its place" in str(worker())
    own.put_back("mx_path", original)
    wait_until(lambda: worker()["state"] == "idle", 60, worker)
    own.put("second").stop()
    assert own.start().has("first") and own.has("second")


@pytest.mark.parametrize("fate", ["replaced", "emptied", "shortened"])
def test_an_upload_fails_if_another_program_tampers_with_its_file(site, tmp_path, fate):
    own = site().put("first")
    temporary = own.paths["mx_path"] / "tmp"
    with bodies.PiecewisePut(own.node, "/photos/first", 2 << 20) as upload:
        upload.send(bytes(3 << 19))
        (path,) = wait_until(lambda: list(temporary.iterdir()), 60, "the body is being written")
        # The node writes nothing more until the rest arrives.
        wait_until(lambda: path.stat().st_size > 1 << 20, 60, "the first batch is in the file")
        if fate == "replaced":
            os.replace(shutil.copy(path, tmp_path), path)
        else:
            os.truncate(path, 0 if fate == "emptied" else 1 << 19)
        upload.send(bytes(1 << 19))
        assert upload.reply().status == 500
    assert own.has("first") and "truncated the file of an upload" in own.node.log()


def test_uploads_survive_the_removal_of_the_empty_temporary_directory(site, tmp_path):
    own = site().put("first")
    root = own.paths["mx_path"]
    (root / "tmp").rmdir()
    assert own.put("second").has("second") and "recreated the directory for uploads" in own.node.log()
    # The mount point of a disk that has gone stays empty.
    root.rename(tmp_path / "original")
    root.mkdir()
    assert bodies.put(own.node, "/photos/third", BODY).status >= 500
    assert not list(root.iterdir())


@pytest.mark.long_but_first
@pytest.mark.parametrize("engine", ["local", "replicated"])
def test_a_lost_start_counter_can_be_accepted(site, engine):
    own = site(engine).put("first")
    counter, accept = own.paths["mx_path"] / "START", own.paths["mx_path"] / "ACCEPT"
    for number, damage in enumerate([counter.unlink, lambda: counter.write_bytes(bytes(20))]):
        own.stop()
        damage()
        own.launch()
        wait_until(lambda: own.node.ended() is not None, 60, own.node.log)
        assert own.node.kill() == 1 and f"create the file {accept}" in own.node.log()
        accept.touch()
        assert own.start().put(f"new-{number}", body=BODY[::-1]).has("first")
    assert own.body_count() == 3


@pytest.mark.long
def test_an_accepted_old_copy_of_the_bodies_does_not_overwrite_newer_ones(own_cluster, tmp_path):
    cluster = own_cluster().start()
    node = cluster.nodes[0]
    directory = node.data / "metadata/mx"
    assert node.client().request("PUT", "/photos").status == 200
    assert node.stop() == 0
    copy = shutil.copytree(directory, tmp_path / "copy")
    cluster.wait_until_ready(nodes=[node.start()])
    assert bodies.put(node, "/photos/first", BODY).status == 200
    assert node.stop() == 0
    shutil.rmtree(directory)
    shutil.copytree(copy, directory)
    (directory / "ACCEPT").touch()
    cluster.wait_until_ready(nodes=[node.start()])
    assert bodies.put(node, "/photos/second", bytes(len(BODY))).status == 200
    assert [bodies.get(each, "/photos/first").body == BODY for each in cluster.nodes] == [True] * 3


def test_directories_can_be_moved_and_a_single_node_becomes_a_replica(site):
    own = site().put("first")
    for engine in ("local", "replicated", "replicated"):
        own.stop()
        for setting, path in own.paths.items():
            if path.exists():
                own.paths[setting] = path.rename(f"{path}-moved")
        own.engine = engine
        assert own.start().has("first")
    assert "foreign" not in own.node.log()


def test_an_empty_store_beside_bodies_is_refused_before_there_are_marks(site):
    own, other = site().put("first"), site()
    for each in (own, other):
        each.stop()
        each.forget_marks()
    own.put_back("kv_path", other.paths["kv_path"])
    own.refuses("kv_path", "is empty")


def test_a_single_node_goes_on_without_a_lost_directory_when_it_is_told_to(site):
    own = site().put("small", body=b"small")
    for setting in ("data_dir", "mx_path"):
        own.stop()
        shutil.rmtree(own.paths[setting])
        own.refuses(setting, f"create the empty file {own.paths[setting]}/ACCEPT")
        own.paths[setting].mkdir()
        (own.paths[setting] / "ACCEPT").touch()
        assert own.start().has("small", b"small") and own.put("large").has("large")
        assert not (own.paths[setting] / "ACCEPT").exists()


def test_a_replica_goes_on_without_its_snapshots_but_never_without_its_log(site):
    own = site("replicated").put(*range(110), body=b"small")
    wait_until(lambda: list(own.paths["snapshot_dir"].glob("*-*/manifest")), 60, "a snapshot")

    def lose(setting):
        own.stop()
        shutil.rmtree(own.paths[setting])
        own.paths[setting].mkdir()
        (own.paths[setting] / "ACCEPT").touch()

    lose("snapshot_dir")
    assert own.start().has(109, b"small")
    lose("log_dir")
    own.refuses("log_dir", "replace this node")


def test_an_accepted_old_store_deletes_nothing_and_the_right_one_can_come_back(site, tmp_path):
    own = site().put("first")
    own.stop()
    old = shutil.copytree(own.paths["kv_path"], tmp_path / "old")
    own.start().put("second").stop()
    right = own.paths["kv_path"].rename(tmp_path / "right")
    for store, held, words in ((old, 1, "are held back"), (right, 0, "no longer held back")):
        own.put_back("kv_path", store)
        (own.paths["kv_path"] / "ACCEPT").touch()
        own.start()
        wait_until(lambda words=words: words in own.node.log(), 60, own.node.log)
        own.wait_for_held(held)
        assert own.has("second") == (not held)
        own.stop()


@pytest.mark.long_but_first
@pytest.mark.parametrize("engine", ["local", "replicated"])
def test_implausibly_many_orphans_are_kept_until_the_operator_gives_them_up(site, engine):
    own, other = site(engine).put("first"), site().put(*range(40))
    own.stop()
    for directory in other.paths["mx_path"].glob("??"):
        shutil.copytree(directory, own.paths["mx_path"] / directory.name, dirs_exist_ok=True)
    own.start().wait_for_held(40)
    if engine == "replicated":
        wait_until(lambda: own.node.log().count("bodies were compared with the state") >= 4, 60, "the grace time is over")
        assert own.node.status()["bodies"]["held"] == 40
    assert own.body_count() == 41
    assert [f"{own.paths['mx_path']}/SWEEP" in line for line in own.node.log().splitlines() if "level=error" in line] == [True]
    (own.paths["mx_path"] / "SWEEP").touch()
    wait_until(lambda: own.body_count() == 1, 60, own.node.log)
    own.wait_for_held(0)
    assert own.has("first") and not {"HELD", "SWEEP"} & set(os.listdir(own.paths["mx_path"]))


def test_a_single_node_refuses_data_of_a_newer_release(site):
    own = site().put("first")
    own.stop()
    own.node.environment = {"RUSTFS_TEST_CLUSTER_VERSION": "1000"}
    own.start().stop()
    own.node.environment = {}
    for engine in ("local", "replicated"):
        own.engine = engine
        own.refuses("data_dir", "written by a newer release", "data version 1000")
    # What keeps out the releases that know no marks.
    assert (own.paths["data_dir"] / "IDENTITY").read_bytes()[:12] == b"RFSMNODE\x02\0\0\0"


def test_a_link_to_a_master_key_that_is_not_mounted_is_not_replaced(own_server, tmp_path):
    assert own_server.start().stop() == 0
    link = own_server.data / "master.key"
    link.unlink()
    link.symlink_to(tmp_path / "unmounted/master.key")
    with pytest.raises(RuntimeError, match="does not lead to a file"):
        own_server.start()
    assert link.is_symlink()
