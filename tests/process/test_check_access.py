"""CheckAccess answers as the real requests are decided, for callers without any permission, and tells nothing more."""
import json
import subprocess
import urllib.error
import urllib.request
from concurrent.futures import ThreadPoolExecutor

import pytest
from botocore.credentials import Credentials
from botocore.exceptions import ClientError

import administrator
import feed
from cluster import ACCOUNT, BINARY, Cluster, eventually
from test_limited_rights import EAST, GUEST, allow, call, client, deny, document, key_of, make_user, refusal

pytestmark = pytest.mark.never_repeated("a check of access")

GET, PUT, CREATE, DELETE = (f"secretsmanager:{name}" for name in ("GetSecretValue", "PutSecretValue", "CreateSecret", "DeleteSecret"))
DB = f"arn:aws:secretsmanager:*:{ACCOUNT}:secret:db/*"
ALLOWED, DENIED, POSSIBLE = "Allowed", "Denied", "Possible"


@pytest.fixture(scope="module")
def running():
    with Cluster([EAST]) as cluster:
        secrets = client(cluster.start(), "secretsmanager")
        secrets.create_secret(Name="db/main", SecretString="v", Tags=[{"Key": "team", "Value": "a"}])
        secrets.create_secret(Name="db/other", SecretString="v")
        secrets.create_secret(Name="web/key", SecretString="v")
        yield cluster


def send(cluster, key, members):
    headers, body = feed.signed(cluster.endpoint(EAST), EAST, Credentials(*key), members, "CheckAccess")
    try:
        with urllib.request.urlopen(urllib.request.Request(cluster.endpoint(EAST) + "/", body, headers), timeout=60) as answer:
            return json.load(answer)
    except urllib.error.HTTPError as error:
        return json.load(error)


def check(cluster, key, *pairs):
    """A pair is an action, or an action and a resource."""
    checks = [{"Action": pair} if isinstance(pair, str) else dict(zip(("Action", "Resource"), pair)) for pair in pairs]
    answer = send(cluster, key, {"Checks": checks})
    assert list(answer) == ["Decisions"], answer
    return answer["Decisions"]


def is_allowed(function, **members):
    try:
        function(**members)
    except ClientError as error:
        return not error.response["Error"]["Code"].startswith("AccessDenied")
    return True


def session(cluster, key, operation, **members):
    return key_of(getattr(client(cluster, "sts", key), operation)(**members)["Credentials"])


@pytest.mark.parametrize("statements, boundary", [
    ([], None),
    ([allow(GET, DB)], None),
    ([allow("*"), deny(GET, DB)], None),
    ([allow(GET, Condition={"StringEquals": {"aws:ResourceTag/team": "a"}})], None),
    ([allow(GET, Condition={"IpAddress": {"aws:SourceIp": "192.0.2.0/24"}})], None),
    ([allow("*")], [allow(GET, DB)]),
])
def test_decisions_equal_those_of_real_reads(running, statements, boundary):
    _, key = make_user(running, *statements, boundary=boundary)
    names = ["db/main", "db/other", "db/missing", "web/key", f"arn:aws:secretsmanager:{EAST}:{ACCOUNT}:secret:db/main"]
    read = client(running, "secretsmanager", key).get_secret_value
    assert check(running, key, *((GET, name) for name in names)) == [ALLOWED if is_allowed(read, SecretId=name) else DENIED for name in names]


def test_policies_of_secrets_and_of_sessions_count(running):
    arn, key = make_user(running, allow(["sts:GetFederationToken", PUT]))
    root = client(running, "secretsmanager")
    root.create_secret(Name="shared", SecretString="v")
    root.put_resource_policy(SecretId="shared", ResourcePolicy=json.dumps(document(allow(GET, Principal={"AWS": arn}), deny(PUT, Principal="*"))))
    assert check(running, key, (GET, "shared"), (GET, "db/main"), (PUT, "shared"), (PUT, "web/key")) == [ALLOWED, DENIED, DENIED, ALLOWED]
    assert check(running, (running.access_key, running.secret_key), (PUT, "shared"), (GET, "shared")) == [DENIED, ALLOWED]
    narrow = session(running, key, "get_federation_token", Name="narrow", Policy=json.dumps(document(allow(PUT, DB))))
    assert check(running, narrow, (PUT, "db/main"), (PUT, "web/key")) == [ALLOWED, DENIED]


