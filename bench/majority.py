#!/usr/bin/python3
"""Measures a failover group with `--acks majority --automatic` in three regions, beside `--acks 1` and an etcd of three members.

    sudo bench/majority.py [--parts writes reads loss failures identities restarts] [--stores majority one etcd] [--seed N]

Each region is one node in a network namespace. Real packets between the namespaces are delayed and lost by bench/wan.c, for both products alike.
All servers and clients share this machine's cores and disk. docs/reference/performance.md has the figures.

writes      Each client waits for its write, and then sends the next one to a random secret.
reads       One client makes 25 reads, each on a new connection.
loss        The same writes, while packets are dropped in each direction.
failures    Every region gets up to 40 writes, 40 local reads and 10 linearizable reads a second, without retries. At a random moment one region is
            killed. It then refuses connections, or all its packets vanish. Each region dies in both ways as the primary, and one dies as a member.
            With --acks 1 only the first region dies. The time runs from the death until a write that began after the death is acknowledged. A call
            also counts as failed if it is still unanswered 3 s after that write. Before the dead region starts again, every acknowledged write is
            read back by its version in both living regions.
identities  One client creates 25 users at the leader. Then each region is killed while it leads, and another region gets 40 writes and 40 new
            users a second, until one of each is acknowledged.
restarts    All regions are killed, and two of them start again, once for each pair. The time runs from their start to the first acknowledged write.

REDOUBT_BINARY names another program than build/redoubt. The exit status is 1 if the majority group loses a write or fails a local read."""
import argparse
import asyncio
import dataclasses
import os
import random
import statistics
import sys
import time
from collections.abc import Awaitable, Callable, Sequence
from typing import Any

import stretched
from deployment import REGIONS, begin, title
from host import report_steal
from stretched import SITES, VALUE_BYTES, Load, Store

PARTS = "writes", "reads", "loss", "failures", "identities", "restarts"
NEED_MAJORITY = "loss", "identities", "restarts"  # these parts say nothing about a group whose writes do not wait for other regions
STORES = {"majority": "--acks majority", "one": "--acks 1", "etcd": "etcd"}
CLIENTS = 1, 16, 256, 1024
SAMPLES = 25  # calls for each latency that is measured call by call
TICK_SECONDS = 0.025  # during a failure, each site begins a write and a read this often
OUTAGE_SECONDS_MAX = 30
HOT_KEYS = 10  # the keys that are read. Redoubt commits a secret's first read of a day, so they are read once beforehand.
Figures = dict[str, float]


def latencies(call: Callable[[int], Awaitable[Any]], pause: Callable[[], float] = lambda: 0) -> list[float]:
    """Returns the sorted milliseconds of calls that follow each other. All must succeed."""
    async def run() -> list[float]:
        times = []
        for number in range(SAMPLES):
            await asyncio.sleep(pause())
            began = time.monotonic()
            assert await call(number), "a call failed although no region was lost"
            times.append(1000 * (time.monotonic() - began))
        return sorted(times)
    return asyncio.run(run())


def measure_load(store: Store, clients: int, options: argparse.Namespace, name: str) -> Figures:
    """Under loss a single client needs a longer turn, so that it meets some lost packets."""
    seconds = options.seconds * (3 if name == "loss" and clients == 1 else 1)
    turns = [store.load(0, "put", clients, seconds) for _ in range(options.turns)]
    store.lead(0)
    figures = {field: statistics.median(column) for field, column in zip(Load._fields, zip(*turns))}
    print("{:5} clients: {rate:6.0f} /s, p50 {p50:6.1f} ms, p99 {p99:6.1f} ms".format(clients, **figures),
          f"(turns: {', '.join(f'{turn.rate:.0f}' for turn in turns)} /s)", flush=True)
    return {f"{name} {clients} {field}": figure for field, figure in figures.items()}


def measure_writes(store: Store, options: argparse.Namespace, rng: random.Random) -> Figures:
    value = "0" * VALUE_BYTES
    figures: Figures = {}
    for clients in CLIENTS:
        figures |= measure_load(store, clients, options, "writes")
    # A member gets news of the other members 100 ms after a write, so many of these writes find a message in flight.
    sparse = latencies(lambda number: store.write(0, number, value), lambda: rng.uniform(0, 0.2))
    elsewhere = latencies(lambda number: store.write(1, number, value))
    return figures | {"sparse p50": statistics.median(sparse), "sparse max": sparse[-1], "elsewhere p50": statistics.median(elsewhere)}


