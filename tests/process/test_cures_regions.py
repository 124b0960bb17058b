"""The cures of `redoubt status` for regions and their replicas."""
import hashlib
import itertools
import math
import re
import ssl
import threading
import time

import pytest

import groups
import simulator
from cluster import Cluster, eventually, wait_in_sync
from cure_tests import cure, findings, restart, set_links
from groups import EAST, EUROPE, WEST
from releases import release_binary
from runbook import region_command
from settings import edit
from test_compare import restore_an_old_copy

pytestmark = [pytest.mark.simulated, pytest.mark.only_simulated, pytest.mark.usefixtures("fresh_hosts")]
NAMES = {"NAMES": re.compile(r"app/\w+")}


@pytest.fixture
def two():
    with Cluster([EAST, WEST]) as cluster:
        replicate(cluster.start(), "app/db")
        yield cluster


def replicate(cluster, name):
    east = cluster.client(EAST, retries=3)
    east.create_secret(Name=name, SecretString="value", AddReplicaRegions=[{"Region": WEST}])
    wait_in_sync(east, name, [WEST])


def remove_replica(cluster, primary, replica):
    cluster.client(primary).remove_regions_from_replication(SecretId="app/db", RemoveReplicaRegions=[replica])


def write(cluster, region):
    cluster.client(region, retries=3).put_secret_value(SecretId="app/db", SecretString="later")


@pytest.mark.parametrize("will_return", [True, False])
def test_the_home_with_the_primaries_is_down(two, will_return):
    two.wait_idle().kill(EAST)
    cure(two, "region_down", at=WEST, yes=will_return)
    write(two, EAST if will_return else WEST)
    two.client(WEST, service="iam", retries=3).create_user(UserName="later")


def test_a_link_is_cut():
    with Cluster() as cluster:
        set_links(cluster.start().wait_idle(), EAST, WEST, True)
        cure(cluster, "peer_unreachable", at=EUROPE, repair_link=lambda node: set_links(cluster, EAST, WEST, False))


def test_replication_is_paused(two):
    region_command(two, EAST, "pause", WEST)
    cure(two, "replication_paused")


def test_replication_lags(two):
    """The replica's disk takes long for each of many changes."""
    east = two.client(EAST)
    region_command(two, EAST, "pause", WEST)
    for i in range(60):
        east.create_secret(Name=f"large/{i}", SecretString="x" * 60_000, AddReplicaRegions=[{"Region": WEST}])
    time.sleep(62)
    simulator.set_disk(two.simulated_host(WEST), 0.6)
    region_command(two, EAST, "resume", WEST)
    cure(two, "replication_lag", within=9, repair_link=lambda node: simulator.set_disk(two.simulated_host(WEST)))


def test_a_replica_has_a_namesake(two):
    east = two.client(EAST)
    two.client(WEST).create_secret(Name="taken", SecretString="theirs")
    east.create_secret(Name="taken", SecretString="ours", AddReplicaRegions=[{"Region": WEST}])
    shown = cure(two, "replication_failed", remove_cause=lambda node: east.replicate_secret_to_regions(
        SecretId="taken", AddReplicaRegions=[{"Region": WEST}], ForceOverwriteReplicaSecret=True))
    assert "already exists" in shown


def test_a_peer_is_missing_from_the_configuration(two):
    two.stop(WEST)
    write(two, EAST)
    edit(two.config(EAST), peers={WEST: None})
    restart(two, EAST)
    assert "app/db" in cure(two, "replication_without_peer", yes=False, remove_replicas=lambda node: remove_replica(two, EAST, WEST))


def test_a_region_has_gone_back(two):
    """The verification is brief, so a disk that hangs holds it until `status` has reported it."""
    def change():
        write(two, EAST)
        replicate(two, "orphan")
        wait_in_sync(two.client(EAST), "app/db", [WEST])
        simulator.set_disk(two.simulated_host(WEST), math.inf)
    restore_an_old_copy(two, EAST, change)
    cure(two, "replicas_unconfirmed", within=9, leaves=["replicas_differ", "replication_failed"],
         wait=lambda *nodes: simulator.set_disk(two.simulated_host(WEST)))
    assert "orphan" in cure(two, "replicas_differ")
    assert two.client(WEST).get_secret_value(SecretId="app/db")["SecretString"] == "value"
    assert [secret["Name"] for secret in two.client(WEST).list_secrets()["SecretList"]] == ["app/db"]


