"""Resource policies that lock everybody out: imports and the status name them, and a node's administrator can remove them.

A deployment plays AWS. Its policies have a further condition on the region, so that they lock everybody out only at the destination."""
import json
import subprocess

import boto3
import pytest
from botocore.exceptions import ClientError

from administrator import ask, error_of, make_user, records
from cloud_service import HERE, REGION, open_places
from cluster import ACCOUNT, BINARY, Cluster, eventually

EVERYTHING = {"all": {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "*", "Resource": "*"}]}}
CAUSE = "to everybody, because aws:SourceVpce is never set in requests to this server."


@pytest.fixture(scope="module", name="place")
def one_place():
    with open_places(False) as places:
        yield places[0]


def run(place, *arguments, status=0):
    done = subprocess.run([BINARY, *map(str, arguments), "--config", place.home.config(HERE)], env=place.service.environment(), text=True,
                          capture_output=True, timeout=60, check=False)
    assert status is None or done.returncode == status, done
    return done.stdout + done.stderr


def bring(place, name, *options, **expected):
    return run(place, "import", "aws", name, "--from", place.proxy.endpoint, *options, **expected)


def create(client, name, **statement):
    policy = json.dumps({"Version": "2012-10-17", "Statement": [{"Resource": "*", "Action": "secretsmanager:GetSecretValue", **statement}]})
    client.create_secret(Name=name, SecretString="value")
    client.put_resource_policy(SecretId=name, ResourcePolicy=policy)
    return policy


def create_locked(place, name, action="secretsmanager:*"):
    return create(place.there, name, Effect="Deny", Principal="*", Action=action,
                  Condition={"StringNotEquals": {"aws:SourceVpce": "vpce-1234a5678b9012c", "aws:RequestedRegion": REGION}})


def can_read(client, name):
    try:
        return client.get_secret_value(SecretId=name)["SecretString"] == "value"
    except ClientError as error:
        assert error.response["Error"]["Code"] == "AccessDeniedException"
        return False


def findings(place, part="problems"):
    return {each["kind"]: each["what"] for each in json.loads(run(place, "status", "--json", status=None))[part]}


def listed(place):
    return {row["name"]: row for row in json.loads(run(place, "resource-policy", "lockouts", "--json"))["secrets"]}


def user(place, name, policies):
    key = make_user(str(place.home.config(HERE)), ACCOUNT, name, policies)
    client = boto3.client("secretsmanager", HERE, endpoint_url=place.home.endpoint(HERE), aws_access_key_id=key[0], aws_secret_access_key=key[1])
    return key, client


def test_a_lockout_is_named_and_only_the_node_removes_it(place):
    policy = create_locked(place, "locked")
    place.proxy.forget()
    preview = bring(place, "locked", "--dry-run", status=3)
    assert CAUSE in preview and "--without-policies" in preview and "1 to import" in preview
    assert set(place.proxy.counts()) == {"ListSecrets", "GetResourcePolicy"}
    assert CAUSE in bring(place, "locked")
    assert not can_read(place.here, "locked")
    assert findings(place)["secrets_locked"].endswith("such as locked") and place.home.metric(HERE, "redoubt_secrets_locked") == 1
    assert CAUSE in run(place, "resource-policy", "lockouts") and listed(place)["locked"]["denies_reads"]

    key, _ = user(place, "administrator", EVERYTHING)
    assert [row["name"] for row in ask(place.home.endpoint(HERE), "ListLockedSecrets", key)[1]["secrets"]] == ["locked"]
    status = json.dumps(ask(place.home.endpoint(HERE), "ReadStatus", key)[1])
    assert "secrets_locked" in status and "such as" not in status and '"locked"' not in status
    assert error_of(ask(place.home.endpoint(HERE), "RemoveResourcePolicy", key, secret="locked")) == "UnknownOperationException"
    with pytest.raises(ClientError, match="explicit deny"):
        place.here.delete_resource_policy(SecretId="locked")

    removed = run(place, "resource-policy", "remove", "missing", "locked", status=1)
    assert policy in removed and "has no secret missing" in removed
    assert can_read(place.here, "locked") and "secrets_locked" not in findings(place) and not listed(place)
    [record] = [each for each in records(place.home) if each["eventName"] == "RemoveResourcePolicy" and "errorCode" not in each]
    assert record["userIdentity"]["type"] == "Administrator" and record["responseElements"]["resourcePolicy"] == policy
    assert "has no resource policy" in run(place, "resource-policy", "remove", "locked")


def test_a_lockout_of_other_actions_is_a_notice(place):
    create_locked(place, "frozen", "secretsmanager:PutSecretValue")
    assert f"denies secretsmanager:PutSecretValue {CAUSE}" in bring(place, "frozen")
    assert "secrets_partly_locked" in findings(place, "notices") and "secrets_locked" not in findings(place)
    run(place, "resource-policy", "remove", "frozen")


