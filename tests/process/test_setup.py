"""`redoubt init`, `invite` and `join`, with machines that are folders and loopback addresses. test_packages.py has them under systemd."""
import json
import os
import pty
import random
import re
import shlex
import socket
import stat
import subprocess
import time

import boto3
import botocore.config
import botocore.exceptions
import pytest

from cluster import BINARY, LEVEL, START_SECONDS, eventually, wait_in_sync
from machine import lacks
from test_canary import files_below

EAST, WEST, EUROPE, ASIA = "us-east-1", "us-west-2", "eu-west-1", "ap-south-1"
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.startswith("AWS_")} | {
    "AWS_CONFIG_FILE": "/dev/null", "AWS_SHARED_CREDENTIALS_FILE": "/dev/null"}


def redoubt(*words, status=0, text="", **variables):
    done = subprocess.run([BINARY, *map(str, words)], input=text, text=True, capture_output=True, timeout=120, env=ENVIRONMENT | variables)
    assert done.returncode == status, done
    return done


def exported(lines):
    """The variables that a shell has after these lines."""
    said = subprocess.run(["env", "-i", "sh", "-c", '. /dev/stdin; env -0'], input=lines, text=True, capture_output=True, check=True).stdout
    return dict(pair.split("=", 1) for pair in said.split("\0") if pair)


def client(env, region=None, host=None, service="secretsmanager"):
    return boto3.client(service, region_name=region or env["AWS_REGION"], endpoint_url=f"https://{host}:7400" if host else env["AWS_ENDPOINT_URL"],
                        aws_access_key_id=env["AWS_ACCESS_KEY_ID"], aws_secret_access_key=env["AWS_SECRET_ACCESS_KEY"], verify=env["AWS_CA_BUNDLE"],
                        config=botocore.config.Config(retries={"total_max_attempts": 5}, proxies={}))


class Machine:
    def __init__(self, folder, host):
        self.folder, self.host, self.config, self.process = folder, host, folder / "redoubt.conf", None
        self.log = folder.with_suffix(".log")

    def run(self, *words, **more):
        return redoubt(*words, REDOUBT_CONFIG=str(self.config), **more)

    def init(self, region=EAST):
        redoubt("init", "--region", region, "--host", self.host, "--dir", self.folder)
        return self

    def invite(self, *guests):
        lines = [line for line in self.run("invite", *guests).stdout.splitlines() if not line.startswith("#")]
        assert len(lines) == len(guests) and all(re.fullmatch(r"echo \S+ \| sudo redoubt join", line) for line in lines)
        return [shlex.split(line)[1] for line in lines]

    def join(self, invitation, *words, status=0):
        return redoubt("join", "--dir", self.folder, *words, text=invitation, status=status)

    def start(self, **variables):
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen([BINARY, "server", "--config", self.config], stdout=log, stderr=log, env=ENVIRONMENT | variables)
        eventually(self.votes, seconds=START_SECONDS, every=0.1, what=f"{self.folder.name} serves")
        return self

    def votes(self):
        assert self.process.poll() is None, self.log.read_text()
        said = subprocess.run([BINARY, "node", "status", "--config", self.config], capture_output=True, text=True, timeout=60).stdout
        return re.search(r"votes +yes\nready +yes", said)

    def stop(self):
        if self.process is not None:
            self.process.terminate()
            status, self.process = self.process.wait(timeout=60), None
            assert status == 0, self.log.read_text()

    def admin(self):
        return exported((self.folder / "admin.env").read_text())

    def names(self):
        return sorted(path.name for path in self.folder.rglob("*") if path.is_file())


@pytest.fixture(name="machines")
def some_machines(tmp_path_factory):
    folder, network = tmp_path_factory.mktemp("m"), f"127.{random.randrange(2, 250)}.{random.randrange(250)}"
    machines = [Machine(folder / name, f"{network}.{i + 1}") for i, name in enumerate("abcdefg")]
    yield machines
    for machine in machines:
        if machine.process is not None:
            machine.process.kill()
            machine.process.wait()


