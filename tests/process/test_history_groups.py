"""A failover group of three regions of three nodes switches over again and again, while leaders and the command itself are killed.

The clients are unchanged SDKs with one endpoint, one signing region and full ARNs. The endpoint is an nginx in front of all nine nodes.
The writes of all members and the reads in the primary must be linearizable. A read in another member may lag, but it never goes back, and it sees
the writes that this member has acknowledged. In the end every node has every acknowledged write.

REDOUBT_SWITCHOVERS sets the number of switchovers. REDOUBT_SEED replays a run's choices, but not its timing.
"""
import collections
import concurrent.futures
import contextlib
import os
import subprocess
import time

import pytest

import groups
from balancer import round_robin
from cluster import BINARY, REGIONS, Cluster, eventually
from databases import free_port
from history import NO_SECRET, OK, REFUSED, UNKNOWN, History, Operation, Violation
from nemesis import REGION, Client, Nemesis, Secrets, endure, final_looks, judge_is_awake, same_everywhere
from seed import IS_LONG

pytestmark = pytest.mark.never_repeated("a history checker")

SWITCHOVERS = int(os.environ.get("REDOUBT_SWITCHOVERS", 200 if IS_LONG else 15))
CLIENTS = 4
RELAYED = "+"  # follows the name of a node that lacked the secret, and passed a read to the signing region
MOVE_SECONDS = 120  # longer than a handover that times out


class Balanced(Cluster):
    """The endpoint "balancer" is an nginx that takes all nodes in turn, and names the node that answered in the header x-upstream."""

    def __init__(self):
        super().__init__(REGIONS, nodes=3)
        self.balancer_port = free_port()
        self.addresses = {self.endpoint(node).removeprefix("http://"): node for node in self.nodes_of()}

    def endpoint(self, name):
        return f"http://127.0.0.1:{self.balancer_port}" if name == "balancer" else super().endpoint(name)

    @contextlib.contextmanager
    def balancer(self):
        with round_robin(self.folder / "nginx", self.balancer_port, self.addresses):
            eventually(lambda: self.health("balancer")[0] == 200, what="nginx answers")
            yield


class Application(Client):
    """Names a secret by its full ARN as soon as the ARN is known. The history records which node answered."""

    def __init__(self, number, cluster, history, secrets, arns):
        super().__init__(number, {"balancer": cluster.client(REGION, via="balancer")}, history, secrets)
        self.addresses, self.arns = cluster.addresses, arns

    def call(self, operation, **arguments):
        if "SecretId" in arguments:
            arguments["SecretId"] = self.arns.get(arguments["SecretId"], arguments["SecretId"])
        self.node = "balancer"
        outcome, answer, _ = super().call(operation, **arguments)
        if operation == "put_secret_value" and arguments["SecretId"].startswith("arn:"):
            assert outcome != REFUSED, f"{self.node} refused a write to the existing secret {arguments['SecretId']}: {answer}"
        if outcome == OK:
            assert answer["ARN"].split(":")[3] == REGION and self.arns.setdefault(answer["Name"], answer["ARN"]) == answer["ARN"], answer["ARN"]
        return outcome, answer, self.node

    def send(self, node, operation, arguments):
        response = {}
        try:
            response = super().send(node, operation, arguments)
            return response
        except self.clients[node].exceptions.ClientError as error:
            response = error.response
            raise
        finally:
            headers = response.get("ResponseMetadata", {}).get("HTTPHeaders", {})
            self.node = self.addresses.get(headers.get("x-upstream", "").split(", ")[-1], node)
            if operation.startswith(("get", "describe")) and not self.node.startswith(headers.get("x-redoubt-region", "")):
                self.node += RELAYED

    def once(self):
        name, fresh = self.secrets.pick(self.random)
        if fresh:
            self.write("create", name)
        else:
            self.random.choices((self.put, self.read, self.describe, self.list), (40, 40, 15, 5))[0](name)
        time.sleep(self.random.uniform(0, 0.1))


class Switcher(Nemesis):
    """Moves the primary. It repeats a command that was killed or has failed, as the manual says."""

    def __init__(self, cluster, history):
        super().__init__(cluster, history)
        self.primary, self.since = REGION, 0
        self.epoch = groups.show(cluster, REGION)["epoch"]
        self.tenures = []  # (region, from, until): no switchover was under way in this time
        self.counts = collections.Counter()

    def begin(self):
        for _ in range(SWITCHOVERS):
            self.once()

    def once(self):
        target = self.random.choice([region for region in REGIONS if region != self.primary])
        words = ["switchover", "--to", target, *self.random.choice(([], ["--group", groups.GROUP]))]
        self.tenures.append((self.primary, self.since, self.history.clock()))
        self.disturb(words, target)
        eventually(lambda: self.attempt(words), MOVE_SECONDS, every=0.1, what=f"the switchover to {target}")
        group = groups.show(self.cluster, self.cluster.wait_leader(target))
        assert group["primary"] == target and group["epoch"] > self.epoch, group
        self.primary, self.since, self.epoch = target, self.history.clock(), group["epoch"]
        self.counts["switchovers"] += 1
        for region in REGIONS:
            self.cluster.wait_ready(region)
        time.sleep(self.random.uniform(0, 0.3))

    def disturb(self, words, target):
        """Starts the command at any node. Then it may kill the command, the leader of a region, or both."""
        node = self.random.choice(self.cluster.nodes_of())
        region = self.random.choice((self.primary, self.primary, target, target, *REGIONS))
        leader = self.cluster.wait_leader(region) if self.random.random() < 0.35 else None
        kills_command = self.random.random() < 0.35
        self.note(f"{' '.join(words)} at {node}")
        with subprocess.Popen([BINARY, *words, "--config", self.cluster.config(node)], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              text=True) as command:
            try:
                time.sleep(self.random.uniform(0, self.random.choice((0.05, 0.2))))
                is_running = command.poll() is None
                if kills_command:
                    command.kill()
                if leader:
                    self.kill(leader)
                    self.counts["leaders killed"] += 1
                    self.counts["leaders killed during the command"] += is_running
                printed, _ = command.communicate(timeout=MOVE_SECONDS)
            finally:
                command.kill()
        self.note(f"exit status {command.returncode}: {printed.strip()}")
        self.counts["commands killed"] += command.returncode < 0
        assert kills_command or leader or command.returncode == 0, f"an undisturbed switchover failed: {printed}"

    def attempt(self, words):
        done = groups.run(self.cluster, self.random.choice(self.cluster.nodes_of()), *words)
        if done.returncode != 0:
            self.note(f"the repeated command failed: {done.stdout}{done.stderr}")
            self.counts["repetitions that failed"] += 1
        return done.returncode == 0


