"""A failover group's prefix can get shorter, while its secrets stay protected (replication/GROUPS.md)."""
import math
import threading

import pytest

import groups
import simulator
from cluster import REGIONS, eventually
from groups import EAST, EUROPE, GROUP, WEST
from test_group_automatic import NAME
from test_group_clients import code_of, lose, update
from test_group_home import deployment, findings, isolate, settle, take_snapshot
from test_group_keys import create_key, reads

pytestmark = pytest.mark.simulated


def try_update(cluster, *options):
    done = groups.run(cluster, EAST, "failover-group", "update", GROUP, *options)
    return done.stdout + done.stderr


@pytest.mark.also_real
def test_a_group_grows_to_the_whole_account_while_it_takes_writes():
    with deployment(has_faults=False) as cluster:
        client, key, names = cluster.client(EAST), create_key(cluster), [f"other/{number}" for number in range(600)]
        for name in names:
            client.create_secret(Name=name, SecretString=name)
        client.create_secret(Name="replicated", SecretString="replicated", AddReplicaRegions=[{"Region": WEST}])
        client.create_secret(Name="keyed", SecretString="keyed", KmsKeyId=key)
        cluster.client(WEST).create_secret(Name="western", SecretString="x")
        obstacles = try_update(cluster, "--whole-account", "--dry-run")
        assert "a secret of its own named western" in obstacles and "--add-key" in obstacles and "Found 3 obstacles" in obstacles
        assert "can only get shorter" in try_update(cluster, "--prefix", "app/x") and groups.show(cluster, EAST)["prefix"] == "app/"
        cluster.client(WEST).delete_secret(SecretId="western", ForceDeleteWithoutRecovery=True)
        cluster.wait_idle()

        written, is_done = [], threading.Event()

        def write():
            while not is_done.is_set():
                for via, name in ((WEST, NAME), (EUROPE, names[-1])):
                    written.append(cluster.client(EAST, via=via).put_secret_value(SecretId=name, SecretString=name))
            written.append("the writer has ended without an error")
        writer = threading.Thread(target=write)
        writer.start()
        try:
            assert "now has the secrets ap*" in try_update(cluster, "--prefix", "ap")
            assert "now has the secrets *" in try_update(cluster, "--whole-account", "--add-key", key)
        finally:
            is_done.set()
            writer.join()
        assert len(written) > 2 and isinstance(written[-1], str)
        lose(cluster, EAST)
        for name in (*names[::50], names[-1], "replicated", "keyed", NAME):
            assert reads(cluster, name, (WEST, EUROPE)) == {name}
        assert len([row for page in cluster.client(EAST, via=EUROPE).get_paginator("list_secrets").paginate() for row in page["SecretList"]]) == 603


def test_every_member_has_to_agree_and_no_other_group_may_be_in_the_way():
    with deployment() as cluster:
        groups.create(cluster, "databases", "db/")
        assert "overlaps the group databases" in try_update(cluster, "--whole-account")
        isolate(cluster, EUROPE)
        assert "1 obstacle" in try_update(cluster, "--prefix", "a") and groups.show(cluster, EAST)["prefix"] == "app/"


@pytest.mark.parametrize("region", [EAST, WEST])
def test_a_region_that_goes_back_to_the_narrow_prefix_revives_nothing(region):
    with deployment(has_faults=False) as cluster:
        client = cluster.client(EAST)
        for name in ("changed", "deleted", "kept"):
            client.create_secret(Name=name, SecretString="old", AddReplicaRegions=[{"Region": WEST}])
        cluster.wait_idle()
        put_back = take_snapshot(cluster, region)
        update(cluster, "--whole-account")
        client.put_secret_value(SecretId="changed", SecretString="new")
        client.delete_secret(SecretId="deleted", ForceDeleteWithoutRecovery=True)
        cluster.wait_idle()
        cluster.kill(region)
        put_back()
        cluster.start(region)
        settle(cluster, EUROPE)
        assert [groups.show(cluster, member)["prefix"] for member in REGIONS] == [""] * 3
        assert (reads(cluster, "changed"), reads(cluster, "kept")) == ({"new"}, {"old"})
        eventually(lambda: code_of(cluster.client(region).get_secret_value, SecretId="deleted") == "ResourceNotFoundException")
        groups.switchover(cluster, region)


def test_a_failover_does_not_undo_the_wider_prefix():
    """EUROPE takes over by force, without having heard of the change."""
    with deployment(()) as cluster:
        assert groups.run(cluster, EAST, "region", "pause", EUROPE).returncode == 0
        cluster.client(EAST).create_secret(Name="other", SecretString="adopted")
        widening = threading.Thread(target=try_update, args=(cluster, "--whole-account"))
        widening.start()
        eventually(lambda: cluster.client(WEST).list_secrets(Filters=[{"Key": "name", "Values": ["other"]}])["SecretList"], what="the adoption")
        cluster.kill(EAST)
        widening.join()
        groups.failover(cluster, EUROPE)
        assert groups.wait_settled(cluster, EUROPE, without=[EAST])["prefix"] == ""
        assert reads(cluster, "other", (WEST, EUROPE)) == {"adopted"}


@pytest.mark.only_simulated
def test_the_command_waits_for_a_member_that_has_not_stored_the_wider_prefix():
    with deployment() as cluster:
        simulator.set_disk(cluster.simulated_host(EUROPE), math.inf)
        said = try_update(cluster, "--whole-account")
        simulator.set_disk(cluster.simulated_host(EUROPE))
        assert "every member has its copy" not in said and "makes no progress" in said


@pytest.mark.only_simulated
def test_status_reports_the_secrets_that_a_failover_has_kept_out():
    with deployment() as cluster:
        client, names = cluster.client(EAST), [f"other/{number:03}" for number in range(800)]
        for name in names:
            client.create_secret(Name=name, SecretString=name)
        simulator.set_disk(cluster.simulated_host(EAST), 0.3)
        widening = threading.Thread(target=try_update, args=(cluster, "--whole-account"))
        widening.start()
        eventually(lambda: groups.show(cluster, WEST)["prefix"] == "", every=0.05, what="the wider prefix")
        cluster.kill(EAST)
        widening.join()
        simulator.set_disk(cluster.simulated_host(EAST))
        eventually(lambda: groups.show(cluster, WEST)["primary"] != EAST, every=0.5, what="the failover")
        settle(cluster.start(EAST), EAST)
        eventually(lambda: "group_secrets_outside" in findings(cluster, WEST), every=1, what="the notice")
        groups.switchover(cluster, EAST)
        try_update(cluster, "--whole-account")
        eventually(lambda: "group_secrets_outside" not in findings(cluster, WEST), every=1, what="the end of the notice")
        assert reads(cluster, names[-1]) == {names[-1]}
