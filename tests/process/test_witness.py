"""Two sites and a witness fail over like three sites (docs/witness.md). test_witness_secrecy.py checks what the witness can see."""
import json
import subprocess
import time

import botocore.exceptions
import pytest

import groups
import simulator
from cluster import ACCOUNT, BINARY, Cluster, eventually
from groups import EAST, GROUP, WEST
from test_directory import knows, users
from test_group_automatic import NAME, both_ways, links, log_lines, write
from test_group_home import AUTOMATIC, IDENTITIES, create_user, findings, iam, rebuild, settle, start, take_snapshot
from test_group_keys import create_key, kms
from test_one_name import is_current
from timing import within
from witness import OPTIONS, PLACES, SITES, WITNESS, deployment, wait_protected
from worker import Worker

pytestmark = [pytest.mark.simulated, pytest.mark.never_repeated("a check for lost data")]


def value(cluster, region, name=NAME, **members):
    return cluster.client(region, retries=5).get_secret_value(SecretId=name, **members)["SecretString"]


def values(cluster, region):
    versions = cluster.client(region).list_secret_version_ids(SecretId=NAME, IncludeDeprecated=True)["Versions"]
    return {value(cluster, region, VersionId=row["VersionId"]) for row in versions}


def cut(cluster, *pairs):
    cluster.spoil(links(*both_ways(*pairs), cut=True))


def refusal(cluster, region, *words):
    done = groups.run(cluster, region, *words)
    assert done.returncode != 0, done.stdout
    return done.stdout + done.stderr


def wait_healthy(cluster, region):
    try:
        eventually(lambda: groups.run(cluster, region, "status").returncode == 0, seconds=60, every=0.5, what="a healthy status")
    except AssertionError:
        print(groups.run(cluster, region, "status").stdout)
        raise


# --- Losses ---

@pytest.mark.parametrize("nodes", [1, 3])
@pytest.mark.parametrize("lost", PLACES)
def test_writes_go_on_without_any_one_place(lost, nodes):
    with deployment(nodes=nodes) as cluster:
        site = WEST if lost == EAST else EAST
        before = write(cluster, EAST)
        create_user(cluster, EAST, "before")
        with within(5, "the pause of writes"):
            cluster.kill(lost)
            after = write(cluster, site)
        assert before in values(cluster, site)
        create_user(cluster, site, "after")
        start(cluster, lost)
        assert wait_protected(cluster, site)["primary"] == site
        for region in SITES:
            assert (value(cluster, region), users(cluster, region)) == (after, {"before", "after"})
        assert log_lines(cluster, "group.candidate", WITNESS) == []


@pytest.mark.also_real
@pytest.mark.parametrize("n_users", [1, 30])
def test_changes_that_only_the_primary_and_the_witness_have_outlive_the_primary(n_users):
    """Thirty changes of the identities make the primary replace the witness's chain by a new whole copy."""
    with deployment(options=(*OPTIONS, "--take-keys")) as cluster:
        client = cluster.client(EAST)
        client.create_secret(Name="app/deleted", SecretString="gone")
        create_user(cluster, EAST, "dismissed")
        dismissed = iam(cluster, EAST).create_access_key(UserName="dismissed")["AccessKey"]
        wait_protected(cluster)
        cut(cluster, (EAST, WEST))
        written = [write(cluster, EAST) for _ in range(3)]
        client.tag_resource(SecretId=NAME, Tags=[{"Key": "team", "Value": "blue"}])
        client.delete_secret(SecretId="app/deleted", ForceDeleteWithoutRecovery=True)
        key = create_key(cluster)
        arn = client.create_secret(Name="app/new", SecretString="under a key", KmsKeyId=key)["ARN"]
        ciphertext = kms(cluster, EAST).encrypt(KeyId=key, Plaintext=b"data")["CiphertextBlob"]
        for number in range(n_users):
            create_user(cluster, EAST, f"user-{number}")
        hired = iam(cluster, EAST).create_access_key(UserName="user-0")["AccessKey"]
        iam(cluster, EAST).delete_access_key(UserName="dismissed", AccessKeyId=dismissed["AccessKeyId"])
        assert value(cluster, WEST) == "first" and knows(cluster, WEST, dismissed)

        cluster.kill(EAST)
        write_id = cluster.client(WEST, retries=3).put_secret_value(SecretId=NAME, SecretString="next")["VersionId"]
        create_user(cluster, WEST, "next")
        west = cluster.client(WEST)
        assert values(cluster, WEST) == {"first", *written, "next"}
        assert west.describe_secret(SecretId=NAME)["Tags"] == [{"Key": "team", "Value": "blue"}]
        assert {row["Name"] for row in west.list_secrets()["SecretList"]} == {NAME, "app/new"}
        assert cluster.client(EAST, via=WEST).get_secret_value(SecretId=arn)["SecretString"] == "under a key"
        assert kms(cluster, WEST).decrypt(CiphertextBlob=ciphertext)["Plaintext"] == b"data"
        assert users(cluster, WEST) == {"dismissed", "next", *(f"user-{number}" for number in range(n_users))}
        assert knows(cluster, WEST, hired) and not knows(cluster, WEST, dismissed)

        start(cluster, EAST)
        wait_protected(cluster, WEST)
        assert value(cluster, EAST, VersionId=write_id) == "next"
        eventually(lambda: groups.command(cluster, WEST, "failover-group", "conflicts")["conflicts"] == [], every=0.5)
        assert cluster.metric(WEST, "redoubt_witness_rejected_messages_total") == 0
        wait_healthy(cluster, WEST)


