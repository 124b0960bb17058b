"""The change feed, WatchSecrets, and `redoubt secret watch` (docs/reference/change-feed.md)."""
import concurrent.futures
import contextlib
import datetime
import http.server
import json
import pathlib
import queue
import re
import shutil
import signal
import subprocess
import sys
import threading
import time

import botocore.credentials
import pytest
from pytest_redoubt import Redoubt

from backups import backup, burn, configure, wait_safe
from cluster import ACCOUNT, BINARY, Cluster, eventually
from feed import Refused, Rotation, Watcher, credentials_of
from logins import post
from timing import assert_duration, within

US, EU, AP = "us-east-1", "eu-west-1", "ap-south-1"
THEIRS, THEIR_KEY = "999999999999", {"AccessKeyId": "AKIATHEIRS", "SecretAccessKey": "the-secret-of-another-root"}
GET, DESCRIBE, LIST = (f"secretsmanager:{name}" for name in ("GetSecretValue", "DescribeSecret", "ListSecrets"))


def allow(action, resource="*", **more):
    return {"Effect": "Allow", "Action": action, "Resource": resource, **more}


def policy(*statements):
    return json.dumps({"Version": "2012-10-17", "Statement": list(statements)})


def arn_pattern(name):
    return f"arn:aws:secretsmanager:*:*:secret:{name}-??????"


def refusal(call, *args):
    with pytest.raises(Refused) as caught:
        call(*args)
    return caught.value


class Site:
    """One node, whose metrics show when a watcher waits."""

    def __init__(self, cluster):
        self.cluster, self.secrets, self.iam = cluster, cluster.client(US), cluster.client(US, service="iam")
        self.root = botocore.credentials.Credentials(cluster.access_key, cluster.secret_key)

    def create(self, *names, **members):
        return [self.secrets.create_secret(Name=name, SecretString="hush-1", **members)["ARN"] for name in names]

    def put(self, name, **members):
        return self.secrets.put_secret_value(SecretId=name, SecretString="hush-2", **members)["VersionId"]

    def tag(self, name, value="x"):
        self.secrets.tag_resource(SecretId=name, Tags=[{"Key": "team", "Value": value}])

    def remove(self, name):
        self.secrets.delete_secret(SecretId=name, ForceDeleteWithoutRecovery=True)

    def grant(self, user, *statements):
        self.iam.put_user_policy(UserName=user, PolicyName="p", PolicyDocument=policy(*statements))

    def user(self, name, *statements):
        self.iam.create_user(UserName=name)
        if statements:
            self.grant(name, *statements)
        return credentials_of(self.iam.create_access_key(UserName=name)["AccessKey"])

    def watcher(self, credentials=None, **selection):
        return Watcher(self.cluster.endpoint(US), US, credentials or self.root, **selection)

    def metric(self, name):
        return self.cluster.metric(US, f"redoubt_feed_{name}") or 0

    def waiting(self, n):
        eventually(lambda: self.metric("watchers") == n, what=f"{n} waiting watchers")

    def records(self):
        lines = (self.cluster.node_data(US) / "audit" / "events.log").read_text().splitlines()
        return [json.loads(line) for line in lines if '"WatchSecrets"' in line]


@pytest.fixture(scope="module")
def site():
    with Cluster([US]) as cluster:
        with open(cluster.data / "credentials", "a", encoding="ascii") as file:
            file.write(f"{THEIR_KEY['AccessKeyId']} {THEIR_KEY['SecretAccessKey']} {THEIRS}\n")
        yield Site(cluster.start())


