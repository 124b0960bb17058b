"""Regions of one node on this machine and the generators at them, for bench/regions, bench/rotations and bench/tails.

REDOUBT_BINARY names another program than build/redoubt."""
import contextlib
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator, Sequence

ROOT = pathlib.Path(__file__).resolve().parents[1]
sys.path.insert(0, str(ROOT / "tests" / "process"))
from clock import Clock  # noqa: E402, F401
from cluster import BINARY, Cluster, eventually, wait_in_sync  # noqa: E402, F401

PRIMARY, AWAY, OTHER = REGIONS = "us-east-1", "us-west-2", "eu-west-1"
NICE = ["nice", "-n", "10"]
STEP_MS = 5  # the duration of each step of the rotation function


class Deployment(Cluster):
    """`is_nice`: the other regions get what the primary and the generators leave. `own_disk`: the files of all other regions than this one are in
    memory."""

    def __init__(self, regions: Sequence[str], is_nice: bool = False, own_disk: str | None = None, witness: str | None = None) -> None:
        self.is_nice = is_nice
        self.memory_folder = None
        self.generators_env: dict[str, str] = {}
        super().__init__(regions=regions, witness=witness)
        if own_disk is not None:
            self.memory_folder = pathlib.Path(tempfile.mkdtemp(prefix="redoubt-bench-", dir="/dev/shm"))
            for region in set(regions) - {own_disk}:
                shutil.move(self.node_data(region), self.memory_folder / region)
                self.node_data(region).symlink_to(self.memory_folder / region)

    def close(self) -> None:
        super().close()
        if self.memory_folder is not None:
            shutil.rmtree(self.memory_folder)

    def command(self, node: str) -> list[str]:
        return (NICE if self.is_nice and node != PRIMARY else []) + super().command(node)

    def port_of(self, region: str) -> str:
        return self.endpoint(region).rpartition(":")[2]

    def generator(self, name: str, *arguments: object, region: str = PRIMARY, is_nice: bool = False) -> subprocess.Popen[str]:
        env = {**os.environ, **self.generators_env, "AWS_ACCESS_KEY_ID": self.access_key, "AWS_SECRET_ACCESS_KEY": self.secret_key,
               "AWS_DEFAULT_REGION": region}
        return subprocess.Popen([*(NICE if is_nice else []), str(ROOT / "build" / "bench" / name), *map(str, arguments)], env=env, text=True,
                                stdout=subprocess.PIPE)

    def load(self, what: str, connections: int, secrets: int, folder: str, replicas: Sequence[str] = (), region: str = PRIMARY,
             seconds: float = 0) -> str:
        """The line of bench/load.c, once it is done."""
        return finished(self.generator("load", "127.0.0.1", self.port_of(region), what, connections, seconds, secrets, 200, folder, *replicas,
                                       region=region))

    def steady(self, rate: int, seconds: float, secrets: int, folder: str, replicas: Sequence[str] = (), region: str = PRIMARY,
               options: Sequence[str] = ()) -> subprocess.Popen[str]:
        """Starts bench/lag.c."""
        return self.generator("lag", *options, self.port_of(region), rate, seconds, secrets, folder,
                              *(f"{replica}:{self.port_of(replica)}" for replica in replicas), region=region)

    @contextlib.contextmanager
    def start_with_function(self) -> Iterator[subprocess.Popen[str]]:
        """Starts the regions, and bench/function.c for the primary's rotations. The function is `nice`, since in life it is elsewhere."""
        door = self.port + 50
        with open(self.config(PRIMARY), "a", encoding="ascii") as conf:
            conf.write(f"\n[rotation]\nlambda_endpoint = http://127.0.0.1:{door}\n")
        self.start()
        function = self.generator("function", door, self.port, STEP_MS, is_nice=True)
        try:
            yield function
        finally:
            function.kill()
            function.wait()

    def settle(self) -> None:
        """Waits, for three seconds at most, until the servers are idle: after many writes their stores have work of their own."""
        def ticks() -> int:
            stats = (pathlib.Path(f"/proc/{process.pid}/stat").read_text().rpartition(")")[2].split() for process in self.processes.values())
            return sum(int(fields[11]) + int(fields[12]) for fields in stats)
        for _ in range(10):
            before = ticks()
            time.sleep(0.3)
            if ticks() - before <= 1:
                return

    def rotated(self) -> float:
        return self.metric(PRIMARY, 'redoubt_rotation_events_total{event="RotationSucceeded"}') or 0


def finished(process: subprocess.Popen[str]) -> str:
    out, _ = process.communicate(timeout=1800)
    assert process.returncode == 0, out[-1000:]
    return out.strip()


def begin(*generators: str) -> None:
    """Builds what is needed, and says what machine this is."""
    program = [] if os.environ.get("REDOUBT_BINARY") else ["redoubt"]
    if program or generators:
        subprocess.run([ROOT / "scripts" / "build", *program, *generators], check=True, stdout=subprocess.DEVNULL)
    print(f"{os.cpu_count()} cores, load {os.getloadavg()[0]:.1f} before anything began, {time.strftime('%F')}")


def title(text: str) -> None:
    print(f"\n-- {text}", flush=True)
