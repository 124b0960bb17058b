#!/usr/bin/python3
"""Measures what clients notice of a fault behind the shipped HAProxy configuration, over three regions whose round trips take 80 ms.

    bench/one_name.py [--faults kill pause cut link one-way] [--victims primary member]

Each region is one node on this machine, in a group with `--acks majority --automatic`. The clients are a current boto3 with its defaults,
and reach each region without delay. Six clients write in turn, and three read what the first one writes. A second after the fault, an access key
that three further clients use is deactivated. A program under `redoubt run --watch` gets a new value every three seconds.
The reference is the rate of the same clients before the fault. REDOUBT_BINARY names another program than build/redoubt."""
import argparse
import itertools
import pathlib
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parents[1]
subprocess.run([ROOT / "scripts" / "deps", "build", "haproxy", "python3-pytest", "python3-venv"], check=True)
sys.path.insert(0, str(ROOT / "tests" / "process"))
import current_sdk  # noqa: E402

current_sdk.use()  # the modules below import boto3

import botocore.exceptions  # noqa: E402
from deployment import AWAY, OTHER, PRIMARY, REGIONS, begin, eventually  # noqa: E402
from test_balancers import balanced  # noqa: E402
from test_group_automatic import NAME  # noqa: E402
from test_one_name import environment, program  # noqa: E402

FAULTS = "kill", "pause", "cut", "link", "one-way"
VICTIMS = {"primary": PRIMARY, "member": AWAY}
BEFORE_SECONDS, SETTLED_SECONDS, AFTER_SECONDS = 4, 10, 15
N_WRITERS = 6


def set_links(cluster: Any, cuts: set[tuple[str, str]]) -> None:
    def fault(*direction: str) -> dict[str, Any]:
        return {"cut": True} if direction in cuts else {"delay_ms": 40}
    cluster.spoil({region: [{"region": other, "to": fault(region, other), "from": fault(other, region)} for other in REGIONS if other != region]
                   for region in REGIONS})


def inject(cluster: Any, fault: str, victim: str) -> None:
    """The cut link leads from the victim to OTHER."""
    outward = {(victim, other) for other in ([OTHER] if fault == "link" else REGIONS)}
    if fault in ("kill", "pause"):
        getattr(cluster, fault)(victim)
    else:
        set_links(cluster, outward if fault == "one-way" else outward | {(target, source) for source, target in outward})


class Load:
    """All times are monotonic."""

    def __init__(self, cluster: Any) -> None:
        self.cluster, self.is_over = cluster, threading.Event()
        self.threads: list[threading.Thread] = []
        self.failures: list[Exception] = []
        self.acknowledged: list[list[float]] = [[] for _ in range(N_WRITERS)]  # a writer's value is an index of its list
        self.reads: list[tuple[float, int]] = []  # when a read of the first writer's secret began, and its value
        self.last_admitted = 0.0

    def repeat(self, step: Callable[[Any], object], pause: float = 0, **credentials: str) -> None:
        def work() -> None:
            while not self.is_over.wait(pause):
                try:
                    step(client)
                except (botocore.exceptions.ClientError, botocore.exceptions.BotoCoreError) as error:
                    if not (credentials and "UnrecognizedClient" in str(error)):
                        self.failures.append(error)
        client = self.cluster.sdk(**credentials)
        self.threads.append(threading.Thread(target=work))
        self.threads[-1].start()

    def writer(self, number: int) -> Callable[[Any], None]:
        def write(client: Any) -> None:
            client.put_secret_value(SecretId=f"app/{number}", SecretString=str(len(self.acknowledged[number])))
            self.acknowledged[number].append(time.monotonic())
        self.cluster.sdk().create_secret(Name=f"app/{number}", SecretString="-1")
        return write

    def read(self, client: Any) -> None:
        self.reads.append((time.monotonic(), int(client.get_secret_value(SecretId="app/0")["SecretString"])))

    def use_key(self, client: Any) -> None:
        began = time.monotonic()
        client.get_secret_value(SecretId=NAME)
        self.last_admitted = max(self.last_admitted, began)

    def rate(self, begin_at: float, end_at: float) -> float:
        return sum(begin_at <= moment < end_at for times in self.acknowledged for moment in times) / (end_at - begin_at)

    def staleness(self) -> float:
        """Returns for how long a value was still read after its replacement had been acknowledged."""
        times = self.acknowledged[0]
        return max([0, *(began - times[value + 1] for began, value in self.reads if value + 1 < len(times))])


def longest_gap(times: list[float]) -> float:
    return max(later - earlier for earlier, later in itertools.pairwise(sorted(times)))


def measure(fault: str, victim: str) -> str:
    with balanced("haproxy") as cluster:
        iam, load, numbers = cluster.sdk("iam"), Load(cluster), itertools.count()
        iam.create_user(UserName="ann")
        iam.attach_user_policy(UserName="ann", PolicyArn="arn:aws:iam::aws:policy/SecretsManagerReadWrite")
        key = iam.create_access_key(UserName="ann")["AccessKey"]
        writers = [load.writer(number) for number in range(N_WRITERS)]
        cluster.wait_idle()
        set_links(cluster, set())
        with program(cluster, {**environment(cluster, "balancer"), "AWS_CA_BUNDLE": str(cluster.ca)}) as started:
            eventually(started.lines)
            for write in writers:
                load.repeat(write)
            for _ in REGIONS:
                load.repeat(load.read, 0.1)
            for _ in REGIONS:
                load.repeat(load.use_key, 0.1, access_key=key["AccessKeyId"], secret_key=key["SecretAccessKey"])
            load.repeat(lambda client: client.put_secret_value(SecretId=NAME, SecretString=str(next(numbers))), 3)
            time.sleep(1 + BEFORE_SECONDS)
            struck = time.monotonic()
            inject(cluster, fault, victim)
            time.sleep(1)
            iam.update_access_key(UserName="ann", AccessKeyId=key["AccessKeyId"], Status="Inactive")
            withdrawn = time.monotonic()
            time.sleep(max(0, struck + AFTER_SECONDS - withdrawn))
            load.is_over.set()
            for thread in load.threads:
                thread.join()
            values = [int(line) for line in started.lines()[1:]]
        if fault == "pause":
            cluster.resume(victim)
    before, after = load.rate(struck - BEFORE_SECONDS, struck), load.rate(struck + SETTLED_SECONDS, struck + AFTER_SECONDS)
    return (f"{len(load.failures):6} {longest_gap(sum(load.acknowledged, [])):7.1f} s {max(map(longest_gap, load.acknowledged)):8.1f} s "
            f"{before:7.0f} /s {after / before:6.2f} {load.staleness():7.1f} s {max(0, load.last_admitted - withdrawn):7.1f} s "
            f"{sum(later < earlier for earlier, later in itertools.pairwise(values)):4} of {len(values)}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--faults", nargs="+", choices=FAULTS, default=FAULTS)
    parser.add_argument("--victims", nargs="+", choices=VICTIMS, default=list(VICTIMS))
    options = parser.parse_args()
    begin()
    print("                 failed  no write  one client  rate before  after  old value  old right  older restarts")
    for fault, victim in itertools.product(options.faults, options.victims):
        print(f"{fault:7} {victim:8}{measure(fault, VICTIMS[victim])}", flush=True)


if __name__ == "__main__":
    main()
