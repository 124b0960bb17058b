"""`redoubt export secrets`: a secret keeps its resource policy, and plain text sets only the variables that were meant."""
import json
import subprocess

import pytest
from botocore.exceptions import ClientError

from administrator import make_user
from cloud_service import HERE, OTHER_ACCOUNT, READING, REGION, allow, open_places
from cluster import ACCOUNT, BINARY


@pytest.fixture(scope="module", name="place")
def one_place():
    with open_places(False) as places:
        yield places[0]


def run(place, *arguments, status=0, env=None):
    done = subprocess.run([BINARY, *map(str, arguments)], env=env or place.service.environment(), text=True, capture_output=True, timeout=60)
    assert done.returncode == status, done
    return done


def export(place, pattern, *options, **expected):
    return run(place, "export", "secrets", pattern, "--config", place.home.config(HERE), *options, **expected)


def send(place, pattern, *options, **expected):
    place.proxy.forget()
    return export(place, pattern, "--to", place.proxy.endpoint, "--region", REGION, *options, **expected)


def create_guarded(client, name, **members):
    """Creates a secret whose policy denies an action, and returns the policy. The statement selects the secret by its ARN."""
    arn = client.create_secret(Name=name, SecretString="value")["ARN"]
    statement = {"Effect": "Deny", "Principal": "*", "Action": "secretsmanager:ListSecretVersionIds", "Resource": arn, **members}
    policy = {"Version": "2012-10-17", "Statement": [statement]}
    client.put_resource_policy(SecretId=name, ResourcePolicy=json.dumps(policy))
    return policy


def policy_of(client, name):
    return json.loads(client.get_resource_policy(SecretId=name).get("ResourcePolicy", "null"))


def has_value(client, name):
    return bool(client.describe_secret(SecretId=name).get("VersionIdsToStages"))


def test_a_deny_holds_at_the_destination_before_a_value_arrives(place):
    create_guarded(place.here, "carried/arn")
    unchanged = create_guarded(place.here, "carried/star", Resource="*")
    assert send(place, "carried/*").stdout == "2 exported, 0 unchanged, 0 failed\n"
    for name in ("carried/arn", "carried/star"):
        assert place.there.get_secret_value(SecretId=name)["SecretString"] == "value"
        assert not place.there.describe_secret(SecretId=name).get("Tags")
        with pytest.raises(ClientError, match="explicit deny"):
            place.there.list_secret_version_ids(SecretId=name)
    assert policy_of(place.there, "carried/star") == unchanged
    writes = [call.operation for call in place.proxy.calls if "SecretString" in call.members or "ResourcePolicy" in call.members]
    assert writes == ["PutResourcePolicy", "PutSecretValue"] * 2
    assert send(place, "carried/*").stdout == "0 exported, 2 unchanged, 0 failed\n"
    assert json.loads(send(place, "carried/*", "--json").stdout) == {"exported": 0, "unchanged": 2, "failed": 0}


def test_an_export_says_what_it_leaves_out(place, tmp_path):
    place.here.create_secret(Name="scope/kept", SecretString="first")
    labelled = {place.here.put_secret_value(SecretId="scope/kept", SecretString=value)["VersionId"] for value in ("second", "third")}
    place.here.create_secret(Name="scope/deleted", SecretString="value")
    place.here.delete_secret(SecretId="scope/deleted")
    note = "redoubt: This export covers only {}. It leaves out versions without a label, and secrets that are scheduled for deletion.\n"

    done = send(place, "scope/*")
    assert (done.stdout, done.stderr) == ("1 exported, 0 unchanged, 0 failed\n", note.format(f"account {ACCOUNT}"))
    versions = place.there.list_secret_version_ids(SecretId="scope/kept", IncludeDeprecated=True)["Versions"]
    assert {version["VersionId"] for version in versions} == labelled

    passphrase = tmp_path / "passphrase"
    passphrase.touch(0o600)
    passphrase.write_text("a passphrase that is long enough\n")
    done = export(place, "scope/*", "--out", tmp_path / "sealed", "--passphrase", passphrase, "--json")
    assert json.loads(done.stdout)["exported"] == 1 and done.stderr == note.format(f"account {ACCOUNT}")
    assert send(place, "scope/absent", status=1).stderr.endswith(note.format("the account of the access key"))
    assert export(place, "scope/*", "--as", "plain-json").stderr == ""


