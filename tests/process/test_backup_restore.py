"""A burnt-down region comes back from its target: real servers, another region that went on, and what must not come back."""
import datetime
import json
import pathlib
import re
import shutil
import subprocess
import time

import pytest

from backups import backup, burn, configure, copy_target, make_recovery_key, wait_safe
from certificates import Certificate
from cluster import ACCOUNT, BINARY, Cluster, eventually, statuses, wait_in_sync
from rotations import Region
from runbook import assert_same_on, join, new_token, wait_voter

EAST, WEST = "us-east-1", "eu-west-1"


@pytest.fixture()
def world():
    with Cluster(regions=[EAST, WEST]) as cluster:
        cluster.target = cluster.folder / "backups"
        configure(cluster, EAST, target=cluster.target, log_interval_ms=50)
        yield cluster.start()


@pytest.fixture()
def three():
    """A region of three nodes alone."""
    with Cluster(regions=[EAST], nodes=3) as cluster:
        cluster.target = cluster.folder / "backups"
        configure(cluster, EAST, target=cluster.target, log_interval_ms=50)
        yield cluster.start()


def now():
    """As --at takes it; nothing else happens in this millisecond."""
    time.sleep(0.005)
    moment = datetime.datetime.now(datetime.timezone.utc)
    time.sleep(0.005)
    return moment.strftime("%Y-%m-%d %H:%M:%S.%f")[:-3]


def restart(world, region):
    world.stop(region)
    world.start(region)


def run(world, node, *words):
    return subprocess.run([world.binary(node), *map(str, words)], check=True, text=True, capture_output=True, timeout=60).stdout


def new_folder(world, name):
    (world.folder / name).mkdir()
    return world.folder / name


def value(client, name):
    return client.get_secret_value(SecretId=name)["SecretString"]


def test_all_that_was_safe_is_there(world):
    client = world.client(EAST)
    client.create_secret(Name="one", SecretString="first", Tags=[{"Key": "k", "Value": "v"}], AddReplicaRegions=[{"Region": WEST}])
    wait_safe(world, EAST)
    client.put_secret_value(SecretId="one", SecretString="second")
    client.create_secret(Name="two", SecretString="text")
    wait_in_sync(client, "one", [WEST])
    wait_safe(world, EAST)
    before = client.describe_secret(SecretId="one")
    burn(world, EAST)
    backup(world, EAST, "restore")
    world.start(EAST)
    assert value(client, "one") == "second" and value(client, "two") == "text"
    wait_in_sync(client, "one", [WEST])
    after = client.describe_secret(SecretId="one")
    for answer in (before, after):
        answer.pop("ResponseMetadata")
        answer.pop("LastAccessedDate", None)
    assert before == after
    client.put_secret_value(SecretId="one", SecretString="third")
    wait_in_sync(client, "one", [WEST])
    assert value(world.client(WEST), "one") == "third"


def test_a_target_says_what_it_holds(world):
    client = world.client(EAST)
    client.create_secret(Name="one", SecretString="text")
    first = wait_safe(world, EAST)
    client.put_secret_value(SecretId="one", SecretString="newer")
    backup(world, EAST, "create")
    wait_safe(world, EAST)
    listed = json.loads(backup(world, EAST, "list", "--json"))
    assert [row["name"] for row in listed["backups"]][0] == first["newest"] and len(listed["backups"]) == 2
    assert [span["backups"] for span in listed["spans"]] == [2] and listed["spans"][0]["to_ms"] > listed["spans"][0]["from_ms"]
    assert all(row["name"] in backup(world, EAST, "list") for row in listed["backups"])
    newest = json.loads(backup(world, EAST, "inspect", "--json"))
    assert newest["name"] == listed["backups"][1]["name"] and newest["secrets"] == 1
    assert json.loads(backup(world, EAST, "inspect", first["newest"], "--json"))["name"] == first["newest"]
    assert first["newest"] in backup(world, EAST, "inspect", first["newest"])
    assert "named 1-2-3" in backup(world, EAST, "inspect", "1-2-3", fails=True)
    proof = json.loads(backup(world, EAST, "verify", "--json"))
    assert proof["backup"] == newest["name"] and proof["log_proven"] and proof["values"] == 2 and proof["secrets"] == 1
    assert "is good" in backup(world, EAST, "verify")
    assert not (world.node_data(EAST) / "verify").exists()


