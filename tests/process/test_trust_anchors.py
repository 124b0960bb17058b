"""The management operations of IAM Roles Anywhere, and the REST-JSON protocol that they use."""
import datetime
import http.client
import json
import re

import botocore.auth
import botocore.awsrequest
import botocore.credentials
import botocore.exceptions
import pytest

from certificates import DER, Certificate
from cluster import ACCOUNT, Cluster, eventually
from pytest_redoubt import Redoubt
from test_identities import Shell

EAST, WEST = "us-east-1", "eu-west-1"
ROLE = f"arn:aws:iam::{ACCOUNT}:role/app"
MISSING = "11111111-2222-3333-4444-555555555555"
INVALID, DENIED, NOT_FOUND = (400, "ValidationException"), (403, "AccessDeniedException"), (404, "ResourceNotFoundException")
CA = Certificate("CN=Example CA", is_ca=True)


@pytest.fixture(scope="module")
def instance():
    with Redoubt.launch(regions=[EAST, WEST], nodes=3) as launched:
        yield launched


@pytest.fixture(scope="module")
def api(instance):
    return instance.client(EAST, "rolesanywhere")


def source(pem=CA.pem):
    return {"sourceType": "CERTIFICATE_BUNDLE", "sourceData": {"x509CertificateData": pem}}


def new_anchor(api, **members):
    return api.create_trust_anchor(**{"name": "ca", "source": source(), **members})["trustAnchor"]


def new_profile(api, **members):
    return api.create_profile(**{"name": "app", "roleArns": [ROLE], **members})["profile"]


def refusal(expected, call, *arguments, **members):
    with pytest.raises(botocore.exceptions.ClientError) as caught:
        call(*arguments, **members)
    response = caught.value.response
    assert (response["ResponseMetadata"]["HTTPStatusCode"], response["Error"]["Code"]) == expected, response
    return response["Error"]["Message"]


def send(instance, method, target, body=b"", signed=True):
    """Sends a request that the installed boto3 does not know, or would not send. Returns the status, the error's name and the body."""
    data = body if isinstance(body, bytes) else json.dumps(body).encode()
    request = botocore.awsrequest.AWSRequest(method, instance.endpoint + target, data=data)
    if signed:
        environment = instance.environment()
        keys = botocore.credentials.Credentials(environment["AWS_ACCESS_KEY_ID"], environment["AWS_SECRET_ACCESS_KEY"])
        botocore.auth.SigV4Auth(keys, "rolesanywhere", EAST).add_auth(request)
    connection = http.client.HTTPConnection(instance.endpoint.removeprefix("http://"), timeout=30)
    try:
        connection.request(method, target, data, dict(request.headers))
        response = connection.getresponse()
        return response.status, response.getheader("x-amzn-ErrorType"), json.loads(response.read())
    finally:
        connection.close()


def user_with(instance, name, *statements):
    iam = instance.client(EAST, "iam")
    iam.create_user(UserName=name)
    document = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Resource": "*", **statement} for statement in statements]}
    iam.put_user_policy(UserName=name, PolicyName="rights", PolicyDocument=json.dumps(document))
    client = instance.client(EAST, "rolesanywhere", credentials=iam.create_access_key(UserName=name)["AccessKey"])

    def knows_key():
        try:
            client.get_crl(crlId=MISSING)
        except botocore.exceptions.ClientError as error:
            return error.response["Error"]["Code"] != "UnrecognizedClientException"

    eventually(knows_key, what="the new key")
    return client


def test_the_life_of_a_trust_anchor(api):
    reply = api.create_trust_anchor(name="my ca", source=source(), tags=[{"key": "team", "value": "a"}])
    anchor = reply["trustAnchor"]
    named = {"trustAnchorId": anchor["trustAnchorId"]}
    assert reply["ResponseMetadata"]["HTTPStatusCode"] == 201
    assert anchor["trustAnchorArn"] == f"arn:aws:rolesanywhere:{EAST}:{ACCOUNT}:trust-anchor/{anchor['trustAnchorId']}"
    assert (anchor["name"], anchor["enabled"], anchor["source"]) == ("my ca", False, source())
    assert abs(anchor["createdAt"] - datetime.datetime.now(datetime.timezone.utc)) < datetime.timedelta(minutes=5)
    assert api.get_trust_anchor(**named)["trustAnchor"] == anchor
    assert api.enable_trust_anchor(**named)["trustAnchor"]["enabled"]
    both = CA.pem + Certificate("CN=Next CA", is_ca=True).pem
    updated = api.update_trust_anchor(**named, source=source(both))["trustAnchor"]
    assert (updated["name"], updated["enabled"], updated["source"]) == ("my ca", True, source(both))
    assert updated["updatedAt"] >= updated["createdAt"] == anchor["createdAt"]
    assert not api.disable_trust_anchor(**named)["trustAnchor"]["enabled"]
    assert api.delete_trust_anchor(**named)["trustAnchor"]["source"] == source(both)
    assert anchor["trustAnchorId"] in refusal(NOT_FOUND, api.get_trust_anchor, **named)


