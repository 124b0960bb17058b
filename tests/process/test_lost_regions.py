"""The runbooks of docs/promotion.md and docs/disasters.md as an operator follows them, with real processes: a region with primaries is lost; both
sides write after a promotion; the region comes back; a region's root key is replaced."""
import json
import subprocess
import time

import botocore.exceptions
import pytest

from cluster import eventually, statuses, wait_in_sync
from federation import Federation
from runbook import join, new_token, region_command, region_json, wait_voter

pytestmark = pytest.mark.never_repeated("a check for lost data")

EAST, WEST, EU = "us-east-1", "us-west-2", "eu-west-1"


def names(answer):
    return sorted(row["name"] for row in answer["secrets"])


def value(client, name):
    return client.get_secret_value(SecretId=name)["SecretString"]


def put_replicated(client, n, regions, prefix="app"):
    for i in range(n):
        client.create_secret(Name=f"{prefix}/{i}", SecretString=f"{prefix}-{i}", Tags=[{"Key": "i", "Value": str(i)}],
                             AddReplicaRegions=[{"Region": region} for region in regions])
    for i in range(n):
        wait_in_sync(client, f"{prefix}/{i}", regions)


def test_lost_region(fresh):
    """A region with primaries is lost, promoted, and comes back."""
    fresh.start()
    east, west, eu = (fresh.client(r) for r in (EAST, WEST, EU))
    put_replicated(east, 5, [WEST])
    west.create_secret(Name="own", SecretString="of the west")
    east.update_secret_version_stage(SecretId="app/0", VersionStage="blue",
                                     MoveToVersionId=east.get_secret_value(SecretId="app/0")["VersionId"])
    wait_in_sync(east, "app/0", [WEST])

    # Nobody promotes a living region by mistake.
    reason = region_command(fresh, WEST, "promote", EAST, fails=True)
    assert f"Region {EAST} answers" in reason and "--force" in reason
    assert west.describe_secret(SecretId="app/0")["PrimaryRegion"] == EAST

    fresh.kill(EAST)
    dry = region_json(fresh, WEST, "promote", EAST, "--dry-run")
    assert names(dry) == [f"app/{i}" for i in range(5)] and dry["dry_run"] and dry["done"] and not dry["answers"]
    assert "Nothing was changed" in region_command(fresh, WEST, "promote", EAST, "--dry-run")
    assert west.describe_secret(SecretId="app/0")["PrimaryRegion"] == EAST
    said = region_command(fresh, WEST, "promote", EAST)
    assert f"Promoted 5 replicas from {EAST}. They are standalone secrets in {WEST} now." in said
    assert "has no replicas from" in region_command(fresh, WEST, "promote", EAST)
    for i in range(5):
        assert value(west, f"app/{i}") == f"app-{i}"
        west.put_secret_value(SecretId=f"app/{i}", SecretString=f"west-{i}")
    assert west.get_secret_value(SecretId="app/0", VersionStage="blue")["SecretString"] == "app-0"

    # It comes back, knows that it does not know, and learns.
    fresh.stop(WEST)
    fresh.start(EAST)
    assert {row["region"]: row.get("unconfirmed") for row in region_json(fresh, EAST, "status")["regions"]}[WEST]
    assert statuses(east, "app/1")[WEST][0] == "InProgress"
    fresh.start(WEST)
    stale = region_json(fresh, EAST, "rejoin")  # waits until the others have told all
    assert len(stale["secrets"]) == 5 and stale["done"]
    assert all(row["region"] == WEST and row["revision"] == row["revision_there"] and "replicas" not in row for row in stale["secrets"])
    listed = region_command(fresh, EAST, "rejoin")
    assert f"Run in {WEST}:\n      redoubt region return {EAST} " in listed
    assert "nothing was changed" in region_command(fresh, EAST, "rejoin", "--keep", "app/0,no/such", fails=True)
    region_command(fresh, EAST, "rejoin", "--keep", "app/0")
    region_command(fresh, EAST, "rejoin", "--delete", "app/1")
    assert names(region_json(fresh, EAST, "rejoin")) == ["app/2", "app/3", "app/4"]
    assert "DeletedDate" in east.describe_secret(SecretId="app/1")
    east.restore_secret(SecretId="app/1")  # taken back, so it is to be decided again
    assert names(region_json(fresh, EAST, "rejoin")) == ["app/1", "app/2", "app/3", "app/4"]

    # The survivor gives what it has, and only what came from there.
    assert names(region_json(fresh, WEST, "return", EAST)) == [f"app/{i}" for i in range(5)]
    region_command(fresh, WEST, "return", EAST, "--overwrite", "app/1")
    wait_in_sync(west, "app/1", [EAST])
    assert value(east, "app/1") == "west-1" and value(east, "app/0") == "app-0" and value(east, "app/2") == "app-2"
    assert east.describe_secret(SecretId="app/1")["PrimaryRegion"] == WEST
    assert "--overwrite app/0" in region_command(fresh, WEST, "return", EAST, "--all")
    region_command(fresh, WEST, "return", EAST, "--overwrite", "app/0")
    for i in range(5):
        wait_in_sync(west, f"app/{i}", [EAST])
        assert value(east, f"app/{i}") == f"west-{i}"
    assert region_json(fresh, EAST, "rejoin")["secrets"] == []
    assert not statuses(west, "own")
    with pytest.raises(east.exceptions.ResourceNotFoundException):
        east.describe_secret(SecretId="own")

    # And is the primary again.
    east.stop_replication_to_replica(SecretId="app/0")
    east.replicate_secret_to_regions(SecretId="app/0", AddReplicaRegions=[{"Region": WEST}], ForceOverwriteReplicaSecret=True)
    wait_in_sync(east, "app/0", [WEST])
    assert value(west, "app/0") == "west-0" and west.describe_secret(SecretId="app/0")["PrimaryRegion"] == EAST
    assert region_json(fresh, EAST, "rejoin")["secrets"] == []


