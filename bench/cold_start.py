#!/usr/bin/python3
"""Measures a region as people deploy it: three nodes, TLS, and clients that assume a role with a web identity token.

start       A whole site starts at once. Each client connects, logs in and reads 10 secrets. Meanwhile, 16 clients that were connected before
            read every 20 ms. Redoubt gets 1,000 secrets that nobody has read today in each turn, so it has to store their LastAccessedDate.
            The reference is three Vault nodes with JWT login, which issue their default kind of token.
connect     The server's CPU time for a new connection with one read, beside nginx with the same certificate.
overload    Useful throughput at about three times the peak. First, new clients arrive too fast and give up after 3 s. The nodes share one core and
            the clients use another, so that the region is the bottleneck. Then 12,000 connected clients write too often at the leader.

The clients offer X25519, OpenSSL's default, so that the figures do not depend on the machine's OpenSSL configuration.
The servers take turns, and every figure is the median of its turns. REDOUBT_FORMER_BINARY adds another build of Redoubt."""
import argparse
import contextlib
import dataclasses
import itertools
import json
import os
import pathlib
import random
import resource
import statistics
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence

from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import padding, rsa

from deployment import begin, finished, title
from host import report_steal
from servers import REGION, ROOT, VALUE_BYTES, Certificate, Nginx, Redoubt, Server, Vault, wait_until_calm
from cluster import ACCOUNT, create_client  # servers.py has put its folder on the path
from logins import text64

ISSUER, AUDIENCE, ROLE = "cluster.test", "secrets", "bench"
SECRETS, SERVICE_ACCOUNTS, READS = 1000, 100, 10
WRITTEN_SECRETS, WRITERS, CONNECT_RATE = 50000, 12000, 800
ESTABLISHED, ESTABLISHED_MS = 16, 20
OVERLOAD_WARM_SECONDS, OVERLOAD_SECONDS = 4, 4


@dataclasses.dataclass
class Outcome:
    """The report of bench/crowd.c, and the CPU time that the server has used meanwhile."""
    seconds: float
    calls: int
    p50_us: int
    p99_us: int
    finished: int
    failed: int
    refused: int
    broken: int
    late: int
    resumed: int
    slowest_refusal_ms: int
    cpu_seconds: float = 0

    @property
    def cpu_us(self) -> float:
        """The server's CPU time for one client."""
        return self.cpu_seconds * 1e6 / max(self.finished, 1)

    @property
    def retries(self) -> int:
        return self.refused + self.broken + self.late - self.failed


