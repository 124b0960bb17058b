"""Rotation for the secrets of a failover group."""
import concurrent.futures
import json
import random
import threading
import time

import pytest

import account_copies as copies
import databases
import groups
from clients import Caller, Sdk
from cluster import REGIONS, Cluster, eventually
from functions import Functions, JsonTemplate, Template
from seed import SEED

EAST, WEST, EUROPE = REGIONS
STEPS = ["createSecret", "setSecret", "testSecret", "finishSecret"]
RULES = {"AutomaticallyAfterDays": 30}


class Deployment:
    """Three regions. Each has a Lambda endpoint of its own, and knows its rotation functions only by the ARN in that region, except "named"."""

    def __init__(self, cluster, functions):
        self.cluster, self.functions = cluster, functions
        self.clients = {region: cluster.client(region, retries=5) for region in REGIONS}

    def redoubt(self, region, *words):
        done = groups.run(self.cluster, region, *words)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    def create_group(self, name, regions=REGIONS, options=()):
        groups.create(self.cluster, name, f"{name}/", regions, options)

    def switchover(self, group, to):
        groups.switchover(self.cluster, to, group)

    def failover(self, group, to):
        groups.failover(self.cluster, to, group)

    def revive(self, region):
        if region not in self.cluster.processes:
            self.cluster.start(region)

    def begin(self, name, value="first", region=EAST, function=None):
        """Creates a secret and begins its rotation. Returns the rotation's token."""
        self.clients[region].create_secret(Name=name, SecretString=value)
        return self.rotate(name, region, function)

    def rotate(self, name, region, function=None):
        return self.clients[region].rotate_secret(SecretId=name, RotationLambdaARN=function or self.functions[region].arn("rotate", region),
                                                  RotationRules=RULES)["VersionId"]

    def rotation(self, region, name):
        return self.redoubt(region, "rotation", "history", name)

    def wait_rotated(self, region, name, token):
        client = self.clients[region]

        def is_current():
            try:
                return "AWSCURRENT" in client.describe_secret(SecretId=name).get("VersionIdsToStages", {}).get(token, [])
            except client.exceptions.ResourceNotFoundException:  # a member may not have received the secret yet
                return False
        eventually(is_current, what=f"the rotation of {name} in {region}")

    def value(self, region, name, **more):
        return self.clients[region].get_secret_value(SecretId=name, **more)["SecretString"]


@pytest.fixture(scope="module")
def deployment():
    with Functions() as east, Functions() as west, Functions() as europe, Cluster() as cluster:
        functions = dict(zip(REGIONS, (east, west, europe)))
        for region, served in functions.items():
            listed = cluster.folder / f"functions-{region}"
            sections = ["named", served.arn("rotate", region)] + ([served.arn("eastern", region)] if region == EAST else [])
            listed.write_text("".join(f"[{section}]\nlambda = {served.url}\n" for section in sections))
            with open(cluster.config(region), "a", encoding="ascii") as conf:
                conf.write(f"\n[rotation]\nfunctions = {listed}\nretry = 1\n")
        yield Deployment(cluster.start(), functions)


@pytest.fixture
def regions(deployment):
    for region, served in deployment.functions.items():
        served["rotate"] = served["named"] = Template(deployment.clients[region])
        served.trouble = None
    return deployment


def test_a_switchover_waits_for_the_attempt_and_moves_the_function(regions):
    regions.create_group("moved")
    may_go_on = threading.Event()
    regions.functions[EAST].trouble = lambda _, event: may_go_on.wait if event["Step"] == "setSecret" else None
    first = regions.begin("moved/key")
    eventually(lambda: "setSecret" in regions.functions[EAST].steps(first), what="setSecret")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        try:
            switchover = pool.submit(regions.switchover, "moved", WEST)
            assert not concurrent.futures.wait([switchover], timeout=1).done
        finally:
            may_go_on.set()
        switchover.result()
    assert regions.functions[EAST].steps(first) == STEPS
    assert "succeeded" in regions.rotation(WEST, "moved/key")

    # The request is signed for the former primary, and names that region's function.
    second = regions.rotate("moved/key", EAST)
    regions.wait_rotated(EUROPE, "moved/key", second)
    assert [regions.functions[region].steps(second) for region in REGIONS] == [[], STEPS, []]
    assert regions.clients[WEST].describe_secret(SecretId="moved/key")["RotationLambdaARN"] == regions.functions[EAST].arn("rotate", EAST)
    refused = groups.run(regions.cluster, EAST, "rotation", "run", "moved/key")
    assert refused.returncode != 0 and f"Run this command in {WEST}" in refused.stderr


