"""What region level 7 added, for golden.py: groups, instance profiles, OpenID Connect providers, KMS grants, imported secrets, and copies in other
accounts. `fill` creates them and notes their keys in `kept`; `look` checks that they still work."""
import json
import subprocess
import uuid

from account_copies import OTHER, associate, make_pair, settled
from clients import Caller
from cluster import ACCOUNT, eventually
from golden_access import EAST, TAGS, WEST, caller, credentials, open_message, policy, refusal, seal, statement
from wire import Signer, call

PROVIDER = f"arn:aws:iam::{ACCOUNT}:oidc-provider/idp.test/golden"


class Tool:
    """Sends a Caller's requests. Debian's boto3 does not know copies, so requests to Secrets Manager are sent raw."""

    def __init__(self, folder):
        self.folder = folder

    def call(self, keys, region, service, operation, members):
        keys = {"access_key": keys["AccessKeyId"], "secret_key": keys["SecretAccessKey"]}
        if service == "kms":
            assert operation == "CreateKey"
            return self.folder.client(region, service=service, **keys).create_key(**members)
        if operation == "CreateSecret":
            members = {"ClientRequestToken": str(uuid.uuid4()), **members}
        answer = call(self.folder, operation, members, signer=Signer(self.folder, **keys))
        assert answer.status == 200, answer
        return answer.json


def owners(folder, kept):
    root = {"AccessKeyId": folder.access_key, "SecretAccessKey": folder.secret_key}
    return Caller(Tool(folder), root), Caller(Tool(folder), kept["other"])


def fill(folder, kept):
    iam, kms = folder.client(EAST, service="iam"), folder.client(EAST, service="kms")
    member = iam.create_user(UserName="member")["User"]["Arn"]
    kept["member"] = credentials(iam.create_access_key(UserName="member")["AccessKey"])
    iam.create_group(GroupName="readers", Path="/golden/")
    iam.put_group_policy(GroupName="readers", PolicyName="own", PolicyDocument=policy(statement("secretsmanager:DescribeSecret")))
    iam.add_user_to_group(GroupName="readers", UserName="member")
    iam.create_instance_profile(InstanceProfileName="golden", Tags=TAGS)
    iam.add_role_to_instance_profile(InstanceProfileName="golden", RoleName="golden")
    iam.create_open_id_connect_provider(Url="https://idp.test/golden", ClientIDList=["app"], ThumbprintList=["a" * 40], Tags=TAGS)

    key = kms.create_key(Description="with a grant")["KeyMetadata"]["KeyId"]
    seal(kms, kept, "granted", key)
    kept["grant"] = [key, kms.create_grant(KeyId=key, GranteePrincipal=member, Operations=["Decrypt"], Name="golden")["GrantId"]]

    def redoubt(*words):
        return subprocess.run([folder.binary(EAST), *words, "--config", str(folder.config(EAST))], stdout=subprocess.PIPE, text=True, timeout=60,
                              check=True).stdout
    (folder.folder / "golden.env").write_text("IMPORTED=from a file\n")
    redoubt("import", "env", str(folder.folder / "golden.env"), "--prefix", "golden/", "--account", ACCOUNT)
    redoubt("account", "create", OTHER)
    kept["other"] = credentials(json.loads(redoubt("access-key", "create", "--account", OTHER, "--json")))
    here, there = owners(folder, kept)
    kept["copy"] = make_pair(here, there, "golden")
    associate(here, *kept["copy"])
    settled(here, there, *kept["copy"])


def look(folder, kept):
    iam = folder.client(EAST, service="iam")
    assert [group["Arn"] for group in iam.list_groups_for_user(UserName="member")["Groups"]] == [f"arn:aws:iam::{ACCOUNT}:group/golden/readers"]
    for region in (EAST, WEST):
        member = caller(folder, kept, "member", region)
        eventually(lambda member=member: refusal(member.describe_secret, SecretId="access/db") is None, what=f"the group's policy in {region}")
        assert refusal(member.get_secret_value, SecretId="access/db") == "AccessDeniedException"
    profile = iam.get_instance_profile(InstanceProfileName="golden")["InstanceProfile"]
    assert ([role["RoleName"] for role in profile["Roles"]], profile["Tags"]) == (["golden"], TAGS)
    provider = iam.get_open_id_connect_provider(OpenIDConnectProviderArn=PROVIDER)
    assert (provider["ClientIDList"], provider["ThumbprintList"], provider["Tags"]) == (["app"], ["a" * 40], TAGS)

    grantee, (key, grant) = caller(folder, kept, "member", EAST, service="kms"), kept["grant"]
    assert open_message(grantee, kept, "granted") == "granted"
    folder.client(EAST, service="kms").revoke_grant(KeyId=key, GrantId=grant)
    assert refusal(open_message, kms=grantee, kept=kept, name="granted") == "AccessDeniedException"

    assert folder.client(EAST).get_secret_value(SecretId="golden/IMPORTED")["SecretString"] == "from a file"
    (here, there), (primary, copy) = owners(folder, kept), kept["copy"]
    assert there.secretsmanager("GetSecretValue", SecretId=copy)["SecretString"] == "one"
    folder.client(EAST).put_secret_value(SecretId=primary, SecretString="two")
    settled(here, there, primary, copy)
    assert there.secretsmanager("GetSecretValue", SecretId=copy)["SecretString"] == "two"
