"""`redoubt status`, `replication status`, `rotation status` and the metrics tell the truth about failover groups. The tests share one deployment."""
import json
import re

import pytest

import groups
from cluster import Cluster, eventually
from functions import Functions
from test_status import EAST, WEST, delete, expect, promote, replicate, status

GROUP = '{group="apps"}'
CUT = {at: [{"region": other, "to": {"cut": True}, "from": {"cut": True}}] for at, other in ((EAST, WEST), (WEST, EAST))}


def run(cluster, region, *words):
    done = groups.run(cluster, region, *words)
    assert done.returncode == 0, done
    return done.stdout


def links(cluster, region, *options):
    report = json.loads(run(cluster, region, "replication", "status", "--json", *options))
    return [(link["name"], link["region"], link["status"]) for link in report["links"]]


def metric(cluster, region, name):
    return cluster.metric(region, f"redoubt_failover_group_{name}")


def row(cluster, region):
    """The cells of the group's row in the table, after its name."""
    return re.split(r"  +", re.search(r"(?m)^apps +(.*)$", status(cluster, region).stdout)[1].strip())


def discard_conflicts(cluster, region):
    for conflict in groups.command(cluster, region, "failover-group", "conflicts", groups.GROUP)["conflicts"]:
        groups.command(cluster, region, "failover-group", "conflicts", "--discard", conflict["id"], "--force")


def wait_in_sync(cluster, primary=EAST):
    eventually(lambda: row(cluster, primary)[4] == "in sync", every=0.1)
    expect(cluster, node=primary)


@pytest.fixture(scope="module")
def deployment():
    """app/promoted was promoted in the primary's region before the group adopted it."""
    def fail(event, context):
        raise ValueError("it never works")
    with Functions() as functions, Cluster([EAST, WEST]) as cluster:
        functions["fails"] = fail
        for config in map(cluster.config, cluster.regions):
            config.write_text(config.read_text().replace("[node]", "[node]\nfaults = true") + f"\n[rotation]\nlambda_endpoint = {functions.url}\n")
        cluster.function = functions.arn("fails")
        cluster.start().spoil({})
        cluster.client(WEST, retries=3).create_secret(Name="app/promoted", SecretString="value", AddReplicaRegions=[{"Region": EAST}])
        eventually(lambda: links(cluster, WEST, "--secret", "app/promoted") == [("app/promoted", EAST, "InSync")], every=0.1)
        promote(cluster, EAST, "app/promoted")
        eventually(lambda: links(cluster, WEST, "--secret", "app/promoted") == [], every=0.1)
        delete(cluster, WEST, "app/promoted")
        groups.create(cluster)
        cluster.client(EAST, retries=3).create_secret(Name="app/db", SecretString="first")
        yield cluster


@pytest.fixture
def healthy(deployment):
    wait_in_sync(deployment)
    return deployment


def test_a_healthy_group(healthy):
    for region in (EAST, WEST):
        assert row(healthy, region) == [EAST, "1", "yes", WEST, "in sync", "-"]
        assert [metric(healthy, region, name + GROUP) for name in ("primary", "epoch", "without_primary")] == [region == EAST, 1, 0]
    assert (metric(healthy, EAST, "lag_seconds"), metric(healthy, WEST, "lag_seconds")) == (0, None)
    assert links(healthy, EAST) == [] and links(healthy, EAST, "--secret", "app/db") == [("app/db", WEST, "InSync")]


def test_secrets_without_a_replica_are_counted(healthy):
    replicate(healthy, "replicated", WEST)
    eventually(lambda: "secret would be lost" not in status(healthy, EAST).stdout, every=0.1)
    healthy.client(WEST).create_secret(Name="alone", SecretString="value")
    eventually(lambda: f"\n - {WEST}: 1 secret would be lost.\n" in status(healthy, EAST).stdout, every=0.1)
    expect(healthy)
    assert [healthy.metric(region, "redoubt_secrets_without_replica") for region in (EAST, WEST)] == [0, 1]


def test_a_member_that_lacks_the_key(healthy):
    key = healthy.client(EAST, service="kms").create_key()["KeyMetadata"]["KeyId"]
    healthy.client(EAST).create_secret(Name="app/keyed", SecretString="value", KmsKeyId=key)
    expect(healthy, (EAST, "group_secrets_failed"))
    assert row(healthy, WEST)[4] == "incomplete" and metric(healthy, EAST, "failed_secrets") == 1
    assert links(healthy, EAST) == [("app/keyed", WEST, "Failed")]
    assert "0 waiting, 1 failed" in run(healthy, EAST, "replication", "status")
    delete(healthy, EAST, "app/keyed")


def test_only_the_primary_reports_a_failing_rotation(healthy):
    east = healthy.client(EAST, retries=3)
    east.rotate_secret(SecretId="app/db", RotationLambdaARN=healthy.function, RotationRules={"AutomaticallyAfterDays": 30})
    expect(healthy, (EAST, "rotations_failing"))
    eventually(lambda: links(healthy, EAST) == [], every=0.1)
    expect(healthy, (EAST, "rotations_failing"))
    eventually(lambda: f"runs in {EAST}: failed" in run(healthy, WEST, "rotation", "status", "--failing"), every=0.1, what="the replicated failure")
    east.cancel_rotate_secret(SecretId="app/db")


def test_a_restarted_primary_waits_for_a_majority(healthy):
    healthy.stop(EAST)
    expect(healthy, (EAST, "region_down"), (WEST, "group_no_primary"), node=WEST)
    advice = status(healthy, WEST).stdout
    assert f"redoubt failover --to {WEST} --group apps" in advice
    assert f"If the region is lost, run in {WEST}: redoubt failover --to {WEST} --accept-data-loss" in advice
    healthy.start(EAST).spoil(CUT)
    eventually(lambda: "has restarted, and waits for a majority" in status(healthy, EAST).stdout, every=0.1)
    assert metric(healthy, EAST, "without_primary") == 1
    healthy.spoil({})


def test_a_write_that_a_failover_loses(healthy):
    """This test moves the primary, so it comes last."""
    healthy.spoil(CUT)
    healthy.client(EAST).put_secret_value(SecretId="app/db", SecretString="lost")
    assert links(healthy, EAST) == [("app/db", WEST, "InProgress")]
    eventually(lambda: metric(healthy, EAST, "lag_seconds") > 0, every=0.1)
    groups.failover(healthy, WEST)
    assert [metric(healthy, region, "primary") for region in (EAST, WEST)] == [1, 1]
    healthy.spoil({})
    expect(healthy, (EAST, "group_conflicts"))
    assert metric(healthy, EAST, "conflicts") == 1 and row(healthy, EAST)[:4] == [WEST, "2", "yes", EAST]
    discard_conflicts(healthy, EAST)
    wait_in_sync(healthy, WEST)
