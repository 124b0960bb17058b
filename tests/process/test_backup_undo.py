"""`redoubt backup undo` in a protected account (docs/backup.md). test_backup_undo_load.py has the real processes."""
import contextlib
import json
import random
import shlex
import shutil
import time

import botocore.exceptions
import pytest

import backups
import groups
from administrator import records
from backups import now
from certificates import Certificate
from cluster import ACCOUNT, REGIONS, Cluster, eventually
from cure_tests import set_links
from groups import EAST, EUROPE, WEST
from key_boundaries import ROOT, allow, deny, policy
from seed import IS_LONG, SEED
from test_group_keys import days_later
from undoing import READ, await_reads, delete_user, moment, new_key, new_user, protected, reads, undo

pytestmark = [pytest.mark.simulated, pytest.mark.only_simulated, pytest.mark.usefixtures("fresh_hosts")]
NAME, UNKNOWN, DENIED = "app/db", "UnrecognizedClientException", "AccessDeniedException"
LOCK = policy(deny("kms:*", Principal="*"))


@pytest.fixture(name="cluster")
def an_account():
    with protected() as cluster:
        cluster.client(EAST, retries=3).create_secret(Name=NAME, SecretString="first")
        yield cluster


def clients(cluster, via=EAST):
    return [cluster.client(EAST, via=via, retries=5, service=service) for service in ("iam", "kms", "secretsmanager")]


def test_a_user_returns_with_everything_that_it_needs(cluster):
    iam, _, _ = clients(cluster)
    arn = iam.create_policy(PolicyName="read", PolicyDocument=READ)["Policy"]["Arn"]
    iam.create_group(GroupName="apps")
    iam.attach_group_policy(GroupName="apps", PolicyArn=arn)
    key = new_user(iam, "App", policy(deny("secretsmanager:DeleteSecret")))
    iam.add_user_to_group(UserName="App", GroupName="apps")
    other = new_user(iam, "other")
    at = moment(cluster)
    for name in ("App", "other"):
        delete_user(iam, name)
    iam.detach_group_policy(GroupName="apps", PolicyArn=arn)
    iam.delete_group(GroupName="apps")
    iam.delete_policy(PolicyArn=arn)
    await_reads(cluster, NAME, key, UNKNOWN)

    refused = groups.run(cluster, WEST, "backup", "undo", "user/app", "--at", at)
    assert refused.returncode == 1 and "add --yes" in refused.stderr and reads(cluster, NAME, key) == {UNKNOWN}
    for line in ("+ statement: Allow secretsmanager:GetSecretValue on *", f"+ policy {arn}", "+ group apps", "It works again for user App."):
        assert line in refused.stdout
    planned = undo(cluster, WEST, at, "user/app", "--dry-run", status=3)
    assert planned["plan"] == dict.fromkeys(["policy/read", "group/apps", "user/App", f"access-key/{key[0]}"], "recreated")
    assert undo(cluster, WEST, at, "user/app")["changes"] == planned["changes"]
    assert reads(cluster, NAME, key) == {"first"} and reads(cluster, NAME, other) == {UNKNOWN}
    assert undo(cluster, EUROPE, at, "user/app")["changes"] == []

    # The home has recorded the change, with the region and the user that have asked for it.
    event, = [event for event in records(cluster) if event["eventName"] == "RestoreIdentities"]
    assert {"name": f"user/{ACCOUNT}/app", "outcome": "recreated"} in event["responseElements"]["changes"]
    assert event["additionalEventData"]["askedInRegion"] == WEST and "uid " in event["userIdentity"]["principalId"]
    assert key[1] not in json.dumps(event)

    # The key is active in every member's own copy, whichever of them becomes the home.
    cluster.kill(EAST)
    await_reads(cluster, NAME, key, "first", [WEST, EUROPE])
    eventually(lambda: groups.run(cluster, WEST, "user", "delete", "App").returncode == 0, every=0.5)
    await_reads(cluster, NAME, key, UNKNOWN, [WEST, EUROPE])


def test_a_member_that_was_cut_off_takes_the_restored_key(cluster):
    """The member knows of the key's deletion, and gets the key before it learns that the deletion is undone."""
    iam, _, _ = clients(cluster)
    key = new_user(iam, "app")
    at = moment(cluster)
    delete_user(iam, "app")
    cluster.wait_idle()
    cluster.kill(EUROPE)
    backups.wait_safe(cluster, EAST)
    groups.command(cluster, EAST, "backup", "undo", "users", "--at", at, "--yes")
    await_reads(cluster.start(EUROPE), NAME, key, "first")


