"""The data of region level 13, for golden.py: a theft with its removed node and new authority, a version under a former KMS key, a group with
fixed regions, a public URL, a restored access key, and a peer's generation. `fill_theft` and `fill` create the data, and `look` checks it."""
import json
import shutil
import socket
import time
from typing import Any

import backups
import theft
from administrator import ask_socket
from cluster import ACCOUNT, DOOR_OFFSETS, Cluster, eventually
from enrolment import Host, invite
from golden_access import EAST, WEST, caller, credentials, refusal
from golden_level_9 import GROUP
from groups import command, run, switchover, wait_settled
from runbook import new_token

NAME = "grouped-later/rekeyed"
EXPOSED = "golden/exposed"
OWNER, FIXED, GUARDED, ALIAS = "777788889999", "fixed", "fixed/guarded", "alias/of-each-region"
REPLACED, GENERATION = "ap-south-1", 3


# ---- a theft ----

def fill_theft(folder: Cluster) -> dict[str, Any]:
    """Comes before all other data, because it ends all sessions. The stolen node is a fourth one, which the archive leaves out."""
    folder.client(EAST).create_secret(Name=EXPOSED, SecretString="known to the thief")
    Host(folder.folder / "robbed").enrol(invite(folder.environment(), "robbed", "--secret", EXPOSED, role="robbed"))
    node, (token, authority) = folder.add_node(EAST), new_token(folder, folder.node(EAST))
    folder.node_command(node, "join", "--address", f"{folder.host(EAST)}:{folder.port + DOOR_OFFSETS[1]}", "--token-file", "-",
                        "--ca-sha256", authority, text=token + "\n")
    stolen = folder.node_id(node)
    folder.start(node)
    eventually(lambda: any(row[1] == stolen for row in known_nodes(folder, WEST)), 60, 0.5, "the fourth node in the west")
    theft.wait_for_records(folder)
    folder.stop(node)
    for region in (EAST, WEST):
        shutil.rmtree(folder.node_folder(f"{region}/3"))
    folder.n_nodes -= 1
    command(folder, EAST, "rekey", "stolen", stolen, "--clients-ready", "--accept-lockout")
    for node in folder.nodes_of():
        command(folder, node, "rekey", "files")
    command(folder, EAST, "rekey", "secrets", "--force")
    command(folder, EAST, "rekey", "accept")
    eventually(lambda: incident(folder, WEST) == incident(folder, EAST) and incident(folder, EAST)["values_accepted"], 60, 0.5, "the acceptance")
    return {"incident": incident(folder, EAST), "known_nodes": known_nodes(folder, EAST)}


def known_nodes(folder: Cluster, region: str) -> list[list[Any]]:
    """Leaves out the certificates, because the nodes get new ones whenever the archive is opened."""
    status, answer = ask_socket(folder, folder.node(region), "POST", "/v1/nodes/known", "golden")
    assert status == 200, answer
    return sorted([row["region"], row["id"], row["address"], row.get("removed", False)] for row in answer["nodes"])


def incident(folder: Cluster, region: str) -> dict[str, Any]:
    report = json.loads(run(folder, region, "status", "--json").stdout)
    exposed = next(row for row in report["regions"] if row["region"] == region).get("checks", {}).get("exposed", {})
    return {name: exposed.get(name) for name in ("stolen", "started_ms", "since_ms", "keys_replaced_ms", "safe_ms", "values_accepted")}


def look_at_theft(folder: Cluster, kept: dict[str, Any]) -> None:
    assert all(kept["incident"].values()) and len(kept["known_nodes"]) == 7
    for region in (EAST, WEST):
        eventually(lambda: incident(folder, region) == kept["incident"], what=f"the record of the theft in {region}")
        nodes = known_nodes(folder, region)
        assert nodes == kept["known_nodes"]
        assert [node for _, node, _, is_removed in nodes if is_removed] == [kept["incident"]["stolen"]]
    assert [row["name"] for row in command(folder, EAST, "rekey", "list")["exposed"] if row["kind"] == "secret"] == [EXPOSED]


# ---- a former key ----

