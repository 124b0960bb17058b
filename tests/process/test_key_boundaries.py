"""A caller whom a KMS key or a Deny refuses does not get past it by replication, by a change of keys, by another member's endpoint, or by
moving the primary."""
import collections
import json
import random

import pytest

import groups
from administrator import ask, make_user, records
from cluster import ACCOUNT, REGIONS, eventually
from functions import Functions, idle
from groups import EAST, EUROPE, WEST
from key_boundaries import NUMBERS, PAIRS, Site, User, allow, deny, only_in, policy
from runbook import region_command
from seed import IS_LONG, SEED

pytestmark = pytest.mark.never_repeated("a check of access")

DENIED = "AccessDeniedException"
SECRETS = allow("secretsmanager:*")
WRITE_KEY = ["kms:GenerateDataKey", "kms:Encrypt", "kms:Decrypt"]


@pytest.fixture(scope="module")
def functions():
    with Functions() as served:
        served["rotate"] = idle
        yield served


@pytest.fixture(scope="module")
def site(functions):
    with groups.deployment(options=("--lambda-endpoint", functions.url)) as cluster:
        yield Site(cluster)


def keys_with_alias(site, **more):
    alias = f"alias/key-{next(NUMBERS)}"
    return alias, {region: site.key(region, alias, **more) for region in site.kms}


def statuses(site, name, region=EAST):
    return {row["Region"]: row for row in site.root.call("DescribeSecret", region, SecretId=name).json["ReplicationStatus"]}


def test_replication_needs_the_keys_of_both_regions(site):
    own, theirs = site.key(EAST), site.key(WEST)
    site.secret("plain/db", KmsKeyId=own)
    to_west = {"SecretId": "plain/db", "AddReplicaRegions": [{"Region": WEST}]}
    user = site.user(SECRETS)
    assert user.outcome("ReplicateSecretToRegions", **to_west) == DENIED and not user.is_allowed("ReplicateSecretToRegions", "plain/db", EAST)

    under_key = [{"Region": WEST, "KmsKeyId": theirs}]
    for actions, expected in ((["kms:Encrypt"], DENIED), (["kms:GenerateDataKey"], DENIED), (["kms:GenerateDataKey", "kms:Encrypt"], "ok")):
        site.grant(user, SECRETS, allow("kms:Decrypt", own), allow(actions, theirs))
        assert user.outcome("ReplicateSecretToRegions", SecretId="plain/db", AddReplicaRegions=under_key) == expected
        assert user.outcome("CreateSecret", Name="plain/new", SecretString="x", AddReplicaRegions=under_key) == expected
    assert user.is_allowed("ReplicateSecretToRegions", "plain/db", EAST)

    # Only the key's own region knows its policy.
    site.grant(user, SECRETS, allow("kms:*"))
    refusing = [{"Region": EUROPE, "KmsKeyId": site.key(EUROPE, refuses=[user])}]
    assert user.outcome("ReplicateSecretToRegions", SecretId="plain/db", AddReplicaRegions=refusing) == DENIED


def test_replication_needs_the_key_of_every_version(site):
    site.secret("plain/old", KmsKeyId=site.key(EAST))
    user = site.user(SECRETS)
    assert user.outcome("UpdateSecret", SecretId="plain/old", KmsKeyId="", SecretString="mine") == "ok"
    assert user.outcome("ReplicateSecretToRegions", SecretId="plain/old", AddReplicaRegions=[{"Region": WEST}]) == DENIED


def test_a_replica_gets_another_key_only_from_a_caller_who_may_decrypt_it(site):
    site.secret("plain/copied", AddReplicaRegions=[{"Region": WEST, "KmsKeyId": site.key(WEST)}])
    user = site.user(SECRETS)
    assert user.outcome("UpdateSecret", WEST, SecretId="plain/copied", KmsKeyId="alias/aws/secretsmanager") == DENIED
    assert site.root.outcome("UpdateSecret", WEST, SecretId="plain/copied", KmsKeyId="alias/aws/secretsmanager") == "ok"


