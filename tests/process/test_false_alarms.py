"""A machine that is merely overloaded makes no node give up. This takes ten minutes, and all of the machine."""
import contextlib
import os
import subprocess
import sys
import time

from cluster import Cluster
from runbook import REGION, Load, status
from sickness import probe

SECONDS = int(os.environ.get("REDOUBT_OVERLOAD_SECONDS", 600))
BUSY_LOOP = "import time\nend = time.monotonic() + %d\nwhile time.monotonic() < end: pass"
WRITER = """import os, sys, time
end, block = time.monotonic() + %d, os.urandom(4 << 20)
with open(sys.argv[1], "wb", buffering=0) as file:
    while time.monotonic() < end:
        file.seek(0)
        for _ in range(64):
            file.write(block)
        os.fsync(file.fileno())
"""


@contextlib.contextmanager
def overload(folder):
    commands = [[BUSY_LOOP % SECONDS]] * len(os.sched_getaffinity(0)) + [[WRITER % SECONDS, folder / f"ballast-{i}"] for i in range(3)]
    processes = [subprocess.Popen([sys.executable, "-c", *command]) for command in commands]
    try:
        yield
    finally:
        for process in processes:
            process.kill()
            process.wait()


def test_busy_cores_and_a_saturated_disk():
    with Cluster([REGION], nodes=3) as cluster:
        nodes, stuck, longest = cluster.start().nodes_of(), dict.fromkeys(cluster.nodes_of(), 0), 0
        first_term = status(cluster, nodes[0])["term"]
        with Load(cluster, nodes, readers=1) as load, overload(cluster.folder):
            began = time.monotonic()
            while time.monotonic() < began + SECONDS:
                time.sleep(1)
                stuck = {node: 0 if probe(cluster, node, "/livez")[0] == 200 else stuck[node] + 1 for node in nodes}
                longest = max(longest, *stuck.values())
        changes = max(cluster.metric(node, "redoubt_raft_leader_changes_total") for node in nodes) - 1
        print(f"{len(load.times)} writes, longest gap {load.longest_gap(began, time.monotonic()):.1f} s, {changes:.0f} changes of the leader, "
              f"terms {first_term} to {status(cluster, nodes[0])['term']}, /livez failed at most {longest} times in a row")
        assert changes <= 1 and longest < 30  # the watchdog waits for a minute
        assert not any(list(cluster.node_data(node).glob("store.damaged-*")) for node in nodes)
