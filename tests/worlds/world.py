"""One world, which runs inside the simulator. It prints its result as JSON. `run` is the command for people."""
import dataclasses
import datetime
import json
import pathlib
import sys
import tempfile
import threading
import time
import traceback

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "process"))

import checks  # noqa: E402
import guards  # noqa: E402
import marks  # noqa: E402
import mistakes  # noqa: E402
import past  # noqa: E402
import plan  # noqa: E402
import rekeying  # noqa: E402
import simulator  # noqa: E402
import workloads  # noqa: E402
from access import AccessTable  # noqa: E402
from aims import AIMS  # noqa: E402
from client import Balancer, Client  # noqa: E402
from deployment import Deployment  # noqa: E402
from facts import CANARY, CONSTANT, EXPIRED, REFUSED, VALUE_MARK, Abandoned, Secret, token  # noqa: E402
from functions import Functions  # noqa: E402
from health import RECOVERY_SECONDS  # noqa: E402
from installation import Installation  # noqa: E402
from nemesis import Nemesis  # noqa: E402
from operator_on_duty import Operator  # noqa: E402

# Python reads the clock while it loads modules, and more often if their cached code is stale. Every world therefore begins at this monotonic time.
# Any time would do, but another one changes the trace of every seed.
START = 1001.000001


@dataclasses.dataclass
class Violation:
    check: str
    text: str
    circumstances: list[str]  # known.py attributes a violation to a known fault by these words


