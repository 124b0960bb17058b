"""The servers that bench/compare.py and bench/cold_start.py measure. Each runs on loopback, with its data in a folder of its own."""
import contextlib
import dataclasses
import json
import os
import pathlib
import ssl
import subprocess
import sys
import time
import urllib.request
from collections.abc import Sequence
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parents[1]
sys.path.insert(0, str(ROOT / "tests" / "process"))
from programs import find_program  # noqa: E402

LOAD = ROOT / "build" / "bench" / "load"
REGION = "us-east-1"
START_SECONDS = 60
VALUE_BYTES = 200


@dataclasses.dataclass
class Measurement:
    rate: float  # requests a second
    cpu_us: float  # per request, summed over the server's processes
    p50_us: float
    p99_us: float


def processor_seconds(pid: int) -> float:
    """Returns the CPU time of the process and its children."""
    fields = pathlib.Path(f"/proc/{pid}/stat").read_text(encoding="ascii").rpartition(")")[2].split()
    children = pathlib.Path(f"/proc/{pid}/task/{pid}/children")
    others = children.read_text(encoding="ascii").split() if children.exists() else []
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK") + sum(processor_seconds(int(child)) for child in others)


@dataclasses.dataclass(frozen=True)
class Certificate:
    ca: pathlib.Path
    cert: pathlib.Path
    key: pathlib.Path


def call(port: int, path: str, body: Any = None, headers: dict[str, str] | None = None, tls: Certificate | None = None) -> bytes:
    """Tries again until the server answers without an error."""
    context = ssl.create_default_context(cafile=tls.ca) if tls else None
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=context))
    url = f"https://localhost:{port}{path}" if tls else f"http://127.0.0.1:{port}{path}"
    request = urllib.request.Request(url, None if body is None else json.dumps(body).encode(), headers or {})
    until = time.monotonic() + START_SECONDS
    while True:
        try:
            with opener.open(request, timeout=START_SECONDS) as answer:
                return bytes(answer.read())
        except OSError:
            if time.monotonic() > until:
                raise
            time.sleep(0.05)


class Server:
    """`requests` names what bench/load sends for a get and for a put. A server uses the 10 ports from `port` on, and Redoubt those that lie hundreds
    above them."""
    name = ""
    requests: dict[str, str] = {}

    def __init__(self, stack: contextlib.ExitStack, folder: pathlib.Path, port: int):
        self.running, self.folder, self.port = stack.enter_context(contextlib.ExitStack()), folder, port
        self.ports = [port]  # one for each node
        self.pids: list[int] = []
        self.env: dict[str, str] = {}
        folder.mkdir()

    def run(self, *command: Any) -> None:
        with open(self.folder / "log", "ab") as log:
            process = subprocess.Popen([str(word) for word in command], stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd=self.folder,
                                       env={"PATH": os.environ["PATH"], "HOME": str(self.folder)})
        self.running.callback(process.wait)
        self.running.callback(process.terminate)
        self.pids.append(process.pid)

    def stop(self) -> None:
        self.running.close()
        self.pids = []

    def load(self, what: str, connections: int, seconds: float, *more: Any) -> list[str]:
        """The words that bench/load prints. It fails where an answer is not 200."""
        command = [str(word) for word in (LOAD, "127.0.0.1", self.port, what, connections, seconds, *more)]
        return subprocess.run(command, env=self.env, check=True, text=True, stdout=subprocess.PIPE).stdout.split()

    def processor_seconds(self) -> float:
        return sum(map(processor_seconds, self.pids))

    def fill(self, operation: str, secrets: int) -> None:
        """Makes what the operation needs."""

    def measure(self, operation: str, connections: int, seconds: float, secrets: int) -> Measurement:
        before = self.processor_seconds()
        words = self.load(self.requests[operation], connections, seconds, secrets, VALUE_BYTES, operation)
        worked = self.processor_seconds() - before
        number = {word: float(words[at + 1]) for at, word in enumerate(words) if word in ("connections", "p50", "p99", "answered")}
        return Measurement(number["connections"], worked * 1e6 / number["answered"], number["p50"], number["p99"])