def test_the_largest_items_and_many_identities_pass_through_the_witness():
    """The root keys of the second site and of the witness change in between."""
    name, large = "app/".ljust(512, "n"), [f"{number} ".ljust(65536, "v") for number in range(100)]

    with deployment() as cluster:
        cut(cluster, (EAST, WEST))
        client = cluster.client(EAST)
        ids = [client.create_secret(Name=name, SecretString=large[0])["VersionId"]]
        ids += [client.put_secret_value(SecretId=name, SecretString=text)["VersionId"] for text in large[1:]]
        document = cluster.folder / "people.json"
        document.write_text(json.dumps({"accounts": {ACCOUNT: {"users": {f"user-{number}": {} for number in range(1500)}}}}))
        groups.command(cluster, EAST, "apply", str(document))
        for place in (WEST, WITNESS):
            subprocess.run([BINARY, "key", "next", "--file", cluster.node_folder(place) / "root.key"], check=True, timeout=60)
            eventually(lambda: groups.command(cluster, place, "key", "status").get("in_force"), what="the region names its root key")
            groups.command(cluster, place, "key", "rotate-root")
        cluster.kill(EAST)
        write(cluster, WEST)
        create_user(cluster, WEST, "last")
        assert [value(cluster, WEST, name, VersionId=version) for version in ids] == large
        exported = groups.command(cluster, WEST, "export")
        assert len(exported["accounts"][ACCOUNT]["users"]) == 1501 and "witness" not in json.dumps(exported)


def test_a_key_that_the_other_site_lacks_is_refused_although_the_witness_would_store_the_secret():
    with deployment() as cluster:
        key = create_key(cluster)
        cluster.wait_idle()
        for pairs in ([], [(EAST, WEST)]):
            cut(cluster, *pairs)
            with pytest.raises(botocore.exceptions.ClientError, match=f"not every full member .* no counterpart in region {WEST}"):
                cluster.client(EAST).create_secret(Name="app/keyed", SecretString="x", KmsKeyId=key)


def test_a_secret_under_a_key_that_is_disabled_in_the_other_site_waits_in_the_witness():
    with deployment() as cluster:
        keys = {site: create_key(cluster, site, site).rpartition("/")[2] for site in SITES}
        groups.command(cluster, EAST, "failover-group", "update", GROUP, "--map-key", ",".join(f"{site}={key}" for site, key in keys.items()))
        cluster.client(EAST).create_secret(Name="app/keyed", SecretString="first", KmsKeyId=keys[EAST])
        groups.wait_settled(cluster, EAST)
        kms(cluster, WEST, WEST).disable_key(KeyId=keys[WEST])
        cluster.client(EAST).put_secret_value(SecretId="app/keyed", SecretString="second")
        eventually(lambda: "An automatic failover is not possible now" in groups.run(cluster, EAST, "failover-group", "show", GROUP).stdout)
        assert groups.run(cluster, EAST, "status").returncode != 0
        cluster.kill(EAST)
        time.sleep(10)
        kms(cluster, WEST, WEST).enable_key(KeyId=keys[WEST])
        write(cluster, WEST)
        assert value(cluster, WEST, "app/keyed") == "second"


