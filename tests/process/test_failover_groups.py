"""The commands of failover groups, from creation to deletion. Most tests share one deployment, and each has a group of its own."""
import json
import re
import signal
import subprocess

import pytest
from botocore.exceptions import ClientError

import groups
from administrator import ask, ask_socket, error_of, make_user, records
from cluster import ACCOUNT, BINARY, DOOR_OFFSETS, PORT_STEP, REGIONS, Cluster, eventually, wait_in_sync
from groups import EAST, EUROPE, WEST, command, run
from rotations import Region


@pytest.fixture(scope="module")
def cluster():
    with Cluster() as running:
        yield running.start()


def value(cluster, region, name):
    try:
        return cluster.client(region, retries=5).get_secret_value(SecretId=name)["SecretString"]
    except ClientError as error:
        return error.response["Error"]["Code"]


def wait_value(cluster, name, expected, regions=REGIONS):
    eventually(lambda: all(value(cluster, region, name) == expected for region in regions), what=f"{name} is {expected} in {regions}")


def refusal(cluster, region, *words):
    done = run(cluster, region, *words)
    assert done.returncode == 1, done
    return done.stdout + done.stderr


def names(cluster, region):
    return [group["name"] for group in command(cluster, region, "failover-group", "list")["groups"]]


def orders(cluster, group, how):
    """Returns the audit records of an order and of its notices, by region."""
    return {record["awsRegion"]: record for record in records(cluster)
            if record["eventName"] == "OrderGroup" and (record["requestParameters"]["group"], record["requestParameters"]["how"]) == (group, how)}


def test_create_names_each_obstacle(cluster):
    east, west = cluster.client(EAST), cluster.client(WEST)
    keys = {region: cluster.client(region, service="kms").create_key()["KeyMetadata"]["KeyId"] for region in (EAST, WEST)}
    east.create_secret(Name="checked/keyed", SecretString="keyed", KmsKeyId=keys[EAST])
    west.create_secret(Name="checked/clash", SecretString="own")
    west.create_secret(Name="checked/elsewhere", SecretString="own", AddReplicaRegions=[{"Region": EAST}])
    wait_in_sync(west, "checked/elsewhere", [EAST])
    create = ("failover-group", "create", "checked", "--prefix", "checked/", "--regions", f"{EAST},{WEST}")

    done = run(cluster, EUROPE, *create, "--dry-run", "--json")
    found = json.loads(done.stdout)["obstacles"]
    assert done.returncode == 3 and [row["region"] for row in found] == [WEST] * 3
    for row, words in zip(found, ("of its own named checked/clash", f"checked/elsewhere is in {WEST}", keys[EAST]), strict=True):
        assert words in row["reason"]
    assert "3 obstacles" in refusal(cluster, EAST, *create) and "checked" not in names(cluster, EAST)
    assert "ap-south-1 is not a peer" in refusal(cluster, EAST, *create[:-1], f"{EAST},ap-south-1")

    west.remove_regions_from_replication(SecretId="checked/elsewhere", RemoveReplicaRegions=[EAST])
    for name in ("checked/clash", "checked/elsewhere"):
        eventually(lambda: not west.describe_secret(SecretId=name).get("ReplicationStatus"))
        west.delete_secret(SecretId=name, ForceDeleteWithoutRecovery=True)
    mappings = ("--map-key", f"{EAST}={keys[EAST]},{WEST}={keys[WEST]}", "--map-key", f"{EAST}=alias/a,{WEST}=alias/b")
    eventually(lambda: run(cluster, EUROPE, *create, *mappings, "--dry-run").returncode == 0)
    command(cluster, EUROPE, *create, *mappings)
    assert value(cluster, WEST, "checked/keyed") == "keyed"
    assert keys[WEST] in west.describe_secret(SecretId="checked/keyed")["KmsKeyId"]
    assert groups.show(cluster, EUROPE, "checked")["keys"] == f"{mappings[1]} {mappings[3]}"
    assert not command(cluster, WEST, *create, *mappings)["is_changed"], "an interrupted command can be repeated"
    assert "overlaps the group checked" in refusal(cluster, EAST, *create)
    assert "overlaps the group checked" in refusal(cluster, EAST, "failover-group", "create", "all", "--regions", f"{EAST},{EUROPE}")

    command(cluster, WEST, "failover-group", "update", "checked", "--map-key", f"{EAST}=alias/a")
    assert groups.show(cluster, EAST, "checked")["keys"] == mappings[1]
    assert keys[EAST] in refusal(cluster, WEST, "failover-group", "update", "checked", "--add-region", EUROPE)


