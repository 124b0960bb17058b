"""Types docs/stolen.md on the deployment of docs/production.md, after a thief has copied east1. An enrolled machine and the AWS CLI call the
balancer all the time, and no call may fail."""
import contextlib
import json
import re
import subprocess

import boto3
import botocore.config
import pytest

import loot
import page
from cluster import eventually
from debian import USER
from manual import sections
from test_production import NODES, deployment

pytestmark = pytest.mark.filterwarnings("ignore:Unverified HTTPS")
PAGE = sections("stolen.md")
DATA = "var/lib/redoubt/data"
KINDS = set(re.findall(r'"(\w+_exposed|rekey_\w+|\w+_files_stale)"', (loot.ROOT / "api/status/overview_problems.def").read_text()))
REGIONS = {"east2": "us-east-1", "east3": "us-east-1", "west1": "us-west-2", "europe1": "eu-west-1"}
LOADS = {"web1": "sudo redoubt run --env NAME=app/db#username -- printenv NAME",
         "east2": ". ./ann.env; aws secretsmanager put-secret-value --secret-id load --secret-string $SRANDOM --ca-bundle trusted.crt"}


@contextlib.contextmanager
def load(site):
    loop = "n=0; while [ ! -e stop ]; do ({}) >/dev/null; n=$((n + 1)); sleep 0.5; done; echo $n"
    processes = [subprocess.Popen(site.machines[name].command("bash", "-ec", loop.format(call)), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                  stderr=subprocess.STDOUT, text=True) for name, call in LOADS.items()]
    try:
        yield
    finally:
        for name in LOADS:
            site.machines[name].run("touch stop")
        outputs = [process.communicate(timeout=120)[0] for process in processes]
        print("calls:", outputs)
    assert [process.returncode for process in processes] == [0] * len(LOADS), outputs
    assert all(int(output.split()[-1]) > 10 for output in outputs), outputs


class Owner:
    witness = None

    def __init__(self, site):
        self.site, self.east = site, site.machines["east2"]
        self.east.run("cp /etc/redoubt/ca.crt trusted.crt")
        self.replace_key()

    def client(self, service):
        key_id, secret = self.east.run(". ./ann.env; echo $AWS_ACCESS_KEY_ID $AWS_SECRET_ACCESS_KEY").split()
        return boto3.client(service, region_name="us-east-1", endpoint_url=f"https://{self.east.address}:7400", verify=False,
                            aws_access_key_id=key_id, aws_secret_access_key=secret, config=botocore.config.Config(proxies={}))

    def bundle(self):
        return self.east.path(f"home/{USER}/trusted.crt")

    def machine_arn(self, name):
        return json.loads(self.site.machines["web1"].run("cat /var/lib/redoubt-machine/machine.json"))["arn"]

    def replace_key(self):
        self.east.run("sudo redoubt user create \"u$RANDOM\" --policy AdministratorAccess --env >next.env 2>/dev/null; sleep 2; mv next.env ann.env")

    def type(self, step, status=0):
        done = self.east.attempt(step[0])
        assert done.returncode == status and (not step[1] or page.shows(done.stdout.strip(), step[1])), done.stdout
        if "> ca.crt" in step[0]:
            self.east.run("mv ca.crt trusted.crt; sleep 3")  # a call in flight has the former file

    def kinds(self):
        return {row["kind"] for row in self.site.status()["problems"]} & KINDS

    def take_step(self, kind, act):
        eventually(lambda: kind in self.kinds(), 60, 1, kind)
        act()
        eventually(lambda: kind not in self.kinds(), 60, 1, f"the end of {kind}")

    def exposed(self, kind):
        return [row["name"] for row in json.loads(self.east.run("sudo redoubt rekey list --json"))["exposed"] if row["kind"] == kind]

    def save_files(self, names):
        for name in names:
            self.site.machines[name].run("sudo redoubt rekey files")

    def remove_credentials(self):
        for name in REGIONS:
            self.site.machines[name].run("sudo sed -i 's/^credentials.*/administrators = 123456789012/' /etc/redoubt/redoubt.conf; "
                                         "sudo systemctl kill --kill-whom=main --signal=HUP redoubt; sleep 1; "
                                         "sudo rm -f /etc/redoubt/credentials /etc/redoubt/admin.env")

    def replace_access_keys(self):
        self.replace_key()
        self.east.run("sleep 3")
        for key_id in self.exposed("access key"):
            self.east.run(f"sudo redoubt access-key deactivate {key_id}")

    def replace_root_key(self):
        self.east.run("sudo redoubt key next --file /etc/redoubt/root.key")
        self.site.machines["east3"].path("etc/redoubt/root.key").write_bytes(self.east.path("etc/redoubt/root.key").read_bytes())
        self.east.run("sudo redoubt key rotate-root")

    def replace_values(self):
        eventually(lambda: "app/db" not in self.exposed("secret"), 90, 1, "the rotation")
        for name in self.exposed("secret"):
            self.client("secretsmanager").put_secret_value(SecretId=name, SecretString="new")


def test_the_page(tmp_path):
    with deployment(tmp_path) as (site, _):
        machines, owner = site.machines, Owner(site)
        victims = [loot.Victim(region, machines[name].address, machines[name].path(DATA), machines[name].path("etc/redoubt/node.crt"))
                   for name, region in REGIONS.items()]
        thief = loot.Loot(tmp_path / "loot", machines["east1"].path("etc/redoubt"), machines["east1"].path(DATA), victims, owner)
        assert [name for name, works in thief.attempts().items() if not works] == []
        password = machines["web1"].run("sudo redoubt secret get 'app/db#password'")
        with load(site):
            site.write_files_of_balancer(NODES[1:])
            site.balancer.run("sudo systemctl kill --kill-whom=main --signal=USR2 haproxy")  # a reload, without procps
            first, *others = page.steps(PAGE["Shut it out"])
            owner.type(first, status=3)
            for step in others:
                owner.type(step)
            owner.take_step("certificate_files_stale", lambda: owner.save_files(REGIONS))
            owner.take_step("root_key_exposed", owner.replace_root_key)
            owner.take_step("credentials_exposed", owner.remove_credentials)
            owner.take_step("access_keys_exposed", owner.replace_access_keys)
            for step in page.steps(PAGE["Follow `status`"]):
                owner.type(step)
            owner.take_step("secrets_exposed", owner.replace_values)
        assert owner.kinds() == set()
        assert [name for name, works in thief.attempts().items() if works] == []
        assert site.balancer.attempt(f"PGPASSWORD='{password}' psql -h db1 -U app -c 'SELECT 1'").returncode != 0

        machines["east1"].switch_off()
        machines["east1"].replace()
        site.prepare("east1")
        site.reader.terminals["east1"] = machines["east1"].terminal()
        for command, name in (("sudo redoubt invite east1", "east2"), ("echo redoubt1-… | sudo redoubt join", "east1")):
            site.reader.enter(command, name)
        site.write_files_of_balancer()
        site.balancer.run("sudo systemctl restart haproxy")
        owner.type(page.steps(PAGE["Replace only the authority"])[0], status=3)
        machines["web1"].run("sudo redoubt machine renew")
        for step in others:
            owner.type(step)
        owner.save_files(["east1", *REGIONS])
        machines["east3"].run("sudo systemctl stop redoubt; sudo rm -r /var/lib/redoubt/data")
        machines["east3"].run("sudo -u redoubt redoubt node rebuild --address east2:7500 && sudo systemctl start redoubt")
        site.wait_until_safe()
        assert machines["web1"].run("sudo redoubt secret get app/db#username 2>/dev/null") == "app"
