"""The pages on machines are true: their commands are typed as they stand there (manual.py), and come to the output that they show.
docs/by-hand.md, docs/nodes.md, docs/regions.md and docs/upgrade.md, but for the package's upgrade."""
import os
import pathlib
import re
import shutil
import signal
import ssl

import pytest

from cluster import BINARY, LEVEL, eventually, statuses, wait_in_sync
from manual import SECONDS, Machines, sections

EAST, WEST = "us-east-1", "eu-west-1"
NODES = ("node1", "node2", "node3")
BUILD = pathlib.Path(os.environ.get("REDOUBT_BUILD") or pathlib.Path(BINARY).parent)
ROLES = [r"\b(leader|voter)(?= +live)"]


def value(machines, name, region=EAST):
    return machines.client(name, region).get_secret_value(SecretId="app/db")["SecretString"]


def test_by_hand(tmp_path):
    page = sections("by-hand.md")
    with Machines.bare(tmp_path, "admin", "node1", "node2", "west1") as machines:
        root = tmp_path / "root"
        (root / "etc").mkdir(parents=True)
        (machines.folders["node1"] / "build").symlink_to(BUILD)
        machines.spellings.append((r"(?<= )(/usr|/etc/systemd)\b", rf"{root}\1"))
        machines.stand_in("systemd-sysusers", f"exec /bin/systemd-sysusers --dry-run --root {root}")
        machines.follow(page["Install without the package"], page["Change the unit"])
        assert "Creating user 'redoubt'" in machines.run("systemd-sysusers")
        assert (root / "etc/systemd/system/redoubt.service.d/programs.conf").read_text().count("[Service]") == 1

        prepare, begin = page["Prepare a machine"], page["Begin a region"]
        machines.follow(page["Make the authority and the first access key"], prepare, begin)
        machines.follow(prepare.replace("node1", "node2"), page["Add a node"])
        machines.wait_voters("node1", 2)
        problem = "The region cannot update its users, keys and policies from their home region."
        begin = begin.replace("    No problems.\n", f"     ! {WEST}: {problem}\n    …\n")
        machines.follow(*(re.sub(f"(?<!home = ){EAST}", WEST, text.replace("node1", "west1")) for text in (prepare, begin)))
        machines.follow(page["Add a region"])
        east = machines.client("node2", EAST)
        east.create_secret(Name="app/db", SecretString="s1", AddReplicaRegions=[{"Region": WEST}])
        wait_in_sync(east, "app/db", [WEST])
        assert value(machines, "west1", WEST) == "s1"
        machines.assert_typed("by-hand.md")


@pytest.fixture
def machines(tmp_path):
    """A first node, as `redoubt init` leaves it, with a secret."""
    with Machines.bare(tmp_path, *NODES, "west1") as machines:
        machines.run(f"redoubt init --region {EAST} --host node1.example.org --account 123456789012")
        machines.client("node1", EAST).create_secret(Name="app/db", SecretString="s1")
        yield machines


def grow(machines):
    machines.follow(sections("nodes.md")["Add a node"], changes=ROLES)


def shown_to_clients(machines, name):
    return ssl.get_server_certificate((machines.hosts[name], 7400))


def test_nodes(machines):
    page = sections("nodes.md")
    grow(machines)
    machines.follow(page["Rebuild a node"])
    machines.wait_voters("node1", 3)
    assert list((machines.folders["node2"] / "data").glob("store.damaged-*"))

    machines.stop("node3")
    shutil.rmtree(machines.folders["node3"] / "data")
    machines.follow(page["A lost node"])
    machines.wait_voters("node1", 3)
    assert [value(machines, name) for name in NODES] == ["s1"] * 3

    if re.search(r"(?m)^role +leader", machines.run("redoubt node status # on node3")):
        machines.run("redoubt node transfer")
    machines.follow(page["Remove a node"])
    machines.wait_voters("node1", 2)

    # The page shows each step for node2. node1 has the new ca.crt in its place already.
    both, drop = sections("reference/keys.md")["Replace the authority by hand"].split("**3.")
    former = {name: shown_to_clients(machines, name) for name in NODES[:2]}
    machines.follow(both)
    for name in former:
        machines.servers[name].send_signal(signal.SIGHUP)
    for name in former:
        machines.follow(sections("reference/keys.md")["Replace certificates"].replace("node2", name))
        machines.servers[name].send_signal(signal.SIGHUP)
        eventually(lambda: shown_to_clients(machines, name) != former[name], SECONDS, 0.1, what="the new certificate")
    machines.follow(drop)
    machines.stop("node2")
    machines.start("node2")
    machines.client("node2", EAST).put_secret_value(SecretId="app/db", SecretString="s2")

    machines.stop("node2")
    machines.follow(page["Lost quorum"], changes=[r"(?<=log last) +\d+"])
    assert value(machines, "node1") == "s2"
    machines.client("node1", EAST).put_secret_value(SecretId="app/db", SecretString="s3")
    machines.assert_typed("nodes.md")


def test_regions(machines):
    page = sections("regions.md")
    machines.folders[EAST] = machines.folders["node1"]
    machines.run(". /etc/redoubt/admin.env")
    machines.follow(page["Add a region"])
    east = machines.client("node1", EAST)
    east.replicate_secret_to_regions(SecretId="app/db", AddReplicaRegions=[{"Region": WEST}])
    wait_in_sync(east, "app/db", [WEST])
    assert value(machines, "west1", WEST) == "s1"
    machines.follow(page["See the regions"], page["Pause replication"], page["Compare two regions"])
    machines.follow(page["Remove a region"], looks=["region remove"])
    assert statuses(east, "app/db") == {}
    machines.assert_typed("regions.md")


def test_upgrade_by_hand(machines):
    page = sections("upgrade.md")
    grow(machines)
    for name in NODES:
        machines.at, machines.binaries[name] = name, BUILD / "tests" / "process" / "redoubt_ahead_1"
        machines.follow(page["By hand"])
        machines.wait_voters(name, 3)
    machines.follow(page["Finish the upgrade"], looks=["raise-level"])
    eventually(lambda: f"level {LEVEL + 1}" in machines.run("redoubt node list"), what="the new level")
    assert value(machines, "node1") == "s1"
