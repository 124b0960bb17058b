"""What policies would decide, as aws_iam_principal_policy_simulation and the AWS CLI ask for it; and that it is what real requests get."""
import json

import botocore.config
import pytest
from botocore.exceptions import ClientError

from administrator import ask
from cluster import ACCOUNT, Cluster, create_client
from test_iam import hold_against_model

pytestmark = pytest.mark.never_repeated("a check of access")

ARN = f"arn:aws:iam::{ACCOUNT}:"
SECRET = f"arn:aws:secretsmanager:us-east-1:{ACCOUNT}:secret:"
READ, PUT, DELETE = (f"secretsmanager:{name}" for name in ("GetSecretValue", "PutSecretValue", "DeleteSecret"))


def statement(action, resource="*", effect="Allow", **more):
    return {"Effect": effect, "Action": action, "Resource": resource, **more}


def policy(*statements, **dumps):
    return json.dumps({"Version": "2012-10-17", "Statement": list(statements)}, **dumps)


@pytest.fixture(scope="module")
def running():
    with Cluster(["us-east-1"]) as cluster:
        yield cluster.start()


def client(running, service, keys=None):
    keys = keys or {"AccessKeyId": running.access_key, "SecretAccessKey": running.secret_key}
    made = create_client(
        service, region_name="us-east-1", endpoint_url=running.endpoint("us-east-1"), aws_access_key_id=keys["AccessKeyId"],
        aws_secret_access_key=keys["SecretAccessKey"], config=botocore.config.Config(retries={"total_max_attempts": 1}))
    if service == "iam":
        made.meta.events.register_first("after-call.iam", hold_against_model)
    return made


@pytest.fixture(scope="module")
def iam(running):
    return client(running, "iam")


@pytest.fixture(scope="module")
def ann(iam):
    """Reads team/*, may not delete, and does anything to what bears her tag."""
    iam.create_user(UserName="ann", Tags=[{"Key": "team", "Value": "blue"}])
    iam.put_user_policy(UserName="ann", PolicyName="own", PolicyDocument=policy(
        statement(READ, SECRET + "team/*"), statement(DELETE, effect="Deny"),
        statement(PUT, Condition={"StringEquals": {"aws:ResourceTag/Team": "${aws:PrincipalTag/team}"}}), indent=2))
    iam.attach_user_policy(UserName="ann", PolicyArn="arn:aws:iam::aws:policy/IAMReadOnlyAccess")
    return ARN + "user/ann"


def decisions(answer):
    assert not answer["IsTruncated"]
    return [row["EvalDecision"] for row in answer["EvaluationResults"]]


def refused(call, code, message, **arguments):
    with pytest.raises(ClientError, match=message) as raised:
        call(**arguments)
    assert raised.value.response["Error"]["Code"] == code


def test_a_user_on_a_resource(iam, ann):
    answer = iam.simulate_principal_policy(PolicySourceArn=ann, ActionNames=[READ, DELETE, PUT, "iam:ListUsers"],
                                           ResourceArns=[SECRET + "team/db-AbCdEf"])
    assert decisions(answer) == ["allowed", "explicitDeny", "implicitDeny", "allowed"]
    read, delete, put, listed = answer["EvaluationResults"]
    assert read["EvalActionName"] == READ and read["EvalResourceName"] == SECRET + "team/db-AbCdEf"
    # The document has lines; AWS counts from behind the bracket or the comma before a statement.
    assert read["MatchedStatements"] == [{"SourcePolicyId": "user_ann_own", "SourcePolicyType": "IAM Policy",
                                          "StartPosition": {"Line": 3, "Column": 17}, "EndPosition": {"Line": 8, "Column": 6}}]
    assert [one["StartPosition"]["Line"] for one in delete["MatchedStatements"]] == [8]
    assert listed["MatchedStatements"][0]["SourcePolicyId"] == "IAMReadOnlyAccess"
    assert put["MatchedStatements"] == [] == put["MissingContextValues"]
    assert put["ResourceSpecificResults"][0]["MissingContextValues"] == ["aws:ResourceTag/Team"]