def fill_former_key(folder: Cluster, kept: dict[str, Any]) -> None:
    """UpdateSecret encrypts only the versions with AWS's labels again, so the first version stays under its key."""
    east = folder.client(EAST)
    keys = {region: folder.client(region, service="kms").create_key()["KeyMetadata"]["Arn"] for region in (EAST, WEST)}
    command(folder, EAST, "failover-group", "update", GROUP, "--map-key", ",".join(f"{region}={arn}" for region, arn in keys.items()))
    version = east.create_secret(Name=NAME, SecretString="under the former key", KmsKeyId=keys[EAST])["VersionId"]
    for text in ("second", "third"):
        east.put_secret_value(SecretId=NAME, SecretString=text)
    east.update_secret(SecretId=NAME, KmsKeyId="alias/aws/secretsmanager")
    kept["former_key"] = [version, keys]
    wait_settled(folder, EAST, GROUP)


def look_at_former_key(folder: Cluster, kept: dict[str, Any]) -> None:
    version, keys = kept["former_key"]
    for region in (EAST, WEST):
        client, kms = folder.client(region, retries=10), folder.client(region, service="kms", retries=10)
        assert client.get_secret_value(SecretId=NAME, VersionId=version)["SecretString"] == "under the former key"
        kms.disable_key(KeyId=keys[region])
        assert eventually(lambda: refusal(client.get_secret_value, SecretId=NAME, VersionId=version)) == "DecryptionFailure"
        assert client.get_secret_value(SecretId=NAME)["SecretString"] == "third"
        kms.enable_key(KeyId=keys[region])


# ---- fixed regions ----

def owner(folder: Cluster, kept: dict[str, Any], region: str, service: str = "secretsmanager") -> Any:
    return caller(folder, kept, "owner", region, service=service, retries=4)


def fill_fixed_regions(folder: Cluster, kept: dict[str, Any]) -> None:
    """The alias has a target for each region, a replica's key guards the west, and a multi-Region key has its own fields in each region.
    The account is a new one, because only one group of an account can own keys."""
    command(folder, EAST, "account", "create", OWNER)
    kept["owner"] = credentials(command(folder, EAST, "access-key", "create", "--account", OWNER))
    eventually(lambda: refusal(owner(folder, kept, WEST).list_secrets) is None, what="the new account in the west")
    kms = {region: owner(folder, kept, region, "kms") for region in (EAST, WEST)}
    keys = {region: kms[EAST].create_key()["KeyMetadata"]["KeyId"] for region in (EAST, WEST)}
    shared = kms[EAST].create_key(MultiRegion=True, Description=EAST)["KeyMetadata"]["KeyId"]
    kms[EAST].replicate_key(KeyId=shared, ReplicaRegion=WEST, Description=WEST)
    eventually(lambda: refusal(kms[WEST].encrypt, KeyId=shared, Plaintext=b"x") is None, what="the replica of the key")
    grant = kms[WEST].create_grant(KeyId=shared, GranteePrincipal=f"arn:aws:iam::{ACCOUNT}:role/golden", Operations=["Decrypt"])["GrantId"]
    command(folder, EAST, "failover-group", "create", FIXED, "--account", OWNER, "--regions", f"{EAST},{WEST}", "--fixed-regions", "--gather",
            *(word for key in (*keys.values(), shared) for word in ("--add-key", key)))
    for region in (WEST, EAST):  # a member's related key joins when that member is the primary
        wait_settled(folder, region, FIXED)
        switchover(folder, region, FIXED)
    for region in (EAST, WEST):
        kms[region].create_alias(AliasName=ALIAS, TargetKeyId=keys[region])
    owner(folder, kept, EAST).create_secret(Name=GUARDED, SecretString="guarded", KmsKeyId=keys[EAST],
                                            AddReplicaRegions=[{"Region": WEST, "KmsKeyId": keys[WEST]}])
    kept["fixed"] = [keys, shared, grant]
    wait_settled(folder, EAST, FIXED)


