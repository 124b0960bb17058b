"""Nodes between which packets are lost without a sign: what clients of the others see meanwhile, and how soon a node is back when the way is
open again. Needs network namespaces.
"""
import time
import uuid

import botocore.exceptions
import pytest

from cluster import eventually
from machine import lacks
from netns import Network, NetworkCluster
from timing import assert_duration
from worker import Worker

REGION = "us-east-1"
ANSWER_SECONDS = 4.0  # an election, and what a client waits for; a call on a dead connection would take 12
BACK_SECONDS = 2.5  # TCP by itself: up to 4 after such a cut, and more after a longer one
CUT_SECONDS = 6.0
RESENT_SECONDS = 8.0  # TCP sends again what was not acknowledged, later and later: after 0.2 s, 0.4 s, ... 6.4 s


@pytest.fixture(scope="module")
def cluster():
    try:
        network = Network(3)
    except OSError as error:
        lacks(f"network namespaces: {error}")
    try:
        with NetworkCluster([REGION], network) as cluster:
            yield cluster.start()
    finally:
        network.close()


def number(node):
    return int(node.partition("/")[2])


def cut_off(cluster, node):
    for other in cluster.nodes_of():
        if other != node:
            cluster.network.cut(number(node), number(other))
            cluster.network.cut(number(other), number(node))


def write(client):
    client.create_secret(Name=f"cut/{uuid.uuid4()}", SecretString="x")


def wait_whole(cluster):
    for node in cluster.nodes_of():
        eventually(lambda node=node: cluster.health(node)[0] == 200, what=f"health of {node}")


class Writer(Worker):
    """Writes at one node; the longest time that it waited for any answer, and when writes were done."""

    def __init__(self, client):
        super().__init__("writer")
        self.client, self.longest, self.done_at, self.odd = client, 0.0, [], []

    def once(self):
        start = time.monotonic()
        try:
            write(self.client)
            self.done_at.append(time.monotonic())
        except botocore.exceptions.ClientError as error:
            if error.response["ResponseMetadata"]["HTTPStatusCode"] != 503:
                self.odd.append(str(error))
        except Exception as error:  # noqa: BLE001 told by the test
            self.odd.append(str(error))
        self.longest = max(self.longest, time.monotonic() - start)
        time.sleep(0.01)


def test_leader_cut_off(cluster):
    """Its followers' clients, whose writes wait for it on connections that bring nothing any more, are answered soon, and go on."""
    wait_whole(cluster)
    leader = cluster.wait_leader(REGION)
    writers = [Writer(cluster.client(REGION, via=node)) for node in cluster.nodes_of() if node != leader for _ in range(4)]
    for writer in writers:
        writer.start()
    eventually(lambda: all(writer.done_at for writer in writers), what="writes")
    cut_off(cluster, leader)
    cut_at = time.monotonic()
    time.sleep(CUT_SECONDS)
    cluster.network.heal()
    for writer in writers:
        writer.end()
    longest = max(writer.longest for writer in writers)
    print(f"longest wait for an answer: {longest:.2f} s")
    assert not [odd for writer in writers for odd in writer.odd]
    assert all(writer.done_at[-1] > cut_at + ANSWER_SECONDS for writer in writers)
    assert_duration(longest, ANSWER_SECONDS, "the slowest answer")
    wait_whole(cluster)


@pytest.mark.parametrize("role", ["follower", "leader"])
def test_healed_node_is_soon_back(cluster, role):
    """Able to answer a linearizable read and to pass on a write, however long the retransmissions of its old streams would have slept."""
    wait_whole(cluster)
    leader = cluster.wait_leader(REGION)
    node = leader if role == "leader" else next(n for n in cluster.nodes_of() if n != leader)
    other = next(n for n in cluster.nodes_of() if n not in (leader, node))
    client = cluster.client(REGION, via=node, read_timeout=5)
    writer = Writer(cluster.client(REGION, via=other))
    writer.start()
    write(client)
    cut_off(cluster, node)
    time.sleep(CUT_SECONDS)
    cluster.network.heal()
    healed_at = time.monotonic()

    def works():
        try:
            write(client)
            return client.list_secrets(MaxResults=1)["SecretList"]
        except botocore.exceptions.ClientError:
            return False
    eventually(works, what=f"{node} after the cut")
    took = time.monotonic() - healed_at
    writer.end()
    print(f"{role} back after {took:.2f} s")
    assert not writer.odd
    assert_duration(took, BACK_SECONDS, f"the return of the {role}")


def write_into_a_cut(cluster, name):
    """Writes at a follower that has just been cut off, ends the cut, and returns the error's text."""
    wait_whole(cluster)
    leader = cluster.wait_leader(REGION)
    node = next(n for n in cluster.nodes_of() if n != leader)
    client = cluster.client(REGION, via=node)
    write(client)  # so that there is a connection
    cut_off(cluster, node)
    with pytest.raises(client.exceptions.ClientError) as failure:
        client.create_secret(Name=name, SecretString="x")
    cluster.network.heal()
    return str(failure.value)


def test_unknown_outcome_does_not_change_later(cluster):
    """What a node that was cut off still had to pass on is not done when the way is open again: its client has gone on, and may have undone it."""
    # A follower that finds no open connection to its leader sends nothing, and refuses the write for lack of a quorum.
    assert any("outcome of the request is not known" in write_into_a_cut(cluster, "late") for _ in range(3))
    there = cluster.client(REGION, via=cluster.wait_leader(REGION))
    end = time.monotonic() + RESENT_SECONDS
    while time.monotonic() < end:
        with pytest.raises(there.exceptions.ResourceNotFoundException):
            there.describe_secret(SecretId="late")
        time.sleep(0.1)
