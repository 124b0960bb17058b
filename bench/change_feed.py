#!/usr/bin/python3
"""Measures what idle watchers cost a node, and how soon they learn of a change, beside clients that poll.

Each client has a connection of its own, and signs as a session of a role that may only read. The watchers follow the wait that the node suggests,
and their waits end evenly spread over time. The reference calls GetSecretValue every 10 seconds. Then one write changes a secret that all clients
share. Memory is the growth of the node's resident memory, and CPU is the node's own time.

The part `regions` rotates secrets in three regions whose links have a delay, and measures the time from the call that moves AWSCURRENT to the event.

Run `scripts/build redoubt` first. REDOUBT_BINARY names another program to measure. All data lie in a temporary folder."""
import argparse
import concurrent.futures
import heapq
import json
import pathlib
import random
import re
import resource
import selectors
import socket
import ssl
import statistics
import subprocess
import sys
import time
from collections.abc import Callable
from typing import Any

import botocore.credentials
import botocore.session

TOP = pathlib.Path(__file__).resolve().parents[1]
sys.path[:0] = [str(TOP / "tests" / "process"), str(TOP / "python")]
from cluster import ACCOUNT, BINARY, Cluster, eventually  # noqa: E402
from feed import Rotation, Watcher, credentials_of, signed  # noqa: E402
from pytest_redoubt import Redoubt  # noqa: E402

REGION, SECRET = "us-east-1", "app/db"
OTHERS = ["eu-west-1", "ap-south-1"]
POLL_SECONDS = 10
WARM_UP_SECONDS = 125  # The short waits of the first round end in this time, and the timers of the new connections fire.
ROTATIONS = 10
PARTS = ["regions", "none", "feed", "tls", "polling"]


class Node:
    def __init__(self, cluster: Cluster, tls: bool) -> None:
        self.cluster = cluster
        self.endpoint = f"{'https' if tls else 'http'}://localhost:{cluster.port}"
        self.context = ssl.create_default_context(cafile=next(cluster.data.rglob("ca.crt"))) if tls else None
        self.root = botocore.credentials.Credentials(cluster.access_key, cluster.secret_key)

    def listens(self) -> bool:
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.cluster.port)) == 0

    def connect(self) -> socket.socket:
        plain = socket.create_connection(("127.0.0.1", self.cluster.port), timeout=60)
        plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        return self.context.wrap_socket(plain, server_hostname="localhost") if self.context else plain

    def request(self, credentials: Any, operation: str, **members: Any) -> bytes:
        headers, body = signed(self.endpoint, REGION, credentials, members, operation)
        headers.update({"Host": self.endpoint.split("//")[1], "Content-Length": len(body)})
        return ("POST / HTTP/1.1\r\n" + "".join(f"{name}: {value}\r\n" for name, value in headers.items()) + "\r\n").encode() + bytes(body)

    def call(self, credentials: Any, operation: str, **members: Any) -> Any:
        with self.connect() as connection:
            connection.sendall(self.request(credentials, operation, **members))
            return json.loads(receive(connection))

    def resident_mb(self) -> float:
        return int(pathlib.Path(f"/proc/{self.cluster.processes[REGION].pid}/statm").read_text().split()[1]) * resource.getpagesize() / 1e6

    def cpu_seconds(self) -> float:
        tasks = pathlib.Path(f"/proc/{self.cluster.processes[REGION].pid}/task").glob("*/schedstat")
        return sum(int(task.read_text().split()[0]) for task in tasks) / 1e9

    def session(self) -> Any:
        def client(service: str, key: Any) -> Any:
            return botocore.session.get_session().create_client(
                service, REGION, endpoint_url=self.endpoint, aws_access_key_id=key.access_key, aws_secret_access_key=key.secret_key,
                verify=str(next(self.cluster.data.rglob("ca.crt"))))

        def policy(**statement: Any) -> str:
            return json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", **statement}]})
        iam = client("iam", self.root)
        user = iam.create_user(UserName="bench")["User"]["Arn"]
        iam.create_role(RoleName="app", AssumeRolePolicyDocument=policy(Action="sts:AssumeRole", Principal={"AWS": user}))
        iam.put_role_policy(RoleName="app", PolicyName="read", PolicyDocument=policy(
            Action="secretsmanager:GetSecretValue", Resource=f"arn:aws:secretsmanager:*:*:secret:{SECRET}-??????"))
        sts = client("sts", credentials_of(iam.create_access_key(UserName="bench")["AccessKey"]))
        return credentials_of(sts.assume_role(RoleArn=f"arn:aws:iam::{ACCOUNT}:role/app", RoleSessionName="bench")["Credentials"])


