"""Failover groups for tests. The regions of a Cluster share their identities, and the first region is the identities' home."""
import contextlib
import json
import subprocess
from collections.abc import Iterator, Sequence
from typing import Any

from cluster import BINARY, REGIONS, Cluster, eventually

EAST, WEST, EUROPE = REGIONS
GROUP, PREFIX = "apps", "app/"


def run(cluster: Cluster, node: str, *words: str) -> subprocess.CompletedProcess[str]:
    """Runs a command at the socket of a node, or of a region's first node."""
    return subprocess.run([BINARY, *words, "--config", str(cluster.config(node))], capture_output=True, text=True, timeout=120, check=False)


def command(cluster: Cluster, node: str, *words: str) -> Any:
    """Runs a command that must succeed, and returns its JSON output."""
    done = run(cluster, node, *words, "--json")
    assert done.returncode == 0, f"redoubt {' '.join(words)}: {done.stdout}{done.stderr}"
    return json.loads(done.stdout)


def show(cluster: Cluster, node: str, name: str = GROUP) -> Any:
    return command(cluster, node, "failover-group", "show", name)


def states(cluster: Cluster, node: str, name: str = GROUP) -> dict[str, str]:
    return {member["region"]: member["state"] for member in show(cluster, node, name)["members"]}


def wait_settled(cluster: Cluster, node: str, name: str = GROUP, without: Sequence[str] = ()) -> Any:
    """Waits until the group has a primary, and all members except `without` are in sync. Returns the group's description."""
    def settled() -> Any:
        group = show(cluster, node, name)
        found = [member["state"] for member in group["members"] if member["region"] not in without]
        return group if "primary" in found and set(found) <= {"primary", "in-sync"} else None
    try:
        return eventually(settled, every=0.05, what=f"the group {name} is settled")
    except AssertionError:
        print(run(cluster, node, "failover-group", "show", name).stdout)
        raise


def create(cluster: Cluster, name: str = GROUP, prefix: str = PREFIX, regions: Sequence[str] = (), options: Sequence[str] = ()) -> Any:
    """Creates a group, by default of all regions, and waits until it is settled."""
    regions = regions or cluster.regions
    command(cluster, regions[0], "failover-group", "create", name, "--prefix", prefix, "--regions", ",".join(regions), *options)
    return wait_settled(cluster, regions[0], name)


def distrust_restarts(cluster: Cluster, name: str = GROUP) -> None:
    """Makes every restart of a member count as a restore."""
    command(cluster, cluster.regions[0], "failover-group", "update", name, "--no-trust-restarts")
    wait_settled(cluster, cluster.regions[0], name)


def create_key_enabled_only_in(cluster: Cluster, enabled: str) -> str:
    """Returns an alias that every region has. The group accepts a write under it, although only one member can store the secret."""
    alias = "alias/mostly-disabled"
    for region in cluster.regions:
        kms = cluster.client(region, service="kms")
        key = kms.create_key()["KeyMetadata"]["KeyId"]
        kms.create_alias(AliasName=alias, TargetKeyId=key)
        if region != enabled:
            kms.disable_key(KeyId=key)
    return alias


def wait_identities(cluster: Cluster, region: str) -> None:
    """Waits until a region has its first copy of the identities, without which it cannot take over from a lost home."""
    eventually(lambda: cluster.metric(region, "redoubt_identity_copy_age_seconds") is not None, every=0.05, what=f"the identities in {region}")


def switchover(cluster: Cluster, to: str, name: str = GROUP, at: str = "") -> Any:
    """Moves one group, by a command in the region `at` or else in the new primary. Returns the group's part of the output."""
    return command(cluster, at or to, "switchover", "--to", to, "--group", name)["groups"][0]


def failover(cluster: Cluster, to: str, name: str = GROUP, at: str = "") -> Any:
    return command(cluster, at or to, "failover", "--to", to, "--group", name, "--accept-data-loss")["groups"][0]


@contextlib.contextmanager
def deployment(regions: Sequence[str] = REGIONS, **options: Any) -> Iterator[Cluster]:
    """Yields running regions with the settled group GROUP of the secrets PREFIX*. The first region is its primary."""
    with Cluster(regions, **options) as cluster:
        cluster.start().wait_idle()
        create(cluster)
        yield cluster
