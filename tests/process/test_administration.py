"""Administration by signed requests: every operation allowed and denied by a policy, forwarded to leader and region, and recorded; the command line
with an endpoint in the place of a configuration; and the one setting that turns it off."""
import json
import os
import re
import subprocess

import pytest

import administrator
from administrator import ask, error_of
from cluster import ACCOUNT, BINARY, Cluster, eventually

EAST, WEST = "us-east-1", "eu-west-1"
STRANGER = "210987654321"
# What a request says where it must say something.
MEMBERS = {"id": "00000000000000ab", "region": WEST, "secret": "app/db", "secrets": f"{ACCOUNT}:nothing-abcdef", "group": "absent", "regions": EAST,
           "document": "{}", "backup": "00000000000000ab", "principal": f"arn:aws:iam::{ACCOUNT}:user/nobody", "action": "secretsmanager:ListSecrets",
           "name": "web1", "role": "web", "first_region": EAST, "ticket_sha256": "ab" * 32, "lifetime": 3600, "expires_in": 3600, "at_ms": 1}
LAST = ("EndSessions", "RemoveRegion", "SealNode")  # nothing is as before behind them


def operations():
    """{name: the members that it needs}, from the manual that the program prints."""
    page = subprocess.run([BINARY, "operations", "--administration"], check=True, stdout=subprocess.PIPE, text=True).stdout
    found = {}
    for part in page.split("\n### ")[1:]:
        found[part.split("\n", 1)[0]] = re.findall(r"^\| `(\w+)` \| [^|]+ \| yes \|", part, re.M)
    return found


@pytest.fixture(scope="module")
def running():
    with Cluster([EAST, WEST], nodes=3) as cluster:
        yield cluster.start()


@pytest.fixture(scope="module")
def root(running):
    return running.access_key, running.secret_key


