"""A user with a policy of two statements, made by the AWS SDK, works through a secret's life: AccessDenied comes exactly where AWS says it
(docs/reference/aws.md 1.7, 8), and what the administrator changes counts for the next request.
"""
import json

import botocore.config
import pytest
from botocore.exceptions import ClientError

from cluster import ACCOUNT, create_client

pytestmark = pytest.mark.never_repeated("a check of access")

ANN = f"arn:aws:iam::{ACCOUNT}:user/ann"
POLICY = {"Version": "2012-10-17", "Statement": [
    {"Sid": "Team", "Effect": "Allow", "Action": ["secretsmanager:*SecretValue", "secretsmanager:DescribeSecret", "secretsmanager:CreateSecret"],
     "Resource": "arn:aws:secretsmanager:*:*:secret:team/*"},
    {"Sid": "Look", "Effect": "Allow", "Action": "secretsmanager:ListSecrets", "Resource": "*"}]}


def client(running, service, key=None):
    key = key or {"AccessKeyId": running.access_key, "SecretAccessKey": running.secret_key}
    return create_client(
        service, region_name="us-east-1", endpoint_url=running.endpoint("us-east-1"), aws_access_key_id=key["AccessKeyId"],
        aws_secret_access_key=key["SecretAccessKey"], config=botocore.config.Config(retries={"total_max_attempts": 1}))


@pytest.fixture(scope="module")
def ann(running):
    iam = client(running, "iam")
    iam.create_user(UserName="ann")
    iam.put_user_policy(UserName="ann", PolicyName="team", PolicyDocument=json.dumps(POLICY))
    return client(running, "secretsmanager", iam.create_access_key(UserName="ann")["AccessKey"])


def refused(call, **members):
    """What AccessDenied says behind the principal."""
    with pytest.raises(ClientError) as raised:
        call(**members)
    error = raised.value.response["Error"]
    assert error["Code"] == "AccessDeniedException", error
    begin = f"User: {ANN} is not authorized to perform: secretsmanager:"
    assert error["Message"].startswith(begin), error
    return error["Message"][len(begin):]


def test_a_walk_with_two_statements(running, ann):
    root = client(running, "secretsmanager")
    other = root.create_secret(Name="ops/db", SecretString="theirs")["ARN"]
    made = ann.create_secret(Name="team/db", SecretString="one")
    ann.put_secret_value(SecretId="team/db", SecretString="two")
    assert ann.get_secret_value(SecretId=made["ARN"])["SecretString"] == "two"
    assert ann.describe_secret(SecretId="team/db")["Name"] == "team/db"
    assert {secret["Name"] for secret in ann.list_secrets()["SecretList"]} >= {"ops/db", "team/db"}

    assert refused(ann.get_secret_value, SecretId="ops/db") == (
        f"GetSecretValue on resource: {other} because no identity-based policy allows the secretsmanager:GetSecretValue action")
    assert refused(ann.get_secret_value, SecretId="ops/none").startswith("GetSecretValue on resource: ops/none because ")
    assert refused(ann.create_secret, Name="ops/new", SecretString="x").startswith("CreateSecret on resource: ops/new because ")
    assert refused(ann.delete_secret, SecretId="team/db").startswith(f"DeleteSecret on resource: {made['ARN']} because ")
    assert refused(ann.create_secret, Name="team/new", Tags=[{"Key": "k", "Value": "v"}]).startswith("TagResource on resource: team/new because ")
    assert refused(ann.get_random_password) == (
        "GetRandomPassword because no identity-based policy allows the secretsmanager:GetRandomPassword action")


def test_a_change_counts_at_once(running, ann):
    iam, root = client(running, "iam"), client(running, "secretsmanager")
    root.create_secret(Name="team/once", SecretString="v")
    assert ann.get_secret_value(SecretId="team/once")["SecretString"] == "v"
    iam.put_user_policy(UserName="ann", PolicyName="stop", PolicyDocument=json.dumps({"Version": "2012-10-17", "Statement": {
        "Effect": "Deny", "Action": "secretsmanager:GetSecretValue", "Resource": "*"}}))
    assert refused(ann.get_secret_value, SecretId="team/once").endswith(" with an explicit deny in an identity-based policy")
    iam.delete_user_policy(UserName="ann", PolicyName="stop")
    assert ann.get_secret_value(SecretId="team/once")["SecretString"] == "v"


def test_the_secrets_own_policy(running, ann):
    root = client(running, "secretsmanager")
    arn = root.create_secret(Name="ops/lent", SecretString="lent")["ARN"]
    assert refused(ann.get_secret_value, SecretId=arn)
    root.put_resource_policy(SecretId=arn, ResourcePolicy=json.dumps({"Version": "2012-10-17", "Statement": {
        "Effect": "Allow", "Principal": {"AWS": ANN}, "Action": "secretsmanager:GetSecretValue", "Resource": "*"}}))
    assert ann.get_secret_value(SecretId=arn)["SecretString"] == "lent"
    assert refused(ann.describe_secret, SecretId=arn)


def test_a_missing_name_is_authorized_like_a_new_secret(running):
    """Airflow and External Secrets treat only ResourceNotFoundException as absence, and their users' policies usually name a prefix."""
    iam, prefix = client(running, "iam"), "arn:aws:secretsmanager:*:*:secret:"
    statements = [{"Effect": "Allow", "Action": "secretsmanager:*", "Resource": [prefix + r for r in ("dev/*", "any-??????", "exact-AbCdEf")]},
                  {"Effect": "Deny", "Action": "secretsmanager:*", "Resource": prefix + "dev/hidden/*"}]
    iam.create_user(UserName="bob")
    iam.put_user_policy(UserName="bob", PolicyName="dev", PolicyDocument=json.dumps({"Version": "2012-10-17", "Statement": statements}))
    bob = client(running, "secretsmanager", iam.create_access_key(UserName="bob")["AccessKey"])
    missing, denied = "ResourceNotFoundException", "AccessDeniedException"
    for name, code in {"dev/none": missing, "any": missing, "exact": denied, "dev/hidden/none": denied, "other": denied}.items():
        for call in bob.get_secret_value, bob.describe_secret, bob.restore_secret:
            with pytest.raises(ClientError) as raised:
                call(SecretId=name)
            assert raised.value.response["Error"]["Code"] == code, name
