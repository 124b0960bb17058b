#!/usr/bin/python3
"""Measures a failover group of three regions whose round trips take 80 ms: its cost for a write, switchovers, failovers and a region's return.

    bench/failover_groups.py [--secrets 10000] [--seconds 1] [--turns 5]

Each region is one node on this machine. The first region has the disk to itself, and the other two run at idle priority with their files in
memory, because real regions share neither. The CPU time of a write includes its replication.
REDOUBT_BINARY names another program than build/redoubt."""
import argparse
import concurrent.futures
import itertools
import pathlib
import re
import statistics
import threading
import time
from typing import Any

import botocore.exceptions

from deployment import AWAY, OTHER, PRIMARY, REGIONS, Deployment, begin, eventually, finished, title
import groups  # deployment has put its folder on the path

ROUND_TRIP_MS = 80
GROUPED, PLAIN, REPLICATED = groups.PREFIX.rstrip("/"), "plain", "replicated"
KINDS = {PLAIN: "no replication", REPLICATED: "two ordinary replicas", GROUPED: "a group of three"}
STEADY_RATE = 500  # writes a second, as in bench/tails
WRITTEN_SECRETS = 100  # by the SDK, in turn
FAILURES = (botocore.exceptions.ClientError, botocore.exceptions.BotoCoreError)


class Regions(Deployment):
    """The other regions run only on cores that the primary and the load generator leave idle."""

    def command(self, node: str) -> list[str]:
        return (["chrt", "--idle", "0"] if node != PRIMARY else []) + super().command(node)


