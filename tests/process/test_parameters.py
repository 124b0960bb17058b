"""SSM's GetParameter and GetParameters read secrets through /aws/reference/secretsmanager/NAME (docs/reference/clients.md)."""
import base64
import json
import time

import botocore.exceptions
import pytest

import groups
from cluster import ACCOUNT, REGIONS, eventually

PREFIX = "/aws/reference/secretsmanager/"
REGION = REGIONS[0]
VALUE = '{"password": "p\\"ä\U0001f511"}'


@pytest.fixture(scope="module")
def secrets(running):
    client = running.client(REGION)
    first = client.create_secret(Name="app/db", SecretString="first")
    client.put_secret_value(SecretId="app/db", SecretString=VALUE)
    client.create_secret(Name="other", SecretString="other")
    return first


@pytest.fixture
def ssm(running, secrets):
    return running.client(REGION, service="ssm")


def get(ssm, name):
    return ssm.get_parameter(Name=PREFIX + name, WithDecryption=True)["Parameter"]


def get_all(ssm, *names):
    return ssm.get_parameters(Names=[PREFIX + name for name in names], WithDecryption=True)


def refusal(call, *arguments, **members):
    with pytest.raises(botocore.exceptions.ClientError) as caught:
        call(*arguments, **members)
    return caught.value.response["Error"]["Code"], caught.value.response["Error"]["Message"]


def ssm_of_user(running, name, *grants):
    iam = running.client(REGION, service="iam")
    iam.create_user(UserName=name)
    statements = [{"Effect": "Allow", "Action": action, "Resource": resource} for action, resource in grants]
    iam.put_user_policy(UserName=name, PolicyName="p", PolicyDocument=json.dumps({"Version": "2012-10-17", "Statement": statements}))
    key = iam.create_access_key(UserName=name)["AccessKey"]
    return running.client(REGION, service="ssm", access_key=key["AccessKeyId"], secret_key=key["SecretAccessKey"])


def test_a_reference_has_the_current_value(running, ssm):
    current = running.client(REGION).get_secret_value(SecretId="app/db")
    created = current["CreatedDate"]
    parameter = get(ssm, "app/db")
    source = json.loads(parameter.pop("SourceResult"))

    assert parameter == {"Name": PREFIX + "app/db", "Type": "SecureString", "Value": VALUE, "Version": 0, "LastModifiedDate": created,
                         "ARN": current["ARN"]}
    assert source == {"ARN": current["ARN"], "name": "app/db", "versionId": current["VersionId"], "secretString": VALUE,
                      "versionStages": ["AWSCURRENT"], "createdDate": time.strftime("%b %-d, %Y, %-I:%M:%S %p", created.utctimetuple())}


def test_a_selector_is_a_label_or_a_version(ssm, secrets):
    for selector in (":AWSPREVIOUS", ":" + secrets["VersionId"]):
        parameter = get(ssm, "app/db" + selector)
        assert (parameter["Name"], parameter["Selector"], parameter["Value"]) == (PREFIX + "app/db", selector, "first")
    assert refusal(get, ssm, "app/db:nothing")[0] == "ParameterNotFound"
    assert refusal(get, ssm, "app/db:")[0] == refusal(get, ssm, "app/db:a:b")[0] == "ValidationException"


def test_binary_and_largest_values(running, ssm):
    running.client(REGION).create_secret(Name="binary", SecretBinary=bytes(range(256)))
    parameter = get(ssm, "binary")
    assert "Value" not in parameter and base64.b64decode(json.loads(parameter["SourceResult"])["secretBinary"]) == bytes(range(256))

    names = [f"large/{n}" for n in range(10)]
    for name in names:
        running.client(REGION).create_secret(Name=name, SecretString="\x01" * 65536)
    assert [parameter["Value"] for parameter in get_all(ssm, *names)["Parameters"]] == ["\x01" * 65536] * 10


