"""Multi-Region KMS keys in real regions: replication, permissions, rotation, another primary, deletion, restores and failover groups."""
import json
import re
import shutil
import struct
import subprocess
import urllib.error
import urllib.request

import botocore.auth
import botocore.awsrequest
import botocore.credentials
import pytest

import groups
from administrator import records
from clock import Clock
from cluster import ACCOUNT, BINARY, REGIONS, Cluster, eventually, wait_in_sync
from golden import GOLDEN, Folder
from settings import edit
from test_kms import arn, error_of, kms_client

A, B, C = REGIONS
DAY = 24 * 3600
ROOT = f"arn:aws:iam::{ACCOUNT}:root"


def call(cluster, region, operation, **members):
    """Makes a call that the installed botocore does not know. Returns the reply, or the name of the error."""
    request = botocore.awsrequest.AWSRequest("POST", cluster.endpoint(region) + "/", data=json.dumps(members), headers={
        "Content-Type": "application/x-amz-json-1.1", "X-Amz-Target": f"TrentService.{operation}"})
    botocore.auth.SigV4Auth(botocore.credentials.Credentials(cluster.access_key, cluster.secret_key), "kms", region).add_auth(request)
    try:
        with urllib.request.urlopen(urllib.request.Request(request.url, request.data.encode(), dict(request.headers)), timeout=30) as answer:
            return json.load(answer)
    except urllib.error.HTTPError as error:
        return json.load(error)["__type"]


def new_key(cluster, *replicas):
    kms = kms_client(cluster, A)
    key = kms.create_key(MultiRegion=True)["KeyMetadata"]["KeyId"]
    for region in replicas:
        kms.replicate_key(KeyId=key, ReplicaRegion=region)
    return key


def describe(cluster, region, key):
    return kms_client(cluster, region).describe_key(KeyId=key)["KeyMetadata"]


def layout(cluster, region, key):
    """Returns the key's type, the primary's region and the replicas' regions, as `region` reports them."""
    related = describe(cluster, region, key)["MultiRegionConfiguration"]
    assert all(row["Arn"] == arn(key, row["Region"]) for row in [related["PrimaryKey"], *related["ReplicaKeys"]])
    return related["MultiRegionKeyType"], related["PrimaryKey"]["Region"], {row["Region"] for row in related["ReplicaKeys"]}


def encrypt(cluster, region, key):
    return kms_client(cluster, region).encrypt(KeyId=key, Plaintext=b"text")["CiphertextBlob"]


def decrypts(cluster, region, ciphertext):
    kms = kms_client(cluster, region)
    try:
        return kms.decrypt(CiphertextBlob=ciphertext)["Plaintext"] == b"text"
    except kms.exceptions.InvalidCiphertextException:
        return False


def version_of(ciphertext):
    return struct.unpack_from("<I", ciphertext, 1)[0]


def wait_rotations(cluster, key, count, *regions):
    for region in regions:
        eventually(lambda region=region: len(call(cluster, region, "ListKeyRotations", KeyId=key)["Rotations"]) == count, every=0.1,
                   what=f"{count} rotations in {region}")


def events(cluster, region, name, key):
    return [event for event in records(cluster) if (event["awsRegion"], event["eventName"]) == (region, name) and key in json.dumps(event)]


def failing_seconds(cluster, region, other):
    return cluster.metric(region, f'redoubt_key_exchange_failing_seconds{{region="{other}"}}')


def key_failures(cluster, region):
    """Returns the regions with which `region` cannot exchange keys, according to `redoubt status`."""
    report, = (row for row in json.loads(groups.run(cluster, region, "status", "--json").stdout)["regions"] if row["region"] == region)
    return [row["region"] for row in report["checks"]["key_exchange_failures"]]


def policy(*statements):
    return json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Resource": "*", **statement} for statement in statements]})


@pytest.fixture(scope="module")
def cluster():
    with Cluster(REGIONS) as regions:
        yield regions.start()


