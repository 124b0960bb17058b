"""Redoubt and etcd in three network namespaces whose packets to each other pass through bench/wan.c, for bench/majority.py.

Clients run beside the namespaces and reach every site without delay, like a client in that site."""
import asyncio
import base64
import contextlib
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import time
import uuid
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

import botocore.auth
import botocore.awsrequest
import botocore.credentials

from deployment import REGIONS, ROOT, eventually
import groups  # deployment has put its folder on the path
from netns import Network, NetworkCluster, ip

SITES = range(len(REGIONS))
VALUE_BYTES = 200
TIMEOUT_SECONDS = 15
CONNECT_TIMES = """
import socket, sys, time
for _ in range(9):
    began = time.monotonic()
    socket.socket().connect_ex((sys.argv[1], 1))
    print(time.monotonic() - began)
"""


def enter_own_namespace() -> None:
    """Runs this program again in a network namespace without any route to the outside. The bridge to the sites is created in that namespace."""
    if os.environ.get("REDOUBT_BENCH_UNSHARED") is None:
        sys.stdout.flush()
        os.execvpe("unshare", ["unshare", "--net", sys.executable, "-B", *sys.argv], {**os.environ, "REDOUBT_BENCH_UNSHARED": "1"})
    ip("link", "set", "lo", "up")


class Wan:
    """Routes the packets between the sites of `network` through the forwarder."""

    def __init__(self, network: Network, forwarder: subprocess.Popen[str], congestion: str) -> None:
        self.network, self.forwarder = network, forwarder
        assert forwarder.stdout is not None and forwarder.stdout.readline() == "ready\n", "bench/wan did not start"
        for site in SITES:
            namespace = network.namespace(site)
            ip("link", "set", f"wan{site}", "netns", namespace)
            ip("link", "set", f"wan{site}", "txqueuelen", "10000", "up", namespace=namespace)
            for other in set(SITES) - {site}:
                ip("route", "add", f"{network.address(other)}/32", "dev", f"wan{site}", "src", network.address(site), "congctl", congestion,
                   namespace=namespace)

    def set(self, loss: float = 0, isolated: int | None = None) -> list[int]:
        """Loses this part of all packets, and every packet from and to one site.

        Returns the forwarded, lost and overflowed packets so far, and the forwarded bytes."""
        assert self.forwarder.stdin is not None and self.forwarder.stdout is not None
        print(round(loss * 1e6), 0 if isolated is None else 1 << isolated, file=self.forwarder.stdin, flush=True)
        return [int(word) for word in self.forwarder.stdout.readline().split()]

    def inside(self, site: int, *command: object) -> list[str]:
        return ["ip", "netns", "exec", self.network.namespace(site), *map(str, command)]

    def round_trip_ms(self) -> float:
        """Measures how long one site waits until another refuses a connection."""
        times = subprocess.run(self.inside(0, sys.executable, "-c", CONNECT_TIMES, self.network.address(1)), check=True, text=True,
                               stdout=subprocess.PIPE, timeout=60).stdout
        return 1000 * min(map(float, times.split()))