def test_errors_name_their_cause(running, ssm):
    assert refusal(get, ssm, "missing") == ("ParameterNotFound", "An error occurred (ParameterNotFound) when referencing Secrets Manager: Secret "
                                            "aws/reference/secretsmanager/missing not found. Secrets Manager can't find the specified secret.")
    assert refusal(ssm.get_parameter, Name=PREFIX + "app/db") == ("ValidationException",
                                                                  "WithDecryption flag must be True for retrieving a Secret Manager secret.")
    assert refusal(get, ssm, "")[0] == refusal(get, ssm, "a b")[0] == "ValidationException"
    for refused in (refusal(ssm.get_parameter, Name="/app/db", WithDecryption=True), refusal(ssm.describe_parameters)):
        assert "stores no parameters" in refused[1]
    running.client(REGION).create_secret(Name="deleted", SecretString="x")
    running.client(REGION).delete_secret(SecretId="deleted")
    for code, message in (refusal(get, ssm, "deleted"), refusal(get_all, ssm, "deleted")):
        assert code == "ValidationException" and "(InvalidRequestException)" in message and "marked for deletion" in message


def test_several_names(ssm):
    answer = get_all(ssm, "app/db", "missing", "other", "app/db", "app/db:AWSPREVIOUS")
    assert [parameter["Value"] for parameter in answer["Parameters"]] == [VALUE, "other", "first"]
    assert answer["InvalidParameters"] == [PREFIX + "missing"]
    assert refusal(get_all, ssm, *"abcdefghijk")[0] == "ValidationException"


def test_the_caller_needs_both_permissions_for_each_name(running, secrets):
    parameters = ("ssm:GetParameter*", f"arn:aws:ssm:{REGION}:{ACCOUNT}:parameter{PREFIX}app/db")
    values = ("secretsmanager:GetSecretValue", secrets["ARN"])
    for name, grants, lacking in [("few-parameters", [parameters, ("secretsmanager:*", "*")], "ssm:GetParameter"),
                                  ("few-secrets", [("ssm:*", "*"), values], "secretsmanager:GetSecretValue")]:
        ssm = ssm_of_user(running, name, *grants)
        assert get(ssm, "app/db:AWSCURRENT")["Value"] == get_all(ssm, "app/db")["Parameters"][0]["Value"] == VALUE
        for code, message in (refusal(get, ssm, "other"), refusal(get, ssm, "missing"), refusal(get_all, ssm, "app/db", "other")):
            assert code == "AccessDeniedException" and lacking in message


def test_policies_see_the_selector_as_a_label_or_a_version(running, secrets):
    ssm = ssm_of_user(running, "current-only", ("*", "*"))
    only_current = [{"Effect": "Deny", "Action": "secretsmanager:GetSecretValue", "Resource": "*", "Condition": {"StringEquals": {key: value}}}
                    for key, value in (("secretsmanager:VersionStage", "AWSPREVIOUS"), ("secretsmanager:VersionId", secrets["VersionId"]))]
    running.client(REGION, service="iam").put_user_policy(UserName="current-only", PolicyName="only-current",
                                                          PolicyDocument=json.dumps({"Version": "2012-10-17", "Statement": only_current}))
    assert get(ssm, "app/db")["Value"] == get(ssm, "app/db:AWSCURRENT")["Value"] == VALUE
    for name in ("app/db:AWSPREVIOUS", "app/db:" + secrets["VersionId"]):
        assert refusal(get, ssm, name)[0] == refusal(get_all, ssm, "other", name)[0] == "AccessDeniedException"


def test_the_audit_trail_names_the_secret_and_has_no_value(running, ssm, secrets):
    request = ssm.get_parameter(Name=PREFIX + "app/db", WithDecryption=True)["ResponseMetadata"]["RequestId"]

    def records():
        return [line for line in groups.run(running, REGION, "audit", "search").stdout.splitlines() if request in line]
    lines = eventually(records, what="the audit records")
    events = {event["eventName"]: event for event in map(json.loads, lines)}
    assert events["GetParameter"]["eventSource"] == "ssm.amazonaws.com" and events["GetParameter"]["responseElements"] is None
    read = events["GetSecretValue"]
    assert (read["eventSource"], read["userIdentity"]["invokedBy"]) == ("secretsmanager.amazonaws.com", "ssm.amazonaws.com")
    assert read["resources"][0]["ARN"] == secrets["ARN"] and "password" not in "".join(lines)


def test_the_test_double_knows_the_secret_of_a_reference(redoubt):
    redoubt.client().create_secret(Name="db", SecretString="x")
    redoubt.inject("ThrottlingException", secret="db", count=1)
    ssm = redoubt.client(service="ssm")
    assert refusal(get_all, ssm, "other", "db:AWSCURRENT")[0] == "ThrottlingException"
    assert get(ssm, "db")["Value"] == "x"
