"""No name in a bucket is written twice within a second: Backblaze B2 may reorder such writes, and Cloudflare R2 refuses them."""
import collections
import http.server
import json
import threading
import time
import urllib.parse

import pytest

from backups import backup, configure, make_recovery_key, wait_safe
from cluster import Cluster, eventually

REGION = "us-east-1"


class Bucket(http.server.ThreadingHTTPServer):
    """Keeps objects in memory, and notes when each name was written."""
    daemon_threads = True

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.objects: dict[str, bytes] = {}
        self.writes: dict[str, list[float]] = collections.defaultdict(list)
        self.delays_a_rewrite = False  # the next write that replaces a segment gets a timeout, and its content goes to `delayed`
        self.delayed: dict[str, bytes] = {}
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def place(self, prefix: str) -> str:
        return f"s3://bucket/{prefix}?endpoint=http://127.0.0.1:{self.server_port}"

    def times(self, part: str) -> list[list[float]]:
        return [times for name, times in self.writes.copy().items() if part in name]

    def assert_spaced(self, part: str) -> None:
        gaps = [later - earlier for times in self.times(part) for earlier, later in zip(times, times[1:])]
        assert gaps and min(gaps) >= 1, gaps


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: Bucket

    def log_message(self, *_: object) -> None:
        pass

    def answer(self, status: int, body: bytes = b"") -> None:
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_PUT(self) -> None:
        bucket, name = self.server, self.path.removeprefix("/bucket/")
        body = self.rfile.read(int(self.headers["Content-Length"]))
        bucket.writes[name].append(time.monotonic())
        if bucket.delays_a_rewrite and "/log/" in name and name in bucket.objects:
            bucket.delays_a_rewrite = False
            bucket.delayed[name] = body
            self.answer(504)
        else:
            bucket.objects[name] = body
            self.answer(200)

    def do_GET(self) -> None:
        url = urllib.parse.urlsplit(self.path)
        if url.query:
            self.answer(200, self.listing(urllib.parse.parse_qs(url.query)["prefix"][0]))
        elif (body := self.server.objects.get(url.path.removeprefix("/bucket/"))) is not None:
            self.answer(200, body)
        else:
            self.answer(404, b"<Error><Code>NoSuchKey</Code></Error>")

    def listing(self, prefix: str) -> bytes:
        parts = {name.removeprefix(prefix).partition("/")[:2] for name in self.server.objects.copy() if name.startswith(prefix)}
        rows = [f"<CommonPrefixes><Prefix>{prefix}{part}/</Prefix></CommonPrefixes>" if slash else f"<Contents><Key>{prefix}{part}</Key></Contents>"
                for part, slash in sorted(parts)]
        return f"<ListBucketResult><IsTruncated>false</IsTruncated>{''.join(rows)}</ListBucketResult>".encode()


@pytest.fixture(name="region", scope="module")
def region_with_a_bucket():
    with Bucket() as bucket, Cluster(regions=[REGION]) as cluster:
        cluster.bucket = bucket
        cluster.recovery_key, public = make_recovery_key(cluster.folder)
        credentials = cluster.folder / "bucket-key"
        credentials.write_text("[default]\naws_access_key_id = id\naws_secret_access_key = secret\n")
        credentials.chmod(0o600)
        configure(cluster, REGION, target=bucket.place("own"), credentials=credentials, log_interval_ms=50, verify_interval=1, recovery_key=public)
        yield cluster.start()
        cluster.stop(REGION)
        bucket.shutdown()


def test_a_new_leader_waits_before_it_replaces_keys_and_the_proof(region):
    bucket = region.bucket
    eventually(lambda: bucket.times("own/us-east-1/proven"))
    name, = (name for name in bucket.objects.copy() if "/keys/" in name)
    region.kill(REGION)
    bucket.objects[name] = b"damaged"
    bucket.writes[name] = [time.monotonic()]  # as if the former leader had written it last thing
    region.start(REGION)
    eventually(lambda: bucket.objects[name] != b"damaged" and len(bucket.times("/proven")[0]) > 1, what="both replaced")
    bucket.assert_spaced("/keys/")
    bucket.assert_spaced("/proven")


def test_copies_in_quick_succession(region):
    for _ in range(2):
        backup(region, REGION, "create", "--to", region.bucket.place("copy"))
    region.bucket.assert_spaced("copy/us-east-1/keys/")


def test_steady_writes_and_an_upload_that_arrives_late(region):
    bucket, client, names = region.bucket, region.client(REGION), []

    def write():
        names.append(client.create_secret(Name=f"s{len(names)}", SecretString="text")["Name"])

    bucket.delays_a_rewrite = True
    eventually(lambda: write() or bucket.delayed, seconds=60, every=0.04, what="a segment that is replaced")
    wait_safe(region, REGION)
    write()
    wait_safe(region, REGION)
    bucket.assert_spaced("/log/")
    bucket.objects.update(bucket.delayed)
    assert json.loads(backup(region, REGION, "verify", "--json", "--recovery-key", region.recovery_key))["secrets"] == len(names)
