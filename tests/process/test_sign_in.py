"""The console's sign-in by the authorization code flow (docs/console.md). The tests use a real provider from npm, and a mock
provider that supplies the bad ID tokens."""
import base64
import concurrent.futures
import hashlib
import http.server
import json
import os
import re
import ssl
import subprocess
import threading
import urllib.parse
import urllib.request

import botocore.exceptions
import pytest

from administrator import make_user, records
from browser_tests import PICTURES, chromium_settings
from cluster import ACCOUNT, BINARY, Cluster, eventually
from identity_provider import IdentityProvider
from logins import post
from npm import installed_client
from pytest_redoubt import Redoubt
from test_sessions import Provider, client
from timing import within
from tools import find_aws_cli

EAST, WEST, OTHER = "us-east-1", "eu-west-1", "210987654321"
SECRET = "s3cret:+%/&=~"
PEOPLE = {
    "ann": {"preferred_username": "ann@example.org", "groups": ["operators"]},
    "bob": {"preferred_username": "Björn Müller", "groups": ["readers", "operators", "locked"]},
    "eve": {"preferred_username": "eve", "groups": ["Operators", "guests"]},
    "joe": {"preferred_username": "joe", "groups": ["locked"]},
}


def policy(*statements):
    return {"Version": "2012-10-17", "Statement": list(statements)}


def role(name, account=ACCOUNT):
    return f"arn:aws:iam::{account}:role/{name}"


def trusting(*clients, account=ACCOUNT):
    """Returns a role that trusts pairs of a provider and a client id."""
    trust = policy(*({"Effect": "Allow", "Action": "sts:AssumeRoleWithWebIdentity",
                      "Principal": {"Federated": f"arn:aws:iam::{account}:oidc-provider/{source.host}"},
                      "Condition": {"StringEquals": {f"{source.host}:aud": audience}}} for source, audience in clients))
    return {"trust": trust, "policies": {"all": policy({"Effect": "Allow", "Action": "*", "Resource": "*"})}}


