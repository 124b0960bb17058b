"""Types docs/endpoint.md on the deployment of docs/production.md. An enrolled machine and the AWS CLI call it all the time, and no call may fail.
Nobody edits a file on the application's machine. Each step is first tried in the wrong order."""
import contextlib
import json
import pathlib
import re
import subprocess

import page
from cluster import eventually
from debian import USER
from manual import sections
from netns import ip
from public_endpoint import Company
from test_production import NODES, deployment

PAGE = sections("endpoint.md")
OLD, NEW = "secrets.example.com", "keys.example.com"
MACHINE_CA = "/var/lib/redoubt-machine/ca.crt"
# The AWS CLI on web1 gets everything from the machine's files. The one on east1 has what --env has printed.
MACHINE_CLI = f"""printf '[default]\\nregion = us-east-1\\ncredential_process = sudo redoubt machine credentials\\n' >aws.conf
export AWS_CONFIG_FILE=$PWD/aws.conf AWS_CA_BUNDLE={MACHINE_CA}
call() {{ aws --endpoint-url $(grep -o -m1 'https://[a-z.]*' /var/lib/redoubt-machine/machine.json) \\
    secretsmanager get-secret-value --secret-id app/db; }}"""
LOADS = [("web1", "call() { sudo redoubt run --env NAME=app/db#username -- printenv NAME; }"), ("web1", MACHINE_CLI),
         ("east1", "call() { . ./ann.env; aws secretsmanager put-secret-value --secret-id load --secret-string 0; }")]


@contextlib.contextmanager
def load(site):
    loop = "{}\nn=0; while [ ! -e stop ]; do call >/dev/null; n=$((n + 1)); sleep 0.5; done; echo $n"
    processes = [subprocess.Popen(site.machines[name].command("bash", "-ec", loop.format(call)), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                  stderr=subprocess.STDOUT, text=True) for name, call in LOADS]
    try:
        yield
    finally:
        for name in ("web1", "east1"):
            site.machines[name].run("touch stop")
        outputs = [process.communicate(timeout=120)[0] for process in processes]
        print("calls:", outputs)
    assert [process.returncode for process in processes] == [0] * len(LOADS), outputs
    assert all(int(output.split()[-1]) > 10 for output in outputs), outputs


