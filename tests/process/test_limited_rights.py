"""Administration gives nobody more than IAM gives: operations that equal root, sessions, Deny statements, and the two managed policies."""
import base64
import itertools
import json
import re
import signal
import subprocess
import urllib.request

import pytest
from botocore.exceptions import ClientError

import administrator
from administrator import ask, error_of
from cluster import ACCOUNT, BINARY, Cluster, eventually, wait_in_sync

pytestmark = pytest.mark.never_repeated("a check of access")

EAST, WEST = "us-east-1", "eu-west-1"
GUEST = "210987654321"
MANAGED = "arn:aws:iam::aws:policy/"
UNKNOWN_KEY = "UnrecognizedClientException"
ROOT_REQUESTS = {
    "ChangeIdentities": {"how": "ListUsers", "account": ACCOUNT, "document": "{}"},
    "ApplyIdentities": {"document": '{"accounts": {}}', "how": "dry-run"},
    "CreateJoinToken": {},
}
NUMBERS = itertools.count()


def allow(action, resource="*", **more):
    return {"Effect": "Allow", "Action": action, "Resource": resource, **more}


def deny(action, resource="*", **more):
    return {**allow(action, resource, **more), "Effect": "Deny"}


def document(*statements):
    return {"Version": "2012-10-17", "Statement": list(statements)}


@pytest.fixture(scope="module")
def running():
    with Cluster([EAST]) as cluster:
        yield cluster.start()


def client(cluster, service, key=None):
    return cluster.client(EAST, service=service, **dict(zip(("access_key", "secret_key", "session_token"), key or ())))


def call(cluster, operation, key=None, **members):
    return ask(cluster.endpoint(EAST), operation, key or (cluster.access_key, cluster.secret_key), **members)


def refusal(answer):
    """The message of a refusal by a policy, or None."""
    message = answer[1].get("message", "")
    return message if error_of(answer) == "AccessDeniedException" and "is not authorized to perform" in message else None


def key_of(credentials):
    return credentials["AccessKeyId"], credentials["SecretAccessKey"], credentials["SessionToken"]


def make_user(cluster, *statements, attached=None, boundary=None, account=ACCOUNT):
    """Returns the new user's ARN and key. `boundary` is the name of a built-in policy, or a list of statements."""
    name = f"user{next(NUMBERS)}"
    key = administrator.make_user(str(cluster.config(EAST)), account, name, {"own": document(*statements)} if statements else {})
    if attached:
        client(cluster, "iam").attach_user_policy(UserName=name, PolicyArn=MANAGED + attached)
    if boundary:
        iam = client(cluster, "iam")
        arn = MANAGED + boundary if isinstance(boundary, str) else iam.create_policy(
            PolicyName=name, PolicyDocument=json.dumps(document(*boundary)))["Policy"]["Arn"]
        iam.put_user_permissions_boundary(UserName=name, PermissionsBoundary=arn)
    return f"arn:aws:iam::{account}:user/{name}", key


def simulated(cluster, arn, actions):
    """The actions that IAM's simulation allows."""
    pages = client(cluster, "iam").get_paginator("simulate_principal_policy").paginate(PolicySourceArn=arn, ActionNames=actions)
    return {row["EvalActionName"] for page in pages for row in page["EvaluationResults"] if row["EvalDecision"] == "allowed"}


# -- operations that equal root --

ONLY_ADMINISTRATOR = {"StringEquals": {"iam:PolicyARN": MANAGED + "AdministratorAccess"}}


