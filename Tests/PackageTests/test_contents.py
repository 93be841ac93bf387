"""The tarball, the package and the image, unpacked. Needs no container engine and no systemd."""

import hashlib
import json
import re
import subprocess
import tarfile

import pytest
import yaml
from machines import DEB, IMAGE, KEYS, PACKAGES, PATIENCE_SECONDS, PUBLIC_KEYS, ROOT, TARBALL, VERSION, Machine, host, isolated, wait_until


@pytest.fixture(scope="module")
def deb(scratch):
    host("dpkg-deb", "--extract", DEB, scratch / "deb")
    return scratch / "deb"


@pytest.fixture(scope="module")
def tarball(scratch):
    (scratch / "minimal").mkdir()
    host("tar", "-xf", TARBALL, "-C", scratch / "minimal")
    return scratch / "minimal/rustfs-metadata"


@pytest.fixture(scope="module")
def image(scratch):
    """A machine, a container on it as the image describes it, and that description."""
    root = scratch / "image"
    root.mkdir()
    root.chmod(0o755)
    with tarfile.open(IMAGE) as archive:
        def blob(descriptor):
            content = archive.extractfile("blobs/" + descriptor["digest"].replace(":", "/")).read()
            assert (descriptor["digest"], descriptor["size"]) == ("sha256:" + hashlib.sha256(content).hexdigest(), len(content))
            return content

        manifest = json.loads(blob(json.load(archive.extractfile("index.json"))["manifests"][0]))
        config = json.loads(blob(manifest["config"]))["config"]
        subprocess.run(["tar", "-xzC", root], input=blob(manifest["layers"][0]), check=True)
    with isolated() as machine:
        machine("sh", "-ec", """mount --bind $0 $0; mount --bind $0/data $0/data; mount -o remount,bind,ro $0
                                mount --bind /dev $0/dev; mount --bind /proc $0/proc""", root)

        def container(variables):
            return Machine(*machine.prefix, "env", "-i", *config["Env"], *map("=".join, variables.items()),
                           "/usr/sbin/chroot", "--userspec", config["User"], root)

        yield machine, container, config


def test_all_files_have_the_version_of_the_program(deb):
    assert host(deb / "usr/bin/rustfs-metadata", "--version").startswith(VERSION + "+")
    assert host("dpkg-deb", "--field", DEB, "Version") == VERSION.replace("-", "~")
    (name,) = json.loads(host("tar", "-xOf", IMAGE, "manifest.json"))[0]["RepoTags"]
    assert name.endswith(":" + VERSION)
    chart = yaml.safe_load(host("tar", "-xOf", PACKAGES / f"rustfs-metadata-{VERSION}.tgz", "rustfs-metadata/Chart.yaml"))
    assert chart["version"] == chart["appVersion"] == VERSION
    for file in "compose.yaml", "compose-backup.yaml", "kubernetes.yaml", "kubernetes-backup.yaml":
        assert f"image: {name}\n" in (PACKAGES / file).read_text()


@pytest.mark.parametrize("name", ["rustfs-metadata", "rustfs-admin"])
def test_the_man_page_and_the_completions_know_what_the_help_knows(deb, name):
    page = re.sub(".\b", "", host("mandoc", "-Werror", "-Tascii", deb / f"usr/share/man/man1/{name}.1.gz"))
    completions = [(deb / "usr/share" / path).read_text() for path in (
        f"bash-completion/completions/{name}", f"zsh/vendor-completions/_{name}", f"fish/vendor_completions.d/{name}.fish")]
    commands = [[]]
    for command in commands:
        own, _, below = host(deb / "usr/bin" / name, *command, "--help").partition("SUBCOMMANDS:")
        commands += [command + [word] for word in re.findall(r"(?m)^  ([a-z][\w-]*)", below)]
        assert " ".join([name, *command]) in page
        for option in re.findall(r"(?m)^  --([\w-]+)", own):
            assert "--" + option in page and all(option in text for text in completions)
    assert len(commands) > 4


def test_the_server_accepts_every_configuration_that_is_shipped(deb, scratch):
    secret = "0123456789abcdef" * 4
    (scratch / "admin-token").write_text(secret)
    (scratch / "metrics-token").write_text(secret[::-1])
    pods = next(yaml.safe_load_all((PACKAGES / "kubernetes.yaml").read_text()))["data"].values()
    for text, *variables in [
        [(deb / "etc/rustfs-metadata/server.yaml").read_text().replace("/etc/rustfs-metadata", str(scratch))],
        [(PACKAGES / "compose-node.yaml").read_text(), "RUSTFS_NODE_ID=1", f"RUSTFS_CLUSTER_SECRET={secret}"],
        *([pod, f"RUSTFS_CLUSTER_SECRET={secret}"] for pod in pods),
    ]:
        (scratch / "server.yaml").write_text(text)
        host("env", "-i", *variables, deb / "usr/bin/rustfs-metadata", "--config", scratch / "server.yaml", "--check-config")


@pytest.mark.parametrize("arguments", [[], ["serve"], ["--log-level", "critical"]])
@pytest.mark.parametrize("keys", [{}, PUBLIC_KEYS, {"RUSTFS_ACCESS_KEY": "only-this"}])
def test_the_image_does_not_start_with_public_keys(image, keys, arguments):
    _, container, config = image
    result = host.attempt("timeout", str(PATIENCE_SECONDS), *container(keys).prefix, *config["Entrypoint"], *arguments)
    assert result.returncode == 78 and "RUSTFS_SECRET_KEY" in result.stderr


