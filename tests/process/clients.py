"""Two tools that people and their programs call the services with, behind one form, so that a sequence of calls is written once and made by
each: the AWS CLI and the AWS SDK for JavaScript."""
import base64
import functools
import json
import pathlib
import re
import subprocess
import urllib.parse
import uuid

import wire
from cluster import REGIONS
from npm import installed_client

HERE = pathlib.Path(__file__).resolve().parent
SERVICES = ("iam", "kms", "secretsmanager", "sts")


class Refused(Exception):
    def __init__(self, code, message):
        super().__init__(f"{code}: {message}")
        self.code, self.message = code, message


class Relay:
    """A process that answers each line with a line."""

    def __init__(self, command, **kwargs):
        self.process = subprocess.Popen(command, text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE, **kwargs)

    def ask(self, question, **kwargs):
        self.process.stdin.write(json.dumps(question, **kwargs) + "\n")
        self.process.stdin.flush()
        line = self.process.stdout.readline()
        assert line, "the relay ended; its last words are above"
        return line

    def close(self):
        self.process.stdin.close()
        assert self.process.wait(timeout=60) == 0


def hyphenated(name):
    """Returns the AWS CLI's spelling of an operation or a member: RotationLambdaARN becomes rotation-lambda-arn."""
    return re.sub(r"(?<=[a-z0-9])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z])", "-", name).lower()


class Cli(Relay):
    """Members become options, as somebody would type them; bytes are in a file."""

    def __init__(self, cluster):
        super().__init__(["/usr/bin/python3", str(HERE / "cli_relay.py")], env={**cluster.environment(), "AWS_PAGER": ""})
        self.endpoint, self.folder = cluster.endpoint(REGIONS[0]), cluster.folder

    def option(self, name, value):
        """Joins the value to its flag with "=". As a separate argument, a value that starts with a hyphen would be read as another option."""
        if isinstance(value, bool):
            return f"--{hyphenated(name)}" if value else f"--no-{hyphenated(name)}"
        if isinstance(value, bytes):
            (self.folder / name).write_bytes(value)
            value = f"fileb://{self.folder / name}"
        return f"--{hyphenated(name)}={value if isinstance(value, str) else json.dumps(value)}"

    def call(self, keys, region, service, operation, members):
        keys = {"AWS_ACCESS_KEY_ID": keys["AccessKeyId"], "AWS_SECRET_ACCESS_KEY": keys["SecretAccessKey"],
                "AWS_SESSION_TOKEN": keys.get("SessionToken", "")}
        words = ["--endpoint-url", self.endpoint, "--region", region, "--output", "json", service, hyphenated(operation),
                 *(self.option(name, value) for name, value in members.items())]
        status, answer, complaint = json.loads(self.ask({"environment": keys, "words": words}))
        refusal = re.search(r"An error occurred \((\w+)\) when calling the \w+ operation: (.*)", complaint, re.S)
        if refusal:
            raise Refused(refusal[1], refusal[2].strip())
        assert status == 0, complaint
        return json.loads(answer or "{}")


class Sdk(Relay):
    def __init__(self, cluster):
        folder, node = installed_client()
        super().__init__([node, "relay.mjs", cluster.endpoint(REGIONS[0])], cwd=folder, env=cluster.environment())

    def call(self, keys, region, service, operation, members):
        keys = {name[0].lower() + name[1:]: keys[name] for name in ("AccessKeyId", "SecretAccessKey", "SessionToken") if name in keys}
        line = self.ask({"service": service, "operation": operation, "members": members, "region": region, "keys": keys},
                        default=lambda value: {"bytes": base64.b64encode(value).decode()})
        result = json.loads(line, object_hook=lambda value: value["bytes"] if value.keys() == {"bytes"} else value)
        if "refusal" in result:
            raise Refused(*result["refusal"])
        return result["answer"]


class Wire:
    """Signs the calls of Secrets Manager and KMS itself. A simulation has no network from which it could install an SDK."""

    def __init__(self, cluster):
        self.cluster = cluster

    def call(self, keys, region, service, operation, members):
        signer = wire.Signer(self.cluster, access_key=keys["AccessKeyId"], secret_key=keys["SecretAccessKey"], region=region, service=service)
        target = {"secretsmanager": "secretsmanager", "kms": "TrentService"}[service]
        token = {"ClientRequestToken": str(uuid.uuid4())} if operation == "CreateSecret" else {}
        answer = wire.call(self.cluster, operation, token | members, {"X-Amz-Target": f"{target}.{operation}"}, signer)
        if answer.status != 200:
            raise Refused(answer.code, answer.body.decode())
        return answer.json


class Caller:
    """Somebody with keys and a tool: caller.kms("DescribeKey", KeyId=…) is the answer, in which bytes are base64."""

    def __init__(self, tool, keys, region=REGIONS[0]):
        self.tool, self.keys, self.region = tool, keys, region
        for service in SERVICES:
            setattr(self, service, functools.partial(self.call, service))

    def call(self, service, operation, /, **members):
        return self.tool.call(self.keys, self.region, service, operation, members)


def refusal(call, operation, /, **members):
    """(code, message) of a call that must be refused. The SDK for JavaScript names some errors by their class, others by their code."""
    try:
        answer = call(operation, **members)
    except Refused as refused:
        return refused.code.removesuffix("Exception"), refused.message
    raise AssertionError(f"{operation} was answered: {answer}")


def document(policy):
    """A policy of an IAM answer: the AWS CLI has parsed it, others get it as the service wrote it."""
    return policy if isinstance(policy, dict) else json.loads(urllib.parse.unquote(policy))