def look_at_fixed_regions(folder: Cluster, kept: dict[str, Any]) -> None:
    keys, shared, grant = kept["fixed"]
    group = wait_settled(folder, EAST, FIXED)
    assert group["fixed_regions"] and group["gathers"]
    for region in (EAST, WEST):
        kms = owner(folder, kept, region, "kms")
        assert kms.describe_key(KeyId=ALIAS)["KeyMetadata"]["KeyId"] == keys[region]
        assert kms.describe_key(KeyId=shared)["KeyMetadata"]["Description"] == region
        assert [row["GrantId"] for row in kms.list_grants(KeyId=shared)["Grants"]] == ([grant] if region == WEST else [])
        assert owner(folder, kept, region).get_secret_value(SecretId=GUARDED)["SecretString"] == "guarded"
    kms.disable_key(KeyId=keys[WEST])
    assert eventually(lambda: refusal(owner(folder, kept, WEST).get_secret_value, SecretId=GUARDED)) == "DecryptionFailure"
    assert owner(folder, kept, EAST).get_secret_value(SecretId=GUARDED)["SecretString"] == "guarded"


# ---- identities and peers ----

def fill_restored_key(folder: Cluster, kept: dict[str, Any]) -> None:
    """The backups lie outside the archive, and the region writes them only for this step."""
    def restart() -> None:
        folder.stop(EAST)
        folder.start(EAST)
    configs = {path: path.read_text() for path in map(folder.config, folder.nodes_of(EAST))}
    (folder.folder / "backups").mkdir()
    backups.configure(folder, EAST, target="../../../backups")
    restart()
    iam = folder.client(EAST, service="iam", retries=10)
    iam.create_user(UserName="restored")
    kept["restored"] = credentials(iam.create_access_key(UserName="restored")["AccessKey"])
    backups.wait_safe(folder, EAST)
    moment = int(time.time()) + 1
    eventually(lambda: time.time() > moment + 1, what="the end of that second")
    iam.delete_access_key(UserName="restored", AccessKeyId=kept["restored"]["AccessKeyId"])
    backups.wait_safe(folder, EAST)
    command(folder, EAST, "backup", "undo", f"access-key/{kept['restored']['AccessKeyId']}", "--yes",
            "--at", time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(moment)))
    for path, text in configs.items():
        path.write_text(text)
    restart()


def machines(folder: Cluster, region: str) -> dict[str, Any]:
    return {row["name"]: [row.get("endpoints"), row.get("authorities")] for row in command(folder, region, "machine", "list")["machines"]}


def fill_public_url(folder: Cluster, kept: dict[str, Any]) -> None:
    command(folder, EAST, "config", "set", f"api.public_url={folder.endpoint(EAST)}", "--accept-lockout")
    Host(folder.folder / "robbed").run("machine", "renew")
    eventually(lambda: machines(folder, EAST)["robbed"][0], every=0.5, what="the machine's report")
    kept["reported"] = machines(folder, EAST)["robbed"]


def add_replaced(folder: Cluster, generation: int) -> bool:
    """Returns whether the region is a peer afterwards. Nobody listens at its address."""
    leader = folder.wait_leader(EAST)
    with socket.socket() as unused:
        unused.bind((folder.host(EAST), 0))
        status, answer = ask_socket(folder, leader, "POST", "/v1/regions/add", "golden", region=REPLACED, how="isolated",
                                    addresses="{}:{}".format(*unused.getsockname()), generation=generation, invited=True)
        assert status == 200, answer
        (row,) = (row for row in command(folder, leader, "region", "list")["regions"] if row["name"] == REPLACED)
        if not row["removed"]:
            command(folder, leader, "region", "remove", REPLACED)
    return not row["removed"]


# ---- all of it ----

def fill(folder: Cluster, kept: dict[str, Any]) -> None:
    fill_former_key(folder, kept)
    fill_fixed_regions(folder, kept)
    fill_public_url(folder, kept)
    assert add_replaced(folder, GENERATION)
    fill_restored_key(folder, kept)


def look(folder: Cluster, kept: dict[str, Any]) -> None:
    look_at_theft(folder, kept)
    look_at_former_key(folder, kept)
    look_at_fixed_regions(folder, kept)
    for region in (EAST, WEST):
        assert caller(folder, kept, "restored", region, service="sts", retries=10).get_caller_identity()["Arn"].endswith(":user/restored")
        assert machines(folder, region)["robbed"] == kept["reported"]
        assert folder.endpoint(EAST) in json.dumps(command(folder, region, "config", "list"))
    assert not add_replaced(folder, GENERATION - 1)
    assert add_replaced(folder, GENERATION)
