"""The commands and the status of failover groups that acknowledge writes with a majority."""
import json
import pathlib
import re

import pytest
from botocore.exceptions import ClientError

import groups
from cluster import REGIONS, Cluster, eventually
from golden import Folder
from groups import EAST, EUROPE, WEST, command, run
from test_status import expect, status

MAJORITY = ("--acks", "majority")


@pytest.fixture(scope="module")
def cluster():
    with Cluster() as running:
        yield running.start()


def refusal(cluster, region, *words):
    done = run(cluster, region, *words)
    assert done.returncode == 1, done
    return done.stdout + done.stderr


def options(group):
    return group["acks"], group["automatic"], group["preferred"], group["reads"]


def test_an_update_keeps_the_options_that_it_does_not_name(cluster):
    create = ("failover-group", "create", "kept", "--prefix", "kept/", "--regions")
    update = ("failover-group", "update", "kept")
    assert "at least three members" in refusal(cluster, EAST, *create, f"{EAST},{WEST}", "--acks", "majority", "--automatic")
    assert options(groups.create(cluster, "kept", "kept/")) == ("1", False, [], "local")
    assert "--automatic needs --acks majority" in refusal(cluster, WEST, *update, "--automatic")

    done = run(cluster, WEST, *update, "--acks", "majority", "--automatic", "--prefer", f"{EUROPE},{WEST}")
    assert done.returncode == 0 and "A majority of the members has this change" in done.stdout, done
    command(cluster, EUROPE, *update, "--reads", "linearizable")
    assert options(groups.wait_settled(cluster, WEST, "kept")) == ("majority", True, [EUROPE, WEST], "linearizable")
    assert all(options(command(cluster, region, "failover-group", "list")["groups"][0])[0] == "majority" for region in REGIONS)
    shown = run(cluster, EAST, "failover-group", "show", "kept").stdout
    assert f"--acks majority --automatic --prefer {EUROPE},{WEST} --reads linearizable." in shown

    assert "--no-automatic" in refusal(cluster, EAST, *update, "--remove-region", EUROPE)
    done = run(cluster, EAST, *update, "--acks", "1")
    assert "Automatic failover is now off" in done.stdout and "Reads are now local" in done.stdout, done
    assert options(command(cluster, EAST, *update, "--remove-region", EUROPE)) == ("1", False, [WEST], "local")
    assert options(command(cluster, EAST, *update, "--prefer", "none")) == ("1", False, [], "local")
    command(cluster, EAST, "failover-group", "delete", "kept")


def test_every_node_turns_an_option_off():
    with Cluster(nodes=3) as cluster:
        groups.create(cluster.start(), options=(*MAJORITY, "--automatic"))
        follower = cluster.followers(EAST)[0]
        for option in ("--no-automatic", "--no-trust-restarts"):
            command(cluster, follower, "failover-group", "update", "apps", option)
        group = groups.wait_settled(cluster, EAST)
        assert (group["automatic"], group["trusts_restarts"]) == (False, False)


def majority_row(cluster, region):
    """Returns the cells of the group's row in the table of majorities, after its name."""
    return re.split(r"  +", re.search(r"\n\nFAILOVER GROUP +ACKS.*\napps +(.*)", status(cluster, region).stdout)[1].strip())


def write(cluster, region, value):
    cluster.client(region, retries=3).put_secret_value(SecretId="app/db", SecretString=value)


def read(cluster, region):
    return cluster.client(region, retries=3).get_secret_value(SecretId="app/db")["SecretString"]


def test_moves_with_a_majority_lose_nothing():
    with Cluster() as cluster:
        groups.create(cluster.start(), options=MAJORITY)
        groups.distrust_restarts(cluster)
        cluster.client(EAST).create_secret(Name="app/db", SecretString="first")
        moved = groups.switchover(cluster, WEST, at=EUROPE)
        assert (moved["method"], moved["is_moved"], moved["may_lose_changes"]) == ("switchover", True, False)
        groups.wait_settled(cluster, WEST)
        eventually(lambda: majority_row(cluster, EAST) == ["majority", "yes", "yes", "manual", "switchover"], every=0.1)
        assert cluster.metric(WEST, "redoubt_failover_group_spare_members") == 1

        write(cluster, WEST, "acknowledged")
        cluster.kill(WEST)
        done = run(cluster, EAST, "failover", "--to", EUROPE, "--group", "apps")
        assert done.returncode == 0 and "no acknowledged write is lost" in done.stdout and "missing" not in done.stdout, done
        assert read(cluster, EUROPE) == "acknowledged"
        assert majority_row(cluster, EAST) == ["majority", "yes", "no", "manual", "failover"]
        shown = run(cluster, EAST, "failover-group", "show", "apps").stdout
        assert f"{EUROPE} took over from {WEST} in a failover." in shown and "the loss of another region can stop writes" in shown

        # A region that restarts while another one is down does not count.
        cluster.stop(EAST)
        cluster.start(EAST)
        expect(cluster, (WEST, "region_down"), (EUROPE, "group_no_majority"), node=EUROPE)
        assert groups.states(cluster, EUROPE)[EAST] == "recovering" and not groups.show(cluster, EUROPE)["has_majority"]
        assert "A majority is 2 of the 3 members, and 1 is available" in refusal(cluster, EUROPE, "switchover", "--to", EAST, "--group", "apps")
        forced = groups.failover(cluster, EAST, at=EUROPE)
        assert forced["is_moved"] and forced["may_lose_changes"] and "--acks 1" in forced["note"]
        assert read(cluster, EAST) == "acknowledged"


