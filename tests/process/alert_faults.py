"""Real faults for the alerts of packaging/monitoring. Each story has regions of its own, which are one job of the shared Prometheus. A story says
exactly which alerts fire, for which region, peer and node; then it mends the fault and waits until they are resolved."""
import concurrent.futures
import contextlib
import http.server
import json
import os
import re
import shutil
import signal
import subprocess
import threading
import time

import account_copies
import backups
import cloud_service
import groups
import test_audit
import wire
from clients import Sdk
from clock import Clock
from cluster import BINARY, Cluster, eventually, wait_in_sync
from functions import Functions, Template
from public_endpoint import Deployment
from releases import release_binary
from runbook import region_command
from settings import edit
from sickness import HANG, damage_until_noticed, delay_syncs, disk_environment, flip_bit_of
from test_compare import restore_an_old_copy, set_interval
from test_group_status import CUT, discard_conflicts
from test_kms import kms_client
from test_metrics import get
from test_root_key import key
from test_runbooks_machines import RESERVE_MIB, Disks
from theft import interrupt_rekey

EAST, WEST = "us-east-1", "us-west-2"
PATIENCE = 120
DAY = 86400
STORIES = []


def story(function):
    STORIES.append(function)
    return function


class Watch:
    """What one story sees of Prometheus. An alert is written "NAME WHERE", without "Redoubt": WHERE is its node, its region, or REGION>PEER."""

    def __init__(self, prometheus, job):
        self.prometheus, self.job, self.nodes = prometheus, job, {}
        self.fired, self.resolved, self.moments = set(), set(), {}
        self.ignored = "RedoubtDataAtRisk"  # most stories have a secret without a replica

    def scrape(self, cluster, *more):
        """All nodes, and `more`."""
        self.nodes = {cluster.metrics_endpoint(node).removeprefix("http://"): node for node in [*cluster.nodes_of(), *more]}
        self.prometheus.watch(self.job, list(self.nodes))

    def begin(self, cluster):
        """Until all nodes have been seen, and no alert fires."""
        self.scrape(cluster)
        eventually(lambda: len(self.prometheus.now(f'redoubt:node{{job="{self.job}"}}')) == len(self.nodes), PATIENCE, 0.5, "the first scrapes")
        self.expect()

    def name(self, alert):
        labels = alert["labels"]
        for text in alert["annotations"].values():
            assert not re.search(r"<no value>|<error|  | [.,]|%!", text), alert  # a label that it lacks leaves a gap
        node = self.nodes.get(labels.get("instance"))
        if node and "region" in labels:
            assert labels["region"] == node.partition("/")[0], alert
        where = node or ">".join(labels[label] for label in ("region", "peer") if label in labels)
        return f"{labels['alertname'].removeprefix('Redoubt')} {where}".strip()

    def expect(self, *alerts, meanwhile=lambda: None):
        """Until these fire and no others. With none: until all nodes answer too, so that it is not for lack of metrics."""
        deadline, own = time.monotonic() + PATIENCE, f'{{job="{self.job}"}}'
        while True:
            meanwhile()
            firing = {self.name(alert) for alert in self.prometheus.firing(self.job) if alert["labels"]["alertname"] != self.ignored}
            pending = f'ALERTS{{job="{self.job}",alertname!="{self.ignored}"}}'
            if firing == set(alerts) and (alerts or not self.prometheus.now(f"{pending} or up{own} == 0")):
                break
            assert time.monotonic() < deadline, f"{self.job}: {sorted(firing)} fire, not {sorted(alerts)}"
            time.sleep(0.5)
        print(f"{time.time() - self.prometheus.began:5.1f} s  {self.job}: {sorted(alerts)}")
        names = {"Redoubt" + alert.split()[0] for alert in alerts}
        self.resolved |= self.fired - names
        self.fired |= names

    def expect_among(self, *alerts):
        """Waits until these alerts fire, whatever else does. A short alert may end before the others of its fault have begun."""
        eventually(lambda: set(alerts) <= {self.name(alert) for alert in self.prometheus.firing(self.job)}, PATIENCE, 0.5, str(alerts))
        self.fired |= {"Redoubt" + alert.split()[0] for alert in alerts}

    def remember(self, moment):
        """Keeps the time and the firing alerts for a test that runs after the stories."""
        self.moments[moment] = time.time(), self.prometheus.firing(self.job)


