"""Replicas outside a failover group and copies in other accounts follow the group's primary. Each test has a group of its own."""
import datetime
import json
import subprocess
import time
import uuid

import pytest

import account_copies as copies
import cloud_service
import groups
import wire
from backups import configure, make_recovery_key, wait_safe
from clients import Caller, Refused, refusal
from cluster import ACCOUNT, BINARY, REGIONS, Cluster, eventually, statuses, wait_in_sync
from releases import release_binary

EAST, WEST, EUROPE = REGIONS
OUTSIDE = "ap-south-1"
KEY = "alias/copied"


class Tool:
    """Sends each call to the region that it is signed for, or to `via`. Debian's boto3 lacks the operations for copies."""

    def __init__(self, cluster, via=None):
        self.cluster, self.via = cluster, via

    def call(self, keys, region, service, operation, members):
        via = self.via or region
        signer = wire.Signer(self.cluster, access_key=keys["AccessKeyId"], secret_key=keys["SecretAccessKey"], region=region, service=service,
                             host="%s:%d" % wire.address(self.cluster, via))
        headers = {"X-Amz-Target": f"{'TrentService' if service == 'kms' else service}.{operation}"}
        if "SessionToken" in keys:
            headers["X-Amz-Security-Token"] = keys["SessionToken"]
        if operation in ("CreateSecret", "PutSecretValue"):
            members = {"ClientRequestToken": str(uuid.uuid4()), **members}
        answer = wire.call(self.cluster, operation, members, headers, signer, via)
        if answer.status != 200:
            raise Refused(answer.code, answer.text)
        return answer.json


@pytest.fixture(scope="module")
def cluster():
    with Cluster([*REGIONS, OUTSIDE]) as cluster:
        for region in cluster.regions:
            config = cluster.config(region)
            config.write_text(config.read_text().replace("[node]", "[node]\nfaults = true"))
        configure(cluster, EAST, target=cluster.folder / "backups", log_interval_ms=50, recovery_key=make_recovery_key(cluster.folder)[1])
        cluster.start().spoil({})
        for region in REGIONS:
            new_key(cluster, region, KEY)
        cluster.owner = {"AccessKeyId": cluster.access_key, "SecretAccessKey": cluster.secret_key}
        cluster.other = copies.owners(cluster, None)[1].keys
        wait_known(cluster, cluster.other)
        yield cluster


def new_key(cluster, region, alias=None):
    kms = cluster.client(region, service="kms")
    key = kms.create_key()["KeyMetadata"]
    if alias:
        kms.create_alias(AliasName=alias, TargetKeyId=key["KeyId"])
    return key["Arn"]


def caller(cluster, keys, region, via=None):
    return Caller(Tool(cluster, via), keys, region)


def wait_known(cluster, keys):
    """Waits until all members have the access key, and with it the earlier changes of the identities."""
    def is_known(region):
        try:
            return caller(cluster, keys, region).secretsmanager("GetRandomPassword")
        except Refused as refused:
            return refused.code == "AccessDeniedException"
    eventually(lambda: all(is_known(region) for region in REGIONS), what="the access key in all members")


def new_user(cluster, name, *statements):
    iam = cluster.client(EAST, service="iam")
    iam.create_user(UserName=name)
    iam.put_user_policy(UserName=name, PolicyName="own", PolicyDocument=copies.policy(*statements))
    keys = iam.create_access_key(UserName=name)["AccessKey"]
    wait_known(cluster, keys)
    return keys


def value_in(cluster, region, name):
    client = cluster.client(region)
    try:
        return client.get_secret_value(SecretId=name)["SecretString"]
    except client.exceptions.ResourceNotFoundException:
        return None


def put(cluster, region, name, value):
    cluster.client(region).put_secret_value(SecretId=name, SecretString=value)


def links(cluster, region, name):
    """Returns the regions outside the group to which this region has a link for the secret."""
    return [row for row in groups.command(cluster, region, "replication", "status", "--secret", name)["links"] if row["region"] not in REGIONS]


def cut(cluster, region, *others):
    cluster.spoil({at: [{"region": peer, "to": {"cut": True}, "from": {"cut": True}} for peer in peers]
                   for at, peers in ((region, others), *((other, [region]) for other in others))})


