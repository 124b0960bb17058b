"""Users, access keys and policies across regions: they change in their home, the others have copies, and another region takes over when it is
lost."""
import json
import re
import subprocess
import time
import urllib.request

import botocore.config
import botocore.exceptions
import pytest

from cluster import ACCOUNT, DOOR_OFFSETS, START_SECONDS, Cluster, create_client, eventually
from dev import Dev
from timing import within

EAST, WEST, EU = "us-east-1", "us-west-2", "eu-west-1"


def client(cluster, service, region, key=None):
    key = key or {"AccessKeyId": cluster.access_key, "SecretAccessKey": cluster.secret_key}
    return create_client(service, region_name=region, endpoint_url=cluster.endpoint(region), aws_access_key_id=key["AccessKeyId"],
                         aws_secret_access_key=key["SecretAccessKey"], aws_session_token=key.get("SessionToken"),
                         config=botocore.config.Config(retries={"max_attempts": 0}, connect_timeout=5, read_timeout=30))


def iam(cluster, region):
    """Its requests are signed for us-east-1 wherever they go, as with AWS."""
    return client(cluster, "iam", region)


def users(cluster, region):
    return {user["UserName"] for user in iam(cluster, region).list_users()["Users"]}


def is_home(cluster, region):
    return cluster.metric(region, "redoubt_identity_home") == 1


def set_home(cluster, region, home):
    cluster.stop(region)
    config = cluster.config(region)
    text, n = re.subn(r"(?m)^home = .*$", f"home = {home}", config.read_text())
    assert n == 1
    config.write_text(text)
    cluster.start(region)


def knows(cluster, region, key):
    """A signature by this access key is accepted there."""
    try:
        return client(cluster, "sts", region, key).get_caller_identity()["Arn"].endswith("/" + key["UserName"])
    except botocore.exceptions.ClientError as error:
        assert error.response["Error"]["Code"] == "InvalidClientTokenId", error
        return False


def test_changes_are_everywhere():
    with Cluster(regions=[EAST, WEST, EU]) as cluster:
        cluster.start()
        iam(cluster, EAST).create_user(UserName="alice")
        key = iam(cluster, EAST).create_access_key(UserName="alice")["AccessKey"]
        for region in (WEST, EU):
            eventually(lambda: users(cluster, region) == {"alice"}, seconds=10, what=f"{region} has the user")
            eventually(lambda: knows(cluster, region, key), seconds=10, what=f"{region} takes her signatures")
        # A change goes to the home, whichever region is asked.
        iam(cluster, WEST).create_user(UserName="bob")
        assert "bob" in users(cluster, EAST)
        iam(cluster, EU).delete_access_key(UserName="alice", AccessKeyId=key["AccessKeyId"])
        assert not knows(cluster, EAST, key)
        for region in (WEST, EU):
            eventually(lambda: not knows(cluster, region, key), seconds=10, what=f"{region} has forgotten the key")
        # A region that was away catches up.
        cluster.kill(EU)
        iam(cluster, EAST).delete_user(UserName="alice")
        iam(cluster, EAST).create_user(UserName="carol")
        cluster.start(EU)
        eventually(lambda: users(cluster, EU) == {"bob", "carol"}, seconds=10, what="it has caught up")