@pytest.mark.parametrize("name, function, options", [
    ("parted", "rotate", ()), ("unmapped", "eastern", ("--map-function", f"{EAST}=eastern,{WEST}=rotate,{EUROPE}=rotate"))])
def test_rotation_outlives_the_member_that_it_names_and_the_group(regions, name, function, options):
    secret = f"{name}/key"
    regions.create_group(name, options=options)
    regions.functions[EAST]["eastern"] = Template(regions.clients[EAST])
    regions.wait_rotated(WEST, secret, regions.begin(secret, function=regions.functions[EAST].arn(function, EAST)))
    regions.switchover(name, WEST)
    west = regions.clients[WEST]
    regions.redoubt(WEST, "failover-group", "update", name, "--remove-region", EAST)
    regions.wait_rotated(WEST, secret, west.rotate_secret(SecretId=secret)["VersionId"])
    regions.redoubt(WEST, "failover-group", "delete", name)
    eventually(lambda: west.describe_secret(SecretId=secret)["RotationLambdaARN"] == regions.functions[WEST].arn("rotate", WEST), what="the new ARN")
    regions.wait_rotated(EUROPE, secret, west.rotate_secret(SecretId=secret)["VersionId"])


def test_a_mapped_function_is_called_after_a_switchover(regions):
    regions.create_group("mapped", (EAST, WEST), ("--map-function", f"{EAST}=eastern,{WEST}=rotate"))
    regions.functions[EAST]["eastern"] = Template(regions.clients[EAST])
    function = regions.functions[EAST].arn("eastern", EAST)
    first = regions.begin("mapped/key", function=function)
    regions.wait_rotated(WEST, "mapped/key", first)
    regions.switchover("mapped", WEST)
    regions.redoubt(WEST, "rotation", "run", "mapped/key")
    eventually(lambda: regions.rotation(WEST, "mapped/key").count("succeeded") == 2, every=0.05, what="the second rotation")
    called = {region: {name for name, event in served.calls if ":mapped/" in event["SecretId"]} for region, served in regions.functions.items()}
    assert called == {EAST: {"eastern"}, WEST: {"rotate"}, EUROPE: set()}
    assert regions.clients[WEST].describe_secret(SecretId="mapped/key")["RotationLambdaARN"] == function


def test_a_mapped_function_may_send_its_rotation_token_to_another_member(regions):
    regions.create_group("token", (WEST, EAST), ("--map-function", f"{EAST}=eastern,{WEST}=rotate"))
    sdk = Sdk(regions.cluster)
    caller = Caller(sdk, {"AccessKeyId": regions.cluster.access_key, "SecretAccessKey": regions.cluster.secret_key}, EAST)
    template = Template(regions.clients[EAST])

    def function(event, context):
        if event["Step"] != "createSecret":
            return template(event, context)
        return caller.secretsmanager("PutSecretValue", SecretId=event["SecretId"].split(":")[-1][:-7], ClientRequestToken=event["ClientRequestToken"],
                                     SecretString="second", VersionStages=["AWSPENDING"], RotationToken=event["RotationToken"])
    regions.functions[WEST]["rotate"] = function
    try:
        regions.wait_rotated(EAST, "token/key", regions.begin("token/key", function=regions.functions[EAST].arn("eastern", EAST)))
    finally:
        sdk.close()
    assert regions.value(EAST, "token/key") == "second"


def test_no_password_is_set_before_a_second_region_has_it(regions):
    regions.create_group("alone", (EAST, EUROPE))
    regions.clients[EAST].create_secret(Name="alone/key", SecretString="first")
    regions.cluster.pause(EUROPE)
    try:
        token = regions.rotate("alone/key", EAST)
        eventually(lambda: "no second region has confirmed" in regions.rotation(EAST, "alone/key"), every=0.2, what="a failed attempt")
        assert set(regions.functions[EAST].steps(token)) == {"createSecret"}
    finally:
        regions.cluster.resume(EUROPE)
    regions.wait_rotated(EUROPE, "alone/key", token)


