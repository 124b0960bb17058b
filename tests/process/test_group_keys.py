"""A KMS key that a failover group owns is one key in all members, and outlives any minority of them (replication/GROUPS.md)."""
import contextlib
import itertools
import json
import time

import botocore.credentials
import botocore.exceptions
import pytest

import groups
import simulator
import wire
from administrator import ask, make_user, records
from cluster import ACCOUNT, REGIONS, eventually
from feed import Watcher
from groups import EAST, EUROPE, GROUP, WEST
from key_boundaries import PAIRS, Site, User, allow, deny, policy
from test_group_clients import code_of, lose, update
from test_group_home import AUTOMATIC, OUTSIDE, deployment, findings, isolate, rebuild, settle, take_snapshot

pytestmark = pytest.mark.simulated

DENIED, DAY = "AccessDeniedException", 86400
WITH_KEYS = (*AUTOMATIC, "--take-keys")


def kms(cluster, via, signed=EAST):
    return cluster.client(signed, via=via, service="kms")


def create_key(cluster, via=EAST, signed=EAST, **members):
    return kms(cluster, via, signed).create_key(**members)["KeyMetadata"]["Arn"]


def arn_in(region, arn):
    return arn.replace(f":{EAST}:", f":{region}:")


def outcome(call, **members):
    try:
        call(**members)
    except botocore.exceptions.ClientError as error:
        return error.response["Error"]["Code"]
    return "ok"


def reads(cluster, name, regions=REGIONS, **members):
    """Returns the set of the values and errors that the members answer to a client of EAST."""
    def read(via):
        try:
            return cluster.client(EAST, via=via).get_secret_value(SecretId=name, **members)["SecretString"]
        except botocore.exceptions.ClientError as error:
            return error.response["Error"]["Code"]
    return set(map(read, regions))


def state_in(cluster, region, key):
    try:
        return kms(cluster, region, region).describe_key(KeyId=key.rpartition("/")[2])["KeyMetadata"]["KeyState"]
    except botocore.exceptions.ClientError as error:
        return error.response["Error"]["Code"]


def replace_east(cluster):
    update(cluster, "--add-region", OUTSIDE)
    update(cluster, "--remove-region", EAST)
    groups.wait_settled(cluster, WEST)


def harm(cluster, damage, put_back, repair=lambda: None):
    """Lets EAST lose its data, and waits until it has caught up."""
    if damage == "rebuild":
        rebuild(cluster, EAST)
    else:
        cluster.kill(EAST)
        put_back()
    cluster.start(EAST)
    eventually(lambda: groups.run(cluster, EAST, "failover-group", "show", GROUP).returncode == 0, what="the group")
    repair()
    settle(cluster, EAST)


def move_clocks(cluster, seconds):
    for host in (0, *map(cluster.simulated_host, cluster.regions)):
        simulator.set_clock(host, seconds)


@contextlib.contextmanager
def days_later(cluster, days, regions):
    """Stops all regions, and starts `regions` again on a later day."""
    for region in cluster.regions:
        if region in cluster.processes:
            cluster.kill(region)
        cluster.forget_time(region)
    move_clocks(cluster, days * DAY)
    try:
        cluster.start(*regions)
        yield
    finally:
        move_clocks(cluster, 0)


# ---- one key ----

