"""A value that was stored, replicated, read, refused and deleted is found nowhere afterwards: not in the data folders, the logs, or the
memory of the processes, in any of the forms it might have taken."""
import base64
import concurrent.futures
import contextlib
import json
import os
import pathlib
import re
import shutil
import subprocess
import time
import urllib.error
import urllib.parse
import urllib.request
import uuid
from unittest import mock

import pytest
from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials
from botocore.exceptions import BotoCoreError

import databases
import test_run
from backups import backup, burn, configure, make_recovery_key, wait_safe
from cluster import ACCOUNT, BINARY, BIND_NOW, Cluster, eventually, wait_in_sync
from functions import Functions
from runbook import join, new_token, region
from wire import FORM_TYPE, Signer, form, send

pytestmark = pytest.mark.never_repeated("a check of access")

EAST, REPLICAS = "us-east-1", ["us-west-2", "eu-west-1"]
LOG_ENTRIES = 16  # the fewest; a group of one keeps none behind a snapshot


@pytest.fixture(scope="module", autouse=True)
def plain_start():
    """Starts servers without LD_BIND_NOW. They must set that variable themselves, because lazy binding leaves copies of secrets on the stack."""
    with mock.patch.dict(BIND_NOW, clear=True):
        yield


def forms(text):
    raw = text.encode()
    escaped = "".join(f"\\u{ord(c):04x}" for c in text).encode()
    found = {"raw": raw, "hex": raw.hex().encode(), "HEX": raw.hex().upper().encode(), "escaped": escaped,
             "utf-16": text.encode("utf-16-le"), "url": urllib.parse.quote(text, safe="").encode()}
    # Base64 of the value inside a longer text starts at any of three offsets: search the part that does not depend on the ends.
    for offset in range(3):
        encoded = base64.b64encode(b"\0" * offset + raw)
        found[f"base64+{offset}"] = encoded[(4 if offset else 0):-4]
    return found


def memory_of(pid):
    """Everything a core dump would hold, and more: all readable mappings."""
    with open(f"/proc/{pid}/maps") as maps, open(f"/proc/{pid}/mem", "rb", buffering=0) as memory:
        for line in maps:
            match = re.match(r"([0-9a-f]+)-([0-9a-f]+) r", line)
            if not match or "[vvar" in line or "[vsyscall]" in line:
                continue
            start, end = (int(x, 16) for x in match.groups())
            if end - start > 8 << 30:
                continue  # a sanitizer's shadow: bits about memory, never its content
            for at in range(start, end, 1 << 24):
                size = min((1 << 24) + 512, end - at)  # overlap: a value across two pieces is found
                try:
                    memory.seek(at)
                    yield memory.read(size)
                except (OSError, ValueError, OverflowError):
                    continue


def hits(chunks, needles):
    return {kind for chunk in chunks for kind, needle in needles.items() if needle in chunk}


def assert_no_trace_in_memory(cluster, needles, seconds=10):
    """Connections close, and with them goes what the last request left in their buffers."""
    for node, process in cluster.processes.items():
        remains = hits(memory_of(process.pid), needles)
        deadline = time.monotonic() + seconds
        while remains and time.monotonic() < deadline:
            time.sleep(0.5)
            remains = hits(memory_of(process.pid), needles)
        assert not remains, f"memory of {node} holds the canary as {sorted(remains)}"


def assert_no_trace_on_disk(cluster, needles):
    """In data folders and logs, with nobody at work there. Returns the paths that were looked at."""
    looked_at = []
    for path, data in [*files_below(cluster.data), *((cluster.log_path(n), cluster.log_path(n).read_bytes()) for n in cluster.nodes_of())]:
        found = hits([data], needles)
        assert not found, f"{path} holds the canary as {sorted(found)}"
        looked_at.append(path)
    return looked_at


def paths_below(folder):
    """A running server removes folders at any time. Path.rglob() raises when that happens, and os.walk() goes on."""
    return [pathlib.Path(parent, name) for parent, folders, files in os.walk(folder) for name in folders + files]


def files_below(folder):
    for path in paths_below(folder):
        with contextlib.suppress(FileNotFoundError):
            if path.is_file():
                yield path, path.read_bytes()


