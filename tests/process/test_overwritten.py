"""A return or a forced replication keeps what it overwrites, keeps the region's KMS key, and destroys nothing below level 8 unless it is forced."""
import json
import subprocess

import botocore.exceptions
import pytest

import account_copies
import golden_level_7
from backups import backup, burn, configure, wait_safe
from cluster import Cluster, eventually, statuses, wait_in_sync
from golden_access import finish_root, rotate_root
from manual import Machines, sections
from releases import release_binary
from runbook import region_command, region_json
from test_compare import restore_an_old_copy

EAST, WEST = "us-east-1", "eu-west-1"


@pytest.fixture(scope="module", name="cluster")
def two_regions():
    with Cluster(regions=[EAST, WEST]) as cluster:
        yield cluster.start()


def overwritten(cluster, region, *words, fails=False):
    done = subprocess.run([cluster.binary(region), "overwritten", *words, "--config", str(cluster.config(region))], text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=60, check=False)
    assert (done.returncode != 0) == fails, done.stdout
    return done.stdout


def kept(cluster, region, name, *options):
    return json.loads(overwritten(cluster, region, "list", "--secret", name, "--json", *options))["secrets"]


def value(client, name):
    return client.get_secret_value(SecretId=name)["SecretString"]


def error_of(call, **members):
    with pytest.raises(botocore.exceptions.ClientError) as error:
        call(**members)
    return error.value.response["Error"]["Code"]


def promote(cluster, name):
    """Replicates a secret of the east to the west, promotes it there, and waits until the east knows."""
    east = cluster.client(EAST)
    east.replicate_secret_to_regions(SecretId=name, AddReplicaRegions=[{"Region": WEST}])
    wait_in_sync(east, name, [WEST])
    cluster.client(WEST).stop_replication_to_replica(SecretId=name)
    eventually(lambda: not statuses(east, name), what="the notice of the promotion")


def send_back(cluster, name, *options):
    region_command(cluster, WEST, "return", EAST, "--overwrite", name, *options)
    wait_in_sync(cluster.client(WEST), name, [EAST])


def new_key(cluster):
    return cluster.client(EAST, service="kms").create_key()["KeyMetadata"]["Arn"]


def test_a_return_keeps_the_only_valid_password(cluster):
    east, west = cluster.client(EAST), cluster.client(WEST)
    arn = east.create_secret(Name="db", SecretString="first")["ARN"]
    promote(cluster, "db")
    east.put_secret_value(SecretId="db", SecretString="the valid password")
    deny = account_copies.policy({"Effect": "Deny", "Principal": "*", "Action": "secretsmanager:ListSecretVersionIds", "Resource": "*"})
    east.put_resource_policy(SecretId="db", ResourcePolicy=deny)
    send_back(cluster, "db")
    assert value(east, "db") == "first"

    row, = kept(cluster, EAST, "db", "--missing")
    assert (row["by_region"], row["values"], row["missing"]) == (WEST, 2, 1)
    assert row["expires_ms"] - row["overwritten_ms"] == 30 * 86400 * 1000
    assert row["id"] in overwritten(cluster, EAST, "list")
    assert f"{WEST} no longer replicates" in overwritten(cluster, EAST, "restore", row["id"])
    assert value(east, arn) == "the valid password" and east.get_resource_policy(SecretId=arn)["ResourcePolicy"] == deny
    assert "No overwritten secret has the id" in overwritten(cluster, EAST, "restore", row["id"], fails=True)
    eventually(lambda: not statuses(west, "db"), what="the end of the link to the restored secret")

    # The operator writes the password at the survivor and returns the secret again.
    west.put_secret_value(SecretId="db", SecretString="the valid password")
    send_back(cluster, "db")
    replica, restored = kept(cluster, EAST, "db")
    assert (replica["by_region"], restored["by_region"]) == (EAST, WEST) and kept(cluster, EAST, "db", "--missing") == []
    overwritten(cluster, EAST, "discard", replica["id"])
    assert kept(cluster, EAST, "db") == [restored]

    events = [json.loads(line) for line in (cluster.node_data(EAST) / "audit" / "events.log").read_text().splitlines()]
    done = [event for event in events if event.get("eventName", "").endswith("OverwrittenSecret") and "errorCode" not in event]
    assert [(event["eventName"], event["userIdentity"]["type"], event["responseElements"]) for event in done] == [
        (name, "Administrator", {"arn": arn}) for name in ("RestoreOverwrittenSecret", "DiscardOverwrittenSecret")]


