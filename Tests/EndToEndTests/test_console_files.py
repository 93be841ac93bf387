"""The console downloads selections and folders as ZIP files, and sorts folders."""

import json
import os
import time
import zipfile
from io import BytesIO

import pytest
import requests
from playwright.sync_api import expect
from support.bulk import put_many
from support.clients import make_client, make_user
from support.rpc import Store
from support.server import USERS, Server, wait_for, write_configuration
from test_certificates import KEYS, Secured
from test_console import browser, console  # noqa: F401
from test_console_access import session

# More than the sockets between a node and its client hold, so the node waits inside this object until the client reads on.
STALLING = bytes(48 << 20)


@pytest.fixture(scope="module")
def node(workspace):
    log = workspace / "files.log"
    server = Server(
        workspace / "console-files", configuration=write_configuration(workspace / "console-files.yaml"),
        environment={"RUSTFS_ALLOW_SSE_C_WITHOUT_TLS": "true", "RUSTFS_LOG_ACCESS_TARGET": str(log)})
    server.records = lambda: [json.loads(line) for line in log.read_text().split("\n")[:-1]]
    yield server.start()
    server.kill()


@pytest.fixture(scope="module")
def s3(node):
    return make_client(node)


def port(server):
    return int(server.s3_url.rpartition(":")[2])


def check(node, bucket, names=("",), prefix="", keys=USERS["root"], **more):
    return session(node, keys)("archive", "POST", json={"bucket": bucket, "prefix": prefix, "names": names, **more})


def fetch(node, checked, **options):
    assert checked.ok, checked.text
    return requests.post(f"{node.console_url}archive", data={"ticket": checked.json()["ticket"]}, timeout=60, **options)


def unpacked(file):
    with zipfile.ZipFile(file) as archive:
        assert len(set(archive.namelist())) == len(archive.namelist())
        return {name: archive.read(name) for name in archive.namelist()}


def saved(tab, button):
    tab.press(button)
    tab.settle()
    with tab.page.expect_download() as download:
        tab.answer("Download")
    return download.value


def test_a_selection_and_a_folder_are_downloaded(console, node, s3, bucket):  # noqa: F811
    files = {"a b+c%20&é.txt": b"odd", "day 1/film": os.urandom(700_000), "day 1/empty": b"", "day 1/later/": b"", "left": b"out"}
    for name, body in {**files, "": b"", "day 1/../up": b"up"}.items():
        s3.put_object(Bucket=bucket, Key=f"é tour/{name}", Body=body, ServerSideEncryption="AES256", ContentEncoding="gzip")
    s3.put_object(Bucket=bucket, Key="é tour 2", Body="beside")
    files["day 1/__/up"] = b"up"
    console.sign_in(node, page=f"folder?bucket={bucket}")
    console.follow("é tour/")
    download = saved(console, "Download folder")
    assert download.suggested_filename == "é tour.zip" and unpacked(download.path()) == files

    console.page.get_by_label("Select a b+c").check()
    with console.page.expect_download() as download:
        console.press("Download selected")
    assert download.value.suggested_filename == "a b+c%20&é.txt" and download.value.path().read_bytes() == b"odd"

    console.page.get_by_label("Select day 1/").check()
    console.press("Download selected")
    console.sees("5 objects, 700 kB")
    console.sees("day 1/__/up", console.row("day 1/../up"))
    console.inspect("download")
    console.press("Cancel")
    del files["left"]
    assert unpacked(saved(console, "Download selected").path()) == files

    s3.put_object(Bucket=bucket, Key="é tour/day 1/sealed", Body="secret", SSECustomerAlgorithm="AES256", SSECustomerKey="k" * 32)
    console.press("Download selected")
    console.sees("Cannot read “é tour/day 1/sealed”", console.dialog)
    expect(console.dialog.get_by_role("button", name="Download")).to_be_disabled()
    console.inspect("download-refused")


