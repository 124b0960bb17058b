"""Secrets of a moment of the past come back into a region that runs: `redoubt backup restore-secret`."""
import concurrent.futures
import datetime
import itertools
import json
import pathlib
import signal
import subprocess
import time
import uuid

import pytest

from backups import configure, make_recovery_key, wait_safe
from cluster import ACCOUNT, Cluster, eventually, wait_in_sync
from test_canary import assert_no_trace_in_memory, files_below, forms, hits, paths_below

REGION, OTHER = "us-east-1", "us-west-2"
THOUSAND = 1000


@pytest.fixture(name="region", scope="module")
def one_region():
    """Of three nodes, for all tests that have names of their own."""
    with Cluster(regions=[REGION], nodes=3) as cluster:
        cluster.recovery_key, public = make_recovery_key(cluster.folder)
        configure(cluster, REGION, target=cluster.folder / "backups", log_interval_ms=50, recovery_key=public)
        cluster.start()
        cluster.wait_leader(REGION)
        wait_safe(cluster, REGION)  # no moment before the first backup can be restored
        yield cluster


def moment(cluster):
    """Between all that has been done and all that will be; its log is in the target."""
    time.sleep(0.02)
    now = datetime.datetime.now(datetime.timezone.utc).isoformat()
    time.sleep(0.02)
    wait_safe(cluster, REGION)
    return now


def command(cluster, *words, node=None):
    node = node or cluster.nodes_of(REGION)[0]
    return [cluster.binary(node), "backup", "restore-secret", *words, "--config", str(cluster.config(node))]


def restore(cluster, *words, code=0, node=None):
    """The rows by name; what the command says of its end."""
    done = subprocess.run(command(cluster, *words, "--json", node=node), text=True, capture_output=True, timeout=120)
    assert done.returncode == code, done
    rows = json.loads(done.stdout)["secrets"] if done.stdout else []
    assert not [path for path in paths_below(cluster.data) if path.name == "past"]
    return {row["name"]: row for row in rows}, done.stderr


def recorded(cluster, name):
    """What the audit trail has of a secret that came back: the leader has done it."""
    node = cluster.wait_leader(REGION)
    found = subprocess.run([cluster.binary(node), "audit", "search", "--event", "RestoreBackupSecrets", "--secret", name, "--config",
                            str(cluster.config(node))], text=True, check=True, capture_output=True, timeout=60).stdout
    return [json.loads(line)["responseElements"] for line in found.splitlines()]


def gone(client, name):
    client.delete_secret(SecretId=name, ForceDeleteWithoutRecovery=True)


def versions(client, name):
    """{value: its labels}"""
    listed = client.list_secret_version_ids(SecretId=name, IncludeDeprecated=True)["Versions"]
    found = {}
    for version in listed:
        value = client.get_secret_value(SecretId=name, VersionId=version["VersionId"])
        found[value.get("SecretString", value.get("SecretBinary"))] = set(version.get("VersionStages", []))
    return found


