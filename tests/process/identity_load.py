"""An administrator who creates, restricts and deletes users while a test disturbs the regions. It checks that no withdrawn right returns."""
import itertools
import json
import random
import threading

import botocore.exceptions

from clock import SIGNER
from cluster import eventually

REFUSALS = {"AccessDeniedException", "UnrecognizedClientException"}
RECENT_USERS = 8


def policy(effect):
    return json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": effect, "Action": "secretsmanager:GetRandomPassword", "Resource": "*"}]})


class Stopped(Exception):
    """The test has ended while a change was not acknowledged."""


class IdentityLoad(threading.Thread):
    def __init__(self, cluster, seed):
        super().__init__(daemon=True)
        self.cluster, self.rng, self.stopping = cluster, random.Random(seed), threading.Event()
        self.clients = {node: cluster.client(cluster.region_of(node), via=node, service="iam", read_timeout=8) for node in cluster.nodes_of()}
        self.keys = {}  # the access key of each user whose changes are all acknowledged
        self.withdrawn = {}  # each user who has lost the right, and the nodes that have shown that
        self.problems = []

    def choose_node(self):
        node = self.rng.choice(list(self.clients))
        SIGNER.clock = getattr(self.cluster, "clocks", {}).get(node)
        return node

    def call(self, operation, done_if="", **members):
        """Repeats a change until it is acknowledged. `done_if` is the error by which a repetition learns that an earlier try took effect."""
        for tries in itertools.count():
            try:
                return getattr(self.clients[self.choose_node()], operation)(**members), tries
            except botocore.exceptions.ClientError as error:
                if error.response["Error"]["Code"] == done_if and tries > 0:
                    return None, tries
                if error.response["Error"]["Code"] in ("NoSuchEntity", "EntityAlreadyExists"):
                    self.problems.append(f"{operation} {members}: {error}")
                    raise Stopped from error
            except botocore.exceptions.BotoCoreError:
                pass
            if self.stopping.wait(0.2):
                raise Stopped

    def is_allowed(self, name, node):
        """Returns None if the node gives no decision."""
        key = self.keys[name]
        try:
            self.cluster.client(self.cluster.region_of(node), via=node, access_key=key["AccessKeyId"], secret_key=key["SecretAccessKey"],
                                read_timeout=2).get_random_password()
            return True
        except botocore.exceptions.ClientError as error:
            return False if error.response["Error"]["Code"] in REFUSALS else None
        except botocore.exceptions.BotoCoreError:
            return None

    def serve_user(self, name):
        self.call("create_user", "EntityAlreadyExists", UserName=name)
        _, retries = self.call("put_user_policy", UserName=name, PolicyName="allow", PolicyDocument=policy("Allow"))
        try:
            key = self.clients[self.choose_node()].create_access_key(UserName=name)["AccessKey"]
        except (botocore.exceptions.ClientError, botocore.exceptions.BotoCoreError):
            return  # a repetition would create a second key
        ending = self.rng.choice(("keep", "deny", "delete"))
        if ending == "deny":
            self.call("put_user_policy", UserName=name, PolicyName="deny", PolicyDocument=policy("Deny"))
        elif ending == "delete":
            self.call("delete_access_key", "NoSuchEntity", UserName=name, AccessKeyId=key["AccessKeyId"])
            if retries == 0:  # a try without an answer may still be on its way
                self.call("delete_user_policy", "NoSuchEntity", UserName=name, PolicyName="allow")
                self.call("delete_user", "NoSuchEntity", UserName=name)
        self.keys[name] = key
        if ending != "keep":
            self.withdrawn[name] = set()

    def check_recent_withdrawal(self):
        """A node that lags refuses a user whom it does not know yet, so a refusal counts only if the node also has a later change."""
        name, node = self.rng.choice(list(self.withdrawn)[-RECENT_USERS:]), self.choose_node()
        is_allowed = self.is_allowed(name, node)
        if is_allowed and node in self.withdrawn[name]:
            self.problems.append(f"the withdrawn right of {name} has returned at {node}")
        elif is_allowed is False and self.knows_later_user(name, node) and self.is_allowed(name, node) is False:
            self.withdrawn[name].add(node)

    def knows_later_user(self, name, node):
        """Returns true if the node has a change that was made after the last one of the user `name`."""
        names = list(self.keys)
        later = [other for other in names[names.index(name) + 1:] if other not in self.withdrawn]
        return bool(later) and self.is_allowed(later[0], node)

    def run(self):
        try:
            for number in itertools.count():
                self.serve_user(f"load-{number}")
                if self.withdrawn:
                    self.check_recent_withdrawal()
                if self.stopping.wait(0.3):
                    return
        except Stopped:
            pass
        except Exception as error:
            self.problems.append(f"the load has ended: {error!r}")

    def go_on(self, n_users):
        target = len(self.keys) + n_users
        eventually(lambda: len(self.keys) >= target or self.problems, seconds=60, what=f"{n_users} more users")

    def finish(self):
        """Stops the load. Every region must then come to show every acknowledged change."""
        self.stopping.set()
        self.join()
        assert self.keys and not self.problems, self.problems
        for name, region in itertools.product(self.keys, self.cluster.regions):
            node = self.cluster.node(region)
            SIGNER.clock = getattr(self.cluster, "clocks", {}).get(node)
            eventually(lambda: self.is_allowed(name, node) is (name not in self.withdrawn), what=f"the last change of {name} in {region}")
        print(f"identities: {len(self.keys)} users, of whom {len(self.withdrawn)} lost their right; no change was lost")