@pytest.mark.long
def test_the_conditions_of_policies_see_the_browser(console, own_server, tmp_path):  # noqa: F811
    secured = Secured(own_server, tmp_path)
    console.sign_in(own_server, KEYS)

    def put(target, body=""):
        headers = {"X-Console-Session": console.page.evaluate("localStorage.ticket")}
        requests.put(f"{own_server.console_url}api/s3?{target}", body, headers=headers, verify=secured.admin.authority).raise_for_status()

    def deny(condition):
        put("/secure?policy", json.dumps({"Statement": {
            "Effect": "Deny", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::secure/*", "Condition": condition}}))

    put("/secure")
    put("/secure/k", "text")
    console.follow("Buckets", "secure")
    deny({"Bool": {"aws:SecureTransport": "false"}})
    assert unpacked(saved(console, "Download folder").path()) == {"k": b"text"}
    deny({"Bool": {"aws:SecureTransport": "true"}, "IpAddress": {"aws:SourceIp": "127.0.0.1"}, "StringLike": {"aws:UserAgent": "*Chrome*"}})
    console.press("Download folder")
    console.sees("Cannot read “k”", console.dialog)


def test_every_object_is_unpacked_inside_the_folder(node, s3, bucket, tmp_path):
    keys = ["../x", "/x", "a\\..\\b", "a_.._b", "C:/x", "d/../../x", "d//x", "d/./x", "d", ".\x01./x", ".. /x", "full/", "..", "__/x"]
    for key in keys:
        s3.put_object(Bucket=bucket, Key=key, Body=key)
    reply = fetch(node, check(node, bucket))
    (tmp_path / "all.zip").write_bytes(reply.content)
    files = unpacked(tmp_path / "all.zip")
    assert sorted(files.values()) == sorted(key.encode() for key in keys)
    assert files["a_.._b"] == b"a_.._b" and files["__/x"] == b"__/x"
    assert not [path for path in files if {"", ".", "..", ".. "} & set(path.split("/")) or set("\\:\x01") & set(path)]
    with zipfile.ZipFile(tmp_path / "all.zip") as archive:
        archive.extractall(tmp_path / "out")
        modified = s3.head_object(Bucket=bucket, Key="__/x")["LastModified"]
        assert archive.getinfo("__/x").date_time == (*modified.timetuple()[:5], modified.second // 2 * 2)
    assert {path: (tmp_path / "out" / path).read_bytes() for path in files} == files


@pytest.mark.long
def test_a_folder_of_several_pages_has_a_record_for_each_read(node, bucket):
    keys = [f"k{number:04}" for number in range(1100)]
    put_many(port(node), bucket, keys, b"0123456789" * 10)
    assert unpacked(BytesIO(fetch(node, check(node, bucket)).content)) == dict.fromkeys(keys, b"0123456789" * 10)

    def reads():
        return [each for each in node.records() if each.get("bucket") == bucket and each["operation"] == "GetObject"]

    wait_for(lambda: len(reads()) == len(keys))
    assert {(each["interface"], each["status"], each["bytes_out"], each["address"]) for each in reads()} == {("console", 200, 100, "127.0.0.1")}


def test_a_folder_is_downloaded_as_it_was(node, s3, bucket):
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    s3.put_object(Bucket=bucket, Key="k", Body="old")
    moment = int(time.time()) + 1
    wait_for(lambda: time.time() > moment + 0.1)
    s3.put_object(Bucket=bucket, Key="k", Body="new")
    s3.put_object(Bucket=bucket, Key="later")
    checked = check(node, bucket, at=time.strftime("%Y-%m-%dT%H:%M:%S.000Z", time.gmtime(moment)))
    assert unpacked(BytesIO(fetch(node, checked).content)) == {"k": b"old"}


def test_what_cannot_be_read_is_named_before_the_download(node, s3, bucket):
    for key in ("open/k", "mixed/a", "mixed/secret"):
        s3.put_object(Bucket=bucket, Key=key, Body="text")
    Store(node.grpc_address).PutObject(object={"bucket": bucket, "key": "far/k"}, external={"description": b"x", "size": 9, "etag": "ab" * 16})
    s3.put_bucket_policy(Bucket=bucket, Policy=json.dumps(
        {"Statement": {"Effect": "Deny", "Principal": "*", "Action": "s3:GetObject", "Resource": f"arn:aws:s3:::{bucket}/mixed/secret"}}))
    getter, lister = (make_user(node, action, {"Action": f"s3:{action}"}) for action in ("GetObject", "ListBucket"))
    for keys, names, status, text in (
        (getter, ["open/k", "mixed/a"], 200, '"objects":2'), (getter, ["open/"], 403, f"{bucket}/open/"), (lister, ["open/"], 403, "open/k"),
        (USERS["alice"], ["open/k"], 403, "open/k"), (USERS["root"], ["mixed/"], 403, "mixed/secret"),
        (USERS["root"], ["far/"], 403, "external store"), (USERS["root"], ["open/k", "gone"], 404, "gone"),
        (USERS["root"], ["none/"], 404, "nothing to download"), (USERS["root"], ["k"] * 10_001, 400, "Too many names"),
        (USERS["root"], ["k" * 1000] * 250, 400, "Too many names"), (USERS["root"], ["k" * 1025], 400, "1,024 bytes"),
        (USERS["root"], "k", 400, "list of names"),
    ):
        reply = check(node, bucket, names, keys=keys)
        assert reply.status_code == status and text in reply.text, (names[:2], reply.text)
    for name, prefix in ("", ""), (f"{bucket}/open", ""), (bucket, "open"):
        assert check(node, name, prefix=prefix).status_code == 400


def test_a_ticket_opens_only_its_archive_and_ends_with_its_key(node, s3, bucket):
    s3.put_object(Bucket=bucket, Key="k")
    keys = make_user(node, "leaver", {"Action": "s3:*"})
    checked = check(node, bucket, keys=keys)
    assert fetch(node, checked).headers["Content-Security-Policy"].startswith("sandbox;")
    assert requests.get(f"{node.console_url}api/session", headers={"X-Console-Session": checked.json()["ticket"]}).status_code == 401
    make_client(node, service="iam").delete_access_key(UserName="leaver", AccessKeyId=keys[0])
    assert fetch(node, checked).status_code == 401


@pytest.mark.long_but_first
@pytest.mark.parametrize("code", ["NoSuchKey", "ObjectChanged", "AccessDenied"])
def test_a_failure_midway_breaks_the_download_off(node, s3, bucket, code):
    s3.put_object(Bucket=bucket, Key="a", Body=STALLING)
    s3.put_object(Bucket=bucket, Key="b", Body="text")
    reply = fetch(node, check(node, bucket, keys=make_user(node, code, {"Action": "s3:*"})), stream=True)
    if code == "NoSuchKey":
        s3.delete_object(Bucket=bucket, Key="b")
    elif code == "ObjectChanged":
        s3.put_object(Bucket=bucket, Key="b", Body="longer text")
    else:
        make_client(node, service="iam").delete_user_policy(UserName=code, PolicyName="own")
    received = BytesIO()
    with pytest.raises(requests.exceptions.ChunkedEncodingError):
        received.writelines(reply.iter_content(1 << 16))
    assert 0 < received.tell() < int(reply.headers["Content-Length"]) and not zipfile.is_zipfile(received)
    (record,) = wait_for(lambda: [each for each in node.records() if each["request_id"] in reply.headers.values()])
    assert (record["operation"], record["error"], record["broken_off"]) == ("download-archive", code, True)


@pytest.mark.long
def test_an_account_cannot_take_all_downloads(own_server):
    server = own_server.start()
    for account in ("root", "alice"):
        make_client(server, account).create_bucket(Bucket=account)
    make_client(server).put_object(Bucket="root", Key="k", Body=STALLING)
    make_client(server, "alice").put_object(Bucket="alice", Key="k", Body="text")
    checked = check(server, "root")
    replies = [fetch(server, checked, stream=True) for _ in range(16)]
    assert [reply.status_code for reply in replies] == [200] * 15 + [429]
    assert fetch(server, check(server, "alice", keys=USERS["alice"])).ok
    replies[0].close()
    wait_for(lambda: check(server, "root").ok)


@pytest.mark.long
def test_an_object_above_4_gib_costs_little_memory(own_server, tmp_path):
    s3 = make_client(own_server.start())
    s3.create_bucket(Bucket="large")
    s3.put_object(Bucket="large", Key="part", Body=bytes(64 << 20))
    upload = {"Bucket": "large", "Key": "film"}
    upload["UploadId"] = s3.create_multipart_upload(**upload)["UploadId"]
    parts = [
        {"PartNumber": number, "ETag": s3.upload_part_copy(**upload, PartNumber=number, CopySource="large/part")["CopyPartResult"]["ETag"]}
        for number in range(1, 66)]
    s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": parts})
    s3.put_object(Bucket="large", Key="notes", Body="beyond 4 GiB")

    def peak_kibibytes():
        with open(f"/proc/{own_server.process.pid}/status") as status:
            return next(int(line.split()[1]) for line in status if line.startswith("VmHWM"))

    before, zeros = peak_kibibytes(), bytes(1 << 20)
    with open(tmp_path / "sparse.zip", "wb") as file:
        for piece in fetch(own_server, check(own_server, "large", ["film", "notes"]), stream=True).iter_content(len(zeros)):
            if piece == zeros:
                file.seek(len(piece), os.SEEK_CUR)
            else:
                file.write(piece)
    assert peak_kibibytes() - before < 150 << 10
    with zipfile.ZipFile(tmp_path / "sparse.zip") as archive:
        assert archive.testzip() is None and archive.getinfo("film").file_size == 65 << 26 and archive.read("notes") == b"beyond 4 GiB"


@pytest.mark.long
def test_a_follower_sends_as_many_objects_as_the_limit_allows(own_cluster):
    cluster = own_cluster().start()
    leader = cluster.wait_for_leader()
    follower = next(each for each in cluster.nodes if each is not leader)
    make_client(leader).create_bucket(Bucket="many")
    put_many(leader.s3_port, "many", [f"in/{number}" for number in range(100_000)] + ["another"], b"1")
    assert check(follower, "many").json()["code"] == "ArchiveTooLarge"
    files = unpacked(BytesIO(fetch(follower, check(follower, "many", prefix="in/")).content))
    assert files == {str(number): b"1" for number in range(100_000)}


@pytest.mark.long
def test_a_folder_is_sorted_beyond_the_rows_that_are_shown(console, node, s3, bucket):  # noqa: F811
    s3.put_object(Bucket=bucket, Key="oldest", Body="22")
    for key in ("sub/k", "zoo/k"):
        s3.put_object(Bucket=bucket, Key=key)
    put_many(port(node), bucket, [f"k{number:04}" for number in range(1100)], b"1")
    s3.put_object(Bucket=bucket, Key="largest", Body="333")
    s3.put_object(Bucket=bucket, Key="newest")
    console.sign_in(node, page=f"folder?bucket={bucket}")
    for column, direction, first in (
        ("Size", "descending", ["sub/", "zoo/", "largest"]), ("Size", "ascending", ["sub/", "zoo/", "newest"]),
        ("Modified", "descending", ["sub/", "zoo/", "newest"]), ("Modified", "ascending", ["sub/", "zoo/", "oldest"]),
        ("Name", "ascending", ["k0000", "k0001", "k0002"]), ("Name", "descending", ["zoo/", "sub/", "oldest"]),
    ):
        console.press(column)
        expect(console.page.locator(f"th[aria-sort={direction}] button")).to_have_text(column)
        expect(console.page.locator("tr:nth-child(-n+3) td.name")).to_have_text(first)
        expect(console.page.locator("th[aria-sort] button")).to_be_focused()
    console.page.get_by_role("searchbox").fill("k109")
    expect(console.page.locator("td.name")).to_have_text([f"k109{digit}" for digit in range(9, -1, -1)])
    console.inspect("folder-sorted")


@pytest.mark.long
def test_a_folder_that_is_too_large_to_sort_says_so(console, own_server):  # noqa: F811
    make_client(own_server.start()).create_bucket(Bucket="many")
    put_many(port(own_server), "many", [f"k{number:05}" for number in range(10_001)])
    console.sign_in(own_server, page="folder?bucket=many")
    console.press("Size")
    console.sees("Only the first 10,000 names of this folder are sorted")


@pytest.mark.long
def test_the_totals_count_only_what_the_user_may_list(console, own_server):  # noqa: F811
    s3 = make_client(own_server.start())
    for name, sizes in {"first": [1000, 500], "second": [500], "secret": [70_000]}.items():
        s3.create_bucket(Bucket=name)
        for size in sizes:
            s3.put_object(Bucket=name, Key=str(size), Body=bytes(size))
    keys = make_user(own_server, "reader", {"Action": "s3:List*"})
    s3.put_bucket_policy(Bucket="secret", Policy=json.dumps(
        {"Statement": {"Effect": "Deny", "Principal": "*", "Action": "s3:ListBucket", "Resource": "arn:aws:s3:::secret"}}))
    console.sign_in(own_server, keys)
    console.sees("3 buckets, 3 objects, 2 kB (without the figures of 1 bucket, which you may not see)")
    console.inspect("bucket-totals")
    console.page.get_by_role("searchbox").fill("first")
    console.sees("1 bucket, 2 objects, 1.5 kB")


def test_a_user_sees_the_buckets_that_the_user_may_list(console, node, s3):  # noqa: F811
    for name in ("mine", "homes", "hidden"):
        s3.create_bucket(Bucket=name)
        s3.put_object(Bucket=name, Key="erin/notes", Body="abc")
    keys = make_user(node, "erin", {"Action": "s3:GetObject"})

    def grant(*statements):
        make_client(node, service="iam").put_user_policy(
            UserName="erin", PolicyName="lists", PolicyDocument=json.dumps({"Version": "2012-10-17", "Statement": statements}))

    mine = {"Effect": "Allow", "Action": "s3:ListBucket", "Resource": "arn:aws:s3:::mine"}
    home = {**mine, "Resource": "arn:aws:s3:::homes", "Condition": {"StringLike": {"s3:prefix": "erin/*"}}}
    grant(mine, home)
    console.sign_in(node, keys)
    expect(console.page.locator("td.name")).to_have_text(["mine"])
    console.sees("1 bucket, 1 object, 3 B")
    console.press("Open by name")
    console.answer("Open", {"Bucket and folder": "homes/erin"})
    console.sees("notes")
    assert unpacked(saved(console, "Download folder").path()) == {"notes": b"abc"}
    grant(mine, {"Effect": "Deny", "Action": "s3:ListAllMyBuckets", "Resource": "*"})
    console.follow("Buckets")
    console.sees("Your policies show you no buckets")
