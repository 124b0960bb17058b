"""Who there is, from a shell: a file that is applied, keys that sign, policies that decide, and nothing half done, whoever is killed."""
import json
import pathlib
import random
import re
import subprocess
import textwrap
import threading

import pytest
from botocore.exceptions import ClientError

from cluster import ACCOUNT, Cluster
from seed import SEED

OTHER = "111122223333"
GONE = "777788889999"
DENIED = "AccessDeniedException"


def policy(action, resource="*", effect="Allow"):
    return {"Version": "2012-10-17", "Statement": [{"Effect": effect, "Action": action, "Resource": resource}]}


def account(of=ACCOUNT, **members):
    return {"accounts": {of: members}}


class Shell:
    """`redoubt ...` on a node of a cluster."""

    def __init__(self, cluster, node):
        self.cluster, self.node = cluster, node

    def run(self, words, text):
        return subprocess.run([self.cluster.binary(self.node), *words, "--config", str(self.cluster.config(self.node))], text=True,
                              input=json.dumps(text) if isinstance(text, dict) else text, capture_output=True, timeout=120)

    def __call__(self, *words, text=None, status=0):
        done = self.run(words, text)
        assert done.returncode == status, f"{words}: {done.returncode}\n{done.stdout}{done.stderr}"
        return done.stdout if status != 1 else done.stderr

    def apply(self, document, *options, status=0):
        return self("apply", "-", *options, text=document, status=status)


@pytest.fixture(scope="module")
def running():
    with Cluster(["us-east-1"]) as cluster:
        yield cluster.start()


@pytest.fixture(scope="module")
def redoubt(running):
    return Shell(running, "us-east-1")


def denied(call, **arguments):
    with pytest.raises(ClientError) as raised:
        call(**arguments)
    assert raised.value.response["Error"]["Code"] == DENIED


def new_key(redoubt, *words):
    key = json.loads(redoubt("access-key", "create", *words, "--json"))
    return {"access_key": key["AccessKeyId"], "secret_key": key["SecretAccessKey"]}


def test_a_file_says_who_may_what(running, redoubt):
    root = running.client("us-east-1")
    root.create_secret(Name="team/db", SecretString="v")
    document = account(policies={"read": {"document": policy("secretsmanager:GetSecretValue", f"arn:aws:secretsmanager:*:{ACCOUNT}:secret:team/*")}},
                       users={"alice": {"attached": ["read"]}})
    shown = redoubt.apply(document, "--dry-run", status=3)
    assert shown == f"{ACCOUNT}\n  + policy read\n  + user alice\n"
    assert "there is no user alice" in redoubt("user", "show", "alice", "--account", ACCOUNT, status=1)
    assert redoubt.apply(document) == shown
    assert redoubt.apply(document) == "nothing changes\n" == redoubt.apply(document, "--dry-run")

    alice = running.client("us-east-1", **new_key(redoubt, "--account", ACCOUNT, "--user", "alice"))
    assert alice.get_secret_value(SecretId="team/db")["SecretString"] == "v"
    denied(alice.put_secret_value, SecretId="team/db", SecretString="w")

    document["accounts"][ACCOUNT]["policies"]["read"]["document"] = policy("secretsmanager:PutSecretValue")
    assert redoubt.apply(document) == f"{ACCOUNT}\n  ~ policy read: document\n"
    alice.put_secret_value(SecretId="team/db", SecretString="w")
    denied(alice.get_secret_value, SecretId="team/db")

    exported = redoubt("export")
    assert redoubt.apply(exported, "--prune") == "nothing changes\n"
    gone = redoubt.apply(account(name="one"), "--prune")
    assert gone == f"{ACCOUNT}\n  + account {ACCOUNT}\n  - user alice\n  - policy read\n"
    with pytest.raises(ClientError) as raised:
        alice.put_secret_value(SecretId="team/db", SecretString="x")
    assert raised.value.response["Error"]["Code"] == "UnrecognizedClientException"


