"""SIGHUP on running servers: every setting that the reference marks for a reload takes effect, the others wait, and a broken file changes nothing."""
import concurrent.futures
import json
import re
import shutil
import signal
import socket
import ssl
import subprocess
import threading

import botocore.exceptions
import pytest

import certificates
import logins
import test_settings
from administrator import ask, error_of
from clock import Clock
from cluster import ACCOUNT, BINARY, DOOR_OFFSETS, Cluster, eventually, statuses, wait_in_sync
from settings import edit, reference
from test_listing import Caller
from test_tls_clients import TlsCluster

EAST, WEST = "us-east-1", "eu-west-1"
OTHER = "210987654321"
NEW_KEY = ("AKIANEWNEWNEWNEWNEW1", "a-secret-that-no-log-may-show")
# No test makes half a million secrets: tests/unit/server/config/settings.c follows this quota into the command.
PROVEN = {"[quotas] secrets"}


def proves(*names):
    PROVEN.update(names)
    return lambda test: test


def events(cluster):
    """The log so far, in either format."""
    lines = cluster.log_path(EAST).read_text().split("\n")[:-1]
    return [json.loads(line) if line.startswith("{") else {key: value.strip('"') for key, value in re.findall(r'(\w+)=("(?:\\.|[^"])*"|\S+)', line)}
            for line in lines]


def send(cluster, number, ends):
    """Sends a signal, and returns the log from there to one of these events."""
    seen = len(events(cluster))
    cluster.processes[EAST].send_signal(number)
    eventually(lambda: named(events(cluster)[seen:], *ends), 60, what=f"one of {ends}")
    return events(cluster)[seen:]


def reload(cluster, **sections):
    edit(cluster.config(EAST), **sections)
    said = send(cluster, signal.SIGHUP, ["server.reloaded", "server.reload_refused"])
    assert named(said, "server.reloaded"), said
    return said


def refused_reload(cluster):
    """The problems that the server names."""
    said = send(cluster, signal.SIGHUP, ["server.reloaded", "server.reload_refused"])
    assert named(said, "server.reload_refused") and not named(said, "server.setting_changed"), said
    return "\n".join(event["error"] for event in named(said, "server.reload_problem"))


def named(said, *names):
    return [event for event in said if event.get("event") in names]


def settings_in(said, name):
    return [event["setting"] for event in named(said, name)]


def code_of(call, **arguments):
    try:
        call(**arguments)
    except botocore.exceptions.ClientError as error:
        return error.response["Error"]["Code"]
    return "OK"


def start(cluster, **options):
    for node in cluster.nodes_of():
        edit(cluster.config(node), node={"log_level": "info"})
    return cluster.start(**options)


@pytest.fixture(scope="module")
def regions():
    with Cluster(regions=(EAST, WEST)) as cluster:
        start(cluster).client(EAST).create_secret(Name="there", SecretString="v")
        yield cluster


@pytest.fixture
def two(regions):
    """The east's files are as they were after each test."""
    files = {path: path.read_text() for path in (regions.config(EAST), regions.data / "credentials")}
    yield regions
    for path, text in files.items():
        path.write_text(text)
    reload(regions)


def is_stale(client):
    return client.get_secret_value(SecretId="there")["ResponseMetadata"]["HTTPHeaders"].get("x-redoubt-consistency") == "stale"


def test_a_reload_says_what_it_took_and_what_waits(two):
    said = reload(two)
    assert named(said, "server.reload") and not named(said, "server.setting_changed", "server.setting_needs_restart", "server.credentials_changed")
    token = "token-in-a-url"
    changes = {"node": {"cache_mib": 64}, "api": {"forward": "false"}, "rotation": {"lambda_endpoint": f"http://127.0.0.1:1/{token}"},
               "peers": {"ap-south-1": "127.0.0.1:1"}}
    waiting = ["[node] cache_mib", "[rotation] lambda_endpoint", "[peers]"]
    said = reload(two, **changes)
    assert settings_in(said, "server.setting_changed") == ["[api] forward"]
    assert settings_in(said, "server.setting_needs_restart") == waiting
    assert [(event["changed"], event["need_restart"]) for event in named(said, "server.reloaded")] == [("1", "3")]
    said = reload(two)
    assert not named(said, "server.setting_changed") and settings_in(said, "server.setting_needs_restart") == waiting
    assert token not in two.log_path(EAST).read_text()


