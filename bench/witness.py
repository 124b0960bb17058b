#!/usr/bin/python3
"""Measures two sites and a witness, beside two sites and a third full member in the witness's place. docs/reference/performance.md has the figures.

Each region is one node. The sites are 2 ms apart, and the third place is 80 ms from both. The nodes delay their own calls, as with `redoubt fault`.
One client writes at a time. A pause runs from the fault until a write that began after the fault is acknowledged. All servers and clients share this
machine's cores and disk. REDOUBT_BINARY names another program than build/redoubt."""
import argparse
import contextlib
import itertools
import pathlib
import re
import statistics
import time
from collections.abc import Sequence
from typing import Any

import botocore.exceptions

from deployment import AWAY, OTHER, PRIMARY, Deployment, begin, eventually, title

import groups  # deployment has put its folder on the path

NAME = "app/db"
SITES = PRIMARY, AWAY
NEAR_MS, FAR_MS = 1, 40  # in each direction
SAMPLES = 100
Figures = dict[str, str]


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


def median_write(cluster: Deployment) -> str:
    client, times = cluster.client(PRIMARY), []
    for _ in range(SAMPLES):
        began = time.monotonic()
        assert write(client), "a write has failed"
        times.append(1000 * (time.monotonic() - began))
    return f"{statistics.median(times):.1f} ms"


def pause_after_loss(cluster: Deployment, place: str, is_silent: bool) -> float:
    client = cluster.client(AWAY if place == PRIMARY else PRIMARY, read_timeout=0.5)
    assert write(client)
    if is_silent:
        set_links(cluster, [{place, other} for other in cluster.places])
    began = time.monotonic()
    cluster.kill(place)
    eventually(lambda: write(client), seconds=60, every=0)
    seconds = time.monotonic() - began
    cluster.start(place, wait=False)
    eventually(lambda: cluster.health(place)[0] != 0)
    settle(cluster)
    return seconds


def memory(cluster: Deployment, field: str) -> str:
    found = re.search(rf"{field}:\s*(\d+) kB", pathlib.Path(f"/proc/{cluster.processes[OTHER].pid}/status").read_text())
    assert found
    return f"{int(found[1]) * 1024 / 1e6:.0f} MB"


def measure_size(cluster: Deployment, n_secrets: int) -> Figures:
    """The second site misses all these secrets, so it must take them from the third place. It stays the preferred primary."""
    set_links(cluster, [set(SITES)])
    print(cluster.load("prepare", 256, n_secrets, "app/many"), flush=True)
    figures = {f"memory of the third place with {n_secrets:,} secrets": memory(cluster, "VmRSS")}
    client, began = cluster.client(AWAY, read_timeout=2), time.monotonic()
    cluster.kill(PRIMARY)
    eventually(lambda: write(client), seconds=900, every=0.1)
    return figures | {"pause if the second site lacks all of them": f"{time.monotonic() - began:.1f} s",
                      "peak memory of the third place": memory(cluster, "VmHWM")}


def measure(has_witness: bool, n_secrets: int) -> Figures:
    with Deployment(SITES if has_witness else (*SITES, OTHER), witness=OTHER if has_witness else None) as cluster:
        for config in map(cluster.config, cluster.places):
            config.write_text(config.read_text().replace("[node]", "[node]\nfaults = true"))
        cluster.start()
        set_links(cluster)
        groups.create(cluster, options=("--acks", "majority", "--automatic", "--prefer", ",".join(SITES), *["--witness", OTHER] * has_witness))
        cluster.client(PRIMARY, retries=5).create_secret(Name=NAME, SecretString="first")
        eventually(lambda: groups.run(cluster, AWAY, "failover-group", "show", "@identities").returncode == 0)
        settle(cluster)
        figures = {"a write while all run: p50": median_write(cluster)}
        set_links(cluster, [set(SITES)])
        figures["a write while the link between the sites is cut: p50"] = median_write(cluster)
        settle(cluster)
        for (place, role), is_silent in itertools.product(((PRIMARY, "primary"), (AWAY, "second site"), (OTHER, "third place")), (False, True)):
            figures[f"pause after the loss of the {role}, {'black hole' if is_silent else '`kill -9`'}"] = \
                f"{pause_after_loss(cluster, place, is_silent):.2f} s"
        return figures | measure_size(cluster, n_secrets)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--secrets", type=int, default=100_000)
    n_secrets = parser.parse_args().secrets
    begin("load")
    witness, full = measure(True, n_secrets), measure(False, n_secrets)
    title("summary")
    print("| | a witness | a full member |\n|---|--:|--:|")
    for label in witness:
        print(f"| {label} | {witness[label]} | {full[label]} |")


if __name__ == "__main__":
    main()
