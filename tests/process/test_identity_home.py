"""Three regions move the home of their identities by command, and deactivate access keys without the home. The tests share one deployment, whose
settings always name us-east-1."""
import concurrent.futures
import json
import random
import shutil
import subprocess
import threading
import time

import pytest
from botocore.exceptions import ClientError

from cluster import ACCOUNT, Cluster, eventually
from seed import SEED
from test_directory import EAST, EU, WEST, iam, is_home, knows, users
from test_identities import Shell

REGIONS = EAST, WEST, EU


@pytest.fixture(scope="module")
def running():
    with Cluster(list(REGIONS)) as cluster:
        for config in map(cluster.config, REGIONS):
            config.write_text(config.read_text().replace("log_level = warn", "log_level = info"))
        yield cluster.start()


def move(cluster, asked, to, *words):
    return json.loads(Shell(cluster, asked)("region", "move-home", to, "--json", *words))


def begin_move(cluster, asked, to):
    return subprocess.Popen([cluster.binary(asked), "region", "move-home", to, "--json", "--config", str(cluster.config(asked))], text=True,
                            stdout=subprocess.PIPE, stderr=subprocess.PIPE)


def moves_seen(cluster, region):
    return cluster.log_path(region).read_text().count("directory.move")


def write_through_all(cluster, prefix):
    """Creates a user through each region as soon as that region accepts changes, and returns their names."""
    def create(region):
        try:
            iam(cluster, region).create_user(UserName=f"{prefix}-{region}")
        except ClientError as error:
            assert error.response["ResponseMetadata"]["HTTPStatusCode"] in (409, 503), error
            return error.response["Error"]["Code"] == "EntityAlreadyExists"
        return True

    for region in REGIONS:
        eventually(lambda: create(region), what=f"{region} accepts changes")
    return {f"{prefix}-{region}" for region in REGIONS}


def await_home(cluster, home, names):
    eventually(lambda: all(is_home(cluster, region) == (region == home) and names <= users(cluster, region) for region in REGIONS),
               what=f"{home} is the only home, and no user is lost")


def new_keys(cluster, *names):
    client, keys = iam(cluster, EAST), []
    for name in names:
        client.create_user(UserName=name)
        keys.append(client.create_access_key(UserName=name)["AccessKey"])
    eventually(lambda: all(knows(cluster, region, key) for region in REGIONS for key in keys), 10, what="all regions have the keys")
    return keys


def set_status(cluster, region, key, status):
    iam(cluster, region).update_access_key(UserName=key["UserName"], AccessKeyId=key["AccessKeyId"], Status=status)


def test_a_planned_move_fails_no_write_and_loses_none(running):
    new_keys(running, "first")
    dry = move(running, EU, WEST, "--dry-run")
    assert (dry["home"], dry["can_move"], dry["is_moved"], dry["may_lose_changes"]) == (EAST, True, False, False)
    stop, done = threading.Event(), dict.fromkeys(REGIONS, 0)

    def write(region):
        client, shell, names = iam(running, region), Shell(running, region), []
        while not stop.is_set() or len(names) < 2:
            names.append(f"{region}-{len(names)}")
            if len(names) % 2:
                client.create_user(UserName=names[-1])
            else:
                shell("user", "create", names[-1], "--account", ACCOUNT)
            done[region] += 1
        return names

    def await_writes():
        """A write waits five seconds at most, so it must not meet one move after another."""
        before = dict(done)
        eventually(lambda: any(writer.done() for writer in writers) or all(done[region] > before[region] for region in REGIONS))

    with concurrent.futures.ThreadPoolExecutor() as pool:
        writers = [pool.submit(write, region) for region in REGIONS]
        try:
            for epoch, (asked, former, to) in enumerate([(EU, EAST, WEST), (EU, WEST, EU), (EU, EU, WEST), (WEST, WEST, EAST)], 2):
                await_writes()
                reply = move(running, asked, to)
                assert (reply["home"], reply["former_home"], reply["epoch"], reply["is_moved"]) == (to, former, epoch, True)
        finally:
            stop.set()
        written = {name for writer in writers for name in writer.result()}
    assert not move(running, WEST, EAST)["is_moved"]
    for name in written:
        iam(running, EAST).delete_user(UserName=name)  # this fails if the user was lost


