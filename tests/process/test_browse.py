"""BrowseSecrets (docs/reference/browse.md): folders, counts, orders and pages, and what each caller may learn."""
import collections
import http.client
import json
import os
import random
import subprocess
import urllib.parse

import botocore.credentials
import pytest

from cluster import BINARY, eventually
from feed import Refused, credentials_of, signed
from seed import SEED

EAST, WEST = "us-east-1", "eu-west-1"
BROWSE, LIST, DESCRIBE = "redoubt:BrowseSecrets", "secretsmanager:ListSecrets", "secretsmanager:DescribeSecret"
APP = "arn:aws:secretsmanager:*:*:secret:app/*"

pytestmark = pytest.mark.redoubt(regions=[EAST, WEST], seed=os.path.join(os.path.dirname(__file__), "browse_seed.yaml"))


def browse(redoubt, key=None, region=EAST, **members):
    environment = redoubt.environment()
    root = botocore.credentials.Credentials(environment["AWS_ACCESS_KEY_ID"], environment["AWS_SECRET_ACCESS_KEY"])
    headers, body = signed(redoubt.endpoint, region, credentials_of(key) if key else root, {"IncludeCounts": True, **members}, "BrowseSecrets")
    connection = http.client.HTTPConnection(urllib.parse.urlsplit(redoubt.endpoint).netloc, timeout=60)
    connection.request("POST", "/", body, headers)
    response = connection.getresponse()
    answer = json.loads(response.read())
    connection.close()
    if response.status != 200:
        raise Refused(response.status, answer["__type"], answer.get("Message") or answer.get("message"))
    return answer


def names(answer):
    return [entry["Name"] for entry in answer["SecretList"]]


def entry(answer, name):
    return next(entry for entry in answer["SecretList"] if entry["Name"] == name)


def counts(answer):
    return {count["State"]: count["SecretCount"] for count in answer["Counts"] if count["SecretCount"]}


def folders(answer):
    return [(folder["Name"], folder["SecretCount"], folder["FailingCount"]) for folder in answer["Folders"]]


def allow(action, resource="*", **more):
    return {"Effect": "Allow", "Action": action, "Resource": resource, **more}


def deny(action, resource="*", **more):
    return {**allow(action, resource, **more), "Effect": "Deny"}


def document(*statements):
    return json.dumps({"Version": "2012-10-17", "Statement": statements})


class User:
    """One user whose policy a test replaces between requests."""

    def __init__(self, redoubt, root=None):
        self.redoubt, self.iam = redoubt, redoubt.client(service="iam", credentials=root)
        self.arn = self.iam.create_user(UserName="ann")["User"]["Arn"]
        self.key = self.iam.create_access_key(UserName="ann")["AccessKey"]

    def browse(self, *statements, **members):
        self.iam.put_user_policy(UserName="ann", PolicyName="own", PolicyDocument=document(*statements))
        return browse(self.redoubt, self.key, **members)


def break_things(redoubt):
    """Makes the replica of app/api/key and of ops/key fail, and the rotation of app/db."""
    def fail(event, context):
        raise RuntimeError("the database is down")

    east, west = redoubt.client(EAST), redoubt.client(WEST)
    for name in ("app/api/key", "ops/key"):
        west.create_secret(Name=name, SecretString="taken")
        east.replicate_secret_to_regions(SecretId=name, AddReplicaRegions=[{"Region": WEST}])
    east.rotate_secret(SecretId="app/db", RotationLambdaARN=redoubt.rotation_function(fail), RotationRules={"AutomaticallyAfterDays": 30})
    east.delete_secret(SecretId="loose")
    eventually(lambda: counts(browse(redoubt)).get("Failing") == 3)


def test_states_are_counted_filtered_and_sorted(redoubt):
    break_things(redoubt)
    everything = browse(redoubt)
    assert everything["Access"] == "All" and not everything["Incomplete"]
    assert counts(everything) == {"All": 8, "Failing": 3, "ReplicaFailed": 2, "RotationFailing": 1, "Rotating": 1,
                                  "Replicated": 4, "Replica": 1, "Deleted": 1, "AtRisk": 4}
    assert folders(everything) == [("app/", 3, 2), ("apple/", 1, 0), ("ops/", 2, 1), ("shop/", 1, 0)]
    assert [folder["Name"] for folder in everything["Folders"] if folder["HasFolders"]] == ["app/"]
    assert folders(browse(redoubt, Prefix="app/")) == [("app/api/", 2, 1)]
    for state, count in counts(everything).items():
        assert len(names(browse(redoubt, State=state))) == count
    for name in names(everything):
        described = redoubt.client().describe_secret(SecretId=name)
        for member in ("ARN", "PrimaryRegion", "ReplicationStatus", "Tags", "Description"):
            assert entry(everything, name).get(member) == described.get(member), (name, member)
    assert entry(everything, "shop/cart")["FailoverGroup"] == "shop"
    assert entry(everything, "app/db")["RotationState"] == "Failing"
    assert names(browse(redoubt, SortBy="replicas"))[:2] == ["app/api/key", "ops/key"]
    assert names(browse(redoubt, SortBy="rotation"))[0] == "app/db"
    assert names(browse(redoubt, region=WEST, State="Replica")) == ["app/api/token", "shop/cart"]


