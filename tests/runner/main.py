"""Installs what the chosen tests need, builds them, runs them through ctest, and ends with one summary.

  tests/run                     the quick tier
  tests/run full                also every other test of Redoubt's own behaviour, the sanitizers and the linters
  tests/run all                 also packaging, third-party tools, more runs under sanitizers, fresh seeds, live fuzzing and planted bugs
  tests/run -R unit/storage     the matching tests of any tier, in the first build that has some
  tests/run full -R api/        the matching tests of that tier, in every build that runs them

Other options go to ctest. REDOUBT_TEST_PRESETS limits the builds, for example to "dev" or "release tsan". tests/README.md says more.
"""
import argparse
import os
import secrets
import signal
import sys
from collections.abc import Iterator

from build import Build, BuildError, Result, Stage
from summary import Summary

TIERS = ("quick", "full", "all")
PRESETS = {"release": "quick", "dev": "full", "tsan": "full", "clang": "all"}  # each build, and the lowest tier that uses it
REPETITIONS = 2
REPEATED_MAX = 8  # when more tests fail, chance is not the cause, and repeating them would take hours
SELECTORS = ("-R", "--tests-regex", "-L", "--label-regex", "-I", "--tests-information", "--rerun-failed")


def parse(arguments: list[str]) -> tuple[str | None, bool, list[str]]:
    """Returns the tier, whether the tiers below it are left out, and the options for ctest."""
    tier = arguments[0] if arguments and not arguments[0].startswith("-") else None
    parser = argparse.ArgumentParser(prog="tests/run", usage="%(prog)s [quick|full|all] [--rest] [CTEST OPTION...]", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter, allow_abbrev=False)
    parser.add_argument("--rest", action="store_true", help="leave out the tests of the lower tiers")
    ours, options = parser.parse_known_args(arguments[1:] if tier else arguments)
    if tier and tier not in TIERS:
        parser.error(f"there is no tier {tier!r}. To select tests by name: tests/run -R {tier}")
    if ours.rest and not tier:
        parser.error("--rest needs a tier")
    return tier, ours.rest, options


def plan(tier: str | None, is_rest: bool, options: list[str]) -> Iterator[Stage]:
    """Yields the stages in the order in which they run. The list includes stages without tests."""
    named = os.environ.get("REDOUBT_TEST_PRESETS", "").split()
    for preset in named:
        if preset not in PRESETS:
            raise BuildError(f"REDOUBT_TEST_PRESETS names {preset!r}, but the builds are {', '.join(PRESETS)}")
    if not tier and any(option.startswith(SELECTORS) for option in options):
        for preset in named or PRESETS:
            stage = Build(preset).select(preset, options)
            yield stage
            if stage.tests and not named:
                return
        return
    highest = TIERS.index(tier) if tier else max((TIERS.index(PRESETS[preset]) for preset in named), default=0)
    tiers = TIERS[highest if is_rest else 0:highest + 1]
    builds = [Build(preset) for preset in named or PRESETS if TIERS.index(PRESETS[preset]) <= highest]
    for name in tiers:
        for build in builds:
            if TIERS.index(PRESETS[build.preset]) <= TIERS.index(name):
                yield build.select(f"{name}, {build.preset}", ["-L", f"^tier-{name}$", *options])


def run(stages: list[Stage], summary: Summary) -> None:
    """Runs every stage, whatever happened to the stages before it."""
    for stage, following in zip(stages, [*stages[1:], None]):
        print(f"== {stage.title}: {len(stage.tests)} tests", flush=True)
        try:
            stage.prepare()
            with stage.building_ahead(following):
                summary.add(stage, stage.run())
        except BuildError as error:
            print(error, flush=True)
            summary.add_error(stage, str(error).splitlines()[0])
    for stage, result in summary.late_tests():
        print(f"== {result.name} ({stage.title}) missed a time limit beside other tests, and now runs alone", flush=True)
        summary.add(stage, [stage.run_alone(result)])
    failed = summary.failed_tests()
    for stage, result in failed if len(failed) <= REPEATED_MAX else []:
        if result.may_repeat():
            print(f"== {result.name} ({stage.title}) has failed, and now runs alone, up to {REPETITIONS} times", flush=True)
            repeat(stage, result, summary)


def repeat(stage: Stage, first: Result, summary: Summary) -> None:
    for _ in range(REPETITIONS):
        result = stage.run_alone(first)
        if result.outcome != "passed":
            summary.add_failed_repetition(first, result)
            return
    summary.add_flaky(stage, first, result)


def main() -> int:
    tier, is_rest, options = parse(sys.argv[1:])
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    is_strict = tier in ("full", "all") or bool(os.environ.get("CI"))
    if is_strict and os.geteuid() != 0:
        print("tests/run: some tests need root. Without it they are skipped, and in this run a skip is a failure.", flush=True)
    if tier == "all":
        print(f"REDOUBT_FRESH_SEED={os.environ.setdefault('REDOUBT_FRESH_SEED', str(secrets.randbits(31)))}", flush=True)
    summary = Summary(is_strict)
    try:
        stages = [stage for stage in plan(tier, is_rest, options) if stage.tests]
        if not stages:
            raise BuildError("no test matches the options")
        run(stages, summary)
    except BuildError as error:
        print(f"tests/run: {error}", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        print("tests/run: interrupted", file=sys.stderr)
        return 130
    print(summary)
    return 0 if summary.is_success() else 1


if __name__ == "__main__":
    sys.exit(main())