class Operator:
    def __init__(self, site):
        self.site, self.east, self.nodes = site, site.machines["east1"], list(NODES)
        company = Company(site.folder)
        files = {"company-ca.crt": company.path, **dict(zip(("fullchain.pem", "privkey.pem"), company.issue(OLD))),
                 **dict(zip(("both.pem", "both.key"), company.issue(OLD, NEW)))}
        for name in (*NODES, "east4"):
            for file, source in files.items():
                site.machines[name].path(f"home/{USER}/{file}").write_bytes(pathlib.Path(source).read_bytes())
        self.point_the_shell()

    def point_the_shell(self):
        self.east.run("sudo redoubt user create \"u$RANDOM\" --policy AdministratorAccess --env >next.env 2>/dev/null; sleep 2; mv next.env ann.env")

    def steps(self, heading):
        steps = page.steps(PAGE[heading])
        assert len(steps) == 3
        return steps

    def type(self, step):
        command, expected = step
        place = re.search(r"# on ([\w ]+)$", command)[1]
        for name in self.nodes if place == "each node" else [place]:
            output = self.site.reader.enter(command, name)[0]
            assert not expected or page.shows(output, expected), output

    def is_refused(self, step, reason):
        done = self.east.attempt(step[0])
        assert done.returncode == 1 and reason in done.stdout, done.stdout

    def await_finding(self, kind):
        def kinds():
            status = self.site.status()
            return [row["kind"] for row in status["problems"] + status["notices"]]
        eventually(lambda: kind in kinds(), 60, 1, f"the finding {kind}")

    def await_machine(self):
        eventually(lambda: json.loads(self.east.run("sudo redoubt machine list --json"))["machines"][0]["endpoint_state"] == "current", 120, 1)

    def move_to_the_company(self):
        add, install, remove = self.steps("Use your company's certificate")
        self.is_refused(install, "clients do not trust")
        self.type(add)
        self.await_machine()
        self.is_refused(remove, "clients would refuse the certificate of node")
        self.type(install)
        assert "app/db" in self.east.run("sudo sh -c '. /etc/redoubt/admin.env; redoubt secret list'")
        self.await_finding("authority_unused")
        self.type(remove)

    def add_a_node(self):
        invite, join, install = self.steps("Add a node")
        self.type(invite)
        self.type(join)
        self.await_finding("certificate_unfit")
        self.type(install)
        self.await_finding("node_unreached")
        self.nodes.append("east4")
        self.site.write_files_of_balancer(self.nodes)
        self.site.balancer.run("sudo systemctl kill --kill-whom=main --signal=USR2 haproxy")  # a reload, without procps

    def change_the_name(self):
        install, add, drop = self.steps("Change the name")
        self.is_refused(drop, "the machine web1")
        self.is_refused(add, f"lacks the name {NEW}")
        self.type(install)
        self.type(add)
        self.await_finding("public_url_failing")  # the name is not in the DNS yet
        self.site.dns.names[NEW] = self.site.balancer.address
        self.await_finding("former_url")
        self.point_the_shell()
        self.type(drop)

    def replace_the_first_site(self):
        """The new site has a certificate of the deployment's authority, which clients no longer trust."""
        files = {name: self.site.machines["west1"].path(f"home/{USER}/{name}").read_bytes() for name in ("both.pem", "both.key")}
        (self.east.folder / "upper/etc/hosts").write_text("127.0.0.1 localhost east1\n")  # a bare machine has no name server yet
        self.east.replace()
        self.site.prepare("east1")
        self.site.reader.terminals["east1"] = self.east.terminal()
        for name, content in files.items():
            self.east.path(f"home/{USER}/{name}").write_bytes(content)
        eventually(lambda: self.site.machines["west1"].attempt("sudo redoubt user create late").returncode == 0, 60, 1, "a new home of the users")
        for command, name in (("sudo redoubt invite us-east-1=east1 --replace", "west1"), ("echo redoubt1-… | sudo redoubt join", "east1")):
            self.site.reader.enter(command, name)
        self.await_finding("certificate_unfit")
        self.east.run("sudo redoubt certificate install both.pem both.key")

    def move_a_site(self, name):
        network, machine = self.site.machines.network, self.site.machines[name]
        namespace, address = network.namespace(list(self.site.machines).index(name)), f"{network.subnet}.100"
        ip("address", "delete", f"{machine.address}/24", "dev", "eth0", namespace=namespace)
        ip("address", "add", f"{address}/24", "dev", "eth0", namespace=namespace)
        eventually(lambda: self.site.status()["problems"], 60, 1, "a report of the silent site")
        self.site.dns.names[name] = address


def test_the_page(tmp_path):
    with deployment(tmp_path, has_dns=True, spare=["east4"]) as (site, _):
        operator = Operator(site)
        with load(site):
            operator.move_to_the_company()
            operator.add_a_node()
            operator.change_the_name()
            operator.move_a_site("europe1")
            del site.dns.names[OLD]
            site.wait_until_safe()
            moved = r"(?s)current/europe1 changed its IP from [\d.]+ to [\d.]+\.100.*current/europe1 is UP"
            eventually(lambda: re.search(moved, site.balancer.run("sudo journalctl -u haproxy")), 30, 1, "the balancer's check at the new address")
        for name in ("east1", "east2", "east3", "east4"):
            site.machines[name].switch_off()
        eventually(lambda: site.machines["web1"].attempt("sudo redoubt secret get app/db#username").stdout.strip() == "app", 60, 1)
        assert site.machines["web1"].path(MACHINE_CA[1:]).read_text() == (tmp_path / "company-ca.crt").read_text()
        assert site.machines["west1"].run("sudo redoubt secret get app/db#username") == "app"
        operator.replace_the_first_site()
        site.wait_until_safe()
