"""The data folders and backups of former releases, opened by this one: all that is in them is there, and they go on. How they were made:
golden.py, golden_backup.py."""
import json
import os
import shutil
import subprocess
import tarfile
import time
from unittest import mock

import botocore.exceptions
import pytest

import golden_access
import golden_backup
import golden_level_7
import golden_level_8
import golden_level_9
import golden_level_10
import golden_level_11
import golden_level_12
import golden_level_13
import golden_level_14
from backups import ROOT_KEY, backup, burn
from clock import Clock
from cluster import LEVEL, Cluster, eventually, wait_in_sync
from golden import EAST, FUNCTION, GOLDEN, POLICY, TAGS, WEST, WINDOW_DAYS, Folder
from runbook import members, region_json, status

pytestmark = pytest.mark.never_repeated("a check for lost data")


def value(client, name, **which):
    return client.get_secret_value(SecretId=name, **which)["SecretString"]


def sorted_tags(tags):
    return sorted((tag["Key"], tag["Value"]) for tag in tags)


def look_at_east(east):
    """What fill() put there, but for what changes by itself."""
    plain = east.describe_secret(SecretId="golden/plain")
    assert plain["Description"] == "of three versions, described anew" and "KmsKeyId" not in plain, plain
    assert sorted_tags(plain["Tags"]) == sorted_tags(TAGS)
    assert sorted(map(sorted, plain["VersionIdsToStages"].values())) == [["AWSCURRENT"], ["AWSPREVIOUS", "KEPT"]], plain
    assert len(east.list_secret_version_ids(SecretId="golden/plain", IncludeDeprecated=True)["Versions"]) == 3
    assert [value(east, "golden/plain"), value(east, "golden/plain", VersionStage="KEPT")] == ["three", "two"]
    assert east.get_secret_value(SecretId="golden/binary")["SecretBinary"] == bytes(range(256))
    assert "VersionIdsToStages" not in east.describe_secret(SecretId="golden/empty")
    assert json.loads(east.get_resource_policy(SecretId="golden/policy")["ResourcePolicy"]) == POLICY and value(east, "golden/policy") == "guarded"
    assert value(east, "golden/large") == "x" * 65536
    rotated = east.describe_secret(SecretId="golden/rotated")
    assert rotated["RotationEnabled"] and rotated["RotationLambdaARN"] == FUNCTION, rotated
    assert rotated["RotationRules"] == {"AutomaticallyAfterDays": 100} and value(east, "golden/rotated") == "before"
    assert value(east, "golden/promoted") == "first" and value(east, "golden/late") == "second, not shipped"
    assert east.describe_secret(SecretId="golden/west")["PrimaryRegion"] == WEST


def look_at_west(west):
    assert value(west, "golden/promoted") == "its own"
    assert west.describe_secret(SecretId="golden/replicated")["PrimaryRegion"] == EAST
    assert "PrimaryRegion" not in west.describe_secret(SecretId="golden/promoted")
    assert sorted_tags(west.describe_secret(SecretId="golden/promoted")["Tags"]) == sorted_tags(TAGS)


def look_at_links(folder, east, level):
    taken = east.describe_secret(SecretId="golden/taken")["ReplicationStatus"]
    assert [(link["Region"], link["Status"]) for link in taken] == [(WEST, "Failed")], taken
    assert "already exists in region" in taken[0]["StatusMessage"], taken
    stale = region_json(folder, EAST, "rejoin")["secrets"]
    promoted = ["golden/promoted", *([golden_level_12.ROTATING] if level >= 12 else [])]
    assert [(secret["name"], secret["region"]) for secret in stale] == [(name, WEST) for name in promoted], stale


def audit(folder, node, verb, *arguments):
    return subprocess.run([folder.binary(node), "audit", verb, *arguments, "--config", str(folder.config(node))], stdout=subprocess.PIPE, text=True,
                          timeout=60, check=True).stdout


def look_at_access(folder, is_young):
    kept = json.loads((folder.data / "kept").read_text())
    golden_access.look(folder, kept, is_young)
    golden_access.finish_root(folder, WEST)  # which it was killed over
    calls = [json.loads(line) for node in folder.nodes_of(EAST) for line in audit(folder, node, "search", "--user", kept["alice"]["AccessKeyId"]).splitlines()]
    assert {"AssumeRole", "GetSecretValue"} <= {call["eventName"] for call in calls}
    for node in folder.nodes_of():  # a trail goes on where the former release left it
        audit(folder, node, "verify")


