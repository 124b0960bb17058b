"""Regions whose replicas are no longer what their primaries' region takes them for: shown, and made good by themselves."""
import json
import shutil
import subprocess

import pytest

from cluster import Cluster, eventually, statuses, wait_in_sync
from test_directory import iam, users

EAST, WEST = "us-east-1", "us-west-2"


def set_interval(cluster, name, seconds):
    config = cluster.config(name)
    config.write_text(config.read_text().replace("[peer]\n", f"[peer]\ncompare_interval = {seconds}\n"))


def region_diff(cluster, name, *arguments):
    return subprocess.run([cluster.binary(name), "region", "diff", *arguments, "--config", str(cluster.config(name))],
                          capture_output=True, text=True, timeout=60)


def diff(cluster, name, *options):
    """The exit status, and what was found: {(kind, from, secret): item}, with the sums beside it."""
    done = region_diff(cluster, name, EAST, WEST, "--json", *options)
    assert done.returncode in (0, 1), done.stderr
    answer = json.loads(done.stdout)
    assert (done.returncode == 1) == bool(answer["differences"])
    return {(item["kind"], item["from"], item["name"]): item for item in answer["differences"]}, answer


@pytest.fixture
def two():
    """Two regions that do not compare by themselves yet."""
    with Cluster(regions=[EAST, WEST]) as cluster:
        for region in cluster.regions:
            set_interval(cluster, region, 0)
        yield cluster


def restore_an_old_copy(cluster, region, between):
    """What an operator may do with a backup, and should not: `between` is forgotten."""
    cluster.stop(region)
    data = cluster.node_data(region)
    copy = data.with_name("copy-of-" + data.name)
    shutil.copytree(data, copy, ignore=shutil.ignore_patterns("*.sock"))
    cluster.start(region)
    between()
    cluster.stop(region)
    shutil.rmtree(data)
    copy.rename(data)
    cluster.start(region)


def rejoin(cluster, region, *options):
    return subprocess.run([cluster.binary(region), "region", "rejoin", "--config", str(cluster.config(region)), *options],
                          capture_output=True, text=True, timeout=60, check=True).stdout


def lost_changes(cluster, region):
    return {row["name"]: (row["region"], row["lost"]) for row in json.loads(rejoin(cluster, region, "--json"))["lost_changes"]}


def decide_on_removals(cluster, west):
    """Of replicas that are gone, and whose primary's region does not know it any more."""
    change, removal = (EAST, "change"), (EAST, "removal")
    eventually(lambda: lost_changes(cluster, WEST) == {"west/own": change, "west/removed": removal, "west/deleted": removal}, what="what was lost")
    shown = rejoin(cluster, WEST)
    assert "west/deleted" in shown and "3 replicas were changed or removed" in shown and "--send-all" in shown
    assert "Remove the region from replication, then add it again" in statuses(west, "west/removed")[EAST][1]
    west.remove_regions_from_replication(SecretId="west/removed", RemoveReplicaRegions=[EAST])
    west.replicate_secret_to_regions(SecretId="west/removed", AddReplicaRegions=[{"Region": EAST}])
    west.replicate_secret_to_regions(SecretId="west/deleted", AddReplicaRegions=[{"Region": EAST}], ForceOverwriteReplicaSecret=True)
    for name in ("west/removed", "west/deleted"):
        wait_in_sync(west, name, [EAST])
    assert lost_changes(cluster, WEST) == {"west/own": change}