def wait_until_calm(servers: Sequence[Server]) -> None:
    """A server's background work after its turn, such as compaction, must not be charged to the next server."""
    for _ in range(100):
        before = sum(server.processor_seconds() for server in servers)
        time.sleep(0.1)
        if sum(server.processor_seconds() for server in servers) - before < 0.025:
            return


class Redoubt(Server):
    """A region as `redoubt dev` sets it up: signatures, sealed values, the audit trail in a file, synced logs, TLS between nodes."""
    requests = {"get": "get", "put": "put"}

    def __init__(self, stack: contextlib.ExitStack, folder: pathlib.Path, port: int, program: pathlib.Path, nodes: int, name: str):
        super().__init__(stack, folder, port)
        self.name, data = name, folder / "data"
        subprocess.run([program, "dev", "--start", "no", "--nodes", str(nodes), "--data", data, "--port", str(port), "--regions", REGION], check=True,
                       stdout=subprocess.DEVNULL)
        self.program, self.configs = program, sorted(data.glob(f"{REGION}/**/redoubt.conf"))
        self.ports = [port + node for node in range(nodes)]
        self.start()
        key = next(line for line in (data / "credentials").read_text(encoding="ascii").splitlines() if line and not line.startswith("#")).split()
        self.env = {"AWS_ACCESS_KEY_ID": key[0], "AWS_SECRET_ACCESS_KEY": key[1]}

    def start(self, tls: Certificate | None = None) -> None:
        """Starts the nodes, and sets `port` to the leader's. With `tls`, the API has that certificate from now on."""
        for config in self.configs:
            if tls:
                config.write_text(config.read_text().replace("[api]\n", f"[api]\ntls_cert = {tls.cert}\ntls_key = {tls.key}\n"))
            self.run(self.program, "server", "--config", config)
        roles = {port: call(port, "/health", tls=tls) for port in self.ports}
        self.port = next((port for port, role in roles.items() if b"leader" in role), self.ports[0])

    def fill(self, operation: str, secrets: int) -> None:
        self.load("prepare", 64, 0, secrets, VALUE_BYTES, operation)
        if operation == "get":  # the first read of a day is a write too
            self.load("once", 64, 0, secrets, VALUE_BYTES, operation)


class Nginx(Server):
    """Two workers that serve one file and keep no log. With `tls` they speak TLS 1.3, and issue tickets as they do by default."""
    name, requests = "nginx", {"get": "file"}

    def __init__(self, stack: contextlib.ExitStack, folder: pathlib.Path, port: int, tls: Certificate | None = None):
        super().__init__(stack, folder, port)
        secure = f" ssl; ssl_protocols TLSv1.3; ssl_certificate {tls.cert}; ssl_certificate_key {tls.key}" if tls else ""
        (folder / "file").write_text("0" * VALUE_BYTES, encoding="ascii")
        (folder / "nginx.conf").write_text(f"""{"user root;" if os.geteuid() == 0 else ""}
            worker_processes 2; daemon off; pid {folder}/pid; error_log {folder}/log;
            events {{ worker_connections 1024; }}
            http {{ access_log off; keepalive_requests 100000000;
                    server {{ listen 127.0.0.1:{port}{secure}; root {folder}; }} }}""", encoding="utf-8")
        self.run("/usr/sbin/nginx", "-e", folder / "log", "-p", folder, "-c", folder / "nginx.conf")
        call(port, "/file", tls=tls)


