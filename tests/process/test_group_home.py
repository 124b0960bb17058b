"""The identities are a built-in failover group, and a restart of a member is not a restore (replication/GROUPS.md)."""
import concurrent.futures
import contextlib
import json
import shutil
import time

import botocore.exceptions
import pytest

import groups
import simulator
from administrator import records
from cluster import ACCOUNT, REGIONS, Cluster, eventually
from groups import EAST, EUROPE, GROUP, WEST
from test_directory import is_home, knows, set_home, users
from test_group_automatic import NAME, both_ways, links, write
from timing import within

IDENTITIES, OUTSIDE = "@identities", "ap-south-1"
AUTOMATIC = ("--acks", "majority", "--automatic")

pytestmark = pytest.mark.simulated


@contextlib.contextmanager
def deployment(options=AUTOMATIC, regions=REGIONS, has_faults=True, backups=False):
    """A node that allows faults starts with all its links cut, so its first contact with the peers is not the usual one."""
    with Cluster(regions) as cluster:
        for config in map(cluster.config, cluster.nodes_of() if has_faults else ()):
            config.write_text(config.read_text().replace("[node]", "[node]\nfaults = true"))
        for config in map(cluster.config, cluster.nodes_of() if backups else ()):
            config.write_text(f"{config.read_text()}\n[backup]\ntarget = {cluster.folder}/backups\n")
        cluster.start()
        if has_faults:
            cluster.spoil({})
        if options is not None:
            create_group(cluster, options)
        yield cluster


def start(cluster, region):
    cluster.start(region)
    cluster.spoil({})


def create_group(cluster, options=AUTOMATIC):
    groups.create(cluster, regions=REGIONS, options=options)
    cluster.client(EAST, retries=3).create_secret(Name=NAME, SecretString="first")
    settle(cluster, EAST)


def settle(cluster, region, without=()):
    eventually(lambda: groups.run(cluster, region, "failover-group", "show", IDENTITIES).returncode == 0, what="the group of the identities")
    groups.wait_settled(cluster, region, without=without)
    return groups.wait_settled(cluster, region, IDENTITIES, without)


def iam(cluster, region, **more):
    return cluster.client(region, service="iam", **more)


def create_user(cluster, region, name):
    """Repeats the call until the user is known to be safe."""
    def is_acknowledged():
        try:
            return iam(cluster, region, read_timeout=2).create_user(UserName=name)
        except botocore.exceptions.ClientError as error:
            return error.response["Error"]["Code"] == "EntityAlreadyExists"
        except botocore.exceptions.ReadTimeoutError:
            return False
    eventually(is_acknowledged, seconds=60, every=0.05, what=f"the user {name} in {region}")


def status_of(call, **members):
    with pytest.raises(botocore.exceptions.ClientError) as caught:
        call(**members)
    return caught.value.response["ResponseMetadata"]["HTTPStatusCode"]


def expect_users(cluster, names, regions=REGIONS):
    eventually(lambda: all(users(cluster, region) == set(names) for region in regions), what=f"the users {sorted(names)[:5]} in {regions}")


def isolate(cluster, region):
    cluster.spoil(links(*both_ways(*((region, other) for other in cluster.regions if other != region)), cut=True))


def findings(cluster, region):
    report = json.loads(groups.run(cluster, region, "status", "--json").stdout)
    return {row["kind"]: row for row in report["problems"] + report["notices"]}


def take_snapshot(cluster, region):
    """Returns a function that puts the disk of the stopped region back."""
    store, copy = cluster.node_data(region) / "store", cluster.folder / f"snapshot-{region}"
    cluster.pause(region)
    shutil.copytree(store, copy)
    cluster.resume(region)

    def put_back():
        shutil.rmtree(store)
        copy.rename(store)
    return put_back


def rebuild(cluster, region):
    cluster.kill(region)
    shutil.rmtree(cluster.node_data(region) / "store")
    cluster.node_command(region, "bootstrap")


# ---- the identities ----

