"""The commands of failover groups, from creation to deletion. Most tests share one deployment, and each has a group of its own."""
import json

import pytest
from botocore.exceptions import ClientError

import groups
from administrator import ask, records
from cluster import ACCOUNT, REGIONS, Cluster, eventually, wait_in_sync
from groups import EAST, EUROPE, WEST, command, run
from rotations import Region


@pytest.fixture(scope="module")
def cluster():
    with Cluster() as running:
        yield running.start()


def value(cluster, region, name):
    try:
        return cluster.client(region, retries=5).get_secret_value(SecretId=name)["SecretString"]
    except ClientError as error:
        return error.response["Error"]["Code"]


def wait_value(cluster, name, expected, regions=REGIONS):
    eventually(lambda: all(value(cluster, region, name) == expected for region in regions), what=f"{name} is {expected} in {regions}")


def refusal(cluster, region, *words):
    done = run(cluster, region, *words)
    assert done.returncode == 1, done
    return done.stdout + done.stderr


def names(cluster, region):
    return [group["name"] for group in command(cluster, region, "failover-group", "list")["groups"]]


def test_create_names_each_obstacle(cluster):
    east, west = cluster.client(EAST), cluster.client(WEST)
    keys = {region: cluster.client(region, service="kms").create_key()["KeyMetadata"]["KeyId"] for region in (EAST, WEST)}
    east.create_secret(Name="checked/keyed", SecretString="keyed", KmsKeyId=keys[EAST])
    west.create_secret(Name="checked/clash", SecretString="own")
    west.create_secret(Name="checked/elsewhere", SecretString="own", AddReplicaRegions=[{"Region": EAST}])
    wait_in_sync(west, "checked/elsewhere", [EAST])
    create = ("failover-group", "create", "checked", "--prefix", "checked/", "--regions", f"{EAST},{WEST}")

    done = run(cluster, EUROPE, *create, "--dry-run", "--json")
    found = json.loads(done.stdout)["obstacles"]
    assert done.returncode == 3 and [row["region"] for row in found] == [WEST] * 3
    for row, words in zip(found, ("of its own named checked/clash", f"checked/elsewhere is in {WEST}", keys[EAST]), strict=True):
        assert words in row["reason"]
    assert "3 obstacles" in refusal(cluster, EAST, *create) and "checked" not in names(cluster, EAST)
    assert "ap-south-1 is not a peer" in refusal(cluster, EAST, *create[:-1], f"{EAST},ap-south-1")

    west.remove_regions_from_replication(SecretId="checked/elsewhere", RemoveReplicaRegions=[EAST])
    for name in ("checked/clash", "checked/elsewhere"):
        eventually(lambda: not west.describe_secret(SecretId=name).get("ReplicationStatus"))
        west.delete_secret(SecretId=name, ForceDeleteWithoutRecovery=True)
    mappings = ("--map-key", f"{EAST}={keys[EAST]},{WEST}={keys[WEST]}", "--map-key", f"{EAST}=alias/a,{WEST}=alias/b")
    eventually(lambda: run(cluster, EUROPE, *create, *mappings, "--dry-run").returncode == 0)
    command(cluster, EUROPE, *create, *mappings)
    assert value(cluster, WEST, "checked/keyed") == "keyed"
    assert keys[WEST] in west.describe_secret(SecretId="checked/keyed")["KmsKeyId"]
    assert groups.show(cluster, EUROPE, "checked")["keys"] == f"{mappings[1]} {mappings[3]}"
    assert "overlaps the group checked" in refusal(cluster, EAST, "failover-group", "create", "all", "--regions", f"{EAST},{EUROPE}")

    command(cluster, WEST, "failover-group", "update", "checked", "--map-key", f"{EAST}=alias/a")
    assert groups.show(cluster, EAST, "checked")["keys"] == mappings[1]
    assert keys[EAST] in refusal(cluster, WEST, "failover-group", "update", "checked", "--add-region", EUROPE)