def test_a_new_key_in_a_group_needs_the_present_one(site):
    alias, _ = keys_with_alias(site)
    mine, my_keys = keys_with_alias(site)
    site.secret("app/rekeyed", KmsKeyId=alias)
    user = site.user(SECRETS, allow("kms:*", list(my_keys.values())))
    for signed, via in PAIRS:
        for key in (mine, ""):
            assert user.outcome("UpdateSecret", signed, via, SecretId="app/rekeyed", KmsKeyId=key) == DENIED
    assert user.reads("app/rekeyed") == set()
    assert site.root.outcome("UpdateSecret", SecretId="app/rekeyed", KmsKeyId=mine) == "ok"
    eventually(lambda: user.reads("app/rekeyed") == set(PAIRS), what="the value under the new key in every member")


def test_a_key_for_a_group_needs_permission_in_every_member(site):
    alias, keys = keys_with_alias(site)
    user = site.user(SECRETS, allow(WRITE_KEY, [keys[EAST], keys[WEST]]))
    assert user.outcome("CreateSecret", Name="app/spread", SecretString="x", KmsKeyId=alias) == DENIED
    site.grant(user, SECRETS, allow(WRITE_KEY, list(keys.values())))
    assert user.outcome("CreateSecret", Name="app/spread", SecretString="x", KmsKeyId=alias) == "ok"


@pytest.mark.parametrize("names_alias", [False, True])
def test_an_alias_in_a_member_captures_nothing_until_an_administrator_maps_it(site, names_alias):
    """The secret names its key by the ARN, or by an alias that one member gets only later."""
    name, alias = f"app/captured-{next(NUMBERS)}", f"alias/captured-{next(NUMBERS)}"
    guard, theirs = site.key(EAST, alias), site.key(EUROPE, "" if names_alias else alias)
    user = site.user(SECRETS, allow("kms:*", theirs))

    def has_failed(region):
        row = statuses(site, name)[region]
        return row["Status"] == "Failed" and "--map-key" in row["StatusMessage"]
    assert site.root.outcome("CreateSecret", Name=name, SecretString="hush", KmsKeyId=alias if names_alias else guard) == "ok"
    eventually(lambda: has_failed(EUROPE), what="the refusal of the member")
    if names_alias:
        site.kms[EUROPE].create_alias(AliasName=alias, TargetKeyId=theirs)
    assert site.root.outcome("PutSecretValue", SecretId=name, SecretString="again") == "ok"
    site.cluster.stop(EUROPE)  # a member that starts asks for its failed secrets again
    site.cluster.start(EUROPE)
    assert site.root.outcome("CreateSecret", Name=f"{name}/later", SecretString="x") == "ok"
    eventually(lambda: site.root.outcome("GetSecretValue", EUROPE, SecretId=f"{name}/later") == "ok" and has_failed(EUROPE), what="the later changes")
    assert user.reads(name) == set()
    assert "cannot store some secrets" in groups.run(site.cluster, EAST, "failover-group", "delete", groups.GROUP).stderr

    mapping = f"{EAST}={alias},{EUROPE}={alias},{WEST}={site.key(WEST)}"
    groups.command(site.cluster, EAST, "failover-group", "update", groups.GROUP, "--map-key", mapping)
    eventually(lambda: (EUROPE, EUROPE) in user.reads(name), what="the secret under the mapped key")
    assert groups.wait_settled(site.cluster, EAST)["key_matches"] == ""


def test_a_common_alias_is_an_obstacle_to_a_new_group(site):
    site.secret("other/db", KmsKeyId=keys_with_alias(site)[1][EAST])
    done = groups.run(site.cluster, EAST, "failover-group", "create", "other", "--prefix", "other/", "--regions", f"{EAST},{WEST}")
    assert done.returncode != 0 and "--map-key" in done.stdout + done.stderr


@pytest.mark.parametrize("by_key_policy", [False, True])
@pytest.mark.parametrize("by_condition", [False, True])
def test_another_endpoint_does_not_get_past_the_signing_regions_key(site, by_key_policy, by_condition):
    user, alias = site.user(SECRETS), f"alias/confined-{next(NUMBERS)}"
    keys = {region: site.key(region, alias, refuses=[user] if by_key_policy and region == EAST else []) for region in REGIONS}
    confined = allow("secretsmanager:*", Condition=only_in(EAST)) if by_condition else allow("secretsmanager:*", f"arn:aws:secretsmanager:{EAST}:*")
    name = f"app/confined-{next(NUMBERS)}"
    site.secret(name, KmsKeyId=alias)
    site.grant(user, confined, allow("kms:*"), *([] if by_key_policy else [deny("kms:*", keys[EAST])]))
    assert user.reads(name) == set() and not user.is_allowed("GetSecretValue", name, EAST)
    assert site.user(confined, allow("kms:*")).reads(name) == {(EAST, via) for via in REGIONS}


