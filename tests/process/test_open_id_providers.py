"""OpenID Connect providers through IAM, as aws_iam_openid_connect_provider manages them, and what their tokens open."""
import hashlib
import http.server
import json
import ssl
import subprocess
import threading

import botocore.config
import pytest
from botocore.exceptions import ClientError

from cluster import ACCOUNT, Cluster, create_client, eventually
from federation import Federation
from test_iam import hold_against_model, refused
from test_sessions import Provider, allow, trust

URL = "https://id.example.com/realm"
ARN = f"arn:aws:iam::{ACCOUNT}:oidc-provider/id.example.com/realm"
POD = f"arn:aws:iam::{ACCOUNT}:role/Pod"
PRINT = "0123456789abcdef0123456789abcdef01234567"
TAGS = [{"Key": "team", "Value": "blue"}]


@pytest.fixture(scope="module")
def running():
    with Cluster(["us-east-1"]) as cluster:
        yield cluster.start()


def client(running, service, keys=None, region="us-east-1"):
    keys = keys or {"AccessKeyId": running.access_key, "SecretAccessKey": running.secret_key}
    made = create_client(
        service, region_name=region, endpoint_url=running.endpoint(region), aws_access_key_id=keys["AccessKeyId"],
        aws_secret_access_key=keys["SecretAccessKey"], aws_session_token=keys.get("SessionToken"),
        config=botocore.config.Config(retries={"total_max_attempts": 1}))
    if service == "iam":
        made.meta.events.register_first("after-call.iam", hold_against_model)
    return made


def test_as_terraform_has_them(running):
    """Create, read, change both lists and the tags, destroy."""
    iam = client(running, "iam")
    made = iam.create_open_id_connect_provider(Url=URL, ClientIDList=["sts.amazonaws.com"], ThumbprintList=[PRINT], Tags=TAGS)
    assert made["OpenIDConnectProviderArn"] == ARN and made["Tags"] == TAGS
    shown = iam.get_open_id_connect_provider(OpenIDConnectProviderArn=ARN)
    assert (shown["Url"], shown["ClientIDList"], shown["ThumbprintList"], shown["Tags"]) == (
        "id.example.com/realm", ["sts.amazonaws.com"], [PRINT], TAGS)
    assert iam.list_open_id_connect_providers()["OpenIDConnectProviderList"] == [{"Arn": ARN}]

    iam.update_open_id_connect_provider_thumbprint(OpenIDConnectProviderArn=ARN, ThumbprintList=[PRINT[::-1]])
    for _ in range(2):  # a second time changes nothing
        iam.add_client_id_to_open_id_connect_provider(OpenIDConnectProviderArn=ARN, ClientID="other")
    for _ in range(2):
        iam.remove_client_id_from_open_id_connect_provider(OpenIDConnectProviderArn=ARN, ClientID="sts.amazonaws.com")
    shown = iam.get_open_id_connect_provider(OpenIDConnectProviderArn=ARN)
    assert shown["ClientIDList"] == ["other"] and shown["ThumbprintList"] == [PRINT[::-1]]

    iam.tag_open_id_connect_provider(OpenIDConnectProviderArn=ARN, Tags=[{"Key": "stage", "Value": "x"}, {"Key": "Team", "Value": "red"}])
    tags = iam.list_open_id_connect_provider_tags(OpenIDConnectProviderArn=ARN, MaxItems=1)
    assert tags["IsTruncated"] and len(tags["Tags"]) == 1
    iam.untag_open_id_connect_provider(OpenIDConnectProviderArn=ARN, TagKeys=["stage", "none"])
    assert iam.list_open_id_connect_provider_tags(OpenIDConnectProviderArn=ARN)["Tags"] == [{"Key": "Team", "Value": "red"}]

    iam.delete_open_id_connect_provider(OpenIDConnectProviderArn=ARN)
    refused(iam.get_open_id_connect_provider, "NoSuchEntity", 404, f"OpenIDConnect Provider not found for arn {ARN}", OpenIDConnectProviderArn=ARN)
    refused(iam.delete_open_id_connect_provider, "NoSuchEntity", 404, OpenIDConnectProviderArn=ARN)
    assert iam.list_open_id_connect_providers()["OpenIDConnectProviderList"] == []


