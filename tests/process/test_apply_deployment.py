"""One file describes a deployment (docs/apply.md): settings, failover groups and Roles Anywhere, in YAML or as `export --all` prints it."""
import json
import pathlib
import random
import subprocess
import textwrap

import pytest

import groups
import page
from administrator import make_user
from certificates import Certificate
from cluster import ACCOUNT, BINARY, Cluster
from groups import EAST, EUROPE, WEST
from random_identities import Identities
from seed import SEED

PAGE = (pathlib.Path(__file__).resolve().parents[2] / "docs/apply.md").read_text()
AUTHORITY = Certificate("CN=Example CA", is_ca=True)


def example():
    """Returns the page's file, with a real certificate."""
    text = "\n".join(next(block for block in page.blocks(PAGE) if block[0] == "settings:")) + "\n"
    line = next(line for line in text.splitlines() if "BEGIN CERTIFICATE" in line)
    return text.replace(line + "\n", textwrap.indent(AUTHORITY.pem, line[:line.index("-")]))


def apply(cluster, text, *options, status=0):
    text = text if isinstance(text, str) else json.dumps(text)
    done = subprocess.run([BINARY, "apply", "-", *options, "--config", cluster.config(EAST)], input=text, capture_output=True, text=True, timeout=120)
    assert done.returncode == status, done.stdout + done.stderr
    return done.stdout if "--json" in options else done.stdout + done.stderr


def export(cluster):
    return groups.command(cluster, EAST, "export", "--all")


def anywhere(**section):
    return {"accounts": {ACCOUNT: {"roles_anywhere": section}}}


@pytest.fixture(scope="module")
def cluster():
    with Cluster() as running:
        yield running.start()


def test_the_example_is_applied_once_and_its_export_rebuilds_a_deployment(cluster):
    before = export(cluster)
    planned = apply(cluster, example(), "--dry-run", status=3)
    assert all(line in planned for line in ("+ setting quotas.tags = 100", "+ trust-anchor example", "redoubt failover-group create apps"))
    assert export(cluster) == before
    assert len(json.loads(apply(cluster, example(), "--json"))["changes"]) == planned.count("\n  ")
    assert apply(cluster, example(), "--dry-run") == "nothing changes\n"
    whole = export(cluster)
    assert apply(cluster, whole, "--dry-run", "--prune") == "nothing changes\n"
    assert groups.command(cluster, EAST, "export").keys() == {"accounts"} and "roles_anywhere" not in groups.run(cluster, EAST, "export").stdout
    with Cluster() as other:
        apply(other.start(), whole)
        assert export(other) == whole
        arns = [one.client(EAST, service="rolesanywhere").list_trust_anchors()["trustAnchors"][0]["trustAnchorArn"] for one in (cluster, other)]
        assert arns[0] == arns[1]


@pytest.mark.parametrize("size", [0, 1 << 20], ids=["in one commit", "in parts"])
def test_whatever_the_api_accepts_survives_export_and_apply(size):
    print(f"REDOUBT_SEED={SEED}")
    with Cluster([EAST]) as source, Cluster([EAST]) as target:
        Identities(source.start(), EAST, random.Random(SEED + size)).add(4, size)
        text = groups.run(source, EAST, "export", "--all").stdout
        assert len(json.dumps(json.loads(text), ensure_ascii=False, separators=(",", ":")).encode()) > size
        assert len(json.loads(text)["accounts"][ACCOUNT]["open_id_providers"]) == 4
        apply(target.start(), text, "--dry-run", status=3)
        apply(target, text)
        assert export(target) == json.loads(text)
        for one in (source, target):
            assert apply(one, text, "--prune") == "nothing changes\n"


