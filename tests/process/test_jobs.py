"""What happens when its time has come, on real servers whose clock the test moves: the end of a recovery window (docs/reference/aws.md 3.8)
and the pruning of old versions (3.5), with libfaketime between the server and the system's clock; and what does not happen when only a
clock says so."""
import time

import botocore.exceptions
import pytest

from clock import Clock
from cluster import Cluster, eventually, wait_in_sync

EAST, WEST = "us-east-1", "eu-west-1"
HOUR, DAY = 3600, 24 * 3600
VERSIONS, KEPT = 120, 100
NOT_FOUND = "Secrets Manager can't find the specified secret."


def look_often(cluster):
    for node in cluster.nodes_of():
        config = cluster.config(node)
        config.write_text(config.read_text().replace("log_level = warn", "log_level = debug") + "\n[jobs]\ninterval = 1\n")


@pytest.fixture
def regions():
    with Cluster(regions=(EAST, WEST)) as cluster:
        clock = Clock(cluster.folder)
        look_often(cluster)
        cluster.start(env=clock.environment())
        with clock.signing():
            yield cluster, clock


@pytest.fixture
def three():
    """A region of three nodes, each with a clock of its own."""
    with Cluster(regions=(EAST,), nodes=3) as cluster:
        look_often(cluster)
        clocks = {node: Clock(cluster.folder, node.replace("/", ".") + ".clock") for node in cluster.nodes_of()}
        for node, clock in clocks.items():
            cluster.start(node, wait=False, env=clock.environment())
        cluster.wait_ready(EAST)
        yield cluster, clocks


def error_of(call, **arguments):
    """(code, message) of a refused call, None where it succeeds."""
    try:
        call(**arguments)
    except botocore.exceptions.ClientError as error:
        return error.response["Error"]["Code"], error.response["Error"]["Message"]
    return None


def looks(cluster, node=EAST):
    """How often the jobs of this node have looked."""
    return cluster.log_path(node).read_text().count("event=jobs.look ")


def let_it_look(cluster, node=EAST):
    """Twice from beginning to end, at least."""
    seen = looks(cluster, node)
    eventually(lambda: looks(cluster, node) >= seen + 3, what="looks of the jobs")


def off_until(cluster, clocks, shift):
    """These nodes' machines were off, and are started when it is so much later."""
    for node in clocks:
        cluster.stop(node)
    for node, clock in clocks.items():
        clock.move(shift)
        cluster.forget_time(node)
        cluster.start(node, wait=False, env=clock.environment())
    for node in clocks:
        cluster.wait_ready(node)


def gone(client, name, version=None):
    error = error_of(client.get_secret_value, SecretId=name, **({"VersionId": version} if version else {}))
    assert error is None or error[0] == "ResourceNotFoundException", error
    return error is not None


