"""Renewed certificates take effect on every port, unusable ones on none, and operators see which are loaded."""

import http.client
import json
import os
import re
import signal
import socket
import ssl
import urllib.parse
import urllib.request

import pytest
from support.admin import ask, check, rustfs_admin
from support.certificates import AUTHORITY, LOOPBACK, Certificate, Mount, relink
from support.cluster import free_ports, wait_until
from support.console import Console, chromium
from support.outside import stores_section
from support.server import write_configuration

KEYS = ("operator", "a-secret-key-that-is-not-public")


def by_name(status):
    return {each["name"]: each for each in status["certificates"]}


class Secured:
    """A single node with TLS on its four ports."""

    def __init__(self, server, directory):
        self.server, self.root = server, Certificate(directory, "root")
        self.issuer = self.root.issue("intermediate", (-1, 200), AUTHORITY)
        self.first = self.issuer.issue()
        self.s3, self.admin = (Mount(directory / name, self.first, self.root) for name in ("s3", "admin"))
        server.configuration = write_configuration(
            directory / "server.yaml",
            f"tls: {self.s3.section()}\nadmin: {{tls: {self.admin.section('client_ca_file')}}}\n"
            f"console: {{address: '127.0.0.1:{free_ports(1)[0]}'}}\n")
        server.environment = {"RUSTFS_ACCESS_KEY": KEYS[0], "RUSTFS_SECRET_KEY": KEYS[1]}
        server.start()
        urls = (server.s3_url, f"//{server.grpc_address}", server.admin_url, server.console_url)
        self.ports = [urllib.parse.urlsplit(url).port for url in urls]

    def connect(self, port, context, session=None):
        return context.wrap_socket(socket.create_connection(("127.0.0.1", port), 30), server_hostname="127.0.0.1", session=session)

    def serials(self):
        """What S3, gRPC, the administration and the console present."""
        found = []
        for port in self.ports:
            with self.connect(port, self.root.client()) as connection:
                found.append(connection.getpeercert()["serialNumber"].lower())
        return found

    def page(self, path, certificate=None):
        with urllib.request.urlopen(self.server.admin_url + path, context=self.root.client(certificate), timeout=30) as reply:
            return reply.read().decode()

    def loaded(self):
        status = json.loads(self.page("/metadata/status"))
        check("GET", "/metadata/status", 200, status)
        return by_name(status)

    def metric(self, name, certificate):
        return float(self.page("/metrics").split(f'certificate_{name}{{certificate="{certificate}"}} ')[1].split()[0])

    def hang_up(self):
        """The lines that the signal causes, for S3 and for the administration."""
        def lines():
            return [line for _, line in self.server.lines if "SIGHUP" in line]

        before = len(lines())
        self.server.process.send_signal(signal.SIGHUP)
        wait_until(lambda: len(lines()) == before + 2, 30, self.server.log_tail)
        return lines()[before:]


@pytest.fixture
def node(own_server, tmp_path):
    return Secured(own_server, tmp_path)


def test_every_port_follows_its_files_without_a_signal(node):
    kept = http.client.HTTPSConnection("127.0.0.1", node.ports[0], context=node.root.client(), timeout=30)

    def presents(s3, admin):
        kept.request("GET", "/minio/health/live")
        kept.getresponse().read()
        return node.serials() == [s3.serial] * 2 + [admin.serial] * 2

    assert presents(node.first, node.first)
    s3, admin = node.issuer.issue(), node.issuer.issue()
    node.s3.swap(s3)
    node.admin.swap(admin, node.root)
    wait_until(lambda: presents(s3, admin), 30, node.server.log_tail)

    # certbot changes one link after the other. Scripts overwrite the files, and may preserve their times.
    s3, admin = node.root.issue(), node.issuer.issue()
    relink(node.s3.key, s3.key_file)
    relink(node.s3.certificate, s3.file)
    for path, text in ((node.admin.certificate, admin.chain), (node.admin.key, admin.key)):
        before = path.stat()
        path.write_text(text)
        os.utime(path, ns=(before.st_atime_ns, before.st_mtime_ns))
    wait_until(lambda: presents(s3, admin), 30, node.server.log_tail)
    assert kept.sock.getpeercert()["serialNumber"].lower() == node.first.serial
    kept.close()
    assert all("already in use" in line for line in node.hang_up())