def test_create_checks_rotation_functions_and_a_switchover_moves_everything():
    with Region(1, others=[WEST]) as rotating:
        rotating.client.create_secret(Name="app/db", SecretString="first")
        rotating.client.rotate_secret(SecretId="app/db", RotationLambdaARN=rotating.functions.arn("rotate", EAST), RotateImmediately=False,
                                      RotationRules={"AutomaticallyAfterDays": 30})
        create = ("failover-group", "create", "apps", "--regions", f"{EAST},{WEST}")
        text = refusal(rotating.cluster, EAST, *create, "--map-function", f"{EAST}=rotate,{WEST}=absent")
        assert f"{WEST} cannot call {rotating.functions.arn('absent', WEST)}" in text
        assert command(rotating.cluster, WEST, *create)["secrets"] == 1
        moved = command(rotating.cluster, EAST, "switchover", "--to", WEST)
        assert [group["primary"] for group in moved["groups"]] == [WEST] and moved["identities"]["home"] == WEST


def test_members_change_and_deletion_leaves_replicas(cluster):
    east = cluster.client(EAST, retries=5)
    east.create_secret(Name="members/a", SecretString="first")
    groups.create(cluster, "members", "members/", (EAST, WEST))
    for _ in range(2):
        command(cluster, WEST, "failover-group", "update", "members", "--add-region", EUROPE)
    assert value(cluster, EUROPE, "members/a") == "first"
    assert "is a member of the failover group" in refusal(cluster, EAST, "region", "remove", EUROPE, "--force")
    address = f"127.0.0.1:{cluster.port + DOOR_OFFSETS[1] + PORT_STEP * REGIONS.index(EUROPE)}"
    status, answer = ask_socket(cluster, EAST, "POST", "/v1/regions/add", "test", region=EUROPE, addresses=address, how="isolated")
    assert status == 409 and "must stay a trusted peer" in json.dumps(answer)
    assert "is the primary" in refusal(cluster, WEST, "failover-group", "update", "members", "--remove-region", EAST)
    command(cluster, EUROPE, "failover-group", "update", "members", "--remove-region", WEST)
    assert groups.wait_settled(cluster, EAST, "members")["regions"] == f"{EAST},{EUROPE}"

    assert command(cluster, EUROPE, "failover-group", "delete", "members")["is_deleted"]
    eventually(lambda: all("members" not in names(cluster, region) for region in REGIONS), what="every region has left the group")
    east.put_secret_value(SecretId="members/a", SecretString="second")
    wait_value(cluster, "members/a", "second", (EUROPE,))


