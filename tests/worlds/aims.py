"""Steers the faults toward the marks that chance seldom reaches (base/marks.def). An aim is a short series of the nemesis's ordinary faults, at
the right members and moments. It has no checks of its own.

An aim gets the primary, a second site, and a third place, which may be a witness. The faults that it leaves active end like any others."""
import contextlib
import dataclasses
import threading
import time
from collections.abc import Callable

from facts import ALLOWED, CANARY, REFUSED, VALUE_MARK, Abandoned, Access, Secret, policy, token
from health import Fault


@dataclasses.dataclass(frozen=True)
class Aim:
    marks: list[str]
    needs: dict  # members of the world's Plan. Its faults and workloads are added to the plan's own
    strike: Callable


AIMS: dict[str, Aim] = {}
# An aim that shows one particular fault has one seed. The other aims take turns, so a further one would change the worlds of many seeds.
SINGLE_AIMS: dict[int, str] = {}


def aim(marks, seed=None, **needs):
    def register(strike):
        AIMS[strike.__name__] = Aim(marks.split(), needs, strike)
        if seed is not None:
            SINGLE_AIMS[seed] = strike.__name__
    return register


def rest(world, shortest, longest):
    time.sleep(world.nemesis_rng.uniform(shortest, longest))


def in_background(work, *arguments, **members):
    threading.Thread(target=work, args=arguments, kwargs=members, daemon=True).start()


def write(world, secret, via=None):
    """Returns when the write is acknowledged, or after a while without a majority. The first try goes to the node `via`."""
    def put():
        with contextlib.suppress(Abandoned):
            secret.put(via)
    thread = threading.Thread(target=put, daemon=True)
    thread.start()
    thread.join(10)


def new_secret(world, name, **members):
    return Secret(world, f"app/aimed-{name}").create(**members)


def strand_writes(world, primary, *secrets):
    """Cuts the primary off, and sends it writes that it can never acknowledge. They repeat the present values, so only a later write suffers if
    one of them wins."""
    world.nemesis.isolate(primary)
    client = world.client.but(via=primary)
    for name, value in [(CANARY, VALUE_MARK)] * 30 + [(secret.name, secret.states[-1]) for secret in secrets]:
        in_background(client.call, "PutSecretValue", SecretId=name, SecretString=value, ClientRequestToken=token())
        time.sleep(0.005)
    in_background(client.call, "iam:TagUser", UserName="reader", **{"Tags.member.1.Key": "stranded", "Tags.member.1.Value": "yes"})


@aim("RESTORE_NOTED RESTORED_VOTE_IGNORED RESTORED_CANDIDATE_WAITS", faults=["restore"])
def lose_a_member_after_a_restore(world, primary, second, third):
    """Only two members have a write. One of them is restored to a time before it, and the other one is lost."""
    restored, lost = world.nemesis_rng.sample((primary, second), 2)
    secret = new_secret(world, "restored")
    rest(world, 1, 2)
    moment = time.monotonic()
    world.nemesis.isolate(third)
    rest(world, 2.5, 3)  # a cut only holds bytes back, so the calls that are under way must time out first
    write(world, secret, primary)
    world.nemesis.restore(restored, moment)
    world.nemesis.kill(lost)
    world.nemesis.release(third)
    world.nemesis.release(restored)
    rest(world, 9, 12)


@aim("BALLOTS_COMPARED BALLOT_EPOCH_DECIDES SUSPECT_STATE_KEPT TAKEOVER_WITH_PENDING IDENTITIES_REWOUND STATE_RESTAMPED")
def lose_two_primaries_in_turn(world, primary, second, third):
    """The first primary comes back with its stranded writes just when its successor is lost."""
    changed, untouched = new_secret(world, "changed"), new_secret(world, "untouched")
    strand_writes(world, primary, changed, untouched)
    heir = world.nemesis.await_mark(["TAKEOVER"], 10) or second
    write(world, changed, heir)
    world.nemesis.kill(heir)
    world.nemesis.release(primary)
    rest(world, 6, 9)


