"""`redoubt login` and `logout` (docs/login.md)."""
import base64
import contextlib
import hashlib
import http.server
import json
import socket
import subprocess
import threading
import urllib.parse

import pytest

from app_commands import refusal, run, without
from cluster import BINARY, Cluster, eventually
from logins import LOGIN_POLICY, approve, send
from tools import find_aws_cli

REGION = "us-east-1"


@pytest.fixture(scope="module")
def region():
    with Cluster([REGION]) as cluster:
        cluster.start()
        iam = cluster.client(REGION, service="iam")
        cluster.alice = iam.create_user(UserName="alice")["User"]["Arn"]
        cluster.key = iam.create_access_key(UserName="alice")["AccessKey"]
        for policy in (LOGIN_POLICY, "arn:aws:iam::aws:policy/SecretsManagerReadWrite"):
            iam.attach_user_policy(UserName="alice", PolicyArn=policy)
        cluster.client(REGION).create_secret(Name="db", SecretString="1")
        eventually(cluster.client(REGION, service="sts", retries=10).get_session_token)
        yield cluster


@pytest.fixture
def env(region, tmp_path, nowhere):
    return {**without(region.environment(), "AWS_", "REDOUBT_ENDPOINTS", "DISPLAY", "WAYLAND", "BROWSER"), "HOME": str(tmp_path),
            "AWS_EC2_METADATA_DISABLED": "true"}