def test_changes_are_named_once_and_without_values(site):
    first, _ = site.create("a/one", "a/two")
    listed, prefixed = site.watcher(SecretIdList=[first, "a/two", "a/later"]).begin(), site.watcher(Prefix="a/").begin()
    n_records = len(site.records())
    site.secrets.get_secret_value(SecretId="a/one")
    site.create("other")
    assert listed.poll() == prefixed.poll() == {}
    assert len(site.records()) == n_records

    site.put("a/one")
    site.tag("a/one")
    site.tag("a/two")
    site.create("a/later")
    assert listed.poll() == {first: "Value", "a/two": "Metadata", "a/later": "Value"}
    assert prefixed.poll() == {"a/one": "Value", "a/two": "Metadata", "a/later": "Value"}
    record = site.records()[-1]
    assert record["requestParameters"] == {"prefix": "a/", "waitSeconds": 0}
    assert record["responseElements"]["changes"][0] == {"secretId": "a/one", "type": "Value"}
    assert "hush" not in json.dumps([prefixed.response, record]) and prefixed.cursor not in json.dumps(record)

    site.secrets.delete_secret(SecretId="a/two")
    assert prefixed.poll() == {"a/two": "Deleted"}
    site.secrets.restore_secret(SecretId="a/two")
    site.remove("a/one")
    assert listed.poll() == {"a/two": "Value", first: "Deleted"}
    site.create("a/one")
    assert listed.poll() == {}, "the ARN names the removed secret"


def test_a_change_that_was_undone_is_reported(site):
    site.create("undone")
    old = site.secrets.get_secret_value(SecretId="undone")["VersionId"]
    watcher = site.watcher(SecretIdList=["undone"]).begin()
    new = site.put("undone")
    site.secrets.update_secret_version_stage(SecretId="undone", VersionStage="AWSCURRENT", MoveToVersionId=old, RemoveFromVersionId=new)
    assert watcher.poll() == {"undone": "Value"}


def test_a_write_wakes_only_its_watchers_and_a_disconnect_releases_the_rest(site):
    site.create("w/x", "w/xy", "w/z")
    woken = [site.watcher(**selection).begin().send() for selection in ({"SecretIdList": ["w/z", "w/x"]}, {"Prefix": "w/x"}, {})]
    others = [site.watcher(**selection).begin().send(300) for selection in ({"SecretIdList": ["w/xy"]}, {"Prefix": "w/xy"})]
    site.waiting(5)
    wakeups = site.metric("wakeups_total")
    site.put("w/x")
    with within(1, "the event"):
        assert [watcher.receive() for watcher in woken] == [{"w/x": "Value"}] * 3
    assert site.metric("wakeups_total") == wakeups + 3 and site.metric("watchers") == 2
    for watcher in others:
        watcher.connection.close()
    site.waiting(0)


@pytest.mark.slow
def test_a_long_backlog_comes_in_pages(site):
    watcher, names = site.watcher(Prefix="many/").begin(), [f"many/{i}" for i in range(210)]
    site.create(*names)
    pages = list(iter(watcher.poll, {}))
    assert len(pages) > 1 and [name for page in pages for name in page] == names


def test_bad_requests_and_foreign_cursors(site):
    for selection, words in [({"SecretIdList": ["a"], "Prefix": "a"}, "not both"), ({"Prefix": "a*"}, "no wildcards"),
                             ({"SecretIdList": []}, "secretIdList"),
                             ({"SecretIdList": ["a b"]}, "Invalid name"), ({"SecretIdList": [f"s{i}" for i in range(257)]}, "256"),
                             ({"Prefix": "a", "Padding": "x" * 200_000}, "at most 196608 bytes"),
                             ({"SecretIdList": [f"arn:aws:secretsmanager:{EU}:{ACCOUNT}:secret:a-AbCdEf"]}, "region that its ARN names")]:
        error = refusal(site.watcher(**selection).poll)
        assert error.status == 400 and words in error.message
    assert "600" in refusal(site.watcher().poll, 601).message
    site.watcher(SecretIdList=[f"arn:aws:secretsmanager:{US}:{ACCOUNT}:secret:{i:0512}-AbCdEf" for i in range(256)]).begin()
    watcher = site.watcher(SecretIdList=["a", "b"]).begin()
    cursor = watcher.cursor
    for watcher.selection, watcher.cursor, expected in [({"SecretIdList": ["b", "a"]}, cursor, {}), ({"SecretIdList": ["a"]}, cursor, "reset"),
                                                        ({"Prefix": "a"}, cursor, "reset"), ({"SecretIdList": ["a", "b"]}, "nonsense", "reset")]:
        assert watcher.poll() == expected