@pytest.mark.also_real
def test_the_home_moves_with_the_primary_and_keeps_every_acknowledged_change():
    with deployment((*AUTOMATIC, "--prefer", WEST)) as cluster:
        cluster.spoil(links(*both_ways((EAST, WEST)), cut=True))
        for name in ("kept", "deleted"):
            iam(cluster, EAST).create_user(UserName=name)
        iam(cluster, EAST).delete_user(UserName="deleted")
        cluster.kill(EAST)
        with within(6, "the first change of identities after the home's end"):
            create_user(cluster, EUROPE, "after")
        assert groups.show(cluster, WEST, IDENTITIES)["primary"] == WEST
        start(cluster, EAST)
        expect_users(cluster, {"kept", "after"})
        eventually(lambda: is_home(cluster, WEST) and not is_home(cluster, EAST), what="the metric of the home")

        moves = eventually(lambda: [record["additionalEventData"] for record in records(cluster) if record["eventName"] == "IdentityHomeMoved"])
        assert {(move["formerHome"], move["home"], move["cause"]) for move in moves} == {(EAST, WEST, "automatic")}
        assert "directory.automatic_move" in cluster.log_path(WEST).read_text()
        assert [group["name"] for group in groups.command(cluster, WEST, "failover-group", "list")["groups"]] == [GROUP]


def test_a_home_that_is_cut_off_acknowledges_only_deactivations():
    with deployment() as cluster:
        iam(cluster, EAST).create_user(UserName="alice")
        key = iam(cluster, EAST).create_access_key(UserName="alice")["AccessKey"]
        isolate(cluster, EAST)
        assert status_of(iam(cluster, EAST).create_user, UserName="unknown") == 503
        assert status_of(iam(cluster, EAST).create_user, UserName="unknown") == 503, "a refusal must not report a change that can be lost"
        assert groups.run(cluster, EAST, "user", "create", "other").returncode == 1
        with within(4, "a deactivation without a majority"):
            iam(cluster, EAST).update_access_key(UserName="alice", AccessKeyId=key["AccessKeyId"], Status="Inactive")
        assert not knows(cluster, EAST, key)
        create_user(cluster, WEST, "after")
        cluster.spoil({})
        expect_users(cluster, {"alice", "after"})
        eventually(lambda: not any(knows(cluster, region, key) for region in REGIONS), what="the key is inactive everywhere")
        assert "identity_changes_lost" not in findings(cluster, EAST), "no acknowledged change was lost"


@pytest.mark.parametrize("options", [AUTOMATIC, ()], ids=["automatic", "acks_1"])
@pytest.mark.parametrize("damage", ["snapshot", "rebuild", "before_the_group"])
def test_a_home_that_has_lost_data_gets_it_back(damage, options):
    with deployment(None, has_faults=False) as cluster:
        iam(cluster, EAST).create_user(UserName="deleted")
        put_back = take_snapshot(cluster, EAST) if damage == "before_the_group" else None
        create_group(cluster, options)
        put_back = take_snapshot(cluster, EAST) if damage == "snapshot" else put_back
        iam(cluster, EAST).delete_user(UserName="deleted")
        iam(cluster, EAST).create_user(UserName="kept")
        value = write(cluster, EAST)
        settle(cluster, EAST)
        if put_back:
            cluster.kill(EAST)
            put_back()
        else:
            rebuild(cluster, EAST)
        cluster.start(EAST)
        assert status_of(cluster.client(EAST).create_secret, Name=NAME, SecretString="a second secret of that name") == 400
        create_user(cluster, EAST, "after")
        expect_users(cluster, {"kept", "after"})
        settle(cluster, EAST)
        assert "identity_changes_lost" not in findings(cluster, EAST)
        assert {cluster.client(region).get_secret_value(SecretId=NAME)["SecretString"] for region in REGIONS} == {value}


@pytest.mark.parametrize("damage", ["rebuild", "before_the_group"])
def test_status_reports_what_a_home_has_changed_before_it_heard_of_its_group(damage):
    with deployment(None, has_faults=False) as cluster:
        iam(cluster, EAST).create_user(UserName="kept")
        put_back = take_snapshot(cluster, EAST)
        create_group(cluster, AUTOMATIC)
        cluster.kill(WEST)
        cluster.kill(EUROPE)
        if damage == "rebuild":
            rebuild(cluster, EAST)
        else:
            cluster.kill(EAST)
            put_back()
        groups.command(cluster.start(EAST), EAST, "region", "accept-state", "--accept-data-loss")
        create_user(cluster, EAST, "alone")
        cluster.start(WEST, EUROPE)
        expect_users(cluster, {"kept"})
        eventually(lambda: "identity_changes_lost" in findings(cluster, EAST), every=1, what="the finding")
        assert [row["entry"].rpartition("/")[2] for row in groups.command(cluster, EAST, "region", "lost-identities")["changes"]] == ["alone"]


