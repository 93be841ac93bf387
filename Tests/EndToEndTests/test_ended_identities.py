"""A disabled, deleted or expired identity can do nothing. The calls come from the server's tables, so a new one is tested too."""

import contextlib
import http.client
import itertools
import json
import queue
import time
import types
import urllib.parse

import grpc
import pytest
import requests
from support import calls
from support.clients import make_client, raw, signed_headers
from support.clock import Clock, build_library
from support.rpc import Store, failure, messages
from support.server import USERS, Server, wait_for, write_configuration

LONG = 3_600_000
# More than the buffers between the server and a client that does not read.
LARGE = 24 << 20
PIECE = bytes(256 << 10)
REFUSALS = {
    "disabled": {"AccessDenied"},
    "deleted": {"InvalidAccessKeyId", "InvalidToken", "InvalidClientTokenId"},
    "expired": {"InvalidAccessKeyId", "ExpiredToken", "InvalidClientTokenId"},
}


def policy(effect="Allow", **statement):
    return json.dumps({"Version": "2012-10-17", "Statement": {"Effect": effect, **(statement or {"Action": "*", "Resource": "*"})}})


def field(reply, name):
    assert reply.status == 200, reply.body
    return reply.body.decode().split(f"<{name}>")[1].split("<")[0]


class Identity:
    def __init__(self, server, access_key, secret_key, token=None):
        self.server, self.keys = server, {"access_key": access_key, "secret_key": secret_key}
        self.token = {"x-amz-security-token": token} if token else {}
        self.store = Store(server.grpc_address, (access_key, secret_key), token)
        # Otherwise the client's window grows until it has buffered a whole stream.
        self.store.channel = grpc.insecure_channel(server.grpc_address, [("grpc.http2.bdp_probe", 0)])

    def s3(self, method, target, headers=None, body=b"", **options):
        return raw(self.server, method, target, {**self.token, **(headers or {})}, body, **self.keys, **options)

    def iam(self, action, **parameters):
        form = urllib.parse.urlencode({"Action": action, **parameters}).encode()
        return self.s3("POST", "/", {"Content-Type": "application/x-www-form-urlencoded"}, form, service=calls.IAM[action])

    def begin(self, action, **parameters):
        """The identity of a new key or session."""
        reply = self.iam(action, **parameters)
        token = None if action == "CreateAccessKey" else field(reply, "SessionToken")
        return Identity(self.server, field(reply, "AccessKeyId"), field(reply, "SecretAccessKey"), token)

    def open(self, method, target, length=0):
        connection = http.client.HTTPConnection(*self.server.address, timeout=60)
        headers = signed_headers(self.server, method, target, self.token, payload_hash="UNSIGNED-PAYLOAD", **self.keys)
        connection.request(method, target, headers={**headers, "Content-Length": str(length)})
        return connection


@pytest.fixture(scope="module")
def site(workspace):
    clock = Clock(build_library(workspace), workspace / "clock")
    server = Server(workspace / "data", write_configuration(workspace / "server.yaml"), environment=clock.environment).start()
    try:
        root, other = (Identity(server, *USERS[name]) for name in ("root", "alice"))
        trust = policy(Action="sts:AssumeRole", Principal={"AWS": field(root.iam("GetCallerIdentity"), "Account")})
        roles = []
        for account in (root, other):
            roles.append(field(account.iam("CreateRole", RoleName="all", AssumeRolePolicyDocument=trust), "Arn"))
            account.iam("PutRolePolicy", RoleName="all", PolicyName="all", PolicyDocument=policy())
        root.s3("PUT", "/data")
        root.s3("PUT", "/data/large", body=bytes(LARGE))
        for batch in range(4):
            keys = (f"listed/{batch}/{number}".ljust(1000, "x") for number in range(1000))
            root.store.Commit(operations=[{"put": {"object": {"bucket": "data", "key": key}, "data": b""}} for key in keys])
        yield types.SimpleNamespace(server=server, clock=clock, root=root, roles=roles)
    finally:
        server.kill()


