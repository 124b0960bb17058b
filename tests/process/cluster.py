"""Regions as real processes for tests: made by `redoubt dev --start no`, then started, killed and restarted one by one.

Everything binds to loopback on ports that no other test has, lives in one temporary folder, and is gone at the end of a case that
has passed (evidence.py).
"""
import contextlib
import http.client
import itertools
import json
import os
import pathlib
import random
import re
import resource
import signal
import socket
import subprocess
import threading
import time
import urllib.error
import urllib.request

import background
import evidence
import simulator
from timing import late

BINARY = os.environ.get("REDOUBT_BINARY") or str(pathlib.Path(__file__).resolve().parents[2] / "build" / "redoubt")
# Of commands that this release knows.
LEVEL = int(re.search(r"NEWEST = (\d+)", (pathlib.Path(__file__).parents[2] / "state" / "commands" / "command.c").read_text()).group(1))
REGIONS = ("us-east-1", "us-west-2", "eu-west-1")
ACCOUNT = "123456789012"
DOOR_OFFSETS = (0, 1000, 2000, 3000)  # API, peers, Raft, metrics: server/dev/dev.h
PORT_STEP = 10
MAKING_CLIENTS = threading.Lock()
WAIT_SECONDS = 30.0
POLL_SECONDS_MAX = 0.25
# A server that lacks this variable sets it and executes itself again (server/main.c). Setting it in advance saves that second start.
BIND_NOW = {"LD_BIND_NOW": "redoubt"}
# The tests' nodes use OpenSSL's defaults. If the machine's settings prefer the curve P-384, starting regions costs 60% more processor time.
DEFAULT_TLS = {"OPENSSL_CONF": "/dev/null"}
START_SECONDS = 60  # a sanitizer build on a busy machine
# Blocks of ports, so far apart that no two have a port in common. Below the ephemeral range, so that no client socket takes one.
BLOCKS = [start + 100 * i for start in range(10000, 30000, 4000) for i in range(10)]
MARK = 99  # the port of a block that is bound as long as the block is taken
taken = {}  # block: the socket that is bound there


def free_base_port(n_regions, n_nodes=1):
    """A port P such that P + 10 i + j and those at fixed offsets above are free now, and no other test's until release_ports(P) or the end
    of this process: a node that is down for a while has its ports still."""
    assert PORT_STEP * (n_regions - 1) + n_nodes <= MARK
    for base in random.sample(BLOCKS, len(BLOCKS)):
        mark = socket.socket()
        sockets = []
        try:
            mark.bind(("127.0.0.1", base + MARK))
            for i, j, offset in itertools.product(range(n_regions), range(n_nodes), DOOR_OFFSETS):
                s = socket.socket()
                sockets.append(s)
                s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)  # as servers do: connections of a former test do not matter
                s.bind(("127.0.0.1", base + PORT_STEP * i + j + offset))
            taken[base] = mark
            return base
        except OSError:
            mark.close()
        finally:
            for s in sockets:
                s.close()
    raise RuntimeError("no free ports")


def release_ports(base):
    if base in taken:
        taken.pop(base).close()


def eventually(check, seconds=WAIT_SECONDS, every=0.02, what="condition"):
    """Calls check() until it returns something true; returns that. Fails after `seconds` with the last value. A wait that is shorter than the
    default is a time limit (timing.py). Any other wait calls check() once more after the deadline, because on a busy machine a single
    call can take as long as the whole wait."""
    began = time.monotonic()
    deadline = began + seconds
    while True:
        checked = time.monotonic()
        value = check()
        if value:
            return value
        if (checked if seconds >= WAIT_SECONDS else time.monotonic()) > deadline:
            message = f"{what} did not come true within {seconds} s (last: {value!r})"
            if seconds >= WAIT_SECONDS:
                raise AssertionError(message)
            late(message)
            deadline, seconds = deadline + WAIT_SECONDS - seconds, WAIT_SECONDS
        # Many checks start a process. A long wait polls less often, and leaves the processors to the servers.
        time.sleep(every and max(every, min((time.monotonic() - began) / 20, POLL_SECONDS_MAX)))


