"""The shipped unit: how exposed systemd finds it, and that nodes live under its rules, also with the drop-in for programs of other users. There
is no systemd to start it here: sandbox.py puts its system call filter on them."""
import contextlib
import json
import os
import pathlib
import pwd
import re
import shutil
import signal
import subprocess
import sys

import pytest

import databases
import test_snapshot
from cluster import BINARY, Cluster, eventually, wait_in_sync
from sandbox import UNIT, settings
from test_canary import paths_below

REGIONS = ["us-east-1", "eu-west-1"]
NOBODY = 65534
SANDBOX = pathlib.Path(__file__).parent / "sandbox.py"
USER = NOBODY if os.geteuid() == 0 else os.geteuid()
DROP_IN = UNIT.parent / "programs.conf"


def confined(*command, options=()):
    return [sys.executable, str(SANDBOX), *options, str(USER), *command]


class Confined(Cluster):
    """Nodes under the unit's rules, as a user without rights."""

    rules = ()  # of sandbox.py

    def command(self, node):
        return confined(*super().command(node), options=self.rules)

    def binary(self, name):
        """Where that user can reach it."""
        path = self.folder / "redoubt"
        if not path.exists():
            shutil.copy(BINARY, path)
            for found in [self.folder, *self.folder.rglob("*")]:
                os.chown(found, USER, -1)
        return str(path)


@pytest.mark.parametrize("drop_in", ["", DROP_IN.read_text()], ids=["alone", "programs"])
def test_exposure(tmp_path, drop_in):
    unit = tmp_path / UNIT.name
    unit.write_text(UNIT.read_text() + drop_in)
    done = subprocess.run(["systemd-analyze", "--no-pager", "security", "--offline=true", "--threshold=20", str(unit)],
                          capture_output=True, text=True, timeout=60)
    assert done.returncode == 0, done.stdout[-200:] + done.stderr
    assert float(re.search(r"Overall exposure level for \S+: ([0-9.]+)", done.stdout).group(1)) < 2.0
    done = subprocess.run(["systemd-analyze", "--no-pager", "--man=no", "verify", str(unit)], capture_output=True, text=True, timeout=60)
    problems = [line for line in done.stderr.splitlines() if "redoubt.service" in line and "is not executable" not in line]
    assert not problems


def test_credentials_are_where_the_configuration_looks():
    text = (UNIT.parent / "redoubt.conf").read_text()
    names = {value.split(":")[0] for value in settings()["LoadCredential"]}
    assert names == set(re.findall(r"= /run/credentials/redoubt\.service/(\S+)", text))
    assert f"data = /var/lib/{settings()['StateDirectory'][0]}/" in text


def test_the_journal_drops_nothing():
    """Its rate limit would take audit records that were counted as written."""
    assert settings()["LogRateLimitIntervalSec"] == ["0"]


def test_the_sandbox_holds():
    """The test of the test: what the unit forbids ends the process."""
    for what in ["import mmap; mmap.mmap(-1, 4096, prot=7)", "import socket; socket.socket(socket.AF_PACKET, socket.SOCK_RAW)",
                 "import os; os.chroot('/')", "import time; time.clock_settime(time.CLOCK_REALTIME, 0)"]:
        done = subprocess.run(confined("/usr/bin/python3", "-c", what), capture_output=True, timeout=60)
        assert done.returncode == -31, (what, done)  # SIGSYS
    assert subprocess.run(confined("/usr/bin/python3", "-c", "import socket; socket.socket()"), timeout=60).returncode == 0


def test_nodes_live_in_it():
    with Confined(REGIONS) as confinement:
        confinement.start()
        client = confinement.client(REGIONS[0])
        client.create_secret(Name="kept", SecretString="v", AddReplicaRegions=[{"Region": REGIONS[1]}])
        wait_in_sync(client, "kept", [REGIONS[1]])
        process = pathlib.Path(f"/proc/{confinement.processes[REGIONS[0]].pid}")
        status = dict(line.split(":\t", 1) for line in (process / "status").read_text().splitlines())
        assert (status["Seccomp"], status["NoNewPrivs"]) == ("2", "1") and status["Uid"].split() == [str(USER)] * 4
        # Not dumpable: what the kernel tells of its memory and its files is root's, not its own user's.
        assert (process / "mem").stat().st_uid == 0
        assert confinement.metric(REGIONS[0], "process_open_fds") > 10
        assert confinement.node_command(REGIONS[0], "list").count("leader") == 2
        confinement.processes[REGIONS[0]].send_signal(signal.SIGHUP)  # as systemctl reload does; taken before the one that stops it
        confinement.stop(REGIONS[0])
        confinement.start(REGIONS[0])
        assert client.get_secret_value(SecretId="kept")["SecretString"] == "v"
        client.put_secret_value(SecretId="kept", SecretString="w")
        eventually(lambda: confinement.client(REGIONS[1]).get_secret_value(SecretId="kept")["SecretString"] == "w", what="the replica")
        for path in paths_below(confinement.node_data(REGIONS[0])):
            with contextlib.suppress(FileNotFoundError):  # the server is still running
                assert path.stat().st_mode & 0o077 == 0, path


