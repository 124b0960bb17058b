"""The faults of test_soak.py, and the three regions that suffer them.

The nemesis works in rounds. A round causes one fault or several that overlap, and then removes them all: it starts the killed processes, resumes the
paused ones, and mends links and clocks. It never runs a command that repairs the group.
"""
import collections
import json
import subprocess
import time

import groups
from clock import Clock
from cluster import BINARY, REGIONS, eventually
from nemesis import Nemesis
from netns import NetworkCluster

STALL_SECONDS = 300  # without an acknowledged write, although nothing is broken; long enough for a very busy machine
COMMAND_SECONDS = 300
HOUR = 3600

Round = collections.namedtuple("Round", "kinds was_settled start end")


class SoakCluster(NetworkCluster):
    """Each node has a network namespace and a wall clock of its own."""

    def __init__(self, network):
        super().__init__(REGIONS, network, faults=True)
        self.clocks = {node: Clock(self.folder, node.replace("/", ".") + ".clock") for node in self.nodes_of()}

    def start(self, *names, wait=True, **_):
        for node in self.nodes_of(*names):
            # Reading the clock's file for every call would take most of the processor. A jump takes effect within a second.
            environment = {**self.clocks[node].environment(), "FAKETIME_CACHE_DURATION": "1"}
            del environment["FAKETIME_NO_CACHE"]
            super().start(node, wait=False, env=environment)
        if wait:
            for name in names or self.regions:
                self.wait_ready(name)
        return self


