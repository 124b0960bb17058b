#!/usr/bin/python3
"""Measures two sites and a witness, beside two sites and a third full member in the witness's place. docs/reference/performance.md has the figures.

Each region is one node. The sites are 2 ms apart, and the third place is 80 ms from both. The nodes delay their own calls, as with `redoubt fault`.
One client writes at a time. A pause runs from the fault until a write that began after the fault is acknowledged. All servers and clients share this
machine's cores and disk. REDOUBT_BINARY names another program than build/redoubt."""
import argparse
import itertools
import pathlib
import re
import statistics
import time

from deployment import AWAY, OTHER, PRIMARY, Deployment, begin, eventually, title
from two_sites import BACKLOG, SITES, deployment, miss_secrets, pause_after_backlog, set_links, settle, write

SAMPLES = 100
Figures = dict[str, str]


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
    miss_secrets(cluster, n_secrets)
    return {f"memory of the third place with {n_secrets:,} secrets": memory(cluster, "VmRSS"),
            "pause if the second site lacks all of them": f"{pause_after_backlog(cluster):.1f} s",
            "peak memory of the third place": memory(cluster, "VmHWM")}


def measure(has_witness: bool, n_secrets: int) -> Figures:
    with deployment(has_witness) as cluster:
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
    parser.add_argument("--secrets", type=int, default=BACKLOG)
    n_secrets = parser.parse_args().secrets
    begin("load")
    witness, full = measure(True, n_secrets), measure(False, n_secrets)
    title("summary")
    print("| | a witness | a full member |\n|---|--:|--:|")
    for label in witness:
        print(f"| {label} | {witness[label]} | {full[label]} |")


if __name__ == "__main__":
    main()