def wait_idle(sockets, seconds=WAIT_SECONDS):
    """Waits until three rounds in a row find no pending work (background.py). Work that arrives in a region can cause more work there."""
    pending = []

    def is_idle():
        pending[:] = background.find_pending(sockets) or background.find_pending(sockets) or background.find_pending(sockets)
        return not pending
    try:
        eventually(is_idle, seconds, what="the end of the background work")
    except AssertionError as error:
        raise AssertionError(f"{error}: {'; '.join(pending)}") from None


def create_client(service, **options):
    """All clients share boto3's default session, because a new session reads the services' models again. Threads may share a client, but they
    must not create clients at the same time."""
    import boto3  # the simulated worlds do not use it, and loading it takes about a second
    with MAKING_CLIENTS:
        return boto3.client(service, **options)


def threads_are_stopped(pid):
    return all((task / "stat").read_text().rpartition(")")[2].split()[0] in "Tt" for task in pathlib.Path(f"/proc/{pid}/task").iterdir())


def handles_sigterm(pid):
    """Whether a server has blocked SIGTERM, to take it when it is ready. Before that, the signal kills it. A thread that blocks every signal
    does not count, because ThreadSanitizer starts such a thread before main()."""
    term, other = 1 << (signal.SIGTERM - 1), 1 << (signal.SIGUSR1 - 1)
    for task in pathlib.Path(f"/proc/{pid}/task").iterdir():
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # the thread has ended
            blocked = int(re.search(r"SigBlk:\s*(\w+)", (task / "status").read_text())[1], 16)
            if blocked & (term | other) == term:
                return True
    return False


