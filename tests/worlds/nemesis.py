"""Causes the faults of a world. No step is written for a particular fault of the product."""
import datetime
import itertools
import json
import math
import re
import shutil
import signal
import time

import simulator
from groups import GROUP
from health import Fault, Health

AMBUSH_SECONDS = 12
TRANSITION = re.compile(r"event=(group\.takeover|directory\.move) ")
# None of these commands may lose anything, wherever and whenever it runs.
ORDERS = ("switchover --to {region}", "switchover --to {region}", "switchover --to {region} --group {group}", "region move-home {region}",
          "failover --to {region} --dry-run", "failover-group test {group}", "failover-group conflicts", "region diff {own} {other} --heal",
          "region rejoin", "region promote {other} --dry-run")


class Nemesis(Health):
    def __init__(self, world):
        super().__init__(world.deployment)
        self.world, self.rng = world, world.nemesis_rng
        self.spare = list(world.plan.spare)
        self.snapshots = []  # (region, time, folder)

    # ---- steps ----

    def step(self):
        """Begins a fault or ends one. The more faults are active, the more likely an end is."""
        curable = [fault for fault in self.active if fault.undo]
        self.forget_recovered_restarts()
        if self.rng.random() < 1 - 0.7**(len(curable)**2):
            self.end(self.rng.choice(curable))
        else:
            getattr(self, self.rng.choice(self.world.plan.faults))()
        self.last_change = time.monotonic()

    def ambush(self):
        """Waits for a region to log a change of its role, and strikes that region at once. Faults at such moments are rare by chance."""
        def size(node):
            return self.deployment.log_path(node).stat().st_size
        sizes = {node: size(node) for node in self.deployment.nodes_of(*self.deployment.members)}
        while len(self.active) == 1 and time.monotonic() < self.last_change + AMBUSH_SECONDS:
            time.sleep(0.01)
            for node in [node for node in sizes if size(node) > sizes[node]]:
                text, sizes[node] = self.deployment.log_path(node).read_bytes()[sizes[node]:].decode(), size(node)
                if TRANSITION.search(text) and self.is_free(node) and self.rng.random() < 0.5:
                    self.rng.choice((self.isolate, self.kill))(node)
                    self.last_change = time.monotonic()
                    return

    def heal(self):
        for fault in [fault for fault in self.active if fault.undo]:
            self.end(fault)
        self.last_change = time.monotonic()

    def begin(self, fault):
        self.world.trace(f"FAULT {fault.text}")
        self.active.append(fault)
        self.deployment.set_cuts(self.cuts())

    def end(self, fault):
        self.world.trace(f"FAULT ENDS: {fault.text}")
        fault.undo()
        self.active.remove(fault)
        self.last_cure = time.monotonic()
        self.deployment.set_cuts(self.cuts())

    def choose_machines(self, whole_region=False):
        """Returns a member or one of its nodes that no fault has stopped, or None."""
        names = self.deployment.voters + ([] if whole_region or self.deployment.n_nodes == 1 else self.deployment.nodes_of(*self.deployment.voters))
        names = [name for name in names if self.is_free(name)]
        return self.rng.choice(names) if names else None

    def hold(self, kind, name, undo, detail=""):
        self.begin(Fault(kind, f"{kind} {name}{detail}", nodes=set(self.deployment.nodes_of(name)), holds_machine=True, undo=undo))

    def start(self, name):
        region = self.deployment.region_of(name)
        if 2 * sum(node in self.deployment.processes for node in self.deployment.nodes_of(region)) < self.deployment.n_nodes:
            self.restarted.add(region)
        self.deployment.start(name, wait=False)

    # ---- links ----

    def directions(self, first, others):
        forth = set(itertools.product(self.deployment.nodes_of(first), others))
        back = {pair[::-1] for pair in forth}
        return self.rng.choices((("both ways", forth | back), ("outwards", forth), ("inwards", back)), (4, 1, 1))[0]

    def isolate(self, name=None):
        members = self.deployment.voters
        name = name or self.rng.choice(members + (self.deployment.nodes_of(*members) if self.deployment.n_nodes > 1 else []))
        nodes = set(self.deployment.nodes_of(name))
        how, cuts = self.directions(name, set(self.deployment.nodes_of()) - nodes)
        self.begin(Fault("isolate", f"isolate {name} {how}", nodes=nodes, cuts=cuts))

    def cut(self):
        first, second = self.rng.sample(self.deployment.voters, 2)
        how, cuts = self.directions(first, self.deployment.nodes_of(second))
        self.begin(Fault("cut", f"cut {first} from {second} {how}", cuts=cuts))

    # ---- machines ----

    def kill(self, name=None):
        if name := name or self.choose_machines():
            self.hold("kill", name, lambda: self.start(name))
            self.deployment.kill(name, self.rng.choice((signal.SIGKILL, signal.SIGKILL, signal.SIGTERM)))

    def power_cut(self):
        for region in self.deployment.voters:
            if self.is_free(region):
                self.kill(region)

    def pause(self):
        if name := self.choose_machines():
            self.hold("pause", name, lambda: self.deployment.resume(name))
            self.deployment.pause(name)

    def disk(self):
        def set_disks(*sync_time):
            for host in self.deployment.hosts(name):
                simulator.set_disk(host, *sync_time)
        if name := self.choose_machines():
            sync_time = self.rng.choice((0.1, math.inf, math.inf))
            self.hold("disk", name, set_disks, f": a sync takes {sync_time} s")
            set_disks(sync_time)

    def clock(self):
        def set_clocks(offset=0):
            for host in self.deployment.hosts(name):
                simulator.set_clock(host, offset)
        if name := self.choose_machines():
            offset = self.rng.choice((-1, 1)) * self.rng.choice((2, 60, 1200))
            self.hold("clock", name, set_clocks, f": off by {offset} s")
            set_clocks(offset)

    # ---- an administrator ----

    def order(self):
        if nodes := self.serving_nodes():
            region = self.deployment.region_of(self.rng.choice(nodes))
            node, other = self.rng.choice(nodes), self.rng.choice(self.deployment.regions)
            words = self.rng.choice(ORDERS).format(group=GROUP, region=region, own=self.deployment.region_of(node), other=other)
            self.deployment.run(node, *words.split())

    # ---- lost data ----

    def take_snapshot(self):
        """No other thread runs during the copy, so it shows the disks of the region at one moment."""
        region = self.rng.choice([region for region in self.deployment.voters if region not in self.damaged])
        folder = self.deployment.folder / f"snapshot-{len(self.snapshots)}"
        for node in self.deployment.nodes_of(region):
            shutil.copytree(self.deployment.node_data(node), folder / node, ignore=shutil.ignore_patterns("*.sock"))
        self.snapshots.append((region, time.monotonic(), folder))
        self.world.trace(f"snapshot of {region}")

    def damage(self, kind, region, repair):
        """Destroys the data of a region, unless another region is without its data. Only a minority may be in that state.
        `repair` gives the region other data, and returns the monotonic time that those data show."""
        def undo():
            self.world.note_going_back(region, kind, repair(), is_alone=not self.reaches_a_member(region))
            self.start(region)
        if region and not self.damaged and self.is_free(region):
            self.hold(kind, region, undo if repair else None)
            self.damaged.add(region)
            self.world.note_destruction(region)
            self.deployment.kill(region)
            for node in self.deployment.nodes_of(region):
                shutil.rmtree(self.deployment.node_data(node) / "store")
            return True
        return False

    def snapshot(self):
        def repair():
            for node in self.deployment.nodes_of(region):
                shutil.rmtree(self.deployment.node_data(node))
                shutil.copytree(folder / node, self.deployment.node_data(node))
            return taken
        region, taken, folder = self.rng.choice(self.snapshots)
        if region not in self.deployment.voters or not self.damage("snapshot", region, repair):
            self.take_snapshot()

    def restore(self):
        def repair():
            epoch = time.time() - time.monotonic()
            at = datetime.datetime.fromtimestamp(epoch + moment, datetime.timezone.utc).isoformat()
            done = self.deployment.run(region, "backup", "restore", "--at", at)
            if done.returncode != 0:  # the backups end earlier
                done = self.deployment.run(region, "backup", "restore")
            return datetime.datetime.fromisoformat(re.search(r"as it was at (\S+Z)", done.stdout)[1]).timestamp() - epoch
        region = self.choose_machines(whole_region=True)
        moment = self.rng.choice((self.world.before_group, *(self.rng.uniform(self.world.before_group, time.monotonic()) for _ in range(3))))
        if region == self.deployment.witness:  # it has no backups
            return self.rebuild(region)
        self.damage("restore", region, repair)

    def rebuild(self, region=None):
        def repair():
            self.deployment.node_command(region, "bootstrap")
            return 0
        region = region or self.choose_machines(whole_region=True)
        self.damage("rebuild", region, repair)

    def replace(self):
        """Destroys a member for good. The world replaces it at its next check."""
        if self.spare and (region := self.choose_machines(whole_region=True)) != self.deployment.witness:
            self.damage("destroy", region, None)

    def strand(self):
        """Cuts the primary off from the other sites for some writes, and then loses it. Only the witness can hand those writes over."""
        deployment, nodes = self.deployment, self.serving_nodes()
        shown = deployment.run(nodes[0], "failover-group", "show", GROUP, "--json") if nodes else None
        primary = json.loads(shown.stdout).get("primary") if shown and shown.returncode == 0 else None
        if primary in deployment.members and self.is_free(primary):
            forth = set(itertools.product(deployment.nodes_of(primary), deployment.nodes_of(*(set(deployment.members) - {primary}))))
            cut = Fault("cut", f"cut {primary} from the other sites", cuts=forth | {pair[::-1] for pair in forth})
            self.begin(cut)
            time.sleep(self.rng.uniform(1, 8))
            self.rng.choice((self.kill, self.isolate, self.rebuild if deployment.n_nodes == 1 else self.kill))(primary)
            self.end(cut)

    def replace_destroyed_member(self):
        (lost,), node = self.damaged, self.rng.choice(self.serving_nodes())
        commands = [("failover-group", "update", GROUP, *change) for change in (("--add-region", self.spare[0]), ("--remove-region", lost))]
        if self.world.plan.mode != "automatic":  # `status` advises this if the lost member was the home of the identities
            commands.insert(0, ("region", "move-home", self.deployment.region_of(node), "--force"))
        if any(self.deployment.run(node, *words).returncode != 0 for words in commands):
            return False
        self.deployment.members = [region for region in self.deployment.members if region != lost] + [self.spare.pop(0)]
        self.active.clear()
        self.damaged.clear()
        self.restarted.clear()
        self.last_change = time.monotonic()
        return True
