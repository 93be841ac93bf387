"""The manifests in ops/kubernetes and the Helm chart against a real control plane on loopback. There is no kubelet, so no pod runs."""

import contextlib
import http.client
import json
import os
import re
import secrets
import shutil
import socket
import ssl
import subprocess
import tempfile

import boto3
import pytest
import yaml
from support.clients import REGION, error_of, make_client
from support.cluster import BINARY, ROOT, free_ports, wait_until
from support.server import USERS, Server, write_configuration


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
        --service-account-issuer=https://127.0.0.1:{port} --service-cluster-ip-range=10.0.0.0/24,fd00:1::/112
        --disable-admission-plugins=TaintNodesByCondition"""
    client = "--kubeconfig=kubeconfig --secure-port=0 --leader-elect=false"
    controllers = f"""kube-controller-manager {client} --root-ca-file=cert
        --controllers=statefulset,serviceaccount,root-ca-cert-publisher,persistentvolume-binder"""
    tls = ssl.create_default_context(cafile=directory / "cert")

    def request(method, path, document=None):
        kind = "merge-patch+json" if method == "PATCH" else "json"
        with contextlib.closing(http.client.HTTPSConnection("127.0.0.1", port, context=tls, timeout=60)) as connection:
            headers = {"Authorization": f"Bearer {token}", "Content-Type": f"application/{kind}"}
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

        def start(*commands):
            for command in commands:
                processes.append(running.enter_context(subprocess.Popen(command.split(), cwd=directory, stdout=log, stderr=log)))
                running.callback(processes[-1].kill)

        start(etcd, server)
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
        request.url = f"https://127.0.0.1:{port}"
        start(controllers, f"kube-scheduler {client}")
        yield request


def call(api, method, path, document=None):
    status, text, _ = api(method, path, document)
    assert status < 300, text
    return json.loads(text)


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
    chart = [] if "rollback" in arguments else [ROOT / "ops/helm", "--values", "-"]
    command = ["helm", *arguments, "rustfs", *chart, "--kubeconfig", kubeconfig]
    with tempfile.TemporaryDirectory() as home:
        environment = {"PATH": os.environ["PATH"], "HOME": home}
        return subprocess.run(command, input=json.dumps(values), env=environment, capture_output=True, text=True, check=False)


def rendered(**values):
    done = helm("template", **values)
    assert done.returncode == 0, done.stderr
    return {(each["kind"], each["metadata"]["name"]): each for each in yaml.safe_load_all(done.stdout)}


def pod_specs(objects):
    """Of a member, a reader and a backup."""
    owners = objects["StatefulSet", "rustfs"], objects["Deployment", "rustfs-readers"], objects["CronJob", "rustfs-backup"]["spec"]["jobTemplate"]
    return [each["spec"]["template"]["spec"] for each in owners]


@pytest.mark.parametrize("metric", [False, True])
def test_the_chart_gives_the_objects_of_the_manifests(metric):
    def by_name(documents):
        return {
            (each["kind"], each["metadata"]["name"]): each | {"data": {k: yaml.safe_load(v) for k, v in each.get("data", {}).items()}}
            for each in documents
        }

    objects = rendered(image={"tag": "1.0.0"}, backup={"enabled": True}, readers={"enabled": True, "scaleOnGateUtilization": metric})
    del objects["StatefulSet", "rustfs"]["metadata"]["annotations"]
    assert by_name(objects.values()) == by_name(manifests(metric))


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


class Release:
    """The chart in a namespace of its own. It reports the members' readiness, as a kubelet would."""

    def __init__(self, api):
        self.api, self.namespace = api, f"test-{secrets.token_hex(4)}"
        self.core, self.apps = f"/api/v1/namespaces/{self.namespace}", f"/apis/apps/v1/namespaces/{self.namespace}"
        labels = {"pod-security.kubernetes.io/enforce": "restricted"}
        call(api, "POST", "/api/v1/namespaces", {"metadata": {"name": self.namespace, "labels": labels}})

    def helm(self, *arguments, **values):
        """Returns the error, or None."""
        done = helm(*arguments, f"--namespace={self.namespace}", kubeconfig=self.api.kubeconfig, **values)
        return done.stderr if done.returncode else None

    def upgrade(self, *arguments, count=3, tag="old", **values):
        values = {"nodes": [{"id": number + 1} for number in range(count)], "image": {"tag": tag}} | values
        return self.helm("upgrade", "--install", *arguments, **values)

    def pods(self):
        return {int(each["metadata"]["name"].removeprefix("rustfs-")): each for each in call(self.api, "GET", f"{self.core}/pods")["items"]}

    def tags(self):
        return [pod["spec"]["containers"][0]["image"].split(":")[1] for _, pod in sorted(self.pods().items())]

    def run(self, tags, down=()):
        """Makes the pods ready, except those in `down`, until they have these tags. Returns the fewest that were ready at once."""
        counts = []

        def step():
            pods = self.pods()
            ready = {number for number, pod in pods.items() if {"type": "Ready", "status": "True"} in [
                {key: each[key] for key in ("type", "status")} for each in pod["status"].get("conditions", [])]}
            counts.append(len(ready))
            wrong = ready ^ (pods.keys() - set(down))
            for number in wrong:
                # A time in the past spares us minReadySeconds.
                condition = {"type": "Ready", "status": str(number not in down), "lastTransitionTime": "2020-01-01T00:00:00Z"}
                uid = {"uid": pods[number]["metadata"]["uid"]}
                self.api("PATCH", f"{self.core}/pods/rustfs-{number}/status", {"metadata": uid, "status": {"phase": "Running", "conditions": [condition]}})
            live = call(self.api, "GET", f"{self.apps}/statefulsets/rustfs")
            seen = live["status"].get("observedGeneration"), live["status"].get("readyReplicas", 0)
            found = [pod["spec"]["containers"][0]["image"].split(":")[1] for _, pod in sorted(pods.items())]
            return not wrong and found == tags and seen == (live["metadata"]["generation"], len(ready))

        wait_until(step, 120, self.tags)
        return min(counts)