def test_a_deployment_grows(machines):
    a, b, c, d, e, f, g = machines
    a.init().start()
    assert f"level {LEVEL}," in a.run("node", "list").stdout
    for machine, invitation in zip((b, c, d, e), a.invite(b.host, f"{EAST}={c.host},redoubt.test", f"{WEST}={d.host}", f"{EUROPE}={e.host}")):
        machine.join(invitation)
        machine.start()
    assert a.run("node", "list").stdout.count(" live ") == 3
    assert (b.folder / "root.key").read_bytes() == (a.folder / "root.key").read_bytes() != (d.folder / "root.key").read_bytes()
    assert [(machine.folder / "ca.key").exists() for machine in (a, b, c, d)] == [True, False, False, True]
    assert "DNS:redoubt.test" in subprocess.run(["openssl", "x509", "-text", "-in", c.folder / "api.crt"], capture_output=True, text=True).stdout

    # A later region, and a node of a region that was invited itself. All regions hear of it.
    for machine, invitation in zip((f, g), d.invite(f"{ASIA}={f.host}", g.host)):
        machine.join(invitation)
        machine.start()
    for machine in (b, g, e, f):
        eventually(lambda machine=machine: machine.run("region", "list").stdout.count(" answers ") == 3, every=0.2)

    ann = exported(a.run("user", "create", "ann", "--policy", "SecretsManagerReadWrite", "--env").stdout)
    assert ann["AWS_ENDPOINT_URL"] == f"https://{a.host}:7400"
    client(ann).create_secret(Name="app/db", SecretString="s1", AddReplicaRegions=[{"Region": region} for region in (WEST, EUROPE, ASIA)])
    wait_in_sync(client(ann), "app/db", [WEST, EUROPE, ASIA])
    with pytest.raises(botocore.exceptions.ClientError, match="AccessDenied"):
        client(ann, service="iam").create_user(UserName="bob")
    eventually(lambda: "ann" in f.run("user", "list").stdout, every=0.2)
    assert client(ann, ASIA, f.host).get_secret_value(SecretId="app/db")["SecretString"] == "s1"
    a.process.kill()
    assert client(ann, host=b.host).put_secret_value(SecretId="app/db", SecretString="s2")
    eventually(lambda: client(d.admin(), host=g.host).get_secret_value(SecretId="app/db")["SecretString"] == "s2")
    for machine in (b, c, d, e, f, g):
        machine.stop()


def test_a_witness_is_invited_and_replaced(machines):
    a, b, witness, replacement, c = machines[:5]
    a.init().start()
    b.join(*a.invite(f"{WEST}={b.host}"))
    b.start()

    def admit(machine):
        line = a.run("invite", "--witness", f"{ASIA}={machine.host}").stdout.splitlines()[-1]
        machine.join(shlex.split(line)[1])
        machine.start()
        files = sorted(path.name for path in machine.folder.iterdir() if path.is_file())
        assert files == ["ca.crt", "node.crt", "node.key", "redoubt.conf", "root.key"]

    def is_protected(name):
        done = subprocess.run([BINARY, "failover-group", "show", name, "--config", b.config], capture_output=True, text=True, timeout=60)
        return "An automatic failover is possible now" in done.stdout and re.search(rf"{ASIA} \(witness\) +in-sync", done.stdout)
    admit(witness)
    a.run("failover-group", "create", "apps", "--regions", f"{EAST},{WEST}", "--witness", ASIA, "--acks", "majority", "--automatic")
    client(a.admin()).create_secret(Name="db", SecretString="first")
    eventually(lambda: is_protected("apps") and is_protected("@identities"), every=0.2)
    witness.stop()
    admit(replacement)
    eventually(lambda: is_protected("apps") and is_protected("@identities"), every=0.2)

    # A region that is invited later and the witness know each other.
    assert json.loads(c.join(*a.invite(f"{EUROPE}={c.host}"), "--json").stdout) == {"region": EUROPE, "config": str(c.config), "created": True}
    c.start()
    assert re.search(rf"{ASIA} .* witness", c.run("region", "list").stdout) and EUROPE in replacement.run("region", "list").stdout
    a.stop()
    client(a.admin(), WEST, b.host).put_secret_value(SecretId="db", SecretString="second")
    assert "already exists" in b.run("invite", "--witness", f"{EUROPE}={witness.host}", status=1).stderr


