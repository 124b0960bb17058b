"""The work of a world's clients. Each workload is a function that a thread of its own calls again and again."""
import base64
import contextlib
import hashlib
import itertools
import json
import time

from cluster import ACCOUNT
from facts import ALLOWED, CANARY, MISSING, REFUSED, Abandoned, Access, Fact, Secret, policy, token

READ = policy("Allow", "secretsmanager:GetSecretValue")
DENY = policy("Deny", "*")
ANYBODY = {"Principal": {"AWS": f"arn:aws:iam::{ACCOUNT}:root"}}  # in the account, if its own policies agree
DESCRIBE = policy("Allow", "secretsmanager:DescribeSecret", Resource="*", **ANYBODY)
NUMBERS = itertools.count()


def new_name(kind):
    return f"{kind}-{next(NUMBERS)}"


def rest(world, seconds):
    time.sleep(world.rng.uniform(0, 2 * seconds))


def rewrite(world, secret, n_writes):
    for _ in range(world.rng.randint(1, n_writes)):
        rest(world, 1)
        secret.put()


def values(world, **members):
    secret = Secret(world, new_name("app/value")).create(**members)
    is_settled = secret.n_tries == 1  # a try without an answer may still arrive, and create a deleted secret again
    rewrite(world, secret, 12)
    action, members = world.rng.choice((("TagResource", {"Tags": [{"Key": "team", "Value": "blue"}]}),
                                        ("UpdateSecret", {"Description": "changed", "ClientRequestToken": token()}),
                                        ("PutResourcePolicy", {"ResourcePolicy": DESCRIBE}),
                                        ("UpdateSecretVersionStage", {"VersionStage": "tested", "MoveToVersionId": secret.version})))
    secret.call(action, SecretId=secret.id, **members)
    ending = world.rng.choice(("keep", "keep", "delete", "schedule"))
    if ending == "delete" and is_settled:
        secret.change(MISSING, "DeleteSecret", done_if=["ResourceNotFoundException"], SecretId=secret.id, ForceDeleteWithoutRecovery=True)
    elif ending == "schedule":
        secret.change("InvalidRequestException", "DeleteSecret", done_if=["InvalidRequestException"], SecretId=secret.id)
        if secret.n_tries == 1:  # a try without an answer may still be on its way
            rest(world, 2)
            secret.change(secret.states[-2], "RestoreSecret", SecretId=secret.id)


def outside_replicas(world):
    """Gives secrets of the group a replica in a region that is not a member."""
    values(world, AddReplicaRegions=[{"Region": world.plan.spare[0]}])


def adopted(world):
    """Goes on writing the secret that is older than the group."""
    rest(world, 5)
    world.adopted.put()


def replicas(world):
    """Uses a secret outside the group. It has AWS's weaker promises, so it only adds load and crosses the group's paths."""
    if not world.plan.prefix or world.operator.is_repairing:  # each round causes a problem for a while
        raise Abandoned
    name, (primary, *others) = new_name("other/replicated"), world.rng.sample(world.plan.members, min(3, len(world.plan.members)))
    client = world.client.but(region=primary)
    client.call("CreateSecret", Name=name, SecretString="first", ClientRequestToken=token(),
                AddReplicaRegions=[{"Region": region} for region in others])
    for _ in range(4):
        rest(world, 2)
        client.call("PutSecretValue", SecretId=name, SecretString=token(), ClientRequestToken=token())
    client.but(region=others[0]).call("StopReplicationToReplica", SecretId=name)
    rest(world, 2)
    client.call("RemoveRegionsFromReplication", SecretId=name, RemoveReplicaRegions=others[1:])
    client.call("DeleteSecret", SecretId=name, ForceDeleteWithoutRecovery=True)


def widening(world):
    """Widens the prefix from "app/" to "app". Secrets under the new prefix must then be as safe as the others."""
    rest(world, 15)
    node = world.balancer.choose()
    if node is None or not world.plan.has_majority_acks:
        raise Abandoned
    if world.deployment.run(node, "failover-group", "update", world.deployment.group, "--prefix", "app").returncode == 0:
        while True:
            rewrite(world, Secret(world, new_name("apple")).create(), 12)


# ---- identities ----

def create_user(world, name):
    """Returns the access of a new user who may read all secrets, and use no KMS key."""
    user = Access(world, name)
    user.call("iam:CreateUser", done_if=["EntityAlreadyExists"], UserName=name)
    user.n_tries_to_create = user.n_tries
    user.call("iam:PutUserPolicy", UserName=name, PolicyName="read", PolicyDocument=READ)
    user.has_stray_grant = user.n_tries > 1  # a try without an answer may still be on its way
    user.grant("iam:CreateAccessKey", UserName=name)
    return user