def test_a_return_goes_in_pieces_that_the_shipper_is_told_of(fresh):
    """A larger piece overflows the list of due entries, and the shipper then searches the whole outbox."""
    fresh.start(EAST, WEST)
    put_replicated(fresh.client(EAST), 200, [WEST])
    fresh.kill(EAST)
    region_command(fresh, WEST, "promote", EAST)
    fresh.start(EAST)
    assert "Replicating 200 secrets" in region_command(fresh, WEST, "return", EAST, "--all")
    events = [json.loads(line) for line in (fresh.node_data(WEST) / "audit" / "events.log").read_text().splitlines()]
    pieces = [event["requestParameters"]["secrets"] for event in events if event.get("eventName") == "ReturnSecrets"]
    assert [len(piece.splitlines()) for piece in pieces] == [128, 72]
    wait_in_sync(fresh.client(WEST), "app/199", [EAST])


def cut(cluster, a, b):
    """Neither reaches the other, and both go on."""
    cluster.spoil({at: [{"region": other, "to": {"cut": True}, "from": {"cut": True}}] for at, other in ((a, b), (b, a))})


def test_writes_on_both_sides(fresh):
    """A region is cut off and promoted while it goes on; afterwards each secret has two truths."""
    for region in fresh.regions:
        fresh.config(region).write_text(fresh.config(region).read_text().replace("[node]", "[node]\nfaults = true"))
    fresh.start()
    east, west, eu = (fresh.client(r) for r in (EAST, WEST, EU))
    put_replicated(east, 3, [WEST, EU])
    before = time.time()
    eventually(lambda: region_json(fresh, WEST, "promote", EAST, "--dry-run").get("complete_ms", 0) > before * 1000,
               what="what the west knows of the east")
    cut(fresh, EAST, WEST)
    east.put_secret_value(SecretId="app/0", SecretString="east after the cut")
    east.put_secret_value(SecretId="app/0", SecretString="east after the cut, again")
    dry = region_json(fresh, WEST, "promote", EAST, "--dry-run")
    assert before * 1000 < dry["complete_ms"] <= dry["heard_ms"] + 1000 and dry["waiting"] == 0 and not dry["answers"]
    said = region_command(fresh, WEST, "promote", EAST, "--force")  # the third region still reaches the east
    assert "3 replicas" in said and f"has every change that {EAST} made until" in said
    west.put_secret_value(SecretId="app/0", SecretString="west after the cut")
    assert value(east, "app/0") == "east after the cut, again"

    # The east cannot know of it, and says so.
    said = region_command(fresh, EAST, "rejoin", fails=True)
    assert f"\n  {WEST}: it cannot be reached\n" in said and f"{EU}:" not in said and "is in conflict with" not in said

    fresh.spoil({})
    stale = {row["name"]: row for row in region_json(fresh, EAST, "rejoin")["secrets"]}
    missed = {name: row["missed"] for name, row in stale.items()}
    assert missed == {"app/0": 2, "app/1": 0, "app/2": 0}
    assert all(row["replicas"] == EU for row in stale.values())
    # Nothing was decided by itself.
    assert value(east, "app/0") == "east after the cut, again" and value(west, "app/0") == "west after the cut"
    assert value(eu, "app/0") == "east after the cut, again"

    # The west's truth is chosen for one. The east still has a replica of it, which stands in the way.
    region_command(fresh, WEST, "return", EAST, "--overwrite", "app/0")
    eventually(lambda: statuses(west, "app/0")[EAST][0] == "Failed", what="the refusal")
    listed = region_command(fresh, WEST, "return", EAST)
    assert f"already exists in region {EAST}" in listed and "call RemoveRegionsFromReplication" in listed
    assert "REPLICAS LEFT cannot be deleted" in region_command(fresh, EAST, "rejoin")
    assert "replica regions" in region_command(fresh, EAST, "rejoin", "--delete", "app/0", fails=True)
    east.remove_regions_from_replication(SecretId="app/0", RemoveReplicaRegions=[EU])
    region_command(fresh, WEST, "return", EAST, "--overwrite", "app/0")
    wait_in_sync(west, "app/0", [EAST])
    assert value(east, "app/0") == "west after the cut"
    # The east's for the others: what the west has there is overwritten by what the east is asked to replicate.
    east.replicate_secret_to_regions(SecretId="app/1", AddReplicaRegions=[{"Region": WEST}], ForceOverwriteReplicaSecret=True)
    wait_in_sync(east, "app/1", [WEST, EU])
    region_command(fresh, EAST, "rejoin", "--keep-all")
    assert region_json(fresh, EAST, "rejoin")["secrets"] == []
    assert value(west, "app/2") == value(east, "app/2") == "app-2" and not statuses(west, "app/2")