def test_an_export_that_matches_nothing_fails(place, tmp_path):
    place.here.create_secret(Name="matched/a", SecretString="value")
    (tmp_path / "passphrase").touch(0o600)
    (tmp_path / "passphrase").write_text("a passphrase that is long enough\n")
    sealed = ("--out", tmp_path / "sealed", "--passphrase", tmp_path / "passphrase")
    for options in (sealed, ("--as", "plain-env"), ("--as", "plain-json")):
        assert "matched/: No secret matches" in export(place, "matched/", *options, status=1).stderr
    assert not (tmp_path / "sealed").exists()
    assert export(place, "matched/*", "matched/a", *sealed).stdout == "1 exported, 0 unchanged, 0 failed\n"
    assert send(place, "matched/a", "matched/b", status=1).stdout == "1 exported, 0 unchanged, 1 failed\n"
    here = ("--config", place.home.config(HERE))
    assert "No secret matches" in run(place, "import", "aws", "absent/*", "--from", place.proxy.endpoint, "--region", REGION, *here, status=1).stdout

    assert "account list" in run(place, "export", "--account", "444455556666", *here, status=1).stderr
    run(place, "account", "create", "444455556666", *here)
    assert "444455556666" in run(place, "export", "--account", "444455556666", *here).stdout
    key = json.loads(run(place, "access-key", "create", "--account", "444455556666", "--json", *here).stdout)
    env = {**place.home.environment(), "AWS_ACCESS_KEY_ID": key["AccessKeyId"], "AWS_SECRET_ACCESS_KEY": key["SecretAccessKey"]}
    done = run(place, "export", "secrets", "--endpoint", place.home.endpoint(HERE), "--as", "plain-env", env=env, status=1)
    assert "has no secrets" in done.stderr


def test_a_copy_that_lacks_the_policy_is_not_the_same(place):
    policy = create_guarded(place.here, "earlier", Resource="*")
    assert "earlier: Its resource policy is left out." in send(place, "earlier", "--without-policies").stderr
    assert "earlier: The destination has the secret, but not its resource policy" in send(place, "earlier", status=1).stderr
    assert policy_of(place.there, "earlier") is None
    assert send(place, "earlier", "--replace").stdout.startswith("1 exported")
    assert policy_of(place.there, "earlier") == policy


def test_no_value_arrives_if_the_destination_refuses_the_policy(place):
    user = place.home.client(HERE, service="iam").create_user(UserName="only-here")["User"]["Arn"]
    create_guarded(place.here, "refused/principal", Principal={"AWS": user})
    create_guarded(place.here, "refused/public", Effect="Allow")
    place.here.create_secret(Name="refused/not", SecretString="value")
    done = send(place, "refused/*", status=1)
    assert done.stdout == "1 exported, 0 unchanged, 2 failed\n"
    for name in ("refused/principal", "refused/public"):
        assert f"{name}: Its resource policy cannot be set" in done.stderr and not has_value(place.there, name)
    assert send(place, "refused/*", "--without-policies").stdout == "2 exported, 1 unchanged, 0 failed\n"
    assert has_value(place.there, "refused/principal")


def test_a_policy_for_one_account_is_not_given_to_another(place):
    create_guarded(place.here, "accounts/named", Principal={"AWS": ACCOUNT})
    create_guarded(place.here, "accounts/everybody")
    env = {**place.service.environment(), "AWS_SHARED_CREDENTIALS_FILE": str(place.service.write_key(place.service.other_key, "other"))}
    assert f"names the account {ACCOUNT}, but the copy belongs to the account {OTHER_ACCOUNT}" in send(place, "accounts/*", status=1, env=env).stderr
    other = place.service.client(place.service.other_key)
    assert not has_value(other, "accounts/named") and has_value(other, "accounts/everybody")