def test_a_long_transfer_becomes_visible_at_once():
    """The users take several pages, both to the candidate and to the member that returns."""
    names = {f"user-{number}" for number in range(1500)}
    with deployment((*AUTOMATIC, "--prefer", WEST)) as cluster:
        def count(region):
            return len(groups.command(cluster, region, "export")["accounts"].get(ACCOUNT, {}).get("users", ()))
        cluster.spoil(links(*both_ways((EAST, WEST)), cut=True))
        document = cluster.folder / "people.json"
        document.write_text(json.dumps({"accounts": {ACCOUNT: {"users": {name: {} for name in names}}}}))
        groups.command(cluster, EAST, "apply", str(document))
        rebuild(cluster, EAST)
        cluster.spoil(links(*both_ways((EUROPE, WEST)), delay_ms=100))
        for region in (WEST, EAST):
            counts = set()
            eventually(lambda: counts.add(count(region)) or len(names) in counts, seconds=60, every=0.02, what=f"the users in {region}")
            assert counts <= {0, len(names)}
            if region == WEST:
                start(cluster, EAST)


def test_a_forced_move_reports_its_losses_until_somebody_has_seen_them():
    with deployment(()) as cluster:
        for name in ("kept", "deleted"):
            iam(cluster, EAST).create_user(UserName=name)
        settle(cluster, EAST)
        isolate(cluster, EAST)
        iam(cluster, EAST).delete_user(UserName="deleted")
        iam(cluster, EAST).create_user(UserName="created")
        assert "force the move" in groups.run(cluster, WEST, "region", "move-home", WEST).stderr
        moved = groups.command(cluster, WEST, "region", "move-home", WEST, "--force")
        assert (moved["former_home"], moved["home"], moved["is_moved"], moved["may_lose_changes"]) == (EAST, WEST, True, True)
        cluster.spoil({})
        expect_users(cluster, {"kept", "deleted"})

        assert eventually(lambda: findings(cluster, WEST).get("identity_changes_lost"))["urgent"]
        assert '/deleted" change="deleted"' in cluster.log_path(EAST).read_text()
        expected = {f"user/{ACCOUNT}/created": "created", f"user/{ACCOUNT}/deleted": "deleted"}
        for words in ((), ("--acknowledge",)):
            lost = groups.command(cluster, EAST, "region", "lost-identities", *words)
            assert {row["entry"]: row["change"] for row in lost["changes"]} == expected
        assert "identity_changes_lost" not in findings(cluster, WEST)


def test_the_identities_follow_the_members_and_options_of_the_group():
    with deployment((), regions=(*REGIONS, OUTSIDE)) as cluster:
        def expect(acks, *members):
            def follows():
                group = groups.show(cluster, WEST, IDENTITIES)
                return (group["acks"], set(group["regions"].split(",")), group["is_settled"]) == (acks, set(members), True)
            eventually(follows, what=f"--acks {acks} among {members}")
        expect("1", *REGIONS)
        groups.command(cluster, EAST, "failover-group", "update", GROUP, *AUTOMATIC, "--add-region", OUTSIDE)
        expect("majority", *cluster.regions)
        groups.switchover(cluster, WEST)
        groups.command(cluster, WEST, "failover-group", "update", GROUP, "--remove-region", EAST)
        expect("majority", WEST, EUROPE, OUTSIDE)
        create_user(cluster, EAST, "through-the-former-home")
        expect_users(cluster, {"through-the-former-home"}, cluster.regions)

        assert "identities_unprotected" not in findings(cluster, WEST)
        groups.command(cluster, WEST, "failover-group", "update", IDENTITIES, "--acks", "1")
        time.sleep(2)
        expect("1", WEST, EUROPE, OUTSIDE)
        assert "identities_unprotected" in findings(cluster, WEST)
        for words in (("failover-group", "delete", IDENTITIES), ("switchover", "--to", EUROPE, "--group", IDENTITIES),
                      ("failover-group", "update", IDENTITIES, "--add-region", EAST), ("failover-group", "test", IDENTITIES)):
            assert groups.run(cluster, WEST, *words).returncode == 1, words

        groups.command(cluster, WEST, "failover-group", "delete", GROUP)
        eventually(lambda: groups.run(cluster, WEST, "failover-group", "show", IDENTITIES).returncode == 1, what="the end of the group")
        create_user(cluster, EUROPE, "after")
        expect_users(cluster, {"through-the-former-home", "after"}, cluster.regions)


