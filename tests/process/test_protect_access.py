"""`redoubt protect` takes access from nobody, and names everybody who gains some. No failover changes a decision afterwards."""
import datetime
import json
import subprocess
import time

import pytest

import groups
from backups import configure, make_recovery_key, wait_safe
from cluster import ACCOUNT, BINARY, REGIONS, Cluster, eventually
from groups import EAST, EUROPE, WEST
from key_boundaries import Site, allow, deny, only_in
from releases import OF_LEVEL_12, release_binary
from test_protect import expect, names, protect

pytestmark = pytest.mark.simulated
SECRETS, KEYS, READ, WRITE = allow("secretsmanager:*"), allow("kms:*"), "GetSecretValue", "PutSecretValue"
PRODUCTION = f"arn:aws:secretsmanager:{EAST}:{ACCOUNT}:secret:prod/*"
GUARD_RAIL = deny("*", Condition={"StringNotEquals": {"aws:RequestedRegion": EAST}})


@pytest.fixture(name="site")
def three_regions():
    with Cluster() as cluster:
        configure(cluster, EAST, target=cluster.folder / "backups", log_interval_ms=50, recovery_key=make_recovery_key(cluster.folder)[1])
        yield Site(cluster.start().wait_idle())


def user(site, *statements):
    """Site.user would wait for a Deny in every region, which these policies already have for other reasons."""
    made = site.user()
    site.iam.put_user_policy(UserName=made.arn.rpartition("/")[2], PolicyName="own",
                             PolicyDocument=json.dumps({"Version": "2012-10-17", "Statement": statements}))
    return made


def create(site, name, region, **members):
    site.cluster.client(region).create_secret(Name=name, SecretString="hush", **members)
    return name


def decide(caller, operation, name, signed, via):
    def outcome():
        answer = caller.call(operation, signed, via or signed, SecretId=name, **({"SecretString": "hush"} if operation == WRITE else {}))
        return answer.status < 500 and [answer.status == 200 or answer.code == "LimitExceededException"]
    return eventually(outcome, every=0.2, what=f"an answer to {operation} of {name} for {signed}")[0]


def table(callers, secrets, via=""):
    """Returns the regions for which each caller may sign each operation on each secret."""
    return {(style, operation, name): {signed for signed in REGIONS if decide(caller, operation, name, signed, via)}
            for style, caller in callers.items() for operation in (READ, WRITE) for name in secrets}


def differences(before, after):
    return {cell: (before[cell], after[cell]) for cell in before if before[cell] != after[cell]}


def plan(cluster, *options):
    done = groups.run(cluster, EAST, "protect", "--dry-run", "--json", *options)
    assert done.returncode == 3, done.stderr
    return json.loads(done.stdout)


def consent(cluster, *options):
    code = plan(cluster, *options).get("grant_access")
    return protect(cluster, *options, *(("--grant-access", code) if code else ()))


def create_callers(site, keys):
    return {style: user(site, *statements) for style, statements in {
        "everything": [SECRETS, KEYS],
        "without keys": [SECRETS],
        "by ARN": [allow("secretsmanager:*", PRODUCTION), KEYS],
        "all but": [{"Effect": "Allow", "Action": "secretsmanager:*", "NotResource": PRODUCTION}, KEYS],
        "denied by ARN": [SECRETS, KEYS, deny("secretsmanager:*", PRODUCTION)],
        "not at home": [SECRETS, KEYS, deny("*", Condition=only_in(EAST))],
        "guard rail": [SECRETS, KEYS, GUARD_RAIL],
        "western": [allow("*", Condition=only_in(WEST))],
        "by primary": [allow("secretsmanager:*", Condition={"StringEquals": {"secretsmanager:SecretPrimaryRegion": EAST}}), KEYS],
        "eastern key": [SECRETS, allow("kms:*", keys[EAST])],
        "western key": [SECRETS, allow("kms:*", keys[WEST])],
        "tagged": [allow("secretsmanager:*", Condition={"StringEquals": {"aws:ResourceTag/team": "shop"}}), KEYS],
    }.items()}


