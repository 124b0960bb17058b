"""A change that one node or region passes on to another keeps its caller, and only an unsealed node can pass one on. The last tests run
release 0.2.0 beside this one."""
import datetime
import json
import re
import subprocess

import pytest

from administrator import ask, ask_socket, error_of, make_user, records
from cluster import ACCOUNT, DOOR_OFFSETS, PORT_STEP, Cluster, eventually
from releases import release_binary
from runbook import members
from test_attacks import at_the_peer_door
from test_identities import Shell

pytestmark = pytest.mark.never_repeated("a check of access")

EAST, WEST = "us-east-1", "eu-west-1"  # EAST is the identities' home
EVERYTHING = {"Effect": "Allow", "Action": "*", "Resource": "*"}


@pytest.fixture(scope="module")
def running():
    with Cluster([EAST, WEST], nodes=3) as cluster:
        yield cluster.start()


def user(cluster, name, *statements):
    """Returns the key of a new user, as soon as every node knows it."""
    key = make_user(str(cluster.config(EAST)), ACCOUNT, name, {"own": {"Version": "2012-10-17", "Statement": list(statements)}})
    for node in cluster.nodes_of():
        eventually(lambda node=node: error_of(ask(cluster.endpoint(node), "ReadNode", key, cluster.region_of(node))) != "UnrecognizedClientException")
    return key


def create_user(cluster, key, name, signed_for=WEST, via=WEST):
    return ask(cluster.endpoint(via), "ChangeIdentities", key, signed_for, how="CreateUser", account=ACCOUNT, document=json.dumps({"UserName": name}))


def user_names(cluster):
    return {row["name"] for row in json.loads(Shell(cluster, EAST)("user", "list", "--account", ACCOUNT, "--json"))["users"]}


def creation_of(cluster, name):
    """The one audit record, in any region, of a successful CreateUser."""
    [record] = [record for record in records(cluster) if record["eventName"] == "CreateUser" and record["requestParameters"]["userName"] == name]
    return record


def seal(cluster, node):
    """Seals a follower, and waits until its leader knows."""
    Shell(cluster, node)("key", "seal")
    leader = cluster.wait_leader(cluster.region_of(node))
    eventually(lambda: members(cluster, leader)[cluster.node_id(node)]["sealed"], what="the leader knows")


def unseal(cluster, node):
    Shell(cluster, node)("key", "unseal", text=(cluster.data / cluster.region_of(node) / "root.key").read_text())


def test_the_home_records_who_signed_for_another_region(running):
    ann = user(running, "ann", EVERYTHING)
    for number, via in enumerate(running.nodes_of()):
        status, answer = create_user(running, ann, f"by-ann-{number}", via=via)
        assert (status, answer["User"]["UserName"]) == (200, f"by-ann-{number}")
        record = creation_of(running, f"by-ann-{number}")
        assert (record["awsRegion"], record["userIdentity"].get("userName"), record["sourceIPAddress"]) == (EAST, "ann", "127.0.0.1")
    status, answer = create_user(running, ann, "by-ann-0")
    assert (status, answer["error"]) == (400, "exists")


def test_the_home_records_the_region_of_a_socket(running):
    status, _ = ask_socket(running, WEST, "POST", "/v1/identities/call", "bea", how="CreateUser", account=ACCOUNT, document='{"UserName": "by-bea"}')
    record = creation_of(running, "by-bea")
    assert (status, record["userIdentity"]["userName"], record["additionalEventData"]["askedInRegion"]) == (200, "bea", WEST)


@pytest.mark.parametrize("name, denial", [
    ("home-resource", {"Resource": f"arn:aws:redoubt:*:*:region/{EAST}"}),
    ("home-condition", {"Resource": "*", "Condition": {"StringEquals": {"aws:RequestedRegion": EAST}}}),
    ("signed-resource", {"Resource": f"arn:aws:redoubt:*:*:region/{WEST}"})])
def test_a_deny_for_either_region_refuses_the_change(running, name, denial):
    key = user(running, name, EVERYTHING, {"Effect": "Deny", "Action": "redoubt:*", **denial})
    assert error_of(create_user(running, key, f"by-{name}")) == "AccessDeniedException"
    assert error_of(ask(running.endpoint(WEST), "ApplyIdentities", key, WEST, document='{"accounts": {}}')) == "AccessDeniedException"
    assert error_of(ask(running.endpoint(WEST), "EndSessions", key, WEST)) == "AccessDeniedException"
    assert f"by-{name}" not in user_names(running)


