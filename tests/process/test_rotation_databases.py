"""Users of real databases under rotation: the credentials in the secret log in, all the while that they change, that clients read them, and that
leaders die."""
import contextlib
import json
import os
import random
import threading
import time

import botocore.exceptions
import pytest

import databases
from cluster import Cluster, eventually
from seed import IS_LONG, SEED

EAST = "us-east-1"
ROTATIONS = int(os.environ.get("REDOUBT_ROTATIONS") or (15 if IS_LONG else 4))
KILLED_EVERY = 5 if IS_LONG else 2
LOGINS_APART = 0.3  # seconds; a login costs a tenth of one of a processor, which rotations need too
# Seconds within which who could not log in gets in with what he reads then. A single user has one password, and between its change and the move
# of AWSCURRENT a leader may die; of two alternating users nobody is ever kept out.
PATIENCE = {"redoubt-single-user": 30, "redoubt-alternating-users": 0}
GONE = (botocore.exceptions.BotoCoreError, botocore.exceptions.ClientError)


@pytest.fixture(scope="module")
def region():
    with Cluster(regions=(EAST,), nodes=3) as cluster:
        for node in cluster.nodes_of(EAST):
            with open(cluster.config(node), "a", encoding="ascii") as conf:
                conf.write("\n[rotation]\nretry = 1\n")
        yield cluster.start()


@pytest.fixture(scope="module")
def servers():
    with contextlib.ExitStack() as stack:
        yield [stack.enter_context(kind()) for kind in databases.kinds().values()]


class Anybody:
    """The nodes of a region as one endpoint: whoever is there answers."""

    def __init__(self, cluster):
        self.clients = [cluster.client(EAST, via=node, retries=0, read_timeout=15) for node in cluster.nodes_of(EAST)]

    def __call__(self, operation, **parameters):
        until = time.monotonic() + 60
        while True:
            for client in self.clients:
                try:
                    return getattr(client, operation)(**parameters)
                except GONE as error:
                    code = (getattr(error, "response", None) or {}).get("Error", {}).get("Code", "")
                    if code and not code.startswith(("ServiceUnavailable", "Internal")):
                        raise
            assert time.monotonic() < until, f"nobody answers {operation}"
            time.sleep(0.02)


class Reader(threading.Thread):
    """Reads the secret and logs in with it, again and again. `late`: how long each that failed at first had to try."""

    def __init__(self, call, arn, server):
        super().__init__(daemon=True)
        self.call, self.arn, self.server = call, arn, server
        self.stopping, self.error = threading.Event(), None
        self.logins, self.late, self.passwords = 0, [], set()

    def log_in(self):
        """A version that was read logs in while it is AWSCURRENT, and as AWSPREVIOUS until the next rotation begins. Who is slower than that, on
        a busy machine, reads again."""
        while True:
            read = self.call("get_secret_value", SecretId=self.arn)
            value = json.loads(read["SecretString"])
            self.passwords.add(value["password"])
            if self.server.can_log_in(value["username"], value["password"]):
                return True
            stages = labels(self.call, self.arn)
            carried = stages.get(read["VersionId"], [])
            others = [label for version, found in stages.items() if "AWSCURRENT" not in found for label in found]
            if "AWSCURRENT" in carried or ("AWSPREVIOUS" in carried and "AWSPENDING" not in others):
                return False

    def run(self):
        try:
            while not self.stopping.is_set():
                began = time.monotonic()
                if not self.log_in():
                    eventually(self.log_in, 60, what="a login with what the secret says")
                    self.late.append(time.monotonic() - began)
                self.logins += 1
                self.stopping.wait(LOGINS_APART)
        except BaseException as error:  # pylint: disable=broad-except
            self.error = error

    def stop(self):
        self.stopping.set()
        self.join()
        if self.error:
            raise self.error


