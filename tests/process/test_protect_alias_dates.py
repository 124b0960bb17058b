"""An alias has its own dates, which every member of a failover group reports alike. test_upgrade.py has the aliases of former levels."""
import time

import pytest

import groups
from cluster import REGIONS, Cluster
from groups import EAST, EUROPE, WEST
from undoing import moment, protected, undo

pytestmark = [pytest.mark.simulated, pytest.mark.only_simulated, pytest.mark.usefixtures("fresh_hosts")]
ALIAS = "alias/pay"


def kms(cluster, signed=EAST, via=None):
    return cluster.client(signed, via=via or signed, service="kms", retries=10)


def new_key(cluster, region=EAST):
    return kms(cluster, region).create_key()["KeyMetadata"]["KeyId"]


def dates(cluster, signed=EAST, vias=REGIONS, alias=ALIAS):
    """Returns the alias's two dates in seconds, on which the regions `vias` must agree. A date that is left out is None."""
    found, = {tuple(row[name].timestamp() if name in row else None for name in ("CreationDate", "LastUpdatedDate"))
              for via in vias for row in kms(cluster, signed, via).list_aliases()["Aliases"] if row["AliasName"] == alias}
    return found


def later(call, **members):
    """Makes the call after a pause, and returns its time with a tolerance."""
    time.sleep(10)
    call(AliasName=ALIAS, **members)
    return pytest.approx(time.time(), abs=3)


def test_a_regional_alias_keeps_its_dates_when_its_key_joins_a_group():
    with Cluster() as cluster:
        first, second = new_key(cluster.start().wait_idle()), new_key(cluster)
        created = later(kms(cluster).create_alias, TargetKeyId=first)
        assert dates(cluster, vias=[EAST]) == (created, created)
        updated = later(kms(cluster).update_alias, TargetKeyId=second)
        before = dates(cluster, vias=[EAST])
        assert before == (created, updated)

        cluster.client(EAST).create_secret(Name="db", SecretString="hush")
        default = kms(cluster).describe_key(KeyId="alias/aws/secretsmanager")["KeyMetadata"]["CreationDate"].timestamp()
        assert dates(cluster, vias=[EAST], alias="alias/aws/secretsmanager") == (default, default)

        own = later(kms(cluster, WEST).create_alias, TargetKeyId=new_key(cluster, WEST))
        groups.command(cluster, EAST, "protect")
        assert (dates(cluster.wait_idle()), dates(cluster, WEST)) == (before, (own, own))


def test_the_dates_outlast_a_failover_and_return_with_an_undo():
    with protected() as cluster:
        first, second = new_key(cluster), new_key(cluster)
        created = later(kms(cluster, via=WEST).create_alias, TargetKeyId=first)
        updated = later(kms(cluster, via=EUROPE).update_alias, TargetKeyId=second)
        at, before = moment(cluster), dates(cluster)
        assert before == (created, updated)

        later(kms(cluster).delete_alias)
        undo(cluster, WEST, at, ALIAS)
        assert dates(cluster) == before
        later(kms(cluster).delete_alias)
        again = later(kms(cluster).create_alias, TargetKeyId=first)
        assert dates(cluster.wait_idle()) == (again, again)
        undo(cluster, EAST, at, ALIAS)
        assert dates(cluster) == before

        cluster.kill(EAST)
        groups.wait_settled(cluster, WEST, "all", without=[EAST])
        assert dates(cluster, vias=[WEST, EUROPE]) == before
        time.sleep(30)  # the failover has ended by then
        updated = later(kms(cluster, via=WEST).update_alias, TargetKeyId=first)
        assert dates(cluster.start(EAST).wait_idle()) == (before[0], updated)
