"""`redoubt rekey` (docs/stolen.md), on the machines of test_setup.py. loot.py plays the thief."""
import contextlib
import datetime
import hashlib
import json
import re
import shutil
import signal
import ssl
import subprocess
import threading
import time

import pytest

import cures
import loot
from cluster import BINARY, eventually
from enrolment import Host
from settings import edit
from test_replacement import attempt, burn, deploy, status, wait_safe
from test_setup import ASIA, EAST, ENVIRONMENT, EUROPE, WEST, client, exported, some_machines  # noqa: F401

pytestmark = [pytest.mark.never_repeated("a check of access"), pytest.mark.filterwarnings("ignore:Unverified HTTPS")]
ORDER = ["rekey_unfinished", "root_key_exposed", "credentials_exposed", "access_keys_exposed", "machines_exposed", "kms_keys_exposed",
         "secrets_exposed"]


class Owner(cures.Person):
    """Owns a deployment like that of docs/production.md, and follows `status` on the second node of us-east-1."""

    def __init__(self, machines, has_witness=False):
        self.east1, self.east2, self.east3, self.west, self.europe, *self.spares = machines
        self.folder = self.east1.folder.parent
        self.env = deploy(self.east1, self.west, self.europe, has_witness) | {"AWS_ENDPOINT_URL": f"https://{self.east2.host}:7400"}
        for machine, line in zip(machines[1:3], self.east1.invite(self.east2.host, self.east3.host)):
            machine.join(line)
            machine.start()
        self.machines = machines
        self.witness = self.europe.folder / "data" if has_witness else None
        self.regions = {self.east2: EAST, self.east3: EAST, self.west: WEST} | ({} if has_witness else {self.europe: EUROPE})
        self.at, self.typed, self.n_bundles = self.east2, [], 0
        self.trust()
        self.client().create_secret(Name="load", SecretString="0")
        line = self.at.run("machine", "invite", "web1", "--role", "web", "--secret", "app/db").stdout
        self.web = Host(self.folder / "web1").enrol(re.search(r"'(.*)'", line)[1])
        wait_safe(self.at)

    def client(self, service="secretsmanager", at=None):
        return client(self.env, service=service, host=(at or self.at).host)

    def bundle(self):
        return self.env["AWS_CA_BUNDLE"]

    def machine_arn(self, name):
        return self.web.settings()["arn"]

    def trust(self):
        self.n_bundles += 1
        (path := self.folder / f"bundle{self.n_bundles}.crt").write_text(self.at.run("authority", "list", "--pem").stdout)
        self.env = self.env | {"AWS_CA_BUNDLE": str(path)}

    def is_robbed(self, machine=None):
        machine = machine or self.east1
        victims = [loot.Victim(region, node.host, node.folder / "data", node.folder / "node.crt") for node, region in self.regions.items()]
        return loot.Loot(self.folder / "loot", machine.folder, machine.folder / "data", victims, self)

    @contextlib.contextmanager
    def load(self, *more):
        """An SDK writes and reads, and an enrolled machine reads. No call may fail."""
        def repeat(call):
            try:
                while not done.wait(0.1):
                    call()
                    counts[call] += 1
            except Exception as error:
                errors.append(error)

        def write():
            value = str(time.time())
            (sdk := self.client()).put_secret_value(SecretId="load", SecretString=value)
            assert sdk.get_secret_value(SecretId="load")["SecretString"] == value

        def read():
            assert self.web.run("secret", "get", "app/db")
        done, errors, counts = threading.Event(), [], dict.fromkeys((write, read, *more), 0)
        threads = [threading.Thread(target=repeat, args=[call]) for call in counts]
        for thread in threads:
            thread.start()
        try:
            yield
        finally:
            done.set()
            for thread in threads:
                thread.join()
        print("calls:", {call.__name__: n for call, n in counts.items()})
        assert errors == [] and min(counts.values()) > 0

    def exposed(self, kind):
        return [row for row in json.loads(self.at.run("rekey", "list", "--json").stdout)["exposed"] if row["kind"] == kind]

    def answer(self, finding):
        return True

    def act(self, finding, step, shown):
        if step["act"] == "trust_authority":
            assert shown.count("BEGIN CERTIFICATE") == 2
            self.trust()
            time.sleep(1)  # the calls in flight have the former file
        elif step["act"] == "replace_credentials":
            for machine in self.regions:
                machine.config.write_text(re.sub(r"(?m)^credentials.*", "administrators = 123456789012", machine.config.read_text()))
                machine.process.send_signal(signal.SIGHUP)
        elif step["act"] == "add_root_key":
            key, *others = (machine.folder / "root.key" for machine, region in self.regions.items() if region == finding["region"])
            self.at.run("key", "next", "--file", key)
            for other in others:
                shutil.copy(key, other)
        elif step["act"] == "replace_values":
            for row in self.exposed("secret"):
                self.client().put_secret_value(SecretId=row["name"], SecretString="new")

    def fill(self, blank, step, shown):
        if blank == "KEY_ID":
            made = exported(self.at.run("access-key", "create", "--user", "app", "--env").stdout)
            self.env = self.env | {name: value for name, value in made.items() if "KEY" in name}
            time.sleep(1)
        return [row["name"] for row in self.exposed({"KEY_ID": "access key", "NAME": "machine"}[blank])]

    def type(self, step, words):
        self.typed.append(" ".join(words[:2]))
        yield attempt(self.find(step["node"]) if step["place"] == "node" else self.at, *words)

    def find(self, node):
        return next(machine for machine in self.machines if machine.config.exists() and machine.run("node", "id").stdout.strip() == node)

    def save_files(self, n_nodes=4):
        def stale():
            return [row for row in status(self.at)["problems"] if row["kind"] == "certificate_files_stale"]
        for finding in eventually(lambda: len(rows := stale()) == n_nodes and rows, 60, 0.5, "the stale files"):
            cures.follow(finding, self)
        eventually(lambda: not stale(), 60, 0.5, "the end of the stale files")

    def open_findings(self):
        return sorted((row for row in status(self.at)["problems"] if row["kind"] in ORDER), key=lambda row: ORDER.index(row["kind"]))

    def follow_status(self, *kinds):
        for kind in kinds:
            finding = eventually(lambda: (rows := self.open_findings()) and rows[0]["kind"] == kind and rows[0], 60, 0.5, kind)
            cures.follow(finding, self)
            eventually(lambda: finding["what"] not in [row["what"] for row in self.open_findings()], 60, 0.5, f"the end of {kind}")

    def finish(self):
        self.trust()
        self.at.run("rekey", "continue", "--clients-ready", "--accept-lockout")
        self.trust()