def users(world):
    user = create_user(world, new_name("user"))
    name, key = user.name, user.credentials["access_key"]
    rest(world, 3)
    ending = world.rng.choice(("keep", "keep", "deny", "detach", "deactivate", "delete"))
    if ending == "deny":
        user.change(REFUSED, "iam:PutUserPolicy", UserName=name, PolicyName="deny", PolicyDocument=DENY)
    elif ending == "detach" and not user.has_stray_grant:
        user.change(REFUSED, "iam:DeleteUserPolicy", done_if=["NoSuchEntity"], UserName=name, PolicyName="read")
    elif ending == "deactivate":
        user.spreads_late = True
        user.acknowledged_by = user.change(REFUSED, "iam:UpdateAccessKey", UserName=name, AccessKeyId=key, Status="Inactive").node
    elif ending == "delete":
        user.change(REFUSED, "iam:DeleteAccessKey", done_if=["NoSuchEntity"], UserName=name, AccessKeyId=key)
        user.call("iam:DeleteUserPolicy", done_if=["NoSuchEntity"], UserName=name, PolicyName="read")
        user.call("iam:DeleteUser", done_if=["NoSuchEntity"], UserName=name)


def roles(world):
    name = new_name("role")
    session = Access(world, name)
    trust = policy("Allow", "sts:AssumeRole", **ANYBODY)
    session.call("iam:CreateRole", done_if=["EntityAlreadyExists"], RoleName=name, AssumeRolePolicyDocument=trust)
    if session.n_tries > 1 and (world.plan.mode != "automatic" or len(world.deployment.voters) > 3):
        raise Abandoned  # a minority may have another role of this name, and only a home that waits for a majority refuses its sessions
    session.call("iam:PutRolePolicy", RoleName=name, PolicyName="read", PolicyDocument=READ)
    session.grant("sts:AssumeRole", client=world.reader, RoleArn=f"arn:aws:iam::{ACCOUNT}:role/{name}", RoleSessionName="world")
    rest(world, 6)
    if world.rng.random() < 0.5:
        session.change(REFUSED, "iam:PutRolePolicy", RoleName=name, PolicyName="deny", PolicyDocument=DENY)


# ---- KMS keys ----

def use_key(world, secret, key, n_rounds=4):
    """Writes a secret under a customer key. The reader, who has no right to any key, must never get a value."""
    secret.create(KmsKeyId=key)
    for _ in range(n_rounds):
        rewrite(world, secret, 3)
        answer = world.reader.call("GetSecretValue", SecretId=secret.id)
        if answer.is_ok:
            world.report("refused-caller", f"a user without kms:Decrypt has read {secret.name} at {answer}")


def create_key(world, secret, region, **members):
    key = secret.call("kms:CreateKey", client=world.client.but(region=region), **members)["KeyMetadata"]["Arn"]
    if world.rng.random() < 0.3:
        client = world.client.but(region=region)
        grant = secret.call("kms:CreateGrant", client=client, KeyId=key, GranteePrincipal=f"arn:aws:iam::{ACCOUNT}:user/reader",
                            Operations=["DescribeKey"])
        secret.call("kms:RevokeGrant", done_if=["NotFoundException"], client=client, KeyId=key, GrantId=grant["GrantId"])
    return key


def shared_keys(world):
    """Gives every region a key for a secret, as the manual asks. The keys have one alias, or are replicas of a multi-Region key."""
    secret, home = Secret(world, new_name("app/keyed")), world.plan.signing_region
    if world.rng.random() < 0.5 and not world.plan.takes_keys:
        secret.is_keyed, key = True, "alias/" + secret.name
        for region in world.deployment.regions:
            secret.call("kms:CreateAlias", done_if=["AlreadyExistsException"], client=world.client.but(region=region), AliasName=key,
                        TargetKeyId=create_key(world, secret, region))
            world.last_key_time = time.monotonic()
    else:
        world.circumstances.add("multi-region-key")
        key = create_key(world, secret, home, MultiRegion=True)
        for region in [region for region in world.deployment.regions if region != home]:
            secret.call("kms:ReplicateKey", done_if=["AlreadyExistsException"], KeyId=key, ReplicaRegion=region)
            secret.call("kms:Encrypt", client=world.client.but(region=region), KeyId=key.replace(home, region), Plaintext="AA==")
    use_key(world, secret, key)


