"""The record of a deleted access key is as durable as the deletion (replication/GROUPS.md, "The identities")."""
import botocore.exceptions
import pytest

import groups
import undoing
import witness
from cluster import eventually
from groups import EAST, EUROPE, WEST
from test_directory import client, knows
from test_group_automatic import both_ways, links
from test_group_home import IDENTITIES, create_group, create_user, deployment, iam, isolate, rebuild, settle, start, take_snapshot

UNKNOWN = {"AccessKeyId": "AKIAQQQQQQQQQQQQQQQQ", "SecretAccessKey": "q" * 40}

pytestmark = [pytest.mark.simulated, pytest.mark.never_repeated("a check for withdrawn access")]


def create_key(cluster):
    create_user(cluster, EAST, "dismissed")
    return iam(cluster, EAST).create_access_key(UserName="dismissed")["AccessKey"]


def delete_key(cluster, key):
    iam(cluster, EAST).delete_access_key(UserName="dismissed", AccessKeyId=key["AccessKeyId"])


def refusal_of(cluster, region, key):
    with pytest.raises(botocore.exceptions.ClientError) as caught:
        client(cluster, "sts", region, key).get_caller_identity()
    return caught.value.response["Error"]["Code"]


def expect_final_refusal(cluster, region, key):
    """The region must be cut off. It then cannot know whether another key is new, so only a record lets it refuse `key` for good."""
    eventually(lambda: refusal_of(cluster, region, UNKNOWN) == "ServiceUnavailable", every=0.5, what=f"the doubt of {region}")
    assert refusal_of(cluster, region, key) == "InvalidClientTokenId"


def delete_through_the_witness(cluster, later_changes):
    """Returns a key that the second site has never seen. Many later changes replace the witness's chain by a new whole copy."""
    cluster.spoil(links(*both_ways((EAST, WEST)), cut=True))
    key = create_key(cluster)
    delete_key(cluster, key)
    for number in range(later_changes):
        create_user(cluster, EAST, f"user-{number}")
    return key


@pytest.mark.also_real
@pytest.mark.parametrize("later_changes", [0, 30])
def test_a_deletion_that_only_the_witness_has_stays_final_after_a_rebuild_of_the_home(later_changes):
    with witness.deployment() as cluster:
        key = delete_through_the_witness(cluster, later_changes)
        rebuild(cluster, EAST)
        create_user(cluster, WEST, "next")
        start(cluster, EAST)
        witness.wait_protected(cluster, WEST)
        cluster.spoil(links(*both_ways((EAST, WEST), (EAST, witness.WITNESS)), cut=True))
        expect_final_refusal(cluster, EAST, key)


def test_a_forced_move_to_a_member_that_has_missed_a_deletion_does_not_revive_the_key():
    """The second region gets the home's pages, but its own calls fail, so it cannot ask the home for the record."""
    with deployment(("--acks", "majority")) as cluster:
        key = create_key(cluster)
        settle(cluster, EAST)
        cluster.kill(EUROPE)
        cluster.spoil({WEST: [{"region": EAST, "to": {"cut": True}}]})
        delete_key(cluster, key)
        cluster.kill(EAST)
        cluster.kill(WEST)
        start(cluster, EUROPE)
        groups.command(cluster, EUROPE, "region", "move-home", EUROPE, "--force")
        assert knows(cluster, EUROPE, key)
        start(cluster, WEST)
        groups.wait_settled(cluster, EUROPE, IDENTITIES, without=(EAST,))
        eventually(lambda: not knows(cluster, EUROPE, key) and not knows(cluster, WEST, key), what="the end of the key")


def test_a_home_that_has_gone_back_to_before_its_group_does_not_undo_the_record():
    with deployment(None) as cluster:
        key = create_key(cluster)
        put_back = take_snapshot(cluster, EAST)
        create_group(cluster, ("--acks", "majority"))
        delete_key(cluster, key)
        cluster.wait_idle()
        cluster.kill(EAST)
        put_back()
        start(cluster, EAST)
        create_user(cluster, EAST, "next")
        cluster.wait_idle()
        isolate(cluster, WEST)
        expect_final_refusal(cluster, WEST, key)


@pytest.mark.parametrize("region, idle_s", [(EAST, 0), (WEST, 0), (WEST, 12)], ids=["the home", "a member", "an idle member"])
def test_an_undo_to_just_before_the_deletion_brings_the_key_back_active(region, idle_s):
    """In a member's log, the record comes before the deletion. Its entry has no date, or the earlier date of a deferred heartbeat."""
    with undoing.protected() as cluster:
        key = create_key(cluster)
        at = undoing.moment(cluster, idle_s)
        delete_key(cluster, key)
        cluster.wait_idle()
        name = f"access-key/{key['AccessKeyId']}"
        assert undoing.undo(cluster, region, at, name)["plan"] == {name: "recreated"}
        assert all(knows(cluster, each, key) for each in cluster.regions)