def test_with_the_recovery_key_nothing_else_is_needed(world):
    client = world.client(EAST)
    private, public = make_recovery_key(world.folder)
    configure(world, EAST, target=world.target, log_interval_ms=50, recovery_key=world.folder / "none.pub")
    restart(world, EAST)
    client.create_secret(Name="one", SecretString="text")
    eventually(lambda: "none.pub" in backup(world, EAST, "status"), what="the status says what is wrong")
    status = [BINARY, "status", "--config", world.config(EAST)]
    eventually(lambda: "The backups go on, but the recovery key cannot open them" in subprocess.run(status, capture_output=True, text=True).stdout)
    configure(world, EAST, target=world.target, log_interval_ms=50, recovery_key=public)
    restart(world, EAST)
    root_key = world.node_folder(EAST) / "root.key"
    first = root_key.read_text()
    # A change of the root key is under way: half of what there is lies under each.
    run(world, EAST, "key", "next", "--file", root_key)
    wait_safe(world, EAST)
    run(world, EAST, "key", "rotate-root", "--config", world.config(EAST))
    client.put_secret_value(SecretId="one", SecretString="newer")
    wait_safe(world, EAST)
    both = root_key.read_text()
    burn(world, EAST)
    root_key.write_text(first)
    why = backup(world, EAST, "restore", fails=True)
    assert "is encrypted with root key" in why and "--recovery-key" in why
    root_key.unlink()
    assert "root.key" in backup(world, EAST, "restore", fails=True)
    other, _ = make_recovery_key(new_folder(world, "other"))
    assert "another recovery key" in backup(world, EAST, "restore", "--recovery-key", other, fails=True)
    backup(world, EAST, "restore", "--recovery-key", private)
    assert root_key.stat().st_mode & 0o777 == 0o600 and set(root_key.read_text().split()) <= set(both.split())
    world.start(EAST)
    assert value(client, "one") == "newer"
    client.create_secret(Name="two", SecretString="text")


def lists(client):
    try:
        return "SecretList" in client.list_secrets()
    except client.exceptions.ClientError:
        return False


def key_of(world, *words):
    return json.loads(run(world, EAST, "access-key", "create", "--account", ACCOUNT, "--config", world.config(EAST), "--json", *words))


def test_what_was_taken_away_since_is_named(world):
    config = ("--config", world.config(EAST))
    client, kms = world.client(EAST), world.client(EAST, service="kms")
    for name in ("gone", "changed", "same"):
        run(world, EAST, "user", "create", name, "--account", ACCOUNT, *config)
    deleted, disabled, kept = (key_of(world), key_of(world, "--user", "same"), key_of(world, "--user", "same"))
    client.create_secret(Name="one", SecretString="old")
    run(world, EAST, "node", "token", *config)
    sts = world.client(EAST, service="sts", access_key=kept["AccessKeyId"], secret_key=kept["SecretAccessKey"])
    session = sts.get_session_token()["Credentials"]
    run(world, EAST, "user", "sign-out", "same", "--account", ACCOUNT, *config)
    changed, same = (world.client(EAST, service="iam").get_user(UserName=name)["User"]["UserId"] for name in ("changed", "same"))
    wait_safe(world, EAST)
    moment = now()
    client.put_secret_value(SecretId="one", SecretString="new")
    client.create_secret(Name="two", SecretString="text")
    run(world, EAST, "user", "delete", "gone", "--account", ACCOUNT, *config)
    run(world, EAST, "policy", "attach", "arn:aws:iam::aws:policy/SecretsManagerReadWrite", "--user", "changed", "--account", ACCOUNT, *config)
    run(world, EAST, "access-key", "delete", deleted["AccessKeyId"], *config)
    run(world, EAST, "access-key", "deactivate", disabled["AccessKeyId"], *config)
    run(world, EAST, "key", "end-sessions", *config)
    run(world, EAST, "user", "sign-out", "changed", "--account", ACCOUNT, *config)
    made = kms.create_key()["KeyMetadata"]["KeyId"]
    wait_safe(world, EAST)
    burn(world, EAST)
    said = backup(world, EAST, "restore", "--at", moment)
    print(said)
    paragraphs = {part.partition(" later,")[0]: part for part in said.split("\n\n")}
    assert f"access-key/{deleted['AccessKeyId']}" in paragraphs["These identities were deleted"]
    assert f"user/{ACCOUNT}/gone" in paragraphs["These identities were deleted"]
    assert f"access-key/{disabled['AccessKeyId']}" in paragraphs["These access keys were disabled"]
    assert f"user/{ACCOUNT}/changed" in said and f"kms-key/{ACCOUNT}/{made}" in said and "session-key/" in said
    signed_out = changed, deleted["AccessKeyId"], ACCOUNT, disabled["AccessKeyId"], same  # a key's sessions end with the key
    assert paragraphs["Sessions of these identities were signed out"].partition("end-sessions:")[2].split() == sorted(
        f"sign-out/{identity}" for identity in signed_out)
    assert kept["AccessKeyId"] not in said and f"user/{ACCOUNT}/same" not in said
    assert "1 join token." in said and "later changes are undone" in said
    world.start(EAST)
    assert value(client, "one") == "old"
    ended = world.client(EAST, access_key=session["AccessKeyId"], secret_key=session["SecretAccessKey"], session_token=session["SessionToken"])
    with pytest.raises(ended.exceptions.ClientError, match="ExpiredToken"):
        ended.list_secrets()
    with pytest.raises(client.exceptions.ResourceNotFoundException):
        value(client, "two")
    # This region is the home of the identities: the other one follows it back.
    west = world.client(WEST, access_key=deleted["AccessKeyId"], secret_key=deleted["SecretAccessKey"])
    eventually(lambda: lists(west), what="the other region knows the key again")