@pytest.mark.also_real
def test_a_key_outlives_its_region_with_all_its_parts():
    with deployment(WITH_KEYS, regions=(*REGIONS, OUTSIDE), has_faults=False) as cluster:
        site, vias = Site(cluster), itertools.cycle(REGIONS)

        def balanced():
            return kms(cluster, next(vias))
        grantee, refused = site.user(allow("secretsmanager:*")), site.user(allow("*"))
        key = balanced().create_key(Description="apps", Tags=[{"TagKey": "team", "TagValue": "red"}])["KeyMetadata"]["Arn"]
        balanced().put_key_policy(KeyId=key, PolicyName="default", Policy=site.key_policy([refused]))
        balanced().create_alias(AliasName="alias/apps", TargetKeyId=key)
        grant = balanced().create_grant(KeyId=key, GranteePrincipal=grantee.arn, Operations=["Decrypt"])
        sealed = balanced().encrypt(KeyId="alias/apps", Plaintext=b"token")["CiphertextBlob"]
        for name in (key, "alias/apps"):
            cluster.client(EAST, via=next(vias)).create_secret(Name=f"app/{name[:3]}", SecretString="value", KmsKeyId=name)
        for number in range(3):
            balanced().create_alias(AliasName=f"alias/more-{number}", TargetKeyId=key)
        first_page = balanced().list_aliases(KeyId=key, Limit=2)
        created = first_page["Aliases"][0]["CreationDate"]
        groups.wait_settled(cluster, EAST)
        described = balanced().describe_key(KeyId=key)["KeyMetadata"]

        def check(via):
            client = kms(cluster, via)
            assert client.describe_key(KeyId="alias/apps")["KeyMetadata"] == described
            assert client.list_resource_tags(KeyId=key)["Tags"] == [{"TagKey": "team", "TagValue": "red"}]
            assert client.decrypt(CiphertextBlob=sealed, GrantTokens=[grant["GrantToken"]])["KeyId"] == key
            assert kms(cluster, via, via).decrypt(CiphertextBlob=sealed, KeyId=key)["KeyId"] == key
            assert [row["AliasName"] for row in client.list_aliases(KeyId=key, Marker=first_page["NextMarker"])["Aliases"]] == [
                "alias/more-1", "alias/more-2"]
            assert {"AliasName": "alias/apps", "AliasArn": key.replace(f"key/{described['KeyId']}", "alias/apps"),
                    "TargetKeyId": described["KeyId"], "CreationDate": created, "LastUpdatedDate": created} in client.list_aliases()["Aliases"]
            assert key in [row["KeyArn"] for row in client.list_keys()["Keys"]] and len(client.generate_random(NumberOfBytes=8)["Plaintext"]) == 8
            for name in (key, "alias/apps"):
                assert cluster.client(EAST, via=via).describe_secret(SecretId=f"app/{name[:3]}")["KmsKeyId"] == name
                assert [user.outcome("GetSecretValue", EAST, via, SecretId=f"app/{name[:3]}") for user in (grantee, refused)] == ["ok", DENIED]
            cluster.client(EAST, via=via).put_secret_value(SecretId="app/arn", SecretString=via)
        for via in REGIONS:
            check(via)
        lose(cluster, EAST)
        check(EUROPE)
        replace_east(cluster)
        check(OUTSIDE)

        assert f":{EAST}:" in create_key(cluster, OUTSIDE)
        forged = grant["GrantToken"].replace(grant["GrantId"], "0" * 64)
        assert code_of(kms(cluster, WEST).retire_grant, GrantToken=forged) == "InvalidGrantTokenException"
        kms(cluster, OUTSIDE).retire_grant(GrantToken=grant["GrantToken"])
        assert grantee.outcome("GetSecretValue", EAST, OUTSIDE, SecretId="app/arn") == DENIED
        assert {event["userIdentity"]["arn"] for event in records(cluster) if event["eventName"] == "RetireGrant"} == {site.root.arn}


def test_a_disabled_key_opens_nothing_in_any_member_and_stops_no_failover():
    """EUROPE is cut off, so it gets the key only after the secret's row, and already disabled."""
    with deployment(WITH_KEYS) as cluster:
        isolate(cluster, EUROPE)
        key = create_key(cluster)
        cluster.client(EAST).create_secret(Name="app/keyed", SecretString="value", KmsKeyId=key)
        for number in range(400):  # more than a page
            cluster.client(EAST).create_secret(Name=f"app/{number}", SecretString="x")
        kms(cluster, WEST).disable_key(KeyId=key)
        assert reads(cluster, "app/keyed", (EAST, WEST)) == {"DecryptionFailure"}
        cluster.spoil({})
        settle(cluster, EAST)
        assert reads(cluster, "app/keyed") == {"DecryptionFailure"}
        lose(cluster, EAST)
        assert reads(cluster, "app/keyed", (WEST, EUROPE)) == {"DecryptionFailure"}
        assert code_of(kms(cluster, EUROPE).encrypt, KeyId=key, Plaintext=b"x") == "DisabledException"
        kms(cluster, EUROPE).enable_key(KeyId=key)
        groups.wait_settled(cluster, WEST, without=[EAST])
        assert reads(cluster, "app/keyed", (WEST, EUROPE)) == {"value"}


def test_each_version_has_the_same_keys_in_every_member():
    with deployment(WITH_KEYS, regions=(*REGIONS, OUTSIDE), has_faults=False) as cluster:
        client, (first, second, third) = cluster.client(EAST, via=WEST), (create_key(cluster) for _ in range(3))
        kms(cluster, EAST).create_alias(AliasName="alias/apps", TargetKeyId=first)
        oldest = client.create_secret(Name="app/moved", SecretString="oldest", KmsKeyId="alias/apps")["VersionId"]
        kms(cluster, EAST).update_alias(AliasName="alias/apps", TargetKeyId=second)
        for value in ("previous", "current"):
            client.put_secret_value(SecretId="app/moved", SecretString=value)
        client.update_secret(SecretId="app/moved", KmsKeyId=third)  # the labelled versions now open with either key
        update(cluster, "--add-region", OUTSIDE)
        expected = [("DecryptionFailure", "current"), ("DecryptionFailure", "current"), ("DecryptionFailure", "DecryptionFailure")]
        for key, (old, new) in zip((first, third, second), expected):
            kms(cluster, WEST).disable_key(KeyId=key)
            groups.wait_settled(cluster, EAST)
            assert (reads(cluster, "app/moved", cluster.regions, VersionId=oldest), reads(cluster, "app/moved", cluster.regions)) == ({old}, {new})


