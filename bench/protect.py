#!/usr/bin/python3
"""Measures `redoubt protect` on an account that is in use: three regions of one node, 100 KMS keys and 300 users.

    bench/protect.py [--secrets N]

The secrets' names interleave, as service-7/REGION/db does. A third of them are under a customer key, and a tenth have a replica. Meanwhile a
current boto3 with its defaults reads and writes in each region. The access table has every user's reads and writes of a sample of the secrets,
signed for each region. It is taken before `protect`, after it, and after the loss of the primary.
The reference is the time in which six clients have created the secrets. REDOUBT_BINARY names another program than build/redoubt."""
import argparse
import concurrent.futures
import json
import pathlib
import random
import re
import subprocess
import sys
import threading
import time
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parents[1]
subprocess.run([ROOT / "scripts" / "deps", "build", "python3-pytest", "python3-venv"], check=True)
sys.path.insert(0, str(ROOT / "tests" / "process"))
import current_sdk  # noqa: E402

current_sdk.use()  # the modules below import boto3

import botocore.exceptions  # noqa: E402
import groups  # noqa: E402
from cluster import ACCOUNT, create_client  # noqa: E402
from deployment import AWAY, BINARY, PRIMARY, REGIONS, Deployment, begin, eventually  # noqa: E402
from key_boundaries import Site, Statement, User, allow, deny, only_in, policy  # noqa: E402

N_KEYS, N_USERS, N_CREATORS = 100, 300, 6
SAMPLE = 0, 1, 5, 10  # the numbers of secrets with and without a key and a replica
READ, WRITE = "GetSecretValue", "PutSecretValue"
Table = dict[tuple[str, str, int], set[str]]


def region_of(number: int) -> str:
    return str(REGIONS[number % len(REGIONS)])


def name_of(number: int) -> str:
    return f"service-{number // len(REGIONS)}/{region_of(number)}/db"


def statements_of(number: int, keys: dict[str, list[str]]) -> list[Statement]:
    region, secrets, any_key = region_of(number), allow("secretsmanager:*"), allow("kms:*")
    own = f"arn:aws:secretsmanager:{region}:{ACCOUNT}:secret:service-{number // len(REGIONS)}/*"
    styles = [[allow("secretsmanager:*", own), any_key],
              [allow("secretsmanager:*", own.replace(region, "*")), any_key],
              [secrets, allow("kms:*", keys[region][number % len(keys[region])])],
              [{"Effect": "Allow", "Action": "secretsmanager:*", "NotResource": own}, any_key],
              [secrets, any_key, deny("*", Condition=only_in(region))],
              [secrets, any_key, deny("*", Condition={"StringNotEquals": {"aws:RequestedRegion": region}})],
              [allow("secretsmanager:*", Condition={"StringEquals": {"secretsmanager:SecretPrimaryRegion": region}}), any_key]]
    return styles[number % len(styles)]


