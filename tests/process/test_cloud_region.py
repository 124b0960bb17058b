"""A peer region that is AWS Secrets Manager: its secrets are replicas here, and ours have replicas there, whatever happens on the way and whoever
else works there. The service is a deployment of its own, and moto (cloud_service.py)."""
import json
import pathlib
import re
import shutil
import subprocess
import threading
import time

import botocore.exceptions
import pytest

import groups
from cloud_service import HERE, REGION, Moto, Proxy, everywhere, open_places
from cluster import ACCOUNT, BINARY, Cluster, eventually, statuses, wait_in_sync

TAG = "redoubt:replica-of"
CHANGES = ("CreateSecret", "DeleteSecret", "PutSecretValue", "RestoreSecret", "TagResource", "UntagResource", "UpdateSecret",
           "UpdateSecretVersionStage")
MESSAGES = (pathlib.Path(__file__).resolve().parents[2] / "state/commands/link_message.def").read_text()
SEEN = "redoubt_cloud_last_seen_timestamp_seconds"


def region_command(cluster, verb, *arguments, node=HERE):
    done = subprocess.run([BINARY, "region", verb, *arguments, "--config", str(cluster.config(node))], text=True, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, timeout=60)
    assert done.returncode == 0, f"region {verb} {arguments}: {done.returncode}\n{done.stdout}"
    return done.stdout


def status_of(cluster, region=REGION):
    """The service's row of `redoubt region status`."""
    rows = json.loads(region_command(cluster, "status", "--json"))["regions"]
    return next((row for row in rows if row["region"] == region), {})


def value_of(client, name, **members):
    try:
        answer = client.get_secret_value(SecretId=name, **members)
        return answer.get("SecretString", answer.get("SecretBinary"))
    except client.exceptions.ResourceNotFoundException:
        return None


def wait_value(client, name, value):
    eventually(lambda: value_of(client, name) == value, what=f"{value} of {name}")


def facts(client, name):
    """What both sides of a replication have in common."""
    secret = client.describe_secret(SecretId=name)
    tags = {tag["Key"]: tag["Value"] for tag in secret.get("Tags", []) if tag["Key"] != TAG}
    labels = {version: set(stages) for version, stages in secret["VersionIdsToStages"].items() if stages}  # moto repeats some
    values = {version: value_of(client, name, VersionId=version) for version in labels}
    return secret.get("Description"), tags, labels, values


def change_everything(client, name, word):
    """A value, a version on trial, the labels, tags and the description."""
    versions = client.describe_secret(SecretId=name)["VersionIdsToStages"]
    old, *stable = [next((version for version, labels in versions.items() if label in labels), None) for label in ("AWSCURRENT", "stable")]
    client.put_secret_value(SecretId=name, SecretString=f"value {word}")
    client.put_secret_value(SecretId=name, SecretString=f"trial {word}", VersionStages=["trial"])
    client.update_secret_version_stage(SecretId=name, VersionStage="stable", MoveToVersionId=old, **(
        {"RemoveFromVersionId": stable[0]} if stable[0] else {}))
    client.tag_resource(SecretId=name, Tags=[{"Key": "word", "Value": word}, {"Key": f"only-{word}", "Value": ""}])
    client.update_secret(SecretId=name, Description=f"changed: {word}")


@pytest.fixture(scope="module", params=["alone", pytest.param("with_moto", marks=pytest.mark.tier_all)])
def places(request):
    with open_places(request.param == "with_moto") as opened:
        for place in opened:
            region_command(place.home, "add", REGION, "--address", place.service.address(name="app/*"))
        yield opened


# ---- here from there ----

