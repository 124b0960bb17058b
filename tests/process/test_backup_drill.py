"""The drill: three regions under load replicate to each other, and back themselves up to one bucket. One of them loses all its disks at a random
moment and comes back from the bucket, while the clients go on. Every write that the server had called safe is there, and of the later ones
only the last are lost. The judge of histories (history.py) finds one story in what the clients saw before and after. In the end all regions
hold the same.

REDOUBT_DRILLS says how many, REDOUBT_SEED replays their choices (not the timing)."""
import http.client
import os
import random
import subprocess
import time

import pytest

from backups import backup, burn, configure
from cluster import REGIONS, Cluster, eventually
from history import OK, REFUSED, UNKNOWN, WRITES, History, Operation, Violation
from nemesis import SEED, Client, Secrets
from runbook import content
from s3 import S3
from worker import Worker

pytestmark = pytest.mark.never_repeated("a history checker")

DRILLS = int(os.environ.get("REDOUBT_DRILLS") or 2)
DRILLS_OF_CLUSTER = 10  # then new regions
CLIENTS = 3  # of each region
LEAST = 50  # writes in the region before it burns, and as many reads
SETTLE_SECONDS = 90


class Replicated(Client):
    """A client of one region, whose secrets have replicas in the others. It may know versions that a restore took back."""

    refusals = Client.refusals | {"ResourceNotFoundException"}

    def __init__(self, number, clients, history, secrets, others):
        super().__init__(number, clients, history, secrets)
        self.replicas = [{"Region": region} for region in others]

    def send(self, node, operation, arguments):
        more = {"AddReplicaRegions": self.replicas} if operation == "create_secret" else {}
        return super().send(node, operation, {**arguments, **more})


class Watcher(Worker):
    """Knows up to when everything is safe in the target, as the region says."""

    def __init__(self, cluster, region, history):
        super().__init__("watcher")
        self.cluster, self.region, self.history, self.safe = cluster, region, history, 0

    def once(self):
        asked = self.history.clock()
        try:
            lag = self.cluster.metric(self.region, "redoubt_backup_log_lag_seconds")
        except (OSError, http.client.HTTPException):
            lag = None  # it burns
        if lag is not None:
            self.safe = max(self.safe, asked - lag - 0.002)  # in whole milliseconds there
        time.sleep(0.02)


class Fire:
    """What came of one, on the clock of the region's history."""

    def __init__(self, cluster, region, watcher, history):
        burn(cluster, region)
        self.burnt, self.safe = history.clock(), watcher.safe
        self.said = backup(cluster, region, "restore").splitlines()[0]
        self.restored = history.clock()
        cluster.start(region)
        self.served = history.clock()
        self.lost = []

    def take_back(self, operations, there):
        """The history as it is after the restore: what is not there any more never was, and what was seen of it does not count."""
        kept, last = [], 0
        for o in operations:
            if o.kind == "move" and o.outcome == REFUSED and o.version not in there:
                pass  # because of that, and not of what was the current version
            elif not self.safe < o.end < self.restored:
                kept.append(o)
            elif o.outcome == OK and o.kind == "move":
                kept.append(Operation(o.kind, o.secret, o.start, outcome=UNKNOWN, version=o.version, source=o.source, who=o.who, where=o.where))
            elif o.outcome == OK and o.kind in WRITES:
                if o.version in there:
                    kept.append(o)
                    last = max(last, o.start)
                else:
                    self.lost.append(o)
        holes = [o for o in self.lost if o.end < last]
        assert not holes, f"a later write is there, and not {holes}"
        return kept

    def __str__(self):
        lost = f"{len(self.lost)} of the last {self.burnt - min(o.end for o in self.lost):.2f} s" if self.lost else "none"
        return (f"burnt at {self.burnt:.2f} s, safe up to {self.burnt - self.safe:.2f} s before; restored in {self.restored - self.burnt:.2f} s, "
                f"served after {self.served - self.burnt:.2f} s; lost writes: {lost}. {self.said}")