def test_a_region_restored_from_an_old_copy(two):
    two.start()
    east, west = two.client(EAST), two.client(WEST)
    everywhere = [{"Region": WEST}]
    for i in range(300):
        east.create_secret(Name=f"app/{i:03}", SecretString=f"first {i}", AddReplicaRegions=everywhere)
    for name in ("west/own", "west/removed", "west/deleted"):
        west.create_secret(Name=name, SecretString="theirs", AddReplicaRegions=[{"Region": EAST}])
        wait_in_sync(west, name, [EAST])
    wait_in_sync(east, "app/299", [WEST])
    eventually(lambda: diff(two, EAST)[1]["replicas"] == 303, what="all links settled")
    assert diff(two, EAST, "--values")[0] == {}

    def between():
        east.put_secret_value(SecretId="app/007", SecretString="second")
        east.create_secret(Name="app/new", SecretString="new", AddReplicaRegions=everywhere)
        east.remove_regions_from_replication(SecretId="app/100", RemoveReplicaRegions=[WEST])
        west.put_secret_value(SecretId="west/own", SecretString="theirs, later")
        for name in ("west/removed", "west/deleted"):
            west.remove_regions_from_replication(SecretId=name, RemoveReplicaRegions=[EAST])
        west.delete_secret(SecretId="west/deleted", ForceDeleteWithoutRecovery=True)
        wait_in_sync(east, "app/007", [WEST])
        wait_in_sync(east, "app/new", [WEST])
        wait_in_sync(west, "west/own", [EAST])
        eventually(lambda: diff(two, EAST)[1]["replicas"] == 301, what="all links settled")
        eventually(lambda: east.list_secrets(Filters=[{"Key": "name", "Values": ["west/"]}])["SecretList"][1:] == [], what="removals in the east")

    restore_an_old_copy(two, WEST, between)
    # Both notice, and compare at once. What can be made good is sent again, the rest waits for a decision.
    left = {("orphan", EAST, "app/100"), ("newer", WEST, "west/own")}
    for region in (EAST, WEST):  # either of them can tell
        eventually(lambda region=region: set(diff(two, region)[0]) == left, what="healing")
    shown = region_diff(two, EAST, EAST, WEST)
    assert shown.returncode == 1 and "west/own" in shown.stdout
    assert "theirs" not in shown.stdout
    wait_in_sync(east, "app/007", [WEST])
    eventually(lambda: statuses(west, "west/own")[EAST][0] == "Failed", what="the link whose replica has more")
    decide_on_removals(two, west)
    for region, other in ((EAST, WEST), (WEST, EAST)):
        assert two.metric(region, f'redoubt_region_went_back_total{{region="{other}"}}') == 1
    assert west.get_secret_value(SecretId="app/007")["SecretString"] == "second"
    assert west.get_secret_value(SecretId="app/new")["SecretString"] == "new"
    assert west.get_secret_value(SecretId="app/100")["SecretString"] == "first 100"
    eventually(lambda: two.metric(EAST, 'redoubt_comparison_open{region="us-west-2"}') == 1, what="the metric of what is open")
    assert two.metric(EAST, 'redoubt_comparison_renewed_total{region="us-west-2"}') == 2

    # And by decision.
    _, answer = diff(two, EAST, "--remove-orphans")
    assert answer["renewed"] == 1
    eventually(lambda: set(diff(two, EAST)[0]) == {("newer", WEST, "west/own")}, what="the orphan's end")
    with pytest.raises(west.exceptions.ResourceNotFoundException):
        west.describe_secret(SecretId="app/100")
    west.put_secret_value(SecretId="west/own", SecretString="decided")
    eventually(lambda: statuses(west, "west/own")[EAST][0] == "Failed", what="the next answer")
    assert east.get_secret_value(SecretId="west/own")["SecretString"] == "theirs, later"
    west.replicate_secret_to_regions(SecretId="west/own", AddReplicaRegions=[{"Region": EAST}], ForceOverwriteReplicaSecret=True)
    eventually(lambda: diff(two, EAST)[0] == {}, what="equal regions")
    assert east.get_secret_value(SecretId="west/own")["SecretString"] == "decided"

    # What is not compared is no difference, and is counted.
    west.create_secret(Name="taken", SecretString="theirs")
    east.create_secret(Name="taken", SecretString="ours", AddReplicaRegions=everywhere)
    eventually(lambda: diff(two, EAST)[1]["not_compared"] == [{"from": EAST, "to": WEST, "waiting": 0, "failed": 1},
                                                              {"from": WEST, "to": EAST, "waiting": 0, "failed": 0}], what="a failed link")
    shown = region_diff(two, WEST, EAST, WEST)
    assert shown.returncode == 0 and "Not compared, us-east-1 -> us-west-2: 0 InProgress, 1 Failed" in shown.stdout
    assert region_diff(two, EAST, EAST, WEST, "--complete").returncode == 3
    east.remove_regions_from_replication(SecretId="taken", RemoveReplicaRegions=[WEST])
    assert region_diff(two, EAST, EAST, WEST, "--complete").returncode == 0


