"""Stored settings (docs/settings.md): they reach every node without a restart, and `status` reports nodes that differ."""
import json
import signal
import socket
import subprocess
import urllib.error
import urllib.request

import pytest

import backups
import groups
from administrator import ask, error_of, make_user, records
from cluster import ACCOUNT, BINARY, DOOR_OFFSETS, Cluster, eventually
from groups import EAST, EUROPE, WEST
from settings import edit, reference
from test_group_status import CUT

# test_reload.py demands a test for each setting that needs no restart. test_endpoint.py has the public URL, and test_renewal.py the last three.
PROVEN = [*(name for name in reference() if name.startswith(("[backup]", "[metrics]"))), "[node] shared_settings", "[audit] syslog",
          "[audit] http", "[api] proxy_protocol_from", "[api] forwarded_for_from", "[rotation] private_networks", "[identity] web_providers",
          "[identity] provider_hosts", "[api] public_url", "[api] tls_names", "[peer] ca_key", "[peer] renew"]


@pytest.fixture(scope="module")
def running():
    with Cluster([EAST, WEST], nodes=3) as cluster:
        for node in cluster.nodes_of():
            edit(cluster.config(node), node={"faults": "true"}, rotation={"private_networks": None})
        cluster.start().spoil({})
        cluster.client(EAST, retries=3).create_secret(Name="there", SecretString="v")
        yield cluster


@pytest.fixture
def cluster(running):
    """Every case begins without stored settings, and with the original files."""
    files = {node: running.config(node).read_text() for node in running.nodes_of()}
    yield running
    apply = [BINARY, "apply", "-", "--prune", "--config", running.config(EAST)]
    subprocess.run(apply, input='{"settings": {}, "region_settings": {}}', text=True, check=True, timeout=60)
    for node, text in files.items():
        running.config(node).write_text(text)
        running.processes[node].send_signal(signal.SIGHUP)
    eventually(lambda: all({source for _, source in shown(running, node).values()} == {"file"} for node in files), every=0.2)


def store(cluster, *words, node=EAST):
    return groups.command(cluster, node, "config", "set", *words)


def shown(cluster, node):
    return {row["name"]: (row.get("value"), row["source"]) for row in groups.command(cluster, node, "config", "show")["settings"]}


def applied(cluster, name, value, nodes=()):
    eventually(lambda: all(shown(cluster, node).get(name, [None])[0] == value for node in cluster.nodes_of(*nodes)), every=0.1, what=name)


def serves(address):
    try:
        return urllib.request.urlopen(f"http://{address}/metrics", timeout=5).status == 200
    except (urllib.error.URLError, ConnectionError):
        return False


def findings(cluster, part):
    return {(row["kind"], row.get("node")) for row in json.loads(groups.run(cluster, EAST, "status", "--json").stdout)[part]}


def reload(cluster, node, /, **sections):
    edit(cluster.config(node), **sections)
    cluster.processes[node].send_signal(signal.SIGHUP)


def is_stale(cluster, node):
    answer = cluster.client(cluster.region_of(node), via=node).list_secrets()
    return answer["ResponseMetadata"]["HTTPHeaders"].get("x-redoubt-consistency") == "stale"


def test_the_file_wins_over_the_region_and_the_region_over_all(cluster):
    own, other = cluster.nodes_of(EAST)[:2]
    assert store(cluster, "api.consistency=stale", node=WEST)["changes"][0]["change"] == "+"
    eventually(lambda: all(is_stale(cluster, node) for node in cluster.nodes_of()))
    store(cluster, "api.consistency=linearizable", "--region", WEST)
    eventually(lambda: not any(is_stale(cluster, node) for node in cluster.nodes_of(WEST)))
    reload(cluster, own, api={"consistency": "linearizable"})
    eventually(lambda: not is_stale(cluster, own))
    assert [shown(cluster, node)["api.consistency"][1] for node in (own, other, WEST)] == ["file", "all regions", "region"]
    eventually(lambda: ("settings_overridden", cluster.node_id(own)) in findings(cluster, "notices"), every=0.2)
    assert "goes on using the api.consistency" in groups.run(cluster, own, "config", "set", "api.consistency=stale").stderr
    reload(cluster, other, node={"shared_settings": "false"})
    eventually(lambda: not is_stale(cluster, other))
    assert groups.run(cluster, EAST, "config", "unset", "api.consistency", "--dry-run").returncode == 3
    assert len(groups.command(cluster, WEST, "config", "list")["settings"]) == 2


