"""A client of a failover group keeps its signing region, its ARNs, its page tokens and its cursors, whichever member answers."""
import contextlib
import http.client
import http.server
import itertools
import json
import math
import subprocess
import sys
import threading
import time

import botocore.credentials
import botocore.exceptions
import pytest

import groups
import simulator
import wire
from cluster import ACCOUNT, BINARY, REGIONS, eventually
from feed import Watcher, credentials_of
from groups import EAST, EUROPE, GROUP, WEST
from test_group_automatic import both_ways, links
from test_group_home import AUTOMATIC, OUTSIDE, create_group, deployment, isolate, rebuild

pytestmark = pytest.mark.simulated


def code_of(call, **members):
    with pytest.raises(botocore.exceptions.ClientError) as caught:
        call(**members)
    return caught.value.response["Error"]["Code"]


def create_user(cluster, name, *statements):
    iam = cluster.client(EAST, service="iam")
    iam.create_user(UserName=name)
    iam.put_user_policy(UserName=name, PolicyName="p", PolicyDocument=json.dumps({"Version": "2012-10-17", "Statement": statements}))
    key = iam.create_access_key(UserName=name)["AccessKey"]
    groups.wait_settled(cluster, EAST, "@identities")
    return key


def client_of(cluster, key, region, via):
    return cluster.client(region, via=via, access_key=key["AccessKeyId"], secret_key=key["SecretAccessKey"],
                          session_token=key.get("SessionToken"))


def update(cluster, *options):
    return groups.command(cluster, WEST, "failover-group", "update", GROUP, *options)


def lose(cluster, region, survivor=WEST):
    cluster.kill(region)
    eventually(lambda: groups.show(cluster, survivor)["primary"] != region, what="another primary")
    groups.wait_settled(cluster, survivor, without=[region])


def test_a_limited_user_rolls_back_at_any_member_while_the_primary_is_cut_off():
    with deployment(options=(*AUTOMATIC, "--take-keys")) as cluster:
        key_id = cluster.client(EAST, service="kms").create_key()["KeyMetadata"]["KeyId"]
        east = cluster.client(EAST, retries=3)
        arn = east.create_secret(Name="app/keyed", SecretString="good", KmsKeyId=key_id)["ARN"]
        east.put_secret_value(SecretId=arn, SecretString="bad")
        operator = create_user(cluster, "operator", {"Effect": "Allow", "Resource": arn, "Action": [
            "secretsmanager:DescribeSecret", "secretsmanager:UpdateSecretVersionStage"]})
        reader = create_user(cluster, "reader", {"Effect": "Allow", "Resource": arn, "Action": "secretsmanager:DescribeSecret"})

        def roll_back(key, via):
            variables = {**cluster.environment(), "AWS_ACCESS_KEY_ID": key["AccessKeyId"], "AWS_SECRET_ACCESS_KEY": key["SecretAccessKey"]}
            words = [BINARY, "secret", "rollback", arn, "--endpoint", cluster.endpoint(via)]
            return subprocess.run(words, env=variables, capture_output=True, text=True, timeout=120)
        isolate(cluster, EAST)
        eventually(lambda: groups.show(cluster, WEST)["primary"] != EAST, what="another primary")
        groups.wait_settled(cluster, WEST, without=[EAST])
        assert roll_back(operator, EAST).returncode == 1
        assert "not authorized" in roll_back(reader, EUROPE).stderr
        assert roll_back(operator, EUROPE).returncode == 0

        cluster.spoil({})
        groups.wait_settled(cluster, WEST)
        assert {cluster.client(EAST, via=via).get_secret_value(SecretId=arn)["SecretString"] for via in REGIONS} == {"good"}


# ---- names ----