def test_an_invitation_is_good_once_and_tells_nobody_else(machines):
    a, b, c = machines[:3]
    a.init().start()
    invitation, = a.invite(b.host)
    _, secret, fingerprint, rest = invitation.split("-", 3)
    root_key = (a.folder / "root.key").read_bytes().strip()
    waiting = list(files_below(a.folder / "data" / "invitations"))
    assert len(waiting) == 1 and root_key not in waiting[0][1] and b"PRIVATE KEY" not in waiting[0][1]

    assert "does not have this invitation" in c.join(invitation.replace(secret, "0" * 32), status=1).stderr
    assert "fingerprint" in c.join(invitation.replace(fingerprint, "0" * 64), status=1).stderr
    assert c.join(invitation.replace(rest, rest.replace(EAST, WEST)), status=1).stderr
    for cut in (invitation[:20], invitation[:60], invitation[:-5], invitation.replace("@", "")):
        said = c.join(cut, status=1).stderr
        assert "incomplete or was changed" in said and secret[:8] not in said
    assert "has no invitation" in c.join("", status=1).stderr
    assert secret not in redoubt("join", invitation, status=2).stderr
    assert secret not in redoubt("join", "--dir", c.folder, invitation, status=2).stderr
    assert "has a node already" in a.join(invitation, status=1).stderr

    b.join(f"\ufeff\r\n  echo {invitation} | sudo redoubt join\r\n")  # the whole line, by way of Windows
    assert "it was used, has expired" in c.join(invitation, status=1).stderr
    assert not c.names() and not list((a.folder / "data" / "invitations").iterdir())
    b.start()
    assert not [path for path, data in files_below(a.folder.parent) if secret.encode() in data]
    assert not [machine for machine in (a, b) if root_key in machine.log.read_bytes()]


def test_an_invitation_ends(machines):
    a, b = machines[:2]
    a.init().start()
    rows = json.loads(a.run("invite", b.host, f"{WEST}={machines[2].host}", "--json").stdout)["invitations"]
    assert [(row["host"], row["region"]) for row in rows] == [(b.host, EAST), (machines[2].host, WEST)]
    invitation = rows[0]["invitation"]
    files = list((a.folder / "data" / "invitations").iterdir())
    for path in files:
        data = path.read_bytes()
        assert 3000 < int.from_bytes(data[:8], "big") / 1000 - time.time() <= 3600
        path.write_bytes(int(time.time() * 1000 - 1).to_bytes(8, "big") + data[8:])
    assert "has expired" in b.join(invitation, status=1).stderr
    eventually(lambda: not any(path.exists() for path in files), what="nobody has to ask for it")
    # A region that has never come is invited again.
    assert f"redoubt region remove {WEST}" in a.run("invite", f"{WEST}={b.host}", status=1).stderr
    a.run("region", "remove", WEST)
    b.join(*a.invite(f"{WEST}={b.host}"))
    b.start()
    eventually(lambda: " answers " in a.run("region", "list").stdout, every=0.2)


def test_the_same_line_goes_on_after_a_failure(machines):
    a, b = machines[:2]
    a.init().start()
    invitation, = a.invite(b.host)
    with socket.create_server((b.host, 7600)):
        said = b.join(invitation, status=1).stderr
    assert f"cannot listen on {b.host}:7600" in said and "paste the same line again" in said
    assert "\\" not in said
    a.stop()
    assert a.host in b.join(invitation, status=1).stderr
    assert b.names() == ["invitation"]
    a.start()
    b.join(invitation)
    assert "invitation" not in b.names()
    b.start()


