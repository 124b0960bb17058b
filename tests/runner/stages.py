"""Runs stages, and then repeats the tests that were late or have failed."""
import time

from build import BuildError, Result, Stage
from summary import Summary

REPETITIONS = 2
REPEATED_MAX = 8  # when more tests fail, chance is not the cause, and repeating them would take hours


def prepare(stages: list[Stage], summary: Summary) -> list[Stage]:
    """Installs and builds what the stages need, and returns those that can run."""
    ready = []
    for stage in stages:
        try:
            stage.prepare()
            ready.append(stage)
        except BuildError as error:
            report(stage, error, summary)
    return ready


def run(stages: list[Stage], summary: Summary) -> float:
    """Runs every stage, whatever happened to the stages before it. Returns the seconds that the tests took, without builds and repetitions."""
    seconds = 0.0
    for stage in stages:
        print(f"== {stage.title}: {len(stage.tests)} tests", flush=True)
        try:
            stage.prepare()
            began = time.monotonic()
            summary.add(stage, stage.run())
            seconds += time.monotonic() - began
        except BuildError as error:
            report(stage, error, summary)
    for stage, result in summary.late_tests(stages):
        print(f"== {result.name} ({stage.title}) missed a time limit beside other tests, and now runs alone", flush=True)
        summary.add(stage, [stage.run_alone(result)])
    failed = summary.failed_tests(stages)
    for stage, result in failed if len(failed) <= REPEATED_MAX else []:
        if result.may_repeat():
            print(f"== {result.name} ({stage.title}) has failed, and now runs alone, up to {REPETITIONS} times", flush=True)
            repeat(stage, result, summary)
    return seconds


def report(stage: Stage, error: BuildError, summary: Summary) -> None:
    print(error, flush=True)
    summary.add_error(stage.title, str(error).splitlines()[0])


def repeat(stage: Stage, first: Result, summary: Summary) -> None:
    for _ in range(REPETITIONS):
        result = stage.run_alone(first)
        if result.outcome != "passed":
            summary.add_failed_repetition(first, result)
            return
    summary.add_flaky(stage, first, result)