def test_a_stranger_cannot_tell_whether_a_secret_exists(running):
    root = client(running, "secretsmanager")
    arn = root.create_secret(Name="guarded", SecretString="v")["ARN"]
    condition = {"StringEquals": {"secretsmanager:VersionStage": "unguessable"}}
    policy = document(allow(GET, Principal="*", Condition=condition))
    root.put_resource_policy(SecretId=arn, BlockPublicPolicy=False, ResourcePolicy=json.dumps(policy))
    _, guest = make_user(running, allow("*"), account=GUEST)
    _, nobody = make_user(running)
    assert check(running, guest, (GET, arn), (GET, arn.replace("guarded", "missing"))) == [DENIED, DENIED]
    assert check(running, nobody, (GET, "db/main"), (GET, "db/missing")) == [DENIED, DENIED]
    # No request has this action, so its statement must not become a way to read the tags of secrets.
    _, key = make_user(running, allow("s3:GetObject", Condition={"StringEquals": {"aws:ResourceTag/team": "a"}}))
    assert check(running, key, ("s3:GetObject", "db/main")) == [DENIED]


def test_open_parameters_and_resources(running):
    _, key = make_user(running, allow(GET, DB, Condition={"StringEquals": {"secretsmanager:VersionStage": "AWSCURRENT"}}),
                       allow(CREATE, DB, Condition={"StringEquals": {"aws:RequestTag/team": "a"}}),
                       allow(PUT, DB, Condition={"StringEquals": {"aws:RequestTag/team": "a"}}),
                       allow(DELETE), deny(DELETE, Condition={"NumericNotEquals": {"secretsmanager:RecoveryWindowInDays": 30}}),
                       allow("secretsmanager:ListSecrets", DB))
    assert check(running, key, (GET, "db/main"), (GET, "web/key"), GET) == [POSSIBLE, DENIED, POSSIBLE]
    assert check(running, key, (CREATE, "db/new"), (CREATE, "web/new"), CREATE, (DELETE, "db/main")) == [POSSIBLE, DENIED, POSSIBLE, POSSIBLE]
    # PutSecretValue has no tags, and ListSecrets has no resource.
    assert check(running, key, (PUT, "db/main"), "secretsmanager:ListSecrets", "secretsmanager:RotateSecret") == [DENIED] * 3
    _, key = make_user(running, allow([GET, PUT], DB), deny(PUT), {"Effect": "Deny", "Action": GET, "NotResource": DB})
    assert check(running, key, GET, PUT) == [POSSIBLE, DENIED]


def test_resources_of_iam_and_kms(running):
    iam, kms = client(running, "iam"), client(running, "kms")
    user = iam.create_user(UserName="bob", Path="/team/")["User"]["Arn"]
    keys = [kms.create_key()["KeyMetadata"]["Arn"] for _ in range(2)]
    team = f"arn:aws:iam::{ACCOUNT}:user/team/"
    other, key = make_user(running, allow(["iam:GetUser", "iam:CreateUser"], team + "*"), allow("kms:DescribeKey", keys[0]))
    assert check(running, key, ("iam:GetUser", user), ("iam:GetUser", "bob"), ("iam:GetUser", other), "iam:GetUser", "iam:ListUsers") == [
        ALLOWED, ALLOWED, DENIED, POSSIBLE, DENIED]
    assert check(running, key, ("iam:CreateUser", team + "new"), ("iam:CreateUser", "new")) == [ALLOWED, DENIED]
    assert check(running, key, *(("kms:DescribeKey", arn) for arn in keys)) == [ALLOWED, DENIED]


