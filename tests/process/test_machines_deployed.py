"""Machines in deployments with TLS and several nodes, and with AWS's own tools (docs/machines.md)."""
import datetime
import json
import os
import subprocess
import time

import pytest

from administrator import records
from app_commands import refusal, run, without
from backups import backup, burn, configure, wait_safe
from certificates import Certificate
from clock import Clock
from cluster import ACCOUNT, BINARY, Cluster, eventually, wait_for_lower_level
from enrolment import Host, invite, parts_of, public_key
from machine import lacks
from pytest_redoubt import Redoubt
from releases import release_binary
from signing_helper import find_signing_helper

EAST, WEST = "us-east-1", "eu-west-1"  # EAST is the home of the identities
NO_AWS = without(os.environ, "AWS_", "REDOUBT_ENDPOINTS")


@pytest.fixture
def regions():
    with Cluster([EAST, WEST], nodes=3) as cluster:
        cluster.start()
        cluster.client(EAST, retries=5).create_secret(Name="app/db", SecretString="password", AddReplicaRegions=[{"Region": WEST}])
        yield cluster


def at_socket(cluster, node):
    return {**NO_AWS, "REDOUBT_CONFIG": str(cluster.config(node))}


def works_everywhere(host):
    return subprocess.run([BINARY, "machine", "status"], env=host.env, capture_output=True).returncode == 0


def test_a_follower_of_another_region_invites_and_revokes(regions, tmp_path):
    admin = at_socket(regions, regions.followers(WEST)[0])
    invitation = invite(admin, "web1", "--secret", "app/db")
    endpoints = parts_of(invitation)[2]
    assert sorted(endpoints) == sorted(f"{region}={url}" for region in (EAST, WEST) for url in regions.endpoints(region))
    assert all(entry.startswith(WEST) for entry in endpoints[:3])
    host = Host(tmp_path).enrol(invitation)
    eventually(lambda: works_everywhere(host))
    host.set_endpoints(endpoints[0])
    host.run("machine", "renew")
    assert sorted(host.settings()["endpoints"]) == sorted(endpoints)
    assert host.run("secret", "get", "app/db") == "password"
    run(admin, "machine", "revoke", "web1")
    eventually(lambda: "ok" not in host.run("machine", "status", status=3).split())

    done = {record["eventName"]: record for record in records(regions) if "errorCode" not in record}
    for event in ("EnrolMachine", "RenewMachineCertificate", "ListMachineEndpoints", "CreateSession"):
        identity = done[event]["userIdentity"]
        assert (identity["type"], identity["userName"], identity["accountId"]) == ("X509Certificate", "CN=web1", ACCOUNT)
        assert done[event]["sourceIPAddress"] == "127.0.0.1"
    assert done["GetSecretValue"]["userIdentity"]["arn"].endswith("assumed-role/web/web1")
    assert done["InviteMachine"]["requestParameters"]["role"] == "web" and done["RevokeMachine"]["requestParameters"]["name"] == "web1"
    assert "ticket" not in json.dumps([done["InviteMachine"], done["EnrolMachine"]]).replace('"ticket": "HIDDEN', "")


def test_missing_nodes_are_named_and_a_lost_home_stops_only_administration(regions, tmp_path):
    admin = at_socket(regions, regions.leader(WEST))
    host = Host(tmp_path / "host").enrol(invite(admin, "web1", "--secret", "app/db", "--region", EAST))
    eventually(lambda: works_everywhere(host))
    lost = regions.followers(WEST)[0]
    regions.kill(lost)
    done = run(admin, "machine", "invite", "web2", "--role", "web", "--json")
    assert f"{WEST} node {regions.node_id(lost)}" in done.stderr.decode()
    regions.kill(EAST)
    for _ in range(2):
        before = host.identity()
        host.run("machine", "renew")
        assert public_key(host.identity().key) != public_key(before.key) and host.run("secret", "get", "app/db") == "password"
    late, invitation = Host(tmp_path / "late"), json.loads(done.stdout)["invitation"]
    assert "paste the same line again" in late.refusal("machine", "enrol", data=invitation.encode())
    assert EAST in refusal(admin, "machine", "revoke", "web1")
    regions.start(EAST)
    assert late.enrol(invitation).run("secret", "get", "app/db") == "password"


