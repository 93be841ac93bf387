"""The manual's commands for backups and restores, and those of the packaged jobs, run by an unprivileged user."""

import contextlib
import json
import os
import pathlib
import re
import secrets
import shutil
import signal
import subprocess
import tempfile

import pytest
import yaml
from releases.__main__ import write_access, write_objects
from releases.contents import describe
from releases.controls import CUSTOMER_KEY, put, write_locked
from support.admin import ADMIN_BINARY, ask
from support.clients import make_client
from support.clock import Clock, build_library
from support.cluster import BINARY, ENVIRONMENT, ROOT, Cluster, wait_until
from support.keyring import encryption_section
from support.outside import stores_section
from support.server import Server, write_configuration

PAGES = "guide/backup.md", "guide/restore.md", "reference/backup.md", "reference/packages.md"
MANUAL = "".join((ROOT / "docs" / page).read_text() for page in PAGES)
TOKEN = secrets.token_hex(32)
AS_USER = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"] if os.getuid() == 0 else []
# Root's TMPDIR may be closed to that user.
REACHABLE = "/tmp" if AS_USER else None
CREATE = "rustfs-admin metadata snapshot create"
WEBHOOK = "notifications: {webhooks: [{name: archive, url: 'http://127.0.0.1:%d/'}]}\n"


def blocks(heading, language="sh"):
    section = MANUAL.split(f"# {heading}\n")[1].split("\n##")[0]
    return re.findall(rf"```{language}\n(.*?)```", section, re.DOTALL)


def hand_over(path):
    if AS_USER:
        subprocess.run(["chown", "-hR", "65534:65534", path], check=True)


class Installation:
    """Nodes, of which the first has the Debian package's paths below `root`."""

    def __init__(self, root, programs, target):
        self.root, self.programs, self.cluster = root, programs, None
        self.backups, self.etc = root / "var/backups/rustfs-metadata", root / "etc/rustfs-metadata"
        for directory in self.backups, self.etc, root / "var/lib":
            directory.mkdir(parents=True)
        (self.etc / "admin-token").write_text(TOKEN)
        (example,) = blocks("Schedule backups", "ini")
        example = example.replace("https://s3.example.com", target.s3_url).replace("…", "rustfsadmin")
        self.environment = dict(line.split("=") for line in example.splitlines())
        self.environment |= {"PATH": f"{programs}:/usr/bin:/bin", "HOME": str(root), "AWS_EC2_METADATA_DISABLED": "true"}

    def start(self, count=1, extra=""):
        self.cluster = Cluster(
            self.root / "nodes", count, admin={"token": f'"{TOKEN}"'}, extra=extra,
            data_directories={1: self.root / "var/lib/rustfs-metadata"})
        self.node = self.cluster.nodes[0]
        if count == 1:
            self.cluster.write_configuration(self.node, engine="local")
        for node in self.cluster.nodes:
            node.command_prefix = [*AS_USER, "sh", "-c", f'exec {self.programs}/rustfs-metadata "$@"']
            node.environment = {"LD_PRELOAD": str(self.programs / "preload.so")}
        (self.etc / "server.yaml").symlink_to(self.node.configuration_path)
        self.environment["RUSTFS_ADMIN_ENDPOINT"] = f"http://127.0.0.1:{self.node.admin_port}"
        hand_over(self.root)
        self.cluster.start()
        return make_client(self.node)

    def run(self, script, succeeds=True, token=True):
        script = re.sub(r"(?<=[ =])/(?=etc/|var/)", f"{self.root}/", script).replace("/usr/bin/rustfs", "rustfs")
        done = subprocess.run(
            [*AS_USER, "bash", "-ec", script], env=self.environment | ({"RUSTFS_ADMIN_TOKEN": TOKEN} if token else {}),
            cwd=self.backups, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=300, check=False)
        assert (done.returncode == 0) == succeeds, script + done.stdout + done.stderr
        return done.stdout

    def destroy(self):
        for node in self.cluster.nodes:
            node.kill()
            shutil.rmtree(node.data)