def test_every_member_decides_as_the_signing_region_would():
    with deployment(WITH_KEYS, has_faults=False) as cluster:
        site, key = Site(cluster), create_key(cluster)
        site.secret("app/keyed", KmsKeyId=key)
        arn = site.root.call("DescribeSecret", SecretId="app/keyed").json["ARN"]
        secrets, everything = allow("secretsmanager:*"), allow("*")
        via_east = {"StringEquals": {"kms:ViaService": f"secretsmanager.{EAST}.amazonaws.com"}}
        in_context = {"StringEquals": {"kms:EncryptionContext:SecretARN": arn}}
        only_east = {(EAST, via) for via in REGIONS}
        for statement in (allow("kms:*", key), allow("kms:*", Condition=via_east), allow("kms:*", Condition=in_context)):
            assert site.user(secrets, statement).reads("app/keyed") == only_east, statement
        for statement in (deny("kms:*", key), deny("kms:*", arn_in(WEST, key)), deny("kms:*", Condition=via_east),
                          deny("kms:*", Condition=in_context)):
            assert site.user(everything, statement).reads("app/keyed") == set(), statement

        def calls(user, operation, **members):
            clients = {pair: cluster.client(*pair, service="kms", access_key=user.key[0], secret_key=user.key[1]) for pair in PAIRS}
            return {pair for pair, client in clients.items() if outcome(getattr(client, operation), **members) == "ok"}
        assert calls(site.user(allow("kms:*", key)), "encrypt", KeyId=arn_in(EUROPE, key), Plaintext=b"x") == only_east
        assert calls(site.user(everything, deny("kms:*", key)), "enable_key", KeyId=key.rpartition("/")[2]) == set()
        reserved = site.user(everything, deny("kms:CreateAlias", f"arn:aws:kms:{EAST}:{ACCOUNT}:alias/reserved"))
        assert calls(reserved, "create_alias", AliasName="alias/reserved", TargetKeyId=key) == set()

        groups.switchover(cluster, WEST)
        required = site.user(everything, deny("secretsmanager:CreateSecret", Condition={"StringNotEquals": {"secretsmanager:KmsKeyArn": key}}))
        banned = site.user(everything, deny("secretsmanager:CreateSecret", Condition={"StringEquals": {"secretsmanager:KmsKeyArn": key}}))
        assert required.outcome("CreateSecret", EAST, EUROPE, Name="app/required", SecretString="x", KmsKeyId=key) == "ok"
        assert {banned.outcome("CreateSecret", *pair, Name="app/banned", SecretString="x", KmsKeyId=key) for pair in PAIRS} == {DENIED}
        assert site.root.outcome("CreateSecret", Name="app/far", KmsKeyId=arn_in("sa-east-1", key)) == "InvalidParameterException"
        assert code_of(kms(cluster, WEST).describe_key, KeyId=arn_in("sa-east-1", key)) == "NotFoundException"


def test_another_account_uses_the_key_and_learns_of_no_alias():
    with deployment(WITH_KEYS, has_faults=False) as cluster:
        other, site = "999999999999", Site(cluster)
        stranger = User(site, "", make_user(str(cluster.config(EAST)), other, "stranger", {"p": json.loads(policy(allow("kms:*")))}))
        shared = create_key(cluster, Policy=policy(allow("kms:*", Principal={"AWS": [site.root.arn, f"arn:aws:iam::{other}:root"]})))
        private = create_key(cluster)
        kms(cluster, EAST).create_alias(AliasName="alias/existing", TargetKeyId=private)
        settle(cluster, EAST)

        def client(via):
            return cluster.client(EAST, via=via, service="kms", access_key=stranger.key[0], secret_key=stranger.key[1])

        def seen(alias):
            with pytest.raises(botocore.exceptions.ClientError, match=DENIED) as caught:
                client(WEST).describe_key(KeyId=f"arn:aws:kms:{EAST}:{ACCOUNT}:{alias}")
            return sorted(header for header in caught.value.response["ResponseMetadata"]["HTTPHeaders"] if header.startswith("x-redoubt"))
        assert seen("alias/existing") == seen("alias/missing0")
        lose(cluster, EAST)
        assert seen("alias/existing") == seen("alias/missing0")
        assert client(EUROPE).encrypt(KeyId=shared, Plaintext=b"x")["KeyId"] == shared
        assert code_of(client(EUROPE).encrypt, KeyId=private, Plaintext=b"x") == DENIED