def test_a_policy_that_cannot_be_read_is_named(place, tmp_path):
    create_guarded(place.here, "unread")
    actions = [action for action in READING if "Policy" not in action]
    key = make_user(str(place.home.config(HERE)), ACCOUNT, "reader", {"read": json.loads(allow(actions, Resource="*"))})
    env = {**place.home.environment(), "AWS_ACCESS_KEY_ID": key[0], "AWS_SECRET_ACCESS_KEY": key[1]}
    passphrase = tmp_path / "passphrase"
    passphrase.touch(0o600)
    passphrase.write_text("a passphrase that is long enough\n")
    command = ["export", "secrets", "unread", "--endpoint", place.home.endpoint(HERE)]
    done = run(place, *command, "--out", tmp_path / "first", "--passphrase", passphrase, status=1, env=env)
    assert "unread: The secret is not exported" in done.stderr and done.stdout == "0 exported, 0 unchanged, 1 failed\n"
    done = run(place, *command, "--out", tmp_path / "second", "--passphrase", passphrase, "--without-policies", env=env)
    assert "unread: Its resource policy cannot be read" in done.stderr and done.stdout.startswith("1 exported")
    assert run(place, *command, "--as", "plain-env", env=env).stdout == "UNREAD='value'\n"


def test_an_import_keeps_a_policy_that_it_cannot_read(place):
    policy = create_guarded(place.there, "imported", Resource="*")
    command = ["import", "aws", "imported", "--from", place.proxy.endpoint, "--config", place.home.config(HERE)]
    run(place, *command)
    place.there.put_secret_value(SecretId="imported", SecretString="second")
    place.proxy.rule = lambda call: "AccessDeniedException" if call.operation == "GetResourcePolicy" else None
    try:
        assert "Its resource policy cannot be read" in run(place, *command, "--replace", status=1).stdout
    finally:
        place.proxy.forget()
    assert policy_of(place.here, "imported") == policy


@pytest.mark.parametrize("is_readable", [True, False])
def test_an_import_leaves_out_policies_on_request(place, is_readable):
    name = f"unguarded/{is_readable}"
    create_guarded(place.there, name, Resource="*")
    place.proxy.rule = lambda call: "AccessDeniedException" if call.operation == "GetResourcePolicy" and not is_readable else None
    try:
        done = run(place, "import", "aws", name, "--from", place.proxy.endpoint, "--config", place.home.config(HERE), "--without-policies")
    finally:
        place.proxy.forget()
    assert f"Its resource policy {'is left out' if is_readable else 'cannot be read'}" in done.stdout
    assert "ResourcePolicy" not in place.here.get_resource_policy(SecretId=name)


def test_a_secret_sets_only_its_own_variable(place):
    values = {"pa/lines": "x\nOTHER=1\n", "pa/reference": "${HOME}", "path": "/somewhere", "pa/ordinary": 'p$ss w"rd #1 `x` \\n', "pa/quote": "it's"}
    for name, value in values.items():
        place.here.create_secret(Name=name, SecretString=value)
    done = export(place, "pa*", "--as", "plain-env", status=1)
    assert sorted(line.partition("=")[0] for line in done.stdout.splitlines()) == ["PA_ORDINARY", "PA_QUOTE"]
    assert sorted(line.split(": ")[1] for line in done.stderr.splitlines()) == ["pa/lines", "pa/reference", "path"]
    read = subprocess.run(["sh"], input=done.stdout + 'printf "%s|%s" "$PA_ORDINARY" "$PA_QUOTE"', text=True, capture_output=True, check=True)
    assert read.stdout == f"{values['pa/ordinary']}|{values['pa/quote']}"
    assert json.loads(export(place, "pa*", "--as", "plain-json").stdout) == values


@pytest.mark.parametrize("prefix, value", [("text", {"SecretString": "meant"}), ("binary", {"SecretBinary": b"meant"})])
def test_nothing_is_printed_if_variables_collide(place, prefix, value):
    """The first secret collides with the last one, which is read in a later group. It does so even if its own value cannot be written."""
    place.here.create_secret(Name=f"{prefix}/A-key", **value)
    for i in range(17):
        place.here.create_secret(Name=f"{prefix}/B{i}", SecretString="x")
    place.here.create_secret(Name=f"{prefix}/a_key", SecretString="another")
    done = export(place, f"{prefix}/*", "--as", "plain-env", status=1)
    assert done.stdout == "" and f"{prefix}/A-key" in done.stderr and f"{prefix}/a_key" in done.stderr
