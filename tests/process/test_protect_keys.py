"""Aliases, multi-Region keys and grants in an account that `redoubt protect` protects."""
import json

import pytest

import groups
import wire
from cluster import REGIONS, Cluster, eventually
from groups import EAST, EUROPE, WEST
from key_boundaries import ROOT, Site, allow
from test_group_keys import days_later
from test_protect import expect, names, protect

pytestmark = pytest.mark.simulated
ALIAS, SPARE = "alias/app", "ap-south-1"
EITHER_ORDER = pytest.mark.parametrize("is_protected", [False, True], ids=["before protect", "after protect"])


@pytest.fixture(name="cluster")
def three_regions():
    with Cluster() as cluster:
        yield cluster.start().wait_idle()


def kms(cluster, region, via=None):
    return cluster.client(region, via=via or region, service="kms", retries=8)


def new_key(cluster, region, **members):
    return kms(cluster, region).create_key(**members)["KeyMetadata"]["KeyId"]


def describe(cluster, region, key, via=None):
    return kms(cluster, region, via).describe_key(KeyId=key)["KeyMetadata"]


def protected(cluster, *options):
    protect(cluster, *options)
    groups.wait_settled(cluster, EAST, "all")


def replicate(cluster, key, region, **members):
    kms(cluster, EAST).replicate_key(KeyId=key, ReplicaRegion=region, **members)
    eventually(lambda: describe(cluster, region, key)["KeyState"] == "Enabled")


def rotate(cluster, key, primary, replica, n_rotations):
    """Debian's boto3 does not know these operations."""
    def call(operation, region):
        signer = wire.Signer(cluster, service="kms", region=region, host="%s:%d" % wire.address(cluster, region))
        answer = wire.call(cluster, operation, {"KeyId": key}, {"X-Amz-Target": f"TrentService.{operation}"}, signer, region)
        assert answer.status == 200, answer
        return answer.json
    call("RotateKeyOnDemand", primary)
    eventually(lambda: len(call("ListKeyRotations", replica)["Rotations"]) == n_rotations, every=0.5)


def write_and_read(cluster, region, via, name):
    client = cluster.client(region, via=via, retries=8)
    client.put_secret_value(SecretId=name, SecretString=via)
    assert client.get_secret_value(SecretId=name)["SecretString"] == via
    assert name in [row["Name"] for row in client.list_secrets()["SecretList"]]


@EITHER_ORDER
def test_each_region_has_its_own_target_of_an_alias(cluster, is_protected):
    if is_protected:
        protected(cluster)
    keys = {region: new_key(cluster, region) for region in REGIONS}
    for region, key in keys.items():
        kms(cluster, region).create_alias(AliasName=ALIAS, TargetKeyId=key)
        cluster.client(region).create_secret(Name=f"{region}/db", SecretString="hush", KmsKeyId=ALIAS)
    protected(cluster)
    expect(cluster)
    with pytest.raises(kms(cluster, WEST).exceptions.ClientError, match="AlreadyExistsException"):
        kms(cluster, WEST).create_alias(AliasName=ALIAS, TargetKeyId=keys[EAST])

    cluster.kill(EAST)
    for region, key in keys.items():
        write_and_read(cluster, region, EUROPE, f"{region}/db")
        assert describe(cluster, region, ALIAS, WEST)["KeyId"] == key
        assert cluster.client(region, via=WEST).list_secret_version_ids(SecretId=f"{region}/db")["Versions"][0]["KmsKeyIds"][0].endswith(key)
    kms(cluster, WEST).delete_alias(AliasName=ALIAS)
    assert [ALIAS in [row["AliasName"] for row in kms(cluster, region, WEST).list_aliases()["Aliases"]] for region in REGIONS] == [True, False, True]


def test_the_first_target_of_an_alias_is_the_default_and_only_an_updater_adds_another(cluster):
    protected(cluster)
    site, key, other = Site(cluster), new_key(cluster, EAST), new_key(cluster, WEST)
    kms(cluster, EAST).create_alias(AliasName=ALIAS, TargetKeyId=key)
    creator = site.user(allow("kms:CreateAlias"))
    limited = cluster.client(WEST, service="kms", access_key=creator.key[0], secret_key=creator.key[1])
    with pytest.raises(limited.exceptions.ClientError, match="AlreadyExistsException"):
        limited.create_alias(AliasName=ALIAS, TargetKeyId=other)
    assert {describe(cluster, region, ALIAS)["KeyId"] for region in REGIONS} == {key}


