"""The cures of `redoubt status` for backups, the audit trail, rotations and resource policies."""
import json
import re
import shutil
import socket
import subprocess
import time

import pytest

import account_copies
import backups
import cloud_service
import groups
import simulator
import wire
from alert_faults import collector
from clients import Wire
from cluster import ACCOUNT, Cluster, eventually
from cure_tests import DAY, cure, reload, restart
from functions import Functions, Template
from groups import EAST
from runbook import region_command
from settings import edit

pytestmark = [pytest.mark.simulated, pytest.mark.only_simulated, pytest.mark.usefixtures("fresh_hosts")]


@pytest.fixture
def region():
    """The test starts the region."""
    with Cluster([EAST]) as cluster:
        cluster.target = cluster.folder / "target"
        cluster.target.mkdir()
        yield cluster


def set_clock(cluster, days):
    """Boots the region at another time."""
    if cluster.processes:
        cluster.stop(EAST)
    cluster.forget_time(EAST)
    simulator.set_clock(cluster.simulated_host(EAST), days * DAY)
    cluster.start()


def start_backups(cluster, days=0, **settings):
    backups.configure(cluster, EAST, target=cluster.target, **settings)
    set_clock(cluster, days)
    eventually(lambda: cluster.metric(EAST, "redoubt_backup_last_proof_timestamp_seconds"), every=0.2, what="the first test restore")


# ---- backups ----

def test_there_are_no_backups(region):
    cure(region.start(), "no_backups", blanks={"PLACE": region.target})
    groups.command(region, EAST, "config", "unset", "backup.target")
    cure(region, "loss_without_backup", blanks={"PLACE": region.target})


def test_the_target_fails(region):
    start_backups(region)
    log, aside = region.target / EAST / "log", region.target / "aside"
    log.rename(aside)
    log.touch()
    for i in range(10):  # the object that catches up is then larger than the buffer of a socket
        region.client(EAST).create_secret(Name=f"unsaved/{i}", SecretString="x" * 60_000)
    cure(region, "backup_failing", remove_cause=lambda node: [log.unlink(), aside.rename(log)])


def test_a_follower_lacks_the_target():
    with Cluster([EAST], nodes=3) as cluster:
        follower, mount = cluster.start().followers(EAST)[0], cluster.folder / "mount"
        (cluster.folder / "backups").mkdir()
        edit(cluster.config(follower), backup={"target": mount / "backups"})
        reload(cluster, follower)
        groups.command(cluster, EAST, "config", "set", f"backup.target={cluster.folder}/backups")
        cure(cluster, "backup_target_unusable", remove_cause=lambda node: mount.symlink_to(cluster.folder))


@pytest.mark.parametrize("is_proof", [False, True])
def test_a_backup_or_its_test_is_overdue(region, is_proof):
    """A slow disk keeps the server from catching up before `status` has looked."""
    start_backups(region, days=-30)
    simulator.set_disk(region.simulated_host(EAST), 0.2)
    set_clock(region, 0)
    if is_proof:
        cure(region, "backup_unproven", within=9, leaves=["disk_slow"])
    else:
        cure(region, "backup_overdue", within=9, leaves=["disk_slow"])


def test_an_object_of_the_newest_backup_is_removed(region):
    """The region begins two hours ago, so that a boot ends the hour for which the problem stays."""
    start_backups(region, days=-2 / 24, check_interval=1)
    next((region.target / EAST / "state").glob("*/rows-*")).unlink()
    eventually(lambda: len(list((region.target / EAST / "state").iterdir())) > 1, every=0.5, what="the next backup")
    time.sleep(5)
    cure(region, "backup_damaged", remove_cause=lambda node: None, wait=lambda node: set_clock(region, 0))


def test_an_object_of_an_older_backup_is_removed(region):
    start_backups(region, days=-2 / 24, check_interval=1)
    rows = next((region.target / EAST / "state").glob("*/rows-*"))
    groups.command(region, EAST, "backup", "create")
    shutil.move(rows, region.folder / "copy")
    time.sleep(5)
    set_clock(region, 0)
    cure(region, "backup_gaps", decide=lambda node: shutil.move(region.folder / "copy", rows))


def test_older_backups_need_a_former_root_key(region):
    def let_them_expire(node):
        for days in (-20, 0, 2, 4):  # the server removes at most a quarter of the backups after each new one
            set_clock(region, days)
            time.sleep(30)
    private, public = backups.make_recovery_key(region.folder)
    start_backups(region, days=-40, recovery_key=public)
    root_key = region.data / EAST / "root.key"
    subprocess.run([region.binary(EAST), "key", "next", "--file", root_key], check=True)
    groups.command(region, EAST, "key", "rotate-root")
    time.sleep(15)
    root_key.write_text(root_key.read_text().splitlines(True)[-1])
    restart(region, EAST)
    cure(region, "backup_locked", blanks={"FILE": private}, wait=let_them_expire)


# ---- the audit trail ----

def test_the_audit_trail_has_no_copy(region):
    """The simulation has ports of its own, so the test can use syslog's."""
    with socket.create_server(("127.0.0.1", 514)):
        cure(region.start(), "loss_of_audit", blanks={"HOST": "127.0.0.1"})


@pytest.fixture
def sink(region):
    with collector() as server:
        edit(region.config(EAST), audit={"http": server.url})
        yield server


