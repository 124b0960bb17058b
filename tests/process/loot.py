"""A thief who has a copy of a node's files. This module reads the store as storage/FORMAT.md describes it, and shares no code with
the server. KEYS has an attempt for each kind of key, and kinds_in_the_code() finds the kinds that it must have."""
import base64
import contextlib
import ctypes
import datetime
import hmac
import http.client
import pathlib
import re
import shutil
import socket
import ssl
import struct
import subprocess
import tempfile
import threading
import time
import uuid

import boto3
import botocore.config
import botocore.exceptions
from cryptography import x509
from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed25519
from cryptography.hazmat.primitives.ciphers.aead import AESGCM, AESSIV

from certificates import DAY, DER, PEM, Certificate, name_of, signed_request

ROOT = pathlib.Path(__file__).resolve().parents[2]
ACCOUNT = "123456789012"
API, PEERS, RAFT = 7400, 7500, 7600
ACCESS_KEY, SESSION_KEY, MACHINE, WITNESS_KEY = 5, 8, 40, 41  # fields of DirectoryEntry


def fields(data):
    """Parses a protobuf message into a list of values for each field's number."""
    def varint():
        nonlocal at
        end = next(i for i in range(at, len(data)) if data[i] < 0x80) + 1
        value, at = sum((byte & 0x7F) << 7 * i for i, byte in enumerate(data[at:end])), end
        return value
    at, found = 0, {}
    while at < len(data):
        number, kind = divmod(varint(), 8)
        if kind == 0:
            value = varint()
        else:
            size = {1: 8, 5: 4}.get(kind) or varint()
            value, at = data[at:at + size], at + size
        found.setdefault(number, []).append(value)
    return found


def first(data):
    return {number: values[0] for number, values in fields(data).items()}


def packed(*members):
    def varint(n):
        return bytes([n]) if n < 0x80 else bytes([n & 0x7F | 0x80]) + varint(n >> 7)
    return b"".join(varint(number * 8) + varint(value) if isinstance(value, int) else varint(number * 8 + 2) + varint(len(value)) + value
                    for number, value in members)


def read_state(data):
    """Returns the keys and payloads of the family `state`. The node may be running."""
    library, pointer = ctypes.CDLL("librocksdb.so"), ctypes.c_void_p

    def call(name, *arguments):
        function = getattr(library, f"rocksdb_{name}")
        function.restype = pointer
        return pointer(function(*arguments))

    def take(name):
        size = ctypes.c_size_t()
        return ctypes.string_at(call(name, rows, ctypes.byref(size)), size.value)
    options, families, error, state = call("options_create"), (pointer * 2)(), ctypes.c_char_p(), {}
    store = call("open_for_read_only_column_families", options, bytes(data / "store"), 2, (ctypes.c_char_p * 2)(b"default", b"state"),
                 (pointer * 2)(options, options), families, 0, ctypes.byref(error))
    assert error.value is None, error.value
    rows = call("create_iterator_cf", store, call("readoptions_create"), pointer(families[1]))
    call("iter_seek_to_first", rows)
    while library.rocksdb_iter_valid(rows) & 1:
        state[take("iter_key")] = take("iter_value")[4:]
        call("iter_next", rows)
    call("iter_destroy", rows)
    for family in families:
        call("column_family_handle_destroy", pointer(family))
    call("close", store)
    return state


def derive(key, label):
    return hmac.digest(hmac.digest(bytes(32), key, "sha256"), label + b"\1", "sha256")


def binding(*texts, number=0):
    return b"".join(struct.pack("<I", len(text)) + text for text in texts) + struct.pack("<I", number)


def unseal(key, sealed, bound):
    with contextlib.suppress(InvalidTag):
        return AESGCM(key).decrypt(sealed[:12], sealed[12:], bound)


def open_keys(state, region, root):
    """Returns the directory's entries whose secrets the root key opens, as (kind, entry, secret), and the material of the KMS keys."""
    own, wrap, entries, material = derive(root, b"redoubt own secrets"), derive(root, b"redoubt wrap kms keys"), [], []

    def add(kind, entry, field, *names):
        bound = binding(b"redoubt own secret", region, *names)
        if field in entry and (secret := unseal(own, entry[field][16:], bound)):
            entries.append((kind, entry, secret))
    for key, record in state.items():
        if key[:1] == b"k":
            for version in map(first, fields(record).get(3, ())):
                bound = binding(b"redoubt kms key", key[1:13], region, key[13:], number=version[1])
                material += filter(None, [unseal(wrap, version[2], bound)])
        for kind, body in first(record).items() if key[:1] == b"d" else ():
            if kind == ACCESS_KEY:
                entry = first(body)
                add(kind, entry, 6, b"access key with owner", b"/".join([entry[1], entry[2], b"user/" + entry[3] if 3 in entry else b"root"]))
            elif kind == SESSION_KEY:
                add(kind, entry := first(body), 3, b"session key", b"%d" % entry[1])
            elif kind == MACHINE:
                add(kind, entry := first(body), 8, b"machine authority", entry[3])
            elif kind == WITNESS_KEY:
                add(kind, entry := first(body), 1, b"witness key", b"%d" % entry.get(3, 1))
    return entries, material