def test_a_site_that_is_cut_off_from_the_other_says_that_it_is_not_current():
    with deployment() as cluster:
        eventually(lambda: all(is_current(cluster, site) for site in SITES), every=0.1)
        cut(cluster, (EAST, WEST))
        with within(2, "a write"):
            written = write(cluster, EAST)
        eventually(lambda: not is_current(cluster, WEST), every=0.1)
        time.sleep(10)
        assert is_current(cluster, EAST) and not is_current(cluster, WEST)
        with pytest.raises(botocore.exceptions.ClientError, match="ServiceUnavailable"):
            cluster.client(WEST).put_secret_value(SecretId=NAME, SecretString="refused")
        cluster.spoil({})
        assert wait_protected(cluster)["primary"] == EAST and value(cluster, WEST) == written


def test_a_primary_that_reaches_nobody_is_replaced():
    with deployment() as cluster:
        cut(cluster, (EAST, WEST), (EAST, WITNESS))
        written = write(cluster, WEST)
        with pytest.raises(botocore.exceptions.ClientError, match="ServiceUnavailable"):
            cluster.client(EAST).put_secret_value(SecretId=NAME, SecretString="refused")
        cluster.spoil({})
        assert wait_protected(cluster, WEST)["primary"] == WEST and value(cluster, EAST) == written


@pytest.mark.parametrize("returning", [SITES, (EAST, WITNESS), (WEST, WITNESS)])
def test_any_two_places_return_from_a_power_cut(returning):
    with deployment() as cluster:
        written = write(cluster, EAST)
        for place in PLACES:
            cluster.kill(place)
        cluster.start(*returning, wait=False)
        for place in returning:
            cluster.wait_ready(place)
        cluster.spoil({})
        write(cluster, returning[0])
        create_user(cluster, returning[0], "after")
        assert written in values(cluster, returning[0])


@pytest.mark.parametrize("damage", ["rebuilt", "snapshot"])
@pytest.mark.parametrize("place", PLACES)
def test_a_place_that_has_lost_data_gets_it_back(place, damage):
    """Afterwards the other site depends on the repaired place for a write that it has never seen."""
    with deployment() as cluster:
        put_back = take_snapshot(cluster, place)
        written = write(cluster, EAST)
        create_user(cluster, EAST, "early")
        if damage == "rebuilt":
            rebuild(cluster, place)
        else:
            cluster.kill(place)
            put_back()
        cluster.start(place, wait=False)
        eventually(lambda: cluster.health(place)[0] != 0)
        cluster.spoil({})
        write(cluster, EAST)
        primary = wait_protected(cluster)["primary"]
        other = WEST if primary == EAST else EAST
        assert written in values(cluster, primary)
        cut(cluster, (EAST, WEST))
        last = write(cluster, primary)
        create_user(cluster, groups.show(cluster, primary, IDENTITIES)["primary"], "late")
        cluster.kill(primary)
        write(cluster, other)
        create_user(cluster, other, "last")
        assert last in values(cluster, other) and users(cluster, other) == {"early", "late", "last"}


def test_a_rebuilt_site_that_reaches_only_the_witness_does_not_call_its_secrets_missing():
    with deployment() as cluster:
        cluster.kill(WEST)
        rebuild(cluster, EAST)
        cluster.start(EAST, wait=False)
        eventually(lambda: cluster.health(EAST)[0] != 0)
        cluster.spoil({})
        time.sleep(2)
        cut(cluster, (EAST, WITNESS))
        time.sleep(10)
        for call, members in (("get_secret_value", {"SecretId": NAME}), ("create_secret", {"Name": NAME, "SecretString": "again"})):
            with pytest.raises(botocore.exceptions.ClientError, match="ServiceUnavailable"):
                getattr(cluster.client(EAST), call)(**members)
        with within(45, "the refusal of a setting"):
            done = groups.run(cluster, EAST, "config", "set", "identity.provider_hosts=lost.example.com")
        assert done.returncode == 1 and "has not heard" in done.stderr, done.stdout + done.stderr
        start(cluster, WEST)
        write(cluster, EAST)
        assert "first" in values(cluster, EAST) and cluster.metric(EAST, "redoubt_witness_rejected_messages_total") == 0


