"""The Secrets Manager operations on the secrets of a failover group: ARNs, PrimaryRegion, ReplicationStatus, KMS keys, imports and restores."""
import datetime
import time

import botocore.exceptions
import pytest

import groups
import wire
from backups import configure, make_recovery_key, wait_safe
from cluster import REGIONS, Cluster, eventually, statuses, wait_in_sync

A, B, C = REGIONS
OUTSIDE = "ap-south-1"


@pytest.fixture(scope="module")
def cluster():
    with Cluster(regions=[A, B, C, OUTSIDE]) as cluster:
        public = make_recovery_key(cluster.folder)[1]
        for region in (A, B):
            configure(cluster, region, target=cluster.folder / f"backups-{region}", log_interval_ms=50, recovery_key=public)
        cluster.start()
        groups.create(cluster, regions=REGIONS)
        cluster.client(A).create_secret(Name="app/first", SecretString="first")
        wait_in_sync(cluster.client(A), "app/first", [B, C])
        yield cluster


def refusal(call, **members):
    with pytest.raises(botocore.exceptions.ClientError) as caught:
        call(**members)
    return caught.value.response["Error"]["Code"], caught.value.response["Error"]["Message"]


def batch_get(cluster, region, **members):
    """Debian's boto3 is older than BatchGetSecretValue."""
    signer = wire.Signer(cluster, region=region, host="%s:%d" % wire.address(cluster, region))
    return wire.call(cluster, "BatchGetSecretValue", members, signer=signer, region=region)


def regions_of(reply):
    return sorted(row["Region"] for row in reply.get("ReplicationStatus", []))


def listed(client, **filters):
    rows = client.list_secrets(Filters=[{"Key": key.replace("_", "-"), "Values": [value]} for key, value in filters.items()])["SecretList"]
    return {row["Name"]: row for row in rows}


def new_key(cluster, region, alias=None):
    kms = cluster.client(region, service="kms")
    key = kms.create_key()["KeyMetadata"]
    if alias:
        kms.create_alias(AliasName=alias, TargetKeyId=key["KeyId"])
    return key["Arn"]


def test_the_arn_of_any_member_names_the_secret(cluster):
    arn = cluster.client(B).create_secret(Name="app/arn", SecretString="one")["ARN"]
    assert f":{B}:" in arn
    wait_in_sync(cluster.client(A), "app/arn", [B, C])
    for signed in REGIONS:
        client = cluster.client(signed)
        for named in REGIONS:
            assert client.get_secret_value(SecretId=arn.replace(B, named))["ARN"] == arn.replace(B, signed)
        assert client.put_secret_value(SecretId=arn, SecretString=signed)["ARN"] == arn.replace(B, signed)
        assert [row["ARN"] for row in batch_get(cluster, signed, SecretIdList=[arn]).json["SecretValues"]] == [arn.replace(B, signed)]
        assert refusal(client.get_secret_value, SecretId=arn.replace(B, OUTSIDE))[0] == "ResourceNotFoundException"
    plain = cluster.client(A).create_secret(Name="plain", SecretString="one")["ARN"]
    assert refusal(cluster.client(A).get_secret_value, SecretId=plain.replace(A, B))[0] == "ResourceNotFoundException"


def test_every_member_names_the_primary_and_the_other_members(cluster):
    for region in REGIONS:
        client = cluster.client(region)
        wait_in_sync(client, "app/first", set(REGIONS) - {region})
        assert client.describe_secret(SecretId="app/first")["PrimaryRegion"] == A
        assert listed(client, primary_region=A)["app/first"]["PrimaryRegion"] == A
        assert "app/first" not in listed(client, primary_region="!" + A)
        assert "app/first" not in listed(client, primary_region=B)


def test_replication_status_lists_the_requested_regions(cluster):
    client = cluster.client(B)
    assert regions_of(client.create_secret(Name="app/some", SecretString="one", AddReplicaRegions=[{"Region": A}])) == [A]
    wait_in_sync(client, "app/some", [A])
    assert refusal(client.replicate_secret_to_regions, SecretId="app/some", AddReplicaRegions=[{"Region": B}])[0] == "InvalidParameterException"
    assert regions_of(client.replicate_secret_to_regions(SecretId="app/some", AddReplicaRegions=[{"Region": C}])) == sorted([A, C])
    wait_in_sync(client, "app/some", [A, C])
    assert regions_of(client.remove_regions_from_replication(SecretId="app/some", RemoveReplicaRegions=[A])) == [C]
    assert regions_of(client.remove_regions_from_replication(SecretId="app/some", RemoveReplicaRegions=[C])) == []
    assert statuses(client, "app/some") == {}
    client.put_secret_value(SecretId="app/some", SecretString="two")
    eventually(lambda: cluster.client(C).get_secret_value(SecretId="app/some")["SecretString"] == "two", what="the value in an unlisted member")