def test_the_rules_of_administration(running):
    actions = ["redoubt:ReadStatus", "redoubt:CreateJoinToken", "iam:ListUsers"]
    _, admin = make_user(running, allow("*"))
    assert check(running, admin, *actions) == [ALLOWED] * 3
    assert check(running, session(running, admin, "get_session_token"), *actions) == [ALLOWED, DENIED, DENIED]
    assert check(running, make_user(running, allow("redoubt:*"))[1], *actions) == [ALLOWED, DENIED, DENIED]
    assert check(running, make_user(running, allow("*"), account=GUEST)[1], *actions) == [DENIED, DENIED, ALLOWED]
    _, key = make_user(running, allow("*"), deny("secretsmanager:RotateSecret", DB))
    assert check(running, key, ("redoubt:RunRotation", "db/main"), ("redoubt:RunRotation", "web/key")) == [DENIED, ALLOWED]
    assert refusal(call(running, "RunRotation", key, secret="db/main")) and not refusal(call(running, "RunRotation", key, secret="web/key"))


def test_every_action_with_any_resource(running):
    listed = json.loads(subprocess.run([BINARY, "operations", "--json"], check=True, stdout=subprocess.PIPE).stdout)["operations"]
    table = subprocess.run([BINARY, "operations", "--administration"], check=True, stdout=subprocess.PIPE, text=True).stdout
    administrative = {f"redoubt:{word}" for word in table.replace("`", " ").split() if word.isalpha()}
    actions = sorted({operation["action"] for operation in listed} | administrative)
    assert "redoubt:PromoteRegion" in actions and "kms:CreateGrant" in actions
    _, everything = make_user(running, allow("*"))
    _, nothing = make_user(running)
    for resource in (None, "db/main", "/", "arn:::::", f"arn:aws:redoubt:{EAST}:{ACCOUNT}:node/x", "\u202e" + "x" * 2000):
        for start in range(0, len(actions), 64):
            pairs = [action if resource is None else (action, resource) for action in actions[start:start + 64]]
            assert len(check(running, everything, *pairs)) == len(pairs)
            assert ALLOWED not in check(running, nothing, *pairs)


def test_slow_checks_take_turns_and_keep_their_order(running):
    arn, key = make_user(running)
    root = client(running, "secretsmanager")
    root.create_secret(Name="slow", SecretString="v")
    others = [allow(PUT, Principal={"AWS": ACCOUNT}, Condition={"StringLike": {"aws:username": f"*x*{n}"}}) for n in range(100)]
    root.put_resource_policy(SecretId="slow", ResourcePolicy=json.dumps(document(*others, allow(GET, Principal={"AWS": arn}))))
    with ThreadPoolExecutor(8) as pool:  # requests that run together get shorter turns
        answers = list(pool.map(lambda _: check(running, key, *[(PUT, "slow"), (GET, "slow")] * 32), range(16)))
    assert answers == [[DENIED, ALLOWED] * 32] * 16


def test_limits_and_the_audit_trail(running):
    _, key = make_user(running)
    assert "less than or equal to 64" in json.dumps(send(running, key, {"Checks": [{"Action": GET}] * 65}))
    assert "Check 1 has no 'Action'" in json.dumps(send(running, key, {"Checks": [{"Resource": "db/main"}]}))
    assert "Decisions" not in send(running, (key[0], "wrong"), {"Checks": [{"Action": GET}]})
    _, key = make_user(running)
    assert check(running, key, (GET, "db/main")) == [DENIED]
    events = [event for event in administrator.records(running) if event["userIdentity"].get("accessKeyId") == key[0]]
    assert [(event["eventName"], event.get("errorCode")) for event in events] == [("CheckAccess", None)]
    assert events[0]["requestParameters"] == {"checks": [{"action": GET, "resource": "db/main"}]}


@pytest.mark.slow
def test_a_node_without_a_quorum_answers():
    with Cluster([EAST], nodes=3) as cluster:
        _, key = make_user(cluster.start(), allow("redoubt:ReadStatus"))
        first, *others = cluster.nodes_of(EAST)
        eventually(lambda: "Decisions" in send(cluster, key, {"Checks": [{"Action": GET}]}))
        for node in others:
            cluster.kill(node)
        assert cluster.endpoint(EAST) == cluster.endpoint(first)
        assert check(cluster, key, "redoubt:ReadStatus", GET) == [ALLOWED, DENIED]
