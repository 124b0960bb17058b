"""Commands with several endpoints (docs/secret-commands.md#several-endpoints)."""
import contextlib
import http.client
import http.server
import json
import subprocess
import threading

import pytest

from administrator import make_user
from app_commands import refusal, run, without
from cluster import ACCOUNT, BINARY, Cluster, eventually, wait_in_sync
from test_agent import REFUSED, Agent
from timing import within

EAST, WEST = "us-east-1", "eu-west-1"


@pytest.fixture(scope="module")
def regions():
    with Cluster([EAST, WEST]) as cluster:
        cluster.start()
        cluster.arn = cluster.client(EAST).create_secret(Name="both", SecretString="1", AddReplicaRegions=[{"Region": WEST}])["ARN"]
        wait_in_sync(cluster.client(EAST), "both", [WEST])
        yield cluster


def listing(regions, *endpoints):
    return {**without(regions.environment(), "AWS_ENDPOINT"), "REDOUBT_ENDPOINTS": ",".join(endpoints)}


@contextlib.contextmanager
def flawed(regions, flaw):
    """Yields the URL of a flawed node of EAST, and the operations that it receives.

    The node is "sealed", or it carries a request out and then answers "503" or "loses" the response."""
    operations = []

    class Handler(http.server.BaseHTTPRequestHandler):
        def reply(self, status, document):
            self.send_response(status)
            self.end_headers()
            self.wfile.write(json.dumps(document).encode())

        def do_GET(self):
            self.reply(503 if flaw == "sealed" else 200, {"region": EAST})

        def do_POST(self):
            operations.append(self.headers.get("X-Amz-Target", ".STS").split(".")[1])
            with contextlib.closing(http.client.HTTPConnection(regions.endpoint(EAST).split("/")[2], timeout=30)) as node:
                node.request("POST", "/", self.rfile.read(int(self.headers["Content-Length"])), dict(self.headers))
                node.getresponse().read()
            if flaw != "loses":
                self.reply(503, {"__type": "ServiceUnavailable", "message": "Try again."})

        def log_message(self, *arguments):
            pass

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}", operations
        finally:
            server.shutdown()


@pytest.mark.parametrize("flaw", ["sealed", "503", "loses"])
def test_a_repeated_write_makes_one_version(regions, nowhere, flaw):
    east = regions.client(EAST)
    with flawed(regions, flaw) as (url, operations):
        env = listing(regions, nowhere, url, regions.endpoint(EAST))
        run(env, "secret", "put", flaw, data=b'{"a": "1"}')
        assert operations == ([] if flaw == "sealed" else ["PutSecretValue"]), "CreateSecret goes to the endpoint that has answered"
        run(env, "secret", "put", flaw, data=b'{"a": "2"}')
        assert run(env, "secret", "get", f"{flaw}#a").stdout == b"2"
    assert len(east.list_secret_version_ids(SecretId=flaw, IncludeDeprecated=True)["Versions"]) == 2


def test_a_refusal_and_a_deletion_are_not_repeated(regions):
    regions.client(EAST).create_secret(Name="doomed", SecretString="1")
    with flawed(regions, "loses") as (url, operations):
        assert "can't find" in refusal(listing(regions, regions.endpoint(EAST), url), "secret", "get", "missing") and operations == []
        assert "may have been carried out" in refusal(listing(regions, url, regions.endpoint(EAST)), "secret", "delete", "doomed")
        assert operations == ["DeleteSecret"]


def test_the_region_comes_from_the_first_endpoint_and_any_endpoint_serves_it(regions, nowhere):
    regions.client(WEST).create_secret(Name="west", SecretString="w")
    env = without(listing(regions, regions.endpoint(WEST), regions.endpoint(EAST)), "AWS_DEFAULT_REGION")
    assert run(env, "secret", "get", "west").stdout == b"w"
    assert run(env, "secret", "get", "west", "--endpoint", f"{WEST}={nowhere}", "--endpoint", regions.endpoint(EAST)).stdout == b"w"
    assert json.loads(run(env, "secret", "get", regions.arn, "--json").stdout)["ARN"] == regions.arn


def test_a_guessed_region_is_named_and_never_written(regions, nowhere):
    west = regions.client(WEST)
    arn = west.create_secret(Name="namesake", SecretString='{"a": "west"}')["ARN"]
    env = {**without(listing(regions, nowhere, regions.endpoint(WEST)), "AWS_DEFAULT_REGION"), "VISUAL": "sed -i s/west/lost/"}
    done = run(env, "secret", "get", "both")
    assert done.stdout == b"1" and WEST.encode() in done.stderr
    assert f"use --region {WEST}" in refusal(env, "secret", "get", "namesake#a", "--timeout", "2")
    assert run(env, "secret", "get", "namesake#a", "--region", WEST).stdout == b"west"
    for words in ("put new", "put namesake", "put namesake#a", "edit namesake", "delete namesake", "delete namesake --without-recovery"):
        assert "use --region" in refusal(env, "secret", *words.split(), data=b"lost"), words
    assert west.get_secret_value(SecretId=arn)["SecretString"] == '{"a": "west"}'
    run(env, "secret", "put", f"{arn}#a", data=b"named")
    assert run(env, "secret", "get", f"{arn}#a").stderr == b""


