"""`redoubt access-key deactivate` and `delete` end the sessions that began with the key (docs/sessions.md)."""
import contextlib
import json
import subprocess

import pytest

import backups
import groups
from cluster import ACCOUNT, BINARY, Cluster, eventually
from groups import EAST, EUROPE, WEST
from logins import log_in, post
from pytest_redoubt import Redoubt
from releases import release_binary
from settings import edit
from test_login import assume, client, error_of, new_role, new_user, state_of
from test_sessions import allow
from undoing import moment, undo

UNKNOWN, ENDED = "UnrecognizedClient", "ExpiredToken"


@contextlib.contextmanager
def deployment(is_protected):
    with Cluster([EAST, WEST, EUROPE]) as cluster:
        for region in cluster.regions:
            edit(cluster.config(region), node={"faults": "true"})
            backups.configure(cluster, region, target=cluster.data / "target")
        cluster.start().spoil({})
        if is_protected:
            groups.command(cluster.wait_idle(), EAST, "protect")
        new_role(iam(cluster), "worker", {"AWS": ACCOUNT}, "sts:AssumeRole")
        yield cluster.wait_idle()


@pytest.fixture(name="cluster", scope="module", params=[False, True], ids=["plain", "protected"])
def three_regions(request):
    with deployment(request.param) as cluster:
        yield cluster


def iam(cluster):
    return cluster.client(EAST, service="iam", retries=5)


def await_states(cluster, credentials, wanted):
    """Waits until every region gives each of the credentials one of the wanted answers."""
    for region in cluster.regions:
        for name, keys in credentials.items():
            eventually(lambda: state_of(cluster.endpoint(region), keys, region) in wanted, every=0.1, what=f"{name} in {region} is {wanted}")


def new_key(cluster):
    key = new_user(iam(cluster), "sts:GetFederationToken", "redoubt:CreateConsoleLink")
    await_states(cluster, {"the key": key}, {"ok"})
    return key


def session_of(cluster, key, region=EAST):
    return client(cluster.endpoint(region), "sts", key, region).get_session_token()["Credentials"]


def console_session(cluster, key):
    env = cluster.environment() | {"AWS_ACCESS_KEY_ID": key["AccessKeyId"], "AWS_SECRET_ACCESS_KEY": key["SecretAccessKey"]}
    link = subprocess.check_output([BINARY, "console", "--endpoint", cluster.endpoint(EAST)], env=env, text=True, timeout=60)
    return post(cluster.endpoint(EAST), "/console/session", {"token": link.strip().partition("#link=")[2]})[1]


def change_key(cluster, region, verb, key):
    done = groups.run(cluster, region, "access-key", verb, key["AccessKeyId"])
    assert done.returncode == 0, done
    return done.stdout


def test_every_session_of_the_key_ends_for_good(cluster):
    east, key = cluster.endpoint(EAST), new_key(cluster)
    other = iam(cluster).create_access_key(UserName=key["UserName"])["AccessKey"]
    token, role = session_of(cluster, key), assume(east, key)
    logins = {"login": log_in(east, key), "login of a role": log_in(east, role)}
    guest = client(east, "sts", key).get_federation_token(Name="guest", Policy=allow("secretsmanager:ListSecrets"))["Credentials"]
    ended = {"token": token, "token of another region": session_of(cluster, key, WEST), "guest": guest, "role": role,
             "chained role": assume(east, assume(east, role)), "role of a token": assume(east, token), "console": console_session(cluster, key),
             "role of a login": assume(east, logins["login"].keys)} | {name: login.keys for name, login in logins.items()}
    kept = {"other token": session_of(cluster, other), "other role": assume(east, other), "other login": log_in(east, other).keys}
    await_states(cluster, ended | kept, {"ok"})

    said = change_key(cluster, WEST, "deactivate", key)
    await_states(cluster, ended, {ENDED, UNKNOWN})
    assert f"Deactivated the access key {key['AccessKeyId']}, and ended the sessions" in said
    assert change_key(cluster, WEST, "activate", key) == f"Activated the access key {key['AccessKeyId']}.\n"
    await_states(cluster, {"the key": key}, {"ok"})
    await_states(cluster, ended, {ENDED})
    assert [error_of(login.refresh(east)) for login in logins.values()] == [(403, "TOKEN_EXPIRED")] * 2
    later = {"new token": session_of(cluster, key), "new role": assume(east, key)}
    await_states(cluster, kept | later, {"ok"})

    # IAM's calls leave sessions alive, as in AWS, also for a key that the command has deactivated before.
    iam(cluster).update_access_key(UserName=key["UserName"], AccessKeyId=key["AccessKeyId"], Status="Inactive")
    iam(cluster).delete_access_key(UserName=key["UserName"], AccessKeyId=other["AccessKeyId"])
    await_states(cluster, {"the key": key, "the other key": other}, {UNKNOWN})
    await_states(cluster, later | {"other token": kept["other token"], "other role": kept["other role"]}, {"ok"})
    change_key(cluster, EAST, "deactivate", key)
    await_states(cluster, later, {ENDED})


