"""The cures of `redoubt status` for nodes, their certificates and their settings."""
import math
import os
import shutil
import subprocess

import pytest

import groups
import simulator
import wire
from cluster import REGIONS, Cluster, eventually
from cure_tests import cure, findings, reload, restart
from groups import EAST, WEST
from settings import edit
from sickness import damage_until_noticed
from test_root_key import key
from test_runbooks_machines import DISK_MIB, Disks

pytestmark = [pytest.mark.simulated, pytest.mark.only_simulated, pytest.mark.usefixtures("fresh_hosts")]


@pytest.fixture
def one():
    with Cluster([EAST]) as cluster:
        yield cluster.start()


@pytest.fixture
def three():
    """The tests read the status at the first node, and strike `follower`, which is another one."""
    with Cluster([EAST], nodes=3, spares=1) as cluster:
        cluster.follower = cluster.start().followers(EAST)[-1]
        yield cluster


def transfer(cluster):
    return groups.run(cluster, cluster.wait_leader(EAST), "node", "transfer")


@pytest.mark.parametrize("will_return", [True, False])
def test_a_node_is_down(three, will_return):
    three.kill(three.follower)
    cure(three, "node_down", yes=will_return)


def test_a_region_has_no_quorum(three):
    for node in three.nodes_of()[1:]:
        three.kill(node)
    cure(three, "no_leader")


def test_a_new_region_waits_for_its_identities():
    with Cluster([EAST, WEST]) as cluster:
        cluster.start(WEST)
        cure(cluster, "node_not_ready", at=WEST, wait=lambda node: cluster.start(EAST))


def test_a_disk_hangs(three):
    simulator.set_disk(three.simulated_host(three.follower), math.inf)
    cure(three, "node_stuck", repair_disk=lambda node: simulator.set_disk(three.simulated_host(node)))


def test_a_disk_is_slow(three):
    simulator.set_disk(three.simulated_host(three.follower), 1.6)
    cure(three, "disk_slow", repair_disk=lambda node: simulator.set_disk(three.simulated_host(node)))


def set_clocks(cluster, offset, nodes):
    for node in nodes:
        simulator.set_clock(cluster.simulated_host(node), offset)
    return list(nodes)


def test_a_clock_is_wrong(three):
    simulator.set_clock(three.simulated_host(three.follower), 1200)
    steps = []
    cure(three, "clock_off", set_clock=lambda *nodes: steps.append(set_clocks(three, 0, nodes)))
    assert steps[0] == [three.follower]


@pytest.mark.parametrize("regions, nodes", [([EAST], 3), (REGIONS, 1)])
def test_most_clocks_are_wrong(regions, nodes):
    """The finding is then about the only node whose clock is right."""
    with Cluster(regions, nodes=nodes) as cluster:
        right = cluster.start().node_id(cluster.nodes_of()[0])
        set_clocks(cluster, 1200, cluster.nodes_of()[1:])
        eventually(lambda: [row.get("node") for row in findings(cluster, EAST) if row["kind"] == "clock_off"] == [right],
                   60, 1, "a finding about the right clock alone")
        cure(cluster, "clock_off", set_clock=lambda *nodes: set_clocks(cluster, 0, nodes))


def test_a_node_is_sealed(three):
    key(three, three.follower, "seal")
    cure(three, "node_sealed", text=(three.data / EAST / "root.key").read_text())


def test_a_node_runs_twice(three):
    cloned, clone = three.follower, three.add_node(EAST)
    three.stop(cloned)
    shutil.copytree(three.node_folder(cloned), three.node_folder(clone), dirs_exist_ok=True, ignore=shutil.ignore_patterns("*.conf", "*.sock"))
    (three.node_data(clone) / "machine").unlink()  # the clone does not notice that it has moved, and so does not exit
    shutil.copy(three.data / "ca.crt", three.node_folder(clone))
    three.start(cloned)
    three.start(clone, wait=False)
    cure(three, "node_duplicate", stop_duplicate=lambda node: three.kill(clone))


