"""The one port of `redoubt dev --test`: routing, dead and paused regions, TLS, the guard against web pages, and the control API's transport."""
import concurrent.futures
import contextlib
import http.client
import json
import os
import pathlib
import re
import secrets
import select
import socket
import ssl
import subprocess
import urllib.parse

import botocore.config
import botocore.exceptions
import pytest
from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

from browser_tests import chromium_settings
from cluster import BINARY, eventually
from dev import Dev
from npm import installed_client
from pytest_redoubt import Redoubt
from timing import within

EAST, WEST = "us-east-1", "eu-west-1"
IMPATIENT = botocore.config.Config(read_timeout=0.3)
pytestmark = pytest.mark.redoubt(regions=[EAST, WEST])


def connect(endpoint, ca_bundle=None, source="127.0.0.1"):
    url = urllib.parse.urlsplit(endpoint)
    if url.scheme == "https":
        return http.client.HTTPSConnection(url.hostname, url.port, timeout=30, source_address=(source, 0),
                                           context=ssl.create_default_context(cafile=ca_bundle))
    return http.client.HTTPConnection(url.hostname, url.port, timeout=30, source_address=(source, 0))


def send(endpoint, method, path, body=None, headers=None, **options):
    """Returns the status and the body. No header is added but Host, Content-Length and Accept-Encoding."""
    with contextlib.closing(connect(endpoint, **options)) as connection:
        connection.request(method, path, body, headers or {})
        response = connection.getresponse()
        return response.status, response.read()


def signed(endpoint, region, operation, headers=None, key=("test", "test"), **members):
    """Returns the body and the headers of a call to Secrets Manager."""
    request = AWSRequest("POST", endpoint + "/", data=json.dumps(members).encode(), headers={
        "X-Amz-Target": f"secretsmanager.{operation}", "Content-Type": "application/x-amz-json-1.1", **(headers or {})})
    SigV4Auth(Credentials(*key), "secretsmanager", region).add_auth(request)
    return request.data, dict(request.headers)


def command(instance, region, *arguments):
    done = subprocess.run([BINARY, *arguments], env=instance.environment(region), capture_output=True, text=True, timeout=60)
    assert done.returncode in (0, 3), done.stderr  # `redoubt status` exits with 3 if it finds a problem.
    return done.stdout


def config_of(instance, region):
    return pathlib.Path(instance.process.announcement["data"], region, "redoubt.conf")


def names(instance, region):
    return [secret["Name"] for secret in instance.client(region).list_secrets()["SecretList"]]


def assert_dead(call):
    with within(2, "the reset of the connection"), pytest.raises(botocore.exceptions.ConnectionClosedError):
        call()


def wait_for_arrival(instance, operation):
    eventually(lambda: instance.requests(operation), what=f"{operation} in the journal")


# Routing

def test_a_killed_region_is_dead_and_the_other_serves(redoubt):
    east, west = redoubt.client(EAST), redoubt.client(WEST)
    assert f":{EAST}:" in east.create_secret(Name="a", SecretString="east")["ARN"]
    assert f":{WEST}:" in west.create_secret(Name="a", SecretString="west")["ARN"]
    presigned = {region: redoubt.client(region, "sts").generate_presigned_url("get_caller_identity", HttpMethod="GET")[len(redoubt.endpoint):]
                 for region in (EAST, WEST)}

    redoubt.kill(EAST)
    assert_dead(lambda: east.get_secret_value(SecretId="a"))
    assert_dead(redoubt.client(EAST, "sts").get_caller_identity)
    assert_dead(redoubt.client(EAST, "iam").list_users)
    with pytest.raises(ConnectionResetError):
        send(redoubt.endpoint, "GET", presigned[EAST])
    assert send(redoubt.endpoint, "GET", presigned[WEST])[0] == 200
    assert west.get_secret_value(SecretId="a")["SecretString"] == "west"

    # Requests that name none of the regions get the living region's own answers.
    assert send(redoubt.endpoint, "GET", "/health")[0] == 200
    assert redoubt.client("ap-south-1", "sts").get_caller_identity()["Arn"].endswith(":root")
    with pytest.raises(botocore.exceptions.ClientError, match="InvalidSignatureException.*ap-south-1"):
        redoubt.client("ap-south-1").list_secrets()
    body, headers = signed(redoubt.endpoint, EAST, "ListSecrets")
    status, body = send(redoubt.endpoint, "POST", "/", body, {**headers, "Authorization": "AWS4-HMAC-SHA256 x"})
    assert status == 400 and b"IncompleteSignature" in body

    redoubt.kill(WEST)
    with pytest.raises(ConnectionResetError):
        send(redoubt.endpoint, "GET", "/health")
    assert json.loads(send(redoubt.endpoint, "GET", "/_redoubt/health")[1]) == {"ready": True, "regions": [EAST, WEST]}

    # The client does not retry, so the front must neither use a connection to the old process nor hurry the new process.
    redoubt.start(EAST)
    assert east.get_secret_value(SecretId="a")["SecretString"] == "east"