def installed(api, count=3, down=()):
    release = Release(api)
    assert release.upgrade(count=count) is None
    release.run(["old"] * count, down)
    return release


def test_without_the_chart_the_controller_restarts_a_member_while_another_is_down(api):
    release = installed(api, down=[0])
    change = {"spec": {"template": {"spec": call(api, "GET", f"{release.apps}/statefulsets/rustfs")["spec"]["template"]["spec"]}}}
    change["spec"]["template"]["spec"]["containers"][0]["image"] = "localhost/rustfs-metadata:new"
    call(api, "PATCH", f"{release.apps}/statefulsets/rustfs", change)
    assert release.run(["new"] * 3, down=[0]) == 1


@pytest.mark.parametrize(("count", "down"), [(3, [0]), (3, [1]), (4, [0]), (5, [0, 3])])
def test_an_upgrade_that_would_remove_the_quorum_is_refused(api, count, down):
    release = installed(api, count, down)
    error = release.upgrade(count=count, tag="new")
    assert error and "would remove the quorum" in error and ", ".join(f"rustfs-{number}" for number in down) in error
    assert call(api, "GET", f"{release.apps}/statefulsets/rustfs")["metadata"]["generation"] == 1


@pytest.mark.parametrize(("count", "down", "fewest"), [(1, [], 0), (3, [], 2), (5, [0], 3), (3, [0, 1, 2], 0)])
def test_an_upgrade_that_costs_no_more_than_it_must_goes_through(api, count, down, fewest):
    release = installed(api, count, down)
    assert release.upgrade(count=count, tag="new") is None
    assert release.run(["new"] * count, down if len(down) < count else ()) == fewest


