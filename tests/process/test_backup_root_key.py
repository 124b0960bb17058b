"""Backups before and after the change of the root key that docs/root-key.md describes, restored with each key and with the recovery key."""
import datetime
import json
import subprocess
import time

import pytest

from backups import backup, burn, configure, copy_target, make_recovery_key, wait_safe
from cluster import Cluster, eventually

REGION = "us-east-1"


def key(cluster: Cluster, *words: str) -> str:
    return subprocess.run([cluster.binary(REGION), "key", *words], check=True, text=True, capture_output=True, timeout=60).stdout


def write(cluster: Cluster, value: str) -> str:
    """Returns a moment at which the secret had this value, and waits until the target has that moment."""
    client = cluster.client(REGION)
    client.put_secret_value(SecretId="one", SecretString=value)
    time.sleep(0.005)
    moment = datetime.datetime.now(datetime.timezone.utc).isoformat()
    time.sleep(0.005)
    client.update_secret(SecretId="one", Description=value)  # its date tells a restore that the moment is over
    wait_safe(cluster, REGION)
    return moment


def change_root_key(cluster: Cluster) -> str:
    """Follows the three steps of the manual, and returns the new key."""
    file, config = cluster.node_folder(REGION) / "root.key", str(cluster.config(REGION))
    backups = wait_safe(cluster, REGION)["backups"]
    key(cluster, "next", "--file", str(file))
    key(cluster, "rotate-root", "--config", config)
    eventually(lambda: "everything is encrypted" in key(cluster, "status", "--config", config), what="the end of the change")
    file.write_text(file.read_text().split("\n", 1)[1])
    key(cluster, "status", "--config", config)
    eventually(lambda: wait_safe(cluster, REGION)["backups"] == backups + 1, what="a backup under the new root key")
    return file.read_text()


@pytest.fixture(name="region", scope="module")
def region_with_three_root_keys():
    """The secret has the value "0", "1" and "2" under the root keys with those numbers."""
    with Cluster(regions=[REGION]) as cluster:
        cluster.recovery_key, public = make_recovery_key(cluster.folder)
        configure(cluster, REGION, target=cluster.folder / "backups", log_interval_ms=50, recovery_key=public)
        cluster.start()
        cluster.client(REGION).create_secret(Name="one", SecretString="first")
        wait_safe(cluster, REGION)
        cluster.stop(REGION)  # leaves a segment of which the names do not tell the end
        cluster.start(REGION)
        cluster.keys, cluster.moments = [(cluster.node_folder(REGION) / "root.key").read_text()], [write(cluster, "0")]
        for value in "12":
            cluster.keys.append(change_root_key(cluster))
            cluster.moments.append(write(cluster, value))
        copy_target(cluster.folder / "backups", cluster.folder / "copy")
        cluster.source = ["--from", cluster.folder / "copy"]
        yield cluster


def hold(cluster: Cluster, *numbers: int) -> None:
    (cluster.node_folder(REGION) / "root.key").write_text("".join(cluster.keys[number] for number in numbers))


def value(cluster: Cluster) -> str:
    return cluster.client(REGION).get_secret_value(SecretId="one")["SecretString"]


def test_verify_and_list_need_only_the_new_key(region):
    hold(region, 2)
    assert json.loads(backup(region, REGION, "verify", "--json", *region.source))["values"] == 4
    spans = json.loads(backup(region, REGION, "list", "--json", *region.source))["spans"]
    assert "is encrypted with root key" in spans[0]["error"] and "error" not in spans[-1]
    assert spans[-1]["to_ms"] >= datetime.datetime.fromisoformat(region.moments[2]).timestamp() * 1000


def test_verify_finds_the_right_one_of_the_recovered_keys(region):
    proof = json.loads(backup(region, REGION, "verify", "--json", "--recovery-key", region.recovery_key, *region.source))
    assert proof["values"] == 4 and proof["log_proven"]


def test_a_secret_comes_back_from_before_and_after(region):
    hold(region, 2)
    why = backup(region, REGION, "restore-secret", "one", "--at", region.moments[0], *region.source, fails=True)
    assert "is encrypted with root key" in why and "--recovery-key" in why
    for number, more in [(0, ["--recovery-key", region.recovery_key]), (1, ["--recovery-key", region.recovery_key]), (2, [])]:
        backup(region, REGION, "restore-secret", "one", "--at", region.moments[number], *more, *region.source)
        assert value(region) == str(number)


@pytest.mark.parametrize("held, moment, expected", [([2], None, "2"), ([1], 1, "1"), ([0, 2], 0, "0"), ([], 1, "1")])
def test_the_region_comes_back(region, held, moment, expected):
    burn(region, REGION)
    hold(region, *held)
    if not held:
        (region.node_folder(REGION) / "root.key").unlink()
    words = ([] if moment is None else ["--at", region.moments[moment]]) + ([] if held else ["--recovery-key", region.recovery_key])
    backup(region, REGION, "restore", *words, *region.source)
    region.start(REGION)
    assert value(region) == expected
