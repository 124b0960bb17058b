"""A lost site comes back under its own name (docs/production.md, "When a site is lost"). The machines are those of test_setup.py."""
import json
import re
import shutil
import ssl
import subprocess
import time

import pytest

import cures
import page
from cluster import BINARY, eventually
from manual import sections
from test_setup import ASIA, EAST, ENVIRONMENT, EUROPE, WEST, client, exported, some_machines  # noqa: F401

INVITATION = re.compile(r"redoubt1-[^\s']+")
BALANCER = "secrets.example.com"


def attempt(machine, *words):
    return subprocess.run([BINARY, *map(str, words), "--config", machine.config], capture_output=True, text=True, timeout=120, env=ENVIRONMENT)


def status(machine):
    return json.loads(attempt(machine, "status", "--json").stdout)


def findings(machine):
    report = status(machine)
    return report["problems"] + [loss for loss in report["losses"] if loss["kind"] not in ("loss_of_audit", "loss_without_backup")]


def wait_safe(machine):
    def is_safe():
        left[:] = [row for row in findings(machine) if row["kind"] != "requests_failing"]
        return not left
    left = []
    try:
        eventually(is_safe, 60, 0.5)
    finally:
        assert left == []


def burn(*machines):
    for machine in machines:
        machine.process.kill()
        machine.process.wait()
        machine.process = None


def boot_in_vain(machine, reason):
    done = subprocess.run([BINARY, "server", "--config", machine.config], capture_output=True, text=True, timeout=60, env=ENVIRONMENT)
    assert done.returncode == 1 and reason in done.stderr, done.stderr
    return done.stderr


def deploy(first, second, third, is_witness=False):
    first.init().start()
    for machine, line in zip((second, third), first.invite(f"{WEST}={second.host}", f"{EUROPE}={'witness@' * is_witness}{third.host}")):
        machine.join(line)
        machine.start()
    key = client(first.admin(), service="kms").create_key()["KeyMetadata"]["Arn"]
    client(first.admin()).create_secret(Name="app/db", SecretString="first", KmsKeyId=key)
    first.run("protect")
    wait_safe(second)
    return exported(first.run("user", "create", "app", "--policy", "AdministratorAccess", "--env").stdout) | {
        "AWS_CA_BUNDLE": str(second.folder / "ca.crt")}


class Operator(cures.Person):
    """Follows `status` on one machine. Every silent site is lost, and gets the next of the spare machines."""

    def __init__(self, at, *spares):
        self.at, self.spares, self.typed, self.printed = at, list(spares), [], ""

    def answer(self, finding):
        return False

    def act(self, finding, step, shown):
        if step["act"] == "paste_invitation":
            machine = self.spares.pop(0)
            self.typed.append("join")
            machine.join(INVITATION.findall(self.printed)[-1])
            machine.start()

    def fill(self, blank, step, shown):
        return [{"HOST": self.spares[0].host}[blank]]

    def type(self, step, words):
        done = attempt(self.at, *words)
        self.typed.append(words[0])
        self.printed += done.stdout + done.stderr
        yield done

    def cure(self, *kinds):
        cures.follow(eventually(lambda: next((row for row in findings(self.at) if row["kind"] in kinds), None), 30, 0.5, str(kinds)), self)


def await_failover(machine):
    return eventually(lambda: (summary := status(machine).get("summary", {})).get("contained") and summary, 30, 0.5, "the failover")


def files_in(folder):
    return {path: path.stat().st_mtime_ns for path in folder.rglob("*") if path.is_file()}


