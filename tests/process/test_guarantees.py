"""docs/guarantees.md is true. Each test is one failure, and runs in each of the four modes. The primary is EAST, and all three regions have the
secret."""
import contextlib
import datetime
import shutil
import signal
import time
import uuid

import botocore.exceptions
import pytest

import groups
import undoing
from backups import burn, configure, make_recovery_key, wait_safe
from cluster import Cluster, eventually, statuses
from groups import EAST, EUROPE, WEST
from runbook import NO_ANSWER, PATIENCE, peer_port, region_command, stale_client, wait_voter
from timing import within

NAME = groups.PREFIX + "db"
OPTIONS = {"replicas": None, "acks_1": (), "majority": ("--acks", "majority"), "automatic": ("--acks", "majority", "--automatic")}
ELECTION_SECONDS, FAILOVER_SECONDS = 5, 10  # the page promises these limits

pytestmark = [pytest.mark.simulated, pytest.mark.never_repeated("a check for lost data")]
each_mode = pytest.mark.parametrize("mode", OPTIONS)
each_mode_and_real = pytest.mark.parametrize("mode", [pytest.param(mode, marks=[pytest.mark.also_real] * (mode == "automatic")) for mode in OPTIONS])


class Deployment:
    def __init__(self, cluster, mode):
        self.cluster = cluster
        self.is_group, self.needs_majority, self.is_automatic = mode != "replicas", mode in ("majority", "automatic"), mode == "automatic"

    def client(self, via):
        return self.cluster.client(self.cluster.region_of(via), via=via)

    def attempt(self, via, value, token=None):
        """Returns whether the write was acknowledged. A replica refuses writes, and a group that cannot take them answers with a 503."""
        try:
            self.client(via).put_secret_value(SecretId=NAME, SecretString=value, ClientRequestToken=token or str(uuid.uuid4()))
        except NO_ANSWER:
            return False
        except botocore.exceptions.ClientError as error:
            is_replica = not self.is_group and self.cluster.region_of(via) != EAST
            assert error.response["ResponseMetadata"]["HTTPStatusCode"] == (400 if is_replica else 503), error
            return False
        return True

    def write(self, via, value):
        token = str(uuid.uuid4())
        eventually(lambda: self.attempt(via, value, token), PATIENCE, 0.1, f"a write through {via}")

    def value(self, via):
        """Returns the current value, or the error's code."""
        try:
            return self.client(via).get_secret_value(SecretId=NAME)["SecretString"]
        except botocore.exceptions.ClientError as error:
            return error.response["Error"]["Code"]

    def values(self, via):
        client = self.client(via)
        versions = client.list_secret_version_ids(SecretId=NAME, IncludeDeprecated=True)["Versions"]
        return {client.get_secret_value(SecretId=NAME, VersionId=version["VersionId"])["SecretString"] for version in versions}

    def wait_value(self, value, *places):
        for via in places or self.cluster.regions:
            eventually(lambda via=via: self.value(via) == value, PATIENCE, 0.05, f"{value!r} in {via}")

    def assert_kept(self, *values, at=()):
        """Requires that the last value becomes current everywhere, and that the others are versions of the secret."""
        self.wait_value(values[-1], *at)
        for via in at or self.cluster.regions:
            assert self.values(via) >= {"first", *values}, via

    def cut(self, region, *others):
        def row(other):
            return {"region": other, "to": {"cut": True}, "from": {"cut": True}}
        self.cluster.spoil({region: [row(other) for other in others], **{other: [row(region)] for other in others}})

    def primary(self, via):
        return groups.show(self.cluster, via)["primary"] if self.is_group else self.client(via).describe_secret(SecretId=NAME)["PrimaryRegion"]

    def take_over(self, region, force=False):
        """Runs the one command that makes a region writable. An automatic group needs none, unless it is forced."""
        if not self.is_group:
            region_command(self.cluster, region, "promote", EAST, *["--force"] * force)
        elif force or not self.needs_majority:
            groups.failover(self.cluster, region)
        elif not self.is_automatic:
            groups.command(self.cluster, region, "failover", "--to", region, "--group", groups.GROUP)

    def restore_conflict(self, region):
        """Waits until a region keeps a conflict, and restores its value."""
        def conflicts():
            return [row for row in groups.command(self.cluster, region, "failover-group", "conflicts")["conflicts"] if row["region"] == region]
        groups.wait_settled(self.cluster, region)
        conflict = eventually(conflicts, what="a conflict")[0]
        groups.command(self.cluster, region, "failover-group", "conflicts", "--restore", conflict["id"], "--region", region)


@contextlib.contextmanager
def deployment(mode, nodes=1, has_backups=False):
    with Cluster(nodes=nodes) as cluster:
        for node in cluster.nodes_of():
            cluster.config(node).write_text(cluster.config(node).read_text().replace("[node]", "[node]\nfaults = true"))
        if has_backups:
            configure(cluster, EAST, target=cluster.folder / "backups", log_interval_ms=50, recovery_key=make_recovery_key(cluster.folder)[1])
        cluster.start()
        cluster.spoil({})
        site = Deployment(cluster, mode)
        if site.is_group:
            groups.create(cluster, options=OPTIONS[mode])
        replicas = {} if site.is_group else {"AddReplicaRegions": [{"Region": WEST}, {"Region": EUROPE}]}
        cluster.client(EAST, retries=5).create_secret(Name=NAME, SecretString="first", **replicas)
        site.wait_value("first")
        yield site