def test_replicas_share_material_and_nothing_else(cluster):
    east, west = kms_client(cluster, A), kms_client(cluster, B)
    primary = east.create_key(MultiRegion=True, Description="primary", Tags=[{"TagKey": "a", "TagValue": "1"}])["KeyMetadata"]
    key = primary["KeyId"]
    assert re.fullmatch("mrk-[0-9a-f]{32}", key) and primary["MultiRegion"] and layout(cluster, A, key) == ("PRIMARY", A, set())
    east.create_alias(AliasName="alias/shared", TargetKeyId=key)
    east.create_grant(KeyId=key, GranteePrincipal=ROOT, Operations=["Decrypt"])
    sealed = east.encrypt(KeyId="alias/shared", Plaintext=b"text", EncryptionContext={"a": "b"})["CiphertextBlob"]
    assert error_of(west.decrypt, CiphertextBlob=sealed, EncryptionContext={"a": "b"})[0] == "AccessDeniedException"

    own_policy, tags = policy({"Principal": {"AWS": ROOT}, "Action": "kms:*"}), [{"TagKey": "b", "TagValue": "2"}]
    reply = east.replicate_key(KeyId=primary["Arn"], ReplicaRegion=B, Description="replica", Policy=own_policy, Tags=tags)
    replica = describe(cluster, B, key)
    assert (reply["ReplicaKeyMetadata"], reply["ReplicaPolicy"], reply["ReplicaTags"]) == (replica, own_policy, tags)
    assert (replica["Arn"], replica["KeyState"], replica["Description"]) == (arn(key, B), "Enabled", "replica")
    assert (layout(cluster, A, key), layout(cluster, B, key)) == (("PRIMARY", A, {B}), ("REPLICA", A, {B}))
    assert west.list_resource_tags(KeyId=key)["Tags"] == tags and west.get_key_policy(KeyId=key, PolicyName="default")["Policy"] == own_policy
    assert west.list_aliases(KeyId=key)["Aliases"] == west.list_grants(KeyId=key)["Grants"] == []

    east.disable_key(KeyId=key)
    for name in {}, {"KeyId": key}, {"KeyId": arn(key, B)}:
        opened = west.decrypt(CiphertextBlob=sealed, EncryptionContext={"a": "b"}, **name)
        assert (opened["Plaintext"], opened["KeyId"]) == (b"text", arn(key, B))
    assert error_of(west.decrypt, CiphertextBlob=sealed, KeyId=arn(key, A))[0] == "NotFoundException"
    assert error_of(west.decrypt, CiphertextBlob=sealed)[0] == "InvalidCiphertextException"

    (asked,), (created,) = events(cluster, A, "ReplicateKey", key), events(cluster, B, "CreateKey", key)
    assert created["userIdentity"] == asked["userIdentity"] and created["requestID"] == asked["requestID"]
    assert created["resources"][0]["ARN"] == arn(key, B) and created["eventSource"] == "kms.amazonaws.com"


