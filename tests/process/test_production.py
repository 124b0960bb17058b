"""Types docs/production.md on bare Debian machines with systemd. The deployment then loses its first site, replaces it, and grows three years older,
under load and with a rotating database password. No file is edited after the page's first part."""
import contextlib
import hashlib
import json
import os
import pathlib
import platform
import re
import signal
import socket
import subprocess
import sys
import threading

import clock
import page
from cluster import eventually
from debian import PACKAGING, USER, Machines
from expiry_job import ExpiryJob
from manual import sections
from name_server import NameServer
from test_packages import Reader, at_once
from tools import find_aws_cli

NODES = ["east1", "east2", "east3", "west1", "europe1"]
PAGE = sections("production.md")
DAY = 86400
DATABASE = """echo "listen_addresses = '*'" >>/etc/postgresql/15/main/postgresql.conf
echo "host app app all scram-sha-256" >>/etc/postgresql/15/main/pg_hba.conf
systemctl restart postgresql@15-main
runuser -u postgres -- psql -c "CREATE ROLE app LOGIN PASSWORD 'first'" -c "CREATE DATABASE app OWNER app"
"""
PACKAGES = ("--no-install-recommends", "haproxy", "prometheus", "postgresql", "python3")


class Syslog(threading.Thread):
    """Keeps what the nodes send."""

    def __init__(self, address):
        super().__init__(daemon=True)
        self.server, self.received = socket.create_server((address, 514)), []
        self.start()

    def read(self, connection):
        with contextlib.suppress(OSError), connection:
            self.received.extend(connection.makefile("rb"))

    def run(self):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self.read, args=[self.server.accept()[0]], daemon=True).start()


