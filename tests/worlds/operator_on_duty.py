"""The operator of a world. It knows no procedure: it reads `redoubt status --json` in a living site, answers the questions truthfully, does the
physical acts, and types the commands. Its answers come from the world's own record of the faults, and never from the product."""
import collections
import re
import time

import checks
import cures
from facts import CANARY, VALUE_MARK, token
from installation import INVITATION

NEW_REGIONS = ("us-east-2", "us-west-1", "eu-central-1", "ca-central-1", "eu-west-2", "eu-west-3", "ap-east-1", "af-south-1", "eu-south-1")
STUCK_SECONDS = 30  # a problem may outlast the operator's last act for this long
EFFECT_SECONDS = 5  # a cure gets this long to take effect before the operator repeats it
REPAIR_SECONDS = 150  # all cures together may take this long
NOTICE_SECONDS = 20  # `status` must show a fault that has lasted this long
TRIES = 3  # a command may fail once or twice because the situation has just changed
# An installed account must come to survive the loss of any site. The worlds have no second site for backups and the audit trail.
LOSSES = ("loss_of_secrets", "loss_of_keys", "loss_of_primaries", "loss_of_group", "loss_of_writes", "loss_of_home", "loss_unknown")
# The kinds of fault that each physical act ends. Whoever checks a machine that does not answer also finds its other troubles.
ENDS = {"repair_disk": ("disk",), "set_clock": ("clock", "wrong_start"), "stop_duplicate": ("clone",), "repair_link": ("isolate", "cut"),
        "remove_cause": ("key",),
        "start": ("kill", "pause", "disk", "clock", "wrong_start", "isolate", "cut", "snapshot", "restore", "rebuild")}
ADVISED_PLACE = re.compile(r"(?i)\brun (?:this |`[^`]+` )?(?:on a node of|in) ([a-z]+-[a-z]+-\d)")
LOST_CHANGES = re.compile(r"(?m)^ACCOUNT +SECRET +REPLICA IN")


class Interrupted(Exception):
    """The nemesis has killed a command. The operator begins again with `status`."""