@pytest.mark.parametrize("what", ["user/app", f"secret/{NAME}"])
def test_an_undo_that_only_a_former_primary_has_is_not_reported_as_done(cluster, what):
    iam, _, secrets = clients(cluster)
    key = new_user(iam, "app")
    at = moment(cluster)
    delete_user(iam, "app") if what == "user/app" else secrets.put_secret_value(SecretId=NAME, SecretString="second")
    backups.wait_safe(cluster.wait_idle(), EAST)
    for other in (WEST, EUROPE):
        set_links(cluster, EAST, other, True)
    for _ in range(2):  # the second run must not take the first one's changes for acknowledged
        refused = groups.run(cluster, EAST, "backup", "undo", what, "--at", at, "--yes")
        assert refused.returncode == 1 and "majority" in refused.stderr and "x-redoubt-consistency" not in refused.stderr, refused
    for other in (WEST, EUROPE):
        set_links(cluster, EAST, other, False)
    assert undo(cluster.wait_idle(), EAST, at, what)["plan"][what] in ("recreated", "changed")
    await_reads(cluster, NAME, key, "first")


def test_withdrawn_rights_stay_withdrawn_unless_they_are_named(cluster):
    iam, kms, _ = clients(cluster)
    good, left = new_user(iam, "app"), new_user(iam, "left")
    leaked, suspended = new_key(iam, "app"), new_user(iam, "suspended")
    disabled = kms.create_key()["KeyMetadata"]["KeyId"]
    kms.create_alias(AliasName="alias/pay", TargetKeyId=disabled)
    at = moment(cluster)
    for key in (leaked, suspended):
        assert groups.run(cluster, EUROPE, "access-key", "deactivate", key[0]).returncode == 0
    assert groups.run(cluster, WEST, "user", "sign-out", "left").returncode == 0
    kms.disable_key(KeyId=disabled)
    cluster.wait_idle()
    for name in ("app", "left"):
        delete_user(iam, name)

    report = undo(cluster, WEST, at, "everything")
    kept = [f"access-key/{key[0]}" for key in (leaked, suspended, left)] + ["user/left", f"key/{disabled}"]
    assert report["plan"] == {"user/app": "recreated", f"access-key/{good[0]}": "recreated", **dict.fromkeys(kept, "kept")}
    assert [reads(cluster, NAME, key) for key in (good, leaked, suspended, left)] == [{"first"}, {UNKNOWN}, {UNKNOWN}, {UNKNOWN}]
    assert set(undo(cluster, EAST, at, "access-key/AKIA*", "user/l*", "keys")["plan"].values()) == {"kept"}

    # The sign-out expires, and only the backed-up log remembers it.
    with days_later(cluster, 3, REGIONS):
        assert undo(cluster, EAST, at, "user/l*")["plan"]["user/left"] == "kept"
        advised = [report["details"][name].rpartition(": ")[2] for name in kept if "name it" in report["details"][name]]
        assert len(advised) == 4 and undo(cluster, EUROPE, at, *advised)["done"]
        assert [reads(cluster, NAME, key) for key in (leaked, suspended, left)] == [{"first"}] * 3
        assert kms.describe_key(KeyId="alias/pay")["KeyMetadata"]["Enabled"]


def test_an_undo_is_taken_back_by_the_command_that_it_prints(cluster):
    iam, kms, secrets = clients(cluster)
    key = new_user(iam, "app")
    pay = kms.create_key()["KeyMetadata"]["KeyId"]
    kms.create_alias(AliasName="alias/pay", TargetKeyId=pay)
    secrets.create_secret(Name="app/gone", SecretString="gone", KmsKeyId="alias/pay")
    at = moment(cluster)
    delete_user(iam, "app")
    secrets.put_secret_value(SecretId=NAME, SecretString="second")
    secrets.delete_secret(SecretId="app/gone", ForceDeleteWithoutRecovery=True)
    kms.delete_alias(AliasName="alias/pay")
    kms.schedule_key_deletion(KeyId=pay, PendingWindowInDays=7)
    groups.command(cluster, EAST, "config", "set", "node.log_level=error")
    moment(cluster)
    time.sleep(5)

    done = groups.run(cluster, WEST, "backup", "undo", "everything", "--at", at, "--yes")
    assert done.returncode == 0 and "Made 7 of 7 changes." in done.stdout, done
    cluster.wait_idle()
    assert (reads(cluster, NAME, key), reads(cluster, "app/gone", key)) == ({"first"}, {"gone"})
    assert "log_level" not in groups.run(cluster, EAST, "config", "list").stdout
    later = new_user(iam, "later")
    secrets.create_secret(Name="app/later", SecretString="later")
    moment(cluster)

    words = shlex.split(done.stdout.partition("To take this undo back: redoubt ")[2])
    assert groups.command(cluster, WEST, *words, "--yes")["done"]
    cluster.wait_idle()
    assert (reads(cluster, NAME), reads(cluster, NAME, key), reads(cluster, "app/later", later)) == ({"second"}, {UNKNOWN}, {"later"})
    assert "DeletedDate" in secrets.describe_secret(SecretId="app/gone")
    assert kms.describe_key(KeyId=pay)["KeyMetadata"]["KeyState"] == "Disabled"
    assert "alias/pay" not in str(kms.list_aliases()) and "log_level" in groups.run(cluster, EAST, "config", "list").stdout