class Mock(http.server.ThreadingHTTPServer):
    """A provider whose token endpoint answers with the code that it gets, as the ID token. It holds the code "wait" until `release` is set. In a
    browser, it signs bob in. Like Keycloak, it lists a scope that another application has added, and refuses it to the console."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def send(self, document):
            body = json.dumps(document).encode()
            self.send_response(200)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def do_GET(self):
            issuer = self.server.issuer
            if self.path.startswith("/auth?"):
                self.send_response(302)
                back = self.server.authorize(self.path, "bob")
                result = "error=invalid_scope" if "groups" in query_of(self.path)["scope"].split() else f"code={back['code']}"
                self.send_header("Location", f"{query_of(self.path)['redirect_uri']}&{result}&state={back['state']}")
                self.end_headers()
                return
            self.send(self.server.signer.key_set() if self.path == "/keys" else {
                "issuer": issuer, "authorization_endpoint": f"{issuer}/auth?tenant=1", "token_endpoint": f"{issuer}/token",
                "jwks_uri": f"{issuer}/keys", "token_endpoint_auth_methods_supported": ["client_secret_post"],
                "scopes_supported": ["openid", "profile", "email", "groups"]})

        def do_POST(self):
            form = dict(urllib.parse.parse_qsl(self.rfile.read(int(self.headers["Content-Length"])).decode()))
            if form["code"] == "wait":
                self.server.release.wait(60)
            self.send({"id_token": form["code"]} if form["client_secret"] == SECRET else {"error": "invalid_client"})

        def log_message(self, *arguments):
            pass

    def __init__(self, folder):
        super().__init__(("127.0.0.1", 0), self.Handler)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(folder / "server.pem", folder / "server.key")
        self.socket = context.wrap_socket(self.socket, server_side=True)
        self.host = f"localhost:{self.server_port}"
        self.issuer, self.signer, self.release = f"https://{self.host}", Provider(folder), threading.Event()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def authorize(self, url, person, signer=None, **claims):
        asked = query_of(url)
        claims = {"iss": self.issuer, "sub": person, "aud": "private", "nonce": asked["nonce"], **PEOPLE[person], **claims}
        return {"code": (signer or self.signer).token(**claims), "state": asked["state"],
                "iss": "https://" + query_of(asked["redirect_uri"])["from"]}  # The page derives the issuer in this way.


class Site:
    """A deployment with two providers. The real provider has a public client for ACCOUNT and a confidential one for OTHER."""

    def __init__(self, cluster, provider, mock):
        self.cluster, self.provider, self.mock = cluster, provider, mock
        self.nodes = [cluster.endpoint(node) for node in cluster.nodes_of()]
        pages = [f"{node}/console/" for node in self.nodes]
        self.clients = [{"client_id": "console", "token_endpoint_auth_method": "none", "redirect_uris": pages},
                        {"client_id": "private", "client_secret": SECRET, "redirect_uris": pages}]
        self.secret_file = cluster.folder / "client-secret"
        self.secret_file.touch(mode=0o600)
        self.secret_file.write_text(SECRET + "\n")
        rules = [{"group": group, "role": role(name)} for group, name in (("operators", "operator"), ("locked", "locked"), ("readers", "reader"))]
        private = {"client_id": "private", "client_secret_file": "client-secret"}
        entries = [(provider, ACCOUNT, {"client_id": "console", "label": "Example", "roles": rules}),
                   (provider, OTHER, {**private, "roles": [{"group": "operators", "role": role("operator", OTHER)}]}),
                   (mock, ACCOUNT, {**private, "label": "Mock", "roles": rules})]
        (cluster.folder / "providers.json").write_text(json.dumps({"providers": [
            {"issuer": source.issuer, "account": account, "ca": str(provider.ca), "console": console} for source, account, console in entries]}))
        for node in cluster.nodes_of():
            with open(cluster.config(node), "a", encoding="utf-8") as file:
                file.write(f"\n[identity]\nweb_providers = {cluster.folder / 'providers.json'}\n")
        cluster.start()
        both = trusting((provider, "console"), (mock, "private"))
        locked = trusting((provider, "another"), (mock, "another"))
        accounts = {ACCOUNT: {"roles": {"operator": both, "reader": both, "unmapped": both, "locked": locked}},
                    OTHER: {"roles": {"operator": trusting((provider, "private"), account=OTHER)}}}
        subprocess.run([BINARY, "apply", "-", "--config", cluster.config(EAST)], input=json.dumps({"accounts": accounts}), text=True, check=True,
                       stdout=subprocess.DEVNULL)

    def post(self, step, node=0, **members):
        return post(self.nodes[node], f"/console/sign-in/{step}", members)

    def start(self, **changes):
        members = {"issuer": self.provider.issuer, "account": ACCOUNT, "redirect_uri": f"{self.nodes[0]}/console/", **changes}
        status, started = self.post("start", **members)
        assert status == 200, started
        return started

    def response(self, source, person, account=ACCOUNT, **claims):
        """Returns the request that finishes a sign-in. Only the mock takes `claims`."""
        started = self.start(issuer=source.issuer, account=account)
        back = source.authorize(started["url"], person, **claims)
        return {"ticket": started["ticket"], "code": back["code"], "state": back["state"], "issuer": back.get("iss", "")}

    def arn(self, answer):
        assert answer[0] == 200, answer
        return client(self.cluster, "sts", answer[1]["credentials"]).get_caller_identity()["Arn"]

    def audit(self, name, text):
        """Waits for an audit record of the event `name` that contains `text`, and returns all such records."""
        def find():
            return [event for event in records(self.cluster) if event["eventName"] == name and text in json.dumps(event)]
        eventually(find, what=f"a record of {name} with {text}")
        return find()


def query_of(url):
    return dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(url).query))


def assert_refused(answer, text, status=403):
    assert answer[0] == status and text in answer[1]["reason"], answer


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with IdentityProvider(tmp_path_factory.mktemp("provider")) as provider, Mock(provider.folder) as mock, Cluster([EAST], nodes=3) as cluster:
        yield Site(cluster, provider, mock)
        mock.shutdown()


@pytest.fixture(scope="module")
def real(site):
    """Starts the real provider. The nodes have started without it, and must find it at the next sign-in."""
    answer = site.post("start", issuer=site.provider.issuer, account=ACCOUNT, redirect_uri=f"{site.nodes[0]}/console/")
    assert_refused(answer, f"The sign-in with {site.provider.issuer} failed", 503)
    site.provider.start(site.clients, PEOPLE)
    return site.provider


@pytest.fixture(params=["mock", pytest.param("real", marks=pytest.mark.slow)])
def source(request, site):
    return site.mock if request.param == "mock" else request.getfixturevalue("real")


def test_a_sign_in_works_across_nodes_and_names_the_person(site, source):
    answer = site.post("finish", node=1, **site.response(source, "ann"))
    assert site.arn(answer) == f"arn:aws:sts::{ACCOUNT}:assumed-role/operator/ann@example.org"
    key = answer[1]["credentials"]
    client(site.cluster, "secretsmanager", key).create_secret(Name=key["AccessKeyId"], SecretString="1")
    [change], [login] = site.audit("CreateSecret", key["AccessKeyId"]), site.audit("ConsoleLogin", key["AccessKeyId"])
    assert change["userIdentity"]["arn"] == site.arn(answer)
    assert (login["userIdentity"]["type"], login["userIdentity"]["userName"]) == ("WebIdentityUser", "ann")
    assert login["requestParameters"] == {"roleArn": role("operator"), "roleSessionName": "ann@example.org"}


@pytest.mark.slow
def test_the_provider_allows_only_the_code_flow(site, real):
    url = site.start()["url"]
    assert (query_of(url)["scope"], query_of(url)["code_challenge_method"]) == ("openid profile email groups", "S256")
    assert site.provider.authorize(url.replace("response_type=code", "response_type=id_token"), "ann")["error"] == "unsupported_response_type"


def test_each_refusal_of_scopes_narrows_them(site):
    starts = [site.start(issuer=site.mock.issuer, scope_refusals=n) for n in range(3)]
    assert [(query_of(started["url"])["scope"], started["has_optional_scopes"]) for started in starts] == [
        ("openid profile email groups", True), ("openid profile email", True), ("openid", False)]


@pytest.mark.slow
def test_a_confidential_client(site, real):
    assert site.arn(site.post("finish", **site.response(real, "ann", OTHER))) == f"arn:aws:sts::{OTHER}:assumed-role/operator/ann@example.org"
    site.secret_file.write_text("wrong")
    try:
        assert_refused(site.post("finish", **site.response(real, "ann", OTHER)), '"client_secret_file" is wrong', 503)
    finally:
        site.secret_file.write_text(SECRET)


def test_a_choice_among_the_roles_that_fit_and_trust(site, source):
    response = site.response(source, "bob")
    status, choice = site.post("finish", **response)
    assert status == 200 and choice["roles"] == [role("operator"), role("reader")] and "credentials" not in choice
    assert choice["name"].startswith("Bj_rn_M_ller=")
    assert site.arn(site.post("choose", node=2, ticket=choice["ticket"], role=role("reader"))).endswith(f"/reader/{choice['name']}")
    for other in ("locked", "unmapped"):
        assert_refused(site.post("choose", ticket=choice["ticket"], role=role(other)), "You may not use the role")
    assert_refused(site.post("choose", ticket=response["ticket"], role=role("reader")), "did not begin at this deployment")


def test_a_sign_out_makes_the_ticket_for_the_choice_void(site):
    def offer(subject):
        return site.post("finish", **site.response(site.mock, "bob", sub=subject))[1]["ticket"]

    def assert_void(ticket):
        for name in ("operator", "reader"):
            assert_refused(site.post("choose", node=1, ticket=ticket, role=role(name)), "You were signed out")

    used, of_another = offer("leaver"), offer("stayer")
    key = site.post("choose", ticket=used, role=role("reader"))[1]["credentials"]
    assert post(site.nodes[0], "/v1/sign-out", {}, key)[0] == 200
    assert_void(used)
    unused = offer("leaver")
    subprocess.run([BINARY, "role", "sign-out", "reader", "--subject", "leaver", "--config", site.cluster.config(EAST)], check=True, timeout=60)
    assert_void(unused)
    for ticket in (of_another, offer("leaver")):
        assert "/reader/" in site.arn(site.post("choose", ticket=ticket, role=role("reader")))


def test_among_several_providers_a_response_must_name_its_issuer(site):
    """The mock does not promise `iss`. It could send the browser on to another such provider, and would then get that provider's code."""
    assert query_of(site.start(issuer=site.mock.issuer)["url"])["redirect_uri"] == f"{site.nodes[0]}/console/?from={site.mock.host}"
    assert_refused(site.post("finish", **{**site.response(site.mock, "ann"), "issuer": ""}), "does not come from")