def test_a_region_gets_another_root_key():
    """Its root key is lost or has leaked: it is made anew under another one, and filled by the regions that have its secrets."""
    with Federation(regions=[EAST, WEST], nodes=3) as cluster:
        cluster.start()
        cluster.join()
        east, west = cluster.client(EAST), cluster.client(WEST)
        put_replicated(east, 3, [WEST])
        west.create_secret(Name="own", SecretString="of the west", AddReplicaRegions=[{"Region": EAST}])
        wait_in_sync(west, "own", [EAST])
        key = cluster.data / EAST / "root.key"  # the nodes of a dev region share the file

        cluster.stop(EAST)
        follower = cluster.followers(WEST)[0]
        assert "3 replicas" in region_command(cluster, follower, "promote", EAST)
        key.unlink()
        subprocess.run([cluster.binary(EAST), "key", "init", "--out", str(key)], check=True, timeout=60)
        # The new key alone opens nothing.
        cluster.start(EAST, wait=False)
        eventually(lambda: "not the region's root key" in cluster.log_path(EAST).read_text(), what="a node that stays sealed")
        eventually(lambda: all(cluster.health(node)[0] for node in cluster.nodes_of(EAST)), what="an answer of every node")
        with pytest.raises(botocore.exceptions.ClientError) as caught:
            value(east, "app/0")
        assert caught.value.response["ResponseMetadata"]["HTTPStatusCode"] == 503
        cluster.stop(EAST)

        first, *others = cluster.nodes_of(EAST)
        for node in [first, *others]:
            (cluster.node_data(node) / "store").rename(cluster.node_data(node) / "store.old-key")
        cluster.node_command(first, "bootstrap")
        cluster.start(first)
        for node in others:
            token, ca = new_token(cluster, first)
            join(cluster, node, first, token, ca)
            cluster.start(node, wait=False)
            wait_voter(cluster, first, node)
        assert list(cluster.listed(first)) == [WEST]
        cluster.add(first, WEST)  # a script for a former release repeats this
        assert not region_json(cluster, EAST, "rejoin")["secrets"]
        region_command(cluster, follower, "return", EAST, "--all")
        for i in range(3):
            wait_in_sync(west, f"app/{i}", [EAST])
            assert value(east, f"app/{i}") == f"app-{i}"

        # Replicas that it had of others are missed, and sent again. Where this has taken a minute, the leader's own comparison was quicker.
        region_command(cluster, follower, "diff", WEST, EAST, "--heal", fails=None)
        eventually(lambda: "own" in [row["Name"] for row in east.list_secrets()["SecretList"]], what="the replica")
        wait_in_sync(west, "own", [EAST])
        assert value(east, "own") == "of the west"
