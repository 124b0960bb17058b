"""A restore or an import gives nobody access to a secret: its KMS key, policy, tags and replicas stay, or the secret is refused."""
import contextlib
import json
import os
import re
import subprocess

import pytest

import backups
import cloud_service
import groups
from cluster import BINARY, REGIONS, Cluster, eventually, wait_in_sync
from groups import EAST, EUROPE, WEST
from key_boundaries import Site, allow, deny, policy
from undoing import moment, protected, read, undo

pytestmark = [pytest.mark.simulated, pytest.mark.only_simulated, pytest.mark.usefixtures("fresh_hosts")]
READ, MISSING, DEFAULT = "secretsmanager:GetSecretValue", "ResourceNotFoundException", "alias/aws/secretsmanager"
READER = allow([READ, "kms:Decrypt"])
SHARED = {"StringEquals": {"aws:ResourceTag/share": "yes"}}
EITHER = pytest.mark.parametrize("site", ["regional", "protected"], indirect=True)


@contextlib.contextmanager
def regional():
    with Cluster(REGIONS) as cluster:
        backups.configure(cluster, EAST, target=cluster.data / "target")
        yield cluster.start().wait_idle()


@pytest.fixture(name="site")
def a_site(request):
    """Commands run in `node`, which is not the primary of a protected account."""
    is_protected = getattr(request, "param", "") == "protected"
    with protected() if is_protected else regional() as cluster:
        site = Site(cluster)
        site.node, site.holders = (WEST, REGIONS) if is_protected else (EAST, [EAST])
        site.secrets = cluster.client(EAST, retries=5)
        yield site


def mark(site):
    return moment(site.cluster, regions=site.holders)


def restore(site, at, *words, status=0):
    """Returns the rows by name."""
    mark(site)
    done = groups.run(site.cluster, site.node, "backup", "restore-secret", *words, "--at", at, "--json")
    assert done.returncode == status, done
    site.cluster.wait_idle()
    return {row["name"]: row for row in json.loads(done.stdout)["secrets"]}


def values(site, name):
    return {read(site.cluster.client(EAST, via=via, retries=3), name) for via in site.holders}


def erase(site, *names):
    for name in names:
        site.secrets.delete_secret(SecretId=name, ForceDeleteWithoutRecovery=True)


@EITHER
def test_a_restored_value_is_guarded_by_the_present_key(site):
    reader = site.user(READER)
    key, lax = site.key(EAST, refuses=[reader]), site.key(EAST)
    formerly = {"undone": {}, "restored": {}, "resealed": {}, "customer": {"KmsKeyId": lax}}
    for name, members in formerly.items():
        site.secrets.create_secret(Name=name, SecretString="first", **members)
    at = mark(site)
    site.secrets.update_secret(SecretId="resealed", KmsKeyId=key)
    for name in formerly:
        site.secrets.update_secret(SecretId=name, KmsKeyId=key, SecretString="second")
    mark(site)

    assert f"keeps its present KMS key, {key}" in undo(site.cluster, site.node, at, "secret/undone")["details"]["secret/undone"]
    restore(site, at, "restored", "resealed")
    restore(site, at, "customer", "--replace")
    assert {row["outcome"] for row in restore(site, at, "*").values()} == {"unchanged"}
    for name in formerly:
        assert values(site, name) == {"first"} and not reader.reads(name), name
        assert site.secrets.describe_secret(SecretId=name)["KmsKeyId"] == key
        site.secrets.put_secret_value(SecretId=name, SecretString="third")
        site.cluster.wait_idle()
        assert not reader.reads(name) and not reader.reads(name, VersionStage="AWSPREVIOUS"), name


