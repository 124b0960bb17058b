"""Checks what a client can see of the promises. README.md lists the checks by the names that they report."""
import time

from client import passes
from facts import CANARY, VALUE_MARK, token
from groups import GROUP

# The first limit is from the manual, and the others are our own choice.
WRITES_SECONDS = 10
CURRENT_SECONDS = 10
RESTART_SECONDS = 5  # until a region that has just started counts for a failover
RETURN_SECONDS = 20  # for a region that has been stopped or cut off, whose peers call it less and less often
CATCH_UP_SECONDS = 20


class End(Exception):
    """The world is so broken that further checks would only repeat the finding."""


def until(deadline, attempt):
    """Repeats an attempt until it returns something true, and at least once more after the deadline."""
    while True:
        is_last, result = time.monotonic() >= deadline, attempt()
        if result or is_last:
            return result
        time.sleep(0.5)


def check_call(world, check, deadline, client, action, **members):
    def attempt():
        answers.append(client.call(action, timeout=4, **members))
        return answers[-1].is_ok
    answers = []
    if until(deadline, attempt):
        return True
    world.report(check, f"{action} fails {time.monotonic() - world.nemesis.last_change:.0f} s after the last change of the faults: {answers[-1]}",
                 ["unknown-secret"] * (answers[-1].code == "ResourceNotFoundException"))
    world.trace(world.deployment.describe(client.via))
    return False


def fail_over_by_hand(world, nodes):
    """Without --automatic, the administrator decides that the primary is lost. The documented time begins with the command."""
    node = min(nodes, key=lambda node: world.deployment.region_of(node) in world.nemesis.damaged)
    if not world.client.but(via=node).call("PutSecretValue", SecretId=CANARY, SecretString=VALUE_MARK, ClientRequestToken=token()).is_ok:
        words = ("failover", "--to", world.deployment.region_of(node), "--group", GROUP, *["--accept-data-loss"] * (not world.plan.has_majority_acks))
        until(time.monotonic() + RESTART_SECONDS, lambda: world.deployment.run(node, *words).returncode == 0)
    return time.monotonic()


def check_service(world, nodes):
    """Returns true if each node takes writes of secrets within the documented time."""
    began = world.nemesis.last_change if world.plan.mode == "automatic" else fail_over_by_hand(world, nodes)
    deadline = max(began + WRITES_SECONDS, world.nemesis.last_cure + RETURN_SECONDS)
    return all(check_call(world, "writes", deadline, world.client.but(via=node), "PutSecretValue", SecretId=CANARY, SecretString=VALUE_MARK,
                          ClientRequestToken=token()) for node in nodes)


def check_other_services(world, node):
    client, began = world.client.but(via=node), world.nemesis.last_change
    if world.plan.mode == "automatic" and {"users", "roles"} & set(world.plan.workloads):
        check_call(world, "identity-writes", max(began + WRITES_SECONDS, world.nemesis.last_cure + RETURN_SECONDS), client, "iam:TagUser",
                   UserName="reader", **{"Tags.member.1.Key": "checked", "Tags.member.1.Value": token()})
    has_failed = any(violation.check == "key-calls" for violation in world.violations)
    if world.plan.mode == "automatic" and world.plan.takes_keys and not has_failed:
        for action in ("kms:ListAliases", "kms:CreateKey"):
            check_call(world, "key-calls", max(began + WRITES_SECONDS, world.nemesis.last_cure + RETURN_SECONDS), client, action)


def check_facts(world, nodes):
    """Each node must come to show every acknowledged change. Returns true if the nodes do."""
    floors = {fact: world.promised(fact) for fact in world.facts if not fact.is_retired}
    pending = {(fact, node): None for fact in floors for node in nodes}

    def attempt():
        for fact, node in list(pending):
            is_shown, pending[fact, node] = fact.shows(world.client.but(via=node), floors[fact])
            if is_shown or fact.is_retired:
                del pending[fact, node]
            elif pending[fact, node] is None:
                break  # each further attempt at this node could take as long as its timeout
        return not pending
    until(time.monotonic() + CATCH_UP_SECONDS, attempt)
    for (fact, node), state in pending.items():
        if state is not None or (fact, node) == next(iter(pending)):
            world.report_loss(fact, state, f"{node} shows {state!r} instead of {fact.states[floors[fact]]!r}")
    if pending and world.deployment.problems(next(iter(pending))[1]) == []:
        world.report("status", "status reports no problem, although an acknowledged change is missing",
                     {f"{fact.subject}-lost" for fact, _ in pending})
    if len(nodes) == len(world.deployment.members):
        for fact in floors:
            fact.verified = min(fact.witnesses.get(region, 0) for region in world.deployment.members)
    return not any(fact.subject == "secret" for fact, _ in pending)


