"""A secret's copy in another account of its region (docs/reference/aws.md 4.7), by the JavaScript SDK: both owners' steps, the keys and policies that
they need, every state, and both ends of it."""
import json
import re

import pytest

from account_copies import (EAST, OTHER, allow, associate, key_of, make_pair, may, own, owners, policy, primary_of, redoubt, replica_of, settled,
                            shared_key, user, value, versions)
from clients import Caller, Sdk, refusal
from cluster import ACCOUNT, REGIONS, Cluster, eventually, wait_in_sync
from functions import Functions, idle

WEST = REGIONS[1]
READ_ONLY = "Operation not permitted on a cross-account replica secret. Call must be made on its primary secret."


@pytest.fixture(scope="module")
def functions():
    with Functions() as served:
        served["rotate"] = idle
        yield served


@pytest.fixture(scope="module")
def cluster(functions):
    with Cluster([EAST, WEST]) as running:
        with open(running.config(running.node(EAST)), "a", encoding="ascii") as conf:
            conf.write(f"\n[rotation]\nlambda_endpoint = {functions.url}\n")
        yield running.start()


@pytest.fixture(scope="module")
def both(cluster):
    sdk = Sdk(cluster)
    yield owners(cluster, sdk)
    sdk.close()


@pytest.fixture(scope="module")
def here(both):
    return both[0]


@pytest.fixture(scope="module")
def there(both):
    return both[1]


@pytest.fixture
def pair(request, here, there):
    return make_pair(here, there, request.node.name.replace("[", "/").strip("]"))


def test_made_and_associated(here, there, pair):
    primary, copy = pair
    assert primary_of(there, copy) == {"PrimarySecretARN": primary, "ReplicationStatus": "Pending"}
    assert "CrossAccountReplicas" not in here.secretsmanager("DescribeSecret", SecretId=primary)
    assert refusal(there.secretsmanager, "GetSecretValue", SecretId=copy)[0] == "ResourceNotFound"
    assert associate(here, primary, copy) == {"ARN": primary, "CrossAccountReplicaARN": copy, "ReplicationStatus": "InProgress"}
    settled(here, there, primary, copy)
    assert replica_of(here, primary)["ReplicaSecretARN"] == copy
    found = there.secretsmanager("DescribeSecret", SecretId=copy)
    assert found["Description"] == "of theirs" and found["VersionIdsToStages"] == versions(here, primary)
    assert value(there, copy) == "one"
    assert associate(here, primary, copy)["ReplicationStatus"] == "InProgress"  # again: nothing is wrong with that
    assert settled(here, there, primary, copy) == "Replication succeeded"


def test_every_change_arrives(here, there, pair):
    primary, copy = pair
    associate(here, primary, copy)
    second = here.secretsmanager("PutSecretValue", SecretId=primary, SecretString="two", VersionStages=["AWSCURRENT", "blue"])["VersionId"]
    settled(here, there, primary, copy)
    assert value(there, copy) == value(there, copy, VersionStage="blue") == "two" and value(there, copy, VersionStage="AWSPREVIOUS") == "one"
    here.secretsmanager("UpdateSecretVersionStage", SecretId=primary, VersionStage="blue", RemoveFromVersionId=second)
    here.secretsmanager("UpdateSecret", SecretId=primary, Description="of ours")
    settled(here, there, primary, copy)
    found = there.secretsmanager("DescribeSecret", SecretId=copy)
    assert found["Description"] == "of ours" and found["VersionIdsToStages"] == versions(here, primary)
    assert "blue" not in str(found["VersionIdsToStages"])


def test_tags_policy_and_key_are_its_own(here, there, pair):
    primary, copy = pair
    associate(here, primary, copy)
    settled(here, there, primary, copy)
    here.secretsmanager("TagResource", SecretId=primary, Tags=[{"Key": "team", "Value": "blue"}])
    there.secretsmanager("TagResource", SecretId=copy, Tags=[{"Key": "seen", "Value": "yes"}])
    there.secretsmanager("UntagResource", SecretId=copy, TagKeys=["none"])
    text = policy(allow("secretsmanager:GetSecretValue", {"AWS": f"arn:aws:iam::{OTHER}:root"}))
    there.secretsmanager("PutResourcePolicy", SecretId=copy, ResourcePolicy=text)
    here.secretsmanager("PutSecretValue", SecretId=primary, SecretString="two")
    settled(here, there, primary, copy)
    found = there.secretsmanager("DescribeSecret", SecretId=copy)
    assert found["Tags"] == [{"Key": "seen", "Value": "yes"}] and found["KmsKeyId"].startswith(f"arn:aws:kms:{EAST}:{OTHER}:")
    assert json.loads(there.secretsmanager("GetResourcePolicy", SecretId=copy)["ResourcePolicy"]) == json.loads(text)
    assert "ResourcePolicy" not in here.secretsmanager("GetResourcePolicy", SecretId=primary)


