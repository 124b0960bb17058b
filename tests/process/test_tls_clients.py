"""TLS as clients meet it: the AWS CLI, boto3, curl and OpenSSL's own; client certificates; and certificates that are renewed while the
server runs."""
import hashlib
import http.client
import json
import os
import re
import shutil
import signal
import socket
import ssl
import subprocess

import botocore.exceptions
import pytest

from cluster import BINARY, DOOR_OFFSETS, Cluster, eventually
from dev import Dev

REGION = "us-east-1"


class TlsCluster(Cluster):
    """Regions of one node whose API speaks TLS, with these settings of [api] besides."""

    def __init__(self, regions=(REGION,), **api):
        super().__init__(regions, options=["--tls", "yes"])
        self.ca = self.data / "ca.crt"
        lines = "".join(f"{key} = {value}\n" for key, value in api.items())
        for config in map(self.config, regions):
            config.write_text(config.read_text().replace("[api]\n", "[api]\n" + lines))

    def endpoint(self, name):
        return super().endpoint(name).replace("http://127.0.0.1", "https://localhost")

    def health(self, node, timeout=2.0):
        address = self.metrics_endpoint(node).removeprefix("http://")
        connection = http.client.HTTPConnection(address, timeout=timeout)
        try:
            connection.request("GET", "/health")
            answer = connection.getresponse()
            return answer.status, json.loads(answer.read())
        except (OSError, http.client.HTTPException):
            return 0, {}
        finally:
            connection.close()

    def client(self, region=REGION, **kwargs):
        os.environ["AWS_CA_BUNDLE"] = str(self.ca)
        try:
            return super().client(region, **kwargs)
        finally:
            del os.environ["AWS_CA_BUNDLE"]

    def certificate(self, name, authority="ca"):
        """A new pair, of this deployment's authority or another one: (certificate, key)."""
        ca, pair = [self.data / f"{authority}.{end}" for end in ("crt", "key")], [self.folder / f"{name}.{end}" for end in ("crt", "key")]
        if not ca[0].exists():
            subprocess.run([BINARY, "region", "ca", "--cert", ca[0], "--key", ca[1]], check=True, timeout=60, stdout=subprocess.DEVNULL)
        subprocess.run([BINARY, "region", "cert", "--ca-cert", ca[0], "--ca-key", ca[1], "--region", REGION, "--cert", pair[0],
                        "--key", pair[1]], check=True, timeout=60)
        return pair

    def s_client(self, *options):
        """What OpenSSL's client says; it ends with its input."""
        host = self.endpoint(REGION).removeprefix("https://")
        done = subprocess.run(["openssl", "s_client", "-connect", host, "-CAfile", self.ca, "-verify_return_error", *options],
                              stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=30)
        return done.returncode, done.stdout + done.stderr

    def curl(self, *options, path="/health"):
        """(exit status, HTTP status, HTTP version)"""
        done = subprocess.run(["curl", "-sS", "--cacert", self.ca, "-o", os.devnull, "-w", "%{http_code} %{http_version}", *options,
                               self.endpoint(REGION) + path], capture_output=True, text=True, timeout=30)
        status, version = done.stdout.split()
        return done.returncode, int(status), version

    def connect(self):
        """A connection that stays, and the digest of the certificate that it was shown."""
        connection = http.client.HTTPSConnection(self.endpoint(REGION).removeprefix("https://"), timeout=20,
                                                 context=ssl.create_default_context(cafile=str(self.ca)))
        connection.connect()
        return connection, hashlib.sha256(connection.sock.getpeercert(binary_form=True)).hexdigest()


def ask(connection):
    connection.request("GET", "/livez")
    answer = connection.getresponse()
    answer.read()
    return answer.status


@pytest.fixture(scope="module")
def usual():
    with TlsCluster() as cluster:
        yield cluster.start()


def whoami(config, **variables):
    return subprocess.run([BINARY, "whoami", "--config", config], env=variables, capture_output=True, text=True, timeout=60)


@pytest.mark.parametrize("listener, hosts", [("127.0.0.1", "DNS:localhost"), ("0.0.0.0", "DNS:localhost"),
                                             ("0.0.0.0", "DNS:elsewhere.invalid,IP:127.0.0.1"), ("127.0.0.1", "DNS:elsewhere.invalid")])
def test_a_command_on_a_node_accepts_a_foreign_certificate(listener, hosts):
    with TlsCluster() as cluster:
        config, certificate, key = cluster.config(REGION), cluster.folder / "company.crt", cluster.folder / "company.key"
        subprocess.run(["openssl", "req", "-x509", "-nodes", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-subj", "/O=company",
                        "-addext", f"subjectAltName={hosts}", "-out", certificate, "-keyout", key], check=True, capture_output=True, timeout=60)
        text = config.read_text().replace("tls_cert = node.crt", f"tls_cert = {certificate}").replace("tls_key = node.key", f"tls_key = {key}")
        port = cluster.endpoint(REGION).rpartition(":")[2]
        assert f"listen = 127.0.0.1:{port}\n" in text
        config.write_text(text.replace(f"listen = 127.0.0.1:{port}\n", f"listen = {listener}:{port}\n"))
        cluster.start()
        assert ":root" in whoami(config).stdout
        assert ":root" in whoami(config, AWS_CA_BUNDLE=str(certificate)).stdout
        assert "not from a trusted CA" in whoami(config, AWS_CA_BUNDLE=str(cluster.ca)).stderr


