"""A secret's versions can be under different KMS keys. No command that moves or copies the secret opens one to a caller whom its key refuses."""
import collections
import json
import random
import subprocess
import time

import pytest

import backups
import groups
from account_copies import OTHER
from administrator import make_user
from cluster import ACCOUNT, BINARY, REGIONS, Cluster, eventually
from groups import EAST, EUROPE, WEST
from key_boundaries import NUMBERS, PAIRS, Site, User, allow, policy
from runbook import region_command
from seed import IS_LONG, SEED
from test_group_home import findings

pytestmark = pytest.mark.never_repeated("a check of access")

DEFAULT = "alias/aws/secretsmanager"
EVERYTHING = allow(["secretsmanager:*", "kms:*"])


class Mixed:
    """A secret whose versions were written under these keys in turn. `user` may do everything, except with the key `guard`.

    The user moves the secret away from that key, so the server cannot encrypt the stored versions again."""

    def __init__(self, site, user, name, guard, keys, ends_with_value=True):
        self.site, self.user, self.name, self.guard, self.history = site, user, name, guard, [keys]
        self.values = {site.secret(name, KmsKeyId=guard): ("hush", True)}
        for key in keys:
            writer = site.root if key == guard else user
            assert writer.outcome("UpdateSecret", SecretId=name, KmsKeyId=key) == "ok", self
            if key != keys[-1] or ends_with_value:
                text = f"value-{next(NUMBERS)}"
                self.values[writer.call("PutSecretValue", SecretId=name, SecretString=text).json["VersionId"]] = (text, key == guard)

    def __repr__(self):
        return f"REDOUBT_SEED={SEED} {self.name}: {self.history}"

    def check(self, holders, opens_others=True):
        self.site.cluster.wait_idle()
        for version, (text, is_guarded) in self.values.items():
            for region in holders:
                answer = self.site.root.call("GetSecretValue", region, SecretId=self.name, VersionId=version)
                assert answer.json.get("SecretString") == text, (region, answer, self)
            obtained = self.user.reads(self.name, VersionId=version)
            assert not obtained if is_guarded else obtained >= {(region, region) for region in holders if opens_others}, (text, obtained, self)


@pytest.fixture(scope="module")
def site():
    with Cluster() as cluster:
        (cluster.folder / "backups").mkdir()
        backups.configure(cluster, EAST, target=cluster.folder / "backups", log_interval_ms=50)
        made = Site(cluster.start())
        for region in REGIONS:
            made.key(region, "alias/shared")
        yield made


def delete_group(site, name):
    groups.command(site.cluster, EAST, "failover-group", "delete", name)
    eventually(lambda: all(name not in groups.run(site.cluster, region, "failover-group", "list").stdout for region in REGIONS))