def test_a_switchover_works_from_any_region_and_names_its_caller(cluster):
    cluster.client(EAST).create_secret(Name="planned/a", SecretString="first")
    groups.create(cluster, "planned", "planned/")
    [plan] = command(cluster, WEST, "switchover", "--to", EUROPE, "--group", "planned", "--dry-run")["groups"]
    assert (plan["method"], plan["is_moved"], groups.show(cluster, WEST, "planned")["primary"]) == ("switchover", False, EAST)

    moved = groups.switchover(cluster, EUROPE, "planned", at=WEST)
    assert (moved["former_primary"], moved["primary"], moved["epoch"], moved["is_moved"]) == (EAST, EUROPE, 2, True)
    cluster.client(EUROPE).put_secret_value(SecretId="planned/a", SecretString="second")
    wait_value(cluster, "planned/a", "second")
    assert groups.switchover(cluster, EUROPE, "planned")["method"] == "none"
    eventually(lambda: orders(cluster, "planned", "GROUP_CREATE").keys() == {WEST, EUROPE})
    eventually(lambda: orders(cluster, "planned", "GROUP_SWITCHOVER").keys() == {EAST, EUROPE})
    for order in orders(cluster, "planned", "GROUP_SWITCHOVER").values():
        assert order["userIdentity"]["principalId"] == WEST and order["userIdentity"]["onBehalfOf"].startswith("uid ")

    groups.wait_settled(cluster, EAST, "planned")
    # On a busy machine the primary may miss the short probe. The command then changes nothing.
    done = eventually(lambda: (done := run(cluster, EAST, "failover", "--to", EAST, "--group", "planned", "--json")).returncode == 0 and done)
    [back] = json.loads(done.stdout)["groups"]
    assert (back["method"], back["primary"], back["may_lose_changes"]) == ("switchover", EAST, False)

    key = (cluster.access_key, cluster.secret_key)
    assert ask(cluster.endpoint(WEST), "SwitchoverGroup", key, WEST, group="planned", region=WEST)[0] == 200
    eventually(lambda: any(record["userIdentity"].get("onBehalfOf", "").startswith(f"arn:aws:iam::{ACCOUNT}:") for record in records(cluster)))


def test_a_signed_request_must_be_allowed_in_every_region_that_acts(cluster):
    groups.create(cluster, "guarded", "guarded/", (EAST, WEST))
    everything = {"Effect": "Allow", "Action": "*", "Resource": "*"}
    not_east = {**everything, "Effect": "Deny", "Condition": {"StringEquals": {"aws:RequestedRegion": EAST}}}
    local, stranger = (make_user(str(cluster.config(EAST)), account, "admin", {"own": {"Version": "2012-10-17", "Statement": statements}})
                       for account, statements in ((ACCOUNT, [everything, not_east]), ("210987654321", [everything])))
    group, conflict = {"group": "guarded"}, {"region": EAST, "id": "4000000000000001"}
    requests = {"CreateFailoverGroup": {"group": "new", "prefix": "new/", "regions": f"{EAST},{WEST}"}, "DeleteFailoverGroup": group,
                "UpdateFailoverGroup": {**group, "add_region": EUROPE}, "DescribeFailoverGroup": group, "ListFailoverGroups": {"region": EAST},
                "SwitchoverGroup": {**group, "region": WEST}, "FailoverGroup": {**group, "region": WEST}, "ListGroupConflicts": {"region": EAST},
                "RestoreGroupConflict": conflict, "DiscardGroupConflict": conflict}
    for region in (WEST, EUROPE):
        eventually(lambda: error_of(ask(cluster.endpoint(region), "ListFailoverGroups", stranger, region)) == "AccessDeniedException")
        assert ask(cluster.endpoint(region), "ListFailoverGroups", local, region)[0] == 200
        for operation, members in requests.items():
            for key, reason in ((local, "explicit deny"), (stranger, "does not administer")):
                answer = ask(cluster.endpoint(region), operation, key, region, **members)
                assert error_of(answer) == "AccessDeniedException" and reason in json.dumps(answer), (operation, answer)

    root, settings = (cluster.access_key, cluster.secret_key), cluster.config(EAST).read_text()

    def reload_east(text, is_admitted):
        cluster.config(EAST).write_text(text)
        cluster.processes[EAST].send_signal(signal.SIGHUP)
        eventually(lambda: (ask(cluster.endpoint(EAST), "ListFailoverGroups", root, EAST)[0] == 200) == is_admitted)
    reload_east(re.sub(r"(?m)^administrators = .*\n", "", settings).replace("[api]", "[api]\nadministrators = -"), False)
    for operation in ("SwitchoverGroup", "DeleteFailoverGroup", "DiscardGroupConflict"):
        answer = ask(cluster.endpoint(WEST), operation, root, WEST, **requests[operation])
        assert f"{EAST} has to carry out this request" in json.dumps(answer), (operation, answer)
    reload_east(settings, True)
    assert groups.states(cluster, WEST, "guarded")[EAST] == "primary"