def test_the_first_site_is_replaced_in_two_commands(machines):
    east, west, europe, new, second = machines[:5]
    env, share = deploy(east, west, europe), east.folder.with_name("share")
    share.mkdir()
    east.run("config", "set", f"backup.target={share}", f"api.tls_names={BALANCER}")
    assert "is not lost: it answers" in west.run("invite", f"{EAST}={new.host}", "--replace", status=1).stderr
    assert "not a witness or a trusted peer" in west.run("invite", f"{ASIA}={new.host}", "--replace", status=1).stderr
    eventually(lambda: "fully backed up" in attempt(east, "backup", "status").stdout and list((share / EAST / "backups").iterdir()), every=0.5)
    time.sleep(11)  # the sites report what they have, and the lag must not include this idle time
    lost_at = time.monotonic()
    burn(east)
    summary = await_failover(west)
    assert summary["happened"] == f"{EAST} is down."
    assert re.fullmatch(r"The account has failed over to \S+, and its clients read and write as before\. "
                        r"The loss of another site would stop writes\.", summary["clients"])
    assert summary["next"].endswith(f"redoubt invite {EAST}=HOST --replace")
    shown = attempt(west, "status").stdout
    assert shown.startswith(f"{EAST} is down. The account has failed over") and "region promote" not in shown
    client(env, host=west.host).put_secret_value(SecretId="app/db", SecretString="second")
    lags = [member["lag_ms"] for region in status(west)["regions"] for group in region["failover_groups"] for member in group.get("members", ())]
    assert 0 < max(lags) < 1000 * (time.monotonic() - lost_at)

    operator = Operator(west, new)
    operator.cure("region_down")
    assert operator.typed == ["invite", "join"] and "had no secret or KMS key that the other regions lack" in operator.printed
    served = ssl.get_server_certificate((new.host, 7400))
    assert BALANCER in subprocess.run(["openssl", "x509", "-noout", "-text"], input=served, capture_output=True, text=True).stdout
    assert client(env, host=new.host).get_secret_value(SecretId="app/db")["SecretString"] == "second"
    second.join(*new.invite(second.host))
    second.start()
    wait_safe(west)

    # The burnt machine says why it stops, and needs no network for that the second time.
    new.stop()
    second.stop()
    before = files_in(share / EAST)
    assert "server.started" in boot_in_vain(east, f"the site {EAST} was replaced")
    assert "server.started" not in boot_in_vain(east, f"the site {EAST} was replaced")
    assert files_in(share / EAST) == before
    second.process = subprocess.Popen([BINARY, "server", "--config", second.config], stderr=subprocess.DEVNULL, env=ENVIRONMENT)
    new.start()
    wait_safe(west)
    new.run("switchover", "--to", EAST)
    burn(west)
    client(env, host=new.host).put_secret_value(SecretId="app/db", SecretString="third")


def test_what_only_the_lost_site_had_comes_back(machines):
    east, west, europe, new = machines[:4]
    deploy(east, west, europe)
    share = east.folder.with_name("share")
    share.mkdir()
    east.run("config", "set", f"backup.target={share}")
    east.run("account", "create", "210987654321")
    other = exported(east.run("user", "create", "bob", "--account", "210987654321", "--policy", "AdministratorAccess", "--env").stdout)
    client(other).create_secret(Name="only/here", SecretString="alone")
    client(other).create_secret(Name="copied", SecretString="twice", AddReplicaRegions=[{"Region": EUROPE}])
    eventually(lambda: any(probe.get("at_risk", {}).get("replicated_secrets") for region in status(west)["regions"] for probe in region["probes"]),
               30, 1)
    eventually(lambda: "fully backed up" in attempt(east, "backup", "status").stdout, every=0.5)
    moment = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + 1))
    time.sleep(1.5)
    burn(east)
    assert f"Only {EAST} has 1 secret, which is unavailable. 1 secret of {EAST} can only be read from replicas." in await_failover(west)["clients"]
    assert status(west)["summary"]["next"].endswith(f"run in {EUROPE}: redoubt region promote {EAST}")
    invited = west.run("invite", f"{EAST}={new.host}", "--replace")
    assert "had 1 secret and 0 KMS keys that no other region has" in invited.stderr and f"redoubt region promote {EAST}" in invited.stderr
    europe.run("region", "promote", EAST)
    new.join(INVITATION.search(invited.stdout)[0])
    new.start()
    eventually(lambda: "last backup    20" in (shown := attempt(new, "backup", "status").stdout) and "former root key" in shown, 60, 0.5)
    advised = re.search(r"redoubt (backup restore-secret .*)", invited.stderr)[1].replace("'", "").replace("TIME", moment)
    print(new.run(*advised.replace("FORMER_ROOT_KEY", str(east.folder / "root.key")).split()).stdout)
    assert client(other, host=new.host).get_secret_value(SecretId="only/here")["SecretString"] == "alone"

    # The former machine can still be read, but is no use to a balancer, and writes no backup.
    boot_in_vain(east, "run `redoubt node recover`")
    east.run("node", "recover", "--force-single", "yes-i-lose-what-others-have")
    new.stop()
    before = files_in(share / EAST)
    east.process = subprocess.Popen([BINARY, "server", "--config", east.config], stderr=subprocess.DEVNULL, env=ENVIRONMENT)
    eventually(lambda: "was replaced" in "".join((done := attempt(east, "health")).stdout + done.stderr), every=0.2)
    assert client(other).get_secret_value(SecretId="only/here")["SecretString"] == "alone"
    time.sleep(3)
    assert files_in(share / EAST) == before