@pytest.mark.parametrize("point", ["KEY_FILE_WRITTEN:5", "JOIN_ANSWERED:1", "JOIN_PLACE_TAKEN:1"])
def test_the_same_line_goes_on_after_a_kill(machines, point):
    a, b = machines[:2]
    crashing = os.environ.get("REDOUBT_CRASH_BINARY") or lacks("REDOUBT_CRASH_BINARY")
    a.init().start()
    invitation, = a.invite(b.host)
    done = subprocess.run([crashing, "join", "--dir", b.folder], input=invitation, text=True, capture_output=True, timeout=120,
                          env=ENVIRONMENT | {"REDOUBT_CRASHPOINT": point})
    assert done.returncode == -9, done
    b.join(invitation)
    b.start()
    assert a.run("node", "list").stdout.count(" live ") == 2


def test_a_node_takes_over_settings_and_their_files(machines):
    a, b = machines[:2]
    a.init()
    (a.folder / "root.key").unlink()
    (a.folder / "pass phrase").write_text("correct horse battery staple\n")
    (a.folder / "pass phrase").chmod(0o600)
    redoubt("key", "init", "--out", a.folder / "salt", "--passphrase", a.folder / "pass phrase")
    backups = a.folder.parent / "back; ups"
    a.config.write_text(a.config.read_text().replace("root_key = root.key", "root_key = passphrase:salt\npassphrase = pass phrase") + f"""
        [quotas]
        tags = 77 ; ours
        [api]
        tls_client_ca = ca.crt
        tls_client_cert = optional
        [backup]
        target = "../{backups.name}"
        [audit]
        file = own.log
        """)
    a.start()
    b.join(*a.invite(b.host), "--data", b.folder.parent / "data of b")
    b.start()
    text = b.config.read_text()
    assert "tags = 77\n" in text and f'target = "{a.folder}/../{backups.name}"' in text and "own.log" not in text
    assert (b.folder / re.search(r"tls_client_ca = (.*)", text)[1]).read_bytes() == (a.folder / "ca.crt").read_bytes()
    assert (b.folder.parent / "data of b" / "store").is_dir()
    eventually(lambda: b.run("key", "status").stdout.startswith("unsealed"), every=0.2)


def test_init_asks_at_a_terminal(machines):
    a = machines[0]
    ours, theirs = pty.openpty()
    os.write(ours, f"\n {a.host}, redoubt.test \n".encode())
    done = subprocess.run([BINARY, "init", "--dir", a.folder], stdin=theirs, capture_output=True, text=True, timeout=60)
    os.close(ours)
    os.close(theirs)
    assert done.returncode == 0 and "region [us-east-1]" in done.stderr and f"redoubt server --config {a.config}" in done.stdout, done
    assert a.admin()["AWS_SECRET_ACCESS_KEY"] not in done.stdout
    assert {path.name for path in a.folder.iterdir() if path.stat().st_mode & 0o77} == {"api.crt", "ca.crt", "node.crt"}
    assert client(a.start().admin(), service="sts").get_caller_identity()["Arn"] == "arn:aws:iam::123456789012:root"


def test_init_in_a_folder_with_any_name(machines):
    a = machines[0]
    a = machines[0] = Machine(a.folder.with_name("it's $(x); #1"), a.host)
    said = redoubt("init", "--region", EUROPE, "--host", a.host, "--port", "8400", "--account", "210987654321", "--dir", a.folder).stdout
    assert shlex.split(said.splitlines()[-1])[-1] == str(a.config) and f"https://{a.host}:8400" in said
    assert client(a.start().admin()).create_secret(Name="a")["ARN"].startswith(f"arn:aws:secretsmanager:{EUROPE}:210987654321:")


