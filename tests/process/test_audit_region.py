"""A search of a region's audit trail has the records of all nodes, or names the nodes that it lacks. One node runs the previous release."""
import json
import subprocess

import pytest

from administrator import ask
from cluster import BINARY, Cluster, eventually
from releases import release_binary
from runbook import members

EAST = "us-east-1"
FIRST, SECOND, FORMER = (f"{EAST}/{number}" for number in range(3))


@pytest.fixture(scope="module")
def region():
    with Cluster([EAST], nodes=3) as cluster:
        cluster.binaries = {node: release_binary("0.2.0") for node in cluster.nodes_of()}  # the region begins at that release's level
        cluster.start().wait_leader(EAST)
        for node in (FIRST, SECOND):
            cluster.stop(node)
            del cluster.binaries[node]
            cluster.start(node)
        # The former release leaves out the nodes that it has not heard from yet.
        eventually(lambda: all(one["live"] for node in cluster.nodes_of() for one in members(cluster, node).values()), what="all nodes")
        yield cluster


def plant(cluster, node, event, ids, file=1):
    """Adds a file of old records, all from one second, to a node's trail."""
    records = [{"eventTime": "2020-01-31T10:00:00Z", "eventName": event, "eventID": name} for name in ids]
    (cluster.node_data(node) / "audit" / f"events.log.{file}").write_text("".join(json.dumps(one, separators=(",", ":")) + "\n" for one in records))
    return ids


def lookup(cluster, node, event):
    """The sorted ids of all pages, and the nodes that the last page names as missing."""
    ids, terms = [], {"event": event}
    for _ in range(50):
        status, page = ask(cluster.endpoint(node), "LookupEvents", (cluster.access_key, cluster.secret_key), **terms)
        assert status == 200, page
        ids += [one["id"] for one in page["events"]]
        if "next" not in page:
            return sorted(ids), [gap["node"] for gap in page.get("missing", [])]
        terms["after"] = page["next"]
    raise AssertionError("the pages do not end")


def search(cluster, *options):
    return subprocess.run([BINARY, "audit", "search", *options], text=True, capture_output=True, timeout=60, env=cluster.environment())


def ids_of(done):
    return sorted(json.loads(line)["eventID"] for line in done.stdout.splitlines())


def test_a_busy_second_loses_no_record(region):
    ids = plant(region, SECOND, "Busy", [f"{i:04}" for i in (*range(900, 1000), *range(900))], file=2)
    assert lookup(region, FIRST, "Busy") == (sorted(ids), [])


def test_every_node_finds_the_records_of_all(region):
    ids = sorted(name for node in region.nodes_of() for name in plant(region, node, "Mixed", [f"{i:03}-{node[-1]}" for i in range(150)]))
    for node in region.nodes_of():
        assert lookup(region, node, "Mixed") == (ids, []), node
    for place in (("--config", region.config(FIRST), "--all-nodes"), ("--endpoint", region.endpoint(SECOND))):
        done = search(region, *place, "--event", "Mixed")
        assert (done.returncode, ids_of(done), done.stderr) == (0, ids, "")
    done = search(region, "--config", region.config(FORMER), "--all-nodes", "--event", "Mixed")
    assert (done.returncode, ids_of(done)) == (1, ids) and "may be incomplete" in done.stderr


def test_a_search_of_one_node_names_the_others(region):
    ids = plant(region, FIRST, "Local", ["own"], file=3)
    done = search(region, "--config", region.config(FIRST), "--event", "Local")
    assert (done.returncode, ids_of(done)) == (0, ids)
    assert "--all-nodes" in done.stderr and region.node_id(SECOND) in done.stderr and region.node_id(FORMER) in done.stderr


def test_a_node_that_is_down_is_named(region):
    plant(region, SECOND, "Hidden", ["hidden"], file=4)
    lost = region.node_id(SECOND)
    region.stop(SECOND)
    region.wait_leader(EAST)
    try:
        assert lookup(region, FIRST, "Hidden") == ([], [lost])
        done = search(region, "--config", region.config(FIRST), "--all-nodes", "--event", "Hidden")
        assert (done.returncode, done.stdout) == (1, "") and f"lacks records of node {lost}: it does not answer" in done.stderr
        done = search(region, "--config", region.config(SECOND), "--event", "Hidden")
        assert ids_of(done) == ["hidden"] and "this node only" in done.stderr
    finally:
        region.start(SECOND)
