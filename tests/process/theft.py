"""Helpers for the tests that run `redoubt rekey` in a Cluster."""
import subprocess

import groups
from cluster import BINARY, eventually
from groups import EAST


def wait_for_records(cluster):
    eventually(lambda: groups.run(cluster, EAST, "rekey", "leaked", "--dry-run").returncode == 0, 60, 1, "the certificates on record")


def interrupt_rekey(cluster):
    """Kills the command after it has replaced the directory's keys, and before the nodes have their new certificates."""
    wait_for_records(cluster)
    with subprocess.Popen([BINARY, "rekey", "leaked", "--config", cluster.config(EAST)], stdout=subprocess.PIPE, text=True) as command:
        assert any("All sessions have ended" in line for line in command.stdout)
        command.kill()