def test_a_single_provider_needs_no_address_of_its_own(site, tmp_path):
    entries = json.loads((site.cluster.folder / "providers.json").read_text())["providers"]
    (site.cluster.folder / "single.json").write_text(json.dumps({"providers": entries[2:]}))
    (tmp_path / "settings.conf").write_text(f"[identity]\nweb_providers = {site.cluster.folder / 'single.json'}\n")
    with Redoubt.launch(program=BINARY, regions=[EAST], options=["--data", tmp_path]) as kit:
        page = f"{kit.endpoint}/console/"
        _, started = post(kit.endpoint, "/console/sign-in/start", {"issuer": site.mock.issuer, "account": ACCOUNT, "redirect_uri": page})
        asked = query_of(started["url"])
        assert asked["redirect_uri"] == page
        code = site.mock.signer.token(iss=site.mock.issuer, sub="eve", aud="private", nonce=asked["nonce"], **PEOPLE["eve"])
        answer = post(kit.endpoint, "/console/sign-in/finish", {"ticket": started["ticket"], "code": code, "state": asked["state"]})
        assert_refused(answer, "none of your groups")


def test_people_without_a_role(site, source):
    assert_refused(site.post("finish", **site.response(source, "eve")), "none of your groups")
    assert_refused(site.post("finish", **site.response(source, "joe")), f"{role('locked')}, but the role does not exist or its trust policy")
    for person in ("eve", "joe"):
        assert all("errorCode" in event for event in site.audit("ConsoleLogin", f'"userName": "{person}"'))