class Copy:
    """A copy in the other account, in one member. It is not associated yet."""

    def __init__(self, cluster, name, region):
        self.here, self.there = caller(cluster, cluster.owner, region), caller(cluster, cluster.other, region)
        eventually(lambda: value_in(cluster, region, name), what=f"{name} in {region}")
        self.primary = self.here.secretsmanager("DescribeSecret", SecretId=name)["ARN"]
        policy = copies.policy(copies.own(copies.OTHER), copies.allow("kms:Encrypt", {"AWS": ACCOUNT}))
        self.key = self.there.kms("CreateKey", Policy=policy)["KeyMetadata"]["Arn"]
        self.arn = self.there.secretsmanager("CreateSecret", Name=name, CrossAccountPrimaryARN=self.primary, KmsKeyId=self.key)["ARN"]

    def associate(self, by=None, **members):
        copies.associate(by or self.here, self.primary, self.arn, **members)
        return self

    def wait(self, value, status="InSync"):
        """Waits for the status and the value, and returns the status message."""
        def has_arrived():
            origin = copies.primary_of(self.there, self.arn)
            return origin["ReplicationStatus"] == status and copies.value(self.there, self.arn) == value and origin
        return eventually(has_arrived, what=f"{self.arn} is {status} with {value}").get("StatusMessage")


def listed_copies(cluster, region, name):
    described = caller(cluster, cluster.owner, region).secretsmanager("DescribeSecret", SecretId=name)
    return {row["ReplicaSecretARN"]: row["ReplicationStatus"] for row in described.get("CrossAccountReplicas", [])}


# --- replicas outside the group ---

def test_a_replica_follows_a_switchover(cluster):
    east, west, outside = (cluster.client(region) for region in (EAST, WEST, OUTSIDE))
    key, own_key = new_key(cluster, OUTSIDE), new_key(cluster, OUTSIDE)
    east.create_secret(Name="moved/adopted", SecretString="one", AddReplicaRegions=[{"Region": OUTSIDE}])
    wait_in_sync(east, "moved/adopted", [OUTSIDE])
    outside.update_secret(SecretId="moved/adopted", KmsKeyId=own_key)
    groups.create(cluster, "moved", "moved/", REGIONS)
    east.create_secret(Name="moved/new", SecretString="one", AddReplicaRegions=[{"Region": OUTSIDE, "KmsKeyId": key}])
    keys = {"moved/adopted": own_key, "moved/new": key}
    for name in keys:
        wait_in_sync(east, name, [OUTSIDE])

    groups.switchover(cluster, WEST, "moved")
    for name in keys:
        wait_in_sync(west, name, [EAST, OUTSIDE])  # the new primary takes the replica over without a write
        described = outside.describe_secret(SecretId=name)
        assert (described["PrimaryRegion"], described["KmsKeyId"]) == (WEST, keys[name])
        assert links(cluster, EAST, name) == []
        assert statuses(east, name)[OUTSIDE][0] == "InProgress"
        put(cluster, EAST, name, "two")
        wait_in_sync(west, name, [EAST, OUTSIDE])
        assert value_in(cluster, OUTSIDE, name) == "two"

    groups.switchover(cluster, EAST, "moved")
    with pytest.raises(east.exceptions.InvalidParameterException, match=OUTSIDE):
        east.delete_secret(SecretId="moved/new")
    east.remove_regions_from_replication(SecretId="moved/new", RemoveReplicaRegions=[OUTSIDE])
    eventually(lambda: value_in(cluster, OUTSIDE, "moved/new") is None, what="the removal of the replica")
    wait_in_sync(east, "moved/adopted", [OUTSIDE])
    outside.stop_replication_to_replica(SecretId="moved/adopted")
    eventually(lambda: OUTSIDE not in statuses(west, "moved/adopted"), what="the promotion in another member")


