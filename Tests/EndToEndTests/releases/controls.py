"""What came after bac53a4: encryption, locks, lifecycle rules, quotas, leases, an outside store and sites.

Nothing here may end while the archives are in use. Locks and rules run for 90 years, and a lease counts only while its cluster runs.
"""

import datetime
import json
from typing import Any

from support.admin import ask, rustfs_admin
from support.clients import make_client
from support.cluster import Node, wait_until
from support.keyring import encryption_section
from support.outside import place
from support.rpc import Store

from releases import Archived
from releases.contents import answer, content

CUSTOMER_KEY = {"SSECustomerAlgorithm": "AES256", "SSECustomerKey": "the key that only the client has"}
DAYS = 90 * 365
SETTINGS = {"sealed": "get_bucket_encryption", "locked": "get_object_lock_configuration", "far": "get_bucket_lifecycle_configuration"}


def admin(node: Node, *arguments: str) -> str:
    run = rustfs_admin(*arguments, node=node)
    assert run.code == 0, run
    return str(run.out)


def page(node: Node, path: str) -> Any:
    status, document = ask(node, "GET", path)[:2]
    assert status == 200, document
    return document


def put(s3: Any, bucket: str, key: str, size: int = 140_000, **options: Any) -> None:
    s3.put_object(Bucket=bucket, Key=key, Body=content(key, size), **options)


def write_encrypted(cluster: Archived) -> None:
    """Ciphertext does not compress, so only one of these has a file."""
    s3 = make_client(cluster.nodes[0])
    s3.create_bucket(Bucket="sealed")
    s3.put_bucket_encryption(
        Bucket="sealed", ServerSideEncryptionConfiguration={"Rules": [{"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "AES256"}}]})
    put(s3, "sealed", "built-in key", 100)
    # With a keyring, new objects no longer get the built-in key.
    cluster.extra += encryption_section(cluster.directory / "keyring")
    for node in cluster.nodes:
        assert node.stop() == 0
        cluster.write_configuration(node, engine=cluster.engine)
    cluster.start_nodes()
    s3 = make_client(cluster.nodes[0])
    put(s3, "sealed", "default key", 131_073)
    put(s3, "sealed", "named key", 100, ServerSideEncryption="aws:kms", SSEKMSKeyId="second")
    put(s3, "sealed", "customer key", 100, **CUSTOMER_KEY)


def write_locked(s3: Any) -> None:
    s3.create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True)
    until = datetime.datetime.now(datetime.UTC) + datetime.timedelta(days=DAYS)
    put(s3, "locked", "compliance", ObjectLockMode="COMPLIANCE", ObjectLockRetainUntilDate=until)
    put(s3, "locked", "held", 100, ObjectLockLegalHoldStatus="ON")
    rule = {"DefaultRetention": {"Mode": "GOVERNANCE", "Days": DAYS}}
    s3.put_object_lock_configuration(Bucket="locked", ObjectLockConfiguration={"ObjectLockEnabled": "Enabled", "Rule": rule})
    put(s3, "locked", "by default", 100)


def write_outside(node: Node) -> None:
    s3 = make_client(node)
    s3.create_bucket(Bucket="far")
    put(s3, "far", "moved")
    place(node, "far", "far", move=True)
    put(s3, "far", "two segments", (8 << 20) + 100)
    put(s3, "far", "released")
    s3.delete_object(Bucket="far", Key="released")
    rule = {"ID": "late", "Status": "Enabled", "Filter": {}, "Expiration": {"Days": DAYS}}
    s3.put_bucket_lifecycle_configuration(Bucket="far", LifecycleConfiguration={"Rules": [rule]})
    admin(node, "quota", "set", "--bucket", "far", "--bytes", "1GiB")
    s3.meta.events.register(
        "before-sign.s3", lambda request, **_: request.headers.add_header("x-amz-rustfs-last-modified", "2020-02-02T02:02:02.000Z"))
    put(s3, "far", "migrated", 100)


def write_leased(node: Node) -> None:
    store = Store(node.grpc_address)
    store.CreateBucket(bucket="leased")
    store.PutObject(object={"bucket": "leased", "key": "lock", "lease": store.GrantLease(ttl_ms=86_400_000).lease}, data=b"holder")
    store.PutObject(object={"bucket": "leased", "key": "external"}, external={"description": b"tape 7", "size": 7, "etag": "0" * 32})
    store.DeleteObject(bucket="leased", key="external")


def identified_write(node: Node, attempt: int = 0, data: bytes = b"once") -> Any:
    """It fails if it is applied a second time."""
    store = Store(node.grpc_address)
    store.metadata += [("x-rustfs-request-id", "archived"), ("x-rustfs-attempt", str(attempt))]
    return store.PutObject(object={"bucket": "plain", "key": "identified", "conditions": {"if_absent": True}}, data=data)


def join_standby(cluster: Archived, standby: Node) -> None:
    first, token = cluster.nodes[0], cluster.directory / "token"
    wait_until(lambda: all(row["site"] == "east" for row in page(first, "/metadata/status")["nodes"]), 60, "the sites are recorded")
    token.touch(0o600)
    token.write_text(admin(first, "autopilot", "token", "--role", "member", "--site", "west"))
    cluster.nodes.append(standby.start())
    cluster.wait_until_ready()
    admin(first, "autopilot", "set", "--voters", "east=3")


def write_controls(cluster: Archived) -> None:
    write_encrypted(cluster)
    write_locked(make_client(cluster.nodes[0]))
    write_outside(cluster.nodes[0])
    write_leased(cluster.nodes[0])
    wait_until(lambda: not page(cluster.nodes[0], "/quotas")["quotas"][0].get("counting"), 60, "the quota's metadata is counted")


def describe_controls(node: Node) -> Any:
    """What `describe` does not see."""
    s3 = make_client(node)
    found: dict[str, Any] = {call: answer(getattr(s3, call), Bucket=bucket) for bucket, call in SETTINGS.items()}
    found["customer key"] = answer(s3.get_object, Bucket="sealed", Key="customer key", **CUSTOMER_KEY)
    found["quotas"] = page(node, "/quotas")
    found["leases"] = [page(node, f"/leases/{lease['id']}") | {"remaining_ms": None} for lease in page(node, "/leases")["leases"]]
    found["released"] = [[body.id, body.key] for body in Store(node.grpc_address).ListReleasedBodies(bucket="leased").bodies]
    return json.loads(json.dumps(found, default=str))


def describe_sites(node: Node) -> dict[str, Any]:
    members = [[row["id"], row["site"], row["role"] == "learner"] for row in page(node, "/metadata/status")["nodes"]]
    return {"members": members, "plan": page(node, "/autopilot")["plan"]}
