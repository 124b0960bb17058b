"""Helpers of test_cures_*.py. Each of those tests causes a failure, and cure() then does only what `redoubt status` says.
tests/lint/cures.py requires a call of cure() for every kind of finding, and of overcome() for every kind of refusal."""
import itertools
import json
import os
import pathlib
import re
import signal
import subprocess
import time

import cures
import groups
import simulator
from cluster import BINARY, PORT_STEP, eventually
from groups import EAST

DAY = 86400
ALERTS = (pathlib.Path(__file__).resolve().parents[2] / "packaging/monitoring/alerts.yml").read_text()
NEEDS_NO_HAND = ("wait", "decide", "cure_others")


def status(cluster, at=EAST):
    done = groups.run(cluster, at, "status", "--json")
    return json.loads(done.stdout) if done.returncode in (0, 3) else None


def findings(cluster, at, lists=cures.LISTS):
    report = status(cluster, at)
    return [finding for name in lists for finding in report[name]] if report else [{"kind": "no status", "region": at}]


def run(cluster, node, words, text="", is_signed=False):
    """With `is_signed`, the command goes to the node's API instead of its socket. `invite` runs only on a node."""
    config, env = [] if words[:2] == ["region", "cert"] else ["--config", cluster.config(node)], os.environ
    if is_signed and words[0] != "invite":
        endpoints = dict.fromkeys(("AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_SECRETS_MANAGER"), cluster.endpoint(node))
        config, env = [], cluster.environment() | endpoints | {"AWS_REGION": cluster.region_of(node)}
    done = subprocess.run([BINARY, *words, *config], input=text, capture_output=True, text=True, timeout=300, env=env | cures.JSON_ERRORS)
    print(f"{node}$ redoubt {' '.join(words)}\n{done.stdout}{done.stderr}")
    return done


class Tester(cures.Person):
    def __init__(self, cluster, at, yes=True, blanks=None, text="", **acts):
        """`acts` has a function for each physical act, which gets the nodes of the step. `text` is the commands' standard input."""
        self.cluster, self.at, self.yes, self.blanks, self.text, self.acts = cluster, at, yes, blanks or {}, text, acts
        self.report = status(cluster, at)
        self.unused, self.printed = set(acts) | set(self.blanks), ""

    def number_of(self, step):
        """A node's port tells its number, also if its configuration is broken."""
        [node] = [node for region in self.report["regions"] for node in region.get("nodes", ()) if node["id"] == step["node"]]
        return int(node["address"].rpartition(":")[2]) % PORT_STEP

    def nodes_at(self, step):
        cluster = self.cluster
        if step["place"] == "node":
            return [cluster.nodes_of(step["region"])[self.number_of(step)]]
        if step["place"] == "every_region":
            return cluster.nodes_of(*(region for region in cluster.places if region != step["peer"]))
        return cluster.nodes_of(step["region"]) if step.get("region") in cluster.places else []

    def answer(self, finding):
        return self.yes

    def act(self, finding, step, shown):
        name, nodes = step["act"], self.nodes_at(step)
        self.unused.discard(name)
        if name in self.acts:
            self.acts[name](*nodes)
        elif name == "start":
            for node in (node for node in nodes if node not in self.cluster.processes):
                self.cluster.start(node, wait=False)
        elif name == "stop":
            self.cluster.kill(*nodes, signal.SIGTERM)
        elif name == "reload":
            reload(self.cluster, *nodes)
        else:
            assert name in NEEDS_NO_HAND, f"the test does not expect this step: {step}"

    def fill(self, blank, step, shown):
        """A pattern stands for its matches in the output of the cure's `look`."""
        self.unused.discard(blank)
        value = self.blanks[blank]
        values = sorted(set(value.findall(shown))) if isinstance(value, re.Pattern) else [value]
        assert values, shown
        return values

    def type(self, step, words):
        cluster, nodes = self.cluster, self.nodes_at(step)
        running = nodes if step["place"] == "node" else [node for node in nodes if node in cluster.processes]
        assert running, f"no machine runs at the place of {step}"
        for _, (node, *_) in itertools.groupby(running, cluster.region_of):
            done = run(cluster, node, words, self.text)
            self.printed += done.stdout + done.stderr
            yield done