@EITHER
def test_a_value_keeps_its_key_if_the_secret_has_the_default_key_now(site):
    writer = site.user(allow(["secretsmanager:*", "kms:*"]))
    key = site.key(EAST, refuses=[writer])
    for name in ("moved", "namesake"):
        site.secrets.create_secret(Name=name, SecretString="first", KmsKeyId=key)
    at = mark(site)
    erase(site, "namesake")
    assert writer.outcome("CreateSecret", Name="namesake", SecretString="second") == "ok"
    site.secrets.update_secret(SecretId="moved", KmsKeyId=DEFAULT, SecretString="second")
    site.kms[EAST].disable_key(KeyId=key)
    for name, row in restore(site, at, "*", "--into-namesakes", status=1).items():
        assert "enable-key" in row["note"] and values(site, name) == {"second"}
    site.kms[EAST].enable_key(KeyId=key)
    assert len(rows := restore(site, at, "*", "--into-namesakes")) == 2
    for name, row in rows.items():
        assert "keeps the default key" in row["note"] and values(site, name) == {"first"} and not writer.reads(name)


@EITHER
def test_a_deleted_secret_with_an_unusable_key_is_refused(site):
    reader = site.user(READER)
    key, other = site.key(EAST, refuses=[reader]), site.key(EAST, refuses=[reader])
    for name in ("one", "two"):
        site.secrets.create_secret(Name=name, SecretString="first", KmsKeyId=key)
    at = mark(site)
    erase(site, "one", "two")
    site.kms[EAST].disable_key(KeyId=key)
    note = restore(site, at, "one", "--deleted", status=1)["one"]["note"]
    assert "--into-namesakes --replace" in note and "enable-key" in note
    assert undo(site.cluster, site.node, at, "secrets", status=1)["plan"] == {"secret/one": "refused", "secret/two": "refused"}
    assert values(site, "one") == values(site, "two") == {MISSING}

    site.secrets.create_secret(Name="one", KmsKeyId=other)
    restore(site, at, "one", "--into-namesakes", "--replace")
    site.kms[EAST].enable_key(KeyId=key)
    restore(site, at, "two")
    for name in ("one", "two"):
        assert values(site, name) == {"first"} and not reader.reads(name)


def narrow(site):
    """Takes the access to three secrets from their readers. Returns a time before that, and the reader of each secret."""
    readers = {"untagged": site.user(allow(READ, Condition=SHARED)), "tagged": site.user(allow(READ), deny(READ, Condition=SHARED))}
    readers["denied"] = site.user(allow(READ))
    share = [{"Key": "share", "Value": "yes"}]
    for name in readers:
        site.secrets.create_secret(Name=name, SecretString="first", **{"Tags": share} if name == "untagged" else {})
    at = mark(site)
    assert all(reader.reads(name) for name, reader in readers.items())
    for name in readers:
        site.secrets.put_secret_value(SecretId=name, SecretString="second")
    site.secrets.untag_resource(SecretId="untagged", TagKeys=["share"])
    site.secrets.tag_resource(SecretId="tagged", Tags=share)
    site.secrets.put_resource_policy(SecretId="denied", ResourcePolicy=policy(deny(READ, Principal={"AWS": readers["denied"].arn})))
    mark(site)
    return at, readers


@EITHER
def test_tags_and_the_policy_return_only_on_request(site):
    at, readers = narrow(site)
    report = undo(site.cluster, site.node, at, "everything")
    assert "Not restored without --replace: its tags." in report["details"]["secret/untagged"]
    assert "Not restored without --replace: its resource policy." in report["details"]["secret/denied"]
    for name, reader in readers.items():
        assert values(site, name) == {"first"} and not reader.reads(name), name
    assert set(undo(site.cluster, site.node, at, "everything", "--dry-run")["plan"].values()) == {"kept"}

    details = undo(site.cluster, site.node, at, "everything", "--replace")["details"]
    assert "+ tag share=yes." in details["secret/untagged"] and "- tag share." in details["secret/tagged"]
    assert "- resource policy: Deny" in details["secret/denied"]
    assert all(reader.reads(name) for name, reader in readers.items())


