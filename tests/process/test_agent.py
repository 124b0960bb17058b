"""`redoubt agent` (docs/systemd.md). The tests play systemd's part; test_agent_systemd.py has the real systemd."""
import array
import contextlib
import json
import os
import secrets
import socket
import subprocess

import pytest

import evidence
from app_commands import refusal, run, without
from cluster import BINARY, WAIT_SECONDS, Cluster, eventually, wait_in_sync
from enrolment import Host, invite

EAST, WEST = "us-east-1", "eu-west-1"
REFUSED = object()
# The agent calls `show --property=... -- UNIT` and `try-restart --no-block -- UNIT`.
SYSTEMCTL = """#!/bin/sh
cd "$(dirname "$0")"
echo "$1 $4" >>calls
[ "$1" != show ] || exec cat "$4"
[ ! -e refuses ]
"""


def read_all(connection):
    with connection, connection.makefile("rb") as stream:
        data = stream.read()
    return REFUSED if len(data) > 2**20 else data


class Agent(contextlib.AbstractContextManager):
    def __init__(self, env, *options):
        self.folder = evidence.create("agent-")  # a socket's path must be short
        self.env = {**without(env, "REDOUBT_ENDPOINTS", "NOTIFY_SOCKET"), "REDOUBT_MACHINE_DIR": str(self.folder / "machine"),
                    "NOTIFY_SOCKET": str(self.folder / "notify")}
        self.command = [BINARY, "agent", "--socket", self.folder / "secrets", "--state", self.folder / "state", "--systemctl",
                        self.folder / "systemctl", "--restart-interval", "0", "--settle", "0", *options]
        (self.folder / "systemctl").write_text(SYSTEMCTL)
        (self.folder / "systemctl").chmod(0o700)
        (self.folder / "calls").touch()
        self.process = None

    def __enter__(self):
        return self.start()

    def start(self, stored=None):
        """`stored` is a connection that the agent inherits, as from systemd's store of descriptors."""
        wrapper = ["sh", "-c", 'LISTEN_PID=$$ LISTEN_FDS=1 exec "$@" 3<&0 </dev/null', "sh"] if stored else []
        with open(self.folder / "log", "w", encoding="utf-8") as log:
            self.process = subprocess.Popen([*wrapper, *self.command], env=self.env, stdin=stored or subprocess.DEVNULL, stderr=log)
        if not stored:
            self.logs("The agent is ready.")
        return self

    def kill(self):
        self.process.kill()
        self.process.wait()

    def __exit__(self, *_):
        self.process.terminate()
        try:
            assert self.process.wait(WAIT_SECONDS) == 0, self.log()
        finally:
            print(self.log())
            self.kill()
            evidence.discard(self.folder)

    def log(self):
        return (self.folder / "log").read_text()

    def logs(self, text):
        eventually(lambda: text in self.log(), what=text)

    def connect(self, address, name="secrets"):
        connection = socket.socket(socket.AF_UNIX)
        connection.settimeout(WAIT_SECONDS)
        if address:
            connection.bind(f"\0{secrets.token_hex(8)}{address}")
        connection.connect(str(self.folder / name))
        connection.shutdown(socket.SHUT_WR)
        return connection

    def set_state(self, unit, state="active"):
        """Gives the unit a new invocation."""
        (self.folder / "next").write_text(f"ActiveState={state}\nInvocationID={secrets.token_hex(16)}\n")
        (self.folder / "next").rename(self.folder / unit)

    def load(self, unit, *names, once=()):
        """Starts the unit, and returns its credentials."""
        self.set_state(unit)
        return [read_all(self.connect(f"/unit/{unit}/{name}", "secrets-once" if name in once else "secrets")) for name in (*names, *once)]

    def restarts(self, unit):
        return (self.folder / "calls").read_text().splitlines().count(f"try-restart {unit}")

    def remembered(self):
        return set(json.loads((self.folder / "state/deliveries.json").read_text())["units"])

    def settle(self, api):
        """Returns when the agent has handled all earlier changes: it checks units in the order in which they became due."""
        name = secrets.token_hex(4)
        api.create_secret(Name=name, SecretString="1")
        self.load(f"{name}.service", name)
        api.put_secret_value(SecretId=name, SecretString="2")
        eventually(lambda: self.restarts(f"{name}.service"))


@pytest.fixture(scope="module")
def region():
    with Cluster([EAST]) as cluster:
        yield cluster.start()


@pytest.fixture(scope="module")
def api(region):
    return region.client(EAST)


