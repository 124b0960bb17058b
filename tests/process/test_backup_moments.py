"""Restores at random moments of a real region's past are each exactly the state of that moment: all that was acknowledged before it, nothing
that was begun after it. Leaders die, freeze and hand over meanwhile, and backups are taken.

REDOUBT_SEED replays the choices of a run (not its timing), REDOUBT_MOMENTS says how many moments, REDOUBT_HISTORY_SECONDS how long a past."""
import os
import pathlib
import random
import subprocess
import time
import uuid

import botocore.exceptions

import pytest

from backups import backup, configure, wait_safe
from cluster import BINARY, Cluster
from nemesis import ELECTION_SECONDS, seconds
from runbook import NO_ANSWER, REGION, SEED
from worker import Worker

pytestmark = pytest.mark.never_repeated("a history checker")

PROGRAM = pathlib.Path(os.environ.get("REDOUBT_BUILD") or pathlib.Path(BINARY).parent) / "tests/process/moments_program"
MOMENTS = int(os.environ.get("REDOUBT_MOMENTS") or 40)
WRITERS = 4
WRITES = 60  # of a secret, at most
SLACK_MS = 2  # clocks are read in whole milliseconds, also by each other


def now_ms():
    return time.time() * 1000


class Writer(Worker):
    """Alone with its secrets, one write after the other; what gets no answer is said again elsewhere. `past` has for each secret what it was
    after each write: (begun, acknowledged, (current version, versions, description, tags) or None)."""

    def __init__(self, number, cluster):
        super().__init__(f"w{number}")
        self.random = random.Random(SEED * 1000 + number)
        self.clients = [cluster.client(REGION, via=node, read_timeout=3) for node in cluster.nodes_of(REGION)]
        self.keys = [cluster.client(REGION, via=node, read_timeout=3, service="kms") for node in cluster.nodes_of(REGION)]
        self.past, self.aliases = {}, {}
        self.has_repeated = False  # a request for the present secret got no answer

    def insist(self, clients, operation, done, **arguments):
        """`done`: the errors that say that a sending before has done it."""
        begun = now_ms()
        is_repeated = False
        while True:
            try:
                answer = getattr(self.random.choice(clients), operation)(**arguments)
                return begun, now_ms(), answer
            except NO_ANSWER:
                pass
            except botocore.exceptions.ClientError as error:
                if is_repeated and error.response["Error"]["Code"] in done:
                    return begun, now_ms(), None
                if error.response["ResponseMetadata"]["HTTPStatusCode"] < 500:
                    raise
            is_repeated = self.has_repeated = True
            time.sleep(0.05)

    def write(self, name, state, operation, done=(), **arguments):
        begun, acknowledged, _ = self.insist(self.clients, operation, done, **arguments)
        self.past.setdefault(name, []).append((begun, acknowledged, state))
        return state

    def once(self):
        token = str(uuid.uuid4())
        name, self.has_repeated = f"{self.name}/{len(self.past)}", False
        state = self.write(name, (token, 1, "-", 0), "create_secret", {"ResourceExistsException"}, Name=name, SecretString=token,
                           ClientRequestToken=token)
        for number in range(self.random.randint(1, WRITES)):
            # A frozen node may still apply the unanswered request when it thaws, which would undo later changes.
            if self.stopping.is_set() or self.has_repeated:
                return
            time.sleep(self.random.uniform(0, 0.03))
            current, versions, description, tags = state
            what = self.random.random()
            if what < 0.7:
                token = str(uuid.uuid4())
                state = self.write(name, (token, versions + 1, description, tags), "put_secret_value", SecretId=name, SecretString=token,
                                   ClientRequestToken=token)
            elif what < 0.85:
                state = self.write(name, (current, versions, f"d{number}", tags), "update_secret", SecretId=name, Description=f"d{number}")
            else:
                state = self.write(name, (current, versions, description, tags + 1), "tag_resource", SecretId=name,
                                   Tags=[{"Key": f"t{number}", "Value": "v"}])
        if self.random.random() < 0.3 and not self.has_repeated:
            self.write(name, None, "delete_secret", {"ResourceNotFoundException"}, SecretId=name, ForceDeleteWithoutRecovery=True)
        self.name_a_key()

    def name_a_key(self):
        """An alias comes, and a former one goes."""
        alias = f"alias/{self.name}/{len(self.aliases)}"
        key = self.insist(self.keys, "describe_key", (), KeyId="alias/aws/secretsmanager")[2]["KeyMetadata"]["KeyId"]
        if not self.aliases:
            key = self.insist(self.keys, "create_key", ())[2]["KeyMetadata"]["KeyId"]
            self.key = key
        begun, acknowledged, _ = self.insist(self.keys, "create_alias", {"AlreadyExistsException"}, AliasName=alias, TargetKeyId=self.key)
        self.aliases[alias] = [(begun, acknowledged, True)]
        former = self.random.choice(list(self.aliases))
        if self.aliases[former][-1][2] and former != alias:
            begun, acknowledged, _ = self.insist(self.keys, "delete_alias", {"NotFoundException"}, AliasName=former)
            self.aliases[former].append((begun, acknowledged, None))