def test_a_command_on_a_node_takes_a_foreign_authority_from_the_environment():
    with TlsCluster() as cluster:
        config, (certificate, key) = cluster.config(REGION), cluster.certificate("company", authority="other")
        text = config.read_text().replace("tls_cert = node.crt", f"tls_cert = {certificate}")
        config.write_text(text.replace("tls_key = node.key", f"tls_key = {key}\nurl = {cluster.endpoint(REGION)}"))
        cluster.start()
        assert "not from a trusted CA" in whoami(config).stderr
        assert ":root" in whoami(config, AWS_CA_BUNDLE=str(cluster.data / "other.crt")).stdout


def test_clients(usual):
    client = usual.client()
    client.create_secret(Name="over/tls", SecretString="v")
    assert client.get_secret_value(SecretId="over/tls")["SecretString"] == "v"
    environment = {**usual.environment(), "AWS_CA_BUNDLE": str(usual.ca)}
    done = subprocess.run(["/usr/bin/aws", "--endpoint-url", usual.endpoint(REGION), "--region", REGION, "--output", "json", "secretsmanager",
                           "get-secret-value", "--secret-id", "over/tls"], env=environment, capture_output=True, text=True, timeout=120)
    assert done.returncode == 0 and json.loads(done.stdout)["SecretString"] == "v", done.stderr
    for options in [], ["--http2"], ["--http1.0"], ["--no-alpn"]:
        assert usual.curl(*options)[:2] == (0, 200), options
    assert usual.curl("--http2")[2] == "1.1"  # asked for, not had
    assert usual.curl("--tls-max", "1.1")[0] != 0


def test_without_trust_there_is_no_client(usual):
    with pytest.raises(botocore.exceptions.SSLError):
        Cluster.client(usual, REGION).list_secrets()


def test_handshakes(usual):
    code, said = usual.s_client("-alpn", "h2,http/1.1")
    assert code == 0 and "TLSv1.3" in said and "ALPN protocol: http/1.1" in said and "Verify return code: 0 (ok)" in said, said
    assert "No client certificate CA names sent" in said
    code, said = usual.s_client("-alpn", "h2")
    assert code != 0 and "no application protocol" in said, said
    failed = 'redoubt_http_handshakes_failed_total{door="api"}'
    before = usual.metric(REGION, failed)
    usual.s_client("-alpn", "h2")
    assert before >= 1 and eventually(lambda: usual.metric(REGION, failed) == before + 1, what="a handshake is counted")


def test_a_setting_refuses_older_clients():
    with TlsCluster(tls_min_version="1.3") as cluster:
        cluster.start()
        code, said = cluster.s_client("-tls1_2")
        assert code != 0 and "protocol version" in said, said
        assert "TLSv1.3" in cluster.s_client()[1]


def test_older_clients():
    with TlsCluster() as cluster:
        cluster.start()
        assert "TLSv1.3" in cluster.s_client()[1]
        code, said = cluster.s_client("-tls1_2")
        assert code == 0 and re.search(r"New, TLSv1.2, Cipher is ECDHE-ECDSA-(AES\d+-GCM|CHACHA20)", said), said
        for old in ["-cipher", "ECDHE-ECDSA-AES128-SHA256"], ["-cipher", "AES128-SHA"]:  # no authenticated mode, no forward secrecy
            assert cluster.s_client("-tls1_2", *old)[0] != 0, old
        assert cluster.s_client("-tls1_1", "-cipher", "ALL:@SECLEVEL=0")[0] != 0
        assert cluster.curl("--tls-max", "1.2") == (0, 200, "1.1")


@pytest.mark.parametrize("rule", ["required", "optional"])
def test_client_certificates(rule):
    with TlsCluster(tls_client_ca="../ca.crt", tls_client_cert=rule) as cluster:
        cluster.start()
        good, strange = cluster.certificate("good"), cluster.certificate("strange", authority="other")
        client = cluster.client(client_cert=tuple(map(str, good)))
        client.create_secret(Name="with/both", SecretString="v")
        # It is no signature, and this one's name makes nobody a region either.
        assert cluster.curl("--cert", good[0], "--key", good[1], "-d", "{}", path="/")[1] in (400, 403)
        with pytest.raises(botocore.exceptions.ClientError) as raised:
            cluster.client(client_cert=tuple(map(str, good)), secret_key="wrong").get_secret_value(SecretId="with/both")
        assert raised.value.response["ResponseMetadata"]["HTTPStatusCode"] in (400, 403)
        assert cluster.curl("--cert", strange[0], "--key", strange[1])[0] != 0
        status, answered, _ = cluster.curl()
        assert (status == 0, answered) == ((True, 200) if rule == "optional" else (False, 0))
        if rule == "optional":
            assert cluster.client().get_secret_value(SecretId="with/both")["SecretString"] == "v"


