"""Checks what a region serves while it may lack something (docs/reference/balancers.md), and what becomes of a clone of a node."""
import contextlib
import json
import re
import shutil
import subprocess
import time

import botocore.exceptions
import pytest

import groups
import simulator
import wire
from cluster import BINARY, REGIONS, Cluster, eventually
from cure_tests import set_links, status
from groups import EAST, EUROPE, WEST
from runbook import join, new_token
from settings import edit
from test_group_automatic import NAME, log_lines, takeovers, write
from test_group_home import OUTSIDE, create_group, deployment, rebuild, settle, take_snapshot
from test_one_name import is_current, wait_current
from test_readiness import caller, new_user, reports
from timing import within

pytestmark = [pytest.mark.simulated, pytest.mark.only_simulated, pytest.mark.usefixtures("fresh_hosts")]


def refusal(call, *arguments, **members):
    """Returns the error's code, and whether SDKs are told to delay their retry."""
    with pytest.raises(botocore.exceptions.ClientError) as caught:
        call(*arguments, **members)
    return caught.value.response["Error"]["Code"], "x-amz-retry-after" in caught.value.response["ResponseMetadata"]["HTTPHeaders"]


def value(cluster, node, **members):
    return cluster.client(cluster.region_of(node), via=node).get_secret_value(SecretId=NAME, **members)["SecretString"]


def restart(cluster, *names):
    for name in names:
        if set(cluster.nodes_of(name)) & set(cluster.processes):
            cluster.kill(name)
        cluster.start(name, wait=False)
    time.sleep(5)


def states(cluster, at):
    return {node["checks"]["state"] for region in status(cluster, at)["regions"] if region["region"] == at for node in region["nodes"]}


# ---- lost groups ----

@pytest.mark.parametrize("loss", ["rebuilt", "older store"])
def test_a_region_that_has_lost_its_group_serves_nothing_until_a_member_answers(loss):
    with deployment(options=None, regions=(*REGIONS, OUTSIDE), has_faults=False) as cluster:
        put_back = take_snapshot(cluster, WEST)
        create_group(cluster)
        key = new_user(cluster, "ann")
        time.sleep(1)
        cluster.kill(EAST)
        cluster.kill(EUROPE)
        rebuild(cluster, WEST)
        if loss == "older store":
            put_back()
        for _ in range(2):  # the second start shows no loss to the region outside the group
            restart(cluster, WEST)
            assert not any(reports(cluster, WEST).values()) and states(cluster, WEST) == {"recovering"}
            assert refusal(value, cluster, WEST) == refusal(caller, cluster, WEST, key) == ("ServiceUnavailable", True)
            assert refusal(cluster.client(WEST).create_secret, Name=NAME, SecretString="again")[0] == "ServiceUnavailable"
        cluster.start(EAST, EUROPE, wait=False)
        eventually(lambda: cluster.health(WEST)[0] == 200, every=0.005)
        assert value(cluster, WEST) == "first" and caller(cluster, WEST, key).endswith("user/ann")


@pytest.mark.parametrize("file", ["missing", "damaged"])
def test_a_region_outside_the_group_does_not_make_an_older_disk_current(file):
    with deployment(options=None, regions=(*REGIONS, OUTSIDE), has_faults=False) as cluster:
        cluster.client(WEST).create_secret(Name="own", SecretString="kept")
        put_back = take_snapshot(cluster, WEST)
        create_group(cluster)
        key = new_user(cluster, "ann")
        time.sleep(11)  # the region outside the group sees a later state
        for region in REGIONS:
            cluster.kill(region)
        put_back()
        doubt = cluster.node_data(WEST) / "doubt"
        doubt.unlink() if file == "missing" else doubt.write_text('{"groups": [')
        for _ in range(2):
            restart(cluster, WEST)
            assert all(reports(cluster, WEST).values()) and not is_current(cluster, WEST)
            assert cluster.client(WEST).get_secret_value(SecretId="own")["SecretString"] == "kept"
            assert refusal(caller, cluster, WEST, key) == ("ServiceUnavailable", True)
        cluster.start(EAST, EUROPE, wait=False)
        eventually(lambda: is_current(cluster, WEST), every=0.005)
        assert value(cluster, WEST) == "first"