def make_user(cluster, name, *actions, account=ACCOUNT):
    """A key of a user who may do that, and nothing else."""
    policies = {"own": {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": list(actions), "Resource": "*"}]}} if actions else {}
    key = administrator.make_user(str(cluster.config(EAST)), account, name, policies)
    for node in cluster.nodes_of(EAST):  # a follower hears of it a moment later
        eventually(lambda node=node: error_of(ask(cluster.endpoint(node), "ReadNode", key)) != "UnrecognizedClientException",
                   what=f"{name} at {node}")
    return key


def events(cluster, region):
    return [json.loads(line) for node in cluster.nodes_of(region) for path in (cluster.node_data(node) / "audit").glob("events.log*")
            for line in path.read_text().splitlines() if '"redoubt.amazonaws.com"' in line]


def test_another_region_is_asked_through_any_node(running, root):
    for node in (EAST, WEST):
        for region in (EAST, WEST):
            status, answer = ask(running.endpoint(node), "ListNodes", root, signed_for=region)
            assert (status, answer["region"], len(answer["members"])) == (200, region, 3)
    event = events(running, WEST)[-1]
    assert (event["eventName"], event["userIdentity"]["type"], event["sourceIPAddress"]) == ("ListNodes", "Root", "127.0.0.1")


def test_other_accounts_are_guests(running, root):
    guest = make_user(running, "guest", "*", account=STRANGER)
    status, answer = ask(running.endpoint(EAST), "ListNodes", guest)
    assert (status, answer["__type"]) == (400, "AccessDeniedException")
    assert f"the account {STRANGER} does not administer this region ([api] administrators)" in answer["message"]


def test_who_asks_is_who_signed(running, root):
    """Not whom the request names."""
    status, _ = ask(running.endpoint(EAST), "PauseRegion", root, region=WEST, signer='"userIdentity":{"type":"Nobody"}', by="nobody")
    assert status == 200
    event = next(event for event in reversed(events(running, EAST)) if event["eventName"] == "PauseRegion")
    assert (event["userIdentity"]["type"], event["requestParameters"], event["readOnly"]) == ("Root", {"region": WEST}, False)
    assert ask(running.endpoint(EAST), "ResumeRegion", root, region=WEST)[0] == 200


def cli(cluster, *words, region=EAST, **environment):
    """(exit status, what it printed) with AWS's variables and no configuration."""
    clean = {name: value for name, value in os.environ.items() if not name.startswith("AWS_")}
    done = subprocess.run([BINARY, *words], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=60, env={
        **clean, "HOME": str(cluster.folder), "AWS_ACCESS_KEY_ID": cluster.access_key, "AWS_SECRET_ACCESS_KEY": cluster.secret_key,
        "AWS_REGION": region, **environment})
    return done.returncode, done.stdout


def test_the_command_line_from_anywhere(running):
    endpoint = ("--endpoint", running.endpoint(EAST))
    for words in (("node", "list"), ("region", "list"), ("replication", "status"), ("rotation", "status"), ("key", "status"), ("backup", "status"),
                  ("user", "list", "--account", ACCOUNT), ("export",)):
        here = subprocess.run([BINARY, *words, "--config", str(running.config(EAST))], stdout=subprocess.PIPE, text=True, check=True).stdout
        status, there = cli(running, *words, *endpoint)
        assert status == 0 and there.split("\n")[0] == here.split("\n")[0], f"{words}: {there}"
    make_user(running, "listed")
    for group, section, member, words in (("account", "accounts", "account", ()), ("user", "users", "name", ("--account", ACCOUNT)),
                                          ("access-key", "access_keys", "id", ("--account", ACCOUNT, "--user", "listed"))):
        assert json.loads(cli(running, group, "list", *words, "--json", *endpoint)[1])[section][0][member], group
    assert json.loads(cli(running, "role", "list", "--account", ACCOUNT, "--json", *endpoint)[1]) == {"roles": []}
    assert cli(running, "region", "pause", WEST, *endpoint) == (0, f"Paused replication to {WEST}. To resume it: redoubt region resume {WEST}\n")
    assert cli(running, "region", "resume", WEST, AWS_ENDPOINT_URL=endpoint[1])[0] == 0
    assert WEST in cli(running, "node", "list", *endpoint, region=WEST)[1]
    assert cli(running, "node", "list") == (
        2, "redoubt: --config or --endpoint is missing, and this machine has no /etc/redoubt/redoubt.conf. To set up a node, run `redoubt init`\n"
        "usage: redoubt node list (--config FILE | --endpoint URL) [--json]\n")
    assert "there is no access key" in cli(running, "node", "list", *endpoint, AWS_ACCESS_KEY_ID="")[1]
    assert "cannot connect to the server" in cli(running, "node", "list", "--endpoint", "http://127.0.0.1:1")[1]


def test_status(running, root):
    endpoint = ("--endpoint", running.endpoint(EAST))
    eventually(lambda: cli(running, "status", *endpoint)[0] == 0, what="all is well")
    status, page = cli(running, "status", *endpoint)
    assert (status, len(re.findall(r"^(?:us|eu)-\w+-1 .* serves ", page, re.M))) == (0, 6) and "No problems." in page
    lost = running.followers(EAST)[0]
    name = running.node_id(lost)
    running.kill(lost)
    status, page = eventually(lambda: (found := cli(running, "status", *endpoint, "--endpoint", running.endpoint(WEST)))[0] == 3 and found)
    assert f"!! {EAST} {name} (127.0.0.1): The node does not answer" in page and f"redoubt node remove {name}" in page
    # A request for the lost node in particular is refused, and the leader survives it.
    status, answer = ask(running.endpoint(running.leader(EAST)), "ReadBackup", root, id=name, backup="00000000000000ab")
    assert status == 503 and "cannot be reached" in answer["message"], answer
    running.start(lost)
    running.kill(WEST)
    problems = eventually(lambda: [row for row in json.loads(cli(running, "status", "--json", *endpoint)[1])["problems"] if row["region"] == WEST])
    assert problems[0]["urgent"] and f"redoubt region remove {WEST} --force" in problems[0]["fix"]
    assert "region promote" not in problems[0]["fix"], "no region has a replica"
    running.start(WEST)


def test_off(running, root):
    running.stop(WEST)
    for node in running.nodes_of(WEST):
        path = running.config(node)
        path.write_text(path.read_text().replace("[api]\n", "[api]\nadministrators = -\n"))
    running.start(WEST)
    assert error_of(ask(running.endpoint(WEST), "ListNodes", root, signed_for=WEST)) == "UnknownOperationException"
    assert running.node_command(WEST, "list")  # at the node itself


def test_each_operation(running, root):
    """The last one: it leaves the region as no other test wants it."""
    needed = operations()
    assert len(needed) > 35
    nobody = make_user(running, "nobody")
    everybody = make_user(running, "operator", "iam:*", *(f"redoubt:{name}" for name in needed))
    follower = running.endpoint(running.followers(EAST)[0])
    said = {**MEMBERS, "scope": "all",
            "addresses": running.endpoint(WEST).replace("http://", "").replace(str(running.port + 10), str(running.port + 1010))}
    for name in sorted(needed, key=lambda name: (name in LAST, name)):
        members = {member: said[member] for member in needed[name]}
        if name == "MoveIdentityHome":  # the later changes of identities are expected in EAST's audit trail
            members["region"] = EAST
        resource = f"arn:aws:redoubt:{EAST}:{ACCOUNT}:"
        if name.startswith("AuditSecret"):
            resource = members["secret"] = f"arn:aws:secretsmanager:{EAST}:{ACCOUNT}:secret:audited-AbCdEf"
        status, answer = ask(follower, name, nobody, **members)
        assert (status, answer["__type"]) == (400, "AccessDeniedException"), f"{name}: {answer}"
        assert f"is not authorized to perform: redoubt:{name} on resource: {resource}" in answer["message"]
        only = make_user(running, "one", f"redoubt:{name}") if name in ("PauseRegion", "ListNodes") else everybody
        allowed = ask(follower, name, only, **members)
        # No policy grants AddRegion: it needs the node.
        assert (error_of(allowed) == "AccessDeniedException") == (name == "AddRegion") and allowed[0] in (200, 400), f"{name}: {allowed}"
    told = {(event["eventName"], event["userIdentity"].get("userName"), event.get("errorCode")) for event in events(running, EAST)}
    for name in needed:
        assert (name, "nobody", "AccessDenied") in told, name
        assert any(event == name and user in ("operator", "one") for event, user, _ in told), name
