"""The data of region level 10, for golden.py: a multi-Region key, and a failover group with --acks majority whose secret uses that key. `fill`
creates the data; `look` checks it."""
import base64
from typing import Any

import groups
from cluster import Cluster, eventually
from golden_access import EAST, WEST, refusal
from golden_level_9 import value, write

GROUP = "majority"
KEYED, UNCONFIRMED = "majority/keyed", "majority/unconfirmed"
PLAINTEXT = b"encrypted in the east"


def fill(folder: Cluster, kept: dict[str, Any]) -> None:
    kms = folder.client(EAST, service="kms")
    key = kms.create_key(MultiRegion=True)["KeyMetadata"]["KeyId"]
    kms.replicate_key(KeyId=key, ReplicaRegion=WEST)
    kept["multi_region"] = [key, base64.b64encode(kms.encrypt(KeyId=key, Plaintext=PLAINTEXT)["CiphertextBlob"]).decode()]

    groups.create(folder, GROUP, "majority/", options=("--acks", "majority", "--prefer", WEST))
    folder.client(EAST).create_secret(Name=KEYED, SecretString="first", KmsKeyId=key)
    folder.client(EAST).create_secret(Name=UNCONFIRMED, SecretString="first")
    groups.switchover(folder, WEST, GROUP)
    write(folder, WEST, KEYED, "written in the west")
    groups.switchover(folder, EAST, GROUP)
    groups.wait_settled(folder, EAST, GROUP)


def write_unconfirmed(folder: Cluster) -> None:
    """The west is down, so only the primary has this change when the folder is archived."""
    client = folder.client(EAST, via=folder.wait_leader(EAST))
    assert refusal(client.put_secret_value, SecretId=UNCONFIRMED, SecretString="second, not acknowledged") is not None
    assert client.get_secret_value(SecretId=UNCONFIRMED)["SecretString"] == "second, not acknowledged"


def look(folder: Cluster, kept: dict[str, Any]) -> None:
    key, ciphertext = kept["multi_region"]
    kms = folder.client(WEST, service="kms")
    assert kms.decrypt(CiphertextBlob=base64.b64decode(ciphertext))["Plaintext"] == PLAINTEXT
    assert kms.describe_key(KeyId=key)["KeyMetadata"]["MultiRegionConfiguration"]["PrimaryKey"]["Region"] == EAST

    expected = {KEYED: "written in the west", UNCONFIRMED: "second, not acknowledged"}
    for region in (EAST, WEST):
        eventually(lambda: {name: value(folder, region, name) for name in expected} == expected, what=f"the majority group's secrets in {region}")
    group = groups.wait_settled(folder, EAST, GROUP)
    assert (group["acks"], group["preferred"]) == ("majority", [WEST])
    write(folder, EAST, KEYED, "written by a later release")
    assert value(folder, WEST, KEYED) == "written by a later release"
