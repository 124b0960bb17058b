"""Where backups lie, by itself: a folder, and buckets of a real server. What that server cannot be made to do comes from one of our own
beside it."""
import concurrent.futures
import contextlib
import fcntl
import http.client
import http.server
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import tarfile
import tempfile
import threading
import time

import pytest

from backups import ROOT_KEY, backup
from clock import Clock
from cluster import Cluster
from databases import free_port
from machine import lacks
from s3 import KEYS, S3
from timing import within

PROGRAM = os.environ.get("REDOUBT_TARGET_PROGRAM") or pathlib.Path(os.environ["REDOUBT_BUILD"]) / "tests" / "process" / "target_program"
GOLDEN = pathlib.Path(__file__).resolve().parents[1] / "golden" / "backup_1" / "target.tar.xz"
OK, NOT_FOUND, INVALID, ACCESS_DENIED, UNAVAILABLE, IO, CORRUPT = 0, 1, 2, 102, 201, 301, 302


class Refused(Exception):
    def __init__(self, code, message):
        assert not any(secret in message for _, secret in KEYS.values()), "a key in an error"
        super().__init__(code, message)
        self.code, self.message = code, message


class Target:
    """A process that has one open; `begin` is the command that starts it."""

    def __init__(self, place, credentials="", environment=None, begin=(), program=PROGRAM):
        self.process = subprocess.Popen([*begin, str(program), str(place), str(credentials)], env={"PATH": os.environ["PATH"], **(environment or {})},
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.answer()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.stdin.close()
        self.process.stdout.close()
        self.process.wait(60)

    def ask(self, *words):
        self.process.stdin.write(" ".join(str(word) for word in words) + "\n")
        self.process.stdin.flush()

    def answer(self):
        lines = []
        while True:
            line = self.process.stdout.readline().removesuffix("\n")
            assert line, "the program has ended"
            if line.startswith("= "):
                _, code, message = line.split(" ", 2)
                if int(code) != OK:
                    raise Refused(int(code), message)
                return lines
            lines.append(line)

    def do(self, *words):
        self.ask(*words)
        return self.answer()

    def cancel(self):
        self.process.send_signal(signal.SIGTERM)


@pytest.fixture(scope="module")
def server():
    with S3() as started:
        yield started


@pytest.fixture(params=["folder", *(pytest.param(kind, marks=pytest.mark.slow) for kind in ("bucket", "prefix"))])
def target(request, tmp_path):
    """One of each kind, new."""
    if request.param == "folder":
        place, credentials = tmp_path / "backups", ""
    else:
        started = request.getfixturevalue("server")
        bucket = started.make_bucket(f"each-{os.urandom(4).hex()}")
        place, credentials = started.place(bucket, "some/where" if request.param == "prefix" else ""), started.credentials
    with Target(place, credentials) as opened:
        yield opened


@contextlib.contextmanager
def refused(code, *words):
    """With a message that has these words."""
    with pytest.raises(Refused) as caught:
        yield caught
    assert caught.value.code == code, caught.value.message
    for word in words:
        assert word in caught.value.message, caught.value.message


def test_objects(target, tmp_path):
    """What both kinds promise."""
    path, back = tmp_path / "object", tmp_path / "back"
    assert target.do("list") == []
    assert target.do("list", "eu-west-1/log/") == []
    with refused(NOT_FOUND):
        target.do("get", "eu-west-1/backups/1", back, 100)
    for content in (b"", b"first", os.urandom(9_000_000), b"\0"):
        path.write_bytes(content)
        target.do("put", "eu-west-1/backups/1", path)
        target.do("get", "eu-west-1/backups/1", back, len(content))
        assert back.read_bytes() == content
    path.write_bytes(b"more than nine")
    target.do("put", "eu-west-1/log/2", path)
    with refused(CORRUPT):
        target.do("get", "eu-west-1/log/2", back, 9)
    assert target.do("list") == ["eu-west-1/"]
    assert target.do("list", "eu-west-1/") == ["backups/", "log/"]
    assert target.do("list", "eu-west-1/log/") == ["2"]
    target.do("remove", "eu-west-1/log/2")
    target.do("remove", "eu-west-1/log/2")
    assert target.do("list", "eu-west-1/log/") == []
    assert target.do("list", "eu-west-1/") in (["backups/"], ["backups/", "log/"])


@pytest.mark.slow
def test_a_bucket_with_other_things_in_it(server, tmp_path):
    bucket, path = server.make_bucket("shared"), tmp_path / "object"
    path.write_bytes(b"x")
    others = ["readme.txt", "backups/holiday 2026 (1).jpg", "backups/ä & <ö>.txt", "backups/a+b%20c", "backupsandmore/eu-west-1/log/1", "eu-west-1"]
    for name in others:
        server.client().put_object(Bucket=bucket, Key=name, Body=b"somebody's")
    with Target(server.place(bucket, "backups"), server.credentials) as target:
        assert target.do("list") == []
        target.do("put", "eu-west-1/log/1", path)
        assert target.do("list") == ["eu-west-1/"] and target.do("list", "eu-west-1/log/") == ["1"]
        target.do("remove", "eu-west-1/log/1")
    assert sorted(server.names(bucket)) == sorted(others)


@pytest.mark.slow
def test_a_bucket_with_object_lock(server, tmp_path):
    """A removal hides an object from lists, and the bucket keeps the locked version."""
    path, client = tmp_path / "object", server.client()
    path.write_bytes(b"x")
    client.create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True)
    client.put_object_lock_configuration(Bucket="locked", ObjectLockConfiguration={
        "ObjectLockEnabled": "Enabled", "Rule": {"DefaultRetention": {"Mode": "COMPLIANCE", "Days": 1}}})
    with Target(server.place("locked"), server.credentials) as target:
        target.do("check", "eu-west-1/")
        target.do("put", "eu-west-1/1", path)
        assert target.do("list", "eu-west-1/") == ["1"]
        target.do("remove", "eu-west-1/1")
        assert target.do("list", "eu-west-1/") == []
    assert len(client.list_object_versions(Bucket="locked", Prefix="eu-west-1/1")["Versions"]) == 1


