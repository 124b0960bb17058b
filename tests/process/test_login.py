"""The server's side of `aws login`, and signing out (docs/login.md). The last tests run the real AWS CLI, boto3 and Chromium."""
import base64
import concurrent.futures
import contextlib
import datetime
import json
import os
import re
import subprocess
import time
import urllib.parse
import uuid

import botocore.config
import botocore.session
import pytest
from botocore.exceptions import ClientError

from administrator import records
from browser_tests import chromium_settings
from cluster import ACCOUNT, BINARY, Cluster, eventually, wait_for_lower_level
from logins import LOCAL, LOGIN_POLICY, REMOTE, DpopKey, Login, log_in, post, send, text64
from npm import installed_client
from pytest_redoubt import Redoubt
from releases import release_binary
from test_sessions import ISSUER, PROVIDER, Provider, allow, trust
from tools import find_aws_cli, find_tool

EAST, WEST = "us-east-1", "eu-west-1"
ARN = f"arn:aws:iam::{ACCOUNT}"
ENDED = "ExpiredToken"
SESSION = botocore.session.Session()


def client(endpoint, service, keys, region=EAST):
    return SESSION.create_client(service, region_name=region, endpoint_url=endpoint, aws_access_key_id=keys["AccessKeyId"],
                                 aws_secret_access_key=keys["SecretAccessKey"], aws_session_token=keys.get("SessionToken"),
                                 config=botocore.config.Config(retries={"total_max_attempts": 1}))


def outcome(call, **arguments):
    try:
        call(**arguments)
    except ClientError as error:
        return error.response["Error"]["Code"].removesuffix("Exception")
    return "ok"


def state_of(endpoint, keys, region=EAST):
    """Returns "ok" or the error of a read that passes the read barrier."""
    return outcome(client(endpoint, "secretsmanager", keys, region).list_secrets)


def error_of(answer):
    return answer[0], answer[1].get("error")


def new_user(iam, *actions):
    name = f"person-{uuid.uuid4().hex[:8]}"
    iam.create_user(UserName=name)
    iam.attach_user_policy(UserName=name, PolicyArn=LOGIN_POLICY)
    iam.put_user_policy(UserName=name, PolicyName="own", PolicyDocument=allow(["secretsmanager:ListSecrets", "sts:AssumeRole", *actions]))
    return iam.create_access_key(UserName=name)["AccessKey"]


def new_role(iam, name, principal, actions):
    iam.create_role(RoleName=name, AssumeRolePolicyDocument=trust(principal, actions), MaxSessionDuration=43200)
    iam.put_role_policy(RoleName=name, PolicyName="own", PolicyDocument=allow(["secretsmanager:*", "sts:AssumeRole", "signin:*"]))


def assume(endpoint, keys, **more):
    return client(endpoint, "sts", keys).assume_role(RoleArn=f"{ARN}:role/worker", RoleSessionName="work", **more)["Credentials"]


class Deployment:
    """Three nodes in the home region, which requests reach at a follower, and a second region."""

    def __init__(self, cluster, provider):
        self.cluster, self.provider = cluster, provider
        self.east, self.west = cluster.endpoint(cluster.followers(EAST)[0]), cluster.endpoint(WEST)
        self.nodes = [cluster.endpoint(node) for node in cluster.nodes_of(EAST)]
        self.root = {"AccessKeyId": cluster.access_key, "SecretAccessKey": cluster.secret_key}
        self.iam = client(self.east, "iam", self.root)
        new_role(self.iam, "worker", {"AWS": ACCOUNT}, ["sts:AssumeRole", "sts:TagSession", "sts:SetSourceIdentity"])
        new_role(self.iam, "staff", {"Federated": PROVIDER}, "sts:AssumeRoleWithWebIdentity")
        self.alice = self.user("iam:GetUser")
        eventually(lambda: state_of(self.west, self.alice, WEST) == "ok", what="the user in the second region")

    def user(self, *actions):
        key = new_user(self.iam, *actions)
        for endpoint in self.nodes:
            eventually(lambda endpoint=endpoint: state_of(endpoint, key) == "ok", what="the new key")
        return key

    def staff(self, subject, count=1):
        """Returns sessions of a person whom the identity provider vouches for. Everybody claims the same session name."""
        sts, token = client(self.east, "sts", self.root), self.provider.token(sub=subject)
        return [sts.assume_role_with_web_identity(RoleArn=f"{ARN}:role/staff", RoleSessionName="somebody", WebIdentityToken=token)["Credentials"]
                for _ in range(count)]

    def command(self, *words):
        return subprocess.run([BINARY, *words, "--config", self.cluster.config(EAST)], text=True, capture_output=True, timeout=60, check=False)