def test_unusable_files_are_reported_and_change_nothing(node):
    new, past, future = (node.issuer.issue(days=days) for days in ((-1, 90), (-9, -1), (1, 90)))
    client = node.issuer.issue(extensions=f"{LOOPBACK}\nextendedKeyUsage=clientAuth")
    orphan = node.root.issue("ended", (-9, -1), AUTHORITY).issue()
    for chain, key, reason in (
        (client.chain, client.key, "does not allow server use"),
        (orphan.chain, orphan.key, "intermediate certificate that expired"),
        (orphan.pem + node.issuer.pem, orphan.key, "intermediate certificate of the old one"),
        (new.chain, node.first.key, "does not match the certificate"),
        (new.chain[:-100], new.key, "damaged or truncated"),
        (new.pem, new.key, "lacks the intermediate certificate"),
        (new.chain, "", "is empty"),
        (past.chain, past.key, "expired at"),
        (future.chain, future.key, "is not valid until"),
        (new.chain, None, "No such file"),
    ):
        # No usable pair may arise between two rows.
        node.s3.certificate.write_text("")
        if key is None:
            node.s3.key.resolve().unlink()
        else:
            node.s3.key.write_text(key)
        node.s3.certificate.write_text(chain)
        s3, admin = node.hang_up()
        assert "keeping the old ones" in s3 and reason in s3 and "already in use" in admin
        error = node.loaded()["s3"]["reload_error"]
        assert reason in error and "/" not in error
        assert node.serials() == [node.first.serial] * 4
    assert [node.metric("reload_failing", name) for name in ("s3", "admin")] == [1, 0]
    assert "were reloaded" not in node.server.log_tail()

    node.admin.swap(new, node.root)
    node.hang_up()
    assert node.serials() == [node.first.serial] * 2 + [new.serial] * 2
    node.s3.swap(new)
    node.hang_up()
    assert node.serials() == [new.serial] * 4 and node.metric("reload_failing", "s3") == 0


@pytest.mark.long
def test_a_doubtful_renewal_waits_for_a_signal(node):
    def naming(host):
        return node.issuer.issue(extensions=f"{LOOPBACK},DNS:{host}\nextendedKeyUsage=clientAuth,serverAuth")

    own, stranger, wildcard = naming("S3.one.example"), naming("s3.two.example"), naming("*.one.example")
    bare = node.root.issue("next", extensions=AUTHORITY).issue()
    bare.chain = bare.pem
    node.s3.swap(own)
    node.hang_up()
    node.s3.swap(stranger)
    node.admin.swap(bare, node.root)
    for name, reason in (("s3", "for other hosts"), ("admin", "no intermediate")):
        wait_until(lambda name=name, reason=reason: reason in node.loaded()[name].get("reload_error", ""), 30, node.server.log_tail)
    assert node.serials() == [own.serial] * 2 + [node.first.serial] * 2

    node.admin.swap(own, node.root)
    node.s3.swap(wildcard)
    wait_until(lambda: node.serials() == [wildcard.serial] * 2 + [own.serial] * 2, 30, node.server.log_tail)
    assert "no longer names" not in node.server.log_tail()
    node.s3.swap(stranger)
    node.server.process.send_signal(signal.SIGHUP)
    wait_until(lambda: "*.one.example" in node.server.log_tail(), 30, node.server.log_tail)
    assert node.serials()[0] == stranger.serial


@pytest.mark.long
def test_the_authorities_of_other_services_are_followed(own_server, make_outside, tmp_path):
    old, new = Certificate(tmp_path, "private", days=(-300, 3)), Certificate(tmp_path, "private")
    first, second = old.issue(), new.issue()
    mount, far = Mount(tmp_path / "tls", first, old, new), make_outside(tls=(first.file, first.key_file))
    service = f"url: '{far.url}', ca_file: {mount.authority}"
    write_configuration(own_server.configuration, stores_section(far.settings(ca_file=mount.authority)) + f"""
notifications: {{webhooks: [{{name: hook, {service}}}]}}
encryption: {{default_key: main, vault: {{token_file: {tmp_path}/no-token, {service}}}}}
read_through: {{access_key: reader, secret_key: {KEYS[1]}, buckets: [source], {service}}}
""")
    own_server.start()

    def run(*command):
        return rustfs_admin(*command, "--endpoint", own_server.admin_url)

    def expiries():
        return dict(re.findall(r'expiry_timestamp_seconds{certificate="(.*)"} (\d+)', own_server.admin("/metrics")[1]))

    names = ("store_ca/far", "webhook_ca/hook", "vault_ca", "read_through_ca")
    assert expiries() == dict.fromkeys(names, str(old.end))
    assert "stores[far].ca_file expires at" in run("doctor").out
    assert run("store", "check", "far").code == 0
    # Even the open connections must go with their authority.
    mount.swap(first, new)
    wait_until(lambda: "certificate" in str(run("store", "check", "far")), 60, own_server.log_tail)
    wait_until(lambda: expiries() == dict.fromkeys(names, str(new.end)), 30, expiries)
    far.proxy.socket.context.load_cert_chain(second.file, second.key_file)
    mount.authority.write_text(old.pem[:-100])
    wait_until(lambda: "stores[far].ca_file contains a certificate that is damaged" in run("doctor").out, 30, own_server.log_tail)
    wait_until(lambda: run("store", "check", "far").code == 0, 60, own_server.log_tail)


