"""Clients, imports and rotations in failover groups with `--acks majority`, and linearizable reads.

The tests share one deployment, and the last one destroys the primary of its group."""
import concurrent.futures
import json
import threading
import uuid

import pytest

import groups
import wire
from cluster import REGIONS, Cluster, eventually
from functions import Functions, Template
from groups import EAST, EUROPE, WEST

HEADER = "x-redoubt-consistency"


def call(cluster, via, operation, consistency=None, signed=None, **members):
    signer = wire.Signer(cluster, region=signed or via, host="%s:%d" % wire.address(cluster, via))
    return wire.call(cluster, operation, members, {HEADER: consistency} if consistency else None, signer, via)


def put(cluster, via, name, value, token=None):
    return call(cluster, via, "PutSecretValue", SecretId=name, SecretString=value, ClientRequestToken=token or str(uuid.uuid4()))


def cut(*peers):
    return [{"region": peer, "to": {"cut": True}, "from": {"cut": True}} for peer in peers]


def by_name(*prefixes):
    return [{"Key": "name", "Values": list(prefixes)}]


def import_env(cluster, prefix, text, *options):
    file = cluster.folder / "import.env"
    file.write_text(text)
    return groups.run(cluster, EAST, "import", "env", str(file), "--prefix", prefix, *options)


@pytest.fixture(scope="module")
def functions():
    with Functions() as served:
        yield served


@pytest.fixture(scope="module")
def deployment(functions):
    """The group "apps" has local reads by default, and the groups "east" and "west" have linearizable reads."""
    with Cluster() as cluster:
        (cluster.folder / "functions").write_text(f"[rotate]\nlambda = {functions.url}\n")
        for region in REGIONS:
            config = cluster.config(region)
            config.write_text(config.read_text().replace("[node]", "[node]\nfaults = true")
                              + f"\n[rotation]\nfunctions = {cluster.folder / 'functions'}\nretry = 1\n")
        cluster.start().spoil({})
        groups.create(cluster, options=("--acks", "majority"))
        for name, regions in (("east", REGIONS), ("west", (WEST, EAST, EUROPE))):
            groups.create(cluster, name, f"{name}/", regions, ("--acks", "majority", "--reads", "linearizable"))
        for name in ("app/db", "east/db", "west/db", "outside"):
            cluster.client(EAST).create_secret(Name=name, SecretString="first")
        yield cluster


@pytest.fixture
def cluster(deployment):
    yield deployment
    deployment.spoil({})


@pytest.mark.parametrize("operation", ["GetSecretValue", "DescribeSecret", "ListSecretVersionIds", "GetResourcePolicy"])
def test_the_primary_answers_a_linearizable_read(cluster, operation):
    for name, consistency, signed, expected in [
            ("app/db", "linearizable", EUROPE, (EAST, "linearizable")), ("app/db", "linearizable", WEST, (EAST, "linearizable")),
            ("west/db", None, EUROPE, (WEST, "linearizable")), ("app/db", None, EUROPE, (EUROPE, None)),
            ("west/db", "local", EUROPE, (EUROPE, "local")), ("west/db", "stale", EUROPE, (EUROPE, "stale"))]:
        answer = eventually(lambda: (found := call(cluster, EUROPE, operation, consistency, signed, SecretId=name)).status == 200 and found)
        assert (answer.headers["x-redoubt-region"], answer.headers.get(HEADER)) == expected
        assert answer.json["ARN"].split(":")[3] == signed
    missing = call(cluster, EUROPE, operation, SecretId="west/missing")
    assert (missing.code, missing.headers[HEADER]) == ("ResourceNotFoundException", "linearizable")


def test_batches_and_lists_need_one_primary(cluster):
    def names(answer):
        return sorted(secret["Name"] for secret in answer.json.get("SecretValues", answer.json.get("SecretList"))), answer.headers.get(HEADER)
    both = (["app/db", "east/db"], "linearizable")
    assert names(call(cluster, EUROPE, "BatchGetSecretValue", "linearizable", SecretIdList=["app/db", "east/db", "east/missing"])) == both
    assert names(call(cluster, EAST, "BatchGetSecretValue", SecretIdList=["east/db", "outside"])) == (["east/db", "outside"], "linearizable")
    for operation in ("ListSecrets", "BatchGetSecretValue"):
        assert names(call(cluster, EUROPE, operation, "linearizable", Filters=by_name("app/db", "east/db"))) == both
        assert names(call(cluster, EUROPE, operation, Filters=by_name("west/"))) == (["west/db"], "linearizable")
        assert call(cluster, EUROPE, operation, Filters=by_name("east/", "west/")).headers[HEADER] == "local"
    assert call(cluster, EAST, "ListSecrets").headers[HEADER] == "local"
    reference = cluster.client(EUROPE, service="ssm").get_parameter(Name="/aws/reference/secretsmanager/west/db", WithDecryption=True)
    assert reference["ResponseMetadata"]["HTTPHeaders"][HEADER] == "linearizable"
    for refused in (call(cluster, EUROPE, "BatchGetSecretValue", SecretIdList=["east/db", "west/db"]),
                    call(cluster, EUROPE, "BatchGetSecretValue", SecretIdList=["east/db", "outside"]),
                    call(cluster, EUROPE, "ListSecrets", "linearizable")):
        assert refused.code == "InvalidRequestException" and "cannot be linearizable" in refused.json["Message"]