@pytest.mark.parametrize("path, request_members", [
    ("/v1/identities/apply", {"document": json.dumps({"accounts": {ACCOUNT: {"users": {}}}}), "how": "no-prune"}),
    ("/v1/regions/compare", {"region": WEST, "how": "heal no-orphans"}),
    ("/v1/regions/compared", {"region": WEST, "how": "value"}),
    ("/v1/rotation/status", {"how": "failed"}),
    ("/v1/secrets/import", {"account": ACCOUNT, "document": "", "how": "no-namesakes"})])
def test_an_unknown_word_in_how_is_an_error(running, path, request_members):
    Shell(running, EAST).apply({"accounts": {ACCOUNT: {"users": {"stays": {}}}}})
    status, answer = ask_socket(running, EAST, "POST", path, "cem", **request_members)
    assert status == 400 and f'unknown option "{request_members["how"].split()[-1]}"' in answer["reason"], answer
    assert "stays" in user_names(running)


def test_only_a_comparison_that_heals_is_recorded(running):
    def recorded():
        return [event["requestParameters"]["how"] for event in records(running)
                if event["eventName"] == "CompareReplicas" and "errorCode" not in event]
    shell = Shell(running, running.followers(EAST)[0])
    for options in ((), ("--heal",), ("--remove-orphans",)):
        shell("region", "diff", EAST, WEST, *options)
    assert recorded() == ["heal", "heal orphans"]


@pytest.mark.parametrize("region", (EAST, WEST))
def test_a_sealed_node_reads_but_changes_nothing(running, region):
    node = running.followers(region)[0]
    shell, other = Shell(running, node), WEST if region == EAST else EAST
    seal(running, node)
    try:
        for words in (("access-key", "create", "--account", ACCOUNT), ("key", "end-sessions"), ("node", "token"), ("node", "transfer"),
                      ("region", "pause", other)):
            assert "redoubt key unseal" in shell(*words, status=1), words
        for words in (("node", "list"), ("key", "status"), ("replication", "status"), ("user", "list", "--account", ACCOUNT)):
            assert shell(*words), words
    finally:
        unseal(running, node)
    assert shell("node", "token")


def test_a_signed_request_for_a_sealed_node_is_refused(running):
    """ReadBackup goes to the node that it names. The leader cannot run it in that node's place."""
    leader, node = running.wait_leader(EAST), running.followers(EAST)[0]
    seal(running, node)
    try:
        status, answer = ask(running.endpoint(leader), "ReadBackup", (running.access_key, running.secret_key), id=running.node_id(node),
                             backup="00000000000000ab")
        assert status == 503 and "redoubt key unseal" in json.dumps(answer), answer
    finally:
        unseal(running, node)


def test_a_members_certificate_alone_changes_nothing(running):
    """These are the calls that a node without the root key could make with a program of its own."""
    leader, follower = running.wait_leader(EAST), running.followers(EAST)[0]

    def call(path, body):
        return at_the_peer_door(running, leader, path, body, certificate=follower)[0]

    def pass_on(method, path, **request_members):
        body = json.dumps(request_members)
        return call("/v1/admin", f"{method} {path} HTTP/1.1\r\nHost: leader\r\nContent-Length: {len(body)}\r\n\r\n{body}")
    assert pass_on("GET", "/v1/status") == 200
    assert pass_on("POST", "/v1/identities/call", how="CreateAccessKey", account=ACCOUNT, document="{}") == 403
    assert pass_on("POST", "/v1/console/link") == 404  # this operation is never forwarded
    assert pass_on("GET", "/v1/status", signer='"userIdentity":{"type":"Root"}') == 403
    assert pass_on("POST", "/v1/rejoin", id=running.node_id(leader), address="127.0.0.1:1,127.0.0.1:2") == 503
    assert call(f"/v1/replicate/for?region={WEST}", b"") == 403
    assert call("/v1/touch", b"") == 403
    taken = int(datetime.datetime.now().timestamp() * 1000)
    assert call(f"/v1/forward?client=10.1.2.3&tls=1&taken={taken:016x}", b"GET /?Action=ListSecrets HTTP/1.1\r\nHost: node\r\n\r\n") == 403


def test_replication_goes_round_a_sealed_node(running):
    client = running.client(EAST, retries=5)
    for number, node in enumerate(running.nodes_of(WEST)):  # the shipper's address is one of these
        if running.wait_leader(WEST) == node:
            running.node_command(node, "transfer")
            running.wait_leader(WEST, other_than=node)
        seal(running, node)
        try:
            client.create_secret(Name=f"round-{number}", SecretString="value", AddReplicaRegions=[{"Region": WEST}])
            eventually(lambda number=number: client.describe_secret(SecretId=f"round-{number}")["ReplicationStatus"][0]["Status"] == "InSync")
        finally:
            unseal(running, node)