def test_the_example_of_the_documentation(redoubt):
    text = (pathlib.Path(__file__).parents[2] / "docs" / "access.md").read_text()
    document, shown = re.search(r"\$ cat people.json\n(.*?)    \$ sudo redoubt apply people.json --dry-run.*?\n(.*?)    \$", text, re.S).groups()
    assert redoubt.apply(document, "--dry-run", status=3) == textwrap.dedent(shown) == redoubt.apply(document)
    assert redoubt.apply(document) == "nothing changes\n"
    redoubt("account", "delete", OTHER)


def test_an_account_of_its_own(running, redoubt):
    """A tenant begins with the key of its root, and sees nothing of others."""
    for command in (("user", "create", "bob"), ("access-key", "create")):
        assert f"There is no account {OTHER}. To add it, run in us-east-1: redoubt account create {OTHER}" in redoubt(*command, "--account", OTHER, status=1)
    assert OTHER not in redoubt("account", "list")
    redoubt("account", "create", OTHER, "--name", "tenant")
    assert "already exists" in redoubt("account", "create", OTHER, status=1)
    section = redoubt("access-key", "create", "--account", OTHER, "--profile", "tenant").splitlines()
    assert section[0] == "[tenant]"
    key = dict(line.split(" = ") for line in section[1:])
    keys = {"access_key": key["aws_access_key_id"], "secret_key": key["aws_secret_access_key"]}
    tenant = running.client("us-east-1", **keys)
    running.client("us-east-1").create_secret(Name="not/yours", SecretString="v")
    assert tenant.list_secrets()["SecretList"] == []
    tenant.create_secret(Name="mine", SecretString="v")
    iam = running.client("us-east-1", service="iam", **keys)
    iam.create_user(UserName="bob")
    redoubt("user", "create", "carol", "--account", ACCOUNT)
    assert [user["UserName"] for user in iam.list_users()["Users"]] == ["bob"]
    assert [line.split() for line in redoubt("account", "list").splitlines()][1:] == [
        [OTHER, "tenant", "1", "0", "0"], [ACCOUNT, "one", "1", "0", "0"]]
    assert "that has secrets" in redoubt("account", "delete", OTHER, status=1)
    tenant.delete_secret(SecretId="mine", ForceDeleteWithoutRecovery=True)
    assert redoubt("account", "delete", OTHER) == f"{OTHER}\n  - user bob\n  - account {OTHER}\n"
    with pytest.raises(ClientError):
        tenant.list_secrets()


def test_one_thing_at_a_time(running, redoubt, tmp_path):
    (tmp_path / "read.json").write_text(json.dumps(policy("secretsmanager:*")))
    (tmp_path / "trust.json").write_text(json.dumps(
        {"Statement": [{"Effect": "Allow", "Principal": {"AWS": ACCOUNT}, "Action": "sts:AssumeRole"}]}))
    here = ("--account", ACCOUNT)
    assert redoubt("user", "create", "dave", *here, "--path", "/ops/") == "+ user dave\n"
    assert "already exists" in redoubt("user", "create", "dave", *here, status=1)
    redoubt("role", "create", "deploy", *here, "--trust", str(tmp_path / "trust.json"))
    redoubt("policy", "create", "all", *here, "--document", str(tmp_path / "read.json"))
    redoubt("policy", "attach", "all", *here, "--user", "dave")
    redoubt("policy", "attach", "arn:aws:iam::aws:policy/ReadOnlyAccess", *here, "--role", "deploy")
    assert json.loads(redoubt("user", "show", "Dave", *here)) == account(
        users={"dave": {"path": "/ops/", "attached": [f"arn:aws:iam::{ACCOUNT}:policy/all"]}})
    assert ["dave", "/ops/", "0", "1"] in [line.split() for line in redoubt("user", "list", *here).splitlines()]
    assert "attached to entities" in redoubt("policy", "delete", "all", *here, status=1)

    keys = new_key(redoubt, *here, "--user", "dave")
    dave = running.client("us-east-1", **keys)
    dave.list_secrets()
    redoubt("access-key", "deactivate", keys["access_key"])
    assert redoubt("access-key", "list", *here, "--user", "dave").splitlines()[1].split() == [keys["access_key"], "Inactive"]
    with pytest.raises(ClientError):
        dave.list_secrets()
    redoubt("access-key", "activate", keys["access_key"])
    dave.list_secrets()
    redoubt("access-key", "delete", keys["access_key"])
    assert "cannot be found" in redoubt("access-key", "delete", keys["access_key"], status=1)
    redoubt("policy", "detach", "all", *here, "--user", "dave")
    redoubt("policy", "delete", "all", *here)
    redoubt("role", "delete", "deploy", *here)
    redoubt("user", "delete", "dave", *here)
    assert "there is no user dave" in redoubt("user", "delete", "dave", *here, status=1)