def test_deactivations_and_deletions_survive_a_forced_move_and_the_return_of_the_home(running):
    move(running, EAST, EAST)
    by_api, by_command, deleted = new_keys(running, "api", "command", "deleted")
    running.pause(WEST)
    running.pause(EU)
    try:
        iam(running, EAST).delete_access_key(UserName="deleted", AccessKeyId=deleted["AccessKeyId"])
        iam(running, EAST).delete_user(UserName="deleted")
        running.kill(EAST)
    finally:
        running.resume(WEST)
        running.resume(EU)
    set_status(running, EU, by_api, "Inactive")
    assert not knows(running, EU, by_api)
    Shell(running, WEST)("access-key", "deactivate", by_command["AccessKeyId"])
    assert not knows(running, WEST, by_command)
    eventually(lambda: not knows(running, WEST, by_api) and not knows(running, EU, by_command), 10, what="the deactivations spread")

    assert f"{EAST} does not answer as the home" in Shell(running, EU)("region", "move-home", WEST, status=1)
    dry = move(running, EU, WEST, "--dry-run", "--force")
    assert (dry["can_move"], dry["may_lose_changes"], dry["unreachable"]) == (True, True, EAST)
    assert move(running, EU, WEST, "--force")["is_moved"]
    iam(running, EU).create_user(UserName="after")
    running.kill(WEST)
    running.start(WEST)
    running.start(EAST)
    eventually(lambda: "after" in users(running, EAST) and is_home(running, WEST), 20, what="the former home follows")
    assert not any(knows(running, region, key) for region in REGIONS for key in (by_api, by_command))
    assert not knows(running, EAST, deleted)
    eventually(lambda: not any(knows(running, region, deleted) for region in REGIONS), 10, what="the deletion spreads")

    set_status(running, EAST, by_api, "Active")
    eventually(lambda: all(knows(running, region, by_api) for region in REGIONS), 10, what="the key works again")
    assert not any(knows(running, region, by_command) for region in REGIONS)


def test_a_silent_home_stops_neither_a_deactivation_nor_a_forced_move(running):
    move(running, EAST, EAST)
    key, = new_keys(running, "silent")
    running.pause(EAST)
    try:
        set_status(running, WEST, key, "Inactive")
        assert not knows(running, WEST, key)
        began = time.monotonic()
        reply = move(running, WEST, EU, "--force")
        print(f"The forced move took {time.monotonic() - began:.2f} s.")
        assert (reply["home"], reply["unreachable"]) == (EU, EAST)
        iam(running, WEST).create_user(UserName="meanwhile")
    finally:
        running.resume(EAST)
    eventually(lambda: "meanwhile" in users(running, EAST), 20, what="the former home follows")
    eventually(lambda: not any(knows(running, region, key) for region in REGIONS), 10, what="the key is inactive everywhere")


def test_a_deactivation_survives_a_home_that_goes_back_in_time(running, tmp_path):
    move(running, EAST, EAST)
    key, = new_keys(running, "restored")
    running.kill(EAST)
    shutil.copytree(running.node_data(EAST), tmp_path / "older", ignore=shutil.ignore_patterns("*.sock", "reserve"))
    running.start(EAST)
    set_status(running, EAST, key, "Inactive")
    iam(running, EAST).create_user(UserName="lost")
    eventually(lambda: "lost" in users(running, WEST), 10, what="another region has the changes")
    running.kill(EAST)
    shutil.rmtree(running.node_data(EAST))
    shutil.move(tmp_path / "older", running.node_data(EAST))
    running.start(EAST)
    eventually(lambda: "lost" not in users(running, WEST), 10, what="the other region takes the older state")
    assert not knows(running, WEST, key)
    eventually(lambda: not any(knows(running, region, key) for region in REGIONS), 10, what="the key is inactive everywhere")


