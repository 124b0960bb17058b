"""What a person sees of replication: every StatusMessage that the API can be brought to, with what docs/troubleshooting.md says to do about
it; `redoubt replication status`, `redoubt region status`, and the metrics."""
import json
import pathlib
import re
import shutil
import subprocess
import time

from cluster import ACCOUNT, eventually, statuses, wait_in_sync


def redoubt(cluster, node, *arguments, fails=False):
    done = subprocess.run([cluster.binary(node), *arguments, "--config", str(cluster.config(node))], text=True, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, timeout=60)
    assert (done.returncode != 0) == fails, done.stdout
    return done.stdout


def links(cluster, node, *arguments):
    answer = json.loads(redoubt(cluster, node, "replication", "status", "--json", *arguments))
    return {(row["name"], row["region"]): row for row in answer["links"]}


def regions(cluster, node):
    answer = json.loads(redoubt(cluster, node, "region", "status", "--json"))
    return {row["region"]: row for row in answer["regions"]}


def expect_failed(client, name, region, message):
    eventually(lambda: statuses(client, name)[region][0] == "Failed", what=f"the failure of {name} to {region}")
    assert statuses(client, name)[region] == ("Failed", message)


def replicate(client, name, *regions, **more):
    client.replicate_secret_to_regions(SecretId=name, AddReplicaRegions=[{"Region": region} for region in regions], **more)


# -- every message, and its cure --

def test_a_name_that_is_taken(running):
    east, west = running.client("us-east-1"), running.client("us-west-2")
    west.create_secret(Name="m/taken", SecretString="theirs")
    east.create_secret(Name="m/taken", SecretString="ours")
    replicate(east, "m/taken", "us-west-2")
    expect_failed(east, "m/taken", "us-west-2", "Replication failed: Secret name m/taken already exists in region us-west-2.")
    west.delete_secret(SecretId="m/taken", ForceDeleteWithoutRecovery=True)
    replicate(east, "m/taken", "us-west-2")
    wait_in_sync(east, "m/taken", ["us-west-2"])
    assert statuses(east, "m/taken")["us-west-2"][1] == "Replication succeeded"


def test_a_replica_of_another_region(running):
    east, west = running.client("us-east-1"), running.client("us-west-2")
    west.create_secret(Name="m/theirs", SecretString="theirs")
    replicate(west, "m/theirs", "eu-west-1")
    wait_in_sync(west, "m/theirs", ["eu-west-1"])
    east.create_secret(Name="m/theirs", SecretString="ours")
    replicate(east, "m/theirs", "eu-west-1", ForceOverwriteReplicaSecret=True)
    expect_failed(east, "m/theirs", "eu-west-1", "Replication failed: Secret name m/theirs in region eu-west-1 is a replica of a secret "
                                                 "in another region. Remove it from that secret's replication first.")
    west.remove_regions_from_replication(SecretId="m/theirs", RemoveReplicaRegions=["eu-west-1"])
    eu = running.client("eu-west-1")
    eventually(lambda: not eu.list_secrets(Filters=[{"Key": "name", "Values": ["m/theirs"]}])["SecretList"], what="the removal")
    replicate(east, "m/theirs", "eu-west-1")
    wait_in_sync(east, "m/theirs", ["eu-west-1"])


def test_a_key_that_is_missing_there(running):
    east = running.client("us-east-1")
    east.create_secret(Name="m/key", SecretString="x", AddReplicaRegions=[{"Region": "us-west-2", "KmsKeyId": "alias/none"}])
    expect_failed(east, "m/key", "us-west-2", "Replication failed: KMS key alias/none of region us-west-2 does not exist, is disabled or "
                                              "is pending deletion.")
    replicate(east, "m/key", "us-west-2")  # with the default key
    wait_in_sync(east, "m/key", ["us-west-2"])


def test_a_region_that_left_the_configuration(fresh):
    fresh.start()
    east = fresh.client("us-east-1")
    east.create_secret(Name="m/left", SecretString="x", AddReplicaRegions=[{"Region": "eu-west-1"}])
    wait_in_sync(east, "m/left", ["eu-west-1"])
    fresh.stop("us-east-1")
    config, text = fresh.config("us-east-1"), fresh.config("us-east-1").read_text()
    config.write_text(re.sub(r"(?m)^eu-west-1 = .*\n", "", text))
    fresh.start("us-east-1")
    east.put_secret_value(SecretId="m/left", SecretString="y")
    expect_failed(east, "m/left", "eu-west-1", "Replication failed: Region eu-west-1 is not part of this deployment.")
    assert not regions(fresh, "us-east-1")["eu-west-1"]["peer"]
    fresh.stop("us-east-1")
    config.write_text(text)
    fresh.start("us-east-1")
    replicate(east, "m/left", "eu-west-1")
    wait_in_sync(east, "m/left", ["eu-west-1"])
    assert fresh.client("eu-west-1").get_secret_value(SecretId="m/left")["SecretString"] == "y"


