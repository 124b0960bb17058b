"""A replica's key goes on refusing its region's users in a failover group, whatever happens to the list of replicas."""
import pytest

import account_copies
import backups
import groups
from administrator import ask
from clients import refusal
from cluster import REGIONS, Cluster, eventually
from groups import EAST, EUROPE, WEST
from key_boundaries import PAIRS, Site, allow
from test_group_copies import Copy, caller, wait_known
from test_protect_access import consent
from undoing import moment, undo

pytestmark = [pytest.mark.simulated, pytest.mark.only_simulated]
REMOVE, REPLICATE = "RemoveRegionsFromReplication", "ReplicateSecretToRegions"
IN_THE_WEST = allow("secretsmanager:*", f"arn:aws:secretsmanager:{WEST}:*:secret:*")


@pytest.fixture(name="site")
def three_regions():
    with Cluster() as cluster:
        yield Site(cluster.start().wait_idle())


def guarded(site, name, **members):
    """Returns a user with all rights on the secrets of the west, and the key of the secret's replica there, which refuses that user."""
    user = site.user(IN_THE_WEST, allow("kms:*"))
    key = site.key(WEST, refuses=[user])
    site.secret(name, AddReplicaRegions=[{"Region": WEST, "KmsKeyId": key}, {"Region": EUROPE}], **members)
    return user, key


def protect(site):
    consent(site.cluster)
    groups.wait_settled(site.cluster, EAST, "all")


def remove(site, name, regions, signed=EAST, via=""):
    """Returns the regions that the response still lists."""
    answer = site.root.call(REMOVE, signed, via, SecretId=name, RemoveReplicaRegions=regions)
    assert answer.status == 200, answer
    return [row["Region"] for row in answer.json["ReplicationStatus"]]


def listed(site, name):
    """Returns the regions in the ReplicationStatus of the east, on which all members must agree."""
    site.cluster.wait_idle()
    found, = {tuple(row["Region"] for row in site.root.call("DescribeSecret", EAST, via, SecretId=name).json.get("ReplicationStatus", []))
              for via in REGIONS}
    return list(found)


def test_removing_a_member_leaves_its_key_in_force(site):
    user, key = guarded(site, "pay")
    protect(site)
    assert remove(site, "pay", [WEST]) == listed(site, "pay") == [EUROPE]
    assert user.reads("pay") == set()
    assert remove(site, "pay", [WEST, EAST], signed=EUROPE) == []
    assert site.root.outcome("StopReplicationToReplica", WEST, SecretId="pay") == "InvalidRequestException"
    groups.switchover(site.cluster, WEST, "all")
    assert remove(site, "pay", [WEST], signed=EUROPE, via=EAST) == []
    assert listed(site, "pay") == [EUROPE]
    assert user.reads("pay") == set()
    assert site.root.call("DescribeSecret", WEST, SecretId="pay").json["KmsKeyId"] == key
    _, check = ask(site.cluster.endpoint(WEST), "ExplainAccess", site.root.key, WEST, principal=user.arn, action="secretsmanager:GetSecretValue",
                   resource="pay")
    assert not check["allowed"] and f"{key.rpartition('/')[2]}, which guards the secret in {WEST}" in check["reason"]

    # The owner can still give the key up on purpose.
    assert site.root.outcome(REPLICATE, SecretId="pay", AddReplicaRegions=[{"Region": WEST}]) == "ok"
    assert sorted(listed(site, "pay")) == [EUROPE, WEST] and len(user.reads("pay")) == len(REGIONS)
    assert WEST not in remove(site, "pay", [WEST])
    eventually(lambda: len(user.reads("pay")) == len(REGIONS), what="the end of the guard")


def test_a_removed_member_returns_under_the_key_that_the_caller_names(site):
    """Terraform changes a replica's key by removing the replica and adding it again."""
    user, _ = guarded(site, "pay")
    other = site.user(IN_THE_WEST, allow("kms:*"))
    protect(site)
    key = site.key(WEST, refuses=[other])
    remove(site, "pay", [WEST])
    answer = site.root.call(REPLICATE, SecretId="pay", AddReplicaRegions=[{"Region": WEST, "KmsKeyId": key}])
    assert {row["Region"]: row["KmsKeyId"] for row in answer.json["ReplicationStatus"]}[WEST] == key
    assert sorted(listed(site, "pay")) == [EUROPE, WEST]
    assert (len(user.reads("pay")), other.reads("pay")) == (len(REGIONS), set())


