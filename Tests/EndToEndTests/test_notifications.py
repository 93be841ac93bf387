"""Buckets tell a webhook of changes: each kind, whatever happens to the receiver, and to the servers."""

import http.client
import http.server
import pathlib
import re
import ssl
import subprocess
import threading
import time
import types

import pytest
import requests

from support.admin import ask, rustfs_admin
from support.clients import error_of, make_client, raw
from support.cluster import wait_until
from support.receiver import ARN, Receiver, notify
from support.server import Server, write_configuration

BUCKET = "told"
EVERYTHING = ("s3:ObjectCreated:*", "s3:ObjectRemoved:*", "s3:ObjectTagging:*", "s3:ObjectAcl:Put")


@pytest.fixture
def receiver():
    instance = Receiver()
    yield instance
    instance.close()


@pytest.fixture
def notifying(workspace, receiver, request):
    """A server of the test's own that knows the receiver, and a client."""
    name = request.node.name
    server = Server(workspace / name, configuration=write_configuration(workspace / f"{name}.yaml", receiver.configuration))
    server.start()
    yield server, make_client(server)
    server.kill()


def configure(s3, bucket, configuration, **options):
    s3.put_bucket_notification_configuration(Bucket=bucket, NotificationConfiguration=configuration, **options)


def test_a_worker_shows_its_progress_and_its_failure_and_does_not_hold_up_a_stop(notifying, receiver):
    def worker():
        return next(each for each in ask(server, "GET", "/workers")[1]["workers"] if each["name"].startswith("notifications/"))

    server, s3 = notifying
    server.admin_port = int(server.admin_url.rsplit(":", 1)[1])
    s3.create_bucket(Bucket=BUCKET)
    configure(s3, BUCKET, notify(*EVERYTHING))
    s3.put_object(Bucket=BUCKET, Key="delivered", Body=b"")
    wait_until(lambda: worker()["done"] == 1 and "last_success_age_ms" in worker(), 60, worker)
    receiver.is_failing = True
    s3.put_object(Bucket=BUCKET, Key="refused", Body=b"")
    wait_until(lambda: worker()["state"] == "failing", 60, worker)

    name, listed = worker()["name"], rustfs_admin("worker", "list", node=server)
    assert re.search(rf"^{name} +failing +events: 1 .* ago: .*503", listed.out, re.MULTILINE), listed
    page = ask(server, "GET", "/metrics")[1]
    assert f'rustfs_metadata_worker_stuck{{worker="{name}"}} 0' in page
    for metric in ("progress_total", "failures_total", "last_success_age_seconds", "last_error_age_seconds"):
        assert re.search(rf'^rustfs_metadata_worker_{metric}{{.*worker="{name}"', page, re.MULTILINE), metric
    assert server.stop() == 0
    assert "did not stop in time" not in server.log_tail()