@contextlib.contextmanager
def background(machine, *words):
    with subprocess.Popen(["timeout", "120", BINARY, *words, "--config", machine.config], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          env=ENVIRONMENT) as process:
        try:
            yield process
        finally:
            process.terminate()


def read_until(process, text):
    for line in process.stdout:
        if text in line:
            return line
    raise AssertionError(f"the command has ended without {text!r}")


def test_every_kind_of_key_is_handled():
    page = " ".join((loot.ROOT / "docs/stolen.md").read_text().split())
    assert loot.kinds_in_the_code() == {name for name in loot.KEYS if not re.search(r"[./]key$", name)}
    assert [text for text in loot.KEYS.values() if isinstance(text, str) and text not in page] == []


@pytest.mark.parametrize("has_witness", [False, True], ids=["three sites", "with a witness"])
def test_nothing_from_the_copy_works_afterwards(machines, has_witness):
    owner = Owner(machines, has_witness)
    thief = owner.is_robbed()
    assert thief.private_files <= set(loot.KEYS)
    assert [name for name, works in thief.attempts().items() if not works] == []
    with owner.load(thief.keep_alive):
        owner.at.run("rekey", "stolen", owner.east1.host, status=3)
        assert "might read the new values" in owner.at.run("rekey", "secrets", status=1).stderr
        owner.follow_status("rekey_unfinished")
        owner.trust()
        owner.save_files()
        assert [machine for machine in owner.regions if (machine.folder / "ca.key").exists()] == [m for m in owner.regions if m is not owner.east3]
        owner.follow_status("root_key_exposed", "credentials_exposed", "access_keys_exposed", "secrets_exposed", "secrets_exposed")
    assert owner.open_findings() == []
    assert [name for name, works in thief.attempts().items() if works] == []

    # The deployment grows again, starts again, rebuilds a node from its configured files, and survives the loss of its first site.
    burn(owner.east1)
    new = owner.spares[0]
    new.join(*owner.at.invite(new.host))
    new.start()
    for machine in (owner.west, owner.europe):
        machine.stop()
        machine.start()
    burn(owner.east3)
    shutil.rmtree(owner.east3.folder / "data")
    (owner.east3.folder / "data").mkdir(0o700)
    owner.east3.run("node", "rebuild", "--address", f"{owner.at.host}:7500")
    owner.east3.start()
    wait_safe(owner.at)
    owner.client().put_secret_value(SecretId="app/db", SecretString="last")
    burn(owner.east2, owner.east3, new)
    eventually(lambda: status(owner.west).get("summary", {}).get("contained"), 60, 0.5, "the failover")
    assert owner.client(at=owner.west).get_secret_value(SecretId="app/db")["SecretString"] == "last"


