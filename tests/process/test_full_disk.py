"""Disks that another program fills to the last byte: nothing aborts, messages name the disk, and reads and deletions go on.
Each data folder is a small tmpfs in a mount namespace of this process."""
import ctypes
import errno
import os
import pathlib
import subprocess
from collections.abc import Iterator

import botocore.exceptions
import pytest

from backups import backup, configure, wait_safe
from cluster import BINARY, Cluster, eventually
from machine import lacks
from runbook import REGION, Load, assert_same_on, members, region
from test_runbooks_machines import RESERVE_MIB, Disks, delete

NEW_MOUNTS = 0x20000  # CLONE_NEWNS
MIB = 1 << 20
EMERGENCY = RESERVE_MIB * MIB // 2


@pytest.fixture(scope="module", autouse=True)
def own_mounts() -> None:
    if ctypes.CDLL(None).unshare(NEW_MOUNTS) != 0:
        lacks("a mount namespace")
    subprocess.run(["mount", "--make-rprivate", "/"], check=True, timeout=30)


@pytest.fixture
def one() -> Iterator[Cluster]:
    with Cluster(regions=[REGION]) as cluster, Disks(cluster, [REGION]):
        subprocess.run(["mount", "-o", "remount,size=320m", str(cluster.node_data(REGION))], check=True, timeout=30)
        yield cluster


def fill(cluster: Cluster, leave: int = 0) -> None:
    """Takes all free space but `leave` bytes."""
    with open(cluster.node_data(REGION) / "filler", "ab") as file:
        while (disk := os.fstatvfs(file.fileno())).f_bavail * disk.f_frsize > leave:
            try:
                os.posix_fallocate(file.fileno(), os.fstat(file.fileno()).st_size, disk.f_bavail * disk.f_frsize - leave)
            except OSError as error:
                assert error.errno == errno.ENOSPC  # the server has written meanwhile


def empty(cluster: Cluster) -> None:
    (cluster.node_data(REGION) / "filler").unlink()


def wait_held(cluster: Cluster, size: int) -> None:
    eventually(lambda: cluster.metric(REGION, "redoubt_disk_emergency_bytes") == size, what=f"{size} bytes of emergency space")


def status_text(cluster: Cluster) -> str:
    return subprocess.run([BINARY, "status", "--config", str(cluster.config(REGION))], capture_output=True, text=True, timeout=60).stdout


def names_the_disk(cluster: Cluster) -> str:
    return f"the disk mounted at {cluster.node_data(REGION).resolve()} is full"


def take_preallocation(store: pathlib.Path) -> None:
    """RocksDB allocates its write-ahead log in advance. Without that, the next write meets the full disk."""
    for log in store.glob("*.log"):
        os.truncate(log, log.stat().st_size)


def test_reads_and_deletions_go_on(one):
    client = one.start().client(REGION)
    for name in ("kept", "old", "older"):
        client.create_secret(Name=name, SecretString=name)
    wait_held(one, EMERGENCY)
    fill(one)
    eventually(lambda: one.metric(REGION, "redoubt_disk_full") == 1)
    with pytest.raises(botocore.exceptions.ClientError, match="not enough disk space"):
        client.put_secret_value(SecretId="kept", SecretString="refused")
    take_preallocation(one.node_data(REGION) / "store")
    for name in ("old", "older"):
        fill(one)  # the other program also takes what the node frees
        delete(one, REGION, name)
    assert one.metric(REGION, "redoubt_disk_emergency_bytes") == EMERGENCY * 6 // 8
    assert "accepts no writes. Only 24 of its 32 MiB of emergency space" in status_text(one)

    # The audit file has space of its own, also after logrotate.
    fill(one)
    trail = one.node_data(REGION) / "audit" / "events.log"
    size = trail.stat().st_size
    for _ in range(50):
        assert client.get_secret_value(SecretId="kept")["SecretString"] == "kept"
    assert trail.stat().st_size > size + 4 * 4096
    rotated = trail.rename(trail.with_name("rotated"))
    assert client.get_secret_value(SecretId="kept")["SecretString"] == "kept"
    assert rotated.stat().st_blocks * 512 < MIB and one.metric(REGION, "redoubt_audit_reserved_bytes") > 8 * MIB

    # When that space is used up, the trail gets emergency space.
    os.truncate(trail, trail.stat().st_size)
    fill(one)
    for _ in range(20):
        assert one.client(REGION, retries=5).get_secret_value(SecretId="kept")["SecretString"] == "kept"
    assert one.metric(REGION, "redoubt_disk_emergency_bytes") < EMERGENCY * 6 // 8

    empty(one)
    wait_held(one, EMERGENCY)
    assert one.metric(REGION, "redoubt_disk_emergency_target_bytes") == EMERGENCY
    eventually(lambda: one.metric(REGION, "redoubt_disk_full") == 0)
    client.put_secret_value(SecretId="kept", SecretString="again")
    assert "disk" not in status_text(one)
    one.stop(REGION)


def test_a_node_starts_on_a_full_disk(one):
    client = one.start().client(REGION)
    for name in ("kept", "old"):
        client.create_secret(Name=name, SecretString=name)
    wait_held(one, EMERGENCY)
    one.kill(REGION)
    fill(one)
    one.start()
    delete(one, REGION, "old")
    one.stop(REGION)
    fill(one)  # a second time, before the emergency space has come back
    assert one.start().client(REGION).get_secret_value(SecretId="kept")["SecretString"] == "kept"
    one.stop(REGION)