class Faults(Nemesis):
    """Each fault is a method that takes the region to hit. `problems` collects what must not happen, so that a long run goes on."""

    # After one of these faults alone, a settled group has to acknowledge writes again while the fault lasts.
    SURVIVABLE = ("kill_node", "pause_node", "isolate_node", "cut_inside_region", "kill_quorum", "split_region", "kill_region", "pause_region",
                  "isolate_region", "deafen_region", "mute_region", "cut_link", "cut_one_way")
    KINDS = (*SURVIVABLE, "slow_links", "jump_node_clock", "jump_region_clock", "switch_over")

    def __init__(self, cluster, history, problems):
        super().__init__(cluster, history)
        self.problems = problems
        self.primary = cluster.regions[0]
        self.deck, self.rounds, self.counts = [], [], collections.Counter()
        self.links, self.commands = {}, []
        self.is_settled, self.has_cuts = True, False

    def note(self, what):
        print(f"{self.history.clock():9.3f} {time.strftime('%H:%M:%S', time.gmtime())} {what}", flush=True)

    def is_content(self):
        return len(self.rounds) >= len(self.KINDS)

    # -- rounds --

    def once(self):
        """The first fault of each round comes from a shuffled deck, so that a short run has every kind."""
        self.deck = self.deck or self.random.sample(self.KINDS, len(self.KINDS))
        kinds = [self.deck.pop(), *self.random.choices(self.KINDS, k=self.random.choice((0, 0, 0, 0, 1, 1, 2)))]
        is_long, rests = self.random.random() < 0.7, self.random.random() < 0.7
        was_settled, start = self.is_settled, self.history.clock()
        for number, kind in enumerate(kinds):
            elsewhere = self.random.choice(self.cluster.regions)
            region = self.primary if self.random.random() < (0.3 if number else 0.7) else elsewhere
            self.note(f"{kind} {region}{' (primary)' if region == self.primary else ''}")
            getattr(self, kind)(region)
            self.counts[kind] += 1
            time.sleep(self.random.uniform(0, self.random.choice((0.2, 4))))
        if is_long:
            if was_settled and len(kinds) == 1 and kinds[0] in self.SURVIVABLE:
                self.wait_for_a_write(f"during {kinds[0]}")
            time.sleep(self.random.uniform(2, 7))
        self.end()
        self.is_settled = False
        if rests:
            self.rest()
        self.rounds.append(Round(kinds, was_settled, start, self.history.clock()))

    def end(self):
        cluster = self.cluster
        if self.has_cuts:
            cluster.network.heal()
        self.has_cuts = False
        for clock in cluster.clocks.values():
            clock.move(0)
        for node in list(cluster.paused):
            cluster.resume(node)
        self.bury_crashed()
        started = [node for node in cluster.nodes_of() if node not in cluster.processes]
        for node in started:
            cluster.start(node, wait=False)
        for node in started:
            eventually(lambda node=node: cluster.health(node)[0] or cluster.processes[node].poll() is not None, STALL_SECONDS, 0.1, f"{node} starts")
        self.links = {}
        cluster.spoil(self.links)  # a node that has just started sends nothing until it has this table
        self.note("healed")

    def bury_crashed(self):
        for node, process in list(self.cluster.processes.items()):
            if process.poll() is not None:
                del self.cluster.processes[node]
                self.cluster.paused.discard(node)
                self.problems.append(f"{node} ended by itself with {process.returncode}:\n{self.cluster.tail(node, 3000)}")
                self.note(self.problems[-1])

    def wait_for_a_write(self, when):
        since = self.history.clock()
        while self.history.last_write < since:
            if self.history.clock() > since + STALL_SECONDS:
                self.problems.append(f"no write was acknowledged for {STALL_SECONDS} s {when}, from {since:.0f} s on")
                self.note(self.problems[-1] + "\n" + self.describe_group())
                return
            time.sleep(0.1)

    def rest(self):
        """Waits until the group has recovered by itself."""
        self.wait_for_a_write("after all faults had ended")
        while self.commands:
            command = self.commands.pop()
            printed, _ = command.communicate(timeout=COMMAND_SECONDS)
            self.note(f"the switchover ended with {command.returncode}: {printed.strip()}")
        self.wait_settled("in-sync", "catching-up")  # a member is catching up whenever a write is on its way
        time.sleep(self.random.uniform(0.5, 2))

    def wait_settled(self, *healthy):
        """Waits until one member is the primary, and the others have one of these states."""
        try:
            self.primary = eventually(lambda: self.settled_primary(healthy), STALL_SECONDS, 0.5, "the group has settled")
        except AssertionError:
            self.note(self.describe_group())
            raise
        self.is_settled = True

    def settled_primary(self, healthy):
        self.cluster.spoil(self.links)  # a busy node may have missed the table
        done = groups.run(self.cluster, self.primary, "failover-group", "show", groups.GROUP, "--json")
        group = json.loads(done.stdout or "{}")
        states = [member["state"] for member in group.get("members", [])]
        return states.count("primary") == 1 and set(states) <= {"primary", *healthy} and group["primary"]

    def describe_group(self):
        regions = [node for region in self.cluster.regions for node in self.running(region)[:1]]
        results = [groups.run(self.cluster, node, "failover-group", "show", groups.GROUP) for node in regions]
        return "\n".join(f"--- {node}\n{done.stdout}{done.stderr}" for node, done in zip(regions, results))

    # -- targets --

    def running(self, region):
        self.bury_crashed()
        return [node for node in self.cluster.nodes_of(region) if node in self.cluster.processes and node not in self.cluster.paused]

    def victims(self, region, count):
        """Returns up to `count` running nodes. The leader is usually the first."""
        order, prefers_leader = self.random.sample(self.cluster.nodes_of(region), self.cluster.n_nodes), self.random.random() < 0.7
        leader = prefers_leader and self.cluster.leader(region)
        running = self.running(region)
        return sorted((node for node in order if node in running), key=lambda node: node != leader)[:count]

    def others(self, region):
        return [other for other in self.cluster.regions if other != region]

    def cut(self, senders, receivers, both_ways=True):
        senders, receivers = ([node for name in names for node in self.cluster.nodes_of(name)] for names in (senders, receivers))
        self.has_cuts = True
        self.cluster.cut(senders, receivers)
        if both_ways:
            self.cluster.cut(receivers, senders)

    # -- processes --

    def kill_node(self, region, count=1):
        for node in self.victims(region, count):
            self.cluster.kill(node)

    def kill_quorum(self, region):
        self.kill_node(region, 2)

    def kill_region(self, region):
        if self.running(region):
            self.cluster.kill(region)

    def pause_node(self, region):
        for node in self.victims(region, 1):
            self.cluster.pause(node)

    def pause_region(self, region):
        for node in self.running(region):
            self.cluster.pause(node)

    # -- partitions --

    def isolate_node(self, region):
        self.cut(self.victims(region, 1), self.cluster.regions)

    def cut_inside_region(self, region):
        """One node loses one or both of its neighbours, perhaps in one direction only. It still reaches the other regions."""
        nodes = self.victims(region, self.random.choice((2, 3)))
        senders, receivers = self.random.sample((nodes[:1], nodes[1:]), 2)
        self.cut(senders, receivers, both_ways=self.random.random() < 0.5)

    def split_region(self, region):
        """No two nodes of the region reach each other, but each reaches the other regions."""
        self.cut([region], [region], both_ways=False)

    def isolate_region(self, region):
        self.cut([region], self.others(region))

    def deafen_region(self, region):
        self.cut(self.others(region), [region], both_ways=False)

    def mute_region(self, region):
        self.cut([region], self.others(region), both_ways=False)

    def cut_link(self, region):
        self.cut([region], [self.random.choice(self.others(region))])

    def cut_one_way(self, region):
        sender, receiver = self.random.sample((region, self.random.choice(self.others(region))), 2)
        self.cut([sender], [receiver], both_ways=False)

    def slow_links(self, region):
        def fault():
            return {"delay_ms": self.random.choice((40, 300, 1500)), "loss": self.random.choice((0, 0, 20, 200))}
        others = self.random.sample(self.others(region), self.random.choice((1, 2)))
        self.links[region] = [{"region": other, "to": fault(), "from": fault()} for other in others]
        for other in others:
            self.links[other] = [{"region": region, "to": fault(), "from": fault()}]
        self.cluster.spoil(self.links)

    # -- clocks and commands --

    def jump(self, nodes):
        """Signatures tolerate the first two sizes of a jump."""
        shift = self.random.choice((-1, 1)) * self.random.choice((5, 400, 2 * HOUR, 30 * HOUR))
        self.note(f"  {', '.join(nodes)}: {shift:+d} s")
        for node in nodes:
            self.cluster.clocks[node].move(shift)

    def jump_node_clock(self, region):
        self.jump(self.victims(region, 1))

    def jump_region_clock(self, region):
        self.jump(self.cluster.nodes_of(region))

    def switch_over(self, region):
        """Starts a switchover, which the round's other faults may hit. A group that takes no writes gets none, because that could be a repair."""
        target, node = self.random.choice(self.others(self.primary)), self.victims(region, 1)
        if node and not self.commands and self.history.last_write > self.history.clock() - 3:
            words = [BINARY, "switchover", "--to", target, "--group", groups.GROUP, "--config", self.cluster.config(node[0])]
            self.commands.append(subprocess.Popen(words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True))
            self.counts["switchovers that began"] += 1
