"""A node that is sick but not dead steps aside, and says so. These are the rows of "A sick node" in docs/guarantees.md, except those of a
damaged store."""
import contextlib
import shutil
import time

import pytest

import background
import groups
import wire
from clock import Clock
from cluster import Cluster, eventually
from cure_tests import cure
from groups import EAST, WEST
from runbook import Load, status
from settings import edit
from sickness import HANG, Watchdog, delay_syncs, disk_environment, frozen, own_file_system, probe, problems, stopped_thread
from timing import assert_duration, within

MUTE = f"{EAST}/2"  # the node whose links can be cut


def start_on_slow_disks(cluster, environments=lambda node: {}):
    for node in cluster.nodes_of():
        cluster.start(node, wait=False, env={**disk_environment(cluster, node), **environments(node)})
    for region in cluster.regions:
        cluster.wait_ready(region)


@contextlib.contextmanager
def delayed(cluster, nodes, ms):
    for node in nodes:
        delay_syncs(cluster, node, ms)
    try:
        yield
    finally:
        for node in nodes:
            delay_syncs(cluster, node, 0)


@pytest.fixture(scope="module")
def shared():
    with Cluster([EAST], nodes=3) as cluster:
        edit(cluster.config(MUTE), node={"faults": "true"})
        cluster.watchdogs = {node: Watchdog(cluster.node_folder(node)) for node in cluster.nodes_of()}
        start_on_slow_disks(cluster, lambda node: cluster.watchdogs[node].environment)
        yield cluster


@pytest.fixture
def region(shared):
    """Three nodes, which must be well again after each test without a restart."""
    yield shared
    shared.wait_ready(EAST)
    eventually(lambda: all(probe(shared, node, "/livez")[0] == 200 for node in shared.nodes_of()), what="all nodes are alive")


def wait_unready(cluster, node, reason):
    eventually(lambda: reason in probe(cluster, node, "/readyz")[1], what=f"{node} is not ready")
    assert probe(cluster, node, "/readyz")[0] != 200


def put(cluster, via, name, timeout=1.0):
    """Returns true if a write succeeds soon."""
    with contextlib.suppress(OSError):
        members = {"SecretId": name, "SecretString": "x", "ClientRequestToken": f"{time.monotonic_ns():032}"}
        return wire.call(cluster, "PutSecretValue", members, region=via, timeout=timeout).status == 200
    return False


@pytest.mark.never_repeated("a check for lost data")
def test_a_leader_whose_syncs_hang_hands_over(region):
    sick, others = region.wait_leader(EAST), region.followers(EAST)
    with Load(region, others) as load:
        with delayed(region, [sick], HANG):
            with within(5, "the handover, and the end of readiness"):
                region.wait_leader(EAST, other_than=sick)
                wait_unready(region, sick, "disk does not finish")
            load.go_on(20)
            assert probe(region, sick, "/livez")[0] == 503 and not region.watchdogs[sick].is_fed()
            assert ("node_stuck", region.node_id(sick)) in problems(region, others[0])
            assert region.metric(sick, "redoubt_node_stuck") == 1
    load.assert_kept(region.client(EAST, via=others[0]))
    region.wait_ready(sick)
    eventually(region.watchdogs[sick].is_fed, what="the watchdog")


def test_an_idle_leader_notices_that_its_syncs_hang(region):
    sick = region.wait_leader(EAST)
    with delayed(region, [sick], HANG), within(5, "the handover"):
        region.wait_leader(EAST, other_than=sick)


def test_a_leader_whose_syncs_hang_hands_over_when_an_absent_follower_returns(region):
    """The follower has taken long for one entry. The leader must not wait for a multiple of that time."""
    sick, away = region.wait_leader(EAST), region.followers(EAST)[0]
    region.client(EAST).create_secret(Name="waiting", SecretString="x")
    with delayed(region, [sick], HANG):
        with delayed(region, [away], HANG):
            assert not put(region, sick, "waiting")
            time.sleep(6)
        with within(10, "the handover"):
            region.wait_leader(EAST, other_than=sick)


def test_a_slow_leader_hands_over(region):
    sick, others = region.wait_leader(EAST), region.followers(EAST)
    region.client(EAST).create_secret(Name="slow", SecretString="x")
    with delayed(region, [sick], 2000):
        eventually(lambda: put(region, others[0], "slow"), what="a quick write")
        assert region.wait_leader(EAST) != sick
        eventually(lambda: ("disk_slow", region.node_id(sick)) in problems(region, others[0]), what="the problem")


def test_nothing_flaps_if_all_disks_are_slow(region):
    nodes, leader = region.nodes_of(), region.wait_leader(EAST)
    region.client(EAST).create_secret(Name="crawling", SecretString="x")
    term = status(region, leader)["term"]
    with delayed(region, nodes, 2000):
        assert all(put(region, leader, "crawling", timeout=30) for _ in range(3))
        slow = {("disk_slow", region.node_id(node)) for node in nodes}
        eventually(lambda: slow <= problems(region, leader), what="the problems")
    assert status(region, leader)["term"] == term
    eventually(lambda: not slow & problems(region, leader), what="the end of the problems")