@pytest.mark.slow
def test_many_objects(server, tmp_path):
    """More than a page of a list has, and all in order."""
    bucket, names = server.make_bucket("many"), [f"{number:08x}-0" for number in range(2500)]
    client = server.client()
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda name: client.put_object(Bucket=bucket, Key=f"some/where/eu-west-1/log/{name}", Body=b"x"), reversed(names)))
    with Target(server.place(bucket, "some/where"), server.credentials) as target:
        assert target.do("list", "eu-west-1/log/") == names
        assert target.do("list", "eu-west-1/") == ["log/"]


@pytest.mark.slow
def test_what_the_server_refuses(server, tmp_path):
    bucket, path = server.make_bucket("refusing"), tmp_path / "object"
    path.write_bytes(bytes(5_000_000))
    with Target(server.place(bucket), server.reader) as target:
        assert target.do("list") == []
        with refused(ACCESS_DENIED, "cannot write s3://refusing/eu-west-1/1", "AccessDenied", "the credentials need permission"):
            target.do("put", "eu-west-1/1", path)
    with Target(server.place("not-there"), server.credentials) as target:
        with refused(IO, "s3://not-there/", "NoSuchBucket", "create the bucket"):
            target.do("list")
        with refused(IO, "NoSuchBucket"):
            target.do("get", "eu-west-1/1", path, 1)
    with Target(server.place(bucket), server.write_key("nobody", ("AKIANOBODY", KEYS["keeper"][1]))) as target:
        with refused(ACCESS_DENIED, "InvalidAccessKeyId", "does not know this access key"):
            target.do("list")
    with Target(server.place(bucket), server.write_key("mistyped", (KEYS["keeper"][0], "another"))) as target:
        with refused(ACCESS_DENIED, "SignatureDoesNotMatch", "secret access key"):
            target.do("list")
    clock = Clock(tmp_path)
    clock.move(3600)
    with Target(server.place(bucket), server.credentials, clock.environment()) as target:
        with refused(ACCESS_DENIED, "RequestTimeTooSkewed", "synchronize them"):
            target.do("list")


