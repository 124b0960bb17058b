"""A promotion among three regions: a broken link is not taken for a lost region, the former primary reports every region that promoted, and it
does not rotate by itself after an administrator's promotion."""
import contextlib
import http.client
import json
import re
import subprocess
import threading

import pytest
from botocore.credentials import Credentials

import wire
from administrator import ask_socket, records
from cluster import DOOR_OFFSETS, PORT_STEP, Cluster, eventually, wait_in_sync
from feed import signed
from functions import Functions, Template
from runbook import region_command, region_json

pytestmark = pytest.mark.never_repeated("a check for lost data")

EAST, WEST, EU = "us-east-1", "us-west-2", "eu-west-1"
STEPS = ["createSecret", "setSecret", "testSecret", "finishSecret"]


@pytest.fixture(scope="module")
def functions():
    with Functions() as one:
        yield one


@pytest.fixture(scope="module")
def regions(functions):
    with Cluster() as cluster:
        for region in cluster.regions:
            text = cluster.config(region).read_text().replace("[node]", "[node]\nfaults = true")
            cluster.config(region).write_text(f"{text}\n[rotation]\nlambda_endpoint = {functions.url}\n")
        cluster.start()
        functions["rotate"] = Template(cluster.client(EAST, retries=5))
        yield cluster


