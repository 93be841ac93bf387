"""Clusters of the image under Podman."""

import json
import secrets
import shutil

import pytest
import yaml
from machines import IMAGE, KEYS, PACKAGES, ROOT, VERSION, isolated, wait_until


@pytest.fixture
def machine(tmp_path):
    variables = KEYS | {f"RUSTFS_{name}": secrets.token_hex(32) for name in ("ADMIN_TOKEN", "ADMIN_METRICS_TOKEN", "CLUSTER_SECRET")}
    (tmp_path / ".env").write_text("".join(f"{name}={value}\n" for name, value in variables.items()))
    # Debian's crun refuses machines with both versions of cgroups, and not every root may raise limits.
    (tmp_path / "containers.conf").write_text("""
        containers = {default_ulimits = ["nofile=4096:4096", "nproc=4096:4096"], log_driver = "k8s-file"}
        engine = {runtime = "runc", cgroup_manager = "cgroupfs", events_logger = "file"}
        network = {network_backend = "netavark", network_config_dir = "/run/networks"}
    """)
    with isolated() as machine:
        # This Podman sees nothing of the machine's own, and leaves nothing.
        for directory in "/run", "/var/lib", "/dev/shm":
            machine("mount", "-t", "tmpfs", "none", directory)
        machine.prefix += ["env", "--chdir", tmp_path, f"CONTAINERS_CONF={tmp_path}/containers.conf"]
        machine("podman", "load", "--input", IMAGE)
        yield machine
        for name in machine("podman", "ps", "--all", "--quiet").split():
            print(machine.attempt("podman", "logs", "--tail=20", name).stderr)
        machine("podman", "rm", "--all", "--force", "--time=0")


def test_compose_makes_a_cluster_that_outlives_a_node_and_its_containers(machine, tmp_path):
    for name in "compose.yaml", "compose-node.yaml", "compose-backup.yaml":
        shutil.copy(PACKAGES / name, tmp_path)

    def healthy(node):
        return machine.succeeds("podman", "healthcheck", "run", f"test_node{node}_1")

    def up(*files):
        machine("podman-compose", "-p", "test", *files, "up", "-d")
        wait_until(lambda: all(map(healthy, (1, 2, 3))))

    up()
    assert "Read-only" in machine.attempt("podman", "exec", "-u0", "test_node1_1", "rm", "/etc/passwd").stderr
    machine("podman", "exec", "test_node1_1", "rustfs-admin", "metadata", "verify")
    assert machine.s3("first", put="") == ""
    machine("podman", "stop", "--time=0", "test_node1_1")
    wait_until(lambda: machine.s3("first/hour", put="kept", address="127.0.0.1:9001") == "")
    machine("podman", "stop", "test_node2_1")
    wait_until(lambda: not healthy(3))
    machine("podman-compose", "-p", "test", "down")
    (tmp_path / "backup.env").write_text("RUSTFS_BACKUP_TO=/data/\n")
    up("-f", "compose.yaml", "-f", "compose-backup.yaml")
    assert machine.s3("first/hour") == "kept"
    wait_until(lambda: "last_backup" in machine("curl", "-s", "--noproxy", "*", "http://127.0.0.1:9100/metadata/status"))
    machine("podman", "exec", "test_backup_1", "sh", "-c", "rustfs-admin metadata snapshot inspect --path /data/*.snap")