def restart(cluster, node, binary=None):
    """Starts the node again with another program, by default with this release's."""
    cluster.stop(node)
    cluster.binaries.pop(node, None)
    cluster.binaries.update({node: binary} if binary else {})
    cluster.start(node)


def succeeds(cluster, node, *words):
    return subprocess.run([cluster.binary(node), "node", *words, "--config", cluster.config(node)], check=False).returncode == 0


def test_a_region_is_upgraded_node_by_node():
    with Cluster([EAST], nodes=3) as cluster:
        new, old, third = cluster.nodes_of()
        cluster.binaries = {node: release_binary("0.2.0") for node in (new, old, third)}
        for path in map(cluster.config, cluster.nodes_of()):
            path.write_text(path.read_text().replace("log_level = warn", "log_level = info"))
        cluster.start()
        early = user(cluster, "early", EVERYTHING)
        restart(cluster, new)
        eventually(lambda: cluster.leader(EAST) == new or succeeds(cluster, old, "transfer", cluster.node_id(new)))
        eventually(lambda: cluster.leader(EAST) == new)

        # The former release sends no proof, and decrypts a key that this release has created.
        late = json.loads(Shell(cluster, old)("access-key", "create", "--account", ACCOUNT, "--user", "early", "--json"))
        eventually(lambda: ask(cluster.endpoint(old), "ReadNode", (late["AccessKeyId"], late["SecretAccessKey"]))[0] == 200)
        cluster.client(EAST, via=old).create_secret(Name="forwarded", SecretString="value")
        seal(cluster, old)
        assert "redoubt key unseal" in Shell(cluster, old)("access-key", "create", "--account", ACCOUNT, status=1)

        restart(cluster, old)
        restart(cluster, third)
        eventually(lambda: succeeds(cluster, new, "raise-level"))
        eventually(lambda: any(re.search(r"root.keys_bound\b.* keys=2", cluster.log_path(node).read_text()) for node in cluster.nodes_of()))
        cluster.client(EAST, service="iam", retries=5).update_user(UserName="early", NewUserName="renamed")
        for node in cluster.nodes_of():  # the node reads the latest state for this operation
            assert ask(cluster.endpoint(node), "ReadReplication", early)[0] == 200


def test_regions_are_upgraded_one_by_one():
    with Cluster([EAST, WEST]) as cluster:
        former, root = release_binary("0.2.0"), (cluster.access_key, cluster.secret_key)
        cluster.binaries = {WEST: former}
        cluster.start()
        user(cluster, "shared", EVERYTHING)  # the home is at level 8, and its copy at level 7
        status, answer = create_user(cluster, root, "unsigned")
        assert status == 400 and f"Sign the request for {EAST}" in json.dumps(answer), answer
        assert create_user(cluster, root, "signed", signed_for=EAST)[0] == 200
        Shell(cluster, WEST)("user", "create", "by-socket", "--account", ACCOUNT)
        assert user_names(cluster) == {"shared", "signed", "by-socket"}

        restart(cluster, WEST)
        assert create_user(cluster, root, "forwarded")[0] == 200
        address = f"127.0.0.1:{cluster.port + DOOR_OFFSETS[1] + PORT_STEP}"
        for how, expected in (("isolated", 400), ("trusted", 200)):
            assert ask_socket(cluster, EAST, "POST", "/v1/regions/add", "dan", region=WEST, addresses=address, how=how)[0] == 200
            assert create_user(cluster, root, how)[0] == expected
        path = cluster.config(EAST)
        path.write_text(path.read_text().replace("[api]\n", "[api]\nadministrators = -\n"))
        restart(cluster, EAST)
        assert error_of(create_user(cluster, root, "turned-off")) == "UnknownOperationException"
        assert "turned-off" not in user_names(cluster)


def test_a_home_of_the_former_release_says_where_to_sign():
    with Cluster([EAST, WEST]) as cluster:
        cluster.binaries = {EAST: release_binary("0.2.0")}
        cluster.start()
        user(cluster, "shared", EVERYTHING)  # the home is at level 7, and its copy at level 8
        status, answer = create_user(cluster, (cluster.access_key, cluster.secret_key), "refused")
        assert status == 400 and f"Sign the request for {EAST}" in json.dumps(answer), answer
        Shell(cluster, WEST)("user", "create", "by-socket", "--account", ACCOUNT)
        assert user_names(cluster) == {"shared", "by-socket"}
