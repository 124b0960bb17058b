"""AWS Secrets Manager refuses single secrets, and its reads lag behind its writes. Peer regions, imports and exports must cope with both.

The stories mostly wait, so they run at the same time. Each has its own proxy, names and peer region.
"""
import concurrent.futures
import json
import re
import subprocess
import threading
import time

import pytest

from cloud_service import HERE, REGION, Proxy, allow, open_places
from cluster import ACCOUNT, BINARY, eventually, statuses
from releases import release_binary
from test_cloud_region import TAG, change_everything, facts, message_of, status_of, value_of, wait_value

POLICY = allow("secretsmanager:GetSecretValue", Principal={"AWS": f"arn:aws:iam::{ACCOUNT}:root"}, Resource="*")
STORIES = {}


def story(region=None):
    """`region` is the name of the story's peer region, if it needs one."""
    def register(function):
        STORIES[function.__name__] = (function, region)
        return function
    return register


class Scene:
    def __init__(self, place, prefix, region):
        self.place, self.prefix, self.region = place, prefix, region
        self.here, self.there, self.proxy = place.here, place.there, Proxy(place.service.upstream)

    def run(self, *words, status=0):
        done = subprocess.run([BINARY, *words, "--config", str(self.place.home.config(HERE))], env=self.place.service.environment(), text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=100)
        assert status in (None, done.returncode), f"{words}: {done.returncode}\n{done.stdout}"
        return done.stdout

    def add_peer(self, **words):
        self.run("region", "add", self.region, "--address", self.place.service.address(self.proxy, name=f"{self.prefix}/in/*", **words))

    def answer(self, what, operation, name):
        """From now on such calls get this answer, and all others are handed on."""
        def rule(call):
            return what if call.operation == operation and name in call.members.get("SecretId", call.members.get("Name", "")) else None
        self.proxy.rule = rule

    def lag(self, *operations, times=3):
        """Only every few calls of these operations for a secret show its present state."""
        def rule(call):
            if call.operation not in operations:
                return None
            same = [other for other in list(self.proxy.calls) if (other.operation, other.members) == (call.operation, call.members)]
            return "lag" if len(same) % times else None
        self.proxy.rule = rule

    def await_calls(self, operation, count):
        before = self.proxy.counts()[operation]
        eventually(lambda: self.proxy.counts()[operation] >= before + count, what=f"{count} calls of {operation}")

    def unreadable(self):
        report = json.loads(self.run("region", "status", "--json"))
        return {row["name"]: row["reason"] for row in report.get("unreadable", []) if row["region"] == self.region}

    def await_unreadable(self, *names):
        eventually(lambda: set(self.unreadable()) == set(names), every=0.3, what=f"{names} as the unreadable secrets")

    def metric(self, name):
        return self.place.home.metric(HERE, f'redoubt_cloud_{name}{{region="{self.region}"}}')

    def create_replicated(self, name, **members):
        self.here.create_secret(Name=name, SecretString="first", AddReplicaRegions=[{"Region": self.region}], **members)

    def link(self, name):
        return statuses(self.here, name)[self.region]

    def await_sync(self, name):
        """The link must not fail on the way."""
        eventually(lambda: self.link(name)[0] != "InProgress", every=0.1, what=f"the replica of {name}")
        assert self.link(name)[0] == "InSync" and facts(self.there, name) == facts(self.here, name), self.link(name)

    def await_failure(self, name, verdict):
        message = message_of(verdict, name).replace(REGION, self.region)
        eventually(lambda: self.link(name) == ("Failed", message), every=0.1, what=f"{verdict} of {name}")

    def await_recovery(self, name):
        eventually(lambda: self.link(name)[0] == "InSync", every=0.1, what=f"the retry of {name}")
        assert facts(self.there, name) == facts(self.here, name)


# ---- replicas of AWS's secrets ----