@everywhere
def test_their_secrets_are_replicas_here(place):
    there, here = place.there, place.here
    here.create_secret(Name="app/ours", SecretString="ours")
    there.create_secret(Name="app/db", SecretString="first", Description="the database", Tags=[{"Key": "team", "Value": "blue"}])
    for name in ("app/ours", "app/scheduled", "app/gone", "others/db"):
        there.create_secret(Name=name, SecretString="theirs")
    there.create_secret(Name="app/bytes", SecretBinary=b"\x00\xff")
    for name, value in (("app/bytes", b"\x00\xff"), ("app/db", "first"), ("app/scheduled", "theirs"), ("app/gone", "theirs")):
        wait_value(here, name, value)
    assert value_of(here, "app/ours") == "ours" and value_of(here, "others/db") is None
    replica = here.describe_secret(SecretId="app/db")
    assert replica["ARN"] == there.describe_secret(SecretId="app/db")["ARN"].replace(REGION, HERE) and replica["PrimaryRegion"] == REGION
    with pytest.raises(botocore.exceptions.ClientError, match="replica"):
        here.put_secret_value(SecretId="app/db", SecretString="not here")

    change_everything(there, "app/db", "one")
    there.delete_secret(SecretId="app/scheduled")
    there.delete_secret(SecretId="app/gone", ForceDeleteWithoutRecovery=True)
    eventually(lambda: facts(here, "app/db") == facts(there, "app/db"), what="all changes")
    eventually(lambda: value_of(here, "app/scheduled") is None and value_of(here, "app/gone") is None, what="the end of two")
    there.restore_secret(SecretId="app/scheduled")
    there.untag_resource(SecretId="app/db", TagKeys=["only-one"])
    wait_value(here, "app/scheduled", "theirs")
    eventually(lambda: facts(here, "app/db") == facts(there, "app/db"), what="a change of a tag alone")
    assert value_of(here, "app/ours") == "ours", "a name of this region stays"

    before = place.proxy.counts()
    eventually(lambda: (place.proxy.counts() - before)["ListSecrets"] > 1, what="two looks")
    assert set(place.proxy.counts() - before) == {"ListSecrets"}, "one call tells that nothing has changed"


@everywhere
def test_reads_go_on_without_the_service(place):
    place.there.create_secret(Name="app/away", SecretString="before")
    wait_value(place.here, "app/away", "before")
    place.proxy.rule = lambda call: "cut"
    away = time.time()
    place.there.put_secret_value(SecretId="app/away", SecretString="after")
    place.home.kill(HERE)
    place.home.start()
    eventually(lambda: status_of(place.home).get("seen_ms", 0) > 0, every=0.2, what="the age of what is here")
    age = time.time() - away
    assert status_of(place.home)["seen_ms"] / 1000 > age - 0.01 and place.home.metric(HERE, SEEN) <= away
    assert re.search(r"is AWS Secrets Manager: its replicas are complete as of [\d.]+ m?s ago; ", region_command(place.home, "status"))
    assert value_of(place.here, "app/away") == "before"
    place.proxy.forget()
    wait_value(place.here, "app/away", "after")
    eventually(lambda: place.home.metric(HERE, SEEN) > away, what="its new age")


@everywhere
def test_credentials_are_renewed_in_their_file(place):
    place.proxy.rule = lambda call: "ExpiredTokenException" if call.key == place.service.key[0] else None
    place.there.create_secret(Name="app/renewed", SecretString="value")
    eventually(lambda: place.proxy.calls, what="a call")
    assert value_of(place.here, "app/renewed") is None
    place.service.write_key(place.service.next_key)
    wait_value(place.here, "app/renewed", "value")


@everywhere
def test_a_role_reads_another_account_within_a_budget(place):
    """The secrets come into an account of this region that the peer's address names."""
    theirs, proxy = place.service.client(place.service.other_key), Proxy(place.service.upstream)
    for i in range(35):
        theirs.create_secret(Name=f"role/{i}", SecretString="theirs")
    role, key = place.service.make_role()
    region_command(place.home, "add", "eu-central-2", "--address", place.service.address(
        proxy, name="role/*", role=role, role_endpoint=proxy.endpoint, account=ACCOUNT, credentials=place.service.write_key(key, "role"), calls=100))
    eventually(lambda: status_of(place.home, "eu-central-2").get("calls_today") == 100, every=0.3, what="the end of the budget")
    came = {secret["Name"] for secret in place.here.list_secrets(Filters=[{"Key": "name", "Values": ["role/"]}], MaxResults=100)["SecretList"]}
    assert len(proxy.calls) == 101 and proxy.counts()["AssumeRole"] == 1 and 30 < len(came) < 35
    assert {value_of(place.here, name) for name in came} == {"theirs"}
    region_command(place.home, "remove", "eu-central-2", "--force")
    proxy.close()


