"""A client of the change feed (docs/reference/change-feed.md), for tests and benchmarks."""
import http.client
import json
import select
import time
import urllib.parse

import botocore.auth
import botocore.awsrequest
import botocore.credentials


class Refused(Exception):
    def __init__(self, status, code, message):
        super().__init__(f"{status} {code}: {message}")
        self.status, self.code, self.message = status, code, message


def credentials_of(key):
    """`key` is the AccessKey of CreateAccessKey, or the Credentials of AssumeRole."""
    return botocore.credentials.Credentials(key["AccessKeyId"], key["SecretAccessKey"], key.get("SessionToken"))


def signed(endpoint, region, credentials, members, operation="WatchSecrets"):
    """Returns the headers and the body of a request."""
    request = botocore.awsrequest.AWSRequest("POST", endpoint + "/", data=json.dumps(members).encode(), headers={
        "Content-Type": "application/x-amz-json-1.1", "X-Amz-Target": f"secretsmanager.{operation}"})
    botocore.auth.SigV4Auth(credentials, "secretsmanager", region).add_auth(request)
    return dict(request.headers), request.data


class Rotation:
    """A rotation function for an instance of pytest_redoubt. `finishing_at` is the time just before it has moved AWSCURRENT."""

    def __init__(self, client):
        self.client, self.finishing_at = client, None

    def __call__(self, event, context):
        secret, version = event["SecretId"], event["ClientRequestToken"]
        if event["Step"] == "createSecret":
            self.client.put_secret_value(SecretId=secret, ClientRequestToken=version, SecretString=version, VersionStages=["AWSPENDING"])
        elif event["Step"] == "finishSecret":
            current = self.client.get_secret_value(SecretId=secret)["VersionId"]
            self.finishing_at = time.monotonic()
            self.client.update_secret_version_stage(SecretId=secret, VersionStage="AWSCURRENT", MoveToVersionId=version, RemoveFromVersionId=current)


class Watcher:
    """Keeps the cursor from one response to the next. `selection` has the member SecretIdList or Prefix."""

    def __init__(self, endpoint, region, credentials, **selection):
        self.endpoint, self.region, self.credentials, self.selection = endpoint, region, credentials, selection
        self.cursor = self.connection = self.response = None

    def send(self, wait=20):
        members = {**self.selection, "WaitSeconds": wait, **({"Cursor": self.cursor} if self.cursor else {})}
        headers, body = signed(self.endpoint, self.region, self.credentials, members)
        self.connection = http.client.HTTPConnection(urllib.parse.urlsplit(self.endpoint).netloc, timeout=60)
        self.connection.request("POST", "/", body, headers)
        return self

    def has_answer(self, seconds=0):
        return bool(select.select([self.connection.sock], [], [], seconds)[0])

    def receive(self):
        """Returns "reset", or the types of the changes by secret."""
        try:
            answer = self.connection.getresponse()
            self.response = json.loads(answer.read())
        finally:
            self.connection.close()
        if answer.status != 200:
            raise Refused(answer.status, self.response["__type"], self.response.get("message") or self.response.get("Message"))
        self.cursor = self.response["Cursor"]
        return "reset" if self.response["Reset"] else {change["SecretId"]: change["Type"] for change in self.response["Changes"]}

    def poll(self, wait=0):
        return self.send(wait).receive()

    def await_value(self):
        """Returns the time of the next response that reports a new value."""
        while "Value" not in dict(self.poll(20)).values():
            assert self.response["Changes"], "no value has changed"
        return time.monotonic()

    def begin(self):
        assert self.poll() == "reset"
        return self
