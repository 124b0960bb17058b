"""Drives CMake, Ninja and ctest. tests/suite.cmake declares each test's tier, programs and packages, and this module reads them back."""
import dataclasses
import json
import os
import pathlib
import re
import secrets
import shutil
import subprocess
import sys
import tempfile
import time
import xml.etree.ElementTree as ElementTree

JOBS = len(os.sched_getaffinity(0))
TESTS_AT_ONCE = 2 * JOBS + 1  # most tests spend more time waiting than computing
SUITES_AT_ONCE = 3  # more suites on real time delay each other's nodes beyond their timeouts
OUTPUT_MAX = 4 << 20  # bytes of a test's output that are searched for skips and missed time limits
CAUSE_LINES, CAUSE_WIDTH = 8, 300
ERROR_LINE = re.compile(r"(?m)^(?:E +\S|FAILED |ERROR |\w*Error\b|\[ +(?:ERROR|LINE) +\]|SUMMARY: ).*")
TOOLCHAINS = {"dev": ["lld"], "clang": ["lld", "clang-22", "libclang-rt-22-dev"]}


class BuildError(Exception):
    """Tests could not be installed, configured, built or started. The first line of the message says which."""


@dataclasses.dataclass
class Test:
    name: str
    programs: list[str]
    packages: list[str]
    releases: list[str]  # the former releases that the test runs
    files: list[str]  # the test's own files and folders, relative to the checkout
    labels: list[str]

    @property
    def tier(self) -> str:
        """Returns an empty string if no tier runs the test in this build."""
        return next((label.removeprefix("tier-") for label in self.labels if label.startswith("tier-")), "")

    def owns_any(self, paths: set[str]) -> bool:
        return any(path == file or path.startswith(f"{file}/") for path in paths for file in self.files)


@dataclasses.dataclass
class Result:
    name: str
    outcome: str  # "passed", "failed" or "skipped"
    seconds: float
    skips: list[str]  # where and why cases were skipped
    late: list[str]  # the time limits that the test missed while other tests ran
    cause: list[str]  # the lines of the output and of the logs that are most likely to explain a failure
    cases: list[str]  # the cases of a pytest file that have failed or were late, and may be repeated
    final: list[str]  # the other failed cases, each with the reason against a repetition
    folder: str  # holds the output and the files of a test that has failed

    def may_repeat(self) -> bool:
        """tests/conftest.py decides for each case. A test without such a decision was killed, or is no pytest file."""
        return self.outcome == "failed" and self.name.startswith("process/") and bool(self.cases) and not self.final


def call(what: str, *command: str | pathlib.Path) -> str:
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, errors="replace")
    if done.returncode != 0:
        raise BuildError(f"{what} failed\n{done.stdout}{done.stderr}")
    return done.stdout


def install(packages: list[str]) -> None:
    """The script is silent unless a package is missing. Then it shows its progress, and may ask for a password."""
    if packages and subprocess.run(["scripts/deps", "test", *packages]).returncode != 0:
        raise BuildError(f"the installation of {' '.join(packages)} failed")


def compiler_launcher() -> str:
    """Returns the value of CMAKE_C_COMPILER_LAUNCHER, which is empty without ccache. The variables let all clones share one cache."""
    return f"env;CCACHE_BASEDIR={os.getcwd()};CCACHE_NOHASHDIR=1;ccache" if shutil.which("ccache") else ""


def fresh_seed() -> dict[str, str]:
    """Returns the variable that gives the random tests a new seed and more rounds. Prints it, so that the run can be repeated."""
    seed = os.environ.get("REDOUBT_FRESH_SEED") or str(secrets.randbits(31))
    print(f"REDOUBT_FRESH_SEED={seed}", flush=True)
    return {"REDOUBT_FRESH_SEED": seed}


def by_name(names: list[str]) -> list[str]:
    return ["-R", f"^({'|'.join(map(re.escape, names))})$"]


def find_cause(output: str) -> list[str]:
    """Prefers the error lines of pytest, Node.js, cmocka and the sanitizers to the end of the output."""
    errors = list(dict.fromkeys(ERROR_LINE.findall(output)))
    return [line[:CAUSE_WIDTH] for line in errors[:CAUSE_LINES] or output.strip().splitlines()[-CAUSE_LINES:]]


def notes(kind: str, output: str) -> list[str]:
    """Returns the lines of one kind that tests/conftest.py has printed."""
    return re.findall(rf"(?m)^{kind}: (.*)", output)


def save_output(output: str) -> str:
    """Writes a failed test's output into the folder that the test has kept, or into a new one. Returns the folder."""
    folder = next(filter(os.path.isdir, notes("FOLDER", output)), None) or tempfile.mkdtemp(prefix="redoubt-")
    pathlib.Path(folder, "output.txt").write_text(output)
    return folder


