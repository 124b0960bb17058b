"""Each allocation that a request makes fails once, in a server under AddressSanitizer: the request ends in an answer that is right, in an
error of AWS's form that says "try again", or with a closed connection; the same request works then, which for a write means that nothing
else was stored under its token; and nothing leaks.

`redoubt_failing_memory` (failing_memory.c) counts the allocations of a kind of thread and lets one fail. Allocations with the same callers are
one place. Each kind of request tries every place that no other had before, or as many as there is time for. REDOUBT_SEED replays their
choice, REDOUBT_SECONDS is the time."""
import base64
import collections
import itertools
import json
import mmap
import os
import random
import re
import socket
import struct
import time
import uuid

import pytest

import cluster as harness
from cluster import ACCOUNT, Cluster, eventually
from functions import Functions, idle
from seed import SEED
from wire import FORM_TYPE, JSON_TYPE, Signer, address, form

BINARY = os.environ.get("REDOUBT_FAILING_MEMORY_BINARY") or os.path.join(os.path.dirname(harness.BINARY), "tests/process/redoubt_failing_memory")
SECONDS = float(os.environ.get("REDOUBT_SECONDS") or 20)
REGION = "us-east-1"
HEAD, CALLERS, PLACES = struct.Struct("16sIII"), 2036, 8192  # struct control
NOT_REACHED, FAILED, SPARED = range(3)
FUNCTION = f"arn:aws:lambda:{REGION}:{ACCOUNT}:function:rotate"
ROLE = f"arn:aws:iam::{ACCOUNT}:role/app"


class Memory:
    """What failing_memory.c does."""

    def __init__(self, path):
        with open(path, "wb") as file:
            file.truncate(HEAD.size + CALLERS + 4 * PLACES)
        with open(path, "r+b") as file:
            self.map = mmap.mmap(file.fileno(), 0)

    def watch(self, thread, fail_at=0):
        self.map[:HEAD.size] = HEAD.pack(b"", 0, fail_at, NOT_REACHED)
        self.map[:16] = thread.encode().ljust(16, b"\0")

    def stop(self):
        """(how many there were, what became of the one that was to fail)"""
        self.map[:16] = bytes(16)
        return HEAD.unpack(self.map[:HEAD.size])[1::2]

    def callers(self):
        return self.map[HEAD.size:HEAD.size + CALLERS].split(b"\0")[0].decode()

    def places(self, count):
        return struct.unpack_from(f"{min(count, PLACES)}I", self.map, HEAD.size + CALLERS)


class Server:
    def __init__(self, cluster, memory):
        self.cluster, self.memory = cluster, memory
        self.seen = set()
        self.choice = random.Random(SEED)
        self.numbers = itertools.count()
        iam = cluster.client(REGION, service="iam")
        iam.create_user(UserName="ann")
        iam.put_user_policy(UserName="ann", PolicyName="all", PolicyDocument=json.dumps(
            {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "*", "Resource": "*",
                                                     "Condition": {"StringLike": {"aws:username": "a*"}}}]}))
        key = iam.create_access_key(UserName="ann")["AccessKey"]
        self.ann = {"access_key": key["AccessKeyId"], "secret_key": key["SecretAccessKey"]}
        iam.create_role(RoleName="app", AssumeRolePolicyDocument=json.dumps(
            {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"AWS": ACCOUNT}}]}))
        secrets = cluster.client(REGION)
        self.secrets = secrets
        for name in ("db", "put", "update"):
            secrets.create_secret(Name=name, SecretString="first", Description="d", Tags=[{"Key": "k", "Value": "v"}])
        kms = cluster.client(REGION, service="kms")
        self.key = kms.create_key()["KeyMetadata"]["KeyId"]
        self.ciphertext = base64.b64encode(kms.encrypt(KeyId=self.key, Plaintext=b"text")["CiphertextBlob"]).decode()

    def signed(self, service, headers, body):
        signer = Signer(self.cluster, service=service, **self.ann)
        return "POST", signer.sign(headers=headers, body=body), body

    def json(self, service, operation, **members):
        target = {"secretsmanager": "secretsmanager", "kms": "TrentService"}[service]
        return self.signed(service, {"Content-Type": JSON_TYPE, "X-Amz-Target": f"{target}.{operation}"}, json.dumps(members).encode())

    def query(self, service, operation, **members):
        version = {"iam": "2010-05-08", "sts": "2011-06-15"}[service]
        return self.signed(service, {"Content-Type": FORM_TYPE}, form({"Action": operation, "Version": version, **members}).encode())

    def send(self, method, headers, body, path="/"):
        """None: the connection was closed without a word."""
        head = f"{method} {path} HTTP/1.1\r\n" + "".join(
            f"{k}: {v}\r\n" for k, v in {"Host": "x", "Connection": "close", "Content-Length": len(body), **headers}.items()) + "\r\n"
        data = b""
        is_admin = path != "/"
        with socket.socket(socket.AF_UNIX if is_admin else socket.AF_INET) as s:
            s.settimeout(20)
            s.connect(str(self.cluster.node_data(REGION) / "admin.sock") if is_admin else address(self.cluster))
            try:
                s.sendall(head.encode() + body)
                while piece := s.recv(65536):
                    data += piece
            except ConnectionError:
                pass
        return read(data) if data else None


