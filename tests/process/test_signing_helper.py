"""AWS's aws_signing_helper, unchanged, with keys in files, in a PKCS #11 token and in a software TPM."""
import contextlib
import fcntl
import json
import os
import pathlib
import re
import shutil
import socket
import struct
import subprocess
import termios
import textwrap

import pytest
from cryptography.hazmat.primitives.asymmetric import ec

from certificates import Certificate, Site, rsa_key
from cluster import BINARY, eventually
from machine import lacks
from programs import find_program, find_sources
from pytest_redoubt import Redoubt
from signing_helper import find_signing_helper
from tools import leave_the_network

EAST, WEST = "us-east-1", "eu-west-1"
SOFTHSM = pathlib.Path("/usr/lib/softhsm/libsofthsm2.so")
TPM_HANDLE = 0x81000002


@pytest.fixture(scope="module")
def programs():
    """Fetches the programs first, because the tests run in a network that has only loopback."""
    try:
        found = {"helper": find_signing_helper(), "swtpm": find_sources("usr/bin/swtpm", "swtpm", "swtpm-libs", "libtpms0"),
                 "aws": find_program("aws", "awscli", "python")}
    except LookupError as error:
        lacks(f"aws_signing_helper, swtpm and the AWS CLI: {error}")
    leave_the_network()
    return found


@pytest.fixture(scope="module")
def instance(programs):
    with Redoubt.launch(program=BINARY, regions=(EAST, WEST)) as launched:
        launched.client().create_secret(Name="app/db", SecretString="password")
        yield launched


class Host:
    """A machine that runs the helper. Its home is a temporary folder."""

    def __init__(self, helper, site, home):
        self.helper, self.site, self.home = helper, site, home
        self.environment = {"PATH": os.environ["PATH"], "HOME": str(home), "AWS_EC2_METADATA_DISABLED": "true", "AWS_DEFAULT_REGION": EAST,
                            "SOFTHSM2_CONF": str(home / "softhsm2.conf"), "TPM_DEVICE": str(home / "tpm")}

    def file(self, name, text):
        (self.home / name).write_text(text)
        return str(self.home / name)

    def command(self, verb, certificate, *more, key=None):
        site = self.site
        return [str(self.helper), verb, "--endpoint", site.instance.endpoint, "--trust-anchor-arn", site.anchor["trustAnchorArn"],
                "--profile-arn", site.profile["profileArn"], "--role-arn", site.role, "--certificate", self.file("host.pem", certificate.pem),
                "--private-key", key or self.file("host.key", certificate.key_pem()), *more]

    def run(self, command, **variables):
        """The helper opens its terminal for a key in a device, even if it has nothing to ask."""
        ours, theirs = os.openpty()
        try:
            return subprocess.run(command, env={**self.environment, **variables}, stdin=theirs, capture_output=True, text=True, timeout=120,
                                  start_new_session=True, preexec_fn=lambda: fcntl.ioctl(0, termios.TIOCSCTTY, 0))
        finally:
            os.close(ours)
            os.close(theirs)

    def output(self, command, **variables):
        done = self.run(command, **variables)
        assert done.returncode == 0, done.stderr
        return done.stdout

    def caller(self, *arguments, **options):
        """Returns the ARN of the session that credential-process prints."""
        keys = json.loads(self.output(self.command("credential-process", *arguments, **options)))
        return self.site.instance.client(service="sts", credentials=keys).get_caller_identity()["Arn"]

    def read_secret(self, **variables):
        return self.output(["aws", "--endpoint-url", self.site.instance.endpoint, "secretsmanager", "get-secret-value", "--secret-id", "app/db",
                            "--query", "SecretString", "--output", "text"], AWS_PAGER="", **variables).strip()

    @contextlib.contextmanager
    def running(self, command, **variables):
        with subprocess.Popen(command, env={**self.environment, **variables}, stdin=subprocess.DEVNULL) as process:
            try:
                yield
            finally:
                process.kill()


@pytest.fixture
def host(programs, instance, tmp_path):
    return Host(programs["helper"], Site(instance), tmp_path)