def test_two_policies(here, there, pair):
    primary, copy = pair
    name = "cross-account-replication"
    assert there.secretsmanager("ListResourcePolicies", SecretId=copy)["ResourcePolicies"] == [{"PolicyName": name}]
    found = there.secretsmanager("GetResourcePolicy", SecretId=copy, PolicyName=name)
    statement, = json.loads(found["ResourcePolicy"])["Statement"]
    assert found["PolicyName"] == name and statement == {
        "Sid": "CrossAccountReplication", "Effect": "Allow", "Principal": {"AWS": f"arn:aws:iam::{ACCOUNT}:root"},
        "Action": "secretsmanager:AcceptCrossAccountReplication", "Resource": "*",
        "Condition": {"ForAnyValue:StringEquals": {"aws:InvokedBy": "secretsmanager.amazonaws.com"},
                      "ArnEquals": {"secretsmanager:CrossAccountPrimaryARN": primary}}}
    assert there.secretsmanager("GetResourcePolicy", SecretId=copy)["PolicyName"] == "default"
    text = policy({**allow("secretsmanager:AcceptCrossAccountReplication", {"AWS": f"arn:aws:iam::{ACCOUNT}:root"}), "Effect": "Deny"})
    assert there.secretsmanager("PutResourcePolicy", SecretId=copy, ResourcePolicy=text)["PolicyName"] == "default"
    pages = [there.secretsmanager("ListResourcePolicies", SecretId=copy, MaxResults=1)]
    pages.append(there.secretsmanager("ListResourcePolicies", SecretId=copy, MaxResults=1, NextToken=pages[0]["NextToken"]))
    assert [page["ResourcePolicies"] for page in pages] == [[{"PolicyName": "default"}], [{"PolicyName": name}]] and "NextToken" not in pages[1]
    assert here.secretsmanager("ListResourcePolicies", SecretId=primary)["ResourcePolicies"] == []
    for operation in ("PutResourcePolicy", "DeleteResourcePolicy"):
        more = {"ResourcePolicy": text} if operation == "PutResourcePolicy" else {}
        assert refusal(there.secretsmanager, operation, SecretId=copy, PolicyName=name, **more)[0] == "InvalidParameter"
    assert refusal(here.secretsmanager, "GetResourcePolicy", SecretId=primary, PolicyName=name)[0] == "ResourceNotFound"
    code, message = refusal(here.secretsmanager, "AssociateCrossAccountReplica", SecretId=primary, CrossAccountReplicaARN=copy)
    assert code == "AccessDenied" and message == (
        f"User: arn:aws:iam::{ACCOUNT}:root is not authorized to perform: secretsmanager:AcceptCrossAccountReplication on resource: {copy} because "
        "no resource-based policy allows the secretsmanager:AcceptCrossAccountReplication action")
    there.secretsmanager("DeleteResourcePolicy", SecretId=copy)
    associate(here, primary, copy)
    settled(here, there, primary, copy)


@pytest.mark.parametrize("operation, members", [
    ("PutSecretValue", {"SecretString": "x"}), ("UpdateSecret", {"Description": "x"}), ("UpdateSecret", {"KmsKeyId": "alias/aws/secretsmanager"}),
    ("DeleteSecret", {}), ("DeleteSecret", {"ForceDeleteWithoutRecovery": True}), ("RotateSecret", {}), ("CancelRotateSecret", {}),
    ("UpdateSecretVersionStage", {"VersionStage": "blue", "MoveToVersionId": "0" * 32}),
    ("ReplicateSecretToRegions", {"AddReplicaRegions": [{"Region": WEST}]}), ("RemoveRegionsFromReplication", {"RemoveReplicaRegions": [WEST]})])
