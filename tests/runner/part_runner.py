"""Runs parts one after another, keeps to a time budget, and records each result at once."""
import functools
import math
import time
from collections.abc import Callable, Iterable

import history
import parts
import stages
import table
from build import Build, Stage, Test, fresh_seed
from parts import Part
from summary import Summary

PART_SECONDS_MAX = 25 * 60  # this is also the estimate for a part that has never been measured
LONG_TEST_SECONDS = 30  # the table has the times of longer tests, so that they start first

build = functools.cache(Build)


def minutes(seconds: float) -> str:
    return f"{math.ceil(seconds / 60)} min"


def committed_product() -> str:
    """Returns HEAD, or an empty string if the product has uncommitted changes."""
    return "" if history.product(history.changed("HEAD")) else history.head()


def is_unchanged(commit: str) -> bool:
    """Returns true if the working tree has this commit's product. An empty string names no commit."""
    return bool(commit) and not history.product(history.changed(commit))


class PartRunner:
    def __init__(self, summary: Summary, spent: float = 0) -> None:
        """`spent` is the time in seconds that counts against the budget before this run has begun."""
        self.summary = summary
        self.parts = parts.read()
        self.began = time.monotonic() - spent
        self.tried: set[str] = set()
        self.measured = self.recorded = 0.0  # the seconds of the finished parts, in this run and according to the table

    def elapsed(self) -> float:
        return time.monotonic() - self.began

    def pace(self) -> float:
        """Returns how much slower this machine has been than the machines that wrote the table."""
        return self.measured / self.recorded if self.recorded else 1

    def estimate(self, chosen: Iterable[Part]) -> float:
        return self.pace() * sum(table.read(part.name).numbers.get("seconds", PART_SECONDS_MAX) for part in chosen)

    def select(self, title: str, chosen: list[Part], is_wanted: Callable[[Test], bool] = lambda test: True) -> list[Stage]:
        """Returns one stage for each build in which the parts have wanted tests."""
        def is_chosen(preset: str, test: Test) -> bool:
            return parts.part_of(self.parts.values(), preset, test.tier, test.name) in chosen or any(
                part.repeats and test.tier in ("quick", "full") and part.matches(preset, test.name) for part in chosen)

        found = []
        for preset in dict.fromkeys(preset for part in chosen for preset in part.builds()):
            stage = build(preset).select(f"{title}, {preset}", [])
            found.append(stage.only([test for test in stage.tests if is_chosen(preset, test) and is_wanted(test)]))
        if any(not part.is_in_ci() for part in chosen):
            for stage in found:
                stage.environment = fresh_seed()
        return [stage for stage in found if stage.tests]

    def run(self, part: Part, until: float = math.inf) -> None:
        """Leaves the part out if it would end later than `until`, which is in seconds since the beginning."""
        def fits() -> bool:
            return self.elapsed() + self.estimate([part]) <= until

        if part.name in self.tried or not fits():
            return
        commit, n_failed, began = committed_product(), self.summary.counts()["failed"], time.monotonic()
        selected = self.select(part.name, [part])
        if not selected:
            self.summary.add_error(part.name, f"no test matches its patterns in {parts.PATH}")
        if until < math.inf:  # nobody knows how long the builds take, so the budget is checked again after them
            selected = stages.prepare(selected, self.summary)
            if selected and not fits():
                return
        self.tried.add(part.name)
        n_flaky = len(self.summary.flaky)
        seconds = stages.run(selected, self.summary)
        has_passed, numbers = self.summary.counts()["failed"] == n_failed, table.read(part.name).numbers
        if has_passed and (len(self.summary.flaky) == n_flaky or not numbers):  # a failed test has often waited for a long timeout
            numbers = self.measure(numbers, seconds, self.summary.seconds_of_tests(selected))
        line = f"{part.name} {'passed' if has_passed else 'failed'} in {time.monotonic() - began:.0f} s"
        if numbers.get("seconds", 0) > PART_SECONDS_MAX:
            line += f". Split it, because a part may take {minutes(PART_SECONDS_MAX)}"
        if is_unchanged(commit):
            table.write(part.name, table.Row(commit if has_passed else "", numbers))
        else:
            line += ". The result is not recorded, because no commit has the product that was tested"
        self.summary.add_part(line)

    def measure(self, earlier: dict[str, int], seconds: float, seconds_of_tests: dict[str, float]) -> dict[str, int]:
        """Updates the pace, and returns the new numbers for the part's row."""
        if "seconds" in earlier:
            self.measured += seconds
            self.recorded += earlier["seconds"]
        longest = sorted(seconds_of_tests.items(), key=lambda item: -item[1])
        return {"seconds": math.ceil(seconds)} | {name: round(each) for name, each in longest if each >= LONG_TEST_SECONDS}