class Journey:
    """Sends a mixed secret through random commands, and follows the advice of each obstacle."""

    def __init__(self, site, user, rng, maps_key):
        self.site, self.user, self.rng, self.group = site, user, rng, f"g{next(NUMBERS)}"
        self.guards = {region: site.key(region, refuses=[user]) for region in REGIONS}
        keys = rng.sample([DEFAULT, "alias/shared"], rng.randint(1, 2))
        self.secret = Mixed(site, user, f"{self.group}/db", self.guards[EAST], keys, ends_with_value=rng.random() < 0.6)
        self.members, self.primary, self.holders = [], EAST, [EAST]
        self.maps_key = maps_key

    def cure(self):
        mapping = ",".join(f"{region}={self.guards[region]}" for region in self.members)
        return ("--map-key", mapping) if self.maps_key else ("--add-key", self.guards[EAST])

    def run(self, *words):
        self.secret.history.append(words)
        groups.command(self.site.cluster, self.primary, *words)

    def adopt(self, *words):
        done = groups.run(self.site.cluster, EAST, "failover-group", *words)
        assert done.returncode != 0 and "former KMS key" in done.stdout and self.cure()[0] in done.stdout, (done, self.secret)
        self.secret.check(self.holders)
        self.run("failover-group", *words, *self.cure())

    def join(self):
        self.members = [EAST, self.rng.choice([WEST, EUROPE])]
        create = ("create", self.group, "--regions", ",".join(self.members), "--prefix")
        if self.rng.random() < 0.5:
            self.adopt(*create, f"{self.group}/")
        else:
            self.run("failover-group", *create, f"{self.group}/narrow/")
            groups.wait_settled(self.site.cluster, EAST, self.group)
            self.adopt("update", self.group, "--prefix", f"{self.group}/")

    def add_region(self):
        for region in set(REGIONS) - set(self.members):
            self.members.append(region)
            self.run("failover-group", "update", self.group, "--add-region", region, *(self.cure() if self.maps_key else ()))

    def switch_over(self):
        to = self.rng.choice([region for region in self.members if region != self.primary])
        self.run("switchover", "--group", self.group, "--to", to)
        self.primary = to

    def change_key(self):
        signed, key = self.rng.choice(self.members), self.rng.choice([DEFAULT, "alias/shared"])
        self.user.outcome("UpdateSecret", signed, SecretId=self.secret.name, KmsKeyId=key)

    def replicate(self):
        for region in set(REGIONS) - set(self.members) - {EAST}:
            members = {"SecretId": self.secret.name, "AddReplicaRegions": [{"Region": region}]}
            assert self.user.outcome("ReplicateSecretToRegions", self.primary, **members) == "AccessDeniedException", self.secret

    def restore(self):
        if self.primary != EAST:
            self.run("switchover", "--group", self.group, "--to", EAST)
            self.primary = EAST
        backups.wait_safe(self.site.cluster, EAST)
        moment = backups.now()
        time.sleep(0.05)
        assert self.site.root.outcome("DeleteSecret", SecretId=self.secret.name, ForceDeleteWithoutRecovery=True) == "ok", self.secret
        backups.wait_safe(self.site.cluster.wait_idle(), EAST)
        self.run("backup", "restore-secret", self.secret.name, "--at", moment)

    def export(self):
        """Another deployment would get all versions under one key, so the user's export must fail if it would have a guarded one."""
        keys = {"AWS_ACCESS_KEY_ID": self.user.key[0], "AWS_SECRET_ACCESS_KEY": self.user.key[1], "AWS_REGION": self.holders[-1]}
        folder = self.site.cluster.folder
        (folder / "passphrase").write_text("a passphrase for this test")
        words = ("export", "secrets", self.secret.name, "--endpoint", self.site.cluster.endpoint(self.holders[-1]))
        done = subprocess.run([BINARY, *words, "--out", folder / f"export-{next(NUMBERS)}", "--passphrase", folder / "passphrase"],
                              env={**keys, "HOME": str(folder)}, capture_output=True, text=True, timeout=60)
        labelled = self.site.root.call("DescribeSecret", self.holders[-1], SecretId=self.secret.name).json["VersionIdsToStages"]
        has_guarded = any(self.secret.values[version][1] for version in labelled)
        assert (done.returncode != 0) == ("Access to KMS is not allowed" in done.stdout + done.stderr) == has_guarded, (done, self.secret)

    def take(self, step):
        self.secret.history.append(step.__name__)
        step()
        if self.members:
            groups.wait_settled(self.site.cluster, self.primary, self.group)
        self.holders = list(self.members or self.holders)
        self.secret.check(self.holders)
        return step.__name__

    def leave(self):
        """The members keep ordinary replicas, which a later write sends again."""
        delete_group(self.site, self.group)
        self.members = []
        assert self.site.root.outcome("TagResource", self.primary, SecretId=self.secret.name, Tags=[{"Key": "k", "Value": "v"}]) == "ok"

    def promote(self):
        for region in set(self.holders) - {self.primary}:
            assert self.user.outcome("StopReplicationToReplica", region, SecretId=self.secret.name) == "ok", self.secret


def test_random_commands_keep_each_version_under_its_key(site):
    print(f"REDOUBT_SEED={SEED}")
    rng, user, seen = random.Random(SEED), site.user(EVERYTHING), collections.Counter()
    for number in range(40 if IS_LONG else 6):
        one = Journey(site, user, rng, maps_key=number % 2 == 0)
        before = rng.sample([one.replicate, one.restore], rng.randint(0, 2))
        inside = [one.replicate, one.add_region, one.switch_over, one.change_key, one.restore, one.export]
        for step in (*before, one.join, *rng.sample(inside, len(inside)), one.leave, one.promote):
            seen[one.take(step)] += 1
    assert len(seen) == 9, seen


