"""The regions of a world, the links between them, and the commands of their administrator."""
import http.client
import itertools
import json
import subprocess

import background
import groups
import simulator
from cluster import Cluster


class Deployment(Cluster):
    def __init__(self, plan, trace, functions_url):
        super().__init__(plan.members + plan.spare, nodes=plan.nodes, witness=plan.witness)
        self.plan, self.trace = plan, trace
        self.members = list(plan.members)
        for node in self.nodes_of():
            text = self.config(node).read_text().replace("log_level = warn", "log_level = info\ndisk_reserve_mib = 0")
            text = text.replace("[rotation]", f"[rotation]\nlambda_endpoint = {functions_url}\nretry = 2")
            if "restore" in plan.faults:
                text += f"\n[backup]\ntarget = {self.folder}/backups\nlog_interval_ms = 2000\n"
            self.config(node).write_text(text)
        self.set_cuts(set())

    @property
    def voters(self):
        return [*self.members, self.witness] if self.witness else self.members

    def shorten_certificates(self, days):
        def x509(*words, text=None):
            return subprocess.check_output(["openssl", "x509", "-copy_extensions", "copy", *words], input=text, stderr=subprocess.DEVNULL)
        for path in (self.node_folder(node) / "node.crt" for node in self.nodes_of()):
            request = x509("-x509toreq", "-in", path, "-key", path.with_suffix(".key"))
            signed = x509("-req", "-CA", self.data / "ca.crt", "-CAkey", self.data / "ca.key", "-days", str(days), text=request)
            path.with_suffix(".new").write_bytes(signed)
            path.with_suffix(".new").replace(path)

    def hosts(self, name):
        return [self.simulated_host(node) for node in self.nodes_of(name)]

    def set_cuts(self, cuts):
        """Cuts the directions in a set of pairs of nodes, and heals all others."""
        for source, target in itertools.permutations(self.nodes_of(), 2):
            delay = 0 if self.region_of(source) == self.region_of(target) else self.plan.delay
            simulator.set_link(self.simulated_host(source), self.simulated_host(target), delay, (source, target) in cuts)

    def run(self, node, *words):
        """Runs a command at a node's socket. It may fail, because a fault can strike at any time."""
        try:
            done = groups.run(self, node, *words)
        except subprocess.TimeoutExpired:
            done = subprocess.CompletedProcess(words, -1, "", "The administrator has interrupted the command.")
        if words[0] != "status" and "show" not in words:
            self.trace(f"{node}$ redoubt {' '.join(words)}: {' '.join((done.stdout + done.stderr).split())[:400]} (exit {done.returncode})")
        return done

    def lagging_members(self, node, group):
        """Returns the members that are not in sync, or all voters if the node cannot tell. The checks poll this, so it starts no command."""
        try:
            status, answer = background.post(self.node_data(node) / "admin.sock", "/v1/groups/describe", {"group": group}, timeout=30)
        except (OSError, http.client.HTTPException):
            return set(self.voters)
        if status != 200:
            return set(self.voters)
        return {row["region"] for row in answer["members"] if row["state"] not in ("primary", "in-sync")}

    def problems(self, node):
        """Returns the kinds of problem that `redoubt status` reports, or None if the command fails."""
        done = self.run(node, "status", "--json")
        return None if done.returncode not in (0, 3) else sorted({row["kind"] for row in json.loads(done.stdout)["problems"]})

    def describe(self, node):
        return self.run(node, "failover-group", "show", groups.GROUP).stdout + self.run(node, "status").stdout

    def logs(self):
        """Yields each node with each line of its log."""
        for node in self.nodes_of():
            for line in self.log_path(node).read_text(errors="replace").splitlines():
                yield node, line