def test_clients_of_a_replaced_region_need_no_change():
    with deployment(regions=(*REGIONS, OUTSIDE), has_faults=False) as cluster:
        for region in cluster.regions:
            kms = cluster.client(region, service="kms")
            kms.create_alias(AliasName="alias/apps", TargetKeyId=kms.create_key()["KeyMetadata"]["KeyId"])
        arn, denied = (cluster.client(EAST).create_secret(Name=name, SecretString="old", KmsKeyId="alias/apps")["ARN"] for name in ("app/a", "app/b"))
        key = create_user(cluster, "app", {"Effect": "Allow", "Action": "*", "Resource": "*"}, {"Effect": "Deny", "Action": "*", "Resource": denied})
        lose(cluster, EAST)
        update(cluster, "--add-region", OUTSIDE)
        assert update(cluster, "--remove-region", EAST)["kept_names"] == [EAST]
        groups.wait_settled(cluster, WEST)

        def check(via):
            client = client_of(cluster, key, EAST, via)
            assert client.put_secret_value(SecretId=arn, SecretString=via)["ARN"] == arn
            assert client.get_secret_value(SecretId=arn)["SecretString"] == via
            assert client_of(cluster, key, via, via).get_secret_value(SecretId=arn)["SecretString"] == via
            created = client.create_secret(Name=f"app/{next(numbers)}", SecretString="new", KmsKeyId="alias/apps")["ARN"]
            assert f":{EAST}:" in created
            assert {arn, created} <= {row["ARN"] for row in client.list_secrets(Filters=[{"Key": "name", "Values": ["app/"]}])["SecretList"]}
            assert code_of(client.get_secret_value, SecretId="app/none") == "ResourceNotFoundException"
            assert code_of(client_of(cluster, key, via, via).get_secret_value, SecretId="app/b") == "AccessDeniedException"
        numbers = itertools.count()
        for via in (WEST, EUROPE, OUTSIDE):
            check(via)
        cluster.start(EAST)  # its outdated copies must not answer
        check(OUTSIDE)
        cluster.kill(EAST)
        groups.wait_settled(cluster, WEST, "@identities", without=[EAST])
        assert groups.run(cluster, OUTSIDE, "region", "remove", EAST, "--force").returncode == 0
        check(OUTSIDE)

        assert update(cluster, "--drop-name", EAST)["kept_names"] == []
        groups.wait_settled(cluster, WEST)
        assert code_of(cluster.client(WEST).get_secret_value, SecretId=arn) == "ResourceNotFoundException"
        assert "is not a former member" in groups.run(cluster, WEST, "failover-group", "update", GROUP, "--keep-name", EUROPE).stderr
        update(cluster, "--keep-name", EAST)
        assert cluster.client(WEST).get_secret_value(SecretId=arn)["SecretString"] == OUTSIDE
        assert f"former member {EAST}" in groups.run(cluster, WEST, "failover-group", "show", GROUP).stdout


def test_the_key_policy_of_a_lost_region_holds_in_members_that_never_heard_it():
    """Both users may read only through EAST, whose key refuses one of them. The keys of the other regions refuse nobody."""
    with deployment(regions=(*REGIONS, OUTSIDE), has_faults=False) as cluster:
        confined = {"Effect": "Allow", "Action": "secretsmanager:*", "Resource": f"arn:aws:secretsmanager:{EAST}:*"}
        any_key = {"Effect": "Allow", "Action": "kms:*", "Resource": "*"}
        keys = {name: create_user(cluster, name, confined, any_key) for name in ("welcome", "refused")}
        statements = [{"Effect": effect, "Action": "kms:*", "Resource": "*", "Principal": {"AWS": f"arn:aws:iam::{ACCOUNT}:{who}"}}
                      for effect, who in (("Allow", "root"), ("Deny", "user/refused"))]
        for region in cluster.regions:
            kms = cluster.client(region, service="kms")
            key = kms.create_key(Policy=json.dumps({"Version": "2012-10-17", "Statement": statements[:2 if region == EAST else 1]}))
            kms.create_alias(AliasName="alias/apps", TargetKeyId=key["KeyMetadata"]["KeyId"])
        cluster.client(EAST).create_secret(Name="app/keyed", SecretString="value", KmsKeyId="alias/apps")
        cluster.wait_idle()

        def check(via):
            welcome, refused = (client_of(cluster, keys[name], EAST, via) for name in ("welcome", "refused"))

            def is_served():
                assert code_of(refused.get_secret_value, SecretId="app/keyed") in ("ServiceUnavailable", "AccessDeniedException")
                with contextlib.suppress(botocore.exceptions.ClientError):
                    return welcome.get_secret_value(SecretId="app/keyed")["SecretString"] == "value"
            eventually(is_served, what=f"the value in {via}")
            assert is_served()
        lose(cluster, EAST)
        update(cluster, "--add-region", OUTSIDE)
        check(OUTSIDE)
        update(cluster, "--remove-region", EAST)
        groups.wait_settled(cluster, WEST)
        check(OUTSIDE)


