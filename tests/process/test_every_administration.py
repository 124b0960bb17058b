"""Runs every administrative operation that the program has. Each one is refused to PowerUserAccess, and each change leaves an audit record
that names its caller: by socket, by signature, and through another region.

The operations come from `redoubt operations --administration`, and their paths at the socket from the program's table. A request is built
from the names of the operation's required members. If a new operation fails here, give it a sample in `sample`, or list it below."""
import collections
import dataclasses
import datetime
import json
import os
import pathlib
import re
import subprocess
import time

import pytest

import backups
import groups
from administrator import ask, ask_socket, error_of, make_user, records
from cluster import ACCOUNT, BINARY, DOOR_OFFSETS, PORT_STEP, eventually, wait_in_sync
from rotations import Region

pytestmark = pytest.mark.never_repeated("a check of access")

EAST, WEST, THIRD = "us-east-1", "eu-west-1", "ap-south-1"  # EAST is the identities' home
API = pathlib.Path(__file__).resolve().parents[2] / "api"
EVERYTHING = {"Effect": "Allow", "Action": "*", "Resource": "*"}

# These changes are refused in the test's regions, with this message. The refusal must be recorded like a success.
REFUSED = {"InjectFault": "not run by redoubt dev", "RestoreGroupConflict": "keeps no conflict", "DiscardGroupConflict": "keeps no conflict",
           "InstallCertificate": "has no TLS", "ExchangeAuthority": "order", "ReplaceKeys": "No theft is on record"}
# These changes are refused to every signed request.
SOCKET_ONLY = {"AddRegion": "refused for all signed requests"}
# These changes run after the others and in this order, because they disturb the region or remove what others need.
LAST = ("DeleteFailoverGroup", "PromoteRegion", "RemoveRegion", "TransferLeadership", "RemoveNode", "SealNode", "UnsealNode")
# These paths of the socket have neither an operation nor an event, and change nothing by themselves.
SOCKET_READS = ("/v1/certificates/check", "/v1/nodes/known", "/v1/rekey/exposed",
                "/v1/invitations/list", "/v1/faults", "/v1/dev/replication", "/v1/dev/due-work", "/v1/backup/identities/list",
                "/v1/backup/items/list")


@dataclasses.dataclass
class Operation:
    name: str
    method: str
    path: str
    is_change: bool
    is_signed: bool = False  # it can be sent as a signed request
    equals_root: bool = False
    required: tuple = ()


def socket_rows():
    """Returns the operations that the socket serves as (method, path, event, operation).

    The event is empty for a read, and the operation is empty if it cannot be signed.
    """
    sources = "".join(source.read_text() for source in sorted((API / "admin").rglob("*.c")))
    rows = re.findall(r'(ADMIN|FAILOVER)_OP\((READ|WRITE),\s+"(\w+)",\s+"(GET|POST) ([^,]*),([^)]+)\)', sources)
    assert len(rows) == len(re.findall(r"\bX\((?!name)", (API / "admin" / "admin_ops.def").read_text())), "the pattern misses an operation"
    found = []
    for family, kind, name, method, path, via in rows:
        is_for_administrators = family == "FAILOVER" or "FOR_ADMINISTRATORS" in via
        if is_for_administrators or "SOCKET" in via:
            found.append((method, path.strip('" '), name if kind == "WRITE" else "", name if is_for_administrators or "SIGNATURE" in via else ""))
    return found


@pytest.fixture(scope="module")
def operations():
    page = subprocess.run([BINARY, "operations", "--administration"], check=True, stdout=subprocess.PIPE, text=True).stdout
    sections = {part.split("\n", 1)[0]: part for part in page.split("\n### ")[1:]}
    found = []
    for method, path, event, name in socket_rows():
        if name:
            text = sections.pop(name)
            required = tuple(re.findall(r"^\| `(\w+)` \| [^|]+ \| yes \|", text, re.M))
            found.append(Operation(name, method, path, "* Changes the region" in text, True, "* Equals root" in text, required))
        elif event:
            found.append(Operation(event, method, path, True))
        else:
            assert path in SOCKET_READS, f"{path} has no audit event: give it one, or list it in SOCKET_READS"
    assert not sections and len(found) > 40
    return sorted(found, key=lambda operation: LAST.index(operation.name) if operation.name in LAST else -1)


