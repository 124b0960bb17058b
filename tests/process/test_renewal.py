"""Nodes renew their certificates, and add names to those of the API (docs/certificates.md)."""
import json
import signal
import socket
import ssl
import subprocess

import groups
from administrator import records
from clock import Clock
from cluster import BINARY, Cluster, eventually
from groups import EAST, EUROPE, WEST
from settings import edit
from test_tls_clients import TlsCluster

DAY = 86400


def report(cluster, node=EAST):
    return json.loads(groups.run(cluster, node, "status", "--json").stdout or "{}")


def days_left(cluster, node=EAST):
    status = report(cluster, node)
    return [(row.get("certificate_ends", 0) - status["now_ms"] // 1000) // DAY for region in status.get("regions", []) for row in region["nodes"]]


def keep_one_signer(cluster, signer):
    for node in cluster.nodes_of():
        if node != signer:
            edit(cluster.config(node), peer={"ca_key": None})


def look_now(cluster):
    """Saves the wait for the next regular look at the files."""
    for process in cluster.processes.values():
        process.send_signal(signal.SIGHUP)


def test_all_nodes_and_the_witness_outlive_their_first_certificates():
    """Only one node has the authority's key. In the end, all nodes restart."""
    with Cluster([EAST, WEST], witness=EUROPE) as cluster:
        clock = Clock(cluster.folder)
        keep_one_signer(cluster, EAST)
        cluster.start(env=clock.environment())
        groups.command(cluster, EAST, "protect")
        for days in (400, 800, 1200):
            clock.move(days * DAY)
            eventually(lambda: len(left := days_left(cluster)) == 3 and min(left) > 700, 60, 0.5, f"new certificates after {days} days")
        for node in cluster.nodes_of():
            cluster.stop(node)
        cluster.start(env=clock.environment())
        with clock.signing():
            cluster.client(EAST, via=WEST, retries=5).create_secret(Name="later", SecretString="value")
        eventually(lambda: report(cluster)["problems"] == [], every=0.5)
        assert any(row["eventName"] == "RenewCertificate" and row["userIdentity"]["region"] == EUROPE for row in records(cluster))


def test_a_removed_node_and_a_removed_region_get_no_certificate():
    with Cluster([EAST, WEST], nodes=3) as cluster:
        clock = Clock(cluster.folder)
        keep_one_signer(cluster, f"{EAST}/0")
        cluster.start(env=clock.environment())
        removed = [f"{EAST}/2", f"{WEST}/2"]
        for node in removed:
            cluster.node_command(cluster.region_of(node), "remove", cluster.node_id(node))

        def renewed():
            paths = {node: cluster.node_data(node) / "renewed-node.pem" for node in cluster.nodes_of()}
            return {node: path.read_text() if path.exists() else None for node, path in paths.items()}
        clock.move(400 * DAY)
        eventually(lambda: {node for node, text in renewed().items() if text is None} == set(removed), 60, 0.5)
        eventually(lambda: all(cluster.metric(node, "redoubt_certificate_renewal_failing") for node in removed), 60, 0.5)
        before = renewed()
        assert [before[node] for node in removed] == [None, None]
        groups.run(cluster, EAST, "region", "remove", WEST, "--force").check_returncode()
        clock.move(800 * DAY)
        eventually(lambda: renewed()[f"{EAST}/1"] != before[f"{EAST}/1"], 60, 0.5)
        eventually(lambda: cluster.metric(f"{WEST}/0", "redoubt_certificate_renewal_failing"), 60, 0.5)
        assert renewed()[f"{WEST}/0"] == before[f"{WEST}/0"]


def test_a_region_that_is_cut_off_from_the_signer_renews_when_it_returns():
    with Cluster([EAST, WEST]) as cluster:
        clock = Clock(cluster.folder)
        keep_one_signer(cluster, EAST)
        cluster.start(env=clock.environment()).stop(EAST)
        clock.move(400 * DAY)
        eventually(lambda: cluster.metric(WEST, "redoubt_certificate_renewal_failing"), 60, 0.5)
        cluster.start(EAST, env=clock.environment())
        eventually(lambda: len(left := days_left(cluster)) == 2 and min(left) > 700, 60, 0.5)
        assert not cluster.metric(WEST, "redoubt_certificate_renewal_failing")


def test_a_region_whose_certificates_have_all_expired_renews_them():
    """Its nodes cannot connect to each other, so it has no leader. Only one of them has the authority's key."""
    with Cluster([EAST], nodes=3) as cluster:
        clock = Clock(cluster.folder)
        keep_one_signer(cluster, f"{EAST}/1")
        cluster.start(env=clock.environment()).client(EAST).create_secret(Name="old", SecretString="value")
        cluster.kill(EAST)
        clock.move(1200 * DAY)
        cluster.start(env=clock.environment(), wait=False)
        eventually(lambda: len(left := days_left(cluster)) == 3 and min(left) > 700, 90, 0.5)
        with clock.signing():
            assert cluster.client(EAST, retries=5).get_secret_value(SecretId="old")["SecretString"] == "value"
        revived = {row["userIdentity"]["principalId"] for row in records(cluster) if row["eventName"] == "ReviveCertificate"}
        assert revived == {cluster.node_id(f"{EAST}/{number}") for number in (0, 2)}


def test_nothing_outlives_the_authority_and_its_end_is_announced():
    """The API shares the node's certificate here."""
    with TlsCluster([EAST]) as cluster:
        clock = Clock(cluster.folder)
        edit(cluster.config(EAST), peer={"renew": "false"})
        cluster.start(env=clock.environment())
        clock.move(3400 * DAY)
        assert "authority_ending" in {row["kind"] for row in report(cluster)["notices"]}
        assert not (cluster.node_data(EAST) / "renewed-node.pem").exists()
        clock.move(0)
        short = subprocess.check_output(["openssl", "x509", "-in", cluster.data / "ca.crt", "-key", cluster.data / "ca.key", "-days", "800"])
        (cluster.data / "ca.crt").write_bytes(short)
        clock.move(400 * DAY)
        edit(cluster.config(EAST), peer={"renew": "true"})
        look_now(cluster)
        eventually((cluster.node_data(EAST) / "renewed-node.pem").exists, 60)
        ends = [subprocess.check_output(["openssl", "x509", "-noout", "-enddate", "-in", path])
                for path in (cluster.data / "ca.crt", cluster.node_data(EAST) / "renewed-node.pem")]
        assert ends[0] == ends[1]
        eventually(lambda: days_left(cluster) == [399], every=0.2)


def has_name(cluster, region, name):
    context = ssl.create_default_context(cafile=cluster.ca)
    try:
        with context.wrap_socket(socket.create_connection(("127.0.0.1", int(cluster.endpoint(region).rpartition(":")[2])), 30), server_hostname=name):
            return True
    except ssl.SSLCertVerificationError:
        return False


def test_a_stored_name_gets_into_every_certificate_and_out_again():
    with TlsCluster([EAST, WEST]) as cluster:
        keep_one_signer(cluster, EAST)
        for region in cluster.regions:
            pair = {f"tls_{name}": cluster.node_folder(region) / f"api.{name}" for name in ("cert", "key")}
            subprocess.run([BINARY, "region", "api-cert", "--ca-cert", cluster.ca, "--ca-key", cluster.data / "ca.key", "--host", "localhost",
                            "--cert", pair["tls_cert"], "--key", pair["tls_key"]], check=True, timeout=60)
            edit(cluster.config(region), api=pair)
        cluster.start()
        groups.command(cluster, EAST, "config", "set", "api.tls_names=secrets.example.com,192.0.2.7")
        for name in ("secrets.example.com", "192.0.2.7", "localhost"):
            eventually(lambda: all(has_name(cluster, region, name) for region in cluster.regions), every=0.1, what=name)
        cluster.stop(WEST)
        assert has_name(cluster.start(WEST), WEST, "secrets.example.com")
        groups.command(cluster, EAST, "config", "unset", "api.tls_names")
        eventually(lambda: not any(has_name(cluster, region, "secrets.example.com") for region in cluster.regions), every=0.1)

        # A node cannot choose a name for itself.
        edit(cluster.config(WEST), api={"tls_names": "bank.example.com"})
        look_now(cluster)
        eventually(lambda: (WEST, "renewal_failing") in {(row["region"], row["kind"]) for row in report(cluster)["notices"]}, 60, 0.5)
        assert not has_name(cluster, WEST, "bank.example.com")