def test_context(iam, ann):
    def put(value, **more):
        entry = {"ContextKeyName": "aws:resourcetag/TEAM", "ContextKeyType": "string", "ContextKeyValues": [value]}
        return iam.simulate_principal_policy(PolicySourceArn=ann, ActionNames=[PUT], ContextEntries=[entry], **more)
    assert decisions(put("blue")) == ["allowed"] and decisions(put("red")) == ["implicitDeny"]
    assert put("blue")["EvaluationResults"][0]["EvalResourceName"] == "*"
    # Without resources the keys that lack stand beside the decision.
    bare = iam.simulate_principal_policy(PolicySourceArn=ann, ActionNames=[PUT])["EvaluationResults"][0]
    assert bare["MissingContextValues"] == ["aws:ResourceTag/Team"] and "ResourceSpecificResults" not in bare


def test_several_resources_give_the_worst(iam, ann):
    here, there = SECRET + "team/a-AbCdEf", SECRET + "web/a-AbCdEf"
    row = iam.simulate_principal_policy(PolicySourceArn=ann, ActionNames=[READ], ResourceArns=[here, there])["EvaluationResults"][0]
    assert row["EvalDecision"] == "implicitDeny" and row["EvalResourceName"] == "*"
    assert [(one["EvalResourceName"], one["EvalResourceDecision"]) for one in row["ResourceSpecificResults"]] == [
        (here, "allowed"), (there, "implicitDeny")]


def test_a_boundary_narrows(iam, ann):
    narrow = policy(statement("iam:*"))
    row = iam.simulate_principal_policy(PolicySourceArn=ann, ActionNames=[READ], ResourceArns=[SECRET + "team/a"],
                                        PermissionsBoundaryPolicyInputList=[narrow])["EvaluationResults"][0]
    assert row["EvalDecision"] == "implicitDeny" and row["PermissionsBoundaryDecisionDetail"] == {"AllowedByPermissionsBoundary": False}
    denies = policy(statement(READ, effect="Deny"))
    row = iam.simulate_custom_policy(PolicyInputList=[policy(statement("*"))], ActionNames=[READ],
                                     PermissionsBoundaryPolicyInputList=[denies])["EvaluationResults"][0]
    assert row["EvalDecision"] == "explicitDeny"
    assert [one["SourcePolicyId"] for one in row["MatchedStatements"]] == ["PermissionsBoundaryPolicyInputList.1"]


def test_policies_of_resources(iam, ann):
    def ask_for(effect="Allow", who=ann, actions=(READ,), **more):
        given = json.dumps({"Version": "2012-10-17", "Statement": {**statement(list(actions), effect=effect), "Principal": {"AWS": who}}})
        return iam.simulate_custom_policy(**{"PolicyInputList": [policy(statement("iam:*"))], "ActionNames": actions, "CallerArn": ann,
                                             "ResourcePolicy": given, "ResourceArns": [SECRET + "x"], **more})["EvaluationResults"][0]
    row = ask_for()
    assert row["EvalDecision"] == "allowed" and row["EvalDecisionDetails"] == {}
    assert row["MatchedStatements"][0]["SourcePolicyType"] == "Resource Policy"
    assert ask_for(who=ACCOUNT)["EvalDecision"] == "implicitDeny"  # which only delegates
    assert ask_for("Deny", PolicyInputList=[policy(statement("*"))])["EvalDecision"] == "explicitDeny"
    assert ask_for(actions=["s3:GetObject"], ResourceArns=["arn:aws:s3:::bucket/x"])["EvalDecision"] == "allowed"
    # A KMS key's own policy has the first word, in one account too.
    key = f"arn:aws:kms:us-east-1:{ACCOUNT}:key/1"
    assert ask_for(who=ARN + "user/bob", actions=["kms:Decrypt"], ResourceArns=[key], PolicyInputList=[policy(statement("*"))])[
        "EvalDecision"] == "implicitDeny"
    # Of another account both sides have to allow it.
    foreign = {"ResourceArns": ["arn:aws:s3:::bucket/x"], "ResourceOwner": "arn:aws:iam::999999999999:root", "actions": ["s3:GetObject"]}
    row = ask_for(**foreign)
    assert row["EvalDecision"] == "implicitDeny"
    assert row["EvalDecisionDetails"] == {"IAM Policy": "implicitDeny", "Resource Policy": "allowed"}
    assert ask_for(PolicyInputList=[policy(statement("*"))], **foreign)["EvalDecision"] == "allowed"