def test_the_search_finds_what_is_there(tmp_path):
    """The test of the test: a canary that does lie around is found in every form."""
    canary = "canary-" + uuid.uuid4().hex
    for kind, needle in forms(canary).items():
        (tmp_path / "file").write_bytes(b"xx" + needle + b"yy")
        assert kind in hits((data for _, data in files_below(tmp_path)), forms(canary))
    own = canary.encode()  # noqa: F841  keeps it in this process's memory
    assert "raw" in hits(memory_of(os.getpid()), {"raw": canary.encode()})


@pytest.mark.parametrize("build", ["any"])
def test_no_trace(fresh, build):
    fresh.start()
    canary = "canary-" + uuid.uuid4().hex + "-value"
    east = fresh.client("us-east-1")
    east.create_secret(Name="canary/string", SecretString=canary, AddReplicaRegions=[{"Region": r} for r in REPLICAS])
    east.create_secret(Name="canary/binary", SecretBinary=canary.encode(), AddReplicaRegions=[{"Region": r} for r in REPLICAS])
    east.create_secret(Name="canary/json", SecretString='{"password":"' + canary + '"}')
    for name in ("canary/string", "canary/binary"):
        wait_in_sync(east, name, REPLICAS)
    east.put_secret_value(SecretId="canary/string", SecretString="é" + canary)
    wait_in_sync(east, "canary/string", REPLICAS)
    for region in fresh.regions:
        for via in {region, "us-east-1"}:
            assert canary in fresh.client(region, via=via).get_secret_value(SecretId="canary/string")["SecretString"]
            fresh.client(region, via=via).get_secret_value(SecretId="canary/binary")
    # Refusals of every kind with the value in the request.
    with pytest.raises(east.exceptions.ResourceExistsException):
        east.create_secret(Name="canary/string", SecretString=canary)
    with pytest.raises(east.exceptions.InvalidParameterException):
        east.put_secret_value(SecretId="canary/string", SecretString=canary, SecretBinary=canary.encode())
    with pytest.raises(east.exceptions.ClientError):
        east.put_secret_value(SecretId="canary/string", SecretString=canary * 2000)
    with pytest.raises(east.exceptions.ClientError):
        fresh.client("us-east-1", secret_key="wrong").create_secret(Name="canary/no", SecretString=canary)
    with pytest.raises(fresh.client("eu-west-1").exceptions.InvalidParameterException):
        fresh.client("eu-west-1").put_secret_value(SecretId="canary/string", SecretString=canary)
    east.delete_secret(SecretId="canary/json", ForceDeleteWithoutRecovery=True)

    needles = forms(canary)
    assert_no_trace_in_memory(fresh, needles)
    for region in list(fresh.processes):
        fresh.stop(region)
    assert_no_trace_on_disk(fresh, needles)


def use_at(group, node, canary):
    """Written, read and refused through one node, whoever leads."""
    client, name = group.client("us-east-1", via=node, retries=3), f"canary/{node[-1]}"
    client.create_secret(Name=name, SecretString=canary)
    client.put_secret_value(SecretId=name, SecretBinary=canary.encode())
    client.put_secret_value(SecretId=name, SecretString='{"password":"' + canary + '"}')
    assert canary in client.get_secret_value(SecretId=name)["SecretString"]
    with pytest.raises(client.exceptions.ResourceExistsException):
        client.create_secret(Name=name, SecretString=canary)
    with pytest.raises(client.exceptions.ResourceNotFoundException):
        client.put_secret_value(SecretId="canary/none", SecretString=canary)


def begin_with_one(group):
    """The first node alone, the others as machines that are new: a group of one soon has a log that nobody could begin with."""
    first, *others = group.nodes_of()
    for node in group.nodes_of():
        shutil.rmtree(group.node_data(node) / "store")
        group.config(node).write_text(group.config(node).read_text().replace("[raft]\n", f"[raft]\nlog_entries = {LOG_ENTRIES}\n"))
    for node in others:
        shutil.rmtree(group.node_data(node))
        group.node_data(node).mkdir(mode=0o700)
        for name in ("node.crt", "node.key"):
            (group.node_folder(node) / name).unlink()
    group.node_command(first, "bootstrap")
    group.start(first)
    return first, others