@pytest.fixture(scope="module")
def programs():
    """The user may not be able to reach the checkout."""
    with tempfile.TemporaryDirectory(dir=REACHABLE) as name:
        directory = pathlib.Path(name)
        directory.chmod(0o755)
        for file, source in ("rustfs-metadata", BINARY), ("rustfs-admin", ADMIN_BINARY), ("preload.so", ENVIRONMENT["LD_PRELOAD"]):
            shutil.copyfile(source, directory / file)
            (directory / file).chmod(0o755)
        yield directory


@pytest.fixture(scope="module")
def target(workspace):
    server = Server(workspace / "target", write_configuration(workspace / "target.yaml", "lifecycle: {day_seconds: 1}\n")).start()
    make_client(server).create_bucket(Bucket="backups")
    yield server
    server.kill()


@contextlib.contextmanager
def installation(programs, target):
    with tempfile.TemporaryDirectory(dir=REACHABLE) as root:
        made = Installation(pathlib.Path(root), programs, target)
        try:
            yield made
        finally:
            if made.cluster:
                made.cluster.close()


@pytest.fixture
def fresh(programs, target):
    with installation(programs, target) as made:
        yield made


@pytest.fixture(scope="module")
def single(programs, target):
    """A single node, with one daily backup that grows old while the tests run."""
    with installation(programs, target) as made:
        s3 = made.start()
        s3.create_bucket(Bucket="files")
        s3.put_object(Bucket="files", Key="large", Body=os.urandom(1 << 20))
        made.run(f"{CREATE} --self-contained --to $RUSTFS_BACKUP_TO")
        yield made


def last_backup(node):
    return ask(node, "GET", "/metadata/status")[1].get("last_backup", {})


def metric(node):
    return float(re.search(r"(?m)^rustfs_metadata_backup_age_seconds (\S+)", node.admin("/metrics")[1])[1])


def stored(target, prefix):
    return {each["Key"]: each["Size"] for each in make_client(target).list_objects_v2(Bucket="backups", Prefix=prefix).get("Contents", [])}


def recorded(node):
    """The status leaves the backup out if the node is slow to read it."""
    return wait_until(lambda: last_backup(node), 60, "a recorded backup")


def test_the_commands_of_the_timer_and_the_cron_job_store_a_backup(single, target):
    unit = dict(re.findall(r"(?m)^(\w+)=(.*)", (ROOT / "ops/systemd/rustfs-backup.service").read_text()))
    job = yaml.safe_load((ROOT / "ops/kubernetes/kubernetes-backup.yaml").read_text())
    (container,) = job["spec"]["jobTemplate"]["spec"]["template"]["spec"]["containers"]
    commands = {"timer": f"{unit['Environment']} {unit['ExecStart']}", "job": re.sub(r"\$\((\w+)\)", r"$\1", " ".join(container["args"]))}
    for name, command in commands.items():
        before = recorded(single.node)
        single.run(f"RUSTFS_BACKUP_TO=s3://backups/{name}/; {command}", token=name == "job")
        after = recorded(single.node)
        assert after["id"] != before["id"] and list(stored(target, f"{name}/").values()) == [after["bytes"]]
        assert not after["differential"], "a scheduled backup must not rely on a base that nobody has read"


def test_the_compose_service_retries_soon_then_waits_a_day_and_stops_on_a_signal(single):
    *shell, script = yaml.safe_load((ROOT / "ops/compose/compose-backup.yaml").read_text())["services"]["backup"]["command"]
    # The target becomes writable during the second pause.
    single.run("mkdir -m 500 compose; touch pauses")
    sleep = 'sleep() { case $1 in 20) chmod 700 compose ;; 86400) exec sh -c "echo $1 >>pauses; exec sleep 600" ;; esac; echo $1 >>pauses; }\n'
    environment = single.environment | {"RUSTFS_ADMIN_TOKEN": TOKEN, "RUSTFS_BACKUP_TO": "compose/"}
    command = [*AS_USER, "busybox", *shell, sleep + script.replace("$$", "$")]
    with subprocess.Popen(command, env=environment, cwd=single.backups, start_new_session=True) as service:
        try:
            pauses = single.backups / "pauses"
            wait_until(lambda: "86400" in pauses.read_text(), 120, pauses.read_text)
            assert pauses.read_text().split()[:2] == ["10", "20"]
            service.terminate()
            assert service.wait(60) == 0
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(service.pid, signal.SIGKILL)
    assert [file.stat().st_size for file in (single.backups / "compose").iterdir()] == [recorded(single.node)["bytes"]]


