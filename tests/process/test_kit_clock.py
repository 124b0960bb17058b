"""The verb `clock` of `redoubt dev --test`: what becomes due when the clock advances, and what stays on real time."""
import concurrent.futures
import datetime
import email.utils
import json
import os
import re
import subprocess
import threading
import time

import pytest
from botocore.exceptions import ClientError

from cluster import ACCOUNT, BINARY, eventually
from functions import Functions, Template
from pytest_redoubt import ControlError, Redoubt, StartError
from rotations import KEY, Webhook
from test_sessions import ISSUER, PROVIDER, Provider, allow, trust

EAST, WEST, THIRD = "us-east-1", "eu-west-1", "ap-south-1"
DAY = datetime.timedelta(days=1)
DAY_MS = 86_400_000
NOTHING = {"rotated": 0, "failed": 0, "deleted": 0, "keys_rotated": 0, "keys_deleted": 0, "skipped": {}}


@pytest.fixture(scope="module")
def functions():
    with Functions() as opened:
        yield opened


def launch(functions, *options, regions=(EAST, WEST), nodes=None):
    return Redoubt.launch(program=BINARY, regions=regions, nodes=nodes, options=["--lambda-endpoint", functions.url, *options])


def with_function(instance, functions):
    """The function calls back through the instance's port, in the region of the secret's ARN."""
    templates = {region: Template(instance.client(region)) for region in instance.regions}
    functions["rotate"] = lambda event, context: templates[event["SecretId"].split(":")[3]](event, context)
    functions.trouble = None
    return instance


@pytest.fixture(scope="module")
def shared(functions):
    with launch(functions) as instance:
        yield instance


@pytest.fixture
def kit(shared, functions):
    """The clock starts at noon, so that no test depends on the time of day."""
    shared.reset()
    set_to_noon(shared)
    return with_function(shared, functions)


def set_to_noon(kit):
    kit.control("clock", set=f"{now_of(kit).date() + DAY}T12:00:00Z")


def now_of(kit):
    return datetime.datetime.fromisoformat(kit.control("clock")["now"].replace("Z", "+00:00"))


def advance(kit, duration, **more):
    """Returns the counts that are not zero, and the skipped regions if there are any."""
    answer = kit.control("clock", advance=duration, **more)
    assert set(answer) == {"now", "offset_ms", *NOTHING}
    return {name: answer[name] for name in NOTHING if answer[name]}


def code_of(call, **arguments):
    with pytest.raises(ClientError) as raised:
        call(**arguments)
    return raised.value.response["Error"]["Code"]


def schedule(kit, functions, name, rules, **more):
    secrets = kit.client()
    secrets.create_secret(Name=name, SecretString="first", **more)
    secrets.rotate_secret(SecretId=name, RotationLambdaARN=functions.arn("rotate"), RotationRules=rules, RotateImmediately=False)
    advance(kit, "0s")  # waits for the test of the function
    return secrets


def command(kit, *words, region=EAST):
    environment = {"PATH": os.environ["PATH"], "AWS_ACCESS_KEY_ID": "test", "AWS_SECRET_ACCESS_KEY": "test", "AWS_REGION": region}
    done = subprocess.run([BINARY, *words, "--endpoint", kit.endpoint, "--json"], env=environment, capture_output=True, text=True, timeout=120)
    assert done.stdout, done.stderr
    return json.loads(done.stdout)


def problems(kit, region=EAST):
    return [problem["kind"] for problem in command(kit, "status", region=region)["problems"]]


# The verb

def test_the_clock_is_read_advanced_set_and_reset(kit):
    kit.reset()
    assert kit.control("clock")["offset_ms"] == 0
    assert advance(kit, "8d") == {} and advance(kit, "1h30m") == {}
    assert kit.control("clock")["offset_ms"] == 8 * DAY_MS + 5_400_000
    assert kit.control("clock", set="2080-02-29T06:00:00Z")["now"].startswith("2080-02-29T06:0")
    kit.reset()
    assert kit.control("clock")["offset_ms"] == 0
    kit.client().create_secret(Name="a")
    assert abs(kit.client().describe_secret(SecretId="a")["CreatedDate"].timestamp() - time.time()) < 60