def test_namesakes_and_renamed_users(cluster):
    iam, _, _ = clients(cluster)
    old, renamed = new_user(iam, "app"), new_user(iam, "ann")
    at = moment(cluster)
    delete_user(iam, "app")
    new = new_user(iam, "app", policy(deny("*")))
    iam.update_user(UserName="ann", NewUserName="bea")
    second = new_key(iam, "bea")

    report = undo(cluster, WEST, at, "users", status=1)
    assert report["plan"] == {"user/app": "refused", f"access-key/{old[0]}": "refused", "user/ann": "changed",
                              f"access-key/{new[0]}": "new", f"access-key/{second[0]}": "new"}
    assert "--into-namesakes" in report["details"]["user/app"] and reads(cluster, NAME, old) == {UNKNOWN}
    assert [user["UserName"] for user in iam.list_users()["Users"]] == ["ann", "app"]
    undo(cluster, WEST, at, "users", "--into-namesakes")
    assert [reads(cluster, NAME, key) for key in (old, new, renamed, second)] == [{"first"}] * 4


def test_a_choice_is_checked_before_anything_changes(cluster):
    iam, _, _ = clients(cluster)
    kept, spared = new_user(iam, "app"), new_user(iam, "spared")
    at = moment(cluster)
    for name in ("app", "spared"):
        delete_user(iam, name)
    backups.wait_safe(cluster, EAST)
    for words, status, message in [((), 2, "say what to restore"), (("app",), 2, "does not begin with a kind"),
                                   (("user/nobody",), 1, "matches nothing"),
                                   (("users", "--except", "user/spred"), 1, "user/spred matches nothing")]:
        done = groups.run(cluster, EAST, "backup", "undo", *words, "--at", at, "--yes")
        assert (done.returncode, message in done.stderr) == (status, True), done
    assert undo(cluster, EAST, at, "everything", "--account", "444455556666")["changes"] == []
    assert set(undo(cluster, EAST, at, "identities", "--except", "user/spared")["plan"]) == {"user/app", f"access-key/{kept[0]}"}
    assert reads(cluster, NAME, spared) == {UNKNOWN}


def test_a_locked_key_gets_its_policy_aliases_and_grants_back(cluster):
    iam, kms, secrets = clients(cluster)
    key = new_user(iam, "app", policy(allow("secretsmanager:GetSecretValue")))
    pay, other = (kms.create_key(Tags=[{"TagKey": "team", "TagValue": "pay"}])["KeyMetadata"]["KeyId"] for _ in range(2))
    kms.create_alias(AliasName="alias/pay", TargetKeyId=pay)
    grant = kms.create_grant(KeyId=pay, GranteePrincipal=f"arn:aws:iam::{ACCOUNT}:user/app", Operations=["Decrypt"])["GrantId"]
    secrets.create_secret(Name="pay/db", SecretString="paid", KmsKeyId="alias/pay")
    secrets.put_resource_policy(SecretId="pay/db", ResourcePolicy=policy(allow("secretsmanager:DescribeSecret", Principal={"AWS": ROOT})))
    at = moment(cluster)
    secrets.delete_resource_policy(SecretId="pay/db")
    kms.revoke_grant(KeyId=pay, GrantId=grant)
    kms.untag_resource(KeyId=pay, TagKeys=["team"])
    kms.update_alias(AliasName="alias/pay", TargetKeyId=other)
    kms.put_key_policy(KeyId=pay, PolicyName="default", Policy=LOCK, BypassPolicyLockoutSafetyCheck=True)
    await_reads(cluster, "pay/db", None, DENIED)

    report = undo(cluster, EUROPE, at, "key/alias/pay", "secret/pay/*", "--replace")
    assert report["plan"] == {f"key/{pay}": "changed", "alias/pay": "changed", f"grant/{grant}": "recreated", "secret/pay/db": "changed"}
    assert "- key policy: Deny kms:* on * to *" in report["details"][f"key/{pay}"] and "+ tag team=pay" in report["details"][f"key/{pay}"]
    assert f"+ resource policy: Allow secretsmanager:DescribeSecret on * to {ROOT}" in report["details"]["secret/pay/db"]
    assert reads(cluster, "pay/db", key) == {"paid"} and kms.describe_key(KeyId="alias/pay")["KeyMetadata"]["KeyId"] == pay
    event, = [event for event in records(cluster) if event["eventName"] == "RestoreItems"]
    assert event["userIdentity"]["principalId"] == EUROPE and len(event["responseElements"]["changes"]) == 3


