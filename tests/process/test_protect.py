"""`redoubt protect`, and what `redoubt status` says about the loss of a site."""
import json
import os
import pty
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

import groups
from administrator import make_user
from cluster import ACCOUNT, BINARY, Cluster, eventually, wait_in_sync
from groups import EAST, EUROPE, WEST

COPIES = {"loss_without_backup", "loss_of_audit"}  # test_settings.py and test_production.py cure these


def losses(cluster, node=EAST):
    rows = json.loads(groups.run(cluster, node, "status", "--json").stdout)["losses"]
    return {(row["region"], row["kind"]) for row in rows if row["kind"] not in COPIES}


def expect(cluster, *wanted, node=EAST):
    try:
        eventually(lambda: losses(cluster, node) == set(wanted), every=0.2)
    except AssertionError:
        assert losses(cluster, node) == set(wanted)


def protect(cluster, *options, node=EAST, status=0):
    done = subprocess.run([BINARY, "protect", *options, "--config", cluster.config(node)], stdin=subprocess.DEVNULL, capture_output=True, text=True,
                          timeout=120)
    assert done.returncode == status, done.stdout + done.stderr
    return done.stdout + done.stderr


def names(cluster, node=EAST):
    return [group["name"] for group in groups.command(cluster, node, "failover-group", "list")["groups"]]


def new_key(cluster, region=EAST):
    return cluster.client(region, service="kms").create_key()["KeyMetadata"]["KeyId"]


def test_three_regions_survive_the_loss_of_the_first_one():
    with Cluster() as cluster:
        east, key = cluster.start().client(EAST, retries=3), new_key(cluster)
        east.create_secret(Name="alone", SecretString="1")
        east.create_secret(Name="keyed", SecretString="2", KmsKeyId=key)
        east.create_secret(Name="replicated", SecretString="3", AddReplicaRegions=[{"Region": WEST}])
        wait_in_sync(east, "replicated", [WEST])
        blob = cluster.client(EAST, service="kms").encrypt(KeyId=key, Plaintext=b"4")["CiphertextBlob"]
        expect(cluster, *((EAST, f"loss_of_{what}") for what in ("secrets", "keys", "primaries", "home")))
        status = groups.run(cluster, EAST, "status")
        assert status.stdout.startswith("If a site were lost now:\n") and f" - {EAST}: 2 secrets would be lost.\n" in status.stdout
        assert [cluster.metric(EAST, f"redoubt_{name}_at_risk") for name in ("secrets", "kms_keys")] == [2, 1]
        listed = subprocess.check_output([BINARY, "secret", "list", "--at-risk", "--json"], env=cluster.environment(), timeout=60)
        assert [row["Name"] for row in json.loads(listed)["SecretList"]] == ["alone", "keyed"]

        assert "--acks majority --automatic" in protect(cluster, "--dry-run", status=3) and names(cluster) == []
        assert "It fails over by itself." in protect(cluster)
        expect(cluster)
        assert "The plan" not in protect(cluster, "--dry-run", node=WEST)

        cluster.kill(EAST)
        client = cluster.client(EAST, via=WEST, retries=5)
        client.put_secret_value(SecretId="alone", SecretString="5")
        assert [client.get_secret_value(SecretId=name)["SecretString"] for name in ("alone", "keyed", "replicated")] == ["5", "2", "3"]
        assert cluster.client(EAST, via=EUROPE, service="kms", retries=5).decrypt(CiphertextBlob=blob)["Plaintext"] == b"4"
        assert (EAST, "loss_unknown") in losses(cluster, WEST)
        assert f"--remove-region {EAST}" in protect(cluster, "--without", EAST, node=WEST)
        assert client.get_secret_value(SecretId="keyed")["SecretString"] == "2"


def test_existing_groups_are_taken_in():
    with Cluster() as cluster:
        east = cluster.start().client(EAST, retries=3)
        for name in ("app/a", "ops/b", "other"):
            east.create_secret(Name=name, SecretString=name)
        groups.create(cluster, regions=(EAST, WEST))
        groups.create(cluster, "ops", "ops/", options=("--acks", "majority", "--reads", "linearizable"))
        groups.command(cluster, EAST, "switchover", "--group", "ops", "--to", EUROPE)
        new_key(cluster)
        cluster.client(WEST).create_secret(Name="other", SecretString="value")
        assert "each have a secret named other" in protect(cluster, status=1) and names(cluster) == ["apps", "ops"]
        cluster.client(WEST).delete_secret(SecretId="other", ForceDeleteWithoutRecovery=True)
        cluster.client(WEST).create_secret(Name="app", SecretString="app")
        cluster.client(WEST).create_secret(Name="western", SecretString="western")
        protect(cluster)
        group = groups.wait_settled(cluster, EAST)
        assert names(cluster) == ["apps"] and (group["prefix"], group["automatic"], group["reads"]) == ("", True, "linearizable")
        expect(cluster)
        for name in ("app/a", "ops/b", "other", "app", "western"):
            assert cluster.client(EUROPE).get_secret_value(SecretId=name)["SecretString"] == name