def test_roles_anywhere_comes_back_and_undone_revocations_are_named(world):
    api, authority = world.client(EAST, service="rolesanywhere"), Certificate("CN=CA", is_ca=True)

    def source(pem):
        return {"sourceType": "CERTIFICATE_BUNDLE", "sourceData": {"x509CertificateData": pem}}

    def everything():
        return api.list_trust_anchors()["trustAnchors"], api.list_profiles()["profiles"], api.list_crls()["crls"]
    same, disabled, replaced, revoking = (api.create_trust_anchor(name="ca", enabled=True, source=source(authority.pem))["trustAnchor"]
                                          for _ in range(4))
    narrowed, deleted = (api.create_profile(name="app", enabled=True, roleArns=[f"arn:aws:iam::{ACCOUNT}:role/app"])["profile"]["profileId"]
                         for _ in range(2))
    crl = api.import_crl(name="crl", enabled=True, crlData=authority.crl(1), trustAnchorArn=same["trustAnchorArn"])["crl"]["crlId"]
    before = everything()
    wait_safe(world, EAST)
    moment = now()
    api.update_trust_anchor(trustAnchorId=same["trustAnchorId"], name="only a new name")
    api.disable_trust_anchor(trustAnchorId=disabled["trustAnchorId"])
    api.update_trust_anchor(trustAnchorId=replaced["trustAnchorId"], source=source(Certificate("CN=Next CA", is_ca=True).pem))
    api.import_crl(name="crl", enabled=True, crlData=authority.crl(1), trustAnchorArn=revoking["trustAnchorArn"])
    api.update_crl(crlId=crl, crlData=authority.crl(1, 2))
    api.update_profile(profileId=narrowed, roleArns=[])
    api.delete_profile(profileId=deleted)
    wait_safe(world, EAST)
    burn(world, EAST)
    since = json.loads(backup(world, EAST, "restore", "--at", moment, "--json"))["since"]
    assert {item["name"]: item["kind"] for item in since} == {
        **{f"trust-anchor/{ACCOUNT}/{anchor['trustAnchorId']}": "changed" for anchor in (disabled, replaced, revoking)},
        f"crl/{ACCOUNT}/{crl}": "changed", f"anywhere-profile/{ACCOUNT}/{narrowed}": "changed", f"anywhere-profile/{ACCOUNT}/{deleted}": "deleted"}
    world.start(EAST)
    assert everything() == before


def differences(world):
    """What `region diff` finds, by secret."""
    done = subprocess.run([world.binary(EAST), "region", "diff", EAST, WEST, "--config", str(world.config(EAST)), "--json"], text=True,
                          capture_output=True, timeout=60)
    return json.loads(done.stdout)