def read(data):
    """(status, body) of exactly one answer."""
    head, _, body = data.partition(b"\r\n\r\n")
    length = re.search(rb"(?i)\r\ncontent-length: (\d+)", head)
    assert length and int(length[1]) == len(body), data
    return int(head.split()[1]), body.decode()


@pytest.fixture(scope="module")
def server():
    if not os.path.exists(BINARY):
        pytest.skip("only a build with AddressSanitizer has redoubt_failing_memory")
    print(f"REDOUBT_SEED={SEED}")
    with Functions() as endpoint, Cluster(regions=[REGION]) as cluster:
        endpoint["rotate"] = idle
        with open(cluster.config(REGION), "a", encoding="ascii") as conf:
            conf.write(f"\n[rotation]\nlambda_endpoint = {endpoint.url}\n")
        cluster.binaries[REGION] = BINARY
        memory = Memory(cluster.folder / "memory")
        cluster.start(env={"REDOUBT_FAILING_MEMORY": str(cluster.folder / "memory")})
        yield Server(cluster, memory)


def secrets(operation, **members):
    return lambda server, n: server.json("secretsmanager", operation, **{k: v(n) if callable(v) else v for k, v in members.items()})


def token(n):
    return str(uuid.UUID(int=n + 2**64))


# Each twice with the same number is no error.
REQUESTS = {
    "create": secrets("CreateSecret", Name=lambda n: f"new/{n}", SecretString="value", ClientRequestToken=token,
                      Tags=[{"Key": "k", "Value": "v"}]),
    "get": secrets("GetSecretValue", SecretId="db"),
    "describe": secrets("DescribeSecret", SecretId="db"),
    "batch": secrets("BatchGetSecretValue", SecretIdList=["db", "put"]),
    "list": secrets("ListSecrets", Filters=[{"Key": "name", "Values": ["d"]}]),
    "put": secrets("PutSecretValue", SecretId="put", SecretString=lambda n: f"value {n}", ClientRequestToken=token),
    "update": secrets("UpdateSecret", SecretId="update", SecretString=lambda n: f"value {n}", ClientRequestToken=token, Description="e"),
    "rotate": secrets("RotateSecret", SecretId=lambda n: f"rotate/{n}", RotationLambdaARN=FUNCTION, RotateImmediately=False,
                      ClientRequestToken=token, RotationRules={"ScheduleExpression": "rate(10 days)"}),
    "encrypt": lambda server, n: server.json("kms", "Encrypt", KeyId=server.key, Plaintext="dGV4dA=="),
    "decrypt": lambda server, n: server.json("kms", "Decrypt", CiphertextBlob=server.ciphertext),
    "data key": lambda server, n: server.json("kms", "GenerateDataKey", KeyId=server.key, KeySpec="AES_256"),
    "get user": lambda server, n: server.query("iam", "GetUser", UserName="ann"),
    "put policy": lambda server, n: server.query("iam", "PutUserPolicy", UserName="ann", PolicyName="more", PolicyDocument=json.dumps(
        {"Version": "2012-10-17", "Statement": [{"Effect": "Deny", "Action": "s3:*", "Resource": f"arn:aws:s3:::{n}"}]})),
    "assume role": lambda server, n: server.query("sts", "AssumeRole", RoleArn=ROLE, RoleSessionName="session"),
    "who": lambda server, n: server.query("sts", "GetCallerIdentity"),
    "unsigned": lambda server, n: ("POST", {"Content-Type": JSON_TYPE, "X-Amz-Target": "secretsmanager.GetSecretValue"}, b"{}"),
    "malformed": lambda server, n: server.signed("secretsmanager", {"Content-Type": JSON_TYPE, "X-Amz-Target": "secretsmanager.GetSecretValue"},
                                                 b"{\"SecretId\":"),
    "no HTTP": lambda server, n: ("POST", {"Host": "a\0b"}, b""),
    "status": lambda server, n: ("GET", {}, b"", "/v1/status"),
    "key status": lambda server, n: ("GET", {}, b"", "/v1/key/status"),
    "regions": lambda server, n: ("GET", {}, b"", "/v1/regions"),
    "apply": lambda server, n: ("POST", {}, json.dumps({"document": json.dumps(
        {"accounts": {ACCOUNT: {"users": {"bob": {"tags": {"n": str(n)}}}}}})}).encode(), "/v1/identities/apply"),
}
# The function is still being tried for the request before.
PENDING = "A previous rotation isn't complete."
# What a request may end in when there is no memory: the service's own failure, which clients repeat. Without a code: the administrator's
# endpoints, and what could not even be read or worded.
SORRY = {(500, "InternalFailure"), (500, "InternalServiceError"), (503, "ServiceUnavailable"), (503, None), (504, None)}
# What no two answers have in common.
MADE_ANEW = re.compile(r'[0-9a-f]{8}-[0-9a-f-]{27}|[A-Za-z0-9+/=]{40,}|/\d+-\w{6}|(?:ASIA|AROA)\w+|\d|"changes":\[.*?\],')


