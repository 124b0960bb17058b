"""Identities managed by the clients that people manage them with: boto3, the AWS CLI, and the calls that Terraform makes for each of its
resources, in its order. Every reply is held against the client's own model of the service.
"""
import concurrent.futures
import json
import subprocess

import botocore.config
import botocore.parsers
import botocore.validate
import pytest
from botocore.exceptions import ClientError

from cluster import ACCOUNT, Cluster, create_client

ARN = f"arn:aws:iam::{ACCOUNT}:"
READ = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "secretsmanager:GetSecretValue", "Resource": "*",
                                                "Condition": {"StringEquals": {"aws:PrincipalTag/team": "a b+c/d%"}}}]}
TRUST = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Principal": {"AWS": ACCOUNT}, "Action": "sts:AssumeRole"}]}
TAGS = [{"Key": "team", "Value": "core + more"}, {"Key": "Ort", "Value": "Zürich"}]


@pytest.fixture(scope="module")
def running():
    with Cluster(["us-east-1"]) as cluster:
        yield cluster.start()


def hold_against_model(http_response, model, **kwargs):
    """A reply has what the model requires, of the types and bounds that it says."""
    if http_response.status_code != 200 or model.output_shape is None:
        return
    parsed = botocore.parsers.create_parser("query").parse(
        {"body": http_response.content, "headers": http_response.headers, "status_code": 200}, model.output_shape)
    assert parsed.pop("ResponseMetadata")["RequestId"]
    report = botocore.validate.ParamValidator().validate(parsed, model.output_shape)
    assert not report.has_errors(), f"{model.name}: {report.generate_report()}"


@pytest.fixture(scope="module")
def iam(running):
    client = create_client(
        "iam", region_name="us-east-1", endpoint_url=running.endpoint("us-east-1"), aws_access_key_id=running.access_key,
        aws_secret_access_key=running.secret_key, config=botocore.config.Config(retries={"total_max_attempts": 1}))
    client.meta.events.register_first("after-call.iam", hold_against_model)
    return client


def refused(call, code, status, message=None, **arguments):
    with pytest.raises(ClientError) as raised:
        call(**arguments)
    response = raised.value.response
    assert (response["Error"]["Code"], response["ResponseMetadata"]["HTTPStatusCode"]) == (code, status)
    assert message is None or response["Error"]["Message"] == message


def tags_of(answer):
    return sorted(answer["Tags"], key=lambda tag: tag["Key"])


def test_a_user_as_terraform_has_it(iam):
    """aws_iam_policy, aws_iam_user, aws_iam_access_key, aws_iam_user_policy, aws_iam_user_policy_attachment: apply, refresh, destroy."""
    policy = iam.create_policy(PolicyName="read", Path="/app/", Description="reads", PolicyDocument=json.dumps(READ), Tags=TAGS)["Policy"]
    assert policy["Arn"] == ARN + "policy/app/read" and policy["DefaultVersionId"] == "v1"
    user = iam.create_user(UserName="Alice", Path="/people/", Tags=TAGS, PermissionsBoundary=policy["Arn"])["User"]
    assert user["Arn"] == ARN + "user/people/Alice"
    key = iam.create_access_key(UserName="Alice")["AccessKey"]
    assert key["Status"] == "Active" and len(key["SecretAccessKey"]) == 40
    iam.put_user_policy(UserName="Alice", PolicyName="own", PolicyDocument=json.dumps(READ, indent=2))
    iam.attach_user_policy(UserName="Alice", PolicyArn=policy["Arn"])

    shown = iam.get_user(UserName="Alice")["User"]
    assert shown["PermissionsBoundary"] == {"PermissionsBoundaryType": "Policy", "PermissionsBoundaryArn": policy["Arn"]}
    assert tags_of(shown) == sorted(TAGS, key=lambda tag: tag["Key"]) and shown["UserId"] == user["UserId"]
    assert [row["AccessKeyId"] for row in iam.list_access_keys(UserName="Alice")["AccessKeyMetadata"]] == [key["AccessKeyId"]]
    assert iam.get_user_policy(UserName="Alice", PolicyName="own")["PolicyDocument"] == READ
    assert iam.get_policy(PolicyArn=policy["Arn"])["Policy"]["AttachmentCount"] == 1
    assert iam.get_policy_version(PolicyArn=policy["Arn"], VersionId="v1")["PolicyVersion"]["Document"] == READ
    attached = iam.list_attached_user_policies(UserName="Alice")["AttachedPolicies"]
    assert attached == [{"PolicyName": "read", "PolicyArn": policy["Arn"]}]

    refused(iam.delete_user, "DeleteConflict", 409, "Cannot delete entity, must delete access keys first.", UserName="Alice")
    iam.detach_user_policy(UserName="Alice", PolicyArn=policy["Arn"])
    iam.delete_user_policy(UserName="Alice", PolicyName="own")
    assert iam.list_groups_for_user(UserName="Alice")["Groups"] == []
    iam.delete_access_key(UserName="Alice", AccessKeyId=key["AccessKeyId"])  # and what force_destroy asks for
    assert iam.list_ssh_public_keys(UserName="Alice")["SSHPublicKeys"] == []
    assert iam.list_virtual_mfa_devices(AssignmentStatus="Assigned")["VirtualMFADevices"] == []
    assert iam.list_mfa_devices(UserName="Alice")["MFADevices"] == []
    refused(iam.delete_login_profile, "NoSuchEntity", 404, UserName="Alice")
    assert iam.list_signing_certificates(UserName="Alice")["Certificates"] == []
    assert iam.list_service_specific_credentials(UserName="Alice")["ServiceSpecificCredentials"] == []
    iam.delete_user(UserName="Alice")
    refused(iam.get_user, "NoSuchEntity", 404, "The user with name Alice cannot be found.", UserName="Alice")
    assert [row["VersionId"] for row in iam.list_policy_versions(PolicyArn=policy["Arn"])["Versions"]] == ["v1"]
    iam.delete_policy(PolicyArn=policy["Arn"])
    refused(iam.get_policy, "NoSuchEntity", 404, PolicyArn=policy["Arn"])