def test_the_sessions_of_a_root_key_end_but_not_an_emergency_key(cluster):
    key = groups.command(cluster, EAST, "access-key", "create", "--account", ACCOUNT)
    emergency, token = groups.command(cluster, EAST, "access-key", "emergency", "--account", ACCOUNT), session_of(cluster, key)
    change_key(cluster, EAST, "deactivate", key)
    await_states(cluster, {"token": token}, {ENDED})
    await_states(cluster, {"emergency key": emergency}, {"ok"})


def test_the_sessions_of_a_deleted_key_end_and_an_undo_revives_none(cluster):
    key = new_key(cluster)
    ended = {"token": session_of(cluster, key), "role": assume(cluster.endpoint(EAST), key)}
    at = moment(cluster)
    said = change_key(cluster, EUROPE, "delete", key)
    await_states(cluster, ended, {ENDED})
    assert f"Deleted the access key {key['AccessKeyId']}, and ended the sessions" in said
    name = f"access-key/{key['AccessKeyId']}"
    assert undo(cluster, EAST, at, name)["plan"] == {name: "recreated"}
    await_states(cluster, {"the key": key}, {"ok"})
    await_states(cluster, {"new token": session_of(cluster, key)}, {"ok"})
    await_states(cluster, ended, {ENDED})


def test_the_roles_of_a_deleted_users_keys_end(cluster):
    east, key, other = cluster.endpoint(EAST), new_key(cluster), new_key(cluster)
    second = iam(cluster).create_access_key(UserName=key["UserName"])["AccessKey"]
    ended, kept = {"role": assume(east, key), "role of the second key": assume(east, second)}, {"another user's role": assume(east, other)}
    groups.command(cluster, WEST, "user", "delete", key["UserName"])
    await_states(cluster, ended, {ENDED})
    await_states(cluster.wait_idle(), kept, {"ok"})


@pytest.mark.parametrize("typed_in, unaware", [(WEST, EAST), (EAST, WEST)], ids=["without the home", "at the home"])
def test_sessions_that_a_region_issues_during_a_partition_end_too(cluster, typed_in, unaware):
    key = new_key(cluster)
    before = session_of(cluster, key)
    cut = {region: [{"region": other, "to": {"cut": True}, "from": {"cut": True}} for other in cluster.regions if (other == WEST) != (region == WEST)]
           for region in cluster.regions}
    cluster.spoil(cut)
    try:
        change_key(cluster, typed_in, "deactivate", key)
        assert state_of(cluster.endpoint(typed_in), before, typed_in) == ENDED
        during = session_of(cluster, key, unaware)
    finally:
        cluster.spoil({})
    await_states(cluster, {"the key": key}, {UNKNOWN})
    await_states(cluster, {"before": before, "during": during}, {ENDED})
    change_key(cluster.wait_idle(), EAST, "activate", key)
    await_states(cluster, {"the key": key}, {"ok"})
    await_states(cluster, {"before": before, "during": during}, {ENDED})


def test_a_seeded_key_with_the_longest_id(tmp_path):
    key, seed = {"AccessKeyId": "k" * 128, "SecretAccessKey": "x"}, tmp_path / "seed.json"
    seed.write_text(json.dumps({"accounts": {ACCOUNT: {"users": {"app": {"access_key": {"id": key["AccessKeyId"], "secret": "x"}}}}}}))
    with Redoubt.launch(program=BINARY, regions=(EAST,), seed=seed) as instance:
        token = client(instance.endpoint, "sts", key).get_session_token()["Credentials"]
        subprocess.run([BINARY, "access-key", "deactivate", key["AccessKeyId"], "--endpoint", instance.endpoint], env=instance.environment(),
                       timeout=60, check=True)
        assert state_of(instance.endpoint, token) == ENDED


@pytest.mark.slow
def test_a_home_of_a_former_release_is_reported_and_its_sessions_end_after_the_upgrade():
    with Cluster([EAST, WEST]) as cluster:
        cluster.binaries[EAST] = release_binary("0.4.0")
        first, second = new_key(cluster.start()), new_key(cluster)
        token = session_of(cluster, first)
        done = groups.run(cluster, WEST, "access-key", "deactivate", first["AccessKeyId"])
        assert done.returncode == 1 and "its sessions still work" in done.stderr, done
        await_states(cluster, {"the key": first}, {UNKNOWN})
        assert groups.run(cluster, WEST, *done.stderr.rpartition("redoubt ")[2].split()).returncode == 0
        await_states(cluster, {"token": token}, {UNKNOWN})

        token = session_of(cluster, second)
        cluster.stop(EAST)
        del cluster.binaries[EAST]
        await_states(cluster.start(EAST), {"token": token}, {"ok"})
        change_key(cluster, EAST, "deactivate", second)
        await_states(cluster, {"token": token}, {ENDED})