def test_a_second_sink_fails(region, sink):
    region.start()
    sink.works.clear()
    cure(region, "audit_sink_failing", meanwhile=lambda: wire.call(region, "ListSecrets"), remove_cause=lambda node: sink.works.set())


def test_the_only_sink_fails(region, sink):
    edit(region.config(EAST), audit={"to_file": "false"})
    region.start()
    sink.works.clear()
    cure(region, "audit_refusing", meanwhile=lambda: wire.call(region, "ListSecrets"), remove_cause=lambda node: sink.works.set())


def test_a_second_sink_overflows(region, sink):
    large = json.dumps({"SecretId": "none", "Tags": [{"Key": f"{i:0128}", "Value": "v" * 256} for i in range(150)]}).encode()
    region.start()
    sink.works.clear()
    cure(region, "audit_records_lost", meanwhile=lambda: [wire.call(region, "TagResource", large) for _ in range(100)],
         remove_cause=lambda node: sink.works.set())


# ---- secrets ----

@pytest.mark.parametrize("is_overdue", [False, True])
def test_a_rotation_fails(region, is_overdue):
    """The overdue rotation was set up a month ago."""
    def call(operation, **members):
        signer = wire.Signer(region, timestamp=wire.stamp(shift=-30 * DAY * is_overdue))
        assert wire.call(region, operation, {**members, "ClientRequestToken": operation.ljust(32, "0")}, signer=signer).status == 200
    with Functions() as functions:
        functions["rotate"], functions.trouble = Template(region.client(EAST, retries=3)), lambda *_: "refuse"
        edit(region.config(EAST), rotation={"lambda_endpoint": functions.url, "retry": 1})
        set_clock(region, -30 * is_overdue)
        call("CreateSecret", Name="app/db", SecretString="first")
        call("RotateSecret", SecretId="app/db", RotationLambdaARN=functions.arn("rotate"), RotationRules={"AutomaticallyAfterDays": 1})
        set_clock(region, 0)
        time.sleep(60)  # the region gives up until the next window
        person = {"blanks": {"SECRET": re.compile(r"app/\w+")}, "remove_cause": lambda node: setattr(functions, "trouble", None)}
        if is_overdue:
            cure(region, "rotations_overdue", **person)
        else:
            cure(region, "rotations_failing", **person)
        assert region.client(EAST).get_secret_value(SecretId="app/db")["SecretString"] != "first"


def test_resource_policies_lock_everybody_out(region):
    def lock(action, **more):
        deny = {"Statement": {"Effect": "Deny", "Principal": "*", "Action": f"secretsmanager:{action}", "Resource": "*", **more}}
        client.put_resource_policy(SecretId="locked", ResourcePolicy=json.dumps(deny))

    def remove(node):
        groups.command(region, node, "resource-policy", "remove", "locked")
    client = region.start().client(EAST)
    client.create_secret(Name="locked", SecretString="value")
    lock("GetSecretValue")
    assert "locked" in cure(region, "secrets_locked", decide=remove)
    lock("PutSecretValue", Condition={"StringNotEquals": {"aws:SourceVpce": "vpce-1"}})
    assert "locked" in cure(region, "secrets_partly_locked", decide=remove)


def test_key_policies_lock_everybody_out(region):
    def lock(*statements):
        kms.put_key_policy(KeyId=key, PolicyName="default", Policy=json.dumps({"Statement": statements}), BypassPolicyLockoutSafetyCheck=True)

    def remove(node):
        groups.command(region, node, "resource-policy", "remove", key)
    kms = region.start().client(EAST, service="kms")
    key = kms.create_key()["KeyMetadata"]["Arn"]
    lock({"Effect": "Deny", "Principal": "*", "Action": "kms:*", "Resource": "*"})
    assert key in cure(region, "keys_locked", decide=remove)
    lock({"Effect": "Allow", "Principal": {"AWS": f"arn:aws:iam::{ACCOUNT}:root"}, "Action": "kms:Decrypt", "Resource": "*"})
    assert key in cure(region, "keys_partly_locked", decide=remove)
    assert kms.describe_key(KeyId=key)


def test_a_copy_in_another_account_fails(region):
    here, there = account_copies.owners(region.start(), Wire(region))
    primary, copy = account_copies.make_pair(here, there, "shared")
    account_copies.associate(here, primary, copy, ReplicationRoleARN=f"arn:aws:iam::{ACCOUNT}:role/missing")
    assert "shared/primary" in cure(region, "copies_failed",
                                    remove_cause=lambda node: there.secretsmanager("StopReplicationToReplica", SecretId=copy))


# ---- AWS as a region ----

def test_aws_refuses(region):
    with cloud_service.Deployment() as service:
        service.proxy.rule = lambda call: "AccessDeniedException"
        region_command(region.start(), EAST, "add", cloud_service.REGION, "--address", service.address(name="*"))
        cure(region, "cloud_stale", remove_cause=lambda node: service.proxy.forget())
        service.proxy.rule = lambda call: "AccessDeniedException" if call.operation == "GetSecretValue" else None
        service.client().create_secret(Name="refused", SecretString="value")
        assert "refused" in cure(region, "cloud_unreadable", remove_cause=lambda node: service.proxy.forget())
