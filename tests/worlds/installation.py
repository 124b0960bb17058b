"""A deployment that is made with the commands of docs/production.md. Its API has TLS."""
import itertools
import re
import shutil

from deployment import Deployment

FIRST_PORT, PORTS_OF_MACHINE, METRICS_OFFSET = 20000, 400, 300
INVITATION = re.compile(r"redoubt1-[^\s']+")


class Installation(Deployment):
    group = "all"

    def prepare(self):
        self.ports = itertools.count(FIRST_PORT, PORTS_OF_MACHINE)
        first = self.members[0] + "/0" * (self.plan.nodes > 1)
        self.data.mkdir()
        self.add_machine(first, self.new_folder(), next(self.ports))
        self.must(self.execute(first, ["init", "--region", self.members[0], "--host", self.address(self.machines[first].port),
                                       "--dir", self.node_folder(first), "--start", "no"]))
        self.configure(first)
        for name in ("credentials", "ca.crt", "ca.key"):
            shutil.copy(self.node_folder(first) / name, self.data)
        self.ca = self.data / "ca.crt"

    def set_up(self):
        """Only the first region may have several nodes, as on the manual's page."""
        home = self.members[0]
        self.start(home)
        guests = {f"{home}/{j}": "" for j in range(1, self.plan.nodes)} | {region: f"{region}=" for region in self.members[1:]}
        guests |= {self.witness: f"{self.witness}=witness@"} if self.witness else {}
        ports = {node: next(self.ports) for node in guests}
        invited = self.must(self.run(home, "invite", *(guests[node] + self.address(ports[node]) for node in guests)))
        for node, line in zip(guests, INVITATION.findall(invited.stdout), strict=True):
            self.must(self.join(node, ports[node], line))
        for node in guests:
            self.wait_ready(node)
        if self.plan.has_backups:
            (self.folder / "backups").mkdir()
            self.must(self.run(home, "config", "set", f"backup.target={self.folder}/backups", "backup.log_interval_ms=2000"))

    def join(self, node, port, line):
        """Pastes an invitation on a new machine. The former machines of that site get other names."""
        for former in self.nodes_of(node):
            self.machines[f"{former}~old{len(self.machines)}"] = self.machines.pop(former)
        self.add_machine(node, self.new_folder(), port)
        done = self.execute(node, ["join", "--dir", self.node_folder(node), "--start", "no"], text=line + "\n")
        if done.returncode == 0:
            self.configure(node)
            self.start(node, wait=False)
        return done

    def new_folder(self):
        return self.data / f"machine-{len(self.machines)}"

    def address(self, port):
        return f"127.0.0.1:{port}"

    def metrics_endpoint(self, name):
        return f"http://127.0.0.1:{self.machines[self.node(name)].port + METRICS_OFFSET}"

    def must(self, done):
        assert done.returncode == 0, done
        return done