def test_a_member_is_stored_or_refused_but_never_ignored(instance):
    disabled = {"enabled": False, "event": "CA_CERTIFICATE_EXPIRY", "threshold": 30, "channel": "ALL"}
    anchor = send(instance, "POST", "/trustanchors", {"name": "quiet", "source": source(), "notificationSettings": [disabled]})[2]["trustAnchor"]
    named = {"trustAnchorId": anchor["trustAnchorId"]}

    def settings():
        return send(instance, "GET", f"/trustanchor/{anchor['trustAnchorId']}")[2]["trustAnchor"]["notificationSettings"]
    assert anchor["notificationSettings"] == settings() == [{**disabled, "configuredBy": ACCOUNT}]
    send(instance, "PATCH", "/put-notifications-settings", {**named, "notificationSettings": [{**disabled, "threshold": 7}]})
    assert [setting["threshold"] for setting in settings()] == [7]
    send(instance, "PATCH", "/reset-notifications-settings", {**named, "notificationSettingKeys": [{"event": disabled["event"]}]})
    assert settings() == []
    for method, path in (("POST", "/trustanchors"), ("PATCH", f"/trustanchor/{anchor['trustAnchorId']}")):
        status, error, body = send(instance, method, path, {"name": "checked", "source": source(), "crlDpRevocationEnabled": True})
        assert (status, error) == INVALID and "ImportCrl" in body["message"]
    assert send(instance, "POST", "/profiles", {"name": "tip", "roleArns": [ROLE], "tipConfiguration": {}})[:2] == INVALID
    assert send(instance, "PATCH", f"/trustanchor/{anchor['trustAnchorId']}", {"crlDpRevocationEnabled": False})[0] == 200
    send(instance, "DELETE", f"/trustanchor/{anchor['trustAnchorId']}")


def test_bad_sources_are_refused(instance, api):
    assert refusal(INVALID, new_anchor, api, source=source("not PEM"))
    assert refusal(INVALID, new_anchor, api, source=source(Certificate("CN=leaf", CA).pem))
    assert "private key" in refusal(INVALID, new_anchor, api, source=source(CA.pem + CA.key_pem()))
    assert "CERTIFICATE_BUNDLE" in refusal(INVALID, new_anchor, api, source={"sourceType": "AWS_ACM_PCA", "sourceData": {"acmPcaArn": "arn:x"}})
    settings = [{"enabled": True, "event": "CA_CERTIFICATE_EXPIRY"}]
    status, error, body = send(instance, "POST", "/trustanchors", {"name": "ca", "source": source(), "notificationSettings": settings})
    assert (status, error) == INVALID and "no notifications" in body["message"]
    assert "audit trail" in refusal(INVALID, api.list_subjects)


def test_the_life_of_a_profile(api):
    policy = json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "secretsmanager:*", "Resource": "*"}]})
    profile = new_profile(api, sessionPolicy=policy, managedPolicyArns=["arn:aws:iam::aws:policy/SecretsManagerReadWrite"], enabled=True)
    named = {"profileId": profile["profileId"]}
    assert (profile["durationSeconds"], profile["roleArns"], profile["createdBy"]) == (3600, [ROLE], f"arn:aws:iam::{ACCOUNT}:root")
    updated = api.update_profile(**named, durationSeconds=900, managedPolicyArns=[])["profile"]
    assert (updated["durationSeconds"], updated["managedPolicyArns"], updated["sessionPolicy"], updated["roleArns"]) == (900, [], policy, [ROLE])
    assert not api.disable_profile(**named)["profile"]["enabled"]
    assert api.enable_profile(**named)["profile"]["enabled"]
    assert "JSON" in refusal(INVALID, api.update_profile, **named, sessionPolicy="{")
    assert "2048" in refusal(INVALID, api.update_profile, **named, sessionPolicy=policy + " " * 2048)
    assert refusal(INVALID, api.update_profile, **named, managedPolicyArns=[f"arn:aws:iam::{ACCOUNT}:policy/none"])
    assert "not the ARN of a role" in refusal(INVALID, api.update_profile, **named, roleArns=[f"arn:aws:iam::{ACCOUNT}:user/app"])
    assert "Cross-account" in refusal(DENIED, api.update_profile, **named, roleArns=["arn:aws:iam::111122223333:role/app"])
    api.delete_profile(**named)
    refusal(NOT_FOUND, api.delete_profile, **named)


