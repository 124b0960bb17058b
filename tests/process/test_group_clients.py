"""An unchanged SDK uses the secrets of a failover group through any member region, whichever member it signs for.

The tests share one deployment, and the last one destroys its primary region."""
import concurrent.futures
import json
import threading

import botocore.exceptions
import pytest

import groups
import wire
from cluster import ACCOUNT, REGIONS, eventually
from groups import EAST, EUROPE, WEST


def outcome(call, **members):
    """Returns "ok", or the error's code."""
    try:
        call(**members)
    except botocore.exceptions.ClientError as error:
        return error.response["Error"]["Code"]
    return "ok"


def answered_by(response):
    return response["ResponseMetadata"]["HTTPHeaders"].get("x-redoubt-region")


def batch_get(cluster, signed, via, ids, **signer):
    """Debian's boto3 is older than BatchGetSecretValue."""
    signer = wire.Signer(cluster, region=signed, host="%s:%d" % wire.address(cluster, via), **signer)
    return wire.call(cluster, "BatchGetSecretValue", {"SecretIdList": ids}, signer=signer, region=via)


def wait_everywhere(cluster, name):
    for client in [cluster.client(region) for region in REGIONS]:
        eventually(lambda client=client: outcome(client.get_secret_value, SecretId=name) == "ok", what=f"{name} in every member")


def user_with(cluster, name, *statements):
    """Creates a user, and returns the arguments that make a client sign as that user."""
    iam = cluster.client(EAST, service="iam")
    iam.create_user(UserName=name)
    iam.put_user_policy(UserName=name, PolicyName="p", PolicyDocument=json.dumps({"Version": "2012-10-17", "Statement": statements}))
    key = iam.create_access_key(UserName=name)["AccessKey"]
    signer = {"access_key": key["AccessKeyId"], "secret_key": key["SecretAccessKey"]}
    for sts in [cluster.client(region, service="sts", **signer) for region in REGIONS]:
        eventually(lambda sts=sts: outcome(sts.get_caller_identity) == "ok", what=f"{name} in every member")
    return signer


def statement(effect, region, pattern, element="Resource"):
    return {"Effect": effect, "Action": "secretsmanager:*", element: f"arn:aws:secretsmanager:{region}:{ACCOUNT}:secret:{pattern}"}


@pytest.fixture(scope="module")
def cluster():
    with groups.deployment() as regions:
        regions.client(EAST).create_secret(Name="app/db", SecretString="first")
        wait_everywhere(regions, "app/db")
        yield regions


@pytest.mark.parametrize("signed, via", [(WEST, WEST), (EUROPE, WEST), (EAST, WEST), (WEST, EAST)])
def test_a_client_reads_its_writes_through_every_member(cluster, signed, via):
    client = cluster.client(signed, via=via)
    name = f"app/{signed}/{via}"
    created = client.create_secret(Name=name, SecretString="0")
    assert created["ARN"].startswith(f"arn:aws:secretsmanager:{signed}:") and answered_by(created) == EAST
    assert not [header for header in created["ResponseMetadata"]["HTTPHeaders"] if header.startswith(("x-redoubt-group", "x-redoubt-replica"))]
    for value in "123":
        client.put_secret_value(SecretId=created["ARN"], SecretString=value)
        read = client.get_secret_value(SecretId=created["ARN"])
        assert (read["SecretString"], read["ARN"], answered_by(read)) == (value, created["ARN"], via)
    assert outcome(client.create_secret, Name=name, SecretString="other") == "ResourceExistsException"
    client.delete_secret(SecretId=name, ForceDeleteWithoutRecovery=True)
    assert outcome(client.get_secret_value, SecretId=name) in ("ResourceNotFoundException", "InvalidRequestException")


def test_other_secrets_stay_in_the_signed_region(cluster):
    created = cluster.client(EUROPE, via=WEST).create_secret(Name="local/europe", SecretString="x")
    assert answered_by(created) is None
    assert cluster.client(EUROPE, via=WEST).get_secret_value(SecretId="local/europe")["ARN"] == created["ARN"]
    assert outcome(cluster.client(WEST).describe_secret, SecretId="local/europe") == "ResourceNotFoundException"
    assert "local/europe" in [secret["Name"] for secret in cluster.client(EUROPE, via=WEST).list_secrets()["SecretList"]]