def test_a_reader_learns_only_what_reading_would_show(site):
    site.create("r/db", "r/other")
    reader = site.user("reader", allow(GET, arn_pattern("r/db"), Condition={"StringEquals": {"secretsmanager:VersionStage": "AWSCURRENT"}}))
    for selection in ({"SecretIdList": ["r/db", "r/other"]}, {"SecretIdList": ["r/missing"]}, {"Prefix": "r/db"}):
        assert refusal(site.watcher(reader, **selection).poll).code == "AccessDeniedException"
    watcher = site.watcher(reader, SecretIdList=["r/db"]).begin()
    site.tag("r/db")
    site.put("r/db", VersionStages=["AWSPENDING"])
    assert watcher.poll() == {}
    site.put("r/db")
    assert watcher.poll() == {"r/db": "Value"}
    site.remove("r/db")
    assert watcher.poll() == {"r/db": "Deleted"}
    # The reader's policy still covers the name, so GetSecretValue would show that the secret is missing, and later that it exists again.
    assert watcher.poll() == {}
    site.create("r/db")
    assert watcher.poll() == {"r/db": "Value"}


def test_a_change_that_a_reader_may_not_see_does_not_wake_it(site):
    site.create("tagged")
    watcher = site.watcher(site.user("values-only", allow(GET, arn_pattern("tagged"))), SecretIdList=["tagged"]).begin().send(300)
    site.waiting(1)
    wakeups = site.metric("wakeups_total")
    for n in range(5):
        site.tag("tagged", str(n))
    site.put("tagged")
    assert watcher.receive() == {"tagged": "Value"} and site.metric("wakeups_total") == wakeups + 1


def test_a_reader_needs_the_secrets_key(site):
    key = site.cluster.client(US, service="kms").create_key()["KeyMetadata"]["Arn"]
    site.create("keyed", KmsKeyId=key)
    watcher = site.watcher(site.user("keyless", allow(GET)), SecretIdList=["keyed"])
    assert "KMS" in refusal(watcher.poll).message
    site.grant("keyless", allow(GET), allow("kms:Decrypt", key))
    watcher.begin()


def test_a_prefix_obeys_tags_and_resource_policies(site):
    site.create("p/blue", "p/denied", Tags=[{"Key": "team", "Value": "blue"}])
    site.create("p/red", "p/shared")
    blue = allow(GET, Condition={"StringEquals": {"aws:ResourceTag/team": "blue"}})
    watcher = site.watcher(site.user("blue", allow(LIST), blue), Prefix="p/")
    for name, effect in (("p/denied", "Deny"), ("p/shared", "Allow")):
        site.secrets.put_resource_policy(SecretId=name, ResourcePolicy=policy(
            {**allow(GET), "Effect": effect, "Principal": {"AWS": f"arn:aws:iam::{ACCOUNT}:user/blue"}}))
    watcher.begin()
    for change, kind in ((site.put, "Value"), (site.remove, "Deleted")):
        for name in ("p/blue", "p/denied", "p/red", "p/shared"):
            change(name)
        assert watcher.poll() == {"p/blue": kind, "p/shared": kind}
    site.grant("blue", allow(LIST), allow(GET))
    assert watcher.poll() == "reset", "changes that were withheld have become visible"


