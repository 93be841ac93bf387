"""The life of the package and the tarball in a fresh Debian 12, booted with systemd."""

import json
import os
import shutil
import subprocess
import time

import pytest
from machines import DEB, PUBLIC_KEYS, TARBALL, Machine, host, wait_until

NAME = "rustfs-metadata"
ETC = "/etc/rustfs-metadata"
DATA = "/var/lib/rustfs-metadata"
BACKUPS = "/var/backups/rustfs-metadata"
TIMER = "rustfs-backup.timer"
READY = "http://127.0.0.1:9100/health/ready"


@pytest.fixture(scope="module")
def pristine(scratch):
    root = scratch / "pristine"
    host("debootstrap", "--variant=minbase", "--include=systemd-sysv,dbus,curl,openssl", "bookworm", root)
    shutil.copy(DEB, root / "first.deb")
    shutil.copy(TARBALL, root)
    # The booted system has no network. It installs only what the package asks for.
    host("chroot", root, "sh", "-ec", "apt-get update; apt-get install -y --download-only --no-install-recommends /first.deb")
    host("dpkg-deb", "--raw-extract", DEB, scratch / "next")
    host("sed", "-i", "s/^Version: .*/&+next/", scratch / "next/DEBIAN/control")
    host("dpkg-deb", "-Znone", "--build", scratch / "next", root / "next.deb")
    return root


@pytest.fixture
def debian(pristine, scratch):
    root = scratch / "debian"
    shutil.rmtree(root, ignore_errors=True)
    host("cp", "-a", pristine, root)
    # Without systemd on this machine, nobody makes a unit for the container.
    unit = [] if os.path.isdir("/run/systemd/system") else ["--keep-unit"]
    with subprocess.Popen(["systemd-nspawn", "--boot", "--private-network", "--register=no", "--link-journal=no", *unit,
                           "--directory", root], stdin=subprocess.DEVNULL) as nspawn:
        try:
            init = wait_until(lambda: host.attempt("pgrep", "-P", str(nspawn.pid), "-x", "systemd").stdout.strip())
            machine = Machine("nsenter", "--all", f"--target={init}", "env", "-i", "PATH=/usr/sbin:/usr/bin")
            wait_until(lambda: machine.succeeds("systemctl", "is-active", "multi-user.target"))
            yield machine
        finally:
            nspawn.terminate()


