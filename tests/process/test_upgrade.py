"""The steps of docs/upgrade.md with binaries of different releases: this one, the next, which knows one level more, and the one
after that, which takes no region of this one's level (tests/process/CMakeLists.txt makes both). Nodes are changed one by one while clients
work, back and forth until the level is raised, never back afterwards; what does not fit is refused with the reason, and changes nothing."""
import concurrent.futures
import pathlib
import random
import re
import shutil
import time

import pytest

import background
import groups
import witness
from cluster import BINARY, LEVEL, Cluster, eventually
from groups import EAST, EUROPE, WEST
from identity_load import IdentityLoad
from key_boundaries import PAIRS, Site
from releases import OF_LEVEL_12, RELEASES, UNNUMBERED, release_binary
from runbook import REGION, SEED, Load, assert_same_on, members, region, status, wait_voter
from test_directory import knows
from test_group_deleted_keys import delete_through_the_witness, refusal_of
from test_group_home import create_user, findings
from test_group_key_versions import DEFAULT, EVERYTHING, Mixed
from test_group_majority import call
from test_protect_alias_dates import ALIAS, dates, kms, new_key
from test_protect_guards import REMOVE, guarded, protect, remove

NEXT, AFTER_NEXT = (str(pathlib.Path(BINARY).parent / "tests" / "process" / f"redoubt_ahead_{n}") for n in (1, 2))


def change(cluster, node, binary):
    """As an operator does it: hand over, stop, start the other release, look."""
    if cluster.leader(REGION) == node:
        cluster.node_command(node, "transfer")
    cluster.stop(node)
    cluster.binaries[node] = binary
    cluster.start(node)
    wait_voter(cluster, node, node)


def levels(cluster, via):
    """(of the region, {node: what its release knows}) as a node shows them."""
    known = {m["id"]: m["level_max"] for m in members(cluster, via).values()}
    return status(cluster, via)["level"], [known[cluster.node_id(n)] for n in cluster.nodes_of(REGION)]


def fails_to_start(cluster, node, binary):
    """Its exit status must be 1; what it said since."""
    cluster.binaries[node] = binary
    before = cluster.log_path(node).stat().st_size
    cluster.start(node, wait=False)
    code = cluster.processes.pop(node).wait(timeout=60)
    said = cluster.log_path(node).read_text(errors="replace")[before:]
    assert code == 1 and "cannot_apply" not in said, (code, said)
    return said


def refused(cluster, via, verb, *arguments):
    reason = cluster.node_command(via, verb, *arguments, fails=True)
    print(f"node {verb}: {reason.strip()}")
    return reason


def start_by_itself(cluster, load, node, data):
    """This release, with data from before the raise in a region that has raised: it serves nobody, and is told nothing."""
    others = [n for n in cluster.nodes_of(REGION) if n != node]
    shutil.copytree(data, cluster.node_data(node))
    cluster.start(node, wait=False)
    eventually(lambda: f"too old: the other node requires level {LEVEL + 1}" in cluster.tail(node), what="its own word")
    leader = cluster.wait_leader(REGION)
    refusal = re.compile(f'from="{cluster.node_id(node)}".* reason=".* release is too old: it supports levels up to {LEVEL}')
    eventually(lambda: any(refusal.search(cluster.tail(n)) for n in others), what="its peers' word")
    eventually(lambda: levels(cluster, leader)[1][cluster.nodes_of(REGION).index(node)] == LEVEL, what="its level in the list")
    load.go_on(20)
    said = cluster.log_path(node).read_text(errors="replace")
    assert cluster.health(node)[0] == 503 and status(cluster, node)["level"] == LEVEL and "cannot_apply" not in said, said[-3000:]
    cluster.stop(node)


