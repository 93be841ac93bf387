"""A standby finds out what it lacks before a client or a disaster does."""

# Fixtures are imported, and then named as parameters.
# ruff: noqa: F811

import contextlib
import shutil

import pytest
from support.admin import ask
from support.cluster import wait_until
from support.keys import Objects, new_key, rewrap
from support.outside import place, stores_section
from support.sites import Sites
from test_health import CALM
from test_vault_answers import Transit, vaults  # noqa: F401


@pytest.fixture
def cluster(tmp_path):
    with contextlib.closing(Sites(tmp_path / "sites", {"east": 1}, raft=CALM)) as made:
        yield made


def start(cluster, east_settings, west_settings):
    [east] = cluster.nodes
    cluster.extra = east_settings
    cluster.write_configuration(east)
    cluster.start()
    cluster.extra = west_settings
    return east, cluster.join("west")


def expect(node, *codes, able=False):
    """Waits until `node` says this of the standby."""

    def seen():
        row = node.cluster.members(node).get(2, {})
        return tuple(lack["code"] for lack in row.get("lacks", [])), row.get("can_take_over")

    wait_until(lambda: seen() == (codes, able), 60, seen)


@pytest.mark.long
def test_a_wrong_or_missing_keyring_key_is_shown_and_does_not_block_a_promotion(cluster, tmp_path):
    old, new = new_key("main"), new_key("main")
    rings = [tmp_path / "east", tmp_path / "west"]
    rings[0].write_text(old)
    rings[1].write_text(new)
    east, west = start(cluster, *(f"encryption: {{keyring_file: '{ring}'}}\n" for ring in rings))
    expect(east, "leader_key")
    assert "Site west cannot take over now.\nNode 2 " in cluster.run("site", "status")
    wait_until(lambda: 'rustfs_metadata_site_can_take_over{site="west"} 0' in east.admin("/metrics")[1], 30, "no metric")
    wait_until(lambda: "keyring key 'main'" in west.log(), 30, west.log)
    Objects(east).put("secret")
    expect(east, "leader_key", "object_key")

    # A version that no object needs any more is not missed.
    rings[0].write_text(new + old)
    wait_until(lambda: "keyring was reloaded" in east.log(), 30, east.log)
    assert rewrap(east)[0] == 1
    expect(east, able=True)
    rings[1].write_text("nonsense")
    expect(east, "keyring_file")

    # After this restart, only the standby's own metadata can tell.
    east.kill()
    west.stop()
    rings[1].write_text(old)
    west.start()
    warning = "Node 2 lacks an encryption key that stored objects need."
    wait_until(lambda: warning in ask(west, "POST", "/sites/promote", {"survivors": [2]})[1].get("warnings", []), 60, west.log)
    cluster.run("site", "promote", "--survivors", 2, "--accept-loss", node=west)


@pytest.mark.long
def test_another_vault_counts_against_a_standby_and_a_shared_outage_does_not(cluster, vaults, tmp_path):
    class Foreign(Transit):
        """Decrypts only what it has encrypted."""

        own = frozenset()

        def answer(self, status, headers, document):
            data = document["data"]
            if "ciphertext" in data:
                Foreign.own |= {data["ciphertext"].split(":")[-1]}
            super().answer(400 if "plaintext" in data and data["plaintext"] not in Foreign.own else status, headers, document)

    class Revoked(Transit):
        def answer(self, status, headers, document):
            super().answer(403, {}, {})

    token = tmp_path / "token"
    token.write_text("first")
    vaults[1].RequestHandlerClass = Foreign
    east, _ = start(cluster, *(f"encryption: {{default_key: main, vault: {{url: '{each.url}', token_file: {token}}}}}\n" for each in vaults))
    expect(east, "leader_key")
    for vault in vaults:
        vault.RequestHandlerClass = Revoked
    # A new token is looked up at once.
    token.write_text("second")
    expect(east, "vault", able=True)


def test_a_standby_with_a_full_disk_or_without_its_outside_store_cannot_take_over(cluster, outside):
    east, west = start(cluster, stores_section(outside.settings()), stores_section(outside.settings(bucket="outside-absent")))
    expect(east, able=True)
    objects = Objects(east)
    place(east, objects.bucket, outside.name)
    objects.s3.put_object(Bucket=objects.bucket, Key="large", Body=bytes(300_000))
    expect(east, "store_access")
    west.stop()
    cluster.extra, cluster.storage = stores_section(outside.settings()), {"reserved_bytes": 1 << 40}
    cluster.write_configuration(west)
    west.start()
    # The setting has no larger value.
    is_full = shutil.disk_usage(west.data).free < 1 << 40
    expect(east, *["disk_space"] * is_full, able=not is_full)