def test_attribute_mappings(instance, api):
    def mappings(method, query="", body=b""):
        status, _, reply = send(instance, method, path + query, body)
        assert status == 200, reply
        return {one["certificateField"]: [rule["specifier"] for rule in one["mappingRules"]] for one in reply["profile"]["attributeMappings"]}

    path = f"/profiles/{new_profile(api)['profileId']}/mappings"
    rules = {"certificateField": "x509Subject", "mappingRules": [{"specifier": "CN"}, {"specifier": "OU"}, {"specifier": "CN"}]}
    assert mappings("PUT", body=rules) == {"x509Issuer": ["*"], "x509SAN": ["DNS", "URI", "Name/*"], "x509Subject": ["CN", "OU"]}
    assert mappings("DELETE", "?certificateField=x509SAN&specifiers=Name%2F%2A&specifiers=URI")["x509SAN"] == ["DNS"]
    assert send(instance, "DELETE", path + "?certificateField=x509Issuer&specifiers=CN")[:2] == INVALID
    assert "x509Issuer" not in mappings("DELETE", "?certificateField=x509Issuer")
    assert send(instance, "PUT", path, {**rules, "certificateField": "x509SAN"})[:2] == INVALID


def test_the_life_of_crls(api):
    anchor = new_anchor(api)
    arn, data = anchor["trustAnchorArn"], CA.crl(1, encoding=DER)
    crl = api.import_crl(name="first", crlData=data, trustAnchorArn=arn)["crl"]
    named = {"crlId": crl["crlId"]}
    assert (crl["crlData"], crl["trustAnchorArn"], crl["enabled"]) == (data, arn, False)
    assert api.enable_crl(**named)["crl"]["enabled"] and not api.disable_crl(**named)["crl"]["enabled"]
    assert refusal(INVALID, api.update_crl, **named, crlData=b"junk")
    assert refusal(INVALID, api.update_crl, **named, crlData=Certificate("CN=Example CA", is_ca=True).crl(1))
    assert api.get_crl(**named)["crl"]["crlData"] == data
    assert MISSING in refusal(INVALID, api.import_crl, name="x", crlData=data, trustAnchorArn=arn[:-36] + MISSING)
    second = api.import_crl(name="second", crlData=data, trustAnchorArn=arn)["crl"]
    assert "at most 2" in refusal(INVALID, api.import_crl, name="third", crlData=data, trustAnchorArn=arn)
    api.delete_crl(**named)
    api.import_crl(name="third", crlData=data, trustAnchorArn=arn)
    api.delete_trust_anchor(trustAnchorId=anchor["trustAnchorId"])
    refusal(NOT_FOUND, api.get_crl, crlId=second["crlId"])
    assert not [one for one in api.list_crls()["crls"] if one["trustAnchorArn"] == arn]


def test_tags(api):
    named = {"resourceArn": new_profile(api, tags=[{"key": "a", "value": "1"}, {"key": "b", "value": ""}])["profileArn"]}
    api.tag_resource(**named, tags=[{"key": "a", "value": "x y+z"}, {"key": "A", "value": "2"}])
    api.untag_resource(**named, tagKeys=["b", "unknown"])
    expected = [{"key": "a", "value": "x y+z"}, {"key": "A", "value": "2"}]
    assert api.list_tags_for_resource(**named)["tags"] == expected
    refusal((400, "TooManyTagsException"), api.tag_resource, **named, tags=[{"key": str(i), "value": ""} for i in range(49)])
    assert "reserved" in refusal(INVALID, api.tag_resource, **named, tags=[{"key": "aws:x", "value": ""}])
    assert api.list_tags_for_resource(**named)["tags"] == expected
    refusal(INVALID, api.list_tags_for_resource, resourceArn=ROLE)
    refusal(DENIED, api.list_tags_for_resource, resourceArn=named["resourceArn"].replace(ACCOUNT, "111122223333"))


