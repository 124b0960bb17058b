"""Calls that do not contradict each other all succeed, even if they change the same policy, group, role or key at once.
The clients never retry."""
import concurrent.futures
import json

import botocore.exceptions
import pytest

from cluster import ACCOUNT, Cluster

EAST = "us-east-1"
CLIENTS = 48
NAMES = [f"n{i}" for i in range(2 * CLIENTS)]
READ = json.dumps({"Version": "2012-10-17", "Statement": {"Effect": "Allow", "Action": "kms:Decrypt", "Resource": "*"}})
TRUST = json.dumps({"Version": "2012-10-17", "Statement": {"Effect": "Allow", "Principal": {"AWS": ACCOUNT}, "Action": "sts:AssumeRole"}})


@pytest.fixture(scope="module")
def cluster():
    with Cluster([EAST], nodes=3) as running:
        running.start().wait_idle()
        yield running


@pytest.fixture(scope="module")
def iam(cluster):
    client = cluster.client(EAST, service="iam", max_pool_connections=CLIENTS)
    at_once(lambda name: (client.create_role(RoleName=name, AssumeRolePolicyDocument=TRUST), client.create_user(UserName=name)))
    return client


def at_once(call, items=NAMES):
    """Returns the error code of each call, which is None for a success."""
    def attempt(item):
        try:
            call(item)
        except botocore.exceptions.ClientError as error:
            return error.response["Error"]["Code"]
        return None
    with concurrent.futures.ThreadPoolExecutor(CLIENTS) as pool:
        return list(pool.map(attempt, items))


def all_succeed(call, items=NAMES):
    assert [code for code in at_once(call, items) if code] == []


def counts(iam, arn):
    policy = iam.get_policy(PolicyArn=arn)["Policy"]
    return policy["AttachmentCount"], policy["PermissionsBoundaryUsageCount"]


def test_one_policy_for_many(iam):
    arn = iam.create_policy(PolicyName="shared", PolicyDocument=READ)["Policy"]["Arn"]
    all_succeed(lambda name: iam.attach_role_policy(RoleName=name, PolicyArn=arn))
    all_succeed(lambda name: iam.put_user_permissions_boundary(UserName=name, PermissionsBoundary=arn))
    assert counts(iam, arn) == (len(NAMES), len(NAMES))
    all_succeed(lambda name: iam.detach_role_policy(RoleName=name, PolicyArn=arn))
    assert at_once(lambda _: iam.delete_policy(PolicyArn=arn), [0]) == ["DeleteConflict"]
    all_succeed(lambda name: iam.delete_user_permissions_boundary(UserName=name))
    assert counts(iam, arn) == (0, 0)
    iam.delete_policy(PolicyArn=arn)


def test_a_policy_is_either_deleted_or_attached(iam):
    for number in range(10):
        arn = iam.create_policy(PolicyName=f"race{number}", PolicyDocument=READ)["Policy"]["Arn"]
        roles = NAMES[8 * number:8 * number + 8]
        calls = [*roles[:number % 3], None, *roles[number % 3:]]
        codes = dict(zip(calls, at_once(
            lambda role: iam.attach_role_policy(RoleName=role, PolicyArn=arn) if role else iam.delete_policy(PolicyArn=arn), calls)))
        deletion = codes.pop(None)
        assert (deletion, set(codes.values())) in ((None, {"NoSuchEntity"}), ("DeleteConflict", {None}))
        assert deletion is None or counts(iam, arn) == (len(roles), 0)


def test_a_group_changes_while_many_join_it(iam):
    iam.create_group(GroupName="all")
    all_succeed(lambda name: (iam.add_user_to_group(GroupName="all", UserName=name),
                              iam.put_group_policy(GroupName="all", PolicyName=f"p{name[-1]}", PolicyDocument=READ)))
    assert len(iam.get_group(GroupName="all")["Users"]) == len(NAMES)
    all_succeed(lambda name: iam.remove_user_from_group(GroupName="all", UserName=name))
    all_succeed(lambda name: iam.delete_group_policy(GroupName="all", PolicyName=name), [f"p{i}" for i in range(10)])
    iam.delete_group(GroupName="all")


def test_many_changes_of_one_role_and_one_key(cluster, iam):
    names = NAMES[:CLIENTS]
    all_succeed(lambda name: iam.tag_role(RoleName="n0", Tags=[{"Key": name, "Value": "x"}]), names)
    assert len(iam.list_role_tags(RoleName="n0")["Tags"]) == len(names)
    kms = cluster.client(EAST, service="kms", max_pool_connections=CLIENTS)
    key = kms.create_key()["KeyMetadata"]["KeyId"]
    all_succeed(lambda name: (kms.tag_resource(KeyId=key, Tags=[{"TagKey": name, "TagValue": "x"}]),
                              kms.create_grant(KeyId=key, GranteePrincipal=f"arn:aws:iam::{ACCOUNT}:role/{name}", Operations=["Decrypt"])), names)
    assert len(kms.list_resource_tags(KeyId=key)["Tags"]) == len(kms.list_grants(KeyId=key)["Grants"]) == len(names)