@pytest.mark.slow
def test_keys(server, tmp_path):
    """Read anew for each call; from nowhere else than the file, or the environment."""
    place = server.place(server.make_bucket("keys"))
    key_id, secret = KEYS["keeper"]
    file = server.write_key("exchanged", (key_id, "an old one"))
    with Target(place, file) as target:
        with refused(ACCESS_DENIED):
            target.do("list")
        file.write_text(f"# of tests\r\n[other]\r\naws_access_key_id=no\r\n[default]\r\nregion = x\r\n aws_access_key_id={key_id}\r\n"
                        f"aws_secret_access_key =  {secret}  \r\n[third]\naws_secret_access_key = no\n")
        assert target.do("list") == []
        file.unlink()
        with refused(ACCESS_DENIED, "cannot list s3://keys/", str(file)):
            target.do("list")
    with Target(place, environment={"AWS_ACCESS_KEY_ID": key_id, "AWS_SECRET_ACCESS_KEY": secret}) as target:
        assert target.do("list") == []
    with refused(INVALID, "there are no credentials for the bucket", "AWS_ACCESS_KEY_ID"):
        Target(place)
    server.write_key("exchanged", KEYS["keeper"]).chmod(0o644)
    with refused(IO, str(file)):
        Target(place, file)
    for text in ("", "[default]\naws_access_key_id = x\n", f"aws_access_key_id = {key_id}\naws_secret_access_key = {secret}\n"):
        file.write_text(text)
        file.chmod(0o600)
        with refused(INVALID, str(file), "under [default]"):
            Target(place, file)


@pytest.mark.slow
def test_tls(server, tmp_path):
    bucket = server.make_bucket("sealed")
    with Target(server.place(bucket, endpoint=server.tls_endpoint, ca=server.ca), server.credentials) as target:
        assert target.do("list") == []
    with Target(server.place(bucket, endpoint=server.tls_endpoint), server.credentials) as target:
        with within(2, "the refusal of the certificate"):
            with refused(UNAVAILABLE, "certificate", "ca=FILE"):
                target.do("list")
    (tmp_path / "none.pem").write_text("no certificate")
    with Target(server.place(bucket, endpoint=server.tls_endpoint, ca=tmp_path / "none.pem"), server.credentials) as target:
        with refused(UNAVAILABLE, "certificate"):
            target.do("list")
    with refused(IO, "missing.pem"):
        Target(server.place(bucket, endpoint=server.tls_endpoint, ca=tmp_path / "missing.pem"), server.credentials)


@pytest.mark.parametrize("place, words", [
    ("s3://", "valid bucket name"), ("s3://ab", "valid bucket name"), ("s3://a b", "valid bucket name"),
    ("s3://bucket/a//b", "prefix"), ("s3://bucket/../b", "prefix"), ("s3://bucket/%20", "prefix"),
    ("s3://bucket?endpoint=ftp://there", "endpoint"), ("s3://bucket?endpoint=there", "endpoint"),
    ("s3://bucket?endpoint=http://127.0.0.1:1/path", "endpoint"), ("s3://bucket?endpoint=http://me:word@127.0.0.1:1", "endpoint"),
    ("s3://bucket?region=", "region"), ("s3://bucket?region=a/b", "region"), ("s3://bucket?secret=hidden", "not a valid parameter"),
    ("s3://bucket?addressing=host", "path or virtual"), ("s3://bucket?addressing=virtual&endpoint=http://127.0.0.1:1", "needs a host name"),
    ("s3://bucket?sse=aes", "AES256"), ("s3://bucket?sse=AES256&sse_kms_key=k", "needs sse=aws:kms"), ("s3://bucket?sse_kms_key=k%0D%0Ax:y", "ARN"),
    ("ftp://bucket", "a target must be"), ("file:///mnt/backups", "the path of a folder"), ("", "no backup target"),
    ("~/backups", "~"), ("/etc/redoubt/~/backups", "~"), ("/etc/redoubt/nas:/backups", "a local folder"), ("s3:/bucket/prefix", "s3://BUCKET"),
    ("file:/mnt/backups", "a local folder")])
@pytest.mark.slow
def test_bad_places(server, place, words):
    with refused(INVALID, words) as caught:
        Target(place, server.credentials)
    assert "word" not in caught.value.message


# --- folders that an operator has ---


def with_mounts(*commands):
    """Mounts that only the process sees which is started by this."""
    unshare = ["unshare", "--mount", *([] if os.geteuid() == 0 else ["--map-root-user"])]
    if subprocess.run([*unshare, "true"], stderr=subprocess.DEVNULL).returncode != 0:
        lacks("mounts that only one process sees")
    return [*unshare, "sh", "-e", "-c", "\n".join([*commands, 'exec "$@"']), "sh"]