def test_refusals(cluster):
    east, west = kms_client(cluster, A), kms_client(cluster, B)
    key, single = new_key(cluster, B), east.create_key()["KeyMetadata"]["KeyId"]
    missing = "mrk-" + "0" * 32
    for function, member in (east.replicate_key, "ReplicaRegion"), (east.update_primary_region, "PrimaryRegion"):
        for name, error in (missing, "NotFoundException"), ("alias/a", "InvalidArnException"), (single, "UnsupportedOperationException"):
            assert error_of(function, KeyId=name, **{member: B})[0] == error
        assert error_of(function, KeyId=key, **{member: "Nowhere"})[0] == "ValidationException"
    assert error_of(west.replicate_key, KeyId=key, ReplicaRegion=C) == (
        "UnsupportedOperationException", f"{arn(key, B)} is not a multi-region primary key.")
    for region in A, B:
        assert error_of(east.replicate_key, KeyId=key, ReplicaRegion=region) == ("AlreadyExistsException", f"{arn(key, region)} already exists.")
    assert "it is not a peer of this region" in error_of(east.replicate_key, KeyId=key, ReplicaRegion="ap-south-1")[1]
    for members, error in (({"Policy": "{}"}, "MalformedPolicyDocumentException"), ({"Policy": " " * 40000}, "LimitExceededException"),
                           ({"Tags": [{"TagKey": "aws:a", "TagValue": ""}]}, "TagException")):
        assert error_of(east.replicate_key, KeyId=key, ReplicaRegion=C, **members)[0] == error
    assert error_of(kms_client(cluster, C).describe_key, KeyId=key)[0] == "NotFoundException" and layout(cluster, A, key)[2] == {B}

    assert error_of(east.update_primary_region, KeyId=key, PrimaryRegion=C)[0] == "NotFoundException"
    assert error_of(west.update_primary_region, KeyId=key, PrimaryRegion=B)[0] == "UnsupportedOperationException"
    for operation in "EnableKeyRotation", "DisableKeyRotation", "RotateKeyOnDemand":
        assert call(cluster, B, operation, KeyId=key) == "UnsupportedOperationException"
    west.disable_key(KeyId=key)
    assert error_of(east.update_primary_region, KeyId=key, PrimaryRegion=B) == ("DisabledException", f"{arn(key, B)} is disabled.")
    east.disable_key(KeyId=key)
    assert error_of(east.replicate_key, KeyId=key, ReplicaRegion=C)[0] == "DisabledException"
    east.schedule_key_deletion(KeyId=key)
    assert error_of(east.replicate_key, KeyId=key, ReplicaRegion=C)[0] == "KMSInvalidStateException"
    assert error_of(east.update_primary_region, KeyId=key, PrimaryRegion=B)[0] == "KMSInvalidStateException"


def test_both_regions_authorize(cluster):
    iam = cluster.client(A, service="iam")
    user = iam.create_user(UserName="keeper")["User"]["Arn"]
    iam.put_user_policy(UserName="keeper", PolicyName="keys", PolicyDocument=policy(
        {"Action": "kms:CreateKey", "Condition": {"StringEquals": {"kms:MultiRegionKeyType": "PRIMARY", "aws:RequestedRegion": A}}},
        {"Action": "kms:CreateKey", "Condition": {"Bool": {"kms:MultiRegion": "true"},
                                                  "StringEquals": {"kms:MultiRegionKeyType": "REPLICA", "aws:RequestedRegion": B}}},
        {"Action": "kms:ReplicateKey", "Condition": {"StringEquals": {"kms:ReplicaRegion": [B, C], "kms:MultiRegionKeyType": "PRIMARY"}}},
        {"Action": "kms:UpdatePrimaryRegion", "Condition": {"StringEquals": {"kms:PrimaryRegion": B}}}))
    made = iam.create_access_key(UserName="keeper")["AccessKey"]
    keys = {"access_key": made["AccessKeyId"], "secret_key": made["SecretAccessKey"]}
    kms = cluster.client(A, service="kms", **keys)
    for region in B, C:
        eventually(lambda region=region: error_of(cluster.client(region, service="kms", **keys).list_keys)[0] == "AccessDeniedException",
                   what=f"the user in {region}")

    def denied(function, **members):
        code, message = error_of(function, **members)
        assert code == "AccessDeniedException"
        return re.search(r"perform: (\S+)(?: on resource: arn:aws:kms:([\w-]+))?", message).groups()

    assert denied(kms.create_key) == ("kms:CreateKey", None)
    key = kms.create_key(MultiRegion=True)["KeyMetadata"]["KeyId"]
    assert denied(kms.replicate_key, KeyId=key, ReplicaRegion="ap-south-1") == ("kms:ReplicateKey", A)
    assert denied(kms.replicate_key, KeyId=key, ReplicaRegion=C) == ("kms:CreateKey", None)
    assert denied(kms.replicate_key, KeyId=key, ReplicaRegion=B, Tags=[{"TagKey": "a", "TagValue": "b"}]) == ("kms:TagResource", None)
    assert [(event["errorCode"], event["userIdentity"]["arn"]) for event in events(cluster, C, "CreateKey", key)] == [("AccessDenied", user)]
    kms.replicate_key(KeyId=key, ReplicaRegion=B)

    everything = {"Principal": {"AWS": ROOT}, "Action": "kms:*"}
    west = kms_client(cluster, B)
    west.put_key_policy(KeyId=key, PolicyName="default",
                        Policy=policy(everything, {"Effect": "Deny", "Principal": "*", "Action": "kms:UpdatePrimaryRegion"}))
    assert denied(kms.update_primary_region, KeyId=key, PrimaryRegion=C) == ("kms:UpdatePrimaryRegion", A)
    assert denied(kms.update_primary_region, KeyId=key, PrimaryRegion=B) == ("kms:UpdatePrimaryRegion", B)
    west.put_key_policy(KeyId=key, PolicyName="default", Policy=policy(everything))
    kms.update_primary_region(KeyId=key, PrimaryRegion=B)
    assert (layout(cluster, A, key), layout(cluster, B, key)) == (("REPLICA", B, {A}), ("PRIMARY", B, {A}))
    for region in A, B:
        assert [event["userIdentity"]["arn"] for event in events(cluster, region, "UpdatePrimaryRegion", key) if "errorCode" not in event] == [user]