def test_force_in_the_returned_region_keeps_the_survivor(cluster):
    """Terraform sends this request when it finds the secret's replica block missing."""
    east, west = cluster.client(EAST), cluster.client(WEST)
    key = cluster.client(WEST, service="kms").create_key()["KeyMetadata"]["Arn"]
    east.create_secret(Name="terraform", SecretString="old")
    promote(cluster, "terraform")
    west.update_secret(SecretId="terraform", SecretString="written at the survivor", KmsKeyId=key)
    east.replicate_secret_to_regions(SecretId="terraform", AddReplicaRegions=[{"Region": WEST}], ForceOverwriteReplicaSecret=True)
    wait_in_sync(east, "terraform", [WEST])
    assert value(west, "terraform") == "old" and west.describe_secret(SecretId="terraform").get("KmsKeyId") == key
    overwritten(cluster, WEST, "restore", kept(cluster, WEST, "terraform")[0]["id"])
    assert value(west, "terraform") == "written at the survivor"


def expect_protected_by(cluster, name, key):
    """Also a value that arrives after the return is under the key."""
    east, west, kms = cluster.client(EAST), cluster.client(WEST), cluster.client(EAST, service="kms")
    west.put_secret_value(SecretId=name, SecretString="later")
    wait_in_sync(west, name, [EAST])
    assert east.describe_secret(SecretId=name).get("KmsKeyId") == key and value(east, name) == "later"
    kms.disable_key(KeyId=key)
    for stage in ("AWSCURRENT", "AWSPREVIOUS"):
        assert error_of(east.get_secret_value, SecretId=name, VersionStage=stage) == "DecryptionFailure"


def test_a_return_keeps_the_customer_key(cluster):
    east, key = cluster.client(EAST), new_key(cluster)
    east.create_secret(Name="keyed", SecretString="first", KmsKeyId=key)
    promote(cluster, "keyed")
    send_back(cluster, "keyed")
    expect_protected_by(cluster, "keyed", key)
    overwritten(cluster, EAST, "restore", kept(cluster, EAST, "keyed")[0]["id"])
    assert error_of(east.get_secret_value, SecretId="keyed") == "DecryptionFailure"

    # While the key is disabled, a return fails instead of falling back to the default key.
    eventually(lambda: not statuses(cluster.client(WEST), "keyed"), what="the end of the link to the restored secret")
    region_command(cluster, WEST, "return", EAST, "--overwrite", "keyed")
    eventually(lambda: statuses(cluster.client(WEST), "keyed")[EAST][0] == "Failed", what="the failure")
    assert "is disabled" in statuses(cluster.client(WEST), "keyed")[EAST][1]


def secret_with_a_copy(cluster):
    here, there = account_copies.owners(cluster, golden_level_7.Tool(cluster))
    primary, copy = account_copies.make_pair(here, there, "shared")
    account_copies.associate(here, primary, copy)
    account_copies.settled(here, there, primary, copy)
    promote(cluster, "shared/primary")
    return here, there, primary, copy


def test_a_secret_with_a_copy_in_another_account_returns(cluster):
    here, there, primary, copy = secret_with_a_copy(cluster)
    cluster.client(WEST).put_secret_value(SecretId="shared/primary", SecretString="two")

    # The copy is stale now, although it equals the former primary. Both owners are told.
    eventually(lambda: account_copies.primary_of(there, copy)["ReplicationStatus"] == "Failed", what="the stale copy is not InSync")
    assert "was promoted in another region" in account_copies.primary_of(there, copy)["StatusMessage"]
    assert here.secretsmanager("DescribeSecret", SecretId=primary)["CrossAccountReplicas"][0]["ReplicationStatus"] == "Failed"

    send_back(cluster, "shared/primary")
    assert account_copies.primary_of(there, copy)["ReplicationStatus"] == "Detached" and account_copies.value(there, copy) == "one"

    # When the east is the primary again, the same copy can be associated again.
    cluster.client(EAST).stop_replication_to_replica(SecretId=primary)
    account_copies.associate(here, primary, copy)
    account_copies.settled(here, there, primary, copy)
    assert account_copies.value(there, copy) == "two"