@contextlib.contextmanager
def started(env, *command):
    """Yields the process and the query of the address that it prints."""
    with subprocess.Popen(command, env={**env, "PYTHONUNBUFFERED": "1"}, stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as process:
        try:
            yield process, next(line for line in process.stdout if "/v1/authorize?" in line).strip().partition("?")[2]
        finally:
            process.kill()


def visit(address):
    parts = urllib.parse.urlsplit(address)
    return send(f"http://{parts.netloc}", "GET", f"{parts.path}?{parts.query}")[0]


def log_in_remotely(region, env, *command):
    with started(env, *command, "--remote") as (process, query):
        output = process.communicate(approve(region.endpoint(REGION), query, region.key)["code"] + "\n", timeout=60)[0]
        assert process.returncode == 0, output


def cache_of(region, home):
    return home / ".aws/login/cache" / f"{hashlib.sha256(region.alice.encode()).hexdigest()}.json"


def expire(cache):
    """Returns the access key id that was cached."""
    login = json.loads(cache.read_text())
    login["accessToken"]["expiresAt"] = "2020-01-01T00:00:00Z"
    cache.write_text(json.dumps(login))
    return login["accessToken"]["accessKeyId"]


def test_a_login_is_used_refreshed_and_ended(region, env, tmp_path, nowhere):
    endpoint, cache = region.endpoint(REGION), cache_of(region, tmp_path)
    (tmp_path / "browser").write_text(f'#!/bin/sh\necho "$1" > {tmp_path}/new; mv {tmp_path}/new {tmp_path}/opened\n')
    (tmp_path / "browser").chmod(0o700)
    with started({**env, "BROWSER": str(tmp_path / "browser")}, BINARY, "login", "--endpoint", f"{nowhere},{endpoint}") as (process, query):
        eventually((tmp_path / "opened").exists)
        assert (tmp_path / "opened").read_text() == f"{endpoint}/v1/authorize?{query}\n"
        redirect = approve(endpoint, query, region.key)["redirect"]
        with socket.create_connection(("127.0.0.1", urllib.parse.urlsplit(redirect).port)):  # an idle connection, as browsers open them
            assert visit(redirect.replace("state=", "state=x")) == 400
            assert visit(redirect) == 200
        output = process.communicate(timeout=60)[0]
        assert f"Logged in as {region.alice}" in output and process.returncode == 0
        assert f"export AWS_ENDPOINT_URL_SIGNIN={endpoint}\n" in output
    # The region is only a guess, because the first endpoint has not answered.
    assert (tmp_path / ".aws/config").read_text() == f"[default]\nlogin_session = {region.alice}\nendpoint_url = {endpoint}\n"
    assert (cache.stat().st_mode & 0o777, cache.parent.stat().st_mode & 0o777) == (0o600, 0o700)
    assert run(env, "secret", "get", "db").stdout == b"1"

    former = expire(cache)
    assert run(env, "secret", "get", "db", "--endpoint", f"{nowhere},{endpoint}").stdout == b"1"
    copy = cache.read_text()
    assert json.loads(copy)["accessToken"]["accessKeyId"] != former

    assert "has not ended" in refusal(env, "logout", "--endpoint", nowhere, "--timeout", "1") and cache.exists()
    assert b"ended on the server" in run(env, "logout").stdout and not cache.exists()
    assert "redoubt login" in refusal(env, "secret", "get", "db") and b"not logged in" in run(env, "logout").stdout
    assert json.loads(run(env, "logout", "--json").stdout) == {"was_logged_in": False}
    cache.write_text(copy)
    message = refusal(env, "secret", "get", "db")
    assert "signed out" in message and "redoubt login" in message
    cache.write_text("{")
    assert "damaged" in refusal(env, "secret", "get", "db")
    run(env, "logout", "--local")
    assert not cache.exists()


def test_a_remote_login_changes_only_its_profile(region, env, tmp_path):
    before = ("# mine\n[profile  'my work'] ; note\n  Login_Session: old\n  s3 =\n    login_session = nested\n  region = us-east-1\n\n"
              "[default]\naws_access_key_id = A")
    (tmp_path / "dotfile").write_text(before)
    (tmp_path / "config").symlink_to("dotfile")
    env = {**env, "AWS_CONFIG_FILE": "~/config", "AWS_ENDPOINT_URL": region.endpoint(REGION)}
    assert "other credentials (aws_access_key_id)" in refusal(env, "login")
    log_in_remotely(region, env, BINARY, "login", "--profile", "my work")
    log_in_remotely(region, {**env, "AWS_PROFILE": "new"}, BINARY, "login")
    session, endpoint = f"login_session = {region.alice}", f"endpoint_url = {region.endpoint(REGION)}"
    assert (tmp_path / "dotfile").read_text() == (before.replace("Login_Session: old", f"{session}\n  {endpoint}") +
                                                  f"\n\n[profile new]\n{session}\n{endpoint}\nregion = {REGION}\n")
    assert run(without(env, "AWS_ENDPOINT"), "secret", "get", "db", "--profile", "my work").stdout == b"1"


def test_a_config_file_keeps_its_line_endings_and_is_written_only_for_a_change(region, env, tmp_path):
    config, endpoint = tmp_path / "config", region.endpoint(REGION)
    config.write_bytes("\ufeff# café\r\n[default]\r\n; why\r\nregion=us-east-1\r\n".encode())
    env = {**env, "AWS_CONFIG_FILE": str(config), "AWS_ENDPOINT_URL_SECRETS_MANAGER": endpoint}
    log_in_remotely(region, env, BINARY, "login")
    assert config.read_bytes().decode() == (f"# café\r\n[default]\r\nlogin_session = {region.alice}\r\nendpoint_url = {endpoint}\r\n"
                                            "; why\r\nregion=us-east-1\r\n")
    file = config.stat().st_ino
    log_in_remotely(region, env, BINARY, "login", "--endpoint", endpoint)
    assert config.stat().st_ino == file


def test_a_refresh_and_a_logout_pass_a_server_without_logins(region, env, tmp_path):
    class Former(http.server.BaseHTTPRequestHandler):
        """Answers as release 0.2.0 does."""

        def reply(self, status, document):
            self.send_response(status)
            self.end_headers()
            self.wfile.write(json.dumps(document).encode())

        def do_GET(self):
            self.reply(200, {"region": REGION})

        def do_POST(self):
            self.rfile.read(int(self.headers["Content-Length"]))
            self.reply(400, {"__type": "UnrecognizedClientException", "message": "The token is invalid."} if self.path == "/" else
                       {"Output": {"__type": "com.amazon.coral.service#UnknownOperationException"}, "Version": "1.0"})

        def log_message(self, *arguments):
            pass

    log_in_remotely(region, env, BINARY, "login", "--endpoint", region.endpoint(REGION))
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Former) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            env = {**env, "REDOUBT_ENDPOINTS": f"http://127.0.0.1:{server.server_port},{region.endpoint(REGION)}"}
            assert run(env, "secret", "get", "db").stdout == b"1"
            expire(cache_of(region, tmp_path))
            assert run(env, "secret", "get", "db").stdout == b"1"
            assert b"ended on the server" in run(env, "logout").stdout
        finally:
            server.shutdown()


