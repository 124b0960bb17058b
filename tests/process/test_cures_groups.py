"""The cures of `redoubt status` for failover groups. The worlds follow most of them after random faults too, and they also replace sites that
`init` and `invite` have made."""
import contextlib
import json
import re
import threading
import time

import pytest

import groups
import simulator
import witness
from cluster import REGIONS, Cluster, eventually
from cure_tests import cure, findings, restart, set_links
from groups import EAST, EUROPE, GROUP, WEST
from key_boundaries import Site, deny, only_in
from releases import release_binary
from runbook import region_command
from test_group_home import rebuild
from test_one_name import is_current
from test_recovery import clone, expect_stop

pytestmark = [pytest.mark.simulated, pytest.mark.only_simulated, pytest.mark.usefixtures("fresh_hosts")]
AUTOMATIC, MAJORITY, SPARE = ("--acks", "majority", "--automatic"), ("--acks", "majority"), "ap-south-1"
NAME, IDS = "app/db", {"ID": re.compile(r"(?m)^[0-9a-f]{16}\b")}


@pytest.fixture(name="start")
def some_regions():
    """Returns a function that starts regions with a group and the secret NAME."""
    with contextlib.ExitStack() as stack:
        def start_regions(options, members=REGIONS, others=()):
            cluster = stack.enter_context(Cluster([*members, *others])).start().wait_idle()
            groups.create(cluster, regions=members, options=options)
            cluster.client(EAST, retries=3).create_secret(Name=NAME, SecretString="first")
            eventually(lambda: groups.run(cluster, EAST, "failover-group", "show", "@identities").returncode == 0, every=0.2)
            groups.wait_settled(cluster, EAST, "@identities")
            time.sleep(2)  # the identities take the group's options
            return cluster.wait_idle()
        yield start_regions


def write(cluster, region, value="later"):
    cluster.client(region, retries=3).put_secret_value(SecretId=NAME, SecretString=value)


@pytest.mark.parametrize("options", [(), MAJORITY, AUTOMATIC], ids=["acks 1", "majority", "automatic"])
def test_a_spare_region_replaces_the_lost_primary(start, options):
    cluster = start(options, others=[SPARE])
    cluster.kill(EAST)
    time.sleep(8)
    cure(cluster, "region_down", at=WEST, yes=False)
    assert set(groups.states(cluster, WEST)) == {WEST, EUROPE, SPARE}
    write(cluster, SPARE)


def test_a_peer_that_has_never_started_does_not_block_the_replacement_of_a_site():
    absent = "sa-east-1"
    with Cluster([*REGIONS, SPARE, absent]) as cluster:
        groups.command(cluster.start(*REGIONS, SPARE), EAST, "protect", "--without", SPARE, "--without", absent)
        cluster.kill(EUROPE)
        time.sleep(8)
        cure(cluster, "region_down", region=EUROPE, yes=False, leaves=["region_down"])
        assert set(groups.states(cluster, EAST, "all")) == {EAST, WEST, SPARE}


@pytest.mark.parametrize("options", [(), MAJORITY], ids=["acks 1", "majority"])
@pytest.mark.parametrize("members", [REGIONS, (EAST, WEST)], ids=["three", "two"])
def test_the_primary_stays_away(start, options, members):
    cluster = start(options, members)
    cluster.kill(EAST)
    is_alone = options == MAJORITY and len(members) == 2  # `failover --alone` moves the identities too
    cure(cluster, "group_no_primary", at=WEST, yes=False, leaves=["region_down"] + ["identities_unwritable"] * (not is_alone))
    write(cluster, WEST)
    if not is_alone:
        cure(cluster, "identities_unwritable", at=WEST, yes=False, leaves=["region_down"])
    cluster.client(WEST, service="iam", retries=3).create_user(UserName="later")


@pytest.mark.parametrize("is_brief", [True, False])
def test_the_majority_is_away(start, is_brief):
    cluster = start(AUTOMATIC)
    cluster.kill(WEST)
    cluster.kill(EUROPE)
    cure(cluster, "group_no_majority", yes=is_brief, leaves=[] if is_brief else ["region_down"])
    write(cluster, EAST)
    cluster.client(EAST, service="iam", retries=3).create_user(UserName="later")


