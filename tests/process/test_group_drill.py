"""`redoubt failover-group test` reports for each member whether it could take over, and changes nothing."""
import json
import socket
import subprocess

import botocore.exceptions
import pytest

import account_copies as copies
import databases
import groups
from administrator import ask, error_of, make_user
from cluster import ACCOUNT, BINARY, REGIONS, Cluster, eventually
from functions import Functions
from groups import EAST, EUROPE, WEST

RULES = {"AutomaticallyAfterDays": 30}
READY = dict.fromkeys(REGIONS, {})


def drill(cluster, name, node=EAST):
    done = groups.run(cluster, node, "failover-group", "test", name, "--json")
    report = json.loads(done.stdout)
    assert done.returncode == (0 if report["is_ready"] else 3), done.stderr
    assert report["is_ready"] == all(member["state"] == "ready" for member in report["members"])
    for member in report["members"]:
        outcomes = {check["outcome"] for check in member["checks"]}
        assert member["state"] == ("not-ready" if "failed" in outcomes else "ready" if outcomes == {"ok"} else "unknown")
    return report


def problems(report):
    """Returns {region: {check: outcome}} without the checks that have passed."""
    return {member["region"]: {check["check"]: check["outcome"] for check in member["checks"] if check["outcome"] != "ok"}
            for member in report["members"]}


def details(report, region, name):
    [member] = [member for member in report["members"] if member["region"] == region]
    return " ".join(check["detail"] for check in member["checks"] if check["check"] == name)


def await_problems(cluster, name, expected, node=EAST):
    """Repeats the drill until it finds exactly these problems, because the members learn of a change at different times."""
    def found():
        report = drill(cluster, name, node)
        print(problems(report))
        return report if problems(report) == {**READY, **expected} else None
    return eventually(found, every=0.2, what=f"the problems {expected}")


def schedule(cluster, name, value, function, **more):
    """Creates a secret with a rotation that is not due. Returns its ARN."""
    client = cluster.client(EAST, retries=5)
    arn = client.create_secret(Name=name, SecretString=value, **more)["ARN"]
    client.rotate_secret(SecretId=name, RotationLambdaARN=function, RotationRules=RULES, RotateImmediately=False)
    eventually(lambda: all("AWSPENDING" not in stages for stages in client.describe_secret(SecretId=name)["VersionIdsToStages"].values()),
               what=f"the end of the test rotation of {name}")
    return arn


@pytest.fixture(scope="module")
def deployment():
    """Each region has a Lambda endpoint of its own."""
    with Functions() as east, Functions() as west, Functions() as europe, Cluster() as cluster:
        functions = dict(zip(REGIONS, (east, west, europe)))
        for region, served in functions.items():
            served["rotate"] = lambda event, context: None
            with open(cluster.config(region), "a", encoding="ascii") as conf:
                conf.write(f"\n[rotation]\nlambda_endpoint = {served.url}\n")
        yield cluster.start(), functions


def test_each_member_checks_its_own_keys_and_functions(deployment):
    cluster, functions = deployment
    kms = {region: cluster.client(region, service="kms") for region in REGIONS}
    keys = {region: kms[region].create_key()["KeyMetadata"]["KeyId"] for region in REGIONS}
    for region in REGIONS:
        kms[region].create_alias(AliasName="alias/app", TargetKeyId=keys[region])
    groups.create(cluster, "own", "own/", options=("--acks", "majority"))
    functions[EAST]["eastern"] = functions[EUROPE]["eastern"] = lambda event, context: None
    schedule(cluster, "own/key", "the-value", "eastern", KmsKeyId="alias/app")
    calls = len(functions[EAST].calls)
    report = await_problems(cluster, "own", {WEST: {"functions": "failed"}}, EUROPE)
    assert "eastern, which rotates own/key" in details(report, WEST, "functions")

    groups.command(cluster, EAST, "failover-group", "update", "own", "--map-function", f"{EAST}=eastern,{WEST}=rotate,{EUROPE}=eastern")
    report = await_problems(cluster, "own", {})
    assert {check["check"] for check in report["members"][1]["checks"]} == {
        "replication", "recovery", "service", "level", "identities", "keys", "functions", "databases", "majority"}

    kms[EUROPE].disable_key(KeyId=keys[EUROPE])
    report = await_problems(cluster, "own", {EUROPE: {"keys": "failed"}})
    assert "own/key" in details(report, EUROPE, "keys")
    text = subprocess.run([BINARY, "failover-group", "test", "own", "--endpoint", cluster.endpoint(WEST)],
                          env={**cluster.environment(), "AWS_DEFAULT_REGION": WEST}, capture_output=True, text=True, check=False)
    assert text.returncode == 3 and f"{EUROPE}: not ready" in text.stdout and f"{EAST} (primary): ready" in text.stdout, text
    assert "ready: 2 of 3" in text.stdout and "the-value" not in text.stdout
    assert [len(functions[region].calls) for region in REGIONS] == [calls, 0, 0]

    # Europe cannot store this write, so neither follower has a majority without the primary.
    cluster.client(EAST, retries=5).put_secret_value(SecretId="own/key", SecretString="next")
    await_problems(cluster, "own", {EUROPE: {"keys": "failed", "replication": "failed", "majority": "failed"}, WEST: {"majority": "failed"}})


