"""Certificate authorities for tests, and a client of Roles Anywhere's CreateSession that shares no code with the server."""
import base64
import datetime
import hashlib
import http.client
import json
import urllib.parse

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, padding, rsa


DAY = datetime.timedelta(days=1)
PEM, DER = serialization.Encoding.PEM, serialization.Encoding.DER
ATTRIBUTES = {"CN": x509.NameOID.COMMON_NAME, "O": x509.NameOID.ORGANIZATION_NAME, "OU": x509.NameOID.ORGANIZATIONAL_UNIT_NAME}
ACTIONS = ["sts:AssumeRole", "sts:TagSession", "sts:SetSourceIdentity"]
USAGES = ("digital_signature", "content_commitment", "key_encipherment", "data_encipherment", "key_agreement", "key_cert_sign", "crl_sign",
          "encipher_only", "decipher_only")


def name_of(text):
    """Reads a name such as "CN=a;OU=b", and keeps the order."""
    return x509.Name([x509.NameAttribute(ATTRIBUTES[key], value) for key, _, value in (part.partition("=") for part in text.split(";") if part)])


def rsa_key(bits=2048):
    return rsa.generate_private_key(65537, bits)


class Certificate:
    """A certificate with its key. Without an issuer it is self-signed. `public_key` stands for a key that is kept in a device."""

    def __init__(self, subject, issuer=None, *, is_ca=False, key=None, public_key=None, days=(-1, 30), usage=None, digest=None, serial=None,
                 extensions=(), critical=False, path_length=None):
        self.key, self.issuer = key or ec.generate_private_key(ec.SECP256R1()), issuer
        now = datetime.datetime.utcnow()
        builder = x509.CertificateBuilder(issuer.x509.subject if issuer else name_of(subject), name_of(subject), public_key or self.key.public_key(),
                                          serial or x509.random_serial_number(), now + days[0] * DAY, now + days[1] * DAY)
        builder = builder.add_extension(x509.BasicConstraints(is_ca, path_length), True)
        usage = usage if usage is not None else ["key_cert_sign", "crl_sign"] if is_ca else ["digital_signature"]
        if usage:
            builder = builder.add_extension(x509.KeyUsage(**{name: name in usage for name in USAGES}), True)
        for extension in extensions:
            builder = builder.add_extension(extension, critical)
        self.x509 = builder.sign((issuer or self).key, digest or hashes.SHA256())
        self.pem = self.x509.public_bytes(PEM).decode()
        self.base64 = base64.b64encode(self.x509.public_bytes(DER)).decode()
        self.serial = self.x509.serial_number
        self.serial_hex = self.serial.to_bytes((self.serial.bit_length() + 7) // 8, "big").hex()

    def crl(self, *serials, encoding=PEM, reason=None):
        """Returns a CRL whose next update is overdue. It must revoke all the same."""
        then = datetime.datetime.utcnow() - 2 * DAY
        extensions = [x509.Extension(x509.CRLReason.oid, False, x509.CRLReason(reason))] if reason else []
        entries = [x509.RevokedCertificateBuilder(serial, then, extensions).build() for serial in serials]
        builder = x509.CertificateRevocationListBuilder(self.x509.subject, then, then + DAY, [], entries)
        return builder.sign(self.key, hashes.SHA256()).public_bytes(encoding)

    def sign(self, data):
        if isinstance(self.key, rsa.RSAPrivateKey):
            return self.key.sign(data, padding.PKCS1v15(), hashes.SHA256())
        return self.key.sign(data, ec.ECDSA(hashes.SHA256()))

    def key_pem(self):
        return self.key.private_bytes(PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()).decode()


def signed_request(host, certificate, members, *, region, chain=(), in_query=False, signer=None, unsigned=(), age=datetime.timedelta(),
                   service="rolesanywhere", serial=None, algorithm=None, payload_hash=None, path="/sessions"):
    """Returns the target, headers and body of a CreateSession call. The options from `signer` on produce a faulty signature."""
    arns = {key: value for key, value in members.items() if in_query and key.endswith("Arn")}
    query = urllib.parse.urlencode(sorted(arns.items()), quote_via=urllib.parse.quote)
    body = json.dumps({key: value for key, value in members.items() if key not in arns}).encode()
    time = (datetime.datetime.utcnow() - age).strftime("%Y%m%dT%H%M%SZ")
    headers = {"content-type": "application/json", "host": host, "x-amz-date": time, "x-amz-x509": certificate.base64}
    if chain:
        headers["x-amz-x509-chain"] = ",".join(link.base64 for link in chain)
    if payload_hash:
        headers["x-amz-content-sha256"] = payload_hash
    names = sorted(set(headers) - set(unsigned))
    canonical = "\n".join(["POST", path, query, *(f"{name}:{headers[name]}" for name in names), "", ";".join(names),
                           payload_hash or hashlib.sha256(body).hexdigest()])
    algorithm = algorithm or f"AWS4-X509-{'RSA' if isinstance(certificate.key, rsa.RSAPrivateKey) else 'ECDSA'}-SHA256"
    scope = f"{time[:8]}/{region}/{service}/aws4_request"
    signature = (signer or certificate).sign("\n".join([algorithm, time, scope, hashlib.sha256(canonical.encode()).hexdigest()]).encode())
    credential = f"{serial or certificate.serial}/{scope}"
    headers["authorization"] = f"{algorithm} Credential={credential}, SignedHeaders={';'.join(names)}, Signature={signature.hex()}"
    return path + ("?" + query if query else ""), headers, body


def send(host, target, headers, body):
    """Returns the status, the error's name or None, and the body."""
    connection = http.client.HTTPConnection(host, timeout=30)
    try:
        connection.request("POST", target, body, headers)
        response = connection.getresponse()
        return response.status, response.getheader("x-amzn-ErrorType"), json.loads(response.read())
    finally:
        connection.close()


def trust_policy(condition=None, actions=ACTIONS, service="rolesanywhere.amazonaws.com"):
    statement = {"Effect": "Allow", "Principal": {"Service": service}, "Action": actions, **({"Condition": condition} if condition else {})}
    return json.dumps({"Version": "2012-10-17", "Statement": [statement]})


class Site:
    """A CA, its trust anchor, a role that may read secrets, and a profile, in an instance of `redoubt dev --test`."""
    count = 0

    def __init__(self, instance, *, authority=None, trust=None, **profile):
        Site.count += 1
        self.instance, self.name, self.host = instance, f"site-{Site.count}", urllib.parse.urlsplit(instance.endpoint).netloc
        self.iam, self.api = instance.client(service="iam", retries=5), instance.client(service="rolesanywhere", retries=5)
        self.authority = authority or Certificate("O=Example;CN=Example CA", is_ca=True)
        self.anchor = self.new_anchor(self.authority.pem)
        role = self.iam.create_role(RoleName=self.name, AssumeRolePolicyDocument=trust or trust_policy(), MaxSessionDuration=7200)
        self.role = role["Role"]["Arn"]
        self.allow({"Action": "secretsmanager:*", "Resource": "*"})
        self.profile = self.api.create_profile(name=self.name, roleArns=[self.role], enabled=True, **profile)["profile"]

    def new_anchor(self, bundle):
        source = {"sourceType": "CERTIFICATE_BUNDLE", "sourceData": {"x509CertificateData": bundle}}
        return self.api.create_trust_anchor(name=self.name, enabled=True, source=source)["trustAnchor"]

    def allow(self, statement):
        document = json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", **statement}]})
        self.iam.put_role_policy(RoleName=self.name, PolicyName="rights", PolicyDocument=document)

    def trust(self, *arguments, **options):
        self.iam.update_assume_role_policy(RoleName=self.name, PolicyDocument=trust_policy(*arguments, **options))

    def revoke(self, data):
        return self.api.import_crl(name=self.name, crlData=data, enabled=True, trustAnchorArn=self.anchor["trustAnchorArn"])["crl"]["crlId"]

    def issue(self, subject="CN=web-1", **options):
        return Certificate(subject, self.authority, **options)

    def request(self, certificate, members=None, region=None, **options):
        members = {"trustAnchorArn": self.anchor["trustAnchorArn"], "profileArn": self.profile["profileArn"], "roleArn": self.role, **(members or {})}
        return signed_request(self.host, certificate, {key: value for key, value in members.items() if value is not None},
                              region=region or self.instance.regions[0], **options)

    def call(self, *arguments, **options):
        return send(self.host, *self.request(*arguments, **options))

    def session(self, *arguments, **options):
        status, _, body = self.call(*arguments, **options)
        assert status == 201, body
        return body["credentialSet"][0]

    def refusal(self, *arguments, expected=(403, "AccessDeniedException"), **options):
        status, error, body = self.call(*arguments, **options)
        assert (status, error) == expected, body
        return body["message"]

    def client(self, session, service="secretsmanager", region=None):
        keys = {key[0].upper() + key[1:]: value for key, value in session["credentials"].items()}
        return self.instance.client(region, service, credentials=keys)