def test_the_id_of_the_key_material_follows_a_rotation(cluster):
    key = new_key(cluster)

    def current():
        return call(cluster, A, "DescribeKey", KeyId=key)["KeyMetadata"]["CurrentKeyMaterialId"]
    first = call(cluster, A, "GenerateDataKey", KeyId=key, KeySpec="AES_256")
    assert first["KeyMaterialId"] == current() and len(bytes.fromhex(current())) == 32
    call(cluster, A, "RotateKeyOnDemand", KeyId=key)
    eventually(lambda: current() != first["KeyMaterialId"], what="the rotation")
    assert call(cluster, A, "Decrypt", CiphertextBlob=first["CiphertextBlob"])["KeyMaterialId"] == first["KeyMaterialId"]
    moved = call(cluster, A, "ReEncrypt", CiphertextBlob=first["CiphertextBlob"], DestinationKeyId=key)
    assert (moved["SourceKeyMaterialId"], moved["DestinationKeyMaterialId"]) == (first["KeyMaterialId"], current())
    assert [row["KeyMaterialId"] for row in call(cluster, A, "ListKeyRotations", KeyId=key)["Rotations"]] == [current()]


def test_a_failover_group_needs_no_mapping(cluster):
    key = new_key(cluster, B)
    kms_client(cluster, A).create_alias(AliasName="alias/only-here", TargetKeyId=key)
    names = {"app/id": key, "app/arn": arn(key, A), "app/alias": "alias/only-here"}
    for name, kms_key in names.items():
        cluster.client(A).create_secret(Name=name, SecretString=name, KmsKeyId=kms_key)
    refused = groups.run(cluster, A, "failover-group", "create", "apps", "--prefix", "app/", "--regions", ",".join(REGIONS))
    assert refused.returncode != 0 and f"{C} has no enabled key" in refused.stdout + refused.stderr
    kms_client(cluster, A).replicate_key(KeyId=key, ReplicaRegion=C)
    groups.create(cluster, "apps", "app/")
    cluster.client(C).create_secret(Name="app/forwarded", SecretString="app/forwarded", KmsKeyId=arn(key, C))
    # A member cannot use the ARN of a related key, so the primary must not accept it on the member's behalf.
    member = cluster.client(C)
    for foreign in arn(key, A), arn(key, B):
        assert error_of(member.create_secret, Name="app/foreign", SecretString="s", KmsKeyId=foreign)[0] == "InvalidParameterException"
        assert error_of(member.update_secret, SecretId="app/forwarded", KmsKeyId=foreign)[0] == "InvalidParameterException"
    for name in [*names, "app/forwarded"]:
        wait_in_sync(cluster.client(A), name, [B, C])
        assert cluster.client(B).get_secret_value(SecretId=name)["SecretString"] == name
        assert key in cluster.client(B).list_secret_version_ids(SecretId=name)["Versions"][0]["KmsKeyIds"][0]

    # An ordinary replica gets its region's default key unless the caller names another one, as in AWS.
    cluster.client(A).create_secret(Name="other", SecretString="s", KmsKeyId=key, AddReplicaRegions=[{"Region": B}])
    wait_in_sync(cluster.client(A), "other", [B])
    assert "KmsKeyId" not in cluster.client(B).describe_secret(SecretId="other")