@EITHER_ORDER
@pytest.mark.parametrize("lost", [EAST, WEST])
def test_a_multi_region_key_answers_for_a_lost_region(cluster, is_protected, lost):
    if is_protected:
        protected(cluster)
    lone, key = (new_key(cluster, EAST, MultiRegion=True, Description="primary") for _ in range(2))
    replicate(cluster, key, WEST, Description="replica")
    kms(cluster, WEST).create_grant(KeyId=key, GranteePrincipal=ROOT, Operations=["Decrypt"])
    blob = kms(cluster, WEST).encrypt(KeyId=key, Plaintext=b"hush")["CiphertextBlob"]
    cluster.client(EAST).create_secret(Name="lone", SecretString="hush", KmsKeyId=lone)
    cluster.client(EAST).create_secret(Name="pair", SecretString="hush", KmsKeyId=key, AddReplicaRegions=[{"Region": WEST, "KmsKeyId": key}])
    protected(cluster.wait_idle())
    expect(cluster)

    cluster.kill(lost)
    for name in ("lone", "pair"):
        for region in REGIONS:
            write_and_read(cluster, region, EUROPE, name)
    for region, description, n_grants in ((EAST, "primary", 0), (WEST, "replica", 1)):
        found, client = describe(cluster, region, key, EUROPE), kms(cluster, region, EUROPE)
        assert (found["Description"], found["MultiRegionConfiguration"]["MultiRegionKeyType"]) == (description, description.upper())
        assert client.decrypt(CiphertextBlob=blob)["Plaintext"] == b"hush" and len(client.list_grants(KeyId=key)["Grants"]) == n_grants
    assert f"--remove-region {lost}" in protect(cluster, "--without", lost, node=EUROPE)
    write_and_read(cluster, lost, EUROPE, "pair")


@pytest.mark.also_real
def test_related_keys_keep_their_own_state_and_share_a_rotation(cluster):
    key = new_key(cluster, EAST, MultiRegion=True)
    replicate(cluster, key, WEST)
    protected(cluster)
    east, west = kms(cluster, EAST), kms(cluster, WEST)
    rotate(cluster, key, EAST, WEST, 1)
    blob = east.encrypt(KeyId=key, Plaintext=b"hush")["CiphertextBlob"]
    assert west.decrypt(CiphertextBlob=blob)["Plaintext"] == b"hush"
    west.disable_key(KeyId=key)
    with pytest.raises(west.exceptions.ClientError, match="DisabledException"):
        west.decrypt(CiphertextBlob=blob)
    assert east.decrypt(CiphertextBlob=blob)["Plaintext"] == b"hush"
    west.enable_key(KeyId=key)
    east.update_primary_region(KeyId=key, PrimaryRegion=WEST)
    assert describe(cluster, WEST, key)["MultiRegionConfiguration"]["MultiRegionKeyType"] == "PRIMARY"
    assert west.schedule_key_deletion(KeyId=key)["KeyState"] == "PendingReplicaDeletion"
    west.cancel_key_deletion(KeyId=key)
    west.enable_key(KeyId=key)

    groups.command(cluster, EAST, "failover-group", "delete", "all")
    eventually(lambda: not any(names(cluster, region) for region in REGIONS))
    assert [client.decrypt(CiphertextBlob=blob)["Plaintext"] for client in (east, west)] == [b"hush"] * 2
    rotate(cluster, key, WEST, EAST, 2)


def test_a_later_member_gets_the_multi_region_keys():
    with Cluster([*REGIONS, SPARE]) as cluster:
        key = new_key(cluster.start().wait_idle(), EAST, MultiRegion=True)
        replicate(cluster, key, SPARE)
        cluster.client(EAST).create_secret(Name="db", SecretString="hush", KmsKeyId=key)
        assert f"{SPARE} has a related key" in protect(cluster, "--without", SPARE, "--dry-run", status=3)
        protected(cluster, "--without", EUROPE)
        protected(cluster)
        groups.switchover(cluster, EUROPE, "all")
        cluster.kill(EAST)
        write_and_read(cluster, EAST, EUROPE, "db")


def test_keys_with_thousands_of_grants_join(cluster):
    keys = [new_key(cluster, WEST) for _ in range(2)]
    client, grantees = kms(cluster, WEST), [Site(cluster).user().arn for _ in range(6)]
    for key in keys:
        for number in range(2600):
            client.create_grant(KeyId=key, GranteePrincipal=grantees[number % len(grantees)], Operations=["Decrypt"], Name=str(number))
    protected(cluster)
    expect(cluster)
    pages = kms(cluster, WEST, EUROPE).get_paginator("list_grants")
    assert [sum(len(page["Grants"]) for page in pages.paginate(KeyId=key, Limit=100)) for key in keys] == [2600] * 2