def set_links(cluster: Deployment, lost: str = "") -> None:
    """Delays the messages between all regions, and drops those from and to the region `lost`."""
    def link(region: str, other: str) -> dict[str, Any]:
        fault: dict[str, Any] = {"cut": True} if lost in (region, other) else {"delay_ms": ROUND_TRIP_MS // 2}
        return {"region": other, "to": fault, "from": fault}
    cluster.spoil({region: [link(region, other) for other in REGIONS if other != region] for region in REGIONS})


def row(what: str, measured: str, reference: str) -> None:
    print(f"{what:62} {measured:>12}   {reference}", flush=True)


def wait_idle(cluster: Deployment, primary: str = PRIMARY) -> None:
    """Waits until everything is replicated, so that one measurement does not pay for the one before it."""
    for region in set(REGIONS) - {primary}:
        eventually(lambda: not cluster.metric(primary, f'redoubt_replication_waiting_entries{{region="{region}"}}'), 600, every=0.1,
                   what=f"the ordinary replicas in {region}")
    groups.wait_settled(cluster, primary)
    cluster.settle()


def prepare(cluster: Deployment, secrets: int) -> list[str]:
    """Creates the secrets of each kind. Returns the ARNs that the SDK writes to."""
    groups.create(cluster)
    for folder in KINDS:
        cluster.load("prepare", 32, secrets, folder, (AWAY, OTHER) if folder == REPLICATED else ())
    for region in AWAY, OTHER:
        client = cluster.client(region)
        for folder in REPLICATED, GROUPED:
            eventually(lambda: value_of(client, f"{folder}/{secrets - 1:06}"), 600, every=0.2, what=f"the secrets in {region}")
    wait_idle(cluster)
    client = cluster.client(PRIMARY)
    return [client.describe_secret(SecretId=f"{GROUPED}/{i:06}")["ARN"] for i in range(min(secrets, WRITTEN_SECRETS))]


def value_of(client: Any, secret: str) -> str | None:
    try:
        return str(client.get_secret_value(SecretId=secret)["SecretString"])
    except FAILURES:
        return None


def cpu_us(cluster: Deployment) -> float:
    """Returns the CPU time of the primary's server, without the threads in which RocksDB flushes and compacts."""
    threads = pathlib.Path(f"/proc/{cluster.processes[PRIMARY].pid}/task").iterdir()
    return sum(int((one / "schedstat").read_text().split()[0]) for one in threads if not (one / "comm").read_text().startswith("rocksdb")) / 1000


def run_load(cluster: Deployment, connections: int, secrets: int, folder: str, seconds: float) -> tuple[int, int]:
    """Returns the writes a second and their p50 in microseconds. With 0 connections the rate is STEADY_RATE."""
    if connections == 0:
        line = f"{STEADY_RATE} /s " + finished(cluster.steady(STEADY_RATE, seconds, secrets, folder))
    else:
        line = cluster.load("put", connections, secrets, folder, seconds=seconds)
    found = re.search(r"(\d+) /s .*?p50 +(\d+) us", line)
    assert found, line
    return int(found[1]), int(found[2])


def measure_cost(cluster: Deployment, secrets: int, seconds: float, turns: int) -> None:
    for connections in 0, 1, 16:
        load = f"at full speed, connections: {connections}" if connections else f"{STEADY_RATE} a second"
        title(f"PutSecretValue in the primary region, {load}, median of {turns} turns")
        rates: dict[str, list[int]] = {folder: [] for folder in KINDS}
        medians: dict[str, list[int]] = {folder: [] for folder in KINDS}
        costs: dict[str, list[float]] = {folder: [] for folder in KINDS}
        for _, folder in itertools.product(range(turns), KINDS):
            before = cpu_us(cluster)
            turn_rate, turn_p50 = run_load(cluster, connections, secrets, folder, seconds)
            rates[folder].append(turn_rate)
            medians[folder].append(turn_p50)
            wait_idle(cluster)
            costs[folder].append((cpu_us(cluster) - before) / (turn_rate * seconds))
        for folder, kind in KINDS.items():
            rate, p50, cpu = statistics.median(rates[folder]), statistics.median(medians[folder]), statistics.median(costs[folder])
            row(f"{kind}: {rate:.0f} /s ({min(rates[folder])} to {max(rates[folder])}), CPU {cpu:.0f} us", f"p50 {p50:.0f} us",
                "the reference" if folder == PLAIN else
                f"p50 {p50 / statistics.median(medians[PLAIN]) - 1:+.0%}, rate {rate / statistics.median(rates[PLAIN]) - 1:+.0%}, "
                f"CPU {cpu / statistics.median(costs[PLAIN]) - 1:+.0%}")


def write(client: Any, arn: str) -> tuple[float, float, bool]:
    """Returns when the write began, when it ended, and whether it succeeded."""
    began = time.monotonic()
    try:
        client.put_secret_value(SecretId=arn, SecretString=str(began))
    except FAILURES:
        return began, time.monotonic(), False
    return began, time.monotonic(), True


def write_until(stop: threading.Event, client: Any, arns: list[str]) -> list[tuple[float, float, bool]]:
    writes: list[tuple[float, float, bool]] = []
    while not stop.wait(0.01):
        writes.append(write(client, arns[len(writes) % len(arns)]))
    return writes


def measure_switchovers(cluster: Deployment, arns: list[str]) -> None:
    title("three switchovers, with one writer in each region: one signing region, full ARNs, SDK retries off")
    stop, moves = threading.Event(), []
    with concurrent.futures.ThreadPoolExecutor() as pool:
        writers = [pool.submit(write_until, stop, cluster.client(PRIMARY, via=region), arns) for region in REGIONS]
        try:
            time.sleep(2)
            for target in AWAY, OTHER, PRIMARY:
                began = time.monotonic()
                assert groups.switchover(cluster, target)["is_moved"]
                moves.append((began, time.monotonic()))
                time.sleep(1)
        finally:
            stop.set()
    writes = [one for writer in writers for one in writer.result()]
    before = [end - began for began, end, _ in writes if end < moves[0][0]]
    during = [end - began for began, end, _ in writes if end >= moves[0][0]]
    row("switchover: the one command, at most", f"{max(end - began for began, end in moves):.2f} s", f"a round trip takes {ROUND_TRIP_MS} ms")
    row("switchover: longest wait of a write", f"{max(during):.2f} s", f"before the first switchover: {max(before):.2f} s")
    row("switchover: failed calls", str(sum(not is_done for _, _, is_done in writes)), f"of {len(writes)} writes")


def time_failover(cluster: Deployment, target: str, arns: list[str]) -> tuple[float, float]:
    """Returns the seconds from the start of the command to the first acknowledged write, and to the command's end. A write begins every 50 ms."""
    def fail_over() -> float:
        assert groups.failover(cluster, target)["is_moved"]
        return time.monotonic()
    client = cluster.client(PRIMARY, via=target, max_pool_connections=200)
    writes: list[concurrent.futures.Future[tuple[float, float, bool]]] = []
    with concurrent.futures.ThreadPoolExecutor(200) as pool:
        began = time.monotonic()
        command = pool.submit(fail_over)
        while not any(one.done() and one.result()[2] for one in writes):
            assert time.monotonic() < began + 60, f"{target} took no write within a minute of the failover: {command.exception()}"
            writes.append(pool.submit(write, client, arns[len(writes) % len(arns)]))
            time.sleep(0.05)
    return min(end for _, end, is_done in (one.result() for one in writes) if is_done) - began, command.result() - began


def measure_loss(cluster: Deployment, lost: str, target: str, arns: list[str], is_silent: bool) -> None:
    """The primary takes a write that it cannot send, and is killed. It comes back after the failover."""
    title(f"{lost} is lost, and {'packets to it vanish' if is_silent else 'connections to it are refused'}")
    unsent, arns = arns[0], arns[1:]
    wait_idle(cluster, lost)
    set_links(cluster, lost)
    cluster.client(PRIMARY, via=lost).put_secret_value(SecretId=unsent, SecretString="unsent")
    cluster.kill(lost)
    set_links(cluster, lost if is_silent else "")
    first_write, command = time_failover(cluster, target, arns)
    row("failover: from the command to the first write", f"{first_write:.2f} s", f"the one command took {command:.2f} s")
    cluster.client(PRIMARY, via=target).put_secret_value(SecretId=arns[0], SecretString=f"without {lost}")
    began = time.monotonic()
    cluster.start(lost)
    set_links(cluster)
    started = time.monotonic()
    client = cluster.client(PRIMARY, via=lost)
    eventually(lambda: value_of(client, arns[0]) == f"without {lost}", what=f"{lost} catches up")
    groups.wait_settled(cluster, target)
    row("return: from the start to in sync, without a command", f"{time.monotonic() - began:.2f} s", f"the start took {started - began:.2f} s")
    conflicts = [one for one in groups.command(cluster, lost, "failover-group", "conflicts")["conflicts"] if one["region"] == lost]
    row("return: conflicts kept", str(len(conflicts)), "writes that only the lost region had: 1")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--secrets", type=int, default=10000, help="in the group, and of each kind beside it")
    parser.add_argument("--seconds", type=float, default=1, help="of one measurement of the cost")
    parser.add_argument("--turns", type=int, default=5, help="of the measurements of the cost")
    options = parser.parse_args()
    begin("load", "lag")
    with Regions(REGIONS, own_disk=PRIMARY) as cluster:
        for region in REGIONS:
            cluster.config(region).write_text(cluster.config(region).read_text().replace("[node]", "[node]\nfaults = true"))
        cluster.start()
        set_links(cluster)
        began = time.monotonic()
        arns = prepare(cluster, options.secrets)
        print(f"{options.secrets} secrets of each of three kinds were created and replicated in {time.monotonic() - began:.0f} s")
        measure_cost(cluster, options.secrets, options.seconds, options.turns)
        measure_switchovers(cluster, arns)
        measure_loss(cluster, PRIMARY, AWAY, arns, is_silent=False)
        measure_loss(cluster, AWAY, PRIMARY, arns, is_silent=True)


if __name__ == "__main__":
    main()