def test_a_deleted_secret_is_as_it_was(region):
    client = region.client(REGION)
    policy = json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Principal": {"AWS": f"arn:aws:iam::{ACCOUNT}:root"}, "Action": "secretsmanager:GetSecretValue", "Resource": "*"}]})
    arn = client.create_secret(Name="one/a", SecretString="first", Description="words", Tags=[{"Key": "team", "Value": "x"}])["ARN"]
    client.put_resource_policy(SecretId="one/a", ResourcePolicy=policy)
    client.put_secret_value(SecretId="one/a", SecretBinary=b"\0\xff second")
    client.put_secret_value(SecretId="one/a", SecretString="third")
    client.put_secret_value(SecretId="one/a", SecretString="blue", VersionStages=["BLUE", "NEXT"])
    before, labels = client.describe_secret(SecretId="one/a"), versions(client, "one/a")
    assert labels == {"first": set(), b"\0\xff second": {"AWSPREVIOUS"}, "third": {"AWSCURRENT"}, "blue": {"BLUE", "NEXT"}}
    then = moment(region)
    gone(client, "one/a")

    rows, _ = restore(region, "one/a", "--at", then, "--dry-run", code=3)
    assert rows["one/a"]["outcome"] == "recreated" and rows["one/a"]["then"]["versions"] == 4 and rows["one/a"]["now"]["versions"] == 0
    with pytest.raises(client.exceptions.ResourceNotFoundException):
        client.describe_secret(SecretId="one/a")

    restore(region, arn, "--at", then)
    after = client.describe_secret(SecretId="one/a")
    for member in ("ARN", "Description", "Tags", "VersionIdsToStages"):
        assert after[member] == before[member], member
    assert versions(client, "one/a") == labels
    assert json.loads(client.get_resource_policy(SecretId="one/a")["ResourcePolicy"]) == json.loads(policy)
    rows, _ = restore(region, "one/a", "--at", then, "--dry-run")
    assert rows["one/a"]["outcome"] == "unchanged"
    record, = recorded(region, "one/a")
    listed = client.list_secret_version_ids(SecretId="one/a", IncludeDeprecated=True)["Versions"]
    assert set(record.pop("versionIds")) == {version["VersionId"] for version in listed} and record == {"arn": arn, "outcome": "recreated"}


def test_what_came_since_stays(region):
    client = region.client(REGION)
    client.create_secret(Name="since/a", SecretString="good", Description="then")
    client.put_secret_value(SecretId="since/a", SecretString="better")
    then = moment(region)
    client.put_secret_value(SecretId="since/a", SecretString="wrong", VersionStages=["AWSCURRENT", "GREEN"])
    client.update_secret(SecretId="since/a", Description="now")
    client.tag_resource(SecretId="since/a", Tags=[{"Key": "new", "Value": ""}])
    for _ in range(2):
        restore(region, "since/a", "--at", then)
        assert versions(client, "since/a") == {"good": {"AWSPREVIOUS"}, "better": {"AWSCURRENT"}, "wrong": {"GREEN"}}
    after = client.describe_secret(SecretId="since/a")
    assert after["Description"] == "then" and after["Tags"] == [{"Key": "new", "Value": ""}]
    restore(region, "since/a", "--at", then, "--replace")
    assert not client.describe_secret(SecretId="since/a").get("Tags")


def test_a_dry_run_says_with_its_status_that_something_would_change(region):
    """Also beside a secret that is refused, and a name that there never was."""
    client = region.client(REGION)
    policy = json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": "Deny", "Principal": "*", "Action": "secretsmanager:DeleteSecret", "Resource": "*"}]})
    changes = {
        "dry/value": lambda name: client.put_secret_value(SecretId=name, SecretString="now"),
        "dry/description": lambda name: client.update_secret(SecretId=name, Description="now"),
        "dry/tag": lambda name: client.tag_resource(SecretId=name, Tags=[{"Key": "now", "Value": ""}]),
        "dry/policy": lambda name: client.put_resource_policy(SecretId=name, ResourcePolicy=policy),
        "dry/scheduled": lambda name: client.delete_secret(SecretId=name, RecoveryWindowInDays=7),
        "dry/gone": lambda name: gone(client, name),
        "dry/refused": lambda name: (gone(client, name), client.create_secret(Name=name, SecretString="another")),
    }
    for name in changes:
        client.create_secret(Name=name, SecretString="then")
    then = moment(region)
    for name, change in changes.items():
        change(name)
    expected = {name: "changed" for name in changes} | {"dry/gone": "recreated", "dry/refused": "refused"}
    rows, said = restore(region, "dry/*", "never", "--at", then, "--replace", "--dry-run", code=3)
    assert {name: row["outcome"] for name, row in rows.items()} == expected and "no secret matched never at" in said
    restore(region, "dry/*", "--at", then, "--replace", code=1)
    rows, _ = restore(region, "dry/*", "--at", then, "--replace", "--dry-run", code=1)
    assert {row["outcome"] for row in rows.values()} == {"unchanged", "refused"}