class Operator(cures.Person):
    def __init__(self, world):
        self.world, self.deployment, self.rng = world, world.deployment, world.rng
        self.new_regions = iter(NEW_REGIONS)
        self.cured = set()
        self.is_repairing = False
        self.is_in_outage = False  # clients cannot wait for the end of the present faults
        self.guest = self.guest_port = self.invitation = None  # the new machine of the present cure
        self.haste = 0.1  # the chance that a lost machine boots again just after its removal from the group
        self.listed = []  # the conflicts or secrets that the present cure has named
        self.has_set_clock = False  # the present cure has found a wrong clock
        self.begin()

    def begin(self):
        self.tries, self.followed_at, self.acted_on, self.last_act = collections.Counter(), {}, set(), time.monotonic()

    # ---- cures.Person ----

    def is_lost(self, region):
        return region in self.world.nemesis.destroyed_regions() or region not in self.deployment.places

    def answer(self, finding):
        question, subject, nemesis = finding["cure"]["question"], finding["cure"].get("subject"), self.world.nemesis
        if question == "is_wanted":  # the clients want to keep the values that they have written last
            return finding["kind"] not in ("group_conflicts", "duplicate_primaries")
        if subject is None:
            return "node" in finding or 2 * len(nemesis.destroyed_regions()) < len(self.deployment.voters)
        is_away = self.is_in_outage and question == "is_brief" and subject not in nemesis.working_regions()
        return not self.is_lost(subject) and not is_away

    def machines_at(self, step):
        deployment = self.deployment
        if step["place"] == "every_region":
            return deployment.nodes_of(*(region for region in deployment.places if region != step["peer"]))
        return deployment.nodes_of(step["region"])

    def act(self, finding, step, shown=""):
        if step["act"] == "provide_machine":
            self.provide_machine(finding)
        elif step["act"] == "paste_invitation":
            self.paste_invitation()
        elif step["act"] == "remove_replicas":
            client = self.world.client.but(region=step["region"], via=self.machines_at(step)[0])
            for name in self.fill("SECRET", step, shown):
                answer = client.call("RemoveRegionsFromReplication", SecretId=name, RemoveReplicaRegions=[step["peer"]])
                self.world.trace(f"{name}: RemoveRegionsFromReplication at {answer}")
        elif step["act"] == "decide" and finding["kind"] == "duplicate_primaries":
            self.delete_duplicates(finding)
        elif step["act"] in ENDS and not (step["act"] == "set_clock" and self.has_set_clock):  # the later steps are for a right clock
            if "--map-key" in step["text"]:
                self.replace_lost_keys(finding, step["region"])
            here = set(self.machines_at(step))
            there = set(self.deployment.nodes_of(step["peer"])) if step["act"] == "repair_link" else set(self.deployment.machines)

            def is_meant(fault):
                ends = [set(cut) for cut in fault.cuts]
                return fault.kind in ENDS[step["act"]] and (any(cut & here and cut & there for cut in ends) if ends else fault.nodes & here)
            if self.world.nemesis.end_all(is_meant):
                self.has_set_clock |= step["act"] == "set_clock"
                self.note_act(finding)

    def delete_duplicates(self, finding):
        """Deletes the secrets that the log names. Both regions may report them, so the region whose name sorts first keeps its secrets."""
        peer = finding["cure"]["subject"]
        region, nodes = max(finding["region"], peer), self.deployment.nodes_of(finding["region"])
        lines = [line for node, line in self.deployment.logs() if node in nodes and f'event=primaries.duplicate region="{peer}"' in line]
        client = self.world.client.but(region=region, via=self.deployment.nodes_of(region)[0])
        for name in self.fill("SECRET", None, "".join(lines[-1:])):
            answer = client.call("DescribeSecret", SecretId=name)
            if replicas := [row["Region"] for row in answer.members.get("ReplicationStatus", ())]:
                client.call("RemoveRegionsFromReplication", SecretId=name, RemoveReplicaRegions=replicas)
            if answer.is_ok and client.call("DeleteSecret", SecretId=name, ForceDeleteWithoutRecovery=True).is_ok:
                self.world.trace(f"{name}: the operator has deleted it in {region}")
                self.note_act(finding)

    def replace_lost_keys(self, finding, region):
        """Does what the step's text says, for each key that the cure's `look` reports as missing."""
        look = next(step for step in finding["cure"]["steps"] if step["act"] == "look")
        shown = "".join(done.stdout for done in self.type(look, look["command"].split()[1:]))
        client = self.world.client.but(region=region, via=self.deployment.nodes_of(region)[0])
        for alias, tense in sorted(set(re.findall(rf"KMS key (alias/\S+) of region {region} (did|does) not exist", shown))):
            if client.call("kms:DescribeKey", KeyId=alias).code == "NotFoundException" and (key := client.call("kms:CreateKey")).is_ok:
                client.call("kms:CreateAlias", AliasName=alias, TargetKeyId=key["KeyMetadata"]["Arn"])
            elif tense == "does":
                continue  # `status` uses these words for a disabled key too
            mapping = ",".join(f"{member}={alias}" for member in self.deployment.members)
            if any(done.returncode == 0 for done in self.type(look, ["failover-group", "update", self.deployment.group, "--map-key", mapping])):
                self.note_act(finding)

    def fill(self, blank, step, shown):
        if blank in ("NEW_REGION", "HOST"):
            return [self.guest if blank == "NEW_REGION" else self.deployment.address(self.guest_port)]
        if blank == "NAMES" and re.search(r"region rejoin --(keep|delete)", step["command"]):
            shown = LOST_CHANGES.split(shown)[0]  # these options take the names of the first of the command's two tables
        self.listed = sorted(set(re.findall(r"(?m)^[0-9a-f]{16}\b" if blank == "ID" else r"\b(?:app|other)/[\w-]+", shown)))
        return [",".join(self.listed)] if blank == "NAMES" and self.listed else self.listed

    def type(self, step, words):
        """Types a command once in each region of the step, on a machine that runs. The first machine of a region has ca.key.
        During an outage the operator repairs no network, and therefore avoids a machine that is isolated from its region."""
        deployment, nemesis, machines = self.deployment, self.world.nemesis, {}
        avoided = {node for fault in nemesis.active if fault.kind == "isolate" and self.is_in_outage for node in fault.nodes}
        for node in sorted(self.machines_at(step), key=avoided.__contains__):
            if node in deployment.processes and node not in deployment.paused:
                machines.setdefault(deployment.region_of(node), node)
        for node in machines.values():
            done = deployment.run(node, *words, **(patience := nemesis.patience() if step["act"] == "run" else {}))
            if done.returncode < 0 and patience:
                raise Interrupted
            done = self.follow_refusals(node, words, done)
            self.world.access.announcements += done.stdout
            for region in filter(self.is_lost, ADVISED_PLACE.findall(done.stdout + done.stderr)):
                self.world.report("advice", f"redoubt {words[0]} advises a command in {region}, which is lost", [f"step-{words[0]}"])
            self.invitation = next(iter(INVITATION.findall(done.stdout)), self.invitation)
            if done.returncode == 0 and words[-2:-1] in (["--without"], ["--remove-region"]):
                self.switch_on_by_mistake(self.haste, words[-1])
            yield done

    def follow_refusals(self, node, words, done, **patience):
        """Follows the cures of a refused command, and returns the last outcome. Advice with a question gives up something that `status` has
        not announced, so the operator declines it. The gains of access that `protect` has listed are accepted, and the access table checks them."""
        while (refusal := cures.refusal_in(done)) and ("question" not in refusal["cure"] or refusal["kind"] == "access_would_grow"):
            advised, *rest = refusal["cure"]["steps"]
            if self.is_lost(advised["region"]):
                self.world.report("advice", f"redoubt {words[0]} advises a command in {advised['region']}, which is lost", [f"step-{words[0]}"])
                break
            self.count_try(f"{advised['region']}$ {advised['command']}", "the refusals advise each other")
            self.world.access.announcements += done.stdout
            cure_words = advised["command"].split()[1:]
            done = self.deployment.run(advised["region"], *cure_words, **patience)
            if rest and done.returncode == 0:
                done = self.deployment.run(node, *words)
            else:
                node, words = advised["region"], cure_words
        return done

    # ---- new and old machines ----

    def provide_machine(self, finding):
        """The new machine takes the address of a lost one, as in the manual, or gets a new address."""
        deployment = self.deployment
        keeps_name = any("--replace" in step.get("command", "") for step in finding["cure"]["steps"])
        self.guest = finding["region"] if finding["kind"] == "witness_down" or keeps_name else next(self.new_regions)
        lost = deployment.machines[finding["region"]].port if finding["region"] in deployment.machines else None
        is_free = sum(machine.port == lost for machine in deployment.machines.values()) == 1 and self.is_lost(finding["region"])
        self.guest_port = lost if is_free and self.rng.random() < 0.5 else next(deployment.ports)

    def paste_invitation(self):
        deployment, world, guest = self.deployment, self.world, self.guest
        replaced = [node for node in world.balancer.nodes if deployment.machines[node].port == self.guest_port]
        former = deployment.nodes_of(guest)
        done = deployment.join(guest, self.guest_port, self.invitation)
        if done.returncode != 0:
            raise cures.StepFailed(["join"], done)
        world.joined_at[guest] = time.monotonic()
        for node in dict.fromkeys(replaced + [node for node in former if node in world.balancer.nodes]):
            world.balancer.nodes.remove(node)
        if former:
            world.note_replacement(guest, former)
        else:
            deployment.regions.append(guest)
        if guest != deployment.witness and (replaced or former):
            world.balance(guest)
        time.sleep(self.rng.choice((1, 1, 10)))  # people need a while for the next command

    def switch_on_by_mistake(self, chance, region=None):
        """A machine that was taken for lost boots again, unless its replacement has its address."""
        deployment = self.deployment
        ports = collections.Counter(machine.port for machine in deployment.machines.values())
        for node, machine in list(deployment.machines.items()):
            is_lost = "~old" in node or ("~" not in node and deployment.region_of(node) in self.world.lost)
            may_boot = node not in deployment.processes and ports[machine.port] == 1 and region in (None, deployment.region_of(node))
            if is_lost and may_boot and self.rng.random() < chance:
                self.world.trace(f"FAULT the lost machine {node} comes back")
                self.world.circumstances.add("replaced-site-back" if "~old" in node else "lost-site-back")
                deployment.start(node, wait=False)
                time.sleep(3)

    def note_replacements(self):
        """Every site that is left or new must be a member now. The checks will show whether it is."""
        deployment, world = self.deployment, self.world
        if world.lost.intersection(deployment.regions):
            deployment.regions = [region for region in deployment.regions if region not in world.lost]
            deployment.members = list(deployment.regions)
            for node in deployment.nodes_of(*deployment.members):
                if node not in world.balancer.nodes:
                    world.balance(node)
        world.nemesis.forget_destroyed()
        world.is_degraded = False
        self.switch_on_by_mistake(0.5)

    # ---- following `status` ----

    def note_act(self, finding):
        self.acted_on.add(finding["kind"])
        self.last_act = time.monotonic()

    def give_up(self, text, circumstances):
        self.world.report("cure", text, circumstances)
        self.world.trace(self.deployment.run(self.choose_site(), "status").stdout)
        raise checks.End

    def count_try(self, key, text, circumstances=()):
        self.tries[key] += 1
        if self.tries[key] >= TRIES:
            self.give_up(text, circumstances)

    def choose_site(self):
        """Prefers a machine that no fault has struck. If no server runs, the operator needs no advice to start one."""
        deployment, nemesis = self.deployment, self.world.nemesis
        nodes = deployment.nodes_of(*(region for region in deployment.members if not self.is_lost(region)))
        if not any(map(nemesis.is_free, nodes)):
            nemesis.release(self.rng.choice(nodes))
            time.sleep(1)
        return min(nodes, key=lambda node: (not nemesis.is_free(node), node in nemesis.impaired_nodes(),
                                            deployment.region_of(node) in nemesis.damaged, self.rng.random()))

    def follow_any(self, findings):
        """Does all physical acts first, because commands may need the machines. Otherwise follows the first cure that has a command.
        Returns true if the findings are out of date now."""
        last_act, plans = self.last_act, [(finding, cures.steps_for(finding, self)) for finding in findings]
        typed = [(finding, steps) for finding, steps in plans if any(step["act"] == "run" for step in steps)]
        for finding, steps in plans:
            self.has_set_clock = False
            for step in steps if (finding, steps) not in typed else ():
                self.act(finding, step)
        if typed and self.last_act == last_act and time.monotonic() > self.followed_at.get(typed[0][0]["fix"], 0) + EFFECT_SECONDS:
            self.followed_at[typed[0][0]["fix"]] = time.monotonic()
            self.follow(typed[0][0], [step["command"] for step in typed[0][1] if step["act"] == "run"])
        return self.last_act != last_act

    def follow(self, finding, commands):
        kind = finding["kind"]
        self.world.trace(f"CURE of {kind} in {finding['region']}: {finding['what']}")
        self.listed = []
        try:
            cures.follow(finding, self)
            self.count_try((finding["region"], *commands, *self.listed), f"the cure of {kind} changes nothing: {finding['what']} {finding['fix']}",
                           [f"kind-{kind}", "no-effect"])
        except cures.StepFailed as failure:
            self.count_try(tuple(failure.words), f"a step of the cure of {kind} fails: {failure}", [f"kind-{kind}", f"step-{failure.words[0]}"])
        except Interrupted:
            pass
        self.note_act(finding)

    def is_only_history(self, finding):
        """Returns true for a problem that describes the last minutes, and that the operator does not wait out. Waiting costs too much time."""
        seconds = max(step.get("seconds", 0) for step in finding["cure"]["steps"])
        return seconds > (60 if self.world.plan.is_patient else 0)

    def open_findings(self, status):
        problems = [finding for finding in status["problems"] if not self.is_only_history(finding)]
        return problems or [loss for loss in status["losses"] if self.world.plan.is_installed and loss["kind"] in LOSSES]

    def repair(self):
        """Follows the cures until `status` has no problems, and an installed account would survive the loss of any site."""
        self.world.trace("OPERATOR reads the status")
        self.begin()
        deadline, self.is_repairing = time.monotonic() + REPAIR_SECONDS, True
        while (status := self.deployment.status(self.choose_site())) is None or (findings := self.open_findings(status)):
            findings = findings if status else []
            self.world.trace(f"OPERATOR sees {', '.join(sorted({finding['kind'] for finding in findings})) or 'no status'}")
            waited = max((step.get("seconds", 0) for finding in findings for step in finding["cure"]["steps"]), default=0)
            is_stuck = not self.follow_any(findings) and time.monotonic() > self.last_act + STUCK_SECONDS + waited
            if is_stuck or time.monotonic() > deadline:
                for step in (step for finding in findings[:3] for step in finding["cure"]["steps"] if step["act"] == "look" and "blanks" not in step):
                    list(self.type(step, step["command"].split()[1:]))  # the trace then shows the cause
                texts = " ".join(f"{finding['region']}: {finding['what']} {finding['fix']}" for finding in findings[:3])
                self.give_up(f"no cure helps: {texts or 'status fails'}", ["stuck", *(f"kind-{finding['kind']}" for finding in findings)])
            time.sleep(1 if time.monotonic() - self.last_act < 4 else 2)
        self.is_repairing = False
        self.cured |= self.acted_on
        for fault in self.world.nemesis.active:
            concerns_lost = any(self.is_lost(self.deployment.region_of(node)) or node not in self.deployment.machines  # its site was replaced
                                for node in fault.nodes or set().union(*fault.cuts))
            if fault.undo and fault.is_visible and not concerns_lost and time.monotonic() - fault.began > NOTICE_SECONDS:
                self.world.report("status", f"status reports no problem, although this fault lasts: {fault.text}", [f"unseen-{fault.kind}"])
        self.note_replacements()

    def end_outage(self, nodes):
        """Follows the cures until a healthy member takes a write. Returns the time of the last act."""
        def takes_write():
            return self.world.client.but(via=node).call("PutSecretValue", timeout=4, SecretId=CANARY, SecretString=VALUE_MARK,
                                                        ClientRequestToken=token()).is_ok
        node = min(nodes, key=lambda node: self.deployment.region_of(node) in self.world.nemesis.damaged)
        self.begin()
        began, self.is_in_outage = time.monotonic(), True
        while not takes_write() and time.monotonic() - began < STUCK_SECONDS:
            problems = (self.deployment.status(node) or {"problems": []})["problems"]
            stopped = [finding for finding in problems if finding["kind"] in ("group_no_primary", "group_no_majority")]
            if stopped or time.monotonic() - began > checks.WRITES_SECONDS:  # `status` needs some seconds to notice a stopped group
                self.follow_any(stopped or [finding for finding in problems if not self.is_lost(finding["region"])])
            time.sleep(1)
        self.is_in_outage = False
        self.cured |= self.acted_on
        return self.last_act