def test_what_is_refused(running):
    iam = client(running, "iam")
    for url in ("http://id.example.com", "https://", "https:///x", "https://a@b.example.com", "https://a.example.com?x=1", "id.example.com"):
        refused(iam.create_open_id_connect_provider, "InvalidInput", 400, Url=url, ThumbprintList=[])
    iam.create_open_id_connect_provider(Url=URL, ThumbprintList=[])
    refused(iam.create_open_id_connect_provider, "EntityAlreadyExists", 409, f"Provider with url {URL} already exists.", Url=URL, ThumbprintList=[])
    iam.create_open_id_connect_provider(Url=URL.replace("realm", "REALM"), ThumbprintList=[])  # paths differ in their capitals
    refused(iam.update_open_id_connect_provider_thumbprint, "InvalidInput", 400, OpenIDConnectProviderArn=ARN, ThumbprintList=[PRINT] * 6)
    refused(iam.update_open_id_connect_provider_thumbprint, "InvalidInput", 400, OpenIDConnectProviderArn=ARN, ThumbprintList=["x" * 40])
    refused(iam.get_open_id_connect_provider, "InvalidInput", 400, OpenIDConnectProviderArn=f"arn:aws:iam::{ACCOUNT}:user/alice")
    refused(iam.get_open_id_connect_provider, "NoSuchEntity", 404, OpenIDConnectProviderArn=ARN.replace(ACCOUNT, "999999999999"))
    for i in range(98):
        iam.create_open_id_connect_provider(Url=f"https://{i}.example.com", ThumbprintList=[])
    refused(iam.create_open_id_connect_provider, "LimitExceeded", 409, Url="https://one-more.example.com", ThumbprintList=[])
    for i in range(99):
        iam.add_client_id_to_open_id_connect_provider(OpenIDConnectProviderArn=ARN, ClientID=f"client-{i}")
    iam.add_client_id_to_open_id_connect_provider(OpenIDConnectProviderArn=ARN, ClientID="client-99")
    refused(iam.add_client_id_to_open_id_connect_provider, "LimitExceeded", 409, OpenIDConnectProviderArn=ARN, ClientID="one-more")


# --- tokens ---

class Issuer:
    """An identity provider's server of this test, on loopback, for whose certificate no authority vouches. It notes what it is asked."""

    def __init__(self, folder):
        folder.mkdir()
        subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-keyout", str(folder / "key"), "-days", "2",
                        "-out", str(folder / "cert"), "-subj", "/CN=localhost", "-addext", "subjectAltName=DNS:localhost"],
                       check=True, capture_output=True, timeout=60)
        self.documents, self.asked = {}, []
        self.redirects, self.headers = {}, {}  # by path; the headers are those of the last request
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(folder / "cert", folder / "key")
        issuer = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                issuer.asked.append(self.path)
                issuer.headers[self.path] = self.headers
                text = json.dumps(issuer.documents.get(self.path, {})).encode()
                self.send_response(200 if self.path in issuer.documents else 302 if self.path in issuer.redirects else 404)
                if self.path in issuer.redirects:
                    self.send_header("Location", issuer.redirects[self.path])
                self.send_header("Content-Length", str(len(text)))
                self.end_headers()
                self.wfile.write(text)

            def log_message(self, *arguments):
                pass
        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.server.socket = context.wrap_socket(self.server.socket, server_side=True)
        threading.Thread(target=self.server.serve_forever, daemon=True).start()
        self.host = f"localhost:{self.server.server_address[1]}"
        self.url = f"https://{self.host}/realm"
        self.thumbprint = hashlib.sha1(ssl.PEM_cert_to_DER_cert((folder / "cert").read_text())).hexdigest()
        self.provider = Provider(folder)
        self.documents["/realm/.well-known/openid-configuration"] = {"issuer": self.url, "jwks_uri": f"https://{self.host}/keys"}
        self.documents["/keys"] = self.provider.key_set()

    def token(self, **claims):
        return self.provider.token(**{"iss": self.url, "aud": "app", **claims})


@pytest.fixture
def issuer(tmp_path):
    made = Issuer(tmp_path / "issuer")
    yield made
    made.server.shutdown()


def set_hosts(config, hosts):
    with open(config, "a", encoding="utf-8") as file:
        file.write(f"\n[identity]\nprovider_hosts = {hosts}\n")


def believe(iam, issuer, **more):
    """A provider, and a role that trusts it."""
    arn = iam.create_open_id_connect_provider(**{"Url": issuer.url, "ClientIDList": ["app"], "ThumbprintList": [issuer.thumbprint],
                                                 **more})["OpenIDConnectProviderArn"]
    iam.create_role(RoleName="Pod", AssumeRolePolicyDocument=trust({"Federated": arn}, "sts:AssumeRoleWithWebIdentity"))
    iam.put_role_policy(RoleName="Pod", PolicyName="reads", PolicyDocument=allow("secretsmanager:GetSecretValue"))
    return arn