def test_regions_that_all_go_back_to_before_their_group_need_no_command():
    with deployment(options=None, has_faults=False) as cluster:
        snapshots = {region: take_snapshot(cluster, region) for region in REGIONS}
        create_group(cluster)
        time.sleep(1)
        for region, put_back in snapshots.items():
            cluster.kill(region)
            put_back()
        restart(cluster, EAST, WEST)
        assert cluster.health(EAST)[0] == 503
        restart(cluster, EUROPE)
        wait_current(cluster)
        assert refusal(value, cluster, EAST) == ("ResourceNotFoundException", False)


def test_all_nodes_of_a_region_share_its_doubt_and_the_end_of_it():
    with Cluster(nodes=3) as cluster:
        snapshots = {node: cluster.folder / node.replace("/", "-") for node in cluster.start().wait_idle().nodes_of(WEST)}
        for node, copy in snapshots.items():
            shutil.copytree(cluster.node_data(node) / "store", copy)
        create_group(cluster)
        time.sleep(1)
        for region in REGIONS:
            cluster.kill(region)
        for node, copy in snapshots.items():
            shutil.rmtree(cluster.node_data(node) / "store")
            copy.rename(cluster.node_data(node) / "store")
        restart(cluster, WEST)
        follower = cluster.followers(WEST)[0]
        cluster.kill(follower)
        (cluster.node_data(follower) / "doubt").unlink()
        cluster.start(follower, wait=False)
        for _ in range(1000):
            assert cluster.health(follower)[0] != 200
            time.sleep(0.003)
        assert states(cluster, WEST) == {"recovering"}
        done = groups.run(cluster, follower, "region", "accept-state")
        assert done.returncode == 1 and "withdrawn rights" in done.stderr and states(cluster, WEST) == {"recovering"}
        assert groups.command(cluster, follower, "region", "accept-state", "--accept-data-loss")["changed"]
        wait_current(cluster, WEST)
        assert not groups.command(cluster, follower, "region", "accept-state")["changed"]
        restart(cluster, WEST)
        assert all(cluster.health(node)[0] == 200 for node in snapshots)
        restart(cluster, EAST, EUROPE)
        wait_current(cluster)
        assert value(cluster, follower) == "first"


def test_a_region_whose_members_are_lost_while_it_recovers_can_go_on():
    def commands():
        return " ".join(step.get("command", "") for problem in status(cluster, EUROPE)["problems"] for step in problem["cure"]["steps"])

    with deployment(options=None, has_faults=False) as cluster:
        cluster.client(EUROPE).create_secret(Name="own", SecretString="kept")
        key = new_user(cluster, "ann")
        time.sleep(1)
        put_back = take_snapshot(cluster, EUROPE)
        create_group(cluster)
        time.sleep(1)
        cluster.kill(EUROPE)
        cluster.kill(EAST)
        put_back()
        restart(cluster, EUROPE)
        assert "has not yet got them back" in cluster.why_not_ready(EUROPE)
        assert f"failover --to {WEST}" in commands() and "accept-state" not in commands()
        cluster.kill(WEST)
        time.sleep(12)
        assert "region accept-state --accept-data-loss" in commands() and "failover --to" not in commands()
        assert groups.run(cluster, EUROPE, "region", "accept-state").returncode == 1
        assert groups.command(cluster, EUROPE, "region", "accept-state", "--accept-data-loss")["changed"]
        for _ in range(2):
            assert cluster.health(EUROPE)[0] == 200 and not is_current(cluster, EUROPE) and "accept-state" not in commands()
            assert cluster.client(EUROPE).get_secret_value(SecretId="own")["SecretString"] == "kept"
            assert caller(cluster, EUROPE, key).endswith("user/ann")
            restart(cluster, EUROPE)
        restart(cluster, EAST, WEST)
        wait_current(cluster)
        assert value(cluster, EUROPE) == "first"
        time.sleep(2)
        assert not json.loads((cluster.node_data(EUROPE) / "doubt").read_text()).get("accepted"), "the consent must not cover a later loss"


def test_a_primary_with_an_empty_store_never_calls_a_valid_key_unknown():
    with Cluster([EAST, WEST], witness=EUROPE) as cluster:
        groups.command(cluster.start(), EAST, "protect")
        key = new_user(cluster, "ann")
        cluster.client(EAST, service="iam").attach_user_policy(UserName="ann", PolicyArn="arn:aws:iam::aws:policy/SecretsManagerReadWrite")
        cluster.client(EAST).create_secret(Name=NAME, SecretString="first")
        time.sleep(1)
        for pair in ((EAST, WEST), (WEST, EAST)):
            simulator.set_link(*map(cluster.simulated_host, pair), 0.04)
        rebuild(cluster, EAST)
        cluster.start(EAST, wait=False)
        eventually(lambda: cluster.health(EAST)[0] != 0, every=0.001)
        for region in (EAST, WEST) * 10:
            client = cluster.client(EAST, via=region, access_key=key["AccessKeyId"], secret_key=key["SecretAccessKey"])
            try:
                client.put_secret_value(SecretId=NAME, SecretString="second")
            except botocore.exceptions.ClientError as error:
                assert error.response["Error"]["Code"] == "ServiceUnavailable"
        eventually(lambda: is_current(cluster, EAST))
        assert value(cluster, EAST) == "second"
        assert refusal(caller, cluster, EAST, {**key, "AccessKeyId": "AKIA" + "A" * 16}) == ("InvalidClientTokenId", False)


