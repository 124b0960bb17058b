"""docs/backup.md is true: its commands are typed as they stand there, in a region whose secrets a script deletes and that burns down, and come to
the output that it shows. The drill disturbs no other region."""
import datetime
import json
import pathlib
import re
import time

import pytest

from backups import backup, burn, wait_safe
from cluster import BINARY, eventually, free_base_port, wait_in_sync
from federation import Federation
import page
from key_boundaries import allow, policy
from page import DURATION, TIME, Shell, blocks, without
from undoing import delete_user, new_key, new_user, reads

PAGE = (pathlib.Path(__file__).resolve().parents[2] / "docs" / "backup.md").read_text()
REFERENCE = (pathlib.Path(__file__).resolve().parents[2] / "docs" / "reference" / "backup.md").read_text()
EAST, WEST = "us-east-1", "eu-west-1"
SECONDS = 60
LOOKS = ("status", "rejoin", "get-secret-value")  # asked again until they show what the page says
# What is another one each time, once blanks are single ones.
CHANGES = (TIME, r"AKIA\w{16}", r"[0-9a-f]{8}-[0-9a-f]{12}-[0-9a-f]{8}", r"\b([0-9a-f]{32}|[0-9a-f]{16}|[0-9a-f]{8})\b",
           DURATION, r"\b[\d.]+ (bytes|KiB|MiB)\b", r"\b\d+( of \d+)?(?= rows)|(?<=log index )\d+")


class Place:
    """/etc/redoubt of a node, and stand-ins for sudo and systemd."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.folder = cluster.node_folder(EAST)
        self.good = ""  # the time to go back to
        self.port = free_base_port(1)  # of the drill
        self.dev = None
        for name in ("nas", "media"):
            (self.folder / name).mkdir()
        page.put_program(self.folder, "redoubt", f'exec {BINARY} "$@"')
        page.put_program(self.folder, "chown", '[ "$*" = "-R redoubt: /var/lib/redoubt" ]')
        page.put_aws_cli(self.folder)
        page.stand_in_for_sudo(self.folder, cluster.config(EAST))
        self.systemctl("start")
        self.shell = Shell(self.folder)

    def systemctl(self, verb):
        if verb == "restart":
            self.cluster.stop(EAST)
        self.cluster.start(EAST)

    def here(self, text):
        """With this machine's paths and times."""
        for path, there in (("/etc/redoubt", "."), ("/mnt/nas", "nas"), ("/media/disk", "media")):
            text = text.replace(path, str(self.folder / there))
        text = text.replace("2026-12-23 14:05", self.good)
        return re.sub(r"^redoubt dev", f"redoubt dev --port {self.port}", text)

    def type(self, command):
        """(what it printed, its exit status)"""
        if command.startswith("sudo systemctl "):
            self.systemctl(command.split()[2])
            return "", "0"
        if command.startswith("redoubt dev") and "--start no" not in command:  # in another shell
            self.dev = int(self.shell.run(f"{self.here(command)} >dev.log 2>&1 & echo $!"))
            eventually((self.folder / "drill" / "env").exists, SECONDS, what="the drill")
            return "", "0"
        if "the root key is lost" in command:
            (self.folder / "root.key").unlink()
        output, _, status = f"\n{self.shell.run(self.here(command) + chr(10) + 'echo $?')}".rpartition("\n")
        return output.strip(), status

    def close(self):
        if self.dev:
            self.shell.run(f"kill {self.dev}; wait {self.dev}")
        self.shell.close()


def plain(text):
    """However wide its columns are, without what changes, and without what is told to those who wait."""
    text = re.sub(r"(?m)^The replicas in .* are being checked: .*\n", "", text)
    return re.sub(r"  +", " ", without(text, CHANGES))


def follow(place, section):
    return page.follow(section, place.type, lambda text: plain(place.here(text)), SECONDS, LOOKS)


@pytest.fixture
def place():
    with Federation(regions=[EAST, WEST]) as cluster:
        cluster.start(WEST)
        place = Place(cluster)
        cluster.join()
        try:
            yield place
        finally:
            place.close()


def test_every_command(place):
    cluster, client = place.cluster, place.cluster.client(EAST)
    sections = dict(part.split("\n", 1) for part in PAGE.split("\n## ")[1:])
    sections |= {name: text for name, text in (part.split("\n", 1) for part in REFERENCE.split("\n## ")[1:])
                 if "    $ " in text and name != "A bucket"}
    n_typed = 0
    for name in ("app/db", "app/mail", "app/queue"):
        client.create_secret(Name=name, SecretString="first", AddReplicaRegions=[{"Region": WEST}])
    client.put_secret_value(SecretId="app/db", SecretString="second")

    settings = next(block for block in blocks(sections["Set it up"]) if block[0] == "[backup]")
    with open(cluster.config(EAST), "a", encoding="ascii") as config:
        config.write(place.here("\n" + "\n".join(settings) + "\n"))
    n_typed += follow(place, sections.pop("Set it up"))

    place.good = datetime.datetime.now(datetime.timezone.utc).isoformat()
    time.sleep(0.01)
    for name, way in (("app/db", {"ForceDeleteWithoutRecovery": True}), ("app/mail", {"RecoveryWindowInDays": 7})):
        client.remove_regions_from_replication(SecretId=name, RemoveReplicaRegions=[WEST])
        client.delete_secret(SecretId=name, **way)
    client.put_secret_value(SecretId="app/queue", SecretString="second")
    wait_safe(cluster, EAST)
    n_typed += follow(place, sections.pop("Bring secrets back"))
    assert client.get_secret_value(SecretId="app/db")["SecretString"] == "second"
    assert client.get_secret_value(SecretId="app/queue")["SecretString"] == "second"

    iam = cluster.client(EAST, service="iam")
    good, leaked = sorted((new_user(iam, "app", policy(allow("secretsmanager:GetSecretValue"))), new_key(iam, "app")))
    time.sleep(0.01)
    place.good = datetime.datetime.now(datetime.timezone.utc).isoformat()
    time.sleep(0.01)
    iam.update_access_key(UserName="app", AccessKeyId=leaked[0], Status="Inactive")
    delete_user(iam, "app")
    wait_safe(cluster, EAST)
    n_typed += follow(place, sections.pop("Undo a mistake"))
    assert [reads(cluster, "app/db", key, [EAST]) for key in (good, leaked)] == [{"second"}, {"UnrecognizedClientException"}]

    wait_safe(cluster, EAST)
    burn(cluster, EAST)
    n_typed += follow(place, sections.pop("Bring a region back"))
    for name in ("app/db", "app/mail", "app/queue"):
        wait_in_sync(client, name, [WEST])

    eventually(lambda: json.loads(backup(cluster, EAST, "status", "--json"))["backups"] == 2, what="the first backup of the new life")
    went_back = cluster.metric(WEST, "redoubt_region_went_back_total")
    for section in sections.values():
        n_typed += follow(place, section)
    assert n_typed > 20
    # The drill's region knows the others, and they do not take it for one of them.
    eventually(lambda: re.search(f"{WEST} +has another authority", place.shell.run(f"redoubt region list --config drill/{EAST}/redoubt.conf")))
    assert cluster.metric(WEST, "redoubt_region_went_back_total") == went_back
    for name in ("app/db", "app/mail", "app/queue"):
        wait_in_sync(client, name, [WEST])