def test_every_kind_of_event(notifying, receiver):
    server, s3 = notifying
    s3.create_bucket(Bucket=BUCKET)
    s3.put_bucket_ownership_controls(Bucket=BUCKET, OwnershipControls={"Rules": [{"ObjectOwnership": "ObjectWriter"}]})
    s3.put_object(Bucket=BUCKET, Key="before", Body=b"not told")
    configure(s3, BUCKET, notify(*EVERYTHING))
    assert [(test["Event"], test["Bucket"]) for test in receiver.tests] == [("s3:TestEvent", BUCKET)]

    etag = s3.put_object(Bucket=BUCKET, Key="a photo/ü.jpg", Body=b"body")["ETag"].strip('"')
    form = s3.generate_presigned_post(BUCKET, "form")
    assert requests.post(form["url"], data=form["fields"], files={"file": b"x"}, timeout=60).status_code == 204
    s3.copy_object(Bucket=BUCKET, Key="copy", CopySource=f"{BUCKET}/before")
    s3.copy_object(Bucket=BUCKET, Key="copy", CopySource=f"{BUCKET}/copy", Metadata={"a": "b"}, MetadataDirective="REPLACE")
    s3.rename_object(Bucket=BUCKET, Key="renamed", RenameSource="form")
    upload = s3.create_multipart_upload(Bucket=BUCKET, Key="parts")["UploadId"]
    part = s3.upload_part(Bucket=BUCKET, Key="parts", UploadId=upload, PartNumber=1, Body=b"part")["ETag"]
    parts = {"Parts": [{"PartNumber": 1, "ETag": part}]}
    s3.complete_multipart_upload(Bucket=BUCKET, Key="parts", UploadId=upload, MultipartUpload=parts)
    s3.put_object_tagging(Bucket=BUCKET, Key="copy", Tagging={"TagSet": [{"Key": "a", "Value": "b"}]})
    s3.delete_object_tagging(Bucket=BUCKET, Key="copy")
    s3.put_object_acl(Bucket=BUCKET, Key="copy", ACL="authenticated-read")
    s3.delete_object(Bucket=BUCKET, Key="copy")
    s3.put_bucket_versioning(Bucket=BUCKET, VersioningConfiguration={"Status": "Enabled"})
    version = s3.put_object(Bucket=BUCKET, Key="copy", Body=b"")["VersionId"]
    s3.delete_object(Bucket=BUCKET, Key="copy")
    s3.delete_object(Bucket=BUCKET, Key="copy", VersionId=version)
    receiver.wait_for([
        ("ObjectCreated:Put", "a+photo/%C3%BC.jpg"), ("ObjectCreated:Post", "form"), ("ObjectCreated:Copy", "copy"),
        ("ObjectCreated:Copy", "copy"), ("ObjectCreated:Copy", "renamed"), ("ObjectRemoved:Delete", "form"),
        ("ObjectCreated:CompleteMultipartUpload", "parts"), ("ObjectTagging:Put", "copy"),
        ("ObjectTagging:Delete", "copy"), ("ObjectAcl:Put", "copy"), ("ObjectRemoved:Delete", "copy"),
        ("ObjectCreated:Put", "copy"), ("ObjectRemoved:DeleteMarkerCreated", "copy"), ("ObjectRemoved:Delete", "copy"),
    ])
    by_key = {record["s3"]["object"]["key"]: record for record in receiver.records}
    first, last = by_key["a+photo/%C3%BC.jpg"], by_key["copy"]
    assert (first["eventVersion"], first["eventSource"], first["awsRegion"]) == ("2.1", "aws:s3", "us-east-1")
    assert first["userIdentity"] == {"principalId": "rustfsadmin"}
    assert first["s3"]["bucket"] == {"name": BUCKET, "ownerIdentity": {"principalId": "rustfsadmin"}, "arn": f"arn:aws:s3:::{BUCKET}"}
    assert first["s3"]["object"].items() >= {"size": 4, "eTag": etag}.items() and "versionId" not in first["s3"]["object"]
    assert last["s3"]["object"]["versionId"] == version and "size" not in last["s3"]["object"]
    assert len({record["s3"]["object"]["sequencer"] for record in receiver.records}) == len(receiver.records)
    assert all(sequencers == sorted(sequencers) for sequencers in receiver.sequencers().values())