def test_a_window_ends_and_old_versions_go(regions):
    cluster, clock = regions
    east, west = cluster.client(EAST), cluster.client(WEST)
    doomed = east.create_secret(Name="doomed", SecretString="v")["ARN"]
    east.create_secret(Name="restored", SecretString="v")
    end = east.delete_secret(SecretId="doomed")["DeletionDate"]
    east.delete_secret(SecretId="restored")
    east.create_secret(Name="many", SecretString="0", AddReplicaRegions=[{"Region": WEST}])
    ids = [east.put_secret_value(SecretId="many", SecretString=str(i))["VersionId"] for i in range(VERSIONS - 1)]
    wait_in_sync(east, "many", [WEST])

    # A clock that jumps is no reason to remove anything, also not for a write.
    clock.move(31 * DAY)
    ids.append(east.put_secret_value(SecretId="many", SecretString=str(VERSIONS - 1))["VersionId"])
    let_it_look(cluster)
    assert "DeletedDate" in east.describe_secret(SecretId="doomed")
    assert not gone(east, "many", ids[0])

    # 3.5: above 100 the oldest without labels go, but none younger than 24 hours.
    off_until(cluster, {EAST: clock}, DAY - HOUR)
    let_it_look(cluster)
    assert not gone(east, "many", ids[0])
    off_until(cluster, {EAST: clock}, DAY + HOUR)
    # The first of 121 has no id here: it went first.
    eventually(lambda: gone(east, "many", ids[VERSIONS - KEPT - 1]), what="the pruning")
    assert all(gone(east, "many", i) for i in ids[:VERSIONS - KEPT])
    assert not any(gone(east, "many", i) for i in ids[VERSIONS - KEPT:])
    wait_in_sync(east, "many", [WEST])
    assert all(gone(west, "many", i) for i in ids[:VERSIONS - KEPT])
    assert not any(gone(west, "many", i) for i in ids[VERSIONS - KEPT:])
    assert west.get_secret_value(SecretId="many")["SecretString"] == str(VERSIONS - 1)

    # 3.8: the name is blocked until the window's end, and free behind it.
    off_until(cluster, {EAST: clock}, 30 * DAY - HOUR)
    assert east.describe_secret(SecretId="doomed")["DeletedDate"] == end
    east.restore_secret(SecretId="restored")
    assert error_of(east.create_secret, Name="doomed", SecretString="w") == (
        "InvalidRequestException",
        "You can't create this secret because a secret with this name is already scheduled for deletion.")
    # Right before, a start that finds the clocks weeks ahead only warns.
    cluster.stop(EAST)
    clock.move(31 * DAY)
    cluster.start(EAST, env=clock.environment())
    let_it_look(cluster)
    log = cluster.log_path(EAST).read_text()
    assert "event=clock.leap " in log and "DeletedDate" in east.describe_secret(SecretId="doomed")
    assert f' leader="{cluster.node_id(EAST)}"' in log  # an id is written in one way everywhere
    off_until(cluster, {EAST: clock}, 31 * DAY)
    eventually(lambda: error_of(east.describe_secret, SecretId="doomed") == ("ResourceNotFoundException", NOT_FOUND),
               what="the end of the window")
    again = east.create_secret(Name="doomed", SecretString="w")
    assert again["ARN"] != doomed
    assert error_of(east.get_secret_value, SecretId=doomed) == ("ResourceNotFoundException", NOT_FOUND)
    assert east.get_secret_value(SecretId="doomed")["SecretString"] == "w"
    assert east.get_secret_value(SecretId="restored")["SecretString"] == "v"
    assert "DeletedDate" not in east.describe_secret(SecretId="restored")

    # A clock that goes back does no harm.
    east.delete_secret(SecretId="doomed", RecoveryWindowInDays=7)
    clock.move(0)
    assert "DeletedDate" in east.describe_secret(SecretId="doomed")
    east.put_secret_value(SecretId="many", SecretString="last")
    wait_in_sync(east, "many", [WEST])


def test_one_wrong_clock_removes_nothing(three):
    """The region's time is that of a majority, whatever the leader believes and however it came to it."""
    cluster, clocks = three
    wrong, healthy, third = cluster.nodes_of()
    clocks[third].move(-20 * 60)  # two nodes that agree would outvote the wrong one, and it would not lead
    client = cluster.client(EAST, via=healthy, retries=5)

    def lead():
        if cluster.wait_leader(EAST) != wrong:
            cluster.node_command(cluster.leader(EAST), "transfer", cluster.node_id(wrong))
        eventually(lambda: cluster.leader(EAST) == wrong, what="the wrong one leads")

    def is_scheduled(name):
        return "DeletedDate" in client.describe_secret(SecretId=name)

    for name in ("early", "late"):
        client.create_secret(Name=name, SecretString="v")
    client.delete_secret(SecretId="early")
    off_until(cluster, {wrong: clocks[wrong]}, 31 * DAY)
    lead()
    let_it_look(cluster, wrong)
    assert is_scheduled("early")

    # Days behind: the window ends when it should all the same.
    clocks[wrong].move(-31 * DAY)
    let_it_look(cluster, wrong)
    assert cluster.leader(EAST) == wrong
    end = client.delete_secret(SecretId="late", RecoveryWindowInDays=7)["DeletionDate"].timestamp()
    assert abs(end - time.time() - 7 * DAY) < HOUR
    let_it_look(cluster, wrong)
    assert is_scheduled("early") and is_scheduled("late")

    off_until(cluster, clocks, 31 * DAY)
    with clocks[wrong].signing():
        for name in ("early", "late"):
            eventually(lambda name=name: error_of(client.describe_secret, SecretId=name) == ("ResourceNotFoundException", NOT_FOUND),
                       what=f"the end of the window of {name}")
