"""A client for each feature. Each keeps a bounded amount of data, so any lasting growth is the server's."""

import base64
import collections
import contextlib
import hashlib
import json
import time

from chaos import counter
from chaos.soak.clock import now
from chaos.soak.deployment import DAY_SECONDS, STORE, iam
from chaos.soak.journal import Unanswered, insist, wait_for
from chaos.soak.session import NUMBERS, Client, NotFound, OverQuota, Session

BUCKETS = ("small", "large", "outside", "versioned", "archive", "expiring", "leased", "locked", "limited")
TINY, INLINE, LARGE = (64, 2048), (1024, 128 << 10), (130 << 10, 400 << 10)
QUOTA_OBJECTS, EXPIRY_DAYS, LEASE_SECONDS, RETENTION_SECONDS = 8, 2, 8, 40
WARM_UP_WRITES = 1600
# Servers round times, and their clock is not the model's.
CLOCK_SLACK_SECONDS = 1
# These leases go on expiring on a restored server.
SHORT_LEASES = "/leased/short-"
ABORT = "<AbortIncompleteMultipartUpload><DaysAfterInitiation>30</DaysAfterInitiation></AbortIncompleteMultipartUpload>"
RULES = {
    "large": ABORT + "<Transition><Days>3</Days><StorageClass>STANDARD_IA</StorageClass></Transition>",
    "outside": ABORT,
    "expiring": f"<Expiration><Days>{EXPIRY_DAYS}</Days></Expiration>",
    "versioned": "<NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays></NoncurrentVersionExpiration>"
    "<Expiration><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration>",
}
SSE_S3, SSE_KMS = "<SSEAlgorithm>AES256</SSEAlgorithm>", "<SSEAlgorithm>aws:kms</SSEAlgorithm><KMSMasterKeyID>second</KMSMasterKeyID>"
ENCRYPTION = {"outside": SSE_KMS, "versioned": SSE_KMS, "archive": SSE_S3, "locked": SSE_S3}


def grant(session, user, action, resource):
    """Gives a user a policy, and returns a new key."""
    policy = {"Version": "2012-10-17", "Statement": {"Effect": "Allow", "Action": action, "Resource": resource}}
    session.iam("PutUserPolicy", UserName=user, PolicyName="own", PolicyDocument=json.dumps(policy))

    def create():
        revoke(session, user)
        return iam(session.dice.choice(session.nodes), "CreateAccessKey", UserName=user)["AccessKey"]

    key = insist(create)
    return key["AccessKeyId"], key["SecretAccessKey"]


def revoke(session, user):
    for key in (session.iam("ListAccessKeys", [404], UserName=user) or {}).get("AccessKeyMetadata", []):
        session.iam("DeleteAccessKey", [404], UserName=user, AccessKeyId=key["AccessKeyId"])


def prepare(root):
    """Creates the buckets and the user that all clients act as. Returns that user's key."""

    def configure(bucket, setting, element, content):
        body = f"<{element}>{content}</{element}>".encode()
        insist(root.s3, "PUT", f"/{bucket}", f"{setting}=", body, {"Content-MD5": base64.b64encode(hashlib.md5(body).digest()).decode()})

    for bucket in BUCKETS:
        headers = {"x-amz-bucket-object-lock-enabled": "true"} if bucket == "locked" else {}
        insist(root.s3, "PUT", f"/{bucket}", headers=headers, accept=["BucketAlreadyOwnedByYou"])
    configure("versioned", "versioning", "VersioningConfiguration", "<Status>Enabled</Status>")
    root.run.cluster.command("/buckets/outside/place", {"in": STORE})
    root.run.cluster.run("quota", "set", "--bucket", "limited", "--objects", QUOTA_OBJECTS)
    for bucket, actions in RULES.items():
        configure(bucket, "lifecycle", "LifecycleConfiguration", f"<Rule><Status>Enabled</Status><Filter/>{actions}</Rule>")
    for bucket, default in ENCRYPTION.items():
        rule = f"<Rule><ApplyServerSideEncryptionByDefault>{default}</ApplyServerSideEncryptionByDefault></Rule>"
        configure(bucket, "encryption", "ServerSideEncryptionConfiguration", rule)
    # These never change, so each backup and the last check must still find them. The first fills more than one outside segment.
    for index, size in enumerate([9 << 20, *(root.dice.randint(*sizes) for sizes in [TINY, INLINE, LARGE] * 8)]):
        wait_for(lambda index=index, size=size: root.put(f"/archive/{index}", size), "a write to the archive")
    root.iam("CreateUser", [409], UserName="worker")
    return grant(root, "worker", "*", "*")