@aim("CANDIDATE_RESTARTS CANDIDACY_FORGOTTEN CANDIDATE_OUTBID SENDER_RESTARTS ROLLBACK_NOTICED", delay=0.04)
def strike_the_candidate(world, primary, second, third):
    """The candidate restarts when the others have just promised, with its own disk or with an older copy."""
    snapshots = {}
    for region in (second, third):
        world.nemesis.take_snapshot(region)
        snapshots[region] = world.nemesis.snapshots[-1]
    write(world, new_secret(world, "candidate"))
    world.nemesis.kill(primary)
    for strikes in ([world.nemesis.kill], [lambda region: world.nemesis.snapshot(snapshots[region]), world.nemesis.isolate]):
        candidate = world.nemesis.await_mark(["CANDIDACY_BEGINS"], 8) or second
        if candidate in snapshots and world.nemesis.is_free(candidate):
            rest(world, 0.05, 0.07)
            world.nemesis_rng.choice(strikes)(candidate)
            rest(world, 0, 3)
            world.nemesis.release(candidate)
    world.nemesis.release(primary)
    rest(world, 2, 5)


@aim("SWITCHOVER_INTERRUPTED", delay=0.04)
def interrupt_a_switchover(world, primary, second, third):
    in_background(world.deployment.run, primary, "switchover", "--to", second, "--group", world.deployment.group)
    world.nemesis.await_mark(["SWITCHOVER_BEGINS"], 8)
    rest(world, 0, 0.05)
    if world.nemesis_rng.random() < 0.5:
        world.nemesis.isolate(primary)
        rest(world, 0, 4)
    world.nemesis.kill(primary)
    rest(world, 0, 2)
    world.nemesis.release(primary)
    rest(world, 1, 4)


class KeyedSecret:
    """A secret under an alias, for which each site has a key of its own."""

    def __init__(self, world):
        self.world, self.keys = world, {}
        self.history = []  # the time of each change of a key, its region, and whether it is enabled from then on
        for region in world.deployment.regions:
            client = world.client.but(region=region)
            self.keys[region] = client.must("kms:CreateKey")["KeyMetadata"]["Arn"]
            client.must("kms:CreateAlias", AliasName="alias/aimed", TargetKeyId=self.keys[region])
        world.last_key_time, world.keyed_secret = time.monotonic(), self
        self.secret = new_secret(world, "keyed", KmsKeyId="alias/aimed")
        self.secret.is_keyed, self.secret.is_read_at_once = True, False  # a site with a disabled key rightly refuses a read

    def set_key(self, region, is_enabled):
        self.world.client.but(region=region, via=region).must("kms:EnableKey" if is_enabled else "kms:DisableKey", KeyId=self.keys[region])
        self.history.append((time.monotonic(), region, is_enabled))

    def note_going_back(self, region, moment):
        """A site that goes back to a time at which its key was disabled has a fault, until somebody enables the key again."""
        is_enabled = [True, *(state for at, where, state in self.history if where == region and at <= moment)][-1]
        self.history.append((time.monotonic(), region, is_enabled))
        if not is_enabled:
            self.world.nemesis.begin(Fault("key", f"the key of {region} is disabled", nodes={region}, holds_machine=True,
                                           undo=lambda: self.set_key(region, True)))


@aim("RECEIPT_FAILS_NAME RECEIPT_AWAITS_NAME", is_installed=False, takes_keys=False, delay=0.04)
def depend_on_a_member_with_a_gap(world, primary, second, third):
    """A write needs the receipt of a site that could not store the previous version. The primary is cut off as that receipt arrives."""
    keyed = KeyedSecret(world)
    keyed.set_key(second, False)
    write(world, keyed.secret, primary)
    world.nemesis.isolate(third)
    rest(world, 2.5, 3)
    keyed.set_key(second, True)
    in_background(write, world, keyed.secret, primary)
    if world.nemesis.await_mark(["RECEIPT_AWAITS_NAME"], 2):
        world.nemesis.isolate(primary)
    world.nemesis.release(third)
    rest(world, 5, 8)


