"""`redoubt rotation status`, `run` and `history`, at a node that does not lead, with functions that work and that fail."""
import json
import re
import subprocess

import pytest

from cluster import Cluster, eventually
from functions import Functions, Template

EAST = "us-east-1"


@pytest.fixture(scope="module")
def region():
    def fail(event, context):
        raise ValueError("canary")
    with Functions() as functions, Cluster([EAST], nodes=3) as cluster:
        functions["works"] = Template(cluster.client(EAST, retries=5))
        functions["fails"] = fail
        for node in cluster.nodes_of(EAST):
            with open(cluster.config(node), "a", encoding="ascii") as conf:
                conf.write(f"\n[rotation]\nlambda_endpoint = {functions.url}\nretry = 1\n")
        cluster.functions = functions
        yield cluster.start()


def rotation(region, *arguments, status=0):
    node = region.followers(EAST)[0]
    done = subprocess.run([region.binary(node), "rotation", *arguments, "--config", str(region.config(node))], text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=60)
    assert done.returncode == status, done.stdout
    return done.stdout


def recorded(region, event, token):
    """The records of the leader's trail that name the rotation."""
    node = region.wait_leader(EAST)
    found = subprocess.run([region.binary(node), "audit", "search", "--event", event, "--config", str(region.config(node))], text=True,
                           stdout=subprocess.PIPE, check=True, timeout=60).stdout
    return [json.loads(line) for line in found.splitlines() if token in line]


def create(region, function, name=None):
    """A secret that is named like its function, unless it has a name of its own."""
    client, name = region.client(EAST), name or f"cli/{function}"
    client.create_secret(Name=name, SecretString="old")
    client.rotate_secret(SecretId=name, RotationLambdaARN=region.functions.arn(function),
                         RotationRules={"AutomaticallyAfterDays": 30})
    return client


def row(region, name):
    return json.loads(rotation(region, "status", name, "--json"))["secrets"][0]


def test_one_that_works(region):
    client = create(region, "works")
    eventually(lambda: row(region, "cli/works")["state"] == "scheduled", what="the end of the first rotation")
    out = rotation(region, "run", "cli/works", "--wait")
    token = re.match(r"Started the rotation of cli/works\. Its version is ([0-9a-f-]{36})\.\nsucceeded after ", out)[1]
    now = client.get_secret_value(SecretId="cli/works")
    assert now["VersionId"] == token and now["SecretString"] != "old"
    asked, = recorded(region, "RotateSecret", token)
    assert asked["userIdentity"]["type"] == "Administrator" and asked["responseElements"]["token"] == token
    assert len(recorded(region, "RotationStarted", token)) == 1
    assert re.search(r"cli/works +works +2\S+Z +2\S+Z +scheduled\n", rotation(region, "status", "--all"))
    assert {"name": "cli/works", "state": "scheduled"}.items() <= json.loads(rotation(region, "status", "--all", "--json"))["secrets"][0].items()
    past = json.loads(rotation(region, "history", "cli/works", "--json"))["past"]
    assert [entry["outcome"] for entry in past] == ["succeeded"] * 2 and past[0]["token"] == token
    assert len(re.findall(r"(?m)^2\S+Z +\d\S* \w+ +0 +succeeded +-$", rotation(region, "history", "cli/works"))) == 2


def test_one_that_fails(region):
    client = create(region, "fails")
    failing = eventually(lambda: (found := row(region, "cli/fails"))["state"] == "failing" and found, what="a failure")
    assert "createSecret" in failing["run"]["reason"] and "canary" not in failing["run"]["reason"]
    listed = rotation(region, "status", "--failing")
    assert re.search(r"cli/fails +fails +- +2\S+Z +failed \d+ times?: createSecret", listed) and "cli/works" not in listed
    assert rotation(region, "run", "cli/fails", status=1) == \
        "redoubt: A previous rotation isn't complete. That rotation will be reattempted.\n"
    client.cancel_rotate_secret(SecretId="cli/fails")
    assert row(region, "cli/fails")["state"] == "off"
    assert re.search(r"(?m)^2\S+Z +\S+ \w+ +[1-9]\d* +cancelled ", rotation(region, "history", "cli/fails"))
    assert rotation(region, "status", "--failing") == "No rotation is failing or overdue.\n"


def test_one_that_a_label_blocks(region):
    client = create(region, "works", "cli/left")
    eventually(lambda: row(region, "cli/left")["state"] == "scheduled", what="the end of the first rotation")
    left = client.put_secret_value(SecretId="cli/left", SecretString="new", VersionStages=["AWSPENDING"])["VersionId"]
    command = f"update-secret-version-stage --secret-id cli/left --version-stage AWSPENDING --remove-from-version-id {left}\n"
    assert "scheduled, AWSPENDING is left" in (shown := rotation(region, "status", "cli/left")) and command in shown
    assert command in rotation(region, "run", "cli/left", status=1)
    client.update_secret_version_stage(SecretId="cli/left", VersionStage="AWSPENDING", RemoveFromVersionId=left)
    assert "\nsucceeded after " in rotation(region, "run", "cli/left", "--wait")
    ended = json.loads(rotation(region, "run", "cli/left", "--wait", "--json"))
    assert (ended["outcome"], ended["token"]) == ("succeeded", client.get_secret_value(SecretId="cli/left")["VersionId"])


def test_what_cannot_be_rotated(region):
    region.client(EAST).create_secret(Name="cli/bare", SecretString="old")
    assert "No Lambda rotation function ARN is associated with this secret." in rotation(region, "run", "cli/bare", status=1)
    assert rotation(region, "history", "cli/bare") == "cli/bare has never been rotated.\n"
    assert "has no secret cli/none" in rotation(region, "status", "cli/none", status=1)
    assert "usage: redoubt rotation run SECRET" in rotation(region, "run", status=2)
