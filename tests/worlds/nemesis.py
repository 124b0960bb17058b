"""Causes the faults of a world. No step is written for a particular fault of the product."""
import datetime
import itertools
import math
import re
import shutil
import signal
import time

import marks
import simulator
from health import Fault, Health

AMBUSH_SECONDS = 12
TRANSITIONS = ("CANDIDACY_BEGINS", "TAKEOVER", "LOG_REWOUND", "VOTER_RETURNS")
DAY = 86400
# None of these commands may lose anything, wherever and whenever it runs.
ORDERS = ("switchover --to {region}", "switchover --to {region}", "switchover --to {region} --group {group}", "region move-home {region}",
          "failover --to {region} --dry-run", "failover-group test {group}", "failover-group conflicts", "region diff {own} {other} --heal",
          "region rejoin", "region promote {other} --dry-run")


class Nemesis(Health):
    def __init__(self, world):
        super().__init__(world.deployment)
        self.world, self.rng = world, world.nemesis_rng
        self.snapshots = []  # (region, time, folder)
        self.n_interruptions = 3 * world.plan.interrupts  # the number that is left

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

    def await_mark(self, names, seconds):
        """Waits until a server passes one of these marks. Returns its region, or None."""
        before, deadline = marks.read(names), time.monotonic() + seconds
        while time.monotonic() < deadline:
            time.sleep(0.002 if len(names) == 1 else 0.01)
            for name, (count, host) in marks.read(names).items():
                # A command that replays a backed-up log passes marks too, but not on a server's host.
                node = next((node for node, machine in self.deployment.machines.items() if machine.host == host), None)
                if count > before[name][0] and node:
                    self.world.trace(f"{node} has passed the mark {name}")
                    return self.deployment.region_of(node)
        return None

    def ambush(self):
        """Waits for a region to change its role, and strikes that region at once. Faults at such moments are rare by chance."""
        deadline = self.last_change + AMBUSH_SECONDS
        while len(self.active) == 1 and (region := self.await_mark(TRANSITIONS, deadline - time.monotonic())):
            if region in self.deployment.members and self.is_free(region) and self.rng.random() < 0.4:
                self.rng.choice((self.isolate, self.kill))(region)
                return

    def heal(self):
        while self.end_all(lambda fault: True):
            pass  # the end of a restore can bring a disabled key back

    def begin(self, fault):
        self.world.trace(f"FAULT {fault.text}")
        self.active.append(fault)
        self.last_change, self.world.calm_since = time.monotonic(), None
        self.deployment.set_cuts(self.cuts())

    def end(self, fault):
        self.world.trace(f"FAULT ENDS: {fault.text}")
        fault.undo()
        self.active.remove(fault)
        self.last_cure = self.last_change = time.monotonic()
        self.deployment.set_cuts(self.cuts())

    def end_all(self, is_meant):
        """Ends the curable faults for which a function is true. Returns true if there was one."""
        faults = [fault for fault in self.active if fault.undo and is_meant(fault)]
        for fault in faults:
            self.end(fault)
        return bool(faults)

    def release(self, region):
        return self.end_all(lambda fault: fault.nodes.intersection(self.deployment.nodes_of(region)))

    def find_primary(self):
        """Returns None if no healthy member can name the primary."""
        nodes = self.serving_nodes()
        group = self.deployment.describe_group(nodes[0], self.deployment.group) if nodes else None
        return group and group.get("primary")

    def choose_machines(self, whole_region=False):
        """Returns a member or one of its nodes that no fault has stopped, or None."""
        names = [name for name in self.deployment.voters + ([] if whole_region else self.single_nodes()) if self.is_free(name)]
        return self.rng.choice(names) if names else None

    def single_nodes(self):
        """Returns the nodes of the members that have several."""
        return [node for node in self.deployment.nodes_of(*self.deployment.voters) if "/" in node]

    def hold(self, kind, name, undo, detail="", is_visible=True):
        self.begin(Fault(kind, f"{kind} {name}{detail}", nodes=set(self.deployment.nodes_of(name)), holds_machine=True, undo=undo,
                         is_visible=is_visible))

    def start(self, name):
        region = self.deployment.region_of(name)
        nodes = self.deployment.nodes_of(region)
        if 2 * sum(node in self.deployment.processes for node in nodes) < len(nodes):
            self.restarted.add(region)
        self.deployment.start(name, wait=False)

    # ---- links ----

    def directions(self, first, others, how=None):
        forth = set(itertools.product(self.deployment.nodes_of(first), others))
        back = {pair[::-1] for pair in forth}
        cuts = {"both ways": forth | back, "outwards": forth, "inwards": back}
        how = how or self.rng.choices(list(cuts), (4, 1, 1))[0]
        return how, cuts[how]

    def isolate(self, name=None, how=None):
        name = name or self.rng.choice(self.deployment.voters + self.single_nodes())
        nodes = set(self.deployment.nodes_of(name))
        how, cuts = self.directions(name, set(self.deployment.machines) - nodes, how)
        self.begin(Fault("isolate", f"isolate {name} {how}", nodes=nodes, cuts=cuts))

    def cut(self, *regions):
        first, second = regions or self.rng.sample(self.deployment.voters, 2)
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

    def pause(self, name=None):
        if name := name or self.choose_machines():
            self.hold("pause", name, lambda: self.deployment.resume(name))
            self.deployment.pause(name)

    def disk(self):
        def set_disks(*sync_time):
            for host in self.deployment.hosts(name):
                simulator.set_disk(host, *sync_time)
        if name := self.choose_machines():
            sync_time = self.rng.choice((0.1, math.inf, math.inf))
            self.hold("disk", name, set_disks, f": a sync takes {sync_time} s", is_visible=sync_time > 1)
            set_disks(sync_time)

    def set_clocks(self, name, offset=0):
        for host in self.deployment.hosts(name):
            simulator.set_clock(host, offset)

    def clock(self):
        if name := self.choose_machines():
            offset = self.rng.choice((-1, 1)) * self.rng.choice((2, 60, 1200))
            self.hold("clock", name, lambda: self.set_clocks(name), f": off by {offset} s", is_visible=abs(offset) > 900)
            self.set_clocks(name, offset)

    def wrong_start(self):
        """Boots a machine once with a wrong clock. The clock is then corrected while the server runs, or during another boot."""
        def boot(offset):
            self.deployment.kill(name)
            self.set_clocks(name, offset)
            self.start(name)
        if name := self.choose_machines():
            offset, reboots = self.rng.choice((-30 * DAY, -3600, 3600, 3 * DAY, 400 * DAY)), self.rng.random() < 0.5
            self.hold("wrong_start", name, lambda: boot(0) if reboots else self.set_clocks(name), f": off by {offset} s")
            self.world.circumstances.add("was-ahead" if offset > 0 else "was-behind")
            boot(offset)

    def clone(self):
        """Starts a copy of a running machine at another address. The original must go on serving, and the copy must stop by itself."""
        nodes = [node for node in self.deployment.nodes_of(*self.deployment.members) if self.is_free(node)]
        if nodes and not self.damaged:
            node = self.rng.choice(nodes)
            copy = self.deployment.copy_machine(node)
            self.begin(Fault("clone", f"clone {node}", undo=lambda: self.deployment.remove_copy(copy), is_visible=False))
            self.world.circumstances.add("cloned")
            self.deployment.start(copy, wait=False)

    # ---- an administrator ----

    def patience(self):
        """Returns the arguments with which the next administrative command is interrupted, or none."""
        if self.n_interruptions == 0 or self.rng.random() < 0.6:
            return {}
        self.n_interruptions -= 1
        self.world.circumstances.add("interrupted")
        return {"seconds": 2 * self.rng.random()**3}

    def order(self):
        if nodes := self.serving_nodes():
            region = self.deployment.region_of(self.rng.choice(nodes))
            node, other = self.rng.choice(nodes), self.rng.choice(self.deployment.regions)
            words = self.rng.choice(ORDERS).format(group=self.deployment.group, region=region, own=self.deployment.region_of(node), other=other)
            self.deployment.run(node, *words.split(), **self.patience())

    # ---- lost data ----

    def take_snapshot(self, region=None):
        """No other thread runs during the copy, so it shows the disks of the region at one moment."""
        region = region or self.rng.choice([region for region in self.deployment.voters if region not in self.damaged])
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
            self.hold(kind, region, undo)
            self.damaged.add(region)
            self.world.note_destruction(region)
            self.deployment.kill(region)
            for node in self.deployment.nodes_of(region):
                shutil.rmtree(self.deployment.node_data(node) / "store")
            return True
        return False

    def snapshot(self, chosen=None):
        def repair():
            for node in self.deployment.nodes_of(region):
                shutil.rmtree(self.deployment.node_data(node))
                shutil.copytree(folder / node, self.deployment.node_data(node))
            return taken
        region, taken, folder = chosen or self.rng.choice(self.snapshots)
        is_of_this_machine = region in self.deployment.voters and taken > self.world.joined_at.get(region, 0)
        if not is_of_this_machine or not self.damage("snapshot", region, repair):
            self.take_snapshot()

    def restore(self, region=None, moment=None):
        def repair():
            epoch = time.time() - time.monotonic()
            at = datetime.datetime.fromtimestamp(epoch + moment, datetime.timezone.utc).isoformat()
            source = ("--from", self.deployment.folder / "backups")
            done = self.deployment.run(region, "backup", "restore", *source, "--at", at)
            if done.returncode != 0:  # the backups end earlier
                done = self.deployment.run(region, "backup", "restore", *source)
            return datetime.datetime.fromisoformat(re.search(r"as it was at (\S+Z)", done.stdout)[1]).timestamp() - epoch
        region, first = region or self.choose_machines(whole_region=True), self.world.before_group
        moment = moment or self.rng.choice((first, *(self.rng.uniform(first, time.monotonic()) for _ in range(3))))
        if self.world.plan.is_installed and max(first, self.world.before_secrets - 0.7) < moment < self.world.before_secrets:
            moment = self.world.before_secrets  # the reader exists without its secret only for an instant, which chance would hardly ever hit
        if region == self.deployment.witness:  # it has no backups
            return self.rebuild(region)
        self.damage("restore", region, repair)

    def rebuild(self, region=None):
        def repair():
            self.deployment.node_command(region, "bootstrap")
            return 0
        region = region or self.choose_machines(whole_region=True)
        self.damage("rebuild", region, repair)

    def destroy(self, regions):
        """Takes places away for good. Their disks survive, because such a machine may be switched on again when it has been replaced."""
        if not self.damaged and all(map(self.is_free, regions)):
            self.world.note_loss_of(regions)
            for region in regions:
                self.hold("destroy", region, None)
                self.damaged.add(region)
                self.deployment.kill(region)

    def replace(self):
        """The operator deals with the loss at the next check. A deployment that was made by hand needs a spare region for that."""
        region, deployment = self.choose_machines(whole_region=True), self.deployment
        if region and (self.world.plan.is_installed or (set(deployment.regions) - set(deployment.members) and region != deployment.witness)):
            self.destroy([region])

    def replace_two(self):
        """One site always survives, because a witness cannot replace the sites."""
        survivor = self.rng.choice(self.deployment.members)
        self.destroy([region for region in self.deployment.voters if region != survivor][-2:])

    def forget_destroyed(self):
        self.damaged -= self.destroyed_regions()
        self.active = [fault for fault in self.active if fault.undo]
        self.last_change = time.monotonic()

    def strand(self):
        """Cuts the primary off from the other sites for some writes, and then loses it. Only the witness can hand those writes over."""
        deployment, primary = self.deployment, self.find_primary()
        if primary in deployment.members and self.is_free(primary):
            forth = set(itertools.product(deployment.nodes_of(primary), deployment.nodes_of(*(set(deployment.members) - {primary}))))
            cut = Fault("cut", f"cut {primary} from the other sites", cuts=forth | {pair[::-1] for pair in forth})
            self.begin(cut)
            time.sleep(self.rng.uniform(1, 8))
            self.rng.choice((self.kill, self.isolate, self.rebuild if len(deployment.nodes_of(primary)) == 1 else self.kill))(primary)
            self.end(cut)