class Worker(Session):
    pause_seconds = 1

    def finish(self):
        """Checks what must have happened some time after the last step."""


class Churn(Worker):
    """Reads an object before each change, so that no overwrite can hide a loss."""

    def __init__(self, run, bucket, sizes, count, pause_seconds):
        super().__init__(run, f"{bucket}/{sizes}")
        self.bucket, self.sizes, self.pause_seconds = bucket, sizes, pause_seconds
        self.slots = [None] * count

    def step(self):
        # The last slots are chosen rarely, so their objects live through many faults.
        slot = int(self.dice.triangular(0, len(self.slots), 0))
        path, self.slots[slot] = self.slots[slot] or f"/{self.bucket}/{next(NUMBERS)}", None
        if self.read(path) and self.dice.random() < 0.25:
            self.delete(path)
            self.read(path)
            return
        self.slots[slot] = path
        if self.put(path, self.dice.randint(*self.sizes), in_parts=self.sizes == LARGE and self.dice.random() < 0.3):
            self.count("writes", self.bucket)

    def finish(self):
        def has_only_current_versions():
            page = insist(self.s3, "GET", f"/{self.bucket}", "versions=").body
            return b"<IsLatest>false" not in page and b"<DeleteMarker>" not in page

        wait_for(has_only_current_versions, f"the old versions in {self.bucket} expire")


class WarmUp(Worker):
    """Fills the Raft log and its cache early. On a slow machine, they would otherwise still be growing when growth is judged."""

    pause_seconds = 0.1

    def step(self):
        done = self.run.journal.counts["writes", "warm-up"]
        if done < WARM_UP_WRITES and self.put(f"/small/warm-up-{done % 16}", INLINE[1]):
            self.count("writes", "warm-up")
            if done + 1 == WARM_UP_WRITES:
                self.run.journal.note("the warm-up writes are done", aloud=True)


class Passing(Worker):
    """Keeps a few objects that must stay until a deadline, and must go some time after it."""

    def __init__(self, run, name):
        super().__init__(run, name)
        self.waiting = collections.deque()

    def step(self):
        if len(self.waiting) < 5:
            self.add()
        self.look()

    def look(self):
        if self.waiting and not self.has_gone(*(entry := self.waiting.popleft())):
            self.waiting.append(entry)
        return not self.waiting

    def finish(self):
        wait_for(self.look, lambda: f"these objects go: {list(self.waiting)}")

    def expect_expiry(self, path, deadline):
        return self.model.begin(path, None, deadline - CLOCK_SLACK_SECONDS)

    def has_gone(self, path, feature, is_acknowledged):
        if self.read(path):
            return False
        if is_acknowledged:
            self.count(feature, "expiry")
        return True


class Expiry(Passing):
    def add(self):
        path = f"/expiring/{next(NUMBERS)}"
        self.expect_expiry(path, now() + EXPIRY_DAYS * DAY_SECONDS)
        self.waiting.append((path, "lifecycle", self.put(path, self.dice.randint(*INLINE))))


class Leases(Passing):
    held = None

    def add(self):
        self.replace_long_lease()
        path, start = f"{SHORT_LEASES}{next(NUMBERS)}", now()
        lease, is_acknowledged = insist(self.grpc, "grant_lease", LEASE_SECONDS), False
        expiry = self.expect_expiry(path, start + LEASE_SECONDS)
        try:
            is_acknowledged = self.put(path, 100, lease=lease)
            time.sleep(2 * CLOCK_SLACK_SECONDS)
            expiry.earliest = now() + insist(self.grpc, "keep_alive", lease) - CLOCK_SLACK_SECONDS
            self.count("leases", "renewal")
        except NotFound:
            assert now() >= expiry.earliest, f"the lease of {path} ended early"
        self.waiting.append((path, "leases", is_acknowledged))

    def replace_long_lease(self):
        held, self.held = self.held, (f"/leased/long-{next(NUMBERS)}", insist(self.grpc, "grant_lease", 86400))
        self.put(self.held[0], 100, lease=self.held[1])
        if held:
            path, lease = held
            self.read(path)
            write = self.model.begin(path, None)
            with contextlib.suppress(NotFound):
                insist(self.grpc, "revoke_lease", lease)
            write.confirm()
            assert not self.read(path), f"{path} has outlived its lease"
            self.count("leases", "revocation")