def test_a_broken_file_changes_nothing(two):
    path, client = two.config(EAST), two.client(EAST)
    edit(path, api={"consistency": "stale"})
    good = path.read_text()
    edit(path, api={"forwrad": "false"}, quotas={"tags": 1})
    problems = refused_reload(two)
    assert "did you mean [api] forward?" in problems and "[quotas] tags: must be a number" in problems
    path.write_text(good)
    (two.data / "credentials").write_text(f"{NEW_KEY[1]}\n")
    assert re.search(r"\[api\] credentials: .*, line 1: expected", refused_reload(two))
    path.unlink()
    assert "No such file" in refused_reload(two)
    assert not is_stale(client)
    assert NEW_KEY[1] not in two.log_path(EAST).read_text()


@proves("[node] log_level")
def test_log_level(two):
    def refusals_logged():
        seen = len(events(two))
        with socket.create_connection(("127.0.0.1", two.port), timeout=30) as connection:
            connection.sendall(b"no HTTP\r\n\r\n")
            assert connection.recv(4) == b"HTTP"
        return named(events(two)[seen:], "http.refused")
    assert not refusals_logged()
    reload(two, node={"log_level": "debug"})
    assert refusals_logged()
    reload(two, node={"log_level": "warn"})
    edit(two.config(EAST), node={"cache_mib": 64})
    assert not named(send(two, signal.SIGHUP, ["server.setting_needs_restart"]), "server.reload")


@proves("[node] log_format")
def test_log_format(two):
    reload(two, node={"log_format": "json"})
    last, = named(reload(two), "server.reloaded")
    assert {**last, "time": ""} == {"time": "", "level": "info", "origin": EAST, "event": "server.reloaded", "changed": 0, "need_restart": 0}
    with open(two.config(EAST), "a") as file:
        file.write('[node]\nx"\x1b\\\u2028' + "é" * 300 + " = 1\n")
    assert re.search(r'x"\x1b\\\u2028é+\.\.\.$', refused_reload(two))


@proves("[api] forward")
def test_forward(two):
    client = two.client(WEST, via=EAST)
    assert code_of(client.list_secrets) == "OK"
    reload(two, api={"forward": "false"})
    assert code_of(client.list_secrets) == "InvalidSignatureException"


@proves("[api] consistency")
def test_consistency(two):
    client = two.client(EAST)
    assert not is_stale(client)
    reload(two, api={"consistency": "stale"})
    assert is_stale(client)


@proves("[peer] overwrite")
def test_overwrite(two):
    east, west = two.client(EAST), two.client(WEST)
    replica = {"AddReplicaRegions": [{"Region": EAST}], "ForceOverwriteReplicaSecret": True}
    for name in "lost", "kept":
        east.create_secret(Name=name, SecretString="east")
    west.create_secret(Name="lost", SecretString="west", **replica)
    wait_in_sync(west, "lost", [EAST])
    reload(two, peer={"overwrite": "false"})
    west.create_secret(Name="kept", SecretString="west", **replica)
    eventually(lambda: statuses(west, "kept")[EAST][0] == "Failed")
    assert [east.get_secret_value(SecretId=name)["SecretString"] for name in ("lost", "kept")] == ["west", "east"]


@proves("[api] credentials")
def test_credentials(two):
    old, new = two.client(EAST), two.client(EAST, access_key=NEW_KEY[0], secret_key=NEW_KEY[1])
    assert code_of(new.list_secrets) == "UnrecognizedClientException"
    with open(two.data / "credentials", "a") as file:
        file.write(f"{' '.join(NEW_KEY)} {ACCOUNT}\n")
    assert named(reload(two), "server.credentials_changed")
    assert not named(reload(two), "server.credentials_changed")
    assert (code_of(old.list_secrets), code_of(new.list_secrets)) == ("OK", "OK")
    moved = two.folder / "moved-credentials"
    moved.touch(0o600)
    moved.write_text(f"{NEW_KEY[0]} another-secret {ACCOUNT}\n")
    reload(two, api={"credentials": moved})
    assert (code_of(old.list_secrets), code_of(new.list_secrets)) == ("UnrecognizedClientException", "InvalidSignatureException")
    assert code_of(two.client(EAST, access_key=NEW_KEY[0], secret_key="another-secret").list_secrets) == "OK"