def read_hot_keys(store: Store) -> None:
    for site in SITES:
        latencies(lambda number: store.read(site, number % HOT_KEYS))


def measure_reads(store: Store, has_linearizable: bool) -> Figures:
    read_hot_keys(store)
    figures = {"local read": statistics.median(latencies(lambda number: store.read(1, number % HOT_KEYS)))}
    for site in (0, 1) if has_linearizable else ():
        figures[f"linearizable read {site}"] = statistics.median(latencies(lambda number: store.read(site, number % HOT_KEYS, True)))
    return figures


def measure_loss(store: Store, options: argparse.Namespace) -> Figures:
    before = store.wan.set(loss=options.loss / 100)
    figures = measure_load(store, 1, options, "loss") | measure_load(store, 256, options, "loss")
    forwarded, lost, *_ = (now - then for now, then in zip(store.wan.set(), before))
    print(f"{lost} of {forwarded + lost} packets were lost")
    return figures


@dataclasses.dataclass
class Call:
    kind: str  # "write", "read" or "linearizable"
    site: int
    number: int
    began: float
    ended: float = 0
    result: Any = None  # a write's version or a read's value; None after a failure

    def value(self) -> str:
        return f"{self.began} {self.site} {self.number} ".ljust(VALUE_BYTES, "0")


class Failure:
    """Destroys one site while every site gets calls at a steady rate, whether or not the earlier calls have ended."""

    def __init__(self, store: Store, victim: int, is_silent: bool, has_linearizable: bool) -> None:
        self.store, self.victim, self.is_silent, self.has_linearizable = store, victim, is_silent, has_linearizable
        self.living = [site for site in SITES if site != victim]
        self.calls: list[Call] = []
        self.died = float("inf")

    async def perform(self, call: Call) -> None:
        self.calls.append(call)
        if call.kind == "write":
            call.result = await self.store.write(call.site, call.number, call.value())
        else:
            call.result = await self.store.read(call.site, call.number % HOT_KEYS, call.kind == "linearizable")
        call.ended = time.monotonic()

    def resumed(self) -> float | None:
        """Returns when a write that began after the death was first acknowledged."""
        return min((call.ended for call in self.calls if call.kind == "write" and call.began > self.died and call.result), default=None)

    async def destroy(self, after_seconds: float) -> None:
        await asyncio.sleep(after_seconds)
        if self.is_silent:
            self.store.wan.set(isolated=self.victim)
        died = time.monotonic()
        self.store.kill(self.victim)
        self.died = died
        await asyncio.to_thread(self.store.recover, self.living[0])

    async def run(self, after_seconds: float, first_key: int) -> None:
        """Goes on for a second after writes have resumed, and then gives the calls that have begun two more seconds."""
        tasks = [asyncio.create_task(self.destroy(after_seconds))]
        tick = 0
        while time.monotonic() < (self.resumed() or self.died + OUTAGE_SECONDS_MAX) + 1 and not (tasks[0].done() and tasks[0].exception()):
            kinds = ["write", "read"] + (["linearizable"] if self.has_linearizable and tick % 4 == 0 else [])
            for site in SITES if time.monotonic() < self.died else self.living:
                number = first_key + tick * len(SITES) + site
                tasks += [asyncio.create_task(self.perform(Call(kind, site, number, time.monotonic()))) for kind in kinds]
            tick += 1
            await asyncio.sleep(TICK_SECONDS)
        await asyncio.wait(tasks, timeout=2)  # asyncio.run cancels the rest, which count as failures
        await tasks[0]

    async def count_lost(self) -> int:
        """Counts the acknowledged writes that a living site lacks. The victim is still down, and replication gets two seconds."""
        missing = [(call, site) for call in self.calls if call.kind == "write" and call.result for site in self.living]
        for _ in range(10):
            missing = [(call, site) for call, site in missing if await self.store.read(site, call.number, version=call.result) != call.value()]
            if not missing:
                break
            await asyncio.sleep(0.2)
        return len({id(call) for call, _ in missing})

    def count(self, kind: str) -> Figures:
        calls = [call for call in self.calls if call.kind == kind and call.site != self.victim]
        return {f"{kind} calls": len(calls), f"{kind} failures": sum(call.result is None for call in calls)}