@pytest.mark.parametrize("loss", ["change", "removal"])
def test_a_replica_has_what_its_restored_primary_has_lost(two, loss):
    def change():
        write(two, EAST) if loss == "change" else remove_replica(two, EAST, WEST)
        two.wait_idle()
    restore_an_old_copy(two, EAST, change)
    assert "app/db" in cure(two, "replication_failed", leaves=["replicas_differ"])
    wait_in_sync(two.client(EAST), "app/db", [WEST])
    assert two.client(WEST).get_secret_value(SecretId="app/db")["SecretString"] == "value"


def test_replicas_are_not_compared():
    with Cluster([EAST, WEST]) as cluster:
        def compare_again(node):
            edit(cluster.config(node), peer={"compare_interval": None})
            restart(cluster, node)
        edit(cluster.config(EAST), peer={"compare_interval": 0})
        replicate(cluster.start(), "app/db")
        cure(cluster, "no_comparisons", region=EAST, edit_settings=compare_again)


@pytest.mark.parametrize("keeps_both", [True, False])
def test_a_replica_was_promoted(two, keeps_both):
    two.client(WEST).stop_replication_to_replica(SecretId="app/db")
    cure(two, "promoted_elsewhere", yes=keeps_both, blanks=NAMES)
    if keeps_both:
        cure(two, "kept_primaries", decide=lambda node: two.client(EAST).delete_secret(SecretId="app/db", ForceDeleteWithoutRecovery=True))


@pytest.mark.parametrize("becomes_replica", [True, False])
def test_a_secret_has_two_primaries(two, becomes_replica):
    def delete(node):
        remove_replica(two, EAST, WEST)
        two.client(EAST).delete_secret(SecretId="app/db", ForceDeleteWithoutRecovery=True)
    two.client(WEST).stop_replication_to_replica(SecretId="app/db")
    two.wait_idle()
    cure(two, "duplicate_primaries", yes=becomes_replica, **({"blanks": NAMES} if becomes_replica else {"decide": delete}))


def kinds(cluster, region):
    return {finding["kind"] for finding in findings(cluster, region, ["problems"])}


def delay_one_answer(cluster, region):
    """`status` makes the region ask its peer, and a short cut holds the answer back."""
    time.sleep(3)
    set_links(cluster, EAST, WEST, True)
    threading.Timer(1.5, set_links, (cluster, EAST, WEST, False)).start()
    kinds(cluster, region)
    time.sleep(2)


def test_one_late_answer_does_not_hide_that_a_duplicate_is_cured(two):
    two.client(WEST).stop_replication_to_replica(SecretId="app/db")
    assert "duplicate_primaries" in kinds(two.wait_idle(), WEST)
    delay_one_answer(two, WEST)
    region_command(two, EAST, "rejoin", "--keep", "app/db")
    assert kinds(two, WEST) == set()


def test_a_far_peer_does_not_hide_that_a_duplicate_is_cured(two):
    two.client(WEST).stop_replication_to_replica(SecretId="app/db")
    two.wait_idle()
    for hosts in itertools.permutations(map(two.simulated_host, (EAST, WEST))):
        simulator.set_link(*hosts, delay=0.15)
    for _ in range(3):
        time.sleep(8)
        assert "duplicate_primaries" in kinds(two, WEST)
    region_command(two, EAST, "rejoin", "--keep", "app/db")
    assert kinds(two, WEST) == set()


def test_one_late_answer_does_not_hide_that_a_difference_is_cured(two):
    restore_an_old_copy(two, EAST, lambda: replicate(two, "orphan"))
    eventually(lambda: kinds(two, EAST) == {"replicas_differ"}, every=0.5)
    delay_one_answer(two, EAST)
    two.client(WEST).stop_replication_to_replica(SecretId="orphan")
    time.sleep(2)
    assert "replicas_differ" not in kinds(two, EAST)