def test_newer_replicas_are_neither_overwritten_nor_believed(world):
    east, west = world.client(EAST), world.client(WEST)
    key = world.client(WEST, service="kms").create_key()["KeyMetadata"]["KeyId"]
    for name in ("changed", "same", "deleted"):
        east.create_secret(Name=name, SecretString="old", AddReplicaRegions=[{"Region": WEST, "KmsKeyId": key}])
    west.create_secret(Name="theirs", SecretString="old", AddReplicaRegions=[{"Region": EAST}])
    for name in ("changed", "same", "deleted"):
        wait_in_sync(east, name, [WEST])
    wait_in_sync(west, "theirs", [EAST])
    wait_safe(world, EAST)
    moment = now()
    east.put_secret_value(SecretId="changed", SecretString="new")
    east.create_secret(Name="made", SecretString="new", AddReplicaRegions=[{"Region": WEST}])
    west.put_secret_value(SecretId="theirs", SecretString="new")
    wait_in_sync(east, "changed", [WEST])
    wait_in_sync(east, "made", [WEST])
    wait_in_sync(west, "theirs", [EAST])
    wait_safe(world, EAST)
    burn(world, EAST)
    restored = json.loads(backup(world, EAST, "restore", "--at", moment, "--json"))
    assert restored["region"] == EAST and restored["exact"] and restored["moment_ms"] < restored["last_ms"] and restored["since"] == []
    world.start(EAST)
    assert value(east, "changed") == "old"
    eventually(lambda: statuses(east, "changed")[WEST][0] == "Failed", what="the status of a newer replica")
    assert value(west, "changed") == value(west, "made") == "new"
    wait_in_sync(east, "same", [WEST])
    # What is primary elsewhere comes again by itself.
    eventually(lambda: value(east, "theirs") == "new", what="the newer value of the other region")
    wait_in_sync(west, "theirs", [EAST])
    assert {(row["name"], row["kind"]) for row in differences(world)["differences"]} == {("changed", "newer"), ("made", "orphan")}
    assert "changed" in run(world, EAST, "region", "rejoin", "--config", world.config(EAST))
    # One command decides.
    assert "not in the list" in subprocess.run([world.binary(EAST), "region", "rejoin", "--send", "same", "--config", str(world.config(EAST))],
                                               text=True, capture_output=True, timeout=60).stderr
    assert "Overwriting 1 replica " in run(world, EAST, "region", "rejoin", "--send-all", "--config", world.config(EAST))
    wait_in_sync(east, "changed", [WEST])
    assert value(west, "changed") == "old" and west.describe_secret(SecretId="changed")["KmsKeyId"] == key


def test_the_other_nodes_join_the_one_that_came_back(three):
    client = three.client(EAST, via=f"{EAST}/0")
    for i in range(50):
        client.create_secret(Name=f"s/{i}", SecretString=f"text {i}")
    kms = three.client(EAST, via=f"{EAST}/0", service="kms")
    encrypted = kms.encrypt(KeyId=kms.create_key()["KeyMetadata"]["KeyId"], Plaintext=b"text")["CiphertextBlob"]
    session = three.client(EAST, via=f"{EAST}/0", service="sts").get_session_token()["Credentials"]
    wait_safe(three, EAST)
    burn(three, EAST)
    # Another one than the first can begin; each is still who its certificate says.
    assert "redoubt node token" in backup(three, f"{EAST}/1", "restore")
    three.start(f"{EAST}/1")
    for node in (f"{EAST}/0", f"{EAST}/2"):
        token, ca = new_token(three, f"{EAST}/1")
        join(three, node, f"{EAST}/1", token, ca)
        three.start(node, wait=False)
    for node in (f"{EAST}/0", f"{EAST}/2"):
        wait_voter(three, f"{EAST}/1", node)
    same = assert_same_on(three, three.nodes_of(EAST))
    assert {name: text for name, (_, text) in same.items()} == {f"s/{i}": f"text {i}" for i in range(50)}
    assert three.client(EAST, via=f"{EAST}/2", service="kms").decrypt(CiphertextBlob=encrypted)["Plaintext"] == b"text"
    assert value(three.client(EAST, via=f"{EAST}/2", access_key=session["AccessKeyId"], secret_key=session["SecretAccessKey"],
                              session_token=session["SessionToken"]), "s/0") == "text 0"
    # The region goes on when the node that came back first is gone, and so do its backups.
    three.kill(f"{EAST}/1")
    client.create_secret(Name="new", SecretString="text")
    wait_safe(three, EAST)
    assert len(json.loads(backup(three, f"{EAST}/0", "list", "--json"))["spans"]) == 2