class Ciphertext(Fact):
    """Whether something that a key has encrypted can be decrypted."""

    subject = "secret"

    def __init__(self, world, name, key):
        super().__init__(world, name, MISSING)
        self.blob = None
        self.states.append("decrypts")
        self.blob = self.call("kms:Encrypt", KeyId=key, Plaintext="AA==")["CiphertextBlob"]
        self.acknowledged = 1

    def observe(self, client):
        if self.blob is None:
            return MISSING, None
        answer = client.call("kms:Decrypt", CiphertextBlob=self.blob)
        return "decrypts" if answer.is_ok else None if answer.is_unavailable else MISSING, answer.region

    def shows(self, client, floor):
        """A key whose creation a failover may have lost is regional, and gives no answer while its region is away."""
        is_shown, state = super().shows(client, floor)
        return is_shown or floor == 0, state


class KeyAccess(Fact):
    """Whether the reader may use the key of a secret."""

    subject = "identity"

    def __init__(self, world, secret):
        super().__init__(world, f"{secret.name}/access", REFUSED)
        self.secret = secret

    def observe(self, client):
        answer = client.but(**self.world.reader_credentials).call("GetSecretValue", SecretId=self.secret.name)
        return None if answer.is_unavailable else ALLOWED if answer.is_ok else REFUSED, answer.region


def disable_key(world, secret, key):
    secret.change(REFUSED, "kms:DisableKey", KeyId=key)
    if secret.n_tries == 1:  # a try without an answer may still be on its way
        rest(world, 4)
        secret.change(secret.states[-2], "kms:EnableKey", KeyId=key)


def rotate_key(world, secret, key):
    for _ in range(3):
        Ciphertext(world, new_name("ciphertext"), key)
        world.client.call("kms:RotateKeyOnDemand", KeyId=key)
        rest(world, 0.2)
    secret.put()


def withdraw_grant(world, secret, key):
    access, reader = KeyAccess(world, secret), f"arn:aws:iam::{ACCOUNT}:user/reader"
    grant = access.change(ALLOWED, "kms:CreateGrant", KeyId=key, GranteePrincipal=reader, Operations=["Decrypt"])
    rest(world, 3)
    if access.n_tries == 1 and world.rng.random() < 0.5:
        access.change(REFUSED, "kms:RetireGrant", done_if=["NotFoundException"], GrantToken=grant["GrantToken"])
    else:
        statements = [{"Effect": "Allow", "Action": "kms:*", "Resource": "*", **ANYBODY},
                      {"Effect": "Deny", "Action": "kms:*", "Resource": "*", "Principal": {"AWS": reader}}]
        access.change(REFUSED, "kms:PutKeyPolicy", KeyId=key, Policy=json.dumps({"Version": "2012-10-17", "Statement": statements}))


def local_keys(world):
    """Does what every example for Terraform does: it creates one key, and names it in CreateSecret. A majority group that does not take
    the key must refuse the secret. With --acks 1 such a secret stays in one region, as the manual says."""
    if not world.plan.takes_keys and not world.plan.has_majority_acks:
        raise Abandoned
    secret = Secret(world, new_name("app/keyed"))
    key = name = create_key(world, secret, world.plan.signing_region)
    if world.plan.takes_keys and world.rng.random() < 0.5:
        name = "alias/" + secret.name
        secret.call("kms:CreateAlias", done_if=["AlreadyExistsException"], AliasName=name, TargetKeyId=key)
    use_key(world, secret, name, n_rounds=1)
    world.rng.choice((disable_key, rotate_key, withdraw_grant))(world, secret, key)


class FirstVersion(Fact):
    """Whether a secret still has its first value. The reader must never get that value, whichever key the secret names by now."""

    subject, is_read_at_once = "secret", False

    def __init__(self, world, secret):
        super().__init__(world, f"{secret.name}/first", MISSING)
        self.read = {"SecretId": secret.name, "VersionId": secret.version}
        self.states.append(secret.states[1])
        self.acknowledged = 1

    def observe(self, client):
        answer = client.but(**self.world.reader_credentials).call("GetSecretValue", **self.read)
        if answer.is_ok:
            self.world.report("refused-caller", f"a user without kms:Decrypt has read {self.name} at {answer}")
        answer = client.call("GetSecretValue", **self.read)
        return None if answer.is_unavailable else answer.members.get("SecretString", MISSING), answer.region