def account_in_use(site):
    keys = {region: site.key(region) for region in REGIONS}
    callers = create_callers(site, keys)
    pair = site.key(EAST, MultiRegion=True, refuses=[callers["by ARN"]])
    site.kms[EAST].replicate_key(KeyId=pair, ReplicaRegion=WEST, Policy=site.key_policy([callers["everything"]]))
    eventually(lambda: site.kms[EAST].describe_key(KeyId=pair)["KeyMetadata"]["MultiRegionConfiguration"]["ReplicaKeys"])
    site.cluster.wait_idle()
    secrets = [create(site, "prod/alone", EAST, Tags=[{"Key": "team", "Value": "shop"}]),
               create(site, "west/keyed", WEST, KmsKeyId=keys[WEST]),
               create(site, "prod/replica-key", EAST, AddReplicaRegions=[{"Region": WEST, "KmsKeyId": keys[WEST]}]),
               create(site, "prod/primary-key", EAST, KmsKeyId=keys[EAST], AddReplicaRegions=[{"Region": WEST}]),
               create(site, "two-keys", EUROPE, KmsKeyId=keys[EUROPE], AddReplicaRegions=[{"Region": EAST, "KmsKeyId": keys[EAST]}]),
               create(site, "prod/pair", EAST, KmsKeyId=pair, AddReplicaRegions=[{"Region": WEST, "KmsKeyId": pair.replace(EAST, WEST)}])]
    site.cluster.wait_idle()
    return callers, secrets


def check_outcome(cluster, callers, secrets, before, planned, is_exact=True):
    groups.wait_settled(cluster, EAST, "all")
    expect(cluster)
    after = table(callers, secrets)
    assert {cell: regions - after[cell] for cell, regions in before.items() if regions - after[cell]} == {}
    gained = {(callers[style].arn, f"secretsmanager:{operation}") for (style, operation, name), regions in after.items()
              if regions and not before[style, operation, name]}
    named = {(row["arn"], row["action"]) for row in planned.get("gains", []) if row["action"].startswith("secretsmanager:")}
    assert gained == named if is_exact else gained <= named
    for lost, via in ((EAST, EUROPE), (WEST, EAST)):
        cluster.kill(lost)
        assert differences(after, table(callers, secrets, via)) == {}
        cluster.start(lost)
        groups.wait_settled(cluster, via, "all")


@pytest.mark.also_real
def test_the_plan_names_every_difference_and_a_failover_makes_none(site):
    cluster, (callers, secrets) = site.cluster, account_in_use(site)
    before, planned = table(callers, secrets), plan(cluster)
    assert "\nThese callers would gain access that they have in no region today:\n  arn:" in protect(cluster, "--yes", status=1)
    assert "would gain access" in protect(cluster, "--grant-access", "00000000", status=1) and names(cluster) == []
    protect(cluster, "--grant-access", planned["grant_access"])
    check_outcome(cluster, callers, secrets, before, planned)


@pytest.mark.parametrize("is_mapped", [False, True], ids=["protected", "mapped keys"])
def test_an_account_of_a_former_release_gets_fixed_regions(is_mapped):
    with Cluster() as cluster:
        cluster.binaries = dict.fromkeys(REGIONS, release_binary(OF_LEVEL_12))
        site = Site(cluster.start().wait_idle())
        keys = {region: site.key(region) for region in REGIONS}
        mapping = ("--no-take-keys", "--map-key", ",".join(f"{region}={key}" for region, key in keys.items()))
        groups.create(cluster, "all", "", options=("--acks", "majority", "--automatic", *(mapping if is_mapped else ("--add-key", keys[EAST]))))
        callers, pair = create_callers(site, keys), site.key(EAST, MultiRegion=True)
        for region in (WEST, EUROPE):
            site.kms[EAST].replicate_key(KeyId=pair, ReplicaRegion=region)
        secrets = [create(site, "prod/plain", EAST), create(site, "prod/keyed", EAST, KmsKeyId=keys[EAST]),
                   create(site, "prod/pair", EAST, KmsKeyId=pair)]
        for region in REGIONS:
            cluster.stop(region)
            del cluster.binaries[region]
            cluster.start(region)
            groups.wait_settled(cluster, region, "all")
        groups.switchover(cluster, EAST, "all")
        assert "has not finished its upgrade" in protect(cluster, "--yes")
        for region in REGIONS:
            cluster.node_command(region, "raise-level")
        before, planned = table(callers, secrets), plan(cluster.wait_idle())
        consent(cluster)
        check_outcome(cluster, callers, secrets, before, planned, is_exact=False)  # the plan cannot evaluate the members' own keys