@pytest.fixture
def agent(region):
    with Agent(region.environment(), "--alias", "short=kinds/json#a/b:c") as running:
        yield running


def test_values_are_served_exactly_and_are_not_stored(agent, api):
    largest = os.urandom(65536)
    api.create_secret(Name="kinds/binary", SecretBinary=largest)
    api.create_secret(Name="kinds/json", SecretString=json.dumps({"password": "canary é\n", "a~b": "tilde", "a/b:c": "alias", "empty": ""}))
    assert agent.load(r"web@a\x2db.service", "kinds~binary", "kinds~json#password", "kinds~json#a~b", "short", "kinds~json#empty") == [
        largest, "canary é\n".encode(), b"tilde", b"alias", b""]
    assert [path for path in agent.folder.rglob("*") if path.is_file() and b"canary" in path.read_bytes()] == []
    assert {(agent.folder / name).stat().st_mode & 0o777 for name in ("secrets", "secrets-once", "state/deliveries.json")} == {0o600}


def test_two_changes_in_a_row_cause_one_restart(region, api):
    for name in ("pair/certificate", "pair/key"):
        api.create_secret(Name=name, SecretString="old")
    with Agent(region.environment(), "--settle", "8s") as agent:
        agent.load("web.service", "pair~certificate", "pair~key")
        agent.settle(api)
        api.put_secret_value(SecretId="pair/certificate", SecretString="new")
        agent.settle(api)  # a unit with one secret does not wait
        assert agent.restarts("web.service") == 0
        api.put_secret_value(SecretId="pair/key", SecretString="new")
        eventually(lambda: agent.restarts("web.service"))
        assert agent.load("web.service", "pair~certificate", "pair~key") == [b"new", b"new"]
        agent.settle(api)
        assert agent.restarts("web.service") == 1


def test_failures_are_refused_with_a_reason(agent, api):
    api.create_secret(Name="plain", SecretString='{"a": 1}')
    for name, reason in (("missing", "cannot read missing: Secrets Manager can't find"), ("plain#b", ""),
                         ("no name", "'no name' is not a secret's name")):
        assert agent.load("web.service", name) == [REFUSED]
        agent.logs(f"web.service cannot start without the credential {name}: {reason}")
    for address in (None, "/unit/*.service/plain", "/unit/web.service/", "/unit/web.service/a/plain",
                    "/user/web.service/plain", "/unit/web.service/plain\n"):
        assert read_all(agent.connect(address)) is REFUSED
    assert agent.log().count("only for systemd's LoadCredential=") == 6


@pytest.mark.skipif(os.geteuid() != 0, reason="needs a second user")
def test_other_users_get_nothing_even_if_the_socket_is_open(agent, api):
    api.create_secret(Name="guarded", SecretString="1")
    agent.folder.chmod(0o711)
    (agent.folder / "secrets").chmod(0o666)
    os.seteuid(65534)
    try:
        connection = agent.connect("/unit/web.service/guarded")
    finally:
        os.seteuid(0)
    assert read_all(connection) == b""
    agent.logs("a user other than root")


def test_only_a_real_change_restarts_a_running_unit(agent, api):
    def put(password, note):
        api.put_secret_value(SecretId="app/db", SecretString=json.dumps({"password": password, "note": note}))
    api.create_secret(Name="app/db", SecretString='{"password": "1"}')
    for unit in ("web", "stopped", "edited"):
        agent.load(f"{unit}.service", "app~db#password")
    assert agent.load("job.service", once=["app~db#password"]) == [b"1"]
    put("1", "another key")
    agent.settle(api)
    assert agent.restarts("web.service") == 0
    agent.set_state("stopped.service", "inactive")
    agent.set_state("edited.service")  # it has started again without the credential
    put("2", "another key")
    eventually(lambda: agent.restarts("web.service"))
    assert agent.load("web.service", "app~db#password") == [b"2"]
    agent.settle(api)
    assert [agent.restarts(f"{unit}.service") for unit in ("web", "stopped", "edited", "job")] == [1, 0, 0, 0]
    assert not agent.remembered() & {"stopped.service", "edited.service"}