@pytest.mark.parametrize("thread", ["raft", "log-writer", "http", "peers"])
def test_a_stuck_thread_ends_readiness_and_liveness(region, thread):
    sick = region.followers(EAST)[0]
    with stopped_thread(region, sick, thread):
        with within(5, "the end of readiness"):
            eventually(lambda: probe(region, sick, "/livez", timeout=0.5)[0] == 503, what="the end of liveness")
        assert probe(region, sick, "/readyz", timeout=0.5)[0] != 200 and not region.watchdogs[sick].is_fed()


def test_the_results_of_a_stuck_scan_expire(region):
    leader = region.wait_leader(EAST)
    eventually(lambda: not problems(region, leader), what="a first scan")
    with stopped_thread(region, leader, "census"):
        eventually(lambda: ("unchecked", None) in problems(region, leader), every=1, what="the expiry")


def test_a_follower_that_cannot_reach_its_leader_is_not_ready(region):
    leader, mute = f"{EAST}/0", MUTE
    region.node_command(leader, "transfer", region.node_id(leader))

    def set_links(links):
        assert background.post(region.node_data(mute) / "admin.sock", "/v1/faults", {"links": links})[0] == 200
    set_links([{"node": region.node_id(leader), "to": {"cut": True}}])
    try:
        with within(5, "the end of readiness"):
            wait_unready(region, mute, "cannot reach the leader")
        assert probe(region, mute, "/livez")[0] == 200
    finally:
        set_links([])


def test_a_node_that_has_fallen_behind_lets_sdks_retry_an_unknown_access_key(region):
    """The other nodes may have acknowledged the key."""
    def call():
        return wire.call(region, "ListSecrets", signer=wire.Signer(region, access_key="AKIA" + "A" * 16), region=MUTE)
    leader = f"{EAST}/0"
    region.node_command(leader, "transfer", region.node_id(leader))
    eventually(lambda: call().code == "UnrecognizedClientException", what="the refusal of a healthy node")
    with delayed(region, [MUTE], HANG):
        assert wire.call(region, "CreateSecret", {"Name": "missed", "ClientRequestToken": "t" * 32}, region=leader).status == 200
        wait_unready(region, MUTE, "disk does not finish")
        answer = call()
        assert answer.status == 503 and "cannot check the credentials" in answer.text


def test_a_lost_quorum_does_not_end_liveness(region):
    last, *others = region.nodes_of()
    for node in others:
        region.pause(node)
    try:
        wait_unready(region, last, "no leader")
        time.sleep(3)
        assert probe(region, last, "/livez")[0] == 200 and region.watchdogs[last].is_fed()
    finally:
        for node in others:
            region.resume(node)


def test_a_frozen_file_system(tmp_path):
    with Cluster([EAST], nodes=3) as cluster:
        sick, *others = cluster.nodes_of()
        data = cluster.node_data(sick)
        shutil.move(data, tmp_path / "data")
        edit(cluster.config(sick), node={"disk_reserve_mib": 16})
        with own_file_system(tmp_path / "image", data, 512):
            shutil.copytree(tmp_path / "data", data, dirs_exist_ok=True)
            cluster.start().client(EAST).create_secret(Name="frozen", SecretString="x")
            cluster.node_command(sick, "transfer", cluster.node_id(sick))
            with frozen(data), within(5, "the handover, and the end of readiness"):
                eventually(lambda: put(cluster, others[0], "frozen"), what="a write")
                eventually(lambda: probe(cluster, sick, "/livez")[0] == 503, what="the end of liveness")
            cluster.wait_ready(sick)
            cluster.stop(sick)


@pytest.mark.parametrize("minutes", [20, -20])
def test_a_node_with_a_wrong_clock_is_not_ready_and_does_not_lead(minutes):
    with Cluster([EAST], nodes=3) as cluster:
        sick, *others = cluster.nodes_of()
        clock = Clock(cluster.folder)
        cluster.start(sick, wait=False, env=clock.environment())
        cluster.start(*others).wait_ready(EAST)
        cluster.node_command(sick, "transfer", cluster.node_id(sick))
        clock.move(minutes * 60)
        with within(5, "the end of readiness and of the leadership"):
            wait_unready(cluster, sick, "clock")
            cluster.wait_leader(EAST, other_than=sick)
        eventually(lambda: problems(cluster, others[0]) == {("clock_off", cluster.node_id(sick))}, what="the problem")
        assert abs(cluster.metric(sick, "redoubt_node_clock_offset_seconds") - minutes * 60) < 5
        assert all(cluster.why_not_ready(node) is None for node in others) and probe(cluster, sick, "/livez")[0] == 200
        clock.move(0)
        cluster.wait_ready(sick)


