"""The data of region level 9, for golden.py: a failover group that has had a failover and a switchover. The group has an adopted replica, a deleted
secret and a conflict. `fill` creates the data; `look` checks it."""
import groups
from cluster import Cluster, eventually, wait_in_sync
from golden_access import EAST, WEST, refusal

GROUP = "golden"
ADOPTED, DELETED, CONTESTED, LATE = (f"grouped/{name}" for name in ("adopted", "deleted", "contested", "late"))


def value(folder: Cluster, region: str, name: str) -> str | None:
    """Returns None while the region does not serve the secret."""
    client = folder.client(region)
    return None if refusal(client.get_secret_value, SecretId=name) else str(client.get_secret_value(SecretId=name)["SecretString"])


def write(folder: Cluster, region: str, name: str, text: str) -> None:
    """Repeats the write while the members still confirm the primary after a restart."""
    eventually(lambda: refusal(folder.client(region).put_secret_value, SecretId=name, SecretString=text) is None, what=f"a write in {region}")


def conflicts(folder: Cluster) -> list[str]:
    return [row["name"] for row in groups.command(folder, EAST, "failover-group", "conflicts", GROUP)["conflicts"]]


def fill(folder: Cluster) -> None:
    east = folder.client(EAST)
    east.create_secret(Name=ADOPTED, SecretString="older than the group", AddReplicaRegions=[{"Region": WEST}])
    wait_in_sync(east, ADOPTED, [WEST])
    groups.create(folder, GROUP, "grouped/")
    for name in (DELETED, CONTESTED, LATE):
        east.create_secret(Name=name, SecretString="first")
        wait_in_sync(east, name, [WEST])
    east.delete_secret(SecretId=DELETED, ForceDeleteWithoutRecovery=True)
    eventually(lambda: refusal(folder.client(WEST).describe_secret, SecretId=DELETED) == "ResourceNotFoundException", what="the deletion in the west")

    folder.stop(WEST)
    write(folder, EAST, CONTESTED, "lost in the failover")
    folder.stop(EAST)
    folder.start(WEST)
    groups.failover(folder, WEST, GROUP)
    write(folder, WEST, CONTESTED, "written after the failover")
    folder.start(EAST)
    eventually(lambda: value(folder, EAST, CONTESTED) == "written after the failover", what="the return of the east")
    groups.wait_settled(folder, WEST, GROUP)
    groups.switchover(folder, EAST, GROUP)
    assert conflicts(folder) == [CONTESTED]


def write_unshipped(folder: Cluster) -> None:
    """The west is down, so this change waits in the group's log when the folder is archived."""
    folder.client(EAST, via=folder.wait_leader(EAST)).put_secret_value(SecretId=LATE, SecretString="second, not shipped")


def look(folder: Cluster) -> None:
    expected = {ADOPTED: "older than the group", CONTESTED: "written after the failover", LATE: "second, not shipped"}
    for region in (EAST, WEST):
        eventually(lambda: {name: value(folder, region, name) for name in expected} == expected, what=f"the group's secrets in {region}")
        assert refusal(folder.client(region).describe_secret, SecretId=DELETED) == "ResourceNotFoundException"
    assert folder.client(WEST).describe_secret(SecretId=ADOPTED)["PrimaryRegion"] == EAST
    assert conflicts(folder) == [CONTESTED]
    groups.wait_settled(folder, EAST, GROUP)
    groups.switchover(folder, WEST, GROUP)
    write(folder, WEST, ADOPTED, "written by a later release")
    eventually(lambda: value(folder, EAST, ADOPTED) == "written by a later release", what="the new primary's write in the east")