def test_a_declined_or_foreign_login_stores_nothing(region, env, tmp_path):
    env = {**env, "AWS_ENDPOINT_URL": region.endpoint(REGION)}
    with started(env, BINARY, "login") as (process, query):
        members = dict(urllib.parse.parse_qsl(query))
        visit(f"{members['redirect_uri']}?error=access_denied&state={members['state']}")
        assert "declined" in process.communicate(timeout=60)[0] and process.returncode == 1
    assert "another login" in refusal(env, "login", "--remote", data=base64.b64encode(b"code=a&state=b"))
    assert "not the whole code" in refusal(env, "login", "--remote", data=b"Y29kZT1")
    assert not (tmp_path / ".aws").exists()


@pytest.mark.slow
def test_each_tool_uses_and_refreshes_the_login_of_the_other(region, env, tmp_path):
    env, cache = {**env, "AWS_ENDPOINT_URL": region.endpoint(REGION), "AWS_REGION": REGION}, cache_of(region, tmp_path)
    log_in_remotely(region, env, BINARY, "login")
    former = expire(cache)
    identity = subprocess.run([find_aws_cli(), "sts", "get-caller-identity"], env=env, capture_output=True, text=True, timeout=120)
    assert json.loads(identity.stdout or "{}").get("Arn") == region.alice and expire(cache) != former, identity.stderr
    run(env, "logout")
    log_in_remotely(region, env, find_aws_cli(), "login")
    former = expire(cache)
    assert run(env, "secret", "get", "db").stdout == b"1" and expire(cache) != former
    assert b"ended on the server" in run(env, "logout").stdout


# Python runs this at its start. The AWS CLI then draws keys until one has a leading zero, as one of 256 does.
UNLUCKY_DRAW = """
import pathlib
from awscrt.crypto import EC

def draw(kind, generate=EC.new_generate):
    while len(getattr((key := generate(kind)).get_public_coords(), "{coordinate}")) == 32:
        pass
    pathlib.Path.home().joinpath("drawn").touch()
    return key
EC.new_generate = staticmethod(draw)
"""


@pytest.mark.slow
@pytest.mark.parametrize("coordinate", "xy")
def test_aws_login_works_with_a_key_that_has_a_leading_zero(region, env, tmp_path, coordinate):
    """The AWS CLI leaves the zero out when it logs in. Both tools send it when they refresh the login."""
    env, cache = {**env, "AWS_ENDPOINT_URL": region.endpoint(REGION), "AWS_REGION": REGION}, cache_of(region, tmp_path)
    (tmp_path / "sitecustomize.py").write_text(UNLUCKY_DRAW.format(coordinate=coordinate))
    log_in_remotely(region, {**env, "PYTHONPATH": str(tmp_path)}, find_aws_cli(), "login")
    assert (tmp_path / "drawn").exists()
    former = expire(cache)
    identity = subprocess.run([find_aws_cli(), "sts", "get-caller-identity"], env=env, capture_output=True, text=True, timeout=120)
    assert json.loads(identity.stdout or "{}").get("Arn") == region.alice, identity.stderr
    refreshed = expire(cache)
    assert run(env, "secret", "get", "db").stdout == b"1" and len({former, refreshed, expire(cache)}) == 3
