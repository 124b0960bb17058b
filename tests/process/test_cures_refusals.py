"""The cures of refusals. Each test types a command that is refused, and overcome() then does only what the refusals say."""
import functools
import json
import re
import subprocess
import time

import pytest

import cures
import groups
import witness
from cluster import BINARY, DOOR_OFFSETS, REGIONS, Cluster, eventually
from cure_tests import overcome, restart, run
from groups import EAST, EUROPE, GROUP, WEST
from key_boundaries import Site, allow
from releases import release_binary
from runbook import region_command
from test_cures_groups import MAJORITY, NAME, SPARE, some_regions, write  # noqa: F401 (some_regions is the fixture `start`)

pytestmark = [pytest.mark.simulated, pytest.mark.only_simulated, pytest.mark.usefixtures("fresh_hosts")]
UPDATE, TENANT = ("failover-group", "update", GROUP), "444455556666"


@pytest.fixture(autouse=True, params=[False, True], ids=["socket", "signed"])
def each_protocol(request, monkeypatch):
    """The socket and the API write their errors in different formats, and both must have the cure."""
    monkeypatch.setattr("cure_tests.run", functools.partial(run, is_signed=request.param))


def test_the_primary_is_removed(start):
    cluster = start(MAJORITY)
    overcome(cluster, ["region_in_group", "needs_other_primary"], WEST, "region", "remove", EAST, "--force")
    assert set(groups.states(cluster, WEST)) == {WEST, EUROPE}
    write(cluster, EUROPE)


@pytest.mark.parametrize("options", [(), MAJORITY], ids=["acks 1", "majority"])
def test_the_lost_primary_is_removed(start, options):
    cluster = start(options)
    cluster.kill(EAST)
    if options:
        overcome(cluster, ["primary_silent"], WEST, *UPDATE, "--remove-region", EAST)
    else:
        overcome(cluster, ["primary_silent", "may_lose_changes"], WEST, *UPDATE, "--remove-region", EAST)
    assert set(groups.states(cluster, WEST)) == {WEST, EUROPE}
    write(cluster, EUROPE)


def test_a_group_is_deleted_without_its_primary(start):
    cluster = start(MAJORITY)
    cluster.kill(EAST)
    overcome(cluster, ["primary_silent"], EUROPE, "failover-group", "delete", GROUP)
    assert cluster.client(WEST).get_secret_value(SecretId=NAME)["SecretString"] == "first"


def test_a_switchover_away_from_a_lost_primary(start):
    cluster = start(MAJORITY)
    cluster.kill(EAST)
    overcome(cluster, ["primary_silent"], WEST, "switchover", "--to", EUROPE, "--group", GROUP)
    assert groups.show(cluster, WEST)["primary"] == EUROPE


def test_a_failover_without_a_majority(start):
    cluster = start(MAJORITY)
    cluster.kill(EAST)
    cluster.kill(EUROPE)
    overcome(cluster, ["may_lose_changes"], WEST, "failover", "--to", WEST, "--group", GROUP)
    assert groups.show(cluster, WEST)["primary"] == WEST


def test_the_group_and_the_identities_fail_over(start):
    cluster = start(())
    cluster.kill(EAST)
    overcome(cluster, ["may_lose_changes", "may_lose_changes"], WEST, "failover", "--to", WEST)
    write(cluster, WEST)
    cluster.client(WEST, service="iam", retries=3).create_user(UserName="later")


def test_a_failover_over_a_paused_link(start):
    cluster = start(())
    region_command(cluster, EAST, "pause", WEST)
    write(cluster, EAST)
    time.sleep(8)
    overcome(cluster, ["replication_paused"], WEST, "failover", "--to", WEST, "--group", GROUP)
    assert cluster.client(WEST).get_secret_value(SecretId=NAME)["SecretString"] == "later"


def test_one_of_two_members_is_removed(start):
    cluster = start((), (EAST, WEST))
    overcome(cluster, ["last_two_members"], EAST, *UPDATE, "--remove-region", WEST)
    eventually(lambda: groups.command(cluster, EAST, "failover-group", "list")["groups"] == [], every=0.5)


def test_one_of_two_peers_is_removed(start):
    cluster = start((), (EAST, WEST))
    overcome(cluster, ["region_in_pair"], EAST, "region", "remove", WEST, "--force")
    write(cluster, EAST)


def test_the_witness_is_removed():
    with witness.deployment(has_faults=False) as cluster:
        groups.command(cluster, EAST, *UPDATE, "--no-automatic")
        overcome(cluster, ["region_in_group"], EAST, "region", "remove", witness.WITNESS)
        assert groups.show(cluster, EAST)["witnesses"] == []