@pytest.mark.long_but_first
@pytest.mark.parametrize("answer", ["no length", "large", "endless"])
def test_a_200_is_a_delivery_whatever_its_body(tmp_path, answer):
    key, certificate = tmp_path / "hook.key", tmp_path / "hook.pem"
    subprocess.run(
        ["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-keyout", key, "-out", certificate, "-subj", "/CN=hook",
         "-addext", "subjectAltName=DNS:localhost"], check=True, capture_output=True)
    messages, ended = [], threading.Event()

    class Handler(http.server.BaseHTTPRequestHandler):
        """Its answers end with the connection, which it closes without saying so by TLS."""

        def do_POST(self):
            messages.append(self.rfile.read(int(self.headers["Content-Length"])))
            self.wfile.write(b"HTTP/1.0 200 OK\r\n\r\n" + b"x" * (300_000 if answer == "large" else 1))
            if answer == "endless":
                ended.wait()

    hook, context = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate, key)
    hook.socket = context.wrap_socket(hook.socket, server_side=True)
    threading.Thread(target=hook.serve_forever, daemon=True).start()
    text = f"notifications:\n  webhooks: [{{name: hook, url: 'https://localhost:{hook.server_port}/', ca_file: '{certificate}'}}]\n"
    server = Server(tmp_path / "node", configuration=write_configuration(tmp_path / "node.yaml", text))
    try:
        server.start()
        s3 = make_client(server)
        s3.create_bucket(Bucket=BUCKET)
        configure(s3, BUCKET, notify("s3:ObjectCreated:*"))
        # A key's events keep their order: if the first had failed, it would come again before the second.
        for size in (1, 2):
            s3.put_object(Bucket=BUCKET, Key="key", Body=b"x" * size)
            wait_until(lambda size=size: b'"size":%d' % size in messages[-1], 60, server.log_tail)
        assert sum(b'"size":1' in message for message in messages) == 1
    finally:
        server.kill()
        ended.set()
        hook.shutdown()
        hook.server_close()


@pytest.mark.long
def test_large_rules_stay_out_of_memory_and_outlive_their_buckets(tmp_path, receiver):
    def peak_bytes():
        return int(re.search(r"VmHWM:\s+(\d+) kB", pathlib.Path(f"/proc/{server.process.pid}/status").read_text())[1]) << 10

    def rule(name, prefix):
        return (f"<QueueConfiguration><Id>{name}</Id><Queue>{ARN}</Queue><Event>s3:ObjectCreated:*</Event><Filter><S3Key>"
                f"<FilterRule><Name>prefix</Name><Value>{prefix}</Value></FilterRule></S3Key></Filter></QueueConfiguration>")

    def write_settings(webhooks):
        return write_configuration(tmp_path / "node.yaml", "storage:\n  block_cache_bytes: 1048576\n" + webhooks)

    names = [f"large-{number:04}" for number in range(400)]
    padding = "".join(rule(number, "x" * 1000) for number in range(50))
    server = Server(tmp_path / "node", write_settings(receiver.configuration)).start()
    try:
        for name in names:
            body = f"<NotificationConfiguration>{padding}{rule(name, 'k')}</NotificationConfiguration>".encode()
            assert raw(server, "PUT", f"/{name}").status == 200
            assert raw(server, "PUT", f"/{name}?notification", {"x-amz-skip-destination-validation": "true"}, body).status == 200
        # The first restart empties the store's log, and the second shows what a node needs without the rules.
        write_settings("")
        server.restart()
        server.restart()
        baseline = peak_bytes()
        doomed = names[::25]
        for name in doomed:
            assert raw(server, "PUT", f"/{name}/k").status == 200
            assert raw(server, "DELETE", f"/{name}/k").status == 204
        receiver.is_failing = True
        write_settings(receiver.configuration)
        server.restart()
        wait_until(lambda: receiver.refused, 180, server.log_tail)
        for name in doomed:
            assert raw(server, "DELETE", f"/{name}").status == 204
        receiver.is_failing = False
        receiver.wait_for([("ObjectCreated:Put", "k")] * len(doomed), seconds=180)
        assert sorted(record["s3"]["configurationId"] for record in receiver.records) == doomed
        assert peak_bytes() - baseline < 64 << 20
    finally:
        server.kill()


