"""Copies in other accounts survive what replicas in regions survive: the death of a leader and of all nodes, and a region that comes back from its
backup."""
import pytest

from account_copies import EAST, associate, make_pair, owners, settled, value, versions
from backups import backup, burn, configure, wait_safe
from clients import Refused, Sdk
from cluster import Cluster, eventually

pytestmark = pytest.mark.never_repeated("a check for lost data")


@pytest.fixture(scope="module")
def cluster():
    with Cluster([EAST], nodes=3) as running:
        yield running.start()


@pytest.fixture(scope="module")
def both(cluster):
    sdk = Sdk(cluster)
    yield owners(cluster, sdk)
    sdk.close()


def put(here, primary, text):
    """Again and again, while the node that is asked comes up or looks for a leader; a value that is there already is no change."""
    def try_it():
        try:
            return here.secretsmanager("PutSecretValue", SecretId=primary, SecretString=text, ClientRequestToken=f"{text:0>32}")
        except Refused:
            return None
    assert eventually(try_it, what=f"the value {text}")


def is_the_same(here, there, primary, copy):
    def agree():
        try:
            return settled(here, there, primary, copy)
        except Refused:
            return None
    assert eventually(agree, what="the copy") == "Replication succeeded"
    assert versions(there, copy) == versions(here, primary) and value(there, copy) == value(here, primary)


def test_leaders_die(cluster, both):
    here, there = both
    primary, copy = make_pair(here, there, "leaders")
    associate(here, primary, copy)
    for number in range(4):
        put(here, primary, str(number))
        leader = cluster.wait_leader(EAST)
        cluster.kill(leader)
        cluster.start(leader, wait=False)
    is_the_same(here, there, primary, copy)
    assert value(there, copy) == "3"


def test_all_nodes_die(cluster, both):
    here, there = both
    primary, copy = make_pair(here, there, "all")
    associate(here, primary, copy)
    put(here, primary, "last")
    cluster.kill(EAST)
    cluster.start()
    is_the_same(here, there, primary, copy)
    assert value(there, copy) == "last"


def test_a_region_comes_back_from_its_backup(tmp_path):
    with Cluster([EAST]) as cluster:
        configure(cluster, EAST, target=tmp_path / "backups")
        cluster.start()
        sdk = Sdk(cluster)
        here, there = owners(cluster, sdk)
        primary, copy = make_pair(here, there, "burnt")
        associate(here, primary, copy)
        put(here, primary, "before")
        wait_safe(cluster, EAST)
        burn(cluster, EAST)
        backup(cluster, cluster.node(EAST), "restore")
        cluster.start()
        is_the_same(here, there, primary, copy)
        put(here, primary, "after")
        is_the_same(here, there, primary, copy)
        assert value(there, copy) == "after"
        sdk.close()
