"""Backups of a region of three nodes on this machine, into a folder: how long they take, how large they are, the memory that they need, what they
cost clients, how soon a write is safe, and how long it takes until the region serves again. Beside them `etcdctl snapshot` of a group of three
with as many keys of the same size, and the same bytes copied and synced by `cp` and `sync`.

All nodes, the generator and the folder share the machine's cores and its disk. Each part says how much of the cores other programs had
meanwhile. Latencies with and without a backup take turns; what is told are medians with the least and the most, and the median of the ratios of
neighbours. Where others keep the machine busy, the processor's time says more than the clock. Memory is the most that a process had resident.

    bench/backup [SECRETS, default 100000, of 1 KiB] [TURNS, default 5] [WRITES a second, default 500]
"""
import json
import os
import pathlib
import re
import shutil
import signal
import statistics
import subprocess
import sys
import tempfile
import time
import urllib.error
import urllib.request
from typing import Any, Iterator, NamedTuple

ROOT = pathlib.Path(__file__).resolve().parents[1]
sys.path.insert(0, str(ROOT / "tests" / "process"))
from cluster import BINARY, Cluster, eventually, free_base_port  # noqa: E402
from programs import find_program  # noqa: E402

REGION = "us-east-1"
VALUE_BYTES, WINDOW_SECONDS, CHANGED_OFTEN = 1024, 20, 20000
TRANSACTION = 1000  # keys that etcd gets at a time
LONGEST_SECONDS = 3600  # the timeout for any command
MIB = 1024 * 1024
QUANTILES = ("p50", "p99", "p99.9")


# --- the machine ---

TICKS = os.sysconf("SC_CLK_TCK")


def processor_seconds(pid: object) -> float:
    """Returns the CPU time of a process and of its children that have ended."""
    try:
        return sum(map(int, pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[11:15])) / TICKS
    except OSError:
        return 0.0  # it has just ended


def others_seconds() -> float:
    """The processor's time of all programs but this one and what it started."""
    ticks = [int(field) for field in pathlib.Path("/proc/stat").read_text().split("\n", 1)[0].split()[1:9]]
    children = pathlib.Path(f"/proc/self/task/{os.getpid()}/children").read_text().split()
    return (sum(ticks) - ticks[3] - ticks[4]) / TICKS - sum(map(processor_seconds, ["self", *children]))


class Part:
    """A part of the output with its title, and what else ran meanwhile."""

    def __init__(self, title: str) -> None:
        self.title = title

    def __enter__(self) -> None:
        print(f"\n-- {self.title}", flush=True)
        self.began, self.before = time.monotonic(), others_seconds()

    def __exit__(self, *_: object) -> None:
        others = max(0, others_seconds() - self.before) / (time.monotonic() - self.began)
        print(f"   (other programs had {others:.1f} of {os.cpu_count()} cores)", flush=True)


def memory(pid: int, name: str) -> float:
    """In MiB: VmRSS, what it has resident, or VmHWM, the most so far."""
    try:
        found = re.search(name + r":\s+(\d+) kB", pathlib.Path(f"/proc/{pid}/status").read_text())
    except OSError:
        found = None
    return int(found[1]) / 1024 if found else 0.0


class Cost(NamedTuple):
    seconds: float
    peak: float  # MiB


def run(command: "list[object]", **options: Any) -> Cost:
    began, peak = time.monotonic(), 0.0
    with subprocess.Popen(list(map(str, command)), stdout=subprocess.DEVNULL, **options) as process:
        while process.returncode is None:
            peak = max(peak, memory(process.pid, "VmHWM"))
            assert time.monotonic() < began + LONGEST_SECONDS, command
            try:
                process.wait(0.02)
            except subprocess.TimeoutExpired:
                continue
    assert process.returncode == 0, command
    return Cost(time.monotonic() - began, peak)


def size(folder: pathlib.Path) -> int:
    return sum(path.stat().st_size for path in folder.rglob("*") if path.is_file())


def copy(folder: pathlib.Path) -> float:
    to = folder.with_name("copy")
    began = time.monotonic()
    subprocess.run(["cp", "-r", folder, to], check=True)
    subprocess.run(["sync", *(path for path in to.rglob("*") if path.is_file())], check=True)
    took = time.monotonic() - began
    shutil.rmtree(to)
    return took