@pytest.mark.parametrize("rebuilds_itself", [True, False])
def test_a_disk_has_gone_back(three, rebuilds_itself):
    node, copy = three.follower, three.folder / "copy"
    shutil.copytree(three.node_data(node), copy, ignore=shutil.ignore_patterns("*.sock"))
    three.client(EAST).create_secret(Name="later", SecretString="value")
    three.wait_idle().kill(node)
    shutil.rmtree(three.node_data(node))
    copy.rename(three.node_data(node))
    three.start(node, wait=False)
    cure(three, "node_outdated", within=9, yes=rebuilds_itself)


def test_the_leader_flaps(three):
    cure(three, "leader_flapping", meanwhile=lambda: transfer(three), remove_cause=lambda *nodes: None)


def test_requests_fail():
    with Cluster([EAST, WEST]) as cluster:
        cluster.start().wait_idle().kill(WEST)
        cure(cluster, "requests_failing", meanwhile=lambda: wire.call(cluster, "ListSecrets", signer=wire.Signer(cluster, region=WEST)))


def test_a_disk_fills():
    with Cluster([EAST]) as cluster, Disks(cluster, [EAST]) as disks:
        disks.fill(cluster.start().node(EAST))
        cure(cluster, "disk_full", free_space=disks.empty, leaves=["disk_low"])
        cure(cluster, "disk_low",
             free_space=lambda node: subprocess.run(["mount", "-o", f"remount,size={4 * DISK_MIB}m", cluster.node_data(node)], check=True))
        cluster.stop(EAST)


def fill_store(cluster, n_secrets, size):
    client = cluster.client(EAST, retries=3)
    for i in range(n_secrets):
        client.create_secret(Name=f"some/{i}", SecretBinary=os.urandom(size))


def test_a_table_is_damaged(three):
    fill_store(three, 20, 8000)
    restart(three, three.follower)
    cure(three, "store_damaged", within=9, meanwhile=lambda: damage_until_noticed(three, three.follower), repair_disk=lambda node: None)


def test_a_large_store_is_not_checked_yet(one):
    fill_store(one, 350, 60_000)
    restart(one, EAST)
    cure(one, "store_unchecked")


def test_the_store_cannot_write_a_table(one):
    """Deletions make the store merge its tables, and folders have the names of the next tables."""
    client, store = one.client(EAST), one.node_data(EAST) / "store"
    for i in range(40):
        client.create_secret(Name=f"gone/{i}", SecretString="value")
        client.delete_secret(SecretId=f"gone/{i}", ForceDeleteWithoutRecovery=True)
    last = max(int(path.stem) for path in store.glob("[0-9]*"))
    taken = [store / f"{last + i:06}.sst" for i in range(2, 50)]
    for path in taken:
        path.mkdir()
    cure(one, "store_errors", within=120, repair_disk=lambda node: [path.rmdir() for path in taken])


# ---- certificates ----

def x509(*words, text):
    return subprocess.run(["openssl", "x509", "-copy_extensions", "copy", *words], input=text, capture_output=True, check=True).stdout


def shorten_certificate(cluster, days):
    path = cluster.node_folder(EAST) / "node.crt"
    request = x509("-x509toreq", "-key", path.with_suffix(".key"), text=path.read_bytes())
    path.write_bytes(x509("-req", "-CA", cluster.data / "ca.crt", "-CAkey", cluster.data / "ca.key", "-days", str(days), text=request))


def replace_certificate(cluster):
    """Returns the arguments of cure() for a new certificate."""
    def install(node):
        for suffix in ("crt", "key"):
            (cluster.folder / f"new.{suffix}").replace(cluster.node_folder(node) / f"node.{suffix}")
        reload(cluster, node)
    return {"blanks": {"CA_CERT": cluster.data / "ca.crt", "CA_KEY": cluster.data / "ca.key", "CERT": cluster.folder / "new.crt",
                       "KEY": cluster.folder / "new.key"}, "install_certificate": install}