def test_no_trace_in_a_group():
    """Nor of what followers took and handed to their leader, of what came to them in the log, and in the files of a snapshot."""
    canary = "canary-" + uuid.uuid4().hex + "-value"
    with region() as group:
        first, others = begin_with_one(group)
        use_at(group, first, canary)
        client = group.client("us-east-1", via=first)
        for i in range(LOG_ENTRIES):
            client.put_secret_value(SecretId=f"canary/{first[-1]}", SecretString=f"{i} {canary}")
        for node in others:
            join(group, node, first, *new_token(group, first))
            group.start(node)
            assert group.metric(node, "redoubt_snapshots_received_total") >= 1
            assert canary in group.client("us-east-1", via=node).get_secret_value(SecretId=f"canary/{first[-1]}")["SecretString"]
            use_at(group, node, canary)
            assert group.metric(node, "redoubt_requests_forwarded_total") > 0
        needles = forms(canary)
        assert_no_trace_in_memory(group, needles)
        group.stop("us-east-1")
        looked_at = assert_no_trace_on_disk(group, needles)
        assert any("checkpoints" in path.parts for path in looked_at), "the files that were fetched are gone"


def test_no_trace_of_what_is_not_json(fresh):
    """The parser words its complaint with the token it stumbled over, when that is short."""
    fresh.start("us-east-1")
    canary = "cnry" + uuid.uuid4().hex[:12]
    for body in ('{"Name": "x", "SecretString" "%s"}', '{"Name": "x", "SecretString": "y" "%s"}', '{"Name": "x", "SecretString": "%s'):
        body = (body % canary).encode()
        request = AWSRequest("POST", fresh.endpoint("us-east-1") + "/", data=body, headers={
            "X-Amz-Target": "secretsmanager.CreateSecret", "Content-Type": "application/x-amz-json-1.1"})
        SigV4Auth(Credentials(fresh.access_key, fresh.secret_key), "secretsmanager", "us-east-1").add_auth(request)
        with pytest.raises(urllib.error.HTTPError) as caught:
            urllib.request.urlopen(urllib.request.Request(request.url, data=body, headers=dict(request.prepare().headers)), timeout=10)
        answer = caught.value.read()
        assert b"SerializationException" in answer and canary.encode() not in answer
        # The answer is on its way before the request is freed.
        pid = fresh.processes["us-east-1"].pid
        eventually(lambda: not hits(memory_of(pid), {"raw": canary.encode()}), 10, every=0.2, what=f"no trace of {body}")


def test_no_trace_of_queries_and_forms(fresh):
    """A value that came as a parameter: in a form body, in a query, in a presigned URL, right and wrong."""
    fresh.start("us-east-1")
    canary = "canary-" + uuid.uuid4().hex + "-value"
    east, signer = fresh.client("us-east-1"), Signer(fresh)
    for i, value in enumerate((canary, "é+ " + canary, canary * 2000)):
        parameters = {"Action": "CreateSecret", "Name": f"canary/{i}", "SecretString": value, "ClientRequestToken": str(uuid.uuid4())}
        body = form(parameters).encode()
        status = 200 if i < 2 else 400
        assert send(fresh, headers=signer.sign(headers={"Content-Type": FORM_TYPE}, body=body), body=body).status == status
        assert send(fresh, headers={"Content-Type": FORM_TYPE}, body=body).status == 400  # nobody signed it
        twice = body + b"&" + form({"SecretString": value}).encode()
        assert send(fresh, headers=signer.sign(headers={"Content-Type": FORM_TYPE}, body=twice), body=twice).status == 400
        if i < 2:
            parameters["Name"] += "/get"
            assert send(fresh, "GET", signer.presign("GET", parameters)).status == 200
            assert send(fresh, "GET", "/?" + form(parameters)).status == 400
            # A value where it does not belong: unreadable as what it should be.
            wrong = form({**parameters, "Tags": "{'" + value + "'", "ClientRequestToken": str(uuid.uuid4())})
            assert send(fresh, "GET", "/?" + wrong, signer.sign("GET", wrong)).code == "SerializationException"
    assert canary in east.get_secret_value(SecretId="canary/1/get")["SecretString"]
    needles, pid = forms(canary), fresh.processes["us-east-1"].pid
    eventually(lambda: not hits(memory_of(pid), needles), 10, every=0.5, what="no trace in memory")
    fresh.stop("us-east-1")
    for path, data in [*files_below(fresh.data), (fresh.log_path("us-east-1"), fresh.log_path("us-east-1").read_bytes())]:
        assert not hits([data], needles), path


