"""Roles Anywhere's CreateSession, called by a signer in Python. test_signing_helper.py runs AWS's own client."""
import base64
import datetime
import json
import ssl
import subprocess
import uuid

import pytest
from botocore.exceptions import ClientError
from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec

from certificates import ACTIONS, DER, Certificate, Site, name_of, rsa_key, send, trust_policy
from cluster import ACCOUNT, BINARY, eventually
from pytest_redoubt import Redoubt
from test_trust_anchors import send as manage

pytestmark = pytest.mark.filterwarnings("ignore:SHA1 signatures")
EAST, WEST = "us-east-1", "eu-west-1"
OTHER_ACCOUNT = "210987654321"
UNTRUSTED = "Untrusted signing certificate"
INVALID = (400, "ValidationException")


@pytest.fixture(scope="module")
def instance(tmp_path_factory):
    other = {"access_key": {"id": "other", "secret": "x"}, "attached": ["arn:aws:iam::aws:policy/AdministratorAccess"]}
    seed = tmp_path_factory.mktemp("seed") / "seed.json"
    seed.write_text(json.dumps({"secrets": {"app/db": "password"}, "accounts": {OTHER_ACCOUNT: {"users": {"other": other}}}}))
    with Redoubt.launch(program=BINARY, regions=(EAST, WEST), seed=seed) as launched:
        yield launched


@pytest.fixture
def site(instance):
    return Site(instance)


@pytest.fixture(scope="module")
def shared(instance):
    """A site for the tests that change nothing."""
    return Site(instance)


def seconds_left(session):
    end = datetime.datetime.strptime(session["credentials"]["expiration"], "%Y-%m-%dT%H:%M:%SZ")
    return (end - datetime.datetime.utcnow()).total_seconds()


def may_read(site, session):
    try:
        return site.client(session).get_secret_value(SecretId="app/db")["SecretString"] == "password"
    except ClientError as error:
        assert error.response["Error"]["Code"] == "AccessDeniedException"
        return False


@pytest.mark.parametrize("new_key, in_query", [(rsa_key, True), (lambda: None, False), (lambda: ec.generate_private_key(ec.SECP384R1()), True)])
def test_a_certificate_gets_a_session(shared, new_key, in_query):
    certificate = shared.issue(key=new_key())
    status, _, body = shared.call(certificate, {"instanceProperties": {"a": "b"}}, in_query=in_query)
    assert status == 201, body
    session, = body["credentialSet"]
    arn = f"arn:aws:sts::{ACCOUNT}:assumed-role/{shared.name}/{certificate.serial_hex}"
    assert (session["assumedRoleUser"]["arn"], session["roleArn"], session["sourceIdentity"]) == (arn, shared.role, "CN=web-1")
    assert body["subjectArn"].startswith(f"arn:aws:rolesanywhere:{EAST}:{ACCOUNT}:subject/")
    assert shared.client(session, "sts").get_caller_identity()["Arn"] == arn
    assert may_read(shared, session)


@pytest.mark.parametrize("subject, expected", [("CN=" + "a" * 61, "CN=" + "a" * 61), ("CN=" + "a" * 62, "a" * 62), ("CN=Zoë Doe", "CN=Zoë Doe"),
                                               ("O=Example", "ID=0123"), ("CN=*.example.com", "ID=0123"), ("CN=admin\0x", "ID=0123")])
def test_the_source_identity(shared, subject, expected):
    assert shared.session(shared.issue(subject, serial=0x123))["sourceIdentity"] == expected


@pytest.mark.parametrize("options, reason", [
    ({"days": (-2, -1)}, "The certificate expired at"),
    ({"days": (1, 2)}, "The certificate is not valid before"),
    ({"is_ca": True, "usage": ["digital_signature", "key_cert_sign"]}, "It is a CA certificate"),
    ({"usage": []}, "must include Digital Signature"),
    ({"usage": ["key_encipherment"]}, "must include Digital Signature"),
    ({"digest": hashes.SHA1()}, "must be signed with SHA-256"),
    ({"digest": hashes.SHA224()}, "must be signed with SHA-256"),
    ({"subject": ""}, "subject must not be empty"),
    ({"key": rsa_key(1024)}, "2048 to 8192 bits"),
    ({"key": ec.generate_private_key(ec.SECP192R1())}, "at least 256 bits")])
