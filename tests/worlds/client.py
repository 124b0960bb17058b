"""The clients of a world and their load balancer. boto3 would take more processor time than the servers do, so they use wire.py."""
import dataclasses
import json
import re
import time

import wire
from connections import Connections

TIMEOUT = 10  # seconds
SDK_ATTEMPTS, SDK_BACKOFF_SECONDS = 3, 0.05  # the backoff doubles with each attempt
CHECK_SECONDS, FAST_CHECK_SECONDS = 1, 0.2  # as in packaging/balancers/haproxy.cfg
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
    retry_after: float = 0  # the seconds that the header x-amz-retry-after asks an SDK to wait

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


class Balancer:
    """One name for all sites. It checks which nodes are current, or at least ready, as the manual advises."""

    def __init__(self, deployment):
        self.deployment, self.connections = deployment, Connections(deployment.ca)
        self.nodes, self.current, self.ready, self.n_requests = [], set(), set(), 0

    def exchange(self, node, timeout, **request):
        try:
            answer = self.connections.exchange(self.deployment.machines[node].port, timeout, **request)
        except OSError:
            return Answer(node)
        answer.json = json.loads(answer.body) if answer.body.startswith(b"{") else {}
        members = dict(re.findall(r"<(\w+)>([^<]*)</\1>", answer.body.decode())) if answer.body.startswith(b"<") else answer.json
        return Answer(node, answer.status, "" if answer.status == 200 else members.get("Code") or answer.code, members,
                      "x-redoubt-behind-ms" in answer.headers, answer.headers.get("x-redoubt-region", self.deployment.region_of(node)),
                      int(answer.headers.get("x-amz-retry-after", 0)) / 1000)

    def passes(self, node, path):
        return self.exchange(node, 1, method="GET", target=path).is_ok

    def check(self, node):
        """Checks a node once. Two equal results in a row change its state."""
        def results():
            is_current = self.passes(node, "/readyz?current")
            return is_current, is_current or self.passes(node, "/readyz")
        if node in self.nodes and (first := results()) != (node in self.current, node in self.ready):
            time.sleep(FAST_CHECK_SECONDS)
            for backend, before, now in zip((self.current, self.ready), first, results()):
                if before == now:
                    (backend.add if now else backend.discard)(node)
        time.sleep(CHECK_SECONDS)

    def backend(self):
        return [node for node in self.nodes if node in self.current] or [node for node in self.nodes if node in self.ready]

    def choose(self):
        """The balancer skips a node that refuses connections, and the client does not notice that."""
        nodes = [node for node in self.backend() if node in self.deployment.processes]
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
    keeps_connections: bool = True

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
        answer = self.balancer.exchange(node, timeout, is_kept=self.keeps_connections, headers=signer.sign(headers=headers, body=body.encode()),
                                        body=body.encode())
        return Answer(node) if answer.is_behind and self.needs_current else answer

    def call_as_sdk(self, action, **members):
        """Makes the attempts of a current SDK, and returns their answers. A kept connection stays at its node while the balancer lists that
        node, and a new connection may land there again. The attempts therefore assume the worst."""
        answers, node = [], self.via
        for attempt in range(SDK_ATTEMPTS):
            node = node if node in self.balancer.backend() and node in self.balancer.deployment.processes else self.balancer.choose()
            answers.append(self.but(via=node).call(action, **members))
            if not answers[-1].is_unavailable:
                break
            time.sleep(max(answers[-1].retry_after, SDK_BACKOFF_SECONDS * 2**attempt))
        return answers

    def must(self, action, **members):
        """Makes a call that has to succeed soon, because no fault is active."""
        for _ in range(20):
            if (answer := self.call(action, **members)).is_ok:
                return answer
            time.sleep(0.25)
        raise AssertionError(f"{action}: {answer}")
