"""A deployment on loopback behind a simple balancer, for the tests of docs/endpoint.md."""
import contextlib
import ipaddress
import itertools
import json
import select
import socket
import subprocess
import threading

from cryptography import x509

import groups
from certificates import Certificate
from cluster import BINARY, Cluster, eventually
from enrolment import Host
from groups import EAST
from settings import edit
from test_tls_clients import TlsCluster


class Relay(contextlib.AbstractContextManager):
    """Passes each connection to the next port of `targets`, which the test may change."""

    def __init__(self, host, targets):
        self.server, self.targets, self.turns = socket.create_server((host, 0)), targets, itertools.count()
        self.url = f"https://{host}:{self.server.getsockname()[1]}"
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self.copy, args=[self.server.accept()[0]], daemon=True).start()

    def copy(self, client):
        with contextlib.suppress(OSError, ZeroDivisionError), client:
            with socket.create_connection(("127.0.0.1", self.targets[next(self.turns) % len(self.targets)])) as node:
                while self.targets:
                    for source in select.select([client, node], [], [], 0.2)[0]:
                        if not (data := source.recv(65536)):
                            return
                        (node if source is client else client).sendall(data)

    def __exit__(self, *_):
        self.targets = []
        with contextlib.suppress(OSError):
            self.server.shutdown(socket.SHUT_RDWR)
        self.server.close()


class Company:
    """An authority with an intermediate certificate."""

    def __init__(self, folder, name="company"):
        self.folder, self.root, self.serials = folder, Certificate(f"CN={name}", is_ca=True), itertools.count()
        self.issuer = Certificate(f"CN={name} servers", self.root, is_ca=True)
        self.path, self.id = folder / f"{name}-ca.crt", self.root.x509.fingerprint(self.root.x509.signature_hash_algorithm).hex()[:16]
        self.path.write_text(self.root.pem)

    def issue(self, *hosts, has_chain=True, **options):
        """Returns the paths of a certificate and its key."""
        names = [x509.IPAddress(ipaddress.ip_address(host)) if host[0].isdigit() else x509.DNSName(host) for host in hosts]
        leaf = Certificate("CN=server", self.issuer, extensions=[x509.SubjectAlternativeName(names)], **options)
        paths = [self.folder / f"{self.path.stem}-{next(self.serials)}.{kind}" for kind in ("crt", "key")]
        paths[0].write_text(leaf.pem + (self.issuer.pem if has_chain else ""))
        paths[1].write_text(leaf.key_pem())
        return [str(path) for path in paths]


class Deployment(TlsCluster):
    """Regions of one node. The API has a certificate of its own, as after `redoubt init`. Two relays lead to all nodes."""

    def __init__(self, regions=(EAST,), **api):
        super().__init__(regions, **api)
        for region in regions:
            cert, key = self.files(region)
            subprocess.run([BINARY, "region", "api-cert", "--ca-cert", self.ca, "--ca-key", self.data / "ca.key", "--host", "localhost,127.0.0.1",
                            "--cert", cert, "--key", key], check=True)
            edit(self.config(region), api={"tls_cert": cert, "tls_key": key})
        ports = [self.port_of(region) for region in regions]
        self.old, self.new, self.company = Relay("127.0.0.2", list(ports)), Relay("127.0.0.3", list(ports)), Company(self.folder)

    def __exit__(self, *details):
        with self.old, self.new:
            return super().__exit__(*details)

    def files(self, node):
        return [self.config(node).parent / f"clients-api.{kind}" for kind in ("crt", "key")]

    def port_of(self, node):
        return int(Cluster.endpoint(self, node).rpartition(":")[2])

    def admin(self, *words, at=EAST):
        done = groups.run(self, at, *map(str, words))
        assert done.returncode == 0, done
        return done.stdout

    def refusal(self, *words, at=EAST):
        done = groups.run(self, at, *map(str, words))
        assert done.returncode == 1, done
        return done.stderr

    def findings(self):
        status = json.loads(groups.run(self, EAST, "status", "--json").stdout)
        return {row["kind"]: row for row in status["problems"] + status["notices"]}

    def publish(self, *relays):
        """Stores the public URLs, and waits until every node has found them to work."""
        def is_checked():
            status = json.loads(groups.run(self, EAST, "status", "--json").stdout)
            reports = [node["checks"]["endpoint"] for region in status["regions"] for node in region["nodes"]]
            return all(row.get("public_urls") == urls and row.get("probed") and "failing_url" not in row for row in reports)
        urls = ",".join(relay.url for relay in relays)
        self.admin("config", "set", f"api.public_url={urls}")
        eventually(is_checked, 30, 0.2, f"the check of {urls}")
        return self

    def enrol(self, name, *options):
        line = json.loads(self.admin("machine", "invite", name, "--role", "web", "--secret", "app/*", "--json", *options))["invitation"]
        host = Host(self.folder / name).enrol(line)
        self.wait_idle()
        return host

    def machines(self):
        return {row["name"]: row.get("endpoint_state") for row in json.loads(self.admin("machine", "list", "--json"))["machines"]}

    def is_ready(self, node=EAST):
        return self.health(node)[0] == 200
