"""AuditSecretUse and AuditSecretAccess: who has read or written a secret, who may read it, and who may ask."""
import json
import subprocess

import pytest
from botocore.exceptions import ClientError

import groups
from administrator import ask, error_of, make_user
from cluster import ACCOUNT, BINARY, Cluster, eventually, wait_in_sync

EAST, WEST = "us-east-1", "eu-west-1"
GUEST = "210987654321"
GET = "secretsmanager:GetSecretValue"
IAM = f"arn:aws:iam::{ACCOUNT}:"
ROOT = IAM + "root"


def allow(action, resource="*", **more):
    return {"Effect": "Allow", "Action": action, "Resource": resource, **more}


def deny(action, resource="*", **more):
    return {**allow(action, resource, **more), "Effect": "Deny"}


def document(*statements):
    return json.dumps({"Version": "2012-10-17", "Statement": list(statements)})


def named(pattern):
    return f"arn:aws:secretsmanager:*:{ACCOUNT}:secret:{pattern}"


class Deployment:
    def __init__(self, cluster):
        self.cluster = cluster
        self.root = (cluster.access_key, cluster.secret_key)
        self.iam, self.secrets = self.client("iam"), self.client("secretsmanager")

    def client(self, service, key=None, region=EAST, via=None):
        return self.cluster.client(region, via=via, retries=3, service=service, **dict(zip(("access_key", "secret_key"), key or ())))

    def user(self, name, *statements):
        self.iam.create_user(UserName=name)
        if statements:
            self.iam.put_user_policy(UserName=name, PolicyName="own", PolicyDocument=document(*statements))
        key = self.iam.create_access_key(UserName=name)["AccessKey"]
        return key["AccessKeyId"], key["SecretAccessKey"]

    def ask(self, operation, key=None, region=EAST, **members):
        return ask(self.cluster.endpoint(region), operation, key or self.root, region, **members)

    def answer(self, operation, **members):
        status, answer = self.ask(operation, **members)
        assert status == 200, answer
        return answer

    def permitted(self, arn):
        return {one["arn"].removeprefix(IAM): one for one in self.answer("AuditSecretAccess", secret=arn)["principals"]}


@pytest.fixture(scope="module")
def two():
    with Cluster([EAST, WEST]) as cluster:
        yield Deployment(cluster.start())


def counts(use):
    return {reader["last"]["caller"].removeprefix(IAM): (reader["reads"], reader["denials"]) for reader in use["readers"]}


def check_access(deployment, key, checks):
    return ask(deployment.cluster.endpoint(EAST), "CheckAccess", key, service="secretsmanager", Checks=checks)[1]["Decisions"]


def test_every_way_of_reading_counts_once(two):
    arn = two.secrets.create_secret(Name="read/db", SecretString="1", AddReplicaRegions=[{"Region": WEST}])["ARN"]
    two.secrets.create_secret(Name="read/db-other", SecretString="1")
    ann, bob = two.user("ann", allow("*")), two.user("bob")
    secrets = two.client("secretsmanager", ann)
    secrets.get_secret_value(SecretId="read/db", VersionStage="AWSCURRENT")
    secrets.get_secret_value(SecretId="read/db-other")
    secrets.describe_secret(SecretId=arn)
    with pytest.raises(ClientError):
        secrets.get_secret_value(SecretId=arn, VersionStage="missing")
    with pytest.raises(ClientError):
        two.client("secretsmanager", bob).get_secret_value(SecretId="read/db")
    two.client("ssm", ann).get_parameters(Names=["/aws/reference/secretsmanager/read/db" + end for end in ("", "-other")], WithDecryption=True)
    batch = ask(two.cluster.endpoint(EAST), "BatchGetSecretValue", ann, service="secretsmanager", Filters=[{"Key": "name", "Values": ["read/"]}])
    assert len(batch[1]["SecretValues"]) == 2
    wait_in_sync(two.secrets, arn, [WEST])
    two.client("secretsmanager", region=WEST).get_secret_value(SecretId="read/db")

    use = two.answer("AuditSecretUse", secret=arn)
    assert counts(use) == {"user/ann": (3, 0), "user/bob": (0, 1)}
    assert [(read["operation"], read["address"], read.get("version"), read.get("denied")) for read in use["reads"]] == [
        ("BatchGetSecretValue", "127.0.0.1", None, None), ("GetParameters", "127.0.0.1", None, None),
        ("GetSecretValue", "127.0.0.1", None, True), ("GetSecretValue", "127.0.0.1", "AWSCURRENT", None)]
    assert [node["whole"] for node in use["nodes"]] == [True]
    assert counts(two.answer("AuditSecretUse", secret=arn, region=WEST)) == {"root": (1, 0)}
    assert counts(two.answer("AuditSecretUse", secret=arn, user=IAM + "user/bob")) == {"user/bob": (0, 1)}
    assert counts(two.answer("AuditSecretUse", secret=arn, since="2999")) == {}
    two.iam.delete_user_policy(UserName="ann", PolicyName="own")