def test_a_role_as_terraform_has_it(iam):
    role = iam.create_role(RoleName="deploy", AssumeRolePolicyDocument=json.dumps(TRUST), Description="für alle", Tags=TAGS)["Role"]
    assert role["AssumeRolePolicyDocument"] == TRUST and "MaxSessionDuration" not in role
    assert iam.get_role(RoleName="deploy")["Role"]["MaxSessionDuration"] == 3600
    iam.put_role_policy(RoleName="deploy", PolicyName="own", PolicyDocument=json.dumps(READ))
    iam.attach_role_policy(RoleName="deploy", PolicyArn="arn:aws:iam::aws:policy/AdministratorAccess")
    iam.update_role(RoleName="deploy", Description="", MaxSessionDuration=43200)
    shown = iam.get_role(RoleName="deploy")["Role"]
    assert shown["MaxSessionDuration"] == 43200 and shown["RoleId"] == role["RoleId"]
    assert iam.list_role_policies(RoleName="deploy")["PolicyNames"] == ["own"]
    assert iam.get_role_policy(RoleName="deploy", PolicyName="own")["PolicyDocument"] == READ
    entities = iam.list_entities_for_policy(PolicyArn="arn:aws:iam::aws:policy/AdministratorAccess")
    assert entities["PolicyRoles"] == [{"RoleName": "deploy", "RoleId": role["RoleId"]}] and entities["PolicyUsers"] == []
    assert iam.list_instance_profiles_for_role(RoleName="deploy")["InstanceProfiles"] == []
    refused(iam.delete_role, "DeleteConflict", 409, "Cannot delete entity, must detach all policies first.", RoleName="deploy")
    iam.detach_role_policy(RoleName="deploy", PolicyArn="arn:aws:iam::aws:policy/AdministratorAccess")
    iam.delete_role_policy(RoleName="deploy", PolicyName="own")
    iam.delete_role(RoleName="deploy")
    refused(iam.get_role, "NoSuchEntity", 404, RoleName="deploy")


def test_pages(iam):
    names = sorted(f"page{i:02}" for i in range(7))
    for name in names:
        iam.create_user(UserName=name, Path="/pages/")
    pages = list(iam.get_paginator("list_users").paginate(PathPrefix="/pages/", PaginationConfig={"PageSize": 3}))
    assert [[user["UserName"] for user in page["Users"]] for page in pages] == [names[:3], names[3:6], names[6:]]
    policies = [row["PolicyName"] for page in iam.get_paginator("list_policies").paginate(PaginationConfig={"PageSize": 2})
                for row in page["Policies"]]
    assert "AdministratorAccess" in policies and len(policies) == len(set(policies))
    for name in names:
        iam.delete_user(UserName=name)


def test_changes_at_the_same_time(iam):
    """Who attaches a policy counts in it: none gets lost, and none is refused because others were quicker."""
    arn = iam.create_policy(PolicyName="shared", PolicyDocument=json.dumps(READ))["Policy"]["Arn"]
    names = [f"worker{i}" for i in range(8)]

    def live(name):
        iam.create_user(UserName=name)
        iam.attach_user_policy(UserName=name, PolicyArn=arn)

    with concurrent.futures.ThreadPoolExecutor(len(names)) as pool:
        list(pool.map(live, names))
        assert iam.get_policy(PolicyArn=arn)["Policy"]["AttachmentCount"] == len(names)
        list(pool.map(lambda name: iam.tag_user(UserName=names[0], Tags=[{"Key": name, "Value": "x"}]), names))
        assert [tag["Key"] for tag in tags_of(iam.list_user_tags(UserName=names[0]))] == names
        list(pool.map(lambda name: iam.detach_user_policy(UserName=name, PolicyArn=arn), names))
    iam.delete_policy(PolicyArn=arn)
    for name in names:
        iam.delete_user(UserName=name)


