"""Groups and instance profiles as Terraform, Ansible and Vault use them: their calls, in their order, and what a group's policies let its
members do."""
import concurrent.futures
import json

import pytest
from botocore.exceptions import ClientError

from cluster import ACCOUNT, Cluster, eventually
from releases import release_binary
from test_iam import ARN, READ, TRUST, hold_against_model, refused

EAST, WEST = "us-east-1", "eu-west-1"
NEEDS = "Cannot delete entity, must {} first."


@pytest.fixture(scope="module")
def running():
    with Cluster([EAST]) as cluster:
        yield cluster.start()


@pytest.fixture(scope="module")
def iam(running):
    client = running.client(EAST, service="iam")
    client.meta.events.register_first("after-call.iam", hold_against_model)
    return client


def allow(*actions, effect="Allow"):
    return json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": effect, "Action": list(actions), "Resource": "*"}]})


def members(iam, group):
    return [user["UserName"] for page in iam.get_paginator("get_group").paginate(GroupName=group) for user in page["Users"]]


def groups_of(iam, user):
    return [group["GroupName"] for group in iam.list_groups_for_user(UserName=user)["Groups"]]


def test_a_group_as_terraform_has_it(iam):
    """aws_iam_group, _policy, _policy_attachment, _membership and aws_iam_user_group_membership: apply, refresh, rename, destroy."""
    group = iam.create_group(GroupName="Devs", Path="/team/")["Group"]
    assert group["Arn"] == ARN + "group/team/Devs" and group["GroupId"].startswith("AGPA")
    refused(iam.create_group, "EntityAlreadyExists", 409, "Group with name devs already exists.", GroupName="devs")
    policy = iam.create_policy(PolicyName="read", PolicyDocument=json.dumps(READ))["Policy"]["Arn"]
    iam.put_group_policy(GroupName="Devs", PolicyName="own", PolicyDocument=json.dumps(READ))
    iam.attach_group_policy(GroupName="Devs", PolicyArn=policy)
    for name in ("alice", "bob"):
        iam.create_user(UserName=name)
        for _ in range(2):  # the second time it is in it already
            iam.add_user_to_group(GroupName="Devs", UserName=name)

    assert iam.get_group(GroupName="devs")["Group"] == group and members(iam, "Devs") == ["alice", "bob"]
    assert iam.get_group_policy(GroupName="Devs", PolicyName="own")["PolicyDocument"] == READ
    assert iam.list_group_policies(GroupName="Devs")["PolicyNames"] == ["own"]
    assert iam.list_attached_group_policies(GroupName="Devs")["AttachedPolicies"] == [{"PolicyName": "read", "PolicyArn": policy}]
    assert iam.get_policy(PolicyArn=policy)["Policy"]["AttachmentCount"] == 1
    assert iam.list_entities_for_policy(PolicyArn=policy)["PolicyGroups"] == [{"GroupName": "Devs", "GroupId": group["GroupId"]}]
    assert iam.list_groups_for_user(UserName="alice")["Groups"] == [group]

    iam.update_group(GroupName="Devs", NewGroupName="engineers", NewPath="/")
    iam.update_user(UserName="bob", NewUserName="Robert")
    assert members(iam, "engineers") == ["alice", "Robert"] and groups_of(iam, "Robert") == ["engineers"]
    refused(iam.get_group, "NoSuchEntity", 404, "The group with name Devs cannot be found.", GroupName="Devs")

    refused(iam.delete_user, "DeleteConflict", 409, NEEDS.format("remove users from group"), UserName="alice")
    refused(iam.delete_group, "DeleteConflict", 409, NEEDS.format("remove users from group"), GroupName="engineers")
    for name in ("alice", "Robert", "alice"):
        iam.remove_user_from_group(GroupName="engineers", UserName=name)
    refused(iam.delete_group, "DeleteConflict", 409, NEEDS.format("detach all policies"), GroupName="engineers")
    iam.detach_group_policy(GroupName="engineers", PolicyArn=policy)
    refused(iam.delete_group, "DeleteConflict", 409, NEEDS.format("delete policies"), GroupName="engineers")
    iam.delete_group_policy(GroupName="engineers", PolicyName="own")
    iam.delete_group(GroupName="engineers")
    for name in ("alice", "Robert"):
        iam.delete_user(UserName=name)
    iam.delete_policy(PolicyArn=policy)
    assert iam.list_groups()["Groups"] == []