def test_certificates_end():
    with Cluster([EAST]) as cluster:
        edit(cluster.config(EAST), peer={"renew": "false"})
        shorten_certificate(cluster, 13)
        cure(cluster.start(), "certificate_expiring", **replace_certificate(cluster))
        shorten_certificate(cluster, -1)
        restart(cluster, EAST)
        cure(cluster, "certificate_expired", **replace_certificate(cluster))


def test_a_certificate_is_refused(one):
    path = one.node_folder(EAST) / "node.crt"
    good = path.read_bytes()
    shorten_certificate(one, -1)
    reload(one, EAST)
    cure(one, "certificate_refused", install_certificate=lambda node: path.write_bytes(good))


def test_no_node_can_renew():
    with Cluster([EAST]) as cluster:
        def name_the_key(node):
            edit(cluster.config(node), peer={"ca_key": cluster.data / "ca.key"})
            reload(cluster, node)
        edit(cluster.config(EAST), peer={"ca_key": None})
        shorten_certificate(cluster, 100)
        cure(cluster.start(), "renewal_failing", edit_settings=name_the_key)


@pytest.mark.parametrize("renews", [True, False])
def test_the_authority_ends(renews):
    with Cluster([EAST]) as cluster:
        edit(cluster.config(EAST), peer={"renew": str(renews).lower()})
        authority = cluster.data / "ca.crt"
        good = authority.read_bytes()
        authority.write_bytes(x509("-key", cluster.data / "ca.key", "-days", "300", text=good))
        acts = {"leaves": ["certificate_files_stale"]} if renews else {"install_certificate": lambda node: authority.write_bytes(good)}
        cure(cluster.start(), "authority_ending", **acts)
        if renews:
            cure(cluster, "certificate_files_stale")


def test_a_certificate_lacks_the_shared_name():
    with Cluster([EAST], nodes=3) as cluster:
        for node in cluster.nodes_of():
            files = {name: cluster.node_folder(node) / f"api.{name}" for name in ("crt", "key")}
            hosts = "127.0.0.1" if node == cluster.nodes_of()[-1] else "127.0.0.1,secrets.example.com"
            subprocess.run([cluster.binary(node), "region", "api-cert", "--ca-cert", cluster.data / "ca.crt", "--ca-key", cluster.data / "ca.key",
                            "--host", hosts, "--cert", files["crt"], "--key", files["key"]], check=True)
            edit(cluster.config(node), api={"tls_cert": files["crt"], "tls_key": files["key"]})
        cure(cluster.start(wait=False), "certificate_names_differ", blanks={"NAME": "secrets.example.com"})


# ---- settings ----

def test_a_reload_is_refused(three):
    good = three.config(three.follower).read_text()
    edit(three.config(three.follower), node={"log_levl": "debug"})
    reload(three, three.follower)
    assert "log_levl" in cure(three, "reload_refused", edit_settings=lambda node: three.config(node).write_text(good))


def test_a_stored_setting_is_refused(one):
    groups.command(one, EAST, "config", "set", f"identity.web_providers={one.folder}/missing.json")
    cure(one, "setting_refused", remove_cause=lambda node: groups.command(one, node, "config", "unset", "identity.web_providers"))


def test_the_files_of_nodes_disagree(three):
    def store(node):
        groups.command(three, node, "config", "set", "quotas.tags=60")
    edit(three.config(three.follower), quotas={"tags": 60})
    reload(three, three.follower)
    cure(three, "settings_differ", edit_settings=lambda node: [store(node), edit(three.config(node), quotas={"tags": None})])
    edit(three.config(three.follower), quotas={"tags": 70})
    reload(three, three.follower)
    cure(three, "settings_overridden", edit_settings=lambda node: edit(three.config(node), quotas={"tags": None}))