@pytest.fixture(scope="module")
def place(tmp_path_factory):
    provider = Provider(tmp_path_factory.mktemp("provider"))
    with Cluster([EAST, WEST], nodes=3) as cluster:
        (cluster.folder / "keys.json").write_text(json.dumps(provider.key_set()))
        (cluster.folder / "providers.json").write_text(json.dumps({"providers": [
            {"issuer": ISSUER, "account": ACCOUNT, "audiences": ["sts.amazonaws.com"], "keys": "keys.json"}]}))
        for node in cluster.nodes_of():
            with open(cluster.config(node), "a", encoding="utf-8") as file:
                file.write(f"\n[identity]\nweb_providers = {cluster.folder / 'providers.json'}\n")
        yield Deployment(cluster.start(), provider)


@pytest.mark.parametrize("remote", [False, True])
def test_a_login_acts_as_its_approver(place, remote):
    login, arn = Login(place.east, remote), f"{ARN}:user/{place.alice['UserName']}"
    status, headers, _ = send(place.east, "GET", f"/v1/authorize?{login.query()}")
    assert (status, urllib.parse.unquote(headers["Location"])) == (302, f"/console/#authorize={login.query()}")
    status, described = post(place.east, "/v1/authorize/describe", {"query": login.query()}, place.alice)
    assert (status, described["principal"], described["remote"], "declineUri" in described) == (200, arn, remote, not remote)

    status, reply = login.approve(place.alice).redeem()
    claims = json.loads(base64.urlsafe_b64decode(reply["idToken"].split(".")[1] + "=="))
    assert (status, reply["tokenType"], reply["expiresIn"], claims["sub"]) == (200, "aws_sigv4", 900, arn)
    assert abs(claims["exp"] - time.time() - 12 * 3600) < 120
    assert len(login.code) <= 512 and len(login.refresh_token) <= 2048  # the bounds of AWS's model
    first = login.keys
    assert login.refresh(place.west)[0] == 200 and login.keys != first
    assert client(place.east, "iam", login.keys).get_user()["User"]["Arn"] == arn
    assert outcome(client(place.east, "secretsmanager", login.keys).create_secret, Name="no") == "AccessDenied"

    assert post(place.east, "/v1/revoke", {"token": login.refresh_token}) == (200, {})
    events = [event for event in records(place.cluster) if event["userIdentity"].get("arn") == arn]
    assert {"AuthorizeOAuth2Access", "CreateOAuth2Token", "RevokeOAuth2Token"} <= {event["eventName"] for event in events}
    trail = json.dumps(records(place.cluster))
    assert login.keys["AccessKeyId"] in trail
    for secret in (login.code, login.verifier, login.refresh_token, first["SecretAccessKey"], first["SessionToken"]):
        assert secret not in trail


def test_bad_authorization_requests_go_nowhere(place):
    callback = "/oauth/callback"
    addresses = ("http://example.test" + callback, "http://localhost:5000" + callback, "https://127.0.0.1:5000" + callback,
                 "http://127.0.0.1" + callback,
                 "http://127.0.0.1:5000@example.test" + callback, "http://127.0.0.1:65536" + callback, "http://127.0.0.1:5000/other",
                 f"http://127.0.0.1:5000{callback}?a=b", f"http://127.0.0.1:5000{callback}\r\nA: b", f"{place.east}/v1/sessions/confirmation", None,
                 ["http://127.0.0.1:1" + callback, "http://127.0.0.1:2" + callback])
    cases = [("redirect_uri", address, False) for address in addresses]
    cases += [("redirect_uri", "http://example.test/v1/sessions/confirmation", True), ("redirect_uri", "http://127.0.0.1:5000" + callback, True),
              ("client_id", "other", False), ("response_type", "token", False), ("scope", "all", False), ("state", "a&code=b", False),
              ("state", None, False), ("code_challenge_method", "plain", False), ("code_challenge", "short", False), ("code_challenge", None, False)]
    for name, value, remote in cases:
        query = Login(place.east, remote).query(**{name: value})
        status, headers, body = send(place.east, "GET", f"/v1/authorize?{query}")
        assert status == 400 and "Location" not in headers and name in body.decode(), (name, value)
        status, reply = post(place.east, "/v1/authorize", {"query": query}, place.alice)
        assert status == 400 and name in reply["message"], (name, value)
    assert post(place.east, "/v1/authorize", {"query": Login(place.east).query()})[0] in (400, 403)