def test_a_locked_key_is_reported_and_gets_the_default_policy(cluster):
    """The second key loses its only administrator, without any change of its policy."""
    iam, kms, secrets = clients(cluster)
    new_user(iam, "keeper")
    denied, orphan, fine = (kms.create_key(MultiRegion=is_multi_region)["KeyMetadata"]["Arn"] for is_multi_region in (True, False, False))
    secrets.create_secret(Name="pay/db", SecretString="paid", KmsKeyId=denied)
    keeper = policy(allow("kms:*", Principal={"AWS": f"arn:aws:iam::{ACCOUNT}:user/keeper"}))
    undeletable = policy(allow("kms:*", Principal={"AWS": ROOT}), deny("kms:ScheduleKeyDeletion", Principal="*"))
    for key, document in ((denied, LOCK), (orphan, keeper), (fine, undeletable)):
        kms.put_key_policy(KeyId=key, PolicyName="default", Policy=document, BypassPolicyLockoutSafetyCheck=True)

    def locked():
        return {row["arn"].replace(WEST, EAST) for row in groups.command(cluster.wait_idle(), WEST, "resource-policy", "lockouts")["keys"]}
    assert locked() == {denied}
    delete_user(iam, "keeper")
    assert locked() == {denied, orphan} and reads(cluster, "pay/db") == {DENIED}
    eventually(lambda: "decrypting with 2 KMS keys" in groups.run(cluster, WEST, "status").stdout, every=1)
    for key in (denied, orphan):
        assert "Its policy was" in groups.run(cluster, WEST, "resource-policy", "remove", key).stdout
    assert not locked() and reads(cluster, "pay/db") == {"paid"}
    assert [event["responseElements"]["policy"] for event in records(cluster) if event["eventName"] == "RemoveKeyPolicy"] == [LOCK, keeper]
    assert "must be the ARN of a KMS key" in groups.run(cluster, WEST, "resource-policy", "remove", orphan.replace(":key/", ":alias/")).stderr


def test_a_restored_site_does_not_claim_to_undo_a_mistake(cluster):
    iam, _, _ = clients(cluster)
    key = new_user(iam, "app")
    at = moment(cluster)
    delete_user(iam, "app")
    moment(cluster)
    backups.burn(cluster, EAST)
    said = backups.backup(cluster, EAST, "restore", "--at", at)
    assert "now valid again" not in said and "The other regions delete them again" in said and "run redoubt backup undo" in said
    await_reads(cluster.start(EAST), NAME, key, UNKNOWN)
    assert undo(cluster, EAST, at, "users")["done"] and reads(cluster, NAME, key) == {"first"}


@pytest.mark.parametrize("is_multi_region", [False, True], ids=["plain", "multi-Region"])
def test_a_destroyed_key_returns_with_its_material(cluster, is_multi_region):
    _, kms, secrets = clients(cluster)
    pay = kms.create_key(MultiRegion=is_multi_region)["KeyMetadata"]["KeyId"]
    kms.create_alias(AliasName="alias/pay", TargetKeyId=pay)
    for name in ("pay/db", "pay/gone"):
        secrets.create_secret(Name=name, SecretString="paid", KmsKeyId="alias/pay")
    sealed = kms.encrypt(KeyId=pay, Plaintext=b"token")["CiphertextBlob"]
    at = moment(cluster)
    secrets.delete_secret(SecretId="pay/gone", ForceDeleteWithoutRecovery=True)
    kms.schedule_key_deletion(KeyId=pay, PendingWindowInDays=7)
    with days_later(cluster, 8, REGIONS):
        eventually(lambda: pay not in str(kms.list_keys()), seconds=120, every=1, what="the deletion")
        planned = undo(cluster, WEST, at, "--dry-run", status=3)
        assert planned["plan"] == dict.fromkeys([f"key/{pay}", "alias/pay", "secret/pay/gone"], "recreated")
        assert undo(cluster, WEST, at, "everything")["changes"] == planned["changes"]
        assert reads(cluster, "pay/db") == reads(cluster, "pay/gone") == {"paid"}
        assert {clients(cluster, via)[1].decrypt(CiphertextBlob=sealed)["Plaintext"] for via in REGIONS} == {b"token"}