@aim("CANDIDACY_YIELDED", is_installed=False, takes_keys=False, mode="majority")
def go_back_to_a_disabled_key(world, primary, second, third):
    """The primary goes back to a time at which its key was disabled, so it cannot store what it has written since."""
    keyed = KeyedSecret(world)
    keyed.set_key(primary, False)
    world.nemesis.take_snapshot(primary)
    keyed.set_key(primary, True)
    write(world, keyed.secret)
    rest(world, 3, 6)
    world.nemesis.snapshot(world.nemesis.snapshots[-1])
    world.nemesis.release(primary)
    rest(world, 3, 6)


@aim("SECRET_PREDATES_GROUP VOTER_RETURNS", faults=["restore"], workloads=["adopted"])
def restore_to_before_the_group(world, primary, second, third):
    write(world, new_secret(world, "late"))
    world.nemesis.restore(world.nemesis_rng.choice((primary, second)), world.before_group)
    if world.nemesis_rng.random() < 0.5:
        world.nemesis.isolate(next(iter(world.nemesis.damaged)))
    world.nemesis.end_all(lambda fault: fault.kind == "restore")
    rest(world, 3, 12)


@aim("TAKEOVER_FORCED VOTER_REMOVED REMOVED_MEMBER_LEAVES", is_installed=True)
def take_the_primary_for_lost(world, primary, second, third):
    """The operator replaces the primary, in every second world together with another place. Its machine then boots again."""
    world.operator.haste = 1
    world.nemesis.destroy([primary, third][:world.nemesis_rng.randint(1, 2)])
    rest(world, 1, 4)
    world.check()


@aim("", seed=50120, is_installed=False, mode="majority", workloads=["users"])
def lose_the_home_after_a_deletion(world, primary, second, third):
    """A restored member applies the deletion of an access key. The home is lost before any member has polled for the deletion's record."""
    restored = world.deployment.members[0]
    world.nemesis.take_snapshot(restored)
    user = Access(world, "aimed-user")
    user.call("iam:CreateUser", UserName=user.name)
    user.call("iam:PutUserPolicy", UserName=user.name, PolicyName="read", PolicyDocument=policy("Allow", "secretsmanager:GetSecretValue"))
    user.grant("iam:CreateAccessKey", UserName=user.name)
    rest(world, 2, 3)
    world.nemesis.snapshot(world.nemesis.snapshots[-1])
    rest(world, 10, 12)
    world.check()
    world.nemesis.release(restored)
    world.check()
    home = world.deployment.describe_group(restored, "@identities")["primary"]
    user.change(REFUSED, "iam:DeleteAccessKey", UserName=user.name, AccessKeyId=user.credentials["access_key"])
    world.check()
    world.nemesis.kill(home)
    rest(world, 10, 12)
    world.check()


@aim("", seed=82913, is_installed=False, faults=["restore", "isolate"])
def restore_a_member_alone(world, primary, second, third):
    """The first region has created the reader, so its backup has the reader at the moment before the reader's secret."""
    restored = world.deployment.members[0]
    rest(world, 3, 4)
    world.nemesis.restore(restored, world.before_secrets - 0.002)
    world.nemesis.isolate(restored, "both ways")
    world.nemesis.end_all(lambda fault: fault.kind == "restore")
    rest(world, 15, 16)


@aim("", seed=3003155, is_installed=False, faults=["restore"])
def back_up_an_unacknowledged_user(world, primary, second, third):
    """The home creates a user just after it is cut off, and its successor creates another one of that name. An undo then reads both backups."""
    import mistakes  # these modules need tests/process, which only a running world has in its path
    from backups import now
    from workloads import create_user
    home, name = world.deployment.describe_group(primary, "@identities")["primary"], "aimed-namesake"
    world.nemesis.isolate(home, "both ways")
    world.trace(f"{name}: iam:CreateUser at {world.client.but(via=home).call('iam:CreateUser', UserName=name)}")
    user = create_user(world, name)
    time.sleep(1)
    words = ["backup", "undo", f"user/{name}", "--at", now(), "--json"]
    time.sleep(0.1)
    user.change(REFUSED, "iam:DeleteUserPolicy", done_if=["NoSuchEntity"], UserName=name, PolicyName="read")
    world.nemesis.release(home)
    rest(world, 5, 6)
    mistakes.has_everything(world, home, words, {name})
    mistakes.undo(world, words, [(user, [ALLOWED])], {name})
