"""The data of region level 12, for golden.py: a promotion that lets the rotation go on, a disabled notification, the last use of a role, and
a widened group that owns a KMS key. `fill` creates the data, and `look` checks it."""
import base64
import json
import urllib.request
from typing import Any

from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

from cluster import ACCOUNT, Cluster, eventually, wait_in_sync
from golden_access import EAST, WEST
from golden_level_9 import GROUP
from groups import command, wait_settled
from runbook import region_json

ROTATING = "golden/promoted-and-rotating"
KEYED, ALIAS = "grouped-later/keyed", "alias/of-the-group"
DISABLED = {"enabled": False, "event": "CA_CERTIFICATE_EXPIRY", "threshold": 30, "channel": "ALL"}


def anchor_id(kept: dict[str, Any]) -> str:
    return str(kept["anywhere"]["members"]["trustAnchorArn"].rpartition("/")[2])


def fill(folder: Cluster, kept: dict[str, Any], function: str) -> None:
    east = folder.client(EAST)
    east.create_secret(Name=ROTATING, SecretString="first", AddReplicaRegions=[{"Region": WEST}])
    east.rotate_secret(SecretId=ROTATING, RotationLambdaARN=function, RotationRules={"AutomaticallyAfterDays": 1000}, RotateImmediately=False)
    eventually(lambda: command(folder, EAST, "rotation", "status", ROTATING)["secrets"][0]["state"] != "running", what="the test of the function")
    wait_in_sync(east, ROTATING, [WEST])
    folder.client(WEST).stop_replication_to_replica(SecretId=ROTATING)
    eventually(lambda: ROTATING in json.dumps(region_json(folder, EAST, "rejoin")), what="the notice of the promotion")
    body = {"trustAnchorId": anchor_id(kept), "notificationSettings": [DISABLED]}
    assert anywhere(folder, EAST, "PATCH", "/put-notifications-settings", body)["notificationSettings"]
    eventually(lambda: last_use(folder, WEST), 90, 0.5, "the role's use in the other region")
    fill_group(folder, kept)


def fill_group(folder: Cluster, kept: dict[str, Any]) -> None:
    """The key and the secret are older than their place in the group."""
    kms = folder.client(EAST, service="kms")
    key = kms.create_key()["KeyMetadata"]["Arn"]
    kms.create_alias(AliasName=ALIAS, TargetKeyId=key)
    grant = kms.create_grant(KeyId=key, GranteePrincipal=f"arn:aws:iam::{ACCOUNT}:role/golden", Operations=["Decrypt"])["GrantId"]
    folder.client(EAST).create_secret(Name=KEYED, SecretString="under the group's key", KmsKeyId=ALIAS)
    command(folder, EAST, "failover-group", "update", GROUP, "--prefix", "grouped", "--add-key", key)
    ciphertext = folder.client(WEST, service="kms").encrypt(KeyId=ALIAS, Plaintext=b"token")["CiphertextBlob"]
    kept["group_key"] = [key, grant, base64.b64encode(ciphertext).decode()]
    wait_settled(folder, EAST, GROUP)


def look_at_group(folder: Cluster, kept: dict[str, Any]) -> None:
    key, grant, ciphertext = kept["group_key"]
    for region in (EAST, WEST):
        kms = folder.client(EAST, via=region, service="kms", retries=10)
        assert kms.decrypt(CiphertextBlob=base64.b64decode(ciphertext), KeyId=ALIAS)["Plaintext"] == b"token"
        assert [row["GrantId"] for row in kms.list_grants(KeyId=key)["Grants"]] == [grant]
        assert folder.client(region, retries=10).get_secret_value(SecretId=KEYED)["SecretString"] == "under the group's key"
    group = wait_settled(folder, EAST, GROUP)
    assert (group["prefix"], group["owns_keys"]) == ("grouped", True)


def anywhere(folder: Cluster, region: str, method: str, path: str, body: Any = None) -> Any:
    """Debian's boto3 does not know notification settings."""
    request = AWSRequest(method, folder.endpoint(region) + path, data=json.dumps(body).encode() if body else None)
    SigV4Auth(Credentials(folder.access_key, folder.secret_key), "rolesanywhere", region).add_auth(request)
    with urllib.request.urlopen(urllib.request.Request(request.url, request.data, dict(request.headers), method=method), timeout=30) as answer:
        return json.load(answer)["trustAnchor"]


def last_use(folder: Cluster, region: str) -> Any:
    return folder.client(region, service="iam", retries=10).get_role(RoleName="golden")["Role"].get("RoleLastUsed")


def look(folder: Cluster, kept: dict[str, Any]) -> None:
    assert not command(folder, EAST, "rotation", "status", ROTATING)["secrets"][0].get("promoted_in")
    for region in (EAST, WEST):
        settings = anywhere(folder, region, "GET", f"/trustanchor/{anchor_id(kept)}")["notificationSettings"]
        assert [{name: setting[name] for name in DISABLED} for setting in settings] == [DISABLED]
        assert eventually(lambda: last_use(folder, region), what="the role's last use")["Region"] in (EAST, WEST)
    look_at_group(folder, kept)