@pytest.mark.parametrize("survivor, is_witness", [(0, False), (1, False), (1, True)], ids=["primary", "follower", "with a witness"])
def test_one_surviving_site_is_protected_again_in_six_commands(machines, survivor, is_witness):
    env = deploy(*machines[:3], is_witness)
    left, lost = machines[survivor], [machine for machine in machines[:3] if machine is not machines[survivor]]
    time.sleep(1)
    burn(*lost)
    operator = Operator(left, *machines[3:5])
    eventually(lambda: not status(left)["summary"]["contained"], 30, 0.5)
    assert "The account takes no writes." in status(left)["summary"]["clients"]
    assert "takes no writes" in left.run("invite", f"{(WEST, EAST)[survivor]}={machines[3].host}", "--replace", status=1).stderr
    operator.cure("group_no_primary", "group_no_majority")
    client(env, host=left.host).put_secret_value(SecretId="app/db", SecretString="alone")
    client(env, host=left.host, service="iam").create_user(UserName="later")
    for _ in lost:
        operator.cure("region_down", "witness_down")
    eventually(lambda: all(row["kind"] == "requests_failing" for row in status(left)["problems"]), 60, 0.5)
    operator.cure("loss_of_writes")
    wait_safe(left)
    assert len(operator.typed) == 6, operator.typed
    for machine in lost:
        boot_in_vain(machine, "was replaced")
    burn(left)
    site = next(machine for machine in machines[3:5] if (machine.folder / "api.crt").exists())
    client(env, host=site.host).put_secret_value(SecretId="app/db", SecretString="later")


def test_the_page_for_the_last_site(machines):
    east, west, europe = machines[:3]
    env = deploy(east, west, europe)
    time.sleep(1)
    burn(east, europe)
    (command,), = page.blocks(sections("disasters.md")["Only one site is left"])
    west.run(*command.removeprefix("sudo redoubt ").split())
    assert client(env, host=west.host).get_secret_value(SecretId="app/db")["SecretString"] == "first"
    client(env, host=west.host).put_secret_value(SecretId="app/db", SecretString="alone")
    client(env, host=west.host, service="iam").create_user(UserName="later")


def test_a_site_and_the_witness_are_replaced_under_other_names(machines):
    east, west, witness, new, other = machines[:5]
    deploy(east, west, witness, is_witness=True)
    time.sleep(1)
    burn(east, witness)
    Operator(west).cure("group_no_primary")
    for machine, line in zip((new, other), west.invite(f"{ASIA}={new.host}", f"{EUROPE}=witness@{other.host}")):
        machine.join(line)
        machine.start()
    assert "It fails over by itself" in west.run("protect", "--without", EAST).stdout


def test_a_removed_site_that_boots_again_is_not_current(machines):
    """The group still answers for its name."""
    east, west, europe, asia = machines[:4]
    deploy(east, west, europe)
    burn(east)
    await_failover(west)
    asia.join(*west.invite(f"{ASIA}={asia.host}"))
    asia.start()
    west.run("protect", "--without", EAST)

    def state():
        report = status(west)
        is_outside = any((row["kind"], row["region"]) == ("region_not_member", EAST) for row in report["notices"])
        nodes = next(region.get("nodes", ()) for region in report["regions"] if region["region"] == EAST)
        return is_outside, [node["checks"].get("state") for node in nodes if "checks" in node]
    for _ in range(2):
        east.start()
        eventually(lambda: state() == (True, ["starting"]), 30, 0.5)
        time.sleep(3)
        assert state() == (True, ["starting"])
        east.stop()
    east.start()
    east.run("region", "accept-state")
    eventually(lambda: state() == (False, ["current"]), 30, 0.5)