def test_a_cut_between_the_primary_and_the_home_leaves_one_site_current():
    with deployment() as cluster:
        groups.command(cluster, EAST, "region", "move-home", WEST)
        time.sleep(3)
        cut(cluster, (EAST, WEST))
        time.sleep(5)
        assert is_current(cluster, EAST) and not is_current(cluster, WEST)
        cluster.client(EAST, service="iam").create_user(UserName="during")
        cluster.spoil({})
        eventually(lambda: users(cluster, WEST) == {"during"})


def assert_refuses_everything(cluster):
    calls = [lambda: cluster.client(EAST).get_secret_value(SecretId=NAME),
             lambda: cluster.client(EAST).create_secret(Name=NAME, SecretString="again"),
             lambda: cluster.client(EAST, service="iam").delete_user(UserName="kept")]
    for call in calls:
        with pytest.raises(botocore.exceptions.ClientError, match="has not heard from its peers"):
            call()


@pytest.mark.also_real
def test_a_rebuilt_site_that_reaches_nobody_waits_for_its_group():
    with deployment() as cluster:
        create_user(cluster, EAST, "kept")
        cluster.kill(WEST)
        cluster.kill(WITNESS)
        rebuild(cluster, EAST)
        cluster.start(EAST)
        assert_refuses_everything(cluster)
        start(cluster, WITNESS)
        assert_refuses_everything(cluster)
        start(cluster, WEST)
        write(cluster, EAST)
        assert "first" in values(cluster, EAST) and users(cluster, EAST) == {"kept"}


@pytest.mark.parametrize("remedy", ["start", "remove"])
def test_a_site_without_a_group_serves_alone_once_its_witness_answers_or_is_removed(remedy):
    with Cluster(SITES, witness=WITNESS) as cluster:
        cluster.start().client(EAST).create_secret(Name=NAME, SecretString="first")
        for place in PLACES:
            cluster.kill(place)
        cluster.start(EAST)
        assert_refuses_everything(cluster)
        if remedy == "start":
            cluster.start(WITNESS)
        else:
            groups.command(cluster, EAST, "region", "remove", WITNESS)
        assert value(cluster, EAST) == "first"


@pytest.mark.only_simulated
@pytest.mark.parametrize("cut_seconds", [18, 19.3, 21.6, 24.2])  # the cut ends at different moments of the retry delay
def test_a_rebuilt_home_changes_no_identity_before_it_has_them_again(cut_seconds):
    """The primary returns its group at once, whereas the rebuilt home would ask for the other groups only after its retry delay."""
    def set_link(is_cut):
        for source, target in both_ways((EAST, WEST)):
            simulator.set_link(cluster.simulated_host(source), cluster.simulated_host(target), 0.04, is_cut)

    def tag_user():
        try:
            return cluster.client(EAST, service="iam").tag_user(UserName="kept", Tags=[{"Key": "a", "Value": "b"}])
        except botocore.exceptions.ClientError as error:
            assert error.response["Error"]["Code"] != "NoSuchEntity"
    with deployment() as cluster:
        groups.command(cluster, EAST, "failover-group", "update", GROUP, "--no-automatic")
        cluster.client(EAST, service="iam").create_user(UserName="kept")
        groups.switchover(cluster, WEST)
        rebuild(cluster, EAST)
        set_link(is_cut=True)
        start(cluster, EAST)
        time.sleep(cut_seconds)
        set_link(is_cut=False)
        assert any(tag_user() or time.sleep(0.02) for _ in range(1000))


# --- A witness that lies ---
# A disk that goes back unnoticed makes the witness deny what it has stored and promised.

def conflicts(cluster):
    return [(row["region"], row["name"]) for row in groups.command(cluster, WEST, "failover-group", "conflicts")["conflicts"]]