def test_a_failover_keeps_lost_changes_as_conflicts(cluster):
    east = cluster.client(EAST, retries=5)
    for name in ("changed", "deleted"):
        east.create_secret(Name=f"lost/{name}", SecretString="first")
    groups.create(cluster, "lost", "lost/")
    for region in (WEST, EUROPE):
        cluster.kill(region)
    east.put_secret_value(SecretId="lost/changed", SecretString="only in the east")
    allow = {"Effect": "Allow", "Principal": {"AWS": ACCOUNT}, "Action": "secretsmanager:DescribeSecret", "Resource": "*"}
    arn = east.create_secret(Name="lost/created", SecretString="new in the east", Tags=[{"Key": "team", "Value": "a"}])["ARN"]
    east.put_resource_policy(SecretId=arn, ResourcePolicy=json.dumps({"Statement": [allow]}))
    east.delete_secret(SecretId="lost/deleted", ForceDeleteWithoutRecovery=True)
    eventually(lambda: value(cluster, EAST, "lost/deleted") == "ResourceNotFoundException")
    cluster.kill(EAST)
    cluster.start(WEST, EUROPE)

    assert f"The primary {EAST} does not answer" in refusal(cluster, WEST, "switchover", "--to", EUROPE, "--group", "lost")
    done = run(cluster, WEST, "region", "promote", EAST, "--dry-run")
    assert re.search(f"groups whose primary is {EAST}: .*lost.*\n.*redoubt failover --to {WEST}", done.stderr) and "lost/" not in done.stdout
    text = refusal(cluster, WEST, "failover", "--to", EUROPE, "--group", "lost")
    assert f"Changes that {EAST} accepted after" in text and "--accept-data-loss" in text
    assert groups.show(cluster, WEST, "lost")["primary"] == EAST
    moved = groups.failover(cluster, EUROPE, "lost", at=WEST)
    assert (moved["method"], moved["primary"], moved["unreachable"]) == ("failover", EUROPE, EAST)
    europe = cluster.client(EUROPE)
    europe.put_secret_value(SecretId="lost/changed", SecretString="after the failover")
    assert groups.states(cluster, WEST, "lost")[EAST] == "unreachable"
    assert run(cluster, WEST, "failover-group", "conflicts", "lost").returncode == 3

    cluster.start(EAST)
    groups.wait_settled(cluster, EAST, "lost")
    wait_value(cluster, "lost/changed", "after the failover")
    rows = {row["name"]: row for row in command(cluster, WEST, "failover-group", "conflicts", "lost")["conflicts"]}
    assert {name: (row["region"], row["missing"]) for name, row in rows.items()} == \
        {"lost/changed": (EAST, 1), "lost/created": (EAST, 1), "lost/deleted": (EAST, 0)}
    assert command(cluster, EAST, "overwritten", "list")["secrets"] == []
    assert f"redoubt switchover --to {EAST}" in run(cluster, EUROPE, "region", "return", EAST, "--all").stderr

    discard = ("failover-group", "conflicts", "--discard")
    assert "may have the only copy" in refusal(cluster, WEST, *discard, rows["lost/changed"]["id"])
    assert "failover-group conflicts --discard" in refusal(cluster, EAST, "overwritten", "discard", rows["lost/changed"]["id"])
    root = (cluster.access_key, cluster.secret_key)
    forced = ask(cluster.endpoint(EAST), "DiscardGroupConflict", root, EAST, id=rows["lost/changed"]["id"], force=True)
    assert error_of(forced) == "AccessDeniedException"

    assert "no value to restore" in refusal(cluster, WEST, "failover-group", "conflicts", "--restore", rows["lost/deleted"]["id"])
    for name, expected in (("lost/changed", "only in the east"), ("lost/created", "new in the east")):
        command(cluster, WEST, "failover-group", "conflicts", "--restore", rows[name]["id"])
        wait_value(cluster, name, expected)
    restored = europe.describe_secret(SecretId="lost/created")
    assert (restored["ARN"], restored["Tags"]) == (arn.replace(EAST, EUROPE), [{"Key": "team", "Value": "a"}])
    assert "DescribeSecret" in europe.get_resource_policy(SecretId="lost/created")["ResourcePolicy"]
    trail = json.dumps(records(cluster)) + "".join(cluster.log_path(region).read_text() for region in REGIONS)
    assert "RestoreGroupValue" in trail and "only in the east" not in trail and b"only in the east".hex() not in trail

    for row in rows.values():
        command(cluster, EUROPE, *discard, row["id"])
    assert command(cluster, EAST, "failover-group", "conflicts")["conflicts"] == []