def test_a_removed_site_is_not_ready_once_a_peer_refuses_it(machines):
    east, west, europe, asia = machines[:4]
    deploy(east, west, europe)
    asia.join(*west.invite(f"{ASIA}={asia.host}"))
    asia.start()
    west.run("failover-group", "update", "all", "--add-region", ASIA)
    west.run("failover-group", "update", "all", "--remove-region", EUROPE)
    eventually(lambda: any((row["kind"], row["region"]) == ("region_not_member", EUROPE) for row in status(west)["notices"]), 30, 0.5)
    assert attempt(europe, "health").returncode == 0
    west.run("region", "remove", EUROPE, "--force")
    eventually(lambda: attempt(europe, "health").returncode == 1, 30, 0.5)
    west.stop()  # a balancer turns to the regions that are only ready when the others fail
    time.sleep(8)  # longer than the interval of the probes
    done = attempt(europe, "health")
    assert "redoubt region accept-state" in done.stdout + done.stderr
    europe.run("region", "accept-state")
    assert attempt(europe, "health").returncode == 0


def test_a_peer_that_was_down_or_has_gone_back_learns_of_new_sites(machines):
    east, west, europe, asia, new = machines[:5]
    deploy(east, west, europe)
    europe.stop()
    shutil.copytree(europe.folder / "data", europe.folder / "snapshot")
    invited = east.run("invite", f"{ASIA}={asia.host}")
    assert f"{EUROPE} does not answer. It learns of {ASIA} when it is back." in invited.stderr
    asia.join(INVITATION.search(invited.stdout)[0])
    asia.start()
    europe.start()
    eventually(lambda: re.search(rf"{ASIA} +answers", europe.run("region", "list").stdout), 30, 0.5)
    east.run("protect")
    burn(west)
    await_failover(east)
    Operator(east, new).cure("region_down")
    wait_safe(east)

    europe.stop()
    shutil.rmtree(europe.folder / "data")
    shutil.copytree(europe.folder / "snapshot", europe.folder / "data")
    europe.start()
    wait_safe(europe)
    for machine in (east, asia, new):
        machine.stop()
    boot_in_vain(west, "was replaced")


def test_a_removed_region_is_not_introduced_again(machines):
    east, west, europe = machines[:3]
    east.init().start()
    for machine, line in zip((west, europe), east.invite(f"{WEST}={west.host}", f"{EUROPE}={europe.host}")):
        machine.join(line)
        machine.start()
    west.run("region", "remove", EUROPE)
    time.sleep(7)  # longer than the interval of the probes
    assert re.search(rf"{EUROPE} +removed", west.run("region", "list").stdout)


def test_a_replacement_gets_settings_and_takes_certificates_made_by_hand(machines):
    east, west, europe, new = machines[:4]
    deploy(east, west, europe)
    subprocess.run("openssl genpkey -quiet -algorithm RSA | openssl pkey -pubout -out recovery.pub", shell=True, cwd=west.folder, check=True)
    west.run("config", "set", f"backup.recovery_key={west.folder}/recovery.pub", f"backup.credentials={west.folder}/root.key")
    with west.config.open("a") as config:
        config.write("\n[backup]\nkeep_days = 9\n")
    stored = west.folder / "data/stored-settings"
    eventually(lambda: stored.exists() and "recovery.pub" in stored.read_text())
    burn(east)
    await_failover(west)
    Operator(west, new).cure("region_down")
    assert (new.folder / "recovery.pub").read_bytes() == (west.folder / "recovery.pub").read_bytes()
    assert (new.folder / "root.key").read_bytes() != (west.folder / "root.key").read_bytes()
    assert "keep_days = 9" in new.config.read_text()

    def replace_certificate(*more):
        for name in ("node.crt", "node.key"):
            (new.folder / name).unlink()
        new.run("region", "cert", "--ca-cert", new.folder / "ca.crt", "--ca-key", new.folder / "ca.key", "--region", EAST, "--node", node,
                "--cert", new.folder / "node.crt", "--key", new.folder / "node.key", *more)
    node = new.run("node", "id").stdout.strip()
    replace_certificate()
    eventually(lambda: "another generation of this site" in new.log.read_text(), 30, 0.5)
    new.stop()
    replace_certificate("--generation", re.search(r"lacks generation (\d+).*run `redoubt invite`", boot_in_vain(new, "was replaced"))[1])
    new.start()
    wait_safe(west)
