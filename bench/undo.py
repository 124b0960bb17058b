#!/usr/bin/python3
"""How long `redoubt backup undo` takes to bring deleted users back into a protected account of three sites, and how much memory the command needs.
Each user has an attached policy and an access key. The reference is the creation of the same users through IAM, by eight clients.

    bench/undo.py [USERS, default 3000]
"""
import concurrent.futures
import os
import pathlib
import subprocess
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "tests" / "process"))
import undoing  # noqa: E402
from cluster import BINARY, Cluster  # noqa: E402
from groups import EAST, WEST  # noqa: E402


def time_undo(cluster: Cluster, *words: str) -> str:
    began = time.monotonic()
    command = subprocess.Popen([BINARY, "backup", "undo", "identities", *words, "--yes", "--config", cluster.config(WEST)], stdout=subprocess.DEVNULL)
    _, status, usage = os.wait4(command.pid, 0)
    assert status == 0, words
    return f"{time.monotonic() - began:.1f} s, {usage.ru_maxrss // 1024} MiB"


def main() -> None:
    n_users = int(sys.argv[1]) if len(sys.argv) > 1 else 3000
    with undoing.protected() as cluster, concurrent.futures.ThreadPoolExecutor(8) as pool:
        iam = cluster.client(EAST, service="iam", retries=5)
        empty, began = undoing.moment(cluster), time.monotonic()

        def create(name: str) -> None:
            iam.create_user(UserName=name)
            iam.attach_user_policy(UserName=name, PolicyArn="arn:aws:iam::aws:policy/SecretsManagerReadWrite")
            iam.create_access_key(UserName=name)
        list(pool.map(create, [f"user{i}" for i in range(n_users)]))
        print(f"reference: creating {n_users} users through IAM: {time.monotonic() - began:.1f} s")
        full = undoing.moment(cluster)
        print(f"removing them with --remove all: {time_undo(cluster, '--at', empty, '--remove', 'all')}")
        undoing.moment(cluster)
        print(f"bringing them back: {time_undo(cluster, '--at', full)}")
        assert iam.list_access_keys(UserName=f"user{n_users - 1}")["AccessKeyMetadata"]


if __name__ == "__main__":
    main()