class World:
    def __init__(self, seed):
        self.plan, self.nemesis_rng, self.rng = plan.begin(seed)
        self.lines, self.violations, self.facts, self.circumstances = [], [], [], {self.plan.mode, *["witness"] * bool(self.plan.witness)}
        self.writes = []  # the name of each acknowledged new value, with the times at which its write began and ended
        self.last_key_time = self.calm_since = self.keyed_secret = None
        self.lost, self.joined_at = set(), {}  # the regions that were lost for good; the time at which each later machine has joined
        self.balanced = set()
        self.before_reader = set()  # the regions that were restored to a time at which the reader of the checks did not exist
        self.is_degraded = False  # the group has lost its majority for good, and promises less until the operator has protected it again
        self.trace(str(self.plan))
        self.functions = Functions().open(poll_interval=3600)
        self.deployment = (Installation if self.plan.is_installed else Deployment)(self.plan, self.trace, self.functions.url)
        self.balancer = Balancer(self.deployment)
        self.client = Client(self.balancer, self.deployment.access_key, self.deployment.secret_key, self.plan.signing_region)
        self.nemesis, self.operator, self.access = Nemesis(self), Operator(self), AccessTable(self)
        self.circumstances.update(["installed"] * self.plan.is_installed, self.plan.past, {"outside_replicas"}.intersection(self.plan.workloads))

    # ---- findings ----

    def trace(self, text):
        now = datetime.datetime.now(datetime.timezone.utc).isoformat(timespec="milliseconds").replace("+00:00", "Z")
        self.lines += [f"time={now} world: {line}" for line in text.splitlines()]

    def find_circumstances(self):
        """Returns words for what has happened in the world, and for the faults that are active."""
        nemesis, signing_region = self.nemesis, self.plan.signing_region
        present = {"restarted": nemesis.restarted, "impaired": nemesis.active,
                   "signing-region-removed": signing_region not in self.deployment.members,
                   "signing-region-away": signing_region not in map(self.deployment.region_of, nemesis.serving_nodes()),
                   "home-moved": any("directory.move" in line for _, line in self.deployment.logs())}
        return {*self.circumstances, *(f"during-{fault.kind}" for fault in nemesis.active), *(word for word, is_true in present.items() if is_true)}

    def report(self, check, text, circumstances=()):
        words = sorted({*self.find_circumstances(), *circumstances})
        if not any((former.check, former.circumstances) == (check, words) for former in self.violations):
            self.violations.append(Violation(check, text, words))
        self.trace(f"VIOLATION {check}: {text} ({', '.join(words)})")

    def report_loss(self, fact, state, text):
        if not fact.is_retired:
            fact.is_retired = True
            present = {"seen-by-majority": fact.was_seen_by_majority(), "keyed": fact.is_keyed, "unanswered": state is None,
                       "wrong-state": state is not None, "refused": state == REFUSED, "expired": state == EXPIRED}
            self.report(f"{fact.subject}-kept", f"{fact.name}: {text}", [word for word, is_true in present.items() if is_true])

    def note_destruction(self, region):
        """A deactivation needs no majority, so it can be lost with the region that has acknowledged it."""
        for fact in self.facts:
            if fact.acknowledged_by in self.deployment.nodes_of(region) and fact.verified < fact.acknowledged:
                fact.is_retired = True

    def note_loss_of(self, regions):
        """If a majority is lost, only the changes that the remaining site has shown are sure to stay."""
        self.lost.update(region for region in regions if region != self.plan.witness)
        self.circumstances.update("witness-lost" if region == self.plan.witness else "site-lost" for region in regions)
        for region in regions:
            self.note_destruction(region)
        if len(regions) > 1:
            self.is_degraded = True
            self.circumstances.add("two-lost")
            survivors = set(self.deployment.members) - set(regions)
            for fact in self.facts:
                shown = min(fact.witnesses.get(region, 0) for region in survivors)
                fact.is_retired |= not fact.is_read_at_once or shown < max(1, len(fact.states) - 1)

    def note_replacement(self, region, former_nodes):
        """A new machine has taken the name of a lost place. It counts as damaged until the checks have verified it."""
        self.lost.discard(region)
        self.circumstances.add("replaced")
        self.nemesis.active = [fault for fault in self.nemesis.active if fault.undo or fault.nodes.isdisjoint(former_nodes)]
        if self.keyed_secret and region != self.plan.witness:
            self.keyed_secret.note_going_back(region, 0)

    def note_going_back(self, region, how, moment, is_alone):
        if region == self.plan.witness:
            return  # no known fault may explain what follows from this
        self.circumstances.add(how)
        if any(moment < joined for other, joined in self.joined_at.items() if other != region):
            self.circumstances.add("before-new-site")
        if how != "rebuild" and moment <= self.reader_time:
            self.before_reader.add(region)
        if moment <= self.before_group:
            self.circumstances.add("before-group")
        if moment <= self.before_group and is_alone:
            self.circumstances.add("started-alone")
        if self.last_key_time is not None and moment <= self.last_key_time:
            self.circumstances.add("before-key")
        if self.keyed_secret:
            self.keyed_secret.note_going_back(region, moment)

    def is_calm_since(self, moment):
        return self.calm_since is not None and self.calm_since <= moment

    def has_majority_acks(self):
        return self.plan.has_majority_acks and not self.is_degraded

    def promised(self, fact):
        """Returns the oldest state of a fact that the group's mode allows a current member to show."""
        is_safe = self.plan.mode == "automatic" if fact.subject == "identity" else self.plan.has_majority_acks
        return fact.acknowledged if is_safe and not self.is_degraded and not (fact.spreads_late and self.nemesis.active) else fact.verified

    # ---- the course of a world ----

    def spawn(self, work, *arguments):
        def repeat():
            while True:
                try:
                    work(*arguments)
                except Abandoned:
                    time.sleep(5)
                except Exception:
                    self.report("error", traceback.format_exc())
                    return
        threading.Thread(target=repeat, daemon=True).start()

    def balance(self, node):
        self.balancer.nodes.append(node)
        if node in self.balanced:
            return  # a replacement has the name of a node whose checks still run
        self.balanced.add(node)
        self.spawn(self.balancer.check, node)
        self.spawn(lambda: checks.check_serving(self, node) if hasattr(self, "reader") else time.sleep(1))

    def protect(self):
        """The manual gives the command. Whatever it leaves undone, the operator learns from `status`."""
        self.access.create_callers()
        for name in ("home", *self.plan.past):
            getattr(past, name)(self)
        self.access.take()
        first, mishap, delay = self.deployment.members[0], self.plan.mishap, self.plan.mishap_seconds
        patience = {"seconds": delay} if mishap == "interruption" else self.nemesis.patience()
        loss = threading.Timer(delay, lambda: self.nemesis.kill(self.nemesis.find_primary() or first) if mishap == "loss" else None)
        loss.start()
        self.circumstances.update([f"protect-{mishap}"] * bool(mishap))
        done = self.deployment.run(first, "protect", **patience)
        done = self.operator.follow_refusals(first, ["protect"], done, **patience)
        self.access.announcements += done.stdout
        loss.join()
        self.operator.repair()
        self.nemesis.heal()
        self.access.compare("protect")

    def set_up(self):
        deployment = self.deployment
        deployment.set_up()
        for node in deployment.nodes_of(*deployment.members):
            self.balance(node)
        time.sleep(3 if self.plan.has_backups else 1)  # the regions take their first backups
        if "adopted" in self.plan.workloads:
            others = [{"Region": region} for region in deployment.members[1:]]
            self.adopted = Secret(self, "app/adopted").create(client=self.client.but(region=deployment.members[0]), AddReplicaRegions=others)
            time.sleep(3)
        self.before_group = time.monotonic()
        if "snapshot" in self.plan.faults and self.nemesis_rng.random() < 0.3:
            self.nemesis.take_snapshot()
            self.before_group = time.monotonic()
        time.sleep(0.1)
        if self.plan.is_installed:
            self.protect()
        else:
            deployment.create_group()
        reader = workloads.create_user(self, "reader")
        self.before_secrets = time.monotonic()
        for name in (CONSTANT, CANARY):
            reader.call("CreateSecret", Name=name, SecretString=VALUE_MARK, ClientRequestToken=token())
        reader.call("iam:PutUserPolicy", UserName="reader", PolicyName="assume", PolicyDocument=workloads.policy("Allow", "sts:AssumeRole"))
        self.reader_credentials, self.reader = reader.credentials, self.client.but(**reader.credentials)
        self.reader_time = time.monotonic() + 1  # a member may lag
        if "snapshot" in self.plan.faults:
            self.nemesis.take_snapshot()
        for name in (name for name in self.plan.workloads if name != "rekeying"):
            self.spawn({"mistakes": mistakes.make_and_undo, "guards": guards.guards}.get(name) or getattr(workloads, name), self)
        if self.plan.widens and self.plan.prefix:
            self.spawn(workloads.widening, self)
        self.spawn(checks.read_at_random, self)
        self.spawn(checks.check_lag, self)
        self.nemesis.last_change = time.monotonic()
        self.check()
        time.sleep(self.nemesis_rng.uniform(0, 3))

    def check(self):
        nemesis = self.nemesis
        checks.check_processes(self)
        is_fine = checks.check_all(self)
        if nemesis.active and not any(fault.undo for fault in nemesis.active):
            self.repair()
        elif is_fine and nemesis.is_whole() and checks.check_recovery(self):
            nemesis.damaged.clear()
            self.before_reader.clear()
            self.calm_since = time.monotonic() if not nemesis.active else None

    def repair(self):
        """The operator ends the faults that `status` shows. The others end afterwards."""
        self.operator.repair()
        self.nemesis.heal()
        self.check()
        self.access.compare("repair")

    def step(self):
        primary = self.nemesis.find_primary() if self.calm_since is not None and self.plan.checks_sdk else None
        self.calm_since = None
        self.nemesis.step()
        if primary and self.plan.has_majority_acks:
            checks.check_sdk(self, primary)
        if self.plan.has_ambushes:
            self.nemesis.ambush()
        pause = self.nemesis_rng.choices(("short", "long", "check"), (2, 4, 4))[0]
        share = self.nemesis_rng.random()  # most long pauses outlast a failover, and few outlast the longest timeouts
        time.sleep({"short": share, "long": 3 * share + 17 * share**6, "check": 3 * share}[pause])
        if pause == "check":
            self.check()

    def strike_aim(self):
        """The members try to take over in their order, so the primary's place in that order matters."""
        primary, *others = self.nemesis_rng.sample(self.deployment.members, len(self.deployment.members))
        self.deployment.run(primary, "switchover", "--to", primary)
        if self.nemesis.find_primary() == primary:
            AIMS[self.plan.aim].strike(self, primary, *others, *[self.plan.witness] * bool(self.plan.witness))

    def run(self):
        self.set_up()
        if self.plan.aim:
            self.strike_aim()
        if "rekeying" in self.plan.workloads:
            rekeying.replace_keys(self)
        for _ in range(self.plan.n_steps):
            self.step()
        self.repair()
        if self.calm_since is not None and self.plan.has_majority_acks:
            self.lose_the_primary()
        checks.check_logs(self)

    def lose_the_primary(self):
        """Whatever has happened to a group, it must tolerate the next loss once it is healthy again."""
        deployment = self.deployment
        checks.until(time.monotonic() + RECOVERY_SECONDS, lambda: not deployment.lagging_members(deployment.members[0], deployment.group))
        self.nemesis.restarted.clear()
        self.nemesis.kill(self.nemesis.find_primary())
        self.trace("CHECK after the last loss")
        if checks.check_service(self, self.nemesis.serving_nodes()):
            self.access.compare("failover")


def main():
    simulator.sleep_until(START)
    simulator.fingerprint()  # the result covers only what follows
    tempfile.tempdir = "/dev/shm"  # the simulator mounts an empty file system there
    began, world = time.monotonic(), World(int(sys.argv[1]))
    try:
        world.run()
    except checks.End:
        pass
    except Exception:
        world.report("error", traceback.format_exc())
    result = {"seconds": time.monotonic() - began, "fingerprint": simulator.fingerprint(), "trace": world.lines,
              "marks": [name for name, (count, _) in marks.read(marks.NAMES).items() if count > 0], "cured": sorted(world.operator.cured),
              "violations": [dataclasses.asdict(violation) for violation in world.violations],
              "logs": [line.replace(" ", f" {node}: ", 1) for node, line in world.deployment.logs()]}
    print(json.dumps(result), flush=True)
    for process in world.deployment.processes.values():  # a build for coverage writes its counters now
        process.kill()
        process.wait()


if __name__ == "__main__":
    main()