def test_pods_as_the_stateful_set_has_them_move_and_get_over_a_lost_volume(machine, tmp_path):
    """Podman has no stateful sets, so this test does the part of Kubernetes."""
    documents = {each["kind"]: each for each in yaml.safe_load_all((PACKAGES / "kubernetes.yaml").read_text())}
    files, spec = documents["ConfigMap"]["data"], documents["StatefulSet"]["spec"]
    (server,) = spec["template"]["spec"]["containers"]
    mounts = {each["name"]: each["mountPath"] for each in server["volumeMounts"]}
    ports = {each["name"]: each["containerPort"] for each in server["ports"]}
    pods = [f"{documents['StatefulSet']['metadata']['name']}-{number}" for number in range(spec["replicas"])]
    free, addresses = (f"10.99.0.{number}" for number in range(10, 99)), {}
    machine("podman", "network", "create", "--subnet=10.99.0.0/24", "pods")

    def start(pod):
        machine("install", "-d", "-m2775", f"-g{spec['template']['spec']['securityContext']['fsGroup']}", f"/var/lib/{pod}")
        (tmp_path / pod).write_text(files[pod + ".yaml"])
        addresses[pod] = next(free)
        machine("podman", "run", "-d", "--name", pod, "--network=pods", "--ip", addresses[pod],
                f"--network-alias={pod}.{spec['serviceName']}", "--read-only", "--read-only-tmpfs=false", "--cap-drop=ALL",
                "--env-file=.env", f"-v=/var/lib/{pod}:{mounts['data']}",
                f"-v={tmp_path / pod}:{mounts['configuration']}/{pod}.yaml:ro",
                server["image"], *(each.replace("$(POD_NAME)", pod) for each in server["args"]))

    def delete(pod):
        machine("podman", "exec", pod, *server["lifecycle"]["preStop"]["exec"]["command"])
        machine("podman", "rm", "--force", pod)

    def wait_for(probe, pod):
        request = server[probe]["httpGet"]
        wait_until(lambda: machine.answers(f"http://{addresses[pod]}:{ports[request['port']]}{request['path']}"))

    def s3(pod, path, put=None):
        wait_for("readinessProbe", pod)
        return machine.s3(path, put, address=f"{addresses[pod]}:{ports['s3']}")

    for pod in pods:
        start(pod)
        wait_for("startupProbe", pod)
    assert s3(pods[0], "first", put="") == s3(pods[1], "first/hour", put="kept") == ""
    for pod in reversed(pods):
        delete(pod)
        start(pod)
        assert s3(pod, "first/hour") == "kept"

    # The steps of docs/reference/packages.md.
    admin = ["podman", "exec", pods[0], "rustfs-admin", "metadata"]
    delete(pods[2])
    machine("rm", "-r", f"/var/lib/{pods[2]}")
    machine(*admin, "remove-node", "--id", "3", "--yes")
    files["rustfs-2.yaml"] = files["rustfs-2.yaml"].replace("id: 3", "id: 4") + "    join: true\n"
    start(pods[2])
    wait_for("livenessProbe", pods[2])
    machine(*admin, "add-node", "--id", "4", "--address", "rustfs-2.rustfs-nodes:7000")
    assert s3(pods[2], "first/hour") == "kept"
    assert [node["id"] for node in json.loads(machine(*admin, "status", "--output", "json"))["nodes"]] == [1, 2, 4]


def test_the_last_stage_of_the_dockerfile_gives_the_same_image(machine, tmp_path):
    """The first stage needs a registry and a full build, so the files of the packaged image stand in for it."""
    packaged, built = f"localhost/rustfs-metadata:{VERSION}", "localhost/built"
    last = (ROOT / "Dockerfile").read_text().split("FROM scratch")[1]
    (tmp_path / "Dockerfile").write_text("FROM scratch" + last.replace("--from=build ", ""))
    files = machine("podman", "image", "mount", packaged)
    machine("sh", "-ec", "install -d -m 700 /run/stage/volume/data; cp -a $0 /run/stage/image; rmdir /run/stage/image/data", files)
    machine("podman", "build", "--layers=false", "--format=docker", "-t", built, "-f", tmp_path / "Dockerfile", "/run/stage")
    expected, actual = (each["Config"] for each in json.loads(machine("podman", "image", "inspect", packaged, built)))
    for key in "User", "Entrypoint", "Env", "Volumes", "ExposedPorts":
        assert actual[key] == expected[key]
    machine("podman", "run", "-d", "--name=node", "--env-file=.env", "--network=none", "--read-only", built)
    wait_until(lambda: machine.succeeds("podman", "healthcheck", "run", "node"))
