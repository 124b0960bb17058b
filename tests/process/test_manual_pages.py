"""The pages on access, the root key, the audit trail and administration are true: their commands are typed as they stand there (manual.py),
and come to the output that they show."""
import configparser
import json

import pytest
from botocore.exceptions import ClientError

import page
from cluster import Cluster, eventually
from manual import DOCS, Machines

EAST, WEST = "us-east-1", "eu-west-1"


@pytest.fixture
def place():
    with Cluster(regions=[EAST, WEST]) as cluster, Machines.of(cluster) as machines:
        cluster.client(EAST).create_secret(Name="app/db", SecretString="s1")
        yield cluster, machines


def text(name):
    return (DOCS / name).read_text()


def test_access(place):
    cluster, machines = place
    setting_up, trying = text("access.md").split("\n## Try it first\n")
    (cluster.folder / ".aws").mkdir()
    machines.follow(setting_up)
    credentials = configparser.ConfigParser()
    credentials.read(cluster.folder / ".aws" / "credentials")
    keys = credentials["alice"]
    alice = cluster.client(EAST, service="sts", access_key=keys["aws_access_key_id"], secret_key=keys["aws_secret_access_key"])
    assert alice.get_caller_identity()["Arn"] == "arn:aws:iam::111122223333:user/alice"
    # As an administrator of her account.
    credentials.read_string(machines.run("redoubt access-key create --account 111122223333 --profile root"))
    machines.export(**{name.upper(): value for name, value in credentials["root"].items()})
    machines.follow(trying)


def test_root_key(place):
    cluster, machines = place
    machines.input = file = cluster.node_folder(EAST) / "root.key"
    former = file.read_text()
    changing, removing = text("root-key.md").split("**3. Remove the former key**")
    machines.follow(changing)
    eventually(lambda: json.loads(machines.run("redoubt key status --json"))["behind"] == 0, what="nothing under the former key")
    machines.follow(removing)
    assert former not in file.read_text()
    machines.systemctl("restart")
    assert cluster.client(EAST, retries=5).get_secret_value(SecretId="app/db")["SecretString"] == "s1"


def test_audit(place):
    cluster, machines = place
    with pytest.raises(ClientError):
        cluster.client(EAST).get_secret_value(SecretId="app/none")
    machines.follow(text("audit.md"))
    # A reader of production.md has the endpoint in the environment, and may type on a machine that is no node.
    (command, _), = (step for step in page.steps(text("audit.md")) if not step[0].startswith("sudo "))
    assert "CreateSecret" in machines.run(f"env -u REDOUBT_CONFIG {command}")


def test_administration(place):
    cluster, machines = place
    machines.spellings.append((r"https://redoubt\.example\.org", cluster.endpoint(EAST)))
    machines.follow(text("administration.md"))
    assert "paused" in machines.run("redoubt region list")
