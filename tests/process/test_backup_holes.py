"""A real server and the real commands meet a target in which objects are missing or damaged. The property test is a unit test."""
import json
import pathlib
import shutil
import subprocess
from typing import Any

import pytest

import groups
from backups import backup, burn, configure, make_recovery_key, wait_safe
from cluster import Cluster, eventually
from releases import release_binary

REGION = "us-east-1"
KINDS = {"segment": "log/*/*", "rows": "state/*/rows-*", "key": "keys/*"}


def write(cluster: Cluster, value: str) -> None:
    cluster.client(REGION).put_secret_value(SecretId="one", SecretString=value)
    wait_safe(cluster, REGION)


def harm(target: pathlib.Path, kind: str, how: str) -> pathlib.Path:
    """Harms the newest object of its kind. Among segments it takes the one before, which leaves a gap that no name shows."""
    path = sorted((target / REGION).glob(KINDS[kind]))[-2 if kind == "segment" else -1]
    data = path.read_bytes()
    if how == "removed":
        path.unlink()
    else:
        path.write_bytes(data[:-1] if how == "truncated" else data[:-1] + bytes([data[-1] ^ 1]))
    return path


def ask(cluster: Cluster, verb: str, *words: object) -> Any:
    return json.loads(backup(cluster, REGION, verb, "--json", *words))


def events(cluster: Cluster) -> str:
    return "\n".join(line for line in cluster.log_path(REGION).read_text().splitlines() if "backup.lost" in line or "backup.damaged" in line)


def problems(cluster: Cluster) -> set[str]:
    done = subprocess.run([cluster.binary(REGION), "status", "--json", "--config", cluster.config(REGION)], capture_output=True, timeout=60)
    return {problem["kind"] for problem in json.loads(done.stdout)["problems"]}


@pytest.fixture(name="lost", scope="module")
def lost_region():
    """The region is gone. Its target has one backup and several segments."""
    with Cluster(regions=[REGION]) as cluster:
        cluster.recovery_key, public = make_recovery_key(cluster.folder)
        configure(cluster, REGION, target=cluster.folder / "target", log_interval_ms=50, verify_interval=0, recovery_key=public)
        cluster.start()
        wait_safe(cluster, REGION)
        cluster.client(REGION).create_secret(Name="one", SecretString="first")
        for value in "abc":
            write(cluster, value)
        burn(cluster, REGION)
        yield cluster


@pytest.mark.parametrize("how", ["removed", "truncated", "flipped"])
@pytest.mark.parametrize("kind", ["segment", "rows"])
def test_list_promises_only_what_restores(lost, tmp_path, kind, how):
    target = shutil.copytree(lost.folder / "target", tmp_path / "target")
    harm(target, kind, how)
    as_json, as_text = (groups.run(lost, REGION, "backup", "list", "--from", str(target), *words) for words in (["--json"], []))
    for done in (as_json, as_text):
        assert (done.returncode, "no time can be restored" in done.stderr) == ((0, False) if kind == "segment" else (1, True)), done
    listed = json.loads(as_json.stdout)
    assert ["error" in span for span in listed["spans"]] == ([False, True] if kind == "segment" else [True]), listed
    assert [(fault["missing"], fault["current"]) for fault in listed["faults"]] == [(how == "removed", True)]
    assert "nothing: " in (text := as_text.stdout)
    backup(lost, REGION, "verify", "--from", target, fails=True)
    backup(lost, REGION, "restore", "--from", target, fails=True)
    if kind == "segment":
        backup(lost, REGION, "restore", "--from", target, "--at", text.splitlines()[1].split()[1])


@pytest.mark.parametrize("how", ["removed", "cut in half"])
def test_verify_misses_the_sealed_root_key(lost, tmp_path, how):
    target = shutil.copytree(lost.folder / "target", tmp_path / "target")
    assert ask(lost, "verify", "--from", target)["faults"] == []
    key, = (target / REGION).glob(KINDS["key"])
    key.unlink() if how == "removed" else key.write_bytes(key.read_bytes()[:132])
    assert "keys/" in backup(lost, REGION, "verify", "--from", target, fails=True)
    assert "Fault: keys/" in backup(lost, REGION, "list", "--from", target)


def test_the_previous_release_ignores_what_verify_has_saved(lost, tmp_path):
    target = shutil.copytree(lost.folder / "target", tmp_path / "target")
    (target / REGION / "checked").unlink(missing_ok=True)
    next((target / REGION).glob("state/*/digests-*")).write_bytes(b"")  # no restore reads this page
    assert "digests-" in backup(lost, REGION, "verify", "--from", target, fails=True)
    assert (target / REGION / "checked").exists()
    listed = subprocess.run([release_binary("0.2.0"), "backup", "list", "--from", target, "--config", lost.config(REGION)], capture_output=True,
                            timeout=60, check=True)
    assert b"every moment" in listed.stdout


def test_the_server_reports_and_heals():
    with Cluster(regions=[REGION]) as cluster:
        target = cluster.folder / "target"
        private, public = make_recovery_key(cluster.folder)
        configure(cluster, REGION, target=target, log_interval_ms=50, verify_interval=0, check_interval=1, recovery_key=public)
        cluster.start()
        cluster.client(REGION).create_secret(Name="one", SecretString="first")
        eventually(lambda: "checked_ms" in wait_safe(cluster, REGION) and not problems(cluster), what="a healthy region")
        for kind, how in (("key", "flipped"), ("segment", "removed"), ("rows", "flipped")):
            write(cluster, f"before {kind}")
            write(cluster, kind)
            before = ask(cluster, "status")
            path = harm(target, kind, how)
            eventually(lambda: ask(cluster, "status").get("fault_found_ms") != before.get("fault_found_ms"), what=f"the report of {path}")
            assert path.name.partition("-")[0] in events(cluster) and "backup_damaged" in problems(cluster)
            eventually(lambda: "unrepaired" not in wait_safe(cluster, REGION), what="the repair")
            assert ask(cluster, "status")["backups"] == before["backups"] + (kind != "key")
        assert ask(cluster, "inspect")["layers"] == 1
        assert cluster.metric(REGION, "redoubt_backup_damaged") == 1 and cluster.metric(REGION, "redoubt_backup_faults_found_total") == 3
        assert "restorable     any time since" in backup(cluster, REGION, "status")
        assert len(ask(cluster, "verify")["faults"]) == cluster.metric(REGION, "redoubt_backup_faults") == 2
        burn(cluster, REGION)
        (cluster.node_folder(REGION) / "root.key").unlink()
        backup(cluster, REGION, "restore", "--recovery-key", private)
        cluster.start()
        assert cluster.client(REGION).get_secret_value(SecretId="one")["SecretString"] == "rows"