def new_user(site, name):
    """The user's key, which expires in ten minutes, and a session of each kind that comes from it."""
    site.root.iam("CreateUser", UserName=name)
    site.root.iam("PutUserPolicy", UserName=name, PolicyName="all", PolicyDocument=policy())
    expiry = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + 600))
    key = site.root.begin("CreateAccessKey", UserName=name, ExpirationDate=expiry)
    role = key.begin("AssumeRole", RoleArn=site.roles[0], RoleSessionName=name)
    return {
        "key": key, "session": key.begin("GetSessionToken"), "guest": key.begin("GetFederationToken", Name=name, Policy=policy()),
        "role": role, "chained role of another account": role.begin("AssumeRole", RoleArn=site.roles[1], RoleSessionName=name),
    }


def open_grpc_streams(store, cleanup):
    """For each call that streams, a function that goes on with an open one."""

    def reading(answers):
        next(answers)
        return lambda: list(answers)

    def sending(method, first, then):
        waiting = queue.SimpleQueue()
        cleanup.callback(waiting.put, None)
        request = getattr(messages, f"{method}Request")
        waiting.put(request(**first))
        call = store.channel.stream_stream(f"/rustfs.metadata.v1.Metadata/{method}", request.SerializeToString)
        answers = call(iter(waiting.get, None), metadata=store.metadata, timeout=60)
        if calls.GRPC[method].server_streaming:
            next(answers)
        else:
            waiting.put(request(**then))
        return lambda: (waiting.put(request(**then)), next(answers))

    leases = {"leases": [store.GrantLease(ttl_ms=LONG).lease]}
    upload = store.CreateMultipartUpload(bucket="data", key="late").upload
    return {
        "KeepAlive": sending("KeepAlive", leases, leases),
        "UploadObject": sending("UploadObject", {"object": {"bucket": "data", "key": "late"}}, {"data": PIECE}),
        "UploadPart": sending("UploadPart", {"target": {"upload": upload, "number": 1}}, {"data": PIECE}),
        "DownloadObject": reading(store.DownloadObject(bucket="data", key="large")),
        "ListObjects": reading(store.ListObjects(bucket="data")),
        "ListObjectVersions": reading(store.ListObjectVersions(bucket="data")),
        "Watch": reading(store.Watch(buckets=["data"], progress_interval_ms=100)),
    }


def console(site, method, path, ticket="", **options):
    return requests.request(method, site.server.console_url + path, headers={"x-console-session": ticket}, timeout=60, **options)


@pytest.fixture(scope="module", params=REFUSALS)
def ended(request, site):
    """A user who could do everything, and all that it had begun before its end."""
    name = request.param
    identities = new_user(site, name)
    key = identities["key"]
    user = types.SimpleNamespace(how=name, refusals=REFUSALS[name], identities=identities, key=key)
    user.leases = {kind: each.store.GrantLease(ttl_ms=LONG).lease for kind, each in identities.items()}
    user.ticket = console(site, "POST", "api/sign-in", json=key.keys).json()["ticket"]
    user.link = console(site, "GET", "api/content?/data/large", user.ticket).json()["url"]
    with contextlib.ExitStack() as cleanup:
        file_count = len(site.server.body_files())
        user.streams = open_grpc_streams(key.store, cleanup)
        user.download = cleanup.enter_context(key.open("GET", "/data/large").getresponse())
        user.events = cleanup.enter_context(key.open("GET", "/data?events=s3%3AObjectCreated%3A%2A&ping=1").getresponse())
        user.upload = cleanup.enter_context(contextlib.closing(key.open("PUT", "/data/late", 8 * len(PIECE) + 1)))
        user.upload.send(8 * PIECE)
        wait_for(lambda: len(site.server.body_files()) >= file_count + 3, what="the three uploads have begun")
        if name == "disabled":
            ban = policy("Deny")
            assert site.root.iam("PutUserPolicy", UserName=name, PolicyName="rustfs-admin.disabled", PolicyDocument=ban).status == 200
        elif name == "deleted":
            site.root.iam("DeleteAccessKey", UserName=name, AccessKeyId=key.keys["access_key"])
            site.root.iam("DeleteUserPolicy", UserName=name, PolicyName="all")
            assert site.root.iam("DeleteUser", UserName=name).status == 200
        else:
            # Signatures tolerate 15 minutes.
            site.clock.set_error(700)
            cleanup.callback(site.clock.set_error, 0)
        yield user
    wait_for(lambda: len(site.server.body_files()) == file_count, what="the uploads leave nothing behind")


def reason(call):
    try:
        return failure(call)[1]
    except AssertionError:
        return "success"