@pytest.mark.slow
def test_a_deposed_primary_cannot_change_a_replica(cluster):
    groups.create(cluster, "deposed", "deposed/", REGIONS)
    east, west = cluster.client(EAST), cluster.client(WEST)
    for name in ("deposed/kept", "deposed/removed"):
        east.create_secret(Name=name, SecretString="shared", AddReplicaRegions=[{"Region": OUTSIDE}])
        wait_in_sync(east, name, [OUTSIDE])
    groups.wait_settled(cluster, EAST, "deposed")
    try:
        cut(cluster, EAST, WEST, EUROPE)
        put(cluster, EAST, "deposed/kept", "lost")
        wait_in_sync(east, "deposed/kept", [OUTSIDE])
        groups.failover(cluster, WEST, "deposed")
        eventually(lambda: statuses(west, "deposed/kept")[OUTSIDE][0] == "InSync", what="the takeover")
        assert value_in(cluster, OUTSIDE, "deposed/kept") == "shared"
        assert "deposed/kept" in groups.run(cluster, OUTSIDE, "overwritten", "list").stdout, "the lost value is kept"

        west.remove_regions_from_replication(SecretId="deposed/removed", RemoveReplicaRegions=[OUTSIDE])
        eventually(lambda: value_in(cluster, OUTSIDE, "deposed/removed") is None, what="the removal of the replica")
        for name, value in (("deposed/kept", "shared"), ("deposed/removed", None)):
            put(cluster, EAST, name, "late")
            eventually(lambda: statuses(east, name)[OUTSIDE][0] == "Failed", what="the refusal of the deposed primary")
            assert value_in(cluster, OUTSIDE, name) == value
    finally:
        cluster.spoil({})
    groups.wait_settled(cluster, WEST, "deposed")
    put(cluster, EAST, "deposed/kept", "new")
    wait_in_sync(west, "deposed/kept", [EAST, OUTSIDE])
    assert [value_in(cluster, OUTSIDE, name) for name in ("deposed/kept", "deposed/removed")] == ["new", None]
    assert links(cluster, EAST, "deposed/kept") == links(cluster, EAST, "deposed/removed") == []


@pytest.mark.slow
def test_a_former_primary_drops_a_link_that_it_never_delivered(cluster):
    groups.create(cluster, "late", "late/", REGIONS)
    try:
        cut(cluster, EAST, OUTSIDE)
        cluster.client(EAST).create_secret(Name="late/key", SecretString="one", AddReplicaRegions=[{"Region": OUTSIDE}])
        groups.switchover(cluster, WEST, "late")
        wait_in_sync(cluster.client(WEST), "late/key", [EAST, OUTSIDE])
    finally:
        cluster.spoil({})
    eventually(lambda: links(cluster, EAST, "late/key") == [], every=0.2, what="the end of the former primary's link")

    groups.command(cluster, WEST, "failover-group", "delete", "late")
    put(cluster, WEST, "late/key", "two")
    wait_in_sync(cluster.client(WEST), "late/key", [EAST, EUROPE, OUTSIDE])
    assert value_in(cluster, OUTSIDE, "late/key") == "two"


@pytest.mark.slow
def test_a_replica_in_aws_follows_a_switchover(cluster):
    groups.create(cluster, "cloud", "cloud/", REGIONS)
    with cloud_service.Deployment() as service:
        for region in (EAST, WEST):
            added = groups.run(cluster, region, "region", "add", cloud_service.REGION, "--address", service.address(name="nothing/*"))
            assert added.returncode == 0, added.stderr
        cluster.client(EAST).create_secret(Name="cloud/key", SecretString="one", AddReplicaRegions=[{"Region": cloud_service.REGION}])
        wait_in_sync(cluster.client(EAST), "cloud/key", [cloud_service.REGION])
        groups.switchover(cluster, WEST, "cloud")
        put(cluster, WEST, "cloud/key", "two")
        wait_in_sync(cluster.client(WEST), "cloud/key", [EAST, cloud_service.REGION])
        assert service.client().get_secret_value(SecretId="cloud/key")["SecretString"] == "two"
        assert service.client().describe_secret(SecretId="cloud/key")["Tags"][0]["Value"].startswith(f"{WEST}/")

        groups.switchover(cluster, EAST, "cloud")
        cluster.client(EAST).remove_regions_from_replication(SecretId="cloud/key", RemoveReplicaRegions=[cloud_service.REGION])
        eventually(lambda: not service.client().list_secrets()["SecretList"], what="the removal of the replica")