def test_a_rotation_waits_for_a_region_that_is_away(cluster):
    key = new_key(cluster, B, C)
    old = encrypt(cluster, A, key)
    cluster.kill(C)
    assert error_of(kms_client(cluster, A).update_primary_region, KeyId=key, PrimaryRegion=C)[1].startswith(f"The region {C} ")
    kms_client(cluster, A).enable_key_rotation(KeyId=key)
    assert call(cluster, A, "RotateKeyOnDemand", KeyId=key) == {"KeyId": arn(key, A)}
    eventually(lambda: "OnDemandRotationStartDate" in call(cluster, B, "GetKeyRotationStatus", KeyId=key), every=0.1, what="the new material")
    assert call(cluster, B, "GetKeyRotationStatus", KeyId=key) == call(cluster, A, "GetKeyRotationStatus", KeyId=key) | {"KeyId": arn(key, B)}
    assert call(cluster, A, "RotateKeyOnDemand", KeyId=key) == "ConflictException"
    assert [version_of(encrypt(cluster, region, key)) for region in (A, B)] == [1, 1] and not events(cluster, A, "RotateKey", key)
    eventually(lambda: failing_seconds(cluster, A, C), every=0.1, what="a lasting failure")
    assert key_failures(cluster, A) == [C]

    kms_client(cluster, A).update_primary_region(KeyId=key, PrimaryRegion=B)
    cluster.kill(B)
    cluster.start(B, C)
    wait_rotations(cluster, key, 1, A, B, C)
    assert "OnDemandRotationStartDate" not in call(cluster, A, "GetKeyRotationStatus", KeyId=key)
    eventually(lambda: failing_seconds(cluster, A, C) == 0, every=0.1, what="the end of the failure")
    assert layout(cluster, C, key) == ("REPLICA", B, {A, C})
    eventually(lambda: all(events(cluster, region, "RotateKey", key) for region in REGIONS), what="a record of the rotation in each region")
    assert any(event["serviceEventDetails"].get("requestedBy") == ROOT for event in events(cluster, C, "SynchronizeMultiRegionKey", key))
    new = encrypt(cluster, A, key)
    cluster.kill(A)
    cluster.kill(B)
    assert version_of(new) != 1 and decrypts(cluster, C, old) and decrypts(cluster, C, new)
    cluster.start(A, B)