def test_keys_that_stay_in_their_region_are_named_at_the_end(cluster):
    new_key(cluster, EAST)
    said = protect(cluster, "--existing-keys", "no").partition("Not protected, if a site were lost now:")[2]
    expect(cluster, (EAST, "loss_of_keys"))
    for loss in groups.command(cluster, EAST, "status")["losses"]:
        assert f"{loss['region']}: {loss['what']}" in said
    assert "KMS key" not in protect(cluster).partition("Not protected")[2]


@pytest.mark.only_simulated
def test_related_keys_are_destroyed_one_after_the_other(cluster):
    key = new_key(cluster, EAST, MultiRegion=True)
    replicate(cluster, key, WEST)
    for region in (EAST, WEST):
        kms(cluster, region).create_alias(AliasName=ALIAS, TargetKeyId=key)
    protected(cluster)
    for region in (WEST, EAST):
        kms(cluster, region).schedule_key_deletion(KeyId=key, PendingWindowInDays=7)

    def state(region):
        try:
            return describe(cluster, region, ALIAS, EUROPE)["KeyState"]
        except kms(cluster, region).exceptions.NotFoundException:
            return None
    with days_later(cluster, 8, REGIONS):
        eventually(lambda: [state(EAST), state(WEST)] == ["PendingDeletion", None], 300, every=2)
    with days_later(cluster, 16, REGIONS):
        eventually(lambda: state(EAST) is None, 300, every=2)
        assert all(key not in str(kms(cluster, region).list_keys()["Keys"]) for region in REGIONS)


def test_a_key_that_has_not_joined_yet_names_the_cure(cluster):
    key = new_key(cluster, EAST, MultiRegion=True)
    replicate(cluster, key, WEST)
    for step in json.loads(groups.run(cluster.wait_idle(), EAST, "protect", "--dry-run", "--json").stdout)["steps"][:2]:
        assert groups.run(cluster, EAST, *step).returncode == 0
    groups.wait_settled(cluster, EAST, "all")
    assert f"keys of {EAST} to the group" in groups.run(cluster, WEST, "failover-group", "update", "all", "--add-key", key).stdout
    for via in REGIONS:
        client = cluster.client(WEST, via=via, service="kms", retries=0)
        assert client.decrypt(CiphertextBlob=client.encrypt(KeyId=key, Plaintext=b"hush")["CiphertextBlob"])["Plaintext"] == b"hush"
        with pytest.raises(client.exceptions.ClientError, match=f"key of {WEST} is joining .* `redoubt protect` was interrupted, run it again"):
            client.disable_key(KeyId=key)
    protected(cluster)
    kms(cluster, WEST).disable_key(KeyId=key)
    assert [describe(cluster, region, key)["KeyState"] for region in (EAST, WEST)] == ["Enabled", "Disabled"]


@pytest.mark.parametrize("n_steps", [1, 2, 3, 4, 7, 8, 9])
def test_a_site_is_lost_for_good_between_two_steps(cluster, n_steps):
    key = new_key(cluster, EAST, MultiRegion=True)
    replicate(cluster, key, WEST)
    for region in REGIONS:
        kms(cluster, region).create_alias(AliasName=ALIAS, TargetKeyId=new_key(cluster, region))
        cluster.client(region).create_secret(Name=f"{region}/db", SecretString="hush", KmsKeyId=ALIAS)
    cluster.client(EAST).create_secret(Name="pair", SecretString="hush", KmsKeyId=key, AddReplicaRegions=[{"Region": WEST, "KmsKeyId": key}])
    for step in json.loads(groups.run(cluster.wait_idle(), EAST, "protect", "--dry-run", "--json").stdout)["steps"][:n_steps]:
        assert groups.run(cluster, EAST, *step).returncode == 0
    groups.wait_settled(cluster, EAST, "all")
    cluster.kill(WEST)
    groups.wait_settled(cluster, EAST, "all", without=[WEST])
    protected(cluster, "--without", WEST)
    for region, name in ((EAST, "pair"), (WEST, "pair"), (EAST, f"{EAST}/db"), (EUROPE, f"{EUROPE}/db")):
        write_and_read(cluster, region, EUROPE, name)
