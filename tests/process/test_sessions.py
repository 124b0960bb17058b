"""Temporary credentials with real clients: roles, sessions, and tokens of an identity provider; and what somebody might try with those of others
(docs/reference/aws.md 1.6). Users and roles are made through IAM, as an administrator makes them.
"""
import base64
import functools
import http.server
import json
import ssl
import subprocess
import threading
import time

import boto3
import botocore.config
import pytest
from botocore.exceptions import ClientError

from cluster import ACCOUNT, Cluster, create_client, eventually

ISSUER = "https://id.example.com"
PROVIDER = f"arn:aws:iam::{ACCOUNT}:oidc-provider/id.example.com"
INVALID = "The security token included in the request is invalid."


def text64(data):
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


class Provider:
    """Has a key, and says who people are."""

    def __init__(self, folder, name="one"):
        self.name = name
        self.key = folder / f"{name}.key"
        self.run("genpkey", "-algorithm", "RSA", "-pkeyopt", "rsa_keygen_bits:2048", "-out", str(self.key))

    def run(self, *arguments, text=b""):
        return subprocess.run(["openssl", *arguments], input=text, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, check=True, timeout=60).stdout

    def key_set(self):
        modulus = self.run("rsa", "-in", str(self.key), "-noout", "-modulus").decode().strip().partition("=")[2]
        return {"keys": [{"kty": "RSA", "use": "sig", "alg": "RS256", "kid": self.name, "n": text64(bytes.fromhex(modulus)), "e": "AQAB"}]}

    def token(self, **claims):
        now = int(time.time())
        claims = {"iss": ISSUER, "sub": "repo:house/door", "aud": "sts.amazonaws.com", "iat": now, "exp": now + 600, **claims}
        text = ".".join(text64(json.dumps(part).encode()) for part in ({"alg": "RS256", "kid": self.name}, claims))
        return text + "." + text64(self.run("dgst", "-sha256", "-sign", str(self.key), text=text.encode()))


@pytest.fixture(scope="module")
def provider(tmp_path_factory):
    return Provider(tmp_path_factory.mktemp("provider"))


@pytest.fixture(scope="module")
def running(provider):
    with Cluster(["us-east-1"], nodes=3) as cluster:
        (cluster.folder / "keys.json").write_text(json.dumps(provider.key_set()))
        (cluster.folder / "providers.json").write_text(json.dumps({"providers": [
            {"issuer": ISSUER, "account": ACCOUNT, "audiences": ["sts.amazonaws.com"], "keys": "keys.json"}]}))
        for node in cluster.nodes_of():
            with open(cluster.config(node), "a", encoding="utf-8") as file:
                file.write(f"\n[identity]\nweb_providers = {cluster.folder / 'providers.json'}\n")
        yield cluster.start()


def client(running, service, keys=None, via="us-east-1"):
    """`keys` as IAM and STS give them; None: those of the account's root."""
    keys = keys or {"AccessKeyId": running.access_key, "SecretAccessKey": running.secret_key}
    return create_client(
        service, region_name="us-east-1", endpoint_url=running.endpoint(via), aws_access_key_id=keys["AccessKeyId"],
        aws_secret_access_key=keys["SecretAccessKey"], aws_session_token=keys.get("SessionToken"),
        config=botocore.config.Config(retries={"total_max_attempts": 1}))


def allow(action, resource="*"):
    return json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": action, "Resource": resource}]})


def trust(principal, action="sts:AssumeRole", **condition):
    return json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Principal": principal, "Action": action, **({"Condition": condition} if condition else {})}]})


def refused(call, code, message=None, **arguments):
    with pytest.raises(ClientError) as raised:
        call(**arguments)
    error = raised.value.response["Error"]
    assert error["Code"] == code, error
    assert message is None or error["Message"] == message


def user_new(running, name):
    iam = client(running, "iam")
    iam.create_user(UserName=name)
    keys = iam.create_access_key(UserName=name)["AccessKey"]
    for node in running.nodes_of():
        eventually(lambda sts=client(running, "sts", keys, via=node): is_known(sts), what=f"{name}'s key at {node}")
    return keys


