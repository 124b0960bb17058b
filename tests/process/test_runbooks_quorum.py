"""The runbook for a lost quorum (docs/nodes.md), with real processes. REDOUBT_SEED replays the choices of a run (not its timing)."""
import random
import shutil
import signal
import subprocess

import botocore.exceptions
import pytest

from cluster import BINARY, eventually
from runbook import REGION, SEED, Load, assert_same_on, join, members, new_token, put_some, region, stale_client, status, wait_voter

pytestmark = pytest.mark.never_repeated("a check for lost data")

SLOW_MS = 2000  # an election timeout of the node that knows most: any other that may lead does so before


@pytest.fixture
def three():
    with region() as cluster:
        yield cluster.start()


def restore_older_copy(cluster, node, other):
    """One machine gets its disk of yesterday back: the node says so, the group goes on, and sends it everything anew."""
    client, store = cluster.client(REGION, via=other), cluster.node_data(node) / "store"
    cluster.kill(node, signal.SIGTERM)
    shutil.copytree(store, store.with_name("yesterday"))
    cluster.start(node)
    client.put_secret_value(SecretId="some/2", SecretString="today")
    commit = status(cluster, other)["commit"]
    eventually(lambda: status(cluster, node)["applied"] >= commit, what="it has what it will lose")
    cluster.kill(node, signal.SIGTERM)
    shutil.rmtree(store)
    store.with_name("yesterday").rename(store)
    cluster.start(node, wait=False)
    eventually(lambda: members(cluster, other)[cluster.node_id(node)]["outdated"], what="the others know")
    client.put_secret_value(SecretId="some/3", SecretString="meanwhile")
    eventually(lambda: store.with_name("store.damaged-1").is_dir(), what="its old store is put aside")
    eventually(lambda: not members(cluster, other).get(cluster.node_id(node), {"voter": False})["voter"], what="it votes no more")
    wait_voter(cluster, other, node)
    cluster.wait_ready(node)
    assert not status(cluster, node)["outdated"]


def test_lost_quorum(three):
    choice = random.Random(SEED)
    nodes = three.nodes_of(REGION)
    with Load(three, nodes) as load:
        load.go_on()
    put_some(three, 20)
    survivor = choice.choice(nodes)
    lost = [n for n in nodes if n != survivor]
    commit = status(three, three.wait_leader(REGION))["commit"]
    eventually(lambda: status(three, survivor)["applied"] >= commit, what="the survivor has all")
    for node in lost:
        three.kill(node)
    eventually(lambda: three.health(survivor)[0] == 503, what="the survivor's silence")
    client, stale = three.client(REGION, via=survivor), stale_client(three, survivor)
    for call in (lambda: client.put_secret_value(SecretId="some/0", SecretString="never"),
                 lambda: client.create_secret(Name="never", SecretString="never"),
                 lambda: client.get_secret_value(SecretId="some/0")):
        with pytest.raises(botocore.exceptions.ClientError) as error:
            call()
        assert error.value.response["ResponseMetadata"]["HTTPStatusCode"] == 503, error.value
    answer = stale.get_secret_value(SecretId="some/0")
    headers = answer["ResponseMetadata"]["HTTPHeaders"]
    assert answer["SecretString"] == "some-0" and headers["x-redoubt-consistency"] == "stale", headers
    assert int(headers["x-redoubt-applied-index"]) >= commit and int(headers["x-redoubt-age-ms"]) > 0, headers
    print(three.node_command(survivor, "status"))

    force = ("--force-single", "yes-i-lose-what-others-have")
    assert "stop it first" in three.node_command(survivor, "recover", *force, fails=True)
    three.kill(survivor, signal.SIGTERM)
    three.node_command(survivor, "recover", "--force-single", "yes", fails=True)
    assert "LOST" in three.node_command(survivor, "recover", *force)
    three.start(survivor)
    assert list(members(three, survivor)) == [three.node_id(survivor)]
    load.assert_kept(client)
    assert all(client.get_secret_value(SecretId=f"some/{i}")["SecretString"] == f"some-{i}" for i in range(1, 20))
    client.put_secret_value(SecretId="some/1", SecretString="written again")

    # The lost machines come back empty and join anew, under the ids and certificates that they have.
    for node in lost:
        shutil.rmtree(three.node_data(node) / "store")
        token, ca = new_token(three, survivor)
        join(three, node, survivor, token, ca)
        three.start(node, wait=False)
        wait_voter(three, survivor, node)
    three.wait_ready(REGION)
    kept = assert_same_on(three, nodes)
    assert kept["some/1"][1] == "written again" and "never" not in kept and len(kept) == 20 + len(load.acked)

    restore_older_copy(three, lost[0], survivor)
    assert assert_same_on(three, nodes)["some/2"][1] == "today"