class Deployment:
    """Two regions of three nodes. The operations act on `region`, and are sent to a follower."""

    def __init__(self, rotating, region):
        rotating.cluster.wait_current(region)  # Until then, AcceptRegionState is refused.
        self.cluster, self.region = rotating.cluster, region
        self.other = WEST if region == EAST else EAST
        self.node = self.cluster.followers(region)[0]
        self.node_id = self.cluster.node_id(self.node)
        self.address = f"127.0.0.1:{self.cluster.port + DOOR_OFFSETS[1] + PORT_STEP * self.cluster.regions.index(self.other)}"
        self.prepared = {}  # operation: members that name what `prepare` has set up for it
        self.before_change = None  # the time to which a restore goes back
        self.root_key = self.cluster.data / region / "root.key"
        client = self.cluster.client(region, retries=5)
        self.secret = client.create_secret(Name="sample", SecretString="first", AddReplicaRegions=[{"Region": self.other}])["ARN"]
        wait_in_sync(client, "sample", [self.other])
        other = self.cluster.client(self.other, retries=5)
        other.create_secret(Name="promoted", SecretString="first", AddReplicaRegions=[{"Region": region}])
        wait_in_sync(other, "promoted", [region])
        client.create_secret(Name="rotating", SecretString="first")
        client.rotate_secret(SecretId="rotating", RotationLambdaARN=rotating.functions.arn("rotate", region), RotateImmediately=False,
                             RotationRules={"AutomaticallyAfterDays": 30})

    def user(self, name, *statements):
        """Returns the key of a new user, as soon as every node knows it."""
        key = make_user(str(self.cluster.config(EAST)), ACCOUNT, name, {"own": {"Version": "2012-10-17", "Statement": list(statements)}})
        for node in self.cluster.nodes_of():
            endpoint, region = self.cluster.endpoint(node), self.cluster.region_of(node)
            eventually(lambda: error_of(ask(endpoint, "ReadNode", key, region)) != "UnrecognizedClientException")
        return key

    def command(self, *words, text="", user_name="setup"):
        return subprocess.run([BINARY, *words, "--config", self.cluster.config(self.node)], input=text, text=True, capture_output=True,
                              env={**os.environ, "SUDO_USER": user_name}, timeout=60, check=False)

    def sample(self, operation):
        """Returns the members of a request with which the operation has something to do."""
        by_name = {"id": self.node_id, "region": self.other, "secret": "rotating", "account": ACCOUNT,
                   "secrets": f"{ACCOUNT}:{self.secret.rpartition(':')[2]}", "addresses": self.address, "backup": "00000000000000ab",
                   "document": "{}", "principal": f"arn:aws:iam::{ACCOUNT}:root", "action": "secretsmanager:ListSecrets",
                   "group": "sample", "regions": f"{self.region},{self.other}", "name": "sample", "role": "machines", "first_region": self.region,
                   "scope": "all", "ticket_sha256": "ab" * 32, "lifetime": 3600, "expires_in": 3600, "at_ms": 1}
        special = {"ApplyIdentities": {"document": json.dumps({"accounts": {ACCOUNT: {"users": {"applied": {}}}}})},
                   "MoveIdentityHome": {"region": EAST}, "InstallCertificate": {"certificate": "none"},
                   "ChangeSettings": {"document": json.dumps({"quotas.tags": "60"})},
                   "ListRegionalKeys": {"account": ACCOUNT}, "ListRegionalSecrets": {"account": ACCOUNT},
                   "ListAccessGains": {"account": ACCOUNT},
                   "ListNameReaders": {"name": self.region},
                   "SignOutPerson": {"account": ACCOUNT, "user": "signed-out"},
                   "InviteMachine": {"account": ACCOUNT},
                   "RevokeMachine": {"account": ACCOUNT},
                   "ChangeIdentities": {"how": "CreateAccessKey", "account": ACCOUNT},
                   "AuditSecretUse": {"secret": self.secret},
                   "AuditSecretAccess": {"secret": self.secret},
                   "CompareReplicas": {"how": "heal orphans"},
                   "CreateFailoverGroup": {"prefix": "grouped/"},
                   "UpdateFailoverGroup": {"keys": f"{self.region}=alias/a,{self.other}=alias/b"},
                   "FailoverGroup": {"region": self.region, "how": "accept-data-loss"},
                   "ExchangeAuthority": {"document": "{}"}, "ReplaceKeys": {"how": "accept"},
                   "PromoteRegion": {"force": True},
                   "RunRotation": {"account": ACCOUNT},
                   "UnsealNode": {"typed": self.root_key.read_text().split()[-1]}}
        return {**{name: by_name[name] for name in operation.required}, **special.get(operation.name, {}), **self.prepared.get(operation.name, {})}

    def overwrite(self, name):
        """Lets a replica overwrite a secret, and frees the name again. Returns the id under which the secret is kept."""
        here, there = (self.cluster.client(region, retries=5) for region in (self.region, self.other))
        here.create_secret(Name=name, SecretString="overwritten")
        there.create_secret(Name=name, SecretString="new", AddReplicaRegions=[{"Region": self.region}], ForceOverwriteReplicaSecret=True)
        wait_in_sync(there, name, [self.region])
        there.remove_regions_from_replication(SecretId=name, RemoveReplicaRegions=[self.region])

        def kept():
            [row] = ask_socket(self.cluster, self.node, "POST", "/v1/overwritten/list", "setup", secret=name)[1]["secrets"]
            return not row.get("name_is_taken") and row["id"]
        return eventually(kept, what="the name is free")

    def note_time(self):
        """A restore names a time, because the later change may be in the target too when it runs."""
        backups.wait_safe(self.cluster, self.region)
        self.before_change = datetime.datetime.now(datetime.timezone.utc).isoformat()
        time.sleep(0.02)

    def prepare(self, operation):
        """Sets up what a change needs in order to succeed."""
        if operation.name == "RemoveRegion":  # a third region, because requests may arrive through the second
            assert ask_socket(self.cluster, self.node, "POST", "/v1/regions/add", "setup", region=THIRD, addresses=self.address)[0] == 200
            self.prepared[operation.name] = {"region": THIRD}
        elif operation.name == "SignOutPerson":
            self.user("signed-out", EVERYTHING)
        elif operation.name == "InviteMachine":
            assert self.command("machine", "invite", "sample", "--role", "machines", "--secret", "sample").returncode == 0
        elif operation.name == "RemoveNode":
            node = next(node for node in self.cluster.followers(self.region) if node != self.node)
            self.cluster.stop(node)
            self.prepared[operation.name] = {"id": self.cluster.node_id(node)}
        elif operation.name in ("RestoreOverwrittenSecret", "DiscardOverwrittenSecret"):
            self.prepared[operation.name] = {"id": self.overwrite(operation.name)}
        elif operation.name in ("SwitchoverGroup", "FailoverGroup", "DeleteFailoverGroup"):
            groups.wait_settled(self.cluster, self.node, "sample")
        elif operation.name == "RemoveResourcePolicy":
            allow = {"Effect": "Allow", "Principal": {"AWS": ACCOUNT}, "Action": "secretsmanager:DescribeSecret", "Resource": "*"}
            self.cluster.client(self.region, retries=5).put_resource_policy(SecretId="rotating", ResourcePolicy=json.dumps({"Statement": [allow]}))
            self.prepared[operation.name] = {"secret": "rotating"}
        elif operation.name == "RemoveKeyPolicy":
            allow = {"Effect": "Allow", "Principal": {"AWS": ACCOUNT}, "Action": "kms:*", "Resource": "*"}
            key = self.cluster.client(self.region, retries=5, service="kms").create_key(Policy=json.dumps({"Statement": [allow]}))
            self.prepared[operation.name] = {"key": key["KeyMetadata"]["Arn"]}
        elif operation.name == "RestoreIdentities":  # this also prepares RestoreItems, which comes next
            kms = self.cluster.client(self.region, retries=5, service="kms")
            kms.create_alias(AliasName="alias/mistaken", TargetKeyId=kms.create_key()["KeyMetadata"]["KeyId"])
            self.user("mistaken", EVERYTHING)
            self.note_time()
            assert self.command("user", "delete", "mistaken").returncode == 0
            kms.delete_alias(AliasName="alias/mistaken")
            backups.wait_safe(self.cluster, self.region)
        elif operation.name == "RevokeInvitation":
            self.prepared[operation.name] = {"how": json.loads(self.command("invitation", "list", "--json").stdout)["invitations"][0]["id"]}
        elif operation.name == "RotateRootKey":
            eventually(lambda: json.loads(self.command("key", "status", "--json").stdout).get("in_force"), what="the region names its root key")
            subprocess.run([BINARY, "key", "next", "--file", self.root_key], check=True, stdout=subprocess.DEVNULL)
        elif operation.name == "RestoreBackupSecrets":
            self.note_time()
            self.cluster.client(self.region, retries=5).put_secret_value(SecretId="sample", SecretString="second")
            backups.wait_safe(self.cluster, self.region)

    def by_socket(self, operation, user_name):
        """Returns (status, answer). Where a request's body is hard to build, the command line sends it."""
        commands = {"CreateInvitation": (["invite", "127.0.0.1", "--ca-key", self.cluster.data / "ca.key"], ""),
                    "ImportSecrets": (["import", "env", "-"], "IMPORTED=value\n"),
                    "RestoreIdentities": (["backup", "undo", "user/mistaken", "--at", self.before_change, "--yes"], ""),
                    "RestoreItems": (["backup", "undo", "alias/mistaken", "--at", self.before_change, "--yes"], ""),
                    "RestoreBackupSecrets": (["backup", "restore-secret", "sample", "--at", self.before_change], "")}
        if operation.name not in commands:
            return ask_socket(self.cluster, self.node, operation.method, operation.path, user_name, **self.sample(operation))
        words, text = commands[operation.name]
        done = self.command(*words, text=text, user_name=user_name)
        return 200 if done.returncode == 0 else 400, done.stdout + done.stderr