def test_another_secret_of_the_name_is_asked_for(region):
    client = region.client(REGION)
    client.create_secret(Name="name/a", SecretString="old")
    then = moment(region)
    gone(client, "name/a")
    arn = client.create_secret(Name="name/a", SecretString="new")["ARN"]
    rows, _ = restore(region, "name/a", "--at", then, code=1)
    assert rows["name/a"]["outcome"] == "refused" and arn.rsplit(":", 1)[1] in rows["name/a"]["note"]
    assert versions(client, "name/a") == {"new": {"AWSCURRENT"}}
    restore(region, "name/a", "--at", then, "--into-namesakes")
    assert versions(client, "name/a") == {"new": {"AWSPREVIOUS"}, "old": {"AWSCURRENT"}}
    assert client.describe_secret(SecretId="name/a")["ARN"] == arn
    written = client.get_secret_value(SecretId="name/a")["VersionId"]
    assert recorded(region, "name/a") == [{"arn": arn, "outcome": "changed", "versionIds": [written]}]


def test_a_thousand_at_once(region):
    """A wrong script has deleted them: half for good, half to be purged in some days. Another node than the leader is asked."""
    client = region.client(REGION, via=region.wait_leader(REGION), retries=3)
    names = [f"many/{i:04}" for i in range(THOUSAND)]
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        arns = dict(pool.map(lambda name: (name, client.create_secret(Name=name, SecretString=f"value of {name}")["ARN"]), names))
    client.create_secret(Name="many/kept", SecretString="then")
    then = moment(region)
    client.put_secret_value(SecretId="many/kept", SecretString="now")
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        ways = itertools.cycle([{"ForceDeleteWithoutRecovery": True}, {"RecoveryWindowInDays": 7}])
        list(pool.map(lambda name, way: client.delete_secret(SecretId=name, **way), names, ways))

    began = time.monotonic()
    rows, _ = restore(region, "many/*", "--deleted", "--at", then, node=region.followers(REGION)[0])
    print(f"{THOUSAND} secrets came back in {time.monotonic() - began:.2f} s")
    assert sorted(rows) == names
    assert {name: client.get_secret_value(SecretId=name)["ARN"] for name in names} == arns
    assert all(client.get_secret_value(SecretId=name)["SecretString"] == f"value of {name}" for name in names[::50])
    assert client.get_secret_value(SecretId="many/kept")["SecretString"] == "now"
    assert restore(region, "many/*", "--deleted", "--at", then)[0] == {}

    # Once more, and the node that leads dies on the way.
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda name: gone(client, name), names))
    leader, (asked, _) = region.wait_leader(REGION), region.followers(REGION)
    client = region.client(REGION, via=asked, retries=3)
    process = subprocess.Popen(command(region, "many/*", "--deleted", "--at", then, node=asked), stdout=subprocess.PIPE, text=True)
    eventually(lambda: client.list_secrets(MaxResults=1, Filters=[{"Key": "name", "Values": ["many/0"]}])["SecretList"], every=0)
    region.kill(leader)
    said = process.communicate(timeout=60)[0]
    assert process.returncode == 0, said
    region.start(leader)
    client = region.client(REGION, via=region.wait_leader(REGION), retries=3)
    assert {name: client.get_secret_value(SecretId=name)["ARN"] for name in names} == arns


def test_a_large_secret_comes_in_parts(region):
    """More than one request holds. With the recovery key: the region's root key of then may be another one by now."""
    client = region.client(REGION)
    values = [f"{i:02}" + "x" * 65000 for i in range(25)]
    client.create_secret(Name="large/a", SecretString=values[0])
    for value in values[1:]:
        client.put_secret_value(SecretId="large/a", SecretString=value)
    labels = versions(client, "large/a")
    then = moment(region)
    gone(client, "large/a")
    rows, _ = restore(region, "large/a", "--at", then, "--dry-run", code=3)
    assert len(rows) == 1 and rows["large/a"]["outcome"] == "recreated"
    rows, _ = restore(region, "large/a", "--at", then, "--recovery-key", str(region.recovery_key))
    assert len(rows) == 1 and rows["large/a"]["outcome"] == "recreated"
    assert versions(client, "large/a") == labels and len(labels) == 25