def test_a_rebuilt_region_keeps_out_the_configured_peers_that_it_had_removed_or_isolated():
    def peers():
        return {row["name"]: row for row in groups.command(cluster, WEST, "region", "list")["regions"]}

    def marks():
        return {name: mark for name, row in peers().items() for mark in ("removed", "isolated") if row.get(mark)}

    with Cluster([*REGIONS, OUTSIDE]) as cluster:
        cluster.start().wait_idle()
        authority = new_token(cluster, WEST)[1]
        options = {name: ("--address", row["addresses"], "--ca-sha256", authority) for name, row in peers().items()}
        groups.command(cluster, WEST, "region", "remove", EUROPE, "--force")
        groups.command(cluster, WEST, "region", "add", OUTSIDE, *options[OUTSIDE], "--isolated")
        for expected in ({EUROPE: "removed", OUTSIDE: "isolated"}, {OUTSIDE: "isolated"}):
            time.sleep(2)
            assert marks() == expected
            rebuild(cluster, WEST)
            restart(cluster, WEST)
            assert marks() == expected
            groups.command(cluster, WEST, "region", "add", EUROPE, *options[EUROPE])


@pytest.mark.parametrize("loss", ["rebuild", "restore"])
def test_a_peer_keeps_its_new_address_when_the_store_is_lost(loss):
    """The configuration still has the former address, and so has the backup."""
    def address():
        return groups.command(cluster, WEST, "region", "list")["regions"][0]["addresses"]

    with Cluster([EAST, WEST]) as cluster:
        edit(cluster.config(WEST), backup={"target": cluster.folder / "backups"})
        cluster.start().wait_idle()
        former, add = address(), ("region", "add", EAST, "--ca-sha256", new_token(cluster, WEST)[1], "--address")
        groups.command(cluster, WEST, *add, former)
        groups.command(cluster, WEST, "backup", "create")
        shutil.copytree(cluster.folder / "backups", cluster.folder / "kept")
        groups.command(cluster, WEST, "region", "remove", EAST, "--force")
        groups.command(cluster, WEST, *add, f"{former},127.0.0.1:1")
        time.sleep(2)
        if loss == "rebuild":
            rebuild(cluster, WEST)
        else:
            cluster.kill(WEST)
            for folder in (cluster.node_data(WEST) / "store", cluster.folder / "backups"):
                shutil.rmtree(folder)
            (cluster.folder / "kept").rename(cluster.folder / "backups")
            groups.command(cluster, WEST, "backup", "restore")
        restart(cluster, WEST)
        assert address() == f"{former},127.0.0.1:1"


# ---- ordinary starts ----

def test_a_start_waits_for_the_peers_only_briefly():
    with Cluster() as cluster:
        cluster.start().wait_idle().client(EAST).create_secret(Name=NAME, SecretString="first")
        for lost, (least, most) in {None: (0, 0.2), WEST: (1.3, 1.8)}.items():
            for region in filter(None, (lost, EAST)):
                cluster.kill(region)
            began = time.monotonic()
            assert value(cluster.start(EAST), EAST) == "first"
            seconds = time.monotonic() - began  # simulated time does not depend on the machine's load
            assert least <= seconds <= most


def test_a_removed_node_says_so():
    with Cluster([EAST], nodes=3) as cluster:
        node = cluster.start().followers(EAST)[0]
        node_id = groups.command(cluster, node, "node", "status")["node"]
        cluster.kill(node)
        time.sleep(2)
        groups.command(cluster, cluster.leader(EAST), "node", "remove", node_id)
        restart(cluster, node)
        assert "was removed" in cluster.why_not_ready(node) and "was removed" in groups.run(cluster, node, "health").stderr
        cluster.kill(node)
        cluster.node_data(node).rename(cluster.node_folder(node) / "data.removed")  # the message advises these steps
        join(cluster, node, cluster.leader(EAST), *new_token(cluster, cluster.leader(EAST)))
        cluster.start(node)


