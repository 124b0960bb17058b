"""`redoubt dev --test --seed FILE`. tests/unit/server/dev/test/seed_plan.c covers the mistakes that are found without a node."""
import concurrent.futures
import json
import os
import pathlib
import re
import signal
import socket
import struct
import subprocess

import botocore.exceptions
import pytest
from pytest_redoubt import Redoubt

from administrator import ask_socket
from cluster import ACCOUNT, BINARY, Cluster, eventually

PAGE = pathlib.Path(__file__).resolve().parents[2] / "docs/reference/test-mode.md"
EXAMPLE = re.search(r"## Seed\n.*?```yaml\n(.*?)```", PAGE.read_text(), re.S).group(1)
ALICE = {"AccessKeyId": "AKIAALICE00000000000", "SecretAccessKey": "alice-secret"}
TWO = ["us-east-1", "eu-west-1"]


def launch(folder, text, name="seed.yaml", **settings):
    path = folder / name
    path.write_bytes(text.encode() if isinstance(text, str) else text)
    path.chmod(0o644)
    return Redoubt.launch(seed=path, program=BINARY, **settings)


def value(instance, name, region=None, **more):
    answer = instance.client(region).get_secret_value(SecretId=name, **more)
    return answer.get("SecretString", answer.get("SecretBinary"))


def refusal(call, **arguments):
    with pytest.raises(botocore.exceptions.ClientError) as caught:
        call(**arguments)
    return caught.value.response["Error"]["Code"]


def administer(instance, region, *words):
    config = next(pathlib.Path(instance.process.announcement["data"], region).rglob("redoubt.conf"))
    return subprocess.run([BINARY, *words, "--config", config], check=True, capture_output=True, text=True, timeout=60).stdout


def failed_start(folder, text, *options):
    """Gives the seed through a pipe, and returns the error message."""
    done = subprocess.run([BINARY, "dev", "--test", "--port", "0", "--json", "--regions", ",".join(TWO), "--seed", "/dev/stdin", *options],
                          input=text, capture_output=True, text=True, timeout=60, env={**os.environ, "TMPDIR": str(folder)})
    assert (done.returncode, done.stdout) == (1, ""), done.stderr
    assert not list(folder.glob("redoubt-test-*"))
    return done.stderr


def listener_of(path):
    """Returns the id of the process that listens at a socket, or None."""
    with socket.socket(socket.AF_UNIX) as client:
        if client.connect_ex(str(path)) != 0:
            return None
        return struct.unpack("3i", client.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12))[0]


def check_example(instance):
    """Nothing here waits, because everything must be in place when the start or the reset returns."""
    assert instance.requests() == []
    for region in instance.regions:
        assert value(instance, "shared/db", region) == '{"username":"app","password":"new","port":5432}'
        assert value(instance, "shared/db", region, VersionStage="AWSPREVIOUS") == "old"
        alice = instance.client(region, credentials=ALICE)
        assert alice.get_secret_value(SecretId="app/config")["SecretString"] == "in every member of the group apps"
        assert refusal(alice.get_secret_value, SecretId="shared/db") == "AccessDeniedException"
    db = instance.client("us-west-2").describe_secret(SecretId="shared/db")
    assert (db["PrimaryRegion"], db["Description"], db["Tags"]) == ("us-west-2", "The main database", [{"Key": "team", "Value": "payments"}])
    assert {(r["Region"], r["Status"]) for r in db["ReplicationStatus"]} == {("us-east-1", "InSync"), ("eu-west-1", "InSync")}
    assert db["RotationEnabled"] and db["RotationLambdaARN"].endswith("rotate-db") and db["RotationRules"] == {"AutomaticallyAfterDays": 30}
    assert sorted(db["VersionIdsToStages"].values()) == [["AWSCURRENT"], ["AWSPREVIOUS"]]
    assert value(instance, "api-token") == "s3cr3t"
    assert refusal(instance.client("eu-west-1").get_secret_value, SecretId="api-token") == "ResourceNotFoundException"
    assert value(instance, "tls/key") == b"\x00\x01\x02\xff"
    assert instance.client().describe_secret(SecretId="tls/key")["KmsKeyId"] == "alias/tls"
    assert refusal(instance.client().delete_secret, SecretId="tls/key") == "AccessDeniedException"
    group = json.loads(administer(instance, "eu-west-1", "failover-group", "show", "apps", "--json"))
    assert (group["primary"], group["acks"], group["has_majority"]) == ("eu-west-1", "majority", True)
    return db["ARN"], db["VersionIdsToStages"]