def make_secret(call, server, function):
    """A user, and the secret that has the password; for alternating users a master's besides, which lets the service use it for this one."""
    user = f"app_{function.split('-')[1]}"
    if server.engine == "postgres":
        server.run(f"CREATE ROLE {user} LOGIN PASSWORD 'first'")
    else:
        server.run(f"CREATE USER {user}@'%' IDENTIFIED BY 'first'; GRANT SELECT ON mysql.* TO {user}@'%'")
    value = server.secret(user, "first")
    if function == "redoubt-single-user":
        return call("create_secret", Name=f"{server.engine}/single", SecretString=json.dumps(value))["ARN"]
    master = call("create_secret", Name=f"{server.engine}/master",
                  SecretString=json.dumps(server.secret(databases.ADMIN, databases.ADMIN_PASSWORD)))["ARN"]
    arn = call("create_secret", Name=f"{server.engine}/alternating", SecretString=json.dumps({**value, "masterarn": master}))["ARN"]
    call("put_resource_policy", SecretId=master, ResourcePolicy=json.dumps({"Version": "2012-10-17", "Statement": [{
        "Effect": "Allow", "Principal": {"Service": "secretsmanager.amazonaws.com"}, "Action": "secretsmanager:GetSecretValue",
        "Resource": "*", "Condition": {"ArnEquals": {"aws:SourceArn": arn}}}]}))
    return arn


def labels(call, arn):
    return call("describe_secret", SecretId=arn)["VersionIdsToStages"]


def is_rotated(call, arn, token):
    stages = labels(call, arn)
    assert sum("AWSCURRENT" in carried for carried in stages.values()) == 1
    return "AWSCURRENT" in stages[token]


def masters_told(cluster, arn):
    """Whose secrets the audit trails name beside this one's successful rotations."""
    events = [json.loads(line) for node in cluster.nodes_of(EAST) for path in (cluster.node_data(node) / "audit").glob("events.log*")
              for line in path.read_text().splitlines() if '"RotationSucceeded"' in line]
    return {event["additionalEventData"].get("MasterSecretId") for event in events if event["additionalEventData"]["SecretId"] == arn}


class Rotated:
    """A secret whose user is rotated, and somebody who logs in with it."""

    def __init__(self, call, server, function):
        self.call, self.server, self.function = call, server, function
        self.arn, self.token = make_secret(call, server, function), None
        self.reader = Reader(call, self.arn, server)
        self.reader.start()

    def begin(self, token):
        first = {} if self.token else {"RotationLambdaARN": self.function, "RotationRules": {"AutomaticallyAfterDays": 30}}
        self.token = self.call("rotate_secret", SecretId=self.arn, ClientRequestToken=token, **first)["VersionId"]

    def await_end(self):
        """And of a login that began behind it, however busy the machine is."""
        eventually(lambda: is_rotated(self.call, self.arn, self.token), 60, what=f"a rotation of {self.arn}")
        before = self.reader.logins
        eventually(lambda: self.reader.error or self.reader.logins > before + 1, 60, what=f"logins with {self.arn}")

    def check(self, cluster):
        self.reader.stop()
        late = max(self.reader.late, default=0)
        print(f"{self.server.engine}, {self.function}: {self.reader.logins} logins, the slowest after {late:.2f} s")
        master = self.call("describe_secret", SecretId=f"{self.server.engine}/master")["ARN"] if "alternating" in self.function else None
        assert master in masters_told(cluster, self.arn) <= {master, None}  # who only tells of the end has not read it
        assert late <= PATIENCE[self.function]
        assert len(self.reader.passwords) >= ROTATIONS


def test_the_secrets_always_log_in(region, servers):
    """All are rotated at the same time, so that each death of a leader meets several rotations."""
    print(f"seed {SEED}")
    dice = random.Random(SEED)
    call = Anybody(region)
    secrets = [Rotated(call, server, function) for server in servers for function in PATIENCE]
    began = time.monotonic()
    for i in range(ROTATIONS):
        for secret in secrets:
            secret.begin(f"{dice.getrandbits(128):032x}")
        killed = None
        if i % KILLED_EVERY == KILLED_EVERY - 1:
            time.sleep(dice.uniform(0, 0.15))
            killed = region.leader(EAST)
            if killed:
                region.kill(killed)
        for secret in secrets:
            secret.await_end()
        if killed:
            region.start(killed)
    print(f"{ROTATIONS} rotations of {len(secrets)} secrets in {time.monotonic() - began:.1f} s")
    for secret in secrets:
        secret.check(region)