# ---- members that lag ----

@pytest.mark.parametrize("options", [(), ("--acks", "majority", "--automatic")], ids=["acks 1", "automatic"])
def test_only_the_primary_denies_a_version_or_a_stage(options):
    with deployment(options=options, has_faults=False) as cluster:
        def put(text):
            return cluster.client(EAST).put_secret_value(SecretId=NAME, SecretString=text, VersionStages=[text])["VersionId"]
        simulator.set_link(cluster.simulated_host(EAST), cluster.simulated_host(EUROPE), 0.4)
        assert value(cluster, EUROPE, VersionId=put("one")) == "one"
        put("two")
        assert value(cluster, EUROPE, VersionStage="two") == "two"
        put("three")
        parameter = cluster.client(EUROPE, service="ssm").get_parameter(Name=f"/aws/reference/secretsmanager/{NAME}:three", WithDecryption=True)
        assert parameter["Parameter"]["Value"] == "three"
        assert refusal(value, cluster, EUROPE, VersionStage="none") == ("ResourceNotFoundException", False)
        cluster.kill(EAST)
        cluster.kill(WEST)
        time.sleep(12)
        assert refusal(value, cluster, EUROPE, VersionStage="none") == ("ServiceUnavailable", True) and value(cluster, EUROPE) == "first"
        local = wire.call(cluster, "GetSecretValue", {"SecretId": NAME, "VersionStage": "none"}, region=EUROPE,
                          headers={"x-redoubt-consistency": "local"})
        assert local.code == "ResourceNotFoundException"


def test_a_frozen_signing_region_delays_no_list_and_no_miss():
    with deployment(has_faults=False) as cluster:
        cluster.pause(EAST)
        time.sleep(5)
        client = cluster.client(EAST, via=EUROPE)
        with within(0.2, "a list and a miss"):
            assert len(client.list_secrets(Filters=[{"Key": "name", "Values": [NAME]}])["SecretList"]) == 1
            assert refusal(client.describe_secret, SecretId=NAME + "2")[0] == "ResourceNotFoundException"
        cluster.resume(EAST)


# ---- clones ----

@contextlib.contextmanager
def clone(cluster, region):
    """Copies a running machine to other ports, and yields a function that starts the copy."""
    folder, processes = cluster.node_folder(region).with_name("clone-" + region.replace("/", "-")), []
    shutil.copytree(cluster.node_folder(region), folder, ignore=shutil.ignore_patterns("*.sock"))
    config = folder / cluster.config(region).name
    config.write_text(re.sub(r"(?m)^(listen = .*:)(\d+)$", lambda match: f"{match[1]}{int(match[2]) + 50}", config.read_text()))

    def start():
        processes.append(subprocess.Popen([BINARY, "server", "--config", config], stderr=subprocess.PIPE, text=True,
                                          env=cluster.environment() | simulator.environment(40)))
        return processes[-1]
    try:
        yield start
    finally:
        for process in processes:
            process.kill()
            process.communicate()


def expect_stop(process):
    assert "this machine is a clone" in process.communicate(timeout=15)[1] and process.returncode == 1


@pytest.mark.parametrize("region", [EAST, WEST])
def test_a_clone_stops_before_the_group_notices_it(region):
    with deployment(has_faults=False) as cluster:
        time.sleep(2)
        with clone(cluster, region) as start:
            for _ in range(2):
                expect_stop(start())
                cluster.client(WEST).put_secret_value(SecretId=NAME, SecretString="second")
        assert all(log_lines(cluster, "node.copy_stopped", each) for each in REGIONS)
        assert takeovers(cluster) == [] and not log_lines(cluster, "node.overtaken")
        cluster.kill(EAST)
        write(cluster, EUROPE)


def test_the_witness_reveals_a_clone_while_the_other_site_is_down():
    with Cluster([EAST, WEST], witness=EUROPE) as cluster:
        groups.command(cluster.start(), EAST, "protect")
        time.sleep(2)
        cluster.kill(WEST)
        with clone(cluster, EAST) as start:
            expect_stop(start())
        cluster.client(EAST).create_secret(Name=NAME, SecretString="first")
        assert log_lines(cluster, "node.copy_stopped", EAST)


