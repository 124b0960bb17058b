"""A write whose answer was lost can be repeated with its ClientRequestToken, and takes effect once (docs/guarantees.md).
A test loses an answer by sending the request again."""
import concurrent.futures
import re
import subprocess
import uuid

import botocore.exceptions
import botocore.session
import pytest

import account_copies as copies
import groups
from clients import Sdk, refusal
from cluster import BINARY, Cluster, eventually
from functions import Functions, Template
from groups import EAST, EUROPE, WEST

EXISTS = "ResourceExistsException"
TERRAFORM = {"Description": "Managed by Terraform", "ForceOverwriteReplicaSecret": False, "Tags": [{"Key": "team", "Value": "core"}]}
ROTATION = {"RotationRules": {"AutomaticallyAfterDays": 30}}
# Each operation has its requests, without the secret and the token. The function "fails" leaves its rotation unfinished.
WRITES = {
    "CreateSecret": [{}, TERRAFORM, {"KmsKeyId": "alias/own"}, {"AddReplicaRegions": [{"Region": EUROPE}]},
                     {"SecretString": "new"}, {"SecretBinary": b"\0", "KmsKeyId": "alias/own"}],
    "PutSecretValue": [{"SecretString": "new"}, {"SecretBinary": b"\0", "VersionStages": ["next"]}],
    "UpdateSecret": [{"SecretString": "new"}, {"SecretString": "new", "KmsKeyId": "alias/own"}, {"Description": "new"}, {"KmsKeyId": "alias/own"}],
    "RotateSecret": [{"RotationLambdaARN": "works", **ROTATION}, {"RotationLambdaARN": "fails", **ROTATION},
                     {"RotationLambdaARN": "works", "RotateImmediately": False, **ROTATION}],
}


def new_token():
    return str(uuid.uuid4())


def send(client, operation, request):
    """Returns the answer without the members that may differ for a repetition."""
    answer = getattr(client, botocore.xform_name(operation))(**request)
    answer["ReplicationStatus"] = sorted(row["Region"] for row in answer.get("ReplicationStatus", []))
    del answer["ResponseMetadata"]
    return answer


def error_of(client, request):
    with pytest.raises(botocore.exceptions.ClientError) as caught:
        client.create_secret(**request)
    return caught.value.response["Error"]["Code"]


def contents(client, name):
    described = client.describe_secret(SecretId=name)
    versions = client.list_secret_version_ids(SecretId=name, IncludeDeprecated=True)["Versions"]
    return ({member: described.get(member) for member in ("ARN", "CreatedDate", "Description", "KmsKeyId", "Tags", "RotationRules")},
            {version["VersionId"]: sorted(version.get("VersionStages", [])) for version in versions})


def test_every_operation_with_a_token_is_listed():
    page = subprocess.run([BINARY, "operations", "--markdown"], check=True, capture_output=True, text=True).stdout
    found = set()
    for section in page.split("\n# Service ")[1:]:
        service = section.split()[0]
        session = botocore.session.get_session()
        model = session.get_service_model(service) if service in session.get_available_services() else None
        for text in section.split("\n## ")[1:]:
            name = text.split()[0]
            shape = model.operation_model(name).input_shape if model and name in model.operation_names else None
            members = shape.members.values() if shape else ()
            # The second test covers operations that are newer than the installed models.
            if any(member.metadata.get("idempotencyToken") for member in members) or re.search(r"(?i)`client(request)?token`", text):
                found.add(name)
    assert found == set(WRITES)


def failing(event, context):
    raise ValueError("this function never works")


@pytest.fixture
def members():
    """Yields three regions, and the rotation functions of each."""
    with Functions() as east, Functions() as west, Functions() as europe, Cluster() as cluster:
        for region, served in zip(cluster.regions, (east, west, europe)):
            served["works"], served["fails"] = Template(cluster.client(region, retries=5)), failing
            with open(cluster.config(region), "a", encoding="ascii") as conf:
                conf.write(f"\n[rotation]\nlambda_endpoint = {served.url}\n")
        cluster.start().wait_idle()
        for region in cluster.regions:
            kms = cluster.client(region, service="kms", retries=5)
            kms.create_alias(AliasName="alias/own", TargetKeyId=kms.create_key()["KeyMetadata"]["KeyId"])
        yield cluster


def write_all(client):
    """Returns each write's secret, operation, request and answer."""
    sent = []
    for operation, requests in WRITES.items():
        for number, request in enumerate(requests):
            name = f"{groups.PREFIX}{operation}/{number}"
            if operation != "CreateSecret":
                client.create_secret(Name=name, SecretString="first")
            request = {"Name" if operation == "CreateSecret" else "SecretId": name, "ClientRequestToken": new_token(), **request}
            sent.append((name, operation, request, send(client, operation, request)))
    return sent


