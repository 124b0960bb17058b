"""Targets that are strict, unusable or hung: the headers that real buckets demand, `redoubt config check`, and a stop of the server."""
import base64
import contextlib
import hashlib
import http.server
import pathlib
import re
import subprocess
import threading
import time
import urllib.parse

import botocore.auth
import botocore.awsrequest
import botocore.credentials
import pytest

from backups import backup
from cluster import BINARY, Cluster, eventually
from databases import free_port
from settings import edit
from test_backup_targets import ACCESS_DENIED, UNAVAILABLE, Refused, Target, refused, with_mounts
from sickness import frozen, own_file_system
from timing import within

REGION = "us-east-1"
KEY = botocore.credentials.Credentials("AKIASTRICT", "the-strict-bucket's-key")
SSE, SSE_KEY = "x-amz-server-side-encryption", "x-amz-server-side-encryption-aws-kms-key-id"


class StrictHandler(http.server.BaseHTTPRequestHandler):
    """Applies the rules of Object Lock (Content-MD5), of Ceph (Content-Type is signed) and of a bucket policy that demands encryption."""
    protocol_version = "HTTP/1.1"

    def log_message(self, *_):
        pass

    def is_signed(self, body):
        """botocore computes the signature over every header that has to be signed."""
        names = [name for name in self.headers if name.lower().startswith("x-amz-") or name.lower() in ("host", "content-type", "content-md5")]
        request = botocore.awsrequest.AWSRequest(self.command, f"http://{self.headers['Host']}{self.path}", {n: self.headers[n] for n in names}, body)
        request.context["timestamp"] = self.headers["X-Amz-Date"]
        signer = botocore.auth.S3SigV4Auth(KEY, "s3", REGION)
        return self.headers["Authorization"].endswith(signer.signature(signer.string_to_sign(request, signer.canonical_request(request)), request))

    def refusal(self, body):
        encryption = {name: self.headers[name] for name in (SSE, SSE_KEY) if name in self.headers}
        if not self.is_signed(body):
            return 403, "SignatureDoesNotMatch"
        if self.command != "PUT":
            return (400, "InvalidArgument") if encryption else None
        if self.headers["Content-MD5"] != base64.b64encode(hashlib.md5(body).digest()).decode():
            return 400, "InvalidRequest"
        if encryption != self.server.encryption:
            return 403, "AccessDenied"
        return self.server.faults.pop() if self.server.faults else None

    def serve(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        path, objects = urllib.parse.urlsplit(self.path).path, self.server.objects
        self.server.calls.append((self.command, self.headers["Host"], path, time.monotonic()))
        status, answer = 200, b""
        if refusal := self.refusal(body):
            status, answer = refusal[0], f"<Error><Code>{refusal[1]}</Code></Error>".encode()
        elif self.command == "PUT":
            objects[path] = body
        elif self.command == "DELETE":
            del objects[path]
        else:
            answer = b"<ListBucketResult></ListBucketResult>" if path.endswith("/") else objects[path]
        self.send_response(status)
        self.send_header("Content-Length", str(len(answer)))
        self.end_headers()
        self.wfile.write(answer)

    do_GET = do_PUT = do_DELETE = serve


@pytest.fixture
def bucket(tmp_path):
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), StrictHandler) as server:
        server.objects, server.calls, server.faults, server.encryption = {}, [], [], {}
        server.place, server.credentials = f"s3://strict?endpoint=http://127.0.0.1:{server.server_port}", tmp_path / "key"
        server.credentials.write_text(f"[default]\naws_access_key_id = {KEY.access_key}\naws_secret_access_key = {KEY.secret_key}\n")
        server.credentials.chmod(0o600)
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        yield server
        server.shutdown()


@pytest.mark.parametrize("parameters, encryption", [
    ("", {}), ("&sse=AES256", {SSE: "AES256"}), ("&sse=aws:kms:dsse", {SSE: "aws:kms:dsse"}),
    ("&sse_kms_key=arn:aws:kms:us-east-1:111122223333:key/a-1", {SSE: "aws:kms", SSE_KEY: "arn:aws:kms:us-east-1:111122223333:key/a-1"})])
def test_a_strict_bucket_accepts_every_call(bucket, parameters, encryption):
    bucket.encryption = encryption
    with Target(bucket.place + parameters, bucket.credentials) as target:
        target.do("check", f"{REGION}/")
        assert [call[0] for call in bucket.calls] == ["GET", "PUT", "GET", "DELETE"] and not bucket.objects
        bucket.encryption = {SSE: "another"}
        with refused(ACCESS_DENIED, "add sse="):
            target.do("check", f"{REGION}/")


def test_the_bucket_can_be_in_the_host_name(bucket, tmp_path):
    hosts = tmp_path / "hosts"
    hosts.write_text("127.0.0.1 strict.s3.test\n")
    place = f"s3://strict/a?addressing=virtual&endpoint=http://s3.test:{bucket.server_port}"
    with Target(place, bucket.credentials, begin=with_mounts(f"mount --bind {hosts} /etc/hosts")) as target:
        target.do("put", "b", hosts)
    assert [call[:3] for call in bucket.calls] == [("PUT", f"strict.s3.test:{bucket.server_port}", "/a/b")]


