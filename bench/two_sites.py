"""Two sites that are 2 ms apart, and a third place that is 80 ms from both, for bench/witness.py and bench/distance.py."""
import contextlib
import time
from collections.abc import Iterator, Sequence
from typing import Any

import botocore.exceptions

from deployment import AWAY, OTHER, PRIMARY, Deployment, eventually

import groups  # deployment has put its folder on the path

NAME = "app/db"
SITES = PRIMARY, AWAY
NEAR_MS, FAR_MS = 1, 40  # in each direction
BACKLOG = 100_000


def set_links(cluster: Deployment, cuts: Sequence[set[str]] = ()) -> None:
    def row(own: str, other: str) -> dict[str, Any]:
        fault: dict[str, int] = {"cut": True} if {own, other} in cuts else {"delay_ms": FAR_MS if OTHER in (own, other) else NEAR_MS}
        return {"region": other, "to": fault, "from": fault}
    cluster.spoil({own: [row(own, other) for other in cluster.places if other != own] for own in cluster.places})


def settle(cluster: Deployment) -> None:
    """Heals all links, and makes the first site the primary of a group that can fail over."""
    def is_ready() -> bool:
        return all(groups.show(cluster, AWAY, name).get("can_fail_over") for name in (groups.GROUP, "@identities"))
    set_links(cluster)
    eventually(lambda: groups.show(cluster, AWAY)["is_settled"] and is_ready(), seconds=300, every=0.2)
    groups.command(cluster, AWAY, "switchover", "--to", PRIMARY)
    eventually(is_ready, every=0.2)
    time.sleep(3)


def write(client: Any) -> bool:
    with contextlib.suppress(botocore.exceptions.ClientError, botocore.exceptions.ReadTimeoutError):
        return bool(client.tag_resource(SecretId=NAME, Tags=[{"Key": "written", "Value": str(time.monotonic())}]))
    return False


@contextlib.contextmanager
def deployment(has_witness: bool) -> Iterator[Deployment]:
    with Deployment(SITES if has_witness else (*SITES, OTHER), witness=OTHER if has_witness else None) as cluster:
        for config in map(cluster.config, cluster.places):
            config.write_text(config.read_text().replace("[node]", "[node]\nfaults = true"))
        cluster.start()
        set_links(cluster)
        groups.create(cluster, options=("--acks", "majority", "--automatic", "--prefer", ",".join(SITES), *["--witness", OTHER] * has_witness))
        cluster.client(PRIMARY, retries=5).create_secret(Name=NAME, SecretString="first")
        eventually(lambda: groups.run(cluster, AWAY, "failover-group", "show", "@identities").returncode == 0)
        settle(cluster)
        yield cluster


def miss_secrets(cluster: Deployment, n_secrets: int) -> None:
    """The second site misses all these secrets, so it must take them from the third place. It stays the preferred primary."""
    set_links(cluster, [set(SITES)])
    print(cluster.load("prepare", 768, n_secrets, "app/many"), flush=True)


def pause_after_backlog(cluster: Deployment) -> float:
    client, began = cluster.client(AWAY, read_timeout=2), time.monotonic()
    cluster.kill(PRIMARY)
    eventually(lambda: write(client), seconds=900, every=0.1)
    return time.monotonic() - began


def pause_with_backlog(has_witness: bool) -> float:
    with deployment(has_witness) as cluster:
        miss_secrets(cluster, BACKLOG)
        return pause_after_backlog(cluster)
