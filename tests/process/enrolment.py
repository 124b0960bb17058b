"""A machine that is enrolled with `redoubt machine` (docs/machines.md). Its folder is temporary, and its environment has no other credentials."""
import base64
import json
import os
import re

from cryptography import x509
from cryptography.hazmat.primitives import serialization

from app_commands import refusal, run, without
from certificates import DER, Certificate, send, signed_request

PREFIX = "redoubt-machine1-"


def invite(env, name, *options, role="web"):
    """Returns the invitation in the line that an administrator with this environment gets."""
    line = run(env, "machine", "invite", name, "--role", role, *options).stdout.decode()
    return re.fullmatch(rf"echo '({PREFIX}[\w-]+)' \| sudo redoubt machine enrol\n", line)[1]


def parts_of(invitation):
    """Returns the ticket, the ARN, the endpoints, and the authorities in DER."""
    payload = base64.urlsafe_b64decode(invitation.removeprefix(PREFIX) + "==")
    arn, endpoints, authorities = payload[17:-4].split(b"\0", 2)
    return payload[:16], arn.decode(), endpoints.decode().split(","), authorities


def public_key(key):
    return base64.b64encode(key.public_key().public_bytes(DER, serialization.PublicFormat.SubjectPublicKeyInfo)).decode()


class Identity(Certificate):
    """The certificate and the key in a machine's identity.pem."""

    def __init__(self, pem):
        self.key, self.x509 = serialization.load_pem_private_key(pem, None), x509.load_pem_x509_certificate(pem)
        self.base64, self.serial = base64.b64encode(self.x509.public_bytes(DER)).decode(), self.x509.serial_number


class Host:
    def __init__(self, home):
        home.mkdir(exist_ok=True)
        self.folder = home / "machine"
        self.env = {**without(os.environ, "AWS_", "REDOUBT_ENDPOINTS"), "HOME": str(home), "REDOUBT_MACHINE_DIR": str(self.folder)}

    def run(self, *arguments, **options):
        return run(self.env, *arguments, **options).stdout.decode()

    def refusal(self, *arguments, **options):
        return refusal(self.env, *arguments, **options)

    def enrol(self, invitation, *options):
        self.run("machine", "enrol", *options, data=invitation.encode())
        return self

    def credentials(self):
        return json.loads(self.run("machine", "credentials"))

    def identity(self):
        return Identity((self.folder / "identity.pem").read_bytes())

    def settings(self):
        return json.loads((self.folder / "machine.json").read_text())

    def set_endpoints(self, *entries):
        (self.folder / "machine.json").write_text(json.dumps({**self.settings(), "endpoints": entries}))

    def post(self, path, certificate=None, **members):
        """Signs with a client that shares no code with the server. Returns the status, and the message or the whole response."""
        settings = self.settings()
        region, _, url = settings["endpoints"][0].partition("=")
        usual = ({"trustAnchorArn": settings["arn"], "profileArn": settings["arn"], "roleArn": settings["role_arn"]} if path == "/sessions" else
                 {"machineArn": settings["arn"]})
        host = url.split("/")[2]
        status, _, body = send(host, *signed_request(host, certificate or self.identity(), {**usual, **members}, region=region, path=path))
        return status, body.get("message", body)