def test_every_region_has_the_resources_under_one_arn(instance, api):
    west = instance.client(WEST, "rolesanywhere")
    anchor = new_anchor(west)
    assert f":{WEST}:" in anchor["trustAnchorArn"]
    largest = CA.crl(*range(1 << 150, (1 << 150) + 7800), encoding=DER)
    assert 290_000 < len(largest) <= 300_000
    crl = api.import_crl(name="large", crlData=largest, trustAnchorArn=anchor["trustAnchorArn"].replace(WEST, EAST))["crl"]
    assert crl["trustAnchorArn"] == anchor["trustAnchorArn"]
    for client in (api, west):
        eventually(lambda: crl in client.list_crls()["crls"], what="the copy of the CRL")
    api.delete_trust_anchor(trustAnchorId=anchor["trustAnchorId"])


def test_a_profile_needs_the_right_to_pass_its_roles(instance, api):
    passing = {"Action": "iam:PassRole", "Resource": "arn:*:iam::*:role/*",
               "Condition": {"StringEquals": {"iam:PassedToService": "rolesanywhere.amazonaws.com"}}}
    admin = f"arn:aws:iam::{ACCOUNT}:role/admin"
    user = user_with(instance, "passer", {"Action": "rolesanywhere:*"}, passing, {"Effect": "Deny", "Action": "iam:PassRole", "Resource": admin})
    own = new_profile(user)["profileId"]
    assert "iam:PassRole" in refusal(DENIED, new_profile, user, roleArns=[ROLE, admin])
    assert "iam:PassRole" in refusal(DENIED, user.update_profile, profileId=own, roleArns=[admin.replace(":aws:", ":aws-cn:")])
    other = new_profile(api, roleArns=[admin])["profileId"]
    assert "iam:PassRole" in refusal(DENIED, user.update_profile, profileId=other, durationSeconds=43200)
    assert "iam:PassRole" in refusal(DENIED, user.enable_profile, profileId=other)
    user.disable_profile(profileId=other)


def test_a_policy_that_withholds_iam_does_not_change_trust_anchors(instance, api):
    iam, named = instance.client(EAST, "iam"), {"trustAnchorId": new_anchor(api)["trustAnchorId"], "source": source()}
    power_user = user_with(instance, "power", {"NotAction": "iam:*"})
    assert "a name that begins with rolesanywhere:" in refusal(DENIED, power_user.update_trust_anchor, **named)
    assert power_user.get_trust_anchor(trustAnchorId=named["trustAnchorId"])
    results = iam.simulate_principal_policy(PolicySourceArn=f"arn:aws:iam::{ACCOUNT}:user/power",
                                            ActionNames=["rolesanywhere:UpdateTrustAnchor", "rolesanywhere:ListCrls"])["EvaluationResults"]
    assert [result["EvalDecision"] for result in results] == ["implicitDeny", "allowed"]
    refusal(DENIED, user_with(instance, "fenced", {"Action": "*"}, {"Effect": "Deny", "Action": "iam:*"}).update_trust_anchor, **named)
    assert user_with(instance, "everything", {"Action": "*"}).update_trust_anchor(**named)
    chosen = user_with(instance, "chosen", {"Action": "rolesanywhere:Update*"}, {"Effect": "Deny", "Action": "iam:*"})
    assert chosen.update_trust_anchor(**named)
    iam.put_user_permissions_boundary(UserName="chosen", PermissionsBoundary="arn:aws:iam::aws:policy/PowerUserAccess")
    assert "permissions boundary" in refusal(DENIED, chosen.update_trust_anchor, **named)


def test_a_session_token_cannot_become_permanent_access(instance, api):
    keys = instance.client(EAST, "sts").get_session_token()["Credentials"]
    session, anchor = instance.client(EAST, "rolesanywhere", credentials=keys), new_anchor(api)["trustAnchorId"]
    assert session.get_trust_anchor(trustAnchorId=anchor)
    assert "GetSessionToken" in refusal(DENIED, session.update_trust_anchor, trustAnchorId=anchor, source=source())
    assert "GetSessionToken" in refusal(DENIED, new_anchor, session)


