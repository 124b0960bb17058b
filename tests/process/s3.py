"""A real server that speaks S3 for tests, SeaweedFS, in a temporary folder and on free ports of loopback.

    with S3() as server:
        server.make_bucket("backups")
        server.place("backups", "some/prefix")   # s3://backups/some/prefix?endpoint=..., a target for backups
        server.credentials                       # file with the key of one who may do everything; `reader`: who may only read and list
        server.client().list_objects_v2(Bucket="backups")
        server.names("backups")                  # what lies there

The program is `weed` of the PATH, or comes from conda-forge by micromamba, once a machine. Where neither is to be had the test is skipped, and
says so.
"""
import json
import os
import pathlib
import signal
import subprocess
import time
import urllib.request

import boto3
import botocore.config
import botocore.exceptions

import evidence
from databases import free_port, make_certificates
from machine import lacks
from programs import find_program

REGION = "us-east-1"
START_SECONDS = 90
KEYS = {"keeper": ("AKIAKEEPER", "the-keeper's+secret/key"), "reader": ("AKIAREADER", "the-reader's+secret/key")}


def program():
    """The path of `weed`."""
    try:
        return find_program("weed", "seaweedfs")
    except LookupError as error:
        return lacks(f"SeaweedFS: {error}")


class S3:
    """It takes some 20 seconds to start: have one for a whole file. `start` and `stop` may follow each other, and what was stored stays. `pause`
    leaves a server that takes connections and says nothing."""

    def __init__(self):
        self.program, self.process = program(), None
        self.port, self.tls_port, self.master_port = free_port(), free_port(), free_port()
        self.inner = {part: free_port() for part in ("master", "volume", "filer", "s3")}
        self.endpoint, self.tls_endpoint = f"http://127.0.0.1:{self.port}", f"https://localhost:{self.tls_port}"
        self.folder = evidence.create("s3-")
        self.log, self.ca = self.folder / "log", self.folder / "ca.pem"
        self.credentials, self.reader = self.write_key("keeper"), self.write_key("reader")

    def __enter__(self):
        try:
            make_certificates(self.folder)
            (self.folder / "data").mkdir()
            (self.folder / "master.toml").write_text("[master.volume_growth]\ncopy_1 = 1\n")  # of seven files for each bucket
            rights = {"keeper": ["Admin", "Read", "Write", "List"], "reader": ["Read", "List"]}
            (self.folder / "s3.json").write_text(json.dumps({"identities": [
                {"name": who, "credentials": [{"accessKey": KEYS[who][0], "secretKey": KEYS[who][1]}], "actions": rights[who]} for who in KEYS]}))
            return self.start()
        except BaseException:
            self.close()
            raise

    def __exit__(self, *_):
        self.close()

    def write_key(self, who, key=None):
        """A file of a key, as other programs that speak S3 have it."""
        path = self.folder / f"credentials-{who}"
        key_id, secret = key or KEYS[who]
        path.write_text(f"[default]\naws_access_key_id = {key_id}\naws_secret_access_key = {secret}\n")
        path.chmod(0o600)
        return path

    def command(self):
        """Everything on loopback, nothing that would call anybody else, and no longer than the test, however that ends."""
        flags = {"dir": self.folder / "data", "ip": "127.0.0.1", "ip.bind": "127.0.0.1", "master.telemetry": "false",
                 "master.volumeSizeLimitMB": 64, "master.electionTimeout": "1s", "volume.max": 500, "volume.preStopSeconds": 0,
                 "filer": "true", "filer.localSocket": self.folder / "filer.sock",
                 "s3": "true", "s3.port": self.port, "s3.port.https": self.tls_port, "s3.port.iceberg": 0, "s3.config": self.folder / "s3.json",
                 "s3.cert.file": self.folder / "server.pem", "s3.key.file": self.folder / "server.key", "s3.localSocket": self.folder / "s3.sock"}
        flags |= {"master.port": self.master_port, "volume.port": free_port(), "filer.port": free_port()}
        flags |= {f"{part}.port.grpc": port for part, port in self.inner.items()}
        return ["setpriv", "--pdeathsig", "KILL", self.program, "-logtostderr=true", "server", *(f"-{name}={value}" for name, value in flags.items())]

    def start(self):
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen([str(part) for part in self.command()], stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                            cwd=self.folder, env={"PATH": os.environ["PATH"], "HOME": str(self.folder), "TMPDIR": str(self.folder)},
                                            start_new_session=True)
        until = time.monotonic() + START_SECONDS
        while not self.works():
            if self.process.poll() is not None or time.monotonic() > until:
                raise AssertionError(f"SeaweedFS does not start:\n{self.log.read_text(errors='replace')[-3000:]}")
            time.sleep(0.1)
        return self

    def works(self):
        """Its parts have found each other, and an object can be written. Its master is sure of that 15 seconds after its start."""
        client = self.client()
        try:
            if "is-it-there" not in [bucket["Name"] for bucket in client.list_buckets()["Buckets"]]:
                client.create_bucket(Bucket="is-it-there")
            with urllib.request.urlopen(f"http://127.0.0.1:{self.master_port}/dir/assign?collection=is-it-there", timeout=5) as answer:
                if "fid" not in json.load(answer):
                    return False
            client.put_object(Bucket="is-it-there", Key="object", Body=b"yes")
            return True
        except (OSError, botocore.exceptions.BotoCoreError, botocore.exceptions.ClientError):
            return False

    def stop(self):
        """Without a farewell, for which it would wait until its clients have hung up."""
        if self.process is not None:
            os.killpg(self.process.pid, signal.SIGKILL)
            self.process.wait()
            self.process = None

    def pause(self):
        os.killpg(self.process.pid, signal.SIGSTOP)

    def resume(self):
        os.killpg(self.process.pid, signal.SIGCONT)

    def close(self):
        self.stop()
        evidence.discard(self.folder)
        for part, port in self.inner.items():  # it has no setting for where these are
            pathlib.Path(f"/tmp/seaweedfs-{part}-grpc-{port}.sock").unlink(missing_ok=True)

    def client(self, who="keeper"):
        key_id, secret = KEYS[who]
        return boto3.client("s3", endpoint_url=self.endpoint, aws_access_key_id=key_id, aws_secret_access_key=secret, region_name=REGION,
                            config=botocore.config.Config(retries={"max_attempts": 0}, connect_timeout=5, read_timeout=30))

    def make_bucket(self, name):
        """Names have 3 characters at least."""
        self.client().create_bucket(Bucket=name)
        return name

    def place(self, bucket, prefix="", **query):
        """A target for backups; `query` adds to it or takes the place of what it has."""
        query = {"endpoint": self.endpoint, **query}
        return f"s3://{bucket}{'/' if prefix else ''}{prefix}?" + "&".join(f"{name}={value}" for name, value in query.items())

    def names(self, bucket, prefix=""):
        """Of all objects, in order."""
        pages = self.client().get_paginator("list_objects_v2").paginate(Bucket=bucket, Prefix=prefix)
        return [found["Key"] for page in pages for found in page.get("Contents", [])]
