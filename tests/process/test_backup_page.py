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
from page import DURATION, TIME, Shell, without
from undoing import delete_user, new_key, new_user, reads

PAGE = (pathlib.Path(__file__).resolve().parents[2] / "docs" / "backup.md").read_text()
REFERENCE = (pathlib.Path(__file__).resolve().parents[2] / "docs" / "reference" / "backup.md").read_text()
EAST, WEST = "us-east-1", "eu-west-1"
SECONDS = 60
LOOKS = ("status", "rejoin", "get-secret-value")  # asked again until they show what the page says
# What is another one each time, once blanks are single ones.
CHANGES = (TIME, r"AKIA\w{16}", r"[0-9a-f]{8}-[0-9a-f]{12}-[0-9a-f]{8}", r"\b([0-9a-f]{32}|[0-9a-f]{16}|[0-9a-f]{8})\b",
           DURATION, r"\b[\d.]+ (bytes|KiB|MiB)\b", r"\b\d+( of \d+)?(?= rows)|(?<=log index )\d+")
# The whole output of the commands for which the pages show only a part.
UNABRIDGED = """
    $ sudo redoubt backup status
    target         /var/backups/redoubt
    log            fully backed up
    backups        1
    first backup   2026-12-23T13:02:11Z, 3.1 s ago
    last backup    2026-12-23T13:02:11Z, 3.1 s ago
    last verified  2026-12-23T13:02:13Z, 1.2 s ago
    last check     2026-12-23T13:02:12Z, 2.1 s ago
    $ sudo redoubt backup verify
    Backup 00000001-01a2a72ecb36-d3ed0dcb, created 2026-12-23T13:02:11.478Z, is good. Decrypted 4 values of 3 secrets.
    Replayed the log up to 2026-12-23T13:02:11.478Z.
    Not compared with a previous backup: none has the same log and root key.
    Every object was read just now.
    $ sudo redoubt backup restore-secret
    Region us-east-1 as it was at 2026-12-23T14:05:00.000Z:
    ACCOUNT       NAME      RESULT     THEN                                          NOW                     NOTE
    123456789012  app/db    recreated  2: AWSCURRENT 3f91908c, AWSPREVIOUS 745f3459  -  Not restored without --replace: its replica in eu-west-1.
    123456789012  app/mail  changed    1: AWSCURRENT 4bec61c5  1: AWSCURRENT 4bec61c5  The secret was scheduled to be deleted. …
    1 recreated, 1 changed, 0 unchanged, 0 refused, 0 skipped
    $ sudo redoubt backup undo --at
    Region us-east-1 as it was at 2026-12-23T14:05:00.000Z:
    ACCOUNT       WHAT  PLAN  DETAILS
    123456789012  user/app  to recreate  + inline policy own: Allow secretsmanager:GetSecretValue on *
    123456789012  access-key/AKIA2XW7ZK3QH5RDM4TB  to recreate  It works again for user app.
                  It was deleted at 2026-12-23T14:07:12Z.
    123456789012 access-key/AKIAQ6JN3YVC7LGE2SPF kept as it is It was deactivated later. To restore it anyway, name it: access-key/X
    2 to recreate; 1 kept as it is
    $ sudo redoubt backup list --config
    FROM                      TO                        BACKUPS  RESTORABLE
    2026-12-23T13:02:11.478Z  2026-12-23T15:20:31.389Z  1        any time

    BACKUP                          CREATED
    00000001-01a2a72ecb36-d3ed0dcb  2026-12-23T13:02:11.478Z

    Not checked: whether the recovery key decrypts the backups. That needs --recovery-key.
    Every object was read just now.
    $ sudo redoubt backup restore --from
    Restored region us-east-1 as it was at 2026-12-23T15:20:31.389Z, the latest state in the backups.

    Next steps:
    1. Make sure that the region runs nowhere else. The last backed-up change is 11 min old.
       Two copies of a region would both write backups, replicate and rotate secrets.
    2. Start the server on this node, 6d4654e89829c0a9. It is the region's only node.
    3. Delete the stores of the other nodes, and join them as new nodes (redoubt node token).
       If a majority starts with its old stores, the region returns to their data.
    4. Check other regions for later changes: redoubt region rejoin --config /etc/redoubt/redoubt.conf
    5. Find secrets that survive only as replicas: redoubt region diff us-east-1 OTHER --config /etc/redoubt/redoubt.conf
    $ sudo redoubt backup inspect
    backup    00000002-01a2a72ed24f-3cee1d2f
    created   2026-12-23T15:41:07.295Z
    holds     3 secrets, 28 rows, 6.3 KiB in 2 layers
    state     log index 34, …
    log       00000002-01a2a72ecb19-cdd1a2a7
    root key  b8d5eb8ea97fa3320bef17ac3dc3420f
    release   …
"""


