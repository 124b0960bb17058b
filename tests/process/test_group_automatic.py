"""Checks which faults cause an automatic failover, and which do not. tests/unit/replication/groups/group_health.c has the exact timeouts."""
import contextlib
import itertools
import time

import botocore.exceptions
import pytest

import groups
import simulator
from administrator import records
from clock import Clock
from cluster import Cluster, eventually
from groups import EAST, EUROPE, GROUP, WEST
from test_failover_groups import start_move
from timing import late, within

NAME = "app/db"
AUTOMATIC = 'redoubt_failover_group_takeovers_total{cause="automatic"}'
# A primary that cannot serve is replaced after 6 seconds, and a silent one after 1.5.
PAST_UNABLE, PAST_SILENT = 9, 4
COUNTER = itertools.count()

pytestmark = pytest.mark.simulated


@contextlib.contextmanager
def deployment(*options, nodes=1, env=None):
    with Cluster(nodes=nodes) as cluster:
        for config in map(cluster.config, cluster.nodes_of()):
            config.write_text(config.read_text().replace("[node]", "[node]\nfaults = true"))
        for region in cluster.regions:
            cluster.start(region, env=env(cluster, region) if env else None)
        cluster.spoil({})
        groups.create(cluster, options=("--acks", "majority", "--automatic", *options))
        cluster.client(EAST, retries=3).create_secret(Name=NAME, SecretString="first")
        groups.wait_settled(cluster, EAST)
        yield cluster


def links(*pairs, **fault):
    """Returns the argument of Cluster.spoil for a fault in the direction from the first to the second region of each pair."""
    rows = {}
    for source, target in pairs:
        rows.setdefault(source, {}).setdefault(target, {"region": target})["to"] = fault
        rows.setdefault(target, {}).setdefault(source, {"region": source})["from"] = fault
    return {region: list(row.values()) for region, row in rows.items()}


def both_ways(*pairs):
    return [*pairs, *(pair[::-1] for pair in pairs)]


def write(cluster, node):
    """Repeats a write until it is acknowledged, and returns its value."""
    client, value = cluster.client(cluster.region_of(node), via=node, read_timeout=2), f"value {next(COUNTER)}"

    def is_acknowledged():
        with contextlib.suppress(botocore.exceptions.ClientError, botocore.exceptions.ReadTimeoutError):
            return client.put_secret_value(SecretId=NAME, SecretString=value)
    eventually(is_acknowledged, seconds=60, every=0.05, what=f"a write in {node}")
    return value


def takeovers(cluster):
    """Returns the former primary, the new primary and the cause of each takeover in the audit trails. A record may be repeated."""
    found = {record["requestID"]: record["additionalEventData"] for record in records(cluster) if record["eventName"] == "FailoverGroupTakeover"}
    return [(data["formerPrimary"], data["newPrimary"], data["cause"]) for data in sorted(found.values(), key=lambda data: int(data["epoch"]))]


def log_lines(cluster, event, *names):
    return [line for node in cluster.nodes_of(*names) for line in cluster.log_path(node).read_text().splitlines() if event in line]


def expect_failover(cluster, to, logged):
    """`logged` is the reason, or the suspect if the reason depends on timing."""
    eventually(lambda: takeovers(cluster), seconds=60, every=0.1, what="a takeover")
    write(cluster, to)
    assert takeovers(cluster) == [(EAST, to, "automatic")]
    assert logged in log_lines(cluster, "group.candidate", to)[0]


def expect_calm(cluster, seconds):
    time.sleep(seconds)
    assert log_lines(cluster, "group.candidate") == []


def expect_unmoved(cluster):
    cluster.spoil({})
    write(cluster, EUROPE)
    group = groups.wait_settled(cluster, EAST)
    assert (group["primary"], group["epoch"], takeovers(cluster), log_lines(cluster, "group.candidate")) == (EAST, 1, [], [])


@pytest.mark.also_real
def test_a_dead_primary_is_replaced_and_does_not_take_the_group_back():
    with deployment("--prefer", f"{EAST},{EUROPE}") as cluster:
        value = write(cluster, EAST)
        assert cluster.metric(EUROPE, AUTOMATIC) == 0
        with within(10, "the failover"):
            cluster.kill(EAST)
            eventually(lambda: cluster.metric(EUROPE, AUTOMATIC) == 1, every=0.05)
            assert cluster.client(EUROPE).get_secret_value(SecretId=NAME)["SecretString"] == value
            write(cluster, WEST)
        record = eventually(lambda: [record for record in records(cluster) if record["eventName"] == "FailoverGroupTakeover"])[0]
        assert (record["awsRegion"], record["eventType"]) == (EUROPE, "AwsServiceEvent")
        assert record["additionalEventData"] == {"group": GROUP, "formerPrimary": EAST, "newPrimary": EUROPE, "epoch": "2", "cause": "automatic"}
        assert len(log_lines(cluster, "group.takeover")) == 1
        if "refused" not in log_lines(cluster, "group.candidate", EUROPE)[0]:
            late("the primary was replaced for its silence, although it refused all connections")
        cluster.start(EAST).spoil({})
        write(cluster, EAST)
        assert groups.wait_settled(cluster, EAST)["primary"] == EUROPE
        groups.switchover(cluster, EAST)
        eventually(lambda: takeovers(cluster) == [(EAST, EUROPE, "automatic"), (EUROPE, EAST, "switchover")], every=0.1)