def test_a_conflict_is_revealed_only_to_a_caller_who_could_restore_and_read_it(cluster):
    def statement(effect, action, **more):
        return {"Effect": effect, "Action": action, "Resource": "*", **more}

    def user(name, *statements):
        return make_user(str(cluster.config(EAST)), ACCOUNT, name, {"own": {"Version": "2012-10-17", "Statement": list(statements)}})

    def deny(client, name):
        policy = {"Statement": [statement("Deny", read, Principal={"AWS": f"arn:aws:iam::{ACCOUNT}:user/{name}"})]}
        client.put_resource_policy(SecretId="shown/text", ResourcePolicy=json.dumps(policy))

    action, read = "redoubt:RevealGroupConflict", "secretsmanager:GetSecretValue"
    needed = [action, "iam:*", read, "kms:Decrypt"]
    allowed = user("revealer", statement("Allow", needed))
    refused = {f"lacks-{i}": user(f"lacks-{i}", statement("Allow", needed[:i] + needed[i + 1:])) for i in range(len(needed))}
    refused |= {name: user(name, statement("Allow", needed)) for name in ("by-kept-policy", "by-present-policy")}
    refused["by-wildcards"] = user("by-wildcards", statement("Allow", ["redoubt:Read*", "redoubt:List*", "secretsmanager:*", "iam:*", "kms:*"]))
    for region in REGIONS:
        eventually(lambda: ask(cluster.endpoint(region), "ListFailoverGroups", refused["by-wildcards"], region)[0] == 200)
        kms = cluster.client(region, service="kms", retries=5)
        kms.create_alias(AliasName="alias/shown", TargetKeyId=kms.create_key()["KeyMetadata"]["KeyId"])
    east = cluster.client(EAST, retries=5)
    arn = east.create_secret(Name="shown/text", SecretString="first", KmsKeyId="alias/shown")["ARN"]
    east.create_secret(Name="shown/deleted", SecretString="first")
    groups.create(cluster, "shown", "shown/")
    for region in (WEST, EUROPE):
        cluster.kill(region)
    version = east.put_secret_value(SecretId="shown/text", SecretString='kept "aside"')["VersionId"]
    deny(east, "by-kept-policy")
    east.create_secret(Name="shown/binary", SecretBinary=b"\x00\xff")
    east.delete_secret(SecretId="shown/deleted", ForceDeleteWithoutRecovery=True)
    eventually(lambda: value(cluster, EAST, "shown/deleted") == "ResourceNotFoundException")
    cluster.kill(EAST)
    cluster.start(WEST, EUROPE)
    groups.failover(cluster, EUROPE, "shown", at=WEST)
    deny(cluster.client(EUROPE, retries=5), "by-present-policy")
    cluster.start(EAST)
    groups.wait_settled(cluster, EAST, "shown")
    ids = {row["name"]: row["id"] for row in command(cluster, EAST, "failover-group", "conflicts", "shown")["conflicts"]}

    def reveal(key, name):
        return ask(cluster.endpoint(WEST), "RevealGroupConflict", key, EAST, id=ids[name])
    for _ in range(2):
        assert reveal(allowed, "shown/text") == (200, {"version_id": version, "secret_string": 'kept "aside"'})
    assert reveal(allowed, "shown/binary")[1]["secret_binary"] == "AP8="
    assert "no AWSCURRENT value" in json.dumps(reveal(allowed, "shown/deleted"))
    for name, key in refused.items():
        assert error_of(reveal(key, "shown/text")) == "AccessDeniedException", name
    assert ask_socket(cluster, EAST, "POST", "/v1/groups/reveal", "root", id=ids["shown/text"])[0] == 403

    mine = [record for record in records(cluster) if record["userIdentity"].get("arn", "").endswith("user/revealer")]
    assert [(record["responseElements"] or {}).get("name") for record in mine].count("shown/text") == 2
    reads = ask(cluster.endpoint(EAST), "AuditSecretUse", (cluster.access_key, cluster.secret_key), EAST, secret=arn)[1]["reads"]
    assert [(read["caller"], read["operation"], read["version"], read["address"]) for read in reads] == 2 * [
        (f"arn:aws:iam::{ACCOUNT}:user/revealer", "RevealGroupConflict", version, "127.0.0.1")]
    assert "Decrypt" in [record["eventName"] for record in mine]
    assert "aside" not in json.dumps(mine) + cluster.log_path(EAST).read_text()
    for conflict in ids.values():
        command(cluster, EAST, "failover-group", "conflicts", "--discard", conflict, "--force")