def test_a_copy_is_read_only(there, pair, operation, members):
    assert refusal(there.secretsmanager, operation, SecretId=pair[1], **members) == ("InvalidRequest", READ_ONLY)


def test_the_end_by_the_primary(here, there, pair):
    primary, copy = pair
    associate(here, primary, copy)
    settled(here, there, primary, copy)
    code, message = refusal(here.secretsmanager, "DeleteSecret", SecretId=primary, ForceDeleteWithoutRecovery=True)
    assert code == "InvalidParameter" and copy in message
    ended = here.secretsmanager("DisassociateCrossAccountReplica", SecretId=primary, CrossAccountReplicaARN=copy)
    assert ended == {"ARN": primary, "CrossAccountReplicaARN": copy}
    assert primary_of(there, copy) == {"PrimarySecretARN": primary, "ReplicationStatus": "Detached"}
    assert "CrossAccountReplicas" not in here.secretsmanager("DescribeSecret", SecretId=primary) and value(there, copy) == "one"
    assert refusal(there.secretsmanager, "PutSecretValue", SecretId=copy, SecretString="x") == ("InvalidRequest", READ_ONLY)
    for arn in (copy, copy[:-1] + ("x" if copy[-1] != "x" else "y")):
        assert refusal(here.secretsmanager, "DisassociateCrossAccountReplica", SecretId=primary, CrossAccountReplicaARN=arn)[0] == "InvalidRequest"
    here.secretsmanager("PutSecretValue", SecretId=primary, SecretString="two")
    associate(here, primary, copy)  # it still names this primary
    settled(here, there, primary, copy)
    assert value(there, copy) == "two"
    here.secretsmanager("DisassociateCrossAccountReplica", SecretId=primary, CrossAccountReplicaARN=copy)
    here.secretsmanager("DeleteSecret", SecretId=primary, ForceDeleteWithoutRecovery=True)
    assert primary_of(there, copy)["ReplicationStatus"] == "Detached"


def test_the_end_by_the_copy(here, there, pair):
    primary, copy = pair
    associate(here, primary, copy)
    settled(here, there, primary, copy)
    assert there.secretsmanager("StopReplicationToReplica", SecretId=copy) == {"ARN": copy}
    assert "CrossAccountPrimary" not in there.secretsmanager("DescribeSecret", SecretId=copy)
    assert there.secretsmanager("ListResourcePolicies", SecretId=copy)["ResourcePolicies"] == []
    assert replica_of(here, primary) == {"ReplicaSecretARN": copy, "ReplicationStatus": "Detached"}
    there.secretsmanager("PutSecretValue", SecretId=copy, SecretString="mine")
    here.secretsmanager("PutSecretValue", SecretId=primary, SecretString="theirs")
    assert (value(there, copy), value(there, copy, VersionStage="AWSPREVIOUS")) == ("mine", "one")
    code, message = refusal(here.secretsmanager, "AssociateCrossAccountReplica", SecretId=primary, CrossAccountReplicaARN=copy)
    assert code == "AccessDenied" and copy in message  # nobody's policy lets the account in any more
    assert refusal(here.secretsmanager, "DeleteSecret", SecretId=primary)[0] == "InvalidParameter"
    here.secretsmanager("DisassociateCrossAccountReplica", SecretId=primary, CrossAccountReplicaARN=copy)
    here.secretsmanager("DeleteSecret", SecretId=primary)
    there.secretsmanager("DeleteSecret", SecretId=copy)


def test_who_may_associate(here, there, pair):
    """Each right that is asked of the caller, and in which words it is missed."""
    primary, copy = pair
    steps = [("secretsmanager:AssociateCrossAccountReplica", primary), ("secretsmanager:GetSecretValue", primary),
             ("secretsmanager:AcceptCrossAccountReplication", copy), ("kms:Decrypt", key_of(here, primary)),
             ("kms:Encrypt", key_of(there, copy))]
    ann = user(here, "ann", may("s3:*"))
    for number, (action, _) in enumerate(steps):
        given = [may(*step) for step in steps[:number]] or [may("s3:*")]
        here.iam("PutUserPolicy", UserName="ann", PolicyName="own", PolicyDocument=policy(*given))
        code, message = refusal(ann.secretsmanager, "AssociateCrossAccountReplica", SecretId=primary, CrossAccountReplicaARN=copy)
        begin = f"User: arn:aws:iam::{ACCOUNT}:user/ann is not authorized to perform: {action} on"
        assert code == "AccessDenied" and message.startswith(begin), message
        assert "CrossAccountReplicas" not in here.secretsmanager("DescribeSecret", SecretId=primary)
        assert primary_of(there, copy)["ReplicationStatus"] == "Pending"
    here.iam("PutUserPolicy", UserName="ann", PolicyName="own", PolicyDocument=policy(*(may(*step) for step in steps)))
    associate(ann, primary, copy)
    settled(here, there, primary, copy)