@EITHER
def test_a_secret_that_was_restricted_and_then_deleted_is_refused(site):
    rekeyed = site.user(READER)
    key = site.key(EAST, refuses=[rekeyed])
    for name in ("rekeyed", "plain", "asked"):
        site.secrets.create_secret(Name=name, SecretString="first")
    at, readers = narrow(site)
    readers["rekeyed"] = rekeyed
    site.secrets.update_secret(SecretId="rekeyed", KmsKeyId=key, SecretString="second")
    site.secrets.put_secret_value(SecretId="plain", SecretString="second")
    site.secrets.tag_resource(SecretId="asked", Tags=[{"Key": "later", "Value": ""}])
    mark(site)
    erase(site, *readers, "plain", "asked")

    rows = restore(site, at, "*", status=1)
    assert {name for name, row in rows.items() if row["outcome"] != "refused"} == {"plain"}
    rows |= restore(site, at, "asked", "rekeyed", "--replace", status=1)
    assert values(site, "asked") == {"first"} and values(site, "rekeyed") == {MISSING}
    for name, reader in readers.items():
        restore(site, re.search(r"--at (\S+)", rows[name]["note"])[1], name)
        restore(site, at, name)
        assert values(site, name) == {"first"} and not reader.reads(name), name


def test_an_unreadable_log_may_hide_a_restriction(site):
    site.secrets.create_secret(Name="db", SecretString="first")
    at = mark(site)
    for value in ("second", "third"):
        site.secrets.put_secret_value(SecretId="db", SecretString=value)
        mark(site)
    copy = site.cluster.folder / "copy"
    backups.copy_target(site.cluster.data / "target", copy)
    max((copy / EAST).glob("log/*/*")).write_bytes(b"damaged")
    erase(site, "db")
    assert "Use --replace" in restore(site, at, "db", "--from", str(copy), status=1)["db"]["note"]
    restore(site, at, "db", "--from", str(copy), "--replace")
    assert values(site, "db") == {"first"}


def test_a_namesake_must_have_the_former_denials(site):
    reader = site.user(READER)
    site.secrets.create_secret(Name="db", SecretString="first")
    site.secrets.put_resource_policy(SecretId="db", ResourcePolicy=policy(deny(READ, Principal={"AWS": reader.arn})))
    at = mark(site)
    erase(site, "db")
    site.secrets.create_secret(Name="db", SecretString="second")
    assert "Add --replace" in restore(site, at, "db", "--into-namesakes", status=1)["db"]["note"]
    restore(site, at, "db", "--into-namesakes", "--replace")
    assert values(site, "db") == {"first"} and not reader.reads("db")


def test_a_removed_region_gets_no_replica(site):
    west, key = site.cluster.client(WEST), site.key(WEST)
    for name in ("kept", "deleted"):
        site.secrets.create_secret(Name=name, SecretString="first", AddReplicaRegions=[{"Region": WEST}])
        wait_in_sync(site.secrets, name, [WEST])
        west.update_secret(SecretId=name, KmsKeyId=key)
        eventually(lambda name=name: site.secrets.describe_secret(SecretId=name)["ReplicationStatus"][0].get("KmsKeyId") == key)
    at = mark(site)
    for name in ("kept", "deleted"):
        site.secrets.remove_regions_from_replication(SecretId=name, RemoveReplicaRegions=[WEST])
        site.secrets.put_secret_value(SecretId=name, SecretString="second")
    erase(site, "deleted")

    details = undo(site.cluster, EAST, at, "everything")["details"]
    for name in ("kept", "deleted"):
        assert f"Not restored without --replace: its replica in {WEST}." in details[f"secret/{name}"]
        assert (read(site.secrets, name), read(west, name)) == ("first", MISSING)
    details = undo(site.cluster, EAST, at, "everything", "--replace")["details"]
    for name in ("kept", "deleted"):
        assert f"+ replica in {WEST}" in details[f"secret/{name}"]
        assert (read(west, name), west.describe_secret(SecretId=name)["KmsKeyId"]) == ("first", key)