def read_result(case: ElementTree.Element) -> Result:
    """ctest also calls a test skipped when its program is missing or its fixture has failed. Those are failures."""
    skipped, output = case.find("skipped"), case.findtext("system-out", "")
    if skipped is not None and skipped.get("message", "").startswith("SKIP_RETURN_CODE"):
        outcome = "skipped"
    else:
        outcome = "passed" if case.get("status") == "run" else "failed"
    skips = re.findall(r"(?m)^SKIPPED (?:\[\d+\] )?(.*)", output.replace(f"{os.getcwd()}/", ""))
    cause = find_cause(output) + [line[:CAUSE_WIDTH] for line in notes("LOG", output)[:CAUSE_LINES]]
    return Result(case.attrib["name"], outcome, float(case.get("time", 0)), list(dict.fromkeys(skips)),
                  re.findall(r"\bLATE: (?!\{)(.*)", output), cause, notes("REPEAT", output), notes("FINAL", output),
                  save_output(output) if outcome == "failed" else "")


class Build:
    """The configured folder of a preset of CMakePresets.json."""

    def __init__(self, preset: str) -> None:
        self.preset = preset
        self.folder = pathlib.Path("build" if preset == "release" else f"build-{preset}").resolve()
        install(TOOLCHAINS.get(preset, []))
        call(f"the configuration of the {preset} build", "cmake", "--preset", preset, "-DBUILD_TESTING=ON",
             f"-DCMAKE_C_COMPILER_LAUNCHER={compiler_launcher()}")

    def select(self, title: str, options: list[str]) -> "Stage":
        listing = call("ctest's list of tests", "ctest", "--test-dir", self.folder, *options, "--show-only=json-v1")
        tests = []
        for test in json.loads(listing[listing.index("{"):])["tests"]:
            properties = {entry["name"]: entry["value"] for entry in test["properties"]}
            environment = dict(setting.split("=", 1) for setting in properties["ENVIRONMENT"])
            programs = [os.path.relpath(path, self.folder) for path in properties.get("REQUIRED_FILES", [])]
            packages, releases, files = (environment[f"REDOUBT_TEST_{what}"].split() for what in ("PACKAGES", "RELEASES", "FILES"))
            tests.append(Test(test["name"], programs, packages, releases, files, properties["LABELS"]))
        return Stage(title, self.folder, options, tests)


@dataclasses.dataclass(eq=False)
class Stage:
    """Tests of one build that run side by side."""

    title: str
    folder: pathlib.Path
    options: list[str]
    tests: list[Test]
    environment: dict[str, str] = dataclasses.field(default_factory=dict)
    is_prepared: bool = False

    def only(self, tests: list[Test]) -> "Stage":
        return dataclasses.replace(self, options=[*self.options, *by_name([test.name for test in tests])], tests=tests)

    def prepare(self) -> None:
        if self.is_prepared:
            return
        install(sorted({package for test in self.tests for package in test.packages}))
        began = time.monotonic()
        if programs := sorted({program for test in self.tests for program in test.programs}):
            print(call("the build", "ninja", "-C", self.folder, "-j", str(JOBS), *programs, "--quiet"), end="")
        for release in sorted({release for test in self.tests for release in test.releases}):
            call(f"the build of release {release}", sys.executable, "-B", "tests/process/releases.py", release)
        if time.monotonic() - began >= 1:
            print(f"built in {time.monotonic() - began:.0f} s", flush=True)
        self.is_prepared = True

    def run(self) -> list[Result]:
        """The tests that run a compiler go first, so that no compiler runs beside a test on real time."""
        slots = {"background": JOBS, "real_time": SUITES_AT_ONCE}  # tests/suite.cmake says which tests take them
        resources = self.folder / "resources.json"
        resources.write_text(json.dumps({"version": {"major": 1, "minor": 0},
                                         "local": [{name: [{"id": "0", "slots": count}] for name, count in slots.items()}]}))
        compiling = [test for test in self.tests if "compiles" in test.labels]
        others = [test for test in self.tests if test not in compiling]
        return [result for each in ([self.only(compiling), self.only(others)] if compiling and others else [self])
                for result in self.ctest(["-j", str(TESTS_AT_ONCE), "--resource-spec-file", str(resources), *each.options], {"REDOUBT_CROWDED": "1"})]

    def run_alone(self, earlier: Result) -> Result:
        """Repeats the cases that have failed or were late, while no other test runs. A missed time limit now fails the test."""
        cases = earlier.cases if all(earlier.cases) else []  # a limit that was missed outside any case has an empty name
        results = self.ctest(["-j", "1", *by_name([earlier.name])], {"REDOUBT_TEST_CASES": json.dumps(cases)})
        return next(result for result in results if result.name == earlier.name)

    def ctest(self, options: list[str], environment: dict[str, str]) -> list[Result]:
        report = self.folder / "Testing" / "report.xml"
        report.unlink(missing_ok=True)
        command = ["ctest", "--test-dir", str(self.folder), "--output-on-failure", "--no-label-summary", "--output-junit", str(report),
                   "--test-output-size-passed", str(OUTPUT_MAX), "--test-output-size-failed", str(OUTPUT_MAX), *options]
        status = subprocess.run(command, stdin=subprocess.DEVNULL, env={**os.environ, **self.environment, **environment}).returncode
        results = [read_result(case) for case in ElementTree.parse(report).iter("testcase")] if report.exists() else []
        if status != 0 and not any(result.outcome == "failed" for result in results):
            raise BuildError(f"ctest ended with status {status}")
        return results
