"""A region that comes back does no harm to the survivor's clients, and loses none of its own secrets without its consent."""
import time

import pytest

import groups
from administrator import ask_socket
from clock import Clock
from cluster import DOOR_OFFSETS, PORT_STEP, Cluster, eventually, statuses, wait_in_sync
from functions import Functions, Template
from groups import EAST, WEST
from runbook import region_command, region_json


@pytest.fixture(name="cluster")
def two_regions():
    with Cluster((EAST, WEST)) as cluster:
        yield cluster


def value(cluster, region, name):
    return cluster.client(region).get_secret_value(SecretId=name)["SecretString"]


def create(cluster, name, **members):
    east = cluster.client(EAST)
    east.create_secret(Name=name, SecretString="east", AddReplicaRegions=[{"Region": WEST}], **members)
    wait_in_sync(east, name, [WEST])


def promote(cluster, *names):
    """Promotes the secrets in the west, changes them there, and waits until the east knows."""
    region_command(cluster, WEST, "promote", EAST, "--force")
    for name in names:
        cluster.client(WEST).put_secret_value(SecretId=name, SecretString="west")
    assert {row["name"] for row in region_json(cluster, EAST, "rejoin")["secrets"]} == set(names)


def advised(output, words):
    """Returns the arguments of the printed `redoubt region` command that begins with `words`."""
    return (words + output.partition(f"redoubt region {words}")[2].partition("\n")[0]).split()


def test_a_return_of_all_secrets_skips_the_kept_ones(cluster):
    east, west, names = cluster.start().client(EAST), cluster.client(WEST), ("kept", "new", "stale")
    for name in names:
        create(cluster, name)
    promote(cluster, *names)
    region_command(cluster, EAST, "rejoin", "--keep", "kept")
    east.delete_secret(SecretId="new", ForceDeleteWithoutRecovery=True)
    east.create_secret(Name="new", SecretString="unrelated")

    said = region_command(cluster, WEST, "return", EAST, "--all")
    cluster.wait_idle()
    assert [value(cluster, EAST, name) for name in names] == ["east", "unrelated", "west"]
    assert "Replicating 1 secret " in said and not statuses(west, "kept")
    rows = region_json(cluster, WEST, "return", EAST, "--all", "--force")["secrets"]
    assert {row["name"]: row["is_kept"] for row in rows} == {"kept": True, "new": True}

    region_command(cluster, WEST, *advised(said, f"return {EAST} --overwrite kept"))
    wait_in_sync(west, "kept", [EAST])
    assert value(cluster, EAST, "kept") == "west"


def isolate_the_west(cluster):
    address = f"127.0.0.1:{cluster.port + DOOR_OFFSETS[1] + PORT_STEP}"
    assert ask_socket(cluster, EAST, "POST", "/v1/regions/add", "test", region=WEST, addresses=address, how="isolated")[0] == 200


def test_an_isolated_region_cannot_force_a_replica_over_a_secret(cluster):
    east, west = cluster.start().client(EAST), cluster.client(WEST)
    force = {"AddReplicaRegions": [{"Region": EAST}], "ForceOverwriteReplicaSecret": True}
    for name in "db", "deleted":
        east.create_secret(Name=name, SecretString="east")
    east.delete_secret(SecretId="deleted")
    west.create_secret(Name="taken-over", SecretString="east", **force)
    wait_in_sync(west, "taken-over", [EAST])
    isolate_the_west(cluster)
    east.stop_replication_to_replica(SecretId="taken-over")
    eventually(lambda: not statuses(west, "taken-over"), what="the notice of the promotion")
    west.put_secret_value(SecretId="taken-over", SecretString="west")

    west.replicate_secret_to_regions(SecretId="taken-over", **force)
    for name in "db", "deleted":
        west.create_secret(Name=name, SecretString="west", **force)
    for name in "db", "deleted", "taken-over":
        eventually(lambda: statuses(west, name)[EAST][0] != "InProgress", what=f"the verdict on {name}")
        assert statuses(west, name)[EAST][0] == "Failed"
    east.restore_secret(SecretId="deleted")
    assert {value(cluster, EAST, name) for name in ("db", "deleted", "taken-over")} == {"east"}

    # The owner consents by freeing the name.
    east.delete_secret(SecretId="db", ForceDeleteWithoutRecovery=True)
    west.replicate_secret_to_regions(SecretId="db", **force)
    wait_in_sync(west, "db", [EAST])