def test_names_that_a_failover_group_owns_are_reported(places):
    service = places[0].service
    places[0].there.create_secret(Name="owned/db", SecretString="theirs")
    with Cluster() as home:
        home.start()
        groups.command(home, HERE, "protect", "--yes")
        region_command(home, "add", "eu-central-2", "--address", service.address(name="owned/*", account=ACCOUNT))
        eventually(lambda: "A failover group owns this name" in region_command(home, "status"), what="the reason")
        assert "cloud_unreadable" in groups.run(home, HERE, "status", "--json").stdout
        region_command(home, "add", "eu-central-2", "--address", service.address(name="owned/*", account="444455556666"))
        eventually(lambda: "cloud_unreadable" not in groups.run(home, HERE, "status", "--json").stdout, what="the cure")
        eventually(lambda: "1 secret is a replica" in groups.run(home, HERE, "region", "remove", "eu-central-2").stderr, what="the replica")

        # The reason names a second cure.
        places[0].there.create_secret(Name="imported/db", SecretString="theirs")
        region_command(home, "add", "eu-central-3", "--address", service.address(name="imported/*", account=ACCOUNT))
        eventually(lambda: "or import the secret" in region_command(home, "status"), what="the reason")
        subprocess.run([BINARY, "import", "aws", "imported/*", "--from", places[0].proxy.endpoint, "--config", home.config(HERE)],
                       env=service.environment(), check=True, timeout=60)
        assert home.client(HERE).get_secret_value(SecretId="imported/db")["SecretString"] == "theirs"
        eventually(lambda: "cloud_unreadable" not in groups.run(home, HERE, "status", "--json").stdout, what="the cure")
        assert "rekey" not in region_command(home, "remove", "eu-central-3")


def test_replicas_stay_when_most_secrets_are_gone_at_once(places):
    """The file of credentials has another account's by now."""
    place, names = places[0], [f"many/{i}" for i in range(11)]
    proxy, credentials = Proxy(place.service.upstream), place.service.write_key(name="many")
    for name in names:
        place.there.create_secret(Name=name, SecretString="value")
    region_command(place.home, "add", "eu-central-2", "--address", place.service.address(proxy, name="many/*", credentials=credentials))
    for name in names:
        wait_value(place.here, name, "value")
    place.service.write_key(place.service.other_key, "many")
    proxy.rule = lambda call: "ExpiredTokenException" if call.key == place.service.key[0] else None
    eventually(lambda: "11 of 11 secrets are missing in AWS" in status_of(place.home, "eu-central-2").get("error", ""), every=0.3,
               what="a word on it")
    assert {value_of(place.here, name) for name in names} == {"value"}
    region_command(place.home, "remove", "eu-central-2", "--force")
    proxy.close()


# ---- there from here ----

def replicate(client, *names, force=False):
    for name in names:
        client.replicate_secret_to_regions(SecretId=name, AddReplicaRegions=[{"Region": REGION}], ForceOverwriteReplicaSecret=force)