def test_a_value_that_only_a_reload_has_seen_goes_away_again(cluster):
    """The value comes and goes between two of the node's regular looks at the stored settings."""
    leader = cluster.wait_leader(EAST)
    for _ in range(5):
        store(cluster, "api.consistency=stale", node=leader)
        reload(cluster, leader)
        eventually(lambda: is_stale(cluster, leader))
        groups.command(cluster, leader, "config", "unset", "api.consistency")
        eventually(lambda: not is_stale(cluster, leader))


def test_a_node_that_differs_is_reported(cluster):
    odd = cluster.nodes_of(EAST)[2]
    reload(cluster, odd, api={"forward": "false"})
    eventually(lambda: {node for kind, node in findings(cluster, "notices") if kind == "settings_differ"} == {cluster.node_id(odd)}, every=0.2)
    assert "differs from others of its region in api.forward" in groups.run(cluster, EAST, "status").stdout


@pytest.mark.parametrize("word, message", [
    ("backup.targt=/b", "Did you mean backup.target?"), ("node.data=/d", "belongs to one node"), ("backup.target=relative", "absolute path"),
    ("backup.interval=soon", "must be a number"), ("audit.http=https://user:hunter2@logs/", "must not contain a user"),
    ("audit.syslog=nowhere", "redoubt: [audit] syslog"), ("metrics.listen=0.0.0.0:7700", "allow_plain"), ("api.tls_names=a\nb", "control character"),
    ("backup.target", "NAME=VALUE"), ("audit.http=https://user:a/hunter2@logs/", "must not contain a user"),
    ("audit.http=https://user:7/hunter2@logs/", "must not contain a user"), ("audit.http=user:hunter2@logs/", "must"),
    ("backup.target=s3://bucket?endpoint=https://user:hunter2@s3.invalid", "must not contain a user"),
    ("backup.target=s3://bucket?endpoint=https%3A%2F%2Fuser%3Ahunter2%40s3.invalid", "must be https://HOST")])
def test_a_bad_value_is_refused_and_nothing_is_stored(running, word, message):
    done = groups.run(running, EAST, "config", "set", "api.forward=false", word)
    assert done.returncode != 0 and message in done.stderr and "hunter2" not in done.stderr
    assert groups.command(running, EAST, "config", "list")["settings"] == []
    assert not any("hunter2" in json.dumps(record) for record in records(running))


def test_an_at_sign_is_stored_as_the_refusal_advises():
    """This case has a region of its own, because `status` reports the failing sink for a minute."""
    with Cluster([EAST]) as cluster:
        assert "%40" in groups.run(cluster.start(), EAST, "config", "set", "audit.http=https://127.0.0.1:1/for/a@b").stderr
        groups.command(cluster, EAST, "config", "set", "audit.http=https://127.0.0.1:1/for/a%40b")
        assert [row["value"] for row in groups.command(cluster, EAST, "config", "list")["settings"]] == ["https://127.0.0.1:1/for/a%40b"]


def test_a_change_equals_root_and_is_recorded_with_its_values(cluster):
    statement = {"Effect": "Allow", "Action": "redoubt:*", "Resource": "*"}
    limited = make_user(str(cluster.config(EAST)), ACCOUNT, "limited", {"own": {"Statement": statement}})
    request = {"scope": "all", "document": '{"quotas.tags": "77"}'}
    eventually(lambda: ask(cluster.endpoint(EAST), "ListSettings", limited)[0] == 200)
    assert error_of(ask(cluster.endpoint(EAST), "ChangeSettings", limited, **request)) == "AccessDeniedException"
    assert ask(cluster.endpoint(WEST), "ChangeSettings", (cluster.access_key, cluster.secret_key), WEST, **request)[0] == 200
    eventually(lambda: any(record["eventName"] == "ChangeSettings" and '"77"' in json.dumps(record) for record in records(cluster)))
    assert "not a region that shares" in groups.run(cluster, EAST, "config", "set", "quotas.tags=77", "--region", "us-east-2").stderr