def test_only_the_feeding_member_knows_the_status_of_a_region_outside(cluster):
    reply = cluster.client(A).create_secret(Name="app/far", SecretString="one", AddReplicaRegions=[{"Region": B}, {"Region": OUTSIDE}])
    assert regions_of(reply) == sorted([B, OUTSIDE])
    wait_in_sync(cluster.client(A), "app/far", [B, OUTSIDE])
    status, message = statuses(cluster.client(B), "app/far")[OUTSIDE]
    assert status == "InProgress" and f"Region {A} feeds this replica" in message


def test_a_key_of_another_member_is_translated_or_refused(cluster):
    client = cluster.client(B)
    keys = {region: new_key(cluster, region, "alias/shared") for region in REGIONS}
    unmapped = new_key(cluster, B, "alias/only-b")
    for key in (unmapped, "alias/only-b"):
        for code, message in (refusal(client.create_secret, Name="app/key", SecretString="one", KmsKeyId=key),
                              refusal(client.update_secret, SecretId="app/first", KmsKeyId=key)):
            assert code == "InvalidParameterException" and "redoubt failover-group update --map-key" in message
    assert refusal(client.describe_secret, SecretId="app/key")[0] == "ResourceNotFoundException"

    client.create_secret(Name="app/key", SecretString="one", KmsKeyId="alias/shared")
    wait_in_sync(client, "app/key", [A, C])
    assert [cluster.client(region).describe_secret(SecretId="app/key")["KmsKeyId"] for region in REGIONS] == ["alias/shared"] * 3

    groups.command(cluster, A, "failover-group", "update", "apps", "--map-key", ",".join(f"{region}={key}" for region, key in keys.items()))
    client.update_secret(SecretId="app/key", KmsKeyId=keys[B])
    wait_in_sync(cluster.client(A), "app/key", [B, C])
    assert {region: cluster.client(region).describe_secret(SecretId="app/key")["KmsKeyId"] for region in REGIONS} == keys
    assert {row["Region"]: row["KmsKeyId"] for row in client.describe_secret(SecretId="app/key")["ReplicationStatus"]} == {A: keys[A], C: keys[C]}

    client.update_secret(SecretId="app/key", KmsKeyId="alias/aws/secretsmanager")
    assert "KmsKeyId" not in cluster.client(A).describe_secret(SecretId="app/key")


def test_each_member_keeps_its_mapped_key_through_a_switchover(cluster):
    """The keys have no aliases, so only the mapping connects them."""
    keys = {region: new_key(cluster, region) for region in REGIONS}
    groups.create(cluster, "mapped", "mapped/", REGIONS, ("--map-key", ",".join(f"{region}={key}" for region, key in keys.items())))
    client = cluster.client(A)
    client.create_secret(Name="mapped/before", SecretString="old", KmsKeyId=keys[A])
    groups.switchover(cluster, B, "mapped")
    client.put_secret_value(SecretId="mapped/before", SecretString="new")
    client.create_secret(Name="mapped/after", SecretString="new", KmsKeyId=keys[A])
    for name in ("mapped/before", "mapped/after"):
        wait_in_sync(cluster.client(B), name, [A, C])
    for name in ("mapped/before", "mapped/after"):
        for region, key in keys.items():
            member = cluster.client(region)
            assert member.describe_secret(SecretId=name)["KmsKeyId"] == key
            assert member.get_secret_value(SecretId=name)["SecretString"] == "new"
            cluster.client(region, service="kms").disable_key(KeyId=key)
            assert refusal(member.get_secret_value, SecretId=name)[0] == "DecryptionFailure"
            cluster.client(region, service="kms").enable_key(KeyId=key)


def test_a_replica_key_for_the_primary_is_checked(cluster):
    client, key = cluster.client(B), new_key(cluster, A)
    missing = [{"Region": A, "KmsKeyId": "alias/missing"}]
    assert refusal(client.create_secret, Name="app/own", SecretString="one", AddReplicaRegions=missing)[0] == "InvalidParameterException"
    client.create_secret(Name="app/own", SecretString="one", AddReplicaRegions=[{"Region": A, "KmsKeyId": key}])
    assert refusal(client.replicate_secret_to_regions, SecretId="app/own", AddReplicaRegions=missing)[0] == "InvalidParameterException"
    assert cluster.client(A).describe_secret(SecretId="app/own")["KmsKeyId"] == key
    assert "KmsKeyId" not in client.describe_secret(SecretId="app/own")