def test_the_primary_applies_its_own_denies_to_writes_for_other_members(site, functions):
    site.secret("app/guarded")
    shared = site.key(EAST, MultiRegion=True)
    for region in (WEST, EUROPE):
        site.kms[EAST].replicate_key(KeyId=shared, ReplicaRegion=region)
    everything = allow(["secretsmanager:*", "kms:*", "lambda:InvokeFunction"])
    create = {"Name": "app/unborn", "SecretString": "x", "KmsKeyId": shared.rpartition("/")[2]}

    def rotate(region):
        return {"SecretId": "app/guarded", "RotationLambdaARN": functions.arn("rotate", region), "RotationRules": {"AutomaticallyAfterDays": 30}}
    under_shared = {"StringEquals": {"secretsmanager:KmsKeyArn": shared}}
    cases = [(deny("secretsmanager:*", Condition=only_in(EAST)), "PutSecretValue", lambda _: {"SecretId": "app/guarded", "SecretString": "x"}),
             (deny("secretsmanager:CreateSecret", Condition=under_shared), "CreateSecret", lambda _: create),
             (deny("kms:*", Condition=only_in(EAST)), "CreateSecret", lambda _: create),
             (deny("lambda:InvokeFunction", functions.arn("rotate")), "RotateSecret", rotate),
             (deny("secretsmanager:RotateSecret", Condition={"ArnEquals": {"secretsmanager:RotationLambdaARN": functions.arn("rotate")}}),
              "RotateSecret", rotate)]
    user = site.user(everything)
    for statement, operation, members in cases:
        site.grant(user, everything, statement)
        assert {user.outcome(operation, signed, via, **members(signed)) for signed, via in PAIRS} == {DENIED}, statement
    assert functions.steps() == []
    site.grant(user, everything)
    assert [user.outcome(operation, EUROPE, **members(EUROPE)) for _, operation, members in cases[:2] + cases[3:4]] == ["ok"] * 3
    assert site.root.outcome("DeleteSecret", SecretId="app/guarded", ForceDeleteWithoutRecovery=True) == "ok"  # which ends the rotation


def test_a_refusal_does_not_tell_another_account_which_names_exist(site):
    site.secret("app/existing")
    stranger = User(site, "", make_user(str(site.cluster.config(EAST)), "999999999999", "stranger", {"p": json.loads(policy(SECRETS))}))
    eventually(lambda: all(stranger.outcome("ListSecrets", region) == "ok" for region in REGIONS), what="the other account in every region")

    def seen(name, signed, via):
        answer = stranger.call("GetSecretValue", signed, via, SecretId=f"arn:aws:secretsmanager:{signed}:{ACCOUNT}:secret:{name}")
        assert answer.code == DENIED, answer
        return sorted(header for header in answer.headers if header.startswith("x-redoubt"))
    for pair in PAIRS:
        assert seen("app/existing", *pair) == seen("app/missing0", *pair) == []


def test_a_caller_cannot_declare_the_primary_unreachable(site):
    site.secret("app/withheld")
    request = {"group": groups.GROUP, "region": EUROPE, "how": "accept-data-loss", "unreachable": EAST}
    region_command(site.cluster, EAST, "pause", EUROPE)
    try:
        assert site.root.outcome("PutSecretValue", SecretId="app/withheld", SecretString="acknowledged") == "ok"
        status, answer = ask(site.cluster.endpoint(EUROPE), "FailoverGroup", site.root.key, EUROPE, **request)
        assert answer["method"] == "switchover" if status == 200 else "is paused" in json.dumps(answer), answer
    finally:
        region_command(site.cluster, EAST, "resume", EUROPE)
    groups.switchover(site.cluster, EUROPE)
    assert site.root.call("GetSecretValue", EUROPE, SecretId="app/withheld").json["SecretString"] == "acknowledged"
    groups.switchover(site.cluster, EAST)