class Trouble(Worker):
    """What happens to the leader, and backups that are asked for."""

    def __init__(self, cluster):
        super().__init__("trouble")
        self.cluster, self.random, self.times = cluster, random.Random(SEED), []

    def once(self):
        time.sleep(self.random.uniform(0.5, 2))
        leader = self.cluster.leader(REGION)
        if leader is None:
            return
        what = self.random.choice((self.back_up, self.back_up, self.back_up, self.kill, self.freeze, self.transfer))
        self.times.append((now_ms(), what.__name__))
        what(leader)
        self.times.append((now_ms(), "over"))

    def command(self, node, *words):
        subprocess.run([BINARY, *words, "--config", str(self.cluster.config(node))], capture_output=True, timeout=60, check=False)

    def back_up(self, leader):
        self.command(leader, "backup", "create")

    def kill(self, leader):
        self.cluster.kill(leader)
        time.sleep(self.random.uniform(0, 1))
        self.cluster.start(leader, wait=False)

    def freeze(self, leader):
        """It wakes up as one that was the leader."""
        self.cluster.pause(leader)
        time.sleep(2 * ELECTION_SECONDS)
        self.cluster.resume(leader)

    def transfer(self, leader):
        self.command(leader, "node", "transfer")


def states_of(past, at_ms):
    """What a thing may have been at this moment: what was acknowledged before, or what was under way."""
    before = [state for _, acknowledged, state in past if acknowledged < at_ms - SLACK_MS]
    under_way = [state for begun, acknowledged, state in past if acknowledged >= at_ms - SLACK_MS and begun <= at_ms + SLACK_MS]
    return [before[-1] if before else None, *under_way]


def rebuild(program, at_ms):
    """(index, whether the log goes on, {name: state}, names of aliases)"""
    program.stdin.write(f"{at_ms}\n")
    program.stdin.flush()
    kind, *words = program.stdout.readline().split(maxsplit=4)
    assert kind == "moment", f"at {at_ms}: {kind} {words}"
    secrets, aliases = {}, set()
    while (line := program.stdout.readline().split()) != ["end"]:
        if line[0] == "secret":
            secrets[line[1]] = (line[2], int(line[3]), line[4], int(line[5]))
        else:
            aliases.add(line[1])
    return int(words[1]), words[2] == "1", secrets, aliases


def compare(at_ms, pasts, found, what):
    unknown = found.keys() - pasts.keys()
    assert not unknown, f"at {at_ms} there is {unknown}"
    for name, past in pasts.items():
        possible = states_of(past, at_ms)
        assert found.get(name) in possible, f"{what} {name} at {at_ms} is {found.get(name)} instead of {possible}:\n" + "\n".join(map(str, past))


def choose(choice, first_ms, last_ms, times):
    """Moments of all kinds: any, and those beside what happened."""
    near = [at_ms + choice.randint(-3, 3) for at_ms in times if first_ms + 5 < at_ms < last_ms - 5]
    count = min(len(near), MOMENTS // 2)
    return choice.sample(near, count) + [choice.randint(first_ms, last_ms) for _ in range(MOMENTS - count)]


def test_any_moment():
    print(f"REDOUBT_SEED={SEED}")
    choice = random.Random(SEED)
    with Cluster(regions=[REGION], nodes=3) as cluster:
        configure(cluster, REGION, target=cluster.folder / "backups", log_interval_ms=100)
        cluster.start()
        cluster.wait_leader(REGION)
        wait_safe(cluster, REGION)
        first_ms = int(now_ms())
        writers = [Writer(i, cluster) for i in range(WRITERS)]
        trouble = Trouble(cluster)
        for worker in [*writers, trouble]:
            worker.start()
        time.sleep(seconds(20))
        trouble.end()
        time.sleep(0.5)
        last_ms = int(now_ms()) - 100
        time.sleep(0.5)
        for writer in writers:
            writer.end()
        cluster.wait_ready(REGION)
        wait_safe(cluster, REGION)
        print("\n".join(f"{at_ms:.0f} {what}" for at_ms, what in trouble.times))
        print(backup(cluster, cluster.nodes_of(REGION)[0], "list"))
        names = [path.name.split("-") for path in (cluster.folder / "backups" / REGION / "backups").iterdir()]
        secrets = {name: past for writer in writers for name, past in writer.past.items()}
        aliases = {name: past for writer in writers for name, past in writer.aliases.items()}
        times = [int(name[1], 16) for name in names] * 3 + [int(at_ms) for at_ms, _ in trouble.times]
        times += [int(write[1]) for past in secrets.values() for write in past][:20 * MOMENTS:20]
        began = time.monotonic()
        with subprocess.Popen([str(PROGRAM), str(cluster.config(cluster.nodes_of(REGION)[0])), str(cluster.folder / "scratch")], text=True,
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE) as program:
            for at_ms in choose(choice, first_ms, last_ms, times):
                index, is_exact, found, found_aliases = rebuild(program, at_ms)
                assert is_exact, f"the log ends at {index}, before {at_ms}"
                compare(at_ms, secrets, found, "secret")
                compare(at_ms, aliases, {name: True for name in found_aliases if name != "alias/aws/secretsmanager"}, "alias")
            program.stdin.close()
        writes = sum(len(past) for past in secrets.values())
        print(f"{MOMENTS} moments of {writes} writes and {len(names)} backups in {time.monotonic() - began:.1f} s")