@pytest.mark.parametrize("new_key", [rsa_key, lambda: rsa_key(4096), lambda: None, lambda: ec.generate_private_key(ec.SECP384R1())])
def test_keys_in_files(host, new_key):
    certificate = host.site.issue(key=new_key())
    assert host.caller(certificate).endswith(f"/{host.site.name}/{certificate.serial_hex}")


def test_intermediates_and_another_region(host):
    upper = host.site.issue("CN=Upper", is_ca=True, key=rsa_key())
    lower = Certificate("CN=Lower", upper, is_ca=True)
    certificate, chain = Certificate("CN=web-1", lower), host.file("chain.pem", lower.pem + upper.pem)
    assert host.caller(certificate, "--intermediates", chain)
    host.site.trust({"StringEquals": {"aws:RequestedRegion": WEST}})
    host.site.instance.wait()
    assert host.caller(certificate, "--intermediates", chain, "--region", WEST)


def test_tls_with_a_private_ca(programs, tmp_path):
    with Redoubt.launch(program=BINARY, options=["--tls"]) as instance:
        host = Host(programs["helper"], Site(instance), tmp_path)
        command = host.command("credential-process", host.site.issue())
        assert "unknown authority" in host.run(command).stderr
        assert json.loads(host.output(command, SSL_CERT_FILE=instance.ca_bundle))["SessionToken"]


def test_refusals_reach_the_user(host):
    revoked = host.site.issue()
    host.site.revoke(host.site.authority.crl(revoked.serial))
    for certificate, message in [(revoked, "Certificate revoked"), (host.site.issue(days=(-2, -1)), "The certificate expired"),
                                 (host.site.issue(days=(1, 2)), "The certificate is not valid before"),
                                 (Certificate("CN=web-1", Certificate("CN=Foreign", is_ca=True)), "Untrusted signing certificate")]:
        done = host.run(host.command("credential-process", certificate))
        assert done.returncode == 1 and f"AccessDeniedException: {message}" in done.stderr


def test_the_cli_runs_it_as_credential_process(host):
    config = host.file("config", "[default]\ncredential_process = " + " ".join(host.command("credential-process", host.site.issue())))
    assert host.read_secret(AWS_CONFIG_FILE=config) == "password"


def test_the_manual(programs, tmp_path):
    """Types the examples of docs/reference/roles-anywhere.md."""
    page = (pathlib.Path(__file__).parents[2] / "docs/reference/roles-anywhere.md").read_text()
    anchor, trust, role, config, trial, revoke = (textwrap.dedent(block) for block in re.findall(r"(?:^    .*\n)+", page, re.MULTILINE))
    with Redoubt.launch(program=BINARY) as instance:
        site = Site(instance)
        host, words = Host(programs["helper"], site, tmp_path), {"https://secrets.example.com": instance.endpoint}
        instance.client().create_secret(Name="app/db", SecretString="password")
        path = f"{programs['helper'].parent}:{pathlib.Path(programs['aws']).parent}:{os.environ['PATH']}"

        def filled(text):
            text = re.sub("|".join(map(re.escape, words)), lambda match: words[match[0]], text)
            assert "https://secrets." not in text, "the page names an endpoint that the test does not replace"
            return text

        def shell(text, **variables):
            return host.run(["bash", "-ec", f"cd; {filled(text)}"], **{**variables, "PATH": path, "HOME": str(tmp_path), "AWS_PAGER": ""})

        def administer(text):
            done = shell(text, **instance.environment())
            assert done.returncode == 0, done.stderr
            return done.stdout.strip().rpartition("\n")[2]

        def read():
            return shell("aws secretsmanager get-secret-value --secret-id app/db --query SecretString",
                         AWS_CONFIG_FILE=host.file("config", filled(config)))
        administer(trial)
        words["TRUST_ANCHOR_ARN"] = administer(anchor)
        host.file("trust.json", filled(trust))
        words["PROFILE_ARN"] = administer(role)
        assert read().stdout.strip() == '"password"'
        host.file("ca.conf", "[ca]\ndefault_ca = own\n[own]\ndatabase = index\ndefault_md = sha256\ndefault_crl_days = 7\n")
        ca = "openssl ca -config ca.conf -cert ca.pem -keyfile ca.key"
        administer(f"touch index; {ca} -revoke host.pem; {ca} -gencrl -out ca.crl; {revoke}")
        assert "Certificate revoked" in read().stderr