def test_create_checks_rotation_functions_and_a_switchover_moves_everything():
    with Region(1, others=[WEST]) as rotating:
        rotating.client.create_secret(Name="app/db", SecretString="first")
        rotating.client.rotate_secret(SecretId="app/db", RotationLambdaARN=rotating.functions.arn("rotate", EAST), RotateImmediately=False,
                                      RotationRules={"AutomaticallyAfterDays": 30})
        create = ("failover-group", "create", "apps", "--regions", f"{EAST},{WEST}")
        text = refusal(rotating.cluster, EAST, *create, "--map-function", f"{EAST}=rotate,{WEST}=absent")
        assert f"{WEST} cannot call {rotating.functions.arn('absent', WEST)}" in text
        assert command(rotating.cluster, WEST, *create)["secrets"] == 1
        moved = command(rotating.cluster, EAST, "switchover", "--to", WEST)
        assert [group["primary"] for group in moved["groups"]] == [WEST] and moved["identities"]["home"] == WEST


def test_members_change_and_deletion_leaves_replicas(cluster):
    east = cluster.client(EAST, retries=5)
    east.create_secret(Name="members/a", SecretString="first")
    groups.create(cluster, "members", "members/", (EAST, WEST))
    command(cluster, WEST, "failover-group", "update", "members", "--add-region", EUROPE)
    assert value(cluster, EUROPE, "members/a") == "first"
    assert "is a member of the failover group" in refusal(cluster, EAST, "region", "remove", EUROPE, "--force")
    assert "is the primary" in refusal(cluster, WEST, "failover-group", "update", "members", "--remove-region", EAST)
    command(cluster, EUROPE, "failover-group", "update", "members", "--remove-region", WEST)
    assert groups.wait_settled(cluster, EAST, "members")["regions"] == f"{EAST},{EUROPE}"

    assert command(cluster, EUROPE, "failover-group", "delete", "members")["is_deleted"]
    eventually(lambda: all("members" not in names(cluster, region) for region in REGIONS), what="every region has left the group")
    east.put_secret_value(SecretId="members/a", SecretString="second")
    wait_value(cluster, "members/a", "second", (EUROPE,))


def test_a_switchover_works_from_any_region_and_names_its_caller(cluster):
    cluster.client(EAST).create_secret(Name="planned/a", SecretString="first")
    groups.create(cluster, "planned", "planned/")
    [plan] = command(cluster, WEST, "switchover", "--to", EUROPE, "--group", "planned", "--dry-run")["groups"]
    assert (plan["method"], plan["is_moved"], groups.show(cluster, WEST, "planned")["primary"]) == ("switchover", False, EAST)

    moved = groups.switchover(cluster, EUROPE, "planned", at=WEST)
    assert (moved["former_primary"], moved["primary"], moved["epoch"], moved["is_moved"]) == (EAST, EUROPE, 2, True)
    cluster.client(EUROPE).put_secret_value(SecretId="planned/a", SecretString="second")
    wait_value(cluster, "planned/a", "second")
    assert groups.switchover(cluster, EUROPE, "planned")["method"] == "none"
    [order] = eventually(lambda: [record for record in records(cluster) if record["eventName"] == "OrderGroup"
                                  and record["requestParameters"]["group"] == "planned"])
    assert order["awsRegion"] == EAST and order["userIdentity"]["principalId"] == WEST and order["userIdentity"]["onBehalfOf"].startswith("uid ")

    groups.wait_settled(cluster, EAST, "planned")
    # On a busy machine the primary may miss the short probe. The command then changes nothing.
    done = eventually(lambda: (done := run(cluster, EAST, "failover", "--to", EAST, "--group", "planned", "--json")).returncode == 0 and done)
    [back] = json.loads(done.stdout)["groups"]
    assert (back["method"], back["primary"], back["may_lose_changes"]) == ("switchover", EAST, False)

    key = (cluster.access_key, cluster.secret_key)
    assert ask(cluster.endpoint(WEST), "SwitchoverGroup", key, WEST, group="planned", region=WEST)[0] == 200
    eventually(lambda: any(record["userIdentity"].get("onBehalfOf", "").startswith(f"arn:aws:iam::{ACCOUNT}:") for record in records(cluster)))


