"""The manifests in ops/kubernetes and the Helm chart against a real API server on loopback. There is no kubelet, so no pod runs."""

import contextlib
import http.client
import json
import os
import re
import secrets
import ssl
import subprocess
import tempfile

import pytest
import yaml
from support.cluster import BINARY, ROOT, free_ports, wait_until


def manifests(optional_metric=False):
    texts = [path.read_text().replace("@VERSION@", "1.0.0") for path in sorted((ROOT / "ops" / "kubernetes").glob("*.yaml"))]
    return [each for text in texts for each in yaml.safe_load_all(text.replace("# - {", "- {") if optional_metric else text)]


def only(kind, **options):
    (found,) = (each for each in manifests(**options) if each["kind"] == kind)
    return found


def collection(document):
    group = "api" if document["apiVersion"] == "v1" else "apis"
    return f"/{group}/{document['apiVersion']}/namespaces/rustfs/{document['kind'].lower()}s"


@pytest.fixture(scope="module")
def api(tmp_path_factory):
    """Sends a request, and returns the status, the text and any warning. The namespace `rustfs` has the strictest pod security."""
    directory, token = tmp_path_factory.mktemp("kubernetes"), secrets.token_hex(16)
    port, *etcd_ports = free_ports(3)
    clients, peers = (f"http://127.0.0.1:{each}" for each in etcd_ports)
    (directory / "tokens").write_text(f"{token},test,test,system:masters\n")
    certify = "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=test -addext subjectAltName=IP:127.0.0.1 -keyout key -out cert"
    subprocess.run(certify.split(), cwd=directory, check=True, capture_output=True)
    etcd = f"""etcd --listen-client-urls={clients} --advertise-client-urls={clients} --listen-peer-urls={peers}
        --initial-advertise-peer-urls={peers} --initial-cluster=default={peers}"""
    # The endpoint reconciler rejects a loopback address.
    server = f"""kube-apiserver --etcd-servers={clients} --bind-address=127.0.0.1 --advertise-address=127.0.0.1 --secure-port={port}
        --endpoint-reconciler-type=none --tls-cert-file=cert --tls-private-key-file=key --token-auth-file=tokens
        --authorization-mode=RBAC --service-account-key-file=key --service-account-signing-key-file=key
        --service-account-issuer=https://127.0.0.1:{port} --service-cluster-ip-range=10.0.0.0/24"""
    tls = ssl.create_default_context(cafile=directory / "cert")

    def request(method, path, document=None):
        with contextlib.closing(http.client.HTTPSConnection("127.0.0.1", port, context=tls, timeout=60)) as connection:
            headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
            connection.request(method, path, document and json.dumps(document), headers)
            reply = connection.getresponse()
            return reply.status, reply.read().decode(), reply.getheader("Warning")

    def log_tail():
        return (directory / "log").read_text()[-3000:]

    def is_ready():
        assert all(process.poll() is None for process in processes), log_tail()
        try:
            return request("GET", "/readyz")[0] == 200
        except OSError:
            return False

    with contextlib.ExitStack() as running, open(directory / "log", "wb") as log:
        processes = []
        for command in (etcd, server):
            processes.append(running.enter_context(subprocess.Popen(command.split(), cwd=directory, stdout=log, stderr=log)))
            running.callback(processes[-1].kill)
        wait_until(is_ready, 180, log_tail)
        namespace = {"metadata": {"name": "rustfs", "labels": {"pod-security.kubernetes.io/warn": "restricted"}}}
        assert request("POST", "/api/v1/namespaces", namespace)[0] == 201
        kubeconfig = {
            "clusters": [{"name": "test", "cluster": {"server": f"https://127.0.0.1:{port}", "certificate-authority": "cert"}}],
            "users": [{"name": "test", "user": {"token": token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
            "current-context": "test",
        }
        request.kubeconfig = directory / "kubeconfig"
        request.kubeconfig.write_text(json.dumps(kubeconfig))
        yield request


def test_every_object_is_accepted_without_a_warning_and_the_autoscaler_finds_its_target(api):
    for document in manifests():
        status, text, warning = api("POST", collection(document) + "?fieldValidation=Strict", document)
        assert status == 201 and warning is None, (text, warning)
    target = only("HorizontalPodAutoscaler")["spec"]["scaleTargetRef"]
    status, text, _ = api("GET", f"{collection(target)}/{target['name']}/scale")
    assert status == 200 and json.loads(text)["status"]["selector"] == "app.kubernetes.io/name=rustfs-metadata-reader"


def test_the_optional_metric_is_accepted_and_a_misspelled_field_is_not(api):
    scaler = only("HorizontalPodAutoscaler", optional_metric=True)
    scaler["metadata"]["name"] = "trial"
    path = collection(scaler) + "?fieldValidation=Strict&dryRun=All"
    status, text, _ = api("POST", path, scaler)
    assert status == 201 and "gate_utilization" in text, text
    scaler["spec"]["behaviour"] = {}
    status, text, _ = api("POST", path, scaler)
    assert status == 400 and "behaviour" in text, text


@pytest.mark.parametrize("kind", ["StatefulSet", "Deployment"])
def test_voters_and_readers_each_count_only_in_their_own_disruption_budget(kind):
    labels = only(kind)["spec"]["template"]["metadata"]["labels"]
    budgets = [each for each in manifests() if each["kind"] == "PodDisruptionBudget"]
    matching = [each["metadata"]["name"] for each in budgets if each["spec"]["selector"]["matchLabels"].items() <= labels.items()]
    assert matching == [only(kind)["metadata"]["name"]]


def test_the_server_accepts_the_arguments_of_a_reader(tmp_path):
    (container,) = only("Deployment")["spec"]["template"]["spec"]["containers"]
    arguments = " ".join(container["args"]).replace("$(POD_IP)", "127.0.0.1")
    for mount in container["volumeMounts"]:
        arguments = arguments.replace(f"={mount['mountPath']}/", f"={tmp_path}/")
    (tmp_path / "token").touch()
    for document in manifests():
        for name, text in document.get("data", {}).items():
            (tmp_path / name).write_text(text)
    done = subprocess.run([BINARY, *arguments.split(), "--check-config"], env={}, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr


def helm(*arguments, kubeconfig=os.devnull, **values):
    command = ["helm", *arguments, "rustfs", ROOT / "ops/helm", "--kubeconfig", kubeconfig, "--values", "-"]
    with tempfile.TemporaryDirectory() as home:
        environment = {"PATH": os.environ["PATH"], "HOME": home}
        return subprocess.run(command, input=json.dumps(values), env=environment, capture_output=True, text=True, check=False)


@pytest.mark.parametrize("metric", [False, True])
def test_the_chart_gives_the_objects_of_the_manifests(metric):
    def by_name(documents):
        return {
            (each["kind"], each["metadata"]["name"]): each | {"data": {k: yaml.safe_load(v) for k, v in each.get("data", {}).items()}}
            for each in documents
        }

    done = helm("template", image={"tag": "1.0.0"}, backup={"enabled": True}, readers={"enabled": True, "scaleOnGateUtilization": metric})
    assert by_name(yaml.safe_load_all(done.stdout)) == by_name(manifests(metric)), done.stderr


def test_the_chart_mounts_the_ca_file_that_the_manual_names_for_openid():
    config = yaml.safe_load(re.search(r"```yaml\n(openid:.*?)```", (ROOT / "docs/reference/access.md").read_text(), re.DOTALL)[1])
    done = helm("template", config=config, readers={"enabled": True}, secretMounts=["tls"])
    assert done.returncode == 0, done.stderr
    by_kind = {each["kind"]: each for each in yaml.safe_load_all(done.stdout)}
    for kind in "StatefulSet", "Deployment":
        pod = by_kind[kind]["spec"]["template"]["spec"]
        volumes = [each["name"] for each in pod["volumes"] if each.get("configMap") == {"name": "kube-root-ca.crt"}]
        files = [f"{each['mountPath']}/ca.crt" for each in pod["containers"][0]["volumeMounts"] if each["name"] in volumes]
        assert files == [config["openid"]["providers"][0]["ca_file"]]


def test_the_chart_rejects_values_that_cannot_work():
    assert "its own id" in helm("template", nodes=[{"id": 1}, {"id": 1}]).stderr
    assert "is empty" in helm("template", nodes=[]).stderr
    assert "not supported" in helm("template", config={"admin": {"tls": {"certificate_file": "a"}}}).stderr


def test_an_upgrade_of_the_chart_restarts_pods_for_new_settings_but_not_for_new_members(api, tmp_path):
    def install(region, **values):
        done = helm(
            "upgrade", "--install", "--namespace=chart", "--create-namespace", kubeconfig=api.kubeconfig,
            config={"s3": {"region": region}}, separateMachines=False, secretMounts=["tls"], storage={"className": "fast"},
            backup={"enabled": True}, readers={"enabled": True}, **values,
        )
        assert done.returncode == 0, done.stderr
        return json.loads(api("GET", "/apis/apps/v1/namespaces/chart/statefulsets/rustfs")[1])["spec"]["template"]

    replaced = [{"id": 1}, {"id": 2}, {"id": 10_000_000, "join": True}]
    assert install("eu-west-1") != install("eu-west-2") == install("eu-west-2", nodes=replaced)
    files = json.loads(api("GET", "/api/v1/namespaces/chart/configmaps/rustfs")[1])["data"]
    assert [name for name, text in files.items() if "join: true" in text and "eu-west-2" in text] == ["rustfs-2.yaml"]
    for name, text in files.items():
        (tmp_path / name).write_text(text)
        subprocess.run([BINARY, "--config", tmp_path / name, "--check-config"], env={"RUSTFS_CLUSTER_SECRET": "0123" * 8}, check=True)