def deployment():
    rotating = Region(3, others=[WEST])
    rotating.functions["rotate"] = lambda event, context: None
    for name in (EAST, WEST):
        (rotating.cluster.folder / f"backups-{name}").mkdir()
        backups.configure(rotating.cluster, name, target=rotating.cluster.folder / f"backups-{name}")
    return rotating


def run_changes(place, operations, send, is_caller, refused):
    """Sends each change, and looks for a new record that names the caller and has the change's outcome."""
    def answered(operation):
        status, answer = send(operation)
        print(operation.name, status, "" if status == 200 else answer)
        return None if status == 503 else (status, answer)  # an earlier change may have caused an election

    faults = collections.defaultdict(list)
    for operation in (operation for operation in operations if operation.is_change):
        place.prepare(operation)
        before = {record["eventID"] for record in records(place.cluster)}
        status, answer = eventually(lambda: answered(operation), what=f"an answer to {operation.name}")
        new = [record for record in records(place.cluster) if record["eventID"] not in before]
        if (status == 200) == (operation.name in refused) or refused.get(operation.name, "") not in json.dumps(answer):
            faults[operation.name].append(f"unexpected answer: {status} {answer}")
        if not any(is_caller(record, operation) and ("errorCode" in record) == (status != 200) for record in new):
            faults[operation.name].append(f"no record names the caller: {[(record['eventName'], record['userIdentity']) for record in new]}")
    assert not faults, json.dumps(faults, indent=1)