def restart(cluster, node, **how):
    cluster.stop(node)
    cluster.forget_time(node)
    cluster.start(node, **how)


def openssl(*arguments, input):
    return subprocess.run(["openssl", "x509", *arguments], input=input, stdout=subprocess.PIPE, check=True, timeout=60).stdout


def transfer(cluster, region):
    """It is refused while the last one is under way."""
    subprocess.run([cluster.binary(region), "node", "transfer", "--config", cluster.config(cluster.wait_leader(region))], capture_output=True,
                   timeout=60)


@story
def nodes_die(watch):
    with Cluster([EAST], nodes=3) as cluster:
        watch.begin(cluster.start())
        first, second, last = cluster.wait_leader(EAST), *cluster.followers(EAST)
        cluster.kill(first)
        watch.expect(f"NodeDown {first}", f"QuorumAtRisk {EAST}")
        cluster.kill(second)
        watch.expect(f"NodeDown {first}", f"NodeDown {second}", f"NodeNotReady {last}", f"RegionDown {EAST}")
        cluster.start(first, second)
        watch.expect()
        watch.expect(f"LeaderFlapping {EAST}", meanwhile=lambda: transfer(cluster, EAST))
        watch.expect()


@story
def a_node_is_sealed_and_another_cloned(watch):
    with Cluster([EAST], nodes=3, spares=1) as cluster:
        watch.begin(cluster.start())
        sealed, cloned = cluster.followers(EAST)
        key(cluster, sealed, "seal")
        watch.expect(f"NodeSealed {sealed}")
        key(cluster, sealed, "unseal", text=(cluster.data / EAST / "root.key").read_text())
        clone = cluster.add_node(EAST)
        cluster.stop(cloned)
        shutil.copytree(cluster.node_folder(cloned), cluster.node_folder(clone), dirs_exist_ok=True,
                        ignore=shutil.ignore_patterns("*.conf", "*.sock"))
        (cluster.node_data(clone) / "machine").unlink()  # the clone does not notice that it has moved, and so does not exit
        shutil.copy(cluster.data / "ca.crt", cluster.node_folder(clone))
        cluster.start(cloned)
        cluster.start(clone, wait=False)
        watch.expect(f"NodeOutdated {cloned}", f"QuorumAtRisk {EAST}")
        cluster.kill(clone)
        watch.expect()


@story
def redoubt(watch):
    """The job of the example: its node has never answered. Later its certificates end."""
    with Cluster([EAST]) as cluster:
        edit(cluster.config(EAST), peer={"renew": "false"})
        watch.scrape(cluster)
        watch.expect(f"NodeDown {EAST}")
        cluster.start()
        path = cluster.node_folder(EAST) / "node.crt"
        good = path.read_bytes()

        def install(certificate):
            path.write_bytes(certificate)
            cluster.processes[EAST].send_signal(signal.SIGHUP)

        def ending_in(days):
            request = openssl("-x509toreq", "-key", path.with_suffix(".key"), "-copy_extensions", "copy", input=good)
            return openssl("-req", "-CA", cluster.data / "ca.crt", "-CAkey", cluster.data / "ca.key", "-copy_extensions", "copy", "-days", str(days),
                           input=request)
        install(ending_in(13))
        watch.expect(f"CertificateExpiring {EAST}")
        install(ending_in(-1))
        watch.expect(f"CertificateAlmostExpired {EAST}", f"CertificateRefused {EAST}")
        settings = cluster.config(EAST).read_text()
        cluster.config(EAST).write_text(settings + "[node]\nlog_levl = debug\n")
        install(ending_in(15))
        watch.expect(f"ReloadRefused {EAST}")
        cluster.config(EAST).write_text(settings)
        install(ending_in(15))
        watch.expect()


@story
def clients_cannot_come_in(watch):
    """The balancer stops, and returns with one of two nodes. The other node then starts with a certificate that clients do not trust."""
    with Deployment([EAST, WEST]) as site:
        watch.begin(site.start().publish(site.old))
        site.old.targets = []
        watch.expect(f"PublicUrlFailing {EAST}", f"PublicUrlFailing {WEST}")
        site.old.targets = [site.port_of(EAST)]
        watch.expect(f"NodeUnreached {WEST}")
        site.stop(WEST)
        for source, path in zip(site.company.issue("127.0.0.2"), site.files(WEST)):
            shutil.copyfile(source, path)
        site.start(WEST, wait=False)
        watch.expect(f"CertificateUnfit {WEST}", f"RegionDown {WEST}")
        site.admin("authority", "add", site.company.path)
        site.old.targets.append(site.port_of(WEST))
        watch.expect()


