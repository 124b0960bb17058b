#!/usr/bin/python3
"""Measures BrowseSecrets (docs/reference/browse.md) among many secrets, beside fetching the same secrets with ListSecrets.

Every secret has a replica, which is the expensive case, and a folder has 100 secrets. Each figure is the median of five requests. CPU is the
node's own time, and memory is the growth of its resident memory over all requests.

Run `scripts/build redoubt` first. REDOUBT_BINARY names another program to measure. All data lie in a temporary folder."""
import argparse
import json
import pathlib
import statistics
import sys
import tempfile
import time
import urllib.request
from collections.abc import Callable
from typing import Any

import botocore.credentials

TOP = pathlib.Path(__file__).resolve().parents[1]
sys.path[:0] = [str(TOP / "tests" / "process"), str(TOP / "python")]
from cluster import BINARY  # noqa: E402
from feed import credentials_of, signed  # noqa: E402
from pytest_redoubt import Redoubt  # noqa: E402

EAST, WEST = "us-east-1", "eu-west-1"
REPEATS = 5


def call(redoubt: Redoubt, credentials: Any, operation: str, **members: Any) -> Any:
    headers, body = signed(redoubt.endpoint, EAST, credentials, members, operation)
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(urllib.request.Request(redoubt.endpoint, body, headers)) as response:
        return json.load(response)


def user_with(redoubt: Redoubt, name: str, prefix: str) -> Any:
    iam = redoubt.client(service="iam")
    statement = {"Effect": "Allow", "Action": ["redoubt:BrowseSecrets", "secretsmanager:DescribeSecret"],
                 "Resource": f"arn:aws:secretsmanager:*:*:secret:{prefix}*"}
    iam.create_user(UserName=name)
    iam.put_user_policy(UserName=name, PolicyName="browse", PolicyDocument=json.dumps({"Version": "2012-10-17", "Statement": statement}))
    return credentials_of(iam.create_access_key(UserName=name)["AccessKey"])


def cpu_ms(node: pathlib.Path) -> float:
    return sum(int(path.read_text().split()[0]) for path in node.glob("task/*/schedstat")) / 1e6


def resident_mib(node: pathlib.Path) -> float:
    return int((node / "status").read_text().split("VmRSS:")[1].split()[0]) / 1024


def report(node: pathlib.Path, title: str, request: Callable[[], int], repeats: int = REPEATS) -> None:
    walls, cpus = [], []
    for _ in range(repeats):
        began, cpu = time.monotonic(), cpu_ms(node)
        found = request()
        walls.append((time.monotonic() - began) * 1000)
        cpus.append(cpu_ms(node) - cpu)
    print(f"  {title:<44}{found:>8} found{statistics.median(walls):>8.0f} ms{statistics.median(cpus):>8.0f} ms of CPU", flush=True)


def measure(redoubt: Redoubt) -> None:
    environment = redoubt.environment()
    root = botocore.credentials.Credentials(environment["AWS_ACCESS_KEY_ID"], environment["AWS_SECRET_ACCESS_KEY"])
    node = pathlib.Path("/proc") / str(next(one["pid"] for one in redoubt.faults()["nodes"] if one["node"] == EAST))

    def browse(credentials: Any, **members: Any) -> Callable[[], int]:
        return lambda: int(call(redoubt, credentials, "BrowseSecrets", **{"IncludeCounts": True, "MaxResults": 50, **members})["MatchCount"])

    def list_all() -> int:
        page = call(redoubt, root, "ListSecrets")
        found = len(page["SecretList"])
        while "NextToken" in page:
            page = call(redoubt, root, "ListSecrets", NextToken=page["NextToken"])
            found += len(page["SecretList"])
        return found

    before = resident_mib(node)
    report(node, "the first page, with all counts", browse(root))
    report(node, "the latest changes first", browse(root, SortBy="last-changed-date", SortOrder="desc"))
    report(node, "one folder", browse(root, Prefix="fleet/0042/"))
    report(node, "the header's search for a common word", browse(root, Search="fleet", SortBy="relevance", IncludeCounts=False))
    report(node, "a user who is granted one folder", browse(user_with(redoubt, "narrow", "fleet/0042/")))
    report(node, "a user who is granted all folders", browse(user_with(redoubt, "wide", "fleet/")))
    print(f"  the node has grown by {resident_mib(node) - before:.1f} MiB")
    report(node, "reference: all pages of ListSecrets", list_all, repeats=1)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("counts", nargs="*", type=int, default=[10_000, 100_000], help="the numbers of secrets")
    for count in parser.parse_args().counts:
        secret = {"value": "v", "description": "The key of a payment terminal", "tags": {"team": "retail"}, "replicas": [WEST]}
        with tempfile.NamedTemporaryFile("w", suffix=".json") as seed:
            json.dump({"secrets": {f"fleet/{i // 100:04}/terminal-{i % 100:02}": secret for i in range(count)}}, seed)
            seed.flush()
            with Redoubt.launch(program=BINARY, regions=[EAST, WEST], seed=seed.name, timeout=600) as redoubt:
                print(f"{count} secrets")
                measure(redoubt)


if __name__ == "__main__":
    main()