class Site:
    """The certificate that all servers use, and an identity provider that has issued a token to each client."""

    def __init__(self, stack: contextlib.ExitStack, options: argparse.Namespace) -> None:
        self.stack, self.options = stack, options
        self.folder = folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="redoubt-bench.")))
        self.port = 20000 + random.randrange(8000)
        self.tls = Certificate(folder / "cert.pem", folder / "cert.pem", folder / "key.pem")
        kind = ["rsa:2048"] if options.rsa else ["ec", "-pkeyopt", "ec_paramgen_curve:P-256"]
        subprocess.run(["openssl", "req", "-x509", "-newkey", *kind, "-nodes", "-subj", "/CN=localhost", "-addext", "subjectAltName=DNS:localhost",
                        "-keyout", str(self.tls.key), "-out", str(self.tls.cert)], check=True, capture_output=True)
        self.key = rsa.generate_private_key(65537, 2048)
        self.tokens = folder / "tokens"
        self.tokens.write_text("".join(self.token(number) + "\n" for number in range(options.clients)), encoding="ascii")
        modulus = text64(self.key.public_key().public_numbers().n.to_bytes(256, "big"))
        (folder / "keys.json").write_text(json.dumps({"keys": [{"kty": "RSA", "alg": "RS256", "kid": "one", "n": modulus, "e": "AQAB"}]}))
        (folder / "providers.json").write_text(json.dumps({"providers": [
            {"issuer": f"https://{ISSUER}", "account": ACCOUNT, "audiences": [AUDIENCE], "keys": "keys.json"}]}))

    def token(self, number: int) -> str:
        now = int(time.time())
        claims = {"iss": f"https://{ISSUER}", "aud": [AUDIENCE], "sub": f"system:serviceaccount:shop:app-{number % SERVICE_ACCOUNTS}",
                  "jti": str(number), "iat": now, "nbf": now, "exp": now + 7200}
        text = ".".join(text64(json.dumps(part).encode()) for part in ({"alg": "RS256", "kid": "one"}, claims))
        return text + "." + text64(self.key.sign(text.encode(), padding.PKCS1v15(), hashes.SHA256()))

    def place(self) -> tuple[contextlib.ExitStack, pathlib.Path, int]:
        """Returns the first arguments for another server."""
        self.port += 10
        return self.stack, self.folder / str(self.port), self.port

    def regions(self, nodes: int, written: int = 0) -> list[Server]:
        programs = {"redoubt": str(ROOT / "build" / "redoubt"), "former": os.environ.get("REDOUBT_FORMER_BINARY")}
        return [self.region(Redoubt(*self.place(), pathlib.Path(program), nodes, name), written) for name, program in programs.items() if program]

    def region(self, server: Redoubt, written: int) -> Redoubt:
        """Fills the region over plain HTTP, and restarts it with TLS and the identity provider."""
        def policy(**statement: object) -> str:
            return json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", **statement}]})
        server.load("prepare", 64, 0, SECRETS * (1 + self.options.turns), VALUE_BYTES, "get")
        server.load("once", 64, 0, SECRETS, VALUE_BYTES, "get")
        if written:
            server.fill("put", written)
        iam = create_client("iam", region_name=REGION, endpoint_url=f"http://127.0.0.1:{server.port}",
                            aws_access_key_id=server.env["AWS_ACCESS_KEY_ID"], aws_secret_access_key=server.env["AWS_SECRET_ACCESS_KEY"])
        iam.create_role(RoleName=ROLE, AssumeRolePolicyDocument=policy(
            Action="sts:AssumeRoleWithWebIdentity", Principal={"Federated": f"arn:aws:iam::{ACCOUNT}:oidc-provider/{ISSUER}"},
            Condition={"StringLike": {f"{ISSUER}:sub": "system:serviceaccount:shop:*"}}))
        iam.put_role_policy(RoleName=ROLE, PolicyName="read", PolicyDocument=policy(
            Action="secretsmanager:GetSecretValue", Resource="arn:aws:secretsmanager:*:*:secret:get/*"))
        server.stop()
        for config in server.configs:
            config.write_text(config.read_text().replace("[identity]\n", f"[identity]\nweb_providers = {self.folder / 'providers.json'}\n"))
        server.start(self.tls)
        return server

    def vault(self) -> Vault:
        vault = Vault(*self.place(), 3, self.tls)
        public_key = self.key.public_key().public_bytes(serialization.Encoding.PEM, serialization.PublicFormat.SubjectPublicKeyInfo)
        vault.call("sys/policies/acl/read", {"policy": 'path "secret/data/get/*" { capabilities = ["read"] }'})
        vault.call("sys/auth/jwt", {"type": "jwt"})
        vault.call("auth/jwt/config", {"jwt_validation_pubkeys": [public_key.decode()], "bound_issuer": f"https://{ISSUER}"})
        vault.call(f"auth/jwt/role/{ROLE}", {"role_type": "jwt", "bound_audiences": [AUDIENCE], "user_claim": "sub", "bound_claims_type": "glob",
                                             "bound_claims": {"sub": "system:serviceaccount:shop:*"}, "token_policies": ["read"], "token_ttl": "1h"})
        for number in range(SECRETS):
            vault.call(f"secret/data/get/{number:06d}", {"data": {"value": "0" * VALUE_BYTES}})
        return vault

    def logging_in(self, clients: int, reads: int = READS) -> list[object]:
        return ["-n", clients, "-c", reads, "-s", SECRETS, "-t", self.tokens]


def start_crowd(server: Server, *options: object, ports: Sequence[int] = ()) -> subprocess.Popen[str]:
    product = "redoubt" if isinstance(server, Redoubt) else server.name.lower()
    command = [ROOT / "build" / "bench" / "crowd", *options, product, *(ports or server.ports)]
    return subprocess.Popen([str(word) for word in command], env=server.env, text=True, stdout=subprocess.PIPE)


def outcome_of(crowd: subprocess.Popen[str]) -> Outcome:
    return Outcome(**json.loads(finished(crowd)))