def test_a_certificate_that_breaks_a_rule_is_refused(shared, options, reason):
    assert reason in shared.refusal(shared.issue(**options))


def test_a_stranger_learns_nothing(site):
    """The foreign CA has the name of the real one."""
    foreign = Certificate("O=Example;CN=Example CA", is_ca=True)
    stranger, anchor = Certificate("CN=web-1", foreign), site.anchor["trustAnchorArn"]
    requests = [{}, {"trustAnchorArn": anchor[:-36] + str(uuid.uuid4())}, {"trustAnchorArn": anchor.replace(ACCOUNT, OTHER_ACCOUNT)},
                {"profileArn": site.profile["profileArn"][:-36] + str(uuid.uuid4())}, {"roleArn": site.role + "x"}, {"roleSessionName": "mine"}]
    assert {site.refusal(stranger, members, chain=[foreign]) for members in requests} == {UNTRUSTED}
    assert site.refusal(Certificate("CN=web-1")) == UNTRUSTED
    site.api.disable_trust_anchor(trustAnchorId=site.anchor["trustAnchorId"])
    assert site.refusal(stranger) == UNTRUSTED


def test_a_faulty_signature_is_refused(shared):
    certificate, middle = shared.issue(), shared.issue("CN=Middle", is_ca=True)
    wrong, incomplete = (403, "InvalidSignatureException"), (403, "IncompleteSignatureException")
    for options, expected, reason in [
            ({"signer": shared.issue()}, wrong, "private key belongs"), ({"serial": 7}, wrong, "serial number"),
            ({"algorithm": "AWS4-X509-RSA-SHA256"}, wrong, "does not fit"),
            ({"algorithm": "AWS4-HMAC-SHA256"}, incomplete, "Unsupported AWS 'algorithm'"),
            ({"age": datetime.timedelta(minutes=20)}, wrong, "Signature expired"), ({"service": "sts"}, wrong, "correct service"),
            ({"payload_hash": "UNSIGNED-PAYLOAD"}, wrong, "Invalid signature"), ({"unsigned": ["host"]}, wrong, "Invalid signature"),
            ({"unsigned": ["x-amz-x509"]}, incomplete, "must sign it"),
            ({"unsigned": ["x-amz-x509-chain"], "chain": [middle]}, incomplete, "must sign it"),
            ({"chain": [middle] * 6}, INVALID, "at most 5 certificates")]:
        assert reason in shared.refusal(certificate, expected=expected, **options), options
    target, headers, body = shared.request(certificate, {"durationSeconds": 900}, in_query=True)
    assert send(shared.host, target, headers, body.replace(b"900", b"999"))[:2] == wrong
    assert send(shared.host, target + "x", headers, body)[:2] == wrong
    for text in ("not base64", "AAAA", certificate.base64[:-8]):
        assert send(shared.host, target, {**headers, "x-amz-x509": text}, body)[:2] == INVALID
    del headers["authorization"]
    assert send(shared.host, target, headers, body)[1] == "MissingAuthenticationTokenException"


def test_invalid_members_are_named(shared):
    certificate = shared.issue()
    for members in ({"roleArn": None}, {"durationSeconds": 899}, {"roleSessionName": "a/b"}, {"trustAnchorArn": shared.profile["profileArn"]},
                    {"profileArn": shared.role}):
        assert list(members)[0] in shared.refusal(certificate, members, expected=INVALID)


def test_intermediates(site):
    chain = [site.issue("CN=Middle 0", is_ca=True)]
    for number in range(1, 5):
        chain.append(Certificate(f"CN=Middle {number}", chain[-1], is_ca=True))
    certificate = Certificate("CN=web-1", chain[-1])
    assert site.session(certificate, chain=chain) and site.session(certificate, chain=chain[::-1])
    assert site.refusal(certificate, chain=chain[1:]) == UNTRUSTED
    assert site.session(certificate, {"trustAnchorArn": site.new_anchor(chain[-1].pem)["trustAnchorArn"]})

    only_example = x509.NameConstraints([x509.DNSName("example.com")], None)
    elsewhere = [x509.SubjectAlternativeName([x509.DNSName("example.org")])]
    for options, reason in [({"is_ca": False}, ""), ({"is_ca": True, "usage": ["digital_signature"]}, ""),
                            ({"is_ca": True, "extensions": [only_example]}, "permitted subtree violation"),
                            ({"is_ca": True, "days": (-2, -1)}, "certificate has expired"), ({"is_ca": True, "digest": hashes.SHA224()}, "too weak")]:
        middle = site.issue("CN=Middle", **options)
        message = site.refusal(Certificate("CN=web-1", middle, extensions=elsewhere), chain=[middle])
        assert message.startswith(UNTRUSTED) and reason in message
    last = site.issue("CN=Last", is_ca=True, path_length=0)
    beyond = Certificate("CN=Beyond", last, is_ca=True)
    assert "path length constraint exceeded" in site.refusal(Certificate("CN=web-1", beyond), chain=[beyond, last])