def destroy_once(store: Store, primary: int, failure: Failure, rng: random.Random) -> tuple[float, Figures]:
    """Returns the seconds without a write, and the counts. The victim starts again afterwards."""
    store.lead(primary)
    asyncio.run(failure.run(rng.uniform(1, 2), rng.randrange(store.keys)))
    outage = (failure.resumed() or float("inf")) - failure.died
    acknowledged = sum(call.kind == "write" and bool(call.result) for call in failure.calls)
    counts: Figures = {"lost": asyncio.run(failure.count_lost()), "acknowledged": acknowledged,
                       **failure.count("write"), **failure.count("read"), **failure.count("linearizable")}
    print(f"{REGIONS[failure.victim]}, {'the primary' if failure.victim == primary else 'a member'}, "
          f"{'black hole' if failure.is_silent else 'kill -9'}: next write after {outage:5.2f} s, "
          f"lost {counts['lost']} of {counts['acknowledged']}; failed in living regions: "
          + ", ".join(f"{counts[kind + ' failures']} of {counts[kind + ' calls']} {name}"
                      for kind, name in (("write", "writes"), ("read", "reads"), ("linearizable", "linearizable reads"))), flush=True)
    store.wan.set()
    store.start(failure.victim)
    return outage, counts


def measure_failures(store: Store, is_automatic: bool, turns: int, rng: random.Random) -> Figures:
    """Destroys each site while it is the primary, in both ways, and then one member. A store that needs a command loses only its first site."""
    victims = [turn % len(SITES) for turn in range(max(turns, len(SITES)))] if is_automatic else [0]
    rounds = [(site, site, is_silent) for is_silent in (False, True) for site in victims]
    outages: dict[str, list[float]] = {}
    figures: Figures = {}
    read_hot_keys(store)
    for primary, victim, is_silent in rounds + ([(0, 1, True)] if is_automatic else []):
        outage, counts = destroy_once(store, primary, Failure(store, victim, is_silent, is_automatic), rng)
        outages.setdefault("member" if victim != primary else "black hole" if is_silent else "kill", []).append(outage)
        figures |= {name: figures.get(name, 0) + count for name, count in counts.items()}
    store.lead(0)
    for name, times in outages.items():
        figures |= {f"{name} min": min(times), f"{name} p50": statistics.median(times), f"{name} max": max(times)}
    return figures


async def await_success(call: Callable[[], Awaitable[Any]], since: float) -> float:
    """Begins a call in each tick. Returns the seconds from `since` to the end of the first call that succeeds."""
    ends = []

    async def attempt() -> None:
        if await call():
            ends.append(time.monotonic() - since)
    tasks = []
    while not ends and time.monotonic() < since + OUTAGE_SECONDS_MAX:
        tasks.append(asyncio.create_task(attempt()))
        await asyncio.sleep(TICK_SECONDS)
    return min(ends, default=float("inf"))


async def write_any(store: Store, site: int) -> Any:
    """Many writes wait during an outage. They would exceed the limit on the versions of a single secret."""
    return await store.write(site, random.randrange(store.keys), "0")


def spread(name: str, times: Sequence[float]) -> Figures:
    print(f"{name}: {', '.join(f'{seconds:.2f}' for seconds in times)} s", flush=True)
    return {f"{name} min": min(times), f"{name} max": max(times)}


def measure_identities(store: Store) -> Figures:
    async def outages(site: int, died: float) -> tuple[float, float]:
        return await asyncio.gather(await_success(lambda: write_any(store, site), died), await_success(lambda: store.add_user(site), died))
    store.lead_identities(0)
    figures = {"user p50": statistics.median(latencies(lambda _: store.add_user(0)))}
    rounds = []
    for victim in SITES:
        store.lead(victim)
        store.lead_identities(victim)
        died = time.monotonic()
        store.kill(victim)
        rounds.append(asyncio.run(outages((victim + 1) % len(SITES), died)))
        store.start(victim)
    store.lead(0)
    return figures | spread("next write", [write for write, _ in rounds]) | spread("next user", [user for _, user in rounds])