def test_a_rebuilt_member_learns_the_kept_names():
    """It also learns that EAST had no key, so a user who is confined to that region may use the members' keys."""
    with deployment(regions=(*REGIONS, OUTSIDE), has_faults=False) as cluster:
        key = create_user(cluster, "app", {"Effect": "Allow", "Action": ["kms:*", "secretsmanager:*"],
                                           "Resource": ["arn:aws:kms:*", f"arn:aws:*:{EAST}:*"]})
        arn = cluster.client(EAST).describe_secret(SecretId="app/db")["ARN"]
        lose(cluster, EAST)
        update(cluster, "--add-region", OUTSIDE)
        update(cluster, "--remove-region", EAST)
        groups.wait_settled(cluster, WEST)
        rebuild(cluster, EUROPE)
        cluster.start(EUROPE)
        groups.wait_settled(cluster, WEST)
        assert cluster.client(EAST, via=EUROPE).get_secret_value(SecretId=arn)["SecretString"] == "first"

        for region in (WEST, EUROPE, OUTSIDE):
            kms = cluster.client(region, service="kms")
            kms.create_alias(AliasName="alias/apps", TargetKeyId=kms.create_key()["KeyMetadata"]["KeyId"])
        cluster.client(EAST, via=EUROPE).create_secret(Name="app/keyed", SecretString="value", KmsKeyId="alias/apps")
        time.sleep(10)  # the members send their copies of key policies every 10 seconds
        assert client_of(cluster, key, EAST, EUROPE).get_secret_value(SecretId="app/keyed")["SecretString"] == "value"


