"""The members of a failover group hear from each other all the time. That alone sends nothing to a backup target."""
import time

import backups
import groups
from cluster import REGIONS, Cluster, eventually
from groups import EAST, WEST


def test_an_idle_protected_account_uploads_nothing_and_loses_nothing():
    with Cluster() as cluster:
        target = cluster.folder / "backups"
        target.mkdir()
        for region in REGIONS:
            backups.configure(cluster, region, target=target)
        groups.command(cluster.start(), EAST, "protect")
        client = cluster.client(EAST, retries=5)
        client.create_secret(Name="db", SecretString="first")

        def settle():
            cluster.wait_idle()
            for region in REGIONS:
                backups.wait_safe(cluster, region)
            return {path: path.stat().st_size for path in target.glob("*/log/*/*")}

        def applied():
            return [cluster.metric(region, "redoubt_raft_applied_index") for region in REGIONS]
        settle()
        time.sleep(5)  # the identities get their own group
        segments, indexes = settle(), applied()
        # An idle region commits its heartbeats only every 20 seconds (cluster/REGION.md).
        eventually(lambda: all(now >= then + 5 for now, then in zip(applied(), indexes)), 180, 0.5, "five entries of heartbeats in every region")
        assert segments and settle() == segments

        # The log has to lead from one backup to the next, although only heartbeats lie between them.
        backups.backup(cluster, WEST, "create")
        backups.wait_safe(cluster, WEST)  # The status must not report a lag of 0 while the new backup lacks those heartbeats.
        assert groups.command(cluster, WEST, "backup", "verify")["log_proven"]
        client.put_secret_value(SecretId="db", SecretString="second")
        settle()
        for region in REGIONS:
            backups.burn(cluster, region)
        for region in REGIONS:
            backups.backup(cluster, region, "restore")
        groups.wait_settled(cluster.start(), EAST, "all")
        assert {cluster.client(region, retries=5).get_secret_value(SecretId="db")["SecretString"] for region in REGIONS} == {"second"}