def test_clocks_that_jump_together_outvote_nobody():
    with Cluster() as cluster:
        clock = Clock(cluster.folder)
        cluster.start(env=clock.environment()).wait_idle()
        time.sleep(1)
        clock.move(3600)
        time.sleep(3)
        assert not any("clock.outvoted" in cluster.tail(region) or cluster.why_not_ready(region) for region in cluster.regions)


def test_a_group_leaves_a_region_of_one_node_whose_clock_is_wrong():
    with Cluster() as cluster:
        clock = Clock(cluster.folder)
        cluster.start(EAST, wait=False, env=clock.environment()).start(*cluster.regions[1:])
        groups.create(cluster.wait_idle(), options=("--acks", "majority", "--automatic"))
        clock.move(1200)
        wait_unready(cluster, EAST, "clock")
        eventually(lambda: groups.show(cluster, WEST)["primary"] != EAST, what="the failover")
        assert ("clock_off", cluster.node_id(EAST)) in problems(cluster, WEST) and cluster.why_not_ready(WEST) is None


@pytest.mark.parametrize("minutes", [20, -20])
def test_the_peers_outvote_a_site_whose_clocks_are_all_wrong(minutes):
    """The site's three nodes agree with each other. The wrong clock must not pass for a lost home of the identities."""
    with Cluster(nodes=3) as cluster:
        clock, site = Clock(cluster.folder), cluster.nodes_of(WEST)
        others = [node for node in cluster.nodes_of() if node not in site]
        cluster.start(*site, wait=False, env=clock.environment()).start(*others)
        groups.create(cluster.wait_idle(), options=("--acks", "majority", "--automatic"))
        time.sleep(6)  # Each node has now read the clocks of the peers.
        leader = cluster.wait_leader(WEST)
        clock.move(minutes * 60)
        for node in site:
            wait_unready(cluster, node, "clock")
        eventually(lambda: problems(cluster, others[0]) == {("clock_off", cluster.node_id(node)) for node in site}, what="the problems")
        assert all(cluster.why_not_ready(node) is None for node in others) and cluster.wait_leader(WEST) == leader
        clock.move(0)
        for node in site:
            cluster.wait_ready(node)
        eventually(lambda: problems(cluster, others[0]) == set(), what="the end of the problems")


@pytest.mark.parametrize("nodes", [3, 1])
def test_a_group_goes_on_when_the_syncs_of_its_primary_hang(nodes):
    with Cluster(nodes=nodes) as cluster:
        start_on_slow_disks(cluster)
        groups.create(cluster.wait_idle(), options=("--acks", "majority", "--automatic"))
        cluster.client(EAST).create_secret(Name="app/db", SecretString="x")
        with delayed(cluster, [cluster.wait_leader(EAST)], HANG):
            with within(10, "the pause of writes"):
                eventually(lambda: put(cluster, WEST, "app/db"), what="a write")
            assert (groups.show(cluster, WEST)["primary"] == EAST) == (nodes == 3)


def test_status_advises_a_failover_when_the_only_node_of_a_manual_primary_hangs():
    """The stuck primary takes the other members for silent, so its own report would advise giving up the majority."""
    with Cluster() as cluster:
        start_on_slow_disks(cluster)
        groups.create(cluster.wait_idle(), options=("--acks", "majority"))
        cluster.client(EAST).create_secret(Name="app/db", SecretString="x")
        with delayed(cluster, [EAST], HANG):
            wait_unready(cluster, EAST, "disk does not finish")
            cure(cluster, "group_no_primary", at=WEST, yes=False, leaves=["node_stuck", "identities_unwritable", "group_primaries_disagree"])
            eventually(lambda: put(cluster, WEST, "app/db"), what="a write")


def test_a_paused_node_does_not_hold_up_replication():
    """The calls of the other region go to one node, which is paused in one of the rounds."""
    with groups.deployment((EAST, WEST), nodes=3) as cluster:
        def read(node, name):
            return wire.call(cluster, "GetSecretValue", {"SecretId": name}, region=node).json.get("SecretString")
        client = cluster.client(EAST)
        client.create_secret(Name="plain", SecretString="0", AddReplicaRegions=[{"Region": WEST}])
        client.create_secret(Name="app/db", SecretString="0")
        for paused in cluster.nodes_of(WEST):
            cluster.wait_idle()
            reader = next(node for node in cluster.nodes_of(WEST) if node != paused)
            cluster.pause(paused)
            began = time.monotonic()
            for name in ("plain", "app/db"):
                client.put_secret_value(SecretId=name, SecretString=paused)
            for name in ("plain", "app/db"):
                eventually(lambda: read(reader, name) == paused, what=name)
                assert_duration(time.monotonic() - began, 3, f"the replication of {name} while {paused} is paused")
            cluster.resume(paused)
