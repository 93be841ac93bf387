"""A real browser uses every page of the console, on three nodes. What it has done is looked at by S3, on another node."""

import datetime
import json
import os
import pathlib
import re
import shutil
import time
import urllib.parse

import pytest
import requests
from playwright.sync_api import expect

from support.bulk import put_many
from support.clients import make_client, make_user
from support.cluster import Cluster, wait_until
from support.console import SCREENSHOTS, Console, chromium
from support.provider import CLIENT_SECRET, Provider
from support.receiver import Receiver
from support.server import write_configuration

# A browser keeps the machine busy. Neither that nor a crowded disk is to change what the pages say.
CALM = {"raft": {"election_timeout_ms": 3000}, "storage": {"reserved_bytes": 1 << 20}}


@pytest.fixture(scope="module")
def browser():
    with chromium() as browser:
        yield browser


@pytest.fixture
def console(browser):
    console = Console(browser)
    yield console
    console.context.close()
    assert not console.errors


@pytest.fixture(scope="module")
def provider(tmp_path_factory):
    provider = Provider(tmp_path_factory.mktemp("provider"))
    yield provider
    provider.server.shutdown()


@pytest.fixture(scope="module")
def cluster(workspace, provider):
    receiver = Receiver()
    (workspace / "client.secret").write_text(CLIENT_SECRET)
    cluster = Cluster(workspace / "console", **CALM, extra=receiver.configuration + f"""
openid:
  providers: [{{issuer: "{provider.issuer}", client_ids: [console], ca_file: {provider.certificate}}}]
console:
  openid:
    issuer: {provider.issuer}
    client_id: console
    client_secret_file: {workspace / "client.secret"}
    roles: ["arn:aws:iam::440926531668:role/admins", "arn:aws:iam::440926531668:role/staff"]
""")
    try:
        yield cluster.start()
    finally:
        cluster.close()
        receiver.close()


@pytest.fixture(scope="module")
def node(cluster):
    return cluster.nodes[0]


@pytest.fixture(scope="module")
def s3(cluster):
    return make_client(cluster.nodes[1])


@pytest.fixture
def versioned(s3, bucket):
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    return bucket


def contents(s3, bucket):
    keys = [entry["Key"] for entry in s3.list_objects_v2(Bucket=bucket).get("Contents", [])]
    return {key: s3.get_object(Bucket=bucket, Key=key)["Body"].read() for key in keys}


def test_signing_in_and_out(console, node):
    asked = []
    console.page.on("request", lambda request: asked.append(request.url))
    console.sign_in(node, ("rustfsadmin", "wrong"))
    console.sees("is wrong")
    sizes = console.page.evaluate("performance.getEntries().map(entry => entry.transferSize ?? 0)")
    assert 50_000 < sum(sizes) < 300_000
    console.inspect("sign-in")
    console.fill(console.page, {"Secret key": "rustfsadmin"})
    console.press("Sign in")
    console.sees("All is well")
    console.page.reload()
    console.sees("All is well")
    assert "rustfsadmin" not in json.dumps(console.context.storage_state())
    console.press("Sign out")
    console.sees("Secret key")
    assert "ticket" not in json.dumps(console.context.storage_state())
    assert all(url.startswith(node.console_url) for url in asked)


@pytest.mark.long
def test_a_provider_signs_in_whom_a_role_trusts(console, node, provider, bucket):
    iam = make_client(node, service="iam")
    for role, user, policy in (("admins", "boss", "admin"), ("staff", "carol", "AmazonS3ReadOnlyAccess")):
        iam.create_role(RoleName=role, AssumeRolePolicyDocument=json.dumps({"Version": "2012-10-17", "Statement": {
            "Effect": "Allow", "Action": "sts:AssumeRoleWithWebIdentity", "Condition": {"StringEquals": {f"{provider.name}:sub": user}},
            "Principal": {"Federated": f"arn:aws:iam::440926531668:oidc-provider/{provider.name}"}}}))
        iam.attach_role_policy(RoleName=role, PolicyArn=f"arn:aws:iam::aws:policy/{policy}")
    console.page.goto(f"{node.console_url}?code=of-a-stranger&state=guessed")
    console.sees("did not start here")
    for provider.user, outcome in (("mallory", "No role in console.openid.roles trusts mallory"), ("carol", bucket)):
        console.press("Continue with 127.0.0.1")
        console.sees(outcome)
    expect(console.page.locator("header nav a")).to_have_text(["Buckets", "Access"])