@pytest.mark.parametrize("way", ["upgrade", "rollback"])
def test_an_upgrade_that_broke_the_first_pod_can_be_undone(api, way):
    release = installed(api)
    assert release.upgrade(tag="broken") is None
    release.run(["old", "old", "broken"], down=[2])
    assert (release.upgrade(tag="new") if way == "upgrade" else release.helm("rollback")) is None
    assert release.run(["new" if way == "upgrade" else "old"] * 3) == 2


@pytest.mark.parametrize("flags", [[], ["--server-side=false"]])
def test_the_steps_in_the_refusal_repair_a_member_and_keep_the_quorum(api, flags):
    release = installed(api, down=[0])
    if flags:
        # As Kubernetes fills it in for a StatefulSet that was created without a strategy.
        call(api, "PATCH", f"{release.apps}/statefulsets/rustfs", {"spec": {"updateStrategy": {"rollingUpdate": {"partition": 0}}}})
    assert re.findall(r"--server-side=\w+", release.upgrade(tag="new")) == flags
    assert release.upgrade(*flags, tag="new", manualRestarts=True) is None
    assert release.run(["old"] * 3, down=[0]) == 2
    assert "would remove the quorum" in release.upgrade(tag="new")
    call(api, "DELETE", f"{release.core}/pods/rustfs-0")
    assert release.run(["new", "old", "old"]) == 2
    assert release.upgrade(tag="new") is None
    assert release.run(["new"] * 3) == 2


def test_a_member_that_is_down_can_be_replaced_but_no_other_can_be_dropped(api):
    release = installed(api, down=[0])
    assert release.upgrade(nodes=[{"id": 10000, "join": True}, {"id": 2}, {"id": 3}], backup={"enabled": True}) is None
    assert release.run(["old"] * 3, down=[0]) == 2
    assert "it deletes rustfs-2" in release.upgrade(count=2)
    # As after `remove-node` of the last two.
    release.run(["old"] * 3, down=[1, 2])
    assert release.upgrade(count=1) is None


def test_pods_that_are_down_cannot_be_dropped_while_the_others_restart(api):
    release = installed(api, 5, down=[3, 4])
    assert "may still be members" in release.upgrade(count=3, tag="new")
    assert release.upgrade(count=3) is None


@pytest.mark.parametrize(
    "values", [{"networkPolicy": {"enable": True}}, {"replicas": 4}, {"ipv6": "false"}, {"networkPolicy": {"admins": ["10.0.0.0/8"]}}])
def test_a_mistake_in_the_values_is_refused(api, values):
    assert "don't meet the specifications of the schema" in installed(api).upgrade(**values)


def test_values_that_the_last_release_lacked_may_be_missing(api):
    """`--reuse-values` leaves them out, as a null does."""
    release = installed(api)
    missing = dict.fromkeys(["podMonitor", "imagePullSecrets", "nodeSelector", "tolerations", "topologySpreadConstraints", "ipv6"])
    assert release.upgrade(**missing, networkPolicy={"enabled": True, "clients": None, "admins": None, "peers": None}) is None
    rules = call(api, "GET", f"/apis/networking.k8s.io/v1/namespaces/{release.namespace}/networkpolicies/rustfs")["spec"]["ingress"]
    assert [rule["from"] for rule in rules if rule["ports"][0]["port"] == 9000] == [[{"podSelector": {}}]]


def test_the_right_to_read_pods_is_needed_only_while_a_member_is_down(api):
    release = installed(api)
    rbac = f"/apis/rbac.authorization.k8s.io/v1/namespaces/{release.namespace}"
    resources = ["secrets", "configmaps", "services", "statefulsets", "poddisruptionbudgets"]
    call(api, "POST", f"{rbac}/roles", {"metadata": {"name": "deploy"}, "rules": [{"apiGroups": ["*"], "resources": resources, "verbs": ["*"]}]})
    binding = {"roleRef": {"kind": "Role", "name": "deploy"}, "subjects": [{"kind": "User", "name": "deployer"}]}
    call(api, "POST", f"{rbac}/rolebindings", {"metadata": {"name": "deploy"}} | binding)
    wait_until(lambda: release.upgrade("--kube-as-user=deployer", tag="new") is None, 60, "an upgrade with the new role")
    release.run(["new"] * 3)
    release.run(["new"] * 3, down=[0])
    assert 'cannot get resource "pods"' in release.upgrade("--kube-as-user=deployer", tag="newer")
    assert release.upgrade("--kube-as-user=deployer", tag="newer", manualRestarts=True) is None