def test_a_change_needs_the_permission_in_every_region_that_would_follow_it(cluster):
    statements = [{"Effect": "Allow", "Action": "*", "Resource": "*"},
                  {"Effect": "Deny", "Action": "*", "Resource": "*", "Condition": {"StringEquals": {"aws:RequestedRegion": WEST}}}]
    confined = make_user(str(cluster.config(EAST)), ACCOUNT, "confined", {"own": {"Statement": statements}})
    eventually(lambda: ask(cluster.endpoint(EAST), "ListSettings", confined)[0] == 200)
    for scope in ("all", WEST):
        answer = ask(cluster.endpoint(EAST), "ChangeSettings", confined, scope=scope, document='{"audit.syslog": ""}')
        assert error_of(answer) == "AccessDeniedException"
    assert ask(cluster.endpoint(EAST), "ChangeSettings", confined, scope=EAST, document='{"audit.syslog": ""}')[0] == 200


@pytest.mark.parametrize("reason", ["removed", "replaced"])
def test_a_sink_learns_that_it_is_given_up(cluster, reason):
    """Both sinks are gone before their sockets close, because `status` remembers a failed write for a minute."""
    with socket.socket(type=socket.SOCK_DGRAM) as syslog, socket.socket(type=socket.SOCK_DGRAM) as other:
        other.bind(("127.0.0.1", 0))
        syslog.bind(("127.0.0.1", 0))
        syslog.settimeout(30)
        address = f"udp:127.0.0.1:{syslog.getsockname()[1]}"
        store(cluster, f"audit.syslog={address}", "--region", WEST)
        applied(cluster, "audit.syslog", address, [WEST])
        store(cluster, f"audit.syslog=udp:127.0.0.1:{other.getsockname()[1]}" if reason == "replaced" else "audit.syslog=", "--region", WEST)
        for _ in cluster.nodes_of(WEST):
            while b"AuditSinkRetired" not in (message := syslog.recv(65536)):
                pass
            assert f'"sink":"syslog","reason":"{reason}"'.encode() in message
        groups.command(cluster, EAST, "config", "unset", "audit.syslog", "--region", WEST)
        applied(cluster, "audit.syslog", None, [WEST])


@pytest.mark.parametrize("line", ["credential_process = /usr/bin/touch {mark}", "web_identity_token_file = {mark}\nrole_arn = arn:aws:iam::1:role/r"])
def test_a_stored_file_of_credentials_runs_no_program_and_sends_no_file(line):
    with Cluster([EAST]) as cluster, socket.create_server(("127.0.0.1", 0)) as bucket:
        profile, mark, url = cluster.folder / "profile", cluster.folder / "mark", f"http://127.0.0.1:{bucket.getsockname()[1]}"
        profile.touch(0o600)
        profile.write_text(f"[default]\nendpoint_url = {url}\n{line.format(mark=mark)}\n")
        store(cluster.start(), f"backup.target=s3://bucket/p?endpoint={url}", f"backup.credentials={profile}")
        eventually(lambda: "setting_refused" in dict(findings(cluster, "problems")) or mark.exists(), every=0.2)
        assert not mark.exists() and "Name the file in each node's own configuration" in cluster.tail(EAST)
        if "process" in line:
            reload(cluster, EAST, backup={"credentials": profile})
            eventually(mark.exists)


def test_backups_begin_move_and_end_without_a_restart(cluster):
    _, public = backups.make_recovery_key(cluster.folder)
    for name in ("first", "second"):
        (cluster.folder / name).mkdir()
        store(cluster, f"backup.target={cluster.folder / name}", f"backup.recovery_key={public}", "backup.interval=7200", "--region", EAST)
        applied(cluster, "backup.target", str(cluster.folder / name), [EAST])
        cluster.client(EAST, retries=3).put_secret_value(SecretId="there", SecretString=name)
        backups.wait_safe(cluster, EAST)
        assert any((cluster.folder / name / EAST).iterdir())
    assert cluster.metric(cluster.wait_leader(EAST), "redoubt_backup_interval_seconds") == 7200
    eventually(lambda: findings(cluster, "problems") == set(), every=0.2)
    follower = cluster.followers(EAST)[0]
    reload(cluster, follower, backup={"target": cluster.folder / "unmounted/backups"})
    eventually(lambda: findings(cluster, "problems") == {("backup_target_unusable", cluster.node_id(follower))}, every=0.2)
    groups.command(cluster, EAST, "config", "unset", "backup.target", "--region", EAST)
    eventually(lambda: cluster.metric(cluster.wait_leader(EAST), "redoubt_backup_interval_seconds") is None)