def test_only_an_export_may_name_what_is_gone(cluster):
    gone = f"arn:aws:iam::{ACCOUNT}:user/gone"
    role = {"trust": {"Version": "2012-10-17", "Statement": {"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"AWS": gone}}}}
    assert "Invalid principal" in apply(cluster, {"accounts": {ACCOUNT: {"roles": {"orphan": role}}}}, status=1)
    apply(cluster, {"accounts": {ACCOUNT: {"roles": {"orphan": {**role, "absent_principals": [gone]}}}}}, "--dry-run", status=3)
    expired = {"certificates": Certificate("CN=Former CA", is_ca=True, days=(-9, -1)).pem}
    orphan = {"managed_policies": [f"arn:aws:iam::{ACCOUNT}:policy/gone"]}
    for section, resource, message in (("trust_anchors", expired, "have expired"), ("profiles", orphan, "policy/gone")):
        assert message in apply(cluster, anywhere(**{section: {"named": resource}}), status=1)
        apply(cluster, anywhere(**{section: {"01234567-0123-0123-0123-0123456789ab": resource}}), "--dry-run", status=3)


def test_a_provider_follows_its_description(cluster):
    def change(wanted, *options, **expected):
        return apply(cluster, {"accounts": {"111122223333": {"open_id_providers": wanted}}}, *options, **expected)
    assert "+ open-id-provider id.invalid/a" in change({"id.invalid/a": {"client_ids": ["a", "b"], "tags": {"k": "v"}}, "id.invalid/b": {}})
    wanted = {"id.invalid/a": {"client_ids": ["b", "c"], "thumbprints": ["0" * 40]}}
    assert "- open-id-provider id.invalid/b" in change(wanted, "--prune")
    assert apply(cluster, {"accounts": {"111122223333": {}}}, "--prune") == "nothing changes\n"
    assert export(cluster)["accounts"]["111122223333"] == {"open_id_providers": wanted}
    assert "without https://" in change({"https://id.invalid": {}}, status=1)
    assert "list of strings" in change({"id.invalid/a": {"client_ids": "a"}}, status=1)
    assert "at most 100" in change({f"id.invalid/{n}": {} for n in range(100)}, status=1)
    change({"id.invalid/a": None})
    assert "111122223333" not in export(cluster)["accounts"]


def test_a_group_follows_its_description(cluster):
    def change(**wanted):
        apply(cluster, {"failover_groups": {"ops": wanted}})
        found = export(cluster)["failover_groups"]["ops"]
        assert {name: found[name] for name in wanted} == wanted
    change(prefix="ops/db/", regions=[EAST, WEST], map_keys=[f"{EAST}=alias/a,{WEST}=alias/b"])
    change(prefix="ops/", regions=[EAST, WEST, EUROPE], acks="majority", automatic=True, prefer=[WEST], map_keys=[])
    groups.command(cluster, EAST, "switchover", "--group", "ops", "--to", WEST)
    change(regions=[EAST, EUROPE], acks="1", automatic=False, prefer=[])
    assert "can only get shorter" in apply(cluster, {"failover_groups": {"ops": {"prefix": "ops/db/"}}}, status=1)
    apply(cluster, {"failover_groups": {"ops": None}})
    assert "ops" not in export(cluster)["failover_groups"]


def test_a_changed_trust_anchor_keeps_its_arn_and_its_revocations(cluster):
    api = cluster.client(EAST, service="rolesanywhere", retries=3)
    apply(cluster, anywhere(trust_anchors={"kept": {"certificates": AUTHORITY.pem}}))
    anchor = next(row for row in api.list_trust_anchors()["trustAnchors"] if row["name"] == "kept")
    api.import_crl(name="crl", crlData=AUTHORITY.crl(1), trustAnchorArn=anchor["trustAnchorArn"], enabled=True)
    assert "~ trust-anchor kept: enabled, tags" in apply(cluster, anywhere(trust_anchors={"kept": {"enabled": False, "tags": {"team": "a"}}}))
    after = api.get_trust_anchor(trustAnchorId=anchor["trustAnchorId"])["trustAnchor"]
    assert (after["trustAnchorArn"], after["source"], after["enabled"]) == (anchor["trustAnchorArn"], anchor["source"], False)
    assert "kept" not in apply(cluster, {"accounts": {ACCOUNT: {"users": {"extra": {}}}}}, "--prune", "--dry-run", status=3)
    assert "- trust-anchor kept" in apply(cluster, anywhere(trust_anchors={"kept": None}))
    assert api.list_crls()["crls"] == []  # the anchor still listed its CRL


def test_a_profile_loses_what_the_file_removes(cluster):
    policy = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "secretsmanager:*", "Resource": "*"}]}
    apply(cluster, anywhere(profiles={"narrow": {"session_policy": policy, "mappings": {"x509Subject": ["CN"]}}}))
    assert "~ anywhere-profile narrow: session_policy" in apply(cluster, anywhere(profiles={"narrow": {"session_policy": None}}))
    profile = next(row for row in export(cluster)["accounts"][ACCOUNT]["roles_anywhere"]["profiles"].values() if row["name"] == "narrow")
    assert "session_policy" not in profile and profile["mappings"] == {"x509Subject": ["CN"]}


