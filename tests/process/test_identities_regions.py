"""`redoubt apply`, `account`, `user` and `access-key` where two regions share their identities: whichever region's node is asked, it happens
at their home, and the other region knows it a moment later."""
import json
import subprocess
import threading

import pytest
from botocore.exceptions import ClientError

from cluster import ACCOUNT, Cluster, eventually
from test_canary import files_below
from test_directory import EAST, WEST, iam, knows
from test_identities import Shell, account, policy
from test_root_key import status

TENANT = "111122223333"


class RemoteShell(Shell):
    """Repeats a command that was not sent to a running home, as its error advises. The first call after the home's restart can fail so."""

    def run(self, words, text):
        def attempt():
            done = Shell.run(self, words, text)
            is_unsent = EAST in self.cluster.processes and "this node cannot reach. Try again." in done.stderr
            return None if is_unsent else done
        return eventually(attempt, every=0.05, what="the home is reached")


@pytest.fixture(scope="module")
def running():
    with Cluster([EAST, WEST]) as cluster:
        yield cluster.start()


@pytest.fixture(scope="module")
def east(running):
    return Shell(running, EAST)


@pytest.fixture(scope="module")
def west(running):
    """A node of the region that is not the home."""
    return RemoteShell(running, WEST)


def new_key(shell, *words):
    return json.loads(shell("access-key", "create", *words, "--json"))


def keys_of(key):
    return {"access_key": key["AccessKeyId"], "secret_key": key["SecretAccessKey"]}


def has_caught_up(east, west):
    return west("export") == east("export")


def test_a_file_is_applied_at_the_home(east, west):
    document = account(policies={"read": {"document": policy("secretsmanager:GetSecretValue")}}, users={"alice": {"attached": ["read"]}})
    changes = f"{ACCOUNT}\n  + policy read\n  + user alice\n"
    assert west.apply(document, "--dry-run", status=3) == changes == west.apply(document)
    # Compared with what the home has, however far the copy is.
    assert west.apply(document, "--dry-run") == west.apply(document) == east.apply(document) == "nothing changes\n"
    assert east.apply(account(users={"alice": {"path": "/a/"}})) == f"{ACCOUNT}\n  ~ user alice: path\n"
    assert west.apply(account(users={"alice": {"path": "/b/"}}), "--dry-run", status=3) == f"{ACCOUNT}\n  ~ user alice: path\n"
    assert west.apply(account(users={"alice": {"path": "/a/"}})) == "nothing changes\n"
    eventually(lambda: has_caught_up(east, west), 10, what="the copy is the same")
    # Its refusals come as they were worded there.
    assert west.apply(account(users={"bob": {"attached": ["none"]}}), status=1) == east.apply(account(users={"bob": {"attached": ["none"]}}), status=1)
    assert "already exists" in west("user", "create", "alice", "--account", ACCOUNT, status=1)
    assert west.apply(account(), "--prune") == f"{ACCOUNT}\n  - user alice\n  - policy read\n"
    eventually(lambda: has_caught_up(east, west), 10, what="the copy is the same again")


@pytest.mark.parametrize("made_in", [EAST, WEST])
def test_a_key_is_good_everywhere(running, made_in):
    shell = Shell(running, made_in)
    shell("user", "create", "carol", "--account", ACCOUNT)
    key = new_key(shell, "--account", ACCOUNT, "--user", "carol")
    assert knows(running, EAST, key)
    eventually(lambda: knows(running, WEST, key), 5, what="the other region takes her signatures")
    secret = key["SecretAccessKey"].encode()
    assert [path for path, data in files_below(running.folder) if secret in data] == []  # data, logs, trails
    shell("access-key", "delete", key["AccessKeyId"])
    assert not knows(running, EAST, key)
    eventually(lambda: not knows(running, WEST, key), 5, what="the other region has forgotten the key")
    shell("user", "delete", "carol", "--account", ACCOUNT)


def test_an_account_with_secrets_in_another_region_stays(running, east, west):
    west("account", "create", TENANT, "--name", "tenant")
    key = new_key(west, "--account", TENANT)
    tenant = running.client(WEST, **keys_of(key))

    def create():
        try:
            return tenant.create_secret(Name="mine", SecretString="v")
        except ClientError as error:
            assert error.response["Error"]["Code"] == "UnrecognizedClientException", error
            return None
    eventually(create, 5, what="the copy has the key")
    for shell in (east, west):
        assert shell("account", "delete", TENANT, status=1) == (
            f"redoubt: accounts.{TENANT}: Cannot delete an account that has secrets. There are some in the region {WEST}.\n")
        assert "There are some in" in shell.apply({"accounts": {TENANT: None}}, "--dry-run", status=1)
    running.kill(WEST)
    assert f"the region {WEST} did not report whether" in east("account", "delete", TENANT, status=1)
    running.start(WEST)
    tenant.delete_secret(SecretId="mine", ForceDeleteWithoutRecovery=True)
    assert west("account", "delete", TENANT) == f"{TENANT}\n  - account {TENANT}\n"
    assert "there is no account" in east("account", "delete", TENANT, status=1)
    eventually(lambda: has_caught_up(east, west), 10, what="the copy is the same")