def begin_rotation(client, name, value, function, **policy):
    arn = client.create_secret(Name=name, SecretString=json.dumps(value))["ARN"]
    for master, statement in policy.items():
        client.put_resource_policy(SecretId=f"canary/{master}", ResourcePolicy=statement % arn)
    return client.rotate_secret(SecretId=arn, RotationLambdaARN=function, RotationRules={"AutomaticallyAfterDays": 30})["VersionId"]


def test_no_trace_of_rotations():
    """Of passwords that a database's users had, have and would have had, a host that is none, and what a function says when it fails."""
    canary = "canary-" + uuid.uuid4().hex + "-value"
    statement = json.dumps({"Version": "2012-10-17", "Statement": [{
        "Effect": "Allow", "Principal": {"Service": "secretsmanager.amazonaws.com"}, "Action": "secretsmanager:GetSecretValue",
        "Resource": "*", "Condition": {"ArnEquals": {"aws:SourceArn": "%s"}}}]})

    def fails(event, context):
        raise ValueError(canary)
    with Cluster(regions=("us-east-1",)) as one, databases.Postgres() as server, Functions() as functions:
        functions["fails"] = fails
        with open(one.config("us-east-1"), "a", encoding="ascii") as conf:
            conf.write(f"\n[rotation]\nretry = 1\nlambda_endpoint = {functions.url}\n")
        one.start()
        client = one.client("us-east-1")
        server.run(f"CREATE ROLE one LOGIN PASSWORD '{canary}'; CREATE ROLE two LOGIN PASSWORD '{canary}';"
                   f"CREATE ROLE boss SUPERUSER LOGIN PASSWORD '{canary}'")
        client.create_secret(Name="canary/boss", SecretString=json.dumps(server.secret("boss", canary)))
        good = {"one": begin_rotation(client, "one", server.secret("one", canary), "redoubt-single-user"),
                "two": begin_rotation(client, "two", server.secret("two", canary, masterarn="canary/boss"), "redoubt-alternating-users",
                                      boss=statement)}
        bad = {"three": begin_rotation(client, "three", server.secret("nobody", canary), "redoubt-single-user"),
               "four": begin_rotation(client, "four", server.secret("one", canary, host=f"postgres://one:{canary}@db"), "redoubt-single-user"),
               "five": begin_rotation(client, "five", {"password": canary}, "fails")}
        needles = forms(canary)
        for name, token in good.items():
            eventually(lambda name=name, token=token: "AWSCURRENT" in client.describe_secret(SecretId=name)["VersionIdsToStages"][token],
                       30, what=f"the rotation of {name}")
            password = json.loads(client.get_secret_value(SecretId=name)["SecretString"])["password"]
            needles |= {f"{name}, {form}": needle for form, needle in forms(password).items()}
        log = one.log_path("us-east-1")
        eventually(lambda: all(f":secret:{name}-" in log.read_text() for name in bad), 30, what="failures in the log")
        for name in [*good, *bad]:
            client.cancel_rotate_secret(SecretId=name)
        assert_no_trace_in_memory(one, needles)
        one.stop("us-east-1")
        assert_no_trace_on_disk(one, needles)


def dies_at(cluster, point, *words):
    """A command of `redoubt backup` is killed there, and leaves what it had on disk until then."""
    program = os.environ.get("REDOUBT_CRASH_BINARY") or str(pathlib.Path(BINARY).with_name("redoubt_crash"))
    done = subprocess.run([program, "backup", *map(str, words), "--config", str(cluster.config(EAST))], capture_output=True, timeout=120,
                          env={**os.environ, "REDOUBT_CRASHPOINT": point})
    assert done.stderr.endswith(f"crashpoint: {point}\n".encode()), done
    return done.stdout + done.stderr


