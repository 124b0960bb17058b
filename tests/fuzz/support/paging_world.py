"""A world without faults that pages through every kind of list, and follows the change feed. The random worlds page through only two lists.
tests/fuzz/record runs this file inside the simulator."""
import pathlib
import sys
import tempfile
import time
from typing import Any

from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

sys.path += [str(pathlib.Path(__file__).resolve().parents[2] / folder) for folder in ("worlds", "process")]

import wire  # noqa: E402
from facts import token  # noqa: E402
from workloads import ACCOUNT, READ  # noqa: E402
from world import World  # noqa: E402

NAMES = ("a", "b", "c")
POLICY = f"arn:aws:iam::{ACCOUNT}:policy/a"
USER = f"arn:aws:iam::{ACCOUNT}:user/a"
TRUST = '{"Version":"2012-10-17","Statement":{"Effect":"Allow","Action":"sts:AssumeRole","Principal":{"Service":"rolesanywhere.amazonaws.com"}}}'


def fill(client: Any) -> str:
    """Gives each list three entries. Returns the id of the KMS key that has the entries of a key."""
    key = client.must("kms:CreateKey", Tags=[{"TagKey": name, "TagValue": ""} for name in NAMES])["KeyMetadata"]["KeyId"]
    for name in NAMES:
        for secret in (f"app/{name}", f"local/{name}"):
            client.must("CreateSecret", Name=secret, SecretString="0", ClientRequestToken=token())
        client.must("PutSecretValue", SecretId="app/a", SecretString=name, ClientRequestToken=token())
        client.must("iam:CreateUser", UserName=name)
        client.must("iam:CreateGroup", GroupName=name)
        client.must("iam:CreateRole", RoleName=name, AssumeRolePolicyDocument=TRUST)
        client.must("iam:CreatePolicy", PolicyName=name, PolicyDocument=READ)
        client.must("iam:CreateInstanceProfile", InstanceProfileName=name)
        client.must("iam:AddUserToGroup", UserName=name, GroupName="a")
        client.must("iam:AttachUserPolicy", UserName=name, PolicyArn=POLICY)
        client.must("iam:AttachRolePolicy", RoleName=name, PolicyArn=POLICY)
        client.must("iam:PutUserPolicy", UserName="a", PolicyName=name, PolicyDocument=READ)
        client.must("iam:TagUser", UserName="a", **{"Tags.member.1.Key": name, "Tags.member.1.Value": ""})
        client.must("kms:CreateAlias", AliasName=f"alias/{name}", TargetKeyId=key)
        client.must("kms:CreateGrant", KeyId=key, GranteePrincipal=USER, RetiringPrincipal=USER, Operations=["Decrypt"], Name=name)
        client.must("kms:RotateKeyOnDemand", KeyId=key)
    return key


def page(client: Any, action: str, **members: Any) -> None:
    """Reads the first pages of a list, one entry each."""
    sent, got, size = {"iam": ("Marker", "Marker", "MaxItems"),
                       "kms": ("Marker", "NextMarker", "Limit")}.get(action.partition(":")[0], ("NextToken", "NextToken", "MaxResults"))
    answer = client.must(action, **members, **{size: 1})
    assert got in answer.members, f"{action} has only one page"
    for _ in range(4):
        if got in answer.members:
            answer = client.must(action, **members, **{size: 1, sent: answer[got]})


def page_lists(client: Any, key: str) -> None:
    for order in ("created-date", "last-accessed-date", "last-changed-date", "name"):
        page(client, "ListSecrets", SortBy=order)
        page(client, "ListSecrets", SortBy=order, SortOrder="desc", Filters=[{"Key": "name", "Values": ["app/"]}])
    page(client, "BatchGetSecretValue", Filters=[{"Key": "name", "Values": ["app/"]}])
    page(client, "ListSecretVersionIds", SecretId="app/a", IncludeDeprecated=True)
    # Only a copy from another account has two policies, so this list gets the token of another one.
    client.call("ListResourcePolicies", SecretId="app/a", NextToken=client.must("ListSecrets", MaxResults=1)["NextToken"])
    page(client, "BrowseSecrets", Search="a")
    for action in ("ListKeys", "ListAliases"):
        page(client, f"kms:{action}")
    for action in ("ListAliases", "ListGrants", "ListKeyRotations", "ListResourceTags"):
        page(client, f"kms:{action}", KeyId=key)
    page(client, "kms:ListRetirableGrants", RetiringPrincipal=USER)
    for action in ("ListUsers", "ListGroups", "ListRoles", "ListPolicies", "ListInstanceProfiles"):
        page(client, f"iam:{action}")
    page(client, "iam:ListPolicies", Scope="AWS")
    for action in ("ListUserTags", "ListUserPolicies"):
        page(client, f"iam:{action}", UserName="a")
    page(client, "iam:GetGroup", GroupName="a")
    page(client, "iam:ListEntitiesForPolicy", PolicyArn=POLICY)
    page(client, "iam:SimulatePrincipalPolicy", PolicySourceArn=USER, **{f"ActionNames.member.{n}": f"kms:{NAMES[n - 1]}" for n in (1, 2, 3)})


def page_profiles(client: Any) -> None:
    """Roles Anywhere has paths in its requests, which the worlds' client cannot sign."""
    def call(method: str, target: str, body: str = "") -> Any:
        request = AWSRequest(method, f"http://redoubt{target}", {"Host": "redoubt", "Content-Type": "application/json"}, body.encode())
        SigV4Auth(Credentials(client.access_key, client.secret_key), "rolesanywhere", client.region).add_auth(request)
        answer = client.balancer.exchange(client.via, 10, method=method, target=target, headers=dict(request.headers), body=body.encode())
        assert answer.is_ok or answer.status == 201, str(answer)
        return answer
    for name in NAMES:
        call("POST", "/profiles", f'{{"name": "{name}", "roleArns": ["arn:aws:iam::{ACCOUNT}:role/a"]}}')
    time.sleep(1)
    call("GET", "/profiles?" + wire.form({"nextToken": call("GET", "/profiles?pageSize=1")["nextToken"], "pageSize": 1}))


def follow_feed(client: Any, other: Any) -> None:
    """Each cursor goes to the member that has issued it, and to another one."""
    for selection in ({"Prefix": "app/"}, {"Prefix": ""}, {"SecretIdList": ["app/a", "app/b", "app/none"]}, {"SecretIdList": ["local/a"]}):
        cursor = client.must("WatchSecrets", **selection)["Cursor"]
        for name in ("app/a", "local/a"):
            client.must("PutSecretValue", SecretId=name, SecretString=token(), ClientRequestToken=token())
        client.must("TagResource", SecretId="app/b", Tags=[{"Key": "key", "Value": token()}])
        client.must("CreateSecret", Name=(name := f"app/{token()}"), SecretString="0", ClientRequestToken=token())
        client.must("DeleteSecret", SecretId=name, ForceDeleteWithoutRecovery=True)
        time.sleep(1)
        for watcher in (client, other):
            watcher.must("WatchSecrets", **selection, Cursor=cursor, WaitSeconds=0)


def main() -> None:
    tempfile.tempdir = "/dev/shm"
    world = World(int(sys.argv[1]))
    world.plan.workloads = []
    world.set_up()
    client, other = (world.client.but(region=region, via=world.deployment.nodes_of(region)[0]) for region in world.deployment.members[:2])
    key = fill(client)
    time.sleep(1)
    page_profiles(client)
    page_lists(client, key)
    follow_feed(client, other)
    for process in world.deployment.processes.values():
        process.kill()


if __name__ == "__main__":
    main()