def former_keys(world):
    """Moves a secret from a key of the group to the default key. Its first version has no label by then, and stays under its key."""
    if not world.plan.takes_keys or not world.plan.has_majority_acks:
        raise Abandoned
    secret = Secret(world, new_name("app/rekeyed"))
    secret.create(KmsKeyId=create_key(world, secret, world.plan.signing_region))
    secret.put()
    secret.put()
    secret.call("UpdateSecret", SecretId=secret.id, KmsKeyId="alias/aws/secretsmanager", ClientRequestToken=token())
    FirstVersion(world, secret)
    rewrite(world, secret, 12)


# ---- rotation ----

class Password(Fact):
    """Whether the secret has the password that a database accepts. The object is also the rotation function."""

    subject, is_read_at_once = "secret", False

    def __init__(self, world, name):
        super().__init__(world, name, MISSING)
        self.password = token()
        self.current = world.client.but(is_linearizable=True)

    def __call__(self, event, context):
        def call(action, **members):
            answer = self.current.call(action, SecretId=self.name, **members)
            assert answer.is_ok, answer
            return answer
        step, version = event["Step"], event["ClientRequestToken"]
        if not self.world.has_majority_acks():  # from `failover --alone` until `protect`, a member's reads lag despite the header
            time.sleep(0.2)
        stages = call("DescribeSecret")["VersionIdsToStages"]
        assert "AWSPENDING" in stages.get(version, ()), "the version is not pending"
        if step == "createSecret" and not self.current.call("GetSecretValue", SecretId=self.name, VersionId=version).is_ok:
            call("PutSecretValue", ClientRequestToken=version, SecretString=version, VersionStages=["AWSPENDING"])
        elif step == "setSecret":
            self.password = call("GetSecretValue", VersionId=version, VersionStage="AWSPENDING")["SecretString"]
        elif step == "finishSecret" and "AWSCURRENT" not in stages[version]:
            former = next(other for other, labels in stages.items() if "AWSCURRENT" in labels)
            call("UpdateSecretVersionStage", VersionStage="AWSCURRENT", MoveToVersionId=version, RemoveFromVersionId=former)

    def observe(self, client):
        answers = [client.call("GetSecretValue", SecretId=self.name, VersionStage=stage) for stage in ("AWSPENDING", "AWSCURRENT")]
        if any(answer.members.get("SecretString") == self.password for answer in answers):
            return "works", answers[-1].region
        return None if any(answer.is_unavailable for answer in answers) else MISSING, answers[-1].region


def rotation(world):
    if not world.plan.has_majority_acks:
        raise Abandoned
    function = new_name("rotate")
    secret = world.functions[function] = Password(world, "app/" + function)
    secret.change("works", "CreateSecret", Name=secret.name, SecretString=secret.password, ClientRequestToken=token())
    while not secret.is_retired:
        world.client.call("RotateSecret", SecretId=secret.name, ClientRequestToken=token(),
                          RotationLambdaARN=world.functions.arn(function, world.plan.signing_region))
        rest(world, 5)


# ---- settings and certificates ----

class Setting(Fact):
    """The value of a stored setting that a node has applied."""

    subject, is_read_at_once, NAME = "identity", False, "identity.provider_hosts"

    def store(self):
        self.states.append(f"{new_name('host')}.example.com")
        while not self.is_retired:
            node = self.world.balancer.choose()
            if node and self.world.deployment.run(node, "config", "set", f"{self.NAME}={self.states[-1]}").returncode == 0:
                self.acknowledged = len(self.states) - 1
                return
            time.sleep(2)

    def observe(self, client):
        done = self.world.deployment.run(client.via, "config", "show", "--json")
        if done.returncode != 0:
            return None, None
        values = [row["value"] for row in json.loads(done.stdout)["settings"] if row["name"] == self.NAME]
        return values[0] if values else MISSING, self.world.deployment.region_of(client.via)


def settings(world):
    setting = Setting(world, "setting", MISSING)
    while True:
        setting.store()
        rest(world, 8)