@everywhere
def test_our_secrets_have_replicas_there(place):
    there, here = place.there, place.here
    here.create_secret(Name="ours/db", SecretString="first", Description="the database", Tags=[{"Key": "team", "Value": "blue"}])
    replicate(here, "ours/db")
    wait_in_sync(here, "ours/db", [REGION])
    assert facts(there, "ours/db") == facts(here, "ours/db")
    assert TAG in {tag["Key"] for tag in there.describe_secret(SecretId="ours/db")["Tags"]}

    may_go = threading.Event()
    place.proxy.rule = lambda call: None if call.operation not in CHANGES or may_go.wait(30) else "cut"
    change_everything(here, "ours/db", "one")
    eventually(lambda: any(call.operation in CHANGES for call in place.proxy.calls), what="a change on its way")
    assert statuses(here, "ours/db")[REGION][0] == "InProgress" and value_of(there, "ours/db") == "first"
    may_go.set()
    wait_in_sync(here, "ours/db", [REGION])
    assert facts(there, "ours/db") == facts(here, "ours/db"), "InSync means that the service has it"

    here.remove_regions_from_replication(SecretId="ours/db", RemoveReplicaRegions=[REGION])
    eventually(lambda: there.describe_secret(SecretId="ours/db").get("DeletedDate"), what="the end of the replica")
    change_everything(here, "ours/db", "two")
    replicate(here, "ours/db")
    wait_in_sync(here, "ours/db", [REGION])
    assert facts(there, "ours/db") == facts(here, "ours/db")


@everywhere
def test_the_key_is_the_one_that_the_link_asks_for(place):
    """Until it asks for another one, the key may be whichever somebody there has chosen."""
    there, here, kms = place.there, place.here, place.service.client(service="kms")
    for alias in ("alias/first", "alias/second", "alias/theirs"):
        kms.create_alias(AliasName=alias, TargetKeyId=kms.create_key()["KeyMetadata"]["KeyId"])

    def key():
        return there.describe_secret(SecretId="ours/key").get("KmsKeyId")

    def ask_for(alias):
        here.replicate_secret_to_regions(SecretId="ours/key", AddReplicaRegions=[{"Region": REGION, "KmsKeyId": alias}])
        wait_in_sync(here, "ours/key", [REGION])
    here.create_secret(Name="ours/key", SecretString="first")
    ask_for("alias/first")
    assert key().endswith("alias/first")
    ask_for("alias/second")
    assert key().endswith("alias/second")
    there.update_secret(SecretId="ours/key", KmsKeyId="alias/theirs")
    here.put_secret_value(SecretId="ours/key", SecretString="second")
    wait_in_sync(here, "ours/key", [REGION])
    assert key().endswith("alias/theirs") and value_of(there, "ours/key") == "second"


@everywhere
def test_force_keeps_the_key_of_the_secret_that_it_overwrites(place):
    """`redoubt region return` creates such links, which name no key."""
    there, here, name = place.there, place.here, "ours/overwritten"
    key = place.service.client(service="kms").create_key()["KeyMetadata"]["Arn"]
    there.create_secret(Name=name, SecretString="theirs", KmsKeyId=key)
    here.create_secret(Name=name, SecretString="first", AddReplicaRegions=[{"Region": REGION}], ForceOverwriteReplicaSecret=True)
    wait_in_sync(here, name, [REGION])
    here.put_secret_value(SecretId=name, SecretString="second")
    wait_in_sync(here, name, [REGION])
    assert there.describe_secret(SecretId=name).get("KmsKeyId") == key and value_of(there, name) == "second"
    assert len(there.list_secret_version_ids(SecretId=name, IncludeDeprecated=True)["Versions"]) == 3


