"""Runs commands and sends requests, and notes the facts that programs can rely on (see surface.py). The wording of messages is not noted."""
import json
import os
import re
import shlex
import subprocess
import time
from collections.abc import Callable
from typing import Any

from administrator import ask, ask_socket, records
from cluster import BINARY, WAIT_SECONDS, Cluster, eventually

Surface = dict[str, set[str]]
TYPES = {dict: "object", list: "list", str: "string", bool: "boolean", int: "number", float: "number", type(None): "null"}
# Programs compare the values of these members, so a value that is a single word is a fact.
WORDS = {"__type", "error", "errorCode", "eventType", "kind", "outcome", "result", "state", "status", "Status", "type"}
ADMINISTRATOR = "ann"  # the user who signs requests
# The socket's route for each operation of 0.2.0.
ROUTES = {
    "ReadStatus": "GET /v1/overview", "ReadNode": "GET /v1/status", "ListNodes": "GET /v1/members", "PromoteNode": "POST /v1/members/promote",
    "RemoveNode": "POST /v1/members/remove", "TransferLeadership": "POST /v1/members/transfer", "RaiseLevel": "POST /v1/level/raise",
    "CreateJoinToken": "POST /v1/tokens", "ReadRootKeys": "GET /v1/key/status", "UnsealNode": "POST /v1/key/unseal",
    "SealNode": "POST /v1/key/seal", "RotateRootKey": "POST /v1/key/rotate", "ReadBackupStatus": "GET /v1/backup/status",
    "CreateBackup": "POST /v1/backup/create", "ReadBackup": "POST /v1/backup/job", "RestoreBackupSecrets": "POST /v1/backup/secrets",
    "ImportSecrets": "POST /v1/secrets/import", "CreateConsoleLink": "POST /v1/console/link", "InjectFault": "POST /v1/dev/fault",
    "ExplainAccess": "POST /v1/access/explain", "LookupEvents": "POST /v1/audit/events", "ReadReplication": "POST /v1/replication/regions",
    "ListReplicas": "POST /v1/replication/links", "ListRotations": "POST /v1/rotation/status", "RunRotation": "POST /v1/rotation/run",
    "ListRegions": "GET /v1/regions", "AddRegion": "POST /v1/regions/add", "PauseRegion": "POST /v1/regions/pause",
    "ResumeRegion": "POST /v1/regions/resume", "ReadRegionTies": "POST /v1/regions/ties", "RemoveRegion": "POST /v1/regions/remove",
    "CompareReplicas": "POST /v1/regions/compare", "CompareReplicasHere": "POST /v1/regions/compared", "ListLostSecrets": "POST /v1/lost/list",
    "PromoteRegion": "POST /v1/lost/promote", "ListStaleSecrets": "POST /v1/stale/list", "ListLostChanges": "POST /v1/stale/changes",
    "KeepStaleSecrets": "POST /v1/stale/keep", "DeleteStaleSecrets": "POST /v1/stale/delete", "OverwriteLostChanges": "POST /v1/stale/send",
    "ReadPromotionNotices": "POST /v1/stale/heard", "ListPromotedSecrets": "POST /v1/return/list", "ReturnSecrets": "POST /v1/return/send",
    "ApplyIdentities": "POST /v1/identities/apply", "ExportIdentities": "POST /v1/identities/export",
    "ChangeIdentities": "POST /v1/identities/call", "EndSessions": "POST /v1/identities/end-sessions", "SetLinkFaults": "POST /v1/faults",
    "NoSuchOperation": "POST /v1/no/such/path"}


def shape(value: Any, path: str = "") -> set[str]:
    facts = {f"{path}:{TYPES[type(value)]}"}
    if isinstance(value, dict):
        facts = facts.union(*(shape(member, f"{path}.{name.replace(' ', '_')}") for name, member in value.items()))
    elif isinstance(value, list):
        facts = facts.union(*(shape(item, f"{path}[]") for item in value))
    elif isinstance(value, str) and path.rpartition(".")[2] in WORDS and re.fullmatch(r"[\w.#-]+", value):
        facts.add(f"{path}={value}")
    return facts


def documents(text: str) -> list[Any]:
    """Returns the JSON in a command's output, which is one document or one for each line. Other output yields nothing."""
    for parts in ([text], text.splitlines()):
        try:
            return [document for document in map(json.loads, parts) if isinstance(document, (dict, list))]
        except ValueError:
            pass
    return []