def run_crowd(server: Server, *options: object, ports: Sequence[int] = ()) -> Outcome:
    before = server.processor_seconds()
    outcome = outcome_of(start_crowd(server, *options, ports=ports))
    return dataclasses.replace(outcome, cpu_seconds=server.processor_seconds() - before)


def take_turns(site: Site, servers: Sequence[Server], measure: Callable[[Server], Sequence[Outcome]]) -> dict[str, list[Sequence[Outcome]]]:
    """Returns the outcomes of each server, as one list of turns for each outcome that `measure` returns."""
    turns: dict[str, list[Sequence[Outcome]]] = {server.name: [] for server in servers}
    for _ in range(site.options.turns):
        for server in servers:
            wait_until_calm(servers)
            turns[server.name].append(measure(server))
    return {name: list(zip(*outcomes)) for name, outcomes in turns.items()}


def median(outcomes: Sequence[Outcome], figure: str) -> float:
    return float(statistics.median(getattr(outcome, figure) for outcome in outcomes))


def spread(ratios: Iterator[float]) -> str:
    ordered = sorted(ratios)
    return f"{statistics.median(ordered):.2f} ({ordered[0]:.2f} to {ordered[-1]:.2f})"


def start(site: Site) -> Sequence[Server]:
    def measure(server: Server) -> Sequence[Outcome]:
        unread = ["-o", SECRETS * next(turns[server.name])] if isinstance(server, Redoubt) else []
        established = start_crowd(server, *site.logging_in(ESTABLISHED, 10 ** 9), "-i", ESTABLISHED_MS, "-b", 0.5)
        try:
            time.sleep(0.5)
            newcomers = run_crowd(server, *site.logging_in(clients), *unread)
        finally:
            established.terminate()
        return newcomers, outcome_of(established)
    clients = site.options.clients
    title(f"{clients} clients connect to three nodes, log in and read {READS} secrets each")
    servers = site.regions(3) + ([] if site.options.alone else [site.vault()])
    turns = {server.name: itertools.count(1) for server in servers}
    for server in servers:  # Vault creates an entity at the first login of each service account
        run_crowd(server, *site.logging_in(SERVICE_ACCOUNTS), "-m", 8)
    results = take_turns(site, servers, measure)
    for name, (newcomers, established) in results.items():
        ratios = (theirs.seconds / ours.seconds for ours, theirs in zip(results["redoubt"][0], newcomers))
        print(f"{name:8} {median(newcomers, 'seconds'):6.2f} s   server's CPU {median(newcomers, 'cpu_us') / 1e3:5.2f} ms a client"
              f"   in all turns {sum(turn.failed for turn in (*newcomers, *established))} failed calls,"
              f" {sum(turn.retries for turn in newcomers)} retries"
              f"   established clients: p50 {median(established, 'p50_us') / 1e3:.1f} ms, p99 {median(established, 'p99_us') / 1e3:.1f} ms"
              + ("" if name == "redoubt" else f"   Redoubt is {spread(ratios)} times as fast"))
    return servers


def connect(site: Site) -> Sequence[Server]:
    def measure(server: Server) -> Sequence[Outcome]:
        return [run_crowd(server, "-m", 16, "-s", SECRETS, *options) for options in kinds.values()]
    kinds: dict[str, list[object]] = {"X25519": ["-n", 2000], "resuming": ["-n", 2000, "-R"], "P-384": ["-n", 200, "-g", "P-384"]}
    title(f"a new connection with one read, 16 at a time, with {'an RSA 2048' if site.options.rsa else 'a P-256'} certificate")
    servers = site.regions(1) + [Nginx(*site.place(), site.tls)]
    results = take_turns(site, servers, measure)
    for name, outcomes in results.items():
        for kind, turns in zip(kinds, outcomes):
            ratios = (turn.cpu_us / full.cpu_us for turn, full in zip(turns, results["nginx"][0]))
            print(f"{name:8} {kind:9} CPU {median(turns, 'cpu_us'):5.0f} us, {spread(ratios)} times nginx's with X25519"
                  f"   {median(turns, 'resumed') / median(turns, 'finished'):.0%} resumed")
    return servers