@pytest.mark.slow
def test_two_concurrent_moves_leave_one_home(running):
    print(f"REDOUBT_SEED={SEED}")
    chance, names = random.Random(SEED), set()
    home = move(running, EAST, EAST)["home"]
    for turn in range(10):
        names |= write_through_all(running, f"concurrent-{turn}")
        commands = {to: begin_move(running, chance.choice(REGIONS), to) for to in REGIONS if to != home}
        replies = []
        for to, command in commands.items():
            out, errors = command.communicate(timeout=120)
            if command.returncode == 0:
                replies.append(json.loads(out))
                assert (replies[-1]["home"], replies[-1]["may_lose_changes"]) == (to, False)
            else:
                assert "keeps changing" in errors
        assert replies and len({reply["epoch"] for reply in replies}) == len(replies)
        home = max(replies, key=lambda reply: reply["epoch"])["home"]
        await_home(running, home, names)


@pytest.mark.slow
@pytest.mark.parametrize("victim", ["command", "node"])
def test_a_move_whose_command_is_killed_blocks_nothing(running, victim):
    home, names = move(running, EAST, EAST)["home"], set()
    for role in "third", "source", "target":
        to, third = (region for region in REGIONS if region != home)
        asked = {"third": third, "source": home, "target": to}[role]
        names |= write_through_all(running, f"before-{victim}-{role}")
        seen = moves_seen(running, home)
        with begin_move(running, asked, to) as command:
            eventually(lambda: moves_seen(running, home) > seen, every=0.001, what="the source hears of the move")
            if victim == "node":
                running.kill(asked)
            command.kill()
        if victim == "node":
            running.start(asked)
        names |= write_through_all(running, f"after-{victim}-{role}")
        home = move(running, asked, to)["home"]
        await_home(running, to, names)


@pytest.mark.slow
def test_a_forced_move_replaces_a_move_that_cannot_finish():
    with Cluster(list(REGIONS)) as cluster:
        for config in map(cluster.config, REGIONS):
            config.write_text(config.read_text().replace("[node]", "[node]\nfaults = true"))
        cluster.start().spoil({})
        names = write_through_all(cluster, "before")
        await_home(cluster, EAST, names)
        cluster.spoil({WEST: [{"region": EAST, "to": {"cut": True}, "from": {"cut": True}}]})
        assert f"{WEST} has not taken over" in Shell(cluster, EU)("region", "move-home", WEST, status=1)
        assert move(cluster, EU, EU, "--force")["home"] == EU
        await_home(cluster, EU, names | write_through_all(cluster, "after"))


@pytest.mark.parametrize("asked, to", [(WEST, EAST), (EAST, WEST)])
def test_a_move_recovers_the_identities_of_a_home_whose_store_was_replaced(asked, to):
    """The home starts again with an empty store and its old setting. A region that starts after that copies the empty directory."""
    with Cluster(list(REGIONS)) as cluster:
        cluster.start(EAST, WEST)
        iam(cluster, EAST).create_user(UserName="former")
        eventually(lambda: "former" in users(cluster, WEST), what="another region has the user")
        cluster.kill(EAST)
        shutil.rmtree(cluster.node_data(EAST) / "store")
        cluster.node_command(EAST, "bootstrap")
        cluster.start(EAST, EU)
        iam(cluster, EAST).create_user(UserName="new")
        eventually(lambda: users(cluster, EU) == {"new"}, what="the third region copies the new store")

        eventually(lambda: f"{EAST} has a new store, and {WEST} has" in Shell(cluster, asked)("region", "move-home", to, status=1),
                   what="an unforced move is refused because of the new store")
        assert users(cluster, EAST) == {"new"}

        reply = move(cluster, asked, to, "--force")
        assert (reply["home"], reply["source"], reply["may_lose_changes"]) == (to, WEST, True)
        assert f"new store of {EAST}" in reply["missing"]
        await_home(cluster, to, {"former"} | write_through_all(cluster, "after"))
        assert "new" not in users(cluster, to)
        assert not move(cluster, EAST, EU)["may_lose_changes"]
        await_home(cluster, EU, {"former"})