def test_other_regions_refuse_a_removed_node(machines):
    owner = Owner(machines)
    identity = owner.east3.folder / "node.crt", owner.east3.folder / "node.key"
    kept = loot.connect(owner.west.host, loot.PEERS, *identity)
    assert loot.is_served(kept)
    kept.auto_open = 0
    removed = owner.at.run("node", "remove", owner.east3.run("node", "id").stdout.strip())
    assert "redoubt rekey stolen" in removed.stdout + removed.stderr
    eventually(lambda: not loot.is_served(kept), 15, 0.2)
    burn(owner.east1, owner.east2)
    owner.west.stop()
    owner.west.start()
    assert not loot.is_served(loot.connect(owner.west.host, loot.PEERS, *identity))
    assert loot.is_served(loot.connect(owner.west.host, loot.PEERS, owner.east1.folder / "node.crt", owner.east1.folder / "node.key"))

    # The refusal advises this for a region that was restored on the removed node.
    authority = hashlib.sha256(ssl.PEM_cert_to_DER_cert((owner.west.folder / "ca.crt").read_text())).hexdigest()
    owner.west.run("region", "add", EAST, "--address", f"{owner.east3.host}:7500", "--ca-sha256", authority)
    eventually(lambda: loot.is_served(loot.connect(owner.west.host, loot.PEERS, *identity)), 15, 0.2)


def test_a_node_is_down_and_the_command_is_interrupted(machines):
    """The thief listens at the address of the node that is down, with a certificate in its name."""
    owner = Owner(machines)
    thief = owner.is_robbed()
    owner.europe.stop()
    burn(owner.east1)
    callers = []
    with loot.impostor(owner.europe.host, *thief.forged[-1], callers):
        eventually(lambda: callers, what="a request to the impostor")
        with background(owner.at, "rekey", "stolen", owner.east1.host) as command:
            assert EUROPE in read_until(command, "which does not answer")
            callers.clear()
            time.sleep(3)
        assert callers == []
    thief.victims = thief.victims[:-1]
    assert not any(loot.is_served(loot.connect(victim.host, loot.PEERS, *identity)) for victim in thief.victims for identity in thief.forged)
    assert owner.open_findings()[0]["kind"] == "rekey_unfinished"
    assert "is being replaced" in owner.at.run("invite", owner.spares[0].host, status=1).stderr
    assert "still being replaced" in owner.at.run("rekey", "files", status=1).stderr
    burn(owner.at)
    owner.at.start()
    owner.client().put_secret_value(SecretId="load", SecretString="1")

    with background(owner.at, "rekey", "continue") as command:
        read_until(command, "which does not answer")
        owner.europe.start()
        assert command.wait(120) == 3
    owner.trust()
    with background(owner.at, "rekey", "continue", "--clients-ready") as command:
        read_until(command, "web1 to learn")
        owner.web.run("machine", "renew")
        eventually(lambda: 'stage="renew"' in owner.west.log.read_text(), 60, 0.05)
    owner.follow_status("rekey_unfinished")
    owner.trust()
    assert not thief.poses_as_the_api() and owner.web.run("secret", "get", "app/db") == "first"
    assert not loot.is_served(loot.connect(owner.europe.host, loot.PEERS, *thief.forged[0]))