class Observer:
    """`{name}` in a command line or a request member stands for `values[name]`, so a subject is the same in every run."""

    def __init__(self, cluster: Cluster, expected: Surface) -> None:
        self.cluster, self.expected = cluster, expected
        self.surface: Surface = {}
        self.values: dict[str, str] = {}
        self.key = (cluster.access_key, cluster.secret_key)
        self.seconds_left = WAIT_SECONDS  # for all repeated reads together, so that a test with many differences ends soon

    def observe(self, subject: str, action: Callable[[], tuple[set[str], Any]], is_read: bool) -> Any:
        """A read is repeated while an expected fact is absent, because the server may still be working towards that state."""
        while subject in self.surface:
            subject += " (again)"
        facts, result = action()
        deadline = time.monotonic() + min(self.seconds_left, WAIT_SECONDS / 3)
        while is_read and not self.expected.get(subject, set()) <= facts and (started := time.monotonic()) < deadline:
            time.sleep(0.1)
            more, result = action()
            facts |= more
            self.seconds_left -= time.monotonic() - started
        self.surface[subject] = facts
        return result

    def fill(self, text: str) -> str:
        return re.sub(r"\{(\w+)\}", lambda match: self.values[match[1]], text)

    def run(self, line: str, text: str = "") -> subprocess.CompletedProcess[str]:
        """Runs a command line without noting anything. `text` is its standard input."""
        environment = {name: value for name, value in self.cluster.environment().items() if not name.startswith("REDOUBT_")}
        environment.update(AWS_ACCESS_KEY_ID=self.key[0], AWS_SECRET_ACCESS_KEY=self.key[1], REDOUBT_CONFIG=os.devnull + "/absent")
        return subprocess.run([BINARY, *map(self.fill, shlex.split(line))], input=text, text=True, capture_output=True, cwd=self.cluster.folder,
                              env=environment, timeout=120, check=False)

    def command(self, line: str, text: str = "", is_read: bool = False) -> Any:
        """Notes the exit code and the shape of the output. Returns the output's first JSON document, or else its text."""
        def action() -> tuple[set[str], Any]:
            done = self.run(line, text)
            if done.returncode != 0:
                print(f"redoubt {line}: exit {done.returncode}: {done.stderr.strip()[:300]}")
            found = documents(done.stdout)
            return {f"exit={done.returncode}"}.union(*map(shape, found)), found[0] if found else done.stdout
        return self.observe(" ".join(["redoubt", *line.split()]), action, is_read)

    def send(self, way: str, node: str, operation: str, **members: Any) -> tuple[int, Any]:
        """Sends a request without noting anything. `way` is "socket" or "signed"."""
        members = {name: self.fill(value) if isinstance(value, str) else value for name, value in members.items()}
        if way == "signed":
            return ask(self.cluster.endpoint(node), operation, self.key, self.cluster.region_of(node), **members)
        method, path = ROUTES[operation].split()
        return ask_socket(self.cluster, node, method, path, "operator", **members)

    def request(self, way: str, node: str, operation: str, is_read: bool = False, **members: Any) -> Any:
        """Notes the status and the shape of the response, and returns the response."""
        def available() -> tuple[int, Any] | None:
            status, response = self.send(way, node, operation, **members)
            return None if status == 503 else (status, response)  # an earlier change may have caused an election

        def action() -> tuple[set[str], Any]:
            status, response = eventually(available, what=f"a response to {operation}")
            if status != 200:
                print(f"{way} {operation} {members}: {status} {response}")
            return {f"status={status}"} | shape(response), response
        return self.observe(f"{ROUTES[operation] if way == 'socket' else 'signed ' + operation} {json.dumps(members)}", action, is_read)

    def note_documented_members(self) -> None:
        """The program's reference of the operations also lists the members that the scenario does not bring about."""
        for section in self.run("operations --administration").stdout.split("\n### ")[1:]:
            request, _, reply = section.partition("| reply |")
            self.surface[f"members of {section.split()[0]}"] = {
                f"{side}.{name}" for side, table in (("request", request), ("reply", reply)) for name in re.findall(r"^\| `(.+?)` \|", table, re.M)}

    def note_audit_records(self) -> None:
        """Notes the records that the socket's callers and the administrator have left."""
        for record in records(self.cluster):
            caller = record["userIdentity"]
            way = "socket" if caller.get("principalId", "").startswith("uid ") else "signed"
            if way == "socket" or caller.get("userName") == ADMINISTRATOR:
                record["chain"].pop("signature", None)  # timing decides which records are signed
                details = {name: record.pop(name) for name in ("requestParameters", "responseElements", "errorCode", "resources") if record.get(name)}
                self.surface.setdefault(f"audit {way} {record['eventSource']} {record['eventName']}", set()).update(shape(details))
                self.surface.setdefault(f"audit {way}", set()).update(shape(record))