@pytest.mark.parametrize("release", [*RELEASES, pytest.param(OF_LEVEL_12, marks=pytest.mark.tier_all)])
def test_from_a_former_release(release):
    """What was built from a former commit, and this release: one by one, back, and forth again, under load."""
    former = release_binary(release)
    with region() as three:
        nodes = three.nodes_of(REGION)
        three.binaries.update({node: former for node in nodes})
        for node in nodes:  # settings that are newer than what is given
            text = three.config(node).read_text()
            three.config(node).write_text("".join(
                line for line in text.splitlines(True) if not line.startswith(("members =", "private_networks ="))))
        three.start()
        with Load(three, nodes, readers=1) as load:
            for node, binary in [(nodes[0], BINARY), (nodes[1], BINARY), (nodes[0], former), (nodes[2], BINARY), (nodes[0], BINARY)]:
                change(three, node, binary)
                load.go_on(40)
        three.wait_ready(REGION)
        load.assert_kept(three.client(REGION))
        assert len(assert_same_on(three, nodes)) == len(load.acked)
        print(f"{len(load.times)} writes, {load.reads} reads, {load.failures} tried again")


@pytest.mark.parametrize("release", ["0.2.0", "0.3.0", pytest.param(UNNUMBERED, marks=pytest.mark.tier_all)])
def test_identities_survive_an_upgrade_and_then_their_home(release):
    """Release 0.2.0 has no groups. With the later ones the group exists, and the home has moved, before the upgrade."""
    def create_group():
        groups.create(cluster, options=("--acks", "majority", "--automatic"))
    with Cluster() as cluster:
        cluster.binaries = dict.fromkeys(cluster.regions, release_binary(release))
        cluster.start()
        home = EAST
        if release != "0.2.0":
            create_group()
            home = groups.command(cluster, EAST, "region", "move-home", WEST)["home"]
        load = IdentityLoad(cluster, SEED)
        load.start()
        for name in (EUROPE, WEST, EAST):
            cluster.stop(name)
            del cluster.binaries[name]
            cluster.start(name)
            load.go_on(1)
        for name in (WEST, EAST, EUROPE):
            cluster.node_command(name, "raise-level")
            load.go_on(1)
        if release == "0.2.0":
            create_group()
        eventually(lambda: groups.run(cluster, EAST, "failover-group", "show", "@identities").returncode == 0, what="the group of the identities")
        assert groups.wait_settled(cluster, EAST, "@identities")["primary"] == home
        cluster.kill(home)
        load.go_on(2)
        cluster.start(home)
        load.finish()


@pytest.mark.parametrize("upgraded", [(EAST,), (WEST, EUROPE)], ids=["the home first", "the home last"])
def test_a_home_that_is_killed_during_an_upgrade(upgraded):
    """A primary of release 0.3.0 takes a lost home over with its asynchronous copy. The upgrade checklist therefore puts the home last."""
    def has_moved():
        return any("directory.automatic_move" in cluster.log_path(name).read_text() for name in (WEST, EUROPE))

    def users(name):
        return {user["UserName"] for user in cluster.client(name, service="iam", retries=5).list_users()["Users"]}
    with Cluster() as cluster:
        cluster.binaries = dict.fromkeys(cluster.regions, release_binary("0.3.0"))
        cluster.start()
        groups.create(cluster, options=("--acks", "majority", "--automatic"))
        for name in upgraded:
            cluster.stop(name)
            del cluster.binaries[name]
            cluster.start(name)
        groups.wait_settled(cluster, EAST)
        iam = cluster.client(EAST, service="iam", retries=5)
        acknowledged = {iam.create_user(UserName=f"user{i}")["User"]["UserName"] for i in range(20)}
        cluster.kill(EAST)
        if EAST in upgraded:
            eventually(has_moved, 90, what="the move by release 0.3.0")
        else:
            time.sleep(20)  # release 0.3.0 moves the home after 10 seconds
            assert not has_moved()
        cluster.start(EAST)
        if EAST in upgraded:
            eventually(lambda: groups.command(cluster, EAST, "region", "list")["identity_home"] != EAST, what="the former home's return")
            lost = acknowledged - users(WEST)
            assert lost <= set(re.findall(r"directory.change_lost .*?(user\d+)", cluster.log_path(EAST).read_text()))
        else:
            assert users(EAST) == acknowledged

            # The checklist's command replaces a home that stays lost.
            eventually(lambda: users(WEST) == acknowledged, what="the copy")
            cluster.kill(EAST)
            groups.command(cluster, WEST, "region", "move-home", WEST, "--force")
            cluster.client(EUROPE, service="iam", retries=10).create_user(UserName="later")
            assert users(WEST) == acknowledged | {"later"}