def test_init_refuses_and_leaves_nothing(machines):
    a = machines[0]
    for words, why in [([], "--region must be"), (["--region", "Moon"], "--region must be"),
                       *((["--region", EAST, *more], why) for more, why in [
                           (["--host", "https://x"], "the port must be"), (["--host", "a b"], "not a valid host"),
                           (["--host", "::1"], "[2001:db8::7]"), (["--host", "10.0.0.300"], "not a valid host"),
                           (["--host", f"{WEST}.redoubt"], "not a valid host"), (["--port", "65400"], "from 1 to 65235"),
                           (["--host", f"{a.host},x;y"], "not a valid host"),
                           (["--account", "12"], "twelve digits"), (["--bind", "x:1"], "--bind must be"), (["--start", "yes"], "systemd")])]:
        assert why in redoubt("init", "--dir", a.folder, *words, status=2).stderr, words
    with socket.create_server((a.host, 7400)):
        assert "the port is taken" in redoubt("init", "--dir", a.folder, "--region", EAST, "--host", a.host, status=1).stderr
    assert not a.names()
    (a.folder / "root.key").write_text("somebody's")
    assert "root.key exists already" in redoubt("init", "--dir", a.folder, "--region", EAST, "--host", a.host, status=1).stderr
    assert a.names() == ["root.key"] and (a.folder / "root.key").read_text() == "somebody's"
    (a.folder / "root.key").unlink()
    a.init()
    before = dict(files_below(a.folder))
    assert "has a node already" in redoubt("init", "--dir", a.folder, "--region", EAST, "--host", a.host, status=1).stderr
    assert dict(files_below(a.folder)) == before


def test_invite_refuses_before_it_changes_anything(machines):
    a, b, c = machines[:3]
    a.init()
    assert "no server" in a.run("invite", b.host, status=1).stderr
    a.start()
    a.run("invite", status=2)
    for guests, why in [([a.host], "is a node already"), ([b.host, b.host], "named twice"), (["Moon=x"], "the region must have a name"),
                        ([f"{WEST}={b.host}", f"{WEST}={c.host}"], "begins with one machine"), ([f"{WEST}={b.host}", "x;y"], "not a valid host"),
                        ([f"{WEST}={b.host}", f"{c.host},x;y"], "not a valid host")]:
        assert why in a.run("invite", *guests, status=1).stderr
    safe = (a.folder / "ca.key").rename(a.folder.parent / "safe")
    assert "--ca-key" in a.run("invite", b.host, status=1).stderr
    assert WEST not in a.run("region", "list").stdout and not (a.folder / "data" / "invitations").exists()
    assert "redoubt join" in a.run("invite", b.host, "--ca-key", safe).stdout


def test_a_user_with_a_policy(machines):
    a = machines[0].init().start()
    said = a.run("user", "create", "ann", "--policy", "Missing", "--env", status=1)
    assert not said.stdout and "policy/Missing" in said.stderr and "ann" not in a.run("user", "list").stdout
    # The account's own comes before AWS's of that name.
    document = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "secretsmanager:ListSecrets", "Resource": "*"}]}
    a.run("policy", "create", "AdministratorAccess", "--document", "-", text=json.dumps(document))
    a.run("user", "create", "ann", "--policy", "AdministratorAccess")
    ann = exported(redoubt("access-key", "create", "--user", "ann", "--account", "123456789012", "--env", **a.admin()).stdout)
    ann["AWS_CA_BUNDLE"] = a.admin()["AWS_CA_BUNDLE"]  # from elsewhere, the shell keeps what it trusts
    assert client(ann).list_secrets()["SecretList"] == []
    with pytest.raises(botocore.exceptions.ClientError, match="AccessDenied"):
        client(ann).create_secret(Name="a")
    assert re.search(r"(?m)^ann +/", redoubt("user", "list", **a.admin()).stdout)  # in the signer's account