@pytest.mark.parametrize("statements, more, watches, is_root", [
    pytest.param([], {"attached": "AdministratorAccess"}, True, True, id="AdministratorAccess"),
    pytest.param([allow("redoubt:*")], {"attached": "IAMFullAccess"}, True, True, id="both by name"),
    pytest.param([allow("*"), deny("*", "arn:aws:secretsmanager:*:*:secret:prod/*")], {}, True, True, id="a Deny of another service"),
    pytest.param([], {"attached": "PowerUserAccess"}, False, False, id="PowerUserAccess"),
    pytest.param([allow("*")], {"boundary": "PowerUserAccess"}, False, False, id="PowerUserAccess as boundary"),
    pytest.param([allow("redoubt:*")], {}, True, False, id="no IAM"),
    pytest.param([allow("*"), deny("iam:*")], {}, True, False, id="Deny of IAM"),
    pytest.param([allow("*")], {"boundary": [allow("*"), deny("iam:*")]}, True, False, id="Deny of IAM in the boundary"),
    pytest.param([allow("*")], {"boundary": [allow("redoubt:*")]}, True, False, id="no IAM in the boundary"),
    pytest.param([allow("*"), deny("iam:CreateAccessKey", f"arn:aws:iam::{ACCOUNT}:user/boss")], {}, True, False, id="a narrow Deny"),
    pytest.param([allow("*"), deny("iam:Attach*", Condition=ONLY_ADMINISTRATOR)], {}, True, False, id="a conditional Deny"),
    pytest.param([allow("redoubt:*"), allow("iam:*", "arn:aws:iam::*:user/team/*")], {}, True, False, id="IAM on some users"),
])
def test_requests_explanations_and_simulations_agree_on_who_is_root(running, statements, more, watches, is_root):
    arn, key = make_user(running, *statements, **more)
    by_simulation = simulated(running, arn, [f"redoubt:{name}" for name in (*ROOT_REQUESTS, "ReadNode")])
    for name, members in {**ROOT_REQUESTS, "ReadNode": {}}.items():
        expected = is_root if name in ROOT_REQUESTS else watches
        answer = call(running, name, key, **members)
        explained = call(running, "ExplainAccess", principal=arn, action=f"redoubt:{name}")[1]
        assert (answer[0] == 200, explained["allowed"], f"redoubt:{name}" in by_simulation) == (expected,) * 3, (name, answer, explained)
        if not expected:
            assert refusal(answer).endswith(explained["reason"])
            assert ("equals root" in explained["reason"]) == watches


def test_an_explanation_knows_which_accounts_administer(running):
    arn, key = make_user(running, allow("*"), account=GUEST)
    explained = call(running, "ExplainAccess", principal=arn, action="redoubt:ReadNode")[1]
    assert (explained["allowed"], explained["lacks"]) == (False, "account")
    assert refusal(call(running, "ReadNode", key)).endswith(explained["reason"])


def test_a_session_policy_limits_the_session_of_a_role(running):
    arn, key = make_user(running)
    iam = client(running, "iam")
    trust = document({"Effect": "Allow", "Principal": {"AWS": arn}, "Action": "sts:AssumeRole"})
    role = iam.create_role(RoleName="administrator", AssumeRolePolicyDocument=json.dumps(trust))["Role"]["Arn"]
    iam.attach_role_policy(RoleName="administrator", PolicyArn=MANAGED + "AdministratorAccess")
    for statements, is_root in (([allow("*")], True), ([allow("redoubt:*")], False), ([allow("*"), deny("iam:Delete*")], False)):
        session = client(running, "sts", key).assume_role(RoleArn=role, RoleSessionName="test", Policy=json.dumps(document(*statements)))
        for name, members in ROOT_REQUESTS.items():
            assert (call(running, name, key_of(session["Credentials"]), **members)[0] == 200) == is_root, (name, statements)


# -- sessions --

@pytest.mark.parametrize("is_user", [False, True], ids=["root", "user"])
def test_sessions_that_cannot_use_iam_create_no_permanent_keys(running, is_user):
    sts = client(running, "sts", make_user(running, allow("*"))[1] if is_user else None)
    for issued in (sts.get_session_token(), sts.get_federation_token(Name="guest", Policy=json.dumps(document(allow("*"))))):
        session = key_of(issued["Credentials"])
        assert call(running, "ReadNode", session)[0] == 200
        for name, members in {**ROOT_REQUESTS, "ChangeIdentities": {"how": "CreateAccessKey", "account": ACCOUNT, "document": "{}"}}.items():
            assert "GetSessionToken or GetFederationToken" in (refusal(call(running, name, session, **members)) or ""), name
        assert call(running, "CreateConsoleLink", session)[0] == 400
        with pytest.raises(ClientError, match="Cannot call GetAccessKeyInfo with session credentials"):
            client(running, "sts", session).get_access_key_info(AccessKeyId=session[0])