def test_nodes_change_back_and_forth_until_the_level_is_raised():
    choice = random.Random(SEED)
    with region() as three:
        three.start()
        nodes = three.nodes_of(REGION)
        client = three.client(REGION)
        for i in range(10):
            client.create_secret(Name=f"some/{i}", SecretString=f"some-{i}")
        assert levels(three, nodes[0]) == (LEVEL, [LEVEL] * 3)
        with Load(three, nodes, readers=1) as load:
            followers = three.followers(REGION)
            last = three.leader(REGION)
            for i, node in enumerate(followers + [last]):
                change(three, node, NEXT)
                load.go_on(20)
                if node != last:
                    reason = refused(three, choice.choice(nodes), "raise-level")
                    assert f"supports levels up to {LEVEL}, and the region is at level {LEVEL}" in reason, reason
                    assert any(three.node_id(n) in reason for n in (followers + [last])[i + 1:]), reason
            assert levels(three, nodes[0]) == (LEVEL, [LEVEL + 1] * 3)
            # What the next release brings is off until then, so that each can go back.
            assert f"needs level {LEVEL + 1}, and {REGION} is at level {LEVEL}" in refused(three, nodes[0], "token")
            node = followers[0]
            change(three, node, BINARY)
            load.go_on(20)
            assert f"supports levels up to {LEVEL}" in refused(three, node, "raise-level")
            # The last word of one that is silent counts.
            three.stop(node)
            older, kept = three.folder / "older", three.folder / "kept"
            shutil.copytree(three.node_data(node), older)
            assert f"{three.node_id(node)} runs a release that supports levels up to {LEVEL}" in refused(three, last, "raise-level")
            three.binaries[node] = NEXT
            three.start(node)
            wait_voter(three, three.wait_leader(REGION), node)

            three.node_command(node, "raise-level")
            eventually(lambda: all(status(three, n)["level"] == LEVEL + 1 for n in nodes), what="the new level everywhere")
            assert "token" in three.node_command(nodes[0], "token")
            load.go_on(20)

            # There is no way back now: this release refuses the data,
            load.clients[:] = [three.client(REGION, via=n) for n in nodes if n != node]
            three.kill(node)
            eventually(lambda: not members(three, last)[three.node_id(node)]["live"], what="the silence")
            assert f"{three.node_id(node)} does not answer" in refused(three, last, "raise-level")
            said = fails_to_start(three, node, BINARY)
            assert f"is at level {LEVEL + 1}, but this release of Redoubt supports levels up to {LEVEL}" in said, said
            assert f"levels up to {LEVEL}" in refused(three, node, "recover", "--force-single", "yes-i-lose-what-others-have")
            # and is refused with older ones, before it is told anything that it would misread.
            three.node_data(node).rename(kept)
            start_by_itself(three, load, node, older)
            # The release after the next takes no region of this level, but one of the next.
            said = fails_to_start(three, node, AFTER_NEXT)
            assert f"is at level {LEVEL}, but this release of Redoubt needs at least level {LEVEL + 1}" in said, said
            shutil.rmtree(three.node_data(node))
            kept.rename(three.node_data(node))
            three.start(node)
            wait_voter(three, three.wait_leader(REGION), node)
            load.go_on(20)
        print(f"{len(load.times)} writes, {load.reads} reads, {load.failures} tried again")
        assert levels(three, last) == (LEVEL + 1, [LEVEL + 2 if n == node else LEVEL + 1 for n in nodes])
        three.wait_ready(REGION)
        load.assert_kept(three.client(REGION))
        content = assert_same_on(three, nodes)
        assert len(content) == 10 + len(load.acked) and all(content[f"some/{i}"][1] == f"some-{i}" for i in range(10))