@pytest.mark.parametrize("call, arguments, code, status", [
    ("create_user", {"UserName": "no space"}, "ValidationError", 400),
    ("create_user", {"UserName": "a", "Path": "open"}, "ValidationError", 400),
    ("create_role", {"RoleName": "a", "AssumeRolePolicyDocument": "{"}, "MalformedPolicyDocument", 400),
    ("create_policy", {"PolicyName": "a", "PolicyDocument": json.dumps(TRUST)}, "MalformedPolicyDocument", 400),
    ("attach_user_policy", {"UserName": "nobody", "PolicyArn": ARN + "policy/none"}, "NoSuchEntity", 404),
    ("get_login_profile", {"UserName": "nobody"}, "NoSuchEntity", 404),
    ("get_policy", {"PolicyArn": ARN + "user/nobody"}, "InvalidInput", 400),
    ("get_policy", {"PolicyArn": "this-is-not-the-arn-of-anything"}, "ValidationError", 400),
])
def test_refusals(iam, call, arguments, code, status):
    refused(getattr(iam, call), code, status, **arguments)


def test_a_malformed_role_arn_is_a_validation_error(running):
    sts = running.client(running.regions[0], service="sts")
    refused(sts.assume_role, "ValidationError", 400, RoleArn="this-is-not-the-arn-of-anything", RoleSessionName="me")


@pytest.mark.parametrize("change, mistake", [
    ({"Resource": "db"}, 'A resource must be an ARN or *: "db".'), ({"Actions": "*"}, 'This element is unknown: "Actions".'),
    ({"Condition": {"StringIs": {"aws:username": "a"}}}, 'This condition operator is unknown: "StringIs".'),
    ({"Effect": "ä" * 99}, f'Effect must be Allow or Deny: "{"ä" * 50}".')])
def test_a_malformed_policy_names_its_mistake(iam, change, mistake):
    sound = {"Effect": "Allow", "Action": "*", "Resource": "*"}
    document = json.dumps({"Version": "2012-10-17", "Statement": [sound, {**sound, **change}]})
    message = f"Syntax errors in policy. Statement 2: {mistake}"
    refused(iam.create_policy, "MalformedPolicyDocument", 400, message, PolicyName="a", PolicyDocument=document)


def test_what_is_not_here(iam):
    refused(iam.create_account_alias, "InvalidAction", 400, "Could not find operation CreateAccountAlias for version 2010-05-08",
            AccountAlias="aaa")


def test_aws_cli(running, iam):
    def aws(*arguments):
        done = subprocess.run(["/usr/bin/aws", "--endpoint-url", running.endpoint("us-east-1"), "--output", "json", "iam", *arguments],
                              env=running.environment(), capture_output=True, text=True, timeout=120)
        assert done.returncode == 0, done.stderr
        return json.loads(done.stdout or "null")

    assert aws("create-user", "--user-name", "cli", "--tags", "Key=team,Value=core")["User"]["Arn"] == ARN + "user/cli"
    aws("put-user-policy", "--user-name", "cli", "--policy-name", "own", "--policy-document", json.dumps(READ))
    assert aws("get-user-policy", "--user-name", "cli", "--policy-name", "own")["PolicyDocument"] == READ
    root = aws("get-user")["User"]
    assert root["Arn"] == ARN + "root" and root["CreateDate"] > "2020"
    iam.delete_user_policy(UserName="cli", PolicyName="own")
    aws("delete-user", "--user-name", "cli")


def test_identities_outlive_a_kill(running, iam):
    iam.create_user(UserName="kept")
    running.kill("us-east-1")
    running.start()
    assert iam.get_user(UserName="kept")["User"]["UserName"] == "kept"
    iam.delete_user(UserName="kept")


def test_the_uses_of_a_policy_of_aws_are_counted(iam):
    arn = "arn:aws:iam::aws:policy/ReadOnlyAccess"

    def counts():
        policy = iam.get_policy(PolicyArn=arn)["Policy"]
        listed = [row for row in iam.list_policies(Scope="AWS", OnlyAttached=True)["Policies"] if row["Arn"] == arn]
        return policy["AttachmentCount"], policy["PermissionsBoundaryUsageCount"], [row["AttachmentCount"] for row in listed]
    assert counts() == (0, 0, [])
    iam.create_user(UserName="counted", PermissionsBoundary=arn)
    iam.create_group(GroupName="counted")
    iam.create_role(RoleName="counted", AssumeRolePolicyDocument=json.dumps(TRUST))
    iam.attach_group_policy(GroupName="counted", PolicyArn=arn)
    iam.attach_role_policy(RoleName="counted", PolicyArn=arn)
    assert counts() == (2, 1, [2])
    iam.detach_group_policy(GroupName="counted", PolicyArn=arn)
    iam.detach_role_policy(RoleName="counted", PolicyArn=arn)
    iam.delete_user(UserName="counted")
    iam.delete_group(GroupName="counted")
    iam.delete_role(RoleName="counted")
    assert counts() == (0, 0, [])