@pytest.mark.parametrize("restores", [True, False])
def test_both_sides_of_a_cut_have_written(start, restores):
    cluster = start((), others=[SPARE], members=(EAST, WEST))
    set_links(cluster, EAST, WEST, True)
    write(cluster, EAST, "lost")
    cluster.client(EAST, service="iam").create_user(UserName="lost")
    groups.command(cluster, WEST, "failover", "--to", WEST, "--accept-data-loss")
    cure(cluster, "group_primaries_disagree", at=SPARE, divert_clients=lambda node: None, leaves=["group_conflicts", "identity_changes_lost"],
         repair_link=lambda node: set_links(cluster, EAST, WEST, False))
    cure(cluster, "group_conflicts", yes=restores, blanks=IDS, leaves=["identity_changes_lost"])
    assert cluster.client(WEST).get_secret_value(SecretId=NAME)["SecretString"] == ("lost" if restores else "first")
    assert "lost" in cure(cluster, "identity_changes_lost")


def test_a_member_is_cut_off_from_the_primary(start):
    cluster = start(AUTOMATIC)
    set_links(cluster, EAST, WEST, True)
    cure(cluster, "group_member_silent", at=EUROPE, repair_link=lambda node: set_links(cluster, EAST, WEST, False))


def test_a_member_lags(start):
    cluster = start((), (EAST, WEST))
    region_command(cluster, EAST, "pause", WEST)
    for i in range(100):
        cluster.client(EAST).create_secret(Name=f"app/{i}", SecretString="x" * 60_000)
    time.sleep(62)
    simulator.set_disk(cluster.simulated_host(WEST), 0.6)
    region_command(cluster, EAST, "resume", WEST)
    cure(cluster, "group_lag", within=9, repair_link=lambda node: simulator.set_disk(cluster.simulated_host(WEST)))


def test_a_member_is_joining(start):
    cluster = start((), (EAST, WEST), [EUROPE])
    simulator.set_disk(cluster.simulated_host(EUROPE), 0.5)
    adding = threading.Thread(target=groups.run, args=(cluster, EAST, "failover-group", "update", GROUP, "--add-region", EUROPE))
    adding.start()
    cure(cluster, "group_member_joining", within=9, leaves=["disk_slow"])
    adding.join()


@pytest.mark.parametrize("stays", [True, False])
def test_a_member_refuses_the_group(start, stays):
    """The member has left the group alone while it was cut off."""
    cluster = start((), others=[SPARE])
    for region in (EAST, WEST):
        set_links(cluster, region, EUROPE, True)
    groups.command(cluster, EUROPE, "failover-group", "delete", GROUP, "--force")
    for region in (EAST, WEST):
        set_links(cluster, region, EUROPE, False)

    def add_again(node):
        for change in ("--remove-region", "--add-region"):
            groups.command(cluster, EAST, "failover-group", "update", GROUP, change, EUROPE)
    cure(cluster, "group_member_refusing", yes=stays, leaves=["replicas_differ"], **({"remove_cause": add_again} if stays else {}))


def test_a_restarted_member_waits_for_an_absent_one(start):
    cluster = start(MAJORITY, (*REGIONS, SPARE, "sa-east-1"))
    groups.distrust_restarts(cluster)
    cluster.kill(EUROPE)
    restart(cluster, WEST)
    cure(cluster, "group_member_recovering")


def test_a_member_cannot_store_a_secret(start):
    def enable(node):
        kms = cluster.client(node, service="kms")
        kms.enable_key(KeyId=kms.describe_key(KeyId=alias)["KeyMetadata"]["KeyId"])
    cluster = start((), (EAST, WEST))
    alias = groups.create_key_enabled_only_in(cluster, EAST)
    cluster.client(EAST).create_secret(Name="app/keyed", SecretString="value", KmsKeyId=alias)
    assert "app/keyed" in cure(cluster, "group_secrets_failed", remove_cause=enable)
    kms = cluster.client(WEST, service="kms")
    kms.disable_key(KeyId=kms.describe_key(KeyId=alias)["KeyMetadata"]["KeyId"])
    cure(cluster, "group_keys_differ", decide=lambda node: enable(WEST))