class Place:
    """/etc/redoubt of a node, and stand-ins for sudo and systemd."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.folder = cluster.node_folder(EAST)
        self.good = ""  # the time to go back to
        self.port = free_base_port(1)  # of the drill
        self.dev = None
        self.outputs = {}  # by command
        for name in ("nas", "media"):
            (self.folder / name).mkdir()
        page.put_program(self.folder, "redoubt", f'exec {BINARY} "$@"')
        page.put_program(self.folder, "chown", '[ "$*" = "-R redoubt: /var/lib/redoubt" ]')
        page.put_aws_cli(self.folder)
        page.stand_in_for_sudo(self.folder, cluster.config(EAST))
        cluster.start(EAST)
        self.shell = Shell(self.folder)

    def here(self, text):
        """With this machine's paths and times."""
        for path, there in (("/etc/redoubt", "."), ("/var/backups", "nas"), ("/media/disk", "media")):
            text = text.replace(path, str(self.folder / there))
        text = text.replace("2026-12-23 14:05", self.good)
        return re.sub(r"^redoubt dev", f"redoubt dev --port {self.port}", text)

    def type(self, command):
        """(what it printed, its exit status)"""
        if command.startswith("sudo systemctl enable --now "):
            self.cluster.start(EAST)
            return "", "0"
        if command.startswith("redoubt dev") and "--start no" not in command:  # in another shell
            self.dev = int(self.shell.run(f"{self.here(command)} >dev.log 2>&1 & echo $!"))
            eventually((self.folder / "drill" / "env").exists, SECONDS, what="the drill")
            return "", "0"
        if "the root key is lost" in command:
            (self.folder / "root.key").unlink()
        output, _, status = f"\n{self.shell.run(self.here(command) + chr(10) + 'echo $?')}".rpartition("\n")
        self.outputs[command] = output.strip()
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

    set_up, verify = sections.pop("Set it up").split("**3.")
    n_typed += follow(place, set_up)
    eventually(lambda: "none" not in place.type(page.steps(set_up)[-1][0])[0].split(), SECONDS, what="the first verification")
    n_typed += follow(place, verify)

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
    place.type("sudo redoubt backup list --config redoubt.conf")
    burn(cluster, EAST)
    assert "any time" in place.type("sudo redoubt backup list --from /var/backups/redoubt")[0]
    n_typed += follow(place, sections.pop("Bring a region back") + sections.pop("What comes back"))
    for name in ("app/db", "app/mail", "app/queue"):
        wait_in_sync(client, name, [WEST])

    eventually(lambda: json.loads(backup(cluster, EAST, "status", "--json"))["backups"] == 2, what="the first backup of the new life")
    went_back = cluster.metric(WEST, "redoubt_region_went_back_total")
    for section in sections.values():
        n_typed += follow(place, section)
    assert n_typed > 20
    for beginning, expected in page.steps(UNABRIDGED):
        output = next(output for command, output in place.outputs.items() if command.startswith(beginning))
        assert page.shows(plain(output), plain(place.here(expected))), f"$ {beginning}\n{output}"
    # The drill's region knows the others, and they do not take it for one of them.
    eventually(lambda: re.search(f"{WEST} +has another authority", place.shell.run(f"redoubt region list --config drill/{EAST}/redoubt.conf")))
    assert cluster.metric(WEST, "redoubt_region_went_back_total") == went_back
    for name in ("app/db", "app/mail", "app/queue"):
        wait_in_sync(client, name, [WEST])