@proves("[api] administrators")
def test_administrators(two):
    def allowed():
        answers = [ask(two.endpoint(EAST), "ListNodes", key) for key in ((two.access_key, two.secret_key), NEW_KEY)]
        assert all(answer[0] == 200 or error_of(answer) in ("AccessDeniedException", "UnrecognizedClientException") for answer in answers), answers
        return [answer[0] == 200 for answer in answers]
    assert allowed() == [True, False]
    with open(two.data / "credentials", "a") as file:
        file.write(f"{' '.join(NEW_KEY)} {OTHER}\n")
    reload(two)
    assert allowed() == [False, False]  # as after a start: a file of two accounts appoints neither
    reload(two, api={"administrators": OTHER})
    assert allowed() == [False, True]
    reload(two, api={"administrators": "-"})
    assert allowed() == [False, False]


def test_requests_go_on_during_reloads(two):
    client, done = two.client(EAST), threading.Event()
    keys = (two.data / "credentials").read_text()

    def read():
        while not done.is_set():
            assert client.get_secret_value(SecretId="there")["SecretString"] == "v"
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        readers = [pool.submit(read) for _ in range(2)]
        try:
            for i in range(10):
                (two.data / "credentials").write_text(f"{keys}AKIA{i} secret {ACCOUNT}\n")
                reload(two, throttle={"enabled": i % 2 == 0}, quotas={"tags": 50 + i})
        finally:
            done.set()
        for reader in readers:
            reader.result()


RATES = {"describe": "DescribeSecret", "get_value": "GetSecretValue", "batch_get_value": "BatchGetSecretValue", "list": "ListSecrets",
         "list_versions": "ListSecretVersionIds", "create": "CreateSecret", "delete": "DeleteSecret", "restore": "RestoreSecret",
         "random_password": "GetRandomPassword", "policy": "GetResourcePolicy", "write": "PutSecretValue", "rotate": "RotateSecret",
         "tag": "TagResource", "watch": "WatchSecrets"}
OTHER_RATES = ["identity", "signin", "iam", "kms", "parameter", "certificate_session", "roles_anywhere", "administration"]


@proves("[throttle] enabled", *(f"[throttle] {group}" for group in [*RATES, *OTHER_RATES]))
def test_rates(two):
    """A request counts even if it lacks its parameters."""
    caller = Caller(two, EAST)
    sts, iam, kms, ssm, anywhere = (two.client(EAST, service=service) for service in ("sts", "iam", "kms", "ssm", "rolesanywhere"))
    host, stranger = two.endpoint(EAST).partition("//")[2], certificates.Certificate("CN=stranger")
    calls = {group: lambda operation=operation: caller.call(operation)[1].get("__type", "") for group, operation in RATES.items()}
    calls.update(identity=lambda: code_of(sts.get_caller_identity), iam=lambda: code_of(iam.list_users), kms=lambda: code_of(kms.list_keys),
                 administration=lambda: error_of(ask(two.endpoint(EAST), "ListNodes", (two.access_key, two.secret_key))),
                 parameter=lambda: code_of(ssm.get_parameter, Name="none"), roles_anywhere=lambda: code_of(anywhere.list_profiles),
                 signin=lambda: logins.send(two.endpoint(EAST), "POST", "/v1/token", "{}")[1].get("x-amzn-ErrorType", ""),
                 certificate_session=lambda: certificates.send(host, *certificates.signed_request(host, stranger, {}, region=EAST))[1])
    assert calls.keys() == {*RATES, *OTHER_RATES}

    def is_throttled(group, tries):
        return any(calls[group]().startswith(("Throttling", "TooManyRequests")) for _ in range(tries))
    unlimited = dict.fromkeys(calls, 1000000)
    reload(two, throttle={"enabled": "true", **unlimited})
    for group in calls:
        assert not is_throttled(group, 3), group
        reload(two, throttle={**unlimited, group: 1})
        assert is_throttled(group, 30), group
    reload(two, throttle={"enabled": "false"})
    assert not is_throttled("administration", 5)