def test_a_full_disk(tmp_path):
    """What was there stays, and nothing half written is left."""
    disk, path, back = tmp_path / "disk", tmp_path / "object", tmp_path / "back"
    disk.mkdir()
    with Target(disk, begin=with_mounts(f"mount -t tmpfs -o size=1m tmpfs {disk}")) as target:
        path.write_bytes(b"before")
        target.do("put", "eu-west-1/log/1", path)
        path.write_bytes(os.urandom(2_000_000))
        for name in ("eu-west-1/log/1", "eu-west-1/state/2/rows-1"):
            with refused(IO, str(disk / name), "No space left on device"):
                target.do("put", name, path)
        target.do("get", "eu-west-1/log/1", back, 100)
        assert back.read_bytes() == b"before"
        path.write_bytes(os.urandom(900_000))
        target.do("put", "eu-west-1/log/2", path)
        assert target.do("list", "eu-west-1/log/") == ["1", "2"] and target.do("list", "eu-west-1/state/2/") == []


def test_a_disk_that_is_read_only(tmp_path):
    disk, path = tmp_path / "disk", tmp_path / "object"
    disk.mkdir()
    path.write_bytes(b"x")
    with Target(disk) as target:
        target.do("put", "eu-west-1/log/1", path)
    with Target(disk, begin=with_mounts(f"mount --bind {disk} {disk}", f"mount -o remount,ro,bind {disk}")) as target:
        target.do("get", "eu-west-1/log/1", tmp_path / "back", 100)
        for name in ("eu-west-1/log/2", "eu-west-1/state/2/rows-1"):
            with refused(IO, str(disk), "Read-only file system"):
                target.do("put", name, path)
        with refused(IO, str(disk), "Read-only file system"):
            target.do("remove", "eu-west-1/log/1")


def test_a_disk_that_is_not_mounted(tmp_path):
    """The empty folder below is not taken for a target without backups."""
    disk, path, table = tmp_path / "disk", tmp_path / "object", tmp_path / "fstab"
    disk.mkdir()
    path.write_bytes(b"x")
    table.write_text(f"# other things\nproc /proc proc defaults 0 0\nUUID=1 none swap sw 0 0\nserver:/backups {disk} nfs nofail 0 0\n")
    for place in (disk, disk / "redoubt"):
        with Target(place, begin=with_mounts(f"mount --bind {table} /etc/fstab")) as target:
            for command in (["list"], ["list", "eu-west-1/log/"], ["put", "eu-west-1/log/1", path], ["get", "eu-west-1/log/1", path, 100]):
                with refused(UNAVAILABLE, f"nothing is mounted at {disk}"):
                    target.do(*command)
            assert not list(disk.iterdir())
        with Target(place, begin=with_mounts(f"mount --bind {table} /etc/fstab", f"mount -t tmpfs tmpfs {disk}")) as target:
            assert target.do("list") == []
            target.do("put", "eu-west-1/log/1", path)
            assert target.do("list") == ["eu-west-1/"]


@pytest.mark.skipif(os.geteuid() != 0, reason="becomes another user")
def test_files_of_another_user():
    """A backup that root made by hand, and a server that is not root."""
    folder = pathlib.Path(tempfile.mkdtemp(prefix="redoubt-target-"))
    path = folder / "object"
    folder.chmod(0o755)
    try:
        program = shutil.copy(PROGRAM, folder)
        path.write_bytes(b"x")
        with Target(folder / "backups") as target:
            target.do("put", "eu-west-1/log/1", path)
        (folder / "backups").chmod(0o755)
        begin = ["setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups"]
        with Target(folder / "backups", begin=begin, program=program) as target:
            assert target.do("list") == ["eu-west-1/"]
            for command in (["list", "eu-west-1/log/"], ["put", "eu-west-1/log/2", path], ["get", "eu-west-1/log/1", folder / "back", 100],
                            ["remove", "eu-west-1/log/1"]):
                with refused(IO, str(folder / "backups"), "Permission denied"):
                    target.do(*command)
    finally:
        shutil.rmtree(folder)


