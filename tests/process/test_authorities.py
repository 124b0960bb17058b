"""A file of certificate authorities replaces the system's authorities, wherever Redoubt takes one."""
import http.server
import os
import shlex
import shutil
import ssl
import subprocess
import threading

import pytest

from cluster import BINARY, Cluster
from databases import make_certificates, quiet
from test_backup_targets import with_mounts


def system_trusts(ca, folder):
    """A command that starts a process for which `ca` is the system's only authority. Other processes see no change."""
    store = folder / "system-authorities"
    store.mkdir()
    shutil.copy(ca, store / "ca-certificates.crt")
    shutil.copy(ca, store / (quiet("openssl", "x509", "-hash", "-noout", "-in", ca).strip() + ".0"))
    return with_mounts(f"mount --bind {shlex.quote(str(store))} /etc/ssl/certs")


def another_authority(folder):
    """Its name differs from that of make_certificates(), because OpenSSL looks no further once it finds an issuer of the right name."""
    quiet("openssl", "req", "-x509", "-nodes", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-subj", "/CN=another authority",
          "-keyout", folder / "another.key", "-out", folder / "another.pem")
    return folder / "another.pem"


class Refuses(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.server.agents.append(self.headers["User-Agent"])
        self.send_response(403)
        self.send_header("Content-Length", "0")
        self.end_headers()

    do_POST = do_PUT = do_LIST = do_GET

    def log_message(self, *arguments):
        pass


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    """Notes the User-Agent of each request. The system's authority signed its certificate."""
    folder = tmp_path_factory.mktemp("server")
    make_certificates(folder)
    (folder / "empty.pem").touch()
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(folder / "server.pem", folder / "server.key")
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Refuses) as made:
        made.socket = context.wrap_socket(made.socket, server_side=True)
        made.url, made.begin = f"https://localhost:{made.server_address[1]}", system_trusts(folder / "ca.pem", folder)
        made.files = {"its own": folder / "ca.pem", "another": another_authority(folder), "empty": folder / "empty.pem", "none": None}
        threading.Thread(target=made.serve_forever, daemon=True).start()
        yield made
        made.shutdown()


@pytest.fixture(scope="module")
def config():
    with Cluster(["us-east-1"]) as cluster:
        yield cluster.start().config("us-east-1")


def endpoint(url, ca, config):
    return ["status", "--endpoint", url], {"AWS_CA_BUNDLE": ca}


def import_aws(url, ca, config):
    return ["import", "aws", "--config", config, "--from", url], {"AWS_CA_BUNDLE": ca}


def import_vault(url, ca, config):
    return ["import", "vault", "--config", config], {"VAULT_ADDR": url, "VAULT_TOKEN": "token", "VAULT_CACERT": ca}


def bucket(url, ca, config):
    return ["backup", "list", "--config", config, "--from", f"s3://bucket?endpoint={url}" + (f"&ca={ca}" if ca else "")], {}


def check(server, config, tmp_path, caller, file, trusted):
    arguments, variables = caller(server.url, server.files[file], config)
    inherited = {name: value for name, value in os.environ.items() if not name.startswith(("AWS_", "VAULT_", "BAO_"))}
    env = {**inherited, "HOME": str(tmp_path), "AWS_ACCESS_KEY_ID": "AKIDEXAMPLE", "AWS_SECRET_ACCESS_KEY": "example", "AWS_REGION": "us-east-1",
           **{name: str(value) for name, value in variables.items() if value}}
    server.agents = []
    done = subprocess.run([*server.begin, BINARY, *arguments], env=env, capture_output=True, text=True, timeout=60)
    assert bool(server.agents) == trusted, done.stdout + done.stderr
    assert trusted or "cert" in done.stdout + done.stderr
    assert all(str(agent).startswith("redoubt/") for agent in server.agents)


@pytest.mark.parametrize("caller", [endpoint, import_aws, import_vault, bucket])
@pytest.mark.parametrize("file, trusted", [("none", True), ("its own", True), ("another", False)])
def test_only_the_given_authorities_are_trusted(server, config, tmp_path, caller, file, trusted):
    check(server, config, tmp_path, caller, file, trusted)


@pytest.mark.parametrize("caller", [endpoint, bucket])
def test_an_empty_file_trusts_nobody(server, config, tmp_path, caller):
    check(server, config, tmp_path, caller, "empty", False)


@pytest.mark.parametrize("caller", [endpoint, import_vault, bucket])
@pytest.mark.parametrize("path", ["pki/ca-trust/extracted/pem/tls-ca-bundle.pem", "ssl/ca-bundle.pem"], ids=["RHEL", "SUSE"])
def test_the_authorities_of_other_systems_are_found(server, config, tmp_path, monkeypatch, caller, path):
    etc = tmp_path / "etc"
    (etc / path).parent.mkdir(parents=True)
    shutil.copy(server.files["its own"], etc / path)
    shutil.copy("/etc/hosts", etc)
    monkeypatch.setattr(server, "begin", with_mounts(f"mount --bind {shlex.quote(str(etc))} /etc"))
    check(server, config, tmp_path, caller, "none", True)
    check(server, config, tmp_path, caller, "another", False)