@pytest.mark.parametrize("section, message", [
    ("setings: {}", 'Unknown member "setings"'), ("settings: [a]", "settings: This must be an object"),
    ("settings: {backup.targt: /b}", "Did you mean backup.target?"), ("settings: {a: {b: {c: d}}}", "a.b: This must be given once"),
    ("region_settings: {dc1: {}}", "the name of a region"), ("failover_groups: {g: {region: []}}", 'Unknown member "region"'),
    ("failover_groups: {g: {regions: us-east-1}}", "a list of strings"), ("failover_groups: {g: {}}", 'needs two "regions"'),
    ("settings: {a: 1\nb", "standard input: "), ("settings: {}\nsettings: {}", "given twice"),
    ("failover_groups:\n  apps:\n    prefix:", "line 6: a value is missing"), ("failover_groups:\n  apps:", "line 5: a value is missing"),
    ("failover_groups: {g: {prefix: ~}}", "g.prefix: This must be a string"), ("---\nsettings: {}", "line 5: a second document"),
    *((f"failover_groups: {{g: {{prefix: g/, regions: [{EAST}, {WEST}], {more}}}}}", message) for more, message in (
        ("acks: majorty", "majorty"), ("reads: fresh", "fresh"), ("automatic: true", "need acks: majority"),
        ("witnesses: [eu-north-1]", "no witness"),
        ("acks: majority, automatic: true", "three members"), (f"prefer: [{EUROPE}]", "not one of the group's regions"))),
    (f"failover_groups: {{g: {{prefix: g/, regions: [{EAST}, us-wset-2]}}}}", "no full region us-wset-2")])
def test_a_mistake_is_named_before_anything_changes(cluster, section, message):
    for options in (["--dry-run"], []):
        assert message in apply(cluster, f"accounts:\n  {ACCOUNT}:\n    users: {{never: {{}}}}\n{section}\n", *options, status=1)
    assert "never" not in groups.run(cluster, EAST, "user", "list").stdout


def test_a_dry_run_says_that_it_could_not_check_the_regions(cluster):
    rules = [{"Effect": effect, "Action": action, "Resource": "*"} for effect, action in (("Allow", "*"), ("Deny", "redoubt:ListRegions"))]
    key = make_user(str(cluster.config(EAST)), ACCOUNT, "unlisted", {"own": {"Statement": rules}})
    done = subprocess.run([BINARY, "apply", "-", "--dry-run", "--endpoint", cluster.endpoint(EAST), "--region", EAST],
                          input=f"failover_groups: {{g: {{prefix: g/, regions: [{EAST}, {WEST}]}}}}", capture_output=True, text=True, timeout=120,
                          env={"AWS_ACCESS_KEY_ID": key[0], "AWS_SECRET_ACCESS_KEY": key[1], "HOME": str(cluster.folder)})
    assert "regions were not checked" in done.stderr and "failover-group" in done.stdout, done


@pytest.mark.parametrize("entry", [{"certificates": 5}, {"tags": []}, {"tags": {"a": 1}}, {"name": 7}, {"enabled": "yes"}, {"nonsense": 1}, [], {}])
def test_a_malformed_trust_anchor_is_refused_with_its_place(cluster, entry):
    assert "roles_anywhere.trust_anchors.bad" in apply(cluster, anywhere(trust_anchors={"bad": entry}), status=1)


@pytest.mark.parametrize("typed, stored", [("~", None), ("Null", None), ("NULL", None), ("null", None), ('"~"', "~"), ("1.10", "1.10"),
                                           ("1e3", "1e3"), ("007", "007"), ("12345678901234567890", "12345678901234567890"),
                                           ("True", "true"), ("no", "no")])
def test_a_value_means_what_yaml_says(cluster, typed, stored):
    for value in ("before", typed):
        apply(cluster, f"---\nsettings:\n  identity.provider_hosts: {value}\n---\n# the end\n")
    assert export(cluster)["settings"].get("identity.provider_hosts") == stored


def test_a_group_takes_every_spelling_of_a_boolean(cluster):
    apply(cluster, f"failover_groups:\n  spelt: {{prefix: spelt/, regions: [{EAST}, {WEST}, {EUROPE}], acks: majority, automatic: True}}\n")
    assert export(cluster)["failover_groups"]["spelt"]["automatic"] is True
    assert "the file has no entries" in apply(cluster, "# nothing yet\n", status=1)


def test_user_create_can_be_repeated(cluster):
    words = ("user", "create", "ann", "--policy", "SecretsManagerReadWrite", "--env")
    assert "AWS_SECRET_ACCESS_KEY" in groups.run(cluster, EAST, *words, "--if-missing").stdout
    again = groups.run(cluster, EAST, *words, "--if-missing")
    assert (again.returncode, again.stdout) == (0, "") and groups.run(cluster, EAST, *words).returncode == 1
    assert len(groups.command(cluster, EAST, "access-key", "list", "--user", "ann")["access_keys"]) == 1
