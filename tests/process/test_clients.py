"""What well-known clients do that no test can run itself (test_tools_*.py run the others), call by call and in their order (docs/reference/aws.md
10), each as somebody who has the policies that its own documentation asks for, all at one endpoint. Each sequence is made twice: by the AWS CLI
and by the AWS SDK for JavaScript.

What is asserted is what the client goes by: where it reads a member, an error's name or words in its message, a change of them breaks it.
"""
import json
import uuid

import pytest

from clients import Caller, Cli, Sdk, refusal
from cluster import ACCOUNT, REGIONS, Cluster
from functions import Functions, idle

EAST = REGIONS[0]
FUNCTION = f"arn:aws:lambda:{EAST}:{ACCOUNT}:function:rotate"


@pytest.fixture(scope="module")
def running():
    with Functions() as functions, Cluster([EAST]) as cluster:
        functions["rotate"] = idle
        with open(cluster.data / EAST / "redoubt.conf", "a", encoding="ascii") as conf:
            conf.write(f"\n[rotation]\nlambda_endpoint = {functions.url}\n")
        yield cluster.start()


@pytest.fixture(scope="module", params=[Cli, Sdk], ids=["cli", "js"])
def tool(running, request):
    made = request.param(running)
    yield made
    made.close()


@pytest.fixture(scope="module")
def root(running, tool):
    return Caller(tool, {"AccessKeyId": running.access_key, "SecretAccessKey": running.secret_key})


@pytest.fixture(scope="module")
def name(tool):
    """Names that the other tool's run of the same sequence does not have."""
    return lambda what: f"{what}-{type(tool).__name__.lower()}"


def allow(action, resource="*", **condition):
    return {"Effect": "Allow", "Action": action, "Resource": resource, **({"Condition": condition} if condition else {})}


def policy(*statements):
    return json.dumps({"Version": "2012-10-17", "Statement": statements})


def service_role(root, role, *statements):
    """A workload with a role of its own, which it assumes before anything else."""
    trust = policy({"Effect": "Allow", "Principal": {"AWS": ACCOUNT}, "Action": "sts:AssumeRole"})
    arn = root.iam("CreateRole", RoleName=role, AssumeRolePolicyDocument=trust)["Role"]["Arn"]
    root.iam("PutRolePolicy", RoleName=role, PolicyName="documented", PolicyDocument=policy(*statements))
    root.iam("CreateUser", UserName=role)
    root.iam("PutUserPolicy", UserName=role, PolicyName="assume", PolicyDocument=policy(allow("sts:AssumeRole", arn)))
    user = Caller(root.tool, root.iam("CreateAccessKey", UserName=role)["AccessKey"])
    return Caller(root.tool, user.sts("AssumeRole", RoleArn=arn, RoleSessionName="pod")["Credentials"])


def test_terraform_tries_again(root, name):
    """Refusals that Terraform's provider waits over, by words in their message; test_tools_tofu.py runs it, and it seldom meets them."""
    call = root.secretsmanager
    wanted = {"Name": name("tf/db"), "SecretString": "one"}
    arn = call("CreateSecret", **wanted)["ARN"]
    text = policy({"Effect": "Allow", "Principal": {"AWS": f"arn:aws:iam::{ACCOUNT}:user/to-be"}, "Action": "secretsmanager:GetSecretValue",
                   "Resource": "*"})
    code, message = refusal(call, "PutResourcePolicy", SecretId=arn, ResourcePolicy=text)
    assert code == "MalformedPolicyDocument" and "This resource policy contains an unsupported principal" in message
    current = call("DescribeSecret", SecretId=arn)["VersionIdsToStages"].popitem()[0]
    code, message = refusal(call, "UpdateSecretVersionStage", SecretId=arn, VersionStage="AWSCURRENT", RemoveFromVersionId=current)
    assert code == "InvalidParameter" and "You can only move staging label AWSCURRENT to a different secret version" in message
    call("DeleteSecret", SecretId=arn, RecoveryWindowInDays=30)
    code, message = refusal(call, "CreateSecret", **wanted)
    assert code == "InvalidRequest" and "scheduled for deletion" in message
    code, message = refusal(call, "GetSecretValue", SecretId=arn)
    assert code == "InvalidRequest" and "because it was marked for deletion" in message

    code, message = refusal(root.iam, "CreateRole", RoleName=name("app"), AssumeRolePolicyDocument=policy(
        {"Effect": "Allow", "Principal": {"AWS": f"arn:aws:iam::{ACCOUNT}:user/{name('app')}"}, "Action": "sts:AssumeRole"}))
    assert code == "MalformedPolicyDocument" and "Invalid principal in policy" in message
    key = root.kms("CreateKey")["KeyMetadata"]["KeyId"]
    root.kms("ScheduleKeyDeletion", KeyId=key, PendingWindowInDays=7)
    code, message = refusal(root.kms, "ScheduleKeyDeletion", KeyId=key, PendingWindowInDays=7)
    assert code == "KMSInvalidState" and "is pending deletion" in message