def test_quotas_and_pages(iam):
    names = [f"group{i:02}" for i in range(11)]
    iam.create_user(UserName="busy")
    for name in names:
        iam.create_group(GroupName=name, Path="/pages/" if name < "group05" else "/")
    for name in names[:10]:
        iam.add_user_to_group(GroupName=name, UserName="busy")
    refused(iam.add_user_to_group, "LimitExceeded", 409, "Cannot exceed quota for GroupsPerUser: 10", GroupName=names[10], UserName="busy")
    pages = list(iam.get_paginator("list_groups_for_user").paginate(UserName="busy", PaginationConfig={"PageSize": 4}))
    assert [[group["GroupName"] for group in page["Groups"]] for page in pages] == [names[:4], names[4:8], names[8:10]]
    assert [group["GroupName"] for group in iam.list_groups(PathPrefix="/pages/")["Groups"]] == names[:5]
    users = [f"member{i:02}" for i in range(7)]
    for name in users:
        iam.create_user(UserName=name)
        iam.add_user_to_group(GroupName=names[10], UserName=name)
    pages = list(iam.get_paginator("get_group").paginate(GroupName=names[10], PaginationConfig={"PageSize": 3}))
    assert [[user["UserName"] for user in page["Users"]] for page in pages][:3] == [users[:3], users[3:6], users[6:]]
    assert not iam.get_group(GroupName=names[10], MaxItems=7)["IsTruncated"]
    refused(iam.put_group_policy, "LimitExceeded", 409, "Maximum policy size of 5120 bytes exceeded for group group00", GroupName=names[0],
            PolicyName="long", PolicyDocument=allow(*(f"secretsmanager:{'x' * 60}{i}" for i in range(80))))
    for name in users:
        iam.remove_user_from_group(GroupName=names[10], UserName=name)
        iam.delete_user(UserName=name)
    for name in names:
        iam.remove_user_from_group(GroupName=name, UserName="busy")
        iam.delete_group(GroupName=name)
    iam.delete_user(UserName="busy")


def test_many_join_at_once(iam):
    """As Vault does for each user that it makes. Nobody is refused because others were quicker, and the group knows how many there are."""
    iam.create_group(GroupName="leased")
    names = [f"vault-{i}" for i in range(40)]

    def live(name):
        iam.create_user(UserName=name)
        iam.add_user_to_group(GroupName="leased", UserName=name)

    def die(name):
        for group in groups_of(iam, name):
            iam.remove_user_from_group(GroupName=group, UserName=name)
        iam.delete_user(UserName=name)

    with concurrent.futures.ThreadPoolExecutor(len(names)) as pool:
        list(pool.map(live, names))
        assert sorted(members(iam, "leased")) == sorted(names)
        list(pool.map(die, names))
    iam.delete_group(GroupName="leased")


def is_allowed(client):
    try:
        client.get_secret_value(SecretId="shared")
    except ClientError as error:
        assert error.response["Error"]["Code"] == "AccessDeniedException", error
        return False
    return True