def test_the_scheduler_puts_the_members_on_the_chosen_machines_of_three_zones(api):
    zone = "topology.kubernetes.io/zone"
    # The scheduler prefers the machines with more room.
    machines = {"a1": 64, "a2": 64, "a3": 64, "b1": 1, "c1": 1, "c2-other": 64}
    for name, processors in machines.items():
        call(api, "POST", "/api/v1/nodes", {
            "metadata": {"name": name, "labels": {"kubernetes.io/hostname": name, zone: name[0], "pool": name[3:] or "storage"}},
            "spec": {"taints": [{"key": "dedicated", "effect": "NoSchedule"}]},
            "status": {"capacity": {"cpu": str(processors), "memory": f"{2 * processors}Gi", "pods": "10"}},
        })
        call(api, "POST", "/api/v1/persistentvolumes", {"metadata": {"name": name}, "spec": {
            "storageClassName": "zones", "capacity": {"storage": "20Gi"}, "accessModes": ["ReadWriteOnce"], "hostPath": {"path": "/unused"}}})
    release = Release(api)
    assert release.upgrade(
        storage={"className": "zones"}, nodeSelector={"pool": "storage"}, tolerations=[{"key": "dedicated", "operator": "Exists"}],
        topologySpreadConstraints=[{"topologyKey": zone, "maxSkew": 1, "whenUnsatisfiable": "DoNotSchedule"}],
    ) is None

    def places():
        return sorted(pod["spec"]["nodeName"] for pod in release.pods().values() if "nodeName" in pod["spec"])

    wait_until(lambda: len(places()) == 3, 120, places)
    assert places()[0].startswith("a") and places()[1:] == ["b1", "c1"]


def test_the_values_for_pods_reach_all_three_kinds_and_the_api_server_accepts_them(api):
    tolerations = [{"key": "dedicated", "operator": "Exists"}]
    objects = rendered(
        imagePullSecrets=["one", {"name": "two"}], nodeSelector={"pool": "storage"}, tolerations=tolerations, dropFSGroup=True, dualStack=True,
        topologySpreadConstraints=[{"topologyKey": "zone", "maxSkew": 1, "whenUnsatisfiable": "ScheduleAnyway"}],
        networkPolicy={"enabled": True}, readers={"enabled": True, "nodeSelector": {"size": "small"}, "tolerations": []},
        backup={
            "enabled": True, "serviceAccountName": "backup", "secretMounts": ["ca"], "activeDeadlineSeconds": 1_000_000,
            "volumes": [{"name": "target", "persistentVolumeClaim": {"claimName": "backups"}}],
            "volumeMounts": [{"name": "target", "mountPath": "/backups"}],
        },
    )
    member, reader, backup = pods = pod_specs(objects)
    assert [pod["imagePullSecrets"] for pod in pods] == [[{"name": "one"}, {"name": "two"}]] * 3
    assert [pod["nodeSelector"] for pod in pods] == [{"pool": "storage"}, {"size": "small"}, {"pool": "storage"}]
    assert [pod.get("tolerations") for pod in pods] == [tolerations, None, tolerations]
    assert [pod["securityContext"].keys() for pod in pods] == [{"runAsNonRoot", "seccompProfile"}] * 3
    for pod, kind, name in (member, "StatefulSet", "rustfs"), (reader, "Deployment", "rustfs-readers"):
        assert pod["topologySpreadConstraints"][0]["labelSelector"] == objects[kind, name]["spec"]["selector"]
    assert backup["serviceAccountName"] == "backup" and "automountServiceAccountToken" not in backup
    assert [each["mountPath"] for each in backup["containers"][0]["volumeMounts"]] == ["/tmp", "/etc/rustfs-secrets/ca", "/backups"]
    assert objects["CronJob", "rustfs-backup"]["spec"]["jobTemplate"]["spec"]["activeDeadlineSeconds"] == 1_000_000

    namespace = Release(api).namespace
    for (kind, name), document in objects.items():
        path = collection(document).replace("/rustfs/", f"/{namespace}/").replace("policys", "policies")
        status, text, warning = api("POST", path + "?fieldValidation=Strict", document)
        assert status == 201 and warning is None, (text, warning)
        if kind == "Service" and name in ("rustfs", "rustfs-readers"):
            assert json.loads(text)["spec"]["ipFamilies"] == ["IPv4", "IPv6"]


