"""Tokens of identity providers: their claims in policies, key sets as real providers serve them, and withdrawn keys."""
import json
import time
import types
import uuid

import pytest
from botocore.exceptions import ClientError

from clock import Clock
from cluster import ACCOUNT, Cluster, eventually
from test_open_id_providers import Issuer, client, set_hosts
from test_sessions import Provider

ASSUME = "sts:AssumeRoleWithWebIdentity"
ALLOW = {"Effect": "Allow"}
BEARER = "first.bearer-token"


@pytest.fixture(scope="module")
def place(tmp_path_factory):
    """One server has the keys of all providers. The file lists id.test, twice.test, many.test, k8s.test and moved.test."""
    folder = tmp_path_factory.mktemp("web")
    issuer, clock = Issuer(folder / "issuer"), Clock(folder)
    key = issuer.documents["/keys"]["keys"][0]
    issuer.documents.update({"/id": {"keys": [key]}, "/twice": {"keys": [key, key]}, "/k8s": {"keys": [key]},
                             "/many": {"keys": [{**key, "kid": str(i), "x5c": ["A" * 2000]} for i in range(199)] + [key]}})
    issuer.documents["/eks/.well-known/openid-configuration"] = {  # a cluster has no token endpoint
        "issuer": f"https://{issuer.host}/eks", "jwks_uri": f"https://{issuer.host}/id", "authorization_endpoint": "urn:kubernetes:programmatic"}
    issuer.redirects["/moved"] = f"https://{issuer.host}/elsewhere"
    (folder / "token").write_text(BEARER + "\n")
    (folder / "providers.json").write_text(json.dumps({"providers": [
        {"issuer": f"https://{name}.test", "account": ACCOUNT, "audiences": ["app"], "keys": f"https://{issuer.host}/{name}", "ca": "issuer/cert",
         **({"bearer_token_file": "token"} if name in ("k8s", "moved") else {})} for name in ("moved", "k8s", "id", "twice", "many")] + [
        {"issuer": f"https://{issuer.host}/eks", "account": ACCOUNT, "audiences": ["app"], "ca": "issuer/cert"}]}))
    with Cluster(["us-east-1"]) as cluster:
        set_hosts(cluster.config("us-east-1"), f"{issuer.host}\nweb_providers = {folder / 'providers.json'}")
        cluster.start(env=clock.environment())
        with clock.signing():
            yield types.SimpleNamespace(cluster=cluster, issuer=issuer, clock=clock, folder=folder, iam=client(cluster, "iam"),
                                        sts=client(cluster, "sts"), next_key=Provider(folder, "two"))
    issuer.server.shutdown()


def document(statements, **common):
    return json.dumps({"Version": "2012-10-17", "Statement": [{**common, **statement} for statement in statements]})


def new_role(place, name, statements=(ALLOW,)):
    policy = document(statements, Action=ASSUME, Principal={"Federated": f"arn:aws:iam::{ACCOUNT}:oidc-provider/{name}"})
    return place.iam.create_role(RoleName=uuid.uuid4().hex, AssumeRolePolicyDocument=policy)["Role"]


def assume(place, name, statements=(ALLOW,), role=None, key=None, **claims):
    """Returns the answer or the error's code. Tries again where an SDK would."""
    arn = (role or new_role(place, name, statements))["Arn"]
    now = int(time.time()) + place.clock.shift
    token = (key or place.issuer.provider).token(**{"iss": f"https://{name}", "aud": "app", "sub": "ann", "iat": now, "exp": now + 600, **claims})

    def attempt():
        try:
            return place.sts.assume_role_with_web_identity(RoleArn=arn, RoleSessionName="test", WebIdentityToken=token)
        except ClientError as error:
            code = error.response["Error"]["Code"]
            return None if code in ("IDPCommunicationError", "ServiceUnavailable") else code
    return eventually(attempt, what="the provider's keys")


def admitted(*arguments, **claims):
    return isinstance(assume(*arguments, **claims), dict)


def when(effect, claim, value, operator="StringEquals"):
    return {"Effect": effect, "Condition": {operator: {f"id.test:{claim}": value}}}


# --- claims ---

def test_azp_takes_the_place_of_the_audience(place):
    answer = assume(place, "id.test", [when("Allow", "aud", "app")], aud="account", azp="app")
    assert isinstance(answer, dict) and answer["Audience"] == "app"
    assert assume(place, "id.test", aud=["other", "app"], azp="other") == "InvalidIdentityToken"
    assert assume(place, "id.test", [when("Allow", "oaud", "app")], aud="account", azp="app", oaud="app") == "AccessDenied"


@pytest.mark.parametrize("claim, operator, wanted, matching, other", [
    ("email", "StringEquals", "ann@example.org", "ann@example.org", "bob@example.org"),
    ("job_workflow_ref", "StringLike", "a/b/*@main", "a/b/w.yml@main", "a/b/w.yml@topic"),
    ("groups", "ForAnyValue:StringEquals", "ops", ["dev", "ops"], ["dev"]),
    ("email_verified", "Bool", "true", True, False)])
def test_claims_in_a_trust_policy(place, claim, operator, wanted, matching, other):
    denies, allows = [ALLOW, when("Deny", claim, wanted, operator)], [when("Allow", claim, wanted, operator)]
    assert assume(place, "id.test", denies, **{claim: matching}) == "AccessDenied"
    assert admitted(place, "id.test", denies, **{claim: other})
    assert admitted(place, "id.test", allows, **{claim: matching})
    assert assume(place, "id.test", allows, **{claim: other}) == "AccessDenied"


