"""`redoubt access check`, through the socket and through the API."""
import json
import os
import subprocess

import pytest

from cluster import ACCOUNT, BINARY, Cluster

EAST = "us-east-1"
IAM = f"arn:aws:iam::{ACCOUNT}:"
SECRETS = f"arn:aws:secretsmanager:*:{ACCOUNT}:secret:"
ALLOWED, DENIED = 0, 3


def policy(*statements):
    return {"Version": "2012-10-17", "Statement": list(statements)}


PEOPLE = {"accounts": {ACCOUNT: {
    "policies": {"db": {"document": policy(
        {"Sid": "Db", "Effect": "Allow", "Action": ["secretsmanager:GetSecretValue", "secretsmanager:CreateSecret"], "Resource": SECRETS + "db/*"})}},
    "groups": {"careful": {"policies": {"no-root": policy({"Effect": "Deny", "Action": "secretsmanager:*", "Resource": SECRETS + "db/root-*"})}}},
    "users": {"alice": {"attached": ["db"], "groups": ["careful"]}},
    "roles": {"deploy": {"trust": policy({"Effect": "Allow", "Principal": {"AWS": IAM + "root"}, "Action": "sts:AssumeRole"}),
                         "policies": {"list": policy({"Effect": "Allow", "Action": "secretsmanager:ListSecrets", "Resource": "*"})}}}}}}


@pytest.fixture(scope="module")
def region():
    with Cluster([EAST]) as cluster:
        cluster.start()
        subprocess.run([BINARY, "apply", "-", "--config", cluster.config(EAST)], input=json.dumps(PEOPLE), text=True, check=True, timeout=60)
        secrets = cluster.client(EAST)
        key = cluster.client(EAST, service="kms").create_key()["KeyMetadata"]["KeyId"]
        for name, more in (("db/main", {}), ("db/root", {}), ("db/sealed", {"KmsKeyId": key})):
            secrets.create_secret(Name=name, SecretString="value", **more)
        yield cluster


def check(region, *words, status, is_signed=False):
    place = ["--endpoint", region.endpoint(EAST)] if is_signed else ["--config", region.config(EAST)]
    env = {"PATH": os.environ["PATH"], "AWS_REGION": EAST, "AWS_ACCESS_KEY_ID": region.access_key, "AWS_SECRET_ACCESS_KEY": region.secret_key,
           "AWS_EC2_METADATA_DISABLED": "true"}
    done = subprocess.run([BINARY, "access", "check", *words, *place], capture_output=True, text=True, env=env, timeout=60)
    assert done.returncode == status, done.stdout + done.stderr
    return done.stdout + done.stderr


@pytest.mark.parametrize("is_signed", [False, True])
def test_names_and_arns_give_the_same_answer(region, is_signed):
    expected = (f"Allowed: secretsmanager:GetSecretValue on db/main for {IAM}user/alice\n"
                f"  allowed by statement 1 (Db) of the managed policy {IAM}policy/db\n")
    for principal, action in (("alice", "GetSecretValue"), ("user/alice", "GetSecretValue"), (IAM + "user/alice", "secretsmanager:GetSecretValue")):
        assert check(region, principal, action, "db/main", status=ALLOWED, is_signed=is_signed) == expected
    assert f"for {IAM}role/deploy\n" in check(region, "deploy", "ListSecrets", status=ALLOWED, is_signed=is_signed)


def test_a_denial_names_its_cause(region):
    assert "denied by statement 1 of the policy no-root of the group careful" in check(region, "alice", "GetSecretValue", "db/root", status=DENIED)
    assert "No policy of this user or role" in check(region, "alice", "PutSecretValue", "db/main", status=DENIED)
    assert "nothing allows kms:Decrypt" in check(region, "alice", "GetSecretValue", "db/sealed", status=DENIED)
    assert "no identity-based policy allows the redoubt:ReadNode action" in check(region, "alice", "ReadNode", status=DENIED)


def test_a_secret_that_is_to_be_created(region):
    check(region, "alice", "CreateSecret", "db/new", status=ALLOWED)
    check(region, "alice", "CreateSecret", "web/new", status=DENIED)


def test_json(region):
    answer = json.loads(check(region, "alice", "GetSecretValue", "db/sealed", "--json", status=DENIED))
    assert (answer["allowed"], answer["lacks"], answer["principal"]) == (False, "key", IAM + "user/alice")
    assert [(row["kind"], row["sid"], row["denies"]) for row in answer["statements"]] == [("attached", "Db", False)]


def test_mistakes_are_not_denials(region):
    assert f"account {ACCOUNT} has no user or role bob" in check(region, "bob", "ListSecrets", status=1)
    assert "GetSecret is not a known action" in check(region, "alice", "GetSecret", "db/main", status=2)