def test_its_policies_count_for_its_members(running, iam):
    running.client(EAST).create_secret(Name="shared", SecretString="v")
    iam.create_group(GroupName="readers")
    iam.create_user(UserName="carol")
    key = iam.create_access_key(UserName="carol")["AccessKey"]
    carol = running.client(EAST, access_key=key["AccessKeyId"], secret_key=key["SecretAccessKey"])
    iam.put_group_policy(GroupName="readers", PolicyName="own", PolicyDocument=allow("secretsmanager:*"))
    assert not is_allowed(carol)
    iam.add_user_to_group(GroupName="readers", UserName="carol")
    assert is_allowed(carol)  # at once
    iam.update_group(GroupName="readers", NewGroupName="watchers")
    assert is_allowed(carol)
    iam.create_group(GroupName="suspended")
    iam.put_group_policy(GroupName="suspended", PolicyName="own", PolicyDocument=allow("*", effect="Deny"))
    iam.add_user_to_group(GroupName="suspended", UserName="carol")
    assert not is_allowed(carol)
    iam.remove_user_from_group(GroupName="suspended", UserName="carol")
    assert is_allowed(carol)
    iam.delete_group_policy(GroupName="watchers", PolicyName="own")
    assert not is_allowed(carol)


def test_an_instance_profile_as_ansible_makes_it(iam):
    """iam_role makes one of the role's name, and aws_iam_instance_profile any."""
    iam.create_role(RoleName="web", AssumeRolePolicyDocument=json.dumps(TRUST))
    assert iam.list_instance_profiles_for_role(RoleName="web")["InstanceProfiles"] == []
    made = iam.create_instance_profile(InstanceProfileName="web", Path="/app/", Tags=[{"Key": "a", "Value": "1"}])["InstanceProfile"]
    assert made["Arn"] == ARN + "instance-profile/app/web" and made["Roles"] == [] and made["Tags"] == [{"Key": "a", "Value": "1"}]
    refused(iam.create_instance_profile, "EntityAlreadyExists", 409, "Instance Profile web already exists.", InstanceProfileName="web")
    iam.add_role_to_instance_profile(InstanceProfileName="web", RoleName="web")
    refused(iam.add_role_to_instance_profile, "LimitExceeded", 409, "Cannot exceed quota for InstanceSessionsPerInstanceProfile: 1",
            InstanceProfileName="web", RoleName="web")
    shown = iam.get_instance_profile(InstanceProfileName="web")["InstanceProfile"]
    assert [role["RoleName"] for role in shown["Roles"]] == ["web"] and shown["Roles"][0]["AssumeRolePolicyDocument"] == TRUST
    for found in (iam.list_instance_profiles_for_role(RoleName="web"), iam.list_instance_profiles(PathPrefix="/app/")):
        assert [profile["InstanceProfileId"] for profile in found["InstanceProfiles"]] == [made["InstanceProfileId"]]
    iam.tag_instance_profile(InstanceProfileName="web", Tags=[{"Key": "b", "Value": "2"}])
    iam.untag_instance_profile(InstanceProfileName="web", TagKeys=["a"])
    assert iam.list_instance_profile_tags(InstanceProfileName="web")["Tags"] == [{"Key": "b", "Value": "2"}]
    for call, arguments in ((iam.delete_role, {"RoleName": "web"}), (iam.delete_instance_profile, {"InstanceProfileName": "web"})):
        refused(call, "DeleteConflict", 409, NEEDS.format("remove roles from instance profile"), **arguments)
    iam.remove_role_from_instance_profile(InstanceProfileName="web", RoleName="web")
    refused(iam.remove_role_from_instance_profile, "NoSuchEntity", 404, InstanceProfileName="web", RoleName="web")
    iam.delete_instance_profile(InstanceProfileName="web")
    refused(iam.get_instance_profile, "NoSuchEntity", 404, "Instance Profile web cannot be found.", InstanceProfileName="web")
    iam.delete_role(RoleName="web")


@pytest.mark.parametrize("call, arguments, code, status", [
    ("create_group", {"GroupName": "no space"}, "ValidationError", 400),
    ("add_user_to_group", {"GroupName": "nothing", "UserName": "nobody"}, "NoSuchEntity", 404),
    ("attach_group_policy", {"GroupName": "nothing", "PolicyArn": ARN + "policy/none"}, "NoSuchEntity", 404),
    ("get_group_policy", {"GroupName": "nothing", "PolicyName": "none"}, "NoSuchEntity", 404),
    ("list_instance_profiles_for_role", {"RoleName": "nobody"}, "NoSuchEntity", 404),
    ("add_role_to_instance_profile", {"InstanceProfileName": "nothing", "RoleName": "nobody"}, "NoSuchEntity", 404),
])
def test_refusals(iam, call, arguments, code, status):
    refused(getattr(iam, call), code, status, **arguments)