# --- Faults that must cause a failover ---

@pytest.mark.parametrize("fault", ["cut", "one-way", "frozen"])
def test_a_silent_primary_is_replaced(fault):
    with deployment(nodes=3) as cluster:
        pairs = [(EAST, WEST), (EAST, EUROPE)]
        with within(10, "the failover"):
            if fault == "frozen":
                cluster.pause(EAST)
            else:
                cluster.spoil(links(*(both_ways(*pairs) if fault == "cut" else pairs), cut=True))
            expect_failover(cluster, WEST, "silent")
        cluster.resume(EAST)
        cluster.spoil({})
        write(cluster, EAST)
        time.sleep(PAST_UNABLE)
        assert groups.wait_settled(cluster, EAST)["primary"] == WEST and len(log_lines(cluster, "group.candidate")) == 1


def test_a_primary_without_a_quorum_is_replaced():
    with deployment(nodes=3) as cluster:
        with within(12, "the failover", at_least=5):
            for node in cluster.followers(EAST):
                cluster.kill(node)
            expect_failover(cluster, WEST, "unable")


@pytest.mark.also_real
@pytest.mark.slow
def test_a_sealed_primary_is_replaced():
    with deployment() as cluster:
        assert groups.run(cluster, EAST, "key", "seal").returncode == 0
        expect_failover(cluster, WEST, "unable")


def test_a_primary_with_a_full_disk_is_replaced():
    with deployment(nodes=3) as cluster:
        for node in cluster.nodes_of(EAST):
            cluster.stop(node)
            config = cluster.config(node)
            lines = [line for line in config.read_text().splitlines(keepends=True) if not line.startswith("disk_reserve_mib")]
            config.write_text("".join(lines).replace("[node]", "[node]\ndisk_reserve_mib = 1048576"))
            cluster.start(node).spoil({})
        expect_failover(cluster, WEST, "unable")


def test_a_primary_that_cannot_call_a_majority_is_replaced():
    """The members still reach the primary, as behind a firewall that blocks only its outgoing connections."""
    with deployment() as cluster:
        cluster.spoil({EAST: links((EAST, WEST), (EAST, EUROPE), cut=True)[EAST]})
        expect_failover(cluster, WEST, "unable")


def test_a_member_that_cannot_store_a_secret_comes_last():
    with deployment("--prefer", WEST) as cluster:
        for region in (EAST, EUROPE):
            kms = cluster.client(region, service="kms")
            kms.create_alias(AliasName="alias/app", TargetKeyId=kms.create_key()["KeyMetadata"]["KeyId"])
        cluster.client(EAST).create_secret(Name="app/keyed", SecretString="keyed", KmsKeyId="alias/app")
        eventually(lambda: [member["failed"] for member in groups.show(cluster, EAST)["members"]] == [0, 1, 0], every=0.1)
        cluster.kill(EAST)
        expect_failover(cluster, EUROPE, EAST)
        assert cluster.client(EUROPE).get_secret_value(SecretId="app/keyed")["SecretString"] == "keyed"


def test_a_stuck_candidate_is_replaced():
    """WEST does not know that it lacks a key until it pulls the secret from EUROPE."""
    with deployment() as cluster:
        for region in (EAST, EUROPE):
            kms = cluster.client(region, service="kms")
            kms.create_alias(AliasName="alias/app", TargetKeyId=kms.create_key()["KeyMetadata"]["KeyId"])
        cluster.spoil(links(*both_ways((EAST, WEST)), cut=True))
        cluster.client(EAST).create_secret(Name="app/keyed", SecretString="keyed", KmsKeyId="alias/app")
        cluster.kill(EAST)
        expect_failover(cluster, EUROPE, "stuck")
        assert cluster.client(EUROPE).get_secret_value(SecretId="app/keyed")["SecretString"] == "keyed"


def test_a_restarted_primary_that_cannot_finish_is_replaced():
    with deployment() as cluster:
        groups.distrust_restarts(cluster)
        cluster.pause(EUROPE)  # WEST alone cannot replace EAST during its restart
        cluster.stop(EAST)
        cluster.start(EAST).spoil(links(*both_ways((EAST, EUROPE)), cut=True))
        cluster.resume(EUROPE)
        cluster.spoil(links(*both_ways((EAST, EUROPE)), cut=True))
        expect_failover(cluster, WEST, "stuck")