def test_a_code_needs_its_own_request(place):
    login = Login(place.east).approve(place.alice)
    wrong = ({"codeVerifier": "x" * 64}, {"redirectUri": "http://127.0.0.1:50506/oauth/callback"}, {"clientId": REMOTE},
             {"code": login.code[:-8] + "AAAAAAAA"}, {"code": login.code.replace(EAST, WEST)}, {"code": login.code.replace(EAST, "ap-south-1")},
             {"code": "."})
    for changes in wrong:
        assert error_of(login.redeem(**changes)) == (403, "INVALID_REQUEST"), changes
    assert error_of(login.refresh(refreshToken="ASOR" + login.code.partition(".")[2])) == (403, "TOKEN_EXPIRED")
    assert login.redeem()[0] == 200
    # A thief who has only the used code cannot end the login with it.
    assert login.redeem(codeVerifier="x" * 64)[0] == 403 and login.refresh()[0] == 200


def test_a_code_works_once_in_all_nodes_and_regions(place):
    login = Login(place.east).approve(place.alice)
    assert login.redeem(place.west)[0] == 200 and state_of(place.east, login.keys) == "ok"
    status, reply = login.redeem(place.east)
    assert (status, reply["error"]) == (403, "AUTHCODE_EXPIRED") and "used before" in reply["message"]
    assert state_of(place.east, login.keys) == ENDED and error_of(login.refresh()) == (403, "TOKEN_EXPIRED")

    login = Login(place.east).approve(place.alice)
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        statuses = sorted(status for status, _ in pool.map(login.redeem, [*place.nodes, place.west] * 2))
    assert statuses == [200] + [403] * 7 and state_of(place.east, login.keys) == ENDED


def test_a_refresh_token_needs_a_proof_of_its_key(place):
    login, other = log_in(place.east, place.alice), DpopKey()
    assert error_of(login.refresh(proof=other.proof(place.east))) == (403, "INVALID_REQUEST")
    assert error_of(login.refresh(clientId=REMOTE)) == (403, "INVALID_REQUEST")
    own = login.key.proof
    proofs = (other.proof(place.east, {"jwk": login.key.jwk}), own(place.west), own(place.east, htm="GET"),
              own(place.east, htu=f"{place.east}/other"),
              own(place.east, iat=int(time.time()) - 600), own(place.east, iat=int(time.time()) + 600), own(place.east, jti=None),
              own(place.east, {"alg": "none"}), own(place.east, {"typ": "JWT"}), own(place.east, {"jwk": {**login.key.jwk, "d": "AA"}}),
              own(place.east).rpartition(".")[0] + ".", "junk")
    for proof in proofs:
        status, reply = login.refresh(proof=proof)
        assert status == 400 and "DPoP" in reply["message"], reply
    assert post(place.east, "/v1/token", {"clientId": LOCAL, "grantType": "refresh_token", "refreshToken": login.refresh_token})[0] == 400
    assert login.refresh()[0] == 200