def test_a_secret_of_a_cut_that_is_deleted_after_the_failover_leaves_no_conflict():
    with deployment() as cluster:
        cut(cluster, (EAST, WEST))
        cluster.client(EAST, retries=3).create_secret(Name="app/brief", SecretString="only at the witness")
        cluster.kill(EAST)
        write(cluster, WEST)
        cluster.client(WEST).delete_secret(SecretId="app/brief", ForceDeleteWithoutRecovery=True)
        cluster.spoil({})
        start(cluster, EAST)
        wait_protected(cluster, WEST)
        wait_healthy(cluster, WEST)
        assert conflicts(cluster) == []
        assert [row["Name"] for row in cluster.client(EAST).list_secrets()["SecretList"]] == [NAME]


def test_a_witness_that_hides_a_write_loses_only_that_write():
    with deployment() as cluster:
        shared = write(cluster, EAST)
        wait_protected(cluster)
        put_back = take_snapshot(cluster, WITNESS)
        cut(cluster, (EAST, WEST))
        write(cluster, EAST)
        cluster.kill(EAST)
        cluster.kill(WITNESS)
        put_back()
        start(cluster, WITNESS)
        latest = write(cluster, WEST)
        assert values(cluster, WEST) == {"first", shared, latest}
        start(cluster, EAST)
        eventually(lambda: conflicts(cluster) == [(EAST, NAME)], every=0.5)


def test_a_witness_that_confirms_both_sites_causes_conflicts():
    with deployment() as cluster:
        put_back = take_snapshot(cluster, WITNESS)
        cut(cluster, (EAST, WEST), (EAST, WITNESS))
        western = write(cluster, WEST)
        cluster.kill(WITNESS)
        put_back()
        cluster.start(WITNESS, wait=False)
        eventually(lambda: cluster.health(WITNESS)[0] != 0)
        cut(cluster, (EAST, WEST), (WEST, WITNESS))
        eastern = write(cluster, EAST)
        cluster.spoil({})
        eventually(lambda: conflicts(cluster) == [(EAST, NAME)], every=0.5)
        wait_protected(cluster)
        assert western in values(cluster, EAST) and eastern not in values(cluster, EAST)


def test_a_site_goes_on_alone_by_command():
    with deployment() as cluster:
        written = write(cluster, EAST)
        wait_protected(cluster)
        cluster.kill(WITNESS)
        cluster.kill(EAST)
        with pytest.raises(botocore.exceptions.ClientError, match="ServiceUnavailable"):
            cluster.client(WEST).put_secret_value(SecretId=NAME, SecretString="refused")
        groups.failover(cluster, WEST)
        groups.command(cluster, WEST, "failover-group", "update", GROUP, "--acks", "1")
        write(cluster, WEST)
        assert written in values(cluster, WEST)


# --- Commands ---

class Writer(Worker):
    def __init__(self, cluster):
        super().__init__("writer")
        self.client, self.n_writes = cluster.client(EAST), 0

    def once(self):
        with within(1, "a write"):
            self.client.tag_resource(SecretId=NAME, Tags=[{"Key": "n", "Value": str(self.n_writes)}])
        self.n_writes += 1
        time.sleep(0.01 if self.n_writes % 100 else 0.3)  # without a gap in the writes, the members may never be in sync at once


def test_a_witness_is_added_and_removed_without_a_pause():
    with deployment(options=("--acks", "majority")) as cluster:
        settle(cluster, EAST)
        writer = Writer(cluster)
        writer.start()
        for _ in range(2):
            groups.command(cluster, WEST, "failover-group", "update", GROUP, "--add-witness", WITNESS)
            groups.command(cluster, EAST, "failover-group", "update", GROUP, "--automatic")
            assert [row["region"] for row in wait_protected(cluster)["members"] if row.get("is_witness")] == [WITNESS]
            assert "automatic" in refusal(cluster, EAST, "failover-group", "update", GROUP, "--remove-witness", WITNESS)
            groups.command(cluster, EAST, "failover-group", "update", GROUP, "--no-automatic")
            groups.command(cluster, EAST, "failover-group", "update", GROUP, "--remove-witness", WITNESS)
            eventually(lambda: settle(cluster, EAST)["witnesses"] == [], every=0.1)
            eventually(lambda: groups.command(cluster, WITNESS, "failover-group", "list")["groups"] == [], every=0.1)
        writer.end()
        assert writer.n_writes > 10


