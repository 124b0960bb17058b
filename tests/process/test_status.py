"""`redoubt status` says "No problems." only when that is true, and it knows the same failures as the alert rules."""
import contextlib
import json
import os
import pathlib
import pty
import re
import subprocess

import pytest

from cluster import BINARY, Cluster, eventually, wait_in_sync
from functions import Functions
from groups import wait_identities
from releases import release_binary
from runbook import region_command
from test_compare import restore_an_old_copy

ROOT = pathlib.Path(__file__).resolve().parents[2]
EAST, WEST, EU = "us-east-1", "us-west-2", "eu-west-1"


def status(cluster, node, *options):
    return subprocess.run([BINARY, "status", "--config", cluster.config(node), *options], text=True, capture_output=True, timeout=60)


def problems(cluster, node=EAST):
    """The set of (region, kind). The exit status must agree with it."""
    done = status(cluster, node, "--json")
    found = {(row["region"], row.get("kind")) for row in json.loads(done.stdout)["problems"]}
    assert done.returncode == (3 if found else 0), done
    return found


def notices(cluster):
    return {(row["region"], row["kind"]) for row in json.loads(status(cluster, EAST, "--json").stdout)["notices"]}


def expect(cluster, *wanted, node=EAST):
    with contextlib.suppress(AssertionError):
        return eventually(lambda: problems(cluster, node) == set(wanted), every=0.1)
    assert problems(cluster, node) == set(wanted)


def replicate(cluster, name, *regions):
    east = cluster.client(EAST, retries=3)
    east.create_secret(Name=name, SecretString="value", AddReplicaRegions=[{"Region": region} for region in regions])
    wait_in_sync(east, name, regions)


def delete(cluster, region, name):
    cluster.client(region, retries=3).delete_secret(SecretId=name, ForceDeleteWithoutRecovery=True)


def promote(cluster, region, name):
    cluster.client(region, retries=3).stop_replication_to_replica(SecretId=name)


def test_problems_and_alerts_know_the_same_failures():
    """The unit test api/status/overview_judge shows that `status` really reports each kind."""
    table = re.findall(r'(?m)^X\(\w+, "(\w+)", (\w+)\)$', (ROOT / "api/status/overview_problems.def").read_text())
    kinds = {kind for kind, severity in table if severity not in ("NOTICE", "LOSS")}
    rules = re.findall(r"(?s)- alert: (\w+)\n(.*?)(?=- alert: |\Z)", (ROOT / "packaging/monitoring/alerts.yml").read_text())
    named = {alert: set("".join(re.findall(r"(?m)^ +problems: (.*)$", rule)).split()) for alert, rule in rules}
    assert len(kinds) > 30 and len(named) > 30
    assert [alert for alert, own in named.items() if not own or not own <= set(dict(table))] == [], "status has no problem for these alerts"
    assert kinds - set().union(*named.values()) == set(), "there is no alert for these problems"


@pytest.fixture(scope="module")
def deployment():
    def fail(event, context):
        raise ValueError("it never works")
    with Functions() as functions, Cluster([EAST, WEST, EU]) as cluster:
        functions["fails"] = fail
        with open(cluster.config(EAST), "a", encoding="ascii") as config:
            config.write(f"\n[rotation]\nlambda_endpoint = {functions.url}\nretry = 1\n")
        for config in map(cluster.config, cluster.regions):
            config.write_text(config.read_text().replace("[node]", "[node]\nfaults = true"))
        cluster.function = functions.arn("fails")
        cluster.start().spoil({})
        for region in (WEST, EU):  # the status reports a region that has not finished its first copy
            wait_identities(cluster, region)
        yield cluster


@pytest.fixture
def healthy(deployment):
    expect(deployment)
    return deployment


def test_a_region_without_backups_gets_a_notice(healthy):
    done = status(healthy, EAST)
    assert done.returncode == 0 and f" - {WEST}: The region has no backups.\n" in done.stdout and done.stdout.endswith("\nNo problems.\n")
    assert problems(healthy) == set()
    assert notices(healthy) == {(region, "no_backups") for region in healthy.regions}