def test_a_promotion_leaves_out_the_names_of_a_group(cluster):
    europe = cluster.client(EUROPE, retries=5)
    europe.create_secret(Name="shared/foreign", SecretString="first", AddReplicaRegions=[{"Region": WEST}])
    wait_in_sync(europe, "shared/foreign", [WEST])
    groups.create(cluster, "shared", "shared/", (EAST, WEST))
    done = run(cluster, WEST, "region", "promote", EUROPE, "--force")
    assert done.returncode == 0 and "1 replica is left out" in done.stderr
    assert cluster.client(WEST).describe_secret(SecretId="shared/foreign")["PrimaryRegion"] == EUROPE


def test_a_restarted_primary_goes_on_alone_and_a_member_leaves_alone(cluster):
    cluster.client(WEST, retries=5).create_secret(Name="pair/a", SecretString="first")
    groups.create(cluster, "pair", "pair/", (WEST, EUROPE))
    cluster.kill(EUROPE)
    cluster.kill(WEST)
    cluster.start(WEST)
    eventually(lambda: groups.states(cluster, WEST, "pair") == {WEST: "taking-over", EUROPE: "unreachable"})
    assert groups.failover(cluster, WEST, "pair")["is_moved"]
    cluster.client(WEST).put_secret_value(SecretId="pair/a", SecretString="second")
    cluster.start(EUROPE)
    groups.wait_settled(cluster, EUROPE, "pair")

    cluster.kill(WEST)
    assert "--force" in refusal(cluster, EUROPE, "failover-group", "delete", "pair")
    assert not command(cluster, EUROPE, "failover-group", "delete", "pair", "--force")["is_deleted"]
    eventually(lambda: "pair" not in names(cluster, EUROPE))
    assert value(cluster, EUROPE, "pair/a") == "second"
    cluster.start(WEST)


@pytest.fixture(scope="module")
def spoilable():
    with Cluster() as running:
        for config in map(running.config, REGIONS):
            config.write_text(config.read_text().replace("[node]", "[node]\nfaults = true"))
        yield running.start()


@pytest.fixture
def moving(spoilable, request):
    """Yields the regions and the name of a new group, whose prefix is that name and a slash."""
    name = re.sub(r"\W", "-", request.node.name)[-60:]
    groups.create(spoilable, name, f"{name}/")
    yield spoilable, name
    spoilable.spoil({})


def start_move(cluster, at, verb, to, name):
    return subprocess.Popen([BINARY, verb, "--to", to, "--group", name, "--config", cluster.config(at)], text=True,
                            stdout=subprocess.PIPE, stderr=subprocess.PIPE)