def test_pages(iam, ann):
    actions = [f"secretsmanager:Action{i}" for i in range(7)]
    pages = list(iam.get_paginator("simulate_principal_policy").paginate(PolicySourceArn=ann, ActionNames=actions, PaginationConfig={"PageSize": 3}))
    assert [len(page["EvaluationResults"]) for page in pages] == [3, 3, 1]
    assert [row["EvalActionName"] for page in pages for row in page["EvaluationResults"]] == actions
    # Many resources shorten a page, and the rest follows.
    resources = [f"{SECRET}{i}" for i in range(600)]
    first = iam.simulate_principal_policy(PolicySourceArn=ann, ActionNames=actions, ResourceArns=resources)
    assert first["IsTruncated"] and 0 < len(first["EvaluationResults"]) <= 2
    assert iam.simulate_principal_policy(PolicySourceArn=ann, ActionNames=actions, ResourceArns=resources,
                                         Marker=first["Marker"])["EvaluationResults"][0]["EvalActionName"] == actions[len(first["EvaluationResults"])]


def test_what_is_refused(iam, ann):
    ask_one = {"ActionNames": [READ]}
    refused(iam.simulate_principal_policy, "NoSuchEntity", "user with name nobody cannot be found", PolicySourceArn=ARN + "user/nobody", **ask_one)
    refused(iam.simulate_principal_policy, "NoSuchEntity", "cannot be found", PolicySourceArn="arn:aws:iam::999999999999:user/ann", **ask_one)
    refused(iam.simulate_principal_policy, "InvalidInput", "Invalid Entity Arn", PolicySourceArn=ARN + "policy/ann", **ask_one)
    refused(iam.simulate_custom_policy, "InvalidInput", r"PolicyInputList\.2", PolicyInputList=[policy(statement("*")), '{"a": 1}'], **ask_one)
    refused(iam.simulate_custom_policy, "InvalidInput", "service:Action", PolicyInputList=[policy(statement("*"))], ActionNames=["iam:*"])
    refused(iam.simulate_custom_policy, "InvalidInput", "CallerArn", PolicyInputList=[policy(statement("*"))], ResourcePolicy=policy(), **ask_one)
    refused(iam.simulate_custom_policy, "InvalidInput", "too large", PolicyInputList=[policy(statement("*")) + " " * 70000] * 2, **ask_one)
    refused(iam.simulate_custom_policy, "ValidationError", "", PolicyInputList=[policy(statement("*"))],
            ResourceHandlingOption="EC2-VPC-EBS", **ask_one)


def test_real_requests_get_the_same(running, iam):
    """A table of policies: what is simulated is what happens, by IAM's operation and by the console's."""
    secrets = client(running, "secretsmanager")
    arn = secrets.create_secret(Name="real/db", SecretString="1", Tags=[{"Key": "team", "Value": "blue"}])["ARN"]
    iam.create_user(UserName="real", Tags=[{"Key": "team", "Value": "blue"}])
    keys = iam.create_access_key(UserName="real")["AccessKey"]
    reader = client(running, "secretsmanager", keys)
    config = {"ContextEntries": [{"ContextKeyName": "aws:ResourceTag/team", "ContextKeyType": "string", "ContextKeyValues": ["blue"]}]}
    rows = [(statement(READ), "allowed"), (statement(READ, effect="Deny"), "explicitDeny"), (statement(PUT), "implicitDeny"),
            (statement(READ, SECRET + "real/*"), "allowed"), (statement(READ, SECRET + "other/*"), "implicitDeny"),
            (statement(READ, Condition={"StringEquals": {"aws:ResourceTag/team": "${aws:PrincipalTag/team}"}}), "allowed"),
            (statement(READ, Condition={"StringEquals": {"aws:username": "else"}}), "implicitDeny"),
            (statement(READ, SECRET + "${aws:username}/*"), "allowed")]
    for row, decision in rows:
        iam.put_user_policy(UserName="real", PolicyName="p", PolicyDocument=policy(row))
        simulated = iam.simulate_principal_policy(PolicySourceArn=ARN + "user/real", ActionNames=[READ], ResourceArns=[arn], **config)
        assert decisions(simulated) == [decision], row
        status, told = ask(running.endpoint("us-east-1"), "ExplainAccess", (running.access_key, running.secret_key),
                           principal=ARN + "user/real", action=READ, resource="real/db")
        assert status == 200 and told["allowed"] == (decision == "allowed"), (row, told)
        assert [said["denies"] for said in told["statements"]] == {"allowed": [False], "explicitDeny": [True], "implicitDeny": []}[decision]
        try:
            reader.get_secret_value(SecretId="real/db")
            assert decision == "allowed", row
        except ClientError as error:
            assert error.response["Error"]["Code"] == "AccessDeniedException" and decision != "allowed", row
            assert ("explicit deny" in error.response["Error"]["Message"]) == (decision == "explicitDeny")