def check_isolated_members(world):
    """A member that is cut off must tell balancers that it is not current."""
    if time.monotonic() - world.nemesis.last_change > CURRENT_SECONDS:
        for node in world.nemesis.isolated_nodes():
            if passes(world.deployment, node, "/readyz?current"):
                world.report("current", f"{node} is cut off, and passes /readyz?current")


def check_recovery(world):
    """Returns true if the group's own report says that all members have caught up. The witness must catch up in any case.

    A client's reads cannot show this, because the witness serves no client, and a member forwards the reads of secrets that it lacks."""
    def lagging():
        return {region for group in groups for region in deployment.lagging_members(node, group)}
    deployment, deadline = world.deployment, time.monotonic() + RETURN_SECONDS
    groups = (GROUP, "@identities") if world.plan.mode == "automatic" else (GROUP,)
    if not deployment.witness and not world.nemesis.damaged:
        return True
    if world.nemesis.impaired_nodes():
        return False  # a node that hangs makes its region look unreachable in that report
    node = min(world.nemesis.serving_nodes(), key=lambda node: deployment.region_of(node) in world.nemesis.damaged)
    if until(deadline, lambda: not lagging()):
        return True
    if not until(deadline + RETURN_SECONDS, lambda: deployment.witness not in lagging()):
        world.report("witness", "the witness has not caught up")
        world.trace(deployment.describe(deployment.members[0]))
        raise End
    return False


def check_all(world):
    """Runs every check that the present faults allow. Returns true if the healthy members serve everything."""
    nodes = world.nemesis.serving_nodes()
    world.trace(f"CHECK of {', '.join(nodes) or 'no node, for lack of a majority'}")
    is_fine = bool(nodes) and check_service(world, nodes)
    if is_fine:
        check_other_services(world, nodes[0])
        if not check_facts(world, nodes):
            world.trace(world.deployment.describe(nodes[0]))
            raise End
    elif nodes and not world.nemesis.active:
        if world.deployment.problems(nodes[0]) == []:
            world.report("status", "status reports no problem, although writes fail")
        raise End
    check_isolated_members(world)
    return is_fine


def check_lag(world):
    """Runs all the time. An answer shows every change that was promised some seconds ago, or says that its region is not current."""
    time.sleep(0.5)
    now, facts = time.monotonic(), world.facts[-12:]
    for fact in facts:
        fact.promises = [*fact.promises[-2 * CURRENT_SECONDS:], (now, world.promised(fact))]
    fact, node = world.rng.choice(facts), world.rng.choice(world.deployment.nodes_of(*world.deployment.members))
    floor = min(promise for _, promise in fact.promises)
    if fact.promises[0][0] <= now - CURRENT_SECONDS and not fact.is_retired:
        is_shown, state = fact.shows(world.client.but(via=node, needs_current=True), floor)
        if not is_shown and state is not None and fact.is_read_at_once:
            world.report_loss(fact, state, f"{node} shows {state!r} instead of {fact.states[floor]!r}, and claims to be current")


def read_at_random(world):
    """Runs all the time. A linearizable read shows every acknowledged change of a secret, and any read shows only what was written."""
    time.sleep(0.25)
    fact, node = world.rng.choice(world.facts[-12:]), world.balancer.choose()
    is_linearizable = fact.subject == "secret" and world.plan.has_majority_acks and world.rng.random() < 0.5
    if node is None or fact.is_retired:
        return
    is_shown, state = fact.shows(world.client.but(via=node, is_linearizable=is_linearizable), fact.acknowledged)
    if not is_shown and state is not None and not fact.is_retired:
        if is_linearizable and fact.is_read_at_once:
            world.report_loss(fact, state, f"a linearizable read at {node} shows {state!r}")
        elif state.startswith(VALUE_MARK) and state not in fact.states:
            world.report("foreign-value", f"{node} shows {state!r} for {fact.name}")


def check_processes(world):
    for node, process in world.deployment.processes.items():
        if process.poll() is not None:
            world.report("crash", f"{node} has ended with {process.returncode}:\n{world.deployment.tail(node, 1500)}")
            raise End


def check_logs(world):
    for node, line in world.deployment.logs():
        if VALUE_MARK in line:
            world.report("leak", f"the log of {node} has a secret's value: {line}")
        if world.deployment.region_of(node) == world.plan.witness and "app/" in line:
            world.report("leak", f"the log of the witness has a secret's name: {line}")
