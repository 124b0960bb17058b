"""docs/moving.md is true: its commands are typed as they stand there, in a region beside a second deployment that plays AWS, a Vault and files as
people have them, and come to the output that it shows. No command of it reaches AWS."""
import json
import pathlib
import re
import shlex

import pytest

import page
from cluster import BINARY, Cluster, eventually
from federation import Federation
from vault_server import Vault

PAGE = (pathlib.Path(__file__).resolve().parents[2] / "docs" / "moving.md").read_text()
HERE, THERE = "eu-west-1", "us-east-1"
SECONDS = 30
LOOKS = ("region status", "region rejoin", "region promote", "region remove")
MANIFESTS = {"apiVersion": "v1", "kind": "List", "items": [
    {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "tls", "namespace": "web"}, "stringData": {"password": "p"}}]}


class Place:
    """/etc/redoubt of the node, with a shell whose `aws` and `redoubt` take the second deployment for AWS."""

    def __init__(self, here, there):
        self.folder = here.node_folder(HERE)
        self.cloud = there.endpoint(THERE)
        key = there.client(THERE)._request_signer._credentials.get_frozen_credentials()
        page.put_program(self.folder, "redoubt", f'exec {BINARY} "$@"')
        page.put_program(self.folder, "kubectl", f"echo {shlex.quote(json.dumps(MANIFESTS))}")
        page.put_aws_cli(self.folder)
        (self.folder / "config").write_text(f"[default]\nregion = {THERE}\n")
        (self.folder / "aws").write_text(f"[default]\naws_access_key_id = {key.access_key}\naws_secret_access_key = {key.secret_key}\n")
        (self.folder / "passphrase").write_text("correct horse battery staple\n")
        (self.folder / ".env").write_text("API_KEY=k-123\nDB_PASSWORD='two words'\n")
        (self.folder / "passwords.csv").write_text("name,url,username,password\nmail,https://mail.example,ann,a\nwiki,https://wiki.example,ann,b\n")
        page.stand_in_for_sudo(self.folder, here.config(HERE))
        self.shell = page.Shell(self.folder)
        for name, value in {"AWS_SHARED_CREDENTIALS_FILE": self.folder / "aws", "AWS_CONFIG_FILE": self.folder / "config",
                            "AWS_ENDPOINT_URL": self.cloud}.items():
            self.shell.run(f"export {name}={value}")

    def enter(self, command):
        here = command.replace("import aws", f"import aws --from {self.cloud}" if " '" not in command else "import aws")
        here = here.replace("--to aws", f"--to {self.cloud}").replace("aws:?", f"aws:{self.cloud}?credentials={self.folder / 'aws'}&interval=1&")
        assert not re.search(r"import aws (?!--from)|--to aws|aws:\?", here), command
        output, _, status = f"\n{self.shell.run(here + chr(10) + 'echo $?')}".rpartition("\n")
        return output.strip(), status

    def follow(self, section):
        return page.follow(section, self.enter, lambda text: re.sub(r"  +", " ", text), SECONDS, LOOKS)


@pytest.fixture
def place():
    with Cluster(regions=[THERE]) as there, Federation(regions=[HERE]) as here:
        there.start(THERE)
        here.start(HERE)
        place = Place(here, there)
        place.there, place.here = there.client(THERE), here.client(HERE)
        yield place
        place.shell.close()


def delete(client, prefix):
    for found in client.get_paginator("list_secrets").paginate(Filters=[{"Key": "name", "Values": [prefix]}]):
        for secret in found["SecretList"]:
            client.delete_secret(SecretId=secret["ARN"], ForceDeleteWithoutRecovery=True)


def held(client):
    """Returns the versions, tags and time of the last change of each secret."""
    return {secret["Name"]: [secret.get(member) for member in ("SecretVersionsToStages", "Tags", "LastChangedDate")]
            for secret in client.list_secrets()["SecretList"]}


def test_every_command(place):
    sections = dict(part.split("\n", 1) for part in re.split(r"\n##+ ", PAGE)[1:])
    for name in ("app/db", "app/mail"):
        place.there.create_secret(Name=name, SecretString=f"{name} there")
    copying, undoing = sections.pop("Start with a read-only copy of AWS").split("**To undo this step,**")
    untouched = held(place.there)
    n_typed = place.follow(copying)
    eventually(lambda: held(place.here).keys() == untouched.keys(), what="the replicas")
    n_typed += place.follow(undoing)
    assert not held(place.here) and held(place.there) == untouched

    before, _, after = sections.pop("Import").partition("It never overwrites a change")
    n_typed += place.follow(before)
    place.here.put_secret_value(SecretId="app/db", SecretString="changed here")
    n_typed += place.follow(after)

    with Vault() as vault:
        vault.enable("secret", version=2)
        for name in ("team/one", "team/two"):
            vault.write(f"secret/data/{name}", {"data": {"password": "v"}})
        place.shell.run(f"export VAULT_ADDR={vault.address} VAULT_TOKEN={vault.token}")
        n_typed += place.follow(sections.pop("Vault and OpenBao"))
    n_typed += place.follow(sections.pop("Files"))
    n_typed += place.follow(sections.pop("Export"))
    assert place.there.get_secret_value(SecretId="shop/API_KEY")["SecretString"] == "k-123"

    delete(place.here, "app/")
    n_typed += place.follow(copying + sections.pop("A region that is AWS Secrets Manager"))
    eventually(lambda: {"app/db", "app/mail"} <= held(place.here).keys(), what="the replicas")
    assert place.here.get_secret_value(SecretId="app/db")["SecretString"] == "app/db there"
    n_typed += place.follow(sections.pop("A move without a stop"))
    eventually(lambda: place.here.describe_secret(SecretId="app/mail").get("PrimaryRegion") == THERE, what="the way back")
    assert not sections and n_typed > 15, (sections, n_typed)