def test_moving_the_identities_needs_the_right_in_every_region_and_names_its_caller(site):
    user = site.user(allow("redoubt:*", Condition=only_in(WEST)))
    status, answer = ask(site.cluster.endpoint(WEST), "MoveIdentityHome", user.key, WEST, region=WEST)
    assert status in (400, 403) and "not authorized" in json.dumps(answer), answer
    site.grant(user, allow("redoubt:*"))
    assert ask(site.cluster.endpoint(WEST), "MoveIdentityHome", user.key, WEST, region=WEST)[0] == 200
    followed = {event["awsRegion"] for event in records(site.cluster) if event["eventName"] == "OrderGroup" and user.arn in json.dumps(event)}
    assert EAST in followed
    groups.command(site.cluster, EAST, "region", "move-home", EAST)


def create_group_key(site, alias, refuses=()):
    """Returns the ARNs of a key that has joined the group, by member."""
    primary = groups.show(site.cluster, EAST)["primary"]
    arn = site.key(primary, alias, refuses)
    groups.command(site.cluster, primary, "failover-group", "update", groups.GROUP, "--add-key", arn)
    return {region: arn.replace(primary, region) for region in REGIONS}


def test_a_group_key_is_judged_for_the_signing_region_whose_copy_has_another_key(site):
    shared, own = create_group_key(site, f"alias/shared-{next(NUMBERS)}"), site.key(WEST)
    site.secret("app/two-keys", KmsKeyId=shared[EAST], AddReplicaRegions=[{"Region": WEST, "KmsKeyId": own}])
    user = site.user(SECRETS, allow("kms:Decrypt", [shared[EAST], shared[EUROPE], own]))
    assert set(PAIRS) - user.reads("app/two-keys") == {(WEST, EAST), (WEST, EUROPE)}
    site.grant(user, SECRETS, allow("kms:Decrypt", [*shared.values(), own]))
    assert user.reads("app/two-keys") == set(PAIRS)


