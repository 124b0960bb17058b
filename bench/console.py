#!/usr/bin/python3
"""Measures the console in Chromium: how soon it shows and finds secrets among many, beside a region with few; how soon it finds the one failed
replica among 10,000 secrets; and what an open Overview costs the server, beside a server that nobody looks at.

    bench/console.py [SECRETS, default 100000]

First run `scripts/deps build chromium-headless-shell python3-pytest python3-boto3 python3-seccomp` and `scripts/build redoubt load`.
Everything lies in a temporary folder and is removed."""
import json
import os
import pathlib
import subprocess
import sys
import time
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parents[1]
sys.path.insert(0, str(ROOT / "tests" / "process"))
from browser_tests import browser_environment  # noqa: E402
from cluster import Cluster  # noqa: E402
from npm import installed_client  # noqa: E402

REGION = "us-east-1"
FEW, REPLICATED, WATCHED_SECONDS = 100, 10000, 30


def prepare(cluster: Cluster, secrets: int, folder: str) -> None:
    subprocess.run([str(ROOT / "build" / "bench" / "load"), "127.0.0.1", str(cluster.port), "prepare", "32", "3600", str(secrets), "200", folder],
                   check=True, stdout=subprocess.DEVNULL,
                   env={**os.environ, "AWS_ACCESS_KEY_ID": cluster.access_key, "AWS_SECRET_ACCESS_KEY": cluster.secret_key})


def in_browser(measurement: str, argument: object, cluster: Cluster | None = None) -> Any:
    folder, node = installed_client("browser")
    environment = browser_environment(CONFIG=str(cluster.config(REGION))) if cluster else browser_environment()
    return json.loads(subprocess.check_output([node, "bench.mjs", measurement, str(argument)], cwd=folder, env=environment))


def compare(few_count: int, few: dict[str, int], many_count: int, many: dict[str, int]) -> None:
    print(f"{'':34}{few_count:>9} secrets{many_count:>11} secrets")
    for what, ms in many.items():
        print(f"{what:34}{few[what]:>14} ms{ms:>16} ms")


def processor_seconds(cluster: Cluster) -> float:
    fields = pathlib.Path(f"/proc/{cluster.processes[REGION].pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def main() -> None:
    many = int(sys.argv[1]) if len(sys.argv) > 1 else 100000
    with Cluster(regions=[REGION]) as cluster:
        cluster.start()
        prepare(cluster, FEW, "few")
        few = in_browser("find", f"few/{FEW - 1:06}", cluster)
        prepare(cluster, many, "many")
        compare(FEW, few, many, in_browser("find", f"many/{many - 1:06}", cluster))
        time.sleep(WATCHED_SECONDS)  # lets the background work for the new secrets end
        costs = []
        for look in (lambda: time.sleep(WATCHED_SECONDS), lambda: in_browser("watch", WATCHED_SECONDS, cluster)):
            before, began = processor_seconds(cluster), time.monotonic()
            look()
            costs.append(100 * (processor_seconds(cluster) - before) / (time.monotonic() - began))
        print(f"processor of the server: {costs[1]:.2f} % of a core with an open Overview, {costs[0]:.2f} % without")
    print("\nThree regions with the tests' data, and further secrets that have a replica each:")
    compare(FEW, in_browser("failing", FEW), REPLICATED, in_browser("failing", REPLICATED))


if __name__ == "__main__":
    main()