def test_an_import_can_be_repeated_without_policies(place):
    create_locked(place, "again")
    assert CAUSE not in bring(place, "again", "--without-policies", "--dry-run", status=3)
    bring(place, "again")
    assert "Its resource policy is left out." in bring(place, "again", "--without-policies", "--replace")
    assert can_read(place.here, "again")


@pytest.mark.parametrize("tail", ["secret:{name}-??????", "secret:moved/*", "*"])
def test_a_deny_that_names_the_former_arn_still_applies(place, tail):
    name = f"moved/{len(tail)}"
    former = f"arn:aws:secretsmanager:{REGION}:{ACCOUNT}:{tail.format(name=name)}"
    statement = {"Principal": "*", "Resource": former, "Condition": {"StringEquals": {"aws:PrincipalType": "User"}}}
    _, strong = user(place, f"strong-{len(tail)}", EVERYTHING)
    create(place.there, name, Effect="Deny", **statement)
    assert "now name its new ARN" in bring(place, name)
    assert can_read(place.here, name) and not can_read(strong, name)
    assert "1 unchanged" in bring(place, name)

    statement.update(Principal={"AWS": ACCOUNT}, Resource=former.replace(name, f"{name}/allowed"))
    policy = create(place.there, f"{name}/allowed", Effect="Allow", **statement)
    assert "grants access under another ARN" in bring(place, f"{name}/allowed")
    assert place.here.get_resource_policy(SecretId=f"{name}/allowed")["ResourcePolicy"] == policy


def test_a_dry_run_knows_that_a_policy_cannot_be_read(place):
    place.there.create_secret(Name="hidden", SecretString="value")
    place.proxy.rule = lambda call: "AccessDeniedException" if call.operation == "GetResourcePolicy" else None
    try:
        assert "1 failed" in bring(place, "hidden", "--dry-run", status=1)
    finally:
        place.proxy.forget()


def test_an_exported_file_is_imported_without_policies(place, tmp_path):
    create(place.here, "filed", Effect="Deny", Principal="*", Condition={"StringNotEquals": {"aws:PrincipalArn": f"arn:aws:iam::{ACCOUNT}:root"}})
    (tmp_path / "passphrase").write_text("a passphrase that is long enough\n")
    sealed = [tmp_path / "sealed", "--passphrase", tmp_path / "passphrase"]
    run(place, "export", "secrets", "filed", "--out", *sealed)
    place.here.delete_secret(SecretId="filed", ForceDeleteWithoutRecovery=True)
    assert "Its resource policy is left out." in run(place, "import", "file", *sealed, "--without-policies")
    assert "ResourcePolicy" not in place.here.get_resource_policy(SecretId="filed")


def test_a_bare_id_is_accepted_and_allows_nothing(place):
    policy = create(place.there, "former", Effect="Allow", Principal={"AWS": ["AROAEXAMPLEEXAMPLE123", "AIDAEXAMPLEEXAMPLE123"]})
    bring(place, "former")
    assert place.here.get_resource_policy(SecretId="former")["ResourcePolicy"] == policy
    _, weak = user(place, "weak", {})
    _, strong = user(place, "strong", EVERYTHING)
    assert not can_read(weak, "former") and can_read(strong, "former")

    ids = [place.home.client(HERE, service="iam").get_user(UserName=name)["User"]["UserId"] for name in ("weak", "strong")]
    create(place.here, "ids/allow", Effect="Allow", Principal={"AWS": ids})
    create(place.here, "ids/deny", Effect="Deny", Principal={"AWS": ids})
    create(place.here, "ids/except", Effect="Deny", NotPrincipal={"AWS": ids})
    assert not can_read(weak, "ids/allow") and not can_read(strong, "ids/deny") and not can_read(strong, "ids/except")
    assert can_read(place.here, "ids/deny") and list(listed(place)) == ["ids/except"]
    place.here.delete_resource_policy(SecretId="ids/except")


def test_the_status_names_a_locked_replica_from_aws(place):
    create_locked(place, "replica")
    run(place, "region", "add", REGION, "--address", place.service.address(name="replica", lag=0))
    eventually(lambda: findings(place).get("secrets_locked", "").endswith("such as replica"), every=0.2)
    assert listed(place)["replica"]["primary_region"] == REGION
    assert f"primary's region, {REGION}" in run(place, "resource-policy", "remove", "replica", status=1)
    place.there.delete_resource_policy(SecretId="replica")
    eventually(lambda: can_read(place.here, "replica"))


def test_a_peer_learns_the_number_of_locked_secrets_but_no_name():
    def reported(node):
        done = subprocess.run([BINARY, "status", "--json", "--config", cluster.config(node)], text=True, capture_output=True, timeout=60, check=False)
        return "secrets_locked" in [each["kind"] for each in json.loads(done.stdout)["problems"]] and done.stdout

    with Cluster([HERE, REGION], nodes=3) as cluster:
        create(cluster.start().client(HERE, retries=5), "confidential", Effect="Deny", Principal="*")
        assert "such as confidential" in eventually(lambda: reported(cluster.followers(HERE)[0]), every=0.2)
        assert "confidential" not in eventually(lambda: reported(cluster.leader(REGION)), every=0.2)