def wait_rotations(client, sent):
    def is_over(name):
        return all("AWSCURRENT" in labels for labels in contents(client, name)[1].values() if "AWSPENDING" in labels)
    for name, _, request, _ in sent:
        if request.get("RotationLambdaARN") == "works":
            eventually(lambda: is_over(name), what=f"the rotation of {name}")


@pytest.mark.parametrize("options", [(), ("--acks", "majority")], ids=["acks_1", "majority"])
def test_every_write_is_repeated_across_a_failover(members, options):
    groups.create(members, options=options)
    first = members.client(EAST, retries=5)
    sent = write_all(first)
    wait_rotations(first, sent)
    expected = {name: contents(first, name) for name, *_ in sent}

    def repeat_all(client):
        assert [send(client, operation, request) for _, operation, request, _ in sent] == [answer for *_, answer in sent]
        wait_rotations(client, sent)
        for name in expected:
            eventually(lambda: contents(client, name) == expected[name], what=f"the former contents of {name}")

    repeat_all(first)
    groups.wait_settled(members, EAST)
    members.kill(EAST)
    groups.command(members, WEST, "failover", "--to", WEST, "--group", groups.GROUP, *["--accept-data-loss"] * (not options))
    for via in (WEST, EUROPE):
        repeat_all(members.client(EAST, via=via, retries=5))
    for name, operation, request, answer in sent:
        if operation == "CreateSecret" and "AddReplicaRegions" not in request:
            other = members.client(WEST, retries=5)
            assert send(other, operation, request)["ARN"] == answer["ARN"].replace(EAST, WEST), name
            assert error_of(other, {**request, "ClientRequestToken": new_token()}) == EXISTS


@pytest.fixture(scope="module")
def cluster():
    with Cluster([EAST, WEST]) as running:
        running.start().wait_idle()
        yield running


def test_only_the_same_call_without_a_value_is_a_repetition(cluster):
    client = cluster.client(EAST)
    request = {"Name": "same", "ClientRequestToken": new_token(), "AddReplicaRegions": [{"Region": WEST}], **TERRAFORM}
    answer = send(client, "CreateSecret", request)
    assert answer["ReplicationStatus"] == [WEST] and "VersionId" not in answer
    client.put_secret_value(SecretId="same", SecretString="later")
    client.untag_resource(SecretId="same", TagKeys=["team"])
    before = contents(client, "same"), client.describe_secret(SecretId="same")["LastChangedDate"]
    assert send(client, "CreateSecret", request) == answer
    assert (contents(client, "same"), client.describe_secret(SecretId="same")["LastChangedDate"]) == before
    for other in ({"ClientRequestToken": new_token()}, {"Description": "another"}, {"Tags": []}, {"SecretString": "a value"}):
        assert error_of(client, {**request, **other}) == EXISTS, other


def test_a_secret_that_is_created_again_with_its_token_gets_a_new_arn(cluster):
    client, request, arns = cluster.client(EAST), {"Name": "again", "ClientRequestToken": new_token()}, set()
    for _ in range(20):
        arns.add(client.create_secret(**request)["ARN"])
        client.delete_secret(SecretId="again", ForceDeleteWithoutRecovery=True)
    assert len(arns) == 20
    client.create_secret(**request)
    client.delete_secret(SecretId="again")
    assert error_of(client, request) == "InvalidRequestException"


def test_a_repetition_may_overtake_the_first_try(cluster):
    client = cluster.client(EAST)
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        for number in range(20):
            request = {"Name": f"race/{number}", "ClientRequestToken": new_token()}
            assert len(set(pool.map(lambda same: client.create_secret(**same)["ARN"], [request] * 8))) == 1


def test_the_creation_of_a_cross_account_copy_is_repeated(cluster):
    sdk = Sdk(cluster)
    try:
        here, there = copies.owners(cluster, sdk)
        primary, other = (here.secretsmanager("CreateSecret", Name=name)["ARN"] for name in ("primary", "other"))
        request = {"Name": "copy", "ClientRequestToken": new_token(), "KmsKeyId": copies.shared_key(there)}
        copy = there.secretsmanager("CreateSecret", CrossAccountPrimaryARN=primary, **request)["ARN"]
        assert there.secretsmanager("CreateSecret", CrossAccountPrimaryARN=primary, **request)["ARN"] == copy
        assert refusal(there.secretsmanager, "CreateSecret", CrossAccountPrimaryARN=other, **request)[0] == "ResourceExists"
    finally:
        sdk.close()