def attempts(user, names):
    """Each call with the user's key, and with one of its sessions in turn."""
    key, *sessions = user.identities.items()
    return [(name, *caller) for name, session in zip(names, itertools.cycle(sessions)) for caller in (key, session)]


def unexpected(outcomes, expected):
    return {call: outcome for call, outcome in outcomes.items() if outcome not in expected}


def test_open_grpc_streams_fail(ended):
    assert set(ended.streams) == {name for name, method in calls.GRPC.items() if method.client_streaming or method.server_streaming}
    assert not unexpected({name: reason(go_on) for name, go_on in ended.streams.items()}, ended.refusals)


def test_open_s3_transfers_end(site, ended):
    with pytest.raises((http.client.IncompleteRead, ConnectionError)):
        ended.download.read()
    ended.upload.send(b"x")
    assert ended.upload.getresponse().status == 403
    assert site.root.s3("PUT", "/data/secret").status == ended.events.status == 200
    assert b"secret" not in ended.events.read()


def s3_request(name, route):
    """The method, the target and the headers."""
    if name in ("ListTagsForResource", "TagResource", "UntagResource"):
        return route.method, "/v20180820/tags/arn%3Aaws%3As3%3A%3A%3Adata", {"x-amz-account-id": "0" * 12}
    query = {"ListObjectsV2": "list-type=2", "ListenBucketNotification": "events=", "UploadPartCopy": "partNumber=1&uploadId=1"}.get(
        name, "&".join(f"{parameter}=1" for parameter in route.parameters))
    path = {"service": "/", "bucket": "/data", "object": "/data/large"}[route.level]
    return route.method, f"{path}?{query}", {"x-amz-copy-source": "data/large"} if "Copy" in name else {}


def test_every_s3_operation_is_refused(site, ended):
    outcomes = {}
    for name, kind, identity in attempts(ended, calls.S3):
        if name != "PostObject":
            reply = identity.s3(*s3_request(name, calls.S3[name]))
            outcomes[kind, name] = reply.code or reply.status
    for version in ("s3", "s3v4"):
        signer = make_client(site.server, tuple(ended.key.keys.values()), signature_version=version)
        form = signer.generate_presigned_post("data", "late")
        outcomes[version, "PostObject"] = requests.post(form["url"], form["fields"], files={"file": b"x"}, timeout=60).status_code
        link = signer.generate_presigned_url("get_object", {"Bucket": "data", "Key": "large"})
        outcomes[version, "link"] = requests.get(link, timeout=60).status_code
    # The answer to a HEAD has only a status, which is 400 for a bad token.
    assert not unexpected(outcomes, {*ended.refusals, 400, 403})


def test_every_iam_action_is_refused(ended):
    outcomes = {(kind, name): identity.iam(name).code for name, kind, identity in attempts(ended, calls.IAM)}
    assert not unexpected(outcomes, ended.refusals)


def test_every_grpc_call_is_refused(ended):
    def call(store, name):
        fields = {"UploadObject": {"object": {}}, "UploadPart": {"target": {}}}.get(name, {})
        stream = iter([getattr(messages, f"{name}Request")(**fields)]) if calls.GRPC[name].client_streaming else None
        answer = getattr(store, name)(stream)
        return list(answer) if calls.GRPC[name].server_streaming else answer

    outcomes = {
        (kind, name): reason(lambda store=identity.store, name=name: call(store, name))
        for kind, identity in ended.identities.items() for name in calls.GRPC
    }
    assert not unexpected(outcomes, ended.refusals)


def test_every_console_call_is_refused(site, ended):
    outcomes = {}
    for route in set(calls.CONSOLE) - {"GET api/sign-in", "POST api/openid/begin", "POST api/openid/finish"}:  # These take no identity.
        method, path = route.replace("ANY", "GET").split()
        reply = console(site, method, ended.link if path == "content" else path, ended.ticket, json=ended.key.keys)
        outcomes[route] = reply.status_code
    assert outcomes.pop("POST api/sign-in") == 403
    assert not unexpected(outcomes, {401})


def test_only_deleting_a_user_ends_its_leases_early(site, ended):
    stores = (site.root.store, Store(site.server.grpc_address, "alice"))

    def alive():
        return {
            kind for kind, lease in ended.leases.items() for store in stores
            if reason(lambda store=store, lease=lease: store.GetLease(lease=lease)) == "success"
        }

    wait_for(lambda: alive() == (set() if ended.how == "deleted" else set(ended.leases)))
