"""What a request costs the server, in instructions: callgrind counts the same on a busy machine as on an idle one.

A count that has grown by a tenth fails. So does one that has shrunk by a fifth: the budget follows it down. The libraries for cryptography are
counted apart. Under valgrind they do without the processor's instructions for SHA-256, and would hide everything else.

To see where the instructions go: REDOUBT_KEEP_PROFILES=FOLDER, then `callgrind_annotate --inclusive=yes FOLDER/NAME`."""
import collections
import os
import platform
import re
import shutil
import subprocess
import time

import pytest

from cluster import Cluster, eventually
from machine import lacks

REGION = "us-east-1"
SECRETS = {"new": 300, "old": 100}
TURNS_MAX = 6  # a turn can meet a periodic job of the node, which is likelier on a busy machine
VERSIONS = 50  # of an old secret
# One request at a time, so each has a write and a signature of the audit trail to itself, and each put a log entry.
BUDGETS = {  # what bench/load does, to which secrets: thousands of instructions outside those libraries, and in them
    ("once", "new"): (96, 327),
    ("once", "old"): (129, 327),
    ("change", "new"): (316, 393),
}


class Counted(Cluster):
    def command(self, node):
        """This relies on BIND_NOW of cluster.py. Without that setting, the server would execute itself again outside valgrind."""
        return ["valgrind", "--tool=callgrind", "--quiet", "--fair-sched=yes", "--instr-atstart=no", "--compress-strings=no", "--compress-pos=no",
                # The periodic scans of all secrets and of the store, and the probes of an idle node, belong to no request.
                *(f"--toggle-collect={name}" for name in ("view_each_name", "scrub", "node_health_tick")), "--collect-atstart=yes",
                f"--callgrind-out-file={self.folder}/profile", f"--vgdb-prefix={self.folder}/vgdb", *super().command(node)]

    def load(self, what, folder, connections=1, check=True):
        """One request for each secret of the folder. Returns whether all have succeeded."""
        words = [os.environ["REDOUBT_LOAD"], "127.0.0.1", str(self.port), what, str(connections), "0", str(SECRETS[folder]), "200", folder]
        return subprocess.run(words, env=self.environment(), check=check, timeout=300, stdout=subprocess.DEVNULL).returncode == 0

    def tell(self, *words):
        subprocess.run(["vgdb", f"--vgdb-prefix={self.folder}/vgdb", f"--pid={self.processes[REGION].pid}", "--max-invoke-ms=0", *words], check=True,
                       timeout=60, capture_output=True)

    def count(self, name, action):
        """Thousands of instructions while it runs, as in BUDGETS, and the seconds that were counted."""
        self.tell("zero")
        began = time.monotonic()
        action()
        seconds = time.monotonic() - began
        self.tell("dump")
        profile = eventually(lambda: next(self.folder.glob("profile.*"), None), what="a profile")
        costs = instructions_by_library(profile.read_text(errors="replace"))
        if "REDOUBT_KEEP_PROFILES" in os.environ:
            shutil.copy(profile, f"{os.environ['REDOUBT_KEEP_PROFILES']}/{name}")
        profile.unlink()
        cryptography = sum(cost for library, cost in costs.items() if re.search(r"libcrypto|libsodium", library))
        return (sum(costs.values()) - cryptography) / 1000, cryptography / 1000, seconds


def instructions_by_library(profile):
    """A line of costs is a position and a count. The one behind `calls=` is the callee's, which has lines of its own."""
    costs, library, before = collections.Counter(), "", ""
    for line in profile.splitlines():
        if line.startswith("ob="):
            library = line
        elif re.fullmatch(r"\d+ \d+", line) and not before.startswith("calls="):
            costs[library] += int(line.split()[1])
        before = line
    return costs


@pytest.fixture(scope="module")
def server():
    if platform.machine() != "x86_64":
        lacks("an x86-64 processor, for which the budgets were measured")
    with Counted([REGION]) as cluster:
        cluster.start()
        for folder in SECRETS:
            cluster.load("prepare", folder, 16)
        for _ in range(VERSIONS - 1):
            cluster.load("change", "old", 64)
        cluster.tell("instrumentation", "on")
        yield cluster


@pytest.mark.parametrize("what, folder", BUDGETS)
def test_budget(server, what, folder):
    # Warm up before counting: the first read of a day causes a write, and the caches are empty. The first requests can time out while valgrind
    # translates the code, so the warm-up is repeated until it succeeds.
    eventually(lambda: server.load(what, folder, 4, check=False), 120, what="a warm server")
    if what == "change":
        server.load(what, folder, 4)  # a secret's second change costs 7% less than the later ones, and all turns must cost the same
    # A node does some things by the clock, and a busy machine takes longer: that is taken off. What is left of chance only adds.
    idle, _, idle_seconds = min(server.count("idle", lambda: time.sleep(1)) for _ in range(2))
    turns = []
    for _ in range(TURNS_MAX):
        turns.append(server.count(f"{what}-{folder}", lambda: server.load(what, folder)))
        counted = (min(own - idle * seconds / idle_seconds for own, _, seconds in turns) / SECRETS[folder],
                   min(cryptography for _, cryptography, _ in turns) / SECRETS[folder])
        if all(count < 1.1 * budget for count, budget in zip(counted, BUDGETS[what, folder])):
            break
    print(f"{what} {folder}: {counted[0]:.1f} and {counted[1]:.1f} thousand instructions")
    for count, budget in zip(counted, BUDGETS[what, folder]):
        assert 0.8 * budget < count < 1.1 * budget