def test_a_policy_names_a_user_that_the_copy_lacks_yet(running, east):
    """The request waits until the copy has the user, or could have one."""
    client = running.client(WEST)
    client.create_secret(Name="named", SecretString="v")
    east("user", "create", "dave", "--account", ACCOUNT)
    document = policy("secretsmanager:GetSecretValue")
    document["Statement"][0]["Principal"] = {"AWS": f"arn:aws:iam::{ACCOUNT}:user/dave"}
    client.put_resource_policy(SecretId="named", ResourcePolicy=json.dumps(document))
    document["Statement"][0]["Principal"]["AWS"] += "e"
    with pytest.raises(ClientError, match="This resource policy contains an unsupported principal."):
        client.put_resource_policy(SecretId="named", ResourcePolicy=json.dumps(document))
    east("user", "delete", "dave", "--account", ACCOUNT)


def rotate_root(cluster, region):
    binary, config = cluster.binary(region), str(cluster.config(region))
    (file,) = cluster.node_folder(region).glob("**/root.key")
    subprocess.run([binary, "key", "next", "--file", str(file)], check=True, timeout=60)
    subprocess.run([binary, "key", "rotate-root", "--config", config], check=True, timeout=60)


def test_keys_that_are_made_while_root_keys_change(running, west):
    """Each region seals them under a root key of its own, which may be another one by the time that it is written."""
    west.apply(account(users={f"u{i}": {} for i in range(40)}))
    rotations = [threading.Thread(target=rotate_root, args=(running, region)) for region in (EAST, WEST)]
    keys = []
    for i in range(40):
        if i in (10, 20):
            rotations[i // 10 - 1].start()
        keys.append(new_key(Shell(running, (EAST, WEST)[i % 2]), "--account", ACCOUNT, "--user", f"u{i}"))
    for rotation in rotations:
        rotation.join()
    for region in (EAST, WEST):
        for key in keys:
            eventually(lambda: knows(running, region, key), 10, what=f"{region} takes signatures by {key['AccessKeyId']}")
        eventually(lambda: status(running, region)["behind"] == 0, what=f"{region} has all under its new root key")
    west.apply(account(users={f"u{i}": None for i in range(40)}))


def test_the_home_is_away(running, east, west):
    """Nothing happens, and nothing is kept for later: the home alone decides. What there is can be read."""
    west("user", "create", "erin", "--account", ACCOUNT)
    eventually(lambda: has_caught_up(east, west), 10, what="the copy is the same")
    before = west("export")
    running.kill(EAST)
    assert f"Identities are managed in the home region {EAST}, which this node cannot reach." in west(
        "user", "create", "frank", "--account", ACCOUNT, status=1)
    assert f"Identities are managed in the home region {EAST}, which " in west.apply(account(users={"frank": {}}), status=1)
    assert west("export") == before
    running.start(EAST)
    west("user", "create", "frank", "--account", ACCOUNT)
    eventually(lambda: {user["UserName"] for user in iam(running, WEST).list_users()["Users"]} == {"erin", "frank"}, 10, what="the copy has both")


def test_a_region_that_shares_nothing_is_changed_by_nobody_else(running, east, west):
    config = running.config(EAST)
    shared = config.read_text()
    running.stop(EAST)
    config.write_text(shared.replace(f"home = {EAST}\n", ""))
    assert config.read_text() != shared
    running.start(EAST)
    before = east("export")
    refusal = f"Identities are managed in the home region {EAST}, which refused this request from {WEST} (HTTP status 403)."
    assert refusal in west.apply(account(users={"mallory": {}}), status=1)
    assert refusal in west("access-key", "create", "--account", ACCOUNT, status=1)
    assert east("export") == before
    running.stop(EAST)
    config.write_text(shared)
    running.start(EAST)


def test_any_node_of_any_region():
    """A follower there asks the home, a follower here its leader."""
    with Cluster([EAST, WEST], nodes=3) as cluster:
        cluster.start()
        nodes = cluster.nodes_of()
        for i, node in enumerate(nodes):
            changes = Shell(cluster, node).apply(account(users={f"u{i}": {}}))
            assert changes == f"{ACCOUNT}\n  + user u{i}\n"
        everybody = account(users={f"u{i}": {} for i in range(len(nodes))})
        for node in nodes:
            assert Shell(cluster, node).apply(everybody, "--dry-run") == "nothing changes\n"
        assert json.loads(Shell(cluster, cluster.followers(EAST)[0])("export")) == everybody