def test_only_a_certificate_of_the_ca_is_told_its_fault(shared):
    unknown = [x509.UnrecognizedExtension(x509.ObjectIdentifier("1.3.6.1.4.1.32473.1"), b"\5\0")]
    assert shared.session(shared.issue(extensions=unknown))
    assert "unhandled critical extension" in shared.refusal(shared.issue(extensions=unknown, critical=True))
    foreign = Certificate("O=Example;CN=Example CA", is_ca=True)
    assert shared.refusal(Certificate("CN=web-1", foreign, extensions=unknown, critical=True)) == UNTRUSTED


def test_a_key_with_explicit_parameters_is_refused_unparsed(shared):
    """OpenSSL needs half a second to parse a key on a crafted curve, and nobody is authenticated by then."""
    def openssl(*words, data=b""):
        return subprocess.run(["openssl", *words], input=data, check=True, capture_output=True, timeout=60).stdout
    key = openssl("ecparam", "-name", "prime256v1", "-param_enc", "explicit", "-genkey", "-noout")
    der = openssl("req", "-x509", "-key", "/dev/stdin", "-subj", "/CN=explicit", "-outform", "DER", data=key)
    explicit = shared.issue()
    explicit.base64 = base64.b64encode(der).decode()
    assert "explicit parameters" in shared.refusal(explicit, expected=INVALID)
    assert "explicit parameters" in shared.refusal(shared.issue(), chain=[explicit], expected=INVALID)
    with pytest.raises(ClientError, match="Certificate 1 of the bundle has a key with explicit parameters"):
        shared.new_anchor(ssl.DER_cert_to_PEM_cert(der))


def test_revoking_a_ca_of_the_bundle_refuses_everything_below_it(site):
    upper, other = site.issue("CN=Upper", is_ca=True), site.issue("CN=Other", is_ca=True)
    lower = Certificate("CN=Lower", upper, is_ca=True)
    site.anchor = site.new_anchor(lower.pem + other.pem + upper.pem + site.authority.pem)
    certificate = Certificate("CN=web-1", lower)
    assert site.session(certificate)
    site.revoke(site.authority.crl(upper.serial))
    for chain in ([], [lower, upper]):
        assert site.refusal(certificate, chain=chain).startswith("Certificate revoked")
    assert site.session(Certificate("CN=web-2", other))


def test_the_crl_of_another_ca_revokes_nothing(site):
    certificate = site.issue()
    site.revoke(Certificate("CN=Unrelated", is_ca=True).crl(certificate.serial))
    assert site.session(certificate)


def test_a_bundle_with_two_generations_of_a_ca(site):
    newer = Certificate("O=Example;CN=Example CA", is_ca=True)
    members = {"trustAnchorArn": site.new_anchor(site.authority.pem + "A comment\r\n" + newer.pem.replace("\n", "\r\n  "))["trustAnchorArn"]}
    assert site.session(site.issue(), members) and site.session(Certificate("CN=web-1", newer), members)


def test_revocation(site):
    middle = site.issue("CN=Middle", is_ca=True)
    revoked, kept, below = site.issue(serial=0x80), site.issue(serial=0x8000), Certificate("CN=web-2", middle, serial=0x80)
    crl = site.revoke(site.authority.crl(*range(1 << 100, (1 << 100) + 5000), revoked.serial, encoding=DER))
    assert site.refusal(revoked) == "Certificate revoked"
    assert site.session(kept) and site.session(below, chain=[middle])
    site.api.disable_crl(crlId=crl)
    assert site.session(revoked)
    site.api.enable_crl(crlId=crl)
    site.api.update_crl(crlId=crl, crlData=site.authority.crl() + middle.crl(below.serial))
    assert site.session(revoked) and site.refusal(below, chain=[middle]) == "Certificate revoked"
    site.api.update_crl(crlId=crl, crlData=site.authority.crl(middle.serial))
    assert "A CA certificate in its chain is on a CRL" in site.refusal(below, chain=[middle])
    site.api.update_crl(crlId=crl, crlData=site.authority.crl(revoked.serial, reason=x509.ReasonFlags.remove_from_crl))
    assert site.session(revoked)
    site.api.update_crl(crlId=crl, crlData=site.authority.crl(revoked.serial, reason=x509.ReasonFlags.certificate_hold))
    assert site.refusal(revoked) == "Certificate revoked"
    site.api.delete_crl(crlId=crl)
    assert site.session(revoked)