@story
def certificates_cannot_be_renewed(watch):
    """The node has lost the authority's key. The authority is then cut down to 300 days, and gets its ten years back."""
    with Cluster([EAST]) as cluster:
        authority, key = cluster.data / "ca.crt", cluster.data / "ca.key"
        path, good = cluster.node_folder(EAST) / "node.crt", authority.read_bytes()
        request = openssl("-x509toreq", "-key", path.with_suffix(".key"), "-copy_extensions", "copy", input=path.read_bytes())
        path.write_bytes(openssl("-req", "-CA", authority, "-CAkey", key, "-copy_extensions", "copy", "-days", "100", input=request))
        edit(cluster.config(EAST), peer={"ca_key": None})
        authority.write_bytes(openssl("-key", key, "-days", "300", input=good))
        watch.scrape(cluster.start())
        watch.expect(f"RenewalFailing {EAST}", f"AuthorityEnding {EAST}")
        authority.write_bytes(good)
        edit(cluster.config(EAST), peer={"ca_key": key})
        cluster.processes[EAST].send_signal(signal.SIGHUP)
        watch.expect()


@story
def the_keys_have_leaked(watch):
    with Cluster([EAST]) as cluster:
        watch.scrape(cluster.start())
        interrupt_rekey(cluster)
        watch.expect(f"RekeyUnfinished {EAST}", f"KeysExposed {EAST}")
        groups.command(cluster, EAST, "rekey", "continue")
        groups.command(cluster, EAST, "rekey", "files")
        watch.expect(f"KeysExposed {EAST}")
        subprocess.run([BINARY, "key", "next", "--file", cluster.data / EAST / "root.key"], check=True)
        groups.command(cluster, EAST, "key", "rotate-root")
        edit(cluster.config(EAST), api={"credentials": None})
        cluster.processes[EAST].send_signal(signal.SIGHUP)
        eventually(lambda: groups.run(cluster, EAST, "rekey", "secrets").returncode == 0, 60, 1)
        watch.expect()


@story
def settings_do_not_work_everywhere(watch):
    """One follower names a backup folder that is missing. Later no node can read its identity providers."""
    with Cluster([EAST], nodes=3) as cluster:
        watch.begin(cluster.start())
        follower, target, mount = cluster.followers(EAST)[0], cluster.folder / "backups", cluster.folder / "mount"
        target.mkdir()
        edit(cluster.config(follower), backup={"target": mount / "backups"})
        cluster.processes[follower].send_signal(signal.SIGHUP)
        groups.command(cluster, EAST, "config", "set", f"backup.target={target}")
        watch.expect(f"BackupTargetUnusable {follower}")
        mount.symlink_to(cluster.folder)
        groups.command(cluster, EAST, "config", "set", f"identity.web_providers={cluster.folder}/missing.json")
        watch.expect(*(f"SettingRefused {node}" for node in cluster.nodes_of()))
        groups.command(cluster, EAST, "config", "unset", "identity.web_providers")
        watch.expect()


@story
def a_secret_is_in_one_region(watch):
    watch.ignored = ""
    with Cluster([EAST, WEST]) as cluster:
        watch.begin(cluster.start())
        cluster.client(EAST).create_secret(Name="alone", SecretString="value")
        watch.expect(f"DataAtRisk {EAST}")
        groups.command(cluster, EAST, "protect")
        watch.expect()


@story
def a_disk_fills(watch):
    with Cluster([EAST]) as cluster, Disks(cluster, [EAST]) as disks:
        assert shutil.disk_usage(cluster.node_data(EAST)).free < 3 * RESERVE_MIB << 20
        watch.scrape(cluster.start())
        watch.expect(f"DiskLow {EAST}")
        disks.fill(EAST)
        watch.expect(f"DiskFull {EAST}", f"RequestsFailing {EAST}",
                     meanwhile=lambda: wire.call(cluster, "CreateSecret", {"Name": str(time.time()), "ClientRequestToken": "0" * 32}))
        subprocess.run(["mount", "-o", f"remount,size={8 * RESERVE_MIB}m", cluster.node_data(EAST)], check=True)
        watch.expect(meanwhile=lambda: wire.call(cluster, "ListSecrets"))
        cluster.stop(EAST)


