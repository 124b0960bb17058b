"""An administrator who destroys things by mistake, and takes that back with `redoubt backup undo` while the faults strike."""
import datetime
import json
import time

from facts import ALLOWED, REFUSED, Abandoned, Access, Secret
from workloads import create_key, create_user, new_name, rest

TRIES = 30


def once(fact, state, action, **members):
    """A try without an answer may still be on its way, and would repeat the mistake after the undo."""
    fact.change(state, action, **members) if state else fact.call(action, **members)
    if fact.n_tries > 1:
        raise Abandoned


def has_everything(world, node, words):
    """Reads the plan, as a person would. A member that was behind at that time has no backup of the newest items."""
    done = world.deployment.run(node, *words, "--dry-run")
    if done.returncode not in (0, 1, 3) or '"changes"' not in done.stdout:
        return False
    outcomes = {row["outcome"] for row in json.loads(done.stdout)["changes"]}
    if "refused" in outcomes:
        world.report("undo", f"the plan at {node} refuses something: {done.stdout}")
    return not outcomes & {"new", "refused"}


def undo(world, words, expected):
    """Repeats the command in any member until it succeeds. `expected` has each fact with the states that it passes."""
    is_announced = False
    for _ in range(TRIES):
        node = world.balancer.choose()
        if node and has_everything(world, node, words):
            for fact, states in expected if not is_announced else ():
                fact.states += states
            is_announced = True
            patience = {"seconds": 0.5 * world.rng.random()} if world.plan.interrupts and world.rng.random() < 0.4 else {}
            if world.deployment.run(node, *words, "--yes", **patience).returncode == 0:
                for fact, _ in expected:
                    fact.acknowledged = len(fact.states) - 1
                world.trace(f"UNDONE at {node}")
                return
        time.sleep(2)
    raise Abandoned


def make_and_undo(world):
    leaked = create_user(world, new_name("mistaken"))
    name, user, secret = leaked.name, Access(world, f"{leaked.name}/second"), Secret(world, new_name("app/mistaken"))
    user.grant("iam:CreateAccessKey", UserName=name)
    if leaked.has_stray_grant or leaked.n_tries > 1 or user.n_tries > 1:
        raise Abandoned
    key = create_key(world, secret, world.plan.signing_region) if world.plan.takes_keys else None
    secret.create(**{"KmsKeyId": key} if key else {})
    dead, alive = (fact.credentials["access_key"] for fact in (leaked, user))
    time.sleep(1)
    at = datetime.datetime.now(datetime.timezone.utc).isoformat(timespec="milliseconds")
    time.sleep(0.1)

    leaked.spreads_late = True
    leaked.acknowledged_by = leaked.change(REFUSED, "iam:UpdateAccessKey", UserName=name, AccessKeyId=dead, Status="Inactive").node
    once(leaked, None, "iam:DeleteAccessKey", UserName=name, AccessKeyId=dead)
    once(user, REFUSED, "iam:DeleteAccessKey", UserName=name, AccessKeyId=alive)
    once(user, None, "iam:DeleteUserPolicy", UserName=name, PolicyName="read")
    once(user, None, "iam:DeleteUser", UserName=name)
    secret.put()
    if secret.n_tries > 1:
        raise Abandoned
    if key:
        once(secret, REFUSED, "kms:ScheduleKeyDeletion", KeyId=key)
    rest(world, 2)
    words = ["backup", "undo", f"user/{name}", f"access-key/{alive}", f"secret/{secret.name}", *([f"key/{key.rpartition('/')[2]}"] if key else [])]
    undo(world, [*words, "--at", at, "--json"], [(user, [ALLOWED]), (secret, [secret.states[2], secret.states[1]])])
    rest(world, 3)