def test_a_restart_happens_only_when_all_credentials_can_be_read(agent, api):
    for name in ("first", "second"):
        api.create_secret(Name=name, SecretString="1")
    agent.load("web.service", "first", once=["second"])
    api.delete_secret(SecretId="second")
    api.put_secret_value(SecretId="first", SecretString="2")
    agent.logs("web.service keeps running with its present credentials, and the agent will try again: cannot read second")
    assert agent.restarts("web.service") == 0
    api.restore_secret(SecretId="second")
    eventually(lambda: agent.restarts("web.service"))
    # The unit has been stopped by now, so a new failure must not keep it from starting. The values serve all commands of one start.
    api.delete_secret(SecretId="second")
    assert agent.load("web.service", "first", once=["second", "second"]) == [b"2", b"1", b"1"]
    assert agent.load("web.service", once=["second"]) == [REFUSED]


def test_two_values_within_one_start_cause_a_restart(agent, api):
    api.create_secret(Name="midway", SecretString="1")
    agent.load("web.service", "midway")
    (agent.folder / "refuses").touch()
    api.put_secret_value(SecretId="midway", SecretString="2")
    agent.logs("systemctl try-restart")
    assert read_all(agent.connect("/unit/web.service/midway")) == b"2"
    agent.kill()
    before = agent.restarts("web.service")
    agent.start()
    eventually(lambda: agent.restarts("web.service") > before)


@pytest.mark.slow
def test_a_restart_is_repeated_for_a_unit_that_was_still_starting(agent, api):
    """Some versions of systemd ignore try-restart while a unit is activating."""
    api.create_secret(Name="slow", SecretString='{"password": "1", "empty": ""}')
    agent.load("web.service", "slow#password", "slow#empty")
    state = agent.folder / "web.service"
    (agent.folder / "next").write_text(state.read_text().replace("=active", "=activating"))
    (agent.folder / "next").rename(state)
    api.put_secret_value(SecretId="slow", SecretString='{"password": "2", "empty": ""}')
    eventually(lambda: agent.restarts("web.service") >= 2)
    assert agent.load("web.service", "slow#password", "slow#empty") == [b"2", b""]


@pytest.mark.slow
def test_the_agent_follows_its_machine_through_new_endpoints_and_a_revocation(tmp_path):
    with Cluster([EAST, WEST]) as cluster:
        east = cluster.start().client(EAST)
        east.create_secret(Name="both", SecretString="1", AddReplicaRegions=[{"Region": WEST}])
        wait_in_sync(east, "both", [WEST])
        admin = {**without(os.environ, "AWS_"), "REDOUBT_CONFIG": str(cluster.config(EAST))}
        host = Host(tmp_path).enrol(invite(admin, "web1", "--secret", "both"))
        agent = Agent(host.env, "--timeout", "10s")
        agent.env["REDOUBT_MACHINE_DIR"] = str(host.folder)
        with agent:
            assert agent.load("web.service", "both") == [b"1"]
            run(admin, "machine", "revoke", "web1")
            east.put_secret_value(SecretId="both", SecretString="2")
            assert agent.load("other.service", "both") == [REFUSED]
            agent.logs("The machine was revoked")
            assert agent.restarts("web.service") == 0
            host.enrol(invite(admin, "web1"))
            eventually(lambda: agent.restarts("web.service"), 90)

            host.set_endpoints(f"{EAST}={cluster.endpoint(EAST)}")
            assert agent.load("other.service", "both") == [b"2"]
            eventually(lambda: host.run("machine", "renew") and len(host.settings()["endpoints"]) == 2)
            eventually(lambda: subprocess.run([BINARY, "machine", "status"], env=host.env, capture_output=True).returncode == 0)
            wait_in_sync(east, "both", [WEST])
            cluster.kill(EAST)
            assert agent.load("other.service", "both") == [b"2"]


def test_changes_during_the_agents_absence_are_noticed(agent, api):
    for name in ("changes", "stays"):
        api.create_secret(Name=name, SecretString="1")
        agent.load(f"{name}.service", name)
    agent.kill()
    api.put_secret_value(SecretId="changes", SecretString="2")
    agent.start().settle(api)
    assert agent.restarts("changes.service") and not agent.restarts("stays.service")
    agent.kill()
    (agent.folder / "state/deliveries.json").write_text("{")
    assert agent.start().load("stays.service", "stays") == [b"1"]
    agent.logs("deliveries.json is damaged")


