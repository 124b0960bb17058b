"""Secrets of a real HashiCorp Vault come into a region whole, and once."""
import datetime
import http.client
import json
import os
import subprocess
import threading

import pytest

import wire
from cluster import Cluster
from vault_server import Vault

REGION = "us-east-1"
SECRETS, VERSIONS = 1000, 10
CURRENT, PREVIOUS = "AWSCURRENT", "AWSPREVIOUS"


@pytest.fixture(scope="module")
def vault():
    with Vault() as started:
        started.enable("secret", version=2)
        yield started


@pytest.fixture(scope="module")
def region():
    with Cluster(regions=[REGION]) as cluster:
        yield cluster.start()


@pytest.fixture(scope="module")
def reader(region):
    return Reader(region)


def bring(region, vault, *arguments, status=0, **variables):
    """`redoubt import vault`: what it printed, and said on its standard error."""
    environment = {"PATH": os.environ["PATH"], "HOME": str(vault.folder), "VAULT_ADDR": vault.address, "VAULT_TOKEN": vault.token, **variables}
    done = subprocess.run([region.binary(REGION), "import", "vault", *arguments, "--config", str(region.config(REGION))], env=environment, text=True,
                          capture_output=True, timeout=300)
    assert done.returncode == status, done
    assert vault.token not in done.stdout + done.stderr
    return done.stdout + done.stderr


def summary(came=0, changed=0, same=0, conflict=0, cannot=0):
    return f"{came} imported, {changed} changed, {same} unchanged, {conflict} refused, {cannot} failed"


class Reader(threading.local):
    """Reads secrets of the region, each thread on a connection that stays: they are ten thousand."""

    def __init__(self, region):
        self.region, self.connection = region, http.client.HTTPConnection(*wire.address(region), timeout=60)

    def call(self, operation, **members):
        body = json.dumps(members).encode()
        self.connection.request("POST", "/", body, wire.Signer(self.region).sign(
            headers={"Content-Type": wire.JSON_TYPE, "X-Amz-Target": f"secretsmanager.{operation}"}, body=body))
        answer = self.connection.getresponse()
        text = answer.read()
        assert answer.status == 200, (operation, members, text)
        return json.loads(text)

    def get(self, name, label=CURRENT):
        return self.call("GetSecretValue", SecretId=name, VersionStage=label)


def seconds(text):
    """Of a time with nanoseconds."""
    return datetime.datetime.fromisoformat(text[:19] + "+00:00").timestamp() + float(f"0{text[19:].rstrip('Z')}")


def labels_of(number, latest):
    return {f"vault-{number}", *([CURRENT] if number == latest else [PREVIOUS] if number == latest - 1 else [])}


def test_all_secrets_with_all_versions(vault, region, reader):
    """In nested folders; each version is compared with what Vault said of it. Another import changes nothing."""
    names = [f"area-{number % 7}/team-{number % 50}/app/secret-{number}" for number in range(SECRETS)]

    def write(name):
        return [vault.write(f"secret/data/{name}", {"data": {"password": f"{name}/{number}", "rank": number}})["data"]
                for number in range(1, VERSIONS + 1)]

    def compare(name, said):
        for version in said:
            number = version["version"]
            found = reader.get(name, f"vault-{number}")
            assert found["SecretString"] == f'{{"password":"{name}/{number}","rank":{number}}}'
            assert set(found["VersionStages"]) == labels_of(number, VERSIONS)
            assert abs(found["CreatedDate"] - seconds(version["created_time"])) < 0.002

    said = vault.each(write, names)
    assert summary(came=SECRETS) in bring(region, vault)
    vault.each(lambda pair: compare(*pair), list(zip(names, said)))
    part = sum(name.startswith("area-3/") for name in names)
    assert summary(same=part) in bring(region, vault, "--path", "area-3")