def test_a_rebuilt_member_has_lost_its_own_key(start):
    def create_key(region):
        kms = cluster.client(region, service="kms", retries=3)
        kms.create_alias(AliasName="alias/own", TargetKeyId=kms.create_key()["KeyMetadata"]["KeyId"])

    def replace_key(node):
        [fix] = [row["fix"] for row in findings(cluster, EAST) if row["kind"] == "group_secrets_failed"]
        command = re.search("`redoubt (.*?)`", fix)[1].replace("REGION=ALIAS,...", ",".join(f"{region}=alias/own" for region in REGIONS))
        create_key(node)
        groups.command(cluster, node, *command.split())
    cluster = start(MAJORITY)
    for region in REGIONS:
        create_key(region)
    cluster.client(EAST).create_secret(Name="app/keyed", SecretString="value", KmsKeyId="alias/own")
    rebuild(cluster.wait_idle(), WEST)
    cluster.start(WEST)
    assert "app/keyed" in cure(cluster, "group_secrets_failed", remove_cause=replace_key)
    assert cluster.client(WEST).get_secret_value(SecretId="app/keyed")["SecretString"] == "value"


def test_the_only_other_member_is_down(start):
    cluster = start((), (EAST, WEST))
    cluster.kill(WEST)
    cure(cluster, "loss_of_group")


def test_a_group_would_not_fail_over(start):
    cure(start(()), "loss_of_writes")


def test_the_primary_has_moved_by_itself(start):
    cluster = start(AUTOMATIC)
    cluster.kill(EAST)
    eventually(lambda: groups.show(cluster, WEST)["primary"] != EAST, every=0.5, what="the failover")
    groups.wait_settled(cluster.start(EAST), WEST)
    cluster.wait_idle()
    time.sleep(2)
    cure(cluster, "group_failed_over", yes=False)
    assert groups.show(cluster, WEST)["primary"] == EAST


def test_the_identities_have_weaker_options(start):
    cluster = start(AUTOMATIC)
    groups.command(cluster, EAST, "failover-group", "update", "@identities", "--acks", "1")
    cure(cluster, "identities_unprotected")


def test_the_witness_is_down():
    with witness.deployment(has_faults=False) as cluster:
        cluster.kill(witness.WITNESS)
        cure(cluster, "witness_down")


def test_a_failover_has_interrupted_a_widening(start):
    cluster = start(AUTOMATIC)
    client = cluster.client(EAST)
    for number in range(800):
        client.create_secret(Name=f"other/{number:03}", SecretString="value")
    simulator.set_disk(cluster.simulated_host(EAST), 0.3)
    widening = threading.Thread(target=groups.run, args=(cluster, EAST, "failover-group", "update", GROUP, "--whole-account"))
    widening.start()
    eventually(lambda: groups.show(cluster, WEST)["prefix"] == "", every=0.05, what="the wider prefix")
    cluster.kill(EAST)
    widening.join()
    simulator.set_disk(cluster.simulated_host(EAST))
    eventually(lambda: groups.show(cluster, WEST)["primary"] != EAST, every=0.5, what="the failover")
    groups.wait_settled(cluster.start(EAST), WEST)
    cure(cluster, "group_secrets_outside", blanks={"GROUP": GROUP, "PREFIX": ""}, leaves=["group_conflicts"])


def test_a_group_of_a_former_release():
    """The secret's first version has a key that the secret no longer names."""
    with Cluster() as cluster:
        cluster.binaries = dict.fromkeys(cluster.regions, release_binary("0.3.0"))
        east = cluster.start().client(EAST, retries=3)
        former = cluster.client(EAST, service="kms", retries=3).create_key()["KeyMetadata"]["KeyId"]
        east.create_secret(Name=NAME, SecretString="first", KmsKeyId=former)
        write(cluster, EAST)
        write(cluster, EAST)
        east.update_secret(SecretId=NAME, KmsKeyId="alias/aws/secretsmanager")
        groups.create(cluster, options=AUTOMATIC)
        for region in REGIONS:
            del cluster.binaries[region]
            restart(cluster, region)
            cluster.node_command(region, "raise-level")
            groups.wait_settled(cluster, EAST)
        cure(cluster, "group_distrusts_restarts")
        shown = cure(cluster, "group_versions_unguarded",
                     remove_cause=lambda node: groups.command(cluster, node, "failover-group", "update", GROUP, "--add-key", former))
        assert f"--add-key {former}" in shown


