"""The machines of a world, the links between them, and the commands of their administrator."""
import dataclasses
import http.client
import itertools
import json
import os
import pathlib
import re
import shutil
import subprocess

import background
import cures
import groups
import settings
import simulator
from cluster import BINARY, DOOR_OFFSETS, PORT_STEP, Cluster

COMMAND_SECONDS = 120
COPY_OFFSET = 50  # a copy of a machine listens this far above the original's ports


@dataclasses.dataclass
class Machine:
    folder: pathlib.Path
    port: int  # the API's port
    host: int  # the machine's number in the simulator


class Deployment(Cluster):
    """A deployment whose configurations and group are made by hand. A node's name is that of Cluster. A further machine with the identity of
    a node has that name and a suffix such as "~copy", and belongs to no region."""

    group, ca = groups.GROUP, None
    put_off = ()  # status() leaves out these kinds of problem

    def __init__(self, plan, trace, functions_url):
        self.plan, self.trace, self.functions_url = plan, trace, functions_url
        self.members = list(plan.members)
        self.machines, self.hosts_used = {}, itertools.count(1)
        super().__init__(plan.members + plan.spare, nodes=plan.nodes, witness=plan.witness)

    def prepare(self):
        super().prepare()
        for i, region in enumerate(self.places):
            for j in range(self.n_nodes):
                node = f"{region}/{j}" if self.n_nodes > 1 else region
                self.add_machine(node, self.data / node, self.port + PORT_STEP * i + j)
                self.configure(node)
                if self.plan.has_backups and region != self.witness:
                    settings.edit(self.config(node), backup={"target": self.folder / "backups", "log_interval_ms": 2000})

    def configure(self, node):
        settings.edit(self.config(node), node={"log_level": "info", "disk_reserve_mib": 0})
        if self.region_of(node) != self.witness:
            settings.edit(self.config(node), rotation={"lambda_endpoint": self.functions_url, "retry": 2})

    def set_up(self):
        self.start()

    def create_group(self):
        plan = self.plan
        groups.command(self, self.members[0], "failover-group", "create", self.group, "--regions", ",".join(self.members),
                       *(["--prefix", plan.prefix] if plan.prefix else []), *plan.options,
                       "--take-keys" if plan.takes_keys else "--no-take-keys", *(["--witness", plan.witness] if plan.witness else []))

    # ---- machines ----

    def add_machine(self, node, folder, port):
        self.machines[node] = Machine(folder, port, next(self.hosts_used))
        self.set_cuts(getattr(self, "cuts", set()))

    def copy_machine(self, node):
        """Copies the disk of a machine to one with another address, and returns the copy's name."""
        original, name = self.machines[node], f"{node}~copy{len(self.machines)}"
        folder = original.folder.with_name(name.rpartition("/")[2])
        shutil.copytree(original.folder, folder, ignore=shutil.ignore_patterns("*.sock"))
        self.add_machine(name, folder, original.port + COPY_OFFSET)
        self.config(name).write_text(re.sub(r"(?m)^(listen = .*:)(\d+)$", lambda match: f"{match[1]}{int(match[2]) + COPY_OFFSET}",
                                            self.config(name).read_text()))
        return name

    def has_stopped_itself(self, node):
        reason = "this machine is a clone" if "~copy" in node else "was replaced, and this machine belongs to the former one"
        return "~" in node and self.processes[node].poll() == 1 and reason in self.tail(node, 1500)

    def remove_copy(self, node):
        (self.processes.pop if self.has_stopped_itself(node) else self.kill)(node)

    def nodes_of(self, *names):
        return [node for name in names or self.places for node in self.machines
                if node == name or ("~" not in node and self.region_of(node) == name)]

    def region_of(self, node):
        return re.split("[/~]", node)[0]

    def node_folder(self, name):
        return self.machines[self.node(name)].folder

    def simulated_host(self, name):
        return self.machines[self.node(name)].host

    def endpoint(self, name):
        return f"http://127.0.0.1:{self.machines[self.node(name)].port}"

    def metrics_endpoint(self, name):
        return f"http://127.0.0.1:{self.machines[self.node(name)].port + DOOR_OFFSETS[-1]}"

    def has_started(self, node):
        return self.why_not_ready(node) is None

    @property
    def voters(self):
        return [*self.members, self.witness] if self.witness else self.members

    def shorten_certificates(self, nodes, days):
        def x509(*words, text=None):
            return subprocess.check_output(["openssl", "x509", "-copy_extensions", "copy", *words], input=text, stderr=subprocess.DEVNULL)
        for path in [self.node_folder(node) / "node.crt" for node in nodes]:
            request = x509("-x509toreq", "-in", path, "-key", path.with_suffix(".key"))
            signed = x509("-req", "-CA", self.data / "ca.crt", "-CAkey", self.data / "ca.key", "-days", str(days), text=request)
            path.with_suffix(".new").write_bytes(signed)
            path.with_suffix(".new").replace(path)

    def hosts(self, name):
        return [self.simulated_host(node) for node in self.nodes_of(name)]

    def set_cuts(self, cuts):
        """Cuts the directions in a set of pairs of nodes, and heals all others."""
        self.cuts = cuts
        for source, target in itertools.permutations(self.machines, 2):
            delay = 0 if self.region_of(source) == self.region_of(target) else self.plan.delay
            simulator.set_link(self.simulated_host(source), self.simulated_host(target), delay, (source, target) in cuts)

    # ---- commands ----

    def execute(self, node, words, text="", seconds=COMMAND_SECONDS):
        """Runs a command on a machine, and kills it after some seconds. It may fail, because a fault can strike at any time."""
        process = subprocess.Popen([BINARY, *map(str, words)], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
                                   env=os.environ | cures.JSON_ERRORS)
        try:
            output, errors = process.communicate(text, timeout=seconds)
            done = subprocess.CompletedProcess(words, process.returncode, output, errors)
        except subprocess.TimeoutExpired:
            process.kill()
            process.wait()
            done = subprocess.CompletedProcess(words, -1, "", f"The command was interrupted after {seconds:.2f} s.")
        if words[0] != "status" and "show" not in words:
            typed = re.sub(r" --config \S+$", "", " ".join(map(str, words)))
            self.trace(f"{node}$ redoubt {typed}: {' '.join((done.stdout + done.stderr).split())[:700]} (exit {done.returncode})")
        return done

    def run(self, node, *words, seconds=COMMAND_SECONDS):
        return self.execute(node, [*words, "--config", self.config(node)], seconds=seconds)

    def describe_group(self, node, group):
        """Returns None if the node cannot tell. The checks poll this, so it starts no command."""
        return self.post(node, "/v1/groups/describe", {"group": group})

    def post(self, node, route, members):
        try:
            status, answer = background.post(self.node_data(node) / "admin.sock", route, members, timeout=30)
        except (OSError, http.client.HTTPException):
            return None
        return answer if status == 200 else None

    def lagging_members(self, node, group):
        """Returns the members that are not in sync, or all voters if the node cannot tell."""
        answer = self.describe_group(node, group)
        return {row["region"] for row in answer["members"] if row["state"] not in ("primary", "in-sync")} if answer else set(self.voters)

    def status(self, node):
        """Returns the report of `redoubt status`, or None if the command fails."""
        done = self.run(node, "status", "--json", seconds=30)
        if done.returncode not in (0, 3):
            return None
        report = json.loads(done.stdout)
        return report | {"problems": [row for row in report["problems"] if row["kind"] not in self.put_off]}

    def problems(self, node):
        status = self.status(node)
        return status and sorted({row["kind"] for row in status["problems"]})

    def describe(self, node):
        return self.run(node, "failover-group", "show", self.group).stdout + self.run(node, "status").stdout

    def logs(self):
        """Yields each node with each line of its log."""
        for node in self.machines:
            for line in self.log_path(node).read_text(errors="replace").splitlines() if self.log_path(node).exists() else ():
                yield node, line