def test_a_clone_that_has_started_unheard_stops_before_the_group_notices_it():
    """If a peer heard of the clone's life, the original would count as restored, and would wait for the site that is still away."""
    with deployment(has_faults=False) as cluster:
        time.sleep(2)
        with clone(cluster, EAST) as start:
            cluster.kill(EUROPE)
            cluster.pause(WEST)
            copy = start()
            time.sleep(2.5)
            assert copy.poll() is None
            cluster.resume(WEST)
            expect_stop(copy)
        time.sleep(12)
        assert not log_lines(cluster, "node.overtaken", EAST)
        write(cluster, EAST)


def test_a_node_that_has_moved_while_its_peers_were_down_joins_them_again():
    with deployment(has_faults=False) as cluster:
        time.sleep(2)
        for region in REGIONS:
            cluster.kill(region)
            (cluster.node_data(region) / "machine").write_text("0" * 16)
        cluster.start(EAST, wait=False)
        time.sleep(5)
        assert "Failed to connect" in groups.run(cluster, EAST, "status").stdout
        cluster.start(WEST, wait=False)
        with within(10, "the first write"):
            write(cluster, EAST)


@pytest.mark.parametrize("is_stopped_first", [False, True])
def test_the_original_outranks_a_clone_that_has_run_in_its_absence(is_stopped_first):
    with deployment(has_faults=False) as cluster:
        time.sleep(2)
        with clone(cluster, EAST) as start:
            last = write(cluster, EAST)
            for other in (WEST, EUROPE):
                set_links(cluster, EAST, other, True)
            copy = start()
            time.sleep(10)
            assert copy.poll() is None
            if is_stopped_first:
                copy.kill()
            for other in (WEST, EUROPE):
                set_links(cluster, EAST, other, False)
            if not is_stopped_first:
                expect_stop(copy)
        eventually(lambda: log_lines(cluster, "node.overtaken", EAST), every=0.5)
        eventually(lambda: (status(cluster, WEST) or {}).get("problems") == [], seconds=90, every=1)
        assert [value(cluster, region) for region in REGIONS] == [last] * 3
        write(cluster, EAST)
        settle(cluster, EAST)


def test_clones_of_all_nodes_leave_their_region_alone():
    with Cluster([EAST], nodes=3) as cluster, contextlib.ExitStack() as stack:
        leader = cluster.start().wait_idle().leader(EAST)
        for process in [stack.enter_context(clone(cluster, node))() for node in cluster.nodes_of(EAST)]:
            expect_stop(process)
        time.sleep(3)
        cluster.client(EAST).create_secret(Name=NAME, SecretString="first")
        assert cluster.leader(EAST) == leader and not log_lines(cluster, "node.twin")
        assert [node["checks"]["copy_address"] for node in status(cluster, EAST)["regions"][0]["nodes"]] == ["127.0.0.1"] * 3


def test_a_node_that_has_moved_within_a_larger_region_is_no_clone():
    with Cluster([EAST], nodes=3) as cluster:
        node = cluster.start().followers(EAST)[0]
        cluster.kill(node)
        (cluster.node_data(node) / "machine").write_text("0" * 16)
        cluster.start(node)
        assert (cluster.node_data(node) / "machine").read_text() != "0" * 16 and not log_lines(cluster, "node.copy_stopped")


def test_another_region_stops_forwarding_to_a_node_that_stands_aside():
    """A follower makes no other calls to that region, so only the forwarded requests can show it the refusal."""
    with Cluster([EAST, WEST], nodes=3) as cluster:
        cluster.start().wait_idle().client(EAST).create_secret(Name=NAME, SecretString="first")
        node = cluster.nodes_of(EAST)[0]
        (cluster.node_data(node) / "machine").unlink()  # the clone does not notice that it has moved, and so does not exit
        with clone(cluster, node) as start:
            start()
            eventually(lambda: "using its node id" in (cluster.why_not_ready(node) or ""))
            time.sleep(5)
            for follower in cluster.followers(WEST):
                cluster.client(EAST, via=follower, retries=1).put_secret_value(SecretId=NAME, SecretString=follower)
                assert cluster.client(EAST, via=follower).get_secret_value(SecretId=NAME)["SecretString"] == follower


def test_a_node_that_has_moved_is_no_clone():
    with deployment(has_faults=False) as cluster:
        time.sleep(2)
        cluster.kill(WEST)
        (cluster.node_data(WEST) / "machine").write_text("0" * 16)
        with within(0.3, "the start"):
            assert value(cluster.start(WEST), WEST) == "first"
        time.sleep(2)
        assert (cluster.node_data(WEST) / "machine").read_text() != "0" * 16 and not log_lines(cluster, "node.copy_stopped")