@story
def a_node_is_sick(watch):
    with Cluster([EAST], nodes=3) as cluster:
        _, on_slow_disk, off_in_time = cluster.nodes_of()
        clock = Clock(cluster.folder)
        cluster.start(on_slow_disk, wait=False, env=disk_environment(cluster, on_slow_disk))
        cluster.start(off_in_time, wait=False, env=clock.environment())
        cluster.start(f"{EAST}/0").wait_ready(EAST)
        watch.begin(cluster)
        clock.move(600)
        delay_syncs(cluster, on_slow_disk, 1200)
        watch.expect(f"ClockOff {off_in_time}", f"DiskSlow {on_slow_disk}")
        clock.move(0)
        delay_syncs(cluster, on_slow_disk, HANG)
        try:
            watch.expect_among(f"NodeStuck {on_slow_disk}")
        finally:
            delay_syncs(cluster, on_slow_disk, 0)
        watch.expect()


@story
def a_table_is_damaged(watch):
    with Cluster([EAST]) as cluster:
        client, store = cluster.start().client(EAST), cluster.node_data(EAST) / "store"
        for i in range(20):
            client.create_secret(Name=f"some/{i}", SecretString="x" * 8000)
        restart(cluster, EAST)
        tables = damage_until_noticed(cluster, EAST)
        watch.scrape(cluster)
        watch.expect(f"StoreDamaged {EAST}", f"RegionDown {EAST}")
        cluster.stop(EAST)
        for table in filter(os.path.exists, tables):
            flip_bit_of(table)
        (store / "DAMAGED").unlink()
        cluster.start()
        watch.expect()


@story
def the_store_cannot_write_a_table(watch):
    """Deletions make the store merge its tables, and folders have the names of the next ones. The node would end at its next write."""
    with Cluster([EAST]) as cluster:
        client, store = cluster.start().client(EAST), cluster.node_data(EAST) / "store"
        while True:  # again where the store has merged meanwhile
            tables = set(store.glob("*.sst"))
            for i in range(40):
                client.create_secret(Name=f"gone/{i}", SecretString="value")
                client.delete_secret(SecretId=f"gone/{i}", ForceDeleteWithoutRecovery=True)
            if tables == set(store.glob("*.sst")):
                break
        last = max(int(path.stem) for path in store.glob("[0-9]*"))
        taken = [store / f"{last + i:06}.sst" for i in range(2, 50)]
        for path in taken:
            path.mkdir()
        watch.scrape(cluster)
        watch.expect(f"StoreErrors {EAST}")
        cluster.kill(EAST)
        for path in taken:
            path.rmdir()
        cluster.start()
        watch.expect()


@story
def a_region_dies(watch):
    """It is the home of the identities. The survivor restarts meanwhile, and then has no age of its copy."""
    with Cluster([EAST, WEST]) as cluster:
        watch.begin(cluster.start())
        kms = kms_client(cluster, WEST)
        shared = kms.create_key(MultiRegion=True)["KeyMetadata"]["KeyId"]
        kms.replicate_key(KeyId=shared, ReplicaRegion=EAST)
        cluster.kill(EAST)
        kms.enable_key_rotation(KeyId=shared)
        cluster.client(WEST).create_secret(Name="waits", SecretString="value", AddReplicaRegions=[{"Region": EAST}])
        alerts = (f"NodeDown {EAST}", f"RegionDown {EAST}", f"PeerUnreachable {WEST}>{EAST}", f"ReplicationLag {WEST}>{EAST}",
                  f"IdentitiesStale {WEST}", f"KeyExchangeFailing {WEST}>{EAST}")
        watch.expect(*alerts)
        restart(cluster, WEST)
        age = f'redoubt_identity_copy_age_seconds{{job="{watch.job}"}}[3s]'
        eventually(lambda: not watch.prometheus.now(age), PATIENCE, 0.5, "no age")
        watch.expect(*alerts)
        cluster.start(EAST)
        watch.expect()


