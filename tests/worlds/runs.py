"""Runs worlds in the simulator, on all processors, and evaluates their results."""
import concurrent.futures
import dataclasses
import json
import os
import pathlib
import queue
import subprocess
import sys

import known

HERE = pathlib.Path(__file__).resolve().parent
BUILD = pathlib.Path(os.environ.get("REDOUBT_BUILD") or HERE.parents[1] / "build")
SIMULATE = BUILD / "tests" / "simulator" / "simulate"
EXIT_SKIPPED = 77


class NoSimulator(Exception):
    """This machine does not allow the simulator's namespaces."""


@dataclasses.dataclass
class Result:
    seed: int
    seconds: float  # the simulated time
    fingerprint: str
    trace: list[str]
    logs: list[str]
    violations: list[dict]
    marks: list[str] = dataclasses.field(default_factory=list)  # the marks that a server has passed
    cured: list[str] = dataclasses.field(default_factory=list)  # the kinds of finding that have ended after the operator has acted

    def known_faults(self):
        return {fault.name for fault in map(known.explain, self.violations) if fault}

    def failures(self):
        return [f"seed {self.seed}: {row['check']}: {row['text']} ({', '.join(row['circumstances'])})"
                for row in self.violations if not known.explain(row)]


def run_world(seed, processor=None, binary=BUILD / "redoubt"):
    """The world gets no variable of the caller's environment, so that a seed runs alike for everybody."""
    environment = {"REDOUBT_SEED": str(seed), "REDOUBT_BINARY": str(binary), "PATH": "/usr/bin:/bin", "LANG": "C.UTF-8"}
    pinned = [] if processor is None else ["taskset", "--cpu-list", str(processor)]
    done = subprocess.run([*pinned, SIMULATE, sys.executable, "-S", HERE / "world.py", str(seed)], env=environment, stdin=subprocess.DEVNULL,
                          capture_output=True, text=True)
    if done.returncode == EXIT_SKIPPED:
        raise NoSimulator(done.stdout)
    if done.returncode != 0:
        return Result(seed, 0, "", [], [], [{"check": "error", "text": done.stderr[-3000:], "circumstances": []}])
    return Result(seed, **json.loads(done.stdout))


def run_worlds(seeds, binary=BUILD / "redoubt"):
    """Yields the results in the order of the seeds. A simulation stays on its processor, so each gets one of its own."""
    free = queue.SimpleQueue()
    for processor in os.sched_getaffinity(0):
        free.put(processor)

    def run(seed):
        processor = free.get()
        try:
            return run_world(seed, processor, binary)
        finally:
            free.put(processor)
    with concurrent.futures.ThreadPoolExecutor(free.qsize()) as pool:
        yield from pool.map(run, seeds)