def test_by_tag_and_account(region):
    other = "210987654321"
    node = region.nodes_of(REGION)[0]
    for words in (("account", "create", other), ("access-key", "create", "--account", other, "--json")):
        said = subprocess.run([region.binary(node), *words, "--config", str(region.config(node))], check=True, capture_output=True, timeout=60).stdout
    key = json.loads(said)
    key = key.get("AccessKey", key)
    clients = [region.client(REGION), region.client(REGION, access_key=key["AccessKeyId"], secret_key=key["SecretAccessKey"])]
    for client in clients:
        client.create_secret(Name="tag/a", SecretString="a", Tags=[{"Key": "tier", "Value": "gold"}])
        client.create_secret(Name="tag/b", SecretString="b", Tags=[{"Key": "tier", "Value": "tin"}])
    then = moment(region)
    for client in clients:
        gone(client, "tag/a")
        gone(client, "tag/b")
    assert list(restore(region, "--tag", "tier=gold", "--account", other, "--at", then)[0]) == ["tag/a"]
    assert clients[1].get_secret_value(SecretId="tag/a")["SecretString"] == "a"
    with pytest.raises(clients[0].exceptions.ResourceNotFoundException):
        clients[0].get_secret_value(SecretId="tag/a")
    restore(region, "--tag", "tier", "--at", then)
    assert all(client.get_secret_value(SecretId=name)["SecretString"] == name[-1] for client in clients for name in ("tag/a", "tag/b"))


def test_what_is_wrong_is_told(region):
    client = region.client(REGION)
    client.create_secret(Name="wrong/a", SecretString="a")
    then = moment(region)
    assert "no secret matched wrong/b at" in restore(region, "wrong/a", "wrong/b", "--at", then, code=1)[1]
    assert "no secret matched wrong/*c at" in restore(region, "wrong/*c", code=1)[1]
    assert "Use --at to choose an earlier time" in restore(region, "--tag", "of-none", "--dry-run")[1]
    assert "--at must be a time" in restore(region, "wrong/a", "--at", "yesterday", code=2)[1]
    assert "name the secrets" in restore(region, "--at", then, code=2)[1]
    assert "cannot be restored to that time" in restore(region, "wrong/a", "--at", "2020-01-01", code=1)[1]
    assert "belongs to region eu-west-1" in restore(region, f"arn:aws:secretsmanager:eu-west-1:{ACCOUNT}:secret:wrong/a", code=1)[1]
    own = region.folder / "backups" / REGION
    assert "use its parent folder" in restore(region, "wrong/a", "--from", str(own), code=1)[1]
    full = region.config(region.nodes_of(REGION)[0]).with_name("full.conf")
    full.write_text(region.config(region.nodes_of(REGION)[0]).read_text().replace("[node]", "[node]\ndisk_reserve_mib = 1048576"))
    said = subprocess.run([*command(region, "wrong/a"), "--config", str(full)], capture_output=True, text=True, timeout=60)
    assert said.returncode == 1 and "Run the command on another node" in said.stderr
    assert "--account must be" in restore(region, "wrong/a", "--account", "12", code=1)[1]
    assert "--at is in the future" in restore(region, "wrong/a", "--at", "2999-01-01", code=2)[1]


def watch(cluster, process, needles):
    """What can be seen of a command while it runs: its arguments and environment, and its files. Returns (where it was found, files seen)."""
    found, seen = set(), set()
    while process.poll() is None:
        for path in (f"/proc/{process.pid}/cmdline", f"/proc/{process.pid}/environ"):
            try:
                found |= {path for _ in hits([pathlib.Path(path).read_bytes()], needles)}
            except OSError:
                pass  # it has ended
        for folder in [path for path in paths_below(cluster.data) if path.name == "past"]:
            try:
                assert folder.stat().st_mode & 0o77 == 0
                for path, data in files_below(folder):
                    seen.add(path)
                    found |= {path for _ in hits([data], needles)}
            except FileNotFoundError:
                pass
    return found, seen