@story
def replicas_need_a_decision(watch):
    """One has a namesake in its way. Of another one the primary's region knows nothing after a restore."""
    with Cluster([EAST, WEST]) as cluster:
        set_interval(cluster, EAST, 1)
        cluster.start()
        east, west = cluster.client(EAST, retries=3), cluster.client(WEST, retries=3)

        def forgotten():
            east.create_secret(Name="orphan", SecretString="value", AddReplicaRegions=[{"Region": WEST}])
            wait_in_sync(east, "orphan", [WEST])
        restore_an_old_copy(cluster, EAST, forgotten)
        west.create_secret(Name="taken", SecretString="theirs")
        east.create_secret(Name="taken", SecretString="ours", AddReplicaRegions=[{"Region": WEST}])
        watch.scrape(cluster)
        watch.expect(f"ReplicationFailed {EAST}>{WEST}", f"ReplicasDiffer {EAST}>{WEST}")
        east.remove_regions_from_replication(SecretId="taken", RemoveReplicaRegions=[WEST])
        watch.expect(f"ReplicasDiffer {EAST}>{WEST}")
        region_command(cluster, EAST, "remove", WEST, "--force")  # nothing of a former peer stays behind
        cluster.stop(WEST)
        watch.expect(f"NodeDown {WEST}", f"RegionDown {WEST}")


@story
def a_failover_group_is_split(watch):
    """The second member cannot join at first, and then lacks a key. Later it is cut off, and takes over while the primary still writes."""
    with Cluster([EAST, WEST]) as cluster:
        for config in map(cluster.config, cluster.regions):
            config.write_text(config.read_text().replace("[node]", "[node]\nfaults = true"))
        cluster.start().spoil({})
        watch.begin(cluster)
        east = cluster.client(EAST, retries=3)
        region_command(cluster, EAST, "pause", WEST)
        with concurrent.futures.ThreadPoolExecutor() as pool:  # the command waits for the first copy
            pool.submit(groups.run, cluster, EAST, "failover-group", "create", groups.GROUP, "--prefix", groups.PREFIX, "--regions", f"{EAST},{WEST}")
            watch.expect(f"ReplicationPaused {EAST}>{WEST}", f"GroupMemberJoining {EAST}", f"GroupMemberAbsent {EAST}")
            region_command(cluster, EAST, "resume", WEST)
        groups.wait_settled(cluster, EAST)
        east.create_secret(Name="app/db", SecretString="first")
        east.create_secret(Name="app/keyed", SecretString="value", KmsKeyId=cluster.client(EAST, service="kms").create_key()["KeyMetadata"]["KeyId"])
        watch.expect(f"GroupSecretsFailed {EAST}")
        east.delete_secret(SecretId="app/keyed", ForceDeleteWithoutRecovery=True)
        watch.expect()
        cluster.spoil(CUT)
        east.put_secret_value(SecretId="app/db", SecretString="lost")
        cluster.client(EAST, service="iam").create_user(UserName="lost")
        cut = (f"PeerUnreachable {EAST}>{WEST}", f"PeerUnreachable {WEST}>{EAST}", f"GroupMemberAbsent {EAST}", f"GroupLag {EAST}")
        watch.expect(*cut, f"GroupWithoutPrimary {WEST}", f"IdentitiesStale {WEST}", f"IdentitiesUnwritable {WEST}")
        groups.command(cluster, WEST, "failover", "--to", WEST, "--accept-data-loss")
        watch.expect(*cut, f"GroupMemberAbsent {WEST}", f"GroupPrimariesDisagree {EAST}", f"GroupPrimariesDisagree {WEST}")
        cluster.spoil({})
        watch.expect(f"GroupConflicts {EAST}", f"IdentityChangesLost {EAST}")
        groups.command(cluster, EAST, "region", "lost-identities", "--acknowledge")
        discard_conflicts(cluster, EAST)
        watch.expect()


