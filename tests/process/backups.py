"""What the tests of backups share: settings, the commands, and the end of a region."""
import datetime
import json
import re
import shutil
import subprocess

from cluster import eventually

ROOT_KEY = "root.key"


def now():
    """Returns the present time as a value for --at."""
    return datetime.datetime.now(datetime.timezone.utc).isoformat(timespec="milliseconds")


def configure(cluster, region, **settings):
    """[backup] for every node of the region, from its next start on."""
    lines = "".join(f"{key} = {value}\n" for key, value in settings.items())
    for node in cluster.nodes_of(region):
        text = re.sub(r"(?s)\n\[backup\]\n.*?(?=\n\[|\Z)", "", cluster.config(node).read_text())
        cluster.config(node).write_text(f"{text}\n[backup]\n{lines}")


def backup(cluster, node, verb, *arguments, fails=False, text=None):
    """`redoubt backup VERB` with the configuration of a node. What it printed; with `fails`, which it must, what it said on its standard error."""
    done = subprocess.run([cluster.binary(node), "backup", verb, *map(str, arguments), "--config", str(cluster.config(node))], text=True,
                          capture_output=True, timeout=120, input=text)
    assert (done.returncode != 0) == fails, done
    return done.stderr if fails else done.stdout


def make_recovery_key(folder):
    """As docs/root-key.md says. (private half, public half)"""
    for command in ("openssl genpkey -quiet -algorithm RSA -pkeyopt rsa_keygen_bits:2048 -out recovery.pem",
                    "openssl pkey -in recovery.pem -pubout -out recovery.pub"):
        subprocess.run(command.split(), check=True, cwd=folder, umask=0o077)
    return folder / "recovery.pem", folder / "recovery.pub"


def burn(cluster, region):
    """Every node's process and data are gone; what the operators keep elsewhere is not: configuration, certificates, root key."""
    if any(node in cluster.processes for node in cluster.nodes_of(region)):
        cluster.kill(region)
    for node in cluster.nodes_of(region):
        shutil.rmtree(cluster.node_data(node), ignore_errors=True)


def copy_target(target, to):
    """Copies a target that a server is using. The server may rename an unfinished file at any time, so those are left out."""
    return shutil.copytree(target, to, ignore=shutil.ignore_patterns("*.new", ".*"))


def wait_safe(cluster, region):
    """All that was written until now is in the target, and a backup that it can be played on from."""

    leader = cluster.wait_leader(region)

    def safe():
        status = json.loads(backup(cluster, leader, "status", "--json"))
        return status.get("log_lag_ms") == 0 and status
    return eventually(safe, what="everything in the target")