@pytest.mark.parametrize("will_return", [True, False])
def test_a_rebuilt_region_starts_alone(start, will_return):
    cluster = start(AUTOMATIC)
    cluster.kill(WEST)
    cluster.kill(EUROPE)
    rebuild(cluster, EAST)
    cluster.start(EAST, wait=False)
    time.sleep(10)
    cure(cluster, "region_recovering", yes=will_return, **({"repair_link": lambda node: None} if will_return else {"leaves": ["region_down"]}))
    assert len(cluster.client(EAST).list_secrets()["SecretList"]) == will_return


@pytest.mark.parametrize("stays_outside", [True, False])
def test_a_new_region_is_no_member(stays_outside):
    with Cluster([*REGIONS, SPARE]) as cluster:
        groups.command(cluster.start(*REGIONS), EAST, "failover-group", "create", "all", "--regions", ",".join(REGIONS), *AUTOMATIC)
        cluster.client(EAST).create_secret(Name=NAME, SecretString="first")
        time.sleep(5)
        cluster.kill(WEST)
        restart(cluster.start(SPARE), SPARE)
        time.sleep(3)
        client = cluster.client(WEST, via=SPARE)  # the client signs for the lost region
        client.put_secret_value(SecretId=NAME, SecretString="second")
        assert client.get_secret_value(SecretId=NAME)["SecretString"] == "second" and not is_current(cluster, SPARE)
        cluster.start(WEST)
        time.sleep(12)
        cure(cluster, "region_not_member", yes=stays_outside)
        restart(cluster, SPARE)
        time.sleep(3)
        assert is_current(cluster, SPARE)


@pytest.mark.parametrize("stays_outside", [True, False])
def test_a_region_was_removed_from_a_prefix_while_it_was_down(start, stays_outside):
    def update(*words):
        groups.command(cluster, EAST, "failover-group", "update", GROUP, *words)
    cluster = start(MAJORITY, members=[*REGIONS, SPARE])
    update("--remove-region", SPARE)
    cluster.kill(EUROPE)
    update("--remove-region", EUROPE)
    cluster.start(EUROPE)
    time.sleep(5)
    assert is_current(cluster, SPARE) and not is_current(cluster, EUROPE)
    cure(cluster, "region_not_member", yes=stays_outside, leaves=["replicas_differ"],  # a removed region keeps its copies
         **({} if stays_outside else {"decide": lambda node: update("--add-region", EUROPE)}))
    eventually(lambda: is_current(cluster, EUROPE))


def test_a_regions_only_node_is_cloned():
    with Cluster([EAST, WEST]) as cluster, clone(cluster.start(), WEST) as start_clone:
        expect_stop(start_clone())
        cure(cluster, "node_cloned", stop_duplicate=lambda node: None)


@pytest.mark.parametrize("prefix", ["app/", ""])
def test_a_failover_would_change_a_users_access(prefix):
    with Cluster() as cluster:
        Site(cluster.start().wait_idle()).user(deny("secretsmanager:PutSecretValue", Condition=only_in(WEST)))
        groups.create(cluster, prefix=prefix, options=AUTOMATIC)
        cure(cluster, "group_failover_affects_callers")
        assert groups.show(cluster, EAST)["fixed_regions"]


def test_protect_was_interrupted():
    with Cluster() as cluster:
        cluster.start().wait_idle().client(WEST).create_secret(Name=NAME, SecretString="first")
        first, *_ = json.loads(groups.run(cluster, EAST, "protect", "--dry-run", "--json").stdout)["steps"]
        groups.command(cluster, EAST, *first)
        cure(cluster, "group_gathering")
        cluster.kill(WEST)
        write(cluster, EUROPE)
