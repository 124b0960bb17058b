"""One world, which runs inside the simulator. It prints its result as JSON. `run` is the command for people."""
import dataclasses
import datetime
import json
import pathlib
import random
import sys
import tempfile
import threading
import time
import traceback

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "process"))

import checks  # noqa: E402
import groups  # noqa: E402
import plan  # noqa: E402
import simulator  # noqa: E402
import workloads  # noqa: E402
from client import Balancer, Client  # noqa: E402
from deployment import Deployment  # noqa: E402
from facts import CANARY, REFUSED, VALUE_MARK, Abandoned, Secret, token  # noqa: E402
from functions import Functions  # noqa: E402
from health import RECOVERY_SECONDS  # noqa: E402
from nemesis import Nemesis  # noqa: E402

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
        self.nemesis_rng = random.Random(seed)  # the faults of a seed hardly depend on how the product answers
        self.rng = random.Random(self.nemesis_rng.random())
        self.plan = plan.choose(seed, self.nemesis_rng)
        self.lines, self.violations, self.facts, self.circumstances = [], [], [], {self.plan.mode, *["witness"] * bool(self.plan.witness)}
        self.writes = []  # the name of each acknowledged new value, with the times at which its write began and ended
        self.last_key_time = self.calm_since = None
        self.trace(str(self.plan))
        self.functions = Functions().open(poll_interval=3600)
        self.deployment = Deployment(self.plan, self.trace, self.functions.url)
        self.balancer = Balancer(self.deployment)
        self.client = Client(self.balancer, self.deployment.access_key, self.deployment.secret_key, self.plan.signing_region)
        self.nemesis = Nemesis(self)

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
                       "wrong-state": state is not None, "refused": state == REFUSED}
            self.report(f"{fact.subject}-kept", f"{fact.name}: {text}", [word for word, is_true in present.items() if is_true])

    def note_destruction(self, region):
        """A deactivation needs no majority, so it can be lost with the region that has acknowledged it."""
        for fact in self.facts:
            if fact.acknowledged_by in self.deployment.nodes_of(region) and fact.verified < fact.acknowledged:
                fact.is_retired = True

    def note_going_back(self, region, how, moment, is_alone):
        if region == self.plan.witness:
            return  # no known fault may explain what follows from this
        self.circumstances.add(how)
        if moment <= self.before_group:
            self.circumstances.add("before-group")
        if moment <= self.before_group and is_alone:
            self.circumstances.add("started-alone")
        if self.last_key_time is not None and moment <= self.last_key_time:
            self.circumstances.add("before-key")

    def is_calm_since(self, moment):
        return self.calm_since is not None and self.calm_since <= moment

    def promised(self, fact):
        """Returns the oldest state of a fact that the group's mode allows a current member to show."""
        is_safe = self.plan.mode == "automatic" if fact.subject == "identity" else self.plan.has_majority_acks
        return fact.acknowledged if is_safe and not (fact.spreads_late and self.nemesis.active) else fact.verified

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

    def set_up(self):
        deployment = self.deployment
        deployment.start()
        for node in deployment.nodes_of(*deployment.regions):
            self.spawn(self.balancer.check, node)
        time.sleep(3 if "restore" in self.plan.faults else 1)  # the regions take their first backups
        if "adopted" in self.plan.workloads:
            others = [{"Region": region} for region in deployment.members[1:]]
            self.adopted = Secret(self, "app/adopted").create(client=self.client.but(region=deployment.members[0]), AddReplicaRegions=others)
            time.sleep(3)
        self.before_group = time.monotonic()
        if "snapshot" in self.plan.faults and self.nemesis_rng.random() < 0.3:
            self.nemesis.take_snapshot()
            self.before_group = time.monotonic()
        time.sleep(0.1)
        groups.command(deployment, deployment.members[0], "failover-group", "create", groups.GROUP, "--regions", ",".join(deployment.members),
                       *(["--prefix", self.plan.prefix] if self.plan.prefix else []), *plan.OPTIONS[self.plan.mode],
                       "--take-keys" if self.plan.takes_keys else "--no-take-keys", *(["--witness", self.plan.witness] if self.plan.witness else []))
        reader = workloads.create_user(self, "reader")
        reader.call("CreateSecret", Name=CANARY, SecretString=VALUE_MARK, ClientRequestToken=token())
        reader.call("iam:PutUserPolicy", UserName="reader", PolicyName="assume", PolicyDocument=workloads.policy("Allow", "sts:AssumeRole"))
        self.reader, self.reader_credentials = self.client.but(**reader.credentials), reader.credentials
        if "snapshot" in self.plan.faults:
            self.nemesis.take_snapshot()
        for name in self.plan.workloads:
            self.spawn(getattr(workloads, name), self)
        if self.plan.widens and self.plan.prefix:
            self.spawn(workloads.widening, self)
        self.spawn(checks.read_at_random, self)
        self.spawn(checks.check_lag, self)
        self.nemesis.last_change = time.monotonic()
        self.check()
        time.sleep(self.nemesis_rng.uniform(0, 6))

    def check(self):
        nemesis = self.nemesis
        checks.check_processes(self)
        if not checks.check_all(self):
            return
        if nemesis.is_whole():
            if checks.check_recovery(self):
                nemesis.damaged.clear()
                self.calm_since = time.monotonic() if not nemesis.active else None
        elif nemesis.active == [fault for fault in nemesis.active if fault.undo is None]:
            if not nemesis.replace_destroyed_member():
                self.report("replacement", "the commands that replace a lost member have failed")
                raise checks.End
            self.check()

    def run(self):
        self.set_up()
        for _ in range(self.plan.n_steps):
            self.calm_since = None
            self.nemesis.step()
            if self.plan.has_ambushes:
                self.nemesis.ambush()
            pause = self.nemesis_rng.choices(("short", "long", "check"), (2, 4, 4))[0]
            time.sleep(self.nemesis_rng.uniform(0, {"short": 1, "long": 20, "check": 3}[pause]))
            if pause == "check":
                self.check()
        self.nemesis.heal()
        self.check()
        if self.calm_since is not None and self.plan.has_majority_acks:
            self.lose_the_primary()
        checks.check_logs(self)

    def lose_the_primary(self):
        """Whatever has happened to a group, it must tolerate the next loss once it is healthy again."""
        time.sleep(2)
        checks.until(time.monotonic() + RECOVERY_SECONDS, lambda: not self.deployment.lagging_members(self.deployment.members[0], groups.GROUP))
        self.calm_since = None
        self.nemesis.restarted.clear()
        self.nemesis.kill(groups.show(self.deployment, self.deployment.members[0])["primary"])
        self.nemesis.last_change = time.monotonic()
        self.trace("CHECK after the last loss")
        checks.check_service(self, self.nemesis.serving_nodes())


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
              "violations": [dataclasses.asdict(violation) for violation in world.violations],
              "logs": [line.replace(" ", f" {node}: ", 1) for node, line in world.deployment.logs()]}
    print(json.dumps(result), flush=True)
    for process in world.deployment.processes.values():  # a build for coverage writes its counters now
        process.kill()
        process.wait()


if __name__ == "__main__":
    main()