def test_a_response_counts_only_for_its_own_sign_in(site, source):
    mine, theirs = site.response(source, "ann"), site.response(source, "bob")
    assert_refused(site.post("finish", **{**theirs, "ticket": mine["ticket"]}), "state does not match")
    assert_refused(site.post("finish", **{**mine, "state": ""}), "state does not match")
    assert_refused(site.post("finish", **{**mine, "code": theirs["code"]}), "nonce" if source is site.mock else "invalid_grant")
    assert_refused(site.post("finish", **{**mine, "issuer": "https://other.test"}), "does not come from")
    for ticket in ("", "AAAA", "!", mine["ticket"][:-8]):
        assert_refused(site.post("finish", **{**mine, "ticket": ticket}), "did not begin at this deployment")
    assert site.arn(site.post("finish", **mine)).endswith("/ann@example.org")
    written = json.dumps(records(site.cluster)) + "".join(site.cluster.log_path(node).read_text() for node in site.cluster.nodes_of())
    assert not [text for text in (mine["code"], mine["ticket"], SECRET) if text in written]


@pytest.mark.slow
def test_a_replayed_code(site, real):
    response = site.response(real, "ann")
    assert_refused(site.post("finish", **{**response, "issuer": ""}), "does not come from")  # This provider promises to name itself.
    assert site.arn(site.post("finish", **response)).endswith("/ann@example.org")
    assert_refused(site.post("finish", node=2, **response), "invalid_grant")


@pytest.mark.slow
def test_wrong_redirect_addresses(site, real):
    for address in ("", "http://example.org/console/", "https://example.org/", "https://example.org/?/console/", "https://example.org/#/console/"):
        assert_refused(site.post("start", issuer=site.provider.issuer, account=ACCOUNT, redirect_uri=address), "must be the console's address", 400)
    assert "invalid_redirect_uri" in site.provider.authorize(site.start(redirect_uri="https://example.org/console/")["url"], "ann")["page"]
    started = site.start()
    moved = started["url"].replace(urllib.parse.quote(site.nodes[0], safe=""), urllib.parse.quote(site.nodes[1], safe=""))
    back = site.provider.authorize(moved, "ann")
    assert_refused(site.post("finish", ticket=started["ticket"], code=back["code"], state=back["state"], issuer=back["iss"]), "invalid_grant")
    assert_refused(site.post("start", issuer="https://example.org", account=ACCOUNT), "does not have that identity provider", 404)


