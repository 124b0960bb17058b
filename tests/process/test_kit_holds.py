"""The verb `wait` of `redoubt dev --test`, and the faults hold, step, release and fail (docs/reference/test-mode.md)."""
import concurrent.futures
import json
import random
import subprocess
import threading
import time
import urllib.request
import uuid

import botocore.auth
import botocore.awsrequest
import botocore.credentials
import botocore.exceptions
import pytest
from pytest_redoubt import ControlError, Redoubt

from account_copies import OTHER, associate, make_pair
from clients import Caller
from cluster import BINARY
from functions import Functions, Template
from seed import IS_LONG, SEED
from timing import within

US, EU, AP = "us-east-1", "eu-west-1", "ap-south-1"
pytestmark = pytest.mark.redoubt(regions=[US, EU, AP])
three_nodes = pytest.mark.redoubt(regions=[US, EU], nodes=3)


def create(redoubt, name="db", regions=(EU,), value="v1"):
    replicas = {"AddReplicaRegions": [{"Region": region} for region in regions]} if regions else {}
    return redoubt.client(US).create_secret(Name=name, SecretString=value, **replicas)


def put(redoubt, value, name="db", region=US):
    redoubt.client(region).put_secret_value(SecretId=name, SecretString=value)


def value(redoubt, region=EU, name="db"):
    """Returns None if the region has no such secret."""
    client = redoubt.client(region)
    try:
        return client.get_secret_value(SecretId=name)["SecretString"]
    except client.exceptions.ResourceNotFoundException:
        return None


def statuses(redoubt, name="db", region=US, member="Status"):
    return {entry["Region"]: entry.get(member) for entry in redoubt.client(region).describe_secret(SecretId=name).get("ReplicationStatus", [])}


def refusal(status, call, *args, **members):
    with pytest.raises(ControlError) as caught:
        call(*args, **members)
    assert caught.value.status == status, caught.value.message
    return caught.value.message


def pending(redoubt, **members):
    """Returns the message of a wait that times out."""
    return refusal(504, redoubt.control, "wait", **{"timeout": "30ms", **members})


def command(redoubt, region, *words):
    done = subprocess.run([BINARY, *words, "--endpoint", redoubt.endpoint], env=redoubt.environment(region), capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def create_group(redoubt, *options):
    command(redoubt, US, "failover-group", "create", "apps", "--prefix", "app/", "--regions", f"{US},{EU},{AP}", *options)
    redoubt.wait()


def test_wait_covers_changes_removals_and_promotions(redoubt):
    us, eu = redoubt.client(US), redoubt.client(EU)
    redoubt.delay(US, EU, "30ms")
    create(redoubt, regions=(EU, AP))
    create(redoubt, "promoted")
    assert redoubt.control("wait")["waited_ms"] > 0
    assert (value(redoubt), value(redoubt, AP), statuses(redoubt)) == ("v1", "v1", {EU: "InSync", AP: "InSync"})
    eu.stop_replication_to_replica(SecretId="promoted")
    redoubt.wait()
    assert statuses(redoubt, "promoted") == {}
    us.remove_regions_from_replication(SecretId="db", RemoveReplicaRegions=[EU])
    assert redoubt.control("wait", secret="db")["exists"] is True
    assert value(redoubt) is None
    assert redoubt.control("wait", secret="misspelt")["exists"] is False


def test_wait_covers_identities_and_keys(redoubt):
    iam, kms = redoubt.client(US, "iam"), redoubt.client(US, "kms")
    iam.create_user(UserName="alice")
    key = iam.create_access_key(UserName="alice")["AccessKey"]
    iam.put_user_policy(UserName="alice", PolicyName="list", PolicyDocument=json.dumps(
        {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "secretsmanager:ListSecrets", "Resource": "*"}]}))
    with within(0.5, "the wait for identities, for which a region polls only once a second"):
        redoubt.wait()
    alice = redoubt.client(EU, credentials=key)
    assert alice.list_secrets()["SecretList"] == []

    key_id = kms.create_key(MultiRegion=True)["KeyMetadata"]["KeyId"]
    kms.replicate_key(KeyId=key_id, ReplicaRegion=EU)
    kms.enable_key_rotation(KeyId=key_id)
    redoubt.wait()
    replica = redoubt.client(EU, "kms")
    assert replica.describe_key(KeyId=key_id)["KeyMetadata"]["KeyState"] == "Enabled"
    assert replica.get_key_rotation_status(KeyId=key_id)["KeyRotationEnabled"]

    redoubt.partition(US, EU)
    iam.delete_user_policy(UserName="alice", PolicyName="list")
    assert f"{EU} does not have the current IAM identities. The link between {EU} and {US} is cut." in pending(redoubt, region=EU)
    redoubt.wait(region=AP)
    redoubt.heal()
    redoubt.wait()
    with pytest.raises(botocore.exceptions.ClientError, match="AccessDenied"):
        alice.list_secrets()