def test_a_costly_chain_is_refused_before_it_is_parsed():
    """OpenSSL would parse the additional certificates, ignore them, and accept the client."""
    with TlsCluster(tls_client_ca="../ca.crt", tls_client_cert="optional", tls_min_version="1.2") as cluster:
        cluster.start()
        certificate, key = cluster.certificate("good")
        curve = subprocess.check_output(["openssl", "ecparam", "-name", "prime256v1", "-param_enc", "explicit", "-genkey", "-noout"])
        explicit = subprocess.check_output(["openssl", "req", "-x509", "-key", "/dev/stdin", "-subj", "/CN=x"], input=curve).decode()
        own, authority = certificate.read_text(), cluster.ca.read_text()
        api, peer, raft = (int(cluster.endpoint(REGION).rpartition(":")[2]) + offset for offset in DOOR_OFFSETS[:3])

        def shake_hands(port, version, more):
            certificate.write_text(own + more)
            context = ssl.create_default_context(cafile=cluster.ca)
            context.maximum_version = version
            context.load_cert_chain(certificate, key)
            with socket.create_connection(("127.0.0.1", port), 20) as plain, context.wrap_socket(plain, server_hostname="localhost") as stream:
                if more == authority * 15:
                    stream.sendall(b"GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n")
                return stream.recv(4)

        old, new = ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3
        for port, version in ((api, old), (api, new), (peer, new), (raft, new)):
            assert port == raft or shake_hands(port, version, authority * 15) == b"HTTP"
            for more in (explicit, authority * 16):
                with pytest.raises(ssl.SSLError, match="ALERT_DECODE_ERROR"):
                    shake_hands(port, version, more)


def test_renewed_while_it_runs():
    with TlsCluster() as cluster:
        folder = cluster.node_folder(REGION)
        used = [folder / "api.crt", folder / "api.key"]
        for source, target in zip(cluster.certificate("first"), used):
            shutil.copy(source, target)
        text = cluster.config(REGION).read_text()
        cluster.config(REGION).write_text(text.replace("tls_cert = node.crt", "tls_cert = api.crt").replace("tls_key = node.key", "tls_key = api.key"))
        cluster.start()

        def shown():
            connection, digest = cluster.connect()
            connection.close()
            return digest

        def refused():
            return cluster.metric(REGION, 'redoubt_certificate_refused{certificate="api"}')

        standing, first = cluster.connect()
        assert ask(standing) == 200 and refused() == 0

        # Nobody says anything: the files are seen to have changed.
        second = cluster.certificate("second")
        os.replace(second[1], used[1])
        os.replace(second[0], used[0])
        eventually(lambda: shown() != first, 60, every=0.5, what="the second certificate")
        now = shown()
        assert ask(standing) == 200, "a connection lives on"

        # Half a pair: the door stays as it is, and that is told.
        third = cluster.certificate("third")
        os.replace(third[0], used[0])
        cluster.processes[REGION].send_signal(signal.SIGHUP)
        eventually(lambda: refused() == 1, 30, what="the metric")
        assert "server.certificate_kept" in cluster.tail(REGION) and "does not belong to" in cluster.tail(REGION)
        assert shown() == now
        os.replace(third[1], used[1])
        cluster.processes[REGION].send_signal(signal.SIGHUP)
        eventually(lambda: shown() != now, 30, what="the third certificate")
        eventually(lambda: refused() == 0, 30, what="the metric")
        assert ask(standing) == 200
        standing.close()


def test_dev():
    """What it prints is all that a client needs."""
    with Dev(regions=[REGION]) as dev:
        dev.start(options=["--tls", "yes"])
        env = dev.env()
        assert env["AWS_ENDPOINT_URL"] == f"https://localhost:{dev.port}" == dev.list()[REGION][3] and dev.list()[REGION][2] == "leader"
        done = subprocess.run(["/usr/bin/aws", "--endpoint-url", env["AWS_ENDPOINT_URL"], "secretsmanager", "list-secrets"],
                              env={"PATH": os.environ["PATH"], **env}, capture_output=True, text=True, timeout=120)
        assert done.returncode == 0, done.stderr
    done = subprocess.run([BINARY, "dev", "--data", str(dev.folder) + "-2", "--bind", "192.0.2.1", "--tls", "yes"], capture_output=True, text=True)
    assert done.returncode == 1 and "the certificates are for localhost" in done.stderr
