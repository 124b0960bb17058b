"""Collects the results of all stages, and decides whether the run has succeeded."""
import collections
import time

from build import Result, Stage


def describe_failure(stage: Stage, result: Result) -> list[str]:
    return [f"{result.name} ({stage.title})", *(f"  | {line}" for line in result.cause), *(f"  final: {line}" for line in result.final),
            f"  kept: {result.folder}"]


class Summary:
    def __init__(self, is_strict: bool) -> None:
        """With `is_strict`, a skip is a failure."""
        self.is_strict = is_strict
        self.began = time.monotonic()
        self.results: dict[tuple[Stage, str], Result] = {}
        self.errors: list[str] = []
        self.repeated: list[str] = []
        self.flaky: list[str] = []
        self.parts: list[str] = []
        self.advice: list[str] = []  # these lines name the owed parts and the next step

    def add(self, stage: Stage, results: list[Result]) -> None:
        """The result of a test that ran again alone replaces its first result."""
        for result in results:
            if first := self.results.get((stage, result.name)):
                self.repeated += [f"{result.name} ({stage.title}): {message}" for message in first.late]
                result.seconds = first.seconds  # a repetition runs only some of the cases
            self.results[stage, result.name] = result

    def add_error(self, title: str, message: str) -> None:
        self.errors.append(f"{title}: {message}")

    def add_part(self, line: str) -> None:
        print(f"== {line}", flush=True)
        self.parts.append(line)

    def add_flaky(self, stage: Stage, first: Result, last: Result) -> None:
        self.flaky += describe_failure(stage, first)
        last.seconds = first.seconds
        self.results[stage, first.name] = last

    def add_failed_repetition(self, first: Result, again: Result) -> None:
        first.final += [*again.final, f"it was repeated alone, and {again.outcome}" + (f": {again.folder}" if again.folder else "")]

    def results_of(self, stages: list[Stage]) -> list[tuple[Stage, Result]]:
        return [(stage, result) for (stage, _), result in self.results.items() if stage in stages]

    def late_tests(self, stages: list[Stage]) -> list[tuple[Stage, Result]]:
        return [(stage, result) for stage, result in self.results_of(stages) if result.late and result.outcome != "failed"]

    def failed_tests(self, stages: list[Stage]) -> list[tuple[Stage, Result]]:
        return [(stage, result) for stage, result in self.results_of(stages) if result.outcome == "failed"]

    def seconds_of_tests(self, stages: list[Stage]) -> dict[str, float]:
        return {result.name: result.seconds for _, result in self.results_of(stages)}

    def counts(self) -> collections.Counter[str]:
        counts = collections.Counter(result.outcome for result in self.results.values())
        counts["failed"] += len(self.errors) + (counts.pop("skipped", 0) if self.is_strict else 0)
        return counts

    def is_success(self) -> bool:
        return self.counts()["failed"] == 0

    def __str__(self) -> str:
        skipped, failed = [], list(self.errors)
        for (stage, name), result in self.results.items():
            reasons = result.skips or (["no reason was given"] if result.outcome == "skipped" else [])
            skipped += [f"{name} ({stage.title}): {reason}" for reason in reasons]
            if result.outcome == "failed":
                failed += describe_failure(stage, result)
        minutes, seconds = divmod(round(time.monotonic() - self.began), 60)
        lines = [f"\n== summary after {minutes} min {seconds} s", *self.advice]
        for heading, entries in (("Parts:", self.parts), ("Missed a time limit beside other tests, and ran again alone:", self.repeated),
                                 ("Flaky: failed once, and then passed twice alone. Find the cause:", self.flaky),
                                 ("Skipped, which is a failure in this run:" if self.is_strict else "Skipped:", skipped), ("Failed:", failed)):
            if entries:
                lines += [heading, *(f"  {entry}" for entry in entries)]
        counts = self.counts()
        return "\n".join([*lines, f"{counts['passed']} passed, {counts['failed']} failed, {counts['skipped']} skipped"])