def test_another_account_needs_the_resource_policy_and_the_key(site):
    grant = {"Effect": "Allow", "Principal": {"AWS": THEIRS}, "Resource": "*"}
    key = site.cluster.client(US, service="kms").create_key(Policy=policy(
        {**grant, "Action": "kms:Decrypt"}, {**grant, "Action": "kms:*", "Principal": {"AWS": ACCOUNT}}))["KeyMetadata"]["Arn"]
    (shared, private), (default_key,) = site.create("x/shared", "x/private", KmsKeyId=key), site.create("x/default-key")
    for name in (shared, default_key):
        site.secrets.put_resource_policy(SecretId=name, ResourcePolicy=policy({**grant, "Action": GET}))
    they, missing = credentials_of(THEIR_KEY), private.replace("private", "missing")
    errors = {arn: refusal(site.watcher(they, SecretIdList=[arn]).poll) for arn in (private, missing, default_key)}
    assert {error.code for error in errors.values()} == {"AccessDeniedException"}
    assert errors[private].message.replace(private, missing) == errors[missing].message, "the refusal shows whether the secret exists"
    watcher, namesakes = site.watcher(they, SecretIdList=[shared]).begin(), site.watcher(they, SecretIdList=["x/shared"]).begin()
    everything = site.watcher(they).begin()
    site.put("x/shared")
    assert watcher.poll() == {shared: "Value"} and namesakes.poll() == everything.poll() == {}
    site.secrets.delete_resource_policy(SecretId=shared)
    site.remove(shared)
    assert refusal(watcher.poll).code == "AccessDeniedException"


