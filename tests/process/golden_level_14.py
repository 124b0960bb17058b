"""The data of region level 14, for golden.py: the dates of aliases, and the guard of a member that has left ReplicationStatus. `fill` creates the
data in the group of golden_level_13.py, and `look` checks it."""
from typing import Any

from cluster import Cluster, eventually
from golden_access import EAST, WEST, refusal
from golden_level_13 import ALIAS, FIXED, owner
from groups import wait_settled

UNLISTED = "fixed/unlisted"


def dates(folder: Cluster, kept: dict[str, Any]) -> list[list[float]]:
    return [[row["CreationDate"].timestamp(), row["LastUpdatedDate"].timestamp()] for region in (EAST, WEST)
            for row in owner(folder, kept, region, "kms").list_aliases()["Aliases"] if row["AliasName"] == ALIAS]


def fill(folder: Cluster, kept: dict[str, Any]) -> None:
    east, kms = owner(folder, kept, EAST), owner(folder, kept, EAST, "kms")
    wait_settled(folder, EAST, FIXED)
    kms.update_alias(AliasName=ALIAS, TargetKeyId=kept["fixed"][0][EAST])
    kept["guard"] = kms.create_key()["KeyMetadata"]["KeyId"]
    east.create_secret(Name=UNLISTED, SecretString="unlisted", AddReplicaRegions=[{"Region": WEST, "KmsKeyId": kept["guard"]}])
    east.remove_regions_from_replication(SecretId=UNLISTED, RemoveReplicaRegions=[WEST])
    wait_settled(folder, EAST, FIXED)
    kept["alias_dates"] = dates(folder, kept)


def look(folder: Cluster, kept: dict[str, Any]) -> None:
    east, west = owner(folder, kept, EAST), owner(folder, kept, WEST)
    assert dates(folder, kept) == kept["alias_dates"] and len(set(sum(kept["alias_dates"], []))) == 3
    assert "ReplicationStatus" not in east.describe_secret(SecretId=UNLISTED)
    assert west.get_secret_value(SecretId=UNLISTED)["SecretString"] == "unlisted"
    owner(folder, kept, WEST, "kms").disable_key(KeyId=kept["guard"])
    assert eventually(lambda: refusal(west.get_secret_value, SecretId=UNLISTED)) == "DecryptionFailure"
    assert east.get_secret_value(SecretId=UNLISTED)["SecretString"] == "unlisted"
