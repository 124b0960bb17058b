"""A limited user puts shell syntax into every field that they can choose. An operator then pastes every command that the program prints."""
import json
import re
import subprocess

import pytest

import backups
import groups
import undoing
from cluster import ACCOUNT
from groups import EAST
from key_boundaries import allow, policy
from tools import find_aws_cli

pytestmark = pytest.mark.never_repeated("a pasted command must never run a writer's text")

# The text creates the file "ran" without quotes, between single quotes, and between double quotes.
HOSTILE = """x;>ran;'$(>ran)'"$(>ran)"\\';>ran;#"""
WRITER = policy(allow("secretsmanager:*"), allow("kms:*"), allow("sts:AssumeRole"))
NAME, OPTION_NAME = "team/db", "--config=ran"


@pytest.fixture(name="cluster", scope="module")
def deployment():
    with undoing.protected() as cluster:
        key = undoing.new_user(cluster.client(EAST, service="iam"), "writer", WRITER)
        cluster.writer = lambda service="secretsmanager": cluster.client(EAST, service=service, retries=3, access_key=key[0], secret_key=key[1],
                                                                         user_agent=HOSTILE)
        yield cluster.wait_idle()


def printed(cluster, *words):
    """Returns all output of a command, which may fail."""
    done = subprocess.run([cluster.binary(cluster.node(EAST)), words[0], words[1], "--config", str(cluster.config(EAST)), *words[2:]],
                          stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=120)
    assert done.returncode in (0, 1, 3), done
    return done.stdout + done.stderr


def commands_in(text):
    return re.findall(r"`((?:redoubt|aws) [^`]*)`", text) + re.findall(r"(?m)(?:^ *|: +)((?:sudo|redoubt|aws) .*)", text)


def paste(command, folder):
    """Returns the words that the program would get."""
    stubs = "for name in sudo redoubt aws; do eval \"$name() { printf '%s\\\\0' \\\"\\$@\\\"; }\"; done\n"
    done = subprocess.run(["bash", "-c", stubs + command], cwd=folder, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=30)
    assert not list(folder.iterdir()), f"this command ran the writer's text: {command}"
    return done.stdout.split("\0")[:-1]


def fill_every_field(cluster, name, text):
    secrets, kms = cluster.writer(), cluster.writer("kms")
    key = kms.create_key(Description=text, Tags=[{"TagKey": "k", "TagValue": "v"}])["KeyMetadata"]["Arn"]
    secrets.update_secret(SecretId=name, Description=text, SecretString=json.dumps({text: text}), ClientRequestToken=f"1{text}")
    secrets.put_secret_value(SecretId=name, SecretString=text, ClientRequestToken=f"2{text}", VersionStages=[text, "AWSPENDING"])
    secrets.tag_resource(SecretId=name, Tags=[{"Key": "-k =:@", "Value": "--v =:@"}])
    secrets.put_resource_policy(SecretId=name, ResourcePolicy=policy({
        "Effect": "Deny", "Principal": "*", "Action": "secretsmanager:GetSecretValue", "Resource": "*",
        "Condition": {"StringEquals": {"aws:UserAgent": text}}}))
    kms.create_grant(KeyId=key, GranteePrincipal=f"arn:aws:iam::{ACCOUNT}:user/writer", Operations=["Decrypt"],
                     Constraints={"EncryptionContextEquals": {text: text}})
    # The audit trail records the fields of refused requests too.
    for refused in (lambda: secrets.describe_secret(SecretId=text), lambda: secrets.update_secret(SecretId=name, KmsKeyId=text),
                    lambda: secrets.rotate_secret(SecretId=name, RotationLambdaARN=text, RotationRules={"ScheduleExpression": text}),
                    lambda: secrets.replicate_secret_to_regions(SecretId=name, AddReplicaRegions=[{"Region": text, "KmsKeyId": text}]),
                    lambda: secrets.tag_resource(SecretId=name, Tags=[{"Key": text, "Value": text}])):
        try:
            refused()
        except secrets.exceptions.ClientError as error:
            assert error.response["ResponseMetadata"]["HTTPStatusCode"] == 400


def test_no_printed_command_runs_a_writers_text(cluster, tmp_path):
    for name in (NAME, OPTION_NAME):
        cluster.writer().create_secret(Name=name, SecretString="first", ClientRequestToken=f"0{HOSTILE}")
    before = undoing.moment(cluster)
    for name in (NAME, OPTION_NAME):
        fill_every_field(cluster, name, HOSTILE)
    backups.wait_safe(cluster.wait_idle(), EAST)

    asked = [("secret", "list"), ("rotation", "status"), ("replication", "status"), ("resource-policy", "lockouts"), ("audit", "search", "--table"),
             ("failover-group", "show", "all"), ("failover-group", "conflicts"), ("user", "show", "writer"), ("backup", "list"),
             ("backup", "undo", "--at", before, "--dry-run"), ("backup", "restore-secret", "*", "--at", before, "--dry-run")]
    for name in (NAME, OPTION_NAME):
        asked += [(*verb, "--", name) for verb in (("secret", "show"), ("secret", "history"), ("rotation", "status"), ("rotation", "run"),
                                                   ("rotation", "history"), ("access", "check", "user/writer", "GetSecretValue"))]
    asked += [("secret", "rollback", "--yes", "--", NAME), ("backup", "undo", f"secret/{NAME}", "--at", before, "--yes"),
              ("access", "grant", "--secret", "team/*", "--user", "writer")]
    output = groups.run(cluster, EAST, "status").stdout + "".join(printed(cluster, *words) for words in asked)

    assert HOSTILE in output
    pasted = [paste(command, tmp_path) for command in commands_in(output)]
    assert any(f"2{HOSTILE}" in words for words in pasted) and any("team/*" in words for words in pasted)


@pytest.mark.parametrize("name, version", [
    ("left/syntax", HOSTILE), ("left/hidden", "\033[2J\n>ran\n\u202e".ljust(32, "0")), ("left/option", "--debug".ljust(32, "0")),
    ("left/file", "file:///etc/hostname".replace("///", "/" * 20)), ("--left", "0" * 32)])
def test_the_printed_command_removes_any_pending_label(cluster, tmp_path, name, version):
    secrets = cluster.writer()
    secrets.create_secret(Name=name, SecretString="first")
    secrets.put_secret_value(SecretId=name, SecretString="second", ClientRequestToken=version, VersionStages=["AWSPENDING"])
    shown = printed(cluster, "rotation", "status", "--", name)
    command, = commands_in(shown)
    assert "\033" not in shown
    subprocess.run([find_aws_cli(), *paste(command, tmp_path)], env=cluster.environment(), check=True, timeout=120)
    assert list(secrets.describe_secret(SecretId=name)["VersionIdsToStages"].values()) == [["AWSCURRENT"]]