def start(cluster, *nodes):
    cluster.start(*nodes)
    cluster.spoil({})


@each_mode_and_real
def test_a_node_is_lost(mode):
    with deployment(mode, nodes=3) as site:
        leader, survivor = site.cluster.wait_leader(EAST), site.cluster.followers(EAST)[0]
        site.write(leader, "before")
        site.cluster.kill(leader)
        with within(ELECTION_SECONDS, "the first write after the leader's death"):
            site.write(survivor, "after")
        site.assert_kept("before", "after", at=(survivor, WEST, EUROPE))
        assert site.primary(WEST) == EAST


@each_mode
def test_a_quorum_is_away(mode):
    with deployment(mode, nodes=3) as site:
        cluster = site.cluster
        survivor = cluster.followers(EAST)[0]
        away = [node for node in cluster.nodes_of(EAST) if node != survivor]
        site.write(survivor, "before")
        site.wait_value("before", survivor, WEST, EUROPE)
        for node in away:
            cluster.kill(node)
        if site.is_automatic:
            with within(FAILOVER_SECONDS, "the first write after the loss of the quorum"):
                site.write(WEST, "meanwhile")
        else:
            assert not site.attempt(WEST if site.is_group else survivor, "refused")
            assert site.value(WEST) == "before"
        assert site.value(survivor) == "ServiceUnavailable"
        assert stale_client(cluster, survivor).get_secret_value(SecretId=NAME)["SecretString"] == "before"
        start(cluster, *away)
        site.write(survivor, "after")
        site.assert_kept("before", *["meanwhile"] * site.is_automatic, "after")


def write_the_last_values(site, via):
    """Every region gets the first value. The second value reaches only as many regions as its acknowledgement needs."""
    site.write(via, "replicated")
    site.wait_value("replicated", WEST, EUROPE)
    site.cut(EAST, WEST, *[] if site.needs_majority else [EUROPE])
    site.write(via, "last")


def assert_state_after_going_back(site, via):
    """Checks a region that has lost the writes of write_the_last_values()."""
    if site.is_group:
        site.write(via, "after")
        site.assert_kept("replicated", *["last"] * site.needs_majority, "after", at=(via, WEST, EUROPE))
        assert ("last" in site.values(via)) == site.needs_majority
    else:
        eventually(lambda: statuses(site.client(via), NAME)[WEST][0] == "Failed", PATIENCE, 0.1, "the primary notices the newer replica")
        assert (site.value(via), site.value(WEST)) == ("first", "replicated")
        site.write(via, "after")


@each_mode
def test_a_quorum_is_lost(mode):
    with deployment(mode, nodes=3) as site:
        cluster = site.cluster
        leader, (survivor, other) = cluster.wait_leader(EAST), cluster.followers(EAST)
        site.wait_value("first", survivor)
        cluster.kill(survivor, signal.SIGTERM)
        write_the_last_values(site, leader)
        burn(cluster, leader)
        burn(cluster, other)
        if site.is_automatic:
            with within(FAILOVER_SECONDS, "the first write after the loss of the quorum"):
                site.write(WEST, "meanwhile")
        cluster.node_command(survivor, "recover", "--force-single", "yes-i-lose-what-others-have")
        start(cluster, survivor)
        assert_state_after_going_back(site, survivor)


@each_mode_and_real
def test_the_primary_region_is_lost(mode):
    with deployment(mode) as site:
        site.cut(EAST, WEST, *[] if site.needs_majority else [EUROPE])
        site.write(EAST, "last")
        burn(site.cluster, EAST)
        assert site.value(WEST) in ("first", "last")
        if not site.is_automatic:
            assert not site.attempt(WEST, "refused")
        with within(FAILOVER_SECONDS, "the takeover"):
            site.take_over(WEST)
            site.write(WEST, "after")
        assert site.values(WEST) == {"first", *["last"] * site.needs_majority, "after"}
        site.wait_value("after" if site.is_group else "first", EUROPE)


@each_mode
def test_another_region_is_lost(mode):
    with deployment(mode) as site:
        burn(site.cluster, EUROPE)
        assert site.attempt(EAST, "after")
        site.assert_kept("after", at=(EAST, WEST))


@each_mode
def test_a_region_restarts_while_another_is_lost(mode):
    with deployment(mode) as site:
        site.cluster.kill(EUROPE)
        site.cluster.kill(WEST)
        start(site.cluster, WEST)
        with within(FAILOVER_SECONDS, "the first write after the restart"):
            site.write(EAST, "meanwhile")
        assert site.value(WEST) in ("first", "meanwhile")
        start(site.cluster, EUROPE)
        site.write(EAST, "after")
        site.assert_kept("after")