def test_requests_during_a_reset_wait_for_the_seed(tmp_path):
    """The seed is large, so that the reset lasts long enough to be observed."""
    seed = tmp_path / "seed.json"
    seed.write_text(json.dumps({"secrets": {f"s{i:04}": "seeded" for i in range(2000)}}))
    with concurrent.futures.ThreadPoolExecutor() as pool, Redoubt.launch(regions=[EAST], seed=seed) as instance:
        client = instance.client(EAST)

        def is_read_during_a_reset():
            client.put_secret_value(SecretId="s1999", SecretString="changed")
            reset = pool.submit(instance.reset)
            is_resetting = False
            while not is_resetting and not reset.done():
                is_resetting = send(instance.endpoint, "GET", "/_redoubt/health")[0] == 503
            values = [client.get_secret_value(SecretId="s1999")["SecretString"]]
            reset.result()
            return is_resetting and values

        assert eventually(is_read_during_a_reset, what="a read during a reset") == ["seeded"]


def test_a_paused_region_hangs(redoubt):
    redoubt.pause(EAST)
    with pytest.raises(botocore.exceptions.ReadTimeoutError):
        redoubt.client(EAST, config=IMPATIENT).create_secret(Name="abandoned", SecretString="x")
    redoubt.clear_requests()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        patient = pool.submit(redoubt.client(EAST).create_secret, Name="patient", SecretString="x")
        wait_for_arrival(redoubt, "CreateSecret")
        assert names(redoubt, WEST) == [] and not patient.done()
        redoubt.resume(EAST)
        patient.result()
    assert names(redoubt, EAST) == ["patient"]


def test_a_waiting_request_does_not_outlive_a_reset(redoubt):
    redoubt.pause(EAST)
    redoubt.inject(region=WEST, latency="1m")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        calls = [pool.submit(redoubt.client(region).create_secret, Name="late", SecretString="x") for region in (EAST, WEST)]
        eventually(lambda: len(redoubt.requests("CreateSecret")) == 2, what="both requests in the journal")
        redoubt.reset()
        for call in calls:
            assert_dead(call.result)
    assert names(redoubt, EAST) == names(redoubt, WEST) == []


def test_requests_keep_their_form(redoubt):
    """One connection carries a large body, a chunked body, and Expect. The signature covers a header with odd spacing."""
    value = "\x01" * 60000  # JSON makes six bytes of each.
    with contextlib.closing(connect(redoubt.endpoint)) as connection:
        def call(body, headers):
            connection.request("POST", "/", body, headers)
            response = connection.getresponse()
            assert response.status == 200
            return json.load(response)

        body, headers = signed(redoubt.endpoint, WEST, "CreateSecret", {"X-Odd": "a   b"}, Name="a", SecretString=value,
                               ClientRequestToken=secrets.token_hex(16))
        call(body, {**headers, "Expect": "100-continue"})
        body, headers = signed(redoubt.endpoint, WEST, "GetSecretValue", SecretId="a")
        assert call(iter([body[:5], body[5:]]), headers)["SecretString"] == value