def test_unusable_bundles_and_crls_are_refused(shared):
    good = shared.authority
    for bundle, reason in [("text", "not in PEM format"), (good.pem[:-40], "damaged"), (good.pem + good.crl().decode(), "type X509 CRL"),
                           (good.pem + shared.issue().pem, "Certificate 2 of the bundle is not a CA"),
                           (Certificate("CN=CA", is_ca=True, usage=[]).pem, "Certificate Sign"),
                           (Certificate("CN=CA", is_ca=True, digest=hashes.SHA1()).pem, "SHA-256"),
                           (Certificate("CN=CA", is_ca=True, days=(-2, -1)).pem, "have expired")]:
        with pytest.raises(ClientError, match=f"ValidationException.*{reason}"):
            shared.new_anchor(bundle)
    for data, reason in [(b"text", "not a CRL"), (good.crl(1, encoding=DER)[:-1], "not a CRL"), (good.pem.encode(), "type CERTIFICATE"),
                         (good.x509.public_bytes(DER), "not a valid X.509 CRL"),
                         (Certificate("O=Example;CN=Example CA", is_ca=True).crl(1), "has not signed")]:
        with pytest.raises(ClientError, match=f"ValidationException.*{reason}"):
            shared.revoke(data)


def test_the_anchor_and_the_profile_must_be_enabled(site):
    certificate = site.issue()
    site.api.disable_trust_anchor(trustAnchorId=site.anchor["trustAnchorId"])
    assert "is disabled" in site.refusal(certificate)
    site.api.enable_trust_anchor(trustAnchorId=site.anchor["trustAnchorId"])
    site.api.disable_profile(profileId=site.profile["profileId"])
    assert site.refusal(certificate).startswith("Invalid or empty profile provided.")
    site.api.enable_profile(profileId=site.profile["profileId"])
    assert site.session(certificate)
    site.api.delete_trust_anchor(trustAnchorId=site.anchor["trustAnchorId"])
    assert site.refusal(certificate) == UNTRUSTED


def test_the_profile_limits_the_session(site, shared):
    certificate = site.issue()

    def update(**members):
        site.api.update_profile(profileId=site.profile["profileId"], **members)
    assert "do not list it" in site.refusal(certificate, {"roleArn": shared.role})
    assert "does not accept a custom role session name" in site.refusal(certificate, {"roleSessionName": "mine"})
    for asked, expected in ((None, 3600), (900, 900), (7200, 3600)):
        assert expected - 100 < seconds_left(site.session(certificate, {"durationSeconds": asked})) <= expected
    update(durationSeconds=43200)
    assert "MaxSessionDuration" in site.refusal(certificate, expected=INVALID)
    assert seconds_left(site.session(certificate, {"durationSeconds": 7200})) > 7000
    update(durationSeconds=900, sessionPolicy=json.dumps({"Statement": {"Effect": "Allow", "Action": "secretsmanager:ListSecrets", "Resource": "*"}}))
    assert not may_read(site, site.session(certificate))
    update(managedPolicyArns=["arn:aws:iam::aws:policy/SecretsManagerReadWrite"])
    assert may_read(site, site.session(certificate))


def test_the_longest_session_policy_leaves_room_for_ordinary_tags(site):
    policy = json.dumps({"Statement": {"Effect": "Allow", "Action": "secretsmanager:*", "Resource": "*"}}).ljust(2048)
    site.api.update_profile(profileId=site.profile["profileId"], sessionPolicy=policy)
    names = [x509.SubjectAlternativeName([x509.DNSName("web-1.shop.example.com"), x509.UniformResourceIdentifier("spiffe://example.com/shop/web")])]
    assert may_read(site, site.session(site.issue("CN=web-1.shop.example.com;OU=Web;O=Example", extensions=names)))
    crowded = site.issue(";".join(f"{name}={'a' * 60}" for name in ["CN", "O", "OU"] * 4))
    assert "Packed policy and tags" in site.refusal(crowded, expected=(400, "PackedPolicyTooLarge"))