def test_what_cannot_come_back_is_told_with_what_to_do(world):
    client = world.client(EAST)
    client.create_secret(Name="one", SecretString="old")
    wait_safe(world, EAST)
    moment = now()
    client.put_secret_value(SecretId="one", SecretString="new")
    wait_safe(world, EAST)
    assert "a server runs" in backup(world, EAST, "restore", fails=True)
    world.stop(EAST)
    assert "needs a new, empty node" in backup(world, EAST, "restore", fails=True)
    burn(world, EAST)
    assert "--at must be a time" in backup(world, EAST, "restore", "--at", "yesterday", fails=True)
    tomorrow = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(days=1)
    assert "is in the future" in backup(world, EAST, "restore", "--at", tomorrow.date(), fails=True)
    assert "its oldest backup in the target is from" in backup(world, EAST, "restore", "--at", "2020-01-01", fails=True)
    # Targets that are none of this region's.
    for target, why in ((world.target / EAST, "own folder"), (new_folder(world, "empty"), f"region {EAST}\n")):
        assert why in backup(world, EAST, "restore", "--from", target, fails=True)
    (world.target / EAST).rename(world.target / "ap-south-1")
    for verb in ("restore", "list"):
        assert "has backups of ap-south-1" in backup(world, EAST, verb, fails=True)
    (world.target / "ap-south-1").rename(world.target / EAST)
    # On second thoughts, as long as no server has run on it.
    assert "Make sure that the region runs nowhere else" in backup(world, EAST, "restore")
    backup(world, EAST, "restore", "--at", moment)
    dead = now()
    world.start(EAST)
    assert value(client, "one") == "old"
    # Between two lives of the region nothing is known.
    wait_safe(world, EAST)
    burn(world, EAST)
    said = backup(world, EAST, "restore", "--at", dead)
    assert "The log has a gap at the requested time. The next restorable time is" in said and "no change between" in said