@everywhere
def test_a_deleted_secret_keeps_its_name_until_it_is_given_away(place):
    """Its replica there has become a secret of its own, and has another value by now."""
    there, here, name = place.there, place.here, "app/returned"

    def look_twice():
        looks = place.proxy.counts()["ListSecrets"]
        eventually(lambda: place.proxy.counts()["ListSecrets"] > looks + 1, what="two looks")

    def stale():
        rows = json.loads(region_command(place.home, "rejoin", "--json"))["secrets"]
        return next((row for row in rows if row["name"] == name), None)
    here.create_secret(Name=name, SecretString="ours")
    replicate(here, name)
    wait_in_sync(here, name, [REGION])
    there.untag_resource(SecretId=name, TagKeys=[TAG])
    there.put_secret_value(SecretId=name, SecretString="theirs")
    eventually(lambda: statuses(here, name) == {}, what="the end of the link")
    row = stale()
    assert row["region"] == REGION and row["missed"] == 0 and abs(row["promoted_ms"] / 1000 - time.time()) < 60

    here.delete_secret(SecretId=name)
    there.put_secret_value(SecretId=name, SecretString="theirs again")
    look_twice()
    here.restore_secret(SecretId=name)
    assert value_of(here, name) == "ours"

    assert "earlier if a replica from AWS or an isolated region takes the name" in region_command(place.home, "rejoin", "--delete", name)
    eventually(lambda: here.describe_secret(SecretId=name).get("PrimaryRegion") == REGION, what="the replica of theirs")
    assert value_of(here, name) == "theirs again"


@everywhere
def test_what_a_region_has_lost_stays_there(place):
    """It goes back to a copy of its data. One replica has a newer change, and another one half of one."""
    there, here, home, names = place.there, place.here, place.home, ("back/whole", "back/half")
    copy = home.folder / "copy"
    for name in names:
        here.create_secret(Name=name, SecretString="first")
        replicate(here, name)
        wait_in_sync(here, name, [REGION])
    place.proxy.rule = lambda call: "cut" if call.operation in CHANGES else None
    here.put_secret_value(SecretId="back/half", SecretString="second")
    home.stop(HERE)
    shutil.copytree(home.node_data(HERE), copy, ignore=shutil.ignore_patterns("*.sock"))
    place.proxy.forget()
    home.start(HERE)
    for name in names:
        wait_in_sync(here, name, [REGION])
    here.put_secret_value(SecretId="back/whole", SecretString="lost")
    wait_in_sync(here, "back/whole", [REGION])
    place.proxy.forget()
    place.proxy.rule = lambda call: "ExpiredTokenException" if call.operation == "TagResource" and place.proxy.counts()["PutSecretValue"] else None
    here.put_secret_value(SecretId="back/half", SecretString="lost")
    eventually(lambda: value_of(there, "back/half") == "lost", what="half of a change")
    home.stop(HERE)
    shutil.rmtree(home.node_data(HERE))
    copy.rename(home.node_data(HERE))
    place.proxy.forget()
    home.start(HERE)
    for name in names:
        eventually(lambda name=name: statuses(here, name) == {REGION: ("Failed", message_of("LOST_CHANGE", name))}, what=f"a word on {name}")
        assert value_of(there, name) == "lost"


@everywhere
def test_a_promotion_waits_for_lists_that_are_behind(place):
    """A service whose lists may lack the changes of three seconds."""
    region, there = "ap-south-1", place.there
    there.create_secret(Name="late/db", SecretString="first")
    region_command(place.home, "add", region, "--address", place.service.address(name="late/*", lag=3))
    wait_value(place.here, "late/db", "first")
    began = time.time()
    said = region_command(place.home, "promote", region, "--force")
    assert time.time() - began > 3 and "Waiting for the changes" in said and "Promoted 1 replica from" in said
    region_command(place.home, "remove", region, "--force")


def message_of(verdict, name):
    """As link_message.def has it."""
    text = re.search(rf'(?m)^M\({verdict}, "(.*)"\)$', MESSAGES)[1]
    return text.replace("{name}", name).replace("{region}", REGION)