class Site:
    def __init__(self, machines, reader, folder, has_witness, dns):
        """Without `dns`, a name server, all names are in /etc/hosts."""
        self.machines, self.reader, self.folder, self.balancer = machines, reader, folder, machines["lb1"]
        self.has_witness, self.dns = has_witness, dns
        self.clock, self.counter, self.passwords, self.key = clock.Clock(folder / "clock"), 0, {"first"}, {}

    def variables(self, **more):
        """Returns the assignments that give a program on a machine the test's clock."""
        return " ".join(f"{key}={value}" for key, value in {**self.clock.environment(), **more}.items()).replace(str(self.folder), "/mnt")

    def prepare(self, name):
        """Does what the page assumes, and lets the machine's service take the test's clock."""
        machine = self.machines[name]
        gateway = f"{self.machines.network.subnet}.254"
        if self.dns:
            self.dns.names.update({name: machine.address, "logs1": gateway, **dict.fromkeys(("secrets.example.com", "db1"), self.balancer.address)})
            machine.path("etc/hosts").write_text("127.0.0.1 localhost\n")
            machine.path("etc/resolv.conf").write_text(f"nameserver {gateway}\n")
        else:
            with machine.path("etc/hosts").open("a") as hosts:
                hosts.write(f"{self.balancer.address} secrets.example.com db1\n{gateway} logs1\n")
        # HAProxy's watchdog reads a clock in a signal handler. libfaketime allocates memory there, so a signal that arrives inside malloc()
        # deadlocks HAProxy. The limit makes the creation of the watchdog's timer fail, and HAProxy then runs without it.
        for unit, limit in (("redoubt", ""), ("haproxy", "LimitSIGPENDING=0\n")):
            machine.path(f"etc/systemd/system/{unit}.service.d").mkdir()
            machine.path(f"etc/systemd/system/{unit}.service.d/clock.conf").write_text(f"[Service]\nEnvironment={self.variables()}\n{limit}")
        if name == "lb1":
            machine.path(f"home/{USER}/database.sh").write_text(DATABASE)
            machine.run(f"sudo apt-get install {' '.join(PACKAGES)}; sudo sh -e database.sh")
        else:
            machine.install_build(f"/usr/lib/{platform.machine()}-linux-gnu/libpq.so.5")
            machine.run(f"sudo chmod o+x /root; sudo ln -s {find_aws_cli()} /usr/local/bin/aws")

    def follow(self, heading):
        text = PAGE[heading].replace("10.0.0.10", self.balancer.address).replace("10.0.0.0", f"{self.machines.network.subnet}.0")
        return self.reader.follow(text.replace("eu-west-1=europe1", "eu-west-1=witness@europe1") if self.has_witness else text)

    def write_files_of_balancer(self, nodes=NODES):
        def listing(text, old, line):
            names = nodes[:-1] if self.has_witness and "server" in old else nodes
            return re.sub(rf"(?m)(^{old}.*\n)+", "".join(line.format(name) for name in names), text)
        authority = self.machines["east1"].path("etc/redoubt/ca.crt").read_text()
        files = {"prometheus/alerts.yml": (PACKAGING / "monitoring/alerts.yml").read_text(),
                 "haproxy/haproxy.cfg": listing((PACKAGING / "balancers/haproxy.cfg").read_text(), "    server ", "    server {0} {0}:7400\n"),
                 "prometheus/prometheus.yml": listing((PACKAGING / "monitoring/prometheus.yml").read_text(), " {10}- ", "          - {0}:7700\n")}
        for name, text in files.items():
            self.balancer.path(f"etc/{name}").write_text(text)
        (self.folder / "ca.crt").write_text(authority)

    def scraped(self):
        query = "promtool query instant http://localhost:9090 'count(redoubt_node_ready == 1)'"
        return f"=> {len(NODES)} @" in self.balancer.attempt(query).stdout

    def configurations(self, names):
        return [hashlib.sha256(self.machines[name].path("etc/redoubt/redoubt.conf").read_bytes()).digest() for name in names]

    @contextlib.contextmanager
    def load(self, attempts=10):
        """No call may fail, and the counter must go on from the value that the last load has left."""
        program = [sys.executable, "-B", "-X", "faulthandler", pathlib.Path(__file__).with_name("production_load.py"), self.balancer.address,
                   self.folder / "ca.crt", str(attempts)]
        env = {"PATH": os.environ["PATH"], "AWS_EC2_METADATA_DISABLED": "true", **self.key, **self.clock.environment()}
        with subprocess.Popen(program, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, env=env) as process:
            first = process.stdout.readline()
            assert first == f"{self.counter}\n", first + self.end_load(process)[-3000:]
            yield
            last = self.end_load(process)
            assert process.returncode == 0 and int(last) > self.counter, last[-3000:]
            self.counter = int(last)

    def end_load(self, process):
        """Returns the load's output. A load that hangs is aborted, because its retries would take ten minutes, and Python then prints its stack."""
        try:
            return process.communicate(timeout=120)[0]
        except subprocess.TimeoutExpired:
            process.send_signal(signal.SIGABRT)
            stack = process.communicate()[0].partition("Current thread")[2]
            journals = "".join(self.machines[name].attempt(f"sudo journalctl -u {unit} -n 20").stdout
                               for name, unit in {**dict.fromkeys(NODES, "redoubt"), "lb1": "haproxy"}.items())
            raise AssertionError(f"the load has not ended within 120 s\n{stack}\n{journals}") from None

    def log_in(self):
        """Returns the current password if the database accepts it."""
        variables = self.variables(**self.key, AWS_REGION="us-east-1", AWS_CA_BUNDLE="/etc/redoubt/ca.crt")
        password = self.machines["west1"].run(f"env {variables} redoubt secret get 'app/db#password' --endpoint https://secrets.example.com")
        return self.balancer.attempt(f"PGPASSWORD='{password}' psql -h db1 -U app -c 'SELECT 1'").returncode == 0 and password

    def rotate(self, name):
        self.machines[name].run("timeout 90 sudo redoubt rotation run app/db --wait || ! sudo redoubt rotation history app/db")
        assert (password := self.log_in()) and password not in self.passwords
        self.passwords.add(password)

    def status(self):
        return json.loads(self.machines["west1"].attempt("sudo redoubt status --json").stdout)

    def primary_node(self):
        primary = json.loads(self.machines["west1"].run("sudo redoubt failover-group show all --json"))["primary"]
        return {"us-west-2": "west1", "eu-west-1": "europe1"}.get(primary, "east1")

    def wait_until_safe(self):
        def findings():
            status = self.status()
            return [row["what"] for part in ("problems", "losses") for row in status[part]]
        with contextlib.suppress(AssertionError):
            return eventually(lambda: findings() == [], 90, 0.5)
        assert findings() == []

    def days_left(self):
        status = self.status()
        return min((node.get("certificate_ends", 0) - status["now_ms"] // 1000) // DAY for region in status["regions"] for node in region["nodes"])


class GuardedVersion:
    """A secret from before `protect`. Its previous version is under a key that refuses the user bob, who has moved the secret to the default key."""

    def __init__(self, site):
        self.site, east = site, site.machines["east1"]
        self.users = {name: east.run(f"sudo redoubt user create {name} --policy AdministratorAccess --env 2>/dev/null")
                      for name in ("bob", "eve")}
        account = self.aws("eve", "east1", "sts get-caller-identity --query Account").stdout.strip()
        rules = [{"Effect": effect, "Action": "kms:*", "Resource": "*", "Principal": {"AWS": f"arn:aws:iam::{account}:{who}"}}
                 for effect, who in (("Allow", "root"), ("Deny", "user/bob"))]
        key = self.aws("eve", "east1", f"kms create-key --query KeyMetadata.Arn --policy '{json.dumps({'Statement': rules})}'").stdout.strip()
        for user, words in (("eve", f"create-secret --name old --secret-string hush --kms-key-id {key}"),
                            ("bob", "update-secret --secret-id old --kms-key-id alias/aws/secretsmanager --secret-string open")):
            assert (done := self.aws(user, "east1", f"secretsmanager {words}")).returncode == 0, done

    def aws(self, user, node, words):
        options = f"--endpoint-url https://{node}:7400 --ca-bundle /etc/redoubt/ca.crt --region us-east-1 --output text"
        return self.site.machines[node].attempt(f"{self.users[user]}\naws {options} {words}")

    def check(self, node):
        read = "secretsmanager get-secret-value --secret-id old --version-stage AWSPREVIOUS --query SecretString"
        assert self.aws("eve", node, read).stdout.strip() == "hush"
        refused = self.aws("bob", node, read)
        assert refused.returncode != 0 and "hush" not in refused.stdout, refused


def set_up(site):
    typed = site.follow("Create the regions")
    site.guarded = GuardedVersion(site)
    typed += site.follow("Protect them")
    site.write_files_of_balancer()
    typed += site.follow("Add the balancer and monitoring")
    listing = "sudo sh -c '. /etc/redoubt/admin.env; redoubt secret list --endpoint https://secrets.example.com'"
    eventually(lambda: site.machines["east1"].attempt(listing).returncode == 0, 60, 0.5, "the balancer's first checks")
    typed += site.follow("Connect an application") + site.follow("Run a drill")
    assert typed == 15
    assert "disabling lockup detection" in site.balancer.run("sudo journalctl -u haproxy")
    terminal = site.reader.terminals["east1"]
    site.key = {name: terminal.run(f"echo ${name}") for name in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY")}
    for words in ("create-secret --name load --secret-string 0",
                  "rotate-secret --secret-id app/db --rotation-lambda-arn redoubt-single-user --rotation-rules AutomaticallyAfterDays=1000 "
                  "--no-rotate-immediately"):
        site.reader.enter(f"aws --endpoint-url https://secrets.example.com secretsmanager {words}", "east1")
    site.wait_until_safe()
    site.guarded.check("west1")
    assert site.machines["west1"].run("sudo redoubt status").startswith("The loss of any one site would cost nothing.")
    eventually(site.scraped, 60, 1, "the first scrapes")


@contextlib.contextmanager
def deployment(folder, has_witness=False, has_dns=False, spare=()):
    for name in ("share", "clock"):
        (folder / name).mkdir()
        (folder / name).chmod(0o777)
    tools, faketime = pathlib.Path(find_aws_cli()).parents[1], pathlib.Path(clock.library()).parent
    shared = {"/var/backups/redoubt": folder / "share", "/mnt/clock": folder / "clock", tools: tools, faketime: faketime}
    with Machines([*NODES, "lb1", "web1", *spare], None, *PACKAGES, shared=shared) as machines, Reader(machines) as reader:
        syslog = Syslog(gateway := f"{machines.network.subnet}.254")
        with syslog.server, NameServer(gateway, 53) if has_dns else contextlib.nullcontext() as dns:
            site = Site(machines, reader, folder, has_witness, dns)
            at_once(site.prepare, machines)
            set_up(site)
            yield site, syslog


def boot_the_burnt_site(site):
    """The three former machines come back together, behind the balancer, so they could elect a leader and serve."""
    def traces():
        groups = json.loads(site.machines["west1"].run("sudo redoubt failover-group show all --json"))
        backups = {path: path.stat().st_mtime_ns for path in (site.folder / "share/us-east-1").rglob("*") if path.is_file()}
        return groups["primary"], groups["epoch"], site.machines["west1"].run("sudo redoubt region list --json").count("generation"), backups

    def has_said_why(machine):
        return "the site us-east-1 was replaced" in machine.attempt("sudo journalctl -u redoubt").stdout

    east = [site.machines[name] for name in NODES[:3]]
    with site.load():
        for machine in east:
            machine.switch_off()
        eventually(lambda: site.status().get("summary"), 60, 0.5, "the outage")
    before = traces()
    with site.load(attempts=1):
        at_once(lambda name: site.machines[name].swap_disks(), NODES[:3])
        eventually(lambda: all(map(has_said_why, east)), 60, 0.5, "the refusals")
        assert all(machine.attempt("sudo redoubt health").returncode != 0 for machine in east)
    assert traces() == before
    with site.load():
        at_once(lambda name: site.machines[name].swap_disks(), NODES[:3])
        site.wait_until_safe()


def test_the_page_with_a_witness(tmp_path):
    with deployment(tmp_path, has_witness=True) as (site, _), site.load():
        expiry = ExpiryJob(site)
        expiry.check()
        for name in NODES[:3]:
            site.machines[name].switch_off()
        eventually(lambda: site.primary_node() == "west1", 60, 0.5, "a failover")
        site.rotate("west1")
        site.guarded.check("west1")
        expiry.check()


def test_the_page_and_three_years(tmp_path):
    assert sum(len(page.steps(text)) for heading, text in PAGE.items() if heading != "When a site is lost") == 15
    with deployment(tmp_path) as (site, syslog):
        machines, reader = site.machines, site.reader
        files = site.configurations(NODES[3:])
        with site.load():
            site.rotate("east1")
            for name in NODES[:3]:
                machines[name].switch_off()
            eventually(lambda: site.primary_node() != "east1", 60, 0.5, "a failover")
            site.rotate(site.primary_node())
            assert machines["web1"].run("sudo redoubt secret get 'app/db#password'") in site.passwords
            assert "redoubt invite us-east-1=HOST --replace" in site.status()["summary"]["next"]
            for name in NODES[:3]:
                machines[name].replace()
                site.prepare(name)
                reader.terminals[name] = machines[name].terminal()
        with site.load(attempts=1):
            assert site.follow("When a site is lost") == 2 + 3  # the site is back after two commands
            site.wait_until_safe()
            site.rotate(site.primary_node())
            site.guarded.check("east1")
        boot_the_burnt_site(site)
        for days in (370, 740, 1110):
            site.clock.move(days * DAY)
            with site.load():
                eventually(lambda: site.days_left() > 700, 90, 1, f"new certificates after {days} days")
        with site.load():  # the first certificates have expired
            for name in NODES:
                machines[name].run("sudo systemctl restart redoubt")
                eventually(lambda: machines[name].attempt("sudo redoubt health").returncode == 0, 60, 0.2, f"{name} is ready")
        eventually(site.log_in, 90, 1, "a login after the scheduled rotation")
        assert site.configurations(NODES[3:]) == files
        eventually(site.scraped, 60, 1, "all nodes are scraped")
        assert any(b"CertificateRenewed" in line for line in syslog.received)
        assert {path.name for path in (tmp_path / "share").iterdir()} >= {"us-east-1", "us-west-2", "eu-west-1"}