@pytest.fixture(scope="module")
def node():
    """The configuration of a new node, with the root keys of a target that is in tests/golden."""
    with Cluster(regions=["us-east-1"]) as cluster, tarfile.open(GOLDEN) as archive:
        archive.extractall(cluster.folder)
        shutil.copy(cluster.folder / ROOT_KEY, cluster.node_folder("us-east-1"))
        yield cluster


def test_a_mistyped_folder_is_not_taken_for_an_empty_target(node, tmp_path):
    (tmp_path / "file").write_text("")
    for verb in ("list", "verify", "restore"):
        assert f"there is no folder {tmp_path}/none" in backup(node, "us-east-1", verb, "--from", tmp_path / "none", fails=True)
        assert f"{tmp_path}/file is a file" in backup(node, "us-east-1", verb, "--from", tmp_path / "file", fails=True)
    assert not (tmp_path / "none").exists()


@pytest.mark.parametrize("gone, words", [
    ("state", "/rows-00000000 does not exist"), ("state/00000002-*/rows-*", "/rows-00000000 does not exist"),
    ("backups", "no backup of region us-east-1"), ("log", "the log after backup 00000002-"), ("log/*/*05-*", "of the log is missing")])
def test_half_of_a_target(node, tmp_path, gone, words):
    """A proof names what somebody has removed."""
    target = shutil.copytree(node.folder / "target", tmp_path / "target")
    for path in list((target / "us-east-1").glob(gone)):
        shutil.rmtree(path) if path.is_dir() else path.unlink()
    assert words in backup(node, "us-east-1", "verify", "--from", target, fails=True)


def test_a_backup_whose_log_was_never_sent_is_good(node, tmp_path):
    """The server has not verified the backup either, because its region has died."""
    target = shutil.copytree(node.folder / "target", tmp_path / "target")
    shutil.rmtree(target / "us-east-1" / "log")
    (target / "us-east-1" / "proven").unlink()
    said = backup(node, "us-east-1", "verify", "--from", target)
    assert "is good" in said and "the log after that backup ends at" in said


def test_a_machine_that_is_not_a_node_verifies_a_backup(node, tmp_path):
    """The machine has only the configuration and the recovery key, and cannot create the node's data folder."""
    config = re.sub(r"(?m)^(\w+ = (?:file:)?)[./]\S*$", r"\1/dev/null/absent", node.config("us-east-1").read_text())
    (tmp_path / "redoubt.conf").write_text(re.sub(r"(?m)^data = .*$", "data = /dev/null/data", config))
    (tmp_path / "scratch").mkdir()
    done = subprocess.run([node.binary("us-east-1"), "backup", "verify", "--config", tmp_path / "redoubt.conf", "--from", node.folder / "target",
                           "--recovery-key", node.folder / "recovery.pem"], env={**os.environ, "TMPDIR": str(tmp_path / "scratch")},
                          capture_output=True, text=True, timeout=120)
    assert done.returncode == 0 and "is good" in done.stdout, done
    assert not list((tmp_path / "scratch").iterdir())


@pytest.mark.parametrize("words, name, users", [(["verify"], "verify", "verify"), (["restore-secret", "one"], "past", "restore-secret or undo")])
def test_a_command_leaves_the_temporary_folder_of_another_alone(node, words, name, users):
    folder = node.node_data("us-east-1") / name
    (folder / "state").mkdir(parents=True)
    descriptor = os.open(folder, os.O_RDONLY)
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX)
        said = backup(node, "us-east-1", *words, "--from", node.folder / "target", fails=True)
    finally:
        os.close(descriptor)
    assert f"another {users} command is using {folder}" in said and (folder / "state").is_dir()


def test_what_a_loss_of_power_left(tmp_path):
    """Half of an object: it is none, and goes with the last object of its folder when it is a day old."""
    path, layer = tmp_path / "object", tmp_path / "backups" / "eu-west-1" / "state" / "1"
    path.write_bytes(b"x")
    with Target(tmp_path / "backups") as target:
        target.do("put", "eu-west-1/state/1/rows-1", path)
        (layer / "rows-2.new").write_bytes(b"half")
        assert target.do("list", "eu-west-1/state/1/") == ["rows-1"]
        target.do("remove", "eu-west-1/state/1/rows-1")
        assert [file.name for file in layer.iterdir()] == ["rows-2.new"]
        os.utime(layer / "rows-2.new", (time.time() - 90_000,) * 2)
        target.do("remove", "eu-west-1/state/1/rows-1")
        assert not layer.exists()