def test_the_backup_job_gets_a_token_for_its_role():
    role = "arn:aws:iam::440926531668:role/backup"
    pod = pod_specs(rendered(readers={"enabled": True}, backup={"enabled": True, "serviceAccountName": "backup", "webIdentity": {"roleArn": role}}))[2]
    variables = {each["name"]: each.get("value") for each in pod["containers"][0]["env"]}
    directory, _, name = variables["AWS_WEB_IDENTITY_TOKEN_FILE"].rpartition("/")
    (mount,) = (each["name"] for each in pod["containers"][0]["volumeMounts"] if each["mountPath"] == directory)
    (volume,) = (each for each in pod["volumes"] if each["name"] == mount)
    assert variables["AWS_ROLE_ARN"] == role
    assert volume["projected"]["sources"] == [{"serviceAccountToken": {"audience": "sts.amazonaws.com", "path": name}}]
    assert "needs backup.serviceAccountName" in helm("template", backup={"enabled": True, "webIdentity": {"roleArn": role}}).stderr


def test_the_network_policy_admits_the_pods_of_the_chart_and_those_that_are_listed():
    def admitted(**lists):
        objects = rendered(networkPolicy={"enabled": True, **lists}, config={"grpc": {"address": ":9201"}})
        rules = objects["NetworkPolicy", "rustfs"]["spec"]["ingress"]
        return {port["port"]: rule["from"] for rule in rules for port in rule["ports"]}

    def named(*names):
        return {"podSelector": {"matchExpressions": [{"key": "app.kubernetes.io/name", "operator": "In", "values": list(names)}]}}

    servers, every_pod, site = ("rustfs-metadata", "rustfs-metadata-reader"), {"podSelector": {}}, {"ipBlock": {"cidr": "10.1.0.0/16"}}
    peers, admins = named(*servers), named(*servers, "rustfs-metadata-backup")
    assert admitted() == {7000: [peers], 9100: [admins], 9000: [every_pod], 9201: [every_pod]}
    assert admitted(clients=[], admins=[every_pod], peers=[site]) == {7000: [peers, site], 9100: [admins, every_pod]}