def test_databases_are_reached_from_it():
    with Confined(REGIONS[:1]) as confinement, databases.Postgres() as server:
        confinement.start()
        server.run("CREATE ROLE app LOGIN PASSWORD 'first'")
        client = confinement.client(REGIONS[0])
        client.create_secret(Name="app", SecretString=json.dumps(server.secret("app", "first")))
        client.rotate_secret(SecretId="app", RotationLambdaARN="redoubt-single-user", RotationRules={"AutomaticallyAfterDays": 30})
        eventually(lambda: json.loads(client.get_secret_value(SecretId="app")["SecretString"])["password"] != "first", what="a new password")


def test_a_group_lives_in_it():
    """With all that it does to files when one of its nodes is sent a snapshot, and opens its house again."""
    with Confined([test_snapshot.REGION], nodes=3) as confinement:
        test_snapshot.start_with_short_logs(confinement)
        test_snapshot.test_a_node_that_was_away(confinement)


ROTATOR = """#!/usr/bin/python3
# Fails unless it runs as its own user and with no right of the server's.
import json, os, sys
sys.path.insert(0, {modules!r})
import boto3, functions
rights = {{line.split()[1] for line in open("/proc/self/status") if line.startswith(("CapPrm", "CapEff", "CapAmb"))}}
assert os.getresuid() == ({user},) * 3 and os.getgroups() in ([], [{group}]) and rights == {{"0" * 16}}
client = boto3.client("secretsmanager", region_name={region!r}, endpoint_url={endpoint!r}, aws_access_key_id={key!r}, aws_secret_access_key={secret!r})
functions.Template(client, lambda old, new: open({told!r}, "w").write(new))(json.load(sys.stdin), None)
"""


def rotate(client, name, function):
    """Until it has another value; returns that."""
    old = client.get_secret_value(SecretId=name)["SecretString"]
    client.rotate_secret(SecretId=name, RotationLambdaARN=function, RotationRules={"AutomaticallyAfterDays": 30})
    return eventually(lambda: (new := client.get_secret_value(SecretId=name)["SecretString"]) != old and new, what=f"{name}'s rotation")


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can give rights")
def test_programs_of_other_users():
    other = pwd.getpwnam("games")
    with Confined(REGIONS[:1]) as confinement:
        folder = confinement.folder / "programs"
        folder.mkdir()
        program, told = folder / "rotate", folder / "told"
        program.write_text(ROTATOR.format(modules=str(SANDBOX.parent), user=other.pw_uid, group=other.pw_gid, region=REGIONS[0],
                                          endpoint=confinement.endpoint(REGIONS[0]), key=confinement.access_key,
                                          secret=confinement.secret_key, told=str(told)))
        program.chmod(0o700)
        (confinement.folder / "functions").write_text(f"[rotate]\nprogram = {program}\nuser = games\n")
        with open(confinement.config(REGIONS[0]), "a", encoding="ascii") as conf:
            conf.write(f"\n[rotation]\nfunctions = {confinement.folder}/functions\n")
        confinement.binary(REGIONS[0])  # gives all files to the server's user
        for path in (folder, program):
            os.chown(path, other.pw_uid, other.pw_gid)
        confinement.folder.chmod(0o755)
        confinement.rules = ("--drop-in", str(DROP_IN))
        confinement.start()
        client = confinement.client(REGIONS[0])
        client.create_secret(Name="legacy", SecretString="old")
        assert rotate(client, "legacy", "rotate") == told.read_text()
        assert told.stat().st_uid == other.pw_uid