def test_the_image_serves_read_only_and_not_as_root(image):
    machine, container, config = image
    inside, health = container(KEYS), config["Healthcheck"]["Test"][1:]
    assert inside("id", "-un") == "rustfs"
    assert container({})(*config["Entrypoint"], "--version").startswith(VERSION + "+")
    assert inside(*config["Entrypoint"], "rustfs-admin", "--version").startswith(VERSION + "+")
    assert inside.attempt(*health).returncode == 1
    with subprocess.Popen(inside.prefix + config["Entrypoint"], stdout=subprocess.PIPE, text=True) as server:
        try:
            wait_until(lambda: inside.succeeds(*health))
            assert "ready\n" in server.stdout
            assert machine.s3("first", put="") == machine.s3("first/hour", put="kept") == ""
            assert machine.s3("first/hour", address="127.0.0.2:9000") == "kept"
        finally:
            server.terminate()
            server.communicate(timeout=PATIENCE_SECONDS)
    assert server.returncode == 0


def test_the_tarball_serves_with_only_glibc_and_the_cpp_runtime(tarball):
    root = tarball.parent
    for file in re.findall(r"/\S+/(?:ld-linux\S*|libc|libm|libgcc_s|libstdc\+\+)\.so\S*", host("ldd", tarball / "bin/rustfs-metadata")):
        host("install", "-D", file, f"{root}{file}")
    with isolated() as machine:
        machine("sh", "-ec", "cd $0; mkdir dev proc; mount --bind /dev dev; mount --bind /proc proc", root)
        inside = Machine(*machine.prefix, "env", "-i", "PATH=/rustfs-metadata/bin", *map("=".join, KEYS.items()), "/usr/sbin/chroot", root)
        with subprocess.Popen([*inside.prefix, "rustfs-metadata"], stdout=subprocess.PIPE, text=True) as server:
            try:
                assert "ready\n" in server.stdout
                assert machine.s3("first", put="") == machine.s3("first/hour", put="kept") == ""
                assert machine.s3("first/hour") == "kept"
                inside("rustfs-admin", "metadata", "status", "--endpoint", "http://127.0.0.1:9100")
            finally:
                server.terminate()
                server.communicate(timeout=PATIENCE_SECONDS)
    assert server.returncode == 0


def test_every_dependency_has_its_version_and_licence(deb, tarball, image, scratch):
    pins = {pin["identity"]: pin["state"]["version"] for pin in json.loads((ROOT / "Package.resolved").read_text())["pins"]}
    for folder in tarball, deb / "usr/share/doc/rustfs-metadata", scratch / "image/usr/share/doc/rustfs-metadata":
        versions = dict(line.split("\t")[:2] for line in (folder / "dependencies.tsv").read_text().lower().splitlines())
        assert pins.items() <= versions.items() and {"swift", "libjemalloc2", "libnghttp2-14"} <= versions.keys()
        assert len({"librocksdb-dev", "rocksdb"} & versions.keys()) == 1
        licences = (folder / "copyright").read_text().lower()
        for name, version in versions.items():
            assert version and "copyright" in licences.split(f"==== {name} {version} ====")[1].split("\n==== ")[0]


def test_the_links_of_the_readme_work(deb, tarball):
    for folder in tarball, deb / "usr/share/doc/rustfs-metadata":
        links = re.findall(r"\]\(([^):#]+)[)#]", (folder / "README.md").read_text())
        assert links and [link for link in links if not (folder / link).exists()] == []


def test_configure_cluster_rejects_bad_hosts_and_never_replaces_secrets(tarball, tmp_path):
    configure = Machine(tarball / "configure-cluster", tmp_path / "cluster", "a.test", "b.test")
    for hosts, cause in ([], "Usage"), (["A.test"], "twice"), (["c.test:7000"], "not a host name"), (["1.2.3.999"], "1.2.3.999"):
        result = configure.attempt(*hosts)
        assert result.returncode and cause in result.stderr and not list(tmp_path.iterdir())
    configure("c.test")
    node = tmp_path / "cluster/c.test"
    secret = (node / "cluster-secret").read_text()
    assert "exists" in configure.attempt("c.test").stderr and (node / "cluster-secret").read_text() == secret
    assert not any(path.stat().st_mode & 0o077 for path in tmp_path.rglob("*"))
    host("openssl", "verify", "-x509_strict", "-verify_hostname", "c.test", "-CAfile", node / "ca.crt", node / "server.crt")
    host("sed", "-i", f"s|/etc/rustfs-metadata|{node}|", node / "server.yaml")
    credentials = (node / "credentials").read_text().split()
    host("env", "-i", *credentials, tarball / "bin/rustfs-metadata", "--config", node / "server.yaml", "--check-config")
    moved = (tmp_path / "cluster").rename(tmp_path / "safe copy")
    host("bash", "-ec", '. "$1"; cd /; test -s "$RUSTFS_ADMIN_TOKEN_FILE" -a -s "$RUSTFS_ADMIN_CA_CERT"', "bash", moved / "admin.sh")