def test_a_whole_site_is_stolen(machines):
    owner = Owner(machines)
    identity = owner.west.folder / "node.crt", owner.west.folder / "node.key"
    owner.at.run("switchover", "--to", WEST)
    assert "shut out that whole site" in owner.at.run("rekey", "stolen", EAST, status=1).stderr
    assert "that it names" in owner.at.run("rekey", "stolen", owner.at.host, status=1).stderr
    assert f"belongs to {EAST}" in owner.europe.run("rekey", "stolen", owner.east1.host, status=1).stderr
    assert "nowhere" in owner.at.run("rekey", "stolen", "nowhere", status=1).stderr
    assert "No theft is on record" in owner.at.run("rekey", "list", status=1).stderr
    assert "Nothing was changed" in owner.at.run("rekey", "stolen", WEST, "--dry-run").stdout and owner.open_findings() == []
    owner.europe.run("rekey", "stolen", WEST, status=3)  # neither the home nor the primary
    owner.trust()
    owner.europe.run("rekey", "continue", "--clients-ready", "--accept-lockout")
    owner.trust()
    assert "access key" in owner.europe.run("rekey", "list").stdout
    del owner.regions[owner.west]
    owner.regions[owner.east1] = EAST
    assert not any(loot.is_served(loot.connect(machine.host, loot.PEERS, *identity)) for machine in owner.regions)
    owner.client().put_secret_value(SecretId="app/db", SecretString="second")
    owner.save_files()
    assert "rekey secrets" in owner.at.run("rekey", "accept", status=1).stderr
    owner.follow_status("credentials_exposed", "access_keys_exposed", "secrets_exposed")
    new = owner.spares[0]
    new.join(re.search(r"redoubt1-\S+", owner.europe.run("invite", f"{WEST}={new.host}", "--replace").stdout)[0])
    new.start()
    owner.at.run("rekey", "accept")
    wait_safe(owner.at)
    assert owner.client(at=new).get_secret_value(SecretId="app/db")["SecretString"] == "second"


def test_only_the_authority_is_replaced(machines):
    """One region has identities of its own. Sessions go on."""
    owner = Owner(machines)
    lone = owner.spares[0]
    lone.join(*owner.east1.invite(f"{ASIA}={lone.host}"))
    lone.config.write_text(re.sub(r"(?m)^home.*\n", "", lone.config.read_text()))
    lone.start()
    session = owner.client("sts").get_session_token()["Credentials"]
    eventually(lambda: attempt(owner.east1, "rekey", "authority", "--dry-run").returncode == 0, 60, 1)
    with owner.load():
        owner.east1.run("rekey", "authority", status=3)
        owner.at = owner.east1
        owner.follow_status("rekey_unfinished")
        owner.trust()
    assert owner.open_findings() == []
    former = owner.east1.folder / "node.crt", owner.east1.folder / "node.key"
    assert not any(loot.is_served(loot.connect(machine.host, loot.PEERS, *former)) for machine in (*owner.regions, lone))
    assert loot.is_accepted(loot.Victim(EAST, owner.at.host, None, None), session["AccessKeyId"], session["SecretAccessKey"], session["SessionToken"])
    owner.save_files(6)
    owner.at.run("rekey", "authority", status=3)
    owner.finish()
    owner.save_files(6)
    assert owner.client(at=owner.west).get_secret_value(SecretId="app/db")["SecretString"] == "first"


def test_another_tool_manages_the_certificates(machines):
    owner = Owner(machines)
    thief = owner.is_robbed()
    edit(owner.west.config, peer={"renew": "false"})
    owner.west.stop()
    owner.west.start()
    assert "renew = false" in owner.at.run("rekey", "stolen", owner.east1.host, status=1).stderr
    assert thief.poses_as_the_node() and owner.open_findings() == []
    owner.web.run("machine", "renew")  # so soon after the enrolment, the home does not record it
    owner.at.run("rekey", "stolen", owner.east1.host, "--keep-authority")
    eventually(lambda: not thief.poses_as_the_node(), 15, 0.5)
    assert not (thief.forges_a_session() or thief.forges_a_machine() or thief.decrypts_a_new_value())
    owner.web.run("machine", "renew")
    assert owner.web.run("secret", "get", "app/db") == "first"


