"""What region level 8 added, for golden.py: overwritten secrets, Redoubt's own managed policies, and the marks of a peer. Access keys
that are bound to their owners need no step of their own, because every key of the folder has that form. `fill` creates the data; `look` checks it."""
import json
import subprocess
from typing import Any

from administrator import ask_socket
from cluster import Cluster, eventually, wait_in_sync
from golden_access import EAST, TAGS, WEST, caller, credentials, refusal

NAME = "golden/overwritten"
REMOVED = "eu-west-1"


def redoubt(folder: Cluster, region: str, *words: str) -> str:
    return subprocess.run([folder.binary(region), *words, "--config", str(folder.config(region))], stdout=subprocess.PIPE, text=True, timeout=60,
                          check=True).stdout


def fill(folder: Cluster, kept: dict[str, Any]) -> None:
    east, west, iam = folder.client(EAST), folder.client(WEST), folder.client(EAST, service="iam")
    west.create_secret(Name=NAME, SecretString="first of the west", Tags=TAGS)
    west.put_secret_value(SecretId=NAME, SecretString="second of the west")
    east.create_secret(Name=NAME, SecretString="of the east", AddReplicaRegions=[{"Region": WEST}], ForceOverwriteReplicaSecret=True)
    wait_in_sync(east, NAME, [WEST])

    iam.create_user(UserName="viewer")
    iam.attach_user_policy(UserName="viewer", PolicyArn="arn:aws:iam::aws:policy/RedoubtViewer")
    kept["viewer"] = credentials(iam.create_access_key(UserName="viewer")["AccessKey"])

    # `redoubt region add` wants the region to answer, so the request goes to the node's socket.
    status, answer = ask_socket(folder, folder.wait_leader(EAST), "POST", "/v1/regions/add", "golden",
                                region=REMOVED, addresses=f"{folder.host(EAST)}:9", how="isolated")
    assert status == 200, answer
    redoubt(folder, EAST, "region", "remove", REMOVED)


def look(folder: Cluster, kept: dict[str, Any], is_young: bool) -> None:
    """`is_young` says that the overwritten secret has not expired yet."""
    viewer = caller(folder, kept, "viewer", WEST)
    eventually(lambda: refusal(viewer.describe_secret, SecretId=NAME) is None, what="the viewer's policy in the west")
    assert refusal(viewer.get_secret_value, SecretId=NAME) == "AccessDeniedException"
    peers = json.loads(redoubt(folder, EAST, "region", "list", "--json"))["regions"]
    assert [(row["removed"], row["isolated"]) for row in peers if row["name"] == REMOVED] == [(True, True)]
    if is_young:
        look_at_overwritten(folder)


def look_at_overwritten(folder: Cluster) -> None:
    west = folder.client(WEST)
    assert west.get_secret_value(SecretId=NAME)["SecretString"] == "of the east"
    (row,) = json.loads(redoubt(folder, WEST, "overwritten", "list", "--json"))["secrets"]
    assert (row["name"], row["by_region"], row["values"], row["missing"]) == (NAME, EAST, 2, 2), row
    redoubt(folder, WEST, "overwritten", "restore", row["id"])
    values = [west.get_secret_value(SecretId=NAME, VersionStage=stage)["SecretString"] for stage in ("AWSPREVIOUS", "AWSCURRENT")]
    assert values == ["first of the west", "second of the west"]
    assert sorted(tag["Key"] for tag in west.describe_secret(SecretId=NAME)["Tags"]) == sorted(tag["Key"] for tag in TAGS)