@story("eu-west-1")
def a_refused_secret_is_reported_and_retried_and_stops_a_promotion(scene):
    old, new, other = (f"{scene.prefix}/in/{name}" for name in ("locked/old", "locked/new", "other"))
    scene.there.create_secret(Name=old, SecretString="first")
    scene.add_peer()
    wait_value(scene.here, old, "first")
    scene.answer("AccessDeniedException", "GetSecretValue", "/locked/")
    scene.there.put_secret_value(SecretId=old, SecretString="second")
    changed = time.time()
    for name in (new, other):
        scene.there.create_secret(Name=name, SecretString="first")
    wait_value(scene.here, other, "first")
    scene.await_unreadable(old, new)
    scene.await_calls("ListSecrets", 2)
    assert scene.metric("unreadable_secrets") == 2 and scene.metric("last_seen_timestamp_seconds") <= changed
    assert re.search(rf"{old} +GetSecretValue: AccessDeniedException", scene.run("region", "status"))
    assert f"2 secrets in AWS Secrets Manager ({scene.region}) cannot be copied" in scene.run("status", status=3)

    for options, status in ((["--force"], 1), (["--dry-run"], 0)):
        said = scene.run("region", "promote", scene.region, *options, status=status)
        assert f"{old}: GetSecretValue" in said and f"{new}: GetSecretValue" in said and other not in said
    assert scene.here.describe_secret(SecretId=other)["PrimaryRegion"] == scene.region

    scene.answer("AccessDeniedException", "GetSecretValue", old)
    wait_value(scene.here, new, "first")
    scene.await_unreadable(old)
    scene.proxy.rule = lambda call: "AccessDeniedException"
    eventually(lambda: status_of(scene.place.home, scene.region).get("outage"), every=0.3, what="the loss of the service")
    assert f"{old}: GetSecretValue" in scene.run("region", "promote", scene.region, status=1)
    said = scene.run("region", "promote", scene.region, "--force", "--at-once")
    assert f"{old}: GetSecretValue" in said and "Promoted 3 replicas from" in said