def test_a_disabled_former_key_does_not_stop_the_copy(site):
    user = site.user(EVERYTHING)
    secret = Mixed(site, user, "retired/db", site.key(EAST, refuses=[user]), [DEFAULT])
    site.kms[EAST].disable_key(KeyId=secret.guard)
    groups.create(site.cluster, "retired", "retired/", options=("--add-key", secret.guard))
    assert site.root.reads(secret.name, VersionStage="AWSPREVIOUS") == set() and site.root.reads(secret.name) == set(PAIRS)
    site.kms[EAST].enable_key(KeyId=secret.guard)
    secret.check(REGIONS)
    delete_group(site, "retired")


def test_a_move_to_the_groups_key_ends_the_key_that_a_caller_has_named_for_one_member(site):
    shared = site.key(EAST)
    groups.create(site.cluster, "named", "named/", options=("--add-key", shared))
    site.secret("named/db", AddReplicaRegions=[{"Region": EUROPE, "KmsKeyId": site.key(EUROPE)}])
    assert site.root.outcome("UpdateSecret", SecretId="named/db", KmsKeyId=shared, SecretString="later") == "ok"
    site.kms[EAST].disable_key(KeyId=shared)
    site.cluster.wait_idle()
    assert site.root.reads("named/db") == set()


def test_a_former_primary_keeps_its_keys_when_the_secret_returns(site):
    user = site.user(EVERYTHING)
    secret = Mixed(site, user, "returned/db", site.key(EAST, refuses=[user]), ["alias/shared"])
    replica = [{"Region": WEST, "KmsKeyId": site.key(WEST, refuses=[user])}]
    assert site.root.outcome("ReplicateSecretToRegions", SecretId=secret.name, AddReplicaRegions=replica) == "ok"
    site.cluster.wait_idle()
    assert site.root.outcome("StopReplicationToReplica", WEST, SecretId=secret.name) == "ok"
    region_command(site.cluster.wait_idle(), WEST, "return", EAST, "--all")
    eventually(lambda: site.root.call("DescribeSecret", SecretId=secret.name).json.get("PrimaryRegion") == WEST)
    secret.check([EAST], opens_others=False)


def test_a_copy_in_another_account_gets_no_version_that_its_creator_cannot_read(site):
    user = site.user(EVERYTHING)
    secret = Mixed(site, user, "copied/db", site.key(EAST, refuses=[user]), ["alias/shared"])
    other = User(site, "", make_user(str(site.cluster.config(EAST)), OTHER, "receiver", {"p": json.loads(policy(EVERYTHING))}))
    kms = site.cluster.client(EAST, service="kms", access_key=other.key[0], secret_key=other.key[1])
    key = kms.create_key(Policy=policy(*(allow("kms:*", Principal={"AWS": f"arn:aws:iam::{owner}:root"}) for owner in (OTHER, ACCOUNT))))
    primary = site.root.call("DescribeSecret", SecretId=secret.name).json["ARN"]
    copy = other.call("CreateSecret", Name="copy", CrossAccountPrimaryARN=primary, KmsKeyId=key["KeyMetadata"]["Arn"]).json["ARN"]
    for caller, expected in ((user, None), (site.root, "hush")):
        caller.call("AssociateCrossAccountReplica", SecretId=primary, CrossAccountReplicaARN=copy)
        assert caller.outcome("PutSecretValue", SecretId=primary, SecretString="pending", VersionStages=["AWSPENDING"]) == "ok"
        site.cluster.wait_idle()
        assert other.call("GetSecretValue", SecretId=copy, VersionStage="AWSPREVIOUS").json.get("SecretString") == expected


@pytest.mark.parametrize("keys", [[DEFAULT], ["alias/shared"]], ids=["default key", "own key"])
def test_protect_opens_no_former_version_also_after_a_lost_site(keys):
    with Cluster() as cluster:
        site = Site(cluster.start())
        user = site.user(EVERYTHING)
        site.key(EAST, "alias/shared")
        secret = Mixed(site, user, "db", site.key(EAST, refuses=[user]), keys)
        done = groups.run(cluster, EAST, "protect", "--existing-keys", "no")
        assert done.returncode != 0 and "former KMS key" in done.stdout + done.stderr, done
        groups.command(cluster, EAST, "protect")
        secret.check(REGIONS)
        cluster.kill(EAST)
        for version, (text, is_guarded) in secret.values.items():
            read = {"SecretId": "db", "VersionId": version}
            assert eventually(lambda: site.root.call("GetSecretValue", EAST, WEST, **read).json.get("SecretString")) == text
            assert (user.outcome("GetSecretValue", EAST, WEST, **read) == "ok") != is_guarded