def test_wait_names_what_is_pending(redoubt):
    create(redoubt, regions=(EU, AP))
    create(redoubt, "near")
    redoubt.wait()
    redoubt.partition(US, AP)
    put(redoubt, "v2")
    redoubt.wait(region=EU)
    assert f"db has not replicated from {US} to {AP}. The link between {US} and {AP} is cut." in pending(redoubt)
    redoubt.heal()
    redoubt.kill(AP)
    assert f"{AP} is killed, so its state is unknown" in pending(redoubt)
    assert f"{AP} is killed" in pending(redoubt, secret="db")
    assert f"{AP} is killed" in pending(redoubt, secret="unknown")
    assert f"{AP} is killed" in pending(redoubt, region=AP, running_only=True)
    assert f"{AP} is killed" in pending(redoubt, until="ready", region=AP)
    put(redoubt, "v3")
    redoubt.wait(secret="near")
    redoubt.control("wait", running_only=True)
    redoubt.wait("ready")
    assert value(redoubt) == "v3"
    redoubt.start(AP)
    redoubt.wait()
    assert (value(redoubt, AP), statuses(redoubt)) == ("v3", {EU: "InSync", AP: "InSync"})

    redoubt.client(EU).create_secret(Name="taken", SecretString="mine")
    create(redoubt, "taken")
    assert f"The replica of taken in {EU} is Failed (Replication failed: Secret name taken already exists" in pending(redoubt, timeout="300ms")


def test_wait_does_not_vouch_for_a_killed_primary(redoubt):
    create_group(redoubt)
    create(redoubt, "app/a", regions=())
    redoubt.hold("db", to=AP)
    create(redoubt, regions=(EU, AP))
    redoubt.wait(region=EU)
    redoubt.wait(secret="app/a")
    redoubt.kill(US)
    assert f"{US} may have changes of db that {AP} lacks" in pending(redoubt, secret="db", region=AP)  # Only EU knows the primary.
    assert pending(redoubt, secret="db", region=EU).count("may have changes") == 1
    for name in "db", "app/a":
        assert pending(redoubt, until="rotated", secret=name).count(f"{US} may be rotating {name}. {US} is killed.") == 1
        assert redoubt.wait("rotated", secret=name, running_only=True)["exists"]
        assert redoubt.wait("rotated", secret=name, region=EU)["exists"]


def test_wait_ends_while_clients_keep_writing(redoubt):
    create(redoubt)
    redoubt.delay(US, EU, "20ms")  # The outbox is never empty.
    written, stop, client = [], threading.Event(), redoubt.client(US)

    def write():
        while not stop.is_set():
            client.update_secret(SecretId="db", Description=str(len(written) + 1))
            written.append(len(written) + 1)
            time.sleep(0.01)

    with concurrent.futures.ThreadPoolExecutor() as pool:
        writer = pool.submit(write)
        while not written and not writer.done():
            time.sleep(0.001)
        acknowledged = written[-1]
        try:
            redoubt.wait()
            assert not writer.done()
        finally:
            stop.set()
    assert int(redoubt.client(EU).describe_secret(SecretId="db")["Description"]) >= acknowledged


