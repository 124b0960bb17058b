"""Ways to make a running node sick, and to ask it how it is."""
import contextlib
import ctypes
import json
import os
import pathlib
import socket
import subprocess
import time
import urllib.error
import urllib.request
from collections.abc import Iterator
from typing import Any

import cluster as harness
from clock import preloaded
from cluster import Cluster
from machine import lacks

SLOW_DISK = os.environ.get("REDOUBT_SLOW_DISK_LIBRARY") or str(pathlib.Path(harness.BINARY).parent / "tests/process/libslow_disk.so")
HANG = -1


def disk_environment(cluster: Cluster, node: str) -> dict[str, str]:
    return dict(preloaded(SLOW_DISK, SLOW_DISK=str(cluster.node_folder(node) / "disk")))


def delay_syncs(cluster: Cluster, node: str, ms: int) -> None:
    """The node must have been started with disk_environment()."""
    new = cluster.node_folder(node) / "disk.new"
    new.write_text(f"{ms} 0")
    new.replace(new.with_suffix(""))


@contextlib.contextmanager
def own_file_system(image: pathlib.Path, folder: pathlib.Path, mib: int) -> Iterator[pathlib.Path]:
    """Mounts a new file system, which a test may freeze."""
    folder.mkdir(exist_ok=True)
    image.touch()
    os.truncate(image, mib << 20)
    for command in (["mkfs.ext4", "-q", str(image)], ["mount", "-o", "loop", str(image), str(folder)]):
        if subprocess.run(command, capture_output=True).returncode != 0:
            lacks("the right to mount a loop device")
    try:
        yield folder
    finally:
        subprocess.run(["umount", "--lazy", folder], check=True)


@contextlib.contextmanager
def frozen(folder: pathlib.Path) -> Iterator[None]:
    """A write to a frozen file system waits in the kernel, where not even SIGKILL ends it."""
    subprocess.run(["fsfreeze", "--freeze", folder], check=True)
    try:
        yield
    finally:
        subprocess.run(["fsfreeze", "--unfreeze", folder], check=True)


@contextlib.contextmanager
def stopped_thread(cluster: Cluster, node: str, name: str) -> Iterator[None]:
    """Stops one thread of a node, as a debugger does."""
    seize, interrupt, detach, all_kinds = 0x4206, 0x4207, 17, 0x40000000
    tasks = pathlib.Path(f"/proc/{cluster.processes[node].pid}/task").iterdir()
    thread = next(int(task.name) for task in tasks if (task / "comm").read_text().strip() == name)
    ptrace = ctypes.CDLL(None).ptrace
    if ptrace(seize, thread, None, None) != 0:
        lacks("the right to trace a process")
    ptrace(interrupt, thread, None, None)
    os.waitpid(thread, all_kinds)
    try:
        yield
    finally:
        ptrace(detach, thread, None, None)


def large_state_tables(cluster: Cluster, node: str) -> set[pathlib.Path]:
    """Returns the largest table of the state, and any other table of about its size. A table's last bytes name its column family."""
    sizes = {}
    for table in (cluster.node_data(node) / "store").glob("*.sst"):
        with contextlib.suppress(FileNotFoundError):
            if b"state" in (content := table.read_bytes())[-3000:]:
                sizes[table] = len(content)
    return {table for table, size in sizes.items() if size > 0.9 * max(sizes.values())}


def flip_bit_of(table: pathlib.Path, where: float = 0.5) -> None:
    with open(table, "r+b") as file:
        at = int((os.fstat(file.fileno()).st_size - 1) * where)
        os.pwrite(file.fileno(), bytes([os.pread(file.fileno(), 1, at)[0] ^ 4]), at)


def flip_a_bit(cluster: Cluster, node: str, where: float = 0.5) -> None:
    """Damages the state of a stopped node."""
    flip_bit_of(max(large_state_tables(cluster, node), key=os.path.getsize), where)


def damage_until_noticed(cluster: Cluster, *nodes: str) -> set[pathlib.Path]:
    """Damages the state of running nodes, and waits until each node has logged the damage. Returns the damaged tables.

    A compaction follows every start, and it may delete a table before anything reads the damage. So its new table is damaged too."""
    damaged: set[pathlib.Path] = set()

    def has_noticed(node: str) -> bool:
        if "event=storage.damaged" in cluster.log_path(node).read_text(errors="replace"):
            return True
        for table in large_state_tables(cluster, node) - damaged:
            damaged.add(table)
            with contextlib.suppress(FileNotFoundError):
                flip_bit_of(table)
        return False
    # The background check of a small store runs every 30 seconds.
    harness.eventually(lambda: sum(map(has_noticed, nodes)) == len(nodes), 90, every=0.2, what="the discovery of the damage")
    return damaged


def probe(cluster: Cluster, node: str, path: str, timeout: float = 10) -> tuple[int, str]:
    """Returns the status and the text of /livez or /readyz. The status is 0 without an answer."""
    try:
        with urllib.request.urlopen(cluster.metrics_endpoint(node) + path, timeout=timeout) as answer:
            return answer.status, answer.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()
    except OSError as error:
        return 0, str(error)


def problems(cluster: Cluster, node: str, member: str = "problems") -> set[tuple[str, Any]]:
    """Returns the kind and the node id of each problem that `redoubt status` reports at `node`. `member` can also be "notices"."""
    done = subprocess.run([cluster.binary(node), "status", "--json", "--config", cluster.config(node)], capture_output=True, text=True, timeout=60)
    report = json.loads(done.stdout)
    assert (done.returncode != 0) == bool(report["problems"]), done
    return {(problem["kind"], problem.get("node")) for problem in report[member]}


class Watchdog:
    """Stands in for systemd's end of the watchdog."""

    def __init__(self, path: pathlib.Path) -> None:
        self.socket = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        name = f"\0{path}"[:100]
        self.socket.bind(name)
        self.socket.setblocking(False)
        self.environment = {"NOTIFY_SOCKET": "@" + name[1:], "WATCHDOG_USEC": "400000"}

    def drain(self) -> list[bytes]:
        received = []
        with contextlib.suppress(BlockingIOError):
            while True:
                received.append(self.socket.recv(100))
        return received

    def is_fed(self) -> bool:
        for _ in range(2):  # a sender that waits for room in the queue delivers an old message
            self.drain()
            time.sleep(0.05)
        time.sleep(0.6)
        return b"WATCHDOG=1" in self.drain()
