"""Installs what the chosen tests need, builds them, runs them through ctest, and ends with one summary.

Tiers, and tests by name:
  tests/run                     the quick tier
  tests/run full                also every other test of Redoubt's own behaviour, the sanitizers and the linters
  tests/run all                 also packaging, third-party tools, more runs under sanitizers, fresh seeds, live fuzzing and planted bugs
  tests/run -R unit/storage     the matching tests of any tier, in the first build that has some
  tests/run full -R api/        the matching tests of that tier, in every build that runs them

Other options go to ctest. REDOUBT_TEST_PRESETS limits the builds, for example to "dev" or "release tsan".

The gate and the parts of tests/parts.toml. Each result is saved in tests/passed.tsv as soon as its part has ended:
  tests/run gate                the quick tier and the other tests that every submission must pass
  tests/run backups console     these parts
  tests/run owed                the parts that have not passed on this product, the most urgent first
  tests/run submit              the gate, unless it has passed on these files. Then counts a submission, which gives CI its next turn
  tests/run ci                  the steps of .ci/run that follow the quick tier
  tests/run candidate           makes HEAD the candidate for a release
  tests/run release             the parts and the fresh worlds that the candidate still needs

tests/README.md says more.
"""
import argparse
import math
import os
import signal
import sys
from collections.abc import Iterator

import owed
import parts
import release
import stages
from build import Build, BuildError, Stage, fresh_seed
from part_runner import PartRunner
from summary import Summary

TIERS = ("quick", "full", "all")
COMMANDS = ("owed", "submit", "ci", "candidate", "release")
PRESETS = {"release": "quick", "dev": "full", "tsan": "full", "clang": "all"}  # each build, and the lowest tier that uses it
SELECTORS = ("-R", "--tests-regex", "-L", "--label-regex", "-I", "--tests-information", "--rerun-failed")


def parse(arguments: list[str]) -> argparse.Namespace:
    """The result has the leading words in `words`, the tier in `tier` if they name one, and the options for ctest in `options`."""
    n_words = next((i for i, argument in enumerate(arguments) if argument.startswith("-")), len(arguments))
    words = arguments[:n_words]
    parser = argparse.ArgumentParser(prog="tests/run", usage="%(prog)s [TIER | COMMAND | PART...] [OPTION...]", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter, allow_abbrev=False)
    parser.add_argument("--rest", action="store_true", help="with a tier: leave out the tests of the lower tiers")
    parser.add_argument("--minutes", type=float, metavar="N", help="with owed or release: start nothing that would end after N minutes")
    parser.add_argument("--list", action="store_true", help="with owed or release: only show what is owed")
    parser.add_argument("--spent", type=float, metavar="SECONDS", help="with ci: the time that CI has used already")
    ours, options = parser.parse_known_args(arguments[n_words:])
    ours.words, ours.options, ours.tier = words, options, words[0] if len(words) == 1 and words[0] in TIERS else None
    if words and not ours.tier:
        for word in [] if len(words) == 1 and words[0] in COMMANDS else words:
            if word not in parts.read():
                parser.error(f"there is no tier or part {word!r}. The parts are {', '.join(parts.read())}. "
                             f"To select tests by name: tests/run -R {word}")
        if options:
            parser.error(f"{options[0]} is not an option for parts. A part always runs whole")
    if ours.rest and not ours.tier:
        parser.error("--rest needs a tier")
    if (ours.list or ours.minutes is not None) and words not in (["owed"], ["release"]):
        parser.error("--list and --minutes need the command owed or release")
    if ours.spent is not None and words != ["ci"]:
        parser.error("--spent needs the command ci")
    return ours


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


def run_tier(request: argparse.Namespace, summary: Summary) -> None:
    if request.tier == "all":
        os.environ.update(fresh_seed())
    chosen = [stage for stage in plan(request.tier, request.rest, request.options) if stage.tests]
    if not chosen:
        raise BuildError("no test matches the options")
    stages.run(chosen, summary)


def run_parts(request: argparse.Namespace, summary: Summary) -> None:
    runner = PartRunner(summary, request.spent or 0)
    until = math.inf if request.minutes is None else request.minutes * 60
    match request.words:
        case ["submit"]:
            summary.advice = owed.submit(runner)
        case ["ci"]:
            owed.Submission(runner).run()
            summary.advice = owed.report(runner)
        case ["owed"]:
            owed.pay(runner, until)
            summary.advice = owed.report(runner)
        case ["release"]:
            release.pay(runner, until)
            summary.advice = release.report(runner)
        case names:
            for name in [*parts.GATE, *names] if "gate" in names else names:
                runner.run(runner.parts[name])
            summary.advice = ["Run `tests/run submit` once before you submit."] if "gate" in names else []


def run(request: argparse.Namespace) -> int:
    is_parts = bool(request.words) and not request.tier
    summary = Summary(is_strict=is_parts or request.tier in ("full", "all") or bool(os.environ.get("CI")))
    if request.words == ["candidate"]:
        release.name_candidate()
    if request.words == ["candidate"] or request.list:
        report = owed.report if request.words == ["owed"] else release.report
        print("\n".join(report(PartRunner(summary))))
        return 0
    if summary.is_strict and os.geteuid() != 0:
        print("tests/run: some tests need root. Without it they are skipped, and in this run a skip is a failure.", flush=True)
    (run_parts if is_parts else run_tier)(request, summary)
    print(summary)
    return 0 if summary.is_success() else 1


def main() -> int:
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        return run(parse(sys.argv[1:]))
    except BuildError as error:
        print(f"tests/run: {error}", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        print("tests/run: interrupted", file=sys.stderr)
        return 130


if __name__ == "__main__":
    sys.exit(main())