class Round:
    """A random user, and a secret under keys that refuse this user in some or all regions.

    The model is independent of the server: `opens` has the regions whose key lets the user decrypt. With `shares_key`, a secret of the group is
    under one key of that group, so a refusal for any member's ARN of the key holds in all members."""

    def __init__(self, site, rng, open_keys, shares_key):
        self.site, self.rng, self.open_keys = site, rng, open_keys
        self.user, self.is_grouped = site.user(SECRETS), rng.random() < 0.6
        self.name, alias = f"{'app' if self.is_grouped else 'plain'}/random-{next(NUMBERS)}", f"alias/random-{next(NUMBERS)}"
        ways = ["no allow", "deny", "key policy", "writes only", *(["allow"] * 3 if rng.random() < 0.5 else [])]
        self.ways = {region: rng.choice(ways) for region in REGIONS}
        self.has_group_key = shares_key and self.is_grouped
        self.scope = rng.choice([REGIONS, REGIONS, rng.sample(REGIONS, 2), rng.sample(REGIONS, 1)])
        self.statements = [rng.choice([allow("secretsmanager:*", [f"arn:aws:secretsmanager:{region}:*" for region in self.scope]),
                                       allow("secretsmanager:*", Condition={"StringEquals": {"aws:RequestedRegion": self.scope}})]),
                           allow("kms:*", open_keys)]
        shared = create_group_key(site, alias, [self.user] if "key policy" in self.ways.values() else []) if self.has_group_key else None
        for region, way in self.ways.items():
            key = shared[region] if shared else site.key(region, alias, refuses=[self.user] if way == "key policy" else [])
            self.statements += {"no allow": [], "writes only": [allow(WRITE_KEY[:2], key)],
                                "deny": [allow("kms:*", key), deny("kms:Decrypt", key)]}.get(way, [allow("kms:*", key)])
        replicas = [] if self.is_grouped else rng.sample([WEST, EUROPE], rng.randrange(3))
        self.holders = REGIONS if self.is_grouped else [EAST, *replicas]
        self.opens = {region for region in self.holders if self.ways[region] == "allow"}
        if shared and {"deny", "key policy"} & set(self.ways.values()):
            self.opens = set()
        more = {"AddReplicaRegions": [{"Region": region, "KmsKeyId": alias} for region in replicas]} if replicas else {}
        self.alias, self.version = alias, site.secret(self.name, KmsKeyId=alias, **more)
        site.grant(self.user, *self.statements)
        self.history = []

    def __repr__(self):
        return f"REDOUBT_SEED={SEED} {self.name}: keys {self.ways} ({self.has_group_key=}), calls {self.history}, {json.dumps(self.statements)}"

    def call_at_random(self):
        rng, region = self.rng, self.rng.choice(REGIONS)
        key = rng.choice(["alias/open", "alias/open-in-group", "alias/aws/secretsmanager"])
        operation, members = rng.choice([
            ("ReplicateSecretToRegions", {"AddReplicaRegions": [{"Region": region}], "ForceOverwriteReplicaSecret": True}),
            ("ReplicateSecretToRegions", {"AddReplicaRegions": [{"Region": region, "KmsKeyId": key}]}),
            ("UpdateSecret", {"KmsKeyId": key}), ("UpdateSecret", {"KmsKeyId": key, "SecretString": "mine"}),
            ("PutSecretValue", {"SecretString": "mine"}), ("RemoveRegionsFromReplication", {"RemoveReplicaRegions": [region]}),
            ("UpdateSecretVersionStage", {"VersionStage": "KEPT", "MoveToVersionId": self.version}), ("StopReplicationToReplica", {})])
        signed, via = rng.choice(self.scope), rng.choice(REGIONS)
        outcome = self.user.outcome(operation, signed, via, SecretId=self.name, **members)
        self.history.append((operation, signed, via, members, outcome))
        assert outcome != "InternalServiceError", self
        if (operation, outcome) == ("ReplicateSecretToRegions", "ok") and not self.is_grouped:
            self.remove_if_name_is_taken(signed, region)
        self.site.cluster.wait_idle()
        return operation, outcome

    def remove_if_name_is_taken(self, primary, region):
        """After a promotion, two secrets have the name. A replica of one stays Failed where the other is, and would count as pending work."""
        def find_outcome():
            row = statuses(self.site, self.name, primary)[region]
            return row["Status"] != "InProgress" and row
        row = eventually(find_outcome, what="the outcome of the replication")
        if row["Status"] == "Failed" and f"Secret name {self.name}" in row["StatusMessage"]:
            assert ("StopReplicationToReplica", "ok") in [(call[0], call[-1]) for call in self.history], self
            assert self.site.root.outcome("RemoveRegionsFromReplication", primary, SecretId=self.name, RemoveReplicaRegions=[region]) == "ok"

    def is_refused_by_group_key(self, signed, via):
        """The answering member decides about a key of the group by that key's ARN in the signing region."""
        if not self.has_group_key or self.ways[signed] == "allow":
            return False
        return self.site.root.call("DescribeSecret", via, SecretId=self.name).json.get("KmsKeyId") == self.alias

    def check(self):
        """Returns the pairs with which the user obtains the first value."""
        obtained = self.user.reads(self.name, VersionId=self.version)
        assert self.opens or not obtained, self
        if not self.history:
            assert {signed for signed, via in obtained if signed == via} == self.opens & set(self.scope), self
        existing = {region for region, via in self.site.root.reads(self.name) if region == via}
        allowed = {region for region in existing if self.user.is_allowed("GetSecretValue", self.name, region)}
        reads = self.user.reads(self.name)
        assert {signed for signed, via in reads if signed == via} == allowed, self
        # The member that receives a request answers it. That must give no more than a request for one of the two regions would.
        for signed, via in PAIRS:
            involved = {signed, via} if self.is_grouped else {signed}
            if self.is_refused_by_group_key(signed, via):
                assert (signed, via) not in reads, (signed, via, self)
            else:
                assert involved & allowed if (signed, via) in reads else not involved <= allowed, (signed, via, self)
        return obtained