def receive(connection: socket.socket) -> bytes:
    """Returns the body of a successful response."""
    data = b""
    while True:
        piece = connection.recv(65536)
        data += piece
        head, found, body = data.partition(b"\r\n\r\n")
        length = re.search(rb"(?i)content-length: (\d+)", head)
        if not piece or (found and length and len(body) >= int(length[1])):
            if not data.startswith(b"HTTP/1.1 200"):
                raise RuntimeError(f"The node answered {data!r}")
            return body


class Clients:
    """Sends a request on each connection, and repeats it after the response."""

    def __init__(self, node: Node, n: int, polls: bool) -> None:
        self.node, self.polls, self.session = node, polls, node.session()
        self.cursor = node.call(self.session, "WatchSecrets", SecretIdList=[SECRET])["Cursor"]
        self.wait = next((wait for wait in (20, 50, 120, 300) if n <= 20 * wait), 600)  # the node will suggest this wait
        self.signed_at, self.request = 0.0, b""
        self.selector = selectors.DefaultSelector()
        self.due: list[tuple[float, int, socket.socket]] = []
        self.before_mb = node.resident_mb()
        for i in range(n):
            connection = node.connect()
            self.selector.register(connection, selectors.EVENT_READ)
            connection.sendall(self.next_request() if polls else self.watch(random.randint(1, self.wait)))
            if i % 100 == 0:
                self.run(0)

    def watch(self, wait: int) -> bytes:
        return self.node.request(self.session, "WatchSecrets", SecretIdList=[SECRET], Cursor=self.cursor, WaitSeconds=wait)

    def next_request(self) -> bytes:
        """Clients share a signature for a second, because signing in Python would be the bottleneck."""
        if time.monotonic() > self.signed_at + 1:
            self.signed_at = time.monotonic()
            self.request = self.node.request(self.session, "GetSecretValue", SecretId=SECRET) if self.polls else self.watch(self.wait)
        return self.request

    def take(self, connection: Any, on_change: Callable[[], None]) -> None:
        body = receive(connection)
        if b'"changed"' in body or b'"Type":"Value"' in body:
            on_change()
        elif self.polls:
            heapq.heappush(self.due, (time.monotonic() + POLL_SECONDS, connection.fileno(), connection))
        else:
            answer = json.loads(body)
            self.cursor, self.wait = answer["Cursor"], max(self.wait, answer["SuggestedWaitSeconds"])
            connection.sendall(self.next_request())

    def run(self, seconds: float, on_change: Callable[[], None] = lambda: None, is_done: Callable[[], bool] = lambda: False) -> None:
        end = time.monotonic() + seconds
        while True:
            for key, _ in self.selector.select(min(seconds, 0.005)):
                self.take(key.fileobj, on_change)
            while self.due and self.due[0][0] <= time.monotonic():
                heapq.heappop(self.due)[2].sendall(self.next_request())
            if time.monotonic() >= end or is_done():
                return

    def spread_polls(self) -> None:
        self.run(1)
        self.due = sorted((time.monotonic() + random.uniform(0, POLL_SECONDS), number, connection) for _, number, connection in self.due)

    def close(self) -> None:
        for key in list(self.selector.get_map().values()):
            key.fileobj.close()  # type: ignore[union-attr]


