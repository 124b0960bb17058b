"""What the tests of regions as a federation share: regions that know nobody, and what an operator types to change that."""
import json
import re
import subprocess

from cluster import DOOR_OFFSETS, PORT_STEP, Cluster, eventually


class Federation(Cluster):
    """Regions without a section [peers]: `redoubt region add` alone makes them know each other."""

    def prepare(self, *options):
        super().prepare(*options)
        for config in self.data.glob("*/**/redoubt.conf"):
            text = config.read_text()
            assert "[peers]" in text
            config.write_text(re.sub(r"(?ms)^\[peers\]\n.*?(?=^\[|\Z)", "", text))

    def can_reach_home(self):
        """A region gets no identities before it is a peer of the home."""
        return False

    def region_command(self, name, verb, *arguments, fails=False):
        """`redoubt region VERB` with the configuration of a node; what it printed."""
        done = subprocess.run([self.binary(name), "region", verb, *arguments, "--config", str(self.config(name))], text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=120)
        assert (done.returncode != 0) == fails, f"region {verb} {' '.join(arguments)} on {name}: {done.returncode}\n{done.stdout}"
        return done.stdout

    def peer_address(self, node):
        region, _, number = self.node(node).partition("/")
        return f"{self.host(node)}:{self.port + PORT_STEP * self.regions.index(region) + int(number or 0) + DOOR_OFFSETS[1]}"

    def peer_addresses(self, region):
        return ",".join(self.peer_address(node) for node in self.nodes_of(region))

    def fingerprint(self):
        done = subprocess.run(["openssl", "x509", "-noout", "-fingerprint", "-sha256", "-in", str(self.data / "ca.crt")], text=True, check=True,
                              stdout=subprocess.PIPE)
        return done.stdout.partition("=")[2].strip().replace(":", "").lower()

    def add(self, at, region, address=None, ca=None, **kwargs):
        return self.region_command(at, "add", region, "--address", address or self.peer_addresses(region), "--ca-sha256",
                                   ca or self.fingerprint(), **kwargs)

    def listed(self, at):
        """{region: row} as a node shows them."""
        return {row["name"]: row for row in json.loads(self.region_command(at, "list", "--json"))["regions"]}

    def join(self):
        """Every region becomes a peer of every other one."""
        for at in self.regions:
            for region in self.regions:
                if region != at:
                    self.add(self.node(at), region)
        eventually(lambda: all(self.health(node)[0] == 200 for node in self.processes), what="the identities in every region")
        return self
