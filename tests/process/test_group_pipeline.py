"""A write in a majority group does not wait for the messages that are already in flight. The group has two members, so every write needs WEST."""
import concurrent.futures
import time

import pytest

import groups
from cluster import Cluster
from groups import EAST, WEST
from timing import within

NAME = groups.PREFIX + "db"


@pytest.fixture(scope="module")
def cluster():
    with Cluster((EAST, WEST), nodes=3) as cluster:
        for node in cluster.nodes_of():
            cluster.config(node).write_text(cluster.config(node).read_text().replace("[node]", "[node]\nfaults = true"))
        cluster.start().spoil({})
        groups.create(cluster, options=("--acks", "majority"))
        cluster.client(EAST).create_secret(Name=NAME, SecretString="first")
        yield cluster


def test_concurrent_writes_take_one_round_trip_each(cluster):
    client = cluster.client(EAST)

    def write(number):
        time.sleep(0.1 * number)
        with within(1.5, f"write {number}", at_least=0.9):
            client.put_secret_value(SecretId=NAME, SecretString=str(number))
    cluster.spoil({EAST: [{"region": WEST, "to": {"delay_ms": 500}, "from": {"delay_ms": 500}}]})
    try:
        client.put_secret_value(SecretId=NAME, SecretString="before")  # the primary learns how long a round trip takes
        time.sleep(1)  # and the repeats of that page come back
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            list(pool.map(write, range(4)))
    finally:
        cluster.spoil({})


def test_a_node_that_hangs_does_not_stall_its_region_until_a_timeout(cluster):
    """The primary sends its pages to one of the three nodes. A new connection to a node that hangs fails after 2 s, and a call after 4 s."""
    client = cluster.client(EAST, retries=3)
    for node in cluster.nodes_of(WEST):
        for _ in range(10):  # the primary learns how long a round trip takes
            client.put_secret_value(SecretId=NAME, SecretString="before")
        cluster.pause(node)
        try:
            cluster.wait_leader(WEST)
            with within(2, f"a write while {node} hangs"):
                client.put_secret_value(SecretId=NAME, SecretString=node)
        finally:
            cluster.resume(node)
        cluster.wait_ready(WEST)
