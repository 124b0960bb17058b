"""ReadStatus reports the reachability of each direction of each link, the names of nodes, and each region's recent history."""
import contextlib
import itertools
import os
import re
import socket
import subprocess
import time

import pytest
from botocore.exceptions import ClientError

from administrator import ask_socket
from cluster import BINARY, Cluster, eventually
from releases import release_binary
from runbook import region_command

EAST, WEST, EU = "us-east-1", "us-west-2", "eu-west-1"
PAIRS = list(itertools.permutations((EAST, WEST, EU), 2))
CUT = {"cut": True}


def read_status(cluster, node=EAST, **members):
    code, answer = ask_socket(cluster, node, "GET", "/v1/overview", "test", **members)
    assert code == 200, answer
    return answer


def states(status):
    return {(link["from"], link["to"]): "unanswered" if link.get("unanswered") else link["state"] for link in status["links"]}


def wait_for_links(cluster, exceptions, pairs=PAIRS):
    """Returns a status in which all links are reachable, but for the exceptions."""
    wanted = {**dict.fromkeys(pairs, "reachable"), **exceptions}
    with contextlib.suppress(AssertionError):
        return eventually(lambda: states(status := read_status(cluster)) == wanted and status, every=0.1)
    status = read_status(cluster)
    assert states(status) == wanted
    return status


def broken_connections(status):
    return [problem["what"] for problem in status["problems"] if problem["kind"] == "peer_unreachable"]


def region_of(status, name):
    return next(region for region in status["regions"] if region["region"] == name)


@contextlib.contextmanager
def regions_with_faults():
    with Cluster([EAST, WEST, EU]) as cluster:
        for config in map(cluster.config, cluster.regions):
            config.write_text(config.read_text().replace("[node]", "[node]\nfaults = true"))
        cluster.start().spoil({})
        yield cluster


@pytest.fixture(scope="module")
def deployment():
    with regions_with_faults() as cluster:
        yield cluster


@pytest.fixture
def healthy(deployment):
    deployment.spoil({})
    wait_for_links(deployment, {})
    return deployment


def test_idle_links_are_probed_and_nodes_have_names(healthy):
    def probed():
        status = read_status(healthy)
        return all(link.get("evidence") == "probe" for link in status["links"]) and status
    status = eventually(probed)
    assert all(link["age_ms"] >= 0 and link["round_trip_ms"] >= 0 for link in status["links"])
    for region in status["regions"]:
        assert [(node["host"], node["url"]) for node in region["nodes"]] == [(socket.gethostname(), healthy.endpoint(region["region"]))]
        assert "history" not in region


def test_a_dead_region_is_unreachable_and_its_own_links_are_not_called_reachable(healthy):
    healthy.kill(EU)
    try:
        status = wait_for_links(healthy, {(EAST, EU): "unreachable", (WEST, EU): "unreachable", (EU, EAST): "unknown", (EU, WEST): "unknown"})
        assert status["relayed_regions"] == [] and broken_connections(status) == []
        table = subprocess.run([BINARY, "status", "--config", healthy.config(EAST)], text=True, capture_output=True, timeout=60).stdout
        assert re.search(rf"(?m)^{WEST} +{EU} +unreachable ", table), table
    finally:
        healthy.start(EU).spoil({})


@pytest.mark.parametrize("seconds", [0, 3601, "60"])
def test_a_bad_period_is_refused(deployment, seconds):
    code, answer = ask_socket(deployment, EAST, "GET", "/v1/overview", "test", history_seconds=seconds)
    assert code == 400, answer


@pytest.mark.slow
def test_an_idle_link_between_two_other_regions_is_cut(healthy):
    healthy.spoil({WEST: [{"region": EU, "to": CUT, "from": CUT}], EU: [{"region": WEST, "to": CUT, "from": CUT}]})
    status = wait_for_links(healthy, {(WEST, EU): "unreachable", (EU, WEST): "unreachable"})
    assert len(broken_connections(status)) == 1 and EU in broken_connections(status)[0] and WEST in broken_connections(status)[0]
    healthy.spoil({})
    eventually(lambda: broken_connections(read_status(healthy)) == [])


@pytest.mark.slow
def test_a_cut_in_one_direction(healthy):
    healthy.spoil({WEST: [{"region": EU, "to": CUT}], EU: [{"region": WEST, "from": CUT}]})
    wait_for_links(healthy, {(WEST, EU): "unreachable", (EU, WEST): "unanswered"})


@pytest.mark.slow
def test_a_witness_relays_the_report_of_a_region_that_is_cut_off(healthy):
    healthy.spoil({EAST: [{"region": EU, "to": CUT, "from": CUT}], EU: [{"region": EAST, "to": CUT, "from": CUT}]})
    wait_for_links(healthy, {(EAST, EU): "unreachable", (EU, EAST): "unreachable"})
    status = read_status(healthy, history_seconds=60)
    assert (region_of(status, EU)["answers"], region_of(status, EU)["reached_by"]) == (False, WEST)
    (relayed,) = status["relayed_regions"]
    assert relayed["region"] == EU and relayed["nodes"][0]["leader"] and relayed["history"]["step_ms"] == 5000
    assert len(broken_connections(status)) == 1