@pytest.mark.only_simulated
@pytest.mark.usefixtures("fresh_hosts")
@pytest.mark.parametrize("is_protected", [True, False])
def test_a_restored_secret_has_the_key_of_its_removed_member(is_protected):
    with Cluster() as cluster:
        for region in REGIONS:
            backups.configure(cluster, region, target=cluster.data / "target")
        site = Site(cluster.start().wait_idle())
        user, _ = guarded(site, "app/pay")
        protect(site) if is_protected else groups.create(cluster, "app", "app/")
        remove(site, "app/pay", [WEST])
        at = moment(cluster)
        assert site.root.outcome("DeleteSecret", SecretId="app/pay", ForceDeleteWithoutRecovery=True) == "ok"
        undo(cluster.wait_idle(), EAST, at, "secret/app/pay")
        assert site.root.reads("app/pay") == set(PAIRS) and user.reads("app/pay") == set()
        assert not is_protected or listed(site, "app/pay") == [EUROPE]


def test_the_calls_of_terraforms_destroy_work_after_a_failover(site):
    user, _ = guarded(site, "pay")
    protect(site)
    site.cluster.kill(EAST)
    eventually(lambda: site.root.outcome(REMOVE, EAST, EUROPE, SecretId="pay", RemoveReplicaRegions=[WEST, EUROPE]) == "ok", every=0.2)
    groups.wait_settled(site.cluster, EUROPE, "all", without=[EAST])
    assert {user.outcome("GetSecretValue", WEST, via, SecretId="pay") for via in (WEST, EUROPE)} == {"AccessDeniedException"}
    assert site.root.outcome("DeleteSecret", EAST, EUROPE, SecretId="pay") == "ok"
    assert site.root.outcome(REMOVE, EAST, EUROPE, SecretId="pay", RemoveReplicaRegions=[WEST]) == "InvalidRequestException"


def test_removing_a_member_leaves_its_regional_key_in_force(site):
    user, _ = guarded(site, "app/pay")
    groups.create(site.cluster, "app", "app/")
    assert user.reads("app/pay") == set()
    assert remove(site, "app/pay", [WEST, EUROPE]) == listed(site, "app/pay") == []
    assert user.reads("app/pay") == set()
    groups.switchover(site.cluster, EUROPE, "app")
    assert site.root.outcome("PutSecretValue", SecretId="app/pay", SecretString="later") == "ok"
    assert listed(site, "app/pay") == [] and user.reads("app/pay") == set()
    assert site.root.outcome(REPLICATE, SecretId="app/pay", AddReplicaRegions=[{"Region": WEST}]) == "ok"
    assert listed(site, "app/pay") == [WEST] and len(user.reads("app/pay")) == len(REGIONS)


def test_the_refused_user_cannot_get_round_the_key(site):
    cluster, own = site.cluster, site.key(EAST)
    user, key = guarded(site, "pay", KmsKeyId=own)
    protect(site)
    for operation, members in (("UpdateSecret", {"KmsKeyId": own}), ("UpdateSecret", {"KmsKeyId": "alias/aws/secretsmanager"}),
                               (REPLICATE, {"AddReplicaRegions": [{"Region": EUROPE}]})):
        assert user.outcome(operation, WEST, SecretId="pay", **members) == "AccessDeniedException", (operation, members)
    assert user.reads("pay") == set() and not user.is_allowed(REPLICATE, "pay", WEST)

    cluster.owner = {"AccessKeyId": cluster.access_key, "SecretAccessKey": cluster.secret_key}
    cluster.other = account_copies.owners(cluster, None)[1].keys
    wait_known(cluster, cluster.other)
    copy = Copy(cluster, "pay", WEST)
    refused = caller(cluster, dict(zip(("AccessKeyId", "SecretAccessKey"), user.key)), WEST)
    code, message = refusal(refused.secretsmanager, "AssociateCrossAccountReplica", SecretId="pay", CrossAccountReplicaARN=copy.arn)
    assert code == "AccessDenied" and "KMS" in message

    site.kms[WEST].disable_key(KeyId=key)
    cluster.wait_idle()
    change = {"SecretId": "pay", "KmsKeyId": own}
    assert "sign the request for another member" in site.root.call("UpdateSecret", WEST, **change).text
    assert site.root.outcome("UpdateSecret", EAST, SecretId="pay", KmsKeyId=site.key(EAST)) == "ok"