def test_the_home_is_lost_and_comes_back():
    """docs/regions.md, "Move the home": the setting replaces a lost home."""
    with Cluster(regions=[EAST, WEST, EU]) as cluster:
        cluster.start()
        iam(cluster, EAST).create_user(UserName="alice")
        key = iam(cluster, EAST).create_access_key(UserName="alice")["AccessKey"]
        for region in (WEST, EU):
            eventually(lambda: knows(cluster, region, key), seconds=10, what=f"{region} takes her signatures")
        cluster.kill(EAST)
        # Reads and signatures go on; changes are refused.
        assert users(cluster, WEST) == {"alice"} and knows(cluster, WEST, key)
        with pytest.raises(botocore.exceptions.ClientError, match="Identities are managed in the home region us-east-1") as refused:
            iam(cluster, WEST).create_user(UserName="bob")
        assert refused.value.response["ResponseMetadata"]["HTTPStatusCode"] == 503

        for region in (WEST, EU):
            set_home(cluster, region, WEST)
        eventually(lambda: is_home(cluster, WEST), what="the survivor takes over")
        iam(cluster, EU).create_user(UserName="bob")
        assert users(cluster, WEST) == {"alice", "bob"}
        iam(cluster, WEST).delete_access_key(UserName="alice", AccessKeyId=key["AccessKeyId"])
        eventually(lambda: users(cluster, EU) == {"alice", "bob"} and not knows(cluster, EU, key), seconds=10, what="the other one follows")

        # By its settings it still is the home.
        cluster.start(EAST)
        eventually(lambda: not is_home(cluster, EAST), what="it gives way")
        eventually(lambda: users(cluster, EAST) == {"alice", "bob"} and not knows(cluster, EAST, key), seconds=10, what="it copies")
        iam(cluster, EAST).create_user(UserName="carol")
        assert "carol" in users(cluster, WEST)

        # And the home again, on purpose.
        for region in (EAST, WEST, EU):
            set_home(cluster, region, WEST)
        eventually(lambda: users(cluster, EAST) == {"alice", "bob", "carol"}, what="the copy is whole")
        for region in (WEST, EAST, EU):
            set_home(cluster, region, EAST)
        eventually(lambda: is_home(cluster, EAST) and not is_home(cluster, WEST), what="it is the home again")
        assert cluster.metric(EAST, "redoubt_identity_copy_age_seconds") is None
        iam(cluster, WEST).create_user(UserName="dave")
        for region in (EAST, WEST, EU):
            eventually(lambda: users(cluster, region) == {"alice", "bob", "carol", "dave"}, seconds=10, what=f"{region} has all")


def reads(cluster, region, key):
    """What becomes of GetSecretValue there: the value, or the error's code."""
    try:
        return client(cluster, "secretsmanager", region, key).get_secret_value(SecretId="db")["SecretString"]
    except botocore.exceptions.ClientError as error:
        return error.response["Error"]["Code"]


def session_of(cluster, region, key):
    return client(cluster, "sts", region, key).get_session_token()["Credentials"]


def end_sessions(cluster, node):
    done = subprocess.run([cluster.binary(node), "key", "end-sessions", "--config", str(cluster.config(node))], stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, timeout=60)
    assert done.returncode == 0, done.stdout


def soon(cluster, key, expected, seconds=5.0):
    """All regions say so; how long the slowest took."""
    begin = time.monotonic()
    for region in cluster.regions:
        eventually(lambda: reads(cluster, region, key) == expected, seconds, what=f"{expected} in {region}")
    return time.monotonic() - begin


def test_one_set_of_users_for_two_regions():
    """All of it is done at the region that is not the home, as an administrator there would."""
    with Cluster(regions=[EAST, WEST]) as cluster:
        cluster.start()
        for region in cluster.regions:
            client(cluster, "secretsmanager", region).create_secret(Name="db", SecretString="open")
        west = iam(cluster, WEST)
        west.create_user(UserName="alice")
        with pytest.raises(west.exceptions.EntityAlreadyExistsException, match="User with name alice already exists."):
            west.create_user(UserName="alice")  # the home's own refusal, as it worded it
        key = west.create_access_key(UserName="alice")["AccessKey"]
        document = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "secretsmanager:GetSecretValue", "Resource": "*"}]}
        policy = west.create_policy(PolicyName="reads", PolicyDocument=json.dumps(document))["Policy"]["Arn"]
        assert policy == f"arn:aws:iam::{ACCOUNT}:policy/reads"
        west.attach_user_policy(UserName="alice", PolicyArn=policy)
        soon(cluster, key, "open")
        # A session that one region gave out is good in the other.
        for region in cluster.regions:
            session = session_of(cluster, region, key)
            soon(cluster, session, "open")  # at once, but for sessions of the very first second

        west.detach_user_policy(UserName="alice", PolicyArn=policy)
        print("until a policy was detached everywhere:", soon(cluster, key, "AccessDeniedException"), "s")
        west.attach_user_policy(UserName="alice", PolicyArn=policy)
        soon(cluster, key, "open")
        west.update_access_key(UserName="alice", AccessKeyId=key["AccessKeyId"], Status="Inactive")
        print("until a key was revoked everywhere:", soon(cluster, key, "UnrecognizedClientException"), "s")
        assert reads(cluster, WEST, session) == "open"  # which is not the key's