@pytest.fixture(scope="module")
def alice(running):
    """Her keys, and a role that trusts her and reads secrets."""
    keys = user_new(running, "Alice")
    iam = client(running, "iam")
    iam.create_role(RoleName="Reader", AssumeRolePolicyDocument=trust({"AWS": f"arn:aws:iam::{ACCOUNT}:user/Alice"}))
    iam.put_role_policy(RoleName="Reader", PolicyName="reads", PolicyDocument=allow("secretsmanager:GetSecretValue"))
    client(running, "secretsmanager").create_secret(Name="db", SecretString="open")
    return keys


def own_session(running, keys):
    return client(running, "sts", keys).get_session_token(DurationSeconds=900)["Credentials"]


def reader(running, alice, **more):
    return client(running, "sts", alice).assume_role(RoleArn=f"arn:aws:iam::{ACCOUNT}:role/Reader", RoleSessionName="test", **more)


def test_a_role_reads_what_it_may(running, alice):
    answer = reader(running, alice)
    assert answer["AssumedRoleUser"]["Arn"] == f"arn:aws:sts::{ACCOUNT}:assumed-role/Reader/test"
    for node in running.nodes_of():
        secrets = client(running, "secretsmanager", answer["Credentials"], via=node)
        assert secrets.get_secret_value(SecretId="db")["SecretString"] == "open"
        refused(secrets.put_secret_value, "AccessDeniedException", SecretId="db", SecretString="mine")
    told = client(running, "sts", answer["Credentials"]).get_caller_identity()
    assert (told["Arn"], told["UserId"]) == (answer["AssumedRoleUser"]["Arn"], answer["AssumedRoleUser"]["AssumedRoleId"])


def test_a_session_policy_narrows(running, alice):
    narrow = reader(running, alice, Policy=allow("secretsmanager:GetSecretValue", "arn:aws:secretsmanager:*:*:secret:web/*"))
    refused(client(running, "secretsmanager", narrow["Credentials"]).get_secret_value, "AccessDeniedException", SecretId="db")


def test_an_sdk_assumes_by_itself(running, alice, tmp_path):
    """As people configure it: a profile with role_arn and source_profile, in the AWS CLI."""
    (tmp_path / "config").write_text(
        f"[profile alice]\naws_access_key_id = {alice['AccessKeyId']}\naws_secret_access_key = {alice['SecretAccessKey']}\n"
        f"[profile reader]\nrole_arn = arn:aws:iam::{ACCOUNT}:role/Reader\nsource_profile = alice\n")
    environment = {k: v for k, v in running.environment().items() if not k.startswith("AWS_")}
    environment.update(AWS_CONFIG_FILE=str(tmp_path / "config"), AWS_SHARED_CREDENTIALS_FILE=str(tmp_path / "none"), HOME=str(tmp_path))
    done = subprocess.run(["/usr/bin/aws", "--profile", "alice", "--region", "us-east-1", "--endpoint-url", running.endpoint("us-east-1"), "sts",
                           "assume-role", "--role-arn", f"arn:aws:iam::{ACCOUNT}:role/Reader", "--role-session-name", "cli", "--output", "json"],
                          env=environment, capture_output=True, text=True, timeout=120)
    assert done.returncode == 0, done.stderr
    keys = json.loads(done.stdout)["Credentials"]
    assert client(running, "secretsmanager", keys).get_secret_value(SecretId="db")["SecretString"] == "open"


# --- what is not one's own ---

def test_tokens_of_others(running, alice):
    mine, yours = own_session(running, alice), own_session(running, alice)
    for keys in ({**mine, "SessionToken": yours["SessionToken"]}, {**mine, "SessionToken": mine["SessionToken"][:-4]},
                 {**mine, "SessionToken": None}, {**alice, "SessionToken": mine["SessionToken"]},
                 {**mine, "AccessKeyId": yours["AccessKeyId"]}):
        refused(client(running, "sts", keys).get_caller_identity, "InvalidClientTokenId", INVALID)
        refused(client(running, "secretsmanager", keys).list_secrets, "UnrecognizedClientException", INVALID)
    refused(client(running, "iam", mine).list_users, "InvalidClientTokenId", INVALID)  # no lasting key is made of a session
    refused(client(running, "sts", {**mine, "SecretAccessKey": yours["SecretAccessKey"]}).get_caller_identity, "SignatureDoesNotMatch")


def test_a_key_that_is_turned_off(running):
    """Every node knows it at once: nothing waits for a cache."""
    keys = user_new(running, "bob")
    nodes = running.nodes_of()
    clients = [client(running, "sts", keys, via=node) for node in nodes]
    client(running, "iam").update_access_key(UserName="bob", AccessKeyId=keys["AccessKeyId"], Status="Inactive")
    for sts in clients:
        eventually(lambda sts=sts: not is_known(sts), seconds=5, what="the end of the key")