@pytest.mark.slow
def test_no_report_is_relayed_to_a_region_that_was_removed():
    with regions_with_faults() as cluster:
        wait_for_links(cluster, {})
        region_command(cluster, EU, "remove", EAST, "--force")
        eventually(lambda: states(read_status(cluster))[EAST, EU] == "unreachable")
        cluster.spoil({EAST: [{"region": EU, "to": CUT, "from": CUT}]})
        status = eventually(lambda: not region_of(found := read_status(cluster), EU).get("running") and found)
        assert region_of(status, EU)["reached_by"] == WEST and status["relayed_regions"] == []


@pytest.mark.slow
def test_probes_do_not_grow_with_the_number_of_callers(healthy):
    def calls():
        return healthy.metric(EAST, 'redoubt_peer_calls_done_total{outcome="ok"}')
    before, began = calls(), time.monotonic()
    for _ in range(60):
        read_status(healthy, how="here")
    assert calls() - before <= 10 + 8 * (time.monotonic() - began)


@pytest.mark.slow
def test_polling_does_not_repeat_the_scan_of_another_region():
    def scanned_ms(**members):
        return region_of(read_status(cluster, WEST, **members), EAST)["checks"]["counted_ms"]

    with Cluster([EAST, WEST]) as cluster:
        cluster.start()
        subprocess.run([os.environ["REDOUBT_LOAD"], "127.0.0.1", str(cluster.port), "prepare", "16", "600", "3000", "20", "many"],
                       env=cluster.environment(), check=True, stdout=subprocess.DEVNULL)
        loaded_ms = time.time() * 1000
        eventually(lambda: scanned_ms() > loaded_ms, every=0.1)
        began = time.monotonic()
        scans = {scanned_ms(polling=True) for _ in range(40)}
        assert len(scans) <= 2 + 2 * (time.monotonic() - began)


@pytest.mark.slow
def test_the_history_adds_up_the_nodes_and_shows_when_one_is_missing():
    def points():
        return region_of(read_status(cluster, f"{EAST}/0", history_seconds=300), EAST)["history"]["points"]

    def total(member):
        return sum(point[member] for point in points())

    with Cluster([EAST], nodes=3) as cluster:
        cluster.start()
        cluster.client(EAST, retries=5).create_secret(Name="counted", SecretString="value")
        created_ms = time.time() * 1000
        eventually(lambda: any(point["at_ms"] > created_ms for point in points()), every=0.3)
        requests, errors = total("requests"), total("server_errors")
        for node in cluster.nodes_of(EAST):
            client = cluster.client(EAST, via=node)
            client.describe_secret(SecretId="counted")
            with pytest.raises(ClientError):
                client.describe_secret(SecretId="missing")
        eventually(lambda: total("requests") == requests + 6, every=0.3)
        assert (total("client_errors"), total("server_errors")) == (3, errors)
        busy = [point for point in points() if point["requests"]][-1]
        assert busy["nodes"] == 3 and 0 < busy["p50_us"] <= busy["p99_us"] and busy["lag_ms"] == 0
        cluster.kill(f"{EAST}/2")
        eventually(lambda: points()[-1]["nodes"] == 2, every=0.3)


@pytest.mark.slow
def test_a_former_release_is_reachable_and_has_no_history():
    with Cluster([EAST, WEST]) as cluster:
        cluster.binaries[WEST] = release_binary("0.2.0")
        cluster.start()
        wait_for_links(cluster, {(WEST, EAST): "unknown"}, pairs=[(EAST, WEST)])
        status = read_status(cluster, history_seconds=60)
        assert region_of(status, WEST)["answers"] and "history" not in region_of(status, WEST) and "history" in region_of(status, EAST)


def test_one_slow_scan_does_not_freeze_the_metrics():
    """A scan asks the peers about promoted secrets, so a peer that hangs for two seconds makes it slow."""
    with Cluster([EAST, WEST]) as cluster:
        cluster.start().client(EAST).create_secret(Name="promoted", SecretString="v", AddReplicaRegions=[{"Region": WEST}])
        cluster.wait_idle().client(WEST).stop_replication_to_replica(SecretId="promoted")
        read_status(cluster.wait_idle(), WEST)
        cluster.pause(EAST)
        read_status(cluster, WEST, how="here")
        time.sleep(1)
        cluster.resume(EAST)
        time.sleep(1)
        region_command(cluster, WEST, "pause", EAST)
        eventually(lambda: cluster.metric(WEST, "redoubt_replication_paused") == 1, 60, 0.5, "the metric of the pause")