class PlainJson:
    """A tool for clients.Caller. The installed boto3 does not know the operations for copies."""

    def __init__(self, endpoint):
        self.endpoint = endpoint

    def call(self, keys, region, service, operation, members):
        target = {"secretsmanager": "secretsmanager", "kms": "TrentService"}[service]
        if operation == "CreateSecret":
            members = {**members, "ClientRequestToken": str(uuid.uuid4())}
        request = botocore.awsrequest.AWSRequest("POST", self.endpoint, data=json.dumps(members).encode(), headers={
            "Content-Type": "application/x-amz-json-1.1", "X-Amz-Target": f"{target}.{operation}"})
        botocore.auth.SigV4Auth(botocore.credentials.Credentials(keys["AccessKeyId"], keys["SecretAccessKey"]), service, region).add_auth(request)
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(urllib.request.Request(self.endpoint, request.data, dict(request.headers)), timeout=60) as response:
            return json.load(response)


def test_wait_covers_copies_in_other_accounts(redoubt):
    tool = PlainJson(redoubt.endpoint)
    command(redoubt, US, "account", "create", OTHER)
    there = Caller(tool, json.loads(command(redoubt, US, "access-key", "create", "--account", OTHER, "--json")), US)
    here = Caller(tool, {"AccessKeyId": "test", "SecretAccessKey": "test"}, US)
    primary, copy = make_pair(here, there, "shared")
    associate(here, primary, copy)
    put(redoubt, "v2", primary)
    redoubt.wait()
    assert there.secretsmanager("GetSecretValue", SecretId=copy)["SecretString"] == "v2"
    assert there.secretsmanager("DescribeSecret", SecretId=copy)["CrossAccountPrimary"]["ReplicationStatus"] == "InSync"
    there.kms("DisableKey", KeyId=there.secretsmanager("DescribeSecret", SecretId=copy)["KmsKeyId"])
    put(redoubt, "v3", primary)
    assert f"The cross-account copy of shared/primary in {US} is" in pending(redoubt)


def test_wait_for_a_rotation():
    with Functions() as functions, Redoubt.launch(program=BINARY, regions=[US, EU], options=["--lambda-endpoint", functions.url]) as redoubt:
        client, may_continue = redoubt.client(US), threading.Event()
        functions["rotate"] = Template(client)
        functions.trouble = lambda name, event: may_continue.wait(60) and None
        create(redoubt)
        create(redoubt, "other")
        client.rotate_secret(SecretId="db", RotationLambdaARN=functions.arn("rotate"), RotationRules={"AutomaticallyAfterDays": 30})
        try:
            assert f"The rotation of db in {US} has not finished" in pending(redoubt, until="rotated")
            redoubt.wait("rotated", secret="other")
            redoubt.wait("rotated", region=EU)
        finally:
            may_continue.set()
        redoubt.wait("rotated")
        assert value(redoubt, US) != "v1"

        functions.trouble = lambda name, event: RuntimeError("the database is away")
        client.rotate_secret(SecretId="db")
        redoubt.advance("0s")
        assert "has failed, and waits for its next attempt" in pending(redoubt, until="rotated", secret="db")


