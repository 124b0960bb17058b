"""Decides which parts are owed, and which of them CI runs for a submission. tests/README.md, "The gate and the parts", has the rules."""
import collections
import dataclasses
import math
import pathlib
import re

import history
import stages
import table
from build import JOBS, Stage, Test
from part_runner import LONG_TEST_SECONDS, PartRunner, minutes
from parts import GATE, TURNS, Part

CI_AIM = 45 * 60
CI_LIMIT = 75 * 60  # CI is stopped after 90 minutes, and the repetitions of failed tests need some of the rest
IMPORTERS_MAX = 4  # a helper that more test files import is shared, and does not count as a file of any one test


@dataclasses.dataclass
class Debt:
    part: Part
    reason: str
    urgency: tuple[int, float] = (0, 0)  # the debt with the lowest value is paid first


def debt_of(part: Part) -> Debt | None:
    """A part is owed unless it has passed on the current product, and nothing that it owns has changed since."""
    commit = table.read(part.name).commit
    if not commit:
        return Debt(part, "it has failed, or has not run yet", (1 if part.is_in_ci() else 2, -math.inf))
    changes, age = history.changed(commit) - {str(table.PATH)}, history.age(commit)
    if owned := sorted(part.owned(changes)):
        more = f" and {len(owned) - 1} more of its files have" if len(owned) > 1 else " has"
        return Debt(part, f"{owned[0]}{more} changed since {commit}", (0, -age))
    return Debt(part, f"the product has changed since {commit}", (2, -age)) if history.product(changes) else None


def debts(runner: PartRunner) -> list[Debt]:
    """Returns first the parts whose files have changed, and then the stalest. The gate is not listed, because it runs for every submission."""
    found = (debt_of(part) for part in runner.parts.values() if part.name not in GATE)
    return sorted((debt for debt in found if debt), key=lambda debt: debt.urgency)


def describe(runner: PartRunner, heading: str, listed: list[Debt]) -> list[str]:
    def time_of(part: Part) -> str:
        return minutes(runner.estimate([part])) if "seconds" in table.read(part.name).numbers else "not timed"
    width = max((len(debt.part.name) for debt in listed), default=0)
    return [heading, *(f"  {debt.part.name:{width}}  {time_of(debt.part):>9}  {debt.reason}" for debt in listed)] if listed else []


def report(runner: PartRunner) -> list[str]:
    listed = debts(runner)
    return (describe(runner, "Owed, and run by CI in turns. `tests/run owed` runs them here:", [debt for debt in listed if debt.part.is_in_ci()])
            + describe(runner, "Owed, and never run by CI:", [debt for debt in listed if not debt.part.is_in_ci()])) or ["No part is owed."]


def pay(runner: PartRunner, until: float) -> None:
    for debt in debts(runner):
        runner.run(debt.part, until)


class Submission:
    """The changes since the previous submission, and what CI must run for them."""

    def __init__(self, runner: PartRunner) -> None:
        self.runner = runner
        self.number, self.base = table.submission(), table.previous_submission()
        self.turn = (self.number - 1) % TURNS + 1
        self.changes = history.changed(self.base)
        self.owed = [debt.part for debt in debts(runner) if debt.part.is_in_ci()]
        self.changed = [part for part in self.owed if part.owned(self.untested_changes(part))]
        self.due = [part for part in self.owed if part.turn == self.turn and not self.has_passed_since_base(part)]

    def has_passed_since_base(self, part: Part) -> bool:
        commit = table.read(part.name).commit
        return bool(commit) and not history.contains(self.base, commit)

    def untested_changes(self, part: Part) -> set[str]:
        commit = table.read(part.name).commit
        return self.changes & history.changed(commit) if commit else self.changes

    def changed_tests(self) -> list[Stage]:
        """Selects the tests whose own files have changed. The gate and the parts that are due run whole anyway."""
        importers = importers_of_helpers()
        pooled: dict[pathlib.Path, Stage] = {}
        for part in self.runner.parts.values():
            if not part.is_in_ci() or part.name in GATE or part in self.due:
                continue
            changes = self.untested_changes(part)
            changes |= {test for helper in changes for test in importers[helper] if len(importers[helper]) <= IMPORTERS_MAX}
            for stage in self.runner.select("changed tests", [part], lambda test: test.owns_any(changes)) if changes else []:
                pooled[stage.folder] = stage.only(stage.tests + (pooled[stage.folder].tests if stage.folder in pooled else []))
        return list(pooled.values())

    def estimate(self, tests: list[Test]) -> float:
        seconds = {name: each for row in table.read_rows().values() for name, each in row.numbers.items()}
        return self.runner.pace() * sum(seconds.get(test.name, LONG_TEST_SECONDS / 2) for test in tests) / JOBS

    def time_for_the_turn(self) -> float:
        return self.runner.estimate(part for part in self.due if part.name not in self.runner.tried)

    def time_reserved_against(self, part: Part) -> float:
        """One changed part outside the turn may run even if the turn would fill the aim. The others must leave time for the turn."""
        return 0 if part == next(each for each in self.changed if each not in self.due) else self.time_for_the_turn()

    def run_changed_tests(self) -> None:
        for stage in self.changed_tests():
            tests = list(stage.tests)
            while tests and self.runner.elapsed() + self.estimate(tests) + self.time_for_the_turn() > CI_LIMIT:
                self.runner.summary.add_part(f"{tests.pop().name} has changed, but was left out for lack of time")
            if tests:
                stages.run([stage.only(tests)], self.runner.summary)

    def run(self) -> None:
        """Runs what CI runs after the quick tier. The turn's parts may exceed the aim, because nothing else ensures that every test runs."""
        runner = self.runner
        print(f"== submission {self.number} has turn {self.turn}, and {len(self.changes)} changed files", flush=True)
        runner.run(runner.parts["gate"])
        self.run_changed_tests()
        for part in self.changed:
            runner.run(part, CI_LIMIT if part in self.due else CI_AIM - self.time_reserved_against(part))
        for part in self.due:
            runner.run(part, CI_LIMIT)
        for part in self.owed:
            runner.run(part, CI_AIM)

    def describe(self) -> list[str]:
        lines = [f"This is submission {self.number}. Commit {table.PATH} with it."]
        for heading, chosen in (("After the gate and the changed tests, CI must run", self.due),
                                ("If time is left, CI also runs", [part for part in self.changed if part not in self.due])):
            if chosen:
                lines += [f"{heading} these parts, in {minutes(self.runner.estimate(chosen))}. To run them here instead:",
                          f"  tests/run {' '.join(part.name for part in chosen)}"]
        return lines


def importers_of_helpers() -> dict[str, set[str]]:
    """Maps the path of each module to the test files in its folder that import it."""
    importers = collections.defaultdict(set)
    for path in pathlib.Path("tests").glob("*/test_*.py"):
        for module in re.findall(r"(?m)^(?:from|import) (\w+)", path.read_text()):
            importers[str(path.with_name(f"{module}.py"))].add(str(path))
    return importers


def submit(runner: PartRunner) -> list[str]:
    """Runs the gate unless it has passed on these files, and then counts the submission. Returns the lines for the summary."""
    for name in GATE:
        if debt_of(runner.parts[name]):
            runner.run(runner.parts[name])
    if not runner.summary.is_success():
        return ["The gate has failed, so no submission was counted."]
    if not history.git("diff", f"-G^{table.SUBMISSION}", "HEAD", "--", str(table.PATH)):  # a number that is not committed yet is used again
        table.write(table.SUBMISSION, table.Row("", {"number": table.submission() + 1}))
    return Submission(runner).describe()