def test_a_renewal_without_the_home_keeps_its_endpoints_and_is_reported_later(tmp_path):
    with Cluster([EAST, WEST]) as cluster:
        admin = at_socket(cluster.start(), EAST)
        host = Host(tmp_path).enrol(invite(admin, "web1", "--secret", "app/db", "--lifetime", "30s"))
        enrolled, endpoints = time.time(), host.settings()["endpoints"]
        eventually(lambda: works_everywhere(host))
        cluster.kill(EAST)
        eventually(lambda: time.time() > enrolled + 4)  # the home ignores a renewal within a tenth of the lifetime
        host.run("machine", "renew")
        assert host.settings()["endpoints"] == endpoints and (host.folder / "unreported").exists()
        cluster.start(EAST)
        host.run("machine", "renew", "--if-due")
        row, = json.loads(run(admin, "machine", "list", "--json").stdout)["machines"]
        assert row["renewed_ms"] - row["enrolled_ms"] >= 3000 and not (host.folder / "unreported").exists()


def test_a_new_root_key_keeps_the_machines(tmp_path):
    with Cluster([EAST]) as cluster:
        cluster.start()
        admin, root_key = at_socket(cluster, EAST), cluster.data / EAST / "root.key"
        host = Host(tmp_path).enrol(invite(admin, "web1", "--secret", "app/db"))
        eventually(lambda: json.loads(run(admin, "key", "status", "--json").stdout).get("in_force"))
        former = root_key.read_text().split()[-1]
        run(admin, "key", "next", "--file", root_key)
        run(admin, "key", "rotate-root")
        eventually(lambda: b"behind    0:" in run(admin, "key", "status").stdout)
        cluster.stop(EAST)
        root_key.write_text("".join(line for line in root_key.read_text().splitlines(True) if former not in line))
        cluster.start()
        assert host.credentials()["SessionToken"]


def test_a_restore_brings_machines_back_and_names_the_revoked(tmp_path):
    with Cluster([EAST]) as cluster:
        cluster.target = cluster.folder / "backups"
        configure(cluster, EAST, target=cluster.target, log_interval_ms=50)
        admin = at_socket(cluster.start(), EAST)
        kept, _, _ = (Host(tmp_path / name).enrol(invite(admin, name, "--secret", "app/db")) for name in ("kept", "revoked", "replaced"))
        wait_safe(cluster, EAST)
        moment = datetime.datetime.now(datetime.timezone.utc).isoformat()
        for name in ("revoked", "replaced"):
            run(admin, "machine", "revoke", name)
        invite(admin, "replaced")
        wait_safe(cluster, EAST)
        burn(cluster, EAST)
        since = json.loads(backup(cluster, EAST, "restore", "--at", moment, "--json"))["since"]
        assert {item["name"]: item["kind"] for item in since} == {f"machine/{ACCOUNT}/revoked": "deleted", f"machine/{ACCOUNT}/replaced": "changed"}
        cluster.start()
        assert kept.credentials()["SessionToken"]


def test_no_machine_is_invited_beside_a_former_release():
    with Cluster([EAST, WEST]) as cluster:
        cluster.binaries[WEST] = release_binary("0.2.0")
        admin = at_socket(cluster.start(), EAST)
        key = cluster.client(EAST, service="iam", retries=3).create_access_key()["AccessKey"]
        western = cluster.client(WEST, service="sts", access_key=key["AccessKeyId"], secret_key=key["SecretAccessKey"])

        def has_copy():
            try:
                return western.get_caller_identity()
            except western.exceptions.ClientError:
                return None
        eventually(has_copy)
        wait_for_lower_level(cluster, EAST, WEST)
        assert f"Region {WEST} is at level" in refusal(admin, "machine", "invite", "web1", "--role", "web", "--secret", "app/db")


@pytest.fixture(scope="module")
def encrypted():
    with Redoubt.launch(program=BINARY, options=["--tls"]) as instance:
        instance.client().create_secret(Name="app/db", SecretString="password")
        yield instance