@story("sa-east-1")
def a_promotion_waits_for_a_slow_first_look(scene):
    slow, quick = f"{scene.prefix}/in/slow", f"{scene.prefix}/in/quick"
    may_go = threading.Event()

    def hold(call):
        if call.operation != "GetSecretValue" or slow not in call.members["SecretId"]:
            return None
        may_go.wait(25)
        return "AccessDeniedException"
    for name in (slow, quick):
        scene.there.create_secret(Name=name, SecretString="first")
    scene.proxy.rule = hold
    scene.add_peer()
    wait_value(scene.here, quick, "first")
    command = [BINARY, "region", "promote", scene.region, "--force", "--config", str(scene.place.home.config(HERE))]
    with subprocess.Popen(command, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as promote:
        first_line = promote.stdout.readline()
        may_go.set()
        assert first_line.startswith("Waiting for the changes") and f"{slow}: GetSecretValue" in promote.stdout.read()
    assert promote.returncode == 1


@story("eu-west-2")
def a_replica_never_lacks_its_policy_unless_the_address_says_so(scene):
    name, gone = f"{scene.prefix}/in/db", f"{scene.prefix}/in/gone"
    for secret in (name, gone):
        scene.there.create_secret(Name=secret, SecretString="first")
    scene.there.put_resource_policy(SecretId=name, ResourcePolicy=POLICY)
    scene.answer("AccessDeniedException", "GetResourcePolicy", "")
    scene.add_peer()
    scene.await_unreadable(name, gone)
    assert value_of(scene.here, name) is None and "resource policy cannot be read" in scene.unreadable()[name]
    scene.there.delete_secret(SecretId=gone, ForceDeleteWithoutRecovery=True)
    scene.await_unreadable(name)
    scene.proxy.rule = None
    wait_value(scene.here, name, "first")
    assert json.loads(scene.here.get_resource_policy(SecretId=name)["ResourcePolicy"]) == json.loads(POLICY)
    scene.await_unreadable()
    recovered = time.time()
    eventually(lambda: scene.metric("last_seen_timestamp_seconds") > recovered, every=0.2, what="a new watermark")

    scene.answer("AccessDeniedException", "GetResourcePolicy", "")
    scene.add_peer(policies="no")
    eventually(lambda: "ResourcePolicy" not in scene.here.get_resource_policy(SecretId=name), every=0.1, what="the end of the policy")


@story("eu-west-3")
def lagging_values_and_policies_arrive(scene):
    name = f"{scene.prefix}/in/db"
    scene.there.create_secret(Name=name, SecretString="first")
    scene.add_peer(lag=3)
    wait_value(scene.here, name, "first")
    scene.answer("lag", "GetSecretValue", name)
    scene.there.put_secret_value(SecretId=name, SecretString="second")
    scene.await_calls("GetSecretValue", 1)
    scene.await_calls("ListSecrets", 1)
    assert value_of(scene.here, name) == "first" and not scene.unreadable()
    scene.proxy.rule = None
    wait_value(scene.here, name, "second")

    scene.proxy.rule = lambda call: "lag" if call.operation in ("GetSecretValue", "GetResourcePolicy") else None
    scene.there.put_resource_policy(SecretId=name, ResourcePolicy=POLICY)
    scene.there.put_secret_value(SecretId=name, SecretString="pending", VersionStages=["AWSPENDING"])
    changed = scene.there.describe_secret(SecretId=name)["LastChangedDate"]
    eventually(lambda: scene.here.describe_secret(SecretId=name)["LastChangedDate"] == changed, what="a part of the change")
    scene.proxy.rule = None
    eventually(lambda: value_of(scene.here, name, VersionStage="AWSPENDING") == "pending", every=0.1, what="the pending value")
    assert "ResourcePolicy" in scene.here.get_resource_policy(SecretId=name)


# ---- replicas in AWS ----

@story("eu-north-1")
def a_lagging_description_delays_one_replica_and_blames_nobody(scene):
    slow, quick = f"{scene.prefix}/slow", f"{scene.prefix}/quick"
    scene.add_peer()
    scene.answer("lag", "DescribeSecret", slow)
    scene.create_replicated(slow)
    scene.await_calls("DescribeSecret", 5)
    scene.create_replicated(quick)
    scene.await_sync(quick)
    assert scene.link(slow)[0] == "InProgress"
    scene.lag("DescribeSecret", times=2)
    scene.await_sync(slow)
    change_everything(scene.here, slow, "one")
    scene.await_sync(slow)


@story("eu-south-1")
def a_refused_check_stops_no_other_replica(scene):
    denied, other = f"{scene.prefix}/denied", f"{scene.prefix}/other"
    scene.add_peer()
    scene.create_replicated(denied)
    scene.await_sync(denied)
    scene.answer("AccessDeniedException", "DescribeSecret", denied)
    scene.there.put_secret_value(SecretId=denied, SecretString="of somebody else")
    scene.await_calls("DescribeSecret", 1)
    scene.await_calls("ListSecrets", 1)
    scene.create_replicated(other)
    scene.await_sync(other)
    scene.await_unreadable(denied)
    scene.proxy.rule = None
    scene.await_failure(denied, "CHANGED_THERE")
    scene.await_unreadable()


@story("eu-south-2")
def refused_writes_and_removals_are_retried(scene):
    name = f"{scene.prefix}/db"
    scene.add_peer()
    scene.answer("AccessDeniedException", "CreateSecret", name)
    scene.create_replicated(name)
    scene.await_failure(name, "DENIED_THERE")
    scene.answer("LimitExceededException", "PutSecretValue", name)
    scene.await_recovery(name)
    scene.here.put_secret_value(SecretId=name, SecretString="second")
    scene.await_failure(name, "QUOTA_THERE")
    scene.answer("AccessDeniedException", "DeleteSecret", name)
    scene.await_recovery(name)
    scene.here.remove_regions_from_replication(SecretId=name, RemoveReplicaRegions=[scene.region])
    eventually(lambda: scene.proxy.counts()["DeleteSecret"], what="a refused removal")
    scene.proxy.rule = None
    eventually(lambda: scene.there.describe_secret(SecretId=name).get("DeletedDate"), every=0.1, what="the removal")


@story("ca-central-1")
def fifty_tags_fail_with_the_reason(scene):
    name, tags = f"{scene.prefix}/db", [{"Key": f"key{i}", "Value": ""} for i in range(50)]
    scene.add_peer()
    scene.create_replicated(name, Tags=tags)
    scene.await_failure(name, "TOO_MANY_TAGS")
    scene.here.untag_resource(SecretId=name, TagKeys=["key0"])
    scene.await_recovery(name)
    scene.here.tag_resource(SecretId=name, Tags=tags[:1])
    scene.await_failure(name, "TOO_MANY_TAGS")


# ---- commands ----

@story()
def an_import_waits_for_lagging_reads(scene):
    name = f"{scene.prefix}/db"
    scene.there.create_secret(Name=name, SecretString="first")
    scene.there.put_secret_value(SecretId=name, SecretString="second")
    scene.lag("GetSecretValue")
    scene.run("import", "aws", name, "--from", scene.proxy.endpoint)
    assert facts(scene.here, name) == facts(scene.there, name)
    scene.there.put_secret_value(SecretId=name, SecretString="third")
    scene.proxy.forget()
    scene.lag("DescribeSecret")
    scene.run("import", "aws", name, "--from", scene.proxy.endpoint)
    assert value_of(scene.here, name) == "third"


@story()
def an_export_waits_for_lagging_reads(scene):
    name = f"{scene.prefix}/db"
    scene.here.create_secret(Name=name, SecretString="first")
    scene.here.put_secret_value(SecretId=name, SecretString="second")
    scene.here.put_resource_policy(SecretId=name, ResourcePolicy=POLICY)
    first = {"DescribeSecret": 5, "GetResourcePolicy": 1}
    scene.proxy.rule = lambda call: "lag" if call.nth <= first.get(call.operation, 0) else None
    assert "1 exported" in scene.run("export", "secrets", name, "--to", scene.proxy.endpoint, "--region", REGION)
    assert facts(scene.there, name) == facts(scene.here, name) and "ResourcePolicy" in scene.there.get_resource_policy(SecretId=name)


@story()
def an_export_keeps_all_of_fifty_tags(scene):
    name = f"{scene.prefix}/db"
    scene.here.create_secret(Name=name, SecretString="first", Tags=[{"Key": f"key{i}", "Value": ""} for i in range(50)])
    scene.here.put_secret_value(SecretId=name, SecretString="second")
    scene.run("export", "secrets", name, "--to", scene.proxy.endpoint, "--region", REGION)
    assert facts(scene.there, name) == facts(scene.here, name)
    assert TAG not in {tag["Key"] for tag in scene.there.describe_secret(SecretId=name)["Tags"]}


@pytest.fixture(scope="module")
def endings():
    with open_places(False) as (place,):
        scenes = {name: Scene(place, f"story{i}", region) for i, (name, (_, region)) in enumerate(STORIES.items())}
        with concurrent.futures.ThreadPoolExecutor(len(scenes)) as pool:
            yield {name: pool.submit(STORIES[name][0], scene) for name, scene in scenes.items()}
        for scene in scenes.values():
            scene.proxy.close()


@pytest.mark.parametrize("name", STORIES)
def test_story(endings, name):
    endings[name].result()


def test_a_region_below_level_8_records_nothing_new():
    def found_with_former_release(home):
        home.binaries[HERE] = release_binary("0.2.0")
        home.start().stop(HERE)
        del home.binaries[HERE]
    with open_places(False, found_with_former_release) as (place,):
        scene = Scene(place, "former", REGION)
        refusal = scene.run("region", "add", REGION, "--address", place.service.address(policies="no"), status=1)
        assert "policies=no needs level 8" in refusal
        scene.add_peer()
        scene.answer("LimitExceededException", "CreateSecret", "former/db")
        scene.create_replicated("former/db")
        scene.await_failure("former/db", "DENIED_THERE")
        scene.proxy.rule = None
        scene.await_recovery("former/db")
        scene.proxy.close()