@everywhere
def test_what_others_change_there_is_told_and_stays(place):
    there, here = place.there, place.here

    def move_label(name):
        versions = there.describe_secret(SecretId=name)["VersionIdsToStages"]
        old, new = (next(version for version, labels in versions.items() if label in labels) for label in ("AWSPREVIOUS", "AWSCURRENT"))
        there.update_secret_version_stage(SecretId=name, VersionStage="AWSCURRENT", RemoveFromVersionId=new, MoveToVersionId=old)
    changes = {
        "value": lambda name: there.put_secret_value(SecretId=name, SecretString="of somebody else"),
        "label": move_label,
        "tag": lambda name: there.tag_resource(SecretId=name, Tags=[{"Key": "somebody", "Value": "else"}]),
        "description": lambda name: there.update_secret(SecretId=name, Description="of somebody else"),
        "deletion": lambda name: there.delete_secret(SecretId=name),
        "end": lambda name: there.delete_secret(SecretId=name, ForceDeleteWithoutRecovery=True),
    }
    names = {f"kept/{what}": change for what, change in changes.items()}
    for name in (*names, "kept/own"):
        here.create_secret(Name=name, SecretString="first", Description="ours")
        here.put_secret_value(SecretId=name, SecretString="second")
        replicate(here, name)
    there.create_secret(Name="kept/taken", SecretString="of somebody else")
    here.create_secret(Name="kept/taken", SecretString="first")
    replicate(here, "kept/taken")
    for name in (*names, "kept/own"):
        wait_in_sync(here, name, [REGION])
    for name, change in names.items():
        change(name)
    there.untag_resource(SecretId="kept/own", TagKeys=[TAG])
    for name in names:
        eventually(lambda name=name: statuses(here, name) == {REGION: ("Failed", message_of("CHANGED_THERE", name))}, what=f"a word on {name}")
    eventually(lambda: statuses(here, "kept/own") == {}, what="the end of a link whose replica has become a secret of its own")
    assert statuses(here, "kept/taken") == {REGION: ("Failed", message_of("NAME_TAKEN", "kept/taken"))}

    before = {name: facts(there, name) for name in ("kept/value", "kept/label", "kept/tag", "kept/description", "kept/own", "kept/taken")}
    for name in (*names, "kept/own", "kept/taken"):
        here.put_secret_value(SecretId=name, SecretString="third")
    looks = place.proxy.counts()["ListSecrets"]
    eventually(lambda: place.proxy.counts()["ListSecrets"] > looks, what="a look behind that")
    assert {name: facts(there, name) for name in before} == before, "nothing is overwritten"
    forced = [*names, "kept/taken"]
    if isinstance(place.service, Moto):
        forced.remove("kept/label")  # it has two current versions when one is put behind a move of the label
    replicate(here, *forced, force=True)
    for name in forced:
        wait_in_sync(here, name, [REGION])
        assert facts(there, name) == facts(here, name)


@everywhere
def test_what_others_put_in_the_midst_of_a_change_is_told(place):
    """Once the change has begun there, and cannot go on for a while. Once just before ours arrives: then theirs is the former value."""
    there, here, names = place.there, place.here, ("ours/stuck", "ours/raced")
    for name in names:
        here.create_secret(Name=name, SecretString="first")
        replicate(here, name)
        wait_in_sync(here, name, [REGION])

    def interfere(call):
        if call.operation == "PutSecretValue" and call.members["SecretId"] == "ours/stuck":
            return "ExpiredTokenException"
        if call.operation == "PutSecretValue" and call.members["SecretString"] == "second":
            there.put_secret_value(SecretId="ours/raced", SecretString="of others")
        return None
    place.proxy.rule = interfere
    here.put_secret_value(SecretId="ours/stuck", SecretString="second")
    eventually(lambda: place.proxy.counts()["PutSecretValue"], what="half of a change")
    there.put_secret_value(SecretId="ours/stuck", SecretString="of others")
    here.put_secret_value(SecretId="ours/raced", SecretString="second")
    for name in names:
        eventually(lambda name=name: statuses(here, name) == {REGION: ("Failed", message_of("CHANGED_THERE", name))}, what=f"a word on {name}")
    assert value_of(there, "ours/stuck") == value_of(there, "ours/raced", VersionStage="AWSPREVIOUS") == "of others"