def test_files_and_folders_are_dropped_and_deleted(console, node, s3, tmp_path):
    files = {"tour/a b+c%20&<i>é.txt": b"odd", "tour/day 1/empty": b"", "notes.txt": b"new"}
    for name, body in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_bytes(body)
    console.sign_in(node, page="buckets")
    console.press("Create bucket")
    console.answer("Create", {"Name": "photos"})
    console.sees("Nothing is here yet")
    s3.put_object(Bucket="photos", Key="notes.txt", Body=b"old")
    tools = console.context.new_cdp_session(console.page)
    data = {"items": [], "files": [str(tmp_path / "tour"), str(tmp_path / "notes.txt")], "dragOperationsMask": 1}
    for kind in ("dragEnter", "dragOver", "drop"):
        tools.send("Input.dispatchDragEvent", {"type": kind, "x": 600, "y": 400, "data": data})
    console.sees("2 of 3 files uploaded")
    console.sees("Already exists")
    assert contents(s3, "photos") == {**files, "notes.txt": b"old"}
    console.inspect("folder")
    console.press("Replace")
    console.sees("3 of 3 files uploaded")
    assert contents(s3, "photos") == files
    console.press("Close")

    for key in ("tour/../notes.txt", "tour/\x01", "tour//\n"):
        s3.put_object(Bucket="photos", Key=key, Body=b"1")
    console.follow("Buckets")
    console.inspect("buckets")
    console.follow("photos", "tour/", "../", "notes.txt")
    console.sees("1 B")
    console.follow("photos")
    console.page.get_by_label("Select tour/").check()
    console.press("Delete")
    console.sees("5 objects, 6 B. This cannot be undone.")
    console.inspect("delete")
    s3.put_object(Bucket="photos", Key="tour/not shown")
    console.answer("Delete")
    assert sorted(contents(s3, "photos")) == ["notes.txt", "tour/not shown"]


@pytest.mark.long
def test_a_folder_is_read_as_it_is_scrolled(console, node, bucket):
    put_many(node.s3_port, bucket, [f"k{number:03}" for number in range(350)])
    console.sign_in(node, page=f"folder?bucket={bucket}")
    rows = console.page.locator("tbody tr")
    expect(rows).to_have_count(100)
    rows.last.scroll_into_view_if_needed()
    expect(rows).to_have_count(200)
    console.page.get_by_role("searchbox").fill("k34")
    expect(rows).to_have_count(10)


def test_objects_are_shown_and_nothing_of_them_runs(console, node, s3, bucket):
    script = "<script>localStorage.stolen = 1</script>"
    drawing = f'<svg xmlns="http://www.w3.org/2000/svg" width="200" height="200"><circle cx="99" cy="99" r="90" fill="teal"/>{script}</svg>'
    s3.put_object(Bucket=bucket, Key="é (1).html", Body=script, ContentType="text/html")
    s3.put_object(Bucket=bucket, Key="drawing", Body=drawing, ContentType="image/svg+xml")
    s3.put_object(Bucket=bucket, Key="film.webm", Body=(pathlib.Path(__file__).parent / "support/black-16x16.webm").read_bytes())
    console.sign_in(node, page=f"folder?bucket={bucket}")
    console.follow("drawing")
    expect(console.page.locator("img.preview")).to_have_js_property("naturalWidth", 200)
    console.follow(bucket, "film.webm")
    expect(console.page.locator("video")).to_have_js_property("videoWidth", 16)
    console.follow(bucket, "é (1).html")
    console.sees(script)
    with console.page.expect_download() as download:
        console.press("Download")
    assert download.value.suggested_filename == "é (1).html" and download.value.path().read_text() == script
    assert console.page.evaluate("localStorage.stolen") is None
    console.press("Share")
    console.answer("Create link", {"Valid for": "10 minutes"})
    link = console.page.get_by_label("Link", exact=True).input_value()
    assert link.startswith(node.s3_url) and "X-Amz-Expires=600&" in link and requests.get(link).text == script