# --- what that server cannot be made to do ---


class Between:
    """Passes calls on to the real server, after the faults of `faults`, each a function that answers one call in its place."""

    def __init__(self, server):
        self.server, self.faults, self.calls, self.callers = server, [], [], set()
        between = self

        class Handler(http.server.BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def log_message(self, *_):
                pass

            def handle_one_call(self):
                body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
                between.calls.append((self.command, self.path))
                between.callers.add(self.client_address)
                if between.faults:
                    between.faults.pop(0)(self)
                    return
                connection = http.client.HTTPConnection("127.0.0.1", server.port, timeout=60)
                connection.request(self.command, self.path, body, dict(self.headers))
                answer = connection.getresponse()
                between.say(self, answer.status, answer.read())
                connection.close()

            do_GET = do_PUT = do_DELETE = handle_one_call

        self.http = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.http.daemon_threads = True
        threading.Thread(target=self.http.serve_forever, daemon=True).start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.http.shutdown()
        self.http.server_close()

    @staticmethod
    def say(handler, status, body=b"", length=None):
        handler.send_response(status)
        if status != 204:
            handler.send_header("Content-Length", str(length or len(body)))
        handler.end_headers()
        handler.wfile.write(body)

    def open(self, bucket):
        return Target(self.server.place(bucket, endpoint=f"http://127.0.0.1:{self.http.server_port}"), self.server.credentials)


def refusal(status, code, more=""):
    body = f"<?xml version='1.0'?>\n<Error><Code>{code}</Code><Message>It says &quot;no&quot;.</Message>{more}</Error>".encode()
    return lambda handler: Between.say(handler, status, body)


def hang_up(handler):
    handler.connection.shutdown(socket.SHUT_RDWR)
    handler.close_connection = True


def cut_off(handler):
    """Half of an answer."""
    Between.say(handler, 200, b"half", length=8)
    hang_up(handler)


def stall(handler):
    time.sleep(30)


@pytest.fixture(scope="module")
def between(server):
    with Between(server) as started:
        yield started


@pytest.mark.slow
def test_what_passes_is_tried_again(server, between, tmp_path):
    bucket, path, back = server.make_bucket("passing"), tmp_path / "object", tmp_path / "back"
    path.write_bytes(os.urandom(3_000_000))
    with between.open(bucket) as target:
        between.faults += [refusal(503, "SlowDown"), hang_up, refusal(500, "InternalError")]
        target.do("put", "eu-west-1/1", path)
        between.faults += [cut_off, refusal(400, "RequestTimeout"), lambda handler: Between.say(handler, 429)]
        target.do("get", "eu-west-1/1", back, 3_000_000)
        assert back.read_bytes() == path.read_bytes()
        between.faults += [lambda handler: Between.say(handler, 502, b"<html>Bad Gateway</html>")]
        assert target.do("list") == ["eu-west-1/"]
        assert not between.faults
        between.faults += [refusal(503, "SlowDown")] * 6
        between.calls.clear()
        with within(20, "six attempts", at_least=5):
            with refused(UNAVAILABLE, "cannot read s3://passing/eu-west-1/1", "SlowDown", 'It says "no".'):
                target.do("get", "eu-west-1/1", back, 3_000_000)
        assert len(between.calls) == 6


@pytest.mark.slow
def test_what_does_not_pass_is_told_at_once(server, between, tmp_path):
    bucket = server.make_bucket("lasting")
    cases = [(refusal(301, "PermanentRedirect"), IO, "different region"), (lambda handler: Between.say(handler, 307), IO, "different region"),
             (refusal(400, "AuthorizationHeaderMalformed", "<Region>eu-central-1</Region>"), IO, "eu-central-1"),
             (refusal(400, "ExpiredToken"), ACCESS_DENIED, "have expired"), (refusal(403, "AccountProblem"), ACCESS_DENIED, "AccountProblem"),
             (refusal(507, "XMinioStorageFull"), IO, "full"), (refusal(404, "Nothing"), IO, "Nothing"),
             (lambda handler: Between.say(handler, 404, b"no such page"), IO, "404")]
    with between.open(bucket) as target:
        for fault, code, words in cases:
            between.calls.clear()
            between.faults.append(fault)
            with refused(code, "cannot read s3://lasting/eu-west-1/1", words):
                target.do("get", "eu-west-1/1", tmp_path / "back", 100)
            assert len(between.calls) == 1


@pytest.mark.slow
def test_lists_that_are_none(server, between):
    """A list that lacks something would let a new history begin, or leave out what a restore needs."""
    page = "<ListBucketResult><Contents><Key>eu-west-1/{}</Key></Contents><IsTruncated>true</IsTruncated>{}</ListBucketResult>"
    token = "<NextContinuationToken>a+b/c=&amp;</NextContinuationToken>"
    with between.open(server.make_bucket("unlisted")) as target:
        for body, words in (("<html>Welcome</html>", "did not return an S3 listing"), (page.format("1", ""), "new continuation token"),
                            ("<ListBucketResult><Contents><Key>eu-west-1/1</Key></Con", "incomplete listing")):
            between.faults.append(lambda handler, body=body: Between.say(handler, 200, body.encode()))
            with refused(IO, words):
                target.do("list", "eu-west-1/")
        between.calls.clear()
        pages = [page.format("2", token), page.format("1", "").replace("true", "false")]
        between.faults += [lambda handler, body=body: Between.say(handler, 200, body.encode()) for body in pages]
        assert target.do("list", "eu-west-1/") == ["1", "2"]
        assert "continuation-token=a%2Bb%2Fc%3D%26&" in between.calls[1][1]


@pytest.mark.slow
def test_a_call_that_stands_still_is_over(server, between, tmp_path):
    """After 20 seconds, and the next attempt is on another connection; until then there was the one."""
    path = tmp_path / "object"
    path.write_bytes(b"x")
    with between.open(server.make_bucket("stalling")) as target:
        between.callers.clear()
        for name in "123":
            target.do("put", f"eu-west-1/{name}", path)
        assert len(between.callers) == 1
        between.faults.append(stall)
        with within(28, "the stalled call", at_least=19):
            assert target.do("list", "eu-west-1/") == ["1", "2", "3"]
        assert len(between.callers) == 2


@pytest.mark.slow
def test_waiting_ends_when_it_is_cancelled(server, between, tmp_path):
    bucket = server.make_bucket("waiting")
    for faults in ([stall], [refusal(503, "SlowDown")] * 9):
        with between.open(bucket) as target:
            between.faults[:] = faults
            target.ask("list")
            time.sleep(1)
            with within(1, "the cancellation"):
                target.cancel()
                with refused(UNAVAILABLE):
                    target.answer()
    between.faults.clear()


@pytest.mark.slow
def test_a_server_that_is_away(server, tmp_path):
    """And comes back while it is tried again."""
    path = tmp_path / "object"
    path.write_bytes(b"x")
    with Target(server.place(server.make_bucket("away")), server.credentials) as target:
        target.do("put", "eu-west-1/1", path)
        server.pause()
        try:
            target.ask("put", "eu-west-1/2", path)
            time.sleep(3)
        finally:
            server.resume()
        target.answer()
        assert target.do("list", "eu-west-1/") == ["1", "2"]
    with Target(f"s3://away?endpoint=http://127.0.0.1:{free_port()}", server.credentials) as target:
        with within(20, "giving up"):
            with refused(UNAVAILABLE, "cannot list s3://away/", "127.0.0.1"):
                target.do("list")


@pytest.mark.slow
def test_an_interrupted_put_leaves_what_was_there(server, tmp_path):
    path, back = tmp_path / "object", tmp_path / "back"
    path.write_bytes(b"before")
    place = server.place(server.make_bucket("interrupted"))
    with Target(place, server.credentials) as target:
        target.do("put", "eu-west-1/1", path)
        with open(path, "wb") as large:
            large.truncate(270_000_000)
        with Target(place, server.credentials) as other:
            other.ask("put", "eu-west-1/1", path)
            time.sleep(0.5)
            other.process.kill()
        target.do("get", "eu-west-1/1", back, 100)
        assert back.read_bytes() == b"before"
        target.do("put", "eu-west-1/1", path)  # the largest object there can be
        target.do("get", "eu-west-1/1", back, 270_000_000)
        assert back.stat().st_size == 270_000_000