def test_commands_and_the_console_reach_the_named_region(redoubt):
    endpoint = ["--endpoint", redoubt.endpoint]
    links = [command(redoubt, WEST, "console", *endpoint), command(redoubt, EAST, "console", "--config", config_of(redoubt, WEST))]
    for link in links:
        url, token = link.strip().split("#link=")
        assert url == f"{redoubt.endpoint}/console/"
        redeem = ("POST", "/console/session", json.dumps({"token": token}), {"Content-Type": "application/json", "Origin": redoubt.endpoint})
        assert json.loads(send(redoubt.endpoint, *redeem)[1])["Region"] == WEST
        assert send(redoubt.endpoint, *redeem)[0] == 403
    exports = command(redoubt, EAST, "user", "create", "app", "--env", "--config", config_of(redoubt, EAST))
    assert f"export AWS_ENDPOINT_URL={redoubt.endpoint}\n" in exports

    command(redoubt, WEST, "failover-group", "create", "app", "--prefix", "app/", "--regions", f"{WEST},{EAST}", *endpoint)
    assert "app/" in command(redoubt, EAST, "failover-group", "list", *endpoint)
    redoubt.client(EAST).create_secret(Name="a", SecretString="x", AddReplicaRegions=[{"Region": WEST}])
    eventually(lambda: names(redoubt, WEST) == ["a"], what="the replica")
    redoubt.kill(EAST)
    assert json.loads(command(redoubt, WEST, "status", "--json", *endpoint))["region"] == WEST
    command(redoubt, WEST, "region", "promote", EAST, *endpoint)
    redoubt.client(WEST).put_secret_value(SecretId="a", SecretString="promoted")


@pytest.mark.slow
@pytest.mark.redoubt(regions=[EAST], nodes=3)
def test_a_region_of_three_nodes_survives_one(redoubt):
    """An election may fail a request, but only with an answer: the front chooses no dead or paused node."""
    client = redoubt.client(EAST, config=botocore.config.Config(read_timeout=20))
    client.create_secret(Name="a", SecretString="x")

    def is_served():
        try:
            return client.get_secret_value(SecretId="a")["SecretString"] == "x"
        except botocore.exceptions.ClientError as error:
            assert error.response["ResponseMetadata"]["HTTPStatusCode"] >= 500
            return False

    for node in range(3):
        for fail, mend in ((redoubt.kill, redoubt.start), (redoubt.pause, redoubt.resume)):
            fail(f"{EAST}/{node}")
            eventually(is_served, what=f"an answer without node {node}")
            mend(f"{EAST}/{node}")
            eventually(is_served, what=f"an answer with node {node}")

    for other in (1, 2):
        redoubt.partition(f"{EAST}/0", f"{EAST}/{other}")
    eventually(is_served, what="an answer from the majority")
    redoubt.kill(EAST)
    assert_dead(is_served)


# The real client

