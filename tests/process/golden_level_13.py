"""The data of region level 13, for golden.py: a group's secret with a version under a former KMS key, which each member has a counterpart
of. `fill` creates the data, and `look` checks it."""
from typing import Any

from cluster import Cluster, eventually
from golden_access import EAST, WEST, refusal
from golden_level_9 import GROUP
from groups import command, wait_settled

NAME = "grouped-later/rekeyed"


def fill(folder: Cluster, kept: dict[str, Any]) -> None:
    """UpdateSecret encrypts only the versions with AWS's labels again, so the first version stays under its key."""
    east = folder.client(EAST)
    keys = {region: folder.client(region, service="kms").create_key()["KeyMetadata"]["Arn"] for region in (EAST, WEST)}
    command(folder, EAST, "failover-group", "update", GROUP, "--map-key", ",".join(f"{region}={arn}" for region, arn in keys.items()))
    version = east.create_secret(Name=NAME, SecretString="under the former key", KmsKeyId=keys[EAST])["VersionId"]
    for text in ("second", "third"):
        east.put_secret_value(SecretId=NAME, SecretString=text)
    east.update_secret(SecretId=NAME, KmsKeyId="alias/aws/secretsmanager")
    kept["former_key"] = [version, keys]
    wait_settled(folder, EAST, GROUP)


def look(folder: Cluster, kept: dict[str, Any]) -> None:
    version, keys = kept["former_key"]
    for region in (EAST, WEST):
        client, kms = folder.client(region, retries=10), folder.client(region, service="kms", retries=10)
        assert client.get_secret_value(SecretId=NAME, VersionId=version)["SecretString"] == "under the former key"
        kms.disable_key(KeyId=keys[region])
        assert eventually(lambda: refusal(client.get_secret_value, SecretId=NAME, VersionId=version)) == "DecryptionFailure"
        assert client.get_secret_value(SecretId=NAME)["SecretString"] == "third"
        kms.enable_key(KeyId=keys[region])