def test_a_configuration_is_kept_checked_and_followed(notifying, receiver):
    server, s3 = notifying
    s3.create_bucket(Bucket=BUCKET)
    assert "QueueConfigurations" not in s3.get_bucket_notification_configuration(Bucket=BUCKET)
    wanted = notify("s3:ObjectCreated:Put", "s3:ObjectRemoved:*", prefix="in/", suffix=".jpg")
    configure(s3, BUCKET, wanted)
    found = s3.get_bucket_notification_configuration(Bucket=BUCKET)["QueueConfigurations"]
    assert len(found) == 1 and found[0].pop("Id") and found == wanted["QueueConfigurations"]

    for key in ("in/a.jpg", "in/a.png", "a.jpg"):
        s3.put_object(Bucket=BUCKET, Key=key, Body=b"")
    receiver.wait_for([("ObjectCreated:Put", "in/a.jpg")])
    # A bucket that is gone tells the rest.
    receiver.is_failing = True
    for key in ("in/a.jpg", "in/a.png", "a.jpg"):
        s3.delete_object(Bucket=BUCKET, Key=key)
    s3.delete_bucket(Bucket=BUCKET)
    time.sleep(1)
    receiver.is_failing = False
    receiver.wait_for([("ObjectCreated:Put", "in/a.jpg"), ("ObjectRemoved:Delete", "in/a.jpg")])

    s3.create_bucket(Bucket=BUCKET)
    unknown = {"QueueConfigurations": [{"QueueArn": ARN + "s", "Events": ["s3:ObjectCreated:*"]}]}
    assert error_of(lambda: configure(s3, BUCKET, unknown))[:2] == (400, "InvalidArgument")
    assert error_of(lambda: configure(s3, BUCKET, notify("s3:ObjectRestore:*")))[:2] == (400, "InvalidArgument")
    assert error_of(lambda: configure(make_client(server, "bob"), BUCKET, wanted))[:2] == (403, "AccessDenied")
    receiver.is_failing = True
    status, code, response = error_of(lambda: configure(s3, BUCKET, wanted))
    assert (status, code) == (400, "InvalidArgument")
    assert response["Error"]["Message"].endswith(f"{ARN}: {response['Error']['ArgumentValue']}")
    assert "QueueConfigurations" not in s3.get_bucket_notification_configuration(Bucket=BUCKET)
    configure(s3, BUCKET, wanted, SkipDestinationValidation=True)
    assert "QueueConfigurations" in s3.get_bucket_notification_configuration(Bucket=BUCKET)
    configure(s3, BUCKET, {})
    assert "QueueConfigurations" not in s3.get_bucket_notification_configuration(Bucket=BUCKET)


@pytest.mark.long_but_first
@pytest.mark.parametrize("arn", ["arn:minio:sqs::HOOK:webhook", "arn:rustfs:sqs:eu-central:hook:webhook"])
def test_a_setup_for_minio_or_rustfs_keeps_its_arn_and_its_receiver(notifying, receiver, arn):
    server, s3 = notifying
    s3.create_bucket(Bucket=BUCKET)
    # The application's container has not started yet.
    receiver.is_failing = True
    wanted = {"QueueArn": arn, "Events": ["s3:ObjectCreated:*"]}
    configure(s3, BUCKET, {"QueueConfigurations": [wanted]})
    assert not receiver.requests
    s3.put_object(Bucket=BUCKET, Key="a photo/ü.jpg", Body=b"")
    server.kill()
    receiver.is_failing = False
    server.start()
    receiver.wait_for([("ObjectCreated:Put", "a+photo/%C3%BC.jpg")], 60)
    assert receiver.requests[-1] == (
        None, {"EventName": "s3:ObjectCreated:Put", "Key": f"{BUCKET}/a photo/ü.jpg", "Records": receiver.records})
    s3 = make_client(server)
    found = s3.get_bucket_notification_configuration(Bucket=BUCKET)["QueueConfigurations"]
    assert [rule["QueueArn"] for rule in found] == [arn]
    # When the script runs again, mc appends the same rule.
    configure(s3, BUCKET, {"QueueConfigurations": [*found, wanted]})
    assert s3.get_bucket_notification_configuration(Bucket=BUCKET)["QueueConfigurations"] == found