def test_in_another_region_a_moment_later():
    with Cluster([EAST, WEST]) as cluster:
        cluster.start()
        home = cluster.client(EAST, service="iam")
        cluster.client(WEST).create_secret(Name="shared", SecretString="v")
        home.create_group(GroupName="readers")
        home.put_group_policy(GroupName="readers", PolicyName="own", PolicyDocument=allow("secretsmanager:*"))
        home.create_user(UserName="carol")
        home.add_user_to_group(GroupName="readers", UserName="carol")
        key = home.create_access_key(UserName="carol")["AccessKey"]
        carol = cluster.client(WEST, access_key=key["AccessKeyId"], secret_key=key["SecretAccessKey"])

        def may(wanted):
            try:
                return is_allowed(carol) == wanted
            except AssertionError:
                return False  # her key is not there yet
        eventually(lambda: may(True), 10, what="the other region has the group and its member")
        home.remove_user_from_group(GroupName="readers", UserName="carol")
        eventually(lambda: may(False), 10, what="the other region knows that she has left")
        assert ACCOUNT in home.get_group(GroupName="readers")["Group"]["Arn"]


def test_beside_a_region_of_a_former_release():
    """It copies all that it knows, and what it did not know once it runs this release. While the home knows of it, no more of that is made."""
    former = release_binary("0.1.0")  # the last release without groups
    with Cluster([EAST, WEST]) as cluster:
        cluster.start(EAST)
        home = cluster.client(EAST, service="iam")
        home.create_group(GroupName="readers")
        home.put_group_policy(GroupName="readers", PolicyName="own", PolicyDocument=allow("secretsmanager:*"))
        home.create_role(RoleName="web", AssumeRolePolicyDocument=json.dumps(TRUST))
        home.create_instance_profile(InstanceProfileName="web")
        home.add_role_to_instance_profile(InstanceProfileName="web", RoleName="web")
        home.create_user(UserName="carol")
        home.add_user_to_group(GroupName="readers", UserName="carol")
        cluster.binaries[WEST] = former
        cluster.start(WEST)
        copy = cluster.client(WEST, via=WEST, service="iam")

        def users(client):
            return [user["UserName"] for user in client.list_users()["Users"]]
        eventually(lambda: users(copy) == ["carol"], 20, what="the former release has the user")
        assert copy.list_groups_for_user(UserName="carol")["Groups"] == []

        def is_refused():
            try:
                home.create_group(GroupName="more")
            except ClientError as error:
                return f"Region {WEST} is at level 6, but this operation needs level 7 in all regions." in str(error)
            home.delete_group(GroupName="more")
            return False
        home.create_user(UserName="dave")
        eventually(is_refused, 30, what="the home has heard of the level there")
        home.remove_user_from_group(GroupName="readers", UserName="carol")  # rights can be taken away all the same
        home.add_user_to_group(GroupName="readers", UserName="carol")
        eventually(lambda: users(copy) == ["carol", "dave"], 20, what="changes go on")

        cluster.stop(WEST)
        del cluster.binaries[WEST]
        cluster.start(WEST)
        cluster.node_command(WEST, "raise-level")
        eventually(lambda: [group["GroupName"] for group in copy.list_groups_for_user(UserName="carol")["Groups"]] == ["readers"], 20,
                   what="the region has what it did not know before")
        assert len(copy.list_instance_profiles_for_role(RoleName="web")["InstanceProfiles"]) == 1
        eventually(lambda: not is_refused(), 30, what="the home has heard of the new level")