def knows_periods(caller):
    """Debian's AWS CLI is older than this member, and than BatchGetSecretValue."""
    return isinstance(caller.tool, Sdk)


def test_external_secrets(root, name):
    """ExternalSecret, of one secret and of those that are found by tag or path, and PushSecret."""
    mine = f"arn:aws:secretsmanager:{EAST}:{ACCOUNT}:secret:{name('eso')}/*"
    operator = service_role(
        root, name("eso"), allow(["secretsmanager:ListSecrets", "secretsmanager:BatchGetSecretValue", "secretsmanager:GetResourcePolicy",
                                  "secretsmanager:GetSecretValue", "secretsmanager:DescribeSecret", "secretsmanager:ListSecretVersionIds"]),
        allow(["secretsmanager:CreateSecret", "secretsmanager:PutSecretValue", "secretsmanager:TagResource"], mine),
        allow(["secretsmanager:DeleteSecret", "secretsmanager:DeleteResourcePolicy"], mine,
              StringEquals={"secretsmanager:ResourceTag/managed-by": "external-secrets"}))
    call, key = operator.secretsmanager, name("eso") + "/pushed"

    assert refusal(call, "DescribeSecret", SecretId=key)[0] == "ResourceNotFound"
    tags = [{"Key": "managed-by", "Value": "external-secrets"}]
    first = "00000000-0000-0000-0000-000000000001"
    call("CreateSecret", Name=key, SecretBinary=b'{"user":"a"}', Tags=tags, Description="secret 'managed-by:external-secrets'",
         ClientRequestToken=first, KmsKeyId="alias/aws/secretsmanager")
    found = call("DescribeSecret", SecretId=key)
    assert found["Tags"] == tags and list(found["VersionIdsToStages"]) == [first]
    assert call("GetSecretValue", SecretId=key)["SecretBinary"] == "eyJ1c2VyIjoiYSJ9"
    call("PutSecretValue", SecretId=key, SecretString='{"user":"b"}', ClientRequestToken=str(uuid.uuid4()))
    call("DeleteResourcePolicy", SecretId=key)  # with each push, whether there is one or not

    found = call("GetSecretValue", SecretId=key, VersionStage="AWSCURRENT")
    assert found["SecretString"] == '{"user":"b"}' and "SecretBinary" not in found
    assert call("GetSecretValue", SecretId=key, VersionId=first)["VersionStages"] == ["AWSPREVIOUS"]
    by_tag = [{"Key": "tag-key", "Values": ["managed-by"]}, {"Key": "tag-value", "Values": ["external-secrets"]},
              {"Key": "name", "Values": [name("eso") + "/"]}]
    assert [row["Name"] for row in call("ListSecrets", Filters=by_tag)["SecretList"]] == [key]
    if knows_periods(operator):
        page = call("BatchGetSecretValue", Filters=by_tag)
        assert [(row["Name"], row["SecretString"]) for row in page["SecretValues"]] == [(key, '{"user":"b"}')] and "NextToken" not in page

    root.secretsmanager("CreateSecret", Name=name("eso") + "/empty", Tags=tags)
    assert not call("DescribeSecret", SecretId=name("eso") + "/empty").get("VersionIdsToStages")
    call("PutSecretValue", SecretId=name("eso") + "/empty", SecretString="v", ClientRequestToken=first)

    root.secretsmanager("CreateSecret", Name=name("eso") + "/others", SecretString="v")
    assert refusal(call, "DeleteSecret", SecretId=name("eso") + "/others")[0] == "AccessDenied"
    call("DeleteSecret", SecretId=call("GetSecretValue", SecretId=key)["ARN"], RecoveryWindowInDays=7)
    code, message = refusal(call, "GetSecretValue", SecretId=key, VersionStage="AWSCURRENT")
    assert code == "InvalidRequest" and "was marked for deletion" in message  # which is "absent"


def test_readers(root, name):
    """The caching libraries, the Secrets Manager Agent and the CSI driver's provider, all with the two permissions that they ask for."""
    secret = root.secretsmanager("CreateSecret", Name=name("reader/db"), SecretString="one")
    pod = service_role(root, name("reader"), allow(["secretsmanager:GetSecretValue", "secretsmanager:DescribeSecret"], secret["ARN"]))
    call = pod.secretsmanager

    def cached():
        """A cache asks which version is current, and for that one."""
        stages = call("DescribeSecret", SecretId=name("reader/db"))["VersionIdsToStages"]
        version = next(version for version, labels in stages.items() if "AWSCURRENT" in labels)
        return call("GetSecretValue", SecretId=name("reader/db"), VersionId=version, VersionStage="AWSCURRENT")
    before = cached()
    assert (before["SecretString"], before["VersionId"]) == ("one", secret["VersionId"])
    root.secretsmanager("PutSecretValue", SecretId=secret["ARN"], SecretString="two")
    assert cached()["SecretString"] == "two"
    assert refusal(call, "GetSecretValue", SecretId=secret["ARN"], VersionId=before["VersionId"], VersionStage="AWSCURRENT")[0] in (
        "ResourceNotFound", "InvalidRequest")  # the agent refreshes

    agent = call("GetSecretValue", SecretId=secret["ARN"])
    assert agent.keys() == {"ARN", "Name", "VersionId", "SecretString", "VersionStages", "CreatedDate"}
    assert refusal(call, "GetSecretValue", SecretId=name("reader/none"))[0] == "AccessDenied"  # a hard error, as ResourceNotFound is
    assert refusal(root.secretsmanager, "GetSecretValue", SecretId=name("reader/none"))[0] == "ResourceNotFound"
    mounted = call("GetSecretValue", SecretId=secret["ARN"], VersionStage="AWSPREVIOUS")
    assert mounted["SecretString"] == "one"