@contextlib.contextmanager
def wide_area_network(round_trip_ms: float, seed: int, congestion: str) -> Iterator[Wan]:
    with contextlib.closing(Network(len(SITES))) as network:
        # Real links do not slow down when the servers are busy, so the forwarder has a higher priority than the servers.
        command = ["nice", "-n", "-15", str(ROOT / "build" / "bench" / "wan"), str(round(round_trip_ms * 500)), str(seed),
                   *(f"wan{site}={network.address(site)}" for site in SITES)]
        with subprocess.Popen(command, text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as forwarder:
            yield Wan(network, forwarder, congestion)


async def post(address: tuple[str, int], path: str, body: bytes, headers: dict[str, str], parse: Callable[[bytes], Any] = json.loads) -> Any:
    """Sends one request on a connection of its own, and never repeats it. Returns the parsed body of a successful response, and otherwise None."""
    fields = {**headers, "Host": f"{address[0]}:{address[1]}", "Content-Length": str(len(body)), "Connection": "close"}
    head = f"POST {path} HTTP/1.0\r\n" + "".join(f"{name}: {value}\r\n" for name, value in fields.items()) + "\r\n"
    try:
        async with asyncio.timeout(TIMEOUT_SECONDS):
            reader, writer = await asyncio.open_connection(*address)
            with contextlib.closing(writer):
                writer.write(head.encode() + body)
                response = await reader.read()
        return parse(response.partition(b"\r\n\r\n")[2]) if response[9:12] == b"200" else None
    except (OSError, ValueError):
        return None


def cpu_seconds(pid: int) -> float:
    return sum(int(task.read_text().split()[0]) for task in pathlib.Path(f"/proc/{pid}/task").glob("*/schedstat")) / 1e9


class Load(NamedTuple):
    rate: float  # requests a second
    p50: float  # in milliseconds
    p99: float
    own_us: float  # the CPU time of a request in the site that gets it
    all_us: float


class Store:
    """A product with one server in each site. Its keys are FOLDER/000000 and so on, as bench/load names them."""
    name = folder = load_prefix = ""

    def __init__(self, wan: Wan, keys: int) -> None:
        self.wan, self.keys = wan, keys

    def key(self, number: int) -> str:
        return f"{self.folder}/{number % self.keys:06}"

    def load_environment(self, site: int) -> dict[str, str]:
        return {}

    def start_load(self, site: int, what: str, clients: int, seconds: float) -> subprocess.Popen[str]:
        command = [ROOT / "build" / "bench" / "load", *self.address(site), self.load_prefix + what, clients, seconds,
                   self.keys, VALUE_BYTES, self.folder]
        return subprocess.Popen([str(word) for word in command], env=self.load_environment(site), text=True, stdout=subprocess.PIPE)

    def load(self, site: int, what: str, clients: int, seconds: float = 0) -> Load:
        """Runs bench/load, which fails if a request fails."""
        before = [cpu_seconds(self.pid(one)) for one in SITES]
        with self.start_load(site, what, clients, seconds) as process:
            line = process.communicate()[0]
        found = re.search(r"(\d+) /s +p50 +(\d+) us +p99 +(\d+) us.* answered (\d+)", line)
        assert process.returncode == 0 and found, f"the load on {self.name} failed: {line}"
        cpu_us = [1e6 * (cpu_seconds(self.pid(one)) - before[one]) / int(found[4]) for one in SITES]
        return Load(int(found[1]), int(found[2]) / 1000, int(found[3]) / 1000, cpu_us[site], sum(cpu_us))

    def pid(self, site: int) -> int:
        raise NotImplementedError

    def address(self, site: int) -> tuple[str, int]:
        raise NotImplementedError

    async def write(self, site: int, number: int, value: str) -> Any:
        """Returns the version under which the write was acknowledged, or None."""
        raise NotImplementedError

    async def read(self, site: int, number: int, is_linearizable: bool = False, version: Any = None) -> str | None:
        """Returns None if the read fails."""
        raise NotImplementedError

    async def add_user(self, site: int) -> Any:
        """Creates a user with a new name. Returns None if that fails."""
        raise NotImplementedError

    def lead(self, site: int) -> None:
        """Makes the site the primary or leader, and waits until the other sites have caught up."""
        raise NotImplementedError

    def lead_identities(self, site: int) -> None:
        """Makes the site the one in which users change, if the product has a separate leader for them."""

    def kill(self, site: int) -> None:
        raise NotImplementedError

    def start(self, site: int) -> None:
        raise NotImplementedError

    def recover(self, site: int) -> None:
        """Does what an operator has to do in this living site after the loss of the primary."""


class Group(Store):
    """A failover group, or without options a protected account. Each request is signed for the region that receives it."""

    def __init__(self, wan: Wan, keys: int, cluster: NetworkCluster, folder: str, options: tuple[str, ...] = ()) -> None:
        super().__init__(wan, keys)
        self.cluster, self.folder, self.name = cluster, folder, " ".join(options) or "a protected account"
        self.is_automatic = not options or "--automatic" in options
        self.credentials = botocore.credentials.Credentials(cluster.access_key, cluster.secret_key)
        if options:
            groups.create(cluster, folder, folder + "/", options=options)
        else:
            groups.command(cluster, REGIONS[0], "protect", "--yes")
        self.group = folder if options else groups.command(cluster, REGIONS[0], "failover-group", "list")["groups"][0]["name"]
        self.load(0, "prepare", 256)
        self.lead(0)

    def address(self, site: int) -> tuple[str, int]:
        return self.cluster.host(REGIONS[site]), int(self.cluster.endpoint(REGIONS[site]).rpartition(":")[2])

    def pid(self, site: int) -> int:
        return int(self.cluster.processes[REGIONS[site]].pid)

    def load_environment(self, site: int) -> dict[str, str]:
        return {"AWS_ACCESS_KEY_ID": self.cluster.access_key, "AWS_SECRET_ACCESS_KEY": self.cluster.secret_key, "AWS_DEFAULT_REGION": REGIONS[site]}

    def sign(self, site: int, service: str, body: bytes, headers: dict[str, str]) -> dict[str, str]:
        request = botocore.awsrequest.AWSRequest("POST", self.cluster.endpoint(REGIONS[site]) + "/", data=body, headers=headers)
        botocore.auth.SigV4Auth(self.credentials, service, REGIONS[site]).add_auth(request)
        return dict(request.headers)

    async def call(self, site: int, operation: str, members: dict[str, str], headers: dict[str, str]) -> Any:
        body = json.dumps(members).encode()
        headers = {"X-Amz-Target": f"secretsmanager.{operation}", "Content-Type": "application/x-amz-json-1.1", **headers}
        return await post(self.address(site), "/", body, self.sign(site, "secretsmanager", body, headers))

    async def add_user(self, site: int) -> Any:
        body = f"Action=CreateUser&Version=2010-05-08&UserName={uuid.uuid4()}".encode()
        return await post(self.address(site), "/", body, self.sign(site, "iam", body, {"Content-Type": "application/x-www-form-urlencoded"}), bytes)

    async def write(self, site: int, number: int, value: str) -> Any:
        members = {"SecretId": self.key(number), "SecretString": value, "ClientRequestToken": str(uuid.uuid4())}
        response = await self.call(site, "PutSecretValue", members, {})
        return response and response["VersionId"]

    async def read(self, site: int, number: int, is_linearizable: bool = False, version: Any = None) -> str | None:
        members = {"SecretId": self.key(number), **({"VersionId": version} if version else {})}
        response = await self.call(site, "GetSecretValue", members, {"x-redoubt-consistency": "linearizable"} if is_linearizable else {})
        return str(response["SecretString"]) if response else None

    def lead(self, site: int) -> None:
        groups.wait_settled(self.cluster, REGIONS[site], self.group)
        if groups.states(self.cluster, REGIONS[site], self.group)[REGIONS[site]] != "primary":
            assert groups.switchover(self.cluster, REGIONS[site], self.group)["is_moved"]
            groups.wait_settled(self.cluster, REGIONS[site], self.group)

    def lead_identities(self, site: int) -> None:
        if groups.wait_settled(self.cluster, REGIONS[site], "@identities")["primary"] != REGIONS[site]:
            groups.command(self.cluster, REGIONS[site], "region", "move-home", REGIONS[site])
            groups.wait_settled(self.cluster, REGIONS[site], "@identities")

    def kill(self, site: int) -> None:
        self.cluster.kill(REGIONS[site])

    def start(self, site: int) -> None:
        self.cluster.start(REGIONS[site])

    def recover(self, site: int) -> None:
        if not self.is_automatic:
            assert groups.failover(self.cluster, REGIONS[site], self.group)["is_moved"]


@contextlib.contextmanager
def regions(wan: Wan) -> Iterator[NetworkCluster]:
    """Yields three running regions of one node."""
    with NetworkCluster(REGIONS, wan.network) as cluster:
        cluster.start()
        for region in REGIONS[1:]:
            groups.wait_identities(cluster, region)
        yield cluster


@contextlib.contextmanager
def redoubt(wan: Wan, keys: int) -> Iterator[tuple[Group, Group]]:
    """Yields a group with automatic failover and a group with `--acks 1`, in the same regions."""
    with regions(wan) as cluster:
        yield Group(wan, keys, cluster, "majority", ("--acks", "majority", "--automatic")), Group(wan, keys, cluster, "one", ("--acks", "1"))


def encode(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


class Etcd(Store):
    """The timeouts are etcd's defaults. Clients use the JSON gateway, which costs more than gRPC. Peers use plain TCP, which costs less than TLS."""
    name, folder, load_prefix = "etcd", "bench", "etcd-"
    CLIENT_PORT, PEER_PORT = 2379, 2380

    def __init__(self, wan: Wan, keys: int, data: pathlib.Path) -> None:
        super().__init__(wan, keys)
        self.data = data
        self.processes: dict[int, subprocess.Popen[bytes]] = {}

    def address(self, site: int) -> tuple[str, int]:
        return self.wan.network.address(site), self.CLIENT_PORT

    def pid(self, site: int) -> int:
        return self.processes[site].pid

    async def call(self, site: int, path: str, members: dict[str, Any]) -> Any:
        return await post(self.address(site), "/v3/" + path, json.dumps(members).encode(), {})

    async def write(self, site: int, number: int, value: str) -> Any:
        response = await self.call(site, "kv/put", {"key": encode(self.key(number)), "value": encode(value)})
        return response and response["header"]["revision"]

    async def read(self, site: int, number: int, is_linearizable: bool = False, version: Any = None) -> str | None:
        response = await self.call(site, "kv/range", {"key": encode(self.key(number)), "serializable": not is_linearizable, "revision": version or 0})
        return base64.b64decode(response["kvs"][0]["value"]).decode() if response and "kvs" in response else None

    async def add_user(self, site: int) -> Any:
        return await self.call(site, "auth/user/add", {"name": str(uuid.uuid4()), "options": {"no_password": True}})

    def lead(self, site: int) -> None:
        def leads() -> bool:
            states = [asyncio.run(self.call(one, "maintenance/status", {})) for one in SITES]
            if not all(states) or len({(state.get("leader"), state["raftIndex"]) for state in states}) > 1 or "leader" not in states[0]:
                return False
            ids = [state["header"]["member_id"] for state in states]
            leader = ids.index(states[0]["leader"])
            if leader != site:
                asyncio.run(self.call(leader, "maintenance/transfer-leadership", {"targetID": ids[site]}))
            return leader == site
        eventually(leads, every=0.1, what=f"etcd's leader in site {site}")
        time.sleep(0.5)  # a restarted member opens its streams to the others at intervals

    def kill(self, site: int) -> None:
        process = self.processes.pop(site)
        process.kill()
        process.wait()

    def start(self, site: int) -> None:
        peers = [f"http://{self.wan.network.address(one)}:{self.PEER_PORT}" for one in SITES]
        client = f"http://{self.wan.network.address(site)}:{self.CLIENT_PORT}"
        command = self.wan.inside(site, "etcd", "--name", f"n{site}", "--data-dir", self.data / f"n{site}", "--log-level", "error", "--pre-vote",
                                  "--listen-client-urls", client, "--advertise-client-urls", client, "--listen-peer-urls", peers[site],
                                  "--initial-advertise-peer-urls", peers[site],
                                  "--initial-cluster", ",".join(f"n{one}={url}" for one, url in enumerate(peers)))
        with open(self.data / f"n{site}.log", "ab") as log:
            self.processes[site] = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env={"PATH": os.environ["PATH"]})


@contextlib.contextmanager
def etcd(wan: Wan, keys: int) -> Iterator[Etcd]:
    if shutil.which("etcd") is None:
        sys.exit("etcd is not installed. Run scripts/deps bench, or leave etcd out with --stores.")
    with tempfile.TemporaryDirectory(prefix="redoubt-bench-") as data:
        store = Etcd(wan, keys, pathlib.Path(data))
        try:
            for site in SITES:
                store.start(site)
            store.lead(0)
            store.load(0, "prepare", 256)
            yield store
        finally:
            for site in list(store.processes):
                store.kill(site)
