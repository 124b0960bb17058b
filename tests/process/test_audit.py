"""The audit trail of real servers: every call is in it, no value is, and it holds together after everything that can happen to its sinks and
its server: a full disk, a disk or a collector that hangs, files that are deleted, moved or cut, restarts and kills."""
import concurrent.futures
import http.server
import json
import os
import signal
import subprocess
import threading

import botocore.exceptions
import pytest

from clock import preloaded
from cluster import BINARY, Cluster, eventually
from machine import lacks
from timing import within
from wire import call

REGION = "us-east-1"
CANARY = "canary-7f3a9c51e0"
SETTINGS = "\n[audit]\n"


@pytest.fixture
def one():
    with Cluster([REGION]) as cluster:
        yield cluster


def configure(cluster, node=REGION, **settings):
    with open(cluster.config(node), "a") as config:
        config.write(SETTINGS + "".join(f"{key} = {value}\n" for key, value in settings.items()))


def audit(cluster, verb, *arguments, node=REGION, fails=False):
    """`redoubt audit VERB` with the configuration of a node; what it printed."""
    done = subprocess.run([BINARY, "audit", verb, "--config", str(cluster.config(node)), *arguments], text=True, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, timeout=60)
    assert (done.returncode != 0) == fails, f"audit {verb}: {done.returncode}\n{done.stdout}"
    return done.stdout


def events(cluster, *terms, node=REGION):
    return [json.loads(line) for line in audit(cluster, "search", *terms, node=node).split("\n") if line]


def folder(cluster, node=REGION):
    return cluster.node_data(node) / "audit"


def refused(method, *arguments, **named):
    with pytest.raises(botocore.exceptions.ClientError) as caught:
        method(*arguments, **named)
    return caught.value.response["Error"]["Code"], caught.value.response["ResponseMetadata"]["HTTPStatusCode"]


def test_every_call_and_no_value(one):
    one.start()
    client = one.client(REGION)
    arn = client.create_secret(Name="app/db", SecretString=CANARY, Description='a\nb"}')["ARN"]
    client.put_secret_value(SecretId="app/db", SecretBinary=CANARY.encode())
    client.get_secret_value(SecretId="app/db")
    assert call(one, "BatchGetSecretValue", {"SecretIdList": ["app/db"]}).status == 200
    assert refused(client.get_secret_value, SecretId="app/none")[0] == "ResourceNotFoundException"
    assert refused(client.create_secret, Name="bad name!", SecretString=CANARY)[0] == "ValidationException"
    assert refused(one.client(REGION, secret_key=CANARY).get_secret_value, SecretId="app/db")[0] == "InvalidSignatureException"
    assert refused(one.client(REGION, access_key="AKIANOBODY").list_secrets)[0] == "UnrecognizedClientException"
    password = client.get_random_password()["RandomPassword"]
    client.delete_secret(SecretId="app/db", ForceDeleteWithoutRecovery=True)

    shown = [(event["eventName"], event.get("errorCode")) for event in events(one) if event["eventSource"] != "audit.redoubt"]
    assert shown == [
        ("CreateSecret", None), ("PutSecretValue", None), ("GetSecretValue", None), ("BatchGetSecretValue", None), ("GetSecretValue", None),
        ("GetSecretValue", "ResourceNotFoundException"), ("CreateSecret", "ValidationException"),
        ("GetSecretValue", "InvalidSignatureException"), ("ListSecrets", "UnrecognizedClientException"), ("GetRandomPassword", None),
        ("DeleteSecret", None), ("EndSecretVersionDelete", None)]
    created = events(one, "--event", "CreateSecret", "--secret", "app/db")[0]
    assert created["requestParameters"]["description"] == 'a\nb"}'
    assert created["responseElements"]["arn"] == arn and created["userIdentity"]["accessKeyId"] == one.access_key
    assert created["sourceIPAddress"] == "127.0.0.1" and created["userAgent"].startswith("Boto3/") and created["readOnly"] is False
    assert len(events(one, "--secret", arn, "--event", "GetSecretValue")) == 2
    assert [event["userIdentity"] for event in events(one, "--error", "UnrecognizedClientException")] == \
        [{"type": "Unknown", "accessKeyId": "AKIANOBODY"}]
    written = b"".join(path.read_bytes() for path in folder(one).iterdir())
    assert CANARY.encode() not in written and json.dumps(password)[1:-1].encode() not in written
    assert "nothing is wrong" in audit(one, "verify")