class Authority(Fact):
    """Whether a node gives machines a further authority."""

    subject, is_read_at_once = "identity", False
    pem = "no certificate"

    def change(self, state, *words):
        """Returns true if the first try has succeeded. Otherwise a try without an answer may still arrive."""
        self.states.append(state)
        for number in itertools.count():
            if self.is_retired:
                raise Abandoned
            node = self.world.balancer.choose()
            done = node and self.world.deployment.run(node, "authority", *words)
            if done and done.returncode == 0:
                self.acknowledged = len(self.states) - 1
                return number == 0
            if done and "no authority has the id" in done.stderr:  # an earlier try has arrived, or this node lags
                raise Abandoned
            time.sleep(2)

    def observe(self, client):
        done = self.world.deployment.run(client.via, "authority", "list", "--pem")
        if done.returncode != 0 and "is not known" not in done.stderr:
            return None, None
        return "trusted" if self.pem in done.stdout else MISSING, self.world.deployment.region_of(client.via)


def authorities(world):
    """Adds an authority for clients while the faults strike, and removes it again."""
    path = world.deployment.folder / "company.crt"
    rest(world, 10)
    world.deployment.execute(world.deployment.nodes_of()[0], ["region", "ca", "--cert", path, "--key", path.with_suffix(".key")])
    pem = path.read_text()
    authority = Authority(world, "authority", MISSING)
    authority.pem = pem
    with contextlib.suppress(Abandoned):
        if authority.change("trusted", "add", path):
            rest(world, 20)
            authority.change(MISSING, "remove", hashlib.sha256(base64.b64decode("".join(pem.splitlines()[1:-1]))).hexdigest()[:16])
    while True:
        time.sleep(3600)


class Certificates(Fact):
    """Whether a node has renewed a certificate that is about to expire."""

    subject, is_read_at_once = "identity", False
    folders = ()  # the data folders of the nodes whose certificates were shortened

    def observe(self, client):
        path = self.world.deployment.node_data(client.via) / "renewed-node.pem"
        is_new = self.folders and path.parent not in self.folders
        return "renewed" if path.exists() or is_new else "expiring", self.world.deployment.region_of(client.via)


def renewal(world):
    """Gives all nodes certificates with 100 days left, so that they renew them while the faults strike."""
    rest(world, 15)
    certificates = Certificates(world, "certificates", "expiring")
    nodes = world.deployment.nodes_of()
    folders = list(map(world.deployment.node_data, nodes))  # a site may be replaced while the certificates are signed
    world.deployment.shorten_certificates(nodes, 100)
    certificates.folders = folders
    certificates.states.append("renewed")
    certificates.acknowledged = 1
    while True:
        time.sleep(3600)


# ---- tokens and cursors ----

def pages(world):
    rest(world, 3)
    action, members = world.rng.choice((("ListSecrets", {"Filters": [{"Key": "name", "Values": ["app/"]}]}),
                                        ("ListSecretVersionIds", {"SecretId": CANARY, "IncludeDeprecated": True})))
    page, names = world.client.call(action, MaxResults=2, **members), []
    while page.is_ok and "NextToken" in page.members:
        names += [row["ARN"].rpartition(":")[2] for row in page.members.get("SecretList", ())]
        former, page = page, world.client.call(action, MaxResults=2, NextToken=page["NextToken"], **members)
        if page.code == "InvalidNextTokenException":
            world.report("token", f"{action} got a token from {former.node}, and then {page}")
    if len(set(names)) < len(names):
        world.report("token", f"the pages of a list have repeated a secret: {names}")


def find_missed_write(world, events):
    """Returns a secret whose new value has had neither an event nor a reset, although all members have had it for a while."""
    settled = time.monotonic() - 8
    missed = (name for name, began, ended in world.writes if ended < settled and max(events.get(name, 0), events["reset"]) < began)
    return next(missed, None) if world.is_calm_since(settled) else None


def feed(world):
    """Follows the change feed. A cursor may be reset only if a fault has occurred since the cursor was issued."""
    former, issued = world.client.call("WatchSecrets", Prefix="app/"), time.monotonic()
    events = {"reset": issued}  # the time of the latest event for each secret
    while former.is_ok:
        rest(world, 0.5)
        began, answer = time.monotonic(), world.client.call("WatchSecrets", Prefix="app/", Cursor=former["Cursor"], WaitSeconds=5)
        if answer.is_unavailable:
            continue
        if answer.is_ok:
            events |= dict.fromkeys(["reset"] * answer["Reset"] + [change["SecretId"] for change in answer["Changes"]], time.monotonic())
            if answer["Reset"] and world.is_calm_since(issued):
                world.report("token", f"a cursor of {former.node} was reset by {answer.node}")
            if name := find_missed_write(world, events):
                world.report("event", f"the change feed has not reported the latest value of {name}")
                raise Abandoned
        former, issued = answer, began
    rest(world, 1)