def test_a_change_by_who_may_not(here, there, pair):
    """It succeeds, and the copy says why it has not got it; the next one that may brings both."""
    primary, copy = pair
    associate(here, primary, copy)
    settled(here, there, primary, copy)
    bob = user(here, "bob", may("secretsmanager:PutSecretValue"), may(["kms:Decrypt", "kms:GenerateDataKey"]))
    bob.secretsmanager("PutSecretValue", SecretId=primary, SecretString="two", VersionStages=["AWSCURRENT", "bobs"])
    message = settled(here, there, primary, copy, "Failed")
    assert message == (f"Replication failed: User: arn:aws:iam::{ACCOUNT}:user/bob is not authorized to perform: kms:Encrypt on resource: "
                       f"{key_of(there, copy)} because no identity-based policy allows the kms:Encrypt action")
    assert value(there, copy) == "one"
    here.secretsmanager("TagResource", SecretId=primary, Tags=[{"Key": "a", "Value": "b"}])  # which a copy does not have
    assert settled(here, there, primary, copy, "Failed") == message
    associate(here, primary, copy)
    settled(here, there, primary, copy)
    bob.secretsmanager("PutSecretValue", SecretId=primary, SecretString="three")
    settled(here, there, primary, copy, "Failed")
    here.secretsmanager("PutSecretValue", SecretId=primary, SecretString="four")
    settled(here, there, primary, copy)
    assert [value(there, copy, VersionStage=stage) for stage in ("bobs", "AWSPREVIOUS", "AWSCURRENT")] == ["two", "three", "four"]


def test_in_the_name_of_a_role(here, there, pair):
    primary, copy = pair
    role = f"arn:aws:iam::{ACCOUNT}:role/copies"
    code, message = refusal(here.secretsmanager, "AssociateCrossAccountReplica", SecretId=primary, CrossAccountReplicaARN=copy,
                            ReplicationRoleARN=role.replace(ACCOUNT, OTHER))
    assert (code, message) == ("AccessDenied", "Cross-account pass role is not allowed")
    associate(here, primary, copy, ReplicationRoleARN=role)
    assert settled(here, there, primary, copy, "Failed") == f"Replication failed: Secrets Manager failed to assume role {role}"
    trust = allow("sts:AssumeRole", {"Service": "secretsmanager.amazonaws.com"}, StringEquals={"aws:SourceAccount": ACCOUNT},
                  ArnEquals={"aws:SourceArn": primary})
    del trust["Resource"]
    here.iam("CreateRole", RoleName="copies", AssumeRolePolicyDocument=policy(trust))
    associate(here, primary, copy, ReplicationRoleARN=role)
    session = f"User: arn:aws:sts::{ACCOUNT}:assumed-role/copies/SecretsManagerCrossAccountReplication-{OTHER} is not authorized to perform: "
    assert settled(here, there, primary, copy, "Failed").startswith(f"Replication failed: {session}kms:Decrypt on resource: ")
    here.iam("PutRolePolicy", RoleName="copies", PolicyName="keys", PolicyDocument=policy(may("kms:Decrypt")))
    associate(here, primary, copy)
    assert settled(here, there, primary, copy, "Failed").startswith(f"Replication failed: {session}kms:Encrypt on resource: ")
    here.iam("PutRolePolicy", RoleName="copies", PolicyName="keys", PolicyDocument=policy(may(["kms:Decrypt", "kms:Encrypt"])))
    associate(here, primary, copy)
    settled(here, there, primary, copy)
    assert replica_of(here, primary)["ReplicationRoleARN"] == role
    carl = user(here, "carl", may("secretsmanager:PutSecretValue"), may(["kms:Decrypt", "kms:GenerateDataKey"]))
    carl.secretsmanager("PutSecretValue", SecretId=primary, SecretString="two")  # he needs no right to the other key
    settled(here, there, primary, copy)
    here.secretsmanager("UpdateSecret", SecretId=primary, KmsKeyId="alias/aws/secretsmanager", SecretString="three")
    assert settled(here, there, primary, copy, "Failed").startswith(f"Replication failed: {session}kms:Decrypt on ")


