"""The home of the identities follows an automatic failover. tests/unit/replication/identities/directory_takeover.c has the cases in which
it must stay."""
import groups
from administrator import records
from cluster import REGIONS, Cluster, eventually
from groups import EAST, EUROPE, WEST
from test_directory import iam, is_home, users


def test_the_home_follows_an_automatic_failover_and_the_old_home_logs_its_losses():
    with Cluster() as cluster:
        cluster.start()
        groups.create(cluster, options=("--acks", "majority", "--automatic", "--prefer", WEST))
        for name in ("kept", "deleted"):
            iam(cluster, EAST).create_user(UserName=name)
        eventually(lambda: all({"kept", "deleted"} <= users(cluster, region) for region in REGIONS), what="all regions have the users")
        cluster.pause(WEST)
        cluster.pause(EUROPE)
        try:
            iam(cluster, EAST).delete_user(UserName="deleted")
            cluster.kill(EAST)
        finally:
            cluster.resume(WEST)
            cluster.resume(EUROPE)

        home = eventually(lambda: next((region for region in (WEST, EUROPE) if is_home(cluster, region)), None), 60, every=0.1, what="a new home")
        assert groups.show(cluster, home)["primary"] == home
        cluster.client(EUROPE, service="iam", retries=5).create_user(UserName="after")
        cluster.start(EAST)
        eventually(lambda: {"kept", "deleted", "after"} <= users(cluster, EAST) and not is_home(cluster, EAST), what="the old home follows")

        [move] = [record["additionalEventData"] for record in records(cluster) if record["eventName"] == "IdentityHomeMoved"]
        assert (move["formerHome"], move["home"], move["group"], move["epoch"]) == (EAST, home, groups.GROUP, "2")
        assert "directory.automatic_move" in cluster.log_path(home).read_text()
        assert '/deleted" change="deleted"' in cluster.log_path(EAST).read_text()