def test_nobody_loses_access_between_two_steps(site):
    cluster, (callers, secrets) = site.cluster, account_in_use(site)
    allowed = [(*cell, signed) for cell, regions in table(callers, secrets).items() for signed in regions]
    for step in plan(cluster)["steps"]:
        done = groups.run(cluster, EAST, *step)
        assert done.returncode == 0, done.stderr
        groups.wait_settled(cluster, EAST, "all")
        assert [(style, *call) for style, *call in allowed if not decide(callers[style], *call, "")] == [], step


def test_a_signed_caller_needs_the_right_to_replicate_every_key(site):
    def run(*options):
        environment = {**site.cluster.environment(), "AWS_ACCESS_KEY_ID": caller.key[0], "AWS_SECRET_ACCESS_KEY": caller.key[1]}
        return subprocess.run([BINARY, "protect", *options, "--endpoint", site.cluster.endpoint(EAST)], env=environment, stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, timeout=120)
    caller = site.user(allow("*"))
    key = site.key(WEST, refuses=[caller])
    create(site, "west/db", WEST, KmsKeyId=key)
    assert "kms:ReplicateKey" in run("--dry-run").stdout and run().returncode == 1 and names(site.cluster) == []
    site.kms[WEST].put_key_policy(KeyId=key, PolicyName="default", Policy=site.key_policy([]))
    done = run()
    assert done.returncode == 0, done.stdout + done.stderr
    expect(site.cluster)


def test_the_consent_lapses_when_another_caller_would_gain(site):
    create(site, "prod/db", EAST)
    outsiders = [user(site, SECRETS, deny("*", Condition=only_in(EAST)))]
    code = plan(site.cluster.wait_idle())["grant_access"]
    outsiders.append(user(site, SECRETS, deny("*", Condition=only_in(EAST))))
    refusal = protect(site.cluster.wait_idle(), "--grant-access", code, status=1)
    assert all(outsider.arn in refusal for outsider in outsiders) and names(site.cluster) == []


def test_a_restored_secret_has_its_home_and_its_replicas_key_again(site):
    cluster, (callers, secrets) = site.cluster, account_in_use(site)
    consent(cluster)
    groups.wait_settled(cluster, EAST, "all")
    before = table(callers, secrets)
    wait_safe(cluster, EAST)
    moment = datetime.datetime.now(datetime.timezone.utc).isoformat()
    time.sleep(0.02)
    for name in secrets:
        cluster.client(EAST).delete_secret(SecretId=name, ForceDeleteWithoutRecovery=True)
    wait_safe(cluster, EAST)
    for name in secrets:
        groups.command(cluster, EAST, "backup", "restore-secret", name, "--at", moment)
    groups.wait_settled(cluster, EAST, "all")
    assert differences(before, table(callers, secrets)) == {}


def test_a_script_goes_on_protecting_an_account_whose_regions_are_not_fixed(site):
    cluster, caller = site.cluster, user(site, SECRETS, deny(f"secretsmanager:{WRITE}", Condition=only_in(EAST)))
    groups.create(cluster, "all", "")
    create(site, "prod/db", EAST)
    assert "redoubt protect --fixed-regions" in protect(cluster, "--yes")
    assert groups.wait_settled(cluster, EAST, "all")["automatic"] and not decide(caller, WRITE, "prod/db", WEST, WEST)
    assert caller.arn in protect(cluster, "--fixed-regions", status=1)
    consent(cluster)
    assert decide(caller, WRITE, "prod/db", WEST, WEST)


def test_the_drill_names_the_callers_whom_a_failover_would_affect(site):
    cluster, caller = site.cluster, user(site, SECRETS, KEYS, GUARD_RAIL)
    groups.create(cluster, "all", "", options=("--acks", "majority", "--automatic"))
    create(site, "prod/db", EAST, KmsKeyId=site.key(EAST))
    drill = groups.run(cluster, EAST, "failover-group", "test", "all")
    assert drill.returncode != 0 and caller.arn.partition(f"{ACCOUNT}:")[2] in drill.stdout
    consent(cluster)
    groups.wait_settled(cluster, EAST, "all")
    groups.command(cluster, EAST, "failover-group", "test", "all")
    cluster.kill(EAST)
    assert decide(caller, WRITE, "prod/db", EAST, WEST) and not decide(caller, READ, "prod/db", WEST, WEST)