class Cluster:
    """A node is named as `redoubt fault` names it: "us-east-1" in regions of one node, "us-east-1/0" and so on in larger ones, where
    "us-east-1" means all nodes of the region (or its node 0, as an endpoint)."""

    witness = None

    def __init__(self, regions=REGIONS, options=(), nodes=1, spares=0, witness=None):
        """`options` go to `redoubt dev`, which writes the configurations. `spares`: so many nodes a region may add_node() later."""
        self.regions = list(regions)
        self.witness = witness
        self.n_nodes = nodes
        self.folder = evidence.create("cluster-")
        self.data = self.folder / "data"
        self.port = free_base_port(len(self.places), nodes + spares)
        self.processes = {}  # node: what runs
        self.paused = set()
        self.binaries = {}  # node: the program that it is, where that is another one than BINARY
        self.prepare(*options)
        fields = next(line for line in (self.data / "credentials").read_text().splitlines()
                      if line and not line.startswith("#")).split()
        self.access_key, self.secret_key = fields[0], fields[1]

    @property
    def places(self):
        """The regions that serve clients, and then the witness."""
        return [*self.regions, self.witness] if self.witness else self.regions

    def prepare(self, *options):
        subprocess.run(
            [BINARY, "dev", "--start", "no", "--data", str(self.data), "--port", str(self.port), "--nodes", str(self.n_nodes),
             "--regions", ",".join(self.regions), "--account", ACCOUNT, *(("--witness", self.witness) if self.witness else ()), *options],
            check=True, timeout=60)

    def add_node(self, region):
        """The folder and the configuration of one more node of every region, with neither data nor certificates; what an operator
        prepares before `redoubt node join`. Returns its name in `region`."""
        number, self.n_nodes = self.n_nodes, self.n_nodes + 1
        for name in self.regions:
            folder = self.node_folder(f"{name}/{number}")
            folder.mkdir()
            (folder / "data").mkdir(mode=0o700)
            text = self.config(f"{name}/0").read_text()
            text = re.sub(r"(?m)^(listen|address) = (.*):(\d+)$", lambda m: f"{m[1]} = {m[2]}:{int(m[3]) + number}", text)
            text = re.sub(r"(?m)^ca_key = .*\n", "", text)
            text = re.sub(r"(?m)^ca = .*$", "ca = ca.crt", text)
            self.config(f"{name}/{number}").write_text(text)
        return f"{region}/{number}"

    def node_command(self, name, verb, *arguments, text=None, fails=False):
        """`redoubt node VERB` with the configuration of a node; what it printed. With `fails` it must not succeed."""
        done = subprocess.run([self.binary(name), "node", verb, *arguments, "--config", str(self.config(name))], input=text, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=60)
        assert (done.returncode != 0) == fails, f"node {verb} {' '.join(arguments)} on {name}: {done.returncode}\n{done.stdout}"
        return done.stdout

    def node_id(self, name):
        return self.node_command(name, "id").strip()

    def metric(self, name, metric):
        """The first sample of a metric (with its labels, or without) of a running node; None when there is none."""
        with urllib.request.urlopen(self.metrics_endpoint(name) + "/metrics", timeout=5) as answer:
            for line in answer.read().decode().splitlines():
                if line.startswith((metric + " ", metric + "{")):
                    return float(line.rsplit(" ", 1)[1])
        return None

    # -- names --

    def nodes_of(self, *names):
        """The nodes that these names mean; all without names."""
        nodes = []
        for name in names or self.places:
            region, _, number = name.partition("/")
            assert region in self.places and (not number or int(number) < self.n_nodes), name
            if number or self.n_nodes == 1:
                nodes.append(name)
            else:
                nodes += [f"{region}/{j}" for j in range(self.n_nodes)]
        return nodes

    def node(self, name):
        """The one node that this name means: of a region its first."""
        return self.nodes_of(name)[0]

    def region_of(self, node):
        return node.partition("/")[0]

    def node_folder(self, name):
        return self.data / self.node(name)

    def config(self, name):
        return self.node_folder(name) / "redoubt.conf"

    def node_data(self, name):
        return self.node_folder(name) / "data"

    def forget_time(self, name):
        """What was due while the node was off goes at once when it starts, not ten minutes later."""
        (self.node_data(name) / "region-time").unlink(missing_ok=True)

    def host(self, name):
        """Where this node listens."""
        return "127.0.0.1"

    def simulated_host(self, name):
        """Returns the number of the node's machine in the simulator."""
        region, _, number = name.partition("/")
        return 1 + PORT_STEP * self.places.index(region) + int(number or 0)

    def binary(self, name):
        return self.binaries.get(self.node(name), BINARY)

    def command(self, node):
        """What runs this node."""
        return [self.binary(node), "server", "--config", str(self.config(node))]

    def endpoint(self, name):
        region, _, number = name.partition("/")
        return f"http://{self.host(name)}:{self.port + PORT_STEP * self.places.index(region) + int(number or 0)}"

    def metrics_endpoint(self, name):
        region, _, number = name.partition("/")
        return f"http://{self.host(name)}:{self.port + DOOR_OFFSETS[-1] + PORT_STEP * self.places.index(region) + int(number or 0)}"

    def endpoints(self, region):
        return [self.endpoint(node) for node in self.nodes_of(region)]

    def log_path(self, name):
        return self.folder / (self.node(name).replace("/", ".") + ".log")

    def tail(self, name, size=6000):
        return self.log_path(name).read_text(errors="replace")[-size:]

    # -- processes --

    def start(self, *names, wait=True, env=None, files=None):
        """`files`: the limit of open files, soft and hard."""
        def limit():
            resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
        for node in self.nodes_of(*names):
            assert node not in self.processes, f"{node} runs already"
            host = simulator.environment(self.simulated_host(node)) if simulator.IS_SIMULATED else {}
            with open(self.log_path(node), "ab") as log:
                self.processes[node] = subprocess.Popen(
                    self.command(node),
                    stdout=log, stderr=log, env={**BIND_NOW, **DEFAULT_TLS, **os.environ, **host, **(env or {})}, preexec_fn=limit if files else None)
        if wait:
            for name in names or self.places:
                self.wait_ready(name)
        return self

    def health(self, node, timeout=2.0):
        """(HTTP status, what it says) of a node; (0, {}) without an answer."""
        endpoint = self.metrics_endpoint(node) if self.region_of(node) == self.witness else self.endpoint(node)
        try:
            with urllib.request.urlopen(endpoint + "/health", timeout=timeout) as answer:
                return answer.status, json.load(answer)
        except urllib.error.HTTPError as error:
            try:
                return error.code, json.loads(error.read())
            except (OSError, ValueError):
                return error.code, {}
        except (OSError, http.client.HTTPException, ValueError):
            return 0, {}

    def leader(self, region):
        """The node that leads, as the running ones say; None while that is not exactly one."""
        leaders = [node for node in self.nodes_of(region) if node in self.processes and node not in self.paused
                   and self.health(node)[1].get("role") == "leader"]
        return leaders[0] if len(leaders) == 1 else None

    def wait_leader(self, region, seconds=START_SECONDS, other_than=None):
        return eventually(lambda: (lambda node: node if node != other_than else None)(self.leader(region)),
                          seconds, what=f"a leader of {region}")

    def followers(self, region):
        """The running nodes that do not lead."""
        leader = self.wait_leader(region)
        return [node for node in self.nodes_of(region) if node in self.processes and node not in self.paused and node != leader]

    def can_reach_home(self):
        """Returns false if a new region cannot get its identities, because no node of the first region runs."""
        return any(node in self.processes and node not in self.paused for node in self.nodes_of(self.regions[0]))

    def why_not_ready(self, node, path="/readyz"):
        """Returns the reason that the check gives, or None for a node that passes it."""
        try:
            urllib.request.urlopen(self.metrics_endpoint(node) + path, timeout=2).close()
            return None
        except urllib.error.HTTPError as error:
            return error.read().decode()
        except (OSError, http.client.HTTPException) as error:
            return str(error)

    def has_started(self, node):
        """Returns true if the node is ready, or lacks only identities or groups that it may be unable to get."""
        if self.health(node)[0] == 200:
            return True
        reason = self.why_not_ready(node) or ""
        if " lost " in reason:
            return set(self.nodes_of()) - set(self.processes) or self.paused or "faults = true" in self.config(node).read_text()
        return not self.can_reach_home() and "copied the identities" in reason

    def wait_ready(self, name, seconds=START_SECONDS):
        """Waits until every running node of the region, or this one, has started."""
        def ready(node):
            assert self.processes[node].poll() is None, \
                f"{node} ended with {self.processes[node].returncode}:\n{self.tail(node)}"
            return self.has_started(node)
        for node in self.nodes_of(name):
            if node in self.processes and node not in self.paused:
                eventually(lambda node=node: ready(node), seconds, what=f"health of {node}")

    def wait_current(self, name):
        """Waits until the region has heard from a peer, which may be after its nodes are ready."""
        eventually(lambda: not any(self.why_not_ready(node, "/readyz?current") for node in self.nodes_of(name)), what=f"{name} to be current")

    def wait_idle(self, seconds=WAIT_SECONDS):
        """Waits until the running regions have finished their background work. They must run the current release."""
        wait_idle({region: [self.node_data(node) / "admin.sock" for node in self.nodes_of(region) if node in self.processes and node not in self.paused]
                   for region in self.places}, seconds)
        return self

    def kill(self, name, signal_number=signal.SIGKILL):
        """Ends what runs of these nodes. Returns an exit status that is not 0, if there is one."""
        nodes = [node for node in self.nodes_of(name) if node in self.processes]
        assert nodes, f"nothing of {name} runs"
        processes = {node: self.processes.pop(node) for node in nodes}
        for node, process in processes.items():
            assert process.poll() is None, f"{node} died by itself with {process.returncode}:\n{self.tail(node)}"
            process.send_signal(signal_number)
            if node in self.paused:
                process.send_signal(signal.SIGCONT)
                self.paused.discard(node)
        return max((process.wait(timeout=60) for process in processes.values()), key=abs)

    def stop(self, name):
        """An orderly stop; a sanitizer's complaint is a failure."""
        for node in self.nodes_of(name):
            if node in self.processes and node not in self.paused:
                process = self.processes[node]
                eventually(lambda process=process: process.poll() is not None or handles_sigterm(process.pid), what=f"{node} handles SIGTERM")
        code = self.kill(name, signal.SIGTERM)
        assert code == 0, f"{name} stopped with {code}:\n" + "\n".join(self.tail(node) for node in self.nodes_of(name))

    def pause(self, name):
        for node in self.nodes_of(name):
            self.processes[node].send_signal(signal.SIGSTOP)
            self.paused.add(node)
        # On a busy machine the other threads run on until the one that takes the signal gets its turn.
        for node in () if simulator.IS_SIMULATED else self.nodes_of(name):
            eventually(lambda node=node: threads_are_stopped(self.processes[node].pid), what=f"{node} stops")

    def resume(self, name):
        for node in self.nodes_of(name):
            self.processes[node].send_signal(signal.SIGCONT)
            self.paused.discard(node)

    def spoil(self, links):
        """What the running nodes of these regions do to their calls to others, {region: rows of net/link_faults.h}; the rest is healthy.
        Their configuration has `[node] faults = true`."""
        for node in [node for node in self.nodes_of() if node in self.processes and node not in self.paused]:
            # A node that does not answer has only just been started, or is cut off. It is told the next time.
            with contextlib.suppress(OSError, http.client.HTTPException):
                status, answer = background.post(self.node_data(node) / "admin.sock", "/v1/faults", {"links": links.get(self.region_of(node), [])})
                assert status == 200, f"{node}: {status} {answer}"

    def close(self):
        processes = list(self.processes.values())
        try:
            for region in sorted({self.region_of(node) for node in self.processes}):
                self.stop(region)
        finally:
            for process in processes:  # a failed stop must not leave servers running beside later tests
                process.kill()
                process.wait()
        release_ports(self.port)
        evidence.discard(self.folder)

    def __enter__(self):
        return self

    def __exit__(self, kind, value, trace):
        try:
            if kind is not None:
                for node in self.nodes_of():
                    if self.log_path(node).exists():
                        print(f"--- log of {node}\n{self.tail(node, 3000)}")
                for node, process in self.processes.items():
                    if process.poll() is not None:
                        print(f"{node} ended with {process.returncode}")
                    process.kill()
                    process.wait()
                self.processes.clear()
        finally:
            self.close()

    # -- clients --

    def client(self, region, via=None, retries=0, service="secretsmanager", **kwargs):
        """boto3 for `region`, through the endpoint of `via` (a region or a node; its own by default)."""
        import botocore.config
        return create_client(
            service, region_name=region, endpoint_url=self.endpoint(via or region),
            aws_access_key_id=kwargs.pop("access_key", self.access_key),
            aws_secret_access_key=kwargs.pop("secret_key", self.secret_key), aws_session_token=kwargs.pop("session_token", None),
            config=botocore.config.Config(retries=retries if isinstance(retries, dict) else {"max_attempts": retries},
                                          connect_timeout=5, read_timeout=kwargs.pop("read_timeout", 30), **kwargs))

    def environment(self):
        """What `redoubt dev` exports, for command line clients."""
        env = {k: v for k, v in os.environ.items() if not k.startswith("AWS_")}
        env.update(AWS_ACCESS_KEY_ID=self.access_key, AWS_SECRET_ACCESS_KEY=self.secret_key,
                   AWS_DEFAULT_REGION=self.regions[0], AWS_ENDPOINT_URL=self.endpoint(self.regions[0]),
                   AWS_ENDPOINT_URL_SECRETS_MANAGER=self.endpoint(self.regions[0]),
                   AWS_CONFIG_FILE="/dev/null", AWS_SHARED_CREDENTIALS_FILE="/dev/null", AWS_EC2_METADATA_DISABLED="true")
        return env


def wait_for_lower_level(cluster, home, former):
    """Waits until the home of the identities has learned that the region `former` runs release 0.2.0. Until then, the home accepts entries that
    this release does not know."""
    anywhere = cluster.client(home, service="rolesanywhere")

    def is_refused():
        try:
            anywhere.delete_profile(profileId=anywhere.create_profile(name="probe", roleArns=[])["profile"]["profileId"])
        except anywhere.exceptions.ClientError as error:
            return f"Region {former} is at level" in str(error)
        return False
    eventually(is_refused, every=0.5, what=f"{home} knows the level of {former}")


def statuses(client, name):
    """{region: (status, message)} of a primary."""
    answer = client.describe_secret(SecretId=name)
    return {row["Region"]: (row["Status"], row.get("StatusMessage")) for row in answer.get("ReplicationStatus", [])}


def wait_in_sync(client, name, regions, seconds=WAIT_SECONDS):
    eventually(lambda: {r: s for r, (s, _) in statuses(client, name).items()} == {r: "InSync" for r in regions},
               seconds, what=f"{name} InSync in {regions}")
