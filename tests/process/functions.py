"""Rotation functions for tests: an endpoint as Lambda's Invoke API has it, and functions in Python with boto3 that keep to the contract of
AWS's published templates (docs/reference/aws.md 3.14.3): the same calls in the same steps, with every check that they make of the answers."""
import http.server
import json
import socket
import threading
import time
import urllib.parse

import cluster as regions

ANSWER_MAX = 6 * 1024 * 1024
UNWANTED = "/@\"'\\"


class Server(http.server.ThreadingHTTPServer):
    allow_reuse_address = True
    daemon_threads = True
    request_queue_size = 256  # many rotations begin at once


class Functions:
    """`functions["name"] = handler` makes one, which is called as handler(event, context). `calls`: (name, event) of each that began.

    `trouble(name, event)`, where it is set, is asked before each invocation: None, or what happens instead: "hang up", "garbage",
    "refuse" (503), seconds to be late by, or an exception that the function raises. With "lose" it does its work, and nobody hears of it;
    what is callable is called between its work and its answer."""

    def __init__(self):
        self.handlers = {}
        self.calls = []
        self.trouble = None
        self.server = None

    def __setitem__(self, name, handler):
        self.handlers[name] = handler

    def __delitem__(self, name):
        del self.handlers[name]

    @property
    def url(self):
        return f"http://127.0.0.1:{self.server.server_address[1]}"

    def arn(self, name, region="us-east-1", account=regions.ACCOUNT):
        return f"arn:aws:lambda:{region}:{account}:function:{name}"

    def steps(self, token=None):
        return [event["Step"] for _, event in self.calls if token in (None, event["ClientRequestToken"])]

    def open(self, port=0, poll_interval=0.05):
        """Again on the same port after close(), for an endpoint that was away."""
        functions = self

        class Door(http.server.BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def do_POST(self):
                functions.answer(self)

            def log_message(self, *arguments):
                pass
        self.server = Server(("127.0.0.1", port), Door)
        threading.Thread(target=self.server.serve_forever, kwargs={"poll_interval": poll_interval}, daemon=True).start()
        return self

    def close(self):
        self.server.shutdown()
        self.server.server_close()

    __enter__ = open

    def __exit__(self, *exception):
        self.close()

    def answer(self, door):
        body = door.rfile.read(int(door.headers.get("Content-Length") or 0))
        parts = urllib.parse.unquote(urllib.parse.urlsplit(door.path).path).split("/")
        known = parts[:3] == ["", "2015-03-31", "functions"] and parts[-1] == "invocations" and parts[3].split(":")[-1] in self.handlers
        if not known:
            reply(door, 404, {"Type": "User", "Message": f"Function not found: {parts[3:4]}"}, {"x-amzn-ErrorType": "ResourceNotFoundException"})
        elif door.headers.get("X-Amz-Invocation-Type") == "DryRun":
            reply(door, 204, None)
        else:
            self.invoke(door, parts[3].split(":")[-1], json.loads(body))

    def invoke(self, door, name, event):
        self.calls.append((name, event))
        trouble = self.trouble(name, event) if self.trouble else None
        if trouble in ("hang up", "lose"):
            if trouble == "lose":
                self.handlers[name](event, None)
            door.close_connection = True
            door.connection.shutdown(socket.SHUT_RDWR)
        elif trouble == "garbage":
            door.wfile.write(b"\0\1\2 this is no HTTP\r\n\r\n")
            door.close_connection = True
        elif trouble == "refuse":
            reply(door, 503, {"Message": "no"})
        else:
            try:
                if isinstance(trouble, Exception):
                    raise trouble
                time.sleep(0 if callable(trouble) else trouble or 0)
                result = self.handlers[name](event, None)
                if callable(trouble):
                    trouble()
                reply(door, 200, result)
            except Exception as error:  # pylint: disable=broad-except
                reply(door, 200, {"errorMessage": str(error), "errorType": type(error).__name__, "stackTrace": []},
                      {"X-Amz-Function-Error": "Unhandled"})


def reply(door, status, content, headers=None):
    body = b"" if status == 204 else json.dumps(content).encode()
    try:
        door.send_response(status)
        for name, value in (headers or {}).items():
            door.send_header(name, value)
        if status != 204:
            door.send_header("Content-Type", "application/json")
            door.send_header("Content-Length", str(len(body)))
        door.end_headers()
        door.wfile.write(body)
    except OSError:
        pass  # who asked has gone: the time was up, or it was killed


def idle(event, context):
    """A function whose first step never ends, so that a test can take them all. When it is only tested, it works."""
    if event["Step"] != "testSecret":
        threading.Event().wait()


class Template:
    """A function like the generic template. `set_service(old, new)` and `test_service(new)` get the values; each step calls what AWS's calls.
    `client`: a boto3 client, or what returns one."""

    def __init__(self, client, set_service=None, test_service=None):
        self.client = client
        self.set_service = set_service or (lambda old, new: None)
        self.test_service = test_service or (lambda new: None)

    def __call__(self, event, context):
        client = self.client() if callable(self.client) else self.client
        arn, token = event["SecretId"], event["ClientRequestToken"]
        described = client.describe_secret(SecretId=arn)
        if not described["RotationEnabled"]:
            raise ValueError("rotation is not enabled for the secret")
        stages = described["VersionIdsToStages"]
        if token not in stages:
            raise ValueError("the version has no stage")
        if "AWSCURRENT" in stages[token]:
            return
        if "AWSPENDING" not in stages[token]:
            raise ValueError("the version is not AWSPENDING")
        {"createSecret": self.create, "setSecret": self.set, "testSecret": self.test, "finishSecret": self.finish}[event["Step"]](
            client, arn, token)

    def new_value(self, client, current):
        return client.get_random_password(ExcludeCharacters=UNWANTED)["RandomPassword"]

    def create(self, client, arn, token):
        current = client.get_secret_value(SecretId=arn, VersionStage="AWSCURRENT")["SecretString"]
        try:
            client.get_secret_value(SecretId=arn, VersionId=token, VersionStage="AWSPENDING")
        except client.exceptions.ResourceNotFoundException:
            client.put_secret_value(SecretId=arn, ClientRequestToken=token, SecretString=self.new_value(client, current),
                                    VersionStages=["AWSPENDING"])

    def set(self, client, arn, token):
        new = client.get_secret_value(SecretId=arn, VersionId=token, VersionStage="AWSPENDING")["SecretString"]
        old = client.get_secret_value(SecretId=arn, VersionStage="AWSCURRENT")["SecretString"]
        try:
            client.get_secret_value(SecretId=arn, VersionStage="AWSPREVIOUS")
        except client.exceptions.ResourceNotFoundException:
            pass
        self.set_service(old, new)

    def test(self, client, arn, token):
        self.test_service(client.get_secret_value(SecretId=arn, VersionId=token, VersionStage="AWSPENDING")["SecretString"])

    def finish(self, client, arn, token):
        stages = client.describe_secret(SecretId=arn)["VersionIdsToStages"]
        current = next(version for version, labels in stages.items() if "AWSCURRENT" in labels)
        if current != token:
            client.update_secret_version_stage(SecretId=arn, VersionStage="AWSCURRENT", MoveToVersionId=token, RemoveFromVersionId=current)


class JsonTemplate(Template):
    """The same for a secret that is JSON, as those of databases are: only the password changes."""

    def new_value(self, client, current):
        return json.dumps({**json.loads(current), "password": super().new_value(client, current)})