@pytest.mark.slow
def test_the_former_primary_feeds_a_region_of_an_older_release():
    with Cluster([EAST, WEST, OUTSIDE]) as cluster:
        cluster.binaries[OUTSIDE] = release_binary("0.2.0")
        cluster.start()
        groups.create(cluster, regions=(EAST, WEST))
        cluster.client(EAST).create_secret(Name="app/key", SecretString="one", AddReplicaRegions=[{"Region": OUTSIDE}])
        wait_in_sync(cluster.client(EAST), "app/key", [OUTSIDE])
        groups.switchover(cluster, WEST)
        put(cluster, WEST, "app/key", "two")
        eventually(lambda: value_in(cluster, OUTSIDE, "app/key") == "two", what="the value from the former primary")
        eventually(lambda: "Finish that region's upgrade" in (statuses(cluster.client(WEST), "app/key")[OUTSIDE][1] or ""), what="the failure")

        cluster.stop(OUTSIDE)
        del cluster.binaries[OUTSIDE]
        cluster.start(OUTSIDE)
        cluster.node_command(OUTSIDE, "raise-level")

        def is_taken_over():
            if statuses(cluster.client(WEST), "app/key")[OUTSIDE][0] == "Failed":
                cluster.client(WEST).replicate_secret_to_regions(SecretId="app/key", AddReplicaRegions=[{"Region": OUTSIDE}])
            return cluster.client(OUTSIDE).describe_secret(SecretId="app/key")["PrimaryRegion"] == WEST
        eventually(is_taken_over, every=0.2, what="the takeover")
        wait_in_sync(cluster.client(WEST), "app/key", [EAST, OUTSIDE])


# --- copies in other accounts ---

def test_copies_follow_a_switchover_with_the_permissions_of_each_writer(cluster):
    name = "writers/key"
    cluster.client(EAST).create_secret(Name=name, SecretString="one", KmsKeyId=KEY)
    groups.create(cluster, "writers", "writers/", REGIONS)
    first, second = Copy(cluster, name, EAST).associate(), Copy(cluster, name, EUROPE)
    writes = copies.may(["secretsmanager:*", "kms:GenerateDataKey", "kms:Decrypt"])
    limited = new_user(cluster, "limited", writes, copies.may("kms:Encrypt", first.key))

    # The copy's region checks an association, whichever member receives it.
    for via in REGIONS:
        code, message = refusal(caller(cluster, limited, EUROPE, via).secretsmanager, "AssociateCrossAccountReplica", SecretId=name,
                                CrossAccountReplicaARN=second.arn)
        assert code == "AccessDenied" and "kms:Encrypt" in message
    code, _ = refusal(first.here.secretsmanager, "AssociateCrossAccountReplica", SecretId=name, CrossAccountReplicaARN=second.arn)
    assert code == "InvalidParameter", "the request must be signed for the copy's region"
    second.associate(by=caller(cluster, cluster.owner, EUROPE, via=EAST)).wait("one")
    first.wait("one")
    searched = groups.run(cluster, EUROPE, "audit", "search", "--event", "AcceptCrossAccountReplication").stdout.splitlines()
    assert {"secretId": second.arn, "crossAccountPrimaryARN": second.primary} in [json.loads(line)["requestParameters"] for line in searched]
    assert listed_copies(cluster, EAST, name) == {first.arn: "InSync", second.arn: "InProgress"}

    groups.switchover(cluster, WEST, "writers")
    caller(cluster, limited, WEST).secretsmanager("PutSecretValue", SecretId=name, SecretString="two")
    first.wait("two")
    assert "user/limited is not authorized to perform: kms:Encrypt" in second.wait("one", "Failed")
    second.here.secretsmanager("TagResource", SecretId=name, Tags=[{"Key": "not", "Value": "copied"}])
    second.wait("one", "Failed")
    second.associate().wait("two")

    assert "cross-account replica" in refusal(caller(cluster, cluster.owner, WEST).secretsmanager, "DeleteSecret", SecretId=name)[1]
    for copy in (first, second):
        first.here.secretsmanager("DisassociateCrossAccountReplica", SecretId=name, CrossAccountReplicaARN=copy.arn)
        copy.wait("two", "Detached")
    first.here.secretsmanager("DeleteSecret", SecretId=name)