def is_known(sts):
    try:
        return sts.get_caller_identity()
    except ClientError as error:
        assert error.response["Error"] == {"Type": "Sender", "Code": "InvalidClientTokenId", "Message": INVALID}
        return None


def test_another_user_of_the_same_name(running):
    keys = user_new(running, "carol")
    session = own_session(running, keys)
    iam = client(running, "iam")
    iam.delete_access_key(UserName="carol", AccessKeyId=keys["AccessKeyId"])
    iam.delete_user(UserName="carol")
    refused(client(running, "sts", session, via=running.leader("us-east-1")).get_caller_identity, "InvalidClientTokenId", INVALID)
    user_new(running, "carol")
    refused(client(running, "sts", session, via=running.leader("us-east-1")).get_caller_identity, "InvalidClientTokenId", INVALID)


def test_whom_a_role_does_not_trust(running, alice):
    keys = user_new(running, "dave")
    client(running, "iam").put_user_policy(UserName="dave", PolicyName="all", PolicyDocument=allow("*"))
    sts = client(running, "sts", keys)
    for name in ("Reader", "NotThere"):
        arn = f"arn:aws:iam::{ACCOUNT}:role/{name}"
        refused(sts.assume_role, "AccessDenied",
                f"User: arn:aws:iam::{ACCOUNT}:user/dave is not authorized to perform: sts:AssumeRole on resource: {arn}",
                RoleArn=arn, RoleSessionName="x1")


# --- tokens of an identity provider ---

@pytest.fixture(scope="module")
def deployer(running, alice):
    arn = f"arn:aws:iam::{ACCOUNT}:role/Deployer"
    client(running, "iam").create_role(RoleName="Deployer", AssumeRolePolicyDocument=trust(
        {"Federated": PROVIDER}, "sts:AssumeRoleWithWebIdentity", StringEquals={"id.example.com:aud": "sts.amazonaws.com"},
        StringLike={"id.example.com:sub": "repo:house/*"}))
    client(running, "iam").put_role_policy(RoleName="Deployer", PolicyName="reads", PolicyDocument=allow("secretsmanager:GetSecretValue"))
    return arn


def test_web_identity(running, provider, deployer):
    sts = client(running, "sts")
    answer = sts.assume_role_with_web_identity(RoleArn=deployer, RoleSessionName="build", WebIdentityToken=provider.token())
    assert (answer["SubjectFromWebIdentityToken"], answer["Audience"], answer["Provider"]) == ("repo:house/door", "sts.amazonaws.com", PROVIDER)
    assert client(running, "secretsmanager", answer["Credentials"]).get_secret_value(SecretId="db")["SecretString"] == "open"


def test_what_a_token_says_of_the_session(running, provider, deployer):
    """Tags and source identity as AWS's claims have them, which the role has to admit; and for which roles the token is."""
    sts, arn = client(running, "sts"), f"arn:aws:iam::{ACCOUNT}:role/Tagged"
    client(running, "iam").create_role(RoleName="Tagged", AssumeRolePolicyDocument=trust(
        {"Federated": PROVIDER}, ["sts:AssumeRoleWithWebIdentity", "sts:TagSession", "sts:SetSourceIdentity"],
        StringEqualsIfExists={"aws:RequestTag/team": ["blue", "red"], "sts:SourceIdentity": "ann", "sts:TransitiveTagKeys": "team"}))
    client(running, "iam").put_role_policy(RoleName="Tagged", PolicyName="reads", PolicyDocument=json.dumps({"Statement": {
        "Effect": "Allow", "Action": "secretsmanager:GetSecretValue", "Resource": "*",
        "Condition": {"StringEquals": {"aws:PrincipalTag/team": "blue", "aws:SourceIdentity": "ann"}}}}))

    def ask(role, team="blue", **claims):
        tags = {"https://aws.amazon.com/tags": {"principal_tags": {"team": [team]}, "transitive_tag_keys": ["team"]}}
        return {"RoleArn": role, "RoleSessionName": "build", "WebIdentityToken": provider.token(**tags, **claims)}

    def read(answer):
        return client(running, "secretsmanager", answer["Credentials"]).get_secret_value(SecretId="db")
    ann = {"https://aws.amazon.com/source_identity": "ann"}
    answer = sts.assume_role_with_web_identity(**ask(arn, **ann, **{"https://aws.amazon.com/roles": [deployer, arn]}))
    assert answer["SourceIdentity"] == "ann" and read(answer)["SecretString"] == "open"
    refused(lambda: read(sts.assume_role_with_web_identity(**ask(arn, "red", **ann))), "AccessDeniedException")
    refused(sts.assume_role_with_web_identity, "AccessDenied", **ask(arn, "green"))
    refused(sts.assume_role_with_web_identity, "AccessDenied", "Not authorized to perform sts:TagSession", **ask(deployer))
    refused(sts.assume_role_with_web_identity, "InvalidIdentityToken",
            "The target role ARN is not present in the roles claim of the identity token", **ask(arn, **{"https://aws.amazon.com/roles": deployer}))


