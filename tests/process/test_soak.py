"""Three regions of three nodes with a group that has `--acks majority --automatic`, under every kind of fault (soak_nemesis.py).

Clients in all regions write and read, and no command repairs anything. The writes and the reads that ask for it must be linearizable, by our checker
and by Porcupine (soak_history.py). In the end every region has every acknowledged write. An administrator creates, restricts and deletes users
meanwhile (identity_load.py).

REDOUBT_HISTORY_SECONDS sets the length of the run, and `pytest -s` shows its progress. REDOUBT_SEED replays its choices, but not its timing.
REDOUBT_SOAK_FOLDER names the folder that gets the history and the servers' logs.
"""
import collections
import copy
import os
import pathlib
import random
import re
import shutil
import statistics
import subprocess
import threading
import time

import botocore.exceptions
import pytest

import groups
import programs
from clock import SIGNER, signing_by_thread
from cluster import REGIONS, eventually
from history import NO_SECRET, OK, REFUSED, UNKNOWN, WRITES, Violation
from identity_load import IdentityLoad
from machine import lacks
from nemesis import STUCK_SECONDS, Client, Secrets, seconds
from netns import Network
from seed import IS_LONG, SEED
from soak_history import (PORCUPINE, Record, SavedHistory, check_file, check_linearizable, check_plain_reads, porcupine_findings,
                          porcupine_program, save)
from soak_nemesis import STALL_SECONDS, Faults, SoakCluster
from test_history import CREATED, LINEARIZABLE, NOT_LINEARIZABLE, any_operation, explained

pytestmark = pytest.mark.never_repeated("a history checker")

SECONDS = seconds(120 if IS_LONG else 40)  # a run also lasts until it has had every kind of fault
PAUSE_SECONDS = 0.3  # the longest pause of a client between two operations
RECENT_SECRETS = 12  # clients still read so many secrets, because a failover could bring back an old state of a retired one
CONSISTENCY = threading.local()  # `is_linearizable`: this thread's reads have the header


@pytest.fixture(scope="module", autouse=True)
def porcupine():
    try:
        porcupine_program()
    except LookupError as error:
        lacks(f"Go or Porcupine: {error}")


# -- the checkers --

def test_the_go_program_is_formatted_and_vetted():
    go = programs.find_go()
    assert subprocess.run([go.with_name("gofmt"), "-d", "."], cwd=PORCUPINE, capture_output=True, text=True, check=True).stdout == ""
    programs.run("env", "CGO_ENABLED=0", go, "vet", ".", cwd=PORCUPINE)


def rejected_by_porcupine(folder, histories):
    """Takes {name: the operations of one secret}, and returns the names that Porcupine rejects."""
    operations = [Record(**{**vars(operation), "secret": name}) for name, history in histories.items() for operation in history]
    findings, _ = porcupine_findings(save(folder / "cases.jsonl", operations))
    return {line.removeprefix("violation: ") for line in findings}


def test_porcupine_agrees_on_the_examples(tmp_path):
    histories = {name: [CREATED, *operations] for name, operations in {**LINEARIZABLE, **NOT_LINEARIZABLE}.items()}
    assert rejected_by_porcupine(tmp_path, histories) == set(NOT_LINEARIZABLE)


def test_porcupine_agrees_with_the_definition(tmp_path):
    print(f"REDOUBT_SEED={SEED}")
    rng, histories = random.Random(SEED), {}
    for number in range(2000):
        versions = ["a"]
        histories[str(number)] = [CREATED] + [any_operation(rng, versions) for _ in range(rng.randrange(1, 5))]
    # A client moves a label only to a version whose write was acknowledged.
    histories = {name: history for name, history in histories.items() if all(o.kind != "move" or o.version == "a" for o in history)}
    expected = {name for name, history in histories.items() if not explained(history)}
    assert 100 < len(expected) < len(histories) - 100
    assert rejected_by_porcupine(tmp_path, histories) == expected


def plain(start, version, member="west"):
    return Record("plain", "s", start, start + 1, version=version, member=member)


WRITTEN = [Record("create", "s", 1, 2, version="a", member="east"), Record("put", "s", 3, 4, version="b", member="east"),
           Record("put", "s", 5, outcome=UNKNOWN, version="lost"), Record("put", "s", 5, 6, REFUSED, version="refused")]