def test_bad_input_is_refused(redoubt):
    assert "in-sync, ready, primary or rotated" in refusal(400, redoubt.wait, "synced")
    assert "secret" in refusal(400, redoubt.wait, "ready", secret="db")
    assert f"The regions are: {US}, {EU}, {AP}." in refusal(400, redoubt.wait, region="mars")
    assert "neither the name nor the ARN" in refusal(400, redoubt.wait, secret="a b")
    assert "There is no failover group" in refusal(409, redoubt.wait, "primary")
    assert "neither the name nor the ARN" in refusal(400, redoubt.hold, "app/*")
    assert "hunter2" not in refusal(400, redoubt.hold, "hunter2 is a value")
    assert "no region" in refusal(400, redoubt.hold, "db", to="mars")
    assert "two different regions" in refusal(400, redoubt.fail, US, US)
    assert "1024" in refusal(400, redoubt.fail, US, EU, "x" * 1025)
    assert "db is not held" in refusal(409, redoubt.step, "db")
    for region in (US, EU, AP):
        redoubt.kill(region)  # A hold needs no node, and takes less time without any.
    for i in range(100):
        redoubt.hold(f"secret-{i}")
    assert "At most 100 secrets" in refusal(409, redoubt.hold, "one-more")
    redoubt.reset()
    assert redoubt.faults()["holds"] == []


def test_steps_deliver_one_change_each(redoubt):
    us, eu = redoubt.client(US), redoubt.client(EU)
    arn = create(redoubt, regions=(EU, AP))["ARN"]
    redoubt.wait()
    assert redoubt.hold(arn)["holds"] == [{"secret": "db", "to": [US, EU, AP]}]
    assert "No change of db is waiting" in refusal(409, redoubt.step, "db")
    put(redoubt, "v2")
    us.tag_resource(SecretId="db", Tags=[{"Key": "step", "Value": "2"}])
    put(redoubt, "v3")
    create(redoubt, "other")
    redoubt.wait(secret="other")
    assert "db has not replicated from us-east-1 to ap-south-1, because it is held" in pending(redoubt)
    assert (value(redoubt), value(redoubt, name="other"), statuses(redoubt)) == ("v1", "v1", {EU: "InProgress", AP: "InProgress"})

    redoubt.step("db")
    assert (value(redoubt), value(redoubt, AP), eu.describe_secret(SecretId="db").get("Tags")) == ("v2", "v2", None)
    redoubt.step("db", to=EU)
    assert (value(redoubt), len(eu.describe_secret(SecretId="db")["Tags"]), statuses(redoubt)[EU]) == ("v2", 1, "InProgress")
    redoubt.step("db", to=EU)
    assert (value(redoubt), value(redoubt, AP), statuses(redoubt)) == ("v3", "v2", {EU: "InSync", AP: "InProgress"})
    refusal(409, redoubt.step, "db", to=EU)

    redoubt.partition(US, AP)
    assert "is cut" in refusal(409, redoubt.step, "db")
    redoubt.heal(US, AP)
    command(redoubt, US, "region", "pause", AP)
    assert "has paused" in refusal(409, redoubt.step, "db")
    command(redoubt, US, "region", "resume", AP)
    assert redoubt.release("db", to=AP)["holds"] == [{"secret": "db", "to": [US, EU]}]
    redoubt.wait()
    assert value(redoubt, AP) == "v3"


def test_steps_through_creation_removal_and_a_new_secret(redoubt):
    us = redoubt.client(US)
    redoubt.hold("db", to=EU)
    create(redoubt, regions=(EU, AP))
    put(redoubt, "v2")
    redoubt.wait(region=AP)
    us.remove_regions_from_replication(SecretId="db", RemoveReplicaRegions=[EU, AP])
    us.delete_secret(SecretId="db", ForceDeleteWithoutRecovery=True)
    create(redoubt, value="again")
    seen = [value(redoubt)]
    for _ in range(4):
        redoubt.step("db")
        seen.append(value(redoubt))
    assert seen == [None, "v1", "v2", None, "again"]
    redoubt.wait()


def test_concurrent_steps_take_one_change_each(redoubt):
    create(redoubt)
    redoubt.wait()
    redoubt.hold("db")
    for i in range(2, 8):
        put(redoubt, f"v{i}")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        list(pool.map(redoubt.step, ["db"] * 5))
    assert (value(redoubt), statuses(redoubt)) == ("v6", {EU: "InProgress"})