@pytest.mark.parametrize("coordinate", "xy")
def test_leading_zeros_do_not_change_the_key_of_a_login(place, coordinate):
    login = Login(place.east).approve(place.alice)
    login.key = DpopKey.with_leading_zero(coordinate)
    number = getattr(login.key.private.public_key().public_numbers(), coordinate)

    def proof(data):
        return login.key.proof(place.east, {"jwk": {**login.key.jwk, coordinate: text64(data)}})
    assert login.redeem(proof=proof(number.to_bytes(31, "big")))[0] == 200
    assert [login.refresh(proof=proof(number.to_bytes(size, "big")))[0] for size in (31, 32, 33, 34)] == [200, 200, 200, 400]
    assert login.refresh(proof=proof(b"\1" + number.to_bytes(32, "big")))[0] == 400


def test_a_login_follows_its_approvers_key_policies_and_user(place):
    key = place.user()
    name, login = key["UserName"], log_in(place.east, key)
    place.iam.update_access_key(UserName=name, AccessKeyId=key["AccessKeyId"], Status="Inactive")
    assert error_of(login.refresh()) == (403, "USER_CREDENTIALS_CHANGED") and state_of(place.east, login.keys) == "UnrecognizedClient"
    place.iam.update_access_key(UserName=name, AccessKeyId=key["AccessKeyId"], Status="Active")
    assert login.refresh()[0] == 200

    place.iam.detach_user_policy(UserName=name, PolicyArn=LOGIN_POLICY)
    assert error_of(login.refresh()) == (403, "INSUFFICIENT_PERMISSIONS")
    status, reply = post(place.east, "/v1/authorize", {"query": login.query()}, key)
    assert status == 403 and "signin:AuthorizeOAuth2Access" in reply["message"]
    place.iam.put_user_policy(UserName=name, PolicyName="own", PolicyDocument=allow("signin:*", "arn:aws:signin:*:*:oauth2/public-client/localhost"))
    assert login.refresh()[0] == 200
    assert post(place.east, "/v1/authorize", {"query": Login(place.east, remote=True).query()}, key)[0] == 403

    assert place.command("user", "delete", name, "--account", ACCOUNT).returncode == 0
    assert error_of(login.refresh()) == (403, "USER_CREDENTIALS_CHANGED")


@pytest.mark.parametrize("ends", ["key", "user"])
def test_the_roles_of_a_login_end_with_its_key_and_its_user(place, ends):
    key = place.user()
    first = assume(place.east, log_in(place.east, key).keys)
    chain = [first, assume(place.east, first)]
    assert [state_of(place.east, keys) for keys in chain] == ["ok"] * 2
    if ends == "key":
        place.iam.update_access_key(UserName=key["UserName"], AccessKeyId=key["AccessKeyId"], Status="Inactive")
    else:
        assert place.command("user", "delete", key["UserName"], "--account", ACCOUNT).returncode == 0
        # The command ends the sessions first. A node that has yet to apply the deletion refuses them for that reason.
        assert {state_of(place.east, keys) for keys in chain} <= {"UnrecognizedClient", ENDED}
        eventually(lambda: state_of(place.east, first) != ENDED, what="the deletion of the user")
    assert [state_of(place.east, keys) for keys in chain] == ["UnrecognizedClient"] * 2


def test_no_cache_may_keep_credentials(place):
    answer = client(place.east, "sts", place.alice).get_session_token()
    assert answer["ResponseMetadata"]["HTTPHeaders"]["cache-control"] == "no-store"


def test_a_login_keeps_the_limits_of_a_session(place):
    condition = {"StringEquals": {"aws:PrincipalTag/team": "blue", "aws:SourceIdentity": "alice"}}
    policy = {"Statement": [{"Effect": "Allow", "Action": ["signin:*", "secretsmanager:ListSecrets"], "Resource": "*", "Condition": condition}]}
    key = place.user("sts:TagSession", "sts:SetSourceIdentity")
    session = assume(place.east, key, Policy=json.dumps(policy), Tags=[{"Key": "team", "Value": "blue"}], SourceIdentity="alice")
    login = log_in(place.east, session)
    assert state_of(place.east, login.keys) == "ok"
    assert outcome(client(place.east, "secretsmanager", login.keys).create_secret, Name="no") == "AccessDenied"
    restricted = log_in(place.east, client(place.east, "sts", place.alice).get_session_token()["Credentials"])
    assert outcome(client(place.east, "iam", restricted.keys).get_user) == "InvalidClientTokenId"