def test_a_key_that_cannot_be_used(here, there, pair):
    primary, copy = pair
    associate(here, primary, copy)
    settled(here, there, primary, copy)
    key = key_of(there, copy)
    there.kms("DisableKey", KeyId=key)
    here.secretsmanager("PutSecretValue", SecretId=primary, SecretString="two")
    message = settled(here, there, primary, copy, "Failed")
    assert message == f"Replication failed: KMS key {key} does not exist, is disabled or is to be deleted."
    assert refusal(there.secretsmanager, "GetSecretValue", SecretId=copy)[0] == "DecryptionFailure"
    there.kms("EnableKey", KeyId=key)
    associate(here, primary, copy)
    settled(here, there, primary, copy)
    assert value(there, copy) == "two"


def test_one_copy_of_its_own_primary(here, there, pair):
    primary, copy = pair
    second = there.secretsmanager("CreateSecret", Name="second", CrossAccountPrimaryARN=primary, KmsKeyId=shared_key(there))["ARN"]
    other = here.secretsmanager("CreateSecret", Name="another", SecretString="x")["ARN"]
    open_to_all = policy(allow("secretsmanager:AcceptCrossAccountReplication", {"AWS": f"arn:aws:iam::{ACCOUNT}:root"}))
    there.secretsmanager("PutResourcePolicy", SecretId=copy, ResourcePolicy=open_to_all)
    ordinary = there.secretsmanager("CreateSecret", Name="ordinary", SecretString="x", KmsKeyId=shared_key(there))["ARN"]
    there.secretsmanager("PutResourcePolicy", SecretId=ordinary, ResourcePolicy=open_to_all)
    for wrong in (copy, ordinary):
        assert refusal(here.secretsmanager, "AssociateCrossAccountReplica", SecretId=other, CrossAccountReplicaARN=wrong) == (
            "InvalidRequest", "Replica secret is setup with a different cross-account primary secret ARN")
    associate(here, primary, copy)
    settled(here, there, primary, copy)
    assert refusal(here.secretsmanager, "AssociateCrossAccountReplica", SecretId=primary, CrossAccountReplicaARN=second) == (
        "LimitExceeded", "A secret can have only one cross-account replica.")


def test_what_makes_no_copy(here, there):
    made = shared_key(there)
    primary = here.secretsmanager("CreateSecret", Name="of/nobody", SecretString="x")["ARN"]
    name = {"Name": "wanted", "CrossAccountPrimaryARN": primary}
    for excess in ({"SecretString": "x"}, {"SecretBinary": b"x"}, {"Description": "x"}, {"AddReplicaRegions": [{"Region": WEST}]}, {"Type": "x"}):
        code, message = refusal(there.secretsmanager, "CreateSecret", **name, **excess, KmsKeyId=made)
        assert (code, message) == ("InvalidParameter", f"You can't specify {next(iter(excess))} for a cross-account replica secret.")
    for wrong in ({}, {"KmsKeyId": "alias/aws/secretsmanager"}):
        code, message = refusal(there.secretsmanager, "CreateSecret", **name, **wrong)
        assert code == "InvalidParameter" and "customer managed KMS key" in message
    for wrong in (primary.replace(EAST, WEST), primary.replace(ACCOUNT, OTHER), primary[:-7], "of/nobody-with-a-long-name"):
        assert refusal(there.secretsmanager, "CreateSecret", Name="wanted", CrossAccountPrimaryARN=wrong, KmsKeyId=made) == (
            "InvalidParameter", "Invalid ARN for cross account primary secret")
    found = there.secretsmanager("CreateSecret", **name, KmsKeyId=made, Tags=[{"Key": "a", "Value": "b"}])
    assert found.keys() == {"ARN", "Name"}
    again = there.secretsmanager, "CreateSecret"
    assert refusal(*again, **name, KmsKeyId=made, ForceOverwriteReplicaSecret=True)[0] == "ResourceExists"
    there.secretsmanager("StopReplicationToReplica", SecretId="wanted")  # also of one that was never associated
    there.secretsmanager("DeleteSecret", SecretId="wanted", ForceDeleteWithoutRecovery=True)