def test_former_keys_are_asked_for_in_another_member(start):
    cluster = start(MAJORITY)
    overcome(cluster, ["needs_other_primary"], WEST, *UPDATE, "--former-keys")
    assert groups.show(cluster, EAST)["primary"] == WEST


def test_the_upgrade_is_not_finished():
    with Cluster() as cluster:
        cluster.binaries = dict.fromkeys(cluster.regions, release_binary("0.3.0"))
        cluster.start()
        for region in REGIONS:
            del cluster.binaries[region]
            restart(cluster, region)
        overcome(cluster.wait_idle(), ["level_too_low", "level_too_low", "level_too_low"], EAST, "protect")
        assert groups.wait_settled(cluster, EAST, "all")["automatic"]


def test_protect_would_let_a_user_in():
    with Cluster() as cluster:
        Site(cluster.start()).user(allow("secretsmanager:*", f"arn:aws:secretsmanager:{EAST}:*"), allow("kms:*"))
        for region in (WEST, EUROPE):
            key = cluster.client(region, service="kms").create_key()["KeyMetadata"]["KeyId"]
            cluster.client(region).create_secret(Name=f"{region}/db", SecretString=region, KmsKeyId=key)
        overcome(cluster, ["access_would_grow"], WEST, "protect")
        groups.wait_settled(cluster, EAST, "all")
        assert [cluster.client(EAST).get_secret_value(SecretId=f"{region}/db")["SecretString"] for region in (WEST, EUROPE)] == [WEST, EUROPE]


def test_protect_replaces_a_group_with_a_kept_name(start):
    cluster = start(MAJORITY, others=[SPARE])
    groups.create(cluster, "ops", "ops/", (EAST, WEST, SPARE), MAJORITY)
    groups.command(cluster, EAST, *UPDATE, "--remove-region", EUROPE)
    groups.command(cluster, EAST, "failover-group", "update", "ops", "--remove-region", SPARE)
    overcome(cluster, ["name_kept"], EAST, "protect", "--without", EUROPE, "--without", SPARE)
    assert len(groups.command(cluster, EAST, "failover-group", "list")["groups"]) == 1


def test_a_user_of_a_new_account():
    """The refusal comes from the home of the identities, through a node that is not the leader."""
    with Cluster([EAST, WEST], nodes=3) as cluster:
        cluster.start()
        for number, node in enumerate(cluster.nodes_of(WEST)):
            overcome(cluster, ["no_account"], node, "user", "create", "bob", "--account", int(TENANT) + number)


def test_only_a_program_that_asks_gets_json():
    with Cluster([EAST]) as cluster:
        words = ["user", "create", "bob", "--account", TENANT]
        refusal = cures.refusal_in(run(cluster.start(), EAST, words))
        plain = subprocess.run([BINARY, *words, "--config", cluster.config(EAST)], capture_output=True, text=True)
        assert plain.stderr == f"redoubt: {refusal['reason']}\n" and plain.stderr.endswith(f": redoubt account create {TENANT}\n")
        assert refusal["cure"]["question"] == "is_wanted" and [step["answer"] for step in refusal["cure"]["steps"]] == ["yes", "yes"]
        wrong = run(cluster, EAST, ["user", "create", '--no"such'])
        assert wrong.returncode == 2 and list(json.loads(wrong.stderr)) == ["reason"]


def test_a_machine_is_invited_again(tmp_path):
    with Cluster([EAST]) as cluster:
        invite = ["machine", "invite", "web-1", "--role", "web", "--secret", "app/*", "--endpoint", cluster.start().endpoint(EAST)]
        line = re.search(r"redoubt-machine1-[^'\s]+", run(cluster, EAST, invite).stdout)[0]
        subprocess.run([BINARY, "machine", "enrol", "--dir", tmp_path / "machine", "--start", "no"], input=line, text=True, check=True)
        assert "redoubt-machine1-" in overcome(cluster, ["machine_enrolled"], EAST, *invite).stdout


def test_a_new_machine_takes_the_name_of_a_lost_region():
    with Cluster([EAST, WEST]) as cluster:
        cluster.start().kill(WEST)
        invite = ["invite", f"{WEST}={cluster.endpoint(WEST).removeprefix('http://')}", "--ca-key", cluster.data / "ca.key"]
        assert "redoubt join" in overcome(cluster, ["region_exists"], EAST, *invite).stdout


def test_a_new_machine_takes_the_address_of_a_lost_node():
    with Cluster([EAST], nodes=3) as cluster:
        cluster.start().kill(f"{EAST}/2")
        port = cluster.port + 2 + DOOR_OFFSETS[1] - 100  # an invited node listens for peers 100 above its port
        invite = ["invite", f"127.0.0.1:{port}", "--ca-key", cluster.data / "ca.key"]
        assert "redoubt join" in overcome(cluster, ["node_exists"], EAST, *invite).stdout