def test_a_watcher_sees_no_keys():
    with deployment(None, has_faults=False) as cluster:
        assert groups.create(cluster, prefix="", options=AUTOMATIC)["takes_keys"]
        settle(cluster, EAST)
        watcher = Watcher(cluster.endpoint(EAST), EAST, botocore.credentials.Credentials(cluster.access_key, cluster.secret_key)).begin()
        cluster.client(EAST).create_secret(Name="keyed", SecretString="x", KmsKeyId=create_key(cluster))
        groups.wait_settled(cluster, EAST)
        watcher.endpoint = cluster.endpoint(WEST)
        assert list(watcher.poll()) == ["keyed"]


# ---- regional keys beside the group's ----

def test_existing_keys_stay_in_their_region_until_they_are_added():
    with deployment(None, has_faults=False) as cluster:
        site = Site(cluster)
        reader, operator = site.user(allow("secretsmanager:*")), site.user(allow("*"))
        key, other, guarded = site.key(EAST, "alias/apps"), site.key(EAST), site.key(EAST, refuses=[operator])
        site.kms[EAST].create_grant(KeyId=key, GranteePrincipal=reader.arn, Operations=["Decrypt"])
        sealed = site.kms[EAST].encrypt(KeyId=key, Plaintext=b"older than the group")["CiphertextBlob"]
        site.secret("app/old", KmsKeyId=key)
        site.key(WEST, "alias/apps")

        def create(*options):
            done = groups.run(cluster, EAST, "failover-group", "create", GROUP, "--regions", ",".join(REGIONS), *AUTOMATIC, *options)
            return done.stdout + done.stderr
        assert "--add-key" in create()
        assert f"{WEST} has that alias for a key of its own" in create("--add-key", key)
        site.kms[WEST].delete_alias(AliasName="alias/apps")
        assert "it is a multi-Region key" in create("--add-key", site.key(EAST, MultiRegion=True))
        assert "New KMS keys of the account belong to the group" in create("--add-key", "alias/apps")
        assert "exists already" in create("--add-key", "alias/apps")
        settle(cluster, EAST)
        assert [state_in(cluster, region, other) for region in REGIONS] == ["Enabled", "NotFoundException", "NotFoundException"]
        assert kms(cluster, WEST).describe_key(KeyId=other)["KeyMetadata"]["Arn"] == other
        assert code_of(kms(cluster, WEST).update_alias, AliasName="alias/apps", TargetKeyId=other) == "ValidationException"

        def add(name):
            return ask(cluster.endpoint(EAST), "UpdateFailoverGroup", operator.key, EAST, group=GROUP, add_keys=name)
        status, answer = add(guarded)
        assert status in (400, 403) and "kms:ReplicateKey" in json.dumps(answer) and state_in(cluster, WEST, guarded) == "NotFoundException"
        assert "Run the command in" in groups.run(cluster, WEST, "failover-group", "update", GROUP, "--add-key", other).stderr
        assert add(other)[0] == 200
        lose(cluster, EAST)
        assert kms(cluster, WEST).decrypt(CiphertextBlob=sealed)["Plaintext"] == b"older than the group"
        assert reader.outcome("GetSecretValue", EAST, EUROPE, SecretId="app/old") == "ok" and state_in(cluster, WEST, other) == "Enabled"
        assert code_of(kms(cluster, WEST).describe_key, KeyId=guarded) == "ServiceUnavailable"


def test_a_mapped_key_can_join_and_then_decides_in_every_member():
    with deployment(has_faults=False) as cluster:
        keys = {region: create_key(cluster, region, region) for region in REGIONS}
        update(cluster, "--map-key", ",".join(f"{region}={key}" for region, key in keys.items()))
        cluster.client(EAST).create_secret(Name="app/mapped", SecretString="value", KmsKeyId=keys[EAST])
        cluster.wait_idle()
        assert "group_keys_differ" not in findings(cluster, EAST)
        for region in (WEST, EUROPE):
            kms(cluster, region, region).disable_key(KeyId=keys[region])
        eventually(lambda: "group_keys_differ" in findings(cluster, EAST), every=1, what="the notice")
        groups.command(cluster, EAST, "failover-group", "update", GROUP, "--add-key", keys[EAST])
        assert state_in(cluster, WEST, create_key(cluster)) == "NotFoundException"
        assert reads(cluster, "app/mapped") == {"value"}
        eventually(lambda: "group_keys_differ" not in findings(cluster, EAST), every=1, what="the end of the notice")
        kms(cluster, WEST).disable_key(KeyId=keys[EAST])
        groups.wait_settled(cluster, EAST)
        assert reads(cluster, "app/mapped") == {"DecryptionFailure"}