@proves("[quotas] value_bytes", "[quotas] policy_characters", "[quotas] labels", "[quotas] tags")
def test_quotas(two):
    client = two.client(EAST, parameter_validation=False)
    client.create_secret(Name="full", SecretString="v")
    client.put_secret_value(SecretId="full", SecretString="w", VersionStages=[f"l{i}" for i in range(19)])
    statement = {"Sid": "s" * 21000, "Effect": "Allow", "Principal": {"AWS": ACCOUNT}, "Action": "secretsmanager:GetSecretValue", "Resource": "*"}

    def outcomes():
        return [code_of(client.create_secret, Name="large", SecretString="x" * 65537),
                code_of(client.put_resource_policy, SecretId="full", ResourcePolicy=json.dumps({"Version": "2012-10-17", "Statement": [statement]})),
                code_of(client.put_secret_value, SecretId="full", SecretString="x", VersionStages=["one-more"]),
                code_of(client.create_secret, Name="tagged", Tags=[{"Key": f"k{i}", "Value": "v"} for i in range(51)])]
    assert outcomes() == ["ValidationException", "ValidationException", "LimitExceededException", "InvalidParameterException"]
    reload(two, quotas={"value_bytes": 70000, "policy_characters": 30000, "labels": 21, "tags": 51})
    assert outcomes() == ["OK"] * 4


@proves("[quotas] versions_kept")
def test_versions_kept():
    """The thread of the jobs prunes, so it must see the new quota too."""
    with Cluster([EAST]) as cluster:
        clock = Clock(cluster.folder)
        edit(cluster.config(EAST), quotas={"versions_kept": 110}, jobs={"interval": 1})
        client = start(cluster, env=clock.environment()).client(EAST)
        client.create_secret(Name="many", SecretString="v")
        for i in range(102):
            client.put_secret_value(SecretId="many", SecretString=str(i))
        cluster.stop(EAST)
        cluster.forget_time(EAST)
        clock.move(2 * 24 * 3600)
        cluster.start(env=clock.environment())

        def versions():
            first = client.list_secret_version_ids(SecretId="many", IncludeDeprecated=True, MaxResults=100)
            if "NextToken" not in first:
                return len(first["Versions"])
            rest = client.list_secret_version_ids(SecretId="many", IncludeDeprecated=True, NextToken=first["NextToken"])
            return len(first["Versions"]) + len(rest["Versions"])
        with clock.signing():
            client.put_secret_value(SecretId="many", SecretString="last")
            assert versions() == 104
            reload(cluster, quotas={"versions_kept": 100})
            eventually(lambda: versions() == 100, 60, every=0.2)


def test_a_start_within_the_process_keeps_what_was_taken(two):
    """SIGUSR2 stands for a snapshot that was fetched. The settings that wait for a restart go on waiting."""
    reload(two, api={"consistency": "stale", "listen": "127.0.0.1:1"})
    two.config(EAST).write_text("broken")
    send(two, signal.SIGUSR2, ["server.started"])
    two.wait_ready(EAST)
    assert is_stale(two.client(EAST))


def test_turning_tls_on_waits_for_a_restart(two):
    said = reload(two, api={"tls_cert": "node.crt", "tls_key": "node.key"})
    assert settings_in(said, "server.setting_needs_restart") == ["[api] tls_cert", "[api] tls_key"]
    send(two, signal.SIGUSR2, ["server.started"])
    two.wait_ready(EAST)