def test_a_member_without_the_key_is_failed(cluster):
    for region in (A, B):
        new_key(cluster, region, "alias/not-in-c")
    cluster.client(A).create_secret(Name="app/failed", SecretString="one", KmsKeyId="alias/not-in-c")
    eventually(lambda: statuses(cluster.client(A), "app/failed")[C][0] == "Failed", what="the failure")
    assert f"alias/not-in-c of region {C}" in statuses(cluster.client(A), "app/failed")[C][1]
    cluster.client(A).delete_secret(SecretId="app/failed", ForceDeleteWithoutRecovery=True)
    wait_in_sync(cluster.client(C), "app/first", [A, B])


def test_a_comparison_of_two_members_says_that_it_leaves_the_group_out(cluster):
    compared = groups.run(cluster, A, "region", "diff", A, B, "--complete")
    assert compared.returncode == 3 and "Not compared: the secrets of" in compared.stdout, compared
    assert groups.command(cluster, B, "region", "diff", A, B)["groups_not_compared"] >= 1
    assert "groups_not_compared" not in groups.command(cluster, A, "region", "diff", A, OUTSIDE)


def test_an_import_runs_only_at_the_primary(cluster):
    file = cluster.folder / "app.env"
    file.write_text("IMPORTED=value\n")
    words = ("import", "env", str(file), "--prefix", "app/")
    refused = groups.run(cluster, B, *words)
    assert refused.returncode != 0 and f"primary region, {A}" in refused.stdout + refused.stderr
    assert groups.run(cluster, A, *words).returncode == 0
    wait_in_sync(cluster.client(A), "app/IMPORTED", [B, C])
    assert cluster.client(C).get_secret_value(SecretId="app/IMPORTED")["SecretString"] == "value"


@pytest.mark.parametrize("typed_in", [A, B])
def test_a_restore_runs_in_any_member(cluster, typed_in):
    name = f"app/restored-in-{typed_in}"
    client = cluster.client(A)
    for region in (A, B):
        wait_safe(cluster, region)  # a time before the first backup cannot be restored
    arn = client.create_secret(Name=name, SecretString="then")["ARN"]
    wait_in_sync(client, arn, [B, C])
    time.sleep(0.02)  # the time must differ from that of the writes before and after it
    words = ("backup", "restore-secret", name, "--at", datetime.datetime.now(datetime.timezone.utc).isoformat())
    time.sleep(0.02)
    client.delete_secret(SecretId=arn, ForceDeleteWithoutRecovery=True)
    eventually(lambda: not listed(cluster.client(B), name=name), what="the deletion in another member")
    for region in (A, B):
        wait_safe(cluster, region)

    groups.command(cluster, typed_in, *words)
    assert client.get_secret_value(SecretId=arn)["SecretString"] == "then"
    wait_in_sync(client, arn, [B, C])
    assert cluster.client(C).get_secret_value(SecretId=arn)["SecretString"] == "then"


def test_a_state_that_a_failover_has_lost_is_not_served(cluster):
    """This test moves the primary, so it is the last one."""
    arn = cluster.client(A).create_secret(Name="app/lost", SecretString="shared")["ARN"]
    key = new_key(cluster, A)
    others = [{"Region": region, "KmsKeyId": new_key(cluster, region)} for region in (B, C)]
    cluster.client(A).create_secret(Name="app/regional", SecretString="one", KmsKeyId=key, AddReplicaRegions=others)
    for name in ("app/lost", "app/regional"):
        wait_in_sync(cluster.client(A), name, [B, C])
    for region in (B, C):
        cluster.kill(region)
    cluster.client(A).put_secret_value(SecretId=arn, SecretString="lost")
    cluster.kill(A)
    cluster.start(B, C)
    groups.failover(cluster, B)

    for_a = cluster.client(A, via=B)
    described = for_a.describe_secret(SecretId=arn)
    assert (described["ARN"], described["PrimaryRegion"], regions_of(described)) == (arn, B, sorted([B, C]))
    assert listed(for_a, name="app/")["app/lost"]["ARN"] == arn
    assert for_a.describe_secret(SecretId="app/regional")["KmsKeyId"] == key

    # Region A lacks this key, so it cannot replace its lost state.
    new_key(cluster, B, "alias/not-in-a")
    cluster.client(B).update_secret(SecretId=arn, KmsKeyId="alias/not-in-a", SecretString="new")
    cluster.start(A)
    eventually(lambda: statuses(cluster.client(B), arn)[A][0] == "Failed", what="the failure")
    client = cluster.client(A)
    assert refusal(client.get_secret_value, SecretId=arn)[0] == "ServiceUnavailable"
    assert refusal(client.describe_secret, SecretId=arn)[0] == "ServiceUnavailable"
    assert batch_get(cluster, A, SecretIdList=[arn]).status == 503
    assert refusal(client.list_secrets)[0] == "ServiceUnavailable"
    assert listed(client, name="app/first")["app/first"]["PrimaryRegion"] == B
    assert batch_get(cluster, A, Filters=[{"Key": "name", "Values": ["app/lost"]}]).status == 503