# --- the region ---

class Region(Cluster):
    """Three nodes, the secrets in them, and the generators."""

    def __init__(self, secrets: int, rate: int) -> None:
        super().__init__(regions=[REGION], nodes=3)
        self.secrets, self.often, self.rate = secrets, min(secrets, CHANGED_OFTEN), rate

    def generator(self, name: str, *arguments: object) -> "subprocess.Popen[str]":
        env = {**os.environ, "AWS_ACCESS_KEY_ID": self.access_key, "AWS_SECRET_ACCESS_KEY": self.secret_key, "AWS_DEFAULT_REGION": REGION}
        return subprocess.Popen([str(ROOT / "build" / "bench" / name), *map(str, arguments)], env=env, text=True, stdout=subprocess.PIPE)

    def port_of(self, node: str) -> str:
        return self.endpoint(node).rpartition(":")[2]

    def load(self, what: str, connections: int, secrets: int) -> str:
        port = self.port_of(self.wait_leader(REGION))
        return finished(self.generator("load", "127.0.0.1", port, what, connections, 0, secrets, VALUE_BYTES, "bench"))

    def writes(self) -> "subprocess.Popen[str]":
        """At a steady rate at the leader; every fifth is read there, once it is acknowledged."""
        port = self.port_of(self.wait_leader(REGION))
        return self.generator("lag", port, self.rate, WINDOW_SECONDS, self.often, "bench", f"{REGION}:{port}")

    def backup(self, verb: str, *arguments: object, node: "str | None" = None) -> Cost:
        return run([BINARY, "backup", verb, "--config", self.config(node or self.wait_leader(REGION)), *arguments])

    def measured_backup(self, verb: str, *arguments: object) -> "tuple[Cost, str]":
        """Its cost, and what it cost the leader."""
        pid = self.processes[self.wait_leader(REGION)].pid
        pathlib.Path(f"/proc/{pid}/clear_refs").write_text("5", encoding="ascii")  # the most so far is what it has now
        before, worked = memory(pid, "VmRSS"), processor_seconds(pid)
        cost = self.backup(verb, *arguments)
        return cost, (f"server: processor {processor_seconds(pid) - worked:.1f} s, memory {before:.0f}, at most {memory(pid, 'VmHWM'):.0f} MiB; "
                      f"command: memory {cost.peak:.0f} MiB")

    def status(self) -> dict:
        return json.loads(subprocess.run([BINARY, "backup", "status", "--json", "--config", str(self.config(self.wait_leader(REGION)))], check=True,
                                         timeout=60, stdout=subprocess.PIPE).stdout)


def finished(process: "subprocess.Popen[str]") -> str:
    """Returns a generator's output. If the machine cannot keep up, some requests fail, and the output counts them."""
    out, _ = process.communicate(timeout=LONGEST_SECONDS)
    assert process.returncode in (0, 1) and "failures" in out, out
    return out