def test_a_watcher_without_its_right_key_or_session_learns_nothing_more(site):
    site.create("gone", "gone-tagged", Tags=[{"Key": "team", "Value": "blue"}])
    site.iam.create_role(RoleName="gone", AssumeRolePolicyDocument=policy(
        {"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"AWS": ACCOUNT}}))
    site.iam.put_role_policy(RoleName="gone", PolicyName="p", PolicyDocument=policy(allow(GET)))
    right, key, lister = (site.user(name, allow([GET, LIST, "sts:AssumeRole"])) for name in ("right", "key", "lister"))
    sts = site.cluster.client(US, service="sts", access_key=lister.access_key, secret_key=lister.secret_key, retries=5)
    session = credentials_of(sts.assume_role(RoleArn=f"arn:aws:iam::{ACCOUNT}:role/gone", RoleSessionName="gone",
                                             Policy=policy(allow(GET, arn_pattern("gone"))))["Credentials"])
    assert "session policy" in refusal(site.watcher(session, SecretIdList=["gone-tagged"]).poll).message
    tagged = site.user("tagged", allow(GET, Condition={"StringEquals": {"aws:ResourceTag/team": "blue"}}))
    person = site.user("person", allow(GET))
    login = site.cluster.client(US, service="sts", access_key=person.access_key, secret_key=person.secret_key).get_session_token()["Credentials"]
    watchers = [site.watcher(who, SecretIdList=["gone"]) for who in (right, key, session, credentials_of(login))]
    watchers += [site.watcher(lister, Prefix="gone"), site.watcher(tagged, SecretIdList=["gone-tagged"])]
    began = time.monotonic()
    for watcher in watchers:
        watcher.begin().send(2)
    site.iam.delete_user_policy(UserName="right", PolicyName="p")
    site.iam.update_access_key(UserName="key", AccessKeyId=key.access_key, Status="Inactive")
    site.iam.delete_role_policy(RoleName="gone", PolicyName="p")
    site.iam.delete_role(RoleName="gone")
    assert post(site.cluster.endpoint(US), "/v1/sign-out", {}, login) == (200, {})
    site.grant("lister", allow(GET))
    site.tag("gone-tagged", "red")
    site.put("gone")
    site.put("gone-tagged")
    while time.monotonic() < began + 2:
        answered = [watcher for watcher in watchers if watcher.has_answer(0.01)]
        assert not answered or time.monotonic() >= began + 2, "an early refusal shows the time of the change"
    for watcher in watchers:
        with contextlib.suppress(Refused):  # on a slow machine, the wait can end before the right is withdrawn
            assert watcher.receive() in ({}, {"gone-tagged": "Metadata"})
    assert [refusal(watcher.poll).code[:12] for watcher in watchers] == [
        "AccessDenied", "Unrecognized", "Unrecognized", "ExpiredToken", "AccessDenied", "AccessDenied"]
    site.grant("right", allow(GET))
    assert watchers[0].poll() == {"gone": "Value"}


@pytest.mark.slow
def test_large_watchers_crowd_out_nobody(site):
    """The server ignores an unknown member, but keeps it in memory while the request waits."""
    def watch(name, cursor, padding):
        watchers.append(site.watcher(SecretIdList=[name], Padding=padding))
        watchers[-1].cursor = cursor
        watchers[-1].send(300)

    def settle():
        eventually(lambda: site.metric("watchers") + site.metric("refused_watchers_total") - refused == len(watchers))
    large, small = (site.watcher(SecretIdList=[name]).begin().cursor for name in ("large", "small"))
    refused, watchers, each = site.metric("refused_watchers_total"), [], 64 * 2**20 // 196_000
    site.waiting(0)
    for _ in range(15):
        for _ in range(50):
            watch("large", large, "x" * 196_000)
        settle()
    assert each * 8 // 9 - 1 <= site.metric("watchers") <= 2 * each, "each of the two workers keeps 64 MiB, and one caller gets eight ninths"
    for _ in range(4):
        watch("small", small, "")
    settle()
    site.create("small")
    assert [watcher.receive() for watcher in watchers[-4:]] == [{"small": "Value"}] * 4
    assert refusal(next(watcher for watcher in watchers[:-4] if watcher.has_answer()).receive).code == "ThrottlingException"
    for watcher in watchers:
        watcher.connection.close()
    site.waiting(0)


@pytest.mark.slow
@pytest.mark.parametrize("source", ["backup", "disk"])
def test_a_cursor_from_a_lost_time_gives_a_reset(source):
    with Cluster([US]) as cluster:
        configure(cluster, US, target=cluster.folder / "backups", log_interval_ms=50)
        site, copy = Site(cluster.start()), cluster.folder / "copy"
        kept = cluster.node_data(US) if source == "disk" else cluster.folder / "backups"
        site.create("db", "other")
        early = site.watcher(SecretIdList=["db"]).begin()
        site.put("db")
        wait_safe(cluster, US)
        cluster.stop(US)
        shutil.copytree(kept, copy, ignore=shutil.ignore_patterns("*.sock"))
        cluster.start()
        late = site.watcher(SecretIdList=["db"]).begin()
        site.put("db")
        assert late.poll() == {"db": "Value"}
        burn(cluster, US)
        shutil.rmtree(kept, ignore_errors=True)
        copy.rename(kept)
        if source == "backup":
            backup(cluster, US, "restore")
        cluster.start()
        for i in range(30):  # the new log grows beyond the cursor
            site.tag("other", str(i))
        assert late.poll() == "reset"
        assert early.poll() == ({"db": "Value"} if source == "disk" else "reset")
        site.put("db")
        assert late.poll() == early.poll() == {"db": "Value"}


@pytest.mark.slow
def test_watchers_leave_room_and_a_shutdown_releases_them():
    with Cluster([US]) as cluster:
        site = Site(cluster.start(files=1024))
        site.create("db")
        first, watchers, other = site.watcher(SecretIdList=["db"]).begin(), [], site.user("other", allow(GET))
        while site.metric("refused_watchers_total") == 0:
            for _ in range(10):
                watchers.append(site.watcher(SecretIdList=["db"]))
                watchers[-1].cursor = first.cursor
                watchers[-1].send(300)
            eventually(lambda: site.metric("watchers") + site.metric("refused_watchers_total") == len(watchers), every=0.001)
        assert cluster.client(US).get_secret_value(SecretId="db")["SecretString"] == "hush-1"
        refused = site.metric("refused_watchers_total")
        for _ in range(4):  # One caller never takes the last slots.
            watchers.append(site.watcher(other, SecretIdList=["db"]).begin().send(300))
        eventually(lambda: site.metric("watchers") + site.metric("refused_watchers_total") == len(watchers))
        assert site.metric("refused_watchers_total") == refused
        n_waiting = site.metric("watchers")
        with within(2, "the shutdown"):
            cluster.stop(US)
        outcomes = []
        for watcher in watchers:
            try:
                outcomes.append(watcher.receive())
            except Refused as error:
                outcomes.append(error.code)
        assert outcomes.count({}) == n_waiting and outcomes.count("ThrottlingException") == len(watchers) - n_waiting


# ---- several nodes and regions ----

def root_of(redoubt):
    env = redoubt.environment()
    return botocore.credentials.Credentials(env["AWS_ACCESS_KEY_ID"], env["AWS_SECRET_ACCESS_KEY"])


def watcher_in(redoubt, region, credentials=None, **selection):
    return Watcher(redoubt.endpoint, region, credentials or root_of(redoubt), **selection).begin()


def command(redoubt, *words):
    subprocess.run([BINARY, *words, "--endpoint", redoubt.endpoint], env=redoubt.environment(), check=True, capture_output=True)


@pytest.fixture(scope="module")
def regions():
    with Redoubt.launch(regions=[US, EU, AP], program=BINARY) as redoubt:
        command(redoubt, "failover-group", "create", "apps", "--prefix", "app/", "--regions", f"{US},{EU},{AP}", "--acks", "majority")
        redoubt.wait()
        yield redoubt


def test_a_change_reaches_replicas_and_members(regions):
    client = regions.client(US)
    client.create_secret(Name="replicated", SecretString="1", AddReplicaRegions=[{"Region": EU}])
    client.create_secret(Name="app/db", SecretString="1")
    regions.wait()
    for name, region in (("replicated", EU), ("app/db", US), ("app/db", AP)):
        regions.wait()
        watcher = watcher_in(regions, region, SecretIdList=[name]).send()
        with within(1, "the event"):
            client.put_secret_value(SecretId=name, SecretString=region)
            assert watcher.receive() == {name: "Value"}
        assert regions.client(region).get_secret_value(SecretId=name)["SecretString"] == region
    watcher.region = EU
    assert watcher.poll() != "reset", "every member accepts the cursor of a group"
    watcher = watcher_in(regions, EU, SecretIdList=["replicated"])
    watcher.region = US
    assert watcher.poll() == "reset", "the cursor is from another region"


def test_a_rotation_reaches_a_replica_behind_a_slow_link(regions):
    client = regions.client(US)
    client.create_secret(Name="rotated", SecretString="1", AddReplicaRegions=[{"Region": EU}])
    regions.wait()
    regions.delay(US, EU, "100ms")
    rotation, watcher = Rotation(client), watcher_in(regions, EU, SecretIdList=["rotated"])
    version = client.rotate_secret(SecretId="rotated", RotationLambdaARN=regions.rotation_function(rotation))["VersionId"]
    assert_duration(watcher.await_value() - rotation.finishing_at, 1.1, "the event", at_least=0.1)
    assert regions.client(EU).get_secret_value(SecretId="rotated")["VersionId"] == version
    regions.heal()


def test_a_cursor_survives_a_crash(regions):
    client = regions.client(EU)
    client.create_secret(Name="crash/before", SecretString="1")
    watcher = watcher_in(regions, EU, Prefix="crash/")
    client.put_secret_value(SecretId="crash/before", SecretString="2")
    regions.kill(EU)
    regions.start(EU)
    client.create_secret(Name="crash/after", SecretString="1")
    assert watcher.poll() == {"crash/before": "Value", "crash/after": "Value"}
    regions.wait()


def test_the_primary_withholds_a_change_until_a_majority_has_it(regions):
    client = regions.client(US)
    client.create_secret(Name="app/held", SecretString="1")
    regions.wait()
    watcher = watcher_in(regions, US, SecretIdList=["app/held"]).send()
    for region in (EU, AP):
        regions.pause(region)
    began = time.monotonic()
    writer = threading.Thread(target=lambda: client.put_secret_value(SecretId="app/held", SecretString="2"))
    writer.start()
    eventually(lambda: regions.client(US).get_secret_value(SecretId="app/held")["SecretString"] == "2")
    assert not watcher.has_answer(0.2) or time.monotonic() > began + 2
    for region in (EU, AP):
        regions.resume(region)
    writer.join()
    assert watcher.receive() == {"app/held": "Value"} or time.monotonic() > began + 2


@pytest.mark.slow
def test_a_withheld_change_repeats_no_other_change(regions):
    """Writes that wait for a paused node tend to share a log entry."""
    client, names = regions.client(US), ["plain/1", "plain/2", "plain/3", "plain/4", "app/shared-entry", "plain/5"]
    for name in names:
        client.create_secret(Name=name, SecretString="1")
    regions.wait()
    watcher, seen = watcher_in(regions, US, SecretIdList=names), []
    for region in (EU, AP, US):
        regions.pause(region)
    with concurrent.futures.ThreadPoolExecutor(len(names)) as pool:
        for name in names:
            pool.submit(client.put_secret_value, SecretId=name, SecretString="2")
        time.sleep(0.3)
        regions.resume(US)
        while len(seen) <= len(names) and (changes := watcher.poll(20)) != "reset":
            seen += changes
        for region in (EU, AP):
            regions.resume(region)
    assert len(seen) == len(set(seen)) and "app/shared-entry" not in seen
    regions.wait()


@pytest.mark.slow
def test_a_failover_loses_no_change_and_reports_a_discarded_one():
    with Redoubt.launch(regions=[US, EU], program=BINARY) as redoubt:
        command(redoubt, "failover-group", "create", "apps", "--prefix", "app/", "--regions", f"{US},{EU}")
        redoubt.wait()
        for name in ("app/lost", "app/new"):
            redoubt.client(US).create_secret(Name=name, SecretString="1")
        redoubt.wait()
        former, member = (watcher_in(redoubt, region, Prefix="app/") for region in (US, EU))
        redoubt.partition(US, EU)
        redoubt.client(US).put_secret_value(SecretId="app/lost", SecretString="discarded")
        assert former.poll() == {"app/lost": "Value"}
        redoubt.kill(US)
        subprocess.run([BINARY, "failover", "--to", EU, "--accept-data-loss", "--endpoint", redoubt.endpoint],
                       env=redoubt.environment(EU), check=True)
        redoubt.client(EU).put_secret_value(SecretId="app/new", SecretString="2")
        assert member.poll()["app/new"] == "Value"
        redoubt.heal()
        redoubt.start(US)
        returned = redoubt.client(US, retries=10)  # It answers ServiceUnavailable until it has caught up.
        eventually(lambda: [returned.get_secret_value(SecretId=name)["SecretString"] for name in ("app/lost", "app/new")] == ["1", "2"])
        assert former.poll() == {"app/lost": "Value", "app/new": "Value"}


@pytest.mark.slow
def test_a_wait_ends_with_its_session():
    with Redoubt.launch(regions=[US], program=BINARY) as redoubt:
        session = redoubt.client(US, "sts", retries=5).get_session_token(DurationSeconds=900)["Credentials"]
        watcher = watcher_in(redoubt, US, credentials_of(session), SecretIdList=["db"])
        redoubt.advance_to(session["Expiration"] - datetime.timedelta(seconds=2))
        with within(4, "the wait"):
            assert refusal(watcher.poll, 300).code == "ExpiredTokenException"
        watcher.credentials = root_of(redoubt)
        assert watcher.poll() == {}


class Command:
    """Runs a program, and collects its lines."""

    def __init__(self, words, env):
        self.process = subprocess.Popen(words, env=env, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        self.lines = queue.Queue()
        self.reader = threading.Thread(target=lambda: [self.lines.put(line.strip()) for line in self.process.stdout])
        self.reader.start()

    def line(self):
        return self.lines.get(timeout=30)

    def __enter__(self):
        return self

    def __exit__(self, *exception):
        self.process.kill()
        self.reader.join()
        self.process.communicate()


def watch(env, *words):
    return Command([BINARY, "secret", "watch", *words], env)


def test_the_command_prints_resumes_and_stops(site):
    site.create("cli/db")
    env = site.cluster.environment()
    with watch(env, "--prefix", "cli/", "--json") as running:
        assert json.loads(running.line())["type"] == "Reset"
        site.put("cli/db")
        event = json.loads(running.line())
        assert event == {"type": "Value", "secret": "cli/db", "cursor": event["cursor"]}
        site.waiting(1)
        with within(1, "the stop"):
            running.process.send_signal(signal.SIGTERM)
            assert running.process.wait(30) == 0
    site.remove("cli/db")
    with watch(env, "--prefix", "cli/", "--cursor", event["cursor"], "--once") as running:
        assert running.line() == "Deleted cli/db" and running.process.wait(30) == 0
    nobody = site.user("nobody")
    with watch({**env, "AWS_ACCESS_KEY_ID": nobody.access_key, "AWS_SECRET_ACCESS_KEY": nobody.secret_key}, "cli/db") as running:
        assert running.process.wait(30) == 1 and "not authorized" in running.process.stderr.read()


def test_the_command_polls_a_server_without_a_feed(regions):
    client = regions.client(AP)
    client.create_secret(Name="polled/db", SecretString="1")
    regions.inject("UnknownOperationException", operation="WatchSecrets")
    env = regions.environment(AP)
    with watch(env, "polled/db", "--poll", "1s") as listed, watch(env, "--prefix", "polled/", "--poll", "1s") as prefixed:
        assert listed.line() == prefixed.line() == "Reset"
        client.put_secret_value(SecretId="polled/db", SecretString="2")
        assert listed.line() == prefixed.line() == "Value polled/db"
    regions.clear_errors()


@pytest.mark.slow
def test_the_command_stays_below_the_timeout_of_a_proxy(site):
    waits = queue.Queue()

    class Proxy(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            wait = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["WaitSeconds"]
            waits.put(wait)
            if wait > 31:
                return time.sleep(31)
            body = json.dumps({"Cursor": "c", "Changes": [], "Reset": True, "SuggestedWaitSeconds": 600}).encode()
            self.wfile.write(b"HTTP/1.0 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body))

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Proxy) as proxy:
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        with watch(site.cluster.environment(), "db", "--endpoint", f"http://127.0.0.1:{proxy.server_port}"):
            first, suggested, after_error, learned = (waits.get(timeout=60) for _ in range(4))
        proxy.shutdown()
    assert (first, suggested, after_error) == (20, 600, 20) and 20 < learned <= 31


def test_the_example_of_the_manual(site):
    page = (pathlib.Path(__file__).parents[2] / "docs/reference/change-feed.md").read_text()
    site.create("app/db")
    with Command([sys.executable, "-u", "-c", re.search(r"```python\n(.*?)```", page, re.S)[1]], site.cluster.environment()) as running:
        assert running.line() == "read everything"
        site.put("app/db")
        assert running.line() == "Value app/db"


@pytest.mark.slow
def test_nodes_share_cursors_and_the_command_fails_over():
    with Cluster([US, EU], nodes=3) as cluster:
        cluster.start(US, f"{EU}/0", f"{EU}/1")
        root = botocore.credentials.Credentials(cluster.access_key, cluster.secret_key)
        client = cluster.client(US, via=cluster.wait_leader(US), retries=5)
        client.create_secret(Name="db", SecretString="1", AddReplicaRegions=[{"Region": EU}])
        watcher = Watcher(cluster.endpoint(US), US, root, SecretIdList=["db"]).begin()
        for via in (*cluster.nodes_of(US), EU):  # the last one forwards the request
            watcher.endpoint = cluster.endpoint(via)
            assert watcher.poll() == {}
            watcher.send()
            client.put_secret_value(SecretId="db", SecretString=via)
            assert (watcher.receive() or watcher.poll(20)) == {"db": "Value"}
        eventually(lambda: cluster.client(EU).get_secret_value(SecretId="db")["SecretString"] == EU)
        survivor = cluster.followers(US)[0]
        with watch(cluster.environment(), "db", "--endpoint", f"{cluster.endpoint(survivor)},{cluster.endpoint(EU)}") as running:
            assert running.line() == "Reset"
            for node in set(cluster.nodes_of(US)) - {survivor}:
                cluster.kill(node)
            assert running.line() == "Reset", "the node without a leader has released its watcher, which has moved to the replica"
            replica = cluster.client(EU)
            replica.stop_replication_to_replica(SecretId="db")
            replica.put_secret_value(SecretId="db", SecretString="promoted")
            assert "Value db" in (running.line() for _ in range(2))