def shown(port, pair):
    """The listener's certificate; None if it refuses a client with this pair."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    context.load_cert_chain(*pair)
    try:
        with context.wrap_socket(socket.create_connection(("127.0.0.1", port), timeout=30)) as connection:
            connection.sendall(b"GET /health HTTP/1.1\r\nHost: localhost\r\n\r\n")
            return connection.getpeercert(binary_form=True) if connection.recv(4) == b"HTTP" else None
    except (ssl.SSLError, ConnectionError):
        return None


def der(path):
    return ssl.PEM_cert_to_DER_cert(path.read_text())


@proves("[api] tls_cert", "[api] tls_key", "[api] tls_client_ca")
def test_paths_of_the_api_certificate():
    with TlsCluster(tls_client_ca="../ca.crt") as cluster:
        start(cluster)
        ours, theirs = cluster.certificate("ours"), cluster.certificate("theirs", authority="other")
        old = der(cluster.node_folder(EAST) / "node.crt")
        edit(cluster.config(EAST), api={"tls_cert": ours[0], "tls_key": theirs[1]})
        assert "[api] tls_key: the private key does not belong to" in refused_reload(cluster)
        assert (shown(cluster.port, ours), shown(cluster.port, theirs)) == (old, None)
        reload(cluster, api={"tls_key": ours[1], "tls_client_ca": "../other.crt"})
        eventually(lambda: shown(cluster.port, theirs) == der(ours[0]))
        assert shown(cluster.port, ours) is None
        said = reload(cluster, api={"tls_client_ca": None})
        assert settings_in(said, "server.setting_needs_restart") == ["[api] tls_client_ca"]


@proves("[peer] ca", "[peer] cert", "[peer] key")
def test_paths_of_the_peer_files():
    """The listener, the Raft transport and the client for other regions all read them: the old files are gone."""
    with Cluster(regions=(EAST, WEST)) as cluster:
        port, folder, data = cluster.port + DOOR_OFFSETS[1], cluster.folder, cluster.data
        edit(cluster.config(EAST), peer={"ca": shutil.copy(data / "ca.crt", folder / "old-ca.crt")},
             raft={"listen": f"127.0.0.1:{cluster.port + DOOR_OFFSETS[2]}"})

        def certificate(name, authority, *node):
            pair = folder / f"{name}.crt", folder / f"{name}.key"
            subprocess.run([BINARY, "region", "cert", "--ca-cert", f"{authority}.crt", "--ca-key", f"{authority}.key", "--region", EAST, *node,
                            "--cert", pair[0], "--key", pair[1]], check=True)
            return pair
        fingerprint = subprocess.check_output([BINARY, "region", "ca", "--cert", "other.crt", "--key", "other.key"],
                                              cwd=folder, text=True).split()[-1]
        (folder / "both.crt").write_text((folder / "other.crt").read_text() + (data / "ca.crt").read_text())
        node = "--node", cluster.node_id(EAST)
        old, new = certificate("old", data / "ca", *node), certificate("new", data / "ca", *node)
        nameless, stranger = certificate("nameless", data / "ca"), certificate("stranger", folder / "other")
        edit(cluster.config(EAST), peer={"cert": old[0], "key": old[1]})
        start(cluster)
        assert (shown(port, new), shown(port, stranger)) == (der(old[0]), None)
        edit(cluster.config(EAST), peer={"cert": nameless[0], "key": nameless[1]})
        assert "the certificate names no node" in refused_reload(cluster)
        reload(cluster, peer={"cert": old[0], "key": old[1]})
        reload(cluster, peer={"ca": folder / "both.crt", "cert": new[0], "key": new[1]})
        eventually(lambda: shown(port, stranger) == der(new[0]))
        reload(cluster)  # when this one is logged, the one before it has read all files
        for path in (*old, folder / "old-ca.crt"):
            path.unlink()
        send(cluster, signal.SIGHUP, ["node.certificates_reloaded"])
        reload(cluster)
        assert fingerprint in cluster.node_command(EAST, "token")
        cluster.client(EAST).create_secret(Name="shipped", SecretString="v", AddReplicaRegions=[{"Region": WEST}])
        wait_in_sync(cluster.client(EAST), "shipped", [WEST])
        assert not named(events(cluster), "peer_client.certificate_kept", "node.certificates_kept")


def test_every_setting_that_a_reload_takes_is_proven():
    assert {name for name, row in reference().items() if row[2] != "no"} == PROVEN | set(test_settings.PROVEN)


def test_every_line_of_a_json_log_is_json():
    with Cluster([EAST]) as cluster:
        edit(cluster.config(EAST), node={"log_format": "json", "log_level": "debug", "faults": "true"})
        cluster.start().client(EAST).create_secret(Name="one", SecretString="v")
        cluster.stop(EAST)
        said = [json.loads(line) for line in cluster.log_path(EAST).read_text().splitlines()]
        assert (said[0]["event"], said[-1]["event"]) == ("server.faults_allowed", "server.stopped")
        for wrong, why in ({"credentials": "nowhere"}, "No such file"), ({"forwrad": "true"}, "did you mean"):
            edit(cluster.config(EAST), api=wrong)
            done = subprocess.run(cluster.command(EAST), capture_output=True, text=True, timeout=60)
            last = [json.loads(line) for line in done.stderr.splitlines()][-1]
            assert (done.returncode, last["event"]) == (1, "server.start_failed") and why in last["error"]
