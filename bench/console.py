#!/usr/bin/python3
"""The console in Chromium: how soon it shows secrets when there are many, beside a region with few; and what an open World page costs the server,
beside a server that nobody looks at.

    bench/console.py [SECRETS, default 100000]     after scripts/build redoubt load, and scripts/deps build chromium python3-boto3 python3-pytest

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
from cluster import BINARY, Cluster  # noqa: E402
from npm import installed_client  # noqa: E402

REGION = "us-east-1"
FEW, WATCHED_SECONDS = 100, 30


def prepare(cluster: Cluster, secrets: int, folder: str) -> None:
    subprocess.run([str(ROOT / "build" / "bench" / "load"), "127.0.0.1", str(cluster.port), "prepare", "32", "3600", str(secrets), "200", folder],
                   check=True, stdout=subprocess.DEVNULL,
                   env={**os.environ, "AWS_ACCESS_KEY_ID": cluster.access_key, "AWS_SECRET_ACCESS_KEY": cluster.secret_key})


def in_browser(cluster: Cluster, scenario: str, **more: str) -> Any:
    folder, _ = installed_client("browser")
    done = subprocess.run(["node", "console.mjs", scenario], cwd=folder, check=True, stdout=subprocess.PIPE, text=True, env={
        **os.environ, "REDOUBT": BINARY, "CONFIG": str(cluster.config(REGION)), "PICTURES": str(cluster.folder),
        "CHROMIUM": "/usr/bin/chromium", **more})
    return json.loads(done.stdout.splitlines()[0])


def processor_seconds(cluster: Cluster) -> float:
    fields = pathlib.Path(f"/proc/{cluster.processes[REGION].pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def main() -> None:
    many = int(sys.argv[1]) if len(sys.argv) > 1 else 100000
    with Cluster(regions=[REGION]) as cluster:
        cluster.start()
        prepare(cluster, FEW, "few")
        few = in_browser(cluster, "paint", LAST=f"few/{FEW - 1:06}")
        prepare(cluster, many, "many")
        print(f"{'':34}{FEW:>9} secrets{many:>11} secrets")
        for what, ms in in_browser(cluster, "paint", LAST=f"many/{many - 1:06}").items():
            print(f"{what:34}{few[what]:>14} ms{ms:>16} ms")
        time.sleep(WATCHED_SECONDS)  # lets the background work for the new secrets end
        costs = []
        for look in (lambda: time.sleep(WATCHED_SECONDS), lambda: in_browser(cluster, "watch", SECONDS=str(WATCHED_SECONDS))):
            before, began = processor_seconds(cluster), time.monotonic()
            look()
            costs.append(100 * (processor_seconds(cluster) - before) / (time.monotonic() - began))
        print(f"processor of the server: {costs[1]:.2f} % of a core with an open World page, {costs[0]:.2f} % without")


if __name__ == "__main__":
    main()