def test_the_key_for_witnesses_outlives_the_root_key():
    with deployment() as cluster:
        file = cluster.data / EAST / "root.key"
        subprocess.run([BINARY, "key", "next", "--file", file], check=True)
        groups.command(cluster, EAST, "key", "rotate-root")
        eventually(lambda: "everything is encrypted under the root key in force" in groups.run(cluster, EAST, "key", "status").stdout, every=0.5)
        file.write_text(file.read_text().splitlines(True)[-1])
        cluster.stop(EAST)
        start(cluster, EAST)
        wait_protected(cluster, EAST)
        cluster.kill(WEST)
        assert write(cluster, EAST)


def test_a_witness_is_never_a_primary_or_a_replica():
    with deployment() as cluster:
        assert "witness" in refusal(cluster, EAST, "switchover", "--to", WITNESS)
        assert "witness" in refusal(cluster, WEST, "failover", "--to", WITNESS, "--accept-data-loss")
        assert "witness" in refusal(cluster, WITNESS, "failover", "--to", WITNESS, "--accept-data-loss")
        assert "witness" in refusal(cluster, EAST, "failover-group", "update", GROUP, "--prefer", WITNESS)
        create = ("failover-group", "create", "more", "--prefix", "more/", "--regions")
        assert "witness" in refusal(cluster, EAST, *create, f"{EAST},{WITNESS}")
        assert "--acks majority" in refusal(cluster, EAST, *create, f"{EAST},{WEST}", "--witness", WITNESS)
        assert "knows no witness" in refusal(cluster, EAST, *create, f"{EAST},{WEST}", *AUTOMATIC, "--witness", "ap-south-1")
        with pytest.raises(botocore.exceptions.ClientError, match="InvalidParameterException"):
            cluster.client(EAST).create_secret(Name="outside", SecretString="x", AddReplicaRegions=[{"Region": WITNESS}])
        with pytest.raises(botocore.exceptions.ClientError):
            cluster.client(WITNESS, via=EAST).list_secrets()
        with pytest.raises(botocore.exceptions.EndpointConnectionError):
            cluster.client(WITNESS).list_secrets()
        assert groups.switchover(cluster, WEST)["primary"] == WEST
        write(cluster, EAST)
        groups.command(cluster, WEST, "failover-group", "delete", GROUP)
        eventually(lambda: GROUP not in json.dumps(groups.command(cluster, WITNESS, "failover-group", "list")), every=0.1)


def test_status_the_drill_and_the_metrics_know_the_witness():
    with deployment() as cluster:
        wait_healthy(cluster, EAST)
        report = json.loads(groups.run(cluster, WEST, "status", "--json").stdout)
        assert {row["region"]: row.get("witness", False) for row in report["regions"]} == {EAST: False, WEST: False, WITNESS: True}
        assert f"{WITNESS} (witness)" in groups.run(cluster, WEST, "failover-group", "show", GROUP).stdout
        assert cluster.metric(EAST, f'redoubt_failover_group_witnesses{{group="{GROUP}"}}') == 1
        drill = groups.run(cluster, EAST, "failover-group", "test", GROUP)
        assert drill.returncode == 0 and WITNESS in drill.stdout, drill.stdout + drill.stderr
        assert "unchecked" in findings(cluster, WITNESS)

        cut(cluster, (WEST, WITNESS))
        eventually(lambda: "peer_unreachable" in findings(cluster, EAST), seconds=60, every=0.5)
        assert WITNESS in refusal(cluster, EAST, "failover-group", "test", GROUP)
        cluster.spoil({})
        cluster.kill(WITNESS)
        assert "invite --witness" in json.dumps(eventually(lambda: findings(cluster, EAST).get("witness_down"), every=0.5))
        assert WITNESS in refusal(cluster, EAST, "failover-group", "test", GROUP)
        start(cluster, WITNESS)
        wait_healthy(cluster, WEST)