@pytest.mark.parametrize("reads", [[plain(10, NO_SECRET), plain(12, "a")], [plain(10, "lost"), plain(12, "b")],
                                   [plain(10, "b", "east"), plain(12, "a")],
                                   [plain(10, "b"), Record("move", "s", 10, 11, version="a", source="b"), plain(12, "a")]])
def test_a_plain_read_may_lag(reads):
    check_plain_reads(WRITTEN + reads)


@pytest.mark.parametrize("reads", [[plain(10, "invented")], [plain(10, "refused")], [plain(1, "b")], [plain(10, "a", "east")],
                                   [plain(10, "b"), plain(12, "a")], [plain(10, "a"), plain(12, NO_SECRET)]])
def test_a_plain_read_never_goes_back(reads):
    with pytest.raises(Violation):
        check_plain_reads(WRITTEN + reads)


# -- the clients --

def sdk(cluster, node, signed_for, **options):
    def add_header(request, **_):
        if getattr(CONSISTENCY, "is_linearizable", False):
            request.headers.add_header("x-redoubt-consistency", "linearizable")
    client = cluster.client(signed_for, via=node, **options)
    client.meta.events.register("before-sign", add_header)
    return client


class Application(Client):
    """Signs with the clock of the node that it asks. Another node's clock may be too far off for that signature."""

    refusals = Client.refusals | {"InvalidSignatureException"}
    patience = STALL_SECONDS

    def __init__(self, number, cluster, clients, history, secrets, problems):
        super().__init__(number, clients, history, secrets)
        self.cluster, self.problems = cluster, problems
        self.kind, self.headers, self.sendings = None, {}, 0

    def once(self):
        name, is_new = self.secrets.pick(self.random)
        kind = self.random.choices(("put", "move", "read", "describe", "list", "plain"), (36, 4, 22, 8, 5, 25))[0]
        if not is_new and kind not in WRITES and self.random.random() < 0.2:
            name = self.random.choice(self.secrets.names[-RECENT_SECRETS:])
        try:
            self.perform("create" if is_new else kind, name)
        except AssertionError as error:
            self.problems.append(f"{self.history.clock():.3f} s: an unexpected answer to {self.name}: {error}")
            print(self.problems[-1], flush=True)
        time.sleep(self.random.uniform(0, PAUSE_SECONDS))

    def perform(self, kind, name):
        self.kind, self.sendings = kind, 0
        CONSISTENCY.is_linearizable = kind in ("read", "describe", "list")
        getattr(self, kind)(name)

    def create(self, name):
        self.write("create", name)

    def plain(self, name):
        self.read(name)

    def send(self, node, operation, arguments):
        SIGNER.clock, self.headers = self.cluster.clocks[node], {}
        self.sendings += 1
        try:
            response = super().send(node, operation, arguments)
        except botocore.exceptions.ClientError as error:
            self.headers = error.response["ResponseMetadata"]["HTTPHeaders"]
            raise
        self.headers = response["ResponseMetadata"]["HTTPHeaders"]
        return response

    def record(self, kind, name, start, outcome, node, **seen):
        end, region, member = self.history.clock() if outcome != UNKNOWN else float("inf"), self.cluster.region_of(node), None
        if self.kind == "plain":
            kind, member = "plain", self.headers.get("x-redoubt-region", self.clients[node].meta.region_name)
        elif kind in WRITES and outcome == OK and "x-redoubt-replica" not in self.headers:
            member = region
        self.history.add(Record(kind, name, start, end, outcome, who=self.name, where=node, member=member, is_repeated=self.sendings > 1, **seen))


def applications(cluster, history, secrets, problems):
    """Two clients stay in each region, sign for it, and give up soon. Three more go to any node, sign for the first region, and wait longer."""
    local = [{node: sdk(cluster, node, region, read_timeout=STUCK_SECONDS) for node in cluster.nodes_of(region)} for region in REGIONS]
    roaming = {node: sdk(cluster, node, REGIONS[0], read_timeout=4 * STUCK_SECONDS) for node in cluster.nodes_of()}
    return [Application(number, cluster, clients, history, secrets, problems) for number, clients in enumerate(2 * local + 3 * [roaming])]