def test_a_token_is_sent_follows_its_file_and_is_never_shown(tmp_path, receiver, request):
    def start(setting):
        write_configuration(server.configuration, receiver.configuration.replace("name: hook,", f"name: hook, {setting},"))
        return make_client(server.restart())

    server, file = Server(tmp_path / "node", tmp_path / "node.yaml", ["--log-level", "debug"]), tmp_path / "token"
    request.addfinalizer(server.kill)
    s3 = start("token: Bearer sesame-1")
    s3.create_bucket(Bucket=BUCKET)
    configure(s3, BUCKET, notify(*EVERYTHING))
    status, diagnosis = server.admin("/diagnosis")
    assert status == 200 and "webhooks[hook].token" in diagnosis and "sesame" not in diagnosis
    file.write_text("sesame-2\n")
    file.chmod(0o644)
    s3 = start(f"token_file: '{file}'")
    configure(s3, BUCKET, notify(*EVERYTHING))
    file.write_text("Bearer sesame-3\n")
    s3.put_object(Bucket=BUCKET, Key="key", Body=b"")
    receiver.wait_for([("ObjectCreated:Put", "key")])
    assert [header for header, _ in receiver.requests] == [f"Bearer sesame-{number}" for number in (1, 2, 3)]
    assert list(receiver.requests[-1][1]) == ["Records"]
    log = server.log_tail(len(server.lines))
    assert "sesame" not in log and f"chmod o= {file}" in log


def test_events_wait_for_a_receiver_that_fails_and_for_a_server_that_restarts(notifying, receiver):
    server, s3 = notifying
    s3.create_bucket(Bucket=BUCKET)
    configure(s3, BUCKET, notify(*EVERYTHING))
    s3.put_object(Bucket=BUCKET, Key="0", Body=b"")
    receiver.wait_for([("ObjectCreated:Put", "0")])
    receiver.is_failing = True
    for number in range(1, 250):
        s3.put_object(Bucket=BUCKET, Key=str(number), Body=b"")
    server.kill()
    server.start()
    s3 = make_client(server)
    # Others begin meanwhile, and these go on.
    changed = notify("s3:ObjectRemoved:*")["QueueConfigurations"] + s3.get_bucket_notification_configuration(Bucket=BUCKET)["QueueConfigurations"]
    configure(s3, BUCKET, {"QueueConfigurations": changed}, SkipDestinationValidation=True)
    s3.delete_object(Bucket=BUCKET, Key="0")
    refused = receiver.refused
    while receiver.refused == refused:
        time.sleep(0.1)
    assert len(receiver.records) == 1
    receiver.is_failing = False
    expected = [("ObjectCreated:Put", str(number)) for number in range(250)] + [("ObjectRemoved:Delete", "0")]
    wait_until(lambda: set(expected) <= set(receiver.seen), 120, lambda: set(expected) - set(receiver.seen))
    # What was delivered right before the end may come again.
    assert set(receiver.seen) == set(expected) and len(receiver.seen) <= len(expected) + 1
    assert [event for event in receiver.seen if event[1] == "0"][-1] == expected[-1]


def test_each_message_has_one_record_and_several_are_in_flight_on_kept_connections(notifying, receiver):
    server, s3 = notifying
    s3.create_bucket(Bucket=BUCKET)
    keys = [str(number) for number in range(100)]
    for key in keys:
        s3.put_object(Bucket=BUCKET, Key=key, Body=b"")
    configure(s3, BUCKET, notify(*EVERYTHING))
    receiver.delay_seconds = 0.2
    s3.delete_objects(Bucket=BUCKET, Delete={"Objects": [{"Key": key} for key in keys]})
    receiver.wait_for([("ObjectRemoved:Delete", key) for key in keys], 60)
    assert set(receiver.sizes) == {1}
    # A second connection is opened only while the first is busy.
    assert 8 < len(receiver.ports) < 70