@pytest.mark.long
def test_versions_are_compared_undeleted_and_rewound(console, node, s3, versioned):
    s3.put_object(Bucket=versioned, Key="list.txt", Body="milk\neggs\nbread\n")
    # The page takes whole seconds.
    moment = int(time.time()) + 1
    wait_until(lambda: time.time() > moment + 1, 5, "that second is over")
    s3.put_object(Bucket=versioned, Key="list.txt", Body="milk\nbread\ntea\n")
    s3.put_object(Bucket=versioned, Key="list.txt.locked", Body="pay")
    s3.delete_object(Bucket=versioned, Key="list.txt")
    console.sign_in(node, page=f"folder?bucket={versioned}")
    console.page.get_by_label("Show deleted").click()
    console.sees("deleted", console.page.locator("tbody"))
    console.follow("list.txt")
    console.press("Undelete")
    console.press("Add tag")
    console.fill(console.card("Tags"), {"Key": "shop", "Value": "corner"})
    console.press("Save")
    console.is_told("Tags saved.")
    assert s3.get_object_tagging(Bucket=versioned, Key="list.txt")["TagSet"] == [{"Key": "shop", "Value": "corner"}]
    console.inspect("object")
    console.press("Compare")
    expect(console.page.locator("del, ins")).to_have_text(["- eggs", "+ tea"])
    console.page.keyboard.press("Escape")
    console.press("Restore")
    console.answer("Restore")
    console.sees("eggs", console.card("Preview"))

    console.follow(versioned)
    console.press("Look back")
    local = datetime.datetime.fromtimestamp(moment, datetime.timezone(datetime.timedelta(hours=5.5)))
    console.answer("Show", {"Time": local.strftime("%Y-%m-%dT%H:%M:%S").removesuffix(":00")})
    expect(console.page.locator("tbody a")).to_have_text(["list.txt"])
    console.press("Rewind to this")
    console.sees("list.txt.locked", console.row("Removed"))
    console.inspect("rewind")
    console.answer("Rewind")
    assert contents(s3, versioned) == {"list.txt": b"milk\neggs\nbread\n"}
    console.press("Close")
    console.page.get_by_label("Show deleted").click()
    console.page.get_by_label("Select list.txt.locked").check()
    console.press("Undelete")
    console.answer("Undelete")
    assert "list.txt.locked" in contents(s3, versioned)
    console.page.get_by_label("Select list.txt", exact=True).check()
    console.press("Delete")
    expect(console.dialog.get_by_role("button", name="Cancel")).to_be_focused()
    console.answer("Delete", {"Permanently delete all versions": True})
    assert [version["Key"] for version in s3.list_object_versions(Bucket=versioned)["Versions"]] == ["list.txt.locked"]


@pytest.mark.long
def test_the_forms_of_a_bucket_make_its_documents(console, node, s3, bucket):
    s3.put_object(Bucket=bucket, Key="public/a", Body="open")
    s3.create_multipart_upload(Bucket=bucket, Key="left over")
    console.sign_in(node, page=f"settings?bucket={bucket}")
    for title, add, fields, document in (
        ("Versioning", None, {"State": "Enabled"}, "<Status>Enabled</Status>"),
        ("Tags", "Add tag", {"Key": "team"}, "<Key>team</Key>"),
        ("CORS", "Add rule", {"Origins": "https://a.example"}, "<AllowedMethod>HEAD</AllowedMethod>"),
        ("Notifications", "Add rule", {"Keys end with": ".jpg"}, "<Value>.jpg</Value>"),
    ):
        if add:
            console.press(add, console.card(title))
        console.fill(console.card(title), fields)
        console.press("Save", console.card(title))
        # The form is then made of what is stored.
        console.is_told(f"{title} saved.")
        console.sees(document, console.card(title))
    assert s3.get_bucket_cors(Bucket=bucket)["CORSRules"][0]["AllowedOrigins"] == ["https://a.example"]
    console.press("Add a permission")
    console.answer("Add", {"Who": "Everyone, including anonymous users", "Access": "List and read", "Keys that begin with": "public/"})
    console.press("Check what it allows")
    console.sees("denied", console.row("Read it"))
    console.fill(console.dialog, {"Object": "public/a"})
    console.press("Check")
    for question, verdict in (("Read it", "allowed"), ("List its folder", "allowed"), ("Write it", "denied")):
        console.sees(verdict, console.row(question))
    console.press("Close")
    console.press("Save", console.card("Policy"))
    console.sees("This bucket is public")
    assert requests.get(f"{node.s3_url}/{bucket}/public/a").text == "open"
    console.inspect("settings")
    s3.delete_bucket_policy(Bucket=bucket)
    console.press("Save", console.card("Policy"))
    console.sees("Someone else has changed this")
    console.press("Discard")
    console.answer("Discard")
    assert "Uploads" not in s3.list_multipart_uploads(Bucket=bucket)