def test_a_logins_token_cannot_pass_for_one_that_former_releases_open(place):
    keys = log_in(place.east, place.alice).keys
    token = base64.b64decode(keys["SessionToken"])
    assert token[0] == 2 and base64.b64decode(assume(place.east, keys)["SessionToken"])[0] == 1
    assert state_of(place.east, {**keys, "SessionToken": base64.b64encode(b"\1" + token[1:]).decode()}) == "UnrecognizedClient"


def test_signing_out_ends_a_session_and_what_came_from_it(place):
    session, other = (client(place.east, "sts", place.alice).get_session_token()["Credentials"] for _ in range(2))
    login = log_in(place.east, session)
    role = assume(place.east, login.keys)
    chained = assume(place.east, role)
    sibling = assume(place.east, session)
    assert post(place.east, "/v1/sign-out", {}, sibling) == (200, {})
    assert [state_of(place.east, keys) for keys in (sibling, session, chained)] == [ENDED, "ok", "ok"]

    assert post(place.east, "/v1/sign-out", {}, session) == (200, {})
    assert {state_of(endpoint, session) for endpoint in place.nodes} == {ENDED}
    assert [state_of(place.east, keys) for keys in (login.keys, role, chained, other, place.alice)] == [ENDED, ENDED, ENDED, "ok", "ok"]
    assert error_of(login.refresh()) == (403, "TOKEN_EXPIRED")
    eventually(lambda: state_of(place.west, chained, WEST) == ENDED, what="the sign-out in the second region")
    assert post(place.east, "/v1/sign-out", {}, place.alice)[0] == 400


def test_signing_out_often_ends_only_ones_own_sessions(place):
    (ended, kept), (oldest, *many) = place.staff("bob", 2), place.staff("mallory", 68)
    for session in (ended, *many):
        assert post(place.east, "/v1/sign-out", {}, session)[0] == 200 or state_of(place.east, session) == ENDED
    assert [state_of(place.east, keys) for keys in (ended, kept, many[0], many[-1], oldest)] == [ENDED, "ok", ENDED, ENDED, ENDED]
    assert state_of(place.east, place.staff("mallory")[0]) == "ok"


def test_an_administrator_signs_one_person_out(place):
    key, (carol,), (dave,) = place.user(), place.staff("carol"), place.staff("dave")
    login, role, carols = log_in(place.east, key), assume(place.east, key), log_in(place.east, carol)
    assert place.command("user", "sign-out", key["UserName"]).returncode == 0
    assert place.command("role", "sign-out", "staff", "--subject", "carol").returncode == 0
    assert [state_of(place.east, keys) for keys in (login.keys, role, carol, carols.keys, dave, key)] == [ENDED] * 4 + ["ok"] * 2
    assert state_of(place.east, log_in(place.east, key).keys) == "ok"
    assert "no user named nobody" in place.command("user", "sign-out", "nobody").stderr


def test_a_sign_out_of_an_unknown_subject_fails(place):
    (erin,), key = place.staff("erin"), place.user("sts:SetSourceIdentity")
    role = assume(place.east, key, SourceIdentity="frank")
    for name, subject in (("staff", "erni"), ("staff", "Erin"), ("staff", "somebody"), ("worker", "erin"), ("worker", "frank"),
                          ("worker", key["UserName"])):
        done = place.command("role", "sign-out", name, "--subject", subject)
        assert (done.returncode, done.stdout) == (1, "") and f"no sign-in of this subject to the role {name}" in done.stderr, done
    assert [state_of(place.east, keys) for keys in (erin, role)] == ["ok"] * 2
    advised = done.stderr.split("`")[1].split()[1:]
    assert "erin" in place.command(*advised).stdout
    assert place.command("role", "sign-out", "STAFF", "--subject", "erin").returncode == 0 and state_of(place.east, erin) == ENDED


