"""An administrator who destroys things by mistake, and takes that back with `redoubt backup undo` while the faults strike."""
import json
import re
import time

from backups import now
from facts import ALLOWED, REFUSED, Abandoned, Access, Secret
from workloads import create_key, create_user, new_name, rest

TRIES = 30


def once(fact, state, action, **members):
    """A try without an answer may still be on its way, and would repeat the mistake after the undo."""
    fact.change(state, action, **members) if state else fact.call(action, **members)
    if fact.n_tries > 1:
        raise Abandoned


def is_namesake(row, repeated):
    """A region that was cut off may have applied a try without an answer. Its backup then has an item that nobody else has ever had."""
    return row["name"] in repeated and re.match(r"Another (user|secret)\b.* has this name", row["details"][0]) is not None


def has_everything(world, node, words, repeated):
    """Reads the plan, as a person would. A member that was behind at that time has no backup of the newest items."""
    done = world.deployment.run(node, *words, "--dry-run")
    if done.returncode not in (0, 1, 3) or '"changes"' not in done.stdout:
        return False
    rows = json.loads(done.stdout)["changes"]
    if refused := [row for row in rows if row["outcome"] == "refused"]:
        world.report("undo", f"the plan at {node} refuses something: {done.stdout}",
                     ["repeated-namesake"] * all(is_namesake(row, repeated) for row in refused))
    return not {row["outcome"] for row in rows} & {"new", "refused"}


def undo(world, words, expected, repeated):
    """Repeats the command in any member until it succeeds. `expected` has each fact with the states that it passes.
    `repeated` has the names of the items whose creation took several tries."""
    is_announced = False
    for _ in range(TRIES):
        node = world.balancer.choose()
        if node and has_everything(world, node, words, repeated):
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
    repeated = {fact.name for fact, n_tries in ((leaked, leaked.n_tries_to_create), (secret, secret.n_tries)) if n_tries > 1}
    dead, alive = (fact.credentials["access_key"] for fact in (leaked, user))
    time.sleep(1)
    at = now()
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
    undo(world, [*words, "--at", at, "--json"], [(user, [ALLOWED]), (secret, [secret.states[2], secret.states[1]])], repeated)
    rest(world, 3)