def test_values_are_nowhere(region):
    client = region.client(REGION)
    canary = f"canary-{uuid.uuid4().hex}-value"
    needles = forms(canary)
    client.create_secret(Name="canary/a", SecretString=canary)
    client.create_secret(Name="canary/b", SecretBinary=canary.encode())
    then = moment(region)
    for name in ("canary/a", "canary/b"):
        gone(client, name)
    for words in (["--dry-run"], []):
        asked = command(region, "canary/*", "--at", then, *words, node=region.followers(REGION)[0])  # which hands it on
        process = subprocess.Popen(asked, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        found, seen = watch(region, process, needles)
        assert seen and not found
        said = process.stdout.read()
        assert b"canary/a" in said and not hits([said], needles)
    assert client.get_secret_value(SecretId="canary/a")["SecretString"] == canary
    assert client.get_secret_value(SecretId="canary/b")["SecretBinary"] == canary.encode()
    assert_no_trace_in_memory(region, needles)
    for path, data in files_below(region.folder):
        assert not hits([data], needles), path


def test_an_interrupted_command_leaves_nothing(region):
    client = region.client(REGION)
    client.create_secret(Name="stop/a", SecretString="a")
    then = moment(region)
    folder = region.node_data(region.nodes_of(REGION)[0]) / "past" / "state"
    process = subprocess.Popen(command(region, "*", "--at", then), stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True)
    eventually(folder.exists, every=0.001)
    process.send_signal(signal.SIGINT)
    assert process.wait(timeout=30) != 0 and not folder.parent.exists()
    # One that was killed is in nobody's way; one that runs is.
    process = subprocess.Popen(command(region, "*", "--at", then), stdout=subprocess.DEVNULL)
    eventually(folder.exists, every=0.001)
    process.send_signal(signal.SIGSTOP)
    assert "another restore-secret" in subprocess.run(command(region, "*", "--at", then), capture_output=True, text=True, timeout=60).stderr
    process.kill()
    process.wait()
    restore(region, "stop/a", "--at", then)


def test_replicas():
    """Links are made anew. What was promoted in the other region is that region's, until its owner forces it."""
    with Cluster(regions=[REGION, OTHER]) as cluster:
        configure(cluster, REGION, target=cluster.folder / "backups", log_interval_ms=50)
        cluster.start()
        east, west = cluster.client(REGION), cluster.client(OTHER)
        for name in ("a", "b"):
            east.create_secret(Name=name, SecretString="then", AddReplicaRegions=[{"Region": OTHER}])
            wait_in_sync(east, name, [OTHER])
        wait_safe(cluster, REGION)  # the moment must come after the first backup
        then = moment(cluster)
        west.stop_replication_to_replica(SecretId="b")
        west.put_secret_value(SecretId="b", SecretString="west's own")
        for name in ("a", "b"):
            eventually(lambda name=name: remove(east, name))
        restore(cluster, "*", "--at", then, "--replace")
        wait_in_sync(east, "a", [OTHER])
        assert west.get_secret_value(SecretId="a")["SecretString"] == "then"
        eventually(lambda: east.describe_secret(SecretId="b")["ReplicationStatus"][0]["Status"] == "Failed")
        assert west.get_secret_value(SecretId="b")["SecretString"] == "west's own"
        restore(cluster, "b", "--at", then, "--force")
        wait_in_sync(east, "b", [OTHER])
        assert west.get_secret_value(SecretId="b")["SecretString"] == "then"


def remove(client, name):
    """With its replica, which goes first."""
    if client.describe_secret(SecretId=name).get("ReplicationStatus"):
        client.remove_regions_from_replication(SecretId=name, RemoveReplicaRegions=[OTHER])
    gone(client, name)
    return True