def test_claims_cannot_pose_as_others(place):
    assert assume(place, "id.test", [when("Allow", "sub", "root")], SUB="root") == "AccessDenied"
    assert assume(place, "id.test", [when("Allow", "team", "ops")], team="dev", Team="ops") == "AccessDenied"
    assert assume(place, "id.test", [ALLOW, when("Deny", "team", "dev")], team="dev", Team="ops") == "AccessDenied"


def test_a_session_keeps_sub_aud_and_amr(place):
    secrets = client(place.cluster, "secretsmanager")
    for name in ("ann/db", "bob/db"):
        secrets.create_secret(Name=name, SecretString="open")
    role = new_role(place, "id.test")
    place.iam.put_role_policy(RoleName=role["RoleName"], PolicyName="own", PolicyDocument=document([
        {**when("Allow", "aud", "app"), "Resource": "arn:aws:secretsmanager:*:*:secret:${id.test:sub}/*"},
        {**when("Allow", "groups", "group-1"), "Resource": "*"},
        {**when("Deny", "amr", "guest", "ForAnyValue:StringEquals"), "Resource": "*"}], Action="secretsmanager:GetSecretValue"))

    def reads(name, **claims):
        keys = assume(place, "id.test", role=role, **claims)["Credentials"]
        try:
            return client(place.cluster, "secretsmanager", keys).get_secret_value(SecretId=name)
        except ClientError as error:
            assert error.response["Error"]["Code"] == "AccessDeniedException"
            return None
    assert reads("ann/db", amr=["pwd"])
    assert not reads("bob/db", groups=["group-1"])
    assert not reads("ann/db", amr=["pwd", "guest"])


def test_a_session_stays_bounded(place):
    role = new_role(place, "id.test")
    many = [f"group-{i}" for i in range(800)]
    sizes = [len(assume(place, "id.test", role=role, groups=groups)["Credentials"]["SessionToken"]) for groups in ([], many)]
    assert sizes[0] == sizes[1]
    assert assume(place, "id.test", role=role, amr=many) == "PackedPolicyTooLarge"


# --- key sets ---

@pytest.mark.parametrize("name", ["twice.test", "many.test"])
def test_key_sets(place, name):
    assert admitted(place, name)


def test_discovery_finds_the_key_set(place):
    assert admitted(place, f"{place.issuer.host}/eks")


def test_a_user_agent_is_sent(place):
    assert admitted(place, "id.test")
    assert place.issuer.headers["/id"].get("User-Agent", "").startswith("redoubt/")


def test_the_bearer_token_goes_to_its_provider_only(place):
    issuer = place.issuer
    assert admitted(place, "k8s.test") and issuer.headers["/k8s"]["Authorization"] == f"Bearer {BEARER}"
    (place.folder / "token").write_text("second")
    issuer.documents["/k8s"] = place.next_key.key_set()
    eventually(lambda: admitted(place, "k8s.test", key=place.next_key), what="the next key")
    assert issuer.headers["/k8s"]["Authorization"] == "Bearer second"

    name = made_through_iam(place)[0]
    assert admitted(place, name) and admitted(place, "id.test")
    assert {path for path, headers in issuer.headers.items() if "Authorization" in headers} == {"/k8s", "/moved"}
    assert "/elsewhere" not in issuer.asked
    assert BEARER not in place.cluster.log_path("us-east-1").read_text()


# --- withdrawn keys ---

def made_through_iam(place, path=None):
    """Returns the provider's name and the path of its key set. With `path`, creates the provider of that path again."""
    issuer = place.issuer
    if path is None:
        path = "/" + uuid.uuid4().hex
        issuer.documents[f"{path}/.well-known/openid-configuration"] = {"jwks_uri": f"https://{issuer.host}{path}"}
        issuer.documents[path] = issuer.provider.key_set()
    place.iam.create_open_id_connect_provider(Url=f"https://{issuer.host}{path}", ClientIDList=["app"], ThumbprintList=[issuer.thumbprint])
    return issuer.host + path, path


def test_a_provider_that_is_created_again_forgets_its_keys(place):
    name, path = made_through_iam(place)
    assert admitted(place, name)
    place.iam.delete_open_id_connect_provider(OpenIDConnectProviderArn=f"arn:aws:iam::{ACCOUNT}:oidc-provider/{name}")
    place.issuer.documents[path] = place.next_key.key_set()
    made_through_iam(place, path)
    assert assume(place, name) == "InvalidIdentityToken"
    assert admitted(place, name, key=place.next_key)


@pytest.mark.parametrize("successor", ["another key", "no key"])
def test_a_key_that_is_withdrawn_while_the_provider_is_idle(place, successor):
    name, path = made_through_iam(place)
    assert admitted(place, name)
    place.issuer.documents[path] = place.next_key.key_set() if successor == "another key" else {"keys": []}
    place.clock.move(place.clock.shift + 11 * 60)
    assert assume(place, name) == "InvalidIdentityToken"


def test_keys_outlast_an_outage_of_the_provider(place):
    name, path = made_through_iam(place)
    assert admitted(place, name)
    del place.issuer.documents[path]
    place.clock.move(place.clock.shift + 11 * 60)
    assert admitted(place, name)


def test_the_keys_of_an_idle_provider_are_dropped_after_a_day(place):
    (name, path), other = made_through_iam(place), made_through_iam(place)[0]
    assert admitted(place, name)
    del place.issuer.documents[path]
    place.clock.move(place.clock.shift + 25 * 3600)
    assert admitted(place, other)  # wakes the thread that refreshes keys
    assert assume(place, name) == "InvalidIdentityToken"
