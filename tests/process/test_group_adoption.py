"""Regions of release 0.2.0 are upgraded, and a failover group adopts their replicas without sending the values again."""
import urllib.request

import groups
from cluster import LEVEL, Cluster, eventually, wait_in_sync
from groups import EAST, EUROPE, WEST
from releases import release_binary
from runbook import status

NAMES = [f"app/{i}" for i in range(8)]
STAGES = ("AWSPREVIOUS", "AWSCURRENT")
VALUE_BYTES = 60000


def value_of(name, stage):
    return f"{name} {stage} ".ljust(VALUE_BYTES, "x")


def bytes_sent(cluster, region):
    """Returns the bytes that the east has sent to a region since it started."""
    with urllib.request.urlopen(cluster.metrics_endpoint(EAST) + "/metrics", timeout=5) as answer:
        lines = answer.read().decode().splitlines()
    return sum(int(line.split()[-1]) for line in lines if line.startswith(f'redoubt_replication_sent_bytes_total{{region="{region}"}}'))


def test_replicas_of_a_former_release_are_adopted_without_their_values():
    """Only the west has replicas. Europe needs every value, which shows that the metric counts a group's values."""
    with Cluster([EAST, WEST, EUROPE]) as cluster:
        cluster.binaries = {region: release_binary("0.2.0") for region in cluster.regions}
        cluster.start()
        east = cluster.client(EAST, retries=3)
        for name in NAMES:
            east.create_secret(Name=name, SecretString=value_of(name, STAGES[0]), AddReplicaRegions=[{"Region": WEST}])
            east.put_secret_value(SecretId=name, SecretString=value_of(name, STAGES[1]))
        for name in NAMES:
            wait_in_sync(east, name, [WEST])
        arns = [cluster.client(WEST).describe_secret(SecretId=name)["ARN"] for name in NAMES]

        for region in cluster.regions:
            cluster.stop(region)
            del cluster.binaries[region]
            cluster.start(region)
        for region in cluster.regions:
            assert status(cluster, region)["level"] == 7
            cluster.node_command(region, "raise-level")
            assert status(cluster, region)["level"] == LEVEL
        groups.create(cluster)
        groups.switchover(cluster, WEST)

        all_values = len(NAMES) * len(STAGES) * VALUE_BYTES
        sent = {region: bytes_sent(cluster, region) for region in (WEST, EUROPE)}
        print(f"{all_values} bytes of values; sent: {sent}")
        assert 0 < sent[WEST] < VALUE_BYTES and sent[EUROPE] >= all_values, sent

        west, europe = cluster.client(WEST, retries=3), cluster.client(EUROPE, retries=3)
        for name, arn in zip(NAMES, arns):
            for stage in STAGES:
                assert west.get_secret_value(SecretId=arn, VersionStage=stage)["SecretString"] == value_of(name, stage)
                assert europe.get_secret_value(SecretId=name, VersionStage=stage)["SecretString"] == value_of(name, stage)
        west.put_secret_value(SecretId=arns[0], SecretString="written in the west")
        eventually(lambda: east.get_secret_value(SecretId=NAMES[0])["SecretString"] == "written in the west", what="the write in the east")