class Etcd(Server):
    """Driven through its JSON gateway, which costs it more than gRPC would. Its peers speak plain TCP, which costs it less."""
    name, requests = "etcd", {"get": "etcd-range", "put": "etcd-put"}

    def __init__(self, stack: contextlib.ExitStack, folder: pathlib.Path, port: int, nodes: int):
        super().__init__(stack, folder, port)
        peers = [f"http://127.0.0.1:{port + 5 + node}" for node in range(nodes)]
        for node, peer in enumerate(peers):
            client = f"http://127.0.0.1:{port + node}"
            self.run(find_program("etcd", "etcd"), "--name", f"n{node}", "--data-dir", folder / f"n{node}", "--log-level", "error",
                     "--listen-client-urls", client, "--advertise-client-urls", client, "--listen-peer-urls", peer,
                     "--initial-advertise-peer-urls", peer,
                     "--initial-cluster", ",".join(f"n{other}={url}" for other, url in enumerate(peers)))
        for node in range(nodes):
            call(port + node, "/health")
        states = [json.loads(call(port + node, "/v3/maintenance/status", {})) for node in range(nodes)]
        self.port += next(node for node, state in enumerate(states) if state["leader"] == state["header"]["member_id"])

    def fill(self, operation: str, secrets: int) -> None:
        self.load("etcd-prepare", 64, 0, secrets, VALUE_BYTES, operation)


class Vault(Server):
    """Raft storage, KV version 2 and the audit device for files. Its secrets for puts are made by the first put. Several nodes need `tls`."""
    name, requests = "Vault", {"get": "vault-get", "put": "vault-put"}

    def __init__(self, stack: contextlib.ExitStack, folder: pathlib.Path, port: int, nodes: int = 1, tls: Certificate | None = None):
        super().__init__(stack, folder, port)
        self.tls, self.ports = tls, [port + node for node in range(nodes)]
        for node in range(nodes):
            self.start_node(node)
        made = json.loads(call(port, "/v1/sys/init", {"secret_shares": 1, "secret_threshold": 1}, tls=tls))
        self.env = {"VAULT_TOKEN": made["root_token"]}
        for node_port in self.ports:
            call(node_port, "/v1/sys/unseal", {"key": made["keys"][0]}, tls=tls)
        self.call("sys/mounts/secret", {"type": "kv", "options": {"version": "2"}})
        self.call("sys/audit/file", {"type": "file", "options": {"file_path": str(folder / "audit.log")}})
        self.call("secret/data/ready", {"data": {}})
        until = time.monotonic() + START_SECONDS
        while sum(server["voter"] for server in json.loads(self.call("sys/storage/raft/configuration"))["data"]["config"]["servers"]) < nodes:
            assert time.monotonic() < until, "Vault's nodes have not all become voters"
            time.sleep(0.5)

    def start_node(self, node: int) -> None:
        data, config, port = self.folder / f"raft{node}", self.folder / f"vault{node}.json", self.port + node
        data.mkdir()
        raft: dict[str, Any] = {"path": str(data), "node_id": f"n{node}"}
        listener: dict[str, Any] = {"address": f"127.0.0.1:{port}", "cluster_address": f"127.0.0.1:{port + 5}", "tls_disable": not self.tls}
        if self.tls:
            listener.update(tls_cert_file=str(self.tls.cert), tls_key_file=str(self.tls.key), tls_disable_client_certs=True)
            if node > 0:
                raft["retry_join"] = [{"leader_api_addr": f"https://localhost:{self.port}", "leader_ca_cert_file": str(self.tls.ca)}]
        config.write_text(json.dumps({
            "storage": {"raft": raft}, "disable_mlock": True, "log_level": "warn", "listener": [{"tcp": listener}],
            "api_addr": f"https://localhost:{port}" if self.tls else f"http://127.0.0.1:{port}",
            "cluster_addr": f"https://127.0.0.1:{port + 5}"}), encoding="utf-8")
        self.run(find_program("vault", "vault"), "server", f"-config={config}")

    def call(self, path: str, body: Any = None) -> bytes:
        return call(self.port, f"/v1/{path}", body, {"X-Vault-Token": self.env["VAULT_TOKEN"]}, self.tls)

    def fill(self, operation: str, secrets: int) -> None:
        if operation == "get":
            self.load("vault-prepare", 64, 0, secrets, VALUE_BYTES, operation)