def test_an_isolated_region_returns_a_secret_only_with_consent(cluster):
    isolate_the_west(cluster.start())
    key = cluster.client(EAST, service="kms").create_key()["KeyMetadata"]["Arn"]
    create(cluster, "db", KmsKeyId=key)
    promote(cluster, "db")
    said = region_command(cluster, WEST, "return", EAST, "--all", "--force", fails=True)
    assert f"{WEST} is isolated" in said and value(cluster, EAST, "db") == "east"

    assert "isolated region takes the name" in region_command(cluster, EAST, *advised(said, "rejoin"))
    region_command(cluster, WEST, "return", EAST, "--all")
    wait_in_sync(cluster.client(WEST), "db", [EAST])
    assert value(cluster, EAST, "db") == "west" and cluster.client(EAST).describe_secret(SecretId="db")["KmsKeyId"] == key


class Rotating:
    """The east has the secrets "shared", with a replica in the west, and "local". Both are next rotated on the same day."""

    def __init__(self, cluster, functions):
        self.cluster, self.functions, self.clock = cluster, functions, Clock(cluster.folder)
        with cluster.config(EAST).open("a") as config:
            config.write(f"\n[rotation]\nlambda_endpoint = {functions.url}\n")
        east = self.start().client(EAST, retries=5)
        functions["rotate"] = Template(east)
        create(cluster, "shared")
        east.create_secret(Name="local", SecretString="east")
        for name in "shared", "local":
            east.rotate_secret(SecretId=name, RotationLambdaARN=functions.arn("rotate"), RotationRules={"ScheduleExpression": "rate(2 days)"})
            self.wait_rotated(name)
        cluster.wait_idle()
        functions.calls.clear()
        self.due_in = max(self.status(name)["due_ms"] for name in ("shared", "local")) // 1000 - int(time.time()) + 1

    def start(self, *regions):
        return self.cluster.start(*regions, env=self.clock.environment())

    def steps(self, name):
        return [event["Step"] for _, event in self.functions.calls if f":secret:{name}-" in event["SecretId"]]

    def status(self, name):
        return groups.command(self.cluster, EAST, "rotation", "status", name)["secrets"][0]

    def wait_confirmed(self):
        eventually(lambda: not any(row.get("unconfirmed") for row in region_json(self.cluster, EAST, "status")["regions"]), what="the west's answer")

    def wait_rotated(self, name):
        eventually(lambda: "finishSecret" in self.steps(name) and self.cluster.metric(EAST, "redoubt_rotations_running") == 0,
                   what=f"the rotation of {name}")

    def restart_the_east_alone_when_due(self):
        self.cluster.stop(WEST)
        self.clock.move(self.due_in)
        self.start(EAST)
        self.wait_rotated("local")
        assert self.steps("shared") == []


@pytest.fixture(name="rotating")
def rotating_secrets(cluster):
    with Functions() as functions:
        rotating = Rotating(cluster, functions)
        with rotating.clock.signing():
            yield rotating


def test_a_returning_region_does_not_rotate_a_secret_that_was_promoted_meanwhile(cluster, rotating):
    cluster.kill(EAST)
    region_command(cluster, WEST, "promote", EAST)
    region_command(cluster, WEST, "pause", EAST)
    rotating.restart_the_east_alone_when_due()

    # The west answers, but still holds its notice back.
    rotating.start(WEST)
    rotating.wait_confirmed()
    eventually(lambda: "has not delivered all notices" in cluster.log_path(EAST).read_text(), what="the east's question")
    region_command(cluster, WEST, "resume", EAST)
    assert [row["name"] for row in region_json(cluster, EAST, "rejoin")["secrets"]] == ["shared"]
    assert rotating.status("shared")["promoted_in"] == WEST and rotating.steps("shared") == []
    region_command(cluster, EAST, "rejoin", "--keep", "shared")
    rotating.wait_rotated("shared")


@pytest.mark.parametrize("cure", ["answer", "pause", "request"])
def test_a_rotation_that_waits_for_a_region_goes_on(cluster, rotating, cure):
    cluster.stop(EAST)
    rotating.restart_the_east_alone_when_due()
    assert "rotation.awaits_region" in cluster.log_path(EAST).read_text()
    if cure == "answer":
        rotating.start(WEST)
    elif cure == "pause":
        region_command(cluster, EAST, "pause", WEST)
    else:
        cluster.client(EAST).rotate_secret(SecretId="shared")
    rotating.wait_rotated("shared")


def test_the_loss_of_a_replicas_region_stops_no_rotation(cluster, rotating):
    """A running node believes only a small jump of its clock, so the regions first restart shortly before the rotation."""
    due_in = rotating.status("shared")["due_ms"] // 1000 - int(time.time())
    for region in EAST, WEST:
        cluster.stop(region)
    rotating.clock.move(due_in - 300)
    rotating.start()
    rotating.wait_confirmed()
    cluster.kill(WEST)
    assert rotating.steps("shared") == []
    rotating.clock.move(due_in + 1)
    rotating.wait_rotated("shared")