@story
def a_failover_group_loses_its_majority(watch):
    """The primary is killed, and the others fail over. Then one of them restarts, and cannot recover without the former primary."""
    with Cluster() as cluster:
        lost, heir, third = groups.EUROPE, groups.EAST, groups.WEST
        backups.configure(cluster, lost, target=cluster.folder)
        groups.create(cluster.start(), regions=(lost, heir, third), options=("--acks", "majority", "--automatic", "--prefer", heir))
        groups.distrust_restarts(cluster)
        watch.begin(cluster)
        eventually(lambda: watch.prometheus.now(f'redoubt_backup_last_success_timestamp_seconds{{job="{watch.job}"}} > 0'), PATIENCE, 0.5, "a backup")
        cluster.kill(lost)
        watch.expect_among(f"GroupFailedOver {heir}")
        cluster.client(heir, retries=5).create_secret(Name=groups.PREFIX + "db", SecretString="value")
        watch.expect_among(f"RegionDown {lost}", f"NodeDown {lost}", f"GroupLag {heir}", f"GroupMemberAbsent {heir}", f"GroupMajorityAtRisk {heir}")
        watch.remember("lost")
        restart(cluster, third)
        watch.expect_among(f"GroupWithoutMajority {heir}", f"GroupMemberRecovering {heir}")
        cluster.start(lost)
        watch.expect()


@story
def a_secret_has_two_primaries(watch):
    """The promoting region is paused, so the restored one cannot learn why its replica is missing."""
    with Cluster([EAST, WEST]) as cluster:
        east, west = cluster.start().client(EAST, retries=3), cluster.client(WEST, retries=3)
        east.create_secret(Name="twice", SecretString="first", AddReplicaRegions=[{"Region": WEST}])
        wait_in_sync(east, "twice", [WEST])

        def forgotten():
            east.put_secret_value(SecretId="twice", SecretString="second")
            wait_in_sync(east, "twice", [WEST])
            region_command(cluster, WEST, "pause", EAST)
            west.stop_replication_to_replica(SecretId="twice")
        restore_an_old_copy(cluster, EAST, forgotten)
        watch.scrape(cluster)
        duplicate = f"DuplicatePrimaries {WEST}>{EAST}"
        watch.expect(duplicate, f"ReplicationPaused {WEST}>{EAST}", f"ReplicasUnconfirmed {EAST}>{WEST}")
        region_command(cluster, WEST, "resume", EAST)
        watch.expect(duplicate, f"PromotedElsewhere {EAST}")
        region_command(cluster, EAST, "rejoin", "--delete-all")
        watch.expect()


@story
def an_upgrade_is_unfinished_and_secrets_do_not_arrive(watch):
    """The upgraded node's configuration has lost its peer."""
    with Cluster([EAST, WEST]) as cluster, contextlib.closing(Sdk(cluster)) as sdk:
        cluster.binaries[EAST] = release_binary("0.2.0")
        cluster.start(EAST).client(EAST, retries=3).create_secret(Name="waits", SecretString="value", AddReplicaRegions=[{"Region": WEST}])
        del cluster.binaries[EAST]
        settings = cluster.config(EAST).read_text()
        cluster.config(EAST).write_text(re.sub(rf"(?m)^{WEST} = .*\n", "", settings))
        restart(cluster, EAST)
        here, there = account_copies.owners(cluster, sdk)
        primary, copy = account_copies.make_pair(here, there, "shared")
        account_copies.associate(here, primary, copy, ReplicationRoleARN="arn:aws:iam::123456789012:role/missing")
        deny = '{"Statement": {"Effect": "Deny", "Principal": "*", "Action": "secretsmanager:GetSecretValue", "Resource": "*"}}'
        cluster.client(EAST, retries=3).put_resource_policy(SecretId="waits", ResourcePolicy=deny)
        key = cluster.client(EAST, retries=3, service="kms").create_key(Policy=deny.replace("secretsmanager:GetSecretValue", "kms:*"),
                                                                        BypassPolicyLockoutSafetyCheck=True)["KeyMetadata"]["Arn"]
        watch.scrape(cluster)
        watch.expect(f"LevelBehind {EAST}", f"ReplicationWithoutPeer {EAST}", f"AccountCopiesFailed {EAST}", f"SecretsLocked {EAST}",
                     f"KeysLocked {EAST}")
        groups.command(cluster, EAST, "resource-policy", "remove", key)
        cluster.client(EAST, retries=3).delete_resource_policy(SecretId="waits")
        cluster.node_command(EAST, "raise-level")
        there.secretsmanager("StopReplicationToReplica", SecretId=copy)
        cluster.config(EAST).write_text(settings)
        restart(cluster, EAST)
        cluster.start(WEST)
        watch.expect()