def outcome(sts, token):
    """The provider that vouched, or the error."""
    try:
        return sts.assume_role_with_web_identity(RoleArn=POD, RoleSessionName="pod", WebIdentityToken=token)["Provider"]
    except ClientError as error:
        return error.response["Error"]["Code"]


def settled(sts, token):
    return eventually(lambda: (lambda found: found if found not in ("IDPCommunicationError", "ServiceUnavailable") else None)(outcome(sts, token)),
                      what="the provider's keys")


def test_tokens_are_good_in_every_region(issuer):
    with Federation(regions=["us-east-1", "eu-west-1"]) as cluster:
        for region in cluster.regions:
            text = cluster.config(region).read_text()
            home = "" if "\nhome =" in text else "home = us-east-1\n"
            cluster.config(region).write_text(text + f"\n[identity]\n{home}provider_hosts = {issuer.host}\n")
        cluster.start()
        cluster.join()
        iam = client(cluster, "iam")
        arn = eventually(lambda: believed_soon(iam, issuer), what="the regions know each other")
        for region in cluster.regions:
            sts = client(cluster, "sts", region=region)
            iam_there = client(cluster, "iam", region=region)
            eventually(lambda iam_there=iam_there: iam_there.list_roles()["Roles"], what=f"the role in {region}")
            assert outcome(sts, issuer.token()) == arn, "the first token waits for the provider's keys, and needs no retry"
            assert outcome(sts, issuer.token(aud="other")) == "InvalidIdentityToken"
        iam.add_client_id_to_open_id_connect_provider(OpenIDConnectProviderArn=arn, ClientID="other")
        iam.remove_client_id_from_open_id_connect_provider(OpenIDConnectProviderArn=arn, ClientID="app")
        eventually(lambda: outcome(sts, issuer.token(aud="other")) == arn, what="another client's token")
        assert outcome(sts, issuer.token()) == "InvalidIdentityToken"
        iam.delete_open_id_connect_provider(OpenIDConnectProviderArn=arn)
        eventually(lambda: outcome(sts, issuer.token(aud="other")) == "InvalidIdentityToken", what="the provider's end")


def believed_soon(iam, issuer):
    try:
        return believe(iam, issuer)
    except ClientError as error:
        assert error.response["Error"]["Code"] == "ServiceUnavailable", error
        return None


def test_only_what_the_operator_allows_is_called(issuer, tmp_path):
    """Neither a host that no setting names, nor one that only the discovery document does."""
    other = Issuer(tmp_path / "other")
    with Cluster(["us-east-1"]) as cluster:
        set_hosts(cluster.config("us-east-1"), f"{issuer.host}, *.example.com")
        cluster.start()
        iam, sts = client(cluster, "iam"), client(cluster, "sts")
        believe(iam, other)
        with pytest.raises(ClientError, match="host is not listed in the setting"):
            sts.assume_role_with_web_identity(RoleArn=POD, RoleSessionName="pod", WebIdentityToken=other.token())
        issuer.documents["/realm/.well-known/openid-configuration"]["jwks_uri"] = f"https://{other.host}/keys"
        iam.create_open_id_connect_provider(Url=issuer.url, ClientIDList=["app"], ThumbprintList=[issuer.thumbprint])
        assert settled(sts, issuer.token()) == "InvalidIdentityToken"
        assert issuer.asked == ["/realm/.well-known/openid-configuration"] and other.asked == []
        assert "host is not listed in [identity] provider_hosts" in cluster.tail("us-east-1")
    other.server.shutdown()


def test_a_server_for_which_nobody_vouches(issuer):
    with Cluster(["us-east-1"]) as cluster:
        set_hosts(cluster.config("us-east-1"), issuer.host)
        cluster.start()
        iam, sts = client(cluster, "iam"), client(cluster, "sts")
        arn = believe(iam, issuer, ThumbprintList=[PRINT])
        assert settled(sts, issuer.token()) == "InvalidIdentityToken" and issuer.asked == []
        iam.update_open_id_connect_provider_thumbprint(OpenIDConnectProviderArn=arn, ThumbprintList=[PRINT, issuer.thumbprint])
        assert settled(sts, issuer.token()) == arn