def test_a_forwarded_read_counts_in_the_region_that_answers(two):
    groups.create(two.cluster, options=("--acks", "majority"))
    arn = two.secrets.create_secret(Name="app/grouped", SecretString="1")["ARN"]
    status, _ = ask(two.cluster.endpoint(WEST), "GetSecretValue", two.root, WEST, {"x-redoubt-consistency": "linearizable"},
                    service="secretsmanager", SecretId=arn.replace(EAST, WEST))
    assert status == 200
    assert [read["for_region"] for read in two.answer("AuditSecretUse", secret=arn)["reads"]] == [WEST]
    assert two.answer("AuditSecretUse", secret=arn, region=WEST)["reads"] == []


def test_writers_of_versions(two, tmp_path):
    first = two.secrets.create_secret(Name="written", SecretString="1")
    writer = two.client("secretsmanager", two.user("writer", allow("secretsmanager:PutSecretValue")))
    second = writer.put_secret_value(SecretId="written", SecretString="2")["VersionId"]
    two.secrets.put_secret_value(SecretId="written", SecretString="2", ClientRequestToken=second)  # a repetition writes nothing
    (tmp_path / "file.json").write_text('{"written": "3"}')
    subprocess.run([BINARY, "import", "json", tmp_path / "file.json", "--replace", "--config", two.cluster.config(EAST)],
                   check=True, capture_output=True)
    third = two.secrets.get_secret_value(SecretId="written")["VersionId"]
    writes = {write["version"]: write for write in two.answer("AuditSecretUse", secret=first["ARN"], how="writes")["writes"]}
    assert {version: write["operation"] for version, write in writes.items()} == {
        first["VersionId"]: "CreateSecret", second: "PutSecretValue", third: "ImportSecrets"}
    assert [writes[version]["caller"] for version in (first["VersionId"], second)] == [ROOT, IAM + "user/writer"]


def test_no_existing_policy_comes_to_allow_more(two):
    mine = two.secrets.create_secret(Name="team/a", SecretString="1", Tags=[{"Key": "team", "Value": "a"}])["ARN"]
    other = two.secrets.create_secret(Name="other/a", SecretString="1")["ARN"]
    team = named("team/*")
    cases = {  # the outcomes: AuditSecretUse on `mine` and on `other`, and AuditSecretAccess on `mine`
        "team": ([allow("redoubt:AuditSecret*", team)], [True, False, True]),
        "auditor": ([allow("redoubt:LookupEvents")], [True, True, False]),
        "admin": ([allow("*")], [True, True, True]),
        "usual": ([allow(["secretsmanager:*", "redoubt:Read*", "redoubt:List*", "redoubt:ExplainAccess"])], [False] * 3),
        "star": ([allow("*", team)], [False] * 3),
        "service-star": ([allow(["secretsmanager:*", "redoubt:*"], team)], [False] * 3),
        "by-tag": ([allow("*", Condition={"StringEquals": {"aws:ResourceTag/team": "a"}})], [False] * 3),
        "by-exclusion": ([{"Effect": "Allow", "NotAction": "iam:*", "Resource": "*"}], [False] * 3),
        "no-trail": ([allow("*"), deny("redoubt:LookupEvents", "arn:aws:redoubt:*:*:region/*")], [False, False, True]),
        "no-identities": ([allow("*"), deny("redoubt:ExportIdentities")], [True, True, False]),
        "no-audit": ([allow("*"), deny("redoubt:AuditSecret*", team)], [False, True, False]),
        "fenced-by-name": ([allow("*"), {"Effect": "Deny", "Action": "*", "NotResource": team}], [False] * 3),
        "fenced-by-tag": ([allow("*"), deny("*", Condition={"StringNotEquals": {"aws:ResourceTag/team": "a"}})], [False] * 3),
        "fenced-by-boundary": ([allow("*")], [False] * 3),
        "by-secret": ([allow("redoubt:ExportIdentities")], [False] * 3),
    }
    keys = {name: two.user(name, *statements) for name, (statements, _) in cases.items()}
    boundary = two.iam.create_policy(PolicyName="only-team", PolicyDocument=document(allow("*", team)))["Policy"]["Arn"]
    two.iam.put_user_permissions_boundary(UserName="fenced-by-boundary", PermissionsBoundary=boundary)
    two.secrets.put_resource_policy(SecretId=mine, ResourcePolicy=document(allow("*", Principal={"AWS": IAM + "user/by-secret"})))
    requests = [("AuditSecretUse", mine), ("AuditSecretUse", other), ("AuditSecretAccess", mine)]
    wrong = []
    for name, (_, expected) in cases.items():
        user = IAM + "user/" + name
        checks = [{"Action": "redoubt:" + operation, "Resource": arn} for operation, arn in requests]
        errors = [error_of(two.ask(operation, keys[name], secret=arn)) for operation, arn in requests]
        assert set(errors) <= {"", "AccessDeniedException"}, name
        outcomes = {
            "request": [error == "" for error in errors],
            "CheckAccess": [decision != "Denied" for decision in check_access(two, keys[name], checks)],
            "ExplainAccess": [two.answer("ExplainAccess", principal=user, action=check["Action"], resource=check["Resource"])["allowed"]
                              for check in checks]}
        wrong += [(name, way, outcome) for way, outcome in outcomes.items() if outcome != expected]
    assert wrong == []
    anywhere = [{"Action": "redoubt:AuditSecretUse"}]
    assert [check_access(two, keys[name], anywhere) for name in ("team", "auditor", "star")] == [["Possible"], ["Allowed"], ["Denied"]]
    for name, expected in [("auditor", "allowed"), ("team", "allowed"), ("star", "implicitDeny"), ("no-audit", "explicitDeny")]:
        results = two.iam.simulate_principal_policy(PolicySourceArn=IAM + "user/" + name, ActionNames=["redoubt:AuditSecretUse"], ResourceArns=[mine])
        assert results["EvaluationResults"][0]["EvalDecision"] == expected, name
    for name in cases:
        two.iam.delete_user_policy(UserName=name, PolicyName="own")