def test_install_upgrade_remove_and_purge(debian):
    def apt(*arguments):
        return debian("apt-get", "-y", "--no-install-recommends", *arguments)

    def unit(name):
        return debian("systemctl", "show", "--value", "-p", name, NAME)

    def keys_when_ready():
        wait_until(lambda: debian.answers(READY))
        return dict(line.split("=") for line in debian("cat", f"{ETC}/credentials").splitlines())

    # The first installation.
    said = apt("install", "/first.deb")
    keys = keys_when_ready()
    seconds = time.monotonic() - int(unit("InactiveExitTimestampMonotonic")) / 1e6
    print(f"ready {seconds:.2f} s after the start")
    assert seconds < 10
    assert f"{ETC}/credentials" in said and keys["RUSTFS_SECRET_KEY"] not in said
    assert unit("UnitFileState") == "enabled"
    assert debian("ps", "-o", "user=", unit("MainPID")) == "rustfs"
    assert debian("sh", "-c", f"cd {ETC}; stat -c '%n %U:%G %a' *").splitlines() == [
        "admin-token root:rustfs 640", "credentials root:root 600", "metrics-token root:rustfs 640", "server.yaml root:rustfs 640"]
    assert debian("dpkg", "--verify", NAME) == ""
    assert debian.s3("first", put="", keys=keys) == debian.s3("first/hour", put="kept", keys=keys) == ""
    assert "InvalidAccessKeyId" in debian.s3("first/hour", keys=PUBLIC_KEYS)
    assert debian.attempt("rustfs-admin", "user", "list").returncode == 77
    debian("rustfs-admin", "user", "list", "--token-file", f"{ETC}/admin-token")
    before = unit("MainPID")
    debian("systemctl", "reload", NAME)
    assert debian.answers(READY) and unit("MainPID") == before

    # The timer is off at first, and its service works inside the sandbox.
    assert not debian.succeeds("systemctl", "is-enabled", TIMER)
    debian("sh", "-c", f"umask 077; echo RUSTFS_BACKUP_TO={BACKUPS}/ >{ETC}/backup.env")
    debian("systemctl", "start", "rustfs-backup")
    backup = debian("find", BACKUPS, "-name", "*.snap", "-user", "rustfs")
    debian("systemctl", "enable", "--now", TIMER)
    wait_until(lambda: "last_backup" in debian("rustfs-admin", "metadata", "status", "--output", "json"))
    debian("systemctl", "stop", NAME)
    debian("find", DATA, "-mindepth", "1", "-delete")
    debian("runuser", "-u", "rustfs", "--", NAME, "restore", "--from", backup, "--config", f"{ETC}/server.yaml", "--data-dir", DATA)
    debian("systemctl", "start", NAME)
    assert debian.s3("first/hour", keys=keys_when_ready()) == "kept"
    before = unit("MainPID")

    # An upgrade restarts the node, and keeps the rest.
    debian("sed", "-i", "1i # mine", f"{ETC}/server.yaml")
    apt("install", "/next.deb")
    assert keys_when_ready() == keys and unit("MainPID") != before
    assert debian.s3("first/hour", keys=keys) == "kept"
    assert debian("head", "-1", f"{ETC}/server.yaml") == "# mine"

    # A removal can be undone.
    apt("remove", NAME)
    assert not debian.succeeds("pgrep", "-u", "rustfs")
    apt("install", "/next.deb")
    assert keys_when_ready() == keys
    debian("systemctl", "is-active", TIMER)

    # What the operator has turned off stays off.
    for command, state in ("stop", "enabled"), ("disable", "disabled"):
        debian("systemctl", command, NAME)
        apt("install", "--reinstall", "/next.deb")
        assert (unit("ActiveState"), unit("UnitFileState")) == ("inactive", state)

    # A purge leaves only the objects and the backups, and new keys own them.
    debian("systemctl", "enable", "--now", NAME)
    debian("rm", f"{ETC}/backup.env")
    assert "are kept" in apt("purge", NAME)
    debian("test", "-s", backup)
    assert not debian.succeeds("pgrep", "-u", "rustfs")
    assert debian("find", "/etc", "/usr", "/var/lib", "-name", "*rustfs*", "-prune") == "/var/lib/rustfs-metadata"
    apt("install", "/first.deb")
    new_keys = keys_when_ready()
    assert new_keys != keys and debian.s3("first/hour", keys=new_keys) == "kept"


def test_the_tarball_leads_to_a_cluster_in_which_the_doctor_finds_nothing(debian):
    """The steps of docs/reference/packages.md. The second and third nodes share the machine, so they get transient units."""
    debian("sh", "-ec", f"""cd /root; tar -xf /{TARBALL.name}
        rustfs-metadata/configure-cluster cluster 127.0.0.1 127.0.0.2 127.0.0.3
        echo RUSTFS_BACKUP_TO={BACKUPS}/ >cluster/127.0.0.1/backup.env
        rustfs-metadata/install-node cluster/127.0.0.1""")
    for node in "127.0.0.2", "127.0.0.3":
        assert "already has a node" in debian.attempt("/root/rustfs-metadata/install-node", f"/root/cluster/{node}").stderr
        debian("systemd-run", "-p", f"BindPaths=/root/cluster/{node}:{ETC}", "-p", f"EnvironmentFile=/root/cluster/{node}/credentials",
               "/usr/local/bin/rustfs-metadata", "--config", f"{ETC}/server.yaml", "--data", f"/srv/{node}")
    admin = Machine(*debian.prefix, "bash", "-ec", '. /root/cluster/admin.sh; /usr/local/bin/rustfs-admin "$@"', "bash")

    def findings():
        report = admin.attempt("doctor", "--output", "json")
        print(report.stdout)
        return report.returncode == 0 and [each["check"] for each in json.loads(report.stdout)["findings"]]

    wait_until(lambda: findings() == ["backup"])
    debian("systemctl", "is-active", TIMER)
    debian("systemctl", "start", "rustfs-backup")
    assert debian("ls", BACKUPS).endswith(".snap")
    wait_until(lambda: findings() == [])
    assert debian("stat", "-c", "%U %a", f"{ETC}/backup.env") == "root 600"

    debian("tar", "-xf", f"/{TARBALL.name}", "-C", "/opt")
    debian("systemctl", "restart", NAME)
    wait_until(lambda: debian.succeeds("curl", "-sf", "--cacert", f"{ETC}/ca.crt", READY.replace("http:", "https:")))
