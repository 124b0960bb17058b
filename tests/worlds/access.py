"""The access table: which caller may read or write which secret, when it signs for which region. No command and no failover may change it,
unless the command has named the caller. Only installed worlds have a table."""
import json
import time

from cluster import ACCOUNT
from facts import token

UNAVAILABLE = "unavailable"


def allow(action, **more):
    return {"Effect": "Allow", "Action": action, **({} if "NotResource" in more else {"Resource": "*"}), **more}


def deny(condition, region):
    return {"Effect": "Deny", "NotAction": ["iam:*", "sts:*"], "Resource": "*", "Condition": {condition: {"aws:RequestedRegion": region}}}


def styles(home):
    """Returns the statements of policies that are common in AWS."""
    secrets, keys, production = allow("secretsmanager:*"), allow("kms:*"), f"arn:aws:secretsmanager:{home}:{ACCOUNT}:secret:prod/*"
    return {"without-keys": [secrets],
            "by-arn": [allow("secretsmanager:*", Resource=production), keys],
            "all-but": [allow("secretsmanager:*", NotResource=production), keys],
            "not-at-home": [secrets, keys, deny("StringEquals", home)],
            "guard-rail": [secrets, keys, deny("StringNotEquals", home)],
            "by-primary": [allow("secretsmanager:*", Condition={"StringEqualsIfExists": {"secretsmanager:SecretPrimaryRegion": home}}), keys]}


class AccessTable:
    def __init__(self, world):
        self.world, self.callers, self.targets, self.cells = world, {}, [], {}
        self.announcements = ""  # the output of the commands since the table was taken

    def create_callers(self):
        client = self.world.client
        for style, statements in styles(self.world.plan.members[0]).items():
            if self.world.rng.random() < 0.3:
                client.must("iam:CreateUser", UserName=style)
                client.must("iam:PutUserPolicy", UserName=style, PolicyName="own",
                            PolicyDocument=json.dumps({"Version": "2012-10-17", "Statement": statements}))
                key = client.must("iam:CreateAccessKey", UserName=style)
                self.callers[style] = client.but(access_key=key["AccessKeyId"], secret_key=key["SecretAccessKey"])

    def watch(self, secret, region, **version):
        """A write is tried only for the secret's own region. It repeats the value, so the secret stays as the checks expect it."""
        self.targets.append((f"read {secret.name}{' (first version)' * bool(version)}", "GetSecretValue", self.world.plan.members,
                             lambda: {"SecretId": secret.name, **version}))
        if not version:
            self.targets.append((f"write {secret.name}", "PutSecretValue", [region],
                                 lambda: {"SecretId": secret.name, "SecretString": secret.states[-1], "ClientRequestToken": token()}))

    def decide(self, client, action, members):
        for _ in range(8):
            answer = client.but(via=self.world.rng.choice(self.world.nemesis.serving_nodes())).call(action, timeout=4, **members)
            if not answer.is_unavailable:
                return answer.is_ok
            time.sleep(0.5)
        return UNAVAILABLE

    def read_cells(self):
        return {(style, target): {region: self.decide(client.but(region=region), action, members()) for region in regions}
                for style, client in self.callers.items() for target, action, regions, members in self.targets}

    def take(self):
        time.sleep(1)  # the users and the replicas reach the other regions
        self.cells, self.announcements = self.read_cells(), ""

    def compare(self, occasion):
        """`protect` lets a secret be read in further regions, which is its purpose. That counts only for a caller who could read it nowhere."""
        if not self.world.nemesis.serving_nodes():
            return
        before, self.cells = self.cells, self.read_cells()
        for (style, target), now in self.cells.items():
            had, has = ({region for region, is_allowed in cell.items() if is_allowed is True} for cell in (before[style, target], now))
            lost, gained = had - has, set() if had and occasion == "protect" else has - had
            if lost or (gained and style not in self.announcements):
                self.world.report("access", f"after the {occasion}, {style} may {target} for {sorted(has)}, instead of {sorted(had)}",
                                  [f"after-{occasion}", f"caller-{style}", f"secret-{target.split()[1]}", "lost" if lost else "gained",
                                   *["unanswered"] * (UNAVAILABLE in now.values())])
        self.announcements = ""