def test_an_alias_of_the_group_does_not_capture_a_regional_one():
    with deployment(has_faults=False) as cluster:
        regional = create_key(cluster, WEST, WEST)
        kms(cluster, WEST, WEST).create_alias(AliasName="alias/west", TargetKeyId=regional)
        update(cluster, "--take-keys")
        cluster.wait_idle()
        key = create_key(cluster)
        assert code_of(kms(cluster, EAST).create_alias, AliasName="alias/west", TargetKeyId=key) == "AlreadyExistsException"
        kms(cluster, WEST).create_alias(AliasName="alias/group", TargetKeyId=key)
        assert code_of(kms(cluster, WEST, WEST).create_alias, AliasName="alias/group", TargetKeyId=regional) == "AlreadyExistsException"
        assert [row["AliasName"] for row in kms(cluster, EAST, WEST).list_aliases()["Aliases"] if "/aws/" not in row["AliasName"]] == [
            "alias/group", "alias/west"]
        done = groups.run(cluster, EAST, "failover-group", "create", "other", "--prefix", "other/", "--regions", f"{EAST},{WEST}", "--take-keys")
        assert "which only one group can do" in done.stdout


def test_the_keys_of_a_deleted_group_are_regional():
    with deployment(WITH_KEYS, has_faults=False) as cluster:
        key = create_key(cluster)
        cluster.client(EAST).create_secret(Name="app/keyed", SecretString="first", KmsKeyId=key)
        groups.command(cluster, EAST, "failover-group", "delete", GROUP)
        cluster.wait_idle()
        cluster.client(EAST).put_secret_value(SecretId="app/keyed", SecretString="second")
        cluster.wait_idle()
        kms(cluster, WEST, WEST).disable_key(KeyId=arn_in(WEST, key))
        assert [state_in(cluster, region, key) for region in REGIONS] == ["Enabled", "Disabled", "Enabled"]
        assert cluster.client(EUROPE).get_secret_value(SecretId="app/keyed")["SecretString"] == "second"


def test_a_majority_group_refuses_a_regional_key_also_while_a_member_is_down():
    with deployment(has_faults=False) as cluster:
        key = create_key(cluster)
        cluster.wait_idle()
        cluster.kill(EUROPE)
        assert code_of(cluster.client(EAST).create_secret, Name="app/keyed", SecretString="x", KmsKeyId=key) == "InvalidParameterException"


def create_shared_key(cluster):
    """Returns the id of a multi-Region key whose primary is in EAST."""
    key = kms(cluster, EAST).create_key(MultiRegion=True, Description="eastern", Tags=[{"TagKey": "a", "TagValue": "b"}])["KeyMetadata"]["KeyId"]
    for region in (WEST, EUROPE):
        kms(cluster, EAST).replicate_key(KeyId=key, ReplicaRegion=region)
    return key


@pytest.mark.parametrize("damage", ["snapshot", "rebuild"])
def test_a_member_gets_its_lost_multi_region_keys_back(damage):
    with deployment(has_faults=False) as cluster:
        site, put_back = Site(cluster), take_snapshot(cluster, EAST)
        client, refused, (key, disabled, doomed, plain) = site.kms[EAST], site.user(allow("*")), (create_shared_key(cluster) for _ in range(4))
        client.put_key_policy(KeyId=key, PolicyName="default", Policy=site.key_policy([refused]))
        client.create_alias(AliasName="alias/shared", TargetKeyId=key)
        client.create_grant(KeyId=key, GranteePrincipal=refused.arn, RetiringPrincipal=site.root.arn, Operations=["Decrypt"], Name="g")
        client.disable_key(KeyId=disabled)
        client.schedule_key_deletion(KeyId=doomed, PendingWindowInDays=7)
        site.secret("app/keyed", KmsKeyId="alias/shared")

        def describe():
            answers = (client.describe_key(KeyId="alias/shared"), client.list_grants(KeyId=key), client.list_resource_tags(KeyId=key),
                       client.get_key_policy(KeyId=key, PolicyName="default"))
            return [{name: value for name, value in answer.items() if name != "ResponseMetadata"} for answer in answers]

        def review():
            """A key that gives rights which its related keys do not give waits for its owner."""
            eventually(lambda: "NotFoundException" not in {state_in(cluster, EAST, name) for name in (key, disabled, plain)}, what="the keys")
            states = [state_in(cluster, EAST, name) for name in (key, disabled, doomed, plain)]
            assert states == ["Disabled", "Disabled", "NotFoundException", "Enabled"]
            client.enable_key(KeyId=key)
        before = describe()
        harm(cluster, damage, put_back, review)
        assert describe() == before
        assert reads(cluster, "app/keyed") == {"hush"} and refused.outcome("GetSecretValue", SecretId="app/keyed") == DENIED
        time.sleep(15)
        assert describe() == before and EAST in str(site.kms[WEST].describe_key(KeyId=key)["KeyMetadata"]["MultiRegionConfiguration"])
        groups.switchover(cluster, EAST)