@pytest.mark.slow
def test_a_target_that_cannot_store_the_last_page_declines(moving):
    cluster, name = moving
    east = cluster.client(EAST, retries=5)
    key = cluster.client(EAST, service="kms").create_key()["KeyMetadata"]["KeyId"]
    # A page's response takes three seconds. Only the response to a page that was sent after the order makes the primary fence the group.
    cluster.spoil({EAST: [{"region": EUROPE, "from": {"delay_ms": 3000}}]})
    east.create_secret(Name=f"{name}/plain", SecretString="first")
    wait_value(cluster, f"{name}/plain", "first", (EUROPE,))
    with start_move(cluster, WEST, "switchover", EUROPE, name) as move:
        eventually(lambda: groups.show(cluster, WEST, name).get("moving_to") == EUROPE, every=0.05, what="the order")
        east.create_secret(Name=f"{name}/keyed", SecretString="first", KmsKeyId=key)
        assert "The new primary declined" in move.communicate()[1] and move.returncode != 0
    east.put_secret_value(SecretId=f"{name}/plain", SecretString="third")
    assert "The last switchover had no effect" in run(cluster, WEST, "failover-group", "show", name).stdout
    assert "cannot store 1 of the secrets" in refusal(cluster, WEST, "switchover", "--to", EUROPE, "--group", name)

    cluster.spoil({})
    east.delete_secret(SecretId=f"{name}/keyed", ForceDeleteWithoutRecovery=True)
    eventually(lambda: value(cluster, EAST, f"{name}/keyed") == "ResourceNotFoundException")
    groups.wait_settled(cluster, EAST, name)
    assert groups.switchover(cluster, EUROPE, name)["is_moved"]


@pytest.mark.slow
def test_a_slow_switchover_says_so_and_can_be_interrupted(moving):
    cluster, name = moving
    cluster.spoil({EAST: [{"region": EUROPE, "to": {"cut": True}}]})  # the target can still call the primary
    cluster.client(EAST).create_secret(Name=f"{name}/a", SecretString="first")
    with start_move(cluster, WEST, "switchover", EUROPE, name) as first:
        assert f"Waiting for {EUROPE}" in first.stderr.readline()
        first.kill()
    assert groups.show(cluster, WEST, name)["moving_to"] == EUROPE
    assert f"A switchover to {EUROPE} is under way" in refusal(cluster, WEST, "switchover", "--to", WEST, "--group", name)
    cluster.client(EAST).put_secret_value(SecretId=f"{name}/a", SecretString="second")
    with start_move(cluster, WEST, "switchover", EUROPE, name) as second:
        assert f"Waiting for {EUROPE}" in second.stderr.readline()
        dry_run = ("switchover", "--to", EUROPE, "--group", name, "--dry-run")
        eventually(lambda: f"does not reach {EUROPE}" in run(cluster, WEST, *dry_run).stdout, every=0.2)
        cluster.spoil({})
        assert f"switched over from {EAST} to {EUROPE} (epoch 2)" in second.communicate()[0] and second.returncode == 0
    assert value(cluster, EUROPE, f"{name}/a") == "second"


@pytest.mark.slow
@pytest.mark.parametrize("verb", ("switchover", "failover"))
def test_two_moves_at_once_leave_one_primary(moving, verb):
    cluster, name = moving
    primary, refusals = EAST, "is under way|is in progress|has overtaken|not the primary|being replaced|was replaced|may be missing"
    cluster.client(EAST).create_secret(Name=f"{name}/a", SecretString="first")
    for turn in range(10):
        cluster.client(primary, retries=5).put_secret_value(SecretId=f"{name}/a", SecretString=str(turn))
        moves = {to: start_move(cluster, to, verb, to, name) for to in REGIONS if to != primary}
        texts = {to: "".join(move.communicate()) for to, move in moves.items()}
        print(texts)
        for to, move in moves.items():
            assert move.returncode == 0 or re.search(refusals, texts[to])
        primary = groups.wait_settled(cluster, EAST, name)["primary"]
        assert primary in moves and moves[primary].returncode == 0 or all("may be missing" in text for text in texts.values())
        wait_value(cluster, f"{name}/a", str(turn))
    assert command(cluster, EAST, "failover-group", "conflicts", name)["conflicts"] == []