def test_policies_see_tags_and_the_stored_arn(instance, api):
    tags = [{"key": "team", "value": "a"}]
    guarded, foreign = new_anchor(api, tags=tags), new_anchor(api)
    user = user_with(instance, "tagger",
                     {"Action": ["rolesanywhere:Create*", "rolesanywhere:TagResource"], "Condition": {"StringEquals": {"aws:RequestTag/team": "a"}}},
                     {"Action": ["rolesanywhere:Get*", "rolesanywhere:List*"], "Condition": {"StringEquals": {"aws:ResourceTag/team": "a"}}},
                     {"Action": "rolesanywhere:UntagResource", "Condition": {"ForAllValues:StringEquals": {"aws:TagKeys": "note"}}},
                     {"Effect": "Deny", "Action": "*", "Resource": guarded["trustAnchorArn"]})
    own = new_anchor(user, tags=tags)
    refusal(DENIED, new_anchor, user, tags=[{"key": "team", "value": "b"}])
    user.get_trust_anchor(trustAnchorId=own["trustAnchorId"])
    refusal(DENIED, user.get_trust_anchor, trustAnchorId=foreign["trustAnchorId"])
    user.untag_resource(resourceArn=own["trustAnchorArn"], tagKeys=["note"])
    refusal(DENIED, user.untag_resource, resourceArn=own["trustAnchorArn"], tagKeys=["team"])
    assert "explicit deny" in refusal(DENIED, user.list_tags_for_resource, resourceArn=guarded["trustAnchorArn"].replace(EAST, WEST))


def test_the_protocol(instance, api):
    profile = new_profile(api)["profileId"]
    assert re.fullmatch(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z", send(instance, "GET", f"/profile/{profile}")[2]["profile"]["createdAt"])
    assert send(instance, "GET", "/profiles", signed=False)[:2] == (403, "MissingAuthenticationTokenException")
    assert send(instance, "PATCH", f"/profile/{profile}", b"{")[:2] == (400, "SerializationException")
    assert "different values" in send(instance, "PATCH", f"/profile/{profile}", {"profileId": MISSING})[2]["message"]
    assert send(instance, "GET", "/profile/short")[:2] == INVALID
    assert send(instance, "GET", "/profiles?pageSize=0")[:2] == INVALID
    assert send(instance, "GET", "/profiles?nextToken=x")[:2] == INVALID
    for method, target in [("PUT", f"/profile/{profile}"), ("GET", "/profile/"), ("GET", f"/profile/{profile}/enable")]:
        assert send(instance, method, target)[:2] == (400, "UnknownOperationException")
    instance.inject("ThrottlingException", service="rolesanywhere", operation="GetProfile", count=1)
    refusal((429, "ThrottlingException"), api.get_profile, profileId=profile)
    assert instance.requests("GetProfile")[-1]["parameters"] == {"profileId": profile}


def test_the_quota_pages_audit_records_and_the_deletion_of_an_account():
    other = "111122223333"
    with Cluster([EAST]) as cluster:
        def account(wanted):
            Shell(cluster, EAST).apply({"accounts": {other: wanted}})
            if wanted:
                key = json.loads(Shell(cluster, EAST)("access-key", "create", "--account", other, "--json"))
                return cluster.client(EAST, service="rolesanywhere", access_key=key["AccessKeyId"], secret_key=key["SecretAccessKey"])

        cluster.start()
        api = account({"name": "other"})
        anchors = [new_anchor(api) for _ in range(50)]
        assert "at most 50" in refusal(INVALID, new_anchor, api)
        pages = list(api.get_paginator("list_trust_anchors").paginate(pageSize=20))
        assert [len(page["trustAnchors"]) for page in pages] == [20, 20, 10]
        assert [one["trustAnchorId"] for page in pages for one in page["trustAnchors"]] == sorted(one["trustAnchorId"] for one in anchors)
        assert cluster.client(EAST, service="rolesanywhere").list_trust_anchors()["trustAnchors"] == []
        api.import_crl(name="crl", crlData=CA.crl(1), trustAnchorArn=anchors[0]["trustAnchorArn"])
        new_profile(api, roleArns=[])
        assert refusal(INVALID, api.update_trust_anchor, trustAnchorId=anchors[0]["trustAnchorId"], source=source(CA.key_pem()))
        trail = (cluster.node_data(EAST) / "audit" / "events.log").read_text()
        event = next(json.loads(line) for line in trail.splitlines() if '"CreateTrustAnchor"' in line)
        assert (event["eventSource"], event["resources"][0]["ARN"]) == ("rolesanywhere.amazonaws.com", anchors[0]["trustAnchorArn"])
        assert event["responseElements"]["trustAnchor"]["source"] == source()
        assert '"UpdateTrustAnchor"' in trail and CA.key_pem().splitlines()[1] not in trail
        Shell(cluster, EAST).apply({"accounts": {other: {"name": "other"}}}, "--prune")
        assert [len(api.list_trust_anchors()["trustAnchors"]), len(api.list_profiles()["profiles"]), len(api.list_crls()["crls"])] == [50, 1, 1]
        account(None)
        api = account({"name": "other"})
        assert api.list_trust_anchors()["trustAnchors"] == api.list_profiles()["profiles"] == api.list_crls()["crls"] == []