def test_a_trust_anchor_returns_with_its_revocation_list(cluster):
    api, authority = cluster.client(EAST, service="rolesanywhere", retries=3), Certificate("CN=Example CA", is_ca=True)
    source = {"sourceType": "CERTIFICATE_BUNDLE", "sourceData": {"x509CertificateData": authority.pem}}
    anchor = api.create_trust_anchor(name="ca", source=source, enabled=True)["trustAnchor"]
    crl = api.import_crl(name="list", crlData=authority.crl(1), trustAnchorArn=anchor["trustAnchorArn"], enabled=True)["crl"]
    profile = api.create_profile(name="app", roleArns=[f"arn:aws:iam::{ACCOUNT}:role/app"])["profile"]
    at = moment(cluster)
    api.update_crl(crlId=crl["crlId"], crlData=authority.crl(1, 2))
    assert undo(cluster, WEST, at, "identities")["plan"] == {f"crl/{crl['crlId']}": "kept"}
    api.delete_trust_anchor(trustAnchorId=anchor["trustAnchorId"])
    api.delete_profile(profileId=profile["profileId"])
    assert len(undo(cluster, WEST, at, "identities", "--except", "crls")["plan"]) == 3
    assert (api.list_trust_anchors()["trustAnchors"], api.list_crls()["crls"], api.list_profiles()["profiles"]) == ([anchor], [crl], [profile])