def use_everything(cluster):
    """One of each thing that an operator or a client gives a name or a text. {what it is: the canary in it}"""
    said = {what: "canary" + uuid.uuid4().hex for what in (
        "value", "binary value", "name", "description", "tag key", "tag value", "version label", "policy of a secret", "alias", "user", "policy")}
    client, kms, iam = cluster.client(EAST), cluster.client(EAST, service="kms"), cluster.client(EAST, service="iam")
    client.create_secret(Name=said["name"], SecretString=said["value"], Description=said["description"],
                         Tags=[{"Key": said["tag key"], "Value": said["tag value"]}])
    client.put_secret_value(SecretId=said["name"], SecretBinary=said["binary value"].encode(), VersionStages=[said["version label"]])
    allow = {"Effect": "Allow", "Action": "secretsmanager:GetSecretValue", "Resource": "*"}
    client.put_resource_policy(SecretId=said["name"], ResourcePolicy=json.dumps({"Version": "2012-10-17", "Statement": [
        {**allow, "Sid": said["policy of a secret"], "Principal": {"AWS": f"arn:aws:iam::{ACCOUNT}:root"}}]}))
    kms.create_alias(AliasName="alias/" + said["alias"], TargetKeyId=kms.create_key()["KeyMetadata"]["KeyId"])
    iam.create_user(UserName=said["user"])
    iam.put_user_policy(UserName=said["user"], PolicyName="own", PolicyDocument=json.dumps({"Version": "2012-10-17", "Statement": [
        {**allow, "Sid": said["policy"]}]}))
    return said


def test_no_trace_in_backups(tmp_path):
    """Nobody who has the target knows so much as a name; nor does a proof or a restore leave a value anywhere, or tell of anything."""
    private, public = make_recovery_key(tmp_path)
    target = tmp_path / "target"
    with Cluster(regions=[EAST]) as one:
        configure(one, EAST, target=target, log_interval_ms=50, recovery_key=public)
        one.config(EAST).write_text(re.sub("log_level = .*", "log_level = debug", one.config(EAST).read_text()))
        one.start()
        one.client(EAST).create_secret(Name="before", SecretString="the first backup")
        wait_safe(one, EAST)
        said = use_everything(one)
        backup(one, EAST, "create")
        one.client(EAST).put_secret_value(SecretId=said["name"], SecretString=said["value"] + ", behind the last backup")
        wait_safe(one, EAST)
        backup(one, EAST, "create", "--to", tmp_path / "full")
        one.stop(EAST)
        outputs = [backup(one, EAST, verb) for verb in ("list", "inspect", "verify")]
        outputs.append(dies_at(one, "BACKUP_RESTORED", "verify").decode())
        scratch = list(files_below(one.node_data(EAST) / "verify"))
        page = next((tmp_path / "full" / EAST / "state").rglob("rows-*"))
        intact = page.read_bytes()
        page.write_bytes(intact[:-1])
        outputs.append(backup(one, EAST, "verify", "--from", tmp_path / "full", fails=True))
        page.write_bytes(intact)
        burn(one, EAST)
        outputs.append(dies_at(one, "RESTORE_BUILT", "restore", "--recovery-key", private).decode())
        scratch += files_below(one.node_data(EAST))
        outputs.append(backup(one, EAST, "restore"))
        log = one.log_path(EAST).read_bytes()
    kinds = {path.relative_to(target / EAST).parts[0] for path, _ in files_below(target)}
    assert {"backups", "state", "log", "keys"} <= kinds and len(list((target / EAST / "state").iterdir())) == 2
    for what, canary in said.items():
        needles = forms(canary)
        for path, data in [*files_below(target), *files_below(tmp_path / "full")]:
            assert not hits([str(path).encode(), data], needles), f"{path} tells the {what}"
        assert not hits([log, *(output.encode() for output in outputs)], needles), f"a log or an output tells the {what}"
        if what in ("value", "binary value"):
            assert not hits((data for _, data in scratch), needles), f"files of a restore have the {what}"
    assert hits((data for _, data in scratch), {"name": said["name"].encode()}), "no store is among the files: theirs have names, and sealed values"


