"""The commands and the status of failover groups that acknowledge writes with a majority."""
import pytest

import groups
from cluster import REGIONS, Cluster
from groups import EAST, EUROPE, WEST, command, run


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