def test_members_a_reader_and_a_backup_of_the_chart_work_over_ipv6(tmp_path):
    """Each pod is a process with ports of its own, and every name stands for ::1."""
    options = ["--rate-mib", 50]
    objects = rendered(ipv6=True, readers={"enabled": True}, backup={"enabled": True, "options": options}, config={"grpc": {"address": ":9200"}})
    member, reader, backup = (pod["containers"][0] for pod in pod_specs(objects))
    free = iter(free_ports(16))
    ports = [{port: next(free) for port in ("7000", "9000", "9100", "9200")} for _ in range(4)]
    secret = {f"RUSTFS_{name}": secrets.token_hex(20) for name in ("ACCESS_KEY", "SECRET_KEY", "ADMIN_TOKEN", "CLUSTER_SECRET")}
    image = dict(re.findall(r"(RUSTFS_\w+_ADDRESS)=(\S+)", (ROOT / "Dockerfile").read_text()))

    def localized(text, number):
        text = re.sub(r"(rustfs-(\d)\.rustfs-nodes|rustfs-join)?:(7000|9[012]00)\b", lambda found: (
            f"[::1]:{ports[int(found[2] or 0)][found[3]]}" if found[1] else f":{ports[number][found[3]]}"), text)
        for old, new in {
            "$(POD_NAME)": f"rustfs-{number}", "$(POD_IP)": "::1", "$(RUSTFS_BACKUP_TO)": f"{tmp_path}/backup.snap",
            "/etc/rustfs-metadata": tmp_path, "/etc/rustfs-join": tmp_path, "/data/node": tmp_path / str(number),
        }.items():
            text = text.replace(old, str(new))
        return text

    def process(container, number):
        variables = image | {each["name"]: each["value"] for each in container["env"] if "value" in each}
        environment = {name: localized(value, number) for name, value in variables.items()} | secret
        return [localized(each, number) for each in container["args"]], environment | {"PATH": f"{BINARY.parent}:{os.environ['PATH']}"}

    def start(container, number):
        arguments, environment = process(container, number)
        started = running.enter_context(subprocess.Popen([BINARY, *arguments], env=environment, stdout=log, stderr=log))
        running.callback(started.kill)

    def is_healthy(address):
        command = ["busybox", "sh", ROOT / "ops/image/rustfs-health"]
        return subprocess.run(command, env={"PATH": str(tmp_path), "RUSTFS_ADMIN_ADDRESS": address}, executable=busybox, check=False).returncode == 0

    def admin(*arguments):
        return subprocess.run(arguments, env=process(backup, 0)[1], stdout=subprocess.PIPE, text=True, check=True).stdout

    def s3(number):
        keys = {"aws_access_key_id": secret["RUSTFS_ACCESS_KEY"], "aws_secret_access_key": secret["RUSTFS_SECRET_KEY"]}
        return boto3.client("s3", endpoint_url=f"http://[::1]:{ports[number]['9000']}", region_name=REGION, **keys)

    busybox = shutil.which("busybox")
    (tmp_path / "wget").symlink_to(busybox)
    files = objects["ConfigMap", "rustfs"]["data"] | objects["ConfigMap", "rustfs-readers"]["data"]
    for number, (name, text) in enumerate(files.items()):
        (tmp_path / name).write_text(localized(json.dumps(yaml.safe_load(text)), number))
    with contextlib.ExitStack() as running, open(tmp_path / "log", "wb") as log:
        for number in range(3):
            start(member, number)
        wait_until(lambda: all(is_healthy(f"[::1]:{each['9100']}") for each in ports[:3]), 120, (tmp_path / "log").read_text)
        s3(0).create_bucket(Bucket="photos")
        s3(1).put_object(Bucket="photos", Key="large", Body=b"a" * 500_000)
        (tmp_path / "token").write_text(admin("rustfs-admin", "autopilot", "token", "--role", "reader"))
        start(reader, 3)
        wait_until(lambda: is_healthy(f"[::1]:{ports[3]['9100']}"), 120, (tmp_path / "log").read_text)
        assert s3(3).get_object(Bucket="photos", Key="large")["Body"].read() == b"a" * 500_000
        for each in ports:
            socket.create_connection(("::1", each["9200"]), 60).close()
        # The same socket serves IPv4.
        wait_until(lambda: all(is_healthy(f"{host}:{ports[0]['9100']}") for host in ("", "0.0.0.0", "[::]")), 60, "the health checks")
        assert backup["args"][-2:] == ["--rate-mib", "50"]
        admin(*process(backup, 0)[0])
        assert (tmp_path / "backup.snap").stat().st_size > 500_000
    assert not is_healthy(f"[::]:{ports[0]['9100']}")