@pytest.mark.only_simulated
def test_a_removal_waits_until_a_majority_has_the_change_before_it():
    """`redoubt protect --without` runs these commands back to back. The second one arrives before the other member has stored the first."""
    with deployment() as cluster:
        cluster.kill(EUROPE)
        simulator.set_disk(cluster.simulated_host(WEST), 0.4)
        groups.command(cluster, EAST, "failover-group", "update", GROUP, "--no-automatic")
        groups.command(cluster, EAST, "failover-group", "update", GROUP, "--remove-region", EUROPE)
        simulator.set_disk(cluster.simulated_host(WEST))
        assert groups.show(cluster, WEST)["regions"] == f"{EAST},{WEST}"


@pytest.mark.only_simulated
def test_a_removal_is_refused_if_no_majority_gets_the_change_before_it():
    with deployment() as cluster:
        cluster.kill(EUROPE)
        cluster.kill(WEST)
        groups.command(cluster, EAST, "failover-group", "update", GROUP, "--no-automatic")
        with within(7, "the refusal"):
            assert "until a majority has" in groups.run(cluster, EAST, "failover-group", "update", GROUP, "--remove-region", EUROPE).stderr


def test_a_region_outside_the_group_follows_a_failover_and_can_become_the_home():
    with deployment(regions=(*REGIONS, OUTSIDE)) as cluster:
        cluster.kill(EAST)
        create_user(cluster, OUTSIDE, "first")
        start(cluster, EAST)
        settle(cluster, EAST)
        assert groups.command(cluster, EAST, "region", "move-home", OUTSIDE)["home"] == OUTSIDE
        create_user(cluster, EAST, "second")
        expect_users(cluster, {"first", "second"}, cluster.regions)
        assert "move-home" in findings(cluster, WEST)["identities_unprotected"]["fix"]
        groups.command(cluster, EAST, "region", "move-home", WEST)
        assert settle(cluster, WEST)["primary"] == WEST
        create_user(cluster, OUTSIDE, "third")
        expect_users(cluster, {"first", "second", "third"}, cluster.regions)


def test_a_changed_setting_still_moves_the_home():
    with deployment((), has_faults=False) as cluster:
        iam(cluster, EAST).create_user(UserName="before")
        for region in (EUROPE, EAST, WEST):
            set_home(cluster, region, EUROPE)
        assert settle(cluster, EAST)["primary"] == EUROPE
        create_user(cluster, WEST, "after")
        expect_users(cluster, {"before", "after"})


# ---- restarts ----

@pytest.mark.parametrize("returning", [(EAST, WEST), (WEST, EUROPE)], ids=["with_the_primary", "without_it"])
def test_two_of_three_regions_return_from_a_power_cut(returning):
    with deployment(has_faults=False) as cluster:
        for region in REGIONS:
            cluster.kill(region)
        with within(5, "the first writes after the start"):
            cluster.start(*returning)
            write(cluster, WEST)
            create_user(cluster, WEST, "after")


def test_a_region_that_has_replaced_a_lost_one_returns_from_a_power_cut():
    """The lost region has never answered its replacement, which must stop waiting for that answer when the region is removed."""
    with deployment(regions=(*REGIONS, OUTSIDE), has_faults=False) as cluster:
        cluster.kill(EUROPE)
        groups.command(cluster, EAST, "failover-group", "update", GROUP, "--add-region", OUTSIDE)
        groups.command(cluster, EAST, "failover-group", "update", GROUP, "--remove-region", EUROPE)
        time.sleep(5)
        assert {row["region"] for row in settle(cluster, EAST)["members"]} == {EAST, WEST, OUTSIDE}
        for region in (EAST, WEST, OUTSIDE):
            cluster.kill(region)
        with within(5, "the first writes after the start"):
            cluster.start(EAST, OUTSIDE)
            write(cluster, OUTSIDE)
            create_user(cluster, OUTSIDE, "after")


@pytest.mark.parametrize("damage", ["snapshot", "recover", "distrust"])
def test_a_member_that_may_have_lost_a_write_is_no_majority(damage):
    """Only WEST and the primary have the write. Without the primary, the two others must not take over."""
    with deployment() as cluster:
        if damage == "distrust":
            groups.distrust_restarts(cluster)
        put_back = take_snapshot(cluster, WEST)
        write(cluster, EAST)
        time.sleep(4)  # EUROPE hears of a later state of WEST
        cluster.spoil(links(*both_ways((EAST, EUROPE)), cut=True))
        value = write(cluster, EAST)
        cluster.kill(WEST)
        cluster.kill(EAST)
        if damage == "snapshot":
            put_back()
        elif damage == "recover":
            cluster.node_command(WEST, "recover", "--force-single", "yes-i-lose-what-others-have")
        start(cluster, WEST)
        time.sleep(12)
        assert groups.show(cluster, EUROPE)["primary"] == EAST and groups.states(cluster, EUROPE)[WEST] == "recovering"
        start(cluster, EAST)
        settle(cluster, EAST)
        assert cluster.client(WEST).get_secret_value(SecretId=NAME)["SecretString"] == value