def test_a_rotation_function(root, name):
    """A function of the published templates, with the policy that its documentation gives it, in the four steps of a rotation."""
    arn = root.secretsmanager("CreateSecret", Name=name("rotated/db"), SecretString="one")["ARN"]
    function = service_role(
        root, name("rotate"),
        allow(["secretsmanager:DescribeSecret", "secretsmanager:GetSecretValue", "secretsmanager:PutSecretValue",
               "secretsmanager:UpdateSecretVersionStage"], f"arn:aws:secretsmanager:{EAST}:{ACCOUNT}:secret:*",
              StringEquals={"secretsmanager:resource/AllowRotationLambdaArn": FUNCTION}),
        allow("secretsmanager:GetRandomPassword"))
    call = function.secretsmanager
    assert refusal(call, "DescribeSecret", SecretId=arn)[0] == "AccessDenied"  # of a secret that it does not rotate
    token = root.secretsmanager("RotateSecret", SecretId=arn, RotationLambdaARN=FUNCTION, RotationRules={"AutomaticallyAfterDays": 7},
                                ClientRequestToken=str(uuid.uuid4()))["VersionId"]

    def begin():
        """Each step begins so."""
        found = call("DescribeSecret", SecretId=arn)
        assert found["RotationEnabled"] is True and found["VersionIdsToStages"][token] == ["AWSPENDING"]
        return found["VersionIdsToStages"]
    pending = {"SecretId": arn, "VersionId": token, "VersionStage": "AWSPENDING"}
    begin()
    assert call("GetSecretValue", SecretId=arn, VersionStage="AWSCURRENT")["SecretString"] == "one"
    assert refusal(call, "GetSecretValue", **pending)[0] == "ResourceNotFound"
    password = call("GetRandomPassword", ExcludeCharacters="/@\"'\\")["RandomPassword"]
    assert len(password) == 32 and not set(password) & set("/@\"'\\")
    call("PutSecretValue", SecretId=arn, ClientRequestToken=token, SecretString=password, VersionStages=["AWSPENDING"])
    begin()
    assert refusal(call, "GetSecretValue", SecretId=arn, VersionStage="AWSPREVIOUS")[0] == "ResourceNotFound"
    assert call("GetSecretValue", **pending)["SecretString"] == password
    current = next(version for version, labels in begin().items() if "AWSCURRENT" in labels)
    call("UpdateSecretVersionStage", SecretId=arn, VersionStage="AWSCURRENT", MoveToVersionId=token, RemoveFromVersionId=current)
    found = root.secretsmanager("DescribeSecret", SecretId=arn)
    assert "AWSCURRENT" in found["VersionIdsToStages"][token] and found["VersionIdsToStages"][current] == ["AWSPREVIOUS"]
    assert "LastRotatedDate" in found and "NextRotationDate" in found


def test_a_password_that_looks_like_an_option(root, name):
    """GetRandomPassword may return such a password, and the rotation function above passes it on."""
    call = root.secretsmanager
    arn = call("CreateSecret", Name=name("hyphen"), SecretString="-EQw~!*Fh=)b^")["ARN"]
    assert call("GetSecretValue", SecretId=arn)["SecretString"] == "-EQw~!*Fh=)b^"


def test_cloudformation(root, name):
    """AWS::SecretsManager::Secret with GenerateSecretString; another name means another secret, made before the former goes."""
    call = root.secretsmanager
    password = call("GetRandomPassword", PasswordLength=24, ExcludePunctuation=True, RequireEachIncludedType=True)["RandomPassword"]
    assert len(password) == 24 and password.isalnum()
    value = json.dumps({"username": "admin", "password": password})
    old = call("CreateSecret", Name=name("cfn/one"), SecretString=value)["ARN"]
    new = call("CreateSecret", Name=name("cfn/two"), SecretString=value)["ARN"]
    call("DeleteSecret", SecretId=old)
    assert "DeletedDate" in call("DescribeSecret", SecretId=old) and "DeletedDate" not in call("DescribeSecret", SecretId=new)