@pytest.mark.long
def test_a_batch_is_split_until_the_rejected_record_waits_alone(tmp_path, receiver, request):
    def held():
        return float(re.search(r"^rustfs_metadata_notifications_delay_seconds\S* (\S+)", server.admin("/metrics")[1], re.MULTILINE)[1])

    text = receiver.configuration.replace("name: hook,", "name: hook, batch_size: 8,")
    server = Server(tmp_path / "node", write_configuration(tmp_path / "node.yaml", text)).start()
    request.addfinalizer(server.kill)
    s3 = make_client(server)
    s3.create_bucket(Bucket=BUCKET)
    keys = [str(number) for number in range(20)]
    for key in keys:
        s3.put_object(Bucket=BUCKET, Key=key, Body=b"")
    configure(s3, BUCKET, notify(*EVERYTHING))
    receiver.rejected_keys = {"3"}
    s3.delete_objects(Bucket=BUCKET, Delete={"Objects": [{"Key": key} for key in keys]})
    s3.put_object(Bucket=BUCKET, Key="3", Body=b"")
    others = [("ObjectRemoved:Delete", key) for key in keys if key != "3"]
    receiver.wait_for(others, 60)
    assert max(receiver.sizes) == 8
    refused = receiver.refused
    wait_until(lambda: receiver.refused > refused + 3 and held() > 0, 60, server.log_tail)
    # The rejected record outlasts a restart, which repeats none of the others.
    assert server.stop() == 0
    receiver.rejected_keys = set()
    server.start()
    receiver.wait_for([*others, ("ObjectRemoved:Delete", "3"), ("ObjectCreated:Put", "3")], 60)


def test_a_pending_event_is_judged_by_the_rules_of_its_time(notifying, receiver):
    server, s3 = notifying
    receiver.is_failing = True
    expected = []
    # The last bucket has the name of a deleted one.
    for step, (bucket, prefixes) in enumerate([("edited", "ab-c"), ("removed", "a-"), ("deleted", "ab"), ("deleted", "-c")]):
        s3.create_bucket(Bucket=bucket)
        written = []
        for number, prefix in enumerate(prefixes):
            rules = {} if prefix == "-" else notify("s3:ObjectCreated:*", prefix=prefix)
            configure(s3, bucket, rules, SkipDestinationValidation=True)
            for key in (f"{letter}{step}{number}" for letter in "abc"):
                s3.put_object(Bucket=bucket, Key=key, Body=b"")
                written.append({"Key": key})
                expected += [("ObjectCreated:Put", key)] * key.startswith(prefix)
        if step == 2:
            s3.delete_objects(Bucket=bucket, Delete={"Objects": written})
            s3.delete_bucket(Bucket=bucket)
    server.kill()
    receiver.is_failing = False
    server.start()
    receiver.wait_for(expected, 60)
    assert {record["s3"]["bucket"]["ownerIdentity"]["principalId"] for record in receiver.records} == {"rustfsadmin"}


def test_a_leader_that_dies_loses_no_event(own_cluster, receiver):
    cluster = own_cluster(extra=receiver.configuration).start()
    leader = cluster.wait_for_leader()
    other = next(node for node in cluster.nodes if node is not leader)
    s3 = make_client(types.SimpleNamespace(s3_url=f"http://127.0.0.1:{other.s3_port}"))
    s3.create_bucket(Bucket=BUCKET)
    configure(s3, BUCKET, notify("s3:ObjectCreated:*"))
    stopping, written = threading.Event(), []

    def write(writer):
        client, count = other.client(), 0
        while not stopping.is_set():
            key = f"{writer}-{count % 5}"
            try:
                reply = client.request("PUT", f"/{BUCKET}/{key}", body=b"%d" % count)
            except (OSError, http.client.HTTPException):
                continue
            if reply.status == 200:
                written.append((key, reply.etag))
            count += 1

    writers = [threading.Thread(target=write, args=(number,)) for number in range(4)]
    for writer in writers:
        writer.start()
    for _ in range(2):
        time.sleep(2)
        leader = cluster.wait_for_leader()
        if leader is other:
            break
        leader.kill()
        time.sleep(2)
        leader.start()
        cluster.wait_until_ready()
    stopping.set()
    for writer in writers:
        writer.join()

    def missing():
        return set(written) - {(record["s3"]["object"]["key"], record["s3"]["object"]["eTag"]) for record in list(receiver.records)}

    deadline = time.monotonic() + 60
    while missing() and time.monotonic() < deadline:
        time.sleep(0.1)
    assert len(written) > 100 and not missing()
    assert all(sequencers == sorted(sequencers) for sequencers in receiver.sequencers().values())
    print(f"{len(written)} writes, {len(receiver.records)} events")