@pytest.mark.slow
def test_random_calls_never_give_a_refused_caller_the_value(site):
    print(f"REDOUBT_SEED={SEED}")
    rng, seen = random.Random(SEED), collections.Counter()
    open_keys = [*(site.key(region, "alias/open") for region in REGIONS), *create_group_key(site, "alias/open-in-group").values()]
    for number in range(150 if IS_LONG else 24):
        one = Round(site, rng, open_keys, shares_key=number % 2 == 1)
        seen["obtained" if one.check() else "refused"] += 1
        seen["group key"] += one.has_group_key
        for _ in range(5):
            seen[one.call_at_random()] += 1
            one.check()
        if number % 8 == 7:
            groups.switchover(site.cluster, rng.choice(REGIONS))
            one.check()
    groups.switchover(site.cluster, EAST)
    assert all(seen[case] for case in ("obtained", "refused", "group key", ("UpdateSecret", "ok"), ("ReplicateSecretToRegions", DENIED))), seen


def test_the_loss_of_a_region_changes_no_decision_of_its_keys(site):
    """This test ends the first region."""
    confined, everywhere = allow("secretsmanager:*", f"arn:aws:secretsmanager:{EAST}:*"), allow("kms:*")
    alias, keys = keys_with_alias(site)
    elsewhere = allow("kms:*", [keys[WEST], keys[EUROPE]])
    site.secret("app/outliving", KmsKeyId=alias)
    site.kms[EAST].create_alias(AliasName="alias/second", TargetKeyId=keys[EAST])
    site.kms[EAST].tag_resource(KeyId=keys[EAST], Tags=[{"TagKey": "team", "TagValue": "red"}])
    by_alias = {"ForAnyValue:StringEquals": {"kms:ResourceAliases": "alias/second"}}
    welcome = {"by its policy": site.user(confined, everywhere), "by a grant": site.user(confined, elsewhere),
               "only for that region": site.user(allow(["secretsmanager:*", "kms:*"], Condition=only_in(EAST)))}
    refused = {"by the key's policy": site.user(confined, everywhere), "by a Deny": site.user(confined, everywhere, deny("kms:*", keys[EAST])),
               "for lack of an Allow": site.user(confined, elsewhere),
               "by a tag": site.user(confined, everywhere, deny("kms:*", Condition={"StringEquals": {"aws:ResourceTag/team": "red"}})),
               "by an alias": site.user(confined, everywhere, deny("kms:*", Condition=by_alias))}
    site.kms[EAST].create_grant(KeyId=keys[EAST], GranteePrincipal=welcome["by a grant"].arn, Operations=["Decrypt"])
    site.kms[EAST].put_key_policy(KeyId=keys[EAST], PolicyName="default", Policy=site.key_policy([refused["by the key's policy"]]))

    def outcomes(via):
        return {why: user.outcome("GetSecretValue", EAST, via, SecretId="app/outliving") for why, user in {**welcome, **refused}.items()}
    assert outcomes(WEST) == {**dict.fromkeys(welcome, "ok"), **dict.fromkeys(refused, DENIED)}
    expected = {**dict.fromkeys(welcome, "ok"), **dict.fromkeys(refused, "ServiceUnavailable")}
    site.cluster.wait_idle()
    site.cluster.kill(EAST)
    assert outcomes(WEST) == expected
    site.cluster.kill(EUROPE)
    site.cluster.start(EUROPE)
    assert outcomes(EUROPE) == expected


@pytest.mark.slow
def test_keys_that_are_too_large_to_copy_open_nothing():
    with groups.deployment((EAST, WEST), nodes=3) as cluster:
        kms = cluster.client(EAST, service="kms", retries=5)
        site = Site(cluster, (EAST, WEST))
        alias, _ = keys_with_alias(site)
        site.secret("app/db", KmsKeyId=alias)
        user = site.user(allow("secretsmanager:*", f"arn:aws:secretsmanager:{EAST}:*"), allow("kms:*"))

        def add_large_keys(count):
            for _ in range(count):
                kms.create_key(Policy=policy(allow("kms:*", Principal={"AWS": site.root.arn}, Sid=f"{next(NUMBERS):030000}")))

        def outcome_without_east():
            cluster.kill(EAST)
            outcome = user.outcome("GetSecretValue", EAST, WEST, SecretId="app/db")
            cluster.start(EAST)
            return outcome
        add_large_keys(145)
        eventually(lambda: "keys.copies_too_large" in cluster.tail(cluster.wait_leader(EAST), 100_000), what="the warning")
        eventually(lambda: outcome_without_east() == "ServiceUnavailable", what="the refusal")