TRUST = json.dumps({"Version": "2012-10-17", "Statement": {"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"AWS": ACCOUNT}}})


def assume(cluster, key, role, region=EAST):
    sts = cluster.client(region, service="sts", access_key=key["AccessKeyId"], secret_key=key["SecretAccessKey"])
    return sts.assume_role(RoleArn=f"arn:aws:iam::{ACCOUNT}:role/{role}", RoleSessionName="test")["Credentials"]


@pytest.mark.only_simulated
def test_a_signing_region_that_is_behind_revives_no_credentials():
    """The disk of WEST hangs. That region still answers reads, but cannot store the revocations."""
    with deployment(has_faults=False) as cluster:
        iam = cluster.client(EAST, service="iam")
        iam.create_role(RoleName="app", AssumeRolePolicyDocument=TRUST)
        deleted, inactive = (create_user(cluster, name, {"Effect": "Allow", "Action": "*", "Resource": "*"}) for name in ("deleted", "inactive"))
        session = assume(cluster, deleted, "app")
        assert code_of(client_of(cluster, session, WEST, WEST).get_secret_value, SecretId="app/db") == "AccessDeniedException"
        client_of(cluster, deleted, WEST, WEST).get_secret_value(SecretId="app/db")
        simulator.set_disk(cluster.simulated_host(WEST), math.inf)
        try:
            iam.delete_access_key(UserName="deleted", AccessKeyId=deleted["AccessKeyId"])
            iam.update_access_key(UserName="inactive", AccessKeyId=inactive["AccessKeyId"], Status="Inactive")
            iam.delete_role(RoleName="app")
            time.sleep(2)
            for key, via in itertools.product((deleted, inactive, session), (EAST, EUROPE)):
                assert code_of(client_of(cluster, key, WEST, via).get_secret_value, SecretId="app/db") == "UnrecognizedClientException"
        finally:
            simulator.set_disk(cluster.simulated_host(WEST))


@pytest.mark.only_simulated
def test_a_deleted_key_is_refused_although_the_home_is_lost_at_once():
    """The members have applied the deletion, but have not polled for its record. They doubt only the keys that they have never had."""
    with deployment(options=(), has_faults=False) as cluster:
        key = create_user(cluster, "deleted", {"Effect": "Allow", "Action": "*", "Resource": "*"})
        time.sleep(2)
        cluster.client(EAST, service="iam").delete_access_key(UserName="deleted", AccessKeyId=key["AccessKeyId"])
        time.sleep(0.1)
        cluster.kill(EAST)
        cluster.kill(EUROPE)
        cluster.start(EUROPE)  # a restart skips revisions
        time.sleep(15)
        unknown = key | {"AccessKeyId": "AKIA" + "A" * 16}
        for region, via in itertools.product((EAST, WEST), (WEST, EUROPE)):
            assert code_of(client_of(cluster, key, region, via).list_secrets) == "UnrecognizedClientException"
        assert code_of(client_of(cluster, unknown, WEST, WEST).list_secrets) == "ServiceUnavailable"


@pytest.mark.only_simulated
def test_a_member_that_is_behind_asks_the_signing_region_about_new_credentials():
    with deployment(has_faults=False) as cluster:
        simulator.set_disk(cluster.simulated_host(EUROPE), math.inf)
        try:
            iam = cluster.client(EAST, service="iam")
            iam.create_user(UserName="new")
            iam.attach_user_policy(UserName="new", PolicyArn="arn:aws:iam::aws:policy/SecretsManagerReadWrite")
            key = iam.create_access_key(UserName="new")["AccessKey"]
            assert client_of(cluster, key, EAST, EUROPE).get_secret_value(SecretId="app/db")["SecretString"] == "first"
        finally:
            simulator.set_disk(cluster.simulated_host(EUROPE))


def test_a_home_that_is_cut_off_issues_no_session_for_a_role_that_only_it_has():
    with deployment() as cluster:
        iam = cluster.client(EAST, service="iam")
        iam.create_role(RoleName="old", AssumeRolePolicyDocument=TRUST)
        key = create_user(cluster, "app", {"Effect": "Allow", "Action": "*", "Resource": "*"})
        isolate(cluster, EAST)
        assert code_of(iam.create_role, RoleName="new", AssumeRolePolicyDocument=TRUST) == "ServiceUnavailable"
        assert iam.get_role(RoleName="new")["Role"]["RoleName"] == "new"
        with pytest.raises(botocore.exceptions.ClientError, match="has not reached a majority"):
            assume(cluster, key, "new")
        cluster.kill(EAST)
        cluster.start(EAST)  # it learns of the new home, but cannot get that home's identities
        with pytest.raises(botocore.exceptions.ClientError, match="has not reached a majority"):
            assume(cluster, key, "new")
        session = assume(cluster, key, "old")
        assert code_of(client_of(cluster, session, WEST, WEST).get_secret_value, SecretId="app/db") == "AccessDeniedException"


# ---- days of access ----

def days_in(cluster, region, name):
    """Returns the day of the secret, and the days of its versions by their labels."""
    client = cluster.client(region)
    versions = client.list_secret_version_ids(SecretId=name)["Versions"]
    return client.describe_secret(SecretId=name).get("LastAccessedDate"), {row["VersionStages"][0]: row.get("LastAccessedDate") for row in versions}


def test_the_day_of_a_read_outlives_the_member_that_answered():
    with deployment() as cluster:
        client = cluster.client(EAST)
        client.put_secret_value(SecretId="app/db", SecretString="second")
        client.create_secret(Name="app/unused", SecretString="x")
        client.create_secret(Name="outside", SecretString="x", AddReplicaRegions=[{"Region": WEST}])
        cluster.wait_idle()
        root = botocore.credentials.Credentials(cluster.access_key, cluster.secret_key)
        watcher = Watcher(cluster.endpoint(EAST), EAST, root, Prefix="app/").begin()
        cluster.kill(EUROPE)
        client.get_secret_value(SecretId="outside")
        cluster.client(WEST).get_secret_value(SecretId="app/db", VersionStage="AWSPREVIOUS")
        today, versions = read = days_in(cluster, WEST, "app/db")
        assert today is not None and versions == {"AWSCURRENT": None, "AWSPREVIOUS": today}
        eventually(lambda: days_in(cluster, EAST, "app/db") == read, what="the day in the primary")
        assert days_in(cluster, WEST, "outside")[0] is None

        cluster.kill(WEST)
        cluster.start(EUROPE)
        cluster.spoil({})
        eventually(lambda: days_in(cluster, EUROPE, "app/db") == read, what="the day in a member that has never heard the reader")
        assert days_in(cluster, EUROPE, "app/unused")[0] is None
        assert watcher.poll() == {}


@pytest.mark.only_simulated
def test_the_days_of_many_secrets_travel_in_pages():
    with deployment(has_faults=False) as cluster:
        names = [f"app/{i:03}" for i in range(300)]
        writer, reader = cluster.client(EAST), cluster.client(EUROPE)
        for name in names:
            writer.create_secret(Name=name, SecretString="x")
        groups.wait_settled(cluster, EAST)
        for name in names:
            reader.get_secret_value(SecretId=name)

        def read_names():
            pages = cluster.client(WEST).get_paginator("list_secrets").paginate(Filters=[{"Key": "name", "Values": ["app/"]}])
            return sorted(row["Name"] for page in pages for row in page["SecretList"] if "LastAccessedDate" in row)
        eventually(lambda: read_names() == names, every=1, what="the days of all secrets")


@pytest.mark.only_simulated
def test_a_day_of_a_wrong_clock_does_not_spread():
    with deployment(has_faults=False) as cluster:
        cluster.client(EAST).create_secret(Name="app/other", SecretString="x")
        groups.wait_settled(cluster, EAST)
        for shift in (10 * 86400, 0):
            for host in (0, cluster.simulated_host(WEST)):
                simulator.set_clock(host, shift)
            cluster.client(WEST).get_secret_value(SecretId="app/db" if shift else "app/other")
        today = eventually(lambda: days_in(cluster, EAST, "app/other")[0], what="the right day")
        assert days_in(cluster, WEST, "app/db")[0] > today
        assert days_in(cluster, EAST, "app/db") == (None, {"AWSCURRENT": None})


@pytest.mark.only_simulated
def test_a_member_stops_forwarding_to_a_node_whose_clock_is_wrong():
    with groups.deployment((EAST, WEST), nodes=3) as cluster:
        client = cluster.client(EAST, via=WEST, retries=3)
        for number, node in enumerate(cluster.nodes_of(EAST)):
            simulator.set_clock(cluster.simulated_host(node), -1200)
            time.sleep(10)
            client.create_secret(Name=f"app/{number}", SecretString="x")
            simulator.set_clock(cluster.simulated_host(node), 0)
            cluster.wait_ready(node)


# ---- page tokens ----

def test_a_list_continues_in_every_member():
    """The members get the secrets in different orders, because EUROPE is cut off while the oldest ones change."""
    with deployment() as cluster:
        east, names = cluster.client(EAST), [f"app/list/{number * 7 % 12}" for number in range(12)]
        isolate(cluster, EUROPE)
        for name in names:
            east.create_secret(Name=name, SecretString="first")
        for name in reversed(names[:6]):
            east.put_secret_value(SecretId=name, SecretString="second")
        versions = [east.put_secret_value(SecretId="app/db", SecretString=str(number))["VersionId"] for number in range(6)]
        cluster.spoil({})
        groups.wait_settled(cluster, EAST)
        filters = [{"Key": "name", "Values": ["app/list/"]}]

        def ask(operation, via, **members):
            """Debian's boto3 does not know SortBy."""
            return wire.call(cluster, operation, {"MaxResults": 2, **members}, signer=wire.Signer(cluster, region=EAST), region=via).json

        def walk(operation, member, field, vias, first=None, **members):
            found, page = [], first or {}
            for via in itertools.cycle(vias):
                found += [row[field] for row in page.get(member, [])]
                if page and "NextToken" not in page:
                    return found
                token = {"NextToken": page["NextToken"]} if page else {}
                page = ask(operation, via, **token, **members)
                assert member in page, page
        assert set(walk("ListSecretVersionIds", "Versions", "VersionId", REGIONS, SecretId="app/db", IncludeDeprecated=True)) > set(versions)
        queries = [{"SortBy": order, "SortOrder": direction, "Filters": filters} for direction in ("asc", "desc")
                   for order in ("created-date", "last-changed-date", "last-accessed-date", "name")]
        expected = [walk("ListSecrets", "SecretList", "Name", [EAST], **query) for query in queries]
        assert expected[0] == names and all(sorted(found) == sorted(names) for found in expected)
        firsts = [ask("ListSecrets", EAST, **query) for query in queries]
        lose(cluster, EAST)
        assert [walk("ListSecrets", "SecretList", "Name", (EUROPE, WEST), first, **query) for first, query in zip(firsts, queries)] == expected
        assert ask("ListSecrets", WEST, NextToken=firsts[0]["NextToken"], **queries[1])["__type"] == "InvalidNextTokenException"


# ---- cursors ----

class Roamer(Watcher):
    """A watcher behind a load balancer."""

    def __init__(self, cluster, credentials=None, via=EAST, **selection):
        super().__init__(cluster.endpoint(via), EAST, credentials or botocore.credentials.Credentials(cluster.access_key, cluster.secret_key),
                         **selection)
        self.cluster = cluster
        assert self.poll() == "reset"

    def at(self, member, wait=0):
        self.endpoint = self.cluster.endpoint(member)
        return self.poll(wait)


def remove(client, name):
    def is_gone():
        try:
            client.describe_secret(SecretId=name)
        except client.exceptions.ResourceNotFoundException:
            return True
    client.delete_secret(SecretId=name, ForceDeleteWithoutRecovery=True)
    eventually(is_gone, what=f"the removal of {name}")


@pytest.mark.also_real
def test_a_watch_continues_in_every_member():
    with deployment() as cluster:
        east = cluster.client(EAST)
        made = {name: east.create_secret(Name=f"app/{name}", SecretString="first") for name in ("tagged", "back", "scheduled", "removed", "again")}
        east.put_secret_value(SecretId="app/back", SecretString="second")
        key = create_user(cluster, "app", {"Effect": "Allow", "Action": "secretsmanager:GetSecretValue", "Resource": "*"})
        prefix, listed = Roamer(cluster, Prefix="app/"), Roamer(cluster, SecretIdList=[made["again"]["ARN"], "app/db"])
        reader = Roamer(cluster, credentials_of(key), SecretIdList=["app/tagged", "app/back"])
        groups.wait_settled(cluster, EAST)
        assert [prefix.at(member) for member in (WEST, EUROPE, EAST, WEST)] == [{}] * 4 and prefix.response["Roaming"]

        east.put_secret_value(SecretId="app/db", SecretString="second")
        for name in ("app/db", "app/tagged"):
            east.tag_resource(SecretId=name, Tags=[{"Key": "team", "Value": "a"}])
        east.update_secret_version_stage(SecretId="app/back", VersionStage="AWSCURRENT", MoveToVersionId=made["back"]["VersionId"],
                                         RemoveFromVersionId=east.get_secret_value(SecretId="app/back")["VersionId"])
        east.delete_secret(SecretId="app/scheduled")
        for name in ("app/removed", "app/again"):
            remove(east, name)
        east.create_secret(Name="app/again", SecretString="another secret")
        groups.wait_settled(cluster, EAST)
        assert prefix.at(EUROPE) == {"app/db": "Value", "app/tagged": "Metadata", "app/back": "Value", "app/scheduled": "Deleted",
                                     "app/removed": "Deleted", "app/again": "Value"}
        assert listed.at(WEST) == {made["again"]["ARN"]: "Deleted", "app/db": "Value"}
        assert reader.at(WEST) == {"app/back": "Value"}
        assert [watcher.at(EAST) for watcher in (prefix, listed, reader)] == [{}] * 3

        # A member that is behind the cursor waits.
        cluster.spoil(links(*both_ways((EAST, EUROPE)), cut=True))
        east.put_secret_value(SecretId="app/db", SecretString="third")
        assert [prefix.at(WEST, 5), prefix.at(EUROPE, 1), prefix.at(WEST)] == [{"app/db": "Value"}, {}, {}]
        cluster.spoil({})

        east.put_secret_value(SecretId="app/back", SecretString="before the loss")
        assert listed.at(EAST) == {"app/db": "Value"}
        lose(cluster, EAST)
        cluster.client(WEST).put_secret_value(SecretId="app/db", SecretString="after the loss")
        groups.wait_settled(cluster, WEST, without=[EAST])
        assert prefix.at(EUROPE) == {"app/back": "Value", "app/db": "Value"}
        assert listed.at(WEST) == {"app/db": "Value"}


def test_a_watcher_gets_many_changes_from_several_members():
    with deployment(()) as cluster:
        east, watcher, names = cluster.client(EAST), Roamer(cluster, Prefix="app/"), [f"app/{number}" for number in range(230)]
        for name in names:
            east.create_secret(Name=name, SecretString="first")
        east.tag_resource(SecretId=names[0], Tags=[{"Key": "team", "Value": "a"}])
        groups.wait_settled(cluster, EAST)
        first, second = watcher.at(WEST), watcher.at(EUROPE)
        assert first and second and first | second == dict.fromkeys(names, "Value") and watcher.at(EAST) == {}


def test_a_member_resets_a_watcher_if_it_cannot_tell_what_has_changed():
    with deployment(None, regions=(*REGIONS, OUTSIDE)) as cluster:
        east = cluster.client(EAST)
        cluster.client(OUTSIDE).create_secret(Name="app/foreign", SecretString="first", AddReplicaRegions=[{"Region": EUROPE}])
        cluster.wait_idle()
        create_group(cluster, ())
        east.create_secret(Name="app/tagged", SecretString="first", Tags=[{"Key": "team", "Value": "a"}])
        key = create_user(cluster, "app", {"Effect": "Allow", "Action": "secretsmanager:ListSecrets", "Resource": "*"},
                          {"Effect": "Allow", "Action": "secretsmanager:DescribeSecret", "Resource": f"arn:aws:secretsmanager:*:{ACCOUNT}:secret:*",
                           "Condition": {"StringEquals": {"aws:ResourceTag/team": "a"}}})
        by_tag = Roamer(cluster, credentials_of(key), Prefix="app/")
        remove(east, "app/tagged")
        groups.wait_settled(cluster, EAST)
        assert by_tag.at(WEST) == "reset", "only the removed secret's tags had shown it"

        watcher = Roamer(cluster, Prefix="app/d")
        isolate(cluster, EAST)
        east.put_secret_value(SecretId="app/db", SecretString="lost")
        assert watcher.at(EAST) == {"app/db": "Value"}
        cluster.kill(EAST)
        groups.failover(cluster, WEST)
        assert watcher.at(WEST) == "reset", "the failover has lost a change that the watcher has seen"

        assert [watcher.at(EUROPE), watcher.at(WEST)] == [{}, {}]
        whole = Roamer(cluster, via=WEST, Prefix="app/")
        assert whole.at(EUROPE) == "reset", "only that member has the replica from outside the group"


def open_balancer(cluster):
    """Returns a server that sends watches to EAST and WEST in turn, and all other requests to EUROPE."""
    watching = itertools.cycle((EAST, WEST))

    class Relay(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            member = next(watching) if self.headers.get("X-Amz-Target", "").endswith("WatchSecrets") else EUROPE
            connection = http.client.HTTPConnection(*wire.address(cluster, member))
            connection.request(self.command, self.path, self.rfile.read(int(self.headers.get("Content-Length", 0))), dict(self.headers))
            answer = connection.getresponse()
            self.send_response(answer.status)
            self.end_headers()
            self.wfile.write(answer.read())
            connection.close()
        do_GET = do_POST

        def log_message(self, *arguments):
            pass
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Relay)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return server


def test_a_program_gets_a_change_that_its_first_read_has_missed(tmp_path):
    with deployment(()) as cluster, open_balancer(cluster) as balancer:
        seen = tmp_path / "seen"
        program = f"import os, time; open({str(seen)!r}, 'w').write(os.environ['VALUE']); time.sleep(600)"
        command = [BINARY, "run", "--watch", "--endpoint", f"http://127.0.0.1:{balancer.server_port}", "--env", "VALUE=app/db", "--"]
        with subprocess.Popen([*command, sys.executable, "-c", program], env=cluster.environment()) as running:
            try:
                eventually(lambda: seen.exists() and seen.read_text() == "first")
                time.sleep(2)
                isolate(cluster, EUROPE)
                cluster.client(EAST).put_secret_value(SecretId="app/db", SecretString="second")
                time.sleep(1)
                assert seen.read_text() == "first"
                cluster.spoil({})
                eventually(lambda: seen.read_text() == "second", what="the new value in the program")
            finally:
                running.kill()


# ---- KMS keys ----

def test_a_key_that_no_majority_has_is_refused_before_the_write():
    with deployment(has_faults=False) as cluster:
        east, kms = cluster.client(EAST), cluster.client(EAST, service="kms")
        key = kms.create_key()["KeyMetadata"]["Arn"]
        kms.create_alias(AliasName="alias/local", TargetKeyId=key)
        for name in (key, "alias/local", kms.create_key(MultiRegion=True)["KeyMetadata"]["KeyId"]):
            assert code_of(east.create_secret, Name="app/keyed", SecretString="first", KmsKeyId=name) == "InvalidParameterException"
            assert code_of(east.update_secret, SecretId="app/db", KmsKeyId=name) == "InvalidParameterException"
        assert code_of(east.describe_secret, SecretId="app/keyed") == "ResourceNotFoundException"
        assert "KmsKeyId" not in east.describe_secret(SecretId="app/db")
        assert groups.run(cluster, EAST, "failover-group", "test", GROUP).returncode == 0

        others = {region: cluster.client(region, service="kms").create_key()["KeyMetadata"]["KeyId"] for region in (WEST, EUROPE)}
        update(cluster, "--map-key", ",".join(f"{region}={name}" for region, name in {EAST: "alias/local", **others}.items()))
        east.create_secret(Name="app/keyed", SecretString="first", KmsKeyId=key)
        lose(cluster, EAST)
        assert cluster.client(EUROPE).get_secret_value(SecretId="app/keyed")["SecretString"] == "first"