def sign_in(cluster, key):
    link = call(cluster, "CreateConsoleLink", key)[1]["link"]
    request = urllib.request.Request(cluster.endpoint(EAST) + "/console/session", json.dumps({"token": link}).encode(),
                                     {"Content-Type": "application/json"})
    with urllib.request.urlopen(request, timeout=30) as answer:
        return key_of(json.load(answer))


def test_a_console_session_ends_with_its_key(running):
    arn, key = make_user(running, allow("*"))
    owner = {"UserName": arn.rpartition("/")[2], "AccessKeyId": key[0]}
    session = sign_in(running, key)
    assert client(running, "iam", session).list_users()["Users"]
    assert call(running, "CreateJoinToken", session)[0] == 200
    client(running, "iam").update_access_key(**owner, Status="Inactive")
    assert error_of(call(running, "ReadNode", session)) == UNKNOWN_KEY
    with pytest.raises(ClientError, match="InvalidClientTokenId"):
        client(running, "iam", session).update_access_key(**owner, Status="Active")
    client(running, "iam").delete_access_key(**owner)
    assert error_of(call(running, "ReadNode", session)) == UNKNOWN_KEY


@pytest.mark.parametrize("line", ["", f"AKIATEMPORARY0000000 {'n' * 40} {ACCOUNT}\n"], ids=["removed", "new secret"])
def test_a_console_session_ends_with_its_key_of_the_credentials_file(running, line):
    key = ("AKIATEMPORARY0000000", "s" * 40)
    path = running.data / "credentials"
    before = path.read_text()

    def load(more, works):
        path.write_text(before + more)
        running.processes[EAST].send_signal(signal.SIGHUP)
        eventually(lambda: (call(running, "ReadNode", key)[0] == 200) == works, what="the reload")

    try:
        load(f"{key[0]} {key[1]} {ACCOUNT}\n", True)
        session = sign_in(running, key)
        assert call(running, "ReadNode", session)[0] == 200
        load(line, False)
        assert error_of(call(running, "ReadNode", session)) == UNKNOWN_KEY
    finally:
        path.write_text(before)


# -- Deny statements --

def test_a_deny_on_a_node_holds_for_every_spelling_of_its_id(running):
    node = "00000000000000ab"
    _, key = make_user(running, allow("redoubt:*"), deny("redoubt:*", f"arn:aws:redoubt:*:*:node/{node}"))
    for name in ("PromoteNode", "RemoveNode", "TransferLeadership"):
        assert "explicit deny" in (refusal(call(running, name, key, id=node.upper())) or ""), name
        assert not refusal(call(running, name, key, id="00000000000000AC")), name


@pytest.mark.parametrize("place", ["identity", "tag", "secret"])
@pytest.mark.parametrize("operation, action", [("RunRotation", "RotateSecret"), ("DeleteStaleSecrets", "DeleteSecret"),
                                               ("ReturnSecrets", "ReplicateSecretToRegions"), ("OverwriteLostChanges", "ReplicateSecretToRegions")])
def test_a_deny_on_a_secret_refuses_operations_that_name_it(running, operation, action, place):
    secrets, name, action = client(running, "secretsmanager"), f"{operation}/{place}", f"secretsmanager:{action}"
    arn = secrets.create_secret(Name=name, SecretString="1", Tags=[{"Key": "locked", "Value": "yes"}])["ARN"]
    other = secrets.create_secret(Name=f"other/{name}", SecretString="1")["ARN"]
    own = {"identity": [deny(action, arn)], "tag": [deny(action, Condition={"StringEquals": {"aws:ResourceTag/locked": "yes"}})], "secret": []}
    user, key = make_user(running, allow("redoubt:*"), *own[place])
    if place == "secret":
        secrets.put_resource_policy(SecretId=arn, ResourcePolicy=json.dumps(document(deny(action, Principal={"AWS": user}))))
    if operation == "RunRotation":
        spellings = (name, arn, arn[:-7], arn.replace(EAST, WEST), arn.replace("arn:aws:", "arn:aws-cn:"))
        refused, allowed = [{"secret": text} for text in spellings], {"secret": other}
    else:
        lines = [f"{ACCOUNT}:{text.partition(':secret:')[2]}" for text in (other, arn)]
        refused, allowed = [{"region": WEST, "secrets": "\n".join(lines)}], {"region": WEST, "secrets": lines[0]}
    for members in refused:
        assert f"{action} on resource: {arn} with an explicit deny" in (refusal(call(running, operation, key, **members)) or ""), members
    assert not refusal(call(running, operation, key, **allowed))