def test_no_job_repeats_a_backup_that_was_written_but_is_incomplete():
    assert "\nRestartPreventExitStatus=3\n" in (ROOT / "ops/systemd/rustfs-backup.service").read_text()
    job = yaml.safe_load((ROOT / "ops/kubernetes/kubernetes-backup.yaml").read_text())["spec"]["jobTemplate"]["spec"]
    assert job["podFailurePolicy"]["rules"] == [{"action": "FailJob", "onExitCodes": {"operator": "In", "values": [3]}}]
    *shell, script = yaml.safe_load((ROOT / "ops/compose/compose-backup.yaml").read_text())["services"]["backup"]["command"]
    stand_ins = "incomplete() { return 3; }; sleep() { echo $1; kill -9 $$; }\n"
    command = ["busybox", *shell, stand_ins + script.replace("$$", "$").replace("rustfs-admin", "incomplete")]
    assert subprocess.run(command, capture_output=True, text=True, timeout=60, check=False).stdout.split() == ["86400"]


def test_only_a_good_backup_counts_and_it_grows_old_across_restarts(fresh):
    s3, node = fresh.start(), fresh.node
    s3.create_bucket(Bucket="files")
    put(s3, "files", "large")
    for number, options in enumerate(("--path $PWD/{} --without-data", "--path $PWD/{} --with-data --consistency eventual",
                                      "--to {} --without-data", "--to {} --consistency eventual", "--to - | cat >{}")):
        fresh.run(f"set -o pipefail; {CREATE} {options.format(f'{number}.snap')}")
        assert metric(node) == float("inf"), options
    fresh.run(f"{CREATE} --to s3://no-such-bucket/", succeeds=False)
    wait_until(lambda: "Last good backup: none" in fresh.run("rustfs-admin metadata status"), 60, "the status has no backup")

    good = json.loads(fresh.run(f"{CREATE} --path $PWD/good.snap --output json"))
    assert metric(node) < 3600
    node.kill()
    clock = Clock(build_library(fresh.root), fresh.root / "clock")
    clock.set_error(37 * 3600)
    hand_over(fresh.root)
    node.environment = clock.environment
    fresh.cluster.start()
    assert recorded(node)["id"] == good["id"] and metric(node) // 3600 == 37
    wait_until(lambda: re.search(r"backup: 1\.5 d ago .*OVERDUE", fresh.run("rustfs-admin metadata status")), 60, "it is overdue")


