"""Many users and policies, for a load that one of the users makes."""

import concurrent.futures
import json
import urllib.request

USER_COUNT = 10_000
POLICY_COUNT = 1000
ATTACHED_COUNT = 5
BUCKET_STATEMENT_COUNT = 20


def document(*statements):
    return json.dumps({"Version": "2012-10-17", "Statement": statements})


def populate(cluster, client, bucket):
    """Returns the options by which s3-load is a user who may use the bucket. Only the last of the user's policies allows that."""

    def iam(action, **parameters):
        body = json.dumps({"action": action, "parameters": parameters}).encode()
        request = urllib.request.Request(f"http://127.0.0.1:{cluster.admin_ports[0]}/iam", body, {"Content-Type": "application/json"})
        with urllib.request.urlopen(request, timeout=60) as reply:
            return json.load(reply)

    def make_policy(number):
        resource = f"{bucket}*" if number == POLICY_COUNT - 1 else f"{bucket}/team-{number}/*"
        statement = {"Effect": "Allow", "Action": "s3:*", "Resource": f"arn:aws:s3:::{resource}"}
        return iam("CreatePolicy", PolicyName=f"policy-{number}", PolicyDocument=document(statement))["Policy"]["Arn"]

    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        users = list(pool.map(lambda number: iam("CreateUser", UserName=f"user-{number}")["User"]["Arn"], range(USER_COUNT)))
        policies = list(pool.map(make_policy, range(POLICY_COUNT)))
    for policy in policies[-ATTACHED_COUNT:]:
        iam("AttachUserPolicy", UserName="user-0", PolicyArn=policy)
    statements = (
        {"Effect": "Allow", "Principal": {"AWS": user}, "Action": "s3:*", "Resource": f"arn:aws:s3:::{bucket}/home-{number}/*"}
        for number, user in enumerate(users[:BUCKET_STATEMENT_COUNT]))
    if client.status("PUT", f"/{bucket}", document(*statements).encode(), query="policy=") != 204:
        raise RuntimeError("the bucket's policy was refused")
    key = iam("CreateAccessKey", UserName="user-0")["AccessKey"]
    return {"access_key": key["AccessKeyId"], "secret_key": key["SecretAccessKey"]}