def run(regions, at, *words):
    """(exit status, output) of a command on a node of `at`."""
    done = subprocess.run([regions.binary(at), *words, "--config", str(regions.config(at))], text=True, timeout=120,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    return done.returncode, done.stdout


def create(regions, name, *replicas):
    east = regions.client(EAST)
    east.create_secret(Name=name, SecretString="first", AddReplicaRegions=[{"Region": region} for region in replicas])
    wait_in_sync(east, name, replicas)
    return east


def promoted(regions, name):
    """{region: changes that it missed}, as the former primary reports them."""
    return {row["region"]: row["missed"] for row in region_json(regions, EAST, "rejoin")["secrets"] if row["name"] == name}


def cut(regions, *pairs):
    links = {}
    for a, b in pairs:
        for at, other in ((a, b), (b, a)):
            links.setdefault(at, []).append({"region": other, "to": {"cut": True}, "from": {"cut": True}})
    regions.spoil(links)


def test_each_region_that_promoted_has_its_own_count_of_missed_changes(regions):
    east = create(regions, "late", WEST, EU)
    regions.client(EU).stop_replication_to_replica(SecretId="late")
    east.put_secret_value(SecretId="late", SecretString="between the two promotions")
    eventually(lambda: regions.client(WEST).get_secret_value(SecretId="late")["SecretString"] != "first", what="the write in the third region")
    regions.client(WEST).stop_replication_to_replica(SecretId="late")
    assert promoted(regions, "late") == {EU: 1, WEST: 0}
    # Two rows are one secret.
    assert "Scheduled 1 secret for deletion" in region_command(regions, EAST, "rejoin", "--delete", "late")
    assert promoted(regions, "late") == {}


def test_rejoin_does_not_choose_between_regions_that_promoted(regions):
    create(regions, "both", WEST, EU)
    regions.client(WEST).stop_replication_to_replica(SecretId="both")
    assert promoted(regions, "both") == {WEST: 0}
    assert f"Run in {WEST}:\n      redoubt region return {EAST}" in region_command(regions, EAST, "rejoin")
    regions.client(EU).stop_replication_to_replica(SecretId="both")
    listing = region_command(regions, EAST, "rejoin")
    assert sorted(line.split()[2] for line in listing.splitlines() if line[:1].isdigit() and line.split()[1] == "both") == [EU, WEST]
    assert "Run in the region that your clients use:" in listing and f"Several regions have promoted: {WEST}, {EU}." in listing
    assert "Kept 1 secret " in region_command(regions, EAST, "rejoin", "--keep", "both")


def test_rejoin_advises_no_command_in_a_removed_region():
    with Cluster((EAST, WEST)) as two:
        create(two.start(), "alone", WEST)
        two.client(WEST).stop_replication_to_replica(SecretId="alone")
        assert promoted(two, "alone") == {WEST: 0}
        two.kill(WEST)
        region_command(two, EAST, "remove", WEST, "--force")
        listing = region_command(two, EAST, "rejoin")
        assert f"{WEST} is no longer a peer of {EAST}." in listing and "region return" not in listing
        assert "Kept 1 secret " in region_command(two, EAST, "rejoin", "--keep", "alone")


def promote_during_a_rotation(regions, functions, name, promote):
    """Returns the version of a rotation whose first step has ended after the promotion."""
    east = create(regions, name, EU)
    has_begun, is_promoted = threading.Event(), threading.Event()

    def hold_the_first_step(_name, _event):
        has_begun.set()
        is_promoted.wait(60)
    functions.trouble = hold_the_first_step
    token = east.rotate_secret(SecretId=name, RotationLambdaARN=functions.arn("rotate"), RotationRules={"AutomaticallyAfterDays": 1})["VersionId"]
    assert has_begun.wait(60)
    promote()
    assert list(promoted(regions, name)) == [EU]
    is_promoted.set()
    eventually(lambda: regions.metric(EAST, "redoubt_rotations_running") == 0, what="the end of the attempt")
    return token


def wait_rotated(regions, name, token):
    east = regions.client(EAST)
    eventually(lambda: east.get_secret_value(SecretId=name)["VersionId"] == token, what="the rest of the rotation")
    eventually(lambda: regions.metric(EAST, "redoubt_rotations_running") == 0, what="the end of the attempt")


def promote_by_force(regions):
    region_command(regions, EU, "promote", EAST, "--force")


def test_stop_replication_to_replica_leaves_the_rotation_alone(regions, functions):
    token = promote_during_a_rotation(regions, functions, "plain", lambda: regions.client(EU).stop_replication_to_replica(SecretId="plain"))
    wait_rotated(regions, "plain", token)
    assert functions.steps(token) == STEPS
    wait_rotated(regions, "plain", regions.client(EAST).rotate_secret(SecretId="plain")["VersionId"])
    eventually(lambda: any(event["eventName"] == "ReplicaPromoted" and ":secret:plain-" in json.dumps(event) for event in records(regions)),
               what="the primary's audit record")
    assert "region rejoin" in run(regions, EAST, "status")[1]


@pytest.mark.parametrize("decision", ["keep", "rotate"])
def test_a_former_primary_does_not_rotate_until_somebody_decides(regions, functions, decision):
    east, name = regions.client(EAST), f"db-{decision}"
    token = promote_during_a_rotation(regions, functions, name, lambda: promote_by_force(regions))
    said = run(regions, EAST, "rotation", "status", name)[1]
    assert f"paused: promoted in {EU}" in said and f"version {token} may be in use" in said
    rows = json.loads(run(regions, EAST, "rotation", "status", "--failing", "--json")[1])["secrets"]
    assert [(row["name"], row["state"], row["promoted_in"]) for row in rows] == [(name, "failing", EU)]
    assert functions.steps(token) == STEPS[:1] and east.get_secret_value(SecretId=name)["SecretString"] == "first"

    if decision == "keep":
        region_command(regions, EAST, "rejoin", "--keep", name)
    else:
        assert east.rotate_secret(SecretId=name)["VersionId"] == token
    wait_rotated(regions, name, token)
    assert functions.steps(token) == STEPS[:1] + STEPS
    if decision == "rotate":  # A caller gets every rotation that it asks for, and the schedule stays paused.
        wait_rotated(regions, name, east.rotate_secret(SecretId=name)["VersionId"])
        assert f"paused: promoted in {EU}" in run(regions, EAST, "rotation", "status", name)[1]


def source_seen_by_the_east(regions, name):
    """Sends a request for the east through EU, from a second loopback address."""
    members = {"Name": name, "ClientRequestToken": "0" * 32}
    headers, body = signed(regions.endpoint(EU), EAST, Credentials(regions.access_key, regions.secret_key), members, "CreateSecret")
    with contextlib.closing(http.client.HTTPConnection(*wire.address(regions, EU), timeout=60, source_address=("127.0.0.2", 0))) as connection:
        connection.request("POST", "/", body, headers)
        assert connection.getresponse().status == 200
    return next(event["sourceIPAddress"] for event in records(regions) if event["eventName"] == "CreateSecret" and name in json.dumps(event))


def test_an_isolated_region_neither_pauses_a_rotation_nor_vouches_for_its_client(regions, functions):
    address = f"127.0.0.1:{regions.port + DOOR_OFFSETS[1] + 2 * PORT_STEP}"
    assert source_seen_by_the_east(regions, "through-trusted") == "127.0.0.2"
    assert ask_socket(regions, EAST, "POST", "/v1/regions/add", "test", region=EU, addresses=address, how="isolated")[0] == 200
    try:
        wait_rotated(regions, "shared", promote_during_a_rotation(regions, functions, "shared", lambda: promote_by_force(regions)))
        assert source_seen_by_the_east(regions, "through-isolated") == "127.0.0.1"
    finally:
        assert ask_socket(regions, EAST, "POST", "/v1/regions/add", "test", region=EU, addresses=address, how="trusted")[0] == 200


def advice_about_the_east(regions):
    problems = json.loads(run(regions, WEST, "status", "--json")[1])["problems"]
    return next(f"{row['what']} | {row['fix']}" for row in problems if row["region"] == EAST and row["what"].startswith("The region does not answer"))


def test_a_broken_link_is_not_a_lost_region(regions):
    create(regions, "linked", WEST)
    west = regions.client(WEST)
    cut(regions, (EAST, WEST))
    try:
        said = region_command(regions, WEST, "promote", EAST, fails=True)
        assert f"Region {EAST} is not lost: {EU} still reaches it" in said and "--force" in said
        assert west.describe_secret(SecretId="linked")["PrimaryRegion"] == EAST
        dry = region_json(regions, WEST, "promote", EAST, "--dry-run")
        assert (dry["answers"], dry["reached_by"]) == (False, EU)
        advice = eventually(lambda: f"{EU} reaches it" in (found := advice_about_the_east(regions)) and found, what="the witness in the status")
        assert "region promote" not in advice
    finally:
        regions.spoil({})


def test_a_dead_region_is_promoted_at_once(regions):
    """The witness probes when it is asked, so that it does not report a region that it heard a moment ago. This test ends the east."""
    create(regions, "orphaned", WEST)
    regions.kill(EAST)
    assert re.search(rf"If the region is lost, run in \S+: redoubt region promote {EAST}\b", advice_about_the_east(regions))
    assert not {"reached_by", "unknown_witness"} & set(region_json(regions, WEST, "promote", EAST, "--dry-run"))
    regions.kill(EU)
    assert "itself may be cut off" in advice_about_the_east(regions)
    said = region_command(regions, WEST, "promote", EAST)
    assert f"{EU} could not say whether {EAST} is alive" in said and "standalone" in said
