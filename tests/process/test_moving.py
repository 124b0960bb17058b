"""A move from AWS's service without a stop, and back, as docs/moving.md has it: the secrets are read and written all the time, and no client
ever sees an error, nor an older value after a newer one, wherever it is pointed."""
import random
import threading
import time

import pytest

from cloud_service import REGION as THERE
from cloud_service import Deployment
from cluster import eventually, statuses
from federation import Federation
from seed import SEED

HERE = "us-east-1"
NAMES = [f"app/{i}" for i in range(20)]
N_READERS = 4
GO_ON_SECONDS = 1.5


class Worker(threading.Thread):
    """Works with secrets where `client` points, until it is told to end."""

    def __init__(self, client, seed):
        super().__init__(daemon=True)
        self.client, self.random, self.n_done, self.problem, self.must_end = client, random.Random(seed), 0, None, False
        self.start()

    def run(self):
        try:
            while not self.must_end:
                self.work(self.random.choice(NAMES))
                self.n_done += 1
        except Exception as error:  # pylint: disable=broad-except
            self.problem = error

    def end(self):
        self.must_end = True
        self.join(60)
        assert self.problem is None and self.n_done > 0, (type(self).__name__, self.n_done, self.problem)


class Reader(Worker):
    def __init__(self, *arguments):
        self.seen = {}
        super().__init__(*arguments)

    def work(self, name):
        value = int(self.client.get_secret_value(SecretId=name)["SecretString"])
        assert value >= self.seen.get(name, 0), f"{name} was {self.seen[name]}, and is {value}"
        self.seen[name] = value
        time.sleep(0.002)


class Writer(Worker):
    """Numbers that rise. It writes nothing while `client` is None."""

    def __init__(self, *arguments):
        self.lock, self.last = threading.Lock(), dict.fromkeys(NAMES, 0)
        super().__init__(*arguments)

    def work(self, name):
        with self.lock:
            if self.client:
                self.client.put_secret_value(SecretId=name, SecretString=str(self.last[name] + 1))
                self.last[name] += 1
        time.sleep(0.005)

    def point(self, client):
        """Returns when the last write has been acknowledged."""
        with self.lock:
            self.client = client

    def has_all(self, client):
        return all(client.get_secret_value(SecretId=name)["SecretString"] == str(number) for name, number in self.last.items())


@pytest.fixture
def regions():
    with Deployment() as service, Federation(regions=[HERE]) as home:
        home.start(HERE)
        yield service, home


def test_there_and_back(regions):  # pylint: disable=redefined-outer-name
    service, home = regions
    there, here = service.client(), home.client(HERE)
    print(f"REDOUBT_SEED={SEED}")
    for name in NAMES:
        there.create_secret(Name=name, SecretString="0")
    readers = [Reader(there, SEED + i) for i in range(N_READERS)]
    writer = Writer(there, SEED - 1)

    def go_on():
        """A while in which everybody does something."""
        before = [worker.n_done for worker in workers]
        time.sleep(GO_ON_SECONDS)
        assert all(worker.problem is None and worker.n_done > n for worker, n in zip(workers, before)), [worker.problem for worker in workers]

    def all_in_sync():
        return all(statuses(here, name) == {THERE: ("InSync", "Replication succeeded")} for name in NAMES)

    home.region_command(HERE, "add", THERE, "--address", service.address(name="app/*"))
    eventually(lambda: len(here.list_secrets()["SecretList"]) == len(NAMES), what="the replicas")
    readers.append(Reader(here, SEED + N_READERS))  # somebody who tries it
    workers = [*readers, writer]
    go_on()

    writer.point(None)
    eventually(lambda: writer.has_all(here), what="the last value here")
    assert f"{len(NAMES)} replicas" in home.region_command(HERE, "promote", THERE, "--force")
    writer.point(here)
    home.region_command(HERE, "return", THERE, "--all")
    go_on()
    for reader in readers:
        reader.client = here
        time.sleep(0.1)
    go_on()
    service.stop()
    go_on()
    service.start()
    go_on()

    # And back.
    writer.point(None)
    eventually(all_in_sync, 60, what="everything InSync there")
    assert writer.has_all(there)
    for name in NAMES:
        there.untag_resource(SecretId=name, TagKeys=["redoubt:replica-of"])
    for reader in readers:
        reader.client = there
    writer.point(there)
    go_on()
    eventually(lambda: not any(statuses(here, name) for name in NAMES), what="the ends of the links")
    home.region_command(HERE, "rejoin", "--delete-all")
    eventually(lambda: all(here.describe_secret(SecretId=name).get("PrimaryRegion") == THERE for name in NAMES), what="replicas again")
    go_on()
    writer.point(None)
    eventually(lambda: writer.has_all(here), what="the last value here")
    for reader in readers:
        reader.client = here
    time.sleep(GO_ON_SECONDS)
    for worker in workers:
        worker.end()
    print("reads", sum(reader.n_done for reader in readers), "writes", sum(writer.last.values()))