@contextlib.contextmanager
def on_separate_cores(servers: Sequence[Server]) -> Iterator[None]:
    def pin(server_cores: Sequence[int], own_cores: Sequence[int]) -> None:
        for pid in (pid for server in servers for pid in server.pids):
            subprocess.run(["taskset", "--all-tasks", "--pid", "--cpu-list", ",".join(map(str, server_cores)), str(pid)], check=True,
                           stdout=subprocess.DEVNULL)
        os.sched_setaffinity(0, own_cores)
    cores = sorted(os.sched_getaffinity(0))
    pin(cores[:1], cores[1:])
    try:
        yield
    finally:
        pin(cores, cores)


def show_overload(results: dict[str, list[Sequence[Outcome]]], figure: str) -> None:
    """`figure` is the member of an outcome that counts as useful work."""
    for name, (peaks, floods) in results.items():
        peak, flood = ([getattr(turn, figure) / turn.seconds for turn in turns] for turns in (peaks, floods))
        refused, broken, late = (statistics.median(getattr(turn, kind) / turn.seconds for turn in floods) for kind in ("refused", "broken", "late"))
        print(f"{name:8} peak {statistics.median(peak):5.0f}/s   overloaded {statistics.median(flood):5.0f}/s,"
              f" {spread(b / a for a, b in zip(peak, flood))} of the peak   p99 of successful calls {median(floods, 'p99_us') / 1e3:.0f} ms"
              f"   refused {refused:.0f}/s within {median(floods, 'slowest_refusal_ms'):.0f} ms, closed {broken:.0f}/s, timed out {late:.0f}/s",
              flush=True)


def overload(site: Site) -> Sequence[Server]:
    def window(start: float) -> list[object]:
        return ["-a", 1, "-b", start + OVERLOAD_WARM_SECONDS, "-e", start + OVERLOAD_WARM_SECONDS + OVERLOAD_SECONDS]

    def arrivals(server: Server) -> Sequence[Outcome]:
        peak = run_crowd(server, *site.logging_in(10 ** 6), "-m", 128, "-b", 1, "-e", 4)
        rate = int(3 * peak.finished / peak.seconds)
        return peak, run_crowd(server, *site.logging_in(rate * (OVERLOAD_WARM_SECONDS + OVERLOAD_SECONDS)), "-r", rate, "-T", 3, *window(0))

    def writes(server: Server) -> Sequence[Outcome]:
        """A client skips the writes that are due while it waits for an answer. So more writes are scheduled than are sent."""
        writing = ["-w", "-c", 10 ** 9, "-s", WRITTEN_SECRETS]
        peak = run_crowd(server, *writing, "-n", 256, "-b", 1, "-e", 4, ports=[server.port])
        interval_ms = WRITERS / (4 * peak.calls / peak.seconds) * 1e3
        connected = WRITERS / CONNECT_RATE + 1
        return peak, run_crowd(server, *writing, "-n", WRITERS, "-r", CONNECT_RATE, "-p", connected, "-i", interval_ms, *window(connected),
                               ports=[server.port])
    servers = site.regions(3, WRITTEN_SECRETS)
    title("three times the peak of new clients")
    with on_separate_cores(servers):
        show_overload(take_turns(site, servers, arrivals), "finished")
    title("far more writes than the peak; the load is the sum of the successful and the refused ones")
    show_overload(take_turns(site, servers, writes), "calls")
    return servers


def main() -> None:
    parts = {part.__name__: part for part in (start, connect, overload)}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--parts", nargs="+", choices=list(parts), default=list(parts))
    parser.add_argument("--clients", type=int, default=5000, help="of the cold start")
    parser.add_argument("--turns", type=int, default=5)
    parser.add_argument("--rsa", action="store_true", help="use an RSA 2048 certificate instead of P-256")
    parser.add_argument("--alone", action="store_true", help="leave Vault out")
    options = parser.parse_args()
    most_files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
    subprocess.run([ROOT / "scripts" / "deps", "build", "nginx-light", "python3-boto3", "python3-cryptography"], check=True)
    begin("load", "crowd")
    with contextlib.ExitStack() as stack:
        site = Site(stack, options)
        for name in options.parts:
            with report_steal():
                for server in parts[name](site):
                    server.stop()


if __name__ == "__main__":
    main()