def lose_the_other_member(regions, group, function):
    """Kills the primary of a group of two after setSecret, and fails over. Returns the rotation's token and the passwords that were set."""
    regions.create_group(group, (EUROPE, WEST))
    passwords = []
    regions.functions[EUROPE][function] = Template(regions.clients[EUROPE], set_service=lambda _, new: passwords.append(new))
    regions.functions[EUROPE].trouble = lambda _, event: (lambda: regions.cluster.kill(EUROPE)) if event["Step"] == "setSecret" else None
    token = regions.begin(f"{group}/key", region=EUROPE, function=regions.functions[EUROPE].arn(function, EUROPE))
    eventually(lambda: EUROPE not in regions.cluster.processes, what="the end of the primary")
    regions.functions[EUROPE].trouble = None
    assert regions.functions[WEST].steps(token) == []
    regions.failover(group, WEST)
    eventually(lambda: regions.functions[WEST].steps(token), what="the resumed rotation")
    return token, passwords


def test_a_lost_primary_is_no_second_region(regions):
    try:
        token, passwords = lose_the_other_member(regions, "lost", "rotate")
        time.sleep(0.5)  # an attempt that does not wait reaches setSecret within this time
        assert set(regions.functions[WEST].steps(token)) == {"createSecret"}
    finally:
        regions.revive(EUROPE)
    regions.wait_rotated(EUROPE, "lost/key", token)
    assert [regions.value(WEST, "lost/key")] == passwords


@pytest.mark.slow
def test_deleting_the_group_lets_a_rotation_end(regions):
    try:
        token, passwords = lose_the_other_member(regions, "removed", "named")
        eventually(lambda: "no second region has confirmed" in regions.rotation(WEST, "removed/key"), every=0.2, what="a failed attempt")
        regions.redoubt(WEST, "failover-group", "delete", "removed")
        regions.wait_rotated(WEST, "removed/key", token)
        assert [regions.value(WEST, "removed/key")] == passwords
    finally:
        regions.revive(EUROPE)


def test_a_built_in_rotation_is_no_obstacle_to_a_group_or_a_new_member(regions):
    value = {"engine": "postgres", "host": "127.0.0.1", "port": 9, "username": "app", "password": "first"}
    regions.clients[EAST].create_secret(Name="builtin/db", SecretString=json.dumps(value))
    regions.clients[EAST].rotate_secret(SecretId="builtin/db", RotationLambdaARN="redoubt-single-user", RotationRules=RULES, RotateImmediately=False)
    regions.create_group("builtin", (EAST, WEST))
    assert "has its copy" in regions.redoubt(EAST, "failover-group", "update", "builtin", "--add-region", EUROPE)
    regions.clients[EAST].delete_secret(SecretId="builtin/db", ForceDeleteWithoutRecovery=True)


@pytest.fixture(scope="module")
def postgres():
    with databases.Postgres() as server:
        yield server


def logs_in(server, text):
    value = json.loads(text)
    return server.can_log_in(value["username"], value["password"])


def recover(regions, server, group, name, lost):
    """Fails over from the killed region, checks that the rotation ends with a working login, and returns the new primary."""
    primary = REGIONS[(REGIONS.index(lost) + 1) % len(REGIONS)]
    regions.failover(group, primary)
    eventually(lambda: json.loads(regions.redoubt(primary, "rotation", "status", name, "--json"))["secrets"][0]["state"] == "scheduled", every=0.1,
               what=f"the end of the rotation of {name}")
    assert logs_in(server, regions.value(primary, name))
    regions.cluster.start(lost)
    groups.wait_settled(regions.cluster, primary, group)
    return primary


@pytest.mark.slow
def test_a_postgres_user_survives_the_loss_of_the_primary_at_each_step(regions, postgres):
    def set_password(_, new):
        postgres.run(f"ALTER ROLE stepped PASSWORD '{json.loads(new)['password']}'")

    def test_password(new):
        assert logs_in(postgres, new)
    postgres.run("CREATE ROLE stepped LOGIN PASSWORD 'first'")
    regions.create_group("stepped")
    regions.clients[EAST].create_secret(Name="stepped/db", SecretString=json.dumps(postgres.secret("stepped", "first")))
    groups.wait_settled(regions.cluster, EAST, "stepped")
    for region, served in regions.functions.items():
        served["rotate"] = JsonTemplate(regions.clients[region], set_password, test_password)
    primary = EAST
    for step in STEPS:
        def kill_after_step(_, event, step=step, region=primary):
            return (lambda: regions.cluster.kill(region)) if event["Step"] == step else None
        regions.functions[primary].trouble = kill_after_step
        token = regions.rotate("stepped/db", primary)
        eventually(lambda region=primary: region not in regions.cluster.processes, what=f"the end of the primary after {step}")
        regions.functions[primary].trouble = None
        primary = recover(regions, postgres, "stepped", "stepped/db", primary)
        if step != "createSecret":
            regions.wait_rotated(primary, "stepped/db", token)


