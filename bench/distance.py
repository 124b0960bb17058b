#!/usr/bin/python3
"""Measures what distance costs a protected account, beside an etcd of three members: calls in another region than the primary, and idle traffic.

    sudo bench/distance.py [--parts calls idle failures backlog] [--stores redoubt etcd] [--turns N]

The regions, their network and etcd are those of bench/majority.py. docs/reference/performance.md has the figures.

calls     One client makes 25 writes and 25 linearizable reads in a region that is not the primary, each on a new connection.
idle      No client calls. The bytes between the sites include IP and TCP headers. The bytes to a disk are the pages that the server has dirtied.
failures  The primary is destroyed, as in bench/majority.py.
backlog   The second site has missed 100,000 secrets when the primary dies, as in bench/witness.py. Each turn has a new deployment.

REDOUBT_BINARY names another program than build/redoubt."""
import argparse
import os
import pathlib
import random
import re
import statistics
import time

import majority
import stretched
import two_sites
from deployment import begin, title
from stretched import SITES, VALUE_BYTES, Store

PARTS = "calls", "idle", "failures", "backlog"
SETTLE_SECONDS = 15
Turns = dict[str, list[float]]
ROWS = (("write", "a write in a region that is not the primary: p50", "{:.1f} ms"),
        ("read", "a linearizable read there: p50", "{:.1f} ms"),
        ("network", "idle: bytes a second between all three", "{:,.0f}"),
        ("disk", "idle: bytes a second to the busiest disk", "{:,.0f}"),
        ("kill", "from the primary's death to the next write, `kill -9`", "{:.2f} s"),
        ("black hole", "the same, black hole", "{:.2f} s"),
        ("witness", "the same if the new primary lacks 100,000 secrets, from a witness", "{:.1f} s"),
        ("member", "the same from a full member", "{:.1f} s"))


def measure_calls(store: Store, turns: int) -> Turns:
    def write() -> float:
        first = random.randrange(majority.HOT_KEYS, store.keys - majority.SAMPLES)
        return statistics.median(majority.latencies(lambda number: store.write(1, first + number, "0" * VALUE_BYTES)))

    def read() -> float:
        return statistics.median(majority.latencies(lambda number: store.read(1, number % majority.HOT_KEYS, True)))
    majority.read_hot_keys(store)
    return {"write": [write() for _ in range(turns)], "read": [read() for _ in range(turns)]}


def written_bytes(pid: int) -> int:
    return int(re.findall(r"^write_bytes: (\d+)", pathlib.Path(f"/proc/{pid}/io").read_text(), re.M)[0])


def measure_idle(store: Store, turns: int, seconds: float) -> Turns:
    def count() -> list[int]:
        return [store.wan.set()[3], *(written_bytes(store.pid(site)) for site in SITES)]
    figures: Turns = {"network": [], "disk": []}
    time.sleep(SETTLE_SECONDS)
    for _ in range(turns):
        before = count()
        time.sleep(seconds)
        network, *disks = ((now - then) / seconds for now, then in zip(count(), before))
        figures["network"].append(network)
        figures["disk"].append(max(disks))
    return figures


def measure_failures(store: Store, turns: int, rng: random.Random) -> Turns:
    def pause(site: int, is_silent: bool) -> float:
        seconds, counts = majority.destroy_once(store, site, majority.Failure(store, site, is_silent, True), rng)
        assert counts["lost"] == 0, "an acknowledged write was lost"
        return seconds
    return {name: [pause(turn % len(SITES), is_silent) for turn in range(turns)] for name, is_silent in (("kill", False), ("black hole", True))}


def measure(store: Store, options: argparse.Namespace) -> Turns:
    title(store.name)
    figures: Turns = {}
    if "calls" in options.parts:
        figures |= measure_calls(store, options.turns)
    if "idle" in options.parts:
        figures |= measure_idle(store, options.turns, options.idle_seconds)
    if "failures" in options.parts:
        figures |= measure_failures(store, options.turns, random.Random(options.seed))
    return figures


def print_table(results: dict[str, Turns]) -> None:
    def cell(form: str, turns: list[float]) -> str:
        number = form.partition(" ")[0]
        return f"{form.format(statistics.median(turns))} ({number.format(min(turns))} to {number.format(max(turns))})" if turns else ""
    title("summary")
    print(f"| | {' | '.join(results)} |\n|---|{'--:|' * len(results)}")
    for name, label, form in ROWS:
        if any(name in figures for figures in results.values()):
            print(f"| {label} | {' | '.join(cell(form, figures.get(name, [])) for figures in results.values())} |")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--parts", nargs="+", choices=PARTS, default=PARTS)
    parser.add_argument("--stores", nargs="+", choices=("redoubt", "etcd"), default=("redoubt", "etcd"))
    parser.add_argument("--seed", type=int, default=random.randrange(10**6), help="of the moments of death")
    parser.add_argument("--secrets", type=int, default=5000, help="in each store")
    parser.add_argument("--idle-seconds", type=float, default=40, help="of one turn; the rarest messages have this period")
    parser.add_argument("--turns", type=int, default=5, help="the figures are the medians")
    options = parser.parse_args()
    if os.geteuid() != 0:
        parser.error("the benchmark creates network namespaces, so run it as root")
    stretched.enter_own_namespace()
    begin("load", "wan")
    results: dict[str, Turns] = {name: {} for name in options.stores}
    with stretched.wide_area_network(80, options.seed, "cubic") as wan:
        print(f"seed {options.seed}, measured round trip {wan.round_trip_ms():.2f} ms", flush=True)
        if "redoubt" in results and set(options.parts) != {"backlog"}:
            with stretched.regions(wan) as cluster:
                results["redoubt"] = measure(stretched.Group(wan, options.secrets, cluster, "bench"), options)
        if "etcd" in results and set(options.parts) != {"backlog"}:
            with stretched.etcd(wan, options.secrets) as etcd:
                results["etcd"] = measure(etcd, options)
    if "redoubt" in results and "backlog" in options.parts:
        results["redoubt"] |= {name: [two_sites.pause_with_backlog(name == "witness") for _ in range(options.turns)]
                               for name in ("witness", "member")}
    print_table(results)


if __name__ == "__main__":
    main()