@pytest.mark.only_simulated
def test_a_member_that_has_gone_back_can_soon_return_the_keys_of_another():
    with deployment(has_faults=False) as cluster:
        put_back, key = take_snapshot(cluster, WEST), create_shared_key(cluster)
        time.sleep(1)
        cluster.kill(WEST)
        put_back()
        cluster.start(WEST)
        time.sleep(3)
        cluster.kill(EUROPE)
        rebuild(cluster, EAST)
        cluster.start(EAST)
        eventually(lambda: state_in(cluster, EAST, key) == "Enabled", what="the key")


@pytest.mark.only_simulated
def test_a_deleted_replica_key_does_not_come_back_from_a_member_that_has_missed_the_deletion():
    with deployment(has_faults=False) as cluster:
        key = create_shared_key(cluster)
        cluster.wait_idle()
        cluster.kill(WEST)
        kms(cluster, EUROPE, EUROPE).schedule_key_deletion(KeyId=key, PendingWindowInDays=7)
        with days_later(cluster, 8, (EAST, EUROPE)):
            eventually(lambda: state_in(cluster, EUROPE, key) == "NotFoundException", seconds=90, every=1, what="the deletion")
            cluster.start(WEST)
            time.sleep(20)
            assert state_in(cluster, EUROPE, key) == "NotFoundException"


# ---- faults ----

def test_a_primary_that_is_cut_off_acknowledges_no_change_of_a_key():
    with deployment(WITH_KEYS) as cluster:
        site, key = Site(cluster), create_key(cluster)
        user = site.user(allow("secretsmanager:*"))
        site.secret("app/keyed", KmsKeyId=key)
        isolate(cluster, EAST)
        assert code_of(kms(cluster, EAST).create_grant, KeyId=key, GranteePrincipal=user.arn, Operations=["Decrypt"]) == "ServiceUnavailable"
        assert code_of(kms(cluster, EAST).create_alias, AliasName="alias/lost", TargetKeyId=key) == "ServiceUnavailable"
        assert code_of(kms(cluster, EAST).create_key) == "ServiceUnavailable"
        assert code_of(kms(cluster, EAST).update_key_description, KeyId=key, Description="lost") == "ServiceUnavailable"
        kms(cluster, WEST).tag_resource(KeyId=key, Tags=[{"TagKey": "kept", "TagValue": "yes"}])
        cluster.spoil({})
        settle(cluster, WEST)
        client = kms(cluster, EAST)
        assert user.reads("app/keyed") == set() and client.list_grants(KeyId=key)["Grants"] == []
        assert client.list_aliases(KeyId=key)["Aliases"] == [] and client.describe_key(KeyId=key)["KeyMetadata"]["Description"] == ""
        assert len(client.list_resource_tags(KeyId=key)["Tags"]) == 1
        eventually(lambda: groups.run(cluster, EAST, "status").returncode == 0, every=0.5, what="no problem")


def test_a_key_that_a_failover_has_lost_still_decrypts_in_its_region():
    with deployment(("--take-keys",)) as cluster:
        isolate(cluster, EAST)
        key = create_key(cluster)
        sealed = kms(cluster, EAST).encrypt(KeyId=key, Plaintext=b"only copy")["CiphertextBlob"]
        cluster.client(EAST).create_secret(Name="app/lost", SecretString="only copy", KmsKeyId=key)
        groups.failover(cluster, WEST)
        cluster.spoil({})
        groups.wait_settled(cluster, WEST)
        assert kms(cluster, EUROPE).decrypt(CiphertextBlob=sealed)["Plaintext"] == b"only copy"
        [conflict] = groups.command(cluster, EAST, "failover-group", "conflicts")["conflicts"]
        groups.switchover(cluster, EAST)
        groups.command(cluster, EAST, "failover-group", "update", GROUP, "--add-key", key)
        groups.command(cluster, EAST, "failover-group", "conflicts", "--restore", conflict["id"])
        groups.wait_settled(cluster, EAST)
        assert reads(cluster, "app/lost") == {"only copy"}


@pytest.mark.parametrize("damage", ["snapshot", "rebuild"])
def test_a_member_that_has_lost_data_gets_the_keys_back_and_revives_no_grant(damage):
    with deployment(has_faults=False) as cluster:
        site, older = Site(cluster), create_key(cluster)
        user = site.user(allow("secretsmanager:*"))
        grant = site.kms[EAST].create_grant(KeyId=older, GranteePrincipal=user.arn, Operations=["Decrypt"])
        put_back = take_snapshot(cluster, EAST)
        site.kms[EAST].revoke_grant(KeyId=older, GrantId=grant["GrantId"])
        groups.command(cluster, EAST, "failover-group", "update", GROUP, "--add-key", older, "--take-keys")
        for name, key in (("app/older", older), ("app/newer", create_key(cluster))):
            site.secret(name, KmsKeyId=key)
        harm(cluster, damage, put_back)
        assert reads(cluster, "app/older") == reads(cluster, "app/newer") == {"hush"} and user.reads("app/older") == set()
        groups.switchover(cluster, EAST)