@pytest.mark.slow
def test_a_member_that_stays_recovering_because_of_a_missing_key_is_not_ready():
    with Cluster() as cluster:
        cluster.start()
        groups.create(cluster, options=("--acks", "majority"))
        groups.distrust_restarts(cluster)
        for region in (EAST, WEST):
            kms = cluster.client(region, service="kms")
            kms.create_alias(AliasName="alias/app", TargetKeyId=kms.create_key()["KeyMetadata"]["KeyId"])
        cluster.stop(EUROPE)
        cluster.client(EAST, retries=5).create_secret(Name="app/key", SecretString="value", KmsKeyId="alias/app")
        cluster.start(EUROPE)
        stuck = {EUROPE: dict.fromkeys(("replication", "recovery", "majority"), "failed"), WEST: {"majority": "failed"}}
        await_problems(cluster, groups.GROUP, stuck)


def test_a_member_without_an_audit_trail_is_not_ready(deployment):
    cluster, _ = deployment
    groups.create(cluster, "audited", "audited/")
    path = cluster.node_data(WEST) / "audit" / "events.log"
    path.unlink()
    path.mkdir()
    try:
        with pytest.raises(botocore.exceptions.ClientError, match="ServiceUnavailable"):
            cluster.client(WEST).list_secrets()
        report = await_problems(cluster, "audited", {WEST: {"service": "failed"}})
        assert "audit trail" in details(report, WEST, "service")
    finally:
        path.rmdir()
    await_problems(cluster, "audited", {})


def test_the_drill_needs_its_own_action_in_every_member(deployment):
    cluster, _ = deployment
    groups.create(cluster, "guarded", "guarded/")
    allow = {"Effect": "Allow", "Action": "redoubt:TestFailoverGroup", "Resource": "*"}
    statements = {"reader": [{**allow, "Action": ["redoubt:Describe*", "redoubt:List*", "redoubt:Read*"]}],
                  "fenced": [allow, {**allow, "Effect": "Deny", "Resource": f"arn:aws:redoubt:{WEST}:*:*"}], "driller": [allow]}
    for name, statement in statements.items():
        key = make_user(str(cluster.config(EAST)), ACCOUNT, name, {"own": {"Version": "2012-10-17", "Statement": statement}})
        answer = ask(cluster.endpoint(EAST), "TestFailoverGroup", key, group="guarded")
        assert error_of(answer) == ("" if name == "driller" else "AccessDeniedException"), (name, answer)
    missing = groups.run(cluster, EAST, "failover-group", "test", "missing")
    assert missing.returncode == 1 and "failover group named missing" in missing.stderr


@pytest.mark.slow
def test_lag_and_lost_members_are_never_ready():
    with Cluster(nodes=3) as cluster:
        cluster.start()
        groups.create(cluster, options=("--acks", "majority"))
        groups.distrust_restarts(cluster)
        follower = cluster.followers(EAST)[0]
        await_problems(cluster, groups.GROUP, {}, follower)
        assert groups.run(cluster, EAST, "region", "pause", WEST).returncode == 0
        cluster.client(EAST, retries=5).create_secret(Name="app/late", SecretString="value")
        report = await_problems(cluster, groups.GROUP, {WEST: {"replication": "failed"}}, follower)
        assert "has not caught up" in details(report, WEST, "replication")
        assert groups.run(cluster, EAST, "region", "resume", WEST).returncode == 0

        cluster.kill(EUROPE)
        await_problems(cluster, groups.GROUP, {EUROPE: {"answer": "unknown"}, WEST: {"majority": "failed"}}, follower)
        cluster.kill(EAST)
        cluster.start(EUROPE)
        alone = {"replication": "unknown", "identities": "unknown", "majority": "failed"}
        await_problems(cluster, groups.GROUP, {EAST: {"answer": "unknown"}, WEST: alone, EUROPE: {**alone, "recovery": "failed"}}, WEST)


@pytest.mark.slow
def test_a_region_outside_the_group_runs_the_drill_and_a_large_check_is_bounded(deployment):
    cluster, functions = deployment
    groups.create(cluster, "many", "many/", (EAST, WEST))
    client = cluster.client(EAST, retries=5)
    for i in range(300):
        functions[EAST][f"f{i}"] = lambda event, context: None
        client.create_secret(Name=f"many/{i}", SecretString="value")
        client.rotate_secret(SecretId=f"many/{i}", RotationLambdaARN=f"f{i}", RotationRules=RULES, RotateImmediately=False)
    groups.wait_settled(cluster, EAST, "many")
    report = drill(cluster, "many", EUROPE)
    assert [member["state"] for member in report["members"]] == ["unknown", "not-ready"]
    assert "more than 256 functions" in details(report, EAST, "functions") and "(300 checked)" in details(report, EAST, "keys")
    assert details(report, WEST, "functions").count("is not configured") == 10 and "not listed: 246" in details(report, WEST, "functions")