@pytest.mark.long
def test_a_policy_with_an_unknown_action_has_a_warning(console, node):
    def document(action):
        return json.dumps({"Statement": {"Effect": "Allow", "Action": action, "Resource": "*"}})

    console.sign_in(node, page="policies")
    console.press("Create policy")
    console.answer("Create", {"Name": "typo", "Document": document("s3:HeadBucket")})
    console.sees("s3:HeadBucket matches no action of this service. Did you mean s3:ListBucket?")
    console.fill(console.page, {"Document": document("s3:GetObjcet")})
    console.press("Save")
    console.sees("Did you mean s3:GetObject?")


@pytest.mark.long
def test_a_user_gets_a_folder_and_loses_the_key(console, browser, cluster, node, s3, bucket):
    s3.put_object(Bucket=bucket, Key="dana/hers")
    console.sign_in(node, page="policies")
    console.press("Create policy")
    console.press("Add a permission")
    console.answer("Add", {"Bucket": bucket, "Access": "List and read", "Keys that begin with": "dana/"})
    console.answer("Create", {"Name": "folder"})
    console.press("Save")
    console.is_told("Policy saved.")
    console.inspect("policy")
    console.follow("Groups")
    console.press("Create group")
    console.answer("Create", {"Name": "team", "Policy": "folder"})
    console.sees("Group team")
    console.follow("Users")
    console.press("Create user")
    console.answer("Create", {"Name": "dana"})
    console.press("Add")
    console.answer("Add", {"Group": "team"})
    console.press("Create key")
    console.answer("Create", {"Description": "laptop", "Expires": "2099-01-01T00:00"})
    keys = [console.dialog.get_by_label(name).input_value() for name in ("Access key", "Secret key")]
    console.press("Close")
    console.inspect("user")
    console.follow("Key permissions")
    console.fill(console.page, {"Access key": keys[0]})
    console.press("Look up")
    console.fill(console.card("Permissions of dana"), {"Object": "dana/hers", "Bucket": bucket})
    console.press("Check")
    console.sees("policy/folder allows", console.row("Read it"))

    dana = Console(browser)
    dana.sign_in(cluster.nodes[2], keys)
    dana.follow(bucket, "dana/")
    dana.sees("hers")
    console.follow("dana")
    console.press("Disable")
    console.sees("disabled")
    cluster.wait_until_equal()
    dana.follow("hers")
    dana.sees("Secret key")
    dana.context.close()
    console.press("Delete user")
    console.answer("Delete user")
    console.sees("Create user")
    assert make_client(node, service="iam").list_users()["Users"] == []
    console.follow("Operations", "Audit trail")
    console.sees("UserName=dana", console.row("DeleteUser").filter(has_text="result: done"))
    console.inspect("audit")


def test_a_policy_is_told_from_the_ready_made_one_of_its_name(console, node):
    iam = make_client(node, service="iam")
    document = {"Version": "2012-10-17", "Statement": {"Effect": "Allow", "Action": "s3:PutObject", "Resource": "*"}}
    own = iam.create_policy(PolicyName="writeonly", PolicyDocument=json.dumps(document))["Policy"]["Arn"]
    console.sign_in(node, page="users")
    console.press("Create user")
    console.answer("Create", {"Name": "twin", "Policy": "writeonly (ready-made)"})
    console.sees("User twin")
    expect(console.page.get_by_role("cell", name="writeonly (ready-made)")).to_be_visible()
    console.press("Detach")
    wait_until(lambda: not iam.list_attached_user_policies(UserName="twin")["AttachedPolicies"], 60, "the policy is detached")
    iam.delete_user(UserName="twin")
    iam.delete_policy(PolicyArn=own)