def test_a_cancelled_rotation_stays_off(site):
    version = site.secrets.create_secret(Name="db", SecretString="first")["VersionId"]
    function = f"arn:aws:lambda:{EAST}:123456789012:function:redoubt-single-user"
    site.secrets.rotate_secret(SecretId="db", ClientRequestToken=version, RotationLambdaARN=function, RotationRules={"AutomaticallyAfterDays": 30})
    at = mark(site)
    site.secrets.cancel_rotate_secret(SecretId="db")
    for words, is_on in (((), False), (("--replace",), True)):
        assert "rotation" in restore(site, at, "db", *words)["db"]["note"]
        assert site.secrets.describe_secret(SecretId="db")["RotationEnabled"] == is_on


def test_an_import_never_uses_the_default_key_in_place_of_a_customer_key(site):
    reader = site.user(READER)
    key = site.key(EAST, refuses=[reader])
    with cloud_service.Deployment() as service:
        def bring(*words, status=0):
            done = subprocess.run([BINARY, "import", "aws", *words, "--from", service.proxy.endpoint, "--config", site.cluster.config(EAST)],
                                  env=service.environment(), capture_output=True, text=True, timeout=120, check=False)
            assert done.returncode == status, done
            return done.stdout
        source = service.client()
        source.create_secret(Name="keyed", SecretString="first", KmsKeyId=service.client(service="kms").create_key()["KeyMetadata"]["Arn"])
        bring("keyed", "--dry-run", status=1)
        alias = re.search(r"create-alias --alias-name (\S+)", bring("keyed", status=1))[1]
        site.kms[EAST].create_alias(AliasName=alias, TargetKeyId=key)
        site.kms[EAST].disable_key(KeyId=key)
        bring("keyed", status=1)
        assert values(site, "keyed") == {MISSING}
        site.kms[EAST].enable_key(KeyId=key)
        bring("keyed")

        source.create_secret(Name="moved", SecretString="first")
        bring("moved")
        site.secrets.update_secret(SecretId="moved", KmsKeyId=key, SecretString="second")
        assert "keeps its present key" in bring("moved", "--replace")
    for name in ("keyed", "moved"):
        assert values(site, name) == {"first"} and not reader.reads(name), name


def test_an_import_adds_no_unguarded_or_removed_replica(site):
    """The source is another region of the deployment, so that the import knows the regions of its replicas."""
    west, europe = site.cluster.client(WEST), site.cluster.client(EUROPE)

    def bring(name, *words):
        keys = {"AWS_ACCESS_KEY_ID": site.cluster.access_key, "AWS_SECRET_ACCESS_KEY": site.cluster.secret_key}
        return subprocess.run([BINARY, "import", "aws", name, *words, "--from", site.cluster.endpoint(WEST), "--region", WEST, "--config",
                               site.cluster.config(EAST)], env=os.environ | keys, capture_output=True, text=True, timeout=120, check=True).stdout
    west.create_secret(Name="keyed", SecretString="first", AddReplicaRegions=[{"Region": EUROPE, "KmsKeyId": site.key(EUROPE)}])
    west.create_secret(Name="plain", SecretString="first", AddReplicaRegions=[{"Region": EUROPE}])
    eventually(lambda: read(europe, "keyed") == read(europe, "plain") == "first")
    assert f"Its replica in {EUROPE} has a customer key" in bring("keyed")
    bring("plain")
    assert [row["Region"] for row in site.secrets.describe_secret(SecretId="plain")["ReplicationStatus"]] == [EUROPE]
    site.secrets.remove_regions_from_replication(SecretId="plain", RemoveReplicaRegions=[EUROPE])
    west.put_secret_value(SecretId="plain", SecretString="second")
    assert "replicate-secret-to-regions" in bring("plain", "--replace")
    for name in ("keyed", "plain"):
        assert not site.secrets.describe_secret(SecretId=name).get("ReplicationStatus")