def begin_clients(cluster, histories, prefix):
    clients = []
    for place, region in enumerate(cluster.regions):
        secrets = Secrets(f"{prefix}/{region}")
        others = [other for other in cluster.regions if other != region]
        through = {region: cluster.client(region, read_timeout=3)}
        clients += [Replicated(10 * place + i, through, histories[region], secrets, others) for i in range(CLIENTS)]
    for client in clients:
        client.start()
    return clients


def settle(cluster, lost):
    """What docs/disasters.md says of a region that has gone back in time, until it and the others are equal."""
    config = ("--config", str(cluster.config(lost)))
    commands = [("rejoin", "--send-all", *config)]
    commands += [("diff", lost, other, "--complete", "--remove-orphans", *config) for other in cluster.regions if other != lost]
    seen = []

    def is_equal():
        seen[:] = [subprocess.run([cluster.binary(lost), "region", *command], capture_output=True, text=True, timeout=60, check=False)
                   for command in commands]
        return not any(done.returncode for done in seen)
    try:
        eventually(is_equal, SETTLE_SECONDS, every=0.2, what="the regions are equal")
    except AssertionError as error:
        raise AssertionError(f"{error}: {seen}") from None
    contents = [content(cluster.client(region, retries=5)) for region in cluster.regions]
    assert contents[0] == contents[1] == contents[2]


def look_at_all(cluster, region, history):
    """As part of the history. Returns the versions that there are."""
    last = Client(900, {region: cluster.client(region, retries=5)}, history, Secrets())
    before = len(history.operations)
    for name in sorted(history.by_secret()):
        last.read(name)
        last.list(name)
    return {version for o in history.operations[before:] for version in o.versions}


def drill(cluster, number):
    """Every third time the region burns again, as soon as something of its new life is safe."""
    choice = random.Random(f"{SEED}-{number}")
    region = choice.choice(cluster.regions)
    histories = {region: History() for region in cluster.regions}
    history, fires = histories[region], []
    watcher = Watcher(cluster, region, history)
    clients = begin_clients(cluster, histories, f"drill/{number}")
    watcher.start()
    try:
        eventually(lambda: history.count(OK, *WRITES) >= LEAST <= history.count(OK, "read", "describe"), 120, what="the load runs")
        for _ in range(2 if number % 3 == 1 else 1):
            eventually(lambda: watcher.safe > (fires[-1].served if fires else 0), 60, what="something is safe")
            time.sleep(choice.uniform(0, 1))
            fires.append(Fire(cluster, region, watcher, history))
        time.sleep(choice.uniform(0, 1))
    finally:
        for worker in [watcher, *clients]:
            worker.stopping.set()
    for worker in [watcher, *clients]:
        worker.end()
    settle(cluster, region)
    writes = history.count(OK, *WRITES)
    for other, its in histories.items():
        there = look_at_all(cluster, other, its)
        for fire in fires if other == region else ():
            its.operations = fire.take_back(its.operations, there)
        its.check()
    print(f"drill {number}: {region}, {writes} writes", *fires, sep="\n    ", flush=True)
    return history, fires[-1].safe


def judge_is_awake(history, safe):
    """One write more that was safe, and the same history is not to be believed any more."""
    name = next(o.secret for o in history.operations if o.kind == "create" and o.outcome == OK and o.end < safe)
    history.add(Operation("put", name, safe - 0.001, safe, version="never-seen"))
    with pytest.raises(Violation):
        history.check()


def test_a_region_comes_back_from_its_bucket():
    print(f"REDOUBT_SEED={SEED}")
    with S3() as server:
        server.make_bucket("drills")
        for first in range(0, DRILLS, DRILLS_OF_CLUSTER):
            with Cluster(regions=REGIONS) as cluster:
                for region in cluster.regions:
                    configure(cluster, region, target=server.place("drills", f"of/{first}"), credentials=server.credentials, log_interval_ms=100)
                cluster.start()
                for number in range(first, min(first + DRILLS_OF_CLUSTER, DRILLS)):
                    history, safe = drill(cluster, number)
                judge_is_awake(history, safe)
