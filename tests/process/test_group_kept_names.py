"""A removed member's name gives access to those whose policies name only that region (docs/reference/failover-groups.md)."""
import pytest

import groups
from cluster import REGIONS, Cluster
from groups import EAST, EUROPE, GROUP, WEST
from key_boundaries import NUMBERS, Site, allow, only_in, policy
from releases import release_binary

pytestmark = pytest.mark.never_repeated("a check of access")

IN_EUROPE = allow("secretsmanager:GetSecretValue", f"arn:aws:secretsmanager:{EUROPE}:*")


def update(cluster, *words):
    done = groups.run(cluster, EAST, "failover-group", "update", GROUP, *words)
    assert done.returncode == 0, done
    return done.stdout


def reads(user):
    """Returns true if the user gets a new value. A removed region goes on serving the values that it has."""
    value = f"value-{next(NUMBERS)}"
    assert user.site.root.outcome("PutSecretValue", SecretId="app/db", SecretString=value) == "ok"
    return user.call("GetSecretValue", EUROPE, EAST, SecretId="app/db").json.get("SecretString") == value


def test_the_command_says_who_keeps_access_and_how_to_end_it():
    with groups.deployment() as cluster:
        site = Site(cluster)
        site.secret("app/db")
        site.secret("app/shared")
        confined, by_condition = site.user(IN_EUROPE), site.user(allow("secretsmanager:*", Condition=only_in(EUROPE)))
        others = [site.user(allow("secretsmanager:*")), site.user(allow("secretsmanager:*", f"arn:aws:secretsmanager:{WEST}:*"))]
        shared = policy(allow("secretsmanager:GetSecretValue", Principal={"AWS": site.root.arn}, Condition=only_in(EUROPE)))
        assert site.root.outcome("PutResourcePolicy", SecretId="app/shared", ResourcePolicy=shared) == "ok"
        for said in (update(cluster, "--remove-region", EUROPE, "--dry-run"), update(cluster, "--remove-region", EUROPE)):
            assert all(f"{user.arn} keeps access through the name {EUROPE}, for example to app/db" in said for user in (confined, by_condition)), said
            assert not any(f"{user.arn} " in said for user in others) and f"The policy of the secret app/shared names {EUROPE}" in said
        assert reads(confined)
        update(cluster, *said.partition(f"To end that access: redoubt failover-group update {GROUP} ")[2].splitlines()[0].split())
        assert not reads(confined)


@pytest.mark.parametrize("trusts_restarts", [False, True])
def test_a_group_of_release_0_3_keeps_a_name_only_if_it_is_asked_to(trusts_restarts):
    with Cluster() as cluster:
        cluster.binaries = dict.fromkeys(REGIONS, release_binary("0.3.0"))
        groups.create(cluster.start())
        for region in REGIONS:
            cluster.stop(region)
            del cluster.binaries[region]
            cluster.start(region)
        for region in REGIONS:
            cluster.node_command(region, "raise-level")
        site = Site(cluster)
        site.secret("app/db")
        confined = site.user(IN_EUROPE)
        if trusts_restarts:
            update(cluster, "--trust-restarts")
        groups.wait_settled(cluster, EAST)
        assert reads(confined)
        said = update(cluster, "--remove-region", EUROPE)
        assert groups.show(cluster, EAST)["kept_names"] == [] and f"--keep-name {EUROPE}" in said
        assert not reads(confined)
        assert f"{confined.arn} keeps access" in update(cluster, "--keep-name", EUROPE)
        assert reads(confined)