def test_no_keys_of_connections(fresh):
    """A variable that is meant for debugging does not make the process write down the keys of its connections."""
    path = fresh.folder / "tls-keys"
    fresh.start(env={"SSLKEYLOGFILE": str(path)})
    east = fresh.client("us-east-1")
    east.create_secret(Name="keylog", SecretString="v", AddReplicaRegions=[{"Region": r} for r in REPLICAS])
    wait_in_sync(east, "keylog", REPLICAS)
    assert not path.exists()


@pytest.mark.parametrize("options", [[], ["--tls"]])
def test_no_trace_in_the_relay_of_test_mode(options):
    """All requests and answers pass through the process of `redoubt dev --test`."""
    from pytest_redoubt import Redoubt  # Only conftest.py makes the package importable, and helpers import this file without it.

    value = "canary-" + uuid.uuid4().hex
    with Redoubt.launch(regions=[EAST], options=options) as instance:
        client = instance.client(EAST)
        client.create_secret(Name="small", SecretString=value)
        client.create_secret(Name="large", SecretString=value * 1000)
        instance.inject(operation="GetSecretValue", drop="response", count=1)
        with pytest.raises(BotoCoreError):
            client.get_secret_value(SecretId="large")
        for name in ("large", "small"):
            assert value in client.get_secret_value(SecretId=name)["SecretString"]
        instance.pause(EAST)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            held = pool.submit(client.put_secret_value, SecretId="small", SecretString=value)
            eventually(lambda: instance.requests("PutSecretValue"), what="the request's arrival")
            assert "raw" in hits(memory_of(instance.process.pid), forms(value)), "the search must find a request that is in progress"
            instance.resume(EAST)
            held.result()
        client.close()
        eventually(lambda: not hits(memory_of(instance.process.pid), forms(value)), every=0.5, what="the wiping of the value")


def test_core_files_are_off(fresh):
    fresh.start("us-east-1")
    pid = fresh.processes["us-east-1"].pid
    limits = pathlib.Path(f"/proc/{pid}/limits").read_text()
    assert re.search(r"Max core file size\s+0\s+0\s", limits)
    assert pathlib.Path(f"/proc/{pid}/cmdline").read_bytes().split(b"\0")[1] == b"server"


def test_no_function_is_bound_while_it_serves(tmp_path):
    """The loader would leave the vector registers on the stack, with what memcpy has copied last."""
    with Cluster(regions=[EAST], nodes=3) as cluster:
        cluster.start(env={"LD_DEBUG": "bindings", "LD_DEBUG_OUTPUT": str(tmp_path / "bound")})
        follower = cluster.followers(EAST)[0]
        said = tmp_path / f"bound.{cluster.processes[follower].pid}"
        client = cluster.client(EAST, via=follower, retries=3)
        client.create_secret(Name="a", SecretString="a")
        assert client.get_secret_value(SecretId="a")["SecretString"] == "a"
        # What the program asks for by its name, or loads later, is bound with no register saved.
        at_start, _, later = said.read_text().rpartition("transferring control:")
        needed = set(re.findall(r"binding file (\S+\.so\S*) ", at_start))
        assert needed and not [line for line in later.splitlines() if (m := re.search(r"binding file (\S+) ", line)) and m[1] in needed
                               and re.search(r"\[[A-Z]+_[\d.]+\]$", line)]


@test_run.as_root
def test_redoubt_run_keeps_no_former_value(tmp_path):
    with Cluster([test_run.EAST]) as cluster:
        api, env = cluster.start().client(test_run.EAST), test_run.aimed(cluster, test_run.EAST)
        for watch in ([], ["--watch"]):
            first, second = uuid.uuid4().hex, uuid.uuid4().hex
            name = test_run.create(api, {"A": first})
            options = ["--env-from", name, "--file", f"{tmp_path}/file{len(watch)}={name}#A", *watch]
            with test_run.Running(env, *options, script="echo $A $LD_BIND_NOW; read line") as program:
                assert program.line() == first
                if watch:
                    test_run.put(api, name, {"A": second})
                    assert program.line() == second
                eventually(lambda: not hits(memory_of(program.pid), {"head": first[:16].encode(), "tail": first[16:].encode()}))
