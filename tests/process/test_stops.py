"""A stop never waits for somebody else's machine: with calls of every kind under way to one that takes connections and never says a word, the
server ends as soon as without them."""
import contextlib
import json
import re
import socket
import threading

import botocore.exceptions

from cluster import ACCOUNT, Cluster, eventually
from functions import Functions, idle
from timing import within

EAST, WEST = "us-east-1", "us-west-2"
FUNCTION = f"arn:aws:lambda:{EAST}:{ACCOUNT}:function:"
SECONDS = 3.5  # of which requests that are under way have 2


class Silent:
    """Takes connections on loopback, reads what they say and answers nothing."""

    def __init__(self):
        self.heard, self.connections = 0, []
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        self.place = f"127.0.0.1:{self.port}"
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                self.connections.append(self.listener.accept()[0])
                threading.Thread(target=self.read, args=(self.connections[-1],), daemon=True).start()

    def read(self, connection):
        with contextlib.suppress(OSError):
            while got := connection.recv(65536):
                self.heard += len(got)


def in_background(call, **parameters):
    """Of a call whose end does not matter."""
    def run():
        with contextlib.suppress(botocore.exceptions.ClientError, botocore.exceptions.BotoCoreError):
            call(**parameters)
    threading.Thread(target=run, daemon=True).start()


def configure(cluster, hosts, functions):
    """Everything that a node calls besides other nodes; all but the function that is invoked is silent."""
    folder = cluster.folder
    (folder / "providers.json").write_text(json.dumps({"providers": [
        {"issuer": "https://a.example", "account": ACCOUNT, "audiences": ["a"], "keys": f"https://{hosts['keys'].place}/"}]}))
    (folder / "functions").write_text(f"[idle]\nlambda = {functions.url}\n[broken]\nlambda = {functions.url}\n"
                                      f"[*]\nlambda = http://{hosts['probe'].place}\n")
    (folder / "events.key").write_text("0123456789abcdef" * 4)
    (folder / "events.key").chmod(0o600)
    text = cluster.config(EAST).read_text()
    text = re.sub(r"(?m)^\[rotation\]$", f"[rotation]\nfunctions = {folder}/functions\nevents = http://{hosts['events'].place}/\n"
                  f"events_key = {folder}/events.key", text)
    cluster.config(EAST).write_text(text + f"\n[identity]\nweb_providers = {folder}/providers.json\n"
                                    f"[audit]\nhttp = http://{hosts['audit'].place}/\n")


def test_everybody_is_silent():
    hosts = {name: Silent() for name in ("keys", "audit", "probe", "events", "database")}
    with Functions() as functions, Cluster(regions=(EAST, WEST)) as cluster:
        functions["idle"], functions["broken"] = idle, lambda event, context: event["none"]
        configure(cluster, hosts, functions)
        cluster.start()
        client, there = cluster.client(EAST), cluster.client(WEST, via=EAST)
        for name in ("asked", "idle", "broken", "database"):
            client.create_secret(Name=name, SecretString=json.dumps(
                {"engine": "postgres", "host": "127.0.0.1", "port": hosts["database"].port, "username": "u", "password": "p"}))
        client.rotate_secret(SecretId="idle", RotationLambdaARN=FUNCTION + "idle")
        client.rotate_secret(SecretId="broken", RotationLambdaARN=FUNCTION + "broken")  # an event for the webhook
        there.list_secrets()
        cluster.pause(WEST)
        in_background(client.rotate_secret, SecretId="asked", RotationLambdaARN=FUNCTION + "other")
        in_background(client.rotate_secret, SecretId="database", RotationLambdaARN="redoubt-single-user")
        in_background(there.list_secrets)
        for name, silent in hosts.items():
            eventually(lambda silent=silent: silent.heard, what=f"a call for {name}")
        eventually(lambda: "idle" in dict(functions.calls), what="the invocation")
        with within(SECONDS, "the stop"):
            cluster.stop(EAST)
        cluster.resume(WEST)