def test_logins_and_sign_outs_need_no_home(place):
    """This test stops the home region, so it is the last one that uses `place`."""
    before, waiting = log_in(place.east, place.alice), Login(place.east).approve(place.alice)
    for node in place.cluster.nodes_of(EAST):
        place.cluster.kill(node)
    assert before.refresh(place.west)[0] == 200 and state_of(place.west, before.keys, WEST) == "ok"
    status, reply = waiting.redeem(place.west)
    assert status == 503 and EAST in reply["message"] and "Log in again" in reply["message"]
    during = log_in(place.west, place.alice)
    assert post(place.west, "/v1/sign-out", {}, before.keys) == (200, {})
    assert error_of(before.refresh(place.west)) == (403, "TOKEN_EXPIRED")
    place.cluster.start(EAST)
    eventually(lambda: error_of(before.refresh(place.east)) == (403, "TOKEN_EXPIRED"), what="the sign-out in the home region")
    assert during.refresh(place.east)[0] == 200


@pytest.mark.slow
def test_a_region_of_a_former_release_refuses_logins_and_keeps_working():
    with Cluster([EAST, WEST]) as cluster:
        cluster.binaries[WEST] = release_binary("0.2.0")
        east, west = cluster.start().endpoint(EAST), cluster.endpoint(WEST)
        iam = cluster.client(EAST, service="iam", retries=3)
        iam.create_user(UserName="alice")
        iam.put_user_policy(UserName="alice", PolicyName="own", PolicyDocument=allow(["secretsmanager:ListSecrets", "signin:*"]))
        key = iam.create_access_key(UserName="alice")["AccessKey"]
        session = client(east, "sts", key).get_session_token()["Credentials"]
        eventually(lambda: state_of(west, session, WEST) == "ok", what="the user and the session key in the former region")
        wait_for_lower_level(cluster, EAST, WEST)
        # The former region would refuse every request of a user who has a policy that it does not know.
        with pytest.raises(ClientError, match=f"Region {WEST} is at level"):
            cluster.client(EAST, service="iam").attach_user_policy(UserName="alice", PolicyArn=LOGIN_POLICY)
        login = log_in(east, key)
        assert (state_of(east, login.keys), state_of(west, login.keys, WEST)) == ("ok", "UnrecognizedClient")
        assert post(east, "/v1/sign-out", {}, session) == (200, {})

        cluster.kill(WEST)
        del cluster.binaries[WEST]
        cluster.start(WEST)
        for answer in (login.refresh(west), post(west, "/v1/revoke", {"token": login.refresh_token}), post(west, "/v1/sign-out", {}, login.keys)):
            assert answer[0] == 503 and "raise-level" in answer[1]["message"], answer
        subprocess.run([BINARY, "node", "raise-level", "--config", cluster.config(WEST)], timeout=60, check=True)
        eventually(lambda: state_of(west, session, WEST) == ENDED, what="the sign-out in the upgraded region")
        assert login.refresh(west)[0] == 200


@pytest.fixture
def kit():
    with Redoubt.launch(program=BINARY, regions=[EAST]) as instance:
        yield instance


def test_codes_logins_and_records_expire(kit):
    iam, endpoint, minute = kit.client(service="iam"), kit.endpoint, datetime.timedelta(minutes=1)
    key = new_user(iam)
    new_role(iam, "worker", {"AWS": ACCOUNT}, "sts:AssumeRole")
    late, own, ended = Login(endpoint).approve(key), log_in(endpoint, key), log_in(endpoint, key)
    short = log_in(endpoint, assume(endpoint, key, DurationSeconds=1200))
    kit.advance(10 * minute)
    assert error_of(late.redeem()) == (403, "AUTHCODE_EXPIRED")
    again = log_in(endpoint, short.keys)  # a login cannot extend itself by approving another
    assert 540 < short.refresh()[1]["expiresIn"] <= 600
    kit.advance(11 * minute)
    assert {error_of(login.refresh()) for login in (short, again)} == {(403, "TOKEN_EXPIRED")}
    assert state_of(endpoint, short.keys) == ENDED and state_of(endpoint, own.keys) == ENDED

    assert own.refresh()[0] == 200
    revoked = {"DateLessThan": {"aws:TokenIssueTime": (kit.now() - minute).strftime("%Y-%m-%dT%H:%M:%SZ")}}
    iam.put_user_policy(UserName=key["UserName"], PolicyName="revoked",
                        PolicyDocument=json.dumps({"Statement": [{"Effect": "Deny", "Action": "*", "Resource": "*", "Condition": revoked}]}))
    assert state_of(endpoint, own.keys) == "AccessDenied" and error_of(own.refresh()) == (403, "INSUFFICIENT_PERMISSIONS")
    iam.delete_user_policy(UserName=key["UserName"], PolicyName="revoked")

    kit.advance(11 * 60 * minute)
    assert ended.refresh()[0] == 200
    role = assume(endpoint, ended.keys, DurationSeconds=43200)
    assert post(endpoint, "/v1/revoke", {"token": ended.refresh_token}) == (200, {})
    kit.advance(11 * 60 * minute)
    assert error_of(own.refresh()) == (403, "TOKEN_EXPIRED")
    assert state_of(endpoint, role) == ENDED  # the record outlasts the login, as the role's session does