def test_a_removed_authority_admits_nobody_even_with_a_session_ticket(node, tmp_path):
    other = Certificate(tmp_path, "other")
    context = node.root.client(node.root.issue("operator"))

    def administer(session):
        with node.connect(node.ports[2], context, session) as connection:
            connection.sendall(b"GET /workers HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n")
            if not connection.recv(4096).startswith(b"HTTP/1.1 200"):
                raise ConnectionRefusedError
            return connection.session

    session = administer(None)
    node.admin.authority.write_text(other.pem[:-100])
    node.hang_up()
    assert "truncated" in node.loaded()["admin_client_ca"]["reload_error"]
    session = administer(session)
    node.admin.authority.write_text(other.pem)
    node.hang_up()
    assert "certificates" in node.page("/workers", other.issue("operator"))
    for ticket in (session, None):
        with pytest.raises((ssl.SSLError, ConnectionError)):
            administer(ticket)


@pytest.mark.long
def test_operators_see_when_the_loaded_certificates_expire(node, tmp_path):
    ending = node.root.issue("ending", (-300, 5), AUTHORITY)
    retired, renewed = Certificate(tmp_path, "retired", days=(-300, -1)), Certificate(tmp_path, "root", days=(-300, 2), key_of=node.root)
    node.s3.swap(ending.issue())
    node.admin.swap(node.first, retired, renewed, node.root)
    node.hang_up()
    for name, certificate, state in (("s3", ending, "expiring"), ("admin", node.first, "valid"), ("admin_client_ca", node.root, "valid")):
        assert node.loaded()[name]["state"] == state
        assert node.metric("expiry_timestamp_seconds", name) == certificate.end
        assert node.metric("expiring", name) == (state != "valid")

    node.s3.certificate.write_text(node.first.chain)
    node.admin.swap(node.first, retired)
    node.hang_up()
    status = rustfs_admin("metadata", "status", "--endpoint", node.server.admin_url, "--ca-cert", node.root.file)
    for text in (node.first.serial, "tls.certificate_file expires at", "client_ca_file expired at", "does not match"):
        assert text in status.out, status
    with chromium() as browser:
        console = Console(browser)
        console.sign_in(node.server, KEYS)
        for text in (node.first.serial, "expires soon", "has expired", "does not match"):
            console.sees(text)
        console.inspect("certificates")
        assert not console.errors


@pytest.mark.long
def test_a_running_cluster_changes_its_authority(own_cluster, tmp_path):
    # cert-manager gives a renewed authority a new key and the same name.
    old, new = Certificate(tmp_path, "peers"), Certificate(tmp_path, "peers", days=(-1, 700))
    first, second = old.issue(), new.issue("intermediate", extensions=AUTHORITY).issue()
    mount = Mount(tmp_path / "tls", first, old)
    cluster = own_cluster(security={"tls": mount.section("ca_file")}).start()

    def loaded(member):
        return by_name(ask(member, "GET", "/metadata/status")[1])

    member = cluster.nodes[0]
    for certificate, reason in (
        (second, "under the authorities"),
        (old.issue(extensions="subjectAltName=DNS:elsewhere.example"), "does not name this node's host"),
        (old.issue(extensions=f"{LOOPBACK}\nextendedKeyUsage=serverAuth"), "both client and server"),
    ):
        mount.swap(certificate, old)
        member.process.send_signal(signal.SIGHUP)
        wait_until(lambda reason=reason: reason in loaded(member)["peer"].get("reload_error", ""), 30, member.log)
        assert loaded(member)["peer"]["serial"] == first.serial

    for trusted in ((new,), (new, old)):
        mount.swap(first, old)
        wait_until(lambda: "reload_error" not in loaded(member)["peer"], 30, member.log)
        mount.swap(second, *trusted)
        wait_until(lambda: "cut this node off" in loaded(member)["peer"].get("reload_error", ""), 30, member.log)
        assert loaded(member)["peer"]["serial"] == first.serial

    for count, (certificate, issuer, trusted) in enumerate(((first, old, (new, old)), (second, new, (new, old)), (second, new, (new,))), 1):
        mount.swap(certificate, *trusted)
        wait_until(lambda count=count: all(each.log().count("were reloaded") == count for each in cluster.nodes), 30, member.log)
        assert [each["serial"] for each in loaded(member).values()] == [certificate.serial, issuer.serial]

    # The restarted node knows only the new authority. It dials the leader and is dialled, and large bodies have their own lane.
    leader = cluster.wait_for_leader()
    restarted, third = (each for each in cluster.nodes if each is not leader)
    assert restarted.stop() == 0
    restarted.start()
    cluster.wait_until_ready()
    assert third.stop() == 0
    body = os.urandom(300_000)
    wait_until(lambda: leader.client().request("PUT", "/renewed").status in (200, 409), 60, leader.log)
    for writer, reader in ((leader, restarted), (restarted, leader)):
        key = f"/renewed/{writer.number}"
        wait_until(lambda writer=writer, key=key: writer.client().request("PUT", key, body=body).status == 200, 60, writer.log)
        assert reader.client().request("GET", key).body == body

    mount.swap(first, old)
    leader.process.send_signal(signal.SIGHUP)
    wait_until(lambda: loaded(leader)["peer"]["serial"] == first.serial, 30, leader.log)