def connect(host, port, *identity):
    """The thief does not check whom it calls."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    if identity:
        context.load_cert_chain(*identity)
    return http.client.HTTPSConnection(host, port, context=context, timeout=20)


def is_served(connection):
    """Returns true if a peer's port takes the caller for a node or a region."""
    try:
        connection.request("POST", "/v1/vitals", "{}", {"Content-Type": "application/json"})
        with connection.getresponse() as response:
            response.read()
            return response.status not in (403, 410)
    except (OSError, http.client.HTTPException):
        return False


def forge(folder, template, target):
    """Signs a copy of a certificate, with another key, with the ca.key in `folder`. Returns the file with both."""
    key, authority = ec.generate_private_key(ec.SECP256R1()), serialization.load_pem_private_key((folder / "ca.key").read_bytes(), None)
    real = x509.load_pem_x509_certificate(template.read_bytes())
    builder = x509.CertificateBuilder(real.issuer, real.subject, key.public_key(), x509.random_serial_number(), real.not_valid_before,
                                      real.not_valid_after)
    for extension in real.extensions:
        builder = builder.add_extension(extension.value, extension.critical)
    private = key.private_bytes(PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
    target.write_bytes(builder.sign(authority, hashes.SHA256()).public_bytes(PEM) + private)
    return target


class Victim:
    """A surviving node. `data` is its data folder, and `certificate` is the file that it showed to its peers before the theft."""

    def __init__(self, region, host, data, certificate):
        self.region, self.host, self.data, self.certificate = region, host, data, certificate


def is_accepted(victim, key_id, secret, token):
    client = boto3.client("sts", region_name=victim.region, endpoint_url=f"https://{victim.host}:{API}", verify=False, aws_access_key_id=key_id,
                          aws_secret_access_key=secret, aws_session_token=token, config=botocore.config.Config(proxies={}))
    try:
        return client.get_caller_identity()["Account"] == ACCOUNT
    except botocore.exceptions.ClientError as error:
        assert error.response["Error"]["Code"] in ("InvalidClientTokenId", "SignatureDoesNotMatch"), error
        return False


@contextlib.contextmanager
def impostor(host, identity, requests):
    """Listens at a stopped node's address, and appends the beginning of each request that a caller sends."""
    def serve():
        with contextlib.suppress(OSError):
            while True:
                connection = server.accept()[0]
                connection.settimeout(1)
                with contextlib.suppress(OSError), context.wrap_socket(connection, server_side=True) as stream:
                    requests.extend(filter(None, [stream.recv(40)]))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(identity)
    with socket.create_server((host, PEERS)) as server:
        (thread := threading.Thread(target=serve)).start()
        try:
            yield
        finally:
            server.shutdown(socket.SHUT_RDWR)
            thread.join()


class Loot:
    """The first victim belongs to the stolen node's region. `owner` makes the deployment's own calls:

    owner.client(service)   an administrator's client, which is current
    owner.bundle()          the file of the authorities that clients trust now
    owner.witness           the data folder of a witness, or None"""

    def __init__(self, folder, settings, data, victims, owner):
        ignored = shutil.ignore_patterns("admin.sock", "reserve")
        self.folder, self.victims, self.owner, self.region = folder, victims, owner, victims[0].region
        shutil.copytree(settings, folder, ignore=ignored)
        shutil.copytree(data, folder / "data", ignore=ignored, dirs_exist_ok=True)
        self.root = bytes.fromhex((folder / "root.key").read_text().split()[0])
        self.entries, self.material = open_keys(read_state(folder / "data"), self.region.encode(), self.root)
        self.private_files = {str(path.relative_to(folder)) for path in folder.rglob("*") if path.is_file() and b"PRIVATE KEY" in path.read_bytes()}
        self.scratch = pathlib.Path(tempfile.mkdtemp(dir=folder.parent))
        self.own = [(folder / "node.crt", folder / "node.key")]
        self.forged = [(forge(folder, victim.certificate, self.scratch / f"{i}.pem"),) for i, victim in enumerate(victims)]
        self.tokens = {service: self.list_page(service)[member] for service, member in (("secretsmanager", "NextToken"), ("kms", "NextMarker"))}
        self.kept = {}

    def secrets(self, kind):
        found = [(entry, secret) for found, entry, secret in self.entries if found == kind]
        assert found, f"the deployment has no directory entry of the kind {kind}"
        return found

    def keep_alive(self):
        for connection in self.kept.values():
            is_served(connection)

    def opens_a_port(self, identities):
        """Tries new connections, and those of the first attempt."""
        served = []
        for victim, identity in ((victim, identity) for victim in self.victims for identity in identities):
            with contextlib.closing(connect(victim.host, PEERS, *identity)) as connection:
                served.append(is_served(connection))
            if (victim.host, identity) not in self.kept:
                (kept := connect(victim.host, PEERS, *identity)).connect()
                kept.auto_open, self.kept[victim.host, identity] = 0, kept
            served.append(is_served(self.kept[victim.host, identity]))
        return any(served)

    def poses_as_the_node(self):
        return self.opens_a_port(self.own)

    def poses_as_another_node(self):
        return self.opens_a_port(self.forged)

    def poses_as_the_api(self):
        verify = ["openssl", "verify", "-CAfile", self.owner.bundle(), self.folder / "api.crt"]
        return subprocess.run(verify, capture_output=True, timeout=60).returncode == 0

    def signs(self, key_id, secret, token=None):
        return any(is_accepted(victim, key_id, secret, token) for victim in self.victims)

    def signs_as_the_root(self):
        text = (self.folder / "admin.env").read_text()
        return self.signs(*(re.search(rf"{name}='?([\w/+]+)", text)[1] for name in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY")))

    def signs_as_a_user(self):
        return any(self.signs(entry[1].decode(), secret.decode()) for entry, secret in self.secrets(ACCESS_KEY))

    def forges_a_session(self):
        key_id, secret, now = b"ASIA" + b"A" * 16, b"s" * 40, int(time.time() * 1000)
        session = packed((1, secret), (2, ACCOUNT.encode()), (6, now), (7, now + 900_000))
        tokens = (struct.pack("<BI12x", 1, entry[1]) + AESGCM(key).encrypt(bytes(12), session, binding(b"session token", key_id, number=entry[1]))
                  for entry, key in self.secrets(SESSION_KEY))
        return any(self.signs(key_id.decode(), secret.decode(), base64.b64encode(token).decode()) for token in tokens)

    def forges_a_machine(self):
        def gets_a_session(entry, authority, victim):
            certificate, now = Certificate(f"CN={entry[2].decode()}"), datetime.datetime.utcnow()
            builder = x509.CertificateBuilder(name_of(f"O=Redoubt machines;CN={entry[3].decode()}"), certificate.x509.subject,
                                              certificate.key.public_key(), certificate.serial, now - DAY / 1440, now + DAY / 24,
                                              list(certificate.x509.extensions))
            forged = builder.sign(ed25519.Ed25519PrivateKey.from_private_bytes(authority), None)
            certificate.base64 = base64.b64encode(forged.public_bytes(DER)).decode()
            arn = self.owner.machine_arn(entry[2].decode())
            members = {"trustAnchorArn": arn, "profileArn": arn, "roleArn": f"arn:aws:iam::{ACCOUNT}:role/{entry[4].decode()}"}
            target, headers, body = signed_request(f"{victim.host}:{API}", certificate, members, region=victim.region)
            with contextlib.closing(connect(victim.host, API)) as connection:
                connection.request("POST", target, body, headers)
                status = (response := connection.getresponse()).status
                assert status in (201, 403), response.read()
                return status == 201
        return any(gets_a_session(entry, authority, victim) for entry, authority in self.secrets(MACHINE) for victim in self.victims)

    def list_page(self, service, token=None):
        client = self.owner.client(service)
        if service == "kms":
            return client.list_keys(Limit=1, **({"Marker": token} if token else {}))
        return client.list_secrets(MaxResults=1, **({"NextToken": token} if token else {}))

    def signs_a_token(self):
        """The thief could have computed these tokens, which the deployment has issued before the theft."""
        def works(service, token):
            try:
                return bool(self.list_page(service, token))
            except botocore.exceptions.ClientError as error:
                assert re.search("Token|Marker", error.response["Error"]["Code"]), error
                return False
        return any(works(*pair) for pair in self.tokens.items())

    def write_values(self):
        """Has the owner store a new value under each of its KMS keys. Returns the responses."""
        client, value = self.owner.client("secretsmanager"), uuid.uuid4().hex
        keys = [key["KeyArn"] for key in self.owner.client("kms").list_keys()["Keys"]]
        managers = {key: self.owner.client("kms").describe_key(KeyId=key)["KeyMetadata"]["KeyManager"] for key in keys}
        responses = [client.create_secret(Name=f"new/{uuid.uuid4()}", SecretString=value, **({"KmsKeyId": key} if manager == "CUSTOMER" else {}))
                     for key, manager in managers.items()]
        time.sleep(1)
        return value.encode(), responses

    def decrypts_a_new_value(self):
        """The thief reads the victims' disks or backups later, and has only the material of the copy."""
        value, responses = self.write_values()
        n_found, plain = 0, []
        for victim, state in ((victim, read_state(victim.data)) for victim in self.victims):
            for response in responses:
                version = response["VersionId"].encode()
                if not (record := state.get(b"v" + ACCOUNT.encode() + response["Name"].encode() + b"\0" + version)):
                    continue
                sealed, n_found = first(record), n_found + 1
                for arn in {response["ARN"], response["ARN"].replace(self.region, victim.region)}:
                    texts = ACCOUNT.encode(), victim.region.encode(), arn.encode(), version, sealed[1]
                    keys = (unseal(material, sealed[3], binding(b"redoubt data key", *texts, number=sealed[2])) for material in self.material)
                    plain += [unseal(key, sealed[4], binding(b"redoubt value", *texts)) for key in keys if key]
        assert n_found >= len(responses) > 0
        return value in plain

    def opens_a_later_disk(self):
        return any(open_keys(read_state(self.victims[0].data), self.region.encode(), self.root))

    def opens_a_new_item_of_the_witness(self):
        before = read_state(self.owner.witness)
        self.write_values()
        parts = {key: record for key, record in read_state(self.owner.witness).items() if key[:2] == b"f\x0b" and key not in before}
        assert parts

        def opens(secret, group, tag, sealed):
            with contextlib.suppress(InvalidTag):
                return AESSIV(b"".join(hmac.digest(secret, bytes([block]) + group, "sha256") for block in (1, 2))).decrypt(sealed, [b"\4" + tag])
        return any(opens(secret, key[2:10], key[10:], sealed) for key, record in parts.items() for _, secret in self.secrets(WITNESS_KEY)
                   for sealed in first(record).values() if isinstance(sealed, bytes) and len(sealed) > 16)

    def attempts(self):
        """Returns for each attempt whether it succeeds."""
        wanted = set(filter(callable, KEYS.values())) - (set() if self.owner.witness else {Loot.opens_a_new_item_of_the_witness})
        return {attempt.__name__: bool(attempt(self)) for attempt in sorted(wanted, key=lambda attempt: attempt.__name__)}


# A text stands for a key that Redoubt does not replace. docs/stolen.md must have that text. None stands for something that is no secret.
KEYS = {
    "[peer] key": Loot.poses_as_the_node, "[peer] ca_key": Loot.poses_as_another_node, "[api] tls_key": Loot.poses_as_the_api,
    "[api] credentials": Loot.signs_as_the_root, "[keys] root_key": Loot.opens_a_later_disk, "[keys] passphrase": Loot.opens_a_later_disk,
    "[backup] credentials": "`[backup] credentials`", "[rotation] events_key": "`[rotation] events_key`", "[backup] recovery_key": None,
    "node.key": Loot.poses_as_the_node, "ca.key": Loot.poses_as_another_node, "api.key": Loot.poses_as_the_api, "data/audit/key": "audit key",
    "access key": Loot.signs_as_a_user, "access key fingerprint": Loot.signs_as_the_root, "session key": Loot.forges_a_session,
    "machine authority": Loot.forges_a_machine, "witness key": Loot.opens_a_new_item_of_the_witness,
    "redoubt kms key": Loot.decrypts_a_new_value, "redoubt tokens": Loot.signs_a_token, "redoubt value digest": "digests of values",
    "redoubt invitation ticket": "invitations", "redoubt invitation key": "invitations", "redoubt root key id": None,
    **dict.fromkeys(("redoubt wrap kms keys", "redoubt wrap origin", "redoubt own secrets", "redoubt backups", "redoubt node proofs"),
                    Loot.opens_a_later_disk)}


def kinds_in_the_code():
    """Returns the settings that name a key, the kinds of stored keys, and the labels of all derived keys."""
    listed = subprocess.run(["git", "ls-files", "-co", "--exclude-standard", "*.c", ":!tests", ":!bench"], cwd=ROOT, capture_output=True, text=True,
                            check=True).stdout.split()
    source = "".join((ROOT / name).read_text() for name in listed)
    table = (ROOT / "server/config/conf.def").read_text()
    settings = re.findall(r'(?m)^T\("(\w+)", "(\w*(?:key|credentials|passphrase|password|token|secret))"', table)
    patterns = (r'digest_hkdf\([^;"]*"([^"]+)"', r'keyring_seal_own\([^;"]*"([^"]+)"', r'(?s)bool directory_secret\(.*?\n}', r'"(redoubt kms key)"')
    derived, sealed, (function,), stored = (re.findall(pattern, source) for pattern in patterns)
    return {*(f"[{section}] {name}" for section, name in settings), *derived, *sealed, *stored, *re.findall(r'what = "([^"]+)"', function)}