def test_a_server_backs_up_to_any_number_of_buckets(bucket):
    """Each region name makes another entry in the server's cache of credentials. The bucket's refusal shows that the request was signed."""
    with Cluster([REGION]) as cluster:
        edit(pathlib.Path(cluster.config(REGION)), backup={"credentials": bucket.credentials})
        cluster.start()
        for number in range(20):
            assert "SignatureDoesNotMatch" in backup(cluster, REGION, "create", "--to", f"{bucket.place}&region=other-{number}", fails=True)


def test_an_upload_is_not_repeated_within_a_second(bucket):
    bucket.faults.append((429, "TooManyRequests"))
    with Target(bucket.place, bucket.credentials) as target:
        target.do("put", "a", bucket.credentials)
    first, second = (call[3] for call in bucket.calls)
    assert second - first > 1


# --- config check ---


@pytest.fixture(scope="module")
def config():
    with Cluster([REGION]) as cluster:
        yield pathlib.Path(cluster.config(REGION))


def check(config, begin=(), options=(), **settings):
    """Returns the exit status and the findings."""
    edit(config, backup=settings)
    done = subprocess.run([*begin, BINARY, "config", "check", "--config", config, *options], capture_output=True, text=True, timeout=60)
    return done.returncode, done.stderr


def test_config_check_refuses_an_unusable_folder(config, tmp_path):
    disk, table = tmp_path / "disk", tmp_path / "fstab"
    disk.mkdir()
    table.write_text(f"server:/backups {disk} nfs nofail 0 0\n")
    assert check(config, target=disk / "new") == (0, "") and not list(disk.iterdir())
    assert check(config, options=["--offline"], target=table) == (0, "")
    cases = [(table, [], "is a file"), (disk / "a" / "b", [], "No such file"), (disk, [f"mount --bind {table} /etc/fstab"], "nothing is mounted"),
             (disk, [f"mount -t tmpfs -o ro tmpfs {disk}"], "Read-only file system"),
             (disk, [f"mount -t tmpfs -o size=4k tmpfs {disk}", f"echo > {disk}/other"], "disk is full")]
    for target, mounts, words in cases:
        status, findings = check(config, with_mounts(*mounts), target=target)
        assert status == 1 and findings.startswith("error: [backup] target: ") and words in findings, findings


def test_config_check_tries_a_bucket(config, bucket):
    assert check(config, target=bucket.place, credentials=bucket.credentials) == (0, "")
    bucket.encryption = {SSE: "AES256"}
    status, findings = check(config, target=bucket.place, credentials=bucket.credentials)
    assert status == 1 and "cannot write s3://strict/" in findings and "AccessDenied" in findings, findings


@pytest.mark.slow
def test_config_check_refuses_a_bucket_that_does_not_answer(config, bucket):
    status, findings = check(config, target=f"s3://strict?endpoint=http://127.0.0.1:{free_port()}", credentials=bucket.credentials)
    assert status == 1 and "cannot list s3://strict/" in findings, findings


# --- a hung mount ---


@pytest.fixture
def disk(tmp_path):
    with own_file_system(tmp_path / "image", tmp_path / "disk", 16) as folder:
        yield folder


def is_blocked_below(pid):
    """Whether a thread of the process or of its children waits for a frozen file system."""
    with contextlib.suppress(OSError):
        tasks = list(pathlib.Path(f"/proc/{pid}/task").iterdir())
        return any(re.search("percpu_rwsem|sb_start_write", (task / "wchan").read_text())
                   or any(map(is_blocked_below, (task / "children").read_text().split())) for task in tasks)
    return False


def test_a_hung_mount_does_not_block_a_stop(disk):
    with Cluster([REGION]) as cluster:
        edit(pathlib.Path(cluster.config(REGION)), backup={"target": disk / "backups"})
        cluster.start()
        backup(cluster, REGION, "create")
        server = cluster.processes[REGION]
        with frozen(disk):
            cluster.client(REGION).create_secret(Name="written-meanwhile", SecretString="x")
            eventually(lambda: is_blocked_below(server.pid), what="a blocked write")
            with within(10, "the stop"):
                server.terminate()
                assert server.wait(30) == 0
        del cluster.processes[REGION]


@pytest.mark.slow
def test_a_hung_mount_is_reported_and_used_again(disk, tmp_path):
    def accepts(target, name):
        with contextlib.suppress(Refused):
            return target.do("put", name, path) == []

    path = tmp_path / "object"
    path.write_bytes(b"x")
    with Target(disk) as target:
        with frozen(disk):
            with refused(UNAVAILABLE, f"the file system of {disk} does not respond"):
                target.do("put", "a/1", path)
            with within(2, "the second refusal"), refused(UNAVAILABLE, "still does not respond"):
                target.do("put", "a/2", path)
        eventually(lambda: accepts(target, "a/3"), what="the end of the blocked write")
        assert target.do("list", "a/") == ["3"]