def test_a_status_tells_the_truth_after_a_restore(two):
    """Whatever a primary or a replica has forgotten: InSync means that they are equal."""
    two.start()
    east, west, everywhere = two.client(EAST), two.client(WEST), [{"Region": WEST}]
    east.create_secret(Name="a", SecretString="v0", AddReplicaRegions=everywhere)
    wait_in_sync(east, "a", [WEST])

    def in_sync_means_equal(value):
        def look():
            before = east.describe_secret(SecretId="a")["VersionIdsToStages"]
            is_in_sync = statuses(east, "a")[WEST][0] == "InSync"
            if is_in_sync:
                assert west.describe_secret(SecretId="a")["VersionIdsToStages"] == before
                assert west.get_secret_value(SecretId="a")["SecretString"] == value
            return is_in_sync
        eventually(look, what=f"InSync with {value}")

    def between(turn):
        east.put_secret_value(SecretId="a", SecretString=f"lost {turn}")
        wait_in_sync(east, "a", [WEST])
        iam(two, EAST).create_user(UserName=f"lost-{turn}")
        eventually(lambda: f"lost-{turn}" in users(two, WEST), what="the copy of the identities")

    for turn, region in enumerate((EAST, WEST)):
        restore_an_old_copy(two, region, lambda turn=turn: between(turn))
        eventually(lambda: users(two, WEST) == users(two, EAST) == ({"lost-1"} if region == WEST else set()), what="the same users everywhere")
        if region == EAST:
            eventually(lambda: statuses(east, "a")[WEST][0] == "Failed", what="a replica that has more")
        east.put_secret_value(SecretId="a", SecretString=f"v{turn + 1}")
        if region == EAST:
            assert statuses(east, "a")[WEST][0] != "InSync" and west.get_secret_value(SecretId="a")["SecretString"] == "lost 0"
            east.replicate_secret_to_regions(SecretId="a", AddReplicaRegions=everywhere, ForceOverwriteReplicaSecret=True)
        in_sync_means_equal(f"v{turn + 1}")
    two.stop(EAST)  # an ordinary restart is no such thing
    two.start(EAST)
    in_sync_means_equal("v2")
    assert two.metric(EAST, 'redoubt_region_went_back_total{region="us-west-2"}') in (0, None)


def test_a_region_that_cannot_be_compared(two):
    two.start(EAST)
    done = region_diff(two, EAST, EAST, WEST)
    assert done.returncode == 2 and "us-west-2 cannot be reached" in done.stderr
    done = region_diff(two, EAST, WEST, "eu-west-1")
    assert done.returncode == 2 and "us-east-1" in done.stderr
    done = region_diff(two, EAST, EAST, "eu-west-1")
    assert done.returncode == 2 and "eu-west-1 is not a peer of us-east-1" in done.stderr


def test_any_node_can_be_asked():
    with Cluster(regions=[EAST, WEST], nodes=3) as cluster:
        cluster.start()
        east = cluster.client(EAST)
        for i in range(5):
            east.create_secret(Name=f"app/{i}", SecretString="x", AddReplicaRegions=[{"Region": WEST}])
        for node in cluster.nodes_of(EAST, WEST):
            eventually(lambda node=node: diff(cluster, node, "--values")[1]["replicas"] == 5, what=f"a comparison from {node}")
            assert diff(cluster, node, "--values")[0] == {}
        lose_the_quorum(cluster)


def lose_the_quorum(cluster):
    """What is left of a region lacks a change that its replica has: the owner decides."""
    nodes = cluster.nodes_of(EAST)
    leader = cluster.wait_leader(EAST)
    behind = next(node for node in nodes if node != leader)
    cluster.stop(behind)
    east = cluster.client(EAST, via=leader)
    east.put_secret_value(SecretId="app/0", SecretString="lost")
    wait_in_sync(east, "app/0", [WEST])
    for node in nodes:
        if node != behind:
            cluster.kill(node)
    cluster.node_command(behind, "recover", "--force-single", "yes-i-lose-what-others-have")
    cluster.start(behind)
    east, west = cluster.client(EAST, via=behind), cluster.client(WEST)
    eventually(lambda: statuses(east, "app/0")[WEST][0] == "Failed", what="a replica that has more")
    wait_in_sync(east, "app/1", [WEST])
    assert set(diff(cluster, behind)[0]) == {("newer", EAST, "app/0")}
    east.put_secret_value(SecretId="app/0", SecretString="written since")
    eventually(lambda: statuses(east, "app/0")[WEST][0] == "Failed", what="the next answer")
    assert west.get_secret_value(SecretId="app/0")["SecretString"] == "lost"
    east.replicate_secret_to_regions(SecretId="app/0", AddReplicaRegions=[{"Region": WEST}], ForceOverwriteReplicaSecret=True)
    wait_in_sync(east, "app/0", [WEST])
    assert west.get_secret_value(SecretId="app/0")["SecretString"] == "written since"
