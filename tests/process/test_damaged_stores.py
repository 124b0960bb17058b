"""One bit of a table is flipped. The damage is found, is never copied, and costs no secret. These are the last rows of "A sick node" in
docs/guarantees.md."""
import itertools
import os
import time

import pytest

import groups
import wire
from cluster import Cluster, eventually
from groups import EAST, WEST
from runbook import assert_same_on, status, wait_voter
from settings import edit
from sickness import damage_until_noticed, flip_a_bit, probe, problems
from test_sick_disk import on_failing_disk

pytestmark = pytest.mark.never_repeated("a check for lost data")

VALUES = {f"app/{i:02}": os.urandom(4000).hex() for i in range(40)}


def fill(cluster):
    """A restart moves the secrets from the write-ahead log into a table."""
    client = cluster.client(EAST)
    for name, value in VALUES.items():
        client.create_secret(Name=name, SecretString=value)
    assert_same_on(cluster, cluster.nodes_of(EAST))
    cluster.stop(EAST)
    cluster.start(EAST)


def count_readable(cluster, node):
    answers = {name: wire.call(cluster, "GetSecretValue", {"SecretId": name}, region=node) for name in VALUES}
    assert all(answer.json["SecretString"] == VALUES[name] if answer.status == 200 else answer.status >= 500 for name, answer in answers.items())
    return sum(answer.status == 200 for answer in answers.values())


def restart_with_a_flipped_bit(cluster, *nodes, where=0.5):
    for node in nodes:
        cluster.stop(node)
        flip_a_bit(cluster, node, where)
        cluster.start(node, wait=False)


def wait_rebuilt(cluster, node):
    kept = cluster.node_data(node) / "store.damaged-1" / "DAMAGED"
    eventually(lambda: kept.exists() and cluster.why_not_ready(node) is None, 60, what=f"the rebuild of {node}")
    wait_voter(cluster, node, node)
    assert count_readable(cluster, node) == len(VALUES)


@pytest.fixture
def region():
    with Cluster([EAST], nodes=3) as cluster:
        for node in cluster.nodes_of():
            edit(cluster.config(node), raft={"log_entries": 16})
        fill(cluster.start())
        yield cluster


def wait_started(cluster, node):
    """On a busy machine, the background check can find the damage before the node is ready."""
    eventually(lambda: cluster.why_not_ready(node) is None or "storage.damaged" in cluster.tail(node), what=f"the start of {node}")


def test_a_node_that_reads_damage_rebuilds_itself(region):
    """It goes on voting for as long as the majority needs it."""
    sick, other, away = region.nodes_of()
    region.stop(away)
    restart_with_a_flipped_bit(region, sick)
    wait_started(region, sick)
    assert count_readable(region, sick) < len(VALUES)
    assert "damaged" in probe(region, sick, "/readyz")[1]
    eventually(lambda: ("store_damaged", region.node_id(sick)) in problems(region, other), what="the problem")
    eventually(lambda: region.leader(EAST) == other, what="a sound leader")
    time.sleep(2)
    region.client(EAST, via=other, retries=5).create_secret(Name="meanwhile", SecretString="x")
    region.start(away)
    wait_rebuilt(region, sick)
    eventually(lambda: {kind for kind, _ in problems(region, other)} <= {"requests_failing"}, what="the end of the problems")


def test_a_node_that_cannot_open_a_table_rebuilds_itself(region):
    sick = region.nodes_of()[0]
    restart_with_a_flipped_bit(region, sick, where=1)
    wait_rebuilt(region, sick)


def test_a_node_that_cannot_apply_a_command_rebuilds_itself(region):
    """The start of the table has records that every command reads."""
    sick = region.followers(EAST)[0]
    restart_with_a_flipped_bit(region, sick, where=0.001)
    client = region.client(EAST, via=region.wait_leader(EAST), retries=5)
    for name in VALUES:
        client.tag_resource(SecretId=name, Tags=[{"Key": "k", "Value": "v"}])
    wait_rebuilt(region, sick)
    assert (region.node_data(sick) / "store.damaged-1" / "DAMAGED").read_text().startswith("fatal")


def test_damage_that_nobody_reads_is_found_and_two_nodes_take_turns(region):
    """The nodes have the sound blocks in their caches."""
    sick = region.nodes_of()[:2]
    for node in sick:
        assert count_readable(region, node) == len(VALUES)
    damage_until_noticed(region, *sick)
    for node in sick:
        wait_rebuilt(region, node)


def test_a_damaged_leader_sends_no_snapshot(region):
    sick, rebuilt, sound = region.nodes_of()
    client, numbers = region.client(EAST, via=region.wait_leader(EAST), retries=5), itertools.count()
    while any(status(region, node)["first"] == 1 for node in (sick, sound)):  # a long log would spare the snapshot
        for number in itertools.islice(numbers, 50):
            client.create_secret(Name=f"large/{number}", SecretString="x" * 60000)
    region.stop(rebuilt)
    restart_with_a_flipped_bit(region, sick)
    wait_started(region, sick)
    groups.run(region, sick, "node", "transfer", region.node_id(sick))  # a node that knows of its damage gives the lead back
    region.node_command(rebuilt, "rebuild")
    region.start(rebuilt)
    assert count_readable(region, rebuilt) == len(VALUES) and "checksum" not in region.tail(rebuilt, 100_000)
    wait_rebuilt(region, sick)


def test_a_region_of_one_node_keeps_its_store_and_lets_its_group_fail_over():
    with Cluster() as cluster:
        groups.create(cluster.start().wait_idle(), options=("--acks", "majority", "--automatic"))
        fill(cluster)
        groups.wait_settled(cluster, EAST)
        groups.switchover(cluster, EAST)
        damage_until_noticed(cluster, EAST)
        eventually(lambda: groups.show(cluster, WEST)["primary"] != EAST, 60, what="the failover")
        assert count_readable(cluster, WEST) == len(VALUES)
        cluster.stop(EAST)
        cluster.start(EAST, wait=False)
        eventually(lambda: "damaged" in probe(cluster, EAST, "/readyz")[1], what="the memory of the damage")
        assert ("store_damaged", cluster.node_id(EAST)) in problems(cluster, WEST)
        assert [path.name for path in cluster.node_data(EAST).glob("store*")] == ["store"]


def test_status_says_when_a_store_is_not_checked():
    with Cluster([EAST]) as cluster:
        client, node = cluster.start().client(EAST), cluster.node_id(EAST)
        for i in range(350):
            client.create_secret(Name=f"large/{i}", SecretBinary=os.urandom(60_000))
        cluster.stop(EAST)
        cluster.start(EAST)
        assert ("store_unchecked", node) in problems(cluster, EAST, "notices")
        eventually(lambda: cluster.metric(EAST, "redoubt_store_checked_timestamp_seconds"), every=0.5, what="the end of the check")
        assert ("store_unchecked", node) not in problems(cluster, EAST, "notices")
        cluster.stop(EAST)
        environment, trigger = on_failing_disk(cluster)
        cluster.start(EAST, env=environment)
        trigger.write_text("read")
        eventually(lambda: "storage.check_failed" in cluster.log_path(EAST).read_text(), every=0.5, what="a failed check")
        trigger.unlink()
        eventually(lambda: problems(cluster, EAST) & {("unchecked", node), ("store_damaged", node)} == {("unchecked", node)}, what="the problem")