def test_update(host):
    host.output(host.command("update", host.site.issue(), "--once"))
    assert host.read_secret() == "password"


def test_serve(host):
    with socket.create_server(("127.0.0.1", 0)) as probe:
        port = probe.getsockname()[1]

    def listens():
        with socket.socket() as client:
            return client.connect_ex(("127.0.0.1", port)) == 0
    with host.running(host.command("serve", host.site.issue(), "--port", str(port))):
        eventually(listens, what="the helper's port")
        assert host.read_secret(AWS_EC2_METADATA_DISABLED="false", AWS_EC2_METADATA_SERVICE_ENDPOINT=f"http://127.0.0.1:{port}/") == "password"


@pytest.mark.parametrize("key_type", ["rsa:2048", "EC:prime256v1"])
def test_a_key_in_a_pkcs11_token(host, key_type):
    if not SOFTHSM.exists() or not shutil.which("softhsm2-util"):
        lacks("softhsm2")
    (host.home / "tokens").mkdir()
    host.file("softhsm2.conf", f"directories.tokendir = {host.home}/tokens\nlog.level = ERROR\n")
    certificate = host.site.issue(key=rsa_key() if key_type.startswith("rsa") else None)
    host.output(["softhsm2-util", "--init-token", "--free", "--label", "host", "--pin", "1234", "--so-pin", "00000000"])
    host.output(["softhsm2-util", "--import", host.file("import.key", certificate.key_pem()), "--token", "host", "--label", "key", "--id", "01",
                 "--pin", "1234"])
    (host.home / "import.key").unlink()
    assert host.caller(certificate, "--pkcs11-lib", str(SOFTHSM), key="pkcs11:token=host;object=key?pin-value=1234").endswith(certificate.serial_hex)


def tpm_call(path, code, handles, parameters):
    """Sends a command with the empty password (TPM 2.0 Library, part 3), and returns the response after its header."""
    body = struct.pack(f">{len(handles)}I", *handles) + struct.pack(">IIHBH", 9, 0x40000009, 0, 0, 0) + parameters
    with socket.socket(socket.AF_UNIX) as connection:
        connection.settimeout(30)
        connection.connect(path)
        connection.sendall(struct.pack(">HII", 0x8002, 10 + len(body), code) + body)
        response = connection.recv(4096)
    assert response[6:10] == bytes(4), response.hex()
    return response[10:]


def create_tpm_key(path):
    """Creates a P-256 signing key at TPM_HANDLE, with TPM2_CreatePrimary and TPM2_EvictControl. Returns the public key."""
    owner, ecc, sha256, null, p256, signing_key = 0x40000001, 0x23, 0x0B, 0x10, 3, 0x00040472
    template = struct.pack(">HHIHHHHH", ecc, sha256, signing_key, 0, null, null, p256, null)
    response = tpm_call(path, 0x131, [owner], struct.pack(">HHHH", 4, 0, 0, len(template) + 4) + template + bytes(4) + bytes(6))
    point = response[10 + len(template):]
    tpm_call(path, 0x120, [owner, int.from_bytes(response[:4], "big")], struct.pack(">I", TPM_HANDLE))
    return ec.EllipticCurvePublicKey.from_encoded_point(ec.SECP256R1(), b"\4" + point[2:34] + point[36:68])


def test_a_key_in_a_tpm(host, programs):
    libraries = ":".join({str(path.parent) for path in programs["swtpm"].parents[1].glob("lib/**/lib*.so.*")})
    device = host.environment["TPM_DEVICE"]
    with host.running([programs["swtpm"], "socket", "--tpm2", "--tpmstate", f"dir={host.home}", "--server", f"type=unixio,path={device}",
                       "--flags", "not-need-init,startup-clear"], LD_LIBRARY_PATH=libraries):
        eventually(lambda: os.path.exists(device), what="the TPM's socket")
        certificate = host.site.issue(public_key=create_tpm_key(device))
        assert host.caller(certificate, "--no-tpm-key-password", key=f"handle:{TPM_HANDLE:#x}").endswith(certificate.serial_hex)
