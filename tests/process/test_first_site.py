"""The site that `redoubt init` has made has no [peers] in its configuration, and must still find them after the loss of its store."""
import hashlib
import json
import shutil
import subprocess
import time

import pytest

import test_setup
from cluster import BINARY, eventually
from releases import OF_LEVEL_12, release_binary
from test_setup import EAST, ENVIRONMENT, EUROPE, WEST, client, exported, some_machines  # noqa: F401


def set_up(machines, monkeypatch, program):
    """Returns the environment of a limited user. The deployment is made with `program`, and then upgraded."""
    first, *others = machines
    with monkeypatch.context() as patch:
        patch.setattr(test_setup, "BINARY", program)
        for machine, invitation in zip(others, first.init().start().invite(f"{WEST}={others[0].host}", f"{EUROPE}={others[1].host}")):
            machine.join(invitation)
            machine.start()
        first.run("failover-group", "create", "all", "--regions", f"{EAST},{WEST},{EUROPE}", "--acks", "majority", "--automatic")
        ann = exported(first.run("user", "create", "ann", "--policy", "SecretsManagerReadWrite", "--env").stdout)
        client(ann).create_secret(Name="app/db", SecretString="first")
    for machine in machines if program != BINARY else ():
        machine.stop()
        machine.start().run("node", "raise-level")
    eventually(lambda: [row["state"] for row in answer(first, "failover-group", "show", "@identities").get("members", ())].count("in-sync") == 2,
               every=0.2, what="the group of the identities")
    return ann


def answer(machine, *words):
    return json.loads(subprocess.run([BINARY, *words, "--json", "--config", machine.config], capture_output=True, env=ENVIRONMENT).stdout or "{}")


def start_empty(machine, lost):
    machine.stop()
    shutil.rmtree(machine.folder / "data" / "store")
    for name in lost:
        (machine.folder / "data" / name).unlink()
    machine.run("node", "bootstrap")
    with open(machine.log, "ab") as log:
        machine.process = subprocess.Popen([BINARY, "server", "--config", machine.config], stdout=log, stderr=log, env=ENVIRONMENT)
    finding = eventually(lambda: [row for row in answer(machine, "status").get("problems", ()) if row["kind"] == "region_recovering"], every=0.2)
    assert "may have lost a failover group" in machine.run("health", status=1).stderr
    return finding[0]


@pytest.mark.parametrize("made_by", ["0.3.0", OF_LEVEL_12, "this release"])
def test_the_first_site_gets_everything_back(machines, monkeypatch, tmp_path, made_by):
    first, *others = machines[:3]
    ann = set_up(machines[:3], monkeypatch, BINARY if made_by == "this release" else release_binary(made_by))
    first.run("config", "set", f"backup.target={tmp_path}")
    eventually(lambda: answer(first, "backup", "status")["backups"] == 1, every=0.2)
    for machine in others:
        machine.stop()
    assert f"{WEST},{EUROPE}" in start_empty(first, [])["what"]
    assert "would supersede" in first.run("backup", "create", status=1).stderr
    time.sleep(2)  # the leader looks after its backups once a second
    assert "1 secret" in first.run("backup", "inspect", "--from", tmp_path).stdout
    for machine in others:
        machine.start()
    eventually(first.votes, every=0.1)
    assert client(ann).get_secret_value(SecretId="app/db")["SecretString"] == "first"
    assert first.run("audit", "search").stdout.count("PeerRestored") == 2


def test_a_site_that_has_lost_its_files_too_trusts_no_caller_but_stops_serving(machines, monkeypatch):
    first, *others = machines[:3]
    ann = set_up(machines[:3], monkeypatch, BINARY)
    assert "redoubt region add" in start_empty(first, ["doubt", "peers"])["fix"] and answer(first, "region", "list")["regions"] == []
    der = subprocess.run(["openssl", "x509", "-in", first.folder / "ca.crt", "-outform", "der"], capture_output=True, check=True).stdout
    for region, machine in zip((WEST, EUROPE), others):
        first.run("region", "add", region, "--address", f"{machine.host}:7500", "--ca-sha256", hashlib.sha256(der).hexdigest())
    eventually(first.votes, every=0.1)
    assert client(ann).get_secret_value(SecretId="app/db")["SecretString"] == "first"