@pytest.mark.slow
@pytest.mark.parametrize("kind", [databases.Postgres, databases.MariaDb])
def test_each_member_probes_each_database_once_without_a_real_user(kind):
    with kind() as server, Cluster() as cluster:
        for region in (EAST, WEST):
            with open(cluster.config(region), "a", encoding="ascii") as conf:
                conf.write(f"\n[rotation]\ndatabase_ca = {server.ca}\n")
        cluster.start()
        groups.create(cluster)
        is_postgres = kind is databases.Postgres
        for user in ("first", "second"):
            server.run(f"CREATE ROLE {user} LOGIN PASSWORD 'the-password'" if is_postgres else f"CREATE USER {user} IDENTIFIED BY 'the-password'")
            schedule(cluster, f"app/{user}", json.dumps(server.secret(user, "the-password")), "redoubt-single-user")
        await_problems(cluster, groups.GROUP, {})
        logins = server.log if is_postgres else server.folder / "general.log"
        before = len(logins.read_text())
        report = drill(cluster, groups.GROUP)
        assert report["is_ready"] and "(1 tried)" in details(report, WEST, "databases")
        log = logins.read_text()[before:]
        assert "redoubt_drill" in log and "first" not in log and "second" not in log

        # Europe lacks the authority of the database's certificate.
        cluster.client(EAST).put_secret_value(SecretId="app/second", SecretString=json.dumps(server.secret("second", "the-password", ssl=True)))
        report = await_problems(cluster, groups.GROUP, {EUROPE: {"databases": "failed"}})
        assert "app/second" in details(report, EUROPE, "databases") and "TLS" in details(report, EUROPE, "databases")

        cluster.stop(WEST)
        config = cluster.config(WEST)
        config.write_text(config.read_text().replace("private_networks = 127.0.0.0/8, ::1", "private_networks = 10.0.0.0/8"))
        cluster.start(WEST)
        server.pause()
        report = await_problems(cluster, groups.GROUP, dict.fromkeys(REGIONS, {"databases": "failed"}))
        server.resume()
        assert "private_networks" in details(report, WEST, "databases")
        assert not any(word in json.dumps(report) for word in ("the-password", "localhost", str(server.port)))


@pytest.mark.slow
def test_access_rules_and_a_master_outside_the_group(deployment):
    cluster, _ = deployment
    with databases.Postgres() as server:
        groups.create(cluster, "db", "db/")
        client = cluster.client(EAST, retries=5)
        server.run("CREATE ROLE app LOGIN PASSWORD 'first'")
        master = client.create_secret(Name="master", SecretString=json.dumps(server.secret(databases.ADMIN, databases.ADMIN_PASSWORD)))["ARN"]
        arn = schedule(cluster, "db/app", json.dumps(server.secret("app", "first", masterarn=master)), "redoubt-alternating-users")
        client.put_resource_policy(SecretId=master, ResourcePolicy=copies.policy(
            copies.allow("secretsmanager:GetSecretValue", {"Service": "secretsmanager.amazonaws.com"}, ArnEquals={"aws:SourceArn": arn})))
        without_master = dict.fromkeys((WEST, EUROPE), {"databases": "failed"})
        assert "masterarn" in details(await_problems(cluster, "db", without_master), WEST, "databases")

        (server.data / "pg_hba.conf").write_text(f"host all {databases.ADMIN},app 127.0.0.1/32 scram-sha-256\n")
        server.run("SELECT pg_reload_conf()")
        assert "pg_hba.conf" in details(await_problems(cluster, "db", {**without_master, EAST: {"databases": "unknown"}}), EAST, "databases")


@pytest.mark.slow
def test_silent_databases_end_the_check_in_time():
    with socket.create_server(("127.0.0.1", 0)) as silent, Cluster([EAST, WEST], nodes=3) as cluster:
        cluster.start()
        groups.create(cluster)
        login = {"engine": "postgres", "host": "127.0.0.1", "username": "app", "password": "first"}
        for i in range(8):
            schedule(cluster, f"app/{i}", json.dumps({**login, "port": databases.free_port()}), "redoubt-single-user")
            cluster.client(EAST, retries=5).put_secret_value(
                SecretId=f"app/{i}", SecretString=json.dumps({**login, "port": silent.getsockname()[1], "dbname": f"d{i}"}))
        report = drill(cluster, groups.GROUP, cluster.followers(EAST)[0])
        for region in (EAST, WEST):
            assert "app/0" in details(report, region, "databases") and "of 8 databases" in details(report, region, "databases"), report
