"""Regions become a deployment by `redoubt region add` alone: no configuration names another one. They replicate, are paused, go on, are removed,
and come back at another address, while every node runs on."""
import re
import subprocess

import botocore.exceptions
import pytest

from cluster import eventually, statuses, wait_in_sync
from federation import Federation

BEYOND = 700  # writes of 60 KB: beyond what a log keeps behind a snapshot (test_snapshot.py)
EAST, WEST, EU = "us-east-1", "us-west-2", "eu-west-1"


def replicas(*regions):
    return [{"Region": region} for region in regions]


def value_at(client, name):
    try:
        return client.get_secret_value(SecretId=name)["SecretString"]
    except botocore.exceptions.ClientError as error:
        return error.response["Error"]["Code"]


def test_regions_that_are_added():
    with Federation(regions=[EAST, WEST, EU]) as cluster:
        cluster.start()
        east, west, eu = (cluster.client(region) for region in cluster.regions)
        with pytest.raises(botocore.exceptions.ClientError, match="Invalid replica region"):
            east.create_secret(Name="early", SecretString="1", AddReplicaRegions=replicas(WEST))
        refuse_strangers(cluster)

        # One side alone is told what is left to be done on the other; the line that it prints is what to type there.
        printed = cluster.add(EAST, WEST)
        line = re.search(r"^redoubt region add us-east-1 --config FILE --address (\S+) --ca-sha256 (\S+)$", printed, re.M)
        assert line and line[1] == cluster.peer_address(EAST), printed
        assert cluster.listed(EAST)[WEST]["state"] == "does not know us"
        east.create_secret(Name="first", SecretString="1", AddReplicaRegions=replicas(WEST))
        assert statuses(east, "first")[WEST][0] == "InProgress"
        printed = cluster.add(WEST, EAST, address=line[1], ca=line[2])
        assert "does not know" not in printed
        wait_in_sync(east, "first", [WEST])
        assert value_at(west, "first") == "1"

        cluster.join()  # the third one; to say it again changes nothing
        rows = cluster.listed(EAST)
        assert set(rows) == {WEST, EU} and all(row["state"] == "answers" and row["added"] and not row["paused"] for row in rows.values())
        east.replicate_secret_to_regions(SecretId="first", AddReplicaRegions=replicas(EU))
        wait_in_sync(east, "first", [WEST, EU])
        # A client's request for another region is forwarded there.
        assert value_at(cluster.client(EU, via=EAST), "first") == "1"

        pause_and_resume(cluster, east, west, eu)
        remove_and_move(cluster, east, west, eu)


def refuse_strangers(cluster):
    """Nothing of what is refused is stored."""
    other = "ab" * 32
    dead = f"127.0.0.1:{cluster.port + 999}"
    for reason, arguments in [("does not use the CA|does not match the CA", {"ca": other}),
                              ("its certificate names another", {"address": cluster.peer_address(EU)}),
                              ("cannot be reached", {"address": dead}),
                              ("host:port", {"address": "nowhere"})]:
        printed = cluster.add(EAST, WEST, fails=True, **arguments)
        assert re.search(reason, printed), printed
    assert "is this region itself" in cluster.add(EAST, EAST, fails=True)
    assert cluster.listed(EAST) == {}
    # Another deployment's authority, which the operator names rightly, is none of ours.
    with Federation(regions=[WEST]) as strangers:
        strangers.start()
        printed = cluster.add(EAST, WEST, address=strangers.peer_address(WEST), ca=strangers.fingerprint(), fails=True)
        assert f"does not match the CA of the local region {EAST}" in printed
    assert cluster.listed(EAST) == {}


def pause_and_resume(cluster, east, west, eu):
    cluster.region_command(EAST, "pause", WEST)
    assert cluster.listed(EAST)[WEST]["paused"]
    east.put_secret_value(SecretId="first", SecretString="2")
    eventually(lambda: value_at(eu, "first") == "2", what="the other region goes on")
    # What the paused region sends is taken.
    west.create_secret(Name="from-west", SecretString="w", AddReplicaRegions=replicas(EAST))
    wait_in_sync(west, "from-west", [EAST])
    # It stays so after a restart.
    cluster.kill(EAST)
    cluster.start(EAST)
    west.put_secret_value(SecretId="from-west", SecretString="w2")
    wait_in_sync(west, "from-west", [EAST])
    assert statuses(east, "first") == {EU: ("InSync", "Replication succeeded"), WEST: ("InProgress", None)}
    assert value_at(west, "first") == "1"
    cluster.region_command(EAST, "resume", WEST)
    wait_in_sync(east, "first", [WEST, EU], seconds=5)
    assert value_at(west, "first") == "2"


def remove_and_move(cluster, east, west, eu):
    """The region moves to other ports while it is no peer, and comes back."""
    printed = cluster.region_command(EAST, "remove", WEST, fails=True)
    assert "1 secret is replicated to" in printed and "1 secret is a replica from" in printed, printed
    assert cluster.listed(EAST)[WEST]["state"] == "answers"
    cluster.region_command(EAST, "remove", WEST, "--force")
    assert cluster.listed(EAST)[WEST]["removed"]
    failed = ("Failed", "Replication failed: Region us-west-2 is not part of this deployment.")
    eventually(lambda: statuses(east, "first")[WEST] == failed, what="the link says so")
    assert statuses(east, "first")[EU][0] == "InSync"
    with pytest.raises(botocore.exceptions.ClientError, match="Invalid replica region"):
        east.create_secret(Name="late", SecretString="1", AddReplicaRegions=replicas(WEST))
    # It is refused here, whatever certificate it holds.
    west.put_secret_value(SecretId="from-west", SecretString="w3")
    eventually(lambda: "ship.refused" in cluster.tail(WEST), what="the removed region is refused")
    assert value_at(east, "from-west") == "w2"
    assert cluster.listed(WEST)[EAST]["state"] == "does not know us"
    east.put_secret_value(SecretId="first", SecretString="3")
    eventually(lambda: statuses(east, "first")[WEST] == failed, what="the link fails again")

    cluster.stop(WEST)
    config = cluster.config(WEST)
    port = int(cluster.peer_address(WEST).rpartition(":")[2])
    moved = port + 5
    config.write_text(config.read_text().replace(f":{port}", f":{moved}"))
    cluster.start(WEST)
    cluster.add(EAST, WEST, address=f"127.0.0.1:{moved}")
    wait_in_sync(east, "first", [WEST, EU])  # what had failed is tried again by itself
    assert value_at(west, "first") == "3"
    eventually(lambda: value_at(east, "from-west") == "w3", seconds=40, what="what it had to tell")