def test_the_example_of_the_manual_is_there_at_the_start_and_after_a_reset(tmp_path):
    with launch(tmp_path, EXAMPLE) as instance:
        first = check_example(instance)
        (tmp_path / "seed.yaml").unlink()
        instance.client().put_secret_value(SecretId="api-token", SecretString="changed")
        instance.client().put_secret_value(SecretId="app/config", SecretString="changed")
        instance.client().create_secret(Name="extra", SecretString="x")
        instance.client(service="iam").delete_access_key(UserName="alice", AccessKeyId=ALICE["AccessKeyId"])
        instance.kill("eu-west-1")
        instance.reset()
        assert check_example(instance) == first
        assert refusal(instance.client().describe_secret, SecretId="extra") == "ResourceNotFoundException"

        data = pathlib.Path(instance.process.announcement["data"])
        eventually(lambda: "ImportSecrets" in administer(instance, "us-east-1", "audit", "search", "--json"))
        assert "CreateAccessKey" in administer(instance, "us-east-1", "audit", "search", "--json")
        written = b"".join(path.read_bytes() for path in data.glob("*-*/**/*") if path.is_file() and path.stat().st_size < 10**7)
        for secret in (b"s3cr3t", b"alice-secret"):
            assert secret not in written and secret.decode() not in instance.process.output()


def test_values_stay_as_written_in_a_file_from_windows(tmp_path):
    texts = ["007", "1.10", "no", "null", "~", "1e3", "0x1F", "2001-01-01", "12345678901234567890123", "pässwörd 🔑", "a:b"]
    large = {f"L{i}": chr(ord("a") + i) * 65536 for i in range(19)}
    seed = "secrets:\n" + "".join(f"  s{i}: {text}\n" for i, text in enumerate(texts)) + f"""\
  pem: |
    line 1
    line 2
  object:
    value:
      pin: 007
      ratio: 1.10
      list: [no, true, null, "5"]
  valueless: {{description: later}}
  bytes: !!binary aGk=
  large: {{value: current, replicas: all, versions: {json.dumps(large)}}}
  rotating: {{value: current, versions: {json.dumps(large)}, rotation: {{function: f, schedule: rate(4 hours), duration: 1h}}}}
iam:
  users:
    bob:
    eve: {{tags: {{level: 1}}, access_key: {{id: eve, secret: 007}}}}
  roles:
    deploy:
      max_session: 7200
      trust: {{Statement: [{{Effect: Allow, Principal: {{AWS: "arn:aws:iam::123456789012:user/eve"}}, Action: sts:AssumeRole}}]}}
accounts:
  111122223333:
    users: {{other: {{access_key: {{id: other, secret: x}}}}}}
"""
    with launch(tmp_path, ("\ufeff" + seed).replace("\n", "\r\n"), regions=TWO) as instance:
        assert [value(instance, f"s{i}") for i in range(len(texts))] == texts
        assert value(instance, "pem") == "line 1\nline 2\n"
        assert value(instance, "object") == '{"pin":"007","ratio":1.10,"list":["no",true,null,"5"]}'
        assert value(instance, "bytes") == b"hi"
        assert instance.client().describe_secret(SecretId="valueless")["Description"] == "later"
        for name, region in (("large", "eu-west-1"), ("rotating", "us-east-1")):
            assert {label: value(instance, name, region, VersionStage=label) for label in large} == large
            assert value(instance, name, region) == "current"
        rotating = instance.client().describe_secret(SecretId="rotating")
        assert rotating["RotationEnabled"] and rotating["RotationRules"]["ScheduleExpression"] == "rate(4 hours)"
        assert instance.client(service="iam").get_user(UserName="bob")["User"]["UserName"] == "bob"
        eve = instance.client("eu-west-1", "sts", credentials={"AccessKeyId": "eve", "SecretAccessKey": "007"})
        assert eve.assume_role(RoleArn="arn:aws:iam::123456789012:role/deploy", RoleSessionName="ci", DurationSeconds=7200)["Credentials"]
        other = instance.client(service="sts", credentials={"AccessKeyId": "other", "SecretAccessKey": "x"})
        assert other.get_caller_identity()["Arn"] == "arn:aws:iam::111122223333:user/other"


def test_a_restart_keeps_the_data_and_a_failed_start_keeps_nothing(tmp_path):
    data = ["--data", str(tmp_path / "data")]
    half = "iam: {users: {ann: }}\nfailover_groups:\n  g: {automatic: true}\n"
    assert "/dev/stdin: line 3: failover group g: --automatic needs --acks majority" in failed_start(tmp_path, half, *data)
    with launch(tmp_path, "export A='seeded'\n", ".env", regions=TWO, options=data) as instance:
        assert instance.client(service="iam").list_users()["Users"] == []
        assert value(instance, "A") == "seeded"
        instance.client().put_secret_value(SecretId="A", SecretString="changed")
    with launch(tmp_path, '{"A": "seeded", "B": 1.10}', "seed.json", regions=TWO, options=data) as instance:
        assert value(instance, "A") == "changed"
        assert refusal(instance.client().describe_secret, SecretId="B") == "ResourceNotFoundException"
        assert "The next reset loads the seed" in instance.process.output()
        instance.reset()
        assert (value(instance, "A"), value(instance, "B")) == ("seeded", "1.10")


