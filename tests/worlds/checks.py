"""Checks what a client can see of the promises. README.md lists the checks by the names that they report."""
import concurrent.futures
import time

from facts import CANARY, CONSTANT, VALUE_MARK, Secret, token

# The first limit is from the manual, and the others are our own choice.
WRITES_SECONDS = 10
CURRENT_SECONDS = 10
READY_SECONDS = 6  # the manual gives a sick node 5 seconds to fail its health check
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


def check_service(world, nodes):
    """Returns true if each node takes writes of secrets within the documented time. Without --automatic, that time begins with a cure."""
    began = world.nemesis.last_change if world.plan.mode == "automatic" else world.operator.end_outage(nodes)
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


def check_versions(world, node, versions):
    """A later write hides a lost one from a read, but not from the list of the versions. The node must have shown each secret's latest value."""
    for secret, expected in versions.items():
        answer = world.client.but(via=node).call("ListSecretVersionIds", SecretId=secret.id, IncludeDeprecated=True, MaxResults=100)
        if answer.is_ok and (lost := expected - {row["VersionId"] for row in answer["Versions"]}):
            world.report_loss(secret, "a list without them", f"{node} lacks {len(lost)} acknowledged versions")


def check_isolated_members(world):
    """A member that is cut off must tell balancers that it is not current."""
    if time.monotonic() - world.nemesis.last_change > CURRENT_SECONDS:
        for node in world.nemesis.isolated_nodes():
            if world.balancer.passes(node, "/readyz?current"):
                world.report("current", f"{node} is cut off, and passes /readyz?current")


def check_recovery(world):
    """Returns true if the group's own report says that all members have caught up. The witness must catch up in any case.

    A client's reads cannot show this, because the witness serves no client, and a member forwards the reads of secrets that it lacks."""
    def lagging():
        return {region for group in (deployment.group, "@identities") for region in deployment.lagging_members(node, group)}
    deployment, deadline = world.deployment, time.monotonic() + RETURN_SECONDS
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
        versions = {fact: set(fact.later_versions) for fact in world.facts if isinstance(fact, Secret) and fact.later_versions}
        if not check_facts(world, nodes):
            world.trace(world.deployment.describe(nodes[0]))
            raise End
        if world.has_majority_acks():
            check_versions(world, nodes[0], versions)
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
    fact, node = world.rng.choice(facts), world.rng.choice(world.balancer.nodes)
    floor = min(promise for _, promise in fact.promises)
    if fact.promises[0][0] <= now - CURRENT_SECONDS and not fact.is_retired:
        is_shown, state = fact.shows(world.client.but(via=node, needs_current=True), floor)
        if not is_shown and state is not None and fact.is_read_at_once:
            world.report_loss(fact, state, f"{node} shows {state!r} instead of {fact.states[floor]!r}, and claims to be current")


def serves_its_past(world, node, refusal):
    """A region that has gone back to before the reader was created cannot know the reader until a member answers. The region must then say that
    it is not current, let the reader's SDK retry, and answer the administrator from the state that it has."""
    region = world.deployment.region_of(node)
    if region not in world.before_reader or not (refusal.is_behind and refusal.is_unavailable):
        return False
    answer = world.client.but(via=node, region=region).call("GetSecretValue", timeout=3, SecretId=CONSTANT)
    return answer.is_ok or answer.code == "ResourceNotFoundException"


def check_serving(world, node):
    """Runs all the time. A node that goes on passing a health check must not go on failing an ordinary read."""
    balancer, began = world.balancer, time.monotonic()
    while node in balancer.nodes and node in balancer.ready and balancer.passes(node, "/readyz"):
        faults = list(world.nemesis.active)  # a fault may end while the read waits
        answer = world.reader.but(via=node).call("GetSecretValue", timeout=3, SecretId=CONSTANT)
        if answer.is_ok or serves_its_past(world, node, answer) or not balancer.passes(node, "/readyz"):
            break
        if time.monotonic() - began > READY_SECONDS:
            region = world.deployment.region_of(node)
            present = {"passes-current": balancer.passes(node, "/readyz?current"), "unanswered": answer.is_unavailable,
                       "former-site": region in world.lost, "damaged-site": region in world.nemesis.damaged,
                       "hears-most-sites": world.nemesis.last_change < began and world.nemesis.hears_most_sites(region),
                       **{f"own-{fault.kind}": True for fault in faults + world.nemesis.active if node in fault.nodes}}
            world.report("serves", f"{node} passes /readyz, but has failed every read for {READY_SECONDS} s: {answer}",
                         [word for word, is_true in present.items() if is_true])
            break
        time.sleep(1)
    time.sleep(3)


def check_sdk(world, primary):
    """Call this right after a fault has struck a healthy group. If the primary keeps its majority, a current SDK's attempts must suffice."""
    def call(number):
        time.sleep(number * 0.3)
        client = world.client.but(via=nodes[number % len(nodes)], keeps_connections=number % 2 == 0)
        return client.call_as_sdk("TagResource", timeout=8, SecretId=CANARY, Tags=[{"Key": "sdk", "Value": str(number)}])
    faults, region_of = world.nemesis.active, world.deployment.region_of
    if len(faults) != 1 or faults[0].kind not in ("isolate", "cut", "kill", "pause", "disk") or primary in map(region_of, faults[0].nodes):
        return
    struck = faults[0].nodes or {node for cut in faults[0].cuts for node in cut}
    nodes = [node for node in world.balancer.nodes if node in struck and region_of(node) != primary] or world.balancer.nodes
    with concurrent.futures.ThreadPoolExecutor(12) as pool:
        failed = [answers for answers in pool.map(call, range(12)) if not answers[-1].is_ok]
    if failed:
        others = {answer.node and region_of(answer.node) for answers in failed for answer in answers if answer.node not in struck}
        world.report("sdk", f"{len(failed)} of 12 writes have used up their attempts, although {primary} has its majority: {failed[0][-1]}",
                     ["at-struck-member"] if not others else ["at-former-site"] * (others <= world.lost))


def read_at_random(world):
    """Runs all the time. A linearizable read shows every acknowledged change of a secret, and any read shows only what was written."""
    time.sleep(0.25)
    fact, node = world.rng.choice(world.facts[-12:]), world.balancer.choose()
    is_linearizable = fact.subject == "secret" and world.has_majority_acks() and world.rng.random() < 0.5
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
        if process.poll() is not None and not world.deployment.has_stopped_itself(node):
            world.report("crash", f"{node} has ended with {process.returncode}:\n{world.deployment.tail(node, 1500)}")
            raise End


def check_logs(world):
    for node, line in world.deployment.logs():
        if VALUE_MARK in line:
            world.report("leak", f"the log of {node} has a secret's value: {line}")
        if world.deployment.region_of(node) == world.plan.witness and "app/" in line:
            world.report("leak", f"the log of the witness has a secret's name: {line}")