def test_goes_on_after_kills(one):
    """No call that was answered is missing, whenever the process ended."""
    answered = []
    for _ in range(4):
        one.start()
        client = one.client(REGION)

        def load(client=client):
            try:
                while True:
                    answered.append(client.get_random_password()["ResponseMetadata"]["RequestId"])
            except (botocore.exceptions.BotoCoreError, botocore.exceptions.ClientError):
                pass
        threads = [threading.Thread(target=load) for _ in range(4)]
        before = len(answered)
        for thread in threads:
            thread.start()
        eventually(lambda before=before: len(answered) > before + 50, what="calls")
        one.kill(REGION, signal.SIGKILL)
        for thread in threads:
            thread.join()
    one.start()
    assert "nothing is wrong" in audit(one, "verify")
    assert set(answered) <= {event.get("requestID") for event in events(one, "--event", "GetRandomPassword")}
    assert len(events(one, "--event", "AuditTrailStarted")) == 5


def test_files_that_vanish(one):
    one.start()
    client = one.client(REGION)
    path = folder(one) / "events.log"
    client.list_secrets()
    path.unlink()
    client.get_random_password()
    assert [event["eventName"] for event in events(one)][0] == "GetRandomPassword"
    eventually(lambda: events(one, "--event", "AuditFileLost"), what="a record of it")
    assert "nothing is wrong" in audit(one, "verify")

    # As logrotate does it.
    path.rename(folder(one) / "events.log.1")
    one.processes[REGION].send_signal(signal.SIGHUP)
    client.list_secrets()
    assert path.exists() and "nothing is wrong" in audit(one, "verify")


def test_tampering_is_found(one):
    one.start()
    client = one.client(REGION)
    for i in range(9):
        client.create_secret(Name=f"s/{i}", SecretString=CANARY)
    key = audit(one, "key").strip()
    one.stop(REGION)
    path = folder(one) / "events.log"
    lines = path.read_text().splitlines(keepends=True)
    assert len(lines) == 10

    def verify(changed, *expected):
        path.write_text("".join(changed))
        said = audit(one, "verify", fails=bool(expected))
        assert all(text in said for text in expected), said
        done = subprocess.run([BINARY, "audit", "verify", str(path), "--key", key], stdout=subprocess.PIPE, text=True, timeout=60)
        return done.stdout
    verify([line.replace("s/4", "s/x") for line in lines], "record 6 was changed")
    verify(lines[:5] + lines[6:], "record 6 is missing")
    result = json.loads(audit(one, "verify", "--json", fails=True))
    assert (result["records"], result["first"], result["last"], result["not_delivered"]) == (9, 1, 10, [])
    assert "record 6" in result["findings"][0]["error"] and json.loads(audit(one, "key", "--json")) == {"key": key}
    verify(lines[:5] + [lines[6], lines[5]] + lines[7:], "record 6 is out of order: it follows record 7")
    assert "nothing is wrong" in verify(lines[:8], "the end is cut off: record 8 is the last one in the trail, but 10 were written")
    verify(lines)