def status(cluster, *options):
    return redoubt(cluster, "replication", "status", *options)


def test_beside_replicas_in_regions(cluster, here, there, pair):
    """One change goes both ways; what a region's replica and a copy cannot be to each other; and who sees all of it."""
    primary, copy = pair
    name = here.secretsmanager("DescribeSecret", SecretId=primary)["Name"]
    here.secretsmanager("ReplicateSecretToRegions", SecretId=primary, AddReplicaRegions=[{"Region": WEST}])
    associate(here, primary, copy)
    settled(here, there, primary, copy)
    here.secretsmanager("PutSecretValue", SecretId=primary, SecretString="two")
    settled(here, there, primary, copy)
    wait_in_sync(cluster.client(EAST), primary, [WEST])
    replica = Caller(here.tool, here.keys, WEST)
    assert value(there, copy) == value(replica, name) == "two"
    found = replica.secretsmanager("DescribeSecret", SecretId=name)
    assert found["PrimaryRegion"] == EAST and "CrossAccountReplicas" not in found
    code, message = refusal(replica.secretsmanager, "AssociateCrossAccountReplica", SecretId=name, CrossAccountReplicaARN=copy.replace(EAST, WEST))
    assert code == "InvalidParameter" and message.startswith("Operation not permitted on a replica secret.")
    shown = json.loads(status(cluster, "--secret", name, "--json"))
    assert [link["region"] for link in shown["links"]] == [WEST]
    assert [(row["to_account"], row["status"]) for row in shown["copies"]] == [(OTHER, "InSync")]
    there.kms("DisableKey", KeyId=key_of(there, copy))
    here.secretsmanager("PutSecretValue", SecretId=primary, SecretString="three")
    settled(here, there, primary, copy, "Failed")
    assert re.search(rf"{ACCOUNT} +{name} +{OTHER} \S+/copy +Failed .* does not exist, is disabled or is to be deleted", status(cluster))
    # The region that is promoted has no copy, and this one's secret goes on with its own.
    replica.secretsmanager("StopReplicationToReplica", SecretId=name)
    assert "CrossAccountReplicas" not in replica.secretsmanager("DescribeSecret", SecretId=name)


def events(cluster):
    lines = (cluster.node_data(EAST) / "audit" / "events.log").read_text().splitlines()
    return [json.loads(line) for line in lines]


def test_what_the_trail_has(cluster, here, there, pair):
    primary, copy = pair
    associate(here, primary, copy)
    settled(here, there, primary, copy)

    def told():
        return {event["eventName"]: event for event in events(cluster) if primary in json.dumps(event)}
    eventually(lambda: "ReplicationSucceeded" in told(), what="the copier's event")
    found = told()
    made, accepted = found["AssociateCrossAccountReplica"], found["AcceptCrossAccountReplication"]
    assert made["recipientAccountId"] == ACCOUNT and accepted["recipientAccountId"] == OTHER
    assert accepted["userIdentity"] == {**made["userIdentity"], "invokedBy": "secretsmanager.amazonaws.com"}
    assert accepted["requestParameters"] == {"crossAccountPrimaryARN": primary, "secretId": copy}
    assert found["ReplicationSucceeded"]["additionalEventData"] == {"SecretId": primary, "Reason": copy}


def test_a_rotation_arrives(functions, here, there, pair):
    """What the service does by itself is the account's doing, and the copy's key says whether that account may use it."""
    primary, copy = pair
    associate(here, primary, copy)
    settled(here, there, primary, copy)

    def rotate():
        """A test of the function: the service makes a version for it, and takes it away."""
        here.secretsmanager("RotateSecret", SecretId=primary, RotationLambdaARN=functions.arn("rotate"), RotateImmediately=False,
                            RotationRules={"AutomaticallyAfterDays": 30})
        eventually(lambda: len(versions(here, primary)) == 1, what="the end of the test")
    rotate()
    settled(here, there, primary, copy)
    assert versions(there, copy) == versions(here, primary)
    there.kms("PutKeyPolicy", KeyId=key_of(there, copy), Policy=policy(own(OTHER)))
    rotate()
    message = settled(here, there, primary, copy, "Failed")
    assert message.startswith(f"Replication failed: User: arn:aws:iam::{ACCOUNT}:root is not authorized to perform: kms:Encrypt on this resource ")