def test_both_audit_trails_name_the_caller_of_a_forwarded_write(cluster):
    client = cluster.client(WEST, **user_with(cluster, "writer", statement("Allow", WEST, "app/db-*")))
    request_id = client.tag_resource(SecretId="app/db", Tags=[{"Key": "k", "Value": "v"}])["ResponseMetadata"]["RequestId"]
    assert outcome(client.tag_resource, SecretId="app/other", Tags=[{"Key": "k", "Value": "v"}]) == "AccessDeniedException"

    def both_records(region):
        lines = groups.run(cluster, region, "audit", "search", "--event", "TagResource").stdout.splitlines()
        return len(lines) >= 2 and sorted(map(json.loads, lines), key=lambda record: "errorCode" in record)
    for region in (WEST, EAST):
        done, refused = eventually(lambda region=region: both_records(region), every=0.05, what=f"the audit records in {region}")
        assert done["requestID"] == request_id and "errorCode" not in done and refused["errorCode"] == "AccessDenied"
        assert done["userIdentity"]["arn"] == refused["userIdentity"]["arn"] == f"arn:aws:iam::{ACCOUNT}:user/writer"
        assert done.get("additionalEventData") == ({"forwardedToRegion": EAST} if region == WEST else None)


def test_policies_decide_by_the_arn_of_the_signing_region(cluster):
    signer = user_with(cluster, "western", statement("Allow", WEST, "app/*"), statement("Deny", WEST, "app/*", "NotResource"))
    for signed, via, expected in [(WEST, EUROPE, "ok"), (EUROPE, WEST, "AccessDeniedException"), (EAST, EAST, "AccessDeniedException")]:
        client = cluster.client(signed, via=via, **signer)
        assert outcome(client.get_secret_value, SecretId="app/db") == expected
        assert outcome(client.update_secret, SecretId="app/db", Description="changed") == expected


def test_a_deny_in_one_member_holds_in_all(cluster):
    signer = user_with(cluster, "denied", statement("Allow", "*", "*"), statement("Deny", EUROPE, "app/d*"), statement("Deny", EUROPE, "local/*"),
                       {"Effect": "Allow", "Action": "secretsmanager:BatchGetSecretValue", "Resource": "*"})
    for region in REGIONS:
        client = cluster.client(region, **signer)
        assert outcome(client.get_secret_value, SecretId="app/db") == "AccessDeniedException"
        assert outcome(client.put_secret_value, SecretId="app/db", SecretString="x") == "AccessDeniedException"
        assert outcome(client.create_secret, Name="app/denied") == "AccessDeniedException"
        assert [error["ErrorCode"] for error in batch_get(cluster, region, region, ["app/db"], **signer).json["Errors"]] == ["AccessDeniedException"]
    west = cluster.client(WEST, **signer)
    assert outcome(west.create_secret, Name="app/allowed") == outcome(west.create_secret, Name="local/west") == "ok"


def test_a_deny_may_name_the_secret_in_a_condition(cluster):
    def deny(operator, region):
        arn = statement("Deny", region, "app/db-*")["Resource"]
        return {**statement("Deny", "*", "*"), "Condition": {operator: {"secretsmanager:SecretId": arn}}}
    named = user_with(cluster, "named", statement("Allow", "*", "*"), deny("ArnLike", EUROPE))
    excepted = user_with(cluster, "excepted", statement("Allow", "*", "*"), deny("ArnNotLike", WEST))
    for region in REGIONS:
        assert outcome(cluster.client(region, **named).get_secret_value, SecretId="app/db") == "AccessDeniedException"
        expected = "ok" if region == WEST else "AccessDeniedException"
        assert outcome(cluster.client(region, **excepted).get_secret_value, SecretId="app/db") == expected


def test_the_primary_evaluates_the_key_that_a_forwarded_write_names(cluster):
    keys = {region: cluster.client(region, service="kms").create_key()["KeyMetadata"] for region in REGIONS}
    mapping = ",".join(f"{region}={key['Arn']}" for region, key in keys.items())
    groups.command(cluster, EAST, "failover-group", "update", groups.GROUP, "--map-key", mapping)
    with_key = {"Condition": {"ArnEquals": {"secretsmanager:KmsKeyArn": keys[WEST]["Arn"]}}}
    client = cluster.client(WEST, **user_with(cluster, "keyed", {"Effect": "Allow", "Action": "kms:*", "Resource": "*"},
                                              {**statement("Allow", WEST, "app/key/*"), **with_key}, statement("Allow", WEST, "app/no-key/*"),
                                              {**statement("Deny", WEST, "app/no-key/*"), **with_key}))
    for form in ("Arn", "KeyId"):
        assert outcome(client.create_secret, Name=f"app/key/{form}", KmsKeyId=keys[WEST][form]) == "ok"
        assert outcome(client.create_secret, Name=f"app/no-key/{form}", KmsKeyId=keys[WEST][form]) == "AccessDeniedException"
    for region, key in keys.items():
        cluster.client(region, service="kms").create_alias(AliasName="alias/denied", TargetKeyId=key["KeyId"])
    assert outcome(client.create_secret, Name="app/no-key/alias", KmsKeyId="alias/denied") == "AccessDeniedException"
    others = {"Condition": {"ArnNotEquals": {"secretsmanager:KmsKeyArn": [key["Arn"] for key in keys.values()]}}}
    client = cluster.client(WEST, **user_with(cluster, "listed", {"Effect": "Allow", "Action": "kms:*", "Resource": "*"},
                                              statement("Allow", WEST, "app/key/*"), {**statement("Deny", WEST, "app/key/*"), **others}))
    assert outcome(client.create_secret, Name="app/key/alias", KmsKeyId="alias/denied") == "ok"