def test_another_key(one):
    """docs/security.md, "Replace every key": the trail begins anew, and the former one is still verified by the key that was noted."""
    one.start()
    one.client(REGION).create_secret(Name="a", SecretString=CANARY)
    noted = audit(one, "key").strip()
    one.stop(REGION)
    kept = folder(one).rename(one.folder / "kept")
    one.start()
    one.client(REGION).get_secret_value(SecretId="a")
    assert audit(one, "key").strip() != noted
    assert [event["eventName"] for event in events(one, "--secret", "a")] == ["GetSecretValue"]
    audit(one, "verify")
    for key, status in ((noted, 0), (audit(one, "key").strip(), 1)):
        done = subprocess.run([BINARY, "audit", "verify", str(kept / "events.log"), "--key", key], stdout=subprocess.PIPE, text=True, timeout=60)
        assert done.returncode == status, done.stdout


def test_full_disk(one):
    """What cannot be recorded is not done; when there is room again everything goes on, and the trail is whole."""
    small = one.folder / "small"
    small.mkdir()
    done = subprocess.run(["mount", "-t", "tmpfs", "-o", "size=1m", "tmpfs", str(small)], stderr=subprocess.PIPE, text=True)
    if done.returncode != 0:
        lacks(f"mounts: {done.stderr}")
    try:
        configure(one, file=small / "events.log")
        one.start()
        client = one.client(REGION)
        client.create_secret(Name="before", SecretString=CANARY)
        with open(small / "ballast", "wb", buffering=0) as ballast:
            with pytest.raises(OSError):
                while True:
                    ballast.write(b"x" * 4096)

        def fails():
            try:
                client.get_secret_value(SecretId="before")  # what is left of the last page is filled first
                return False
            except botocore.exceptions.ClientError as error:
                return error.response["ResponseMetadata"]["HTTPStatusCode"] == 503
        eventually(fails, what="a refusal")
        assert refused(client.create_secret, Name="meanwhile", SecretString=CANARY) == ("ServiceUnavailable", 503)
        assert one.metric(REGION, "redoubt_audit_unrecorded_requests_total") >= 2
        (small / "ballast").unlink()

        def works():
            try:
                return client.list_secrets()["SecretList"]
            except botocore.exceptions.ClientError:
                return None
        assert [row["Name"] for row in eventually(works, what="service")] == ["before"]
        assert "nothing is wrong" in audit(one, "verify")
        assert events(one, "--event", "AuditSinkRecovered")
        one.stop(REGION)
    finally:
        subprocess.run(["umount", "-l", str(small)], check=True)


def test_hung_disk(one):
    """The worker that writes its records itself hangs with the disk. Its clients get their 503 in time, and no value goes out."""
    disk, hang_seconds = one.folder / "disk", 8
    one.start(env=preloaded(os.environ["REDOUBT_SLOW_DISK_LIBRARY"], SLOW_DISK=str(disk)))
    clients = [one.client(REGION) for _ in range(6)]
    clients[0].create_secret(Name="s", SecretString=CANARY)
    for client in clients:  # each has a connection, some at each worker
        client.get_secret_value(SecretId="s")
    disk.write_text(f"0 {hang_seconds * 1000}")
    with within(hang_seconds - 1, "the refusals"):
        with concurrent.futures.ThreadPoolExecutor(len(clients)) as pool:
            answers = list(pool.map(lambda client: refused(client.get_secret_value, SecretId="s"), clients))
    assert answers == [("ServiceUnavailable", 503)] * len(clients)
    disk.unlink()
    eventually(lambda: call(one, "GetSecretValue", {"SecretId": "s"}).status == 200, every=0.2, what="service")
    assert [client.get_secret_value(SecretId="s")["SecretString"] for client in clients] == [CANARY] * len(clients)
    assert "nothing is wrong" in audit(one, "verify")


class Collector:
    """A web server that keeps what it is sent, and can hang."""

    def __init__(self):
        self.lines, self.may_answer = [], threading.Event()
        collector = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                body = self.rfile.read(int(self.headers["Content-Length"]))
                if not collector.may_answer.wait(60):
                    return
                collector.lines += body.decode().splitlines(keepends=True)
                self.send_response(204)
                self.end_headers()

            def log_message(self, *arguments):
                pass
        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.server.daemon_threads = True
        threading.Thread(target=self.server.serve_forever, daemon=True).start()
        self.url = f"http://127.0.0.1:{self.server.server_port}/audit"