def test_a_failover_keeps_lost_changes_as_conflicts(cluster):
    east = cluster.client(EAST, retries=5)
    for name in ("changed", "deleted"):
        east.create_secret(Name=f"lost/{name}", SecretString="first")
    groups.create(cluster, "lost", "lost/")
    for region in (WEST, EUROPE):
        cluster.kill(region)
    east.put_secret_value(SecretId="lost/changed", SecretString="only in the east")
    allow = {"Effect": "Allow", "Principal": {"AWS": ACCOUNT}, "Action": "secretsmanager:DescribeSecret", "Resource": "*"}
    arn = east.create_secret(Name="lost/created", SecretString="new in the east", Tags=[{"Key": "team", "Value": "a"}])["ARN"]
    east.put_resource_policy(SecretId=arn, ResourcePolicy=json.dumps({"Statement": [allow]}))
    east.delete_secret(SecretId="lost/deleted", ForceDeleteWithoutRecovery=True)
    eventually(lambda: value(cluster, EAST, "lost/deleted") == "ResourceNotFoundException")
    cluster.kill(EAST)
    cluster.start(WEST, EUROPE)

    assert f"The primary {EAST} does not answer" in refusal(cluster, WEST, "switchover", "--to", EUROPE, "--group", "lost")
    text = refusal(cluster, WEST, "failover", "--to", EUROPE, "--group", "lost")
    assert f"Changes that {EAST} accepted after" in text and "--accept-data-loss" in text
    assert groups.show(cluster, WEST, "lost")["primary"] == EAST
    moved = groups.failover(cluster, EUROPE, "lost", at=WEST)
    assert (moved["method"], moved["primary"], moved["unreachable"]) == ("failover", EUROPE, EAST)
    europe = cluster.client(EUROPE)
    europe.put_secret_value(SecretId="lost/changed", SecretString="after the failover")
    assert groups.states(cluster, WEST, "lost")[EAST] == "unreachable"
    assert run(cluster, WEST, "failover-group", "conflicts", "lost").returncode == 3

    cluster.start(EAST)
    groups.wait_settled(cluster, EAST, "lost")
    wait_value(cluster, "lost/changed", "after the failover")
    rows = {row["name"]: row for row in command(cluster, WEST, "failover-group", "conflicts", "lost")["conflicts"]}
    assert {name: (row["region"], row["missing"]) for name, row in rows.items()} == \
        {"lost/changed": (EAST, 1), "lost/created": (EAST, 1), "lost/deleted": (EAST, 0)}
    assert command(cluster, EAST, "overwritten", "list")["secrets"] == []

    assert "no value to restore" in refusal(cluster, WEST, "failover-group", "conflicts", "--restore", rows["lost/deleted"]["id"])
    for name, expected in (("lost/changed", "only in the east"), ("lost/created", "new in the east")):
        command(cluster, WEST, "failover-group", "conflicts", "--restore", rows[name]["id"])
        wait_value(cluster, name, expected)
    restored = europe.describe_secret(SecretId="lost/created")
    assert (restored["ARN"], restored["Tags"]) == (arn.replace(EAST, EUROPE), [{"Key": "team", "Value": "a"}])
    assert "DescribeSecret" in europe.get_resource_policy(SecretId="lost/created")["ResourcePolicy"]
    trail = json.dumps(records(cluster)) + "".join(cluster.log_path(region).read_text() for region in REGIONS)
    assert "RestoreGroupValue" in trail and "only in the east" not in trail and b"only in the east".hex() not in trail

    for row in rows.values():
        command(cluster, EUROPE, "failover-group", "conflicts", "--discard", row["id"])
    assert command(cluster, EAST, "failover-group", "conflicts")["conflicts"] == []


def test_a_restarted_primary_goes_on_alone_and_a_member_leaves_alone(cluster):
    cluster.client(WEST, retries=5).create_secret(Name="pair/a", SecretString="first")
    groups.create(cluster, "pair", "pair/", (WEST, EUROPE))
    cluster.kill(EUROPE)
    cluster.kill(WEST)
    cluster.start(WEST)
    eventually(lambda: groups.states(cluster, WEST, "pair") == {WEST: "taking-over", EUROPE: "unreachable"})
    assert groups.failover(cluster, WEST, "pair")["is_moved"]
    cluster.client(WEST).put_secret_value(SecretId="pair/a", SecretString="second")
    cluster.start(EUROPE)
    groups.wait_settled(cluster, EUROPE, "pair")

    cluster.kill(WEST)
    assert "--force" in refusal(cluster, EUROPE, "failover-group", "delete", "pair")
    assert not command(cluster, EUROPE, "failover-group", "delete", "pair", "--force")["is_deleted"]
    eventually(lambda: "pair" not in names(cluster, EUROPE))
    assert value(cluster, EUROPE, "pair/a") == "second"
    cluster.start(WEST)
