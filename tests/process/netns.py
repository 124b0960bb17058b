"""Regions whose nodes live in network namespaces of their own, on one bridge, so that packets from one to another can be lost while clients
(here, beside the bridge) reach all of them. Needs root and the means to make namespaces.
"""
import os
import random
import shutil
import subprocess

from cluster import BINARY, DOOR_OFFSETS, PORT_STEP, Cluster

MORE = {"[api]": "\nallow_plain = true", "[metrics]": "\nallow_plain = true"}
NOWHERE = "02:00:00:00:00:00"  # a hardware address that nobody has


def ip(*arguments, namespace=None):
    command = ["ip", *(("-n", namespace) if namespace else ()), *arguments]
    answer = subprocess.run(command, capture_output=True, text=True, timeout=30)
    if answer.returncode:
        raise OSError(f"{' '.join(command)}: {answer.stderr.strip()}")
    return answer.stdout


class Network:
    """One bridge and `n` namespaces. Raises OSError where they may not be made."""

    def __init__(self, n):
        if os.geteuid() != 0 or not shutil.which("ip"):
            raise OSError("network namespaces need root and `ip`")
        self.n = n
        self.tag = f"rdt{random.randrange(16**5):05x}"
        self.subnet = f"198.18.{random.randrange(256)}"  # a range for tests of networks
        try:
            self.make()
        except BaseException:
            self.close()
            raise

    def make(self):
        ip("link", "add", self.tag, "type", "bridge")
        ip("address", "add", f"{self.subnet}.254/24", "dev", self.tag)
        ip("link", "set", self.tag, "up")
        for i in range(self.n):
            ip("netns", "add", self.namespace(i))
            ip("link", "add", f"{self.tag}v{i}", "type", "veth", "peer", "name", "eth0", "netns", self.namespace(i))
            ip("link", "set", f"{self.tag}v{i}", "master", self.tag, "up")
            ip("address", "add", f"{self.address(i)}/24", "dev", "eth0", namespace=self.namespace(i))
            ip("link", "set", "lo", "up", namespace=self.namespace(i))
            ip("link", "set", "eth0", "up", namespace=self.namespace(i))

    def namespace(self, i):
        return f"{self.tag}n{i}"

    def address(self, i):
        return f"{self.subnet}.{i + 1}"

    def cut(self, sender, receiver):
        """From now on what `sender` sends to `receiver` is lost, without a sign; the other way stays as it is."""
        ip("neighbour", "replace", self.address(receiver), "lladdr", NOWHERE, "dev", "eth0", "nud", "permanent",
           namespace=self.namespace(sender))

    def unplug(self, i):
        """The namespace's connections go silent, as after a power failure."""
        ip("link", "set", f"{self.tag}v{i}", "down")

    def heal(self):
        for i in range(self.n):
            ip("neighbour", "flush", "dev", "eth0", "nud", "permanent", namespace=self.namespace(i))

    def close(self):
        for arguments in [("netns", "delete", self.namespace(i)) for i in range(self.n)] + [("link", "delete", self.tag)]:
            subprocess.run(["ip", *arguments], capture_output=True, timeout=30)


class NetworkCluster(Cluster):
    """Regions on `network`: their nodes, in order, at its addresses."""

    def __init__(self, regions, network, faults=False):
        """`faults`: it can be spoiled."""
        self.network, self.more = network, {**MORE, **({"[node]": "\nfaults = true"} if faults else {})}
        super().__init__(regions=regions, nodes=network.n // len(regions))
        self.move_in()

    def place(self, name):
        """The number of a node's address; of a region its first's."""
        region, _, number = name.partition("/")
        return self.regions.index(region) * self.n_nodes + int(number or 0)

    def host(self, name):
        return self.network.address(self.place(name))

    def command(self, node):
        return ["ip", "netns", "exec", self.network.namespace(self.place(node)), *super().command(node)]

    def door(self, node, offset):
        """Where a door of the node is, as `redoubt dev` numbered them."""
        region, _, number = node.partition("/")
        return f"{self.host(node)}:{self.port + offset + PORT_STEP * self.regions.index(region) + int(number or 0)}"

    def cut(self, senders, receivers):
        """What these nodes send to those is lost."""
        for sender in senders:
            for receiver in receivers:
                if sender != receiver:
                    self.network.cut(self.place(sender), self.place(receiver))

    def move_in(self):
        """What `redoubt dev` made is for loopback: the nodes begin again, with their ids, at their addresses here."""
        peers = {region: ",".join(self.door(node, DOOR_OFFSETS[1]) for node in self.nodes_of(region)) for region in self.regions}
        for region in self.regions:
            members = [self.move_node(node, peers) for node in self.nodes_of(region)]
            for node in self.nodes_of(region):
                subprocess.run([BINARY, "node", "bootstrap", "--config", str(self.config(node)), "--members", ";".join(members)],
                               check=True, timeout=60)

    def move_node(self, node, peers):
        """Returns it as a member."""
        lines = []
        for line in self.config(node).read_text().splitlines():
            region = line.partition(" =")[0]
            if region in peers:
                lines.append(f"{region} = {peers[region]}")
            elif not line.startswith("members ="):
                lines.append(line.replace("127.0.0.1", self.host(node)) + self.more.get(line, ""))
        self.config(node).write_text("\n".join(lines) + "\n")
        for path in self.node_data(node).iterdir():
            if path.name != "node-id":
                shutil.rmtree(path) if path.is_dir() else path.unlink()
        return f"{self.node_id(node)}={self.door(node, DOOR_OFFSETS[2])},{self.door(node, DOOR_OFFSETS[1])}"