def measure_restarts(store: Store) -> Figures:
    async def come_back(sites: list[int]) -> float:
        began = time.monotonic()
        starts = asyncio.gather(*(asyncio.to_thread(store.start, site) for site in sites))
        seconds = await await_success(lambda: write_any(store, sites[0]), began)
        await starts
        return seconds
    times = []
    for absent in SITES:
        store.lead(0)
        for site in SITES:
            store.kill(site)
        times.append(asyncio.run(come_back([site for site in SITES if site != absent])))
        store.start(absent)
    store.lead(0)
    return spread("power cut", times)


def measure(store: Store, kind: str, part: str, options: argparse.Namespace) -> Figures:
    rng = random.Random(options.seed)
    title(f"{STORES[kind]}: {part}")
    with report_steal():
        if part == "writes":
            return measure_writes(store, options, rng)
        if part == "reads":
            return measure_reads(store, kind != "one")
        if part in ("identities", "restarts"):
            return measure_identities(store) if part == "identities" else measure_restarts(store)
        return measure_loss(store, options) if part == "loss" else measure_failures(store, kind != "one", options.turns, rng)


def rows(round_trip_ms: float, loss: float) -> list[tuple[str, str, str, str]]:
    """Returns the label, the format of the figures, the bar and the ambition of each row."""
    latency = f"{round_trip_ms + 20:.0f} ms", f"{round_trip_ms + 5:.0f} ms"

    def load(name: str, clients: int) -> str:
        return f"{{{name} {clients} p50:.1f}} ({{{name} {clients} p99:.0f}}) ms"
    return [
        ("acknowledged writes lost", "{lost:.0f} of {acknowledged:.0f}", "0", "0"),
        ("from the primary's death to the next write, `kill -9`", "{kill p50:.2f} ({kill min:.2f} to {kill max:.2f}) s", "1.4 s", "0.7 s"),
        ("the same, black hole", "{black hole p50:.2f} ({black hole min:.2f} to {black hole max:.2f}) s", "2 s", "1.3 s"),
        ("from a member's death to the next write, black hole", "{member max:.2f} s", "10 s", "3 s"),
        ("two of three regions return from a power cut: the next write", "{power cut min:.2f} to {power cut max:.2f} s", "5 s", ""),
        ("a new user at the home: p50", "{user p50:.1f} ms", *latency),
        ("from the home's death to the next new user", "{next user min:.2f} to {next user max:.2f} s", "as the next row", ""),
        ("from the same death to the next write", "{next write min:.2f} to {next write max:.2f} s", "10 s", "3 s"),
        ("failed local reads in living regions", "{read failures:.0f} of {read calls:.0f}", "0", ""),
        ("failed linearizable reads in living regions", "{linearizable failures:.0f} of {linearizable calls:.0f}", "", ""),
        ("failed writes in living regions, without retries", "{write failures:.0f} of {write calls:.0f}", "", ""),
        *((f"a write at the primary, {clients} client{'s' * (clients > 1)}: p50 (p99)", load("writes", clients), *latency)
          for clients in CLIENTS[:3]),
        ("a write at the primary after a random pause: p50 (slowest)", "{sparse p50:.1f} ({sparse max:.0f}) ms", *latency),
        ("a write in another region: p50", "{elsewhere p50:.1f} ms", "", ""),
        ("writes a second, 256 clients (ratio to etcd)", "{writes 256 rate:,.0f} ({writes 256 ratio:.2f})", "", ""),
        ("writes a second, 1,024 clients (ratio to etcd)", "{writes 1024 rate:,.0f} ({writes 1024 ratio:.2f})", "", ""),
        ("CPU of one of those writes: the primary; all sites", "{writes 1024 own_us:.0f}; {writes 1024 all_us:.0f} µs", "", ""),
        ("a local read in another region: p50", "{local read:.1f} ms", "", ""),
        ("a linearizable read at the primary: p50", "{linearizable read 0:.1f} ms", "", ""),
        ("a linearizable read in another region: p50", "{linearizable read 1:.1f} ms", "", ""),
        (f"{loss:g} % packet loss, 1 client: p50 (p99)", load("loss", 1), "", ""),
        (f"{loss:g} % packet loss, 256 clients: p50 (p99)", load("loss", 256), "", ""),
        (f"{loss:g} % packet loss, 256 clients: writes a second (ratio to etcd)", "{loss 256 rate:,.0f} ({loss 256 ratio:.2f})", "", ""),
    ]