def test_who_may_ask(running, iam, ann):
    iam.create_user(UserName="asker")
    iam.put_user_policy(UserName="asker", PolicyName="p", PolicyDocument=policy(statement("iam:SimulatePrincipalPolicy", ARN + "user/ann")))
    asker = client(running, "iam", iam.create_access_key(UserName="asker")["AccessKey"])
    assert decisions(asker.simulate_principal_policy(PolicySourceArn=ann, ActionNames=["iam:ListUsers"])) == ["allowed"]
    refused(asker.simulate_principal_policy, "AccessDenied", "iam:SimulatePrincipalPolicy on resource: " + ARN + "user/asker",
            PolicySourceArn=ARN + "user/asker", ActionNames=[READ])
    refused(asker.simulate_custom_policy, "AccessDenied", "iam:SimulateCustomPolicy", PolicyInputList=[policy(statement("*"))], ActionNames=[READ])


def test_why_not(running, iam):
    """What the console tells of a user: which kind of policy stands in the way, and whose statement."""
    secrets, key = client(running, "secretsmanager"), client(running, "kms").create_key()["KeyMetadata"]["KeyId"]
    secrets.create_secret(Name="why/plain", SecretString="1")
    secrets.create_secret(Name="why/key", SecretString="1", KmsKeyId=key)
    iam.create_user(UserName="eve")
    iam.put_user_policy(UserName="eve", PolicyName="reads", PolicyDocument=policy(statement(READ)))
    reader = client(running, "secretsmanager", iam.create_access_key(UserName="eve")["AccessKey"])

    def explain(secret, action=READ):
        status, told = ask(running.endpoint("us-east-1"), "ExplainAccess", (running.access_key, running.secret_key),
                           principal=ARN + "user/eve", action=action, resource=secret)
        assert status == 200, told
        return told
    assert explain("why/plain")["allowed"] and explain("why/plain", PUT)["lacks"] == "identity"
    # The value is under a customer's key, which she may not use.
    assert (explain("why/key")["allowed"], explain("why/key")["lacks"]) == (False, "key")
    refused(reader.get_secret_value, "AccessDeniedException", "KMS", SecretId="why/key")
    iam.create_group(GroupName="guests")
    iam.put_group_policy(GroupName="guests", PolicyName="narrow", PolicyDocument=policy(statement(READ, effect="Deny")))
    assert decisions(iam.simulate_principal_policy(PolicySourceArn=ARN + "group/guests", ActionNames=[READ, PUT])) == ["explicitDeny", "implicitDeny"]
    iam.add_user_to_group(GroupName="guests", UserName="eve")
    told = explain("why/plain")
    assert (told["allowed"], told["lacks"]) == (False, "deny")
    assert [(one["kind"], one.get("group"), one["policy"]) for one in told["statements"] if one["denies"]] == [("group", "guests", "narrow")]
    assert decisions(iam.simulate_principal_policy(PolicySourceArn=ARN + "user/eve", ActionNames=[READ])) == ["explicitDeny"]
