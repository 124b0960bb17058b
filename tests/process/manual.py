"""Machines on which the pages of the manual are typed. Each is a folder that stands for its /etc/redoubt and /var/lib/redoubt, with a real server.

A comment `# on NAME` or `# in NAME` behind a command says at which machine that command and the next ones are typed. These programs are
stand-ins: sudo and runuser run their command as the test's user (sudo without the variables of AWS, as the real one), chown and install change
no owner, scp copies between the folders, and systemctl starts and stops the machine's server. `aws` is the current AWS CLI."""
import contextlib
import pathlib
import random
import re
import socket
import subprocess

import boto3
import botocore.config

import page
from cluster import BINARY, START_SECONDS, eventually

DOCS = pathlib.Path(__file__).resolve().parents[2] / "docs"
SECONDS = 60
# Asked again until they show what the page says.
LOOKS = ("status", " list", "region diff", "get-secret-value", "audit search", "node transfer")
# Ids, fingerprints and tokens: a reader copies them from one command's output into the next command.
COPIED = r"\b[0-9a-f]{64}\b|\b[0-9a-f]{16}\b|redoubt1-\S+"
CHANGES = (COPIED, page.TIME, r"\d{4}-\d\d-\d\d \d\d:\d\d:\d\d UTC", page.DURATION)
# Said only when a command has to wait.
WAITING = r"(?m)^.*(: waiting\.|are being checked: .*)$"
STAND_INS = {
    "chown": 'shift && ls "$@" >/dev/null',
    "runuser": '[ "$1 $2 $3" = "-u redoubt --" ] && shift 3 && exec "$@"',
    "install": 'exec /usr/bin/install $(echo "$@" | sed "s/ -o redoubt -g redoubt//")',
    "scp": 'exec cp -p "$@"',
    "systemctl": '[ "$*" = daemon-reload ]',
    "redoubt": 'case $1 in init|join) set -- "$@" --dir "${REDOUBT_CONFIG%/*}";; esac\nexec "$MACHINE_BINARY" "$@"',
}


def sections(name):
    """{heading: text} of a page; what stands before the first heading of the second rank is under the page's title."""
    return dict(part.split("\n", 1) for part in (DOCS / name).read_text().removeprefix("# ").split("\n## "))