def test_a_start_without_emergency_space_names_the_disk(one):
    fill(one)
    for environment, status in (({}, 1), ({"INVOCATION_ID": "1"}, os.EX_TEMPFAIL)):  # systemd tries again
        done = subprocess.run(one.command(REGION), env=environment, capture_output=True, text=True, timeout=60)
        assert done.returncode == status and names_the_disk(one) in done.stderr, done


def write_large(cluster: Cluster, count: int, prefix: str = "large") -> None:
    client = cluster.client(REGION)
    for number in range(count):
        client.create_secret(Name=f"{prefix}/{number}", SecretBinary=os.urandom(60000))


def test_commands_name_the_disk(one):
    configure(one, REGION, target=one.folder / "backups", log_interval_ms=50, verify_interval=0)
    write_large(one.start(), 20)
    backup(one, REGION, "create")
    write_large(one, 20, prefix="only-in-the-log")
    wait_safe(one, REGION)
    one.kill(REGION)
    data = one.node_data(REGION)
    before = set(data.iterdir()) | {data / "filler"}
    # The disk fills while the log is replayed, then while the rows are loaded, then before the store is opened.
    for leave in (2000, 600, 0):
        fill(one, leave * 1024)
        assert names_the_disk(one) in backup(one, REGION, "verify", fails=True)
        assert set(data.iterdir()) == before
    assert names_the_disk(one) in one.node_command(REGION, "recover", "--force-single", "yes-i-lose-what-others-have", fails=True)
    (data / "store").rename(data / "lost")
    assert names_the_disk(one) in backup(one, REGION, "restore", fails=True)
    empty(one)
    backup(one, REGION, "restore")
    assert one.start().client(REGION).get_secret_value(SecretId="only-in-the-log/19")["SecretBinary"]


def test_a_failed_write_restarts_the_server_in_place(one):
    client = one.start().client(REGION)
    client.create_secret(Name="kept", SecretString="kept")
    # The server does not notice a full disk if the check is off, as it does not in the moment between two checks.
    one.stop(REGION)
    text = one.config(REGION).read_text()
    one.config(REGION).write_text(text.replace(f"disk_reserve_mib = {RESERVE_MIB}", "disk_reserve_mib = 0"))
    one.start().client(REGION).create_secret(Name="new", SecretString="new")
    assert not list(one.node_data(REGION).glob("reserve/*"))
    one.config(REGION).write_text(text)
    with open(one.node_data(REGION) / "reserve" / "0", "wb") as file:
        os.posix_fallocate(file.fileno(), 0, EMERGENCY // 8)
    take_preallocation(one.node_data(REGION) / "store")
    fill(one)
    with pytest.raises((botocore.exceptions.ClientError, botocore.exceptions.BotoCoreError)):
        write_large(one, 1)
    one.wait_ready(REGION)
    assert [one.client(REGION).get_secret_value(SecretId=name)["SecretString"] for name in ("kept", "new")] == ["kept", "new"]
    line, = [line for line in one.log_path(REGION).read_text().splitlines() if "event=server.disk_full" in line]
    assert names_the_disk(one) in line and "restart" in line
    one.stop(REGION)


def test_deletions_pass_writes_that_were_under_way():
    with region() as cluster, Disks(cluster, cluster.nodes_of(REGION)) as disks:
        leader = cluster.start().wait_leader(REGION)
        followers = cluster.followers(REGION)
        client = cluster.client(REGION, via=leader)
        client.create_secret(Name="old", SecretString="x")
        with Load(cluster, [leader], writers=4) as load:
            load.go_on(20)
            for node in followers:
                disks.fill(node)
            eventually(lambda: sum(member["disk_full"] for member in members(cluster, leader).values()) == 2, what="a majority without room")
            client.delete_secret(SecretId="old", ForceDeleteWithoutRecovery=True)
            for node in followers:
                disks.empty(node)
            load.go_on(20)
        load.assert_kept(client)
        assert "old" not in assert_same_on(cluster, cluster.nodes_of(REGION))


def test_a_disk_without_inodes_is_reported_before_it_stops_the_node(one):
    def leave(inodes):
        disk = os.statvfs(one.node_data(REGION))
        subprocess.run(["mount", "-o", f"remount,nr_inodes={disk.f_files - disk.f_ffree + inodes}", one.node_data(REGION)], check=True, timeout=30)
    client = one.start().client(REGION)
    client.create_secret(Name="kept", SecretString="kept")
    wait_held(one, EMERGENCY)
    leave(500)
    assert "inodes for only" in status_text(one) and "accepts no writes" not in status_text(one)
    leave(10)
    eventually(lambda: "more files, so the node accepts no writes" in status_text(one))
    with pytest.raises(botocore.exceptions.ClientError, match="not enough disk space"):
        client.put_secret_value(SecretId="kept", SecretString="refused")
    assert client.get_secret_value(SecretId="kept")["SecretString"] == "kept" and one.metric(REGION, "redoubt_disk_free_inodes") <= 10
    leave(5000)
    eventually(lambda: "disk" not in status_text(one))
    client.put_secret_value(SecretId="kept", SecretString="again")
    one.stop(REGION)