def test_the_trust_policy(site):
    certificate, anchor = site.issue(), site.anchor["trustAnchorArn"]
    for options in [*({"actions": [other for other in ACTIONS if other != action]} for action in ACTIONS), {"service": "ec2.amazonaws.com"}]:
        site.trust(**options)
        assert site.refusal(certificate).startswith(f"Unable to assume role for {site.role}.")
    site.trust({"ArnEquals": {"aws:SourceArn": anchor}, "IpAddress": {"aws:SourceIp": "127.0.0.0/8"},
                "StringEquals": {"aws:SourceAccount": ACCOUNT, "sts:SourceIdentity": "CN=web-1", "sts:RoleSessionName": certificate.serial_hex}})
    assert site.session(certificate)
    assert site.refusal(site.issue("CN=web-2", serial=certificate.serial))
    assert site.refusal(certificate, {"trustAnchorArn": site.new_anchor(site.authority.pem)["trustAnchorArn"]})
    # Another region in the ARN names the same anchor, so it must not get round a condition.
    site.trust({"ArnNotEquals": {"aws:SourceArn": anchor}})
    assert site.refusal(certificate, {"trustAnchorArn": anchor.replace(EAST, WEST)}).startswith("Unable to assume role")


def test_the_trust_policy_must_name_the_service(site):
    def refusal(*statements):
        document = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "sts:*", **statement} for statement in statements]}
        site.iam.update_assume_role_policy(RoleName=site.name, PolicyDocument=json.dumps(document))
        return site.call(site.issue())[2].get("message", "")
    anybody, service = {"Principal": {"AWS": "*"}}, {"Principal": {"Service": "rolesanywhere.amazonaws.com"}}
    assert refusal(anybody, service) == ""
    for statements in ([anybody], [anybody, {**service, "Condition": {"StringEquals": {"sts:SourceIdentity": "CN=other"}}}],
                       [service, {**anybody, "Effect": "Deny"}]):
        assert refusal(*statements).startswith("Unable to assume role")


def test_certificate_fields_become_tags(site):
    names = [x509.DNSName("first.example.com"), x509.DNSName("second.example.com"), x509.UniformResourceIdentifier("spiffe://example.com/web"),
             x509.DirectoryName(name_of("CN=Alice"))]
    certificate = site.issue("CN=web-1;OU=Web;OU=Shop;O=Example, Inc.", extensions=[x509.SubjectAlternativeName(names)])
    tags = {"x509Subject/CN": "web-1", "x509Subject/OU": "Web/Shop", "x509Issuer/CN": "Example CA", "x509SAN/DNS": "first.example.com",
            "x509SAN/URI": "spiffe://example.com/web", "x509SAN/Name/CN": "Alice"}
    condition = {"StringEquals": {f"aws:PrincipalTag/{key}": value for key, value in tags.items()},
                 "Null": {"aws:PrincipalTag/x509Subject/O": "true"}}
    site.trust(condition)
    site.allow({"Action": "secretsmanager:GetSecretValue", "Resource": "*", "Condition": condition})
    assert may_read(site, site.session(certificate))
    assert site.refusal(site.issue("CN=web-1;O=Example, Inc.")).endswith("Some attributes failed to be mapped into session tags: x509Subject/O")
    site.trust()
    assert not may_read(site, site.session(site.issue()))


def test_mappings_and_a_custom_session_name(instance, site):
    path = f"/profiles/{site.profile['profileId']}/mappings"
    certificate = site.issue("CN=web-1;OU=Web", extensions=[x509.SubjectAlternativeName([x509.DNSName("web.example.com")])])
    assert manage(instance, "PUT", path, {"certificateField": "x509Subject", "mappingRules": [{"specifier": "OU"}]})[0] == 200
    assert manage(instance, "DELETE", path + "?certificateField=x509Issuer")[0] == 200
    assert manage(instance, "PATCH", f"/profile/{site.profile['profileId']}", {"acceptRoleSessionName": True})[0] == 200
    site.trust({"ForAllValues:StringEquals": {"aws:TagKeys": ["x509Subject/OU", "x509SAN/DNS"]},
                "StringEquals": {"aws:PrincipalTag/x509Subject/OU": "Web", "aws:PrincipalTag/x509SAN/DNS": "web.example.com"}})
    assert site.session(certificate, {"roleSessionName": "mine"})["assumedRoleUser"]["arn"].endswith("/mine")
    assert site.session(certificate)["assumedRoleUser"]["arn"].endswith(certificate.serial_hex)