@pytest.mark.parametrize("operation, members, action", [
    ("PromoteRegion", {"force": True}, "StopReplicationToReplica"), ("RemoveRegion", {}, "RemoveRegionsFromReplication"),
    ("CompareReplicas", {"how": "heal"}, "ReplicateSecretToRegions"), ("CompareReplicas", {"how": "heal orphans"}, "RemoveRegionsFromReplication")])
def test_a_deny_on_any_secret_refuses_operations_on_a_whole_region(running, operation, members, action):
    production = "arn:aws:secretsmanager:*:*:secret:prod/*"
    _, key = make_user(running, allow("redoubt:*"), deny(f"secretsmanager:{action}", production))
    assert f"every Deny of secretsmanager:{action}" in (refusal(call(running, operation, key, region=WEST, **members)) or "")
    assert not refusal(call(running, "CompareReplicas", key, region=WEST, how="values"))
    _, key = make_user(running, allow("redoubt:*"), deny("secretsmanager:GetSecretValue", production))
    assert not refusal(call(running, operation, key, region=WEST, **members))


def test_not_principal_spares_nobody_who_has_a_boundary(running):
    plain, bounded = make_user(running, allow("*")), make_user(running, allow("*"), boundary="AdministratorAccess")
    secrets = client(running, "secretsmanager")
    arn = secrets.create_secret(Name="listed", SecretString="1")["ARN"]
    secrets.put_resource_policy(SecretId=arn, ResourcePolicy=json.dumps(document(
        deny("secretsmanager:GetSecretValue", NotPrincipal={"AWS": [plain[0], bounded[0]]}))))
    assert client(running, "secretsmanager", plain[1]).get_secret_value(SecretId=arn)["SecretString"] == "1"
    with pytest.raises(ClientError, match="explicit deny in a resource-based policy"):
        client(running, "secretsmanager", bounded[1]).get_secret_value(SecretId=arn)
    explained = call(running, "ExplainAccess", principal=bounded[0], action="secretsmanager:GetSecretValue", resource=arn)[1]
    assert not explained["allowed"] and [row["kind"] for row in explained["statements"] if row["denies"]] == ["resource"]
    locked = document(allow("kms:*", Principal={"AWS": bounded[0]}), deny("kms:*", NotPrincipal={"AWS": bounded[0]}))
    with pytest.raises(ClientError, match="will not allow you to update the key policy"):
        client(running, "kms", bounded[1]).create_key(Policy=json.dumps(locked))


# -- the managed policies --

def printed(*words):
    return subprocess.run([BINARY, *words], check=True, stdout=subprocess.PIPE, text=True).stdout


def administrative_operations():
    """{name: its section of the manual}."""
    return {part.split("\n", 1)[0]: part for part in printed("operations", "--administration").split("\n### ")[1:]}


def identities(cluster):
    iam = client(cluster, "iam")
    keys = [iam.list_access_keys(UserName=user["UserName"])["AccessKeyMetadata"] for user in iam.list_users()["Users"]]
    return printed("export", "--config", str(cluster.config(EAST))), keys, iam.list_access_keys()["AccessKeyMetadata"]