def test_a_member_that_returns_to_the_group_forgets_its_own_grants_and_aliases():
    with deployment(("--take-keys",), has_faults=False) as cluster:
        site, key = Site(cluster), create_key(cluster)
        user = site.user(allow("secretsmanager:*"))
        site.kms[EAST].create_alias(AliasName="alias/shared", TargetKeyId=key)
        site.secret("app/keyed", KmsKeyId=key)
        update(cluster, "--remove-region", EUROPE, "--drop-name", EUROPE)
        eventually(lambda: groups.command(cluster, EUROPE, "failover-group", "list")["groups"] == [], what="the end of the membership")
        site.kms[EUROPE].create_grant(KeyId=arn_in(EUROPE, key), GranteePrincipal=user.arn, Operations=["Decrypt"])
        assert user.outcome("GetSecretValue", EUROPE, SecretId="app/keyed") == "ok"
        site.kms[EUROPE].create_alias(AliasName="alias/own", TargetKeyId=arn_in(EUROPE, key))
        update(cluster, "--add-region", EUROPE)
        assert user.reads("app/keyed") == set() and reads(cluster, "app/keyed") == {"hush"}
        assert [row["AliasName"] for row in site.kms[EUROPE].list_aliases(KeyId=key)["Aliases"]] == ["alias/shared"]


@pytest.mark.only_simulated
def test_a_member_that_is_behind_asks_the_primary_about_a_new_key():
    with deployment(WITH_KEYS, has_faults=False) as cluster:
        simulator.set_disk(cluster.simulated_host(EUROPE), 2.0)
        try:
            sealed = kms(cluster, EAST).encrypt(KeyId=create_key(cluster), Plaintext=b"new")["CiphertextBlob"]
            assert kms(cluster, EUROPE, EUROPE).decrypt(CiphertextBlob=sealed)["Plaintext"] == b"new"
        finally:
            simulator.set_disk(cluster.simulated_host(EUROPE))


# ---- rotation and deletion ----

def material_of(sealed):
    return sealed[1:5]  # storage/FORMAT.md


def call_newer(cluster, operation, key, via=WEST):
    """Calls an operation that Debian's boto3 does not know."""
    signer = wire.Signer(cluster, service="kms")
    return wire.call(cluster, operation, {"KeyId": key}, headers={"X-Amz-Target": f"TrentService.{operation}"}, signer=signer, region=via)


@pytest.mark.only_simulated
@pytest.mark.parametrize("is_due", [False, True])
def test_new_material_encrypts_only_when_another_member_has_it(is_due):
    with deployment(("--take-keys",)) as cluster, contextlib.ExitStack() as later:
        key = create_key(cluster)

        def encrypt():
            return kms(cluster, EAST).encrypt(KeyId=key, Plaintext=b"x")["CiphertextBlob"]
        kms(cluster, EAST).enable_key_rotation(KeyId=key)
        first = encrypt()
        groups.wait_settled(cluster, EAST)
        if is_due:
            later.enter_context(days_later(cluster, 366, REGIONS))
        isolate(cluster, EAST)
        if is_due:
            groups.failover(cluster, EAST)
        else:
            assert call_newer(cluster, "RotateKeyOnDemand", key, EAST).status == 200
        time.sleep(80)
        assert call_newer(cluster, "RotateKeyOnDemand", key, EAST).code == "ConflictException"
        assert material_of(encrypt()) == material_of(first)
        cluster.spoil({})
        second = eventually(lambda: material_of(sealed := encrypt()) != material_of(first) and sealed, every=0.05, what="new material")
        cluster.kill(EAST)
        assert [kms(cluster, WEST).decrypt(CiphertextBlob=sealed)["Plaintext"] for sealed in (first, second)] == [b"x"] * 2


def test_a_requested_rotation_completes_at_once():
    with deployment(WITH_KEYS, has_faults=False) as cluster:
        site, key = Site(cluster), create_key(cluster)
        site.secret("app/keyed", KmsKeyId=key)
        first = material_of(site.kms[EAST].encrypt(KeyId=key, Plaintext=b"x")["CiphertextBlob"])
        assert call_newer(cluster, "RotateKeyOnDemand", key).status == 200
        eventually(lambda: material_of(kms(cluster, EUROPE).encrypt(KeyId=key, Plaintext=b"x")["CiphertextBlob"]) != first, seconds=5)
        assert [row["RotationType"] for row in call_newer(cluster, "ListKeyRotations", key).json["Rotations"]] == ["ON_DEMAND"]
        assert reads(cluster, "app/keyed") == {"hush"}
        eventually(lambda: ["ON_DEMAND" in json.dumps(event) for event in records(cluster) if event["eventName"] == "RotateKey"] == [True])