@pytest.mark.slow
def test_a_single_user_follows_the_database_without_a_second_region(regions, postgres):
    client, name = regions.clients[EAST], "caught/db"
    postgres.run("CREATE ROLE caught LOGIN PASSWORD 'first'")
    regions.create_group("caught", (EAST, EUROPE))
    client.create_secret(Name=name, SecretString=json.dumps(postgres.secret("caught", "first")))
    regions.cluster.pause(EUROPE)
    try:
        token = regions.rotate(name, EAST, "redoubt-single-user")
        eventually(lambda: "no second region has confirmed" in regions.rotation(EAST, name), every=0.2, what="a failed attempt")
        assert json.loads(regions.value(EAST, name))["password"] == "first" and postgres.can_log_in("caught", "first")
        # A lost primary leaves the database in this state if it dies in the middle of finishSecret.
        postgres.run(f"ALTER ROLE caught PASSWORD $x${json.loads(regions.value(EAST, name, VersionId=token))['password']}$x$")
        regions.wait_rotated(EAST, name, token)
        assert logs_in(postgres, regions.value(EAST, name))
        eventually(lambda: "succeeded" in regions.rotation(EAST, name), every=0.1, what="the end of the rotation")
    finally:
        regions.cluster.resume(EUROPE)


@pytest.mark.slow
def test_a_deny_of_the_master_holds_in_all_members_only_if_it_names_one(regions, postgres):
    client, service = regions.clients[EAST], {"Service": "secretsmanager.amazonaws.com"}
    regions.create_group("master")
    master = client.create_secret(Name="master/admin", SecretString=json.dumps(postgres.secret(databases.ADMIN, databases.ADMIN_PASSWORD)))["ARN"]

    def rotate(user, operator, region):
        postgres.run(f"CREATE ROLE {user} LOGIN PASSWORD 'first'")
        arn = client.create_secret(Name=f"master/{user}", SecretString=json.dumps(postgres.secret(user, "first", masterarn=master)))["ARN"]
        condition = {operator: {"aws:SourceArn": arn.replace(EAST, region)}}
        deny = {**copies.allow("secretsmanager:GetSecretValue", service, **condition), "Effect": "Deny"}
        client.put_resource_policy(SecretId=master, ResourcePolicy=copies.policy(
            copies.allow("secretsmanager:GetSecretValue", service, ArnEquals={"aws:SourceArn": arn}), deny))
        return regions.rotate(arn, EAST, "redoubt-alternating-users")
    regions.wait_rotated(EAST, "master/excepted", rotate("excepted", "ArnNotEquals", EAST))
    rotate("named", "ArnEquals", WEST)
    eventually(lambda: "policy" in regions.rotation(EAST, "master/named"), every=0.1, what="the refusal")
    client.cancel_rotate_secret(SecretId="master/named")


@pytest.mark.slow
@pytest.mark.parametrize("way, group, acks", [("single-user", "single", "1"), ("alternating-users", "alternating", "1"),
                                              ("single-user", "acknowledged", "majority")])
def test_a_built_in_rotation_survives_the_loss_of_the_primary(regions, postgres, way, group, acks):
    print(f"seed {SEED}")
    dice, client = random.Random(SEED), regions.clients[EAST]
    name = f"{group}/db"
    postgres.run(f"CREATE ROLE {group} LOGIN PASSWORD 'first'")
    regions.create_group(group, options=("--acks", acks))
    master = client.create_secret(Name=f"{group}/master", SecretString=json.dumps(postgres.secret(databases.ADMIN, databases.ADMIN_PASSWORD)))["ARN"]
    arn = client.create_secret(Name=name, SecretString=json.dumps(postgres.secret(group, "first", masterarn=master)))["ARN"]
    client.put_resource_policy(SecretId=master, ResourcePolicy=copies.policy(
        copies.allow("secretsmanager:GetSecretValue", {"Service": "secretsmanager.amazonaws.com"}, ArnEquals={"aws:SourceArn": arn})))
    primary = EAST
    for _ in range(6):
        began = time.monotonic()
        regions.wait_rotated(primary, name, regions.rotate(name, primary, f"redoubt-{way}"))
        took = time.monotonic() - began
        regions.rotate(name, primary, f"redoubt-{way}")
        time.sleep(dice.uniform(0, took))
        regions.cluster.kill(primary)
        primary = recover(regions, postgres, group, name, primary)