def user_allowed_if(instance, condition):
    """Returns the key of a user who may do anything while the condition holds."""
    iam = instance.client(EAST, "iam")
    iam.create_user(UserName="app")
    iam.put_user_policy(UserName="app", PolicyName="p", PolicyDocument=json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Action": "*", "Resource": "*", "Condition": condition}]}))
    key = iam.create_access_key(UserName="app")["AccessKey"]
    return key["AccessKeyId"], key["SecretAccessKey"]


def list_from(instance, key, source, headers=None):
    body, signed_headers = signed(instance.endpoint, EAST, "ListSecrets", key=key)
    return send(instance.endpoint, "POST", "/", body, {**(headers or {}), **signed_headers}, ca_bundle=instance.ca_bundle, source=source)[0]


def recorded_clients(node_folder):
    lines = (node_folder / "data" / "audit" / "events.log").read_text().splitlines()
    return [re.search(r'"sourceIPAddress":"(.*?)"', line)[1] for line in lines if '"ListSecrets"' in line]


def test_policies_and_audit_records_see_the_client(redoubt):
    key = user_allowed_if(redoubt, {"IpAddress": {"aws:SourceIp": "127.0.0.9/32"}, "Bool": {"aws:SecureTransport": "false"}})
    assert list_from(redoubt, key, "127.0.0.9") == 200
    assert list_from(redoubt, key, "127.0.0.8", {"X-Redoubt-Relayed-For": "http 127.0.0.9:1"}) == 400
    assert recorded_clients(config_of(redoubt, EAST).parent) == ["127.0.0.9", "127.0.0.8"]


def test_tls():
    with Redoubt.launch(regions=[EAST], options=["--tls"]) as instance:
        assert instance.endpoint.startswith("https://localhost:")
        assert list_from(instance, user_allowed_if(instance, {"Bool": {"aws:SecureTransport": "true"}}), "127.0.0.1") == 200
        by_address = instance.endpoint.replace("localhost", "127.0.0.1")
        assert send(by_address, "GET", "/health", headers={"Origin": by_address}, ca_bundle=instance.ca_bundle)[0] == 200
        instance.kill(EAST)
        with pytest.raises((botocore.exceptions.ConnectionClosedError, botocore.exceptions.SSLError)):
            names(instance, EAST)
        instance.reset()
        assert names(instance, EAST) == []


# Web pages

def test_foreign_pages_are_refused_on_every_port(redoubt):
    redoubt.client(EAST).create_secret(Name="kept", SecretString="x")
    listen = next(line for line in config_of(redoubt, EAST).read_text().splitlines() if line.startswith("listen = "))
    rebound = {"Host": "site.test:7", "Origin": "http://site.test:7"}
    for endpoint in (redoubt.endpoint, "http://" + listen.split()[-1]):
        for headers in ({"Origin": "http://site.test"}, {"Origin": "null"}, rebound):
            for path, (body, more) in (("/_redoubt/reset", (None, {})), ("/", signed(endpoint, EAST, "DeleteSecret", SecretId="kept"))):
                status, answer = send(endpoint, "POST", path, body, {**more, **headers})
                assert status == 403 and "refused" in json.loads(answer)["error"]
    assert names(redoubt, EAST) == ["kept"]

    for host in ("redoubt:7401", "host.docker.internal:7401"):
        assert send(redoubt.endpoint, "POST", "/", *signed(f"http://{host}", EAST, "ListSecrets", {"Host": host}))[0] == 200
        assert send(redoubt.endpoint, "POST", "/_redoubt/faults", headers={"Host": host})[0] == 200


@pytest.mark.slow
def test_in_a_browser(redoubt):
    redoubt.client(WEST).create_secret(Name="kept", SecretString="x")
    # The headless shell would not do, because it sends other headers than a user's browser.
    settings = {"ENDPOINT": redoubt.endpoint, **chromium_settings("chromium"),
                "LINK": command(redoubt, WEST, "console", "--endpoint", redoubt.endpoint).strip()}
    folder, node = installed_client("browser")
    done = subprocess.run([node, "origins.mjs"], cwd=folder, env={**os.environ, **settings}, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, timeout=300)
    assert done.returncode == 0 and done.stdout.endswith("ok\n"), done.stdout
    assert names(redoubt, WEST) == ["kept"]


# The control API's transport

def test_bad_control_calls_get_json_errors(redoubt):
    for method, path, body, status, words in [
            ("POST", "/_redoubt/rest", None, 404, '"rest".*reset'), ("GET", "/_redoubt", None, 404, "health"),
            ("POST", '/_redoubt/"\\' + "x" * 4000, None, 404, "no verb"), ("GET", "/_redoubt/reset", None, 405, "POST"),
            ("POST", "/_redoubt/health", None, 405, "GET"), ("POST", "/_redoubt/faults?kill=x", None, 400, "no query"),
            ("POST", "/_redoubt/faults", "kill=x", 400, "JSON object"), ("POST", "/_redoubt/faults", "[]", 400, "JSON object"),
            ("POST", "/_redoubt/faults", " " * 2 ** 20 + "{}", 400, "at most 1048576")]:
        answer = send(redoubt.endpoint, method, path, body)
        assert answer[0] == status and re.search(words, json.loads(answer[1])["error"]), answer
    assert send(redoubt.endpoint, "HEAD", "/_redoubt/health") == (200, b"")


@contextlib.contextmanager
def waiting_calls_in_all_slots(redoubt):
    url = urllib.parse.urlsplit(redoubt.endpoint)
    body = json.dumps({"until": "ready", "region": EAST, "timeout": "5m"})
    redoubt.pause(EAST)
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(socket.create_connection((url.hostname, url.port))) for _ in range(65)]
        for client in clients:
            client.sendall(f"POST /_redoubt/wait HTTP/1.1\r\nHost: h\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())
        refused, = select.select(clients, [], [], 30)[0]
        assert refused.recv(4096).startswith(b"HTTP/1.1 503")
        assert b"64 control calls" in send(redoubt.endpoint, "POST", "/_redoubt/faults")[1]
        yield


def test_a_client_that_leaves_cancels_its_call(redoubt):
    with waiting_calls_in_all_slots(redoubt):
        pass
    eventually(lambda: send(redoubt.endpoint, "POST", "/_redoubt/faults")[0] == 200, what="a free slot")


def test_waiting_calls_do_not_keep_a_reset_out(redoubt):
    with waiting_calls_in_all_slots(redoubt):
        redoubt.reset()
        assert names(redoubt, EAST) == []


def test_stopping_ends_waiting_requests():
    with concurrent.futures.ThreadPoolExecutor() as pool, Redoubt.launch(regions=[EAST]) as instance:
        instance.pause(EAST)
        held = pool.submit(names, instance, EAST)
        wait_for_arrival(instance, "ListSecrets")
        with within(5, "the stop"):
            instance.close()
        assert_dead(held.result)
        assert instance.process._child.returncode == 0, instance.process.output()


# Outside test mode

def test_only_test_mode_has_the_control_api():
    """The node of a plain `redoubt dev` is a `redoubt server` with [node] faults, the most permissive setting."""
    with Dev(regions=[EAST]) as dev:
        dev.start()
        dev.client(EAST).create_secret(Name="kept", SecretString="x")
        for method, verb in (("GET", "health"), ("POST", "reset"), ("POST", "clock")):
            status, body = send(dev.endpoint(EAST), method, f"/_redoubt/{verb}")
            assert status in (400, 404, 405) and b'"ready"' not in body
        assert dev.client(EAST).get_secret_value(SecretId="kept")["SecretString"] == "x"

        # A server believes no relay.
        body, headers = signed(dev.endpoint(EAST), EAST, "ListSecrets", key=(dev.env()["AWS_ACCESS_KEY_ID"], dev.env()["AWS_SECRET_ACCESS_KEY"]))
        assert send(dev.endpoint(EAST), "POST", "/", body, {**headers, "X-Redoubt-Relayed-For": "http 192.0.2.7:1"}, source="127.0.0.8")[0] == 200
        assert recorded_clients(dev.folder / EAST) == ["127.0.0.8"]

        config = dev.folder / EAST / "redoubt.conf"
        for arguments, words in ((["dev-node"], "only `redoubt dev --test`"), (["server", "--test", "--config", config], "--test")):
            done = subprocess.run([BINARY, *arguments], capture_output=True, text=True, timeout=30)
            assert done.returncode != 0 and words in done.stderr
    reference = subprocess.run([BINARY, "config", "reference"], capture_output=True, text=True, check=True).stdout
    assert "[api]" in reference and not re.search(r"_redoubt|control API|--test|test mode", reference)