def test_audit_sinks_begin_without_a_restart(cluster):
    with socket.socket(type=socket.SOCK_DGRAM) as syslog, socket.create_server(("127.0.0.1", 0)) as collector:
        syslog.bind(("127.0.0.1", 0))
        syslog.settimeout(30)
        collector.settimeout(30)
        url, address = f"http://127.0.0.1:{collector.getsockname()[1]}/audit", f"udp:127.0.0.1:{syslog.getsockname()[1]}"
        store(cluster, f"audit.syslog={address}")
        applied(cluster, "audit.syslog", address)
        cluster.client(EAST, retries=3).put_secret_value(SecretId="there", SecretString="recorded")
        eventually(lambda: b"PutSecretValue" in syslog.recv(65536))
        eventually(lambda: not any(kind == "loss_of_audit" for kind, _ in findings(cluster, "losses")), every=0.2)
        store(cluster, f"audit.http={url}")  # this collector never answers
        with collector.accept()[0] as connection:
            assert connection.recv(100).startswith(b"POST /audit ")
        eventually(lambda: any(kind == "loss_of_audit" for kind, _ in findings(cluster, "losses")), every=0.2)


def test_balancers_are_trusted_without_a_restart(cluster):
    def source_of(name):
        client = cluster.client(EAST)
        client.meta.events.register("before-send", lambda request, **_: request.headers.update({"X-Forwarded-For": "192.0.2.9"}))
        client.create_secret(Name=name, SecretString="v")
        return eventually(lambda: [row["sourceIPAddress"] for row in records(cluster) if f'"{name}"' in json.dumps(row.get("requestParameters"))])[0]
    assert source_of("direct") == "127.0.0.1"
    store(cluster, "api.forwarded_for_from=127.0.0.1")
    applied(cluster, "api.forwarded_for_from", "127.0.0.1")
    assert source_of("forwarded") == "192.0.2.9"
    store(cluster, "api.proxy_protocol_from=127.0.0.1", "--region", WEST)
    eventually(lambda: cluster.health(WEST)[0] == 0)
    groups.command(cluster, EAST, "config", "unset", "api.proxy_protocol_from", "--region", WEST)
    eventually(lambda: cluster.health(WEST)[0] == 200)


def test_a_value_that_a_node_cannot_apply_is_a_problem_until_it_can(cluster):
    path = cluster.folder / "providers.json"
    store(cluster, f"identity.web_providers={path}", "identity.provider_hosts=idp.example.com", "--region", WEST)
    eventually(lambda: findings(cluster, "problems") >= {("setting_refused", cluster.node_id(node)) for node in cluster.nodes_of(WEST)}, every=0.2)
    node = cluster.nodes_of(WEST)[1]
    cluster.stop(node)
    cluster.start(node)
    path.write_text('{"providers": []}')
    for node in cluster.nodes_of(WEST):
        reload(cluster, node)
    applied(cluster, "identity.web_providers", str(path), [WEST])
    eventually(lambda: not any(kind == "setting_refused" for kind, _ in findings(cluster, "problems")), every=0.2)


def test_a_region_that_is_cut_off_keeps_its_settings_through_a_restart(cluster):
    store(cluster, "api.consistency=stale")
    applied(cluster, "api.consistency", "stale")
    cluster.spoil(CUT)
    try:
        node = cluster.followers(WEST)[0]
        cluster.stop(node)
        cluster.start(node).spoil(CUT)
        assert is_stale(cluster, node)
        store(cluster, "api.consistency=linearizable")
        eventually(lambda: not is_stale(cluster, f"{EAST}/0"))
        assert is_stale(cluster, node)
    finally:
        cluster.spoil({})
    eventually(lambda: not is_stale(cluster, node))