def test_the_trail_covers_the_secrets_of_other_accounts(two):
    guest = make_user(str(two.cluster.config(EAST)), GUEST, "owner", {"own": json.loads(document(allow("*")))})
    arn = two.client("secretsmanager", guest).create_secret(Name="theirs", SecretString="1", Tags=[{"Key": "team", "Value": "a"}])["ARN"]
    lookup, by_tag = allow("redoubt:LookupEvents"), deny("redoubt:AuditSecretUse", Condition={"StringEquals": {"aws:ResourceTag/team": "a"}})
    keys = [two.root, two.user("reads-trail", lookup), two.user("not-team-a", lookup, by_tag), guest]
    assert [error_of(two.ask("AuditSecretUse", key, secret=arn)) for key in keys] == ["", ""] + ["AccessDeniedException"] * 2
    assert error_of(two.ask("AuditSecretAccess", secret=arn)) == "AccessDeniedException"


def test_bad_requests(two):
    arn = two.secrets.create_secret(Name="bad", SecretString="1")["ARN"]
    for operation, members, message in [
            ("AuditSecretUse", {"secret": "bad"}, "complete ARN"), ("AuditSecretAccess", {"secret": arn[:-7]}, "complete ARN"),
            ("AuditSecretUse", {"secret": arn, "since": "yesterday"}, "must be a time"),
            ("AuditSecretUse", {"secret": arn, "how": "x"}, "unknown option"),
            ("AuditSecretAccess", {"secret": arn, "after": "x"}, "previous response"),
            ("AuditSecretAccess", {"secret": arn[:-6] + "000000"}, "has no secret")]:
        status, answer = two.ask(operation, **members)
        assert status in (400, 404) and message in json.dumps(answer), answer


def test_a_search_of_the_trail_names_a_malformed_time(two):
    for member in ("since", "until"):
        for text in ("yesterday", "1700000000", "2026/01/31", "2026-1-5"):
            status, answer = two.ask("LookupEvents", **{member: text})
            assert status == 400 and f'\\"{member}\\" must be a time' in json.dumps(answer), answer
    for since, until in [("0", "now"), ("2020-01-31T12:30:00.5Z", "2999-01-31 12:30"), ("2020-0", "9")]:
        assert two.answer("LookupEvents", since=since, until=until)["events"]