def test_deletion_and_automatic_rotation():
    with Cluster((A, B)) as cluster:
        clock = Clock(cluster.folder)
        cluster.start(env=clock.environment())
        with clock.signing():
            east, west = kms_client(cluster, A), kms_client(cluster, B)
            doomed, kept = new_key(cluster, B), new_key(cluster, B)
            sealed = encrypt(cluster, B, kept)
            east.enable_key_rotation(KeyId=kept)
            scheduled = east.schedule_key_deletion(KeyId=doomed, PendingWindowInDays=7)
            assert scheduled["KeyState"] == "PendingReplicaDeletion" and "DeletionDate" not in scheduled
            assert error_of(east.encrypt, KeyId=doomed, Plaintext=b"x") == ("KMSInvalidStateException", f"{arn(doomed)} is pending replica deletion.")
            east.cancel_key_deletion(KeyId=doomed)
            assert describe(cluster, A, doomed)["KeyState"] == "Disabled"
            east.schedule_key_deletion(KeyId=doomed, PendingWindowInDays=9)
            assert describe(cluster, A, doomed)["PendingDeletionWindowInDays"] == 9
            for key in doomed, kept:
                assert west.schedule_key_deletion(KeyId=key, PendingWindowInDays=7)["KeyState"] == "PendingDeletion"
            assert error_of(east.replicate_key, KeyId=kept, ReplicaRegion=B)[0] == "AlreadyExistsException"

            for region in A, B:
                cluster.stop(region)
                cluster.forget_time(region)
            clock.move(366 * DAY)
            cluster.start(B, env=clock.environment())
            eventually(lambda: west.list_keys()["Keys"] == [], what="the deletion of the replica keys")
            cluster.start(A, env=clock.environment())
            eventually(lambda: describe(cluster, A, doomed)["KeyState"] == "PendingDeletion", what="the primary's waiting period")
            primary = describe(cluster, A, doomed)
            assert (primary["DeletionDate"] - primary["CreationDate"]).days == 366 + 9 and layout(cluster, A, doomed)[2] == set()
            wait_rotations(cluster, kept, 1, A)
            eventually(lambda: cluster.metric(B, "redoubt_jobs_purged_keys_total") == 2, what="the count of deleted keys")
            eventually(lambda: cluster.metric(A, "redoubt_jobs_rotated_keys_total") == 1, what="the count of rotated keys")
            east.replicate_key(KeyId=kept, ReplicaRegion=B)
            assert decrypts(cluster, B, sealed) and decrypts(cluster, B, encrypt(cluster, A, kept))
            assert call(cluster, B, "ListKeyRotations", KeyId=kept)["Rotations"][0]["RotationType"] == "AUTOMATIC"


def test_regions_that_cannot_share_a_key():
    with Cluster((A, B)) as cluster:
        edit(cluster.config(B), identity={"home": None})
        cluster.start()
        for region, other in (A, B), (B, A):
            kms = kms_client(cluster, region)
            code, message = error_of(kms.replicate_key, KeyId=kms.create_key(MultiRegion=True)["KeyMetadata"]["KeyId"], ReplicaRegion=other)
            assert code == "UnsupportedOperationException" and re.search("not share (its|their) identities", message)


@pytest.mark.slow
def test_the_primary_must_be_a_peer_of_every_replica():
    with Cluster(REGIONS) as cluster:
        edit(cluster.config(B), peers={C: None})
        edit(cluster.config(C), peers={B: None})
        cluster.start()
        key = new_key(cluster, B, C)
        code, message = error_of(kms_client(cluster, A).update_primary_region, KeyId=key, PrimaryRegion=B)
        assert code == "UnsupportedOperationException" and f"{B} cannot share a multi-Region key with {C}" in message
        assert layout(cluster, B, key)[1] == A

        # A replica may always replace a lost primary. Its log then names the region that it cannot reach.
        eventually(lambda: layout(cluster, B, key)[2] == {B, C}, what="both replicas")
        cluster.kill(A)
        assert groups.run(cluster, B, "region", "remove", A).returncode == 0
        kms_client(cluster, B).update_primary_region(KeyId=key, PrimaryRegion=B)
        eventually(lambda: re.search(f"keys.exchange.*{C}.*{key}", cluster.log_path(B).read_text()), every=0.1, what="the warning")
        eventually(lambda: key_failures(cluster, B) == [C], every=0.1, what="the failure in the status")