def test_a_region_that_was_made_anew(fresh):
    """Its former secrets' replicas live on elsewhere, and have the names."""
    fresh.start("us-east-1", "us-west-2")
    east, west = fresh.client("us-east-1"), fresh.client("us-west-2")
    east.create_secret(Name="m/anew", SecretString="before", AddReplicaRegions=[{"Region": "us-west-2"}])
    wait_in_sync(east, "m/anew", ["us-west-2"])
    fresh.stop("us-east-1")
    shutil.rmtree(fresh.node_data("us-east-1") / "store")
    fresh.node_command("us-east-1", "bootstrap")
    fresh.start("us-east-1")
    east.create_secret(Name="m/anew", SecretString="after", AddReplicaRegions=[{"Region": "us-west-2"}], ForceOverwriteReplicaSecret=True)
    expect_failed(east, "m/anew", "us-west-2",
                  "Replication failed: Secret name m/anew is currently replicated to us-west-2 with a different arn")
    assert west.get_secret_value(SecretId="m/anew")["SecretString"] == "before"
    west.stop_replication_to_replica(SecretId="m/anew")
    replicate(east, "m/anew", "us-west-2", ForceOverwriteReplicaSecret=True)
    wait_in_sync(east, "m/anew", ["us-west-2"])
    assert west.get_secret_value(SecretId="m/anew")["SecretString"] == "after"


def test_a_region_from_an_old_copy(fresh):
    """The replica knows more than its primary: nothing is taken back in silence."""
    fresh.start("us-east-1", "us-west-2")
    east, west = fresh.client("us-east-1"), fresh.client("us-west-2")
    east.create_secret(Name="m/copy", SecretString="v1", AddReplicaRegions=[{"Region": "us-west-2"}])
    wait_in_sync(east, "m/copy", ["us-west-2"])
    store = fresh.node_data("us-east-1") / "store"
    fresh.stop("us-east-1")
    shutil.copytree(store, fresh.folder / "copy")
    fresh.start("us-east-1")
    for value in ("v2", "v3", "v4"):
        east.put_secret_value(SecretId="m/copy", SecretString=value)
    wait_in_sync(east, "m/copy", ["us-west-2"])
    fresh.stop("us-east-1")
    shutil.rmtree(store)
    shutil.copytree(fresh.folder / "copy", store)
    fresh.start("us-east-1")
    east.put_secret_value(SecretId="m/copy", SecretString="other v2")
    expect_failed(east, "m/copy", "us-west-2",
                  "Replication failed: Region us-west-2 has a change of the secret that this region has lost. Promote the replica to keep it, "
                  "or replicate again with ForceOverwriteReplicaSecret to discard it.")
    assert west.get_secret_value(SecretId="m/copy")["SecretString"] == "v4"
    replicate(east, "m/copy", "us-west-2", ForceOverwriteReplicaSecret=True)
    wait_in_sync(east, "m/copy", ["us-west-2"])
    assert west.get_secret_value(SecretId="m/copy")["SecretString"] == "other v2"


# -- the commands and the metrics --