@story
def aws_is_away(watch):
    with Cluster([EAST]) as cluster, cloud_service.Deployment() as service:
        region_command(cluster.start(), EAST, "add", cloud_service.REGION, "--address", service.address(lag=0))
        watch.begin(cluster)
        stale = f"CloudRegionStale {EAST}>{cloud_service.REGION}"
        service.proxy.rule = lambda call: "AccessDeniedException"
        watch.expect(stale)
        service.proxy.forget()
        watch.expect()
        region_command(cluster, EAST, "remove", cloud_service.REGION)
        eventually(lambda: cluster.metric(EAST, "redoubt_cloud_last_seen_timestamp_seconds") is None, what="no age of a former peer")


@story
def aws_refuses_a_secret(watch):
    """The replicas also count as stale, because they are complete only as of the time before the refusal."""
    with Cluster([EAST]) as cluster, cloud_service.Deployment() as service:
        region_command(cluster.start(), EAST, "add", cloud_service.REGION, "--address", service.address(name="*"))
        watch.begin(cluster)
        service.proxy.rule = lambda call: "AccessDeniedException" if call.operation == "GetSecretValue" else None
        service.client().create_secret(Name="refused", SecretString="value")
        watch.expect(*(f"{alert} {EAST}>{cloud_service.REGION}" for alert in ("CloudSecretsUnreadable", "CloudRegionStale")))
        service.proxy.forget()
        watch.expect()


@contextlib.contextmanager
def collector():
    """Of audit records. It takes them while its `works` is set."""
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            self.rfile.read(int(self.headers["Content-Length"]))
            self.send_response(204 if server.works.is_set() else 500)
            self.end_headers()

        def log_message(self, *_):
            pass
    with cloud_service.Door(("127.0.0.1", 0), Handler) as server:
        server.works, server.url = threading.Event(), f"http://127.0.0.1:{server.server_port}/audit"
        server.works.set()
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield server
        finally:
            server.shutdown()


@story
def the_only_audit_sink_fails(watch):
    with collector() as sink, Cluster([EAST]) as cluster:
        test_audit.configure(cluster, to_file="false", http=sink.url)
        watch.begin(cluster.start())
        sink.works.clear()
        watch.expect(*(f"{name} {EAST}" for name in ("AuditSinkFailing", "AuditRefusingRequests", "NodeNotReady", "RegionDown", "RequestsFailing")),
                     meanwhile=lambda: wire.call(cluster, "ListSecrets"))
        status = json.loads(get(cluster.metrics_endpoint(EAST) + "/status")[2])
        assert not status["ready"] and "audit" in status["reason"]
        sink.works.set()
        watch.expect()


@story
def a_second_audit_sink_overflows(watch):
    with collector() as sink, Cluster([EAST]) as cluster:
        test_audit.configure(cluster, http=sink.url)
        watch.begin(cluster.start())
        sink.works.clear()
        large = json.dumps({"SecretId": "none", "Tags": [{"Key": f"{i:0128}", "Value": "v" * 256} for i in range(150)]}).encode()
        deadline = time.monotonic() + 2 * PATIENCE  # all stories share one Python process
        while not cluster.metric(EAST, 'redoubt_audit_sink_missed_records_total{sink="http"}'):
            assert time.monotonic() < deadline, "the queue does not fill"
            for _ in range(50):
                wire.call(cluster, "TagResource", large)
        watch.expect(f"AuditSinkFailing {EAST}", f"AuditRecordsLost {EAST}", meanwhile=lambda: wire.call(cluster, "ListSecrets"))
        sink.works.set()
        watch.expect()