@pytest.fixture
def collector():
    collector = Collector()
    yield collector
    collector.may_answer.set()
    collector.server.shutdown()


def test_hung_collector(one, collector):
    """It holds up nobody, and gets everything when it answers again."""
    configure(one, http=collector.url)
    one.start()
    client = one.client(REGION)
    for _ in range(50):
        client.get_random_password()
    assert not collector.lines
    eventually(lambda: one.metric(REGION, 'redoubt_audit_sink_failures_total{sink="http"}'), what="a failure that is counted")
    client.list_secrets()
    collector.may_answer.set()
    eventually(lambda: any('"ListSecrets"' in line for line in collector.lines), what="the records")
    copy = one.folder / "copy"
    key = audit(one, "key").strip()

    def is_whole():
        copy.write_text("".join(collector.lines))
        done = subprocess.run([BINARY, "audit", "verify", str(copy), "--key", key, "--sink", "http"], stdout=subprocess.PIPE, text=True,
                              timeout=60)
        return done.returncode == 0 and "nothing is wrong" in done.stdout
    eventually(is_whole, what="a whole copy")
    assert "nothing is wrong" in audit(one, "verify")


def test_hung_collector_alone(one, collector):
    """With nothing else to write to, calls are refused in time instead of waiting."""
    collector.may_answer.set()
    configure(one, to_file="false", http=collector.url)
    one.start()
    client = one.client(REGION)
    client.create_secret(Name="a", SecretString=CANARY)
    collector.may_answer.clear()
    assert refused(client.get_secret_value, SecretId="a") == ("ServiceUnavailable", 503)
    assert refused(client.get_secret_value, SecretId="a") == ("ServiceUnavailable", 503)
    collector.may_answer.set()

    def works():
        try:
            return client.get_secret_value(SecretId="a")["SecretString"] == CANARY
        except botocore.exceptions.ClientError:
            return False
    eventually(works, what="service")
    assert not (folder(one) / "events.log").exists()


def test_one_record_of_the_judge():
    """A write at a node that does not lead is in the leader's trail, with the client's own address and the id that the client saw."""
    with Cluster([REGION], nodes=3) as cluster:
        cluster.start()
        leader = cluster.wait_leader(REGION)
        follower = cluster.followers(REGION)[0]
        answer = cluster.client(REGION, via=follower).create_secret(Name="a", SecretString=CANARY)
        found = {node: events(cluster, "--event", "CreateSecret", node=node) for node in cluster.nodes_of(REGION)}
        assert [node for node in found if found[node]] == [leader]
        assert [event["requestID"] for event in found[leader]] == [answer["ResponseMetadata"]["RequestId"]]
        assert found[leader][0]["sourceIPAddress"] == "127.0.0.1"


def test_leader_without_a_sink():
    """Another node leads when the leader can record nothing, and clients of the others notice a pause at most."""
    with Cluster([REGION], nodes=3) as cluster:
        cluster.start()
        leader = cluster.wait_leader(REGION)
        clients = [cluster.client(REGION, via=node) for node in cluster.followers(REGION)]
        path = folder(cluster, leader) / "events.log"
        path.unlink()
        path.mkdir()
        assert refused(cluster.client(REGION, via=leader).list_secrets) == ("ServiceUnavailable", 503)
        for i, client in enumerate(clients):
            client.create_secret(Name=f"s/{i}", SecretString=CANARY)
        assert cluster.wait_leader(REGION) != leader
        path.rmdir()
        eventually(path.exists, what="a new file")
        eventually(lambda: events(cluster, "--event", "AuditSinkRecovered", node=leader), what="the recovery")
        assert "nothing is wrong" in audit(cluster, "verify", node=leader)