def test_secrets_and_keys_of_other_regions_are_taken_in_under_writes():
    with Cluster() as cluster:
        cluster.start()
        keys = {region: new_key(cluster, region) for region in (WEST, EUROPE)}
        cluster.client(EUROPE, service="kms").create_alias(AliasName="alias/shop", TargetKeyId=keys[EUROPE])
        secrets = {"db": (WEST, {}), "db/east": (EAST, {}), "db/europe": (EUROPE, {"KmsKeyId": "alias/shop"}),
                   "west/a": (WEST, {"KmsKeyId": keys[WEST]}), "west/b": (WEST, {"AddReplicaRegions": [{"Region": EUROPE}]}), "zone": (EAST, {})}
        arns = {name: cluster.client(region).create_secret(Name=name, SecretString=name, **more)["ARN"] for name, (region, more) in secrets.items()}
        wait_in_sync(cluster.client(WEST), "west/b", [EUROPE])
        assert "Found 0 obstacles" in protect(cluster, "--dry-run", node=WEST, status=3) and names(cluster) == []

        writer, written = cluster.client(WEST, retries=5), []
        with ThreadPoolExecutor() as pool:
            running = pool.submit(protect, cluster, node=EUROPE)
            while not running.done():
                written.append(writer.put_secret_value(SecretId="west/b", SecretString="west/b")["VersionId"])
                time.sleep(0.2)
            running.result()
        expect(cluster)
        assert names(cluster) == ["all"] and groups.command(cluster, WEST, "protect")["steps"] == []
        for region in (WEST, EUROPE):
            cluster.kill(region)
            for name, arn in arns.items():
                assert cluster.client(secrets[name][0], via=EAST, retries=5).get_secret_value(SecretId=arn)["SecretString"] == name
            cluster.start(region)
        versions = cluster.client(EAST).list_secret_version_ids(SecretId="west/b", IncludeDeprecated=True, MaxResults=100)["Versions"]
        assert written and set(written) <= {row["VersionId"] for row in versions}


def test_two_regions_get_a_group_and_a_witness_makes_it_automatic():
    with Cluster([EAST, WEST], witness=EUROPE) as cluster:
        east = cluster.start().client(EAST, retries=3)
        for i in range(34):  # more keys than one command adds
            east.create_secret(Name=f"keyed/{i}", SecretString="value", KmsKeyId=new_key(cluster))
        assert "With a third region or a witness" in protect(cluster, "--without", EUROPE)
        expect(cluster, (EAST, "loss_of_writes"), (EAST, "loss_of_home"))
        assert f"--add-witness {EUROPE}" in protect(cluster)
        expect(cluster)
        assert groups.command(cluster, EAST, "protect") == {"group": "all", "steps": []}


@pytest.mark.parametrize("answer, made", [("\n", []), ("y\n", ["all"])])
def test_a_terminal_is_asked(answer, made):
    with Cluster([EAST, WEST]) as cluster:
        ours, theirs = pty.openpty()
        os.write(ours, answer.encode())
        done = subprocess.run([BINARY, "protect", "--config", cluster.start().config(EAST)], stdin=theirs, capture_output=True, text=True,
                              timeout=120)
        os.close(ours)
        os.close(theirs)
        assert "failover-group create all" in done.stdout and names(cluster) == made


def test_what_cannot_be_protected_is_explained():
    with Cluster([EAST]) as cluster:
        assert "redoubt invite REGION=HOST" in protect(cluster.start(), status=1)
    with Cluster([EAST, WEST]) as cluster:
        statement = {"Effect": "Allow", "Action": ["redoubt:*", "sts:*"], "Resource": "*"}
        key = make_user(str(cluster.start().config(EAST)), ACCOUNT, "limited", {"own": {"Statement": statement}})
        environment = {**cluster.environment(), "AWS_ACCESS_KEY_ID": key[0], "AWS_SECRET_ACCESS_KEY": key[1]}
        done = subprocess.run([BINARY, "protect", "--yes", "--endpoint", cluster.endpoint(EAST)], env=environment, capture_output=True,
                              text=True, timeout=120)
        assert done.returncode == 1 and "iam:*" in done.stderr and names(cluster) == []
        cluster.kill(WEST)
        assert WEST in protect(cluster, status=1) and names(cluster) == []
