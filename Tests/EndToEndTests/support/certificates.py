"""Certificates with chosen dates and issuers, and a directory that is updated like a Kubernetes Secret."""

import json
import pathlib
import secrets
import shutil
import ssl
import subprocess
import tempfile
import time

AUTHORITY = "basicConstraints=critical,CA:true\nkeyUsage=keyCertSign"
LOOPBACK = "subjectAltName=IP:127.0.0.1"
# Only `openssl ca` takes dates in the past.
SIGNING = """[ca]
default_ca=own
[own]
database=index
serial=serial
new_certs_dir=.
default_md=sha256
policy=names
x509_extensions=extensions
[names]
commonName=supplied
[extensions]
"""


class Certificate:
    """By default, a root authority. `days` are the start and the end of its validity, counted from now."""

    def __init__(self, parent, name, issuer=None, days=(-1, 365), extensions=AUTHORITY, key_of=None):
        self.directory = pathlib.Path(tempfile.mkdtemp(dir=parent))
        self.file, self.key_file = self.directory / "cert.pem", self.directory / "key.pem"
        self.serial = "7" + secrets.token_hex(8)[1:]
        start, self.end = (int(time.time() + day * 86400) for day in days)
        for file, text in (("index", ""), ("serial", self.serial), ("signing", SIGNING + extensions)):
            (self.directory / file).write_text(text and text + "\n")
        dates = [time.strftime("%y%m%d%H%M%SZ", time.gmtime(each)) for each in (start, self.end)]
        signer = ["-cert", issuer.file, "-keyfile", issuer.key_file] if issuer else ["-selfsign", "-keyfile", self.key_file]
        key = ["-key", key_of.key_file] if key_of else ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256"]
        for command in (
            ["req", "-new", *key, "-nodes", "-subj", f"/CN={name}", "-keyout", self.key_file, "-out", "request"],
            ["ca", "-batch", "-notext", "-config", "signing", *signer, "-in", "request", "-startdate", dates[0],
             "-enddate", dates[1], "-out", self.file],
        ):
            subprocess.run(["openssl", *command], cwd=self.directory, check=True, capture_output=True)
        self.pem, self.key = self.file.read_text(), self.key_file.read_text()
        self.chain = self.pem + issuer.chain if issuer else ""

    def issue(self, name="node", days=(-1, 90), extensions=LOOPBACK):
        return Certificate(self.directory, name, self, days, extensions)

    def client(self, certificate=None):
        """A context that trusts this authority."""
        context = ssl.create_default_context(cafile=self.file)
        if certificate:
            context.load_cert_chain(certificate.file, certificate.key_file)
        return context


class Mount:
    """Each file is a link through `..data`, which is itself a link to the current version."""

    def __init__(self, directory, certificate, *authorities):
        self.directory = directory
        directory.mkdir()
        self.certificate, self.key, self.authority = (directory / name for name in ("tls.crt", "tls.key", "ca.crt"))
        for path in (self.certificate, self.key, self.authority):
            path.symlink_to(f"..data/{path.name}")
        self.swap(certificate, *authorities)

    def swap(self, certificate, *authorities):
        old, new = (self.directory / "..data").resolve(), pathlib.Path(tempfile.mkdtemp(dir=self.directory))
        (new / "tls.crt").write_text(certificate.chain)
        (new / "tls.key").write_text(certificate.key)
        (new / "tls.key").chmod(0o600)
        (new / "ca.crt").write_text("".join(each.pem for each in authorities))
        relink(self.directory / "..data", new)
        if old.name != "..data":
            shutil.rmtree(old)

    def section(self, authority_key=None):
        files = {"certificate_file": self.certificate, "private_key_file": self.key, authority_key: self.authority}
        return json.dumps({key: str(path) for key, path in files.items() if key})


def relink(link, target):
    fresh = link.with_name("fresh")
    fresh.symlink_to(target)
    fresh.rename(link)