def test_a_member_that_lags_reads_the_latest_value(cluster):
    cluster.spoil({EAST: [{"region": EUROPE, "to": {"delay_ms": 2000}}]})
    assert put(cluster, EAST, "east/db", "second").status == 200
    assert call(cluster, EUROPE, "GetSecretValue", SecretId="east/db").json["SecretString"] == "second"


def test_a_secret_that_no_majority_can_store_fails_alone(cluster):
    key = groups.create_key_enabled_only_in(cluster, EAST)
    failed = call(cluster, WEST, "CreateSecret", Name="app/KEYED", SecretString="x", KmsKeyId=key, ClientRequestToken=str(uuid.uuid4()))
    assert failed.status == 503 and "The primary us-east-1 has the change" in failed.json["message"] and "KMS key" in failed.json["message"]
    again = call(cluster, WEST, "CreateSecret", Name="app/KEYED", ClientRequestToken=str(uuid.uuid4()))
    assert again.status == 503  # and not ResourceExistsException, because a failover can lose that secret
    assert call(cluster, WEST, "BatchGetSecretValue", "linearizable", Filters=by_name("app/KEYED")).status == 503
    assert put(cluster, WEST, "app/db", "other").status == 200
    for text in ("KEYED=x\nPLAIN=x\n", "KEYED=y\nPLAIN=y\n"):
        done = import_env(cluster, "app/", text, "--replace")
        assert done.returncode != 0 and "cannot store the secret" in done.stdout + done.stderr
        assert call(cluster, WEST, "GetSecretValue", "linearizable", SecretId="app/PLAIN").json["SecretString"] == text[-2]
    assert call(cluster, WEST, "DeleteSecret", SecretId="app/KEYED", ForceDeleteWithoutRecovery=True).status == 200


def test_a_primary_that_is_cut_off_reports_nothing_as_done(cluster, functions):
    client, token, may_go_on = cluster.client(EAST), str(uuid.uuid4()), threading.Event()
    assert import_env(cluster, "app/", "SAME=x\n").returncode == 0
    functions["rotate"] = Template(client)
    functions.trouble = lambda _, event: may_go_on.wait if event["Step"] == "testSecret" else None
    client.create_secret(Name="app/rotated", SecretString="first")
    rotation = client.rotate_secret(SecretId="app/rotated", RotationLambdaARN="rotate", RotationRules={"AutomaticallyAfterDays": 30})["VersionId"]
    eventually(lambda: "testSecret" in functions.steps(rotation), what="testSecret")
    cluster.spoil({EAST: cut(WEST, EUROPE)})
    may_go_on.set()
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        try:
            imported = pool.submit(import_env, cluster, "app/", "SAME=x\n")  # it changes nothing, and retries by itself
            calls = [pool.submit(put, cluster, EAST, "app/db", "unknown", token) for _ in range(2)] + [
                pool.submit(call, cluster, EAST, "CreateSecret", Name="app/db", ClientRequestToken=token),
                pool.submit(put, cluster, EAST, "app/missing", "x"),
                pool.submit(call, cluster, EAST, "GetSecretValue", SecretId="east/db")]
            assert [answer.result().status for answer in calls] == [503] * len(calls)
            assert "outcome of the request is not known" in calls[0].result().json["message"]
            assert call(cluster, EAST, "GetSecretValue", "local", SecretId="east/db").status == 200
            status = ("rotation", "status", "app/rotated")
            eventually(lambda: "finishSecret: not called, because no majority" in groups.run(cluster, EAST, *status).stdout)
            assert "finishSecret" not in functions.steps(rotation) and not imported.done()
        finally:
            cluster.spoil({})
        assert imported.result().returncode == 0
    records = map(json.loads, groups.run(cluster, EAST, "audit", "search", "--event", "PutSecretValue").stdout.splitlines())
    assert {"mayHaveTakenEffect": True, "versionId": token} in [record.get("additionalEventData") for record in records]
    eventually(lambda: put(cluster, EAST, "app/db", "unknown", token).status == 200, what="the retry")
    eventually(lambda: client.get_secret_value(SecretId="app/rotated")["VersionId"] == rotation, what="the rotation")


def test_requests_in_a_member_wait_for_an_automatic_failover(cluster):
    groups.command(cluster, EAST, "failover-group", "update", "east", "--automatic")
    groups.wait_settled(cluster, EAST, "east")
    assert put(cluster, WEST, "east/db", "acknowledged").status == 200
    cluster.pause(EAST)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        hanging = pool.submit(call, cluster, EUROPE, "GetSecretValue", SecretId="east/db")
        while not concurrent.futures.wait([hanging], timeout=0.05).done:
            assert call(cluster, WEST, "GetSecretValue", "local", SecretId="east/db").json["SecretString"] == "acknowledged"
        assert hanging.result().json["SecretString"] == "acknowledged"
    cluster.kill(EAST)
    assert put(cluster, EUROPE, "east/db", "after").status == 200
