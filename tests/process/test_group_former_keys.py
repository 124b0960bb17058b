"""A group of release 0.3.0 matched keys by their aliases. After an upgrade those matches keep working, and are listed until they are confirmed."""
import pytest

import groups
from cluster import REGIONS, Cluster, eventually
from groups import EAST, EUROPE, WEST
from key_boundaries import PAIRS, Site
from releases import release_binary
from test_key_boundaries import keys_with_alias

pytestmark = pytest.mark.never_repeated("a check of access")


def test_a_group_of_release_0_3_keeps_and_lists_its_matches():
    with Cluster() as cluster:
        cluster.binaries = dict.fromkeys(REGIONS, release_binary("0.3.0"))
        former = Site(cluster.start())
        alias, keys = keys_with_alias(former)
        groups.create(cluster)

        def create(name):
            assert former.root.outcome("CreateSecret", Name=name, SecretString="x", KmsKeyId=keys[EAST]) == "ok"
            eventually(lambda: former.root.reads(name) == set(PAIRS), what=f"{name} in every member")
        create("app/matched")
        for region in REGIONS:
            cluster.stop(region)
            del cluster.binaries[region]
            cluster.start(region)
            groups.wait_settled(cluster, EAST)
            create(f"app/after-{region}")
        assert former.root.outcome("PutSecretValue", SecretId="app/matched", SecretString="later") == "ok"
        matches = groups.wait_settled(cluster, EAST)["key_matches"].split()
        assert sorted(matches) == sorted(f"{EAST}={keys[EAST].rpartition('/')[2]},{region}={alias}" for region in (WEST, EUROPE))
        assert f"Unconfirmed key match: {matches[0]}" in groups.run(cluster, EAST, "failover-group", "show", groups.GROUP).stdout
        groups.command(cluster, EAST, "failover-group", "update", groups.GROUP, "--map-key", f"{EAST}={keys[EAST]},{WEST}={alias},{EUROPE}={alias}")
        assert groups.wait_settled(cluster, EAST)["key_matches"] == ""