class Retention(Passing):
    """Keeps trying to delete locked versions."""

    def add(self):
        path, deadline = f"/locked/{next(NUMBERS)}", now() + RETENTION_SECONDS
        until = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + RETENTION_SECONDS + 1))
        self.put(path, 1000, {"x-amz-object-lock-mode": "COMPLIANCE", "x-amz-object-lock-retain-until-date": until})
        if self.read(path):
            self.waiting.append((path, insist(self.s3, "GET", path).headers["x-amz-version-id"], self.expect_expiry(path, deadline)))

    def has_gone(self, path, version, deletion):
        self.read(path)
        if insist(self.s3, "DELETE", path, f"versionId={version}", accept=["AccessDenied"]).status == 403:
            self.count("object lock", "refusal")
            return False
        assert now() >= deletion.earliest, f"{path} was deleted during its retention"
        deletion.confirm()
        self.count("object lock", "release")
        return True


class Quota(Worker):
    def step(self):
        try:
            self.put(f"/limited/{next(NUMBERS)}", 500)
        except OverQuota:
            paths = self.paths("limited")
            assert len(paths) == QUOTA_OBJECTS, f"a quota of {QUOTA_OBJECTS} objects refused a write at {len(paths)}"
            self.count("quota", "refusal")
            for path in self.dice.sample(paths, 2):
                self.read(path)
                self.delete(path)
        else:
            assert len(self.paths("limited")) <= QUOTA_OBJECTS, "a bucket has more objects than its quota allows"


class Visitors(Worker):
    """Creates a user who may only read the archive, and removes it again."""

    pause_seconds = 3

    def step(self):
        name = f"visitor-{next(NUMBERS)}"
        write = self.model.begin(name, 1)
        try:
            iam(self.dice.choice(self.nodes), "CreateUser", UserName=name)
        except Unanswered:
            return self.remove(name)
        write.confirm()
        with contextlib.closing(Session(self.run, name, keys=grant(self, name, "s3:GetObject", "arn:aws:s3:::archive/*"))) as visitor:
            visitor.read(f"/archive/{self.dice.randint(1, 24)}")
            assert insist(visitor.s3, "GET", "/small", accept=["AccessDenied"]).status == 403, f"{name} has exceeded its policy"
            revoke(self, name)
            reply = insist(visitor.s3, "GET", "/archive/1", accept=["InvalidAccessKeyId"])
            assert reply.status == 403, f"the deleted key of {name} still works"
        self.count("users", "revocation")
        self.remove(name)

    def remove(self, name):
        def attempt():
            # An unanswered request may have added a key or the policy since the last attempt.
            revoke(self, name)
            self.iam("DeleteUserPolicy", [404], UserName=name, PolicyName="own")
            iam(self.dice.choice(self.nodes), "DeleteUser", [404], UserName=name)

        write = self.model.begin(name, None)
        insist(attempt)
        write.confirm()


class Counter(counter.LockedCounter):
    def __init__(self, run):
        super().__init__(run.cluster.nodes, run.journal, run.options.seed)
        self.keys, self.authority, self.pause_seconds_max = run.keys, run.cluster.authority.file, 4 / run.options.rate

    def connect(self, first=0, timeout=120):
        addresses = self.addresses[2 * first :] + self.addresses[: 2 * first]
        return Client(addresses, access_key=self.keys[0], secret_key=self.keys[1], tls=self.authority, timeout=timeout)

    def bounds(self):
        """The least and the most that the counter can be now."""
        done = list(self.increments)
        return max(done, default=[0])[0], len(done) + self.history.counts["increment", "unknown"] + counter.CLIENT_COUNT


def workers(run):
    return [
        Churn(run, "small", TINY, 120, 0.2), Churn(run, "small", INLINE, 40, 0.3), Churn(run, "versioned", TINY, 30, 0.7),
        Churn(run, "large", LARGE, 20, 2), Churn(run, "outside", LARGE, 20, 2), WarmUp(run, "warm-up"),
        Expiry(run, "expiry"), Leases(run, "leases"), Retention(run, "retention"), Quota(run, "quota"), Visitors(run, "visitors"),
    ]