@pytest.mark.only_simulated
def test_a_deleted_key_leaves_every_member_and_keeps_no_new_one_out():
    with deployment(WITH_KEYS, regions=(*REGIONS, OUTSIDE), has_faults=False) as cluster:
        site, key = Site(cluster), create_key(cluster)
        site.kms[EAST].create_alias(AliasName="alias/gone", TargetKeyId=key)
        site.kms[EAST].create_grant(KeyId=key, GranteePrincipal=site.root.arn, RetiringPrincipal=site.root.arn, Operations=["Decrypt"])
        site.secret("app/keyed", KmsKeyId=key)
        cluster.kill(EUROPE)
        kms(cluster, WEST).schedule_key_deletion(KeyId=key, PendingWindowInDays=7)
        with days_later(cluster, 8, (EAST, WEST, OUTSIDE)):
            eventually(lambda: state_in(cluster, WEST, key) == "NotFoundException", seconds=90, every=1, what="the deletion")
            cluster.start(EUROPE)
            update(cluster, "--add-region", OUTSIDE)
            primary = settle(cluster, EAST)["primary"]
            for region in cluster.regions:
                client = kms(cluster, region, region)
                assert key.rpartition("/")[2] not in str([client.list_keys(), client.list_aliases()])
                assert client.list_retirable_grants(RetiringPrincipal=site.root.arn)["Grants"] == []
            assert reads(cluster, "app/keyed", cluster.regions) == {"DecryptionFailure"}
            groups.switchover(cluster, OUTSIDE)
            cluster.client(EAST, via=WEST).update_secret(SecretId="app/keyed", KmsKeyId=create_key(cluster), SecretString="again")
            groups.wait_settled(cluster, primary)
            assert reads(cluster, "app/keyed", cluster.regions) == {"again"}


@pytest.mark.only_simulated
def test_a_cancelled_deletion_wins_over_a_deposed_primary_that_has_carried_it_out():
    with deployment(("--take-keys",)) as cluster:
        key = create_key(cluster)
        kms(cluster, EAST).create_alias(AliasName="alias/apps", TargetKeyId=key)
        cluster.client(EAST).create_secret(Name="app/keyed", SecretString="value", KmsKeyId="alias/apps")
        kms(cluster, WEST).schedule_key_deletion(KeyId=key, PendingWindowInDays=7)
        groups.wait_settled(cluster, EAST)  # the group has --acks 1, so the failover could lose the schedule
        isolate(cluster, EAST)
        groups.failover(cluster, WEST)
        kms(cluster, EUROPE).cancel_key_deletion(KeyId=key)
        kms(cluster, EUROPE).enable_key(KeyId=key)
        with days_later(cluster, 8, REGIONS):
            isolate(cluster, EAST)
            groups.failover(cluster, EAST)
            eventually(lambda: state_in(cluster, EAST, key) == "NotFoundException", seconds=90, every=1, what="the deletion")
            groups.failover(cluster, EUROPE)
            cluster.spoil({})
            groups.wait_settled(cluster, EUROPE)
            assert reads(cluster, "app/keyed") == {"value"} and kms(cluster, EAST).describe_key(KeyId="alias/apps")["KeyMetadata"]["Arn"] == key


def test_an_answer_repeats_the_arn_that_the_caller_has_named():
    """The AWS Encryption SDK stores the answer's ARN, and later decrypts only with a keyring that has the same one."""
    with deployment(options=WITH_KEYS) as cluster:
        created = create_key(cluster)
        for signed, named in itertools.product(REGIONS, (EAST, WEST)):
            client, arn = kms(cluster, signed, signed), arn_in(named, created)
            encrypted = client.encrypt(KeyId=arn, Plaintext=b"text")
            moved = client.re_encrypt(CiphertextBlob=encrypted["CiphertextBlob"], SourceKeyId=arn, DestinationKeyId=arn)
            answers = [encrypted, moved, client.decrypt(CiphertextBlob=encrypted["CiphertextBlob"], KeyId=arn),
                       client.generate_data_key(KeyId=arn, KeySpec="AES_256"),
                       client.generate_data_key_without_plaintext(KeyId=arn, KeySpec="AES_256")]
            assert {*(answer["KeyId"] for answer in answers), moved["SourceKeyId"], client.describe_key(KeyId=arn)["KeyMetadata"]["Arn"]} == {arn}
            assert client.encrypt(KeyId=arn.rpartition("/")[2], Plaintext=b"text")["KeyId"] == arn_in(signed, created)