def test_a_pod_exchanges_its_service_account_token_as_the_manual_says(api, tmp_path, monkeypatch):
    manual = (ROOT / "docs/reference/access.md").read_text().replace("kubernetes.default.svc.cluster.local", api.url.removeprefix("https://"))
    provider = yaml.safe_load(re.search(r"```yaml\n(openid:.*?)```", manual, re.DOTALL)[1])["openid"]["providers"][0]
    name, role, group = re.search(r"create clusterrolebinding (\S+) --clusterrole=(\S+) --group=(\S+)", manual).groups()
    trust = re.search(r"cat trust.json\n(.*?)\n\$", manual[manual.index("create clusterrolebinding"):], re.DOTALL)[1]
    pod = yaml.safe_load(re.search(r"```yaml\n(spec:\n  serviceAccountName.*?)```", manual, re.DOTALL)[1])
    pod["spec"]["containers"][0]["image"] = "localhost/gallery"

    media = "/api/v1/namespaces/media"
    call(api, "POST", "/api/v1/namespaces", {"metadata": {"name": "media"}})
    binding = {"roleRef": {"kind": "ClusterRole", "name": role}, "subjects": [{"kind": "Group", "name": group}]}
    call(api, "POST", "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings", {"metadata": {"name": name}} | binding)
    for account in "gallery", "other":
        call(api, "POST", f"{media}/serviceaccounts", {"metadata": {"name": account}})
    call(api, "POST", f"{media}/pods", {"metadata": {"name": "gallery"}} | pod)
    wait_until(lambda: api("GET", f"{media}/configmaps/kube-root-ca.crt")[0] == 200, 60, "the published CA")
    (tmp_path / "ca.crt").write_text(call(api, "GET", f"{media}/configmaps/kube-root-ca.crt")["data"]["ca.crt"])

    def buckets(account, **spec):
        audience = pod["spec"]["volumes"][0]["projected"]["sources"][0]["serviceAccountToken"]["audience"]
        answer = call(api, "POST", f"{media}/serviceaccounts/{account}/token", {"spec": {"audiences": [audience], **spec}})
        (tmp_path / "token").write_text(answer["status"]["token"])
        return [each["Name"] for each in boto3.session.Session().client("s3", region_name=REGION).list_buckets()["Buckets"]]

    openid = yaml.safe_dump({"openid": {"providers": [provider | {"ca_file": str(tmp_path / "ca.crt")}]}})
    server = Server(tmp_path / "data", write_configuration(tmp_path / "server.yaml", openid)).start()
    try:
        make_client(server).create_bucket(Bucket="photos")
        key, secret = USERS["root"]
        sts, iam = (
            boto3.client(each, endpoint_url=server.s3_url, region_name=REGION, aws_access_key_id=key, aws_secret_access_key=secret)
            for each in ("sts", "iam")
        )
        trust = re.sub(r"\d{12}", sts.get_caller_identity()["Account"], trust)
        arn = iam.create_role(RoleName="gallery", AssumeRolePolicyDocument=trust)["Role"]["Arn"]
        iam.attach_role_policy(RoleName="gallery", PolicyArn="arn:aws:iam::aws:policy/AmazonS3ReadOnlyAccess")
        for variable in "AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN", "AWS_PROFILE":
            monkeypatch.delenv(variable, raising=False)
        own = {"AWS_ENDPOINT_URL": server.s3_url, "AWS_ROLE_ARN": arn, "AWS_WEB_IDENTITY_TOKEN_FILE": str(tmp_path / "token")}
        assert own.keys() == {each["name"] for each in pod["spec"]["containers"][0]["env"]}
        for variable, value in own.items():
            monkeypatch.setenv(variable, value)
        assert buckets("gallery", boundObjectRef={"apiVersion": "v1", "kind": "Pod", "name": "gallery"}) == ["photos"]
        assert error_of(lambda: buckets("other"))[:2] == (403, "AccessDenied")
    finally:
        server.kill()
