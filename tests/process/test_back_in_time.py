"""Regions whose data go back in time: random schedules of copies, writes, restores, `node recover` and snapshots of a disk over two regions of
three nodes. InSync never stands beside another value than the primary's, and every secret comes to an end that its owner chose.

REDOUBT_SCHEDULES says how many schedules are run, REDOUBT_SEED which."""
import os
import random
import shutil

import botocore.exceptions

import pytest

from cluster import Cluster, eventually, statuses
from runbook import SEED, join, new_token, wait_voter

pytestmark = pytest.mark.never_repeated("a history checker")

REGIONS = ["us-east-1", "eu-west-1"]
SECRETS = 3  # of each region
STEPS = 6
SCHEDULES = int(os.environ.get("REDOUBT_SCHEDULES") or 1)


def value(client, name):
    """None: there is no such secret."""
    try:
        return client.get_secret_value(SecretId=name)["SecretString"]
    except client.exceptions.ResourceNotFoundException:
        return None


class Story:
    """What an operator and clients do to one region while the other one goes on."""

    def __init__(self, cluster, seed):
        self.cluster, self.choice = cluster, random.Random(seed)
        self.clients = {node: cluster.client(cluster.region_of(node), via=node, retries=8) for node in cluster.nodes_of()}
        self.copies = {}  # region: folder of a copy of all its nodes' data
        self.written = 0
        self.seen = 0  # how often InSync was seen

    def other(self, region):
        return REGIONS[1 - REGIONS.index(region)]

    def client(self, region):
        """Through a node that runs."""
        return self.clients[next(node for node in self.cluster.nodes_of(region) if node in self.cluster.processes)]

    def names(self, region):
        return [f"{region}/{i}" for i in range(SECRETS)]

    # -- steps --

    def write(self, region):
        for name in self.choice.sample(self.names(region), self.choice.randint(1, SECRETS)):
            self.written += 1
            self.client(region).put_secret_value(SecretId=name, SecretString=f"value {self.written}")

    def copy(self, region):
        """A backup, with the servers stopped."""
        self.cluster.stop(region)
        self.keep(region)
        self.cluster.start(region)

    def snapshot(self, region):
        """Of all disks at one moment, while the servers work."""
        self.cluster.pause(region)
        self.keep(region)
        self.cluster.resume(region)
        self.cluster.wait_ready(region)

    def keep(self, region):
        folder = self.copies[region] = self.cluster.folder / f"copy-{region}"
        shutil.rmtree(folder, ignore_errors=True)
        for node in self.cluster.nodes_of(region):
            shutil.copytree(self.cluster.node_data(node), folder / node.replace("/", "."), ignore=shutil.ignore_patterns("*.sock"))

    def restore(self, region):
        if region not in self.copies:
            return self.copy(region)
        self.cluster.kill(region)
        for node in self.cluster.nodes_of(region):
            shutil.rmtree(self.cluster.node_data(node))
            shutil.copytree(self.copies[region] / node.replace("/", "."), self.cluster.node_data(node))
        self.cluster.start(region)

    def recover(self, region):
        """Two of three nodes are gone for good, the one that may have been behind goes on alone; then two new ones join."""
        cluster, nodes = self.cluster, self.cluster.nodes_of(region)
        left = self.choice.choice(nodes)
        if self.choice.random() < 0.5:  # it is behind
            cluster.kill(left)
            self.write(region)
            cluster.start(left, wait=False)
        cluster.kill(region)
        cluster.node_command(left, "recover", "--force-single", "yes-i-lose-what-others-have")
        cluster.start(left)
        self.check()
        for node in nodes:
            if node != left:
                shutil.rmtree(cluster.node_data(node) / "store")
                token, ca = new_token(cluster, left)
                join(cluster, node, left, token, ca)
                cluster.start(node, wait=False)
                wait_voter(cluster, left, node)

    # -- what must hold --

    def check(self):
        """Nobody writes now. Looks for a while, since a status that lies may lie for a moment. A replica that has the same value before and
        after the status was read had it at that moment, too."""
        for _ in range(8):
            for region in REGIONS:
                for name in self.names(region):
                    here, there = self.client(region), self.client(self.other(region))
                    before = value(there, name)
                    status = statuses(here, name).get(self.other(region), ("", ""))[0]
                    if status == "InSync":
                        self.seen += 1
                        primary, after = value(here, name), value(there, name)
                        assert primary == after or before != after, f"{name} is InSync: {primary} here, {after} there"

    def settle(self):
        """Whoever owns a secret whose replica holds what its primary has lost decides for the primary; then both are equal."""
        for region in REGIONS:
            other = self.other(region)
            for name in self.names(region):
                def is_done(name=name, region=region, other=other):
                    status, message = statuses(self.client(region), name).get(other, ("", ""))
                    if status == "Failed":
                        print(f"{name}: {message}")
                        self.client(region).replicate_secret_to_regions(SecretId=name, AddReplicaRegions=[{"Region": other}],
                                                                        ForceOverwriteReplicaSecret=True)
                    return status == "InSync"
                eventually(is_done, 60, every=0.3, what=f"{name} is InSync in {other}")
        self.check()


def test_never_in_sync_with_unequal_values():
    print(f"REDOUBT_SEED={SEED}")
    with Cluster(regions=REGIONS, nodes=3) as cluster:
        cluster.start()
        for number in range(SCHEDULES):
            story = Story(cluster, f"{SEED}-{number}")
            for region in REGIONS:
                for name in story.names(region):
                    try:
                        story.client(region).create_secret(Name=name, SecretString="first",
                                                           AddReplicaRegions=[{"Region": story.other(region)}])
                    except botocore.exceptions.ClientError as error:
                        assert error.response["Error"]["Code"] == "ResourceExistsException", error
            story.settle()
            for step in range(STEPS):
                region = story.choice.choice(REGIONS)
                act = story.choice.choice(["write", "write", "copy", "snapshot", "restore", "restore", "recover"])
                print(f"schedule {number}, step {step}: {act} {region}", flush=True)
                getattr(story, act)(region)
                story.check()
                story.write(region)
                story.check()
            story.settle()
            assert story.seen > 0
            print(f"schedule {number}: InSync was seen {story.seen} times, always beside equal values", flush=True)