def test_a_certificate_for_the_api_opens_nothing_between_nodes(machines):
    a = machines[0].init()
    for name in ("api.crt", "api.key"):
        (a.folder / name).unlink()
    words = ["region", "api-cert", "--ca-cert", a.folder / "ca.crt", "--ca-key", a.folder / "ca.key", "--cert", a.folder / "api.crt",
             "--key", a.folder / "api.key", "--host"]
    assert "not a valid host" in redoubt(*words, f"{WEST}.Redoubt", status=1).stderr
    redoubt(*words, a.host)
    assert client(a.start().admin()).list_secrets()["SecretList"] == []
    for purpose, is_good in (("sslserver", True), ("sslclient", False)):
        checked = subprocess.run(["openssl", "verify", "-purpose", purpose, "-CAfile", "ca.crt", "api.crt"], cwd=a.folder, capture_output=True)
        assert (checked.returncode == 0) == is_good


def test_what_root_replaces_the_service_can_read(tmp_path):
    if os.geteuid() != 0:
        lacks("root's rights")
    for owner, mode in ((0, 0o640), (4711, 0o600)):
        path = tmp_path / f"root.{owner}"
        redoubt("key", "init", "--out", path)
        os.chown(path, owner, 4711)
        path.chmod(mode)
        redoubt("key", "next", "--file", path)
        assert len(path.read_text().split()) == 2
        assert (path.stat().st_uid, path.stat().st_gid, stat.S_IMODE(path.stat().st_mode)) == (owner, 4711, mode)


def test_what_root_makes_in_the_data_folder_is_the_services(machines):
    if os.geteuid() != 0:
        lacks("root's rights")
    a = machines[0].init()
    data, others = a.folder / "data", a.folder / "ca.key"
    subprocess.run(["chown", "-R", "4711:4711", data], check=True)
    (data / "earlier").write_text("root's own")
    os.utime(data / "earlier", (0, 0))
    a.start()
    (data / "link").symlink_to(others)
    (data / "folder link").symlink_to(a.folder)
    os.link(others, data / "second name")
    others.touch()
    for act in (a.stop, lambda: a.run("node", "recover", "--force-single", "yes-i-lose-what-others-have")):
        act()
        assert {path.name for path in data.rglob("*") if path.lstat().st_uid != 4711} == {"earlier", "link", "folder link", "second name"}
        assert {path.stat().st_uid for path in a.folder.iterdir() if path != data} == {0}


def test_every_step_can_be_repeated_and_a_witness_is_invited_with_the_sites(machines):
    a, b, c, d, *_ = machines
    assert "Try dc-1" in redoubt("init", "--region", "dc1", "--dir", a.folder, status=2).stderr
    init = ("init", "--if-missing", "--host", a.host, "--dir", a.folder, "--region")
    assert "redoubt protect" in redoubt(*init, EAST).stdout
    assert "already" in redoubt(*init, EAST).stdout and f"not of {WEST}" in redoubt(*init, WEST, status=1).stderr
    guests = (b.host, f"{WEST}={c.host}", f"{EUROPE}=witness@{d.host}")
    invitations = a.start().invite(*guests)
    time.sleep(1)  # the site notices that none of its new peers answers, and must serve all the same
    client(a.admin()).create_secret(Name="meanwhile", SecretString="x")
    for machine, invitation in zip((b, c, d), invitations):
        assert ("redoubt protect" in machine.join(invitation, "--if-missing").stdout) == (machine is not b)
        assert "already" in machine.start().join("", "--if-missing").stdout
    assert json.loads(a.run("invite", *guests, "--if-missing", "--json").stdout) == {"invitations": []}
    assert not (d.folder / "ca.key").exists() and not (d.folder / "api.crt").exists()
    assert f"--witness {EUROPE}" in a.run("protect").stdout

    line = json.loads(a.run("machine", "invite", "web", "--role", "web", "--secret", "app/*", "--json").stdout)["invitation"]
    enrol = ("machine", "enrol", "--if-missing", "--dir", a.folder.parent / "web")
    assert "with the role" in redoubt(*enrol, text=line).stdout and "already" in redoubt(*enrol).stdout
