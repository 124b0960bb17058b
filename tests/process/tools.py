"""Programs of others against a running `redoubt dev`, unmodified and with the settings that docs/reference/clients.md gives its readers.

    tofu = find_tool("OpenTofu", "tofu", "opentofu")
    with Place() as place:                                # from here on there is no other network than loopback
        place.run(tofu, "apply")
"""
import ctypes
import functools
import json
import os
import pathlib
import subprocess

from cluster import BINARY, REGIONS, create_client, eventually
from dev import Dev
from machine import lacks
from programs import find_program

HERE = pathlib.Path(__file__).resolve().parent / "tools"
NEW_NETWORK = 0x40000000  # CLONE_NEWNET
SECONDS = 200
AWS_CLI_VERSION = "2.36.47"


@functools.cache
def leave_the_network():
    """Puts this process and all that it starts from now on into a network that has nothing but loopback: no default of a tool reaches AWS, a
    registry or a machine's metadata. Only root may; others have the settings of Place.environment()."""
    if os.geteuid() == 0 and ctypes.CDLL(None, use_errno=True).unshare(NEW_NETWORK) == 0:
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True, timeout=30)


def find_tool(what, name, *packages):
    """The path of a program (programs.py). Where it cannot be had, the test is skipped and says so."""
    try:
        return find_program(name, *packages)
    except LookupError as error:
        lacks(f"{what}: {error}")


def find_aws_cli():
    """Returns the path of the pinned, current AWS CLI. Debian's is too old to read an endpoint from the environment."""
    return find_tool("AWS CLI", "aws", f"awscli={AWS_CLI_VERSION}", "python=3.12")


class Place(Dev):
    """Two regions, and a folder that is the tool's home."""

    def __init__(self, *options, regions=REGIONS[:2]):
        leave_the_network()
        super().__init__(regions=regions)
        self.options, self.home = options, self.folder.parent / "home"
        self.home.mkdir()

    def __enter__(self):
        return self.start(options=self.options)

    def environment(self, **more):
        nowhere = "http://127.0.0.1:9"  # the port of discard: a proxy that refuses all that is not for loopback
        return {"PATH": os.environ["PATH"], "HOME": str(self.home), "LANG": "C.UTF-8", "AWS_EC2_METADATA_DISABLED": "true", "HTTP_PROXY": nowhere,
                "HTTPS_PROXY": nowhere, "NO_PROXY": "127.0.0.1,localhost", **self.env(), **more}

    def root_client(self, service):
        env, region = self.env(), self.regions[0]
        return create_client(service, region_name=region, endpoint_url=self.endpoint(region), aws_access_key_id=env["AWS_ACCESS_KEY_ID"],
                             aws_secret_access_key=env["AWS_SECRET_ACCESS_KEY"])

    def run(self, *command, status=0, cwd=None, **more):
        """What it prints. `more`: variables of its environment."""
        done = subprocess.run([str(word) for word in command], cwd=cwd or self.home, env=self.environment(**more), stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=SECONDS)
        assert done.returncode == status, f"{command}: {done.returncode}\n{done.stdout[-12000:]}"
        return done.stdout


class GroupPlace(Place):
    """Three regions, and the failover group `apps` for the prefix app/. Clients keep the first region's name and endpoint wherever the primary is."""

    def __init__(self, *options):
        super().__init__(*options, regions=REGIONS)

    def __enter__(self):
        super().__enter__()
        try:
            self.redoubt(REGIONS[0], "failover-group", "create", "apps", "--prefix", "app/", "--regions", ",".join(REGIONS))
        except BaseException:
            self.kill()
            raise
        return self

    def redoubt(self, region, *words):
        return self.run(BINARY, *words, "--config", self.folder / region / "redoubt.conf")

    def switch_over(self, to=REGIONS[1]):
        """Returns when both the former and the new primary report the move."""
        def primaries(region):
            members = json.loads(self.redoubt(region, "failover-group", "show", "apps", "--json"))["members"]
            return [member["region"] for member in members if member["state"] == "primary"]

        [former] = primaries(REGIONS[0])
        assert former != to
        self.redoubt(REGIONS[0], "switchover", "--to", to, "--group", "apps")
        eventually(lambda: primaries(former) == primaries(to) == [to], every=0.1, what=f"{to} is the primary")