def test_search_and_tag(redoubt):
    assert names(browse(redoubt, Search="  MAIN  pay ")) == ["app/db"]
    assert names(browse(redoubt, Search="key", SortBy="relevance", IncludeCounts=False)) == ["ops/key", "app/api/key", "loose"]
    assert names(browse(redoubt, Tag="team")) == ["app/db", "apple/pie"]
    assert names(browse(redoubt, Tag="team=pay")) == ["apple/pie"]
    assert names(browse(redoubt, Tag="a=b=c")) == ["loose"]
    assert folders(browse(redoubt, Search="api")) == [("app/", 2, 0)]
    with pytest.raises(Refused, match="more than 10 words"):
        browse(redoubt, Search="a " * 11)
    token = browse(redoubt, MaxResults=1)["NextToken"]
    with pytest.raises(Refused, match="InvalidNextTokenException"):
        browse(redoubt, NextToken=token, SortOrder="desc")


def test_pages_and_folders_match_a_model(redoubt):
    print("seed", SEED)
    chance, client = random.Random(SEED), redoubt.client()
    created = sorted({"r/" + "".join(chance.choices("ab/.0", k=chance.randint(1, 5))) for _ in range(45)})
    chance.shuffle(created)
    for name in created:
        client.create_secret(Name=name)
    whole = browse(redoubt, Prefix="r/")
    assert names(whole) == sorted(created)
    expected = collections.Counter(name[:name.index("/", 2) + 1] for name in created if "/" in name[2:])
    assert folders(whole) == [(name, count, 0) for name, count in sorted(expected.items())]

    changed = {entry["Name"]: entry["LastChangedDate"] for entry in whole["SecretList"]}
    for sort_by, key in (("name", None), ("last-changed-date", lambda name: (changed[name], name))):
        for order in ("asc", "desc"):
            query = {"Prefix": "r/", "SortBy": sort_by, "SortOrder": order, "MaxResults": chance.randint(3, 9)}
            pages = [browse(redoubt, **query)]
            while "NextToken" in pages[-1]:
                pages.append(browse(redoubt, NextToken=pages[-1]["NextToken"], **query))
            assert [name for page in pages for name in names(page)] == sorted(created, key=key, reverse=order == "desc")
            assert [page["Offset"] for page in pages] == list(range(0, len(created), query["MaxResults"]))
            assert "PreviousToken" not in pages[1]
            assert names(browse(redoubt, NextToken=pages[-1]["PreviousToken"], **query)) == names(pages[-2])


def test_no_earlier_policy_comes_to_list_secrets(redoubt):
    ann = User(redoubt)
    redoubt.client().put_resource_policy(SecretId="app/db", ResourcePolicy=document(allow("*", Principal={"AWS": ann.arn})))
    for statement in (allow("secretsmanager:GetSecretValue", APP), allow("secretsmanager:*", APP), allow("*", APP), allow("redoubt:*"),
                      allow("redoubt:Browse*", APP), {"Effect": "Allow", "NotAction": LIST, "Resource": "*"}):
        assert ann.browse(statement) == {"Access": "None"}, statement
    # A grant for one place does not activate a wildcard, or a secret's own policy, for another.
    guarded = allow(BROWSE, Condition={"StringEquals": {"aws:ResourceTag/team": "pay"}})
    assert names(ann.browse(guarded, allow("*", APP))) == ["apple/pie"]