def test_web_identity_as_pods_have_it(running, provider, deployer, tmp_path):
    """By a file and two variables, without any access key: what Kubernetes and CI systems set up."""
    (tmp_path / "token").write_text(provider.token())
    environment = {k: v for k, v in running.environment().items() if not k.startswith("AWS_")}
    environment.update(AWS_ROLE_ARN=deployer, AWS_WEB_IDENTITY_TOKEN_FILE=str(tmp_path / "token"), AWS_ENDPOINT_URL=running.endpoint("us-east-1"),
                       AWS_DEFAULT_REGION="us-east-1", HOME=str(tmp_path), AWS_EC2_METADATA_DISABLED="true")
    program = ("import boto3, botocore.session, sys, os\n"
               "sts = boto3.client('sts', endpoint_url=os.environ['AWS_ENDPOINT_URL'], aws_access_key_id='x', aws_secret_access_key='x')\n"
               "answer = sts.assume_role_with_web_identity(RoleArn=os.environ['AWS_ROLE_ARN'], RoleSessionName='pod',\n"
               "    WebIdentityToken=open(os.environ['AWS_WEB_IDENTITY_TOKEN_FILE']).read())\n"
               "print(answer['AssumedRoleUser']['Arn'])\n")
    done = subprocess.run(["/usr/bin/python3", "-c", program], env=environment, capture_output=True, text=True, timeout=120)
    assert done.stdout.strip() == f"arn:aws:sts::{ACCOUNT}:assumed-role/Deployer/pod", done.stderr


def test_other_web_identities(running, provider, deployer, alice, tmp_path):
    sts = client(running, "sts")
    now = int(time.time())

    def ask(token, code, role=deployer):
        refused(sts.assume_role_with_web_identity, code, RoleArn=role, RoleSessionName="build", WebIdentityToken=token)
    ask(Provider(tmp_path).token(), "InvalidIdentityToken")
    ask(provider.token(aud="somebody-else"), "InvalidIdentityToken")
    ask(provider.token(iss="https://other.example.com"), "InvalidIdentityToken")
    ask(provider.token(exp=now - 301), "ExpiredTokenException")
    ask(provider.token(nbf=now + 600), "IDPRejectedClaim")
    ask(provider.token(sub="repo:elsewhere/door"), "AccessDenied")
    ask(provider.token(), "AccessDenied", role=f"arn:aws:iam::{ACCOUNT}:role/Reader")
    ask(provider.token(), "AccessDenied", role=f"arn:aws:iam::{ACCOUNT}:role/NotThere")
    ask(provider.token(), "InvalidIdentityToken", role="arn:aws:iam::999999999999:role/Deployer")
    head, claims, signature = provider.token().split(".")
    ask(".".join([text64(b'{"alg":"none"}'), claims, ""]), "InvalidIdentityToken")
    ask(".".join([head, text64(json.dumps({"iss": ISSUER, "sub": "repo:house/x"}).encode()), signature]), "InvalidIdentityToken")


