"""The scenario whose results make up a surface (see surface.py). It uses two regions of three nodes, and talks to a follower in each.

Every subject in a recording names a step of this file, so a step must not change while a recording has it. New steps may be added."""
import json
import time
from typing import Any

import backups
from administrator import make_user
from cluster import ACCOUNT, DOOR_OFFSETS, PORT_STEP, eventually, wait_in_sync
from rotations import Region
from surface_observer import ADMINISTRATOR, Observer, Surface, shape

EAST, WEST, THIRD = "us-east-1", "eu-west-1", "ap-south-1"
WAYS = ("socket", "signed")
POLICY = {"Version": "2012-10-17", "Statement": [{"Sid": "All", "Effect": "Allow", "Action": "*", "Resource": "*"}]}
TRUST = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Principal": {"AWS": ACCOUNT}, "Action": "sts:AssumeRole"}]}
NO_NODE = "00000000000000ab"
TENANT = "111122223333"

WITHOUT_A_SERVER = """
    version | version --json | --version | -V | help | --help | -h | help region | help region list | region --help | region list --help
    region list -h | region | no-such-command | region no-such-command | region pause | region list surplus --config {east}
    region list --config | region list --endpoint no-url | region list --config absent | server --config absent | status
    config check --config absent | config reference | config example | completion bash | completion zsh | completion fish | completion
    completion no-shell | operations --json | operations --markdown | operations --administration | operations | metrics --markdown | metrics
    manual --out man | manual | key init --out new.key | key init --out new.key | key next --file new.key
    user init --out credentials --account 123456789012 | region ca --cert ca.crt --key ca.key
    region cert --ca-cert ca.crt --ca-key ca.key --region us-east-1 --cert region.crt --key region.key
    region api-cert --ca-cert ca.crt --ca-key ca.key --host localhost --cert api.crt --key api.key | region ca --cert ca.crt
    init --region us-east-1 --dir site --start no --host localhost --bind 127.0.0.1 | init --dir other --start maybe
    join --dir joined --start no | dev --start no --data dev --tls yes | dev --start no --data other --nodes 2 | fault list --data absent
    fault kill --data absent"""
READS = """
    status --json | node list --json | node status --json | key status --json | region list --json | region status --json | backup status --json
    region status --region eu-west-1 --json | replication status --json | replication status --secret shared --json | rotation status --json
    rotation status rotating --json | rotation history rotating --json | region diff us-east-1 eu-west-1 --values --complete --json
    account list --json | account show 123456789012 | export | user list --account 123456789012 --json | user show nobody --account 123456789012
    rotation history absent --account 123456789012 | region pause no-such-region | region pause ap-south-1 | node remove 00000000000000ab
    node remove no-id"""
LOCAL_READS = """
    status | node list | node status | key status | region list | region status | replication status | rotation status | backup status | health
    health --live | config check | node id | audit key | audit verify | audit search --event CreateSecret | audit search --table
    audit search --since never | region list --js | region list --json yes | node token --lifetime=60 | node token --lifetime never
    node bootstrap | node recover --force-single no | backup list --json | backup inspect --json | backup verify --json | backup list
    backup list --from absent | export secrets shared --as plain-json"""


def lines(text: str) -> list[str]:
    return [line.strip() for row in text.strip().splitlines() for line in row.split("|")]


