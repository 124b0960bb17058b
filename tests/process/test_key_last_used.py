"""GetAccessKeyLastUsed: uses at any node and in any region count, and a missing region is never hidden."""
import datetime
import json

import botocore.exceptions
import pytest

from cluster import Cluster, eventually, wait_for_lower_level
from pytest_redoubt import Redoubt
from releases import release_binary

EAST, WEST = "us-east-1", "eu-west-1"
NEVER = {"ServiceName": "N/A", "Region": "N/A"}


def new_key(iam, name):
    iam.create_user(UserName=name)
    return iam.create_access_key(UserName=name)["AccessKey"]


def last_used(iam, key):
    """Returns the answer, or the message of a refusal that a client may retry."""
    try:
        return iam.get_access_key_last_used(AccessKeyId=key["AccessKeyId"])["AccessKeyLastUsed"]
    except botocore.exceptions.ClientError as error:
        assert error.response["Error"]["Code"] == "ServiceUnavailable"
        return {"refusal": error.response["Error"]["Message"]}


def code_of(call):
    try:
        call()
    except botocore.exceptions.ClientError as error:
        return error.response["Error"]["Code"]


def client_of(cluster, key, service, via=None, secret=None):
    return cluster.client(EAST, via=via, service=service, access_key=key["AccessKeyId"], secret_key=secret or key["SecretAccessKey"])


def test_only_authenticated_uses_count_and_they_survive_a_restart():
    with Cluster([EAST]) as cluster:
        iam = cluster.start().client(EAST, service="iam", retries=3)
        key = new_key(iam, "app")
        assert code_of(client_of(cluster, key, "sts", secret="x" * 40).get_caller_identity) == "SignatureDoesNotMatch"
        assert last_used(iam, key) == NEVER
        client_of(cluster, key, "sts").get_caller_identity()
        assert last_used(iam, key)["ServiceName"] == "sts"
        secrets = client_of(cluster, key, "secretsmanager")
        assert code_of(secrets.list_secrets) == "AccessDeniedException"
        used = last_used(iam, key)
        assert (used["ServiceName"], used["Region"]) == ("secretsmanager", EAST)
        assert abs(used["LastUsedDate"] - datetime.datetime.now(datetime.timezone.utc)) < datetime.timedelta(minutes=5)
        cluster.stop(EAST)
        cluster.start()
        assert last_used(iam, key) == used


def test_a_use_in_another_region_arrives_and_outlives_that_region():
    with Redoubt.launch(regions=[EAST, WEST]) as instance:
        iam = instance.client(EAST, "iam")
        key = new_key(iam, "app")
        sts = instance.client(WEST, "sts", credentials=key)
        eventually(lambda: code_of(sts.get_caller_identity) is None, what="the copy of the key")
        eventually(lambda: last_used(iam, key).get("Region") == WEST, every=0.1, what="the use")
        instance.kill(WEST)
        assert last_used(iam, key)["Region"] == WEST


def test_a_role_shows_its_last_use_in_any_region():
    with Redoubt.launch(regions=[EAST, WEST]) as instance:
        iam = instance.client(EAST, "iam")
        key = new_key(iam, "app")
        trust = {"Effect": "Allow", "Principal": {"AWS": iam.get_user(UserName="app")["User"]["Arn"]}, "Action": "sts:AssumeRole"}
        role = iam.create_role(RoleName="used", AssumeRolePolicyDocument=json.dumps({"Version": "2012-10-17", "Statement": [trust]}))["Role"]
        assert iam.get_role(RoleName="used")["Role"]["RoleLastUsed"] == {}
        sts = instance.client(WEST, "sts", credentials=key)
        eventually(lambda: code_of(lambda: sts.assume_role(RoleArn=role["Arn"], RoleSessionName="once")) is None, what="the copy of the role")
        used = eventually(lambda: iam.get_role(RoleName="used")["Role"].get("RoleLastUsed"), every=0.1, what="the use")
        assert used["Region"] == WEST and abs(used["LastUsedDate"] - role["CreateDate"]) < datetime.timedelta(minutes=5)


@pytest.mark.slow
def test_a_silent_region_makes_never_and_old_dates_uncertain():
    with Redoubt.launch(regions=[EAST, WEST]) as instance:
        iam = instance.client(EAST, "iam")
        unused, old, busy = (new_key(iam, name) for name in ("unused", "old", "busy"))
        instance.client(EAST, "sts", credentials=old).get_caller_identity()
        instance.advance("1d")
        eventually(lambda: last_used(iam, unused) == NEVER, every=0.1, what="the first report")
        instance.partition(EAST, WEST)
        eventually(lambda: WEST in last_used(iam, unused).get("refusal", ""), every=0.1, what="the refusal")
        assert "The latest known use was at 20" in last_used(iam, old)["refusal"]
        instance.client(EAST, "sts", credentials=busy).get_caller_identity()
        assert last_used(iam, busy)["Region"] == EAST
        instance.client(WEST, "sts", credentials=unused).get_caller_identity()
        instance.heal()
        eventually(lambda: last_used(iam, unused).get("Region") == WEST, every=0.1, what="the use behind the partition")
        assert last_used(iam, old)["Region"] == EAST


@pytest.mark.slow
def test_a_use_at_a_follower_outlives_the_leader_and_the_follower():
    with Cluster([EAST], nodes=3) as cluster:
        leader = cluster.start().wait_leader(EAST)
        follower, third = cluster.followers(EAST)
        iam = cluster.client(EAST, via=third, service="iam", retries=8)
        key = new_key(iam, "app")
        sts = client_of(cluster, key, "sts", via=follower)
        eventually(lambda: code_of(sts.get_caller_identity) is None, what="the key at the follower")
        eventually(lambda: last_used(iam, key) != NEVER, every=0.1, what="the use")
        used = last_used(iam, key)
        cluster.kill(follower)
        cluster.start(follower)
        cluster.kill(leader)
        cluster.wait_leader(EAST, other_than=leader)
        assert last_used(iam, key) == used and used["ServiceName"] == "sts"


@pytest.mark.slow
def test_a_region_of_a_former_release_is_unheard_and_keeps_working():
    with Cluster([EAST, WEST]) as cluster:
        cluster.binaries[WEST] = release_binary("0.2.0")
        iam = cluster.start().client(EAST, service="iam", retries=3)
        key = new_key(iam, "app")
        sts = cluster.client(WEST, service="sts", access_key=key["AccessKeyId"], secret_key=key["SecretAccessKey"])
        eventually(lambda: code_of(sts.get_caller_identity) is None, what="the copy of the key")
        eventually(lambda: WEST in last_used(cluster.client(EAST, service="iam"), key).get("refusal", ""), every=0.5, what="the refusal")
        wait_for_lower_level(cluster, EAST, WEST)  # a profile of Roles Anywhere is refused
        assert code_of(sts.get_caller_identity) is None