def test_what_is_refused_destroys_nothing(console, node, s3, versioned):
    keys = make_user(node, "helper", {"NotAction": "iam:DeleteUser"})
    other = make_client(node, make_user(node, "other", {"Action": "s3:*"}))
    console.sign_in(node, keys)
    for name, reason in (("HELPER", "your own permissions"), ("other", "not authorized")):
        console.page.goto(f"{node.console_url}#/user?name={name}")
        console.sees(f"User {name}")
        console.press("Delete user")
        console.press("Delete user", console.dialog)
        console.sees(reason)
    other.put_object(Bucket=versioned, Key="k")
    s3.put_bucket_versioning(Bucket=versioned, VersioningConfiguration={"Status": "Suspended"})
    s3.delete_object(Bucket=versioned, Key="k")
    console.page.goto(f"{node.console_url}#/object?bucket={versioned}&key=k")
    console.press("Restore")
    console.sees("overwrites the version")
    expect(console.page.get_by_text("Undelete")).to_have_count(0)
    console.page.goto(f"{node.console_url}#/folder?bucket={versioned}&prefix=k")
    console.sees("invalid folder or time")


def test_a_single_node_tells_of_its_full_disk(console, own_server):
    if shutil.disk_usage(own_server.configuration).free > 1 << 40:
        pytest.skip("no reserve is large enough for this disk")
    write_configuration(own_server.configuration, f"storage:\n  reserved_bytes: {1 << 40}\n")
    console.sign_in(own_server.start())
    console.sees("The disk of this node is full")
    console.follow("Operations")
    console.sees("This node is not part of a cluster")


def test_a_single_node_tells_of_a_missing_body(console, own_server):
    s3 = make_client(own_server.start())
    s3.create_bucket(Bucket="kept")
    s3.put_object(Bucket="kept", Key="large", Body=bytes(200_000))
    own_server.body_files()[0].unlink()
    requests.post(f"{own_server.admin_url}/metadata/verify", json={"deep": True}, timeout=90).raise_for_status()
    console.sign_in(own_server)
    console.sees("1 large body is damaged or missing")


def test_a_single_node_without_the_master_key_is_not_well(console, own_server):
    write_configuration(own_server.configuration, "storage:\n  reserved_bytes: 1048576\n")
    iam = make_client(own_server.start(), service="iam")
    iam.create_user(UserName="judy")
    iam.create_access_key(UserName="judy")
    assert own_server.stop() == 0
    (own_server.data / "master.key").unlink()
    console.sign_in(own_server.start())
    console.sees("This node rejects all users")
    expect(console.page.locator("body")).not_to_contain_text("All is well")
    assert "rustfs_metadata_master_key_missing 1" in requests.get(f"{own_server.admin_url}/metrics").text


def test_orphans_that_are_held_back_are_shown(console, own_server):
    s3 = make_client(own_server.start())
    s3.create_bucket(Bucket="large")
    assert own_server.stop() == 0
    shutil.copytree(own_server.data / "metadata/kv", own_server.data / "older")
    make_client(own_server.start()).put_object(Bucket="large", Key="k", Body=bytes(300_000))
    assert own_server.stop() == 0
    shutil.rmtree(own_server.data / "metadata/kv")
    (own_server.data / "older").rename(own_server.data / "metadata/kv")
    (own_server.data / "metadata/kv/ACCEPT").touch()
    console.sign_in(own_server.start())
    console.sees("This node is holding back 1 orphaned file")


@pytest.mark.long
def test_the_problem_of_another_member_is_named(console, own_cluster):
    cluster = own_cluster(proxied=True, **CALM).start()
    leader = cluster.wait_for_leader()
    member = next(node for node in cluster.nodes if node is not leader)
    console.sign_in(leader)
    cluster.proxy.apply([{"from": leader.number, "to": member.number, "hold": True}])
    console.sees(f"Node {member.number} is not healthy")
    console.sees("the leader cannot reach it")
    expect(console.page.locator("body")).not_to_contain_text("All is well")