# -- the end of a run --

def read_everything(cluster, history, names, problems):
    """Adds a linearizable read and a list of each secret to the history."""
    clients = {node: sdk(cluster, node, cluster.region_of(node)) for node in cluster.nodes_of()}
    reader = Application(100, cluster, clients, history, Secrets(), problems)

    def is_answered(kind, name):
        before = len(history.operations)
        reader.perform(kind, name)
        return len(history.operations) > before
    for name in names:
        for kind in ("read", "list"):
            eventually(lambda kind=kind, name=name: is_answered(kind, name), STALL_SECONDS, 0.2, f"the last {kind} of {name}")
    CONSISTENCY.is_linearizable = False


def own_versions(client, name):
    """Returns {version: labels} from the region's own copy, or None if the region does not answer from that copy now."""
    try:
        answer = client.list_secret_version_ids(SecretId=name, IncludeDeprecated=True, MaxResults=100)
    except client.exceptions.ResourceNotFoundException:
        return {}
    except (botocore.exceptions.ClientError, botocore.exceptions.BotoCoreError):
        return None
    if answer["ResponseMetadata"]["HTTPHeaders"].get("x-redoubt-region", client.meta.region_name) != client.meta.region_name:
        return None
    return {version["VersionId"]: sorted(version.get("VersionStages", [])) for version in answer["Versions"]}


def compare_regions(cluster, history, problems):
    """Requires that all regions have the same versions and labels. Returns the number of acknowledged versions that some region lacks."""
    clients = [cluster.client(region) for region in REGIONS]

    def answers(name):
        copies = [own_versions(client, name) for client in clients]
        return None not in copies and copies
    missing = 0
    for name, operations in history.by_secret().items():
        copies = eventually(lambda name=name: answers(name), STALL_SECONDS, 0.2, f"every region lists {name}")
        lost = [o for o in operations if o.kind in ("create", "put") and o.outcome == OK and not all(o.version in versions for versions in copies)]
        missing += len(lost)
        if lost or any(versions != copies[0] for versions in copies):
            problems.append(f"{name} differs between the regions, or lacks the acknowledged writes {lost}: {copies}")
    return missing


def takeovers(cluster):
    """Counts the moves of the primary in the servers' logs by their cause. Two leaders of a region may log the same move."""
    lines = [line for node in cluster.nodes_of() for line in cluster.log_path(node).read_text(errors="replace").splitlines()]
    events = [dict(re.findall(r'(\w+)="?([^"\s]*)', line)) for line in lines if "group.takeover" in line]
    return collections.Counter(cause for _, _, cause in {(e["to"], e["epoch"], e["cause"]) for e in events if e["from"] != e["to"]})


def report(history, nemesis, cluster, ended):
    operations = [o for o in history.operations if o.start < ended]
    counts = collections.Counter(("write" if o.kind in WRITES else "plain" if o.kind == "plain" else "read", o.outcome) for o in operations)
    times = sorted([0, ended, *(o.end for o in operations if o.changes and o.outcome == OK)])
    gaps = [(later - earlier, earlier) for earlier, later in zip(times, times[1:])]
    print(f"\n{ended:.0f} s, {len(nemesis.rounds)} rounds of faults, REDOUBT_SEED={SEED}")
    print(f"writes: {counts['write', OK]} acknowledged, {counts['write', UNKNOWN]} with an unknown outcome, {counts['write', REFUSED]} refused")
    print(f"reads: {counts['read', OK]} linearizable, {counts['plain', OK]} plain")
    print(f"automatic failovers: {takeovers(cluster)['automatic']}")  # the other moves are below the servers' log level
    print("the longest time without an acknowledged write: {:.1f} s, from {:.0f} s on".format(*max(gaps)))
    print("The last two columns are the seconds without an acknowledged write when the fault hit a settled group alone.")
    print(f"{'fault':28} count alone median longest")
    for kind, count in sorted(nemesis.counts.items()):
        rounds = [r for r in nemesis.rounds if r.kinds == [kind] and r.was_settled]
        longest = sorted(max(min(at + gap, r.end) - max(at, r.start) for gap, at in gaps) for r in rounds)
        print(f"{kind:28} {count:5}" + (f" {len(rounds):5} {statistics.median(longest):6.1f} {longest[-1]:7.1f}" if rounds else ""))