def test_a_role_refuses_web_identities_by_what_is_known_of_the_request(running, provider, alice):
    iam, sts = client(running, "iam"), client(running, "sts")
    arn = f"arn:aws:iam::{ACCOUNT}:role/Careful"

    def policy(**condition):
        action = "sts:AssumeRoleWithWebIdentity"
        return json.dumps({"Version": "2012-10-17", "Statement": [
            {"Effect": "Allow", "Principal": {"Federated": PROVIDER}, "Action": action},
            {"Effect": "Deny", "Principal": "*", "Action": action, "Condition": condition}]})
    iam.create_role(RoleName="Careful", AssumeRolePolicyDocument=policy(DateLessThan={"aws:CurrentTime": "2001-01-01"}))
    sts.assume_role_with_web_identity(RoleArn=arn, RoleSessionName="build", WebIdentityToken=provider.token())
    for condition in ({"DateGreaterThan": {"aws:CurrentTime": "2001-01-01"}}, {"StringEquals": {"sts:RoleSessionName": "build"}},
                      {"StringEquals": {"id.example.com:sub": "repo:house/door"}}, {"ArnEquals": {"aws:FederatedProvider": PROVIDER}},
                      {"Null": {"aws:SecureTransport": "false"}}, {"Null": {"aws:PrincipalArn": "true"}}):
        iam.update_assume_role_policy(RoleName="Careful", PolicyDocument=policy(**condition))
        refused(sts.assume_role_with_web_identity, "AccessDenied", RoleArn=arn, RoleSessionName="build", WebIdentityToken=provider.token())


@pytest.fixture
def https(tmp_path):
    """A server of an authority of its own: (URL, file of the authority, folder that it serves)."""
    folder = tmp_path / "served"
    folder.mkdir()
    subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-keyout", str(tmp_path / "key"), "-out", str(tmp_path / "ca"),
                    "-days", "2", "-subj", "/CN=localhost", "-addext", "subjectAltName=DNS:localhost"], check=True, capture_output=True, timeout=60)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(tmp_path / "ca", tmp_path / "key")
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), functools.partial(http.server.SimpleHTTPRequestHandler, directory=str(folder)))
    server.socket = context.wrap_socket(server.socket, server_side=True)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    yield f"https://localhost:{server.server_address[1]}", tmp_path / "ca", folder
    server.shutdown()


def test_keys_by_https(provider, https, tmp_path):
    """Of two providers with the same keys, the one whose server nobody vouches for has none. A key that is new there is fetched at once, and
    clients try again by themselves."""
    url, ca, folder = https
    (folder / "jwks").write_text(json.dumps(provider.key_set()))
    with Cluster(["us-east-1"]) as cluster:
        named = {"account": ACCOUNT, "audiences": ["sts.amazonaws.com"], "keys": url + "/jwks"}
        (cluster.folder / "providers.json").write_text(json.dumps({"providers": [
            {**named, "issuer": "https://unvouched.example.com"}, {**named, "issuer": ISSUER, "ca": str(ca)}]}))
        with open(cluster.config("us-east-1"), "a", encoding="utf-8") as file:
            file.write(f"\n[identity]\nweb_providers = {cluster.folder / 'providers.json'}\n")
        cluster.start()
        sts = client(cluster, "sts")

        def outcome(sts=sts, provider=provider, **claims):
            with pytest.raises(ClientError) as raised:
                sts.assume_role_with_web_identity(RoleArn=f"arn:aws:iam::{ACCOUNT}:role/None", RoleSessionName="x1",
                                                  WebIdentityToken=provider.token(**claims))
            return raised.value.response["Error"]["Code"]
        eventually(lambda: outcome() == "AccessDenied", what="the provider's keys")
        eventually(lambda: outcome(iss="https://unvouched.example.com") == "InvalidIdentityToken", what="no keys")
        new = Provider(tmp_path, "two")
        (folder / "jwks").write_text(json.dumps({"keys": provider.key_set()["keys"] + new.key_set()["keys"]}))
        patient = boto3.client("sts", region_name="us-east-1", endpoint_url=cluster.endpoint("us-east-1"),
                               config=botocore.config.Config(signature_version=botocore.UNSIGNED))
        assert outcome(patient, new) == "AccessDenied"
        assert outcome(provider=Provider(tmp_path, "three")) == "InvalidIdentityToken"  # not again so soon
        assert "identity.keys" in cluster.tail("us-east-1")


def test_only_that_operation_needs_no_signature(running, deployer):
    unsigned = boto3.client("sts", region_name="us-east-1", endpoint_url=running.endpoint("us-east-1"),
                            config=botocore.config.Config(signature_version=botocore.UNSIGNED))
    for call, arguments in ((unsigned.get_caller_identity, {}), (unsigned.get_session_token, {}),
                            (unsigned.assume_role, {"RoleArn": deployer, "RoleSessionName": "x1"})):
        refused(call, "MissingAuthenticationToken", **arguments)