def test_a_release_does_not_count_as_the_end_of_a_step(redoubt):
    redoubt.hold("db")
    create(redoubt)
    redoubt.delay(US, EU, "10s")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        step = pool.submit(refusal, 409, redoubt.step, "db")
        time.sleep(0.1)  # If the step begins later, it is refused too.
        redoubt.release("db")
        assert "db is not held" in step.result()


def test_a_refused_step_says_why(redoubt):
    redoubt.client(EU).create_secret(Name="db", SecretString="mine")
    redoubt.hold("db")
    create(redoubt)
    assert "Secret name db already exists" in refusal(409, redoubt.step, "db")
    assert (statuses(redoubt), value(redoubt)) == ({EU: "Failed"}, "mine")


def test_a_hold_survives_restarts_and_comparisons(redoubt):
    create(redoubt)
    redoubt.wait()
    redoubt.hold("db")
    put(redoubt, "v2")
    put(redoubt, "v3")
    for region in (US, EU):
        redoubt.kill(region)
        redoubt.start(region)
    put(redoubt, "v4")
    command(redoubt, US, "region", "diff", US, EU, "--heal")
    assert (value(redoubt), statuses(redoubt)) == ("v1", {EU: "InProgress"})
    redoubt.step("db")
    assert value(redoubt) == "v3"  # The restart has merged the two changes.
    redoubt.heal()
    redoubt.wait()
    assert value(redoubt) == "v4"


def test_a_failed_link_shows_its_message(redoubt):
    message = 'Replication failed: {name} %s "quoted" \\ <b> é'
    create(redoubt, regions=(EU, AP))
    redoubt.client(EU).create_secret(Name="back", SecretString="v1", AddReplicaRegions=[{"Region": US}])
    create(redoubt, "late", regions=())
    redoubt.wait()
    redoubt.fail(US, EU, message)
    assert statuses(redoubt, member="StatusMessage") == {EU: message, AP: "Replication succeeded"}
    assert "was failed" in pending(redoubt, secret="db")
    put(redoubt, "v2")
    put(redoubt, "v2", "back", EU)
    added = redoubt.client(US).replicate_secret_to_regions(SecretId="late", AddReplicaRegions=[{"Region": EU}])["ReplicationStatus"]
    assert [(entry["Status"], entry["StatusMessage"]) for entry in added] == [("Failed", message)]
    redoubt.wait(region=AP)
    redoubt.wait(region=US)
    assert (value(redoubt), value(redoubt, name="late"), value(redoubt, US, "back")) == ("v1", None, "v2")
    assert (statuses(redoubt), statuses(redoubt, "back", EU)) == ({EU: "Failed", AP: "InSync"}, {US: "InSync"})
    redoubt.heal(EU, US)
    redoubt.wait()
    assert (value(redoubt), value(redoubt, name="late"), statuses(redoubt)[EU]) == ("v2", "v1", "InSync")


@pytest.mark.slow
def test_replication_resumes_without_a_retry_delay(redoubt):
    create(redoubt)
    redoubt.wait()
    for round_ in range(3):
        redoubt.kill(EU)
        put(redoubt, f"round {round_}")
        time.sleep(3)  # The delay between two attempts grows to at least a second.
        redoubt.start(EU)
        deadline = time.monotonic() + 30
        with within(0.3, "replication after a start"):
            while statuses(redoubt) != {EU: "InSync"} and time.monotonic() < deadline:  # A call of wait would end the delay itself.
                time.sleep(0.005)
        assert value(redoubt) == f"round {round_}"