def assert_doctored_histories_are_rejected(history, folder):
    """Falsifies the real history of one secret in three ways."""
    def puts(operations):
        return [o for o in operations if o.kind == "put" and o.outcome == OK]
    operations = max(history.by_secret().values(), key=lambda operations: len(puts(operations)))
    last_read, last_list = (max((o for o in operations if o.kind == kind), key=lambda o: o.start) for kind in ("read", "list"))
    # Porcupine's model lets a repeated put or a move of a label explain a version, so the falsified put must be the version's only write.
    writes = collections.Counter(o.version for o in operations if o.kind in ("put", "move"))
    old = next(o for o in puts(operations) if o.version != last_read.version and writes[o.version] == 1)

    def changed(target, **fields):
        doctored = copy.copy(target)
        vars(doctored).update(fields)
        return [doctored if o is target else o for o in operations]
    doctored = {"a stale read": changed(last_read, version=old.version),
                "a lost write": changed(last_list, versions=[version for version in last_list.versions if version != old.version]),
                "a refused write that took effect": changed(old, outcome=REFUSED)}
    for case in doctored.values():
        with pytest.raises(Violation):
            check_linearizable(case)
    assert rejected_by_porcupine(folder, {"the real history": operations, **doctored}) == set(doctored)
    print(f"both checkers reject {', '.join(doctored)}")


# -- the run --

@pytest.fixture
def network():
    try:
        made = Network(9)
    except OSError as error:
        lacks(f"network namespaces: {error}")
    yield made
    made.close()


def endure(nemesis, history, clients):
    for client in clients:
        client.start()
    try:
        while history.clock() < SECONDS or not nemesis.is_content():
            nemesis.once()
            assert all(client.is_alive() for client in clients), [client.error for client in clients]
            if len(nemesis.rounds) % 10 == 0:
                nemesis.note(f"progress: {history.count(OK, *WRITES)} acknowledged writes, {history.count(UNKNOWN)} unknown outcomes, "
                             f"{len(nemesis.problems)} problems")
        nemesis.rest()
    finally:
        for client in clients:
            client.stopping.set()
        for command in nemesis.commands:
            command.kill()
    for client in clients:
        client.end()
    print("errors that the clients saw:", dict(sum((collections.Counter(client.codes) for client in clients), collections.Counter())))


def test_soak(network, tmp_path):
    folder = pathlib.Path(os.environ.get("REDOUBT_SOAK_FOLDER", tmp_path))
    folder.mkdir(parents=True, exist_ok=True)
    print(f"\nREDOUBT_SEED={SEED}; the history and the logs go to {folder}", flush=True)
    with SoakCluster(network) as cluster, signing_by_thread(), open(folder / "history.jsonl", "w", encoding="utf-8") as file:
        try:
            cluster.start()
            cluster.spoil({})
            groups.create(cluster, options=("--acks", "majority", "--automatic"))
            history, secrets, problems = SavedHistory(file), Secrets(groups.PREFIX + "soak"), []
            nemesis = Faults(cluster, history, problems)
            administrator = IdentityLoad(cluster, SEED)
            administrator.start()
            endure(nemesis, history, applications(cluster, history, secrets, problems))
            report(history, nemesis, cluster, history.clock())
            moves = takeovers(cluster)
            read_everything(cluster, history, secrets.names, problems)
            nemesis.wait_settled("in-sync")
            administrator.finish()
            print(f"acknowledged writes that some region lacks: {compare_regions(cluster, history, problems)}")
        finally:
            for node in cluster.nodes_of():
                shutil.copy(cluster.log_path(node), folder)
    findings = check_file(folder / "history.jsonl")
    print(*problems, f"violations: {len(findings)}, other problems: {len(problems)}", sep="\n")
    assert (len(findings), len(problems)) == (0, 0)
    assert_doctored_histories_are_rejected(history, tmp_path)
    assert moves["automatic"] > 0, moves