def test_changes_that_the_primary_has_lost_are_kept(cluster):
    east, west = cluster.client(EAST), cluster.client(WEST)
    names = ["lost/sent", "lost/removed", "lost/orphan"]
    for name in names[:2]:
        east.create_secret(Name=name, SecretString="first", AddReplicaRegions=[{"Region": WEST}])
        wait_in_sync(east, name, [WEST])

    def lost_time():
        east.create_secret(Name=names[2], SecretString="first", AddReplicaRegions=[{"Region": WEST}])
        for name in names:
            east.put_secret_value(SecretId=name, SecretString="only in the replica")
            wait_in_sync(east, name, [WEST])
    restore_an_old_copy(cluster, EAST, lost_time)
    eventually(lambda: len(region_json(cluster, EAST, "rejoin")["lost_changes"]) == 2, what="the lost changes")
    region_command(cluster, EAST, "rejoin", "--send", "lost/sent")
    east.remove_regions_from_replication(SecretId="lost/removed", RemoveReplicaRegions=[WEST])
    region_command(cluster, EAST, "diff", EAST, WEST, "--remove-orphans", fails=None)
    for name in names:
        row, = eventually(lambda name=name: kept(cluster, WEST, name, "--missing"), what=f"{name} is kept")
        overwritten(cluster, WEST, "restore", row["id"])
        assert value(west, name) == "only in the replica"


def test_the_manual():
    with Cluster(regions=[EAST, WEST]) as cluster, Machines.of(cluster) as machines:
        east = cluster.client(EAST)
        east.create_secret(Name="app/db", SecretString="first")
        promote(cluster, "app/db")
        east.put_secret_value(SecretId="app/db", SecretString="the valid password")
        send_back(cluster, "app/db")
        machines.follow(sections("promotion.md")["Bring back an overwritten secret"])
        wait_in_sync(cluster.client(WEST), "app/db", [EAST])
        assert value(east, "app/db") == "the valid password" and east.describe_secret(SecretId="app/db")["PrimaryRegion"] == WEST


def test_kept_secrets_survive_a_new_root_key_and_a_backup():
    with Cluster(regions=[EAST, WEST]) as cluster:
        configure(cluster, EAST, target=cluster.folder / "backups")
        cluster.start()
        cluster.client(EAST).create_secret(Name="db", SecretString="the valid password")
        cluster.client(WEST).create_secret(Name="db", SecretString="another", AddReplicaRegions=[{"Region": EAST}], ForceOverwriteReplicaSecret=True)
        wait_in_sync(cluster.client(WEST), "db", [EAST])
        rotate_root(cluster, EAST)
        finish_root(cluster, EAST)
        backup(cluster, EAST, "create")
        wait_safe(cluster, EAST)
        burn(cluster, EAST)
        backup(cluster, EAST, "restore")
        cluster.start(EAST)
        overwritten(cluster, EAST, "restore", kept(cluster, EAST, "db")[0]["id"])
        assert value(cluster.client(EAST), "db") == "the valid password"


def test_a_return_to_a_region_below_level_8():
    with Cluster(regions=[EAST, WEST]) as cluster:
        cluster.binaries[EAST] = release_binary("0.2.0")
        cluster.start()
        east, key = cluster.client(EAST), new_key(cluster)
        for name in ("same", "changed", "waits"):
            east.create_secret(Name=name, SecretString="first", KmsKeyId=key)
            promote(cluster, name)
            if name != "same":
                east.put_secret_value(SecretId=name, SecretString="only in the east")
        said = region_command(cluster, WEST, "return", EAST, "--all", fails=True)
        assert "runs an earlier release" in said and "--force" in said
        cluster.stop(EAST)
        assert "did not report its level" in region_command(cluster, WEST, "return", EAST, "--all", fails=True)

        del cluster.binaries[EAST]
        cluster.start(EAST)
        secret_with_a_copy(cluster)
        assert "does not keep overwritten secrets" in overwritten(cluster, EAST, "list")
        said = region_command(cluster, WEST, "return", EAST, "--all", fails=True)
        assert said.count("has changes that this region lacks") == 2 and f"has a copy in account {account_copies.OTHER}" in said
        wait_in_sync(cluster.client(WEST), "same", [EAST])
        assert value(east, "changed") == "only in the east"
        send_back(cluster, "changed", "--force")
        assert value(east, "changed") == "first"

        cluster.node_command(EAST, "raise-level")
        send_back(cluster, "waits")
        assert [row["missing"] for row in kept(cluster, EAST, "waits")] == [1]
        expect_protected_by(cluster, "same", key)
