"""Users, keys and calls for the tests of what a KMS key keeps from whom, across regions."""
import itertools
import json
from collections.abc import Sequence
from typing import Any

import wire
from administrator import ask
from cluster import ACCOUNT, REGIONS, Cluster, eventually

ROOT = f"arn:aws:iam::{ACCOUNT}:root"
PAIRS = list(itertools.product(REGIONS, REGIONS))  # the signing region and the endpoint
NUMBERS = itertools.count()
Statement = dict[str, Any]


def allow(action: Any, resource: Any = "*", **more: Any) -> Statement:
    return {"Effect": "Allow", "Action": action, "Resource": resource, **more}


def deny(action: Any, resource: Any = "*", **more: Any) -> Statement:
    return {**allow(action, resource, **more), "Effect": "Deny"}


def policy(*statements: Statement) -> str:
    return json.dumps({"Version": "2012-10-17", "Statement": statements})


def only_in(region: str) -> Statement:
    return {"StringEquals": {"aws:RequestedRegion": region}}


class User:
    def __init__(self, site: "Site", arn: str, key: tuple[str, str]) -> None:
        self.site, self.arn, self.key = site, arn, key

    def call(self, operation: str, signed: str = REGIONS[0], via: str = "", **members: Any) -> Any:
        cluster, via = self.site.cluster, via or signed
        signer = wire.Signer(cluster, region=signed, host="%s:%d" % wire.address(cluster, via), access_key=self.key[0], secret_key=self.key[1])
        if operation in ("CreateSecret", "PutSecretValue", "UpdateSecret", "RotateSecret"):
            members["ClientRequestToken"] = f"{next(NUMBERS):032}"
        return wire.call(cluster, operation, members, signer=signer, region=via)

    def outcome(self, operation: str, signed: str = REGIONS[0], via: str = "", **members: Any) -> str:
        """Returns "ok", or the error's code."""
        answer = self.call(operation, signed, via, **members)
        return "ok" if answer.status == 200 else str(answer.code)

    def reads(self, name: str, **members: Any) -> set[tuple[str, str]]:
        """Returns the pairs of signing region and endpoint with which the user obtains the value."""
        return {pair for pair in PAIRS if self.outcome("GetSecretValue", *pair, SecretId=name, **members) == "ok"}

    def is_allowed(self, action: str, name: str, region: str) -> bool:
        """Returns what `redoubt access check` says in the region."""
        status, answer = ask(self.site.cluster.endpoint(region), "ExplainAccess", self.site.root.key, region, principal=self.arn,
                             action=f"secretsmanager:{action}", resource=name)
        assert status == 200, answer
        return bool(answer["allowed"])


class Site:
    def __init__(self, cluster: Cluster, regions: Sequence[str] = REGIONS) -> None:
        self.cluster, self.iam = cluster, cluster.client(REGIONS[0], service="iam", retries=5)
        self.kms = {region: cluster.client(region, service="kms", retries=5) for region in regions}
        self.root = User(self, ROOT, (cluster.access_key, cluster.secret_key))

    def user(self, *statements: Statement) -> User:
        made = self.iam.create_user(UserName=f"user-{next(NUMBERS)}")["User"]
        key = self.iam.create_access_key(UserName=made["UserName"])["AccessKey"]
        return self.grant(User(self, made["Arn"], (key["AccessKeyId"], key["SecretAccessKey"])), *statements)

    def grant(self, user: User, *statements: Statement) -> User:
        """Replaces the user's policy, and waits until every region has it."""
        marker = f"marker-{next(NUMBERS)}"
        document = policy(*statements, deny("secretsmanager:DescribeSecret", f"arn:aws:secretsmanager:*:*:secret:{marker}*"))
        self.iam.put_user_policy(UserName=user.arn.rpartition("/")[2], PolicyName="p", PolicyDocument=document)
        for region in self.kms:
            eventually(lambda: "explicit deny" in user.call("DescribeSecret", region, SecretId=marker).text, what=f"the policy in {region}")
        return user

    def key(self, region: str, alias: str = "", refuses: Sequence[User] = (), **members: Any) -> str:
        key = self.kms[region].create_key(Policy=self.key_policy(refuses), **members)["KeyMetadata"]
        if alias:
            self.kms[region].create_alias(AliasName=alias, TargetKeyId=key["KeyId"])
        return str(key["Arn"])

    @staticmethod
    def key_policy(refuses: Sequence[User]) -> str:
        return policy(allow("kms:*", Principal={"AWS": ROOT}), *(deny("kms:*", Principal={"AWS": user.arn}) for user in refuses))

    def secret(self, name: str, **members: Any) -> str:
        """Creates a secret, waits until it is replicated, and returns the version's id."""
        answer = self.root.call("CreateSecret", Name=name, SecretString="hush", **members)
        assert answer.status == 200, answer
        self.cluster.wait_idle()
        return str(answer.json["VersionId"])