class Scenario(Observer):
    def __init__(self, rotating: Region, expected: Surface) -> None:
        super().__init__(rotating.cluster, expected)
        cluster = self.cluster
        self.east, self.west = (cluster.followers(region)[0] for region in (EAST, WEST))
        self.clients = {region: cluster.client(region, retries=5) for region in (EAST, WEST)}
        self.values.update(east=str(cluster.config(self.east)), west=str(cluster.config(self.west)), east_url=cluster.endpoint(self.east),
                           follower=cluster.node_id(self.east), address=f"127.0.0.1:{cluster.port + DOOR_OFFSETS[1] + PORT_STEP}")
        self.key = make_user(self.values["east"], ACCOUNT, ADMINISTRATOR, {"own": POLICY})
        self.replicate("shared")
        rotating.wait_rotated(*rotating.begin("rotating"))
        for node in cluster.nodes_of():
            eventually(lambda: self.send("signed", node, "ReadNode")[0] == 200, what=f"{node} knows the administrator")
        backups.wait_safe(cluster, EAST)

    def replicate(self, *names: str) -> None:
        for name in names:
            self.clients[EAST].create_secret(Name=name, SecretString="first", Tags=[{"Key": "team", "Value": "a"}],
                                             AddReplicaRegions=[{"Region": WEST}])
        for name in names:
            wait_in_sync(self.clients[EAST], name, [WEST])

    def reads(self) -> None:
        for line in ("", *lines(WITHOUT_A_SERVER)):
            self.command(line)
        for line in lines(READS):
            self.command(line + " --config {east}", is_read=True)
            self.command(line + " --endpoint {east_url}", is_read=True)
        for line in lines(LOCAL_READS):
            self.command(line + " --config {east}", is_read=True)
        requests: list[tuple[str, dict[str, Any]]] = [
            ("ReadStatus", {}), ("ReadStatus", {"how": "here"}), ("ReadNode", {}), ("ListNodes", {}), ("ReadRootKeys", {}), ("ReadBackupStatus", {}),
            ("ListRegions", {}), ("ReadReplication", {"region": WEST}), ("ListReplicas", {"secret": "shared", "account": ACCOUNT, "region": WEST}),
            ("ListRotations", {}), ("ListRotations", {"how": "failing"}), ("ListRotations", {"secret": "rotating", "account": ACCOUNT}),
            ("ReadRegionTies", {"region": WEST}), ("CompareReplicasHere", {"region": WEST}), ("ExportIdentities", {"account": ACCOUNT}),
            ("ExplainAccess", {"principal": f"arn:aws:iam::{ACCOUNT}:user/{ADMINISTRATOR}", "action": "secretsmanager:GetSecretValue",
                               "resource": "shared"}),
            ("LookupEvents", {"event": "CreateSecret", "since": "2020", "until": "2999", "secret": "shared", "user": ACCOUNT}),
            ("LookupEvents", {"error": "any", "request_id": "none"}), ("ListLostChanges", {}), ("ReadPromotionNotices", {"region": WEST}),
            # The rest is refused.
            ("PauseRegion", {"region": THIRD}),
            ("NoSuchOperation", {}), ("PauseRegion", {}), ("PauseRegion", {"region": 1}), ("PauseRegion", {"region": "no-such-region"}),
            ("RemoveNode", {"id": "no-id"}), ("RemoveNode", {"id": NO_NODE}), ("CreateJoinToken", {"lifetime": 10 ** 7}),
            ("InjectFault", {"how": "list"}),
            ("RunRotation", {"secret": "absent", "account": ACCOUNT}), ("RunRotation", {"secret": "shared", "account": ACCOUNT}),
            ("ApplyIdentities", {"document": "no JSON"}), ("ListRotations", {"after": "no cursor"}), ("ExplainAccess", {}), ("RotateRootKey", {}),
            ("ChangeIdentities", {"how": "GetUser", "account": ACCOUNT, "document": '{"UserName": "nobody"}'}), ("SetLinkFaults", {"links": []}),
            ("ChangeIdentities", {"how": "CreateUser", "account": ACCOUNT, "document": json.dumps({"UserName": ADMINISTRATOR})}),
            ("ReadBackup", {"backup": NO_NODE, "id": "{follower}"}), ("ImportSecrets", {}), ("RestoreBackupSecrets", {}), ("UnsealNode", {})]
        for way in WAYS:
            for operation, members in requests:
                self.request(way, self.east, operation, is_read=True, **members)

    def changes(self, way: str) -> None:
        def request(operation: str, **members: Any) -> Any:
            return self.request(way, self.east, operation, **members)
        request("CreateJoinToken", lifetime=60)
        request("CreateConsoleLink")
        request("RaiseLevel")
        request("PromoteNode", id="{follower}")
        request("CompareReplicas", region=WEST, how="heal")
        request("AddRegion", region=THIRD, addresses="{address}")
        self.send("socket", self.east, "AddRegion", region=THIRD, addresses="{address}")  # in case the signed request was refused
        request("RemoveRegion", region=THIRD)
        document = json.dumps({"accounts": {ACCOUNT: {"users": {way: {}}}}})
        request("ApplyIdentities", document=document, how="dry-run")
        request("ApplyIdentities", document=document)
        request("ChangeIdentities", how="CreateAccessKey", account=ACCOUNT, document=json.dumps({"UserName": way}))
        request("EndSessions")
        self.wait_for_rotation()
        request("RunRotation", secret="rotating", account=ACCOUNT)
        started = request("CreateBackup")
        self.values.update(backup=started["backup"], backup_node=started["node"])
        eventually(lambda: self.send(way, self.east, "ReadBackup", backup="{backup}", id="{backup_node}")[1].get("done"), what="the backup")
        request("ReadBackup", backup="{backup}", id="{backup_node}")

    def wait_for_rotation(self) -> None:
        def is_idle() -> bool:
            versions = self.clients[EAST].describe_secret(SecretId="rotating")["VersionIdsToStages"].values()
            return all("AWSCURRENT" in stages or "AWSPENDING" not in stages for stages in versions)
        eventually(is_idle, what="the end of the rotation")

    def replication_backlog(self) -> None:
        self.command("region pause eu-west-1 --config {east}")
        self.clients[EAST].put_secret_value(SecretId="shared", SecretString="second")
        for line in ("replication status --json", "region status --json", "region list --json", "status --json"):
            self.command(line + " --config {east}", is_read=True)
        for way in WAYS:
            self.request(way, self.east, "ListReplicas", is_read=True)
            self.request(way, self.east, "ResumeRegion", region=WEST)
            self.request(way, self.east, "PauseRegion", region=WEST)
        self.command("region resume eu-west-1 --config {east}")
        wait_in_sync(self.clients[EAST], "shared", [WEST])

    def identity_commands(self) -> None:
        (self.cluster.folder / "policy.json").write_text(json.dumps(POLICY))
        (self.cluster.folder / "trust.json").write_text(json.dumps(TRUST))
        (self.cluster.folder / "identities.json").write_text(json.dumps({"accounts": {ACCOUNT: {"users": {"applied": {}}}}}))
        self.command("user create bob --path /staff/ --config {east}")
        key = self.command("access-key create --user bob --json --config {east}")
        self.values["key"] = key.get("AccessKey", key)["AccessKeyId"]
        for line in lines("""
                apply identities.json --dry-run --json | apply identities.json --json | apply absent.json | user create bob | group create staff
                group add staff --user bob | role create reader --trust trust.json | policy create all --document policy.json
                policy attach all --user bob | user list --json | group list --json | role list --json | policy list --json
                access-key list --user bob --json | user show bob | group show staff | role show reader | policy show all | policy attach all
                policy detach all --user bob | group remove staff --user bob | access-key deactivate {key} | access-key activate {key}
                access-key delete {key} | access-key create --user bob --env | policy delete all | role delete reader | group delete staff
                user delete applied | user delete nobody | account create 210987654321 --name second | account list --json
                account delete 210987654321 | key end-sessions"""):
            self.command(line + " --config {east}")

    def data_commands(self) -> None:
        files = {"a.env": "FROM_ENV=value\n", "a.json": '{"from-json": "value"}', "a.csv": "name,value\nfrom-csv,value\n",
                 "changed.env": "FROM_ENV=other\n",
                 "a.yaml": "apiVersion: v1\nkind: Secret\nmetadata:\n  name: from-yaml\nstringData:\n  key: value\n"}
        for name, text in files.items():
            (self.cluster.folder / name).write_text(text)
        backups.make_recovery_key(self.cluster.folder)
        self.values["west_url"] = self.cluster.endpoint(self.west)
        self.clients[WEST].create_secret(Name="from-aws", SecretString="value")
        self.wait_for_rotation()
        for line in lines("""
                import env a.env --dry-run --json | import env a.env --json | import env a.env --dry-run | import env changed.env --json
                import env changed.env --replace --json | import json a.json --json | import csv a.csv --json | import kubernetes a.yaml --json
                import env absent.env | import aws from-aws --from {west_url} --region eu-west-1 --json | export secrets
                export secrets from-json --out sealed --public-key recovery.pub | import file sealed --private-key recovery.pem --json
                export secrets from-csv --to {west_url} --region eu-west-1 | export secrets from-json --as plain-env
                rotation run rotating --wait | backup create --json | console | node token | node raise-level
                invite 127.0.0.1 --ca-key data/ca.key | region diff us-east-1 eu-west-1 --heal --remove-orphans --json
                region add ap-south-1 --address {address} --ca-sha256 no-digest"""):
            self.command(line + " --config {east}")
        backups.wait_safe(self.cluster, EAST)
        backups.copy_target(self.cluster.folder / f"backups-{EAST}", self.cluster.folder / "earlier")
        self.clients[EAST].put_secret_value(SecretId="from-json", SecretString="changed")
        for line in ("from-json --dry-run --json", "from-json --json", "from-json --dry-run", "absent --json"):
            self.command(f"backup restore-secret {line} --from earlier --config {{east}}")

    def commands_of_0_3(self) -> None:
        self.command("failover-group create apps --prefix app/ --regions us-east-1,eu-west-1 --json --config {east}")
        self.command("secret put app/db --json --endpoint {east_url} --region us-east-1", text="value")
        wait_in_sync(self.clients[EAST], "app/db", [WEST])
        for line in lines("get app/db --json | get app/db | get absent | list app/ --json | show app/db --json | history app/db --json"):
            self.command(f"secret {line} --endpoint {{east_url}} --region us-east-1")
        for line in lines("""
                failover-group list | failover-group show apps | failover-group show absent | failover-group test apps
                failover-group conflicts apps | switchover --to eu-west-1 --dry-run | invitation list | overwritten list | machine list
                resource-policy lockouts | access check user/ann secretsmanager:GetSecretValue app/db"""):
            self.command(line + " --json --config {east}", is_read=True)
        self.command("secret delete app/db --json --endpoint {east_url} --region us-east-1")
        for line in ("switchover --to eu-west-1", "switchover --to us-east-1", "failover-group delete apps"):
            self.command(line + " --json --config {east}")

    def commands_of_0_4(self) -> None:
        for text in ("first", "second"):
            self.run("secret put team/db --config {east}", text=text)
        self.command("whoami --json --endpoint {east_url} --region us-east-1")
        for line in lines("""
                whoami | secret rollback team/db --yes | secret rollback absent --yes | secret list --at-risk
                user create carol --secret team/* --write | user create carol --secret team/* --if-missing
                access grant --secret shared --user carol | access grant --secret shared --user nobody | access revoke --secret shared --user carol
                rotation disable rotating | rotation enable rotating --days 30 --now no | rotation enable absent --days 30
                config set api.forward=true --dry-run | config set api.forward=true | config set api.forward=true --region eu-west-1
                config set no.such=setting | config list | config show --all | config unset api.forward
                config unset api.forward --region eu-west-1 | authority add ca.crt | authority list | authority remove absent
                region lost-identities | region lost-identities --acknowledge | region accept-state | region retire eu-west-1"""):
            self.command(line + " --json --config {east}")
        self.command("certificate install api.crt api.key --dry-run --config {east}")
        self.protect()
        self.undo()
        self.rekey()

    def protect(self) -> None:
        """The account is a new one, because the promotions have left different secrets of one name in the first."""
        self.run(f"account create {TENANT} --name tenant --config {{east}}")
        self.run(f"import json a.json --account {TENANT} --config {{east}}")
        for options in ("--dry-run", "--yes", "--dry-run"):
            self.command(f"protect --account {TENANT} {options} --json --config {{east}}")
        self.values["group"] = self.command("failover-group list --json --config {east}")["groups"][0]["name"]
        requests: list[tuple[str, dict[str, Any]]] = [
            ("ListLockedKeys", {}), ("ListNameReaders", {"group": "{group}", "name": WEST}), ("ListRegionalKeys", {"account": ACCOUNT, "all": True}),
            ("ListRegionalSecrets", {"account": ACCOUNT}), ("ListEndpoints", {}),
            ("ListAccessGains", {"account": ACCOUNT, "group": "planned", "regions": f"{EAST},{WEST}"}),
            ("ChangeSettings", {"scope": WEST, "document": '{"api.forward": "true"}'}), ("ListSettings", {}),
            ("ChangeSettings", {"scope": WEST, "document": '{"api.forward": null}'}), ("AcknowledgeLostIdentities", {"how": "dry-run"})]
        for operation, members in requests:
            self.request("signed", self.east, operation, is_read=operation.startswith("List"), **members)
        self.command("failover-group delete {group} --json --config {east}")

    def undo(self) -> None:
        self.run("user create dave --config {east}")
        moment = int(time.time()) + 1
        self.values["moment"] = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(moment))
        eventually(lambda: time.time() > moment + 1, what="the end of that second")
        self.run("user delete dave --config {east}")
        backups.wait_safe(self.cluster, EAST)

        def compare() -> tuple[set[str], Any] | None:
            status, response = self.send("signed", self.east, "ListChangesSince", at_ms=moment * 1000)
            return ({f"status={status}"} | shape(response), response) if response.get("done") else None
        self.observe("signed ListChangesSince {moment}", lambda: eventually(compare, every=0.2, what="the comparison"), is_read=False)
        for options in ("--dry-run", "--yes", "--dry-run"):
            self.command(f"backup undo user/dave --at {{moment}} {options} --json --config {{east}}")

    def rekey(self) -> None:
        """No node is shut out, because the later steps need them all."""
        eventually(lambda: self.run("rekey leaked --dry-run --config {east}").returncode == 0, 60, 0.5, "the certificates on record")
        self.values["stolen"] = self.cluster.node_id(next(node for node in self.cluster.nodes_of(EAST) if node != self.east))
        for line in lines("""
                list | stolen {stolen} --dry-run | stolen absent | authority --dry-run | leaked --dry-run | leaked --keep-authority | continue
                files | list | accept | secrets | secrets --force | accept | accept --undo"""):
            self.command(f"rekey {line} --json --config {{east}}")

    def promote(self, way: str) -> None:
        """EAST stays up, so the promotion is forced. Each way has its own secrets."""
        kept, deleted, returned = (f"{way}-{name}" for name in ("kept", "deleted", "returned"))
        self.replicate(kept, deleted, returned)
        if way == "command":
            for options in ("--dry-run --json", "--json", "--force --at-once --json"):
                self.command(f"region promote us-east-1 {options} --config {{west}}", is_read="dry-run" in options)
        else:
            self.request(way, self.west, "ListLostSecrets", is_read=True, region=EAST)
            self.request(way, self.west, "PromoteRegion", region=EAST)
            self.request(way, self.west, "PromoteRegion", region=EAST, force=True)
        eventually(lambda: {kept, deleted, returned} <= {row["name"] for row in self.send("socket", self.east, "ListStaleSecrets")[1]["secrets"]},
                   what="the notices of the promotion")
        if way == "command":
            for options in ("", f"--keep {kept}", f"--delete {deleted}", "--keep absent", "--send-all"):
                self.command(f"region rejoin {options} --json --config {{east}}", is_read=not options)
            for options in ("", f"--overwrite {returned}"):
                self.command(f"region return us-east-1 {options} --json --config {{west}}", is_read=not options)
            return
        stale = self.request(way, self.east, "ListStaleSecrets", is_read=True)["secrets"]
        ids = {row["name"]: f"{ACCOUNT}:{row['name']}-{row['suffix']}" for row in stale}
        self.values.update(kept=ids[kept], deleted=ids[deleted], returned=ids[returned])
        self.request(way, self.east, "KeepStaleSecrets", secrets="{kept}")
        self.request(way, self.east, "DeleteStaleSecrets", secrets="{deleted}")
        self.request(way, self.east, "OverwriteLostChanges", region=WEST, secrets="{kept}")
        self.request(way, self.west, "ListPromotedSecrets", is_read=True, region=EAST)
        self.request(way, self.west, "ReturnSecrets", region=EAST, secrets="{returned}")

    def root_key_and_nodes(self) -> None:
        root_key = self.cluster.data / EAST / "root.key"
        self.values["root_key"] = root_key.read_text().split()[-1]
        for way in WAYS:
            self.request(way, self.east, "SealNode")
            self.request("socket", self.east, "UnsealNode", typed="{root_key}")
        self.command("key seal --json --config {east}")
        self.command("status --json --config {east}", is_read=True)
        self.command("health --config {east}", is_read=True)
        self.command("key unseal --config {east}", text=self.values["root_key"] + "\n")
        self.cluster.wait_ready(EAST)
        self.run(f"key next --file {root_key}")
        self.command("key rotate-root --json --config {east}")
        for way in WAYS:
            self.request(way, self.west, "TransferLeadership")
            self.cluster.wait_ready(WEST)
        self.command("node transfer --config {west}")
        self.cluster.wait_ready(WEST)
        removed = next(node for node in self.cluster.followers(WEST) if node != self.west)
        self.values["removed"] = self.cluster.node_id(removed)
        self.cluster.stop(removed)
        self.request("socket", self.west, "RemoveNode", id="{removed}")
        self.command("region remove us-east-1 --force --config {west}")

    def restore(self) -> None:
        self.note_audit_records()
        backups.burn(self.cluster, EAST)
        self.command("node status --config {east}")
        self.command("status --endpoint {east_url}")
        self.command("backup restore --from earlier --json --config {east}")


def run(expected: Surface) -> Surface:
    """Returns the surface of the program that REDOUBT_BINARY names. `expected` only tells how long a read is worth repeating."""
    rotating = Region(3, others=[WEST])
    (rotating.cluster.folder / f"backups-{EAST}").mkdir()
    backups.configure(rotating.cluster, EAST, target=rotating.cluster.folder / f"backups-{EAST}")
    with rotating:
        scenario = Scenario(rotating, expected)
        scenario.note_documented_members()
        scenario.reads()
        for way in WAYS:
            scenario.changes(way)
        scenario.replication_backlog()
        scenario.identity_commands()
        scenario.data_commands()
        for way in (*WAYS, "command"):
            scenario.promote(way)
        scenario.commands_of_0_3()
        scenario.commands_of_0_4()
        scenario.root_key_and_nodes()
        scenario.restore()
        return scenario.surface