@pytest.mark.slow
def test_changes_past_the_limit_are_merged(redoubt):
    us, eu = redoubt.client(US), redoubt.client(EU)
    create(redoubt)
    create(redoubt, "late")
    redoubt.wait()
    redoubt.hold("db")
    redoubt.hold("late")
    for i in range(1010):
        us.update_secret(SecretId="db", Description=str(i))
    put(redoubt, "v2", "late")
    put(redoubt, "v3", "late")
    redoubt.step("late")
    assert value(redoubt, name="late") == "v3"
    seen = []
    for _ in range(1001):
        redoubt.step("db")
        seen.append(int(eu.describe_secret(SecretId="db")["Description"]))
    assert seen == [*range(1000), 1009]
    redoubt.wait()


def test_a_secret_of_a_group_is_held(redoubt):
    create_group(redoubt)
    create(redoubt, "app/db", regions=())
    redoubt.wait()
    assert statuses(redoubt, "app/db", EU) == {US: "InSync", AP: "InSync"}
    redoubt.hold("app/db", to=EU)
    put(redoubt, "v2", "app/db")
    create(redoubt, "app/other", regions=())
    redoubt.wait(secret="app/other")
    redoubt.wait(secret="app/db", region=AP)
    assert [value(redoubt, EU, "app/db"), value(redoubt, AP, "app/db"), value(redoubt, EU, "app/other")] == ["v1", "v2", "v1"]
    assert statuses(redoubt, "app/db") == {EU: "InProgress", AP: "InSync"}
    assert "because it is held" in pending(redoubt)
    assert "Use release instead of step" in refusal(409, redoubt.step, "app/db")
    redoubt.release("app/db")
    redoubt.wait()
    assert value(redoubt, EU, "app/db") == "v2"

    redoubt.fail(US, AP, "broken")
    redoubt.client(US).delete_secret(SecretId="app/other", RecoveryWindowInDays=7)
    redoubt.wait(secret="app/other", region=EU)
    assert statuses(redoubt, "app/db", member="StatusMessage") == {EU: "Replication succeeded", AP: "broken"}
    assert value(redoubt, AP, "app/other") == "v1"
    redoubt.heal()

    redoubt.hold("app/db")
    put(redoubt, "v3", "app/db")
    command(redoubt, US, "switchover", "--group", "apps", "--to", EU)
    assert redoubt.control("wait", until="primary", region=EU)["group"] == "apps"
    assert (value(redoubt, EU, "app/db"), value(redoubt, AP, "app/db")) == ("v3", "v2")


@pytest.mark.slow
def test_a_held_change_is_not_part_of_a_majority(redoubt):
    create_group(redoubt, "--acks", "majority", "--automatic")
    create(redoubt, "app/db", regions=())
    assert redoubt.control("wait", until="primary")["region"] == US
    redoubt.hold("app/db")
    client = redoubt.client(US)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        write = pool.submit(client.put_secret_value, SecretId="app/db", SecretString="v2")
        create(redoubt, "app/other", regions=())
        assert not concurrent.futures.wait([write], timeout=0.3).done
        redoubt.release("app/db", to=AP)
        write.result()

    redoubt.kill(US)
    assert f"The primary {US} is killed" in pending(redoubt, until="primary")
    primary = redoubt.control("wait", until="primary")["region"]
    assert primary in (EU, AP) and value(redoubt, primary, "app/db") == "v2"
    redoubt.release("app/db")
    put(redoubt, "v3", "app/db", EU if primary == AP else AP)
    redoubt.start(US)
    redoubt.wait()
    assert value(redoubt, US, "app/db") == "v3"