def create_secrets(site: Site, keys: dict[str, list[str]], n_secrets: int) -> None:
    def create(number: int) -> None:
        region, other = region_of(number), region_of(number + 1)
        members: dict[str, Any] = {"KmsKeyId": keys[region][number // 9 % len(keys[region])]} if number // 3 % 3 == 0 else {}
        if number % 10 == 0:
            members["AddReplicaRegions"] = [{"Region": other, **({"KmsKeyId": keys[other][0]} if number % 20 == 10 else {})}]
        assert site.root.outcome("CreateSecret", region, Name=name_of(number), SecretString="x" * 200, **members) == "ok"
    with concurrent.futures.ThreadPoolExecutor(N_CREATORS) as pool:
        list(pool.map(create, range(n_secrets)))


def create_user(site: Site, number: int, statements: list[Statement]) -> User:
    made = site.iam.create_user(UserName=f"user-{number}")["User"]
    site.iam.put_user_policy(UserName=made["UserName"], PolicyName="own", PolicyDocument=policy(*statements))
    key = site.iam.create_access_key(UserName=made["UserName"])["AccessKey"]
    return User(site, made["Arn"], (key["AccessKeyId"], key["SecretAccessKey"]))


def take_table(users: list[User], via: str = "") -> Table:
    def is_allowed(user: User, operation: str, number: int, signed: str) -> bool:
        def answer() -> Any:
            found = user.call(operation, signed, via, SecretId=name_of(number), **({"SecretString": "x"} if operation == WRITE else {}))
            return found.status < 500 and [found.status == 200 or found.code == "LimitExceededException"]
        return bool(eventually(answer, every=0.2)[0])

    def row(index: int) -> Table:
        return {(users[index].arn, operation, number): {signed for signed in REGIONS if is_allowed(users[index], operation, number, signed)}
                for operation in (READ, WRITE) for number in {*SAMPLE, index}}
    with concurrent.futures.ThreadPoolExecutor(N_CREATORS) as pool:
        return {cell: regions for part in pool.map(row, range(len(users))) for cell, regions in part.items()}


class Traffic:
    def __init__(self, cluster: Deployment, n_secrets: int) -> None:
        self.cluster, self.n_secrets, self.is_over = cluster, n_secrets, threading.Event()
        self.seconds: list[float] = []
        self.failures: list[Exception] = []
        self.threads = [threading.Thread(target=self.work, args=(index,)) for index in range(len(REGIONS))]
        for thread in self.threads:
            thread.start()

    def work(self, index: int) -> None:
        rng, cluster = random.Random(index), self.cluster
        client = create_client("secretsmanager", region_name=REGIONS[index], endpoint_url=cluster.endpoint(REGIONS[index]),
                               aws_access_key_id=cluster.access_key, aws_secret_access_key=cluster.secret_key)
        while not self.is_over.wait(0.02):
            name, began = name_of(rng.randrange(N_USERS + index, self.n_secrets, len(REGIONS))), time.monotonic()
            try:
                client.put_secret_value(SecretId=name, SecretString="y") if rng.random() < 0.5 else client.get_secret_value(SecretId=name)
            except (botocore.exceptions.ClientError, botocore.exceptions.BotoCoreError) as error:
                self.failures.append(error)
            self.seconds.append(time.monotonic() - began)

    def stop(self) -> None:
        self.is_over.set()
        for thread in self.threads:
            thread.join()


def protect(cluster: Deployment, *options: str) -> tuple[float, subprocess.CompletedProcess[str]]:
    began = time.monotonic()
    done = subprocess.run([BINARY, "protect", "--json", *options, "--config", cluster.config(PRIMARY)], stdin=subprocess.DEVNULL,
                          capture_output=True, text=True, timeout=3600)
    return time.monotonic() - began, done


def peak_mib(cluster: Deployment) -> int:
    texts = (pathlib.Path(f"/proc/{process.pid}/status").read_text() for process in cluster.processes.values())
    return max(int(re.findall(r"VmHWM:\s+(\d+)", text)[0]) for text in texts) // 1024


def measure(cluster: Deployment, n_secrets: int) -> bool:
    site = Site(cluster)
    keys = {region: [site.key(region) for _ in range(index, N_KEYS, len(REGIONS))] for index, region in enumerate(REGIONS)}
    users = [create_user(site, number, statements_of(number, keys)) for number in range(N_USERS)]
    began = time.monotonic()
    create_secrets(site, keys, n_secrets)
    print(f"creating {n_secrets} secrets: {time.monotonic() - began:.1f} s", flush=True)
    cluster.wait_idle()
    before = take_table(users)

    seconds, dry = protect(cluster, "--dry-run")
    plan = json.loads(dry.stdout)
    print(f"dry run: {seconds:.1f} s, {len(plan['steps'])} steps, {len(plan.get('obstacles', []))} obstacles, {len(plan['gains'])} gains", flush=True)
    traffic = Traffic(cluster, n_secrets)
    seconds, done = protect(cluster, "--grant-access", plan["grant_access"])
    traffic.stop()
    print(f"protect: {seconds:.1f} s, exit status {done.returncode}, {peak_mib(cluster)} MiB in the largest server")
    print(f"meanwhile: {len(traffic.failures)} of {len(traffic.seconds)} calls failed, and the longest took {max(traffic.seconds):.1f} s", flush=True)
    if done.returncode != 0:
        sys.exit(done.stderr)

    groups.wait_settled(cluster, PRIMARY, plan["group"])
    after, named = take_table(users), {(row["arn"], row["action"].partition(":")[2]) for row in plan["gains"]}
    unnamed = [cell for cell, regions in after.items() if before[cell] - regions or (regions and not before[cell] and cell[:2] not in named)]
    cluster.kill(PRIMARY)
    changed = [cell for cell, regions in take_table(users, AWAY).items() if regions != after[cell]]
    print(f"of {len(after)} cells of the access table, {len(unnamed)} differ without being named, and {len(changed)} differ after a failover")
    for fault in [*traffic.failures[:5], *unnamed[:5], *changed[:5]]:
        print(fault)
    return not (traffic.failures or unnamed or changed)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--secrets", type=int, default=10_000, help="at least 1,000 (default: 10,000)")
    n_secrets = max(parser.parse_args().secrets, 1000)
    begin()
    with Deployment(REGIONS) as cluster:
        is_good = measure(cluster.start().wait_idle(), n_secrets)
    sys.exit(0 if is_good else 1)


if __name__ == "__main__":
    main()