def test_a_restored_region_has_its_settings_and_goes_on_with_its_backups():
    with Cluster([EAST]) as cluster:
        target = cluster.folder / "backups"
        store(cluster.start(), f"backup.target={target}", "api.consistency=stale")
        applied(cluster, "backup.target", str(target))
        cluster.client(EAST).create_secret(Name="kept", SecretString="value")
        backups.wait_safe(cluster, EAST)
        backups.burn(cluster, EAST)
        backups.backup(cluster, EAST, "restore", "--from", target)
        applied(cluster.start(), "backup.target", str(target))
        assert is_stale(cluster, EAST) and cluster.client(EAST).get_secret_value(SecretId="kept")["SecretString"] == "value"
        backups.wait_safe(cluster, EAST)


def test_a_restored_copy_under_another_authority_leaves_the_real_target_alone():
    with Cluster([EAST]) as real, Cluster([EAST]) as copy:
        target = real.folder / "backups"
        private, public = backups.make_recovery_key(real.folder)
        store(real.start(), f"backup.target={target}", f"backup.recovery_key={public}")
        real.client(EAST).create_secret(Name="kept", SecretString="value")
        backups.wait_safe(real, EAST)
        real.stop(EAST)
        files = set(target.rglob("*"))
        backups.burn(copy, EAST)
        assert "counts as a copy" in backups.backup(copy, EAST, "restore", "--from", target, "--recovery-key", private)
        copy.start()
        eventually(lambda: "settings_overridden" in dict(findings(copy, "notices")), every=0.2)
        assert "backup.target" not in shown(copy, EAST) and set(target.rglob("*")) == files
        reload(copy, EAST, node={"shared_settings": "true"})
        applied(copy, "backup.target", str(target))


def test_a_witness_follows_the_settings_of_metrics_and_the_log_also_after_a_failover():
    with Cluster([EAST, WEST], witness=EUROPE) as cluster:
        address = f"127.0.0.1:{cluster.port + DOOR_OFFSETS[-1] + 1}"
        store(cluster.start(), f"metrics.listen={address}", "--region", EUROPE)
        reload(cluster, EUROPE, metrics={"listen": None})
        store(cluster, "metrics.allow_plain=true", "identity.provider_hosts=idp.example.com")
        groups.command(cluster, EAST, "protect")
        eventually(lambda: serves(address) and shown(cluster, EUROPE).get("metrics.allow_plain"), every=0.2)
        assert "identity.provider_hosts" not in shown(cluster, EUROPE)
        assert "is a witness" in groups.run(cluster, EAST, "config", "set", "backup.target=/tmp", "--region", EUROPE).stderr
        cluster.kill(EAST)
        eventually(lambda: groups.run(cluster, WEST, "config", "unset", "metrics.allow_plain").returncode == 0, every=0.5)
        eventually(lambda: "metrics.allow_plain" not in shown(cluster, EUROPE), every=0.2)


def test_metrics_and_rotation_networks_change_without_a_restart():
    with Cluster([EAST]) as cluster:
        edit(cluster.config(EAST), metrics={"listen": None}, rotation={"private_networks": None, "retry": 1})
        first, second = (f"127.0.0.1:{cluster.port + DOOR_OFFSETS[-1] + i}" for i in (0, 1))
        cluster.node_data(EAST).joinpath("stored-settings").write_text(f"all metrics.listen {first}\n")
        cluster.start()
        store(cluster, f"metrics.listen={second}", "metrics.allow_plain=true")
        eventually(lambda: serves(second) and not serves(first))
        with socket.create_server(("127.0.0.1", 0)) as database:
            database.settimeout(30)
            client = cluster.client(EAST)
            login = {"engine": "postgres", "host": "127.0.0.1", "port": database.getsockname()[1], "username": "app", "password": "first"}
            client.create_secret(Name="db", SecretString=json.dumps(login))
            client.rotate_secret(SecretId="db", RotationLambdaARN="redoubt-single-user", RotationRules={"AutomaticallyAfterDays": 7})
            eventually(lambda: "private_networks" in groups.run(cluster, EAST, "rotation", "history", "db").stdout, every=0.1)
            store(cluster, "rotation.private_networks=127.0.0.1/32")
            database.accept()[0].close()