@pytest.mark.parametrize("no_color, is_coloured", [("", True), ("1", False)])
def test_colour_on_a_terminal(healthy, no_color, is_coloured):
    terminal, output = pty.openpty()
    with open(terminal, "rb", buffering=0) as screen:
        subprocess.run([BINARY, "status", "--config", healthy.config(EAST)], stdout=output, timeout=60, check=True,
                       env={**os.environ, "TERM": "xterm", "NO_COLOR": no_color})
        os.close(output)
        shown = screen.read(4096)
    assert b"serves" in shown and (b"\033[32mserves\033[0m" in shown, b"\033" in shown) == (is_coloured, is_coloured)


def test_two_primaries_before_and_after_both_were_kept(healthy):
    replicate(healthy, "kept", WEST)
    promote(healthy, WEST, "kept")
    expect(healthy, (EAST, "promoted_elsewhere"), (WEST, "duplicate_primaries"))
    assert healthy.metric(EAST, "redoubt_secrets_promoted_elsewhere") == 1
    assert healthy.metric(WEST, f'redoubt_secrets_duplicate_primaries{{region="{EAST}"}}') == 1
    assert re.search(r"primaries\.duplicate.*123456789012:kept", healthy.tail(WEST))
    region_command(healthy, EAST, "rejoin", "--keep-all")
    expect(healthy, node=EU)
    assert (WEST, "kept_primaries") in notices(healthy)
    delete(healthy, EAST, "kept")
    healthy.client(EAST, retries=3).create_secret(Name="kept", SecretString="the same name, but another secret")
    eventually(lambda: (WEST, "kept_primaries") not in notices(healthy), what="the end of the notice")
    expect(healthy)
    delete(healthy, WEST, "kept")


def test_two_primaries_while_the_former_one_has_not_heard_of_it(healthy):
    replicate(healthy, "unheard", WEST)
    healthy.spoil({at: [{"region": other, "to": {"cut": True}, "from": {"cut": True}}] for at, other in ((EAST, WEST), (WEST, EAST))})
    try:
        promote(healthy, WEST, "unheard")
        found = eventually(lambda: (WEST, "duplicate_primaries") in (now := problems(healthy, EU)) and now, what="the duplicate")
        assert (EAST, "promoted_elsewhere") not in found
    finally:
        healthy.spoil({})
        delete(healthy, WEST, "unheard")
        region_command(healthy, EAST, "rejoin", "--delete-all")


def test_two_regions_have_promoted_and_the_former_primary_is_gone(healthy):
    replicate(healthy, "twice", WEST, EU)
    for region in (WEST, EU):
        promote(healthy, region, "twice")
    region_command(healthy, EAST, "rejoin", "--delete-all")
    expect(healthy, (WEST, "duplicate_primaries"), (EU, "duplicate_primaries"))
    for region in (WEST, EU):
        delete(healthy, region, "twice")


def test_a_rotation_that_fails_and_is_not_overdue(healthy):
    east = healthy.client(EAST, retries=3)
    east.create_secret(Name="rotated", SecretString="old")
    east.rotate_secret(SecretId="rotated", RotationLambdaARN=healthy.function, RotationRules={"AutomaticallyAfterDays": 30})
    expect(healthy, (EAST, "rotations_failing"), node=WEST)
    assert healthy.metric(EAST, "redoubt_rotations_failing") == 1
    east.cancel_rotate_secret(SecretId="rotated")
    expect(healthy)


def test_replicas_that_differ_after_a_restore(healthy):
    def lost_work():
        healthy.spoil({})  # a node that allows faults calls no other region before it has been told them
        replicate(healthy, "orphan", WEST)
    restore_an_old_copy(healthy, EAST, lost_work)
    healthy.spoil({})
    expect(healthy, (EAST, "replicas_differ"))
    healthy.stop(EAST)
    healthy.start(EAST).spoil({})
    assert problems(healthy), "a leader that has not compared yet must not report that all is well"
    expect(healthy, (EAST, "replicas_differ"))
    region_command(healthy, EAST, "diff", EAST, WEST, "--heal", "--remove-orphans", fails=None)
    expect(healthy)


def test_a_region_of_a_former_release_is_not_reported_as_fine():
    with Cluster([EAST, WEST]) as cluster:
        cluster.binaries[WEST] = release_binary("0.2.0")
        cluster.start()
        expect(cluster, (WEST, "unchecked"))
        done = status(cluster, WEST)
        assert done.returncode == 3 and "only partly checked" in done.stdout and "No problems." not in done.stdout
        former = subprocess.run([cluster.binary(WEST), "status", "--config", cluster.config(EAST)], text=True, capture_output=True, timeout=60)
        assert former.returncode == 3 and "only partly checked" in former.stdout