def code_of(answer):
    """(status, error code) of an answer; all errors have a form that AWS's clients read."""
    if answer is None:
        return None
    status, body = answer
    match = re.search(r'"__type" ?: ?"(?:[^"]*#)?([^"]*)"|<Code>([^<]*)</Code>', body)
    return status, match and (match[1] or match[2])


def common(answer):
    """What all answers to such requests have in common."""
    return answer[0], MADE_ANEW.sub("", answer[1])


def chosen_places(server, thread, ask):
    """Numbers of allocations: one of each place that no request before this one had."""
    server.memory.watch(thread)
    ask()
    count, _ = server.memory.stop()
    places = {}
    for number, place in enumerate(server.memory.places(count), 1):
        places.setdefault(place, []).append(number)
    new = [server.choice.choice(numbers) for place, numbers in places.items() if place and place not in server.seen]
    server.seen |= places.keys()
    server.choice.shuffle(new)
    return count, new


@pytest.mark.parametrize("thread, name", [("http", name) for name in REQUESTS] + [("audit", "put"), ("audit", "get")])
def test_every_allocation(server, thread, name):
    def prepare():
        number = next(server.numbers)
        if name == "rotate":
            server.secrets.create_secret(Name=f"rotate/{number}", SecretString="first")
        return lambda: server.send(*REQUESTS[name](server, number))

    usual = [prepare()() for _ in range(4)][-1]
    count, chosen = chosen_places(server, thread, prepare())
    began = time.monotonic()
    outcomes, wrong = collections.Counter(), []
    for number in chosen:
        if time.monotonic() > began + SECONDS / len(REQUESTS):
            break
        ask = prepare()
        server.memory.watch(thread, number)
        answer = ask()
        outcomes[code_of(answer), server.memory.stop()[1]] += 1
        where = f"{thread}: {name}, allocation {number}: {server.memory.callers()}"
        assert server.cluster.processes[REGION].poll() is None, f"{where}\n{server.cluster.tail(REGION)}"
        if answer is not None and code_of(answer) not in SORRY and common(answer) != common(usual):
            wrong.append(f"{where}\n  {answer}\n  {usual}")
        again = eventually(lambda: (lambda answer: None if PENDING in answer[1] else answer)(ask()))
        if common(again) != common(usual):
            wrong.append(f"{where}\n  afterwards {again}\n  {usual}")
    print(f"{thread}: {name}: {count} allocations, {outcomes.total()} of {len(chosen)} new places tried in "
          f"{time.monotonic() - began:.1f} s: {dict(outcomes)}")
    print("\n".join(wrong))
    assert not wrong
