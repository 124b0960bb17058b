"""A node is ready only when its region has the identities and a session key, and every report of readiness says the same (docs/monitoring.md)."""
import json
import re
import shutil
import urllib.request

import pytest

import background
import groups
from cluster import ACCOUNT, Cluster, eventually

HOME, OTHER = "us-east-1", "eu-west-1"
LACKS_IDENTITIES = "this region has not yet copied the identities from their home"


def wait_green(cluster, node):
    """Polls without a pause, so that the next request follows the first 200 at once."""
    eventually(lambda: cluster.health(node)[0] == 200, every=0, what=f"the first green /health of {node}")


def caller(cluster, node, key):
    return cluster.client(cluster.region_of(node), via=node, service="sts", access_key=key["AccessKeyId"], secret_key=key["SecretAccessKey"],
                          session_token=key.get("SessionToken")).get_caller_identity()["Arn"]


def new_session(cluster, node):
    return cluster.client(cluster.region_of(node), via=node, service="sts").get_session_token()["Credentials"]


def new_user(cluster, name):
    iam = cluster.client(HOME, service="iam")
    iam.create_user(UserName=name)
    return iam.create_access_key(UserName=name)["AccessKey"]


def reports(cluster, node):
    """Returns whether the node is ready, by every report that there is."""
    with urllib.request.urlopen(cluster.metrics_endpoint(node) + "/status", timeout=5) as answer:
        status = json.load(answer)
    return {"/health": cluster.health(node)[0] == 200, "/readyz": cluster.why_not_ready(node) is None, "/status": status["ready"],
            "metric": cluster.metric(node, "redoubt_node_ready") == 1, "health": groups.run(cluster, node, "health").returncode == 0,
            "node status": groups.command(cluster, node, "node", "status")["ready"]}


@pytest.mark.parametrize("nodes", [1, 3])
def test_a_green_node_issues_sessions_that_every_region_accepts(nodes):
    with Cluster([HOME, OTHER], nodes=nodes) as cluster:
        cluster.start(wait=False)
        sessions = []
        for node in reversed(cluster.nodes_of()):
            wait_green(cluster, node)
            sessions.append(new_session(cluster, node))
        assert {caller(cluster, node, session)[-5:] for node in cluster.nodes_of() for session in sessions} == {":root"}


def test_a_new_region_waits_for_its_home_and_a_known_one_does_not():
    with Cluster([HOME, OTHER]) as cluster:
        cluster.start(HOME)
        key = new_user(cluster, "ann")
        cluster.stop(HOME)
        for _ in range(2):  # a restart does not make the region less new
            cluster.start(OTHER)
            assert not any(reports(cluster, OTHER).values()) and cluster.why_not_ready(OTHER).startswith(LACKS_IDENTITIES)
            assert re.search(f"reason +{LACKS_IDENTITIES}", groups.run(cluster, OTHER, "node", "status").stdout)
            assert LACKS_IDENTITIES in groups.run(cluster, OTHER, "status").stdout
            cluster.stop(OTHER)

        cluster.start(wait=False)
        wait_green(cluster, OTHER)
        assert caller(cluster, OTHER, key).endswith("user/ann")

        cluster.stop(HOME)
        cluster.kill(OTHER)
        cluster.start(OTHER, wait=False)
        wait_green(cluster, OTHER)
        assert all(reports(cluster, OTHER).values())
        assert caller(cluster, OTHER, key).endswith("user/ann") and new_session(cluster, OTHER)


def test_a_former_home_is_ready_while_the_new_home_is_away():
    """The setting names a region from which this one has never copied."""
    with Cluster([HOME, OTHER]) as cluster:
        cluster.start(HOME)
        key = new_user(cluster, "ann")
        cluster.stop(HOME)
        config = cluster.config(HOME)
        config.write_text(config.read_text().replace(f"home = {HOME}", f"home = {OTHER}"))
        for _ in range(2):
            cluster.start(HOME)
            eventually(lambda: cluster.metric(HOME, "redoubt_identity_home") == 0, what="the region follows its setting")
            assert all(reports(cluster, HOME).values()) and caller(cluster, HOME, key).endswith("user/ann")
            cluster.stop(HOME)


def delay_pages(cluster, milliseconds):
    links = [{"region": HOME, "from": {"delay_ms": milliseconds}}]
    assert background.post(cluster.node_data(OTHER) / "admin.sock", "/v1/faults", {"links": links})[0] == 200


def test_only_the_first_copy_has_to_be_complete(tmp_path):
    """A copy has three pages. The session key is in the first one, and the last user in the third."""
    with Cluster([HOME, OTHER]) as cluster:
        config = cluster.config(OTHER)
        config.write_text(config.read_text().replace("[node]\n", "[node]\nfaults = true\n"))
        cluster.start(HOME)
        (tmp_path / "users.json").write_text(json.dumps({"accounts": {ACCOUNT: {"users": {f"user{n}": {} for n in range(1100)}}}}))
        groups.command(cluster, HOME, "apply", str(tmp_path / "users.json"))
        key = new_user(cluster, "zoe")
        cluster.stop(HOME)
        store = cluster.node_data(HOME) / "store"
        shutil.copytree(store, tmp_path / "store")
        cluster.start(OTHER)
        delay_pages(cluster, 500)
        cluster.start(HOME)
        wait_green(cluster, OTHER)
        assert caller(cluster, OTHER, key).endswith("user/zoe")

        # The home goes back in time, so the other region copies everything again. The home is lost after the first page.
        delay_pages(cluster, 0)
        new_user(cluster, "ann")
        cluster.wait_idle().stop(HOME)
        shutil.rmtree(store)
        (tmp_path / "store").rename(store)
        delay_pages(cluster, 2000)
        cluster.start(HOME)
        sockets = [cluster.node_data(OTHER) / "admin.sock"]
        eventually(lambda: "home" not in background.ask_leader(sockets, "sync", HOME), what="an incomplete copy")
        cluster.kill(HOME)
        cluster.kill(OTHER)
        cluster.start(OTHER, wait=False)
        wait_green(cluster, OTHER)
        assert "home" not in background.ask_leader(sockets, "sync", HOME) and caller(cluster, OTHER, key).endswith("user/zoe")


def test_a_sealed_node_is_not_ready_in_any_report():
    with Cluster([HOME]) as cluster:
        cluster.start()
        assert groups.run(cluster, HOME, "key", "seal").returncode == 0
        assert not any(reports(cluster, HOME).values())
