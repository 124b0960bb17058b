"""Types the set-up of docs/backup.md on the deployment of docs/production.md, which the manual links before it. The backup target is then a stored
setting, so no node's redoubt.conf names it."""
import datetime

import page
from cluster import eventually
from debian import USER
from manual import sections
from test_production import NODES, deployment

PAGE = sections("backup.md")
FIRST_NODES = {"east1": "us-east-1", "west1": "us-west-2", "europe1": "eu-west-1"}


def copy(source, path, target, destination):
    """Does what the page says in words. The copy is readable for all."""
    target.path(destination).write_bytes(source.path(path).read_bytes())
    target.path(destination).chmod(0o644)


def test_the_set_up_after_production(tmp_path):
    _, create, configure, verify, _ = PAGE["Set it up"].split("\n**")
    with deployment(tmp_path, spare=["admin1"]) as (site, _):
        machines, reader, admin = site.machines, site.reader, site.machines["admin1"]
        admin.run("sudo apt-get install --no-install-recommends openssl")
        reader.follow(create)
        for name in NODES:
            copy(admin, f"home/{USER}/recovery.pub", machines[name], "etc/redoubt/recovery.pub")
        page.follow(configure, reader.enter, str, 60, ["backup status"])
        for name, region in FIRST_NODES.items():
            eventually(lambda: list((tmp_path / "share" / region).glob("keys/*")), 60, 0.5, f"the root key of {region} in the target")
            copy(machines[name], "etc/redoubt/redoubt.conf", admin, f"home/{USER}/redoubt.conf")
            reader.follow(verify)

        # The verification has run as root, and must have left nothing in the target that the servers cannot use.
        for name in FIRST_NODES:
            machines[name].run("sudo redoubt backup create; sudo -u redoubt redoubt backup verify")
        site.wait_until_safe()

        # The commands of the next sections find the stored target without --from.
        at = datetime.datetime.now(datetime.timezone.utc).isoformat()
        reader.enter("aws secretsmanager delete-secret --secret-id load --force-delete-without-recovery", "east1")
        assert "1 recreated" in machines["east1"].run(f"sudo redoubt backup restore-secret load --deleted --at {at}")