class Machines:
    def __init__(self, folder, folders, environment=None):
        """`folders`: {name: folder} of the machines, which are made if they are not there. The first machine is where typing begins."""
        self.folder, self.folders = folder, dict(folders)
        self.at = next(iter(folders))
        self.servers, self.binaries, self.hosts = {}, {}, {}
        self.copied = {}  # what the page shows: what it is here
        self.spellings = []  # (pattern, replacement) for the page's hosts and ports
        self.input = "/dev/null"  # what a reader types when a command asks
        self.typed = []
        page.put_aws_cli(folder)
        page.stand_in_for_sudo(folder)
        for name, text in STAND_INS.items():
            self.stand_in(name, text)
        for place in folders.values():
            place.mkdir(exist_ok=True)
        self.shell = page.Shell(folder)
        self.export(HOME=folder, **{k: v for k, v in (environment or {}).items() if k.startswith("AWS_")})

    @classmethod
    @contextlib.contextmanager
    def of(cls, cluster):
        """The regions of one node of a cluster that is prepared, running."""
        with cls(cluster.folder, {region: cluster.node_folder(region) for region in cluster.regions}, cluster.environment()) as machines:
            machines.start(*cluster.regions)
            eventually(lambda: all(cluster.has_started(region) for region in cluster.regions), START_SECONDS, what="all regions")
            yield machines

    @classmethod
    def bare(cls, folder, *names):
        """Machines without anything of Redoubt's. NAME.example.org is an address of loopback, so that the ports are those of the pages."""
        machines = cls(folder, {name: folder / name for name in names})
        network = f"127.{random.randrange(1, 255)}.{random.randrange(256)}"
        machines.hosts = {name: f"{network}.{i}" for i, name in enumerate(names, 1)}
        machines.spellings += [(rf"\b{name}\.example\.org", host) for name, host in machines.hosts.items()]
        machines.spellings.append((r"\b(0\.0\.0\.0|127\.0\.0\.1)\b", lambda _: machines.hosts[machines.at]))
        return machines

    def __enter__(self):
        return self

    def __exit__(self, kind, value, trace):
        for name, server in self.servers.items():
            if server.poll() is not None:
                print(f"{name} ended with {server.returncode}")
            server.kill()
            server.wait()
            if kind is not None:
                print(f"--- log of {name}\n{self.log(name)[-3000:]}")
        self.shell.close()

    def stand_in(self, name, text):
        page.put_program(self.folder, name, text)

    def export(self, **variables):
        self.shell.run("export " + " ".join(f"{name}='{value}'" for name, value in variables.items()))

    # -- servers --

    def config(self, name):
        return self.folders[name] / "redoubt.conf"

    def log(self, name):
        return (self.folder / f"{name}.log").read_text(errors="replace")

    def start(self, *names):
        """Until their sockets take commands, which no reader is fast enough to miss."""
        def listens(name):
            assert self.servers[name].poll() is None, self.log(name)
            with socket.socket(socket.AF_UNIX) as probe:
                return probe.connect_ex(str(self.folders[name] / "data" / "admin.sock")) == 0
        for name in names:
            assert name not in self.servers, f"{name} runs already"
            with open(self.folder / f"{name}.log", "wb") as log:
                command = [self.binaries.get(name, BINARY), "server", "--config", self.config(name)]
                self.servers[name] = subprocess.Popen(command, stdout=log, stderr=log)
        for name in names:
            eventually(lambda: listens(name), START_SECONDS, what=f"the server of {name}")

    def stop(self, *names):
        for name in names:
            self.servers[name].terminate()
            assert self.servers[name].wait(timeout=SECONDS) == 0, self.log(name)
            del self.servers[name]

    def systemctl(self, verb):
        if verb in ("stop", "restart", "disable --now"):
            self.stop(self.at)
        if verb in ("start", "restart", "enable --now"):
            self.start(self.at)

    def client(self, name, region):
        """boto3 for a bare machine that was set up, as the account's root."""
        lines = (self.folders[name] / "credentials").read_text().splitlines()
        key, secret = next(line for line in lines if line and not line.startswith("#")).split()[:2]
        return boto3.client("secretsmanager", region_name=region, endpoint_url=f"https://{self.hosts[name]}:7400", aws_access_key_id=key,
                            aws_secret_access_key=secret, verify=str(self.folders[name] / "ca.crt"),
                            config=botocore.config.Config(retries={"max_attempts": 10}))

    def wait_voters(self, name, n):
        """Until the node sees that many voters, which all live."""
        eventually(lambda: len(re.findall(r"(?m)^\w+ +(?:leader|voter) +live ", self.type(f"redoubt node list # on {name}")[0])) == n, SECONDS, 0.1,
                   what=f"{n} voters")

    # -- typing --

    def here(self, text):
        """With this machine's paths, hosts and ports, and what was copied."""
        text = re.sub(r"(?:(\w+)\.example\.org:)?(?:/etc|/var/lib)/redoubt", lambda found: str(self.folders[found[1] or self.at]), text)
        for pattern, replacement in self.spellings:
            text = re.sub(pattern, replacement, text)
        return re.sub(COPIED, lambda found: self.copied.get(found[0], found[0]), text)

    def type(self, command, shown=""):
        """(what it printed, its exit status). A file that the page shows by cat is what the reader has written."""
        if found := re.search(r"# (?:on|in) ([\w-]+)", command):
            assert found[1] in self.folders, command
            self.at = found[1]
        if found := re.match(r"(?:sudo )?systemctl (stop|start|restart|disable --now|enable --now) redoubt\b", command):
            self.systemctl(found[1])
            return "", "0"
        assert not re.search(r"(^|\s)/(etc|usr|var)\b", self.here(command)), "it would touch this machine"
        if found := re.match(r"cat (\S+)$", command):
            (self.folders[self.at] / self.here(found[1])).write_text(self.here(shown) + "\n")
        self.export(REDOUBT_CONFIG=self.config(self.at), MACHINE_BINARY=self.binaries.get(self.at, BINARY))
        said = self.shell.run(f"cd {self.folders[self.at]}\n{{ {self.here(command)}\n}} <{self.input}\nprintf '\\n%s\\n' $?")
        output, _, status = f"\n{said}".rpartition("\n")
        theirs, ours = re.findall(COPIED, shown), re.findall(COPIED, output)
        if len(theirs) <= len(ours) and "node list" not in command:
            self.copied.update(zip(theirs, ours))
        if status == "0" and re.search(r"redoubt (init|join)\b", command):  # as root they start the service
            self.start(self.at)
        return output.strip(), status

    def run(self, command):
        """What the page says in words. It must succeed; its output."""
        output, status = self.type(command)
        assert status == "0", f"$ {command}\n{output}"
        return output

    def follow(self, *texts, looks=(), changes=()):
        """Types every command of these sections. `looks` and `changes` add to LOOKS and CHANGES."""
        def plain(text):
            return " ".join(page.without(re.sub(WAITING, "", self.here(text)), CHANGES + tuple(changes)).split())
        for text in texts:
            assert page.steps(text), f"nothing to type in: {text[:200]}"
            for command, shown in page.steps(text):
                step = "".join(f"    {line}\n" for line in f"$ {command}\n{shown}".splitlines())
                page.follow(step, lambda typed: self.type(typed, shown), plain, SECONDS, LOOKS + tuple(looks))
                self.typed.append(command)

    def assert_typed(self, *names):
        """No command of these pages was left out."""
        left = [command for name in names for command, _ in page.steps((DOCS / name).read_text()) if command not in self.typed]
        assert not left