def test_all_sessions_end():
    """As when somebody has found what their tokens are sealed under; access keys stay."""
    with Cluster(regions=[EAST, WEST]) as cluster:
        cluster.start()
        for region in cluster.regions:
            client(cluster, "secretsmanager", region).create_secret(Name="db", SecretString="open")
        root = {"AccessKeyId": cluster.access_key, "SecretAccessKey": cluster.secret_key}
        old = session_of(cluster, EAST, root)
        soon(cluster, old, "open")
        for asked in cluster.regions:  # it happens at the home
            end_sessions(cluster, asked)
            assert reads(cluster, EAST, old) == "UnrecognizedClientException"
            soon(cluster, old, "UnrecognizedClientException")
            for region in cluster.regions:
                new = session_of(cluster, region, root)
                soon(cluster, new, "open")
            old = new


class Cut(Dev):
    """A `redoubt dev` that the functions above take for a Cluster."""

    def start(self, *arguments, **options):
        super().start(*arguments, **options)
        self.access_key, self.secret_key = (self.env()[name] for name in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"))
        return self

    def is_home(self, region):
        with urllib.request.urlopen(f"http://127.0.0.1:{int(self.endpoint(region).rpartition(':')[2]) + DOOR_OFFSETS[-1]}/metrics") as answer:
            return "\nredoubt_identity_home 1\n" in answer.read().decode()

    def set_home(self, region, home):
        config = self.folder / region / "redoubt.conf"
        text, n = re.subn(r"(?m)^home = .*$", f"home = {home}", config.read_text())
        assert n == 1
        config.write_text(text)
        self.fault("kill", region)
        self.fault("start", region)
        eventually(lambda: self.list()[region][2] == "leader", START_SECONDS, what=f"{region} serves")


def test_the_home_is_cut_off():
    """It goes on by itself, another one takes over, and when they see each other again there is one home."""
    with Cut(regions=[EAST, WEST]) as dev:
        dev.start()
        iam(dev, WEST).create_user(UserName="alice")
        key = iam(dev, WEST).create_access_key(UserName="alice")["AccessKey"]
        eventually(lambda: knows(dev, WEST, key), 5, what="the copy has the key")

        dev.fault("partition", EAST, WEST)
        assert users(dev, WEST) == {"alice"} and knows(dev, WEST, key)
        with within(30, "the refusal"):
            with pytest.raises(botocore.exceptions.ClientError, match="Identities are managed in the home region us-east-1, which ") as refused:
                iam(dev, WEST).create_user(UserName="bob")
            assert refused.value.response["ResponseMetadata"]["HTTPStatusCode"] == 503
        assert users(dev, WEST) == {"alice"} and not dev.is_home(WEST)

        dev.set_home(WEST, WEST)
        eventually(lambda: dev.is_home(WEST), 60, what="the survivor takes over")
        iam(dev, WEST).create_user(UserName="carol")
        iam(dev, WEST).delete_access_key(UserName="alice", AccessKeyId=key["AccessKeyId"])
        iam(dev, EAST).create_user(UserName="dave")  # by somebody who still reaches the former home
        assert dev.is_home(EAST) and knows(dev, EAST, key)

        dev.fault("heal")
        eventually(lambda: not dev.is_home(EAST), 60, what="the former home gives way")
        eventually(lambda: users(dev, EAST) == {"alice", "carol"} and not knows(dev, EAST, key), 10, what="it has what changed")
        iam(dev, EAST).create_user(UserName="erin")
        assert "erin" in users(dev, WEST)
