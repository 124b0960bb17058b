"""`redoubt user create --secret`, `access grant` and `access revoke`, tested with the grantee's own key."""
import json
import shlex
import subprocess

import pytest

from app_commands import refusal, run
from cluster import ACCOUNT, Cluster, eventually, wait_in_sync
from test_identities import Shell, denied, new_key, policy
from test_setup import EAST, WEST, exported

OUTSIDE = ["team", "teams/db", "other/team/db", "Team/db"]


@pytest.fixture(name="cluster", scope="module")
def two_regions():
    with Cluster([EAST, WEST]) as cluster:
        root = cluster.start().client(EAST)
        east, west = (cluster.client(region, service="kms").create_key()["KeyMetadata"]["Arn"] for region in (EAST, WEST))
        for name in ["team/db", *OUTSIDE]:
            root.create_secret(Name=name, SecretString="one", KmsKeyId=east, AddReplicaRegions=[{"Region": WEST, "KmsKeyId": west}])
            wait_in_sync(root, name, [WEST])
        yield cluster


@pytest.fixture(name="admin")
def a_shell(cluster):
    return Shell(cluster, EAST)


def environment(cluster, key):
    return cluster.environment() | {"AWS_ACCESS_KEY_ID": key["access_key"], "AWS_SECRET_ACCESS_KEY": key["secret_key"]}


def test_a_reader_reads_the_prefix_in_every_region_until_the_printed_command_is_run(cluster, admin):
    done = admin.run(["user", "create", "ann", "--secret", "team/*", "--env"], None)
    assert "User ann may now list and read the secrets team/*." in done.stderr
    printed = exported(done.stdout)
    key = {"access_key": printed["AWS_ACCESS_KEY_ID"], "secret_key": printed["AWS_SECRET_ACCESS_KEY"]}
    env, east, west = environment(cluster, key), cluster.client(EAST, **key), cluster.client(WEST, **key)
    assert run(env, "secret", "get", "team/db").stdout == b"one"
    assert [row.split()[0] for row in run(env, "secret", "list").stdout.splitlines()[1:]] == [b"team/db"]
    run(env, "secret", "history", "team/db")
    cluster.wait_idle()
    aws = ["/usr/bin/aws", "--endpoint-url", cluster.endpoint(WEST), "--region", WEST, "secretsmanager", "get-secret-value", "--secret-id", "team/db"]
    assert json.loads(subprocess.run(aws, env=env, stdout=subprocess.PIPE, check=True, timeout=120).stdout)["SecretString"] == "one"
    for name in OUTSIDE:
        denied(east.get_secret_value, SecretId=name)
        denied(west.get_secret_value, SecretId=name)
    denied(east.list_secrets)
    denied(east.put_secret_value, SecretId="team/db", SecretString="two")
    denied(east.create_secret, Name="team/new", SecretString="two")
    assert "Revoked" in admin(*shlex.split(done.stderr.partition("To undo it: redoubt ")[2]))
    denied(east.get_secret_value, SecretId="team/db")
    assert "nothing was revoked" in admin("access", "revoke", "--secret", "team/*", "--user", "ann", status=1)


def test_a_writer_changes_values_and_nothing_else(cluster, admin):
    assert json.loads(admin("user", "create", "bob", "--secret", "team/*", "--write", "--json"))["policy"].startswith("grant-team")
    key = new_key(admin, "--user", "bob")
    env, api = environment(cluster, key), cluster.client(EAST, **key)
    run(env, "secret", "put", "team/new", data=b"new")
    run(env, "secret", "put", "team/db", data=b"two")
    eventually(lambda: cluster.client(WEST).get_secret_value(SecretId="team/db")["SecretString"] == "two")
    run(env, "secret", "rollback", "team/db")
    for name in [*OUTSIDE, "teams/new"]:
        assert "not authorized" in refusal(env, "secret", "put", name, data=b"two")
    denied(api.delete_secret, SecretId="team/new")
    denied(api.update_secret, SecretId="team/new", KmsKeyId=api.describe_secret(SecretId="team/db")["KmsKeyId"])
    denied(api.tag_resource, SecretId="team/new", Tags=[{"Key": "a", "Value": "b"}])
    admin("user", "create", "bob", "--secret", "team/*", "--if-missing")
    denied(api.put_secret_value, SecretId="team/db", SecretString="three")
    assert api.get_secret_value(SecretId="team/db")["SecretString"] == "one"
    cluster.client(EAST).delete_secret(SecretId="team/new", ForceDeleteWithoutRecovery=True)


