"""A region looks after its backups by itself: real nodes, and a folder as the target that is away, emptied, or damaged."""
import contextlib
import json
import subprocess
import threading
import time
import urllib.request

import pytest

from backups import backup, configure, wait_safe
from cluster import BINARY, Cluster, eventually
from s3 import S3
from timing import assert_duration, within

REGION = "us-east-1"


@pytest.fixture()
def prepared():
    """Three nodes that are not started, with so short a log that a few writes are beyond it."""
    with Cluster(regions=[REGION], nodes=3) as cluster:
        cluster.target = cluster.folder / "backups"
        configure(cluster, REGION, target=cluster.target, log_interval_ms=100)
        for node in cluster.nodes_of(REGION):
            text = cluster.config(node).read_text()
            cluster.config(node).write_text(text.replace("[raft]\n", "[raft]\nlog_entries = 16\nlog_mib = 1\n"))
        yield cluster


@pytest.fixture()
def cluster(prepared):
    prepared.start()
    prepared.wait_leader(REGION)
    return prepared


def status(cluster, node=f"{REGION}/0"):
    return json.loads(backup(cluster, node, "status", "--json"))


def names(cluster, what):
    return sorted(path.name for path in (cluster.target / REGION / what).glob("*"))


def write(client, count, size=40000):
    for number in range(count):
        client.put_secret_value(SecretId="one", SecretString=f"{number} " + "x" * size)


def told(cluster, event):
    return [line for node in cluster.nodes_of(REGION) for line in cluster.log_path(node).read_text().splitlines() if f"event={event} " in line + " "]


def test_a_region_keeps_itself_backed_up(cluster):
    client = cluster.client(REGION)
    client.create_secret(Name="one", SecretString="text")
    now = wait_safe(cluster, REGION)
    assert now["backups"] == 1 and now["log_lag_ms"] == 0
    said = backup(cluster, f"{REGION}/1", "create")
    assert str(cluster.target) in said and "1 secret." in said
    eventually(lambda: status(cluster)["backups"] == 2)
    assert len(names(cluster, "log")) == 1

    # Proven at once the first time; the scratch folder is gone afterwards.
    proven = eventually(lambda: (now := status(cluster)).get("proven_ms") and now)
    assert proven["proven"] in names(cluster, "backups") and "proof_error" not in proven
    leader = cluster.leader(REGION)
    assert not (cluster.node_data(leader) / "backup-proof").exists()
    assert cluster.metric(leader, "redoubt_backup_last_proof_timestamp_seconds") == pytest.approx(proven["proven_ms"] / 1000)
    assert cluster.metric(leader, "redoubt_backup_last_success_timestamp_seconds") > time.time() - 600
    assert_duration(cluster.metric(leader, "redoubt_backup_log_lag_seconds"), 5, "sending the log")
    with urllib.request.urlopen(cluster.metrics_endpoint(leader) + "/status", timeout=5) as answer:
        assert json.load(answer)["backup"]["proven_ms"] == proven["proven_ms"]
    said = subprocess.run([cluster.binary(leader), "region", "status", "--config", str(cluster.config(leader))], check=True, timeout=60,
                          capture_output=True, text=True).stdout
    assert "backup: log up to date, last backup" in said


def test_another_target_is_the_asked_nodes(cluster):
    elsewhere = cluster.folder / "elsewhere"
    taken = json.loads(backup(cluster, f"{REGION}/2", "create", "--to", elsewhere, "--json"))
    assert taken["target"] == str(elsewhere) and [path.name for path in (elsewhere / REGION / "backups").iterdir()] == [taken["backup"]]
    error = backup(cluster, f"{REGION}/2", "create", "--to", "ftp://there", fails=True)
    assert "ftp://there" in error
    (cluster.folder / "file").write_text("")
    error = backup(cluster, f"{REGION}/2", "create", "--to", cluster.folder / "file", fails=True)
    assert str(cluster.folder / "file") in error


def test_another_target_is_refused_through_an_endpoint(cluster):
    done = subprocess.run([BINARY, "backup", "create", "--to", cluster.folder / "ignored", "--endpoint", cluster.endpoint(REGION)],
                          env={**cluster.environment(), "AWS_REGION": REGION}, capture_output=True, text=True)
    assert done.returncode != 0 and "--to does not work through the endpoint" in done.stderr, done


def test_a_target_that_is_away_costs_no_moment(cluster):
    """What the region writes meanwhile is many times what its log keeps for itself."""
    client = cluster.client(REGION)
    client.create_secret(Name="one", SecretString="text")
    wait_safe(cluster, REGION)
    series = names(cluster, "log")
    away = cluster.folder / "away"
    cluster.target.rename(away)
    cluster.target.write_text("no folder")
    write(client, 200)
    now = status(cluster)
    assert now["log_entries"] >= 100 and now["log_lag_ms"] > 0 and str(cluster.target) in now["log_error"]
    assert len(told(cluster, "backup.log_failed")) == 1
    cluster.target.unlink()
    away.rename(cluster.target)
    wait_safe(cluster, REGION)
    assert names(cluster, "log") == series and not told(cluster, "backup.lost")