@each_mode
def test_a_link_is_cut(mode):
    with deployment(mode) as site:
        site.cut(EAST, WEST)
        assert site.attempt(EAST, "during")
        assert not site.attempt(WEST, "refused")
        time.sleep(FAILOVER_SECONDS * site.is_automatic)  # no failover may happen in this time
        assert site.value(WEST) == "first" and site.primary(EUROPE) == EAST
        site.cluster.spoil({})
        site.assert_kept("during")


@each_mode_and_real
def test_the_primary_is_cut_off(mode):
    with deployment(mode) as site:
        site.cut(EAST, WEST, EUROPE)
        if site.is_automatic:
            with within(FAILOVER_SECONDS, "the first write after the cut"):
                site.write(WEST, "outside")
        else:
            assert not site.attempt(WEST, "refused")
        assert site.attempt(EAST, "inside") != site.needs_majority
        assert site.value(EAST) in ("first", "inside") and site.value(WEST) == ("outside" if site.is_automatic else "first")
        site.cluster.spoil({})
        site.write(EAST, "after")
        site.assert_kept(*["inside"] * (not site.needs_majority), *["outside"] * site.is_automatic, "after")


@each_mode
def test_a_disk_is_lost(mode):
    with deployment(mode, nodes=3) as site:
        cluster = site.cluster
        leader, survivor = cluster.wait_leader(EAST), cluster.followers(EAST)[0]
        site.write(leader, "before")
        burn(cluster, leader)
        with within(ELECTION_SECONDS, "the first write after the loss of the leader's disk"):
            site.write(survivor, "after")
        cluster.node_data(leader).mkdir(mode=0o700)
        cluster.node_command(leader, "rebuild", "--address", f"127.0.0.1:{peer_port(cluster, survivor)}")
        start(cluster, leader)
        wait_voter(cluster, survivor, leader)
        site.assert_kept("before", "after", at=(leader, WEST, EUROPE))


@each_mode_and_real
def test_all_disks_go_back_in_time(mode):
    with deployment(mode) as site:
        cluster = site.cluster
        store, snapshot = cluster.node_data(EAST) / "store", cluster.folder / "snapshot"
        cluster.pause(EAST)
        shutil.copytree(store, snapshot)
        cluster.resume(EAST)
        write_the_last_values(site, EAST)
        cluster.kill(EAST)
        shutil.rmtree(store)
        snapshot.rename(store)
        if site.is_automatic:
            with within(FAILOVER_SECONDS, "the first write after the region's end"):
                site.write(WEST, "meanwhile")
        start(cluster, EAST)
        assert_state_after_going_back(site, EAST)


@each_mode
def test_a_secret_is_deleted_by_mistake(mode):
    with deployment(mode, has_backups=True) as site:
        cluster, client = site.cluster, site.client(EAST)
        wait_safe(cluster, EAST)  # a time before the first backup cannot be restored
        site.write(EAST, "before")
        time.sleep(0.02)  # the time must differ from that of the writes before and after it
        then = datetime.datetime.now(datetime.timezone.utc).isoformat()
        time.sleep(0.02)
        if not site.is_group:
            with pytest.raises(client.exceptions.ClientError, match="replica"):
                client.delete_secret(SecretId=NAME, ForceDeleteWithoutRecovery=True)
            client.remove_regions_from_replication(SecretId=NAME, RemoveReplicaRegions=[WEST, EUROPE])
        client.delete_secret(SecretId=NAME, ForceDeleteWithoutRecovery=True)
        site.wait_value("ResourceNotFoundException")
        wait_safe(cluster, EAST)
        groups.command(cluster, EAST, "backup", "restore-secret", NAME, "--at", then)
        site.assert_kept("before", at=() if site.is_group else (EAST,))


def test_a_user_is_deleted_by_mistake():
    """The modes concern secrets and not identities, so this test runs once."""
    with undoing.protected() as cluster:
        iam = cluster.client(EAST, service="iam", retries=5)
        cluster.client(EAST, retries=5).create_secret(Name=NAME, SecretString="first")
        key = undoing.new_user(iam, "app")
        then = undoing.moment(cluster)
        undoing.delete_user(iam, "app")
        undoing.await_reads(cluster, NAME, key, "UnrecognizedClientException")
        undoing.undo(cluster, EAST, then, "user/app")
        undoing.await_reads(cluster, NAME, key, "first")


@each_mode
def test_a_takeover_is_forced_by_mistake(mode):
    """The operator forces a region that is itself cut off, while the primary still acknowledges writes."""
    with deployment(mode) as site:
        site.cut(EUROPE, EAST, WEST)
        site.write(EAST, "acknowledged")
        site.take_over(EUROPE, force=True)
        assert site.attempt(EUROPE, "forced") != site.needs_majority
        site.cluster.spoil({})
        if not site.is_group:
            eventually(lambda: statuses(site.client(EAST), NAME).get(EUROPE, ("",))[0] != "InProgress", PATIENCE, 0.1, "the primary notices")
            assert (site.value(EAST), site.value(EUROPE)) == ("acknowledged", "forced")
            return
        site.wait_value("forced")
        assert "acknowledged" not in site.values(WEST)
        site.restore_conflict(EAST)
        site.wait_value("acknowledged")
