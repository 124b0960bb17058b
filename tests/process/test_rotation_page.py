"""docs/rotation.md is true: its commands are typed as they stand there, against a real PostgreSQL, and come to the output that it shows; and so
is what docs/reference/database-rotation.md says of two users whose region is lost."""
import json
import pathlib
import re
import time

import pytest

import databases
from cluster import BINARY, eventually
from dev import Dev
from page import DURATION, SUDO, TIME, Shell, put_aws_cli, put_program, blocks, shows, steps, without

DOCS = pathlib.Path(__file__).resolve().parents[2] / "docs"
PAGE = (DOCS / "rotation.md").read_text()
EAST, WEST = "us-east-1", "eu-west-1"
SECONDS = 60
ACTS = ("create-secret", "rotate-secret", "promote", "kill", "CREATE ROLE", "rotation run")  # all others are asked again until they are true


@pytest.fixture
def place(tmp_path):
    """The reader has a database and `redoubt dev` running. `sudo redoubt` is typed on a node of the region that is left at the end."""
    with databases.Postgres() as server, Dev(folder=tmp_path / "redoubt-data") as dev:
        put_aws_cli(tmp_path)
        put_program(tmp_path, "redoubt", f'exec {BINARY} "$@"')
        put_program(tmp_path, "sudo", f'[ "$1 $2" = "-u postgres" ] && export PGHOST=127.0.0.1 PGUSER={databases.ADMIN} PGDATABASE=postgres '
                                      f'PGPASSWORD="{databases.ADMIN_PASSWORD}"\n{SUDO}REDOUBT_CONFIG={dev.folder}/{WEST}/redoubt.conf exec "$@"')
        dev.start()
        typed = Shell(tmp_path)
        typed.run(f"export PGPORT={server.port}")
        yield typed, dev, server
        typed.close()


def plain(text):
    """However wide its columns are, without what changes."""
    return re.sub(r" +", " ", without(text, (TIME, DURATION)))


def is_true(shell, command, expected):
    """(whether it came to what the page shows, or where that is nothing, went well; what it printed)"""
    output, _, status = f"\n{shell.run(command + chr(10) + 'echo $?')}".rpartition("\n")
    return shows(plain(output.strip()), plain(expected)) if expected else status == "0", output


def test_every_command(place):
    shell, _, server = place
    typed = steps(PAGE)
    assert len(typed) >= 18
    for command, expected in typed:
        command = command.replace("5432", str(server.port))
        until = time.monotonic() + SECONDS
        came_true, output = is_true(shell, command, expected)
        while not came_true and not any(act in command for act in ACTS) and time.monotonic() < until:
            time.sleep(0.1)
            came_true, output = is_true(shell, command, expected)
        assert came_true, f"$ {command}\n{output}\n--- the page says\n{expected}"


def rotate(client, server):
    """Until the other user's turn has come, who can log in."""
    def login():
        return json.loads(client.get_secret_value(SecretId="app/db")["SecretString"])
    former = login()["username"]
    client.rotate_secret(SecretId="app/db", RotationLambdaARN="redoubt-alternating-users", RotationRules={"AutomaticallyAfterDays": 10})
    now = eventually(lambda: (found := login())["username"] != former and found, what="the other user")
    assert server.can_log_in(now["username"], now["password"])
    return now["username"]


def test_two_users_of_a_lost_region(place):
    """The master's secret allows it with the page's own statement, also where both were promoted."""
    shell, dev, server = place
    east, west = dev.client(EAST), dev.client(WEST)
    server.run("CREATE ROLE app LOGIN PASSWORD 'first'")
    replicated = {"AddReplicaRegions": [{"Region": WEST}]}
    master = east.create_secret(Name="master", SecretString=json.dumps(server.secret(databases.ADMIN, databases.ADMIN_PASSWORD)), **replicated)["ARN"]
    arn = east.create_secret(Name="app/db", SecretString=json.dumps(server.secret("app", "first", masterarn=master)), **replicated)["ARN"]
    policy = next(block for block in blocks((DOCS / "reference/database-rotation.md").read_text()) if block[0].startswith("{"))
    east.put_resource_policy(SecretId=master, ResourcePolicy="".join(policy).replace("app/db-IYwfHN", arn.rpartition(":")[2]))
    assert rotate(east, server) == "app_clone"
    eventually(lambda: all(east.describe_secret(SecretId=name)["ReplicationStatus"][0]["Status"] == "InSync" for name in ("master", "app/db")),
               what="both replicas")
    dev.fault("kill", EAST)
    assert "2 replicas" in shell.run(f"redoubt region promote {EAST} --config redoubt-data/{WEST}/redoubt.conf")
    assert rotate(west, server) == "app"
    # It comes back as docs/promotion.md has it, and leaves the survivor's users alone though it is asked to rotate.
    with open(dev.folder / EAST / "redoubt.conf", "a", encoding="ascii") as conf:
        conf.write("\n[rotation]\nparallel = 0\n")
    now = json.loads(west.get_secret_value(SecretId="app/db")["SecretString"])
    dev.fault("kill", WEST)  # a region that has heard of the promotion would refuse RotateSecret
    dev.fault("start", EAST)
    eventually(lambda: shell.run(f"curl -s {dev.endpoint(EAST)}/readyz -o /dev/null -w '%{{http_code}}'") == "200", what=EAST)
    east.rotate_secret(SecretId="app/db")
    time.sleep(2)  # two looks for what is due; one rotation takes a tenth of that
    assert server.can_log_in(now["username"], now["password"])
    assert "under way" in shell.run(f"redoubt rotation history app/db --config redoubt-data/{EAST}/redoubt.conf")