@pytest.mark.parametrize("words", [
    ("apply",), ("user", "create"), ("role", "create", "x", "--account", ACCOUNT), ("policy", "attach", "x", "--account", ACCOUNT),
    ("account", "list", "--prune"), ("access-key", "create", "--account", ACCOUNT, "--secret", "x")])
def test_wrong_words(redoubt, words):
    redoubt(*words, status=2)


def test_a_document_without_room_for_its_end(redoubt, tmp_path):
    path = tmp_path / "long.json"
    path.write_text(" " * (1 << 20))
    assert "is longer than" in redoubt("policy", "create", "long", "--account", ACCOUNT, "--document", str(path), status=1)


def test_what_export_makes_can_be_applied_at_any_size(redoubt):
    """1.2 MB with policies that are attached and roles that trust each other, first to last, into an account that is new."""
    wide = policy("secretsmanager:GetSecretValue", [f"arn:aws:secretsmanager:*:*:secret:team-{i}/*" for i in range(130)])

    def trust(role):
        return {"Version": "2012-10-17", "Statement": [
            {"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"AWS": f"arn:aws:iam::{OTHER}:role/{role}"}}]}
    many = account(OTHER, name="many", policies={f"p{i:03}": {"document": wide} for i in range(190)},
                   users={f"u{i:04}": {"attached": [f"p{i % 190:03}", f"p{(i + 7) % 190:03}"], "tags": {"n": str(i)}} for i in range(150)},
                   roles={f"r{i}": {"trust": trust(f"r{(i + 1) % 9}"), "attached": [f"p{189 - i}"]} for i in range(9)})
    assert redoubt.apply(many, "--dry-run", status=3).count("\n  + ") == 1 + 190 + 150 + 9
    assert "there is no account" in redoubt("account", "show", OTHER, status=1)
    redoubt.apply(many)
    exported = redoubt("export", "--account", OTHER)
    assert len(exported) > 1 << 20
    assert redoubt.apply(exported) == "nothing changes\n"
    # A mistake at the end, and nothing has happened.
    wrong = json.loads(exported)
    wrong["accounts"][OTHER]["policies"]["p000"] = {"document": policy("iam:*")}
    wrong["accounts"][OTHER]["roles"]["r8"]["attached"] = ["nobody"]
    assert f"accounts.{OTHER}.roles.r8.attached" in redoubt.apply(wrong, status=1)
    assert redoubt("export", "--account", OTHER) == exported
    # With --prune the rest goes, a whole part of it too.
    for name in [f"u{i:04}" for i in range(100, 150)]:
        del many["accounts"][OTHER]["users"][name]
    del many["accounts"][OTHER]["policies"]["p160"]
    many["accounts"][OTHER]["users"]["u0000"] = {"attached": []}
    gone = redoubt.apply(many, "--prune", "--dry-run", status=3)
    assert gone.count("\n  - ") == 51 and "  - policy p160\n" in gone and "  ~ user u0000: tags, attached\n" in gone, gone[:300]
    assert redoubt.apply(many, "--prune") == gone
    left = json.loads(redoubt("export", "--account", OTHER))["accounts"][OTHER]
    assert [len(left[kind]) for kind in ("users", "roles", "policies")] == [100, 9, 189] and "tags" not in left["users"]["u0000"]
    # A small file, too, may change more than fits one commit.
    assert redoubt.apply(account(OTHER, users={f"c{i}": {} for i in range(4200)})).count("\n  + user c") == 4200
    assert redoubt.apply(account(OTHER, name="many"), "--prune").count("\n  - ") == 4200 + 100 + 9 + 189
    redoubt("account", "delete", OTHER)


def test_mistakes_in_a_file_have_a_place(redoubt, tmp_path):
    path = tmp_path / "people.json"
    for text, why in (('{"accounts": {\n  "1": }}', f"{path}:2:8: this is not JSON"),
                      ('{"accounts": {},\n "accounts": {}}', f"{path}:2:11: a member is given twice"),
                      (json.dumps(account(users={"x": {"policies": {"own": {"Statement": [{}]}}}})),
                       f"accounts.{ACCOUNT}.users.x.policies.own: Syntax errors in policy.")):
        for encoding in ("utf-8", "utf-8-sig", "utf-16"):
            path.write_bytes(text.encode(encoding))
            assert why in redoubt("apply", str(path), status=1)
    path.write_text("{'Version': 1}")
    assert f"{path}:1:2: this is not JSON" in redoubt("policy", "create", "x", "--account", ACCOUNT, "--document", str(path), status=1)


def test_a_name_forges_no_row(redoubt):
    document = {"document": policy("iam:*"), "description": "x\n  admin  /  \x1b[2Jforged"}
    redoubt.apply(account(policies={"shown": document}))
    assert [row for row in redoubt("policy", "list", "--account", ACCOUNT).splitlines() if "forged" in row] == [
        "shown  /     x\\u000a  admin  /  \\u001b[2Jforged"]
    assert json.loads(redoubt("policy", "show", "shown", "--account", ACCOUNT))["accounts"][ACCOUNT]["policies"]["shown"][
        "description"] == document["description"]
    redoubt.apply(account(policies={"shown": None}))


def test_a_part_that_is_wrong_stops_all(redoubt):
    document = account(users={"early": {}, "late": {"policies": {"own": {"Statement": {"Effect": "Maybe"}}}}})
    assert redoubt.apply(document, status=1) == (f"redoubt: accounts.{ACCOUNT}.users.late.policies.own: Syntax errors in policy. "
                                                 'Statement 1: Effect must be Allow or Deny: "Maybe".\n')
    assert "there is no user early" in redoubt("user", "show", "early", "--account", ACCOUNT, status=1)


def test_all_or_nothing_when_servers_are_killed():
    """Any node takes it; whenever its leader is killed, there is all of a document or nothing, and the next try brings the rest."""
    print(f"REDOUBT_SEED={SEED}")
    chance = random.Random(SEED)
    with Cluster(["us-east-1"], nodes=3) as cluster:
        cluster.start()
        cluster.wait_leader("us-east-1")
        for turn in range(4):
            names = [f"u{turn}x{i}" for i in range(300)]
            document = account(users={name: {"policies": {"own": policy("secretsmanager:ListSecrets")}} for name in names})
            leader = cluster.leader("us-east-1")
            shell = Shell(cluster, cluster.followers("us-east-1")[0])
            killer = threading.Timer(chance.uniform(0, 0.15), cluster.kill, [leader])
            killer.start()
            subprocess.run([cluster.binary(leader), "apply", "-", "--config", str(cluster.config(shell.node))], input=json.dumps(document),
                           text=True, capture_output=True, timeout=120)
            killer.join()
            cluster.wait_leader("us-east-1", other_than=leader)
            there = json.loads(shell("export"))["accounts"].get(ACCOUNT, {}).get("users", {})
            assert sum(name in there for name in names) in (0, len(names))
            shell.apply(document)
            assert shell.apply(document) == "nothing changes\n"
            cluster.start(leader)


def test_groups_and_instance_profiles(running, redoubt):
    """What names others comes behind them and goes before them, in one commit."""
    document = account(policies={"read": {"document": policy("secretsmanager:GetSecretValue")}},
                       groups={"Devs": {"path": "/team/", "attached": ["read"]}, "ops": {"policies": {"own": policy("secretsmanager:*")}}},
                       users={"gina": {"groups": ["devs"]}, "hugo": {"groups": ["ops", "Devs"]}},
                       roles={"web": {"trust": {"Version": "2012-10-17", "Statement": [
                           {"Effect": "Allow", "Principal": {"AWS": ACCOUNT}, "Action": "sts:AssumeRole"}]}}},
                       instance_profiles={"web": {"role": "web", "tags": {"a": "1"}}})
    made = redoubt.apply(document)
    assert sorted(made.replace("  + ", "").splitlines()[1:]) == [
        "group Devs", "group ops", "instance-profile web", "policy read", "role web", "user gina", "user hugo"]
    assert redoubt.apply(document) == "nothing changes\n" == redoubt.apply(redoubt("export"), "--prune")
    running.client("us-east-1").create_secret(Name="of-groups", SecretString="v")
    gina = running.client("us-east-1", **new_key(redoubt, "--account", ACCOUNT, "--user", "gina"))
    assert gina.get_secret_value(SecretId="of-groups")["SecretString"] == "v"
    denied(gina.put_secret_value, SecretId="of-groups", SecretString="w")
    assert redoubt.apply(account(users={"gina": {"groups": ["ops"]}})) == f"{ACCOUNT}\n  ~ user gina: groups\n"
    gina.put_secret_value(SecretId="of-groups", SecretString="w")

    redoubt("group", "remove", "ops", "--account", ACCOUNT, "--user", "gina")
    denied(gina.get_secret_value, SecretId="of-groups")
    redoubt("group", "create", "more", "--account", ACCOUNT)
    redoubt("group", "add", "more", "--account", ACCOUNT, "--user", "gina")
    redoubt("policy", "attach", "read", "--account", ACCOUNT, "--group", "more")
    assert gina.get_secret_value(SecretId="of-groups")["SecretString"] == "w"
    assert json.loads(redoubt("group", "show", "more", "--account", ACCOUNT))["accounts"][ACCOUNT]["groups"]["more"]["attached"] == [
        f"arn:aws:iam::{ACCOUNT}:policy/read"]
    assert "Devs" in redoubt("group", "list", "--account", ACCOUNT)

    refusal = redoubt.apply(account(users={"gina": {"groups": ["none"]}}), status=1)
    assert f"accounts.{ACCOUNT}.users.gina.groups: The group with name none cannot be found." in refusal
    redoubt("group", "delete", "more", "--account", ACCOUNT)  # its users stay
    redoubt("role", "delete", "web", "--account", ACCOUNT)
    assert json.loads(redoubt("export"))["accounts"][ACCOUNT]["instance_profiles"] == {"web": {"tags": {"a": "1"}}}
    gone = redoubt.apply(account(), "--prune")
    assert {"  - group Devs", "  - instance-profile web", "  - user hugo"} <= set(gone.splitlines())
    assert not {"groups", "users", "roles", "instance_profiles"} & set(json.loads(redoubt("export"))["accounts"].get(ACCOUNT, {}))


def test_an_account_goes_with_its_providers(running, redoubt):
    """OpenID Connect providers are in no document, and yet they are the account's."""
    redoubt("account", "create", GONE)
    key = json.loads(redoubt("access-key", "create", "--account", GONE, "--json"))
    keys = {"access_key": key["AccessKeyId"], "secret_key": key["SecretAccessKey"]}
    iam = running.client("us-east-1", service="iam", **keys)
    for number in range(3):
        iam.create_open_id_connect_provider(Url=f"https://issuer{number}.example.com", ThumbprintList=["0" * 40])
    redoubt("account", "delete", GONE)
    redoubt("account", "create", GONE)
    key = json.loads(redoubt("access-key", "create", "--account", GONE, "--json"))
    iam = running.client("us-east-1", service="iam", access_key=key["AccessKeyId"], secret_key=key["SecretAccessKey"])
    assert iam.list_open_id_connect_providers()["OpenIDConnectProviderList"] == []