def test_the_printed_command_brings_the_earlier_grant_back(cluster, admin):
    def undo(printed):
        admin(*shlex.split(printed.partition("To undo it: redoubt ")[2]))
    admin("user", "create", "eve", "--secret", "team/*")
    api, root = cluster.client(EAST, **new_key(admin, "--user", "eve")), cluster.client(EAST, service="iam")
    words = ("--secret", "team/*", "--user", "eve")
    assert "nothing has changed" in (printed := admin("access", "grant", *words)) and "undo" not in printed
    undo(admin("access", "grant", *words, "--write"))
    denied(api.put_secret_value, SecretId="team/db", SecretString="two")
    api.get_secret_value(SecretId="team/db")
    admin("access", "grant", *words, "--write")
    for verb in ("grant", "revoke"):
        undo(admin("access", verb, *words))
        api.put_secret_value(SecretId="team/db", SecretString="one")
    name, = root.list_user_policies(UserName="eve")["PolicyNames"]
    edited = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "secretsmanager:*", "Resource": "arn:aws:*:*:*:secret:a+b%41"}]}
    root.put_user_policy(UserName="eve", PolicyName=name, PolicyDocument=json.dumps(edited))
    assert json.loads(admin("access", "grant", *words).splitlines()[-1]) == edited


def test_a_group_gets_one_secret_and_a_key_keeps_its_own_policy(cluster, admin):
    for words in ("user create cy", "group create staff", "group add staff --user cy"):
        admin(*words.split())
    api = cluster.client(EAST, **new_key(admin, "--user", "cy"))
    said = admin("access", "grant", "--secret", "team", "--group", "staff", "--write", "--account", ACCOUNT)
    assert said.endswith(f"redoubt access revoke --secret team --group staff --account {ACCOUNT}\n")
    api.put_secret_value(SecretId="team", SecretString="two")
    denied(api.get_secret_value, SecretId="team/db")

    kms, closed = cluster.client(EAST, service="kms"), policy("kms:*")
    closed["Statement"][0] |= {"Principal": {"AWS": "*"}, "Condition": {"StringEquals": {"aws:PrincipalType": "Account"}}}
    key = kms.create_key(Policy=json.dumps(closed))["KeyMetadata"]["Arn"]
    cluster.client(EAST).create_secret(Name="closed", SecretString="one", KmsKeyId=key)
    admin("access", "grant", "--secret", "closed", "--user", "cy")
    assert "KMS" in refusal(environment(cluster, new_key(admin, "--user", "cy")), "secret", "get", "closed")
    kms.create_grant(KeyId=key, GranteePrincipal=f"arn:aws:iam::{ACCOUNT}:user/cy", Operations=["Decrypt"])
    assert api.get_secret_value(SecretId="closed")["SecretString"] == "one"


def test_a_refused_grant_leaves_nothing_and_says_what_to_do(admin):
    for options in ("--secret team/", "--secret *", "--secret a*b", "--secret a?", "--secret=", "--secret arn:aws:x", "--write",
                    "--secret a --secret b", "--secret a --policy AdministratorAccess"):
        admin("user", "create", "dee", *options.split(), status=2)
    assert "policy size" in admin("user", "create", "dee", "--secret", "x" * 500, "--write", status=1)
    assert "cannot be found" in admin("access", "grant", "--secret", "a", "--user", "dee", status=1)
    admin("user", "create", "dee", "--secret", "a/*", "--write")
    admin("access", "grant", "--secret", "b/*", "--user", "dee", "--write")
    assert "grant to a group" in admin("access", "grant", "--secret", "c/*", "--user", "dee", "--write", status=1)


def test_a_role_keeps_its_grant_in_a_protected_account_that_loses_its_primary():
    with Cluster() as cluster:
        root, admin = cluster.start().client(EAST), Shell(cluster, EAST)
        admin("protect", "--yes")
        key = cluster.client(EAST, service="kms").create_key()["KeyMetadata"]["Arn"]
        for name in ("team/db", "teams/db"):
            root.create_secret(Name=name, SecretString="one", KmsKeyId=key)
        trust = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Principal": {"AWS": ACCOUNT}, "Action": "sts:AssumeRole"}]}
        role = cluster.client(EAST, service="iam").create_role(RoleName="web", AssumeRolePolicyDocument=json.dumps(trust))["Role"]["Arn"]
        admin("access", "grant", "--secret", "team/*", "--role", "web", "--write")
        admin("user", "create", "eve", "--policy", "AdministratorAccess")
        sts = cluster.client(EAST, service="sts", retries=5, **new_key(admin, "--user", "eve"))
        session = sts.assume_role(RoleArn=role, RoleSessionName="web")["Credentials"]
        api = cluster.client(EAST, via=WEST, retries=10, access_key=session["AccessKeyId"], secret_key=session["SecretAccessKey"],
                             session_token=session["SessionToken"])
        cluster.wait_idle()
        cluster.kill(EAST)
        api.put_secret_value(SecretId="team/db", SecretString="two")
        assert api.get_secret_value(SecretId="team/db")["SecretString"] == "two"
        denied(api.get_secret_value, SecretId="teams/db")
