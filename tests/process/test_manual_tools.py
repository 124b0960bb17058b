"""The pages that need `redoubt dev` or Vault are true: their commands are typed as they stand there (manual.py).
docs/keys.md and docs/reference/clients.md."""
import json

import boto3
import pytest

from cluster import ACCOUNT, REGIONS
from manual import DOCS, Machines, sections
from tools import Place, find_aws_cli, find_tool
from vault_server import Vault


@pytest.fixture(scope="module")
def place():
    vault = find_tool("HashiCorp Vault", "vault", "vault")
    find_aws_cli()  # a Place has no network for the installation
    with Place() as dev, Machines(dev.home, {"laptop": dev.home}, dev.env()) as machines:
        (dev.home / "redoubt-data").symlink_to(dev.folder)
        machines.stand_in("vault", f'exec {vault} "$@"')
        yield dev, machines


def client(dev, service):
    env = dev.env()
    return boto3.client(service, region_name=REGIONS[0], endpoint_url=env["AWS_ENDPOINT_URL"], aws_access_key_id=env["AWS_ACCESS_KEY_ID"],
                        aws_secret_access_key=env["AWS_SECRET_ACCESS_KEY"])


def test_keys(place):
    dev, machines = place
    trust = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Principal": {"AWS": ACCOUNT}, "Action": "sts:AssumeRole"}]}
    client(dev, "iam").create_role(RoleName="app", AssumeRolePolicyDocument=json.dumps(trust))
    machines.run(f"redoubt failover-group create apps --prefix app/ --regions {','.join(dev.regions)} --endpoint $AWS_ENDPOINT_URL")
    machines.follow((DOCS / "keys.md").read_text())
    assert client(dev, "kms").describe_key(KeyId="alias/payments")["KeyMetadata"]["KeyState"] == "PendingDeletion"


def test_clients(place):
    dev, machines = place
    page = sections("reference/clients.md")
    with Vault() as vault:
        machines.export(VAULT_ADDR=vault.address, VAULT_TOKEN=vault.token)
        machines.follow(page["HashiCorp Vault"])
        for path in ("aws/config/root", "auth/aws/config/client"):
            assert vault.read(path)["sts_endpoint"] == vault.read(path)["iam_endpoint"] == dev.env()["AWS_ENDPOINT_URL"]
    machines.run("unset " + " ".join(dev.env()))
    machines.follow(page["Point a client at it"])
    machines.assert_typed("reference/clients.md")