def spoil(path):
    data = bytearray(path.read_bytes())
    data[len(data) // 2] ^= 1
    path.write_bytes(data)


def test_damage_is_named_and_passed_where_it_can_be(world):
    client = world.client(EAST)
    client.create_secret(Name="one", SecretString="first")
    wait_safe(world, EAST)
    client.put_secret_value(SecretId="one", SecretString="second")
    backup(world, EAST, "create")
    client.put_secret_value(SecretId="one", SecretString="third")
    wait_safe(world, EAST)
    burn(world, EAST)
    newest = json.loads(backup(world, EAST, "inspect", "--json"))["name"]
    region = world.target / EAST
    spoil(next((region / "state" / newest).glob("rows-*")))
    assert "is damaged" in backup(world, EAST, "verify", fails=True)
    said = backup(world, EAST, "restore")
    assert newest in said and "is damaged" in said
    manifest = region / "backups" / newest
    content = manifest.read_bytes()
    manifest.write_bytes(b"")
    assert newest in backup(world, EAST, "restore")
    assert "error" in json.loads(backup(world, EAST, "list", "--json"))["spans"][-1]
    manifest.write_bytes(content)
    # A piece of the log: what lies before it comes back when somebody has decided so.
    pieces = sorted((region / "log").glob("*/*"))
    spoil(pieces[-1])
    why = backup(world, EAST, "restore", fails=True)
    assert pieces[-1].name in why
    backup(world, EAST, "restore", "--at", re.search(r"can be restored up to (\S+Z)", why).group(1))
    for name in [path.name for path in (region / "backups").iterdir()]:
        (region / "backups" / name).unlink()
    assert "no backup of region" in backup(world, EAST, "restore", fails=True)


def test_a_rotation_that_was_under_way_goes_on():
    with Region(nodes=1) as region:
        cluster = region.cluster
        configure(cluster, EAST, target=cluster.folder / "backups", log_interval_ms=50)
        cluster.stop(EAST)
        cluster.start(EAST)
        wait_safe(cluster, EAST)
        region.functions.trouble = lambda _, event: KeyError("not yet") if event["Step"] == "setSecret" else None
        arn, token = region.begin("rotates")
        eventually(lambda: "setSecret" in region.functions.steps(token), what="the second step")
        moment = now()
        region.functions.trouble = None
        region.wait_rotated(arn, token)
        eventually(lambda: region.told(arn)[-1:] == ["RotationSucceeded"], what="its end")
        wait_safe(cluster, EAST)
        burn(cluster, EAST)
        assert f"secret/{ACCOUNT}/rotates" in backup(cluster, EAST, "restore", "--at", moment).partition("rotated later")[2]
        steps = len(region.functions.steps(token))
        cluster.start(EAST)
        region.wait_rotated(arn, token)
        assert len(region.functions.steps(token)) > steps


def test_a_new_machine_is_found_by_the_other_regions():
    """The region comes back on a node that nobody knows, at another address, while the others have the old ones in their configuration."""
    with Cluster(regions=[EAST, WEST], nodes=3, spares=1) as cluster:
        configure(cluster, EAST, target=cluster.folder / "backups", log_interval_ms=50)
        cluster.start()
        cluster.client(EAST, via=f"{EAST}/0").create_secret(Name="ours", SecretString="old", AddReplicaRegions=[{"Region": WEST}])
        west = cluster.client(WEST, via=f"{WEST}/0")
        west.create_secret(Name="theirs", SecretString="old", AddReplicaRegions=[{"Region": EAST}])
        wait_in_sync(west, "theirs", [EAST])
        wait_safe(cluster, EAST)
        burn(cluster, EAST)
        west.put_secret_value(SecretId="theirs", SecretString="new")
        node = cluster.add_node(EAST)
        folder = cluster.node_folder(node)
        shutil.copy(cluster.data / "ca.crt", folder)
        run(cluster, node, "region", "cert", "--ca-cert", cluster.data / "ca.crt", "--ca-key", cluster.data / "ca.key", "--region", EAST,
            "--node", cluster.node_id(node), "--cert", folder / "node.crt", "--key", folder / "node.key")
        backup(cluster, node, "restore")
        cluster.start(node)
        client = cluster.client(EAST, via=node)
        client.put_secret_value(SecretId="ours", SecretString="new")
        wait_in_sync(client, "ours", [WEST])
        wait_in_sync(west, "theirs", [EAST], seconds=60)
        assert value(client, "theirs") == value(west, "ours") == "new"


def ahead(releases):
    """The binary of a release that comes after this one."""
    return str(pathlib.Path(BINARY).parent / "tests" / "process" / f"redoubt_ahead_{releases}")


def test_another_release_is_named(world):
    """Neither its states nor its log are touched."""
    client = world.client(EAST)
    client.create_secret(Name="one", SecretString="text")
    wait_safe(world, EAST)
    world.stop(EAST)
    world.binaries[EAST] = ahead(1)
    world.start(EAST)
    run(world, EAST, "node", "raise-level", "--config", world.config(EAST))
    run(world, EAST, "node", "token", "--config", world.config(EAST))  # a command of the newer level
    wait_safe(world, EAST)
    kept = world.folder / "kept"
    copy_target(world.target, kept)
    backup(world, EAST, "create")
    burn(world, EAST)
    world.binaries[EAST] = ahead(2)
    assert "Restore it with release" in backup(world, EAST, "restore", "--from", kept, fails=True)
    del world.binaries[EAST]
    for target in (kept, world.target):
        assert "a newer release" in backup(world, EAST, "restore", "--from", target, fails=True)


def test_a_passphrase_is_asked_for():
    with Cluster(regions=[EAST]) as cluster:
        configure(cluster, EAST, target=cluster.folder / "backups", log_interval_ms=50)
        config, kept = cluster.config(EAST), cluster.node_folder(EAST) / "passphrase"
        kept.touch(mode=0o600)
        kept.write_text("a long passphrase")
        run(cluster, EAST, "key", "init", "--out", config.parent / "root.scrypt", "--passphrase", kept)
        typed = re.sub(r"(?m)^root_key = .*$", "root_key = passphrase:root.scrypt", config.read_text())
        config.write_text(typed.replace("root_key =", f"passphrase = {kept}\nroot_key ="))
        cluster.start()
        wait_safe(cluster, EAST)
        burn(cluster, EAST)
        config.write_text(typed)
        assert "is wrong" in backup(cluster, EAST, "restore", text="another passphrase", fails=True)
        assert "Restored region" in backup(cluster, EAST, "restore", text="a long passphrase")