def test_bad_input_is_refused_and_leaves_the_clock_alone(kit):
    before = kit.control("clock")["offset_ms"]
    for body, words in [
        ({"advance": "-1d"}, "only moves forwards"), ({"advance": "8"}, "with a unit"), ({"advance": 8}, "with a unit"),
        ({"advance": ""}, "with a unit"), ({"advance": "soon"}, "with a unit"), ({"advance": "36501d"}, "36500"),
        ({"advance": "36500d"}, "36500 days ahead"), ({"advance": "9" * 30 + "d"}, '"advance" must'), ({"set": "2001-01-01"}, "only moves forwards"),
        ({"set": "9999-01-01"}, "36500 days ahead"), ({"set": "tomorrow"}, "must be a time"), ({"set": "2080-01-01", "advance": "1d"}, "not both"),
        ({"forward": "1d"}, "forward"), ({"advance": "1d", "timeout": "1d"}, '"timeout" must not be longer'),
    ]:
        with pytest.raises(ControlError) as raised:
            kit.control("clock", **body)
        assert raised.value.status == 400 and words in raised.value.message, body
    assert kit.control("clock")["offset_ms"] == before


def test_concurrent_advances_add_up(kit):
    before = kit.control("clock")["offset_ms"]
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        list(pool.map(kit.advance, ["1d"] * 4))
    assert kit.control("clock")["offset_ms"] == before + 4 * DAY_MS


# Moved time and real time

def test_dates_move_while_signatures_and_certificates_stay_real(kit):
    now = kit.advance("20000d")["now"]  # past the end of all certificates
    secrets = kit.client()
    created = secrets.create_secret(Name="a", SecretString="1", AddReplicaRegions=[{"Region": WEST}])
    sent = email.utils.parsedate_to_datetime(created["ResponseMetadata"]["HTTPHeaders"]["date"])
    assert abs(sent.timestamp() - time.time()) < 60
    assert now <= secrets.describe_secret(SecretId="a")["CreatedDate"] < now + DAY / 24
    now = kit.advance("3d")["now"]
    assert kit.client(WEST).get_secret_value(SecretId="a")["SecretString"] == "1"
    secrets.get_secret_value(SecretId="a")
    assert secrets.describe_secret(SecretId="a")["LastAccessedDate"].astimezone(now.tzinfo).date() == now.date()
    assert problems(kit) == []
    assert command(kit, "audit", "search", "--event", "GetSecretValue")["eventTime"].startswith(str(now.date()))


def test_sessions_expire_and_policies_see_the_moved_time(kit):
    iam = kit.client(service="iam")
    user = iam.create_user(UserName="u")["User"]["Arn"]
    sts = kit.client(service="sts", credentials=iam.create_access_key(UserName="u")["AccessKey"])
    role = iam.create_role(RoleName="r", AssumeRolePolicyDocument=trust({"AWS": user}))["Role"]["Arn"]
    policy = json.loads(allow("secretsmanager:ListSecrets"))
    policy["Statement"][0]["Condition"] = {"DateGreaterThan": {"aws:CurrentTime": (now_of(kit) + DAY / 48).strftime("%Y-%m-%dT%H:%M:%SZ")}}
    iam.put_role_policy(RoleName="r", PolicyName="later", PolicyDocument=json.dumps(policy))
    session = sts.assume_role(RoleArn=role, RoleSessionName="one", DurationSeconds=3600)["Credentials"]
    assert code_of(kit.client(credentials=session).list_secrets) == "AccessDeniedException"
    kit.advance("45m")
    assert kit.client(WEST, credentials=session).list_secrets()["SecretList"] == []
    kit.advance("15m")
    assert code_of(kit.client(credentials=session).list_secrets) == "ExpiredTokenException"
    for duration in "31d", "2d":  # The first advance creates a new key for session tokens, and the second retires the old key.
        kit.advance(duration)
        session = sts.assume_role(RoleArn=role, RoleSessionName="two")["Credentials"]
        assert kit.client(WEST, credentials=session).list_secrets()["SecretList"] == []


@pytest.fixture
def webhook():
    with Webhook() as server:
        yield server
        server.shutdown()