def test_a_waiting_unit_never_gets_an_empty_credential(region):
    with socket.create_server(("127.0.0.1", 0)) as silent, socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as notify:
        with Agent(region.environment(), "--endpoint", f"http://127.0.0.1:{silent.getsockname()[1]}") as agent:
            def request():
                connection = agent.connect("/unit/web.service/a")
                while not (message := notify.recvmsg(256, socket.CMSG_SPACE(4)))[0].startswith(b"FDSTORE=1"):
                    pass
                return connection, socket.socket(fileno=array.array("i", message[1][0][2])[0])
            notify.bind(agent.env["NOTIFY_SOCKET"])
            notify.settimeout(WAIT_SECONDS)
            connection, stored = request()
            agent.kill()
            with stored:
                agent.start(stored)
                assert read_all(connection) is REFUSED
            agent.logs("the agent was killed before it had answered")
            agent.logs("The agent is ready.")
            connection, stored = request()
            agent.process.terminate()
            with stored:
                assert read_all(connection) is REFUSED
            assert agent.process.wait(WAIT_SECONDS) == 0


def test_wrong_usage(region):
    env = region.environment()
    for alias, reason in (("a", "is not NAME=SECRET"), ("a/b=c", "is not NAME=SECRET"), ("a=b c", "not a secret's name"),
                          (f"a=arn:aws:secretsmanager:{WEST}:123456789012:secret:b-AbCdEf", f"needs --region {WEST}")):
        assert reason in refusal(env, "agent", "--alias", alias, status=2)
    assert "given twice" in refusal(env, "agent", "--alias", "a=b", "--alias", "a=c", status=2)
    assert "the agent has no socket" in refusal(env, "agent")


@pytest.mark.slow
def test_a_refused_restart_is_retried(region, api):
    api.create_secret(Name="often", SecretString="1")
    with Agent(region.environment()) as agent:
        agent.load("web.service", "often")
        (agent.folder / "refuses").touch()
        api.put_secret_value(SecretId="often", SecretString="2")
        agent.logs("systemctl try-restart")
        (agent.folder / "refuses").unlink()
        eventually(lambda: agent.restarts("web.service") >= 2)


@pytest.mark.slow
def test_more_units_than_workers_start_at_once(agent, api):
    api.create_secret(Name="crowd", SecretString="1")
    units = [f"unit{i}.service" for i in range(100)]
    for unit in units:
        agent.set_state(unit)
    assert [read_all(connection) for connection in [agent.connect(f"/unit/{unit}/crowd") for unit in units]] == [b"1"] * len(units)
    api.put_secret_value(SecretId="crowd", SecretString="2")
    eventually(lambda: all(agent.restarts(unit) for unit in units), every=0.5)


@pytest.mark.slow
def test_more_secrets_than_the_feed_takes_are_polled(agent, api):
    names = [f"many{i}" for i in range(257)]
    for name in names:
        api.create_secret(Name=name, SecretString="1")
    assert agent.load("web.service", *names) == [b"1"] * len(names)
    agent.kill()
    agent.start().settle(api)
    api.put_secret_value(SecretId=names[-1], SecretString="2")
    eventually(lambda: agent.restarts("web.service"), 60)


@pytest.mark.slow
def test_a_lagging_replica_restarts_nothing_and_a_promoted_one_is_followed():
    with Cluster([EAST, WEST]) as cluster:
        east, west = cluster.start().client(EAST), cluster.client(WEST)
        east.create_secret(Name="both", SecretString="1", AddReplicaRegions=[{"Region": WEST}])
        wait_in_sync(east, "both", [WEST])
        cluster.kill(WEST)
        east.put_secret_value(SecretId="both", SecretString="2")
        with Agent(cluster.environment(), "--endpoint", f"{EAST}={cluster.endpoint(EAST)},{WEST}={cluster.endpoint(WEST)}") as agent:
            assert agent.load("web.service", "both") == [b"2"]
            agent.settle(east)
            cluster.kill(EAST)
            cluster.start(WEST)
            agent.kill()
            agent.start().logs("another region has only an older version")
            assert agent.restarts("web.service") == 0
            west.stop_replication_to_replica(SecretId="both")
            west.put_secret_value(SecretId="both", SecretString="3")
            eventually(lambda: agent.restarts("web.service"), 90)
            assert agent.load("web.service", "both") == [b"3"]


def test_a_restart_is_requested_once_for_one_value(agent, api):
    api.create_secret(Name="once", SecretString="1")
    agent.load("slow.service", "once")
    api.put_secret_value(SecretId="once", SecretString="2")
    eventually(lambda: agent.restarts("slow.service"))
    agent.settle(api)  # a new watch makes the agent check the unit again, which is still stopping
    assert agent.restarts("slow.service") == 1
    api.put_secret_value(SecretId="once", SecretString="3")
    eventually(lambda: agent.restarts("slow.service") == 2)
