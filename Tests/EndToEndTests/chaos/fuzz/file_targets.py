"""Files that `--check-config` reads. It starts no node, and no seed has a setting that names a host or a URL."""

import base64
import functools
import pathlib
import re
import subprocess
import textwrap
from collections.abc import Iterator

from support.certificates import Certificate
from support.cluster import BINARY, ENVIRONMENT, ROOT
from support.keyring import encryption_section

from .case import ACCEPTED, HANG_SECONDS, Case, Finding
from .mutator import NUMBERS, Mutator

BAD_CONFIGURATION = 78
DOCUMENT = b"""s3:
  users:
    - {access_key: alice, secret_key: "alice-secret", canonical_id: &a alice, display_name: *a}
log: {level: info, slow_request_threshold: 1s}
bootstrap:
  policies:
    - name: photos
      document:
        Version: "2012-10-17"
        Statement: [{Effect: Allow, Action: "s3:*", Resource: ["arn:aws:s3:::photos/*"]}]
  users:
    - {name: gallery, policies: [photos]}
  buckets:
    - name: >-
        photos
      versioning: true # A comment.
"""


def check(directory: pathlib.Path, file: pathlib.Path, data: bytes) -> str:
    file.write_bytes(data)
    command = [str(BINARY.resolve()), "--config", "server.yaml", "--data", "data", "--check-config"]
    result = subprocess.run(command, cwd=directory, env=ENVIRONMENT, capture_output=True, timeout=HANG_SECONDS, check=False)
    if result.returncode not in (0, BAD_CONFIGURATION):
        raise Finding(f"exit code {result.returncode} for {file}: {result.stderr[:2000].decode(errors='replace')}")
    return "refused" if result.returncode else ACCEPTED


def configuration(m: Mutator, directory: pathlib.Path) -> Iterator[Case]:
    numeric = re.findall(r"(?m)^\| `([\w.]+)` \| (?:integer|duration).*?\| `(\w+)`", (ROOT / "docs/reference/configuration.md").read_text())
    while True:
        if m.one_in(2):
            data = m.data(DOCUMENT)
        else:
            name, default = m.choice(numeric)
            data = "\n".join(f"{'  ' * depth}{key}: " for depth, key in enumerate(name.split("."))).encode()
            data += m.choice([m.data(default.encode()), m.choice(NUMBERS), default.encode() + b"0"])
            data += m.choice([b"", b"", b"", b"ms", b"h", b"d", b"GiB"])
        yield Case(data, functools.partial(check, directory, directory / "server.yaml", data))


def keyring(m: Mutator, directory: pathlib.Path) -> Iterator[Case]:
    file = directory / "keyring"
    (directory / "server.yaml").write_text(encryption_section(file))
    valid = b"# A comment.\n" + b"".join(b"key-%d:%s\n" % (number, base64.b64encode(m.randbytes(32))) for number in (1, 2))
    while True:
        data = m.data(valid)
        yield Case(data, functools.partial(check, directory, file, data))


def pem(m: Mutator, directory: pathlib.Path) -> Iterator[Case]:
    authority = Certificate(directory, "authority")
    own = authority.issue()
    files = f"certificate_file: '{own.file}', private_key_file: '{own.key_file}', client_ca_file: '{authority.file}'"
    (directory / "server.yaml").write_text(f"admin:\n  tls: {{{files}}}\n")
    while True:
        file = m.choice([own.file, own.file, own.key_file, authority.file])
        valid = file.read_text()
        if m.one_in(3):
            data = m.data(valid.encode())
        else:
            # DER records its lengths, so only a change in place gets past the outermost one.
            first, *lines, last = valid.splitlines()
            inner = bytearray(base64.b64decode("".join(lines)))
            inner[m.randrange(len(inner))] = m.choice([0, 0x39, 0x80, 0xFF, m.randrange(256)])
            data = "\n".join([first, *textwrap.wrap(base64.b64encode(inner).decode(), 64), last, ""]).encode()
        yield Case(data, functools.partial(check, directory, file, data))
        file.write_text(valid)
