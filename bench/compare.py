"""Reads and writes of Redoubt beside other servers, in one run on this machine. bench/run, bench/vault and bench/group call it.

The servers take turns, one measurement each, because a shared machine is now faster and now slower. A row has the medians of the turns, and the
median and the range of Redoubt's rate divided by that of the row's server in the same turn. The generator shares the cores with what it measures.
REDOUBT_FORMER_BINARY adds another build of Redoubt."""
import argparse
import contextlib
import os
import pathlib
import random
import statistics
import subprocess
import tempfile
import time

from host import report_steal
from servers import ROOT, Etcd, Measurement, Nginx, Redoubt, Server, Vault, wait_until_calm

# So many for puts that a secret gets few versions, as in life: its record lists them all while they are young.
SECRETS = {"get": 5000, "put": 50000}


def show(operation: str, connections: int, turns: dict[str, list[Measurement]]) -> None:
    ours = turns["redoubt"]
    for name, theirs in turns.items():
        rate, cpu, p50, p99 = (statistics.median(getattr(turn, part) for turn in theirs) for part in ("rate", "cpu_us", "p50_us", "p99_us"))
        ratios = sorted(our.rate / their.rate for our, their in zip(ours, theirs))
        beside = "" if theirs is ours else f"   redoubt has {statistics.median(ratios):.2f} times its rate ({ratios[0]:.2f} to {ratios[-1]:.2f})"
        print(f"{operation} {connections:3} connections  {name:8} {rate:7.0f}/s   CPU {cpu:6.1f} us   p50 {p50:6.0f} us   p99 {p99:6.0f} us{beside}",
              flush=True)


def compare(servers: list[Server], operation: str, options: argparse.Namespace) -> None:
    servers = [server for server in servers if operation in server.requests]
    for server in servers:
        server.fill(operation, SECRETS[operation])
    for connections in options.connections:
        turns: dict[str, list[Measurement]] = {server.name: [] for server in servers}
        for _ in range(options.turns):
            for server in servers:
                wait_until_calm(servers)
                turns[server.name].append(server.measure(operation, connections, options.seconds, SECRETS[operation]))
        show(operation, connections, turns)


def sync_us(folder: pathlib.Path) -> float:
    """The median time to append 1 KiB to a file and sync it: no durable write is faster."""
    times = []
    with open(folder / "sync", "wb", buffering=0) as file:
        for _ in range(500):
            began = time.perf_counter()
            file.write(bytes(1024))
            os.fdatasync(file.fileno())
            times.append(time.perf_counter() - began)
    return statistics.median(times) * 1e6


def start(stack: contextlib.ExitStack, options: argparse.Namespace) -> list[Server]:
    folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="redoubt-bench.")))
    print(f"a sync of this disk takes {sync_us(folder):.0f} us", flush=True)
    port = 20000 + random.randrange(8000)
    servers: list[Server] = [Redoubt(stack, folder / "redoubt", port, ROOT / "build" / "redoubt", options.nodes, "redoubt")]
    if "REDOUBT_FORMER_BINARY" in os.environ:
        servers.append(Redoubt(stack, folder / "former", port + 10, pathlib.Path(os.environ["REDOUBT_FORMER_BINARY"]), options.nodes, "former"))
    if "nginx" in options.beside:
        servers.append(Nginx(stack, folder / "nginx", port + 20))
    if "etcd" in options.beside:
        servers.append(Etcd(stack, folder / "etcd", port + 30, options.nodes))
    if "vault" in options.beside:
        servers.append(Vault(stack, folder / "vault", port + 40))
    return servers


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--beside", nargs="*", choices=["nginx", "etcd", "vault"], default=[])
    parser.add_argument("--nodes", type=int, choices=[1, 3], default=1, help="of Redoubt and of etcd")
    parser.add_argument("--operations", nargs="+", choices=list(SECRETS), default=list(SECRETS))
    parser.add_argument("--connections", nargs="+", type=int, default=[1, 16, 64])
    parser.add_argument("--seconds", type=float, default=2, help="of a measurement")
    parser.add_argument("--turns", type=int, default=5)
    options = parser.parse_args()
    version = subprocess.run([ROOT / "build" / "redoubt", "version"], check=True, text=True, stdout=subprocess.PIPE).stdout.strip()
    print(f"{version}, {options.nodes} of its nodes, {os.cpu_count()} cores, Linux {os.uname().release}, {time.strftime('%F')}", flush=True)
    with contextlib.ExitStack() as stack:
        servers = start(stack, options)
        for operation in options.operations:
            with report_steal():
                compare(servers, operation, options)


if __name__ == "__main__":
    main()