def full_and_next(region: Region, target: pathlib.Path) -> None:
    cost, memory_text = region.measured_backup("create", "--to", target)
    full = size(target)
    print(f"first backup   {cost.seconds:6.1f} s  {full / MIB:7.1f} MiB     asked: 15 s, hoped for: 5 s\n               {memory_text}")
    print(f"cp and sync    {copy(target):6.1f} s  {full / MIB:7.1f} MiB", flush=True)
    region.load("change", 16, region.secrets // 100)
    cost, memory_text = region.measured_backup("create", "--to", target)
    added = size(target) - full
    print(f"1 % changed    {cost.seconds:6.1f} s  {added / MIB:7.1f} MiB     1 in {full / added:.0f}; asked: 10, hoped for: 50\n"
          f"               {memory_text}")
    cost, memory_text = region.measured_backup("verify", "--from", target)
    print(f"verified       {cost.seconds:6.1f} s\n               {memory_text}", flush=True)


def latencies(region: Region, target: "pathlib.Path | None") -> "list[float]":
    """QUANTILES of writes, then of reads, in milliseconds, and failures, while one full backup after the other is taken into `target`."""
    if target is not None:
        target.mkdir()
    process, taken = region.writes(), 0
    time.sleep(1)  # its warm-up
    while target is not None and process.poll() is None:
        region.backup("create", "--to", target / str(taken))
        taken += 1
    out = finished(process)
    if target is not None:
        shutil.rmtree(target)  # not before: a disk may have as much work with it
        subprocess.run(["sync"], check=True)
    found = [re.findall(re.escape(name) + r" +(\d+) us", out) for name in QUANTILES]
    return [*(int(quantile[kind]) / 1000 for kind in (0, 1) for quantile in found), int(re.findall(r"failures (\d+)", out)[0])]


def compare(region: Region, turns: int) -> None:
    rows = [(latencies(region, None), latencies(region, region.folder / "again")) for _ in range(turns)]
    for place, name in enumerate(f"{quantile} of {kind}" for kind in ("writes", "reads") for quantile in QUANTILES):
        without, during = ([row[when][place] for row in rows] for when in (0, 1))
        ratios = [late / early for early, late in zip(without, during)]
        print(f"{name:16} {spread(without, '.1f')} ms   during backups {spread(during, '.1f')} ms   times {spread(ratios, '.2f')}", flush=True)
    failures = [sum(row[when][-1] for row in rows) for when in (0, 1)]
    if any(failures):
        print(f"the machine is too slow for so many writes: {failures[0]} failed, during backups {failures[1]}", flush=True)


def spread(values: "list[float]", form: str) -> str:
    return f"{statistics.median(values):6{form}} ({min(values):{form}} to {max(values):{form}})"


def lags(region: Region) -> Iterator[float]:
    """Everything that is older than the lag is in the target."""
    process = region.writes()
    time.sleep(1)
    while process.poll() is None:
        told = region.status()
        if "log_lag_ms" in told:  # else the leader does not know yet
            yield told["log_lag_ms"] / 1000
        time.sleep(0.1)
    finished(process)


def restore(region: Region, target: pathlib.Path) -> None:
    node = f"{REGION}/0"
    region.stop(REGION)
    for lost in region.nodes_of(REGION):
        shutil.rmtree(region.node_data(lost))
    region.node_data(node).mkdir(mode=0o700)
    began = time.monotonic()
    cost = region.backup("restore", "--from", target, node=node)
    region.start(node)
    print(f"restore        {cost.seconds:6.1f} s, serves after {time.monotonic() - began:.1f} s     asked: 30 s, hoped for: 10 s\n"
          f"               memory: command {cost.peak:.0f} MiB")


def redoubt(secrets: int, turns: int, rate: int) -> None:
    with Region(secrets, rate) as region:
        region.start()
        with Part(f"{secrets} secrets of {VALUE_BYTES} bytes"):
            print(region.load("prepare", 64, secrets), end="")
            region.load("once", 16, region.often)  # the first read of a day also writes
            time.sleep(10)
        with Part("a backup, and the next one"):
            full_and_next(region, region.folder / "backups")
        asked = f"{rate} writes a second and a fifth as many reads at the leader, which takes the backups; asked: p99 1.5 times, hoped for: 1.1 times"
        with Part(asked):
            compare(region, turns)
        region.stop(REGION)
        target = region.folder / "target"
        for node in region.nodes_of(REGION):
            with open(region.config(node), "a", encoding="ascii") as conf:
                conf.write(f"\n[backup]\ntarget = {target}\n")
        region.start()
        eventually(lambda: list(target.glob(f"{REGION}/backups/*")), LONGEST_SECONDS, what="the first backup")
        with Part(f"{rate} writes a second, and the log goes to a target; asked: safe there after 5 s, hoped for: 1 s"):
            print(f"safe after {spread(list(lags(region)), '.2f')} s")
        with Part("the same, and backups beside the log"):
            compare(region, turns)
        with Part("every disk is lost; the last backup and the log behind it"):
            restore(region, target)


# --- etcd ---

class Etcd:
    """A group of three in a folder, each node of it a process."""

    def __init__(self, folder: pathlib.Path) -> None:
        self.program, self.client = (find_program(name, "etcd") for name in ("etcd", "etcdctl"))
        self.folder, self.port = folder, free_base_port(1, 3)
        self.processes: list[subprocess.Popen[bytes]] = []

    def address(self, node: int, offset: int = 0) -> str:
        return f"http://127.0.0.1:{self.port + node + offset}"

    def is_healthy(self, node: int) -> bool:
        assert self.processes[node].poll() is None, (self.folder / "log").read_text(errors="replace")[-3000:]
        try:
            with urllib.request.urlopen(self.address(node) + "/health", timeout=5) as answer:
                return b"true" in answer.read()
        except (OSError, urllib.error.HTTPError):
            return False

    def start(self, nodes: int, name: str) -> None:
        group = ",".join(f"{node}={self.address(node, 1000)}" for node in range(nodes))
        for node in range(nodes):
            client, peer = self.address(node), self.address(node, 1000)
            options = {"name": node, "data-dir": self.folder / f"{name}{node}", "log-level": "error", "quota-backend-bytes": 8 << 30,
                       "max-txn-ops": TRANSACTION, "listen-client-urls": client, "advertise-client-urls": client, "listen-peer-urls": peer,
                       "initial-advertise-peer-urls": peer, "initial-cluster": group}
            with open(self.folder / "log", "ab") as log:
                self.processes.append(subprocess.Popen([self.program, *(f"--{option}={value}" for option, value in options.items())],
                                                       stdout=log, stderr=log))
        for node in range(nodes):
            eventually(lambda node=node: self.is_healthy(node), 60, what="etcd")

    def stop(self) -> None:
        for process in self.processes:
            process.kill()
            process.wait()
        self.processes.clear()

    def control(self, *arguments: object) -> Cost:
        return run([self.client, "--endpoints", self.address(0), *arguments], env={**os.environ, "ETCDCTL_API": "3"}, stderr=subprocess.DEVNULL)

    def put(self, first: int, end: int) -> None:
        """In one transaction."""
        keys = "".join(f"put bench/{number:06} {os.urandom(VALUE_BYTES // 2).hex()}\n" for number in range(first, end))
        subprocess.run([self.client, "--endpoints", self.address(0), "txn"], check=True, input=f"\n{keys}\n\n", text=True, timeout=60,
                       env={**os.environ, "ETCDCTL_API": "3"}, stdout=subprocess.DEVNULL)


def etcd(secrets: int, group: Etcd) -> None:
    try:
        group.start(3, "node")
        for first in range(0, secrets, TRANSACTION):
            group.put(first, min(first + TRANSACTION, secrets))
        snapshot = group.folder / "snapshot"
        print(f"snapshot save  {group.control('snapshot', 'save', snapshot).seconds:6.1f} s  {snapshot.stat().st_size / MIB:7.1f} MiB")
        group.stop()
        began = time.monotonic()
        cost = group.control("snapshot", "restore", snapshot, "--name", 0, "--data-dir", group.folder / "restored0", "--initial-cluster",
                             f"0={group.address(0, 1000)}", "--initial-advertise-peer-urls", group.address(0, 1000))
        group.start(1, "restored")
        print(f"restore        {cost.seconds:6.1f} s, serves after {time.monotonic() - began:.1f} s\n"
              f"               memory: command {cost.peak:.0f} MiB")
    finally:
        group.stop()


def main() -> None:
    secrets = int(sys.argv[1]) if len(sys.argv) > 1 else 100000
    turns = int(sys.argv[2]) if len(sys.argv) > 2 else 5
    rate = int(sys.argv[3]) if len(sys.argv) > 3 else 500
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("ended by SIGTERM"))  # by way of everything that cleans up
    print(f"{os.cpu_count()} cores, load {os.getloadavg()[0]:.1f} before anything began, {time.strftime('%F')}")
    redoubt(secrets, turns, rate)
    with tempfile.TemporaryDirectory(prefix="redoubt-bench-") as folder:
        try:
            group = Etcd(pathlib.Path(folder))
        except LookupError as error:
            print(f"\n-- no etcd to compare with: {error}; `scripts/deps bench` installs Debian's")
            return
        with Part(f"etcd: {secrets} keys of {VALUE_BYTES} bytes"):
            etcd(secrets, group)


if __name__ == "__main__":
    main()