def test_the_only_node_is_stolen_and_restored(machines):
    only, new = machines[:2]
    only.init().start()
    (share := only.folder.with_name("share")).mkdir()
    only.run("config", "set", f"backup.target={share}")
    client(only.admin()).create_secret(Name="app/db", SecretString="first")
    eventually(lambda: "fully backed up" in attempt(only, "backup", "status").stdout, every=0.5)
    before = datetime.datetime.now(datetime.timezone.utc).isoformat()
    assert "redoubt rekey leaked" in only.run("rekey", "stolen", only.host, status=1).stderr
    burn(only)
    material = loot.open_keys(loot.read_state(only.folder / "data"), EAST.encode(), root := bytes.fromhex((only.folder / "root.key").read_text()))[1]
    shutil.rmtree(only.folder / "data")
    only.run("backup", "restore", "--from", share)
    only.start()
    only.run("rekey", "leaked", "--clients-ready")
    assert subprocess.run(["openssl", "verify", "-CAfile", "/dev/stdin", only.folder / "api.crt"], capture_output=True, text=True,
                          input=(bundle := only.run("authority", "list", "--pem").stdout)).returncode != 0
    new.folder.write_text(bundle)
    assert client(only.admin() | {"AWS_CA_BUNDLE": str(new.folder)}).get_secret_value(SecretId="app/db")["SecretString"] == "first"
    assert len(loot.open_keys(loot.read_state(only.folder / "data"), EAST.encode(), root)[1]) == 2 * len(material) > 0
    kinds = ["root_key_exposed", "credentials_exposed", "secrets_exposed", "certificate_files_stale"]
    assert [row["kind"] for row in status(only)["problems"]] == kinds

    # The files that the owner keeps from now on restore the region, also to a time before the new keys.
    kept = (only.folder / "api.crt").read_bytes()
    (only.folder / "api.crt").write_bytes(unreadable := kept * 10000)
    assert "api.crt" in only.run("rekey", "files", status=1).stderr and (only.folder / "api.crt").read_bytes() == unreadable
    (only.folder / "api.crt").write_bytes(kept)
    only.run("rekey", "files")
    assert "Nothing was changed" in only.run("rekey", "files").stdout
    for options in ((), ("--at", before)):
        eventually(lambda: "fully backed up" in attempt(only, "backup", "status").stdout, every=0.5)
        burn(only)
        shutil.rmtree(only.folder / "data")
        shown = only.run("backup", "restore", "--from", share, *options).stdout
        assert "counts as a copy" not in shown and ("run redoubt rekey leaked" in shown) == bool(options), shown
        only.start()
        assert client(only.admin()).get_secret_value(SecretId="app/db")["SecretString"] == "first"
    only.run("rekey", "leaked", "--clients-ready")
    assert [row["kind"] for row in status(only)["problems"]] == kinds


def test_a_node_is_lost_while_the_command_waits(machines):
    """The stolen node has been removed before. The command is then stopped, and given the lost site too."""
    owner = Owner(machines)
    thief = owner.is_robbed()
    removed = owner.at.run("node", "remove", owner.east1.run("node", "id").stdout.strip())
    burn(owner.east1, owner.europe)
    with background(owner.at, *re.search(r"redoubt (rekey stolen \w+)", removed.stdout + removed.stderr)[1].split()) as command:
        assert EUROPE in read_until(command, "name it in `redoubt rekey stolen`")
    owner.at.run("rekey", "stolen", EUROPE, status=3)
    owner.finish()
    thief.victims = thief.victims[:-1]
    assert not thief.poses_as_the_node() and not thief.forges_a_session()
    owner.save_files(3)
    owner.client().put_secret_value(SecretId="app/db", SecretString="second")


def test_a_witness_is_stolen(machines):
    owner = Owner(machines, has_witness=True)
    identity, new = (owner.europe.folder / "node.crt", owner.europe.folder / "node.key"), owner.spares[0]
    assert loot.is_served(loot.connect(owner.west.host, loot.PEERS, *identity))
    advised = re.search(r"redoubt (invite .*)", owner.east1.run("rekey", "stolen", owner.europe.host).stdout)[1]
    eventually(lambda: not any(loot.is_served(loot.connect(machine.host, loot.PEERS, *identity)) for machine in owner.regions), 30, 0.5)
    new.join(re.search(r"redoubt1-\S+", owner.east1.run(*advised.replace("HOST", new.host).split()).stdout)[0])
    new.start()
    wait_safe(owner.at)


def test_a_removed_region_has_the_authority(machines):
    east, west, europe = machines[:3]
    east.init().start()
    for machine, line in zip((west, europe), east.invite(f"{WEST}={west.host}", f"{EUROPE}={europe.host}")):
        machine.join(line)
        machine.start()
    forged = loot.forge(west.folder, europe.folder / "node.crt", west.folder / "forged.pem")
    eventually(lambda: attempt(east, "rekey", "authority", "--dry-run").returncode == 0, 60, 1)
    burn(west)
    advised = re.search(r"redoubt (rekey .*)", east.run("region", "remove", WEST, "--force").stderr)[1]
    assert loot.is_served(loot.connect(east.host, loot.PEERS, forged))
    east.run(*advised.split(), "--clients-ready")
    assert not any(loot.is_served(loot.connect(machine.host, loot.PEERS, forged)) for machine in (east, europe))