def test_status_of_an_outage(fresh):
    fresh.start()
    east = fresh.client("us-east-1")
    fresh.client("us-west-2").create_secret(Name="s/taken", SecretString="x")
    east.create_secret(Name="s/taken", SecretString="x", AddReplicaRegions=[{"Region": "us-west-2"}, {"Region": "eu-west-1"}])
    expect_failed(east, "s/taken", "us-west-2", "Replication failed: Secret name s/taken already exists in region us-west-2.")
    eventually(lambda: statuses(east, "s/taken")["eu-west-1"][0] == "InSync", what="the other region")
    fresh.kill("eu-west-1")
    east.create_secret(Name="s/late", SecretString="x", AddReplicaRegions=[{"Region": "eu-west-1"}])
    began = time.monotonic()

    away = eventually(lambda: (row := regions(fresh, "us-east-1")["eu-west-1"]).get("outage") and row, what="the outage")
    assert (away["outage"], away["waiting"], away["failed"]) == ("unreachable", 1, 0)
    assert "connect" in away["error"] and away["retry_ms"] <= 2000
    well = regions(fresh, "us-east-1")["us-west-2"]
    assert "outage" not in well and (well["waiting"], well["failed"], well["lag_ms"]) == (0, 1, 0)

    rows = links(fresh, "us-east-1")
    assert list(rows) == [("s/taken", "us-west-2"), ("s/late", "eu-west-1")]  # the worst first
    assert rows["s/taken", "us-west-2"]["message"].startswith("Replication failed: ")
    late = rows["s/late", "eu-west-1"]
    assert (late["status"], late["acknowledged"], late["account"]) == ("InProgress", 0, ACCOUNT) and late["revision"] > 0
    assert "connect" in late["error"] and late["retry_ms"] <= 2000
    assert set(links(fresh, "us-east-1", "--region", "eu-west-1")) == {("s/late", "eu-west-1")}
    assert {key: row["status"] for key, row in links(fresh, "us-east-1", "--secret", "s/taken").items()} == \
        {("s/taken", "eu-west-1"): "InSync", ("s/taken", "us-west-2"): "Failed"}
    shown = redoubt(fresh, "us-east-1", "replication", "status")
    assert re.search(r"s/late +eu-west-1 +InProgress +0 of [0-9]+ .*unreachable for .*connect", shown), shown
    assert re.search(r"eu-west-1 +unreachable for .* 1 +0 ", redoubt(fresh, "us-east-1", "region", "status"))
    assert "has no secret s/none" in redoubt(fresh, "us-east-1", "replication", "status", "--secret", "s/none", fails=True)
    assert "no server runs on" in redoubt(fresh, "eu-west-1", "replication", "status", fails=True)

    def metric(name, region):
        return fresh.metric("us-east-1", f'redoubt_replication_{name}{{region="{region}"}}')
    eventually(lambda: (metric("lag_seconds", "eu-west-1") or 0) >= 2, what="the lag in the metrics")
    assert metric("lag_seconds", "eu-west-1") <= time.monotonic() - began + 1
    assert (metric("waiting_entries", "eu-west-1"), metric("failed_links", "us-west-2")) == (1, 1)
    assert metric("retries_total", "eu-west-1") >= 1 and metric("sent_bytes_total", "us-west-2") > 0
    fresh.start("eu-west-1")
    wait_in_sync(east, "s/late", ["eu-west-1"])
    eventually(lambda: metric("lag_seconds", "eu-west-1") == 0, what="the end of the lag")
    assert metric("commit_to_acknowledged_seconds_sum", "eu-west-1") >= 2
    after = regions(fresh, "us-east-1")["eu-west-1"]
    assert "outage" not in after and "connect" in after["error"]  # what it was stays readable


def peak_mib(cluster, node):
    status = pathlib.Path(f"/proc/{cluster.processes[node].pid}/status").read_text()
    return int(re.search(r"VmHWM:\s+(\d+)", status)[1]) / 1024


def test_a_region_at_rest_that_is_gone(fresh):
    """Nothing waits for it, and still whoever looks sees that it is away; and that it is back, as soon as it has taken something. Many large
    values that it missed come a few at a time: at once they would take 200 MiB there."""
    fresh.start()
    fresh.kill("eu-west-1")
    away = eventually(lambda: (row := regions(fresh, "us-east-1")["eu-west-1"]).get("outage") and row, what="the outage")
    assert (away["outage"], away["waiting"]) == ("unreachable", 0)
    assert fresh.metric("us-east-1", 'redoubt_replication_outage{region="eu-west-1"}') == 1
    east = fresh.client("us-east-1")
    east.create_secret(Name="s/large", SecretString="x", AddReplicaRegions=[{"Region": "eu-west-1"}])
    for i in range(200):
        east.put_secret_value(SecretId="s/large", SecretString=f"{i:065536}")
    fresh.start("eu-west-1")
    east.create_secret(Name="s/back", SecretString="x", AddReplicaRegions=[{"Region": "eu-west-1"}])
    wait_in_sync(east, "s/back", ["eu-west-1"])
    assert "outage" not in regions(fresh, "us-east-1")["eu-west-1"]
    wait_in_sync(east, "s/large", ["eu-west-1"])
    assert fresh.client("eu-west-1").get_secret_value(SecretId="s/large")["SecretString"] == f"{199:065536}"
    assert peak_mib(fresh, "eu-west-1") < 100


def test_watch(running):
    arguments = [running.binary("us-east-1"), "region", "status", "--watch", "--json", "--config",
                 str(running.config("us-east-1"))]
    with subprocess.Popen(arguments, text=True, stdout=subprocess.PIPE) as process:
        seen = [json.loads(process.stdout.readline()) for _ in range(3)]
        process.terminate()  # an interrupt is ignored below a shell that runs the tests in the background
    assert all(answer["region"] == "us-east-1" for answer in seen)
