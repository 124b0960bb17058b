"""The pages on regions are true: their commands are typed as they stand there (manual.py), and come to the output that they show.
docs/failover-groups.md, docs/switch-over.md, docs/promotion.md, docs/troubleshooting.md and docs/disasters.md."""
import concurrent.futures
import re
import shutil
import threading

import pytest

import groups
import page
from cluster import REGIONS, Cluster, eventually, statuses, wait_in_sync
from federation import Federation
from manual import DOCS, Machines, sections

EAST, THIRD, WEST = REGIONS
SWITCH_OVER = ("Prepare a switch-over", "Switch over")  # the sections of promotion.md that need three regions
ELSEWHERE = (*SWITCH_OVER, "Bring back an overwritten secret",  # test_overwritten.py types this one
             "Take the whole deployment back")  # test_backup_undo_load.py types this one


def value(cluster, region, name="app/db"):
    return cluster.client(region).get_secret_value(SecretId=name)["SecretString"]


def kept(cluster, region):
    """What a switch-over must not change of app/db."""
    client = cluster.client(region)
    told = client.describe_secret(SecretId="app/db")
    versions = client.list_secret_version_ids(SecretId="app/db", IncludeDeprecated=True)["Versions"]
    return (told["ARN"], told["Tags"], told["VersionIdsToStages"], client.get_resource_policy(SecretId="app/db")["ResourcePolicy"],
            {v["VersionId"]: client.get_secret_value(SecretId="app/db", VersionId=v["VersionId"])["SecretString"] for v in versions})


def read_until(cluster, done):
    """The values that readers in all regions get. An error ends it."""
    clients, seen = [cluster.client(region) for region in REGIONS], set()
    while not done.wait(0.02):
        seen.update(client.get_secret_value(SecretId="app/db")["SecretString"] for client in clients)
    return seen


def test_switch_over_there_and_back():
    prepare, switch = (sections("promotion.md")[name] for name in SWITCH_OVER)
    back = re.sub(f"{EAST}|{WEST}", lambda found: WEST if found[0] == EAST else EAST, switch)
    with Cluster() as cluster, Machines.of(cluster) as machines, concurrent.futures.ThreadPoolExecutor() as pool:
        east = cluster.client(EAST)
        east.create_secret(Name="app/db", SecretString="0", Tags=[{"Key": "team", "Value": "a"}],
                           AddReplicaRegions=[{"Region": WEST}, {"Region": THIRD}])
        east.create_secret(Name="app/mail", SecretString="m")
        east.put_resource_policy(SecretId="app/db", ResourcePolicy='{"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Resource": "*", '
                                 '"Principal": {"AWS": "arn:aws:iam::111122223333:root"}, "Action": "secretsmanager:DescribeSecret"}]}')
        for text in "123":
            east.put_secret_value(SecretId="app/db", SecretString=text)
        wait_in_sync(east, "app/db", [WEST, THIRD])
        done = threading.Event()
        readers = pool.submit(read_until, cluster, done)
        try:
            machines.follow(prepare)
            for text, primary, written in ((switch, WEST, "4"), (back, EAST, "5")):
                before = {region: kept(cluster, region) for region in REGIONS}
                machines.follow(text, looks=[f"region return {EAST}  ", f"region return {WEST}  "], changes=[r"(?<=123456789012  )app/\w+"])
                assert {region: kept(cluster, region) for region in REGIONS} == before
                cluster.client(primary).put_secret_value(SecretId="app/db", SecretString=written)
                wait_in_sync(cluster.client(primary), "app/db", set(REGIONS) - {primary})
                assert [value(cluster, region) for region in REGIONS] == [written] * 3
        finally:
            done.set()
        assert {"3"} <= readers.result() <= {"3", "4", "5"}
        assert len(kept(cluster, EAST)[-1]) == 6 and statuses(east, "app/mail")[WEST][0] == "InSync"

        # A writer that was not stopped shows in step 4.
        machines.run(f"sudo redoubt region promote {EAST} --force # in {WEST}")
        east.put_secret_value(SecretId="app/mail", SecretString="late")
        assert re.search(rf"app/mail +{WEST} .* UTC +1 ", machines.run(f"sudo redoubt region rejoin # in {EAST}"))