@everywhere
def test_answers_that_are_lost_double_nothing(place):
    """The service has done each call when the connection ends, and hears it once more."""
    there, here, seen = place.there, place.here, set()

    def lose_first(call):
        what = (call.operation, json.dumps(call.members))
        return None if what in seen or seen.add(what) else "lose"
    place.proxy.rule = lose_first
    here.create_secret(Name="lost/db", SecretString="first")
    replicate(here, "lost/db")
    for word in ("one", "two"):
        wait_in_sync(here, "lost/db", [REGION])
        change_everything(here, "lost/db", word)
    wait_in_sync(here, "lost/db", [REGION])
    assert facts(there, "lost/db") == facts(here, "lost/db")
    versions = [{version["VersionId"] for version in client.list_secret_version_ids(SecretId="lost/db", IncludeDeprecated=True)["Versions"]}
                for client in (there, here)]
    assert versions[0] <= versions[1], "no version is there twice"


def test_a_kill_behind_each_call_loses_nothing(places):
    """The server dies when the service has done a change that it was told for the first time."""
    place, seen, may_go = places[0], set(), threading.Event()
    there, here = place.there, place.here

    def kill_once(call):
        what = (call.operation, json.dumps(call.members))
        assert may_go.wait(30)
        return None if call.operation not in CHANGES or what in seen or seen.add(what) else restart

    def restart():
        place.home.kill(HERE)
        place.home.start()

    def is_done():
        try:
            return statuses(here, "killed/db")[REGION][0] == "InSync"
        except (botocore.exceptions.ClientError, botocore.exceptions.ConnectionError, botocore.exceptions.HTTPClientError):
            return False  # just now it is dead
    place.proxy.forget()
    here.create_secret(Name="killed/db", SecretString="first", Description="the database")
    place.proxy.rule = kill_once
    replicate(here, "killed/db")
    change_everything(here, "killed/db", "one")
    may_go.set()
    eventually(is_done, what="a changed replica")
    assert facts(there, "killed/db") == facts(here, "killed/db") and len(seen) >= 7


def test_another_leader_goes_on_and_what_is_lost_is_promoted(places):
    service, there = places[0].service, places[0].there
    service.proxy.forget()
    with Cluster([HERE], nodes=3) as home:
        home.start()
        region_command(home, "add", REGION, "--address", service.address(name="nodes/*"))
        there.create_secret(Name="nodes/theirs", SecretString="first")
        leader = home.wait_leader(HERE)
        node = home.followers(HERE)[0]
        here = home.client(HERE, via=node)
        here.create_secret(Name="ours/nodes", SecretString="first")
        replicate(here, "ours/nodes")
        wait_in_sync(here, "ours/nodes", [REGION])
        wait_value(here, "nodes/theirs", "first")

        home.kill(leader)
        home.wait_leader(HERE, other_than=leader)
        there.put_secret_value(SecretId="nodes/theirs", SecretString="second")
        here.put_secret_value(SecretId="ours/nodes", SecretString="second")
        wait_value(here, "nodes/theirs", "second")
        wait_in_sync(here, "ours/nodes", [REGION])
        assert value_of(there, "ours/nodes") == "second"

        service.proxy.rule = lambda call: "cut"
        assert "Promoted 1 replica from" in region_command(home, "promote", REGION, "--force", "--at-once", node=node)
        here.put_secret_value(SecretId="nodes/theirs", SecretString="ours by now")
        assert value_of(here, "nodes/theirs") == "ours by now" and value_of(there, "nodes/theirs") == "second"


def test_each_of_many_peers_is_read(places):
    service, there = places[0].service, places[0].there
    service.proxy.forget()
    numbers = range(1, 13)
    with Cluster([HERE]) as home:
        home.start()
        for number in numbers:
            there.create_secret(Name=f"peers/{number}/db", SecretString=str(number))
            region_command(home, "add", f"aws-site-{number}", "--address", service.address(name=f"peers/{number}/*"))
        here = home.client(HERE)
        for number in numbers:
            wait_value(here, f"peers/{number}/db", str(number))


@everywhere
def test_values_are_nowhere_else(place):
    place.check_hidden("kept/value", "value one", "trial one", "not here")