def test_one_of_two_members_goes_on_as_the_status_says():
    def follow_advice(region, kind):
        def find():
            return next((row["cure"] for row in json.loads(status(cluster, region, "--json").stdout)["problems"] if row["kind"] == kind), None)
        done = [run(cluster, region, *step["command"].split()[1:]) for step in eventually(find, every=0.1)["steps"] if step["answer"] == "no"]
        assert all(one.returncode == 0 for one in done), done
        return "".join(one.stdout for one in done)

    with Cluster([EAST, WEST]) as cluster:
        groups.create(cluster.start(), options=MAJORITY)
        cluster.client(EAST).create_secret(Name="app/db", SecretString="acknowledged")
        cluster.kill(EAST)
        assert "--group apps --accept-data-loss" in refusal(cluster, WEST, "failover", "--to", WEST, "--group", "apps")
        assert "Only writes that were never acknowledged may be missing" in follow_advice(WEST, "group_no_primary")
        assert read(cluster, WEST) == "acknowledged"
        write(cluster, WEST, "alone")
        assert "writes would stop" in refusal(cluster, WEST, "failover-group", "update", "apps", *MAJORITY)

        cluster.start(EAST)
        command(cluster, WEST, "failover-group", "update", "apps", *MAJORITY)
        assert read(cluster, EAST) == "alone"
        cluster.kill(EAST)
        follow_advice(WEST, "group_no_majority")
        write(cluster, WEST, "alone again")


def test_the_status_names_a_secret_that_is_not_acknowledged(cluster):
    groups.create(cluster, "keyed", "keyed/", options=MAJORITY)
    groups.distrust_restarts(cluster, "keyed")
    key = groups.create_key_enabled_only_in(cluster, EAST)
    with pytest.raises(ClientError):
        cluster.client(EAST).create_secret(Name="keyed/db", SecretString="value", KmsKeyId=key)
    expect(cluster, (EAST, "group_secrets_failed"))
    assert "Writes to a secret that no majority can store are not acknowledged" in status(cluster, WEST).stdout
    assert groups.show(cluster, WEST, "keyed")["spare_members"] == 0

    # The secret also keeps a restarted member from recovering, until the advice is followed.
    cluster.stop(WEST)
    cluster.start(WEST)
    eventually(lambda: "It counts again only when it can store every secret" in status(cluster, EAST).stdout, every=0.1)
    cluster.client(EAST, retries=3).delete_secret(SecretId="keyed/db", ForceDeleteWithoutRecovery=True)
    expect(cluster)


@pytest.mark.slow
def test_a_candidate_that_reaches_no_majority_ends_the_command():
    """The command reaches both surviving members, but they do not replicate to each other."""
    with Cluster() as cluster:
        groups.create(cluster.start(), options=MAJORITY)
        for region, other in ((WEST, EUROPE), (EUROPE, WEST)):
            assert run(cluster, region, "region", "pause", other).returncode == 0
        cluster.kill(EAST)
        failover = ("failover", "--to", WEST, "--group", "apps")
        assert f"has not moved, and takes no writes. {WEST} gets no answer from a majority" in refusal(cluster, WEST, *failover)
        assert majority_row(cluster, WEST)[:2] == ["majority", "no"]
        assert "--group apps --accept-data-loss" in refusal(cluster, WEST, *failover)
        assert groups.failover(cluster, WEST)["may_lose_changes"]
        assert "Writes need a majority" in run(cluster, WEST, *failover).stdout


@pytest.mark.slow
def test_every_member_needs_the_level():
    with Folder(pathlib.Path(__file__).parents[1] / "golden" / "level_9" / "dev.tar.xz") as folder:
        first, second = folder.start().regions
        update = ("failover-group", "update", "golden", *MAJORITY)
        create = ("failover-group", "create", "new", "--prefix", "new/", "--regions", f"{first},{second}", *MAJORITY)
        groups.wait_settled(folder, second, "golden")
        eventually(lambda: run(folder, first, "node", "raise-level").returncode == 0, every=0.1)
        for words in (update, create):
            eventually(lambda: f"{second} is below level 10" in refusal(folder, first, *words), every=0.1)
        eventually(lambda: run(folder, second, "node", "raise-level").returncode == 0, every=0.1)
        assert command(folder, first, *update)["acks"] == "majority"


@pytest.mark.slow
def test_a_removal_succeeds_only_when_the_remaining_members_have_the_writes():
    with Cluster() as cluster:
        cluster.start()
        groups.create(cluster, options=MAJORITY)
        update = ("failover-group", "update", groups.GROUP)
        cluster.stop(WEST)
        cluster.client(EAST).create_secret(Name="app/db", SecretString="confirmed by the member that leaves")
        assert "A failover could still lose them" in refusal(cluster, EAST, *update, "--remove-region", EUROPE)

        cluster.start(WEST)
        command(cluster, EAST, *update, *MAJORITY)
        assert cluster.client(WEST).get_secret_value(SecretId="app/db")["SecretString"] == "confirmed by the member that leaves"