def test_a_member_does_not_deny_a_secret_that_it_could_not_store(cluster):
    keys = {}
    for region in REGIONS:
        kms = cluster.client(region, service="kms")
        keys[region] = kms.create_key()["KeyMetadata"]["KeyId"]
        kms.create_alias(AliasName="alias/apps", TargetKeyId=keys[region])
    west, west_kms = cluster.client(WEST), cluster.client(WEST, service="kms")
    west_kms.disable_key(KeyId=keys[WEST])
    created = cluster.client(EAST, via=WEST).create_secret(Name="app/keyed", SecretString="x", KmsKeyId="alias/apps")
    assert created["ResponseMetadata"]["HTTPHeaders"]["x-redoubt-replica"] == "behind"

    assert outcome(west.get_secret_value, SecretId="app/keyed") == outcome(west.list_secrets) == "ServiceUnavailable"
    assert [secret["Name"] for secret in west.list_secrets(Filters=[{"Key": "name", "Values": ["app/db"]}])["SecretList"]] == ["app/db"]
    assert answered_by(cluster.client(EAST, via=WEST).get_secret_value(SecretId="app/keyed")) == EAST
    west_kms.enable_key(KeyId=keys[WEST])
    wait_everywhere(cluster, "app/keyed")
    groups.wait_settled(cluster, EAST)


def test_no_call_fails_during_switchovers(cluster):
    is_over = threading.Event()

    def write(client, name):
        client.create_secret(Name=name, SecretString="0")
        primaries = []
        for count in range(1, 10**6):
            is_last = is_over.is_set()
            primaries.append(answered_by(client.put_secret_value(SecretId=name, SecretString=str(count))))
            assert client.get_secret_value(SecretId=name)["SecretString"] == str(count)
            if is_last:
                break
            is_over.wait(0.02)
        return primaries

    with concurrent.futures.ThreadPoolExecutor() as pool:
        writers = [pool.submit(write, cluster.client(EAST, via=via), f"app/writer/{via}") for via in REGIONS]
        try:
            groups.switchover(cluster, WEST)
            assert answered_by(cluster.client(EUROPE).put_secret_value(SecretId="app/db", SecretString="second")) == WEST
            groups.switchover(cluster, EAST)
        finally:
            is_over.set()
        assert [writer.result()[-1] for writer in writers] == [EAST] * len(REGIONS)


def test_a_member_answers_for_a_dead_member(cluster):
    client = cluster.client(EAST, via=WEST)
    arn = client.create_secret(Name="app/survivor", SecretString="before")["ARN"]
    wait_everywhere(cluster, "app/survivor")
    cluster.kill(EAST)

    assert client.get_secret_value(SecretId=arn)["SecretString"] == "before"
    assert [value["ARN"] for value in batch_get(cluster, EAST, WEST, [arn]).json["SecretValues"]] == [arn]
    ssm = cluster.client(EAST, via=WEST, service="ssm")
    assert ssm.get_parameter(Name="/aws/reference/secretsmanager/app/survivor", WithDecryption=True)["Parameter"]["ARN"] == arn
    assert outcome(ssm.get_parameters, Names=["/aws/reference/secretsmanager/local/own"], WithDecryption=True) == "ServiceUnavailable"
    listed = client.list_secrets(Filters=[{"Key": "name", "Values": ["app/surv"]}])
    assert [secret["ARN"] for secret in listed["SecretList"]] == [arn] and answered_by(listed) == WEST
    assert outcome(client.get_secret_value, SecretId="app/missing") == "ResourceNotFoundException"
    assert answered_by(cluster.client(EAST, via=WEST, service="sts").get_caller_identity()) == WEST
    assert outcome(cluster.client(EAST, via=WEST, secret_key="x" * 40).get_secret_value, SecretId=arn) == "InvalidSignatureException"

    # The group does not cover these calls, although the receiving region has a secret named local/own.
    cluster.client(WEST).create_secret(Name="local/own", SecretString="x")
    assert outcome(client.get_secret_value, SecretId="local/own") == "ServiceUnavailable"
    assert batch_get(cluster, EAST, WEST, [arn, "local/own"]).code == "ServiceUnavailable"
    assert outcome(client.list_secrets) == outcome(client.list_secrets, Filters=[{"Key": "name", "Values": ["ap"]}]) == "ServiceUnavailable"

    groups.failover(cluster, EUROPE)
    groups.wait_settled(cluster, EUROPE, without=[EAST])
    assert answered_by(client.put_secret_value(SecretId=arn, SecretString="after")) == EUROPE
    assert client.get_secret_value(SecretId=arn)["SecretString"] == "after"