@pytest.mark.long
def test_everything_returns_after_the_loss_of_all_nodes_and_the_outside_store(fresh, outside, target):
    key_file = shutil.copy(outside.secret_key_file, fresh.etc)
    extra = encryption_section(fresh.etc / "keyring") + WEBHOOK % target.address[1]
    stores = stores_section(outside.settings(secret_key_file=key_file))
    s3, nodes = fresh.start(3, extra + stores), fresh.cluster.nodes
    write_locked(s3)
    fresh.run("rustfs-admin bucket place --default --in far; rustfs-admin bucket place --bucket locked --in local")
    write_objects(nodes[0])
    put(s3, "plain", "sealed", ServerSideEncryption="AES256")
    (shell,), (create,) = blocks("Administer the node"), blocks("Create a backup")
    fresh.run(shell + create, token=False)

    user = write_access(nodes[0])
    put(s3, "plain", "customer key", **CUSTOMER_KEY)
    put(s3, "locked", "later")
    s3.delete_object(Bucket="plain", Key="large")
    fresh.run("rustfs-admin quota set --bucket plain --bytes 1GiB")
    fresh.run(*blocks("Differential backups"))
    size = (fresh.backups / "monday.snap").stat().st_size
    assert size < (fresh.backups / "full.snap").stat().st_size / 4
    fresh.cluster.wait_until_equal()
    assert {(last["bytes"], last["differential"]) for last in map(recorded, nodes)} == {(size, True)}
    assert "backup-" not in fresh.run("rustfs-admin store claims")

    def everything(node):
        client = make_client(node)
        return describe(node, user) | {
            "customer key": client.get_object(Bucket="plain", Key="customer key", **CUSTOMER_KEY)["Body"].read(),
            "lock": client.get_object_lock_configuration(Bucket="locked")["ObjectLockConfiguration"],
            "quotas": [(each["name"], each["max_bytes"], each["used_bytes"]) for each in ask(node, "GET", "/quotas", token=TOKEN)[1]["quotas"]],
        }

    before = everything(nodes[0])
    assert len(outside.segments()) > 5
    fresh.destroy()
    for key in outside.keys(part=""):
        outside.delete(key)
    for node in nodes:
        node.configuration_path.write_text(node.configuration_path.read_text().replace(stores, ""))
    fresh.cluster.start()
    (restore,) = blocks("Recover from a total loss")
    (example,) = blocks("Schedule backups", "ini")
    settings = "\n".join(f"{name}={fresh.environment[name]}" for name in re.findall(r"(?m)^\w+", example))
    fresh.run(f"mkdir -p cluster/n1; echo '{settings}' >cluster/n1/backup.env")
    make_client(target).upload_file(str(fresh.backups / "monday.snap"), "backups", "kept/monday.snap")
    # As in the guide, the shell's own variables are for the cluster.
    restore = f"export AWS_ENDPOINT_URL={nodes[0].s3_url}\n" + re.sub(r"daily/\S+\.snap", "kept/monday.snap --base full.snap --yes", restore)
    # The doctor comes last, and objects only to the default keys that this test uses.
    assert re.findall(r"^FAILURE \((\w+)", fresh.run(restore, succeeds=False), re.MULTILINE) == ["credentials"]
    assert everything(nodes[2]) == before
    put(make_client(nodes[1]), "plain", "after the restore")
    assert not outside.keys()


@pytest.mark.long
def test_restic_forgets_old_backups_but_never_for_a_broken_one(single):
    daily, restore = blocks("With restic")
    single.environment |= {"RESTIC_REPOSITORY": str(single.root / "restic"), "RESTIC_PASSWORD": "for this test"}
    single.run(f"restic init; {CREATE} --to - | restic backup --stdin --stdin-filename rustfs.snap --tag rustfs")
    first = recorded(single.node)["id"]
    put(make_client(single.node), "files", "newer")
    single.run(daily)
    good, contents = recorded(single.node)["id"], describe(single.node, None)
    assert good != first

    single.run('rustfs-admin() { command rustfs-admin "$@" | head -c 100000; }\n' + daily, succeeds=False)
    single.run("restic() { cat >/dev/null; false; }\n" + daily, succeeds=False)
    assert recorded(single.node)["id"] == good
    *kept, broken = json.loads(single.run("restic snapshots --json"))
    # One for each day, and midnight may have passed.
    assert broken["tags"] == ["rustfs-unfinished"] and len(kept) == len({each["time"][:10] for each in kept})

    single.destroy()
    single.run(restore.replace("--tag rustfs ", ""), succeeds=False)
    assert good in single.run(restore)
    single.cluster.start()
    assert describe(single.node, None) == contents


def test_the_lifecycle_rule_removes_old_backups_and_abandoned_uploads_and_the_rest_still_restores(single, target):
    s3, contents = make_client(target), describe(single.node, None)
    single.run(f"{CREATE} --self-contained --to s3://backups/monthly/kept.snap")
    s3.create_multipart_upload(Bucket="backups", Key="daily/crashed.snap")
    assert stored(target, "daily/")
    s3.put_bucket_lifecycle_configuration(Bucket="backups", LifecycleConfiguration=json.loads(*blocks("Delete old backups", "json")))
    wait_until(lambda: not stored(target, "daily/") and not s3.list_multipart_uploads(Bucket="backups").get("Uploads"), 120, "expiry")
    single.destroy()
    single.run("rustfs-metadata restore --from s3://backups/monthly/kept.snap --data-dir /var/lib/rustfs-metadata")
    single.cluster.start()
    assert describe(single.node, None) == contents