@pytest.mark.slow
def test_failover_groups():
    manual = sections("failover-groups.md")
    with Cluster() as cluster, Machines.of(cluster) as machines:
        east = cluster.client(EAST)
        east.create_secret(Name="app/db", SecretString="first", AddReplicaRegions=[{"Region": WEST}])
        wait_in_sync(east, "app/db", [WEST])
        machines.follow(manual["Create a group"], looks=["failover-group show", "--dry-run"])
        assert value(cluster, THIRD) == "first"
        groups.wait_identities(cluster, WEST)
        groups.wait_identities(cluster, THIRD)
        machines.follow(manual["Test a group"], looks=["failover-group test"])
        machines.follow(sections("switch-over.md")["Switch"], looks=["--dry-run"])
        assert groups.wait_settled(cluster, WEST)["primary"] == WEST
        eventually(lambda: machines.type(f"sudo redoubt switchover --to {THIRD} --dry-run")[1] == "0", what="a copy from the new home")

        # The primary is lost with a write that it has sent to no other member.
        for region in (EAST, THIRD):
            machines.run(f"sudo redoubt region pause {region} # in {WEST}")
        cluster.client(WEST).put_secret_value(SecretId="app/db", SecretString="unsent")
        machines.stop(WEST)
        fail_over = sections("disasters.md")["Fail over"]
        machines.follow(fail_over.replace(WEST, THIRD).replace(EAST, WEST).replace("epoch 2", "epoch 3"))
        assert value(cluster, THIRD) == "first"

        machines.start(WEST)
        for region in (EAST, THIRD):
            machines.run(f"sudo redoubt region resume {region} # in {WEST}")
        groups.wait_settled(cluster, THIRD)
        eventually(lambda: "app/db" in machines.type(f"sudo redoubt failover-group conflicts # in {THIRD}")[0], what="the conflict")
        machines.follow(manual["When a region comes back"])
        assert value(cluster, THIRD) == "unsent"
        assert groups.command(cluster, THIRD, "failover-group", "conflicts")["conflicts"] == []

        groups.wait_settled(cluster, THIRD)
        machines.follow(manual["Acknowledge with a majority"])
        machines.follow(manual["Automatic failover"])
        groups.switchover(cluster, EAST)
        groups.wait_settled(cluster, EAST)
        machines.stop(WEST, EAST)
        machines.follow(manual["When there is no majority"])
        cluster.client(THIRD).put_secret_value(SecretId="app/db", SecretString="unsent")
        machines.start(EAST, WEST)

        groups.wait_settled(cluster, THIRD)
        # A reader is slower than the removed member, which has to leave before it can join again.
        machines.follow(manual["Change or delete a group"], looks=["--add-region"])
        wait_in_sync(cluster.client(THIRD), "app/db", [EAST, WEST])
        assert [value(cluster, region) for region in REGIONS] == ["unsent"] * 3
        machines.assert_typed("failover-groups.md")


@pytest.fixture
def two():
    with Federation(regions=[EAST, WEST]) as cluster, Machines.of(cluster) as machines:
        cluster.join()
        shutil.copy(cluster.data / "ca.crt", cluster.node_folder(EAST))
        machines.spellings.append((r"west1\.example\.org:7500", cluster.peer_address(WEST)))
        yield cluster, machines


def test_troubleshooting(two):
    cluster, machines = two
    cluster.client(WEST).create_secret(Name="app/db", SecretString="in the way")
    cluster.client(EAST).create_secret(Name="app/db", SecretString="ours", AddReplicaRegions=[{"Region": WEST}])
    machines.follow((DOCS / "troubleshooting.md").read_text())
    assert value(cluster, WEST) == "ours"


def test_switch_over_of_a_group(two):
    cluster, machines = two
    runbook = sections("switch-over.md")
    groups.create(cluster)
    for heading, primary in (("Switch", WEST), ("Switch back", EAST)):
        machines.follow(runbook[heading], looks=["switchover --to eu-west-1 --dry-run"])
        assert groups.wait_settled(cluster, primary)["primary"] == primary
    machines.assert_typed("switch-over.md")


def test_disasters(two):
    cluster, machines = two
    runbooks, east, west = sections("disasters.md") | sections("promotion.md"), cluster.client(EAST), cluster.client(WEST)
    groups.create(cluster, prefix="grouped/")
    east.create_secret(Name="app/db", SecretString="first", AddReplicaRegions=[{"Region": WEST}])
    wait_in_sync(east, "app/db", [WEST])
    eventually(lambda: "has every change" in machines.run(f"sudo redoubt region promote {EAST} --dry-run # in {WEST}"), what="how much is there")
    groups.wait_identities(cluster, WEST)
    machines.stop(EAST)
    machines.follow(runbooks["Fail over"], runbooks["A region with primaries is lost"])
    west.create_secret(Name="grouped/db", SecretString="after the failover")
    west.put_secret_value(SecretId="app/db", SecretString="second")
    machines.follow(runbooks["The region comes back"])
    wait_in_sync(west, "app/db", [EAST])
    assert value(cluster, EAST) == "second"
    groups.wait_settled(cluster, WEST)
    eventually(lambda: machines.type(f"sudo redoubt switchover --to {EAST}")[1] == "0", what="the switch back")

    east.create_secret(Name="app/mail", SecretString="first", AddReplicaRegions=[{"Region": WEST}])
    wait_in_sync(east, "app/mail", [WEST])
    store, copy = cluster.node_data(EAST) / "store", cluster.folder / "copy"
    machines.stop(EAST)
    shutil.copytree(store, copy)
    machines.start(EAST)
    cluster.client(EAST, retries=5).put_secret_value(SecretId="app/mail", SecretString="lost")
    wait_in_sync(east, "app/mail", [WEST])
    machines.stop(EAST)
    machines.follow(runbooks["The home of the identities is lost"])
    shutil.rmtree(store)
    copy.rename(store)
    machines.start(EAST)
    machines.follow(runbooks["A region has gone back in time"])

    old_key = (cluster.node_folder(EAST) / "root.key").read_bytes()
    settings = cluster.config(EAST).read_text()
    assert f"home = {EAST}" in settings
    cluster.config(EAST).write_text(settings.replace(f"home = {EAST}", f"home = {WEST}"))  # step 3 asks for this, and restarts the region
    machines.follow(runbooks["A region's root key is lost, or has leaked"])
    groups.wait_identities(cluster, EAST)
    assert (cluster.node_folder(EAST) / "root.key").read_bytes() != old_key
    for name, text in (("app/db", "second"), ("app/mail", "lost")):
        wait_in_sync(west, name, [EAST])
        assert value(cluster, EAST, name) == text
    groups.wait_settled(cluster, WEST)
    assert value(cluster, EAST, "grouped/db") == "after the failover"
    shown = {command for heading, text in runbooks.items() if heading not in ELSEWHERE for command, _ in page.steps(text)}
    assert shown == set(machines.typed)
