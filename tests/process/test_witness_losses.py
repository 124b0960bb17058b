"""Destroys each site and the witness in turn, under writes, rotations and changes of identities. Nothing that was acknowledged may be lost.

REDOUBT_WITNESS_ROUNDS says how often each place is destroyed.
"""
import contextlib
import itertools
import os
import random
import shutil
import time

import botocore.exceptions
import pytest

import groups
from cluster import eventually
from functions import Functions, Template
from seed import SEED
from test_directory import knows, users
from test_group_home import iam
from witness import PLACES, SITES, WITNESS, deployment, wait_protected
from worker import Worker

ROUNDS = int(os.environ.get("REDOUBT_WITNESS_ROUNDS", "1"))
ROTATED = "app/rotated"
NO_ANSWER = (botocore.exceptions.ConnectionError, botocore.exceptions.HTTPClientError)

pytestmark = pytest.mark.never_repeated("a check for lost data")


class Client(Worker):
    """Makes numbered changes through a site that the test will not destroy, and keeps the results of those that were acknowledged."""

    def __init__(self, name, change, pause):
        super().__init__(name)
        self.change, self.pause, self.numbers = change, pause, itertools.count()
        self.site, self.done, self.times = SITES[0], [], [time.monotonic()]

    def once(self):
        try:
            self.done.append(self.change(self.site, next(self.numbers)))
            self.times.append(time.monotonic())
        except NO_ANSWER:
            pass
        except botocore.exceptions.ClientError as error:
            assert error.response["ResponseMetadata"]["HTTPStatusCode"] == 503 or "previous rotation" in str(error), error
        time.sleep(self.pause)

    def wait_for_more(self):
        n = len(self.done)
        eventually(lambda: self.error or len(self.done) > n + 1, seconds=60, every=0.02, what=f"more {self.name}")
        assert self.error is None

    def longest_pause(self):
        return max(later - earlier for earlier, later in itertools.pairwise(self.times))


def destroy(cluster, place):
    """The place loses its store, its root key and its certificate."""
    cluster.kill(place)
    shutil.rmtree(cluster.node_folder(place))


def test_each_place_is_destroyed_and_nothing_is_lost():
    rng = random.Random(SEED)
    with Functions() as functions, deployment(has_faults=False, settings=f"[rotation]\nlambda_endpoint = {functions.url}\nretry = 1\n") as cluster:
        secrets, identities = {site: cluster.client(site) for site in SITES}, {site: iam(cluster, site) for site in SITES}
        database = ["first"]

        def create_secret(site, number):
            return secrets[site].create_secret(Name=f"app/{number}", SecretString=f"app/{number}")["Name"]

        def create_access_key(site, number):
            identities[site].create_user(UserName=f"user-{number}")
            return identities[site].create_access_key(UserName=f"user-{number}")["AccessKey"]

        def rotate(site, number):
            return secrets[site].rotate_secret(SecretId=ROTATED, RotationLambdaARN=functions.arn("rotate", site),
                                               RotationRules={"AutomaticallyAfterDays": 30})["VersionId"]
        writer, *others = clients = [Client("writes", create_secret, 0.05), Client("access keys", create_access_key, 0.2),
                                     Client("rotations", rotate, 0.5)]
        functions["rotate"] = Template(lambda: secrets[writer.site], set_service=lambda old, new: database.append(new))
        secrets[SITES[0]].create_secret(Name=ROTATED, SecretString="first")
        with contextlib.ExitStack() as stack:
            for client in clients:
                client.start()
                stack.callback(client.end)
            for place in [place for _ in range(ROUNDS) for place in rng.sample(PLACES, len(PLACES))]:
                survivor = rng.choice([site for site in SITES if site != place])
                for client in clients:
                    client.site = survivor
                if place != WITNESS:
                    groups.command(cluster, place, "switchover", "--to", place)
                wait_protected(cluster, survivor)
                time.sleep(rng.uniform(0.3, 0.8))
                destroy(cluster, place)
                for client in clients:
                    client.wait_for_more()
                cluster.prepare()
                cluster.start(place)
                wait_protected(cluster, survivor)

        for site in SITES:
            eventually(lambda site=site: secrets[site].get_secret_value(SecretId=ROTATED)["SecretString"] == database[-1], what="the last rotation")
            wait_protected(cluster, site)
            assert all(secrets[site].get_secret_value(SecretId=name)["SecretString"] == name for name in writer.done)
            assert all(knows(cluster, site, key) for key in others[0].done) and users(cluster, site) == users(cluster, SITES[0])
        print(f"{ROUNDS * len(PLACES)} places were destroyed; acknowledged: " + ", ".join(f"{len(client.done)} {client.name}" for client in clients)
              + f"; the longest pause of writes took {writer.longest_pause():.1f} s")