@pytest.mark.slow
def test_a_copy_obeys_the_session_policy_and_the_role(cluster):
    name = "roles/key"
    groups.create(cluster, "roles", "roles/", REGIONS)
    cluster.client(EAST).create_secret(Name=name, SecretString="one", KmsKeyId=KEY)
    copy = Copy(cluster, name, WEST).associate()
    copy.wait("one")
    iam, role = cluster.client(EAST, service="iam"), f"arn:aws:iam::{ACCOUNT}:role/copies"
    trust = {"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"Service": "secretsmanager.amazonaws.com", "AWS": ACCOUNT}}
    iam.create_role(RoleName="copies", AssumeRolePolicyDocument=copies.policy(trust))
    iam.put_role_policy(RoleName="copies", PolicyName="all", PolicyDocument=copies.policy(copies.may(["kms:*", "secretsmanager:*"])))
    user = new_user(cluster, "assumes", copies.may("sts:AssumeRole"))
    sts = cluster.client(EAST, service="sts", access_key=user["AccessKeyId"], secret_key=user["SecretAccessKey"])
    narrow = copies.policy(copies.may(["secretsmanager:*", "kms:GenerateDataKey", "kms:Decrypt"]))
    whole, narrowed = (caller(cluster, sts.assume_role(RoleArn=role, RoleSessionName="writer", **more)["Credentials"], EAST)
                       for more in ({}, {"Policy": narrow}))

    whole.secretsmanager("PutSecretValue", SecretId=name, SecretString="two")
    copy.wait("two")
    narrowed.secretsmanager("PutSecretValue", SecretId=name, SecretString="three")
    assert "assumed-role/copies/writer is not authorized to perform: kms:Encrypt" in copy.wait("two", "Failed")
    copy.associate(ReplicationRoleARN=role).wait("three")
    groups.switchover(cluster, EUROPE, "roles")
    narrowed.secretsmanager("PutSecretValue", SecretId=name, SecretString="four")
    copy.wait("four")


@pytest.mark.slow
def test_copies_follow_a_failover(cluster):
    name, token = "lost/key", str(uuid.uuid4())
    cluster.client(EAST).create_secret(Name=name, SecretString="shared", KmsKeyId=KEY)
    groups.create(cluster, "lost", "lost/", REGIONS)
    deposed, third = Copy(cluster, name, EAST).associate(), Copy(cluster, name, EUROPE).associate()
    third.wait("shared")
    groups.wait_settled(cluster, EAST, "lost")
    try:
        cut(cluster, EAST, WEST, EUROPE)
        cluster.client(EAST).put_secret_value(SecretId=name, SecretString="lost", ClientRequestToken=token)
        deposed.wait("lost")
        third.wait("shared", "InProgress")  # a member that does not hear the primary cannot know that it is up to date
        groups.failover(cluster, WEST, "lost")
        cluster.client(WEST).put_secret_value(SecretId=name, SecretString="new", ClientRequestToken=token)
        third.wait("new")
    finally:
        cluster.spoil({})
    deposed.wait("new")


@pytest.mark.slow
def test_a_copy_is_adopted_and_released_with_its_secret(cluster):
    name = "adopted/key"
    primary = cluster.client(EAST).create_secret(Name=name, SecretString="one", KmsKeyId=KEY)["ARN"]
    copy = Copy(cluster, name, EAST).associate()
    copy.wait("one")
    groups.create(cluster, "adopted", "adopted/", REGIONS)
    groups.switchover(cluster, WEST, "adopted")
    assert listed_copies(cluster, WEST, primary) == {copy.arn: "InProgress"}
    local = Copy(cluster, name, WEST).associate()
    put(cluster, WEST, name, "two")
    copy.wait("two")

    groups.command(cluster, WEST, "failover-group", "delete", "adopted")
    copy.wait("two", "Detached")
    put(cluster, WEST, name, "three")
    local.wait("three")


@pytest.mark.slow
def test_a_copy_is_not_created_in_the_primary_of_its_own_accounts_group(cluster):
    name = "both/key"
    cluster.client(EAST).create_secret(Name=name, SecretString="one", KmsKeyId=KEY)
    groups.create(cluster, "both", "both/", REGIONS)
    groups.create(cluster, "theirs", "both/", REGIONS, ("--account", copies.OTHER))
    with pytest.raises(Refused, match=f"primary region is {EAST}"):
        Copy(cluster, name, WEST)
    copy = Copy(cluster, name, EAST).associate()
    for group in ("both", "theirs"):
        groups.switchover(cluster, WEST, group)
    put(cluster, WEST, name, "two")
    copy.wait("two")


# --- KMS keys ---

def test_a_replica_key_for_the_primary_encrypts_its_values(cluster):
    groups.create(cluster, "keys", "keys/", REGIONS)
    west, east, kms = cluster.client(WEST), cluster.client(EAST), cluster.client(EAST, service="kms")
    old, new = new_key(cluster, EAST), new_key(cluster, EAST)
    west.create_secret(Name="keys/own", SecretString="one", AddReplicaRegions=[{"Region": EAST, "KmsKeyId": old}])
    for former, key in ((old, {"KmsKeyId": new}), (new, {})):
        west.replicate_secret_to_regions(SecretId="keys/own", AddReplicaRegions=[{"Region": EAST, **key}])
        kms.disable_key(KeyId=former)
        assert east.describe_secret(SecretId="keys/own").get("KmsKeyId") == key.get("KmsKeyId")
        assert value_in(cluster, EAST, "keys/own") == "one"


@pytest.mark.slow
def test_a_restore_never_falls_back_to_the_default_key(cluster):
    groups.create(cluster, "restored", "restored/", REGIONS)
    east, name = cluster.client(EAST), "restored/key"
    keys = {region: new_key(cluster, region) for region in cluster.regions}
    others = [{"Region": region, "KmsKeyId": key} for region, key in keys.items() if region != EAST]
    wait_safe(cluster, EAST)  # a time before the first backup cannot be restored
    east.create_secret(Name=name, SecretString="then", KmsKeyId=keys[EAST], AddReplicaRegions=others)
    time.sleep(0.02)  # the time must differ from that of the writes before and after it
    words = ("backup", "restore-secret", name, "--at", datetime.datetime.now(datetime.timezone.utc).isoformat())
    time.sleep(0.02)
    east.remove_regions_from_replication(SecretId=name, RemoveReplicaRegions=[OUTSIDE])
    east.delete_secret(SecretId=name, ForceDeleteWithoutRecovery=True)
    kms = cluster.client(EAST, service="kms")
    kms.disable_key(KeyId=keys[EAST])
    wait_safe(cluster, EAST)

    refused = groups.run(cluster, EAST, *words)
    assert refused.returncode != 0 and "never fall back to the default key" in refused.stdout + refused.stderr
    assert value_in(cluster, EAST, name) is None
    kms.enable_key(KeyId=keys[EAST])
    groups.command(cluster, EAST, *words, "--replace")
    wait_in_sync(east, name, [WEST, EUROPE, OUTSIDE])
    assert {region: cluster.client(region).describe_secret(SecretId=name).get("KmsKeyId") for region in keys} == keys


@pytest.mark.slow
def test_an_import_never_falls_back_to_the_default_key(cluster):
    groups.create(cluster, "imported", "imported/", REGIONS)
    name = "imported/key"
    with cloud_service.Deployment() as service:
        def run(*options):
            return subprocess.run([BINARY, "import", "aws", name, "--from", service.proxy.endpoint, "--config", cluster.config(EAST), *options],
                                  env=service.environment(), capture_output=True, text=True, timeout=120, check=False)
        service.client().create_secret(Name=name, SecretString="theirs", KmsKeyId=service.client(service="kms").create_key()["KeyMetadata"]["Arn"])
        for refused in (run("--dry-run"), run()):
            assert refused.returncode != 0 and "never fall back to the default key" in refused.stdout + refused.stderr
        assert value_in(cluster, EAST, name) is None

        cluster.client(EAST).create_secret(Name=name, SecretString="empty", KmsKeyId=KEY)
        done = run("--replace")
        assert done.returncode == 0 and "keeps its present key" in done.stdout + done.stderr
    wait_in_sync(cluster.client(EAST), name, [WEST, EUROPE])
    assert (value_in(cluster, WEST, name), cluster.client(WEST).describe_secret(SecretId=name)["KmsKeyId"]) == ("theirs", KEY)