@pytest.mark.slow
def test_sts_refuses_a_token_of_the_consoles_client(site, real):
    """A person can run the flow of a public client alone, and would then choose the name."""
    verifier = "v" * 43
    asked = query_of(site.start()["url"])
    asked["code_challenge"] = base64.urlsafe_b64encode(hashlib.sha256(verifier.encode()).digest()).rstrip(b"=").decode()
    code = site.provider.authorize(f"{site.provider.issuer}/auth?{urllib.parse.urlencode(asked)}", "eve")["code"]
    form = {"grant_type": "authorization_code", "code": code, "client_id": "console", "code_verifier": verifier,
            "redirect_uri": asked["redirect_uri"]}
    with urllib.request.urlopen(f"{site.provider.issuer}/token", urllib.parse.urlencode(form).encode(), 30,
                                context=ssl.create_default_context(cafile=site.provider.ca)) as answer:
        token = json.load(answer)["id_token"]
    site.cluster.client(EAST, service="iam").create_open_id_connect_provider(Url=site.provider.issuer, ClientIDList=["console"],
                                                                             ThumbprintList=["0" * 40])
    with pytest.raises(botocore.exceptions.ClientError, match="Incorrect token audience"):
        client(site.cluster, "sts").assume_role_with_web_identity(RoleArn=role("operator"), RoleSessionName="ann", WebIdentityToken=token)


def test_bad_id_tokens(site, tmp_path):
    several = site.response(site.mock, "ann", aud=["api", "private"], azp="private")
    assert site.arn(site.post("finish", **several)).endswith("/operator/ann@example.org")
    for claims, text in (({"iss": site.provider.issuer}, "another issuer"), ({"aud": "other"}, "another client"),
                         ({"azp": "other"}, "another client"), ({"aud": "other", "azp": "private"}, "another client"),
                         ({"nonce": "other"}, "nonce"), ({"nonce": None}, "nonce"), ({"exp": 1000}, "expired"), ({"sub": ""}, "sub"),
                         ({"https://aws.amazon.com/roles": [role("reader")]}, "trust policy")):
        assert_refused(site.post("finish", **site.response(site.mock, "ann", **claims)), text)
    stranger = Provider(tmp_path, "two")
    assert_refused(site.post("finish", **site.response(site.mock, "ann", signer=stranger)), "not signed by a key of the provider")
    site.mock.signer = stranger  # The provider rotates its key.
    assert site.arn(site.post("finish", **site.response(site.mock, "ann"))).endswith("/operator/ann@example.org")


def test_tickets_expire(site, tmp_path):
    (tmp_path / "settings.conf").write_text(f"[identity]\nweb_providers = {site.cluster.folder / 'providers.json'}\n")
    with Redoubt.launch(program=BINARY, regions=[EAST], options=["--data", tmp_path]) as kit:
        for name in ("operator", "reader"):
            kit.client(service="iam").create_role(RoleName=name, AssumeRolePolicyDocument=json.dumps(trusting((site.mock, "private"))["trust"]))

        def call(step, **members):
            return post(kit.endpoint, f"/console/sign-in/{step}", members)
        _, started = call("start", issuer=site.mock.issuer, account=ACCOUNT, redirect_uri=f"{kit.endpoint}/console/")
        response = {"ticket": started["ticket"], **site.mock.authorize(started["url"], "bob")}
        response["issuer"] = response.pop("iss")
        kit.advance("25m")
        choice = {"ticket": call("finish", **response)[1]["ticket"], "role": role("reader")}
        assert call("choose", **choice)[0] == 200
        kit.advance("6m")
        assert_refused(call("choose", **choice), "has expired")
        assert_refused(call("finish", **response), "has expired")


def test_a_provider_that_hangs_blocks_no_worker_and_its_calls_are_bounded(site):
    waiting = {**site.response(site.mock, "ann"), "code": "wait"}
    with concurrent.futures.ThreadPoolExecutor(9) as pool:
        try:
            answers = [pool.submit(site.post, "finish", **waiting) for _ in range(9)]
            eventually(lambda: any(answer.done() for answer in answers), what="a refusal")
            assert [answer.result()[1]["error"] for answer in answers if answer.done()] == ["busy"]
            assert site.cluster.client(EAST).create_secret(Name="meanwhile", SecretString="1")["Name"] == "meanwhile"
        finally:
            site.mock.release.set()
    assert sorted(answer.result()[0] for answer in answers) == [403] * 8 + [503]


def play(site, scenario, **settings):
    """Runs a scenario of browser/sign_in.mjs, and returns what it has printed."""
    folder, node = installed_client("browser")
    PICTURES.mkdir(parents=True, exist_ok=True)
    settings.update(chromium_settings(), ORIGIN=site.nodes[0], PICTURES=str(PICTURES), REDOUBT=BINARY,
                    CONFIG=str(site.cluster.config(EAST)))
    done = subprocess.run([node, "sign_in.mjs", scenario], cwd=folder, env={**os.environ, **settings}, capture_output=True, text=True, timeout=300)
    assert done.returncode == 0 and done.stdout.endswith("ok\n"), f"{done.stdout}{done.stderr}\na picture is in {PICTURES}"
    return done.stdout.removesuffix("ok\n")


