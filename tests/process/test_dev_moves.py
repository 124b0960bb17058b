"""`redoubt dev` on other addresses than 127.0.0.1, and on others than the ones that its regions were made with."""
import contextlib
import re
import subprocess
import time

import boto3
import pytest

from cluster import BINARY, DOOR_OFFSETS, PORT_STEP, START_SECONDS, eventually, free_base_port, wait_in_sync
from dev import Dev
from machine import lacks
from netns import Network

REGION, OTHER = "us-east-1", "us-west-2"
NODES = 3


def client(dev):
    """At the endpoint that dev tells its user."""
    env = dev.env()
    return boto3.client("secretsmanager", region_name=REGION, endpoint_url=env["AWS_ENDPOINT_URL"],
                        aws_access_key_id=env["AWS_ACCESS_KEY_ID"], aws_secret_access_key=env["AWS_SECRET_ACCESS_KEY"])


@contextlib.contextmanager
def address_beside_loopback():
    """Of this machine, for as long as it is needed."""
    try:
        network = Network(0)
    except OSError as error:
        lacks(f"a network bridge: {error}")
    try:
        yield f"{network.subnet}.254"
    finally:
        network.close()


def check_that_it_serves_at(bind, host):
    with Dev(regions=[REGION]) as dev:
        dev.start(options=("--bind", bind))
        assert dev.env()["AWS_ENDPOINT_URL"] == f"http://{host}:{dev.port}"
        client(dev).create_secret(Name="bound", SecretString="v")
        assert client(dev).get_secret_value(SecretId="bound")["SecretString"] == "v"
        assert dev.list()[REGION][2:] == ("leader", f"http://{host}:{dev.port}")
        doors = re.findall(r"(?m)^listen = (.*):\d+$", (dev.folder / REGION / "redoubt.conf").read_text())
        assert doors == [bind, bind, bind, host if host.startswith("127.") else "127.0.0.1"]  # metrics stay on this machine


@pytest.mark.parametrize("bind, host", [("127.0.0.2", "127.0.0.2"), ("0.0.0.0", "127.0.0.1")])
def test_dev_on_another_address_of_loopback(bind, host):
    check_that_it_serves_at(bind, host)


@pytest.mark.slow
def test_dev_on_an_address_that_others_reach():
    with address_beside_loopback() as address:
        check_that_it_serves_at(address, address)


def known_addresses(dev, region):
    """What the region's own list says, once the leader has put it right."""
    config = str(dev.folder / region / "0" / "redoubt.conf")
    done = subprocess.run([BINARY, "node", "list", "--config", config], capture_output=True, text=True, timeout=60)
    return set(re.findall(r"\S+:\d+,\S+:\d+", done.stdout))


def check_that_all_is_there(dev, written):
    """Reads and writes at every node, in both regions and from one to the other."""
    for i, region in enumerate(dev.regions):
        first = dev.port + PORT_STEP * i
        addresses = {f"127.0.0.1:{first + j + DOOR_OFFSETS[2]},127.0.0.1:{first + j + DOOR_OFFSETS[1]}" for j in range(NODES)}
        eventually(lambda region=region, addresses=addresses: known_addresses(dev, region) == addresses, START_SECONDS, every=0.2,
                   what=f"the new addresses of {region}")
    for node in range(NODES):
        east = dev.client(REGION, node, retries=5)
        for name in written:
            assert east.get_secret_value(SecretId=name)["SecretString"] == name
        name = f"{dev.port}/{node}"
        east.create_secret(Name=name, SecretString=name, AddReplicaRegions=[{"Region": OTHER}])
        wait_in_sync(east, name, [OTHER])
        assert dev.client(OTHER, node, retries=5).get_secret_value(SecretId=name)["SecretString"] == name
        written.append(name)


def test_regions_of_three_nodes_move_to_other_ports():
    written = []
    with Dev(nodes=NODES, regions=[REGION, OTHER]) as dev:
        dev.port = free_base_port(2, NODES + 1)
        dev.start()
        check_that_all_is_there(dev, written)
        dev.stop()
        dev.port += 1  # each node but the last gets the ports that another one had
        dev.start()
        check_that_all_is_there(dev, written)
        dev.stop()
        for seconds in (0.05, 0.3, 0.6, 1.0, 1.5):  # cut short on the way to other ports, each time
            dev.port = free_base_port(2, NODES)
            dev.start(wait=False)
            time.sleep(seconds)
            dev.kill()
        dev.port = free_base_port(2, NODES)
        dev.start()
        check_that_all_is_there(dev, written)


def test_a_region_of_three_nodes_moves_to_another_address():
    with Dev(nodes=NODES, regions=[REGION]) as dev:
        dev.start()
        client(dev).create_secret(Name="moved", SecretString="v")
        for bind in ("127.0.0.2", "[::1]", "0.0.0.0"):
            dev.stop()
            dev.start(options=("--bind", bind))
            assert client(dev).get_secret_value(SecretId="moved")["SecretString"] == "v"
            client(dev).put_secret_value(SecretId="moved", SecretString="v")


def test_addresses_that_are_none_are_told():
    with Dev(nodes=NODES, regions=[REGION]) as dev:
        dev.start()
        dev.stop()
        config = dev.folder / REGION / "0" / "redoubt.conf"
        config.write_text(re.sub(r"(?m)^members = .*$", "members = nobody", config.read_text()))
        done = subprocess.run([BINARY, "server", "--config", str(config)], capture_output=True, text=True, timeout=60)
        assert done.returncode == 1 and "[raft] members: 'nobody' is not ID=HOST:RAFTPORT,HOST:PEERPORT" in done.stderr