@pytest.mark.parametrize("level", [6, 7, 8, 9, 10, 11, 12, 13, 14])
def test_two_regions_of_a_former_release(level):
    with Folder(GOLDEN / f"level_{level}" / "dev.tar.xz") as folder:
        made = int((folder.data / "made").read_text())
        folder.start()
        east, west = folder.client(EAST), folder.client(WEST)
        first = folder.node(EAST)
        assert status(folder, first)["level"] == level
        assert [m["voter"] for m in members(folder, first).values()] == [True] * 3
        look_at_east(east)
        look_at_west(west)
        look_at_links(folder, east, level)
        assert value(west, "golden/replicated") == "second" and value(east, "golden/west") == "west"
        for client in (east, west):
            with pytest.raises(botocore.exceptions.ClientError) as error:
                client.describe_secret(SecretId="golden/gone")
            assert error.value.response["Error"]["Code"] == "ResourceNotFoundException"
        # What was on its way arrives, and new things are done to what was there.
        wait_in_sync(east, "golden/late", [WEST])
        assert value(west, "golden/late") == "second, not shipped"
        east.put_secret_value(SecretId="golden/replicated", SecretString="third")
        west.put_secret_value(SecretId="golden/west", SecretString="west, second")
        wait_in_sync(east, "golden/replicated", [WEST])
        wait_in_sync(west, "golden/west", [EAST])
        assert [value(west, "golden/replicated"), value(east, "golden/west")] == ["third", "west, second"]
        east.create_secret(Name="golden/gone", SecretString="another one of that name", AddReplicaRegions=[{"Region": WEST}])
        wait_in_sync(east, "golden/gone", [WEST])
        is_young = time.time() < made + (WINDOW_DAYS - 1) * 86400
        if is_young:
            east.restore_secret(SecretId="golden/deleted")
            assert value(east, "golden/deleted") == "comes back"
        # Each node has all of it, from its own log.
        for node in folder.nodes_of(EAST):
            applied = status(folder, folder.wait_leader(EAST))["applied"]
            eventually(lambda node=node: status(folder, node)["applied"] >= applied, what=f"{node} has all")
            client = folder.client(EAST, via=node)
            client.meta.events.register("before-call.secretsmanager",
                                        lambda params, **_: params["headers"].update({"x-redoubt-consistency": "stale"}))
            look_at_east(client)
        if level < LEVEL:
            for region in (EAST, WEST):
                folder.node_command(folder.node(region), "raise-level")
        assert "token" in folder.node_command(first, "token") and status(folder, first)["level"] == LEVEL
        look_at_access(folder, is_young)
        if level >= 7:
            golden_level_7.look(folder, json.loads((folder.data / "kept").read_text()))
        if level >= 8:
            golden_level_8.look(folder, json.loads((folder.data / "kept").read_text()), is_young)
        if level >= 9:
            golden_level_9.look(folder)
        if level >= 10:
            golden_level_10.look(folder, json.loads((folder.data / "kept").read_text()))
        if level >= 11:
            golden_level_11.look(folder, json.loads((folder.data / "kept").read_text()), made)
        if level >= 12:
            golden_level_12.look(folder, json.loads((folder.data / "kept").read_text()))
        if level >= 13:
            golden_level_13.look(folder, json.loads((folder.data / "kept").read_text()))
        if level >= 14:
            golden_level_14.look(folder, json.loads((folder.data / "kept").read_text()))
        folder.stop(EAST)
        folder.start(EAST)
        assert value(east, "golden/west") == "west, second"


@pytest.mark.parametrize("level", [6, 7, 8, 9, 11, 12, 13, 14])
def test_sessions_of_a_former_release(tmp_path, level):
    """On the day when the archive was made: a session lives for hours."""
    archive = GOLDEN / f"level_{level}" / "dev.tar.xz"
    with tarfile.open(archive) as file:
        made = int(file.extractfile("data/made").read())
    clock = Clock(tmp_path)
    clock.move(made + 600 - int(time.time()))
    with mock.patch.dict(os.environ, clock.environment()), clock.signing(), Folder(archive) as folder:
        folder.start()
        kept = json.loads((folder.data / "kept").read_text())
        golden_access.look_at_sessions(folder, kept)
        if level >= 11:
            golden_level_11.look_at_sessions(folder, kept, clock.shift)
        clock.move(clock.shift + golden_access.SESSION_SECONDS)
        for name in ("session", "role"):
            client = golden_access.caller(folder, kept, name, WEST)
            assert golden_access.refusal(client.get_secret_value, SecretId="access/db") == "ExpiredTokenException"


@pytest.mark.parametrize("number", [1])
def test_backups_of_a_former_release(tmp_path, number):
    """Moments come back with the region's root keys, and all there is with the recovery key alone."""
    with tarfile.open(GOLDEN / f"backup_{number}" / "target.tar.xz") as archive:
        archive.extractall(tmp_path)
    made = json.loads((tmp_path / "made").read_text())
    *moments, latest = made["moments"].items()
    with Cluster(regions=[EAST]) as cluster:
        def read(verb, *words):
            return backup(cluster, EAST, verb, "--from", tmp_path / "target", *words)
        root_key = cluster.node_folder(EAST) / ROOT_KEY
        shutil.copy(tmp_path / ROOT_KEY, root_key)
        listed = json.loads(read("list", "--json"))
        assert len(listed["backups"]) == 3 and [span["backups"] for span in listed["spans"]] == [3], listed
        proof = json.loads(read("verify", "--json"))
        assert proof["log_proven"] and proof["closed"] == 0 and proof["values"] == 6, proof
        for moment, found in moments:
            burn(cluster, EAST)
            read("restore", "--at", moment)
            cluster.start()
            assert golden_backup.look(cluster) == found
        burn(cluster, EAST)
        root_key.unlink()
        read("restore", "--recovery-key", tmp_path / "recovery.pem")
        cluster.start()
        assert golden_backup.look(cluster) == latest[1]
        user = cluster.client(EAST, access_key=made["key"]["AccessKeyId"], secret_key=made["key"]["SecretAccessKey"])
        assert value(user, "golden/last") == "in the log alone"