@pytest.mark.parametrize("options", [("--acks", "majority"), ()], ids=["majority", "acks_1"])
def test_a_primary_that_cannot_store_what_the_others_have_yields(options):
    with deployment(options) as cluster:
        put_back = take_snapshot(cluster, EAST)
        for region in REGIONS:
            kms = cluster.client(region, service="kms")
            kms.create_alias(AliasName="alias/apps", TargetKeyId=kms.create_key()["KeyMetadata"]["KeyId"])
        cluster.client(EAST).update_secret(SecretId=NAME, KmsKeyId="alias/apps", SecretString="new")
        settle(cluster, EAST)
        cluster.kill(EAST)
        put_back()
        start(cluster, EAST)
        assert eventually(lambda: groups.show(cluster, WEST)["primary"] != EAST, what="another primary")
        groups.wait_settled(cluster, WEST, without=[EAST])
        assert [cluster.client(region).get_secret_value(SecretId=NAME)["SecretString"] for region in (WEST, EUROPE)] == ["new", "new"]
        write(cluster, WEST)


@pytest.mark.parametrize(("order", "options"), [((EUROPE, WEST, EAST), AUTOMATIC), ((EAST, WEST, EUROPE), ())], ids=["automatic", "acks_1"])
def test_the_newest_state_wins_when_all_regions_are_restored(order, options):
    """The primary has the oldest backup, and EUROPE the newest."""
    with deployment(None, has_faults=False, backups=True) as cluster:
        create_group(cluster, options)
        for region in REGIONS:
            value = write(cluster, EAST)
            iam(cluster, EAST).create_user(UserName=region)
            settle(cluster, EAST)
            groups.command(cluster, region, "backup", "create")
            shutil.copytree(cluster.folder / "backups" / region, cluster.folder / "kept" / region)
        for region in REGIONS:
            cluster.kill(region)
            shutil.rmtree(cluster.node_data(region) / "store")
        shutil.rmtree(cluster.folder / "backups")
        (cluster.folder / "kept").rename(cluster.folder / "backups")
        for region in order:
            groups.command(cluster, region, "backup", "restore")
            cluster.start(region)
            if region != order[-1]:
                time.sleep(10)
                assert status_of(cluster.client(region).put_secret_value, SecretId=NAME, SecretString="too early") == 503
        settle(cluster, EAST)
        assert {cluster.client(region).get_secret_value(SecretId=NAME)["SecretString"] for region in REGIONS} == {value}
        expect_users(cluster, REGIONS)
        assert groups.command(cluster, EAST, "failover-group", "conflicts")["conflicts"] == []
        write(cluster, WEST)


def test_a_conflict_that_lacks_no_value_clears_itself():
    with deployment() as cluster:
        def conflicts():
            return {row["name"]: row["missing"] for row in groups.command(cluster, EAST, "failover-group", "conflicts")["conflicts"]}
        repeated = {"SecretId": NAME, "SecretString": "repeated", "ClientRequestToken": "r" * 32}
        cluster.client(EAST).create_secret(Name="app/other", SecretString="first")
        isolate(cluster, EAST)
        with concurrent.futures.ThreadPoolExecutor() as pool:  # both arrive before EAST knows that it is cut off
            writes = (repeated, {"SecretId": "app/other", "SecretString": "never repeated"})
            assert list(pool.map(lambda members: status_of(cluster.client(EAST).put_secret_value, **members), writes)) == [503, 503]
        cluster.client(WEST, retries=5).put_secret_value(**repeated)
        cluster.spoil({})
        groups.wait_settled(cluster, WEST)  # EAST finds its conflicts one by one
        eventually(lambda: conflicts() == {"app/other": 1}, what="only the conflict with a missing value")

        # A script that restores a conflict discards it next, however much later.
        [conflict] = groups.command(cluster, EAST, "failover-group", "conflicts")["conflicts"]
        groups.command(cluster, EAST, "failover-group", "conflicts", "--restore", conflict["id"])
        time.sleep(15)
        assert conflicts() == {"app/other": 0}
        groups.command(cluster, EAST, "failover-group", "conflicts", "--discard", conflict["id"])