def test_many_secrets_in_regions_of_three_nodes(tmp_path):
    secrets = {f"{'app' if i % 2 else 'plain'}/{i}": {"value": f"v{i}", "replicas": "all", "kms_key": "alias/k"} for i in range(300)}
    seed = json.dumps({"secrets": secrets, "failover_groups": {"g": {"prefix": "app/"}}})
    with launch(tmp_path, seed, regions=TWO, nodes=3) as instance:
        pages = instance.client("eu-west-1").get_paginator("list_secrets").paginate(PaginationConfig={"PageSize": 100})
        assert {secret["Name"] for page in pages for secret in page["SecretList"]} == set(secrets)
        assert (value(instance, "plain/298", "eu-west-1"), value(instance, "app/299", "eu-west-1")) == ("v298", "v299")


@pytest.mark.parametrize("seed, message", [
    ("secrets:\n  db:\n    value: hunter2\n    replica: [eu-west-1]\n", 'line 4: secret db: the key "replica" is unknown'),
    ("secrets: {db: hunter2}\niam:\n  users:\n    a.b:\n      path: /\n      attached: [none]\n",
     "line 6: iam.users.a.b.attached: Policy none does not exist"),
    ("iam:\n  users:\n    ann:\n      acess_key: {id: a, secret: hunter2}\n", 'line 3: iam.users.ann: Unknown member "acess_key"'),
])
def test_a_mistake_ends_the_start(tmp_path, seed, message):
    errors = failed_start(tmp_path, seed)
    assert f"redoubt: /dev/stdin: {message}" in errors and "hunter2" not in errors


@pytest.mark.parametrize("options, status, message", [
    (["--seed", "seed.yaml"], 2, "--seed needs --test"),
    (["--test", "--seed", "-", "--stop-on-eof"], 2, "cannot both read standard input"),
    (["--test", "--seed", "seed.yaml"], 1, "cannot read seed.yaml: No such file"),
])
def test_wrong_options(tmp_path, options, status, message):
    done = subprocess.run([BINARY, "dev", "--port", "0", *options], cwd=tmp_path, input="", capture_output=True, text=True, timeout=60)
    assert done.returncode == status and message in done.stderr
    assert not list(tmp_path.iterdir())


def test_only_a_test_node_takes_a_given_access_key():
    with Cluster(["us-east-1"]) as cluster:
        cluster.start()
        status, answer = ask_socket(cluster, "us-east-1", "POST", "/v1/identities/call", "ann", how="CreateAccessKey", account=ACCOUNT,
                                    document=json.dumps(ALICE))
        assert status == 200
        assert all(answer["AccessKey"][member] != ALICE[member] for member in ALICE)


@pytest.mark.slow
def test_the_seed_outlasts_the_loss_of_a_quorum(tmp_path):
    seed = {"secrets": {f"s{i}": f"v{i}" for i in range(20000)}}
    with launch(tmp_path, json.dumps(seed), regions=TWO[:1], nodes=3) as instance, concurrent.futures.ThreadPoolExecutor() as pool:
        data = pathlib.Path(instance.process.announcement["data"], TWO[0])
        sockets = [data / str(i) / "data" / "admin.sock" for i in (1, 2)]
        before = [node["pid"] for node in instance.faults()["nodes"]]
        reset = pool.submit(instance.reset)
        eventually(lambda: all(listener_of(path) not in (None, *before) for path in sockets))
        eventually(lambda: reset.done() or any(b"ImportSecrets" in path.read_bytes() for path in data.glob("*/data/audit/**/*") if path.is_file()))
        stopped = [listener_of(path) for path in sockets]
        try:
            for pid in stopped:
                os.kill(pid, signal.SIGSTOP)
            assert not concurrent.futures.wait([reset], timeout=15).done
        finally:
            for pid in stopped:
                os.kill(pid, signal.SIGCONT)
        reset.result()
        assert [value(instance, f"s{i}") for i in range(0, 20000, 100)] == [f"v{i}" for i in range(0, 20000, 100)]


def test_a_signal_ends_the_wait_for_a_pipe(tmp_path):
    os.mkfifo(tmp_path / "pipe")
    with subprocess.Popen([BINARY, "dev", "--test", "--port", "0", "--seed", tmp_path / "pipe"]) as process, open(tmp_path / "pipe", "w"):
        process.terminate()
        assert process.wait(60) == -signal.SIGTERM


def test_a_seed_can_have_secrets_that_aws_manages(tmp_path):
    text = "secrets:\n  rds!db-1: one\n  events!connection/1: {value: two, replicas: all}\nfailover_groups:\n  rds: {prefix: rds}\n"
    with launch(tmp_path, text, regions=TWO) as instance:
        arn = instance.client().describe_secret(SecretId="rds!db-1")["ARN"]
        assert value(instance, arn) == "one"
        assert [value(instance, name, TWO[1]) for name in ("rds!db-1", "events!connection/1")] == ["one", "two"]
        instance.client(TWO[1]).put_secret_value(SecretId="rds!db-1", SecretString="rotated")
        assert value(instance, arn) == "rotated"
        assert refusal(instance.client().create_secret, Name="rds!db-2") == "ValidationException"