def test_a_replica_is_not_mistaken_for_a_concurrent_change(regions):
    regions.client(EAST).create_secret(Name="object", SecretString='{"a": "1"}', AddReplicaRegions=[{"Region": WEST}])
    wait_in_sync(regions.client(EAST), "object", [WEST])
    message = refusal(listing(regions, regions.endpoint(WEST)), "secret", "put", "object#a", "--region", WEST, data=b"2")
    assert "replica" in message and "somebody else" not in message


def test_a_role_is_assumed_at_the_endpoint_that_works(regions, nowhere, tmp_path):
    iam = regions.client(EAST, service="iam")
    user = iam.create_user(UserName="app")["User"]["Arn"]
    key = iam.create_access_key(UserName="app")["AccessKey"]
    trust = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"AWS": user}}]}
    iam.create_role(RoleName="reader", AssumeRolePolicyDocument=json.dumps(trust))
    iam.attach_role_policy(RoleName="reader", PolicyArn="arn:aws:iam::aws:policy/SecretsManagerReadWrite")
    with flawed(regions, "503") as (url, operations):
        (tmp_path / "config").write_text(f"[profile app]\nrole_arn = arn:aws:iam::{ACCOUNT}:role/reader\nsource_profile = app\n"
                                         f"endpoint_url = {nowhere}\n"
                                         f"aws_access_key_id = {key['AccessKeyId']}\naws_secret_access_key = {key['SecretAccessKey']}\n")
        env = {**listing(regions, url, regions.endpoint(EAST)), "AWS_CONFIG_FILE": str(tmp_path / "config")}
        assert run(env, "secret", "get", "both", "--profile", "app", "--timeout", "60").stdout == b"1" and set(operations) == {"STS"}


def test_an_administrative_command_takes_a_node_of_its_region(regions, nowhere):
    env = listing(regions, nowhere, regions.endpoint(WEST), regions.endpoint(EAST))
    assert json.loads(run(env, "console", "--json").stdout)["url"].startswith(regions.endpoint(EAST))
    assert "exactly one URL" in refusal(env, "key", "seal")


@pytest.mark.slow
def test_a_paused_region_costs_a_bounded_time(regions):
    env = listing(regions, regions.endpoint(EAST), regions.endpoint(WEST))
    regions.pause(EAST)
    try:
        with within(10, "reading while the region is paused"):
            assert run(env, "secret", "get", "both").stdout == b"1"
        with within(4, "giving up", at_least=1.5):
            assert "no answer in time" in refusal(env, "secret", "get", "both", "--endpoint", regions.endpoint(EAST), "--timeout", "2")
    finally:
        regions.resume(EAST)


def test_reads_fall_back_to_a_replica_and_writes_do_not(regions):
    env = listing(regions, regions.endpoint(EAST), regions.endpoint(WEST))
    regions.kill(EAST)
    for name in ("both", regions.arn):
        done = run(env, "secret", "get", name)
        assert done.stdout == b"1" and WEST.encode() in done.stderr
    assert b"AWSCURRENT" in run(env, "secret", "history", "both").stdout
    message = refusal(env, "secret", "get", "only-east", "--timeout", "1")
    assert "cannot connect" in message and f"{WEST} has no such secret" in message
    assert "all endpoints have failed" in refusal(env, "secret", "put", "stray", "--timeout", "1", data=b"1")
    assert "stray" not in [row["Name"] for row in regions.client(WEST).list_secrets()["SecretList"]]


def test_a_single_region_needs_no_name(nowhere):
    with Cluster([EAST]) as cluster:
        cluster.start().client(EAST).create_secret(Name="only", SecretString="1")
        assert run(without(listing(cluster, nowhere, cluster.endpoint(EAST)), "AWS_DEFAULT_REGION"), "secret", "get", "only").stdout == b"1"