@pytest.mark.parametrize("stage", ["fenced", "promised"])
def test_a_switchover_to_a_region_that_dies_does_not_stall(stage):
    """The delay gives the test the time to kill the target in each stage."""
    with deployment() as cluster:
        def is_in_stage():
            if stage == "fenced":
                return cluster.metric(EAST, "redoubt_failover_group_primary") == 0
            return cluster.metric(EUROPE, "redoubt_failover_group_epoch") == 2
        cluster.spoil(links((EAST, WEST), (EUROPE, WEST), delay_ms=1000))
        with start_move(cluster, EAST, "switchover", WEST, GROUP) as command:
            eventually(is_in_stage, every=0.01)
            cluster.kill(WEST)
            command.kill()
            with within(10, "the end of the stall"):
                expect_failover(cluster, EAST, "fenced" if stage == "fenced" else WEST)


# --- Faults that must not cause a failover ---

@pytest.mark.parametrize("fault", [links(*both_ways((EAST, WEST)), cut=True), links((EAST, WEST), cut=True), links((WEST, EAST), cut=True),
                                   links(*both_ways((WEST, EUROPE)), cut=True), links(*both_ways((EAST, WEST)), delay_ms=3000),
                                   links(*itertools.permutations((EAST, WEST, EUROPE), 2), delay_ms=1500),
                                   links(*itertools.permutations((EAST, WEST, EUROPE), 2), cut=True)],
                         ids=["cut", "cut-out", "cut-in", "cut-between-members", "slow", "all-slow", "all-cut"])
def test_a_faulty_link_causes_no_failover(fault):
    with deployment() as cluster:
        cluster.spoil(fault)
        expect_calm(cluster, PAST_UNABLE)
        cluster.spoil({})
        expect_calm(cluster, PAST_SILENT)
        expect_unmoved(cluster)


def test_paused_regions_cause_no_failover():
    with deployment() as cluster:
        for regions, seconds in (([WEST], PAST_SILENT), ([WEST, EUROPE], PAST_UNABLE), ([EAST], 1), ([EAST, WEST, EUROPE], PAST_SILENT)):
            for region in regions:
                cluster.pause(region)
            time.sleep(seconds)
            for region in reversed(regions):
                cluster.resume(region)
            expect_calm(cluster, PAST_SILENT)
        expect_unmoved(cluster)


def test_paused_replication_causes_no_failover():
    with deployment() as cluster:
        for verb, seconds in (("pause", 25 + PAST_UNABLE), ("resume", 1)):  # HEALTH_EXCHANGE_MS
            for region in (WEST, EUROPE):
                assert groups.run(cluster, EAST, "region", verb, region).returncode == 0
            expect_calm(cluster, seconds)
        expect_unmoved(cluster)


def test_elections_and_a_rolling_restart_cause_no_failover():
    """EUROPE is cut off from the primary, so that one wrong suspicion in WEST would be enough."""
    with deployment(nodes=3) as cluster:
        cut = links(*both_ways((EAST, EUROPE)), cut=True)
        cluster.spoil(cut)
        for region in (EAST, WEST, EAST, EUROPE, EAST):
            leader = cluster.wait_leader(region)
            cluster.pause(leader)
            cluster.wait_leader(region)
            expect_calm(cluster, PAST_SILENT)
            cluster.kill(leader)
            cluster.start(leader).spoil(cut)
        for node in cluster.nodes_of():
            cluster.stop(node)
            cluster.start(node).spoil(cut)
        expect_calm(cluster, PAST_SILENT)
        expect_unmoved(cluster)


@contextlib.contextmanager
def deployment_with_clocks():
    clocks = {}

    def environment(cluster, region):
        clocks[region] = simulator.Clock(cluster.simulated_host(region)) if simulator.IS_SIMULATED else Clock(cluster.folder, region)
        return clocks[region].environment()
    with deployment(env=environment) as cluster:
        try:
            yield cluster, clocks
        finally:
            for clock in clocks.values():
                clock.move(0)  # the next case runs on the same simulated machines


def test_a_primary_whose_clock_both_other_members_outvote_is_replaced():
    with deployment_with_clocks() as (cluster, clocks):
        clocks[EAST].move(-3600)
        expect_failover(cluster, WEST, "unable")


def test_the_wrong_clock_of_the_signed_region_does_not_hide_a_refusal():
    with deployment_with_clocks() as (cluster, clocks):
        clocks[EAST].move(-3600)
        stranger = cluster.client(EAST, via=WEST, access_key="AKIA" + "A" * 16, secret_key="unknown")
        with pytest.raises(botocore.exceptions.ClientError, match="UnrecognizedClientException"):
            stranger.get_secret_value(SecretId=NAME)


def test_clock_jumps_neither_cause_nor_delay_a_failover():
    with deployment_with_clocks() as (cluster, clocks):
        # Two clocks that agree outvote the primary's clock only if they differ from it by more than 15 minutes.
        for west, europe in ((600, 600), (-600, -600), (3600, -3600), (-3600, 3600)):
            clocks[WEST].move(west)
            clocks[EUROPE].move(europe)
            expect_calm(cluster, PAST_SILENT)
        with within(10, "the failover"):
            cluster.pause(EAST)
            clocks[WEST].move(0)
            clocks[EUROPE].move(-7200)
            expect_failover(cluster, WEST, "silent")