def test_a_grant_shows_only_its_secrets(redoubt):
    break_things(redoubt)
    ann, grant = User(redoubt), allow([BROWSE, DESCRIBE], APP)
    answer = ann.browse(grant)
    assert (answer["Access"], answer["MatchCount"], answer["FolderCount"]) == ("Granted", 3, 1)
    assert folders(answer) == [("app/", 3, 2)] and counts(answer)["Failing"] == 2
    assert answer["SecretList"] == browse(redoubt, Prefix="app/")["SecretList"]
    for members in ({"Prefix": "ops/"}, {"Search": "ops"}, {"Search": "ops", "IncludeCounts": False}):
        other = ann.browse(grant, **members)
        assert (names(other), other["MatchCount"], other.get("Folders", [])) == ([], 0, [])

    arn = entry(answer, "app/db")["ARN"]
    api = ["app/api/key", "app/api/token"]
    assert names(ann.browse(allow(BROWSE, arn))) == ["app/db"]
    assert names(ann.browse(allow(BROWSE, "arn:aws:secretsmanager:*:*:secret:app/db-??????"))) == ["app/db"]
    assert names(ann.browse(allow(BROWSE, [arn, APP.replace("app/", "apple/")]))) == ["app/db", "apple/pie"]
    assert names(ann.browse(grant, deny("redoubt:*", arn))) == api
    assert names(ann.browse(grant, deny("secretsmanager:*", arn))) == api
    assert names(ann.browse(grant, deny(LIST))) == []
    assert names(ann.browse(allow(BROWSE, APP, Condition={"StringNotEquals": {"secretsmanager:ResourceTag/team": "payments"}}))) == api

    boundary = ann.iam.create_policy(PolicyName="edge", PolicyDocument=document(allow("*", arn)))["Policy"]["Arn"]
    ann.iam.put_user_permissions_boundary(UserName="ann", PermissionsBoundary=boundary)
    assert names(ann.browse(grant)) == ["app/db"]


def test_list_secrets_shows_no_more_than_it_did(redoubt):
    break_things(redoubt)
    ann = User(redoubt)
    answer = ann.browse(allow(LIST), allow(DESCRIBE, "arn:aws:secretsmanager:*:*:secret:ops/*"))
    assert len(names(answer)) == 8
    assert names(browse(redoubt, ann.key, State="Failing")) == ["ops/key"]
    assert names(browse(redoubt, ann.key, State="Unchecked")) == ["app/api/key", "app/api/token", "app/db", "shop/cart"]
    assert names(browse(redoubt, ann.key, SortBy="replicas"))[:2] == ["ops/key", "app/api/key"]
    hidden = entry(answer, "app/api/key")
    assert hidden["ReplicasHidden"] and "ReplicationStatus" not in hidden
    assert entry(answer, "app/db")["RotationState"] == "Unfinished" and "FailoverGroup" not in entry(answer, "shop/cart")

    answer = ann.browse(allow([LIST, DESCRIBE, "redoubt:List*"]))
    assert counts(answer) == counts(browse(redoubt)) and entry(answer, "shop/cart")["FailoverGroup"] == "shop"


def test_a_grant_works_in_an_account_that_does_not_administer(redoubt):
    def command(*words):
        return subprocess.run([BINARY, *words, "--endpoint", redoubt.endpoint], env=redoubt.environment(), check=True, capture_output=True).stdout

    def simulate():
        results = ann.iam.simulate_principal_policy(PolicySourceArn=ann.arn, ActionNames=[BROWSE], ResourceArns=[arn])["EvaluationResults"]
        return results[0]["EvalDecision"]

    command("account", "create", "444455556666")
    root = json.loads(command("access-key", "create", "--account", "444455556666", "--json"))
    arn = redoubt.client(credentials=root).create_secret(Name="app/theirs")["ARN"]
    ann = User(redoubt, root)
    assert names(ann.browse(allow(BROWSE, APP))) == ["app/theirs"] and simulate() == "allowed"
    assert ann.browse(allow("redoubt:*", APP)) == {"Access": "None"} and simulate() == "implicitDeny"


def test_a_member_that_lacks_a_secret_of_its_group_says_so(redoubt):
    key = redoubt.client(service="kms").create_key()["KeyMetadata"]["KeyId"]
    redoubt.client(service="kms").create_alias(AliasName="alias/only-east", TargetKeyId=key)
    redoubt.client().create_secret(Name="shop/till", SecretString="1", KmsKeyId="alias/only-east")
    eventually(lambda: names(browse(redoubt, State="ReplicaFailed")) == ["shop/till"])
    west = browse(redoubt, region=WEST, Prefix="shop/")
    assert names(west) == ["shop/cart"] and west["Incomplete"]
    assert not browse(redoubt, region=WEST, Prefix="ops/")["Incomplete"]


@pytest.mark.slow
def test_a_failing_folder_is_listed_beyond_the_limit_of_folders(redoubt):
    east = redoubt.client(EAST)
    for number in range(1500):  # the scan needs several turns for these
        east.create_secret(Name=f"tenant/{number:04}/key")
    redoubt.client(WEST).create_secret(Name="tenant/1400/key")
    east.replicate_secret_to_regions(SecretId="tenant/1400/key", AddReplicaRegions=[{"Region": WEST}])
    eventually(lambda: counts(browse(redoubt)).get("Failing") == 1)
    answer = browse(redoubt, Prefix="tenant/", SortOrder="desc", MaxResults=2)
    assert names(answer) == ["tenant/1499/key", "tenant/1498/key"]
    assert (answer["MatchCount"], answer["FolderCount"], len(answer["Folders"])) == (1500, 1500, 201)
    assert folders(answer)[-1] == ("tenant/1400/", 1, 1)
