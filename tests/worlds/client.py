"""The clients of a world and their load balancer. boto3 would take more processor time than the servers do, so they use wire.py."""
import dataclasses
import json
import re
import time

import wire

TIMEOUT = 10  # seconds
TARGETS = {"secretsmanager": "secretsmanager", "kms": "TrentService"}
QUERY_VERSIONS = {"iam": "2010-05-08", "sts": "2011-06-15"}


@dataclasses.dataclass
class Answer:
    node: str | None
    status: int = 0  # 0 if no answer came
    code: str = ""  # the code of an error
    members: dict = dataclasses.field(default_factory=dict)  # for the Query protocol, the leaves of the XML
    is_behind: bool = False  # the answer says that its region is not current
    region: str | None = None  # the region that has answered, to which the node may have forwarded the request

    @property
    def is_ok(self):
        return self.status == 200

    @property
    def is_unavailable(self):
        """Returns true if an SDK would retry. It does so for a node with a wrong clock too."""
        return self.status == 0 or self.status >= 500 or "Throttling" in self.code or re.search("Signature (expired|not yet)", self.message)

    @property
    def message(self):
        return self.members.get("Message") or self.members.get("message") or ""

    def __getitem__(self, member):
        return self.members[member]

    def __str__(self):
        return f"{self.node}: {self.status or 'no answer'} {self.code} {self.message}".rstrip()


def exchange(deployment, node, timeout, **request):
    try:
        answer = wire.send(deployment, region=node, timeout=timeout, is_json=False, **request)
        answer.json = json.loads(answer.body) if answer.body.startswith(b"{") else {}
    except (OSError, ValueError):  # the second is for a connection that ends without a whole answer
        return Answer(node)
    members = dict(re.findall(r"<(\w+)>([^<]*)</\1>", answer.body.decode())) if answer.body.startswith(b"<") else answer.json
    return Answer(node, answer.status, "" if answer.status == 200 else members.get("Code") or answer.code, members,
                  "x-redoubt-behind-ms" in answer.headers, answer.headers.get("x-redoubt-region", deployment.region_of(node)))


def passes(deployment, node, path):
    return exchange(deployment, node, 1, method="GET", target=path).is_ok


class Balancer:
    """One name for all members. It checks every second which nodes are current, or at least ready, as the manual advises."""

    def __init__(self, deployment):
        self.deployment = deployment
        self.current, self.ready, self.n_requests = set(), set(), 0

    def check(self, node):
        while True:
            (self.current.add if passes(self.deployment, node, "/readyz?current") else self.current.discard)(node)
            (self.ready.add if node in self.current or passes(self.deployment, node, "/readyz") else self.ready.discard)(node)
            time.sleep(1)

    def choose(self):
        members = self.deployment.nodes_of(*self.deployment.members)
        nodes = [node for node in members if node in self.current] or [node for node in members if node in self.ready]
        self.n_requests += self.deployment.plan.balancer == "round-robin"
        return nodes[self.n_requests % len(nodes)] if nodes else None


@dataclasses.dataclass(frozen=True)
class Client:
    """A caller. Without `via`, each of its requests goes through the balancer."""

    balancer: Balancer
    access_key: str
    secret_key: str
    region: str
    token: str | None = None
    via: str | None = None
    is_linearizable: bool = False
    needs_current: bool = False  # an answer of a region that is not current counts as none

    def but(self, **changes):
        return dataclasses.replace(self, **changes)

    def call(self, action, timeout=TIMEOUT, **members):
        """`action` is written as in a policy, such as "kms:CreateKey". The service of a bare name is Secrets Manager."""
        deployment, node = self.balancer.deployment, self.via or self.balancer.choose()
        service, _, operation = action.rpartition(":")
        service = service or "secretsmanager"
        if node is None:
            return Answer(None)
        if service in QUERY_VERSIONS:
            headers, body = {"Content-Type": wire.FORM_TYPE}, wire.form({"Action": operation, "Version": QUERY_VERSIONS[service], **members})
        else:
            headers, body = {"Content-Type": wire.JSON_TYPE, "X-Amz-Target": f"{TARGETS[service]}.{operation}"}, json.dumps(members)
        headers |= {"X-Amz-Security-Token": self.token} if self.token else {}
        headers |= {"x-redoubt-consistency": "linearizable"} if self.is_linearizable else {}
        signer = wire.Signer(deployment, access_key=self.access_key, secret_key=self.secret_key, region=self.region, service=service)
        answer = exchange(deployment, node, timeout, headers=signer.sign(headers=headers, body=body.encode()), body=body.encode())
        return Answer(node) if answer.is_behind and self.needs_current else answer