@pytest.mark.parametrize("order", ["asc", "desc"])
@pytest.mark.parametrize("first_is_former", [True, False])
def test_a_list_that_crosses_an_upgrade_has_every_secret_once(order, first_is_former):
    """The replicas are older than the region's own secrets, but have arrived later. Release 0.3.0 lists in the order of arrival."""
    with Cluster([EAST, WEST]) as cluster:
        former = release_binary("0.3.0")
        cluster.binaries = dict.fromkeys(cluster.regions, former)
        east, west = cluster.start().client(EAST, retries=5), cluster.client(WEST, retries=5)
        names = [client.create_secret(Name=f"{client.meta.region_name}/{i}", SecretString="v")["Name"] for client in (west, east) for i in range(10)]
        for name in names[:10]:
            west.replicate_secret_to_regions(SecretId=name, AddReplicaRegions=[{"Region": EAST}])
        eventually(lambda: len(east.list_secrets()["SecretList"]) == 20)
        listed, more = [], {}
        for binary in [former, BINARY, BINARY, former] if first_is_former else [BINARY, former, former, BINARY]:
            cluster.stop(EAST)
            cluster.binaries[EAST] = binary
            cluster.start(EAST)
            page = east.list_secrets(MaxResults=5, SortOrder=order, **more)
            listed += [secret["Name"] for secret in page["SecretList"]]
            more = {"NextToken": page.get("NextToken")}
            assert ("NextToken" in page) == (len(listed) < len(names)), listed
        assert sorted(listed) == sorted(names)


@pytest.mark.tier_all
@pytest.mark.parametrize("maps_key", [False, True])
def test_members_at_level_12_keep_up_with_versions_under_former_keys(maps_key):
    with Cluster() as cluster:
        cluster.binaries = dict.fromkeys(cluster.regions, release_binary(OF_LEVEL_12))
        site = Site(cluster.start())
        keys = {region: site.key(region) for region in cluster.regions}
        mapping = ",".join(f"{region}={arn}" for region, arn in keys.items())
        groups.create(cluster, options=("--map-key", mapping) if maps_key else ("--add-key", keys[EAST]))
        versions = {}
        for name in cluster.regions:
            cluster.stop(name)
            del cluster.binaries[name]
            cluster.start(name).node_command(name, "raise-level")
            groups.wait_settled(cluster, EUROPE)
            for primary in (EAST, EUROPE):
                groups.switchover(cluster, primary, at=EAST)
                client, secret = cluster.client(primary, retries=5), f"app/{name}/{primary}"
                key = keys[primary] if maps_key else keys[EAST]
                versions[secret] = client.create_secret(Name=secret, SecretString="first", KmsKeyId=key)["VersionId"]
                for text in ("second", "third"):
                    client.put_secret_value(SecretId=secret, SecretString=text)
                client.update_secret(SecretId=secret, KmsKeyId="alias/aws/secretsmanager")
                client.put_secret_value(SecretId=secret, SecretString="fourth")
                groups.wait_settled(cluster, primary)
                assert all(site.root.reads(secret, VersionId=version) == set(PAIRS) for secret, version in versions.items())


def test_the_list_of_a_promotion_has_every_replica_once_across_an_upgrade():
    """The replicas arrive in the reverse order of their creation."""
    with Cluster([EAST, WEST]) as cluster:
        cluster.binaries = dict.fromkeys(cluster.regions, release_binary("0.3.0"))
        west = cluster.start().client(WEST, retries=5)
        names = [west.create_secret(Name=f"app/{i}", SecretString="v")["Name"] for i in range(300)]
        for name in reversed(names):
            west.replicate_secret_to_regions(SecretId=name, AddReplicaRegions=[{"Region": EAST}])
        eventually(lambda: sum(len(page["SecretList"]) for page in cluster.client(EAST).get_paginator("list_secrets").paginate()) == len(names))
        pages, after = [], ""
        while not pages or after:
            code, page = background.post(cluster.node_data(EAST) / "admin.sock", "/v1/lost/list", {"region": WEST, "after": after})
            assert code == 200, page
            pages.append([row["name"] for row in page["secrets"]])
            after = page.get("next")
            cluster.stop(EAST)
            cluster.binaries[EAST] = BINARY
            cluster.start(EAST)
        assert len(pages) > 1 and sorted(sum(pages, [])) == sorted(names)


