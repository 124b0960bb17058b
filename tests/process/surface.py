"""The public surface of a release: its commands and options, exit codes, administrative routes, JSON shapes and audit events.

`python3 tests/process/surface.py VERSION` runs that release's program and writes tests/golden/surface_VERSION.txt, which takes some minutes.
test_surface.py runs today's program and requires every recorded fact.

A surface maps a subject, such as a command line or a request, to a set of facts: "exit=1", "status=404", "--json", ".regions[].name:string",
".error=not_found". In the file, the facts stand on an indented line below the subjects that share them."""
import collections
import os
import pathlib
import sys
import tempfile

import surface_scenario
from cluster import BINARY
from releases import release_binary
from surface_observer import Surface
from surface_options import Prober

GOLDEN = pathlib.Path(__file__).resolve().parents[1] / "golden"
OPTIONS = "options of "  # the prefix of a subject whose facts are the options of a command
RUNS = 5  # a fact is recorded only if every run shows it, which leaves out what depends on timing


def load(version: str) -> Surface:
    surface, subjects = {}, []
    for line in (GOLDEN / f"surface_{version}.txt").read_text().splitlines():
        if line.startswith(" "):
            surface.update({subject: set(line.split()) for subject in subjects})
            subjects = []
        else:
            subjects.append(line)
    return surface


def save(version: str, surface: Surface) -> None:
    subjects_by_facts = collections.defaultdict(list)
    for subject, facts in surface.items():
        # An object or a list is implied by its members.
        parents = {fact[:i] + (":list" if mark == "[" else ":object") for fact in facts for i, mark in enumerate(fact) if mark in ".["}
        if facts:
            subjects_by_facts[" ".join(sorted(facts - parents))].append(subject)
    (GOLDEN / f"surface_{version}.txt").write_text("".join("\n".join(subjects) + f"\n  {facts}\n" for facts, subjects in subjects_by_facts.items()))


def confirm_options(program: str, recorded: Surface) -> Surface:
    """Returns the recorded options that the program accepts."""
    with tempfile.TemporaryDirectory() as folder:
        prober = Prober(program, pathlib.Path(folder))
        return {subject: prober.confirm(subject.removeprefix(OPTIONS), facts) for subject, facts in recorded.items() if subject.startswith(OPTIONS)}


def missing(recorded: Surface, observed: Surface) -> list[tuple[str, str]]:
    return [(subject, fact) for subject, facts in recorded.items() for fact in sorted(facts - observed.get(subject, set()))]


def record() -> Surface:
    with tempfile.TemporaryDirectory() as folder:
        surface = {OPTIONS + command: options for command, options in Prober(BINARY, pathlib.Path(folder)).discover().items()}
    runs = [surface_scenario.run({}) for _ in range(RUNS)]
    return surface | {subject: set.intersection(*(run.get(subject, set()) for run in runs)) for subject in runs[0]}


if __name__ == "__main__":
    program = release_binary(sys.argv[1])
    if BINARY != program:  # the test modules read the variable when they are imported
        os.execve(sys.executable, [sys.executable, *sys.argv], {**os.environ, "REDOUBT_BINARY": program})
    save(sys.argv[1], record())