def print_table(results: dict[str, Figures], round_trip_ms: float, loss: float) -> None:
    def cell(form: str, figures: Figures) -> str:
        try:
            text = form.format_map(figures)
        except KeyError:
            return ""
        words = text.split()
        return "" if text == "0 of 0" else " ".join(words[2:]) if words[1:2] == ["to"] and words[0] == words[2] else text
    for figures in results.values():
        for name in [name for name in figures if name.endswith(" rate")]:
            figures[name.replace("rate", "ratio")] = figures[name] / results.get("etcd", {}).get(name, float("nan"))
    title("summary")
    print("| | " + " | ".join(name if name == "etcd" else f"`{name}`" for name in map(STORES.__getitem__, results)) + " | bar | ambition |")
    print("|---|" + "--:|" * (len(results) + 2))
    for label, form, bar, ambition in rows(round_trip_ms, loss):
        cells = [cell(form, figures).replace(" (nan)", "") for figures in results.values()]
        if any(cells):
            print(f"| {' | '.join([label, *cells, bar, ambition])} |".replace("|  ", "| "))
    print(f"\nIf each write takes a round trip, 256 clients cannot exceed {256_000 / round_trip_ms:,.0f} writes a second.")


def measure_all(stores: Sequence[tuple[str, Store]], options: argparse.Namespace, results: dict[str, Figures]) -> None:
    for part in options.parts:
        for kind, store in stores:
            if kind in results and (kind != "one" or part not in NEED_MAJORITY):
                results[kind] |= measure(store, kind, part, options)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--parts", nargs="+", choices=PARTS, default=PARTS)
    parser.add_argument("--stores", nargs="+", choices=STORES, default=list(STORES), help="`one` is the group with --acks 1")
    parser.add_argument("--seed", type=int, default=random.randrange(10**6), help="of the moments of death and of the lost packets")
    parser.add_argument("--round-trip", type=float, default=80, help="in milliseconds")
    parser.add_argument("--loss", type=float, default=1, help="the percentage of packets that the part `loss` drops in each direction")
    parser.add_argument("--congestion", default="cubic", help="TCP's congestion control between the regions; bbr slows writes under load")
    parser.add_argument("--secrets", type=int, default=5000, help="in each store")
    parser.add_argument("--seconds", type=float, default=3, help="of one turn of a load")
    parser.add_argument("--turns", type=int, default=1, help="of each load and each kind of failure; the figures are the medians")
    options = parser.parse_args()
    if os.geteuid() != 0:
        parser.error("the benchmark creates network namespaces, so run it as root")
    stretched.enter_own_namespace()
    begin("load", "wan")
    began = time.monotonic()
    results: dict[str, Figures] = {kind: {} for kind in STORES if kind in options.stores}
    with stretched.wide_area_network(options.round_trip, options.seed, options.congestion) as wan:
        round_trip_ms = wan.round_trip_ms()
        print(f"seed {options.seed}, TCP with {options.congestion}, measured round trip {round_trip_ms:.2f} ms", flush=True)
        if results.keys() - {"etcd"}:
            with stretched.redoubt(wan, options.secrets) as (majority, one):
                measure_all([("majority", majority), ("one", one)], options, results)
        if "etcd" in results:
            with stretched.etcd(wan, options.secrets) as etcd:
                measure_all([("etcd", etcd)], options, results)
        overflowed = wan.set()[2]
    print_table(results, round_trip_ms, options.loss)
    print(f"The run took {time.monotonic() - began:.0f} s. The forwarder's queue overflowed by {overflowed} packets.")
    return int(any(results.get("majority", {}).get(name) for name in ("lost", "read failures")))


if __name__ == "__main__":
    sys.exit(main())