def test_a_restored_conflict_stays_under_its_former_key():
    with Cluster() as cluster:
        site = Site(cluster.start())
        user = site.user(EVERYTHING)
        guard = site.key(EAST, refuses=[user])
        groups.create(cluster, options=("--add-key", guard))
        site.secret("app/db", KmsKeyId=guard)
        for region in (WEST, EUROPE):
            cluster.kill(region)
        assert site.root.outcome("PutSecretValue", SecretId="app/db", SecretString="only in the east") == "ok"
        cluster.kill(EAST)
        cluster.start(WEST, EUROPE)
        groups.failover(cluster, WEST)
        groups.wait_settled(cluster.start(EAST), WEST)
        assert site.root.outcome("UpdateSecret", SecretId="app/db", KmsKeyId=DEFAULT, SecretString="open") == "ok"
        [conflict] = groups.command(cluster, WEST, "failover-group", "conflicts")["conflicts"]
        groups.command(cluster, WEST, "failover-group", "conflicts", "--restore", conflict["id"])
        cluster.wait_idle()
        assert site.root.call("GetSecretValue", SecretId="app/db").json["SecretString"] == "only in the east"
        assert user.reads("app/db") == set()


def test_a_moved_alias_is_no_finding_in_a_new_group():
    with Cluster() as cluster:
        site = Site(cluster.start())
        groups.create(cluster, options=("--take-keys",))
        site.key(EAST, "alias/app")
        site.secret("app/db", KmsKeyId="alias/app")
        site.kms[EAST].update_alias(AliasName="alias/app", TargetKeyId=site.key(EAST))
        eventually(lambda: "unchecked" not in findings(cluster, EAST), every=0.5)
        assert "group_versions_unguarded" not in findings(cluster, EAST)


@pytest.mark.slow
def test_an_alias_that_cannot_be_compared_is_an_obstacle():
    """The primary lists only its first 1,024 aliases for the members."""
    with Cluster() as cluster:
        site = Site(cluster.start())
        keys = [site.key(EAST) for _ in range(21)]
        for number in range(1030):
            site.kms[EAST].create_alias(AliasName=f"alias/n{number:04}", TargetKeyId=keys[number // 50])
        regional = site.key(EUROPE, "alias/n1029")
        create = ("failover-group", "create", "all", "--regions", ",".join(REGIONS), *(word for key in keys for word in ("--add-key", key)))
        done = groups.run(cluster, EAST, *create)
        assert done.returncode != 0 and "alias/n1029" in done.stdout, done
        assert site.kms[EUROPE].describe_key(KeyId="alias/n1029")["KeyMetadata"]["Arn"] == regional
        site.kms[EUROPE].delete_alias(AliasName="alias/n1029")
        groups.command(cluster, EAST, *create)


@pytest.mark.slow
def test_a_groups_alias_never_replaces_a_regional_one():
    """The member's keys are too large for the copy that the primary keeps of them."""
    with Cluster() as cluster:
        site = Site(cluster.start())
        regional = site.key(EUROPE, "alias/pay")
        for _ in range(145):
            site.kms[EUROPE].create_key(Policy=policy(allow("kms:*", Principal={"AWS": site.root.arn}, Sid=f"{next(NUMBERS):030000}")))
        groups.create(cluster, options=("--take-keys",))
        kms, own = cluster.client(EAST, service="kms"), site.key(EAST)
        eventually(lambda: "keys.copies_too_large" in cluster.tail(EUROPE, 100_000), what="the warning")
        cluster.wait_idle()
        with pytest.raises(kms.exceptions.AlreadyExistsException):
            kms.create_alias(AliasName="alias/pay", TargetKeyId=own)
        kms.create_alias(AliasName="alias/free", TargetKeyId=own)
        cluster.kill(EUROPE)
        with pytest.raises(kms.exceptions.ClientError, match=f"{EUROPE} does not answer"):
            kms.create_alias(AliasName="alias/pay", TargetKeyId=own)
        cluster.start(EUROPE).wait_idle()
        assert site.kms[EUROPE].describe_key(KeyId="alias/pay")["KeyMetadata"]["Arn"] == regional