@story
def rotations_fail(watch):
    """The region was off for a month, and its function does not work any more."""
    with Functions() as functions, Cluster([EAST]) as cluster:
        client = cluster.client(EAST, retries=3)
        functions["rotate"] = Template(client)
        functions.trouble = lambda *_: "refuse"
        with open(cluster.config(EAST), "a", encoding="ascii") as config:
            config.write(f"\n[rotation]\nlambda_endpoint = {functions.url}\nretry = 1\n")
        clock = Clock(cluster.folder)
        clock.move(-30 * DAY)
        cluster.start(env=clock.environment())
        names = [f"app/{i}" for i in range(4)]
        for name in names:
            for operation, members in (("CreateSecret", {"Name": name, "SecretString": "first"}),
                                       ("RotateSecret", {"SecretId": name, "RotationLambdaARN": functions.arn("rotate"),
                                                         "RotationRules": {"AutomaticallyAfterDays": 1}})):
                answer = wire.call(cluster, operation, {**members, "ClientRequestToken": os.urandom(16).hex()},
                                   signer=wire.Signer(cluster, timestamp=wire.stamp(shift=clock.shift)))
                assert answer.status == 200, answer.body
        restart(cluster, EAST)
        watch.scrape(cluster)

        def retry():
            """By itself the region soon waits for the next window."""
            for name in names:
                subprocess.run([cluster.binary(EAST), "rotation", "run", name, "--config", cluster.config(EAST)], capture_output=True, timeout=60)

        def fail_another():
            """The five attempts of the first secrets may be over before a busy Prometheus has seen them."""
            others.append(client.create_secret(Name=f"other/{len(others)}", SecretString="first")["ARN"])
            client.rotate_secret(SecretId=others[-1], RotationLambdaARN=functions.arn("rotate"), RotationRules={"AutomaticallyAfterDays": 1})
        others = []
        watch.expect(f"RotationsOverdue {EAST}", f"RotationsFailing {EAST}", f"RotationsStuck {EAST}", meanwhile=fail_another)
        for arn in others:
            client.delete_secret(SecretId=arn, ForceDeleteWithoutRecovery=True)
        functions.trouble = None
        for name in names:  # this ends a rotation that waits for its next window, so that another one can begin
            for version, labels in client.describe_secret(SecretId=name)["VersionIdsToStages"].items():
                if labels == ["AWSPENDING"]:
                    client.update_secret_version_stage(SecretId=name, VersionStage="AWSPENDING", RemoveFromVersionId=version)
        eventually(lambda: retry() or all(client.get_secret_value(SecretId=name)["SecretString"] != "first" for name in names), PATIENCE, 1,
                   "all rotations")
        restart(cluster, EAST)  # else they are counted again only after a minute
        eventually(lambda: cluster.metric(EAST, "redoubt_rotations_overdue") == 0, what="none overdue")
        watch.expect()


@story
def an_object_of_a_backup_is_removed(watch):
    """The server replaces the backup at once, and the alert lasts for an hour. The region begins two hours ago, so that a restart ends the hour."""
    with Cluster([EAST]) as cluster:
        target = cluster.folder / "target"
        backups.configure(cluster, EAST, target=target, check_interval=1)
        clock = Clock(cluster.folder)
        clock.move(-2 * 3600)
        watch.scrape(cluster.start(env=clock.environment()))
        eventually(lambda: cluster.metric(EAST, "redoubt_backup_last_proof_timestamp_seconds"), PATIENCE, 0.2, "the first proof")
        next((target / EAST / "state").glob("*/rows-*")).unlink()
        watch.expect(f"BackupDamaged {EAST}")
        cluster.stop(EAST)
        cluster.forget_time(EAST)
        cluster.start()
        watch.expect()


@story
def the_backup_target_fails(watch):
    """The region was off for a month. Its target shows the old backup, and takes nothing."""
    with Cluster([EAST]) as cluster:
        target = cluster.folder / "target"
        target.mkdir()
        backups.configure(cluster, EAST, target=target)
        clock = Clock(cluster.folder)
        clock.move(-30 * DAY)
        cluster.start(env=clock.environment())
        eventually(lambda: cluster.metric(EAST, "redoubt_backup_last_proof_timestamp_seconds"), PATIENCE, 0.2, "the first proof")
        cluster.stop(EAST)
        cluster.forget_time(EAST)
        log = target / EAST / "log"
        log.rename(target / "aside")
        log.touch()
        watch.scrape(cluster.start())
        watch.expect(f"BackupFailing {EAST}", f"BackupLogBehind {EAST}", f"BackupOverdue {EAST}", f"BackupUnproven {EAST}")
        assert cluster.metric(EAST, "redoubt_backup_last_success_timestamp_seconds") > 0
        log.unlink()
        (target / "aside").rename(log)
        watch.expect()