def test_the_offset_outlives_a_restart_and_tokens_and_webhooks_stay_real(functions, webhook, tmp_path):
    provider = Provider(tmp_path)
    (tmp_path / "keys.json").write_text(json.dumps(provider.key_set()))
    (tmp_path / "providers.json").write_text(json.dumps({"providers": [
        {"issuer": ISSUER, "account": ACCOUNT, "audiences": ["sts.amazonaws.com"], "keys": "keys.json"}]}))
    data = tmp_path / "data"
    data.mkdir()
    (tmp_path / "events.key").touch(0o600)
    (tmp_path / "events.key").write_bytes(KEY)
    (data / "settings.conf").write_text(f"[identity]\nweb_providers = {tmp_path / 'providers.json'}\n[rotation]\n"
                                        f"events = http://127.0.0.1:{webhook.server_port}/\nevents_key = {tmp_path / 'events.key'}\n")
    with launch(functions, "--data", str(data), regions=[EAST]) as kit:
        kit.client().create_secret(Name="a", SecretString="1")
        kit.client().delete_secret(SecretId="a", RecoveryWindowInDays=7)
        kit.advance("6d")
    with launch(functions, "--data", str(data), regions=[EAST]) as kit:
        assert kit.control("clock")["offset_ms"] == 6 * DAY_MS
        assert advance(kit, "1d") == {"deleted": 1}  # A production node would wait ten minutes after such a leap.
        document = trust({"Federated": PROVIDER}, "sts:AssumeRoleWithWebIdentity", StringEquals={"id.example.com:aud": "sts.amazonaws.com"})
        role = kit.client(service="iam").create_role(RoleName="r", AssumeRolePolicyDocument=document)["Role"]["Arn"]
        session = kit.client(service="sts").assume_role_with_web_identity(RoleArn=role, RoleSessionName="web", WebIdentityToken=provider.token())
        assert session["Credentials"]["Expiration"] > now_of(kit)
        schedule(with_function(kit, functions), functions, "b", {"AutomaticallyAfterDays": 5})
        assert advance(kit, "5d") == {"rotated": 1}
        # The webhook drops events whose signatures are not dated in real time.
        eventually(lambda: [event["eventName"] for event in webhook.events][-2:] == ["RotationStarted", "RotationSucceeded"],
                   what="both events arrive")
        kit.reset()
    assert not (data / "clock-offset").exists()
    (data / "clock-offset").write_text("soon\n")
    with pytest.raises(StartError, match="clock-offset does not hold"):
        launch(functions, "--data", str(data), regions=[EAST])


# Work that becomes due

def test_recovery_windows_end_and_old_versions_are_pruned(kit):
    secrets = kit.client()
    secrets.create_secret(Name="a", SecretString="1")
    secrets.delete_secret(SecretId="a", RecoveryWindowInDays=7)
    secrets.create_secret(Name="b", SecretString="0")
    for number in range(105):
        secrets.put_secret_value(SecretId="b", SecretString=str(number))

    def count_versions():
        first = secrets.list_secret_version_ids(SecretId="b", IncludeDeprecated=True, MaxResults=100)
        rest = "NextToken" in first and secrets.list_secret_version_ids(SecretId="b", IncludeDeprecated=True, NextToken=first["NextToken"])
        return len(first["Versions"]) + len(rest["Versions"] if rest else [])
    assert count_versions() == 106
    assert advance(kit, "6d23h") == {}
    assert count_versions() == 100 and "DeletedDate" in secrets.describe_secret(SecretId="a")
    assert advance(kit, "1h") == {"deleted": 1}
    assert code_of(secrets.describe_secret, SecretId="a") == "ResourceNotFoundException"


def test_an_overwritten_secret_expires(kit):
    kit.client(WEST).create_secret(Name="a", SecretString="lost")
    kit.client().create_secret(Name="a", SecretString="1", AddReplicaRegions=[{"Region": WEST}], ForceOverwriteReplicaSecret=True)
    kit.wait()
    kit.advance("29d")
    assert [entry["name"] for entry in command(kit, "overwritten", "list", region=WEST)["secrets"]] == ["a"]
    kit.advance("1d")
    assert command(kit, "overwritten", "list", region=WEST)["secrets"] == []


