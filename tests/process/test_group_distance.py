"""Checks what distance costs a failover group: far reads, idle regions, and a takeover with a backlog. bench/distance.py has the figures."""
import concurrent.futures
import itertools
import time

import pytest

import groups
from cluster import eventually
from groups import EAST, EUROPE, WEST
from test_group_automatic import NAME, both_ways, deployment, links, write
from test_group_majority import call, put
from timing import within

pytestmark = [pytest.mark.simulated, pytest.mark.only_simulated]
ROUND_TRIP = 0.2
BARRIERS = 'redoubt_fsm_commands_total{command="GROUP_BARRIER"}'
APPLIED = "redoubt_raft_applied_index"


def spread_out(cluster, *cuts):
    faults = links(*itertools.permutations(cluster.regions, 2), delay_ms=int(500 * ROUND_TRIP))
    for region, rows in links(*both_ways(*cuts), cut=True).items():
        faults[region] = rows + [row for row in faults[region] if row["region"] not in {cut["region"] for cut in rows}]
    cluster.spoil(faults)


def read(cluster, via, name=NAME):
    return call(cluster, via, "GetSecretValue", "linearizable", signed=cluster.region_of(via), SecretId=name)


def barriers(cluster, region=EAST):
    return cluster.metric(cluster.wait_leader(region), BARRIERS) or 0


def statuses(cluster, node):
    secret = cluster.client(cluster.region_of(node), via=node).describe_secret(SecretId=NAME)
    return {replica["Region"]: replica["Status"] for replica in secret["ReplicationStatus"]}


# --- Far reads ---

@pytest.mark.parametrize("nodes", [1, 3])
def test_a_far_read_takes_one_round_trip_and_no_commit(nodes):
    with deployment(nodes=nodes) as cluster:
        value = write(cluster, EAST)
        spread_out(cluster)
        for node in cluster.nodes_of(WEST):
            assert read(cluster, node).status == 200  # opens the connection, and stores the day of access
            with within(1.3 * ROUND_TRIP, f"a read in {node}", at_least=0.9 * ROUND_TRIP):
                assert read(cluster, node).json["SecretString"] == value
            with within(1.3 * ROUND_TRIP, f"a read of a missing secret in {node}"):
                assert read(cluster, node, "app/none").code == "ResourceNotFoundException"
        assert barriers(cluster) == 0


def test_a_far_read_waits_for_a_write_of_its_secret_but_not_of_another():
    with deployment() as cluster, concurrent.futures.ThreadPoolExecutor() as pool:
        cluster.client(EAST).create_secret(Name="app/other", SecretString="first")
        spread_out(cluster)
        assert read(cluster, WEST).status == 200

        def write_before_the_read_arrives(name):
            time.sleep(0.4 * ROUND_TRIP)
            assert put(cluster, EAST, name, "second").status == 200
        for name, value, round_trips in ("app/other", "first", 1), (NAME, "second", 1.9):
            writing = pool.submit(write_before_the_read_arrives, name)
            with within((round_trips + 0.3) * ROUND_TRIP, f"a read beside a write of {name}", at_least=(round_trips - 0.1) * ROUND_TRIP):
                assert read(cluster, WEST).json["SecretString"] == value
            writing.result()


def test_an_inherited_state_needs_one_barrier():
    with deployment() as cluster:
        groups.switchover(cluster, EUROPE)
        groups.wait_settled(cluster, EUROPE)
        for _ in range(3):
            assert read(cluster, WEST).json["SecretString"] == "first"
        assert barriers(cluster, EUROPE) == 1


def test_a_member_that_may_have_forgotten_a_promise_does_not_vouch():
    with deployment() as cluster:
        groups.distrust_restarts(cluster)
        assert read(cluster, WEST).status == 200
        cluster.kill(EUROPE)
        assert read(cluster, WEST).status == 200
        cluster.kill(WEST)
        cluster.start(WEST).spoil({})
        time.sleep(3)
        assert read(cluster, WEST).status == 503
        cluster.start(EUROPE).spoil({})
        eventually(lambda: read(cluster, WEST).status == 200, every=0.2)


# --- Idle regions ---

def test_an_idle_region_commits_seldom_and_every_node_knows_that_the_others_answer():
    with deployment(nodes=3) as cluster:
        cluster.wait_idle()
        time.sleep(30)
        before = {region: cluster.metric(cluster.wait_leader(region), APPLIED) for region in cluster.regions}
        for _ in range(30):
            time.sleep(2)
            for node in cluster.nodes_of():
                assert set(statuses(cluster, node).values()) == {"InSync"}, node
        for region in cluster.regions:
            assert 2 <= cluster.metric(cluster.wait_leader(region), APPLIED) - before[region] <= 4, region


@pytest.mark.parametrize("idle_seconds", [11, 17, 26])
def test_a_silence_shows_as_soon_as_before(idle_seconds):
    """The last heartbeat is only in memory, and may be up to three seconds old when the link is cut."""
    with deployment(nodes=3) as cluster:
        time.sleep(idle_seconds)
        with within(7.5, "the member's doubt", at_least=3.5):
            cluster.spoil(links(*both_ways((EAST, WEST)), cut=True))
            eventually(lambda: all("InSync" not in statuses(cluster, node).values() for node in cluster.nodes_of(WEST)), every=0.1)


def test_a_new_leader_and_a_restarted_follower_know_that_the_primary_answers():
    with deployment(nodes=3) as cluster:
        time.sleep(15)
        former = cluster.wait_leader(WEST)
        cluster.kill(former)
        cluster.wait_leader(WEST, other_than=former)
        cluster.start(former).spoil({})
        time.sleep(1.5)
        for _ in range(25):
            for node in cluster.nodes_of(WEST):
                assert set(statuses(cluster, node).values()) == {"InSync"}, node
            time.sleep(1)


def test_a_deactivation_without_the_home_reaches_an_idle_region_within_a_second_or_two():
    """Idle regions poll each other only when a probe has shown a change."""
    with deployment() as cluster:
        iam = cluster.client(EAST, service="iam")
        iam.create_user(UserName="ann")
        key = iam.create_access_key(UserName="ann")["AccessKey"]["AccessKeyId"]
        cluster.wait_idle()
        cluster.spoil(links(*both_ways((EAST, WEST)), cut=True))
        time.sleep(30)
        cluster.client(WEST, service="iam").update_access_key(UserName="ann", AccessKeyId=key, Status="Inactive")
        with within(2.5, "the news"):
            eventually(lambda: iam.list_access_keys(UserName="ann")["AccessKeyMetadata"][0]["Status"] == "Inactive", every=0.05)


# --- A takeover with a backlog ---

def test_a_candidate_gets_several_pages_in_a_round_trip():
    pages, page_items = 12, 384
    with deployment("--prefer", f"{EAST},{WEST}") as cluster:
        cluster.spoil(links(*both_ways((EAST, WEST)), cut=True))
        client = cluster.client(EAST)
        names = [client.create_secret(Name=f"app/{number}", SecretString="v")["Name"] for number in range(pages * page_items)]
        spread_out(cluster, (EAST, WEST))
        cluster.kill(EAST)
        eventually(lambda: "group.candidate" in cluster.tail(WEST), every=0.01)
        with within(0.75 * pages * ROUND_TRIP, "the takeover"):
            eventually(lambda: cluster.metric(WEST, 'redoubt_failover_group_takeovers_total{cause="automatic"}'), every=0.02)
        write(cluster, WEST)
        for name in names[::97]:
            assert read(cluster, WEST, name).json["SecretString"] == "v"