def check_alerts(finding):
    """An alert for this kind may advise commands that only show something. Any other command must be one of the cure, with all its options."""
    def words_of(command):
        return [word for word in re.sub(r"\{\{.*?}}", "", command).split() if re.fullmatch("[a-z-]+", word) and word != groups.GROUP]
    cured_by = [words_of(step["command"]) for step in finding["cure"]["steps"] if "command" in step]
    for description in re.findall(rf"(?s)problems: {finding['kind']}\b.*?description: ([^\n]*)", ALERTS):
        for advised in map(words_of, re.findall("`(redoubt [^`]+)`", description)):
            assert {"status", "list"}.intersection(advised) or advised in cured_by, f"the alert advises {advised}, but the cure has {cured_by}"


def cure(cluster, kind, at=EAST, region=None, within=60, meanwhile=lambda: None, leaves=(), **person):
    """Waits for a finding, follows its cure, and waits until it has ended. No problem may be left then, except for the kinds in `leaves`.
    `meanwhile` keeps the failure going until the finding appears. The other arguments go to Tester."""
    def find():
        return next((row for row in findings(cluster, at) if row["kind"] == kind and region in (None, row["region"])), None)

    def is_cured():
        left[:] = [row for row in findings(cluster, at, ["problems"]) if row["kind"] not in leaves]
        left.extend([] if left else filter(None, [find()]))
        return not left
    finding = eventually(lambda: [meanwhile(), find()][1], within, every=0.05 if within < 10 else within / 60, what=f"the finding {kind}")
    tester, left = Tester(cluster, at, **person), []
    print(json.dumps(finding, indent=1))
    check_alerts(finding)
    cures.follow(finding, tester)
    for other in findings(cluster, at, ["problems"]) if any(step["act"] == "cure_others" for step in cures.steps_for(finding, tester)) else ():
        if other["kind"] != kind:
            cures.follow(other, tester)
    assert not tester.unused, f"the cure has not asked for {tester.unused}"
    seconds = 90 + max(step.get("seconds", 0) for step in finding["cure"]["steps"])
    deadline = time.monotonic() + seconds
    while not is_cured():
        assert time.monotonic() < deadline, f"{kind} is not cured: {left}"
        time.sleep(seconds / 60)
    return tester.printed


def overcome(cluster, kinds, at, *words):
    """Types a command, and follows the cures of its refusals until it succeeds. A cure's command may be refused in turn. `kinds` lists the
    refusals in their order. Returns the outcome of the last command."""
    met = []

    def type_to_the_end(node, words):
        while refusal := cures.refusal_in(done := run(cluster, node, words)):
            met.append(refusal["kind"])
            assert met == kinds[:len(met)]
            advised, *rest = refusal["cure"]["steps"]
            assert advised["command"].split()[1] in refusal["reason"] and [step["act"] for step in rest] in ([], ["repeat"])
            running = [node for node in cluster.nodes_of(advised["region"]) if node in cluster.processes]
            done = type_to_the_end(running[-1], advised["command"].split()[1:])
            if not rest:
                break
        assert done.returncode == 0, done.stderr
        return done
    done = type_to_the_end(at, list(map(str, words)))
    assert met == kinds
    return done


def reload(cluster, *nodes):
    for node in nodes:
        cluster.processes[node].send_signal(signal.SIGHUP)


def restart(cluster, node):
    cluster.stop(node)
    cluster.forget_time(node)
    cluster.start(node)


def set_links(cluster, first, second, is_cut):
    for pair in itertools.product(map(cluster.simulated_host, cluster.nodes_of(first)), map(cluster.simulated_host, cluster.nodes_of(second))):
        for source, target in (pair, pair[::-1]):
            simulator.set_link(source, target, is_cut=is_cut)


def reset_hosts():
    """The simulator's hosts outlast a test."""
    for host in range(1, 50):
        simulator.set_clock(host, 0)
        simulator.set_disk(host)
        for other in range(1, 50):
            simulator.set_link(host, other)