def test_what_changes_there_comes_once(vault, region, reader):
    """Vault keeps ten versions: the eleventh takes the place of the first, which stays here."""
    for number in range(1, 11):
        vault.write("secret/data/rolling/one", {"data": {"n": number}})
    assert summary(came=1) in bring(region, vault, "--path", "rolling")
    vault.write("secret/data/rolling/one", {"data": {"n": 11}})
    vault.write("secret/metadata/rolling/one", {"custom_metadata": {"owner": "team a"}})
    assert summary(changed=1) in bring(region, vault, "--path", "rolling/one")
    assert summary(same=1) in bring(region, vault, "--path", "rolling")
    assert reader.get("rolling/one")["SecretString"] == '{"n":11}'
    described = reader.call("DescribeSecret", SecretId="rolling/one")
    assert described["Tags"] == [{"Key": "owner", "Value": "team a"}]
    assert len(described["VersionIdsToStages"]) == 10


def test_deleted_and_destroyed_versions(vault, region, reader):
    for name in ("half/here", "half/deleted", "half/destroyed"):
        for number in range(1, 5):
            vault.write(f"secret/data/{name}", {"data": {"n": number}})
    vault.write("secret/delete/half/here", {"versions": [2]})
    vault.write("secret/destroy/half/here", {"versions": [3]})
    vault.write("secret/delete/half/deleted", {"versions": [4]})
    vault.write("secret/destroy/half/destroyed", {"versions": [4]})
    said = bring(region, vault, "--path", "half", status=1)
    assert summary(came=1, cannot=2) in said
    assert "version 2, deleted in Vault" in said and "version 3, destroyed in Vault" in said
    assert "`vault kv undelete -mount=secret -versions=4 half/deleted`" in said and "`vault kv rollback`" in said
    assert reader.get("half/here", PREVIOUS)["SecretString"] == '{"n":1}'
    vault.write("secret/undelete/half/deleted", {"versions": [4]})
    assert summary(came=1) in bring(region, vault, "--path", "half/deleted")


def test_an_engine_without_versions(vault, region, reader):
    vault.enable("team/old", version=1)
    text = '{"host":"db","port":5432,"ratio":1.5}'
    vault.write("team/old/app", json.loads(text))
    vault.write("team/old/app/db", json.loads(text))
    assert summary(came=2) in bring(region, vault, "--mount", "team/old", "--prefix", "old/")
    assert reader.get("old/app/db")["SecretString"] == reader.get("old/app")["SecretString"] == text
    assert summary(same=2) in bring(region, vault, "--mount", "team/old", "--prefix", "old/")


def test_a_token_with_less_rights(vault, region):
    """What an import needs, but for two paths; and over TLS."""
    for name in ("mine", "private/one", "theirs"):
        vault.write(f"secret/data/less/{name}", {"data": {"n": 1}})
    token = vault.make_token("""
        path "secret/metadata/*" { capabilities = ["read", "list"] }
        path "secret/data/*" { capabilities = ["read"] }
        path "secret/metadata/less/private" { capabilities = ["deny"] }
        path "secret/data/less/theirs" { capabilities = ["deny"] }""")
    tls = {"VAULT_ADDR": vault.tls_address, "VAULT_CACERT": str(vault.ca), "VAULT_TOKEN": token}
    said = bring(region, vault, "--path", "less", status=1, **tls)
    assert summary(came=1, cannot=2) in said
    assert "secret/metadata/less/private/: Vault says 403, permission denied; the token's policy needs \"list\" on that path." in said
    assert "secret/data/less/theirs: Vault says 403, permission denied; the token's policy needs \"read\" on that path." in said
    assert "certificate is not from a trusted CA" in bring(region, vault, status=1, VAULT_ADDR=vault.tls_address)
    assert "no engine at nowhere, or the token" in bring(region, vault, "--mount", "nowhere", status=1, **tls)
    assert "invalid token" in bring(region, vault, status=1, VAULT_TOKEN="hvs.none")


def test_a_sealed_vault(vault, region):
    vault.seal()
    assert "Vault says 503, Vault is sealed" in bring(region, vault, status=1)
    vault.unseal()