@pytest.mark.parametrize("policy", ["RedoubtViewer", "RedoubtOperator"])
def test_a_managed_policy_allows_no_other_service_but_for_metadata(running, policy):
    actions = sorted(set(re.findall(r"\b(?:secretsmanager|kms|iam|sts):[A-Z]\w+", printed("operations", "--markdown"))))
    assert {"secretsmanager:GetSecretValue", "kms:Decrypt", "iam:CreateAccessKey", "sts:GetFederationToken"} <= set(actions)
    arn, _ = make_user(running, attached=policy)
    allowed = set().union(*(simulated(running, arn, actions[at:at + 50]) for at in range(0, len(actions), 50)))
    assert allowed == {"secretsmanager:DescribeSecret", "secretsmanager:ListSecretVersionIds", "secretsmanager:ListSecrets"}
    named = client(running, "iam").get_policy_version(PolicyArn=MANAGED + policy, VersionId="v1")["PolicyVersion"]["Document"]["Statement"][0]
    assert set(named["Action"]) - allowed <= {f"redoubt:{name}" for name in administrative_operations()}


def test_a_viewer_who_asks_for_the_backup_of_an_unknown_node_does_not_stop_the_server(running):
    status, answer = call(running, "ReadBackup", make_user(running, allow("redoubt:Read*"))[1], id="00000000000000ab", backup="00000000000000ab")
    assert status == 400 and "is not a member of us-east-1" in json.dumps(answer)
    assert call(running, "ReadNode")[0] == 200


def test_the_managed_policies_reach_no_value_and_change_no_identity():
    """Both policies call every administrative operation that the program lists, through a console session."""
    value, operations = "a-value-that-nobody-may-see", administrative_operations()
    with Cluster([EAST, WEST]) as cluster:
        secrets = client(cluster.start(), "secretsmanager")
        arn = secrets.create_secret(Name="db", SecretString=value, AddReplicaRegions=[{"Region": WEST}])["ARN"]
        wait_in_sync(secrets, "db", [WEST])
        users = {policy: make_user(cluster, attached=policy) for policy in ("RedoubtViewer", "RedoubtOperator")}
        members = {"id": "00000000000000ab", "backup": "00000000000000ab", "region": WEST, "secret": arn, "document": "{}",
                   "secrets": f"{ACCOUNT}:{arn.partition(':secret:')[2]}", "principal": users["RedoubtViewer"][0],
                   "action": "secretsmanager:GetSecretValue", "lifetime": 3600, "expires_in": 3600, "at_ms": 1}
        before, allowed = identities(cluster), {}
        for policy, (_, key) in users.items():
            session = sign_in(cluster, key)
            with pytest.raises(ClientError, match="AccessDenied"):
                client(cluster, "secretsmanager", session).get_secret_value(SecretId=arn)
            allowed[policy] = set()
            for name in sorted(set(operations) - {"SealNode"}):
                required = re.findall(r"^\| `(\w+)` \| [^|]+ \| yes \|", operations[name], re.M)
                answer = call(cluster, name, session, **{member: members.get(member, "x") for member in required})
                assert error_of(answer) not in (UNKNOWN_KEY, "SerializationException"), (name, answer)
                if not refusal(answer):
                    allowed[policy].add(name)
                assert not any(form in json.dumps(answer) for form in (value, base64.b64encode(value.encode()).decode())), name
            assert identities(cluster) == before, policy
        assert refusal(call(cluster, "SealNode", users["RedoubtViewer"][1]))
        assert not refusal(call(cluster, "SealNode", users["RedoubtOperator"][1]))
    changes = {name for name, text in operations.items() if "* Changes the region" in text}
    dangerous = {name for name, text in operations.items() if "* Equals root" in text or re.search("Identities|Sessions|Invit|AddRegion", name)}
    assert set(ROOT_REQUESTS) <= dangerous and not dangerous & allowed["RedoubtOperator"]
    assert allowed["RedoubtViewer"] & changes == {"CreateConsoleLink"}
    assert {"ReadStatus", "LookupEvents", "ListReplicas"} <= allowed["RedoubtViewer"] < allowed["RedoubtOperator"]
    assert {"PromoteRegion", "ReturnSecrets", "CreateBackup", "RunRotation", "RemoveNode"} <= allowed["RedoubtOperator"]