def test_a_peer_of_a_peer_is_not_in_the_report():
    with Cluster() as cluster:
        def add_each_other(node):
            for at, other in ((WEST, EUROPE), (EUROPE, WEST)):
                address = re.search(rf"(?m)^{other} = (.*)$", cluster.config(EAST).read_text())[1]
                region_command(cluster, at, "add", other, "--address", address, "--ca-sha256", fingerprint(cluster))
        edit(cluster.config(WEST), peers={EUROPE: None})
        edit(cluster.config(EUROPE), peers={WEST: None})
        cure(cluster.start(), "not_asked", at=WEST, decide=add_each_other)


def fingerprint(cluster):
    return hashlib.sha256(ssl.PEM_cert_to_DER_cert((cluster.data / "ca.crt").read_text())).hexdigest()


@pytest.fixture
def cut_off():
    """Only EUROPE reaches both other regions."""
    with Cluster() as cluster:
        kms = cluster.start().wait_idle().client(WEST, service="kms")
        key = kms.create_key(MultiRegion=True)["KeyMetadata"]["KeyId"]
        kms.replicate_key(KeyId=key, ReplicaRegion=EAST)
        set_links(cluster.wait_idle(), EAST, WEST, True)
        kms.enable_key_rotation(KeyId=key)
        yield cluster


def test_keys_cannot_be_exchanged(cut_off):
    cure(cut_off, "key_exchange_failing", at=EUROPE, within=120, repair_link=lambda node: set_links(cut_off, EAST, WEST, False))


def test_the_identities_are_stale(cut_off):
    restart(cut_off, WEST)
    cure(cut_off, "identities_stale", at=EUROPE, start=lambda *nodes: set_links(cut_off, EAST, WEST, False))


@pytest.mark.parametrize("will_return", [True, False])
def test_the_home_was_removed(will_return):
    with Cluster() as cluster:
        def add_again(node):
            address = re.search(rf"(?m)^{EAST} = (.*)$", cluster.config(node).read_text())[1]
            region_command(cluster, node, "add", EAST, "--address", address, "--ca-sha256", fingerprint(cluster))
        cluster.start().wait_idle()
        eventually(lambda: kinds(cluster, WEST) == set(), every=0.5)
        assert f"redoubt region move-home {WEST} --force" in groups.run(cluster, WEST, "region", "remove", EAST).stderr
        assert kinds(cluster, WEST) == {"identities_stale"}
        cure(cluster, "identities_stale", at=WEST, yes=will_return, **({"remove_cause": add_again} if will_return else {}))
        cluster.client(WEST, service="iam", retries=3).create_user(UserName="later")
        eventually(lambda: cluster.client(EUROPE, service="iam").list_users()["Users"], every=0.5, what="the user in the third region")


def upgrade(cluster, *nodes):
    for node in nodes:
        del cluster.binaries[node]
        restart(cluster, node)


def test_an_upgrade_is_unfinished():
    with Cluster([EAST, WEST]) as cluster:
        cluster.binaries[WEST] = release_binary("0.2.0")
        cure(cluster.start(), "unchecked", region=WEST, upgrade=lambda node: upgrade(cluster, node), leaves=["level_behind"])
        cure(cluster, "level_behind")


# ---- the cost of a lost site ----

def test_secrets_keys_and_primaries_would_be_lost():
    with Cluster() as cluster:
        cluster.start().client(EAST).create_secret(Name="alone", SecretString="value")
        cure(cluster, "loss_of_secrets")
        groups.command(cluster, EAST, "failover-group", "update", "all", "--no-take-keys")
        cluster.client(WEST, service="kms").create_key()
        cure(cluster, "loss_of_keys")


def test_primaries_would_be_lost(two):
    cure(two, "loss_of_primaries")


def test_the_home_would_be_lost():
    with Cluster() as cluster:
        cure(cluster.start(), "loss_of_home")


def test_the_cost_is_unknown(two):
    two.kill(WEST)
    cure(two, "loss_unknown", region=WEST)