def test_a_deny_for_the_source_identity_stops_a_session(site):
    stopped, kept = site.session(site.issue()), site.session(site.issue("CN=web-2"))
    statement = {"Effect": "Deny", "Action": "*", "Resource": "*", "Condition": {"StringEquals": {"aws:SourceIdentity": "CN=web-1"}}}
    site.iam.put_role_policy(RoleName=site.name, PolicyName="stop", PolicyDocument=json.dumps({"Statement": statement}))
    assert may_read(site, kept) and not may_read(site, stopped)


def test_accounts_stay_apart(instance, site):
    other = {"AccessKeyId": "other", "SecretAccessKey": "x"}
    role = instance.client(service="iam", credentials=other).create_role(RoleName="theirs", AssumeRolePolicyDocument=trust_policy())["Role"]["Arn"]
    profile = instance.client(service="rolesanywhere", credentials=other).create_profile(name="theirs", roleArns=[role], enabled=True)["profile"]
    assert site.refusal(site.issue(), {"profileArn": profile["profileArn"], "roleArn": role}).startswith("Invalid or empty profile provided.")
    assert site.refusal(site.issue(), {"roleArn": role}).startswith("Unable to assume role")


def test_a_sign_out_knows_the_subject_of_a_certificate(instance, site):
    def sign_out(subject):
        return subprocess.run([BINARY, "role", "sign-out", site.name, "--subject", subject, "--endpoint", instance.endpoint],
                              env=instance.environment(), capture_output=True, timeout=60, check=False).returncode

    subject = site.session(site.issue("CN=web,O=Example"))["sourceIdentity"]
    assert (sign_out("web"), sign_out(subject)) == (1, 0)


def test_the_audit_trail_names_the_certificate(instance, site):
    certificate, stranger = site.issue('CN=web "1"'), Certificate("CN=stranger")
    credentials = site.session(certificate)["credentials"]
    site.refusal(stranger)
    text = subprocess.run([BINARY, "audit", "search", "--event", "CreateSession", "--json", "--endpoint", instance.endpoint], text=True, check=True,
                          env=instance.environment(), capture_output=True, timeout=60).stdout
    assert credentials["secretAccessKey"] not in text and credentials["sessionToken"] not in text
    bad, good = (event for event in map(json.loads, text.splitlines()) if (event["requestParameters"] or {}).get("roleArn") == site.role)
    assert good["userIdentity"] == {"type": "X509Certificate", "principalId": certificate.serial_hex, "accountId": ACCOUNT,
                                    "userName": 'CN=web \\"1\\"',
                                    "certificate": {"subject": 'CN=web \\"1\\"', "issuer": "CN=Example CA,O=Example",
                                                    "serialNumber": certificate.serial_hex,
                                                    "sha256": certificate.x509.fingerprint(hashes.SHA256()).hex()}}
    assert good["recipientAccountId"] == ACCOUNT
    assert good["responseElements"]["credentialSet"][0]["credentials"]["accessKeyId"] == credentials["accessKeyId"]
    assert (bad["errorCode"], bad["userIdentity"]["type"], bad["userIdentity"]["certificate"]["subject"]) == ("AccessDenied", "Unknown",
                                                                                                              "CN=stranger")
    assert "userName" not in bad["userIdentity"]


def test_another_region_serves_while_the_home_is_lost(instance, site):
    certificate, revoked = site.issue(), site.issue()
    site.trust({"StringEquals": {"aws:RequestedRegion": WEST, "aws:SourceArn": site.anchor["trustAnchorArn"]}})
    site.revoke(site.authority.crl(revoked.serial))
    eventually(lambda: site.call(revoked, region=WEST)[2].get("message") == "Certificate revoked", what="the CRL in the other region")
    instance.kill(EAST)
    try:
        session = site.session(certificate, region=WEST)
        assert site.client(session, "sts", WEST).get_caller_identity()["Arn"] == session["assumedRoleUser"]["arn"]
        assert site.refusal(revoked, region=WEST) == "Certificate revoked"
    finally:
        instance.start(EAST)