def test_a_rebuild_leaves_a_store_that_the_majority_needs(three):
    down, sound, _ = three.nodes_of(REGION)
    put_some(three, 1)
    three.kill(down)
    three.kill(sound, signal.SIGTERM)
    assert "nothing was changed" in three.node_command(sound, "rebuild", fails=True)
    three.start(sound)
    write(three, sound, "with the same store")
    assert not list(three.node_data(sound).glob("store.*"))


def test_the_former_nodes_stop_after_a_recovery(three):
    """Together they have a majority of the former group, and a later term."""
    survivor, *lost = three.nodes_of(REGION)
    put_some(three, 1)
    three.kill(survivor, signal.SIGTERM)
    three.wait_leader(REGION)
    three.kill(REGION)
    three.node_command(survivor, "recover", "--force-single", "yes-i-lose-what-others-have")
    three.start(survivor)
    write(three, survivor, "after the recovery")
    servers = [subprocess.Popen([BINARY, "server", "--config", three.config(node)], stderr=subprocess.PIPE, text=True) for node in lost]
    try:
        for server in servers:
            assert "has gone on without this node" in server.communicate(timeout=30)[1] and server.returncode == 1
    finally:
        for server in servers:
            server.kill()
    assert list(members(three, survivor)) == [three.node_id(survivor)]
    assert three.client(REGION, via=survivor).get_secret_value(SecretId="some/0")["SecretString"] == "after the recovery"


def copy_disk(cluster, node):
    """As a snapshot of the disk under a running server has it."""
    store = cluster.node_data(node) / "store"
    cluster.pause(node)
    shutil.copytree(store, store.with_name("yesterday"))
    cluster.resume(node)


def restore(cluster, node):
    store = cluster.node_data(node) / "store"
    shutil.rmtree(store)
    shutil.copytree(store.with_name("yesterday"), store)


def forget_copy(cluster, node):
    shutil.rmtree(cluster.node_data(node) / "yesterday")


def slow_down(cluster, node):
    """It stands for election after all others."""
    text = cluster.config(node).read_text()
    cluster.config(node).write_text(text.replace("[raft]\n", f"[raft]\nelection_timeout_ms = {SLOW_MS}\n"))


def speed_up(cluster, node):
    text = cluster.config(node).read_text()
    cluster.config(node).write_text(text.replace(f"election_timeout_ms = {SLOW_MS}\n", ""))


def write(cluster, via, value):
    cluster.client(REGION, via=via).put_secret_value(SecretId="some/0", SecretString=value)


def assert_value(cluster, value):
    cluster.wait_ready(REGION)
    assert assert_same_on(cluster, cluster.nodes_of(REGION))["some/0"][1] == value


def test_older_copies():
    with region() as cluster:
        cluster.start()
        put_some(cluster, 1)

        # Acknowledged by two of three, of which one is restored.
        leader = cluster.wait_leader(REGION)
        older, away = [node for node in cluster.nodes_of(REGION) if node != leader]
        copy_disk(cluster, older)
        cluster.kill(away)
        write(cluster, leader, "today")
        cluster.kill(REGION)
        restore(cluster, older)
        forget_copy(cluster, older)
        slow_down(cluster, leader)
        cluster.start()
        assert_value(cluster, "today")
        assert not any(status(cluster, node)["outdated"] for node in cluster.nodes_of(REGION))
        cluster.kill(REGION)
        speed_up(cluster, leader)
        cluster.start()

        # One snapshot after the other, and all of them are restored.
        nodes = cluster.nodes_of(REGION)
        for node in nodes:
            write(cluster, nodes[0], f"before {node}")
            eventually(lambda node=node: status(cluster, node)["applied"] >= status(cluster, cluster.wait_leader(REGION))["commit"],
                       what=f"{node} has it")
            copy_disk(cluster, node)
        write(cluster, nodes[0], "never again")
        cluster.kill(REGION)
        for node in nodes:
            restore(cluster, node)
        slow_down(cluster, nodes[-1])
        cluster.start()
        assert_value(cluster, f"before {nodes[-1]}")

        # The same, and the newest comes when the region has gone on without it.
        cluster.kill(REGION)
        for node in nodes:
            restore(cluster, node)
        cluster.start(*nodes[:-1])
        write(cluster, nodes[0], "without it")
        cluster.start(nodes[-1], wait=False)
        eventually(lambda: (cluster.node_data(nodes[-1]) / "store.damaged-1").is_dir(), what="its store is put aside")
        assert_value(cluster, "without it")