def test_who_may_read(two):
    secret = two.secrets.create_secret(Name="may/db", SecretString="1", Tags=[{"Key": "team", "Value": "blue"}])["ARN"]
    read = allow(GET, named("may/*"))
    office = {"aws:SourceIp": "10.0.0.0/8"}
    same_team = {"StringEquals": {"aws:ResourceTag/team": "${aws:PrincipalTag/team}"}}
    keys = {name: two.user(name, *statements) for name, statements in {
        "member": [], "named": [], "office": [{**read, "Condition": {"IpAddress": office}}],
        "fenced": [read, deny(GET, Condition={"NotIpAddress": office})],
        "denied": [read, deny(GET)], "untagged": [{**read, "Condition": same_team}], "bounded": [read]}.items()}
    policy = two.iam.create_policy(PolicyName="read-may", PolicyDocument=document(read))["Policy"]["Arn"]
    two.iam.create_group(GroupName="readers")
    two.iam.attach_group_policy(GroupName="readers", PolicyArn=policy)
    two.iam.add_user_to_group(GroupName="readers", UserName="member")
    boundary = two.iam.create_policy(PolicyName="only-kms", PolicyDocument=document(allow("kms:*")))["Policy"]["Arn"]
    two.iam.put_user_permissions_boundary(UserName="bounded", PermissionsBoundary=boundary)
    trust = document({"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"AWS": ROOT}})
    by_variable = {folder: allow(GET, named(folder + "/${aws:PrincipalTag/team}-*")) for folder in ("may", "elsewhere")}
    for name, statement in {"app": read, "tagged-session": {**read, "Condition": same_team}, **by_variable}.items():
        two.iam.create_role(RoleName=name, Path="/apps/", AssumeRolePolicyDocument=trust)
        two.iam.put_role_policy(RoleName=name, PolicyName="own", PolicyDocument=document(statement))
    guest = f"arn:aws:iam::{GUEST}:role/partner"
    two.secrets.put_resource_policy(SecretId=secret, ResourcePolicy=document(allow(GET, Principal={"AWS": [IAM + "user/named", guest]})))

    found = two.permitted(secret)
    assert {name: one["access"] for name, one in found.items()} == {
        "root": "allowed", "user/member": "allowed", "user/named": "allowed", "role/apps/app": "allowed", "user/office": "conditional",
        "user/fenced": "conditional", "role/apps/tagged-session": "conditional", "role/apps/may": "conditional", guest: "lacks_key"}
    assert found["user/member"]["grants"] == [{"policy": policy, "group": "readers"}] and found["user/named"]["grants"] == [{"policy": secret}]
    assert found["user/office"]["conditions"] == found["user/fenced"]["conditions"] == ["aws:sourceip"]
    for name, key in keys.items():  # real requests, which do not come from the office, agree
        status, _ = ask(two.cluster.endpoint(EAST), "GetSecretValue", key, service="secretsmanager", SecretId=secret)
        assert (status == 200) == (found.get(f"user/{name}", {}).get("access") == "allowed"), name

    key_policy = document(allow("kms:*", Principal={"AWS": ROOT}), allow("kms:Decrypt", Principal={"AWS": [IAM + "user/member", guest]}),
                          allow("kms:Decrypt", Principal={"AWS": IAM + "role/apps/app"}, Condition={"IpAddress": office}))
    key = two.client("kms").create_key(Policy=key_policy)["KeyMetadata"]["Arn"]
    two.secrets.update_secret(SecretId=secret, KmsKeyId=key, SecretString="2")
    found = two.permitted(secret)
    assert [found[name]["access"] for name in ("user/member", "user/named", "role/apps/app", guest)] == [
        "allowed", "lacks_key", "conditional", "allowed"]
    assert found["role/apps/app"]["key_conditions"] and found[guest]["kind"] == "named"


@pytest.mark.slow
def test_thousands_of_principals_come_in_pages():
    with Cluster([EAST]) as cluster:
        one = Deployment(cluster.start())
        arn = one.secrets.create_secret(Name="wide", SecretString="1")["ARN"]
        users = {f"u{i:04}": {"policies": {"own": json.loads(document(allow(GET, named("wide-*" if i % 2 else "else-*"))))}} for i in range(4000)}
        subprocess.run([BINARY, "apply", "-", "--config", cluster.config(EAST)], input=json.dumps({"accounts": {ACCOUNT: {"users": users}}}),
                       text=True, check=True, capture_output=True)
        pages = [one.answer("AuditSecretAccess", secret=arn)]
        while "next" in pages[-1]:
            pages.append(one.answer("AuditSecretAccess", secret=arn, after=pages[-1]["next"]))
        assert [principal["arn"] for page in pages for principal in page["principals"]] == [ROOT] + [f"{IAM}user/u{i:04}" for i in range(1, 4000, 2)]
        assert len(pages) == 3


@pytest.mark.slow
def test_nodes_are_merged_and_a_silent_one_is_named():
    with Cluster([EAST], nodes=3) as cluster:
        three = Deployment(cluster.start())
        arn = three.secrets.create_secret(Name="spread", SecretString="1")["ARN"]
        for node in cluster.nodes_of():
            three.client("secretsmanager", via=node).get_secret_value(SecretId=arn)
        assert counts(three.answer("AuditSecretUse", secret=arn)) == {"root": (3, 0)}
        lost = next(node for node in cluster.followers(EAST) if node != cluster.nodes_of()[0])
        lost_id = cluster.node_id(lost)
        cluster.kill(lost)
        use = eventually(lambda: three.answer("AuditSecretUse", secret=arn))
        assert counts(use) == {"root": (2, 0)}
        assert [(node["node"], node["missing"]) for node in use["nodes"] if "missing" in node] == [(lost_id, "it does not answer")]