@pytest.mark.slow
def test_a_failover_loses_the_held_changes_of_a_killed_primary(redoubt):
    create_group(redoubt)
    create(redoubt, "app/db", regions=())
    redoubt.wait()
    redoubt.hold("app/db")
    put(redoubt, "held", "app/db")
    create(redoubt, "app/later", regions=())
    redoubt.wait(secret="app/later")
    redoubt.kill(US)
    command(redoubt, EU, "failover", "--group", "apps", "--to", EU, "--accept-data-loss")
    redoubt.heal()
    assert redoubt.wait_for_primary() == EU
    redoubt.wait(running_only=True)
    redoubt.start(US)
    redoubt.wait()
    for region in (US, EU, AP):
        assert (value(redoubt, region, "app/db"), value(redoubt, region, "app/later")) == ("v1", "v1")
        assert set(statuses(redoubt, "app/db", region).values()) == {"InSync"}
    assert "app/db" in command(redoubt, US, "failover-group", "conflicts", "apps")


@pytest.mark.slow
def test_random_holds_match_a_model(redoubt):
    """The model has the number of the primary's latest change, and of the change that each replica must show."""
    print("seed", SEED)
    chance, clients = random.Random(SEED), {region: redoubt.client(region) for region in (US, EU, AP)}
    clients[US].create_secret(Name="db", Description="0", SecretString="v", AddReplicaRegions=[{"Region": EU}, {"Region": AP}])
    redoubt.wait()
    latest, shown, held, failed = 0, {EU: 0, AP: 0}, set(), set()
    for _ in range(250 if IS_LONG else 100):
        region = chance.choice((EU, AP))
        action = chance.choice(["write"] * 5 + ["step"] * 4 + ["hold"] * 2 + ["release", "fail", "heal", "heal", "restart replica"])
        if action == "write":
            latest += 1
            clients[US].update_secret(SecretId="db", Description=str(latest))
        elif action == "step" and region in held - failed and shown[region] < latest:
            redoubt.step("db", to=region)
            shown[region] += 1
        elif action == "step":
            refusal(409, redoubt.step, "db", to=region)
        elif action == "hold" and region not in failed:
            redoubt.hold("db", to=region)
            held.add(region)
        elif action == "release" and region not in failed:
            redoubt.release("db", to=region)
            held.discard(region)
        elif action == "fail":
            redoubt.fail(US, region)
            failed.add(region)
        elif action == "heal":
            redoubt.heal(US, region)
            failed.discard(region)
        elif action == "restart replica" and chance.random() < 0.3:
            redoubt.kill(region)
            redoubt.start(region)
        for region in shown:
            shown[region] = shown[region] if region in held | failed else latest
            if region in failed or shown[region] < latest:
                pending(redoubt, region=region, timeout="0s")
            else:
                redoubt.wait(region=region)
        assert {region: int(clients[region].describe_secret(SecretId="db")["Description"]) for region in shown} == shown, action
        for region, status in statuses(redoubt).items():
            assert status == ("Failed" if region in failed else "InSync" if shown[region] == latest else "InProgress")


@three_nodes
def test_holds_in_regions_of_three_nodes(redoubt):
    create(redoubt)
    redoubt.wait()
    redoubt.hold("db")
    for text in ("v2", "v3", "v4"):
        put(redoubt, text)
    redoubt.step("db")
    assert [value(redoubt) for _ in range(3)] == ["v2"] * 3
    leader = next(node["node"] for node in redoubt.faults()["nodes"] if node["region"] == US and node["role"] == "leader")
    redoubt.kill(leader)
    redoubt.wait("ready")
    put(redoubt, "v5")
    assert (value(redoubt), statuses(redoubt)) == ("v2", {EU: "InProgress"})
    redoubt.step("db")
    assert value(redoubt) == "v4"  # The new leader knows only the latest state.
    redoubt.step("db")
    assert (value(redoubt), statuses(redoubt)) == ("v5", {EU: "InSync"})
    redoubt.fail(US, EU, "broken")
    assert [statuses(redoubt) for _ in range(3)] == [{EU: "Failed"}] * 3
    redoubt.heal()
    redoubt.wait()
    redoubt.kill(f"{EU}/0")
    redoubt.kill(f"{EU}/1")
    assert f"{EU} has no majority" in pending(redoubt)