def test_signing_in_and_out_in_a_browser(site, source):
    play(site, "person", PROVIDER="Mock" if source is site.mock else "Example")


@pytest.mark.slow
@pytest.mark.parametrize("scenario", ["refusals", "approval"])
def test_in_a_browser(site, real, scenario):
    key = make_user(str(site.cluster.config(EAST)), ACCOUNT, scenario, {})
    play(site, scenario, KEY_ID=key[0], KEY_SECRET=key[1])


@pytest.mark.slow
@pytest.mark.parametrize("tool", ["aws", "redoubt"])
@pytest.mark.parametrize("options", [[], ["--remote"]])
def test_a_command_line_acts_under_the_persons_name(site, real, tmp_path, nowhere, tool, options):
    program, name = find_aws_cli() if tool == "aws" else BINARY, f"made-by-{tool}{len(options)}"
    env = {"PATH": os.environ["PATH"], "HOME": str(tmp_path), "AWS_ENDPOINT_URL": site.nodes[0], "AWS_DEFAULT_REGION": EAST, "BROWSER": "true",
           "AWS_EC2_METADATA_DISABLED": "true", "HTTP_PROXY": nowhere, "HTTPS_PROXY": nowhere, "NO_PROXY": "127.0.0.1", "PYTHONUNBUFFERED": "1"}
    with subprocess.Popen([program, "login", *options], env=env, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True) as login:
        try:
            address = next(found[0] for line in login.stdout if (found := re.search(r"http\S+/v1/authorize\S+", line)))
            output = login.communicate(play(site, "terminal", ADDRESS=address), timeout=60)[0]
        finally:
            login.kill()
    arn = f"arn:aws:sts::{ACCOUNT}:assumed-role/operator/ann@example.org"
    assert login.returncode == 0 and arn in output, output

    def create(name):
        words = ["secretsmanager", "create-secret", "--name", name] if tool == "aws" else ["secret", "put", name]
        return subprocess.run([program, *words], env=env, input="1", capture_output=True, text=True, timeout=60)
    done = create(name)
    assert done.returncode == 0, done.stderr
    assert {event["userIdentity"]["arn"] for event in site.audit("CreateSecret", name)} == {arn}
    subprocess.run([BINARY, "role", "sign-out", "operator", "--subject", "ann", "--config", site.cluster.config(EAST)], check=True, timeout=60)
    refused = create(f"{name}-again")
    assert refused.returncode != 0 and ("ExpiredToken" if tool == "aws" else "signed out") in refused.stderr, refused.stderr


@pytest.mark.slow
def test_claims_that_only_the_userinfo_endpoint_has(site, real):
    real.stop()
    real.start(site.clients, PEOPLE, claims_in_token=False)
    assert site.arn(site.post("finish", **site.response(real, "ann"))).endswith("/operator/ann@example.org")


@pytest.mark.slow
def test_a_sign_in_outlives_the_home_of_the_identities(site):
    with Cluster([EAST, WEST]) as cluster:
        regions = Site(cluster, site.provider, site.mock)
        eventually(lambda: regions.post("finish", node=1, **regions.response(site.mock, "ann"))[0] == 200, what="the roles in the second region")
        begun = regions.response(site.mock, "bob")
        cluster.kill(EAST)
        regions.nodes.pop(0)
        status, granted = regions.post("choose", ticket=regions.post("finish", **begun)[1]["ticket"], role=role("reader"))
        assert (status, granted["region"]) == (200, WEST)
        assert regions.post("finish", **regions.response(site.mock, "ann"))[0] == 200


@pytest.mark.slow
def test_a_node_stops_while_the_provider_hangs(site):
    site.mock.release.clear()
    with Cluster([EAST]) as cluster, concurrent.futures.ThreadPoolExecutor(9) as pool:
        try:
            single = Site(cluster, site.provider, site.mock)
            waiting = {**single.response(site.mock, "ann"), "code": "wait"}
            answers = [pool.submit(single.post, "finish", **waiting) for _ in range(9)]
            eventually(lambda: any(answer.done() for answer in answers), what="a full queue")
            with within(5, "stopping the node"):
                cluster.stop(EAST)
        finally:
            site.mock.release.set()