@pytest.fixture(scope="module")
def lost():
    """EAST is lost. WEST has secrets of every kind of kinship with it, and a user who may only call GetSecretValue."""
    with Cluster([EAST, WEST]) as cluster:
        east, west = cluster.start().client(EAST), cluster.client(WEST)
        allowed = {"Version": "2012-10-17", "Statement": {"Effect": "Allow", "Action": "secretsmanager:GetSecretValue", "Resource": "*"}}
        key = make_user(cluster.config(EAST), ACCOUNT, "reader", {"read": allowed})
        for name in ("replica", "promoted", "independent"):
            east.create_secret(Name=name, SecretString="east", AddReplicaRegions=[{"Region": WEST}])
            wait_in_sync(east, name, [WEST])
        for name in ("namesake", "blocked"):
            east.create_secret(Name=name, SecretString="east")
        west.create_secret(Name="namesake", SecretString="unrelated")
        for name, value in (("primary", "west"), ("blocked", "unrelated")):
            west.create_secret(Name=name, SecretString=value, AddReplicaRegions=[{"Region": EAST}])
        wait_in_sync(west, "primary", [EAST])
        west.stop_replication_to_replica(SecretId="independent")
        west.put_secret_value(SecretId="independent", SecretString="unrelated")
        cluster.root = listing(cluster, f"{EAST}={cluster.endpoint(EAST)}", f"{WEST}={cluster.endpoint(WEST)}")
        cluster.reader = {**cluster.root, "AWS_ACCESS_KEY_ID": key[0], "AWS_SECRET_ACCESS_KEY": key[1]}
        probe = cluster.client(WEST, access_key=key[0], secret_key=key[1])
        probe.meta.events.register("before-sign", lambda request, **_: request.headers.add_header("x-redoubt-same-as", EAST))

        def is_settled():
            """WEST knows the user, and has told EAST of the promotion."""
            try:
                probe.get_secret_value(SecretId="independent")
            except probe.exceptions.ClientError as error:
                return error.response["Error"]["Code"] == "ResourceNotFoundException"
            return False
        eventually(is_settled, what="a promoted secret that counts as independent")
        cluster.kill(EAST)
        west.stop_replication_to_replica(SecretId="promoted")
        west.put_secret_value(SecretId="promoted", SecretString="west")
        yield cluster


@pytest.mark.parametrize("name, value", [("replica", b"east"), ("primary", b"west"), ("promoted", b"west")])
def test_a_limited_user_falls_back_to_the_same_secret(lost, name, value):
    assert run(lost.reader, "run", "--env", f"PW={name}", "--", "printenv", "PW").stdout == value + b"\n"


@pytest.mark.parametrize("name", ["namesake", "blocked", "independent"])
def test_no_program_starts_with_an_unrelated_secret(lost, name):
    for options in ((), ("--watch",)):
        done = subprocess.run([BINARY, "run", "--timeout", "2", *options, "--env", f"PW={name}", "--", "printenv", "PW"], env=lost.reader,
                              capture_output=True, text=True, timeout=60)
        assert done.returncode != 0 and done.stdout == "" and f"--region {WEST}" in done.stderr, done
    assert run(lost.reader, "secret", "get", name, "--region", WEST).stdout == b"unrelated"


def test_no_other_command_takes_an_unrelated_secret(lost):
    for words in ("get namesake", f"get arn:aws:secretsmanager:{EAST}:{ACCOUNT}:secret:namesake", "show namesake", "history namesake", "list"):
        assert "all endpoints have failed" in refusal(lost.root, "secret", *words.split(), "--timeout", "1"), words
    with Agent(lost.reader, "--endpoint", lost.reader["REDOUBT_ENDPOINTS"], "--timeout", "2") as agent:
        assert agent.load("a.service", "replica", "namesake") == [b"east", REFUSED]
    cursor = json.loads(run(lost.root, "secret", "watch", "namesake", "--region", WEST, "--once", "--json", "--cursor", "0").stdout)["cursor"]
    lost.client(WEST).put_secret_value(SecretId="namesake", SecretString="unrelated")
    assert run(lost.root, "secret", "watch", "namesake", "--once", "--cursor", cursor).stdout == b"Reset\n"


@pytest.mark.slow
def test_a_failover_group_is_written_after_its_primary_is_lost():
    with Cluster([EAST, WEST]) as cluster:
        cluster.start()
        env = listing(cluster, cluster.endpoint(EAST), cluster.endpoint(WEST))
        run(env, "failover-group", "create", "all", "--prefix", "app/", "--regions", f"{EAST},{WEST}", "--account", ACCOUNT)
        run(env, "secret", "put", "app/db#a", data=b"1")
        eventually(lambda: cluster.client(WEST).list_secrets()["SecretList"])
        cluster.kill(EAST)
        done = run(env, "secret", "get", "app/db#a")
        assert done.stdout == b"1" and b"did not answer" not in done.stderr, "a member answers, and no replica"
        unnamed = without(env, "AWS_DEFAULT_REGION")
        assert run(unnamed, "secret", "get", "app/db#a").stdout == b"1", "all regions are members, so the region need not be known"
        run({**env, "AWS_DEFAULT_REGION": WEST}, "failover", "--to", WEST, "--group", "all", "--accept-data-loss")
        run(env, "secret", "put", "app/db#b", data=b"2")
        assert json.loads(run(env, "secret", "get", "app/db").stdout) == {"a": "1", "b": "2"}