def test_the_plan_names_every_change_of_access(cluster):
    iam = cluster.client(EAST, service="iam")
    trust = {"Statement": [{"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"Service": "ec2.amazonaws.com"}}]}
    iam.create_role(RoleName="long", AssumeRolePolicyDocument=json.dumps(trust), MaxSessionDuration=7200)
    iam.create_instance_profile(InstanceProfileName="long")
    iam.add_role_to_instance_profile(InstanceProfileName="long", RoleName="long")
    arn = iam.create_open_id_connect_provider(Url="https://id.example.com", ThumbprintList=["a" * 40])["OpenIDConnectProviderArn"]
    at = moment(cluster)
    iam.update_role(RoleName="long", MaxSessionDuration=3600)
    iam.remove_role_from_instance_profile(InstanceProfileName="long", RoleName="long")
    iam.update_open_id_connect_provider_thumbprint(OpenIDConnectProviderArn=arn, ThumbprintList=["b" * 40])
    plan = groups.run(cluster, EAST, "backup", "undo", "identities", "--at", at, "--dry-run").stdout
    assert all(text in plan for text in ("from 3600 to 7200 seconds", "+ role long", f"+ thumbprint {'a' * 40}")) and "or the like" not in plan, plan


def test_the_plan_names_the_changes_of_a_profile_and_a_revocation_list(cluster):
    api, authority = cluster.client(EAST, service="rolesanywhere", retries=3), Certificate("CN=Example CA", is_ca=True)
    source = {"sourceType": "CERTIFICATE_BUNDLE", "sourceData": {"x509CertificateData": authority.pem}}
    anchor = api.create_trust_anchor(name="ca", source=source, enabled=True)["trustAnchor"]["trustAnchorArn"]
    crl = api.import_crl(name="list", crlData=authority.crl(1), trustAnchorArn=anchor, enabled=True)["crl"]["crlId"]
    profile = api.create_profile(name="app", roleArns=[f"arn:aws:iam::{ACCOUNT}:role/app"], durationSeconds=3600)["profile"]["profileId"]
    at = moment(cluster)
    api.update_crl(crlId=crl, crlData=authority.crl(1, 2))
    api.update_profile(profileId=profile, durationSeconds=900)
    plan = groups.run(cluster, EAST, "backup", "undo", "anywhere-profiles", f"crl/{crl}", "--at", at, "--dry-run")
    assert all(text in plan.stdout for text in ("from 900 to 3600 seconds", "revoked since are accepted again")), plan


def test_a_region_by_itself_restores_its_own_keys_and_secrets():
    with Cluster([EAST]) as cluster:
        backups.configure(cluster, EAST, target=cluster.data / "target")
        iam, kms, secrets = clients(cluster.start())
        root, key = iam.create_access_key()["AccessKey"], new_user(iam, "app")
        pay = kms.create_key()["KeyMetadata"]["KeyId"]
        kms.create_alias(AliasName="alias/pay", TargetKeyId=pay)
        secrets.create_secret(Name=NAME, SecretString="first", KmsKeyId="alias/pay")
        at = moment(cluster)
        delete_user(iam, "app")
        iam.delete_access_key(AccessKeyId=root["AccessKeyId"])
        secrets.delete_secret(SecretId=NAME)
        kms.delete_alias(AliasName="alias/pay")
        kms.schedule_key_deletion(KeyId=pay)
        assert undo(cluster, EAST, at, "everything")["done"]
        assert reads(cluster, NAME, key) == reads(cluster, NAME, (root["AccessKeyId"], root["SecretAccessKey"])) == {"first"}
        assert secrets.describe_secret(SecretId=NAME)["KmsKeyId"] == "alias/pay"


def test_secrets_under_mapped_keys_get_the_key_of_the_primary():
    with Cluster(REGIONS) as cluster:
        for region in REGIONS:
            backups.configure(cluster, region, target=cluster.data / "target")
        cluster.start()
        keys = {region: cluster.client(region, service="kms", retries=3).create_key()["KeyMetadata"]["Arn"] for region in REGIONS}
        groups.create(cluster, options=("--map-key", ",".join(f"{region}={key}" for region, key in keys.items())))
        secrets = cluster.client(EAST, retries=3)
        secrets.create_secret(Name=NAME, SecretString="first", KmsKeyId=keys[EAST])
        at = moment(cluster)
        secrets.delete_secret(SecretId=NAME, ForceDeleteWithoutRecovery=True)
        assert "recreated" in backups.backup(cluster.wait_idle(), WEST, "restore-secret", NAME, "--at", at)
        cluster.wait_idle()
        assert {region: cluster.client(region).describe_secret(SecretId=NAME)["KmsKeyId"] for region in REGIONS} == keys
        assert reads(cluster, NAME) == {"first"}


def test_the_backups_of_a_region_that_is_gone_serve(tmp_path):
    spare = "ap-south-1"
    private, public = backups.make_recovery_key(tmp_path)
    with Cluster([*REGIONS, spare]) as cluster:
        for region in cluster.regions:
            backups.configure(cluster, region, target=cluster.data / "target", recovery_key=public)
        groups.command(cluster.start(*REGIONS), EAST, "protect", "--without", spare)
        iam, kms, secrets = clients(cluster)
        key = new_user(iam, "app")
        pay = kms.create_key()["KeyMetadata"]["Arn"]
        secrets.create_secret(Name=NAME, SecretString="first", KmsKeyId=pay)
        secrets.create_secret(Name="app/gone", SecretString="gone", AddReplicaRegions=[{"Region": WEST}, {"Region": EUROPE}])
        groups.wait_settled(cluster, EAST, "all")
        at = moment(cluster)
        delete_user(iam, "app")
        secrets.put_secret_value(SecretId=NAME, SecretString="wrong")
        secrets.delete_secret(SecretId="app/gone", ForceDeleteWithoutRecovery=True)
        moment(cluster)
        root_key = shutil.copy(cluster.node_folder(WEST) / backups.ROOT_KEY, tmp_path)
        backups.burn(cluster, WEST)
        time.sleep(8)
        groups.command(cluster.start(spare), EAST, "protect", "--without", WEST)
        for region in (EAST, EUROPE, spare):
            groups.command(cluster, region, "region", "remove", WEST, "--force")
        groups.switchover(cluster, spare, "all")
        sites = [EAST, EUROPE, spare]

        backups.wait_safe(cluster, spare)
        assert "run the command on a node of that member, or add --of REGION" in backups.backup(
            cluster, spare, "restore-secret", NAME, "--at", at, fails=True)
        assert "--root-key FILE" in backups.backup(cluster, spare, "restore-secret", NAME, "--at", at, "--of", WEST, fails=True)
        assert "1 to change" in groups.run(cluster, EUROPE, "backup", "restore-secret", NAME, "--at", at, "--dry-run").stdout
        assert "1 changed" in backups.backup(cluster, spare, "restore-secret", NAME, "--at", at, "--of", WEST, "--root-key", root_key)
        report = undo(cluster, spare, at, "everything", "--of", WEST, "--recovery-key", str(private))
        assert report["plan"] == dict.fromkeys(["user/app", f"access-key/{key[0]}", "secret/app/gone"], "recreated")
        assert (reads(cluster, NAME, key, sites), reads(cluster, "app/gone", key, sites)) == ({"first"}, {"gone"})
        assert {row["Status"] for row in secrets.describe_secret(SecretId="app/gone")["ReplicationStatus"]} == {"InSync"}


def test_the_backups_of_a_member_that_was_behind_come_with_a_warning(cluster):
    for other in (EAST, WEST):
        set_links(cluster, EUROPE, other, True)
    clients(cluster)[2].put_secret_value(SecretId=NAME, SecretString="second")
    time.sleep(40)
    groups.command(cluster, EUROPE, "backup", "create")
    at = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + 1))
    time.sleep(2)
    for other in (EAST, WEST):
        set_links(cluster, EUROPE, other, False)
    moment(cluster)
    assert f"{EUROPE} was behind in failover group all" in groups.run(cluster, EUROPE, "backup", "undo", "--at", at, "--dry-run").stderr
    current = groups.run(cluster, WEST, "backup", "undo", "--at", at, "--dry-run")
    assert current.returncode == 0 and "behind" not in current.stderr and "Nothing has changed since then." in current.stdout


@contextlib.contextmanager
def absence(cluster, region, how):
    def set_all_links(is_cut):
        for other in set(REGIONS) - {region}:
            set_links(cluster, region, other, is_cut)
    cluster.kill(region) if how == "off" else set_all_links(True)
    yield
    cluster.start(region) if how == "off" else set_all_links(False)
    moment(cluster)


@pytest.mark.parametrize("how", ["off", "cut"])
@pytest.mark.parametrize("region", [EAST, EUROPE])
def test_the_backups_of_an_absent_site_come_with_a_warning(cluster, region, how):
    """The backup of the former primary still has that region as the primary. A site that was off has no log entry near the restored time."""
    moment(cluster)
    with absence(cluster, region, how):
        time.sleep(40)
        clients(cluster, via=WEST)[2].put_secret_value(SecretId=NAME, SecretString="second")
        at = now()
        time.sleep(2)
    for words in (("undo", "--dry-run"), ("restore-secret", NAME, "--dry-run")):
        warning = f"{region} was {'out of contact as the primary of' if region == EAST else 'behind in'} failover group all"
        assert warning in groups.run(cluster, region, "backup", *words, "--at", at).stderr
        current = groups.run(cluster, WEST, "backup", *words, "--at", at)
        assert (current.returncode, current.stderr) == (0, "")


def test_an_idle_site_was_not_behind(cluster):
    """An idle region commits the times of its heartbeats only every 20 seconds."""
    moment(cluster)
    time.sleep(30)
    times = []
    for _ in range(8):
        time.sleep(3)
        times.append(now())
    time.sleep(0.05)
    clients(cluster)[2].put_secret_value(SecretId=NAME, SecretString="a mistake")
    moment(cluster)
    for at in times:
        for region in EAST, EUROPE:
            plan = groups.run(cluster, region, "backup", "undo", "--at", at, "--dry-run")
            assert NAME in plan.stdout and plan.stderr == "", (region, at)


def test_a_primary_that_nobody_has_replaced_was_not_behind(cluster):
    moment(cluster)
    with absence(cluster, WEST, "off"):
        cluster.kill(EUROPE)
        time.sleep(40)
        at = now()
        time.sleep(2)
        cluster.start(EUROPE)
    current = groups.run(cluster, EAST, "backup", "undo", "--at", at, "--dry-run")
    assert (current.returncode, current.stderr) == (0, "")


def test_a_copy_of_the_identities_comes_with_a_warning():
    """No group tells the region how far its copy is behind. The advice restores the right that the copy has never had."""
    with Cluster([EAST, WEST]) as cluster:
        for region in cluster.regions:
            backups.configure(cluster, region, target=cluster.data / "target")
        iam, _, secrets = clients(cluster.start().wait_idle())
        secrets.create_secret(Name=NAME, SecretString="first")
        key = new_user(iam, "app", policy(deny("*")))
        time.sleep(3)
        moment(cluster)
        with absence(cluster, WEST, "off"):
            iam.put_user_policy(UserName="app", PolicyName="own", PolicyDocument=READ)
            time.sleep(40)
            at = now()
            time.sleep(2)
        delete_user(iam, "app")
        moment(cluster)
        said = groups.run(cluster, WEST, "backup", "undo", "user/app", "--at", at, "--dry-run").stderr
        assert f"{WEST} had only a copy of the identities" in said and f"use the backups of {EAST}" in said
        assert groups.run(cluster, WEST, "backup", "undo", "secrets", "--at", at, "--dry-run").stderr == ""
        done = groups.run(cluster, EAST, "backup", "undo", "user/app", "--at", at, "--yes")
        assert (done.returncode, done.stderr) == (0, "")
        await_reads(cluster, NAME, key, "first", [EAST])


def test_a_namesake_that_is_older_than_the_restored_time(cluster):
    """The member was behind for too short a time to get a warning. The advice for a real namesake would take the present user's rights."""
    iam, _, secrets = clients(cluster)
    new_user(iam, "app", policy(deny("*")))
    moment(cluster)
    with absence(cluster, EUROPE, "cut"):
        delete_user(iam, "app")
        new_user(iam, "app")
        secrets.delete_secret(SecretId=NAME, ForceDeleteWithoutRecovery=True)
        eventually(lambda: secrets.create_secret(Name=NAME, SecretString="second"), every=0.5)
        time.sleep(1)
        at = now()
        time.sleep(1)
    details = undo(cluster, EUROPE, at, "user/app", f"secret/{NAME}", status=1)["details"]
    assert "the backup lacks it at the restored time" in details["user/app"] and "another member's backups" in details["user/app"]
    assert "It was created at 20" in details[f"secret/{NAME}"]
    assert undo(cluster, WEST, at, "user/app", f"secret/{NAME}")["changes"] == []


def snapshot(iam):
    """Returns all that IAM says about the users, groups, roles, policies and instance profiles."""
    def sort(value):
        if isinstance(value, dict):
            return {key: sort(part) for key, part in value.items() if key not in ("ResponseMetadata", "UpdateDate")}
        return sorted(map(sort, value), key=str) if isinstance(value, list) else value
    found = {"profiles": iam.list_instance_profiles()["InstanceProfiles"], "providers": iam.list_open_id_connect_providers()}
    for kind in ("user", "group", "role"):
        for name in [entity[f"{kind.title()}Name"] for entity in getattr(iam, f"list_{kind}s")()[f"{kind.title()}s"]]:
            calls = [f"get_{kind}", f"list_{kind}_policies", f"list_attached_{kind}_policies"]
            calls += ["list_access_keys", "list_groups_for_user"] * (kind == "user")
            found[f"{kind}/{name}"] = [getattr(iam, call)(**{f"{kind.title()}Name": name}) for call in calls]
    for row in iam.list_policies(Scope="Local")["Policies"]:
        found[row["Arn"]] = [iam.get_policy(PolicyArn=row["Arn"]), iam.list_policy_versions(PolicyArn=row["Arn"])]
    return sort(found)


def change_at_random(iam, rng, steps, secrets):
    """Makes IAM calls, of which many are refused. `secrets` gets the secret of each new access key."""
    trust = policy({"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"AWS": ROOT}})
    for _ in range(steps):
        user, group, role, profile = ({f"{kind}Name": f"{kind.lower()}{rng.randrange(4)}"} for kind in ("User", "Group", "Role", "InstanceProfile"))
        name, document = f"policy{rng.randrange(4)}", {"PolicyDocument": policy(allow(f"secretsmanager:Get{rng.randrange(9)}"))}
        arn = {"PolicyArn": f"arn:aws:iam::{ACCOUNT}:policy/{name}"}
        kind, entity = rng.choice([("user", user), ("group", group), ("role", role)])
        call, members = rng.choice([
            ("create_user", user), ("create_group", group), ("create_role", {**role, "AssumeRolePolicyDocument": trust}),
            ("create_policy", {"PolicyName": name, **document}), ("create_instance_profile", profile), ("create_access_key", user),
            ("create_policy_version", {**arn, **document, "SetAsDefault": True}), ("delete_policy", arn), (f"delete_{kind}", entity),
            (f"attach_{kind}_policy", entity | arn), (f"detach_{kind}_policy", entity | arn), ("destroy", user), ("delete_instance_profile", profile),
            (f"put_{kind}_policy", {**entity, "PolicyName": "own", **document}), (f"delete_{kind}_policy", {**entity, "PolicyName": "own"}),
            ("add_user_to_group", user | group), ("remove_user_from_group", user | group), ("delete_user_permissions_boundary", user),
            ("put_user_permissions_boundary", {**user, "PermissionsBoundary": arn["PolicyArn"]}),
            ("add_role_to_instance_profile", profile | role), ("remove_role_from_instance_profile", profile | role),
            ("tag_user", {**user, "Tags": [{"Key": "team", "Value": name}]}),
            ("update_user", {**user, "NewUserName": f"user{rng.randrange(4)}"}),
            ("update_group", {**group, "NewGroupName": f"group{rng.randrange(4)}"}),
            ("create_open_id_connect_provider", {"Url": f"https://{name}.example.org", "ClientIDList": ["app"], "ThumbprintList": ["0" * 40]})])
        with contextlib.suppress(botocore.exceptions.ClientError):
            reply = delete_user(iam, user["UserName"]) if call == "destroy" else getattr(iam, call)(**members)
            if call == "create_access_key":
                secrets[reply["AccessKey"]["AccessKeyId"]] = reply["AccessKey"]["SecretAccessKey"]


def callers(cluster, secrets):
    """Returns the ARN for which each access key signs."""
    found = {}
    for key, secret in secrets.items():
        with contextlib.suppress(botocore.exceptions.ClientError):
            found[key] = cluster.client(EAST, service="sts", access_key=key, secret_key=secret).get_caller_identity()["Arn"]
    return found


@pytest.mark.parametrize("case", range(40 if IS_LONG else 4))
def test_any_changes_of_identities_are_undone_exactly(case):
    print(f"REDOUBT_SEED={SEED}")
    rng = random.Random(SEED + case)
    with Cluster([EAST]) as cluster:
        backups.configure(cluster, EAST, target=cluster.data / "target")
        iam, secrets = cluster.start().client(EAST, service="iam"), {}
        change_at_random(iam, rng, 150, secrets)
        for _ in range(3):
            before, at = (snapshot(iam), callers(cluster, secrets)), moment(cluster)
            change_at_random(iam, rng, 120, secrets)
            after, later = (snapshot(iam), callers(cluster, secrets)), moment(cluster)
            undo(cluster, EAST, at, "identities", "--remove", "all")
            assert (snapshot(iam), callers(cluster, secrets)) == before
            undo(cluster, EAST, later, "identities", "--remove", "all")
            assert (snapshot(iam), callers(cluster, secrets)) == after