@pytest.mark.parametrize("region", (EAST, WEST), ids=("at the home", "in another region"))
def test_each_change_by_socket_is_recorded(operations, region):
    def is_caller(record, operation):
        return record["userIdentity"].get("userName") == f"for-{operation.name}" and record["userIdentity"]["principalId"] == f"uid {os.getuid()}"
    with deployment() as rotating:
        place = Deployment(rotating, region)
        run_changes(place, operations, lambda operation: place.by_socket(operation, f"for-{operation.name}"), is_caller, REFUSED)


def check_power_user(place, operations, send):
    """PowerUserAccess grants no operation. With `redoubt:*` added, it grants all except those that equal root."""
    power = place.user("power", {"Effect": "Allow", "Action": "sts:GetCallerIdentity", "Resource": "*"})
    operator = place.user("operator", {"Effect": "Allow", "Action": "redoubt:*", "Resource": "*"})
    iam = place.cluster.client(EAST, service="iam", retries=5)
    for name in ("power", "operator"):
        iam.attach_user_policy(UserName=name, PolicyArn="arn:aws:iam::aws:policy/PowerUserAccess")
    place.user("later", EVERYTHING)  # a node that knows this user also knows the attachments
    equal_root = {operation.name for operation in operations if operation.equals_root}
    assert {"ApplyIdentities", "ChangeIdentities", "CreateJoinToken"} <= equal_root
    for operation in operations:
        assert error_of(send(operation, power)) == "AccessDeniedException", operation.name
        if operation.equals_root or not operation.is_change:
            assert (error_of(send(operation, operator)) == "AccessDeniedException") == operation.equals_root, operation.name


@pytest.mark.parametrize("region", (EAST, WEST), ids=("at the home", "through another region"))
def test_each_signed_operation_is_checked_and_recorded(operations, region):
    """A request for WEST is sent to EAST, which forwards it. WEST passes a change of identities on to their home."""
    def is_caller(record, operation):
        return record["userIdentity"].get("arn") == f"arn:aws:iam::{ACCOUNT}:user/ann" and record["sourceIPAddress"] == "127.0.0.1"
    signed = [operation for operation in operations if operation.is_signed]
    with deployment() as rotating:
        place = Deployment(rotating, region)
        endpoint = place.cluster.endpoint(place.node if region == EAST else EAST)

        def send(operation, key):
            return ask(endpoint, operation.name, key, region, **place.sample(operation))
        check_power_user(place, signed, send)
        ann = place.user("ann", EVERYTHING)
        run_changes(place, signed, lambda operation: send(operation, ann), is_caller, {**REFUSED, **SOCKET_ONLY})