def test_every_node_knows():
    """What one node was told counts on all of them, in turn of leaders, and for one that comes back so late that it gets a snapshot."""
    with Federation(regions=[EAST, WEST], nodes=3) as cluster:
        for node in cluster.nodes_of():
            text = re.sub(r"(?m)^\s*log_(entries|mib|level)\s*=.*\n", "", cluster.config(node).read_text())
            text = text.replace("[raft]\n", "[raft]\nlog_entries = 64\nlog_mib = 1\n")
            cluster.config(node).write_text(text.replace("[node]\n", "[node]\nlog_level = info\n"))
        cluster.start()
        late = f"{EAST}/2"
        cluster.kill(late)
        cluster.join()
        east = cluster.client(EAST, via=f"{EAST}/0", retries=3)
        east.create_secret(Name="one", SecretString="1", AddReplicaRegions=replicas(WEST))
        for i in range(BEYOND):
            if i < 4:
                east.create_secret(Name=f"long/{i}")
            east.put_secret_value(SecretId=f"long/{i % 4}", SecretString=f"{i}" + "x" * 60000)
        wait_in_sync(east, "one", [WEST])
        cluster.start(late)
        # The house closes for it, and opens again.
        eventually(lambda: "event=server.started " in cluster.log_path(late).read_text().partition("event=server.install ")[2], 60,
                   what="a snapshot for the late one")
        for node in cluster.nodes_of(EAST):
            eventually(lambda node=node: cluster.listed(node).get(WEST, {}).get("state") == "answers", what=f"{node} knows the region")
        cluster.region_command(cluster.followers(EAST)[0], "pause", WEST)
        east.put_secret_value(SecretId="one", SecretString="2")
        before = cluster.leader(EAST)
        cluster.node_command(before, "transfer")
        cluster.wait_leader(EAST, other_than=before)
        # Another leader ships nothing either: what the way back brings shows that there was time for it.
        west = cluster.client(WEST, via=f"{WEST}/0")
        west.create_secret(Name="back", SecretString="1", AddReplicaRegions=replicas(EAST))
        wait_in_sync(west, "back", [EAST])
        assert statuses(east, "one")[WEST][0] == "InProgress" and value_at(west, "one") == "1"
        cluster.region_command(cluster.followers(EAST)[0], "resume", WEST)
        wait_in_sync(east, "one", [WEST], seconds=10)


def test_decommissioning():
    """The runbook of docs/regions.md, with its refusals on the way."""
    with Federation(regions=[EAST, WEST, EU]) as cluster:
        cluster.start()
        cluster.join()
        east, west, eu = (cluster.client(region) for region in cluster.regions)
        east.create_secret(Name="mine", SecretString="m", AddReplicaRegions=replicas(WEST, EU))
        west.create_secret(Name="theirs", SecretString="t", AddReplicaRegions=replicas(EAST, EU))
        wait_in_sync(east, "mine", [WEST, EU])
        wait_in_sync(west, "theirs", [EAST, EU])
        # 1. One survivor owns what the region owned, and replicates it to the other: in the place of the replica that is there.
        for region in (east, eu):
            region.stop_replication_to_replica(SecretId="theirs")
        eventually(lambda: statuses(west, "theirs") == {}, what="the old primary has heard of it")
        east.replicate_secret_to_regions(SecretId="theirs", AddReplicaRegions=replicas(EU), ForceOverwriteReplicaSecret=True)
        wait_in_sync(east, "theirs", [EU])
        printed = cluster.region_command(EAST, "remove", WEST, fails=True)
        assert "1 secret is replicated to" in printed and "Promote them" not in printed, printed
        # 2.
        cluster.pause(WEST)
        east.remove_regions_from_replication(SecretId="mine", RemoveReplicaRegions=[WEST])
        printed = cluster.region_command(EAST, "remove", WEST, fails=True)
        assert "1 removal or promotion has not reached" in printed, printed
        cluster.resume(WEST)
        eventually(lambda: value_at(west, "mine") == "ResourceNotFoundException", what="the replica goes")
        # 3.
        for region in (EAST, EU):
            eventually(lambda region=region: "no longer a peer" in subprocess.run(
                [cluster.binary(region), "region", "remove", WEST, "--config", str(cluster.config(region))], text=True, stdout=subprocess.PIPE,
                stderr=subprocess.DEVNULL, timeout=60).stdout, every=0.2, what=f"{region} lets it go")
        assert cluster.listed(WEST)[EAST]["state"] == cluster.listed(WEST)[EU]["state"] == "does not know us"
        # 4.
        cluster.stop(WEST)
        assert statuses(east, "mine") == statuses(east, "theirs") == {EU: ("InSync", "Replication succeeded")}
        east.put_secret_value(SecretId="theirs", SecretString="t2")
        eventually(lambda: value_at(eu, "theirs") == "t2", what="the others go on")
