"""A real HashiCorp Vault for tests, in memory and on free ports of loopback.

    with Vault() as vault:
        vault.enable("secret", version=2)
        vault.write("secret/data/app/db", {"data": {"password": "x"}})
        vault.read("secret/metadata/app/db")           # the "data" of the answer; None: nothing is there
        vault.make_token('path "secret/*" { capabilities = ["read"] }')

`Vault(seal, **environment)` keeps its data in its folder, and a key service of the kind `seal` names opens it at each start.

The program is `vault` of the PATH, or comes from conda-forge by micromamba, once a machine. Where neither is to be had the test is skipped, and
says so.
"""
import concurrent.futures
import http.client
import json
import os
import subprocess
import threading
import time

import evidence
from databases import free_port, make_certificates
from machine import lacks
from programs import find_program

START_SECONDS = 60


class Vault:
    def __init__(self, seal=None, **environment):
        self.seal_with, self.environment = seal, environment
        try:
            self.program = find_program("vault", "vault")
        except LookupError as error:
            lacks(f"HashiCorp Vault: {error}")
        self.port, self.tls_port = free_port(), free_port()
        self.address, self.tls_address = f"http://127.0.0.1:{self.port}", f"https://localhost:{self.tls_port}"
        self.folder = evidence.create("vault-")
        self.ca, self.log = self.folder / "ca.pem", self.folder / "log"
        self.process, self.token, self.key, self.connections = None, None, None, threading.local()

    def __enter__(self):
        try:
            make_certificates(self.folder)
            (self.folder / "vault.json").write_text(json.dumps({
                "storage": {"file": {"path": str(self.folder / "data")}} if self.seal_with else {"inmem": {}},
                **({"seal": self.seal_with} if self.seal_with else {}), "disable_mlock": True, "api_addr": self.address, "log_level": "warn",
                "listener": [{"tcp": {"address": f"127.0.0.1:{self.port}", "tls_disable": True}},
                             {"tcp": {"address": f"127.0.0.1:{self.tls_port}", "tls_cert_file": str(self.folder / "server.pem"),
                                      "tls_key_file": str(self.folder / "server.key")}}]}))
            self.start()
            shares = "recovery" if self.seal_with else "secret"
            made = self.call("PUT", "sys/init", {f"{shares}_shares": 1, f"{shares}_threshold": 1})
            self.token, self.key = made["root_token"], None if self.seal_with else made["keys"][0]
            self.unseal()
            return self
        except BaseException:
            self.close()
            raise

    def __exit__(self, *_):
        self.close()

    def start(self):
        """No longer than the test, however that ends."""
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(["setpriv", "--pdeathsig", "KILL", self.program, "server", f"-config={self.folder / 'vault.json'}"],
                                            stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd=self.folder,
                                            env={"PATH": os.environ["PATH"], "HOME": str(self.folder), "GOGC": "off", "GOMEMLIMIT": "1GiB",
                                                 **self.environment})
        until = time.monotonic() + START_SECONDS
        while True:
            try:
                self.call("GET", "sys/seal-status")
                return
            except OSError:
                if self.process.poll() is not None or time.monotonic() > until:
                    raise AssertionError(f"Vault does not start:\n{self.log.read_text(errors='replace')[-3000:]}") from None
                time.sleep(0.05)

    def close(self):
        if self.process is not None:
            self.process.kill()
            self.process.wait()
        evidence.discard(self.folder)

    def call(self, method, path, body=None, token=None):
        """What it answers, as JSON; None: 404. Each thread has a connection of its own."""
        connection = getattr(self.connections, "one", None)
        if connection is None:
            connection = self.connections.one = http.client.HTTPConnection("127.0.0.1", self.port, timeout=60)
        try:
            connection.request(method, f"/v1/{path}", json.dumps(body) if body is not None else None, {"X-Vault-Token": token or self.token or ""})
            answer = connection.getresponse()
            text = answer.read()
        except (OSError, http.client.HTTPException):
            connection.close()
            raise
        if answer.status == 404:
            return None
        assert answer.status // 100 == 2, f"{method} {path}: {answer.status} {text.decode()}"
        return json.loads(text) if text else {}

    def read(self, path):
        answer = self.call("GET", path)
        return answer and answer["data"]

    def write(self, path, body):
        return self.call("POST", path, body)

    def each(self, function, items):
        """The results, with a few calls at a time."""
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            return list(pool.map(function, items))

    def enable(self, mount, version):
        self.write(f"sys/mounts/{mount}", {"type": "kv", "options": {"version": str(version)}})
        until = time.monotonic() + START_SECONDS
        while version == 2:  # it is being upgraded for a moment
            try:
                self.write(f"{mount}/data/is-it-there", {"data": {}})
                self.call("DELETE", f"{mount}/metadata/is-it-there")
                return
            except AssertionError:
                if time.monotonic() > until:
                    raise
                time.sleep(0.05)

    def make_token(self, policy, **more):
        name = f"policy-{os.urandom(4).hex()}"
        self.write(f"sys/policies/acl/{name}", {"policy": policy})
        return self.write("auth/token/create", {"policies": [name], **more})["auth"]["client_token"]

    def seal(self):
        self.call("PUT", "sys/seal")

    def unseal(self):
        if self.key:
            self.call("PUT", "sys/unseal", {"key": self.key})
        until = time.monotonic() + START_SECONDS
        while True:  # it takes a moment to become active
            try:
                self.read("sys/mounts")
                return
            except AssertionError:
                if time.monotonic() > until:
                    raise
                time.sleep(0.05)