def test_the_line_pins_the_authority(encrypted, tmp_path):
    host = Host(tmp_path / "host").enrol(invite(encrypted.environment(), "pinned", "--secret", "app/db"))
    assert host.run("secret", "get", "app/db") == host.run("secret", "get", "app/db", "--endpoint", encrypted.endpoint) == "password"
    (tmp_path / "foreign.crt").write_text(Certificate("CN=Foreign", is_ca=True).pem)
    invitation = invite(encrypted.environment(), "misled", "--ca", tmp_path / "foreign.crt")
    assert "certificate" in Host(tmp_path / "misled").refusal("machine", "enrol", data=invitation.encode())
    assert not encrypted.requests("EnrolMachine")[1:]


def test_commands_renew_a_certificate_that_is_due(encrypted, tmp_path):
    host = Host(tmp_path).enrol(invite(encrypted.environment(), "brief", "--secret", "app/db", "--lifetime", "30s"))
    first = host.identity()
    eventually(lambda: host.run("secret", "get", "app/db") == "password" and host.identity().serial != first.serial, seconds=30, every=1)
    assert public_key(host.identity().key) != public_key(first.key)
    rows = json.loads(run(encrypted.environment(), "machine", "list", "--json").stdout)["machines"]
    assert [row["renewed_ms"] - row["enrolled_ms"] >= 9000 for row in rows if row["name"] == "brief"] == [True]


def test_a_wrong_clock_is_not_taken_for_an_expired_certificate(encrypted, tmp_path):
    host = Host(tmp_path).enrol(invite(encrypted.environment(), "fast", "--secret", "app/db", "--lifetime", "1h"))
    clock = Clock(tmp_path)
    clock.move(7200)
    message = refusal({**host.env, **clock.environment()}, "machine", "credentials")
    assert "Signature" in message and "Revoke" not in message


@pytest.mark.tier_all
def test_the_aws_cli_and_the_signing_helper_use_the_identity(encrypted, tmp_path):
    try:
        helper = find_signing_helper()
    except LookupError as error:
        lacks(f"aws_signing_helper: {error}")
    host = Host(tmp_path).enrol(invite(encrypted.environment(), "tools", "--secret", "app/db"))
    settings, identity, ca = host.settings(), host.folder / "identity.pem", host.folder / "ca.crt"
    by_helper = (f"{helper} credential-process --endpoint {encrypted.endpoint} --certificate {identity} --private-key {identity} "
                 f"--trust-anchor-arn {settings['arn']} --profile-arn {settings['arn']} --role-arn {settings['role_arn']}")
    env = {**host.env, "AWS_CONFIG_FILE": str(tmp_path / "config"), "AWS_EC2_METADATA_DISABLED": "true", "AWS_PAGER": "", "SSL_CERT_FILE": str(ca)}
    for command in (f"{BINARY} machine credentials", by_helper):
        (tmp_path / "config").write_text(f"[default]\ncredential_process = {command}\nregion = {EAST}\nca_bundle = {ca}\n")
        done = subprocess.run(["aws", "--endpoint-url", encrypted.endpoint, "secretsmanager", "get-secret-value", "--secret-id", "app/db"], env=env,
                              capture_output=True, text=True, timeout=120)
        assert done.returncode == 0 and json.loads(done.stdout)["SecretString"] == "password", done.stderr


def test_the_list_has_pages_and_a_deleted_account_takes_its_machines_along(encrypted):
    env, account = encrypted.environment(), "210987654321"
    run(env, "account", "create", account)
    invite(env, "m000", "--secret", "app/db", "--account", account)
    for number in range(1, 205):
        invite(env, f"m{number:03}", "--account", account, "--url", "http://127.0.0.1:1")

    def names():
        return [row["name"] for row in json.loads(run(env, "machine", "list", "--account", account, "--json").stdout)["machines"]]
    assert names() == [f"m{number:03}" for number in range(205)]
    run(env, "apply", "-", data=json.dumps({"accounts": {account: None}}).encode())
    assert names() == []
