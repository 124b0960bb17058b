"""A fact is something that one client changes and any client can observe, such as a secret's value or a user's access.

Its client repeats each change until the change is acknowledged, so the states of a fact form a sequence. A member that is current must show the
last acknowledged state or a later one."""
import json
import time
import uuid

CANARY = "app/canary"  # users and roles show their access by reading this secret
CONSTANT = "app/constant"  # nobody changes this secret, so no member has a reason to withhold it
VALUE_MARK = "plaintext-"  # every value begins with this text, which no log may contain
REFUSALS = {"AccessDeniedException", "UnrecognizedClientException", "InvalidSignatureException"}
ALLOWED, REFUSED, MISSING, EXPIRED = "allowed", "refused", "missing", "expired"


class Abandoned(Exception):
    """A workload cannot go on with its present fact."""


def token():
    return str(uuid.uuid4())


def policy(effect, *actions, **more):
    return json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": effect, "Action": list(actions), **(more or {"Resource": "*"})}]})


class Fact:
    subject = ""  # "secret" or "identity"
    is_keyed = False  # true for a secret under an alias that names another key in each region
    spreads_late = False  # true after a change that a region may acknowledge while it is cut off
    acknowledged_by = None  # the node that has acknowledged such a change
    is_read_at_once = True  # observe() sends a single request

    def __init__(self, world, name, first_state):
        self.world, self.name, self.client = world, name, world.client
        self.states = [first_state]
        self.acknowledged = 0  # an index of `states`
        self.verified = 0  # the last state that all members have shown
        self.witnesses = {}  # each region, and the latest state that it has shown
        self.promises = []  # pairs of a time and the oldest state that was allowed then
        self.n_tries = 0  # the tries that the last call took
        self.is_retired = False  # a fact that has been violated is not checked again
        world.facts.append(self)

    def observe(self, client):
        """Returns the state that a client sees, and the region that has answered. The state is None without a usable answer."""
        raise NotImplementedError

    def call(self, action, done_if=(), client=None, first_via=None, **members):
        """Repeats a call until it is acknowledged. `done_if` has the errors by which a repetition learns that an earlier try took effect."""
        self.n_tries = 0
        while not self.is_retired:
            self.n_tries += 1
            answer = (client or self.client).but(**{"via": first_via} if first_via and self.n_tries == 1 else {}).call(action, **members)
            self.world.trace(f"{self.name}: {action} at {answer}")
            if answer.is_ok or (answer.code in done_if and self.n_tries > 1):
                return answer
            if not answer.is_unavailable and self.n_tries >= 8:  # a member may lag for a moment
                break  # the next check shows whether an earlier change is lost
            time.sleep(min(2, 0.1 * 2**min(self.n_tries, 5)))
        raise Abandoned

    def change(self, state, action, **arguments):
        self.states.append(state)
        answer = self.call(action, **arguments)
        self.acknowledged = len(self.states) - 1
        return answer

    def shows(self, client, floor):
        """Observes the fact. Returns whether the state is number `floor` or a later one, and the state."""
        state, region = self.observe(client)
        if state not in self.states[floor:]:
            return False, state
        self.witnesses[region] = self.states.index(state, floor)
        return True, state

    def was_seen_by_majority(self):
        return 2 * sum(self.witnesses.get(region, -1) >= self.acknowledged for region in self.world.plan.members) > len(self.world.plan.members)


class Secret(Fact):
    subject = "secret"

    def __init__(self, world, name):
        super().__init__(world, name, MISSING)
        self.id, self.version = name, None  # the version is the first one
        self.later_versions = []  # the ids of the other acknowledged versions

    def next_value(self):
        return f"{VALUE_MARK}{self.name}-{len(self.states)}"

    def create(self, **members):
        value = self.next_value()
        answer = self.change(value, "CreateSecret", Name=self.name, SecretString=value, ClientRequestToken=token(), **members)
        self.version = answer["VersionId"]
        self.id = self.world.rng.choice((self.name, answer["ARN"]))
        return self

    def put(self, first_via=None):
        value = self.next_value()
        action = self.world.rng.choice(("PutSecretValue", "UpdateSecret"))
        began = time.monotonic()
        answer = self.change(value, action, first_via=first_via, SecretId=self.id, SecretString=value, ClientRequestToken=token())
        self.later_versions.append(answer["VersionId"])
        self.world.writes.append((self.name, began, time.monotonic()))

    def observe(self, client):
        answer = client.call("GetSecretValue", SecretId=self.id)
        if answer.is_ok or answer.is_unavailable:
            return answer.members.get("SecretString"), answer.region
        return {"ResourceNotFoundException": MISSING, "DecryptionFailure": REFUSED}.get(answer.code, answer.code), answer.region


class Access(Fact):
    """Whether some credentials can read CANARY."""

    subject = "identity"

    def __init__(self, world, name):
        super().__init__(world, name, REFUSED)
        self.credentials = None

    def grant(self, action, **members):
        """Obtains the credentials. Their policy is in place already."""
        answer = self.call(action, **members)
        self.credentials = {"access_key": answer["AccessKeyId"], "secret_key": answer["SecretAccessKey"], "token": answer.members.get("SessionToken")}
        self.states.append(ALLOWED)
        self.acknowledged = 1

    def observe(self, client):
        if self.credentials is None:
            return REFUSED, None
        answer = client.but(**self.credentials).call("GetSecretValue", SecretId=CANARY)
        if answer.code == "ExpiredTokenException":  # no world lasts as long as a session
            return EXPIRED, answer.region
        if answer.is_behind and "cannot check the credentials" in answer.message and self.world.promised(self) == 0:
            return REFUSED, answer.region  # the member may lack the credentials yet, so it must refuse them with an error that SDKs retry
        return None if answer.is_unavailable else REFUSED if answer.code in REFUSALS else ALLOWED, answer.region