@pytest.mark.tier_all
@pytest.mark.parametrize("maps_key", [False, True])
def test_status_leads_to_the_repair_of_versions_that_joined_under_the_wrong_key(maps_key):
    def advised(text, start):
        return re.search(rf"redoubt ({start}[^\n]*)", text)[1].split()

    def notice():
        return findings(cluster, WEST).get("group_versions_unguarded")

    with Cluster() as cluster:
        cluster.binaries = dict.fromkeys(cluster.regions, release_binary(OF_LEVEL_12))
        site = Site(cluster.start())
        user = site.user(EVERYTHING)
        guards = {region: site.key(region, refuses=[user]) for region in cluster.regions}
        for region in cluster.regions:
            site.key(region, "alias/shared")
        histories = [[DEFAULT], ["alias/shared"], [DEFAULT, "alias/shared"]]
        secrets = [Mixed(site, user, f"app/{i}", guards[EAST], keys) for i, keys in enumerate(histories)]
        groups.create(cluster, options=("--acks", "majority"))
        groups.switchover(cluster, EUROPE)
        for region in cluster.regions:
            cluster.stop(region)
            del cluster.binaries[region]
            cluster.start(region)
        groups.wait_settled(cluster, EUROPE)
        assert all(user.reads(secret.name, VersionId=next(iter(secret.values))) for secret in secrets)

        cure = advised(eventually(notice, every=0.5)["cure"]["steps"][-1]["command"], "failover-group")
        assert notice()["region"] == EAST and "3 secrets" in notice()["what"]
        groups.command(cluster, EAST, *advised(groups.run(cluster, EAST, *cure).stderr, "switchover"))
        assert "raise-level" in groups.run(cluster, EAST, *cure).stdout
        for region in cluster.regions:
            cluster.node_command(region, "raise-level")
        key = re.search(r"with --add-key (\S+),", groups.run(cluster, EAST, *cure).stdout)[1]
        mapping = ",".join(f"{region}={arn}" for region, arn in guards.items())
        groups.command(cluster, EAST, *cure, *(("--map-key", mapping) if maps_key else ("--add-key", key)))
        for secret in secrets:
            secret.check(cluster.regions)
        eventually(lambda: notice() is None, every=0.5, what="the end of the notice")


def test_a_protected_account_keeps_its_far_writes_while_each_node_is_upgraded():
    """Every write and every linearizable read goes through a member, so old and new nodes forward to each other."""
    acknowledged = {}

    def work(count, away=None):
        for _ in range(count):
            name, (via, other) = f"far/{len(acknowledged)}", rng.sample([node for node in cluster.nodes_of(WEST, EUROPE) if node != away], 2)
            client = cluster.client(cluster.region_of(via), via=via, retries=8)
            acknowledged[name] = client.create_secret(Name=name, SecretString=name)["VersionId"]
            assert eventually(lambda: read_value(other, name)) == acknowledged[name]

    def read_value(via, name):
        found = call(cluster, via, "GetSecretValue", "linearizable", signed=cluster.region_of(via), SecretId=name)
        assert found.status in (200, 503), found
        return found.status == 200 and found.json["VersionId"]
    rng = random.Random(SEED)
    with Cluster(nodes=3) as cluster, concurrent.futures.ThreadPoolExecutor(1) as pool:
        cluster.binaries = dict.fromkeys(cluster.nodes_of(), release_binary("0.4.0"))
        cluster.start().wait_idle()
        groups.command(cluster, EAST, "protect", "--yes")
        for node in rng.sample(cluster.nodes_of(), 9):
            working = pool.submit(work, 20, node)
            cluster.stop(node)
            del cluster.binaries[node]
            cluster.start(node)
            working.result()
            work(5)
        cluster.wait_idle()
        cluster.kill(EAST)
        assert {name: eventually(lambda: read_value(WEST, name)) for name in acknowledged} == acknowledged