def check_member(operations, answered):
    """Checks what one member answered about one secret: a read is never older than an earlier read or write of that member.

    A relayed read may be newer than the member's own later answers."""
    written = {o.version: o for o in operations if o.changes}
    for read in (o for o in answered if not o.changes):
        write = written.get(read.version)
        if read.version != NO_SECRET and (write is None or write.start > read.end):
            raise Violation(f"{read.secret}: a member shows what nobody had written:\n  {read}")
        for earlier in (o for o in answered if o.end < read.start and o.version != NO_SECRET and not o.where.endswith(RELAYED)):
            if write is None or write.end < written[earlier.version].start:
                raise Violation(f"{read.secret}: a member goes back from\n  {earlier}\nto\n  {read}")


@pytest.mark.parametrize("kind, version", [("read", "a"), ("put", "a"), ("put", NO_SECRET), ("read", "invented")])
def test_a_member_may_lag_but_not_go_back(kind, version):
    writes = [Operation("create", "s", 1, 2, version="a"), Operation("put", "s", 3, 4, version="b")]
    check_member(writes, [Operation("read", "s", 5, 6, version=NO_SECRET), Operation("read", "s", 7, 8, version="a")])
    with pytest.raises(Violation):
        check_member(writes, [Operation(kind, "s", 3, 4, version="b"), Operation("read", "s", 7, 8, version=version)])


def judge(history, tenures, settled_at):
    """Returns the part of the history that had to be linearizable."""
    def region_of(operation):
        return operation.where.partition("/")[0]

    def is_current(o):
        return o.changes or o.start >= settled_at or any(region == region_of(o) and since <= o.start and o.end <= until
                                                         for region, since, until in tenures)
    current = History()
    current.begin = history.begin
    current.operations = [o for o in history.operations if is_current(o)]
    current.check()
    for operations in history.by_secret().values():
        for region in REGIONS:
            check_member(operations, [o for o in operations if region_of(o) == region and o.outcome == OK and o.kind != "list"])
    return current


def test_a_lagging_node_does_not_relay_the_read_of_its_regions_write():
    with groups.deployment(REGIONS[:2], nodes=3) as cluster, concurrent.futures.ThreadPoolExecutor() as pool:
        member = REGIONS[1]
        checked = 0
        for turn in range(10):
            leader = cluster.wait_leader(member)
            follower = [node for node in cluster.nodes_of(member) if node != leader][-1]
            reader = cluster.client(REGION, via=follower, retries=5)
            cluster.pause(follower)
            try:
                created = cluster.client(REGION, via=leader, retries=5).create_secret(Name=f"{groups.PREFIX}{turn}", SecretString="x")
                read = pool.submit(reader.get_secret_value, SecretId=created["ARN"])
                time.sleep(0.1)  # the request then waits in the follower's socket
            finally:
                cluster.resume(follower)
            answered_by = read.result()["ResponseMetadata"]["HTTPHeaders"]["x-redoubt-region"]
            if "x-redoubt-replica" not in created["ResponseMetadata"]["HTTPHeaders"]:  # the primary may have called the paused node
                assert answered_by == member
                checked += 1
        assert checked > 0


def test_switchovers():
    with Balanced() as cluster:
        cluster.start()
        groups.create(cluster)
        history, secrets, arns = History(), Secrets(groups.PREFIX + "history"), {}
        switcher = Switcher(cluster, history)
        with cluster.balancer():
            clients = [Application(i, cluster, history, secrets, arns) for i in range(CLIENTS)]
            endure(switcher, history, clients, 0)
        groups.wait_settled(cluster, switcher.primary)
        settled_at = history.clock()
        final_looks(cluster, cluster.nodes_of(), history, secrets.names)
        same_everywhere(cluster, cluster.nodes_of(), secrets.names)
        print(dict(switcher.counts), *[client.codes for client in clients])
        print({(kind, outcome): history.count(outcome, kind) for kind in ("create", "put", "read") for outcome in (OK, REFUSED, UNKNOWN)})
        current = judge(history, switcher.tenures, settled_at)
        print(f"{len(history.operations)} operations, of which {len(current.operations)} had to be linearizable")
        judge_is_awake(current)
        assert groups.command(cluster, REGION, "failover-group", "conflicts")["conflicts"] == []