def test_leaders_follow_each_other_under_load(cluster):
    client = cluster.client(REGION, retries=20)
    client.create_secret(Name="one", SecretString="text")
    wait_safe(cluster, REGION)
    series, taken = names(cluster, "log"), names(cluster, "backups")
    is_over = threading.Event()

    def load():
        while not is_over.is_set():
            write(client, 5, 2000)
    writer = threading.Thread(target=load)
    writer.start()
    try:
        for _ in range(3):
            leader = cluster.wait_leader(REGION)
            cluster.kill(leader)
            cluster.wait_leader(REGION, other_than=leader)
            cluster.start(leader)
            time.sleep(1)
    finally:
        is_over.set()
        writer.join()
    wait_safe(cluster, REGION)
    assert names(cluster, "log") == series and names(cluster, "backups") == taken


def test_an_emptied_target_begins_anew(cluster):
    cluster.client(REGION).create_secret(Name="one", SecretString="text")
    wait_safe(cluster, REGION)
    series = names(cluster, "log")
    for path in list((cluster.target / REGION).iterdir()):
        # The server goes on writing. Moving a folder is one step, and only an unfinished file can vanish before it is moved.
        with contextlib.suppress(FileNotFoundError):
            path.rename(cluster.folder / f"removed-{path.name}")
    said = backup(cluster, f"{REGION}/0", "create")  # the server would look within a minute
    assert "1 secret." in said
    eventually(lambda: told(cluster, "backup.lost"))
    eventually(lambda: names(cluster, "log")[-1:] > series[-1:], what="another series")
    eventually(lambda: status(cluster)["backups"] == 2, what="a backup with it")
    wait_safe(cluster, REGION)


def test_much_log_makes_the_next_backup_due(cluster):
    client = cluster.client(REGION)
    client.create_secret(Name="one", SecretString="text")
    assert wait_safe(cluster, REGION)["backups"] == 1
    write(client, 20)  # several pieces
    wait_safe(cluster, REGION)
    cluster.stop(REGION)
    last = max((cluster.target / REGION / "log").glob("*/*"))
    for number in range(2048):  # as if the same leader had sent so many
        last.with_name(f"{last.name.partition('-')[0]}-{number:08x}").write_bytes(b"")
    cluster.start()
    eventually(lambda: status(cluster)["backups"] == 2, what="the next backup")


def test_a_damaged_backup_is_found_and_replaced(prepared):
    configure(prepared, REGION, target=prepared.target, log_interval_ms=100, verify_interval=1)
    prepared.start()
    prepared.client(REGION).create_secret(Name="one", SecretString="text")
    eventually(lambda: status(prepared).get("proven_ms"))
    for page in (prepared.target / REGION / "state").glob("*/rows-*"):
        data = bytearray(page.read_bytes())
        data[-1] ^= 1
        page.write_bytes(data)
    eventually(lambda: told(prepared, "backup.proof_failed"))
    eventually(lambda: status(prepared)["backups"] >= 2, what="another backup")
    eventually(lambda: "proof_error" not in status(prepared), what="a proof of it")


@pytest.mark.slow
def test_a_silent_bucket_is_in_nobodys_way(prepared):
    """A server that takes connections and says nothing: clients do not notice, a stop is quick, and what was written arrives later."""
    with S3() as server:
        server.make_bucket("backups")
        configure(prepared, REGION, target=server.place("backups"), credentials=server.credentials, log_interval_ms=100)
        prepared.start()
        client = prepared.client(REGION, retries=5)
        client.create_secret(Name="one", SecretString="text")
        wait_safe(prepared, REGION)
        server.pause()
        write(client, 50)
        with within(5, "20 writes"):
            write(client, 20, 100)
        assert status(prepared)["log_entries"] > 0
        with within(5, "the stop"):
            prepared.stop(prepared.leader(REGION))
        server.resume()
        wait_safe(prepared, REGION)
        assert len({name.split("/")[2] for name in server.names("backups", f"{REGION}/log/")}) == 1


def test_a_wrong_target_is_told_at_the_start(prepared):
    configure(prepared, REGION, target="s3://backups", credentials=prepared.folder / "nowhere")
    done = subprocess.run([prepared.binary(REGION), "server", "--config", str(prepared.config(f"{REGION}/0"))], timeout=60, capture_output=True,
                          text=True)
    assert done.returncode == 1 and "[backup] target: " in done.stderr and "nowhere" in done.stderr


def test_a_sealed_node_says_so():
    with Cluster(regions=[REGION]) as cluster:
        cluster.target = cluster.folder / "backups"
        configure(cluster, REGION, target=cluster.target, log_interval_ms=100)
        cluster.start()
        cluster.client(REGION).create_secret(Name="one", SecretString="text")
        wait_safe(cluster, REGION)
        key(cluster, "seal")
        assert "sealed" in eventually(lambda: status(cluster, REGION).get("log_error"))
        assert "no root key" in backup(cluster, REGION, "create", fails=True)
        cluster.stop(REGION)
        cluster.start(REGION)
        wait_safe(cluster, REGION)
        assert len(names(cluster, "log")) == 1  # a region of one node keeps what was not sent


def key(cluster, verb):
    subprocess.run([cluster.binary(REGION), "key", verb, "--config", str(cluster.config(REGION))], check=True, timeout=60)