@pytest.mark.slow
def test_a_restored_primary_and_a_new_root_key():
    with Cluster((A, B)) as cluster:
        cluster.start()
        key = new_key(cluster, B)
        store = cluster.node_data(A) / "store"
        cluster.stop(A)
        shutil.copytree(store, store.with_name("backup"))
        cluster.start(A)
        call(cluster, A, "RotateKeyOnDemand", KeyId=key)
        wait_rotations(cluster, key, 1, A, B)
        before = encrypt(cluster, B, key)
        for region in A, B:
            cluster.stop(region)
        shutil.rmtree(store)
        store.with_name("backup").rename(store)

        cluster.start(A)
        assert not decrypts(cluster, A, before) and call(cluster, A, "RotateKeyOnDemand", KeyId=key) == {"KeyId": arn(key, A)}
        root_keys = {region: cluster.data / region / "root.key" for region in (A, B)}
        for file in root_keys.values():
            subprocess.run([BINARY, "key", "next", "--file", str(file)], check=True, timeout=60)
        assert groups.run(cluster, A, "key", "rotate-root").returncode == 0
        cluster.start(B)
        assert groups.run(cluster, B, "key", "rotate-root").returncode == 0
        wait_rotations(cluster, key, 2, A, B)
        after = encrypt(cluster, A, key)
        for region, file in root_keys.items():
            eventually(lambda region=region: groups.command(cluster, region, "key", "status")["behind"] == 0, what="the new root key")
            cluster.stop(region)
            file.write_text(file.read_text().splitlines()[1] + "\n")
            cluster.start(region)
            assert decrypts(cluster, region, before) and decrypts(cluster, region, after)
        assert len({1, version_of(before), version_of(after)}) == 3


@pytest.mark.slow
def test_followers_and_new_leaders():
    with Cluster((A, B), nodes=3) as cluster:
        cluster.start()
        cluster.wait_leader(A)
        kms = kms_client(cluster, A, via=cluster.followers(A)[0])
        key = kms.create_key(MultiRegion=True)["KeyMetadata"]["KeyId"]
        assert kms.replicate_key(KeyId=key, ReplicaRegion=B)["ReplicaKeyMetadata"]["KeyState"] == "Enabled"
        for count, region in enumerate((A, B, A, B), 1):
            leader = cluster.wait_leader(region)
            assert call(cluster, A, "RotateKeyOnDemand", KeyId=key) == {"KeyId": arn(key, A)}
            cluster.kill(leader)
            cluster.wait_leader(region, other_than=leader)
            cluster.start(leader)
            wait_rotations(cluster, key, count, A, B)
            assert decrypts(cluster, B, encrypt(cluster, A, key))
        assert [event["userIdentity"]["arn"] for event in events(cluster, B, "CreateKey", key)] == [ROOT]


@pytest.mark.slow
def test_a_replica_replaces_the_primary_of_a_removed_region():
    with Cluster(REGIONS) as cluster:
        cluster.start()
        key = new_key(cluster, B, C)
        kms_client(cluster, A).update_primary_region(KeyId=key, PrimaryRegion=C)
        cluster.kill(C)
        eventually(lambda: layout(cluster, B, key)[1] == C, what="the new primary")
        for region in A, B:
            removed = groups.run(cluster, region, "region", "remove", C)
            assert removed.returncode == 0, removed
        kms_client(cluster, B).update_primary_region(KeyId=key, PrimaryRegion=B)
        call(cluster, B, "RotateKeyOnDemand", KeyId=key)
        wait_rotations(cluster, key, 1, A, B)
        assert layout(cluster, A, key) == ("REPLICA", B, {A})


@pytest.mark.slow
def test_both_regions_need_the_level():
    with Folder(GOLDEN / "level_9" / "dev.tar.xz") as folder:
        folder.start()
        kms = kms_client(folder, A)
        code, message = error_of(kms.create_key, MultiRegion=True)
        assert code == "UnsupportedOperationException" and f"{A} is at level 9" in message
        folder.node_command(folder.node(A), "raise-level")
        key = new_key(folder)
        code, message = error_of(kms.replicate_key, KeyId=key, ReplicaRegion=B)
        assert code == "UnsupportedOperationException" and f"{B} is at level 9" in message