def test_a_group_at_levels_13_and_14_keeps_its_aliases_and_guards():
    def run(name, binary):
        cluster.stop(name)
        cluster.binaries[name] = binary
        cluster.start(name)
        groups.wait_settled(cluster, name, "all")
        groups.switchover(cluster, EAST, "all")

    def update(key):
        kms(cluster).update_alias(AliasName=ALIAS, TargetKeyId=key)
        groups.wait_settled(cluster.wait_idle(), EAST, "all")
        assert {kms(cluster, via=via).describe_key(KeyId=ALIAS)["KeyMetadata"]["KeyId"] for via in cluster.regions} == {key}
    former = release_binary("0.4.0")
    with Cluster() as cluster:
        cluster.binaries = dict.fromkeys(cluster.regions, former)
        site = Site(cluster.start().wait_idle())
        user, _ = guarded(site, "pay")
        protect(site)
        first, second = new_key(cluster), new_key(cluster)

        # At level 13 the new release stores nothing new, so the former one can return.
        run(EAST, BINARY)
        kms(cluster).create_alias(AliasName=ALIAS, TargetKeyId=first)
        refusal = site.root.call(REMOVE, SecretId="pay", RemoveReplicaRegions=[EUROPE, WEST])
        assert refusal.code == "InvalidRequestException" and f"{EAST} is at level 13" in refusal.text
        assert remove(site, "pay", [EUROPE]) == [WEST]
        run(EAST, former)
        assert kms(cluster).describe_key(KeyId=ALIAS)["KeyMetadata"]["KeyId"] == first
        run(EAST, BINARY)

        groups.command(cluster, EAST, *re.search(r"run: redoubt ([a-z -]+)", refusal.text)[1].split())
        assert remove(site, "pay", [WEST]) == []
        update(second)
        assert dates(cluster) == (None, None)
        groups.switchover(cluster, EUROPE, "all")
        assert site.root.outcome("PutSecretValue", SecretId="pay", SecretString="by the former release") == "ok"
        cluster.wait_idle()
        assert user.reads("pay") == set()
        assert not any(site.root.call("DescribeSecret", EAST, via, SecretId="pay").json.get("ReplicationStatus") for via in cluster.regions)

        for name in (WEST, EUROPE):
            run(name, BINARY)
            cluster.node_command(name, "raise-level")
        eventually(lambda: update(first) or dates(cluster)[1], every=0.5, what="the date of an update")
        assert dates(cluster)[0] is None and user.reads("pay") == set()


@pytest.mark.parametrize("former", [EAST, WEST], ids=["the former release writes", "the former release reads"])
def test_both_releases_read_the_identities_that_the_other_has_stored_in_a_witness(former):
    """Only today's pages have records of access keys, in a field that release 0.4.0 knows and ignores there."""
    with witness.deployment(binaries=dict.fromkeys((former, witness.WITNESS), release_binary("0.4.0"))) as cluster:
        groups.command(cluster, EAST, "region", "move-home", EAST)
        witness.wait_protected(cluster)
        deleted = delete_through_the_witness(cluster, 30)
        hired = cluster.client(EAST, service="iam").create_access_key(UserName="user-0")["AccessKey"]
        cluster.kill(EAST)
        create_user(cluster, WEST, "next")
        assert knows(cluster, WEST, hired)
        # One of the two releases has dropped the record, so the refusal is final only once the site is current.
        assert eventually(lambda: {refusal_of(cluster, WEST, deleted)} - {"ServiceUnavailable"}, what="a final refusal") == {"InvalidClientTokenId"}
        assert cluster.metric(WEST, "redoubt_witness_rejected_messages_total") == 0