def measure(n: int, seconds: float, polls: bool, tls: bool) -> None:
    with Cluster([REGION], options=["--tls"] if tls else []) as cluster:
        node = Node(cluster.start(wait=False), tls)
        eventually(node.listens, what="the node's start")
        time.sleep(2)  # a new region elects its leader and creates its session key
        node.call(node.root, "CreateSecret", Name=SECRET, SecretString="first", ClientRequestToken="1" * 32)
        clients = Clients(node, n, polls)
        clients.spread_polls()
        if not polls and clients.wait > WARM_UP_SECONDS:
            clients.run(WARM_UP_SECONDS)
        began, cpu = time.monotonic(), node.cpu_seconds()
        clients.run(seconds)
        percent = 100 * (node.cpu_seconds() - cpu) / (time.monotonic() - began)
        grown_mb = node.resident_mb() - clients.before_mb
        delays: list[float] = []
        began = time.monotonic()
        node.call(node.root, "PutSecretValue", SecretId=SECRET, SecretString="changed", ClientRequestToken="2" * 32)
        clients.run(60, lambda: delays.append(time.monotonic() - began), lambda: len(delays) == n)
        clients.close()
    if len(delays) < n:
        raise RuntimeError(f"Only {len(delays)} of {n} clients saw the change.")
    name = ("no clients" if n == 0 else "polling" if polls else "feed") + (", TLS" if tls else "")
    print(f"{name:16}{grown_mb:10.1f}{percent:12.2f}" + "".join(f"{delay:12.3f}" for delay in delays[n // 2:n // 2 + 1] + delays[-1:]), flush=True)


def time_rotations(redoubt: Redoubt, name: str, regions: list[str]) -> list[list[float]]:
    """Returns the delays of the events in each region."""
    env, client = redoubt.environment(), redoubt.client(REGION)
    root = botocore.credentials.Credentials(env["AWS_ACCESS_KEY_ID"], env["AWS_SECRET_ACCESS_KEY"])
    rotation = Rotation(client)
    function = redoubt.rotation_function(rotation)
    rounds = []
    with concurrent.futures.ThreadPoolExecutor(len(regions)) as pool:
        for _ in range(ROTATIONS):
            redoubt.wait()
            events = [pool.submit(Watcher(redoubt.endpoint, region, root, SecretIdList=[name]).begin().await_value) for region in regions]
            client.rotate_secret(SecretId=name, RotationLambdaARN=function)
            rounds.append([event.result() - rotation.finishing_at for event in events])
            redoubt.wait("rotated", secret=name)
    return [list(delays) for delays in zip(*rounds)]


def measure_regions(delay_ms: int) -> None:
    print(f"{f'{delay_ms} ms each way':28}{'median s':>12}{'worst s':>12}")
    with Redoubt.launch(regions=[REGION, *OTHERS], program=BINARY) as redoubt:
        for kind, acks in (("group", "1"), ("majority", "majority")):
            subprocess.run([BINARY, "failover-group", "create", kind, "--prefix", f"{kind}/", "--regions", ",".join([REGION, *OTHERS]),
                            "--acks", acks, "--endpoint", redoubt.endpoint], env=redoubt.environment(), check=True, capture_output=True)
            redoubt.wait()
            redoubt.client(REGION).create_secret(Name=f"{kind}/db", SecretString="first")
        redoubt.client(REGION).create_secret(Name="replicated/db", SecretString="first", AddReplicaRegions=[{"Region": OTHERS[0]}])
        for other in OTHERS:
            redoubt.delay(REGION, other, f"{delay_ms}ms")
        for kind in ("replicated", "group", "majority"):
            for place, delays in zip(("primary", "other region"), time_rotations(redoubt, f"{kind}/db", [REGION, OTHERS[0]])):
                print(f"{f'{kind}, {place}':28}{statistics.median(delays):12.3f}{max(delays):12.3f}", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--clients", type=int, default=10000)
    parser.add_argument("--seconds", type=float, default=30, help="of each measurement of CPU time")
    parser.add_argument("--delay-ms", type=int, default=100, help="of the links between regions, in each direction")
    parser.add_argument("--parts", nargs="+", choices=PARTS, default=PARTS)
    options = parser.parse_args()
    limit = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))
    if "regions" in options.parts:
        measure_regions(options.delay_ms)
    print(f"{options.clients:<16}{'MB':>10}{'% of a core':>12}{'median s':>12}{'last s':>12}")
    for part in options.parts:
        if part != "regions":
            measure(0 if part == "none" else options.clients, options.seconds, polls=part == "polling", tls=part == "tls")


if __name__ == "__main__":
    main()