@pytest.mark.long
def test_a_snapshot_is_written_and_restored(console, node, s3, bucket, tmp_path):
    console.sign_in(node, page="snapshots")
    for title in ("Create", "Restore"):
        console.fill(console.card(title), {"File": tmp_path / "a.snap"})
    console.press("Create snapshot")
    console.sees("Written:")
    s3.put_object(Bucket=bucket, Key="later")
    console.press("Restore")
    console.answer("Restore", {"Type “restore”": "restore"})
    console.sees("Restored:")
    console.inspect("snapshots")
    assert contents(s3, bucket) == {}
    console.follow("Overview")
    console.sees(re.compile(r"Last good backup: \d+ minutes? ago"))


@pytest.mark.long
def test_the_leader_dies_during_an_upload_and_is_replaced(console, own_cluster, tmp_path):
    cluster = own_cluster(**CALM).start()
    leader = cluster.wait_for_leader()
    node, doomed = (each for each in cluster.nodes if each is not leader)
    s3 = make_client(node)
    s3.create_bucket(Bucket="films")
    console.sign_in(node, page="members")
    console.press("Make leader", console.row(f"Node {doomed.number}"))
    console.is_told(f"Node {doomed.number} is now the leader.")
    console.inspect("members")
    console.follow("Overview")
    # A picture needs something to show.
    for second in range(90 if SCREENSHOTS else 0):
        put_many(node.s3_port, "films", ["load"] * (300 + 30 * (second % 35)))
        time.sleep(1)
    expect(console.page.locator(".chart")).to_have_count(4)
    expect(console.page.locator(".node")).to_contain_text(["B free"] * 3)
    console.inspect("overview")

    film = os.urandom(17 << 20)
    (tmp_path / "film").write_bytes(film)
    parts = []
    console.page.on("request", lambda request: parts.extend(urllib.parse.parse_qs(request.url).get("partNumber", [])))
    console.follow("Buckets", "films")
    # The second part hangs.
    console.page.route(lambda url: "partNumber=2" in url, lambda route: None)
    with console.page.expect_request(lambda request: "partNumber=2" in request.url):
        console.page.locator("input[multiple]").set_input_files(tmp_path / "film")
    console.press("Pause")
    console.page.unroute_all()
    doomed.kill()
    console.press("Resume")
    console.sees("1 of 1 file uploaded")
    assert contents(s3, "films")["film"] == film and parts.count("1") == 1
    console.press("Close")

    console.follow("Overview")
    console.sees(f"Node {doomed.number} is not responding")
    console.inspect("trouble")
    for number, opener, verb in ((4, f"Replace node {doomed.number}", "Replace"), (5, "Add node", "Add")):
        new = cluster.newcomer(number).start()
        assert new.status()
        console.press(opener)
        console.answer(verb, {"Id of the new node": number, "Peer address": f"127.0.0.1:{new.peer_port}"})
        if number == 4:
            expect(console.page.get_by_text("is not responding")).to_have_count(0)
            console.follow("Operations")
    console.press("Remove", console.row("Node 5"))
    console.answer("Remove")
    expect(console.page.locator("tbody td:first-child")).to_have_text([f"Node {number}" for number in sorted([leader.number, node.number, 4])])

    # Without a quorum the root user still gets in, and is told.
    leader.kill()
    cluster.node(4).kill()
    console.page.evaluate("localStorage.clear()")
    console.page.goto("about:blank")
    console.sign_in(node)
    console.sees("The cluster has no leader")
    node.kill()
    console.sees("This node is not responding")


@pytest.mark.long
def test_after_many_wrong_keys_only_a_known_browser_signs_in(console, own_server):
    server = own_server.start()
    console.sign_in(server)
    console.press("Sign out")
    proof = console.page.evaluate("localStorage.browser")

    def sign_in_after_guesses(storage):
        console.page.evaluate("storage => { localStorage.clear(); Object.assign(localStorage, storage); }", storage)
        console.page.goto("about:blank")
        for _ in range(5):
            requests.post(f"{server.console_url}api/sign-in", json={"access_key": "rustfsadmin", "secret_key": "a guess"})
        console.sign_in(server)

    sign_in_after_guesses({})
    console.sees("Too many sign-ins have failed. Try again in")
    sign_in_after_guesses({"browser": proof})
    console.press("Sign out")