@contextlib.contextmanager
def running(*command, env):
    with subprocess.Popen(command, env=env, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as process:
        try:
            yield process
        finally:
            process.kill()


def in_browser(address, key, button):
    """Signs in on the page, and presses the button. Returns the code that the page shows, if any."""
    settings = {"ADDRESS": address, "KEY_ID": key["AccessKeyId"], "KEY_SECRET": key["SecretAccessKey"], "BUTTON": button,
                **chromium_settings()}
    folder, node = installed_client("browser")
    return subprocess.run([node, "login.mjs"], cwd=folder, env={**os.environ, **settings}, stdout=subprocess.PIPE,
                          text=True, timeout=120, check=True).stdout


@pytest.mark.tier_all  # it runs the newest boto3
@pytest.mark.parametrize("options", [[], ["--remote"]])
def test_the_aws_cli_logs_in_and_boto3_refreshes(kit, tmp_path, options):
    aws, python = find_aws_cli(), find_tool("boto3 with the CRT", "python", "boto3", "awscrt", "python")
    key, nowhere = new_user(kit.client(service="iam")), "http://127.0.0.1:9"
    env = {"PATH": os.environ["PATH"], "HOME": str(tmp_path), "AWS_ENDPOINT_URL": kit.endpoint, "AWS_DEFAULT_REGION": EAST, "BROWSER": "true",
           "AWS_EC2_METADATA_DISABLED": "true", "HTTP_PROXY": nowhere, "HTTPS_PROXY": nowhere, "NO_PROXY": "127.0.0.1", "PYTHONUNBUFFERED": "1"}

    def log_in_by(button):
        with running(aws, "login", *options, env=env) as login:
            address = next(found[0] for line in login.stdout if (found := re.search(r"http\S+/v1/authorize\S+", line)))
            return login.communicate(in_browser(address, key, button), timeout=60)[0], login.returncode

    def run(*command):
        return subprocess.run(command, env=env, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=60, check=False).stdout

    def age_cache():
        """Makes the cached credentials look expired, and returns the cache's content."""
        [path] = (tmp_path / ".aws" / "login" / "cache").iterdir()
        cache = json.loads(path.read_text())
        path.write_text(json.dumps({**cache, "accessToken": {**cache["accessToken"], "expiresAt": "2020-01-01T00:00:00Z"}}))
        return cache

    if not options:
        assert "Failed to retrieve an authorization code" in log_in_by("Decline")[0]
    output, status = log_in_by("Approve")
    arn, identify = f"{ARN}:user/{key['UserName']}", (aws, "sts", "get-caller-identity")
    assert status == 0 and arn in output, output
    first = age_cache()
    assert arn in run(*identify)
    second = age_cache()
    assert arn in run(python, "-c", "import boto3; print(boto3.client('sts').get_caller_identity())")
    assert len({cache["accessToken"]["accessKeyId"] for cache in (first, second, age_cache())}) == 3

    keys = {name[0].upper() + name[1:]: value for name, value in first["accessToken"].items()}
    if options:
        assert post(kit.endpoint, "/v1/revoke", {"token": first["refreshToken"]}) == (200, {})
        assert "aws login" in run(*identify) and state_of(kit.endpoint, keys) == ENDED
    else:
        assert "Removed cached login credentials" in run(aws, "logout")
        assert state_of(kit.endpoint, keys) == "ok"  # `aws logout` tells the server nothing
