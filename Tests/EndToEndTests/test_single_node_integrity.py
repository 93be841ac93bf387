"""A single node finds damage by itself, reports it, and leaves the files alone."""

import json
import subprocess

import pytest
from support.admin import rustfs_admin, valid
from support.bodies import flip_block
from support.clients import make_client
from support.server import wait_for, write_configuration
from test_integrity import lose_bucket_record


@pytest.fixture
def stopped(own_server):
    s3 = make_client(own_server.start())
    s3.create_bucket(Bucket="kept")
    for key in ("rotten", "vanished", "whole"):
        s3.put_object(Bucket="kept", Key=key, Body=bytes(300_000))
    assert own_server.stop() == 0
    return own_server


def status(server):
    document = json.loads(server.admin("/metadata/status")[1])
    assert valid("#/components/schemas/Status", document) is None
    return document


def metadata(server, *arguments):
    return rustfs_admin("metadata", *arguments, "--endpoint", server.admin_url)


def test_damaged_bodies_are_reported_until_they_are_replaced(stopped):
    rotten, vanished, _ = stopped.body_files()
    flip_block(rotten, 1)
    vanished.unlink()
    server = stopped.start()
    wait_for(lambda: status(server)["bodies"]["missing"] == 2, 60, "the scrub finds both")
    assert 'single_node_damage{part="bodies"} 2' in server.admin("/metrics")[1]
    assert "2 damaged or missing" in metadata(server, "status").out
    assert "vanished" in metadata(server, "verify").out
    run = metadata(server, "verify", "--deep", "--output", "json")
    assert valid("#/components/schemas/Verification", run.document) is None
    assert run.code == 1 and {each["key"] for each in run.document["damaged_objects"]} == {"rotten", "vanished"}, run

    make_client(server).put_object(Bucket="kept", Key="vanished", Body=b"new")
    assert status(server)["bodies"]["missing"] == 1
    flip_block(rotten, 1)
    assert metadata(server, "verify", "--deep").code == 0
    assert status(server)["bodies"]["missing"] == 0


def test_the_log_names_a_file_that_cannot_be_opened(stopped):
    emptied = stopped.body_files()[0]
    emptied.write_bytes(b"")
    server = stopped.start()
    wait_for(lambda: f"/{emptied.name}" in server.log_tail(), 60, "the scrub logs the error, with the file's path")


def test_a_lost_record_is_reported_and_the_node_keeps_serving(stopped):
    files = stopped.body_files()
    lose_bucket_record(stopped, "kept")
    server = stopped.start()
    wait_for(lambda: status(server)["store"].get("damage"), 60, "the check finds it")
    assert 'single_node_damage{part="store"} 1' in server.admin("/metrics")[1]
    run = metadata(server, "verify", "--deep", "--output", "json")
    assert run.code == 1 and run.document["nodes"][0]["records"] == "damaged", run
    assert server.admin("/health/ready")[0] == 200
    assert server.body_files() == files


def test_a_lost_reference_does_not_cost_the_body(stopped):
    files = stopped.body_files()
    ldb = ["ldb", f"--db={stopped.data}/metadata/kv", "--try_load_options=false", "--column_family=bodies", "--hex"]
    key = subprocess.check_output([*ldb, "scan"], text=True).split()[0]
    subprocess.check_output([*ldb, "delete", key])
    server = stopped.start()
    wait_for(lambda: "swept bodies" in (log := server.log_tail()) or "sweep of bodies" in log, 60, "the sweep ends")
    assert server.body_files() == files
    assert make_client(server).get_object(Bucket="kept", Key="rotten")["Body"].read() == bytes(300_000)


def test_records_that_may_come_from_the_cache_are_not_called_intact(stopped, tmp_path):
    stopped.configuration = write_configuration(tmp_path / "full.yaml", f"storage: {{reserved_bytes: {1 << 40}}}\n")
    run = metadata(stopped.start(), "verify", "--deep", "--output", "json")
    node = run.document["nodes"][0]
    assert (run.code, node["records"], node["bodies"]) == (2, "unknown", "sound"), run