def test_keys_rotate_once_for_each_period_and_are_deleted(kit):
    kms = kit.client(service="kms")
    single, multi, doomed = (kms.create_key(MultiRegion=is_multi)["KeyMetadata"]["KeyId"] for is_multi in (False, True, False))
    kms.replicate_key(KeyId=multi, ReplicaRegion=WEST)
    for key in single, multi:
        kms.enable_key_rotation(KeyId=key)
    kms.schedule_key_deletion(KeyId=doomed, PendingWindowInDays=7)
    assert advance(kit, "364d") == {"keys_deleted": 1}
    assert advance(kit, "367d") == {"keys_rotated": 6}  # The replica key counts too.
    assert code_of(kms.describe_key, KeyId=doomed) == "NotFoundException"


def test_each_period_has_its_rotation_when_the_window_opens(kit, functions):
    today = now_of(kit).replace(hour=0, minute=0, second=0, microsecond=0)
    secrets = schedule(kit, functions, "a", {"AutomaticallyAfterDays": 30}, AddReplicaRegions=[{"Region": WEST}])
    assert advance(kit, "29d") == {}
    assert advance(kit, "61d") == {"rotated": 3}
    versions = secrets.list_secret_version_ids(SecretId="a", IncludeDeprecated=True)["Versions"]
    assert sorted((version["CreatedDate"] - today) // (DAY / 24) for version in versions) == [12, 30 * 24, 60 * 24, 90 * 24]
    current = secrets.get_secret_value(SecretId="a")["SecretString"]
    assert current != "first" and kit.client(WEST).get_secret_value(SecretId="a")["SecretString"] == current
    assert problems(kit) == []


def test_a_short_cron_window_is_not_missed(kit, functions):
    secrets = schedule(kit, functions, "a", {"ScheduleExpression": "cron(0 3 ? * * *)", "Duration": "1h"})
    assert advance(kit, "2d") == {"rotated": 2}
    assert secrets.describe_secret(SecretId="a")["LastRotatedDate"].astimezone(datetime.timezone.utc).hour == 3


def test_a_failed_rotation_is_retried_by_the_moved_clock(kit, functions):
    secrets = schedule(kit, functions, "a", {"AutomaticallyAfterDays": 30})
    functions.trouble = lambda name, event: RuntimeError("the database is away")
    secrets.rotate_secret(SecretId="a")
    advance(kit, "0s")
    assert advance(kit, "3m30s") == {"failed": 2}  # The retries come after one and three minutes.
    functions.trouble = None
    assert advance(kit, "4m") == {"rotated": 1}
    assert secrets.get_secret_value(SecretId="a")["SecretString"] != "first"


def test_a_timeout_names_the_rotation_and_leaves_the_clock_there(kit, functions):
    schedule(kit, functions, "slow/one", {"AutomaticallyAfterDays": 1})
    began, release = now_of(kit), threading.Event()
    functions.trouble = lambda name, event: release.wait(60) and None

    def times_out():
        with pytest.raises(ControlError) as raised:
            kit.advance("10d", timeout="300ms")
        assert raised.value.status == 504
        return "in us-east-1, the rotation of slow/one is still running" in raised.value.message
    try:
        eventually(times_out, what="the timeout names the rotation")
        assert now_of(kit) < began + DAY
    finally:
        release.set()
    advance(kit, "0s")
    assert kit.client().get_secret_value(SecretId="slow/one")["SecretString"] != "first"


def test_a_timeout_says_how_far_the_clock_has_got(kit, functions):
    secrets = schedule(kit, functions, "a", {"AutomaticallyAfterDays": 1}, AddReplicaRegions=[{"Region": WEST}])
    before = kit.control("clock")["offset_ms"]
    with pytest.raises(ControlError) as raised:
        kit.advance("2d", timeout="0s")
    kit.advance(re.search(r'advance it by "(\d+ms)"', raised.value.message)[1])
    assert kit.control("clock")["offset_ms"] == before + 2 * DAY_MS

    kit.delay(EAST, WEST, "10s")
    secrets.put_secret_value(SecretId="a", SecretString="slow")

    def names_replication():
        with pytest.raises(ControlError) as raised:
            kit.advance("1s", timeout="200ms")
        return raised.value.message.startswith("The clock has reached the requested time. Replication has not settled")
    eventually(names_replication, what="the timeout names the replication")


# Faults

@pytest.mark.parametrize("fault, undo, reason", [("kill", "start", "killed"), ("pause", "resume", "paused")])
def test_a_stopped_region_is_skipped_and_catches_up(kit, functions, fault, undo, reason):
    secrets = schedule(kit, functions, "a", {"AutomaticallyAfterDays": 3})
    for region in EAST, WEST:
        kit.client(region).create_secret(Name="gone", SecretString="1")
        kit.client(region).delete_secret(SecretId="gone", RecoveryWindowInDays=7)
    getattr(kit, fault)(EAST)
    assert advance(kit, "8d") == {"deleted": 1, "skipped": {EAST: reason}}
    getattr(kit, undo)(EAST)
    eventually(lambda: secrets.get_secret_value(SecretId="a")["SecretString"] != "first", what="the missed rotation is done")
    assert code_of(secrets.describe_secret, SecretId="gone") == "ResourceNotFoundException"


def test_an_advance_does_not_wait_for_held_or_failed_replication(kit, functions):
    secrets = schedule(kit, functions, "a", {"AutomaticallyAfterDays": 1}, AddReplicaRegions=[{"Region": WEST}])
    kit.hold("a")
    assert advance(kit, "1d") == {"rotated": 1}
    assert kit.client(WEST).get_secret_value(SecretId="a")["SecretString"] == "first"
    kit.fail(EAST, WEST, "broken")
    kit.release("a")
    assert advance(kit, "1d") == {"rotated": 1}
    kit.heal()
    kit.wait()
    assert kit.client(WEST).get_secret_value(SecretId="a")["SecretString"] == secrets.get_secret_value(SecretId="a")["SecretString"]


def create_group(kit, *options):
    command(kit, "failover-group", "create", "apps", "--prefix", "app/", "--regions", ",".join(kit.regions), *options)
    eventually(lambda: set(states(kit).values()) == {"primary", "in-sync"}, every=0.05, what="the group is settled")


def states(kit, region=EAST):
    return {member["region"]: member["state"] for member in command(kit, "failover-group", "show", "apps", region=region)["members"]}


def check_group_survives_jumps(kit, functions):
    secrets = schedule(kit, functions, "app/a", {"AutomaticallyAfterDays": 10})
    assert advance(kit, "20d") == {"rotated": 2}
    kit.client(WEST).put_secret_value(SecretId="app/a", SecretString="forwarded to the primary with its signature")
    assert advance(kit, "5d") == {}
    assert {entry["Status"] for entry in secrets.describe_secret(SecretId="app/a")["ReplicationStatus"]} == {"InSync"}
    for region in kit.regions:
        assert states(kit, region) == {EAST: "primary", **{other: "in-sync" for other in kit.regions[1:]}}
        assert problems(kit, region) == []
        assert kit.client(region).get_secret_value(SecretId="app/a")["SecretString"] == secrets.get_secret_value(SecretId="app/a")["SecretString"]


def test_a_jump_makes_no_member_of_a_group_silent(kit, functions):
    create_group(kit)
    check_group_survives_jumps(kit, functions)
    kit.fail(EAST, WEST, "broken")
    assert advance(kit, "1d", timeout="5s") == {}
    kit.heal()
    kit.partition(EAST, WEST)
    assert advance(kit, "1d", timeout="5s") == {}  # The call does not wait for a heartbeat that cannot arrive.


@pytest.mark.slow
def test_three_nodes_and_a_group_with_automatic_failover(functions):
    with with_function(launch(functions, regions=(EAST, WEST, THIRD), nodes=3), functions) as kit:
        set_to_noon(kit)
        create_group(kit, "--acks", "majority", "--automatic")
        check_group_survives_jumps(kit, functions)
        for node in range(3):  # One of these nodes is the leader.
            kit.pause(f"{EAST}/{node}")
            advance(kit, "0s")
            kit.client(WEST).create_secret(Name=f"gone{node}", SecretString="1")
            kit.client(WEST).delete_secret(SecretId=f"gone{node}", RecoveryWindowInDays=7)
            assert advance(kit, "7d")["deleted"] == 1
            kit.resume(f"{EAST}/{node}")
        kit.kill(f"{WEST}/0")
        kit.kill(f"{WEST}/1")
        assert advance(kit, "1h") == {"skipped": {WEST: "no leader"}}
